//! Orders the steps on objects so that clients always find a server: applies, waits for successors, switches, and then deletions.

use std::collections::BTreeSet;

use fmp_core::{
    resource::ResourceId,
    role::paths::{key, unit::APISERVER},
};

use super::{
    blocked::BlockerSearch,
    draft::{Drafts, Slot},
    edges::slots_where,
};
use crate::{
    action::Action,
    diff::{
        self, Delta, Sides,
        handover::{self, Switch},
    },
    step::Step,
};

/// Blocks each Service and Ingress that would send its clients to a workload which this plan can't create.
pub(crate) fn hold_back_switches(sides: Sides<'_>, deltas: &mut [Delta]) {
    if !deltas.iter().any(Delta::holds_up_others) {
        return;
    }
    let (mut switches, mut blocks) = (handover::switches(sides, deltas), BlockerSearch::new(sides, deltas));
    switches.retain(|switch| !handover::exists(sides, switch.key) && blocks.blocker_of(switch.workload).is_some());
    for Switch { entrance, key, .. } in switches {
        deltas[entrance.index()] = Delta::Blocked { until: format!("{key} is applied, which gets its clients") };
    }
}

pub(super) fn connect(sides: Sides<'_>, deltas: &[Delta], drafts: &mut Drafts) {
    switch_after_rollouts(sides, deltas, drafts);
    delete_last(sides, drafts);
}

fn switch_after_rollouts(sides: Sides<'_>, deltas: &[Delta], drafts: &mut Drafts) {
    let awaited = |(slot, step): (Slot, &Step)| match &step.action {
        Action::AwaitRollout { key } => Some((slot, sides.desired.find(&ResourceId::cluster(key::object(key)))?)),
        _ => None,
    };
    let rollouts: Vec<_> = drafts.slots().filter_map(awaited).collect();
    if rollouts.is_empty() {
        return;
    }
    let apiservers = slots_where(drafts, starts_apiserver);
    for (rollout, workload) in &rollouts {
        let applied = drafts.first_and_last_step(*workload).map(|(_, last)| last);
        apiservers.iter().chain(&applied).for_each(|earlier| drafts.order(*rollout, *earlier));
    }
    for Switch { entrance, workload, .. } in handover::switches(sides, deltas) {
        // The workload itself comes after a Service that a hook needs.
        if let Some((rollout, _)) = rollouts.iter().find(|(_, own)| *own == workload)
            && let Some((switch, _)) = drafts.first_and_last_step(entrance)
            && !drafts.waits_for(*rollout, switch)
        {
            drafts.order(switch, *rollout);
        }
    }
}

/// Deletes objects only after all others are applied. If an apply or a hook fails, the old objects still serve.
fn delete_last(sides: Sides<'_>, drafts: &mut Drafts) {
    let deleted = |(slot, step): (Slot, &Step)| match &step.action {
        Action::DeleteObject { key, .. } if !step.replaces_object() => Some((slot, key.clone())),
        _ => None,
    };
    let (slots, keys): (Vec<Slot>, Vec<String>) = drafts.slots().filter_map(deleted).unzip();
    let order = diff::order_of_deletions(&keys.iter().map(String::as_str).collect::<Vec<_>>());
    order.iter().for_each(|(later, earlier)| drafts.order(slots[*later], slots[*earlier]));
    let patient: BTreeSet<usize> = (0..keys.len()).filter(|at| !diff::is_deleted_at_once(sides, &keys[*at])).collect();
    let following = order.iter().filter(|(_, earlier)| patient.contains(earlier)).map(|(later, _)| *later).collect();
    let mut leading = patient.difference(&following).map(|at| slots[*at]);
    // In an upgrade without hops, a chart may drop an object because of the new version of the apiservers.
    let earlier = slots_where(drafts, |step| {
        matches!(step.action, Action::ApplyObject { .. } | Action::AwaitRollout { .. }) || starts_apiserver(step)
    });
    // The other deletions wait for the first. An edge from each to each apply would make large plans unreadable.
    if let Some(first) = leading.next().filter(|_| !earlier.is_empty()) {
        earlier.into_iter().for_each(|earlier| drafts.order(first, earlier));
        leading.for_each(|later| drafts.order(later, first));
    }
}

fn starts_apiserver(step: &Step) -> bool {
    step.action.starts() == Some(APISERVER)
}
