//! The status of a cluster as text for people: a verdict, then what is wrong, then the rest.

use std::{collections::BTreeSet, fmt};

use fmp_core::{NodeName, spec::Role};

use super::{
    ApiServers, Availability, Enforcement, Entrance, EntranceTarget, Etcd, Membership, NodeStatus, RunningCommand,
    Status,
};

/// A line of the status.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Line {
    /// How much the line matters.
    pub weight: Weight,
    /// The text, without control characters.
    pub text: String,
}

/// How much a line of the status matters. The order is that of the text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Weight {
    /// Something does not run that should.
    Problem,
    /// Something is unusual, such as a cordoned node.
    Notice,
    /// Everything is as it should be.
    Fine,
}

impl Line {
    /// Hosts and kubelets supply parts of the text. These must not break the line or move the cursor.
    fn new(weight: Weight, text: &str) -> Self {
        Self { weight, text: text.trim_end().replace(char::is_control, " ") }
    }
}

impl Weight {
    const fn fine_if(is_fine: bool) -> Self {
        if is_fine { Self::Fine } else { Self::Problem }
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.lines().iter().try_for_each(|line| writeln!(f, "{}", line.text))
    }
}

impl Status {
    /// Returns the lines of the text. The first is the verdict. Problems follow, then notices, then everything else.
    pub fn lines(&self) -> Vec<Line> {
        let mut lines = [etcd_lines(&self.etcd), api_lines(&self.api)].concat();
        lines.extend(self.nodes.iter().filter_map(silent_host));
        lines.extend(self.nodes.iter().filter_map(|node| node_line(node, self.api.state)));
        lines.extend(self.entrances.iter().map(entrance_line));
        lines.extend(self.policy_lines());
        lines.extend(self.running.iter().map(|RunningCommand { node, command }| {
            Line::new(Weight::Notice, &format!("host: {node} still runs {command}, started by a run of fmp"))
        }));
        lines.extend(self.other_version());
        lines.sort_by_key(|line| line.weight);
        lines.insert(0, self.verdict(lines.iter().filter(|line| line.weight == Weight::Problem).count()));
        lines
    }

    /// One line for the nodes that enforce network policies, and one for each reason why others don't.
    fn policy_lines(&self) -> impl Iterator<Item = Line> {
        let line = |(state, weight): (Enforcement, Weight)| {
            let nodes = self.nodes.iter().filter(|node| node.network_policies == Some(state));
            let nodes: Vec<&str> = nodes.map(|node| &*node.name).collect();
            let text = match state {
                Enforcement::Enforced if nodes.len() == self.members().count() => "enforced on all nodes".to_owned(),
                Enforcement::Enforced => format!("enforced on {} of {} nodes", nodes.len(), self.members().count()),
                Enforcement::NotRunning => format!("kube-network-policies does not work on {}", nodes.join(", ")),
                Enforcement::Unsupported => format!("not enforced, the kernel can't do it on {}", nodes.join(", ")),
            };
            (!nodes.is_empty()).then(|| Line::new(weight, &format!("policies: {text}")))
        };
        let states = [
            (Enforcement::NotRunning, Weight::Problem),
            (Enforcement::Unsupported, Weight::Notice),
            (Enforcement::Enforced, Weight::Fine),
        ];
        states.into_iter().filter_map(line)
    }

    fn verdict(&self, problems: usize) -> Line {
        let ready = self.members().filter(|node| node.ready == Some(true)).count();
        let ready = format!("{ready} of {} nodes Ready", self.members().count());
        let problems = format!("{problems} problem{}", if problems == 1 { "" } else { "s" });
        let state = match (self.healthy, self.etcd.state, self.api.state) {
            (false, Availability::NotInstalled, Availability::NotInstalled) => "not installed yet".to_owned(),
            (true, ..) => format!("healthy: {ready}, Kubernetes {}", Vec::from_iter(self.versions()).join(" and ")),
            (false, _, Availability::Answers) => format!("NOT healthy: {problems}; {ready}"),
            (false, ..) => "NOT healthy: the API does not answer".to_owned(),
        };
        Line::new(Weight::fine_if(self.healthy), &format!("cluster {} is {state}", self.cluster))
    }

    /// The nodes of Kubernetes that `cluster.toml` has under `[nodes]`.
    fn members(&self) -> impl Iterator<Item = &NodeStatus> {
        let is_member =
            |node: &&NodeStatus| node.membership == Membership::Member && node.role.is_some_and(Role::is_of_kubernetes);
        self.nodes.iter().filter(is_member)
    }

    fn versions(&self) -> BTreeSet<&str> {
        self.members()
            .filter_map(|node| node.version.as_deref())
            .map(|version| version.trim_start_matches('v'))
            .collect()
    }

    /// Says that `cluster.toml` names a version that some nodes don't have.
    fn other_version(&self) -> Option<Line> {
        // Builds of others add a suffix to the version, such as `+dfsg`.
        let is_other = |version: &&str| version.split(['+', '-']).next() != Some(&self.kubernetes);
        let text = format!("cluster.toml asks for Kubernetes {}; `fmp plan` shows the way there", self.kubernetes);
        self.versions().iter().any(is_other).then(|| Line::new(Weight::Notice, &text))
    }
}

