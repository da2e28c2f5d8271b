//! The git checkout with `cluster.toml` and its manifests.
//!
//! The cluster records which commit was applied last. A checkout without this commit lacks the changes of another person, so nothing
//! is deleted because of it.

use std::{
    path::Path,
    process::{Command, Stdio},
};

use fmp_core::{
    applied::{AppliedFile, time_in_words},
    observed::Observed,
};
use fmp_plan::Standing;

/// How many digits of a commit people are shown.
const SHORT: usize = 10;

/// The commit that the cluster records after a run from this checkout. Some deletions may still wait for the commit that is recorded
/// now. So it stays until a checkout has it, or is in sync with the cluster.
pub(crate) fn commit_to_record(folder: &Path, observed: &Observed, standing: Standing) -> Option<String> {
    let is_current = standing == Standing::InSync || lacks_applied_commit(folder, observed).is_none();
    let own = is_current.then(|| git(folder, &["rev-parse", "--verify", "HEAD"])).flatten();
    own.or_else(|| AppliedFile::commit(observed))
}

/// What a person has to do first if the checkout lacks the commit that was applied last. `None` without git, or if nothing is
/// known about this commit.
pub(crate) fn lacks_applied_commit(folder: &Path, observed: &Observed) -> Option<String> {
    let applied = AppliedFile::commit(observed).filter(|commit| commit.bytes().all(|byte| byte.is_ascii_hexdigit()))?;
    // The history of a shallow clone ends too early to tell.
    if git(folder, &["rev-parse", "--is-shallow-repository"])? != "false" {
        return None;
    }
    if git(folder, &["merge-base", "--is-ancestor", &applied, "HEAD"]).is_some() {
        return None;
    }
    let by = AppliedFile::read(observed).and_then(|record| record.history.into_iter().next());
    let by = by.map(|last| format!(", which {}@{} applied on {}", last.user, last.host, time_in_words(&last.time)));
    let short = applied.get(..SHORT).unwrap_or(&applied);
    Some(format!(
        "this checkout has commit {short}{}: get it with `git pull`; to go back, revert it with `git revert`",
        by.unwrap_or_default()
    ))
}

/// What git prints. `None` if it fails or is not installed.
fn git(folder: &Path, args: &[&str]) -> Option<String> {
    let folder = if folder.as_os_str().is_empty() { Path::new(".") } else { folder };
    let output = Command::new("git").current_dir(folder).args(args).stdin(Stdio::null()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
