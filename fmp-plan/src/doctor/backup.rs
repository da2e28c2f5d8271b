//! Finds backups that failed, are missing or too old.

use fmp_core::{
    NodeName, Severity, check,
    host_program::backup::{BackupNote, LIMIT_S},
    observed::{BackupsSeen, Fact},
    role::paths::unit::{BACKUP, BACKUP_TIMER},
    spec::Backups,
};

use super::{Cluster, Fix, Kind, Problem};

/// The number of intervals after which the newest backup is too old. One main may fail once.
const MISSED_INTERVALS: i64 = 2;

const HOUR_S: i64 = 3_600;

pub(super) fn problems(cluster: &Cluster<'_>) -> Vec<Problem> {
    let Some(wanted) = &cluster.spec.backup else { return Vec::new() };
    let mains: Vec<(&NodeName, &BackupsSeen)> = (cluster.spec.mains())
        .filter_map(|(name, _)| Some((name, cluster.observed.host(name)?.health.as_ref()?.backups.as_ref()?)))
        .collect();
    let failed = mains.iter().filter_map(|(name, seen)| failure(cluster, name, seen.last.as_ref()?));
    let unstored = mains.iter().filter_map(|(name, seen)| storage_failure(wanted, name, seen.last.as_ref()?));
    let own = age_problem(cluster, wanted, &mains);
    failed.chain(unstored).chain(own).chain(storage_age_problem(cluster, wanted, &mains)).collect()
}

/// The problem of a main that could not store its last backup in the bucket, or not delete the oldest ones there.
fn storage_failure(wanted: &Backups, name: &NodeName, last: &BackupNote) -> Option<Problem> {
    let bucket = &wanted.storage.as_ref()?.bucket;
    let evidence = last.stored.as_ref()?.problem.clone()?;
    Some(Problem {
        subject: name.to_string(),
        kind: Kind::Backup,
        severity: Severity::Warning,
        what: "storing its last backup in the bucket did not fully succeed".to_owned(),
        evidence: vec![evidence],
        cause: format!("{} does not answer, or its keys do not permit it", bucket.endpoint),
        fix: Fix::Hand(format!(
            "correct [backup.storage] in cluster.toml or the rights of its keys, run `fmp apply`, then `systemctl start {BACKUP}` \
             on {name}"
        )),
    })
}

/// The problem of a cluster whose newest backup in the bucket is too old or does not exist.
fn storage_age_problem(
    cluster: &Cluster<'_>,
    wanted: &Backups,
    mains: &[(&NodeName, &BackupsSeen)],
) -> Option<Problem> {
    let bucket = &wanted.storage.as_ref()?.bucket;
    let stored = mains.iter().filter_map(|(_, seen)| seen.last.as_ref()?.stored.as_ref()?.newest);
    // A main whose clock was ahead has noted a time in the future.
    let newest = stored.filter(|newest| seconds(*newest) <= cluster.observed.now + HOUR_S).max();
    let (what, evidence) = match newest {
        Some(newest) => {
            let age = cluster.observed.now - seconds(newest);
            if age <= MISSED_INTERVALS * i64::from(wanted.every.hours()) * HOUR_S {
                return None;
            }
            let every = wanted.every.as_str();
            let evidence = format!("it is {} hours old, and one is made every {every}", age / HOUR_S);
            ("the newest backup in the bucket is too old", evidence)
        }
        // A main that did not answer may have stored a backup.
        None if mains.len() < cluster.spec.mains().count() => return None,
        None => ("the bucket has no backup", format!("no main has stored one in {}", bucket.name)),
    };
    Some(Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::Backup,
        severity: Severity::Warning,
        what: what.to_owned(),
        evidence: vec![evidence],
        cause: "the timers have not run yet, the mains were off, the storage refuses backups, or the connection to it is too slow for `every`"
            .to_owned(),
        fix: Fix::Hand("make a backup now with `fmp backup`, which says what the storage answers".to_owned()),
    })
}

/// The problem of a main that could not make its last backup, or not delete its oldest ones.
fn failure(cluster: &Cluster<'_>, name: &NodeName, last: &BackupNote) -> Option<Problem> {
    let is_over = cluster.observed.now - seconds(last.began) > seconds(LIMIT_S);
    let evidence = match (&last.problem, &last.made) {
        (Some(problem), _) => problem.clone(),
        (None, None) if is_over => "it was interrupted".to_owned(),
        (None, _) => return None,
    };
    let (what, cause) = match last.made {
        Some(_) => ("it could not delete its oldest backups", "their directory is on a share that does not permit it"),
        None => ("its last backup failed", "etcd did not answer, the disk is full, or the host was switched off"),
    };
    Some(Problem {
        subject: name.to_string(),
        kind: Kind::Backup,
        severity: Severity::Warning,
        what: what.to_owned(),
        evidence: vec![evidence],
        cause: cause.to_owned(),
        fix: Fix::Hand(format!("read `journalctl -u {BACKUP}` on {name}, then make a backup with `fmp backup`")),
    })
}

/// The problem of a cluster whose newest backup on any main is too old or does not exist.
fn age_problem(cluster: &Cluster<'_>, wanted: &Backups, mains: &[(&NodeName, &BackupsSeen)]) -> Option<Problem> {
    let newest = mains.iter().filter_map(|(_, seen)| seen.newest.known()).max();
    let silent = mains.iter().filter_map(|(name, seen)| match &seen.newest {
        Fact::Unknown(why) => Some(format!("{name}: {why}")),
        Fact::Known(_) | Fact::Absent => None,
    });
    let silent: Vec<String> = silent.collect();
    let interval = i64::from(wanted.every.hours()) * HOUR_S;
    let (what, evidence) = match newest {
        Some(newest) => {
            let age = cluster.observed.now - seconds(*newest);
            if age <= MISSED_INTERVALS * interval {
                return None;
            }
            let every = wanted.every.as_str();
            let evidence = format!("it is {} hours old, and one is made every {every}", age / HOUR_S);
            ("the newest backup of the cluster is too old", evidence)
        }
        // A main that did not answer may have a backup.
        None if mains.len() < cluster.spec.mains().count() => return None,
        None => ("the cluster has no backup", format!("no main has one in {}", wanted.directory)),
    };
    let fixes = |step: &crate::Step| step.action.starts() == Some(BACKUP_TIMER);
    Some(Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::Backup,
        severity: Severity::Warning,
        what: what.to_owned(),
        evidence: std::iter::once(evidence).chain(silent).collect(),
        cause: "the timers have not run yet, the mains were off, or their backups fail".to_owned(),
        fix: cluster.fix(
            fixes,
            |what| what.ends_with(BACKUP_TIMER),
            || "make a backup now with `fmp backup`".to_owned(),
        ),
    })
}

fn seconds(seconds: u64) -> i64 {
    i64::try_from(seconds).unwrap_or(i64::MAX)
}
