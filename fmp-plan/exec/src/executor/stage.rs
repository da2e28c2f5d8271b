//! The state of each step and of each unit of disruption during a run.

use crate::{FailureSummary, Millis, Mismatch};

/// The state of one step.
#[derive(Debug, Default)]
pub(super) struct StepState {
    pub(super) stage: Stage,
    /// The work that is left when the step starts or is tried again.
    pub(super) work: Work,
    pub(super) began: Option<Millis>,
    /// How many times the step has failed.
    pub(super) tried: u32,
    /// How many times the step was judged unsafe.
    pub(super) judged: u32,
    /// The last failure of the step.
    pub(super) why: Option<Box<FailureSummary>>,
    /// The fact that makes the step stale.
    pub(super) fact: Option<Box<Mismatch>>,
}

impl StepState {
    /// Returns the milliseconds since the step began for the first time.
    pub(super) fn age(&self, now: Millis) -> u64 {
        self.began.map_or(0, |began| now.since(began))
    }
}

/// The stage of a step.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Stage {
    /// The step waits for other steps.
    #[default]
    Waiting,
    /// The step waits for a free place or slot.
    Ready,
    /// The safety of the step is being checked.
    Judging,
    /// The change of the step is being made.
    Applying,
    /// The change was made, and the step waits for its result.
    Watching,
    /// The step is tried again later.
    Paused,
    /// The step is finished.
    Done,
    /// The step is finished. Its change had been made before this run.
    AlreadyDone,
    /// The step failed and is not tried again.
    Failed,
    /// The step found a state that the plan did not expect.
    Stale,
    /// The step can't start, because it needs the step with this number, which has failed or can't start either.
    Blocked(u32),
}

/// The work that is left when a step starts or is tried again.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Work {
    /// Check the safety of the step if it interrupts something, make the change, and wait for the result.
    #[default]
    Apply,
    /// Only wait for the result, since the change was made.
    Watch {
        /// Whether the change had been made before this run.
        already_done: bool,
    },
}

/// The state of a unit of disruption.
#[derive(Debug)]
pub(super) struct Slot {
    /// Whether the unit has a slot of its budget.
    pub(super) held: bool,
    /// Whether one of the unit's steps has started a change or has failed.
    pub(super) touched: bool,
    /// The number of the unit's steps that are in flight.
    pub(super) busy: usize,
    /// The number of the unit's steps that are not finished.
    pub(super) left: usize,
}

impl Slot {
    /// Returns the state of a unit that has not started. `steps` is the number of its steps.
    pub(super) const fn new(steps: usize) -> Self {
        Self { held: false, touched: false, busy: 0, left: steps }
    }

    /// Returns whether the unit can return its slot, since none of its steps has changed anything or is in flight.
    pub(super) const fn is_idle_and_untouched(&self) -> bool {
        self.held && !self.touched && self.busy == 0
    }
}
