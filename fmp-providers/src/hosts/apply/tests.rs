//! Runs the scripts for hosts in a folder instead of on a host, with test programs instead of systemd.

mod authorities;
mod credentials;
mod deliveries;
mod encryption;
mod epoch;
mod etcd;
mod extensions;
mod groups;
mod images;
mod nodes;
mod packages;
mod program;
mod recorded;
mod relays;
mod restore;
mod rpms;
mod saved;
mod secrets;
mod survivor;
mod units;
mod updates;
mod volumes;

use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, process::Command};

use fmp_core::{
    Digest,
    profile::Directories,
    resource::{Authority, CertificateRequest, Holding, Usage},
};
use fmp_exec::{Applied, Effect, FailureKind, Retry};
use fmp_plan::action::{
    Action, Before, CertificateIssue, Evict, FileRemoval, FileWrite, MemberBefore, TrustItem, TrustSource, UnitBefore,
};

use crate::{
    hosts::{Packing, testing::Lab},
    pki,
};

fn write(path: &str, content: Digest, before: Before) -> FileWrite {
    FileWrite { path: path.into(), mode: 0o640, content, before }
}

fn write_action(files: Vec<FileWrite>) -> Action {
    Action::WriteFiles { files, remove: Vec::new() }
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o7777
}

#[tokio::test]
async fn files_are_written_completely_with_their_mode_and_their_ledger_entry() {
    let mut lab = Lab::new();
    let (one, two) = (lab.add_text("one\n"), lab.add_text("two 'quoted' \\ $HOME\n\n"));
    let action = write_action(vec![write("/etc/b/two", two, Before::Absent), write("/etc/a/one", one, Before::Absent)]);
    assert_eq!(lab.apply(action.clone()).await.unwrap(), Applied::Done);
    assert_eq!(
        (lab.read("/etc/a/one").as_str(), lab.read("/etc/b/two").as_str()),
        ("one\n", "two 'quoted' \\ $HOME\n\n")
    );
    assert_eq!(mode(&lab.path("a", "/etc/a/one")), 0o640);
    assert_eq!((lab.file_names("/etc/a"), lab.file_names("/etc/b")), (vec!["one".to_owned()], vec!["two".to_owned()]));
    let entry = lab.read("/var/lib/fmp/ledger/file%2Fetc%2Fa%2Fone");
    assert_eq!(entry, "kind file\ncluster -\nprevious absent\nepoch 7\nfile /etc/a/one\n");
    assert_eq!(lab.apply(action).await.unwrap(), Applied::AlreadyDone);
}

#[tokio::test]
async fn an_entry_of_the_ledger_that_a_full_disk_has_cut_is_completed() {
    let entry = "/var/lib/fmp/ledger/file%2Fetc%2Fone";
    let whole = "kind file\ncluster -\nprevious absent\nepoch 6\nfile /etc/one\n";
    for cut in 0..whole.len() {
        let mut lab = Lab::new();
        lab.write_file(entry, &whole[..cut]);
        let one = lab.add_text("one");
        lab.apply(write_action(vec![write("/etc/one", one, Before::Absent)])).await.unwrap();
        let text = lab.read(entry);
        let whole_lines = &whole[..whole[..cut].rfind('\n').unwrap_or_default()];
        assert!(text.starts_with("kind file\n") && text.starts_with(whole_lines), "{cut}: {text}");
        assert_eq!(text.lines().filter(|line| line.starts_with('f')).collect::<Vec<_>>(), ["file /etc/one"], "{cut}");
    }
}

#[tokio::test]
async fn only_the_mode_is_changed_if_only_the_mode_differs() {
    let mut lab = Lab::new();
    let one = lab.add_text("one\n");
    lab.write_file("/etc/one", "one\n");
    let action = write_action(vec![write("/etc/one", one, Before::Digest(one))]);
    assert_eq!(lab.apply(action).await.unwrap(), Applied::Done);
    assert_eq!(mode(&lab.path("a", "/etc/one")), 0o640);
}

