//! Compares the fields of an object in the API with those of its wanted manifest.
//!
//! A field that FMP owns contains the value that FMP applied, even if the API writes the value in another way (`100m` for `0.1`).
//! So this field differs only if the manifest has changed. A field that another manager took over is compared by its present
//! value. The code has no schemas of kinds. It reads from `managedFields` which lists are identified by keys.

use std::collections::BTreeMap;

use fmp_core::{
    manifest::sops::MARK,
    observed::{FieldsSeen, field},
    quantity::Quantity,
    tree::Tree,
};
use similar::TextDiff;

use crate::plan::Reason;

/// One field that differs from the manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Difference {
    /// The path of the field: `spec.template.spec.containers[name=coredns].image`.
    pub(super) path: String,
    found: Option<Tree>,
    wanted: Option<Tree>,
    /// Whether another field manager owns the field.
    pub(super) taken: bool,
}

/// The manifest that an object was made from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Applied {
    /// The wanted manifest. So all fields that FMP owns are as wanted.
    Wanted,
    /// Another manifest.
    Other,
}

/// The result of comparing an object with its wanted manifest.
#[derive(Debug, Default)]
pub(super) struct Compared {
    /// All fields that differ, ordered by name.
    pub(super) differences: Vec<Difference>,
    /// The paths of fields that have the wanted value in another spelling (`100m` for `0.1`), or that contain more than is
    /// wanted. If another manager owns such a field, the API treats an apply as a change of the field.
    pub(super) respelled: Vec<String>,
}

/// Compares an object in the API with its wanted manifest.
pub(super) fn compare(wanted: &Tree, seen: &FieldsSeen, applied: Applied) -> Compared {
    let mut walk = FieldComparer { applied, found: Compared::default() };
    // FMP owns nothing of an object that it never applied. This has to be checked, because an empty set below a field means
    // that the whole field is owned.
    let is_ours = applied == Applied::Wanted || seen.owned.map().is_none_or(|fields| !fields.is_empty());
    walk.compare_value(&[], Some(wanted), Some(&seen.live), is_ours.then_some(&seen.owned));
    walk.found
}

struct FieldComparer {
    applied: Applied,
    found: Compared,
}

/// The path to a field: keys of maps, and names of list items.
type Path = [String];

impl FieldComparer {
    /// Compares the wanted value at a path with the live one. `owned` is the set of fields that FMP owns there.
    fn compare_value(&mut self, path: &Path, wanted: Option<&Tree>, live: Option<&Tree>, owned: Option<&Tree>) {
        let parts = owned.and_then(Tree::map).filter(|fields| fields.keys().any(|field| field != "."));
        match (wanted, parts) {
            (Some(Tree::Map(map)), _) if !map.is_empty() && !is_owned_as_whole(owned, parts) => {
                self.compare_map(path, map, live, parts);
            }
            (Some(Tree::List(list)), Some(parts)) => self.compare_list(path, list, live, parts),
            (None, Some(parts)) => self.compare_unwanted(path, live, parts),
            (wanted, _) => self.compare_leaf(path, wanted, live, owned.is_some()),
        }
    }

    fn compare_map(
        &mut self,
        path: &Path,
        wanted: &BTreeMap<String, Tree>,
        live: Option<&Tree>,
        owned: Option<&BTreeMap<String, Tree>>,
    ) {
        for (key, value) in wanted.iter().filter(|(key, _)| !is_never_compared(path, key) && !is_fmp_mark(path, key)) {
            let below = owned.and_then(|fields| fields.get(&format!("f:{key}")));
            self.compare_value(&child_path(path, key), Some(value), live.and_then(|live| live.get(key)), below);
        }
        let keys = owned.into_iter().flatten().filter_map(|(field, below)| Some((field.strip_prefix("f:")?, below)));
        for (key, below) in keys.filter(|(key, _)| !wanted.contains_key(*key) && !is_fmp_mark_or_its_parent(path, key))
        {
            self.compare_value(&child_path(path, key), None, live.and_then(|live| live.get(key)), Some(below));
        }
    }

