//! Answers the questions of an observation from the state of the simulated world.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fmp_core::{
    Digest, NodeName,
    observed::{self, Fact, FileSeen, HostFacts, Listener, Machine, Observed, PackagesSeen, place_of_certificate},
    resource::Holding,
    role::paths::{ETCD_BORN, MACHINE_ID, NODE_ENV, STAMPS, UPDATES},
    spec::Environment,
};
use fmp_exec::{Questions, provider::HostQuestions};

use super::{
    World,
    api::CONTAINERD,
    files::{Content, File},
    host::{Host, Power},
};

/// The unit that listens on each port while it runs.
const LISTENERS: [(u16, &str); 7] = [
    (2379, "etcd.service"),
    (2380, "etcd.service"),
    (2381, "etcd.service"),
    (6443, "kube-apiserver.service"),
    (10250, "kubelet.service"),
    (10257, "kube-controller-manager.service"),
    (10259, "kube-scheduler.service"),
];

impl World {
    /// Returns an observation with the answers to all questions in `ask`.
    pub fn observe(&self, ask: &Questions) -> Observed {
        self.observe_in_detail(ask).observed
    }

    /// Returns an observation for which no hypervisor and no BMC is asked.
    pub(super) fn observe_hosts(&self, ask: &Questions) -> Observed {
        let hosts = ask.hosts.iter().map(|(node, ask)| (node.clone(), self.host_seen(node, ask)));
        Observed {
            now: self.now(),
            machines: self.machines(),
            hosts: hosts.collect(),
            other_keys: BTreeMap::new(),
            etcd: self.etcd_seen(),
            api: self.api_seen(ask),
        }
    }

    fn machines(&self) -> Fact<BTreeMap<NodeName, Machine>> {
        match self.environment {
            Environment::Ssh => Fact::Unknown("the environment makes no machines".to_owned()),
            Environment::Local | Environment::Sim => {
                let there = self.hosts.iter().filter(|(_, host)| host.power != Power::Absent);
                let machine = |host: &Host| Machine { running: host.power.is_on(), kind: None };
                Fact::Known(there.map(|(node, host)| (node.clone(), machine(host))).collect())
            }
        }
    }

    fn host_seen(&self, node: &NodeName, ask: &HostQuestions) -> Fact<observed::Host> {
        match self.hosts.get(node) {
            Some(host) if self.check_connection(node).is_ok() => {
                let mut seen = host.seen(ask, self.serial);
                seen.health = ask.health.as_ref().and_then(|ask| self.host_health(node, ask));
                seen.facts.addresses.extend(self.shared_addresses(node));
                seen.files.extend(self.start_records(host, ask));
                if let Some(list) = seen.files.get_mut(UPDATES) {
                    *list = present_or_absent(host.list_of_updates());
                }
                if let (Some(data), Some(directory)) = (&host.etcd_data, &self.etcd_directory) {
                    seen.etcd_data = data.lies_in(directory);
                }
                Fact::Known(seen)
            }
            Some(host) if host.power == Power::Absent && self.environment.makes_machines() => Fact::Absent,
            Some(_) | None => Fact::Unknown(format!("{node} can't be reached")),
        }
    }
}

impl World {
    /// The records that units write whenever they start, as far as `ask` names them. Their time is that of the start.
    fn start_records(&self, host: &Host, ask: &HostQuestions) -> Vec<(String, Fact<FileSeen>)> {
        let record = |path: &Arc<str>| {
            let unit = path.strip_prefix(STAMPS)?.strip_prefix('/')?;
            let started =
                host.answers_since(unit).map(|since_ms| self.began + i64::try_from(since_ms / 1000).unwrap_or(0));
            let file = started.map(|time| FileSeen {
                digest: Some(Digest::of(time.to_string())),
                mode: 0o644,
                owner: "0:0".to_owned(),
                bytes: 1_000,
                stat: format!("2049 1 1000 {time}.000000000 {time}.000000000"),
                text: None,
            });
            Some((path.to_string(), present_or_absent(file)))
        };
        ask.files.keys().filter_map(record).collect()
    }
}

impl Host {
    fn seen(&self, ask: &HostQuestions, nonce: u64) -> observed::Host {
        let images = self.runs(CONTAINERD).then(|| self.images.clone());
        let authorities = ask.trust.iter().filter_map(|what| what.certificate_path());
        let certificates = ask.certificates.iter().map(|path| &**path).chain(authorities);
        let certificates = certificates.map(|path| (path.to_owned(), self.certificate(path)));
        let trusted = ask.trust.iter().filter_map(|what| match what {
            Holding::Trusted(trusted) => Some(trusted.path()),
            _ => None,
        });
        let secrets = ask.trust.iter().filter_map(|what| what.private_path());
        observed::Host {
            facts: self.facts_seen(ask),
            cluster_id: self.cluster_id().map_or(Fact::Absent, |id| Fact::Known(id.to_owned())),
            pinned_machine_id: present_or_absent(
                self.files.get(MACHINE_ID).and_then(File::text).map(|id| id.trim_end().to_owned()),
            ),
            ledger: (*self.ledger).clone(),
            files: self.files_seen(ask),
            units: ask.units.iter().map(|name| (name.to_string(), present_or_absent(self.unit_seen(name)))).collect(),
            certificates: certificates.chain(trusted.flat_map(|path| self.trusted(path))).collect(),
            secrets: secrets.map(|path| (path.to_owned(), self.secret_digest(path, nonce))).collect(),
            images: images.map_or_else(|| Fact::Unknown("containerd does not run".to_owned()), Fact::Known),
            etcd_data: self.etcd_data.is_some(),
            etcd_born: self.files.contains_key(ETCD_BORN),
            epoch: self.epoch,
            running: BTreeSet::new(),
            pod_cidr: self.pod_cidr(),
            volume: ask.volume.as_ref().map(|ask| self.volume_seen(ask)),
            packages: (!ask.packages.is_empty()).then(|| self.packages_seen(&ask.packages)),
            health: None,
            strangers: self.installer.iter().cloned().collect(),
        }
    }

