//! Starts a program through a login shell, and separates the program's output from text of the shell.
//!
//! A login shell can print a greeting, and `sudo` can print an error, before the program writes its first byte. So the command
//! line prints a random marker twice: once in the login shell, and once as root. All text up to the last marker is removed from
//! the output.
//!
//! The login shell can be any shell, for example fish or csh, whose rules for quotes differ. So the command line contains only
//! characters that all shells read in the same way.

use std::{
    fmt::Write as _,
    hash::{BuildHasher as _, RandomState},
};

use super::{TransportError, output::Collected, quote};

/// The longest command line in bytes. sshd hands the command line to the login shell as one argument, and Linux refuses a single
/// argument of 128 KiB.
const LINE_LIMIT: usize = (128 << 10) - 1;

/// The longest word of the command line in characters. csh refuses words of more than about 4,000 characters.
const WORD_CHARS: usize = 1000;

/// How a program on the host gets root's rights.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Rights {
    /// The login user is root, so the program needs no further rights.
    Own,
    /// `sudo` starts the program as root. It may ask for a password first.
    Sudo,
}

/// The command line that starts one program, with the marker in the program's output.
#[derive(Debug)]
pub(super) struct Frame {
    line: String,
    marker: String,
    rights: Rights,
}

/// How far the start of a program got.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum StartProgress {
    /// The program was started. The output has only the program's own text.
    Program,
    /// The login shell ran, but `sudo` did not start the program.
    Shell,
    /// The login shell did not run the command line.
    Nothing,
}

impl Frame {
    /// Builds the command line that runs `program` with `args`.
    pub(super) fn new(program: &str, args: &[&str], rights: Rights) -> Result<Self, TransportError> {
        let marker = format!("fmp-{:016x}{:016x}", unique_number(), unique_number());
        let sudo = match rights {
            Rights::Own => String::new(),
            Rights::Sudo => format!("sudo='sudo -S -p {} --'; ", password_prompt(&marker)),
        };
        let mut script = format!("marker={marker}; {sudo}set --");
        for word in std::iter::once(&program).chain(args) {
            if word.contains('\0') {
                return Err(TransportError::NulInArgument);
            }
            script.push(' ');
            script.push_str(&quote(word));
        }
        script.push_str(SCRIPT);
        script.push_str(match rights {
            Rights::Own => START,
            Rights::Sudo => START_WITH_SUDO,
        });
        let line = command_line(&script);
        if line.len() > LINE_LIMIT {
            return Err(TransportError::ArgumentsTooLong { limit_bytes: LINE_LIMIT });
        }
        Ok(Self { line, marker, rights })
    }

    /// Returns the command line for the login shell.
    pub(super) fn line(&self) -> &str {
        &self.line
    }

    /// Removes all text from both streams that the program did not write itself. Returns how far the start of the program got.
    pub(super) fn open(&self, collected: &mut Collected) -> StartProgress {
        remove_through_mark(&mut collected.stderr, &self.root_mark());
        if remove_through_mark(&mut collected.stdout, &self.root_mark()) {
            return StartProgress::Program;
        }
        remove_through_mark(&mut collected.stderr, &self.shell_mark());
        let said = String::from_utf8_lossy(&collected.stderr).replace(&password_prompt(&self.marker), "");
        collected.stderr = said.into_bytes();
        if remove_through_mark(&mut collected.stdout, &self.shell_mark()) {
            StartProgress::Shell
        } else {
            StartProgress::Nothing
        }
    }

    /// Whether the program was started as root, as far as its output shows.
    pub(super) fn has_started(&self, collected: &Collected) -> bool {
        end_of_mark(&collected.stdout, &self.root_mark()).is_some()
    }

    /// Whether `sudo` waits for a password: its prompt is on standard error, after the first `answered` bytes.
    pub(super) fn asks_for_password(&self, collected: &Collected, answered: usize) -> bool {
        end_of_mark(&collected.stderr[answered..], &password_prompt(&self.marker)).is_some()
    }

