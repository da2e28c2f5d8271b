//! Paths on this computer: the files of the bundle, and what the local machines have outside them.

use std::{
    env, fs,
    path::{Path, PathBuf},
};

use fmp::core::{KubeVersion, bundle::Lock};

use crate::lab::cluster;

/// Returns the path of the lock for this computer's bundle.
pub(crate) fn lock_path() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(env::var_os("FMP_LOCK").unwrap_or_else(|| "bundle.lock".into()))
}

fn lock() -> Lock {
    Lock::parse(&fs::read_to_string(lock_path()).expect("there is a lock")).expect("it can be read")
}

/// Returns the version of Kubernetes in this computer's bundle. All clusters of the tests have it.
pub(crate) fn kubernetes() -> KubeVersion {
    lock().kubernetes().expect("the bundle has Kubernetes")
}

/// Returns the path of a file that a script has built: the one that the environment variable `name` has, or `usual` in the folder
/// `target`.
pub(crate) fn built_path(name: &str, usual: &str) -> PathBuf {
    env::var_os(name).map_or_else(|| Path::new(env!("CARGO_MANIFEST_DIR")).join("target").join(usual), PathBuf::from)
}

/// Returns the path of the network namespace of the machines.
pub(crate) fn network_namespace() -> String {
    format!("/run/netns/fmp-{}", cluster())
}

/// Returns the path of a program in this computer's bundle.
pub(crate) fn bundled_program(name: &str) -> Option<PathBuf> {
    let cache = env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
    let cache = cache.or_else(|| Some(env::home_dir()?.join(".cache"))).expect("there is a home");
    Some(cache.join("fmp/store/blobs").join(lock().entry(name)?.digest.hex()))
}

/// Returns the path of the private key for logins on the local machines of a cluster.
pub(crate) fn operator_key(cluster: &str) -> PathBuf {
    Path::new("/var/lib/fmp-local").join(cluster).join("operator_key")
}