#[tokio::test]
async fn nothing_is_changed_if_one_file_is_stale() {
    let mut lab = Lab::new();
    let one = lab.add_text("one\n");
    lab.write_file("/etc/two", "by hand\n");
    let action = write_action(vec![write("/etc/one", one, Before::Absent), write("/etc/two", one, Before::Absent)]);
    let Applied::Stale(mismatch) = lab.apply(action).await.unwrap() else { panic!("it was not stale") };
    assert_eq!((mismatch.what.as_str(), mismatch.expected.as_str()), ("a: /etc/two", "absent"));
    assert_eq!(mismatch.found, Digest::of("by hand\n").to_string());
    assert_eq!((lab.file_names("/etc"), lab.read("/etc/two").as_str()), (vec!["two".to_owned()], "by hand\n"));
    assert!(lab.file_names("/var/lib/fmp/ledger").is_empty());
}

#[tokio::test]
async fn a_drop_in_is_removed_with_its_folder_and_systemd_reloads_once() {
    let mut lab = Lab::new();
    lab.add_program("systemctl", "");
    let unit = lab.add_text("[Unit]\n");
    lab.write_file("/etc/systemd/system/x.service.d/override.conf", "x\n");
    let path = "/etc/systemd/system/x.service.d/override.conf";
    let remove = vec![FileRemoval { path: path.into(), before: Digest::of("x\n") }];
    let files = vec![write("/etc/systemd/system/x.service", unit, Before::Absent)];
    assert_eq!(lab.apply(Action::WriteFiles { files, remove }).await.unwrap(), Applied::Done);
    assert_eq!(lab.file_names("/etc/systemd/system"), ["x.service"]);
    assert_eq!(lab.read("calls").lines().filter(|line| line.ends_with("systemctl daemon-reload")).count(), 1);
}

#[tokio::test]
async fn an_older_epoch_is_refused_and_a_newer_one_is_stored() {
    let mut lab = Lab::new();
    let one = lab.add_text("one\n");
    let action = write_action(vec![write("/etc/one", one, Before::Absent)]);
    lab.write_file("/var/lib/fmp/epoch", "8\n");
    let failure = lab.apply(action.clone()).await.unwrap_err();
    assert!(matches!(failure.kind, FailureKind::Fenced { newer: 8, .. }), "{failure}");
    assert_eq!(failure.effect, Effect::None);
    assert!(!lab.path("a", "/etc/one").exists());
    lab.cx.epoch = 9;
    assert_eq!(lab.apply(action).await.unwrap(), Applied::Done);
    assert_eq!(lab.read("/var/lib/fmp/epoch"), "9\n");
}

#[tokio::test]
async fn temporary_files_of_a_killed_run_are_removed() {
    let mut lab = Lab::new();
    let one = lab.add_text("one\n");
    lab.write_file("/etc/.fmp-tmp-3", "half");
    assert_eq!(lab.apply(write_action(vec![write("/etc/one", one, Before::Absent)])).await.unwrap(), Applied::Done);
    assert_eq!(lab.file_names("/etc"), ["one"]);
}

fn upload_action(digest: Digest, bytes: u64, before: Before) -> Action {
    let path = format!("/opt/fmp/bin/{}/tool", digest.short());
    Action::Upload { name: "tool".into(), digest, path: path.into(), bytes, before }
}

#[tokio::test]
async fn a_program_is_uploaded_compressed_or_not() {
    for packing in [Packing::Plain, Packing::Gzip] {
        let mut lab = Lab::new();
        lab.provider.packing = packing;
        let stored = lab.provider.store.put(&vec![7_u8; 3 << 20][..]).unwrap();
        let action = upload_action(stored.digest, stored.size, Before::Absent);
        assert_eq!(lab.apply(action.clone()).await.unwrap(), Applied::Done);
        let path = lab.path("a", &format!("/opt/fmp/bin/{}/tool", stored.digest.short()));
        assert_eq!((Digest::of(fs::read(&path).unwrap()), mode(&path)), (stored.digest, 0o755));
        assert!(lab.read("/var/lib/fmp/digests").contains(&stored.digest.hex()));
        assert_eq!(lab.apply(action).await.unwrap(), Applied::AlreadyDone);
    }
}

