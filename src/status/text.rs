//! The status of a cluster as text for people.

use std::fmt::{self, Write as _};

use fmp_core::{NodeName, spec::Role};

use super::{ApiServers, Availability, Entrance, EntranceTarget, Etcd, Membership, NodeStatus, RunningCommand, Status};

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&overview(self))
    }
}

fn overview(status: &Status) -> String {
    let mut out = format!("cluster {}, Kubernetes {}\n", status.cluster, status.kubernetes);
    write_etcd_status(&mut out, &status.etcd);
    write_api_status(&mut out, &status.api);
    for node in &status.nodes {
        write_node_status(&mut out, node, status.api.state);
    }
    for node in &status.nodes {
        let Some(why) = &node.error else { continue };
        let leaves = if node.membership == Membership::Member { "" } else { "is leaving the cluster and " };
        _ = writeln!(out, "host: {} {leaves}does not answer: {why}", node.name);
    }
    status.entrances.iter().for_each(|entrance| write_entrance(&mut out, entrance));
    for RunningCommand { node, command } in &status.running {
        _ = writeln!(out, "host: {node} still runs {command}, started by a run of fmp");
    }
    out
}

fn write_etcd_status(out: &mut String, etcd: &Etcd) {
    write_silence(out, "etcd", etcd.state, etcd.error.as_deref());
    for member in &etcd.members {
        let name = if member.name.is_empty() { &member.peer_url } else { &member.name };
        let health = match member.healthy {
            Some(true) => "healthy",
            Some(false) => "not healthy",
            None => "health unknown",
        };
        let vote = if member.learner { "learner" } else { "voter" };
        let leader = if member.leader { ", leader" } else { "" };
        _ = writeln!(out, "etcd: {name} {vote} {health}{leader}");
        for alarm in &member.alarms {
            _ = writeln!(out, "etcd: {name} has raised the alarm {alarm}");
        }
    }
}

/// Says that etcd or the API does not answer, if this is so.
fn write_silence(out: &mut String, what: &str, state: Availability, error: Option<&str>) {
    match state {
        Availability::Answers => {}
        Availability::NotInstalled => _ = writeln!(out, "{what}: not installed yet"),
        Availability::Silent => _ = writeln!(out, "{what}: does not answer: {}", error.unwrap_or_default()),
    }
}

fn write_api_status(out: &mut String, api: &ApiServers) {
    write_silence(out, "API", api.state, api.error.as_deref());
    for server in &api.servers {
        let state = match (server.ready, &server.error) {
            (Some(true), _) => "ready".to_owned(),
            (_, Some(why)) => format!("could not be checked: {why}"),
            (_, None) => "not ready".to_owned(),
        };
        _ = writeln!(out, "apiserver: {} {state}", server.node);
    }
}

/// Writes a line about a node. Nodes of Kubernetes have none while the API does not answer.
fn write_node_status(out: &mut String, node: &NodeStatus, api: Availability) {
    let NodeStatus { name, membership, role, registry, .. } = node;
    let address = node.address.map_or_else(|| "without an address".to_owned(), |address| address.to_string());
    match (membership, role) {
        (Membership::Member, Some(Role::Images)) => {
            if let Some(state) = registry.as_deref() {
                let state = if state == "not-installed" { "not installed yet" } else { state };
                _ = writeln!(out, "images: {name} {address} registry {state}");
            }
        }
        (Membership::Member, Some(role)) if api == Availability::Answers => {
            _ = writeln!(out, "node: {name} {address} {role} {}", node_state(node));
        }
        (Membership::Leaving, _) if node.ready.is_some() => {
            _ = writeln!(out, "node: {name} {address} is leaving the cluster");
        }
        (Membership::Unlisted, _) => _ = writeln!(out, "node: {name} {address} is not in cluster.toml"),
        (Membership::Member | Membership::Leaving, _) => {}
    }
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

fn write_entrance(out: &mut String, Entrance { to, host, ports, held_by }: &Entrance) {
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
    _ = writeln!(out, "entrance: {to} {host}{ports} {at}");
}
