//! Finds out how a root file system that is too small can grow on the disks that the host has.

use super::{CheckedHost, size::reduced_by_percent};
use crate::{
    observed::{LastPartition, RootSeen, RootVolume},
    paths::{key, unit},
    profile::DISK_GB,
};

/// The part of a device that ext4 or XFS needs for itself, in percent. ext4 needs about 2, and XFS less.
const OVERHEAD_PERCENT: u32 = 3;

/// How a root file system can reach its required size.
pub(super) enum Growth {
    /// The next run extends it.
    Planned,
    /// A person can extend it, or let FMP do so. The text says how.
    Possible(String),
    /// FMP knows of no free space that is large enough.
    Impossible,
}

/// Says how the root file system can grow to `wanted_gb`, of which the profile's overhead may be missing.
pub(super) fn growth(host: &CheckedHost<'_>, wanted_gb: u32) -> Growth {
    let Some((seen, root)) = host.seen.and_then(|seen| Some((seen, seen.health.as_ref()?.root.as_ref()?))) else {
        return Growth::Impossible;
    };
    let wanted = u64::from(wanted_gb) * DISK_GB;
    let least = reduced_by_percent(wanted, host.profile.host.disk_overhead_percent);
    let is_enough = |bytes: u64| reduced_by_percent(bytes, OVERHEAD_PERCENT) >= least;
    let reachable = root.volume.as_ref().map_or(host.facts.root_bytes, |volume| volume.bytes + volume.free_bytes);
    match (&root.volume, &root.partition) {
        (Some(volume), _) if is_enough(reachable) => {
            let command = extension(root, volume, wanted, reachable);
            if !host.node.grows_root {
                Growth::Possible(format!("write `grow-root = true` under [nodes.{}.storage]; or {command}", host.name))
            } else if seen.ledger.contains_key(&key::unit(unit::ROOT)) {
                Growth::Possible(format!("`systemctl restart {}`; or {command}", unit::ROOT))
            } else {
                Growth::Planned
            }
        }
        (volume, Some(LastPartition { device, disk, number, free_bytes })) if is_enough(reachable + free_bytes) => {
            let rest = match volume {
                Some(volume) => {
                    format!("`pvresize {device}`, {}", extension(root, volume, wanted, reachable + free_bytes))
                }
                None => resize(root),
            };
            Growth::Possible(format!("{disk} has free space: `growpart {disk} {number}`, {rest}"))
        }
        _ => Growth::Impossible,
    }
}

/// The command that extends a logical volume and its file system to `wanted` bytes, or to `reachable` if that is less.
fn extension(root: &RootSeen, volume: &RootVolume, wanted: u64, reachable: u64) -> String {
    let (name, gib) = (&volume.name, wanted.div_ceil(1 << 30));
    if volume.bytes >= wanted.min(reachable) {
        resize(root)
    } else if reachable > (gib + 1) << 30 {
        format!("`lvextend --resizefs --size {gib}g {name}`")
    } else {
        format!("`lvextend --resizefs --extents +100%FREE {name}`")
    }
}

/// The command that extends the file system to the size of its device.
fn resize(root: &RootSeen) -> String {
    if root.filesystem == "xfs" { "`xfs_growfs /`".to_owned() } else { format!("`resize2fs {}`", root.device) }
}