    /// Returns the error output of `sudo` after the marker of the shell and after the first `answered` bytes. This is for output
    /// other than the password prompt. The text is a question if it does not end with a line break.
    pub(super) fn unanswered<'c>(&self, collected: &'c Collected, answered: usize) -> std::borrow::Cow<'c, str> {
        let begin = end_of_mark(&collected.stderr, &self.shell_mark()).unwrap_or(collected.stderr.len());
        String::from_utf8_lossy(&collected.stderr[begin.max(answered)..])
    }

    /// Returns how the program should get root's rights.
    pub(super) fn rights(&self) -> Rights {
        self.rights
    }

    fn shell_mark(&self) -> String {
        format!("{}-shell\n", self.marker)
    }

    fn root_mark(&self) -> String {
        format!("{}-root\n", self.marker)
    }
}

/// Returns the prompt with which `sudo` asks for a password. No other text contains it. Without a prompt of its own, FMP could take
/// a half-written warning of `sudo` for a question, and send the password to the program instead.
fn password_prompt(marker: &str) -> String {
    format!("{marker}-password")
}

/// The script that starts the program in its arguments. It prints the first marker. [`START`] or [`START_WITH_SUDO`] follows.
///
/// The environment of every program does not depend on the host's shell files: messages are in English, also those of `sudo`, and
/// `PATH` has the administrator's programs.
const SCRIPT: &str = r#"
PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C; export PATH LC_ALL
printf '%s-shell\n' "$marker"; printf '%s-shell\n' "$marker" >&2
"#;

/// Prints the second marker. Then the program replaces the shell.
const START: &str = r#"printf '%s-root\n' "$marker"; printf '%s-root\n' "$marker" >&2; exec "$@"
"#;

/// The same in a second shell, which `sudo` starts.
const START_WITH_SUDO: &str = r#"exec $sudo sh -c 'PATH=$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C; export PATH LC_ALL
printf "%s-root\n" "$0"; printf "%s-root\n" "$0" >&2; exec "$@"' "$marker" "$@"
"#;

/// Returns a command line for any login shell that runs `script` with `sh`.
///
/// Inside of single quotes csh replaces `!` and refuses line ends, and fish reads `\\` and `\'`. So these characters and the
/// quotes themselves are written as numbers, which `printf` decodes.
fn command_line(script: &str) -> String {
    let mut line = r#"exec sh -c 'eval "$(printf %b "$@")"' sh '"#.to_owned();
    for (at, character) in script.chars().enumerate() {
        if at > 0 && at % WORD_CHARS == 0 {
            line.push_str("' '");
        }
        match character {
            // Writing to a String can't fail.
            '\'' | '\\' | '!' | '\n' | '\r' => _ = write!(line, "\\0{:03o}", u32::from(character)),
            _ => line.push(character),
        }
    }
    line.push('\'');
    line
}

/// Removes all bytes up to and including `mark`. Returns whether `bytes` contains `mark`.
fn remove_through_mark(bytes: &mut Vec<u8>, mark: &str) -> bool {
    let end = end_of_mark(bytes, mark);
    bytes.drain(..end.unwrap_or(0));
    end.is_some()
}

/// Returns the position after `mark` in `bytes`.
fn end_of_mark(bytes: &[u8], mark: &str) -> Option<usize> {
    bytes.windows(mark.len()).position(|window| window == mark.as_bytes()).map(|at| at + mark.len())
}

