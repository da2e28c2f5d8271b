//! The effect that a change of each value of a profile has on a running cluster.
//!
//! The macro `value_changes!` lists all fields of a struct, so a new field without an effect does not compile.

use super::{Directories, Fleet, HostRules, Profile, Settings, Storage};
use crate::spec::keys::Change;

/// A value of a profile, with the effect of its change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Value {
    /// The path of the value in the profile's file, such as `settings.cgroup-driver`.
    pub path: &'static str,
    /// What happens in a running cluster when the value changes.
    pub change: Change,
}

/// Lists the values of one struct. After `not` come the fields that are separate tables or that the file does not
/// contain.
macro_rules! value_changes {
    ($of:ident { $($field:ident $path:literal: $change:expr,)* } not { $($other:ident),* }) => {{
        const _: fn($of) = |$of { $($field: _,)* $($other: _),* }| ();
        &[$(Value { path: $path, change: $change }),*]
    }};
}

const CHECK_ONLY: Change = Change::Free("only `fmp check` compares hosts with it");
const ROOT_SIZE: Change =
    Change::Free("`fmp check` compares hosts with it; with `grow-root`, roots grow to it and never shrink");
const KUBELET_RESTART: Change = Change::Rolling("kubelets restart; pods go on");
/// The effect of values that limit the room for pods.
const KUBELET_LIMIT: Change = Change::Depends(&[
    ("to less room for pods", Change::Rolling("a node's pods move elsewhere before its kubelet restarts")),
    ("otherwise", KUBELET_RESTART),
]);
const APISERVER_RESTART: Change = Change::Rolling("API servers restart");

/// The effect for a data directory, which can't be changed. `why` is the reason.
const fn fixed(why: &'static str) -> Change {
    Change::Fixed { why, way: "to use another disk, mount it at the old path" }
}

const PROFILE_VALUES: &[Value] = value_changes!(Profile {
    title "title": CHECK_ONLY,
    relaxes "relaxes": CHECK_ONLY,
    kubernetes "kubernetes": Change::Free("it only limits `cluster.kubernetes`"),
    platform "platform": Change::Free("it only limits the platform's archive"),
    systems "systems": CHECK_ONLY,
} not { name, machines, storage, host, settings, vm, digest });

const MACHINE_VALUES: &[Value] = value_changes!(Fleet {
    main "machines.KIND.main": CHECK_ONLY,
    work "machines.KIND.work": CHECK_ONLY,
    images "machines.KIND.images": CHECK_ONLY,
} not {});

const STORAGE_VALUES: &[Value] = value_changes!(Storage {
    root_gb "storage.root-gb": ROOT_SIZE,
    root_enough_gb "storage.root-enough-gb": ROOT_SIZE,
} not {});

const HOST_VALUES: &[Value] = value_changes!(HostRules {
    architectures "host.architectures": CHECK_ONLY,
    kernel "host.kernel": CHECK_ONLY,
    kernel_is "host.kernel-is": Change::Rolling("hosts load modules and set sysctls anew"),
    systemd "host.systemd": CHECK_ONLY,
    cgroups "host.cgroups": CHECK_ONLY,
    swap "host.swap": CHECK_ONLY,
    time_service "host.time-service": CHECK_ONLY,
    clock_skew_ms "host.clock-skew-ms": CHECK_ONLY,
    memory_reserved_percent "host.memory-reserved-percent": CHECK_ONLY,
    disk_overhead_percent "host.disk-overhead-percent": CHECK_ONLY,
    root_free_percent "host.root-free-percent": CHECK_ONLY,
    modules "host.modules": Change::Rolling("hosts load them one after the other"),
    programs "host.programs": CHECK_ONLY,
    sysctls "host.sysctls": Change::Rolling("hosts set them one after the other"),
    ports "host.ports": CHECK_ONLY,
} not {});

const SETTINGS_VALUES: &[Value] = value_changes!(Settings {
    cgroup_driver "settings.cgroup-driver": Change::Consent {
        consent: "change settings.cgroup-driver",
        notices: "applications: pods that were started under the old driver may fail to restart",
        way: "drain each node with `fmp kubectl -- drain` first, or write new nodes and retire the old ones",
    },
    snapshotter "settings.snapshotter": Change::Consent {
        consent: "change settings.snapshotter",
        notices: "applications: the container runtime no longer finds the images and layers of running pods",
        way: "drain each node with `fmp kubectl -- drain` first, or write new nodes and retire the old ones",
    },
    restrict_oom_score_adj "settings.restrict-oom-score-adj": Change::Rolling("container runtimes restart; pods go on"),
    fail_swap_on "settings.fail-swap-on": KUBELET_RESTART,
    local_storage_capacity_isolation "settings.local-storage-capacity-isolation": KUBELET_RESTART,
    conntrack_max_per_core "settings.conntrack-max-per-core": Change::Rolling("kube-proxies restart; connections go on"),
    max_pods "settings.max-pods": KUBELET_LIMIT,
    shutdown_grace_s "settings.shutdown-grace-s": KUBELET_RESTART,
    shutdown_grace_critical_s "settings.shutdown-grace-critical-s": KUBELET_RESTART,
    etcd_quota_bytes "settings.etcd-quota-bytes": Change::Rolling("members of etcd restart"),
    audit_max_age_days "settings.audit-max-age-days": APISERVER_RESTART,
    audit_max_backups "settings.audit-max-backups": APISERVER_RESTART,
    audit_max_size_mb "settings.audit-max-size-mb": APISERVER_RESTART,
    container_log_max_mb "settings.container-log-max-mb": KUBELET_RESTART,
    container_log_max_files "settings.container-log-max-files": KUBELET_RESTART,
    eviction_hard "settings.eviction-hard": KUBELET_LIMIT,
    reserved "settings.reserved": KUBELET_LIMIT,
} not { directories });

const DIRECTORY_VALUES: &[Value] = value_changes!(Directories {
    containerd "settings.directories.containerd": fixed("images and the files of running containers are there"),
    etcd "settings.directories.etcd": fixed("etcd would start without its data"),
    kubelet "settings.directories.kubelet": fixed("the volumes of running pods are mounted there"),
} not {});

/// All values of a profile, in the order of the profile's file.
pub fn values() -> impl Iterator<Item = &'static Value> {
    [PROFILE_VALUES, MACHINE_VALUES, STORAGE_VALUES, HOST_VALUES, SETTINGS_VALUES, DIRECTORY_VALUES]
        .into_iter()
        .flatten()
}
