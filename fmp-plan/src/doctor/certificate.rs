//! Finds certificates that are not valid yet, have expired, or expire soon.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName, Severity,
    observed::{Certificate, Host},
    paths::{RENEWAL_NOTE, unit::RENEWAL_TIMER},
    renewal::{Attempt, is_overdue},
    resource::Authority,
    spec::{Role, SettingsVersion},
};

use super::{Cluster, Fix, Kind, Problem, lines_of_first_items};
use crate::{Step, action::Action, diff::DAY_S};

/// A certificate with fewer days left is reported. Plans renew it from then on.
const SOON_DAYS: i64 = 60;

/// With fewer days left, such a certificate is an error: the cluster's programs are about to refuse each other.
const LAST_DAYS: i64 = 7;

const EXPIRED: &str = "has expired";
const NOT_YET_VALID: &str = "is not valid yet";

pub(super) fn problems(cluster: &Cluster<'_>, name: &NodeName) -> Vec<Problem> {
    let Some(host) = cluster.observed.host(name) else { return Vec::new() };
    // The files with all trusted authorities contain only certificates that are in other files too.
    let lists: Vec<_> = Authority::FIRST.into_iter().filter_map(|first| cluster.spec.trusted_file(first)).collect();
    let is_list = |path: &str| lists.iter().any(|list| path.starts_with(list.path()));
    let known = host.certificates.iter().filter(|(path, _)| !is_list(path));
    let known = known.filter_map(|(path, seen)| Some((path, seen.known()?)));
    let problem = |(path, seen): (&String, &Certificate)| {
        let not_renewed = why_not_renewed(cluster, name, host, seen);
        let mut problem = problem(cluster, name, (path, seen), not_renewed)?;
        if not_renewed.is_none() {
            problem.evidence.extend(last_attempt(host, cluster.observed.now));
        }
        Some(problem)
    };
    merged(known.filter_map(problem))
}

/// Makes one problem of all certificates of a node that have the same one.
fn merged(problems: impl Iterator<Item = Problem>) -> Vec<Problem> {
    let mut groups: BTreeMap<_, Vec<Problem>> = BTreeMap::new();
    for problem in problems {
        let state = problem.what.split_once(' ').map(|(_, state)| state.to_owned()).unwrap_or_default();
        let other_fix = match &problem.fix {
            Fix::Apply(_) => None,
            Fix::Waits(words) | Fix::Hand(words) => Some(words.clone()),
        };
        groups.entry((state, problem.severity, problem.cause.clone(), other_fix)).or_default().push(problem);
    }
    let merge = |((state, ..), group): ((String, _, _, _), Vec<Problem>)| {
        let mut all = group.first()?.clone();
        if group.len() > 1 {
            all.what = format!("each of {} certificates {state}", group.len());
            let line =
                |one: &Problem| format!("{}: {}", one.what.split(' ').next().unwrap_or_default(), one.evidence[0]);
            all.evidence.splice(..1, lines_of_first_items(&group, line));
            if let Fix::Apply(steps) = &mut all.fix {
                let of_others =
                    group.iter().filter_map(|one| if let Fix::Apply(steps) = &one.fix { Some(steps) } else { None });
                *steps = of_others.flatten().cloned().collect::<BTreeSet<_>>().into_iter().collect();
            }
        }
        Some(all)
    };
    groups.into_iter().filter_map(merge).collect()
}

/// Whether the clock of a main is so wrong that the main refuses valid certificates.
pub(super) fn is_refused_by_a_clock(cluster: &Cluster<'_>) -> bool {
    let now = cluster.observed.now;
    cluster.spec.mains().filter_map(|(name, _)| cluster.observed.host(name)).any(|host| {
        let mut valid =
            host.certificates.values().filter_map(|seen| seen.known()).map(|seen| seen.not_before..seen.not_after);
        valid.any(|valid| valid.contains(&now) && !valid.contains(&(now + host.facts.clock_offset_ms / 1000)))
    })
}

/// Whether `step` renews a certificate on a main that has expired. etcd's members and the apiservers refuse each other with
/// such certificates.
pub(super) fn renews_expired_of_main(cluster: &Cluster<'_>, step: &Step) -> bool {
    let Action::IssueCertificates { certificates } = &step.action else { return false };
    let main = step.node().filter(|name| cluster.spec.has_role(name.as_str(), Role::Main));
    let seen = |path: &str| cluster.observed.host(main?)?.certificates.get(path)?.known();
    certificates.iter().filter_map(|issue| seen(&issue.path)).any(|seen| seen.not_after <= cluster.observed.now)
}