#[tokio::test]
async fn an_upload_keeps_the_files_of_another_running_upload() {
    let lab = Lab::new();
    let stored = lab.provider.store.put(&b"tool"[..]).unwrap();
    let folder = format!("/opt/fmp/bin/{}", stored.digest.short());
    let alive = format!(".fmp-tmp-upload-{}", std::process::id());
    lab.write_file(&format!("{folder}/{alive}"), "half");
    // No process has the id 4194305, because process ids are at most 2²².
    lab.write_file(&format!("{folder}/.fmp-tmp-upload-4194305"), "left");
    assert_eq!(lab.apply(upload_action(stored.digest, stored.size, Before::Absent)).await.unwrap(), Applied::Done);
    assert_eq!(lab.file_names(&folder), [alive.as_str(), "tool"]);
}

#[tokio::test]
async fn a_damaged_upload_leaves_no_file() {
    let lab = Lab::new();
    let stored = lab.provider.store.put(&b"tool"[..]).unwrap();
    // The file in the store is undamaged, but only a part of the upload arrives at the host.
    lab.add_program("gzip", "cat >/dev/null; printf to");
    let failure = lab.apply(upload_action(stored.digest, stored.size, Before::Absent)).await.unwrap_err();
    assert!(failure.to_string().contains("damaged"), "{failure}");
    assert_eq!((failure.effect, failure.retry), (Effect::None, Retry::Later));
    assert!(lab.file_names(&format!("/opt/fmp/bin/{}", stored.digest.short())).is_empty());
}

/// If a file is damaged on this computer, another upload would be damaged too. So FMP does not try again.
#[tokio::test]
async fn a_file_that_is_damaged_on_this_computer_is_reported_and_not_sent_again() {
    for packing in [Packing::Plain, Packing::Gzip] {
        let mut lab = Lab::new();
        lab.provider.packing = packing;
        let stored = lab.provider.store.put(&b"tool"[..]).unwrap();
        let blob = match packing {
            Packing::Plain => stored.path.clone(),
            Packing::Gzip => lab.provider.store.compressed(stored.digest).unwrap().path,
        };
        fs::remove_file(&blob).unwrap();
        fs::write(&blob, "rot").unwrap();
        let failure = lab.apply(upload_action(stored.digest, stored.size, Before::Absent)).await.unwrap_err();
        assert_eq!((failure.effect, failure.retry), (Effect::None, Retry::Never), "{failure}");
        assert!(matches!(failure.kind, FailureKind::Bundle(_)), "{failure}");
        let told = failure.to_string();
        let parts =
            ["`tool`", &stored.digest.to_string(), blob.to_str().unwrap(), "fmp bundle verify", "fmp bundle build"];
        assert!(parts.iter().all(|part| told.contains(part)), "{told}");
        assert!(lab.file_names(&format!("/opt/fmp/bin/{}", stored.digest.short())).is_empty());
    }
}

#[tokio::test]
async fn a_full_disk_is_reported_before_anything_is_sent() {
    let lab = Lab::new();
    let stored = lab.provider.store.put(&b"tool"[..]).unwrap();
    let failure = lab.apply(upload_action(stored.digest, 1 << 60, Before::Absent)).await.unwrap_err();
    assert!(matches!(failure.kind, FailureKind::NoRoom { .. }), "{failure}");
}

fn trust_action(from: &TrustSource) -> Action {
    let item = |what| TrustItem { what, private: true, from: from.clone() };
    Action::EstablishTrust { items: Holding::ALL.map(item).to_vec() }
}

