//! Finds commands of earlier runs that may still run on hosts. A new run waits until these commands have ended.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    observed::{Host, Observed},
    spec::Spec,
};

/// The state of a host after it was told to refuse commands of earlier runs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fenced {
    /// No command of an earlier run is left, and new ones are refused.
    Quiet,
    /// These commands of earlier runs have not ended within the time limit: `fmp-7-work-1-image-…`.
    Still(BTreeSet<String>),
    /// The host has seen a newer run, which has this epoch.
    Overtaken(u64),
    /// The host did not answer, for this reason.
    Silent(String),
}

/// Returns the commands of other runs that still run, with their hosts.
pub fn still_running(observed: &Observed) -> impl Iterator<Item = (&NodeName, &String)> {
    observed.hosts.iter().flat_map(|(node, host)| {
        let running = host.known().into_iter().flat_map(|host| &host.running);
        running.map(move |command| (node, command))
    })
}

/// Returns the hosts on which an earlier run for this cluster may have started commands. A host that belongs to another
/// cluster is not included, since its commands belong to that cluster.
pub(super) fn visited<'a>(spec: &'a Spec, observed: &'a Observed) -> impl Iterator<Item = &'a NodeName> {
    let id = |host: &'a Host| host.cluster_id.known();
    let own = spec.mains().find_map(|(main, _)| id(observed.host(main)?));
    let known = observed.hosts.iter().filter_map(|(node, host)| Some((node, host.known()?)));
    let is_ours = move |host: &'a Host| match (id(host), own) {
        (Some(found), Some(own)) => found == own,
        (Some(_), None) => true,
        (None, _) => !host.running.is_empty(),
    };
    known.filter(move |(_, host)| is_ours(host)).map(|(node, _)| node)
}

/// Returns why a new run can't start yet, with one sentence for each host on which an earlier run has not ended.
pub fn obstacles(fenced: &BTreeMap<NodeName, Fenced>) -> Vec<String> {
    let obstacle = |(node, fenced): (&NodeName, &Fenced)| match fenced {
        Fenced::Quiet => None,
        Fenced::Still(names) => {
            let names = names.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
            Some(format!("{names}, started by another run of fmp, still runs on {node}"))
        }
        Fenced::Overtaken(newer) => Some(format!("a newer run of fmp (epoch {newer}) is working on {node}")),
        Fenced::Silent(why) => {
            Some(format!("{node} does not answer, so an earlier run of fmp may still change it: {why}"))
        }
    };
    fenced.iter().filter_map(obstacle).collect()
}
