//! Checks what the version of Kubernetes needs from a host, and whether upstream still maintains this version.

use super::{CLUSTER, CheckedHost, finding};
use crate::{
    Finding, KubeVersion, Severity,
    observed::{Cgroup, Fact, Observed},
    profile::{KernelIs, KernelVersion},
    role::minor,
    spec::Spec,
    tree::Tree,
};

/// The name of the check for what the version of Kubernetes needs from a host. Its errors also stop an upgrade.
pub const OF_VERSION: &str = "kubernetes";

pub(super) fn needs(host: &CheckedHost<'_>) -> Vec<Finding> {
    [cgroup(host), kernel(host)].concat()
}

fn cgroup(host: &CheckedHost<'_>) -> Vec<Finding> {
    let is_refused = minor::of(host.kubernetes).is_some_and(|minor| minor.refuses_cgroup_v1);
    // FMP lets kubelets start on machines that share a kernel.
    let is_default = !host.node.kubelet.contains_key("failCgroupV1");
    let is_allowed_by_fmp = is_default && host.profile.host.kernel_is == KernelIs::Shared;
    if host.facts.cgroup == Cgroup::V2 || is_allowed_by_fmp {
        return Vec::new();
    }
    let boot = "boot with `systemd.unified_cgroup_hierarchy=1` on the kernel's command line";
    match host.node.kubelet.get("failCgroupV1") {
        Some(Tree::Bool(true)) => {
            host.error("cgroups are mounted as version 1, and cluster.toml has `failCgroupV1 = true`".to_owned(), boot)
        }
        Some(_) if is_refused => {
            host.warning("cgroups are mounted as version 1, which a later Kubernetes will not support".to_owned(), boot)
        }
        None if is_refused => host.error(
            format!("cgroups are mounted as version 1, so a kubelet of Kubernetes {} does not start", host.kubernetes),
            if host.profile.host.cgroups.contains(&Cgroup::V1) {
                format!("{boot}, or write `failCgroupV1 = false` under [kubelet]")
            } else {
                boot.to_owned()
            },
        ),
        Some(_) | None => Vec::new(),
    }
}

fn kernel(host: &CheckedHost<'_>) -> Vec<Finding> {
    let Some(wanted) = minor::of(host.kubernetes).and_then(|minor| minor.kernel) else { return Vec::new() };
    let found = &host.facts.kernel;
    // The check of the profile reports a version that can't be read.
    if found.parse::<KernelVersion>().ok().is_none_or(|kernel| kernel >= wanted) {
        return Vec::new();
    }
    let message = format!("the kernel is {found}, Kubernetes {} needs {wanted} or later", host.kubernetes);
    host.error(message, "update the operating system's kernel and boot it")
}

/// Warns if a new cluster would start with a version that upstream no longer maintains, although its profile allows a newer one.
pub fn unmaintained_version(spec: &Spec, observed: &Observed) -> Option<Finding> {
    let is_new = spec.nodes.keys().all(|name| match observed.hosts.get(name) {
        Some(Fact::Known(host)) => host.cluster_id == Fact::Absent,
        Some(Fact::Absent) => true,
        Some(Fact::Unknown(_)) | None => false,
    });
    let (version, newest) = (spec.kubernetes, KubeVersion::NEWEST);
    let has_choice = spec.platform.is_none() && spec.profile.allows(newest.minor);
    (is_new && has_choice && version.minor < KubeVersion::OLDEST_MAINTAINED_MINOR).then(|| {
        let message = format!("Kubernetes 1.{} gets no more fixes from upstream", version.minor);
        let fix = format!("start a new cluster with `kubernetes = \"{newest}\"`, then `fmp bundle build --update`");
        finding(CLUSTER, "unmaintained", Severity::Warning, message, fix)
    })
}
