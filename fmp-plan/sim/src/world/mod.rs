//! The simulated world: machines, files, units, etcd with its leader, load balancers, the API and pods.
//!
//! After an action, an observation of the world answers what a real host would answer. The world never uses the planner's own
//! prediction of an action's effect. So an empty plan after an apply proves that the plan worked. Methods for people's changes
//! and accidents are in [`hooks`].

mod accidents;
mod api;
mod authorities;
pub mod backup;
mod balancer;
mod contents;
mod deceptive;
mod disks;
mod effects;
mod etcd;
pub mod event;
mod extensions;
mod files;
mod fleet;
mod health;
pub mod hooks;
mod host;
mod json;
mod leader;
mod lease;
mod managers;
mod mirror;
mod observe;
mod pace;
mod places;
mod pods;
mod renewal;
mod secrets;
mod setup;
mod share;
mod skew;
mod standing;
mod system;
#[cfg(test)]
mod tests;
mod time;
mod units;
mod watch;

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use accidents::ReplacedMachine;
use etcd::EtcdCluster;
pub use event::{Guards, WorldEvent};
pub use fleet::BmcFault;
use fleet::Fleet;
use fmp_core::{
    NodeName,
    observed::{NodeSeen, ObjectSeen},
    spec::Environment,
};
use fmp_exec::{Effect, Failure, FailureKind, Retry};
use host::Host;
use managers::Managers;
pub use pace::Pace;
use pods::Workload;
use serde::{Deserialize, Serialize};
pub use setup::{Setup, machine};
pub use standing::Standing;

/// The former name of [`WorldEvent`].
#[deprecated(note = "`WorldEvent` is its name now")]
pub type Deed = WorldEvent;

/// The former name of [`event`].
#[deprecated(note = "`world::event` is its name now")]
pub mod deed {
    pub use super::event::{Guards, WorldEvent as Deed};
}

/// The state of all simulated machines, of etcd and of the API. It can be serialised and read again.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct World {
    /// The true time at which the world began, in seconds since 1970.
    began: i64,
    /// Milliseconds since the world began.
    clock_ms: u64,
    /// The time at which the next started unit, pod or election is done, in milliseconds since the world began.
    due_ms: Option<u64>,
    pace: Pace,
    guards: Guards,
    environment: Environment,
    hosts: BTreeMap<NodeName, Host>,
    #[serde(default, skip_serializing_if = "Fleet::is_blank")]
    fleet: Fleet,
    /// The stable names of the disks that each node's machine has for a volume. A replacement machine has the same disks.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    bays: BTreeMap<NodeName, BTreeSet<String>>,
    /// The host key that FMP has pinned for each node.
    pinned: BTreeMap<NodeName, u64>,
    /// Hosts that the current `cluster.toml` does not name. FMP neither observes nor changes them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    unnamed: BTreeSet<NodeName>,
    /// The directory in which FMP looks for etcd's data. `None`: the directory in which the data really lies.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    etcd_directory: Option<String>,
    etcd: Option<EtcdCluster>,
    /// Node objects of the API, by name. They are stored in etcd, so an observation sees them only while an apiserver answers.
    nodes: BTreeMap<String, NodeSeen>,
    /// Names of Nodes that were drained and have received no pod since.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    drained: BTreeSet<String>,
    /// The pods that the cluster's users run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    workloads: Vec<Workload>,
    /// Objects of the API that were applied.
    objects: BTreeMap<String, ObjectSeen>,
    /// Whether `objects` get their contents.
    #[serde(skip)]
    keeps_contents: bool,
    /// The fields of API objects that other field managers than FMP own.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    managers: Managers,
    /// When the state of etcd was saved before a change, in milliseconds since the world began, by the path of the snapshot.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    snapshots: BTreeMap<String, u64>,
    kubelet_version: String,
    /// Whether programs have ever trusted several authorities of a kind. Before that, all programs accept each other.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    had_several_authorities: bool,
    /// Whether the server of the share exports an empty folder.
    #[serde(skip)]
    is_share_empty: bool,
    /// A counter for numbers that must be unique in this world: inodes, keys, starts of units.
    serial: u64,
    /// How many more changes the current step can make before it is interrupted. `None`: the step is not interrupted.
    strokes: Option<u32>,
    /// The host that the current command has already reached. The command continues there even if the network fails.
    there: Option<NodeName>,
    /// Events since the last call of `World::events`. `None` before the first call: the world keeps no events until then.
    #[serde(rename = "deeds")]
    events: Option<Vec<WorldEvent>>,
}

