//! Compares a plan with the text of a plan that was committed for review.

use std::path::Path;

use fmp_core::{applied::AppliedFile, observed::Observation};
use fmp_plan::{Plan, plan::FORMAT, render, verdict::Checkout};

use crate::{Cluster, Error, ErrorKind, Result, cluster::text::read, error::WithKind as _};

/// Compares a plan with the committed text in the file `path`. Returns the difference as a unified diff, or `None` if the text is
/// up to date.
///
/// # Errors
/// The file can't be read.
///
/// # Example
/// ```
#[doc = in_folder!("new")]
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let (observed, planned) = cluster.observe_and_plan(fmp::observe::QuestionSet::Plan).await?;
/// let difference = fmp::plans::compare_with_file(&cluster, &observed, &planned.plan, "plan.txt".as_ref())?;
/// assert_eq!(difference, None);
/// # Ok(()) }
/// ```
pub fn compare_with_file(
    cluster: &Cluster,
    observed: &Observation,
    plan: &Plan,
    path: &Path,
) -> Result<Option<String>> {
    compare_with_text(cluster, observed, plan, path, &read(path).kind(ErrorKind::Input)?)
}

/// Like [`compare_with_file`], for the `text` of a file that was read already.
pub(crate) fn compare_with_text(
    cluster: &Cluster,
    observed: &Observation,
    plan: &Plan,
    path: &Path,
    text: &str,
) -> Result<Option<String>> {
    let committed = comparable(text);
    let format = render::format_of(&committed).unwrap_or_else(|| {
        cluster.note(&format!("{} is not the text of a plan, as `fmp plan >FILE` writes it", path.display()));
        FORMAT
    });
    let now = without_trailing_space(&render::text_in(plan, format));
    if committed == now {
        return Ok(None);
    }
    // Earlier versions of FMP planned no snapshot of etcd before an upgrade or a change of members. Such a text still shows
    // everything that changes in the cluster.
    let before = fmp_plan::without_snapshot(plan);
    let is_committed = |text: &str| committed == without_trailing_space(text);
    if is_committed(&render::text_in(&before, format))
        || format == FORMAT && is_committed(&text_of_earlier_versions(cluster, observed, &before)?)
    {
        return Ok(None);
    }
    // The text belongs to the files, whatever git knows about their history here or knew where the text was made. The text of an
    // old checkout does not count, because it shows no change at all.
    let own = cluster.checkout(observed);
    let has_history = |checkout: &Checkout| *checkout != own && AppliedFile::commit(observed).is_some();
    for checkout in [Checkout::Current, Checkout::Unknown].into_iter().filter(has_history) {
        let planned = cluster.planner()?.with_checkout(checkout).plan(observed);
        if planned.is_ok_and(|planned| is_committed(&render::text_in(&planned.plan, format))) {
            return Ok(None);
        }
    }
    Ok(difference(path, text, &now))
}

/// The unified diff from the `committed` text of the file `path` to the text `now`. `None` if they are equal.
pub(crate) fn difference(path: &Path, committed: &str, now: &str) -> Option<String> {
    let (committed, now) = (comparable(committed), comparable(now));
    let difference = similar::TextDiff::from_lines(&committed, &now);
    (committed != now)
        .then(|| difference.unified_diff().header(&path.display().to_string(), "the plan now").to_string())
}

/// A text that was copied from a terminal has more than the plan.
fn comparable(text: &str) -> String {
    without_trailing_space(&render::without_context(text))
}

/// A text without spaces at the ends of lines and without empty lines at its end. Editors and hooks of git add or remove them
/// when a text is committed.
fn without_trailing_space(text: &str) -> String {
    text.trim_end().lines().flat_map(|line| [line.trim_end(), "\n"]).collect()
}

/// The plan's text as earlier versions of FMP wrote it, without reports about unread manifests and deleted workloads. If such a
/// version would have made another plan, the result is the current text. `plan` has no snapshot of etcd.
fn text_of_earlier_versions(cluster: &Cluster, observed: &Observation, plan: &Plan) -> Result<String> {
    let before = crate::plan(&cluster.spec, &cluster.lock, observed).map_err(|cause| Error::no_plan(&cause))?;
    let before = fmp_plan::without_snapshot(&before);
    let is_same = before.steps == plan.steps && before.waiting == plan.waiting;
    Ok(if is_same { render::text_uncounted(&before) } else { render::text_in(plan, FORMAT) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hooks_of_git_do_not_change_what_is_compared() {
        let text = "plan for fmp, format 1\n\n  | +a: \n  | \n0 changes\n";
        for committed in [text.replace(" \n", "\n"), format!("{text}\n"), text.trim_end().to_owned()] {
            assert_eq!(without_trailing_space(&committed), without_trailing_space(text), "{committed:?}");
        }
        assert_ne!(without_trailing_space(text), without_trailing_space(&text.replace("  |", "|")));
    }
}
