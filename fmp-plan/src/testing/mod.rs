//! Builds clusters for unit tests: everything is as wanted at first, and then a test breaks something.

mod settled;

use std::{collections::BTreeMap, fmt::Write as _};

use fmp_core::{
    Digest, NodeName,
    bundle::{Entry, Kind, Lock, PackageOf, SourceKind},
    manifest::Unread,
    observed::{
        Api, DirectorySeen, DiskSeen, EtcdMember, Fact, Host, Observed, PackageSeen, PackagesSeen, UnitSeen,
        VolumeGroupSeen, VolumeSeen,
    },
    os::Need,
    profile::Profiles,
    resource::{KeyKind, KeyNumber, Object, Resource, ResourceId},
    role::{self, Lowered},
    spec::{self, KeySet, Keys, Role, Spec},
};
pub(crate) use settled::authority;

use crate::{Inputs, Plan, Step, plan::Waiting};

/// The id of the cluster in the ledger of every host.
pub(crate) const CLUSTER: &str = "0123456789abcdef";

pub(crate) fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

/// Returns the peer URL of a main's etcd member: `https://198.18.0.11:2380` for `main-1`.
pub(crate) fn url(main: u8) -> String {
    format!("https://198.18.0.{}:2380", 10 + main)
}

pub(crate) fn number(number: u8) -> KeyNumber {
    KeyNumber::try_from(number).unwrap()
}

/// The keys of one kind, as `use` and `accept` in `cluster.toml` name them.
pub(crate) fn keys(kind: KeyKind, used: u8, accepted: &[u8]) -> Keys {
    let accepted = accepted.iter().map(|at| number(*at)).collect();
    Keys::from_iter([(kind, KeySet { used: number(used), accepted })])
}

pub(crate) fn spec(mains: u8, works: u16, consents: &[&str]) -> Spec {
    spec_at("1.29.15", mains, works, consents)
}

fn spec_at(kubernetes: &str, mains: u8, works: u16, consents: &[&str]) -> Spec {
    parsed_spec(&cluster_toml(kubernetes, mains, works, consents))
}

fn parsed_spec(text: &str) -> Spec {
    spec::parse("cluster.toml", text, &Profiles::shipped()).unwrap_or_else(|problems| panic!("{problems:?}"))
}

fn cluster_toml(kubernetes: &str, mains: u8, works: u16, consents: &[&str]) -> String {
    let mut text = format!(
        "consent = {consents:?}\n[cluster]\nname = 'lab'\nprofile = 'local'\nkubernetes = '{kubernetes}'\n\
         [environment]\nkind = 'ssh'\n[network]\nmode = 'routed'\npods = '10.0.0.0/8'\nservices = '172.20.0.0/16'\n"
    );
    let mut add = |name: &str, role: &str, address: &str| {
        writeln!(text, "[nodes.{name}]\nrole = '{role}'\naddress = '{address}'").unwrap();
    };
    (1..=mains).for_each(|n| add(&format!("main-{n}"), "main", &format!("198.18.0.{}", 10 + n)));
    (1..=works).for_each(|n| add(&format!("work-{n}"), "work", &format!("198.18.{}.{}", 1 + n / 200, 1 + n % 200)));
    text
}

/// Returns the lock of the fixtures with another version of Kubernetes, whose programs have other digests.
fn lock_at(kubernetes: &str) -> Lock {
    let lock = Lock::parse(include_str!("../../../fixtures/bundle.lock")).unwrap();
    let entry = |entry: &Entry| {
        let mut entry = entry.clone();
        if entry.version == "1.29.15" && kubernetes != entry.version {
            kubernetes.clone_into(&mut entry.version);
            entry.digest = Digest::of(format!("{} {kubernetes}", entry.name));
        }
        entry
    };
    lock.entries().map(entry).collect()
}

/// The packages that bundles have in tests: the operating system, the name, and the needs that the package meets.
const TEST_PACKAGES: &[(&str, &str, &[Need])] = &[
    ("debian-12", "conntrack", &[Need::Conntrack]),
    ("debian-12", "haproxy", &[Need::Haproxy]),
    ("debian-12", "iproute2", &[Need::Iproute]),
    ("debian-12", "iptables", &[Need::Iptables]),
    ("debian-12", "kmod", &[Need::Kmod]),
    ("debian-12", "libboth", &[Need::Haproxy, Need::Iptables]),
    ("debian-12", "liblua", &[Need::Haproxy]),
    ("debian-12", "procps", &[Need::Procps]),
    ("debian-12", "runc", &[Need::Runc]),
    ("rocky-8.6", "haproxy", &[Need::Haproxy]),
];

