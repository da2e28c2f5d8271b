//! A short overview of etcd, the apiservers, the nodes and the entrances. Its JSON is described in `docs/OPERATIONS.md`: keys are
//! added, but never renamed or removed.

mod text;

use std::{collections::BTreeSet, net::Ipv4Addr};

use fmp_core::{
    NodeName, network_policies,
    observed::{Api, EtcdMember, Fact, Host, NodeSeen, Observation, Observed},
    resource::CORDONED,
    role::paths::unit::{POLICIES, REGISTRY},
    spec::{ApiEntrance, AppsEntrance, Node, Role, Spec},
};
use fmp_exec::run::earlier::still_running;
use serde::Serialize;

pub use self::text::{Line, Weight};
use crate::{Cluster, Result, observe::QuestionSet};

/// Observes a cluster and returns its status.
///
/// # Errors
/// The cluster can't be observed. Hosts that do not answer are no error: the status names them.
///
/// # Example
/// ```
#[doc = in_folder!("replaced")]
/// let cluster = fmp::Cluster::open_machines("cluster.toml")?;
/// let status = fmp::status(&cluster).await?;
/// let down = status.nodes.iter().find(|node| node.ready == Some(false));
/// assert_eq!(down.map(|node| node.name.as_str()), Some("main-3"));
/// assert!(!status.healthy);
/// # Ok(()) }
/// ```
pub async fn status(cluster: &Cluster) -> Result<Status> {
    Ok(Status::new(&cluster.spec, &cluster.observe(QuestionSet::Plan).await?))
}

/// The state of a cluster.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Status {
    /// The name of the cluster.
    pub cluster: String,
    /// The version of Kubernetes in `cluster.toml`.
    pub kubernetes: String,
    /// Whether everything runs that should. The exit code says the same.
    pub healthy: bool,
    /// The state of etcd.
    pub etcd: Etcd,
    /// The state of the apiservers.
    pub api: ApiServers,
    /// The nodes of `cluster.toml`, and then those that only the API knows.
    pub nodes: Vec<NodeStatus>,
    /// The entrances to the API and to the applications.
    pub entrances: Vec<Entrance>,
    /// The commands of an earlier run of `fmp` that still run on hosts.
    pub running: Vec<RunningCommand>,
}

/// Whether etcd or the API answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Availability {
    /// It answers.
    Answers,
    /// No main has it yet.
    NotInstalled,
    /// It is installed and does not answer.
    Silent,
}

/// The state of etcd.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Etcd {
    /// Whether etcd answers.
    pub state: Availability,
    /// Why etcd does not answer.
    pub error: Option<String>,
    /// The members, as etcd reports them.
    pub members: Vec<Member>,
}

/// A member of etcd.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Member {
    /// Empty if the member has never started.
    pub name: String,
    /// The address at which other members reach this one.
    pub peer_url: String,
    /// Whether the member has no vote yet.
    pub learner: bool,
    /// Whether the member is the leader.
    pub leader: bool,
    /// Whether the member is healthy. `None` if this could not be checked.
    pub healthy: Option<bool>,
    /// The alarms that the member has raised, such as `NOSPACE`.
    pub alarms: BTreeSet<String>,
    /// The version of etcd, such as `3.6.5`. `None` if the member has not reported it.
    pub version: Option<String>,
}

/// The state of the API.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct ApiServers {
    /// Whether the API answers.
    pub state: Availability,
    /// Why the API does not answer.
    pub error: Option<String>,
    /// The apiserver of each main.
    pub servers: Vec<ApiServer>,
}

/// The apiserver of a main node.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct ApiServer {
    /// The main on which the apiserver runs.
    pub node: NodeName,
    /// Whether the apiserver is ready. `None` if this could not be checked.
    pub ready: Option<bool>,
    /// Why it could not be checked.
    pub error: Option<String>,
}

/// Where `cluster.toml` names a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Membership {
    /// Under `[nodes]`.
    Member,
    /// Under `[retired]`.
    Leaving,
    /// Nowhere. The API has a Node object with this name.
    Unlisted,
}

/// A machine of the cluster, with the state of its Node object.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct NodeStatus {
    /// The name of the node.
    pub name: String,
    /// Where `cluster.toml` names the node.
    pub membership: Membership,
    /// `None` for an unlisted node.
    pub role: Option<Role>,
    /// The address in `cluster.toml`, or else in the Node object.
    pub address: Option<Ipv4Addr>,
    /// Whether the host answers FMP. `None` for an unlisted node, and while the machine does not exist.
    pub answers: Option<bool>,
    /// Why the host does not answer.
    pub error: Option<String>,
    /// `None` if there is no Node object, or if the API does not answer. The same holds for the following fields.
    pub ready: Option<bool>,
    /// Why the Node is not ready, in the words of its kubelet.
    pub message: Option<String>,
    /// The version of the kubelet, such as `v1.29.15`.
    pub version: Option<String>,
    /// Whether the Node gets no new pods.
    pub cordoned: Option<bool>,
    /// Whether a run of FMP has cordoned the Node.
    pub cordoned_by_fmp: Option<bool>,
    /// The state of the registry, in the words of systemd. Only the machine that stores images has one.
    pub registry: Option<String>,
    /// Whether the node enforces network policies. `None` if it need not, or if its host does not answer.
    pub network_policies: Option<Enforcement>,
}

