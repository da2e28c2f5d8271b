//! The error of all functions that work with a [`Cluster`](crate::Cluster).

use std::fmt;

/// The result of a function that works with a [`Cluster`](crate::Cluster).
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// An error with its causes, and with advice for the operator. `{:?}` prints all of it, as the `fmp` program does.
pub struct Error(miette::Report);

impl Error {
    /// What the operator can do about the error, if FMP knows it.
    pub fn help(&self) -> Option<String> {
        self.0.help().map(|help| help.to_string())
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
