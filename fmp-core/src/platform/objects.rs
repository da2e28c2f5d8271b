//! The objects of the platform: those in the archive, and those that FMP makes from the settings in `cluster.toml`.
//!
//! Manifests contain marks in place of secrets. When FMP applies an object, it replaces a [`FILE`] mark by the content
//! of a file on the operator's computer. The host replaces a [`RANDOM`] mark by the value that the API already has for
//! this key, or else by new random content.

use std::{collections::BTreeMap, net::Ipv4Addr};

use super::{FileBeside, Platform, Server, ServerHost};
use crate::{resource::Object, tree::Tree};

/// The name of the `ConfigMap` with the installation identifier.
pub const INSTALLATION: &str = "fmp-installation";

/// The beginning of a mark that stands for the content of a file. The file's digest follows.
pub const FILE: &str = "@file ";

/// The beginning of a mark that stands for random content. The key in the Secret follows.
pub const RANDOM: &str = "@random ";

/// The character that ends a mark.
pub const CONTENT_END: char = '@';

/// The name of the Secret with the domain's certificate.
pub const TLS_SECRET: &str = "fmp-tls";

/// The name of the Secret with the licence.
pub const LICENCE_SECRET: &str = "fmp-licence";

/// The key under which the Secret contains the licence.
pub const LICENCE_KEY: &str = "licence.prm";

/// The keys under which the Secret contains the domain's certificate and its key.
pub const TLS_KEYS: [&str; 2] = ["tls.crt", "tls.key"];

/// The name of the Ingress that leads to the platform's entrance.
pub const INGRESS: &str = "fmp";

/// All objects of the platform, sorted by key.
pub(super) fn all(platform: &Platform) -> Vec<Object> {
    let archive = &platform.archive;
    let databases = platform.own_databases().flat_map(|(_, set)| &set.objects);
    let mut all: Vec<Object> =
        archive.objects.iter().chain(databases).cloned().chain(objects_added_by_fmp(platform)).collect();
    let space = namespace(&archive.namespace);
    // The archive may itself contain the namespace, for example to set labels.
    if !all.iter().any(|object| object.key == space.key) {
        all.push(space);
    }
    all.sort_by(|one, other| one.key.cmp(&other.key));
    all
}

/// The objects that FMP adds to those of the archive, without the namespace.
fn objects_added_by_fmp(platform: &Platform) -> Vec<Object> {
    let archive = &platform.archive;
    let space = archive.namespace.as_str();
    let mut objects = vec![installation(platform)];
    objects.extend(archive.secrets.iter().map(|(name, keys)| random_secret(space, name, keys)));
    objects.extend(
        platform.licence.iter().map(|file| file_secret(space, LICENCE_SECRET, "Opaque", [(LICENCE_KEY, file)])),
    );
    objects.extend(platform.tls.iter().map(|tls| {
        file_secret(space, TLS_SECRET, "kubernetes.io/tls", [(TLS_KEYS[0], &tls.certificate), (TLS_KEYS[1], &tls.key)])
    }));
    objects.extend(ingress(platform));
    for (name, server) in &platform.external {
        if let Some(set) = archive.databases.get(name) {
            objects.extend(external_service_objects(space, &set.service, set.port, server));
        }
    }
    objects
}

fn text(text: impl Into<String>) -> Tree {
    Tree::Text(text.into())
}

fn map<const N: usize>(entries: [(&str, Tree); N]) -> Tree {
    Tree::Map(entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
}

/// A Kubernetes object in the namespace `space`. `parts` are its fields besides version, kind and metadata.
fn object<const N: usize>(version: &str, kind: &str, space: &str, name: &str, parts: [(&str, Tree); N]) -> Object {
    let metadata = map([("name", text(name)), ("namespace", text(space))]);
    let head = [("apiVersion", text(version)), ("kind", text(kind)), ("metadata", metadata)];
    let all = head.into_iter().chain(parts).map(|(key, value)| (key.to_owned(), value));
    Object::new(kind, space, name, Tree::Map(all.collect()).lines())
}

fn namespace(name: &str) -> Object {
    let manifest =
        map([("apiVersion", text("v1")), ("kind", text("Namespace")), ("metadata", map([("name", text(name))]))]);
    Object::new("Namespace", "", name, manifest.lines())
}

/// Whether `object` is the `ConfigMap` with the installation identifier.
pub fn is_installation(object: &Object) -> bool {
    object.kind() == "ConfigMap" && object.name() == INSTALLATION
}

fn installation(platform: &Platform) -> Object {
    let mut data = BTreeMap::from([
        ("identifier".to_owned(), text(&platform.installation)),
        ("version".to_owned(), text(&platform.archive.version)),
    ]);
    data.extend(platform.domain.iter().map(|domain| ("domain".to_owned(), text(domain))));
    object("v1", "ConfigMap", &platform.archive.namespace, INSTALLATION, [("data", Tree::Map(data))])
}

fn secret(space: &str, name: &str, kind: &str, data: BTreeMap<String, Tree>) -> Object {
    object("v1", "Secret", space, name, [("type", text(kind)), ("data", Tree::Map(data))])
}

fn random_secret(space: &str, name: &str, keys: &[String]) -> Object {
    let mark = |key: &String| (key.clone(), text(format!("{RANDOM}{key}{CONTENT_END}")));
    secret(space, name, "Opaque", keys.iter().map(mark).collect())
}

fn file_secret<'a>(
    space: &str,
    name: &str,
    kind: &str,
    files: impl IntoIterator<Item = (&'a str, &'a FileBeside)>,
) -> Object {
    let mark = |(key, file): (&str, &FileBeside)| {
        let mark = format!("{FILE}{}{CONTENT_END}", file.digest);
        (key.to_owned(), text(mark))
    };
    secret(space, name, kind, files.into_iter().map(mark).collect())
}