/// A cluster for tests: its `cluster.toml`, its lock and its observation.
pub(crate) struct Lab {
    pub(crate) spec: Spec,
    pub(crate) lock: Lock,
    pub(crate) seen: Observed,
}

impl Lab {
    /// A cluster in which everything is as wanted.
    pub(crate) fn settled(mains: u8, works: u16) -> Self {
        Self::agreed(mains, works, &[])
    }

    /// A cluster in which everything is as wanted, and each work node has its own disk for its volume.
    pub(crate) fn stored(mains: u8, works: u16) -> Self {
        let mut text = cluster_toml("1.29.15", mains, works, &[]);
        text.insert_str(0, "storage.kind = 'disk'\n");
        for n in 1..=works {
            writeln!(text, "[nodes.work-{n}.storage]\ndisk = '/dev/disk/by-id/wwn-0x{n}'").unwrap();
        }
        Self::of(parsed_spec(&text), lock_at("1.29.15"))
    }

    /// A cluster in which everything is as wanted, and nodes pull their images from `images-1`.
    pub(crate) fn pulling(mains: u8, works: u16) -> Self {
        let mut text = cluster_toml("1.29.15", mains, works, &[]);
        text.insert_str(0, "images.source = 'storage'\n");
        text.push_str("[nodes.images-1]\nrole = 'images'\naddress = '198.18.9.1'\n");
        let lock = Lock::parse(include_str!("../../../fixtures/bundle-images.lock")).unwrap();
        Self::of(parsed_spec(&text), lock)
    }

    /// A cluster in which everything is as wanted, and FMP installs packages from `source`.
    pub(crate) fn packed(mains: u8, works: u16, source: &str) -> Self {
        let text = format!("packages.source = '{source}'\n{}", cluster_toml("1.29.15", mains, works, &[]));
        let mut lock = lock_at("1.29.15");
        for (system, package, needs) in TEST_PACKAGES {
            let package_of = PackageOf {
                system: (*system).into(),
                package: (*package).into(),
                needs: needs.iter().copied().collect(),
            };
            lock.insert(Entry {
                name: format!("{system}-{package}").replace('.', "-").parse().unwrap(),
                version: "1.0-1".into(),
                digest: Digest::of(format!("{system} {package}")),
                size: 1000,
                kind: Kind::Package(package_of),
                source: SourceKind::Debs,
                manifest: None,
            });
        }
        Self::of(parsed_spec(&text), lock)
    }

    /// Returns the observed packages of the host `name`, for a test to change.
    pub(crate) fn packages(&mut self, name: &str) -> &mut PackagesSeen {
        self.host(name).packages.as_mut().unwrap()
    }

    /// Replaces the observation of one package on the host `name`. `None` means that the package is not installed.
    pub(crate) fn package(&mut self, name: &str, package: &str, seen: Option<PackageSeen>) {
        let Fact::Known(there) = &mut self.packages(name).there else { panic!("{name}") };
        there.remove(package);
        there.extend(seen.map(|seen| (package.to_owned(), seen)));
    }

    /// A cluster in which everything is as wanted, and LVM joins two disks of each work node.
    pub(crate) fn joined(mains: u8, works: u16) -> Self {
        let mut text = cluster_toml("1.29.15", mains, works, &[]);
        text.insert_str(0, "storage.kind = 'lvm'\n");
        for n in 1..=works {
            let disks = [format!("'/dev/disk/by-id/wwn-0x{n}a'"), format!("'/dev/disk/by-id/wwn-0x{n}b'")].join(", ");
            writeln!(text, "[nodes.work-{n}.storage]\ndisks = [{disks}]").unwrap();
        }
        Self::of(parsed_spec(&text), lock_at("1.29.15"))
    }

    /// Returns the observed volume of the host `name`, for a test to change.
    pub(crate) fn volume(&mut self, name: &str) -> &mut VolumeSeen {
        self.host(name).volume.as_mut().unwrap()
    }

    /// Returns the observed disk of the host `name`, for a test to change.
    pub(crate) fn disk(&mut self, name: &str) -> &mut DiskSeen {
        match &mut self.volume(name).disk {
            Fact::Known(disk) => disk,
            other => panic!("{name}: {other:?}"),
        }
    }

    /// Returns the observed volume group of the host `name`, for a test to change.
    pub(crate) fn group(&mut self, name: &str) -> &mut VolumeGroupSeen {
        match &mut self.volume(name).group.as_mut().unwrap().group {
            Fact::Known(group) => group,
            other => panic!("{name}: {other:?}"),
        }
    }

