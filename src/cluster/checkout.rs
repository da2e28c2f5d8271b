//! The git checkout with `cluster.toml` and its manifests.
//!
//! The cluster records which commit was applied last. This module asks git whether the checkout has the changes of that commit. The
//! planner decides what follows from the answer.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use fmp_core::{
    applied::AppliedFile,
    observed::{Fact, Observed},
    paths::APPLIED,
};
use fmp_plan::{Standing, verdict::Checkout};
use miette::miette;

use super::Cluster;

/// How many of the newest commits are searched for the changes of a branch that was squashed or rebased, and for reviews.
const SEARCHED_COMMITS: usize = 100;

impl Cluster {
    /// Whether the cluster's files have the commits that were applied last.
    pub(crate) fn checkout(&self, observed: &Observed) -> Checkout {
        if matches!(observed.api.known().and_then(|api| api.objects.get(APPLIED)), Some(Fact::Unknown(_))) {
            return Checkout::Unknown;
        }
        let mut applied = AppliedFile::commits(observed);
        applied.retain(|commit| commit.bytes().all(|byte| byte.is_ascii_hexdigit()));
        applied.iter().map(|commit| compare(self.folder(), commit)).max().unwrap_or_default()
    }

    /// The commits that the cluster records after a run from this checkout. Changes may still wait for the commit that is recorded
    /// now. So it stays until a checkout has it, supersedes it, or is in sync with the cluster.
    pub(crate) fn commits_to_record(&self, observed: &Observed, standing: Standing) -> Vec<String> {
        let Some(own) = git(self.folder(), &["rev-parse", "--verify", "HEAD"]) else {
            return AppliedFile::commits(observed);
        };
        let is_current = standing == Standing::InSync
            || self.checkout(observed).unless_superseded(&self.spec, observed) == Checkout::Current;
        if is_current {
            return vec![own];
        }
        let missing = |commit: &String| !is_ancestor(self.folder(), commit, "HEAD");
        AppliedFile::commits(observed).into_iter().find(missing).into_iter().chain([own]).collect()
    }

    /// The commits of this branch whose changes the cluster may lack, the newest first. `None` if a later commit was applied.
    pub(crate) fn unapplied_commits(&self, observed: &Observed) -> Option<Vec<String>> {
        let (folder, mut applied) = (self.folder(), AppliedFile::commits(observed));
        applied.retain(|commit| commit.bytes().all(|byte| byte.is_ascii_hexdigit()));
        if applied.iter().any(|commit| is_ancestor(folder, "HEAD", commit) && !is_ancestor(folder, commit, "HEAD")) {
            return None;
        }
        let since = applied.iter().rfind(|commit| is_ancestor(folder, commit, "HEAD"));
        let limit = format!("--max-count={SEARCHED_COMMITS}");
        let listed =
            since.and_then(|since| git(folder, &["rev-list", "--first-parent", &limit, &format!("{since}..HEAD")]));
        let listed =
            listed.filter(|listed| !listed.is_empty()).or_else(|| git(folder, &["rev-parse", "--verify", "HEAD"]));
        Some(listed.unwrap_or_default().lines().map(str::to_owned).collect())
    }

    /// Whether a recorded commit is missing in the history of this checkout, so that other clones of it would count as old.
    pub(crate) fn has_other_history(&self, observed: &Observed) -> bool {
        AppliedFile::commits(observed).iter().any(|applied| {
            git(self.folder(), &["rev-parse", "--verify", "HEAD"]).is_some()
                && !is_ancestor(self.folder(), applied, "HEAD")
        })
    }
}

fn compare(folder: &Path, applied: &str) -> Checkout {
    if is_ancestor(folder, applied, "HEAD") {
        return Checkout::Current;
    }
    if is_ancestor(folder, "HEAD", applied) {
        return Checkout::Old;
    }
    let prints =
        |args: &[&str], wanted: &str| git(folder, args).is_some_and(|text| text.lines().any(|line| line == wanted));
    // The oldest commits of a shallow clone still name their parents.
    let is_parent = || prints(&["log", "--max-parents=0", "--format=raw", "--no-color"], &format!("parent {applied}"));
    // After an amend or a rebase, the branch remembers that it had the commit.
    let is_rewritten = || {
        let branch = git(folder, &["symbolic-ref", "HEAD"]);
        let moves = branch
            .and_then(|branch| git(folder, &["log", "--walk-reflogs", "--format=%H %gs", &branch]))
            .unwrap_or_default();
        // A reset to another commit may have dropped it.
        let mut moves = moves.lines().filter_map(|line| line.split_once(' '));
        let found =
            moves.find(|(commit, how)| *commit == applied || how.starts_with("reset:") || how.starts_with("branch:"));
        found.is_some_and(|(commit, _)| commit == applied)
    };
    if is_parent() || is_rewritten() || has_changes_of(folder, applied) {
        Checkout::Current
    } else if prints(&["rev-parse", "--is-shallow-repository"], "false") {
        Checkout::Old
    } else {
        Checkout::Unknown
    }
}

/// Whether the history has the changes of `applied` in other commits, as after a squash. A merge would then change nothing.
fn has_changes_of(folder: &Path, applied: &str) -> bool {
    let log = git(folder, &["log", "--format=%H %T", &format!("{applied}..HEAD")]).unwrap_or_default();
    let commits = || log.lines().filter_map(|line| line.split_once(' '));
    let applied_tree = git(folder, &["rev-parse", "--verify", &format!("{applied}^{{tree}}")]);
    // This needs git 2.38, and touches neither the files nor the index.
    let merged = |commit| git(folder, &["merge-tree", "--write-tree", commit, applied]);
    commits().any(|(_, tree)| applied_tree.as_deref() == Some(tree))
        || commits().take(SEARCHED_COMMITS).any(|(commit, tree)| merged(commit).as_deref() == Some(tree))
}

fn is_ancestor(folder: &Path, earlier: &str, later: &str) -> bool {
    git(folder, &["merge-base", "--is-ancestor", "--", earlier, later]).is_some()
}

/// What git prints. `None` if it fails or is not installed.
pub(crate) fn git(folder: &Path, args: &[&str]) -> Option<String> {
    let output = git_in(folder).args(args).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// A command for git in `folder`.
pub(crate) fn git_in(folder: &Path) -> Command {
    let mut git = Command::new("git");
    git.current_dir(if folder.as_os_str().is_empty() { Path::new(".") } else { folder }).stdin(Stdio::null());
    git
}

/// The root of the work tree that has `folder`, and the path of `folder` below it.
pub(crate) fn place_in_repository(folder: &Path) -> miette::Result<(PathBuf, PathBuf)> {
    let ask = |what| git(folder, &["rev-parse", what]).map(PathBuf::from);
    let help = "`git status` says why; `git init` makes a repository";
    let missing = || miette!(help = help, "the cluster's files are not in a git repository");
    ask("--show-toplevel").zip(ask("--show-prefix")).ok_or_else(missing)
}
