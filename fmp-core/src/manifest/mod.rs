//! Manifests: reads YAML and JSON files into Kubernetes objects.
//!
//! This module finds all mistakes that can be found without an API. The caller of this crate reads the files. The main
//! function is [`parse_folder`].

pub mod chart;
mod collect;
pub mod jobs;
mod kind;
#[doc(hidden)]
pub mod kustomization;
pub(crate) mod layout;
mod limits;
mod names;
mod origin;
mod path;
#[doc(hidden)]
pub mod pods;
#[doc(hidden)]
pub mod relations;
pub mod schema;
#[doc(hidden)]
pub mod selector;
pub mod sops;
#[cfg(test)]
mod tests;
mod unread;
mod yaml;

use std::{collections::BTreeMap, fmt, ops::Range, sync::Arc};

pub use kind::{
    CRD, ENDPOINTS, Place, SECRET, SLICE, is_foreign, is_of_component, is_workload, list_path, own, place, word,
};
use miette::Diagnostic;
pub use origin::Origins;
pub use path::{FieldPath, PathPart};
pub use pods::images_for_operator;
pub use unread::{Unread, Unused};

use self::{collect::Collector, yaml::Dialect};
use crate::{
    Secret,
    resource::Object,
    shortened::{self, Shortened},
    text::line_and_column,
    tree::Tree,
};

/// The annotation with the digest of the manifest from which an object was made.
pub const DIGEST: &str = "fmp.io/digest";

/// The annotation in which `kubectl apply` stores the whole object.
pub const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The objects in each folder of manifests, by the path that `cluster.toml` contains.
#[derive(Debug, Clone, Default)]
pub struct Manifests {
    objects: BTreeMap<String, Vec<Object>>,
    pub(crate) origins: Origins,
}

impl Manifests {
    /// Adds the objects in the folder at `path`.
    #[must_use]
    pub fn with(mut self, path: &str, objects: Vec<Object>) -> Self {
        self.objects.insert(path.to_owned(), objects);
        self
    }

    /// Like [`with`](Self::with). Plans can then name the file and the line of a mistake.
    #[must_use]
    pub fn with_folder(mut self, path: &str, folder: Folder) -> Self {
        self.origins.extend(folder.origins);
        self.with(path, folder.objects)
    }

    /// The objects in the folder at `path`. `None` if the caller did not read this folder.
    pub fn of(&self, path: &str) -> Option<&[Object]> {
        self.objects.get(path).map(Vec::as_slice)
    }
}

/// A file in a folder of manifests.
#[derive(Debug, Clone)]
pub struct ManifestFile {
    /// The path of the file, for messages.
    pub name: String,
    /// The content of the file.
    pub text: String,
}

/// All problems with the files in a folder of manifests.
#[derive(Debug)]
pub struct BadManifests {
    list: Vec<BadManifest>,
    shortened: Shortened,
}

/// One problem with a file in a folder of manifests. It names the file and the line, and shows no value: any of them may be a
/// password.
#[derive(Debug)]
pub struct BadManifest {
    file: String,
    /// The content of the file. Only problems that are shown count its lines.
    text: Arc<Secret>,
    fault: Fault,
}

/// What is wrong in a file, at which place, and how the user can correct it. The texts may quote names and keys, but no values.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Fault {
    message: String,
    place: Range<usize>,
    help: String,
}

impl Fault {
    fn new(message: impl Into<String>, place: Range<usize>, help: &str) -> Self {
        Self { message: message.into(), place, help: help.to_owned() }
    }
}

/// The content of one folder of manifests.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Folder {
    /// The objects, sorted by key.
    pub objects: Vec<Object>,
    /// Where the objects are written.
    pub origins: Origins,
    /// The names of the files that contain no object. Objects that such a file contained earlier may still exist in the cluster: see
    /// [`Unread`].
    pub empty_files: Vec<String>,
    /// The values of the Secrets among the objects.
    pub secret_values: sops::SecretValues,
}

impl Folder {
    /// Adds an object that no file contains, unless the folder has one with its key.
    pub fn insert(&mut self, object: Object) {
        if let Err(at) = self.objects.binary_search_by(|own| own.key.cmp(&object.key)) {
            self.objects.insert(at, object);
        }
    }
}