    /// Returns the observation of one disk in the volume group of the host `name`, for a test to change.
    pub(crate) fn beneath(&mut self, name: &str, disk: &str) -> &mut DiskSeen {
        match self.volume(name).group.as_mut().unwrap().disks.get_mut(disk) {
            Some(Fact::Known(disk)) => disk,
            other => panic!("{name}: {other:?}"),
        }
    }

    /// Removes everything of FMP from the host `name`, and empties its disks.
    pub(crate) fn clear_with_disk(&mut self, name: &str) {
        self.clear(name);
        let volume = self.volume(name);
        volume.note = None;
        volume.directories.values_mut().for_each(|seen| *seen = DirectorySeen::Free);
        let Some(beneath) = &mut volume.group else { return clear_disk(self.disk(name)) };
        beneath.group = Fact::Absent;
        for disk in beneath.disks.values_mut() {
            match disk {
                Fact::Known(disk) => clear_disk(disk),
                other => panic!("{name}: {other:?}"),
            }
        }
        volume.disk = Fact::Absent;
    }

    /// Returns the wanted object with this key.
    pub(crate) fn object(&self, key: &str) -> Object {
        let desired = role::questions_graph(&self.spec, &self.lock).unwrap();
        let handle = desired.find(&ResourceId::cluster(role::paths::key::object(key)));
        match handle.map(|handle| desired.resource(handle)) {
            Some(Resource::Object(object)) => object.clone(),
            other => panic!("{key}: {other:?}"),
        }
    }

    /// A cluster in which everything is as wanted, and `cluster.toml` has these consents.
    pub(crate) fn agreed(mains: u8, works: u16, consents: &[&str]) -> Self {
        Self::of(spec(mains, works, consents), lock_at("1.29.15"))
    }

    /// A cluster in which everything is as wanted, and whose mains make backups.
    pub(crate) fn settled_with_backups(mains: u8, works: u16) -> Self {
        let recipient = "age19cda63fldc363hke5g80v539e0k2p4u0fwhglsnun483kysgxg0snkj036";
        let text = cluster_toml("1.29.15", mains, works, &[]) + &format!("[backup]\nrecipients = ['{recipient}']\n");
        Self::of(parsed_spec(&text), Lock::parse(include_str!("../../../fixtures/bundle-backup.lock")).unwrap())
    }

    /// A cluster in which everything is as wanted, and whose nodes enforce network policies.
    pub(crate) fn enforcing(mains: u8, works: u16) -> Self {
        let spec = Spec { enforces_policies: true, ..spec(mains, works, &[]) };
        let mut lab = Self::of(spec, Lock::parse(include_str!("../../../fixtures/bundle-policies.lock")).unwrap());
        for name in lab.spec.nodes.clone().keys() {
            lab.host(name.as_str()).facts.modules.insert(fmp_core::network_policies::KERNEL_MODULE.to_owned());
        }
        lab
    }

    /// A cluster in which everything is as wanted by a `cluster.toml` that `change` has edited.
    pub(crate) fn settled_as(mains: u8, works: u16, change: impl FnOnce(&mut Spec)) -> Self {
        let mut spec = spec(mains, works, &[]);
        change(&mut spec);
        Self::of(spec, lock_at("1.29.15"))
    }

    /// A cluster in which everything is as wanted, with this version of Kubernetes.
    pub(crate) fn settled_at(kubernetes: &str, mains: u8, works: u16) -> Self {
        Self::of(spec_at(kubernetes, mains, works, &[]), lock_at(kubernetes))
    }

    fn of(spec: Spec, lock: Lock) -> Self {
        let seen = settled::settled(&spec, &role::questions_graph(&spec, &lock).unwrap());
        Self { spec, lock, seen }
    }

    /// Makes `cluster.toml` want another version of Kubernetes, with the bundle of that version. The hosts stay as they
    /// were.
    pub(crate) fn want(&mut self, kubernetes: &str) {
        let count = |role| u16::try_from(self.spec.nodes.values().filter(|node| node.role == role).count()).unwrap();
        let mains = u8::try_from(count(Role::Main)).unwrap();
        let spec = spec_at(kubernetes, mains, count(Role::Work), &[]);
        (self.spec, self.lock) = (spec, lock_at(kubernetes));
        self.observe_again();
    }

    /// Edits `cluster.toml` by `change`. The hosts keep the files of the earlier `cluster.toml`, and the observation
    /// has the text of each file that now differs.
    pub(crate) fn rewrite(&mut self, change: impl FnOnce(&mut Spec)) {
        change(&mut self.spec);
        self.observe_again();
    }