    fn pod_cidr(&self) -> Option<fmp_core::net::Cidr> {
        let text = self.files.get(NODE_ENV)?.text()?;
        text.lines().find_map(|line| line.strip_prefix("POD_CIDR="))?.parse().ok()
    }

    fn packages_seen(&self, asked: &BTreeSet<Arc<str>>) -> PackagesSeen {
        let there = asked.iter().filter_map(|name| Some((name.to_string(), self.packages.get(&**name)?.clone())));
        PackagesSeen { there: Fact::Known(there.collect()), begun: self.begun.clone() }
    }

    fn facts_seen(&self, ask: &HostQuestions) -> HostFacts {
        // The simulated kernel has every setting.
        let sysctl =
            |name: &String| (name.clone(), self.facts.sysctls.get(name).map_or("0", String::as_str).to_owned());
        let listens = |port: &u16| {
            let (_, owner) = LISTENERS.iter().find(|(at, unit)| at == port && self.runs(unit))?;
            Some((*port, Listener { owner: (*owner).to_owned() }))
        };
        HostFacts {
            programs: ask.programs_wanted.iter().map(|name| (name.clone(), format!("/usr/bin/{name}"))).collect(),
            modules: ask.modules.clone(),
            sysctls: ask.sysctls.iter().map(sysctl).collect(),
            listeners: ask.ports.iter().filter_map(listens).collect(),
            root_free_bytes: if self.full { 0 } else { self.facts.root_free_bytes },
            clock_offset_ms: self.clock_off_s.saturating_mul(1000),
            ..self.facts.clone()
        }
    }

    /// The files at every path that `ask` names, and at every path that the ledger names.
    fn files_seen(&self, ask: &HostQuestions) -> BTreeMap<String, Fact<FileSeen>> {
        let both = |what: &Holding| [what.public_path(), what.private_path()];
        let trust = ask.trust.iter().flat_map(both).flatten();
        let asked = ask.programs.iter().chain(&ask.certificates).chain(&ask.keys).map(|path| &**path).chain(trust);
        let noted = self.ledger.keys().filter_map(|key| key.strip_prefix("file"));
        let others: BTreeSet<&str> = asked.chain(noted).filter(|path| !ask.files.contains_key(*path)).collect();
        let seen = |path: &str, wanted| present_or_absent(self.files.get(path).map(|file| file.seen(wanted)));
        let files = ask.files.iter().map(|(path, wanted)| (path.to_string(), seen(path, Some(wanted))));
        // Before a host belongs to a cluster, its drop-ins are not observed as files.
        let units = ask.units.iter().filter(|_| self.cluster_id().is_some());
        let drop_ins = units.flat_map(|unit| self.drop_ins(unit));
        // No drop-in is wanted, so the observation has the text of each.
        let drop_ins = drop_ins.map(|(path, file)| (path.clone(), Fact::Known(file.seen(Some(&Digest::of(""))))));
        files.chain(others.into_iter().map(|path| (path.to_owned(), seen(path, None)))).chain(drop_ins).collect()
    }

    fn certificate(&self, path: &str) -> Fact<observed::Certificate> {
        match self.files.get(path).map(|file| &file.content) {
            None => Fact::Absent,
            Some(Content::Certificate(certificate)) => Fact::Known((**certificate).clone()),
            Some(Content::Text(_) | Content::Program { .. } | Content::Trusted(_) | Content::Secret(_)) => {
                Fact::Unknown("it is no certificate".to_owned())
            }
        }
    }

    /// The certificates in the file at `path`, which has all trusted authorities.
    fn trusted(&self, path: &str) -> Vec<(String, Fact<observed::Certificate>)> {
        let all = match self.files.get(path).map(|file| &file.content) {
            Some(Content::Trusted(all)) => all.as_slice(),
            _ => return vec![(path.to_owned(), self.certificate(path))],
        };
        let places = (1..).map(|place| place_of_certificate(path, place));
        places.zip(all.iter().cloned().map(Fact::Known)).collect()
    }

    fn secret_digest(&self, path: &str, nonce: u64) -> Fact<Digest> {
        match self.files.get(path).map(|file| &file.content) {
            None => Fact::Absent,
            Some(content) => Fact::Known(Digest::of(format!("{nonce} {content:?}"))),
        }
    }
}

fn present_or_absent<T>(value: Option<T>) -> Fact<T> {
    value.map_or(Fact::Absent, Fact::Known)
}
