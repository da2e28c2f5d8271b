//! Turns the change of each resource into one step, a part of a shared step, or several steps.

use std::{collections::BTreeSet, sync::Arc};

use fmp_core::{
    NodeName,
    graph::{Desired, Handle},
    paths::unit::KUBELET,
    resource::{Check, Resource, Scope},
    spec::Role,
};

use super::draft::{CERTIFICATES, DRAIN, Drafts, FILES, NODE_FILES, PACKAGES, STEP_AFTER_DRAIN, Slot, TRUST};
use crate::{
    action::{Action, Awaits, CertificateIssue, Evict, FileRemoval, FileWrite, PackagesFrom, TrustItem, UnitBefore},
    diff::{Delta, Extra, Installing, Pods, Sides, Task, Work},
    safety,
};

/// Makes the steps of all changing resources, in no order yet.
pub(super) fn drafts_of_changes(sides: Sides<'_>, deltas: &[Delta], changing: &[Handle]) -> Drafts {
    let mut drafts = Drafts::new(deltas.len());
    let separate_files = node_files(sides, deltas, changing);
    for handle in changing {
        let Some(work) = deltas[handle.index()].work() else { continue };
        let id = sides.desired.id(*handle);
        let place = match &id.scope {
            Scope::Cluster => add_cluster_step(&mut drafts, &id.to_string(), work),
            Scope::Node(node) => match &work.task {
                Task::Write(write) if separate_files.contains(handle) => {
                    Some(single_step(add_file(&mut drafts, node, NODE_FILES, write)))
                }
                Task::One(_)
                | Task::Write(_)
                | Task::Trust(_)
                | Task::Issue(_)
                | Task::Install(_)
                | Task::Unit { .. }
                | Task::Chain(_) => Some(add_node_steps(&mut drafts, sides.desired, *handle, node, work)),
            },
        };
        if let Some(place) = place {
            drafts.set_first_and_last_step(*handle, place);
        }
    }
    drafts
}

/// The files of mains that the step `node-files` writes, and not the step `files`.
///
/// Only the node's own units read these files, such as the kubelet. The files are written separately if the main's control plane
/// or etcd changes too, or if pods leave the node before the restart. The step then belongs to the restart that reads the files.
/// Otherwise a power cut between the two could start a kubelet that is newer than the apiservers of other mains, or start a new
/// kubelet while pods still run.
fn node_files(sides: Sides<'_>, deltas: &[Delta], changing: &[Handle]) -> BTreeSet<Handle> {
    let (mut mains_with_separate_files, mut restarts) = (BTreeSet::new(), BTreeSet::new());
    let (mut read_by_cluster, mut read_by_node) = (BTreeSet::new(), BTreeSet::new());
    for (handle, id, resource) in sides.desired.iter() {
        let (Resource::Unit(unit), Scope::Node(node)) = (resource, &id.scope) else { continue };
        if sides.spec.nodes.get(node).is_none_or(|node| node.role != Role::Main) {
            continue;
        }
        let reads = sides.desired.dependencies(handle).iter().copied();
        let changes = changing.binary_search(&handle).is_ok();
        if safety::is_of_node(&unit.name) {
            let task = deltas[handle.index()].work().map(|work| &work.task);
            if matches!(task, Some(Task::Unit { pods: Pods::Leave(_), .. })) {
                mains_with_separate_files.insert(node);
            }
            let restarts_it = deltas[handle.index()].work().is_some_and(|work| !work.disrupts.is_empty());
            if changes && restarts_it {
                restarts.insert(node);
                read_by_node.extend(reads);
            }
        } else {
            read_by_cluster.extend(reads);
            if changes {
                mains_with_separate_files.insert(node);
            }
        }
    }
    let is_written_separately = |handle: &Handle| match &sides.desired.id(*handle).scope {
        Scope::Node(node) => mains_with_separate_files.contains(node) && restarts.contains(node),
        Scope::Cluster => false,
    };
    read_by_node.difference(&read_by_cluster).copied().filter(is_written_separately).collect()
}

/// Makes the steps of a resource that belongs to no host. Each is one request to the API.
fn add_cluster_step(drafts: &mut Drafts, id: &str, work: &Work) -> Option<(Slot, Slot)> {
    match &work.task {
        Task::One(action) => Some(single_step(drafts.add(id, None, action.clone(), work))),
        Task::Chain(links) => Some(chain(drafts, id, None, links, work)),
        Task::Unit { .. } | Task::Write(_) | Task::Trust(_) | Task::Issue(_) | Task::Install(_) => None,
    }
}

