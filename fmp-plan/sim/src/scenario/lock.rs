//! Gives the lock of a scenario the releases that other versions of Kubernetes need.

use std::collections::BTreeSet;

use fmp_core::{
    Digest, KubeVersion,
    bundle::{Entry, Kind, Lock, SourceKind},
    upgrade::artifacts_through,
};

const CONTAINERD: &[&str] = &["containerd", "containerd-shim-runc-v2", "ctr"];
const ETCD: &[&str] = &["etcd", "etcdctl", "etcdutl"];

/// From which minor version of Kubernetes on some programs have which release, as in the `bundle.toml` of FMP.
const RELEASES: [(u16, &[&str], &str); 5] = [
    (30, &["runc"], "1.5.3"),
    (30, CONTAINERD, "1.7.32"),
    (30, ETCD, "3.5.36"),
    (34, ETCD, "3.6.17"),
    (35, CONTAINERD, "2.3.7"),
];

/// The size of each of these programs in bytes.
const SIZE: u64 = 2000;

/// Returns the lock for a simulated upgrade to `to` of a cluster that has the lock `old`. The digests of new programs are invented.
pub fn lock_for_upgrade(old: &Lock, to: KubeVersion) -> Lock {
    lock_through(old, &old.kubernetes().into_iter().collect(), to)
}

/// Like [`lock_for_upgrade`], with a route that takes the nodes through `stops`.
pub(super) fn lock_through(old: &Lock, stops: &BTreeSet<KubeVersion>, to: KubeVersion) -> Lock {
    let from = old.kubernetes().unwrap_or(to);
    let at = |version: KubeVersion| {
        let is_kubernetes = |entry: &&Entry| entry.name.as_str().starts_with("kube");
        let raised =
            old.entries().filter(is_kubernetes).map(|entry| Entry { version: version.to_string(), ..entry.clone() });
        let lock = old.entries().cloned().chain(raised).collect();
        if version == from { lock } else { with_releases_for(lock, version) }
    };
    let only = |(version, names): (KubeVersion, Vec<&str>)| {
        let lock = at(version);
        (version, names.iter().filter_map(|name| lock.entry(name).cloned()).collect())
    };
    at(to).with_earlier(artifacts_through(stops, to).into_iter().map(only))
}

pub(super) fn with_releases_for(mut lock: Lock, kubernetes: KubeVersion) -> Lock {
    for (_, names, version) in RELEASES.into_iter().filter(|(first, ..)| *first <= kubernetes.minor) {
        add_programs(&mut lock, names, version);
    }
    lock
}

/// Adds programs with invented digests.
pub(super) fn add_programs(lock: &mut Lock, names: &[&str], version: &str) {
    for name in names.iter().filter_map(|name| name.parse().ok()) {
        let (digest, version) = (Digest::of(format!("{name} {version}")), version.to_owned());
        lock.insert(Entry {
            name,
            version,
            digest,
            size: SIZE,
            kind: Kind::Binary,
            source: SourceKind::Go,
            manifest: None,
        });
    }
}