#[tokio::test]
async fn shared_keys_are_created_once_and_copied_unchanged() {
    let mut lab = Lab::new();
    assert_eq!(lab.apply(trust_action(&TrustSource::Create)).await.unwrap(), Applied::Done);
    let copy = trust_action(&TrustSource::Copy(vec!["a".parse().unwrap()]));
    assert_eq!(lab.apply_to("b", copy.clone()).await.unwrap(), Applied::Done);
    for path in Holding::ALL.iter().flat_map(|what| [what.public_path(), what.private_path()]).flatten() {
        let (one, two) = (lab.path("a", path), lab.path("b", path));
        assert!(fs::read(&one).unwrap() == fs::read(&two).unwrap(), "{path}");
        let secret = Holding::ALL.iter().any(|what| what.private_path() == Some(path));
        assert_eq!(mode(&two), if secret { 0o600 } else { 0o644 }, "{path}");
    }
    assert_eq!(lab.apply_to("b", copy).await.unwrap(), Applied::AlreadyDone);
    // A later run never creates the authority again. A run that began before any main existed does not create it either.
    let made = lab.path("a", Authority::Cluster.key());
    let key = fs::read(&made).unwrap();
    for (epoch, run) in [(lab.cx.epoch, "another"), (lab.cx.epoch + 1, "")] {
        (lab.cx.epoch, lab.cx.run) = (epoch, run.into());
        let again = lab.apply(trust_action(&TrustSource::Create)).await.unwrap();
        assert!(matches!(again, Applied::Stale(_)), "{again:?}");
    }
    assert!(fs::read(&made).unwrap() == key);
}

#[tokio::test]
async fn half_a_pair_after_a_power_failure_is_created_again_but_an_unknown_half_is_not() {
    let mut lab = Lab::new();
    lab.apply(trust_action(&TrustSource::Create)).await.unwrap();
    lab.cx.epoch += 1;
    let item = |what| TrustItem { what, private: true, from: TrustSource::Create };
    let again = |what| Action::EstablishTrust { items: vec![item(what)] };
    for what in [Holding::Authority(Authority::Cluster), Holding::ServiceAccountKey] {
        for (lost, stays) in [(what.public_path(), what.private_path()), (what.private_path(), what.public_path())] {
            let (lost, stays) = (lab.path("a", lost.unwrap()), lab.path("a", stays.unwrap()));
            let before = fs::read(&stays).unwrap();
            fs::remove_file(lost).unwrap();
            assert_eq!(lab.apply(again(what)).await.unwrap(), Applied::Done, "{}", stays.display());
            assert!(fs::read(&stays).unwrap() != before, "the pair was not created again");
            lab.cx.epoch += 1;
        }
        let whole = lab.apply(again(what)).await.unwrap();
        assert!(matches!(whole, Applied::Stale(_)), "{whole:?}");
    }
    let strangers = Lab::new();
    strangers.write_file(Authority::Cluster.key(), "theirs\n");
    let made = strangers.apply(again(Holding::Authority(Authority::Cluster))).await.unwrap();
    assert!(matches!(made, Applied::Stale(_)), "{made:?}");
    assert_eq!(strangers.read(Authority::Cluster.key()), "theirs\n");
}

#[tokio::test]
async fn an_authoritys_key_is_placed_before_its_certificate() {
    let lab = Lab::new();
    // The power fails when the script moves the second file of a pair to its place.
    lab.add_program("mv", "case \"$*\" in *ca.crt) kill -9 $PPID; exit 1 ;; esac; exec /bin/mv \"$@\"");
    lab.apply(trust_action(&TrustSource::Create)).await.unwrap_err();
    assert!(lab.path("a", Authority::Cluster.key()).exists());
    assert!(!lab.path("a", Authority::Cluster.certificate()).exists());
}

#[tokio::test]
async fn a_host_stores_its_machine_id_with_the_clusters_id() {
    let lab = Lab::new();
    lab.write_file("/etc/machine-id", "11\n");
    lab.apply(trust_action(&TrustSource::Create)).await.unwrap();
    assert_eq!(lab.read("/var/lib/fmp/machine-id"), "11\n");
    // The disk is now in another machine. The script writes the machine id again and changes nothing else.
    lab.write_file("/etc/machine-id", "22\n");
    let id = lab.read("/var/lib/fmp/cluster-id");
    let from = TrustSource::Copy(vec!["a".parse().unwrap()]);
    let item = TrustItem { what: Holding::ClusterId, private: false, from };
    let again = Action::EstablishTrust { items: vec![item] };
    assert_eq!(lab.apply(again.clone()).await.unwrap(), Applied::Done);
    assert_eq!((lab.read("/var/lib/fmp/machine-id").as_str(), lab.read("/var/lib/fmp/cluster-id")), ("22\n", id));
    assert_eq!(lab.apply(again).await.unwrap(), Applied::AlreadyDone);
}

