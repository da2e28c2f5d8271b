//! Tests which version of Kubernetes and which profile `fmp init` writes, and simulated clusters of each version.

use std::{fs, path::Path};

use fmp::core::KubeVersion;

use super::{all_output, code, fixtures, fmp};

/// The profile and the version in the file that `fmp init` writes with these arguments.
fn written(has_lock: bool, args: &[&str]) -> String {
    let folder = tempfile::tempdir().unwrap();
    if has_lock {
        fs::copy(fixtures().join("bundle.lock"), folder.path().join("bundle.lock")).unwrap();
    }
    succeeds(folder.path(), &[&["init"], args].concat());
    let file: toml::Table = fs::read_to_string(folder.path().join("cluster.toml")).unwrap().parse().unwrap();
    ["profile", "kubernetes"].map(|key| file["cluster"][key].as_str().unwrap()).join(" ")
}

fn succeeds(folder: &Path, args: &[&str]) -> String {
    let ran = fmp(folder, args);
    assert_eq!(code(&ran), 0, "{args:?}: {}", all_output(&ran));
    all_output(&ran)
}

fn set_version(folder: &Path, from: &str, to: &str) {
    let file = folder.join("cluster.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace(from, to)).unwrap();
}

#[test]
fn init_writes_the_version_of_the_lock_or_the_newest() {
    let newest = KubeVersion::NEWEST;
    assert_eq!(written(false, &["--environment", "ssh"]), format!("general {newest}"));
    assert_eq!(written(true, &["--environment", "ssh"]), "general 1.29.15");
    assert_eq!(written(false, &[]), format!("local {newest}"));
    assert_eq!(written(false, &["--platform"]), "fmp-23.12 1.29.15");
    assert_eq!(written(false, &["--platform", "--environment", "sim"]), "local 1.29.15");
}

#[test]
fn a_simulated_cluster_without_a_lock_starts_at_1_29_with_a_note_and_is_upgraded_to_the_newest() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    succeeds(folder, &["init", "--environment", "sim"]);
    set_version(folder, &KubeVersion::NEWEST.to_string(), "1.29.15");
    assert!(succeeds(folder, &["apply", "--yes"]).contains("Kubernetes 1.29 gets no more fixes"));
    assert!(!succeeds(folder, &["check"]).contains("no more fixes"), "the cluster is no longer new");
    // Some of these upgrades also change etcd, containerd and the pause image.
    for hop in KubeVersion::KNOWN.windows(2).skip_while(|hop| hop[0] != "1.29.15") {
        set_version(folder, hop[0], hop[1]);
        succeeds(folder, &["apply", "--yes"]);
        assert!(succeeds(folder, &["status"]).contains(&format!("Ready v{}", hop[1])), "{hop:?}");
    }
}

/// A user who has built a bundle with an earlier release must get a file that works with it.
#[test]
fn new_clusters_enforce_policies_if_their_bundle_can() {
    let enforces = |beside: Option<(&str, &str)>| {
        let folder = tempfile::tempdir().unwrap();
        beside.into_iter().for_each(|(name, text)| fs::write(folder.path().join(name), text).unwrap());
        succeeds(folder.path(), &["init", "--environment", "ssh"]);
        let spec = fmp::Files::from(folder.path().join("cluster.toml")).read_spec().unwrap();
        spec.enforces_policies
    };
    assert!(enforces(None));
    assert!(enforces(Some(("bundle.lock", include_str!("../../fixtures/bundle-policies.lock")))));
    assert!(!enforces(Some(("bundle.lock", include_str!("../../fixtures/bundle.lock")))));
    let earlier = include_str!("../released/fixtures/bundle.toml");
    assert!(!enforces(Some(("bundle.toml", earlier))));
    assert!(!enforces(Some(("bundle.toml", &format!("# without kube-network-policies\n{earlier}")))));
}
