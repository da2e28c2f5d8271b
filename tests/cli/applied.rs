//! Tests the record of applied files, and manifests that FMP gives as examples.

use std::{fs, path::Path, process::Command};

use serde_json::{Value, json};

use super::{
    Folder, all_output, code, fixtures,
    practice::run,
    simulated,
    verdict::{add, check_says, save},
};

#[test]
fn a_plan_names_values_that_an_old_copy_of_the_file_brings_back() {
    let folder = simulated();
    let servers = |address: &str| format!("[components.dns]\nforward = [\"{address}\"]\n\n[network]");
    folder.replace_text("cluster.toml", "[network]", &servers("192.0.2.53"));
    assert_eq!(code(&folder.fmp(&["apply", "--yes"])), 0);
    let old = fs::read_to_string(folder.file("cluster.toml")).unwrap();
    folder.replace_text("cluster.toml", "[cluster]", "# token: canary\n[cluster]");
    folder.replace_text("cluster.toml", "192.0.2.53", "192.0.2.54");
    assert_eq!(code(&folder.fmp(&["apply", "--yes"])), 0);
    let plan = folder.fmp(&["plan"]);
    assert_eq!(code(&plan), 0, "the record is no change: {}", all_output(&plan));
    assert!(!all_output(&plan).contains("note:"), "{}", all_output(&plan));

    let history = folder.fmp(&["history", "--json"]);
    let entries: Value = serde_json::from_slice(&history.stdout).unwrap();
    assert_eq!(entries.as_array().unwrap().len(), 3, "{entries:#}");
    let change = json!({"key": "components.dns.forward", "from": ["192.0.2.53"], "to": ["192.0.2.54"]});
    assert_eq!(entries[0]["changes"], json!([change]));
    assert_eq!(entries[2]["changes"], Value::Null);
    let text = all_output(&folder.fmp(&["history", "--text"]));
    assert!(text.contains("192.0.2.54") && !text.contains("canary"), "{text}");

    fs::write(folder.file("cluster.toml"), old).unwrap();
    let note = "`components.dns.forward` goes back from [\"192.0.2.54\"] to [\"192.0.2.53\"], which it was until ";
    let plan = folder.fmp(&["plan"]);
    assert_eq!(code(&plan), 2, "{}", all_output(&plan));
    assert!(all_output(&plan).contains(note), "{}", all_output(&plan));
    let apply = folder.fmp(&["apply", "--yes"]);
    assert!(all_output(&apply).contains(note), "nobody sees the plan: {}", all_output(&apply));
}

#[test]
fn an_apply_without_a_change_is_recorded_only_if_the_file_differs() {
    let folder = simulated();
    let count = || all_output(&folder.fmp(&["history"])).matches(", spec sha256:").count();
    assert_eq!((code(&folder.fmp(&["apply"])), count()), (0, 1));
    folder.replace_text("cluster.toml", "[cluster]", "# a comment\n[cluster]");
    assert_eq!((code(&folder.fmp(&["apply"])), count()), (0, 2));
}

#[test]
fn clusters_with_the_settings_of_the_first_release_have_no_record() {
    let folder = Folder::new();
    fs::copy(fixtures().join("sim-7/cluster.toml"), folder.file("cluster.toml")).unwrap();
    folder.replace_text("cluster.toml", "settings = 3\n", "");
    assert_eq!(code(&folder.fmp(&["apply", "--yes"])), 0);
    let history = folder.fmp(&["history"]);
    assert_eq!(code(&history), 1);
    assert!(all_output(&history).contains("settings = 2"), "{}", all_output(&history));
}

/// Runs git in a folder, without the settings of this computer.
fn git(folder: &Folder, args: &[&str]) {
    let mut git = Command::new("git");
    git.current_dir(folder.path.path()).args(["-c", "user.name=ana", "-c", "user.email=ana@example.org"]).args(args);
    let output = git.env("GIT_CONFIG_GLOBAL", "/dev/null").env("GIT_CONFIG_NOSYSTEM", "1").output().unwrap();
    assert!(output.status.success(), "{args:?}: {}", all_output(&output));
}

fn config_map(name: &str) -> String {
    format!("apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {name}\n  namespace: default\n")
}

/// Copies the simulated cluster, so that another checkout of its file can be applied to it.
fn share_cluster(from: &Folder, to: &Folder) {
    fs::copy(from.file("cluster.sim.json"), to.file("cluster.sim.json")).unwrap();
}

