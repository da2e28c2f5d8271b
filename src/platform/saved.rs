//! Reads images in the forms in which programs save them. `fixtures/images` has an example of each.
//!
//! - An archive of `docker save` lists its images in `manifest.json`
//!   (<https://github.com/moby/docker-image-spec/blob/main/v1.2.md#combined-image-json--filesystem-changeset-format>).
//! - An OCI layout lists them in `index.json` (<https://github.com/opencontainers/image-spec/blob/v1.0.2/image-layout.md>).
//! - A folder of skopeo's transport `dir:` has the manifest of one image as `manifest.json`, and no name.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io::{self, Read, Seek as _, SeekFrom},
    path::{Path, PathBuf},
};

use fmp_bundle::path_without_dots;
use fmp_core::{
    Digest,
    resource::{ImageName, full_reference},
};
use serde::{Deserialize, de::DeserializeOwned};
use tar::EntryType;

/// The only platform of FMP.
pub(super) const PLATFORM: &str = "linux/amd64";

/// The size in bytes of the largest manifest that registries accept.
const MAX_TEXT_BYTES: u64 = 4 << 20;

/// The deepest nesting of indexes that FMP follows. Programs write at most two levels.
const MAX_NESTED_INDEXES: usize = 3;

/// The annotations that may have the name of an image. Docker writes only the tag into the second one.
const NAME_ANNOTATIONS: [&str; 2] = ["io.containerd.image.name", "org.opencontainers.image.ref.name"];

/// The size of a header in a tar archive. Each file is filled up to a multiple of it.
const BLOCK: u64 = 512;

const GZIP: &[u8] = b"\x1f\x8b";
const ZSTD: &[u8] = b"\x28\xb5\x2f\xfd";

