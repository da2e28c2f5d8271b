//! Tests property P8: the planner finds a safe way exactly where an oracle finds one by trying every order of safe
//! actions.
//!
//! The tests use every cluster of up to three nodes whose parts are stopped, wiped, outdated or in the middle of a
//! change of etcd's members. The planner sees all of these states. The planner makes a plan, the steps are carried out
//! in the oracle's model, and the planner plans again, until nothing is left to do or nothing can be done.

mod model;

use std::{collections::BTreeSet, num::NonZero, thread};

use fmp_core::{manifest::Unread, observed::Fact, role::Lowered};

use self::model::{Member, ModelAction, Service, State, repairable_states};
use crate::{
    Action, Plan, Standing, Step,
    lint::lint,
    testing::{Lab, node, url},
};

const ETCD: &str = "etcd.service";
const APISERVER: &str = "kube-apiserver.service";
const KUBELET: &str = "kubelet.service";

/// How many plans a test makes for one cluster before it fails. None of these clusters needs so many.
const ROUNDS: usize = 8;

fn node_names(state: &State) -> Vec<String> {
    let mains = state.members.len();
    let name = |at: usize| if at < mains { format!("main-{}", at + 1) } else { format!("work-{}", at - mains + 1) };
    (0..state.kubelets.len()).map(name).collect()
}

/// Returns the cluster `settled` as it would be observed in `state`.
fn observed_lab(state: &State, settled: &Lab) -> Lab {
    let mut lab = Lab { spec: settled.spec.clone(), lock: settled.lock.clone(), seen: settled.seen.clone() };
    for (at, name) in node_names(state).iter().enumerate() {
        if let Some(member) = state.members.get(at) {
            apply_member_state(&mut lab, at, *member);
            apply_service_state(&mut lab, name, APISERVER, state.apiservers[at]);
            lab.api().ready.insert(node(name), Fact::Known(state.serves(at)));
        }
        apply_service_state(&mut lab, name, KUBELET, state.kubelets[at]);
        lab.api().nodes.get_mut(name.as_str()).unwrap().ready = state.kubelets[at] != Service::Stopped;
    }
    if !state.has_quorum() {
        lab.seen.etcd = Fact::Unknown("no leader".into());
    }
    if !state.has_serving_apiserver() {
        lab.seen.api = Fact::Unknown("no apiserver answers".into());
    }
    lab
}

fn apply_service_state(lab: &mut Lab, name: &str, unit: &str, service: Service) {
    match service {
        Service::Healthy => {}
        Service::Outdated => lab.outdate(name, unit),
        Service::Stopped => lab.stop(name, unit, "failed"),
    }
}

fn apply_member_state(lab: &mut Lab, at: usize, member: Member) {
    let (main, name) = (u8::try_from(at + 1).unwrap(), format!("main-{}", at + 1));
    match member {
        Member::Healthy => {}
        Member::Outdated => lab.outdate(&name, ETCD),
        Member::Stopped => {
            lab.stop(&name, ETCD, "failed");
            lab.member(main).healthy = Fact::Known(false);
        }
        Member::Wiped => lab.wipe(main),
        Member::Removed => {
            lab.wipe(main);
            lab.etcd().remove(&url(main));
        }
        Member::Announced => {
            lab.wipe(main);
            (lab.member(main).learner, lab.member(main).started) = (true, false);
        }
        Member::Learner => lab.member(main).learner = true,
    }
}

/// Returns the action of the oracle's model that corresponds to `step`.
fn model_action_of(step: &Step, names: &[String]) -> ModelAction {
    let position = step.subject.node().map(|node| names.iter().position(|name| name == node.as_str()).unwrap());
    let at = position.unwrap_or_else(|| panic!("the oracle knows no such step: {step:#?}"));
    match &step.action {
        Action::StartUnit { unit } if **unit == *ETCD => ModelAction::StartMember(at),
        Action::RestartUnit { unit, .. } if **unit == *ETCD => ModelAction::RestartMember(at),
        Action::StartUnit { unit } if **unit == *APISERVER => ModelAction::StartApiserver(at),
        Action::RestartUnit { unit, .. } if **unit == *APISERVER => ModelAction::RestartApiserver(at),
        Action::StartUnit { unit } if **unit == *KUBELET => ModelAction::StartKubelet(at),
        Action::RestartUnit { unit, .. } if **unit == *KUBELET => ModelAction::RestartKubelet(at),
        Action::RemoveEtcdMember { .. } => ModelAction::Remove(at),
        Action::AddEtcdLearner { .. } => ModelAction::Add(at),
        Action::StartEtcdLearner { .. } => ModelAction::StartLearner(at),
        Action::PromoteEtcdLearner { .. } => ModelAction::Promote(at),
        other => panic!("the oracle knows no such step: {other:#?}"),
    }
}

