//! Backups, with scripts in place of etcdctl, etcdutl and age. Their answers are recorded in `fixtures/etcdctl/snapshot.txt`, or
//! those of age 1.2.1.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::Read as _,
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
    process::Child,
    time::{Duration, UNIX_EPOCH},
};

use fmp_core::{
    Digest,
    backup::{Backup, DESCRIPTION},
    credentials,
    host_program::backup::{BackupNote, BackupSettings, MadeBackup, StorageNote, StorageSettings},
};
use tempfile::TempDir;

use crate::{
    Output, program,
    server::{self, ACCESS, SECRET, Server},
};

const ETCDCTL: &str = r#"#!/bin/sh
for last; do :; done
case "$1 $2" in
    'endpoint status') echo '[{"Endpoint":"https://127.0.0.1:2379","Status":{"header":{"member_id":443629905751424238},"version":"3.5.21","dbSize":20480}}]' ;;
    'get health') ;;
    'snapshot save') echo snapshot >"$last" && echo "Snapshot saved at $last" ;;
esac
"#;

const ETCDUTL: &str = r#"#!/bin/sh
echo '{"hash":945755409,"revision":4,"totalKey":9,"totalSize":24576}'
"#;

/// Writes its input unencrypted, so that tests can read the archive.
const AGE: &str = r#"#!/bin/sh
while [ $# -gt 0 ]; do
    case $1 in
        --encrypt) ;;
        --output) output=$2 && shift ;;
        --recipient)
            if [ "$2" = wrong ]; then
                echo 'age: error: unknown recipient type: "wrong"' >&2
                echo 'age: report unexpected or unhelpful errors at https://filippo.io/age/report' >&2
                exit 1
            fi
            shift
            ;;
        *) exit 2 ;;
    esac
    shift
done
cat >"$output"
"#;

/// A main in a folder.
struct Main {
    folder: TempDir,
    settings: BackupSettings,
}

impl Main {
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name).to_str().unwrap().to_owned();
        for (name, text) in [("etcdctl", ETCDCTL), ("etcdutl", ETCDUTL), ("age", AGE)] {
            write_program(&folder.path().join(name), text);
        }
        for (name, text) in [("cluster-id", "6f1d\n"), ("ca.key", "canary"), ("bundle.lock", "format = 1\n")] {
            fs::write(folder.path().join(name), text).unwrap();
        }
        let settings = BackupSettings {
            cluster: "prod".to_owned(),
            node: "main-1".parse().unwrap(),
            kubernetes: "1.29.15".parse().unwrap(),
            directory: path("srv/backups"),
            work: path("unencrypted"),
            keep: 2,
            recipients: ["age1x".to_owned()].into(),
            age: path("age"),
            etcdctl: path("etcdctl"),
            etcdutl: path("etcdutl"),
            cluster_id: path("cluster-id"),
            lock: path("bundle.lock"),
            files: [path("cluster-id"), path("ca.key")].into(),
            note: path("backup.json"),
            storage: None,
        };
        Self { folder, settings }
    }

    fn back_up(&self) -> Output {
        Output::of(self.begin())
    }

    fn begin(&self) -> Child {
        let path = self.folder.path().join("settings.json");
        fs::write(&path, serde_json::to_string(&self.settings).unwrap()).unwrap();
        program(&format!("backup --settings {}", path.display())).spawn().unwrap()
    }

    /// Notes that the cluster got its second etcd at this time, in seconds since 1970.
    fn note_second_etcd(&self, time: u64) {
        let note = self.folder.path().join("etcd/2");
        fs::create_dir(note.parent().unwrap()).unwrap();
        fs::write(&note, "The etcd of this cluster that has the number 2 was alive.\n").unwrap();
        File::open(note).unwrap().set_modified(UNIX_EPOCH + Duration::from_secs(time)).unwrap();
    }

    fn note(&self) -> BackupNote {
        serde_json::from_str(&fs::read_to_string(&self.settings.note).unwrap()).unwrap()
    }

    /// The names of all files in the directory with the backups, also of hidden ones.
    fn stored(&self) -> Vec<String> {
        let entries = fs::read_dir(&self.settings.directory).unwrap();
        let mut names: Vec<String> = entries.map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }
}

fn write_program(path: &Path, text: &str) {
    fs::write(path, text).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
}

