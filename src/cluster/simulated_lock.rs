//! The lock for simulated clusters without a `bundle.lock`. They install nothing, and only need names and versions.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

use fmp_bundle::Manifest;
use fmp_core::{
    Digest, KubeVersion,
    bundle::{ArtifactName, Entry, Kind, Lock, SourceKind},
    host_program,
    observed::NodeSeen,
    role::{self, LowerError},
    spec::{ImageSource, Spec},
    upgrade::artifacts_through,
};
use miette::IntoDiagnostic;
use serde::Deserialize;

/// The lock for Kubernetes 1.29.15. Simulated clusters store its digests, so they never change.
const USUAL: &str = include_str!("simulated_locks/usual.lock");

/// The same for simulated clusters with backups, which have more programs.
const WITH_BACKUP: &str = include_str!("simulated_locks/with-backup.lock");

/// The size in bytes of a program that [`USUAL`] does not have.
const SIZE: u64 = 1000;

/// The lock for the cluster whose simulated state is in the file `state`.
pub(crate) fn of(spec: &Spec, state: &Path) -> miette::Result<Lock> {
    for_kubelets(spec, &versions_of_kubelets(state).unwrap_or_default())
}

/// The lock for a cluster whose kubelets have the versions `stops`.
pub(super) fn for_kubelets(spec: &Spec, stops: &BTreeSet<KubeVersion>) -> miette::Result<Lock> {
    let lock = with_components(of_version(spec)?, spec)?;
    if stops.first().is_none_or(|from| from.minor + 1 >= spec.kubernetes.minor) {
        return Ok(lock);
    }
    let earlier = |(version, names): (KubeVersion, Vec<&str>)| {
        let mut whole = for_kubernetes(Lock::parse(USUAL).into_diagnostic()?, version)?;
        add_manifests_of_images(&mut whole, spec);
        Ok((version, names.iter().filter_map(|name| whole.entry(name).cloned()).collect()))
    };
    let earlier: miette::Result<Vec<_>> = artifacts_through(stops, spec.kubernetes).into_iter().map(earlier).collect();
    Ok(lock.with_earlier(earlier?))
}

/// The versions of the kubelets in a simulated cluster. An upgrade with several hops begins at the oldest.
fn versions_of_kubelets(state: &Path) -> Option<BTreeSet<KubeVersion>> {
    #[derive(Deserialize)]
    struct World {
        nodes: BTreeMap<String, NodeSeen>,
    }
    let World { nodes } = serde_json::from_slice(&fs::read(state).ok()?).ok()?;
    Some(nodes.values().filter_map(|node| node.kubelet_version.parse().ok()).collect())
}

/// Adds what the components and the platform of `spec` need besides. Entries that `lock` has keep their digests.
fn with_components(mut lock: Lock, spec: &Spec) -> miette::Result<Lock> {
    let invented = |name: &ArtifactName, version: String, kind| {
        let digest = Digest::of(format!("{name} {version}"));
        Entry { name: name.clone(), version, digest, size: SIZE, kind, source: SourceKind::File, manifest: None }
    };
    for image in spec.platform.iter().flat_map(|platform| platform.archive.images.values()) {
        lock.insert(invented(&image.artifact, image.version(), Kind::Image(image.reference.clone())));
    }
    // One node of each role needs the same as all of them.
    let (mut small, mut roles) = (spec.clone(), BTreeSet::new());
    small.nodes.retain(|_, node| roles.insert(node.role));
    loop {
        add_manifests_of_images(&mut lock, spec);
        let Err(LowerError::Missing { name }) = role::questions_graph(&small, &lock) else { return Ok(lock) };
        let shipped = Manifest::shipped().for_kubernetes(spec.kubernetes)?.outline();
        let Some(entry) = shipped.entry(&name).filter(|_| lock.entry(&name).is_none()) else { return Ok(lock) };
        lock.insert(invented(&entry.name, entry.version.clone(), entry.kind.clone()));
    }
}

/// Nodes that pull an image know it by the digest of its manifest.
fn add_manifests_of_images(lock: &mut Lock, spec: &Spec) {
    if spec.images != ImageSource::Bundle {
        let images = lock.entries().filter(|entry| matches!(entry.kind, Kind::Image(_)) && entry.manifest.is_none());
        lock.merge(images.map(|image| Entry { manifest: Some(image.digest), ..image.clone() }).collect());
    }
}

fn of_version(spec: &Spec) -> miette::Result<Lock> {
    let usual = for_kubernetes(Lock::parse(USUAL).into_diagnostic()?, spec.kubernetes)?;
    let Some(backups) = &spec.backup else { return Ok(usual) };
    let mut lock = Lock::parse(WITH_BACKUP).into_diagnostic()?;
    lock.merge(usual);
    let needs_newest = backups.storage.is_some() || spec.enforces_policies;
    if let Some(program) = lock.entry(host_program::NAME).filter(|_| needs_newest).cloned() {
        lock.insert(Entry { version: host_program::VERSION.to_string(), ..program });
    }
    Ok(lock)
}

/// Replaces those entries that a real bundle for this version of Kubernetes has in another release.
fn for_kubernetes(mut lock: Lock, version: KubeVersion) -> miette::Result<Lock> {
    if lock.kubernetes() == Some(version) {
        return Ok(lock);
    }
    let shipped = Manifest::shipped();
    let (usual, wanted) = (shipped.outline(), shipped.for_kubernetes(version)?.outline());
    let is_later = usual.kubernetes().is_some_and(|usual| version.minor > usual.minor);
    for entry in wanted.entries() {
        // Some releases in `USUAL` are older than those of today's bundle, and too old for a later Kubernetes.
        let is_old = is_later && lock.entry(entry.name.as_str()).is_some_and(|own| own.version != entry.version);
        if !is_old && usual.entry(entry.name.as_str()) == Some(entry) {
            continue;
        }
        let digest = Digest::of(format!("{} {}", entry.name, entry.version));
        let size = lock.entry(entry.name.as_str()).map_or(SIZE, |usual| usual.size);
        lock.insert(Entry { digest, size, ..entry.clone() });
    }
    Ok(lock)
}
