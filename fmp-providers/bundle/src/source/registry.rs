//! Pulls images from a registry, for addresses such as `oci://registry.k8s.io/pause:3.9` under `url`.
//!
//! This module implements the pull part of the [distribution
//! specification](https://github.com/opencontainers/distribution-spec/blob/v1.1.0/spec.md#pull) for public images: it has no
//! credentials. Everything that has a digest is compared with this digest. The module takes the image for Linux on x86-64 and
//! writes this image as an OCI layout.

use std::path::{Path, PathBuf};

use fmp_core::{
    Digest,
    resource::{ImageName, full_reference},
};

use super::{
    BuildContext, SourceError,
    oci::{self, FileRange, Pulled},
};
use crate::{
    download::{DownloadError, DownloadRequest, RegistryToken},
    manifest::Download,
};

/// The beginning of every address of an image.
pub(super) const SCHEME: &str = "oci://";

/// The media types of indexes and manifests.
const MANIFEST_TYPES: &str = "application/vnd.oci.image.index.v1+json, application/vnd.oci.image.manifest.v1+json, \
     application/vnd.docker.distribution.manifest.list.v2+json, application/vnd.docker.distribution.manifest.v2+json";

/// The domain in the names of Docker Hub's images, and the address of Docker Hub's registry. They are different hosts.
const DOCKER_HUB: (&str, &str) = ("docker.io", "registry-1.docker.io");

/// One repository of a registry.
struct Repository<'a> {
    context: BuildContext<'a>,
    /// The beginning of the repository's addresses, without a slash at the end.
    base: String,
    token: RegistryToken,
}

/// An image that was downloaded.
struct Image {
    manifest: Vec<u8>,
    described: oci::Parts,
    /// The configuration, and then the layers from the lowest to the topmost.
    files: Vec<FileRange>,
}

/// Writes the image `from` of a registry to `path`, under the name `reference`.
pub(super) fn pull(
    context: BuildContext<'_>,
    reference: &str,
    from: &str,
    download: &Download,
    path: &Path,
) -> Result<(), SourceError> {
    let Image { manifest, described, files } = fetch(context, from, download, &path.with_extension("blobs"))?;
    oci::write_pulled(path, reference, &manifest, &described, &files).map_err(SourceError::file(path))
}

/// Downloads the image `from` of a registry into `folder`. Returns the paths of its layers, the topmost first.
pub(super) fn layers(
    context: BuildContext<'_>,
    from: &str,
    download: &Download,
    folder: &Path,
) -> Result<Vec<PathBuf>, SourceError> {
    let Image { files, .. } = fetch(context, from, download, folder)?;
    Ok(files.into_iter().skip(1).rev().map(|layer| layer.path).collect())
}

/// Downloads the image `from` of a registry into `folder`.
fn fetch(context: BuildContext<'_>, from: &str, download: &Download, folder: &Path) -> Result<Image, SourceError> {
    let url = &*download.url;
    let failed = |source| SourceError::Transfer { url: url.to_owned(), source: Box::new(source) };
    let name =
        ImageName::parse(&full_reference(from)).ok_or(DownloadError::Address("this is not the address of an image"));
    let name = name.map_err(failed)?;
    let server = if *name.domain == *DOCKER_HUB.0 { DOCKER_HUB.1 } else { &*name.domain };
    let base = format!("https://{server}/v2/{}", name.path);
    let repository = Repository { context, base, token: RegistryToken::default() };
    let mut document = repository.document(&name.tag).map_err(failed)?;
    let found = Digest::of(&document);
    if let Some(wanted) = download.sha256.filter(|wanted| *wanted != found) {
        return Err(SourceError::Download { url: url.to_owned(), wanted, found });
    }
    let pulled = loop {
        match oci::read_document(&document) {
            Some(Pulled::Manifest(pulled)) => break pulled,
            Some(Pulled::Child(child)) => document = repository.child(child)?,
            None => return Err(SourceError::Image { path: url.into(), reference: from.to_owned() }),
        }
    };
    let part = |(digest, size): (Digest, u64)| -> Result<FileRange, SourceError> {
        let path = repository.blob(digest, size, folder)?;
        Ok(FileRange { digest, size, path, offset: 0 })
    };
    let files = pulled.blobs().map(part).collect::<Result<_, _>>()?;
    Ok(Image { manifest: document, described: pulled, files })
}

impl Repository<'_> {
    /// Returns an index or a manifest by its tag or its digest.
    fn document(&self, which: &str) -> Result<Vec<u8>, DownloadError> {
        let url = format!("{}/manifests/{which}", self.base);
        self.context.downloads.document(&url, MANIFEST_TYPES, Some(&self.token))
    }

    /// Returns an index or a manifest by its digest, and checks this digest.
    fn child(&self, digest: Digest) -> Result<Vec<u8>, SourceError> {
        let url = || format!("{}/manifests/{digest}", self.base);
        let failed = |source| SourceError::Transfer { url: url(), source: Box::new(source) };
        let document = self.document(&digest.to_string()).map_err(failed)?;
        check(digest, Digest::of(&document), &url()).map(|()| document)
    }

    /// Downloads a blob of `size` bytes into `folder`, checks its digest, and returns its path.
    fn blob(&self, digest: Digest, size: u64, folder: &Path) -> Result<PathBuf, SourceError> {
        std::fs::create_dir_all(folder).map_err(SourceError::file(folder))?;
        let (url, path) = (format!("{}/blobs/{digest}", self.base), folder.join(digest.hex()));
        let wanted = DownloadRequest { url: &url, known: Some(digest), bytes: Some(size), token: Some(&self.token) };
        self.context.download(wanted, &path)?;
        let found = crate::hash::digest_of(&path).map_err(SourceError::file(&path))?;
        check(digest, found, &url).map(|()| path)
    }
}

/// Checks the digest of a part of an image. The index or the manifest of the image contains the digest `wanted`.
fn check(wanted: Digest, found: Digest, url: &str) -> Result<(), SourceError> {
    if found == wanted { Ok(()) } else { Err(SourceError::Published { url: url.into(), wanted, found }) }
}
