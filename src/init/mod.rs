//! Writes a first `cluster.toml`, and a JSON schema with which editors check it.

mod hypervisors;
mod platform;

use std::{
    fs::{self, OpenOptions},
    io::{ErrorKind, Write as _},
    path::{Path, PathBuf},
};

use fmp_bundle::Manifest;
use fmp_core::{
    KubeVersion,
    bundle::Lock,
    network_policies::{KERNEL_MODULE, PROGRAM as POLICY_PROGRAM},
    platform::DESCRIPTION,
    spec::Environment,
};
use miette::{IntoDiagnostic, WrapErr};

pub use self::hypervisors::HypervisorKind;
use self::platform::Archive;
use crate::{Files, Result, error::WithKind as _, replace::replace_file};

const LOCAL: &str = include_str!("templates/local.toml");
const SIM: &str = include_str!("templates/sim.toml");
const SSH: &str = include_str!("templates/ssh.toml");

/// The version of Kubernetes in these texts. It is the newest that the platform allows.
const FOR_PLATFORM: KubeVersion = KubeVersion { minor: 29, patch: 15 };

/// The schema is part of the program, so editors need no network.
const SCHEMA: &str = include_str!("cluster.schema.json");
const SCHEMA_NAME: &str = "cluster.schema.json";

/// A line that the schema of every version of FMP contains. It distinguishes an older schema from other files.
const SCHEMA_TITLE: &str = "\"title\": \"cluster.toml of FMP\"";

/// What the cluster is for. This decides the requirements for its hosts and the version of Kubernetes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Purpose {
    /// Any applications.
    General,
    /// The Foresight Mobile Platform.
    Platform,
}

/// What [`init`] did with the schema.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Schema {
    /// It was written to this file.
    Written(PathBuf),
    /// It was there already.
    Current,
    /// This file has its name and is no schema of FMP. It was not changed.
    Foreign(PathBuf),
}

/// Writes a first `cluster.toml` with seven nodes, and the schema beside it. A file for the platform names the archive in the
/// folder `platform` beside it, if there is one.
///
/// # Errors
/// `cluster.toml` exists already, or a file can't be written.
///
/// # Example
/// ```
#[doc = in_folder!()]
/// use fmp::{Cluster, Files, core::spec::Environment, init::Purpose};
///
/// let files = Files::from("cluster.toml");
/// fmp::init(&files, Environment::Sim, Purpose::General)?;
/// assert_eq!(Cluster::open(files)?.spec().nodes.len(), 7);
/// # Ok(()) }
/// ```
pub fn init(files: &Files, environment: Environment, purpose: Purpose) -> Result<Schema> {
    write_files(files, environment, None, purpose)
}

/// Like [`init`], for a cluster whose machines FMP creates on three hypervisors.
///
/// # Errors
/// `cluster.toml` exists already, or a file can't be written.
pub fn on_hypervisors(files: &Files, kind: HypervisorKind, purpose: Purpose) -> Result<Schema> {
    write_files(files, Environment::Ssh, Some(kind), purpose)
}

fn write_files(
    files: &Files,
    environment: Environment,
    hypervisors: Option<HypervisorKind>,
    purpose: Purpose,
) -> Result<Schema> {
    // The commands that need the lock report a damaged one.
    let lock = fmp_bundle::lock::read(&files.lock_path()).ok().flatten();
    let mut text = text(environment, purpose, lock.as_ref().and_then(Lock::kubernetes));
    if can_enforce_policies(files, environment, lock.as_ref()) {
        text = text.replacen("\npods = ", "\nenforce-policies = true\npods = ", 1);
    }
    if let Some(kind) = hypervisors {
        text = hypervisors::text(&text, kind);
    }
    let path = &files.file;
    if purpose == Purpose::Platform {
        let description = path.with_file_name(platform::ARCHIVE).join(DESCRIPTION);
        let archive = if description.exists() { Archive::Exists } else { Archive::Missing };
        let installation =
            fmp_providers::pki::random_uuid().into_diagnostic().wrap_err("no random identifier can be made")?;
        text = platform::text(&text, environment, archive, &installation);
        if hypervisors.is_some() {
            text = hypervisors::for_platform(&text);
        }
    }
    let mut file = match OpenOptions::new().write(true).create_new(true).open(path) {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            let help = "edit it, or name another file with `--file`";
            let exists = miette::miette!(help = help, "{} exists already, and stays as it is", path.display());
            return Err(crate::ErrorKind::Refused.error(exists));
        }
        opened => {
            let unwritten = || format!("{} can't be written", path.display());
            opened.into_diagnostic().wrap_err_with(unwritten).kind(crate::ErrorKind::Io)?
        }
    };
    let text = text.replacen("\nsettings = 3\n", "\nsettings = 3\nplan-format = 2\n", 1);
    // Editors look for this comment in the first lines.
    write!(file, "#:schema ./{SCHEMA_NAME}\n{text}").into_diagnostic().kind(crate::ErrorKind::Io)?;
    write_schema(&path.with_file_name(SCHEMA_NAME)).kind(crate::ErrorKind::Io)
}

