//! `fmp ci`: the jobs of a pipeline that write to the code host.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use fmp::{
    Cluster, Files,
    pipeline::{CodeHost, Job, Progress},
    review::Saved,
};
use fmp_plan::Standing;

use super::{Exit, cli::ApplyArgs, output};

/// `fmp ci`.
#[derive(Debug, Args)]
pub(crate) struct CiArgs {
    /// The code host that runs the pipeline
    #[arg(value_enum)]
    host: Host,
    #[command(subcommand)]
    task: Task,
}

/// A code host.
#[derive(Debug, Clone, Copy, ValueEnum)]
pub(crate) enum Host {
    /// GitHub Actions, with the program gh
    Github,
    /// GitLab CI/CD, with the program glab
    Gitlab,
}

impl From<Host> for CodeHost {
    fn from(host: Host) -> Self {
        match host {
            Host::Github => Self::GitHub,
            Host::Gitlab => Self::GitLab,
        }
    }
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Show a plan as the one comment of a pull request. This reads no file of the cluster
    Comment {
        /// The output of `fmp plan --format markdown`. If it is missing or empty, the comment says that there is no plan
        #[arg(value_name = "PLAN")]
        markdown: PathBuf,
        /// The number of the pull request
        #[arg(long)]
        number: u64,
        /// The commit of its branch for which the plan was made
        #[arg(long)]
        commit: String,
    },
    /// Carry out what was reviewed in the merged pull requests, and report the result there
    Apply {
        /// Also allow the plan with this code, which a refusal or the issue about drift has shown
        #[arg(long, value_name = "CODE")]
        approve: Option<String>,
    },
    /// Keep an issue open while the cluster is not in sync. Exit code: as `fmp plan`
    Drift,
}

/// `fmp ci`.
pub(crate) async fn run(files: &Files, open: impl Fn() -> fmp::Result<Cluster>, args: &CiArgs) -> miette::Result<Exit> {
    let job = Job::new(args.host.into(), files)?;
    match &args.task {
        Task::Comment { markdown, number, commit } => {
            match job.show_plan(*number, commit, markdown)? {
                None => output::print(&format!("wrote the comment of pull request {number}\n")),
                Some(why) => output::print(&format!("the comment stays as it is: {why}\n")),
            }
            Ok(Exit::Success)
        }
        Task::Apply { approve } => Box::pin(apply(&job, &open()?, approve.as_deref())).await,
        Task::Drift => {
            let standing = job.report_drift(&open()?).await?;
            output::print(if standing == Standing::InSync { "in sync\n" } else { "not in sync: see the issue\n" });
            Ok(standing.into())
        }
    }
}

async fn apply(job: &Job, cluster: &Cluster, code: Option<&str>) -> miette::Result<Exit> {
    let Some(mut reviewed) = job.reviewed(cluster).await? else {
        output::print("a later commit was applied already: nothing to do\n");
        return Ok(Exit::Success);
    };
    code.filter(|code| !code.is_empty()).inspect(|code| reviewed.add_code(code));
    let args = ApplyArgs { plan: None, yes: true, json: false };
    let (saved, mut progress) = (Some(Saved::Reviewed(reviewed.clone())), Progress::NotBegun);
    let result = Box::pin(super::apply::run_with(cluster, saved, &args, || progress = Progress::Begun)).await;
    let exit = result.inspect_err(output::print_error).unwrap_or(Exit::Error);
    if exit == Exit::Success {
        job.report_success(cluster)?;
    } else {
        job.report_failure(cluster, &reviewed, progress).await?;
    }
    Ok(exit)
}
