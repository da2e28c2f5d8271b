//! The order between resources of different nodes, and between nodes and objects of the API.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    common::Common,
    components::{self, Component},
    images::ImageRegistry,
    objects,
    paths::{key, unit},
    recipe::{Recipe, Template},
    this_node::ThisNode,
};
use crate::{
    graph::{Added, Builder},
    resource::{Object, Resource, ResourceId},
    spec::SharedVolumes,
};

/// The recipe of a role, with the positions of those resources that resources on other nodes need.
pub(super) struct CompiledRole<'a> {
    template: Template<'a>,
    apiserver: Option<usize>,
    node_object: Option<usize>,
    flanneld: Option<usize>,
    policies: Option<usize>,
    share: Option<usize>,
    /// The positions of the images that components need.
    images: Vec<usize>,
    /// The images that nodes pull from the image storage, by reference.
    pulled: Vec<(Arc<str>, usize)>,
    /// The images that nodes pull from the image storage, on the machine that stores them, by reference.
    stored: Vec<(Arc<str>, usize)>,
    registry: Option<usize>,
}

impl<'a> CompiledRole<'a> {
    pub(super) fn new(common: &Common<'_>, recipe: Recipe<'a>) -> Self {
        let template = recipe.finish();
        let unit = |name: &str| template.position(&key::unit(name));
        let images = common.images.all().filter_map(|(image, _)| template.position(&key::image(&image.reference)));
        let references = || common.storage.iter().flat_map(ImageRegistry::references);
        let positions = |key: fn(&str) -> String| {
            let position = |reference: &str| Some((reference.into(), template.position(&key(reference))?));
            references().filter_map(position).collect()
        };
        Self {
            apiserver: unit(unit::APISERVER),
            node_object: template.position(key::NODE_OBJECT),
            flanneld: unit(unit::FLANNELD),
            policies: unit(unit::POLICIES),
            share: unit(unit::SHARE),
            images: images.collect(),
            pulled: positions(key::image),
            stored: positions(key::stored_image),
            registry: unit(unit::REGISTRY),
            template,
        }
    }
}

/// All resources that need resources of other nodes, or that resources of other nodes need.
#[derive(Default)]
pub(super) struct Cluster {
    objects: Vec<Added>,
    /// The objects that create pods from images of the bundle.
    workloads: Vec<Added>,
    /// The images of these pods, on every node where the pods may run.
    images: Vec<Added>,
    rights_of_flanneld: Vec<Added>,
    /// The rights of kube-network-policies, and the policies of components. If these policies came later, a policy of the user
    /// could cut the components off meanwhile.
    before_enforcement: Vec<Added>,
    enforcers: Vec<Added>,
    apiservers: Vec<Added>,
    node_objects: Vec<Added>,
    flannelds: Vec<Added>,
    /// The `StorageClass` of shared volumes, and the units that mount their file system.
    shared_class: Option<Added>,
    shares: Vec<Added>,
    pulled: Vec<(Arc<str>, Added)>,
    stored: BTreeMap<Arc<str>, Added>,
    registry: Option<Added>,
}

impl Cluster {
    /// Adds all objects of the API to the graph.
    pub(super) fn add(builder: &mut Builder, common: &Common<'_>, components: Vec<Component>) -> Self {
        let mut cluster = Self::default();
        for object in objects::of_cluster(common.spec, common.minor) {
            let is_for_flanneld = objects::RIGHTS_OF_FLANNELD.contains(&&*object.key);
            let is_for_enforcers = crate::network_policies::RIGHTS.contains(&&*object.key);
            let added = cluster.add_object(builder, object);
            cluster.before_enforcement.extend(is_for_enforcers.then_some(added));
            if is_for_flanneld {
                cluster.rights_of_flanneld.push(added);
            }
        }
        // Each of these objects is applied after the one before it.
        let health = objects::health().map(|object| cluster.add_object(builder, object));
        health.windows(2).for_each(|pair| builder.needs(pair[1], pair[0]));
        cluster.add_components(builder, common, components);
        cluster
    }