impl World {
    /// Returns a world as `setup` describes it, with no cluster on its machines.
    pub fn new(setup: Setup) -> Self {
        let Setup { now, environment, mains, works, images, disks, machine, kubelet_version, pace } = setup;
        let others = works.into_iter().chain(images).map(|node| (node, false));
        let nodes = mains.into_iter().map(|node| (node, true)).chain(others);
        let hosts = (1..).zip(nodes).map(|(at, ((name, address), main))| {
            let host = Host::bare(&name, address, main, &machine, at, !environment.makes_machines());
            (name, host)
        });
        let hosts: BTreeMap<NodeName, Host> = hosts.collect();
        let mut world = Self {
            began: now,
            clock_ms: 0,
            due_ms: None,
            pace,
            guards: Guards::default(),
            environment,
            pinned: hosts.iter().map(|(node, host)| (node.clone(), host.machine)).collect(),
            serial: hosts.len() as u64,
            hosts,
            fleet: Fleet::default(),
            etcd: None,
            nodes: BTreeMap::new(),
            drained: BTreeSet::new(),
            workloads: Vec::new(),
            objects: BTreeMap::new(),
            keeps_contents: false,
            managers: Managers::new(),
            snapshots: BTreeMap::new(),
            kubelet_version,
            had_several_authorities: false,
            is_share_empty: false,
            strokes: None,
            there: None,
            events: None,
            bays: BTreeMap::new(),
            unnamed: BTreeSet::new(),
            etcd_directory: None,
        };
        world.add_missing_disks(&disks);
        world
    }

    /// The paths of the snapshots of etcd that plans have saved.
    pub fn snapshots(&self) -> impl Iterator<Item = &str> {
        self.snapshots.keys().map(String::as_str)
    }

    /// How fast the machines of this world are.
    pub(crate) const fn pace(&self) -> Pace {
        self.pace
    }

    fn next_serial(&mut self) -> u64 {
        self.serial += 1;
        self.serial
    }

    /// Whether the current step can make one more change before it is interrupted. Counts that change.
    fn begin_change(&mut self) -> bool {
        match &mut self.strokes {
            None => true,
            Some(0) => false,
            Some(left) => {
                *left -= 1;
                true
            }
        }
    }

    fn record_event(&mut self, event: WorldEvent) {
        if let Some(events) = &mut self.events {
            events.push(event);
        }
    }

    /// Returns the events since the last call. The first call returns no events; the world keeps events from then on.
    pub fn events(&mut self) -> Vec<WorldEvent> {
        self.events.replace(Vec::new()).unwrap_or_default()
    }

    /// The former name of [`World::events`].
    #[deprecated(note = "`World::events` is its name now")]
    pub fn deeds(&mut self) -> Vec<WorldEvent> {
        self.events()
    }

    fn mains(&self) -> impl Iterator<Item = (&NodeName, &Host)> {
        self.hosts.iter().filter(|(_, host)| host.main)
    }

    /// The hosts that the current `cluster.toml` names.
    fn named_hosts(&self) -> impl Iterator<Item = (&NodeName, &Host)> {
        self.hosts.iter().filter(|(node, _)| !self.unnamed.contains(*node))
    }

    /// The mains that the current `cluster.toml` names. FMP observes only these.
    fn named_mains(&self) -> impl Iterator<Item = (&NodeName, &Host)> {
        self.named_hosts().filter(|(_, host)| host.main)
    }

    /// Returns an error if FMP can't connect to a node's machine.
    fn check_connection(&self, node: &NodeName) -> Result<(), Failure> {
        let unreachable = || FailureKind::Unreachable(node.to_string());
        match self.hosts.get(node).filter(|_| !self.unnamed.contains(node)) {
            // A retry does not help: the machine will never answer with a host key that it does not have.
            Some(host) if self.guards.host_keys && self.pinned.get(node) != Some(&host.machine) => {
                Err(never(unreachable()))
            }
            Some(_) if self.fleet.hides_host_key(node) && self.there.as_ref() != Some(node) => {
                Err(later(unreachable()))
            }
            Some(host) if host.power.is_on() && (host.reachable || self.there.as_ref() == Some(node)) => Ok(()),
            Some(_) | None => Err(later(unreachable())),
        }
    }

    /// Returns the machine of a node, or an error if FMP can't connect to it.
    fn running(&mut self, node: &NodeName) -> Result<&mut Host, Failure> {
        self.check_connection(node)?;
        self.hosts.get_mut(node).ok_or_else(|| later(FailureKind::Unreachable(node.to_string())))
    }
}

/// A failure without any effect on hosts. A later retry may succeed.
fn later(kind: FailureKind) -> Failure {
    Failure { effect: Effect::None, retry: Retry::Later, kind, source: None }
}

/// A failure without any effect on hosts. Retries do not help: a person has to repair the cause.
fn never(kind: FailureKind) -> Failure {
    Failure { effect: Effect::None, retry: Retry::Never, kind, source: None }
}