/// Returns the steps in an order in which they can be carried out. If several steps can start, the step with the
/// smallest id comes first.
fn executable_order(plan: &Plan) -> Vec<&Step> {
    let mut done: BTreeSet<&str> = BTreeSet::new();
    let mut order = Vec::new();
    while let Some(step) = plan
        .steps
        .iter()
        .find(|step| !done.contains(step.id.as_str()) && step.after.iter().all(|id| done.contains(id.as_str())))
    {
        done.insert(step.id.as_str());
        order.push(step);
    }
    assert_eq!(order.len(), plan.steps.len());
    order
}

/// Plans and carries out the steps, until nothing is left to do or nothing can be done. Returns the last state and the
/// last plan, which says what it waits for. Returns an error if the oracle's model does not allow a step.
fn outcome_of_plans(start: &State, settled: &Lab, lowered: &Lowered) -> Result<(State, Plan), String> {
    let mut state = start.clone();
    for _ in 0..ROUNDS {
        let plan = observed_lab(&state, settled).plan_of(lowered, &Unread::default());
        assert_eq!(lint(&plan), [], "{state:?}");
        if plan.standing() != Standing::Steps {
            return Ok((state, plan));
        }
        let names = node_names(&state);
        // A snapshot changes nothing that the model knows.
        let is_change = |step: &&Step| !matches!(step.action, Action::SaveEtcd { .. });
        for step in executable_order(&plan).into_iter().filter(is_change) {
            let act = model_action_of(step, &names);
            state = state.state_after(act).ok_or_else(|| format!("{} in {state:?}", step.id))?;
        }
    }
    panic!("no end: {start:?}")
}

/// A case in which the planner is stricter than the oracle on purpose.
struct Policy {
    why: &'static str,
    applies_to: fn(&State) -> bool,
}

const POLICIES: [Policy; 1] = [Policy {
    why: "the only apiserver is not restarted because its etcd happens to be down: while nobody answers it can't be seen \
          that nobody is served, and a restart that nobody agreed to does not hide in an outage",
    applies_to: |end| end.members.len() == 1 && end.apiservers[0] == Service::Outdated && !end.agreed,
}];

/// Compares the planner with the oracle for each state in `starts`, on all processors. Returns what the planner does
/// wrong, and the policies that explain a difference.
fn check(works: u16, starts: &[State]) -> (Vec<String>, BTreeSet<&'static str>) {
    let mains = u8::try_from(starts[0].members.len()).unwrap();
    let repairable_states = &repairable_states(starts);
    let consents: Vec<String> = node_names(&starts[0]).iter().map(|name| format!("outage {name}")).collect();
    let consents: Vec<&str> = consents.iter().map(String::as_str).collect();
    let labs = &[Lab::settled(mains, works), Lab::agreed(mains, works, &consents)].map(|lab| (lab.lowered(), lab));
    let workers = thread::available_parallelism().map_or(1, NonZero::get);
    let parts: Vec<_> = thread::scope(|scope| {
        let work = |part| {
            scope.spawn(move || {
                let mut used = BTreeSet::new();
                let judge = |start: &State| mistake_from(start, repairable_states.contains(start), labs, &mut used);
                let wrong: Vec<String> = starts.iter().skip(part).step_by(workers).filter_map(judge).collect();
                (wrong, used)
            })
        };
        (0..workers).map(work).collect::<Vec<_>>().into_iter().map(|worker| worker.join().unwrap()).collect()
    });
    let (wrong, used): (Vec<_>, Vec<_>) = parts.into_iter().unzip();
    (wrong.concat(), used.into_iter().flatten().collect())
}

/// Returns what the planner does wrong from the state `start`, if anything. `labs` has the cluster without consents and
/// with them.
fn mistake_from(
    start: &State,
    is_repairable: bool,
    labs: &[(Lowered, Lab); 2],
    used: &mut BTreeSet<&'static str>,
) -> Option<String> {
    let (lowered, settled) = &labs[usize::from(start.agreed)];
    let (end, plan) = match outcome_of_plans(start, settled, lowered) {
        Ok(found) => found,
        Err(step) => return Some(format!("the planner is not safe: {step}, from {start:?}")),
    };
    let waiting = &plan.waiting;
    if end.has_startable_part() {
        return Some(format!("from {start:?} the planner leaves something down: {end:?}: {waiting:?}"));
    }
    if is_repairable {
        if end.is_wanted() {
            return None;
        }
        let Some(policy) = POLICIES.iter().find(|policy| (policy.applies_to)(&end)) else {
            return Some(format!("there is a way from {start:?}, the planner ends at {end:?}: {waiting:?}"));
        };
        used.insert(policy.why);
        return None;
    }
    let is_explained = plan.standing() == Standing::Blocked && waiting.iter().all(|item| !item.until.is_empty());
    (end.is_wanted() || !is_explained).then(|| format!("there is no way from {start:?}, the planner ends at {end:?}"))
}

