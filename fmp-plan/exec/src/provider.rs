//! The traits that connect FMP with hosts and machines: [`Provider`] and [`Environment`], and the questions that providers
//! answer.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    future::Future,
    net::{Ipv4Addr, SocketAddrV4},
    pin::Pin,
    sync::Arc,
};

use async_trait::async_trait;
use fmp_core::{
    Digest, KubeVersion, NodeName,
    check::{TrialResults, Trials},
    observed::{DryRun, Fact, Machine, MachineSurvey, Observation, Observed, UpgradeRisks},
    paths::{ENCRYPTION_KEYS, start_record, unit::APISERVER},
    resource::{Check, Filesystem, Holding, KeyKind, MachineRequest, Object, VirtualMachine},
};
use fmp_plan::{Step, step::Subject};
use serde::{Deserialize, Serialize};

use crate::{
    Effect, Failure, FailureKind, Retry,
    canary::NodeCheck,
    lease::{Answer, Glance, LeaseRecord},
    run::earlier::Fenced,
};

/// A running request to a provider. Dropping it does not stop a command that already runs on a host.
pub type Task<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The context that all calls of one run share.
#[derive(Debug, Clone, Default)]
pub struct Context {
    /// The epoch of the run. Hosts refuse commands with an older epoch than the newest that they have seen.
    pub epoch: u64,
    /// The unique name of the run's process, as in its lease. The name distinguishes two runs that start before any main
    /// exists: without a main there is no lease, and both runs have the first epoch.
    pub run: Arc<str>,
    /// The texts that the plan's steps write, by digest.
    pub texts: Arc<BTreeMap<Digest, Arc<str>>>,
}

/// Carries out steps on certain machines or hosts, or on the cluster.
pub trait Provider: Send + Sync {
    /// Returns whether this provider carries out steps on `subject`. Exactly one provider must claim each subject. A run
    /// checks this before its first step.
    fn claims(&self, subject: &Subject) -> bool;

    /// Answers each question with a fact, and changes nothing. If the provider can't find out a fact, the fact is
    /// [`Fact::Unknown`].
    fn observe<'a>(&'a self, cx: &'a Context, ask: &'a Questions) -> Task<'a, Observed>;

    /// Like [`observe`](Self::observe), and also returns the details that the provider knows. By default there are none.
    fn observe_in_detail<'a>(&'a self, cx: &'a Context, ask: &'a Questions) -> Task<'a, Observation> {
        Box::pin(async { self.observe(cx, ask).await.into() })
    }

    /// Asks the API of `main` whether it would accept these objects, and changes nothing. Returns the results by the keys of the
    /// objects. By default nothing is tried.
    fn dry_run<'a>(&'a self, _main: &'a NodeName, _objects: &'a [Object]) -> Task<'a, BTreeMap<String, DryRun>> {
        Box::pin(async { BTreeMap::new() })
    }

    /// Asks the API what would stop the drain of a node, or an upgrade to this version. Changes nothing. The default is `None`,
    /// which means that this provider can't ask.
    fn risks(&self, _upgrade_to: Option<KubeVersion>) -> Task<'_, Option<Fact<UpgradeRisks>>> {
        Box::pin(async { None })
    }

    /// Checks that the host is in the state that the step expects, and makes the change, both in one command.
    ///
    /// # Errors
    /// Returns why the change failed, and whether it may have happened in spite of this.
    fn apply<'a>(&'a self, cx: &'a Context, step: &'a Step) -> Task<'a, Result<Applied, Failure>>;

    /// Waits until `check` holds.
    ///
    /// # Errors
    /// Fails if `check` did not hold within the provider's own time limit. The failure contains the last state.
    fn watch<'a>(&'a self, cx: &'a Context, check: &'a Check) -> Task<'a, Result<Watched, Failure>>;

    /// Waits until a node has shown that its new programs work. By default every node passes.
    ///
    /// # Errors
    /// Fails if the node does not show it within the provider's own time limit. No further node is changed then. The
    /// provider also cordons the node, as [`Action::CordonNode`](fmp_plan::Action::CordonNode) does. So it counts as away, and a later
    /// run checks it again first.
    fn check_node<'a>(&'a self, _cx: &'a Context, _check: &'a NodeCheck) -> Task<'a, Result<(), Failure>> {
        Box::pin(async { Ok(()) })
    }

    /// Returns the store for the lease on a main, if this provider can reach this main. The lease prevents two runs at the
    /// same time.
    fn lease(&self, _main: &NodeName) -> Option<Arc<dyn LeaseStore>> {
        None
    }

    /// Makes these hosts refuse commands of older runs than that of `cx`, and waits until running commands of older runs have
    /// ended. If a host is missing in the answer, it had no such commands.
    fn fence<'a>(&'a self, _cx: &'a Context, _hosts: &'a BTreeSet<NodeName>) -> Task<'a, BTreeMap<NodeName, Fenced>> {
        Box::pin(async { BTreeMap::new() })
    }

    /// Waits until everything that was written on these hosts is on their disks. Returns a failure for each host that could
    /// not confirm this.
    fn sync<'a>(&'a self, _hosts: &'a BTreeSet<NodeName>) -> Task<'a, Vec<Failure>> {
        Box::pin(async { Vec::new() })
    }

    /// Runs trials on new hosts: tests of things that an observation can't show. Afterwards nothing of the trials is left on the
    /// hosts. A trial that can't be carried out has no result.
    fn try_out<'a>(&'a self, _trials: &'a Trials) -> Task<'a, TrialResults> {
        Box::pin(async { TrialResults::default() })
    }
}

