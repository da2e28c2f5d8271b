//! Builds a world from an observation of a real cluster. The same questions then get the same answers from this world.
//!
//! Facts that no observation reports get harmless values: programs answer, clocks are right, learners have received all data. A
//! host that did not answer exists in the world, but FMP can't reach it. A host that is switched off has an empty disk in the
//! world, because its real content is unknown.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    Digest, NodeName,
    graph::Desired,
    observed::{self, Details, Fact, FileSeen, HostFacts, ObjectSeen, Observed},
    resource::{Resource, Scope},
    role::paths::{ETCD_BORN, MACHINE_ID},
    spec::Spec,
    updates::Pending,
};

use super::{
    Setup, World,
    api::APISERVER,
    disks::{Disk, Group},
    etcd::{EtcdCluster, Member},
    files::{Content, File},
    host::{Data, Host, Power},
    units::Unit,
};

/// The file that contains the id of a host's cluster.
const CLUSTER_ID: &str = "/var/lib/fmp/cluster-id";

impl World {
    /// Returns a world in the state that `observed` describes. `desired` provides the texts of files that are as wanted,
    /// because an observation contains only the texts of files that differ.
    pub(crate) fn mirror(
        spec: &Spec,
        desired: &Desired,
        (observed, details): (&Observed, &Details),
        pace: super::Pace,
    ) -> Self {
        let mut world = Self::new(Setup { now: observed.now, pace, ..Setup::of(spec) });
        let texts = wanted_texts(desired);
        let mut secrets = BTreeMap::new();
        for (name, _) in spec.everyone() {
            world.mirror_host(name, observed, &texts, &mut secrets);
        }
        world.mirror_machines(spec, details);
        world.mirror_cluster(observed);
        world.settle();
        world
    }

    fn mirror_host(
        &mut self,
        name: &NodeName,
        observed: &Observed,
        texts: &Texts<'_>,
        secrets: &mut BTreeMap<Digest, u64>,
    ) {
        let mut serial = self.serial;
        let Some(host) = self.hosts.get_mut(name) else { return };
        match observed.hosts.get(name) {
            Some(Fact::Known(seen)) => {
                host.power = Power::On;
                HostMirror { host, seen, serial: &mut serial, secrets }.copy_host(texts);
            }
            Some(Fact::Absent) => host.power = Power::Absent,
            Some(Fact::Unknown(_)) | None => {
                host.power = if observed.is_off(name) { Power::Off } else { Power::On };
                host.reachable = host.power == Power::Off;
            }
        }
        self.serial = serial;
    }

    fn mirror_cluster(&mut self, observed: &Observed) {
        if let Fact::Known(etcd) = &observed.etcd {
            let member = |seen: &observed::EtcdMember| Member {
                id: seen.id.clone(),
                name: seen.name.clone(),
                learner: seen.learner,
                alarms: seen.alarms.clone(),
            };
            let members = etcd.members.iter().map(|(url, seen)| (url.clone(), member(seen))).collect();
            let leader = etcd.members.values().find(|seen| seen.leader).map(|seen| seen.id.clone());
            // An observation of etcd shows that etcd has a leader, even if the leader's own host can't be reached.
            let election_ms = Some(0);
            self.etcd = Some(EtcdCluster { leader, election_ms, ..EtcdCluster::new(etcd.cluster_id.clone(), members) });
        } else {
            self.etcd = self.silent_etcd();
        }
        if let Some(etcd) = &mut self.etcd {
            let noted = observed.hosts.values().filter_map(Fact::known).filter_map(observed::Host::noted_etcd);
            etcd.lost_before = noted.max().unwrap_or(1) - 1;
            etcd.has_lived = observed.etcd.known().is_some() || self.hosts.values().any(Host::has_joined);
        }
        if let Fact::Known(api) = &observed.api {
            self.nodes.clone_from(&api.nodes);
            let known = |(key, seen): (&String, &Fact<ObjectSeen>)| Some((key.clone(), seen.known()?.clone()));
            self.objects = api.objects.iter().filter_map(known).collect();
            self.mirror_workloads(api.workloads.iter().filter_map(Fact::known).flatten());
        }
        self.assign_data_directories();
    }

