//! Converts images of any origin into the same kind of archive: an OCI layout with one image for one platform
//! (<https://github.com/opencontainers/image-spec/blob/v1.0.2/image-layout.md>).
//!
//! containerd can import such an archive, and the archive's blobs can be copied into the folder of a registry. Both identify the
//! image by the digest of its manifest. The bytes of the archive depend only on the image and the image's name. Read
//! [`normalise`] first.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read, Seek, SeekFrom, Write},
    path::{Path, PathBuf},
};

use fmp_core::{Digest, resource::full_reference};
use serde::{Deserialize, Serialize};
use tar::{EntryType, Header};

use super::SourceError;
use crate::{hash::Hashed, path_without_dots};

const MANIFEST_TYPE: &str = "application/vnd.oci.image.manifest.v1+json";
const CONFIG_TYPE: &str = "application/vnd.oci.image.config.v1+json";
const LAYER_TYPE: &str = "application/vnd.oci.image.layer.v1.tar";

/// The size in bytes of the largest manifest that registries accept.
const MAX_TEXT_BYTES: u64 = 4 << 20;

/// The deepest nesting of indexes that FMP follows. An index inside an index is rare, and a third level was never seen.
const MAX_NESTED_INDEXES: usize = 3;

/// A reference to a blob, by the blob's digest.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Descriptor {
    media_type: Option<String>,
    digest: Digest,
    size: u64,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    annotations: BTreeMap<String, String>,
    #[serde(default, skip_serializing)]
    platform: Option<Platform>,
}

impl Descriptor {
    /// Whether the blob is for Linux on x86-64, which is the only platform of FMP.
    fn is_for_linux_amd64(&self) -> bool {
        self.platform.as_ref().is_none_or(|own| own.os == "linux" && own.architecture == "amd64")
    }
}

#[derive(Debug, Clone, Deserialize)]
struct Platform {
    architecture: String,
    os: String,
}

/// The index of an OCI layout, or of an image for several platforms.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Index {
    schema_version: u32,
    manifests: Vec<Descriptor>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
struct Manifest {
    schema_version: u32,
    media_type: Option<String>,
    config: Descriptor,
    layers: Vec<Descriptor>,
}

/// One image in the `manifest.json` of an archive that `docker save` has written
/// (<https://github.com/moby/docker-image-spec/blob/main/v1.2.md#combined-image-json--filesystem-changeset-format>).
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DockerImage {
    config: String,
    repo_tags: Option<Vec<String>>,
    layers: Vec<String>,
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
    fn open(&self) -> io::Result<io::Take<File>> {
        let mut file = File::open(&self.path)?;
        file.seek(SeekFrom::Start(self.offset))?;
        Ok(file.take(self.size))
    }

    fn text(&self) -> io::Result<Vec<u8>> {
        let mut text = Vec::new();
        self.open()?.take(MAX_TEXT_BYTES).read_to_end(&mut text)?;
        Ok(text)
    }

    /// Returns the media type of a layer. The first bytes of the layer show how the layer is compressed.
    fn layer_type(&self) -> io::Result<String> {
        let mut magic = Vec::new();
        self.open()?.take(4).read_to_end(&mut magic)?;
        Ok(match magic.as_slice() {
            [0x1f, 0x8b, ..] => format!("{LAYER_TYPE}+gzip"),
            [0x28, 0xb5, 0x2f, 0xfd] => format!("{LAYER_TYPE}+zstd"),
            _ => LAYER_TYPE.to_owned(),
        })
    }

    fn descriptor(&self, media_type: String) -> Descriptor {
        let (digest, size) = (self.digest, self.size);
        Descriptor { media_type: Some(media_type), digest, size, annotations: BTreeMap::new(), platform: None }
    }
}

/// Writes an image with the configuration `config` and the single layer `layer` to `to`.
pub(super) fn compose(to: &Path, reference: &str, config: &[u8], layer: &FileRange) -> io::Result<()> {
    let size = config.len() as u64;
    let config_described = FileRange { digest: Digest::of(config), size, path: PathBuf::new(), offset: 0 }
        .descriptor(CONFIG_TYPE.to_owned());
    let manifest = manifest_of(config_described, vec![layer.descriptor(layer.layer_type()?)])?;
    write(to, reference, MANIFEST_TYPE, &[&manifest, config], std::slice::from_ref(layer))
}

