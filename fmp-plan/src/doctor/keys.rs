//! Finds replacements of keys that have stopped half-way.

use fmp_core::{Severity, check, observed::FileSeen, resource::KeyKind, spec::KeySet};

use super::{Cluster, Fix, Kind, Problem};

/// The number of days after which a replacement should be finished. Its phases take hours, and that of tokens takes a day.
const MOST_DAYS: i64 = 30;

const DAY_S: i64 = 86_400;

pub(super) fn problems(cluster: &Cluster<'_>) -> Vec<Problem> {
    KeyKind::ALL.into_iter().filter_map(|kind| problem(cluster, kind)).collect()
}

/// The problem of a kind with an old key that is still accepted, although a newer one has existed for long.
fn problem(cluster: &Cluster<'_>, kind: KeyKind) -> Option<Problem> {
    let KeySet { used, accepted } = cluster.spec.keys.named(kind)?;
    let newest = accepted.last().filter(|_| accepted.len() > 1)?;
    let path = kind.key(*newest).private_path()?;
    let files = cluster.spec.mains().filter_map(|(main, _)| cluster.observed.host(main)?.files.get(path)?.known());
    let age_days = (cluster.observed.now - files.filter_map(FileSeen::written_at).min()?) / DAY_S;
    if age_days <= MOST_DAYS {
        return None;
    }
    let numbers = accepted.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    let next = if used == newest { format!("`use = {newest}` without `accept`") } else { format!("`use = {newest}`") };
    Some(Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::Keys,
        severity: Severity::Warning,
        what: format!("the replacement of a key under [keys.{kind}] has not ended"),
        evidence: vec![format!("the keys {numbers} are accepted, and key {newest} has existed for {age_days} days")],
        cause: "the key rotation was started, but cluster.toml was not edited for its next phase".to_owned(),
        fix: Fix::Hand(format!("write {next} under [keys.{kind}], and apply")),
    })
}
