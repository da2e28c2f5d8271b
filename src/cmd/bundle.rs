//! `fmp bundle`: builds, verifies and lists the programs and images that FMP installs.

use std::{os::unix::process::CommandExt as _, path::Path, process::Command};

use fmp::Files;
use fmp_bundle::{
    Manifest, Selection, Tools,
    lock::{self, SourceKind},
};
use fmp_core::{bundle::Lock, host_program, role, spec::Spec};
use miette::{IntoDiagnostic, WrapErr as _, miette};

use super::{
    Exit,
    cli::{BundleBuildArgs, BundleCommand},
    output::{self, transfers::Transfers},
};

/// `fmp bundle`.
pub(crate) fn run(files: &Files, command: BundleCommand) -> miette::Result<Exit> {
    match command {
        BundleCommand::Build(args) => build(files, &args),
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

fn build(files: &Files, args: &BundleBuildArgs) -> miette::Result<Exit> {
    let spec = spec_if_valid(files);
    if let Some(spec) = &spec {
        restart_with_proxy(spec)?;
    }
    let store = files.open_store()?;
    let lock_path = files.lock_path();
    let locked = if args.update { None } else { lock::read(&lock_path)? };
    let manifest = select(files, args, spec.as_ref(), locked.as_ref())?;
    let transfers = Transfers::default();
    let note = |progress| transfers.print_line(&format!("{progress}"));
    let tell = |transfer| transfers.update_bar(&transfer);
    let built = fmp_bundle::build_with(&store, &Tools::default(), &manifest, locked.as_ref(), &note, &tell)?;
    lock::write(&lock_path, &built)?;
    if manifest.outline().entry(host_program::NAME).is_some() && built.entry(host_program::NAME).is_none() {
        output::print_note(
            "fmp-host is left out: it is neither installed with FMP, nor can cargo build it here. Clusters work without it",
        );
    }
    output::print(&format!(
        "the bundle is complete: {} artifacts, listed in {}\n",
        built.entries().len(),
        lock_path.display()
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

/// Selects what to build, and reports what differs from the description.
fn select(
    files: &Files,
    args: &BundleBuildArgs,
    spec: Option<&Spec>,
    locked: Option<&Lock>,
) -> miette::Result<Manifest> {
    let manifest = bundle_description(files, args.manifest.as_deref(), spec)?;
    let prefer = args.from.iter().map(|kind| kind.parse()).collect::<Result<Vec<SourceKind>, _>>().into_diagnostic()?;
    let selection = Selection { prefer: &prefer, without: &args.without, locked };
    let needed = |manifest: &Manifest| match spec {
        _ if args.all => None,
        // If the description lacks something, everything is built, and `fmp plan` names what is missing.
        Some(spec) => role::used(spec, &manifest.outline()).ok(),
        None => Some(manifest.whole()),
    };
    let selected = manifest.select(&selection, &needed)?;
    for kept in &selected.kept {
        output::print_note(&format!("{kept}; `--update` takes the version of bundle.toml"));
    }
    if !selected.unneeded.is_empty() {
        let unneeded = selected.unneeded.join(", ");
        output::print_note(&format!("left out, since this cluster does not need it: {unneeded} (`--all` includes it)"));
    }
    for server in &selected.silent {
        output::print_note(&format!("{server} does not answer: its files are made from other sources where possible"));
    }
    Ok(selected.manifest)
}

/// `cluster.toml`, if there is one. A bundle can be built without it.
fn spec_if_valid(files: &Files) -> Option<Spec> {
    if !files.file.exists() {
        return None;
    }
    let spec = files.read_spec();
    if spec.is_err() {
        let file = files.file.display();
        output::print_note(&format!(
            "{file} has errors, so it is not known what the cluster needs: everything is built. `fmp plan` shows the errors"
        ));
    }
    spec.ok()
}

/// The description of the bundle: the file that was named, `bundle.toml` in the folder of `cluster.toml`, or the built-in one.
fn bundle_description(files: &Files, named: Option<&Path>, spec: Option<&Spec>) -> miette::Result<Manifest> {
    let own = files.file.with_file_name("bundle.toml");
    if let Some(path) = named.or_else(|| Some(own.as_path()).filter(|path| path.exists())) {
        return Ok(Manifest::read(path)?);
    }
    let shipped = Manifest::shipped();
    let Some(spec) = spec else { return Ok(shipped) };
    // The version of Kubernetes is in `cluster.toml`.
    Ok(shipped.for_kubernetes(spec.kubernetes)?)
}

fn verify(files: &Files) -> miette::Result<Exit> {
    let lock = files.read_lock()?;
    let damages = files.open_store()?.verify(&lock);
    if damages.is_empty() {
        output::print(&format!("all {} artifacts are complete and undamaged\n", lock.entries().len()));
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
    for entry in files.read_lock()?.entries() {
        output::print(&format!(
            "{} {} {} {} bytes, from {}\n",
            entry.name, entry.version, entry.digest, entry.size, entry.source
        ));
    }
    Ok(Exit::Success)
}
