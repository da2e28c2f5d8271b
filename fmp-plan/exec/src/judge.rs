//! The safety check just before a step that interrupts something.
//!
//! The check uses the planner's own function ([`safety::permit`]) with a new observation. The `fmp` program and the simulator
//! both call this module.

use std::collections::BTreeSet;

use fmp_core::{
    observed::Observed,
    resource::{CORDONED, Capability},
    role::paths::unit::{ETCD, KUBELET},
    spec::{Role, Spec},
};
use fmp_plan::{
    Action, Step,
    safety::{self, Verdict},
    updates,
};

use crate::{Judgement, Mismatch, Questions, ask, provider::HostQuestions};

/// Returns whether a step needs the safety check. This is the case if the step interrupts something, or if it starts another
/// etcd, which must not replace an etcd that is in use.
pub fn is_judged(step: &Step) -> bool {
    !step.disrupts.is_empty() || gives_birth(step)
}

/// Returns whether a step starts another etcd: an empty one, or one that has only the data of a single main.
pub const fn gives_birth(step: &Step) -> bool {
    matches!(step.action, Action::BootstrapEtcd { .. } | Action::ContinueEtcd { .. })
}

/// Returns the questions for the safety check: they ask for the state of the mains, of etcd and of the API.
pub fn questions(all: &Questions, spec: &Spec) -> Questions {
    ask::only(all, |node| spec.nodes.get(node).is_some_and(|node| node.role == Role::Main))
}

/// Returns the questions for the safety check of these steps. Most checks count only etcd's members, apiservers and Nodes, so they
/// don't wait for files and objects.
pub fn questions_for(all: &Questions, spec: &Spec, steps: &[&Step]) -> Questions {
    if steps.iter().any(|step| gives_birth(step)) {
        return questions_of_birth(all, spec);
    }
    let mains = spec.mains().map(|(main, _)| (main.clone(), HostQuestions { main: true, ..HostQuestions::default() }));
    Questions { hosts: mains.collect(), ..Questions::default() }
}

/// Returns the questions for the safety check before a new etcd is started. Every host is asked, since any of them may show that
/// the cluster had an etcd before.
pub fn questions_of_birth(all: &Questions, spec: &Spec) -> Questions {
    let mut ask = questions(all, spec);
    let short = || HostQuestions { units: [KUBELET.into()].into(), ..HostQuestions::default() };
    for node in all.hosts.keys() {
        // A leaving main may still run a member.
        ask.hosts.entry(node.clone()).or_insert_with(short).units.insert(ETCD.into());
    }
    ask
}

/// The longest time in milliseconds for which this computer may be suspended during an observation. After a longer suspend the
/// observation is outdated.
const LONGEST_SLEEP_MS: u64 = 30_000;

/// Returns whether an observation is still valid, which depends on how long the computer was suspended during it. `age_ms` is the
/// time since the observation began, including suspend. `awake_ms` is the same time without suspend. So a host that answers late
/// does not invalidate the observation.
pub const fn counts(age_ms: u64, awake_ms: u64) -> bool {
    age_ms.saturating_sub(awake_ms) <= LONGEST_SLEEP_MS
}

/// Returns whether a step may start now. The check also considers what all steps in flight interrupt.
pub fn judge(spec: &Spec, observed: &Observed, step: &Step, in_flight: &[&Step]) -> Judgement {
    if let (true, Some(node)) = (gives_birth(step), step.subject.node()) {
        // A machine that this run is creating can't have old data, so it need not answer.
        let is_made =
            |step: &&&Step| matches!(step.action, Action::CreateMachine { .. } | Action::ProvisionMachine { .. });
        let new = in_flight.iter().filter(is_made).filter_map(|step| step.subject.node()).collect();
        let permitted = match step.action {
            Action::ContinueEtcd { .. } => safety::permit_continuation(spec, observed, node, &new),
            _ => safety::permit_birth(spec, observed, node, &new),
        };
        return match permitted {
            Ok(()) => Judgement::Ready,
            Err(until) => Judgement::Unsafe(until),
        };
    }
    if let Some(refused) = closed_window(spec, observed, step, in_flight) {
        return refused;
    }
    let steps = in_flight.iter().copied().chain([step]);
    let disrupts: BTreeSet<Capability> = steps.flat_map(|step| step.disrupts.iter().cloned()).collect();
    match safety::permit(spec, observed, &disrupts) {
        Verdict::Safe(_) | Verdict::Consented { .. } => judge_cordon(spec, observed, step, in_flight),
        Verdict::Unsafe(refusal) => Judgement::Unsafe(refusal.to_string()),
    }
}

/// Lets a cordon wait while no other node would take the pods.
fn judge_cordon(spec: &Spec, observed: &Observed, step: &Step, in_flight: &[&Step]) -> Judgement {
    let Action::CordonNode { node } = &step.action else { return Judgement::Ready };
    let empties = |step: &&&Step| matches!(step.action, Action::CordonNode { .. } | Action::DrainNode { .. });
    let leaving: Vec<_> = in_flight.iter().filter(empties).filter_map(|step| step.node()).collect();
    safety::permit_drain(spec, observed, node, &leaving).map_or_else(Judgement::Unsafe, |_| Judgement::Ready)
}

/// Refuses a step that needs the maintenance window after this has closed. A stale step ends the plan, so the step first waits for
/// the nodes that have begun.
fn closed_window(spec: &Spec, observed: &Observed, step: &Step, in_flight: &[&Step]) -> Option<Judgement> {
    let window = spec.maintenance.window.as_ref()?;
    let has_begun = step.node().is_some_and(|node| updates::is_drained(observed, node));
    if window.is_open(observed.now) || has_begun || !updates::needs_window(spec, step) {
        return None;
    }
    let mut nodes = observed.api.known().into_iter().flat_map(|api| &api.nodes);
    let is_other = |name: &str| step.node().is_none_or(|own| own.as_str() != name);
    let what = format!("the maintenance window {window}");
    Some(if !in_flight.is_empty() || nodes.any(|(name, seen)| is_other(name) && seen.labels.contains_key(CORDONED)) {
        Judgement::Unsafe(format!("{what} opens"))
    } else {
        Judgement::Stale(Mismatch { what, expected: "open".to_owned(), found: "closed".to_owned() })
    })
}
