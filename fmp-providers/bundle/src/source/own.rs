//! `fmp`: a program that belongs to FMP itself and runs on hosts.
//!
//! The package of FMP installs it together with `fmp`. If it is not installed, it is built from the sources from which this `fmp` was
//! built, as in a checkout and after `cargo install`.

use std::{
    env, fs, io,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use super::{BuildContext, SourceError};
use crate::tool::{self, Watch};

/// The time limit for a build. It takes two minutes on two processors, most of it for cryptography and TLS.
const BUILD_LIMIT: Duration = Duration::from_mins(30);

/// The platform of all hosts.
const PLATFORM: &str = "x86_64-unknown-linux-gnu";

/// The folder of the sources, if they are on this computer.
const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");

/// Returns the path of the program `name`.
pub(super) fn make(context: BuildContext<'_>, name: &str) -> Result<PathBuf, SourceError> {
    match env::current_exe().ok().and_then(|program| installed(&program, name)) {
        Some(program) => Ok(program),
        None => build(context, Path::new(SOURCES), name),
    }
}

/// Returns the program that was installed together with the program `fmp`: in the same folder, or in `lib/fmp` next to that.
fn installed(fmp: &Path, name: &str) -> Option<PathBuf> {
    let folder = fmp.parent()?;
    let places = [folder.join(name), folder.join("../lib/fmp").join(name)];
    // Cargo puts programs for this computer next to each other too. They need the C library of this computer, and so don't run on
    // every host.
    places.into_iter().find(|place| fs::read(place).is_ok_and(|program| is_static(&program)))
}

/// Whether a program runs without any library: it names no loader
/// ([segment `PT_INTERP`](https://refspecs.linuxfoundation.org/elf/gabi4+/ch5.pheader.html)).
fn is_static(program: &[u8]) -> bool {
    let number = |at: usize, length: usize| {
        let bytes = program.get(at..at + length)?;
        Some(bytes.iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte)))
    };
    let segments = || {
        let (first, size, count) = (number(32, 8)?, number(54, 2)?, number(56, 2)?);
        (0..count).map(|at| number(first + at * size, 4)).collect::<Option<Vec<_>>>()
    };
    program.starts_with(b"\x7fELF\x02\x01") && segments().is_some_and(|kinds| !kinds.contains(&3))
}

/// Builds the program with cargo, which does nothing if it has built the same sources before.
///
/// The result depends only on the sources and the Rust toolchain: folders of this computer don't appear in it.
fn build(context: BuildContext<'_>, sources: &Path, name: &str) -> Result<PathBuf, SourceError> {
    let sources = sources.canonicalize().map_err(SourceError::file(sources))?;
    let folder = env::var_os("CARGO_TARGET_DIR").map_or_else(|| sources.join("target"), |folder| sources.join(folder));
    // In a folder of its own, the build does not wait for another one that builds `fmp`.
    let folder = folder.join("host");
    let mut flags = vec!["-Ctarget-feature=+crt-static".to_owned()];
    let home = env::home_dir().map(|home| home.join(".cargo"));
    let crates = env::var_os("CARGO_HOME").map(PathBuf::from).or(home);
    for (from, to) in [(Some(sources.clone()), "fmp"), (crates, "cargo")] {
        flags.extend(from.map(|from| format!("--remap-path-prefix={}={to}", from.display())));
    }
    let mut cargo = Command::new("cargo");
    cargo
        .current_dir(&sources)
        .args(["build", "--color=never", "--locked", "--profile", "host", "--target", PLATFORM, "--package", name])
        .arg("--target-dir")
        .arg(&folder)
        .env("CARGO_ENCODED_RUSTFLAGS", flags.join("\x1f"));
    let report = |count| (context.compiling)(format!("{name}: compiling crate {count}"));
    tool::run_watched(
        &mut cargo,
        BUILD_LIMIT,
        Watch::new(|line| line.trim_start().starts_with("Compiling "), &report),
    )?;
    let program = folder.join(PLATFORM).join("host").join(name);
    match program.try_exists() {
        Ok(true) => Ok(program),
        Ok(false) => Err(SourceError::file(&program)(io::ErrorKind::NotFound.into())),
        Err(error) => Err(SourceError::file(&program)(error)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The beginning of a program with one segment of this kind.
    fn program(kind: u8) -> Vec<u8> {
        let mut program = vec![0; 64 + 56];
        program[..6].copy_from_slice(b"\x7fELF\x02\x01");
        (program[32], program[54], program[56], program[64]) = (64, 56, 1, kind);
        program
    }

    #[test]
    fn an_installed_program_is_found_if_it_runs_on_every_host() {
        let folder = tempfile::tempdir().unwrap();
        let path = |name: &str| folder.path().join(name);
        fs::create_dir_all(path("bin")).unwrap();
        fs::create_dir_all(path("lib/fmp")).unwrap();
        assert_eq!(installed(&path("bin/fmp"), "fmp-host"), None);
        fs::write(path("bin/fmp-host"), program(3)).unwrap();
        assert_eq!(installed(&path("bin/fmp"), "fmp-host"), None, "it needs a loader");
        fs::write(path("lib/fmp/fmp-host"), program(1)).unwrap();
        assert_eq!(installed(&path("bin/fmp"), "fmp-host"), Some(path("bin/../lib/fmp/fmp-host")));
        fs::write(path("bin/fmp-host"), program(1)).unwrap();
        assert_eq!(installed(&path("bin/fmp"), "fmp-host"), Some(path("bin/fmp-host")));
        assert!(!is_static(b"#!/bin/sh\n") && !is_static(b"\x7fELF\x02\x01"));
    }
}
