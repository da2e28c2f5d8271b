//! Finds resources that can't change now because a resource that they depend on can't.

use fmp_core::{
    graph::Handle,
    resource::{Resource, Scope},
};

use crate::{
    action::Action,
    diff::{self, Delta, HostView, Joining, Sides, Task},
};

/// Finds the blocked resource that holds up each resource, and remembers the answers.
pub(super) struct BlockerSearch<'a> {
    sides: Sides<'a>,
    deltas: &'a [Delta],
    joining: Vec<Joining>,
    results: Vec<SearchResult>,
    any_blocked: bool,
}

#[derive(Clone, Copy)]
enum SearchResult {
    NotAsked,
    Free,
    HeldUpBy(Handle),
}

impl<'a> BlockerSearch<'a> {
    pub(super) fn new(sides: Sides<'a>, deltas: &'a [Delta]) -> Self {
        let any_blocked = deltas.iter().any(Delta::holds_up_others);
        let joining = if any_blocked { Joining::all(sides) } else { Vec::new() };
        Self { sides, deltas, joining, results: vec![SearchResult::NotAsked; deltas.len()], any_blocked }
    }

    /// Returns the blocked resource that holds `handle` up: either `handle` itself or a resource that `handle` depends
    /// on.
    pub(super) fn blocker_of(&mut self, handle: Handle) -> Option<Handle> {
        if !self.any_blocked {
            return None;
        }
        match self.results[handle.index()] {
            SearchResult::Free => None,
            SearchResult::HeldUpBy(root) => Some(root),
            SearchResult::NotAsked => {
                let root = self.find_blocker(handle);
                self.results[handle.index()] = root.map_or(SearchResult::Free, SearchResult::HeldUpBy);
                root
            }
        }
    }

    /// Searches `handle` and the resources that it depends on. The graph has only about a dozen levels, so recursion is
    /// fine.
    fn find_blocker(&mut self, handle: Handle) -> Option<Handle> {
        match &self.deltas[handle.index()] {
            Delta::Blocked { .. } => Some(handle),
            // A removal does not depend on any other resource, so nothing can block it.
            delta if delta.only_removes() => None,
            Delta::InSync | Delta::Work(_) => {
                let dependencies = self.sides.desired.dependencies(handle);
                let is_start = self.only_starts_stopped_unit(handle);
                let is_needed = |dependency: &&Handle| !(is_start && self.is_usable(**dependency));
                let counting: Vec<Handle> = dependencies.iter().filter(is_needed).copied().collect();
                let blocker = counting.into_iter().find_map(|dependency| {
                    if self.deltas[dependency.index()].only_removes() {
                        Some(dependency)
                    } else {
                        self.blocker_of(dependency)
                    }
                });
                blocker.or_else(|| {
                    let mut earlier = self.members_that_join_before(handle);
                    earlier.extend(self.changing_binding(handle));
                    earlier.into_iter().find_map(|earlier| self.blocker_of(earlier))
                })
            }
        }
    }

    /// Whether the change only starts a unit that is down, while nothing that the unit reads changes. A boot would start the unit
    /// in the same way. So the start does not wait for the restart of another unit. That restart may itself wait for this start.
    fn only_starts_stopped_unit(&self, handle: Handle) -> bool {
        let task = self.deltas[handle.index()].work().map(|work| &work.task);
        let starts =
            matches!(task, Some(Task::Unit { action: Action::StartUnit { .. }, remove, .. }) if remove.is_empty());
        let is_unit = |dependency: Handle| matches!(self.sides.desired.resource(dependency), Resource::Unit(_));
        let needs_no_change = |dependency: &Handle| is_unit(*dependency) || self.is_usable(*dependency);
        starts && self.sides.desired.dependencies(handle).iter().all(needs_no_change)
    }

    /// Whether other resources can use `handle` as it is now.
    fn is_usable(&self, handle: Handle) -> bool {
        matches!(self.deltas[handle.index()], Delta::InSync) || self.is_running_unit(handle)
    }

    /// Whether `handle` is a unit that is known to run.
    fn is_running_unit(&self, handle: Handle) -> bool {
        let (Resource::Unit(unit), Scope::Node(node)) =
            (self.sides.desired.resource(handle), &self.sides.desired.id(handle).scope)
        else {
            return false;
        };
        let host = HostView::new(self.sides.observed, node);
        host.ask(|host| host.units.get(&*unit.name)).known().is_some_and(|unit| unit.active == "active")
    }

    /// The object that gives a certificate's new group its rights, if the object is not in sync. Without the object, people
    /// could not use the new certificate.
    fn changing_binding(&self, handle: Handle) -> Option<Handle> {
        let binding = diff::binding_before(self.sides.desired, self.deltas[handle.index()].work()?)?;
        (self.deltas[binding.index()] != Delta::InSync).then_some(binding)
    }

    /// The members that have to change before the member `handle` joins. If one of them is blocked, `handle` is blocked too.
    fn members_that_join_before(&self, handle: Handle) -> Vec<Handle> {
        let at = self.joining.iter().position(|joining| joining.member == handle).unwrap_or(0);
        self.joining[..at].iter().filter(|joining| joining.is_awaited).map(|joining| joining.member).collect()
    }
}
