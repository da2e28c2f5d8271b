//! Holds files back as long as a running unit that reads them must not restart.
//!
//! A running unit starts again by itself after a crash or a power cut, and then reads the files that are on its host. If FMP
//! wrote a file while the unit's restart still waits, the unit could begin to use the file at an unplanned moment. After a power
//! failure, this would happen on all hosts at once. So the file waits together with its unit, and so does everything else that
//! reads the file.
//!
//! A new container runtime waits with the kubelet in the same way, since the drain belongs to the restart of the kubelet.
//!
//! Programs do not wait: each version has its own path, which only the file of a unit names. The files of a unit that
//! is down do not wait for that unit, since it should start with the wanted files.

use std::collections::BTreeMap;

use fmp_core::{
    graph::Handle,
    observed::Fact,
    resource::{Resource, ResourceId, Scope},
};

use super::blocked::BlockerSearch;
use crate::diff::{self, Delta, HostView, Sides};

/// The files that wait for a unit, each with the resource that blocks this unit. Without this map, the plan would report that the
/// unit and the file wait for each other.
pub(crate) type HeldFiles = BTreeMap<Handle, Handle>;

/// Blocks each file that has to wait for its unit, and adds it to `held_files`. A blocked file may hold up more units, so the
/// search repeats until no more files have to wait.
pub(crate) fn hold_back(sides: Sides<'_>, deltas: &mut [Delta], held_files: &mut HeldFiles) {
    if !deltas.iter().any(Delta::holds_up_others) {
        return;
    }
    let units = units_that_may_run(sides);
    loop {
        let mut held = Vec::new();
        let mut blocks = BlockerSearch::new(sides, deltas);
        for unit in &units {
            if let Some(blocker) = blocks.blocker_of(*unit) {
                let cause = held_files.get(&blocker).copied().unwrap_or(blocker);
                let taken_up =
                    |file: &Handle| deltas[file.index()].work().is_some() && diff::takes_up(sides, *unit, *file);
                held.extend(
                    sides.desired.dependencies(*unit).iter().copied().filter(taken_up).map(|file| (file, cause)),
                );
                held.extend(diff::runtime_behind_drain(sides, deltas, *unit).map(|runtime| (runtime, cause)));
            }
        }
        if held.is_empty() {
            return;
        }
        for (file, cause) in held {
            deltas[file.index()] = Delta::Blocked { until: format!("{} is settled", sides.desired.id(cause)) };
            held_files.insert(file, cause);
        }
    }
}

/// The units that run, or may run.
fn units_that_may_run(sides: Sides<'_>) -> Vec<Handle> {
    let runs = |(handle, id, resource): (Handle, &ResourceId, &Resource)| {
        let (Resource::Unit(unit), Scope::Node(node)) = (resource, &id.scope) else { return None };
        let host = HostView::new(sides.observed, node);
        let runs = match host.ask(|host| host.units.get(&*unit.name)) {
            Fact::Known(seen) => !seen.is_down(),
            Fact::Absent => false,
            Fact::Unknown(_) => true,
        };
        runs.then_some(handle)
    };
    sides.desired.iter().filter_map(runs).collect()
}
