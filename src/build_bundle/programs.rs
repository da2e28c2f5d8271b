//! Gets the programs that read manifests, such as helm. Only then is it known which images the cluster needs.

use std::collections::BTreeSet;

use fmp_bundle::{Selection, Tools, lock};
use fmp_core::{bundle::Lock, spec::Spec};
use miette::IntoDiagnostic as _;

use super::{Event, Options, bundle_description};
use crate::{ErrorKind, Files, Result, error::WithKind as _};

/// Reads `cluster.toml` like [`Files::read_spec`]. Programs that the manifests need and that the store lacks are built first, in the
/// versions of the lock. The lock stays as it is.
///
/// # Errors
/// The outer error says that a program can't be built, the inner one that a file has mistakes.
pub fn read_spec(files: &Files, options: &Options, events: &(dyn Fn(Event) + Sync)) -> Result<Result<Spec>> {
    build_and_read(files, options, events).kind(ErrorKind::Bundle)
}

fn build_and_read(files: &Files, options: &Options, events: &(dyn Fn(Event) + Sync)) -> Result<Result<Spec>> {
    let missing: BTreeSet<String> = files.missing_programs().map(str::to_owned).collect();
    let Some(machines) = files.read_spec_of_machines().ok().filter(|_| !missing.is_empty()) else {
        return Ok(files.read_spec());
    };
    let mut all = files.read_lock().unwrap_or_default();
    let locked: Lock =
        all.entries().filter(|entry| !options.update && missing.contains(entry.name.as_str())).cloned().collect();
    let selection = Selection { prefer: &options.prefer, without: &[], locked: Some(&locked) };
    let description = bundle_description(files, options.manifest.as_deref(), Some(&machines))?;
    let manifest = description.select(&selection, &|_| Some(missing.clone())).map_err(miette::Report::new)?.manifest;
    let (progress, transfers) =
        (|progress| events(Event::Progress(progress)), |transfer| events(Event::Transfer(transfer)));
    let built = fmp_bundle::build_with(
        &files.open_store()?,
        &Tools::default(),
        &manifest,
        Some(&locked),
        &progress,
        &transfers,
    );
    all.merge(built.map_err(miette::Report::new)?);
    let (folder, mut files) = (tempfile::tempdir().into_diagnostic()?, files.clone());
    lock::write(files.lock.insert(folder.path().join("bundle.lock")), &all).map_err(miette::Report::new)?;
    Ok(files.read_spec())
}
