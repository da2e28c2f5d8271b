//! Finds changes to settings that interrupt clients or running pods.

use std::{collections::BTreeMap, net::Ipv4Addr};

use fmp_core::{
    NodeName,
    graph::Desired,
    observed::{Fact, Host, Observed},
    profile::CgroupDriver,
    resource::{Resource, ResourceId},
    role::paths::{
        BALANCER_CONFIG, CONTAINERD_CONFIG, FLANNEL_CONFIG, KEEPALIVED, key,
        unit::{ENTRANCE, SHARE},
    },
    spec::{ApiEntrance, AppsEntrance, Dns, Ingress, Metrics, NetworkMode, Node, Role, Spec, Volumes},
    tree::Tree,
};

use super::{Changed, written::ValueInFile};
use crate::safety::may_have_unit;

/// The certificate that the apiserver of each main shows to its clients.
const APISERVER_CERTIFICATE: &str = "/etc/kubernetes/pki/apiserver.crt";

/// All such settings to which `cluster.toml` or its profile gives another value.
pub(super) fn changed(spec: &Spec, desired: &Desired, observed: &Observed) -> Vec<Changed> {
    let changed_values = [
        changed_api_entrance(spec, desired, observed),
        changed_apps_entrance(spec, observed),
        removed_service_address(spec, observed),
        changed_platform_domain(spec, observed),
        changed_network_mode(spec, observed),
        changed_cgroup_driver(spec, observed),
        changed_snapshotter(spec, observed),
        new_evicting_taint(spec, observed),
        removed_share(spec, observed),
    ];
    removed_components(spec, desired, observed).into_iter().chain(changed_values.into_iter().flatten()).collect()
}

/// Finds a shared file system that nodes mount and that `cluster.toml` no longer has.
fn removed_share(spec: &Spec, observed: &Observed) -> Option<Changed> {
    let mut hosts = spec.nodes.keys().filter_map(|name| observed.host(name));
    let is_removed = spec.components.shared_volumes.is_none() && hosts.any(|host| has_unit(host, SHARE));
    is_removed.then(|| Changed::new("components.volumes.shared.source", "", "the share"))
}

/// Finds a taint that ends running pods as soon as their Node gets it.
fn new_evicting_taint(spec: &Spec, observed: &Observed) -> Option<Changed> {
    let nodes = &observed.api.known()?.nodes;
    spec.nodes.iter().find_map(|(name, node)| {
        // A node whose kubelet has not registered yet has no pods.
        let seen = nodes.get(name.as_str()).filter(|seen| !seen.kubelet_version.is_empty())?;
        let taint = node.taints.iter().find(|taint| taint.ends_with(":NoExecute") && !seen.taints.contains(*taint))?;
        Some(Changed::new("groups.NAME.taints", taint.as_str(), "none"))
    })
}

/// Finds components that `cluster.toml` no longer has. Each component is known by the object that makes its pods.
fn removed_components(spec: &Spec, desired: &Desired, observed: &Observed) -> Vec<Changed> {
    let components = &spec.components;
    let provisioner = "Deployment/kube-system/local-path-provisioner";
    let all = [
        ("components.dns.kind", components.dns == Dns::None, "coredns", "Deployment/kube-system/coredns"),
        (
            "components.metrics.kind",
            components.metrics == Metrics::None,
            "metrics-server",
            "Deployment/kube-system/metrics-server",
        ),
        ("components.volumes.kind", components.volumes == Volumes::None, "local-path", provisioner),
        ("components.ingress.kind", components.ingress == Ingress::None, "traefik", "DaemonSet/kube-system/traefik"),
    ];
    let is_removed = |object: &str| {
        let is_ours = match observed.api.known().and_then(|api| api.objects.get(object)) {
            // FMP does not delete an object of which another program wrote a part.
            Some(Fact::Known(seen)) => seen.fields.as_ref().is_none_or(|fields| fields.others.is_empty()),
            Some(Fact::Unknown(_)) => true,
            Some(Fact::Absent) | None => false,
        };
        is_ours && desired.find(&ResourceId::cluster(key::object(object))).is_none()
    };
    let gone = all.into_iter().filter(|(_, is_none, _, object)| *is_none && is_removed(object));
    gone.map(|(path, _, found, _)| Changed::new(path, "none", found)).collect()
}

