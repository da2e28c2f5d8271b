//! `fmp bundle`: builds, verifies and lists the programs and images that FMP installs.

use std::{os::unix::process::CommandExt as _, process::Command};

use fmp::{
    Files,
    build_bundle::{self, Event},
};
use fmp_bundle::Manifest;
use fmp_core::spec::Spec;
use miette::{IntoDiagnostic, WrapErr as _, miette};

use super::{
    Exit,
    cli::{BundleBuildArgs, BundleCommand},
    output::{self, transfers::Transfers},
};

/// `fmp bundle`.
pub(crate) fn run(files: &Files, command: BundleCommand) -> miette::Result<Exit> {
    match command {
        BundleCommand::Build(args) => build(files, args),
        BundleCommand::Verify => verify(files),
        BundleCommand::List => list(files),
        BundleCommand::Manifest => {
            output::print(Manifest::SHIPPED);
            Ok(Exit::Success)
        }
    }
}

/// The environment variables that show that the user has chosen a proxy, or none, for this computer.
const PROXY_VARIABLES: [&str; 6] = ["HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy"];

fn build(files: &Files, args: BundleBuildArgs) -> miette::Result<Exit> {
    if let Ok(spec) = files.read_spec_of_machines() {
        restart_with_proxy(&spec)?;
    }
    let mut options = build_bundle::Options::default();
    options.prefer = args.from.iter().map(|kind| kind.parse()).collect::<Result<_, _>>().into_diagnostic()?;
    (options.manifest, options.without) = (args.manifest, args.without);
    (options.update, options.all, options.upgrade_from) = (args.update, args.all, args.upgrade_from);
    let transfers = Transfers::default();
    let report = |event| match event {
        Event::Note(line) => output::print_note(&line),
        Event::Progress(progress) => transfers.print_line(&progress.to_string()),
        Event::Transfer(transfer) => transfers.update_bar(&transfer),
        Event::Compiling(line) => transfers.print_line(&line),
        _ => {}
    };
    let spec = build_bundle::read_spec(files, &options, &report)?.ok();
    // A bundle can be built without cluster.toml.
    if spec.is_none() && files.file.exists() {
        let file = files.file.display();
        output::print_note(&format!(
            "{file} has errors, so it is not known what the cluster needs: everything is built. `fmp plan` shows the errors"
        ));
    }
    let built = fmp::build_bundle(files, spec.as_ref(), &options, &report)?;
    output::print(&format!(
        "the bundle is complete: {} artifacts, listed in {}\n",
        built.all_entries().count(),
        files.lock_path().display()
    ));
    Ok(Exit::Success)
}

/// Replaces this process by the same command with the proxy of `cluster.toml` in its environment. So the programs that download
/// files (Go, apt and others) use the proxy too. Does nothing without a proxy, or if the environment already names one.
fn restart_with_proxy(spec: &Spec) -> miette::Result<()> {
    let environment = spec.proxy_environment();
    if environment.is_empty() || PROXY_VARIABLES.iter().any(|name| std::env::var_os(name).is_some()) {
        return Ok(());
    }
    let program = std::env::current_exe().into_diagnostic()?;
    let error = Command::new(program).args(std::env::args_os().skip(1)).envs(environment).exec();
    Err(error).into_diagnostic().wrap_err("fmp can't be started again with the proxy of cluster.toml")
}

fn verify(files: &Files) -> miette::Result<Exit> {
    let lock = files.read_lock()?;
    let damages = files.open_store()?.verify(&lock);
    if damages.is_empty() {
        output::print(&format!("all {} artifacts are complete and undamaged\n", lock.all_entries().count()));
        return Ok(Exit::Success);
    }
    for damage in &damages {
        output::print_note(&damage.to_string());
    }
    Err(miette!(
        help = "run `fmp bundle build`: it replaces them",
        "{} artifacts are missing or damaged",
        damages.len()
    ))
}

fn list(files: &Files) -> miette::Result<Exit> {
    for entry in files.read_lock()?.all_entries() {
        output::print(&format!(
            "{} {} {} {} bytes, from {}\n",
            entry.name, entry.version, entry.digest, entry.size, entry.source
        ));
    }
    Ok(Exit::Success)
}
