//! What the root file system of a host stands on, and the free space there.

use serde::{Deserialize, Serialize};

/// A root file system of the kind ext4 or XFS. Both can grow while they are in use.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RootSeen {
    /// The kind of the file system: `ext4` or `xfs`.
    pub filesystem: String,
    /// The path of its device.
    pub device: String,
    /// The logical volume, if the device is a plain one: not thin, striped or mirrored, and without snapshots.
    pub volume: Option<RootVolume>,
    /// The partition that holds the file system or its logical volume, if it is the last one of its disk.
    pub partition: Option<LastPartition>,
    /// Whether `/var/lib` is on another file system. Then a larger root gives images and pods no room.
    #[serde(default)]
    pub is_data_elsewhere: bool,
}

/// The logical volume of a root file system.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct RootVolume {
    /// Its name in the form `GROUP/VOLUME`.
    pub name: String,
    /// Its size in bytes.
    pub bytes: u64,
    /// The space of its volume group that belongs to no logical volume, in bytes.
    pub free_bytes: u64,
}

/// The last partition of a disk.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct LastPartition {
    /// The path of its device, such as `/dev/sda3`.
    pub device: String,
    /// The path of its disk, such as `/dev/sda`.
    pub disk: String,
    /// Its number on the disk.
    pub number: u32,
    /// The space of the disk after it, in bytes.
    pub free_bytes: u64,
}

impl RootSeen {
    /// Reads the output of [`ROOT_FACTS`](crate::role::ROOT_FACTS): pairs of a name and a value. Returns `None` if the host has
    /// described no file system.
    pub fn read(facts: &[(&str, &str)]) -> Option<Self> {
        let values = |word: &'static str| facts.iter().filter(move |(key, _)| *key == word).map(|(_, value)| *value);
        let first = |word| values(word).next();
        let volume = || {
            let (bytes, free_bytes) = (first("volume-bytes")?.parse().ok()?, first("group-free")?.parse().ok()?);
            Some(RootVolume { name: first("volume")?.to_owned(), bytes, free_bytes })
        };
        let partition = |line: &str| {
            let [device, disk, number, free] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
            let (number, free_bytes) = (number.parse().ok()?, free.parse().ok()?);
            Some(LastPartition { device: device.to_owned(), disk: disk.to_owned(), number, free_bytes })
        };
        Some(Self {
            filesystem: first("filesystem")?.to_owned(),
            device: first("device")?.to_owned(),
            volume: volume(),
            is_data_elsewhere: first("data").is_some(),
            partition: values("partition").filter_map(partition).max_by_key(|partition| partition.free_bytes),
        })
    }
}
