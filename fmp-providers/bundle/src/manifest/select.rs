//! Selects the releases of a build and their sources.
//!
//! [`Manifest::select`] is the only way from a `bundle.toml` to the releases of a build. `fmp bundle build` and the scripts of
//! this repository use it.

use std::collections::BTreeSet;

use fmp_core::bundle::{Lock, SourceKind};

use super::{Kept, Manifest, ManifestError};
use crate::download::DownloadError;

/// The user's options for a build.
#[derive(Debug, Clone, Copy, Default)]
pub struct Selection<'a> {
    /// The kinds of sources to prefer, the most preferred first. If the list is empty, release files are downloaded. If the
    /// server of a release does not answer, the release uses another source.
    pub prefer: &'a [SourceKind],
    /// The names of releases to leave out, with the images made from them.
    pub without: &'a [String],
    /// An earlier lock, whose versions and sources are kept.
    pub locked: Option<&'a Lock>,
}

/// The releases that a build will make, and why other releases are left out.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Selected {
    /// The manifest with the selected releases and sources.
    pub manifest: Manifest,
    /// The releases for which the earlier lock has another version or source than `bundle.toml`.
    pub kept: Vec<Kept>,
    /// The names of releases that are left out because they are not needed.
    pub unneeded: Vec<String>,
    /// The servers that do not answer. Their releases are made from another source if they have one.
    pub silent: Vec<String>,
}

/// Why no releases could be selected.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
#[non_exhaustive]
pub enum SelectError {
    /// `bundle.toml` does not fit the selection or the earlier lock.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Manifest(#[from] ManifestError),
    /// The certificates of this computer can't be read, so FMP can't ask a server.
    #[error(transparent)]
    Certificates(#[from] DownloadError),
}

impl Manifest {
    /// Selects the releases of a build and their sources.
    ///
    /// `needed` returns the names of the programs and images that are needed, or `None` if all are needed. Artifacts in an
    /// earlier lock are always made again, so that the new lock also has them. A program of FMP itself that the earlier lock lacks
    /// is left out: clusters work without it, and filling the store of another computer must not change the lock.
    ///
    /// # Errors
    /// [`SelectError`].
    pub fn select(
        self,
        selection: &Selection<'_>,
        needed: &dyn Fn(&Self) -> Option<BTreeSet<String>>,
    ) -> Result<Selected, SelectError> {
        let Selection { prefer, without, locked } = *selection;
        let mut manifest =
            prefer.iter().rev().fold(self, |manifest, kind| manifest.preferring(*kind)).without(without)?;
        let mut kept = Vec::new();
        if let Some(locked) = locked {
            (manifest, kept) = manifest.following(locked)?;
            let new_programs = manifest.own_programs_missing_in(locked);
            manifest = manifest.without(&new_programs)?;
        }
        // Which releases are needed depends on the servers that answer: if a registry does not answer, an image may be made from a
        // program, and the server of that program is asked next.
        let unneeded = loop {
            let unneeded = needed(&manifest).map_or_else(Vec::new, |needed| {
                let locked = locked.into_iter().flat_map(Lock::entries).map(|entry| entry.name.as_str());
                manifest.unneeded(&needed.iter().map(String::as_str).chain(locked).collect())
            });
            if !prefer.is_empty() || !manifest.find_silent_servers(&unneeded)? {
                break unneeded;
            }
        };
        manifest = manifest.without(&unneeded)?;
        let silent = manifest.unreachable.iter().cloned().collect();
        Ok(Selected { manifest, kept, unneeded, silent })
    }
}
