//! Carries out plans: the executor as a state machine, and the traits of providers.
//!
//! This crate does no I/O and reads no clock: each event contains the time. Begin at [`executor`] for a single plan, or at
//! [`run`] for a whole `fmp apply`.

pub mod absence;
pub mod ask;
pub mod canary;
pub mod critical;
pub mod event;
pub mod executor;
pub mod failure;
pub mod journal;
pub mod judge;
pub mod lease;
pub mod limits;
pub mod merge;
pub mod outcome;
pub mod progress;
pub mod provider;
pub mod remainder;
pub mod run;
pub mod step_tracker;
mod structure;
pub mod time;

/// The kinds of actions, under their former path.
pub mod kind {
    pub use fmp_plan::ActionKind;
}

pub use critical::{CriticalPath, critical_path};
pub use event::{Command, Event, Judgement, StepAt};
pub use executor::Executor;
pub use failure::{Effect, Failure, FailureKind, FailureSummary, Retry};
pub use fmp_plan::ActionKind;
pub use limits::Limits;
pub use merge::merge;
pub use outcome::Outcome;
pub use progress::Progress;
#[allow(deprecated, reason = "the old name stays")]
pub use provider::Besides;
pub use provider::{Applied, Context, Environment, ExtraQuestions, Mismatch, Provider, Questions, Task, Watched};
pub use structure::PlanError;
pub use time::Millis;
