//! The resources of every Kubernetes node, main node or work node: the container runtime, the kubelet, the pod network,
//! and the load balancer for the API.

mod balancer;
mod containerd;
mod flannel;
mod host;
mod kubelet;
mod policies;
mod proxy;
mod share;
pub(super) mod volume;

use super::{
    common::Common,
    machine, objects,
    paths::{self, key, unit::KUBELET},
    recipe::Recipe,
    this_node::ThisNode,
};
use crate::{net::Cidr, node::Role, resource::Resource, spec::NetworkMode};

/// The path of the kubeconfig with the identity of its node.
pub(super) fn kubelet_config(common: &Common<'_>) -> &'static str {
    kubelet::client(common).path
}

/// Adds these resources to the recipe of `role`.
pub(super) fn add<'a>(recipe: &mut Recipe<'a>, common: &'a Common<'_>, role: Role) {
    machine::add(recipe, common, role);
    recipe.add_file_per_node(paths::NODE_ENV, environment);
    host::add(recipe, common);
    balancer::add(recipe, common, role);
    let images = containerd::add(recipe, common, role);
    recipe.add_per_node(key::NODE_OBJECT, |node| Resource::NodeObject(objects::of_node(node)));
    if role == Role::Main && common.spec.mains().any(|(_, node)| node.takes_workloads) {
        // Pods may start as soon as the Node loses the taint of main nodes, so the images come first.
        images.iter().for_each(|image| recipe.needs(key::NODE_OBJECT, image));
    }
    kubelet::add(recipe, common, role);
    // The images are on the node before the kubelet starts the first pod.
    images.iter().for_each(|image| recipe.needs(&key::unit(KUBELET), image));
    share::add(recipe, common, role);
    proxy::add(recipe, common);
    match common.spec.network.mode {
        NetworkMode::External => {}
        NetworkMode::Routed | NetworkMode::Flannel => flannel::add(recipe, common),
    }
    if common.spec.enforces_policies {
        policies::add(recipe, common);
    }
}

/// The content of [`paths::NODE_ENV`]: the values that differ between nodes.
fn environment(node: &ThisNode<'_>) -> String {
    let ThisNode { name, node, pods } = node;
    let pods = pods.as_ref().map_or_else(String::new, Cidr::to_string);
    format!("NODE_NAME={name}\nNODE_IP={}\nPOD_CIDR={pods}\n", node.address)
}
