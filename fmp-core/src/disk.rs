//! Decides whether a disk may be formatted.
//!
//! FMP writes to a disk only if the disk is empty, or if an earlier run began to set it up and was interrupted. FMP never wipes a
//! disk, and a disk that can't be read does not count as empty. The planner, the simulator and the program
//! [`fmp-host`](crate::host_program) on hosts all ask this module, so they always agree. The module has all reasons for a refusal
//! and their words.

use std::{collections::BTreeSet, fmt, str::FromStr as _};

use crate::{
    NodeName,
    observed::{DiskSeen, DiskTrait},
    resource::lvm::LogicalVolume,
};

/// The signature of a physical volume of LVM.
pub const LVM_MEMBER: &str = "LVM2_member";

/// The work that an earlier run began on a disk, and that the ledger names: a file system, or a physical volume of LVM.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Begun<'a> {
    /// The signature that the run was to write, such as `ext4` or [`LVM_MEMBER`].
    pub kind: &'a str,
    /// The id that the run was to write.
    pub id: &'a str,
}

/// Why FMP does not write to a disk or volume group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Refused {
    /// The host has no disk of that name.
    Missing,
    /// The disk can't be looked at, for this reason.
    Unseen(String),
    /// The device is not a free whole disk, because of this trait.
    Is(DiskTrait),
    /// The disk, or a part of the disk, is mounted at this path.
    Mounted(String),
    /// The disk holds these signatures: file systems, partition tables and the like.
    Holds(BTreeSet<String>),
    /// The disk has no known signature, but its first or last 16 MiB are not all zeros.
    NotBlank,
    /// The disk's own id has only zeros, so other disks may have the same id.
    NoIdentity(String),
    /// These devices of the same host have the disk's id: they are several ways to one disk, or the id was copied.
    Twins(BTreeSet<String>),
    /// This other node sees a disk with the same id: both nodes see one disk, or the id was copied.
    SeenOn(NodeName),
    /// The ledger says that the node's volume is on this other disk.
    MadeOn(String),
    /// The ledger says that the volume's file system has this other id: the cluster or the node had another name at
    /// that time.
    MadeAs(String),
    /// The volume was finished with this other kind of file system.
    MadeWith(String),
    /// The disk belongs to the volume, but `cluster.toml` no longer names the disk.
    LeftOut,
    /// The host has a volume group of the wanted name with a disk that no ledger names.
    GroupOfOthers {
        /// The device where LVM finds the disk.
        device: String,
        /// The id of the disk within LVM.
        id: String,
    },
    /// An earlier run left the volume group half made, and the group has this logical volume that does not belong
    /// there.
    HasVolume(String),
    /// This disk of the volume group is missing.
    Incomplete(String),
    /// The logical volume exists but is not active, so the kernel does not know it.
    Inactive(LogicalVolume),
    /// The volume was finished once, but the disk now holds this instead.
    Lost(String),
    /// The disk is smaller than the file system on the disk.
    Shrunk {
        /// The size of the disk, in bytes.
        disk: u64,
        /// The size of the file system, in bytes.
        filesystem: u64,
    },
}

