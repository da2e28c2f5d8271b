//! Turns the output of a script on a host into the result of a step.

use fmp_core::{Digest, NodeName};
use fmp_exec::{Applied, Effect, Failure, FailureKind, Retry, failure::Holdup, provider::Mismatch};

use crate::transport::Output;

/// How many bytes of a program's error output are passed on. The last lines of the output name the cause.
const COMPLAINT_BYTES: usize = 2000;

/// Errors of etcd for a change of members that is possible only later, as in etcd's source
/// (<https://github.com/etcd-io/etcd/blob/v3.5.21/server/etcdserver/api/membership/errors.go>).
const TEMPORARY_ETCD_ERRORS: [&str; 5] = [
    "etcdserver: unhealthy cluster",
    "can only promote a learner member which is in sync with leader",
    "too many learner members in cluster",
    "not enough started members",
    "re-configuration failed",
];

/// Reads the result of the command `name` on `node` from the last line of the script's output.
pub(super) fn read(node: &NodeName, name: &str, output: &Output) -> Result<Applied, Failure> {
    let text = output.text();
    let begun = text.lines().any(|line| line == "begun");
    let words: Vec<&str> = match text.lines().next_back().and_then(|line| line.strip_prefix("fmp\t")) {
        Some(answer) if output.success() => answer.split('\t').collect(),
        Some(_) | None => return Err(failure_without_answer(node, name, output, begun)),
    };
    let host = || node.to_string();
    let untouched = |retry, kind| Err(Failure { effect: Effect::None, retry, kind, source: None });
    match words.as_slice() {
        ["done"] => Ok(Applied::Done),
        ["already-done"] => Ok(Applied::AlreadyDone),
        ["stale", what, expected, found] => {
            let what = format!("{node}: {what}");
            Ok(Applied::Stale(Mismatch {
                what,
                expected: digest_as_in_plans(expected),
                found: digest_as_in_plans(found),
            }))
        }
        ["fenced", newer] => {
            let newer = newer.parse().unwrap_or(u64::MAX);
            untouched(Retry::Never, FailureKind::Fenced { host: host(), newer })
        }
        ["busy"] => untouched(
            Retry::Later,
            FailureKind::Other(format!("another step on {node} takes too long; this one has to wait for it")),
        ),
        ["changing", what] => {
            let kind =
                FailureKind::Other(format!("{what} is changed by others so often that {node} could not apply it"));
            untouched(Retry::Later, kind)
        }
        ["held", what] => {
            let kind = FailureKind::Other(format!("another program on {node} keeps {what} locked"));
            Err(Failure { effect: Effect::MayHaveHappened, retry: Retry::Later, kind, source: None })
        }
        ["left", count] => {
            let what = format!("{count} Secrets are still encrypted with another key: {}", error_output(output));
            let kind = FailureKind::Other(what);
            Err(Failure { effect: Effect::MayHaveHappened, retry: Retry::Later, kind, source: None })
        }
        ["torn"] => untouched(Retry::Later, FailureKind::Torn(host())),
        ["no-answer"] => {
            let kind = FailureKind::Other(format!("etcd does not answer on {node}: {}", error_output(output)));
            untouched(Retry::Later, kind)
        }
        ["refused"] => {
            let kind = FailureKind::Other(format!(
                "the registry refuses {node} access to the image: correct the `credentials` under [images], or the rights to \
                 read this repository, then run `fmp apply` again: {}",
                error_output(output)
            ));
            // Repeated attempts with a wrong password may lock the account.
            untouched(Retry::Never, kind)
        }
        ["not-pulled"] => {
            let kind = FailureKind::Other(format!(
                "{node} can't pull the image, neither from the image storage nor from the image's own registry: check that \
                 the storage is running and has the image (FMP's own storage is fmp-registry.service; `fmp plan` shows \
                 missing images), then run `fmp apply` again: {}",
                error_output(output)
            ));
            untouched(Retry::Later, kind)
        }
        ["no-room", path, needed] => {
            let needed = needed.parse().unwrap_or_default();
            untouched(Retry::Never, FailureKind::NoRoom { host: host(), path: (*path).to_owned(), needed })
        }
        _ => Err(failure_without_answer(node, name, output, begun)),
    }
}

/// Returns a digest in the form that plans use. Any other word is returned unchanged.
fn digest_as_in_plans(word: &str) -> String {
    Digest::from_hex(word).map_or_else(|_| word.to_owned(), |digest| digest.to_string())
}

