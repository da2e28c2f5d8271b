//! The actions that a step can take. Each action is data and contains everything that is needed to carry it out.
//!
//! Most actions contain the state that they expect to find. The provider compares the current state first, on the host and in
//! the same command as the change. If the current state is already the wanted one, the provider changes nothing. If the
//! current state is neither the expected nor the wanted one, the action is *stale*, and again nothing changes. Restarts,
//! reloads and new certificates have no expected state, so they are always carried out.

use std::{collections::BTreeMap, net::Ipv4Addr, sync::Arc};

use fmp_core::{
    Digest, NodeName,
    os::Manager,
    resource::{
        CertificateRequest, Filesystem, Holding, KeyNumber, MachineRequest, NodeObject, PackageFile, Uuid,
        VirtualMachine,
        lvm::{LogicalVolume, LvmId},
    },
    role::paths::unit::ETCD,
};
use serde::{Deserialize, Serialize};
use strum::EnumDiscriminants;

mod describe;

pub use describe::{Awaits, Change, Description, Disrupts, Place};

/// One change to a machine, a host, etcd or the API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, EnumDiscriminants)]
#[strum_discriminants(
    name(ActionKind),
    doc = "An [`Action`] without its data. FMP records durations for each kind, and limits how many uploads run in parallel.",
    allow(missing_docs, reason = "the variants of `Action` have the same names, and are documented"),
    derive(PartialOrd, Ord, Hash, Serialize, Deserialize),
    serde(rename_all = "kebab-case")
)]
#[serde(rename_all = "kebab-case", tag = "do", deny_unknown_fields)]
pub enum Action {
    /// The environment creates a machine and starts it.
    CreateMachine {
        /// The address of the machine.
        address: Ipv4Addr,
        /// The virtual machine with its disks. None if the machine is a container.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        vm: Option<VirtualMachine>,
    },
    /// The environment starts a machine that is switched off.
    StartMachine,
    /// Creates shared values on a host, or copies them from other hosts.
    EstablishTrust {
        /// The shared values, in order.
        items: Vec<TrustItem>,
    },
    /// Uploads a program to its path on the host.
    Upload {
        /// The name of the program in the bundle.
        name: Arc<str>,
        /// The digest of the program.
        digest: Digest,
        /// The path on the host.
        path: Arc<str>,
        /// The size of the program in bytes.
        bytes: u64,
        /// The file that is expected at the path.
        before: Before,
    },
    /// Writes text files and removes others. Each file is replaced atomically. If one of them belongs to a unit, systemd
    /// reloads its units afterwards.
    WriteFiles {
        /// The files to write, each with its path.
        files: Vec<FileWrite>,
        /// The files to remove: drop-ins that FMP did not write, or files that are no longer wanted.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        remove: Vec<FileRemoval>,
    },
    /// Creates key pairs, has them signed, and stores keys and certificates on the host.
    IssueCertificates {
        /// The certificates to issue, each with its path.
        certificates: Vec<CertificateIssue>,
    },
    /// Enables a unit, and starts the unit if it does not run.
    StartUnit {
        /// The full name of the unit.
        unit: Arc<str>,
    },
    /// Enables and restarts a unit.
    RestartUnit {
        /// The full name of the unit.
        unit: Arc<str>,
        /// The expected state of the unit.
        #[serde(default, skip_serializing_if = "UnitBefore::is_active")]
        before: UnitBefore,
    },
    /// Makes a unit read its configuration again, without a restart.
    ReloadUnit {
        /// The full name of the unit.
        unit: Arc<str>,
    },
    /// Enables a running unit, so that the unit also starts at the next boot.
    EnableUnit {
        /// The full name of the unit.
        unit: Arc<str>,
    },
    /// Starts the etcd member of this main as one of the first members of a new cluster. Only this action and
    /// [`StartEtcdLearner`](Self::StartEtcdLearner) may start etcd with an empty data directory.
    BootstrapEtcd {
        /// The peer URL of each first member.
        members: BTreeMap<NodeName, String>,
    },
    /// Starts a new etcd whose only member has the data of this main. The other members of the earlier etcd are gone, so the
    /// earlier etcd can't get a quorum again.
    ContinueEtcd {
        /// The peer URL of this main's member.
        peer_url: String,
    },
    /// Removes a member from etcd.
    RemoveEtcdMember {
        /// The peer URL of the member.
        peer_url: String,
        /// The id of the member, in hexadecimal. A member that joins again with the same URL gets another id.
        id: String,
        /// Whether the member is expected to answer.
        #[serde(default, skip_serializing_if = "MemberBefore::is_silent")]
        before: MemberBefore,
    },
    /// Adds a member to etcd as a learner, which has no vote. The member does not start yet.
    AddEtcdLearner {
        /// The peer URL of the new member.
        peer_url: String,
    },
    /// Starts a member that was added as a learner, with an empty data directory.
    StartEtcdLearner {
        /// The peer URL of each member, including the new one.
        members: BTreeMap<NodeName, String>,
    },
    /// Makes a learner a voter, after the learner has caught up with the leader.
    PromoteEtcdLearner {
        /// The peer URL of the learner.
        peer_url: String,
    },
    /// Saves the state of etcd on a main, before a change that can't be undone. If the state was saved for such a change only
    /// minutes ago, and neither etcd nor the apiserver has started since, nothing is done.
    SaveEtcd {
        /// The main that saves the state of its member, and keeps it.
        main: NodeName,
        /// The change that comes next.
        before: RiskyChange,
        /// The form in which the state is saved.
        form: SavedForm,
    },
    /// Imports an image archive into the container runtime and pins the image.
    ImportImage {
        /// The full reference of the image.
        reference: Arc<str>,
        /// The digest of the archive in the bundle.
        archive: Digest,
        /// The size of the archive in bytes.
        bytes: u64,
        /// The digest of the image's manifest, if the lock contains it. Without this digest, any image that the runtime
        /// already has under this reference counts as the wanted one.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        manifest: Option<Digest>,
    },
    /// Unpacks an image archive into the folder that the registry of the image storage serves. The tag is written last.
    StoreImage {
        /// The full reference of the image.
        reference: Arc<str>,
        /// The digest of the archive in the bundle.
        archive: Digest,
        /// The size of the archive in bytes.
        bytes: u64,
        /// The digest of the image's manifest.
        manifest: Digest,
        /// The path of the file that links the tag to the manifest.
        path: Arc<str>,
        /// The file that is expected at the path.
        before: Before,
    },
    /// Makes the container runtime pull an image by digest, from the registry in the runtime's hosts file, and pins the image.
    PullImage {
        /// The full reference of the image.
        reference: Arc<str>,
        /// The digest of the image's manifest.
        manifest: Digest,
    },
    /// Installs packages of the operating system, without packages that these only recommend. Units that a package would start
    /// stay off.
    InstallPackages {
        /// The package manager of the host.
        manager: Manager,
        /// The packages. A package that is already installed stays as it is, in any version.
        packages: Vec<PackageInstall>,
        /// The repository or the files that the packages come from.
        from: PackagesFrom,
    },
    /// Updates installed packages of the operating system, and marks the host as waiting for a reboot.
    UpdatePackages {
        /// The package manager of the host.
        manager: Manager,
        /// The new version of each package. A package that was removed, or that has a later version already, stays as it is.
        versions: BTreeMap<Arc<str>, Arc<str>>,
        /// The repository or the files that the packages come from.
        from: PackagesFrom,
    },
    /// Reboots a host, if it still waits for a reboot.
    Reboot {
        /// The full names of the units that the cluster needs back from this host.
        units: Vec<Arc<str>>,
    },
    /// Creates a file system on a disk or on a volume group. Each disk must be empty, or an earlier run must have begun this
    /// very action on it.
    MakeVolume {
        /// The stable name of the disk, or the device of the logical volume.
        disk: Arc<str>,
        /// The type of the file system.
        filesystem: Filesystem,
        /// The id that the file system gets.
        uuid: Uuid,
        /// The disk when the plan was made. None if its machine did not exist yet, or for a volume group, whose disks are in
        /// `group`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        before: Option<DiskBefore>,
        /// The volume group and logical volume to create, if the file system spans several disks.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        group: Option<GroupWrite>,
    },
    /// Mounts a volume, and mounts each data directory from there, now and at every boot. The data directories must be empty.
    MountVolume {
        /// The stable name of the disk, or the device of the logical volume.
        disk: Arc<str>,
        /// The type of the file system.
        filesystem: Filesystem,
        /// The id of the file system.
        uuid: Uuid,
        /// The mount points, in order. The first is that of the volume itself.
        mounts: Vec<MountPoint>,
    },
    /// Grows the file system of a volume to the size of its disk, which has grown, or to that of all disks of its group.
    GrowVolume {
        /// The stable name of the disk, or the device of the logical volume.
        disk: Arc<str>,
        /// The type of the file system.
        filesystem: Filesystem,
        /// The id of the file system.
        uuid: Uuid,
        /// The directory where the file system is mounted.
        directory: Arc<str>,
        /// The size of the disk, or of all disks together, in bytes.
        bytes: u64,
        /// The volume group with all its wanted disks, if the file system spans several disks.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        group: Option<GroupWrite>,
    },
    /// Cordons a node, so that it gets no new pods, and marks the Node with [`CORDONED`](fmp_core::resource::CORDONED).
    CordonNode {
        /// The name of the Node.
        node: NodeName,
    },
    /// Evicts the pods of a cordoned node, within their disruption budgets. Pods of `DaemonSets` stay.
    DrainNode {
        /// The name of the Node.
        node: NodeName,
        /// Which pods may be evicted.
        evict: Evict,
    },
    /// Uncordons a node that FMP cordoned, so that it gets new pods again.
    UncordonNode {
        /// The name of the Node.
        node: NodeName,
    },
    /// Stops units and disables them, so that they don't start at the next boot.
    StopUnits {
        /// The full names of the units, in order.
        units: Vec<Arc<str>>,
    },
    /// Deletes a Node object from the API.
    DeleteNode {
        /// The name of the Node.
        node: NodeName,
    },
    /// Deletes certificates and shared values, together with their keys. The action contains no digests to compare, since FMP
    /// never takes a digest of a secret. Only files in the host's ledger are deleted.
    DeleteKeys {
        /// The paths of the certificates.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        certificates: Vec<Arc<str>>,
        /// The shared values.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        shared: Vec<Holding>,
    },
    /// Creates a Node object, or updates the fields that FMP owns.
    ApplyNode {
        /// The name of the Node.
        node: NodeName,
        /// The fields that FMP owns.
        object: NodeObject,
    },
    /// Deletes an object that FMP applied and that is no longer wanted.
    DeleteObject {
        /// `Kind/namespace/name`.
        key: String,
        /// The digest of the manifest that the object was made from. The object has this digest in an annotation.
        before: String,
    },
    /// Applies one object with server-side apply, as FMP's field manager.
    ApplyObject {
        /// `Kind/namespace/name`.
        key: String,
        /// The digest of the object's manifest, which is in the plan's texts.
        manifest: Digest,
        /// The fields that FMP takes over from other field managers. If another manager owns any other field of the manifest,
        /// the action is stale.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        taking: Vec<String>,
    },
    /// Writes every Secret again, so that API servers encrypt it with the key that they use now.
    EncryptSecrets {
        /// The number of this key.
        key: KeyNumber,
    },
    /// Removes replaced authorities from those that extensions of the API, such as metrics-server, trust.
    ForgetAuthorities {
        /// The number of authorities that are left for certificates of clients.
        kubernetes: usize,
        /// The number of authorities that are left for certificates of API servers.
        front_proxy: usize,
    },
    /// Waits until the pods of a workload are ready. It changes nothing.
    AwaitRollout {
        /// `Kind/namespace/name`.
        key: String,
    },
    /// A hypervisor creates a virtual machine and boots it, or finishes the one that an earlier run began. No disk is replaced.
    ProvisionMachine {
        /// The machine.
        request: Box<MachineRequest>,
    },
}

