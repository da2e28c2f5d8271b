//! The manifest that FMP sends for an object. It leaves alone what the API and controllers write.
//!
//! The API deletes a field that its only owner no longer sends. So a field is left out only if another manager owns it. Otherwise
//! FMP sends the present value.

use fmp_core::{
    manifest::{DIGEST, FieldPath, LAST_APPLIED, PathPart, annotation, is_foreign},
    observed::{FieldsSeen, field},
    tree::Tree,
};

/// The annotation with the paths of fields that FMP sets only when it creates the object, or with [`ALL`].
const IGNORE_CHANGES: &str = "fmp.io/ignore-changes";
const ALL: &str = "all";

/// The fields of `metadata` that only the API writes. `kubectl get -o yaml` prints them.
const SERVER_FIELDS: [&str; 8] = [
    "creationTimestamp",
    "deletionGracePeriodSeconds",
    "deletionTimestamp",
    "generation",
    "managedFields",
    "resourceVersion",
    "selfLink",
    "uid",
];

/// The annotations that programs write about the state of an object.
const STATE_ANNOTATIONS: [&str; 3] = ["deployment.kubernetes.io/revision", DIGEST, LAST_APPLIED];

/// Whether FMP only creates the object, and never changes it.
pub(super) fn is_created_once(manifest: &Tree) -> bool {
    annotation(manifest, IGNORE_CHANGES).is_some_and(|paths| paths.trim() == ALL)
}

/// Returns what FMP sends for `manifest`. `kind` is the kind as keys name it. `seen` is the object, if it exists.
pub(super) fn sent(kind: &str, manifest: &Tree, seen: Option<&FieldsSeen>) -> Tree {
    let mut sent = manifest.clone();
    let metadata = SERVER_FIELDS.map(|name| FieldPath::from(["metadata", name]));
    let annotations = STATE_ANNOTATIONS.map(|name| FieldPath::from(["metadata", "annotations", name]));
    // A custom kind may store its status like any other field.
    let status = (!is_foreign(kind)).then(|| FieldPath::from(["status"]));
    // Empty values do no harm. They stay, so that the texts of existing plans stay the same.
    let written = metadata.into_iter().chain(annotations).chain(status);
    written
        .filter(|path| path.find(manifest).is_some_and(|value| !value.is_void()))
        .for_each(|path| path.set(&mut sent, None));
    if kind == "ClusterRole" && manifest.get("aggregationRule").is_some_and(|rule| *rule != Tree::Null) {
        FieldPath::from(["rules"]).set(&mut sent, None);
    }
    let Some(seen) = seen else { return sent };
    let replicas = seen.is_autoscaled().then(|| FieldPath::from(["spec", "replicas"]));
    let is_taken = |path: &FieldPath| path.find(&seen.live).is_some() && ownership(path, seen) != Ownership::Fmp;
    let of_controllers = replicas.into_iter().chain(authorities(kind, manifest)).filter(is_taken);
    of_controllers.chain(ignored_paths(manifest)).for_each(|path| leave_alone(&path, &mut sent, seen));
    sent
}

/// The paths in the annotation. Commas and white space separate them, except in brackets.
fn ignored_paths(manifest: &Tree) -> Vec<FieldPath> {
    let mut is_in_brackets = false;
    let paths = annotation(manifest, IGNORE_CHANGES).unwrap_or_default().split(|letter: char| {
        is_in_brackets = letter == '[' || is_in_brackets && letter != ']';
        !is_in_brackets && (letter == ',' || letter.is_whitespace())
    });
    paths.filter_map(FieldPath::parse).collect()
}

/// The fields in which programs such as cert-manager write the authority of a server.
fn authorities(kind: &str, manifest: &Tree) -> Vec<FieldPath> {
    let of_webhook = |webhook: &Tree| {
        let mut path = FieldPath::from(["webhooks", "clientConfig", "caBundle"]);
        path.0.insert(1, PathPart::of_item(webhook, ["name"])?);
        Some(path)
    };
    match kind {
        "APIService" => vec![["spec", "caBundle"].into()],
        "CustomResourceDefinition" => vec![["spec", "conversion", "webhook", "clientConfig", "caBundle"].into()],
        "MutatingWebhookConfiguration" | "ValidatingWebhookConfiguration" => {
            manifest.get("webhooks").and_then(Tree::list).unwrap_or_default().iter().filter_map(of_webhook).collect()
        }
        _ => Vec::new(),
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Ownership {
    /// FMP owns the field, a part of it, or a whole value around it.
    Fmp,
    /// FMP owns fields beside it, and not this one.
    Beside,
    /// FMP owns nothing of the value around it. The API may treat that value as a whole.
    Nothing,
}

fn ownership(path: &FieldPath, seen: &FieldsSeen) -> Ownership {
    let (mut live, mut owned) = (Some(&seen.live), &seen.owned);
    for (at, part) in path.0.iter().enumerate() {
        let Some(fields) = owned.map().filter(|fields| !fields.is_empty()) else {
            return if at == 0 { Ownership::Nothing } else { Ownership::Fmp };
        };
        live = live.and_then(|live| part.find(live));
        let below = match part {
            PathPart::Key(key) => fields.get(&format!("f:{key}")),
            _ => fields.iter().find(|(name, _)| live.is_some_and(|item| field::is(item, name))).map(|(_, below)| below),
        };
        match below {
            Some(below) => owned = below,
            None if at + 1 == path.0.len() => return Ownership::Beside,
            None => return Ownership::Nothing,
        }
    }
    Ownership::Fmp
}

/// Changes `sent` so that it leaves the field at `path` as it is.
fn leave_alone(path: &FieldPath, sent: &mut Tree, seen: &FieldsSeen) {
    match (ownership(path, seen), path.find(sent)) {
        (Ownership::Beside, _) => path.set(sent, None),
        // FMP must not become an owner of the keys that others have added to a map.
        (_, Some(Tree::Map(fields))) if path.find(&seen.live).is_some() => {
            for key in fields.keys().cloned().collect::<Vec<_>>() {
                leave_alone(&FieldPath([&path.0[..], &[PathPart::Key(key)]].concat()), sent, seen);
            }
        }
        // The field is in a new list item or map, and gets its first value.
        (Ownership::Nothing, wanted) if wanted.is_none() || path.find(&seen.live).is_none() => {}
        (Ownership::Fmp | Ownership::Nothing, _) => path.set(sent, path.find(&seen.live).cloned()),
    }
}
