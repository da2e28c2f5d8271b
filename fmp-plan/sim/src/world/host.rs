//! One simulated machine: its disks' contents, which survive a power cut, and its memory, which does not.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use fmp_core::{
    Digest, NodeName,
    observed::{HostFacts, LedgerEntry, PackageSeen, VolumeNote},
    role::paths::{ETCD_BORN, noted_etcd, unit::KUBELET},
};
use serde::{Deserialize, Serialize};

use super::{
    disks::{Disk, Group},
    files::{Content, File},
    health::MachineProblems,
    json::WithJson,
    lease::GrantedLease,
    units::Unit,
};

/// One simulated machine.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own about a machine")]
pub(crate) struct Host {
    pub(crate) main: bool,
    pub(crate) power: Power,
    /// How many times the machine has lost its power. Each loss ends all its processes.
    pub(crate) boots: u32,
    /// The machine's number, which also stands for its host key. It stays the same when the node is renamed.
    pub(crate) machine: u64,
    /// Whether the machine belongs to another owner.
    pub(crate) strange: bool,
    /// The installer that another owner has used on the machine, with a path by which FMP recognises it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) installer: Option<(String, String)>,
    /// Whether the computer that runs FMP can connect to the machine.
    pub(crate) reachable: bool,
    /// The part of the network in which the machine is. Machines reach each other only within the same part.
    pub(crate) part: u8,
    /// Whether the machine's disk is full.
    pub(crate) full: bool,
    /// The machine's clock minus the true time, in seconds.
    pub(crate) clock_off_s: i64,
    pub(crate) facts: HostFacts,
    pub(crate) files: WithJson<BTreeMap<String, File>>,
    /// The period in which all certificates of the machine are valid: its start and end in seconds since 1970.
    valid: (i64, i64),
    /// The state of every unit that was enabled, started or masked, by the unit's full name.
    pub(crate) units: BTreeMap<String, Unit>,
    /// Units whose process crashed. systemd is about to restart them.
    pub(crate) crashed: BTreeSet<String>,
    pub(crate) images: BTreeMap<String, Digest>,
    pub(crate) etcd_data: Option<Data>,
    /// The disks for the machine's volume.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) disks: Vec<Disk>,
    /// The LVM volume group on these disks, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) group: Option<Group>,
    /// What the ledger says about the machine's volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) volume: Option<VolumeNote>,
    /// Packages of the operating system that observations ask for, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) packages: BTreeMap<String, PackageSeen>,
    /// Names of packages whose installation the ledger notes as begun.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) begun: BTreeSet<String>,
    pub(crate) ledger: WithJson<BTreeMap<String, LedgerEntry>>,
    /// The newest epoch that the machine has received. It is stored on disk.
    pub(crate) epoch: u64,
    /// The process that brought the newest epoch by taking the lease. `None` if the epoch came without a lease.
    pub(crate) epoch_of: Option<u32>,
    /// The process that holds the lease on this machine. It is stored in memory only.
    pub(crate) lease: Option<GrantedLease>,
    /// Problems of the machine that only `fmp doctor` asks for.
    #[serde(default, skip_serializing_if = "MachineProblems::is_healthy")]
    pub(crate) ills: MachineProblems,
}

/// The content of etcd's data directory.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Data {
    /// The id of the member whose data this is.
    pub(crate) member: String,
    /// The serial number of the data directory. A wiped directory gets a new number.
    pub(crate) life: u64,
    /// The time at which the member has received all data, in milliseconds since the world began.
    pub(crate) in_sync_ms: u64,
    /// The path of the data directory. `None` in worlds that an older version saved: then every path matches.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) directory: Option<String>,
    /// Whether an interrupted step has moved the data away from the place where etcd looks for it. The next attempt of the step
    /// finds it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_set_aside: bool,
}

impl Data {
    pub(crate) const fn new(member: String, life: u64, in_sync_ms: u64, directory: Option<String>) -> Self {
        Self { member, life, in_sync_ms, directory, is_set_aside: false }
    }

    /// Whether the data lies in `directory`.
    pub(crate) fn lies_in(&self, directory: &str) -> bool {
        self.directory.as_ref().is_none_or(|own| own == directory)
    }
}

/// Whether a machine exists and whether it is switched on.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Power {
    Absent,
    Off,
    On,
}

impl Power {
    pub(crate) const fn is_on(self) -> bool {
        matches!(self, Self::On)
    }
}

