//! Tests the order of a run's rounds, and when a run ends.

use fmp_core::{observed::Machine, profile::Profiles, spec};

use super::*;
use crate::{
    Mismatch,
    absence::tests::bare,
    executor::tests::run::{plan, step},
    lease::{
        Glance,
        client::{LeaseCommand, LeaseEvent},
    },
    merge,
    outcome::StaleStep,
};

fn spec() -> Spec {
    let text = include_str!("../../../../fixtures/ssh-7/cluster.toml");
    spec::parse("cluster.toml", text, &Profiles::shipped()).unwrap()
}

fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

fn record() -> LeaseRecord {
    let [holder, host, instance] = ["ada", "desk", "boot.1"].map(str::to_owned);
    LeaseRecord { holder, host, pid: 7, epoch: 0, since: 0, instance }
}

/// An observation of a new cluster: all hosts answer, and there is no API yet.
fn observed(spec: &Spec) -> Observed {
    let hosts = spec.nodes.keys().map(|name| (name.clone(), Fact::Known(bare()))).collect();
    Observed { hosts, api: Fact::Absent, ..merge::nothing() }
}

/// A run whose plans and outcomes are chosen by a test.
struct Rounds {
    run: Run,
    spec: Spec,
    observed: Observed,
    steps: Plan,
    nothing: Plan,
}

impl Rounds {
    fn new(approval: Approval) -> Self {
        let spec = spec();
        let observed = observed(&spec);
        let steps = plan([step("work-1/unit", "work-1", &[])]);
        Self { run: Run::new(record(), approval), spec, observed, steps, nothing: plan([]) }
    }

    fn planned(&mut self, has_steps: bool) -> Vec<RunCommand> {
        let plan = if has_steps { &self.steps } else { &self.nothing };
        self.run.on(RunEvent::Planned { spec: &self.spec, observed: &self.observed, plan })
    }

    /// Carries out one round, from taking the lease to its release, with the outcome `outcome`. Returns the commands that
    /// follow.
    fn carried_out(&mut self, outcome: &Outcome) -> Vec<RunCommand> {
        let run = &mut self.run;
        assert!(matches!(run.on(RunEvent::LeaseTaken)[..], [RunCommand::Fence(_)]));
        assert!(matches!(run.on(RunEvent::Fenced(BTreeMap::new()))[..], [RunCommand::CarryOut]));
        let synced = run.on(RunEvent::CarriedOut { outcome, lease_lost: None });
        assert!(matches!(&synced[..], [RunCommand::Sync(hosts)] if *hosts == [node("work-1")].into()), "{synced:?}");
        assert!(matches!(run.on(RunEvent::Synced)[..], [RunCommand::Release]));
        run.on(RunEvent::Released)
    }
}

fn stale() -> Outcome {
    let fact = Mismatch { what: "x".into(), expected: "absent".into(), found: "a file".into() };
    let stale = vec![StaleStep { step: fmp_plan::StepId::new("work-1/unit"), fact }];
    Outcome { stale, ..Outcome::default() }
}

#[track_caller]
fn check_end(commands: &[RunCommand], expected: &RunEnd) {
    assert!(matches!(commands, [RunCommand::Finish(end)] if end == expected), "{commands:?}");
}

#[test]
fn a_run_plans_again_until_the_plan_is_empty() {
    let mut rounds = Rounds::new(Approval::EveryPlan);
    assert!(matches!(rounds.run.on(RunEvent::Started)[..], [RunCommand::Observe { after_ms: 0 }]));
    assert!(matches!(rounds.planned(true)[..], [RunCommand::TakeLease(_)]));
    assert!(matches!(rounds.carried_out(&Outcome::default())[..], [RunCommand::Observe { after_ms: 0 }]));
    let next = rounds.planned(true);
    let news = RunNews::NextPlan(RoundResult::Complete);
    assert!(matches!(&next[..], [RunCommand::Tell(told), RunCommand::TakeLease(_)] if *told == news), "{next:?}");
    rounds.carried_out(&Outcome::default());
    check_end(&rounds.planned(false), &RunEnd::Planned(Standing::InSync));
}

#[test]
fn a_run_ends_after_a_limited_number_of_rounds() {
    let mut rounds = Rounds::new(Approval::EveryPlan);
    let mut carried_out = 0;
    while let [.., RunCommand::TakeLease(_)] = rounds.planned(true)[..] {
        rounds.carried_out(&Outcome::default());
        carried_out += 1;
    }
    assert_eq!(carried_out, MAX_ROUNDS);
}

#[test]
fn no_second_plan_is_carried_out_if_only_the_first_was_approved() {
    let mut rounds = Rounds::new(Approval::FirstPlan);
    rounds.planned(true);
    rounds.carried_out(&Outcome::default());
    check_end(&rounds.planned(true), &RunEnd::Planned(Standing::Steps));
    let mut rounds = Rounds::new(Approval::FirstPlan);
    rounds.planned(true);
    check_end(&rounds.carried_out(&stale()), &RunEnd::CutShort(RoundResult::Stale));
}

