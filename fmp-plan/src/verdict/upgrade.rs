//! Checks, before an upgrade to another minor version of Kubernetes and before each of its hops, that the upgrade can come to its
//! end. There is no way back from an upgrade that stopped half-way.

use std::fmt;

use fmp_core::{
    KubeVersion, Severity, check,
    observed::{Details, Observed},
    resource::{CORDONED, Check},
    spec::Spec,
};

use crate::{
    Plan,
    doctor::{self, Fix, Kind, Problem},
    safety,
    step::Budget,
    upgrade::{Goal, HopPlan},
};

/// What would stop an upgrade half-way.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Obstacles {
    /// The version to which the cluster is upgraded.
    pub to: KubeVersion,
    /// One line for each obstacle, with its fix.
    pub lines: Vec<String>,
    /// Whether the plan begins the upgrade. Otherwise it has only other steps, and a later plan would begin the upgrade.
    pub stop_this_plan: bool,
}

impl fmt::Display for Obstacles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the upgrade to Kubernetes {} would stop half-way:", self.to)?;
        self.lines.iter().try_for_each(|line| write!(f, "\n  {line}"))
    }
}

/// Whether a plan begins an upgrade or one of its hops, or only comes before it. `None` if nothing begins: what has begun goes on.
pub(super) fn begins(goal: Goal<'_>, observed: &Observed, planned: &HopPlan) -> Option<bool> {
    let plan = &planned.plan;
    if planned.verdict.is_checkout_old {
        return None;
    }
    if goal.route.is_direct() {
        let restarts_apiserver = plan.steps.iter().any(|step| matches!(step.watch, Some(Check::ApiReady { .. })));
        // While no apiserver answers, the plan starts them in their present version.
        let begins = observed.api.known().is_some() && safety::begins_minor_upgrade(goal.spec, observed);
        return begins.then_some(restarts_apiserver);
    }
    let restarts = plan.steps.iter().any(|step| step.action.starts().is_some());
    (planned.hop == 0 || (planned.begins_hop && !is_draining(observed))).then_some(planned.begins_hop && restarts)
}

/// Returns a line for each problem of etcd, the API or the hosts that stops an upgrade.
pub(super) fn problems(spec: &Spec, observed: &Observed, details: &Details, plan: &Plan) -> Vec<String> {
    let mut problems = doctor::find_problems(spec, observed, details, plan);
    // While fewer nodes are missing than may be away, the others are upgraded in turn. The missing ones follow when they are back.
    let unready = problems.iter().filter(|problem| problem.kind == Kind::NodeNotReady).count();
    let are_spared = plan.budgets.get(&Budget::Works).is_some_and(|most| unready < *most as usize);
    problems.retain(|problem| stops_upgrade(problem) && !(are_spared && problem.kind == Kind::NodeNotReady));
    let findings = check::all(spec, observed).into_iter();
    let unfit = findings.filter(|finding| finding.check == check::OF_VERSION && finding.severity == Severity::Error);
    problems.extend(unfit.map(|finding| Problem::of_finding(&finding, Kind::Settings, "the new version needs more")));
    problems.iter().map(|problem| format!("{}: {}; {}", problem.subject, problem.what, problem.fix)).collect()
}

/// Returns a line for each node that FMP could not drain, because no other node takes its pods. FMP may reach that drain many hops later.
pub(super) fn refused_drains(spec: &Spec, observed: &Observed) -> impl Iterator<Item = String> {
    // A node that FMP has cordoned takes pods again before the next drain.
    let is_draining = is_draining(observed);
    spec.nodes.keys().filter(move |_| !is_draining).filter_map(|node| {
        let until = safety::permit_drain(spec, observed, node, &[]).err()?;
        Some(format!("{node}: its drain would wait until {until}"))
    })
}

fn is_draining(observed: &Observed) -> bool {
    observed.api.known().is_some_and(|api| api.nodes.values().any(|node| node.labels.contains_key(CORDONED)))
}

/// Whether a problem stops an upgrade. What the plan itself repairs does not count.
fn stops_upgrade(problem: &Problem) -> bool {
    let stops = [
        Kind::EtcdSilent,
        Kind::EtcdMember,
        Kind::EtcdAlarm,
        Kind::ApiSilent,
        Kind::Apiserver,
        Kind::NodeNotReady,
        Kind::DiskFull,
    ];
    stops.contains(&problem.kind) && !matches!(problem.fix, Fix::Apply(_))
}
