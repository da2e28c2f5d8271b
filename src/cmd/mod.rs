//! The `fmp` program. Each command reads its arguments, calls the library and prints the result.

mod accept;
mod access;
mod apply;
mod backup;
mod bundle;
mod check;
mod ci;
pub(crate) mod cli;
mod doctor;
mod exit;
mod fault;
mod graph;
mod history;
mod import;
mod init;
mod machines;
pub(crate) mod output;
mod plan;
mod platform;
mod rehearse;
mod restore;
mod shell;
mod show;
mod signals;
mod status;
mod validate;

use cli::{BackupCommand, Cli, Command};
pub(crate) use exit::Exit;
use fmp::{Cluster, Files, observe::QuestionSet};
use signals::until_stopped;

/// Runs the command that was given.
pub(crate) async fn run(cli: Cli) -> miette::Result<Exit> {
    let mut files = Files::from(cli.paths.file);
    (files.lock, files.store) = (cli.paths.lock, cli.paths.store);
    let cluster = || Cluster::open(files.clone()).map(|cluster| cluster.on_message(output::print_message));
    let machines = || Cluster::open_machines(files.clone()).map(|cluster| cluster.on_message(output::print_message));
    fmp::backup::remove_abandoned();
    if cli.no_pager {
        output::pager::switch_off();
    }
    match cli.command {
        Command::Init(args) => init::run(&files, &args),
        Command::Check => check::run(&cluster()?).await,
        Command::Validate => validate::run(&files),
        Command::Plan(args) => match &args.against {
            Some(revision) => plan::against(&files, revision, &args),
            None => plan::run(&cluster()?, &args).await,
        },
        Command::Ci(args) => Box::pin(ci::run(&files, cluster, &args)).await,
        Command::Apply(args) => Box::pin(apply::run(&cluster()?, &args)).await,
        Command::Show(args) => show::run(&args),
        Command::Observe(args) => {
            output::print_json(&cluster()?.observe_and_plan(question_set(args.deep)).await?.0)?;
            Ok(Exit::Success)
        }
        Command::Status(args) => status::run(machines, &args).await,
        Command::Machines(args) => Box::pin(machines::run(&files, machines, &args)).await,
        Command::History(args) => history::run(&machines()?, &args).await,
        Command::Graph(args) if args.nodes => graph::nodes(&files, &args),
        Command::Graph(_) => graph::run(&cluster()?),
        Command::Kubeconfig(args) => access::kubeconfig(&machines()?, &args).await,
        Command::Credential => access::credential(&machines()?).await,
        Command::Kubectl(args) => access::kubectl(&machines()?, &args).await,
        Command::Backup(args) => match &args.command {
            None => until_stopped(backup::make(&machines()?, &args.to)).await,
            Some(BackupCommand::List) => until_stopped(backup::list(&machines()?)).await,
            Some(BackupCommand::Verify { backup, identity }) => {
                until_stopped(backup::verify(&cluster()?, backup, identity)).await
            }
        },
        Command::Destroy(args) => {
            fmp::destroy(files.clone(), &args.name, output::print_message).await?;
            Ok(Exit::Success)
        }
        Command::Doctor(args) => doctor::run(&cluster()?, &args).await,
        Command::Accept(args) => accept::run(&cluster()?, &args).await,
        Command::Rehearse(args) => rehearse::run(&cluster()?, &args).await,
        Command::Restore(args) => until_stopped(Box::pin(restore::run(&cluster()?, &args))).await,
        Command::Fault(args) => fault::run(&cluster()?, &args).await,
        Command::Completion(args) => Ok(shell::completion(&args)),
        Command::Version => Ok(shell::version()),
        Command::Man(args) => shell::man(&args),
        Command::Platform(command) => platform::run(command),
        Command::Bundle(command) => bundle::run(&files, command),
    }
}

/// The questions for commands with the flag `--deep`.
const fn question_set(deep: bool) -> QuestionSet {
    if deep { QuestionSet::Deep } else { QuestionSet::Plan }
}
