//! Carries out the plan many times in a simulated copy of the cluster, while faults happen there.

use std::{ops::Range, sync::Arc, thread};

use fmp_core::observed::{Fact, Observed};
use fmp_plan::{Plan, Standing};
#[doc(inline)]
pub use fmp_sim::rehearsal::{Calm, Found, Report};
use fmp_sim::{Case, World, rehearsal, world::Pace};
use miette::{IntoDiagnostic as _, miette};

use crate::{Cluster, Error, ErrorKind, Result, error::WithKind as _, observe::QuestionSet};

/// The result of [`rehearse`].
#[derive(Debug)]
#[non_exhaustive]
pub struct Rehearsal {
    /// The plan of the cluster.
    pub plan: Plan,
    /// What happened in the simulated runs. `None` if the plan has no steps.
    pub report: Option<Report>,
}

/// Simulates one run for each seed. Equal seeds give equal faults. Changes nothing on any host. The simulation uses all processors
/// and blocks the calling thread.
///
/// # Errors
/// No plan can be made, or the simulator can't copy the cluster exactly.
///
/// # Example
/// ```
#[doc = in_folder!("leaving")]
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let report = fmp::rehearse(&cluster, 0..2).await?.report.expect("the plan has steps");
/// println!("{} of {} runs with faults ended in sync", report.converged, report.runs);
/// assert!(report.violations.is_empty());
/// # Ok(()) }
/// ```
pub async fn rehearse(cluster: &Cluster, seeds: Range<u64>) -> Result<Rehearsal> {
    cluster.check_credentials()?;
    let observed = cluster.observe(QuestionSet::Workloads).await?;
    let case =
        Case::new(cluster.spec.clone(), Arc::new(cluster.lock.clone())).into_diagnostic().kind(ErrorKind::Bundle)?;
    let case = Arc::new(case.keeping(cluster.unread_files()?.clone()).with_checkout(cluster.checkout(&observed)));
    let plan = case.plan_in_detail(&observed).map_err(|cause| Error::no_plan(&cause))?;
    if plan.standing() != Standing::Steps {
        return Ok(Rehearsal { plan, report: None });
    }
    let world = case.mirror_in_detail(&observed, Pace::Measured).into_diagnostic().kind(ErrorKind::Bundle)?;
    check_copy(&plan, &case, &world).kind(ErrorKind::Unsupported)?;
    let mut report = rehearse_in_parallel(&case, &world, &seeds)?;
    if let Some(why) = reason_for_unknown_pods(&observed) {
        cluster.note(&format!("the copy has no pods, since the pods of the cluster could not be listed: {why}"));
        (report.calm.pods, report.calm.budgets) = (None, None);
    }
    for node in observed.hosts.keys().filter(|node| observed.is_off(node)) {
        cluster.note(&format!("{node} is off, so its files are unknown: in the copy its disk is empty"));
    }
    Ok(Rehearsal { plan, report: Some(report) })
}

/// The reason why the cluster's pods are unknown. `None` if they are known, or if there is no API yet and so there are no pods.
fn reason_for_unknown_pods(observed: &Observed) -> Option<&str> {
    match &observed.api {
        Fact::Unknown(why) => Some(why),
        Fact::Known(api) => match &api.workloads {
            Some(Fact::Unknown(why)) => Some(why),
            Some(Fact::Known(_) | Fact::Absent) | None => None,
        },
        Fact::Absent => None,
    }
}

/// Refuses a simulated copy for which the planner would make another plan than for the cluster itself. A rehearsal in such a
/// copy would prove nothing about the cluster's plan.
fn check_copy(plan: &Plan, case: &Case, world: &World) -> miette::Result<()> {
    let theirs = rehearsal::plan(case, world).into_diagnostic()?;
    if theirs.steps == plan.steps {
        return Ok(());
    }
    let differs = |other: &Plan| plan.steps.iter().find(|step| !other.steps.contains(step)).map(|step| step.id.clone());
    let first = differs(&theirs)
        .or_else(|| theirs.steps.iter().find(|step| !plan.steps.contains(step)).map(|step| step.id.clone()));
    Err(miette!(
        help = "this is a bug in fmp's simulator: please report it with the output of `fmp observe`",
        "the simulated copy differs from the cluster: it would need another plan, first at {}",
        first.map_or_else(|| "the order of steps".to_owned(), |id| id.to_string())
    ))
}

/// Divides the runs among all processors.
fn rehearse_in_parallel(case: &Arc<Case>, world: &World, seeds: &Range<u64>) -> Result<Report> {
    let runs = seeds.end.saturating_sub(seeds.start);
    let parts = thread::available_parallelism().map_or(1, |parts| parts.get() as u64).min(runs.max(1));
    let ends: Vec<u64> = (0..=parts).map(|part| seeds.start + runs * part / parts).collect();
    let calm = &rehearsal::calm(case, world).into_diagnostic().kind(ErrorKind::Unsupported)?;
    let reports: Vec<Report> = thread::scope(|scope| {
        let play = |seeds: Range<u64>| scope.spawn(move || rehearsal::rehearse(case, world, calm, seeds));
        let parts: Vec<_> = ends.windows(2).map(|ends| play(ends[0]..ends[1])).collect();
        parts.into_iter().map(|part| part.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))).collect()
    });
    reports.into_iter().reduce(Report::and).ok_or_else(|| miette!("`--runs` must be at least 1")).kind(ErrorKind::Input)
}
