//! `fmp machines import`: opens the input, and says what has changed in `cluster.toml`.

use std::{
    fs::File,
    io::{self, IsTerminal as _},
    path::PathBuf,
};

use clap::Args;
use fmp::{Files, import::Imported};
use fmp_core::NodeName;
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use super::{Exit, output};

/// `fmp machines import`.
#[derive(Debug, Args)]
pub(crate) struct ImportArgs {
    /// The output of `tofu output -json` or of `ansible-inventory --list`, or a CSV file [default: standard input]
    #[arg(value_name = "FILE")]
    input: Option<PathBuf>,
}

pub(crate) fn run(files: &Files, args: &ImportArgs) -> miette::Result<Exit> {
    let imported = match args.input.as_ref().filter(|path| path.as_os_str() != "-") {
        Some(path) => {
            let name = path.display().to_string();
            let file = File::open(path).into_diagnostic().wrap_err_with(|| format!("{name} can't be read"))?;
            fmp::import(files, &name, file)?
        }
        None if args.input.is_none() && io::stdin().is_terminal() => {
            let help = "name a file, or use a pipe: `tofu output -json fmp_nodes | fmp machines import`";
            return Err(miette!(help = help, "there is nothing to import"));
        }
        None => fmp::import(files, "the input", io::stdin().lock())?,
    };
    output::print(&report(&imported, &files.file.display().to_string()));
    files.read_spec_of_machines().map_err(miette::Report::from).wrap_err("the file needs more changes")?;
    Ok(Exit::Success)
}

fn report(imported: &Imported, file: &str) -> String {
    let mut text = String::new();
    if !imported.added.is_empty() {
        let added: Vec<&str> = imported.added.iter().map(NodeName::as_str).collect();
        text += &output::wrapped("added    ", &added.join(", "));
    }
    text.extend(imported.changed.iter().map(|change| output::wrapped("changed  ", change)));
    if !imported.missing.is_empty() {
        let advice = "The file keeps them. To remove a node from the cluster, rename its table to [retired.NAME]";
        text += &output::wrapped("missing  ", &format!("{}: not in the input. {advice}", imported.missing.join(", ")));
    }
    text.extend(imported.notes.iter().map(|note| output::wrapped("note     ", note)));
    let end = if imported.has_changes() { "was written: run `fmp plan`" } else { "has all these values already" };
    format!("{text}{file} {end}\n")
}
