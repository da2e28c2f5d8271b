//! Puts updates and reboots into the order of a plan: last on their host, within the drain of their node, and one main at a time.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    resource::{CORDONED, Check},
    spec::Role,
};

use super::draft::{Drafts, Slot};
use crate::{StepId, action::Action, diff::Sides, updates::SYSTEM};

/// Adds the order and the watch of each reboot.
pub(super) fn connect(sides: Sides<'_>, drafts: &mut Drafts) {
    let mut reboots: BTreeMap<NodeName, Slot> = BTreeMap::new();
    let mut updates: BTreeMap<NodeName, Slot> = BTreeMap::new();
    for (slot, step) in drafts.slots() {
        match (&step.action, step.node()) {
            (Action::Reboot { .. }, Some(node)) => _ = reboots.insert(node.clone(), slot),
            (Action::UpdatePackages { .. }, Some(node)) => _ = updates.insert(node.clone(), slot),
            _ => {}
        }
    }
    let (mut edges, mut cordons) = (Vec::new(), Vec::new());
    for (slot, step) in drafts.slots() {
        let Some((node, reboot)) = step.node().and_then(|node| reboots.get_key_value(node)) else { continue };
        let first = *updates.get(node).unwrap_or(reboot);
        match step.action {
            Action::UpdatePackages { .. } | Action::Reboot { .. } => {}
            Action::CordonNode { .. } => cordons.push((slot, StepId::new(format!("{node}/{SYSTEM}/cordon")))),
            Action::UncordonNode { .. } => edges.push((slot, *reboot)),
            Action::DrainNode { .. } => edges.push((first, slot)),
            _ => edges.extend(step.subject.node().map(|_| (first, slot))),
        }
    }
    // A main that an earlier run has cordoned comes first, since it may be shutting down already.
    let mut mains: Vec<_> = reboots.iter().filter(|(node, _)| sides.spec.has_role(node.as_str(), Role::Main)).collect();
    mains.sort_by_key(|(node, _)| !is_cordoned(sides, node));
    edges.extend(mains.windows(2).map(|pair| (*pair[1].1, *pair[0].1)));
    // Evicted pods may have to pull their images.
    let storages = reboots.iter().filter(|(node, _)| sides.spec.has_role(node.as_str(), Role::Images));
    edges.extend(storages.flat_map(|(_, storage)| cordons.iter().map(|(cordon, _)| (*cordon, *storage))));
    // The name shows that the cordon needs the maintenance window, also if it is that of an upgrade.
    cordons.into_iter().for_each(|(slot, id)| drafts.step_mut(slot).id = id);
    edges.into_iter().for_each(|(later, earlier)| drafts.order(later, earlier));
    watch_all_units(sides, drafts, reboots);
}

/// Makes each reboot wait for all units that its host should run.
fn watch_all_units(sides: Sides<'_>, drafts: &mut Drafts, reboots: BTreeMap<NodeName, Slot>) {
    let mut checks: BTreeMap<&NodeName, Vec<Check>> = BTreeMap::new();
    let units = sides.desired.iter().filter_map(|(_, id, resource)| Some((resource.unit()?, id.scope.node()?)));
    for (unit, node) in units.filter(|(_, node)| reboots.contains_key(*node)) {
        checks.entry(node).or_default().push(unit.ready.clone());
    }
    for (node, slot) in reboots {
        drafts.step_mut(slot).watch = Some(Check::Booted { units: checks.remove(&node).unwrap_or_default(), node });
    }
}

fn is_cordoned(sides: Sides<'_>, node: &NodeName) -> bool {
    let seen = sides.observed.api.known().and_then(|api| api.nodes.get(node.as_str()));
    seen.is_some_and(|seen| seen.labels.contains_key(CORDONED))
}
