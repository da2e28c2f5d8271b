//! Keeps an old copy of a cluster's files from undoing what a newer one has applied.

use std::borrow::Cow;

use fmp_core::{
    applied::{AppliedFile, time_in_words},
    manifest::Unread,
    observed::Observed,
    spec::Spec,
};

use crate::upgrade::HopPlan;

/// How many digits of a commit people are shown.
const SHORT: usize = 10;

/// Whether the files of a plan have the changes of the [commit that was applied last](AppliedFile::commit).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Checkout {
    /// They have them, or the cluster has recorded no commit.
    #[default]
    Current,
    /// Their history is not known, as in a shallow clone. Deletions of objects wait.
    Unknown,
    /// They lack them. Every change waits.
    Old,
}

impl Checkout {
    /// This state, or `Current` if a consent gives up the commit that was applied last.
    #[doc(hidden)]
    #[must_use]
    pub fn unless_superseded(self, spec: &Spec, observed: &Observed) -> Self {
        if consent(spec, observed).is_some() { Self::Current } else { self }
    }

    /// The condition for which a change without a plan waits. `None` if this checkout is current.
    #[doc(hidden)]
    pub fn obstacle(self, observed: &Observed) -> Option<String> {
        let (commit, way_out) = (applied_commit(observed), way_out(observed));
        match self {
            Self::Current => None,
            Self::Unknown => Some(format!(
                "git shows that this checkout has {commit}: clone the whole history, or run `git fetch --unshallow`{way_out}"
            )),
            Self::Old => Some(format!("this checkout has {commit}: get it with `git pull`{way_out}")),
        }
    }

    /// Adds the files that this checkout may lack to those that were not read.
    pub(crate) fn unread<'a>(self, unread: &'a Unread, observed: &Observed) -> Cow<'a, Unread> {
        if self != Self::Unknown {
            return Cow::Borrowed(unread);
        }
        let until = self.obstacle(observed).unwrap_or_default();
        Cow::Owned(unread.clone().until_newer(until))
    }

    /// Lets the steps of an old checkout wait, and warns of those of a checkout that may be old.
    pub(crate) fn guard(self, spec: &Spec, observed: &Observed, HopPlan { plan, verdict, .. }: &mut HopPlan) {
        if plan.steps.is_empty() {
            return;
        }
        match self {
            Self::Current => plan.consents.extend(consent(spec, observed).cloned()),
            Self::Unknown => verdict.warnings.push(format!(
                "it is not known whether this checkout has {}, so the plan may undo it; clone the whole history",
                applied_commit(observed)
            )),
            Self::Old => {
                plan.hold(&format!(
                    "this checkout has {}: get it with `git pull`; to go back, revert it with `git revert`{}",
                    applied_commit(observed),
                    way_out(observed)
                ));
                verdict.is_checkout_old = true;
            }
        }
    }
}

fn consent<'a>(spec: &'a Spec, observed: &Observed) -> Option<&'a String> {
    let applied = AppliedFile::commit(observed)?;
    spec.consents.iter().find(|consent| consent.strip_prefix("supersede ").is_some_and(|it| applied.starts_with(it)))
}

fn short_commits(observed: &Observed) -> Vec<String> {
    AppliedFile::commits(observed).iter().map(|commit| commit.chars().take(SHORT).collect()).collect()
}

fn way_out(observed: &Observed) -> String {
    let first = short_commits(observed).into_iter().next();
    first
        .map(|commit| format!("; or give up its changes with `consent = [\"supersede {commit}\"]`"))
        .unwrap_or_default()
}

/// The commit that was applied last, in words.
fn applied_commit(observed: &Observed) -> String {
    let commit = short_commits(observed).join(" and commit ");
    if commit.is_empty() {
        return "the commit that was applied last".to_owned();
    }
    let last = AppliedFile::read(observed).and_then(|record| record.history.into_iter().next());
    let by = last.map(|last| format!(", which {}@{} applied on {}", last.user, last.host, time_in_words(&last.time)));
    format!("commit {commit}{}", by.unwrap_or_default().replace(char::is_control, " "))
}
