//! The failure of a step. A [`Failure`] also says whether the change may have happened, and whether to try again.

use std::{error::Error, iter::successors};

use serde::{Deserialize, Serialize};

/// The failure of a step.
#[derive(Debug, thiserror::Error)]
#[error("{kind}")]
pub struct Failure {
    /// Whether the change may have happened in spite of the failure.
    pub effect: Effect,
    /// Whether to try the step again.
    pub retry: Retry,
    /// What went wrong, and what a person can do. A fragment that reads well after "failed:".
    pub kind: FailureKind,
    /// The error that caused the failure.
    #[source]
    pub source: Option<Box<dyn Error + Send + Sync>>,
}

/// Whether a failed step may have changed something.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    /// Nothing was changed.
    None,
    /// The change may have happened, completely or partly.
    MayHaveHappened,
}

/// Whether to try a failed step again.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Retry {
    /// Try again, since the cause may disappear by itself.
    Later,
    /// Don't try again. A person has to repair something first.
    Never,
}

/// The kind of a failure, with its details.
#[derive(Debug, thiserror::Error)]
pub enum FailureKind {
    /// The host can't be reached.
    #[error("{0} can't be reached")]
    Unreachable(String),
    /// The connection was lost while the change was made.
    #[error("the connection to {0} was lost")]
    Lost(String),
    /// A program on the host ended with an error.
    #[error("`{program}` on {host} ended with status {status}: {stderr}")]
    Program {
        /// The name of the host.
        host: String,
        /// The name of the program, or its task in words.
        program: String,
        /// The exit status of the program.
        status: i32,
        /// The end of the program's error output.
        stderr: String,
    },
    /// The file system has too little free space.
    #[error("{host} has too little disk space for {path}: free {needed} bytes, then run `fmp apply` again")]
    NoRoom {
        /// The name of the host.
        host: String,
        /// The path of the file that could not be written.
        path: String,
        /// How many bytes have to be free, including a reserve of a fifth.
        needed: u64,
    },
    /// A step did not reach the expected state in time.
    #[error("{}", deadline_text(what, *seconds, last))]
    Deadline {
        /// The expected state, as in "waiting for kubelet.service to run".
        what: String,
        /// How many seconds the provider has waited. 0 if the provider checked the state only once and the step is tried
        /// again.
        seconds: u64,
        /// The last observed state.
        last: String,
    },
    /// A newer run has taken over the host, so the host refuses commands of this run.
    #[error("a newer run of fmp (epoch {newer}) has taken over {host}; this run stops")]
    Fenced {
        /// The name of the host that refused the command.
        host: String,
        /// The epoch of the newer run.
        newer: u64,
    },
    /// Pods stay on a node that should be drained.
    #[error("{node} could not be drained: {by}: {pods}; {}", by.remedy(node))]
    Undrained {
        /// The name of the node.
        node: String,
        /// The reason why the pods stay.
        by: Holdup,
        /// The names of the pods, as `kubectl` writes them.
        pods: String,
    },
    /// The data that a host received is incomplete or damaged.
    #[error("the data that was sent to {0} arrived incomplete or damaged")]
    Torn(String),
    /// A blob of the bundle is missing or damaged.
    #[error("{0}")]
    Bundle(String),
    /// Any other failure. The text is a fragment that also says what a person can do.
    #[error("{0}")]
    Other(String),
}

/// Returns the text of [`FailureKind::Deadline`].
fn deadline_text(what: &str, seconds: u64, last: &str) -> String {
    match seconds {
        0 => format!("waiting for {what}"),
        _ => format!("timed out after {seconds} s of waiting for {what}; last state: {last}"),
    }
}

/// The reason why pods stay on a node that should be drained.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Holdup {
    /// The pods have data in an `emptyDir`, which an eviction deletes.
    #[error("pods have data in an emptyDir, which an eviction deletes")]
    LocalData,
    /// No controller would create the pods again.
    #[error("no controller would create these pods again")]
    Unmanaged,
    /// A `PodDisruptionBudget` allows no eviction now.
    #[error("a PodDisruptionBudget allows no eviction now")]
    Budget,
    /// The pods did not terminate within the time limit.
    #[error("pods have not terminated in time")]
    Slow,
}

impl Holdup {
    /// Returns what a person can do to drain the node.
    pub fn remedy(self, node: &str) -> String {
        match self {
            Self::LocalData | Self::Unmanaged => {
                format!(
                    "save their data, then allow the eviction in cluster.toml with `consent = [\"evict {node}\"]`, \
                 or on all nodes with `\"evict *\"`"
                )
            }
            Self::Budget => "run more replicas or relax the budget, then run `fmp apply` again".to_owned(),
            Self::Slow => "run `fmp apply` again when they have terminated".to_owned(),
        }
    }
}

/// A [`Failure`] as plain data, which can be compared and saved.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FailureSummary {
    /// Whether the change may have happened in spite of the failure.
    pub effect: Effect,
    /// Whether to try the step again.
    pub retry: Retry,
    /// The failure in words, and what a person can do.
    pub what: String,
    /// The causes of the failure. Each one was caused by the next.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub causes: Vec<String>,
}

impl From<&Failure> for FailureSummary {
    fn from(failure: &Failure) -> Self {
        let first: Option<&dyn Error> = failure.source.as_deref().map(|source| source as _);
        let causes = successors(first, |&error| error.source()).map(ToString::to_string).collect();
        Self { effect: failure.effect, retry: failure.retry, what: failure.kind.to_string(), causes }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_state_that_is_checked_once_is_waited_for_and_not_late() {
        let text = |seconds| {
            let what = "kubelet.service to run".to_owned();
            FailureKind::Deadline { what, seconds, last: "activating".to_owned() }.to_string()
        };
        assert_eq!(text(0), "waiting for kubelet.service to run");
        assert_eq!(text(30), "timed out after 30 s of waiting for kubelet.service to run; last state: activating");
    }
}
