//! Backups that failed, are missing or too old.

use std::collections::BTreeMap;

use fmp_core::{
    backup::{Addressing, Bucket},
    host_program::backup::{BackupNote, MadeBackup, StorageNote},
    observed::{BackupsSeen, HostHealth, HostSetup},
    spec::{BackupInterval, BackupStorage, Backups},
};

use super::*;

const NOW: u64 = 1_797_000_000;
const HOUR: u64 = 3_600;

/// A cluster whose three mains have these newest backups, `None` for none.
fn lab(newest: [Option<u64>; 3]) -> Lab {
    let mut lab = Lab::settled(3, 1);
    lab.seen.now = i64::try_from(NOW).unwrap();
    for (name, newest) in ["main-1", "main-2", "main-3"].into_iter().zip(newest) {
        let newest = newest.map_or(Fact::Absent, Fact::Known);
        lab.host(name).health = Some(HostHealth {
            disks_with_one_id: [].into(),
            root: None,
            file_systems: BTreeMap::new(),
            links: BTreeMap::new(),
            routes: [].into(),
            etcd_fsync: Fact::Absent,
            name: Fact::Absent,
            entrances: Fact::Absent,
            setup: HostSetup::default(),
            backups: Some(BackupsSeen { newest, last: None }),
        });
    }
    lab
}

/// The doctor's problems with backups. The plan is that of the cluster without backups, since the timers are not the subject.
fn backup_problems(lab: &Lab) -> Vec<Problem> {
    problems_with_storage(lab, None)
}

fn problems_with_storage(lab: &Lab, storage: Option<BackupStorage>) -> Vec<Problem> {
    let plan = lab.plan();
    let (recipients, directory) = (["age1x".to_owned()].into(), "/srv/backups".to_owned());
    let backup = Backups { recipients, every: BackupInterval::H6, keep: 28, directory, storage };
    let spec = fmp_core::spec::Spec { backup: Some(backup), ..lab.spec.clone() };
    let problems = diagnose(&spec, &lab.seen, &plan);
    problems.into_iter().filter(|problem| problem.kind == Kind::Backup).collect()
}

fn note(lab: &mut Lab, name: &str, note: BackupNote) {
    lab.host(name).health.as_mut().unwrap().backups.as_mut().unwrap().last = Some(note);
}

#[test]
fn old_and_missing_backups_are_found() {
    let whats = |newest| backup_problems(&lab(newest)).into_iter().map(|problem| problem.what).collect::<Vec<_>>();
    assert_eq!(whats([None, Some(NOW - 12 * HOUR), None]), [""; 0], "one main has a recent one");
    let old = [Some(NOW - 13 * HOUR), Some(NOW - 40 * HOUR), None];
    assert_eq!(whats(old), ["the newest backup of the cluster is too old"]);
    assert_eq!(backup_problems(&lab(old))[0].evidence, ["it is 13 hours old, and one is made every 6h"]);
    assert_eq!(whats([None; 3]), ["the cluster has no backup"]);
    let mut silent = lab([None; 3]);
    silent.seen.hosts.insert(node("main-2"), Fact::Unknown("no route to host".into()));
    assert!(backup_problems(&silent).is_empty(), "the main that does not answer may have one");
    assert!(problems(&lab([None; 3])).iter().all(|problem| problem.kind != Kind::Backup), "no section, no problem");
}

#[test]
fn a_backup_that_failed_is_found_with_its_reason() {
    let mut lab = lab([Some(NOW - HOUR); 3]);
    let problem = "etcdctl snapshot save: Error: context deadline exceeded";
    note(
        &mut lab,
        "main-1",
        BackupNote { began: NOW - 60, made: None, problem: Some(problem.to_owned()), stored: None },
    );
    note(&mut lab, "main-2", BackupNote { began: NOW - 60, made: None, problem: None, stored: None });
    note(&mut lab, "main-3", BackupNote { began: NOW - 2 * HOUR, made: None, problem: None, stored: None });
    let found = backup_problems(&lab);
    let found: Vec<_> = found.iter().map(|problem| (&*problem.subject, &*problem.evidence[0])).collect();
    assert_eq!(found, [("main-1", problem), ("main-3", "it was interrupted")], "main-2 is still at it");

    let digest = fmp_core::Digest::of("");
    let made = MadeBackup { path: "/srv/backups/x".to_owned(), bytes: 1, digest, revision: 1, keys: 1 };
    let mut made_note = BackupNote { began: NOW - 2 * HOUR, made: Some(made), problem: None, stored: None };
    note(&mut lab, "main-1", made_note.clone());
    note(&mut lab, "main-3", made_note.clone());
    assert!(backup_problems(&lab).is_empty());
    made_note.problem = Some("/srv/backups/y: Permission denied".to_owned());
    note(&mut lab, "main-3", made_note);
    assert_eq!(backup_problems(&lab)[0].what, "it could not delete its oldest backups");
}

#[test]
fn backups_that_the_bucket_lacks_are_found() {
    let bucket = Bucket {
        endpoint: "https://s3.example.org".to_owned(),
        name: "backups".to_owned(),
        prefix: String::new(),
        region: "us-east-1".to_owned(),
        addressing: Addressing::Path,
        ca: None,
    };
    let storage = BackupStorage { bucket, credentials: "file:x".to_owned(), keep: 84 };
    let whats = |stored: [Option<StorageNote>; 3]| {
        let mut lab = lab([Some(NOW - HOUR); 3]);
        for (name, stored) in ["main-1", "main-2", "main-3"].into_iter().zip(stored) {
            note(&mut lab, name, BackupNote { began: NOW - 60, made: None, problem: None, stored });
        }
        let problems = problems_with_storage(&lab, Some(storage.clone())).into_iter();
        problems.map(|problem| format!("{}: {}", problem.what, problem.evidence[0])).collect::<Vec<_>>()
    };
    let stored = |hours: u64| Some(StorageNote { newest: Some(NOW - hours * HOUR), problem: None });
    assert_eq!(whats([stored(30), stored(12), None]), [""; 0]);
    assert_eq!(
        whats([stored(30), stored(13), None]),
        ["the newest backup in the bucket is too old: it is 13 hours old, and one is made every 6h"]
    );
    assert_eq!(whats([None, None, None]), ["the bucket has no backup: no main has stored one in backups"]);
    // The clock of main-1 was ahead when it made its last backup.
    let ahead = Some(StorageNote { newest: Some(NOW + 9_000 * HOUR), problem: None });
    assert_eq!(
        whats([ahead, stored(13), None]),
        ["the newest backup in the bucket is too old: it is 13 hours old, and one is made every 6h"]
    );
    let refused = Some(StorageNote { newest: None, problem: Some("403 AccessDenied".to_owned()) });
    assert_eq!(
        whats([stored(1), refused, None]),
        ["storing its last backup in the bucket did not fully succeed: 403 AccessDenied"]
    );
}