#[test]
fn a_backup_contains_what_its_description_lists() {
    let main = Main::new();
    let output = main.back_up();
    assert_eq!(output.status, 0, "{output:?}");
    let made: MadeBackup = serde_json::from_value(output.answer).unwrap();
    assert_eq!((made.revision, made.keys), (4, 9));
    let content = fs::read(&made.path).unwrap();
    assert_eq!((made.bytes, made.digest), (content.len() as u64, Digest::of(&content)));
    assert_eq!(main.note().made.as_ref(), Some(&made));

    let mut archive = tar::Archive::new(&*content);
    let mut files = archive.entries().unwrap().map(|entry| {
        let mut entry = entry.unwrap();
        let mut content = Vec::new();
        entry.read_to_end(&mut content).unwrap();
        (entry.path().unwrap().to_str().unwrap().to_owned(), content)
    });
    let (first, description) = files.next().unwrap();
    assert_eq!(first, DESCRIPTION);
    let description: Backup = serde_json::from_slice(&description).unwrap();
    assert_eq!((&*description.cluster_id, description.node.as_str()), ("6f1d", "main-1"));
    assert_eq!(made.path, format!("{}/{}", main.settings.directory, description.file_name()));
    assert!(description.missing(main.settings.files.iter().map(String::as_str)).is_empty(), "{description:?}");
    assert_eq!(files.map(|(name, content)| (name, Digest::of(content))).collect::<BTreeMap<_, _>>(), description.files);
}

#[test]
fn only_encrypted_files_stay_and_only_root_can_read_them() {
    let main = Main::new();
    let leftover = PathBuf::from(&main.settings.work);
    fs::create_dir_all(&leftover).unwrap();
    fs::write(leftover.join("etcd.db"), "canary").unwrap();
    assert_eq!(main.back_up().status, 0);
    assert!(matches!(&*main.stored(), [name] if name.ends_with(".tar.age")), "{:?}", main.stored());
    assert!(!leftover.exists());
    fs::remove_dir_all(&main.settings.directory).unwrap();
    assert_eq!(main.back_up().status, 0);
    let mode = fs::metadata(&main.settings.directory).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o700, "a new directory is private");
}

#[test]
fn the_oldest_backups_are_deleted_but_never_the_new_one() {
    let main = Main::new();
    fs::create_dir_all(&main.settings.directory).unwrap();
    let names = [
        "prod-6f1d-0000000001.tar.age",
        "prod-6f1d-0000000002.tar.age",
        "prod-c0ffee-0000000001.tar.age",
        "test-6f1d-0000000001.tar.age",
    ];
    names.iter().for_each(|name| fs::write(Path::new(&main.settings.directory).join(name), "").unwrap());
    let output = main.back_up();
    let made = output.answer["path"].as_str().unwrap().rsplit_once('/').unwrap().1.to_owned();
    assert_eq!(main.stored(), [names[1], &*made, names[2], names[3]]);
}

/// While its clock was ahead, the main made two backups with times in the future.
#[test]
fn backups_with_times_in_the_future_push_no_others_out() {
    let main = Main::new();
    fs::create_dir_all(&main.settings.directory).unwrap();
    let earlier = ["prod-6f1d-0000000001.tar.age", "prod-6f1d-9000000001.tar.age", "prod-6f1d-9000000002.tar.age"];
    earlier.iter().for_each(|name| fs::write(Path::new(&main.settings.directory).join(name), "").unwrap());
    let output = main.back_up();
    let made = output.answer["path"].as_str().unwrap().rsplit_once('/').unwrap().1.to_owned();
    assert_eq!(main.stored(), [earlier[0], &*made]);
}

/// FMP notes each further etcd of the cluster on all hosts.
#[test]
fn backups_of_an_etcd_that_was_lost_stay() {
    let main = Main::new();
    fs::create_dir_all(&main.settings.directory).unwrap();
    let lost = ["prod-6f1d-0000000001.tar.age", "prod-6f1d-0000000002.tar.age"];
    let earlier = ["prod-6f1d.2-0000000003.tar.age", "prod-6f1d.2-0000000004.tar.age"];
    lost.iter().chain(&earlier).for_each(|name| fs::write(Path::new(&main.settings.directory).join(name), "").unwrap());
    main.note_second_etcd(3);
    let output = main.back_up();
    let made = output.answer["path"].as_str().unwrap().rsplit_once('/').unwrap().1.to_owned();
    assert!(made.starts_with("prod-6f1d.2-"), "{made}");
    assert_eq!(main.stored(), [lost[0], lost[1], earlier[1], &made]);
}

