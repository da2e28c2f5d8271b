//! Facts about one host: its machine, its files and units, and what FMP created there.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use serde::{Deserialize, Serialize};

use super::{Fact, HostHealth, PackagesSeen, VolumeSeen};
use crate::{
    Digest, KubeVersion,
    net::Cidr,
    os::Cgroup,
    paths::{key, kubernetes_version, noted_etcd},
    resource::Holding,
};

/// The observed state of one host. All paths are absolute.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Host {
    /// Facts about the machine and its operating system.
    pub facts: HostFacts,
    /// The id of the cluster to which the host belongs, as the host's ledger says.
    pub cluster_id: Fact<String>,
    /// The id that the machine had when the host joined the cluster, from `/var/lib/fmp/machine-id`. It differs from
    /// the current machine id if the disk was copied to another machine.
    pub pinned_machine_id: Fact<String>,
    /// The ledger: everything that FMP created on this host, by resource key, such as `file/etc/…` or
    /// `unit/etcd.service`.
    pub ledger: BTreeMap<String, LedgerEntry>,
    /// The files for which FMP asked, and the files in the ledger.
    pub files: BTreeMap<String, Fact<FileSeen>>,
    /// The units for which FMP asked.
    pub units: BTreeMap<String, Fact<UnitSeen>>,
    /// The certificates for which FMP asked, by the paths of their files. [`place_of_certificate`] gives the key of a further
    /// certificate in the same file.
    pub certificates: BTreeMap<String, Fact<Certificate>>,
    /// Keyed digests of secrets on the host. Within one observation, equal digests of two hosts mean that both hosts
    /// have the same secret.
    pub secrets: BTreeMap<String, Fact<Digest>>,
    /// The container images on the host by reference, each with the digest of its manifest. The fact is `Unknown` while
    /// the container runtime is down.
    pub images: Fact<BTreeMap<String, Digest>>,
    /// Whether etcd's data directory contains the data of a member.
    pub etcd_data: bool,
    /// Whether etcd on this host was ever ready (`/var/lib/fmp/etcd-born`). If so, an empty data directory means that
    /// the member's data was lost.
    pub etcd_born: bool,
    /// The number (epoch) of the newest run that this host knows. It is 0 if the host knows none. The host refuses
    /// commands of older runs. A plan stays valid when this value changes.
    #[serde(default)]
    pub epoch: u64,
    /// FMP's commands that still run on the host. Their names contain the run's epoch and the step, as in
    /// `fmp-7-main-1-files`. A plan stays valid when this value changes.
    pub running: BTreeSet<String>,
    /// The node's part of the pod range, as `/etc/fmp/node.env` contains it.
    pub pod_cidr: Option<Cidr>,
    /// The state of the node's volume. `None` if FMP did not ask for it, because the node has no volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<VolumeSeen>,
    /// The packages of the operating system. `None` if FMP did not ask for them, because it installs no packages.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub packages: Option<PackagesSeen>,
    /// Facts for `fmp doctor`. `None` if FMP did not ask for them. A plan stays valid when this value changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health: Option<HostHealth>,
    /// Other installers that use the same paths as FMP (`kubeadm`, `k3s`, `docker`, …), each with the files that FMP
    /// found.
    pub strangers: BTreeMap<String, String>,
}

