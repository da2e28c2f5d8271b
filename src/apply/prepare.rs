//! What `fmp apply` does for a [`Cluster`]: the checks before a person confirms the plan, and the run after that.

use std::fmt;

use fmp_core::{Finding, manifest::Unread, observed::Observation};
use fmp_exec::run::earlier::still_running;
use fmp_plan::{Plan, Standing, lint, upgrade::HopPlan};

use super::{ApplyError, Approval, Event, Options, Report, RunEnd, record, saved::plan_to_carry_out};
use crate::{Cluster, Connections, ErrorKind, Result, observe::QuestionSet, review::Reviewed, upgrade::Obstacles};

/// Why a plan is not carried out. Nothing was changed.
#[derive(Debug)]
#[non_exhaustive]
pub enum Refusal {
    /// The saved plan breaks these rules, which every plan of FMP keeps.
    Invalid(Vec<String>),
    /// New hosts do not meet their requirements, so an installation would fail half-way.
    Unfit(Vec<Finding>),
    /// The saved plan does not fit the files or the hosts any more, for these reasons.
    OutOfDate(Vec<String>),
    /// The plan begins an upgrade that would stop half-way.
    Upgrade(Obstacles),
    /// The cluster needs more than what was reviewed. These lines are the difference.
    Unreviewed(Vec<String>),
}

impl Refusal {
    /// The refusal of a plan that breaks a rule which every plan of FMP keeps. `None` for a valid plan.
    pub fn if_invalid(plan: &Plan) -> Option<Self> {
        let broken: Vec<String> = lint::lint(plan).iter().map(ToString::to_string).collect();
        (!broken.is_empty()).then_some(Self::Invalid(broken))
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (headline, reasons) = match self {
            Self::Unfit(findings) => return ApplyError::Unfit(findings.clone()).fmt(f),
            Self::Upgrade(obstacles) => return write!(f, "{obstacles}\nnothing was changed"),
            Self::Unreviewed(difference) => {
                writeln!(f, "the cluster needs more than what was reviewed: nothing was changed")?;
                difference.iter().try_for_each(|line| writeln!(f, "  {line}"))?;
                return write!(f, "`fmp plan` shows the whole plan; review it again");
            }
            Self::Invalid(rules) => {
                ("this plan is invalid and can't be carried out; it was edited, or not made by fmp:", rules)
            }
            Self::OutOfDate(reasons) => ("the plan is out of date: nothing was changed", reasons),
        };
        writeln!(f, "{headline}")?;
        reasons.iter().try_for_each(|reason| writeln!(f, "  {reason}"))?;
        write!(f, "make a new plan with `fmp plan --out`")
    }
}

impl std::error::Error for Refusal {}

impl From<Refusal> for crate::Error {
    fn from(refusal: Refusal) -> Self {
        ErrorKind::Refused.error(miette::Report::from_err(refusal))
    }
}

/// A plan that has passed all checks.
#[derive(Debug)]
pub struct Prepared<'a> {
    cluster: &'a Cluster,
    connections: &'a Connections,
    observed: Observation,
    planned: HopPlan,
    unread: Unread,
    /// Whether the run must end after this plan, because the plan was saved or the next one may begin a blocked upgrade.
    only_this_plan: bool,
    reviewed: Option<Reviewed>,
}

