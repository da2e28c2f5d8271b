//! The events that a run reports to the user and to its journal.

use fmp_plan::{StepId, step::Disruption};
use serde::{Deserialize, Serialize};

use crate::{ActionKind, FailureSummary, Millis, Mismatch};

/// An event of a run, with its time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The time of the event.
    pub at: Millis,
    /// The event itself.
    #[serde(flatten)]
    pub news: News,
}

/// An event of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", rename_all_fields = "kebab-case", tag = "event")]
pub enum News {
    /// The run starts.
    RunStarted {
        /// The number of steps in the plan.
        steps: usize,
    },
    /// A unit of disruption took a slot of its budget. Its node is about to be interrupted.
    SlotTaken {
        /// The unit of disruption.
        unit: Disruption,
    },
    /// A unit of disruption returned its slot, because its last step has finished or because it could not start safely.
    SlotReturned {
        /// The unit of disruption.
        unit: Disruption,
    },
    /// A step starts for the first time.
    StepStarted {
        /// The id of the step.
        step: StepId,
        /// The kind of the step's action.
        kind: ActionKind,
    },
    /// A step is unsafe now. Its safety will be checked again.
    StepPostponed {
        /// The id of the step.
        step: StepId,
        /// The condition that has to hold before the step can start.
        why: String,
        /// The time until the next check, in milliseconds.
        pause_ms: u64,
    },
    /// The change of a step was made, in this run or before. If the step has a `watch`, the run now waits for this check.
    StepApplied {
        /// The id of the step.
        step: StepId,
        /// The time since the step began, in milliseconds.
        millis: u64,
    },
    /// A step has finished, including the wait for its result.
    StepFinished {
        /// The id of the step.
        step: StepId,
        /// The kind of the step's action.
        kind: ActionKind,
        /// Whether the change had been made before this run.
        already_done: bool,
        /// The time since the step began, in milliseconds.
        millis: u64,
    },
    /// A step failed, or its result is not there yet. The step will be tried again.
    StepRetry {
        /// The id of the step.
        step: StepId,
        /// How many times the step was tried so far.
        tried: u32,
        /// The time until the next try, in milliseconds.
        pause_ms: u64,
        /// The failure of the last try.
        why: FailureSummary,
    },
    /// A step failed and will not be tried again.
    StepFailed {
        /// The id of the step.
        step: StepId,
        /// The kind of the step's action.
        kind: ActionKind,
        /// The time since the step began, in milliseconds.
        millis: u64,
        /// The last failure of the step.
        why: FailureSummary,
    },
    /// A step found a state that the plan did not expect. No further step starts.
    StepStale {
        /// The id of the step.
        step: StepId,
        /// The fact that differs.
        fact: Mismatch,
    },
    /// A person asked to stop the run. No further step starts.
    RunInterrupted {
        /// The number of steps that are still running.
        in_flight: usize,
    },
    /// The run is over. The numbers add up to the number of steps in the plan.
    RunFinished {
        /// The number of steps that were carried out.
        done: usize,
        /// The number of steps whose change had been made before.
        already_done: usize,
        /// The number of steps that failed.
        failed: usize,
        /// The number of steps that found a state which the plan did not expect.
        stale: usize,
        /// The number of steps that were not started.
        not_begun: usize,
        /// The number of steps whose commands may still run on hosts.
        in_flight: usize,
        /// The duration of the run in milliseconds.
        millis: u64,
    },
}