/// Makes the steps of a difference that belongs to no wanted resource.
pub(super) fn add_extra_steps(drafts: &mut Drafts, extra: &Extra) {
    let Some(work) = extra.delta.work() else { return };
    match (&work.task, &extra.node) {
        (Task::Chain(links), Some(node)) => _ = chain(drafts, &extra.id, Some(node), links, work),
        (Task::One(action), node) => _ = drafts.add(&extra.id, node.as_ref(), action.clone(), work),
        _ => {}
    }
}

fn add_node_steps(
    drafts: &mut Drafts,
    desired: &Desired,
    handle: Handle,
    node: &NodeName,
    work: &Work,
) -> (Slot, Slot) {
    let id = || desired.id(handle).to_string();
    match &work.task {
        Task::One(action) => {
            let slot = drafts.add(&id(), Some(node), action.clone(), work);
            drafts.step_mut(slot).watch = check_after_action(node, action);
            single_step(slot)
        }
        Task::Chain(links) => chain(drafts, &id(), Some(node), links, work),
        Task::Unit { action, remove, pods } => {
            add_file_removals(drafts, node, remove);
            let add_unit_step = |drafts: &mut Drafts| {
                let slot = drafts.add(&id(), Some(node), action.clone(), work);
                drafts.step_mut(slot).watch = desired.resource(handle).unit().map(|unit| unit.ready.clone());
                slot
            };
            match pods {
                Pods::Stay => started_by_member(drafts, desired, handle, work)
                    .unwrap_or_else(|| single_step(add_unit_step(drafts))),
                Pods::Leave(evict) => add_steps_around_drain(drafts, &id(), node, *evict, work, add_unit_step),
            }
        }
        Task::Write(write) => single_step(add_file(drafts, node, FILES, write)),
        Task::Trust(item) => single_step(add_trust(drafts, node, item)),
        Task::Issue(issue) => single_step(add_certificate(drafts, node, issue)),
        Task::Install(installing) => single_step(add_package(drafts, node, installing)),
    }
}

const fn single_step(slot: Slot) -> (Slot, Slot) {
    (slot, slot)
}

