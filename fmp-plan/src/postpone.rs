//! Lets a program of the control plane keep its present version for one more plan.
//!
//! A blocked unit would hold up everything that depends on it, and could not start if it is down. So the unit's file counts as in
//! sync instead. The unit is repaired like any other, and starts as its file says.

use fmp_core::{
    observed::Fact,
    resource::ResourceId,
    role::paths::{STORE, key, unit_file},
};

use crate::{
    action::Action,
    diff::{Delta, Sides, Task},
    plan::{Reason, Waiting},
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
        deltas[file.index()] = Delta::InSync;
        let what = sides.desired.id(file).to_string();
        waiting.push(Waiting { what, until: until.to_owned(), node: Some(main.clone()) });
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

/// Whether a unit has to restart because of its new program, or of its file `unit_file`, which names this program.
fn is_about_version(reason: &Reason, unit_file: &str) -> bool {
    let (Reason::InputChanges { path } | Reason::InputMissed { path }) = reason else { return false };
    path == unit_file || path.starts_with(STORE)
}