    /// Compares a list whose items are identified by keys or by their values. The order of the items does not matter.
    fn compare_list(&mut self, path: &Path, wanted: &[Tree], live: Option<&Tree>, owned: &BTreeMap<String, Tree>) {
        let mut rest: Vec<&Tree> = wanted.iter().collect();
        for (field, below) in owned.iter().filter(|(field, _)| *field != ".") {
            let item = wanted.iter().find(|item| field::is(item, field));
            rest.retain(|other| item != Some(*other));
            let there = live.and_then(|live| field::find(live, field));
            self.compare_value(&child_path(path, &item_name(field)), item, there, Some(below));
        }
        let keys: Vec<String> = owned.keys().find_map(|field| item_keys(field)).unwrap_or_default();
        for item in rest {
            let own: BTreeMap<&String, Tree> =
                keys.iter().filter_map(|key| Some((key, field::key(item, key)?))).collect();
            let is_it = |other: &&Tree| {
                own.iter().all(|(key, value)| field::key(other, key).as_ref() == Some(value)) && !own.is_empty()
            };
            let there = live.and_then(Tree::list).and_then(|list| list.iter().find(is_it));
            let name = item_name_from_keys(own.iter().map(|(key, value)| (key.as_str(), value)), item);
            self.compare_value(&child_path(path, &name), Some(item), there, None);
        }
    }

    /// Compares a value that FMP once applied and that is no longer wanted. Each field is compared separately, since other
    /// managers may own fields next to it.
    fn compare_unwanted(&mut self, path: &Path, live: Option<&Tree>, owned: &BTreeMap<String, Tree>) {
        for (field, below) in owned.iter().filter(|(field, _)| *field != ".") {
            let name = field.strip_prefix("f:").map_or_else(|| item_name(field), str::to_owned);
            self.compare_value(
                &child_path(path, &name),
                None,
                live.and_then(|live| field::find(live, field)),
                Some(below),
            );
        }
    }

    fn compare_leaf(&mut self, path: &Path, wanted: Option<&Tree>, live: Option<&Tree>, owned: bool) {
        if let (Some(wanted), Some(there)) = (wanted, live)
            && wanted != there
            && is_as_wanted(path, wanted, live)
        {
            self.found.respelled.push(path_text(path));
        }
        if owned && self.applied == Applied::Wanted {
            return;
        }
        let differs = match (wanted, live) {
            (Some(wanted), live) => !is_as_wanted(path, wanted, live),
            (None, live) => live.is_some(),
        };
        if differs {
            let taken = !owned && live.is_some();
            self.found.differences.push(Difference {
                path: path_text(path),
                found: live.cloned(),
                wanted: wanted.cloned(),
                taken,
            });
        }
    }
}

fn child_path(path: &Path, part: &str) -> Vec<String> {
    path.iter().cloned().chain([part.to_owned()]).collect()
}

/// Returns whether a set of owned fields names a value as a whole, not by its parts.
fn is_owned_as_whole(owned: Option<&Tree>, parts: Option<&BTreeMap<String, Tree>>) -> bool {
    owned.is_some() && parts.is_none()
}

/// Returns whether a key is the status, which no observation has, or one of the fields that identify an object and can't change.
fn is_never_compared(path: &Path, key: &str) -> bool {
    match path {
        [] => ["apiVersion", "kind", "status"].contains(&key),
        [metadata] => metadata == "metadata" && ["name", "namespace"].contains(&key),
        _ => false,
    }
}

/// Returns whether a key is one of FMP's own marks, or the map that contains these marks even if the manifest has no such map.
fn is_fmp_mark_or_its_parent(path: &Path, key: &str) -> bool {
    let holds_marks = || path == ["metadata"] && ["annotations", "labels"].contains(&key);
    holds_marks() || is_fmp_mark(path, key)
}

/// Returns whether a key is a mark that FMP writes, whatever the manifest says.
fn is_fmp_mark(path: &Path, key: &str) -> bool {
    let marks = ["fmp.io/digest", "fmp.io/cluster-id", "app.kubernetes.io/managed-by"];
    matches!(path, [metadata, _] if metadata == "metadata") && marks.contains(&key)
}

/// The keys below which all values are plain text, where `1.10` differs from `1.1`. Elsewhere a value may be a quantity, which the
/// API or a controller may spell in another way.
const KEYS_OF_TEXTS: [&str; 6] = ["annotations", "args", "command", "data", "env", "labels"];

/// Fields that count as `true` if they are missing. The API keeps a `false` in them.
const TRUE_IF_MISSING: [&str; 3] = ["allowPrivilegeEscalation", "automountServiceAccountToken", "hostUsers"];

