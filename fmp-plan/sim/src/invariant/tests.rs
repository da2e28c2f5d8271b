//! Tests that each invariant finds its violation. The violation is caused by a world without one of its guards, or by a plan
//! that the planner would not make.

use std::{collections::BTreeMap, sync::Arc};

use fmp_core::{NodeName, resource::Holding};
use fmp_exec::Context;
use fmp_plan::{
    Action, Plan, Step, StepId,
    action::{MemberBefore, TrustItem, TrustSource, UnitBefore},
    step::{Budget, Subject},
};

use super::{Invariants, Violation};
use crate::{
    Simulation,
    fault::{Blow, Fault, Swarm},
    scenario::{Catalog, Shape, play},
    testing::{LOCK, step},
    world::{Guards, WorldEvent},
};

fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

fn timed_fault(at_ms: u64, lasts_ms: u64, fault: Fault) -> Blow {
    Blow { at_ms, lasts_ms, fault }
}

fn shape(works: u8, profile: &'static str) -> Shape {
    Shape { works, profile, ..Shape::usual() }
}

/// A simulation with these faults, on machines without a cluster.
fn installation_with_faults(blows: Vec<Blow>) -> Simulation {
    let (mut catalog, shape) = (Catalog::new(LOCK), shape(1, "local"));
    let swarm = Arc::new(Swarm { blows, ..Swarm::default() });
    Simulation::new(catalog.case(&shape).unwrap(), catalog.bare(&shape).unwrap(), swarm, 7)
}

/// A complete cluster whose `cluster.toml` now names another profile, with these faults.
fn complete_cluster(works: u8, profile: &'static str, blows: Vec<Blow>) -> Simulation {
    let mut catalog = Catalog::new(LOCK);
    let world = catalog.settled(&shape(works, "local")).unwrap();
    let swarm = Arc::new(Swarm { blows, ..Swarm::default() });
    Simulation::new(catalog.case(&shape(works, profile)).unwrap(), world, swarm, 7)
}

/// Starts a controller, plays until nothing happens any more, and returns the kinds of the violations.
fn kinds_of_violations(mut sim: Simulation) -> Vec<&'static str> {
    sim.begin_in(0);
    sim.run_out();
    sim.violations().iter().map(Violation::kind).collect()
}

#[test]
fn a_run_without_faults_violates_no_invariant() {
    assert_eq!(kinds_of_violations(installation_with_faults(Vec::new())), Vec::<&str>::new());
    assert_eq!(kinds_of_violations(complete_cluster(1, "quota", Vec::new())), Vec::<&str>::new());
}

/// Checks that a simulation has no violation with all guards, and has the violation `harm` without one guard.
#[track_caller]
fn check_guard(make: impl Fn() -> Simulation, without: Guards, harm: &str) {
    assert_eq!(kinds_of_violations(make()), Vec::<&str>::new(), "the guard is there");
    let mut sim = make();
    sim.world.guard(without);
    let found = kinds_of_violations(sim);
    assert!(found.contains(&harm), "{found:?}");
}

#[test]
fn a_change_by_an_older_run_is_a_violation() {
    let before = UnitBefore::Active;
    let restart = step("work-01/unit", "work-01", Action::RestartUnit { unit: "kubelet.service".into(), before });
    let epochs = |fencing| {
        let mut sim = complete_cluster(1, "local", Vec::new());
        sim.world.guard(Guards { fencing, ..Guards::default() });
        let mut invariants = Invariants::new(&sim.case.spec);
        let last = [9, 3].map(|epoch| sim.world.apply(&Context { epoch, ..Context::default() }, &restart).is_ok());
        invariants.judge_events(sim.world.events());
        (last, invariants.violations.iter().map(Violation::kind).collect::<Vec<_>>())
    };
    assert_eq!(epochs(true), ([true, false], vec![]));
    assert_eq!(epochs(false), ([true, true], vec!["old-epoch"]));
}

/// Plain `kubectl apply --server-side` without the script with which FMP prepares it.
#[test]
fn the_deletion_of_another_managers_field_is_a_violation() {
    let mut sim = complete_cluster(1, "local", Vec::new());
    let mut invariants = Invariants::new(&sim.case.spec);
    sim.world.events();
    sim.world.apply_by_hand("ConfigMap/kube-system/coredns", "data.mine");
    sim.world.apply_by_server("ConfigMap/kube-system/coredns");
    invariants.judge_events(sim.world.events());
    assert_eq!(invariants.violations.iter().map(Violation::kind).collect::<Vec<_>>(), ["field-dropped"]);
}

