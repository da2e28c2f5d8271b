//! Prints long texts. On a terminal, a pager shows them, as with git.

use std::{
    env,
    ffi::OsStr,
    io::{self, IsTerminal as _, Write as _},
    process::{Command, Stdio},
    sync::atomic::{AtomicBool, Ordering},
};

/// Options of `less`: quit if the text fits on the screen, show colours, leave the text on the screen, and quit at Ctrl-C.
const OPTIONS_OF_LESS: &str = "FRXK";

/// Exit codes of a shell that could not run a command, so that nothing was shown.
const NOT_RUN: [i32; 2] = [126, 127];

static IS_OFF: AtomicBool = AtomicBool::new(false);

/// Makes the program print everything directly, as `--no-pager` asks for.
pub(crate) fn switch_off() {
    IS_OFF.store(true, Ordering::Relaxed);
}

/// Prints a text that may be longer than the screen.
pub(crate) fn print(text: &str) {
    let is_used = io::stdout().is_terminal() && !IS_OFF.load(Ordering::Relaxed);
    let pager = if is_used { pager(env::var_os("PAGER").as_deref()) } else { None };
    if !pager.is_some_and(|pager| shows(pager, text)) {
        super::print(text);
    }
}

/// The pager: the command in `$PAGER`, or `less`. `None` if the user wants no pager.
fn pager(wanted: Option<&OsStr>) -> Option<Command> {
    let mut command = match wanted {
        Some(none) if ["", "cat"].contains(&none.to_string_lossy().trim()) => return None,
        Some(wanted) => {
            let mut shell = Command::new("sh");
            shell.arg("-c").arg(wanted);
            shell
        }
        None => Command::new("less"),
    };
    if env::var_os("LESS").is_none() {
        command.env("LESS", OPTIONS_OF_LESS);
    }
    Some(command)
}

/// Runs the pager until the reader closes it. Returns false if it could not be run.
fn shows(mut pager: Command, text: &str) -> bool {
    let Ok(mut child) = pager.stdin(Stdio::piped()).spawn() else { return false };
    if let Some(mut input) = child.stdin.take() {
        // A reader may close the pager before the end of the text.
        _ = input.write_all(text.as_bytes());
    }
    child.wait().is_ok_and(|status| status.code().is_none_or(|code| !NOT_RUN.contains(&code)))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn the_pager_of_the_user_gets_the_whole_text() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("shown");
        let text = "a line\n".repeat(100_000);
        let wanted = format!("cat >'{}'", path.display());
        assert!(shows(pager(Some(OsStr::new(&wanted))).unwrap(), &text));
        assert_eq!(fs::read_to_string(path).unwrap(), text);
    }

    #[test]
    fn a_pager_that_is_closed_early_has_shown_the_text_and_a_missing_one_has_not() {
        let text = "a line\n".repeat(100_000);
        let shows = |wanted: &str| shows(pager(Some(OsStr::new(wanted))).unwrap(), &text);
        assert!(shows("true"));
        assert!(!shows("no-such-pager 2>/dev/null"));
    }

    #[test]
    fn no_pager_runs_if_the_user_wants_none() {
        assert!(["", " ", "cat"].iter().all(|none| pager(Some(OsStr::new(none))).is_none()));
    }
}
