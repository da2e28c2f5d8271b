//! Writes answers, and makes the problems that the commands report.

use std::{
    fmt::Display,
    io::{self, Write as _},
};

use fmp_core::host_program::{Exit, Problem, ProblemKind};
use serde::Serialize;

/// Prints an answer as one line of JSON.
pub(crate) fn print(answer: &impl Serialize) -> Result<Exit, Problem> {
    let line = serde_json::to_string(answer).map_err(|error| Problem::new(ProblemKind::Input, error))?;
    print_text(&format!("{line}\n"))
}

/// Prints a text to the standard output.
pub(crate) fn print_text(text: &str) -> Result<Exit, Problem> {
    let mut output = io::stdout().lock();
    let written = output.write_all(text.as_bytes()).and_then(|()| output.flush());
    written.map(|()| Exit::Done).map_err(|error| Problem::new(ProblemKind::File, error))
}

/// Prints a message for people to the standard error.
pub(crate) fn explain(message: &str) {
    // A closed standard error is no reason to fail: the answer has the same message.
    _ = writeln!(io::stderr(), "{message}");
}

/// Short ways to make a [`Problem`].
pub(crate) trait Answer {
    fn new(error: ProblemKind, message: impl Display) -> Self;
    fn usage(message: impl Display) -> Self;
    /// Returns a function that adds the file name `path` to an I/O error.
    fn file(path: &str) -> impl FnOnce(io::Error) -> Self;
}

impl Answer for Problem {
    fn new(error: ProblemKind, message: impl Display) -> Self {
        Self { error, message: message.to_string(), fields: [].into() }
    }

    fn usage(message: impl Display) -> Self {
        Self::new(ProblemKind::Usage, message)
    }

    fn file(path: &str) -> impl FnOnce(io::Error) -> Self {
        move |error| Self::new(ProblemKind::File, format!("{path}: {error}"))
    }
}
