//! `file`: uses files that a person has put on this computer.

use std::{collections::BTreeMap, fmt::Write as _, path::PathBuf};

use fmp_core::bundle::ArtifactName;

use super::{BuildContext, Files, SourceError};
use crate::{hash::digest_of, manifest::Archived};

/// Returns the digests of the files. If a file has changed, its digest differs, and the new file is stored.
pub(super) fn inputs(
    context: BuildContext<'_>,
    files: &BTreeMap<ArtifactName, PathBuf>,
) -> Result<String, SourceError> {
    let mut text = String::new();
    for path in make(context, files).values() {
        let digest = digest_of(path).map_err(SourceError::file(path))?;
        writeln!(text, "{digest}").expect("writing to a String can't fail");
    }
    Ok(text)
}

/// Returns the path of an image file in the platform's archive. Fails if the file's digest differs from the digest in the
/// archive's list.
pub(super) fn archived(context: BuildContext<'_>, archived: &Archived) -> Result<PathBuf, SourceError> {
    let path = context.folder.join(&archived.file);
    let (wanted, found) = (archived.digest, digest_of(&path).map_err(SourceError::file(&path))?);
    if found == wanted { Ok(path) } else { Err(SourceError::Archived { path: path.into(), wanted, found }) }
}

pub(super) fn make(context: BuildContext<'_>, files: &BTreeMap<ArtifactName, PathBuf>) -> Files {
    files.iter().map(|(name, path)| (name.clone(), context.folder.join(path))).collect()
}
