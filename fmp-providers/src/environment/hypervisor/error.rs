//! The errors of hypervisors, and what a person can do about them.

use fmp_exec::{Effect, Failure, FailureKind, Retry};

/// Why a hypervisor did not do what FMP asked. No field may contain a secret.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum HypervisorError {
    /// The hypervisor can't be reached, or did not answer in time.
    #[error("the hypervisor {host} does not answer: {why}")]
    Silent {
        /// The name of the hypervisor.
        host: String,
        /// The error of the connection.
        why: String,
    },
    /// The hypervisor does not accept the credentials or their privileges, or FMP does not accept its key or certificate.
    #[error("FMP has no access to the hypervisor {host}: {why}")]
    NoAccess {
        /// The name of the hypervisor.
        host: String,
        /// What was refused.
        why: String,
        /// What a person can do.
        remedy: String,
    },
    /// A storage has too little free space.
    #[error("the storage `{storage}` of {host} is full: {said}")]
    StorageFull {
        /// The name of the hypervisor.
        host: String,
        /// The name of the storage.
        storage: String,
        /// The message of the hypervisor.
        said: String,
    },
    /// A machine that is not this node's has the name or the id.
    #[error("{what} on {host} belongs to a machine that FMP did not make for this node")]
    Taken {
        /// The name of the hypervisor.
        host: String,
        /// What is taken, such as "the id 211".
        what: String,
    },
    /// The description of a machine has changed since FMP read it.
    #[error("the description of the machine {machine} has changed during this run")]
    Changed {
        /// The name of the machine.
        machine: String,
    },
    /// The hypervisor still works on an earlier request, such as one of a run that was killed.
    #[error("the hypervisor {host} is busy: {said}")]
    Busy {
        /// The name of the hypervisor.
        host: String,
        /// The message of the hypervisor.
        said: String,
    },
    /// The hypervisor reported another error, or gave an answer that FMP can't read.
    #[error("{doing} on {host} failed: {said}")]
    Failed {
        /// The name of the hypervisor.
        host: String,
        /// The request in words, such as "starting fmp-main-1".
        doing: String,
        /// The message of the hypervisor.
        said: String,
    },
    /// The image on this computer can't be used.
    #[error("the image {path} can't be used: {why}")]
    Image {
        /// The path of the image.
        path: String,
        /// What is wrong with the file.
        why: String,
    },
}

impl HypervisorError {
    /// Returns what a person can do about the error.
    pub fn remedy(&self) -> &str {
        match self {
            Self::Silent { .. } => "check that the hypervisor runs and that this computer reaches it",
            Self::NoAccess { remedy, .. } => remedy,
            Self::StorageFull { .. } => "free some space there, then run the command again",
            Self::Taken { .. } => "rename or remove that machine, or give the node another name or id",
            Self::Changed { .. } => {
                "if another run of FMP is in progress, wait for its end; then run the command again"
            }
            Self::Busy { .. } => "run the command again when it has finished",
            Self::Failed { .. } => "repair this on the hypervisor, then run the command again",
            Self::Image { .. } => "check `image` and `sha256` under [environment.vm]",
        }
    }

    pub(super) fn with_remedy(&self) -> String {
        format!("{self}; {}", self.remedy())
    }
}

impl From<HypervisorError> for Failure {
    fn from(error: HypervisorError) -> Self {
        use HypervisorError::{Busy, Changed, Failed, Image, NoAccess, Silent, StorageFull, Taken};
        let (effect, retry) = match error {
            Silent { .. } | Busy { .. } => (Effect::MayHaveHappened, Retry::Later),
            StorageFull { .. } | Changed { .. } | Failed { .. } => (Effect::MayHaveHappened, Retry::Never),
            NoAccess { .. } | Taken { .. } | Image { .. } => (Effect::None, Retry::Never),
        };
        Self { effect, retry, kind: FailureKind::Other(error.with_remedy()), source: None }
    }
}
