//! Converts images of any origin into the same kind of archive: an OCI layout with one image for one platform
//! (<https://github.com/opencontainers/image-spec/blob/v1.0.2/image-layout.md>).
//!
//! containerd can import such an archive, and the archive's blobs can be copied into the folder of a registry. Both identify the
//! image by the digest of its manifest. The bytes of the archive depend only on the image and the image's name. Read
//! [`normalise`] first.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Write},
    path::{Path, PathBuf},
};

use fmp_core::Digest;
use serde::Serialize;
use tar::{EntryType, Header};

use super::SourceError;
use crate::saved::{Descriptor, Document, Flaw, NAME_ANNOTATIONS, Part, Saved};

const MANIFEST_TYPE: &str = "application/vnd.oci.image.manifest.v1+json";
const CONFIG_TYPE: &str = "application/vnd.oci.image.config.v1+json";
const LAYER_TYPE: &str = "application/vnd.oci.image.layer.v1.tar";

/// The index of an OCI layout, or of an image for several platforms.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Index {
    schema_version: u32,
    manifests: Vec<Descriptor>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Manifest {
    schema_version: u32,
    media_type: Option<String>,
    config: Descriptor,
    layers: Vec<Descriptor>,
}

/// A range of bytes in a file, such as one layer of an image.
#[derive(Debug, Clone)]
pub(super) struct FileRange {
    pub(super) digest: Digest,
    pub(super) size: u64,
    pub(super) path: PathBuf,
    /// The position of the first byte in the file.
    pub(super) offset: u64,
}

impl FileRange {
    fn of(part: &Part) -> io::Result<Self> {
        Ok(Self { digest: part.computed_digest()?, size: part.size, path: part.file.clone(), offset: part.offset })
    }

    fn part(&self) -> Part {
        Part { file: self.path.clone(), offset: self.offset, size: self.size, digest: Some(self.digest) }
    }

    fn as_layer(&self) -> io::Result<Descriptor> {
        let suffix = self.part().compression()?.map(|name| format!("+{name}")).unwrap_or_default();
        Ok(self.descriptor(&format!("{LAYER_TYPE}{suffix}")))
    }

    fn descriptor(&self, media_type: &str) -> Descriptor {
        Descriptor::new(media_type, self.digest, self.size)
    }
}

/// Writes an image with the configuration `config` and the single layer `layer` to `to`.
pub(super) fn compose(to: &Path, reference: &str, config: &[u8], layer: &FileRange) -> io::Result<()> {
    let described = Descriptor::new(CONFIG_TYPE, Digest::of(config), config.len() as u64);
    let manifest = manifest_of(described, vec![layer.as_layer()?])?;
    write(to, reference, MANIFEST_TYPE, &[&manifest, config], std::slice::from_ref(layer))
}

fn manifest_of(config: Descriptor, layers: Vec<Descriptor>) -> io::Result<Vec<u8>> {
    let media_type = Some(MANIFEST_TYPE.to_owned());
    Ok(serde_json::to_vec(&Manifest { schema_version: 2, media_type, config, layers })?)
}

