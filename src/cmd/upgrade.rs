//! Checks, before the first step of an upgrade to another minor version of Kubernetes, that the upgrade can come to its end. There
//! is no way back from an upgrade that stopped half-way.

use fmp_core::{Severity, check, observed::Observed, resource::Check};
use fmp_plan::{
    Action, Plan,
    action::Evict,
    doctor::{self, Fix, Kind, Problem},
    safety,
    step::Budget,
};

use super::{QuestionSet, doctor::text_of_fix};
use crate::{
    output,
    session::{Connections, Session},
};

/// Whether an upgrade may begin.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// No upgrade begins, or nothing stands in its way.
    Free,
    /// The upgrade would stop half-way, and the plan begins with it.
    Refused,
    /// The upgrade would stop half-way, but the plan has only other steps. The plans after it may begin the upgrade.
    OnlyThisPlan,
}

/// Prints everything that would stop the upgrade, and who uses APIs that the new version no longer has.
pub(crate) async fn check(
    session: &Session,
    connections: &Connections,
    observed: &Observed,
    plan: &Plan,
) -> miette::Result<Verdict> {
    if !safety::begins_minor_upgrade(&session.spec, observed) {
        return Ok(Verdict::Free);
    }
    let observed = super::observe(session, connections, QuestionSet::Health).await?;
    let problems = doctor::diagnose(&session.spec, &observed, plan);
    // While fewer nodes are missing than may be away, the others are upgraded in turn. The missing ones follow when they are back.
    let unready = problems.iter().filter(|problem| problem.kind == Kind::NodeNotReady).count();
    let are_spared = plan.budgets.get(&Budget::Works).is_some_and(|most| unready < *most as usize);
    let is_spared = |problem: &Problem| are_spared && problem.kind == Kind::NodeNotReady;
    let stopping = problems.iter().filter(|problem| stops_upgrade(problem) && !is_spared(problem));
    let mut obstacles: Vec<String> = stopping.map(told).collect();
    let findings = check::all(&session.spec, &observed).into_iter();
    let unfit = findings.filter(|finding| finding.check == check::OF_VERSION && finding.severity == Severity::Error);
    obstacles.extend(unfit.map(|finding| format!("{}: {}; {}", finding.subject, finding.message, finding.fix)));
    if connections.world.is_none() {
        obstacles.extend(told_by_mains(session, connections, plan).await);
    }
    if obstacles.is_empty() {
        return Ok(Verdict::Free);
    }
    output::print_note(&format!("the upgrade to Kubernetes {} would stop half-way:", session.spec.kubernetes));
    obstacles.iter().for_each(|line| output::print_note(&format!("  {line}")));
    let restarts_apiserver = plan.steps.iter().any(|step| matches!(step.watch, Some(Check::ApiReady { .. })));
    Ok(if restarts_apiserver { Verdict::Refused } else { Verdict::OnlyThisPlan })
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

fn told(problem: &Problem) -> String {
    format!("{}: {}; {}", problem.subject, problem.what, text_of_fix(&problem.fix))
}

/// Returns the pods that would stay on nodes that the upgrade drains. Requests to removed APIs are only printed, since they do not
/// stop the upgrade. Neither does a missing answer: a drain does not evict such pods, and a consent can still be written later.
async fn told_by_mains(session: &Session, connections: &Connections, plan: &Plan) -> Vec<String> {
    let risks = match connections.hosts.upgrade_risks(session.spec.kubernetes).await {
        Ok(risks) => risks,
        Err(why) => {
            output::print_note(&format!("it is not known which pods can be evicted: {why}"));
            return Vec::new();
        }
    };
    for (api, users) in &risks.removed_apis {
        let users = users.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        output::print_note(&format!(
            "Kubernetes {} has no {api} any more, but {users} used it",
            session.spec.kubernetes
        ));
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
