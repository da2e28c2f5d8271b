//! Roles: the resources that nodes of each role need to be part of a cluster, and the order between these resources.
//!
//! This module defines the content of every file on a host. The providers bring the files there. The main function is
//! [`lower`]. The module `etcd` is a good first example of how a role gets its resources.

mod admission;
mod apiserver;
mod backup;
mod cluster;
mod common;
mod components;
mod controllers;
mod entrance;
mod error;
mod etcd;
mod images;
mod keys;
mod kubeconfig;
mod machine;
pub(crate) mod minor;
mod node;
mod objects;
pub(crate) mod packages;
mod pki;
mod pod_ranges;
mod programs;
mod recipe;
mod renewal;
mod root;
mod service;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod this_node;
mod tools;

use std::collections::{BTreeMap, BTreeSet};

use self::{
    cluster::{Cluster, CompiledRole},
    common::Common,
    components::Component,
    recipe::Recipe,
    this_node::ThisNode,
};
pub use self::{error::LowerError, keys::encryption_keys, objects::CONTROL_PLANE, root::ROOT_FACTS};
/// The shell functions that find the DNS servers which pods on a host can use. The script has to run in the root directory.
pub const RESOLVER: &str = include_str!("data/resolver.sh");

/// The former place of the module `paths`.
pub use crate::paths;
use crate::{
    Digest, NodeName,
    bundle::{Kind, Lock},
    graph::{Builder, Desired},
    host_program::RELAY_NAME,
    manifest,
    net::Cidr,
    node::{MachineKind, Role},
    observed::{Fact, Observed},
    paths::key,
    resource::{Object, Resource, ResourceId},
    spec::{NetworkMode, Node, Spec},
};

pub use self::components::rendered_images;

/// Whether a server of the cluster has this name in its certificate, so that no node may have it.
pub(crate) fn is_server_name(spec: &Spec, name: &str) -> bool {
    ["localhost", RELAY_NAME].contains(&name) || pki::apiserver_names(spec).contains(&pki::dns(name))
}

/// The resources that should exist, as far as they are known at the moment.
#[derive(Debug, Clone)]
pub struct Lowered {
    /// The graph of all resources.
    pub desired: Desired,
    /// The nodes whose resources are not known yet, each with the reason.
    pub waiting: Vec<(NodeName, String)>,
}

/// The kinds of objects that Kubernetes itself has and that FMP may have applied, in this release or an earlier one.
/// FMP searches objects of these kinds for those that are no longer wanted.
pub fn kinds() -> impl Iterator<Item = &'static str> {
    manifest::own()
}

/// Turns a specification into resources, for every host that answered or does not exist yet.
///
/// If the state of a host is `Unknown`, the result contains only the host's machine. The node is then listed in
/// [`Lowered::waiting`].
///
/// # Errors
/// If the bundle lacks a program, an image or a package, or if FMP does not support the version of Kubernetes.
pub fn lower(spec: &Spec, lock: &Lock, observed: &Observed) -> Result<Lowered, LowerError> {
    lower_given(spec, lock, &Given::of(spec, observed))
}

/// The part of an observation that [`lower`] reads. If this part is equal for two observations, their resources are
/// equal too, and can be reused.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Given {
    ranges: BTreeMap<NodeName, Cidr>,
    /// The hosts that did not answer, each with the reason.
    silent: BTreeMap<NodeName, String>,
}

impl Given {
    /// The part of `observed` that [`lower_given`] needs.
    pub fn of(spec: &Spec, observed: &Observed) -> Self {
        let silent = |name: &NodeName| match observed.hosts.get(name) {
            Some(Fact::Known(_) | Fact::Absent) => None,
            Some(Fact::Unknown(why)) => Some((name.clone(), why.clone())),
            None => Some((name.clone(), "it was not asked".to_owned())),
        };
        let ranges = pod_ranges::allocate(spec, Some(observed)).into_iter();
        Self {
            ranges: ranges.map(|(name, range)| (name.clone(), range)).collect(),
            silent: spec.nodes.keys().filter_map(silent).collect(),
        }
    }
}

