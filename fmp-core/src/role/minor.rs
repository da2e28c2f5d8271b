//! The differences between the minor versions of Kubernetes, as a table.
//!
//! All configuration that is not in this table is the same for all minor versions. Patch versions don't differ. The flags, fields
//! and feature gates that users may write are in `spec`.

use std::fmt;

use super::error::LowerError;
use crate::{KubeVersion, bundle::Lock, profile::KernelVersion, spec::Spec};

/// The configuration that depends on the minor version of Kubernetes.
#[derive(Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is a column of a table, and independent of the others")]
pub(crate) struct Minor {
    /// The number of the minor version, such as 29 for Kubernetes 1.29.
    number: u16,
    /// Where the kubelet finds the address of the container runtime.
    pub(super) runtime_endpoint: RuntimeEndpoint,
    /// The group to which the user in `admin.conf` belongs.
    pub(super) administrator: Administrator,
    /// Whether a binding lets kubelets read all Nodes. flanneld has the kubelet's identity and needs this right.
    ///
    /// From Kubernetes 1.32 on, a kubelet may read only its own Node (`AuthorizeNodeWithSelectors`). The binding comes two minor
    /// versions earlier, so that it exists before the first such API server starts.
    pub(super) binds_node_readers: bool,
    /// Whether the kubelet has the flag `--pod-infra-container-image`.
    pub(super) has_pause_flag: bool,
    /// Whether runc comes from the bundle. Earlier clusters take it from the operating system, unless their bundle has it.
    pub(crate) has_bundled_runc: bool,
    /// Whether the kubelet starts on a host with cgroup v1 only with `failCgroupV1: false`.
    pub(crate) refuses_cgroup_v1: bool,
    /// The oldest kernel that upstream supports. `None` if the profile alone decides. The figure is
    /// that of [kubeadm's checks](https://github.com/kubernetes/system-validators/blob/v1.12.1/validators/types_unix.go).
    pub(crate) kernel: Option<KernelVersion>,
    /// The releases of etcd that work.
    ///
    /// Releases before 3.5.20 promote a learner only in one of their two stores. After a later upgrade to 3.6, etcd then finds a
    /// voter that is still a learner (<https://etcd.io/blog/2025/upgrade_from_3.5_to_3.6_issue/>). kubeadm asks for 3.5.24 from
    /// Kubernetes 1.31 on, and installs 3.6 from 1.34 on. etcd asks for 3.5.32 before that step.
    etcd: ReleaseRange,
    /// The releases of containerd that work, according to
    /// [its table](https://github.com/containerd/containerd/blob/main/RELEASES.md#kubernetes-support).
    ///
    /// Releases before 1.7.3 don't know pinned images. When a disk is nearly full, the kubelet would then delete images that no
    /// registry has.
    containerd: ReleaseRange,
}

/// Where the kubelet finds the address of the container runtime.
///
/// Since Kubernetes 1.27 the address is a field of `KubeletConfiguration`, and the flag is deprecated
/// (<https://github.com/kubernetes/kubernetes/pull/112136>). Before 1.27, the kubelet's strict decoder refuses the
/// field. The flag `--container-runtime` is never written: `remote` is its default and its only value in 1.25 and 1.26,
/// and 1.27 has no such flag.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum RuntimeEndpoint {
    /// The kubelet finds the address in the flag `--container-runtime-endpoint`.
    Flag,
    /// The kubelet finds the address in the field `containerRuntimeEndpoint` of its configuration.
    Config,
}

/// The group to which the user in `admin.conf` belongs.
///
/// Since Kubernetes 1.29, kubeadm uses a separate group, which gets its rights by a binding. The group `system:masters`
/// has all rights without a binding, so they can't be taken away. kubeadm uses that group only for `super-admin.conf`
/// (<https://github.com/kubernetes/kubernetes/pull/121305>).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Administrator {
    /// The user belongs to the group `system:masters`.
    Master,
    /// The user belongs to the group `kubeadm:cluster-admins`. There is also a `super-admin.conf`.
    Bound,
}

/// The releases of etcd or containerd that work with a minor version of Kubernetes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct ReleaseRange {
    /// The oldest release that works.
    least: Release,
    /// The first release that no longer works. `None` if all later releases work.
    below: Option<Release>,
}

/// The number of a release, such as `3.5.21`. Release candidates and custom builds have no such number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Release(u16, u16, u16);

const ETCD_3_6: Release = Release(3, 6, 0);
const ETCD_3_7: Release = Release(3, 7, 0);

