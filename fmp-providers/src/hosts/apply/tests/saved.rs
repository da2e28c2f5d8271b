//! Tests that the state of etcd is saved before a risky change.

use fmp_plan::action::{RiskyChange, SavedForm};

use super::*;

const FILE: &str = "/var/lib/fmp/snapshots/upgrade.db";

/// An etcdctl with a database of `bytes` bytes.
fn etcdctl(bytes: u64) -> String {
    format!(
        "umask 077\ncase \"$*\" in *'endpoint status'*) echo '[{{\"Status\":{{\"dbSize\":{bytes},\"dbSizeInUse\":7}}}}]' ;; *'get health'*) ;; \
         *'snapshot save '*) for path; do :; done; echo taken >\"$path\" ;; *) exit 1 ;; esac"
    )
}

fn saving(form: SavedForm) -> Action {
    Action::SaveEtcd { main: "a".parse().unwrap(), before: RiskyChange::Upgrade, form }
}

fn lab(etcdctl: &str) -> Lab {
    let lab = Lab::new();
    lab.add_program("etcdctl", etcdctl);
    lab
}

/// Makes a file look as old as `ago`, such as `1 hour ago`.
fn age(lab: &Lab, path: &str, ago: &str) {
    let touched = std::process::Command::new("touch").args(["-d", ago]).arg(lab.path("a", path)).status().unwrap();
    assert!(touched.success());
}

#[tokio::test]
async fn a_snapshot_is_for_root_alone_and_replaces_an_old_one() {
    let lab = lab(&etcdctl(20_480));
    let save = || lab.apply_to_cluster(saving(SavedForm::Snapshot));
    assert_eq!(save().await.unwrap(), Applied::Done);
    assert_eq!(lab.read(FILE), "taken\n");
    assert_eq!((mode(&lab.path("a", FILE)), mode(&lab.path("a", "/var/lib/fmp/snapshots"))), (0o600, 0o700));
    lab.write_file(FILE, "earlier");
    assert_eq!(save().await.unwrap(), Applied::AlreadyDone, "a repeated run takes no other one");
    age(&lab, FILE, "1 hour ago");
    assert_eq!(save().await.unwrap(), Applied::Done);
    assert_eq!(lab.read(FILE), "taken\n");
    assert_eq!(lab.file_names("/var/lib/fmp/snapshots"), ["upgrade.db"]);
}

#[tokio::test]
async fn a_full_disk_or_a_silent_etcd_leaves_the_earlier_snapshot() {
    let failing = "case \"$*\" in *'snapshot save '*) exit 1 ;; esac; ".to_owned() + &etcdctl(1);
    let cases = [(etcdctl(1 << 60), Retry::Never), ("exit 1".to_owned(), Retry::Later), (failing, Retry::Never)];
    for (program, retry) in cases {
        let lab = lab(&program);
        lab.write_file(FILE, "earlier");
        age(&lab, FILE, "1 hour ago");
        let failure = lab.apply_to_cluster(saving(SavedForm::Snapshot)).await.unwrap_err();
        assert_eq!(failure.retry, retry, "{failure:?}");
        assert_eq!(lab.read(FILE), "earlier");
        assert_eq!(lab.file_names("/var/lib/fmp/snapshots"), ["upgrade.db"]);
    }
}

#[tokio::test]
async fn members_change_even_if_no_snapshot_can_be_taken() {
    let save = |before| Action::SaveEtcd { main: "a".parse().unwrap(), before, form: SavedForm::Snapshot };
    let full = lab(&etcdctl(1 << 60));
    assert_eq!(full.apply_to_cluster(save(RiskyChange::Members)).await.unwrap(), Applied::Done);
    assert!(full.apply_to_cluster(save(RiskyChange::Upgrade)).await.is_err());
    // An etcd that does not answer yet may answer soon.
    let silent = lab("exit 1");
    assert!(silent.apply_to_cluster(save(RiskyChange::Members)).await.is_err());
}

#[tokio::test]
async fn the_service_for_backups_makes_a_backup() {
    let lab = lab(&etcdctl(1));
    let note = "/var/lib/fmp/backup.json";
    lab.add_program(
        "systemctl",
        &format!("printf '{{\"began\":%s,\"made\":{{}}}}\\n' \"$(date +%s)\" >\"$FMP_ROOT{note}\""),
    );
    let save = || lab.apply_to_cluster(saving(SavedForm::Backup));
    assert_eq!(save().await.unwrap(), Applied::Done);
    assert!(lab.read("/calls").contains("systemctl start -- fmp-backup.service"));
    assert!(!lab.path("a", FILE).exists());
    assert_eq!(save().await.unwrap(), Applied::AlreadyDone);
    lab.write_file(note, "{\"began\":1,\"problem\":\"no\"}\n");
    assert_eq!(save().await.unwrap(), Applied::Done, "the last backup failed");
    // The program writes the note again when the backup is stored in the bucket, which may take hours.
    lab.write_file(note, "{\"began\":1,\"made\":{}}\n");
    assert_eq!(save().await.unwrap(), Applied::Done, "the last backup is old");
}

/// A clock that was ahead gave the snapshot a time in the future.
#[tokio::test]
async fn a_snapshot_with_a_time_in_the_future_is_taken_again() {
    let lab = lab(&etcdctl(20_480));
    lab.write_file(FILE, "earlier");
    age(&lab, FILE, "1 month");
    assert_eq!(lab.apply_to_cluster(saving(SavedForm::Snapshot)).await.unwrap(), Applied::Done);
    assert_eq!(lab.read(FILE), "taken\n");
}

/// A member without a quorum returns a snapshot of its outdated data.
#[tokio::test]
async fn a_member_that_is_cut_off_saves_nothing() {
    let cut_off = "case \"$*\" in *'get health'*) exit 1 ;; esac; ".to_owned() + &etcdctl(20_480);
    let lab = lab(&cut_off);
    let failure = lab.apply_to_cluster(saving(SavedForm::Snapshot)).await.unwrap_err();
    assert_eq!(failure.retry, Retry::Later, "{failure:?}");
    assert!(!lab.path("a", FILE).exists());
}

#[tokio::test]
async fn a_snapshot_replaces_a_backup_that_can_not_be_made() {
    let lab = lab(&etcdctl(1));
    lab.add_program("systemctl", "exit 1");
    assert_eq!(lab.apply_to_cluster(saving(SavedForm::Backup)).await.unwrap(), Applied::Done);
    assert_eq!(lab.read(FILE), "taken\n");
}
