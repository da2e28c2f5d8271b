//! Builds the bundle of the built-in `bundle.toml` before the program `fmp` is compiled. `scripts/lib/bundle.sh` uses this
//! program.
//!
//! `build [--prepare COMMAND] [--trial] LOCK STORE [SOURCE…] [without RELEASE…]` writes the file LOCK. The program prefers the named
//! kinds of sources (`url`, `go`, …). Without such a name, it downloads release files from the servers that answer. If a release has
//! to be built on this computer, the program first runs COMMAND with bash. COMMAND can install compilers.
//!
//! The version of Kubernetes is that in the environment variable `FMP_KUBERNETES`, or that of an existing LOCK, or the newest. A LOCK
//! of another version is replaced. `FMP_HOST_PROGRAM` can name an `fmp-host` that is built already.
//!
//! With `--trial`, what can't be downloaded comes from the sources `conda` and `quick`. "The newest" Kubernetes is then the newest
//! that needs no compiling.

use std::{
    env,
    error::Error,
    io::{Write as _, stderr},
    iter::successors,
    path::Path,
    process::{Command, ExitCode},
};

use fmp_bundle::{
    Manifest, Progress, Selection, Store, Tools,
    lock::{self, SourceKind},
};
use fmp_core::{KubeVersion, host_program};

const HOST_PROGRAM: &str = "FMP_HOST_PROGRAM";

fn main() -> ExitCode {
    let Err(error) = run(&env::args().skip(1).collect::<Vec<_>>()) else { return ExitCode::SUCCESS };
    let causes = successors(error.source(), |&cause| cause.source());
    tell(&causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}")));
    ExitCode::FAILURE
}

fn run(arguments: &[String]) -> Result<(), Box<dyn Error>> {
    let (prepare, arguments) = match arguments {
        [flag, command, rest @ ..] if flag == "--prepare" => (Some(command), rest),
        _ => (None, arguments),
    };
    let (description, arguments) = match arguments {
        [flag, rest @ ..] if flag == "--trial" => (for_trial(description()?), rest),
        _ => (description()?, arguments),
    };
    let [lock_file, store, choice @ ..] = arguments else {
        return Err("usage: build [--prepare COMMAND] [--trial] LOCK STORE [SOURCE…] [without RELEASE…]".into());
    };
    let (lock_file, store) = (Path::new(lock_file), Store::open(store)?);
    let locked = lock::read(lock_file)?;
    let named = env::var("FMP_KUBERNETES").ok().map(|version| version.parse()).transpose()?;
    let asked = named.or_else(|| locked.as_ref()?.kubernetes());
    let mut locked = locked.filter(|locked| locked.kubernetes() == asked);
    // `fmp-host` must be rebuilt when its sources change. The outline's entry has an invented digest, so no earlier build is
    // kept. A file must not differ from the lock, so it gets no entry.
    if let (Some(locked), Some(entry)) = (&mut locked, description.outline().entry(host_program::NAME)) {
        match env::var_os(HOST_PROGRAM) {
            Some(_) => locked.remove(host_program::NAME),
            None => locked.insert(entry.clone()),
        };
    }
    let mut choice = choice.splitn(2, |word| word == "without");
    let prefer = choice.next().unwrap_or_default().iter().map(|kind| kind.parse());
    let prefer = prefer.collect::<Result<Vec<SourceKind>, _>>()?;
    let selection = Selection { prefer: &prefer, without: choice.next().unwrap_or_default(), locked: locked.as_ref() };
    let manifest = select(&description, &selection, asked)?;
    let is_built =
        manifest.outline().entries().any(|entry| !matches!(entry.source, SourceKind::Url | SourceKind::File));
    if let (true, Some(command)) = (is_built, prepare)
        && !Command::new("bash").args(["-c", command]).status()?.success()
    {
        return Err("the programs for building the bundle are missing".into());
    }
    let (progress, compiling) = (|event: Progress| tell(&event.to_string()), |line: String| tell(&line));
    let built = fmp_bundle::build_verbosely(
        &store,
        &Tools::default(),
        &manifest,
        locked.as_ref(),
        &progress,
        &|_| {},
        &compiling,
    )?;
    lock::write(lock_file, &built)?;
    if manifest.outline().entry(host_program::NAME).is_some() && built.entry(host_program::NAME).is_none() {
        return Err("fmp-host can't be built; `cargo build --package fmp-host` says why".into());
    }
    Ok(())
}

fn description() -> Result<Manifest, Box<dyn Error>> {
    let Ok(program) = env::var(HOST_PROGRAM) else { return Ok(Manifest::shipped()) };
    let file = format!("\nfile.{} = {}\n", host_program::NAME, toml::Value::from(program));
    Ok(Manifest::parse(&Manifest::SHIPPED.replace("\nfmp = true\n", &file))?)
}

/// Prefers the sources that take the least time.
fn for_trial(description: Manifest) -> Manifest {
    let conda = fmp_bundle::conda_installer().map(|_| SourceKind::Conda);
    [Some(SourceKind::Quick), conda, Some(SourceKind::Url)]
        .into_iter()
        .flatten()
        .fold(description, Manifest::preferring)
}

/// Selects the releases for the version of Kubernetes that was `asked` for, or chooses a version.
fn select(
    description: &Manifest,
    selection: &Selection<'_>,
    asked: Option<KubeVersion>,
) -> Result<Manifest, Box<dyn Error>> {
    let with_version = |version| -> Result<Manifest, Box<dyn Error>> {
        Ok(description.clone().for_kubernetes(version)?.select(selection, &|all| Some(all.whole()))?.manifest)
    };
    let source = |manifest: &Manifest| manifest.outline().entry("kubelet").map(|entry| entry.source);
    let newest = KubeVersion::NEWEST;
    let wanted = with_version(asked.unwrap_or(newest))?;
    let is_avoidable = asked.is_none() && source(&wanted) == Some(SourceKind::Quick);
    let Some(version) = description.newest_kubernetes_from_conda().filter(|_| is_avoidable) else { return Ok(wanted) };
    let earlier = with_version(version)?;
    if source(&earlier) != Some(SourceKind::Conda) {
        tell(&format!("compiling Kubernetes {newest}; with micromamba or conda, {version} needs no compiling"));
        return Ok(wanted);
    }
    tell(&format!("Kubernetes {newest} can't be downloaded here: taking {version} from conda-forge"));
    tell(&format!("(with FMP_KUBERNETES={newest}, that version is compiled instead)"));
    Ok(earlier)
}

/// Prints a line to the standard error. The build continues even if the standard error is closed.
fn tell(line: &str) {
    _ = writeln!(stderr(), "{line}");
}
