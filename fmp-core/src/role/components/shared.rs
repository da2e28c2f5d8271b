//! The `StorageClass` of shared volumes, and its place in the configuration of local-path-provisioner.

use std::collections::BTreeMap;

use super::user_objects;
use crate::{
    manifest::layout::{self, Manifests},
    node::Role,
    paths::{LOCAL_CLASS, SHARED_VOLUMES},
    role::objects::{CONTROL_PLANE, WORKER},
    spec::{SharedVolumes, Spec},
    tree::Tree,
};

const CLASS: &str = include_str!("../../../components/local-path-provisioner/shared-class.yaml");

/// The manifest of the class.
pub(super) fn class(spec: &Spec, shared: &SharedVolumes) -> Manifests {
    let label = if spec.component_role() == Role::Main { CONTROL_PLANE } else { WORKER };
    layout::shipped(&[&CLASS.replace("\"shared\"", &format!("\"{}\"", shared.class)).replace(WORKER, label)])
}

/// The provisioner's configuration with the shared class. `local` is its configuration for volumes on single nodes.
///
/// With several configurations the provisioner refuses every class that has none (`pickConfig` in its
/// [source](https://github.com/rancher/local-path-provisioner/blob/v0.0.30/provisioner.go)). So the classes in the user's
/// manifests get `local` too.
pub(super) fn configuration(spec: &Spec, shared: &SharedVolumes, local: &str) -> String {
    let map = |name: &str, value| Tree::Map([(name.to_owned(), value)].into());
    let local: Tree = serde_json::from_str(local).expect("a test reads the provisioner's configuration");
    let own = user_objects(spec);
    let names = own.iter().filter_map(|object| object.key.strip_prefix("StorageClass//")).chain([LOCAL_CLASS]);
    let mut classes: BTreeMap<String, Tree> = names.map(|name| (name.to_owned(), local.clone())).collect();
    classes.insert(shared.class.clone(), map("sharedFileSystemPath", Tree::Text(SHARED_VOLUMES.to_owned())));
    map("storageClassConfigs", Tree::Map(classes)).line()
}
