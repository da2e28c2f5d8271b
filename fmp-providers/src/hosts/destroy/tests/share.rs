//! Tests the script for a shared file system with real mounts, up to the removal of the cluster. A folder stands for the server.

use super::*;
use crate::{prerequisites::has_user_namespaces, transport::Input};

const SCRIPT: &str = include_str!("../../../../../fmp-core/src/role/data/share.sh");

/// `open FOLDER` mounts this folder of the host as the share. `pod` does what the kubelet and a pod do with a volume.
const FUNCTIONS: &str = r#"cd "$FMP_ROOT"
share() { sh opt/fmp/libexec/share.sh "$@"; }
open() { share mount fmp-a none "$PWD/$1" bind; }
pod() { mkdir -p srv/fmp-shared/volumes/one && echo "$1" >>srv/fmp-shared/volumes/one/words; }
"#;

const WORDS: &str = "/server/fmp-a/volumes/one/words";

fn node() -> Lab {
    let lab = Lab::new();
    lab.add_program("systemctl", "true");
    lab.write_file("/opt/fmp/libexec/share.sh", SCRIPT);
    lab.write_file("/var/lib/fmp/cluster-id", "ours\n");
    lab.write_file("/var/lib/fmp/ledger/script", "kind file\nfile /opt/fmp/libexec/share.sh\n");
    lab.write_file("/server/of-others", "precious");
    lab.write_file("/other-server/of-others", "precious");
    lab.mount("true");
    lab
}

/// Runs `script` as after a boot. Returns its error output if it fails.
async fn sh(lab: &Lab, script: &str) -> Result<(), String> {
    let script = format!("{FUNCTIONS}{script}");
    let output = lab.transport("a").run("sh", &["-ec", &script], Input::Empty).await.unwrap();
    if output.success() { Ok(()) } else { Err(output.complaint().to_string()) }
}

#[tokio::test]
async fn pods_write_to_the_share_or_not_at_all() {
    if !has_user_namespaces() {
        return;
    }
    let lab = node();
    sh(&lab, "open server; pod first; open server; pod second").await.unwrap();
    for before in ["true", "open server; share unmount", "open server; share close", "! open missing", "! share watch"]
    {
        let error = sh(&lab, &format!("{before}; LC_ALL=C pod lost")).await.unwrap_err();
        assert!(error.contains("Not a directory"), "{before}: {error}");
    }
    assert_eq!(lab.read(WORDS), "first\nsecond\n");
}

#[tokio::test]
async fn a_node_accepts_only_the_share_that_it_has_used_or_a_copy() {
    if !has_user_namespaces() {
        return;
    }
    let lab = node();
    sh(&lab, "open server; pod first").await.unwrap();
    let error = sh(&lab, "open other-server || pod lost").await.unwrap_err();
    assert!(error.contains("does not have the folder fmp-a that this host has used before"), "{error}");
    assert_eq!(lab.file_names("/other-server"), ["of-others"]);
    sh(&lab, "cp -a server/fmp-a other-server; open other-server; pod second").await.unwrap();
    let id = lab.read("/var/lib/fmp/share");
    sh(&lab, "rm var/lib/fmp/share; open server").await.unwrap();
    assert_eq!(lab.read("/var/lib/fmp/share"), id, "a further node gave the share another id");
    sh(&lab, "rm -r var/lib/fmp/share other-server/fmp-a; open other-server").await.unwrap();
    assert_ne!(lab.read("/var/lib/fmp/share"), id);
}

/// The option `--fake` lets mount succeed without a mount, as NFS's option `bg` does.
#[tokio::test]
async fn a_mount_that_only_seems_to_succeed_gets_no_id() {
    if !has_user_namespaces() {
        return;
    }
    let lab = node();
    lab.add_program("mount", "case $1 in -t) exec /usr/bin/mount --fake \"$@\" ;; esac; exec /usr/bin/mount \"$@\"");
    assert!(sh(&lab, "open server").await.unwrap_err().contains("is not mounted"));
    assert!(!lab.path("a", "/var/lib/fmp/share").exists());
}

#[tokio::test]
async fn a_mounted_share_without_its_folder_fails() {
    if !has_user_namespaces() {
        return;
    }
    let script = r#"test -z "$(share state)"; open server; test "$(share state)" = answers
        rm -r server/fmp-a/identity; test "$(share state)" = fails"#;
    sh(&node(), script).await.unwrap();
}

#[tokio::test]
async fn data_below_the_mount_point_is_not_hidden() {
    if !has_user_namespaces() {
        return;
    }
    let lab = node();
    lab.write_file("/srv/fmp-shared/volumes/one/words", "local");
    assert!(sh(&lab, "open server").await.unwrap_err().contains("the share would hide it"));
    assert_eq!(destroy(&lab).await, Applied::Done);
    assert_eq!(lab.read("/srv/fmp-shared/volumes/one/words"), "local");
}

#[tokio::test]
async fn the_removal_of_the_cluster_unmounts_the_share_and_keeps_its_files() {
    if !has_user_namespaces() {
        return;
    }
    let lab = node();
    sh(&lab, "open server; pod first").await.unwrap();
    lab.mount("mount --bind server/fmp-a srv/fmp-shared");
    assert_eq!(destroy(&lab).await, Applied::Done);
    assert_eq!((lab.read(WORDS), lab.read("/server/of-others")), ("first\n".to_owned(), "precious".to_owned()));
    for path in ["/srv/fmp-shared", "/var/lib/fmp/share", "/opt/fmp"] {
        assert!(!lab.path("a", path).exists(), "{path}");
    }
}