#[test]
fn a_change_on_a_foreign_machine_is_a_violation() {
    let stranger = || installation_with_faults(vec![timed_fault(1_000, 200_000, Fault::Stranger(node("work-01")))]);
    check_guard(stranger, Guards { host_keys: false, ..Guards::default() }, "stranger-touched");
}

#[test]
fn a_second_vote_of_a_wiped_etcd_member_is_a_violation() {
    let wiped = || complete_cluster(1, "local", vec![timed_fault(1_000, 500, Fault::Wipe(node("main-2")))]);
    check_guard(wiped, Guards { permits: false, ..Guards::default() }, "voted-twice");
}

#[test]
fn the_promotion_of_a_learner_without_all_data_is_a_violation() {
    let replaced = || {
        let lags = (1..60).map(|at| timed_fault(at * 500, 500, Fault::LearnerLags(5_000)));
        let mut sim = complete_cluster(1, "local", lags.collect());
        sim.world.replace_machine(&node("main-2"));
        // The other two members elect a leader in this time.
        sim.world.advance(sim.now_ms() + 2_000);
        sim
    };
    check_guard(replaced, Guards { in_sync: false, ..Guards::default() }, "promoted-too-early");
}

/// Carries out the plan for a profile with a larger budget and without judging the steps. Returns the kinds of the violations.
fn violations_without_judgement(profile: &'static str, budget: Budget) -> Vec<&'static str> {
    let mut sim = complete_cluster(4, profile, Vec::new());
    let mut plan = plan(&sim);
    plan.budgets.insert(budget, 9);
    sim.judges_steps = false;
    sim.carry_out(plan);
    sim.run_out();
    sim.violations().iter().map(Violation::kind).collect()
}

fn plan(sim: &Simulation) -> Plan {
    sim.case.plan(&sim.world.observe(&sim.case.questions)).unwrap()
}

#[test]
fn the_loss_of_quorum_api_or_nodes_is_a_violation() {
    assert!(violations_without_judgement("quota", Budget::Mains).contains(&"quorum-taken"));
    assert!(violations_without_judgement("audit", Budget::Mains).contains(&"api-taken"));
    assert!(violations_without_judgement("pods", Budget::Works).contains(&"nodes-taken"));
}

/// Carries out only some steps of an upgrade, and returns the violations.
fn violations_of_partial_upgrade(is_done: impl Fn(&Step) -> bool) -> Vec<Violation> {
    let mut catalog = Catalog::new(LOCK);
    let at = |kubernetes| Shape { kubernetes, ..shape(1, "local") };
    let world = catalog.settled(&at("1.28.15")).unwrap();
    let case = catalog.case(&at("1.29.15")).unwrap();
    let mut sim = Simulation::new(case, world, Arc::new(Swarm::default()), 7);
    let mut plan = plan(&sim);
    plan.steps.retain(is_done);
    let kept: Vec<StepId> = plan.steps.iter().map(|step| step.id.clone()).collect();
    plan.steps.iter_mut().for_each(|step| step.after.retain(|id| kept.contains(id)));
    sim.judges_steps = false;
    sim.carry_out(plan);
    sim.run_out();
    sim.violations().to_vec()
}

#[test]
fn a_program_too_new_for_an_apiserver_is_a_violation() {
    let of = |step: &Step, node: &str| step.id.as_str().starts_with(node);
    let starts = |step: &Step, unit: &str| step.action.starts() == Some(unit);
    let work = violations_of_partial_upgrade(|step| of(step, "work-01"));
    assert!(work.iter().any(|found| found.to_string().contains("kubelet 1.29 on work-01 beside")), "{work:?}");
    assert!(work.iter().any(|found| found.to_string().contains("kube-proxy 1.29 on work-01 beside")), "{work:?}");
    let main = violations_of_partial_upgrade(|step| of(step, "main-1") && !starts(step, "kube-apiserver.service"));
    for program in ["kube-scheduler", "kube-controller-manager"] {
        let words = format!("{program} 1.29 on main-1 beside an apiserver 1.28 on main-1");
        assert!(main.iter().any(|found| found.to_string().contains(&words)), "{main:?}");
    }
}

/// Carries out these steps in a complete cluster, and returns the kinds of the violations.
fn violations_of_steps(steps: Vec<Step>) -> Vec<&'static str> {
    let mut sim = complete_cluster(1, "local", Vec::new());
    let plan = Plan { steps, waiting: Vec::new(), budgets: BTreeMap::new(), ..plan(&sim) };
    sim.carry_out(plan);
    sim.run_out();
    sim.violations().iter().map(Violation::kind).collect()
}

#[test]
fn two_simultaneous_membership_changes_are_a_violation() {
    let add = |n: u8| {
        let peer_url = format!("https://198.18.9.{n}:2380");
        step(&format!("main-{n}/add"), &format!("main-{n}"), Action::AddEtcdLearner { peer_url })
    };
    assert!(violations_of_steps(vec![add(1), add(2)]).contains(&"two-memberships"));
}

