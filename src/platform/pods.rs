//! Finds the images and the Secrets that the pods of manifests need.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    manifest::{
        self, CRD,
        pods::{containers, each_map, items},
    },
    resource::{Object, full_reference},
    tree::Tree,
};

/// What pods need.
#[derive(Debug, Default)]
pub(super) struct Needs {
    /// The full references of images, each with the objects that name it.
    pub(super) images: BTreeMap<String, BTreeSet<String>>,
    /// The images for which a kubelet asks the registry even if the node has them.
    pub(super) always_pulled: BTreeSet<String>,
    /// The images that a kubelet must not pull.
    pub(super) never_pulled: BTreeSet<String>,
    /// The Secrets that pods use, by name.
    pub(super) secrets: BTreeMap<String, SecretUse>,
    /// The Secrets for registries and for TLS, each with the objects that name it. Random values don't suit them.
    pub(super) credentials: BTreeMap<String, BTreeSet<String>>,
}

/// How pods use a Secret.
#[derive(Debug, Default)]
pub(super) struct SecretUse {
    /// The objects whose pods don't start without it.
    pub(super) users: BTreeSet<String>,
    /// The keys that these pods name.
    pub(super) keys: BTreeSet<String>,
    /// Whether a pod takes all keys. Then it may need keys that no manifest names.
    pub(super) is_taken_whole: bool,
}

impl Needs {
    pub(super) fn of(objects: &[Object]) -> Self {
        let mut needs = Self::default();
        for object in objects.iter().filter(|object| object.kind() != CRD) {
            let (tree, user) = (object.tree(), short_name(object));
            each_map(&tree, &mut |map| needs.add_pod(map, &user));
            for image in manifest::images_for_operator(object.kind(), &tree) {
                needs.add_image(image, &user);
            }
            if let Some(spec) = tree.get("spec").filter(|_| object.kind() == "Ingress") {
                needs.add_credentials(items(spec, "tls"), "secretName", &user);
            }
        }
        needs
    }

    /// Adds what `pod` needs, if it is the specification of a pod.
    fn add_pod(&mut self, pod: &Tree, user: &str) {
        let containers: Vec<&Tree> = containers(pod).collect();
        self.add_credentials(items(pod, "imagePullSecrets"), "name", user);
        for container in &containers {
            if let Some(name) = text(container, "image").filter(|name| !name.is_empty()) {
                let image = self.add_image(name, user);
                match text(container, "imagePullPolicy") {
                    Some("Never") => _ = self.never_pulled.insert(image),
                    Some("Always") => _ = self.always_pulled.insert(image),
                    None if image.ends_with(":latest") => _ = self.always_pulled.insert(image),
                    Some(_) | None => {}
                }
            }
            let single = items(container, "env").iter().filter_map(|each| each.at(["valueFrom", "secretKeyRef"]));
            let whole = items(container, "envFrom").iter().filter_map(|each| each.get("secretRef"));
            single.chain(whole).for_each(|reference| self.add_secret(reference, user));
        }
        for volume in items(pod, "volumes").iter().filter(|_| !containers.is_empty()) {
            let projected = volume.get("projected").map(|projected| items(projected, "sources")).unwrap_or_default();
            let references = projected.iter().chain([volume]).filter_map(|source| source.get("secret"));
            references.for_each(|reference| self.add_secret(reference, user));
        }
    }

    /// Adds an image, and returns its full reference.
    fn add_image(&mut self, name: &str, user: &str) -> String {
        let image = full_reference(name);
        self.images.entry(image.clone()).or_default().insert(user.to_owned());
        image
    }

    fn add_credentials(&mut self, references: &[Tree], key: &str, user: &str) {
        for name in references.iter().filter_map(|reference| text(reference, key)) {
            self.credentials.entry(name.to_owned()).or_default().insert(user.to_owned());
        }
    }

    fn add_secret(&mut self, reference: &Tree, user: &str) {
        let Some(name) = text(reference, "name").or_else(|| text(reference, "secretName")) else { return };
        let secret = self.secrets.entry(name.to_owned()).or_default();
        if reference.get("optional") == Some(&Tree::Bool(true)) {
            return;
        }
        let keys: Vec<&str> =
            items(reference, "items").iter().chain([reference]).filter_map(|each| text(each, "key")).collect();
        secret.is_taken_whole |= keys.is_empty();
        secret.keys.extend(keys.into_iter().map(str::to_owned));
        secret.users.insert(user.to_owned());
    }
}

/// `KIND/NAME`, as kubectl takes it.
pub(super) fn short_name(object: &Object) -> String {
    format!("{}/{}", object.kind(), object.name())
}

pub(super) fn text<'t>(tree: &'t Tree, key: &str) -> Option<&'t str> {
    tree.get(key)?.text()
}

pub(super) fn number(tree: &Tree, key: &str) -> Option<u16> {
    if let Tree::Whole(number) = tree.get(key)? { u16::try_from(*number).ok() } else { None }
}

/// The TCP ports of `object` if it is a Service, or else none.
pub(super) fn service_ports(object: &Object) -> Vec<u16> {
    if object.kind() != "Service" {
        return Vec::new();
    }
    let tree = object.tree();
    let ports = tree.get("spec").map(|spec| items(spec, "ports")).unwrap_or_default().iter();
    let tcp = ports.filter(|port| text(port, "protocol").is_none_or(|protocol| protocol == "TCP"));
    tcp.filter_map(|port| number(port, "port")).collect()
}
