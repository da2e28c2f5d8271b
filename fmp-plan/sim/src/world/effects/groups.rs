//! The effect of steps that create and grow LVM volume groups: joining disks, one logical volume over all of them, and its file
//! system.

use fmp_core::{
    NodeName,
    disk::{Begun, LVM_MEMBER},
    observed::VolumeNote,
    resource::{Filesystem, Uuid},
    role::paths::key,
};
use fmp_exec::{Applied, Failure};
use fmp_plan::action::{GROWTH_BYTES, GroupWrite, MemberWrite};

use super::{stale, volumes::is_made};
use crate::world::{
    World,
    disks::{Disk, DiskContent, Group, LvmVolume, UNUSABLE_BYTES},
    host::Host,
};

impl World {
    pub(crate) fn make_group(
        &mut self,
        node: &NodeName,
        disk: &str,
        (filesystem, uuid): (Filesystem, &Uuid),
        write: &GroupWrite,
    ) -> Result<Applied, Failure> {
        let host = self.running(node)?;
        let ours = |noted: &VolumeNote| noted.disk == disk && noted.uuid == uuid.as_str();
        if let Some(noted) = host.volume.as_ref().filter(|noted| !ours(noted)) {
            return Ok(stale(format!("{node}: volume"), disk, noted.disk.clone()));
        }
        if host.volume.as_ref().is_some_and(|noted| noted.made) {
            let found = if is_made(host, uuid) {
                Applied::AlreadyDone
            } else {
                stale(disk.to_owned(), uuid.to_string(), "none")
            };
            return Ok(found);
        }
        if let Some(refused) = obstacle_to_join(node, host, write) {
            return Ok(refused);
        }
        if host.volume.is_none() {
            let begun = VolumeNote { disk: disk.into(), uuid: uuid.to_string(), members: [].into(), made: false };
            host.note(key::VOLUME.to_owned(), "volume", |_| "absent".to_owned());
            self.change_unless_interrupted(node, |host| host.volume = Some(begun))?;
        }
        self.join(node, write)?;
        self.change_unless_interrupted(node, |host| {
            let Some(group) = &mut host.group else { return };
            let bytes = group.unused_bytes();
            let name = write.logical.volume.to_string();
            group.logical.get_or_insert(LvmVolume { name, bytes, content: DiskContent::Nothing });
        })?;
        for content in [DiskContent::Half, DiskContent::Nothing] {
            // The first change only begins the file system. The second change completes it.
            self.change_unless_interrupted(node, |host| {
                let Some(logical) = host.group.as_mut().and_then(|group| group.logical.as_mut()) else { return };
                let bytes = logical.bytes.saturating_sub(UNUSABLE_BYTES);
                let is_whole = matches!(logical.content, DiskContent::Made { .. });
                if content == DiskContent::Half {
                    if !is_whole {
                        logical.content = DiskContent::Half;
                    }
                } else if !is_whole {
                    logical.content = DiskContent::Made { filesystem, uuid: uuid.to_string(), bytes };
                }
            })?;
        }
        self.change_unless_interrupted(node, |host| host.volume.iter_mut().for_each(|noted| noted.made = true))?;
        Ok(Applied::Done)
    }

    pub(crate) fn grow_group(&mut self, node: &NodeName, uuid: &Uuid, write: &GroupWrite) -> Result<Applied, Failure> {
        let host = self.running(node)?;
        if !is_made(host, uuid) {
            return Ok(stale(format!("{node}: volume"), uuid.to_string(), "none"));
        }
        if let Some(refused) = obstacle_to_join(node, host, write) {
            return Ok(refused);
        }
        if is_whole(host, write) {
            return Ok(Applied::AlreadyDone);
        }
        self.join(node, write)?;
        for member in &write.disks {
            self.change_unless_interrupted(node, |host| {
                let usable = host.disk(&member.disk).map(Disk::usable_bytes);
                if let (Some(usable), Some(group)) = (usable, &mut host.group) {
                    group.members.insert(member.id.to_string(), usable);
                }
            })?;
        }
        self.change_unless_interrupted(node, |host| {
            let Some(group) = &mut host.group else { return };
            let free = group.unused_bytes();
            group.logical.iter_mut().for_each(|logical| logical.bytes += free);
        })?;
        self.change_unless_interrupted(node, |host| {
            let logical = host.group.as_mut().and_then(|group| group.logical.as_mut());
            if let Some(LvmVolume { bytes: all, content: DiskContent::Made { bytes, .. }, .. }) = logical {
                *bytes = all.saturating_sub(UNUSABLE_BYTES);
            }
        })?;
        Ok(Applied::Done)
    }

