//! The observed state of Kubernetes objects that FMP applied.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{Fact, Observed};
use crate::{Digest, tree::Tree};

/// The state of an object that has FMP's label.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ObjectSeen {
    /// The digest of the manifest that FMP last applied, from the object's annotation.
    pub digest: String,
    /// The object's current content. `None` if only the digest was read.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fields: Option<FieldsSeen>,
}

/// The content of an object, and which of its fields FMP owns.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FieldsSeen {
    /// The object's content, without its status and without the metadata that the API adds.
    pub live: Tree,
    /// The fields that FMP's field manager owns, in the form in which the API records owned fields
    /// ([`fieldsV1`](https://kubernetes.io/docs/reference/using-api/server-side-apply/#field-management)).
    pub owned: Tree,
    /// Other field managers that own fields of the object outside its metadata and status. Controllers that own only a `caBundle` or the
    /// rules of an aggregated role are left out. The name of an autoscaler ends with [`THROUGH_SCALE`].
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub others: BTreeSet<String>,
}

/// Follows the name of a field manager that is not kubectl and has set `replicas` through the subresource `scale`.
pub const THROUGH_SCALE: &str = "/scale";

impl FieldsSeen {
    /// Whether an autoscaler has set `replicas`.
    pub fn is_autoscaled(&self) -> bool {
        // Observations of earlier releases have only the name of the manager.
        self.others.iter().any(|name| name.ends_with(THROUGH_SCALE) || name == "kube-controller-manager")
    }

    /// The other field managers, except autoscalers.
    pub fn other_writers(&self) -> Vec<&str> {
        self.others.iter().map(String::as_str).filter(|name| !name.ends_with(THROUGH_SCALE)).collect()
    }
}

impl ObjectSeen {
    /// The state of an object of which only the digest is known.
    pub fn of(digest: impl Into<String>) -> Self {
        Self { digest: digest.into(), fields: None }
    }

    /// Stores a fact that FMP has computed as if it were an object of the API. Plans compare only `value`, so a plan stays valid
    /// while other parts of `answer` change.
    pub(super) fn of_answer(value: String, answer: &impl Serialize) -> Self {
        let json = serde_json::to_string(answer).expect("numbers and texts are valid JSON");
        let fields = FieldsSeen {
            live: serde_json::from_str(&json).expect("this is JSON"),
            owned: Tree::Map([("f:none".to_owned(), Tree::Null)].into()),
            others: BTreeSet::new(),
        };
        Self { digest: value, fields: Some(fields) }
    }

    /// The fact in an entry that FMP has computed. Such an entry is not a real object of the API.
    pub fn answer<T: DeserializeOwned>(&self) -> Option<T> {
        serde_json::from_str(&self.fields.as_ref()?.live.line()).ok()
    }

    /// A short text that changes when a field that FMP owns changes, or when the ownership of a field changes. Changes
    /// of other fields don't change this text.
    pub fn value(&self) -> String {
        let owned = self
            .fields
            .as_ref()
            .map(|FieldsSeen { live, owned, others: _ }| Digest::of(part(live, owned).line()).short());
        owned.map_or_else(|| self.digest.clone(), |owned| format!("{} fields {owned}", self.digest))
    }
}

/// The answer at `entry` among the objects of an observation. It is absent if FMP did not ask, or if there is no API.
pub(super) fn answer_at<T: DeserializeOwned>(observed: &Observed, entry: &str) -> Fact<T> {
    let seen = observed.api.as_ref().and_then_known(|api| match api.objects.get(entry) {
        None => Fact::Absent,
        Some(fact) => fact.as_ref(),
    });
    seen.and_then_known(|seen| {
        seen.answer().map_or_else(|| Fact::Unknown("the answer can't be read".to_owned()), Fact::Known)
    })
}

/// The part of `live` that consists of the fields in `owned`.
fn part(live: &Tree, owned: &Tree) -> Tree {
    let Some(fields) = owned.map().filter(|fields| !fields.is_empty()) else { return live.clone() };
    let inner = |(field, below): (&String, &Tree)| {
        let found = find(live, field)?;
        Some((field.clone(), part(found, below)))
    };
    Tree::Map(fields.iter().filter_map(inner).collect())
}

/// Finds the value in `live` to which `field`, an entry of a set of owned fields, refers. `f:` refers to a key of a
/// map, `k:` to an item of a list by some of its keys, and `v:` to an item of a list by its value.
pub fn find<'a>(live: &'a Tree, field: &str) -> Option<&'a Tree> {
    match field.strip_prefix("f:") {
        Some(key) => live.get(key),
        None => live.list()?.iter().find(|item| is(item, field)),
    }
}

/// Whether `field`, an entry of a set of owned fields, refers to this item of a list.
pub fn is(item: &Tree, field: &str) -> bool {
    match field.split_once(':') {
        Some(("k", keys)) => {
            let keys: BTreeMap<String, Tree> = serde_json::from_str(keys).unwrap_or_default();
            !keys.is_empty() && keys.iter().all(|(name, value)| key(item, name).as_ref() == Some(value))
        }
        Some(("v", value)) => serde_json::from_str::<Tree>(value).is_ok_and(|value| *item == value),
        Some(_) | None => false,
    }
}

/// The value of a key by which the API identifies an item of a list. For a port without a protocol, the API assumes
/// `TCP`.
pub fn key(item: &Tree, name: &str) -> Option<Tree> {
    let usual = || (name == "protocol").then(|| Tree::Text("TCP".to_owned()));
    item.get(name).cloned().or_else(usual)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(json: &str) -> Tree {
        serde_json::from_str(json).unwrap()
    }

    fn seen(live: &str) -> ObjectSeen {
        let owned = r#"{"f:spec":{"f:replicas":{},"f:containers":{"k:{\"name\":\"a\"}":{".":{},"f:image":{}}}}}"#;
        ObjectSeen {
            digest: "d".into(),
            fields: Some(FieldsSeen { live: tree(live), owned: tree(owned), others: BTreeSet::new() }),
        }
    }

    #[test]
    fn changes_of_other_fields_do_not_matter() {
        let before = seen(r#"{"spec":{"replicas":2,"containers":[{"name":"a","image":"x"}]}}"#);
        let change_of_other_fields = r#"{"metadata":{"annotations":{"k":"1"}},"spec":{"replicas":2,"paused":true,
            "containers":[{"name":"b"},{"name":"a","image":"x","tty":true}]}}"#;
        assert_eq!(before.value(), seen(change_of_other_fields).value());
        let change_of_owned_field = r#"{"spec":{"replicas":2,"containers":[{"name":"a","image":"y"}]}}"#;
        assert_ne!(before.value(), seen(change_of_owned_field).value());
    }
}
