//! Plans and observations in files, and what a reviewer of a plan needs besides.

pub(crate) mod committed;
mod estimate;

use std::path::Path;

pub use committed::compare_with_file;
use fmp_core::{observed::Observation, tree::Tree};
use fmp_plan::{
    Plan, codec,
    plan::FORMAT,
    render::{self, TextContext, Timeline},
    upgrade::HopPlan,
    verdict::Verdict,
};
use fmp_providers::hosts::error_with_causes;
use miette::{IntoDiagnostic as _, WrapErr as _};

use crate::{
    Cluster, ErrorKind, Result,
    cluster::text,
    error::WithKind as _,
    replace::{PRIVATE_MODE, replace_file},
};

/// Reads a saved plan.
///
/// # Errors
/// The file can't be read, was changed after it was saved, or has an unknown format.
pub fn read(path: &Path) -> Result<Plan> {
    parse(path, &text::read(path).kind(ErrorKind::Input)?)
}

/// Reads a saved plan from the `text` of the file `path`.
pub(crate) fn parse(path: &Path, text: &str) -> Result<Plan> {
    let plan = codec::read(text).map_err(|error| miette::Report::msg(error_with_causes(&error)));
    plan.wrap_err_with(|| format!("{} can't be used", path.display())).kind(ErrorKind::Input)
}

/// The format in which the plans of a cluster are written, as `plan-format` in its `cluster.toml` says.
pub fn format(cluster: &Cluster) -> u32 {
    match cluster.spec.values.at(["cluster", "plan-format"]) {
        Some(Tree::Whole(format)) => u32::try_from(*format).unwrap_or(FORMAT),
        _ => FORMAT,
    }
}

/// Saves a plan, as `fmp plan --out` does. Only its owner may read the file.
///
/// # Errors
/// The file can't be written. An existing file then stays as it is.
///
/// # Example
/// ```
#[doc = in_folder!("leaving")]
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let (_, planned) = cluster.observe_and_plan(fmp::observe::QuestionSet::Plan).await?;
/// fmp::plans::save(&planned.plan, "plan.json".as_ref())?;
/// assert_eq!(fmp::plans::read("plan.json".as_ref())?.steps.len(), planned.plan.steps.len());
/// # Ok(()) }
/// ```
pub fn save(plan: &Plan, path: &Path) -> Result<()> {
    replace_file(path, Some(PRIVATE_MODE), |out| codec::write(plan, out)).kind(ErrorKind::Io)
}

/// Reads an observation that `fmp observe` has printed.
///
/// # Errors
/// The file can't be read or is no observation.
pub fn read_observation(path: &Path) -> Result<Observation> {
    let observed = text::read(path).kind(ErrorKind::Input)?.parse().into_diagnostic();
    let other = || format!("{} is not an observation as `fmp observe` prints it", path.display());
    observed.wrap_err_with(other).kind(ErrorKind::Input)
}

/// The complete plan as `fmp plan --out` saves it.
///
/// # Errors
/// The plan can't be written as JSON.
pub fn json(plan: &Plan) -> Result<String> {
    let mut json = Vec::new();
    codec::write(plan, &mut json).into_diagnostic()?;
    Ok(String::from_utf8(json).into_diagnostic()?)
}

/// What a reader should know besides the plan: how long it takes, and which consents it does not need. Blocks for up to three
/// seconds, because the time is estimated by a simulation.
pub fn context(cluster: &Cluster, observed: &Observation, plan: &Plan) -> TextContext {
    context_with_timeline(cluster, observed, plan).0
}

/// The plan as Markdown for a pull request, with its verdict, its [`context`] and a chart of what runs when.
///
/// # Example
/// ```
#[doc = in_folder!("leaving")]
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let (observed, planned) = cluster.observe_and_plan(fmp::observe::QuestionSet::Plan).await?;
/// let comment = fmp::plans::review(&cluster, &observed, &planned);
/// assert!(comment.contains("work-3"));
/// # Ok(()) }
/// ```
pub fn review(cluster: &Cluster, observed: &Observation, planned: &HopPlan) -> String {
    markdown_with_verdict(cluster, observed, &planned.plan, &planned.verdict)
}

/// Like [`review`], for a plan without its verdict. The verdict is made again.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub fn markdown(cluster: &Cluster, observed: &Observation, plan: &Plan) -> String {
    let verdict = cluster.plan_hop(observed).map(|planned| planned.verdict).unwrap_or_default();
    markdown_with_verdict(cluster, observed, plan, &verdict)
}

fn markdown_with_verdict(cluster: &Cluster, observed: &Observation, plan: &Plan, verdict: &Verdict) -> String {
    let (context, timeline) = context_with_timeline(cluster, observed, plan);
    render::markdown_with_verdict(plan, verdict, &context, &timeline)
}

pub(crate) fn context_with_timeline(cluster: &Cluster, observed: &Observation, plan: &Plan) -> (TextContext, Timeline) {
    let (times, timeline) = estimate::times(cluster, observed, plan).unzip();
    let unused_consents = cluster.spec.consents.difference(&plan.consents).cloned().collect();
    (TextContext { times, unused_consents }, timeline.unwrap_or_default())
}
