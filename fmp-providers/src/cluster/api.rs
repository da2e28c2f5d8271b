//! Reads the state of the Kubernetes API: Nodes, objects that FMP has applied, and network policies.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    host_program::read::Request,
    observed::{Api, Fact, NodeSeen, ObjectSeen},
    role::paths::IDENTITY,
    tree::Tree,
};
use fmp_exec::{ExtraQuestions, Questions};
use serde::Deserialize;

use super::{
    Answers, health, objects, pods,
    script::{List, PORT, Script, list},
    workloads,
};
use crate::transport::quote;

/// The annotation with the cluster's id. Only the object [`IDENTITY`] has this annotation.
pub(crate) const CLUSTER_ID: &str = "fmp.io/cluster-id";

/// The path of the API's list of nodes.
const NODES: &str = "/api/v1/nodes";

/// The path of the API's list of network policies. The limit of 20 is enough to name some policies and to know that there are
/// more.
const POLICIES: &str = "/apis/networking.k8s.io/v1/networkpolicies?limit=20";

/// Adds the questions to the main's own apiserver. A raw path (`--raw`) saves kubectl the request for the API's list of kinds.
pub(super) fn add_questions(script: &mut Script<'_>, ask: &Questions) {
    let raw = |name: &str, path: &str| format!("api {name} 127.0.0.1:{PORT} get --raw={}\n", quote(path));
    script.request("nodes", Request::Objects(vec![NODES.to_owned()]), &raw("nodes", NODES));
    objects::add_questions(script, &ask.kinds);
    if ask.network_policies {
        script.request("policies", Request::First(POLICIES.to_owned()), &raw("policies", POLICIES));
    }
    match ask.besides {
        ExtraQuestions::Nothing => {}
        ExtraQuestions::Ailments => script.add(&(pods::question() + &health::questions())),
        ExtraQuestions::Workloads => script.add(&workloads::questions()),
    }
}

#[derive(Debug, Deserialize)]
struct Node {
    metadata: Metadata,
    #[serde(default)]
    spec: NodeSpec,
    #[serde(default)]
    status: NodeStatus,
}

#[derive(Debug, Deserialize)]
struct Policy {
    metadata: Metadata,
}

