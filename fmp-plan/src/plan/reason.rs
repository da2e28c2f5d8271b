//! The reasons why a resource changes or waits, as data. The module [`render`](crate::render) contains the words for them.

use fmp_core::{Digest, resource::Filesystem};
use serde::{Deserialize, Serialize};

/// The reason why a resource changes, or the condition that it waits for.
///
/// Later versions of FMP may add reasons.
#[derive(Debug, Clone, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "reason", deny_unknown_fields)]
#[non_exhaustive]
#[expect(missing_docs, reason = "each variant says what its fields are")]
pub enum Reason {
    /// A reason as text. It comes from a plan's file of format 1, or has no type of its own.
    Words { words: String },

    /// The content of a file differs. Both contents are given by their digests.
    Content { found: Digest, wanted: Digest },
    /// The permission bits of a file differ.
    Mode { found: u32, wanted: u32 },

    /// A property of a certificate or of a Node, such as `common name` or `pod range`, has another value.
    Property { name: String, found: String, wanted: String },
    /// A certificate lacks its private key.
    KeyMissing,
    /// A certificate expires within this number of days.
    Expires { days: u32 },

    /// A machine is switched off.
    Off,
    /// The ledger of a host does not say on which machine it began.
    LedgerUnpinned,
    /// The ledger of a host began on another machine, which has this machine id.
    LedgerOfMachine { machine_id: String },

    /// A unit is in this state instead of `active`.
    NotActive { state: String },
    /// A unit is in this state instead of `enabled`.
    NotEnabled { state: String },
    /// systemd has not read the changed files of a unit.
    NotReloaded,
    /// A unit has a drop-in that FMP did not write.
    DropIn { path: String },
    /// This plan changes a file that a unit reads.
    InputChanges { path: String },
    /// A file that a unit reads has changed since the unit started.
    InputChanged { path: String },
    /// A unit was started without a file that it should read.
    InputMissed { path: String },
    /// A unit was started with a drop-in that no longer exists.
    InputGone { path: String },
    /// It is unknown which files a unit read at its start.
    InputsUnknown,
    /// The Node of a host was deleted. The unit writes to this Node when it starts, so it has to restart.
    NodeDeleted,
    /// The Node of a host was deleted, perhaps because all of etcd was lost. A client of the API then asks for changes after a
    /// revision that the new etcd has not reached, and gets none until it restarts.
    EtcdMayBeNew,

    /// The container runtime has another image under this name. `found` is the digest of its manifest.
    OtherImage { found: Digest },
    /// The container runtime can't say which images it has.
    ImagesUnknown { why: String },
    /// A tag in the image storage does not point to this manifest.
    OtherTag { wanted: Digest },

    /// The installation of a package was interrupted. `state` is the package manager's word for its present state, if there is
    /// one.
    InstallationCutOff { state: Option<String> },

    /// A package of the operating system has an update to this version.
    PackageUpdate { package: String, version: String },
    /// The operating system asks for a reboot.
    RebootRequired,
    /// The node gets another release of containerd 2, which must not start beneath running pods.
    NewRuntime,

    /// A file system has to be made on a disk, or on a logical volume over several disks. `bytes` is the size of these disks.
    NewVolume { filesystem: Filesystem, disk: String, over: Vec<String>, bytes: Option<u64> },
    /// The file of a unit that mounts a volume differs.
    MountUnit { path: String },
    /// A volume is not mounted at these directories.
    NotMounted { directories: Vec<String> },
    /// A disk is larger than the part of it that is used. `disk` is None if the volume has only one disk.
    DiskGrew { disk: Option<String>, bytes: u64 },
    /// A disk has to be added to a volume group.
    DiskJoins { disk: String, bytes: u64 },
    /// A volume group has space that no logical volume uses.
    SpaceUnused { bytes: u64 },
    /// A logical volume is larger than its file system.
    LogicalVolumeGrew { bytes: u64 },

    /// A member of etcd is a learner.
    Learner,
    /// A member is one of etcd's first members, and has never started.
    FirstMember,
    /// A member was added to etcd, but has never started.
    NeverStarted,
    /// etcd has no member for this main.
    NoMember,
    /// A member's data directory is empty.
    DataWiped,
    /// The cluster's etcd is lost, and this consent allows an empty one.
    EtcdGivenUp { consent: String },
    /// Most members of etcd are lost, and this consent allows etcd to continue with the data of one main.
    ChangesGivenUp { consent: String },

    /// Another version of Kubernetes or etcd starts after this step.
    BeforeUpgrade,
    /// etcd gets or loses a member after this step.
    BeforeMembers,

    /// A label of a Node has another value, is missing, or is no longer wanted.
    Label { label: String, found: Option<String>, wanted: Option<String> },
    /// A taint of a Node is missing. `found` is a taint with another value that stands in its place.
    Taint { taint: String, found: Option<String> },
    /// FMP cordoned a node and did not uncordon it.
    StillCordoned,
    /// An object was made from another manifest, but no field shows a difference.
    Manifest,
    /// A field of an object differs. The value `…` stands for a text that is too long for a line. `taken` says whether another
    /// field manager owns the field. `others` are field managers that may also own it.
    Field { path: String, found: Option<String>, wanted: Option<String>, taken: bool, others: Vec<String> },
    /// This number of further fields of an object differ.
    MoreFields { count: usize },
}

impl Reason {
    /// Makes a reason from a text, for reasons that have no type of their own.
    pub(crate) fn words(words: impl Into<String>) -> Self {
        Self::Words { words: words.into() }
    }
}
