//! Checks the disks of work nodes: whether a node needs a disk, and whether it has the programs for its disk.

use std::collections::BTreeMap;

use super::{
    CheckedHost,
    root::{Growth, growth},
    size::{BytesInUnit, reduced_by_percent},
};
use crate::{
    Finding,
    os::Need,
    profile::DISK_GB,
    resource::{self, lvm},
    spec::Role,
};

pub(super) fn storage(host: &CheckedHost<'_>) -> Vec<Finding> {
    match (host.node.role, host.node.disks.first(), host.storage) {
        (Role::Main | Role::Images, ..) => Vec::new(),
        (Role::Work, Some(_), Some(storage)) => {
            let programs = resource::programs(storage.filesystem, storage.logical.as_ref());
            let missing =
                programs.filter(|(program, _)| host.missing_programs(std::iter::once(*program)).next().is_some());
            // Only one missing program of each package is reported.
            let first: BTreeMap<Need, &str> = missing.fold(BTreeMap::new(), |mut first, (program, need)| {
                first.entry(need).or_insert(program);
                first
            });
            let finding = |(need, program): (Need, &str)| {
                let what = if need == lvm::NEED { "LVM".to_owned() } else { storage.filesystem.to_string() };
                let message = format!("`{program}` is not installed, but {what} on its disk requires it");
                host.error(message, host.install_instruction(program))
            };
            first.into_iter().flat_map(finding).collect()
        }
        (Role::Work, ..) => small_root(host),
    }
}

/// Reports a work node without disks whose root file system is smaller than the profile requires for all data.
fn small_root(host: &CheckedHost<'_>) -> Vec<Finding> {
    let wanted = host.profile.storage.root_enough_gb;
    let (found, least) = (
        host.facts.root_bytes,
        reduced_by_percent(u64::from(wanted) * DISK_GB, host.profile.host.disk_overhead_percent),
    );
    if found >= least {
        return Vec::new();
    }
    let message = format!(
        "the root file system has {} GB and no disk is named for data, but {} requires {wanted} GB or a disk",
        BytesInUnit(found, DISK_GB),
        host.requirement_source()
    );
    let root = host.seen.and_then(|seen| seen.health.as_ref()?.root.as_ref());
    if root.is_some_and(|root| root.is_data_elsewhere) {
        return host.warning(message, format!("/var/lib is on another file system: make sure that it has {wanted} GB"));
    }
    let fix = match growth(host, wanted) {
        Growth::Planned => return Vec::new(),
        Growth::Possible(fix) => fix,
        Growth::Impossible => {
            format!("name an empty disk under [nodes.{}.storage], with `kind = \"disk\"` under [storage]", host.name)
        }
    };
    host.warning(message, fix)
}