/// Whether a node enforces network policies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Enforcement {
    /// kube-network-policies runs and has read the policies.
    Enforced,
    /// The program is not installed yet, is stopped, has not read the policies, or has no rules in the kernel.
    NotRunning,
    /// The node's kernel can't enforce policies.
    Unsupported,
}

/// An address at which clients reach the API or the applications.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Entrance {
    /// What clients reach at this address.
    pub to: EntranceTarget,
    /// The address or DNS name.
    pub host: String,
    /// The TCP ports.
    pub ports: Vec<u16>,
    /// The nodes that have the address now. `None` for a load balancer of the user.
    pub held_by: Option<Vec<NodeName>>,
}

/// What clients reach through an entrance.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum EntranceTarget {
    /// The API of Kubernetes.
    Api,
    /// The applications in the cluster.
    Apps,
}

/// A command of an earlier run that still runs on a host.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct RunningCommand {
    /// The node on which the command runs.
    pub node: NodeName,
    /// The name of the command.
    pub command: String,
}

impl Status {
    /// The status of an observed cluster.
    pub fn new(spec: &Spec, observed: &Observation) -> Self {
        let running = still_running(observed);
        let mut status = Self {
            cluster: spec.name.clone(),
            kubernetes: spec.kubernetes.to_string(),
            healthy: false,
            etcd: etcd(observed),
            api: api_servers(observed),
            nodes: nodes(spec, observed),
            entrances: entrances(spec, observed),
            running: running
                .map(|(node, command)| RunningCommand { node: node.clone(), command: command.clone() })
                .collect(),
        };
        status.healthy = status.etcd.is_healthy()
            && status.api.is_healthy()
            && status.nodes.iter().all(|node| node.membership != Membership::Member || node.is_healthy());
        status
    }
}

impl Etcd {
    fn is_healthy(&self) -> bool {
        let is_well = |member: &Member| member.healthy == Some(true) && member.alarms.is_empty();
        self.state == Availability::Answers && self.members.iter().all(is_well)
    }
}

impl ApiServers {
    fn is_healthy(&self) -> bool {
        self.state == Availability::Answers && self.servers.iter().all(|server| server.ready == Some(true))
    }
}

impl NodeStatus {
    fn is_healthy(&self) -> bool {
        let does_its_work = if self.role.is_some_and(Role::is_of_kubernetes) {
            self.ready == Some(true)
        } else {
            self.registry.as_ref().is_none_or(|state| state == "active")
        };
        self.answers != Some(false) && does_its_work && self.network_policies != Some(Enforcement::NotRunning)
    }

    fn of_host(spec: &Spec, observed: &Observation, name: &NodeName, node: &Node) -> Self {
        let (answers, error) = match observed.hosts.get(name) {
            Some(Fact::Known(_)) => (Some(true), None),
            Some(Fact::Unknown(why)) => (Some(false), Some(why.clone())),
            Some(Fact::Absent) | None => (None, None),
        };
        let membership = if spec.nodes.contains_key(name) { Membership::Member } else { Membership::Leaving };
        let registry = observed.host(name).filter(|_| node.role == Role::Images).map(registry_state);
        let has_to_enforce = spec.enforces_policies && node.role.is_of_kubernetes() && membership == Membership::Member;
        let has_rules = observed.details.enforces_policies.get(name).copied();
        Self {
            network_policies: observed.host(name).filter(|_| has_to_enforce).map(|host| enforcement(host, has_rules)),
            role: Some(node.role),
            address: Some(node.address),
            answers,
            error,
            registry,
            ..Self::without_host(name.to_string(), membership)
        }
    }

    const fn without_host(name: String, membership: Membership) -> Self {
        Self {
            name,
            membership,
            role: None,
            address: None,
            answers: None,
            error: None,
            ready: None,
            message: None,
            version: None,
            cordoned: None,
            cordoned_by_fmp: None,
            registry: None,
            network_policies: None,
        }
    }

