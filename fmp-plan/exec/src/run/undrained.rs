//! Gives nodes back to the scheduler after their drain has failed.

use fmp_core::{NodeName, spec::Spec};
use fmp_plan::{Action, Plan, Step};

use crate::Outcome;

/// The steps that uncordon each node which this run has cordoned and could not drain. Nothing else was changed on such a node.
///
/// A node that was cordoned before the run stays so, because it may have failed its check. So does a node that leaves the cluster.
pub fn uncordons_after_failed_drains(spec: &Spec, plan: &Plan, outcome: &Outcome) -> Vec<Step> {
    let was_cordoned = |node: &NodeName| {
        let mut done = plan.steps.iter().filter(|step| outcome.done.binary_search(&step.id).is_ok());
        done.any(|step| matches!(&step.action, Action::CordonNode { node: own } if own == node))
    };
    // After other failures, such as a broken connection, the drain may still run on its main.
    let has_given_up = |step: &Step, node: &NodeName| {
        let words = format!("{node} could not be drained");
        outcome.failed.iter().any(|failed| failed.step == step.id && failed.why.what.starts_with(&words))
    };
    let uncordon = |step: &Step| match &step.action {
        Action::DrainNode { node, .. }
            if spec.nodes.contains_key(node) && has_given_up(step, node) && was_cordoned(node) =>
        {
            Some(Step::alone(
                format!("{node}/uncordon"),
                step.subject.clone(),
                Action::UncordonNode { node: node.clone() },
            ))
        }
        _ => None,
    };
    plan.steps.iter().filter_map(uncordon).collect()
}
