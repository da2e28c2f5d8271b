//! Checks the number of processors and the sizes of memory and disks.
//!
//! One GB of memory is 2^30 bytes, and one GB of disk is 10^9 bytes, as vendors count. Figures in messages are rounded
//! down, so that a message never shows more than the host has.

use std::fmt;

use super::{
    CheckedHost, finding,
    root::{Growth, growth},
};
use crate::{
    Finding, NodeName, Severity, pod_room,
    profile::{DISK_GB, KernelIs, Profile},
    spec::{Node, Spec},
    tree::Tree,
};

/// The number of bytes in one GB of memory.
const MEMORY_GB: u64 = 1 << 30;

/// The beginnings of names of block devices that are no disks: memory, optical drives, and layers on top of other
/// disks.
const NON_DISK_PREFIXES: &[&str] = &["dm-", "fd", "loop", "md", "nbd", "ram", "sr", "zram"];

/// The fix for a kubelet that reserves too much.
const LOWER_RESERVES: &str = "lower `systemReserved` and `kubeReserved` in cluster.toml, or give the machine more";

pub(super) fn cpu(host: &CheckedHost<'_>) -> Vec<Finding> {
    let (found, wanted) = (host.facts.cpus, host.size.cpus);
    if found >= wanted {
        return Vec::new();
    }
    let message = format!("{found} processors, but {} requires {wanted}", host.requirement_source());
    host.error(message, format!("give the machine {wanted} processors"))
}

pub(super) fn memory(host: &CheckedHost<'_>) -> Vec<Finding> {
    let (found, wanted) = (host.facts.memory_bytes, host.size.memory_gb);
    let least = reduced_by_percent(u64::from(wanted) * MEMORY_GB, host.profile.host.memory_reserved_percent);
    if found >= least {
        return Vec::new();
    }
    let (found, least) = (BytesInUnit(found, MEMORY_GB), BytesInUnit(least, MEMORY_GB));
    let message =
        format!("{found} GiB of memory, but {} requires {wanted} GB ({least} GiB usable)", host.requirement_source());
    host.error(message, format!("give the machine {wanted} GB of memory"))
}

/// A kubelet does not start if it reserves more than the host has, and runs no pods if nothing is left
/// (`validateNodeAllocatable` in its
/// [source](https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/kubelet/cm/node_container_manager_linux.go)).
pub(super) fn reserved(host: &CheckedHost<'_>) -> Vec<Finding> {
    let excess = excess_of_reserves(host.profile, host.node, host.facts.cpus, host.facts.memory_bytes);
    excess.map(|message| host.error(message, LOWER_RESERVES)).unwrap_or_default()
}

/// Checks the processors and the memory of a machine that a hypervisor has yet to provision. FMP can't resize it afterwards.
pub(super) fn of_new_machine(spec: &Spec, name: &NodeName) -> Vec<Finding> {
    let Some(node) = spec.nodes.get(name) else { return Vec::new() };
    let Some(vm) = &node.vm else { return Vec::new() };
    let (profile, sizes) = (spec.profile_of(node), vm.sizes);
    let least = profile.size(spec.machines, node.role);
    let mut findings = Vec::new();
    for (check, key, written, wanted) in
        [("cpu", "cpus", sizes.cpus, least.cpus), ("memory", "memory-gb", sizes.memory_gb, least.memory_gb)]
    {
        if written < wanted {
            let message =
                format!("`{key}` of its machine is {written}, but profile {} requires {wanted}", profile.name);
            findings.push(finding(name, check, Severity::Error, message, format!("write `vm.{key} = {wanted}`")));
        }
    }
    let excess = excess_of_reserves(profile, node, sizes.cpus, sizes.memory_bytes());
    if let Some(message) = excess.filter(|_| node.role.is_of_kubernetes()) {
        findings.push(finding(name, "reserved", Severity::Error, message, LOWER_RESERVES.to_owned()));
    }
    findings
}