fn manifest_of(config: Descriptor, layers: Vec<Descriptor>) -> io::Result<Vec<u8>> {
    let media_type = Some(MANIFEST_TYPE.to_owned());
    Ok(serde_json::to_vec(&Manifest { schema_version: 2, media_type, config, layers })?)
}

/// Writes an OCI layout to `to`. The first of `texts` is the manifest of the image.
fn write(to: &Path, reference: &str, media_type: &str, texts: &[&[u8]], parts: &[FileRange]) -> io::Result<()> {
    let manifest = texts[0];
    let named = |key: &str, value: &str| (key.to_owned(), value.to_owned());
    let index = Index {
        schema_version: 2,
        manifests: vec![Descriptor {
            media_type: Some(media_type.to_owned()),
            digest: Digest::of(manifest),
            size: manifest.len() as u64,
            // containerd reads the image's name from the first annotation. Other programs read it from the second.
            annotations: BTreeMap::from([
                named("io.containerd.image.name", reference),
                named("org.opencontainers.image.ref.name", reference),
            ]),
            platform: None,
        }],
    };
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
        tar.append(&header(&blob(*digest), EntryType::Regular, part.size)?, part.open()?)?;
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
    for entry in tar::Archive::new(File::open(path)?).entries()? {
        let entry = entry?;
        if entry.path_bytes().as_ref() == b"index.json" {
            let mut text = Vec::new();
            entry.take(MAX_TEXT_BYTES).read_to_end(&mut text)?;
            let index: Index = serde_json::from_slice(&text)?;
            return Ok(index.manifests.first().map(|manifest| manifest.digest));
        }
    }
    Ok(None)
}

/// Converts the image with the name `reference` in the archive `from`, and writes the new archive to `to`. `from` is an OCI
/// layout or an archive that `docker save` has written.
///
/// # Errors
/// [`SourceError::Image`] if `from` does not contain the image, and [`SourceError::ImageLacks`] if a part of the image is
/// missing.
pub(super) fn normalise(from: &Path, reference: &str, to: &Path) -> Result<(), SourceError> {
    let archive = Archive::read(from).map_err(SourceError::file(from))?;
    let image = archive.image(reference).map_err(SourceError::file(from))?;
    let not_there = || SourceError::Image { path: from.to_owned(), reference: reference.to_owned() };
    let Image { media_type, manifest, config, layers } = image.ok_or_else(not_there)?;
    let part = |wanted: &Descriptor| {
        let lacks = || SourceError::ImageLacks { path: from.to_owned(), what: wanted.digest };
        archive.by_digest(wanted.digest).cloned().ok_or_else(lacks)
    };
    let parts = [&config].into_iter().chain(&layers).map(part).collect::<Result<Vec<_>, _>>()?;
    write(to, reference, &media_type, &[&manifest], &parts).map_err(SourceError::file(to))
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
    if let Ok(Manifest { media_type, config, layers, .. }) = serde_json::from_slice(text) {
        let media_type = media_type.unwrap_or_else(|| MANIFEST_TYPE.to_owned());
        return Some(Pulled::Manifest(Parts { media_type, config, layers }));
    }
    let index: Index = serde_json::from_slice(text).ok()?;
    index.manifests.into_iter().find(Descriptor::is_for_linux_amd64).map(|child| Pulled::Child(child.digest))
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
    config: Descriptor,
    layers: Vec<Descriptor>,
}

/// The files in an archive, by name. FMP computes the digest of each file and does not rely on digests in file names.
struct Archive {
    parts: BTreeMap<PathBuf, FileRange>,
}

impl Archive {
    /// Reads the archive once from beginning to end. If the file is not an archive, the result has no files.
    fn read(path: &Path) -> io::Result<Self> {
        let mut parts = BTreeMap::new();
        let mut links = Vec::new();
        for entry in tar::Archive::new(File::open(path)?).entries()? {
            // An entry that can't be read marks the end of the archive, or a file that is not an archive.
            let Ok(mut entry) = entry else { break };
            let name = path_without_dots(&entry.path()?);
            let target = entry.link_name()?.map(std::borrow::Cow::into_owned);
            match (entry.header().entry_type(), target) {
                (EntryType::Regular, _) => {
                    let (offset, size) = (entry.raw_file_position(), entry.size());
                    let mut hashed = Hashed::new(io::sink());
                    io::copy(&mut entry, &mut hashed)?;
                    let digest = hashed.finish().1;
                    parts.insert(name, FileRange { digest, size, path: path.to_owned(), offset });
                }
                // Some versions of `docker save` write a layer once, and links to this layer.
                (EntryType::Symlink, Some(target)) => {
                    let folder = name.parent().map_or_else(PathBuf::new, Path::to_owned);
                    links.push((name, path_without_dots(&folder.join(target))));
                }
                (EntryType::Link, Some(target)) => links.push((name, path_without_dots(&target))),
                _ => {}
            }
        }
        for (name, target) in links {
            if let Some(part) = parts.get(&target).cloned() {
                parts.insert(name, part);
            }
        }
        Ok(Self { parts })
    }

