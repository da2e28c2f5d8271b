//! Builds the bundle of the built-in `bundle.toml` before the program `fmp` is compiled. `scripts/lib/bundle.sh` uses this
//! program.
//!
//! `build [--prepare COMMAND] LOCK STORE [SOURCE…] [without RELEASE…]` writes the file LOCK. The program prefers the named kinds
//! of sources (`url`, `go`, …). Without such a name, it downloads release files from the servers that answer. If a release has to
//! be built on this computer, the program first runs COMMAND with bash. COMMAND can install compilers.
//!
//! The version of Kubernetes is that in the environment variable `FMP_KUBERNETES`, or that of an existing LOCK, or the newest. A LOCK
//! of another version is replaced.

use std::{
    env,
    error::Error,
    io::{Write as _, stderr},
    iter::successors,
    path::Path,
    process::{Command, ExitCode},
};

use fmp_bundle::{
    Manifest, Selected, Selection, Store, Tools,
    lock::{self, SourceKind},
};
use fmp_core::{KubeVersion, host_program};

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
    let [lock_file, store, choice @ ..] = arguments else {
        return Err("usage: build [--prepare COMMAND] LOCK STORE [SOURCE…] [without RELEASE…]".into());
    };
    let (lock_file, store) = (Path::new(lock_file), Store::open(store)?);
    let locked = lock::read(lock_file)?;
    let named = env::var("FMP_KUBERNETES").ok().map(|version| version.parse()).transpose()?;
    let kubernetes = named.or_else(|| locked.as_ref()?.kubernetes()).unwrap_or(KubeVersion::NEWEST);
    let mut locked = locked.filter(|locked| locked.kubernetes() == Some(kubernetes));
    // `fmp-host` must be rebuilt when its sources change. The outline's entry has an invented digest, so no earlier build is
    // kept.
    if let (Some(locked), Some(entry)) = (&mut locked, Manifest::shipped().outline().entry(host_program::NAME)) {
        locked.insert(entry.clone());
    }
    let mut choice = choice.splitn(2, |word| word == "without");
    let prefer = choice.next().unwrap_or_default().iter().map(|kind| kind.parse());
    let prefer = prefer.collect::<Result<Vec<SourceKind>, _>>()?;
    let selection = Selection { prefer: &prefer, without: choice.next().unwrap_or_default(), locked: locked.as_ref() };
    let Selected { manifest, .. } =
        Manifest::shipped().for_kubernetes(kubernetes)?.select(&selection, &|manifest| Some(manifest.whole()))?;
    let is_built =
        manifest.outline().entries().any(|entry| !matches!(entry.source, SourceKind::Url | SourceKind::File));
    if let (true, Some(command)) = (is_built, prepare)
        && !Command::new("bash").args(["-c", command]).status()?.success()
    {
        return Err("the programs for building the bundle are missing".into());
    }
    let built = fmp_bundle::build(&store, &Tools::default(), &manifest, locked.as_ref(), &|progress| {
        tell(&progress.to_string());
    })?;
    lock::write(lock_file, &built)?;
    if manifest.outline().entry(host_program::NAME).is_some() && built.entry(host_program::NAME).is_none() {
        return Err("fmp-host can't be built; `cargo build --package fmp-host` says why".into());
    }
    Ok(())
}

/// Prints a line to the standard error. The build continues even if the standard error is closed.
fn tell(line: &str) {
    _ = writeln!(stderr(), "{line}");
}
