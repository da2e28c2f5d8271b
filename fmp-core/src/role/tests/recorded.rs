//! Compares resources of clusters without `settings = 2` with recorded ones: the digest of each object's manifest with
//! `objects.txt`, and what is on hosts with `hosts.txt`. The clusters differ in all settings on which components depend.

use std::collections::BTreeSet;

use super::{
    super::{lower, testing::*},
    components::cluster_of_size,
};
use crate::{
    Digest,
    resource::{Input, Resource, ResourceId},
    spec::{AppsBalancer, AppsEntrance, Dns, NetworkMode, Spec},
};

/// Clusters with all components and with different settings.
fn variants() -> Vec<Spec> {
    let full_cluster = || cluster_of_size(3, 4);
    let forward = |servers: &[[u8; 4]]| {
        let mut spec = full_cluster();
        let servers = servers.iter().map(|server| (*server).into()).collect();
        spec.components.dns = Dns::Coredns { forward: Some(servers) };
        spec.network.domain = "lab.example.org".to_owned();
        spec
    };
    let with_load_balancer = |host: &str, proxies: &[[u8; 4]]| {
        let proxies = proxies.iter().map(|address| (*address).into()).collect();
        let balancer = AppsBalancer { host: host.to_owned(), ports: [443].into(), proxies };
        Spec { apps_entrance: AppsEntrance::External(balancer), ..full_cluster() }
    };
    vec![
        cluster_of_size(1, 0),
        cluster_of_size(3, 0),
        cluster_of_size(3, 1),
        full_cluster(),
        forward(&[]),
        forward(&[[192, 0, 2, 1], [192, 0, 2, 2]]),
        with_load_balancer("apps.example.org", &[]),
        with_load_balancer("192.0.2.20", &[[192, 0, 2, 3], [192, 0, 2, 4]]),
        Spec { apps_entrance: AppsEntrance::None, ..full_cluster() },
    ]
}

/// Clusters store these digests. If a digest changes, the next plan of every cluster that has the object updates the
/// object.
#[test]
fn objects_are_the_same_bytes_in_every_release() {
    let mut found = BTreeSet::new();
    for spec in variants() {
        let desired = lower(&spec, &bundle("1.29.15"), &empty_observation(&spec)).unwrap().desired;
        found.extend(desired.iter().filter_map(|(_, _, resource)| match resource {
            Resource::Object(object) => Some(format!("{} {}", object.key, object.manifest.digest)),
            _ => None,
        }));
    }
    let recorded: BTreeSet<String> = include_str!("objects.txt").lines().map(str::to_owned).collect();
    let (new, gone): (Vec<_>, Vec<_>) = (found.difference(&recorded).collect(), recorded.difference(&found).collect());
    assert!(new.is_empty() && gone.is_empty(), "objects.txt has {gone:#?}, and the objects are {new:#?}");
}

/// The resources of the hosts `main-1` and `work-1`, one line for each file, unit and certificate.
fn on_hosts(spec: &Spec, kubernetes: &str) -> Vec<String> {
    let desired = lower(spec, &bundle(kubernetes), &empty_observation(spec)).unwrap().desired;
    let input = |input: &Input| format!("{} {:?}\n", input.path, input.effect);
    let content = |resource: &Resource| match resource {
        Resource::File(file) => Some(format!("{:o} {}", file.mode, file.content.digest.short())),
        Resource::Unit(unit) => Some(Digest::of(unit.inputs.iter().map(input).collect::<String>()).short()),
        Resource::Certificate(pair) => Some(Digest::of(serde_json::to_string(&pair.request).unwrap()).short()),
        _ => None,
    };
    let hosts = ["main-1", "work-1"].map(|name| ResourceId::node(&node(name), "").scope);
    let resources = desired.iter().filter(|(_, id, _)| hosts.contains(&id.scope));
    resources.filter_map(|(_, id, resource)| Some(format!("{id} {}", content(resource)?))).collect()
}

/// A cluster without `settings = 2` keeps every file and every unit, so that `fmp plan` says that it is in sync.
#[test]
fn hosts_have_the_same_files_and_units_in_every_release() {
    let mut found = on_hosts(&cluster_of_size(3, 2), "1.29.15");
    for kubernetes in ["1.25.16", "1.26.15", "1.27.16", "1.28.15", "1.29.15"] {
        for mode in [NetworkMode::External, NetworkMode::Flannel, NetworkMode::Routed] {
            let mut spec = cluster_of_size(3, 2);
            (spec.kubernetes, spec.network.mode) = (kubernetes.parse().unwrap(), mode);
            let all = Digest::of(on_hosts(&spec, kubernetes).join("\n"));
            found.push(format!("all with {kubernetes} and {mode:?}: {}", all.short()));
        }
    }
    let found = found.join("\n") + "\n";
    assert!(found == include_str!("hosts.txt"), "hosts.txt has other lines than these:\n{found}");
}
