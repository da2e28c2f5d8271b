//! Finds the paths from which helm or kustomize would render a folder.

use std::{
    collections::BTreeSet,
    path::{self, Component, Path, PathBuf},
};

use fmp_core::manifest::kustomization;
use miette::{IntoDiagnostic as _, miette};

use super::{
    read,
    rendered::{KUSTOMIZATIONS, Package},
};

/// Calls `check` for the chart or kustomization in `folder`, and for all that kustomizations name, before it is read. Refuses remote
/// sources.
pub(crate) fn check_sources(folder: &Path, mut check: impl FnMut(&Path) -> miette::Result<()>) -> miette::Result<()> {
    if Package::in_folder(folder).is_none() {
        return Ok(());
    }
    let (mut paths, mut seen) = (vec![cleaned(&path::absolute(folder).into_diagnostic()?)], BTreeSet::new());
    while let Some(path) = paths.pop() {
        check(&path)?;
        let Some(real) = path.canonicalize().ok().filter(|real| seen.insert(real.clone())) else { continue };
        for file in KUSTOMIZATIONS.iter().map(|name| real.join(name)).filter(|file| file.is_file()) {
            let sources = kustomization::sources(&read(&file)?)
                .map_err(|why| miette!("the paths in {} can't be checked: {why}", file.display()))?;
            if sources.iter().any(|source| kustomization::is_remote(source)) {
                // The URL is not shown, since it may have a password.
                let help = "copy its files into the repository, and name them by their path";
                return Err(miette!(help = help, "{} names a URL", file.display()));
            }
            paths.extend(sources.iter().map(|source| cleaned(&real.join(source))));
        }
    }
    Ok(())
}

/// An absolute path as programs in Go read it: `..` removes the name before it, even that of a link.
fn cleaned(path: &Path) -> PathBuf {
    let mut clean = PathBuf::new();
    for part in path.components() {
        if part == Component::ParentDir {
            clean.pop();
        } else {
            clean.push(part);
        }
    }
    clean
}