/// How many bytes larger than its file system a disk must be before the file system grows. A file system is always a little
/// smaller than its disk, since its size is rounded down to whole groups of blocks. A smaller gain is not worth a step.
pub const GROWTH_BYTES: u64 = 64 << 20;

/// A package to install.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PackageInstall {
    /// The name of the package.
    pub name: Arc<str>,
    /// The full names of the units that the package would start. These units start neither now nor at the next boot.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub quiet: Vec<Arc<str>>,
}

/// Where the packages of an action come from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PackagesFrom {
    /// The package repository of the host. The host gets the repository's version and all dependencies.
    Repository,
    /// Files of the bundle: the packages and those of their dependencies that the host does not have yet. No repository is
    /// used.
    Bundle(Vec<PackageFile>),
}

impl PackagesFrom {
    /// The word for this source in files and on hosts.
    pub const fn as_str(&self) -> &'static str {
        match self {
            Self::Repository => "repository",
            Self::Bundle(_) => "bundle",
        }
    }

    /// The package files from the bundle. Empty if the packages come from a repository.
    pub fn files(&self) -> &[PackageFile] {
        match self {
            Self::Repository => &[],
            Self::Bundle(files) => files,
        }
    }
}

/// The wanted state of a volume group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GroupWrite {
    /// The names of the group and of its only logical volume, which uses all space of the group.
    pub logical: LogicalVolume,
    /// All disks of the group.
    pub disks: Vec<MemberWrite>,
}