/// Returns whether a live value contains the wanted one. Additional keys come from the API or from other managers. A missing
/// value equals an empty one.
fn is_as_wanted(path: &Path, wanted: &Tree, live: Option<&Tree>) -> bool {
    let is_in = |keys: &[&str], key: &String| keys.contains(&key.as_str());
    // The variables of a container can refer to its resources, with a quantity as divisor.
    let is_plain_text =
        path.iter().any(|key| is_in(&KEYS_OF_TEXTS, key)) && path.last().is_some_and(|key| key != "divisor");
    match (wanted, live) {
        (Tree::Bool(false), None) => !path.last().is_some_and(|key| is_in(&TRUE_IF_MISSING, key)),
        (wanted, None) => wanted.is_void(),
        (Tree::Map(wanted), Some(Tree::Map(live))) => {
            wanted.iter().all(|(key, value)| is_as_wanted(&child_path(path, key), value, live.get(key)))
        }
        (Tree::List(wanted), Some(Tree::List(live))) => {
            let is_equal = |(wanted, live)| is_as_wanted(path, wanted, Some(live));
            wanted.len() == live.len() && wanted.iter().zip(live).all(is_equal)
        }
        (Tree::Text(_), Some(live @ Tree::Text(_))) if is_plain_text => wanted == live,
        (wanted, Some(live)) => {
            wanted == live || Quantity::of(wanted).is_some_and(|own| Quantity::of(live) == Some(own))
        }
    }
}

/// The keys that identify an item of a list: `name` for the field `k:{"name":"a"}`.
fn item_keys(field: &str) -> Option<Vec<String>> {
    let keys: BTreeMap<String, Tree> = serde_json::from_str(field.strip_prefix("k:")?).ok()?;
    Some(keys.into_keys().collect())
}

/// The name of a list item in a path: `[name=a]`.
fn item_name(field: &str) -> String {
    let keys = field.strip_prefix("k:").and_then(|keys| serde_json::from_str::<BTreeMap<String, Tree>>(keys).ok());
    match keys {
        Some(keys) => item_name_from_keys(keys.iter().map(|(key, value)| (key.as_str(), value)), &Tree::Null),
        None => format!("[{}]", field.strip_prefix("v:").unwrap_or(field)),
    }
}

fn item_name_from_keys<'a>(keys: impl Iterator<Item = (&'a str, &'a Tree)>, item: &Tree) -> String {
    let keys: Vec<String> = keys.map(|(key, value)| format!("{key}={}", value_text(value))).collect();
    if keys.is_empty() { format!("[{}]", value_text(item)) } else { format!("[{}]", keys.join(",")) }
}

/// Writes a path as text: `spec.containers[name=a].image`.
fn path_text(path: &Path) -> String {
    let mut text = String::new();
    for part in path {
        if !text.is_empty() && !part.starts_with('[') {
            text.push('.');
        }
        // A key that contains a dot is put in quotation marks.
        if part.contains('.') && !part.starts_with('[') {
            text.extend(["\"", part, "\""]);
        } else {
            text += part;
        }
    }
    text
}

/// Writes a value as part of a sentence.
fn value_text(value: &Tree) -> String {
    match value {
        Tree::Text(text) => text.clone(),
        other => other.line(),
    }
}

/// The greatest length of a value in a line of the plan, in bytes. The plan's texts contain the whole value.
const MAX_VALUE_BYTES: usize = 100;

impl Difference {
    /// Returns whether the field exists and gets another value.
    pub(super) fn is_changed(&self) -> bool {
        self.found.is_some() && self.wanted.is_some()
    }

    /// Returns the difference as a reason for a change. `others` are the field managers that also own a part of the object.
    pub(super) fn reason(&self, others: &[String]) -> Reason {
        let others = if self.wanted.is_none() { others.to_vec() } else { Vec::new() };
        let [found, wanted] = [&self.found, &self.wanted].map(|value| value.as_ref().map(shortened_value));
        Reason::Field { path: self.path.clone(), found, wanted, taken: self.taken, others }
    }

