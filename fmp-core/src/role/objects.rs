//! Objects of the API that every cluster needs, and the fields of Node objects that FMP manages.

use std::collections::BTreeMap;

use super::{
    minor::{Administrator, Minor},
    paths,
    this_node::ThisNode,
};
use crate::{
    manifest,
    network_policies::USER as POLICY_READER,
    node::Role,
    resource::{MAIN_TAINT, NodeObject, Object, label_of_taint},
    spec::{NetworkMode, SettingsVersion, Spec},
};

/// The user name with which API servers connect to kubelets. FMP binds it to the role `system:kubelet-api-admin`.
pub(super) const KUBELET_CLIENT: &str = "kube-apiserver-kubelet-client";

/// The group of the user in `admin.conf` since Kubernetes 1.29, and the name of the group's binding. kubeadm uses the
/// same names.
pub(super) const CLUSTER_ADMINS: &str = "kubeadm:cluster-admins";

/// The user name of flanneld in the API, and the name of its role and binding.
pub(super) const FLANNELD: &str = "fmp:flanneld";

/// The name of the role that lets kubelets, and so flanneld, read all Nodes, and of the role's binding.
const NODE_READERS: &str = "fmp:node-readers";

/// The keys of the roles and bindings that flanneld may have. If the cluster needs one of them, flanneld can't start without it.
pub(super) const RIGHTS_OF_FLANNELD: [&str; 3] =
    [paths::FLANNELD_RIGHTS[1], "ClusterRole//fmp:node-readers", "ClusterRoleBinding//fmp:node-readers"];

/// The name of the role that allows health checks without a certificate, and of the role's binding.
pub(super) const HEALTH_ROLE: &str = "fmp:health";

/// The name of Kubernetes' own binding for health checks. By default it also allows clients without a certificate to
/// read the version of Kubernetes, which would help attackers.
const PUBLIC_INFO_BINDING: &str = "system:public-info-viewer";

/// The key of the label of main nodes, and of the taint [`MAIN_TAINT`].
#[doc(hidden)]
pub const CONTROL_PLANE: &str = "node-role.kubernetes.io/control-plane";

/// The key of the label of work nodes.
pub(super) const WORKER: &str = "node-role.kubernetes.io/worker";

/// The objects that every cluster needs, without the objects that [`health`] returns.
pub(super) fn of_cluster(spec: &Spec, minor: &Minor) -> Vec<Object> {
    let mut objects = vec![
        config_map(paths::IDENTITY, "name", &spec.name),
        binding("fmp:apiserver-to-kubelets", "system:kubelet-api-admin", "User", KUBELET_CLIENT),
    ];
    match minor.administrator {
        Administrator::Master => {}
        Administrator::Bound => objects.push(binding(CLUSTER_ADMINS, "cluster-admin", "Group", CLUSTER_ADMINS)),
    }
    match (spec.network.mode, spec.settings) {
        (NetworkMode::External, _) => {}
        // flanneld uses the kubelet's identity.
        (NetworkMode::Routed | NetworkMode::Flannel, SettingsVersion::V2 | SettingsVersion::V3) => {
            if minor.binds_node_readers {
                objects.extend([node_readers_role(), binding(NODE_READERS, NODE_READERS, "Group", "system:nodes")]);
            }
        }
        (NetworkMode::Routed | NetworkMode::Flannel, SettingsVersion::V1) => {
            objects.extend([flanneld_role(), binding(FLANNELD, FLANNELD, "User", FLANNELD)]);
        }
    }
    if spec.enforces_policies {
        objects.extend([policy_reader_role(), binding(POLICY_READER, POLICY_READER, "User", POLICY_READER)]);
    }
    objects
}

/// The objects that decide what clients without a certificate may read, in the order in which FMP applies them. Load
/// balancers read `/readyz` without a certificate. So FMP's own binding exists before Kubernetes' binding changes.
pub(super) fn health() -> [Object; 3] {
    [health_role(), binding(HEALTH_ROLE, HEALTH_ROLE, "Group", "system:unauthenticated"), public_binding()]
}

fn health_role() -> Object {
    let rules = r#"[
    {
      "nonResourceURLs": ["/healthz", "/healthz/*", "/livez", "/livez/*", "/readyz", "/readyz/*"],
      "verbs": ["get"]
    }
  ]"#;
    role(HEALTH_ROLE, rules)
}

/// The binding [`PUBLIC_INFO_BINDING`], changed so that it no longer applies to clients without a certificate. An
/// annotation keeps API servers from adding these clients again when they start
/// ([auto-reconciliation](https://kubernetes.io/docs/reference/access-authn-authz/rbac/#auto-reconciliation)).
fn public_binding() -> Object {
    let manifest = format!(
        r#"{{
  "apiVersion": "rbac.authorization.k8s.io/v1",
  "kind": "ClusterRoleBinding",
  "metadata": {{
    "name": "{PUBLIC_INFO_BINDING}",
    "labels": {{ "app.kubernetes.io/managed-by": "fmp" }},
    "annotations": {{ "rbac.authorization.kubernetes.io/autoupdate": "false" }}
  }},
  "roleRef": {{ "apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "{PUBLIC_INFO_BINDING}" }},
  "subjects": [{{ "apiGroup": "rbac.authorization.k8s.io", "kind": "Group", "name": "system:authenticated" }}]
}}
"#
    );
    Object::new("ClusterRoleBinding", "", PUBLIC_INFO_BINDING, manifest).taking(&["metadata.annotations", "subjects"])
}