fn etcd_lines(etcd: &Etcd) -> Vec<Line> {
    let mut lines = Vec::from_iter(silence("etcd", etcd.state, etcd.error.as_deref()));
    for member in &etcd.members {
        let name = if member.name.is_empty() { &member.peer_url } else { &member.name };
        let health = match member.healthy {
            Some(true) => "healthy",
            Some(false) => "not healthy",
            None => "health unknown",
        };
        let vote = if member.learner { "learner" } else { "voter" };
        let leader = if member.leader { ", leader" } else { "" };
        let weight = Weight::fine_if(member.healthy == Some(true));
        lines.push(Line::new(weight, &format!("etcd: {name} {vote} {health}{leader}")));
        let alarm = |alarm| Line::new(Weight::Problem, &format!("etcd: {name} has raised the alarm {alarm}"));
        lines.extend(member.alarms.iter().map(alarm));
    }
    lines
}

/// Says that etcd or the API does not answer, if this is so.
fn silence(what: &str, state: Availability, error: Option<&str>) -> Option<Line> {
    let text = match state {
        Availability::Answers => return None,
        Availability::NotInstalled => format!("{what}: not installed yet"),
        Availability::Silent => format!("{what}: does not answer: {}", error.unwrap_or_default()),
    };
    Some(Line::new(Weight::Problem, &text))
}

fn api_lines(api: &ApiServers) -> Vec<Line> {
    let mut lines = Vec::from_iter(silence("API", api.state, api.error.as_deref()));
    for server in &api.servers {
        let state = match (server.ready, &server.error) {
            (Some(true), _) => "ready".to_owned(),
            (_, Some(why)) => format!("could not be checked: {why}"),
            (_, None) => "not ready".to_owned(),
        };
        let weight = Weight::fine_if(server.ready == Some(true));
        lines.push(Line::new(weight, &format!("apiserver: {} {state}", server.node)));
    }
    lines
}

fn silent_host(node: &NodeStatus) -> Option<Line> {
    let (name, why) = (&node.name, node.error.as_ref()?);
    Some(match node.membership {
        Membership::Member => Line::new(Weight::Problem, &format!("host: {name} does not answer: {why}")),
        _ => Line::new(Weight::Notice, &format!("host: {name} is leaving the cluster and does not answer: {why}")),
    })
}

/// The line about a node. Nodes of Kubernetes have none while the API does not answer.
fn node_line(node: &NodeStatus, api: Availability) -> Option<Line> {
    let NodeStatus { name, membership, role, registry, .. } = node;
    let address = node.address.map_or_else(|| "without an address".to_owned(), |address| address.to_string());
    let (weight, state) = match (membership, role) {
        (Membership::Member, Some(Role::Images)) => {
            let state = registry.as_deref()?;
            let words = if state == "not-installed" { "not installed yet" } else { state };
            let text = format!("images: {name} {address} registry {words}");
            return Some(Line::new(Weight::fine_if(state == "active"), &text));
        }
        (Membership::Member, Some(role)) if api == Availability::Answers => {
            let cordon = if node.cordoned == Some(true) { Weight::Notice } else { Weight::Fine };
            (Weight::fine_if(node.ready == Some(true)).min(cordon), format!("{role} {}", node_state(node)))
        }
        (Membership::Leaving, _) if node.ready.is_some() => (Weight::Notice, "is leaving the cluster".to_owned()),
        (Membership::Unlisted, _) => (Weight::Notice, "is not in cluster.toml".to_owned()),
        (Membership::Member | Membership::Leaving, _) => return None,
    };
    Some(Line::new(weight, &format!("node: {name} {address} {state}")))
}

/// Whether a Node is ready and gets new pods.
fn node_state(node: &NodeStatus) -> String {
    let cordoned = match (node.cordoned, node.cordoned_by_fmp) {
        (Some(true), Some(true)) => ", cordoned by fmp",
        (Some(true), _) => ", cordoned",
        _ => "",
    };
    match node.ready {
        None => "has no Node object".to_owned(),
        Some(true) => format!("Ready {}{cordoned}", node.version.as_deref().unwrap_or_default()),
        Some(false) => format!("NotReady{cordoned}: {}", node.message.as_deref().unwrap_or_default()),
    }
}

fn entrance_line(Entrance { to, host, ports, held_by }: &Entrance) -> Line {
    let to = match to {
        EntranceTarget::Api => "API",
        EntranceTarget::Apps => "applications",
    };
    let ports: Vec<String> = ports.iter().map(u16::to_string).collect();
    let ports = if ports.is_empty() { String::new() } else { format!(":{}", ports.join(",")) };
    let at = match held_by.as_deref() {
        None => "your load balancer".to_owned(),
        Some([]) => "no node has the address".to_owned(),
        Some(nodes) => format!("on {}", nodes.iter().map(NodeName::as_str).collect::<Vec<_>>().join(" and ")),
    };
    let weight = if held_by.as_ref().is_none_or(|nodes| nodes.len() == 1) { Weight::Fine } else { Weight::Notice };
    Line::new(weight, &format!("entrance: {to} {host}{ports} {at}"))
}
