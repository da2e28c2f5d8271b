//! Checks a cluster's files without any host.

use fmp_core::{Finding, Severity, check, sources};
use fmp_exec::merge;

use crate::{Cluster, Files, Result, platform};

/// Reads `cluster.toml`, all files that it names, and the lock, and checks that the bundle has all that they need. Needs no host and no
/// credentials. A Secret needs sops and its key only if more than its values is encrypted. Returns the findings about the cluster as a
/// whole, such as too few nodes for its profile.
///
/// # Errors
/// A file can't be read or has mistakes, or the bundle lacks a program or an image.
///
/// # Example
/// ```
#[doc = in_folder!("platform")]
/// for finding in fmp::validate(&fmp::Files::from("cluster.toml"))? {
///     println!("{}: {}; {}", finding.subject, finding.message, finding.fix);
/// }
/// # Ok(()) }
/// ```
pub fn validate(files: &Files) -> Result<Vec<Finding>> {
    let cluster = Cluster::open(files.without_secrets())?;
    cluster.questions()?;
    let of_cluster =
        check::all(&cluster.spec, &merge::nothing()).into_iter().filter(|finding| finding.subject == check::CLUSTER);
    let doubts = sources::doubts(&cluster.spec).map(|(path, until)| Finding {
        subject: path.clone(),
        check: "manifests".to_owned(),
        severity: Severity::Error,
        message: "all its changes wait".to_owned(),
        fix: format!("they go on after {until}"),
    });
    Ok(of_cluster.chain(platform::missing_images(&cluster)).chain(doubts).collect())
}
