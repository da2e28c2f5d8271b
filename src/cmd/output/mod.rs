//! Everything that the program prints.

pub(crate) mod colour;
pub(crate) mod files;
pub(crate) mod pager;
pub(crate) mod progress;
pub(crate) mod transfers;

use std::{
    io::{self, Write as _},
    sync::atomic::{AtomicBool, Ordering},
};

use fmp::Message;
use miette::IntoDiagnostic as _;

use super::Exit;

/// Whether output was lost, for example on a full disk. The program must not exit with success then.
static OUTPUT_WAS_LOST: AtomicBool = AtomicBool::new(false);

/// Prints to standard output. A closed pipe, as after `fmp plan | head`, is not an error.
pub(crate) fn print(text: &str) {
    try_print(text);
}

/// Like [`print()`], and returns whether the text was written.
pub(crate) fn try_print(text: &str) -> bool {
    let mut out = std::io::stdout().lock();
    let Err(error) = out.write_all(text.as_bytes()).and_then(|()| out.flush()) else { return true };
    if error.kind() != io::ErrorKind::BrokenPipe && !OUTPUT_WAS_LOST.swap(true, Ordering::Relaxed) {
        print_note(&format!("the output is incomplete, since it could not be written: {error}"));
    }
    false
}

/// Prints a value as indented JSON.
pub(crate) fn print_json(value: &impl serde::Serialize) -> miette::Result<()> {
    print(&format!("{}\n", serde_json::to_string_pretty(value).into_diagnostic()?));
    Ok(())
}

/// Prints a message of the library.
pub(crate) fn print_message(message: Message<'_>) {
    match message {
        Message::Progress(line) => print(&format!("{line}\n")),
        Message::Note(line) => print_note(line),
    }
}

/// The exit code of the program: that of the command, or an error where output was lost.
pub(crate) fn exit_code(exit: Exit) -> Exit {
    if OUTPUT_WAS_LOST.load(Ordering::Relaxed) { Exit::Error } else { exit }
}

/// Prints a line to standard error.
pub(crate) fn print_note(text: &str) {
    _ = writeln!(std::io::stderr().lock(), "{text}");
}

/// Prints an error with its causes and its help.
pub(crate) fn print_error(report: &miette::Report) {
    // miette puts a line with only this word above each problem of a list.
    let text = format!("{report:?}").replace("\nError: \n", "\n");
    _ = writeln!(std::io::stderr().lock(), "{text}");
}

/// The width of a standard terminal.
pub(crate) const COLUMNS: usize = 80;

/// Breaks `text` into lines that fit a standard terminal. The first line begins with `first`, and the others are indented as far.
pub(crate) fn wrapped(first: &str, text: &str) -> String {
    let indent = first.chars().count();
    let (mut out, mut column) = (first.to_owned(), indent);
    for word in text.split_whitespace() {
        let length = word.chars().count();
        if column > indent && column + 1 + length > COLUMNS {
            out.push('\n');
            out.push_str(&" ".repeat(indent));
            column = indent;
        } else if column > indent {
            out.push(' ');
            column += 1;
        }
        // Names from files and hosts must not move the cursor.
        out.extend(word.chars().map(|letter| if letter.is_control() { '\u{fffd}' } else { letter }));
        column += length;
    }
    out + "\n"
}

/// A number with a noun whose plural ends with `s`.
pub(crate) fn counted(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
