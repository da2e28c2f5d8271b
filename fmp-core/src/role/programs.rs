//! The programs and images of the bundle that a cluster needs, and the programs' paths on hosts.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    error::LowerError,
    minor::Minor,
    paths::{self, key},
    recipe::Recipe,
};
use crate::{
    Digest,
    bundle::{Entry, Kind, Lock},
    host_program, network_policies, renewal,
    resource::{Artifact, Authority, Image, Way},
    spec::{ImageSource, NetworkMode, Role, Spec},
};

/// The programs that only main nodes need.
pub(super) const MAIN: [&str; 7] =
    ["etcd", "etcdctl", "etcdutl", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl"];

/// The programs that every Kubernetes node needs.
pub(super) const NODE: [&str; 5] = ["containerd", "containerd-shim-runc-v2", "ctr", "kube-proxy", "kubelet"];

/// The programs for every Kubernetes node that the bundle may lack. Up to Kubernetes 1.29 runc can come from the
/// operating system, only people use crictl, and the work of `fmp-host` can also be done by scripts and kubectl.
pub(super) const OPTIONAL: [&str; 3] = ["crictl", host_program::NAME, "runc"];

/// The plug-ins of the pod network. The container runtime expects all of them in one directory.
pub(super) const CNI: [&str; 4] = ["bridge", "host-local", "loopback", "portmap"];

/// The name of the program that connects the pod network.
pub(super) const FLANNELD: &str = "flanneld";

/// The name of the registry program, which serves the images in the image storage.
pub(super) const REGISTRY: &str = "registry";

/// The programs whose version must be the version of Kubernetes in `cluster.toml`.
const KUBERNETES: [&str; 6] =
    ["kube-apiserver", "kube-controller-manager", "kube-proxy", "kube-scheduler", "kubectl", "kubelet"];

/// The name of the program that encrypts backups.
pub(super) const AGE: &str = "age";

/// The name of the pause image in the bundle. Its container holds the namespaces of a pod.
pub(super) const PAUSE_IMAGE: &str = "pause-image";

/// The programs of the bundle that the cluster needs.
#[derive(Debug, Clone)]
pub(super) struct Programs {
    artifacts: BTreeMap<&'static str, Artifact>,
    /// The pause image, which every pod needs.
    pub(super) pause: Image,
    /// The directory with the plug-ins of the pod network. `None` if the user installs the pod network.
    pub(super) cni: Option<String>,
    /// Whether the bundle has an `fmp-host` that can renew certificates.
    can_renew: bool,
}

impl Programs {
    /// Finds the needed programs in the bundle.
    ///
    /// # Errors
    /// If a program is missing, or is from another version of Kubernetes than `cluster.toml` names.
    pub(super) fn read(spec: &Spec, minor: &Minor, lock: &Lock) -> Result<Self, LowerError> {
        let mut artifacts = BTreeMap::new();
        for name in MAIN.into_iter().chain(NODE) {
            artifacts.insert(name, artifact_in_store(name, binary(lock, name, spec)?));
        }
        for name in OPTIONAL {
            if lock.entry(name).is_some() || (name == "runc" && minor.has_bundled_runc) {
                artifacts.insert(name, artifact_in_store(name, binary(lock, name, spec)?));
            }
        }
        match &spec.images {
            ImageSource::Bundle | ImageSource::Registry(_) => {}
            ImageSource::Storage => {
                artifacts.insert(REGISTRY, artifact_in_store(REGISTRY, binary(lock, REGISTRY, spec)?));
            }
        }
        if let Some(backups) = &spec.backup {
            artifacts.insert(AGE, artifact_in_store(AGE, binary(lock, AGE, spec)?));
            let needed = if backups.storage.is_some() {
                host_program::backup::STORING_SINCE
            } else {
                host_program::backup::SINCE
            };
            check_host_program(binary(lock, host_program::NAME, spec)?, needed)?;
        }
        if spec.enforces_policies {
            let name = network_policies::PROGRAM;
            artifacts.insert(name, artifact_in_store(name, binary(lock, name, spec)?));
            check_host_program(binary(lock, host_program::NAME, spec)?, network_policies::HOST_PROGRAM_SINCE)?;
        }
        let cni = match spec.network.mode {
            NetworkMode::External => None,
            NetworkMode::Routed | NetworkMode::Flannel => {
                artifacts.insert(FLANNELD, artifact_in_store(FLANNELD, binary(lock, FLANNELD, spec)?));
                let plugins: Vec<_> = (CNI.into_iter())
                    .map(|name| Ok((name, binary(lock, name, spec)?)))
                    .collect::<Result<_, LowerError>>()?;
                let directory = plugin_directory(&plugins);
                for (name, entry) in plugins {
                    artifacts.insert(name, artifact(name, entry, format!("{directory}/{name}")));
                }
                Some(directory)
            }
        };
        let can_renew = renewal::is_in_bundle(lock);
        let is_later = |first| spec.authorities(first).signer != first;
        if can_renew && Authority::FIRST.into_iter().any(is_later) {
            check_host_program(binary(lock, host_program::NAME, spec)?, renewal::LATER_AUTHORITIES_SINCE)?;
        }
        Ok(Self { artifacts, pause: image(lock, PAUSE_IMAGE)?, cni, can_renew })
    }

    /// The program `name`, if the bundle has it and the cluster needs it.
    pub(super) fn find(&self, name: &str) -> Option<&Artifact> {
        self.artifacts.get(name)
    }

    /// The path of the program `fmp-host` on hosts, if the bundle has one that can renew certificates.
    pub(super) fn renewing(&self) -> Option<&str> {
        self.find(host_program::NAME).filter(|_| self.can_renew).map(|program| &*program.path)
    }

    /// All programs that nodes of `role` need.
    pub(super) fn of(&self, role: Role) -> impl Iterator<Item = &Artifact> {
        let is_needed = move |name: &str| match role {
            Role::Main => name != REGISTRY,
            Role::Work => name != REGISTRY && name != AGE && !MAIN.contains(&name),
            Role::Images => name == REGISTRY || name == host_program::NAME,
        };
        self.artifacts.iter().filter(move |(name, _)| is_needed(name)).map(|(_, artifact)| artifact)
    }

    /// Makes the part `dependent` come after the program `fmp-host`, if the bundle has it. Steps for this part or after it use
    /// the program.
    pub(super) fn add_order_after_host_program(&self, recipe: &mut Recipe<'_>, dependent: &str) {
        if self.find(host_program::NAME).is_some() {
            recipe.needs(dependent, &key::artifact(host_program::NAME));
        }
    }

    /// The path of the program `name` on hosts.
    ///
    /// # Panics
    /// If [`read`](Self::read) did not look for the program, which is a bug.
    pub(super) fn path(&self, name: &str) -> &str {
        &self.find(name).unwrap_or_else(|| panic!("`{name}` was not looked up in the bundle")).path
    }
}

fn binary<'a>(lock: &'a Lock, name: &str, spec: &Spec) -> Result<&'a Entry, LowerError> {
    let missing = || LowerError::Missing { name: name.to_owned() };
    let entry = lock.entry(name).filter(|entry| entry.kind == Kind::Binary).ok_or_else(missing)?;
    let wanted = if NODE.contains(&name) { spec.kubelet_version() } else { spec.kubernetes };
    if KUBERNETES.contains(&name) && entry.version.parse() != Ok(wanted) {
        return Err(LowerError::Version { name: name.to_owned(), locked: entry.version.clone(), wanted });
    }
    Ok(entry)
}

