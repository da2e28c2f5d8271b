//! systemd on a simulated host: its units, the stamps that they write when they start, and what a boot starts.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    sync::Arc,
};

use fmp_core::{
    Digest, KubeVersion, NodeName,
    observed::{Stamp, UnitSeen},
    resource::KeyNumber,
    role::paths::{STAMP, unit::SHARE, unit_file},
};

use serde::{Deserialize, Serialize};

use super::{
    Pace, World,
    api::{APISERVER, FLANNELD},
    balancer::BALANCER,
    etcd::{ETCD, data_directory},
    files::File,
    host::{Data, Host},
};

/// What systemd knows about a unit besides the unit's files.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Unit {
    pub(crate) enabled: bool,
    /// The numbers of the writes that had created the unit's files when systemd last read them. `None`: systemd has not read
    /// them yet.
    loaded: Option<Vec<u64>>,
    /// Whether an unmet condition prevented the unit's last start.
    held_back: bool,
    pub(crate) running: Option<Running>,
}

/// The process of a started unit.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is a fact of its own about a process")]
pub(crate) struct Running {
    /// The unit's inputs as its start recorded them. `None` if the script that records them was missing.
    stamp: Option<Stamp>,
    /// Whether the unit answers.
    pub(crate) answers: bool,
    /// For etcd: whether its member has had a leader since the start. Before that, etcd does not report to systemd that it is
    /// ready.
    #[serde(default)]
    pub(crate) led: bool,
    /// For a kubelet: whether it has registered its Node since the start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) registered: bool,
    /// Whether the process only seems to work: it ends again and again, or starts no pods. Its Node stays Ready.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_bad: bool,
    /// For a client that watches the API: the value of the etcd's counter `emptied` when the client first reached the API.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) watched_etcd: Option<u32>,
    /// The time at which the unit answers, in milliseconds since the world began. `None` until the world has computed this
    /// time.
    pub(crate) due_ms: Option<u64>,
    /// For a load balancer: the addresses of the servers in the configuration that it has read. `None`: unknown, and the
    /// balancer is taken to know all servers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) backends: Option<Vec<Ipv4Addr>>,
    /// For an apiserver: the keys for Secrets that it has read. The first one encrypts. `None`: it has only the cluster's first
    /// key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) secret_keys: Option<Vec<KeyNumber>>,
    /// The key identifiers of the authorities that the process trusts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) trusted: Vec<String>,
}

impl Unit {
    /// Returns a unit as an observation of a real host describes it. `loaded` says which files systemd has read.
    pub(crate) fn mirrored(seen: &UnitSeen, loaded: Vec<u64>) -> Self {
        let runs = !seen.is_down();
        let answers = seen.active == "active";
        let running = runs.then(|| Running { stamp: seen.stamp.clone(), answers, led: answers, ..Running::default() });
        Self { enabled: seen.enabled == "enabled", loaded: Some(loaded), held_back: !seen.condition, running }
    }
}

/// The result of a unit's start.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum StartResult {
    /// The unit was started.
    Runs,
    /// The unit does not exist, or its file is unusable.
    NoSuchUnit,
    /// An unmet condition prevented the start.
    HeldBack,
}

impl Host {
    /// Does what `systemctl daemon-reload` does.
    pub(crate) fn reload_units(&mut self) {
        let names: Vec<String> = self.units.keys().cloned().collect();
        for name in names {
            let loaded = self.unit_files(&name);
            if let Some(unit) = self.units.get_mut(&name) {
                unit.loaded = loaded;
            }
        }
    }

    /// Does what `systemctl enable` does: enables a unit and reads the files of all units again.
    pub(crate) fn enable(&mut self, name: &str) -> StartResult {
        if !self.files.contains_key(&unit_file(name)) {
            return StartResult::NoSuchUnit;
        }
        self.units.entry(name.to_owned()).or_default().enabled = true;
        self.reload_units();
        StartResult::Runs
    }

    /// Does what `systemctl restart` does. A unit that does not run is started.
    pub(crate) fn start(&mut self, name: &str) -> StartResult {
        self.start_with_conditions(name, true)
    }

