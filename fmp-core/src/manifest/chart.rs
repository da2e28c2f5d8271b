//! Turns the output of `helm template` into objects that go the way of all manifests.
//!
//! Helm adds namespaces and runs hooks only when it installs a chart. This module writes both into the objects. The main function is
//! [`parse`].

use std::collections::{BTreeMap, BTreeSet};

use super::{
    BadManifests, Fault, Folder, ManifestFile, SECRET, annotate, annotation,
    collect::{Collector, defined_scope},
    jobs::{self, HOOK, RELEASE, RELEASE_RECORD},
    kind::Place,
    path::{FieldPath, PathPart},
    schema,
    yaml::{Dialect, Document},
};
use crate::{Digest, resource::Object, tree::Tree};

/// Helm's annotation with the events at which a hook runs.
const HELM_HOOK: &str = "helm.sh/hook";

/// The events of hooks that belong to an installation or an upgrade.
const INSTALL_EVENTS: [&str; 4] = ["pre-install", "pre-upgrade", "post-install", "post-upgrade"];

/// The annotation of a hook with the digest of all objects of its chart. So each change of the chart changes the hook.
const CHART_DIGEST: &str = "fmp.io/chart-digest";

/// The annotation in `Chart.yaml` with the namespace of the release.
const NAMESPACE: &str = "fmp.io/namespace";

/// The kinds that give the Jobs of hooks their rights. Charts declare these objects as hooks too. FMP applies them before all hooks,
/// and keeps them.
pub(crate) const KINDS_OF_RIGHTS: [&str; 5] =
    ["ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding", "ServiceAccount"];

/// The namespaces that every cluster has.
const BUILT_IN_NAMESPACES: [&str; 4] = ["default", "kube-node-lease", "kube-public", "kube-system"];

/// The line with which Helm begins each document, before the name of the template.
const SOURCE: &str = "# Source: ";

/// One installation of a chart.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Release {
    /// The name of the release.
    pub name: String,
    /// The namespace of objects that name none.
    pub namespace: String,
}

impl Release {
    /// The release with this name. `description` is the text of its `Chart.yaml`, which may name another namespace than `name`.
    pub fn new(name: &str, description: &str) -> Self {
        let description = super::single_document(description).unwrap_or(Tree::Null);
        let namespace = description.at(["annotations", NAMESPACE]).and_then(Tree::text).unwrap_or(name);
        Self { name: name.to_owned(), namespace: namespace.to_owned() }
    }

    /// The object of the release's namespace, unless every cluster has it.
    pub fn namespace_object(&self) -> Option<Object> {
        let name = Tree::Text(self.namespace.clone()).line();
        let manifest = format!(r#"{{"apiVersion":"v1","kind":"Namespace","metadata":{{"name":{name}}}}}"#);
        let is_new = !BUILT_IN_NAMESPACES.contains(&&*self.namespace);
        is_new.then(|| Object::new("Namespace", "", &self.namespace, manifest))
    }
}

/// Reads the objects of a chart from the output of two runs of `helm template`. `folder` is the chart's folder, for messages.
///
/// # Errors
/// All mistakes in the objects, the hooks that FMP can't run, and the fields that differ between the two runs.
pub fn parse(release: &Release, folder: &str, outputs: [&str; 2]) -> Result<Folder, BadManifests> {
    let [files, other_files] = outputs.map(|output| templates(folder, output));
    let read = |files| {
        let mut collector = Collector::new(Dialect::Rendered);
        let mut documents = collector.read_all(files);
        documents.retain(|(_, document)| !is_test(&document.tree));
        (collector, documents)
    };
    let ((mut collector, documents), (_, others)) = (read(&files), read(&other_files));
    let trees = || documents.iter().map(|(_, document)| &document.tree);
    let scopes: Vec<(String, bool)> = trees().filter_map(defined_scope).collect();
    let digest = Digest::of(trees().map(Tree::line).collect::<String>());
    let mut others = others.iter().map(|(_, document)| &document.tree);
    for (file, mut document) in documents {
        let adapted = check_equal(&document, others.next()).and_then(|()| {
            let help = "switch the hook off in values.yaml, or change its template";
            adapt_hook(&release.name, digest, &mut document.tree)
                .map_err(|why| Fault::new(why, document.place.clone(), help))
        });
        set_namespace(release, &scopes, &mut document.tree);
        match adapted {
            Ok(()) => collector.add(file, document),
            Err(fault) => collector.report(file, fault),
        }
    }
    let mut folder = collector.finish()?;
    folder.insert(jobs::record(&format!("{RELEASE_RECORD}{}", release.name), [("namespace", &release.namespace)]));
    Ok(folder)
}

/// The keys of Secrets, by the name of each Secret.
pub type SecretKeys = BTreeMap<String, BTreeSet<String>>;

/// The content of files that the user did not write.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Shipped {
    /// The objects to install, sorted by key. None of them is a Secret.
    pub objects: Vec<Object>,
    /// The keys of the Secrets. Their values are left out.
    pub secrets: SecretKeys,
    /// The namespaces that the Secrets name.
    pub namespaces_of_secrets: BTreeSet<String>,
    /// The hooks that Helm runs only for a test, a deletion or a rollback, each as `KIND NAME`. They are left out.
    pub other_hooks: Vec<String>,
}