#[tokio::test]
async fn a_different_file_is_never_overwritten_by_a_copy() {
    let lab = Lab::new();
    lab.apply(trust_action(&TrustSource::Create)).await.unwrap();
    let path = lab.path("b", Authority::Cluster.key());
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, "another").unwrap();
    let copied = lab.apply_to("b", trust_action(&TrustSource::Copy(vec!["a".parse().unwrap()]))).await.unwrap();
    assert!(matches!(copied, Applied::Stale(_)), "{copied:?}");
    assert_eq!(fs::read_to_string(path).unwrap(), "another");
}

#[tokio::test]
async fn a_certificate_is_signed_with_a_key_from_another_host() {
    let lab = Lab::new();
    lab.apply(trust_action(&TrustSource::Create)).await.unwrap();
    let request = CertificateRequest {
        signer: Authority::Etcd,
        common_name: "b".to_owned(),
        organizations: std::collections::BTreeSet::new(),
        names: ["DNS:b".to_owned()].into(),
        usage: Usage::Server,
        days: 365,
        renew_days: 60,
    };
    let (path, key_path) = ("/etc/kubernetes/pki/etcd/server.crt", "/etc/kubernetes/pki/etcd/server.key");
    let holders = vec!["a".parse().unwrap()];
    let issue = CertificateIssue { path: path.into(), key_path: key_path.into(), request, holders };
    let issue = Action::IssueCertificates { certificates: vec![issue] };
    lab.add_program_to("b", "date", "echo 1000000000");
    let Applied::Stale(found) = lab.apply_to("b", issue.clone()).await.unwrap() else {
        panic!("the certificate is not valid by the host's clock yet")
    };
    assert_eq!(found.what, "b: the clock");
    assert!(!lab.path("b", key_path).exists());
    lab.add_program_to("b", "date", "echo 9000000000");
    assert_eq!(lab.apply_to("b", issue).await.unwrap(), Applied::Done);
    let inspect = |host, path| pki::inspect(&fs::read_to_string(lab.path(host, path)).unwrap()).unwrap();
    assert_eq!(inspect("b", path).signer, inspect("a", Authority::Etcd.certificate()).subject_key);
    assert_eq!(mode(&lab.path("b", key_path)), 0o600);
}

#[tokio::test]
async fn keys_are_deleted_with_their_certificates_and_foreign_files_are_kept() {
    let lab = Lab::new();
    lab.apply(trust_action(&TrustSource::Create)).await.unwrap();
    let (path, key_path) = ("/etc/kubernetes/pki/apiserver.crt", "/etc/kubernetes/pki/apiserver.key");
    lab.write_file(
        "/var/lib/fmp/ledger/certificate%2Fetc%2Fkubernetes%2Fpki%2Fapiserver.crt",
        &format!("file {path}\nsecret {key_path}\n"),
    );
    [path, key_path, "/etc/kubernetes/pki/theirs.key"].iter().for_each(|path| lab.write_file(path, "x\n"));
    let shared: Vec<Holding> = Holding::ALL[1..].to_vec();
    let certificates = vec![path.into(), "/etc/kubernetes/pki/theirs.crt".into()];
    let delete = Action::DeleteKeys { certificates, shared };
    assert_eq!(lab.apply(delete.clone()).await.unwrap(), Applied::Done);
    assert_eq!(
        (lab.file_names("/etc/kubernetes"), lab.file_names("/etc/kubernetes/pki")),
        (vec!["pki".to_owned()], vec!["etcd".to_owned(), "theirs.key".to_owned()])
    );
    assert_eq!(lab.file_names("/var/lib/fmp/ledger"), ["trust%2Fcluster-id"]);
    assert_eq!(lab.apply(delete).await.unwrap(), Applied::AlreadyDone);
}

