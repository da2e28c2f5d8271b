//! `url`: downloads release files.
//!
//! A file must have its digest in `bundle.toml`, or else the digest that its project publishes. If there is neither, the first
//! build trusts the connection to the server. Every later build must give the same content as the lock.

use std::{
    collections::BTreeMap,
    fs::File,
    io,
    path::{Path, PathBuf},
};

use flate2::read::GzDecoder;
use fmp_core::bundle::{ArtifactName, Kind};

use super::{BuildContext, Files, SourceError, registry, sums};
use crate::{download::DownloadRequest, hash::digest_of, manifest::Download, tool};

pub(super) fn make(
    context: BuildContext<'_>,
    kind: &Kind,
    downloads: &BTreeMap<ArtifactName, Download>,
    scratch: &Path,
) -> Result<Files, SourceError> {
    // Several artifacts may be members of one archive, which is downloaded only once.
    let mut archives: BTreeMap<&str, PathBuf> = BTreeMap::new();
    let mut files = Files::new();
    for (name, download) in downloads {
        if let (Some(image), Some(member)) = (download.url.strip_prefix(registry::SCHEME), &download.member) {
            let layers = registry::layers(context, image, download, &scratch.join(format!("{name}.layers")))?;
            files.insert(name.clone(), unpack(&download.url, &layers, member, scratch.join(name.as_str()))?);
            continue;
        }
        let archive = match archives.get(download.url.as_str()) {
            Some(archive) => archive.clone(),
            None => fetch(context, kind, download, scratch.join(format!("download-{}", archives.len())))?,
        };
        archives.insert(&download.url, archive.clone());
        let file = match &download.member {
            None => archive,
            Some(member) => unpack(&download.url, &[archive], member, scratch.join(name.as_str()))?,
        };
        files.insert(name.clone(), file);
    }
    Ok(files)
}

/// Downloads a file to `path`, and checks its digest.
fn fetch(context: BuildContext<'_>, kind: &Kind, download: &Download, path: PathBuf) -> Result<PathBuf, SourceError> {
    let Download { url, sha256, .. } = download;
    if let (Kind::Image(reference), Some(from)) = (kind, url.strip_prefix(registry::SCHEME)) {
        return registry::pull(context, reference, from, download, &path).map(|()| path);
    }
    match context.tools.curl_replacement() {
        Some(curl) => {
            let failed = |error| SourceError::Fetch { url: url.clone(), source: Box::new(error) };
            tool::curl(curl, url, &path).map_err(failed)?;
        }
        None => context.download(DownloadRequest { url, known: *sha256, bytes: None, token: None }, &path)?,
    }
    let found = digest_of(&path).map_err(SourceError::file(&path))?;
    match download.sha256 {
        Some(wanted) if wanted != found => Err(SourceError::Download { url: download.url.clone(), wanted, found }),
        Some(_) => Ok(path),
        None => sums::check(context, download, found, &path).map(|()| path),
    }
}

/// Copies the file `member` to `path`, from the first `tar.gz` that has it. Only `path` is written, whatever paths the archives
/// contain.
fn unpack(url: &str, archives: &[PathBuf], member: &str, path: PathBuf) -> Result<PathBuf, SourceError> {
    let bare = |path: &Path| path.strip_prefix(".").map_or_else(|_| path.to_owned(), Path::to_owned);
    let wanted = bare(Path::new(member));
    let find = |archive: &Path| -> io::Result<bool> {
        for entry in tar::Archive::new(GzDecoder::new(File::open(archive)?)).entries()? {
            let mut entry = entry?;
            if entry.header().entry_type().is_file() && bare(&entry.path()?) == wanted {
                io::copy(&mut entry, &mut File::create(&path)?)?;
                return Ok(true);
            }
        }
        Ok(false)
    };
    for archive in archives {
        if find(archive).map_err(SourceError::file(archive))? {
            return Ok(path);
        }
    }
    Err(SourceError::Member { url: url.to_owned(), member: member.to_owned() })
}