#[test]
fn a_failure_is_noted_and_leaves_only_earlier_backups() {
    let fails = |what: &str, change: &dyn Fn(&mut Main), reason: &str| {
        let mut main = Main::new();
        fs::create_dir_all(&main.settings.directory).unwrap();
        fs::write(Path::new(&main.settings.directory).join("prod-6f1d-0000000001.tar.age"), "").unwrap();
        main.settings.keep = 1;
        change(&mut main);
        let output = main.back_up();
        assert_eq!(output.status, 1, "{what}: {output:?}");
        let note = main.note();
        assert!(
            note.made.is_none() && note.problem.as_ref().is_some_and(|why| why.contains(reason)),
            "{what}: {note:?}"
        );
        assert_eq!(main.stored(), ["prod-6f1d-0000000001.tar.age"], "{what}");
        assert!(!Path::new(&main.settings.work).exists(), "{what}");
    };
    let silent = "#!/bin/sh\necho '{\"level\":\"error\"}' >&2\necho 'Error: context deadline exceeded' >&2\nexit 5\n";
    fails(
        "etcd does not answer",
        &|main| write_program(Path::new(&main.settings.etcdctl), silent),
        "etcdctl endpoint status: Error: context deadline exceeded",
    );
    // A member that is cut off answers both other questions. The error is the recorded one.
    let cut_off =
        ETCDCTL.replace("'get health') ;;", "'get health') echo 'Error: context deadline exceeded' >&2; exit 1 ;;");
    fails(
        "etcd without a majority",
        &|main| write_program(Path::new(&main.settings.etcdctl), &cut_off),
        "does not reach a majority of its members, so its data may be old: etcdctl get health: Error: context deadline exceeded",
    );
    let corrupt =
        ETCDCTL.replace("\"dbSize\"", "\"errors\":[\"memberID:443629905751424238 alarm:CORRUPT \"],\"dbSize\"");
    fails(
        "etcd with damaged data",
        &|main| write_program(Path::new(&main.settings.etcdctl), &corrupt),
        "the data of this main is damaged (alarm CORRUPT)",
    );
    let damaged = "#!/bin/sh\necho 'Error: invalid database' >&2\nexit 1\n";
    fails(
        "a damaged snapshot",
        &|main| write_program(Path::new(&main.settings.etcdutl), damaged),
        "etcdutl snapshot status: Error: invalid database",
    );
    fails(
        "a wrong recipient",
        &|main| _ = main.settings.recipients.insert("wrong".to_owned()),
        "age: age: error: unknown recipient type",
    );
    fails("a missing key", &|main| fs::remove_file(main.folder.path().join("ca.key")).unwrap(), "ca.key: No such file");
    let full = ETCDCTL.replace("20480", "4000000000000000000");
    fails(
        "a disk without space",
        &|main| write_program(Path::new(&main.settings.etcdctl), &full),
        "MB left, and a backup needs",
    );
}

#[test]
fn two_backups_are_not_made_at_the_same_time() {
    let main = Main::new();
    let lock = File::create(format!("{}.lock", main.settings.note)).unwrap();
    lock.lock().unwrap();
    let output = main.back_up();
    assert_eq!((output.status, &output.answer["error"]), (3, &"busy".into()), "{output:?}");
    drop(lock);
    assert_eq!(main.back_up().status, 0);
}

/// Makes the main store its backups in the bucket of `server`.
fn store_in(main: &mut Main, server: &Server, secret: &str) {
    let keys = main.folder.path().join("keys");
    let pair = credentials::read_storage_keys(&format!("aws_access_key_id={ACCESS}\naws_secret_access_key={secret}\n"))
        .unwrap();
    fs::write(&keys, credentials::storage_file(str::from_utf8(pair.expose()).unwrap())).unwrap();
    let keys = keys.to_str().unwrap().to_owned();
    main.settings.storage = Some(StorageSettings { bucket: server.bucket(), keep: 2, keys });
}

