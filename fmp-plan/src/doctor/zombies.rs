//! Finds things that still run although they should have ended: commands of a killed run, machines that left the
//! cluster, and Nodes and etcd members that `cluster.toml` does not name.

use fmp_core::{
    NodeName, Severity, check,
    observed::{EtcdMember, Fact, Host, NodeSeen},
};

use super::{Cluster, Fix, Kind, Problem, unit_state};
use crate::{
    Step,
    diff::{unnamed_members, unnamed_nodes},
};

/// Reports commands that an earlier or current run of `fmp` started on a host and that still run.
pub(super) fn running_commands_problem(name: &NodeName, host: &Host) -> Option<Problem> {
    (!host.running.is_empty()).then(|| Problem {
        subject: name.to_string(),
        kind: Kind::Zombie,
        severity: Severity::Warning,
        what: "commands of a run of fmp are still running".to_owned(),
        evidence: host.running.iter().cloned().collect(),
        cause: "another `fmp apply` is running, or one was killed and left its commands running".to_owned(),
        fix: Fix::Hand("nothing has to be done: the next `fmp apply` waits until they have ended".to_owned()),
    })
}

/// Finds machines that have left the cluster and still run, and Nodes and etcd members that `cluster.toml` does not
/// name.
pub(super) fn problems(cluster: &Cluster<'_>) -> Vec<Problem> {
    let gone = cluster.spec.retired.keys().filter_map(|name| returned_machine_problem(cluster, name));
    let nodes = unnamed_nodes(cluster.spec, cluster.observed).map(|(name, seen)| unlisted_node_problem(name, seen));
    let members = unnamed_members(cluster.spec, cluster.observed);
    // A member that does not answer is reported by the module `etcd`.
    let members = members
        .filter(|(_, seen)| seen.healthy == Fact::Known(true))
        .map(|(url, seen)| unlisted_member_problem(url, seen));
    gone.chain(nodes).chain(members).collect()
}

/// Reports a machine that has left the cluster (it has no Node and no etcd member), but still runs units of FMP.
fn returned_machine_problem(cluster: &Cluster<'_>, name: &NodeName) -> Option<Problem> {
    let api = cluster.observed.api.known()?;
    let url = cluster.spec.retired[name].peer_url();
    let is_member = cluster.observed.etcd.known().is_none_or(|etcd| etcd.members.contains_key(&url));
    if is_member || api.nodes.contains_key(name.as_str()) {
        return None;
    }
    let units = cluster.observed.host(name)?.own_units();
    let running = units.filter_map(|(unit, seen)| Some((unit, seen.known().filter(|seen| !seen.is_down())?)));
    let running: Vec<String> = running.map(|(unit, seen)| format!("{unit} is {}", unit_state(seen))).collect();
    let begin = format!("{name}/retire/");
    (!running.is_empty()).then(|| Problem {
        subject: name.to_string(),
        kind: Kind::Zombie,
        severity: Severity::Error,
        what: "it has left the cluster, but its units still run".to_owned(),
        evidence: running,
        cause: "the machine was off or unreachable when it left the cluster, and is back".to_owned(),
        fix: cluster.fix(
            |step: &Step| step.id.as_str().starts_with(&begin),
            |what| what == name.as_str(),
            || format!("switch {name} off, or stop these units there"),
        ),
    })
}

fn unlisted_node_problem(name: &str, seen: &NodeSeen) -> Problem {
    let (what, cause) = if seen.ready {
        (
            "its Node is Ready, but cluster.toml has no such node",
            "its table was deleted from cluster.toml, or it joined without fmp",
        )
    } else {
        (
            "its Node still exists, but cluster.toml has no such node",
            "its table was deleted from cluster.toml instead of renamed to [retired.NAME]",
        )
    };
    let none = || "it has no address".to_owned();
    Problem {
        subject: name.to_owned(),
        kind: Kind::Zombie,
        severity: Severity::Warning,
        what: what.to_owned(),
        evidence: vec![seen.address.map_or_else(none, |address| format!("its address is {address}"))],
        cause: cause.to_owned(),
        fix: Fix::Hand(format!(
            "add its table again to keep the node, or add it as [retired.{name}]: then `fmp apply` removes the node"
        )),
    }
}

fn unlisted_member_problem(url: &str, seen: &EtcdMember) -> Problem {
    let role = if seen.learner { "a learner" } else { "a voter, which counts for the quorum" };
    let name = if seen.name.is_empty() { "it has no name" } else { &seen.name };
    Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::Zombie,
        severity: Severity::Warning,
        what: format!("an etcd member answers at {url}, but cluster.toml has no main with this address"),
        evidence: vec![format!("{name}, {role}")],
        cause: "the table of its main was deleted from cluster.toml, or its address was changed".to_owned(),
        fix: Fix::Hand(
            "add the table again to keep the main, or add it as [retired.NAME] with this address: then `fmp apply` removes \
             the member"
                .to_owned(),
        ),
    }
}
