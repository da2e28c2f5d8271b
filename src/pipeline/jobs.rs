//! What the jobs of a pipeline tell people, and which reviews they believe.

use std::{collections::BTreeMap, path::Path};

use fmp_core::Digest;
use fmp_plan::{Standing, render};
use miette::miette;

use super::{CodeHost, api::Api};
use crate::{
    Cluster, Files, Result,
    cluster::{checkout::git, text},
    history,
    observe::QuestionSet,
    review::{Forecast, Reviewed},
};

const NO_PLAN: &str = "### No plan\n\nThe plan for the newest commit can't be made. The log of the job says why.\n";

/// A code host keeps an approval until the next commit, but a pipeline can run again for the same one.
const CHANGED: &str = "**The plan for this commit has changed**, for example because the target branch has moved. \
                       An approval may be older than this plan, so review it again.\n\n";

/// The beginning of a result after which the cluster may have a part of the changes.
const NOT_FINISHED: &str = "### Not finished";

/// How far a run has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Progress {
    /// It has changed nothing.
    NotBegun,
    /// It may have carried out steps.
    Begun,
}

/// A job of the pipeline for one cluster.
#[derive(Debug)]
pub struct Job {
    host: CodeHost,
    api: Api,
    /// Tells this cluster's comments from those of others in the repository.
    key: String,
}

impl Job {
    /// The job in which this program runs.
    ///
    /// # Errors
    /// The program does not run in a pipeline of this host, or the token does not work.
    pub fn new(host: CodeHost, files: &Files) -> Result<Self> {
        let key = Digest::of(files.file.as_os_str().as_encoded_bytes()).short();
        Ok(Self { host, api: Api::of_job(host)?, key })
    }

    /// The first line of a comment or an issue. Browsers do not show it.
    fn mark(&self, subject: &str) -> String {
        format!("<!-- fmp {subject} {} -->", self.key)
    }