#[test]
fn a_run_plans_again_if_hosts_changed_since_the_observation() {
    let mut rounds = Rounds::new(Approval::EveryPlan);
    rounds.planned(true);
    assert!(matches!(rounds.carried_out(&stale())[..], [RunCommand::Observe { .. }]));
    let next = rounds.planned(true);
    assert!(matches!(next[0], RunCommand::Tell(RunNews::NextPlan(RoundResult::Changed))), "{next:?}");
    let outcome = Outcome { interrupted: true, ..stale() };
    check_end(&rounds.carried_out(&outcome), &RunEnd::CutShort(RoundResult::Stale));
}

#[test]
fn an_interrupted_run_plans_nothing_more() {
    let mut rounds = Rounds::new(Approval::EveryPlan);
    rounds.planned(true);
    let outcome = Outcome { interrupted: true, ..Outcome::default() };
    check_end(&rounds.carried_out(&outcome), &RunEnd::CutShort(RoundResult::Incomplete));
}

#[test]
fn a_starting_api_is_asked_again_a_limited_number_of_times() {
    let mut rounds = Rounds::new(Approval::EveryPlan);
    rounds.planned(true);
    rounds.carried_out(&Outcome::default());
    rounds.observed.api = Fact::Unknown("no answer".into());
    for _ in 0..API_RETRIES {
        let asked = rounds.planned(false);
        let again =
            matches!(asked[..], [RunCommand::Tell(RunNews::ApiSilent), RunCommand::Observe { after_ms: 5_000 }]);
        assert!(again, "{asked:?}");
    }
    check_end(&rounds.planned(false), &RunEnd::Planned(Standing::InSync));
}

#[test]
fn no_step_starts_while_another_run_is_active() {
    let mut rounds = Rounds::new(Approval::EveryPlan);
    rounds.planned(true);
    rounds.run.on(RunEvent::LeaseTaken);
    let fenced: BTreeMap<_, _> = [(node("main-1"), Fenced::Quiet), (node("main-2"), Fenced::Overtaken(9))].into();
    assert_eq!(earlier::obstacles(&fenced), ["a newer run of fmp (epoch 9) is working on main-2"]);
    assert!(matches!(rounds.run.on(RunEvent::Fenced(fenced.clone()))[..], [RunCommand::Release]));
    check_end(&rounds.run.on(RunEvent::Released), &RunEnd::Unfenced(fenced));
}

#[test]
fn a_run_without_a_lease_does_not_fence_hosts() {
    let mut rounds = Rounds::new(Approval::EveryPlan);
    rounds.planned(true);
    assert!(matches!(rounds.run.on(RunEvent::LeaseDeferred)[..], [RunCommand::CarryOut]));
}

/// Returns the first command of the lease for this observation, and the lease itself.
fn first(observed: &Observed) -> (LeaseCommand, LeaseClient) {
    let mut lease = lease_for(&spec(), observed, record());
    (lease.on(0, LeaseEvent::Started), lease)
}

#[test]
fn a_lease_is_held_on_the_mains_that_exist() {
    let mut observed = observed(&spec());
    observed.hosts.insert(node("main-3"), Fact::Absent);
    assert_eq!(first(&observed).0, LeaseCommand::Glance(["main-1", "main-2"].map(node).into()));
    let mains = ["main-1", "main-2", "main-3"].map(node);
    // The mains are switched off, so the run starts without the lease. If a command of an earlier run still runs, the lease is
    // refused.
    let off = Machine { running: false, kind: None };
    observed.machines = Fact::Known(mains.clone().map(|main| (main, off.clone())).into());
    let silent = || LeaseEvent::Glances(mains.clone().map(|main| (main, Glance::Silent("off".into()))).into());
    assert_eq!(first(&observed).1.on(0, silent()), LeaseCommand::Wait(None));
    let Some(Fact::Known(host)) = observed.hosts.get_mut("work-1") else { panic!("it answers") };
    host.running.insert("fmp-7-work-1-files".into());
    assert_eq!(first(&observed).1.on(0, silent()), LeaseCommand::Stop);
    // No machine was created yet.
    mains.iter().for_each(|main| _ = observed.hosts.insert(main.clone(), Fact::Absent));
    assert_eq!(first(&observed).0, LeaseCommand::Wait(None));
}

