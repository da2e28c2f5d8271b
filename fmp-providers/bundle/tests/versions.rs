//! Tests which releases belong to each version of Kubernetes.

#![expect(clippy::unwrap_used, reason = "a test ends where something unexpected happens")]

use fmp_bundle::{Manifest, lock::Lock};
use fmp_core::{KubeVersion, profile::Profiles, role, spec};

fn shipped_for(version: &str) -> Manifest {
    Manifest::shipped().for_kubernetes(version.parse().unwrap()).unwrap()
}

fn versions<const N: usize>(lock: &Lock, names: [&str; N]) -> [String; N] {
    names.map(|name| lock.entry(name).map_or_else(|| "none".to_owned(), |entry| entry.version.clone()))
}

#[test]
fn the_bundle_of_each_version_of_kubernetes_fits_it() {
    for version in KubeVersion::KNOWN {
        let file = include_str!("../../../fixtures/local-7/cluster.toml").replace("1.29.15", version);
        let spec = spec::parse("cluster.toml", &file, &Profiles::shipped()).unwrap();
        let lock = shipped_for(version).outline();
        let used = role::used(&spec, &lock).unwrap_or_else(|error| panic!("{version}: {error}"));
        assert_eq!(used.contains("runc"), spec.kubernetes.minor >= 30, "{version}");
        let [server, client, utility] = versions(&lock, ["etcd", "etcdctl", "etcdutl"]);
        assert!(server == client && server == utility, "{version}");
        for program in ["coredns", "metrics-server", "pause"] {
            let [own, of_image] = versions(&lock, [program, &format!("{program}-image")]);
            assert_eq!(own, of_image, "{version}: {program}");
        }
    }
}

#[test]
fn a_table_counts_from_its_minor_version_on() {
    let at = |version| versions(&shipped_for(version).outline(), ["etcd", "containerd", "runc"]);
    assert_eq!(at("1.29.15"), ["3.5.21", "1.7.32", "none"]);
    assert_eq!(at("1.33.0"), ["3.5.36", "1.7.32", "1.5.3"]);
    assert_eq!(at("1.37.3"), ["3.6.17", "2.3.7", "1.5.3"]);
}

#[test]
fn an_earlier_lock_keeps_its_releases_and_gets_none_of_a_later_kubernetes() {
    let earlier = shipped_for("1.29.15").outline();
    let (manifest, kept) = shipped_for("1.37.3").following(&earlier).unwrap();
    assert_eq!(manifest.outline(), earlier);
    assert!(kept.iter().any(|kept| kept.release.as_str() == "etcd"), "{kept:?}");
}

#[test]
fn releases_that_were_left_out_do_not_come_back_with_another_version() {
    let names = ["coredns", "packages"].map(str::to_owned);
    let manifest = Manifest::shipped().without(&names).unwrap().for_kubernetes(KubeVersion::NEWEST).unwrap();
    assert_eq!(versions(&manifest.outline(), ["coredns", "runc"]), ["none", "1.5.3"]);
    assert!(manifest.without(&["packages".to_owned()]).is_err());
}

#[test]
fn a_table_with_an_unknown_release_is_refused() {
    let text = format!("{}\n[from-kubernetes.\"1.99\"]\netdc = \"4.0.0\"\n", Manifest::SHIPPED);
    assert_eq!(Manifest::parse(&text).unwrap_err().to_string(), "bundle.toml has no release `etdc`");
}