/// The copy of the lease on one main. A run holds the lease if most mains have its record.
#[async_trait]
pub trait LeaseStore: Send + Sync + fmt::Debug {
    /// Reads whether the lease is free on this main, and the newest epoch that the main has seen.
    async fn glance(&self) -> Glance;

    /// Takes or renews the lease and stores its epoch, atomically. The lease expires after
    /// [`EXPIRY_MS`](crate::lease::EXPIRY_MS) by the main's monotonic clock.
    async fn take(&self, record: &LeaseRecord) -> Answer;

    /// Releases the lease if `record` holds it.
    async fn release(&self, record: &LeaseRecord);
}

/// Creates, starts, stops and deletes the machines of a cluster. Implement this trait to use Incus or vSphere, for example.
pub trait Environment: Send + Sync {
    /// Returns all machines of this cluster. A machine that is missing in the answer does not exist.
    fn machines(&self) -> Task<'_, Fact<BTreeMap<NodeName, Machine>>>;

    /// Returns a fact for each machine, so that a hypervisor or BMC that does not answer leaves only its own machines unknown. If
    /// the answer is not `None`, FMP uses it in place of [`machines`](Self::machines).
    fn machines_in_detail(&self) -> Task<'_, Option<MachineSurvey>> {
        Box::pin(async { None })
    }

    /// Creates a virtual machine from a cloud image, and waits until it answers with its lasting host key. A machine that an
    /// earlier call left unfinished is finished, with the disks that it has. The result is stale if the node has a machine at
    /// another place, or if a machine that FMP did not make has its name or id.
    ///
    /// # Errors
    /// Returns why this failed, and whether the machine may exist in spite of this. By default it always fails.
    fn provision<'a>(&'a self, node: &'a NodeName, _request: &'a MachineRequest) -> Task<'a, Result<Applied, Failure>> {
        let kind = FailureKind::Other(format!("this environment can't provision a virtual machine for {node}"));
        Box::pin(async { Err(Failure { effect: Effect::None, retry: Retry::Never, kind, source: None }) })
    }

    /// Returns the public SSH host keys that the environment has recorded for a machine, each as type and base64.
    fn host_keys<'a>(&'a self, _node: &'a NodeName) -> Task<'a, Fact<Vec<String>>> {
        Box::pin(async { Fact::Unknown("this environment records no host keys".to_owned()) })
    }

    /// Creates and starts a machine, and waits until the machine answers. If `vm` is given, the machine is a virtual machine
    /// with these disks. An environment with only one kind of machine never gets a `vm`. An address that another machine has is
    /// refused.
    ///
    /// # Errors
    /// Returns why the creation failed, and whether the machine may exist in spite of this.
    fn create<'a>(
        &'a self,
        node: &'a NodeName,
        address: Ipv4Addr,
        vm: Option<&'a VirtualMachine>,
    ) -> Task<'a, Result<Applied, Failure>>;

    /// Switches a machine on or off. To switch a machine off means to cut its power. A hypervisor also stops starting
    /// the machine by itself, until it is switched on again.
    ///
    /// # Errors
    /// Returns why this failed, and whether the machine may have been switched in spite of this.
    fn power<'a>(&'a self, node: &'a NodeName, want: Power) -> Task<'a, Result<Applied, Failure>>;

    /// Deletes a machine with all its data. The result is stale for a machine that FMP did not make.
    ///
    /// # Errors
    /// Returns why the deletion failed, and whether the machine may be gone in spite of this.
    fn delete<'a>(&'a self, node: &'a NodeName) -> Task<'a, Result<Applied, Failure>>;
}

