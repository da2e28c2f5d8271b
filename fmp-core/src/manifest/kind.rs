//! The kinds of objects that Kubernetes itself has, and whether their objects belong to a namespace.
//!
//! FMP can check manifests of these kinds before there is an API. All other kinds are defined by a
//! `CustomResourceDefinition`.

/// Whether objects of a kind belong to a namespace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// The objects belong to the whole cluster.
    Cluster,
    /// The objects belong to a namespace.
    Namespace,
}

/// The kinds that Kubernetes itself has: API group, kind, and whether its objects belong to a namespace
/// ([the API's reference](https://kubernetes.io/docs/reference/generated/kubernetes-api/v1.29/)).
const KUBERNETES_KINDS: &[(&str, &str, Place)] = &[
    ("", "ConfigMap", Place::Namespace),
    ("", ENDPOINTS, Place::Namespace),
    ("", "LimitRange", Place::Namespace),
    ("", "Namespace", Place::Cluster),
    ("", "PersistentVolume", Place::Cluster),
    ("", "PersistentVolumeClaim", Place::Namespace),
    ("", "Pod", Place::Namespace),
    ("", "PodTemplate", Place::Namespace),
    ("", "ReplicationController", Place::Namespace),
    ("", "ResourceQuota", Place::Namespace),
    ("", SECRET, Place::Namespace),
    ("", "Service", Place::Namespace),
    ("", "ServiceAccount", Place::Namespace),
    ("admissionregistration.k8s.io", "MutatingWebhookConfiguration", Place::Cluster),
    ("admissionregistration.k8s.io", "ValidatingWebhookConfiguration", Place::Cluster),
    ("apiextensions.k8s.io", CRD, Place::Cluster),
    ("apiregistration.k8s.io", "APIService", Place::Cluster),
    ("apps", "DaemonSet", Place::Namespace),
    ("apps", "Deployment", Place::Namespace),
    ("apps", "StatefulSet", Place::Namespace),
    ("autoscaling", "HorizontalPodAutoscaler", Place::Namespace),
    ("batch", "CronJob", Place::Namespace),
    ("batch", "Job", Place::Namespace),
    ("discovery.k8s.io", SLICE, Place::Namespace),
    ("networking.k8s.io", "Ingress", Place::Namespace),
    ("networking.k8s.io", "IngressClass", Place::Cluster),
    ("networking.k8s.io", "NetworkPolicy", Place::Namespace),
    ("policy", "PodDisruptionBudget", Place::Namespace),
    ("rbac.authorization.k8s.io", "ClusterRole", Place::Cluster),
    ("rbac.authorization.k8s.io", "ClusterRoleBinding", Place::Cluster),
    ("rbac.authorization.k8s.io", "Role", Place::Namespace),
    ("rbac.authorization.k8s.io", "RoleBinding", Place::Namespace),
    ("scheduling.k8s.io", "PriorityClass", Place::Cluster),
    ("storage.k8s.io", "StorageClass", Place::Cluster),
];

/// The kind of objects with secret content.
pub const SECRET: &str = "Secret";

/// The kind of objects with the addresses behind a Service. Kubernetes itself creates most of these objects, with the
/// labels of their Service.
pub const SLICE: &str = "EndpointSlice";

/// The older kind with the same purpose as [`SLICE`].
pub const ENDPOINTS: &str = "Endpoints";

/// The kind of objects that define other kinds.
pub const CRD: &str = "CustomResourceDefinition";

/// Whether objects of a kind belong to a namespace. `None` if Kubernetes itself does not have the kind.
pub fn place(api_version: &str, kind: &str) -> Option<Place> {
    let group = group(api_version);
    KUBERNETES_KINDS.iter().find(|(own, name, _)| *own == group && *name == kind).map(|(.., place)| *place)
}

