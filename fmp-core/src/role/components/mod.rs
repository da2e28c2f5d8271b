//! Objects for everything that runs as pods: FMP's components, the platform, and the user's own manifests.
//!
//! If the bundle has an image for these pods, the image is on every node where the pods may run before the pods are
//! created. So no registry is needed. The module [`catalog`] lists the components.

mod catalog;
mod objects;
mod shared;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use self::catalog::ComponentSource;
use super::{
    error::LowerError,
    objects::{inventory, runtime_class},
    programs,
};
use crate::{
    bundle::{Kind, Lock},
    manifest::jobs::is_record,
    node::Role,
    platform::{Platform, is_installation},
    resource::{Image, Object, full_reference},
    sources,
    spec::Spec,
};

/// The objects of one component, in two groups.
pub(super) struct Component {
    /// The objects that the component's pods need.
    pub(super) prerequisites: Vec<Object>,
    /// The objects that create pods. They are applied after the other objects.
    pub(super) workloads: Vec<Object>,
}

/// The nodes that need an image, because pods with this image may run there.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ImagePlace {
    Mains,
    /// The nodes on which components usually run: `Spec::component_role`.
    ComponentNodes,
    AllNodes,
}

impl ImagePlace {
    /// Whether nodes of `role` need the image.
    pub(super) fn includes(self, role: Role, spec: &Spec) -> bool {
        match self {
            Self::Mains => role == Role::Main,
            Self::ComponentNodes => role == spec.component_role(),
            Self::AllNodes => true,
        }
    }
}

/// The images of the bundle that pods of components, of the platform and of the user need.
#[derive(Debug, Clone)]
pub(super) struct Images {
    /// The images of FMP's components, by their names in the bundle.
    component_images: BTreeMap<String, (Image, ImagePlace)>,
    /// The images that the manifests of the platform and of the user name, by reference. Images that the bundle lacks
    /// are missing here, because nodes pull them from their registries.
    referenced: BTreeMap<Arc<str>, (Image, ImagePlace)>,
}

impl Images {
    /// Finds the needed images in the bundle. `objects` are the objects of the user and of the platform.
    ///
    /// # Errors
    /// If the bundle lacks an image of a component or of the platform.
    pub(super) fn read(spec: &Spec, lock: &Lock, objects: &[Object]) -> Result<Self, LowerError> {
        spec.platform.iter().try_for_each(|platform| check_archive(platform, lock))?;
        let names = catalog::wanted_components(spec).flat_map(ComponentSource::images);
        let find = |(name, place): (&String, &ImagePlace)| Ok((name.clone(), (programs::image(lock, name)?, *place)));
        let component_images = names.map(find).collect::<Result<_, LowerError>>()?;
        let mut images = Self { component_images, referenced: BTreeMap::new() };
        let is_any_main_open = spec.mains().any(|(_, node)| node.takes_workloads);
        let mut referenced = referenced(lock, objects, is_any_main_open);
        // Each image must be on a node only once, even if several manifests name it.
        referenced.remove(&programs::image(lock, programs::PAUSE_IMAGE)?.reference);
        images.all().for_each(|(image, _)| drop(referenced.remove(&image.reference)));
        images.referenced = referenced;
        Ok(images)
    }

    /// All images, each with the nodes that need it.
    pub(super) fn all(&self) -> impl Iterator<Item = (&Image, ImagePlace)> {
        self.component_images.values().chain(self.referenced.values()).map(|(image, place)| (image, *place))
    }

    /// Whether the pods of `object` need an image of the bundle. `object` is an object of the user or of the platform.
    pub(super) fn are_needed_by(&self, object: &Object) -> bool {
        !self.referenced.is_empty()
            && objects::pods(object).images.iter().any(|name| self.referenced.contains_key(&*full_reference(name)))
    }
}

/// Checks that the bundle has all images of the platform, and that they are the images in the platform's archive.
fn check_archive(platform: &Platform, lock: &Lock) -> Result<(), LowerError> {
    for image in platform.archive.images.values() {
        let name = image.artifact.as_str();
        let entry = lock.entry(name).ok_or_else(|| LowerError::Missing { name: name.to_owned() })?;
        // Only the reference and the version are compared, because an archive may contain the same image under two
        // names.
        if entry.version != image.version() || entry.kind != Kind::Image(image.reference.clone()) {
            return Err(LowerError::Archive { name: name.to_owned(), archive: platform.path.clone() });
        }
    }
    Ok(())
}

