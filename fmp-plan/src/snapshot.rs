//! Adds a step that saves the state of etcd before changes that can't be undone: upgrades, and changes of etcd's members.
//!
//! The step comes first, and the changes wait for it. It changes nothing in the cluster, so it is added to the complete plan. While
//! etcd has no quorum there is no such step: no change of a recovery waits for it.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{EtcdMember, Fact, Host, Stamp},
    resource::{Capability, Resource, ResourceId},
    role::paths::{
        STORE, key,
        unit::{APISERVER, BACKUP, ETCD},
        unit_file,
    },
    spec::Node,
};

use crate::{
    Plan, Step, StepId,
    action::{Action, RiskyChange, SavedForm},
    diff::Sides,
    plan::{Change, Note, Reason, Verb},
    step::Subject,
};

/// The id of the step. It belongs to no node, so that plans describe all mains alike.
const ID: &str = "cluster/etcd-saved";

/// The units whose programs write to etcd's data, each with the name of its program.
const WRITERS: [(&str, &str); 2] = [(APISERVER, "kube-apiserver"), (ETCD, "etcd")];

/// The note of a plan that changes members although no main has room for a snapshot.
const NO_ROOM: &str =
    "its members change without a snapshot, since no main has enough free space in /var/lib/fmp for one";

/// Adds the step if the plan needs it and a main can carry it out.
pub(crate) fn add(plan: &mut Plan, sides: Sides<'_>) {
    let Some(before) = risky_change(plan, sides) else { return };
    let savers = savers(plan, sides);
    let Some((main, host)) =
        savers.iter().find(|(_, _, has_room)| *has_room).or(savers.first()).map(|saver| (saver.0, saver.1))
    else {
        return;
    };
    let has_backups = sides.spec.backup.is_some() && matches!(host.files.get(&unit_file(BACKUP)), Some(Fact::Known(_)));
    // Adding a member may be the fix for a full disk. So the change does not wait for a snapshot that would not fit.
    if before == RiskyChange::Members && !has_backups && savers.iter().all(|(_, _, has_room)| !has_room) {
        plan.notes.push(Note { about: "etcd".to_owned(), what: NO_ROOM.to_owned() });
        return;
    }
    let form = if has_backups { SavedForm::Backup } else { SavedForm::Snapshot };
    let id = StepId::new(ID);
    let reason = match before {
        RiskyChange::Upgrade => Reason::BeforeUpgrade,
        RiskyChange::Members => Reason::BeforeMembers,
    };
    plan.changes.push(Change::new(id.to_string(), Verb::Create, vec![reason], None));
    let step = Step::alone(ID, Subject::Cluster, Action::SaveEtcd { main: main.clone(), before, form });
    let nodes = nodes_with_changing_members(plan);
    for at in first_steps(plan, |step| is_risky(step, before, &nodes)) {
        let after = &mut plan.steps[at].after;
        after.push(id.clone());
        after.sort_unstable();
    }
    let place = plan.steps.partition_point(|other| other.id < id);
    plan.steps.insert(place, step);
}

/// Returns the plan without the step that saves the state of etcd. Earlier versions of FMP made such plans.
#[must_use]
pub fn without_snapshot(plan: &Plan) -> Plan {
    let mut plan = plan.clone();
    plan.notes.retain(|note| note.what != NO_ROOM);
    let is_saving = |step: &&Step| matches!(step.action, Action::SaveEtcd { .. });
    let Some(id) = plan.steps.iter().find(is_saving).map(|step| step.id.clone()) else { return plan };
    plan.changes.retain(|change| change.id != id.as_str());
    plan.steps.retain(|step| step.id != id);
    plan.steps.iter_mut().for_each(|step| step.after.retain(|after| *after != id));
    plan
}

/// The change of the plan that can't be undone, if there is one. If an earlier plan began this change, the state from before was
/// saved then, and a new snapshot would replace it.
fn risky_change(plan: &Plan, sides: Sides<'_>) -> Option<RiskyChange> {
    if begins_upgrade(plan, sides) {
        return Some(RiskyChange::Upgrade);
    }
    let changes_members =
        |step: &Step| matches!(step.action, Action::AddEtcdLearner { .. } | Action::RemoveEtcdMember { .. });
    plan.steps.iter().any(changes_members).then_some(RiskyChange::Members)
}

/// Whether the plan starts etcd or an apiserver in another version, and none runs in this version yet.
fn begins_upgrade(plan: &Plan, sides: Sides<'_>) -> bool {
    WRITERS.iter().any(|(unit, program)| {
        let has_begun = || sides.spec.mains().any(|(main, _)| runs_wanted(sides, main, unit, program) == Some(true));
        let is_replaced = |step: &Step| {
            step.action.starts() == Some(*unit)
                && step.subject.node().is_some_and(|main| runs_wanted(sides, main, unit, program) == Some(false))
        };
        plan.steps.iter().any(is_replaced) && !has_begun()
    })
}