/// The Ingress that leads requests for the domain to the platform. `None` without a domain or an entrance in the
/// archive.
fn ingress(platform: &Platform) -> Option<Object> {
    let (domain, entrance) = (platform.domain.as_ref()?, platform.archive.entrance.as_ref()?);
    let port = map([("number", Tree::Whole(entrance.port.into()))]);
    let backend = map([("service", map([("name", text(&entrance.service)), ("port", port)]))]);
    let path = map([("path", text("/")), ("pathType", text("Prefix")), ("backend", backend)]);
    let rule = map([("host", text(domain)), ("http", map([("paths", Tree::List(vec![path]))]))]);
    let mut spec = BTreeMap::from([("rules".to_owned(), Tree::List(vec![rule]))]);
    if platform.tls.is_some() {
        let hosts = Tree::List(vec![text(domain)]);
        let tls = map([("hosts", hosts), ("secretName", text(TLS_SECRET))]);
        spec.insert("tls".to_owned(), Tree::List(vec![tls]));
    }
    let space = &platform.archive.namespace;
    Some(object("networking.k8s.io/v1", "Ingress", space, INGRESS, [("spec", Tree::Map(spec))]))
}

/// The label of an `EndpointSlice` with the name of its Service. [`MANAGED_BY_LABEL`] is the label with the program
/// that manages the slice
/// ([EndpointSlices](https://kubernetes.io/docs/concepts/services-networking/endpoint-slices/#management)).
const SERVICE_NAME_LABEL: &str = "kubernetes.io/service-name";
const MANAGED_BY_LABEL: &str = "endpointslice.kubernetes.io/managed-by";

/// The objects of a Service that leads to a server outside the cluster. The Service refers to the server by its DNS
/// name, which has no port, or by its address.
fn external_service_objects(space: &str, service: &str, port: u16, server: &Server) -> Vec<Object> {
    match &server.host {
        ServerHost::Name(name) => {
            let spec = map([("type", text("ExternalName")), ("externalName", text(name))]);
            vec![object("v1", "Service", space, service, [("spec", spec)])]
        }
        ServerHost::Address(address) => {
            let ports = [("port", Tree::Whole(port.into())), ("targetPort", Tree::Whole(server.port.into()))];
            // No pod has this label. A Service without a selector would keep the addresses of pods that ran in the
            // cluster before.
            let selector = map([("fmp.io/elsewhere", text(service))]);
            let spec = map([("ports", Tree::List(vec![map(ports)])), ("selector", selector)]);
            vec![
                endpoint_slice(space, service, *address, server.port),
                object("v1", "Service", space, service, [("spec", spec)]),
            ]
        }
    }
}

fn endpoint_slice(space: &str, service: &str, address: Ipv4Addr, port: u16) -> Object {
    let name = format!("{service}-elsewhere");
    let labels = map([(SERVICE_NAME_LABEL, text(service)), (MANAGED_BY_LABEL, text("fmp"))]);
    let metadata = map([("name", text(&name)), ("namespace", text(space)), ("labels", labels)]);
    let endpoint = map([("addresses", Tree::List(vec![text(address.to_string())]))]);
    let manifest = map([
        ("apiVersion", text("discovery.k8s.io/v1")),
        ("kind", text("EndpointSlice")),
        ("metadata", metadata),
        ("addressType", text("IPv4")),
        ("endpoints", Tree::List(vec![endpoint])),
        ("ports", Tree::List(vec![map([("port", Tree::Whole(port.into()))])])),
    ]);
    Object::new("EndpointSlice", space, &name, manifest.lines())
}
