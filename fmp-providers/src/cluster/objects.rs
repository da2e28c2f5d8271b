//! Reads the Kubernetes objects that FMP has applied.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    host_program::read::Request,
    manifest::{DIGEST, ENDPOINTS, SECRET, SLICE, is_foreign, list_path, word},
    observed::{Fact, FieldsSeen, ObjectSeen, THROUGH_SCALE},
    role::paths::{INVENTORY, inventory},
    tree::Tree,
};

use super::{
    Answers, Unanswered,
    script::{List, Script, list},
};
use crate::transport::quote;

/// The label of every object that FMP applies.
pub(crate) const MANAGED_BY: &str = "app.kubernetes.io/managed-by";

/// The section of the main's answer with Secrets. The main hides the content of Secrets before it answers.
const SECRETS: &str = "secrets";

/// FMP's field manager.
const MANAGER: &str = "fmp";

/// The fields of `metadata` that the API itself adds to an object.
const SERVER_FIELDS: [&str; 6] =
    ["creationTimestamp", "generation", "managedFields", "resourceVersion", "selfLink", "uid"];

/// The error of kubectl for a kind that the API does not have
/// (<https://github.com/kubernetes/cli-runtime/blob/v0.29.15/pkg/resource/builder.go>).
const NO_KIND: &str = "the server doesn't have a resource type";

/// Adds the questions for all objects with FMP's label. One kubectl reads all built-in kinds. Each custom kind has its own kubectl,
/// because it fails as a whole if the API does not have one of its kinds.
pub(super) fn add_questions(script: &mut Script<'_>, kinds: &BTreeSet<String>) {
    let open = kinds.iter().map(String::as_str).filter(|kind| *kind != SECRET);
    let (foreign, own): (Vec<&str>, Vec<&str>) = open.partition(|kind| is_foreign(kind));
    let mut ask = |section: &str, kinds: &[&str], line: &str| match kinds.iter().copied().map(objects_at).collect() {
        Some(paths) => script.request(section, Request::Objects(paths), line),
        None => script.add(line),
    };
    if !own.is_empty() {
        ask("objects", &own, &question("api", "objects", &own.join(",")));
    }
    if kinds.contains(SECRET) {
        ask(SECRETS, &[SECRET], &question("hidden", SECRETS, SECRET));
    }
    foreign.into_iter().for_each(|kind| script.add(&question("api", &section(kind), kind)));
}

/// The path of the API's list of all objects of a kind with FMP's label. Only the API knows the path for a custom kind.
fn objects_at(kind: &str) -> Option<String> {
    list_path(kind).map(|path| format!("{path}?labelSelector={MANAGED_BY}%3Dfmp"))
}

fn question(ask: &str, section: &str, kinds: &str) -> String {
    format!(
        "{ask} {} 127.0.0.1:6443 get {} --all-namespaces -l {MANAGED_BY}=fmp -o json --show-managed-fields\n",
        quote(section),
        quote(kinds)
    )
}

fn section(kind: &str) -> String {
    format!("objects-{kind}")
}

/// Returns every object with FMP's label, by key. If a custom kind can't be listed, for example because its webhook is gone, only
/// this kind is unknown: the entry of its [`inventory`] has the reason.
pub(super) fn read(answers: &Answers, kinds: &BTreeSet<String>) -> Result<BTreeMap<String, Fact<ObjectSeen>>, String> {
    let mut objects = BTreeMap::new();
    let mut take = |found: List<Tree>| objects.extend(found.items.into_iter().filter_map(seen));
    if kinds.iter().any(|kind| !is_foreign(kind) && kind != SECRET) {
        take(list(answers, "objects")?);
    }
    if kinds.contains(SECRET) {
        take(list(answers, SECRETS)?);
    }
    let mut unlisted = Vec::new();
    for kind in kinds.iter().filter(|kind| is_foreign(kind)) {
        match list(answers, &section(kind)) {
            Ok(found) => take(found),
            Err(why) if is_missing(answers, kind, &why) => {}
            Err(why) => unlisted.push((inventory(kind), Fact::Unknown(why))),
        }
    }
    objects.extend(unlisted);
    Ok(objects)
}

