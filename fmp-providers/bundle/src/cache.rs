//! The build cache, which finds the result of an earlier build by the digest of the build's inputs.

use fmp_core::{
    Digest,
    bundle::{Kind, Lock},
};

use crate::{
    manifest::{Release, Source},
    source::{self, BuildContext, SourceError},
    store::{Store, StoreError},
};

/// A number in the cache's key of every program and package. Increase this number if a change of this crate changes the result of
/// a source.
const RECIPE_VERSION: u32 = 1;

/// The number in the cache's key of every image. The number is 2 since images are OCI layouts.
const IMAGE_RECIPE_VERSION: u32 = 2;

/// Returns the digest of all data on which the result of `source` depends.
pub(crate) fn key(context: BuildContext<'_>, release: &Release, source: &Source) -> Result<Digest, SourceError> {
    let Release { name, version, kind, artifacts, sources: _ } = release;
    let inputs = source::inputs(context, source)?;
    let described = serde_json::to_string(source).expect("tables with text keys are JSON");
    let recipe = match kind {
        Kind::Binary | Kind::Package(_) => RECIPE_VERSION,
        Kind::Image(_) => IMAGE_RECIPE_VERSION,
    };
    Ok(Digest::of(format!("{recipe} {name} {version} {kind:?} {artifacts:?}\n{described}\n{inputs}")))
}

/// Returns the earlier result for `key`, if the store has all its files and none is damaged.
pub(crate) fn recall(store: &Store, key: Digest) -> Option<Lock> {
    let lock = Lock::parse(&store.note("inputs", key)?)
        .inspect_err(|error| tracing::warn!(%key, %error, "an entry of the build cache is damaged, building again"))
        .ok()?;
    let damage = store.verify(&lock);
    for damage in &damage {
        tracing::warn!("{damage}");
    }
    damage.is_empty().then_some(lock)
}

/// Stores `made` as the result for `key`.
pub(crate) fn remember(store: &Store, key: Digest, made: &Lock) -> Result<(), StoreError> {
    store.write("inputs", key, &made.render())
}