/// The object which records that FMP applies objects of `kind`, a kind that Kubernetes itself does not have. FMP
/// deletes the record with the last object of this kind.
pub(super) fn inventory(kind: &str) -> Object {
    config_map(&paths::inventory(kind), "kind", kind)
}

/// A `ConfigMap` in the namespace kube-system with one value. `key` is the key of the object.
fn config_map(key: &str, field: &str, value: &str) -> Object {
    let name = key.rsplit('/').next().unwrap_or(key);
    let manifest = format!(
        r#"{{
  "apiVersion": "v1",
  "kind": "ConfigMap",
  "metadata": {{
    "name": "{name}",
    "namespace": "kube-system",
    "labels": {{ "app.kubernetes.io/managed-by": "fmp" }}
  }},
  "data": {{ "{field}": "{value}" }}
}}
"#
    );
    Object::new("ConfigMap", "kube-system", name, manifest)
}

/// A `ClusterRole`. `rules` is a list in JSON. Clusters store the digest of the manifest, so even its white space counts.
fn role(name: &str, rules: &str) -> Object {
    let manifest = format!(
        r#"{{
  "apiVersion": "rbac.authorization.k8s.io/v1",
  "kind": "ClusterRole",
  "metadata": {{ "name": "{name}", "labels": {{ "app.kubernetes.io/managed-by": "fmp" }} }},
  "rules": {rules}
}}
"#
    );
    Object::new("ClusterRole", "", name, manifest)
}

fn binding(name: &str, role: &str, kind: &str, subject: &str) -> Object {
    let manifest = format!(
        r#"{{
  "apiVersion": "rbac.authorization.k8s.io/v1",
  "kind": "ClusterRoleBinding",
  "metadata": {{ "name": "{name}", "labels": {{ "app.kubernetes.io/managed-by": "fmp" }} }},
  "roleRef": {{ "apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "{role}" }},
  "subjects": [{{ "apiGroup": "rbac.authorization.k8s.io", "kind": "{kind}", "name": "{subject}" }}]
}}
"#
    );
    Object::new("ClusterRoleBinding", "", name, manifest)
}

/// The role of flanneld. flanneld reads the pod range of every node, and writes its own address into the status of its
/// Node ([its rules](https://github.com/flannel-io/flannel/blob/v0.25.7/Documentation/kube-flannel.yml)).
fn flanneld_role() -> Object {
    let rules = r#"[
    { "apiGroups": [""], "resources": ["nodes"], "verbs": ["get", "list", "watch"] },
    { "apiGroups": [""], "resources": ["nodes/status"], "verbs": ["patch"] }
  ]"#;
    role(FLANNELD, rules)
}

fn node_readers_role() -> Object {
    role(NODE_READERS, r#"[{ "apiGroups": [""], "resources": ["nodes"], "verbs": ["get", "list", "watch"] }]"#)
}

/// The role of kube-network-policies
/// ([its rules](https://github.com/kubernetes-sigs/kube-network-policies/blob/v1.1.1/install.yaml)).
fn policy_reader_role() -> Object {
    let rules = r#"[
    { "apiGroups": [""], "resources": ["namespaces", "pods"], "verbs": ["list", "watch"] },
    { "apiGroups": ["networking.k8s.io"], "resources": ["networkpolicies"], "verbs": ["list", "watch"] }
  ]"#;
    role(POLICY_READER, rules)
}

/// The label of nodes that have a container runtime besides runc.
fn runtime_label(runtime: &str) -> String {
    format!("runtime.fmp.io/{runtime}")
}

/// The object by which pods choose a container runtime. It also sends them to the nodes that have the runtime.
pub(super) fn runtime_class(name: &str) -> Object {
    let (version, kind, label) = ("node.k8s.io/v1", "RuntimeClass", runtime_label(name));
    let manifest = format!(
        r#"{{
  "apiVersion": "{version}",
  "kind": "{kind}",
  "metadata": {{ "name": "{name}", "labels": {{ "app.kubernetes.io/managed-by": "fmp" }} }},
  "handler": "{name}",
  "scheduling": {{ "nodeSelector": {{ "{label}": "" }} }}
}}
"#
    );
    Object::new(&manifest::word(version, kind), "", name, manifest)
}

/// The fields of a Node object that FMP manages. The labels and taints are those of the node's role, as kubeadm sets
/// them, and the labels that `cluster.toml` contains.
pub(super) fn of_node(this: &ThisNode<'_>) -> NodeObject {
    let mut labels: BTreeMap<String, String> = this.node.labels.clone();
    // A kubelet sets this label only when it registers its Node. If the Node object was deleted, FMP creates it again
    // and has to set the label, because volumes are bound to nodes by this label.
    labels.insert("kubernetes.io/hostname".to_owned(), this.name.to_string());
    let mut add_label = |label: &str| _ = labels.insert(label.to_owned(), String::new());
    let mut taints = this.node.taints.clone();
    taints.iter().filter_map(|taint| label_of_taint(taint)).for_each(|label| add_label(&label));
    this.node.runtimes.keys().for_each(|runtime| add_label(&runtime_label(runtime)));
    match this.node.role {
        Role::Main => {
            add_label(CONTROL_PLANE);
            add_label("node.kubernetes.io/exclude-from-external-load-balancers");
            if !this.node.takes_workloads {
                taints.insert(MAIN_TAINT.to_owned());
            }
        }
        Role::Work => add_label(WORKER),
        // The machine that stores images has no Node object.
        Role::Images => {}
    }
    NodeObject { pod_cidr: this.pods, labels, taints }
}
