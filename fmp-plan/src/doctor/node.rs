//! Finds apiservers and Nodes that are not ready, and the reason.

use fmp_core::{
    NodeName, Severity, check,
    observed::{Fact, NodeSeen},
    paths::unit::{APISERVER, BALANCER, CONTAINERD, FLANNELD, HOST, KUBELET},
    resource::{CORDONED, EMPTYING},
};

use super::{Cluster, Fix, Kind, Problem, budgets, certificate, leases, starts, versions};
use crate::{Step, action::Action, safety};

/// Units without which a node is not Ready. Each unit comes before the units that need it.
const NODE_UNITS: [&str; 5] = [HOST, CONTAINERD, BALANCER, KUBELET, FLANNELD];

/// Finds problems of the API as a whole, and of each apiserver.
pub(super) fn api_problems(cluster: &Cluster<'_>) -> Vec<Problem> {
    let api = match &cluster.observed.api {
        Fact::Absent => return Vec::new(),
        Fact::Unknown(why) => return vec![silent_api_problem(cluster, why)],
        Fact::Known(api) => api,
    };
    let unready = api.ready.iter().filter(|(_, ready)| **ready != Fact::Known(true));
    let problem = |(name, ready): (&NodeName, &Fact<bool>)| {
        let seen = cluster.unit(name, APISERVER).map(|seen| format!("{APISERVER} is {}", super::unit_state(seen)));
        let is_down = |unit: &str| cluster.unit(name, unit).is_none_or(fmp_core::observed::UnitSeen::is_down);
        let why = match ready {
            Fact::Unknown(why) if !is_down(APISERVER) && !is_down(safety::ETCD) => {
                return unasked_apiserver_problem(name, why);
            }
            Fact::Unknown(why) => why.clone(),
            Fact::Known(_) | Fact::Absent => "/readyz does not answer ok".to_owned(),
        };
        let (cause, to_restart) = match (is_down(APISERVER), is_down(safety::ETCD)) {
            (true, _) => ("it does not run", APISERVER),
            (false, true) => ("it runs, but the etcd member on the same host does not", safety::ETCD),
            (false, false) => ("it runs, but does not reach etcd, or has just started", APISERVER),
        };
        Problem {
            subject: name.to_string(),
            kind: Kind::Apiserver,
            severity: Severity::Error,
            what: "its apiserver is not ready".to_owned(),
            evidence: std::iter::once(why).chain(seen).collect(),
            cause: cause.to_owned(),
            fix: cluster.fix_unit(name, to_restart),
        }
    };
    unready.map(problem).collect()
}

/// Reports an apiserver that could not be asked. It may be the last apiserver that works, so the advice is not to
/// restart it.
fn unasked_apiserver_problem(name: &NodeName, why: &str) -> Problem {
    Problem {
        subject: name.to_string(),
        kind: Kind::Apiserver,
        severity: Severity::Warning,
        what: "it is not known whether its apiserver is ready".to_owned(),
        evidence: vec![why.to_owned()],
        cause: "it runs, but another main has to check it, and no other main answers".to_owned(),
        fix: Fix::Hand("repair the other mains first, and do not restart anything on this one".to_owned()),
    }
}

fn silent_api_problem(cluster: &Cluster<'_>, why: &str) -> Problem {
    let etcd = matches!(cluster.observed.etcd, Fact::Unknown(_));
    let fixes = |step: &Step| {
        let is_started = starts(step, None, APISERVER) || starts(step, None, safety::ETCD);
        is_started || matches!(step.action, Action::StartMachine) || certificate::renews_expired_of_main(cluster, step)
    };
    Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::ApiSilent,
        severity: Severity::Error,
        what: "the API does not answer".to_owned(),
        evidence: vec![why.to_owned()],
        cause: if etcd {
            "etcd does not answer, and apiservers need it".to_owned()
        } else {
            "no apiserver runs on a main that this computer can reach".to_owned()
        },
        fix: cluster.fix(fixes, |what| what.ends_with(APISERVER), || "repair a main".to_owned()),
    }
}

/// Finds problems of a Node. `host_problems` has the problems of its host.
pub(super) fn problems(cluster: &Cluster<'_>, name: &NodeName, host_problems: &[Problem]) -> Vec<Problem> {
    let seen = cluster.observed.api.known().and_then(|api| api.nodes.get(name.as_str()));
    let Some(seen) = seen else { return Vec::new() };
    let is_unready = !seen.ready && !seen.kubelet_version.is_empty();
    let unready = is_unready
        .then(|| unready_node_problem(cluster, name, seen, host_problems))
        .or_else(|| leases::silent_kubelet_problem(cluster, name));
    let pressures = seen.pressures.iter().map(|pressure| pressure_problem(name, pressure, host_problems));
    let warnings = [cordon_problem(cluster, name, seen), versions::kubelet_version_problem(cluster, name, seen)];
    unready.into_iter().chain(pressures).chain(warnings.into_iter().flatten()).collect()
}

