//! The error of all functions that work with a [`Cluster`](crate::Cluster).

use std::fmt;

use fmp_core::role::LowerError;
use miette::miette;

/// The result of a function that works with a [`Cluster`](crate::Cluster).
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error with its [kind](ErrorKind), its causes, and advice for the operator. `{:?}` prints it as the `fmp` program does.
///
/// # Example
/// ```
/// let error = fmp::Cluster::open("nowhere/cluster.toml").unwrap_err();
/// assert_eq!(error.kind(), fmp::ErrorKind::Config);
/// eprintln!("{error:?}");
/// ```
pub struct Error {
    kind: ErrorKind,
    report: miette::Report,
}

/// What has gone wrong, for programs. The text of an [`Error`] may change in any release; its kind stays, unless it is
/// [`Other`](Self::Other).
///
/// # Example
/// ```
#[doc = in_folder!("new")]
/// use fmp::ErrorKind;
///
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let entries = match fmp::history(&cluster).await {
///     Ok(history) => history.entries,
///     Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
///     Err(error) => return Err(error.into()),
/// };
/// assert!(entries.is_empty());
/// # Ok(()) }
/// ```
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorKind {
    /// `cluster.toml`, or a manifest or another file that it names, is missing or has mistakes.
    Config,
    /// The bundle's lock is missing or damaged, or does not fit the cluster; or the bundle can't be built.
    Bundle,
    /// The SSH settings of a node, or the credentials for a registry or a bucket, can't be used.
    Access,
    /// A file that the caller has named can't be read or used: a saved plan, an observation, a backup, a key.
    Input,
    /// A file or folder on this computer can't be written.
    Io,
    /// Too few hosts answer, or the API or a bucket does not. The same call may succeed later.
    Unreachable,
    /// Another run is changing the cluster, or commands of an earlier run have not ended. The same call may succeed later.
    Busy,
    /// Work on a host has failed, and may be partly done.
    Host,
    /// A safety check has refused to go on.
    Refused,
    /// The run was asked to stop.
    Stopped,
    /// The cluster or the bucket does not have what was asked for.
    NotFound,
    /// This cluster can't do it: it is simulated, has no section for it in `cluster.toml`, was opened without its manifests, or
    /// has no provider for it; or the simulator can't copy it.
    Unsupported,
    /// Any other error. A later release may give it another kind, so match it with `_`.
    Other,
}

impl Error {
    /// What has gone wrong.
    pub const fn kind(&self) -> ErrorKind {
        self.kind
    }

    /// What the operator can do about the error, if FMP knows it.
    pub fn help(&self) -> Option<String> {
        self.report.help().map(|help| help.to_string())
    }

    /// The bundle lacks a program or an image, so FMP does not know what to ask the hosts.
    pub(crate) fn no_questions(cause: &LowerError) -> Self {
        ErrorKind::of(cause).error(miette!(help = cause.remedy(), "the hosts can't be asked: {cause}"))
    }

    /// The bundle lacks a program or an image, so no plan can be made.
    pub(crate) fn no_plan(cause: &LowerError) -> Self {
        ErrorKind::of(cause).error(miette!(help = cause.remedy(), "the plan can't be made: {cause}"))
    }
}

impl ErrorKind {
    /// An error of this kind.
    pub(crate) const fn error(self, report: miette::Report) -> Error {
        Error { kind: self, report }
    }

    pub(crate) const fn of(cause: &LowerError) -> Self {
        match cause {
            LowerError::Minor { .. } | LowerError::Taken { .. } => Self::Config,
            LowerError::Graph(_) => Self::Other,
            _ => Self::Bundle,
        }
    }
}

/// Gives a kind to the error of a result.
pub(crate) trait WithKind<T> {
    /// An error that has a kind keeps it.
    fn kind(self, kind: ErrorKind) -> Result<T>;
}

impl<T, E: Into<Error>> WithKind<T> for Result<T, E> {
    fn kind(self, kind: ErrorKind) -> Result<T> {
        self.map_err(Into::into).map_err(|error: Error| match error.kind {
            ErrorKind::Other => Error { kind, ..error },
            _ => error,
        })
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.report, f)
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.report, f)
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.report.source()
    }
}

impl From<LowerError> for Error {
    fn from(cause: LowerError) -> Self {
        Self::no_plan(&cause)
    }
}

impl From<miette::Report> for Error {
    fn from(report: miette::Report) -> Self {
        ErrorKind::Other.error(report)
    }
}

impl From<Error> for miette::Report {
    fn from(error: Error) -> Self {
        error.report
    }
}
