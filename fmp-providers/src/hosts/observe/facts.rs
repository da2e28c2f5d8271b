//! Reads facts about a host's machine: processors, memory, clock, kernel modules and addresses.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    ops::RangeInclusive,
};

use fmp_core::{
    observed::{Cgroup, ClockSync, Disk, HostFacts},
    os::{self, Release},
};
use fmp_exec::provider::HostQuestions;

use super::{
    listeners::listeners,
    sections::{Sections, UnreadableAnswer},
    texts::Texts,
    units::Units,
};

/// The lines `NAME<tab>VALUE` of the section `facts`.
pub(super) struct FactLines<'a>(Vec<(&'a str, &'a str)>);

impl<'a> FactLines<'a> {
    /// Reads the section `facts`.
    ///
    /// # Errors
    /// A line of the section has no tab.
    pub(super) fn read(sections: &Sections<'a>) -> Result<Self, UnreadableAnswer> {
        Ok(Self(sections.parsed("facts", |line| line.split_once('\t'))?))
    }

    /// Returns the first value with this name.
    pub(super) fn value(&self, name: &'static str) -> Option<&'a str> {
        self.values(name).next()
    }

    /// Whether the section has a line with this name.
    pub(super) fn has(&self, name: &'static str) -> bool {
        self.value(name).is_some()
    }

    /// Returns all values with this name. Each value has the form `KEY<tab>VALUE`.
    pub(super) fn pairs(&self, name: &'static str) -> BTreeMap<String, String> {
        let pair = |value: &'a str| value.split_once('\t').map(|(key, value)| (key.to_owned(), value.to_owned()));
        self.values(name).filter_map(pair).collect()
    }

    fn values(&self, name: &'static str) -> impl Iterator<Item = &'a str> {
        self.0.iter().filter(move |(key, _)| *key == name).map(|(_, value)| *value)
    }

    fn required(&self, name: &'static str) -> Result<&'a str, UnreadableAnswer> {
        self.value(name).ok_or(UnreadableAnswer::Missing(name))
    }
}

/// Reads the facts about a host. `asked_ms` lasts from the question to the answer, in milliseconds of this computer's clock.
pub(super) fn facts(
    sections: &Sections<'_>,
    texts: &Texts<'_>,
    units: &Units<'_>,
    ask: &HostQuestions,
    asked_ms: &RangeInclusive<i64>,
) -> Result<HostFacts, UnreadableAnswer> {
    let named = FactLines::read(sections)?;
    let os = Release::read(&texts.lines(os::RELEASE).iter().copied(), texts.line(os::ASTRA_VERSION));
    let systemd = named.required("systemd")?.split(' ').nth(1).and_then(|version| version.parse().ok());
    let root: Vec<u64> = named.required("root")?.split(' ').filter_map(|word| word.parse().ok()).collect();
    let &[block, total, free] = root.as_slice() else { return Err(UnreadableAnswer::Missing("root")) };
    let clock = named.value("clock").and_then(clock_ms).ok_or(UnreadableAnswer::Missing("clock"))?;
    Ok(HostFacts {
        hostname: texts.line("/proc/sys/kernel/hostname").ok_or(UnreadableAnswer::Missing("hostname"))?.to_owned(),
        machine_id: texts.line("/etc/machine-id").unwrap_or_default().to_owned(),
        architecture: named.required("architecture")?.to_owned(),
        os_id: os.id,
        os_version: os.version,
        os_name: os.name,
        kernel: texts.line("/proc/sys/kernel/osrelease").ok_or(UnreadableAnswer::Missing("kernel"))?.to_owned(),
        systemd: systemd.ok_or(UnreadableAnswer::Missing("systemd"))?,
        cpus: texts.line("/sys/devices/system/cpu/online").map_or(0, cpus),
        memory_bytes: texts.field("/proc/meminfo", "MemTotal:").map_or(0, |kib| kib << 10),
        root_bytes: block * total,
        root_free_bytes: block * free,
        disks: disks(texts),
        cgroup: if named.has("cgroup2") { Cgroup::V2 } else { Cgroup::V1 },
        swap_bytes: swap_bytes(texts),
        clock_offset_ms: clock_offset(clock, asked_ms),
        clock_sync: clock_sync(&named, units),
        programs: named.pairs("program"),
        modules: modules(&named, texts, &ask.modules),
        sysctls: sysctls(texts, &ask.sysctls),
        listeners: listeners(sections)?,
        addresses: addresses(sections).map(|(address, _)| address).collect(),
        prefixes: addresses(sections).filter_map(|(address, prefix)| Some((address, prefix?))).collect(),
        selinux_off: selinux_off(texts),
        firewall: firewall(texts, units),
    })
}

/// Returns the number of processors in a list such as `0-3,6`.
fn cpus(online: &str) -> u32 {
    let range = |part: &str| {
        let (from, to) = part.split_once('-').unwrap_or((part, part));
        Some(to.parse::<u32>().ok()?.checked_sub(from.parse().ok()?)? + 1)
    };
    online.split(',').filter_map(range).sum()
}

/// Returns the real disks. Block devices that the kernel makes from files, memory or other disks are left out, and so are CD and
/// floppy drives.
fn disks(texts: &Texts<'_>) -> Vec<Disk> {
    let made = |name: &str| ["loop", "ram", "zram", "sr", "fd", "dm-", "md"].iter().any(|kind| name.starts_with(kind));
    let disk = |(path, lines): (&str, &[&str])| {
        let name = path.strip_prefix("/sys/block/")?.strip_suffix("/size")?;
        let sectors: u64 = lines.first()?.parse().ok()?;
        (sectors > 0 && !made(name)).then(|| Disk { name: name.to_owned(), bytes: sectors * 512 })
    };
    texts.iter().filter_map(disk).collect()
}

/// Returns the sum of the sizes in `/proc/swaps`. This file begins with a header and has sizes in KiB.
fn swap_bytes(texts: &Texts<'_>) -> u64 {
    let kib = |line: &&str| line.split_whitespace().nth(2)?.parse::<u64>().ok();
    texts.lines("/proc/swaps").iter().skip(1).filter_map(kib).map(|kib| kib << 10).sum()
}

/// Reads `SECONDS.NANOSECONDS`, as `date +%s.%N` prints them, in milliseconds. The nanoseconds are a number and no decimal
/// fraction: the uutils of Ubuntu 26.04 leave out leading zeros, and also ignore the width in `%3N`
/// (<https://github.com/uutils/coreutils/issues/12001>).
fn clock_ms(text: &str) -> Option<i64> {
    let (seconds, nanoseconds) = text.split_once('.')?;
    Some(seconds.parse::<i64>().ok()? * 1000 + nanoseconds.parse::<i64>().ok()? / 1_000_000)
}

/// Returns the smallest possible error of the host's clock, in milliseconds. The host read its clock at an unknown time between
/// the question and the answer. On a busy computer, seconds may pass between the two. A correct clock must not be reported as
/// wrong because of these seconds.
fn clock_offset(clock_ms: i64, asked_ms: &RangeInclusive<i64>) -> i64 {
    clock_ms - clock_ms.clamp(*asked_ms.start(), *asked_ms.end())
}

/// Whether the clock is synchronised, as the host's time service reports. Hosts have no program that asks the kernel for this
/// state.
fn clock_sync(named: &FactLines<'_>, units: &Units<'_>) -> ClockSync {
    let runs = |names: &[&str]| names.iter().any(|name| units.is_active(name));
    if runs(&["systemd-timesyncd.service"]) {
        return if named.has("synchronised") { ClockSync::Synchronised } else { ClockSync::Unsynchronised };
    }
    if runs(&["chrony.service", "chronyd.service"]) {
        // The last field in the output of `chronyc -c tracking` is the leap status.
        return match named.value("chrony").and_then(|line| line.rsplit(',').next()) {
            Some("Normal" | "Insert second" | "Delete second") => ClockSync::Synchronised,
            Some("Not synchronised") => ClockSync::Unsynchronised,
            Some(_) | None => ClockSync::Unknown,
        };
    }
    if runs(&["ntp.service", "ntpd.service", "ntpsec.service"]) {
        ClockSync::Unknown
    } else {
        ClockSync::Unsynchronised
    }
}

/// Returns the modules in `asked` that are loaded, installed or built into the kernel. A file system that the kernel supports counts as a
/// module.
fn modules(named: &FactLines<'_>, texts: &Texts<'_>, asked: &BTreeSet<String>) -> BTreeSet<String> {
    let loaded = texts.lines("/proc/modules").iter().filter_map(|line| line.split(' ').next());
    let file_systems = texts.lines("/proc/filesystems").iter().filter_map(|line| line.split('\t').next_back());
    let there: BTreeSet<&str> = loaded.chain(file_systems).chain(named.values("module")).collect();
    asked.iter().filter(|module| there.contains(module.as_str())).cloned().collect()
}

fn sysctls(texts: &Texts<'_>, asked: &BTreeSet<String>) -> BTreeMap<String, String> {
    let value = |name: &String| Some((name.clone(), texts.line(&sysctl_path(name))?.replace('\t', " ")));
    asked.iter().filter_map(value).collect()
}

/// Returns the `SELinux` booleans that are off, if `SELinux` is enforcing. The file of a boolean has its current and its pending
/// value, for example `0 0` (<https://github.com/SELinuxProject/selinux-notebook/blob/main/src/lsm_selinux.md>).
fn selinux_off(texts: &Texts<'_>) -> BTreeSet<String> {
    if texts.line("/sys/fs/selinux/enforce") != Some("1") {
        return BTreeSet::new();
    }
    let off = |(path, lines): (&str, &[&str])| {
        let name = path.strip_prefix("/sys/fs/selinux/booleans/")?;
        lines.first()?.starts_with('0').then(|| name.to_owned())
    };
    texts.iter().filter_map(off).collect()
}

/// Returns the name of the active firewall. The unit of ufw is active even if the firewall is off, so this function also reads
/// ufw's configuration file.
fn firewall(texts: &Texts<'_>, units: &Units<'_>) -> Option<String> {
    if units.is_active("firewalld.service") {
        return Some("firewalld".to_owned());
    }
    let filters = units.is_active("ufw.service") && texts.lines("/etc/ufw/ufw.conf").contains(&"ENABLED=yes");
    filters.then(|| "ufw".to_owned())
}

/// Returns the addresses in the output of `ip -o -4 addr show`, each with the length of its prefix.
fn addresses<'a>(sections: &'a Sections<'_>) -> impl Iterator<Item = (Ipv4Addr, Option<u8>)> + 'a {
    sections.lines("addresses").filter_map(address)
}

/// Returns the addresses of each network link by the link's name.
pub(super) fn addresses_by_link<'a>(sections: &Sections<'a>) -> BTreeMap<&'a str, BTreeSet<Ipv4Addr>> {
    let mut links: BTreeMap<&str, BTreeSet<Ipv4Addr>> = BTreeMap::new();
    for line in sections.lines("addresses") {
        let link = line.split_whitespace().nth(1).and_then(|name| name.split('@').next());
        if let (Some(link), Some((address, _))) = (link, address(line)) {
            links.entry(link).or_default().insert(address);
        }
    }
    links
}

/// Reads a line such as `2: eth0    inet 192.0.2.1/24 …`. The address of a point-to-point link has no prefix, as in `inet
/// 192.0.2.1 peer 192.0.2.2/32`.
fn address(line: &str) -> Option<(Ipv4Addr, Option<u8>)> {
    let word = line.split_whitespace().skip_while(|word| *word != "inet").nth(1)?;
    let (address, prefix) = word.split_once('/').map_or((word, None), |(address, prefix)| (address, Some(prefix)));
    Some((address.parse().ok()?, prefix.and_then(|prefix| prefix.parse().ok()).filter(|prefix| *prefix <= 32)))
}

/// Returns the path of the kernel's file for the sysctl `name`.
pub(super) fn sysctl_path(name: &str) -> String {
    format!("/proc/sys/{}", name.replace('.', "/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_the_length_of_its_prefix() {
        let seen = |rest: &str| address(&format!("2: eth0    inet {rest} scope global eth0"));
        let host = Ipv4Addr::new(192, 0, 2, 1);
        assert_eq!(seen("192.0.2.1/24 brd 192.0.2.255"), Some((host, Some(24))));
        assert_eq!(seen("192.0.2.1 peer 192.0.2.2/32"), Some((host, None)));
        assert_eq!(seen("192.0.2.1/99"), Some((host, None)));
        assert_eq!(address("2: eth0    inet6 fe80::1/64"), None);
    }

    #[test]
    fn processors_are_counted_in_ranges() {
        assert_eq!((cpus("0"), cpus("0-3"), cpus("0-3,6,8-9"), cpus("")), (1, 4, 7, 0));
    }

    #[test]
    fn the_clock_is_read_with_and_without_leading_zeros() {
        assert_eq!(clock_ms("1777165239.097839160"), Some(1_777_165_239_097));
        assert_eq!(clock_ms("1777165239.97839160"), Some(1_777_165_239_097));
        assert_eq!(clock_ms("1777165239"), None);
    }

    #[test]
    fn a_slow_answer_does_not_make_a_clock_wrong() {
        let asked_ms = 1_000..=4_000;
        let offsets = [400, 1_000, 3_999, 4_600].map(|clock_ms| clock_offset(clock_ms, &asked_ms));
        assert_eq!(offsets, [-600, 0, 0, 600]);
    }
}
