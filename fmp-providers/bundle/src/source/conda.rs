//! `conda`: takes programs from packages of conda-forge, which micromamba, mamba or conda downloads and verifies.
//!
//! Hosts get only the programs. So this source suits programs that need no library but glibc.

use std::{env, path::Path, process::Command, time::Duration};

use super::{Files, SourceError};
use crate::{manifest::Release, tool};

/// The programs that install such packages, the fastest first. They take the same arguments.
const INSTALLERS: [&str; 3] = ["micromamba", "mamba", "conda"];

/// The time limit for an installation. The packages of Kubernetes take this long at 1 Mbit/s.
const LIMIT: Duration = Duration::from_mins(30);

/// Returns the name of the installer that this computer has.
pub fn installer() -> Option<&'static str> {
    let path = env::var_os("PATH")?;
    INSTALLERS.into_iter().find(|name| env::split_paths(&path).any(|folder| folder.join(name).is_file()))
}

pub(super) fn make(release: &Release, packages: &[String], scratch: &Path) -> Result<Files, SourceError> {
    // The installers take a relative path for the name of an environment.
    let prefix = std::path::absolute(scratch.join("environment")).map_err(SourceError::file(scratch))?;
    let mut install = Command::new(installer().unwrap_or(INSTALLERS[0]));
    install.args(["create", "--yes", "--quiet", "--no-deps", "--override-channels", "--channel", "conda-forge"]);
    install.arg("--prefix").arg(&prefix).env("CONDA_SUBDIR", "linux-64");
    install.args(packages.iter().map(|package| format!("{package}=={}", release.version)));
    tool::run(&mut install, LIMIT)?;
    Ok(release.artifacts.iter().map(|name| (name.clone(), prefix.join("bin").join(name.as_str()))).collect())
}
