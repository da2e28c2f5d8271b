//! Runs programs such as compilers with a time limit, and keeps the end of their output for error messages. Read [`run`] first.

use std::{
    io::{self, BufRead, BufReader, Read},
    path::{Path, PathBuf},
    process::{Command, Stdio},
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
        mpsc::{self, RecvTimeoutError},
    },
    thread,
    time::{Duration, Instant},
};

use crate::retry::retry;

/// How many lines of a failed program's output an error shows. This number is enough for a compiler's message with its context,
/// and fits on a screen.
const TAIL_LINES: usize = 20;

/// The programs that sources call. [`Default`] gives names that are looked up in `PATH`.
#[derive(Debug, Clone)]
pub struct Tools {
    /// The Go toolchain, version 1.21 or newer.
    pub go: PathBuf,
    /// A C compiler that can link statically.
    pub cc: PathBuf,
    /// A program with curl's arguments that FMP uses for downloads instead of its own client. With the value `curl`, FMP uses its
    /// own client.
    pub curl: PathBuf,
    /// The program `apt-get`, which downloads Debian packages.
    pub apt_get: PathBuf,
    /// The program `apt-cache`, which reads lists of packages.
    pub apt_cache: PathBuf,
    /// The program `dpkg-deb`, which unpacks packages.
    pub dpkg_deb: PathBuf,
}

impl Default for Tools {
    fn default() -> Self {
        let [go, cc, curl, apt_get, apt_cache, dpkg_deb] =
            ["go", "cc", "curl", "apt-get", "apt-cache", "dpkg-deb"].map(PathBuf::from);
        Self { go, cc, curl, apt_get, apt_cache, dpkg_deb }
    }
}

impl Tools {
    /// Returns the program that replaces FMP's own client for downloads, or `None` if FMP uses its own client.
    pub(crate) fn curl_replacement(&self) -> Option<&Path> {
        Some(self.curl.as_path()).filter(|curl| *curl != Path::new("curl"))
    }
}

/// Why a program failed.
#[derive(Debug, thiserror::Error)]
pub enum ToolError {
    /// The program can't be started.
    #[error("`{program}` can't be started; check that it is installed")]
    Start {
        /// The name of the program and its first argument.
        program: String,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// The program ended with an error.
    #[error("`{program}` ended with {status}; its last lines:\n{tail}")]
    Status {
        /// The name of the program and its first argument.
        program: String,
        /// The exit status of the program, or the signal that has ended it.
        status: String,
        /// The last lines of the program's output.
        tail: String,
    },
    /// The program did not end within its time limit and was killed.
    #[error("`{program}` did not end within {} s and was killed", limit.as_secs())]
    Late {
        /// The name of the program and its first argument.
        program: String,
        /// The time limit of the program.
        limit: Duration,
    },
    /// The exit status of the program can't be read.
    #[error("the exit status of `{program}` can't be read")]
    Wait {
        /// The name of the program and its first argument.
        program: String,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
}

/// Runs `command` and returns its standard output. Kills the program after the time `limit`.
///
/// The program stays in FMP's process group, so that an interrupt from the terminal reaches the program and its children.
///
/// # Errors
/// [`ToolError`] if the program can't be started, fails, or takes too long.
pub(crate) fn run(command: &mut Command, limit: Duration) -> Result<String, ToolError> {
    run_watched(command, limit, Watch::new(|_| false, &|_| {}))
}

/// How the progress of a compiler is counted and reported.
#[derive(Clone, Copy)]
pub(crate) struct Watch<'a> {
    /// Whether a line of the error output only names a package that is being compiled. Errors do not show such lines.
    is_progress: fn(&str) -> bool,
    /// Gets the number of these lines so far.
    report: &'a dyn Fn(usize),
    interval: Duration,
}

impl<'a> Watch<'a> {
    /// Reports twice a minute: often enough to show that the build goes on, and rarely enough for the log of a CI job.
    pub(crate) const fn new(is_progress: fn(&str) -> bool, report: &'a dyn Fn(usize)) -> Self {
        Self { is_progress, report, interval: Duration::from_secs(30) }
    }
}

/// Runs a compiler like [`run`], and reports its progress.
///
/// # Errors
/// The same errors as [`run`].
pub(crate) fn run_watched(command: &mut Command, limit: Duration, watch: Watch<'_>) -> Result<String, ToolError> {
    let program = program_name(command);
    tracing::debug!(?command, "running");
    let start = |source| ToolError::Start { program: program.clone(), source };
    let mut child =
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().map_err(start)?;
    let (send, ended) = mpsc::channel();
    let pipes = (child.stdout.take(), child.stderr.take());
    let compiled = Arc::new(AtomicUsize::new(0));
    let (counter, is_progress) = (Arc::clone(&compiled), watch.is_progress);
    let is_message = move |line: &str| {
        let counts = is_progress(line);
        counter.fetch_add(counts.into(), Ordering::Relaxed);
        !counts
    };
    // This thread is not joined, because a child of the program may keep the pipes open after the program was killed.
    thread::spawn(move || {
        let errors = thread::spawn(move || pipes.1.map(|pipe| lines(pipe, is_message)).unwrap_or_default());
        let output = pipes.0.map(|pipe| lines(pipe, |_| true)).unwrap_or_default();
        // Sending fails if the time limit has passed, because then the receiver no longer exists.
        let _ = send.send((output, errors.join().unwrap_or_default()));
    });
    let began = Instant::now();
    let (output, errors) = loop {
        match ended.recv_timeout(limit.saturating_sub(began.elapsed()).min(watch.interval)) {
            Ok(text) => break text,
            Err(RecvTimeoutError::Timeout) if began.elapsed() < limit => {
                (watch.report)(compiled.load(Ordering::Relaxed));
            }
            Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {
                child.kill().and_then(|()| child.wait()).map_err(|source| wait_error(&program, source))?;
                return Err(ToolError::Late { program, limit });
            }
        }
    };
    let status = child.wait().map_err(|source| wait_error(&program, source))?;
    if status.success() {
        return Ok(output);
    }
    let tail = tail(if errors.trim().is_empty() { &output } else { &errors });
    Err(ToolError::Status { program, status: status.to_string(), tail })
}

/// Texts in messages about temporary network failures, as `go` and `apt-get` print them.
const TEMPORARY_ERRORS: [&str; 9] =
    ["429 ", "500 ", "502 ", "503 ", "504 ", "connection re", "i/o timeout", "stream error", "unexpected EOF"];

/// Runs a program that downloads files, like [`run`]. After a temporary network failure, runs the program again after each pause
/// in `pauses`. A build of an hour should not fail because a server did not answer once.
///
/// # Errors
/// The same errors as [`run`].
pub(crate) fn fetch(command: &mut Command, limit: Duration, pauses: &[Duration]) -> Result<String, ToolError> {
    let is_passing = |error: &ToolError| match error {
        ToolError::Status { tail, .. } => TEMPORARY_ERRORS.iter().any(|word| tail.contains(word)),
        ToolError::Start { .. } | ToolError::Late { .. } | ToolError::Wait { .. } => false,
    };
    retry(pauses, |error, pause| is_passing(error).then_some(pause), || run(command, limit))
}

fn wait_error(program: &str, source: io::Error) -> ToolError {
    ToolError::Wait { program: program.to_owned(), source }
}

/// Returns the name of the program and its first argument, for example `go build`.
fn program_name(command: &Command) -> String {
    let words = std::iter::once(command.get_program()).chain(command.get_args().take(1));
    words.map(|word| word.to_string_lossy()).collect::<Vec<_>>().join(" ")
}

fn lines(pipe: impl Read, is_kept: impl Fn(&str) -> bool) -> String {
    let mut text = String::new();
    for line in BufReader::new(pipe).split(b'\n').map_while(Result::ok) {
        let line = String::from_utf8_lossy(&line);
        tracing::debug!("{line}");
        if is_kept(&line) {
            text.extend([&line, "\n"]);
        }
    }
    text
}

fn tail(text: &str) -> String {
    let lines: Vec<_> = text.lines().collect();
    lines[lines.len().saturating_sub(TAIL_LINES)..].join("\n")
}

/// The time limit for a program that replaces FMP's own client. 130 MB, the size of the largest release file, take this long at
/// 0.6 Mbit/s.
const CURL_LIMIT: Duration = Duration::from_mins(30);

/// Downloads a file to `path` with `program`, which takes curl's arguments.
pub(crate) fn curl(program: &Path, url: &str, path: &Path) -> Result<(), ToolError> {
    let mut curl = Command::new(program);
    curl.args(["--fail", "--location", "--silent", "--show-error", "--proto", "=https", "--tlsv1.2"]);
    curl.args(["--retry", "3", "--connect-timeout", "20", "--output"]).arg(path).arg("--").arg(url);
    run(&mut curl, CURL_LIMIT).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str, limit: Duration) -> Result<String, ToolError> {
        run(Command::new("sh").args(["-c", script]), limit)
    }

