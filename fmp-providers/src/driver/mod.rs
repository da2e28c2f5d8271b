//! The driver carries out the executor's commands.
//!
//! The driver manages tasks, time and the journal's file, and decides nothing itself. The executor decides when each step begins,
//! the [`Judge`] decides whether the step is safe, and the provider makes the change. Read [`run`] first.

mod drive;
mod journal;
pub mod lease;
pub mod lease_host;
mod routes;
#[cfg(test)]
mod tests;

use std::{io, path::PathBuf, sync::Arc, time::Duration};

use fmp_core::observed::{Observation, Observed};
use fmp_exec::{
    Context, Judgement, Limits, Outcome, PlanError, Progress, Provider, Questions, absence, journal::Header,
    lease::Refused, merge,
};
use fmp_plan::{Plan, Step, step::Subject};
use tokio::sync::mpsc;

use self::lease::Hold;

/// Runs a plan.
///
/// Returns when every step has ended, or when a person has stopped the run. Running steps are tasks. Dropping the returned future
/// stops waiting for these tasks but does not stop their commands on the hosts.
///
/// # Errors
/// The steps of the plan don't fit together, or a subject has no provider or more than one. No step has begun.
pub async fn run(
    plan: &Plan,
    providers: &[Arc<dyn Provider>],
    cx: Context,
    judge: &dyn Judge,
    options: Options,
    sink: &mut (dyn FnMut(&Progress) + Send),
) -> Result<Report, DriveError> {
    let routes = routes::Routes::new(plan, providers)?;
    let drive = drive::Drive::new(plan, routes, cx, judge, options, sink)?;
    Ok(drive.finish().await)
}

/// Observes the cluster through all `providers` and merges their observations. The providers are asked one after another; each
/// provider asks all its hosts at once. `ask` must name every main.
pub async fn observe(providers: &[Arc<dyn Provider>], cx: &Context, ask: &Questions) -> Observed {
    observe_in_detail(providers, cx, ask).await.observed
}

/// Like [`observe`], and also returns the details that the providers know.
pub async fn observe_in_detail(providers: &[Arc<dyn Provider>], cx: &Context, ask: &Questions) -> Observation {
    let mut all = Observation::from(merge::nothing());
    for provider in providers {
        let seen = provider.observe_in_detail(cx, ask).await;
        (all.observed, all.details) = (merge(all.observed, seen.observed), all.details.merged(seen.details));
    }
    absence::weigh(&mut all, ask);
    all.observed = absence::infer(all.observed, ask);
    all
}

/// Decides whether a step is safe, with the observed facts that this decision needs.
pub trait Judge: Send + Sync {
    /// Returns the questions whose answers [`Judge::judge`] needs for `steps`. The driver observes these facts again before it
    /// asks for the judgement.
    fn questions(&self, steps: &[&Step]) -> Questions;

    /// Whether `step` may begin while the steps `in_flight` are running.
    fn judge(&self, observed: &Observed, step: &Step, in_flight: &[&Step]) -> Judgement;
}

/// The options of a run.
#[derive(Debug)]
pub struct Options {
    /// How many steps run at the same time, and how many times a failed step is tried again.
    pub limits: Limits,
    /// The path of the journal's file, and the header line that identifies this run in the journal. `None` for a run without a
    /// journal.
    pub journal: Option<(PathBuf, Header)>,
    /// Receives one message each time a person asks the run to stop.
    pub interrupts: mpsc::Receiver<()>,
    /// How long the run waits for running steps after a person has asked it to stop.
    pub patience: Duration,
    /// The run's lease. If the lease is lost, the run stops as if a person had asked for it. While the lease may have expired, no
    /// step begins.
    pub lease: Option<Hold>,
}

/// How long a run waits for running steps after the first request to stop. Most steps end within seconds. A person who asks a run
/// to stop does not want to wait for a machine to boot.
pub const PATIENCE: Duration = Duration::from_mins(1);

impl Options {
    /// Returns options with the default limits, without a journal and without a lease.
    pub fn new(interrupts: mpsc::Receiver<()>) -> Self {
        Self { limits: Limits::default(), journal: None, interrupts, patience: PATIENCE, lease: None }
    }
}

/// How a run ended.
#[derive(Debug)]
pub struct Report {
    /// The result of every step of the plan.
    pub outcome: Outcome,
    /// Why the journal is incomplete, or `None` if it is complete. An incomplete journal does not stop a run.
    pub journal: Option<io::Error>,
    /// Why the run has lost its lease, or `None` if it has not. After a loss another run may have begun.
    pub lease_lost: Option<Refused>,
    /// The duration of the run.
    pub took: Duration,
}

/// Why a run does not begin.
#[derive(Debug, thiserror::Error)]
pub enum DriveError {
    /// The steps of the plan don't fit together.
    #[error("the steps of the plan don't fit together")]
    Plan(#[from] PlanError),
    /// No provider can change this subject of the plan.
    #[error("no provider can change {}", name(.0))]
    NoProvider(Subject),
    /// More than one provider can change a subject of the plan.
    #[error("{claims} providers claim {}, but only one may manage it", name(.subject))]
    ManyProviders {
        /// The subject of the plan.
        subject: Subject,
        /// The number of providers that can change the subject.
        claims: usize,
    },
}

fn name(subject: &Subject) -> String {
    match subject {
        Subject::Machine(node) => format!("the machine {node}"),
        Subject::Host(node) => format!("the host {node}"),
        Subject::Cluster => "the cluster".to_owned(),
    }
}