    /// The etcd cluster of a world whose observation did not reach etcd. Its members are the mains that have etcd data. If the
    /// cluster was lost, no main has data, and etcd has no members.
    fn silent_etcd(&self) -> Option<EtcdCluster> {
        let has_data = |(_, host): &(&NodeName, &Host)| host.etcd_data.is_some();
        let member = |(name, host): (&NodeName, &Host)| {
            let (id, alarms) = (format!("member of {name}"), BTreeSet::new());
            Some((host.peer_url()?, Member { id, name: name.to_string(), learner: false, alarms }))
        };
        let members: BTreeMap<String, Member> = self.mains().filter(has_data).filter_map(member).collect();
        let is_there = !members.is_empty() || self.hosts.values().any(Host::has_joined);
        is_there.then(|| EtcdCluster::new("asleep".to_owned(), members))
    }

    /// Assigns each data directory to the member that etcd knows at the host's address. If etcd knows none there, the data
    /// belongs to a removed member.
    fn assign_data_directories(&mut self) {
        let Some(etcd) = &self.etcd else { return };
        for host in self.hosts.values_mut() {
            let member =
                host.peer_url().and_then(|url| etcd.members.get(&url)).filter(|member| !member.name.is_empty());
            if let (Some(data), Some(member)) = (&mut host.etcd_data, member) {
                data.member.clone_from(&member.id);
            }
        }
    }
}

/// The wanted texts of files, by node and path.
type Texts<'a> = BTreeMap<(&'a NodeName, &'a str), &'a fmp_core::resource::Text>;

fn wanted_texts(desired: &Desired) -> Texts<'_> {
    let mut texts = BTreeMap::new();
    for (_, id, resource) in desired.iter() {
        if let (Scope::Node(node), Resource::File(file)) = (&id.scope, resource) {
            texts.insert((node, &*file.path), &file.content);
        }
    }
    texts
}

/// Copies one observed host into the world.
struct HostMirror<'a> {
    host: &'a mut Host,
    seen: &'a observed::Host,
    serial: &'a mut u64,
    /// A number for each digest of a secret. Within one observation, equal secrets have equal digests.
    secrets: &'a mut BTreeMap<Digest, u64>,
}

