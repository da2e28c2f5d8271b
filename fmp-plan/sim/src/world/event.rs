//! Events of the simulated world. Invariants use them to judge a run afterwards.
//!
//! The world records events without judging them. So tests can switch off a guard of the world and check that an invariant then
//! finds the violation.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    resource::{Holding, KeyNumber},
};
use serde::{Deserialize, Serialize};

/// An event that the state of the world does not show afterwards.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WorldEvent {
    /// A run changed something on a machine.
    Wrote {
        /// The node's name under which the run addressed the machine.
        node: NodeName,
        /// The number of the machine that was really changed.
        machine: u64,
        /// The run's epoch.
        epoch: u64,
        /// Whether the machine belongs to another owner.
        strange: bool,
    },
    /// A machine received a run's epoch.
    Heard {
        /// The machine's number.
        machine: u64,
        /// The epoch that the machine received.
        epoch: u64,
    },
    /// An etcd member belongs to the quorum with its current data. This event can occur several times for the same data.
    Voted {
        /// The member's id.
        member: String,
        /// The serial number of the member's data directory. A wiped directory gets a new number.
        life: u64,
    },
    /// An empty etcd replaced an etcd that had had a quorum. All objects of the API are lost.
    Lost {
        /// The name of the lost etcd: the beginning of its cluster's id, and its number in this cluster, counted from 1.
        etcd: String,
        /// Hosts that show that the lost etcd was alive. Empty if that etcd had stored nothing.
        shown_by: BTreeSet<NodeName>,
    },
    /// An etcd was replaced by a new one that has the data of one of its members.
    Reduced {
        /// The name of the etcd that ended, as in [`Lost`](Self::Lost).
        etcd: String,
        /// Whether the other members still have enough data to form a quorum of the etcd that ended.
        may_vote: bool,
    },
    /// An authority or key that a cluster creates only once was created.
    Made {
        /// Which authority or key was created.
        what: Holding,
        /// The node on which it was created.
        node: NodeName,
        /// Whether another authority or key of the same kind was already in use on some host.
        again: bool,
    },
    /// A member was removed from etcd.
    Removed {
        /// The member's id.
        member: String,
        /// Whether the member could still vote: its data exists, and its unit runs or starts at the next boot.
        may_vote: bool,
    },
    /// A kubelet was restarted with another minor version.
    Upgraded {
        /// The kubelet's node.
        node: NodeName,
        /// Whether the node had been drained before.
        drained: bool,
    },
    /// A Node object was deleted.
    Deleted {
        /// The name of the Node.
        node: NodeName,
        /// Whether pods still ran on the Node's machine. Their replacements would then run at the same time as them.
        beneath_pods: bool,
    },
    /// A learner of etcd became a voter.
    Promoted {
        /// The member's id.
        member: String,
        /// Whether the learner had received all data before.
        in_sync: bool,
    },
    /// An apiserver answers although it does not have a key that has encrypted Secrets. It can't read these Secrets.
    Unreadable {
        /// The apiserver's node.
        node: NodeName,
        /// The number of the missing key.
        key: KeyNumber,
    },
    /// The last copy of a key was deleted although etcd has Secrets that it has encrypted.
    SecretsLost {
        /// The node from which the key was deleted.
        node: NodeName,
        /// The number of the key.
        key: KeyNumber,
    },
    /// The API deleted a field that another field manager than FMP owned.
    Dropped {
        /// The object, as `Kind/namespace/name`.
        object: String,
        /// The path of the deleted field.
        field: String,
    },
    /// A hypervisor was asked for a machine although the node had one, or although another machine had its address.
    Twin {
        /// The node of the second machine.
        node: NodeName,
    },
}

/// The protections that real hosts, etcd and the API have, and that the world imitates. A test switches one of them off and
/// checks that an invariant finds the damage.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "each guard is there or not, independent of the others")]
pub struct Guards {
    /// Hosts refuse a run whose epoch is older than the newest epoch that they have received.
    pub fencing: bool,
    /// FMP does not connect to a machine whose host key differs from the pinned one.
    pub host_keys: bool,
    /// etcd starts with an empty data directory only if a permit file exists.
    pub permits: bool,
    /// etcd promotes a learner only if the learner has received all data.
    pub in_sync: bool,
    /// An existing key is not created again.
    pub keys: bool,
    /// The API refuses an eviction that a `PodDisruptionBudget` forbids.
    pub budgets: bool,
}

impl Default for Guards {
    fn default() -> Self {
        Self { fencing: true, host_keys: true, permits: true, in_sync: true, keys: true, budgets: true }
    }
}
