//! The provider for hosts. One script observes a host, and each step changes a host with one command.
//!
//! This module has the scripts for hosts and reads their answers. The plan decides the order and the safety of steps. Read
//! [`HostProvider`] first. `observe/` observes hosts, `apply/` has one file for each kind of action, and `watch` waits until a
//! host is in a wanted state.

mod apply;
mod canary;
mod destroy;
mod dry_run;
mod fence;
mod ledger;
pub(crate) mod observe;
mod settings;
mod settle;
#[cfg(test)]
pub(crate) mod testing;
mod trials;
mod watch;

use std::{
    collections::{BTreeMap, BTreeSet},
    error::Error,
    net::Ipv4Addr,
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use apply::{delivery::Deliveries, load::ApiLoad};
pub use apply::{
    progress::Delivered,
    restore::{EtcdOrigin, Restore},
};
use fmp_bundle::Store;
pub use fmp_core::observed::UpgradeRisks;
use fmp_core::{
    Digest, KubeVersion, NodeName,
    check::{TrialResults, Trials},
    credentials::Credentials,
    manifest::sops::SecretValues,
    observed::{DryRun, Fact, Observation, Observed},
    paths::BACKUP_STORAGE,
    profile::Directories,
    resource::{Check, Object},
};
pub use fmp_exec::run::earlier::Fenced;
use fmp_exec::{
    Applied, Context, Failure, Provider, Questions, Task, Watched, canary::NodeCheck, provider::LeaseStore,
};
use fmp_plan::{Action, Step, step::Subject};
pub use settings::HostSettings;

use crate::{
    cluster::upgrade,
    driver::lease_host::HostLease,
    transport::{Transport, TransportError},
};

/// The shell functions that examine a disk.
const DISK: &str = include_str!("disk.sh");

/// The shell functions that find foreign software on a host.
const FOREIGN: &str = include_str!("foreign.sh");

/// The shell functions that remove folders and what is mounted inside them.
const FOLDERS: &str = include_str!("folders.sh");

/// The shell functions that remove what pods and the cluster's network have left in the kernel.
const NETWORK: &str = include_str!("network.sh");

/// The shell functions that find out whether the operating system waits for updates or for a reboot.
const UPDATES: &str = include_str!("updates.sh");

/// The shell function that computes a digest, for scripts that read or write large files.
const SUM: &str = include_str!("sum.sh");

/// The shell functions that hide credentials, for scripts that read or write files that may contain credentials.
const REDACT: &str = include_str!("redact.sh");

/// One host that this provider observes and changes.
#[derive(Debug, Clone)]
pub struct Managed {
    /// The connection to the host.
    pub transport: Arc<dyn Transport>,
    /// The address at which the other nodes reach the host.
    pub address: Ipv4Addr,
    /// Whether the host is a main. FMP reaches etcd and the API only through mains.
    pub main: bool,
    /// The speed of the host's processors.
    pub pace: Pace,
}

/// The speed of a host's processors, which scales every time limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Pace {
    /// Real processors, or a virtual machine that uses them directly.
    #[default]
    Own,
    /// Emulated processors.
    Emulated,
}

impl Pace {
    /// Returns the time limit on this host for an operation that takes at most `usual` on other hosts. An emulated processor
    /// needs ten times as long.
    pub(crate) const fn time_limit(self, usual: Duration) -> Duration {
        match self {
            Self::Own => usual,
            Self::Emulated => usual.saturating_mul(10),
        }
    }
}

/// How programs and images are sent to a host that lacks the program `fmp-host`. With this program, hosts get all files compressed
/// with zstd.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Packing {
    /// Uncompressed, for a network that is faster than the hosts can decompress data.
    Plain,
    /// Compressed with gzip, to a third of the size.
    #[default]
    Gzip,
}

/// The provider for all hosts, and for the cluster that runs on these hosts.
#[derive(Debug)]
pub struct HostProvider {
    hosts: BTreeMap<NodeName, Managed>,
    store: Store,
    packing: Packing,
    deliveries: Deliveries,
    api_load: ApiLoad,
    directories: Directories,
    files: BTreeMap<Digest, PathBuf>,
    secret_values: SecretValues,
    credentials: HostCredentials,
    /// The path of the program `fmp-host` on hosts, if the bundle has it.
    program: Option<String>,
    /// The environment variables that make programs use a proxy, as `NAME=VALUE`.
    proxy: Vec<String>,
    /// The names of the ledger's entries for all images of the bundle. Empty if the provider does not know the bundle.
    images: Vec<String>,
    /// Connections to mains that FMP uses only for the lease.
    leases: BTreeMap<NodeName, Arc<dyn Transport>>,
    /// The hosts that a person has declared to belong to the cluster, although they look like hosts of others.
    adopted: BTreeSet<NodeName>,
}

/// Credentials that hosts get, or why they can't be read. `None` if hosts need none.
type GivenCredentials = Option<Result<Credentials, String>>;

/// The credentials in files on hosts.
#[derive(Debug, Clone, Default)]
struct HostCredentials {
    /// For the registry from which nodes pull images.
    registry: GivenCredentials,
    /// For the storage of backups.
    storage: GivenCredentials,
}

impl HostCredentials {
    /// The credentials that belong into the file at `path`.
    fn of(&self, path: &str) -> &GivenCredentials {
        if path.starts_with(BACKUP_STORAGE) { &self.storage } else { &self.registry }
    }
}