fn chain(
    drafts: &mut Drafts,
    id: &str,
    node: Option<&NodeName>,
    links: &[(&'static str, Action)],
    work: &Work,
) -> (Slot, Slot) {
    let mut link = |(name, action): &(&'static str, Action)| {
        let slot = drafts.add(&format!("{id}/{name}"), node, action.clone(), work);
        drafts.step_mut(slot).watch = node.and_then(|node| check_after_action(node, action));
        slot
    };
    let slots: Vec<Slot> = links.iter().map(&mut link).collect();
    for pair in slots.windows(2) {
        drafts.order(pair[1], pair[0]);
    }
    let first = slots.first().copied().expect("a chain has at least one link");
    (first, slots.last().copied().unwrap_or(first))
}

/// Makes four steps: cordon `node`, drain its pods, carry out `inner_step`, and uncordon the node. So no pod that
/// matters is on the node during `inner_step`. Returns the first and the last step.
fn add_steps_around_drain(
    drafts: &mut Drafts,
    id: &str,
    node: &NodeName,
    evict: Evict,
    work: &Work,
    inner_step: impl FnOnce(&mut Drafts) -> Slot,
) -> (Slot, Slot) {
    let name = || node.clone();
    let around = |drafts: &mut Drafts, part, action| drafts.add(&format!("{id}/{part}"), Some(node), action, work);
    let cordon = around(drafts, "cordon", Action::CordonNode { node: name() });
    let drain = around(drafts, "drain", Action::DrainNode { node: name(), evict });
    let inner_step = inner_step(drafts);
    drafts.set_shared_step(node, DRAIN, drain);
    drafts.set_shared_step(node, STEP_AFTER_DRAIN, inner_step);
    let uncordon = around(drafts, "uncordon", Action::UncordonNode { node: name() });
    for (later, earlier) in [(drain, cordon), (inner_step, drain), (uncordon, inner_step)] {
        drafts.order(later, earlier);
    }
    (cordon, uncordon)
}

fn empty_write_action() -> Action {
    Action::WriteFiles { files: Vec::new(), remove: Vec::new() }
}

fn add_file_removals(drafts: &mut Drafts, node: &NodeName, removals: &[FileRemoval]) {
    if removals.is_empty() {
        return;
    }
    let slot = drafts.shared_step_or_new(node, FILES, empty_write_action);
    if let Action::WriteFiles { remove, .. } = &mut drafts.step_mut(slot).action {
        remove.extend(removals.iter().cloned());
    }
}

fn add_file(drafts: &mut Drafts, node: &NodeName, name: &'static str, write: &FileWrite) -> Slot {
    let slot = drafts.shared_step_or_new(node, name, empty_write_action);
    if let Action::WriteFiles { files, .. } = &mut drafts.step_mut(slot).action {
        files.push(write.clone());
    }
    slot
}

fn add_trust(drafts: &mut Drafts, node: &NodeName, item: &TrustItem) -> Slot {
    let slot = drafts.shared_step_or_new(node, TRUST, || Action::EstablishTrust { items: Vec::new() });
    if let Action::EstablishTrust { items } = &mut drafts.step_mut(slot).action {
        items.push(item.clone());
        // The cluster's id is written first. If a power cut interrupts the step, the id shows that the files which are
        // already there belong to FMP.
        items.sort_by_key(|item| item.what);
    }
    slot
}

fn add_certificate(drafts: &mut Drafts, node: &NodeName, issue: &CertificateIssue) -> Slot {
    let slot = drafts.shared_step_or_new(node, CERTIFICATES, || Action::IssueCertificates { certificates: Vec::new() });
    if let Action::IssueCertificates { certificates } = &mut drafts.step_mut(slot).action {
        certificates.push(issue.clone());
    }
    slot
}

/// Adds a package to the step that installs all packages of `node`. One step is enough, since a package manager does
/// only one thing at a time.
fn add_package(drafts: &mut Drafts, node: &NodeName, installing: &Installing) -> Slot {
    let Installing { system, package, files } = installing;
    let slot = drafts.shared_step_or_new(node, PACKAGES, || Action::InstallPackages {
        manager: system.manager,
        packages: Vec::new(),
        from: files.as_ref().map_or(PackagesFrom::Repository, |_| PackagesFrom::Bundle(Vec::new())),
    });
    if let Action::InstallPackages { packages, from, .. } = &mut drafts.step_mut(slot).action {
        // Two needs may be met by the same package.
        if !packages.contains(package) {
            packages.push(package.clone());
            packages.sort_by(|one, other| one.name.cmp(&other.name));
        }
        if let (PackagesFrom::Bundle(all), Some(files)) = (from, files) {
            all.extend(files.iter().cloned());
            all.sort();
            all.dedup();
        }
    }
    slot
}

/// If etcd does not run, the step that starts its member also starts its unit. Returns that step as the place of the
/// unit, which then needs no step of its own.
fn started_by_member(drafts: &Drafts, desired: &Desired, unit: Handle, work: &Work) -> Option<(Slot, Slot)> {
    let is_etcd = desired.resource(unit).unit().is_some_and(|unit| &*unit.name == safety::ETCD);
    let is_down = match &work.task {
        Task::Unit { action: Action::StartUnit { .. }, .. } => true,
        Task::Unit { action: Action::RestartUnit { before, .. }, .. } => *before == UnitBefore::Starting,
        Task::Unit { .. }
        | Task::One(_)
        | Task::Write(_)
        | Task::Trust(_)
        | Task::Issue(_)
        | Task::Install(_)
        | Task::Chain(_) => false,
    };
    let is_member = |handle: &&Handle| matches!(desired.resource(**handle), Resource::EtcdMember(_));
    let member = desired.dependencies(unit).iter().find(is_member).filter(|_| is_etcd && is_down)?;
    let place = drafts.first_and_last_step(*member)?;
    // The unit needs its own step if none of the member's steps starts a unit.
    drafts.steps_between(place).iter().any(|step| step.action.starts().is_some()).then_some((place.1, place.1))
}

/// The check that has to succeed after `action`, for an action that does not change a wanted unit.
fn check_after_action(node: &NodeName, action: &Action) -> Option<Check> {
    let node = || node.clone();
    match action.describe().awaits {
        Awaits::Machine => Some(Check::MachineUp { node: node() }),
        Awaits::Unit(unit) if matches!(action, Action::StartEtcdLearner { .. }) => {
            Some(Check::UnitActive { node: node(), unit: Arc::from(unit) })
        }
        // `Unit(ETCD)` occurs when the member of a leaving main is started again to restore the quorum.
        Awaits::Voter | Awaits::Unit(safety::ETCD) => Some(Check::EtcdHealthy { node: node() }),
        Awaits::Unit(KUBELET) => Some(Check::NodeReady { node: node() }),
        Awaits::Unit(unit) => Some(Check::UnitActive { node: node(), unit: Arc::from(unit) }),
        Awaits::Nothing => None,
    }
}
