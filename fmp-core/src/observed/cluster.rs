//! Facts about etcd and the Kubernetes API, which main nodes report.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use serde::{Deserialize, Serialize};

use super::{ApiHealth, Fact, ObjectSeen, PodSet};
use crate::{NodeName, net::Cidr};

/// The state of the etcd cluster.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Etcd {
    /// The id that etcd gave the etcd cluster, in hexadecimal digits.
    pub cluster_id: String,
    /// All members of the etcd cluster, by peer URL.
    pub members: BTreeMap<String, EtcdMember>,
}

/// The suffix of an alarm whose member is no longer in etcd.
pub const OF_REMOVED_MEMBER: &str = " of a removed member";

/// One etcd member, as etcd describes it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EtcdMember {
    /// The member's id in hexadecimal digits.
    pub id: String,
    /// The member's name. It is empty if the member was added and has never started.
    pub name: String,
    /// Whether the member is a learner. A learner has no vote.
    pub learner: bool,
    /// Whether the member has started at least once. FMP recognises this by the member's client URLs.
    pub started: bool,
    /// Whether the member answers: a voter by a linearizable read, a learner by its status. An alarm does not matter.
    pub healthy: Fact<bool>,
    /// The member's alarms: `NOSPACE` and `CORRUPT`. An alarm remains after its member was removed. It is then listed for the
    /// leader, with the suffix [`OF_REMOVED_MEMBER`].
    pub alarms: BTreeSet<String>,
    /// The number of Raft entries by which the member is behind the leader. A plan stays valid when this value changes.
    pub lag: Option<u64>,
    /// Whether the member is the leader. A plan stays valid when this value changes.
    pub leader: bool,
    /// The size of the member's database in bytes. A plan stays valid when this value changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database_bytes: Option<u64>,
}

/// The state of the Kubernetes API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Api {
    /// Whether the API server of each main node answers `/readyz` at the node's address.
    pub ready: BTreeMap<NodeName, Fact<bool>>,
    /// The cluster's id, as the object [`IDENTITY`](crate::paths::IDENTITY) contains it.
    #[serde(default = "not_asked")]
    pub cluster_id: Fact<String>,
    /// All Node objects, by name.
    pub nodes: BTreeMap<String, NodeSeen>,
    /// All objects with FMP's label, by `Kind/namespace/name`.
    pub objects: BTreeMap<String, Fact<ObjectSeen>>,
    /// The first twenty network policies, in the form `namespace/name`.
    pub network_policies: Fact<BTreeSet<String>>,
    /// The first fifty pods that have problems. A plan stays valid when this value changes.
    #[serde(default = "not_asked")]
    pub pods: Fact<Vec<PodSeen>>,
    /// The pods of users, grouped by the disruption budgets that protect them. `None` if FMP did not ask for them. A
    /// plan stays valid when this value changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workloads: Option<Fact<Vec<PodSet>>>,
    /// Facts for `fmp doctor`. `None` if FMP did not ask for them. A plan stays valid when this value changes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub health: Option<ApiHealth>,
}

fn not_asked<T>() -> Fact<T> {
    Fact::Unknown("nobody asked".to_owned())
}

/// A pod that does not run as it should.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PodSeen {
    /// The pod's namespace.
    pub namespace: String,
    /// The pod's name.
    pub name: String,
    /// The node to which the scheduler bound the pod, if there is one.
    pub node: Option<String>,
    /// The pod's problem: the reason why a container waits (`ErrImagePull`, `CrashLoopBackOff`, …), `Unschedulable`, or
    /// `Terminating`.
    pub trouble: String,
    /// The reason why the scheduler found no node for the pod. The text is empty if the pod has a node.
    pub message: String,
}

/// The state of a Node object.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeSeen {
    /// Whether the Node's condition `Ready` is `True`. A plan stays valid when this value changes.
    pub ready: bool,
    /// The kubelet's reason why the Node is not ready. The text is empty if the Node is ready. A plan stays valid when
    /// this value changes.
    pub message: String,
    /// Those of the Node's conditions `DiskPressure`, `MemoryPressure` and `PIDPressure` that are true. A plan stays
    /// valid when this value changes.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub pressures: BTreeSet<String>,
    /// The version of the node's kubelet. The text is empty until the kubelet has registered.
    pub kubelet_version: String,
    /// The node's part of the pod range, from the field `spec.podCIDR`.
    pub pod_cidr: Option<Cidr>,
    /// The Node's `InternalIP`. `None` until the kubelet has reported it.
    pub address: Option<Ipv4Addr>,
    /// All labels of the Node.
    pub labels: BTreeMap<String, String>,
    /// The keys of the labels that FMP applied. If FMP applies the Node again without one of them, the API removes that
    /// label.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub applied_labels: BTreeSet<String>,
    /// The Node's taints, in the form `key=value:Effect`.
    pub taints: BTreeSet<String>,
    /// Whether the Node is cordoned.
    pub unschedulable: bool,
}