/// Observes the cluster, and makes a plan or checks the `saved` one. Changes nothing.
///
/// # Errors
/// The credentials can't be read, or no plan can be made.
///
/// # Example
/// ```
#[doc = in_folder!("new")]
/// use fmp::apply::{Event, Options, prepare};
///
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let saved = fmp::plans::read("plan.json".as_ref())?; // from `fmp plan --out`
/// // The first `?` is for errors, the second for a refusal.
/// let prepared = prepare(&cluster, Some(saved)).await??;
/// let options = Options::new(|event| {
///     if let Event::CarriedOut(plan) = event {
///         println!("{} steps are done", plan.outcome.done.len());
///     }
/// });
/// assert!(prepared.carry_out(options).await?.is_in_sync());
/// # Ok(()) }
/// ```
pub async fn prepare(cluster: &Cluster, saved: Option<Plan>) -> Result<Result<Prepared<'_>, Refusal>> {
    if let Some(refusal) = saved.as_ref().and_then(Refusal::if_invalid) {
        return Ok(Err(refusal));
    }
    cluster.check_credentials()?;
    let (observed, mut planned) = cluster.observe_and_plan(QuestionSet::Requirements).await?;
    if !planned.verdict.unfit.is_empty() {
        return Ok(Err(Refusal::Unfit(planned.verdict.unfit)));
    }
    for (node, command) in still_running(&observed) {
        cluster.note(&format!("waiting for {command} on {node}, which another run of fmp started"));
    }
    let only_this_plan = saved.is_some() || planned.verdict.upgrade.is_some();
    if let Some(saved) = saved {
        planned.plan = match plan_to_carry_out(cluster, saved, planned.plan, &observed) {
            Ok(plan) => plan,
            Err(reasons) => return Ok(Err(Refusal::OutOfDate(reasons))),
        };
    }
    if let Some(obstacles) = planned.verdict.upgrade.take_if(|obstacles| obstacles.stop_this_plan) {
        planned.verdict.warnings.iter().for_each(|warning| cluster.note(warning));
        return Ok(Err(Refusal::Upgrade(obstacles)));
    }
    let (connections, unread) = (cluster.connections()?, cluster.unread_files()?.clone());
    Ok(Ok(Prepared { cluster, connections, observed, planned, unread, only_this_plan, reviewed: None }))
}

impl Prepared<'_> {
    /// The plan that [`carry_out`](Self::carry_out) begins with.
    pub const fn plan(&self) -> &Plan {
        &self.planned.plan
    }

    /// The same plan with its verdict, and its place on the route of an upgrade.
    pub const fn hop(&self) -> &HopPlan {
        &self.planned
    }

    /// The observation from which the plan was made.
    pub const fn observed(&self) -> &Observation {
        &self.observed
    }

    /// Limits the run to what was reviewed. It then ends with [`ApplyError::Unreviewed`] before a later plan that does more.
    ///
    /// # Errors
    /// The inner error says that the first plan does more. The outer one says that no plan can be made for the comparison.
    pub fn within(self, reviewed: &Reviewed) -> Result<Result<Self, Refusal>> {
        let admitted = reviewed.admit(self.cluster, &self.observed, &self.planned)?;
        Ok(admitted.map(|reviewed| Self { reviewed: Some(reviewed), ..self }).map_err(Refusal::Unreviewed))
    }

    /// Carries out the plan, and the following plans as far as `options.approval` allows. Then records in the cluster which
    /// `cluster.toml` was applied. The options `first`, `unread` and `newer_files` are replaced by those of the cluster.
    ///
    /// # Errors
    /// Fails like [`apply`](super::apply()).
    pub async fn carry_out(self, options: Options<'_>) -> Result<Report, ApplyError> {
        let Self { cluster, connections, observed, planned: HopPlan { plan, .. }, unread, only_this_plan, reviewed } =
            self;
        if plan.standing() == Standing::InSync {
            record::in_sync(cluster, observed.observed).await;
            return Ok(Report { end: RunEnd::Planned(Standing::InSync), plan, last: None });
        }
        // If this fails, opening the journal fails too, and that error is reported.
        _ = options.journal.as_ref().and_then(|path| path.parent()).map(std::fs::create_dir_all);
        let (mut events, mut last_observed) = (options.events, None);
        let options = Options {
            first: Some((observed.observed, plan)),
            approval: if only_this_plan { Approval::FirstPlan } else { options.approval },
            unread,
            newer_files: Box::new(|_| None),
            // A simulated cluster does not change while the program waits.
            waits_for_api: options.waits_for_api && connections.world.is_none(),
            events: Box::new(|event| {
                if let Event::Finished(observed) = event {
                    last_observed = Some((*observed).clone());
                }
                events(event);
            }),
            cluster: Some(cluster),
            reviewed,
            ..options
        };
        let report = super::apply(&cluster.spec, &cluster.lock, &connections.providers, options).await?;
        if let Some(observed) = last_observed {
            record::after_run(cluster, &report, observed).await;
        }
        Ok(report)
    }
}
