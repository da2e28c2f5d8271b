//! Orders the steps of a plan: if a resource depends on another resource, its steps come later.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    sync::Arc,
};

use fmp_core::{
    NodeName,
    graph::{Desired, Handle},
    manifest::is_workload,
    network_policies::is_needed_while_enforced,
    resource::{Authority, Resource},
    role::paths::{
        FLANNELD_RIGHTS,
        unit::{APISERVER, CONTROLLER_MANAGER, ENTRANCE, FLANNELD, KUBELET, POLICIES, SHARE},
    },
    spec::Role,
};

use super::draft::{DRAIN, Drafts, FILES, MACHINE, NODE_FILES, STEP_AFTER_DRAIN, Slot, TRUST};
use crate::{
    action::{Action, TrustSource},
    diff::{self, DROPPED_KEYS, Delta, ETCD_NOTE, Joining, Pods, SHARE_ID, Sides, Task},
    plan::Reason,
    safety,
    step::Step,
};

/// Adds the order between all steps in `drafts`.
pub(super) fn connect(sides: Sides<'_>, deltas: &[Delta], changing: &[Handle], drafts: &mut Drafts) {
    share_address_after_announcement(sides, drafts);
    let mut changing_dependencies = ChangingDependencies { desired: sides.desired, deltas, found: BTreeMap::new() };
    for handle in changing {
        let Some((first, _)) = drafts.first_and_last_step(*handle) else { continue };
        let drain_and_restart = drain_and_restart(sides, deltas, drafts, *handle);
        for earlier in changing_dependencies.nearest(*handle) {
            if let Some((_, last)) = drafts.first_and_last_step(earlier) {
                let restart_step = drain_and_restart
                    .as_ref()
                    .filter(|_| comes_after_drain(sides, &mut changing_dependencies, earlier));
                drafts.order(restart_step.map_or(first, |(_, restart_step)| *restart_step), last);
            }
        }
        let restart = drain_and_restart.map_or(first, |(_, restart_step)| restart_step);
        if let Some((drain, _)) = drain_and_restart {
            write_files_after_drain(drafts, sides, *handle, drain);
        }
        if let Some(Task::Unit { remove, .. }) = deltas[handle.index()].work().map(|work| &work.task)
            && !remove.is_empty()
            && let Some(node) = sides.desired.id(*handle).scope.node()
            && let Some(files) = drafts.shared_step(node, FILES)
        {
            drafts.order(restart, files);
        }
    }
    join_in_turn(sides, drafts);
    claim_first(drafts);
    lend_after_making(drafts);
    note_etcd_after_birth(sides, drafts);
    mount_share_after_its_id(drafts);
    delete_unused_rights(drafts);
    delete_policies_last(drafts);
    delete_keys_last(drafts);
    encrypt_secrets_last(drafts);
    forget_authorities_last(drafts);
    replace_pods_after_controllers(sides, drafts);
    cordon_leaving_nodes_first(sides, drafts);
    change_groups_after_their_bindings(sides, deltas, changing, drafts);
    register_last(sides, deltas, changing, drafts);
}

/// If programs have to restart because their Node is new, orders the kubelet's restart last. If the run is interrupted, the Node
/// shows that its kubelet has not registered, and the next plan restarts those that are left.
fn register_last(sides: Sides<'_>, deltas: &[Delta], changing: &[Handle], drafts: &mut Drafts) {
    let restarts = |handle: Handle| {
        let why = deltas[handle.index()].work().map_or(&[][..], |work| &work.why);
        why.iter().any(|reason| matches!(reason, Reason::NodeDeleted | Reason::EtcdMayBeNew))
    };
    let (mut kubelets, mut others) = (BTreeMap::new(), Vec::new());
    for handle in changing.iter().copied().filter(|handle| restarts(*handle)) {
        let node = sides.desired.id(handle).scope.node();
        let is_kubelet = sides.desired.resource(handle).unit().is_some_and(|unit| &*unit.name == KUBELET);
        match (drafts.first_and_last_step(handle), is_kubelet) {
            (Some((first, _)), true) => {
                // If pods leave the node first, the other programs get their files only after the drain.
                let restart = drain_and_restart(sides, deltas, drafts, handle).map_or(first, |(_, restart)| restart);
                kubelets.insert(node, restart);
            }
            (Some((_, last)), false) => others.push((node, last)),
            (None, _) => {}
        }
    }
    let after = others.into_iter().filter_map(|(node, last)| Some((*kubelets.get(&node)?, last)));
    add_edges(drafts, after);
}