impl fmt::Display for Refused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const WIPE: &str = "if nothing on it is needed, empty it by hand (`wipefs --all`, then `blkdiscard --zeroout`)";
        // The host's ledger names the disk of its volume even after the node has left. Only reinstalling the operating system
        // removes this entry.
        const ANEW: &str = "retire the node and let it join again with its system installed anew";
        match self {
            Self::Missing => f.write_str("there is no such disk: attach it, or name another one"),
            Self::Unseen(why) => write!(f, "it can't be looked at: {why}"),
            Self::Is(what) => f.write_str(advice_for_trait(*what)),
            Self::Mounted(place) => write!(f, "it is mounted at {place}: unmount it, and {WIPE}"),
            Self::Holds(what) => {
                write!(f, "it holds {}: {WIPE}", what.iter().map(String::as_str).collect::<Vec<_>>().join(", "))
            }
            Self::NotBlank => write!(f, "its first or last 16 MiB are not empty: {WIPE}"),
            Self::NoIdentity(id) => write!(f, "its own id is {id}, as that of others may be: give it a serial number"),
            Self::Twins(devices) => {
                let devices = devices.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
                write!(f, "{devices} of the same host has the same id: several ways to one disk are not supported")
            }
            Self::SeenOn(node) => {
                write!(f, "{node} sees a disk with the same id: a disk that two machines see is written by both")
            }
            Self::MadeOn(disk) => {
                write!(f, "this node's volume is on {disk}: name that one, or {ANEW}")
            }
            Self::MadeAs(uuid) => {
                write!(f, "its file system was made as {uuid}, under another name of the cluster: {ANEW}")
            }
            Self::MadeWith(filesystem) => write!(
                f,
                "its file system is {filesystem}, and one with data is never made anew: write `filesystem = \"{filesystem}\"` \
                 under [storage], or {ANEW}, with empty disks"
            ),
            Self::LeftOut => {
                write!(f, "it belongs to this node's volume: name it again, or {ANEW}; data is not moved off a disk")
            }
            Self::GroupOfOthers { device, id } => write!(
                f,
                "there is one of that name with {device} ({id}), which is not ours: write another name as `group` under \
                 [storage]"
            ),
            Self::HasVolume(volume) => {
                write!(f, "`{volume}` is in it besides: remove that by hand if it is not needed")
            }
            Self::Incomplete(disk) => write!(f, "{disk} is missing in it: bring the disk back, or {ANEW}"),
            Self::Inactive(LogicalVolume { group, volume }) => {
                write!(f, "its volume is not active: `lvchange --activate y {group}/{volume}` on the host says why")
            }
            Self::Lost(found) => {
                write!(f, "the volume was made on it, and now it holds {found}: bring the disk back, or {ANEW}")
            }
            Self::Shrunk { disk, filesystem } => {
                write!(f, "it has {disk} bytes and the file system on it {filesystem}: give the disk its size back")
            }
        }
    }
}

/// Says what is wrong with a device that is not a free whole disk, and what a person can do.
const fn advice_for_trait(what: DiskTrait) -> &'static str {
    match what {
        DiskTrait::NoDevice => "it is no block device: name a disk under /dev/disk/by-id",
        DiskTrait::Partition => "it is a partition: name the whole disk",
        DiskTrait::Layer => "it is a layer over other disks (LVM, RAID, multipath): name a disk itself",
        DiskTrait::ReadOnly => "it can't be written: make it writable, or name another one",
        DiskTrait::System => "the system runs from it: name another one",
        DiskTrait::Swap => "it is swapped to: name another one, or end that",
        DiskTrait::Partitioned => "it has partitions: remove them by hand if nothing on them is needed",
        DiskTrait::Held => "something stands on it (LVM, RAID, multipath): name another one, or take that apart",
        DiskTrait::Unreadable => "what it holds can't be read: see the kernel's log",
    }
}

/// Why a disk may not be formatted, or `None` if it may. `begun` is the unfinished work of an earlier run on it.
pub fn formatting_problem(disk: &DiskSeen, begun: Option<Begun<'_>>) -> Option<Refused> {
    device_problem(disk).or_else(|| content_problem(disk, begun))
}

/// Refuses a device that is not a whole disk, is used, or can't be told apart from others.
pub fn device_problem(disk: &DiskSeen) -> Option<Refused> {
    let mounted = || disk.mounted.iter().next().map(|place| Refused::Mounted(place.clone()));
    let identity = || (is_zero(&disk.identity)).then(|| Refused::NoIdentity(disk.identity.clone()));
    let twins = || (!disk.twins.is_empty()).then(|| Refused::Twins(disk.twins.clone()));
    let first = disk.traits.iter().next().map(|what| Refused::Is(*what));
    first.or_else(mounted).or_else(identity).or_else(twins)
}