    /// Adds the components' objects together with the objects of the user and of the platform. They need a common
    /// order, because each of them may define kinds of objects that the others use.
    fn add_components(&mut self, builder: &mut Builder, common: &Common<'_>, components: Vec<Component>) {
        let prerequisites = components.iter().flat_map(|component| &component.prerequisites);
        let (objects, order) =
            components::ordered(common.spec, prerequisites.clone().chain(&common.user_objects).cloned().collect());
        let needs_images: Vec<bool> = objects.iter().map(|object| common.images.are_needed_by(object)).collect();
        let is_policy: Vec<bool> = prerequisites.map(|object| object.kind() == "NetworkPolicy").collect();
        let class = common.spec.components.shared_volumes.as_ref().map(SharedVolumes::key_of_class);
        let class = class.and_then(|key| objects.iter().position(|object| object.key == key));
        let added: Vec<Added> = objects.into_iter().map(|object| self.add_object(builder, object)).collect();
        self.shared_class = class.map(|at| added[at]);
        order.into_iter().for_each(|(later, earlier)| builder.needs(added[later], added[earlier]));
        self.before_enforcement.extend(added.iter().zip(is_policy).filter_map(|(added, is)| is.then_some(*added)));
        let mut remaining = added.iter();
        for Component { prerequisites, workloads } in components {
            let prerequisites: Vec<&Added> = remaining.by_ref().take(prerequisites.len()).collect();
            for workload in workloads {
                let workload = self.add_object(builder, workload);
                prerequisites.iter().for_each(|object| builder.needs(workload, **object));
                self.workloads.push(workload);
            }
        }
        self.workloads.extend(added.iter().zip(needs_images).filter(|(_, needs)| *needs).map(|(added, _)| *added));
    }

    fn add_object(&mut self, builder: &mut Builder, object: Object) -> Added {
        let added = builder.add(ResourceId::cluster(key::object(&object.key)), Resource::Object(object));
        self.objects.push(added);
        added
    }

    /// Adds all resources of one node to the graph.
    pub(super) fn add_node(&mut self, builder: &mut Builder, role: &CompiledRole<'_>, node: &ThisNode<'_>) {
        let parts = role.template.add_to(builder, node);
        let part = |position: Option<usize>| position.map(|at| parts[at]);
        self.apiservers.extend(part(role.apiserver));
        self.node_objects.extend(part(role.node_object));
        self.flannelds.extend(part(role.flanneld));
        self.enforcers.extend(part(role.policies));
        self.shares.extend(part(role.share));
        self.images.extend(role.images.iter().map(|at| parts[*at]));
        let image = |(reference, at): &(Arc<str>, usize)| (reference.clone(), parts[*at]);
        self.pulled.extend(role.pulled.iter().map(image));
        self.stored.extend(role.stored.iter().map(image));
        self.registry = self.registry.or(part(role.registry));
    }

    /// Adds the order between resources of different nodes. FMP may apply an object through any API server, so objects
    /// come after all API servers.
    pub(super) fn connect(&self, builder: &mut Builder) {
        for object in self.objects.iter().chain(&self.node_objects) {
            self.apiservers.iter().for_each(|apiserver| builder.needs(*object, *apiserver));
        }
        for workload in &self.workloads {
            self.images.iter().for_each(|image| builder.needs(*workload, *image));
        }
        for (reference, image) in &self.pulled {
            let stored = self.stored.get(reference).copied();
            stored.into_iter().chain(self.registry).for_each(|earlier| builder.needs(*image, earlier));
        }
        for object in &self.before_enforcement {
            self.enforcers.iter().for_each(|enforcer| builder.needs(*enforcer, *object));
        }
        if let Some(class) = self.shared_class {
            self.shares.iter().for_each(|share| builder.needs(class, *share));
        }
        for right in &self.rights_of_flanneld {
            self.flannelds.iter().for_each(|flanneld| builder.needs(*flanneld, *right));
        }
    }
}
