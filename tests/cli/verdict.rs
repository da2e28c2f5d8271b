//! Tests that all outputs of `fmp plan` and `fmp apply` show the same verdict, also for a stored observation.

use std::fs;

use fmp::sim::scenario::Shape;

use super::{Folder, practice::run};

/// The file of a simulated cluster with three mains and two work nodes.
fn small(kubernetes: &'static str) -> Folder {
    let folder = Folder { path: tempfile::tempdir().unwrap() };
    let shape = Shape { works: 2, environment: "sim", kubernetes, ..Shape::usual() };
    fs::write(folder.file("cluster.toml"), shape.file().replace("[environment]", "settings = 3\n[environment]"))
        .unwrap();
    folder
}

/// Installs such a cluster. `more` is added to its file.
pub(super) fn installed(kubernetes: &'static str, more: &str) -> Folder {
    let folder = small(kubernetes);
    add(&folder, more);
    run(&folder, "apply --yes", 0);
    folder
}

/// Adds top-level keys or whole tables to `cluster.toml`.
pub(super) fn add(folder: &Folder, text: &str) {
    folder.replace_text("cluster.toml", "[cluster]", &format!("{text}\n[cluster]"));
}

/// Writes the standard output of a command into a file.
pub(super) fn save(folder: &Folder, command: &str, file: &str) {
    fs::write(folder.file(file), folder.fmp(&command.split(' ').collect::<Vec<_>>()).stdout).unwrap();
}

#[track_caller]
pub(super) fn check_says(folder: &Folder, command: &str, exit: i32, words: &str) {
    let said = run(folder, command, exit);
    assert!(said.contains(words), "{command}: {said}");
}

#[track_caller]
fn check_every_plan_refuses(folder: &Folder, words: &str) {
    save(folder, "observe", "seen.json");
    save(folder, "plan", "plan.txt");
    for flags in ["--exit-zero", "--format json", "--observed seen.json", "--observed seen.json --check plan.txt"] {
        check_says(folder, &format!("plan {flags}"), 3, words);
    }
    save(folder, "plan --observed seen.json --format markdown", "plan.md");
    let markdown = fs::read_to_string(folder.file("plan.md")).unwrap();
    assert!(markdown.split("what happens").next().unwrap().contains(words), "{markdown}");
}

#[test]
fn plan_refuses_the_requirements_that_apply_refuses() {
    let named = small("1.29.15");
    named.replace_text("cluster.toml", "work-02", "kubernetes");
    let ports = small("1.29.15");
    add(&ports, "[apiserver.flags]\nservice-node-port-range = '10000-32767'");
    for (folder, words) in [(named, "has the name of a server"), (ports, "lets a Service take port")] {
        check_says(&folder, "apply --yes", 1, words);
        check_every_plan_refuses(&folder, words);
    }
}

#[test]
fn a_budget_that_stops_an_upgrade_is_in_every_output() {
    let folder = installed("1.36.8", "");
    run(&folder, "fault work-01 deploy 1 1", 0);
    folder.replace_text("cluster.toml", "1.36.8", "1.37.3");
    check_every_plan_refuses(&folder, "would stop half-way");
}

#[test]
fn a_consent_lets_an_upgrade_try_a_named_budget() {
    let folder = installed("1.36.8", "");
    run(&folder, "fault work-01 deploy 1 1", 0);
    folder.replace_text("cluster.toml", "1.36.8", "1.37.3");
    let consent = "consent = [\"try-budget default/set-0\"]";
    check_says(&folder, "apply --yes", 3, consent);
    add(&folder, consent);
    check_says(&folder, "plan", 2, "agreed: try-budget default/set-0");
}

#[test]
fn a_budget_whose_pods_have_no_other_node_stops_an_upgrade() {
    let folder = installed("1.36.8", "");
    run(&folder, "fault work-02 cordon", 0);
    run(&folder, "fault work-01 deploy 2 1", 0);
    folder.replace_text("cluster.toml", "1.36.8", "1.37.3");
    check_says(&folder, "plan", 3, "default/set-0");
}

#[test]
fn the_last_node_that_takes_pods_stops_a_route_before_its_first_hop() {
    let folder = installed("1.29.15", "");
    run(&folder, "fault work-02 cordon", 0);
    folder.replace_text("cluster.toml", "1.29.15", "1.31.14");
    check_says(&folder, "plan", 3, "outage work-01");
    add(&folder, "consent = ['outage work-01']");
    run(&folder, "plan", 2);
}

#[test]
fn a_budget_is_named_before_any_drain_that_it_would_stop() {
    let folder = installed("1.29.15", "[maintenance]\nreboots = true");
    run(&folder, "fault work-01 deploy 1 1", 0);
    run(&folder, "fault work-02 reboot-required", 0);
    assert!(!run(&folder, "plan", 2).contains("default/set-0"), "its pod is on work-01");
    run(&folder, "fault work-01 reboot-required", 0);
    check_says(&folder, "plan", 2, "default/set-0");
}

#[test]
fn an_observation_from_before_an_edit_drops_no_drain() {
    let folder = installed("1.29.15", "");
    save(&folder, "observe", "seen.json");
    add(&folder, "[kubelet]\nmaxPods = 60");
    check_says(&folder, "plan --observed seen.json --format-version 2", 2, "are evicted");
    check_says(&folder, "plan --observed seen.json", 2, "the text of /var/lib/kubelet/config.yaml");
}

#[test]
fn a_saved_plan_is_refused_if_the_cluster_needs_more_drains() {
    let folder = installed("1.29.15", "[kubelet]\nmaxPods = 70");
    folder.replace_text("cluster.toml", "maxPods = 70", "maxPods = 60");
    save(&folder, "observe", "seen.json");
    let seen = fs::read_to_string(folder.file("seen.json")).unwrap();
    fs::write(folder.file("seen.json"), seen.replace("maxPods: 70", "maxPods: 50")).unwrap();
    run(&folder, "plan --observed seen.json --out plan.json", 2);
    check_says(&folder, "apply plan.json --yes", 3, "work-01 has to be drained");
}
