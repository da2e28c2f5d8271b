//! Reads the health of a host from `health.sh`: free space, links, routes, the speed of etcd's disk, and DNS.

#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{Ipv4Addr, SocketAddrV4},
    time::Duration,
};

use fmp_core::{
    host_program::backup::id_and_time_of_backup,
    net::Cidr,
    observed::{BackupsSeen, Fact, FileSystem, HostHealth, HostSetup, Latencies, Link, NameAnswer, RootSeen, Route},
};
use fmp_exec::provider::{BackupQuestion, HealthQuestion, NameQuestion};

use super::{
    facts::addresses_by_link,
    sections::{Sections, UnreadableAnswer},
};

/// The id of the DNS question. The id may be constant, because each question uses a new socket.
const QUERY_ID: [u8; 2] = [0x46, 0x4d];

/// How far in the future the time of a backup may be before it is ignored, in seconds. This allows for differences between
/// clocks.
const CLOCKS_DIFFER_S: i64 = 3_600;

/// Adds the shell variables with the questions about a host's health to a script.
pub(super) fn ask(ask: Option<&HealthQuestion>, list: &mut impl FnMut(&str, &mut dyn Iterator<Item = String>)) {
    let place = |at: SocketAddrV4| [at.ip().to_string(), at.port().to_string()];
    let name = || ask.and_then(|ask| ask.name.as_ref());
    list("health", &mut ask.map(|_| "1".to_owned()).into_iter());
    list("health_directories", &mut ask.into_iter().flat_map(|ask| &ask.directories).map(|path| format!(".{path}")));
    list("etcd_metrics", &mut ask.and_then(|ask| ask.etcd_metrics).map(place).into_iter().flatten());
    list("name_server", &mut name().map(|name| place(name.server)).into_iter().flatten());
    list("health_entrances", &mut ask.into_iter().flat_map(|ask| ask.entrances.iter().cloned()));
    list(
        "backup_directory",
        &mut ask.and_then(|ask| ask.backups.as_ref()).map(|ask| format!(".{}", ask.directory)).into_iter(),
    );
    list("name_question", &mut name().map(|name| escaped(&query(&name.name))).into_iter());
}

/// Returns a DNS question for the IPv4 address of `name` ([RFC 1035](https://www.rfc-editor.org/rfc/rfc1035#section-4)).
fn query(name: &str) -> Vec<u8> {
    let mut bytes = QUERY_ID.to_vec();
    // The header's flags ask for recursion. The counts say that the message has one question and no other records.
    bytes.extend([1, 0, 0, 1, 0, 0, 0, 0, 0, 0]);
    for label in name.split('.') {
        bytes.extend(u8::try_from(label.len()));
        bytes.extend(label.as_bytes());
    }
    // An empty label ends the name. The question is for type A and class IN.
    bytes.extend([0, 0, 1, 0, 1]);
    bytes
}

/// Returns `bytes` as octal escapes for the shell's `printf`.
fn escaped(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("\\{byte:03o}")).collect()
}

/// Reads the section `health`. `now` is the time in seconds since 1970.
///
/// # Errors
/// The section has a line that `health.sh` does not write.
pub(super) fn read(sections: &Sections<'_>, ask: &HealthQuestion, now: i64) -> Result<HostHealth, UnreadableAnswer> {
    let lines: Vec<(&str, &str)> = sections.parsed("health", |line| line.split_once('\t'))?;
    let told = HealthLines(lines);
    Ok(HostHealth {
        file_systems: told.file_systems(),
        links: told.links(&addresses_by_link(sections)),
        routes: told.values("route").filter_map(route).collect(),
        etcd_fsync: if ask.etcd_metrics.is_some() { told.fsync() } else { Fact::Absent },
        name: ask.name.as_ref().map_or(Fact::Absent, |name| told.name(name)),
        entrances: if ask.entrances.is_empty() { Fact::Absent } else { told.entrances() },
        setup: told.setup(),
        backups: ask.backups.as_ref().map(|ask| told.backups(ask, now)),
        disks_with_one_id: told.disks_with_one_id(),
        root: RootSeen::read(&told.values("root").filter_map(|line| line.split_once('\t')).collect::<Vec<_>>()),
    })
}

/// What a host says for the details of an observation. A value is `None` if the host did not answer it.
pub(super) struct HostDetails {
    /// Whether the host enforces network policies, as `fmp-host policies` says.
    pub(super) enforces_policies: Option<bool>,
    /// Whether the server of the mounted share answers.
    pub(super) share_answers: Option<bool>,
}

pub(super) fn details(sections: &Sections<'_>) -> HostDetails {
    let value = |word| sections.lines("health").find_map(|line| line.strip_prefix(word)?.strip_prefix('\t'));
    let is_enforced = |answer| serde_json::from_str::<serde_json::Value>(answer).ok()?["enforced"].as_bool();
    HostDetails {
        enforces_policies: value("policies").and_then(is_enforced),
        share_answers: value("share").map(|answer| answer == "answers"),
    }
}