#[test]
fn backups_are_also_stored_in_a_bucket_where_the_oldest_are_deleted() {
    let (mut main, server) = (Main::new(), Server::start());
    store_in(&mut main, &server, SECRET);
    let others = ["prod/prod-77-0000000001.tar.age", "prod/test-6f1d-0000000001.tar.age"];
    let earlier = ["prod/prod-6f1d-0000000001.tar.age", "prod/prod-6f1d-0000000002.tar.age"];
    others.iter().chain(&earlier).for_each(|name| _ = server.state().objects.insert((*name).to_owned(), Vec::new()));
    let output = main.back_up();
    assert_eq!((output.status, output.explanation.as_str()), (0, ""));
    let made: MadeBackup = serde_json::from_value(output.answer).unwrap();
    let name = format!("prod/{}", Path::new(&made.path).file_name().unwrap().to_str().unwrap());
    let mut expected = [others[0], others[1], earlier[1], &name];
    expected.sort_unstable();
    assert_eq!(server.state().objects.keys().collect::<Vec<_>>(), expected);
    assert_eq!(server.state().objects[&name], fs::read(&made.path).unwrap());
    let note = main.note();
    assert_eq!(note.stored, Some(StorageNote { newest: Some(note.began), problem: None }));
}

/// The storage reports when it received each backup. This shows that one main's clock was ahead, regardless of this main's clock.
#[test]
fn backups_with_times_in_the_future_push_no_others_out_of_the_bucket() {
    let (mut main, server) = (Main::new(), Server::start());
    store_in(&mut main, &server, SECRET);
    let earlier = ["prod/prod-6f1d-1700000001.tar.age", "prod/prod-6f1d-9000000001.tar.age"];
    for (name, time) in earlier.iter().zip([1_700_000_001, 1_600_000_000]) {
        server.state().objects.insert((*name).to_owned(), Vec::new());
        server.state().times.insert((*name).to_owned(), time);
    }
    let output = main.back_up();
    let name = output.answer["path"].as_str().unwrap().rsplit_once('/').unwrap().1.to_owned();
    assert_eq!(server.state().objects.keys().collect::<Vec<_>>(), [earlier[0], &format!("prod/{name}")]);
}

/// All machines were lost after a restore. So the etcd of the next restore has the same number.
#[test]
fn backups_of_a_lost_etcd_with_the_same_number_stay() {
    let (mut main, server) = (Main::new(), Server::start());
    store_in(&mut main, &server, SECRET);
    fs::create_dir_all(&main.settings.directory).unwrap();
    let names = [1, 2, 6, 7].map(|time| format!("prod-6f1d.2-{time:010}.tar.age"));
    for name in &names {
        fs::write(Path::new(&main.settings.directory).join(name), "").unwrap();
        server.state().objects.insert(format!("prod/{name}"), Vec::new());
    }
    main.note_second_etcd(5);
    let output = main.back_up();
    let made = output.answer["path"].as_str().unwrap().rsplit_once('/').unwrap().1;
    let kept = [&*names[0], &names[1], &names[3], made];
    assert_eq!(main.stored(), kept);
    assert_eq!(server.state().objects.keys().cloned().collect::<Vec<_>>(), kept.map(|name| format!("prod/{name}")));
}

#[test]
fn uploads_of_lost_mains_are_aborted_after_a_restore_and_where_all_backups_stay() {
    let (mut main, server) = (Main::new(), Server::start());
    store_in(&mut main, &server, SECRET);
    main.settings.storage.as_mut().unwrap().keep = 0;
    main.note_second_etcd(5);
    for id in ["6f1d", "c0ffee"] {
        let name = format!("prod/prod-{id}-1600000000.tar.age");
        let upload = server::Upload { name, begun: 1_600_000_000, parts: BTreeMap::new() };
        server.state().uploads.insert(id.to_owned(), upload);
    }
    assert_eq!(main.back_up().status, 0);
    assert_eq!(server.state().uploads.keys().collect::<Vec<_>>(), ["c0ffee"], "another cluster has the same name");
}

