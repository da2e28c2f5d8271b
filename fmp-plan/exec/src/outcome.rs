//! The outcome of a run, which says for each step of the plan how it ended.

use fmp_core::NodeName;
use fmp_plan::{StepId, step::Budget};
use serde::{Deserialize, Serialize};

use crate::{FailureSummary, Mismatch};

/// The outcome of a run. Each list is sorted by id.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Outcome {
    /// The outcome of a run. Each step of the plan is in exactly one of the lists, which are sorted by id.
    pub done: Vec<StepId>,
    /// Steps whose change had been made before.
    pub already_done: Vec<StepId>,
    /// Steps that failed, also after retries.
    pub failed: Vec<FailedStep>,
    /// Steps that found a state which the plan did not expect. They changed nothing.
    pub stale: Vec<StaleStep>,
    /// Steps that were not started.
    pub not_begun: Vec<NotBegun>,
    /// Steps that were running when the run stopped. Their commands may still run on hosts.
    pub in_flight: Vec<InFlight>,
    /// Whether a person stopped the run.
    pub interrupted: bool,
}

impl Outcome {
    /// Returns whether every step was carried out, in this run or before.
    pub const fn complete(&self) -> bool {
        self.failed.is_empty() && self.stale.is_empty() && self.not_begun.is_empty() && self.in_flight.is_empty()
    }
}

/// A step that failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailedStep {
    /// The id of the step.
    pub step: StepId,
    /// The last failure of the step.
    pub why: FailureSummary,
}

/// A step that found a state which the plan did not expect.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StaleStep {
    /// The id of the step.
    pub step: StepId,
    /// The fact that differs.
    pub fact: Mismatch,
}

/// A step that was not started.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NotBegun {
    /// The id of the step.
    pub step: StepId,
    /// The reason why the step was not started.
    pub why: WhyNot,
}

/// The reason why a step was not started.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum WhyNot {
    /// The step, or its unit of disruption, needs this step, which failed or was not started itself.
    Needs(StepId),
    /// The budget allows no further node to be interrupted, since the work on other nodes did not finish.
    NoSlot {
        /// The budget that has no free slot.
        budget: Budget,
        /// The nodes that use all slots of the budget.
        held_by: Vec<NodeName>,
    },
    /// Another step found a state that the plan did not expect.
    Stale,
    /// A person stopped the run.
    Interrupted,
}

/// A step that was running when a person stopped the run without waiting.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InFlight {
    /// The id of the step.
    pub step: StepId,
    /// Whether the step was still making its change.
    pub stage: FlightStage,
}

/// The stage of a step that was running when the run stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FlightStage {
    /// The step was making its change, and may still be doing so.
    Applying,
    /// The step had made its change, but the run did not wait for the result.
    Watching,
}
