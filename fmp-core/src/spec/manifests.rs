//! `[components.manifests]`: folders with the user's own Kubernetes objects, which FMP applies.

use std::{collections::BTreeMap, fmt::Write as _};

use toml::Spanned;

use super::{
    decode::{Section, Value},
    forms::PATH,
    key::{Change, Key, Presence, Table},
    problem::{Code, Problem, Sink},
    values,
};
use crate::{manifest::Manifests, resource::Object};

/// The user's Kubernetes objects from one folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bundled {
    /// The path of the folder, as `cluster.toml` contains it.
    pub path: String,
    /// The objects in the folder, sorted by key.
    pub objects: Vec<Object>,
}

pub(super) const MANIFESTS: Table = Table {
    path: "components.manifests",
    required: false,
    about: "Kubernetes objects of your own, in folders of YAML or JSON files. FMP applies them, corrects fields \
            that were changed by hand, and deletes objects that are no longer in a file. Where that would delete \
            data or a whole namespace, it waits for your `consent`.",
    example: "[components.manifests]\nmonitoring = \"manifests/monitoring\"\n",
    keys: &[Key {
        name: "NAME",
        takes: PATH,
        presence: Presence::Optional("no folder"),
        only_for: &[],
        example: "\"manifests/monitoring\"",
        change: Change::Depends(&[
            (
                "objects that hold data, and namespaces",
                Change::Consent {
                    consent: "delete KIND/NAMESPACE/NAME",
                    notices: "users of what is deleted",
                    way: "`fmp plan` names each object and its consent",
                },
            ),
            ("otherwise", Change::Free("objects are applied or deleted, as the files say")),
        ]),
        about: "A folder, relative to that of this file, with manifests, a kustomization or a Helm chart. The name is yours to \
                choose; for a chart it is the name of the release. Secrets have to be encrypted with SOPS.",
    }],
};

/// Appends the text from which the digest of `cluster.toml` is computed. It contains only the objects, so changed names
/// and paths of folders don't change the digest.
pub(super) fn write_for_digest(manifests: &BTreeMap<String, Bundled>, text: &mut String) {
    let objects = manifests.values().flat_map(|folder| &folder.objects);
    let objects: BTreeMap<_, _> = objects.map(|object| (&object.key, object.manifest.digest)).collect();
    objects.into_iter().for_each(|(key, digest)| _ = writeln!(text, "manifest {key} {digest}"));
}

/// Reads the paths of the folders, by the names that `cluster.toml` gives them.
pub(super) fn decode(section: &Section<'_>) -> BTreeMap<String, Spanned<String>> {
    let read = |(key, value): (Spanned<&str>, &Value<'_>)| {
        let path = section.sink.value_or_report(values::text(value))?;
        Some(((*key.get_ref()).to_owned(), Spanned::new(value.span(), path)))
    };
    section.entries().filter_map(read).collect()
}

/// The objects of each folder, taken from `manifests`. Returns `None` after a problem.
pub(super) fn resolve(
    sink: &Sink,
    folders: &BTreeMap<String, Spanned<String>>,
    manifests: &Manifests,
) -> Option<BTreeMap<String, Bundled>> {
    let mut first: BTreeMap<&str, &Spanned<String>> = BTreeMap::new();
    let mut all = BTreeMap::new();
    let mut is_sound = true;
    for (name, folder) in folders {
        let path = folder.get_ref();
        let Some(objects) = manifests.of(path) else {
            sink.note(missing_content_problem(folder));
            is_sound = false;
            continue;
        };
        for object in objects {
            if let Some(other) = first.insert(&object.key, folder) {
                sink.note(duplicate_object_problem(&object.key, folder, other));
                is_sound = false;
            }
        }
        all.insert(name.clone(), Bundled { path: path.clone(), objects: objects.to_vec() });
    }
    is_sound.then_some(all)
}

/// The problem that is reported if the caller of this crate did not read the folder. The program `fmp` always reads it.
fn missing_content_problem(folder: &Spanned<String>) -> Problem {
    let message = format!("the manifests in {} were not given", folder.get_ref());
    let problem = Problem::new(Code::BadManifests, message, folder.span(), "this folder");
    problem.help(
        "a program that embeds FMP reads them with `spec::manifest_paths` and `manifest::parse`, and passes them to \
         `spec::parse_with`",
    )
}

fn duplicate_object_problem(key: &str, folder: &Spanned<String>, other: &Spanned<String>) -> Problem {
    let problem = Problem::new(Code::BadManifests, format!("{key} is in two folders"), folder.span(), "again here");
    problem.with_place(other.span(), "here").help("remove one of the two")
}
