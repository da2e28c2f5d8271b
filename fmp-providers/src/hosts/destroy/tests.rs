//! Removes clusters from hosts that are folders.

mod mounts;
mod network;
mod others;
mod share;

use super::*;
use crate::hosts::testing::Lab;

async fn destroy(lab: &Lab) -> Applied {
    lab.provider.destroy(&lab.cx, &"a".parse().unwrap(), "ours").await.unwrap()
}

#[tokio::test]
async fn a_host_of_another_cluster_is_left_as_it_is() {
    let lab = Lab::new();
    lab.write_file("/var/lib/fmp/cluster-id", "theirs\n");
    lab.write_file("/var/lib/fmp/ledger/file%2Fetc%2Fx", "kind file\nfile /etc/x\n");
    lab.write_file("/etc/x", "x");
    match destroy(&lab).await {
        Applied::Stale(found) => assert_eq!((found.expected.as_str(), found.found.as_str()), ("ours", "theirs")),
        other => panic!("{other:?}"),
    }
    assert_eq!(lab.read("/etc/x"), "x");
    assert_eq!(
        lab.file_names("/var/lib/fmp"),
        ["cluster-id", "ledger"],
        "the run's epoch was written to the host of another cluster"
    );
}

/// The host has another program's container runtime and etcd. FMP has installed only a registry there.
#[tokio::test]
async fn data_of_other_programs_in_the_same_folders_is_kept() {
    let lab = Lab::new();
    lab.add_program("systemctl", "true");
    lab.write_file("/var/lib/fmp/cluster-id", "ours\n");
    lab.write_file("/var/lib/fmp/ledger/x", "kind file\nfile /etc/fmp/registry.yaml\n");
    lab.write_file("/etc/fmp/registry.yaml", "x");
    let theirs = ["/var/lib/containerd/theirs", "/var/lib/etcd/member/snap/db"];
    theirs.iter().for_each(|path| lab.write_file(path, "precious"));
    assert_eq!(destroy(&lab).await, Applied::Done);
    assert!(!lab.path("a", "/etc/fmp/registry.yaml").exists());
    theirs.iter().for_each(|path| assert_eq!(lab.read(path), "precious"));
}

#[tokio::test]
async fn copies_of_keys_that_a_power_failure_left_are_removed() {
    let lab = Lab::new();
    lab.add_program("systemctl", "true");
    lab.write_file("/var/lib/fmp/cluster-id", "ours\n");
    lab.write_file("/var/lib/fmp/ledger/x", "kind trust\nsecret /etc/kubernetes/pki/ca.key\n");
    lab.write_file("/etc/kubernetes/pki/.fmp-tmp-1", "a key\n");
    assert_eq!(destroy(&lab).await, Applied::Done);
    assert!(!lab.path("a", "/etc/kubernetes").exists());
}

#[tokio::test]
async fn a_renewal_that_waits_for_certificates_is_stopped() {
    let lab = Lab::new();
    lab.add_program("systemctl", "true");
    lab.write_file("/var/lib/fmp/cluster-id", "ours\n");
    lab.write_file("/var/lib/fmp/ledger/x", "kind file\nfile /etc/systemd/system/fmp-renew.service\n");
    lab.write_file("/etc/systemd/system/fmp-renew.service", "x");
    assert_eq!(destroy(&lab).await, Applied::Done);
    let calls = lab.read("/calls");
    assert!(calls.contains("systemctl stop fmp-renew.service\n"), "{calls}");
    assert!(calls.contains("systemctl reset-failed fmp-renew.service "), "{calls}");
}

#[tokio::test]
async fn encrypted_backups_stay() {
    let lab = Lab::new();
    lab.add_program("systemctl", "true");
    lab.write_file("/var/lib/fmp/cluster-id", "ours\n");
    lab.write_file("/var/lib/fmp/ledger/x", "kind unit\nunit fmp-backup.timer\n");
    lab.write_file("/var/lib/fmp/backup.json", "{}");
    lab.write_file("/var/lib/fmp/backups/prod-1797000000.tar.age", "precious");
    lab.write_file("/var/lib/fmp/backup.unencrypted/etcd.db", "canary");
    assert_eq!(destroy(&lab).await, Applied::Done);
    assert_eq!(lab.file_names("/var/lib/fmp/backups"), ["prod-1797000000.tar.age"]);
    assert!(!lab.path("a", "/var/lib/fmp/backup.json").exists());
    assert!(!lab.path("a", "/var/lib/fmp/backup.unencrypted").exists());
}

/// kubectl writes these files for the API at 127.0.0.1 and for the one at 192.0.2.9.
#[tokio::test]
async fn kubectls_cache_of_this_cluster_is_removed() {
    let (own, theirs) = ("root/.kube/cache/discovery/127.0.0.1_6443", "root/.kube/cache/discovery/192.0.2.9_6443");
    for other in [None, Some(theirs)] {
        let lab = Lab::new();
        lab.add_program("systemctl", "true");
        lab.write_file("/var/lib/fmp/cluster-id", "ours\n");
        lab.write_file("root/.kube/cache/http/1", "x");
        for folder in [own].into_iter().chain(other) {
            lab.write_file(&format!("{folder}/servergroups.json"), "x");
        }
        assert_eq!(destroy(&lab).await, Applied::Done);
        let left = lab.path("a", "root/.kube");
        assert_eq!((left.exists(), lab.path("a", own).exists()), (other.is_some(), false));
    }
}

/// `systemctl disable` fails in this test if the unit's file is already removed. So the unit must be disabled first.
#[tokio::test]
async fn an_interrupted_removal_of_a_volume_can_be_continued() {
    let lab = Lab::new();
    lab.add_program("systemctl", r#"[ "$2" != disable ] || [ -e "$FMP_ROOT/etc/systemd/system/$3" ]"#);
    lab.write_file("/var/lib/fmp/cluster-id", "ours\n");
    lab.write_file("/var/lib/fmp/ledger/a", "kind volume\nmount srv-fmp.mount\n");
    lab.write_file("/var/lib/fmp/ledger/b", "kind file\nfile /etc/systemd/system/srv-fmp.mount\n");
    lab.write_file("/etc/systemd/system/srv-fmp.mount", "x");
    lab.write_file("/var/lib/fmp/ledger/c", "kind artifact\nprogram /opt/tool\n");
    lab.write_file("/opt/tool/x", "a folder, which `rm -f` leaves");
    assert!(lab.provider.destroy(&lab.cx, &"a".parse().unwrap(), "ours").await.is_err());
    std::fs::remove_dir_all(lab.path("a", "/opt/tool")).unwrap();
    assert_eq!(destroy(&lab).await, Applied::Done);
}

#[tokio::test]
async fn a_ledger_without_a_cluster_is_kept_and_an_empty_host_is_done() {
    let lab = Lab::new();
    assert_eq!(destroy(&lab).await, Applied::AlreadyDone);
    lab.write_file("/var/lib/fmp/ledger/file%2Fetc%2Fx", "kind file\nfile /etc/x\n");
    assert!(matches!(destroy(&lab).await, Applied::Stale(_)));
}
