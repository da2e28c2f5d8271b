//! Decides which nodes have to show that they work before the next node is changed.
//!
//! A Node stays Ready for 40 seconds after its kubelet has died, and also while its container runtime can't start pods. So the first
//! node whose programs restart is checked more closely. The other nodes get the same programs, and don't need to wait that long.
//! Any host can fail to boot, so each node is checked after its reboot.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    paths::unit::{CONTAINERD, FLANNELD, KUBELET},
};
use fmp_plan::{Action, Plan, Step, StepId};

use crate::StepAt;

/// How long a kubelet has to run before a renewal of its Lease counts, in seconds.
pub const STEADY_S: u64 = 15;

/// What a node has to show: its kubelet renews its Lease after it has run for [`STEADY_S`] seconds.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct NodeCheck {
    /// The name of the node.
    pub node: NodeName,
    /// Whether a pod has to start there too.
    pub starts_pod: bool,
    /// Whether a Node that is not Ready passes. It counts as away, which keeps other nodes from being changed.
    pub only_if_ready: bool,
}

/// The checks that are left in the run of one plan.
#[derive(Debug, Clone, Default)]
pub struct Canary {
    /// The checks before steps that uncordon a node for an earlier run. That run may have ended because the node had failed.
    before: BTreeMap<usize, NodeCheck>,
    /// The checks after the last steps that start a node's programs.
    after: BTreeMap<usize, NodeCheck>,
    /// The checks after reboots.
    rebooted: BTreeMap<usize, NodeCheck>,
}

impl Canary {
    /// Finds the checks that `plan` needs.
    pub fn new(plan: &Plan) -> Self {
        let mut starts: BTreeMap<&NodeName, Vec<usize>> = BTreeMap::new();
        let mut uncordons = BTreeMap::new();
        let mut canary = Self::default();
        for (at, step) in plan.steps.iter().enumerate() {
            if let Action::UncordonNode { node } = &step.action {
                uncordons.insert(node, at);
            } else if let Some(node) = step.subject.node().filter(|_| started_program(step).is_some()) {
                starts.entry(node).or_default().push(at);
            } else if let (Action::Reboot { units }, Some(node)) = (&step.action, step.node())
                && units.iter().any(|unit| **unit == *KUBELET)
            {
                canary.rebooted.insert(at, NodeCheck { node: node.clone(), starts_pod: true, only_if_ready: false });
            }
        }
        let is_restart = |at: &usize| matches!(plan.steps[*at].action, Action::RestartUnit { .. });
        let restarted = starts.values().filter(|steps| steps.iter().any(is_restart)).count();
        for (node, steps) in &starts {
            // A single restart has no second node to protect, unless its node was drained as one of several.
            if uncordons.remove(node).is_some() || (restarted > 1 && steps.iter().any(is_restart)) {
                let starts_pod = steps.iter().any(|at| started_program(&plan.steps[*at]) != Some(KUBELET));
                let check = NodeCheck { node: (*node).clone(), starts_pod, only_if_ready: false };
                canary.after.extend(last_of(plan, steps).map(|at| (at, check.clone())));
            }
        }
        canary.rebooted.values().for_each(|check| _ = uncordons.remove(&check.node));
        let check = |node: &NodeName| NodeCheck { node: node.clone(), starts_pod: true, only_if_ready: true };
        canary.before = uncordons.into_iter().map(|(node, at)| (at, check(node))).collect();
        canary
    }

    /// The check that has to pass before the step is applied.
    pub fn before(&self, step: StepAt) -> Option<&NodeCheck> {
        self.before.get(&step.index())
    }

    /// The check that has to pass after the step's own watch.
    pub fn after(&self, step: StepAt) -> Option<&NodeCheck> {
        self.after.get(&step.index()).or_else(|| self.rebooted.get(&step.index()))
    }

    /// Records that the step is finished. Other nodes no longer have to show what its node has shown.
    pub fn passed(&mut self, step: StepAt) {
        if let Some(passed) = self.after.remove(&step.index()) {
            self.after.retain(|_, check| check.node == passed.node || (check.starts_pod && !passed.starts_pod));
        }
    }
}

/// The unit that `step` starts or restarts, if pods depend on it.
fn started_program(step: &Step) -> Option<&str> {
    step.action.starts().filter(|unit| [CONTAINERD, FLANNELD, KUBELET].contains(unit))
}

/// Those of the `steps` of one node for which none of the others waits.
fn last_of<'a>(plan: &'a Plan, steps: &'a [usize]) -> impl Iterator<Item = usize> + 'a {
    let node = steps.first().and_then(|at| plan.steps[*at].subject.node());
    let mut earlier: BTreeSet<&StepId> = BTreeSet::new();
    let mut left: Vec<&StepId> = steps.iter().flat_map(|at| &plan.steps[*at].after).collect();
    while let Some(id) = left.pop() {
        let step = plan.steps.binary_search_by(|step| step.id.cmp(id)).map(|at| &plan.steps[at]);
        if let Ok(step) = step
            && step.subject.node() == node
            && earlier.insert(id)
        {
            left.extend(&step.after);
        }
    }
    steps.iter().copied().filter(move |at| !earlier.contains(&plan.steps[*at].id))
}

#[cfg(test)]
mod tests {
    use fmp_plan::action::UnitBefore;

    use super::*;
    use crate::executor::tests::run::{plan, step};

    fn restart(node: &str, unit: &str, after: &[&str]) -> Step {
        let action = Action::RestartUnit { unit: unit.into(), before: UnitBefore::Active };
        Step { action, ..step(&format!("{node}/{unit}"), node, after) }
    }

    fn checks(canary: &Canary) -> Vec<(usize, bool)> {
        canary.after.iter().map(|(at, check)| (*at, check.starts_pod)).collect()
    }

    #[test]
    fn one_node_shows_what_has_changed_after_its_last_restart() {
        let mut canary = Canary::new(&plan([
            restart("a", KUBELET, &[]),
            restart("b", CONTAINERD, &[]),
            restart("b", KUBELET, &["b/containerd.service"]),
            restart("c", FLANNELD, &[]),
            restart("d", KUBELET, &[]),
        ]));
        assert_eq!(checks(&canary), [(0, false), (2, true), (3, true), (4, false)]);
        canary.passed(StepAt(0));
        assert_eq!(checks(&canary), [(2, true), (3, true)], "no pod has started yet");
        canary.passed(StepAt(2));
        assert_eq!(checks(&canary), []);
    }

    #[test]
    fn a_single_restart_is_not_checked_but_a_node_that_an_earlier_run_drained_is() {
        let uncordon = Action::UncordonNode { node: "b".parse().unwrap() };
        let canary =
            Canary::new(&plan([restart("a", KUBELET, &[]), Step { action: uncordon, ..step("b/x", "b", &[]) }]));
        assert_eq!(checks(&canary), []);
        assert!(canary.before(StepAt(1)).is_some_and(|check| check.node.as_str() == "b" && check.starts_pod));
    }
}
