//! Profiles: requirements for a cluster and its hosts, and settings of the programs on the hosts.
//!
//! Profiles are data. A new edition of the requirements is a new file under `data/` or a file of the user, and needs no
//! change of code. The module `check` compares hosts with a profile. The main type is [`Profile`].

mod changes;
mod load;
mod rules;
mod settings;

use std::collections::BTreeMap;

pub use changes::{Value, values};
pub use load::{ProfileError, Profiles};
pub use rules::{
    HostRules, KernelIs, KernelVersion, KubeMinor, PackageManager, Ports, PortsRule, Swap, SysctlRule, System,
    TimeService, VersionRule,
};
use serde::{Deserialize, Serialize};
pub use settings::{CgroupDriver, Directories, Reserved, ReservedByRole, Settings, Snapshotter};
use strum::{VariantArray, VariantNames};

use crate::{Digest, node::Role};

/// The number of bytes in one GB of disk.
pub(crate) const DISK_GB: u64 = 1_000_000_000;

/// One edition of the requirements for a cluster, with the settings of its programs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Profile {
    /// The profile's name, such as `fmp-23.12`, or the path of its file.
    #[serde(skip_deserializing)]
    pub name: String,
    /// The title of the profile.
    pub title: String,
    /// The requirements of the platform that this profile relaxes, in words. `fmp check` prints them.
    #[serde(default)]
    pub relaxes: Vec<String>,
    /// The minor versions of Kubernetes that the profile allows, in ascending order.
    pub kubernetes: Vec<KubeMinor>,
    /// The first version of the platform that the profile allows, such as `23.12`. If `None`, it allows all. No host depends on it, so
    /// it does not count for the digest.
    #[serde(default, skip_serializing)]
    pub platform: Option<String>,
    /// The operating systems that the profile allows.
    pub systems: Vec<System>,
    /// The requirements for machines, by the kind of machines.
    pub machines: BTreeMap<Machines, Fleet>,
    /// The requirements for disks.
    pub storage: Storage,
    /// The requirements for every host.
    pub host: HostRules,
    /// The settings of the programs on hosts.
    pub settings: Settings,
    /// The profile that applies to virtual machines while containers share the computer's kernel. If `None`, this
    /// profile applies to both.
    #[serde(skip)]
    pub vm: Option<Box<Self>>,
    /// The digest of the profile's content, without `vm`. Comments and the order of keys don't change it.
    #[serde(skip, default = "unread")]
    pub digest: Digest,
}

/// The value of [`Profile::digest`] until the profile is read completely.
const fn unread() -> Digest {
    Digest::from_bytes([0; 32])
}

/// Whether machines are virtual or physical. Profiles can have different requirements for each.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[derive(VariantArray, VariantNames, strum::Display)]
#[strum(serialize_all = "kebab-case")]
pub enum Machines {
    /// Virtual machines, and containers on the operator's computer.
    Virtual,
    /// Physical machines.
    BareMetal,
}

/// The requirements for the machines of a cluster, by role.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Fleet {
    /// The requirements for main nodes.
    pub main: Size,
    /// The requirements for work nodes.
    pub work: Size,
    /// The requirements for the machine that stores images, if there is one. Its `count` is ignored.
    #[serde(default = "Size::of_image_storage", skip_serializing_if = "Size::is_of_image_storage")]
    pub images: Size,
}

/// The smallest allowed number and size of the machines of one role.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Size {
    /// The smallest number of machines.
    pub count: u32,
    /// The smallest number of processors in each machine.
    pub cpus: u32,
    /// The smallest memory of each machine, in GB of 2^30 bytes.
    pub memory_gb: u32,
    /// The smallest total size of all disks of each machine, in GB of 10^9 bytes.
    pub disk_gb: u32,
}

/// The requirements for disks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Storage {
    /// The smallest allowed root file system of any node, in GB of 10^9 bytes. It contains programs, images and logs.
    pub root_gb: u32,
    /// The smallest allowed root file system of a work node that has no separate disks for its data, in GB of 10^9
    /// bytes.
    pub root_enough_gb: u32,
}

impl Size {
    /// The requirements for the machine that stores images, if the profile names none.
    const fn of_image_storage() -> Self {
        Self { count: 0, cpus: 1, memory_gb: 1, disk_gb: 40 }
    }

    fn is_of_image_storage(&self) -> bool {
        *self == Self::of_image_storage()
    }
}

impl Profile {
    /// The requirements for machines of `role`. `machines` says whether they are virtual.
    ///
    /// # Panics
    /// Never, because a profile that was read has requirements for both kinds of machines.
    pub fn size(&self, machines: Machines, role: Role) -> &Size {
        let fleet = self.machines.get(&machines).expect("a profile has both kinds of machines");
        match role {
            Role::Main => &fleet.main,
            Role::Work => &fleet.work,
            Role::Images => &fleet.images,
        }
    }

    /// Whether the profile allows Kubernetes 1.`minor`.
    pub fn allows(&self, minor: u16) -> bool {
        self.kubernetes.contains(&KubeMinor(minor))
    }
}

impl Machines {
    /// The word for this kind of machines in `cluster.toml` and in profiles.
    pub const fn as_str(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }
}
