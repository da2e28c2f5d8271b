//! `fmp completion`, `fmp man` and `fmp version`: what the program says about itself.

use clap::CommandFactory as _;
use miette::IntoDiagnostic as _;

use super::{
    Exit,
    cli::{Cli, CompletionArgs, ManArgs},
    output,
};

/// `fmp completion`.
pub(crate) fn completion(args: &CompletionArgs) -> Exit {
    let mut script = Vec::new();
    clap_complete::generate(args.shell, &mut Cli::command(), "fmp", &mut script);
    output::print(&String::from_utf8_lossy(&script));
    Exit::Success
}

/// `fmp man`: writes one page for the program and one for each command.
pub(crate) fn man(args: &ManArgs) -> miette::Result<Exit> {
    clap_mangen::generate_to(Cli::command(), &args.folder).into_diagnostic()?;
    Ok(Exit::Success)
}

/// `fmp version`.
pub(crate) fn version() -> Exit {
    output::print(&Cli::command().render_version());
    Exit::Success
}