/// The text of the first `cluster.toml`. `locked` is the version of Kubernetes in an existing `bundle.lock`.
fn text(environment: Environment, purpose: Purpose, locked: Option<KubeVersion>) -> String {
    let text = match environment {
        Environment::Local => LOCAL,
        Environment::Ssh => SSH,
        Environment::Sim => SIM,
    };
    let with_version = |version: KubeVersion| text.replace(&FOR_PLATFORM.to_string(), &version.to_string());
    if purpose == Purpose::Platform {
        with_version(locked.filter(|locked| locked.minor <= FOR_PLATFORM.minor).unwrap_or(FOR_PLATFORM))
    } else {
        with_examples_as_comments(
            &with_version(locked.unwrap_or(KubeVersion::NEWEST)).replace("\"fmp-23.12\"", "\"general\""),
        )
    }
}

/// Whether a new cluster can enforce network policies. A bundle that the user has built or described already may lack the program.
fn can_enforce_policies(files: &Files, environment: Environment, lock: Option<&Lock>) -> bool {
    let description = Manifest::read(&files.file.with_file_name("bundle.toml"));
    let has_program = lock.is_none_or(|lock| lock.entry(POLICY_PROGRAM).is_some())
        && description.ok().is_none_or(|manifest| manifest.outline().entry(POLICY_PROGRAM).is_some());
    match environment {
        // The kernels of all supported systems have the module.
        Environment::Ssh => has_program,
        // Containers use the kernel of this computer, and can't load its modules.
        Environment::Local => has_program && Path::new("/sys/module").join(KERNEL_MODULE).exists(),
        // The simulator has no traffic between pods.
        Environment::Sim => false,
    }
}

/// The tables of the seven example nodes in a first file for machines that exist.
pub(crate) fn example_nodes() -> &'static str {
    let start = |text: &str| SSH.find(text).unwrap_or(SSH.len());
    &SSH[start("[nodes.")..start("\n# Only needed")]
}

/// Turns the optional tables at the end of a file into comments. Their values would be wrong for every real machine.
fn with_examples_as_comments(text: &str) -> String {
    let (needed, examples) = text.split_at(text.find("[nodes.work-4.ssh]").unwrap_or(text.len()));
    let comment = |line: &str| if line.is_empty() { "\n".to_owned() } else { format!("# {line}\n") };
    needed.to_owned() + &examples.lines().map(comment).collect::<String>()
}

/// Writes the schema. Replaces the schema of another version, and no other file.
fn write_schema(path: &Path) -> miette::Result<Schema> {
    match fs::read(path) {
        Ok(current) if current == SCHEMA.as_bytes() => return Ok(Schema::Current),
        Ok(current) if !String::from_utf8_lossy(&current).contains(SCHEMA_TITLE) => {
            return Ok(Schema::Foreign(path.to_owned()));
        }
        Ok(_) => {}
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        Err(error) => {
            return Err(error).into_diagnostic().wrap_err_with(|| format!("{} can't be read", path.display()));
        }
    }
    replace_file(path, None, |out| out.write_all(SCHEMA.as_bytes()))?;
    Ok(Schema::Written(path.to_owned()))
}
