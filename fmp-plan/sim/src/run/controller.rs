//! A controller: one simulated process of `fmp apply` while it carries out a plan.

use std::{collections::BTreeSet, sync::Arc};

use fmp_exec::{
    Context, Executor, StepAt, canary::Canary, lease::client::LeaseClient, run::Run, step_tracker::StepTracker,
};
use fmp_plan::{Plan, Step, plan::Waiting};

use super::Case;
use crate::world::Standing;

/// The number of a controller.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Who(pub u32);

/// A process that carries out a plan.
#[derive(Debug)]
pub(super) struct Controller {
    pub(super) process: Process,
    pub(super) plan: Arc<Plan>,
    /// The context of the plan's steps. If the controller takes the lease only later, the valid epoch is in `lease` and not
    /// here.
    pub(super) cx: Context,
    pub(super) executor: Executor,
    pub(super) canary: Canary,
    pub(super) lease: LeaseClient,
    /// Steps that wait until the controller has the lease.
    pub(super) steps_without_lease: BTreeSet<StepAt>,
    /// When the hosts were observed for the last judgement of a step's safety, in milliseconds since the world began.
    pub(super) seen_ms: u64,
    /// The cluster's working services at the observation of `seen_ms`.
    pub(super) seen: Standing,
    /// When the hosts were observed for the plan, in milliseconds since the world began.
    pub(super) planned_ms: u64,
    pub(super) steps: StepTracker,
    /// The time at which the executor has to be woken next. A new time replaces the earlier one.
    pub(super) wake: Option<u64>,
    /// The time until which a fault pauses the controller, in milliseconds since the world began.
    pub(super) paused_until: u64,
}

/// A process of `fmp apply`, from its first observation to its end.
#[derive(Debug, Clone)]
pub(super) struct Process {
    /// The state machine of the run. The program `fmp` uses the same one.
    pub(super) run: Run,
    pub(super) rounds: Rounds,
    /// The `cluster.toml` that the process has read.
    pub(super) case: Arc<Case>,
    /// The lease, if the process has it while it plans again.
    pub(super) lease: Option<LeaseClient>,
    /// The time in milliseconds that a person needs to confirm the first plan. `None`: no plan needs a confirmation.
    pub(super) confirms_after_ms: Option<u64>,
}

/// How many plans a process carries out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rounds {
    /// The process carries out one plan and ends before it observes again.
    One,
    /// The process plans again until no step is left that it can do, as `fmp apply --yes` does.
    All,
}

impl Controller {
    pub(super) fn step(&self, at: StepAt) -> &Step {
        &self.plan.steps[at.index()]
    }
}

/// How a round ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RoundEnd {
    /// The cluster is as wanted.
    InSync,
    /// Changes are left, but no step is possible. The list says what these changes wait for.
    Blocked(Vec<Waiting>),
    /// Another run has the lease, or too few mains answer. The text says which.
    Refused(String),
    /// A plan was carried out, completely or in part.
    Carried {
        /// Whether every step was done.
        complete: bool,
        /// The first few steps that failed or were stale, with the reasons.
        problems: Vec<String>,
    },
    /// The process died during the round.
    Died,
}