/// Returns the kinds that FMP has recorded in the API and that are not in `asked`.
pub(super) fn recorded_kinds(
    objects: &BTreeMap<String, Fact<ObjectSeen>>,
    asked: &BTreeSet<String>,
) -> BTreeSet<String> {
    let notes = objects.range(INVENTORY.to_owned()..).take_while(|(key, _)| key.starts_with(INVENTORY));
    let kinds = notes.filter_map(|(key, seen)| {
        let live = &seen.known()?.fields.as_ref()?.live;
        let kind = live.at(["data", "kind"])?.text()?;
        // FMP records only custom kinds, each under its own `inventory` key. Any other text was not written by FMP.
        (*key == inventory(kind) && is_foreign(kind) && !asked.contains(kind)).then(|| kind.to_owned())
    });
    kinds.collect()
}

/// Whether the API does not have `kind`. Then there are no objects of this kind either.
fn is_missing(answers: &Answers, kind: &str, why: &str) -> bool {
    matches!(answers.get(&section(kind)), Err(Unanswered { status: Some(1), .. })) && why.contains(NO_KIND)
}

fn seen(object: Tree) -> Option<(String, Fact<ObjectSeen>)> {
    let text = |keys: &[&str]| object.at(keys.iter().copied()).and_then(Tree::text).unwrap_or("");
    let (kind, name) = (word(text(&["apiVersion"]), text(&["kind"])), text(&["metadata", "name"]));
    let key = format!("{kind}/{}/{name}", text(&["metadata", "namespace"]));
    let digest = text(&["metadata", "annotations", DIGEST]).to_owned();
    // Kubernetes copies the labels of a Service to its Endpoints and EndpointSlices, and the annotations of Endpoints to theirs.
    let managers = object.at(["metadata", "managedFields"]).and_then(Tree::list).unwrap_or_default();
    if name.is_empty() || [ENDPOINTS, SLICE].contains(&&*kind) && !managers.iter().any(is_owned_by_fmp) {
        return None;
    }
    if digest.is_empty() {
        return Some((key, Fact::Unknown(format!("it does not have the annotation {DIGEST}"))));
    }
    Some((key, Fact::Known(ObjectSeen { digest, fields: Some(fields(object)) })))
}

/// Returns the fields of an object that FMP owns. `managers` are all entries in the object's `managedFields`.
pub(super) fn owned(managers: &[Tree]) -> Tree {
    managers.iter().find(|entry| is_owned_by_fmp(entry)).map_or(Tree::Map(BTreeMap::new()), fields_as_set)
}

fn is_owned_by_fmp(entry: &Tree) -> bool {
    text(entry, "manager") == MANAGER && text(entry, "operation") == "Apply" && text(entry, "subresource").is_empty()
}

fn text<'a>(entry: &'a Tree, key: &str) -> &'a str {
    entry.get(key).and_then(Tree::text).unwrap_or("")
}

/// Returns the fields that a manager owns. `entry` is the manager's entry in `managedFields`.
fn fields_as_set(entry: &Tree) -> Tree {
    entry.get("fieldsV1").cloned().unwrap_or(Tree::Map(BTreeMap::new()))
}

/// Returns the content of `object`, the fields that FMP owns, and the names of other managers that own fields outside `metadata`
/// and `status`.
fn fields(mut object: Tree) -> FieldsSeen {
    let managers = object.at(["metadata", "managedFields"]).and_then(Tree::list).unwrap_or_default();
    let owned = owned(managers);
    let is_aggregated = object.get("aggregationRule").is_some();
    let others = managers.iter().filter_map(|entry| other_writer(entry, is_aggregated)).collect();
    if let Tree::Map(parts) = &mut object {
        parts.remove("status");
        if let Some(Tree::Map(metadata)) = parts.get_mut("metadata") {
            metadata.retain(|key, _| !SERVER_FIELDS.contains(&key.as_str()));
        }
    }
    FieldsSeen { live: object, owned, others }
}

/// The name of a manager other than FMP, as [`FieldsSeen::others`] has it. `entry` is the manager's entry in `managedFields`.
fn other_writer(entry: &Tree, is_aggregated: bool) -> Option<String> {
    let name = text(entry, "manager");
    if text(entry, "subresource") == "scale" && !name.starts_with("kubectl") {
        return Some(format!("{name}{THROUGH_SCALE}"));
    }
    let counts = |part: &str| !(["f:metadata", "f:status"].contains(&part) || is_aggregated && part == "f:rules");
    let mut parts = entry.get("fieldsV1").and_then(Tree::map).into_iter().flatten();
    (!is_owned_by_fmp(entry) && parts.any(|(part, below)| counts(part) && has_more_than_authority(part, below)))
        .then(|| name.to_owned())
}