/// Finds a change to the place where clients outside the cluster reach the API.
fn changed_api_entrance(spec: &Spec, desired: &Desired, observed: &Observed) -> Option<Changed> {
    let (path, wanted) = match &spec.api_entrance {
        ApiEntrance::None => ("entrance.api.kind", "none".to_owned()),
        ApiEntrance::External { host, .. } => ("entrance.api.host", host.clone()),
        ApiEntrance::Keepalived(shared) => ("entrance.api.address", shared.address.to_string()),
    };
    if let Some(name) = former_name(spec, desired, observed) {
        return Some(Changed::new(path, wanted, name));
    }
    let Some(shared) = spec.api_entrance.shared() else {
        let is_held = spec.mains().any(|(name, _)| observed.host(name).is_some_and(has_entrance));
        return is_held.then(|| Changed::new("entrance.api.kind", wanted, "keepalived"));
    };
    let port = shared.port.to_string();
    let bound = ValueInFile { file: BALANCER_CONFIG, before: "\nfrontend entrance\n    bind :" };
    let found = bound.changed_value(spec.mains(), observed, |_| &port)?;
    Some(Changed::new("entrance.api.port", port.as_str(), found))
}

/// Finds a name that the apiservers' certificates will lose. These certificates are valid for the entrance of the API,
/// no matter which software or device provides the entrance.
fn former_name(spec: &Spec, desired: &Desired, observed: &Observed) -> Option<String> {
    let mut lost_names: BTreeMap<&String, usize> = BTreeMap::new();
    let mut mains = 0_usize;
    for (main, node) in spec.mains() {
        let main_address = format!("IP:{}", node.address);
        let seen = observed.host(main).and_then(|host| host.certificates.get(APISERVER_CERTIFICATE)?.known());
        // A certificate without the current address of its main is outdated, so its names don't identify the entrance.
        let seen = seen.filter(|seen| seen.names.contains(&main_address));
        let wanted = desired.find(&ResourceId::node(main, key::certificate(APISERVER_CERTIFICATE)));
        let (Some(seen), Some(Resource::Certificate(wanted))) = (seen, wanted.map(|at| desired.resource(at))) else {
            continue;
        };
        mains += 1;
        seen.names.difference(&wanted.request.names).for_each(|name| *lost_names.entry(name).or_default() += 1);
    }
    // A name counts as the entrance's only if more than half of the mains have it.
    let (name, _) = lost_names.into_iter().find(|(_, count)| count * 2 > mains)?;
    name.split_once(':').map(|(_, name)| name.to_owned())
}

/// Finds a change to the address that work nodes share for applications.
fn changed_apps_entrance(spec: &Spec, observed: &Observed) -> Option<Changed> {
    let wanted = match &spec.apps_entrance {
        AppsEntrance::None => "none",
        AppsEntrance::External(_) => "external",
        AppsEntrance::Keepalived(shared) => {
            let wanted_address = format!("{}/32", shared.address);
            let held = ValueInFile { file: KEEPALIVED, before: "virtual_ipaddress {\n        " };
            let found = held.changed_value(spec.workers(), observed, |_| &wanted_address)?;
            let found = found.trim_end_matches("/32");
            return Some(Changed::new("entrance.apps.address", shared.address.to_string(), found));
        }
    };
    let is_held = spec.workers().any(|(name, _)| observed.host(name).is_some_and(has_entrance));
    is_held.then(|| Changed::new("entrance.apps.kind", wanted, "keepalived"))
}

/// Whether `host` may hold a shared address, now or after its next boot.
fn has_entrance(host: &Host) -> bool {
    has_unit(host, ENTRANCE)
}

/// Whether FMP's unit `name` may run on `host`, now or after its next boot.
fn has_unit(host: &Host, name: &str) -> bool {
    may_have_unit(host, name, |seen| seen.enabled == "enabled" || !seen.is_down())
}