    /// Adds what the Node object says.
    fn with_object(self, seen: &NodeSeen) -> Self {
        let text = |text: &String| Some(text.clone()).filter(|text| !text.is_empty());
        Self {
            address: self.address.or(seen.address),
            ready: Some(seen.ready),
            message: text(&seen.message),
            version: text(&seen.kubelet_version),
            cordoned: Some(seen.unschedulable),
            cordoned_by_fmp: Some(seen.unschedulable && seen.labels.contains_key(CORDONED)),
            ..self
        }
    }
}

/// Whether the thing that `fact` describes answers, and why not.
fn answer<T>(fact: &Fact<T>) -> (Availability, Option<String>) {
    match fact {
        Fact::Known(_) => (Availability::Answers, None),
        Fact::Absent => (Availability::NotInstalled, None),
        Fact::Unknown(why) => (Availability::Silent, Some(why.clone())),
    }
}

/// `None` if the fact could not be found out.
fn yes_or_no(fact: &Fact<bool>) -> Option<bool> {
    match fact {
        Fact::Known(value) => Some(*value),
        Fact::Absent => Some(false),
        Fact::Unknown(_) => None,
    }
}

fn etcd(observed: &Observation) -> Etcd {
    let (state, error) = answer(&observed.etcd);
    let member = |(peer_url, member): (&String, &EtcdMember)| Member {
        name: member.name.clone(),
        peer_url: peer_url.clone(),
        learner: member.learner,
        leader: member.leader,
        healthy: yes_or_no(&member.healthy),
        alarms: member.alarms.clone(),
        version: observed.details.etcd_versions.get(peer_url).cloned(),
    };
    let members = observed.etcd.known().into_iter().flat_map(|etcd| &etcd.members);
    Etcd { state, error, members: members.map(member).collect() }
}

fn api_servers(observed: &Observed) -> ApiServers {
    let (state, error) = answer(&observed.api);
    let server = |(node, ready): (&NodeName, &Fact<bool>)| ApiServer {
        node: node.clone(),
        ready: yes_or_no(ready),
        error: answer(ready).1,
    };
    let servers = observed.api.known().into_iter().flat_map(|api| &api.ready);
    ApiServers { state, error, servers: servers.map(server).collect() }
}

/// All nodes of `cluster.toml`, and then those that only the API knows.
fn nodes(spec: &Spec, observed: &Observation) -> Vec<NodeStatus> {
    let objects = observed.api.known().map(|Api { nodes, .. }| nodes);
    let listed = spec.everyone().map(|(name, node)| {
        let status = NodeStatus::of_host(spec, observed, name, node);
        match objects.and_then(|objects| objects.get(name.as_str())) {
            Some(seen) => status.with_object(seen),
            None => status,
        }
    });
    let unlisted = objects.into_iter().flatten().filter(|(name, _)| !spec.has_table(name));
    let unlisted =
        unlisted.map(|(name, seen)| NodeStatus::without_host(name.clone(), Membership::Unlisted).with_object(seen));
    listed.chain(unlisted).collect()
}

fn registry_state(host: &Host) -> String {
    let unit = host.units.get(REGISTRY).and_then(Fact::known);
    unit.map_or("not-installed", |unit| &unit.active).to_owned()
}

/// `has_rules` says whether the kernel has the program's rules, if that is known.
fn enforcement(host: &Host, has_rules: Option<bool>) -> Enforcement {
    match host.units.get(POLICIES).and_then(Fact::known) {
        _ if !network_policies::can_enforce(&host.facts) => Enforcement::Unsupported,
        Some(unit) if unit.active == "active" && has_rules != Some(false) => Enforcement::Enforced,
        Some(_) | None => Enforcement::NotRunning,
    }
}

fn entrances(spec: &Spec, observed: &Observed) -> Vec<Entrance> {
    let holders = |address: Ipv4Addr| {
        let has_address =
            |name: &&NodeName| observed.host(name).is_some_and(|host| host.facts.addresses.contains(&address));
        Some(spec.everyone().map(|(name, _)| name).filter(has_address).cloned().collect())
    };
    let api = spec.api_entrance.server().map(|(host, port)| Entrance {
        to: EntranceTarget::Api,
        host,
        ports: vec![port],
        held_by: match &spec.api_entrance {
            ApiEntrance::Keepalived(shared) => holders(shared.address),
            ApiEntrance::External { .. } | ApiEntrance::None => None,
        },
    });
    let apps = match &spec.apps_entrance {
        AppsEntrance::None => None,
        AppsEntrance::External(balancer) => Some((balancer.host.clone(), &balancer.ports, None)),
        AppsEntrance::Keepalived(shared) => Some((shared.address.to_string(), &shared.ports, holders(shared.address))),
    };
    let apps = apps.map(|(host, ports, held_by)| Entrance {
        to: EntranceTarget::Apps,
        host,
        ports: ports.iter().copied().collect(),
        held_by,
    });
    api.into_iter().chain(apps).collect()
}
