//! Tests that everything can be practised in a simulated cluster without a bundle.

use std::fs;

use super::{Folder, all_output, code};

/// A public key for backups. Its private key was thrown away.
pub(super) const RECIPIENT: &str = "age1kp99f0nshhlg96pv2f5e0w9l8zryqv9gp0dlhuqqqgf5nmmku48q32t0ya";

/// Installs a simulated cluster of Kubernetes 1.29. `more` is added to its `cluster.toml`.
fn installed(more: &str) -> Folder {
    let folder = Folder { path: tempfile::tempdir().unwrap() };
    run(&folder, "init --platform --environment sim", 0);
    fs::write(folder.file("cluster.toml"), fs::read_to_string(folder.file("cluster.toml")).unwrap() + more).unwrap();
    run(&folder, "apply --yes", 0);
    folder
}

#[track_caller]
pub(super) fn run(folder: &Folder, command: &str, exit: i32) -> String {
    let output = folder.fmp(&command.split(' ').collect::<Vec<_>>());
    assert_eq!(code(&output), exit, "{command}: {}", all_output(&output));
    all_output(&output)
}

#[test]
fn a_backup_brings_back_a_simulated_cluster() {
    let storage =
        "[backup.storage]\nendpoint = \"https://s3.example.org\"\nbucket = \"backups\"\ncredentials = \"file:keys\"\n";
    let folder = installed(&format!("[backup]\nrecipients = [\"{RECIPIENT}\"]\n{storage}"));
    run(&folder, "fault main-1 edit-object Deployment/kube-system/coredns spec.replicas 7", 0);
    assert!(run(&folder, "backup", 0).contains("made by main-1"));
    assert!(run(&folder, "backup list", 0).contains(".sim.json"));
    assert!(run(&folder, "backup verify storage:latest --identity key", 0).contains(" 7 Node\n"));
    run(&folder, "apply --yes", 0);
    assert!(run(&folder, "restore storage:latest --yes", 3).contains("the cluster is alive"));
    ["main-1", "main-2", "main-3"].iter().for_each(|main| _ = run(&folder, &format!("fault {main} wipe"), 0));
    run(&folder, "apply --yes", 3);
    assert!(run(&folder, "restore cluster.toml --yes", 1).contains("is no backup of a simulated cluster"));
    run(&folder, "restore storage:latest --yes", 0);
    assert!(
        run(&folder, "apply --yes", 0).contains("Deployment/kube-system/coredns"),
        "the backup has the edited object"
    );
    run(&folder, "status", 0);
}

#[test]
fn a_changed_field_of_an_object_is_shown() {
    let folder = installed("");
    let field = "spec.template.spec.containers[name=coredns].image";
    run(&folder, &format!("fault main-1 edit-object Deployment/kube-system/coredns {field} other"), 0);
    assert!(run(&folder, "plan", 2).contains(&format!("{field} is other, wanted registry.k8s.io/coredns")));
    run(&folder, "fault main-1 edit-object Deployment/kube-system/coredns spec.nothing 1", 1);
    run(&folder, "apply --yes", 0);
}

#[test]
fn every_component_can_be_installed_and_its_removal_is_named_first() {
    let components = "[components.ingress]\nkind = \"traefik\"\n[components.metrics]\nkind = \"metrics-server\"\n\
                      [components.volumes]\nkind = \"local-path\"\n[images]\nsource = \"storage\"\n\
                      [nodes.images-1]\nrole = \"images\"\naddress = \"198.18.0.31\"\n[entrance.apps]\nkind = \"keepalived\"\naddress = \"198.18.0.40\"\nservices = [\"198.18.0.41\"]\n";
    let folder = installed(components);
    folder.replace_text("cluster.toml", "\nkind = \"traefik\"", "\nkind = \"none\"");
    folder.replace_text("cluster.toml", "[cluster]", "consent = [\"change components.ingress\"]\n[cluster]");
    let plan = run(&folder, "plan --format markdown", 2);
    let first = plan.lines().take(10).collect::<Vec<_>>().join("\n");
    assert!(first.contains("Traefik is removed") && first.contains("Ingresses no longer answer"), "{plan}");
}

#[test]
fn an_upgrade_with_several_hops_needs_no_bundle() {
    let folder = installed("");
    folder.replace_text("cluster.toml", "kubernetes = \"1.29.15\"", "kubernetes = \"1.31.14\"");
    assert!(run(&folder, "apply --yes", 0).contains("hop 1 of"));
    assert!(run(&folder, "status", 0).contains("7 of 7 nodes Ready, Kubernetes 1.31.14"));
    run(&folder, "plan", 0);
}

#[test]
fn simulated_hosts_meet_the_general_profile() {
    let folder = Folder { path: tempfile::tempdir().unwrap() };
    run(&folder, "init --environment sim", 0);
    folder.replace_text("cluster.toml", "profile = \"local\"", "profile = \"general\"");
    assert!(run(&folder, "doctor", 0).contains("not installed yet"));
    run(&folder, "check", 0);
}

#[test]
fn clocks_that_are_all_wrong_are_named_as_the_cause() {
    let folder = installed("");
    for node in ["main-1", "main-2", "main-3", "work-1", "work-2", "work-3", "work-4"] {
        run(&folder, &format!("fault {node} clock -864000"), 0);
    }
    let said = run(&folder, "doctor", 1);
    assert!(said.contains("set the clocks of the mains") && said.contains("cluster: warning: clock"), "{said}");
    assert!(!said.contains("restore"), "{said}");
}

#[test]
fn a_node_whose_drain_fails_is_uncordoned() {
    let folder = installed("");
    run(&folder, "fault work-1 deploy 4 4", 0);
    folder.replace_text("cluster.toml", "[nodes.work-1]\n", "[kubelet]\nmaxPods = 90\n[nodes.work-1]\n");
    assert!(run(&folder, "apply --yes", 1).contains("work-1/uncordon done, because the drain has failed"));
    assert!(!run(&folder, "status", 0).contains("cordoned"));
}