    /// Answers the questions that are new after a change of `cluster.toml`.
    fn observe_again(&mut self) {
        self.add_questions_of(&Self::of(self.spec.clone(), self.lock.clone()).seen);
    }

    /// Adds the paths and units that `asked` has answers for, and that this observation lacks. They are added as absent.
    pub(crate) fn add_questions_of(&mut self, asked: &Observed) {
        for (name, host) in &asked.hosts {
            let (Some(Fact::Known(here)), Fact::Known(asked)) = (self.seen.hosts.get_mut(name), host) else { continue };
            asked.files.keys().for_each(|path| _ = here.files.entry(path.clone()).or_insert(Fact::Absent));
            asked.units.keys().for_each(|unit| _ = here.units.entry(unit.clone()).or_insert(Fact::Absent));
            asked
                .certificates
                .keys()
                .for_each(|path| _ = here.certificates.entry(path.clone()).or_insert(Fact::Absent));
            asked.secrets.keys().for_each(|path| _ = here.secrets.entry(path.clone()).or_insert(Fact::Absent));
        }
    }

    /// A cluster whose hosts answer, but have nothing of FMP.
    pub(crate) fn bare(mains: u8, works: u16) -> Self {
        Self::settled(mains, works).without_fmp()
    }

    /// A cluster of this `cluster.toml` whose hosts answer, but have nothing of FMP.
    pub(crate) fn bare_of(text: &str) -> Self {
        Self::of(parsed_spec(text), lock_at("1.29.15")).without_fmp()
    }

    fn without_fmp(mut self) -> Self {
        let lab = &mut self;
        for name in lab.spec.nodes.keys().cloned().collect::<Vec<_>>() {
            lab.clear(name.as_str());
        }
        lab.seen.etcd = Fact::Absent;
        lab.seen.api = Fact::Absent;
        self
    }

    pub(crate) fn plan(&self) -> Plan {
        self.plan_with(&Unread::default())
    }

    pub(crate) fn plan_with(&self, unread: &Unread) -> Plan {
        self.plan_of(&self.lowered(), unread)
    }

    pub(crate) fn lowered(&self) -> Lowered {
        role::lower(&self.spec, &self.lock, &self.seen).unwrap()
    }

    /// Makes a plan from resources that were lowered before. Lowering depends on `cluster.toml`, and on which hosts
    /// answer.
    pub(crate) fn plan_of(&self, lowered: &Lowered, unread: &Unread) -> Plan {
        let inputs = Inputs {
            spec: &self.spec,
            bundle: self.lock.digest(),
            desired: &lowered.desired,
            silent: &lowered.waiting,
            observed: &self.seen,
        };
        crate::plan_with(inputs, unread)
    }

    pub(crate) fn host(&mut self, name: &str) -> &mut Host {
        match self.seen.hosts.get_mut(name) {
            Some(Fact::Known(host)) => host,
            other => panic!("{name}: {other:?}"),
        }
    }

    pub(crate) fn unit(&mut self, name: &str, unit: &str) -> &mut UnitSeen {
        match self.host(name).units.get_mut(unit) {
            Some(Fact::Known(unit)) => unit,
            other => panic!("{name}: {unit}: {other:?}"),
        }
    }

