//! Tests that a backup is used only if it is whole and belongs to the cluster.

use std::{fs, os::unix::fs::PermissionsExt as _};

use super::*;

/// The files of a complete backup.
fn files() -> Vec<(&'static str, &'static str)> {
    vec![
        ("etcd.db", "a snapshot"),
        ("bundle.lock", "a lock"),
        ("host/var/lib/fmp/cluster-id", "c0ffee\n"),
        ("host/etc/kubernetes/pki/ca.key", "a key"),
    ]
}

fn description() -> Backup {
    Backup {
        format: FORMAT,
        cluster: "prod".to_owned(),
        cluster_id: "c0ffee".to_owned(),
        node: "main-1".parse().unwrap(),
        created: 1_797_000_000,
        kubernetes: "1.29.15".parse().unwrap(),
        revision: 3,
        keys: 8,
        files: files().into_iter().map(|(name, text)| (name.to_owned(), Digest::of(text))).collect(),
    }
}

fn wanted() -> WantedContent {
    let files = BTreeSet::from(["/etc/kubernetes/pki/ca.key", "/var/lib/fmp/cluster-id"]);
    WantedContent { cluster: "prod".to_owned(), files, keys: Keys::default() }
}

fn archive(description: &Backup, files: &[(&str, &str)]) -> Vec<u8> {
    let mut archive = tar::Builder::new(Vec::new());
    let description = serde_json::to_string(description).unwrap();
    for (name, text) in [(DESCRIPTION, description.as_str())].iter().chain(files) {
        let mut header = tar::Header::new_gnu();
        header.set_size(text.len() as u64);
        header.set_mode(0o600);
        archive.append_data(&mut header, name, text.as_bytes()).unwrap();
    }
    archive.into_inner().unwrap()
}

/// Unpacks an archive, and returns the reason if it is refused.
fn refusal(archive: &[u8]) -> Option<String> {
    let folder = tempfile::tempdir().unwrap();
    unpack(archive, folder.path(), &wanted()).err().map(|error| error.to_string())
}

#[track_caller]
fn is_refused(archive: &[u8], reason: &str) {
    let told = refusal(archive);
    assert!(told.as_ref().is_some_and(|told| told.contains(reason)), "{told:?}");
}

#[test]
fn a_whole_backup_is_unpacked_for_this_user_alone() {
    let folder = tempfile::tempdir().unwrap();
    let read = unpack(&*archive(&description(), &files()), folder.path(), &wanted()).unwrap();
    assert_eq!(read, description());
    let key = folder.path().join("host/etc/kubernetes/pki/ca.key");
    assert_eq!(fs::read_to_string(&key).unwrap(), "a key");
    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!((mode(&key), mode(key.parent().unwrap())), (0o600, 0o700));
}

#[test]
fn a_backup_that_was_cut_or_damaged_is_refused() {
    let whole = archive(&description(), &files());
    assert_eq!(refusal(&whole), None);
    for length in [0, 100, whole.len() / 2, whole.len() / 2 + 512] {
        assert!(refusal(&whole[..length]).is_some(), "{length} of {} bytes were accepted", whole.len());
    }
    is_refused(&archive(&description(), &files()[..3]), "host/etc/kubernetes/pki/ca.key are missing");
    let mut other = files();
    other[0].1 = "another one";
    is_refused(&archive(&description(), &other), "its file etcd.db is damaged");
    let twice = [files(), vec![("etcd.db", "a snapshot")]].concat();
    is_refused(&archive(&description(), &twice), "lists it only once");
}

#[test]
fn a_backup_of_another_cluster_is_refused() {
    let other = Backup { cluster: "test".to_owned(), ..description() };
    is_refused(&archive(&other, &files()), "it is a backup of the cluster test, and cluster.toml describes prod");
    let mixed = Backup { cluster_id: "decade".to_owned(), ..description() };
    is_refused(&archive(&mixed, &files()), "its files are those of the cluster c0ffee, not of decade");
}

#[test]
fn a_backup_without_a_key_of_the_mains_is_refused() {
    let mut incomplete = description();
    incomplete.files.remove("host/etc/kubernetes/pki/ca.key");
    is_refused(&archive(&incomplete, &files()[..3]), "without host/etc/kubernetes/pki/ca.key");
}

#[test]
fn a_backup_is_used_only_with_the_keys_of_its_time() {
    let folder = tempfile::tempdir().unwrap();
    let all =
        [files(), vec![("host/etc/kubernetes/encryption.yaml", "1"), ("host/etc/kubernetes/encryption-2.key", "2")]];
    let all = all.concat();
    let listed = all.iter().map(|(name, text)| ((*name).to_owned(), Digest::of(text))).collect();
    let archive = archive(&Backup { files: listed, ..description() }, &all);
    is_refused(&archive, "its cluster accepted other keys: 1, 2 under [keys.encryption], and cluster.toml accepts 1");
    let [first, second] = [1_u8, 2].map(|number| KeyNumber::try_from(number).unwrap());
    let set = KeySet { used: second, accepted: [first, second].into() };
    let wanted = WantedContent { keys: Keys::from_iter([(KeyKind::Encryption, set)]), ..wanted() };
    assert!(unpack(&*archive, folder.path(), &wanted).is_ok());
}

#[test]
fn an_archive_that_is_no_backup_is_refused() {
    let mut other = tar::Builder::new(Vec::new());
    let mut header = tar::Header::new_gnu();
    header.set_size(1);
    other.append_data(&mut header, "etc/passwd", &b"x"[..]).unwrap();
    is_refused(&other.into_inner().unwrap(), "it is not an fmp backup");
}

#[test]
fn names_that_lead_out_of_the_folder_are_refused() {
    assert_eq!(plain_name(Path::new("./host/etc/x")), Some("host/etc/x".to_owned()));
    assert_eq!(["../x", "/x", "host/../../x"].map(|name| plain_name(Path::new(name))), [None, None, None]);
}