    /// Starts or restarts a unit. `conditions` says whether systemd checks the unit's conditions, as a real systemd always
    /// does.
    ///
    /// systemd refuses a unit whose file has no section, because such a unit has no command. A running process then continues.
    pub(crate) fn start_with_conditions(&mut self, name: &str, conditions: bool) -> StartResult {
        let has_section = |text: &Arc<str>| text.lines().any(|line| line.starts_with('['));
        let Some(text) = self.unit_text(name).filter(has_section) else { return StartResult::NoSuchUnit };
        let held_back = conditions && !self.conditions_hold(&text);
        let stamp = self.stamp(name, &text, "ExecStartPre=");
        let loaded = self.unit_files(name);
        let trusted = self.keys_of_authorities(stamp.iter().flat_map(|stamp| stamp.0.keys()));
        let backends = (name == BALANCER).then(|| self.backends());
        let secret_keys = if name == APISERVER { self.keys_for_secrets(&text) } else { None };
        self.ills.without_routes &= held_back || name != FLANNELD;
        self.ills.unready &= held_back || name != APISERVER;
        if name == ETCD && !held_back {
            // etcd ignores data outside its own data directory.
            let is_own = |data: &Data| data_directory(&text).is_none_or(|directory| data.lies_in(directory));
            self.etcd_data = self.etcd_data.take().filter(is_own);
        }
        let is_bad = self.ills.bad_programs.contains(name);
        let unit = self.units.entry(name.to_owned()).or_default();
        unit.loaded = unit.loaded.take().or(loaded);
        unit.held_back = held_back;
        unit.running =
            (!held_back).then_some(Running { stamp, is_bad, backends, secret_keys, trusted, ..Running::default() });
        if held_back { StartResult::HeldBack } else { StartResult::Runs }
    }

    /// A running unit that read the file at `path` when it started.
    pub(crate) fn reader_of(&self, path: &str) -> Option<&str> {
        let has_read = |unit: &Unit| {
            let stamp = unit.running.as_ref().and_then(|running| running.stamp.as_ref());
            stamp.is_some_and(|stamp| stamp.0.contains_key(path))
        };
        self.units.iter().find(|(_, unit)| has_read(unit)).map(|(name, _)| name.as_str())
    }

    /// Removes the file at `path` from what units have recorded at their start.
    pub(crate) fn forget_read_content(&mut self, path: &str) {
        let running = self.units.values_mut().filter_map(|unit| unit.running.as_mut());
        running.filter_map(|running| running.stamp.as_mut()).for_each(|stamp| _ = stamp.0.remove(path));
    }

    /// Removes the record of what a unit has read at its start.
    pub(crate) fn forget_inputs(&mut self, name: &str) {
        if let Some(running) = self.units.get_mut(name).and_then(|unit| unit.running.as_mut()) {
            running.stamp = None;
        }
    }

    /// Ends the unit's process.
    pub(crate) fn end(&mut self, name: &str) {
        if let Some(unit) = self.units.get_mut(name) {
            unit.running = None;
        }
    }

    /// Does what `systemctl reload` does. The stamp gets new values for the files that `ExecReload=` names; its other lines
    /// stay.
    pub(crate) fn reload(&mut self, name: &str) {
        let Some(text) = self.unit_text(name) else { return };
        let noted = self.stamp(name, &text, "ExecReload=");
        let backends = (name == BALANCER).then(|| self.backends());
        let Some(running) = self.units.get_mut(name).and_then(|unit| unit.running.as_mut()) else { return };
        // A load balancer ignores a new configuration without any server.
        if backends.as_ref().is_some_and(Vec::is_empty) {
            return;
        }
        running.backends = backends;
        if let (Some(stamp), Some(Stamp(noted))) = (&mut running.stamp, noted) {
            stamp.0.extend(noted);
        }
    }

    /// Starts the enabled units, as a boot does.
    pub(crate) fn boot(&mut self) {
        self.boot_with(true);
    }