    /// Makes every disk of `write` a physical volume, and adds all of them to the volume group.
    fn join(&mut self, node: &NodeName, write: &GroupWrite) -> Result<(), Failure> {
        let outside = |host: &Host| {
            let is_in = |id: &str| host.group.as_ref().is_some_and(|group| group.members.contains_key(id));
            write.disks.iter().filter(|member| !is_in(member.id.as_str())).cloned().collect::<Vec<MemberWrite>>()
        };
        let joining = outside(self.running(node)?);
        self.change_unless_interrupted(node, |host| {
            let members = joining.iter().map(|member| (member.disk.to_string(), member.id.to_string()));
            host.volume.iter_mut().for_each(|noted| noted.members.extend(members.clone()));
        })?;
        for member in &joining {
            let made = DiskContent::Member(member.id.to_string());
            let set = |content: DiskContent, made: DiskContent| {
                move |host: &mut Host| {
                    if let Some(disk) = host.disk_mut(&member.disk)
                        && disk.content != made
                    {
                        disk.content = content;
                    }
                }
            };
            self.change_unless_interrupted(node, set(DiskContent::Half, made.clone()))?;
            self.change_unless_interrupted(node, set(made.clone(), made))?;
        }
        self.change_unless_interrupted(node, |host| {
            let all: Vec<(String, u64)> = joining
                .iter()
                .filter_map(|member| Some((member.id.to_string(), host.disk(&member.disk)?.usable_bytes())))
                .collect();
            let name = write.logical.group.to_string();
            let group = host.group.get_or_insert_with(|| Group { name, members: [].into(), logical: None });
            group.members.extend(all);
        })
    }
}

/// The reason why the disks can't be joined. `None` if they can.
fn obstacle_to_join(node: &NodeName, host: &Host, write: &GroupWrite) -> Option<Applied> {
    let noted = |id: &str| host.volume.as_ref().is_some_and(|noted| noted.members.values().any(|own| own == id));
    let group = host.group.as_ref().filter(|group| group.name == *write.logical.group);
    if let Some(theirs) = group.and_then(|group| group.members.keys().find(|id| !noted(id))) {
        return Some(stale(format!("{node}: {}", write.logical.group), "a group of ours", theirs.clone()));
    }
    for member in &write.disks {
        let is_in = group.is_some_and(|group| group.members.contains_key(member.id.as_str()));
        let what = || format!("{node}: {}", member.disk);
        let Some(disk) = host.disk(&member.disk) else { return Some(stale(what(), "a disk", "none")) };
        if is_in {
            continue;
        }
        let before = member.before.as_ref();
        if before.is_some_and(|before| before.bytes != disk.bytes || before.identity != disk.identity) {
            return Some(stale(what(), "the disk that was seen", "another one"));
        }
        let begun = noted(member.id.as_str()).then_some(Begun { kind: LVM_MEMBER, id: member.id.as_str() });
        if let Some(why) = disk.formatting_problem(begun) {
            return Some(stale(what(), "a disk that may be formatted", why.to_string()));
        }
    }
    None
}

/// Whether the volume group already uses all space of its disks.
fn is_whole(host: &Host, write: &GroupWrite) -> bool {
    let Some(group) = &host.group else { return true };
    let used = write.disks.iter().all(|member| {
        let bytes = host.disk(&member.disk).map_or(0, |disk| disk.bytes);
        group.members.get(member.id.as_str()).is_some_and(|used| bytes < used + GROWTH_BYTES)
    });
    let filled = group.logical.as_ref().is_none_or(|logical| match &logical.content {
        DiskContent::Made { bytes, .. } => logical.bytes < bytes + GROWTH_BYTES,
        DiskContent::Nothing | DiskContent::Half | DiskContent::Member(_) | DiskContent::Others(_) => true,
    });
    used && filled && group.unused_bytes() < GROWTH_BYTES
}