    /// Shows the plan in the file `markdown` as the one comment of a pull request. Without a plan, the comment says so, and no longer
    /// allows anything. Returns why the comment stays as it is, if it does.
    ///
    /// # Errors
    /// The file is too large, or the code host refuses.
    pub fn show_plan(&self, number: u64, commit: &str, markdown: &Path) -> Result<Option<&'static str>> {
        let pull = self.api.pull(number)?;
        if pull.merged_at.is_some() {
            return Ok(Some("the pull request is merged, so a new plan would not be reviewed"));
        }
        if pull.commit != commit {
            return Ok(Some("the pull request has a newer commit"));
        }
        let plan = text::read(markdown).ok().filter(|plan| Reviewed::default().add_markdown(plan));
        let (plan, most) = (plan.as_deref().unwrap_or(NO_PLAN), self.host.max_bytes());
        if plan.len() > most {
            let help = format!("make it with `fmp plan --max-size {most}`");
            return Err(miette!(help = help, "{} is too large for a comment", markdown.display()).into());
        }
        let mark = self.mark("plan");
        let earlier = self.api.comment(number, &mark)?;
        let earlier = earlier.as_ref().and_then(|comment| comment.text.strip_prefix(&mark));
        self.api.write_comment(number, &mark, &plan_comment(commit, plan, earlier.unwrap_or_default()))?;
        Ok(None)
    }

    /// What was reviewed in the pull requests that were merged since the last run. A job may have failed or been left out, so there
    /// can be several. `None` if a later commit was applied already.
    ///
    /// # Errors
    /// The hosts can't be asked, or the code host refuses.
    pub async fn reviewed(&self, cluster: &Cluster) -> Result<Option<Reviewed>> {
        let Some(commits) = cluster.unapplied_commits(&history::observe(cluster).await?) else { return Ok(None) };
        let mut reviewed = Reviewed::default();
        for (number, merged_at) in self.merged_pulls(&commits)? {
            let comment = self.api.comment(number, &self.mark("plan"))?;
            let state = match comment {
                Some(comment) if comment.updated_at > merged_at => {
                    "its plan was edited after the merge, and does not count"
                }
                Some(comment) if reviewed.add_markdown(&comment.text) => "its plan was reviewed",
                _ => "it has no plan",
            };
            cluster.note(&format!("pull request {number}: {state}"));
        }
        Ok(Some(reviewed))
    }

    /// The numbers of the pull requests that have brought `commits` into this branch, with the times of their merges.
    fn merged_pulls(&self, commits: &[String]) -> Result<BTreeMap<u64, String>> {
        let (branch, mut merged) = (self.api.branch()?, BTreeMap::new());
        for commit in commits {
            let pulls = self.api.pulls_of(commit)?.into_iter().filter(|pull| pull.target == branch);
            merged.extend(pulls.filter_map(|pull| Some((pull.number, pull.merged_at?))));
        }
        Ok(merged)
    }

    /// Says in the pull request of this commit that the cluster is in sync.
    ///
    /// # Errors
    /// The code host refuses.
    pub fn report_success(&self, cluster: &Cluster) -> Result<()> {
        self.report(cluster, &format!("### Applied\n\nThe cluster `{}` is in sync.\n", cluster.spec.name))?;
        Ok(self.api.close_issue(&self.mark("drift"))?)
    }

    /// Says in the pull request of this commit what the cluster still needs, and what of it was not reviewed.
    ///
    /// # Errors
    /// No plan can be made, or the code host refuses.
    pub async fn report_failure(&self, cluster: &Cluster, reviewed: &Reviewed, progress: Progress) -> Result<()> {
        let forecast = observed_forecast(cluster).await?;
        let allowed = forecast.plans().iter().filter(|planned| planned.standing() == Standing::Steps);
        let excess = reviewed.excess(allowed.map(|planned| &planned.plan));
        let (unreviewed, blocked) = if progress == Progress::Begun || self.is_unfinished(cluster)? {
            let heading = |why: &str| format!("{NOT_FINISHED}: {why}\n\nA part of the changes may have been made.\n");
            (heading("the rest needs a review"), heading("the rest is blocked"))
        } else {
            let heading = |why: &str| format!("### Not applied: {why}\n");
            (heading("the cluster needs more than what was reviewed"), heading("the plan is blocked"))
        };
        let mut text = if !excess.is_empty() {
            let difference = render::code_block("diff", &excess, self.host.max_bytes() / 5);
            format!("{unreviewed}{difference}\n{}", self.how_to_approve(cluster, &forecast))
        } else if forecast.standing() == Standing::Blocked {
            format!("{blocked}\nRemove the cause below, then run the job again.\n\n")
        } else {
            format!("{NOT_FINISHED}\n\nThe log of the job says why. Run the job again, and it continues.\n\n")
        };
        text.push_str(&forecast.markdown(self.host.max_bytes() - text.len()));
        self.report(cluster, &text)
    }

    /// Whether an earlier run for this commit has ended half-way.
    fn is_unfinished(&self, cluster: &Cluster) -> Result<bool> {
        let mark = self.mark("result");
        let start = format!("{mark}\n\n{NOT_FINISHED}");
        for number in self.pulls_of_head(cluster)? {
            if self.api.comment(number, &mark)?.is_some_and(|comment| comment.text.starts_with(&start)) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn pulls_of_head(&self, cluster: &Cluster) -> Result<Vec<u64>> {
        let head = Vec::from_iter(git(cluster.folder(), &["rev-parse", "--verify", "HEAD"]));
        Ok(self.merged_pulls(&head)?.into_keys().collect())
    }

    fn report(&self, cluster: &Cluster, markdown: &str) -> Result<()> {
        let write = |number| self.api.write_comment(number, &self.mark("result"), markdown);
        Ok(self.pulls_of_head(cluster)?.into_iter().try_for_each(write)?)
    }

    /// Keeps one issue open while the cluster is not in sync, with its plan.
    ///
    /// # Errors
    /// No plan can be made, or the code host refuses.
    pub async fn report_drift(&self, cluster: &Cluster) -> Result<Standing> {
        let (forecast, mark) = (observed_forecast(cluster).await?, self.mark("drift"));
        let standing = forecast.plans()[0].standing();
        if standing == Standing::InSync {
            self.api.close_issue(&mark)?;
            return Ok(standing);
        }
        let mut text =
            if standing == Standing::Steps { self.how_to_approve(cluster, &forecast) } else { String::new() };
        text.push_str(&forecast.markdown(self.host.max_bytes() - text.len()));
        self.api.write_issue(&mark, &format!("The cluster {} is not in sync", cluster.spec.name), &text)?;
        Ok(standing)
    }

    /// A paragraph with the code of a forecast. The log gets it too, since a commit may have no pull request.
    fn how_to_approve(&self, cluster: &Cluster, forecast: &Forecast<'_>) -> String {
        let (name, code) = (&cluster.spec.name, forecast.code());
        let how = match self.host {
            CodeHost::GitHub => format!("run the workflow `fmp {name}` with the code `{code}`"),
            CodeHost::GitLab => format!("run a pipeline with the variable `FMP_APPROVE` set to `{code}`"),
        };
        cluster.note(&format!("{}\nto carry out exactly this, {how}", forecast.text(2)));
        format!("To carry out exactly the plan below, {how}.\n\n")
    }
}

/// The text of a plan's comment, which replaces `earlier`. A warning stays until the next commit, so that another run can't hide it.
fn plan_comment(commit: &str, plan: &str, earlier: &str) -> String {
    let first_line = format!("For commit `{commit}`.\n\n");
    // The last line has the effects of a plan.
    let has_changed = earlier.trim_start().strip_prefix(&first_line).is_some_and(|rest| {
        rest.starts_with(CHANGED) || rest.trim_end().lines().next_back() != plan.trim_end().lines().next_back()
    });
    let warning = if has_changed { CHANGED } else { "" };
    format!("{first_line}{warning}{plan}")
}

async fn observed_forecast(cluster: &Cluster) -> Result<Forecast<'_>> {
    cluster.check_credentials()?;
    let (observed, planned) = cluster.observe_and_plan(QuestionSet::Plan).await?;
    Ok(Forecast::new(cluster, observed, planned))
}