    /// Starts the enabled units, as a boot does. `conditions` says whether systemd checks the units' conditions.
    pub(crate) fn boot_with(&mut self, conditions: bool) {
        self.reload_units();
        let enabled: Vec<String> =
            self.units.iter().filter(|(_, unit)| unit.enabled).map(|(name, _)| name.clone()).collect();
        for name in enabled {
            self.start_with_conditions(&name, conditions);
        }
    }

    /// The unit as `systemctl show` describes it. `None` if the unit does not exist.
    pub(crate) fn unit_seen(&self, name: &str) -> Option<UnitSeen> {
        let has_file = self.files.contains_key(&unit_file(name));
        let none = Unit::default();
        let unit = self.units.get(name).unwrap_or(&none);
        if !has_file && unit.running.is_none() {
            return None;
        }
        let oneshot = self.unit_text(name).is_some_and(|text| text.contains("\nType=oneshot"));
        let (active, sub) = match (&unit.running, oneshot) {
            (Some(_), true) => ("active", "exited"),
            (Some(_), false) if !self.is_active(name) => ("activating", "start"),
            (Some(_), false) => ("active", "running"),
            (None, _) => ("inactive", "dead"),
        };
        let drop_ins = self.drop_ins(name).map(|(path, file)| (path.clone(), file.digest().unwrap_or(Digest::of(""))));
        Some(UnitSeen {
            active: active.to_owned(),
            sub: sub.to_owned(),
            enabled: if unit.enabled { "enabled" } else { "disabled" }.to_owned(),
            needs_reload: unit.loaded.is_some() && unit.loaded != self.unit_files(name),
            drop_ins: drop_ins.collect(),
            condition: !(unit.held_back
                || name == ETCD && self.etcd_data.as_ref().is_some_and(|data| data.is_set_aside)),
            stamp: unit.running.as_ref().and_then(|running| running.stamp.clone()),
        })
    }

    /// Whether systemd calls a unit active. A unit with `Type=notify` has to report that it is ready; etcd does so once its
    /// member has had a leader.
    pub(crate) fn is_active(&self, name: &str) -> bool {
        let Some(running) = self.units.get(name).and_then(|unit| unit.running.as_ref()) else { return false };
        let notifies = || self.unit_text(name).is_some_and(|text| text.contains("\nType=notify"));
        (running.answers && (running.led || name != ETCD)) || !(notifies() || name == SHARE && self.is_mounting_share())
    }

    /// The version of the program that a unit runs, if the program's path contains the version.
    pub(crate) fn running_version(&self, name: &str, program: &str) -> Option<KubeVersion> {
        let stamp = self.units.get(name)?.running.as_ref()?.stamp.as_ref()?;
        stamp.version_of(program)
    }

    pub(crate) fn unit_text(&self, name: &str) -> Option<Arc<str>> {
        self.files.get(&unit_file(name))?.shared_text()
    }

    /// Whether a unit exists: it has a file, or it still runs.
    pub(crate) fn has_unit(&self, name: &str) -> bool {
        self.files.contains_key(&unit_file(name)) || self.units.get(name).is_some_and(|unit| unit.running.is_some())
    }

    pub(crate) fn drop_ins(&self, name: &str) -> impl Iterator<Item = (&String, &File)> {
        let directory = format!("{}.d/", unit_file(name));
        let below = self.files.range(directory.clone()..).take_while(move |(path, _)| path.starts_with(&directory));
        below.filter(|(path, _)| extension(path) == Some("conf"))
    }

    /// The numbers of the writes that created the unit's file and its drop-ins. Two equal lists mean that no file has changed.
    pub(crate) fn unit_files(&self, name: &str) -> Option<Vec<u64>> {
        let own = self.files.get(&unit_file(name));
        let files = own.into_iter().chain(self.drop_ins(name).map(|(_, file)| file));
        let written: Vec<u64> = files.map(|file| file.written).collect();
        (!written.is_empty()).then_some(written)
    }