#[tokio::test]
async fn copies_of_keys_that_a_power_failure_left_are_deleted_with_the_keys() {
    let lab = Lab::new();
    lab.apply(trust_action(&TrustSource::Create)).await.unwrap();
    let folders = ["/etc/kubernetes/pki", "/etc/kubernetes/pki/etcd"];
    folders.iter().for_each(|folder| lab.write_file(&format!("{folder}/.fmp-tmp-1"), "a key\n"));
    let delete = Action::DeleteKeys { certificates: Vec::new(), shared: Holding::ALL[1..].to_vec() };
    assert_eq!(lab.apply(delete).await.unwrap(), Applied::Done);
    assert_eq!(folders.map(|folder| lab.file_names(folder)), [vec!["etcd".to_owned()], Vec::new()]);
}

const LOADED: &str = "LoadState=loaded\nActiveState=inactive\nUnitFileState=disabled\nNeedDaemonReload=no";

#[tokio::test]
async fn a_unit_is_enabled_and_started_without_waiting() {
    let lab = Lab::new();
    lab.add_program("systemctl", &format!("[ \"$1\" != show ] || echo '{LOADED}'"));
    assert_eq!(lab.apply(Action::StartUnit { unit: "x.service".into() }).await.unwrap(), Applied::Done);
    let calls = lab.read("calls");
    assert!(calls.contains("--quiet enable --no-reload -- x.service"), "{calls}");
    assert!(calls.contains("--no-block start -- x.service"), "{calls}");
    assert!(lab.read("/var/lib/fmp/ledger/unit%2Fx.service").ends_with("unit x.service\n"));
}

#[tokio::test]
async fn a_running_unit_is_not_changed() {
    let lab = Lab::new();
    let running = LOADED.replace("inactive", "active").replace("disabled", "enabled");
    lab.add_program("systemctl", &format!("case $1 in show) echo '{running}' ;; is-enabled) echo enabled ;; esac"));
    assert_eq!(lab.apply(Action::StartUnit { unit: "x.service".into() }).await.unwrap(), Applied::AlreadyDone);
    assert!(!lab.read("calls").contains("start"));
}

/// The plan has decided that the restart is needed. The host can't check that, so every such step restarts the unit.
#[tokio::test]
async fn a_step_restarts_its_unit_every_time() {
    let lab = Lab::new();
    let running = LOADED.replace("inactive", "active").replace("disabled", "enabled");
    lab.add_program("systemctl", &format!("case $1 in show) echo '{running}' ;; is-enabled) echo enabled ;; esac"));
    for _ in 0..2 {
        assert_eq!(
            lab.apply(Action::RestartUnit { unit: "x.service".into(), before: UnitBefore::Active }).await.unwrap(),
            Applied::Done
        );
    }
    assert_eq!(lab.read("calls").matches("--no-block restart -- x.service").count(), 2);
}

#[tokio::test]
async fn a_unit_that_has_become_active_since_the_plan_is_not_restarted() {
    let restart = |before| Action::RestartUnit { unit: "x.service".into(), before };
    for (state, starting, active) in
        [("activating", true, true), ("failed", true, true), ("active", false, true), ("reloading", false, true)]
    {
        let lab = Lab::new();
        let seen = LOADED.replace("inactive", state);
        lab.add_program("systemctl", &format!("case $1 in show) echo '{seen}' ;; is-enabled) echo enabled ;; esac"));
        let applied = lab.apply(restart(UnitBefore::Starting)).await.unwrap();
        assert_eq!(matches!(applied, Applied::Stale(_)), !starting, "{state}: {applied:?}");
        assert_eq!(lab.read("calls").contains("--no-block restart -- x.service"), starting, "{state}");
        assert_eq!(lab.apply(restart(UnitBefore::Active)).await.unwrap() == Applied::Done, active, "{state}");
    }
}

/// Returns a test program instead of `kubectl`. Its cluster has one Node whose state is `UNSCHEDULABLE/LABEL`. The shell command
/// `drain` decides how a drain ends. The program refuses to answer if the real `kubectl` would leave a cache on the main.
fn kubectl(state: &str, drain: &str) -> String {
    format!(
        "[ \"$KUBECACHEDIR\" = /dev/null ] || exit 9; case \"$*\" in *' get node '*) printf '%s' '{state}' ;; *' drain '*) {drain} ;; esac"
    )
}

