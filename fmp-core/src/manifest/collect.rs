//! Collects the objects of one folder, and all problems with its files.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use super::{
    BadManifest, BadManifests, CRD, Fault, Folder, ManifestFile, Place, SECRET, names,
    origin::{LineNumbers, Origin, Origins},
    place,
    sops::{self, ONLY_VALUES, SecretValues},
    word,
    yaml::{self, Dialect, Document},
};
use crate::{Secret, resource::Object, shortened::Shortened, tree::Tree};

/// An object, with its place in a file.
struct LocatedObject<'f> {
    object: Object,
    file: &'f ManifestFile,
    place: Range<usize>,
    lines: LineNumbers,
}

pub(super) struct Collector<'f> {
    dialect: Dialect,
    found: BTreeMap<String, LocatedObject<'f>>,
    /// The kinds that the objects define, and whether the objects of each kind belong to a namespace.
    scopes: BTreeMap<String, bool>,
    bad: Vec<BadManifest>,
    /// The texts of files with problems. All problems with a file share its text.
    texts: BTreeMap<&'f str, Arc<Secret>>,
    /// The names of the files that contain no object.
    empty: Vec<String>,
}

impl<'f> Collector<'f> {
    pub(super) fn new(dialect: Dialect) -> Self {
        let (found, scopes, texts) = Default::default();
        Self { dialect, found, scopes, bad: Vec::new(), texts, empty: Vec::new() }
    }

    /// Returns a document for each object in the files, and reports what is no YAML.
    pub(super) fn read_all(&mut self, files: &'f [ManifestFile]) -> Vec<(&'f ManifestFile, Document)> {
        files.iter().flat_map(|file| self.read(file).into_iter().map(move |document| (file, document))).collect()
    }

    pub(super) fn read(&mut self, file: &'f ManifestFile) -> Vec<Document> {
        let (documents, faults) = yaml::documents(&file.text, self.dialect);
        let documents: Vec<Document> = documents.into_iter().flat_map(items).collect();
        // Templates that render nothing are usual.
        if documents.is_empty() && faults.is_empty() && self.dialect == Dialect::Written {
            self.empty.push(file.name.clone());
        }
        faults.into_iter().for_each(|fault| self.report(file, fault));
        documents
    }

    pub(super) fn report(&mut self, file: &'f ManifestFile, fault: Fault) {
        let text = self.texts.entry(&file.name).or_insert_with(|| Secret::new(file.text.as_str()).into()).clone();
        self.bad.push(BadManifest { file: file.name.clone(), text, fault });
    }

    /// Adds an object that a plan may show in full.
    pub(super) fn add(&mut self, file: &'f ManifestFile, document: Document) {
        match object(&document.tree, &document.place) {
            Ok(object) if object.kind() == SECRET => {
                let message = format!("Secret {} must not be in a manifest: plans show manifests", object.name());
                let help = match self.dialect {
                    Dialect::Written => ONLY_VALUES,
                    Dialect::Rendered => {
                        "refer to an existing Secret instead, and put that into a folder of manifests, encrypted with SOPS"
                    }
                };
                self.report(file, Fault::new(message, document.place, help));
            }
            Ok(object) if sops::has_ciphertext(&object) => {
                let message = format!("{} has a value that SOPS has encrypted", object.key);
                self.report(file, Fault::new(message, document.place, sops::ONLY_SECRETS));
            }
            object => self.insert(file, document, object),
        }
    }

    /// Adds a Secret whose values were replaced by marks.
    pub(super) fn add_encrypted(&mut self, file: &'f ManifestFile, document: Document) {
        let object = object(&document.tree, &document.place);
        self.insert(file, document, object);
    }

    fn insert(
        &mut self,
        file: &'f ManifestFile,
        Document { tree, place, lines }: Document,
        object: Result<Object, Fault>,
    ) {
        let object = match object {
            Ok(object) => object,
            Err(fault) => return self.report(file, fault),
        };
        self.scopes.extend(defined_scope(&tree));
        let key = object.key.clone();
        if let Some(first) = self.found.insert(key, LocatedObject { object, file, place: place.clone(), lines }) {
            self.report(file, duplicate_object_fault(&first, place));
        }
    }

