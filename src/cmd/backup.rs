//! `fmp backup`, `fmp backup verify` and `fmp backup list`.

use std::{
    path::Path,
    time::{SystemTime, UNIX_EPOCH},
};

use fmp::{
    Cluster,
    backup::{Listed, Saved, Verified},
};
use fmp_core::backup::Backup;

use super::{Exit, output};

/// `fmp backup`.
pub(crate) async fn make(cluster: &Cluster, to: &Path) -> miette::Result<Exit> {
    let saved = fmp::backup(cluster, to).await?;
    let Saved { path, node, bytes, revision, keys, .. } = &saved;
    let (path, mb) = (path.display(), bytes.div_ceil(1_000_000));
    output::print(&format!("{path}: {mb} MB, etcd revision {revision}, {keys} keys, made by {node}\n"));
    if let Some(note) = fmp::backup::storage_note(cluster, &saved).await {
        output::print_note(&note);
    }
    Ok(Exit::Success)
}

/// `fmp backup verify`.
pub(crate) async fn verify(cluster: &Cluster, file: &Path, identity: &Path) -> miette::Result<Exit> {
    let Verified { description, objects, .. } = fmp::backup::verify(cluster, file, identity).await?;
    output::print(&format!("{}\n", origin(&description)));
    for (kind, count) in &objects {
        output::print(&format!("{count:>8} {kind}\n"));
    }
    output::print(&format!("the backup is complete: {} objects can be restored\n", objects.values().sum::<usize>()));
    Ok(Exit::Success)
}

/// `fmp backup list`.
pub(crate) async fn list(cluster: &Cluster) -> miette::Result<Exit> {
    let backups = fmp::backup::list(cluster).await?;
    for Listed { time, name, bytes, .. } in &backups {
        output::print(&format!("{name}: {} MB, {} old\n", bytes.div_ceil(1_000_000), age(*time)));
    }
    if backups.is_empty() {
        output::print_note("the bucket has no backup of this cluster");
    }
    Ok(Exit::Success)
}

/// Says in one sentence where the backup comes from and how old it is.
pub(super) fn origin(description: &Backup) -> String {
    if description.created == 0 {
        return format!("snapshot of etcd at revision {}, with the keys of {}", description.revision, description.node);
    }
    format!(
        "backup of {} (Kubernetes {}), made by {} {} ago",
        description.cluster,
        description.kubernetes,
        description.node,
        age(description.created)
    )
}

/// How long ago `time` was, which is in seconds since 1970.
fn age(time: u64) -> String {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
    duration(now.saturating_sub(time))
}

/// Writes a duration with the two largest units that it has.
fn duration(seconds: u64) -> String {
    let parts = [(86_400, "days"), (3_600, "hours"), (60, "minutes"), (1, "seconds")];
    let largest = parts.iter().position(|(length, _)| seconds >= *length).unwrap_or(parts.len() - 1);
    let mut rest = seconds;
    let words = parts[largest..].iter().take(2).map(|&(length, unit)| {
        let count = rest / length;
        rest %= length;
        let unit = if count == 1 { unit.trim_end_matches('s') } else { unit };
        format!("{count} {unit}")
    });
    words.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::duration;

    #[test]
    fn a_duration_has_its_two_largest_units() {
        let told = [0, 1, 59, 61, 3_600, 90_061, 864_000].map(duration);
        let expected = [
            "0 seconds",
            "1 second",
            "59 seconds",
            "1 minute 1 second",
            "1 hour 0 minutes",
            "1 day 1 hour",
            "10 days 0 hours",
        ];
        assert_eq!(told, expected);
    }
}
