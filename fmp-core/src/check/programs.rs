//! Reports programs, kernel modules and sysctls that a host lacks.

use super::CheckedHost;
use crate::{
    Finding,
    profile::{HostRules, SysctlRule},
    role::minor,
    spec::Role,
};

/// The program that unpacks images on the machine which stores them.
const ARCHIVER: &str = "tar";

/// Those programs of the profile that the machine which stores images needs. FMP uses `flock` for every change on a
/// host.
const IMAGE_STORAGE_PROGRAMS: [&str; 1] = ["flock"];

/// The programs that machines of `role` must have.
pub(super) fn required_programs(host: &HostRules, role: Role) -> impl Iterator<Item = &str> {
    let needed = move |program: &&str| match role {
        Role::Main | Role::Work => true,
        Role::Images => IMAGE_STORAGE_PROGRAMS.contains(program),
    };
    let archiver = (role == Role::Images).then_some(ARCHIVER);
    host.programs.keys().map(String::as_str).filter(needed).chain(archiver)
}

pub(super) fn programs(host: &CheckedHost<'_>) -> Vec<Finding> {
    let has_runc = minor::of(host.kubernetes).is_some_and(|minor| minor.has_bundled_runc);
    let required = required_programs(&host.profile.host, host.node.role);
    let missing = host.missing_programs(required.filter(|program| !has_runc || *program != "runc"));
    let finding = |program: &str| {
        host.error(
            format!("`{program}` is not installed, but {} requires it", host.requirement_source()),
            host.install_instruction(program),
        )
    };
    missing.flat_map(finding).collect()
}

pub(super) fn modules(host: &CheckedHost<'_>) -> Vec<Finding> {
    let missing = host.profile.host.modules_to_load().filter(|module| !host.facts.modules.contains(*module));
    let finding = |module: &str| {
        let message = format!(
            "kernel module {module} is neither built in nor found, but {} requires it",
            host.requirement_source()
        );
        host.error(message, format!("`modprobe {module}`; if that fails, install the kernel's modules"))
    };
    missing.flat_map(finding).collect()
}

/// Reports sysctls that the kernel does not have. A sysctl that belongs to a kernel module is not checked, because it
/// exists as soon as FMP loads the module.
pub(super) fn sysctls(host: &CheckedHost<'_>) -> Vec<Finding> {
    let wanted = host.profile.host.sysctls_to_set().filter(|(_, rule)| rule.module.is_none());
    let missing = wanted.filter(|(name, _)| !host.facts.sysctls.contains_key(*name));
    let finding = |(name, rule): (&str, &SysctlRule)| {
        let message = format!("sysctl {name} can't be set to {}: the kernel does not have it", rule.value);
        host.error(message, "boot the operating system's own kernel")
    };
    missing.flat_map(finding).collect()
}
