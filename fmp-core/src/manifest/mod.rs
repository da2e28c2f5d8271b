//! Manifests: reads YAML and JSON files into Kubernetes objects.
//!
//! This module finds all mistakes that can be found without an API. The caller of this crate reads the files. The main
//! function is [`parse`].

mod kind;
pub(crate) mod layout;
mod names;
#[cfg(test)]
mod tests;
mod unread;
mod yaml;

use std::{collections::BTreeMap, fmt, ops::Range, sync::Arc};

pub use kind::{CRD, Place, SECRET, SLICE, is_foreign, is_of_component, is_workload, list_path, own, place, word};
use miette::{Diagnostic, LabeledSpan, NamedSource, SourceCode};
pub use unread::{Unread, Unused};

use self::yaml::Document;
use crate::{
    resource::Object,
    shortened::{self, Shortened},
    tree::Tree,
};

/// The objects in each folder of manifests, by the path that `cluster.toml` contains.
#[derive(Debug, Clone, Default)]
pub struct Manifests(BTreeMap<String, Vec<Object>>);

impl Manifests {
    /// Adds the objects in the folder at `path`.
    #[must_use]
    pub fn with(mut self, path: &str, objects: Vec<Object>) -> Self {
        self.0.insert(path.to_owned(), objects);
        self
    }

    /// The objects in the folder at `path`. `None` if the caller did not read this folder.
    pub fn of(&self, path: &str) -> Option<&[Object]> {
        self.0.get(path).map(Vec::as_slice)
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

/// One problem with a file in a folder of manifests.
#[derive(Debug)]
pub struct BadManifest {
    source: NamedSource<Arc<str>>,
    fault: Fault,
    /// Whether the line with the problem is short enough to be shown.
    is_line_shown: bool,
}

/// What is wrong in a file, at which place, and how the user can correct it.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Fault {
    message: String,
    place: Range<usize>,
    label: String,
    help: String,
}

impl Fault {
    fn new(message: String, place: Range<usize>, label: &str, help: &str) -> Self {
        Self { message, place, label: label.to_owned(), help: help.to_owned() }
    }
}

/// An object, with its place in a file.
struct LocatedObject<'a> {
    object: Object,
    file: &'a ManifestFile,
    place: Range<usize>,
}

/// Reads all objects from the files of one folder, sorted by key.
///
/// # Errors
/// All problems with the files.
pub fn parse(files: &[ManifestFile]) -> Result<Vec<Object>, BadManifests> {
    parse_with_empty(files).map(|(objects, _)| objects)
}

/// Reads all objects as [`parse`] does, and also returns the files that contain no object. Objects that such a file
/// contained earlier may still exist in the cluster: see [`Unread`].
///
/// # Errors
/// The errors are those of [`parse`].
pub fn parse_with_empty<'f>(files: &'f [ManifestFile]) -> Result<(Vec<Object>, Vec<&'f ManifestFile>), BadManifests> {
    let mut bad = Vec::new();
    let mut empty = Vec::new();
    let mut found: BTreeMap<String, LocatedObject<'_>> = BTreeMap::new();
    let mut texts: BTreeMap<&str, Arc<str>> = BTreeMap::new();
    let mut report = |file: &'f ManifestFile, mut fault: Fault| {
        // All problems with a file share its text.
        let text = texts.entry(&file.name).or_insert_with(|| file.text.as_str().into()).clone();
        let (message, is_line_shown) = shortened::message(&fault.message, &text, fault.place.start);
        fault.message = message;
        bad.push(BadManifest { source: NamedSource::new(&file.name, text), fault, is_line_shown });
    };
    for file in files {
        let (documents, faults) = yaml::documents(&file.text);
        let documents: Vec<Document> = documents.into_iter().flat_map(items).collect();
        if documents.is_empty() && faults.is_empty() {
            empty.push(file);
        }
        faults.into_iter().for_each(|fault| report(file, fault));
        for Document { tree, place } in documents {
            match object(&tree, &place) {
                Ok(object) => {
                    let key = object.key.clone();
                    let placed = LocatedObject { object, file, place: place.clone() };
                    if let Some(first) = found.insert(key, placed) {
                        report(file, duplicate_object_fault(&first, place));
                    }
                }
                Err(fault) => report(file, fault),
            }
        }
    }
    let scopes = scopes(found.values());
    found.values().for_each(|placed| {
        if let Some(fault) = namespace_fault(placed, &scopes) {
            report(placed.file, fault);
        }
    });
    if !bad.is_empty() {
        // Problems are grouped by their label, which is the same for all problems of one kind.
        let shortened = Shortened::new(&bad, |bad| bad.fault.label.clone());
        return Err(BadManifests { list: bad, shortened });
    }
    Ok((found.into_values().map(|placed| placed.object).collect(), empty))
}

/// The value of a YAML text that has exactly one document.
///
/// # Errors
/// What is wrong with the text, in words.
pub(crate) fn single_document(text: &str) -> Result<Tree, String> {
    let (mut documents, faults) = yaml::documents(text);
    match (documents.pop(), documents.is_empty(), faults.into_iter().next()) {
        (_, _, Some(fault)) => Err(fault.message),
        (Some(document), true, None) => Ok(document.tree),
        (_, _, None) => Err("this is not one YAML document".to_owned()),
    }
}