/// Orders the step that moves an administrator's certificate to another group after the step that gives this group its rights.
fn change_groups_after_their_bindings(sides: Sides<'_>, deltas: &[Delta], changing: &[Handle], drafts: &mut Drafts) {
    for handle in changing {
        let binding = deltas[handle.index()].work().and_then(|work| diff::binding_before(sides.desired, work));
        let applied = binding.and_then(|binding| drafts.first_and_last_step(binding));
        if let (Some((issue, _)), Some((_, applied))) = (drafts.first_and_last_step(*handle), applied) {
            drafts.order(issue, applied);
        }
    }
}

/// If pods leave a node so that `unit` can restart, returns two steps: the drain after which no pod is left, and the
/// restart of the unit.
fn drain_and_restart(sides: Sides<'_>, deltas: &[Delta], drafts: &Drafts, unit: Handle) -> Option<(Slot, Slot)> {
    let task = deltas[unit.index()].work().map(|work| &work.task);
    let Some(Task::Unit { pods: Pods::Leave(_), .. }) = task else { return None };
    let node = sides.desired.id(unit).scope.node()?;
    Some((drafts.shared_step(node, DRAIN)?, drafts.shared_step(node, STEP_AFTER_DRAIN)?))
}

/// Whether a change of the resource has to wait until pods have left the node. This includes a new image if containerd changes
/// too.
fn comes_after_drain(sides: Sides<'_>, changing: &mut ChangingDependencies<'_>, handle: Handle) -> bool {
    let belongs = |handle: Handle| belongs_to_node_disruption(sides, handle);
    let is_image = matches!(sides.desired.resource(handle), Resource::Image(_));
    belongs(handle) || (is_image && changing.nearest(handle).into_iter().any(belongs))
}

/// Whether a change of the resource belongs to the disruption for which pods leave the node.
fn belongs_to_node_disruption(sides: Sides<'_>, handle: Handle) -> bool {
    match sides.desired.resource(handle) {
        Resource::File(_) => true,
        Resource::Unit(unit) => safety::is_of_node(&unit.name),
        Resource::Machine
        | Resource::Artifact(_)
        | Resource::Trust(_)
        | Resource::Certificate(_)
        | Resource::EtcdMember(_)
        | Resource::Image(_)
        | Resource::NodeObject(_)
        | Resource::Object(_)
        | Resource::Volume(_)
        | Resource::Package(_) => false,
    }
}

/// Orders the writing of the files that `unit` reads after `drain`. If the files were written earlier, a power cut could start
/// the unit with the new files while pods are still there.
fn write_files_after_drain(drafts: &mut Drafts, sides: Sides<'_>, unit: Handle, drain: Slot) {
    let Some(node) = sides.desired.id(unit).scope.node() else { return };
    let is_work = sides.spec.has_role(node.as_str(), Role::Work);
    let files = if is_work { FILES } else { NODE_FILES };
    if let Some(files) = drafts.shared_step(node, files) {
        drafts.order(files, drain);
    }
}

/// Finds the nearest changing resources that a resource depends on. The search passes through resources that do not change, and
/// visits each only once.
struct ChangingDependencies<'a> {
    desired: &'a Desired,
    deltas: &'a [Delta],
    /// The changing resources that were found beneath each resource that does not change.
    found: BTreeMap<Handle, Rc<BTreeSet<Handle>>>,
}

impl ChangingDependencies<'_> {
    fn nearest(&mut self, handle: Handle) -> BTreeSet<Handle> {
        let mut found = BTreeSet::new();
        for dependency in self.desired.dependencies(handle) {
            match self.deltas[dependency.index()] {
                Delta::Work(_) => _ = found.insert(*dependency),
                Delta::InSync | Delta::Blocked { .. } => {
                    found.extend(self.nearest_below_unchanged(*dependency).iter().copied());
                }
            }
        }
        found
    }

    fn nearest_below_unchanged(&mut self, handle: Handle) -> Rc<BTreeSet<Handle>> {
        if let Some(found) = self.found.get(&handle) {
            return found.clone();
        }
        let found = Rc::new(self.nearest(handle));
        self.found.insert(handle, found.clone());
        found
    }
}