impl Host {
    /// Returns a machine on which FMP has created nothing yet.
    pub(crate) fn bare(
        name: &NodeName,
        address: Ipv4Addr,
        main: bool,
        machine: &HostFacts,
        serial: u64,
        exists: bool,
    ) -> Self {
        let mut machine_id = Digest::of(format!("{name} {serial}")).hex();
        machine_id.truncate(32);
        let addresses = [address].into();
        Self {
            main,
            power: if exists { Power::On } else { Power::Absent },
            boots: 0,
            machine: serial,
            strange: false,
            installer: None,
            reachable: true,
            part: 0,
            full: false,
            clock_off_s: 0,
            facts: HostFacts { hostname: name.to_string(), machine_id, addresses, ..machine.clone() },
            files: WithJson::default(),
            valid: (i64::MIN, i64::MAX),
            units: BTreeMap::new(),
            crashed: BTreeSet::new(),
            images: BTreeMap::new(),
            etcd_data: None,
            disks: Vec::new(),
            group: None,
            volume: None,
            packages: BTreeMap::new(),
            begun: BTreeSet::new(),
            ledger: WithJson::default(),
            epoch: 0,
            epoch_of: None,
            lease: None,
            ills: MachineProblems::default(),
        }
    }

    /// The id of the cluster to which the machine belongs.
    pub(crate) fn cluster_id(&self) -> Option<&str> {
        self.files.get("/var/lib/fmp/cluster-id").and_then(File::text).map(str::trim_end)
    }

    /// Whether the machine was part of a running cluster: its etcd member was ready once, or its kubelet starts at boot.
    pub(crate) fn has_joined(&self) -> bool {
        let starts = |unit: &Unit| unit.enabled;
        self.files.contains_key(ETCD_BORN) || self.units.get(KUBELET).is_some_and(starts)
    }

    /// The highest number of an etcd that the machine's ledger notes for its cluster.
    pub(crate) fn noted_etcd(&self) -> Option<u32> {
        self.ledger.keys().filter_map(|key| noted_etcd(key)).max()
    }

    /// The peer URL of the machine's etcd member.
    pub(crate) fn peer_url(&self) -> Option<String> {
        self.facts.addresses.first().map(fmp_core::etcd::peer_url)
    }

    /// Notes in the ledger what a run is about to create. An existing entry stays as it is, because its `previous` describes
    /// the state before FMP's first change.
    pub(crate) fn note(&mut self, key: String, kind: &str, previous: impl FnOnce(&Self) -> String) {
        if !self.ledger.contains_key(&key) {
            let cluster_id = self.cluster_id().unwrap_or_default().to_owned();
            let entry = LedgerEntry { kind: kind.to_owned(), cluster_id, previous: previous(self) };
            self.ledger.insert(key, entry);
        }
    }

    /// Replaces a file as a rename does: readers see either the old file or the whole new one.
    pub(crate) fn put(&mut self, path: &str, file: File) {
        let certificate = matches!(file.content, Content::Certificate(_));
        self.files.insert(path.to_owned(), file);
        if certificate {
            self.update_validity();
        }
    }

    fn update_validity(&mut self) {
        self.valid = (i64::MIN, i64::MAX);
        for file in self.files.values() {
            if let Content::Certificate(certificate) = &file.content {
                self.valid.0 = self.valid.0.max(certificate.not_before);
                self.valid.1 = self.valid.1.min(certificate.not_after);
            }
        }
    }

    /// Whether the machine's certificates are valid by its own clock when the true time is `now`. Only then do other machines
    /// and this one accept each other.
    pub(crate) const fn has_valid_certificates(&self, now: i64) -> bool {
        let clock = now + self.clock_off_s;
        self.valid.0 <= clock && clock < self.valid.1
    }

    /// Whether a path exists: as a file, as a directory with a file in it, or as etcd's data.
    pub(crate) fn exists(&self, path: &str) -> bool {
        let below = format!("{}/", path.trim_end_matches('/'));
        let in_files = self.files.range(below.clone()..).next().is_some_and(|(path, _)| path.starts_with(&below));
        let is_data = || {
            let (data, directory) = (self.etcd_data.as_ref(), path.strip_suffix("/member"));
            data.zip(directory).is_some_and(|(data, directory)| !data.is_set_aside && data.lies_in(directory))
        };
        in_files || self.files.contains_key(path) || is_data()
    }

    /// Whether a unit is started. The unit may not answer yet.
    pub(crate) fn runs(&self, unit: &str) -> bool {
        self.power.is_on() && self.units.get(unit).is_some_and(|unit| unit.running.is_some())
    }

    /// Whether a unit is started and answers.
    pub(crate) fn answers(&self, unit: &str) -> bool {
        let answers = |unit: &Unit| unit.running.as_ref().is_some_and(|running| running.answers);
        self.power.is_on() && self.units.get(unit).is_some_and(answers)
    }

    /// The time since which a unit answers, in milliseconds since the world began. `None` if the unit does not answer.
    pub(crate) fn answers_since(&self, unit: &str) -> Option<u64> {
        let running = self.units.get(unit).filter(|_| self.answers(unit))?.running.as_ref()?;
        Some(running.due_ms.unwrap_or_default())
    }

    /// Cuts the machine's power: all processes end, and everything in memory is lost.
    pub(crate) fn lose_power(&mut self) {
        self.power = Power::Off;
        self.boots += 1;
        self.lease = None;
        self.ills.boots_ms = None;
        self.crashed.clear();
        self.files.retain(|path, _| !path.starts_with("/run/"));
        for unit in self.units.values_mut() {
            unit.running = None;
        }
    }
}
