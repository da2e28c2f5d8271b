//! The error of all functions that work with a [`Cluster`](crate::Cluster).

use std::fmt;

use fmp_core::role::LowerError;
use miette::miette;

/// The result of a function that works with a [`Cluster`](crate::Cluster).
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error with its causes, and with advice for the operator. `{:?}` prints all of it, as the `fmp` program does.
pub struct Error(miette::Report);

impl Error {
    /// What the operator can do about the error, if FMP knows it.
    pub fn help(&self) -> Option<String> {
        self.0.help().map(|help| help.to_string())
    }

    /// The bundle lacks a program or an image, so FMP does not know what to ask the hosts.
    pub(crate) fn no_questions(cause: &LowerError) -> Self {
        Self(miette!(help = cause.remedy(), "the hosts can't be asked: {cause}"))
    }

    /// The bundle lacks a program or an image, so no plan can be made.
    pub(crate) fn no_plan(cause: &LowerError) -> Self {
        Self(miette!(help = cause.remedy(), "the plan can't be made: {cause}"))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, f)
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.0, f)
    }
}

impl std::error::Error for Error {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        self.0.source()
    }
}

impl From<miette::Report> for Error {
    fn from(report: miette::Report) -> Self {
        Self(report)
    }
}

impl From<Error> for miette::Report {
    fn from(error: Error) -> Self {
        error.0
    }
}
