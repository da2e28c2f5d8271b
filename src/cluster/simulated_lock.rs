//! The lock for simulated clusters without a `bundle.lock`. They install nothing, and only need names and versions.

use fmp_bundle::Manifest;
use fmp_core::{
    Digest, KubeVersion,
    bundle::{Entry, Lock},
    host_program,
    spec::Spec,
};
use miette::IntoDiagnostic;

/// The lock for Kubernetes 1.29.15. Simulated clusters store its digests, so they never change.
const USUAL: &str = include_str!("../../fixtures/bundle.lock");

/// The same for simulated clusters with backups, which have more programs.
const WITH_BACKUP: &str = include_str!("../../fixtures/bundle-backup.lock");

/// The size in bytes of a program that [`USUAL`] does not have.
const SIZE: u64 = 1000;

pub(crate) fn of(spec: &Spec) -> miette::Result<Lock> {
    let usual = for_kubernetes(Lock::parse(USUAL).into_diagnostic()?, spec.kubernetes)?;
    let Some(backups) = &spec.backup else { return Ok(usual) };
    let mut lock = Lock::parse(WITH_BACKUP).into_diagnostic()?;
    lock.merge(usual);
    if let Some(program) = lock.entry(host_program::NAME).filter(|_| backups.storage.is_some()).cloned() {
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
