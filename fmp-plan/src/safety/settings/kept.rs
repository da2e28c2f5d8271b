//! Finds changes to settings that are fixed for the life of a cluster.

use fmp_core::{
    NodeName,
    observed::{Fact, Observed},
    role::paths::{CONTAINERD_CONFIG, unit, unit_file},
    spec::{NetworkMode, Spec},
};

use super::{Changed, written::ValueInFile};

/// All such settings to which `cluster.toml` or its profile gives another value.
pub(super) fn changed(spec: &Spec, observed: &Observed) -> Vec<Changed> {
    let of_network = [changed_network_plugin(spec, observed), changed_pod_range(spec, observed)].into_iter().flatten();
    of_network.chain(changed_name(spec, observed)).chain(changed_settings_in_files(spec, observed)).collect()
}

/// Finds a new name of a cluster whose folder on a share has the old one.
fn changed_name(spec: &Spec, observed: &Observed) -> Option<Changed> {
    let mounting = spec.nodes.iter().filter(|(_, node)| spec.share_of(node.role).is_some());
    let folder = ValueInFile { file: &unit_file(unit::SHARE), before: " mount fmp-" };
    Some(Changed::new("cluster.name", &spec.name, folder.changed_value(mounting, observed, |_| &spec.name)?))
}

/// Finds a change to an external network. FMP gave pods their addresses, and another network does not know the routes
/// to them.
fn changed_network_plugin(spec: &Spec, observed: &Observed) -> Option<Changed> {
    let has_range = |name| {
        let host = observed.host(name);
        host.is_some_and(|host| host.cluster_id.known().is_some() && host.pod_cidr.is_some())
    };
    let changed = spec.network.mode == NetworkMode::External && spec.nodes.keys().any(has_range);
    changed.then(|| Changed::new("network.mode", NetworkMode::External.as_str(), "`routed` or `flannel`"))
}

/// Finds a range of pods that does not contain the part of some node. Nodes keep their part of the old range, and
/// flanneld does not start on a node whose part is outside of the range.
fn changed_pod_range(spec: &Spec, observed: &Observed) -> Option<Changed> {
    if spec.network.mode == NetworkMode::External {
        return None;
    }
    let part_of = |name: &NodeName| match &observed.api {
        Fact::Known(api) => api.nodes.get(name.as_str())?.pod_cidr,
        Fact::Unknown(_) => observed.host(name)?.pod_cidr,
        Fact::Absent => None,
    };
    let mut parts = spec.nodes.keys().filter_map(|name| Some((name, part_of(name)?)));
    let (name, part) = parts.find(|(_, part)| !spec.network.pods.contains(part.nth(0)))?;
    let found = format!("the range in which {name} has {part}");
    Some(Changed::new("network.pods", spec.network.pods.to_string(), found))
}

/// Finds changed settings whose old value is in a file on the hosts.
fn changed_settings_in_files<'a>(spec: &'a Spec, observed: &'a Observed) -> impl Iterator<Item = Changed> + 'a {
    let apiserver = unit_file(unit::APISERVER);
    let directories = &spec.profile.settings.directories;
    let all = [
        ("network.services", apiserver.clone(), "--service-cluster-ip-range=", spec.network.services.to_string()),
        (
            "network.domain",
            apiserver,
            "--service-account-issuer=https://kubernetes.default.svc.",
            spec.network.domain.clone(),
        ),
        ("settings.directories.etcd", unit_file(unit::ETCD), "--data-dir=", directories.etcd.clone()),
        ("settings.directories.kubelet", unit_file(unit::KUBELET), "--root-dir=", directories.kubelet.clone()),
        (
            "settings.directories.containerd",
            CONTAINERD_CONFIG.to_owned(),
            "\nroot = \"",
            directories.containerd.clone(),
        ),
    ];
    all.into_iter().filter_map(move |(path, file, before, wanted)| {
        let found = ValueInFile { file: &file, before }.changed_value(spec.nodes.iter(), observed, |_| &wanted)?;
        Some(Changed::new(path, wanted, found))
    })
}