    fn by_digest(&self, digest: Digest) -> Option<&FileRange> {
        self.parts.values().find(|part| part.digest == digest)
    }

    fn image(&self, reference: &str) -> io::Result<Option<Image>> {
        if let Some(found) = self.image_in_layout(reference)? {
            return Ok(Some(found));
        }
        self.image_in_docker_archive(reference)
    }

    /// Returns the image with the name `reference` in the index of an OCI layout, for FMP's platform.
    fn image_in_layout(&self, reference: &str) -> io::Result<Option<Image>> {
        let Some(index) = self.json::<Index>("index.json")? else { return Ok(None) };
        let is_named = |found: &Descriptor| found.annotations.values().any(|name| full_reference(name) == reference);
        let Some(mut at) = index.manifests.into_iter().find(is_named) else { return Ok(None) };
        for _ in 0..MAX_NESTED_INDEXES {
            let Some(part) = self.by_digest(at.digest) else { return Ok(None) };
            let text = part.text()?;
            if let Ok(Manifest { media_type, config, layers, .. }) = serde_json::from_slice(&text) {
                let media_type = media_type.or(at.media_type).unwrap_or_else(|| MANIFEST_TYPE.to_owned());
                return Ok(Some(Image { media_type, manifest: text, config, layers }));
            }
            let Ok(index) = serde_json::from_slice::<Index>(&text) else { return Ok(None) };
            let Some(next) = index.manifests.into_iter().find(Descriptor::is_for_linux_amd64) else { return Ok(None) };
            at = next;
        }
        Ok(None)
    }

    /// Returns the image with the name `reference` in an archive of `docker save`. Such an image has no manifest in the form that
    /// registries use, so this function creates one.
    fn image_in_docker_archive(&self, reference: &str) -> io::Result<Option<Image>> {
        let images = self.json::<Vec<DockerImage>>("manifest.json")?.unwrap_or_default();
        let is_named =
            |image: &DockerImage| image.repo_tags.iter().flatten().any(|name| full_reference(name) == reference);
        let Some(DockerImage { config, layers, .. }) = images.into_iter().find(is_named) else { return Ok(None) };
        let Some(config) = self.parts.get(&path_without_dots(Path::new(&config))) else { return Ok(None) };
        let mut described = Vec::new();
        for layer in &layers {
            let Some(layer) = self.parts.get(&path_without_dots(Path::new(layer))) else { return Ok(None) };
            described.push(layer.descriptor(layer.layer_type()?));
        }
        let config = config.descriptor(CONFIG_TYPE.to_owned());
        let manifest = manifest_of(config.clone(), described.clone())?;
        Ok(Some(Image { media_type: MANIFEST_TYPE.to_owned(), manifest, config, layers: described }))
    }

    fn json<T: for<'de> Deserialize<'de>>(&self, name: &str) -> io::Result<Option<T>> {
        let Some(part) = self.parts.get(Path::new(name)) else { return Ok(None) };
        Ok(serde_json::from_slice(&part.text()?).ok())
    }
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
        Ok(Archive::read(&to).unwrap().parts)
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
        let text = Archive { parts }.by_digest(noted).unwrap().text().unwrap();
        let read: Manifest = serde_json::from_slice(&text).unwrap();
        assert_eq!((read.config.digest, read.layers.len()), (Digest::of("{}"), 2));
        assert_eq!(read.layers[0].media_type.as_deref(), Some("application/vnd.oci.image.layer.v1.tar+gzip"));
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
        let own =
            manifest_of(config.descriptor(CONFIG_TYPE.into()), vec![layer.descriptor(LAYER_TYPE.into())]).unwrap();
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