    /// Whether the unit's `ConditionPathExists=` lines hold: all lines without `|`, and at least one of the lines with `|`, if
    /// there are any.
    fn conditions_hold(&self, text: &str) -> bool {
        let conditions: Vec<&str> =
            text.lines().filter_map(|line| line.trim().strip_prefix("ConditionPathExists=")).collect();
        let (any, all): (Vec<&str>, Vec<&str>) = conditions.iter().partition(|path| path.starts_with('|'));
        let one = any.is_empty() || any.iter().any(|path| self.exists(path.trim_start_matches('|')));
        one && all.iter().all(|path| self.exists(path))
    }

    /// The stamp that the unit's recording command in `directive` would write now.
    fn stamp(&self, name: &str, text: &str, directive: &str) -> Option<Stamp> {
        if !self.files.contains_key(STAMP) {
            return None;
        }
        let text = text.replace("\\\n", " ");
        let command = text.lines().find(|line| line.trim().starts_with(directive) && line.contains(STAMP))?;
        let named = command.split_whitespace().skip_while(|word| *word != name).skip(1).map(str::to_owned);
        let unit = unit_file(name);
        let mut paths: Vec<String> = named.collect();
        if directive == "ExecStartPre=" {
            paths.extend(self.drop_ins(name).map(|(path, _)| path.clone()));
            paths.push(unit);
        }
        let value = |path: String| {
            let value = self.files.get(&path)?.stamp_value(&path);
            Some((path, value))
        };
        Some(Stamp(paths.into_iter().filter_map(value).collect::<BTreeMap<_, _>>()))
    }
}

fn extension(path: &str) -> Option<&str> {
    path.rsplit_once('.').map(|(_, extension)| extension)
}

impl File {
    /// A file's value in a stamp, as the script on real hosts writes it: a digest, or the output of `stat` for large and secret
    /// files.
    fn stamp_value(&self, path: &str) -> String {
        let secret = extension(path) == Some("key") || path.ends_with("/encryption.yaml");
        match self.digest() {
            Some(digest) if !secret && self.bytes() <= 1 << 20 => digest.to_string(),
            Some(_) | None => format!("stat:{}", self.stat()),
        }
    }
}

impl World {
    /// Whether the file at `path` has changed since the unit's process started and read it.
    pub(crate) fn file_changed_since_start(&self, node: &NodeName, unit: &str, path: &str) -> bool {
        let Some(host) = self.hosts.get(node) else { return false };
        let running = host.units.get(unit).and_then(|unit| unit.running.as_ref());
        let read = running.and_then(|running| running.stamp.as_ref()?.0.get(path).cloned());
        running.is_some() && read != host.files.get(path).map(|file| file.stamp_value(path))
    }

    /// Marks started units as answering when their time has come. Returns the time at which the next unit will answer.
    pub(crate) fn finish_unit_starts(&mut self) -> Option<u64> {
        let (clock, pace) = (self.clock_ms, self.pace);
        let serving = self.serving();
        let mut next = None;
        for host in self.hosts.values_mut().filter(|host| host.power.is_on()) {
            let refuses_share = host.refuses_share(self.is_share_empty);
            for (name, unit) in host.units.iter_mut().filter(|(name, _)| !refuses_share || *name != SHARE) {
                let Some(running) = unit.running.as_mut().filter(|running| !running.answers) else { continue };
                let due = *running.due_ms.get_or_insert_with(|| {
                    self.serial += 1;
                    clock + pace.unit(name, serving.contains(name), self.serial)
                });
                running.answers = due <= clock;
                if !running.answers {
                    next = Some(next.map_or(due, |next: u64| next.min(due)));
                }
            }
        }
        next
    }

    /// Units that already answer on some host. At the pace `Measured` they decide how long further units of the same name take
    /// to start.
    fn serving(&self) -> BTreeSet<String> {
        if self.pace != Pace::Measured {
            return BTreeSet::new();
        }
        let units = self.hosts.values().flat_map(|host| &host.units);
        let answer = units.filter(|(_, unit)| unit.running.as_ref().is_some_and(|running| running.answers));
        answer.map(|(name, _)| name.clone()).collect()
    }
}
