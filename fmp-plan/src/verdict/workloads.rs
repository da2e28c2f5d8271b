//! What the applications of a cluster put in the way of drains: disruption budgets, pods that can't be evicted, and webhooks.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{BudgetUse, Details, Fact, Observed, UpgradeRisks},
    resource::CORDONED,
    spec::Spec,
};

use super::{Lacking, drained_nodes};
use crate::{
    action::Evict,
    diff::NOT_ASKED,
    safety,
    upgrade::{HopPlan, hop_of},
};

/// How many pods are named in one line.
const MAX_NAMED_PODS: usize = 5;

/// The beginning of the consent to try the drains in spite of a budget.
const TRY_BUDGET: &str = "try-budget ";

/// The consents to try budgets, if this plan or a later hop drains a node. They don't depend on the state of the budgets, so that
/// the plan doesn't either.
pub(crate) fn consents(spec: &Spec, planned: &HopPlan) -> Vec<String> {
    let drains = || hop_of(&planned.plan).is_some() || !drained_nodes(planned).is_empty();
    spec.consents.iter().filter(|consent| consent.starts_with(TRY_BUDGET) && drains()).cloned().collect()
}

pub(super) fn lacking(details: &Details) -> Option<Lacking> {
    match &details.risks {
        None => Some(Lacking::Workloads(NOT_ASKED.to_owned())),
        Some(risks) => risks.known()?.incomplete.clone().map(Lacking::Workloads),
    }
}

/// Requests to removed APIs do not stop an upgrade.
pub(super) fn clients_of_removed_apis(spec: &Spec, details: &Details) -> Vec<String> {
    let line = |(api, users): (&String, &BTreeSet<String>)| {
        let users = users.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        format!("Kubernetes {} has no {api} any more, but {users} used it", spec.kubernetes)
    };
    details.risks.iter().filter_map(Fact::known).flat_map(|risks| &risks.removed_apis).map(line).collect()
}

/// Returns a line for each thing that would stop the drain of one of the nodes in `drained`.
pub(super) fn obstacles(
    spec: &Spec,
    observed: &Observed,
    details: &Details,
    drained: &BTreeSet<&NodeName>,
) -> Vec<String> {
    let risks = match details.risks.as_ref().filter(|_| !drained.is_empty()) {
        Some(Fact::Known(risks)) => risks,
        Some(Fact::Unknown(why)) => return vec![format!("the disruption budgets are not known: {why}")],
        Some(Fact::Absent) | None => return Vec::new(),
    };
    let budgets = risks.budgets.iter().filter_map(|(name, budget)| {
        let consent = format!("{TRY_BUDGET}{name}");
        let why = refusal(spec, observed, budget, drained).filter(|_| !spec.consents.contains(&consent))?;
        Some(format!("the disruption budget {name} {why}, or let FMP try with `consent = [\"{consent}\"]`"))
    });
    let fix = "run it on two nodes, exclude its own namespace, or give it `failurePolicy: Ignore`";
    let webhooks = risks.blocking_webhooks.iter().map(|webhook| format!("{webhook}; {fix}"));
    budgets.chain(kept_pods(spec, risks, drained)).chain(webhooks).collect()
}

/// Why a budget would refuse one of the drains, with the fix.
fn refusal(spec: &Spec, observed: &Observed, budget: &BudgetUse, drained: &BTreeSet<&NodeName>) -> Option<String> {
    let mut pods = drained.iter().filter_map(|node| Some((*node, *budget.pods.get(node.as_str())?))).peekable();
    if pods.peek().is_none() && !budget.pods.is_empty() {
        return None;
    }
    let has_destination = |node| {
        safety::destinations(spec, observed, node)
            .any(|(_, seen)| !seen.unschedulable || seen.labels.contains_key(CORDONED))
    };
    match (&budget.overlaps, budget.allowed) {
        (Some(other), _) => Some(format!("shares pods with {other}, and no such pod can be evicted; change a selector")),
        (None, 0) if budget.lacks_pods => Some("allows no eviction, since too few pods are healthy; repair them".to_owned()),
        (None, 0) => Some("allows no eviction, although all pods are healthy; add a replica, relax the budget".to_owned()),
        (None, allowed) => pods.find(|(node, count)| *count > allowed && !has_destination(node)).map(|(node, count)| {
            format!("lets {allowed} of its {count} pods leave {node}, and no other node takes them; add or uncordon a node")
        }),
    }
}

fn kept_pods(spec: &Spec, risks: &UpgradeRisks, drained: &BTreeSet<&NodeName>) -> Vec<String> {
    let careful = drained.iter().filter(|node| safety::evictable(spec, node) == Evict::Replaceable);
    let kept = careful.filter_map(|node| risks.kept_pods.get(node.as_str())).flatten();
    let (unmanaged, with_data): (BTreeSet<_>, BTreeSet<_>) = kept.partition(|pod| risks.unmanaged_pods.contains(*pod));
    let losses =
        [(unmanaged, "pods that no controller creates again"), (with_data, "the data in the emptyDir of pods")];
    let pods = losses.into_iter().filter(|(pods, _)| !pods.is_empty()).map(|(pods, what)| {
        let named: Vec<&str> = pods.iter().take(MAX_NAMED_PODS).map(|pod| pod.as_str()).collect();
        let more = pods.len() - named.len();
        let more = if more == 0 { String::new() } else { format!(" and {more} more") };
        format!(
            "the drains would delete {what}: {}{more}; save what you need, then agree in cluster.toml with `consent = \
             [\"evict *\"]`",
            named.join(", ")
        )
    });
    pods.collect()
}
