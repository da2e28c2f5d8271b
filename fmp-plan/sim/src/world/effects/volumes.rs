//! The effect of steps that create a file system on a disk, mount the file system and grow it.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    disk::Begun,
    observed::{DirectorySeen, VolumeNote},
    resource::{Filesystem, Uuid},
    role::paths::key,
};
use fmp_exec::{Applied, Failure};
use fmp_plan::action::{DiskBefore, MountPoint};

use super::stale;
use crate::world::{World, disks::DiskContent, host::Host};

impl World {
    pub(crate) fn make_volume(
        &mut self,
        node: &NodeName,
        disk: &str,
        (filesystem, uuid): (Filesystem, &Uuid),
        before: Option<&DiskBefore>,
    ) -> Result<Applied, Failure> {
        let host = self.running(node)?;
        let Some(there) = host.disk(disk).cloned() else {
            return Ok(stale(format!("{node}: {disk}"), "a disk", "none"));
        };
        let ours = |noted: &VolumeNote| noted.disk == disk && noted.uuid == uuid.as_str();
        if let Some(noted) = host.volume.as_ref().filter(|noted| !ours(noted)) {
            return Ok(stale(format!("{node}: volume"), disk, noted.disk.clone()));
        }
        let noted = host.volume.as_ref();
        let is_made = noted.is_some_and(|noted| noted.made);
        if is_made && matches!(&there.content, DiskContent::Made { uuid: found, .. } if found == uuid.as_str()) {
            return Ok(Applied::AlreadyDone);
        }
        if before.is_some_and(|before| before.bytes != there.bytes || before.identity != there.identity) {
            return Ok(stale(format!("{node}: {disk}"), "the disk that was seen", "another one"));
        }
        if is_made {
            return Ok(stale(format!("{node}: {disk}"), "the volume", "something else"));
        }
        let begun = noted.map(|_| Begun { kind: filesystem.as_str(), id: uuid.as_str() });
        if let Some(why) = there.formatting_problem(begun) {
            return Ok(stale(format!("{node}: {disk}"), "a disk that may be formatted", why.to_string()));
        }
        let bytes = there.usable_bytes();
        let made = DiskContent::Made { filesystem, uuid: uuid.to_string(), bytes };
        let begun = VolumeNote { disk: disk.to_owned(), uuid: uuid.to_string(), members: BTreeMap::new(), made: false };
        self.running(node)?.note(key::VOLUME.to_owned(), "volume", |_| "absent".to_owned());
        let set = |content: DiskContent| {
            move |host: &mut Host| host.disk_mut(disk).into_iter().for_each(|disk| disk.content = content.clone())
        };
        self.change_unless_interrupted(node, |host| host.volume = Some(begun))?;
        self.change_unless_interrupted(node, set(DiskContent::Half))?;
        self.change_unless_interrupted(node, set(made))?;
        self.change_unless_interrupted(node, |host| host.volume.iter_mut().for_each(|noted| noted.made = true))?;
        Ok(Applied::Done)
    }

    pub(crate) fn mount_volume(
        &mut self,
        node: &NodeName,
        uuid: &Uuid,
        mounts: &[MountPoint],
    ) -> Result<Applied, Failure> {
        let host = self.running(node)?;
        if !is_made(host, uuid) {
            return Ok(stale(format!("{node}: volume"), uuid.to_string(), "none"));
        }
        for mount in mounts {
            if let DirectorySeen::Holds(name) = host.directory(&mount.directory) {
                return Ok(stale(format!("{node}: {}", mount.directory), "empty", name));
            }
        }
        let is_up = |host: &Host, unit: &str| host.runs(unit) && host.units.get(unit).is_some_and(|unit| unit.enabled);
        if mounts.iter().all(|mount| is_up(host, &mount.unit)) {
            return Ok(Applied::AlreadyDone);
        }
        for mount in mounts {
            if !self.running(node)?.has_unit(&mount.unit) {
                return Ok(stale(format!("{node}: {}", mount.unit), "a unit file", "none"));
            }
            self.change_unless_interrupted(node, |host| _ = host.enable(&mount.unit))?;
            self.change_unless_interrupted(node, |host| {
                if !host.runs(&mount.unit) {
                    _ = host.start(&mount.unit);
                }
            })?;
        }
        Ok(Applied::Done)
    }

    pub(crate) fn grow_volume(&mut self, node: &NodeName, disk: &str, uuid: &Uuid) -> Result<Applied, Failure> {
        let host = self.running(node)?;
        if !is_made(host, uuid) {
            return Ok(stale(format!("{node}: volume"), uuid.to_string(), "none"));
        }
        let Some(disk) = host.disk_mut(disk) else { return Ok(Applied::AlreadyDone) };
        let usable = disk.usable_bytes();
        match &mut disk.content {
            DiskContent::Made { bytes, .. } if *bytes < usable => {
                *bytes = usable;
                Ok(Applied::Done)
            }
            DiskContent::Made { .. }
            | DiskContent::Nothing
            | DiskContent::Half
            | DiskContent::Member(_)
            | DiskContent::Others(_) => Ok(Applied::AlreadyDone),
        }
    }
}

/// Whether the volume was completed and its file system is still on a disk.
pub(super) fn is_made(host: &Host, uuid: &Uuid) -> bool {
    let logical = host.group.iter().filter_map(|group| group.logical.as_ref());
    let mut held = host.disks.iter().map(|disk| &disk.content).chain(logical.map(|logical| &logical.content));
    let is_there = held.any(|held| matches!(held, DiskContent::Made { uuid: found, .. } if found == uuid.as_str()));
    is_there && host.volume.as_ref().is_some_and(|note| note.made)
}
