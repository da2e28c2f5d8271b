//! Runs the program as FMP runs it on hosts: with arguments and standard input, and with servers on the loopback interface.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

mod api;
mod apply;
mod backup;
mod disk;
mod encrypt;
mod read;
mod relay;
mod renew;
#[allow(dead_code, reason = "the tests of fmp-s3 need more of it")]
#[path = "../../../s3/tests/server/mod.rs"]
mod server;
mod unpack;

use std::{
    io::Write as _,
    process::{Child, Command, Stdio},
};

use serde_json::Value;

/// The result of a run of the program.
#[derive(Debug)]
struct Output {
    status: i32,
    answer: Value,
    explanation: String,
}

/// Returns the program with these arguments, separated by spaces.
fn program(arguments: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_fmp-host"));
    command.args(arguments.split_whitespace()).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Runs the program until it ends.
#[track_caller]
fn run(arguments: &str, input: &[u8]) -> Output {
    let mut child = program(arguments).spawn().unwrap();
    // The program does not read its input if an argument is wrong.
    _ = child.stdin.take().unwrap().write_all(input);
    Output::of(child)
}

impl Output {
    /// Waits until the program ends.
    #[track_caller]
    fn of(child: Child) -> Self {
        let output = child.wait_with_output().unwrap();
        let answer = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let explanation = String::from_utf8(output.stderr).unwrap();
        Self { status: output.status.code().unwrap(), answer, explanation }
    }
}

#[test]
fn commands_and_arguments_of_newer_versions_are_refused_before_anything_is_done() {
    for arguments in [
        "rotate",
        "policies --suspend --remove",
        "renew --config /none --kubeconfig /none --force",
        "apply --kubeconfig /none --dry-run",
        "unpack --to /none --digest x",
        "connect --to somewhere",
        "listen --port 1",
        "listen --port 1 --seconds 1 --seconds 2",
        "version 2",
    ] {
        let output = run(arguments, b"");
        assert_eq!((output.status, &output.answer["error"]), (2, &"usage".into()), "{arguments}");
        assert_eq!(output.explanation.trim_end(), output.answer["message"], "{arguments}");
    }
}

#[test]
fn the_program_tells_its_version_and_its_commands() {
    let output = run("version", b"");
    assert_eq!((output.status, &output.answer["version"]), (0, &fmp_core::host_program::VERSION.into()));
    let help = program("help").output().unwrap().stdout;
    for command in ["apply", "disk", "unpack", "renew", "backup", "encrypt", "read", "version"] {
        assert!(String::from_utf8_lossy(&help).contains(&format!("\nfmp-host {command}")), "{command}");
    }
}