/// Turns a specification into resources as [`lower`] does, but takes only the needed part of an observation.
///
/// # Errors
/// The errors are those of [`lower`].
pub fn lower_given(spec: &Spec, lock: &Lock, given: &Given) -> Result<Lowered, LowerError> {
    let known = |name: &NodeName| given.silent.get(name).map_or(Ok(()), |why| Err(why.clone()));
    let ranges = given.ranges.iter().map(|(name, range)| (name, *range)).collect();
    build(spec, lock, &ranges, known)
}

/// The resources that the cluster would have if every host had answered. They show for which paths, units and
/// certificates FMP has to ask the hosts, because ids and paths don't depend on an observation.
///
/// # Errors
/// The errors are those of [`lower`].
pub fn questions_graph(spec: &Spec, lock: &Lock) -> Result<Desired, LowerError> {
    let lowered = build(spec, lock, &pod_ranges::allocate(spec, None), |_| Ok(()))?;
    Ok(lowered.desired)
}

/// The objects of the API that FMP's components and all sources bring. This takes less time than [`lower`].
///
/// # Errors
/// If the bundle lacks an image.
#[doc(hidden)]
pub fn wanted_objects(spec: &Spec, lock: &Lock) -> Result<Vec<Object>, LowerError> {
    let own = components::all(spec, &components::Images::read(spec, lock, &[])?).into_iter();
    let own = own.flat_map(|Component { prerequisites, workloads }| prerequisites.into_iter().chain(workloads));
    Ok(own.chain(components::user_objects(spec)).collect())
}

/// The names of the programs and images in `lock` that a cluster with this specification uses.
///
/// # Errors
/// The errors are those of [`lower`].
pub fn used(spec: &Spec, lock: &Lock) -> Result<BTreeSet<String>, LowerError> {
    let graph = questions_graph(spec, lock)?;
    let content: BTreeSet<Digest> = graph.iter().filter_map(|(_, _, resource)| content(resource)).collect();
    let of_charts = rendered_images(spec);
    let is_of_chart = |kind: &Kind| matches!(kind, Kind::Image(reference) if of_charts.contains(reference));
    let used = lock.entries().filter(|entry| content.contains(&entry.digest) || is_of_chart(&entry.kind));
    Ok(used.map(|entry| entry.name.to_string()).collect())
}

/// The digest of the bundle's file that a resource uses. `None` if the resource uses no such file.
fn content(resource: &Resource) -> Option<Digest> {
    match resource {
        Resource::Artifact(artifact) => Some(artifact.digest),
        Resource::Image(image) => Some(image.archive),
        Resource::Machine
        | Resource::File(_)
        | Resource::Trust(_)
        | Resource::Certificate(_)
        | Resource::Unit(_)
        | Resource::EtcdMember(_)
        | Resource::NodeObject(_)
        | Resource::Object(_)
        | Resource::Volume(_)
        | Resource::Package(_) => None,
    }
}

/// The properties of a node that determine its recipe. Nodes with equal properties have the same recipe.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct NodeKind {
    machine: MachineKind,
    role: Role,
    /// Whether the node's data is on separate disks.
    has_volume: bool,
    grows_root: bool,
}

impl NodeKind {
    fn of(node: &Node) -> Self {
        let has_volume = node.role == Role::Work && !node.disks.is_empty();
        Self { machine: node.machine, role: node.role, has_volume, grows_root: node.grows_root }
    }
}