#[test]
fn a_retention_period_that_protects_old_backups_is_no_failure() {
    let (mut main, server) = (Main::new(), Server::start());
    store_in(&mut main, &server, SECRET);
    server.state().locks = true;
    let earlier = ["1", "2", "3"].map(|number| format!("prod/prod-6f1d-000000000{number}.tar.age"));
    earlier.iter().for_each(|name| _ = server.state().objects.insert(name.clone(), Vec::new()));
    server.state().refusals.push(("DELETE", 400, "ObjectLocked"));
    assert_eq!(main.back_up().status, 0);
    let stored = main.note().stored.unwrap();
    assert_eq!((stored.problem, stored.newest), (None, Some(main.note().began)));
    let left = server.state().objects.keys().filter(|name| earlier.contains(name)).cloned().collect::<Vec<_>>();
    assert_eq!(left.len(), 2, "one is protected, and one is among the newest two: {left:?}");
}

#[test]
fn a_backup_is_made_while_an_earlier_one_is_being_stored() {
    let (mut main, server) = (Main::new(), Server::start());
    store_in(&mut main, &server, SECRET);
    let storing = File::create(format!("{}.storing", main.settings.note)).unwrap();
    storing.lock().unwrap();
    assert_eq!(main.back_up().status, 0);
    assert!(server.state().objects.is_empty());
    assert_eq!(main.note().stored, Some(StorageNote::default()), "it is on its way");
    drop(storing);
    let settings = main.folder.path().join("settings.json");
    let output = Output::of(program(&format!("backup --store --settings {}", settings.display())).spawn().unwrap());
    assert_eq!((output.status, main.stored().len()), (0, 1), "it makes none: {output:?}");
    assert_eq!(main.note().stored.unwrap().newest, Some(main.note().began));
    assert_eq!(server.state().objects.len(), 1);
}

/// Parts of an upload cost money until the upload ends.
#[test]
fn nothing_stays_of_uploads_that_were_killed() {
    let (mut main, server) = (Main::new(), Server::start());
    store_in(&mut main, &server, SECRET);
    let large =
        "#!/bin/sh\nwhile [ \"$1\" != --output ]; do shift; done\ncat >\"$2\"\nhead -c 20000000 /dev/zero >>\"$2\"\n";
    write_program(Path::new(&main.settings.age), large);
    // Two unfinished uploads: an old one of a lost main, and one that another main has just begun.
    let begun = [("old", 1_600_000_000), ("new", server::now())];
    for (id, begun) in begun {
        let name = format!("prod/prod-6f1d-{id}.tar.age");
        server.state().uploads.insert(id.to_owned(), server::Upload { name, begun, parts: BTreeMap::new() });
    }
    server.state().bytes_per_second = Some(20_000_000);
    let mut killed = main.begin();
    while server.state().uploads.values().all(|upload| upload.parts.is_empty()) {
        assert!(killed.try_wait().unwrap().is_none(), "it has ended");
        std::thread::yield_now();
    }
    killed.kill().unwrap();
    killed.wait().unwrap();
    server.state().bytes_per_second = None;
    assert_eq!(main.back_up().status, 0);
    assert_eq!(server.state().uploads.keys().collect::<Vec<_>>(), ["new"]);
    assert_eq!(server.state().objects.len(), 1);
}

#[test]
fn a_storage_that_fails_costs_no_backup_and_is_noted() {
    let (mut main, server) = (Main::new(), Server::start());
    store_in(&mut main, &server, SECRET);
    // Two backups in the same second would have the same name, so the test writes the note of an earlier backup itself.
    let (newest, problem) = (Some(1_700_000_000), Some("an earlier one".to_owned()));
    let earlier = BackupNote { began: 0, made: None, problem: None, stored: Some(StorageNote { newest, problem }) };
    fs::write(&main.settings.note, serde_json::to_string(&earlier).unwrap()).unwrap();
    server.state().refusals.push(("PUT", 403, "QuotaExceeded"));
    let output = main.back_up();
    assert_eq!(output.status, 0, "{output:?}");
    let note = main.note();
    let stored = note.stored.unwrap();
    assert!(note.made.is_some() && note.problem.is_none());
    assert_eq!(stored.newest, newest, "the newest one there stays known");
    assert!(stored.problem.unwrap().contains("403 QuotaExceeded"));
    assert!(!output.explanation.contains("canary"), "{output:?}");
    main.settings.storage.as_mut().unwrap().bucket.endpoint = "http://127.0.0.1:1".to_owned();
    assert_eq!(main.back_up().status, 0);
    assert!(main.note().stored.unwrap().problem.unwrap().contains("127.0.0.1:1 does not answer"));
}
