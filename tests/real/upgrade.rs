//! Tests the upgrade to the next minor version of Kubernetes while clients send requests: one edit of `cluster.toml` and one
//! `fmp apply`. A second test kills the runs of the upgrade again and again. If the lab's lock has earlier versions, the
//! upgrade begins at the oldest of them.

use std::{
    path::{Path, PathBuf},
    time::Instant,
};

use fmp::{
    bundle::lock,
    core::{KubeVersion, upgrade::Route},
};

use crate::{
    clients,
    lab::{EVENT_TIMEOUT, Lab, all_nodes, built_path, kubernetes, lock_path, wait_for},
    runner::say,
};

/// The command that writes the lock of the earlier version.
const BUILD_EARLIER: &str = "bash scripts/lib/earlier-kubernetes.sh";

/// How often the second test kills a run.
const KILLS: u64 = 10;

pub(crate) fn run(lab: &Lab) {
    upgrade(lab, 0);
}

/// Kills runs of the upgrade. The last run must finish it.
pub(crate) fn run_with_interruptions(lab: &Lab) {
    upgrade(lab, KILLS);
}

fn upgrade(lab: &Lab, kills: u64) {
    bring_up_earlier(lab);
    let (file, nodes) = (lab.path_of("cluster.toml"), all_nodes().collect::<Vec<_>>());
    let (_, failures) = clients::apply_with_kills(lab, &file, &nodes, "upgrade", kills);
    lab.is_in_sync(&["plan", "--deep"]);
    check_versions(lab, kubernetes());
    clients::wait_for_replicas(lab, &file);
    clients::check_no_failures(&failures);
}

/// Creates a cluster with the earlier version, and the application for the clients.
pub(crate) fn bring_up_earlier(lab: &Lab) {
    let (lock, earlier) = earlier_lock(lab);
    let file = lab.write_variant("earlier.toml", |text| with_version(text, earlier));
    let began = Instant::now();
    lab.run(lab.command_with(&file, &lock, &["apply", "--yes"]), None).exits(0);
    say(&format!("  bring-up with Kubernetes {earlier}: {:.0} s", began.elapsed().as_secs_f64()));
    check_versions(lab, earlier);
    clients::deploy(lab);
}

/// Replaces the version of Kubernetes in the text of the lab's `cluster.toml`.
pub(crate) fn with_version(text: &str, version: KubeVersion) -> String {
    text.replace(&kubernetes().to_string(), &version.to_string())
}

/// Returns the path of a lock with the programs of the previous minor version, and this version. Everything else is as in the lab's
/// lock, so that the upgrade changes only Kubernetes.
pub(crate) fn earlier_lock(lab: &Lab) -> (PathBuf, KubeVersion) {
    let read = |path: &Path| lock::read(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let mut whole = read(&lock_path()).expect("the runner has checked that it is there");
    let file = lab.path_of("earlier.lock");
    if let Some(&oldest) = whole.earlier().keys().next() {
        let spec = fmp::Files::from(lab.path_of("cluster.toml")).read_spec().expect("the lab's file is valid");
        let route = Route::new(&spec, &whole).expect("the lock has all versions");
        lock::write(&file, &route.hops()[0].lock).expect("the target directory can be written");
        return (file, oldest);
    }
    let path = built_path("FMP_EARLIER_LOCK", "earlier-kubernetes.lock");
    let Some(earlier) = read(&path) else {
        panic!("there is no {}. This command writes it: {BUILD_EARLIER}", path.display())
    };
    let version = earlier.kubernetes().expect("the lock has Kubernetes");
    let is_previous = version.minor + 1 == kubernetes().minor;
    assert!(is_previous, "{} has Kubernetes {version}. This command writes it: {BUILD_EARLIER}", path.display());
    whole.merge(earlier);
    lock::write(&file, &whole).expect("the target directory can be written");
    (file, version)
}

/// Checks that all nodes are Ready, and that their kubelets and an apiserver have this version.
pub(crate) fn check_versions(lab: &Lab, version: KubeVersion) {
    let wanted = format!("v{version}");
    wait_for("all nodes are Ready with this version", EVENT_TIMEOUT, || {
        let nodes = lab.nodes_by_fmp();
        let good = |name: &str| nodes.get(name).is_some_and(|node| node.ready && node.version == wanted);
        if all_nodes().all(good) { Ok(()) } else { Err(format!("{wanted}: {nodes:?}")) }
    });
    let told = lab.kubectl(&["get", "--raw", "/version"]);
    assert!(told.contains(&format!("\"{wanted}\"")), "the apiserver does not have {wanted}: {told}");
}
