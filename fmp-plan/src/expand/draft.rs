//! Collects the steps of a plan, and the order between them, while the plan is made.
//!
//! The module knows the position of each step, but nothing of kinds of resources. `place` decides how a change becomes
//! steps.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{NodeName, graph::Handle, role::paths::key};

use crate::{
    action::Action,
    diff::Work,
    safety,
    step::{Step, StepId, Subject},
};

/// The position of a step among the drafts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Slot(u32);

/// All steps of a plan, and the steps that each resource has become.
#[derive(Debug)]
pub(super) struct Drafts {
    steps: Vec<Step>,
    after: Vec<Vec<Slot>>,
    /// The first and last step of each changing resource, by the index of the resource.
    places: Vec<Option<(Slot, Slot)>>,
    /// The steps that many resources of a node share, by the node and the name of the step.
    shared: BTreeMap<(NodeName, &'static str), Slot>,
}

/// Names of steps that many resources of a node share.
pub(super) const TRUST: &str = "trust";
pub(super) const FILES: &str = "files";
pub(super) const NODE_FILES: &str = "node-files";
pub(super) const CERTIFICATES: &str = "certificates";
pub(super) const PACKAGES: &str = key::PACKAGES;
pub(super) const MACHINE: &str = "machine";
/// `DRAIN` is the step after which no pod is left on a node, and `STEP_AFTER_DRAIN` is the step for which the pods
/// leave.
pub(super) const DRAIN: &str = "drain";
pub(super) const STEP_AFTER_DRAIN: &str = "drained";

impl Drafts {
    /// Returns drafts without any step, for this number of resources.
    pub(super) fn new(resources: usize) -> Self {
        Self { steps: Vec::new(), after: Vec::new(), places: vec![None; resources], shared: BTreeMap::new() }
    }

    pub(super) fn first_and_last_step(&self, handle: Handle) -> Option<(Slot, Slot)> {
        self.places[handle.index()]
    }

    pub(super) fn set_first_and_last_step(&mut self, handle: Handle, place: (Slot, Slot)) {
        self.places[handle.index()] = Some(place);
    }

    pub(super) fn shared_step(&self, node: &NodeName, name: &'static str) -> Option<Slot> {
        self.shared.get(&(node.clone(), name)).copied()
    }

    pub(super) fn set_shared_step(&mut self, node: &NodeName, name: &'static str, slot: Slot) {
        self.shared.insert((node.clone(), name), slot);
    }

    pub(super) fn slots(&self) -> impl Iterator<Item = (Slot, &Step)> {
        (0..).map(Slot).zip(&self.steps)
    }

    pub(super) fn step(&self, slot: Slot) -> &Step {
        &self.steps[slot.0 as usize]
    }

    pub(super) fn step_mut(&mut self, slot: Slot) -> &mut Step {
        &mut self.steps[slot.0 as usize]
    }

    /// The steps from one position to another, both included.
    pub(super) fn steps_between(&self, (first, last): (Slot, Slot)) -> &[Step] {
        &self.steps[first.0 as usize..=last.0 as usize]
    }

    pub(super) fn order(&mut self, later: Slot, earlier: Slot) {
        if later != earlier {
            self.after[later.0 as usize].push(earlier);
        }
    }

    /// Whether `later` waits for `earlier`, directly or through other steps.
    pub(super) fn waits_for(&self, later: Slot, earlier: Slot) -> bool {
        let (mut found, mut next) = (BTreeSet::new(), vec![later]);
        while let Some(slot) = next.pop() {
            next.extend(self.after[slot.0 as usize].iter().filter(|before| found.insert(**before)));
        }
        found.contains(&earlier)
    }

    /// Adds a step that belongs to a single resource.
    pub(super) fn add(&mut self, id: &str, node: Option<&NodeName>, action: Action, work: &Work) -> Slot {
        let disrupts = match node {
            Some(node) if !work.disrupts.is_empty() => safety::disrupted(node, &action),
            Some(_) | None => BTreeSet::new(),
        };
        let slot = self.push(StepId::new(id), Subject::of(node, &action), action);
        self.step_mut(slot).disrupts = disrupts;
        if let (Action::CreateMachine { .. } | Action::ProvisionMachine { .. } | Action::StartMachine, Some(node)) =
            (&self.step(slot).action, node)
        {
            self.shared.insert((node.clone(), MACHINE), slot);
        }
        slot
    }

    /// Returns the step called `name` that many resources of `node` share. The first call adds the step, with the
    /// action `empty`, which does nothing yet.
    pub(super) fn shared_step_or_new(
        &mut self,
        node: &NodeName,
        name: &'static str,
        empty: impl FnOnce() -> Action,
    ) -> Slot {
        if let Some(slot) = self.shared_step(node, name) {
            return slot;
        }
        let id = StepId::new(format!("{node}/{name}"));
        let slot = self.push(id, Subject::Host(node.clone()), empty());
        self.shared.insert((node.clone(), name), slot);
        slot
    }

    /// Returns the steps sorted by id, each with the ids of the steps that come before.
    pub(super) fn finish(mut self) -> Vec<Step> {
        let ids: Vec<StepId> = self.steps.iter().map(|step| step.id.clone()).collect();
        for (step, mut after) in self.steps.iter_mut().zip(self.after) {
            after.sort_unstable();
            after.dedup();
            step.after = after.into_iter().map(|slot| ids[slot.0 as usize].clone()).collect();
            step.after.sort_unstable();
        }
        self.steps.sort_by(|a, b| a.id.cmp(&b.id));
        self.steps
    }

    fn push(&mut self, id: StepId, subject: Subject, action: Action) -> Slot {
        let slot = Slot(u32::try_from(self.steps.len()).expect("fewer than 2³² steps"));
        // The plan fills the reason in later, once it has all changes.
        let (unit, watch, reason) = (None, None, String::new());
        let step = Step { id, subject, action, after: Vec::new(), unit, disrupts: BTreeSet::new(), watch, reason };
        self.steps.push(step);
        self.after.push(Vec::new());
        slot
    }
}