/// The lines `WORD<tab>VALUE` of the section `health`.
struct HealthLines<'a>(Vec<(&'a str, &'a str)>);

impl<'a> HealthLines<'a> {
    fn values(&self, word: &'static str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(key, _)| *key == word).map(|(_, value)| *value)
    }

    /// Returns the file systems of the asked folders. A line `room` has the form `PATH<tab>ID BLOCK BLOCKS AVAILABLE INODES
    /// FREE`. A folder whose file system has the same id as the root's is left out.
    fn file_systems(&self) -> BTreeMap<String, FileSystem> {
        let rooms: Vec<(&str, &str, FileSystem)> = self.values("room").filter_map(parse_file_system).collect();
        let root = rooms.iter().find(|(path, ..)| *path == ".").map(|(_, id, _)| *id);
        let own = rooms.iter().filter(|(_, id, _)| Some(*id) != root);
        own.map(|(path, _, parse_file_system)| (path.trim_start_matches('.').to_owned(), *parse_file_system)).collect()
    }

    /// Returns the devices of each UUID that several devices have. A line `disk-id` has the form `/dev/sdb: UUID="…"`.
    fn disks_with_one_id(&self) -> BTreeMap<String, BTreeSet<String>> {
        let mut devices: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for (device, id) in self.values("disk-id").filter_map(|line| line.split_once(": UUID=")) {
            devices.entry(id.trim_matches([' ', '"']).to_owned()).or_default().insert(device.to_owned());
        }
        devices.retain(|_, devices| devices.len() > 1);
        devices
    }

    fn setup(&self) -> HostSetup {
        let owned = |word| self.values(word).map(str::to_owned);
        HostSetup {
            pod_networks: owned("pod-network").collect(),
            dns_servers: owned("dns").collect(),
            dns_servers_for_pods: owned("dns-for-pods").collect(),
            iptables: owned("iptables").next(),
        }
    }

    /// Returns the newest of the cluster's backups, and the note about the last one. A clock that was ahead gives backups a time in the
    /// future, which says nothing about their age.
    fn backups(&self, ask: &BackupQuestion, now: i64) -> BackupsSeen {
        let times = self.values("backup").filter_map(|name| Some(id_and_time_of_backup(&ask.cluster, name)?.1));
        let (past, future): (Vec<u64>, Vec<u64>) =
            times.partition(|time| i64::try_from(*time).is_ok_and(|time| time <= now + CLOCKS_DIFFER_S));
        let newest = match (past.into_iter().max(), self.values("backup-directory").next()) {
            (Some(newest), _) => Fact::Known(newest),
            (None, Some(why)) => Fact::Unknown(format!("{} {why}", ask.directory)),
            (None, None) if !future.is_empty() => {
                Fact::Unknown("its backups have times in the future, because its clock was ahead".to_owned())
            }
            (None, None) => Fact::Absent,
        };
        let last = self.values("backup-note").next().and_then(|note| serde_json::from_str(note).ok());
        BackupsSeen { newest, last }
    }

    fn links(&self, addresses: &BTreeMap<&str, BTreeSet<Ipv4Addr>>) -> BTreeMap<String, Link> {
        let link = |line: &str| {
            let (name, mtu) = link(line)?;
            Some((name.to_owned(), Link { mtu, addresses: addresses.get(name).cloned().unwrap_or_default() }))
        };
        self.values("link").filter_map(link).collect()
    }

    fn fsync(&self) -> Fact<Latencies> {
        let lines = || self.values("fsync");
        let Some(total) = lines().find_map(|line| count(line.strip_prefix("count ")?)) else {
            return self.unanswered("etcd did not tell its figures");
        };
        Fact::Known(Latencies { at_most_us: lines().filter_map(parse_bucket).collect(), total })
    }

    fn name(&self, ask: &NameQuestion) -> Fact<NameAnswer> {
        let Some(answer) = self.values("name").next() else { return self.unanswered("the host did not check it") };
        let byte = |word: &str| u8::from_str_radix(word, 16).ok().filter(|_| word.len() == 2);
        match answer.split_whitespace().map(byte).collect::<Option<Vec<u8>>>() {
            Some(bytes) => Fact::Known(name_answer(&bytes, ask.address)),
            None => Fact::Unknown(answer.trim().chars().take(200).collect()),
        }
    }

    /// Returns whether each entrance is open. A line has the form `HOST:PORT open` or `HOST:PORT closed`.
    fn entrances(&self) -> Fact<BTreeMap<String, bool>> {
        let each = |line: &str| line.split_once(' ').map(|(at, how)| (at.to_owned(), how == "open"));
        let told: BTreeMap<String, bool> = self.values("entrance").filter_map(each).collect();
        if told.is_empty() { self.unanswered("the host did not check it") } else { Fact::Known(told) }
    }

    fn unanswered<T>(&self, why: &str) -> Fact<T> {
        let has_bash = self.values("bash").next().is_none();
        Fact::Unknown(if has_bash { why } else { "the host has no bash, which this check needs" }.to_owned())
    }
}

