//! Groups steps into units of disruption. All steps of one unit share one slot of a budget.
//!
//! A main has two units of disruption. One takes away parts of the cluster: the main's voter, its apiserver, its controllers, or
//! its membership of etcd while that changes. The other takes away what runs on the node. The two can't be one unit. Kubelets are
//! never newer than any apiserver, so the node part of every main waits for the cluster part of every main. If each main were one
//! unit, two mains would wait for each other, and each would hold its slot forever. For the same reason, the node part of a main
//! never has a step that the cluster part of another main may wait for.
//!
//! The host's steps `files` and `certificates` belong to the unit of disruption that restarts the programs which read them. If
//! all hosts were written before the first restart, a power cut in between would start the new configuration everywhere at once.
//! If both parts of a main change, a separate step `node-files` writes the files that only the node part reads.

use std::collections::BTreeSet;

use fmp_core::{NodeName, graph::Handle, spec::Role};

use super::draft::{CERTIFICATES, Drafts, FILES, NODE_FILES, Slot};
use crate::{
    action::Action,
    diff::{Delta, Sides, Task},
    plan::Verb,
    step::{Budget, Disruption, Step},
};

/// Assigns the steps in `drafts` to units of disruption.
pub(super) fn assign_units(sides: Sides<'_>, deltas: &[Delta], changing: &[Handle], drafts: &mut Drafts) {
    let nodes_with_first_members = nodes_with_first_members(drafts);
    let mut members: Vec<(Slot, Disruption)> = Vec::new();
    let mut restarts: BTreeSet<Disruption> = BTreeSet::new();
    for (slot, step) in drafts.slots() {
        let Some(node) = step.node().filter(|node| !nodes_with_first_members.contains(*node)) else { continue };
        let Some(budget) = budget_of_step(step) else { continue };
        let unit = Disruption { node: node.clone(), budget };
        if matches!(step.action, Action::RestartUnit { .. }) {
            restarts.insert(unit.clone());
        }
        members.push((slot, unit));
    }
    for unit in restarts {
        if unit.budget == budget_of_host_files(sides, &unit.node) {
            let gathered = [FILES, CERTIFICATES].into_iter().filter_map(|name| drafts.shared_step(&unit.node, name));
            members.extend(gathered.map(|slot| (slot, unit.clone())));
        }
        if unit.budget == Budget::Works
            && let Some(slot) = drafts.shared_step(&unit.node, NODE_FILES)
        {
            members.push((slot, unit));
        }
    }
    // FMP keeps pods away from a node only because of a disruption. If a plan merely lets pods come back to a node,
    // nothing is disrupted, and the step belongs to no unit.
    let disrupted: BTreeSet<Disruption> = members
        .iter()
        .filter(|(slot, _)| !drafts.step(*slot).disrupts.is_empty())
        .map(|(_, unit)| unit.clone())
        .collect();
    for (slot, unit) in members.into_iter().filter(|(_, unit)| disrupted.contains(unit)) {
        drafts.step_mut(slot).unit = Some(unit);
    }
    for node in nodes_with_renewed_certificates(sides, deltas, changing)
        .into_iter()
        .filter(|node| !nodes_with_first_members.contains(*node))
    {
        let Some(slot) = drafts.shared_step(node, CERTIFICATES) else { continue };
        let budget = budget_of_host_files(sides, node);
        drafts.step_mut(slot).unit.get_or_insert_with(|| Disruption { node: node.clone(), budget });
    }
}

/// The hosts where certificates in use are issued again. The hosts take turns, even if processes reload the new certificates
/// without a restart. If the step fails on one host, the other hosts keep the certificates that they have.
fn nodes_with_renewed_certificates<'a>(
    sides: Sides<'a>,
    deltas: &[Delta],
    changing: &[Handle],
) -> BTreeSet<&'a NodeName> {
    let is_renewed = |handle: &&Handle| {
        let work = deltas[handle.index()].work();
        work.is_some_and(|work| work.verb == Verb::Update && matches!(work.task, Task::Issue(_)))
    };
    changing.iter().filter(is_renewed).filter_map(|handle| sides.desired.id(*handle).scope.node()).collect()
}

/// The budget for the files and certificates that processes on `node` read.
fn budget_of_host_files(sides: Sides<'_>, node: &NodeName) -> Budget {
    match sides.spec.nodes.get(node).map(|node| node.role) {
        Some(Role::Main) | None => Budget::Mains,
        Some(Role::Work | Role::Images) => Budget::Works,
    }
}

/// The hosts where one of etcd's first members is started. First members wait for each other, so none may wait for a
/// slot that another first member holds.
fn nodes_with_first_members(drafts: &Drafts) -> BTreeSet<NodeName> {
    let births = drafts.slots().filter(|(_, step)| matches!(step.action, Action::BootstrapEtcd { .. }));
    births.filter_map(|(_, step)| step.subject.node().cloned()).collect()
}

/// The budget for what `step` takes away. A reboot lies within the drain of its node, also on a main: the order of steps keeps the
/// reboots of mains apart.
fn budget_of_step(step: &Step) -> Option<Budget> {
    if matches!(step.action, Action::UncordonNode { .. } | Action::Reboot { .. }) {
        return Some(Budget::Works);
    }
    Budget::of(&step.disrupts)
}