/// The path of the API's list of all objects of a kind. `word` is the kind's name as [`word`] returns it. `None` if Kubernetes itself
/// does not have the kind.
///
/// All supported versions of Kubernetes have these kinds in this version of their API.
pub fn list_path(word: &str) -> Option<String> {
    let (group, kind, _) = KUBERNETES_KINDS.iter().find(|(_, kind, _)| *kind == word)?;
    let name = kind.to_lowercase();
    let plural = match name.strip_suffix('y') {
        Some(stem) => format!("{stem}ies"),
        None if *kind == ENDPOINTS => name,
        None if name.ends_with('s') => format!("{name}es"),
        None => format!("{name}s"),
    };
    Some(match *group {
        "" => format!("/api/v1/{plural}"),
        "autoscaling" => format!("/apis/autoscaling/v2/{plural}"),
        group => format!("/apis/{group}/v1/{plural}"),
    })
}

/// The kinds that Kubernetes itself has in the group of `api_version`.
pub(super) fn own_kinds(api_version: &str) -> impl Iterator<Item = &'static str> {
    let group = group(api_version);
    KUBERNETES_KINDS.iter().filter(move |(own, ..)| *own == group).map(|(_, kind, _)| *kind)
}

/// Whether objects in the group of `api_version` may have names with any characters. Roles may, and so may disruption budgets, of
/// which the API
/// [checks only the `spec`](https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/apis/policy/validation/validation.go). FMP
/// does not know the rules of custom API groups.
pub(super) fn is_named_freely(api_version: &str) -> bool {
    let group = group(api_version);
    ["policy", "rbac.authorization.k8s.io"].contains(&group) || own_kinds(api_version).next().is_none()
}

/// The names of the kinds that Kubernetes itself has. Every API has them.
pub fn own() -> impl Iterator<Item = &'static str> {
    KUBERNETES_KINDS.iter().map(|(_, kind, _)| *kind)
}

/// The name of a kind in the keys of objects. For kinds that Kubernetes itself has, it is the kind alone, such as
/// `Deployment`. For others it contains the API group, as in `Certificate.cert-manager.io`. kubectl accepts both forms.
pub fn word(api_version: &str, kind: &str) -> String {
    let group = group(api_version);
    if place(api_version, kind).is_some() || group.is_empty() { kind.to_owned() } else { format!("{kind}.{group}") }
}

/// Whether the API may lack a kind. `word` is the kind's name as [`word`] returns it. A request for several kinds fails
/// if the API lacks one of them.
pub fn is_foreign(word: &str) -> bool {
    word.contains('.')
}

/// The kinds of objects that create pods, and the kind `Pod` itself.
const WORKLOADS: [&str; 8] =
    ["CronJob", "DaemonSet", "Deployment", "Job", "Pod", "ReplicaSet", "ReplicationController", "StatefulSet"];

/// Whether pods stop if an object of a kind is deleted. `word` is the kind's name as [`word`] returns it.
pub fn is_workload(word: &str) -> bool {
    WORKLOADS.contains(&word)
}

/// The API groups that belong to FMP's components.
const COMPONENT_API_GROUPS: [&str; 1] = ["metallb.io"];

/// Whether an API group belongs to one of FMP's components. Objects in such a group are settings of the component, not
/// data of users.
pub fn is_of_component(group: &str) -> bool {
    COMPONENT_API_GROUPS.contains(&group)
}

/// The API group in an `apiVersion`. The group is empty for Kubernetes' core.
fn group(api_version: &str) -> &str {
    api_version.split_once('/').map_or("", |(group, _)| group)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_custom_kinds_are_named_with_their_api_group() {
        assert_eq!(word("apps/v1", "Deployment"), "Deployment");
        assert_eq!(word("v1", "ConfigMap"), "ConfigMap");
        assert_eq!(word("cert-manager.io/v1", "Certificate"), "Certificate.cert-manager.io");
        // A kind in another API group is another kind, even if it has the same name.
        assert_eq!(word("serving.knative.dev/v1", "Service"), "Service.serving.knative.dev");
        assert!(is_foreign("Service.serving.knative.dev") && !is_foreign("Service"));
    }

    #[test]
    fn kinds_are_sorted() {
        assert!(KUBERNETES_KINDS.is_sorted_by_key(|(group, kind, _)| (*group, *kind)));
    }
}
