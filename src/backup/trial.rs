//! Restores the snapshot of a backup into an etcd on this computer, and counts the objects in it.
//!
//! This etcd listens only on sockets in the private folder of the backup. So no other user of this computer can read the objects,
//! and no port has to be free.

use std::{collections::BTreeMap, fs::File, path::Path, process::Stdio, time::Duration};

use fmp_core::backup::SNAPSHOT;
use miette::{IntoDiagnostic as _, WrapErr as _, miette};
use serde::Deserialize;
use tokio::{
    process::{Child, Command},
    time::{MissedTickBehavior, interval, timeout},
};

use super::{OpenBackup, program};
use crate::Cluster;

/// The time limit for etcd's first answer. A snapshot of some gigabytes takes seconds.
const READY_LIMIT: Duration = Duration::from_mins(2);

/// The time limit for the list of all keys. etcdctl's usual five seconds are too short for a large snapshot.
const LIST_LIMIT: &str = "--command-timeout=30s";

/// The pause between two questions to an etcd that is starting.
const PAUSE: Duration = Duration::from_millis(200);

/// The name of the member, of its data directory and of its log.
const MEMBER: &str = "trial";

/// The sockets of the member: files in its working directory.
pub(super) const CLIENT_URL: &str = "unix://client:1";
const PEER_URL: &str = "unix://peer:1";

/// What `etcdutl snapshot status` says. The number of keys is not compared with the description, because versions of etcdutl
/// count differently (<https://github.com/etcd-io/etcd/pull/19344>), and the bundle may have a later one than the main had.
#[derive(Debug, Deserialize)]
pub(super) struct SnapshotStatus {
    pub(super) revision: u64,
}

/// Reads the snapshot in `folder` with etcdutl, which recognises a damaged one.
///
/// # Errors
/// The file is no whole snapshot.
pub(super) async fn snapshot_status(cluster: &Cluster, folder: &Path) -> miette::Result<SnapshotStatus> {
    let status =
        run(&program(cluster, "etcdutl"), folder, &["snapshot", "status", SNAPSHOT, "--write-out=json"]).await?;
    serde_json::from_str(&status).into_diagnostic().wrap_err("the status of the snapshot can't be read")
}

/// The number of objects of each kind in the backup.
///
/// # Errors
/// The snapshot can't be restored, or does not have what the description says.
pub(super) async fn count_objects(cluster: &Cluster, backup: &OpenBackup) -> miette::Result<BTreeMap<String, usize>> {
    let folder = backup.folder();
    let etcdutl = program(cluster, "etcdutl");
    let status = snapshot_status(cluster, folder).await?;
    let described = backup.description.revision;
    if status.revision != described {
        return Err(miette!(
            help = "take another backup",
            "the snapshot has revision {}, but its description says {described}",
            status.revision
        ));
    }
    let members = format!("--initial-cluster={MEMBER}={PEER_URL}");
    let (name, url) = (format!("--name={MEMBER}"), format!("--initial-advertise-peer-urls={PEER_URL}"));
    let data = format!("--data-dir={MEMBER}");
    run(&etcdutl, folder, &["snapshot", "restore", SNAPSHOT, &data, &name, &members, &url]).await?;
    let mut etcd = start_etcd(&program(cluster, "etcd"), folder, &[&data, &name, &members, &url])?;
    let keys = list_keys(&program(cluster, "etcdctl"), folder, &mut etcd).await;
    etcd.kill().await.into_diagnostic().wrap_err("etcd can't be ended")?;
    Ok(count_by_kind(&keys?))
}

fn start_etcd(program: &Path, folder: &Path, flags: &[&str]) -> miette::Result<Child> {
    let log = File::create(folder.join(log_name())).into_diagnostic().wrap_err("the log of etcd can't be written")?;
    let mut etcd = command(program, folder);
    etcd.args(flags).arg(format!("--listen-peer-urls={PEER_URL}"));
    etcd.args([format!("--listen-client-urls={CLIENT_URL}"), format!("--advertise-client-urls={CLIENT_URL}")]);
    etcd.stdout(Stdio::null()).stderr(log);
    etcd.spawn().into_diagnostic().wrap_err("etcd can't be started")
}

fn log_name() -> String {
    format!("{MEMBER}.log")
}

/// Returns the keys in etcd, one on each line, as soon as etcd answers.
async fn list_keys(etcdctl: &Path, folder: &Path, etcd: &mut Child) -> miette::Result<String> {
    let endpoints = format!("--endpoints={CLIENT_URL}");
    let mut pause = interval(PAUSE);
    pause.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let answer = async {
        loop {
            pause.tick().await;
            let keys = run(etcdctl, folder, &[&endpoints, LIST_LIMIT, "get", "", "--prefix", "--keys-only"]).await;
            if keys.is_ok() || !matches!(etcd.try_wait(), Ok(None)) {
                return keys;
            }
        }
    };
    let limit = format!("no answer within {} s", READY_LIMIT.as_secs());
    let keys = timeout(READY_LIMIT, answer).await.unwrap_or_else(|_| Err(miette!("{limit}")));
    keys.wrap_err_with(|| {
        let log = std::fs::read_to_string(folder.join(log_name())).unwrap_or_default();
        format!(
            "etcd does not start with the restored snapshot: {}",
            log.lines().next_back().unwrap_or("it has no log")
        )
    })
}

/// A command that runs in the folder. Variables that configure another etcd do not reach it.
fn command(program: &Path, folder: &Path) -> Command {
    let mut command = Command::new(program);
    command.current_dir(folder).stdin(Stdio::null()).kill_on_drop(true);
    let names = std::env::vars_os().map(|(name, _)| name);
    names.filter(|name| name.as_encoded_bytes().starts_with(b"ETCD")).for_each(|name| _ = command.env_remove(name));
    command
}

/// Runs a program to its end, and returns its output.
async fn run(program: &Path, folder: &Path, args: &[&str]) -> miette::Result<String> {
    let output = command(program, folder).args(args).output().await;
    let output = output.into_diagnostic().wrap_err_with(|| format!("{} can't be started", program.display()))?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    let call = args.iter().filter(|arg| !arg.starts_with('-')).copied().collect::<Vec<_>>().join(" ");
    Err(miette!("`{call}` failed: {}", errors.lines().next_back().unwrap_or("it gave no reason")))
}

/// Counts the keys of each kind of object, as the API server names them.
fn count_by_kind(keys: &str) -> BTreeMap<String, usize> {
    let mut kinds = BTreeMap::new();
    for key in keys.lines().filter_map(|key| key.strip_prefix("/registry/")) {
        let mut parts = key.split('/');
        let (first, second) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
        let kind = match (first, second) {
            ("services", "specs") => "services".to_owned(),
            ("services", other) => other.to_owned(),
            // Kinds of other API groups than those of Kubernetes: `/registry/GROUP/KIND/…`.
            (group, kind) if group.contains('.') => format!("{kind}.{group}"),
            (kind, _) => kind.to_owned(),
        };
        *kinds.entry(kind).or_default() += 1;
    }
    kinds
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_are_counted_by_their_kind() {
        let keys = "/registry/secrets/default/a\n\n/registry/secrets/default/b\n\n/registry/services/specs/default/kubernetes\n\n\
                    /registry/services/endpoints/default/kubernetes\n\n/registry/example.com/widgets/default/w\n\ncompact_rev_key\n";
        let counted = count_by_kind(keys);
        let expected = [("endpoints", 1), ("secrets", 2), ("services", 1), ("widgets.example.com", 1)];
        assert_eq!(counted, expected.map(|(kind, count)| (kind.to_owned(), count)).into());
    }
}