/// Returns a number that differs in each call and each process. The number must be unlikely to occur in other text, but is not a
/// secret.
fn unique_number() -> u64 {
    RandomState::new().hash_one(0)
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    fn frame(rights: Rights) -> Frame {
        Frame { line: String::new(), marker: "m".to_owned(), rights }
    }

    fn open_output(stdout: &str, rights: Rights) -> (StartProgress, String) {
        let mut collected = Collected { stdout: stdout.into(), stderr: Vec::new() };
        let reached = frame(rights).open(&mut collected);
        (reached, String::from_utf8(collected.stdout).unwrap())
    }

    #[test]
    fn output_of_the_login_shell_is_removed() {
        let (reached, left) = open_output("Welcome!\nm-shell\nm-root\nours\n", Rights::Own);
        assert_eq!((reached, left.as_str()), (StartProgress::Program, "ours\n"));
    }

    #[test]
    fn a_refused_sudo_differs_from_a_missing_shell() {
        assert_eq!(open_output("m-shell\n", Rights::Sudo).0, StartProgress::Shell);
        assert_eq!(open_output("This account is not available.\n", Rights::Sudo).0, StartProgress::Nothing);
    }

    #[test]
    fn only_the_prompt_of_sudo_is_a_question_for_the_password() {
        let asks = |stderr: &str, answered| {
            let collected = Collected { stdout: Vec::new(), stderr: stderr.into() };
            frame(Rights::Sudo).asks_for_password(&collected, answered)
        };
        let question = "Welcome!\nm-shell\nm-password";
        // The second prompt is that of sudo-rs.
        assert!(asks(question, 0) && asks("m-shell\n[sudo: m-password] Password: ", 0));
        // `sudo` writes the parts of a warning one after another, even if it needs no password.
        assert!(!asks("m-shell\nsudo: unable to resolve host work-1", 0) && !asks("banner without end", 0));
        assert!(!asks(question, question.len()), "it was answered");
        assert!(asks(&format!("{question}Sorry, try again.\nm-password"), question.len()));
    }

    #[test]
    fn a_question_for_a_code_is_what_sudo_wrote_last() {
        let stderr = "Welcome!\nm-shell\nm-password";
        let unanswered = |stderr: &str, answered| {
            let collected = Collected { stdout: Vec::new(), stderr: stderr.into() };
            frame(Rights::Sudo).unanswered(&collected, answered).into_owned()
        };
        assert_eq!(unanswered(stderr, stderr.len()), "");
        assert_eq!(unanswered("Welcome", 0), "", "this is text of the login shell");
        assert_eq!(unanswered(&format!("{stderr}Verification code: "), stderr.len()), "Verification code: ");
        assert_eq!(unanswered("Welcome!\nm-shell\nPlease touch the device.\n", 0), "Please touch the device.\n");
    }

    #[test]
    fn a_refusal_of_sudo_does_not_show_the_prompt() {
        let stderr = b"m-shell\nm-passwordSorry, try again.\nm-passwordsudo: no password was provided\n".to_vec();
        let mut collected = Collected { stdout: b"m-shell\n".to_vec(), stderr };
        assert_eq!(frame(Rights::Sudo).open(&mut collected), StartProgress::Shell);
        assert_eq!(collected.stderr, b"Sorry, try again.\nsudo: no password was provided\n");
    }

    #[test]
    fn sudo_gets_a_prompt_that_fmp_recognises() {
        let frame = Frame::new("true", &[], Rights::Sudo).unwrap();
        assert!(frame.line().contains(&format!("sudo -S -p {}-password --", frame.marker)), "{}", frame.line());
    }

    #[test]
    fn an_argument_that_is_too_long_or_contains_nul_is_refused() {
        assert!(matches!(Frame::new("x", &["a\0b"], Rights::Own), Err(TransportError::NulInArgument)));
        let long = "a".repeat(LINE_LIMIT);
        assert!(matches!(Frame::new("x", &[&long], Rights::Own), Err(TransportError::ArgumentsTooLong { .. })));
    }

    /// Shells that are not installed are left out. `sh` always is.
    #[test]
    fn every_login_shell_reads_the_same_words() {
        let long = "it's 7!\n".repeat(1500);
        let args =
            ["", "it's", "a\nb\n", "\\", "\\\\", "\\'", "\\n", "\\0101", "!!", "$HOME", "`id`", "*", "ёжик 🦔", &long];
        let call = [&["-c", r#"for a in "$@"; do printf '%s\0' "$a"; done"#, "sh"], args.as_slice()].concat();
        let frame = Frame::new("sh", &call, Rights::Own).unwrap();
        for shell in ["sh", "bash", "dash", "zsh", "ksh", "fish", "tcsh", "csh", "bsd-csh"] {
            let Ok(output) = Command::new(shell).args(["-c", frame.line()]).output() else { continue };
            let mut collected = Collected { stdout: output.stdout, stderr: output.stderr };
            assert_eq!(frame.open(&mut collected), StartProgress::Program, "{shell}: {collected:?}");
            let expected: Vec<u8> = args.iter().flat_map(|arg| arg.bytes().chain([0])).collect();
            assert!(collected.stdout == expected, "{shell}");
        }
    }
}