/// Refuses a program `fmp-host` whose version is older than `needed`.
fn check_host_program(entry: &Entry, needed: u32) -> Result<(), LowerError> {
    match entry.version.parse::<u32>() {
        Ok(locked) if locked < needed => Err(LowerError::HostProgram { locked, needed }),
        // A program from another source may have another version.
        Ok(_) | Err(_) => Ok(()),
    }
}

/// An image of the bundle, by its name in the bundle.
///
/// # Errors
/// If the bundle has no image with this name.
pub(super) fn image(lock: &Lock, name: &str) -> Result<Image, LowerError> {
    let missing = || LowerError::Missing { name: name.to_owned() };
    let entry = lock.entry(name).ok_or_else(missing)?;
    match &entry.kind {
        Kind::Image(reference) => {
            let (archive, bytes) = (entry.digest, entry.size);
            Ok(Image {
                reference: reference.as_str().into(),
                archive,
                bytes,
                way: Way::Import { manifest: entry.manifest },
            })
        }
        Kind::Binary | Kind::Package(_) => Err(missing()),
    }
}

fn artifact_in_store(name: &str, entry: &Entry) -> Artifact {
    let version = entry.version.parse().ok().filter(|_| KUBERNETES.contains(&name));
    let path = match version {
        Some(version) => paths::kubernetes_path(&entry.digest, version, name),
        None => paths::store_path(&entry.digest, name),
    };
    artifact(name, entry, path)
}

fn artifact(name: &str, entry: &Entry, path: impl Into<Arc<str>>) -> Artifact {
    Artifact { name: name.into(), digest: entry.digest, bytes: entry.size, path: path.into() }
}

/// The directory in which all plug-ins are installed. Its name changes when any of the plug-ins changes.
fn plugin_directory(plugins: &[(&str, &Entry)]) -> String {
    let all: Vec<String> = plugins.iter().map(|(name, entry)| format!("{name} {}", entry.digest)).collect();
    format!("{}/cni-{}", paths::STORE, Digest::of(all.join("\n")).short())
}
