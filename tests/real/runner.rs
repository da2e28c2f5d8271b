//! Runs the checks: decides which checks run, in which order and for how long, and deletes the machines.
//!
//! The runner does not know what a check does. A check fails by a panic, like every test in Rust. Each check gets new machines, so
//! its result does not depend on the checks before it. With `FMP_ONE_CLUSTER=1` checks go on with the cluster that they find, which
//! is faster. With `FMP_KEEP=1` the machines also stay at the end, so that a person can examine them and the next run can use them.

use std::{
    env,
    fs::{self, File, TryLockError},
    io::Write as _,
    os::unix::fs::MetadataExt as _,
    panic::{AssertUnwindSafe, catch_unwind},
    process::ExitCode,
    sync::{Arc, mpsc},
    thread,
    time::{Duration, Instant},
};

use fmp::providers::environment::local::missing_programs;

use crate::lab::{self, Lab};

/// One check of the cluster.
pub(crate) struct Check {
    /// The name of the check. Every name begins with `real_`, so that `--skip real_` leaves out all checks.
    pub(crate) name: &'static str,
    /// The state of the machines in which the check begins.
    pub(crate) begin: Begin,
    /// The time limit of the check in minutes. After the time limit the check has failed, and the remaining checks do not run,
    /// because their results could not be trusted.
    pub(crate) minutes: u64,
    /// The function of the check. It panics if the cluster is not as expected.
    pub(crate) run: fn(&Lab),
}

/// The state of the machines in which a check begins.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Begin {
    /// No machine exists.
    Nothing,
    /// The cluster exists, and `fmp plan` finds no changes.
    InSync,
}

/// How many checks have passed, have failed or were skipped.
#[derive(Debug, Default)]
struct Totals {
    passed: usize,
    failed: usize,
    skipped: usize,
}

/// Runs the checks that the program's arguments select.
pub(crate) fn run(checks: &'static [Check]) -> ExitCode {
    let chosen = Selection::parse(env::args().skip(1));
    let checks: Vec<&Check> = checks.iter().filter(|check| chosen.has(check.name)).collect();
    if chosen.list {
        for check in checks {
            say(&format!("{}: test", check.name));
        }
        return ExitCode::SUCCESS;
    }
    let tally = match (checks.is_empty(), missing_requirement()) {
        (true, _) => Totals::default(),
        (false, Some(why)) => skip(&checks, &why),
        (false, None) => {
            let Ok(_lock) = take_lock() else {
                say(&format!("another test run is in progress: it has locked {LOCK}"));
                return ExitCode::FAILURE;
            };
            run_on_machines(&checks)
        }
    };
    conclude(&tally)
}

/// The lock file of all test runs on this computer. Only one run may use the machines, because each run deletes the machines that
/// it finds. `scripts/lib/common.sh` uses the same file.
const LOCK: &str = "/tmp/fmp-tests.lock";

/// Takes the lock, unless the script that has started this run already holds the lock.
fn take_lock() -> Result<Option<File>, TryLockError> {
    if env::var_os("FMP_RUN").is_some() {
        return Ok(None);
    }
    let file = File::open(LOCK).or_else(|_| File::create(LOCK)).map_err(TryLockError::Error)?;
    file.try_lock()?;
    Ok(Some(file))
}

/// Returns why machines can't be created on this computer, or `None` if they can.
fn missing_requirement() -> Option<String> {
    let root = fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0);
    let missing = missing_programs();
    match (root, missing.as_slice(), lab::lock_path().exists()) {
        (false, ..) => Some("needs root".to_owned()),
        (true, [], true) => None,
        (true, [], false) => Some("needs a bundle: ./scripts/build-bundle".to_owned()),
        (true, programs, _) => Some(format!("needs {}", programs.join(", "))),
    }
}

/// Reports all checks as skipped. In CI the checks count as failed, because no check may be skipped there.
fn skip(checks: &[&Check], why: &str) -> Totals {
    let forbidden = env::var_os("CI").is_some_and(|ci| ci == "true");
    for check in checks {
        let verdict = if forbidden { "FAILED, can't be skipped in CI" } else { "skipped" };
        say(&format!("test {} ... {verdict}: {why}", check.name));
    }
    if forbidden {
        Totals { failed: checks.len(), ..Totals::default() }
    } else {
        Totals { skipped: checks.len(), ..Totals::default() }
    }
}

