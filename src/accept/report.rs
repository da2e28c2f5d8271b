//! The result of all checks, with the systems and versions that were seen. Its JSON is described in `docs/ACCEPTANCE.md`: keys are
//! added, but never renamed or removed.

use std::{collections::BTreeMap, path::Path};

use fmp_core::{
    NodeName,
    observed::{Cgroup, Observation},
    profile::Machines,
    spec::{Environment, Role},
};
use serde::Serialize;
use time::{OffsetDateTime, format_description::well_known::Rfc3339};

use crate::{Cluster, ErrorKind, Result, error::WithKind as _, replace::replace_file, status::Status};

/// The result of [`accept`](super::accept()).
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Report {
    /// The name of the cluster.
    pub cluster: String,
    /// Whether no check has failed. Some may not have been tried.
    pub accepted: bool,
    /// When the cluster was observed, in UTC, as RFC 3339.
    pub time: String,
    /// The version of FMP.
    pub fmp: &'static str,
    /// Where the machines come from.
    pub environment: Environment,
    /// Whether `cluster.toml` calls the machines virtual or physical.
    pub machines: Machines,
    /// The name of the requirement profile.
    pub profile: String,
    /// The version of the platform in its archive, if the cluster has the platform.
    pub platform: Option<String>,
    /// The checks in their order.
    pub checks: Vec<Check>,
    /// The hosts that have answered.
    pub hosts: Vec<Machine>,
    /// The version of each program and image in the bundle, by its name.
    pub bundle: BTreeMap<String, String>,
}

/// One check.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Check {
    /// The name of the check, such as `dns`. Names never change.
    pub name: &'static str,
    /// How it has ended.
    pub outcome: Outcome,
    /// What works, how many problems there are, or why it was not tried.
    pub summary: String,
    /// The problems of a check that has failed, or the warnings of one that has passed.
    pub details: Vec<String>,
    /// How long it took.
    pub seconds: u64,
}

/// How a check has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Outcome {
    /// It has found no problem.
    Passed,
    /// It has found a problem.
    Failed,
    /// It has not run, and proves nothing.
    NotTried,
}

impl Outcome {
    /// The outcome in words.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Failed => "FAILED",
            Self::NotTried => "not tried",
        }
    }
}

/// A host, as it describes itself.
#[derive(Debug, Clone, Serialize)]
#[non_exhaustive]
pub struct Machine {
    /// The name of the node.
    pub name: NodeName,
    /// The role of the node.
    pub role: Role,
    /// The name and version of the operating system.
    pub system: String,
    /// The release of Linux.
    pub kernel: String,
    /// The version of systemd.
    pub systemd: u32,
    /// The version of control groups.
    pub cgroup: Cgroup,
    /// The number of processors.
    pub cpus: u32,
    /// The size of the memory.
    pub memory_bytes: u64,
    /// The size of the root file system.
    pub root_bytes: u64,
    /// The version that the kubelet reports. `None` without a Node object.
    pub kubelet: Option<String>,
    /// The version that the member of etcd reports. `None` without one.
    pub etcd: Option<String>,
}

impl Report {
    pub(super) fn new(cluster: &Cluster, observed: &Observation, checks: Vec<Check>) -> Self {
        let (spec, status) = (&cluster.spec, Status::new(&cluster.spec, observed));
        let machine = |name: &NodeName, role| {
            let facts = &observed.host(name)?.facts;
            let node = status.nodes.iter().find(|node| node.name == name.as_str());
            let member = status.etcd.members.iter().find(|member| member.name == name.as_str());
            Some(Machine {
                name: name.clone(),
                role,
                system: facts.os_name.clone(),
                kernel: facts.kernel.clone(),
                systemd: facts.systemd,
                cgroup: facts.cgroup,
                cpus: facts.cpus,
                memory_bytes: facts.memory_bytes,
                root_bytes: facts.root_bytes,
                kubelet: node.and_then(|node| node.version.clone()),
                etcd: member.and_then(|member| member.version.clone()),
            })
        };
        let time = OffsetDateTime::from_unix_timestamp(observed.now).ok().and_then(|time| time.format(&Rfc3339).ok());
        Self {
            cluster: spec.name.clone(),
            accepted: checks.iter().all(|check| check.outcome != Outcome::Failed),
            time: time.unwrap_or_default(),
            fmp: env!("CARGO_PKG_VERSION"),
            environment: spec.environment,
            machines: spec.machines,
            profile: spec.profile.name.clone(),
            platform: spec.platform.as_ref().map(|platform| platform.archive.version.clone()),
            checks,
            hosts: spec.nodes.iter().filter_map(|(name, node)| machine(name, node.role)).collect(),
            bundle: cluster.lock.entries().map(|entry| (entry.name.to_string(), entry.version.clone())).collect(),
        }
    }

    /// The verdict in one line, with the number of checks that have each outcome.
    pub fn verdict(&self) -> String {
        let count = |outcome| self.checks.iter().filter(|check| check.outcome == outcome).count();
        let (passed, failed, left) = (count(Outcome::Passed), count(Outcome::Failed), count(Outcome::NotTried));
        let word = match (failed, left) {
            (0, 0) => "accepted",
            (0, _) => "accepted as far as tried",
            _ => "NOT accepted",
        };
        format!("{word}: {passed} passed, {failed} failed, {left} not tried")
    }

    /// Writes the page to the file `markdown`, and the same as JSON to the file `json`.
    ///
    /// # Errors
    /// A file can't be written.
    pub fn save(&self, markdown: &Path, json: &Path) -> Result<()> {
        replace_file(markdown, None, |out| out.write_all(self.markdown().as_bytes())).kind(ErrorKind::Io)?;
        replace_file(json, None, |out| writeln!(out, "{}", serde_json::to_string_pretty(self)?)).kind(ErrorKind::Io)
    }
}
