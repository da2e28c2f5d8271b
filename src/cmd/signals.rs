//! Requests to stop: Ctrl-C, SIGTERM, and the SIGHUP of a terminal that is closed.

use std::fs;

use tokio::{
    signal::unix::{Signal, SignalKind, signal},
    sync::mpsc,
};

/// Receives one message for each SIGINT or SIGTERM, and one for the first SIGHUP. A closed terminal may cause two of these: the shell
/// passes its own on, and the kernel sends another one when the shell ends. A second message would not wait for running steps.
pub(crate) fn requests_to_stop() -> mpsc::Receiver<()> {
    let (send, requests) = mpsc::channel(4);
    let mut kinds = vec![(SignalKind::interrupt(), usize::MAX), (SignalKind::terminate(), usize::MAX)];
    if !ignores_hangup() {
        kinds.push((SignalKind::hangup(), 1));
    }
    for (kind, times) in kinds {
        // If the system refuses a handler, its signal ends the program at once.
        if let Ok(signal) = signal(kind) {
            tokio::spawn(pass_on(signal, times, send.clone()));
        }
    }
    requests
}

/// Does `work` until a signal asks the program to stop. The work is dropped then, which removes its temporary files.
pub(crate) async fn until_stopped<T>(work: impl Future<Output = miette::Result<T>>) -> miette::Result<T> {
    let mut requests = requests_to_stop();
    tokio::select! {
        result = work => result,
        Some(()) = requests.recv() => Err(miette::miette!("stopped as requested; the command can be repeated")),
    }
}

/// Passes a signal on at most so many times. Its handler stays afterwards, so further ones have no effect.
async fn pass_on(mut signal: Signal, times: usize, send: mpsc::Sender<()>) {
    for _ in 0..times {
        if signal.recv().await.is_none() || send.send(()).await.is_err() {
            return;
        }
    }
}

/// Whether the program was started to go on without its terminal, as `nohup` does it. Linux tells which signals a process ignores
/// ([`SigIgn`](https://man7.org/linux/man-pages/man5/proc_pid_status.5.html)).
fn ignores_hangup() -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|signals| u64::from_str_radix(signals.trim(), 16).ok());
    // SIGHUP has the number 1, and so the first bit.
    ignored.is_some_and(|signals| signals & 1 == 1)
}

#[cfg(test)]
mod tests {
    use rustix::process::{self, getpid, kill_process};

    use super::*;

    #[tokio::test]
    async fn a_closed_terminal_is_one_request_to_stop() {
        let mut hangups = signal(SignalKind::hangup()).unwrap();
        let mut requests = requests_to_stop();
        for _ in 0..2 {
            kill_process(getpid(), process::Signal::HUP).unwrap();
            hangups.recv().await.unwrap();
            tokio::task::yield_now().await;
        }
        requests.recv().await.unwrap();
        tokio::task::yield_now().await;
        assert!(requests.is_empty());
    }
}