/// Whether a machine should run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Power {
    /// The machine should run.
    On,
    /// The machine should be off.
    Off,
}

/// The result of applying a step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Applied {
    /// The change was made.
    Done,
    /// The host was already in the wanted state.
    AlreadyDone,
    /// The host is neither in the expected nor in the wanted state. Nothing was changed.
    Stale(Mismatch),
}

/// A difference between the state that the plan expected and the actual state.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mismatch {
    /// The name of the thing that differs: a path, an etcd member or a machine, for example.
    pub what: String,
    /// The state that the plan expected.
    pub expected: String,
    /// The state that was found.
    pub found: String,
}

impl fmt::Display for Mismatch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: the plan expected {}, found {}", self.what, self.expected, self.found)
    }
}

/// The result of waiting for a check.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Watched {
    /// The check holds.
    Holds,
}

/// The questions of one observation. In addition, each host reports everything that is in its ledger.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Questions {
    /// The questions for each host.
    pub hosts: BTreeMap<NodeName, HostQuestions>,
    /// Whether to compute the digests of large files again instead of using those that the hosts have stored.
    pub deep: bool,
    /// The kinds of API objects to list, such as `ClusterRole`: all kinds of which FMP applies objects.
    pub kinds: BTreeSet<String>,
    /// Whether to look for network policies of any origin.
    pub network_policies: bool,
    /// Questions to the API whose answers no plan needs.
    pub besides: ExtraQuestions,
}

impl Questions {
    /// Whether to find out which authorities pods trust. A plan depends on it only if hosts have a separate file with the
    /// authorities of Kubernetes.
    pub fn need_trust_of_pods(&self) -> bool {
        let is_list = |what: &Holding| matches!(what, Holding::Trusted(list) if list.kind() == KeyKind::Kubernetes);
        self.hosts.values().any(|host| host.trust.iter().any(is_list))
    }

    /// Whether to find out which authorities extensions of the API trust. A plan depends on it only if hosts have a separate file with the
    /// authorities of Kubernetes or of the front proxy.
    pub fn need_trust_of_extensions(&self) -> bool {
        let kinds = [KeyKind::Kubernetes, KeyKind::FrontProxy];
        let is_list = |what: &Holding| matches!(what, Holding::Trusted(list) if kinds.contains(&list.kind()));
        self.hosts.values().any(|host| host.trust.iter().any(is_list))
    }

    /// Whether to find out which keys have encrypted the Secrets in etcd. A plan depends on it only if mains are asked for the list of
    /// these keys.
    pub fn need_keys_of_secrets(&self) -> bool {
        self.ask_for_file(ENCRYPTION_KEYS)
    }

    /// Whether to find out which keys have signed the tokens in Secrets. A plan depends on it only if mains are asked when their API
    /// servers started.
    pub fn need_keys_of_tokens(&self) -> bool {
        self.ask_for_file(&start_record(APISERVER))
    }

