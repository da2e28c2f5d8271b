//! The record in the cluster of which versions of `cluster.toml` were applied, by whom and when.

use fmp_core::{
    applied::{Application, AppliedFile, Difference},
    observed::{Fact, Observed},
};
use fmp_exec::{Context, Questions, provider::HostQuestions};
use miette::miette;
use serde::Serialize;

use crate::{Cluster, ErrorKind, Result};

/// What the cluster has recorded about applied files.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct History {
    /// The text of the last `cluster.toml`, without secrets. `None` if it is too large for the record.
    pub text: Option<String>,
    /// The runs, the newest first.
    pub entries: Vec<Entry>,
}

/// A run that applied a version of `cluster.toml`.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Entry {
    /// The time of the run, in the format of RFC 3339.
    pub time: String,
    /// The user who started the run.
    pub user: String,
    /// The computer on which the run was started.
    pub host: String,
    /// The digest of the specification.
    pub digest: String,
    /// The values that differ from the previous file. `None` if that file is not known.
    pub changes: Option<Vec<Difference>>,
}

/// Reads the history of a cluster.
///
/// # Errors
/// The API does not answer, or the cluster has no record.
///
/// # Example
/// ```
#[doc = in_folder!("platform")]
/// let cluster = fmp::Cluster::open_machines("cluster.toml")?;
/// for entry in fmp::history(&cluster).await?.entries {
///     println!("{}: {} applied {}", entry.time, entry.user, entry.digest);
/// }
/// # Ok(()) }
/// ```
pub async fn history(cluster: &Cluster) -> Result<History> {
    let observed = observe(cluster).await?;
    if let Fact::Unknown(why) = &observed.api {
        let help = "`fmp status` shows what runs";
        return Err(ErrorKind::Unreachable.error(miette!(help = help, "the API does not answer: {why}")));
    }
    let help = "`fmp apply` writes it, if `cluster.toml` has `settings = 2` under [cluster]";
    let record = AppliedFile::read(&observed).ok_or_else(|| {
        ErrorKind::NotFound.error(miette!(help = help, "the cluster has no record of applied files yet"))
    })?;
    let entry =
        |(Application { time, user, host, digest, before: _ }, changes)| Entry { time, user, host, digest, changes };
    let entries = record.history.iter().cloned().zip(record.changes()).map(entry).collect();
    Ok(History { text: record.text, entries })
}

/// Asks the mains only for what the record and the lease need.
pub(crate) async fn observe(cluster: &Cluster) -> Result<Observed> {
    let main = HostQuestions { main: true, ..HostQuestions::default() };
    let questions = Questions {
        hosts: cluster.spec.mains().map(|(name, _)| (name.clone(), main.clone())).collect(),
        kinds: ["ConfigMap".to_owned()].into(),
        ..Questions::default()
    };
    Ok(crate::observe::observe(&cluster.connections()?.providers, &Context::default(), &questions).await)
}