// Each row has what differs from the row before it.
const V25: Minor = Minor {
    number: 25,
    runtime_endpoint: RuntimeEndpoint::Flag,
    administrator: Administrator::Master,
    binds_node_readers: false,
    has_pause_flag: true,
    has_bundled_runc: false,
    refuses_cgroup_v1: false,
    kernel: None,
    etcd: between(Release(3, 5, 20), ETCD_3_6),
    containerd: from(Release(1, 7, 11)),
};
const V26: Minor = Minor { number: 26, ..V25 };
const V27: Minor = Minor { number: 27, runtime_endpoint: RuntimeEndpoint::Config, ..V26 };
const V28: Minor = Minor { number: 28, ..V27 };
const V29: Minor = Minor { number: 29, administrator: Administrator::Bound, ..V28 };
const V30: Minor =
    Minor { number: 30, binds_node_readers: true, has_bundled_runc: true, containerd: from(Release(1, 7, 24)), ..V29 };
const V31: Minor = Minor { number: 31, etcd: between(Release(3, 5, 24), ETCD_3_6), ..V30 };
const V32: Minor = Minor { number: 32, ..V31 };
const V33: Minor = Minor { number: 33, etcd: between(Release(3, 5, 32), ETCD_3_6), ..V32 };
const V34: Minor =
    Minor { number: 34, etcd: between(Release(3, 5, 32), ETCD_3_7), containerd: from(Release(1, 7, 28)), ..V33 };
const V35: Minor = Minor {
    number: 35,
    has_pause_flag: false,
    refuses_cgroup_v1: true,
    kernel: Some(KernelVersion { major: 5, minor: 4 }),
    ..V34
};
const V36: Minor = Minor { number: 36, containerd: from(Release(2, 2, 0)), ..V35 };
const V37: Minor = Minor { number: 37, containerd: from(Release(2, 3, 0)), ..V36 };

const TABLE: [Minor; 13] = [V25, V26, V27, V28, V29, V30, V31, V32, V33, V34, V35, V36, V37];

const fn from(least: Release) -> ReleaseRange {
    ReleaseRange { least, below: None }
}

const fn between(least: Release, below: Release) -> ReleaseRange {
    ReleaseRange { least, below: Some(below) }
}

/// The configuration that depends on the minor version of `version`. `None` if FMP does not support this minor version.
pub(crate) fn of(version: KubeVersion) -> Option<&'static Minor> {
    TABLE.iter().find(|row| row.number == version.minor)
}

/// Whether the bundle's etcd has the flags that replace those called `--experimental-…`. etcd 3.6 has both kinds.
pub(super) fn has_stable_etcd_flags(lock: &Lock) -> bool {
    Release::in_lock(lock, "etcd") >= Some(ETCD_3_6)
}

/// Whether containerd pulls the images of pods with its transfer service, and FMP may configure that service. Clusters before
/// Kubernetes 1.30 keep their configuration.
pub(super) fn pulls_by_transfer_service(minor: &Minor, lock: &Lock) -> bool {
    minor.number >= 30 && Release::in_lock(lock, "containerd") >= Some(Release(2, 1, 0))
}

/// Whether this release of etcd works with this version of Kubernetes.
pub(crate) fn works_with_etcd(version: KubeVersion, etcd: &str) -> bool {
    of(version).zip(Release::read(etcd)).is_some_and(|(minor, release)| minor.etcd.includes(release))
}

/// Returns the rows for the control plane and for the kubelets. Checks that the bundle's releases of etcd and containerd work with
/// them. A program that the bundle lacks is reported elsewhere.
///
/// # Errors
/// If FMP does not support a version of Kubernetes, or if a release does not work with it.
pub(super) fn checked(spec: &Spec, lock: &Lock) -> Result<(&'static Minor, &'static Minor), LowerError> {
    let row = |wanted| of(wanted).ok_or(LowerError::Minor { wanted });
    let (control_plane, kubelets) = (row(spec.kubernetes)?, row(spec.kubelet_version())?);
    let needs =
        [("containerd", kubelets.containerd, spec.kubelet_version()), ("etcd", control_plane.etcd, spec.kubernetes)];
    for (name, supported, wanted) in needs {
        let Some(entry) = lock.entry(name) else { continue };
        if !Release::read(&entry.version).is_some_and(|release| supported.includes(release)) {
            let (locked, needed) = (entry.version.clone(), supported.to_string());
            return Err(LowerError::Unfit { name: name.to_owned(), locked, needed, wanted });
        }
    }
    Ok((control_plane, kubelets))
}

impl ReleaseRange {
    fn includes(self, release: Release) -> bool {
        release >= self.least && self.below.is_none_or(|below| release < below)
    }
}

impl Release {
    fn in_lock(lock: &Lock, name: &str) -> Option<Self> {
        Self::read(&lock.entry(name)?.version)
    }

    fn read(version: &str) -> Option<Self> {
        let mut numbers = version.split('.').map(|number| number.parse().ok());
        let release = Self(numbers.next()??, numbers.next()??, numbers.next()??);
        numbers.next().is_none().then_some(release)
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}.{}", self.0, self.1, self.2)
    }
}

impl fmt::Display for ReleaseRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.below {
            None => write!(f, "{} or later", self.least),
            Some(below) => write!(f, "{} or later, and before {below}", self.least),
        }
    }
}