fn parse_file_system(line: &str) -> Option<(&str, &str, FileSystem)> {
    let (path, figures) = line.split_once('\t')?;
    let (id, figures) = figures.split_once(' ')?;
    let figures: Option<Vec<u64>> = figures.split(' ').map(|word| word.parse().ok()).collect();
    let [block, blocks, free, inodes, free_inodes] = figures?[..] else { return None };
    Some((
        path,
        id,
        FileSystem { bytes: block.saturating_mul(blocks), free_bytes: block.saturating_mul(free), inodes, free_inodes },
    ))
}

/// Returns the name and the MTU of a network link from a line such as `2: eth0@if5: <BROADCAST,UP> mtu 1500 qdisc …`.
fn link(line: &str) -> Option<(&str, u32)> {
    let mut words = line.split_whitespace().skip(1);
    let name = words.next()?.trim_end_matches(':').split('@').next()?;
    let mtu = words.skip_while(|word| *word != "mtu").nth(1)?;
    Some((name, mtu.parse().ok()?))
}

/// Reads a route from a line such as `10.244.3.0/24 via 198.18.0.21 dev eth0 …`, `default via …` or `10.244.0.0/24 dev cni0 …`.
fn route(line: &str) -> Option<Route> {
    let words: Vec<&str> = line.split_whitespace().collect();
    let after = |what: &str| words.iter().position(|word| *word == what).and_then(|at| words.get(at + 1));
    let to = match *words.first()? {
        "default" => Cidr::containing(Ipv4Addr::UNSPECIFIED, 0),
        range if range.contains('/') => range.parse().ok()?,
        address => Cidr::containing(address.parse().ok()?, 32),
    };
    let dev = (*after("dev")?).to_owned();
    Some(Route { to, via: after("via").and_then(|address| address.parse().ok()), link: dev })
}

/// Reads a bucket of etcd's histogram, such as `bucket{le="0.002"} 40`. Returns the bucket's upper bound in microseconds, and its
/// count. The last bucket has no finite bound and gives `None`; its count is the total.
fn parse_bucket(line: &str) -> Option<(u64, u64)> {
    let (bound, times) = line.strip_prefix("bucket{le=\"")?.split_once("\"} ")?;
    let bound = Duration::try_from_secs_f64(bound.parse().ok()?).ok()?;
    Some((u64::try_from(bound.as_micros()).ok()?, count(times)?))
}

/// Reads a count. etcd writes large counts in the form `1.234567e+06`.
fn count(word: &str) -> Option<u64> {
    Some(Duration::try_from_secs_f64(word.parse().ok()?).ok()?.as_secs())
}

/// Returns whether a DNS answer contains the expected address, or what the answer says instead.
fn name_answer(answer: &[u8], address: Ipv4Addr) -> NameAnswer {
    let unread = || NameAnswer::Wrong("an answer that can't be read".to_owned());
    if answer.is_empty() {
        return NameAnswer::Silence;
    }
    if !answer.starts_with(&QUERY_ID) {
        return unread();
    }
    match answer.get(3).map(|flags| flags & 0xf) {
        Some(0) => {}
        Some(2) => return NameAnswer::Wrong("SERVFAIL".to_owned()),
        Some(3) => return NameAnswer::Wrong("NXDOMAIN".to_owned()),
        Some(5) => return NameAnswer::Wrong("REFUSED".to_owned()),
        Some(code) => return NameAnswer::Wrong(format!("error {code}")),
        None => return unread(),
    }
    match addresses(answer) {
        Some(all) if all.contains(&address) => NameAnswer::Right,
        Some(all) => NameAnswer::Wrong(all.first().map_or_else(|| "no address".to_owned(), Ipv4Addr::to_string)),
        None => unread(),
    }
}

/// Returns the IPv4 addresses in the records of a DNS answer.
fn addresses(answer: &[u8]) -> Option<BTreeSet<Ipv4Addr>> {
    let number = |at: usize| Some(u16::from_be_bytes([*answer.get(at)?, *answer.get(at + 1)?]));
    let mut found = BTreeSet::new();
    // Skip the question: its name, its type and its class.
    let mut at = end_of_name(answer, 12)? + 4;
    for _ in 0..number(6)? {
        at = end_of_name(answer, at)?;
        let (kind, length) = (number(at)?, usize::from(number(at + 8)?));
        let data = answer.get(at + 10..at + 10 + length)?;
        if let (1, &[a, b, c, d]) = (kind, data) {
            found.insert(Ipv4Addr::new(a, b, c, d));
        }
        at += 10 + length;
    }
    Some(found)
}

/// Returns the position after the name that begins at `at`. A name ends with an empty label or with a pointer of two bytes.
fn end_of_name(bytes: &[u8], mut at: usize) -> Option<usize> {
    loop {
        match *bytes.get(at)? {
            0 => return Some(at + 1),
            pointer if pointer >= 0xc0 => return Some(at + 2),
            length => at += 1 + usize::from(length),
        }
    }
}
