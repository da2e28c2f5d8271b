//! Reads images in the forms in which programs save them. `fixtures/images` has an example of each.
//!
//! - An archive of `docker save` lists its images in `manifest.json`
//!   (<https://github.com/moby/docker-image-spec/blob/main/v1.2.md#combined-image-json--filesystem-changeset-format>).
//! - An OCI layout lists them in `index.json` (<https://github.com/opencontainers/image-spec/blob/v1.0.2/image-layout.md>).
//! - A folder of skopeo's transport `dir:` has the manifest of one image as `manifest.json`, and no name.

mod files;

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use fmp_core::{
    Digest,
    resource::{ImageName, full_reference},
};
use serde::{Deserialize, Serialize};

pub use self::files::{Flaw, Part, Saved};
use crate::path_without_dots;

/// The only platform of FMP.
pub const PLATFORM: &str = "linux/amd64";

/// The deepest nesting of indexes that FMP follows. Programs write at most two levels.
const MAX_NESTED_INDEXES: usize = 3;

/// The annotations that may have the name of an image. Docker writes only the tag into the second one.
pub(crate) const NAME_ANNOTATIONS: [&str; 2] = ["io.containerd.image.name", "org.opencontainers.image.ref.name"];

/// One saved image.
#[derive(Debug, Clone)]
pub struct Image {
    /// The path of its file or folder, relative to the vendor's folder.
    pub source: String,
    /// Its full references. It may have none.
    pub names: BTreeSet<String>,
    /// The digest of its configuration, which Docker calls its ID.
    pub id: Digest,
    /// Its operating system and processor, such as `linux/amd64`.
    pub platform: String,
    pub config: Part,
    pub layers: Vec<Part>,
}

/// The files of one image.
#[derive(Debug)]
pub struct ImageFiles {
    /// The manifest, and its media type if that is stated. An archive of `docker save` has no manifest.
    pub(crate) manifest: Option<(Part, Option<String>)>,
    pub(crate) config: Part,
    pub(crate) layers: Vec<Part>,
}

/// A reference to a blob, by the blob's digest.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Descriptor {
    media_type: Option<String>,
    pub(crate) digest: Digest,
    pub(crate) size: u64,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) annotations: BTreeMap<String, String>,
    #[serde(skip_serializing)]
    platform: Option<Config>,
}

impl Descriptor {
    pub(crate) fn new(media_type: &str, digest: Digest, size: u64) -> Self {
        Self { media_type: Some(media_type.to_owned()), digest, size, annotations: BTreeMap::new(), platform: None }
    }
}

/// An index, which has `manifests`, or the manifest of an image.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Document {
    pub(crate) media_type: Option<String>,
    manifests: Option<Vec<Descriptor>>,
    pub(crate) config: Option<Descriptor>,
    pub(crate) layers: Option<Vec<Descriptor>>,
}

impl Document {
    /// The entry of an index for FMP's platform.
    pub(crate) fn own_child(&self) -> Option<&Descriptor> {
        self.manifests
            .iter()
            .flatten()
            .find(|child| child.platform.as_ref().is_none_or(|own| own.platform() == PLATFORM))
    }

    /// The same, or else the first entry.
    fn any_child(&self) -> Option<&Descriptor> {
        self.own_child().or(self.manifests.as_ref()?.first())
    }
}

/// The configuration of an image. An index describes a platform with the same keys.
#[derive(Debug, Default, Deserialize)]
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

#[derive(Debug, Default, Deserialize)]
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

impl Saved {
    /// All images. There are none if the files are something else. `source` is the path for messages.
    pub fn images(&self, source: &str) -> Result<Vec<Image>, Flaw> {
        let of_docker = |listed: &DockerImage| {
            image(source, full_names(listed.repo_tags.iter().flatten()), self.docker_files(listed)?)
        };
        let mut images: Vec<Image> = self.docker_list()?.iter().map(of_docker).collect::<Result<_, _>>()?;
        if let (Some(manifest), Some(_), []) = (self.file("manifest.json"), self.file("version"), &images[..]) {
            images.push(image(source, BTreeSet::new(), self.oci_files(manifest.clone(), None, Document::any_child)?)?);
        }
        // Docker writes both lists, and some of its releases leave layers or images out of the index. But only the index
        // has the images for other processors than Docker's own.
        if self.file("index.json").is_some() && images.iter().all(|image| image.platform != PLATFORM) {
            let named = |entry: &Descriptor| {
                let names = NAME_ANNOTATIONS.iter().filter_map(|key| entry.annotations.get(*key));
                let names = full_names(names.filter(|name| name.contains([':', '/'])));
                image(source, names, self.oci_files(self.blob(entry.digest)?, None, Document::any_child)?)
            };
            match self.index()?.iter().map(named).collect() {
                Ok(of_index) => images = of_index,
                Err(flaw) if images.is_empty() => return Err(flaw),
                Err(_) => {}
            }
        }
        Ok(images)
    }

