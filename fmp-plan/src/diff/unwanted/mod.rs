//! Finds resources that are no longer wanted. Each is a difference with steps, like a wanted resource that changes.
//!
//! The module `objects` decides which objects of the API are deleted, and `departure` how a node leaves whose table is under
//! `[retired]`. This file decides what is removed from nodes that stay. A node whose table was deleted stays as it is, and the
//! plan has a note about it.

mod departure;
mod keys;
mod machine;
mod objects;
#[cfg(test)]
mod tests;

use fmp_core::{
    NodeName,
    graph::Handle,
    manifest::Unread,
    observed::{EtcdMember, Fact, FileSeen, Host, NodeSeen, Observed, UnitSeen},
    resource::{Holding, ResourceId},
    role::paths::{REGISTRY_AUTHORITIES, REGISTRY_HOSTS, REMOVABLE_UNITS, is_below, key},
    spec::Spec,
};

use self::departure::Departure;
pub(crate) use self::{
    keys::{DROPPED_KEYS, dropped_keys},
    objects::{is_deleted_at_once, order_of_deletions},
};
use super::{Delta, Extra, Holders, HostView, NOT_ASKED, Sides, Task, Work, known_api, member_facts, removal_obstacle};
use crate::{
    action::{Action, FileRemoval},
    fact::FactKey,
    plan::{Note, Reason, Verb},
    safety,
};

/// Returns everything that has to be removed, and notes about things that stay. If a flanneld unit differs and this plan does not
/// change it, `flanneld` is the condition to wait for.
pub(super) fn unwanted_extras(
    sides: Sides<'_>,
    deltas: &[Delta],
    changing: &[Handle],
    unread: &Unread,
    flanneld: Option<String>,
) -> (Vec<Extra>, Vec<Note>) {
    let (mut extras, mut notes) = objects::unwanted_objects(sides, deltas, changing, unread, flanneld);
    extras.extend(sides.spec.nodes.keys().flat_map(|name| unwanted_on_node(sides, name)));
    for (name, node) in &sides.spec.retired {
        let departure = Departure { sides, name, node };
        let delta = Delta::from(departure.work());
        // A blocked departure already says what is wrong with the machine.
        if !matches!(delta, Delta::Blocked { .. }) {
            notes.extend(departure.note_about_kept_keys());
        }
        extras.push(Extra { id: name.to_string(), node: Some(name.clone()), delta });
    }
    (extras, notes)
}

/// The optional parts of a node that `cluster.toml` no longer contains: units, and files that tell the container runtime which
/// registries to use. The files of units stay, since nothing starts these units. The files for registries are removed: they
/// may contain credentials, and the runtime would use them.
fn unwanted_on_node(sides: Sides<'_>, name: &NodeName) -> Vec<Extra> {
    let host = HostView::new(sides.observed, name);
    let is_wanted = |key: &str| sides.desired.find(&ResourceId::node(name, key)).is_some();
    let Fact::Known(seen) = host.state else { return Vec::new() };
    // If the wanted resources of a node are unknown, nothing on the node is known to be unwanted.
    if !is_wanted(&key::trust(Holding::ClusterId)) {
        return Vec::new();
    }
    let brought = REMOVABLE_UNITS.iter().filter(|unit| seen.ledger.contains_key(&key::unit(unit)));
    let unwanted = brought.filter(|unit| !is_wanted(&key::unit(unit)));
    let mut extras: Vec<Extra> =
        unwanted.map(|unit| Extra::new(Some(name), &key::unit(unit), stop_unit_work(&host, unit))).collect();
    let mut remove = Vec::new();
    for path in registry_files(seen).filter(|path| !is_wanted(&key::file(path))) {
        match file_removal(&host, path) {
            Ok(removal) => remove.extend(removal),
            Err(until) => extras.push(Extra::new(Some(name), &key::file(path), Delta::Blocked { until })),
        }
    }
    if !remove.is_empty() {
        let facts = file_facts(name, &remove).collect();
        let work = Work::new(Verb::Remove, Task::One(Action::WriteFiles { files: Vec::new(), remove }), facts);
        extras.push(Extra::new(
            Some(name),
            "registries",
            work.with_reasons([Reason::words("nodes pull from there no more")]),
        ));
    }
    extras
}