impl HostProvider {
    /// Asks the mains what would stop or break an upgrade of Kubernetes to the version `to`.
    ///
    /// # Errors
    /// Returns why no main can answer.
    pub async fn upgrade_risks(&self, to: KubeVersion) -> Result<UpgradeRisks, String> {
        let mut risks = self.ask_for_risks(Some(to)).await?;
        risks.incomplete.take().map_or(Ok(risks), Err)
    }

    async fn ask_for_risks(&self, to: Option<KubeVersion>) -> Result<UpgradeRisks, String> {
        let mains: Vec<_> = self.hosts.iter().filter(|(_, host)| host.main).collect();
        upgrade::risks(&mains, to).await
    }

    /// Returns how much of the programs and images hosts have received from this provider.
    pub fn delivered(&self) -> Delivered {
        self.deliveries.delivered()
    }

    /// Collects the data for a command. `name` is the id of its step, or `NODE/WHAT` for a command without a plan.
    fn work<'a>(&'a self, cx: &'a Context, node: Option<&'a NodeName>, name: &'a str) -> apply::Work<'a> {
        let Self {
            hosts,
            store,
            packing,
            deliveries,
            api_load,
            directories,
            files,
            secret_values,
            credentials,
            program,
            proxy,
            images,
            ..
        } = self;
        let now = observe::unix_ms() / 1000;
        apply::Work {
            hosts,
            store,
            packing: *packing,
            deliveries,
            api_load,
            directories,
            files,
            secret_values,
            credentials,
            program: program.as_deref(),
            proxy,
            images,
            cx,
            node,
            name,
            now,
        }
    }
}

impl Provider for HostProvider {
    fn claims(&self, subject: &Subject) -> bool {
        match subject {
            Subject::Host(node) => self.hosts.contains_key(node),
            Subject::Cluster => true,
            Subject::Machine(_) => false,
        }
    }

    fn observe<'a>(&'a self, cx: &'a Context, ask: &'a Questions) -> Task<'a, Observed> {
        Box::pin(async { self.observe_in_detail(cx, ask).await.observed })
    }

    fn observe_in_detail<'a>(&'a self, _: &'a Context, ask: &'a Questions) -> Task<'a, Observation> {
        Box::pin(async move {
            let observed =
                observe::observe(&self.hosts, &self.directories, &self.credentials, self.program.as_deref(), ask).await;
            self.deliveries.remember(&observed);
            observed
        })
    }

    fn dry_run<'a>(&'a self, main: &'a NodeName, objects: &'a [Object]) -> Task<'a, BTreeMap<String, DryRun>> {
        Box::pin(async { self.try_objects(main, objects).await.unwrap_or_default() })
    }

    fn risks(&self, upgrade_to: Option<KubeVersion>) -> Task<'_, Option<Fact<UpgradeRisks>>> {
        Box::pin(async move { Some(self.ask_for_risks(upgrade_to).await.map_or_else(Fact::Unknown, Fact::Known)) })
    }

    fn apply<'a>(&'a self, cx: &'a Context, step: &'a Step) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(apply::apply_in_time(self.work(cx, step.subject.node(), step.id.as_str()), &step.action))
    }

    fn watch<'a>(&'a self, _: &'a Context, check: &'a Check) -> Task<'a, Result<Watched, Failure>> {
        Box::pin(watch::watch(&self.hosts, self.program.as_deref(), check))
    }

    fn check_node<'a>(&'a self, cx: &'a Context, check: &'a NodeCheck) -> Task<'a, Result<(), Failure>> {
        Box::pin(async move {
            let checked = canary::check(&self.hosts, check).await;
            if checked.is_err() {
                let (name, cordon) =
                    (format!("{}/failed", check.node), Action::CordonNode { node: check.node.clone() });
                // If this fails, the API does not answer, and the result of the check says so.
                _ = apply::apply_in_time(self.work(cx, None, &name), &cordon).await;
            }
            checked
        })
    }

    fn lease(&self, main: &NodeName) -> Option<Arc<dyn LeaseStore>> {
        let transport = self.leases.get(main).or_else(|| self.hosts.get(main).map(|host| &host.transport))?;
        Some(Arc::new(HostLease::new(transport.clone())))
    }

    fn fence<'a>(&'a self, cx: &'a Context, hosts: &'a BTreeSet<NodeName>) -> Task<'a, BTreeMap<NodeName, Fenced>> {
        Box::pin(self.fence(cx, hosts))
    }

    fn sync<'a>(&'a self, hosts: &'a BTreeSet<NodeName>) -> Task<'a, Vec<Failure>> {
        Box::pin(async move {
            let (settled, ()) = tokio::join!(self.settle(hosts), self.deliveries.end(&self.hosts));
            settled.err().unwrap_or_default()
        })
    }

    fn try_out<'a>(&'a self, trials: &'a Trials) -> Task<'a, TrialResults> {
        Box::pin(self.try_out(trials))
    }
}

/// Returns an error and its causes in one line, for facts and messages.
pub fn error_with_causes(error: &dyn Error) -> String {
    std::iter::successors(Some(error), |&error| error.source()).map(ToString::to_string).collect::<Vec<_>>().join(": ")
}

/// Returns a text with an error of the transport and what a person can do about the error.
pub(crate) fn unreachable(error: &TransportError) -> String {
    format!("{}; {}", error_with_causes(error), error.remedy())
}