    fn ask_for_file(&self, path: &str) -> bool {
        self.hosts.values().any(|host| host.files.contains_key(path))
    }
}

/// The old name of [`ExtraQuestions`].
#[deprecated(note = "it is called `ExtraQuestions` now")]
pub type Besides = ExtraQuestions;

/// Questions to the API whose answers no plan needs.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ExtraQuestions {
    /// No additional questions.
    #[default]
    Nothing,
    /// For the doctor: pods that do not run, leases, disruption budgets, the pods of the cluster's DNS.
    Ailments,
    /// For a rehearsal: all pods and their disruption budgets.
    Workloads,
}

/// The questions for one host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostQuestions {
    /// The paths of text files, with their wanted digests. The host returns the text of each file that differs.
    pub files: BTreeMap<Arc<str>, Digest>,
    /// The paths of programs. The host stores their digests, so that it need not read the programs each time.
    pub programs: BTreeSet<Arc<str>>,
    /// The paths of certificates.
    pub certificates: BTreeSet<Arc<str>>,
    /// The paths of private keys. The host returns whether they exist and their `stat`, never their content.
    pub keys: BTreeSet<Arc<str>>,
    /// Authorities and keys that several hosts share.
    pub trust: BTreeSet<Holding>,
    /// The full names of systemd units.
    pub units: BTreeSet<Arc<str>>,
    /// Whether this host is a main. Only a main is asked about etcd and the API.
    pub main: bool,
    /// Packages of the operating system, with their names in all supported systems. If this is empty, the host is not asked
    /// for packages.
    pub packages: BTreeSet<Arc<str>>,
    /// The question about the node's volume.
    pub volume: Option<VolumeQuestion>,
    /// The doctor's questions.
    pub health: Option<HealthQuestion>,
    /// Names of programs that the requirement profile asks for.
    pub programs_wanted: BTreeSet<String>,
    /// Names of kernel modules.
    pub modules: BTreeSet<String>,
    /// Names of sysctls.
    pub sysctls: BTreeSet<String>,
    /// Numbers of TCP ports.
    pub ports: BTreeSet<u16>,
}

impl HostQuestions {
    /// Asks for the text of a file, whatever it is. Only an empty file is reported without its text.
    pub fn ask_for_text(&mut self, path: impl Into<Arc<str>>) {
        self.files.insert(path.into(), Digest::of(""));
    }
}

/// The doctor's questions for one host. The host also reports its network interfaces and routes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HealthQuestion {
    /// Directories whose file systems are checked for free space.
    pub directories: BTreeSet<Arc<str>>,
    /// The address of etcd's metrics, if the host has an etcd member.
    pub etcd_metrics: Option<SocketAddrV4>,
    /// A name that the cluster's DNS should resolve.
    pub name: Option<NameQuestion>,
    /// External entrances that should accept connections, as `HOST:PORT`.
    pub entrances: BTreeSet<String>,
    /// The backups that the host should have made, if it makes any.
    pub backups: Option<BackupQuestion>,
}

/// A question about the backups on a main.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupQuestion {
    /// The name of the cluster.
    pub cluster: String,
    /// The directory with the backups.
    pub directory: String,
}

/// A DNS name to resolve, to check the cluster's DNS.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NameQuestion {
    /// The address of the DNS server.
    pub server: SocketAddrV4,
    /// The name to resolve.
    pub name: String,
    /// The right answer of the DNS server.
    pub address: Ipv4Addr,
}

/// The questions about a volume group of LVM.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GroupQuestion {
    /// The name of the volume group.
    pub name: Arc<str>,
    /// The stable names of the group's disks.
    pub disks: Vec<Arc<str>>,
}

/// The questions about a node's volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VolumeQuestion {
    /// The stable name of the disk, or the device of the logical volume.
    pub disk: Arc<str>,
    /// The question about the volume group, if the volume is a logical volume.
    pub group: Option<GroupQuestion>,
    /// The file system that the volume has or will get.
    pub filesystem: Filesystem,
    /// The mount points of the volume. The first is that of the volume itself.
    pub directories: Vec<Arc<str>>,
}