    pub(crate) fn etcd(&mut self) -> &mut BTreeMap<String, EtcdMember> {
        match &mut self.seen.etcd {
            Fact::Known(etcd) => &mut etcd.members,
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn member(&mut self, main: u8) -> &mut EtcdMember {
        self.etcd().get_mut(&url(main)).unwrap()
    }

    /// Adds a voter that belongs to no main in `cluster.toml`.
    pub(crate) fn take_in(&mut self, main: u8) {
        let name = node(&format!("main-{main}"));
        self.etcd().insert(url(main), settled::member(&name));
    }

    pub(crate) fn api(&mut self) -> &mut Api {
        match &mut self.seen.api {
            Fact::Known(api) => api,
            other => panic!("{other:?}"),
        }
    }

    /// Renames the table of the node `name` to `[retired.NAME]`.
    pub(crate) fn retire(&mut self, name: &str) {
        let (name, node) = self.spec.nodes.remove_entry(name).unwrap();
        self.host(name.as_str()).facts.addresses = [node.address].into();
        self.spec.retired.insert(name, node);
    }

    /// Adds a consent to `cluster.toml`.
    pub(crate) fn agree(&mut self, consent: &str) {
        self.spec.consents.insert(consent.to_owned());
    }

    /// Makes the host `name` stop answering.
    pub(crate) fn silence(&mut self, name: &str) {
        self.seen.hosts.insert(node(name), Fact::Unknown("no route".into()));
    }

    /// Empties etcd's data directory on a main, so that its unit can't start.
    pub(crate) fn wipe(&mut self, main: u8) {
        let name = format!("main-{main}");
        self.host(&name).etcd_data = false;
        self.stop(&name, "etcd.service", "inactive");
        if self.seen.etcd.known().is_some() {
            self.member(main).healthy = Fact::Known(false);
        }
    }

    /// Removes everything of FMP from the host `name`.
    pub(crate) fn clear(&mut self, name: &str) {
        let host = self.host(name);
        host.files.values_mut().for_each(|file| *file = Fact::Absent);
        host.units.values_mut().for_each(|unit| *unit = Fact::Absent);
        host.certificates.values_mut().for_each(|seen| *seen = Fact::Absent);
        host.secrets.values_mut().for_each(|secret| *secret = Fact::Absent);
        host.images = Fact::Unknown("containerd does not run".into());
        (host.cluster_id, host.pinned_machine_id) = (Fact::Absent, Fact::Absent);
        host.ledger.clear();
        (host.etcd_data, host.etcd_born, host.pod_cidr) = (false, false, None);
    }

    pub(crate) fn stop(&mut self, name: &str, unit: &str, active: &str) {
        let seen = self.unit(name, unit);
        active.clone_into(&mut seen.active);
        seen.stamp = None;
    }

    /// Makes the unit look as if it was never started on the host: only its file exists.
    pub(crate) fn unstarted(&mut self, name: &str, unit: &str) {
        let host = self.host(name);
        host.ledger.remove(&role::paths::key::unit(unit));
        host.units.insert(unit.to_owned(), Fact::Absent);
    }

    /// Changes the content of a file on a host. No process has read the new content yet.
    pub(crate) fn edit_beneath(&mut self, name: &str, path: &str) {
        match self.host(name).files.get_mut(path) {
            Some(Fact::Known(file)) => {
                file.digest = Some(Digest::of("edited"));
                file.text.iter_mut().for_each(|text| text.push_str("# edited\n"));
            }
            other => panic!("{name}: {path}: {other:?}"),
        }
    }

    /// Changes the content of a file on a host. All units that read the file have already read the new content.
    pub(crate) fn edit(&mut self, name: &str, path: &str) {
        self.edit_beneath(name, path);
        for unit in self.host(name).units.values_mut() {
            if let Fact::Known(UnitSeen { stamp: Some(stamp), .. }) = unit
                && let Some(value) = stamp.0.get_mut(path)
            {
                *value = Digest::of("edited").to_string();
            }
        }
    }

    /// Makes a running unit look as if it had read older versions of all its files.
    pub(crate) fn outdate(&mut self, name: &str, unit: &str) {
        let stamp = self.unit(name, unit).stamp.as_mut().unwrap();
        stamp.0.values_mut().for_each(|value| *value = "older".to_owned());
    }
}

/// Returns the step with this id.
pub(crate) fn step<'a>(plan: &'a Plan, id: &str) -> &'a Step {
    plan.steps.iter().find(|step| step.id.as_str() == id).unwrap_or_else(|| panic!("no {id} in {:#?}", ids(plan)))
}

pub(crate) fn ids(plan: &Plan) -> Vec<&str> {
    plan.steps.iter().map(|step| step.id.as_str()).collect()
}

/// Returns what the resource `what` waits for.
pub(crate) fn waits<'a>(plan: &'a Plan, what: &str) -> Option<&'a str> {
    plan.waiting.iter().find(|item: &&Waiting| item.what == what).map(|item| item.until.as_str())
}

/// Whether `later` waits for `earlier`, directly or through other steps.
pub(crate) fn comes_after(plan: &Plan, later: &str, earlier: &str) -> bool {
    let direct = &step(plan, later).after;
    direct.iter().any(|id| id.as_str() == earlier || comes_after(plan, id.as_str(), earlier))
}

#[test]
fn a_settled_cluster_is_in_sync() {
    for (mains, works) in [(1, 0), (3, 2)] {
        let plan = Lab::settled(mains, works).plan();
        assert_eq!((&plan.changes, &plan.waiting), (&Vec::new(), &Vec::new()));
    }
    assert_eq!(Lab::settled(3, 2).spec.nodes[&node("work-1")].role, Role::Work);
}

/// Makes a disk look empty and unused.
fn clear_disk(disk: &mut DiskSeen) {
    (disk.blank, disk.filesystem_bytes) = (Some(true), None);
    disk.uuid.clear();
    disk.signatures.clear();
    disk.mounted.clear();
    disk.traits.clear();
}