#[derive(Debug, Deserialize)]
struct Metadata {
    name: String,
    #[serde(default)]
    namespace: String,
    #[serde(default)]
    labels: BTreeMap<String, String>,
    #[serde(default, rename = "managedFields")]
    managed_fields: Vec<Tree>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct NodeSpec {
    #[serde(default, rename = "podCIDR")]
    pod_cidr: String,
    #[serde(default)]
    taints: Vec<Taint>,
    #[serde(default)]
    unschedulable: bool,
}

#[derive(Debug, Deserialize)]
struct Taint {
    key: String,
    #[serde(default)]
    value: String,
    effect: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct NodeStatus {
    #[serde(default)]
    conditions: Vec<Condition>,
    #[serde(default)]
    addresses: Vec<Address>,
    #[serde(default)]
    node_info: NodeInfo,
}

#[derive(Debug, Deserialize)]
struct Condition {
    #[serde(rename = "type")]
    kind: String,
    status: String,
    #[serde(default)]
    message: String,
}

#[derive(Debug, Deserialize)]
struct Address {
    #[serde(rename = "type")]
    kind: String,
    address: String,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase")]
struct NodeInfo {
    #[serde(default)]
    kubelet_version: String,
    #[serde(default, rename = "systemUUID")]
    system_uuid: String,
}

/// Reads the state of the API from a main's answers. `ready` stays empty: the parent module fills in which apiservers are ready.
/// Adds the `systemUUID` of each Node that has one to `uuids`.
pub(super) fn read(answers: &Answers, ask: &Questions, uuids: &mut BTreeMap<NodeName, String>) -> Fact<Api> {
    let nodes: List<Node> = match list(answers, "nodes") {
        Ok(nodes) => nodes,
        Err(why) => return Fact::Unknown(why),
    };
    let objects = match objects::read(answers, &ask.kinds) {
        Ok(objects) => objects,
        Err(why) => return Fact::Unknown(why),
    };
    let cluster_id = identity(&objects, ask);
    uuids.extend(nodes.items.iter().filter_map(system_uuid));
    let nodes = nodes.items.into_iter().map(|node| (node.metadata.name.clone(), seen(node))).collect();
    Fact::Known(Api {
        ready: BTreeMap::new(),
        cluster_id,
        nodes,
        objects,
        network_policies: policies(answers, ask),
        pods: pods::read(answers, ask),
        workloads: (ask.besides == ExtraQuestions::Workloads).then(|| workloads::read(answers)),
        health: (ask.besides == ExtraQuestions::Ailments).then(|| health::read(answers)),
    })
}

/// Reads the cluster's id from the object [`IDENTITY`] among `objects`.
fn identity(objects: &BTreeMap<String, Fact<ObjectSeen>>, ask: &Questions) -> Fact<String> {
    if !IDENTITY.split('/').next().is_some_and(|kind| ask.kinds.contains(kind)) {
        return Fact::Unknown("it was not asked for".to_owned());
    }
    let live =
        objects.get(IDENTITY).and_then(Fact::known).and_then(|seen| seen.fields.as_ref()).map(|fields| &fields.live);
    let says = live.and_then(|live| live.at(["metadata", "annotations", CLUSTER_ID])).and_then(Tree::text);
    says.map_or(Fact::Absent, |id| Fact::Known(id.to_owned()))
}

fn policies(answers: &Answers, ask: &Questions) -> Fact<BTreeSet<String>> {
    if !ask.network_policies {
        return Fact::Unknown("it was not asked for".to_owned());
    }
    let name = |policy: Policy| format!("{}/{}", policy.metadata.namespace, policy.metadata.name);
    list(answers, "policies")
        .map_or_else(Fact::Unknown, |policies| Fact::Known(policies.items.into_iter().map(name).collect()))
}

fn system_uuid(node: &Node) -> Option<(NodeName, String)> {
    let uuid = Some(&node.status.node_info.system_uuid).filter(|uuid| !uuid.is_empty())?;
    Some((node.metadata.name.parse().ok()?, uuid.clone()))
}

fn seen(node: Node) -> NodeSeen {
    let ready = node.status.conditions.iter().find(|condition| condition.kind == "Ready");
    let is_ready = ready.is_some_and(|condition| condition.status == "True");
    let message = match ready {
        Some(_) if is_ready => String::new(),
        Some(condition) => condition.message.clone(),
        None => "its kubelet has not reported yet".to_owned(),
    };
    let short = |condition: &&Condition| condition.kind.ends_with("Pressure") && condition.status == "True";
    let pressures = node.status.conditions.iter().filter(short).map(|condition| condition.kind.clone());
    let internal = node.status.addresses.iter().find(|address| address.kind == "InternalIP");
    NodeSeen {
        ready: is_ready,
        message,
        pressures: pressures.collect(),
        kubelet_version: node.status.node_info.kubelet_version,
        pod_cidr: node.spec.pod_cidr.parse().ok(),
        address: internal.and_then(|address| address.address.parse().ok()),
        applied_labels: applied_labels(&node.metadata),
        labels: node.metadata.labels,
        taints: taints(&node.spec.taints),
        unschedulable: node.spec.unschedulable,
    }
}

fn applied_labels(metadata: &Metadata) -> BTreeSet<String> {
    let owned = objects::owned(&metadata.managed_fields);
    let labels = owned.at(["f:metadata", "f:labels"]).and_then(Tree::map);
    // `managedFields` lists each label as `f:LABEL`. The key `.` stands for the map of labels itself and is left out.
    labels
        .into_iter()
        .flat_map(BTreeMap::keys)
        .filter_map(|label| label.strip_prefix("f:"))
        .map(str::to_owned)
        .collect()
}

fn taints(taints: &[Taint]) -> BTreeSet<String> {
    let text = |Taint { key, value, effect }: &Taint| format!("{key}={value}:{effect}");
    taints.iter().map(text).collect()
}

#[cfg(test)]
mod tests {
    use fmp_core::observed::FieldsSeen;