/// Reads manifests as `kubectl apply --namespace NAMESPACE` does. This suits files that the user did not write and can't correct.
///
/// # Errors
/// All mistakes in the objects.
pub fn parse_in_namespace(files: &[ManifestFile], namespace: &str) -> Result<Shipped, BadManifests> {
    let release = Release { name: String::new(), namespace: namespace.to_owned() };
    let mut collector = Collector::new(Dialect::Rendered);
    let documents = collector.read_all(files);
    let scopes: Vec<(String, bool)> =
        documents.iter().filter_map(|(_, document)| defined_scope(&document.tree)).collect();
    let mut shipped = Shipped::default();
    for (file, mut document) in documents {
        let tree = &mut document.tree;
        let text = |keys: &[&str]| tree.at(keys.iter().copied()).and_then(Tree::text).unwrap_or_default();
        if !events(tree).is_empty() && !events(tree).iter().any(|event| INSTALL_EVENTS.contains(event)) {
            shipped.other_hooks.push(subject(tree));
        } else if (text(&["apiVersion"]), text(&["kind"])) == ("v1", SECRET) {
            let keys = ["data", "stringData"].into_iter().filter_map(|field| tree.get(field)?.map());
            let known = shipped.secrets.entry(text(&["metadata", "name"]).to_owned()).or_default();
            known.extend(keys.flat_map(BTreeMap::keys).cloned());
            let named = Some(text(&["metadata", "namespace"])).filter(|name| !name.is_empty());
            shipped.namespaces_of_secrets.extend(named.map(str::to_owned));
        } else {
            set_namespace(&release, &scopes, tree);
            collector.add(file, document);
        }
    }
    Ok(Shipped { objects: collector.finish()?.objects, ..shipped })
}

/// Splits Helm's output into one file for each template.
fn templates(folder: &str, output: &str) -> Vec<ManifestFile> {
    let mut files = vec![ManifestFile { name: folder.to_owned(), text: String::new() }];
    let mut current = 0;
    for line in output.split_inclusive('\n') {
        let Some(source) = line.strip_prefix(SOURCE) else {
            files[current].text.push_str(line);
            continue;
        };
        // The name begins with that of the chart, which need not be that of its folder.
        let name = format!("{folder}/{}", source.split_once('/').map_or(source, |(_, inside)| inside).trim_end());
        current = files.iter().position(|file| file.name == name).unwrap_or_else(|| {
            files.push(ManifestFile { name, text: String::new() });
            files.len() - 1
        });
    }
    files
}

/// The name of an object in messages.
fn subject(tree: &Tree) -> String {
    let text = |keys: &[&str]| tree.at(keys.iter().copied()).and_then(Tree::text).unwrap_or_default();
    format!("{} {}", text(&["kind"]), text(&["metadata", "name"]))
}

/// Refuses an object that was different in the second run. Each `fmp apply` would change it.
fn check_equal(document: &Document, other: Option<&Tree>) -> Result<(), Fault> {
    let mut paths = Vec::new();
    differences(&document.tree, other, &mut FieldPath::default(), &mut paths);
    if paths.is_empty() {
        return Ok(());
    }
    let message =
        format!("{} is different each time the chart is rendered: {}", subject(&document.tree), paths.join(", "));
    let help = "the chart makes a random value, a certificate or a time, and `lookup` finds nothing. Set the value in values.yaml. \
                For a password or a key, let the chart use an existing Secret, and put that into a file encrypted with SOPS";
    Err(Fault::new(message, document.place.clone(), help))
}

