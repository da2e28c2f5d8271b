//! Tests FMP against fakepve, which runs as a program of its own. Run it with `./scripts/full proxmox`.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

#[path = "proxmox/live.rs"]
mod pve;
#[path = "proxmox/scenarios.rs"]
mod scenarios;
mod support;

use std::{fs, process::Command, sync::Arc};

use fmp::providers::environment::{conformance, hypervisor::memory::MemoryBed};
use pve::Pve;
use scenarios::{BLIND_TOKEN, IMAGE, TOKEN, cluster_file, image, proxmox, request};
use support::{fixtures, node};
use tempfile::TempDir;

/// fakepve boots nothing, so the guests are pretended. It refuses uploads of images, so the image is there already.
#[tokio::test]
async fn proxmox_conforms_and_nothing_stays_behind() {
    let (pve, (_folder, image)) = (Pve::unrecorded(), image());
    pve.cause(&format!("image {} {}", image.file_name(), IMAGE.len()));
    conformance::all(&MemoryBed::new(Arc::new(proxmox(&pve)), node("work-1"), request("work-1"), image)).await;
    assert_eq!(pve.inventory(), "[]");
}

/// The files of a cluster on fakepve.
struct Folder(TempDir);

impl Folder {
    fn new(pve: &Pve) -> Self {
        let (folder, image) = image();
        pve.cause(&format!("image {} {}", image.file_name(), IMAGE.len()));
        fs::copy(fixtures().join("bundle.lock"), folder.path().join("bundle.lock")).unwrap();
        let folder = Self(folder);
        folder.write("cluster.toml", &cluster_file(&[pve.port]));
        folder.write("ca.pem", &pve.ca);
        folder.write("token", TOKEN);
        folder
    }

    fn write(&self, name: &str, text: &str) {
        fs::write(self.0.path().join(name), text).unwrap();
    }

    /// Runs `fmp`, and checks its exit code and that it says each of `words`.
    #[track_caller]
    fn fmp(&self, args: &str, code: i32, words: &[&str]) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_fmp"));
        command.current_dir(self.0.path()).env("XDG_STATE_HOME", self.0.path()).args(["--store", "store"]);
        let output = command.args(args.split(' ')).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        let line = text.split_whitespace().filter(|word| *word != "│").collect::<Vec<_>>().join(" ");
        assert_eq!(output.status.code(), Some(code), "{text}");
        assert!(words.iter().all(|words| line.contains(words)) && !line.contains("canary"), "{words:?}: {text}");
    }
}

#[test]
fn the_program_leaves_unknown_machines_alone() {
    let pve = Pve::unrecorded();
    let folder = Folder::new(&pve);
    folder.fmp("machines", 0, &["main-1 absent main pve1/211", "main-2 absent main pve2/212"]);
    pve.cause("machine 211 database pve1 theirs");
    pve.cause("offline pve2");
    folder.fmp("machines", 0, &["main-1 unknown", "main-2 unknown", "main-3 absent", "reports it as offline"]);
    folder.fmp("machines off main-1", 3, &["FMP did not make the machine"]);
    folder.fmp("machines delete main-1", 3, &["FMP did not make the machine"]);
    folder.write("token", BLIND_TOKEN);
    folder.fmp("machines", 0, &["main-1 unknown", "the token can't see it"]);
    folder.write("token", "fmp@pve!fmp=canary-mistyped");
    folder.fmp("check", 1, &["Proxmox does not accept the token"]);
    assert_eq!(pve.changes(), [""; 0]);
}

#[test]
fn the_program_continues_after_a_failed_task_and_deletes_with_a_consent() {
    let pve = Pve::unrecorded();
    let folder = Folder::new(&pve);
    let text = cluster_file(&[pve.port]).replace("[storage]\nkind = \"disk\"\n", "");
    let (one_main, _) = text.split_once("[nodes.main-2]").unwrap();
    folder.write("cluster.toml", one_main);
    pve.cause("fail_starts");
    for _ in 0..2 {
        folder.fmp("apply --yes", 1, &["starting lab-main-1 on pve1 failed"]);
    }
    assert_eq!(pve.changes().iter().filter(|change| change.ends_with("/qemu")).count(), 1);
    folder.fmp("machines", 0, &["main-1 off main pve1/211 2 4 GB", "its first boot is not finished"]);
    folder.fmp("machines delete main-1", 3, &["delete-machine main-1"]);
    folder.write("cluster.toml", &format!("consent = [\"delete-machine main-1\"]\n{one_main}"));
    folder.fmp("machines delete main-1", 0, &["main-1 is deleted"]);
    assert_eq!(pve.inventory(), "[]");
}
