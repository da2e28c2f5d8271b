//! Tests that a main gets the content of a backup, and that data which an etcd has used stays.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    backup::SNAPSHOT,
    bundle::{Entry, Lock},
    resource::{Holding, Trust},
};

use super::*;
use crate::hosts::{EtcdOrigin, Restore};

/// An `etcdutl` that makes a data directory with its own arguments in it.
const ETCDUTL: &str = "#!/bin/sh
for word; do case $word in --data-dir=*) data=${word#*=} ;; esac; done
mkdir -p \"$data/member/wal\" && printf '%s\\n' \"$@\" >\"$data/member/wal/0\"
";

/// A lock with an `etcdutl` of this digest and size.
fn lock(digest: Digest, size: u64) -> Lock {
    let entry = format!("version = \"3.5.21\"\ndigest = \"{digest}\"\nsize = {size}\nsource = \"go\"\n");
    let text = format!("format = 1\nartifacts = 1\n\n[artifact.etcdutl]\n{entry}");
    Lock::parse(&text).unwrap()
}

/// A backup, and a host to restore it on.
struct Restored {
    lab: Lab,
    folder: tempfile::TempDir,
    lock: Lock,
    members: BTreeMap<NodeName, String>,
}

impl Restored {
    fn new() -> Self {
        let lab = Lab::new();
        lab.add_program("systemctl", "case $* in *is-active*) exit 3 ;; esac");
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join(SNAPSHOT), "a snapshot").unwrap();
        fs::create_dir_all(folder.path().join("host/var/lib/fmp")).unwrap();
        fs::write(folder.path().join("host/var/lib/fmp/cluster-id"), "c0ffee\n").unwrap();
        let stored = lab.provider.store.put(ETCDUTL.as_bytes()).unwrap();
        let members = ["a", "b"].map(|name| (name.parse::<NodeName>().unwrap(), format!("https://{name}:2380")));
        Self { lab, folder, lock: lock(stored.digest, stored.size), members: members.into() }
    }

    fn origin(token: &str) -> EtcdOrigin {
        EtcdOrigin { token: token.to_owned(), snapshot: Digest::of("a snapshot") }
    }

    async fn prepare(&self, token: &str) -> Applied {
        self.lab.provider.prepare_restore(&self.lab.cx, &"a".parse().unwrap(), &Self::origin(token)).await.unwrap()
    }

    async fn restore(&self, token: &str) -> Applied {
        let etcdutl: &Entry = self.lock.entry("etcdutl").unwrap();
        let trust = [Trust { what: Holding::ClusterId, private: true }];
        let (folder, members, origin) = (self.folder.path(), &self.members, Self::origin(token));
        let restore = Restore { folder, trust: &trust, origin, members, etcdutl };
        self.lab.provider.restore(&self.lab.cx, &"a".parse().unwrap(), &restore).await.unwrap()
    }
}

#[tokio::test]
async fn a_main_gets_the_data_of_the_snapshot_once() {
    let restored = Restored::new();
    assert_eq!(restored.prepare("one").await, Applied::Done);
    assert_eq!(restored.restore("one").await, Applied::Done);
    let lab = &restored.lab;
    let arguments = lab.read("/var/lib/etcd/member/wal/0");
    for word in [
        "--name=a",
        "--initial-cluster=a=https://a:2380,b=https://b:2380",
        "--initial-advertise-peer-urls=https://a:2380",
        "--initial-cluster-token=one",
        "--mark-compacted",
    ] {
        assert!(arguments.lines().any(|argument| argument == word), "{word}: {arguments}");
    }
    assert_eq!(lab.read("/var/lib/fmp/cluster-id"), "c0ffee\n");
    assert!(lab.read("/var/lib/fmp/ledger/etcd-member").starts_with("kind etcd-member\ncluster c0ffee\n"));
    let origin = lab.provider.etcd_origin(&"a".parse().unwrap()).await.unwrap();
    assert_eq!(origin, Some(Restored::origin("one")));
    assert_eq!(restored.prepare("one").await, Applied::Done);
    assert_eq!(restored.restore("one").await, Applied::AlreadyDone);
    assert_eq!(fs::read_dir(lab.path("a", "/var/lib/etcd")).unwrap().count(), 1, "temporary files are left");
}