    /// Returns a unified diff, if the old or new value is a text with several lines.
    pub(super) fn diff(&self) -> Option<String> {
        let (found, wanted) = (self.found.as_ref()?.text()?, self.wanted.as_ref()?.text()?);
        let is_text = found.contains('\n') || wanted.contains('\n');
        is_text.then(|| TextDiff::from_lines(found, wanted).unified_diff().context_radius(2).to_string())
    }
}

/// A value as text, or `…` if the text is too long for a line or stands for a secret.
fn shortened_value(value: &Tree) -> String {
    let text = value_text(value);
    if text.len() > MAX_VALUE_BYTES || text.contains('\n') || text.starts_with(MARK) { "…".to_owned() } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::format1;

    fn tree(json: &str) -> Tree {
        serde_json::from_str(json).unwrap()
    }

    const MANIFEST: &str = r#"{"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"a","namespace":"n"},"spec":{
        "replicas":2,"template":{"spec":{"nodeSelector":{"os":"linux"},"hostNetwork":false,"containers":[
        {"name":"a","image":"x:1","args":["-v"],"resources":{"requests":{"cpu":0.1}}}]}}}}"#;

    const LIVE: &str = r#"{"metadata":{"name":"a","namespace":"n","annotations":{"fmp.io/digest":"d","other":"1"}},"spec":{
        "replicas":2,"paused":true,"template":{"spec":{"nodeSelector":{"os":"linux"},"containers":[
        {"name":"a","image":"x:1","args":["-v"],"resources":{"requests":{"cpu":"100m"}},"tty":true}]}}}}"#;

    const OWNED: &str = r#"{"f:metadata":{"f:annotations":{"f:fmp.io/digest":{}},"f:labels":{"f:app.kubernetes.io/managed-by":{}}},
        "f:spec":{"f:replicas":{},"f:template":{"f:spec":{"f:nodeSelector":{},"f:containers":{"k:{\"name\":\"a\"}":{".":{},
        "f:name":{},"f:image":{},"f:args":{},"f:resources":{"f:requests":{"f:cpu":{}}}}}}}}}"#;

    fn line(field: &Difference) -> String {
        format1::reason(&field.reason(&[]))
    }

    fn lines(wanted: &str, live: &str, owned: &str, applied: Applied) -> Vec<String> {
        let seen = FieldsSeen { live: tree(live), owned: tree(owned), others: [].into() };
        compare(&tree(wanted), &seen, applied).differences.iter().map(line).collect()
    }

    #[test]
    fn an_object_without_changes_since_its_apply_has_no_differences() {
        assert_eq!(lines(MANIFEST, LIVE, OWNED, Applied::Wanted), [""; 0]);
        // All fields are compared if the object was made from another manifest. The API writes the quantity `0.1` as `100m`,
        // which is no difference.
        assert_eq!(lines(MANIFEST, LIVE, OWNED, Applied::Other), [""; 0]);
    }

    #[test]
    fn a_field_that_another_manager_changed_is_reported_with_both_values() {
        let (live, owned) = (LIVE.replace("\"replicas\":2", "\"replicas\":5"), OWNED.replace("\"f:replicas\":{},", ""));
        let expected = ["spec.replicas is 5, wanted 2, and is somebody else's by now"];
        assert_eq!(lines(MANIFEST, &live, &owned, Applied::Wanted), expected);
    }

    #[test]
    fn a_field_that_another_manager_owns_with_the_wanted_value_is_no_difference() {
        let owned = OWNED.replace("\"f:replicas\":{},", "");
        assert_eq!(lines(MANIFEST, LIVE, &owned, Applied::Wanted), [""; 0]);
    }

    #[test]
    fn a_field_that_another_manager_removed_is_missing() {
        let (live, owned) = (LIVE.replace(",\"args\":[\"-v\"]", ""), OWNED.replace("\"f:args\":{},", ""));
        let expected = ["spec.template.spec.containers[name=a].args is missing, wanted [\"-v\"]"];
        assert_eq!(lines(MANIFEST, &live, &owned, Applied::Wanted), expected);
    }

    #[test]
    fn a_new_manifest_differs_field_by_field() {
        let wanted = MANIFEST
            .replace("x:1", "x:2")
            .replace("\"args\":[\"-v\"],", "")
            .replace("\"containers\":[", "\"containers\":[{\"name\":\"b\",\"image\":\"y\"},");
        let mut found = lines(&wanted, LIVE, OWNED, Applied::Other);
        found.sort();
        let at = "spec.template.spec.containers";
        let expected = [
            format!("{at}[name=a].args goes away, which is [\"-v\"]"),
            format!("{at}[name=a].image is x:1, wanted x:2"),
            format!("{at}[name=b].image is missing, wanted y"),
            format!("{at}[name=b].name is missing, wanted b"),
        ];
        assert_eq!(found, expected);
    }

    #[test]
    fn only_quantities_are_equal_in_another_spelling() {
        let object = |value: &str| format!(r#"{{"data":{{"a":"{value}"}},"requests":{{"cpu":"{value}"}}}}"#);
        assert_eq!(lines(&object("1.10"), &object("1.1"), "{}", Applied::Other).len(), 1);
    }

    #[test]
    fn a_removed_false_differs_where_the_default_is_true() {
        let wanted = r#"{"spec":{"automountServiceAccountToken":false,"hostNetwork":false}}"#;
        let found = lines(wanted, r#"{"spec":{}}"#, r#"{"f:metadata":{"f:labels":{}}}"#, Applied::Wanted);
        assert_eq!(found, ["spec.automountServiceAccountToken is missing, wanted false"]);
    }

    #[test]
    fn texts_with_several_lines_have_a_diff() {
        let wanted = r#"{"kind":"ConfigMap","data":{"Core.file":"a\nb\n"}}"#;
        let seen = FieldsSeen {
            live: tree(r#"{"data":{"Core.file":"a\nc\n"}}"#),
            owned: tree(r#"{"f:data":{"f:Core.file":{}}}"#),
            others: [].into(),
        };
        let found = compare(&tree(wanted), &seen, Applied::Other).differences;
        assert_eq!(line(&found[0]), "data.\"Core.file\" differs");
        assert!(found[0].diff().unwrap().contains("-c\n+b\n"));
    }

    /// The API identifies ports by number and protocol, but manifests may omit the protocol.
    #[test]
    fn a_port_without_a_protocol_uses_tcp() {
        let wanted = r#"{"ports":[{"name":"dns","port":53,"protocol":"UDP"},{"name":"dns-tcp","port":53}]}"#;
        let live =
            r#"{"ports":[{"name":"dns","port":53,"protocol":"UDP"},{"name":"dns-tcp","port":53,"protocol":"TCP"}]}"#;
        let owned = r#"{"f:ports":{".":{},"k:{\"port\":53,\"protocol\":\"TCP\"}":{".":{},"f:name":{},"f:port":{}},
            "k:{\"port\":53,\"protocol\":\"UDP\"}":{".":{},"f:name":{},"f:port":{},"f:protocol":{}}}}"#;
        for applied in [Applied::Wanted, Applied::Other] {
            assert_eq!(lines(wanted, live, owned, applied), [""; 0]);
        }
    }

    #[test]
    fn the_managed_by_label_of_a_manifest_is_ignored() {
        let wanted = r#"{"metadata":{"labels":{"app.kubernetes.io/managed-by":"Helm","a":"1"}}}"#;
        let live = r#"{"metadata":{"labels":{"app.kubernetes.io/managed-by":"fmp","a":"2"}}}"#;
        let owned = r#"{"f:metadata":{"f:labels":{"f:app.kubernetes.io/managed-by":{},"f:a":{}}}}"#;
        assert_eq!(lines(wanted, live, owned, Applied::Other), ["metadata.labels.a is 2, wanted 1"]);
    }

    #[test]
    fn a_list_item_that_is_no_longer_wanted_is_removed() {
        let wanted = r#"{"kind":"Role","finalizers":["a"],"ports":[{"port":1}]}"#;
        let live = r#"{"finalizers":["a","b"],"ports":[{"port":1},{"port":2,"name":"x"}]}"#;
        let owned = r#"{"f:finalizers":{"v:\"a\"":{},"v:\"b\"":{}},"f:ports":{"k:{\"port\":1}":{".":{},"f:port":{}},
            "k:{\"port\":2}":{".":{},"f:port":{},"f:name":{}}}}"#;
        let expected = [
            "finalizers[\"b\"] goes away, which is b",
            "ports[port=2].name goes away, which is x",
            "ports[port=2].port goes away, which is 2",
        ];
        assert_eq!(lines(wanted, live, owned, Applied::Other), expected);
    }
}
