//! Finds out which objects a workload needs: those that it names, and those that select its pods.
//!
//! If the content of an object is unknown, every relation that its kind allows counts as present.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;

use super::{ENDPOINTS, SECRET, is_foreign, is_workload, pods, selector::Selector};
use crate::tree::Tree;

/// The fields in which the objects of operators state their number of pods.
const COUNTS_OF_PODS: [&str; 3] = ["replicas", "instances", "numberOfInstances"];

const KINDS_THAT_PODS_NAME: [&str; 6] =
    ["ConfigMap", "PersistentVolumeClaim", "PriorityClass", SECRET, "ServiceAccount", "StorageClass"];

/// An object as its manifest or the API has it.
#[derive(Debug, Clone, Copy)]
pub struct ObjectView<'a> {
    /// `Kind/namespace/name`.
    pub key: &'a str,
    /// The content, if it is known.
    pub content: Option<&'a Tree>,
}

impl<'a> ObjectView<'a> {
    /// The kind, as keys name it.
    pub fn kind(self) -> &'a str {
        self.key.split('/').next().unwrap_or_default()
    }

    /// The namespace. It is empty for objects of the whole cluster.
    pub fn namespace(self) -> &'a str {
        self.key.split('/').nth(1).unwrap_or_default()
    }

    /// The name.
    pub fn name(self) -> &'a str {
        self.key.rsplit('/').next().unwrap_or_default()
    }

    /// The value at `path` in the object's `spec`.
    pub fn spec(self, path: &[&str]) -> Option<&'a Tree> {
        self.content?.get("spec")?.at(path.iter().copied())
    }

    /// Whether Kubernetes or an operator creates pods for this object.
    pub fn has_pods(self) -> bool {
        let names_pods = |content| {
            COUNTS_OF_PODS.iter().any(|field| self.spec(&[field]).is_some())
                || !pods::images(self.kind(), content).is_empty()
        };
        is_workload(self.kind()) || is_foreign(self.kind()) && self.content.is_none_or(names_pods)
    }

    /// The labels of the object's pods. `None` if they are unknown, as those that an operator chooses.
    pub fn pod_labels(self) -> Option<BTreeMap<String, String>> {
        let pod = match self.kind() {
            "Pod" => self.content,
            "CronJob" => self.spec(&["jobTemplate", "spec", "template"]),
            _ => self.spec(&["template"]),
        };
        pod?.at(["metadata", "labels"]).map_or_else(|| Some(BTreeMap::new()), decoded)
    }

    /// Whether this Service, policy or disruption budget applies to the pods of `workload`.
    pub fn selects(self, workload: Self) -> bool {
        if self.namespace() != workload.namespace() {
            return false;
        }
        let Some(labels) = workload.pod_labels().filter(|_| self.content.is_some()) else { return true };
        let matches = |selector| decoded::<Selector>(selector).is_none_or(|selector| selector.matches(&labels));
        match self.kind() {
            "NetworkPolicy" => self.spec(&["podSelector"]).is_none_or(matches),
            "Service" => self.spec(&["selector"]).and_then(Tree::map).is_some_and(|wanted| {
                !wanted.is_empty()
                    && wanted.iter().all(|(key, value)| labels.get(key).map(String::as_str) == value.text())
            }),
            _ => self.spec(&["selector"]).is_some_and(matches),
        }
    }

    /// Whether a field of this object has the name of `other`. Labels don't count.
    pub fn names(self, other: Self) -> bool {
        self.content.is_none_or(|content| has_text(content, other.name()))
    }

    /// Whether this binding gives rights to `account`, which may be in another namespace.
    fn binds(self, account: Self) -> bool {
        let is_account = |subject: &Tree| {
            let [name, namespace] = ["name", "namespace"].map(|key| subject.get(key)?.text());
            name == Some(account.name()) && namespace.unwrap_or(self.namespace()) == account.namespace()
        };
        self.content.is_none_or(|binding| pods::items(binding, "subjects").iter().any(is_account))
    }

    /// Whether this object needs `other` directly.
    fn needs(self, other: Self) -> bool {
        if let ("ServiceAccount", "RoleBinding" | "ClusterRoleBinding") = (self.kind(), other.kind()) {
            return other.binds(self);
        }
        let namespaces = [self.namespace(), other.namespace()];
        if namespaces[0] != namespaces[1] && !namespaces.contains(&"") {
            return false;
        }
        match (self.kind(), other.kind()) {
            ("RoleBinding" | "ClusterRoleBinding", "Role" | "ClusterRole") => self.content.is_none_or(|binding| {
                ["kind", "name"].map(|key| binding.at(["roleRef", key])?.text())
                    == [other.kind(), other.name()].map(Some)
            }),
            ("Service", ENDPOINTS) => self.name() == other.name(),
            _ if !self.has_pods() => false,
            (_, "Service") => other.selects(self) || self.names(other),
            (_, "NetworkPolicy" | "PodDisruptionBudget") => other.selects(self),
            (_, "HorizontalPodAutoscaler") => other.names(self),
            (_, kind) => KINDS_THAT_PODS_NAME.contains(&kind) && self.names(other),
        }
    }
}

/// Returns the keys of those `candidates` that `workloads` need, directly or through other candidates. Each has the key of such a
/// workload.
pub fn needed_by<'a>(
    workloads: impl IntoIterator<Item = ObjectView<'a>>,
    mut candidates: Vec<ObjectView<'a>>,
) -> BTreeMap<&'a str, &'a str> {
    let mut needed = BTreeMap::new();
    for workload in workloads {
        let mut users = vec![workload];
        while let Some(user) = users.pop() {
            for found in candidates.extract_if(.., |other| user.needs(*other)) {
                needed.insert(found.key, workload.key);
                users.push(found);
            }
        }
    }
    needed
}

fn has_text(tree: &Tree, wanted: &str) -> bool {
    match tree {
        Tree::Map(map) => {
            map.iter().any(|(key, value)| !matches!(&**key, "metadata" | "matchLabels") && has_text(value, wanted))
        }
        Tree::List(list) => list.iter().any(|item| has_text(item, wanted)),
        scalar => scalar.text() == Some(wanted),
    }
}

fn decoded<T: DeserializeOwned>(tree: &Tree) -> Option<T> {
    serde_json::from_str(&tree.line()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_workload_needs_the_rights_of_its_account_in_all_namespaces() {
        let objects = [
            ("StatefulSet/db/db", "spec: {template: {spec: {serviceAccountName: db}}}"),
            ("ServiceAccount/db/db", "{}"),
            ("RoleBinding/shop/a", "{subjects: [{name: db, namespace: db}], roleRef: {kind: Role, name: read}}"),
            ("RoleBinding/db/b", "subjects: [{name: web, namespace: db}]"),
            ("Role/shop/read", "{}"),
            ("ClusterRole//read", "{}"),
        ];
        let objects = objects.map(|(key, text)| (key, crate::manifest::single_document(text).unwrap()));
        let [workload, others @ ..] = objects.each_ref().map(|(key, tree)| ObjectView { key, content: Some(tree) });
        let needed: Vec<_> = needed_by([workload], others.into()).into_keys().collect();
        assert_eq!(needed, ["Role/shop/read", "RoleBinding/shop/a", "ServiceAccount/db/db"]);
    }
}
