//! `fmp init`: writes a first `cluster.toml`, and a JSON schema with which editors check it.

use std::{
    fs::{self, OpenOptions},
    io::{ErrorKind, Write as _},
    path::Path,
};

use fmp::Files;
use fmp_core::{KubeVersion, bundle::Lock};
use miette::{IntoDiagnostic, WrapErr};

use super::{
    Exit,
    cli::{InitArgs, Kind},
    output,
};

const LOCAL: &str = include_str!("../../fixtures/local-7/cluster.toml");
const SIM: &str = include_str!("../../fixtures/sim-7/cluster.toml");
const SSH: &str = include_str!("../../fixtures/ssh-7/cluster.toml");

/// The version of Kubernetes in these texts. It is the newest that the platform allows.
const FOR_PLATFORM: KubeVersion = KubeVersion { minor: 29, patch: 15 };

/// The schema is part of the program, so editors need no network.
const SCHEMA: &str = include_str!("../../docs/cluster.schema.json");
const SCHEMA_NAME: &str = "cluster.schema.json";

/// A line that the schema of every version of FMP contains. It distinguishes an older schema from other files.
const SCHEMA_TITLE: &str = "\"title\": \"cluster.toml of FMP\"";

/// `fmp init`. Refuses to overwrite an existing file.
pub(crate) fn run(files: &Files, args: &InitArgs) -> miette::Result<Exit> {
    // The commands that need the lock report a damaged one.
    let lock = fmp_bundle::lock::read(&files.lock_path()).ok().flatten();
    let text = text(args, lock.as_ref().and_then(Lock::kubernetes));
    let path = &files.file;
    let mut file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .open(path)
        .into_diagnostic()
        .wrap_err_with(|| format!("{} can't be written", path.display()))?;
    // Editors look for this comment in the first lines.
    write!(file, "#:schema ./{SCHEMA_NAME}\n{text}").into_diagnostic()?;
    output::print(&format!(
        "wrote {}: adapt it to your cluster, then run `fmp check` and `fmp plan`\n",
        path.display()
    ));
    write_schema(&path.with_file_name(SCHEMA_NAME))?;
    Ok(Exit::Success)
}

/// The text of the first `cluster.toml`. `locked` is the version of Kubernetes in an existing `bundle.lock`.
fn text(args: &InitArgs, locked: Option<KubeVersion>) -> String {
    let text = match args.environment {
        Kind::Local => LOCAL,
        Kind::Ssh => SSH,
        Kind::Sim => SIM,
    };
    let with_version = |version: KubeVersion| text.replace(&FOR_PLATFORM.to_string(), &version.to_string());
    if args.platform {
        with_version(locked.filter(|locked| locked.minor <= FOR_PLATFORM.minor).unwrap_or(FOR_PLATFORM))
    } else {
        with_version(locked.unwrap_or(KubeVersion::NEWEST)).replace("\"fmp-23.12\"", "\"general\"")
    }
}

/// Writes the schema. Replaces the schema of another version, and no other file.
fn write_schema(path: &Path) -> miette::Result<()> {
    let shown = path.display();
    match fs::read(path) {
        Ok(current) if current == SCHEMA.as_bytes() => return Ok(()),
        Ok(current) if !String::from_utf8_lossy(&current).contains(SCHEMA_TITLE) => {
            output::print(&format!("did not change {shown}, since it is not a schema of FMP\n"));
            return Ok(());
        }
        Ok(_) => {}
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        Err(error) => return Err(error).into_diagnostic().wrap_err_with(|| format!("{shown} can't be read")),
    }
    output::replace_file(path, None, |out| out.write_all(SCHEMA.as_bytes()))?;
    output::print(&format!("wrote {shown}: editors use it to complete and check the keys of cluster.toml\n"));
    Ok(())
}