#[test]
fn hosts_that_now_belong_to_another_cluster_are_not_fenced() {
    let spec = spec();
    let mut observed = observed(&spec);
    let mut set = |name: &str, id: Option<&str>, running: &[&str]| {
        let Some(Fact::Known(host)) = observed.hosts.get_mut(name) else { panic!("{name}") };
        host.cluster_id = id.map_or(Fact::Absent, |id| Fact::Known(id.to_owned()));
        host.running = running.iter().map(|command| (*command).to_owned()).collect();
    };
    set("main-1", Some("ours"), &[]);
    set("main-2", Some("ours"), &["fmp-7-main-2-files"]);
    set("work-1", Some("theirs"), &["fmp-9-work-1-files"]);
    set("work-2", None, &["fmp-7-work-2-trust"]);
    let names: Vec<&str> = earlier::visited(&spec, &observed).map(NodeName::as_str).collect();
    assert_eq!(names, ["main-1", "main-2", "work-2"]);
}

/// A run with a plan of one step. Another run had the lease between this run's observation and its own lease.
fn overtaken(approval: Approval) -> Rounds {
    let mut rounds = Rounds::new(approval);
    rounds.planned(true);
    let record = LeaseRecord { epoch: rounds.observed.newest_epoch() + 2, ..record() };
    rounds.run.compare_epochs(&rounds.observed, &record);
    let told = rounds.run.on(RunEvent::LeaseTaken);
    let news = RunNews::PlanningAgain;
    assert!(matches!(&told[..], [RunCommand::Tell(found), RunCommand::Observe { after_ms: 0 }] if *found == news));
    rounds
}

#[test]
fn a_plan_from_before_another_run_is_made_again() {
    for approval in [Approval::FirstPlan, Approval::EveryPlan] {
        // The new plan is the one that was confirmed, so it is carried out with the lease that the run has.
        assert!(matches!(overtaken(approval).planned(true)[..], [RunCommand::Fence(_)]));
        let mut rounds = overtaken(approval);
        assert!(matches!(rounds.planned(false)[..], [RunCommand::Release]));
        check_end(&rounds.run.on(RunEvent::Released), &RunEnd::Planned(Standing::InSync));
    }
}

#[test]
fn another_plan_needs_another_confirmation() {
    let other = plan([step("work-2/unit", "work-2", &[])]);
    let mut rounds = overtaken(Approval::FirstPlan);
    rounds.steps = other.clone();
    let refused = rounds.planned(true);
    let news = RunNews::Unconfirmed;
    assert!(matches!(&refused[..], [RunCommand::Tell(told), RunCommand::Release] if *told == news), "{refused:?}");
    check_end(&rounds.run.on(RunEvent::Released), &RunEnd::CutShort(RoundResult::Stale));
    let mut rounds = overtaken(Approval::EveryPlan);
    rounds.steps = other;
    assert!(matches!(rounds.planned(true)[..], [RunCommand::Fence(_)]));
}

#[test]
fn the_next_epoch_tells_that_no_other_run_came_between() {
    let mut rounds = Rounds::new(Approval::FirstPlan);
    rounds.planned(true);
    let next = LeaseRecord { epoch: rounds.observed.newest_epoch() + 1, ..record() };
    rounds.run.compare_epochs(&rounds.observed, &next);
    assert!(matches!(rounds.run.on(RunEvent::LeaseTaken)[..], [RunCommand::Fence(_)]));
}

/// Brings a run to its fence, and lets `host` give this answer.
fn fenced(host: &str, answer: Fenced) -> (Rounds, Vec<RunCommand>) {
    let mut rounds = Rounds::new(Approval::FirstPlan);
    rounds.planned(true);
    rounds.run.on(RunEvent::LeaseTaken);
    let commands = rounds.run.on(RunEvent::Fenced([(node(host), answer)].into()));
    (rounds, commands)
}

#[test]
fn a_run_plans_once_more_if_a_host_goes_silent_before_the_first_step() {
    let silent = || Fenced::Silent("no route".to_owned());
    let (mut rounds, commands) = fenced("work-2", silent());
    assert!(matches!(commands[..], [RunCommand::Tell(RunNews::HostsLost), RunCommand::Observe { .. }]), "{commands:?}");
    assert!(matches!(rounds.planned(true)[..], [RunCommand::Fence(_)]));
    let again = rounds.run.on(RunEvent::Fenced([(node("work-3"), silent())].into()));
    assert!(matches!(again[..], [RunCommand::Release]), "{again:?}");
}

#[test]
fn a_command_that_does_not_end_silences_a_work_node_and_ends_the_run_on_a_main() {
    let still = || Fenced::Still(["fmp-6-files".to_owned()].into());
    let (mut rounds, _) = fenced("work-2", still());
    rounds.run.leave_out_stuck_hosts(&mut rounds.observed);
    let silent: Vec<_> = rounds.observed.hosts.iter().filter(|(_, host)| host.known().is_none()).collect();
    assert!(
        matches!(silent[..], [(node, Fact::Unknown(why))] if node.as_str() == "work-2" && why.contains("fmp-6-files"))
    );
    assert!(matches!(fenced("main-2", still()).1[..], [RunCommand::Release]));
}
