//! Finds the specifications of pods in an object. They may be at any depth, because custom kinds have them too.

use crate::tree::Tree;

/// Calls `visit` for `tree` and for each map inside it. Each of them may be the specification of a pod, or have some of its fields.
pub fn each_map<'t>(tree: &'t Tree, visit: &mut impl FnMut(&'t Tree)) {
    if let Some(map) = tree.map() {
        visit(tree);
        map.values().for_each(|value| each_map(value, visit));
    }
    tree.list().into_iter().flatten().for_each(|item| each_map(item, visit));
}

/// The containers in the specification of a pod, with its init containers.
pub fn containers(pod: &Tree) -> impl Iterator<Item = &Tree> {
    items(pod, "containers").iter().chain(items(pod, "initContainers"))
}

/// The items of the list at `key`. There are none if the value is missing or is no list.
pub fn items<'t>(tree: &'t Tree, key: &str) -> &'t [Tree] {
    tree.get(key).and_then(Tree::list).unwrap_or_default()
}

/// The images of all pods of an object, as they are written. `kind` is the kind as keys name it.
pub fn images<'t>(kind: &str, object: &'t Tree) -> Vec<&'t str> {
    let mut images = images_for_operator(kind, object);
    each_map(object, &mut |pod| images.extend(containers(pod).filter_map(|each| each.get("image")?.text())));
    images
}

/// The images that `object` names for an operator, as they are written. There are none if Kubernetes itself has its `kind`.
pub fn images_for_operator<'t>(kind: &str, object: &'t Tree) -> Vec<&'t str> {
    let mut images = Vec::new();
    if let Some(spec) = object.get("spec").filter(|_| super::is_foreign(kind)) {
        each_map(spec, &mut |map| {
            let fields = map.map().into_iter().flatten();
            images.extend(fields.filter_map(|(key, value)| value.text().filter(|text| names_image(key, text))));
        });
    }
    images
}

/// Operators also use keys such as `imageName` and `dockerImage`. These may have other meanings, so their value needs a tag or a
/// digest, and must not be a URL.
fn names_image(key: &str, value: &str) -> bool {
    let has_version = value.rsplit('/').next().is_some_and(|last| last.contains(':')) && !value.contains("://");
    key == "image" && !value.is_empty() || (key == "imageName" || key.ends_with("Image")) && has_version
}