impl HostMirror<'_> {
    fn copy_host(mut self, texts: &Texts<'_>) {
        let name: Option<NodeName> = self.seen.facts.hostname.parse().ok();
        // A real host also has bridges with their own addresses. In a world, a host has only the address of its node.
        let addresses = std::mem::take(&mut self.host.facts.addresses);
        self.host.facts = HostFacts { addresses, ..self.seen.facts.clone() };
        self.host.clock_off_s = self.seen.facts.clock_offset_ms / 1000;
        self.host.ledger = self.seen.ledger.clone().into();
        self.host.images = self.seen.images.known().cloned().unwrap_or_default();
        for (path, seen) in &self.seen.files {
            if let Fact::Known(seen) = seen {
                let text = name.as_ref().and_then(|name| texts.get(&(name, path.as_str()))).copied();
                let content = self.file_content(path, seen, text);
                self.add_file(path, content, seen.mode, Some(seen));
            }
        }
        for (path, seen) in &self.seen.certificates {
            if let Fact::Known(seen) = seen
                && !path.contains('#')
                && !self.host.files.contains_key(path)
            {
                self.add_file(path, Content::Certificate(Box::new(seen.clone())), 0o644, None);
            }
        }
        for (path, seen) in &self.seen.secrets {
            if let Fact::Known(digest) = seen {
                let content = Content::Secret(self.secret_number(*digest));
                self.add_file(path, content, 0o600, self.seen.files.get(path).and_then(Fact::known));
            }
        }
        if let Fact::Known(id) = &self.seen.cluster_id {
            self.add_file(CLUSTER_ID, Content::Text(format!("{id}\n").into()), 0o644, None);
        }
        if let Fact::Known(id) = &self.seen.pinned_machine_id {
            self.add_file(MACHINE_ID, Content::Text(format!("{id}\n").into()), 0o644, None);
        }
        if self.seen.etcd_born {
            self.add_file(ETCD_BORN, Content::Text("".into()), 0o644, None);
        }
        let member = format!("member of {}", self.seen.facts.hostname);
        self.host.etcd_data = self.seen.etcd_data.then(|| Data::new(member, self.next_serial(), 0, None));
        self.host.copy_pending(&Pending::of(self.seen));
        self.copy_volume();
        if let Some(seen) = &self.seen.packages {
            self.host.packages = seen.there.known().cloned().unwrap_or_default();
            self.host.begun.clone_from(&seen.begun);
        }
        self.copy_units();
    }

    fn copy_volume(&mut self) {
        let Some(seen) = &self.seen.volume else { return };
        self.host.volume.clone_from(&seen.note);
        let note = seen.note.as_ref();
        // Without LVM a volume uses one disk, so the machine has only the first disk that `cluster.toml` names.
        let named = std::mem::take(&mut self.host.disks).into_iter().map(|disk| disk.name);
        self.host.disks = match &seen.group {
            None => {
                let disk = named.take(1).zip(seen.disk.known());
                disk.map(|(name, disk)| Disk::mirrored(name, disk, note)).collect()
            }
            Some(beneath) => {
                let disks = beneath.disks.iter().filter_map(|(name, disk)| Some((name, disk.known()?)));
                disks.map(|(name, disk)| Disk::mirrored(name.clone(), disk, note)).collect()
            }
        };
        // The ledger names the logical volume's device: `/dev/GROUP/VOLUME`.
        let name = note.and_then(|note| note.disk.strip_prefix("/dev/")?.split_once('/'));
        self.host.group = name.and_then(|(group, _)| Group::mirrored(group, seen));
    }

    fn file_content(&mut self, path: &str, seen: &FileSeen, wanted: Option<&fmp_core::resource::Text>) -> Content {
        match self.seen.certificates_in(path).known().map(Vec::as_slice) {
            Some([certificate]) => return Content::Certificate(Box::new((*certificate).clone())),
            Some(all) => return Content::Trusted(all.iter().copied().cloned().collect()),
            None => {}
        }
        match (seen.digest, &seen.text, wanted) {
            (None, ..) => Content::Secret(self.next_serial()),
            // The observation leaves passwords out of some texts. Then the text does not have the digest of the file.
            (Some(digest), Some(text), _) if Digest::of(text) == digest => Content::Text(text.as_str().into()),
            (Some(digest), None, Some(wanted)) if wanted.digest == digest => Content::Text(wanted.text.clone()),
            (Some(digest), ..) => Content::Program { digest, bytes: seen.bytes },
        }
    }

    fn add_file(&mut self, path: &str, content: Content, mode: u32, seen: Option<&FileSeen>) {
        let written = self.next_serial();
        let file = File::new(content, mode, written);
        self.host.put(
            path,
            match seen {
                Some(seen) => file.with_observed_stat(seen),
                None => file,
            },
        );
    }

    fn copy_units(&mut self) {
        for (name, seen) in &self.seen.units {
            let Fact::Known(seen) = seen else { continue };
            for (path, digest) in &seen.drop_ins {
                if !self.host.files.contains_key(path) {
                    self.add_file(path, Content::Program { digest: *digest, bytes: 64 }, 0o644, None);
                }
            }
            let loaded = self.host.unit_files(name).filter(|_| !seen.needs_reload).unwrap_or_default();
            let mut unit = Unit::mirrored(seen, loaded);
            if let Some(running) = unit.running.as_mut().filter(|_| name == APISERVER) {
                running.secret_keys = self.host.unit_text(name).and_then(|text| self.host.keys_for_secrets(&text));
            }
            self.host.units.insert(name.clone(), unit);
        }
    }

    fn secret_number(&mut self, digest: Digest) -> u64 {
        if let Some(number) = self.secrets.get(&digest) {
            return *number;
        }
        let number = self.next_serial();
        self.secrets.insert(digest, number);
        number
    }

    fn next_serial(&mut self) -> u64 {
        *self.serial += 1;
        *self.serial
    }
}
