//! Checks, before the first step of an upgrade to another minor version of Kubernetes, that the upgrade can come to its end. There
//! is no way back from an upgrade that stopped half-way.

use std::fmt;

use fmp_core::{KubeVersion, Severity, check, observed::Observed, resource::Check};
use fmp_plan::{
    Action, Plan,
    action::Evict,
    doctor::{self, Fix, Kind, Problem},
    safety,
    step::Budget,
};

use crate::{Cluster, Connections, Result, doctor::text_of_fix, observe::QuestionSet};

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

/// Returns what would stop an upgrade. `None` if nothing would, or if no upgrade begins. Clients of APIs that the new version no
/// longer has are reported as notes.
///
/// # Errors
/// The cluster can't be observed.
pub async fn obstacles(cluster: &Cluster, observed: &Observed, plan: &Plan) -> Result<Option<Obstacles>> {
    if !safety::begins_minor_upgrade(&cluster.spec, observed) {
        return Ok(None);
    }
    let connections = cluster.connections()?;
    let observed = cluster.observe(QuestionSet::Health).await?;
    let problems = doctor::diagnose_in_detail(&cluster.spec, &observed, plan);
    // While fewer nodes are missing than may be away, the others are upgraded in turn. The missing ones follow when they are back.
    let unready = problems.iter().filter(|problem| problem.kind == Kind::NodeNotReady).count();
    let are_spared = plan.budgets.get(&Budget::Works).is_some_and(|most| unready < *most as usize);
    let is_spared = |problem: &Problem| are_spared && problem.kind == Kind::NodeNotReady;
    let stopping = problems.iter().filter(|problem| stops_upgrade(problem) && !is_spared(problem));
    let mut obstacles: Vec<String> = stopping.map(describe).collect();
    let findings = check::all(&cluster.spec, &observed).into_iter();
    let unfit = findings.filter(|finding| finding.check == check::OF_VERSION && finding.severity == Severity::Error);
    obstacles.extend(unfit.map(|finding| format!("{}: {}; {}", finding.subject, finding.message, finding.fix)));
    if connections.world.is_none() {
        obstacles.extend(pods_that_would_stay(cluster, connections, plan).await);
    }
    let stop_this_plan = plan.steps.iter().any(|step| matches!(step.watch, Some(Check::ApiReady { .. })));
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

/// Returns the pods that would stay on nodes that the upgrade drains. Requests to removed APIs are only reported, since they do not
/// stop the upgrade. Neither does a missing answer: a drain does not evict such pods, and a consent can still be written later.
async fn pods_that_would_stay(cluster: &Cluster, connections: &Connections, plan: &Plan) -> Vec<String> {
    let risks = match connections.hosts.upgrade_risks(cluster.spec.kubernetes).await {
        Ok(risks) => risks,
        Err(why) => {
            cluster.note(&format!("it is not known which pods can be evicted: {why}"));
            return Vec::new();
        }
    };
    for (api, users) in &risks.removed_apis {
        let users = users.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        cluster.note(&format!("Kubernetes {} has no {api} any more, but {users} used it", cluster.spec.kubernetes));
    }
    let drained = plan.steps.iter().filter_map(|step| match &step.action {
        Action::DrainNode { node, evict: Evict::Replaceable } => Some(node),
        _ => None,
    });
    let told = drained.filter_map(|node| {
        let pods = risks.kept_pods.get(node.as_str())?;
        let named: Vec<&str> = pods.iter().take(MAX_NAMED_PODS).map(String::as_str).collect();
        let more = pods.len() - named.len();
        let more = if more == 0 { String::new() } else { format!(" and {more} more") };
        Some(format!(
            "{node}: an eviction would delete pods that no controller creates again, or their data in an emptyDir: {}{more}; save \
             what you need, then agree in cluster.toml with `consent = [\"evict {node}\"]`",
            named.join(", ")
        ))
    });
    told.collect()
}

/// How many pods of a node are named.
const MAX_NAMED_PODS: usize = 5;
