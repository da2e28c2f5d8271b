//! Finds kubelets and members of etcd that are not upgraded yet, and components whose versions Kubernetes does not support together.

use std::collections::BTreeSet;

use fmp_core::{NodeName, Severity, check, observed::NodeSeen, paths::unit::ETCD};

use super::{Cluster, Kind, Problem, starts};
use crate::{Step, safety};

/// The units of Kubernetes' own components.
const UNITS: [&str; 5] = [
    "kube-apiserver.service",
    "kube-controller-manager.service",
    "kube-scheduler.service",
    "kubelet.service",
    "kube-proxy.service",
];

/// Reports components that are too old for other components that run.
pub(super) fn version_skew_problem(cluster: &Cluster<'_>) -> Option<Problem> {
    let broken = safety::broken_skew(cluster.spec, cluster.observed);
    let raises = |step: &Step| UNITS.iter().any(|unit| starts(step, None, unit));
    let waits = |what: &str| UNITS.iter().any(|unit| what.ends_with(&format!("/unit/{unit}")));
    let by_hand = || {
        "upgrade them, one minor version after the other: https://kubernetes.io/releases/version-skew-policy/"
            .to_owned()
    };
    (!broken.is_empty()).then(|| Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::VersionSkew,
        severity: Severity::Error,
        what: format!("{} Kubernetes components are too old for other running components", broken.len()),
        evidence: broken.into_iter().map(|demand| format!("required: {demand}")).collect(),
        cause: "their hosts did not answer during an upgrade, or a version was changed by hand".to_owned(),
        fix: cluster.fix(raises, waits, by_hand),
    })
}

/// Reports members of etcd with different minor versions. etcd allows that only during an upgrade.
pub(super) fn etcd_version_problem(cluster: &Cluster<'_>) -> Option<Problem> {
    let versions = &cluster.details.etcd_versions;
    let minors: BTreeSet<Vec<&str>> = versions.values().map(|version| version.split('.').take(2).collect()).collect();
    let waits = |what: &str| what.ends_with(&format!("/unit/{ETCD}"));
    let by_hand =
        || "compare the versions with `fmp bundle list`, and read `journalctl -u etcd.service` on the mains".to_owned();
    (minors.len() > 1).then(|| Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::VersionSkew,
        severity: Severity::Warning,
        what: "the members of etcd run different minor versions".to_owned(),
        evidence: versions.iter().map(|(url, version)| format!("{url} runs {version}")).collect(),
        cause: "an upgrade is not finished, or a main did not answer during it".to_owned(),
        fix: cluster.fix(|step| starts(step, None, ETCD), waits, by_hand),
    })
}

/// Reports a kubelet whose minor version is not the one in `cluster.toml`.
pub(super) fn kubelet_version_problem(cluster: &Cluster<'_>, name: &NodeName, seen: &NodeSeen) -> Option<Problem> {
    let wanted = cluster.spec.kubernetes;
    let minor = format!("v1.{}.", wanted.minor);
    if seen.kubelet_version.is_empty() || seen.kubelet_version.starts_with(&minor) {
        return None;
    }
    let restarts = |step: &Step| starts(step, Some(name), "kubelet.service");
    let waits = |what: &str| what == name.as_str() || what == format!("{name}/unit/kubelet.service");
    Some(Problem {
        subject: name.to_string(),
        kind: Kind::VersionSkew,
        severity: Severity::Warning,
        what: format!("its kubelet has version {}, and cluster.toml wants {wanted}", seen.kubelet_version),
        evidence: vec!["its Node reports this version".to_owned()],
        cause: "an upgrade is not finished, or the node did not answer during it".to_owned(),
        fix: cluster.fix(restarts, waits, || format!("read `journalctl -u kubelet.service` on {name}")),
    })
}