/// A disk that is wholly used by a volume group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MemberWrite {
    /// The stable name of the disk.
    pub disk: Arc<str>,
    /// The id of the disk within LVM: the present id, or the one that the disk gets.
    pub id: LvmId,
    /// The disk when the plan was made. None if its machine did not exist yet, or if the disk already belongs to the group.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<DiskBefore>,
}

/// The size and identity of a disk when the plan was made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DiskBefore {
    /// The size of the disk in bytes.
    pub bytes: u64,
    /// The world-wide id or serial number of the disk. Empty if the disk has neither.
    pub identity: String,
}

/// A change that can't be undone without the state of etcd from before.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum RiskyChange {
    /// Kubernetes or etcd starts in another version.
    Upgrade,
    /// etcd gets or loses a member.
    Members,
}

impl RiskyChange {
    /// The path of the snapshot on the main. A later snapshot for the same kind of change replaces it.
    pub const fn snapshot(self) -> &'static str {
        match self {
            Self::Upgrade => "/var/lib/fmp/snapshots/upgrade.db",
            Self::Members => "/var/lib/fmp/snapshots/members.db",
        }
    }
}

/// The form in which the state of etcd is saved.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SavedForm {
    /// An encrypted backup, as the main's timer makes it. If the main can't make one, it takes a snapshot instead.
    Backup,
    /// A snapshot that only root can read, at [`RiskyChange::snapshot`].
    Snapshot,
}

