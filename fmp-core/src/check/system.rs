//! Checks the host's name and address, its operating system, kernel and systemd.

use super::CheckedHost;
use crate::{
    Finding,
    observed::Cgroup,
    os::numbers,
    profile::{KernelVersion, Swap, System, VersionRule},
};

pub(super) fn architecture(host: &CheckedHost<'_>) -> Vec<Finding> {
    let (found, allowed) = (&host.facts.architecture, &host.profile.host.architectures);
    if allowed.contains(found) {
        return Vec::new();
    }
    let allowed = allowed.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
    let message = format!("the processor is {found}, {} allows {allowed}", host.requirement_source());
    host.error(message, format!("use a machine of {allowed}"))
}

pub(super) fn system(host: &CheckedHost<'_>) -> Vec<Finding> {
    let facts = host.facts;
    let verdicts: Vec<VersionVerdict> = host
        .profile
        .systems
        .iter()
        .filter(|system| system.id == facts.os_id)
        .map(|system| version_verdict(&facts.os_version, &system.versions))
        .collect();
    if verdicts.contains(&VersionVerdict::Allowed) {
        return Vec::new();
    }
    let allowed = host.profile.systems.iter().map(name_and_versions).collect::<Vec<_>>().join("; ");
    let found = format!("{} ({} {})", facts.os_name, facts.os_id, facts.os_version);
    if verdicts.contains(&VersionVerdict::Unclear) {
        let message =
            format!("{found} does not say which update it is; {} allows {allowed}", host.requirement_source());
        return host.warning(message, "make /etc/astra/build_version readable");
    }
    let message = format!("{found} is not allowed; {} allows {allowed}", host.requirement_source());
    host.error(message, "install one of these, or name a profile that allows this one")
}

/// Whether a rule of a profile allows a version.
#[derive(PartialEq, Eq)]
enum VersionVerdict {
    Allowed,
    Refused,
    /// The rule names an update such as `1.7.5`, but the host only reports `1.7`.
    Unclear,
}

fn version_verdict(found: &str, rule: &VersionRule) -> VersionVerdict {
    let found = numbers(found);
    match rule {
        VersionRule::From(first) if found >= numbers(first) => VersionVerdict::Allowed,
        VersionRule::Only(allowed) if allowed.iter().any(|one| found.starts_with(&numbers(one))) => {
            VersionVerdict::Allowed
        }
        VersionRule::Only(allowed) if allowed.iter().any(|one| numbers(one).starts_with(&found)) => {
            VersionVerdict::Unclear
        }
        VersionRule::From(_) | VersionRule::Only(_) => VersionVerdict::Refused,
    }
}

fn name_and_versions(system: &System) -> String {
    match &system.versions {
        VersionRule::From(first) => format!("{} {first} or later", system.name),
        VersionRule::Only(versions) => format!("{} {}", system.name, versions.join(", ")),
    }
}

pub(super) fn kernel(host: &CheckedHost<'_>) -> Vec<Finding> {
    let (found, wanted) = (&host.facts.kernel, host.profile.host.kernel);
    if found.parse::<KernelVersion>().is_ok_and(|kernel| kernel >= wanted) {
        return Vec::new();
    }
    let message = format!("the kernel is {found}, but {} requires {wanted} or later", host.requirement_source());
    host.error(message, "update the operating system's kernel and boot it")
}

pub(super) fn systemd(host: &CheckedHost<'_>) -> Vec<Finding> {
    let (found, wanted) = (host.facts.systemd, host.profile.host.systemd);
    if found >= wanted {
        return Vec::new();
    }
    let message = format!("systemd is {found}, but {} requires {wanted} or later", host.requirement_source());
    host.error(message, "update the operating system")
}

pub(super) fn cgroup(host: &CheckedHost<'_>) -> Vec<Finding> {
    if host.profile.host.cgroups.contains(&host.facts.cgroup) {
        return Vec::new();
    }
    let (version, wanted) = match host.facts.cgroup {
        Cgroup::V1 => ("1", "1"),
        Cgroup::V2 => ("2", "0"),
    };
    let message =
        format!("cgroups are mounted as version {version}, which {} does not allow", host.requirement_source());
    let fix = format!("boot with `systemd.unified_cgroup_hierarchy={wanted}` on the kernel's command line");
    host.error(message, fix)
}

pub(super) fn swap(host: &CheckedHost<'_>) -> Vec<Finding> {
    let mib = host.facts.swap_bytes >> 20;
    match host.profile.host.swap {
        Swap::Tolerated => Vec::new(),
        Swap::Forbidden if host.facts.swap_bytes == 0 => Vec::new(),
        Swap::Forbidden => host.error(
            format!("{mib} MiB of swap, {} allows none", host.requirement_source()),
            "`swapoff -a`, and remove swap from /etc/fstab, zram and swap units",
        ),
    }
}

/// Reports booleans of `SELinux` that are off and have to be on. By default `SELinux` allows `haproxy` and `keepalived`
/// to connect only to the ports of web servers.
pub(super) fn selinux(host: &CheckedHost<'_>) -> Vec<Finding> {
    let needed = ["haproxy_connect_any"].into_iter().chain(host.virtual_addresses.map(|_| "keepalived_connect_any"));
    let off: Vec<&str> = needed.filter(|boolean| host.facts.selinux_off.contains(*boolean)).collect();
    if off.is_empty() {
        return Vec::new();
    }
    let message = format!("SELinux keeps the node's load balancer from the API: {} is off", off.join(" and "));
    let on: Vec<String> = off.iter().map(|boolean| format!("{boolean}=1")).collect();
    host.error(message, format!("`setsebool -P {}`", on.join(" ")))
}

/// Reports an active firewall. This is only a warning, because the firewall may already have rules for the cluster.
pub(super) fn firewall(host: &CheckedHost<'_>) -> Vec<Finding> {
    let Some(firewall) = &host.facts.firewall else { return Vec::new() };
    host.warning(
        format!("{firewall} is active and may block connections between nodes and pods"),
        format!("`systemctl disable --now {firewall}`, or allow the addresses of the other nodes and the pod range"),
    )
}

pub(super) fn address(host: &CheckedHost<'_>) -> Vec<Finding> {
    let wanted = host.node.address;
    if host.facts.addresses.contains(&wanted) {
        return Vec::new();
    }
    let found = host.facts.addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let message = format!("no interface has the node's address {wanted}; the host has {found}");
    host.error(
        message,
        format!("correct `address` in [nodes.{0}], or [nodes.{0}.ssh] if this is another host", host.name),
    )
}

/// Reports a host name that differs from the node's name. Kubernetes uses the name in `cluster.toml`, so the host name
/// is not needed. But a host with another host name may be the wrong machine.
pub(super) fn hostname(host: &CheckedHost<'_>) -> Vec<Finding> {
    let (found, wanted) = (&host.facts.hostname, host.name.as_str());
    if found.split('.').next() == Some(wanted) {
        return Vec::new();
    }
    let message = format!("the host name is {found}, and the file calls this node {wanted}");
    host.warning(message, format!("`hostnamectl set-hostname {wanted}`, if it is the machine you mean"))
}
