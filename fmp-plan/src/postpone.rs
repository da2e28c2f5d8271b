//! Lets a program keep its present version for one more plan.
//!
//! A blocked unit would hold up everything that depends on it, and could not start if it is down. So the unit's file counts as in
//! sync instead. The unit is repaired like any other, and starts as its file says.

use fmp_core::{
    NodeName,
    graph::Handle,
    observed::Fact,
    resource::{Resource, ResourceId},
    role::paths::{
        BACKUP_SETTINGS, BUNDLE_LOCK, STORE, key,
        unit::{APISERVER, CONTAINERD, KUBELET},
        unit_file,
    },
};

use crate::{
    action::Action,
    diff::{Delta, HostView, Pods, Sides, Task, wanted_file},
    plan::{Reason, Verb, Waiting},
};

/// Keeps the file of `unit` as it is on all mains that have one. Returns these files as waiting changes.
pub(crate) fn keep_version(sides: Sides<'_>, deltas: &mut [Delta], unit: &str, until: &str) -> Vec<Waiting> {
    let path = unit_file(unit);
    let mut waiting = Vec::new();
    for (main, _) in sides.spec.mains() {
        let find = |key: String| sides.desired.find(&ResourceId::node(main, key));
        let (Some(file), Some(unit)) = (find(key::file(&path)), find(key::unit(unit))) else { continue };
        let text = match sides.observed.host(main).and_then(|host| host.files.get(&path)) {
            Some(Fact::Known(seen)) => seen.text.as_deref(),
            _ => None,
        };
        // A file that names no program of FMP can't start the present version.
        if deltas[file.index()].work().is_none() || !text.is_some_and(|text| text.contains(STORE)) {
            continue;
        }
        waiting.push(keep_file(sides, deltas, file, until));
        if let Delta::Work(work) = &mut deltas[unit.index()]
            && matches!(work.task, Task::Unit { action: Action::RestartUnit { .. }, .. })
        {
            work.why.retain(|reason| !is_about_version(reason, &path));
            if work.why.is_empty() {
                deltas[unit.index()] = Delta::InSync;
            }
        }
    }
    waiting
}

/// Keeps the files from which backups take their version, on each main whose apiserver keeps its version for now.
pub(crate) fn keep_version_of_backups(sides: Sides<'_>, deltas: &mut [Delta]) -> Vec<Waiting> {
    let (path, mut waiting) = (unit_file(APISERVER), Vec::new());
    for (main, _) in sides.spec.mains() {
        let find = |path: &str| sides.desired.find(&ResourceId::node(main, key::file(path)));
        let Some((unit, wanted)) = find(&path).zip(wanted_file(sides.desired, main, &path)) else { continue };
        let is_written = HostView::new(sides.observed, main).text(wanted) == Fact::Known(&*wanted.content.text);
        if is_written || deltas[unit.index()].work().is_some() {
            continue;
        }
        for file in [BACKUP_SETTINGS, BUNDLE_LOCK].into_iter().filter_map(find) {
            if deltas[file.index()].work().is_some_and(|work| work.verb == Verb::Update) {
                waiting.push(keep_file(sides, deltas, file, &format!("{} is settled", sides.desired.id(unit))));
            }
        }
    }
    waiting
}

/// Lets a file count as in sync, and returns it as a waiting change.
fn keep_file(sides: Sides<'_>, deltas: &mut [Delta], file: Handle, until: &str) -> Waiting {
    deltas[file.index()] = Delta::InSync;
    let id = sides.desired.id(file);
    Waiting { what: id.to_string(), until: until.to_owned(), node: id.scope.node().cloned() }
}

/// Starts a stopped containerd with its present files if its node has to be drained. The kubelet waits for the next plan. Returns
/// the files that stay as waiting changes.
///
/// Pods can't terminate without containerd, and containerd gets its new files only after the drain. In one plan, each would wait
/// for the other.
pub(crate) fn start_containerd_before_drain(sides: Sides<'_>, deltas: &mut [Delta]) -> Vec<Waiting> {
    const UNTIL: &str = "containerd runs, so that the node can be drained";
    let mut waiting = Vec::new();
    for node in sides.spec.nodes.keys() {
        let Some(files) = new_files_of_stopped_containerd(sides, deltas, node) else { continue };
        let Some(kubelet) = sides.desired.find(&ResourceId::node(node, key::unit(KUBELET))) else { continue };
        let task = deltas[kubelet.index()].work().map(|work| &work.task);
        if !matches!(task, Some(Task::Unit { pods: Pods::Leave(_), .. })) {
            continue;
        }
        deltas[kubelet.index()] = Delta::Blocked { until: UNTIL.to_owned() };
        waiting.extend(files.into_iter().map(|file| keep_file(sides, deltas, file, UNTIL)));
    }
    waiting
}

/// The changing files of a containerd that was stopped. Returns nothing if containerd has failed or lacks a file: it may need the
/// new files in order to start.
fn new_files_of_stopped_containerd(sides: Sides<'_>, deltas: &[Delta], node: &NodeName) -> Option<Vec<Handle>> {
    let host = sides.observed.host(node)?;
    host.units.get(CONTAINERD)?.known().filter(|seen| seen.active == "inactive")?;
    let unit = sides.desired.find(&ResourceId::node(node, key::unit(CONTAINERD)))?;
    deltas[unit.index()].work()?;
    let mut files = Vec::new();
    for handle in sides.desired.dependencies(unit) {
        if let (Resource::File(file), Some(_)) = (sides.desired.resource(*handle), deltas[handle.index()].work()) {
            let text = host.files.get(&*file.path)?.known()?.text.as_deref();
            // A unit file that names no program of FMP can't start containerd. So no file stays, and only the kubelet waits.
            if *file.path == unit_file(CONTAINERD) && text.is_some_and(|text| !text.contains(STORE)) {
                return Some(Vec::new());
            }
            files.push(*handle);
        }
    }
    (!files.is_empty()).then_some(files)
}

/// Whether a unit has to restart because of its new program, or of its file `unit_file`, which names this program.
fn is_about_version(reason: &Reason, unit_file: &str) -> bool {
    let (Reason::InputChanges { path } | Reason::InputMissed { path }) = reason else { return false };
    path == unit_file || path.starts_with(STORE)
}
