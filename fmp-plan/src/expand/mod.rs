//! Turns the differences between wanted and observed resources into the steps of a plan, and orders the steps.
//!
//! On each host, one step writes all text files, one step issues the certificates, and one step writes the trust that
//! the host shares with other hosts. Programs, units, members and objects have steps of their own. The module knows
//! nothing of safety: a resource that must not change now arrives here as [`Delta::Blocked`].

mod blocked;
mod draft;
mod edges;
mod hold;
mod objects;
mod place;
mod reboots;
#[cfg(test)]
mod tests;
mod units;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fmp_core::{
    Digest, NodeName,
    graph::Handle,
    resource::{Resource, ResourceId, Scope, Unit},
    role::paths::key,
};

use self::blocked::BlockerSearch;
pub(crate) use self::{
    hold::{HeldFiles, hold_back},
    objects::hold_back_switches,
};
use crate::{
    action::Action,
    diff::{Delta, Extra, Sides, Task, Work},
    plan::{Change, Reason, Verb, Waiting},
    step::Step,
};

/// The changes and steps of a plan, and the texts that the steps write.
#[derive(Debug)]
pub(crate) struct Expanded {
    pub(crate) changes: Vec<Change>,
    pub(crate) steps: Vec<Step>,
    pub(crate) texts: BTreeMap<Digest, Arc<str>>,
}

/// Returns the wanted resources that change now, and what each of the other differing resources waits for.
pub(crate) fn sort_out(sides: Sides<'_>, deltas: &[Delta], held_files: &HeldFiles) -> (Vec<Handle>, Vec<Waiting>) {
    let desired = sides.desired;
    let mut blocks = BlockerSearch::new(sides, deltas);
    let mut changing = Vec::new();
    let mut waiting = Vec::new();
    for (handle, id, _) in desired.iter() {
        match (blocks.blocker_of(handle), &deltas[handle.index()]) {
            (None, Delta::Work(_)) => changing.push(handle),
            (Some(root), delta @ (Delta::Work(_) | Delta::Blocked { .. })) => {
                let root = held_files.get(&root).copied().unwrap_or(root);
                let until = match delta {
                    Delta::Blocked { until } => until.clone(),
                    Delta::Work(_) | Delta::InSync => format!("{} is settled", desired.id(root)),
                };
                waiting.push(Waiting { what: id.to_string(), until, node: id.scope.node().cloned() });
            }
            (_, Delta::InSync) | (None, Delta::Blocked { .. }) => {}
        }
    }
    (changing, waiting)
}

/// Makes ordered steps from the resources in `changing` and the differences in `extras`.
pub(crate) fn expand(sides: Sides<'_>, deltas: &[Delta], changing: &[Handle], extras: &[Extra]) -> Expanded {
    let mut drafts = place::drafts_of_changes(sides, deltas, changing);
    extras.iter().for_each(|extra| place::add_extra_steps(&mut drafts, extra));
    edges::connect(sides, deltas, changing, &mut drafts);
    objects::connect(sides, deltas, &mut drafts);
    reboots::connect(sides, &mut drafts);
    units::assign_units(sides, deltas, changing, &mut drafts);
    let wanted = changing.iter().map(|handle| (sides.desired.id(*handle).to_string(), &deltas[handle.index()]));
    let extras = extras.iter().map(|extra| (extra.id.clone(), &extra.delta));
    let all: Vec<(String, &Work)> = wanted.chain(extras).filter_map(|(id, delta)| Some((id, delta.work()?))).collect();
    Expanded {
        texts: all.iter().flat_map(|(_, work)| &work.texts).map(|text| (text.digest, text.text.clone())).collect(),
        changes: all.into_iter().flat_map(|(id, work)| listed_changes(id, work)).collect(),
        steps: drafts.finish(),
    }
}

/// The nodes that have a unit which matches `is` and is either in sync or not blocked.
pub(crate) fn free(sides: Sides<'_>, deltas: &[Delta], is: impl Fn(&Unit) -> bool) -> BTreeSet<NodeName> {
    let mut blocks = BlockerSearch::new(sides, deltas);
    let node_of_free_unit = |(handle, id, resource): (Handle, &ResourceId, &Resource)| {
        let (Resource::Unit(unit), Scope::Node(node)) = (resource, &id.scope) else { return None };
        let mut is_free = || matches!(deltas[handle.index()], Delta::InSync) || blocks.blocker_of(handle).is_none();
        (is(unit) && is_free()).then(|| node.clone())
    };
    sides.desired.iter().filter_map(node_of_free_unit).collect()
}

/// Lists what a difference changes, for people. Each step of a removal is a change. If a step of its own writes several
/// files, each file is a change.
fn listed_changes(id: String, work: &Work) -> Vec<Change> {
    let change = |id, why: &[Reason]| Change::new(id, work.verb, why.to_vec(), work.diff.clone());
    match &work.task {
        Task::Chain(links) if work.verb == Verb::Remove => {
            let links = links.iter().zip(work.why.chunks(1));
            links.map(|((name, _), why)| change(format!("{id}/{name}"), why)).collect()
        }
        Task::One(action @ Action::WriteFiles { .. }) => {
            let node = id.split('/').next().unwrap_or_default();
            let paths = action.describe().paths;
            paths.into_iter().map(|path| change(format!("{node}/{}", key::file(path)), &work.why)).collect()
        }
        _ => vec![change(id, &work.why)],
    }
}