/// Refuses a disk with any signature except the one that `begun` was about to write. The disk has to be blank only if `begun` is
/// `None`, because interrupted work may have left data without a signature.
pub fn content_problem(disk: &DiskSeen, begun: Option<Begun<'_>>) -> Option<Refused> {
    let is_begun = |found: &str| begun.is_some_and(|begun| disk.uuid == begun.id && found == begun.kind);
    let unexpected: BTreeSet<String> = disk.signatures.iter().filter(|found| !is_begun(found)).cloned().collect();
    if !unexpected.is_empty() {
        return Some(Refused::Holds(unexpected));
    }
    (begun.is_none() && disk.blank != Some(true)).then_some(Refused::NotBlank)
}

/// Whether an id has only zeros, as in `naa.0000000000000000`.
fn is_zero(identity: &str) -> bool {
    let id = identity.rsplit_once('.').map_or(identity, |(_, id)| id);
    let id = id.strip_prefix("0x").unwrap_or(id);
    !id.is_empty() && id.bytes().all(|c| c == b'0')
}

/// Reads the facts about one disk as a host reports them: pairs of a name and a value. Returns `None` if there is no such disk.
///
/// # Errors
/// The value that can't be read.
pub fn read_facts<'a>(facts: &[(&'a str, &'a str)]) -> Result<Option<DiskSeen>, &'a str> {
    let values = |word: &'static str| facts.iter().filter(move |(key, _)| *key == word).map(|(_, value)| *value);
    let first = |word: &'static str| values(word).next();
    let set = |word: &'static str| values(word).map(str::to_owned).collect();
    let Some(device) = first("device") else { return Ok(None) };
    let traits = values("trait").map(|word| DiskTrait::from_str(word).map_err(|_| word));
    Ok(Some(DiskSeen {
        device: device.to_owned(),
        bytes: first("bytes").and_then(|bytes| bytes.parse().ok()).unwrap_or_default(),
        identity: first("identity").unwrap_or_default().to_owned(),
        twins: set("twin"),
        traits: traits.collect::<Result<_, _>>()?,
        signatures: set("signature"),
        uuid: first("uuid").unwrap_or_default().to_owned(),
        mounted: set("mounted"),
        blank: first("blank").map(|word| word == "1"),
        filesystem_bytes: first("filesystem").and_then(|bytes| bytes.parse().ok()),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    const EMPTY: [(&str, &str); 4] = [("device", "sdb"), ("bytes", "1000"), ("identity", "naa.5"), ("blank", "1")];

    fn problem(facts: &[(&str, &str)], begun: Option<Begun<'_>>) -> Option<Refused> {
        let facts = [facts, &EMPTY].concat();
        formatting_problem(&read_facts(&facts).unwrap().unwrap(), begun)
    }

    #[test]
    fn only_an_empty_disk_may_be_formatted() {
        assert_eq!(problem(&[], None), None);
        let holds = |what: &str| Some(Refused::Holds([what.to_owned()].into()));
        assert_eq!(problem(&[("signature", "ext4")], None), holds("ext4"));
        assert_eq!(problem(&[("blank", "0")], None), Some(Refused::NotBlank));
        assert_eq!(problem(&[("trait", "held")], None), Some(Refused::Is(DiskTrait::Held)));
        assert_eq!(problem(&[("mounted", "/mnt")], None), Some(Refused::Mounted("/mnt".to_owned())));
        assert_eq!(problem(&[("twin", "sdc")], None), Some(Refused::Twins(["sdc".to_owned()].into())));
    }

    #[test]
    fn begun_work_may_be_continued_but_nothing_else_is_overwritten() {
        let begun = Some(Begun { kind: "xfs", id: "u" });
        assert_eq!(problem(&[("blank", "0")], begun), None);
        assert_eq!(problem(&[("signature", "xfs"), ("uuid", "u")], begun), None);
        for found in [[("signature", "xfs"), ("uuid", "v")], [("signature", "ext4"), ("uuid", "u")]] {
            assert!(matches!(problem(&found, begun), Some(Refused::Holds(_))), "{found:?}");
        }
    }

    #[test]
    fn an_unknown_fact_is_an_error() {
        assert_eq!(read_facts(&[("device", "sdb"), ("trait", "invisible")]), Err("invisible"));
        assert_eq!(read_facts(&[("directory", "/a")]), Ok(None));
    }
}