fn run_on_machines(checks: &[&'static Check]) -> Totals {
    let mut tally = Totals::default();
    let lab = Arc::new(Lab::new());
    let keep = env::var_os("FMP_KEEP").is_some();
    // A killed run may have left its machines. Delete them first.
    if !keep {
        lab.destroy();
    }
    for (at, check) in checks.iter().enumerate() {
        let started = Instant::now();
        let verdict = run_one(&lab, check);
        let seconds = started.elapsed().as_secs_f64();
        say(&format!("test {} ... {} in {seconds:.1} s", check.name, verdict.word()));
        match verdict {
            Verdict::Passed => tally.passed += 1,
            Verdict::Failed => tally.failed += 1,
            Verdict::OutOfTime => {
                tally.failed += 1;
                let rest = &checks[at + 1..];
                for check in rest {
                    say(&format!("test {} ... FAILED, not begun", check.name));
                }
                tally.failed += rest.len();
                break;
            }
        }
    }
    if keep {
        say("the machines are kept, as FMP_KEEP asks");
    } else if catch_unwind(AssertUnwindSafe(|| lab.destroy())).is_err() {
        say("the machines could not be deleted");
        tally.failed += 1;
    }
    tally
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Passed,
    Failed,
    OutOfTime,
}

impl Verdict {
    const fn word(self) -> &'static str {
        match self {
            Self::Passed => "ok",
            Self::Failed => "FAILED",
            Self::OutOfTime => "FAILED, out of time",
        }
    }
}

/// Runs a check in a separate thread with the name of the check. So the message of a panic names the check, and the runner can go
/// on if a check hangs.
fn run_one(lab: &Arc<Lab>, check: &'static Check) -> Verdict {
    say(&format!("test {} ...", check.name));
    let (tell, told) = mpsc::channel();
    let lab = lab.clone();
    let body = move || {
        let whole = catch_unwind(AssertUnwindSafe(|| {
            match check.begin {
                Begin::Nothing => lab.destroy(),
                Begin::InSync if shares_cluster() => lab.bring_in_sync(),
                Begin::InSync => {
                    lab.destroy();
                    lab.bring_in_sync();
                }
            }
            (check.run)(&lab);
        }));
        // Sending fails if the time limit was reached.
        _ = tell.send(whole.is_ok());
    };
    thread::Builder::new().name(check.name.to_owned()).spawn(body).expect("a thread can be made");
    match told.recv_timeout(Duration::from_mins(check.minutes)) {
        Ok(true) => Verdict::Passed,
        Ok(false) => Verdict::Failed,
        Err(_) => Verdict::OutOfTime,
    }
}

fn shares_cluster() -> bool {
    ["FMP_ONE_CLUSTER", "FMP_KEEP"].iter().any(|name| env::var_os(name).is_some())
}

fn conclude(tally: &Totals) -> ExitCode {
    let Totals { passed, failed, skipped } = tally;
    let word = if *failed == 0 { "ok" } else { "FAILED" };
    say(&format!("\ntest result: {word}. {passed} passed; {failed} failed; {skipped} ignored\n"));
    let and_skipped = if *skipped == 0 { String::new() } else { format!(", {skipped} skipped") };
    say(&format!("{passed} passed, {failed} failed{and_skipped}"));
    if *failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Prints one line of progress.
pub(crate) fn say(line: &str) {
    let mut out = std::io::stdout().lock();
    _ = writeln!(out, "{line}");
    _ = out.flush();
}

/// The checks that the program's arguments select. Only the common arguments of `cargo test` are supported.
#[derive(Debug, Default)]
struct Selection {
    only: Vec<String>,
    skip: Vec<String>,
    exact: bool,
    list: bool,
}

impl Selection {
    fn parse(mut args: impl Iterator<Item = String>) -> Self {
        let mut chosen = Self::default();
        while let Some(arg) = args.next() {
            match (arg.as_str(), arg.strip_prefix("--skip=")) {
                (_, Some(name)) => chosen.skip.push(name.to_owned()),
                ("--skip", None) => chosen.skip.extend(args.next()),
                ("--exact", None) => chosen.exact = true,
                ("--list", None) => chosen.list = true,
                ("--test-threads" | "--format" | "--color", None) => _ = args.next(),
                (name, None) if !name.starts_with('-') => chosen.only.push(arg),
                (_, None) => {}
            }
        }
        chosen
    }

    fn has(&self, name: &str) -> bool {
        let meets = |word: &String| if self.exact { name == word } else { name.contains(word.as_str()) };
        (self.only.is_empty() || self.only.iter().any(meets)) && !self.skip.iter().any(meets)
    }
}