#[tokio::test]
async fn data_that_an_etcd_or_another_restore_has_made_stays() {
    let restored = Restored::new();
    restored.restore("one").await;
    assert!(matches!(restored.prepare("two").await, Applied::Stale(_)));
    assert!(matches!(restored.restore("two").await, Applied::Stale(_)));
    let path = "/var/lib/etcd/member/wal/0";
    restored.lab.write_file(path, "etcd has written this");
    assert!(matches!(restored.prepare("one").await, Applied::Stale(_)));
    assert!(matches!(restored.restore("one").await, Applied::Stale(_)));
    assert_eq!(restored.lab.read(path), "etcd has written this");
}

/// A restore was interrupted after this main. The other main was replaced before the restore was repeated.
#[tokio::test]
async fn a_restore_that_goes_on_with_other_mains_begins_again() {
    let mut restored = Restored::new();
    restored.prepare("one").await;
    restored.restore("one").await;
    restored.members = ["a", "c"].map(|name| (name.parse().unwrap(), format!("https://{name}:2380"))).into();
    assert_eq!(restored.prepare("one").await, Applied::Done);
    assert_eq!(restored.restore("one").await, Applied::Done);
    let arguments = restored.lab.read("/var/lib/etcd/member/wal/0");
    assert!(arguments.contains("--initial-cluster=a=https://a:2380,c=https://c:2380"), "{arguments}");
    assert_eq!(restored.restore("one").await, Applied::AlreadyDone);
    assert_eq!(fs::read_dir(restored.lab.path("a", "/var/lib/etcd")).unwrap().count(), 1, "earlier data is left");
}

/// The release at commit e1b755a did not record for which mains it restored the data.
#[tokio::test]
async fn an_interrupted_restore_of_the_earlier_release_goes_on() {
    let restored = Restored::new();
    restored.restore("one").await;
    let note = "/var/lib/fmp/etcd-restored";
    let parts: Vec<String> = restored.lab.read(note).split_whitespace().take(3).map(str::to_owned).collect();
    restored.lab.write_file(note, &format!("{}\n", parts.join(" ")));
    assert_eq!(restored.lab.provider.etcd_origin(&"a".parse().unwrap()).await.unwrap(), Some(Restored::origin("one")));
    assert_eq!(restored.prepare("one").await, Applied::Done);
    assert_eq!(restored.restore("one").await, Applied::Done);
    assert_eq!(restored.restore("one").await, Applied::AlreadyDone);
}

#[tokio::test]
async fn no_empty_etcd_starts_after_an_interrupted_restore() {
    let restored = Restored::new();
    restored.prepare("one").await;
    restored.lab.write_file("/var/lib/fmp/cluster-id", "c0ffee\n");
    let born = restored.lab.apply(Action::BootstrapEtcd { members: [].into() }).await.unwrap();
    assert!(matches!(born, Applied::Stale(_)), "{born:?}");
    assert_eq!(restored.restore("one").await, Applied::Done);
}

#[tokio::test]
async fn a_snapshot_that_arrives_damaged_is_not_restored() {
    let restored = Restored::new();
    fs::write(restored.folder.path().join(SNAPSHOT), "half").unwrap();
    let lab = &restored.lab;
    let etcdutl = restored.lock.entry("etcdutl").unwrap();
    let (folder, members) = (restored.folder.path(), &restored.members);
    let restore = Restore { folder, trust: &[], origin: Restored::origin("one"), members, etcdutl };
    lab.provider.restore(&lab.cx, &"a".parse().unwrap(), &restore).await.unwrap_err();
    assert!(!lab.path("a", "/var/lib/etcd/member").exists());
}

#[tokio::test]
async fn programs_that_know_later_objects_restart_with_the_next_plan() {
    let lab = Lab::new();
    for unit in ["containerd.service", "kubelet.service", "flanneld.service"] {
        lab.write_file(&format!("/run/fmp/stamp/{unit}"), "invocation 1\n");
    }
    let node = "a".parse().unwrap();
    assert_eq!(lab.provider.restart_api_clients_with_next_plan(&lab.cx, &node).await.unwrap(), Applied::Done);
    assert_eq!(lab.file_names("/run/fmp/stamp"), ["containerd.service"]);
}