fn build(
    spec: &Spec,
    lock: &Lock,
    ranges: &BTreeMap<&NodeName, Cidr>,
    known: impl Fn(&NodeName) -> Result<(), String>,
) -> Result<Lowered, LowerError> {
    let common = Common::new(spec, lock)?;
    let vms = spec.profile_of_vms().map(|vm| common.with_profile(vm));
    let components = components::all(spec, &common.images);
    check_user_objects(&common, &components)?;
    let compiled = |kind: NodeKind| {
        let common = vms.as_ref().filter(|_| kind.machine == MachineKind::Vm).unwrap_or(&common);
        (kind, CompiledRole::new(common, recipe(common, kind)))
    };
    let kinds: BTreeSet<_> = spec.nodes.values().map(NodeKind::of).collect();
    let roles: BTreeMap<_, _> = kinds.into_iter().map(compiled).collect();
    let mut builder = Builder::default();
    let mut cluster = Cluster::add(&mut builder, &common, components);
    let mut waiting = Vec::new();
    for (name, node) in &spec.nodes {
        let pods = ranges.get(name).copied();
        match known(name).and_then(|()| check_pod_range(spec, node.role, pods)) {
            Ok(()) => cluster.add_node(&mut builder, &roles[&NodeKind::of(node)], &ThisNode { name, node, pods }),
            Err(why) => {
                // A machine that is switched off does not answer either. The environment starts it as a step for this
                // resource.
                if spec.makes_machines() {
                    builder.add(ResourceId::node(name, key::MACHINE), Resource::Machine);
                }
                waiting.push((name.clone(), why));
            }
        }
    }
    cluster.connect(&mut builder);
    Ok(Lowered { desired: builder.finish()?, waiting })
}

/// Refuses manifests of the user or the platform that contain an object which FMP creates itself.
fn check_user_objects(common: &Common<'_>, components: &[Component]) -> Result<(), LowerError> {
    let parts = components.iter().flat_map(|component| component.prerequisites.iter().chain(&component.workloads));
    let cluster_objects = objects::of_cluster(common.spec, common.minor).into_iter().chain(objects::health());
    let keys_of_fmp: BTreeSet<String> =
        cluster_objects.map(|object| object.key).chain(parts.map(|object| object.key.clone())).collect();
    let is_object_of_fmp = |key: &String| keys_of_fmp.contains(key) || key.starts_with(paths::INVENTORY);
    match common.user_objects.iter().find(|object| is_object_of_fmp(&object.key)) {
        Some(object) => Err(LowerError::Taken { key: object.key.clone() }),
        None => Ok(()),
    }
}

/// Checks that a node has a part of the pod range, if it needs one.
fn check_pod_range(spec: &Spec, role: Role, pods: Option<Cidr>) -> Result<(), String> {
    let network = &spec.network;
    match (network.mode, pods) {
        (NetworkMode::External, _) | (_, Some(_)) => Ok(()),
        _ if !role.is_of_kubernetes() => Ok(()),
        (NetworkMode::Routed | NetworkMode::Flannel, None) => {
            Err(format!("no part of /{} is free in the pods' range {}", network.node_prefix, network.pods))
        }
    }
}

fn recipe<'a>(common: &'a Common<'_>, kind: NodeKind) -> Recipe<'a> {
    let NodeKind { role, has_volume, grows_root, machine: _ } = kind;
    let mut recipe = Recipe::new(common.spec);
    if role.is_of_kubernetes() {
        node::add(&mut recipe, common, role);
    }
    match role {
        Role::Main => {
            tools::add(&mut recipe, common);
            etcd::add(&mut recipe, common);
            apiserver::add(&mut recipe, common);
            controllers::add(&mut recipe, common);
            backup::add(&mut recipe, common);
        }
        Role::Work if has_volume => node::volume::add(&mut recipe, common),
        Role::Work => {}
        Role::Images => images::add(&mut recipe, common),
    }
    if grows_root {
        root::add(&mut recipe, common, role, has_volume);
    }
    entrance::add(&mut recipe, common, role);
    packages::add(&mut recipe, common, role, has_volume);
    renewal::add(&mut recipe, common, role);
    recipe
}