/// Two checkouts of one repository. The first has applied a commit with the `ConfigMap` `two`, which the second lacks.
fn new_and_old_checkout() -> (Folder, Folder) {
    let (ana, ben) = (simulated(), Folder::new());
    ana.replace_text("cluster.toml", "[network]", "[components.manifests]\nshop = \"shop\"\n\n[network]");
    fs::create_dir(ana.file("shop")).unwrap();
    fs::write(ana.file("shop/one.yaml"), config_map("one")).unwrap();
    git(&ana, &["init", "--quiet", "--initial-branch=main"]);
    git(&ana, &["add", "cluster.toml", "shop"]);
    git(&ana, &["commit", "--quiet", "--message=one"]);
    let repository = ana.path.path().to_str().unwrap();
    git(&ben, &["init", "--quiet", "--initial-branch=main"]);
    git(&ben, &["fetch", "--quiet", repository, "main"]);
    git(&ben, &["reset", "--quiet", "--hard", "FETCH_HEAD"]);
    fs::write(ana.file("shop/two.yaml"), config_map("two")).unwrap();
    git(&ana, &["add", "shop"]);
    git(&ana, &["commit", "--quiet", "--message=two"]);
    assert_eq!(code(&ana.fmp(&["apply", "--yes"])), 0);
    share_cluster(&ana, &ben);
    (ana, ben)
}

#[track_caller]
fn check_deletion_waits(checkout: &Folder) {
    let old = checkout.fmp(&["apply", "--yes"]);
    assert_eq!(code(&old), 3, "{}", all_output(&old));
    assert!(all_output(&old).contains("until this checkout has commit"), "{}", all_output(&old));
}

#[test]
fn an_old_checkout_deletes_nothing_that_a_newer_commit_has_added() {
    let (ana, ben) = new_and_old_checkout();
    check_deletion_waits(&ben);
    git(&ben, &["pull", "--quiet", ana.path.path().to_str().unwrap(), "main"]);
    assert_eq!(code(&ben.fmp(&["plan"])), 0, "the object is still there");
    git(&ben, &["revert", "--no-edit", "HEAD"]);
    let back = ben.fmp(&["apply", "--yes"]);
    assert!(code(&back) == 0 && all_output(&back).contains("ConfigMap/default/two"), "{}", all_output(&back));
}

#[test]
fn an_old_checkout_switches_off_and_deletes_no_machine() {
    let (_ana, ben) = new_and_old_checkout();
    for command in ["off", "delete"] {
        let old = ben.fmp(&["machines", command, "work-1"]);
        assert!(code(&old) == 3 && all_output(&old).contains("until this checkout has"), "{}", all_output(&old));
    }
}

#[test]
fn an_old_checkout_that_applies_a_change_of_its_own_still_deletes_nothing() {
    let (_ana, ben) = new_and_old_checkout();
    fs::write(ben.file("shop/three.yaml"), config_map("three")).unwrap();
    git(&ben, &["add", "shop"]);
    git(&ben, &["commit", "--quiet", "--message=three"]);
    check_deletion_waits(&ben);
    check_deletion_waits(&ben);
}

#[test]
fn a_run_with_changes_that_are_not_committed_leaves_old_checkouts_waiting() {
    let (ana, ben) = new_and_old_checkout();
    fs::write(ana.file("shop/three.yaml"), config_map("three")).unwrap();
    assert_eq!(code(&ana.fmp(&["apply", "--yes"])), 0);
    share_cluster(&ana, &ben);
    check_deletion_waits(&ben);
}

/// A branch was applied and then squashed, so no checkout has its commit any more.
#[test]
fn a_checkout_that_is_in_sync_counts_as_new_from_then_on() {
    let (ana, _ben) = new_and_old_checkout();
    git(&ana, &["commit", "--quiet", "--amend", "--message=squashed"]);
    assert_eq!(code(&ana.fmp(&["apply", "--yes"])), 0);
    fs::remove_file(ana.file("shop/two.yaml")).unwrap();
    let later = ana.fmp(&["apply", "--yes"]);
    assert!(code(&later) == 0 && all_output(&later).contains("ConfigMap/default/two"), "{}", all_output(&later));
}

/// A clone of `origin` with only its last commit, as pipelines make it.
fn shallow_clone(origin: &Folder) -> Folder {
    let clone = Folder::new();
    git(&clone, &["init", "--quiet", "--initial-branch=main"]);
    git(&clone, &["fetch", "--quiet", "--depth=1", origin.path.path().to_str().unwrap(), "main"]);
    git(&clone, &["reset", "--quiet", "--hard", "FETCH_HEAD"]);
    share_cluster(origin, &clone);
    clone
}

#[test]
fn with_an_unknown_history_deletions_wait_and_other_changes_go_on() {
    let (_ana, ben) = new_and_old_checkout();
    let clone = shallow_clone(&ben);
    fs::write(clone.file("shop/three.yaml"), config_map("three")).unwrap();
    check_says(&clone, "plan", 2, "it is not known whether this checkout has commit");
    check_says(&clone, "apply --yes", 3, "ConfigMap/default/three done");
    check_says(&clone, "plan", 3, "git fetch --unshallow");
    fs::remove_dir_all(clone.file(".git")).unwrap();
    check_says(&clone, "plan", 3, "ConfigMap/default/two waits");
}