/// Reads all objects from the files of one folder, sorted by key.
///
/// # Errors
/// All problems with the files.
pub fn parse(files: &[ManifestFile]) -> Result<Vec<Object>, BadManifests> {
    parse_folder(files, &[]).map(|folder| folder.objects)
}

/// Reads all objects as [`parse`] does, and also returns the files that contain no object.
///
/// # Errors
/// The errors are those of [`parse`].
pub fn parse_with_empty(files: &[ManifestFile]) -> Result<(Vec<Object>, Vec<&ManifestFile>), BadManifests> {
    let Folder { objects, empty_files, .. } = parse_folder(files, &[])?;
    Ok((objects, files.iter().filter(|file| empty_files.contains(&file.name)).collect()))
}

/// Reads the plain and the encrypted files of one folder.
///
/// # Errors
/// The errors are those of [`parse`].
pub fn parse_folder(files: &[ManifestFile], decrypted: &[sops::DecryptedFile]) -> Result<Folder, BadManifests> {
    let (mut collector, mut secret_values) = (Collector::new(Dialect::Written), sops::SecretValues::new());
    for file in files {
        collector.read(file).into_iter().for_each(|document| collector.add(file, document));
    }
    decrypted.iter().for_each(|file| sops::add(&mut collector, &mut secret_values, file));
    Ok(Folder { secret_values, ..collector.finish()? })
}

/// Reads the output of `kubectl kustomize`.
///
/// # Errors
/// The errors are those of [`parse`].
pub fn parse_rendered(output: &ManifestFile) -> Result<Folder, BadManifests> {
    let mut collector = Collector::new(Dialect::Rendered);
    collector.read(output).into_iter().for_each(|document| collector.add(output, document));
    collector.finish()
}

/// The text of an annotation of an object.
pub fn annotation<'t>(object: &'t Tree, name: &str) -> Option<&'t str> {
    object.at(["metadata", "annotations", name])?.text()
}

/// Adds annotations to an object.
pub fn annotate<const N: usize>(object: &mut Tree, annotations: [(&str, String); N]) {
    let path = FieldPath::from(["metadata", "annotations"]);
    let mut all = path.find(object).and_then(Tree::map).cloned().unwrap_or_default();
    all.extend(annotations.map(|(name, value)| (name.to_owned(), Tree::Text(value))));
    path.set(object, Some(Tree::Map(all)));
}

/// The value of a YAML text that has exactly one document.
///
/// # Errors
/// What is wrong with the text, in words.
pub(crate) fn single_document(text: &str) -> Result<Tree, String> {
    let (mut documents, faults) = yaml::documents(text, Dialect::Written);
    match (documents.pop(), documents.is_empty(), faults.into_iter().next()) {
        (_, _, Some(fault)) => Err(fault.message),
        (Some(document), true, None) => Ok(document.tree),
        (_, _, None) => Err("this is not one YAML document".to_owned()),
    }
}

impl BadManifests {
    /// All problems, in the order of the files and of the places in them.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &BadManifest> {
        self.list.iter()
    }
}

impl fmt::Display for BadManifests {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.list.len() == 1 { "" } else { "s" };
        write!(f, "{} problem{plural} in the manifests", self.list.len())
    }
}

impl std::error::Error for BadManifests {}

impl Diagnostic for BadManifests {
    fn related<'a>(&'a self) -> Option<Box<dyn Iterator<Item = &'a dyn Diagnostic> + 'a>> {
        Some(Box::new(self.shortened.diagnostics(&self.list)))
    }
}

impl fmt::Display for BadManifest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = str::from_utf8(self.text.expose()).unwrap_or_default();
        let (line, column) = line_and_column(text, self.fault.place.start);
        write!(f, "{}:{line}:{column}: {}", self.file, shortened::cut(&self.fault.message))
    }
}

impl std::error::Error for BadManifest {}

impl Diagnostic for BadManifest {
    fn help<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        Some(Box::new(&self.fault.help))
    }
}
