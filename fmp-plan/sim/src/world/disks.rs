//! The disks for volumes of simulated hosts: their content, and where they are mounted.
//!
//! A disk is mounted at a directory while the directory's mount unit runs. Once a volume was created, files below its
//! directories lie on the disk. Files that lay there before would be hidden by the mount.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    Digest, NodeName,
    disk::{self, Begun, LVM_MEMBER, Refused},
    observed::{
        DirectorySeen, DiskSeen, DiskTrait, Fact, GroupSeen, MemberSeen, VolumeGroupSeen, VolumeNote, VolumeSeen,
    },
    resource::Filesystem,
    role::paths::{VOLUME, mount_unit},
};
use fmp_exec::provider::{GroupQuestion, VolumeQuestion};
use serde::{Deserialize, Serialize};

use super::{World, host::Host};

/// The initial size of a disk, in bytes: 500 GB.
const INITIAL_DISK_BYTES: u64 = 500_000_000_000;

/// The bytes of a disk that neither a file system nor LVM uses, because both use whole groups of blocks.
pub(crate) const UNUSABLE_BYTES: u64 = 4 << 20;

/// A disk for a volume, with its stable name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Disk {
    pub(crate) name: String,
    pub(crate) bytes: u64,
    pub(crate) identity: String,
    pub(crate) content: DiskContent,
}

/// The content of a disk or logical volume.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum DiskContent {
    /// Only zeros.
    Nothing,
    /// Data of another owner, with its signature.
    Others(String),
    /// The beginning of a file system whose creation was interrupted. It has no signature yet.
    Half,
    /// A physical volume of LVM, with its id.
    Member(String),
    /// A complete file system.
    Made { filesystem: Filesystem, uuid: String, bytes: u64 },
}

/// An LVM volume group on disks of a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Group {
    pub(crate) name: String,
    /// The bytes that LVM uses of each physical volume, by the physical volume's id.
    pub(crate) members: BTreeMap<String, u64>,
    pub(crate) logical: Option<LvmVolume>,
}

/// A logical volume of LVM.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LvmVolume {
    pub(crate) name: String,
    pub(crate) bytes: u64,
    pub(crate) content: DiskContent,
}

impl Group {
    /// The bytes that no logical volume uses.
    pub(crate) fn unused_bytes(&self) -> u64 {
        let used = self.logical.as_ref().map_or(0, |logical| logical.bytes);
        self.members.values().sum::<u64>().saturating_sub(used)
    }

    /// Returns the volume group that an observation describes.
    pub(crate) fn mirrored(name: &str, seen: &VolumeSeen) -> Option<Self> {
        let group = seen.group.as_ref()?.group.known()?;
        let logical = group.volumes.first_key_value().map(|(name, bytes)| LvmVolume {
            name: name.clone(),
            bytes: *bytes,
            content: seen
                .disk
                .known()
                .map_or(DiskContent::Nothing, |disk| observed_content(disk, seen.note.as_ref(), None)),
        });
        let members = group.members.iter().map(|(id, member)| (id.clone(), member.bytes)).collect();
        Some(Self { name: name.to_owned(), members, logical })
    }
}

/// The content of an observed device. `id` is the id that the device was to get as a physical volume of LVM.
fn observed_content(seen: &DiskSeen, note: Option<&VolumeNote>, id: Option<&str>) -> DiskContent {
    let usable = seen.bytes.saturating_sub(UNUSABLE_BYTES);
    let kind = [Filesystem::Ext4, Filesystem::Xfs].into_iter().find(|kind| seen.signatures.contains(kind.as_str()));
    let ours = note.is_some_and(|note| note.uuid == seen.uuid);
    match (kind, seen.signatures.first(), seen.blank) {
        (Some(filesystem), ..) if ours => {
            let bytes = seen.filesystem_bytes.unwrap_or(usable);
            DiskContent::Made { filesystem, uuid: seen.uuid.clone(), bytes }
        }
        (_, Some(_), _) if id.is_some_and(|id| id == seen.uuid) => DiskContent::Member(seen.uuid.clone()),
        (_, Some(signature), _) => DiskContent::Others(signature.clone()),
        (_, None, Some(true)) => DiskContent::Nothing,
        (_, None, Some(false)) if note.is_none() => DiskContent::Others("something".to_owned()),
        (_, None, Some(false) | None) => DiskContent::Half,
    }
}

