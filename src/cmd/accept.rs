//! `fmp accept`: prints each check when it ends, and saves the report.

use std::{
    io::IsTerminal as _,
    path::{Path, PathBuf},
};

use clap::Args;
use fmp::{
    Cluster,
    accept::{self, Check, Options},
};
use miette::miette;

use super::{
    Exit,
    output::{self, wrapped},
    signals,
};

/// The largest number of details that are printed for one check.
const MAX_DETAILS: usize = 5;

/// `fmp accept`.
#[derive(Debug, Args)]
pub(crate) struct AcceptArgs {
    /// Also reboot a work node and a main, and cut each off from the others. Pods on these nodes are interrupted
    #[arg(long)]
    disrupt: bool,
    /// Do not ask for confirmation of `--disrupt`
    #[arg(short, long)]
    yes: bool,
    /// The file with the key that decrypts backups: an identity of age, or an SSH key
    #[arg(short, long, value_name = "KEY")]
    identity: Option<PathBuf>,
    /// Write the report to PATH.md and PATH.json
    #[arg(long, value_name = "PATH", default_value = "acceptance")]
    out: PathBuf,
}

/// `fmp accept`. The exit code is 1 if a check has failed.
pub(crate) async fn run(cluster: &Cluster, args: &AcceptArgs) -> miette::Result<Exit> {
    // The checks take minutes, so a wrong path has to show before them.
    if let Some(folder) = args.out.parent().filter(|folder| *folder != Path::new("") && !folder.is_dir()) {
        return Err(miette!("the folder {} for the report does not exist", folder.display()));
    }
    if args.disrupt && !args.yes && !confirm(cluster)? {
        output::print_note("not confirmed: nothing was changed");
        return Ok(Exit::Error);
    }
    let mut options = Options::default();
    (options.disrupt, options.identity) = (args.disrupt, args.identity.clone());
    let mut requests = signals::requests_to_stop();
    let report = tokio::select! {
        report = Box::pin(fmp::accept(cluster, &options, print_check)) => Some(report?),
        Some(()) = requests.recv() => None,
    };
    let Some(report) = report else {
        output::print_note("stopped as requested; cleaning up");
        signals::until_stopped(async { Ok(accept::clean_up(cluster).await?) }).await?;
        return Ok(Exit::Error);
    };
    output::print(&wrapped("", &format!("cluster {} is {}", report.cluster, report.verdict())));
    let [markdown, json] = ["md", "json"].map(|extension| args.out.with_added_extension(extension));
    report.save(&markdown, &json)?;
    output::print(&wrapped("", &format!("wrote {} and {}", markdown.display(), json.display())));
    Ok(Exit::success_if(report.accepted))
}

fn confirm(cluster: &Cluster) -> miette::Result<bool> {
    if !std::io::stdin().is_terminal() {
        let help = "run it in a terminal, or with `--yes`";
        return Err(miette!(help = help, "`--disrupt` needs a confirmation, and standard input is not a terminal"));
    }
    let what = format!(
        "A work node and a main of the cluster {} will be rebooted without a drain, and cut off for a few minutes. \
         Their pods are interrupted.",
        cluster.spec().name
    );
    super::apply::read_confirmation(&format!("{}Go on?", wrapped("", &what)))
}

fn print_check(Check { name, outcome, summary, details, .. }: &Check) {
    output::print(&wrapped(&format!("{:<10}{name:<14}", outcome.as_str()), summary));
    details.iter().take(MAX_DETAILS).for_each(|line| output::print(&wrapped("          - ", line)));
    if details.len() > MAX_DETAILS {
        output::print(&format!("          - and {} more\n", details.len() - MAX_DETAILS));
    }
}
