//! Tests that a bundle with a bad program hurts one node only, and that the earlier bundle repairs it.

use std::{fs, path::PathBuf};

use fmp::{bundle::lock, core::bundle::Entry};

use crate::{
    lab::{Lab, all_nodes, lock_path},
    runner::say,
};

pub(crate) fn run(lab: &Lab) {
    let kubelet = lab.sh("work-1", "readlink /proc/$(systemctl show --value -p MainPID kubelet)/exe");
    let ends_soon = format!("timeout 5 {} \"$@\"\nexit 1", kubelet.trim());
    for (program, script, unit, symptom) in [
        ("kubelet", ends_soon.as_str(), "kubelet", "does not work"),
        ("runc", "echo 'no pod starts here' >&2; exit 1", "containerd", "a pod to start"),
    ] {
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