/// Whether a set of owned fields has any other field than `caBundle`. An injector that uses server-side apply also owns the name of
/// each webhook.
fn has_more_than_authority(field: &str, below: &Tree) -> bool {
    let Some(fields) = below.map().filter(|fields| !fields.is_empty()) else { return field != "f:caBundle" };
    let names_webhook = |part: &str| fields.contains_key("f:clientConfig") && [".", "f:name"].contains(&part);
    fields.iter().any(|(part, below)| !names_webhook(part) && has_more_than_authority(part, below))
}

#[cfg(test)]
mod tests {
    use super::*;

    const OBJECT: &str = r#"{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"a","namespace":"n","uid":"u",
        "annotations":{"fmp.io/digest":"sha256:1"},"managedFields":[
        {"manager":"fmp","operation":"Apply","fieldsV1":{"f:spec":{"f:replicas":{}}}},
        {"manager":"kubectl-edit","operation":"Update","fieldsV1":{"f:spec":{"f:paused":{}}}},
        {"manager":"kube-controller-manager","operation":"Update","subresource":"status","fieldsV1":{"f:metadata":{},"f:status":{}}}
        ]},"spec":{"replicas":2,"paused":true},"status":{"replicas":2}}"#;

    #[test]
    fn an_object_is_read_with_its_fields_and_their_managers() {
        let (key, seen) = seen(serde_json::from_str(OBJECT).unwrap()).unwrap();
        assert_eq!(key, "Deployment/n/a");
        let Fact::Known(ObjectSeen { digest, fields: Some(fields) }) = seen else { panic!("{seen:?}") };
        assert_eq!(digest, "sha256:1");
        assert_eq!(fields.owned.line(), r#"{"f:spec":{"f:replicas":{}}}"#);
        assert_eq!(fields.others, ["kubectl-edit".to_owned()].into());
        let live = fields.live.line();
        assert!(live.contains("\"paused\":true") && !live.contains("status") && !live.contains("uid"), "{live}");
    }

    #[test]
    fn controllers_are_told_from_other_writers() {
        let writer = |manager: &str, subresource: &str, fields: &str| {
            let entry = format!(r#"{{"manager":"{manager}","subresource":"{subresource}","fieldsV1":{fields}}}"#);
            other_writer(&serde_json::from_str(&entry).unwrap(), true)
        };
        let replicas = r#"{"f:spec":{"f:replicas":{}}}"#;
        assert_eq!(writer("keda", "scale", replicas).unwrap(), "keda/scale");
        assert_eq!(writer("kubectl", "scale", replicas).unwrap(), "kubectl");
        assert_eq!(writer("clusterrole-aggregation-controller", "", r#"{"f:rules":{}}"#), None);
        let webhook = r#"{"f:webhooks":{"k:{}":{".":{},"f:name":{},"f:clientConfig":{"f:caBundle":{}}}}}"#;
        assert_eq!(writer("injector", "", webhook), None);
        assert_eq!(writer("injector", "", &webhook.replace("f:name", "f:rules")).unwrap(), "injector");
    }

    #[test]
    fn an_object_without_a_digest_was_not_created_by_fmp() {
        let copy = OBJECT.replace("\"fmp.io/digest\":\"sha256:1\"", "");
        assert!(matches!(seen(serde_json::from_str(&copy).unwrap()), Some((_, Fact::Unknown(_)))));
    }

    #[test]
    fn custom_kinds_are_read_one_by_one() {
        let kinds = ["ConfigMap", "Service", "Backup.example.com"].map(str::to_owned).into();
        let mut script = Script::new(None);
        add_questions(&mut script, &kinds);
        let text = script.text();
        let lines: Vec<&str> = text.lines().filter(|line| line.starts_with("api ") && line.contains(" get ")).collect();
        assert_eq!(lines.len(), 2, "{lines:?}");
        assert!(lines.iter().any(|line| line.contains("ConfigMap,Service")), "{lines:?}");
        assert!(lines.iter().any(|line| line.contains("objects-Backup.example.com")), "{lines:?}");
    }
}
