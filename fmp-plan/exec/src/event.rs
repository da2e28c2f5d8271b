//! The events that go into the executor, and the commands that come out of it.

use crate::{Applied, FailureSummary, Millis, Mismatch, Outcome, Progress};

/// A step's position in the plan, whose steps are ordered by id.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StepAt(pub(crate) u32);

impl StepAt {
    /// The position as an index into `plan.steps`.
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// An event that the driver sends to the executor.
///
/// The executor ignores an event that the step does not wait for, since an answer may arrive too late.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    /// The run begins.
    Started,
    /// The result of [`Command::Judge`].
    Judged(StepAt, Judgement),
    /// The result of [`Command::Apply`].
    Applied(StepAt, Applied),
    /// The result of [`Command::Watch`].
    Watched(StepAt),
    /// A [`Command::Judge`], [`Command::Apply`] or [`Command::Watch`] has failed.
    Failed(StepAt, FailureSummary),
    /// The time of the last [`Command::Wake`] has come.
    Wake,
    /// A person asks to stop the run. After the first request no further step starts. After the second one the run also stops
    /// waiting for running steps.
    Interrupt,
}

/// The result of the safety check of a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Judgement {
    /// The step may be carried out now.
    Ready,
    /// The step has nothing left to do.
    AlreadyDone,
    /// The step would break something now. This text says what has to hold first. The step may become safe later.
    Unsafe(String),
    /// A fact that the plan depends on has changed, so the step must not be carried out.
    Stale(Mismatch),
}

/// A command from the executor to the driver. The driver carries out commands in their order, but their results may arrive in
/// any order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Command {
    /// Make a new observation and check with it whether the step is safe.
    Judge(StepAt),
    /// Make the change through the step's provider.
    Apply(StepAt),
    /// Wait through the step's provider for the state in the step's `watch`.
    Watch(StepAt),
    /// Send [`Event::Wake`] at this time. This command replaces an earlier `Wake`.
    Wake(Millis),
    /// Report progress to the user.
    Tell(Progress),
    /// The run is over. This is the last command.
    Finish(Outcome),
}