/// Facts about a host's machine and operating system. `fmp check` compares them with the profile.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HostFacts {
    /// The host name of the machine.
    pub hostname: String,
    /// The machine id from `/etc/machine-id`: 32 hexadecimal digits.
    pub machine_id: String,
    /// The processor architecture as `uname -m` prints it, such as `x86_64` or `aarch64`.
    pub architecture: String,
    /// The value `ID` of os-release, such as `debian`, `ubuntu`, `astra` or `rocky`.
    pub os_id: String,
    /// The value `VERSION_ID` of os-release, such as `12` or `22.04`. For Astra Linux it is the build, such as
    /// `1.7.5.16`, because all updates of Astra Linux have the same `VERSION_ID`.
    pub os_version: String,
    /// The value `PRETTY_NAME` of os-release.
    pub os_name: String,
    /// The kernel's version as `uname -r` prints it.
    pub kernel: String,
    /// The version of systemd, such as 252.
    pub systemd: u32,
    /// The number of processors that are online.
    pub cpus: u32,
    /// The size of the memory in bytes.
    pub memory_bytes: u64,
    /// The size of the root file system in bytes.
    pub root_bytes: u64,
    /// The free space in the root file system in bytes. A plan stays valid when this value changes.
    pub root_free_bytes: u64,
    /// The host's block devices.
    pub disks: Vec<Disk>,
    /// Which versions of cgroups the host has mounted.
    pub cgroup: Cgroup,
    /// The size of the swap space in bytes.
    pub swap_bytes: u64,
    /// The time of the host's clock minus the time of the observer's clock, in milliseconds. The part that the duration
    /// of the connection may have caused is left out. A plan stays valid when this value changes.
    pub clock_offset_ms: i64,
    /// Whether a time service keeps the host's clock right.
    pub clock_sync: ClockSync,
    /// The paths of programs, by name. Only programs for which FMP asked and that the host has are listed.
    pub programs: BTreeMap<String, String>,
    /// The kernel modules for which FMP asked and that are available.
    pub modules: BTreeSet<String>,
    /// The values of sysctls, by name. Only sysctls for which FMP asked and that the kernel has are listed.
    pub sysctls: BTreeMap<String, String>,
    /// The TCP ports for which FMP asked and that are in use, each with the program that uses it.
    pub listeners: BTreeMap<u16, Listener>,
    /// The IPv4 addresses of the host's network interfaces.
    pub addresses: BTreeSet<Ipv4Addr>,
    /// The prefix lengths of the host's addresses, in bits. An address without a known prefix length is missing here.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub prefixes: BTreeMap<Ipv4Addr, u8>,
    /// The `SELinux` booleans that FMP needs and that are off. The set is empty unless `SELinux` is enforcing.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub selinux_off: BTreeSet<String>,
    /// The name of the active firewall: `firewalld` or `ufw`. `None` if neither is active.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub firewall: Option<String>,
}

/// A block device of a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disk {
    /// The device's kernel name, such as `vda`.
    pub name: String,
    /// The size of the device in bytes.
    pub bytes: u64,
}

/// Whether a time service keeps a host's clock right.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClockSync {
    /// The kernel reports that the clock is synchronised.
    Synchronised,
    /// The kernel reports that the clock is not synchronised.
    Unsynchronised,
    /// The host could not tell.
    Unknown,
}

/// The program that uses a TCP port.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Listener {
    /// The name of the program's systemd unit, or the name of the program if it has no unit.
    pub owner: String,
}

/// An entry of a host's ledger. FMP writes the entry before it creates the resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LedgerEntry {
    /// The kind of the resource: `file`, `unit`, `certificate`, …
    pub kind: String,
    /// The id of the cluster to which the resource belongs.
    pub cluster_id: String,
    /// What was at the resource's place before: `absent`, or the digest of a file.
    pub previous: String,
}

/// The observed state of a file on a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileSeen {
    /// The SHA-256 digest of the file's content. `None` if the file is secret.
    pub digest: Option<Digest>,
    /// The file's permission bits, such as 0o644.
    pub mode: u32,
    /// The file's user and group as numbers, in the form `user:group`.
    pub owner: String,
    /// The file's size in bytes.
    pub bytes: u64,
    /// The file's device, inode, size, mtime and ctime, as `stat` prints them.
    pub stat: String,
    /// The file's content. It is given only if it differs from the wanted content, is not secret and has at most 64
    /// KiB.
    pub text: Option<String>,
}

/// Whether a host is still the machine that joined the cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pin<'a> {
    /// The host is the same machine, or it has not joined a cluster yet. The host also counts as the same machine if
    /// its ids could not be read.
    Same,
    /// The host belongs to a cluster, but the id of the machine that joined is missing.
    Missing,
    /// Another machine joined the cluster: the one with this machine id.
    Other(&'a str),
}

impl Host {
    /// The units that FMP created on this host, as the ledger says. A unit with the same name that is missing in the
    /// ledger may belong to another installation.
    pub fn own_units(&self) -> impl Iterator<Item = (&String, &Fact<UnitSeen>)> {
        self.units.iter().filter(|(unit, _)| self.ledger.contains_key(&key::unit(unit)))
    }

    /// The highest etcd number in this host's ledger. The first etcd is recorded only on hosts that show no other sign of it.
    pub fn noted_etcd(&self) -> Option<u32> {
        self.ledger.keys().filter_map(|key| noted_etcd(key)).max()
    }

    /// The shared values in the host's ledger.
    pub fn noted_values(&self) -> impl Iterator<Item = Holding> {
        self.ledger.keys().filter_map(|entry| key::shared_value(entry))
    }

    /// The certificates in the file at `path`, in their order. Only for a file with trusted authorities does FMP read more than
    /// the first one.
    pub fn certificates_in(&self, path: &str) -> Fact<Vec<&Certificate>> {
        let further = (2..).map_while(|at| self.certificates.get(&place_of_certificate(path, at))?.known());
        match self.certificates.get(path) {
            Some(first) => first.as_ref().map_known(|first| [first].into_iter().chain(further).collect()),
            None => Fact::Unknown("it was not asked".to_owned()),
        }
    }

