//! Observations: the facts that FMP found out about machines, hosts, etcd and the API at one moment.
//!
//! An observation contains the time at which it was made. So a stored observation gives the same plan on any later day.

mod backup;
mod cluster;
mod dry_run;
mod extension_trust;
mod health;
mod host;
mod key_uses;
mod machine;
mod object;
mod observation;
mod packages;
mod pod_trust;
mod risks;
mod root;
mod volume;
mod workload;

use std::collections::BTreeMap;

pub use backup::BackupsSeen;
pub use cluster::{Api, Etcd, EtcdMember, NodeSeen, OF_REMOVED_MEMBER, PodSeen};
pub use dry_run::{DryRun, Verdict};
pub use extension_trust::ExtensionTrust;
pub use health::{
    ApiHealth, BudgetSeen, BudgetsSeen, EndpointSeen, FileSystem, HostHealth, HostSetup, Latencies, LeaseSeen, Link,
    LoadBalancerSeen, NameAnswer, Route, TightBudgets,
};
pub use object::{FieldsSeen, ObjectSeen, THROUGH_SCALE};
/// Functions for the sets of fields in which the API records who owns a field.
pub mod field {
    pub use super::object::{find, is, key};
}
pub use host::{
    Certificate, ClockSync, Disk, FileSeen, Host, HostFacts, LedgerEntry, Listener, Pin, Stamp, UnitSeen,
    place_of_certificate,
};
pub use key_uses::KeyUses;
pub use machine::{MachineDetail, MachineOrigin, MachineSurvey};
pub use observation::{Details, Observation};
pub use packages::{PackageSeen, PackagesSeen};
pub use pod_trust::PodTrust;
pub use risks::{BudgetUse, UpgradeRisks};
pub use root::{LastPartition, RootSeen, RootVolume};
use serde::{Deserialize, Serialize};
pub use volume::{DirectorySeen, DiskSeen, DiskTrait, GroupSeen, MemberSeen, VolumeGroupSeen, VolumeNote, VolumeSeen};
pub use workload::PodSet;

pub use crate::os::Cgroup;
use crate::{NodeName, node::MachineKind};

/// The answer to one question about the cluster. The answer is `Unknown` if FMP did not ask the question.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fact<T> {
    /// The thing exists and has this value.
    Known(T),
    /// The thing is known not to exist.
    Absent,
    /// The thing could not be observed, for this reason. Never treat `Unknown` as `Absent`, because the thing may
    /// exist.
    Unknown(String),
}

impl<T> Fact<T> {
    /// The value, if it is known.
    pub const fn known(&self) -> Option<&T> {
        match self {
            Self::Known(value) => Some(value),
            Self::Absent | Self::Unknown(_) => None,
        }
    }

    /// Replaces a known value by the result of `map`. `Absent` and `Unknown` stay as they are.
    pub fn map_known<U>(self, map: impl FnOnce(T) -> U) -> Fact<U> {
        self.and_then_known(|value| Fact::Known(map(value)))
    }

    /// Replaces a known value by the fact that `ask` returns. `Absent` and `Unknown` stay as they are.
    pub fn and_then_known<U>(self, ask: impl FnOnce(T) -> Fact<U>) -> Fact<U> {
        match self {
            Self::Known(value) => ask(value),
            Self::Absent => Fact::Absent,
            Self::Unknown(why) => Fact::Unknown(why),
        }
    }

    /// This fact with a reference to its value.
    pub fn as_ref(&self) -> Fact<&T> {
        match self {
            Self::Known(value) => Fact::Known(value),
            Self::Absent => Fact::Absent,
            Self::Unknown(why) => Fact::Unknown(why.clone()),
        }
    }
}

/// The state of all machines, hosts, of etcd and of the API at one moment. An [`Observation`] has further facts.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "observation::Stored")]
pub struct Observed {
    /// The time of the observation in seconds since 1970-01-01 UTC, by the observer's clock. The text of a plan never
    /// contains this time.
    pub now: i64,
    /// The machines that the environment created. The fact is `Unknown` if the machines already existed and none has
    /// a BMC. A machine that is missing here is gone, so one whose state is not proven is listed as running.
    pub machines: Fact<BTreeMap<NodeName, Machine>>,
    /// The hosts of all nodes in the specification, by the nodes' names.
    pub hosts: BTreeMap<NodeName, Fact<Host>>,
    /// Hosts that showed another SSH host key than the known one, each with SSH's message. Such a host may be another
    /// machine, so FMP asked it nothing.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub other_keys: BTreeMap<NodeName, String>,
    /// The state of etcd, as its members report it. The fact is `Absent` if no main node has an etcd member.
    pub etcd: Fact<Etcd>,
    /// The state of the API, as an API server reports it. The fact is `Absent` if no main node has an API server.
    pub api: Fact<Api>,
}

/// A machine that the environment created.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Machine {
    /// Whether the machine is switched on.
    pub running: bool,
    /// Whether the machine is a container or a virtual machine. `None` if the environment has only one kind of machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<MachineKind>,
}

/// Epochs from this number on are ignored as damaged, because no cluster has had so many runs. The number is small enough for
/// shell arithmetic on hosts.
const IMPLAUSIBLE_EPOCH: u64 = 1 << 40;

impl Observed {
    /// The state of the node's host, if the host answered.
    pub fn host(&self, node: &NodeName) -> Option<&Host> {
        self.hosts.get(node).and_then(Fact::known)
    }

    /// The epoch (number) of the newest run that any host knows. It is 0 if no host knows a run. Impossibly large
    /// epochs are ignored, because a damaged file on one host must not block all hosts.
    pub fn newest_epoch(&self) -> u64 {
        let heard = self.hosts.values().filter_map(Fact::known).map(|host| host.epoch);
        heard.filter(|epoch| *epoch < IMPLAUSIBLE_EPOCH).max().unwrap_or_default()
    }

    /// Whether the environment reports that the node's machine is off. That a machine does not answer is not enough,
    /// because the machine may still run.
    pub fn is_off(&self, node: &NodeName) -> bool {
        self.machines.known().and_then(|machines| machines.get(node)).is_some_and(|machine| !machine.running)
    }
}
