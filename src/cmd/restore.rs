//! `fmp restore`: asks for confirmation, and gives the mains the content of a backup.

use std::io::IsTerminal as _;

use fmp::{
    Cluster,
    restore::{Opened, Refusal},
};
use fmp_core::spec::Spec;
use miette::{IntoDiagnostic as _, miette};

use super::{Exit, cli::RestoreArgs, output};

/// `fmp restore`.
pub(crate) async fn run(cluster: &Cluster, args: &RestoreArgs) -> miette::Result<Exit> {
    let backup = fmp::restore::open(cluster, &args.backup, args.identity.as_deref()).await?;
    // The restore makes the same checks. They come first only to spare a person the question.
    if !args.yes
        && let Err(refusal) = fmp::restore::check(&backup).await?
    {
        return Ok(print_refusal(&refusal));
    }
    if !is_confirmed(cluster.spec(), &backup, args).await? {
        output::print_note("not confirmed: nothing was changed");
        return Ok(Exit::Error);
    }
    if let Err(refusal) = fmp::restore(&backup).await? {
        return Ok(print_refusal(&refusal));
    }
    output::print("the mains have the data of the backup; now run `fmp apply`, which starts the cluster with it\n");
    Ok(Exit::Success)
}

fn print_refusal(refusal: &Refusal) -> Exit {
    output::print_note(&refusal.to_string());
    if let Refusal::Blocked(plan) = refusal {
        output::print(&super::plan::text(plan));
    }
    Exit::Blocked
}

async fn is_confirmed(spec: &Spec, backup: &Opened<'_>, args: &RestoreArgs) -> miette::Result<bool> {
    let mains = spec.mains().map(|(main, _)| main.as_str()).collect::<Vec<_>>().join(", ");
    output::print(&format!(
        "{}\nA restore gives its state to {mains}. What was changed in the API after the backup is lost.\n",
        super::backup::origin(backup.description())
    ));
    if args.yes {
        return Ok(true);
    }
    if !std::io::stdin().is_terminal() {
        return Err(miette!(
            help = "run `fmp restore` in a terminal, or with `--yes` to restore without confirmation",
            "a restore needs a confirmation, and standard input is not a terminal"
        ));
    }
    // The answer is read in another thread, so that Ctrl-C works meanwhile.
    let answer = tokio::task::spawn_blocking(|| super::apply::read_confirmation("Restore this backup?"));
    answer.await.into_diagnostic()?
}