    #[test]
    fn a_failed_program_is_quoted_with_its_last_lines() {
        let error = shell("seq 1 100 >&2; exit 3", Duration::from_mins(1)).unwrap_err().to_string();
        assert!(error.starts_with("`sh -c` ended with exit status: 3; its last lines:\n81\n"), "{error}");
        assert!(error.ends_with("\n100"), "{error}");
    }

    #[test]
    fn temporary_network_failures_are_retried() {
        let folder = tempfile::tempdir().unwrap();
        let answers = |script: &str| {
            let mut command = Command::new("sh");
            command.args(["-c", script]).current_dir(folder.path());
            fetch(&mut command, Duration::from_mins(1), &[Duration::ZERO; 2])
        };
        let late =
            "echo x >>asked; [ $(wc -l <asked) = 3 ] && exec cat asked; echo 'reading it: 503 Unavailable' >&2; exit 1";
        assert_eq!(answers(late).unwrap(), "x\nx\nx\n");
        let never = "echo x >>refused; echo 'reading it: 404 Not Found' >&2; exit 1";
        answers(never).unwrap_err();
        assert_eq!(std::fs::read_to_string(folder.path().join("refused")).unwrap(), "x\n");
    }

    #[test]
    fn progress_is_reported_while_a_compiler_runs_and_is_no_part_of_its_error() {
        let folder = tempfile::tempdir().unwrap();
        let mut compiler = Command::new("sh");
        let script = "printf 'one\\nno such type\\ntwo\\n' >&2; until [ -e 2 ]; do :; done; exit 1";
        compiler.args(["-c", script]).current_dir(folder.path());
        let report = |count: usize| std::fs::write(folder.path().join(count.to_string()), "").unwrap();
        let watch = Watch { interval: Duration::from_millis(5), ..Watch::new(|line| !line.contains(' '), &report) };
        let error = run_watched(&mut compiler, Duration::from_mins(1), watch).unwrap_err().to_string();
        assert!(error.ends_with("its last lines:\nno such type"), "{error}");
    }

    #[test]
    fn a_program_that_hangs_is_killed() {
        assert!(matches!(shell("exec sleep 60", Duration::from_millis(50)), Err(ToolError::Late { .. })));
    }

    #[test]
    fn an_error_names_the_program_that_is_not_installed() {
        let error = run(&mut Command::new("/no/such/go"), Duration::from_mins(1)).unwrap_err();
        assert_eq!(error.to_string(), "`/no/such/go` can't be started; check that it is installed");
    }
}