/// Returns a message if the kubelet of `node` reserves all processors or all memory of a machine with these sizes.
fn excess_of_reserves(profile: &Profile, node: &Node, cpus: u32, memory_bytes: u64) -> Option<String> {
    /// The number of bytes in one MiB of memory.
    const MEMORY_MB: u64 = 1 << 20;
    let config = reserves_of_kubelet(profile, node);
    let reserved_mb = pod_room::reserved(&config, "memory") / f64::from(1 << 20);
    let memory_mb = u32::try_from(memory_bytes / MEMORY_MB).unwrap_or(u32::MAX);
    let too_much =
        [("processors", pod_room::reserved(&config, "cpu"), cpus), ("MiB of memory", reserved_mb, memory_mb)];
    let too_much = too_much.into_iter().filter(|(_, reserved, found)| *reserved >= f64::from(*found));
    let texts = too_much.map(|(what, reserved, found)| format!("{reserved} of {found} {what}"));
    let text = texts.collect::<Vec<_>>().join(" and ");
    (!text.is_empty()).then(|| format!("the kubelet reserves {text}, so nothing is left for pods"))
}

/// The kubelet's configuration with the reserved resources. If the user sets no `systemReserved`, the profile's value applies.
fn reserves_of_kubelet(profile: &Profile, node: &Node) -> Tree {
    let mut fields = node.kubelet.clone();
    fields.entry("systemReserved".to_owned()).or_insert_with(|| {
        let reserved = profile.settings.reserved(node.role);
        let (cpu, memory) = (format!("{}m", reserved.cpu_milli), format!("{}Mi", reserved.memory_mb));
        Tree::Map([("cpu".to_owned(), Tree::Text(cpu)), ("memory".to_owned(), Tree::Text(memory))].into())
    });
    Tree::Map(fields)
}

pub(super) fn disk(host: &CheckedHost<'_>) -> Vec<Finding> {
    let wanted = u64::from(host.size.disk_gb) * DISK_GB;
    // A machine that shares the computer's kernel sees the disks of the computer, so its disks can't be checked.
    let shared = host.profile.host.kernel_is == KernelIs::Shared;
    let real =
        host.facts.disks.iter().filter(|disk| !NON_DISK_PREFIXES.iter().any(|prefix| disk.name.starts_with(prefix)));
    let found: u64 = real.map(|disk| disk.bytes).sum();
    if shared || found >= wanted {
        return Vec::new();
    }
    let message = format!(
        "{} GB of disks, but {} requires {} GB",
        BytesInUnit(found, DISK_GB),
        host.requirement_source(),
        host.size.disk_gb
    );
    host.error(message, format!("add disks, or one of {} GB", host.size.disk_gb))
}

pub(super) fn root(host: &CheckedHost<'_>) -> Vec<Finding> {
    let (found, wanted) = (host.facts.root_bytes, host.profile.storage.root_gb);
    let least = reduced_by_percent(u64::from(wanted) * DISK_GB, host.profile.host.disk_overhead_percent);
    if found >= least {
        return Vec::new();
    }
    let (found, least) = (BytesInUnit(found, DISK_GB), BytesInUnit(least, DISK_GB));
    let message = format!("the root file system has {found} GB, but {} requires {least} GB", host.requirement_source());
    match growth(host, wanted) {
        Growth::Planned => Vec::new(),
        Growth::Possible(fix) => host.error(message, fix),
        Growth::Impossible => host.error(message, format!("enlarge the root file system to a disk of {wanted} GB")),
    }
}

pub(super) fn root_free(host: &CheckedHost<'_>) -> Vec<Finding> {
    let (free, whole) = (host.facts.root_free_bytes, host.facts.root_bytes);
    let percent = host.profile.host.root_free_percent;
    let least = whole - reduced_by_percent(whole, percent);
    if free >= least {
        return Vec::new();
    }
    let (free, least) = (BytesInUnit(free, DISK_GB), BytesInUnit(least, DISK_GB));
    let what = if host.node.role.is_of_kubernetes() { "pods are evicted" } else { "there is no room for images" };
    let message = format!("{free} GB free in the root file system; below {least} GB ({percent} %) {what}");
    host.warning(message, "remove what is not needed, or enlarge the root file system")
}

pub(super) fn reduced_by_percent(bytes: u64, percent: u32) -> u64 {
    bytes * u64::from(100_u32.saturating_sub(percent)) / 100
}

/// A number of bytes (the first value), written in a unit (the second value, in bytes) with one decimal, rounded down.
pub(super) struct BytesInUnit(pub(super) u64, pub(super) u64);

impl fmt::Display for BytesInUnit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let tenths = self.0 / (self.1 / 10);
        write!(f, "{}.{}", tenths / 10, tenths % 10)
    }
}
