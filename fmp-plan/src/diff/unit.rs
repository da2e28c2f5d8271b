//! Compares units: whether each unit runs, has read the wanted files, and starts again after a reboot.

use std::{collections::BTreeSet, sync::Arc};

use fmp_core::{
    NodeName,
    graph::Handle,
    observed::{Fact, Stamp, UnitSeen},
    pod_room,
    resource::{Effect, Input, Resource, ResourceId, Scope, Unit},
    role::paths::{
        key,
        unit::{CONTAINERD, ENTRANCE, KUBELET, POLICIES, PROXY},
        unit_file,
    },
};
use similar::TextDiff;

use super::{Delta, HostView, Pods, Sides, Task, Work, wanted_file};
use crate::{
    action::{Action, FileRemoval, UnitBefore},
    fact::FactKey,
    plan::{Reason, Verb},
    safety,
};

/// Units with `Type=simple`: systemd calls them active as soon as their process exists.
const UNITS_OF_TYPE_SIMPLE: [&str; 5] =
    [ENTRANCE, "kube-controller-manager.service", "kube-proxy.service", "kube-scheduler.service", "kubelet.service"];

/// Units that write to their Node only when they start. The kubelet writes the labels for architecture and operating system,
/// and flanneld writes the address by which other nodes reach the pods.
const UNITS_THAT_WRITE_THEIR_NODE: [&str; 2] = ["flanneld.service", "kubelet.service"];

/// Compares a wanted unit with the observed one. `changed` are the resources that the unit depends on and that this plan
/// changes. With `is_new_runtime`, the unit restarts in any case.
pub(super) fn delta(host: &HostView<'_>, wanted: &Unit, changed: &[&Resource], is_new_runtime: bool) -> Delta {
    let unit = &wanted.name;
    let facts = host.premises(|| FactKey::Unit { node: host.name.clone(), unit: unit.clone() });
    let seen = match host.ask(|host| host.units.get(&**unit)) {
        Fact::Unknown(why) => return Delta::blocked(host.until_known(unit, &why)),
        Fact::Absent => return Delta::from(Work::new(Verb::Create, unit_task(start_action(unit), Vec::new()), facts)),
        Fact::Known(seen) => seen,
    };
    if is_masked(seen) && !is_path_changed(changed, &unit_file(unit)) {
        return Delta::blocked(format!("{} no longer masks {unit}: `systemctl unmask {unit}`", host.name));
    }
    let remove = drop_ins(unit, seen);
    let (effect, why) = match needed_effect(host, wanted, seen, changed, &remove) {
        (effect, _) if is_new_runtime && effect < Effect::Restart => (Effect::Restart, vec![Reason::NewRuntime]),
        needed => needed,
    };
    let diff = removed_text(host, &remove);
    if !is_serving(seen) {
        return Delta::from(work_on_inactive_unit(unit, seen, effect, remove, facts).with_diff(diff));
    }
    let why: Vec<Reason> = why.into_iter().chain(reasons_without_restart(unit, seen, changed)).collect();
    let unit = unit.clone();
    let (verb, action) = match effect {
        Effect::Restart => (Verb::Restart, Action::RestartUnit { unit, before: UnitBefore::Active }),
        Effect::Reload => (Verb::Update, Action::ReloadUnit { unit }),
        Effect::None if why.is_empty() => return Delta::InSync,
        Effect::None => (Verb::Update, Action::EnableUnit { unit }),
    };
    let disrupts = safety::disrupted(host.name, &action);
    let work = Work::new(verb, unit_task(action, remove), facts).with_reasons(why).with_disruptions(disrupts);
    Delta::from(work.with_diff(diff))
}

/// The text of the drop-ins that are removed, as a diff. So a person sees what is lost and can put it into the profile.
fn removed_text(host: &HostView<'_>, remove: &[FileRemoval]) -> Option<String> {
    let diff = |removal: &FileRemoval| {
        let text = host.ask(|host| host.files.get(&*removal.path)).known()?.text.as_deref()?;
        let diff = TextDiff::from_lines(text, "");
        Some(diff.unified_diff().header(&removal.path, "/dev/null").to_string())
    };
    let texts: String = remove.iter().filter_map(diff).collect();
    (!texts.is_empty()).then_some(texts)
}

/// Returns whether other programs may rely on the unit. A unit that reads its configuration again continues to serve.
fn is_serving(seen: &UnitSeen) -> bool {
    matches!(seen.active.as_str(), "active" | "reloading")
}

