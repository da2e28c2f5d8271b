//! Tests that a bundle with a bad program hurts one node only, and that a good bundle repairs it.

use std::{fs, path::PathBuf};

use fmp::{bundle::lock, core::bundle::Entry, providers::transport::Input};

use crate::{
    lab::{Lab, all_nodes, kubernetes, lock_path},
    runner::say,
    upgrade::{bring_up_earlier, check_versions},
};

pub(crate) fn run(lab: &Lab) {
    let kubelet = lab.sh("work-1", "readlink /proc/$(systemctl show --value -p MainPID kubelet)/exe");
    let ends_soon = format!("timeout 5 {} \"$@\"\nexit 1", kubelet.trim());
    for (program, script, unit, symptom) in [
        ("kubelet", ends_soon.as_str(), "kubelet", "does not work"),
        ("runc", "echo 'no pod starts here' >&2; exit 1", "containerd", "a pod to start"),
    ] {
        check_one_node_is_hurt(lab, (program, script), unit, symptom);
    }
}

/// Upgrades a cluster to a minor version whose kubelet ends after five seconds. A working kubelet then finishes the upgrade.
pub(crate) fn run_in_upgrade(lab: &Lab) {
    bring_up_earlier(lab);
    let lock = lock::read(&lock_path()).ok().flatten().expect("the runner has checked that it is there");
    let store = fmp::Files::from(lab.path_of("cluster.toml")).open_store().expect("there is a store");
    let kubelet = fs::read(store.path(lock.entry("kubelet").expect("the bundle has it").digest)).expect("it is stored");
    for node in all_nodes() {
        let copied = lab.ask(node, "cat >/srv/kubelet && chmod +x /srv/kubelet", Input::Bytes(kubelet.clone()));
        assert!(copied.is_ok_and(|output| output.success()), "{node}");
    }
    check_one_node_is_hurt(lab, ("kubelet", "timeout 5 /srv/kubelet \"$@\"\nexit 1"), "kubelet", "docs/UPGRADES.md");
    check_versions(lab, kubernetes());
}

/// Applies a bundle twice in which a program is a script, and then the good bundle. Only one node may restart `unit` meanwhile.
fn check_one_node_is_hurt(lab: &Lab, (program, script): (&str, &str), unit: &str, symptom: &str) {
    let process = |node| lab.sh(node, &format!("systemctl show --value -p InvocationID {unit}"));
    let before: Vec<String> = all_nodes().map(process).collect();
    let bad = lock_with(lab, program, script);
    let apply = || lab.command_with(&lab.path_of("cluster.toml"), &bad, &["apply", "--yes"]);
    let failed = lab.run(apply(), None).exits(1).says(&["no further node is changed", "To go back", symptom]);
    failed.err.lines().filter(|line| line.contains(" failed: ")).take(1).for_each(|line| say(&format!("  {line}")));
    lab.run(apply(), None).exits(1).says(&["no further node is changed"]);
    let hurt: Vec<&str> =
        all_nodes().zip(before).filter(|(node, id)| process(node) != *id).map(|(node, _)| node).collect();
    assert_eq!(hurt.len(), 1, "{program}: {hurt:?}");
    lab.fmp(&["apply", "--yes"]).exits(0);
}

/// Writes a lock in which `program` is this shell script.
fn lock_with(lab: &Lab, program: &str, script: &str) -> PathBuf {
    let file = lab.path_of("bad-program");
    fs::write(&file, format!("#!/bin/sh\n{script}\n")).expect("the target directory can be written");
    let stored = fmp::Files::from(&file)
        .open_store()
        .expect("there is a store")
        .put_file(&file)
        .expect("the store can be written");
    let mut bad = lock::read(&lock_path()).ok().flatten().expect("the runner has checked that it is there");
    let entry = bad.entry(program).expect("the bundle has the program").clone();
    bad.insert(Entry { digest: stored.digest, size: stored.size, ..entry });
    let path = lab.path_of("bad.lock");
    lock::write(&path, &bad).expect("the target directory can be written");
    path
}