/// Makes etcd's members join one after the other, since each new member gets a list of those that joined before.
fn join_in_turn(sides: Sides<'_>, drafts: &mut Drafts) {
    let places: Vec<(Slot, Slot)> =
        Joining::all(sides).iter().filter_map(|joining| drafts.first_and_last_step(joining.member)).collect();
    for pair in places.windows(2) {
        drafts.order(pair[1].0, pair[0].1);
    }
}

/// Makes a node begin to share an address only after the other nodes of its role have it in their configuration. Otherwise the
/// new node would get no VRRP messages, and two nodes would hold the address.
fn share_address_after_announcement(sides: Sides<'_>, drafts: &mut Drafts) {
    let of_role = |(slot, step): (Slot, &Step)| Some((sides.spec.nodes.get(step.subject.node()?)?.role, slot));
    let of_entrance = |begins: fn(&Action) -> Option<&Arc<str>>| -> Vec<(Role, Slot)> {
        let slots = drafts.slots().filter(|(_, step)| begins(&step.action).is_some_and(|unit| **unit == *ENTRANCE));
        slots.filter_map(of_role).collect()
    };
    let starts = of_entrance(|action| if let Action::StartUnit { unit } = action { Some(unit) } else { None });
    let reloads = of_entrance(|action| if let Action::ReloadUnit { unit } = action { Some(unit) } else { None });
    for (role, later) in starts {
        reloads.iter().filter(|(other, _)| *other == role).for_each(|(_, earlier)| drafts.order(later, *earlier));
    }
}

/// Orders the steps of a host: its machine is created, then the host is claimed for the cluster, and then all other steps follow.
fn claim_first(drafts: &mut Drafts) {
    let mut edges: Vec<(Slot, Slot)> = Vec::new();
    for (slot, step) in drafts.slots() {
        let Some(node) = step.subject.node() else { continue };
        let machine = drafts.shared_step(node, MACHINE);
        let trust = drafts.shared_step(node, TRUST);
        let firsts = [machine, trust.filter(|_| machine != Some(slot))];
        edges.extend(firsts.into_iter().flatten().map(|first| (slot, first)));
    }
    add_edges(drafts, edges);
}

/// Makes a step that copies a shared secret, or uses the key of an authority, wait until the lending host has created that secret
/// or key.
fn lend_after_making(drafts: &mut Drafts) {
    let mut edges: Vec<(Slot, Slot)> = Vec::new();
    for (slot, step) in drafts.slots() {
        let lenders: BTreeSet<&NodeName> = step.action.describe().lenders.into_iter().collect();
        let makes = |node: &&NodeName| drafts.shared_step(node, TRUST).filter(|made| creates_trust(drafts, *made));
        edges.extend(lenders.iter().filter_map(makes).map(|made| (slot, made)));
    }
    add_edges(drafts, edges);
}

/// Lets a new node mount the share only after it has the id of the share.
fn mount_share_after_its_id(drafts: &mut Drafts) {
    let ids = drafts.slots().filter(|(_, step)| step.id.as_str().split('/').nth(1) == Some(SHARE_ID));
    let ids: BTreeMap<_, _> = ids.map(|(slot, step)| (step.node(), slot)).collect();
    let mounts = drafts.slots().filter(|(_, step)| !ids.is_empty() && step.action.starts() == Some(SHARE));
    let edges: Vec<_> = mounts.filter_map(|(slot, step)| Some((slot, *ids.get(&step.node())?))).collect();
    add_edges(drafts, edges);
}

/// Orders the steps around a new etcd: it starts, then hosts record its number, and only then do apiservers start and further
/// members join. Until the number is recorded, the consent to give up the previous etcd also applies to the new one. So until
/// then the new etcd must store no objects and must not depend on more than one main.
fn note_etcd_after_birth(sides: Sides<'_>, drafts: &mut Drafts) {
    let is_birth = |step: &Step| matches!(step.action, Action::BootstrapEtcd { .. } | Action::ContinueEtcd { .. });
    let is_note = |step: &Step| step.id.as_str().ends_with(ETCD_NOTE);
    if drafts.slots().any(|(_, step)| is_birth(step)) {
        put_after(drafts, is_note, is_birth);
        put_after(drafts, |step| step.action.starts() == Some(APISERVER), is_note);
    }
    if safety::is_end_agreed(sides.spec, sides.observed) {
        put_after(drafts, |step| matches!(step.action, Action::AddEtcdLearner { .. }), is_note);
    }
}

