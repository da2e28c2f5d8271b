//! Brings a cluster into sync: observes, plans, takes the lease and carries out the plan, until no change is left.
//!
//! For a [`Cluster`], begin at [`prepare()`]: it makes the checks of `fmp apply`. [`apply()`] needs no files, and trusts the
//! specification that it gets. Both connect the state machine of a run, `fmp_exec::run::Run`, with providers.

mod drive;
mod error;
mod interrupts;
mod options;
mod prepare;
mod process;
mod record;
mod saved;

use std::sync::Arc;

use drive::{Driver, TargetState};
pub use error::ApplyError;
use fmp_core::{
    Finding,
    bundle::Lock,
    check::{self, TrialResults, Trials},
    observed::Observed,
    spec::Spec,
};
#[doc(inline)]
pub use fmp_exec::{
    FailureSummary, Limits, Millis, Outcome, PlanError, Progress,
    lease::Refused,
    outcome::{FailedStep, FlightStage, InFlight, NotBegun, StaleStep, WhyNot},
    progress::News,
    run::{Approval, RoundResult, RunEnd, RunNews},
};
use fmp_exec::{
    Provider,
    lease::{
        LeaseRecord,
        client::{HolderState, LeaseClient},
    },
    run,
};
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub use fmp_plan::verdict::unfit;
use fmp_plan::{Plan, Planner, Standing};
use fmp_providers::driver::{self, lease::Lease};
#[doc(inline)]
pub use fmp_providers::driver::{DriveError, Report as PlanReport};
use interrupts::Interrupts;
pub use options::{Event, NewerFiles, Options};
pub use prepare::{Prepared, Refusal, prepare};

use crate::{Cluster, observe};

/// Brings the cluster of `spec` into sync. Holds the cluster's lease while it changes hosts.
///
/// Dropping the future does not undo or stop commands that already run on hosts.
///
/// # Errors
/// Fails if the last round did not start. The error says why, and this round changed nothing.
///
/// # Example
/// ```
#[doc = in_folder!("new")]
/// # let cluster = fmp::Cluster::open("cluster.toml")?;
/// # let (spec, lock, providers) = (cluster.spec(), cluster.lock(), &cluster.connections()?.providers);
/// let report = fmp::apply(spec, lock, providers, fmp::apply::Options::default()).await?;
/// assert!(report.is_in_sync());
/// # Ok(()) }
/// ```
pub async fn apply(
    spec: &Spec,
    lock: &Lock,
    providers: &[Arc<dyn Provider>],
    options: Options<'_>,
) -> Result<Report, ApplyError> {
    let Options { first, interrupts: mut requests, .. } = options;
    let interrupts = Interrupts::default();
    let mut options = Options { first: None, interrupts: Options::no_interrupts(), ..options };
    let questions = observe::questions(spec, lock).map_err(ApplyError::Questions)?;
    let planner = Planner::new(spec, lock).map_err(ApplyError::Questions)?;
    let target = TargetState { spec, planner: &planner, questions: &questions };
    let driver = Driver::new(target, providers, &interrupts, &mut options);
    tokio::select! {
        report = Box::pin(driver.run(first)) => report,
        () = interrupts.wait_for_request_between_plans(&mut requests) => Err(ApplyError::Stopped),
    }
}

/// How a run ended.
#[derive(Debug)]
pub struct Report {
    /// Why the run ended: [`RunEnd::Planned`] or [`RunEnd::CutShort`].
    pub end: RunEnd,
    /// The last plan that was made. After [`RunEnd::Planned`] it shows what is left.
    pub plan: Plan,
    /// How the last plan was carried out, if one was.
    pub last: Option<driver::Report>,
}

impl Report {
    /// Whether nothing is left to do.
    pub fn is_in_sync(&self) -> bool {
        self.end == RunEnd::Planned(Standing::InSync)
    }
}

/// The problems that only a trial on new hosts shows: connections that a firewall blocks, and security software that does not
/// let the hosts run FMP's programs. Nothing of the trial stays on the hosts.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub async fn try_out(spec: &Spec, observed: &Observed, providers: &[Arc<dyn Provider>]) -> Vec<Finding> {
    let trials = check::trials(spec, observed);
    if trials == Trials::default() {
        return Vec::new();
    }
    let mut results = TrialResults::default();
    for provider in providers {
        results.merge(provider.try_out(&trials).await);
    }
    results.findings(observed)
}

/// Takes the lease of an observed cluster, as [`apply`] does. If the lease belonged to a run whose process has died,
/// `took_over` is called.
///
/// # Errors
/// Fails if another run holds the lease, if too few mains answer, or if no provider can store the lease.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub async fn take_lease(
    spec: &Spec,
    observed: &Observed,
    providers: &[Arc<dyn Provider>],
    took_over: &mut (dyn FnMut(&LeaseRecord) + Send),
) -> Result<Lease, ApplyError> {
    let client = run::lease_for(spec, observed, process::record_of_this_process());
    begin_lease(client, providers, took_over).await?.map_err(ApplyError::Refused)
}

/// Takes the lease of a cluster, for work that changes hosts without a plan.
pub(crate) async fn lease_of(cluster: &Cluster, observed: &Observed) -> crate::Result<Lease> {
    let mut took_over = |holder: &LeaseRecord| cluster.note(&describe_takeover(holder));
    Ok(take_lease(&cluster.spec, observed, &cluster.connections()?.providers, &mut took_over).await?)
}

/// Says in one sentence that this run has taken the lease of a dead run.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub fn describe_takeover(LeaseRecord { holder, pid, epoch, .. }: &LeaseRecord) -> String {
    format!("the earlier run of {holder} (process {pid}, epoch {epoch}) has died; this run takes over")
}

async fn begin_lease(
    client: LeaseClient,
    providers: &[Arc<dyn Provider>],
    took_over: &mut (dyn FnMut(&LeaseRecord) + Send),
) -> Result<Result<Lease, Refused>, ApplyError> {
    let store = |main| {
        let store = providers.iter().find_map(|provider| provider.lease(main));
        store.map(|store| (main.clone(), store)).ok_or_else(|| ApplyError::NoLease(main.clone()))
    };
    let stores = client.mains().iter().map(store).collect::<Result<_, _>>()?;
    let mut find = |holder: &LeaseRecord| {
        if !process::is_dead(holder.pid, &holder.instance) {
            return HolderState::MayRun;
        }
        took_over(holder);
        HolderState::Ended
    };
    Ok(Lease::begin(stores, client, &mut find).await)
}