fn stop_unit_work(host: &HostView<'_>, unit: &str) -> Result<Option<Work>, String> {
    if !is_running_or_enabled(host.name, unit, host.ask(|host| host.units.get(unit)))? {
        return Ok(None);
    }
    let action = Action::StopUnits { units: vec![unit.into()] };
    let disrupts = safety::disrupted(host.name, &action);
    let facts = vec![FactKey::Unit { node: host.name.clone(), unit: unit.into() }];
    let work = Work::new(Verb::Remove, Task::One(action), facts).with_disruptions(disrupts);
    Ok(Some(work.with_reasons([Reason::words("FMP brought it, and nothing in cluster.toml wants it any more")])))
}

/// Returns whether a unit runs on `node`, or will run after a reboot.
fn is_running_or_enabled(node: &NodeName, unit: &str, seen: Fact<&UnitSeen>) -> Result<bool, String> {
    match seen {
        Fact::Known(seen) => Ok(seen.enabled == "enabled" || !seen.is_down()),
        Fact::Absent => Ok(false),
        Fact::Unknown(why) => Err(format!("{node} says whether {unit} runs: {why}")),
    }
}

/// The files that FMP wrote to a host to tell the container runtime which registries to use.
fn registry_files(host: &Host) -> impl Iterator<Item = &str> {
    let files = host.ledger.keys().filter_map(|key| key.strip_prefix("file"));
    files.filter(|path| is_below(path, REGISTRY_HOSTS) || *path == REGISTRY_AUTHORITIES)
}

/// Returns the removal of a file, or `None` if the file is already gone.
///
/// # Errors
/// Returns the fact that has to be known first.
fn file_removal(host: &HostView<'_>, path: &str) -> Result<Option<FileRemoval>, String> {
    match host.ask(|host| host.files.get(path)) {
        Fact::Known(FileSeen { digest: Some(before), .. }) => {
            Ok(Some(FileRemoval { path: path.into(), before: *before }))
        }
        Fact::Known(FileSeen { digest: None, .. }) => Err(host.until_known(path, "its content can't be read")),
        Fact::Absent => Ok(None),
        Fact::Unknown(why) => Err(host.until_known(path, &why)),
    }
}

/// The facts about files that are removed.
fn file_facts(node: &NodeName, remove: &[FileRemoval]) -> impl Iterator<Item = FactKey> {
    remove.iter().map(|file| FactKey::File { node: node.clone(), path: file.path.clone() })
}

/// Returns notes about nodes and etcd members that `cluster.toml` does not name. All of them stay as they are.
pub(crate) fn notes_about_unnamed(spec: &Spec, observed: &Observed) -> Vec<Note> {
    let note = |about: String, name: &str| {
        // Another machine in `cluster.toml` may have this name by now.
        let old = if spec.nodes.contains_key(name) { "-old" } else { "" };
        let what = format!(
            "cluster.toml names no such node, so it stays as it is; write its table back, or call the table \
             [retired.{name}{old}] and it is taken out"
        );
        Note { about, what }
    };
    let members = unnamed_members(spec, observed);
    let of_member = |(url, member): (&String, &EtcdMember)| {
        note(format!("etcd member {url}"), if member.name.is_empty() { "NAME" } else { &member.name })
    };
    let nodes = unnamed_nodes(spec, observed).map(|(name, _)| note(format!("Node {name}"), name));
    nodes.chain(members.map(of_member)).collect()
}

/// The cluster's nodes that `cluster.toml` does not name.
pub(crate) fn unnamed_nodes<'a>(
    spec: &Spec,
    observed: &'a Observed,
) -> impl Iterator<Item = (&'a String, &'a NodeSeen)> {
    let nodes = observed.api.known().into_iter().flat_map(|api| &api.nodes);
    nodes.filter(|(name, _)| !spec.has_table(name))
}

/// The etcd members that belong to no main in `cluster.toml`.
pub(crate) fn unnamed_members<'a>(
    spec: &Spec,
    observed: &'a Observed,
) -> impl Iterator<Item = (&'a String, &'a EtcdMember)> {
    let members = observed.etcd.known().into_iter().flat_map(|etcd| &etcd.members);
    members.filter(|(url, _)| safety::owner(spec, url).is_none())
}