    use super::*;

    #[test]
    fn a_node_without_a_kubelet_is_not_ready_with_a_reason() {
        let node = r#"{"metadata":{"name":"work-1","labels":{"a":"b","c":"d"},"managedFields":[
            {"manager":"fmp","operation":"Apply","fieldsV1":{"f:metadata":{"f:labels":{".":{},"f:a":{}}}}},
            {"manager":"kubelet","operation":"Update","fieldsV1":{"f:metadata":{"f:labels":{".":{},"f:c":{}}}}}
            ]},"spec":{"podCIDR":"10.244.3.0/24",
            "taints":[{"key":"k","effect":"NoSchedule"}]}}"#;
        let seen = seen(serde_json::from_str(node).unwrap());
        assert_eq!((seen.ready, seen.message.as_str()), (false, "its kubelet has not reported yet"));
        assert_eq!(seen.pod_cidr, "10.244.3.0/24".parse().ok());
        assert!(seen.taints.contains("k=:NoSchedule"));
        assert_eq!((seen.labels.len(), seen.applied_labels), (2, ["a".to_owned()].into()));
    }

    #[test]
    fn the_clusters_id_is_read_from_one_object() {
        let object = |key: &str, annotations: &str| {
            let live = format!(r#"{{"metadata":{{"annotations":{{{annotations}}}}}}}"#);
            let live = serde_json::from_str(&live).unwrap();
            let fields = FieldsSeen { live, owned: Tree::Null, others: BTreeSet::new() };
            (key.to_owned(), Fact::Known(ObjectSeen { digest: "d".to_owned(), fields: Some(fields) }))
        };
        let ask = Questions { kinds: ["ConfigMap".to_owned()].into(), ..Questions::default() };
        let id = r#""fmp.io/cluster-id":"c1""#;
        let other = "ConfigMap/kube-system/a";
        assert_eq!(identity(&[object(other, id), object(IDENTITY, id)].into(), &ask), Fact::Known("c1".to_owned()));
        assert_eq!(identity(&[object(other, id), object(IDENTITY, "")].into(), &ask), Fact::Absent);
        assert_eq!(identity(&BTreeMap::new(), &ask), Fact::Absent);
        assert!(matches!(identity(&BTreeMap::new(), &Questions::default()), Fact::Unknown(_)));
    }

    #[test]
    fn only_a_registered_node_has_a_system_uuid() {
        let of = |status: &str| {
            system_uuid(
                &serde_json::from_str(&format!(r#"{{"metadata":{{"name":"w"}},"status":{{{status}}}}}"#)).unwrap(),
            )
        };
        assert_eq!(of(r#""nodeInfo":{"systemUUID":"ab"}"#), Some(("w".parse().unwrap(), "ab".to_owned())));
        assert_eq!((of(r#""nodeInfo":{"systemUUID":""}"#), of("")), (None, None));
    }

    #[test]
    fn the_pressures_of_a_node_are_reported() {
        let node = r#"{"metadata":{"name":"w"},"status":{"conditions":[{"type":"MemoryPressure","status":"False"},
            {"type":"DiskPressure","status":"True"},{"type":"Ready","status":"True"}]}}"#;
        let seen = seen(serde_json::from_str(node).unwrap());
        assert_eq!(seen.pressures, ["DiskPressure".to_owned()].into());
    }

    #[test]
    fn a_ready_node_has_no_message() {
        let node = r#"{"metadata":{"name":"w"},"status":{"conditions":[{"type":"Ready","status":"True","message":"kubelet is posting"}],
            "addresses":[{"type":"InternalIP","address":"198.18.0.21"}],"nodeInfo":{"kubeletVersion":"v1.29.15"}}}"#;
        let seen = seen(serde_json::from_str(node).unwrap());
        assert!(seen.ready && seen.message.is_empty());
        assert_eq!((seen.kubelet_version.as_str(), seen.address), ("v1.29.15", "198.18.0.21".parse().ok()));
    }
}