    /// The image with this full reference, for FMP's platform. The index comes first, so that the image keeps its manifest.
    pub fn image_named(&self, reference: &str) -> Result<Option<ImageFiles>, Flaw> {
        let is_it = |name: &String| full_reference(name) == reference;
        let entry = self.index().unwrap_or_default().into_iter().find(|entry| entry.annotations.values().any(is_it));
        let of_index = entry
            .map(|entry| self.oci_files(self.blob(entry.digest)?, entry.media_type, Document::own_child))
            .transpose();
        if let Ok(Some(_)) = of_index {
            return of_index;
        }
        let listed = self.docker_list()?.into_iter().find(|image| image.repo_tags.iter().flatten().any(is_it));
        listed.map_or(of_index, |listed| self.docker_files(&listed).map(Some))
    }

    /// The entries of `index.json`.
    pub(crate) fn index(&self) -> Result<Vec<Descriptor>, Flaw> {
        let index = self.file("index.json").map(Part::json::<Document>).transpose()?;
        Ok(index.and_then(|index| index.manifests).unwrap_or_default())
    }

    fn docker_list(&self) -> Result<Vec<DockerImage>, Flaw> {
        let text = self.file("manifest.json").map(Part::text).transpose()?.unwrap_or_default();
        Ok(if text.trim_ascii_start().starts_with(b"[") { serde_json::from_slice(&text)? } else { Vec::new() })
    }

    fn docker_files(&self, listed: &DockerImage) -> Result<ImageFiles, Flaw> {
        let part = |path: &PathBuf| {
            let part = self.file(path_without_dots(path)).ok_or_else(|| Flaw::Lacks(path.display().to_string()))?;
            // A file that is named after a digest has this digest.
            let digest = path.file_stem().and_then(|stem| Digest::from_hex(stem.to_str()?).ok());
            Ok::<_, Flaw>(Part { digest, ..part.clone() })
        };
        let layers = listed.layers.iter().map(part).collect::<Result<_, _>>()?;
        Ok(ImageFiles { manifest: None, config: part(&listed.config)?, layers })
    }

    /// The image of the manifest in `part`. In an index, `choose` finds the entry to follow.
    fn oci_files(
        &self,
        mut part: Part,
        mut media_type: Option<String>,
        choose: fn(&Document) -> Option<&Descriptor>,
    ) -> Result<ImageFiles, Flaw> {
        for _ in 0..MAX_NESTED_INDEXES {
            let document: Document = part.json()?;
            if let Some(config) = &document.config {
                let layers = document.layers.iter().flatten().map(|layer| self.blob(layer.digest));
                let (config, layers) = (self.blob(config.digest)?, layers.collect::<Result<_, _>>()?);
                return Ok(ImageFiles { manifest: Some((part, document.media_type.or(media_type))), config, layers });
            }
            let Some(child) = choose(&document) else { break };
            (part, media_type) = (self.blob(child.digest)?, child.media_type.clone());
        }
        Err(Flaw::Lacks("the manifest of an image".to_owned()))
    }

    pub(crate) fn file(&self, path: impl AsRef<Path>) -> Option<&Part> {
        self.0.get(path.as_ref())
    }

    fn blob(&self, digest: Digest) -> Result<Part, Flaw> {
        let hex = digest.hex();
        let paths = [format!("blobs/sha256/{hex}"), format!("{hex}.manifest.json"), hex];
        let part = paths.iter().find_map(|path| self.file(path)).ok_or(Flaw::LacksBlob(digest))?;
        Ok(Part { digest: Some(digest), ..part.clone() })
    }
}

fn image(
    source: &str,
    names: BTreeSet<String>,
    ImageFiles { config, mut layers, .. }: ImageFiles,
) -> Result<Image, Flaw> {
    let text = config.text()?;
    let described: Config = serde_json::from_slice(&text)?;
    let (platform, content) = (described.platform(), described.rootfs.diff_ids);
    if layers.len() < content.len() {
        return Err(Flaw::Lacks(format!("{} of {} layers", content.len() - layers.len(), content.len())));
    }
    for (layer, digest) in layers.iter_mut().zip(&content) {
        if layer.compression()?.is_none() {
            layer.digest = Some(*digest);
        }
    }
    Ok(Image { source: source.to_owned(), names, id: Digest::of(&text), platform, config, layers })
}

/// The full references of those `names` that have a tag. A bundle holds images only by their tags.
fn full_names<'n>(names: impl Iterator<Item = &'n String>) -> BTreeSet<String> {
    names.map(|name| full_reference(name)).filter(|name| ImageName::parse(name).is_some()).collect()
}