fn error_output(output: &Output) -> String {
    let text = output.complaint();
    let from = text.len().saturating_sub(COMPLAINT_BYTES);
    text.char_indices().find(|(at, _)| *at >= from).map_or_else(String::new, |(at, _)| text[at..].to_owned())
}

fn failure_without_answer(node: &NodeName, name: &str, output: &Output, begun: bool) -> Failure {
    let stderr = error_output(output);
    if let Some(words) = TEMPORARY_ETCD_ERRORS.iter().find(|words| stderr.contains(*words)) {
        let kind = FailureKind::Other(format!("etcd refuses the change for now: {words}"));
        return Failure { effect: Effect::None, retry: Retry::Later, kind, source: None };
    }
    if let Some(node) = output.text().lines().find_map(|line| line.strip_prefix("draining\t"))
        && let Some((by, pods)) = pods_that_stay(&output.complaint())
    {
        let retry = match by {
            Holdup::LocalData | Holdup::Unmanaged => Retry::Never,
            Holdup::Budget | Holdup::Slow => Retry::Later,
        };
        let kind = FailureKind::Undrained { node: node.to_owned(), by, pods };
        // Other pods may have been evicted.
        return Failure { effect: Effect::MayHaveHappened, retry, kind, source: None };
    }
    let kind = FailureKind::Program { host: node.to_string(), program: name.to_owned(), status: output.status, stderr };
    let effect = if begun { Effect::MayHaveHappened } else { Effect::None };
    Failure { effect, retry: Retry::Never, kind, source: None }
}

/// Reads from the errors of `kubectl drain` which pods stay on the node, and the reason. If there are several reasons, the result
/// has the pods of one reason.
fn pods_that_stay(errors: &str) -> Option<(Holdup, String)> {
    let found: Vec<(Holdup, String)> = errors.lines().filter_map(pods_in_error).collect();
    // The first two reasons need a decision by a person, so they are reported first.
    let reasons = [Holdup::LocalData, Holdup::Unmanaged, Holdup::Budget, Holdup::Slow];
    let by = reasons.into_iter().find(|by| found.iter().any(|(other, _)| other == by))?;
    let pods: Vec<&str> = found.iter().filter(|(other, _)| *other == by).map(|(_, pods)| pods.as_str()).collect();
    Some((by, pods.join(", ")))
}

/// Reads one of the last lines of `kubectl drain`. There is one line for each reason for which pods can't be evicted, or one line
/// for each pod whose eviction has failed
/// ([reasons](https://github.com/kubernetes/kubectl/blob/v0.29.15/pkg/drain/filters.go),
/// [evictions](https://github.com/kubernetes/kubectl/blob/v0.29.15/pkg/drain/drain.go)).
fn pods_in_error(line: &str) -> Option<(Holdup, String)> {
    if let Some(rest) = line.strip_prefix("cannot delete ") {
        let (reason, pods) = rest.rsplit_once(": ")?;
        let by = if reason.contains("Pods with local storage") {
            Holdup::LocalData
        } else if reason.contains("declare no controller") || reason.ends_with(" not found") {
            // `daemonsets.apps "NAME" not found` means that the DaemonSet of these pods was deleted.
            Holdup::Unmanaged
        } else {
            return None;
        };
        return Some((by, pods.to_owned()));
    }
    // kubectl repeats an eviction only while the API says that a budget does not allow it.
    let by = if line.starts_with("error when evicting pods/") && line.contains(": global timeout reached: ") {
        Holdup::Budget
    } else if line.starts_with("error when waiting for pod ") {
        Holdup::Slow
    } else {
        return None;
    };
    // The line has the pod's name in quotation marks, and since kubectl 1.27 also its namespace.
    let mut quoted = line.split('"').skip(1).step_by(2);
    let name = quoted.next()?;
    Some((by, quoted.next().map_or_else(|| name.to_owned(), |namespace| format!("{namespace}/{name}"))))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The recordings are of kubectl 1.29. These texts are from `filters.go` and `drain.go` in `k8s.io/kubectl` 0.37.3.
    #[test]
    fn the_errors_of_a_newer_kubectl_are_understood() {
        let unmanaged = "cannot delete Pods that declare no controller (use --force to override): default/alone";
        assert_eq!(pods_in_error(unmanaged), Some((Holdup::Unmanaged, "default/alone".to_owned())));
        let slow = r#"error when waiting for pod "web" in namespace "default" to terminate: context deadline exceeded"#;
        assert_eq!(pods_in_error(slow), Some((Holdup::Slow, "default/web".to_owned())));
    }
}