/// Reports a Node that is not Ready. The cause is a problem of its host, if there is one. Otherwise the kubelet's
/// message says more.
fn unready_node_problem(cluster: &Cluster<'_>, name: &NodeName, seen: &NodeSeen, host_problems: &[Problem]) -> Problem {
    let host = cluster.observed.host(name);
    let is_gone = host.is_some_and(|host| host.units.get(KUBELET) == Some(&Fact::Absent));
    let (cause, fix) = match root_cause(host_problems) {
        Some(problem) => (problem.what.clone(), problem.fix.clone()),
        // The machine was wiped or replaced.
        None if is_gone => (format!("{KUBELET} is not installed"), cluster.fix_unit(name, KUBELET)),
        None => (
            "no problem was found on its host; the kubelet's message above says more".to_owned(),
            Fix::Hand(format!("read `fmp kubectl -- describe node {name}`, and `journalctl -u {KUBELET}` on {name}")),
        ),
    };
    Problem {
        subject: name.to_string(),
        kind: Kind::NodeNotReady,
        severity: Severity::Error,
        what: "its Node is not Ready".to_owned(),
        evidence: std::iter::once(seen.message.clone()).chain(leases::expired_lease_evidence(cluster, name)).collect(),
        cause,
        fix,
    }
}

/// The problem of a host that explains why its Node is not Ready. If several problems explain it, returns the problem
/// that causes the rest.
fn root_cause(host_problems: &[Problem]) -> Option<&Problem> {
    let problem_of_kind = |kind: Kind| host_problems.iter().find(move |problem| problem.kind == kind);
    let unit = |unit: &str| {
        let what = format!("{unit} does not run");
        host_problems.iter().find(move |problem| problem.kind == Kind::UnitDown && problem.what == what)
    };
    // A certificate that expires soon is still valid, so it is not the cause.
    let invalid = host_problems.iter().find(|problem| certificate::is_invalid(problem));
    let unreachable = problem_of_kind(Kind::MachineOff).or_else(|| problem_of_kind(Kind::HostSilent));
    let units = || NODE_UNITS.into_iter().find_map(unit);
    unreachable
        .or(invalid)
        .or_else(units)
        .or_else(|| problem_of_kind(Kind::Clock))
        .or_else(|| problem_of_kind(Kind::DiskFull))
}

fn cordon_problem(cluster: &Cluster<'_>, name: &NodeName, seen: &NodeSeen) -> Option<Problem> {
    if !seen.unschedulable {
        return None;
    }
    let by_fmp = seen.labels.contains_key(CORDONED);
    let uncordons =
        |step: &Step| matches!(step.action, Action::UncordonNode { .. }) && step.node() == Some(name) && by_fmp;
    let waits = |what: &str| by_fmp && what.starts_with(&format!("{name}/node-object"));
    let drains = |step: &Step| matches!(step.action, Action::DrainNode { .. }) && step.node() == Some(name);
    let budgets = budgets::problems(cluster).into_iter().flat_map(|problem| problem.evidence).collect::<Vec<_>>();
    let is_emptying = seen.labels.get(CORDONED).is_some_and(|state| state == EMPTYING);
    let fix = if is_emptying && !budgets.is_empty() && cluster.plan.steps.iter().any(drains) {
        Fix::Hand(format!("`fmp apply` goes on with its drain, which these budgets may stop: {}", budgets.join("; ")))
    } else {
        cluster.fix(uncordons, waits, || {
            format!("run `fmp kubectl -- uncordon {name}` when the work on this node is finished")
        })
    };
    Some(Problem {
        subject: name.to_string(),
        kind: Kind::Cordoned,
        severity: Severity::Warning,
        what: "it is cordoned: it gets no new pods".to_owned(),
        evidence: vec![if by_fmp {
            format!("it is unschedulable, and fmp's label {CORDONED} is on it")
        } else {
            "it is unschedulable".to_owned()
        }],
        cause: if by_fmp {
            "fmp is draining it now, or a run of `fmp apply` was interrupted while it did".to_owned()
        } else {
            "it was cordoned by hand".to_owned()
        },
        fix,
    })
}

/// Reports a kubelet that lacks disk space, memory or process IDs.
fn pressure_problem(name: &NodeName, pressure: &str, host_problems: &[Problem]) -> Problem {
    let (resource, cause, fix) = match pressure {
        "DiskPressure" => (
            "disk space",
            "images, logs or files of pods fill the disk",
            "find what fills it (`du -x` in the directories of kubelet and containerd), or enlarge the disk",
        ),
        "MemoryPressure" => (
            "memory",
            "pods without a memory limit, or programs of the host, use too much of it",
            "find the pods with the largest requests in `fmp kubectl -- describe node`; set limits, or add a node",
        ),
        "PIDPressure" => (
            "process IDs",
            "a pod keeps starting processes",
            "find the pod with `ps` on the node and delete it, or set `podPidsLimit`",
        ),
        _ => ("a resource", "the kubelet gives no details", "read `fmp kubectl -- describe node`"),
    };
    let full = host_problems.iter().find(|problem| problem.kind == Kind::DiskFull && pressure == "DiskPressure");
    Problem {
        subject: name.to_string(),
        kind: Kind::Pressure,
        severity: Severity::Error,
        what: format!("it runs out of {resource}: its kubelet evicts pods and accepts no new ones"),
        evidence: vec![format!("its Node has the condition {pressure}")],
        cause: full.map_or_else(|| cause.to_owned(), |problem| problem.what.clone()),
        fix: full.map_or_else(|| Fix::Hand(fix.to_owned()), |problem| problem.fix.clone()),
    }
}