/// Whether a unit runs the wanted version of its program. `None` if that is not known.
fn runs_wanted(sides: Sides<'_>, main: &NodeName, unit: &str, program: &str) -> Option<bool> {
    let wanted = sides.desired.find(&ResourceId::node(main, key::unit(unit)))?;
    let Resource::Unit(wanted) = sides.desired.resource(wanted) else { return None };
    let is_program = |path: &str| path.starts_with(STORE) && path.rsplit('/').next() == Some(program);
    let path = &wanted.inputs.iter().find(|input| is_program(&input.path))?.path;
    let Stamp(read) = sides.observed.host(main)?.units.get(unit)?.known()?.stamp.as_ref()?;
    read.keys().any(|path| is_program(path)).then(|| read.contains_key(&**path))
}

/// The mains that can save the state of etcd, each with whether it has room for a snapshot. A main qualifies if its member has
/// all data and this plan does not change the member. The list is empty while etcd has no quorum.
fn savers<'a>(plan: &Plan, sides: Sides<'a>) -> Vec<(&'a NodeName, &'a Host, bool)> {
    let Some(etcd) = sides.observed.etcd.known() else { return Vec::new() };
    let changes = |main: &NodeName| {
        let changed = Capability::Membership(main.clone());
        plan.steps.iter().any(|step| step.disrupts.contains(&changed))
    };
    let saver = |(main, node): (_, &Node)| {
        let member = etcd.members.get(&node.peer_url())?;
        let host = sides.observed.host(main)?;
        let can_save = !member.learner && member.healthy == Fact::Known(true) && host.etcd_data && !changes(main);
        can_save.then(|| (main, host, has_room(member, host)))
    };
    sides.spec.mains().filter_map(saver).collect()
}

/// Whether the main has room for a snapshot, and a fifth more, as the step demands. An unknown size does not matter here, since the
/// step looks again.
fn has_room(member: &EtcdMember, host: &Host) -> bool {
    let needed = member.database_bytes.unwrap_or_default();
    host.facts.root_free_bytes >= needed.saturating_add(needed / 5)
}

fn nodes_with_changing_members(plan: &Plan) -> BTreeSet<NodeName> {
    let member = |what: &Capability| if let Capability::Membership(node) = what { Some(node.clone()) } else { None };
    plan.steps.iter().flat_map(|step| &step.disrupts).filter_map(member).collect()
}

/// Whether the step has to wait for the snapshot. `nodes` are those whose members change.
fn is_risky(step: &Step, before: RiskyChange, nodes: &BTreeSet<NodeName>) -> bool {
    // Programs read the files of a unit of disruption at their next start, which a power failure can cause too.
    let interrupts = step.unit.is_some() || !step.disrupts.is_empty();
    // The start of a program that is down interrupts nothing, but its new version may write at once.
    let writes = || WRITERS.iter().any(|(unit, _)| step.action.starts() == Some(*unit));
    match before {
        RiskyChange::Upgrade => interrupts || writes(),
        // All disruptive steps of a leaving main wait, so that the main is unchanged if the snapshot fails.
        RiskyChange::Members => interrupts && step.node().is_some_and(|node| nodes.contains(node)),
    }
}

/// The positions of the steps for which `is` holds, without those that come after another such step anyway.
fn first_steps(plan: &Plan, is: impl Fn(&Step) -> bool) -> Vec<usize> {
    let place = |id: &StepId| plan.steps.binary_search_by(|step| step.id.cmp(id)).ok();
    let mut later: Vec<Vec<usize>> = vec![Vec::new(); plan.steps.len()];
    let mut missing: Vec<usize> = Vec::with_capacity(plan.steps.len());
    for (at, step) in plan.steps.iter().enumerate() {
        let earlier: Vec<usize> = step.after.iter().filter_map(place).collect();
        missing.push(earlier.len());
        earlier.into_iter().for_each(|earlier| later[earlier].push(at));
    }
    let mut ready: Vec<usize> = (0..missing.len()).filter(|at| missing[*at] == 0).collect();
    let mut is_behind = vec![false; missing.len()];
    let mut first = Vec::new();
    while let Some(at) = ready.pop() {
        let is_one = is(&plan.steps[at]);
        if is_one && !is_behind[at] {
            first.push(at);
        }
        for &next in &later[at] {
            is_behind[next] |= is_one || is_behind[at];
            missing[next] -= 1;
            if missing[next] == 0 {
                ready.push(next);
            }
        }
    }
    first
}

#[cfg(test)]
mod tests;