/// Why saved images can't be used. The text continues a sentence that begins with their path.
#[derive(Debug, thiserror::Error)]
pub(super) enum Flaw {
    #[error("can't be read: {0}")]
    Unreadable(#[from] io::Error),
    #[error("is compressed with {0}. Decompress it first")]
    Compressed(&'static str),
    #[error("is incomplete: its end is missing. Copy it again")]
    CutOff,
    #[error("is incomplete: it lacks {0}. Save the image again")]
    Lacks(String),
    #[error("has a description of an image that can't be read: {0}")]
    Description(#[from] serde_json::Error),
}

/// A range of bytes in a file.
#[derive(Debug, Clone)]
pub(super) struct Part {
    file: PathBuf,
    offset: u64,
    pub(super) size: u64,
    /// The digest that the bytes must have, if the saved image states it.
    pub(super) digest: Option<Digest>,
}

impl Part {
    pub(super) fn open(&self) -> io::Result<io::Take<File>> {
        let mut file = File::open(&self.file)?;
        file.seek(SeekFrom::Start(self.offset))?;
        Ok(file.take(self.size))
    }

    fn beginning(&self, bytes: u64) -> io::Result<Vec<u8>> {
        let mut text = Vec::new();
        self.open()?.take(bytes).read_to_end(&mut text)?;
        Ok(text)
    }

    fn json<T: DeserializeOwned>(&self) -> Result<T, Flaw> {
        Ok(serde_json::from_slice(&self.beginning(MAX_TEXT_BYTES)?)?)
    }

    fn whole(file: &Path) -> io::Result<Self> {
        Ok(Self { file: file.to_owned(), offset: 0, size: fs::metadata(file)?.len(), digest: None })
    }
}

/// One saved image.
#[derive(Debug, Clone)]
pub(super) struct Image {
    /// The path of its file or folder, relative to the vendor's folder.
    pub(super) source: String,
    /// Its full references. It may have none.
    pub(super) names: BTreeSet<String>,
    /// The digest of its configuration, which Docker calls its ID.
    pub(super) id: Digest,
    /// Its operating system and processor, such as `linux/amd64`.
    pub(super) platform: String,
    pub(super) config: Part,
    pub(super) layers: Vec<Part>,
}

#[derive(Deserialize)]
struct Descriptor {
    digest: Digest,
    #[serde(default)]
    annotations: BTreeMap<String, String>,
    platform: Option<Config>,
}

/// An index, which has `manifests`, or the manifest of an image.
#[derive(Deserialize)]
struct Document {
    manifests: Option<Vec<Descriptor>>,
    config: Option<Descriptor>,
    layers: Option<Vec<Descriptor>>,
}

/// The configuration of an image. An index describes a platform with the same keys.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Config {
    os: String,
    architecture: String,
    rootfs: RootFs,
}

impl Config {
    fn platform(&self) -> String {
        format!("{}/{}", self.os, self.architecture)
    }
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct RootFs {
    diff_ids: Vec<Digest>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DockerImage {
    config: PathBuf,
    repo_tags: Option<Vec<String>>,
    layers: Vec<PathBuf>,
}

/// The files of an archive or a folder, by their paths in it.
pub(super) struct Saved(BTreeMap<PathBuf, Part>);

impl Saved {
    pub(super) fn is_folder_of_images(folder: &Path) -> bool {
        let has = |name| folder.join(name).is_file();
        has("oci-layout") || has("manifest.json") && (has("version") || has("repositories"))
    }

    pub(super) fn from_folder(root: &Path) -> Result<Self, Flaw> {
        let (mut parts, mut folders) = (BTreeMap::new(), vec![PathBuf::new()]);
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(root.join(&folder))? {
                let entry = entry?;
                let name = folder.join(entry.file_name());
                if entry.file_type()?.is_dir() {
                    folders.push(name);
                } else if entry.path().is_file() {
                    parts.insert(name, Part::whole(&entry.path())?);
                }
            }
        }
        Ok(Self(parts))
    }

    /// Returns `None` for a file that is not an archive. A compressed file is decompressed into the folder `scratch`.
    pub(super) fn from_file(path: &Path, scratch: &Path) -> Result<Option<Self>, Flaw> {
        let whole = Part::whole(path)?;
        let decompressed = |mut from: Box<dyn Read>| {
            let mut header = Vec::new();
            from.by_ref().take(BLOCK).read_to_end(&mut header)?;
            if !is_tar(&header) {
                return Ok(None);
            }
            let (mut file, path) = tempfile::NamedTempFile::new_in(scratch)?.keep().map_err(|failed| failed.error)?;
            io::copy(&mut header.chain(from), &mut file)?;
            Self::from_tar(&Part::whole(&path)?)
        };
        match whole.beginning(6)?.as_slice() {
            magic if magic.starts_with(GZIP) => {
                decompressed(Box::new(flate2::read::MultiGzDecoder::new(whole.open()?)))
            }
            magic if magic.starts_with(ZSTD) => decompressed(Box::new(zstd::Decoder::new(whole.open()?)?)),
            b"\xfd7zXZ\0" => Err(Flaw::Compressed("xz")),
            [b'B', b'Z', b'h', _, 0x31, 0x41] => Err(Flaw::Compressed("bzip2")),
            _ => Self::from_tar(&whole),
        }
    }

    fn from_tar(whole: &Part) -> Result<Option<Self>, Flaw> {
        if !is_tar(&whole.beginning(BLOCK)?) {
            return Ok(None);
        }
        let (mut parts, mut links, mut end) = (BTreeMap::new(), Vec::new(), 0);
        for entry in tar::Archive::new(File::open(&whole.file)?).entries_with_seek()? {
            let entry = entry.map_err(|_| Flaw::CutOff)?;
            let (name, offset, size) = (path_without_dots(&entry.path()?), entry.raw_file_position(), entry.size());
            end = offset.saturating_add(size);
            match (entry.header().entry_type(), entry.link_name()?) {
                (EntryType::Regular, _) => _ = parts.insert(name, Part { offset, size, ..whole.clone() }),
                // `docker save` writes a layer once, and links to it.
                (EntryType::Symlink, Some(target)) => {
                    links.push((path_without_dots(&name.with_file_name(&*target)), name));
                }
                (EntryType::Link, Some(target)) => links.push((path_without_dots(&target), name)),
                _ => {}
            }
        }
        // A whole archive has empty blocks after its last file.
        if whole.size.saturating_sub(end) < BLOCK {
            return Err(Flaw::CutOff);
        }
        for (target, name) in links {
            if let Some(part) = parts.get(&target).cloned() {
                parts.insert(name, part);
            }
        }
        Ok(Some(Self(parts)))
    }

    pub(super) fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.0.keys()
    }

    /// All images. There are none if the files are something else. `source` is the path for messages.
    pub(super) fn images(&self, source: &str) -> Result<Vec<Image>, Flaw> {
        let (index, list) = (self.0.get(Path::new("index.json")), self.0.get(Path::new("manifest.json")));
        let mut images = Vec::new();
        if let Some(list) = list {
            if list.beginning(MAX_TEXT_BYTES)?.trim_ascii_start().starts_with(b"[") {
                let listed: Vec<DockerImage> = list.json()?;
                images = listed.iter().map(|image| self.docker_image(source, image)).collect::<Result<_, _>>()?;
            } else if self.0.contains_key(Path::new("version")) {
                images.push(self.oci_image(source, list.json()?, BTreeSet::new())?);
            }
        }
        // Docker writes both lists, and some of its releases leave layers or images out of the index. But only the index
        // has the images for other processors than Docker's own.
        if let Some(index) = index.filter(|_| images.iter().all(|image| image.platform != PLATFORM)) {
            let named = |entry: &Descriptor| {
                let names = NAME_ANNOTATIONS.iter().filter_map(|key| entry.annotations.get(*key));
                let names = full_names(names.filter(|name| name.contains([':', '/'])));
                self.oci_image(source, self.blob(entry.digest)?.json()?, names)
            };
            let entries = index.json::<Document>()?.manifests.unwrap_or_default();
            match entries.iter().map(named).collect() {
                Ok(of_index) => images = of_index,
                Err(flaw) if images.is_empty() => return Err(flaw),
                Err(_) => {}
            }
        }
        Ok(images)
    }

    fn docker_image(&self, source: &str, listed: &DockerImage) -> Result<Image, Flaw> {
        let part = |path: &PathBuf| {
            let part = self.0.get(&path_without_dots(path)).ok_or_else(|| Flaw::Lacks(path.display().to_string()))?;
            // A file that is named after a digest has this digest.
            let digest = path.file_stem().and_then(|stem| Digest::from_hex(stem.to_str()?).ok());
            Ok::<_, Flaw>(Part { digest, ..part.clone() })
        };
        let layers = listed.layers.iter().map(part).collect::<Result<_, _>>()?;
        image(source, full_names(listed.repo_tags.iter().flatten()), part(&listed.config)?, layers)
    }

    /// The image of a manifest. Of an index it is the image for FMP's platform, or else the first one.
    fn oci_image(&self, source: &str, mut document: Document, names: BTreeSet<String>) -> Result<Image, Flaw> {
        for _ in 0..MAX_NESTED_INDEXES {
            if let Some(config) = &document.config {
                let layers = document.layers.iter().flatten().map(|layer| self.blob(layer.digest));
                return image(source, names, self.blob(config.digest)?, layers.collect::<Result<_, _>>()?);
            }
            let children = document.manifests.unwrap_or_default();
            let fits = |child: &&Descriptor| child.platform.as_ref().is_none_or(|own| own.platform() == PLATFORM);
            let Some(child) = children.iter().find(fits).or(children.first()) else { break };
            document = self.blob(child.digest)?.json()?;
        }
        Err(Flaw::Lacks("the manifest of an image".to_owned()))
    }

    fn blob(&self, digest: Digest) -> Result<Part, Flaw> {
        let hex = digest.hex();
        let paths = [format!("blobs/sha256/{hex}"), format!("{hex}.manifest.json"), hex];
        let part = paths.iter().find_map(|path| self.0.get(Path::new(path)));
        let part = part.ok_or_else(|| Flaw::Lacks(format!("the blob {}", digest.short())))?;
        Ok(Part { digest: Some(digest), ..part.clone() })
    }
}

fn is_tar(header: &[u8]) -> bool {
    header.get(257..262) == Some(b"ustar")
}

fn image(source: &str, names: BTreeSet<String>, config: Part, mut layers: Vec<Part>) -> Result<Image, Flaw> {
    let text = config.beginning(MAX_TEXT_BYTES)?;
    let described: Config = serde_json::from_slice(&text)?;
    let (platform, content) = (described.platform(), described.rootfs.diff_ids);
    if layers.len() < content.len() {
        return Err(Flaw::Lacks(format!("{} of {} layers", content.len() - layers.len(), content.len())));
    }
    for (layer, digest) in layers.iter_mut().zip(&content) {
        let magic = layer.beginning(4)?;
        if !magic.starts_with(GZIP) && !magic.starts_with(ZSTD) {
            layer.digest = Some(*digest);
        }
    }
    Ok(Image { source: source.to_owned(), names, id: Digest::of(&text), platform, config, layers })
}

/// The full references of those `names` that have a tag. A bundle holds images only by their tags.
fn full_names<'n>(names: impl Iterator<Item = &'n String>) -> BTreeSet<String> {
    names.map(|name| full_reference(name)).filter(|name| ImageName::parse(name).is_some()).collect()
}
