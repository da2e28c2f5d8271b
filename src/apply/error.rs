//! Errors that prevent a run from starting or continuing.

use fmp_core::{Finding, NodeName, role::LowerError};
use fmp_exec::lease::Refused;
use fmp_providers::driver::DriveError;
use miette::miette;

use crate::{ErrorKind, upgrade::Obstacles};

/// The reason why the last round of a run did not start. This round changed nothing.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ApplyError {
    /// The bundle lacks a program or an image that the cluster needs, so FMP does not know what to ask the hosts.
    #[error("the hosts can't be asked")]
    Questions(#[source] LowerError),
    /// The bundle lacks a program or an image that the cluster needs, so there is no plan.
    #[error("the plan can't be made")]
    Plan(#[source] LowerError),
    /// New hosts do not meet the requirements of their profile.
    #[error("{} errors on new hosts: nothing was changed: {}", .0.len(), messages(.0))]
    Unfit(Vec<Finding>),
    /// The next plan would begin an upgrade, or one of its hops, that would stop half-way.
    #[error("{0}")]
    Upgrade(Obstacles),
    /// The next plan would make these changes, which were not reviewed.
    #[error("the next plan needs more than what was reviewed:\n  {}", .0.join("\n  "))]
    Unreviewed(Vec<String>),
    /// No provider can store a lease on this main.
    #[error("no provider can store the lease on {0}: one has to return it from `Provider::lease`")]
    NoLease(NodeName),
    /// Another run holds the lease, or too few mains answer.
    #[error(transparent)]
    Refused(#[from] Refused),
    /// Commands of earlier runs have not ended on some hosts. One sentence for each host.
    #[error("{}", .0.join("; "))]
    Unfenced(Vec<String>),
    /// The plan is not valid, or no provider can carry out one of its steps.
    #[error(transparent)]
    Rejected(#[from] DriveError),
    /// The run was asked to stop while no plan was being carried out.
    #[error("stopped as requested; the next plan shows what is left to do")]
    Stopped,
}

impl ApplyError {
    /// The kind that this error has as an [`Error`](crate::Error).
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::Questions(cause) | Self::Plan(cause) => ErrorKind::of(cause),
            Self::Unfit(_) | Self::Upgrade(_) | Self::Unreviewed(_) => ErrorKind::Refused,
            Self::Refused(Refused::NoMajority { .. }) => ErrorKind::Unreachable,
            Self::Refused(Refused::Held(_) | Refused::Overtaken(_)) | Self::Unfenced(_) => ErrorKind::Busy,
            Self::Rejected(DriveError::Plan(_)) => ErrorKind::Input,
            Self::NoLease(_) | Self::Rejected(_) => ErrorKind::Unsupported,
            Self::Stopped => ErrorKind::Stopped,
        }
    }
}

impl From<ApplyError> for crate::Error {
    /// Adds advice to the error.
    fn from(error: ApplyError) -> Self {
        let help = "nothing was changed; find the command on the host with `ls /run/fmp/running` and `systemctl status NAME`, \
                    wait until it has ended or stop it, then run `fmp apply` again";
        match &error {
            ApplyError::Questions(cause) => Self::no_questions(cause),
            ApplyError::Plan(cause) => Self::no_plan(cause),
            ApplyError::Unfenced(_) => error.kind().error(miette!(help = help, "{error}")),
            _ => error.kind().error(miette::Report::from_err(error)),
        }
    }
}

fn messages(findings: &[Finding]) -> String {
    findings.iter().map(|finding| format!("{}: {}", finding.subject, finding.message)).collect::<Vec<_>>().join("; ")
}