/// The work on a unit that does not run. Its step interrupts nothing, as long as the unit has not become active when the step
/// begins.
///
/// To start a unit that is already starting has no effect: a process that hangs during its start keeps the files that it has
/// read, so it needs a restart. Units in [`UNITS_OF_TYPE_SIMPLE`] don't hang during their start: between two attempts they have
/// no process.
fn work_on_inactive_unit(
    unit: &Arc<str>,
    seen: &UnitSeen,
    effect: Effect,
    remove: Vec<FileRemoval>,
    facts: Vec<FactKey>,
) -> Work {
    let hangs = !UNITS_OF_TYPE_SIMPLE.contains(&&**unit);
    let action = match (seen.active.as_str(), effect) {
        ("activating", Effect::Restart) if hangs => {
            Action::RestartUnit { unit: unit.clone(), before: UnitBefore::Starting }
        }
        _ => start_action(unit),
    };
    let why = [Reason::NotActive { state: seen.active.clone() }];
    Work::new(Verb::Update, unit_task(action, remove), facts).with_reasons(why)
}

fn start_action(unit: &Arc<str>) -> Action {
    Action::StartUnit { unit: unit.clone() }
}

const fn unit_task(action: Action, remove: Vec<FileRemoval>) -> Task {
    Task::Unit { action, remove, pods: Pods::Stay }
}

/// Plans the eviction of a node's pods if its kubelet restarts with another minor version, with less room for pods, or
/// with a new container runtime.
///
/// Kubernetes does not support such an upgrade while pods run on the node
/// (<https://kubernetes.io/releases/version-skew-policy/#kubelet-1>). And a kubelet ends pods that no longer fit without regard to their
/// disruption budgets.
pub(super) fn evict(sides: Sides<'_>, node: &NodeName, delta: &mut Delta, is_new_runtime: bool) {
    let Delta::Work(work) = &mut *delta else { return };
    let Task::Unit { action: Action::RestartUnit { unit, .. }, pods, .. } = &mut work.task else { return };
    if &**unit != "kubelet.service"
        || !(is_new_runtime || is_of_another_minor(sides, node) || has_less_room(sides, node))
    {
        return;
    }
    match &sides.observed.api {
        Fact::Known(api) if api.nodes.contains_key(node.as_str()) => {
            *pods = Pods::Leave(safety::evictable(sides.spec, node));
        }
        Fact::Known(_) | Fact::Absent => {}
        Fact::Unknown(why) => *delta = Delta::blocked(format!("the API answers, so that its pods can leave: {why}")),
    }
}

/// Returns whether the containerd of a node may be replaced by containerd 2. Hosts don't report its version, so it may be 1.7.
pub(super) fn gets_new_runtime(sides: Sides<'_>, node: &NodeName) -> bool {
    let is_replaced = || {
        let wanted =
            sides.desired.resource(sides.desired.find(&ResourceId::node(node, key::unit(CONTAINERD)))?).unit()?;
        let program = wanted.inputs.iter().find(|input| input.path.ends_with("/containerd"))?;
        if let Some(stamp) = stamp_of(sides, node, CONTAINERD) {
            return Some(!stamp.0.contains_key(&*program.path));
        }
        // Containers outlive their containerd. FMP writes its new unit only after the drain.
        match HostView::new(sides.observed, node).text(wanted_file(sides.desired, node, &unit_file(CONTAINERD))?) {
            Fact::Known(text) => Some(!text.contains(&*program.path)),
            Fact::Absent | Fact::Unknown(_) => Some(true),
        }
    };
    sides.release.has_containerd_2 && is_replaced() == Some(true)
}

/// If `unit` is a kubelet, returns the containerd that may restart only after the drain for this kubelet.
pub(crate) fn runtime_behind_drain(sides: Sides<'_>, deltas: &[Delta], unit: Handle) -> Option<Handle> {
    sides.desired.resource(unit).unit().filter(|unit| &*unit.name == KUBELET)?;
    let node = sides.desired.id(unit).scope.node()?;
    let runtime = sides.desired.find(&ResourceId::node(node, key::unit(CONTAINERD)))?;
    (deltas[runtime.index()].work()?.verb == Verb::Restart && gets_new_runtime(sides, node)).then_some(runtime)
}

fn stamp_of<'a>(sides: Sides<'a>, node: &NodeName, unit: &str) -> Option<&'a Stamp> {
    sides.observed.host(node)?.units.get(unit)?.known()?.stamp.as_ref()
}

