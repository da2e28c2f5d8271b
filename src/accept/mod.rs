//! Proves that an installed cluster works, and writes the result on one page.
//!
//! [`accept`] runs the checks in a fixed order. Its pods are in the namespace [`NAMESPACE`], which it removes at the end.

mod disrupt;
mod examine;
mod hosts;
mod page;
mod probes;
mod report;

use std::{path::PathBuf, time::Instant};

pub use self::report::{Check, Machine, Outcome, Report};
use self::{hosts::Hosts, probes::Probes};
use crate::{Cluster, ErrorKind, Result};

/// The namespace of the pods and volumes that the checks create.
pub const NAMESPACE: &str = "fmp-accept";

/// The flags of `fmp accept`. Start with `Options::default()`.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Options {
    /// Whether a main and a work node are rebooted and cut off from the others.
    pub disrupt: bool,
    /// The file with the key that decrypts backups. Without it no backup is tried.
    pub identity: Option<PathBuf>,
}

/// What a check has seen.
enum Seen {
    /// A sentence about what works, and warnings.
    Works(String, Vec<String>),
    Problems(Vec<String>),
    /// Why the check was not tried.
    NotTried(String),
}

impl Seen {
    fn without_problems(self) -> Result<(), Vec<String>> {
        match self {
            Self::Problems(problems) => Err(problems),
            Self::Works(..) | Self::NotTried(_) => Ok(()),
        }
    }
}

impl From<Result<String, Vec<String>>> for Seen {
    fn from(result: Result<String, Vec<String>>) -> Self {
        result.map_or_else(Self::Problems, |what| Self::Works(what, Vec::new()))
    }
}

/// The checks that have ended.
struct Checks<F> {
    done: Vec<Check>,
    on_check: F,
}

impl<F: FnMut(&Check)> Checks<F> {
    /// Runs a check, unless there is an `obstacle`. Returns whether it has passed.
    async fn run(&mut self, name: &'static str, obstacle: Option<&str>, check: impl Future<Output = Seen>) -> bool {
        let began = Instant::now();
        let seen = match obstacle {
            Some(why) => Seen::NotTried(why.to_owned()),
            None => check.await,
        };
        let (outcome, summary, details) = match seen {
            Seen::Works(what, warnings) => (Outcome::Passed, what, warnings),
            Seen::Problems(problems) if problems.len() == 1 => (Outcome::Failed, "1 problem".to_owned(), problems),
            Seen::Problems(problems) => (Outcome::Failed, format!("{} problems", problems.len()), problems),
            Seen::NotTried(why) => (Outcome::NotTried, why, Vec::new()),
        };
        let check = Check { name, outcome, summary, details, seconds: began.elapsed().as_secs() };
        (self.on_check)(&check);
        self.done.push(check);
        outcome == Outcome::Passed
    }
}

/// Runs all checks, and calls `on_check` after each. A check that fails is no error: the report has it.
///
/// If the future is dropped, call [`clean_up`].
///
/// # Errors
/// The cluster can't be observed, or no plan can be made.
///
/// # Example
/// ```
#[doc = in_folder!("platform")]
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let options = fmp::accept::Options::default();
/// let report = fmp::accept(&cluster, &options, |check| println!("{}: {}", check.name, check.summary)).await?;
/// report.save("acceptance.md".as_ref(), "acceptance.json".as_ref())?;
/// # Ok(()) }
/// ```
pub async fn accept(cluster: &Cluster, options: &Options, on_check: impl FnMut(&Check)) -> Result<Report> {
    cluster.check_credentials()?;
    if let Some(key) = options.identity.as_ref().filter(|key| !key.exists()) {
        return Err(ErrorKind::Input.error(miette::miette!("the key {} does not exist", key.display())));
    }
    let diagnosis = examine::diagnosis(cluster).await?;
    let mut checks = Checks { done: Vec::new(), on_check };
    checks.run("requirements", None, examine::requirements(cluster)).await;
    checks.run("in-sync", None, async { examine::in_sync(&diagnosis.plan) }).await;
    checks.run("health", None, async { examine::health(cluster, &diagnosis) }).await;

    let without_api = diagnosis.observed.api.known().is_none().then_some("the API does not answer");
    let without_hosts = cluster.is_simulated().then_some("the cluster is simulated").or(without_api);
    let hosts = Hosts::new(cluster)?;
    let mut probes = Probes::new(&hosts, "all");
    checks.run("workloads", without_hosts, async { examine::workloads(&hosts).await.into() }).await;
    checks.run("pods", without_hosts, async { probes.start().await.into() }).await;
    let without_pods = without_hosts.or(probes.is_empty().then_some("no pod has started"));
    checks.run("network", without_pods, async { probes.connect().await.into() }).await;
    checks.run("dns", without_pods, async { probes.resolve().await.into() }).await;
    checks.run("volumes", without_pods, probes::volumes(&hosts)).await;
    checks.run("share", without_hosts, examine::share(&hosts)).await;
    checks.run("entrances", without_hosts, examine::entrances(&hosts)).await;
    checks.run("backup", without_api, examine::backup(cluster, options.identity.as_deref())).await;

    for (name, role, kind) in disrupt::ALL {
        // A cluster that has a fault may not survive a second one.
        let has_failed = checks.done.iter().any(|check| check.outcome == Outcome::Failed);
        let obstacle = (!options.disrupt).then_some("it needs `--disrupt`").or(without_hosts);
        let obstacle = obstacle.or(has_failed.then_some("an earlier check has failed"));
        checks.run(name, obstacle, Box::pin(disrupt::run(&hosts, role, kind))).await;
    }
    if without_hosts.is_none() {
        clean_up(cluster).await?;
    }
    Ok(Report::new(cluster, &diagnosis.observed, checks.done))
}

/// Connects a node again that [`accept`] has cut off, and removes its pods and volumes. What is left is reported as a
/// [`Message`](crate::Message).
///
/// # Errors
/// The SSH settings of a node can't be used.
pub async fn clean_up(cluster: &Cluster) -> Result<()> {
    if !cluster.is_simulated() {
        let hosts = Hosts::new(cluster)?;
        let on_hosts = hosts.on_each(hosts.nodes().map(|(name, _)| (name, vec!["clean_up".to_owned()]))).await;
        let left = on_hosts.err().into_iter().chain(probes::remove_namespace(&hosts).await.err()).flatten();
        left.for_each(|why| cluster.note(&format!("not cleaned up: {why}")));
    }
    Ok(())
}
