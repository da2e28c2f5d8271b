//! The `fmp` program: parses the command line, runs the command, and prints errors.

mod cmd;

use clap::Parser;

use crate::cmd::{Exit, cli::Cli, output};

fn main() -> Exit {
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => {
            // `--help` and `--version` are not errors. For errors clap would exit with 2, which means "changes" here.
            _ = error.print();
            return if error.use_stderr() { Exit::Error } else { Exit::Success };
        }
    };
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            output::print_error(&miette::miette!("threads for this program can't be started: {error}"));
            return Exit::Error;
        }
    };
    let exit = runtime.block_on(cmd::run(cli)).unwrap_or_else(|report| {
        output::print_error(&report);
        Exit::Error
    });
    // The program must not wait for remote commands whose result it no longer needs.
    runtime.shutdown_background();
    output::exit_code(exit)
}