/// Returns whether the running kubelet may have another minor version than the wanted one.
fn is_of_another_minor(sides: Sides<'_>, node: &NodeName) -> bool {
    let reported = sides.observed.api.known().and_then(|api| api.nodes.get(node.as_str()));
    let stamped = stamp_of(sides, node, KUBELET).and_then(|stamp| stamp.version_of("kubelet"));
    match stamped.or_else(|| safety::kubelet_version(&reported?.kubelet_version)) {
        Some(runs) => runs.minor != sides.spec.kubelet_version().minor,
        // No pod runs under a kubelet that has never reported.
        None => reported.is_none_or(|seen| !seen.kubelet_version.is_empty()),
    }
}

/// Returns whether the kubelet's new configuration may leave less room to pods than the present one.
fn has_less_room(sides: Sides<'_>, node: &NodeName) -> bool {
    let Some(spec) = sides.spec.nodes.get(node) else { return false };
    let path = format!("{}/config.yaml", sides.spec.profile_of(spec).settings.directories.kubelet);
    let Some(wanted) = wanted_file(sides.desired, node, &path) else { return false };
    match HostView::new(sides.observed, node).text(wanted) {
        Fact::Known(before) => *before != *wanted.content.text && pod_room::is_less(before, &wanted.content.text),
        Fact::Absent | Fact::Unknown(_) => !has_read(stamp_of(sides, node, KUBELET), &Resource::File(wanted.clone())),
    }
}

fn is_masked(seen: &UnitSeen) -> bool {
    seen.enabled.starts_with("masked")
}

/// Reasons to change a unit that runs with the wanted files: it is not enabled, or systemd has to reload it. The step that
/// writes the unit's file also lets systemd reload it.
fn reasons_without_restart(unit: &str, seen: &UnitSeen, changed: &[&Resource]) -> impl Iterator<Item = Reason> {
    let boot = (seen.enabled != "enabled").then(|| Reason::NotEnabled { state: seen.enabled.clone() });
    let is_outdated = seen.needs_reload && !is_path_changed(changed, &unit_file(unit));
    let stale = is_outdated.then_some(Reason::NotReloaded);
    boot.into_iter().chain(stale)
}

fn is_path_changed(changed: &[&Resource], path: &str) -> bool {
    changed.iter().any(|resource| file_paths(resource).contains(&Some(path)))
}

/// Returns whether a unit has to restart or reload for the content that this plan writes into `file`.
pub(crate) fn takes_up(sides: Sides<'_>, unit: Handle, file: Handle) -> bool {
    let (Resource::Unit(wanted), resource @ Resource::File(_)) =
        (sides.desired.resource(unit), sides.desired.resource(file))
    else {
        return false;
    };
    let Scope::Node(node) = &sides.desired.id(unit).scope else { return false };
    let host = HostView::new(sides.observed, node);
    let seen = host.ask(|host| host.units.get(&*wanted.name));
    let stamp = seen.known().and_then(|seen| seen.stamp.as_ref());
    !changed_input_reasons(wanted, stamp, &[resource]).is_empty()
}

/// The strongest effect that the unit needs (nothing, a reload or a restart), and the reasons.
fn needed_effect(
    host: &HostView<'_>,
    wanted: &Unit,
    seen: &UnitSeen,
    changed: &[&Resource],
    remove: &[FileRemoval],
) -> (Effect, Vec<Reason>) {
    let drop_in = |file: &FileRemoval| (Effect::Restart, Reason::DropIn { path: file.path.to_string() });
    let mut all: Vec<(Effect, Reason)> = remove.iter().map(drop_in).collect();
    all.extend(changed_input_reasons(wanted, seen.stamp.as_ref(), changed));
    if changed.iter().any(|input| matches!(input, Resource::NodeObject(_))) {
        match &*wanted.name {
            name if UNITS_THAT_WRITE_THEIR_NODE.contains(&name) => all.push((Effect::Restart, Reason::NodeDeleted)),
            POLICIES | PROXY => all.push((Effect::Restart, Reason::EtcdMayBeNew)),
            _ => {}
        }
    }
    match &seen.stamp {
        Some(stamp) => all.extend(stamp_differences(host, &wanted.inputs, stamp, changed)),
        // A timer starts no process that could record anything, so it has no inputs.
        None if wanted.inputs.is_empty() || is_about_to_read(seen) => {}
        None => all.push((Effect::Restart, Reason::InputsUnknown)),
    }
    let effect = all.iter().map(|(effect, _)| *effect).max().unwrap_or(Effect::None);
    (effect, all.into_iter().map(|(_, why)| why).collect())
}

