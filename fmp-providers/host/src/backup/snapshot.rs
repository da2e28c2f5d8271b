//! Checks that etcd on this main has current data, and takes a snapshot of it.

use std::{fs::File, path::Path, process::Command};

use fmp_core::host_program::{
    Problem, ProblemKind,
    backup::{BackupSettings, LIMIT_S},
};
use serde::{Deserialize, de::DeserializeOwned};

use super::{
    archive::{self, Snapshot},
    at, failed, program_problem,
};
use crate::answer::Answer as _;

/// An answer of `etcdctl endpoint status` for one member.
#[derive(Deserialize)]
struct EndpointStatus {
    #[serde(rename = "Status")]
    status: MemberStatus,
}

#[derive(Deserialize)]
struct MemberStatus {
    header: StatusHeader,
    #[serde(rename = "dbSize")]
    database_bytes: u64,
    /// The alarms of all members: `memberID:443629905751424238 alarm:NOSPACE `.
    #[serde(default)]
    errors: Vec<String>,
}

#[derive(Deserialize)]
struct StatusHeader {
    member_id: u64,
}

/// Makes sure that the member on this main has the newest data, and returns the size of its database.
///
/// A member returns a snapshot even while it is cut off from the others. Backups of its outdated data would then cause the
/// deletion of good backups from other mains.
pub(super) fn check_member(settings: &BackupSettings) -> Result<u64, Problem> {
    let mut command = Command::new(&settings.etcdctl);
    let members: Vec<EndpointStatus> = json(command.args(["endpoint", "status", "--write-out=json"]))?;
    for MemberStatus { header, errors, .. } in members.iter().map(|member| &member.status) {
        let own = format!("memberID:{} ", header.member_id);
        if errors.iter().any(|alarm| alarm.starts_with(&own) && alarm.contains("CORRUPT")) {
            let message = "etcd says that the data of this main is damaged (alarm CORRUPT)";
            return Err(Problem::new(ProblemKind::Program, message));
        }
    }
    // `etcdctl endpoint health` reads the same key. Only a member that has all committed data can answer this read.
    output(Command::new(&settings.etcdctl).args(["get", "health", "--keys-only", "--command-timeout=30s"])).map_err(
        |problem| {
            let message = format!(
                "etcd on this main does not reach a majority of its members, so its data may be old: {}",
                problem.message
            );
            Problem { message, ..problem }
        },
    )?;
    Ok(members.iter().map(|member| member.status.database_bytes).max().unwrap_or_default())
}

/// The answer of `etcdutl snapshot status`.
#[derive(Deserialize)]
struct SnapshotStatus {
    revision: u64,
    #[serde(rename = "totalKey")]
    keys: u64,
}

/// Takes a snapshot of etcd. `etcdutl` then reads all of it, so a damaged one is recognised.
pub(super) fn take(settings: &BackupSettings, path: &Path) -> Result<Snapshot, Problem> {
    let limit = format!("--command-timeout={LIMIT_S}s");
    output(Command::new(&settings.etcdctl).args(["snapshot", "save", &limit]).arg(path))?;
    let mut command = Command::new(&settings.etcdutl);
    let status: SnapshotStatus = json(command.args(["snapshot", "status", "--write-out=json"]).arg(path))?;
    let mut file = File::open(path).map_err(at(path))?;
    let (digest, bytes) = archive::digest(&mut file).map_err(at(path))?;
    Ok(Snapshot { path: path.to_owned(), bytes, digest, revision: status.revision, keys: status.keys })
}

/// Runs a program and reads its answer as JSON.
fn json<T: DeserializeOwned>(command: &mut Command) -> Result<T, Problem> {
    let output = output(command)?;
    serde_json::from_slice(&output)
        .map_err(|error| Problem::new(ProblemKind::Program, failed(command, &error.to_string())))
}

/// Runs a program until it ends, and returns its output.
fn output(command: &mut Command) -> Result<Vec<u8>, Problem> {
    let output =
        command.output().map_err(|error| Problem::new(ProblemKind::Program, failed(command, &error.to_string())))?;
    if output.status.success() { Ok(output.stdout) } else { Err(program_problem(command, &output.stderr)) }
}
