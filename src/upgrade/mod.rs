//! Checks, before an upgrade to another minor version of Kubernetes and before each of its hops, that the upgrade can come to its
//! end. There is no way back from an upgrade that stopped half-way.

mod itinerary;
mod needs;
mod system;
mod workloads;

use std::fmt;

use fmp_core::{
    KubeVersion, Severity, check,
    observed::Observation,
    resource::{CORDONED, Check},
};
use fmp_plan::{
    doctor::{self, Fix, Kind, Problem},
    safety,
    step::Budget,
    upgrade::HopPlan,
};
pub use itinerary::{Itinerary, Leg, itinerary};
pub use system::pending_updates;

use crate::{Cluster, Error, Result, doctor::text_of_fix, observe::QuestionSet};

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

impl Obstacles {
    /// The obstacles of a cluster that could not be checked.
    pub(crate) fn unknown(cluster: &Cluster, error: &Error) -> Self {
        let lines = vec![format!("cluster: it can't be checked: {error}")];
        Self { to: cluster.spec.kubernetes, lines, stop_this_plan: true }
    }
}

impl fmt::Display for Obstacles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the upgrade to Kubernetes {} would stop half-way:", self.to)?;
        self.lines.iter().try_for_each(|line| write!(f, "\n  {line}"))
    }
}

/// Returns what would stop an upgrade. `None` if nothing would, or if no upgrade begins. Clients of APIs that the new version no
/// longer has are reported as notes.
///
/// # Errors
/// The cluster can't be observed.
pub async fn obstacles(cluster: &Cluster, observed: &Observation, planned: &HopPlan) -> Result<Option<Obstacles>> {
    find_obstacles(cluster, observed, planned, &|line| cluster.note(line)).await
}

/// Whether a plan begins an upgrade or one of its hops, or only comes before it. `None` if nothing begins: what has begun goes on.
fn begins(cluster: &Cluster, observed: &Observation, planned: &HopPlan) -> Result<Option<bool>> {
    let plan = &planned.plan;
    if cluster.route()?.is_direct() {
        let restarts_apiserver = plan.steps.iter().any(|step| matches!(step.watch, Some(Check::ApiReady { .. })));
        // While no apiserver answers, the plan starts them in their present version.
        let begins = observed.api.known().is_some() && safety::begins_minor_upgrade(&cluster.spec, observed);
        return Ok(begins.then_some(restarts_apiserver));
    }
    let mut nodes = observed.api.known().into_iter().flat_map(|api| api.nodes.values());
    let is_draining = nodes.any(|node| node.labels.contains_key(CORDONED));
    let restarts = plan.steps.iter().any(|step| step.action.starts().is_some());
    Ok((planned.hop == 0 || (planned.begins_hop && !is_draining)).then_some(planned.begins_hop && restarts))
}

/// Like [`obstacles`], and gives the notes to `note`.
pub(crate) async fn find_obstacles(
    cluster: &Cluster,
    observed: &Observation,
    planned: &HopPlan,
    note: &(dyn Fn(&str) + Sync),
) -> Result<Option<Obstacles>> {
    let Some(stop_this_plan) = begins(cluster, observed, planned)? else { return Ok(None) };
    let (connections, plan) = (cluster.connections()?, &planned.plan);
    let mut obstacles = needs::unmet(cluster, observed, planned)?;
    let observed = cluster.observe(QuestionSet::Health).await?;
    let mut problems = doctor::diagnose_in_detail(&cluster.spec, &observed, plan);
    // While fewer nodes are missing than may be away, the others are upgraded in turn. The missing ones follow when they are back.
    let unready = problems.iter().filter(|problem| problem.kind == Kind::NodeNotReady).count();
    let are_spared = plan.budgets.get(&Budget::Works).is_some_and(|most| unready < *most as usize);
    problems.retain(|problem| stops_upgrade(problem) && !(are_spared && problem.kind == Kind::NodeNotReady));
    let findings = check::all(&cluster.spec, &observed).into_iter();
    let unfit = findings.filter(|finding| finding.check == check::OF_VERSION && finding.severity == Severity::Error);
    problems.extend(unfit.map(|finding| Problem::of_finding(&finding, Kind::Settings, "the new version needs more")));
    obstacles.extend(problems.iter().map(describe));
    if connections.world.is_none() {
        obstacles.extend(workloads::obstacles(cluster, connections, note).await);
    }
    Ok((!obstacles.is_empty()).then_some(Obstacles { to: cluster.spec.kubernetes, lines: obstacles, stop_this_plan }))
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
        Kind::EvictionBlocked,
        Kind::DiskFull,
    ];
    stops.contains(&problem.kind) && !matches!(problem.fix, Fix::Apply(_))
}

fn describe(problem: &Problem) -> String {
    format!("{}: {}; {}", problem.subject, problem.what, text_of_fix(&problem.fix))
}