/// Whether an etcd member that will be removed is expected to answer.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum MemberBefore {
    /// The member has lost its data, or its unit no longer starts. Such a member need not learn of its removal.
    #[default]
    Silent,
    /// The member answers, so it learns of its removal and stops by itself. If the member no longer answers when the step
    /// begins, the step is stale: a member that can't learn of its removal has to be stopped first.
    Answering,
}

impl MemberBefore {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde gives what may be left out by reference")]
    const fn is_silent(&self) -> bool {
        matches!(self, Self::Silent)
    }
}

/// The expected state of a unit that will be restarted.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UnitBefore {
    /// The unit may be active. The safety rules have permitted the interruption.
    #[default]
    Active,
    /// The unit is still starting, so its restart interrupts nothing and the safety rules did not check it. If the unit has
    /// become active when the step begins, the step is stale, since other programs may need the unit by then.
    Starting,
}

impl UnitBefore {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde gives what may be left out by reference")]
    const fn is_active(&self) -> bool {
        matches!(self, Self::Active)
    }
}

/// A mount unit and its directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MountPoint {
    /// The full name of the unit.
    pub unit: Arc<str>,
    /// The absolute path of the directory.
    pub directory: Arc<str>,
}

/// Which pods a drain may evict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Evict {
    /// Pods that a controller replaces on another node, and that have no data in an `emptyDir`.
    Replaceable,
    /// All pods, even if no controller replaces them or if they have data in an `emptyDir`. A consent in `cluster.toml` allows
    /// the loss.
    All,
}

/// The file that a step expects at a path.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Before {
    /// There is no file.
    Absent,
    /// There is a file with this digest.
    Digest(Digest),
}

/// A text file to write. Its owner is root.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileWrite {
    /// The absolute path of the file.
    pub path: Arc<str>,
    /// The permission bits of the file.
    pub mode: u32,
    /// The digest of the content, which is in the plan's texts.
    pub content: Digest,
    /// The file that is expected at the path.
    pub before: Before,
}

/// A file to remove from a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileRemoval {
    /// The absolute path of the file.
    pub path: Arc<str>,
    /// The digest of the file that is expected at the path.
    pub before: Digest,
}

/// A shared value that a host gets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TrustItem {
    /// Which shared value.
    pub what: Holding,
    /// Whether the host also gets the private part, such as the key of an authority.
    pub private: bool,
    /// Whether the value is created or copied.
    pub from: TrustSource,
}

/// Where a host gets a shared value from.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TrustSource {
    /// The value is created on this host. This happens only once in the life of a cluster.
    Create,
    /// The value is copied from one of these hosts, which all have the same value.
    Copy(Vec<NodeName>),
}

/// A certificate to issue, with a new key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CertificateIssue {
    /// The path of the certificate.
    pub path: Arc<str>,
    /// The path of the private key.
    pub key_path: Arc<str>,
    /// The wanted content of the certificate.
    pub request: CertificateRequest,
    /// The hosts that have the authority's key. Any of them can lend the key for this step.
    pub holders: Vec<NodeName>,
}

impl Action {
    /// The unit that the action starts or restarts, if any.
    pub fn starts(&self) -> Option<&str> {
        match self {
            Self::StartUnit { unit } | Self::RestartUnit { unit, .. } => Some(unit),
            Self::BootstrapEtcd { .. } | Self::ContinueEtcd { .. } | Self::StartEtcdLearner { .. } => Some(ETCD),
            _ => None,
        }
    }

    /// The Node that the action changes through the API, if any.
    pub const fn api_node(&self) -> Option<&NodeName> {
        match self {
            Self::CordonNode { node }
            | Self::DrainNode { node, .. }
            | Self::UncordonNode { node }
            | Self::DeleteNode { node }
            | Self::ApplyNode { node, .. } => Some(node),
            _ => None,
        }
    }
}