    /// Whether this host is still the machine that joined the cluster.
    pub fn pin(&self) -> Pin<'_> {
        match (&self.cluster_id, &self.pinned_machine_id) {
            (Fact::Absent | Fact::Unknown(_), _) | (Fact::Known(_), Fact::Unknown(_)) => Pin::Same,
            (Fact::Known(_), _) if self.facts.machine_id.is_empty() => Pin::Same,
            (Fact::Known(_), Fact::Absent) => Pin::Missing,
            (Fact::Known(_), Fact::Known(pinned)) if *pinned == self.facts.machine_id => Pin::Same,
            (Fact::Known(_), Fact::Known(pinned)) => Pin::Other(pinned),
        }
    }
}

/// The key under which a host's certificates contain the certificate at this place in the file at `path`. The first
/// certificate of a file has the place 1.
pub fn place_of_certificate(path: &str, place: usize) -> String {
    if place == 1 { path.to_owned() } else { format!("{path}#{place}") }
}

/// The size in bytes of the largest file that `stamp.sh` records by its digest. Larger files are recorded by `stat`: to
/// compute the digest of a program at each start would take half a second.
const MAX_BYTES_FOR_DIGEST: u64 = 1 << 20;

impl FileSeen {
    /// When the file was last written, in seconds since 1970 by the host's clock.
    pub fn written_at(&self) -> Option<i64> {
        self.stat.split(' ').nth(3)?.split('.').next()?.parse().ok()
    }

    /// The value that `stamp.sh` records for this file at `path`. It is the file's digest, or the output of `stat` if
    /// the file is large or secret.
    pub fn as_stamped(&self, path: &str) -> String {
        let is_key = std::path::Path::new(path).extension().is_some_and(|kind| kind == "key");
        let is_secret = is_key || path.ends_with("/encryption.yaml");
        match self.digest {
            Some(digest) if !is_secret && self.bytes <= MAX_BYTES_FOR_DIGEST => digest.to_string(),
            Some(_) | None => format!("stat:{}", self.stat),
        }
    }
}

/// The observed state of a systemd unit.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct UnitSeen {
    /// The property `ActiveState`: `active`, `inactive`, `failed`, `activating`, … While the unit is activating, a plan
    /// stays valid when this value changes.
    pub active: String,
    /// The property `SubState`.
    pub sub: String,
    /// The property `UnitFileState`: `enabled`, `disabled`, `masked`, …
    pub enabled: String,
    /// The property `NeedDaemonReload`: whether unit files have changed since systemd read them.
    pub needs_reload: bool,
    /// The paths in the property `DropInPaths`, each with the digest of its file.
    pub drop_ins: BTreeMap<String, Digest>,
    /// The property `ConditionResult`. It is false if a condition in the unit file kept the unit from starting.
    pub condition: bool,
    /// The files that the unit read when it started. `None` if the unit has not run without interruption since they
    /// were recorded.
    pub stamp: Option<Stamp>,
}

/// The files that a unit read when it started. Each path has the value that [`FileSeen::as_stamped`] returned for the
/// file at that time.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Stamp(pub BTreeMap<String, String>);

impl UnitSeen {
    /// Whether the unit does not run.
    pub fn is_down(&self) -> bool {
        matches!(self.active.as_str(), "inactive" | "failed")
    }
}

impl Stamp {
    /// The version of `program`, a program of Kubernetes that the unit started. `None` if the unit started no such
    /// program.
    pub fn version_of(&self, program: &str) -> Option<KubeVersion> {
        self.0.keys().find_map(|path| kubernetes_version(path, program))
    }
}

/// The content of a certificate on a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Certificate {
    /// The common name of the certificate's subject.
    pub common_name: String,
    /// The organisations of the certificate's subject, sorted.
    pub organizations: BTreeSet<String>,
    /// The subject alternative names, such as `DNS:…` and `IP:…`.
    pub names: BTreeSet<String>,
    /// Whether a server or a client may use the certificate: `server`, `client`.
    pub usages: BTreeSet<String>,
    /// Whether the certificate belongs to a certificate authority.
    pub authority: bool,
    /// The beginning of the certificate's validity, in seconds since 1970.
    pub not_before: i64,
    /// The end of the certificate's validity, in seconds since 1970.
    pub not_after: i64,
    /// The SHA-256 digest of the certificate's public key (`SubjectPublicKeyInfo`).
    pub key: Digest,
    /// The authority key identifier in hexadecimal digits. It names the key that signed the certificate.
    pub signer: String,
    /// The subject key identifier in hexadecimal digits. The text is empty if the certificate has none.
    pub subject_key: String,
}