#[test]
fn an_invalid_plan_is_a_violation() {
    let waits = Step { after: vec![StepId::new("nothing")], ..step("a", "main-1", Action::StartMachine) };
    assert_eq!(violations_of_steps(vec![waits]), ["no-plan"]);
}

/// Removes the etcd member of main-1 after `accident` has changed the cluster. Returns the kinds of the violations.
fn violations_after_removal(before: MemberBefore, accident: impl FnOnce(&mut Simulation)) -> Vec<&'static str> {
    let mut sim = complete_cluster(1, "local", Vec::new());
    let seen = sim.world.observe(&sim.case.questions);
    let (peer_url, member) = seen.etcd.known().unwrap().members.iter().next().unwrap();
    let action = Action::RemoveEtcdMember { peer_url: peer_url.clone(), id: member.id.clone(), before };
    accident(&mut sim);
    let later = sim.world.clock_ms() + 5_000;
    sim.world.advance(later);
    let plan = Plan {
        steps: vec![step("main-1/remove", "main-1", action)],
        waiting: Vec::new(),
        budgets: BTreeMap::new(),
        ..plan(&sim)
    };
    sim.carry_out(plan);
    sim.run_out();
    let main = sim.world.observe(&sim.case.questions).host(&node("main-1")).cloned();
    assert!(main.is_none_or(|host| host.units["etcd.service"].known().unwrap().active != "active"));
    sim.violations().iter().map(Violation::kind).collect()
}

#[test]
fn the_removal_of_an_etcd_member_that_can_still_vote_is_a_violation() {
    let off = |sim: &mut Simulation| sim.world.power_off(&node("main-1"));
    assert_eq!(violations_after_removal(MemberBefore::Silent, off), ["removed-alive"]);
    assert_eq!(violations_after_removal(MemberBefore::Answering, off), Vec::<&str>::new(), "it is stale, and stays");
    assert_eq!(
        violations_after_removal(MemberBefore::Answering, |_| {}),
        Vec::<&str>::new(),
        "it hears of it and ends"
    );
}

#[test]
fn the_upgrade_of_a_kubelet_with_running_pods_is_a_violation() {
    let mut invariants = Invariants::new(&complete_cluster(1, "local", Vec::new()).case.spec);
    invariants.judge_events(vec![WorldEvent::Upgraded { node: node("main-1"), drained: true }]);
    assert_eq!(invariants.violations, []);
    invariants.judge_events(vec![WorldEvent::Upgraded { node: node("main-1"), drained: false }]);
    assert_eq!(invariants.violations, [Violation::UpgradedBeneathPods(node("main-1"))]);
}

/// A cluster from which a work node leaves. It runs pods, and their budget allows only one of them to be missing.
fn cluster_with_leaving_node() -> Simulation {
    let mut catalog = Catalog::new(LOCK);
    let mut world = catalog.settled(&shape(2, "local")).unwrap();
    world.deploy(4, 3);
    let then = Shape { leaving_works: 1, ..shape(1, "local") };
    Simulation::new(catalog.case(&then).unwrap(), world, Arc::new(Swarm::default()), 7)
}

#[test]
fn fewer_pods_than_the_disruption_budget_demands_are_a_violation() {
    check_guard(cluster_with_leaving_node, Guards { budgets: false, ..Guards::default() }, "budget-taken");
}

#[test]
fn the_deletion_of_a_node_with_running_pods_is_a_violation() {
    let mut sim = cluster_with_leaving_node();
    let delete = Action::DeleteNode { node: node("work-02") };
    let delete = Step { subject: Subject::Cluster, ..step("work-02/delete", "work-02", delete) };
    let mut invariants = Invariants::new(&sim.case.spec);
    sim.world.apply(&Context { epoch: 99, ..Context::default() }, &delete).unwrap();
    invariants.judge_events(sim.world.events());
    assert_eq!(invariants.violations, [Violation::DeletedBeneathPods(node("work-02"))]);
}

#[test]
fn the_second_creation_of_a_shared_key_is_a_violation() {
    let mut sim = complete_cluster(1, "local", Vec::new());
    let mut invariants = Invariants::new(&sim.case.spec);
    sim.world.replace_machine(&node("main-1"));
    sim.world.events();
    let items = vec![TrustItem { what: Holding::ServiceAccountKey, private: true, from: TrustSource::Create }];
    let make = step("main-1/trust", "main-1", Action::EstablishTrust { items });
    sim.world.apply(&Context { epoch: 99, ..Context::default() }, &make).unwrap();
    invariants.judge_events(sim.world.events());
    assert_eq!(invariants.violations, [Violation::MadeAgain(Holding::ServiceAccountKey, node("main-1"))]);
}

