//! The ports that programs of the cluster use on its nodes.
//!
//! A test compares them with all files and units of a cluster that has every component.

use std::ops::RangeInclusive;

use crate::{
    host_program::RELAY_PORT,
    paths::READY_PORT,
    spec::{NetworkMode, Spec},
};

/// The UDP port of VXLAN, by which flannel connects the networks of pods.
pub(crate) const VXLAN_PORT: u16 = 8472;

/// The TCP port on the loopback interface at which kube-network-policies serves its metrics.
pub(crate) const POLICY_METRICS_PORT: u16 = 7446;

/// The ports of every cluster, each with its use.
const ALWAYS: &[(RangeInclusive<u16>, &str)] = &[
    (22..=22, "SSH"),
    (2379..=2381, "etcd"),
    (6443..=6443, "the API server"),
    (7443..=7443, "the way to the API servers"),
    (READY_PORT..=READY_PORT, "the way to the API servers"),
    (RELAY_PORT..=RELAY_PORT, "files that nodes give to each other"),
    (10_248..=10_259, "programs of Kubernetes"),
];

/// Returns the ports that are in use on some nodes of this cluster, each with its use.
pub(crate) fn on_nodes(spec: &Spec) -> Vec<(RangeInclusive<u16>, &'static str)> {
    let one = |port: u16, purpose| (port..=port, purpose);
    let mut ports = ALWAYS.to_vec();
    // If the SSH host is not the node's address, the SSH port may belong to a gateway and not to the node.
    let direct = spec.nodes.values().filter(|node| node.ssh.host == node.address.to_string());
    ports.extend(direct.map(|node| one(node.ssh.port, "SSH")));
    ports.extend(spec.api_entrance.shared().map(|shared| one(shared.port, "the API's entrance")));
    ports.extend(spec.components.ingress.ports().iter().map(|port| one(*port, "the ingress controller")));
    ports.extend(spec.enforces_policies.then(|| one(POLICY_METRICS_PORT, "the metrics of kube-network-policies")));
    match spec.network.mode {
        NetworkMode::Flannel => ports.push(one(VXLAN_PORT, "the network of pods")),
        NetworkMode::Routed | NetworkMode::External => {}
    }
    ports
}
