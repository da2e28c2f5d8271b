//! `policies`: reads, suspends or removes the rules of kube-network-policies in the kernel.

mod nftables;

use std::{
    fs, io, thread,
    time::{Duration, Instant},
};

use fmp_core::{
    host_program::{Exit, Problem, ProblemKind},
    network_policies::{PROGRAM as TABLE, QUEUE, SELECTED_PODS},
};
use serde::Serialize;

use crate::{
    answer::{self, Answer as _},
    arguments::Arguments,
};

/// The kernel's list of the queues that a program reads. Each line begins with the number of a queue.
const QUEUES: &str = "/proc/net/netfilter/nfnetlink_queue";

/// The time between two looks at the kernel. A look costs one file and one message.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The answer of the command.
#[derive(Serialize)]
struct State {
    enforced: bool,
}

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let (suspends, removes) = (arguments.flag("suspend")?, arguments.flag("remove")?);
    let limit = arguments.optional("seconds")?.map(|word| crate::arguments::parse("seconds", &word)).transpose()?;
    arguments.end()?;
    match (suspends, removes, limit) {
        (true, false, None) => nftables::empty_set(TABLE, SELECTED_PODS).map_err(refused)?,
        (false, true, None) => nftables::delete_table(TABLE).map_err(refused)?,
        (false, false, Some(seconds)) => wait(Duration::from_secs(seconds))?,
        (false, false, None) => {}
        _ => return Err(Problem::usage("give only one of --suspend, --remove and --seconds")),
    }
    answer::print(&State { enforced: is_enforced()? })
}

fn wait(limit: Duration) -> Result<(), Problem> {
    let began = Instant::now();
    while !is_enforced()? {
        if began.elapsed() >= limit {
            let message = format!("{TABLE} does not enforce policies after {} s", limit.as_secs());
            return Err(Problem::new(ProblemKind::Unavailable, message));
        }
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// Whether the rules exist and a program reads their queue. The program opens the queue after it has written the rules.
fn is_enforced() -> Result<bool, Problem> {
    // The file exists only while the kernel's module is loaded.
    let queues = fs::read_to_string(QUEUES).unwrap_or_default();
    let is_read =
        queues.lines().filter_map(|line| line.split_whitespace().next()?.parse().ok()).any(|n: u16| n == QUEUE);
    Ok(is_read && nftables::has_table(TABLE).map_err(refused)?)
}

#[expect(clippy::needless_pass_by_value, reason = "the signature suits `map_err`")]
fn refused(error: io::Error) -> Problem {
    Problem::new(ProblemKind::File, format!("the kernel refuses a request about the table {TABLE}: {error}"))
}