/// The images of the bundle that `objects` name. Where a main node takes workloads, all pods may run on main nodes.
fn referenced(lock: &Lock, objects: &[Object], is_any_main_open: bool) -> BTreeMap<Arc<str>, (Image, ImagePlace)> {
    let bundled = lock.entries().filter_map(|entry| programs::image(lock, entry.name.as_str()).ok());
    let bundled: BTreeMap<Arc<str>, Image> = bundled.map(|image| (image.reference.clone(), image)).collect();
    let mut referenced = BTreeMap::new();
    for object in objects {
        let objects::Pods { images, run_on_mains } = objects::pods(object);
        for image in images.iter().filter_map(|name| bundled.get(&*full_reference(name))) {
            let new = || (image.clone(), ImagePlace::ComponentNodes);
            let (_, place) = referenced.entry(image.reference.clone()).or_insert_with(new);
            if run_on_mains || is_any_main_open {
                *place = ImagePlace::AllNodes;
            }
        }
    }
    referenced
}

/// The objects of all sources, and those of the user's container runtimes.
pub(super) fn user_objects(spec: &Spec) -> Vec<Object> {
    let mut objects: Vec<Object> = sources::of(spec).into_iter().flat_map(|source| source.objects).collect();
    let runtimes: BTreeSet<&String> = spec.nodes.values().flat_map(|node| node.runtimes.keys()).collect();
    for class in runtimes.into_iter().map(|name| runtime_class(name)) {
        // The user may have written the object, for example with the pods' overhead.
        if objects.iter().all(|object| object.key != class.key) {
            objects.push(class);
        }
    }
    objects
}

/// The full references of the images that the user's charts and kustomizations name, also during an upgrade.
pub fn rendered_images(spec: &Spec) -> BTreeSet<String> {
    let all = spec.components.manifests.values().flat_map(|folder| &folder.objects);
    let rendered = all.filter(|object| spec.origins.is_rendered(&object.key));
    rendered
        .chain(spec.origins.earlier.values().flatten().flatten())
        .flat_map(|object| objects::pods(object).images)
        .map(|name| full_reference(&name))
        .collect()
}

/// The objects of all components that this cluster gets.
pub(super) fn all(spec: &Spec, images: &Images) -> Vec<Component> {
    catalog::wanted_components(spec).map(|component| component.objects(spec, &images.component_images)).collect()
}

/// Returns all objects with the order in which they are applied. The order consists of pairs of positions: the object
/// at the first position is applied after the object at the second. Also adds the objects that record which kinds are
/// in use.
pub(super) fn ordered(spec: &Spec, mut all: Vec<Object>) -> (Vec<Object>, Vec<(usize, usize)>) {
    let mut order = objects::order(&all);
    order.extend(installation_first(&all));
    // Only its source gives a record its place. That may be before the source's namespace.
    order.retain(|(later, _)| !is_record(&all[*later].key));
    for (kind, positions) in objects::positions_of_custom_kinds(&all) {
        // FMP records a kind before it creates the first object of this kind.
        order.extend(positions.into_iter().map(|at| (at, all.len())));
        all.push(inventory(&kind));
    }
    let positions: BTreeMap<&str, usize> = all.iter().map(|object| &*object.key).zip(0..).collect();
    for source in sources::of(spec) {
        order.extend(source.order().into_iter().map(|(later, earlier)| (positions[later], positions[earlier])));
    }
    (all, order)
}

/// The order by which the object with the installation identifier is applied before all other objects in its namespace.
/// If the cluster has another installation, this object can't be applied. Then none of the others is applied.
fn installation_first(all: &[Object]) -> Vec<(usize, usize)> {
    let Some(first) = all.iter().position(is_installation) else { return Vec::new() };
    let same = |at: &usize| *at != first && all[*at].namespace() == all[first].namespace();
    (0..all.len()).filter(same).map(|at| (at, first)).collect()
}
