//! Asks the person who runs FMP for a password, on the terminal or through the program in `SSH_ASKPASS`, as `ssh` does.
//!
//! An answer is returned in memory, and written nowhere. While a question is open, the time limits of [`within`] stand still.

use std::{
    env,
    fs::File,
    io::{self, Read, Write as _},
    process::{Command, Stdio},
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use fmp_core::Secret;
use rustix::termios::{LocalModes, OptionalActions, SpecialCodeIndex, tcgetattr, tcsetattr};
use tokio::time::{Instant, timeout};

/// The longest answer in bytes.
const ANSWER_LIMIT: usize = 1024;

/// Why a question has no answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(super) enum NoAnswer {
    /// FMP has no terminal, and `SSH_ASKPASS` names no program.
    #[error("there is no terminal to ask for it")]
    Nowhere,
    /// The person gave no answer.
    #[error("it was not given")]
    Declined,
}

/// Asks one question. The answer is not shown on the terminal.
pub(super) async fn ask(question: String) -> Result<Secret, NoAnswer> {
    let _open = OpenQuestion::new();
    tokio::task::spawn_blocking(move || answer(&question)).await.unwrap_or(Err(NoAnswer::Declined))
}

/// Asks on the terminal, or with the program in `SSH_ASKPASS` if there is no terminal or if `SSH_ASKPASS_REQUIRE` prefers it.
fn answer(question: &str) -> Result<Secret, NoAnswer> {
    let program = env::var_os("SSH_ASKPASS").filter(|program| !program.is_empty());
    let wish = env::var("SSH_ASKPASS_REQUIRE").unwrap_or_default();
    let terminal = || File::options().read(true).write(true).open("/dev/tty").ok();
    let terminal = if matches!(wish.as_str(), "force" | "prefer") && program.is_some() { None } else { terminal() };
    match (terminal, program) {
        (Some(mut terminal), _) => ask_on_terminal(&mut terminal, question).unwrap_or(Err(NoAnswer::Declined)),
        (None, Some(program)) if wish != "never" => {
            let output = Command::new(program).arg(question).stdin(Stdio::null()).stderr(Stdio::inherit()).output();
            let output = output.ok().filter(|output| output.status.success()).ok_or(NoAnswer::Declined)?;
            let output = Secret::new(output.stdout);
            read_answer(&mut output.expose())
        }
        (None, _) => Err(NoAnswer::Nowhere),
    }
}

fn ask_on_terminal(terminal: &mut File, question: &str) -> io::Result<Result<Secret, NoAnswer>> {
    let before = tcgetattr(&*terminal)?;
    let mut silent = before.clone();
    // `ISIG` is off, so that Ctrl-C can't end FMP before echo is switched on again.
    silent.local_modes -= LocalModes::ECHO | LocalModes::ICANON | LocalModes::ISIG;
    silent.special_codes[SpecialCodeIndex::VMIN] = 1;
    silent.special_codes[SpecialCodeIndex::VTIME] = 0;
    tcsetattr(&*terminal, OptionalActions::Now, &silent)?;
    let asked = terminal.write_all(question.as_bytes());
    let answer = asked.map(|()| read_answer(terminal));
    tcsetattr(&*terminal, OptionalActions::Now, &before)?;
    terminal.write_all(b"\n")?;
    answer
}

/// Reads one line as a person types it, with Backspace and Ctrl-U. Ctrl-C and Ctrl-D decline, and so does an empty line.
fn read_answer(from: &mut impl Read) -> Result<Secret, NoAnswer> {
    // The vector never grows, because growing would leave a copy of the answer in memory.
    let mut typed = Vec::with_capacity(ANSWER_LIMIT);
    let mut byte = [0];
    while from.read(&mut byte).is_ok_and(|count| count == 1) {
        match byte[0] {
            b'\n' | b'\r' => break,
            0x03 | 0x04 => return Err(NoAnswer::Declined),
            0x08 | 0x7f => while typed.pop().is_some_and(|last: u8| last & 0xc0 == 0x80) {},
            0x15 => typed.clear(),
            other if typed.len() < ANSWER_LIMIT => typed.push(other),
            _ => return Err(NoAnswer::Declined),
        }
    }
    let answer = Secret::new(typed);
    if answer.expose().is_empty() { Err(NoAnswer::Declined) } else { Ok(answer) }
}

/// How long questions were open since the start of the program.
#[derive(Debug)]
struct QuestionTime {
    open: usize,
    since: Option<Instant>,
    before: Duration,
}

static QUESTION_TIME: Mutex<QuestionTime> = Mutex::new(QuestionTime { open: 0, since: None, before: Duration::ZERO });

impl QuestionTime {
    fn lock() -> MutexGuard<'static, Self> {
        QUESTION_TIME.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn total(&self) -> Duration {
        self.before + self.since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

/// A question that is open until this value is dropped.
struct OpenQuestion;

impl OpenQuestion {
    fn new() -> Self {
        let mut time = QuestionTime::lock();
        time.open += 1;
        time.since.get_or_insert_with(Instant::now);
        Self
    }
}

impl Drop for OpenQuestion {
    fn drop(&mut self) {
        let mut time = QuestionTime::lock();
        time.open -= 1;
        if time.open == 0 {
            time.before = time.total();
            time.since = None;
        }
    }
}

/// Waits for `work` at most for `limit`, or returns `None`. The time in which a person answers a question does not count.
pub(crate) async fn within<T>(limit: Duration, work: impl Future<Output = T>) -> Option<T> {
    tokio::pin!(work);
    let mut left = limit;
    loop {
        let before = QuestionTime::lock().total();
        if let Ok(result) = timeout(left, &mut work).await {
            return Some(result);
        }
        left = QuestionTime::lock().total().saturating_sub(before);
        if left.is_zero() {
            return None;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    fn typed(keys: &str) -> Result<String, NoAnswer> {
        read_answer(&mut keys.as_bytes()).map(|answer| String::from_utf8(answer.expose().to_vec()).unwrap())
    }

    #[test]
    fn an_answer_is_what_is_left_on_the_line() {
        assert_eq!(typed("pass word \nrest"), Ok("pass word ".to_owned()));
        assert_eq!(typed("wrong\u{15}boё\u{7f}\u{8}ar\r"), Ok("bar".to_owned()));
        for declined in ["", "\n", "abc\u{3}", "\u{4}"] {
            assert_eq!(typed(declined), Err(NoAnswer::Declined), "{declined:?}");
        }
        assert_eq!(typed(&"x".repeat(ANSWER_LIMIT + 1)), Err(NoAnswer::Declined));
    }

    async fn let_pass(time: Duration) {
        assert!(timeout(time, pending::<()>()).await.is_err());
    }

    #[tokio::test(start_paused = true)]
    async fn an_open_question_does_not_count_as_waiting() {
        let second = Duration::from_secs(1);
        assert_eq!(within(second, let_pass(2 * second)).await, None);
        let asking = async {
            let open = OpenQuestion::new();
            let_pass(60 * second).await;
            drop(open);
            let_pass(second / 2).await;
        };
        assert_eq!(within(second, asking).await, Some(()));
    }
}