impl Disk {
    /// Returns an empty disk named `name`. `machine` is the number of the disk's machine and makes the disk's identity unique.
    pub(crate) fn empty(name: &str, machine: u64) -> Self {
        let identity = format!("naa.{}", &Digest::of(format!("{name} {machine}")).hex()[..16]);
        Self { name: name.to_owned(), bytes: INITIAL_DISK_BYTES, identity, content: DiskContent::Nothing }
    }

    /// Returns the disk that an observation describes.
    pub(crate) fn mirrored(name: String, seen: &DiskSeen, note: Option<&VolumeNote>) -> Self {
        let id = note.and_then(|note| note.members.get(&name)).map(String::as_str);
        let content = observed_content(seen, note, id);
        Self { name, bytes: seen.bytes, identity: seen.identity.clone(), content }
    }

    /// The bytes of the disk that a file system can use.
    pub(crate) const fn usable_bytes(&self) -> u64 {
        self.bytes.saturating_sub(UNUSABLE_BYTES)
    }

    /// Why the disk may not be formatted, by the rule that also applies on real hosts. Returns `None` if it may.
    pub(crate) fn formatting_problem(&self, begun: Option<Begun<'_>>) -> Option<Refused> {
        disk::formatting_problem(&self.seen(BTreeSet::new(), false), begun)
    }

    fn seen(&self, mounted: BTreeSet<String>, is_made: bool) -> DiskSeen {
        let (bytes, identity) = (self.bytes, self.identity.clone());
        DiskSeen { bytes, identity, ..self.content.seen(mounted, is_made) }
    }
}

impl DiskContent {
    /// A device with this content, as an observation reports it.
    fn seen(&self, mounted: BTreeSet<String>, is_made: bool) -> DiskSeen {
        let (signatures, uuid, filesystem) = match self {
            Self::Nothing | Self::Half => (BTreeSet::new(), String::new(), None),
            Self::Others(what) => ([what.clone()].into(), String::new(), None),
            Self::Member(id) => ([LVM_MEMBER.to_owned()].into(), id.clone(), None),
            Self::Made { filesystem, uuid, bytes } => {
                ([filesystem.as_str().to_owned()].into(), uuid.clone(), Some(*bytes))
            }
        };
        DiskSeen {
            device: "sdb".to_owned(),
            bytes: 0,
            identity: String::new(),
            twins: BTreeSet::new(),
            traits: BTreeSet::<DiskTrait>::new(),
            signatures,
            uuid,
            blank: (!is_made).then_some(*self == Self::Nothing),
            filesystem_bytes: filesystem.filter(|_| mounted.contains(VOLUME)),
            mounted,
        }
    }
}

impl Host {
    /// The host's volume, as an observation reports it.
    pub(crate) fn volume_seen(&self, ask: &VolumeQuestion) -> VolumeSeen {
        let directories: BTreeMap<String, DirectorySeen> =
            ask.directories.iter().map(|directory| (directory.to_string(), self.directory(directory))).collect();
        let mounted = directories.iter().filter(|(_, state)| matches!(state, DirectorySeen::Ours(_)));
        let mounted: BTreeSet<String> = mounted.map(|(directory, _)| directory.clone()).collect();
        let is_made = self.volume.as_ref().is_some_and(|note| note.made);
        let (disk, group) = match &ask.group {
            None => (self.disk(&ask.disk).map(|disk| disk.seen(mounted, is_made)), None),
            Some(ask) => {
                let logical = self.group.as_ref().and_then(|group| group.logical.as_ref());
                let seen = logical.map(|logical| DiskSeen {
                    device: "dm-0".to_owned(),
                    bytes: logical.bytes,
                    traits: [DiskTrait::Layer].into(),
                    ..logical.content.seen(mounted, true)
                });
                (seen, Some(self.group_seen(ask)))
            }
        };
        VolumeSeen { disk: disk.map_or(Fact::Absent, Fact::Known), group, note: self.volume.clone(), directories }
    }

