//! Reads from Kubernetes objects what FMP needs to know: the order in which to apply them, and the images of their
//! pods.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    manifest::{
        self, CRD, SECRET,
        pods::{each_map, images, items},
        sops,
    },
    resource::Object,
    role::objects::CONTROL_PLANE,
    tree::Tree,
};

/// The order in which objects are applied, as pairs of positions: the object at the first position is applied after the
/// object at the second. An object comes after its namespace and after the definition of its kind. Pods come after the
/// platform's Secrets in their namespace, and after the user's Secrets whose name their manifest contains.
pub(super) fn order(objects: &[Object]) -> Vec<(usize, usize)> {
    let spaces: BTreeMap<&str, usize> = positions(objects, "Namespace");
    let kinds: BTreeMap<String, usize> =
        positions(objects, CRD).into_values().filter_map(|at| Some((defined_kind(&objects[at].tree())?, at))).collect();
    let (mut of_platform, mut of_user) =
        (BTreeMap::<_, Vec<usize>>::new(), BTreeMap::<_, BTreeMap<&str, usize>>::new());
    for (at, secret) in objects.iter().enumerate().filter(|(_, object)| object.kind() == SECRET) {
        if secret.manifest.text.contains(sops::VALUES) {
            of_user.entry(secret.namespace()).or_default().insert(secret.name(), at);
        } else {
            of_platform.entry(secret.namespace()).or_default().push(at);
        }
    }
    let needs = |at: usize| {
        let object = &objects[at];
        let mut earlier = Vec::from_iter(object.namespace().and_then(|name| spaces.get(name)).copied());
        earlier.extend(kinds.get(object.kind()));
        let (all, named) = (of_platform.get(&object.namespace()), of_user.get(&object.namespace()));
        // Objects without pods don't need Secrets. This is checked last, because reading a manifest takes time and few
        // namespaces have Secrets.
        if (all.is_some() || named.is_some()) && !pods(object).images.is_empty() {
            earlier.extend(all.into_iter().flatten());
            earlier.extend(object.manifest.text.split('"').filter_map(|word| named?.get(word)));
        }
        earlier.into_iter().map(move |earlier| (at, earlier))
    };
    (0..objects.len()).flat_map(needs).collect()
}

/// The positions of all objects whose kind Kubernetes itself does not have, by kind.
pub(super) fn positions_of_custom_kinds(objects: &[Object]) -> BTreeMap<String, Vec<usize>> {
    let mut kinds: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (at, object) in objects.iter().enumerate().filter(|(_, object)| manifest::is_foreign(object.kind())) {
        kinds.entry(object.kind().to_owned()).or_default().push(at);
    }
    kinds
}

/// The positions of all objects of `kind`, by name.
fn positions<'a>(objects: &'a [Object], kind: &str) -> BTreeMap<&'a str, usize> {
    let of_kind = objects.iter().enumerate().filter(|(_, object)| object.kind() == kind);
    of_kind.map(|(at, object)| (object.name(), at)).collect()
}

/// The kind that a `CustomResourceDefinition` defines, in the form in which keys of objects name it.
fn defined_kind(definition: &Tree) -> Option<String> {
    let group = definition.at(["spec", "group"]).and_then(Tree::text)?;
    let kind = definition.at(["spec", "names", "kind"]).and_then(Tree::text)?;
    Some(manifest::word(&format!("{group}/v1"), kind))
}

/// The images that the pods of an object need, and where these pods may run.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Pods {
    /// The images, as the object names them.
    pub(super) images: BTreeSet<String>,
    /// Whether the pods tolerate the taint of main nodes, and so may run there.
    pub(super) run_on_mains: bool,
}

/// The images that the pods of `object` need, and where these pods may run. Pod templates are found at any depth of the
/// object, so the function also works for objects of kinds that Kubernetes itself does not have.
pub(super) fn pods(object: &Object) -> Pods {
    let (tree, mut run_on_mains) = (object.tree(), false);
    each_map(&tree, &mut |pod| run_on_mains |= items(pod, "tolerations").iter().any(tolerates_mains));
    Pods { images: images(object.kind(), &tree).into_iter().map(str::to_owned).collect(), run_on_mains }
}

/// Whether pods with this toleration may run on main nodes. A toleration without a key tolerates every taint. Most
/// tolerations with a key only say how long a pod stays on a lost node.
fn tolerates_mains(toleration: &Tree) -> bool {
    toleration.get("key").and_then(Tree::text).is_none_or(|key| key.is_empty() || key == CONTROL_PLANE)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::manifest::{ManifestFile, parse};

    fn objects(text: &str) -> Vec<Object> {
        parse(&[ManifestFile { name: "a.yaml".to_owned(), text: text.to_owned() }]).unwrap()
    }

    const ALL: &str = "
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: backups.example.com}
spec: {group: example.com, names: {kind: Backup}}
---
apiVersion: v1
kind: Namespace
metadata: {name: data}
---
apiVersion: example.com/v1
kind: Backup
metadata: {name: nightly, namespace: data}
---
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: agent, namespace: data}
spec:
  template:
    spec:
      tolerations: [{operator: Exists}]
      initContainers: [{name: a, image: 'example.com/a:1'}]
      containers: [{name: b, image: 'example.com/b:1'}, {name: c, image: 'example.com/a:1'}]
";

    #[test]
    fn an_object_comes_after_its_namespace_and_its_kind() {
        let objects = objects(ALL);
        let key = |at: usize| objects[at].key.as_str();
        let order: BTreeSet<_> =
            order(&objects).into_iter().map(|(later, earlier)| (key(later), key(earlier))).collect();
        let (backup, space) = ("Backup.example.com/data/nightly", "Namespace//data");
        let kind = "CustomResourceDefinition//backups.example.com";
        assert_eq!(order, [(backup, kind), (backup, space), ("DaemonSet/data/agent", space)].into());
    }

    #[test]
    fn images_of_all_containers_are_needed() {
        let pods: Vec<Pods> = objects(ALL).iter().map(pods).collect();
        let needed: Vec<&Pods> = pods.iter().filter(|pods| **pods != Pods::default()).collect();
        let images = ["example.com/a:1", "example.com/b:1"].map(str::to_owned).into();
        assert_eq!(needed, [&Pods { images, run_on_mains: true }]);
    }

    #[test]
    fn a_toleration_of_lost_nodes_does_not_bring_pods_to_mains() {
        let tolerant = |toleration: &str| {
            let text = ALL.replace("{operator: Exists}", toleration);
            objects(&text).iter().map(pods).any(|pods| pods.run_on_mains)
        };
        assert!(!tolerant("{key: node.kubernetes.io/unreachable, operator: Exists, tolerationSeconds: 20}"));
        assert!(tolerant("{key: node-role.kubernetes.io/control-plane, effect: NoSchedule}"));
        assert!(tolerant("{key: a, operator: Exists}, {operator: Exists}"));
    }
}
