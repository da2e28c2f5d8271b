//! Tests what people read first: the beginning of plans, and the verdict of `fmp status`.

use std::{
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
};

use serde_json::Value;

use super::{Folder, all_output, code, simulated};

fn lines_of(folder: &Folder, args: &[&str]) -> Vec<String> {
    String::from_utf8(folder.fmp(args).stdout).unwrap().lines().map(str::to_owned).collect()
}

#[test]
fn status_begins_with_a_verdict_and_with_what_is_wrong() {
    let folder = simulated();
    assert!(
        lines_of(&folder, &["status"])[0].starts_with("cluster fmp-sim is healthy: 7 of 7 nodes Ready, Kubernetes 1.")
    );
    assert_eq!(code(&folder.fmp(&["fault", "work-1", "cordon"])), 0);
    assert_eq!(code(&folder.fmp(&["fault", "work-4", "stop", "kubelet.service"])), 0);
    let lines = lines_of(&folder, &["status"]);
    assert!(lines[0].starts_with("cluster fmp-sim is NOT healthy: 1 problem; 6 of 7 nodes Ready"), "{lines:#?}");
    assert!(lines[1].starts_with("node: work-4") && lines[2].starts_with("node: work-1"), "{lines:#?}");
}

#[test]
fn status_does_not_call_the_wanted_version_the_present_one() {
    let folder = tempfile::tempdir().unwrap();
    let folder = Folder { path: folder };
    folder.fmp(&["init", "--platform", "--environment", "sim"]);
    assert_eq!(lines_of(&folder, &["status"])[0], "cluster fmp-sim is not installed yet");
    assert!(all_output(&folder.fmp(&["apply", "--yes"])).contains("`fmp kubeconfig`"));
    folder.replace_text("cluster.toml", "kubernetes = \"1.29.15\"", "kubernetes = \"1.30.14\"");
    let lines = lines_of(&folder, &["status"]);
    assert!(lines[0].ends_with("Kubernetes 1.29.15") && lines[1].contains("asks for Kubernetes 1.30.14"), "{lines:#?}");
    let plan = lines_of(&folder, &["plan", "--format-version", "2"]);
    assert_eq!(plan[1..3], ["what happens", "  upgrade Kubernetes 1.29.15 -> 1.30.14"]);
}

#[test]
fn a_watched_status_is_printed_again_when_it_changes() {
    let folder = simulated();
    let mut watch = Command::new("timeout");
    watch.args(["120", env!("CARGO_BIN_EXE_fmp"), "--store", "store", "status", "--watch", "--json"]);
    let mut watch = watch.current_dir(folder.path.path()).stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(watch.stdout.take().unwrap()).lines();
    let mut verdicts = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap()["healthy"].clone());
    assert_eq!(verdicts.next(), Some(true.into()));
    folder.fmp(&["fault", "work-4", "stop", "kubelet.service"]);
    assert_eq!(verdicts.next(), Some(false.into()));
    // The next change finds no reader.
    drop(verdicts);
    folder.fmp(&["fault", "work-1", "cordon"]);
    assert_eq!(watch.wait().unwrap().code(), Some(1));
}

#[test]
fn a_plan_with_steps_can_count_as_success() {
    let folder = Folder::new();
    let plan = ["plan", "--observed", "observed.json", "--out", "plan.json"];
    assert_eq!(code(&folder.fmp(&plan)), 2);
    assert_eq!(code(&folder.fmp(&[&plan[..], &["--exit-zero"]].concat())), 0);
}

#[test]
fn a_second_init_says_that_the_file_stays() {
    let second = Folder::new().fmp(&["init"]);
    let text = all_output(&second);
    assert!(code(&second) == 1 && text.contains("exists already") && !text.contains("os error"), "{text}");
}

#[test]
fn the_version_is_a_command_too() {
    let folder = Folder::new();
    assert_eq!(lines_of(&folder, &["version"]), [concat!("fmp ", env!("CARGO_PKG_VERSION"))]);
}