    fn group_seen(&self, ask: &GroupQuestion) -> GroupSeen {
        let group = self.group.as_ref().filter(|group| group.name == *ask.name);
        let is_used = |content: &DiskContent| match content {
            DiskContent::Member(id) => {
                group.is_some_and(|group| group.logical.is_some() && group.members.contains_key(id))
            }
            DiskContent::Nothing | DiskContent::Half | DiskContent::Made { .. } | DiskContent::Others(_) => false,
        };
        let seen = |disk: &Disk| {
            let has_name = !matches!(disk.content, DiskContent::Nothing | DiskContent::Half);
            let traits = is_used(&disk.content).then_some(DiskTrait::Held).into_iter().collect();
            DiskSeen { traits, ..disk.seen(BTreeSet::new(), has_name) }
        };
        let disks = ask
            .disks
            .iter()
            .map(|name| (name.to_string(), self.disk(name).map_or(Fact::Absent, |disk| Fact::Known(seen(disk)))));
        let group = group.map(|group| VolumeGroupSeen {
            members: group.members.iter().map(|(id, bytes)| (id.clone(), self.member_seen(id, *bytes))).collect(),
            volumes: group.logical.iter().map(|logical| (logical.name.clone(), logical.bytes)).collect(),
            free_bytes: group.unused_bytes(),
        });
        GroupSeen { disks: disks.collect(), group: group.map_or(Fact::Absent, Fact::Known) }
    }

    /// A physical volume as LVM reports it. If its disk is gone, LVM reports the device as unknown.
    fn member_seen(&self, id: &str, bytes: u64) -> MemberSeen {
        let is_there = self.disks.iter().any(|disk| matches!(&disk.content, DiskContent::Member(own) if own == id));
        MemberSeen { device: if is_there { "/dev/sdb" } else { "[unknown]" }.to_owned(), bytes }
    }

    /// The host's disk with this name.
    pub(crate) fn disk(&self, name: &str) -> Option<&Disk> {
        self.disks.iter().find(|disk| disk.name == name)
    }

    pub(crate) fn disk_mut(&mut self, name: &str) -> Option<&mut Disk> {
        self.disks.iter_mut().find(|disk| disk.name == name)
    }

    /// The state of a directory at which a volume is mounted, or will be mounted.
    pub(crate) fn directory(&self, directory: &str) -> DirectorySeen {
        if self.runs(&mount_unit(directory)) {
            let folder = if directory == VOLUME { "/" } else { directory };
            return DirectorySeen::Ours(folder.to_owned());
        }
        if self.volume.as_ref().is_some_and(|note| note.made) {
            return DirectorySeen::Free;
        }
        let below = format!("{directory}/");
        let first = self.files.range(below.clone()..).next().and_then(|(path, _)| path.strip_prefix(&below));
        let entry = first.map(|rest| rest.split('/').next().unwrap_or(rest).to_owned());
        entry.map_or(DirectorySeen::Free, DirectorySeen::Holds)
    }
}

impl World {
    /// Gives each machine the disks that `cluster.toml` names for its node. Disks that the machine lacks are added empty.
    pub(crate) fn add_missing_disks(&mut self, bays: &BTreeMap<NodeName, BTreeSet<String>>) {
        self.bays.clone_from(bays);
        for (node, names) in bays {
            let Some(host) = self.hosts.get_mut(node) else { continue };
            for name in names {
                if host.disk(name).is_none() {
                    host.disks.push(Disk::empty(name, host.machine));
                }
            }
        }
    }

    /// Writes another owner's data to a host's first disk, as a person does.
    pub fn use_disk(&mut self, node: &NodeName, signature: &str) {
        self.change(node, |host| {
            if let Some(disk) = host.disks.first_mut() {
                disk.content = DiskContent::Others(signature.to_owned());
            }
        });
    }

    /// Empties a host's first disk, as a person does.
    pub fn empty_disk(&mut self, node: &NodeName) {
        self.change(node, |host| {
            if let Some(disk) = host.disks.first_mut() {
                disk.content = DiskContent::Nothing;
            }
        });
    }

    /// Enlarges a host's first disk by `gb` GB of 10^9 bytes.
    pub fn enlarge_disk(&mut self, node: &NodeName, gb: u32) {
        self.change(node, |host| {
            if let Some(disk) = host.disks.first_mut() {
                disk.bytes += u64::from(gb) * 1_000_000_000;
            }
        });
    }
}
