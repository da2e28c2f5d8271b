//! Finds expired leases of controllers and kubelets. An expired lease shows that its holder no longer works.

use fmp_core::{
    NodeName, Severity, check,
    observed::{Fact, LeaseSeen, UnitSeen},
    role::paths::unit::KUBELET,
};

use super::{Cluster, Fix, Kind, Problem, starts, unit_state};
use crate::Step;

/// Whether a lease is no longer renewed. The limit is twice the lease's duration: a working holder renews the lease several times
/// within one duration, and a standby takes over within the second.
const fn is_expired(lease: &LeaseSeen) -> bool {
    lease.age_s > 2 * lease.lasts_s
}

/// By how many milliseconds clocks may differ before the age of a lease means nothing. The holder writes the time by
/// its own clock, and the age is computed with the clock of a main.
const MAX_CLOCK_DIFFERENCE_MS: i64 = 10_000;

/// Whether the clocks of the mains and of the lease's `holder` agree.
fn clocks_agree(cluster: &Cluster<'_>, holder: Option<&NodeName>) -> bool {
    let names = cluster.spec.mains().map(|(name, _)| name).chain(holder);
    let offsets = names.filter_map(|name| Some(cluster.observed.host(name)?.facts.clock_offset_ms));
    let offsets: Vec<i64> = offsets.collect();
    offsets.iter().max().zip(offsets.iter().min()).is_none_or(|(last, first)| last - first <= MAX_CLOCK_DIFFERENCE_MS)
}

fn leases<'a>(cluster: &Cluster<'a>) -> &'a [LeaseSeen] {
    match cluster.observed.api.known().and_then(|api| api.health.as_ref()).map(|health| &health.leases) {
        Some(Fact::Known(leases)) => leases,
        Some(Fact::Absent | Fact::Unknown(_)) | None => &[],
    }
}

fn lease_evidence(lease: &LeaseSeen) -> String {
    format!("{} renewed its lease {} s ago; it lasts {} s", lease.holder, lease.age_s, lease.lasts_s)
}

/// Reports each expired lease of a controller: no instance of the controller works.
pub(super) fn controller_problems(cluster: &Cluster<'_>) -> Vec<Problem> {
    if !clocks_agree(cluster, None) {
        return Vec::new();
    }
    let of_controllers =
        leases(cluster).iter().filter(|lease| lease.namespace != LeaseSeen::OF_NODES && is_expired(lease));
    of_controllers.map(|lease| controller_problem(cluster, lease)).collect()
}

fn controller_problem(cluster: &Cluster<'_>, lease: &LeaseSeen) -> Problem {
    let unit = format!("{}.service", lease.name);
    let state = |name: &NodeName| {
        let seen = cluster.unit(name, &unit).map_or_else(|| "unknown".to_owned(), unit_state);
        format!("{unit} on {name}: {seen}")
    };
    let runs = |name: &NodeName| cluster.unit(name, &unit).is_some_and(|seen| !seen.is_down());
    let cause = if cluster.spec.mains().any(|(name, _)| runs(name)) {
        "it runs, but does not reach its apiserver, or the apiserver can't write to etcd"
    } else {
        "it does not run on any main that answers"
    };
    Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::Lease,
        severity: Severity::Error,
        what: match lease.name.as_str() {
            "kube-scheduler" => "no scheduler is active: new pods stay pending".to_owned(),
            "kube-controller-manager" => "no controller-manager is active: lost pods are not replaced".to_owned(),
            other => format!("the lease {other} has expired: no instance of this controller is active"),
        },
        evidence: std::iter::once(lease_evidence(lease))
            .chain(cluster.spec.mains().map(|(name, _)| state(name)))
            .collect(),
        cause: cause.to_owned(),
        fix: cluster.fix(
            |step: &Step| starts(step, None, &unit),
            |what| what.ends_with(&format!("/unit/{unit}")),
            || format!("read `journalctl -u {unit}` on the mains"),
        ),
    }
}

/// Returns the evidence that the lease of the node `name` has expired, or `None` if it has not.
pub(super) fn expired_lease_evidence(cluster: &Cluster<'_>, name: &NodeName) -> Option<String> {
    let node_lease =
        leases(cluster).iter().find(|lease| lease.namespace == LeaseSeen::OF_NODES && lease.name == name.as_str());
    node_lease.filter(|lease| is_expired(lease) && clocks_agree(cluster, Some(name))).map(lease_evidence)
}

/// Reports a node that is still marked Ready although its kubelet no longer reports.
pub(super) fn silent_kubelet_problem(cluster: &Cluster<'_>, name: &NodeName) -> Option<Problem> {
    let seen = cluster.observed.api.known()?.nodes.get(name.as_str()).filter(|seen| seen.ready)?;
    let is_down = cluster.unit(name, KUBELET).is_some_and(UnitSeen::is_down);
    Some(Problem {
        subject: name.to_string(),
        kind: Kind::Lease,
        severity: Severity::Error,
        what: "its kubelet no longer reports, although its Node is still marked Ready".to_owned(),
        evidence: vec![expired_lease_evidence(cluster, name)?, format!("kubelet {}", seen.kubelet_version)],
        cause: "the kubelet stopped just now, or no controller-manager is active to mark the Node not Ready".to_owned(),
        fix: if is_down {
            cluster.fix_unit(name, KUBELET)
        } else {
            Fix::Hand(format!("read `journalctl -u {KUBELET}` on {name}"))
        },
    })
}