fn node_action(how: &str) -> Action {
    let node = "work-1".parse().unwrap();
    match how {
        "cordon" => Action::CordonNode { node },
        "uncordon" => Action::UncordonNode { node },
        "drain" => Action::DrainNode { node, evict: Evict::Replaceable },
        "drain-all" => Action::DrainNode { node, evict: Evict::All },
        _ => Action::DeleteNode { node },
    }
}

#[tokio::test]
async fn a_node_is_checked_before_it_is_cordoned_drained_or_uncordoned() {
    let cases = [
        ("cordon", "/", "done", " patch node work-1 "),
        ("cordon", "true/", "already-done", ""),
        ("cordon", "", "stale", ""),
        ("uncordon", "true/true", "done", " patch node work-1 "),
        ("uncordon", "true/", "already-done", ""),
        ("uncordon", "", "already-done", ""),
        ("drain", "true/true", "done", " drain work-1 --ignore-daemonsets --timeout=120s\n"),
        ("drain-all", "true/", "done", " --delete-emptydir-data --force"),
        ("drain", "/", "stale", ""),
        ("drain", "", "stale", ""),
        ("delete", "true/true", "done", " delete node work-1 "),
        ("delete", "", "already-done", ""),
    ];
    for (how, state, expected, called) in cases {
        let lab = Lab::new();
        lab.add_program("kubectl", &kubectl(state, "true"));
        let found = match lab.apply(node_action(how)).await.unwrap() {
            Applied::Done => "done",
            Applied::AlreadyDone => "already-done",
            Applied::Stale(_) => "stale",
        };
        assert_eq!(found, expected, "{how} {state}");
        let calls = lab.read("calls");
        // One call of `kubectl` reads the Node, and one changes it. After a drain, a third call sets the label if FMP has
        // cordoned the Node.
        let more = usize::from(expected == "done") + usize::from(how == "drain" && expected == "done");
        assert_eq!(calls.lines().count(), 1 + more, "{how} {state}: {calls}");
        assert!(calls.contains(called), "{how} {state}: {calls}");
    }
}