/// Deletes the shared role and binding of flanneld only after every flanneld has restarted as another client.
fn delete_unused_rights(drafts: &mut Drafts) {
    let deletes =
        |step: &Step| matches!(&step.action, Action::DeleteObject { key, .. } if FLANNELD_RIGHTS.contains(&&**key));
    put_after(drafts, deletes, |step| step.action.starts() == Some(FLANNELD));
}

/// Deletes network policies and the rights of kube-network-policies only after the program has stopped for good.
fn delete_policies_last(drafts: &mut Drafts) {
    let deletes =
        |step: &Step| matches!(&step.action, Action::DeleteObject { key, .. } if is_needed_while_enforced(key));
    let stops = |step: &Step| matches!(&step.action, Action::StopUnits { units } if *units == [POLICIES.into()]);
    put_after(drafts, deletes, stops);
}

/// Deletes dropped keys only after all units have started without them. If a unit does not start, the keys are still there.
fn delete_keys_last(drafts: &mut Drafts) {
    put_after(drafts, |step| step.id.as_str().ends_with(DROPPED_KEYS), |step| step.action.starts().is_some());
}

/// Encrypts all Secrets again only after every API server has started with the new key.
fn encrypt_secrets_last(drafts: &mut Drafts) {
    let encrypts = |step: &Step| matches!(step.action, Action::EncryptSecrets { .. });
    put_after(drafts, encrypts, |step| step.action.starts() == Some(APISERVER));
}

/// Removes replaced authorities from extensions of the API only after every API server has started without them. The hosts must
/// also have the present authorities by then, because API servers reload those of the front proxy without a restart.
fn forget_authorities_last(drafts: &mut Drafts) {
    let forgets = |step: &Step| matches!(step.action, Action::ForgetAuthorities { .. });
    let is_before =
        |step: &Step| step.action.starts() == Some(APISERVER) || matches!(step.action, Action::EstablishTrust { .. });
    put_after(drafts, forgets, is_before);
}

/// Replaces pods only after all controller managers have started with the trusted authorities, because the leader passes these on
/// to new pods. This order is needed only if the cluster has a separate file of trusted authorities: only a change of this list
/// replaces pods.
fn replace_pods_after_controllers(sides: Sides<'_>, drafts: &mut Drafts) {
    if sides.spec.trusted_file(Authority::Cluster).is_none() {
        return;
    }
    let makes_pods = |key: &str| key.split('/').next().is_some_and(is_workload);
    let replaces = |step: &Step| matches!(&step.action, Action::ApplyObject { key, .. } if makes_pods(key));
    put_after(drafts, replaces, |step| step.action.starts() == Some(CONTROLLER_MANAGER));
}

/// Cordons all nodes that leave the cluster before any node is drained. Otherwise evicted pods would go to a node that is
/// drained next. These cordons wait for no slot of a budget, since a drain that has a slot waits for all of them.
fn cordon_leaving_nodes_first(sides: Sides<'_>, drafts: &mut Drafts) {
    let is_cordon =
        |step: &Step| matches!(&step.action, Action::CordonNode { node } if sides.spec.retired.contains_key(node));
    for cordon in slots_where(drafts, is_cordon) {
        drafts.step_mut(cordon).disrupts.clear();
    }
    put_after(drafts, |step| matches!(step.action, Action::DrainNode { .. }), is_cordon);
}

/// Makes each step that matches `is_later` wait for all steps that match `is_earlier`.
fn put_after(drafts: &mut Drafts, is_later: impl Fn(&Step) -> bool, is_earlier: impl Fn(&Step) -> bool) {
    let (later, earlier) = (slots_where(drafts, is_later), slots_where(drafts, is_earlier));
    add_edges(drafts, later.iter().flat_map(|later| earlier.iter().map(|earlier| (*later, *earlier))));
}

pub(super) fn slots_where(drafts: &Drafts, is: impl Fn(&Step) -> bool) -> Vec<Slot> {
    drafts.slots().filter(|(_, step)| is(step)).map(|(slot, _)| slot).collect()
}

fn add_edges(drafts: &mut Drafts, edges: impl IntoIterator<Item = (Slot, Slot)>) {
    edges.into_iter().for_each(|(later, earlier)| drafts.order(later, earlier));
}

fn creates_trust(drafts: &Drafts, slot: Slot) -> bool {
    let step = drafts.step(slot);
    matches!(&step.action, Action::EstablishTrust { items } if items.iter().any(|item| item.from == TrustSource::Create))
}