fn differences(one: &Tree, other: Option<&Tree>, path: &mut FieldPath, found: &mut Vec<String>) {
    let parts: Vec<(PathPart, &Tree)> = match (one, other) {
        (one, Some(other)) if one == other => return,
        (Tree::Map(one), Some(Tree::Map(other))) if one.keys().eq(other.keys()) => {
            one.iter().map(|(key, value)| (PathPart::Key(key.clone()), value)).collect()
        }
        (Tree::List(one), Some(Tree::List(other))) if one.len() == other.len() => {
            (0..).map(PathPart::Index).zip(one).collect()
        }
        _ => return found.push(if path.0.is_empty() { "the whole object".to_owned() } else { path.to_string() }),
    };
    for (part, value) in parts {
        let other = other.and_then(|other| part.find(other));
        path.0.push(part);
        differences(value, other, path, found);
        path.0.pop();
    }
}

fn events(tree: &Tree) -> BTreeSet<&str> {
    annotation(tree, HELM_HOOK).into_iter().flat_map(|events| events.split(',')).map(str::trim).collect()
}

/// Whether Helm creates an object before the other objects of its chart.
pub(crate) fn is_early_hook(tree: &Tree) -> bool {
    events(tree).iter().any(|event| event.starts_with("pre-"))
}

fn is_test(tree: &Tree) -> bool {
    events(tree).first().is_some_and(|event| event.starts_with("test"))
}

/// Marks a Job that is a hook, or says why FMP can't run a hook. `digest` changes with each upgrade of the release.
pub(crate) fn adapt_hook(release: &str, digest: Digest, tree: &mut Tree) -> Result<(), String> {
    let all = events(tree);
    let kind = tree.get("kind").and_then(Tree::text).unwrap_or_default();
    // To FMP a rollback is an upgrade to an earlier chart.
    let own: Vec<&str> = all.iter().copied().filter(|event| !event.ends_with("-rollback")).collect();
    let is_known = |event: &&str| INSTALL_EVENTS.contains(event);
    let before = own.iter().filter(|event| event.starts_with("pre-")).count();
    let why = match kind {
        _ if all.is_empty() => return Ok(()),
        _ if own.is_empty() || !own.iter().all(is_known) => "FMP runs hooks only when it installs or upgrades a chart",
        _ if KINDS_OF_RIGHTS.contains(&kind) => return Ok(()),
        "Job" if before == 0 || before == own.len() => {
            let events = own.join(",");
            annotate(tree, [(HOOK, events), (RELEASE, release.to_owned()), (CHART_DIGEST, digest.to_string())]);
            // The Job has to stay until FMP has seen its end.
            FieldPath::from(["spec", "ttlSecondsAfterFinished"]).set(tree, None);
            return Ok(());
        }
        "Job" => "FMP runs a Job either before the other objects or after them",
        _ => "FMP runs only Jobs as hooks",
    };
    Err(format!("{} is a hook for {}: {why}", subject(tree), Vec::from_iter(all).join(", ")))
}

/// Puts an object into the release's namespace if it needs one and names none, and removes a namespace that it can't have. `scopes`
/// says for the kinds that the chart defines whether they need one.
fn set_namespace(release: &Release, scopes: &[(String, bool)], tree: &mut Tree) {
    let text = |key| tree.get(key).and_then(Tree::text).unwrap_or_default();
    let (version, kind) = (text("apiVersion"), text("kind"));
    let word = super::word(version, kind);
    let defined = || scopes.iter().find(|(own, _)| *own == word).map(|(_, is_inside)| *is_inside);
    let needs_one = schema::scope(version, kind).map(|place| place == Place::Namespace).or_else(defined);
    let path = FieldPath::from(["metadata", "namespace"]);
    let has_one = path.find(tree).is_some_and(|namespace| !namespace.is_void());
    // For the kinds of other software only the name gives a hint. The dry run finds a wrong guess.
    let seems_global = kind.starts_with("Cluster") && kind != "Cluster" || kind.ends_with("Class");
    match (needs_one.unwrap_or(has_one || !seems_global), has_one) {
        (true, true) => {}
        (true, false) => path.set(tree, Some(Tree::Text(release.namespace.clone()))),
        (false, _) => path.set(tree, None),
    }
}
