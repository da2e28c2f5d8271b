//! A removal changes nothing that belongs to others: another installer, another machine, or a package with a unit of the same name.

use std::{collections::BTreeMap, fs, path::Path};

use fmp_core::Digest;

use super::*;

/// A main that has left its cluster. Its id and its ledger stay, and so do the files of its units.
fn retired_main() -> Lab {
    let lab = Lab::new();
    lab.write_file("/var/lib/fmp/cluster-id", "ours\n");
    lab.write_file("/var/lib/fmp/machine-id", "0123456789abcdef0123456789abcdef\n");
    lab.write_file("/etc/machine-id", "0123456789abcdef0123456789abcdef\n");
    for unit in ["containerd.service", "kubelet.service", "etcd.service"] {
        lab.write_file(&format!("/var/lib/fmp/ledger/unit%2F{unit}"), &format!("kind unit\nunit {unit}\n"));
    }
    lab.write_file("/var/lib/fmp/ledger/etcd-member", "kind etcd-member\n");
    lab.write_file("/var/lib/fmp/ledger/ca", "kind trust\nsecret /etc/kubernetes/pki/ca.key\n");
    lab.add_program("systemctl", "true");
    lab
}

/// Returns the digest of every file on host `a`, except those of the test itself.
pub(super) fn digests(lab: &Lab) -> BTreeMap<String, Digest> {
    fn visit(folder: &Path, found: &mut BTreeMap<String, Digest>) {
        for entry in fs::read_dir(folder).unwrap() {
            let entry = entry.unwrap();
            if entry.file_type().unwrap().is_dir() {
                visit(&entry.path(), found);
            } else if entry.file_type().unwrap().is_file() {
                let path = entry.path().to_string_lossy().into_owned();
                found.insert(path, Digest::of(fs::read(entry.path()).unwrap()));
            }
        }
    }
    let mut found = BTreeMap::new();
    for folder in ["etc", "var/lib", "run/containerd", "outside"].map(|folder| lab.path("a", folder)) {
        if folder.exists() {
            visit(&folder, &mut found);
        }
    }
    found
}

/// The new owner of a main that has left has installed a cluster with kubeadm. Its units, keys and data have the same paths as
/// FMP's.
#[tokio::test]
async fn the_cluster_of_another_installer_is_left_as_it_is() {
    for sign in [
        "/etc/kubernetes/manifests/kube-apiserver.yaml",
        "/etc/rancher/k3s/config.yaml",
        "/var/lib/rancher/rke2/server/token",
        "/etc/k0s/k0s.yaml",
    ] {
        let mut lab = retired_main();
        for path in [sign, "/var/lib/etcd/member/snap/db", "/var/lib/kubelet/config.yaml", "/etc/kubernetes/pki/ca.key"]
        {
            lab.write_file(path, "precious");
        }
        let before = digests(&lab);
        let Applied::Stale(found) = destroy(&lab).await else { panic!("{sign}: it was removed") };
        assert!(found.what.ends_with("other installers") && sign.contains(found.found.split('/').next_back().unwrap()));
        assert_eq!(digests(&lab), before, "{sign}");
        assert!(!lab.path("a", "/calls").exists() || !lab.read("/calls").contains("stop"), "its units were stopped");
        lab.provider.adopted.insert("a".parse().unwrap());
        assert_eq!(destroy(&lab).await, Applied::Done);
        assert!(!lab.path("a", "/var/lib/etcd/member").exists());
    }
}

#[tokio::test]
async fn a_host_with_the_copied_disk_of_another_one_is_left_as_it_is() {
    let lab = retired_main();
    lab.write_file("/var/lib/etcd/member/snap/db", "precious");
    lab.write_file("/etc/machine-id", "fedcba9876543210fedcba9876543210\n");
    let before = digests(&lab);
    assert!(matches!(destroy(&lab).await, Applied::Stale(_)));
    assert_eq!(digests(&lab), before);
    // An interrupted removal may have deleted this file and entries of the ledger already.
    for missing in ["/var/lib/fmp/machine-id", "/var/lib/fmp/ledger/ca"] {
        fs::remove_file(lab.path("a", missing)).unwrap();
    }
    assert_eq!(destroy(&lab).await, Applied::Done);
}

/// A package has brought its own containerd after the host had left the cluster, and a person has deleted FMP's unit file.
#[tokio::test]
async fn a_unit_of_a_package_with_the_same_name_goes_on_with_its_data() {
    let lab = retired_main();
    let show = "case $* in *'show -p FragmentPath -- containerd.service') \
                echo FragmentPath=/lib/systemd/system/containerd.service ;; esac";
    lab.add_program("systemctl", show);
    lab.write_file("/var/lib/containerd/theirs", "precious");
    lab.write_file("/run/containerd/theirs", "precious");
    lab.write_file("/var/lib/kubelet/ours", "x");
    assert_eq!(destroy(&lab).await, Applied::Done);
    assert_eq!(
        (lab.read("/var/lib/containerd/theirs"), lab.read("/run/containerd/theirs")),
        ("precious".into(), "precious".into())
    );
    assert!(!lab.path("a", "/var/lib/kubelet").exists());
    let calls = lab.read("/calls");
    let changes = calls.lines().filter(|call| !call.contains(" show ") && call.contains("containerd.service"));
    assert_eq!(changes.collect::<Vec<_>>(), Vec::<&str>::new());
}

#[tokio::test]
async fn the_etcd_of_a_package_keeps_its_data() {
    let lab = retired_main();
    let show = "case $* in *'show -p FragmentPath -- etcd.service') echo FragmentPath=/lib/systemd/system/etcd.service ;; esac";
    lab.add_program("systemctl", show);
    lab.write_file("/var/lib/etcd/member/snap/db", "precious");
    assert_eq!(destroy(&lab).await, Applied::Done);
    assert_eq!(lab.read("/var/lib/etcd/member/snap/db"), "precious");
}

#[tokio::test]
async fn files_of_others_in_the_folder_of_fmp_stay() {
    let lab = retired_main();
    let theirs = ["/var/lib/fmp/backups/README", "/var/lib/fmp/copies/prod-1797000000.tar.age"];
    theirs.iter().for_each(|path| lab.write_file(path, "precious"));
    lab.write_file("/var/lib/fmp/backups/.a.unfinished", "x");
    assert_eq!(destroy(&lab).await, Applied::Done);
    theirs.iter().for_each(|path| assert_eq!(lab.read(path), "precious"));
    assert_eq!(lab.file_names("/var/lib/fmp"), ["backups", "copies", "epoch"]);
    assert_eq!(lab.file_names("/var/lib/fmp/backups"), ["README"]);
}

/// A full disk has truncated a path in the ledger. The truncated path is that of another file.
#[tokio::test]
async fn a_cut_line_of_the_ledger_names_no_file_of_others() {
    let lab = retired_main();
    lab.write_file("/etc/theirs", "precious");
    lab.write_file("/var/lib/fmp/ledger/cut", "kind file\nfile /etc/theirs");
    assert_eq!(destroy(&lab).await, Applied::Done);
    assert_eq!(lab.read("/etc/theirs"), "precious");
}