const SERVICES: [Service; 3] = [Service::Healthy, Service::Outdated, Service::Stopped];

const SETTLED_MEMBERS: [Member; 4] = [Member::Healthy, Member::Outdated, Member::Stopped, Member::Wiped];

const CHANGING_MEMBERS: [Member; 3] = [Member::Removed, Member::Announced, Member::Learner];

/// Returns every way to choose a value of `each` for each of `count` places.
fn combinations<T: Copy>(count: usize, each: &[T]) -> Vec<Vec<T>> {
    (0..count).fold(vec![Vec::new()], |all, _| {
        let longer =
            |one: &Vec<T>| each.iter().map(|next| one.iter().copied().chain([*next]).collect()).collect::<Vec<_>>();
        all.iter().flat_map(longer).collect()
    })
}

fn all_states(members: &[Vec<Member>], works: usize, kubelets: &[Vec<Service>]) -> Vec<State> {
    let mut all = Vec::new();
    for members in members {
        for apiservers in combinations(members.len(), &SERVICES) {
            for kubelets in kubelets {
                for agreed in [false, true] {
                    assert_eq!(kubelets.len(), members.len() + works);
                    let (members, apiservers, kubelets) = (members.clone(), apiservers.clone(), kubelets.clone());
                    all.push(State { members, apiservers, kubelets, agreed });
                }
            }
        }
    }
    all
}

/// Whether `state` represents all states that differ only in the names of the mains. Mains are alike, so one of these
/// states is enough.
fn has_sorted_mains(state: &State) -> bool {
    let mains: Vec<_> =
        (0..state.members.len()).map(|at| (state.members[at], state.apiservers[at], state.kubelets[at])).collect();
    mains.is_sorted()
}

#[test]
fn p8_one_main_and_its_work_nodes() {
    let mut used = BTreeSet::new();
    for works in 0..=2 {
        let members = combinations(1, &SETTLED_MEMBERS);
        let starts = all_states(&members, works, &combinations(1 + works, &SERVICES));
        let (wrong, policies) = check(u16::try_from(works).unwrap(), &starts);
        used.extend(policies);
        assert!(wrong.is_empty(), "{} of {}\n{}", wrong.len(), starts.len(), wrong[..wrong.len().min(5)].join("\n"));
    }
    assert_eq!(used, POLICIES.iter().map(|policy| policy.why).collect(), "a policy that nothing needs is none");
}

#[test]
fn thorough_p8_three_mains() {
    let mut members = combinations(3, &SETTLED_MEMBERS);
    for change in CHANGING_MEMBERS {
        members.extend(combinations(2, &SETTLED_MEMBERS).into_iter().map(|others| [others, vec![change]].concat()));
    }
    // The kubelets' steps don't depend on single members. So a few combinations are enough: all kubelets are healthy, one is
    // outdated, one is stopped, or one is outdated and one stopped.
    let mut kubelets = vec![vec![Service::Healthy; 3]];
    kubelets.extend([Service::Outdated, Service::Stopped].map(|last| vec![Service::Healthy, Service::Healthy, last]));
    kubelets.push(vec![Service::Healthy, Service::Outdated, Service::Stopped]);
    let mut starts = all_states(&members, 0, &kubelets);
    // With three mains that stand in for each other, a consent changes nothing for kubelets. So consents are only tried
    // with healthy kubelets.
    starts.retain(|start| !start.agreed || start.kubelets == [Service::Healthy; 3]);
    starts.retain(has_sorted_mains);
    let (wrong, used) = check(0, &starts);
    assert_eq!(used, BTreeSet::new(), "with three mains nobody has to be stricter");
    assert!(wrong.is_empty(), "{} of {}\n{}", wrong.len(), starts.len(), wrong[..wrong.len().min(5)].join("\n"));
}

#[test]
fn the_oracle_finds_which_states_can_be_repaired() {
    let three = |members: [Member; 3]| State {
        members: members.to_vec(),
        apiservers: vec![Service::Healthy; 3],
        kubelets: vec![Service::Healthy; 3],
        agreed: false,
    };
    let outdated = three([Member::Outdated; 3]);
    let wiped = three([Member::Wiped, Member::Outdated, Member::Healthy]);
    let lost = three([Member::Wiped, Member::Wiped, Member::Healthy]);
    let repairable_states = repairable_states(&[outdated.clone(), wiped.clone(), lost.clone()]);
    assert!(repairable_states.contains(&outdated) && repairable_states.contains(&wiped));
    assert!(!repairable_states.contains(&lost), "only a backup helps");
    assert_eq!(wiped.state_after(ModelAction::RestartMember(1)), None, "two of three voters would be gone");
    assert!(
        wiped.state_after(ModelAction::Remove(0)).is_some_and(|next| next.state_after(ModelAction::Add(0)).is_some())
    );
}