/// Returns whether the unit's process has not started yet, so that it will read the present files. A unit records its files in
/// `ExecStartPre=`, before its process starts. If a run was interrupted just after it started the unit, the unit would be
/// active before the next run could restart it. The exception is a unit file that systemd has not reloaded: systemd starts the
/// old version of the unit, whatever the unit records.
fn is_about_to_read(seen: &UnitSeen) -> bool {
    seen.active == "activating" && seen.sub == "start-pre" && !seen.needs_reload
}

/// The inputs of the unit that this plan changes. A file whose wanted content the running process has already read does not
/// count.
fn changed_input_reasons(wanted: &Unit, stamp: Option<&Stamp>, changed: &[&Resource]) -> Vec<(Effect, Reason)> {
    let mut found = Vec::new();
    for resource in changed.iter().filter(|resource| !has_read(stamp, resource)) {
        for path in file_paths(resource).into_iter().flatten() {
            let input = wanted.inputs.iter().find(|input| *input.path == *path && input.effect > Effect::None);
            if let Some(input) = input {
                found.push((input.effect, Reason::InputChanges { path: path.to_owned() }));
            }
        }
    }
    found
}

/// Returns whether the running process has already read the content that the plan writes. This happens if the file was edited
/// after the start, or if only its mode differs. Such a file can be corrected at any time.
fn has_read(stamp: Option<&Stamp>, resource: &Resource) -> bool {
    let Resource::File(file) = resource else { return false };
    let read = stamp.and_then(|stamp| stamp.0.get(&*file.path));
    read.is_some_and(|read| *read == file.content.digest.to_string())
}

/// The differences between the files that the running process has read and the present files that this plan does not change.
fn stamp_differences(
    host: &HostView<'_>,
    inputs: &[Input],
    stamp: &Stamp,
    changed: &[&Resource],
) -> Vec<(Effect, Reason)> {
    let wanted: BTreeSet<&str> = inputs.iter().map(|input| &*input.path).collect();
    let read = |input: &Input| {
        let path = || input.path.to_string();
        match (stamp.0.get(&*input.path), present_stamp_value(host, &input.path)) {
            (None, _) => Some((input.effect, Reason::InputMissed { path: path() })),
            (Some(then), Some(now)) if *then != now => Some((input.effect, Reason::InputChanged { path: path() })),
            (Some(_), _) => None,
        }
    };
    let gone = |path: &String| (Effect::Restart, Reason::InputGone { path: path.clone() });
    let stays = |input: &&Input| input.effect > Effect::None && !is_path_changed(changed, &input.path);
    let left = stamp.0.keys().filter(|path| !wanted.contains(path.as_str()) && is_drop_in(path));
    inputs.iter().filter(stays).filter_map(read).chain(left.map(gone)).collect()
}

/// The value that a stamp would contain for the present file at this path.
fn present_stamp_value(host: &HostView<'_>, path: &str) -> Option<String> {
    host.ask(|host| host.files.get(path)).known().map(|seen| seen.as_stamped(path))
}

fn is_drop_in(path: &str) -> bool {
    path.contains(".service.d/")
}

/// The drop-ins of this unit. FMP never writes any, so all of them have to go. Drop-ins for all services (`service.d`) belong
/// to the operating system and stay.
fn drop_ins(unit: &str, seen: &UnitSeen) -> Vec<FileRemoval> {
    let folder = format!("/{unit}.d/");
    let own = seen.drop_ins.iter().filter(|(path, _)| path.contains(&folder));
    own.map(|(path, digest)| FileRemoval { path: path.as_str().into(), before: *digest }).collect()
}

/// The paths of a resource's files on its host.
fn file_paths(resource: &Resource) -> [Option<&str>; 2] {
    match resource {
        Resource::Artifact(artifact) => [Some(&artifact.path), None],
        Resource::File(file) => [Some(&file.path), None],
        Resource::Certificate(certificate) => [Some(&certificate.path), Some(&certificate.key_path)],
        Resource::Trust(trust) => [trust.what.public_path(), trust.what.private_path()],
        Resource::Machine
        | Resource::Unit(_)
        | Resource::EtcdMember(_)
        | Resource::Image(_)
        | Resource::NodeObject(_)
        | Resource::Object(_)
        | Resource::Volume(_)
        | Resource::Package(_) => [None, None],
    }
}

#[cfg(test)]
mod tests;
