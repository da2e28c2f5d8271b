//! `fmp init`: says which files were written.

use fmp::{
    Files,
    init::{Purpose, Schema},
};
use fmp_core::spec::Environment;

use super::{
    Exit,
    cli::{InitArgs, Kind},
    output,
};

/// `fmp init`.
pub(crate) fn run(files: &Files, args: &InitArgs) -> miette::Result<Exit> {
    let environment = match args.environment {
        Kind::Local => Environment::Local,
        Kind::Ssh => Environment::Ssh,
        Kind::Sim => Environment::Sim,
    };
    let schema = fmp::init(files, environment, if args.platform { Purpose::Platform } else { Purpose::General })?;
    let file = files.file.display();
    let next = if args.platform {
        "follow its six stages from top to bottom"
    } else {
        "adapt it to your cluster, then run `fmp check` and `fmp plan`"
    };
    output::print(&format!("wrote {file}: {next}\n"));
    match schema {
        Schema::Written(path) => output::print(&format!(
            "wrote {}: editors use it to complete and check the keys of cluster.toml\n",
            path.display()
        )),
        Schema::Foreign(path) => {
            output::print(&format!("did not change {}, since it is not a schema of FMP\n", path.display()));
        }
        _ => {}
    }
    Ok(Exit::Success)
}
