//! The pipelines for GitHub and GitLab: their files, and what their jobs read and write at the code host.
//!
//! Only the `fmp` program uses this module.

mod api;
mod files;
mod jobs;

pub use self::{
    files::Place,
    jobs::{Job, Progress},
};

/// A service that hosts git repositories and runs their pipelines.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum CodeHost {
    /// GitHub with its Actions.
    GitHub,
    /// GitLab with its CI/CD.
    GitLab,
}

impl CodeHost {
    /// The size in bytes of the largest text that a job writes. GitHub takes 65,536 characters in a comment and GitLab 1,000,000;
    /// the rest is for the mark by which FMP finds its comment, and for the lines about its commit.
    const fn max_bytes(self) -> usize {
        match self {
            Self::GitHub => 65_000,
            Self::GitLab => 999_000,
        }
    }
}