#[tokio::test]
async fn a_cordon_by_fmp_has_a_label_that_is_removed_with_it() {
    for (how, state, patch) in [
        ("cordon", "/", r#"{"spec":{"unschedulable":true},"metadata":{"labels":{"fmp.io/cordoned":"true"}}}"#),
        ("drain", "true/true", r#"{"metadata":{"labels":{"fmp.io/cordoned":"drained"}}}"#),
        (
            "uncordon",
            "true/drained",
            r#"{"spec":{"unschedulable":null},"metadata":{"labels":{"fmp.io/cordoned":null}}}"#,
        ),
    ] {
        let lab = Lab::new();
        lab.add_program("kubectl", &kubectl(state, "true"));
        lab.apply(node_action(how)).await.unwrap();
        let calls = lab.read("calls");
        assert!(calls.contains(patch) && calls.contains(r"{.metadata.labels.fmp\.io/cordoned}"), "{calls}");
    }
}

#[tokio::test]
async fn a_drain_that_failed_or_was_overtaken_does_not_mark_the_node_as_drained() {
    for drain in ["exit 1", "echo 8 >\"$FMP_ROOT/var/lib/fmp/epoch\""] {
        let lab = Lab::new();
        lab.add_program("kubectl", &kubectl("true/true", drain));
        let failure = lab.apply(node_action("drain")).await.unwrap_err();
        assert!(!lab.read("calls").contains("patch"), "{failure}");
    }
}

#[tokio::test]
async fn stopping_containerd_kills_all_pods_after_the_kubelet_has_stopped() {
    let lab = Lab::new();
    lab.add_program(
        "systemctl",
        "case \"$1\" in show) echo LoadState=loaded; echo ActiveState=active ;; is-enabled) echo enabled ;; esac",
    );
    let started = Command::new("sh").args(["-c", "sleep 300 >/dev/null 2>&1 & echo $!"]).output().unwrap();
    let pid = String::from_utf8(started.stdout).unwrap();
    lab.write_file("sys/fs/cgroup/pids/kubepods/burstable/pod1/c1/cgroup.procs", &pid);
    let runs = || std::path::Path::new("/proc").join(pid.trim()).exists();
    assert!(runs());
    let stop = |units: &[&str]| Action::StopUnits { units: units.iter().map(|unit| (*unit).into()).collect() };
    lab.apply(stop(&["kube-proxy.service"])).await.unwrap();
    assert!(runs(), "stopping a unit of a proxy killed a pod");
    lab.apply(stop(&["containerd.service", "kubelet.service"])).await.unwrap();
    assert!(!runs());
    let calls = lab.read("calls");
    let at = |call: &str| calls.find(call).unwrap_or_else(|| panic!("no {call} in {calls}"));
    assert!(at("stop -- kubelet.service\n") < at("stop -- containerd.service kubelet.service"));
}

#[tokio::test]
async fn existing_units_are_stopped_and_disabled() {
    let lab = Lab::new();
    let show = "case \"$1 $5\" in 'show a.service') echo LoadState=loaded; echo ActiveState=active ;; \
        'show b.service') echo LoadState=loaded; echo ActiveState=inactive ;; show*) echo LoadState=not-found ;; \
        *) [ \"$1\" != is-enabled ] || echo disabled ;; esac";
    lab.add_program("systemctl", show);
    let stop = |units: &[&str]| Action::StopUnits { units: units.iter().map(|unit| (*unit).into()).collect() };
    assert_eq!(lab.apply(stop(&["a.service", "b.service", "c.service"])).await.unwrap(), Applied::Done);
    let calls = lab.read("calls");
    assert!(calls.contains("--quiet disable -- a.service\n") && calls.contains("stop -- a.service\n"), "{calls}");
    assert_eq!(lab.apply(stop(&["b.service", "c.service"])).await.unwrap(), Applied::AlreadyDone);
}

#[tokio::test]
async fn a_unit_whose_file_was_deleted_while_it_ran_is_stopped() {
    let lab = Lab::new();
    // `systemctl disable` fails for a unit without a file.
    let show = "case \"$1 $5\" in 'show a.service') echo LoadState=not-found; echo ActiveState=active ;; \
        'show b.service') echo LoadState=loaded; echo ActiveState=active ;; is-enabled*) echo disabled ;; esac; \
        case \"$*\" in *disable*a.service*) exit 1 ;; esac";
    lab.add_program("systemctl", show);
    let units = ["a.service", "b.service"].map(Into::into).into();
    assert_eq!(lab.apply(Action::StopUnits { units }).await.unwrap(), Applied::Done);
    let calls = lab.read("calls");
    assert!(calls.contains("disable -- b.service\n") && calls.contains("stop -- a.service b.service\n"), "{calls}");
}

#[tokio::test]
async fn a_full_disk_keeps_the_old_file_undamaged() {
    let mut lab = Lab::new();
    let one = lab.add_text("new\n");
    lab.write_file("/etc/one", "old\n");
    lab.add_program("head", "exit 1");
    let old = Before::Digest(Digest::of("old\n"));
    let failure = lab.apply(write_action(vec![write("/etc/one", one, old)])).await.unwrap_err();
    assert!(matches!(failure.kind, FailureKind::NoRoom { .. }), "{failure}");
    assert_eq!((lab.read("/etc/one").as_str(), lab.file_names("/etc")), ("old\n", vec!["one".to_owned()]));
}

#[tokio::test]
async fn no_secret_is_an_argument_or_a_part_of_a_failure() {
    let lab = Lab::new();
    lab.apply(trust_action(&TrustSource::Create)).await.unwrap();
    let copy = trust_action(&TrustSource::Copy(vec!["a".parse().unwrap()]));
    lab.apply_to("b", copy.clone()).await.unwrap();
    // If the existing file differs from the copy, the answer says so but does not show the content.
    fs::write(lab.path("b", Authority::Cluster.key()), "another").unwrap();
    let shown = format!("{:?}\n{}", lab.apply_to("b", copy).await, lab.arguments());
    for path in Holding::ALL.iter().filter_map(|what| what.private_path()) {
        let secret = lab.read(path);
        let canary =
            secret.lines().find(|line| line.trim_start().starts_with("secret: ") || !line.contains(['-', ':', ' ']));
        assert!(!shown.contains(canary.unwrap()), "{path}");
    }
}
