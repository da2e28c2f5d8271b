//! Runs `virsh` on one hypervisor, and sorts its errors.

use std::{sync::Arc, time::Duration};

use tokio::time::{Instant, sleep};

use crate::{
    environment::hypervisor::HypervisorError,
    hosts::error_with_causes,
    transport::{Input, Output, Transport, TransportError, question::within},
};

/// The time limit for a question. A hypervisor that hangs delays each plan by this time.
pub(super) const QUESTION: Duration = Duration::from_secs(20);

/// The time limit for a change of a machine. libvirt gives QEMU 30 seconds to start, and 40 to end.
pub(super) const CHANGE: Duration = Duration::from_mins(3);

/// The time limit for copying an image. A gigabyte needs 45 minutes at 3 Mbit/s.
pub(super) const COPY: Duration = Duration::from_hours(2);

/// The pause before a busy pool is asked again.
const PAUSE: Duration = Duration::from_secs(2);

/// Gives `virsh` a pipe, which it can open as `/dev/stdin`. The standard input of an SSH session may be a socket.
const WITH_INPUT: &str = r#"cat | "$@""#;

/// Prints the SHA-256 of the output of a command.
const WITH_DIGEST: &str = r#""$@" | sha256sum"#;

/// `virsh` on one hypervisor.
#[derive(Debug)]
pub(super) struct Virsh {
    /// The name of the hypervisor in `cluster.toml`.
    pub(super) host: String,
    pub(super) uri: String,
    /// The name of the storage pool for images, disks and seeds.
    pub(super) pool: String,
    pub(super) transport: Arc<dyn Transport>,
}

impl Virsh {
    /// Runs one command, or several that are separated by `;` in one argument. Returns the output.
    pub(super) async fn run(&self, limit: Duration, words: &[&str]) -> Result<String, HypervisorError> {
        let begun = Instant::now();
        loop {
            let output = self.output(limit, "virsh", &self.arguments(words), Input::Empty).await?;
            match self.answer(words, &output) {
                // libvirt goes on copying a disk after the run that asked for it was killed.
                Err(HypervisorError::Busy { .. }) if begun.elapsed() < limit => sleep(PAUSE).await,
                answer => return answer,
            }
        }
    }

    /// Runs a command that reads `input` from the file `/dev/stdin`.
    pub(super) async fn feed(&self, limit: Duration, words: &[&str], input: Input) -> Result<(), HypervisorError> {
        self.in_pipeline(WITH_INPUT, limit, words, input).await.map(drop)
    }

    /// Runs a command that writes to the file `/dev/stdout`, and returns the SHA-256 of that in hexadecimal digits.
    pub(super) async fn digest(&self, words: &[&str]) -> Result<String, HypervisorError> {
        let line = self.in_pipeline(WITH_DIGEST, COPY, words, Input::Empty).await?;
        Ok(line.split_whitespace().next().unwrap_or_default().to_owned())
    }

    async fn in_pipeline(
        &self,
        script: &str,
        limit: Duration,
        words: &[&str],
        input: Input,
    ) -> Result<String, HypervisorError> {
        let arguments = [&["-c", script, "fmp", "virsh"][..], &self.arguments(words)].concat();
        self.answer(words, &self.output(limit, "sh", &arguments, input).await?)
    }

    pub(super) fn arguments<'a>(&'a self, words: &[&'a str]) -> Vec<&'a str> {
        [&["--quiet", "--connect", &self.uri][..], words].concat()
    }

    /// Runs any program on the hypervisor.
    pub(super) async fn output(
        &self,
        limit: Duration,
        program: &str,
        arguments: &[&str],
        input: Input,
    ) -> Result<Output, HypervisorError> {
        let host = self.host.clone();
        match within(limit, self.transport.run(program, arguments, input)).await {
            Some(Ok(output)) => Ok(output),
            Some(Err(error)) => Err(self.not_connected(&error)),
            None => Err(HypervisorError::Silent { host, why: format!("no answer within {} s", limit.as_secs()) }),
        }
    }

    fn not_connected(&self, error: &TransportError) -> HypervisorError {
        let (host, why) = (self.host.clone(), error_with_causes(error));
        if error.is_transient() {
            return HypervisorError::Silent { host, why };
        }
        // The transport's own advice for these errors names tables of nodes.
        let remedy = match error {
            TransportError::Authentication { .. } => {
                "write the right user into `hosts` as USER@HOST, and check that `ssh` logs in with it"
            }
            TransportError::HostKeyUnknown { .. } => {
                "log in once with `ssh`, and compare the fingerprint before you accept it"
            }
            TransportError::HostKeyChanged { .. } => {
                "find out why before you trust it, then correct ~/.ssh/known_hosts"
            }
            _ => error.remedy(),
        };
        HypervisorError::NoAccess { host, why, remedy: remedy.to_owned() }
    }

    /// Returns the output of a command that has succeeded. The status of several commands is only that of the last one, so any
    /// error message counts as a failure.
    fn answer(&self, words: &[&str], output: &Output) -> Result<String, HypervisorError> {
        let complaint = output.complaint();
        if output.success() && !complaint.lines().any(|line| line.starts_with("error:")) {
            return Ok(output.text().into_owned());
        }
        let lines = complaint.lines().map(|line| line.trim_start_matches("error:").trim());
        let said = lines.filter(|line| !line.is_empty()).collect::<Vec<_>>().join(": ");
        let (host, has) = (self.host.clone(), |parts: &[&str]| parts.iter().any(|part| complaint.contains(part)));
        let no_access = |why: &str, remedy: &str| HypervisorError::NoAccess {
            host: host.clone(),
            why: why.to_owned(),
            remedy: remedy.to_owned(),
        };
        Err(if output.status == 127 {
            no_access("it has no `virsh`", "install libvirt there; Debian's package is libvirt-daemon-system")
        } else if has(&["failed to connect to the hypervisor"]) {
            if has(&["Permission denied", "authentication"]) {
                no_access(&said, "run FMP as root, or as a member of the group `libvirt`")
            } else {
                HypervisorError::Silent { host, why: said }
            }
        } else if has(&["No space left on device", "Not enough space left", "Disk quota exceeded"]) {
            HypervisorError::StorageFull { host, storage: self.pool.clone(), said }
        } else if has(&["still being allocated", "asynchronous jobs running", "is still in use"]) {
            HypervisorError::Busy { host, said }
        } else {
            let command = words.first().and_then(|command| command.split(' ').next()).unwrap_or_default();
            self.failed(&format!("`virsh {command}`"), said)
        })
    }

    pub(super) fn failed(&self, doing: &str, said: String) -> HypervisorError {
        HypervisorError::Failed { host: self.host.clone(), doing: doing.to_owned(), said }
    }
}