#[test]
fn a_done_step_without_effect_is_a_violation() {
    let mut sim = complete_cluster(1, "audit", Vec::new());
    sim.begin_in(0);
    while sim.ended().is_empty() {
        sim.tick();
    }
    assert_eq!(sim.violations(), []);
    sim.world.edit_file(&node("main-1"), "/etc/systemd/system/kube-apiserver.service", "[Service]\n");
    let again = plan(&sim);
    let write = again.steps.iter().find(|step| step.id.as_str() == "main-1/files").unwrap();
    // The step is recorded as done, but the file does not have the wanted text. So the next plan contains the step again.
    sim.record_done_step(write);
    assert_eq!(kinds_of_violations(sim), ["done-and-planned-again"]);
}

#[test]
fn a_process_with_an_outdated_file_is_a_violation_if_the_plan_is_empty() {
    let mut sim = complete_cluster(1, "local", Vec::new());
    let seen = sim.world.observe(&sim.case.questions);
    assert!(plan(&sim).steps.is_empty());
    sim.check_synced_cluster(&seen, sim.now_ms());
    assert_eq!(sim.violations(), []);
    sim.world.edit_file(&node("main-1"), "/etc/fmp/node.env", "NODE_NAME=main-9\n");
    sim.check_synced_cluster(&seen, sim.now_ms());
    assert_eq!(sim.violations().iter().map(Violation::kind).collect::<Vec<_>>(), ["runs-on-another"]);
}

#[test]
fn a_key_on_a_retired_host_is_a_violation_if_the_plan_is_empty() {
    let mut catalog = Catalog::new(LOCK);
    let world = catalog.settled(&shape(2, "local")).unwrap();
    let case = catalog.case(&Shape { leaving_works: 1, ..shape(1, "local") }).unwrap();
    let mut sim = Simulation::new(case, world, Arc::new(Swarm::default()), 7);
    let seen = sim.world.observe(&sim.case.questions);
    sim.check_synced_cluster(&seen, sim.now_ms());
    assert_eq!(sim.violations().iter().map(Violation::kind).collect::<Vec<_>>(), ["key-left"]);
}

#[test]
fn a_cluster_that_does_not_converge_is_a_violation() {
    let mut sim = complete_cluster(1, "audit", Vec::new());
    sim.world.power_off(&node("work-01"));
    let (converged, _) = play::play_until_converged(&mut sim, &mut |_| {});
    assert!(!converged);
    assert_eq!(sim.violations().first().map(Violation::kind), Some("not-converged"));
}

#[test]
fn a_lost_quorum_is_a_violation_even_if_the_step_was_not_judged() {
    let mut sim = complete_cluster(1, "quota", Vec::new());
    let mains = ["main-1", "main-2", "main-3"].map(node);
    mains[1..].iter().for_each(|main| sim.world.stop(main, "etcd.service"));
    let mut plan = plan(&sim);
    let restart = Action::RestartUnit { unit: "etcd.service".into(), before: UnitBefore::Active };
    // The steps of this plan claim to interrupt nothing, so they are not judged.
    plan.steps = mains[..2].iter().map(|main| step(&format!("{main}/unit"), main.as_str(), restart.clone())).collect();
    assert!(!sim.standing().quorum);
    sim.carry_out(plan);
    mains[1..].iter().for_each(|main| sim.world.restart(main, "etcd.service"));
    let up = sim.world.clock_ms() + 6_000;
    sim.world.advance(up);
    assert!(sim.standing().quorum);
    sim.run_out();
    let found: Vec<&str> = sim.violations().iter().map(Violation::kind).collect();
    assert!(found.contains(&"quorum-taken"), "{found:?}");
}

#[test]
fn lost_etcd_data_is_a_violation_unless_the_plan_names_a_remedy() {
    let lose = |then: fn(&mut Simulation)| {
        let mut sim = complete_cluster(1, "local", Vec::new());
        ["main-1", "main-2"].iter().for_each(|main| sim.world.wipe_etcd(&node(main)));
        then(&mut sim);
        assert!(!play::play_until_converged(&mut sim, &mut |_| {}).0);
        sim.violations().iter().map(Violation::kind).collect::<Vec<_>>()
    };
    assert_eq!(lose(|_| {}), Vec::<&str>::new(), "the plan says that a backup helps");
    assert_eq!(
        lose(|sim| ["main-1", "main-2", "main-3"].iter().for_each(|main| sim.world.power_off(&node(main)))),
        ["not-told"]
    );
}