/// The kinds that `found` defines, and whether the objects of each kind belong to a namespace.
fn scopes<'a>(found: impl Iterator<Item = &'a LocatedObject<'a>>) -> BTreeMap<String, bool> {
    let scope = |placed: &LocatedObject<'_>| {
        let tree = placed.object.tree();
        let text_at = |keys: &[&str]| tree.at(keys.iter().copied()).and_then(Tree::text).map(str::to_owned);
        let (kind, group) = (text_at(&["spec", "names", "kind"])?, text_at(&["spec", "group"])?);
        Some((format!("{kind}.{group}"), text_at(&["spec", "scope"])? == "Namespaced"))
    };
    found.filter(|placed| placed.object.kind() == CRD).filter_map(scope).collect()
}

/// The problem with an object that has no namespace and needs one, or has one and must not. Only kinds that the files
/// themselves define (`scopes`) are checked here.
fn namespace_fault(placed: &LocatedObject<'_>, scopes: &BTreeMap<String, bool>) -> Option<Fault> {
    let (kind, name) = (placed.object.kind(), placed.object.name());
    let is_inside = placed.object.namespace().is_some();
    match (scopes.get(kind)?, is_inside) {
        (true, false) => Some(missing_namespace_fault(kind, name, &placed.place)),
        (false, true) => Some(forbidden_namespace_fault(kind, name, &placed.place)),
        (true, true) | (false, false) => None,
    }
}

fn missing_namespace_fault(kind: &str, name: &str, at: &Range<usize>) -> Fault {
    let help = "write the namespace that it belongs to, even if it is `default`";
    Fault::new(format!("{kind} {name} has no `metadata.namespace`"), at.clone(), "this object", help)
}

fn forbidden_namespace_fault(kind: &str, name: &str, at: &Range<usize>) -> Fault {
    let message = format!("{kind} {name} can't be in a namespace");
    Fault::new(message, at.clone(), "this object", "remove `metadata.namespace`")
}

fn duplicate_object_fault(first: &LocatedObject<'_>, place: Range<usize>) -> Fault {
    let line = first.file.text[..first.place.start].matches('\n').count() + 1;
    let message = format!("{} is written twice", first.object.key);
    Fault::new(message, place, "again", &format!("the first one is in {} at line {line}: keep one", first.file.name))
}

/// The objects in a YAML document. A document of the kind `List`, or of a kind such as `RoleList`, contains several objects.
fn items(Document { tree, place }: Document) -> Vec<Document> {
    let kind = tree.get("kind").and_then(Tree::text).unwrap_or_default();
    // A custom kind may also end with `List`. Its objects have a name.
    let is_typed_list =
        kind.ends_with("List") && tree.get("items").is_some() && tree.at(["metadata", "name"]).is_none();
    let is_list = kind == "List" || is_typed_list;
    match tree {
        Tree::Map(mut map) if is_list => match map.remove("items") {
            Some(Tree::List(items)) => items.into_iter().map(|tree| Document { tree, place: place.clone() }).collect(),
            other => other.into_iter().map(|tree| Document { tree, place: place.clone() }).collect(),
        },
        tree => vec![Document { tree, place }],
    }
}

fn object(tree: &Tree, at: &Range<usize>) -> Result<Object, Fault> {
    let fault = |message: String, help: &str| Fault::new(message, at.clone(), "this object", help);
    let text = |keys: &[&str]| tree.at(keys.iter().copied()).and_then(Tree::text).filter(|text| !text.is_empty());
    let needed = |keys: &[&str]| {
        let missing = || fault(format!("`{}` is missing", keys.join(".")), "every object needs it");
        text(keys).ok_or_else(missing)
    };
    let (version, kind) = (needed(&["apiVersion"])?, needed(&["kind"])?);
    if version.starts_with("kustomize.config.k8s.io/") {
        let help = "write the output of `kubectl kustomize` into a folder of its own, and name that folder";
        return Err(fault(format!("a {kind} is input for kustomize, and no object of the API"), help));
    }
    let name = needed(&["metadata", "name"])?;
    if (version, kind) == ("v1", "Node") {
        let help = "write its `labels` and `taints` into its table in cluster.toml";
        return Err(fault(format!("Node {name} must not be in a manifest: FMP writes the Nodes itself"), help));
    }
    let namespace = text(&["metadata", "namespace"]).unwrap_or("");
    if let Some((message, help)) = names::mistake(version, kind, name, namespace) {
        return Err(fault(message, &help));
    }
    if (version, kind) == ("v1", "Secret") {
        let help = "create it with `fmp kubectl`, and refer to it by name in your manifests";
        return Err(fault(format!("Secret {name} must not be in a manifest: plans show manifests"), help));
    }
    match (place(version, kind), namespace) {
        (Some(Place::Namespace), "") => return Err(missing_namespace_fault(kind, name, at)),
        (Some(Place::Cluster), inside) if !inside.is_empty() => return Err(forbidden_namespace_fault(kind, name, at)),
        (Some(_) | None, _) => {}
    }
    Ok(Object::new(&word(version, kind), namespace, name, tree.lines()))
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
        f.write_str(&self.fault.message)
    }
}

impl std::error::Error for BadManifest {}

impl Diagnostic for BadManifest {
    fn source_code(&self) -> Option<&dyn SourceCode> {
        Some(&self.source)
    }

    fn help<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        Some(Box::new(&self.fault.help))
    }

    fn labels(&self) -> Option<Box<dyn Iterator<Item = LabeledSpan> + '_>> {
        let Fault { place, label, .. } = &self.fault;
        let label = || LabeledSpan::new_with_span(Some(label.clone()), place.clone());
        self.is_line_shown.then(|| Box::new([label()].into_iter()) as Box<dyn Iterator<Item = _>>)
    }
}
