//! Finds problems of a host's disks: little free space, copies of its volume, and slow writes to the disk below etcd.

use fmp_core::{
    NodeName, Severity,
    observed::{FileSystem, Latencies},
    spec::{Environment, SettingsVersion},
};

use super::{Cluster, Fix, Kind, Problem};

/// The percentile of write times that is judged
/// ([etcd's advice](https://etcd.io/docs/v3.5/faq/#what-does-the-etcd-warning-failed-to-send-out-heartbeat-on-time-mean)).
const PERCENTILE: u8 = 99;

/// The longest time that etcd's advice allows for 99 of 100 writes, in microseconds.
const MAX_WRITE_US: u64 = 10_000;

/// etcd's default heartbeat interval, in microseconds. A leader whose writes take as long sends its heartbeats late.
const HEARTBEAT_INTERVAL_US: u64 = 100_000;

/// With fewer writes, their times are not judged, since a single slow write would decide. A cluster makes this many
/// writes in a few minutes.
const MIN_WRITES: u64 = 1_000;

/// The percentage of free space below which a disk counts as full, if the profile does not say when the kubelet begins
/// to evict pods.
const MIN_FREE_PERCENT: u64 = 10;

/// The percentage of free inodes below which a file system counts as full: the kubelet's own default for evictions.
const MIN_FREE_INODES_PERCENT: u64 = 5;

pub(super) fn problems(cluster: &Cluster<'_>, name: &NodeName) -> Vec<Problem> {
    let Some(health) = cluster.observed.host(name).and_then(|host| host.health.as_ref()) else { return Vec::new() };
    let full = health.file_systems.iter().filter_map(|(path, room)| full_disk_problem(cluster, name, path, room));
    // Machines on one computer share its disk, so the times say nothing about a single machine.
    let has_own_disk = cluster.spec.environment != Environment::Local;
    let slow = health.etcd_fsync.known().filter(|_| has_own_disk).and_then(|fsync| slow_disk_problem(name, fsync));
    full.chain(slow).chain(copy_problem(cluster, name)).collect()
}

/// The problem of a host on which several devices have the UUID of its volume, or that of one of the volume's disks in LVM.
fn copy_problem(cluster: &Cluster<'_>, name: &NodeName) -> Option<Problem> {
    let host = cluster.observed.host(name)?;
    let (note, copied) = (host.volume.as_ref()?.note.as_ref()?, &host.health.as_ref()?.disks_with_one_id);
    let describe = |id: &String| {
        let devices: Vec<&str> = copied.get(id)?.iter().map(String::as_str).collect();
        Some(format!("{} have the UUID {id}", devices.join(" and ")))
    };
    let evidence: Vec<String> = [&note.uuid].into_iter().chain(note.members.values()).filter_map(describe).collect();
    // From version 3 of the settings on, a single disk is mounted by its name. LVM always finds its disks by their UUIDs.
    let is_found_by_id = cluster.spec.settings < SettingsVersion::V3 || !note.members.is_empty();
    let cause = "a cloned disk, or the disk of a replaced machine, is attached";
    (!evidence.is_empty()).then(|| Problem {
        subject: name.to_string(),
        kind: Kind::DiskCopy,
        severity: if is_found_by_id { Severity::Error } else { Severity::Warning },
        what: "another disk has the UUID of its volume".to_owned(),
        evidence,
        cause: if is_found_by_id {
            format!("{cause}; after a boot, its old data may be mounted")
        } else {
            cause.to_owned()
        },
        fix: Fix::Hand(format!("detach the disk that cluster.toml does not name for {name}")),
    })
}

fn full_disk_problem(cluster: &Cluster<'_>, name: &NodeName, path: &str, room: &FileSystem) -> Option<Problem> {
    let profile = cluster.spec.nodes.get(name).map_or(&cluster.spec.profile, |node| cluster.spec.profile_of(node));
    let evicts = profile.settings.eviction_hard.get("nodefs.available");
    let least = evicts.and_then(|text| text.strip_suffix('%')?.parse().ok()).unwrap_or(MIN_FREE_PERCENT);
    let lacks_space = room.free_bytes < room.bytes / 100 * least;
    let lacks_inodes = room.inodes > 0 && room.free_inodes < room.inodes / 100 * MIN_FREE_INODES_PERCENT;
    let evidence = [
        lacks_space.then(|| format!("{} of {} MB are free, below {least} %", room.free_bytes >> 20, room.bytes >> 20)),
        lacks_inodes.then(|| {
            format!("{} of {} inodes are free, below {MIN_FREE_INODES_PERCENT} %", room.free_inodes, room.inodes)
        }),
    ];
    (lacks_space || lacks_inodes).then(|| Problem {
        subject: name.to_string(),
        kind: Kind::DiskFull,
        severity: Severity::Error,
        what: format!("the file system at {path} is nearly full"),
        evidence: evidence.into_iter().flatten().collect(),
        cause: "logs, images or other files fill it; the kubelet evicts pods when it is full".to_owned(),
        fix: Fix::Hand(format!("delete what is not needed below {path}, or enlarge its disk")),
    })
}

fn slow_disk_problem(name: &NodeName, fsync: &Latencies) -> Option<Problem> {
    let took_us = fsync.within_us(PERCENTILE).filter(|took_us| *took_us > MAX_WRITE_US && fsync.total >= MIN_WRITES)?;
    let ms = |us: u64| format!("{}.{} ms", us / 1_000, us % 1_000 / 100);
    Some(Problem {
        subject: name.to_string(),
        kind: Kind::EtcdFsync,
        severity: if took_us > HEARTBEAT_INTERVAL_US { Severity::Error } else { Severity::Warning },
        what: format!("the disk is slow: one in a hundred writes of etcd takes {} or longer", ms(took_us)),
        evidence: vec![format!("{} writes since etcd started; etcd advises at most {}", fsync.total, ms(MAX_WRITE_US))],
        cause: "the disk itself is slow, or other programs write to it heavily".to_owned(),
        fix: Fix::Hand(
            "give etcd's data directory an SSD of its own (`fio --fdatasync=1` measures a disk), or find what else writes \
             to this one"
                .to_owned(),
        ),
    })
}
