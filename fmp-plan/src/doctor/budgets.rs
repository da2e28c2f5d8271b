//! Finds disruption budgets that allow no eviction, so that nodes with their pods can't be drained.

use fmp_core::{
    Severity, check,
    observed::{BudgetSeen, BudgetsSeen, Fact, TightBudgets},
};

use super::{Cluster, Fix, Kind, Problem};

/// Returns one problem for budgets that never allow an eviction, and one for budgets that allow none now.
pub(super) fn problems(cluster: &Cluster<'_>) -> Vec<Problem> {
    let health = cluster.observed.api.known().and_then(|api| api.health.as_ref());
    let Some(Fact::Known(TightBudgets { never, now })) = health.map(|health| &health.budgets) else {
        return Vec::new();
    };
    let never = (never.count > 0).then(|| {
        problem(
            never,
            "no eviction, although all pods are healthy",
            "they require as many healthy pods as there are, so no node with one of these pods can be drained",
            "add a replica, or relax the budget: lower `minAvailable` or raise `maxUnavailable`",
        )
    });
    let now = (now.count > 0).then(|| {
        problem(
            now,
            "no eviction, since too few pods are healthy",
            "some of the pods that they protect do not run",
            "find these pods with `fmp kubectl -- get pods --all-namespaces` and repair them; until then nodes with the \
             healthy ones can't be drained",
        )
    });
    never.into_iter().chain(now).collect()
}

fn problem(budgets: &BudgetsSeen, what: &str, cause: &str, fix: &str) -> Problem {
    let line = |budget: &BudgetSeen| {
        let BudgetSeen { namespace, name, pods, healthy, needed } = budget;
        format!("{namespace}/{name}: {healthy} of {pods} pods are healthy, the budget requires {needed}")
    };
    let BudgetsSeen { count, first } = budgets;
    let mut evidence: Vec<String> = first.iter().map(line).collect();
    evidence.extend((*count > first.len()).then(|| format!("and {} more", count - first.len())));
    let who =
        if *count == 1 { "1 disruption budget allows".to_owned() } else { format!("{count} disruption budgets allow") };
    Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::EvictionBlocked,
        severity: Severity::Warning,
        what: format!("{who} {what}"),
        evidence,
        cause: cause.to_owned(),
        fix: Fix::Hand(fix.to_owned()),
    }
}