/// The result of the host's last attempt to renew its certificates.
fn last_attempt(host: &Host, now: i64) -> Option<String> {
    let text = host.files.get(RENEWAL_NOTE)?.known()?.text.as_deref()?;
    let Attempt { at, problem } = serde_json::from_str(text).ok()?;
    let result = problem.unwrap_or_else(|| "it found nothing to renew, or renewed it".to_owned());
    Some(format!("last attempt {} hours ago: {result}", (now - at) / 3600))
}

/// Whether `problem` is a certificate that is not valid now, so that programs refuse it.
pub(super) fn is_invalid(problem: &Problem) -> bool {
    problem.kind == Kind::Certificate && [EXPIRED, NOT_YET_VALID].iter().any(|what| problem.what.ends_with(what))
}

/// Why the host does not renew its certificate `seen` without FMP. `None` if it does.
fn why_not_renewed(cluster: &Cluster<'_>, name: &NodeName, host: &Host, seen: &Certificate) -> Option<&'static str> {
    let timer = host.units.get(RENEWAL_TIMER);
    if seen.authority {
        Some("nothing replaces an authority by itself")
    } else if timer.is_some_and(|timer| timer.known().is_some()) {
        None
    } else if cluster.spec.has_role(name.as_str(), Role::Images) {
        Some("only `fmp apply` renews the certificates of a machine that stores images")
    } else if cluster.spec.settings < SettingsVersion::V2 {
        Some("only `fmp apply` renews certificates, because cluster.toml has no `settings = 2`")
    } else if timer.is_some() {
        Some("the node lacks the timer that renews its certificates")
    } else {
        Some("only `fmp apply` renews certificates, because the bundle has no `fmp-host` that can do it")
    }
}

/// What is wrong with a certificate. `not_renewed` says why its node does not renew it without FMP, or is `None` if the node does.
fn problem(
    cluster: &Cluster<'_>,
    name: &NodeName,
    (path, seen): (&str, &Certificate),
    not_renewed: Option<&'static str>,
) -> Option<Problem> {
    let now = cluster.observed.now;
    let left_s = seen.not_after - now;
    let while_valid = if left_s < LAST_DAYS * DAY_S { Severity::Error } else { Severity::Warning };
    let (severity, what) = if seen.not_before > now {
        (Severity::Error, NOT_YET_VALID)
    } else if left_s <= 0 {
        (Severity::Error, EXPIRED)
    } else if not_renewed.is_none() && is_overdue(left_s, seen.not_after - seen.not_before) {
        (while_valid, "should have been renewed")
    } else if left_s < SOON_DAYS * DAY_S {
        (while_valid, "expires soon")
    } else {
        return None;
    };
    let cause = if seen.not_before > now {
        "the clock of this computer or of the main that signed it is wrong"
    } else {
        not_renewed.unwrap_or("automatic renewal on its node failed")
    };
    let issues = |step: &Step| {
        let Action::IssueCertificates { certificates } = &step.action else { return false };
        step.node() == Some(name) && certificates.iter().any(|issue| *issue.path == *path)
    };
    let certificate_id = format!("{name}/certificate{path}");
    let by_hand = if seen.authority {
        "replace this authority in three phases, with its table under [keys] in cluster.toml"
    } else if not_renewed.is_none() {
        "run `systemctl start fmp-renew` on the node, then look for the error in `journalctl -u fmp-renew`"
    } else {
        "run `fmp plan` to see why it is not renewed"
    };
    Some(Problem {
        subject: name.to_string(),
        kind: Kind::Certificate,
        severity,
        what: format!("{path} {what}"),
        evidence: vec![format!("{}: {}", seen.common_name, remaining_validity(seen, now))],
        cause: cause.to_owned(),
        fix: cluster.fix(issues, |what| what == certificate_id || what == name.as_str(), || by_hand.to_owned()),
    })
}

/// Says how long a certificate is still valid, or since when it is not. The time is relative, since outputs do not say
/// when the observation was made.
fn remaining_validity(seen: &Certificate, now: i64) -> String {
    if seen.not_before > now {
        format!("valid in {} days", (seen.not_before - now) / DAY_S)
    } else if seen.not_after <= now {
        format!("expired {} days ago", (now - seen.not_after) / DAY_S)
    } else {
        format!("{} days left", (seen.not_after - now) / DAY_S)
    }
}
