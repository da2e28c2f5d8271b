//! The volume of a node: a file system on one disk, or on several disks that LVM joins. It is mounted at the data
//! directories of programs.
//!
//! The file system is mounted at its own directory. Each data directory is a bind mount of a folder in the file system,
//! so all data directories share its space.

use std::{collections::BTreeSet, sync::Arc};

use super::super::{
    common::Common,
    paths::{
        self, key,
        unit::{CONTAINERD, KUBELET},
    },
    recipe::Recipe,
    this_node::ThisNode,
};
use crate::{
    profile::KernelIs,
    resource::{
        File, Mount, Resource, Text, Uuid, Volume,
        lvm::{LvmId, PhysicalVolume, VolumeGroup},
    },
    spec::{SettingsVersion, Storage, Volumes},
};

/// Adds the volume to the recipe of nodes with disks. Call this function after all other parts of the recipe were
/// added, because files in the data directories must come after the mounts.
pub(in super::super) fn add<'a>(recipe: &mut Recipe<'a>, common: &'a Common<'_>) {
    let Some(storage) = &common.spec.storage else { return };
    let directories = &storage.mounts;
    let beneath: Arc<[Mount]> = directories.iter().map(|directory| folder(common, directory)).collect();
    recipe.add_per_node(key::VOLUME, move |node| Resource::Volume(volume(common, node, storage, &beneath)));
    recipe.declare_ledger_entry(key::VOLUME, []);
    common.programs.add_order_after_host_program(recipe, key::VOLUME);
    recipe.add_order_before_content(key::VOLUME, directories);
    add_order_before_units(recipe, common, directories);
}

/// Makes the units that have data on the volume depend on the volume.
fn add_order_before_units(recipe: &mut Recipe<'_>, common: &Common<'_>, mounted: &BTreeSet<String>) {
    let data = &common.settings.directories;
    let pods = match &common.spec.components.volumes {
        Volumes::LocalPath { directory } => Some((KUBELET, directory)),
        Volumes::None => None,
    };
    let programs = [(CONTAINERD, &data.containerd), (KUBELET, &data.kubelet)];
    for (unit, directory) in programs.into_iter().chain(pods) {
        if mounted.iter().any(|mount| paths::is_below(directory, mount)) {
            recipe.needs(&key::unit(unit), key::VOLUME);
        }
    }
}

fn volume(common: &Common<'_>, node: &ThisNode<'_>, storage: &Storage, beneath: &[Mount]) -> Volume {
    let (cluster, filesystem, disks) = (&common.spec.name, storage.filesystem, &node.node.disks);
    let member =
        |disk: &String| PhysicalVolume { disk: disk.as_str().into(), id: LvmId::of_disk(cluster, node.name, disk) };
    let group = storage
        .logical
        .as_ref()
        .map(|logical| VolumeGroup { logical: logical.clone(), disks: disks.iter().map(member).collect() });
    let disk = match &storage.logical {
        Some(logical) => logical.device(),
        // A volume is only in the recipe of nodes that have a disk.
        None => disks.first().cloned().unwrap_or_default(),
    };
    let uuid = Uuid::of_volume(cluster, node.name, &disk);
    let itself =
        mount(paths::VOLUME, &device(common, &uuid, &disk), filesystem.as_str(), options(common, "defaults"), "");
    let mounts = [itself].into_iter().chain(beneath.iter().cloned()).collect();
    let wait = waits_for_disk(common).then(|| File {
        path: paths::device_drop_in(&disk).into(),
        mode: 0o644,
        content: Text::new(WAIT),
    });
    Volume { disk: disk.into(), group, filesystem, uuid, mounts, wait }
}

/// A disk on the network may come long after the boot. Without this file systemd gives up after 90 s, and the kubelet stays down
/// ([`JobRunningTimeoutSec=`](https://www.freedesktop.org/software/systemd/man/239/systemd.unit.html)).
const WAIT: &str = "[Unit]\nJobRunningTimeoutSec=infinity\n";

/// Whether systemd waits for the disk without a time limit. Machines that share a kernel have no udev, and systemd knows no disks there.
fn waits_for_disk(common: &Common<'_>) -> bool {
    common.spec.settings >= SettingsVersion::V3 && common.profile.host.kernel_is == KernelIs::Own
}

/// The device that the mount unit names. With a path under /dev, systemd waits for the disk when the host boots.
/// Machines that share a kernel have no udev, and so no such path.
///
/// From version 3 of the settings on, this is the disk in `cluster.toml`. A copy of the disk has the same UUID, and after a boot that name
/// might lead to the copy.
fn device(common: &Common<'_>, uuid: &Uuid, disk: &str) -> String {
    match common.profile.host.kernel_is {
        KernelIs::Own if waits_for_disk(common) => disk.to_owned(),
        KernelIs::Own => format!("/dev/disk/by-uuid/{uuid}"),
        KernelIs::Shared => format!("UUID={uuid}"),
    }
}

/// The options of a mount. `nofail` keeps the boot from waiting for the mount
/// ([default dependencies](https://www.freedesktop.org/software/systemd/man/252/systemd.mount.html)).
fn options(common: &Common<'_>, usual: &'static str) -> &'static str {
    match (waits_for_disk(common), usual) {
        (false, _) => usual,
        (true, "bind") => "bind,nofail",
        (true, _) => "nofail",
    }
}

/// The mount of a data directory: a folder of the volume whose path is that of the directory.
fn folder(common: &Common<'_>, directory: &str) -> Mount {
    let requires = format!("RequiresMountsFor={}\n", paths::VOLUME);
    mount(directory, &format!("{}{directory}", paths::VOLUME), "none", options(common, "bind"), &requires)
}

/// A mount unit. The host does not wait for this mount when it boots, so a machine whose disk is missing still boots
/// and can be repaired. Only units with data on the disk wait for the mount.
fn mount(directory: &str, what: &str, kind: &str, options: &str, requires: &str) -> Mount {
    let unit = paths::mount_unit(directory);
    let text = format!(
        "[Unit]\nDescription=Volume of FMP at {directory}\n{requires}\n\
         [Mount]\nWhat={what}\nWhere={directory}\nType={kind}\nOptions={options}\n\n\
         [Install]\nWantedBy=multi-user.target\n"
    );
    Mount {
        path: paths::unit_file(&unit).into(),
        unit: unit.into(),
        directory: directory.into(),
        content: Text::new(text),
    }
}