/// Finds an address of a Service that work nodes hold now and will no longer hold.
fn removed_service_address(spec: &Spec, observed: &Observed) -> Option<Changed> {
    spec.apps_entrance.shared()?;
    let wanted_ranges = spec.apps_entrance.services();
    let gone = spec.workers().find_map(|(name, _)| {
        let text = observed.host(name)?.files.get(KEEPALIVED)?.known()?.text.as_deref()?;
        let (_, held) = text.split_once("virtual_ipaddress_excluded {")?;
        let lines = held.lines().map(str::trim).take_while(|line| *line != "}");
        let mut held = lines.filter_map(|line| line.split('/').next()?.parse::<Ipv4Addr>().ok());
        held.find(|address| !wanted_ranges.iter().any(|range| range.contains(*address)))
    })?;
    let wanted = wanted_ranges.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    Some(Changed::new("entrance.apps.services", wanted, gone.to_string()))
}

/// Finds a change to the name at which clients reach the platform.
fn changed_platform_domain(spec: &Spec, observed: &Observed) -> Option<Changed> {
    let platform = spec.platform.as_ref()?;
    let ingress = format!("Ingress/{}/fmp", platform.archive.namespace);
    let seen = observed.api.known()?.objects.get(&ingress)?.known()?;
    let rules = seen.fields.as_ref()?.live.at(["spec", "rules"]).and_then(Tree::list)?;
    let found = rules.first()?.at(["host"]).and_then(Tree::text)?;
    let wanted = platform.domain.as_deref();
    (wanted != Some(found)).then(|| Changed::new("platform.domain", wanted.unwrap_or_default(), found))
}

/// Finds a change to how pods on different nodes reach each other.
fn changed_network_mode(spec: &Spec, observed: &Observed) -> Option<Changed> {
    let (wanted, backend, other) = match spec.network.mode {
        NetworkMode::Routed => ("routed", "host-gw", "flannel"),
        NetworkMode::Flannel => ("flannel", "vxlan", "routed"),
        NetworkMode::External => return None,
    };
    let written = ValueInFile { file: FLANNEL_CONFIG, before: "\"Type\": \"" };
    written.changed_value(spec.nodes.iter(), observed, |_| backend)?;
    Some(Changed::new("network.mode", wanted, other))
}

/// Finds a change of the cgroup driver. The cgroups of running pods depend on the driver.
fn changed_cgroup_driver(spec: &Spec, observed: &Observed) -> Option<Changed> {
    let driver_of = |node: &Node| spec.profile_of(node).settings.cgroup_driver;
    let is_systemd = |node: &Node| if driver_of(node) == CgroupDriver::Systemd { "true" } else { "false" };
    let written = ValueInFile { file: CONTAINERD_CONFIG, before: "SystemdCgroup = " };
    let found = written.changed_value(nodes_with_containers(spec), observed, is_systemd)?;
    let [wanted, found] = if found == "true" {
        [CgroupDriver::Cgroupfs, CgroupDriver::Systemd]
    } else {
        [CgroupDriver::Systemd, CgroupDriver::Cgroupfs]
    };
    Some(Changed::new("settings.cgroup-driver", wanted.as_str(), found.as_str()))
}

/// Finds a change of the snapshotter, which combines the image layers of running pods.
fn changed_snapshotter(spec: &Spec, observed: &Observed) -> Option<Changed> {
    let snapshotter_of = |node: &Node| spec.profile_of(node).settings.snapshotter.as_str();
    let written = ValueInFile { file: CONTAINERD_CONFIG, before: "\n  snapshotter = \"" };
    let found = written.changed_value(nodes_with_containers(spec), observed, snapshotter_of)?;
    Some(Changed::new("settings.snapshotter", spec.profile.settings.snapshotter.as_str(), found))
}

/// The nodes that run containers.
fn nodes_with_containers(spec: &Spec) -> impl Iterator<Item = (&NodeName, &Node)> {
    spec.nodes.iter().filter(|(_, node)| node.role != Role::Images)
}