#[test]
fn equal_files_confirm_the_same_text_in_a_shallow_and_in_a_full_clone() {
    let (ana, _ben) = new_and_old_checkout();
    git(&ana, &["revert", "--no-edit", "HEAD"]);
    check_says(&shallow_clone(&ana), "apply --yes", 0, "ConfigMap/default/two done");
    git(&ana, &["commit", "--quiet", "--allow-empty", "--message=later"]);
    let clone = shallow_clone(&ana);
    run(&clone, "plan", 3);
    for (writer, reader) in [(&ana, &clone), (&clone, &ana)] {
        save(writer, "plan", "plan.txt");
        fs::copy(writer.file("plan.txt"), reader.file("plan.txt")).unwrap();
        run(reader, "plan --check plan.txt", 0);
    }
}

#[test]
fn in_an_old_checkout_every_change_waits_for_the_commit_or_a_consent() {
    let (ana, _ben) = new_and_old_checkout();
    fs::write(ana.file("shop/one.yaml"), config_map("one") + "data: {release: new}\n").unwrap();
    git(&ana, &["commit", "--quiet", "--all", "--message=new"]);
    run(&ana, "apply --yes", 0);
    git(&ana, &["reset", "--quiet", "--hard", "HEAD~1"]);
    let said = run(&ana, "apply --yes", 3);
    assert!(said.contains("git pull") && !said.contains("carrying out"), "{said}");
    add(&ana, said.split('`').find(|words| words.starts_with("consent = ")).unwrap());
    check_says(&ana, "apply --yes", 0, "ConfigMap/default/one done");
}

#[test]
fn a_checkout_that_has_amended_or_squashed_the_applied_commit_is_not_old() {
    let (ana, ben) = new_and_old_checkout();
    git(&ben, &["pull", "--quiet", "--squash", ana.path.path().to_str().unwrap(), "main"]);
    git(&ben, &["commit", "--quiet", "--message=squashed"]);
    [&ana, &ben].iter().for_each(|checkout| fs::remove_file(checkout.file("shop/one.yaml")).unwrap());
    git(&ana, &["commit", "--quiet", "--all", "--amend", "--message=corrected"]);
    [&ana, &ben].iter().for_each(|checkout| _ = run(checkout, "plan", 2));
}

#[test]
fn a_squash_onto_a_branch_that_has_moved_on_is_not_old() {
    let (ana, ben) = new_and_old_checkout();
    git(&ben, &["fetch", "--quiet", ana.path.path().to_str().unwrap(), "main"]);
    fs::write(ben.file("shop/one.yaml"), config_map("first")).unwrap();
    git(&ben, &["commit", "--quiet", "--all", "--message=meanwhile"]);
    run(&ben, "plan", 3);
    save(&ben, "plan", "waiting.txt");
    git(&ben, &["merge", "--quiet", "--squash", "FETCH_HEAD"]);
    git(&ben, &["commit", "--quiet", "--message=squashed"]);
    git(&ben, &["revert", "--no-edit", "HEAD"]);
    run(&ben, "plan", 2);
    run(&ben, "plan --check waiting.txt", 2);
}

#[test]
fn a_run_from_a_shallow_clone_leaves_older_checkouts_waiting() {
    let (ana, _ben) = new_and_old_checkout();
    git(&ana, &["commit", "--quiet", "--allow-empty", "--message=between"]);
    fs::write(ana.file("shop/two.yaml"), config_map("second")).unwrap();
    git(&ana, &["commit", "--quiet", "--all", "--message=renamed"]);
    let clone = shallow_clone(&ana);
    let said = run(&clone, "apply --yes", 3);
    share_cluster(&clone, &ana);
    run(&ana, "plan", 2);
    git(&ana, &["reset", "--quiet", "--hard", "HEAD~2"]);
    check_deletion_waits(&ana);

    let consent = said.rsplit('`').find(|words| words.starts_with("consent = ")).unwrap();
    assert!(consent.contains("supersede"), "`delete` would not wait for a successor: {said}");
    add(&clone, consent);
    check_says(&clone, "apply --yes", 0, "ConfigMap/default/two done");
}

/// The manifests that `docs/MONITORING.md` explains.
#[test]
fn the_example_for_prometheus_is_applied() {
    let folder = simulated();
    let example = Path::new(env!("CARGO_MANIFEST_DIR")).join("examples/monitoring/manifests");
    let manifests = format!("[components.manifests]\nmonitoring = \"{}\"\n\n[network]", example.display());
    folder.replace_text("cluster.toml", "[network]", &manifests);
    let plan = all_output(&folder.fmp(&["plan"]));
    for object in ["ClusterRole//monitoring", "DaemonSet/kube-system/etcd-metrics"] {
        assert!(plan.contains(object), "{object}: {plan}");
    }
    let apply = folder.fmp(&["apply", "--yes"]);
    assert_eq!(code(&apply), 0, "{}", all_output(&apply));
}
