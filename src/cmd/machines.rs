//! `fmp machines`: its subcommands.

use clap::Subcommand;
use fmp::Files;

use super::{
    Exit,
    import::{self, ImportArgs},
};

/// The subcommands of `fmp machines`.
#[derive(Debug, Subcommand)]
pub(crate) enum MachinesCommand {
    /// Write machines from OpenTofu, Ansible or a spreadsheet into cluster.toml
    Import(ImportArgs),
}

pub(crate) fn run(files: &Files, command: &MachinesCommand) -> miette::Result<Exit> {
    match command {
        MachinesCommand::Import(args) => import::run(files, args),
    }
}