    pub(super) fn finish(mut self) -> Result<Folder, BadManifests> {
        let found = std::mem::take(&mut self.found);
        for placed in found.values() {
            if let Some(fault) = namespace_fault(placed, &self.scopes) {
                self.report(placed.file, fault);
            }
        }
        if !self.bad.is_empty() {
            // Problems are grouped by the beginning of their advice, which is the same for all problems of one kind.
            let shortened = Shortened::new(&self.bad, |bad| bad.fault.help.split(' ').take(3).collect::<String>());
            return Err(BadManifests { list: self.bad, shortened });
        }
        let is_rendered = self.dialect == Dialect::Rendered;
        let split = |(key, LocatedObject { object, file, lines, .. })| {
            (object, (key, Origin { file: file.name.as_str().into(), lines: Arc::new(lines), is_rendered }))
        };
        let (objects, origins) = found.into_iter().map(split).unzip();
        Ok(Folder {
            objects,
            origins: Origins::new(origins),
            empty_files: self.empty,
            secret_values: SecretValues::new(),
        })
    }
}

/// The kind that a `CustomResourceDefinition` defines, and whether its objects belong to a namespace.
pub(super) fn defined_scope(tree: &Tree) -> Option<(String, bool)> {
    let text = |keys: &[&str]| tree.at(keys.iter().copied()).and_then(Tree::text);
    text(&["kind"]).filter(|kind| *kind == CRD)?;
    let kind = format!("{}.{}", text(&["spec", "names", "kind"])?, text(&["spec", "group"])?);
    Some((kind, text(&["spec", "scope"])? == "Namespaced"))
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
    Fault::new(format!("{kind} {name} has no `metadata.namespace`"), at.clone(), help)
}

fn forbidden_namespace_fault(kind: &str, name: &str, at: &Range<usize>) -> Fault {
    let message = format!("{kind} {name} can't be in a namespace");
    Fault::new(message, at.clone(), "remove `metadata.namespace`")
}

fn duplicate_object_fault(first: &LocatedObject<'_>, place: Range<usize>) -> Fault {
    let line = first.lines.line;
    let message = format!("{} is written twice", first.object.key);
    Fault::new(message, place, &format!("the first one is in {} at line {line}: keep one", first.file.name))
}

/// The objects in a YAML document. A document of the kind `List`, or of a kind such as `RoleList`, contains several objects.
fn items(Document { tree, place, lines }: Document) -> Vec<Document> {
    let kind = tree.get("kind").and_then(Tree::text).unwrap_or_default();
    // A custom kind may also end with `List`. Its objects have a name.
    let is_typed_list =
        kind.ends_with("List") && tree.get("items").is_some() && tree.at(["metadata", "name"]).is_none();
    let is_list = kind == "List" || is_typed_list;
    let items = match tree {
        Tree::Map(mut map) if is_list => match map.remove("items") {
            Some(Tree::List(items)) => items,
            other => other.into_iter().collect(),
        },
        tree => return vec![Document { tree, place, lines }],
    };
    let lines_of =
        |at: usize| lines.field("items").and_then(|items| items.parts.get(at)).map_or(&lines, |(_, own)| own);
    let document = |(at, tree)| Document { tree, place: place.clone(), lines: lines_of(at).clone() };
    items.into_iter().enumerate().map(document).collect()
}

pub(super) fn object(tree: &Tree, at: &Range<usize>) -> Result<Object, Fault> {
    let fault = |message: String, help: &str| Fault::new(message, at.clone(), help);
    let text = |keys: &[&str]| tree.at(keys.iter().copied()).and_then(Tree::text).filter(|text| !text.is_empty());
    let needed = |keys: &[&str]| {
        let missing = || fault(format!("`{}` is missing", keys.join(".")), "every object needs it");
        text(keys).ok_or_else(missing)
    };
    let (version, kind) = (needed(&["apiVersion"])?, needed(&["kind"])?);
    if version.starts_with("kustomize.config.k8s.io/") {
        let help = "call the file kustomization.yaml; FMP then renders its folder";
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
    match (place(version, kind), namespace) {
        (Some(Place::Namespace), "") => return Err(missing_namespace_fault(kind, name, at)),
        (Some(Place::Cluster), inside) if !inside.is_empty() => return Err(forbidden_namespace_fault(kind, name, at)),
        (Some(_) | None, _) => {}
    }
    Ok(Object::new(&word(version, kind), namespace, name, tree.lines()))
}
