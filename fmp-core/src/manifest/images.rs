//! Finds the images that an operator's object names. The operator creates the pods, so the names are outside of any container.

use super::is_foreign;
use crate::tree::Tree;

/// The images that `object` names for an operator, as they are written. There are none if Kubernetes itself has its `kind`.
pub fn images_for_operator<'t>(kind: &str, object: &'t Tree) -> Vec<&'t str> {
    let mut images = Vec::new();
    if let Some(spec) = object.get("spec").filter(|_| is_foreign(kind)) {
        collect(spec, &mut images);
    }
    images
}

fn collect<'t>(tree: &'t Tree, images: &mut Vec<&'t str>) {
    for (key, value) in tree.map().into_iter().flatten() {
        images.extend(value.text().filter(|text| names_image(key, text)));
        collect(value, images);
    }
    tree.list().into_iter().flatten().for_each(|item| collect(item, images));
}

/// Operators also use keys such as `imageName` and `dockerImage`. These may have other meanings, so their value needs a tag or a
/// digest, and must not be a URL.
fn names_image(key: &str, value: &str) -> bool {
    let has_version = value.rsplit('/').next().is_some_and(|last| last.contains(':')) && !value.contains("://");
    key == "image" && !value.is_empty() || (key == "imageName" || key.ends_with("Image")) && has_version
}