/// Writes an OCI layout to `to`. The first of `texts` is the manifest of the image.
fn write(to: &Path, reference: &str, media_type: &str, texts: &[&[u8]], parts: &[FileRange]) -> io::Result<()> {
    let manifest = texts[0];
    let mut entry = Descriptor::new(media_type, Digest::of(manifest), manifest.len() as u64);
    // containerd reads the image's name from the first annotation. Other programs read it from the second.
    entry.annotations = NAME_ANNOTATIONS.map(|key| (key.to_owned(), reference.to_owned())).into();
    let index = Index { schema_version: 2, manifests: vec![entry] };
    let mut tar = tar::Builder::new(File::create(to)?);
    let index = serde_json::to_vec(&index)?;
    for (name, text) in [("oci-layout", br#"{"imageLayoutVersion":"1.0.0"}"#.as_slice()), ("index.json", &index)] {
        tar.append(&header(name, EntryType::Regular, text.len() as u64)?, text)?;
    }
    let texts: BTreeMap<Digest, &[u8]> = texts.iter().map(|text| (Digest::of(text), *text)).collect();
    let parts: BTreeMap<Digest, &FileRange> = parts.iter().map(|part| (part.digest, part)).collect();
    for (digest, text) in &texts {
        tar.append(&header(&blob(*digest), EntryType::Regular, text.len() as u64)?, *text)?;
    }
    for (digest, part) in parts.iter().filter(|(digest, _)| !texts.contains_key(digest)) {
        tar.append(&header(&blob(*digest), EntryType::Regular, part.size)?, part.part().open()?)?;
    }
    tar.into_inner()?.flush()
}

fn blob(digest: Digest) -> String {
    format!("blobs/sha256/{}", digest.hex())
}

/// Returns the header of an archive member. root owns the member, and its time is 0, so that equal content gives equal bytes.
pub(super) fn header(name: &str, kind: EntryType, size: u64) -> io::Result<Header> {
    let mut header = Header::new_ustar();
    header.set_path(name)?;
    header.set_entry_type(kind);
    header.set_mode(0o755);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(0);
    header.set_size(size);
    header.set_cksum();
    Ok(header)
}

/// Returns the digest of the manifest in an archive that [`normalise`] or [`compose`] has written.
pub(crate) fn manifest(path: &Path) -> io::Result<Option<Digest>> {
    let index = Saved::readable_files(path)?.0.index().map_err(io::Error::other)?;
    Ok(index.first().map(|manifest| manifest.digest))
}

/// Converts the image with the name `reference` in the archive `from`, and writes the new archive to `to`. `from` is an OCI
/// layout or an archive that `docker save` has written.
///
/// # Errors
/// [`SourceError::Image`] if `from` does not contain the image, and [`SourceError::ImageLacks`] if a part of the image is
/// missing.
pub(super) fn normalise(from: &Path, reference: &str, to: &Path) -> Result<(), SourceError> {
    match read_image(from, reference) {
        Ok(Some(Image { media_type, manifest, blobs })) => {
            write(to, reference, &media_type, &[&manifest], &blobs).map_err(SourceError::file(to))
        }
        Err(Flaw::Unreadable(error)) => Err(SourceError::file(from)(error)),
        Err(Flaw::LacksBlob(what)) => Err(SourceError::ImageLacks { path: from.to_owned(), what }),
        Ok(None) | Err(_) => Err(SourceError::Image { path: from.to_owned(), reference: reference.to_owned() }),
    }
}

/// The content of a registry's document: an index or a manifest.
pub(super) enum Pulled {
    /// The digest of the image for FMP's platform, from an index with several images.
    Child(Digest),
    /// The configuration and the layers of an image, from its manifest.
    Manifest(Parts),
}

/// The parts of an image in a registry.
pub(super) struct Parts {
    media_type: String,
    config: Descriptor,
    layers: Vec<Descriptor>,
}

impl Parts {
    /// Returns the digest and the size of each part.
    pub(super) fn blobs(&self) -> impl Iterator<Item = (Digest, u64)> {
        [&self.config].into_iter().chain(&self.layers).map(|blob| (blob.digest, blob.size))
    }
}

/// Reads an index or a manifest. Returns `None` if `text` is neither, or if the index has no image for FMP's platform.
pub(super) fn read_document(text: &[u8]) -> Option<Pulled> {
    match serde_json::from_slice(text).ok()? {
        Document { media_type, config: Some(config), layers: Some(layers), .. } => {
            let media_type = media_type.unwrap_or_else(|| MANIFEST_TYPE.to_owned());
            Some(Pulled::Manifest(Parts { media_type, config, layers }))
        }
        index => index.own_child().map(|child| Pulled::Child(child.digest)),
    }
}

/// Writes an image whose parts were downloaded. The image keeps its own manifest.
pub(super) fn write_pulled(
    to: &Path,
    reference: &str,
    manifest: &[u8],
    pulled: &Parts,
    parts: &[FileRange],
) -> io::Result<()> {
    write(to, reference, &pulled.media_type, &[manifest], parts)
}

/// One image in an archive.
struct Image {
    media_type: String,
    manifest: Vec<u8>,
    /// The configuration, and then the layers.
    blobs: Vec<FileRange>,
}

/// Reads an image, and computes the digest of each part. An image of `docker save` gets a manifest in the form that registries use.
fn read_image(archive: &Path, reference: &str) -> Result<Option<Image>, Flaw> {
    let Some(files) = Saved::readable_files(archive)?.0.image_named(reference)? else { return Ok(None) };
    let parts = [&files.config].into_iter().chain(&files.layers);
    let Some((manifest, media_type)) = &files.manifest else {
        let blobs: Vec<FileRange> = parts.map(FileRange::of).collect::<Result<_, _>>()?;
        let layers = blobs[1..].iter().map(FileRange::as_layer).collect::<Result<_, _>>()?;
        let manifest = manifest_of(blobs[0].descriptor(CONFIG_TYPE), layers)?;
        return Ok(Some(Image { media_type: MANIFEST_TYPE.to_owned(), manifest, blobs }));
    };
    let checked = |part: &Part| {
        let found = FileRange::of(part)?;
        part.digest.filter(|stated| *stated != found.digest).map_or(Ok(found), |stated| Err(Flaw::LacksBlob(stated)))
    };
    checked(manifest)?;
    let media_type = media_type.as_deref().unwrap_or(MANIFEST_TYPE).to_owned();
    Ok(Some(Image { media_type, manifest: manifest.text()?, blobs: parts.map(checked).collect::<Result<_, _>>()? }))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::*;

    const PAUSE: &str = "registry.k8s.io/pause:3.9";

    fn archive(folder: &Path, members: &[(&str, &[u8])], links: &[(&str, &str)]) -> PathBuf {
        let path = folder.join("archive");
        let mut tar = tar::Builder::new(File::create(&path).unwrap());
        for (name, bytes) in members {
            tar.append(&header(name, EntryType::Regular, bytes.len() as u64).unwrap(), *bytes).unwrap();
        }
        for (name, target) in links {
            let mut header = header(name, EntryType::Symlink, 0).unwrap();
            header.set_link_name(target).unwrap();
            header.set_cksum();
            tar.append(&header, io::empty()).unwrap();
        }
        tar.into_inner().unwrap();
        path
    }

    fn normalised_parts(folder: &Path, from: &Path) -> Result<BTreeMap<PathBuf, FileRange>, SourceError> {
        let to = folder.join("normal");
        normalise(from, PAUSE, &to)?;
        let (saved, _) = Saved::readable_files(&to).unwrap();
        Ok(saved.paths().map(|name| (name.clone(), FileRange::of(saved.file(name).unwrap()).unwrap())).collect())
    }

    const SAVED: &str = r#"[{"Config":"c.json","RepoTags":["other:1"],"Layers":[]},
        {"Config":"c.json","RepoTags":["registry.k8s.io/pause:3.9"],"Layers":["a/layer.tar","b/layer.tar"]}]"#;

    #[test]
    fn an_archive_of_docker_save_becomes_an_oci_layout() {
        let folder = TempDir::new().unwrap();
        let members = [("manifest.json", SAVED.as_bytes()), ("c.json", b"{}"), ("a/layer.tar", b"\x1f\x8bzip")];
        let from = archive(folder.path(), &members, &[("b/layer.tar", "../a/layer.tar")]);
        let parts = normalised_parts(folder.path(), &from).unwrap();
        for (name, part) in parts.iter().filter(|(name, _)| name.starts_with("blobs")) {
            assert_eq!(*name, Path::new(&blob(part.digest)), "a name says what is there");
        }
        let noted = manifest(&folder.path().join("normal")).unwrap().unwrap();
        let text = parts[Path::new(&blob(noted))].part().text().unwrap();
        let read: serde_json::Value = serde_json::from_slice(&text).unwrap();
        assert_eq!(read["config"]["digest"], Digest::of("{}").to_string());
        assert_eq!(read["layers"][1]["mediaType"], "application/vnd.oci.image.layer.v1.tar+gzip");
    }

    /// Docker before version 25 writes names as a person types them.
    #[test]
    fn an_image_is_found_under_its_short_name() {
        let folder = TempDir::new().unwrap();
        let saved = r#"[{"Config":"c.json","RepoTags":["postgres:15"],"Layers":["a/layer.tar"]}]"#;
        let members = [("manifest.json", saved.as_bytes()), ("c.json", b"{}"), ("a/layer.tar", b"layer")];
        let from = archive(folder.path(), &members, &[]);
        normalise(&from, "docker.io/library/postgres:15", &folder.path().join("normal")).unwrap();
    }

    fn layout(folder: &Path, with_layer: bool) -> PathBuf {
        let layer = FileRange { digest: Digest::of("l"), size: 1, path: PathBuf::new(), offset: 0 };
        let config = FileRange { digest: Digest::of("{}"), size: 2, ..layer.clone() };
        let own = manifest_of(config.descriptor(CONFIG_TYPE), vec![layer.descriptor(LAYER_TYPE)]).unwrap();
        let child = |architecture: &str, digest: Digest| {
            format!(r#"{{"digest":"{digest}","size":9,"platform":{{"os":"linux","architecture":"{architecture}"}}}}"#)
        };
        let (arm, amd) = (child("arm64", Digest::of("none")), child("amd64", Digest::of(&own)));
        let of_platforms = format!(r#"{{"schemaVersion":2,"manifests":[{arm},{amd}]}}"#);
        let index = format!(
            r#"{{"schemaVersion":2,"manifests":[{{"digest":"{}","size":9,
                "annotations":{{"org.opencontainers.image.ref.name":"{PAUSE}"}}}}]}}"#,
            Digest::of(&of_platforms)
        );
        let mut members: Vec<(String, &[u8])> =
            vec![("index.json".into(), index.as_bytes()), (blob(Digest::of(&of_platforms)), of_platforms.as_bytes())];
        members.extend([(blob(Digest::of(&own)), own.as_slice()), (blob(Digest::of("{}")), b"{}")]);
        if with_layer {
            members.push((blob(Digest::of("l")), b"l"));
        }
        let members: Vec<(&str, &[u8])> = members.iter().map(|(name, bytes)| (name.as_str(), *bytes)).collect();
        archive(folder, &members, &[])
    }

    #[test]
    fn the_amd64_image_is_taken_from_an_image_for_several_platforms() {
        let folder = TempDir::new().unwrap();
        let parts = normalised_parts(folder.path(), &layout(folder.path(), true)).unwrap();
        assert_eq!(parts.keys().filter(|name| name.starts_with("blobs")).count(), 3, "manifest, config, layer");
        // The archive `normal` already has FMP's form, so the second conversion gives the same bytes.
        let once = fs::read(folder.path().join("normal")).unwrap();
        normalise(&folder.path().join("normal"), PAUSE, &folder.path().join("again")).unwrap();
        assert!(once == fs::read(folder.path().join("again")).unwrap());
    }

    #[test]
    fn an_archive_without_a_layer_or_with_another_image_is_refused() {
        let folder = TempDir::new().unwrap();
        let torn = normalised_parts(folder.path(), &layout(folder.path(), false));
        assert!(matches!(torn, Err(SourceError::ImageLacks { what, .. }) if what == Digest::of("l")));
        let whole = layout(folder.path(), true);
        let other = normalise(&whole, "registry.k8s.io/pause:3.8", &folder.path().join("to"));
        assert!(matches!(other, Err(SourceError::Image { .. })));
        fs::write(folder.path().join("text"), "ELF").unwrap();
        let none = normalised_parts(folder.path(), &folder.path().join("text"));
        assert!(matches!(none, Err(SourceError::Image { .. })));
    }
}
