//! Gives the mains of a cluster the content of a backup, after all of them have lost the data of etcd.
//!
//! Afterwards the mains look like those of a cluster that was switched off. So `fmp apply` does the rest, with all its safety rules:
//! it installs what is missing, and starts etcd with the restored data.

mod obstacles;

use std::{collections::BTreeMap, fmt, path::Path};

use fmp_core::{
    KubeVersion, NodeName,
    backup::{Backup, SNAPSHOT},
    observed::{Fact, Observation, Observed},
};
use fmp_exec::{Applied, Context, Failure, run::earlier};
use fmp_plan::{Action, Plan, Standing, Step, step::Subject, upgrade::advice_for_restore};
use fmp_providers::{
    driver::lease::Lease,
    hosts::{EtcdOrigin, Restore},
};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use crate::{
    Cluster, Connections, ErrorKind, Result,
    apply::lease_of,
    backup::{self, OpenBackup},
    error::WithKind as _,
    observe::QuestionSet,
};

/// The advice after an interrupted restore.
const REPEAT: &str = "solve the problem, then run the same command again: it continues the restore";

/// The advice where a host has something that a restore does not replace.
const KEPT: &str = "a restore replaces nothing that has been in use: start the cluster with `fmp apply`; or stop etcd and move what was \
                    found away on this host, then run the same command again";

/// Why a backup was not restored.
#[derive(Debug)]
#[non_exhaustive]
pub enum Refusal {
    /// The hosts have data that a restore must not replace, or don't answer. One sentence for each obstacle, with its fix.
    Obstacles(Vec<String>),
    /// After the restore this plan would be blocked, so the cluster could not be started.
    Blocked(Box<Plan>),
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Obstacles(obstacles) => write!(f, "{}\nnothing was restored", obstacles.join("\n")),
            Self::Blocked(_) => write!(f, "`fmp apply` could not continue after the restore, so nothing was restored"),
        }
    }
}

impl std::error::Error for Refusal {}

impl From<Refusal> for crate::Error {
    fn from(refusal: Refusal) -> Self {
        ErrorKind::Refused.error(miette::Report::from_err(refusal))
    }
}

/// A decrypted backup, and the cluster for which it was checked.
#[derive(Debug)]
pub struct Opened<'a> {
    cluster: &'a Cluster,
    backup: OpenBackup,
    /// The version of Kubernetes that wrote the data. A snapshot does not name it.
    version: Option<KubeVersion>,
}

impl Opened<'_> {
    /// The origin and the content of the backup.
    pub const fn description(&self) -> &Backup {
        &self.backup.description
    }
}

/// Decrypts the backup in `file` with the key in the file `identity`. `storage:NAME` and `storage:latest` name a backup in the
/// bucket. Without an `identity`, the file is a snapshot of etcd, and the keys of the cluster are read from a main.
///
/// # Errors
/// The key does not fit; or the backup is damaged, incomplete, or that of another cluster.
pub async fn open<'a>(cluster: &'a Cluster, file: &Path, identity: Option<&Path>) -> Result<Opened<'a>> {
    // A restore needs a plan, and must not find that out after it has started machines.
    cluster.unread_files()?;
    cluster.check_credentials()?;
    let connections = cluster.connections()?;
    let file = backup::found(cluster, file).await?;
    let backup = match identity {
        _ if cluster.is_simulated() => backup::open_simulated(cluster, &file.path()),
        Some(identity) => OpenBackup::open(cluster, &file.path(), identity).await,
        None => OpenBackup::of_snapshot(cluster, connections, &file.path()).await,
    };
    let backup = backup.kind(ErrorKind::Input)?;
    let version = (identity.is_some() || cluster.is_simulated()).then_some(backup.description.kubernetes);
    Ok(Opened { cluster, backup, version })
}

/// Checks whether the hosts allow a restore now, and changes nothing. Use it before you ask a person for a confirmation.
///
/// # Errors
/// The cluster can't be observed.
pub async fn check(opened: &Opened<'_>) -> Result<Result<(), Refusal>> {
    Ok(examine(opened).await?.map(drop))
}

/// Gives the mains the content of a backup. Machines of mains are created or switched on if necessary.
///
/// # Errors
/// Another run has the lease, or a host failed. The same call continues an interrupted restore.
///
/// # Example
/// ```
#[doc = in_folder!("settings-2")]
/// # fmp::backup(&fmp::Cluster::open("cluster.toml")?, "backups").await?;
/// # fmp::destroy("cluster.toml", "everything", |_| {}).await?;
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let opened = fmp::restore::open(&cluster, "storage:latest".as_ref(), Some("key.txt".as_ref())).await?;
/// // The first `?` is for errors, the second for a refusal.
/// fmp::restore(&opened).await??;
/// // Now `fmp::apply::prepare` plans the start of the cluster.
/// # Ok(()) }
/// ```
pub async fn restore(opened: &Opened<'_>) -> Result<Result<(), Refusal>> {
    let Opened { cluster, backup, .. } = opened;
    let connections = cluster.connections()?;
    let mut seen = examine(opened).await?;
    if let Ok(Seen { observed, .. }) = &seen
        && start_machines(cluster, connections, observed).await.kind(ErrorKind::Host)?
    {
        seen = examine(opened).await?;
    }
    let Seen { observed, origin } = match seen {
        Ok(seen) => seen,
        Err(refusal) => return Ok(Err(refusal)),
    };
    let mut after = observed.clone();
    after.observed = obstacles::after_restore(&cluster.spec, &observed, &backup.description);
    let plan = cluster.plan(&after)?;
    if plan.standing() == Standing::Blocked {
        return Ok(Err(Refusal::Blocked(Box::new(plan))));
    }
    let lease = lease_of(cluster, &observed).await?;
    let restored = match connections.world.as_ref().zip(backup.simulated.clone()) {
        Some((world, content)) => {
            let mains: Vec<NodeName> = backup.mains.members.keys().cloned().collect();
            world.change(move |world| world.restore(&content, &origin.token, &mains)).await.into_diagnostic()
        }
        None => restore_hosts(cluster, connections, &observed, (backup, origin), &lease).await,
    };
    lease.release().await;
    restored.kind(ErrorKind::Host).map(Ok)
}

/// The state of the hosts, and the name of the etcd to restore.
struct Seen {
    observed: Observation,
    origin: EtcdOrigin,
}

/// Observes the hosts, and checks that the backup may be restored on them.
async fn examine(Opened { cluster, backup, version }: &Opened<'_>) -> Result<Result<Seen, Refusal>> {
    let (connections, observed) = (cluster.connections()?, cluster.observe(QuestionSet::Plan).await?);
    let mut origins = BTreeMap::new();
    let has_data = |main: &NodeName| !cluster.is_simulated() && observed.host(main).is_some_and(|host| host.etcd_data);
    for (main, _) in cluster.spec.mains().filter(|(main, _)| has_data(main)) {
        if let Some(origin) = connections.hosts.etcd_origin(main).await.into_diagnostic().kind(ErrorKind::Host)? {
            origins.insert(main.clone(), origin);
        }
    }
    let mut obstacles = obstacles::find(&cluster.spec, &observed, &backup.description, &origins);
    if observed.etcd.known().is_none() {
        obstacles.extend(obstacles::of_new_machines(&cluster.spec, &observed));
    }
    // Advice to reinstall hosts must not reach a person whose cluster is alive, or who has taken the wrong backup.
    let version = version.filter(|_| obstacles.is_empty());
    obstacles.extend(
        version.and_then(|version| advice_for_restore(&cluster.spec, &observed, version)).map(|it| it.to_string()),
    );
    if !obstacles.is_empty() {
        return Ok(Err(Refusal::Obstacles(obstacles)));
    }
    // An interrupted restore continues with its own name.
    let origin = match origins.into_values().next() {
        Some(origin) => origin,
        None => EtcdOrigin::new(backup.description.files[SNAPSHOT]).into_diagnostic()?,
    };
    Ok(Ok(Seen { observed, origin }))
}

/// Creates the machines of mains that do not exist, and switches on those that are off. Returns whether there were any.
async fn start_machines(cluster: &Cluster, connections: &Connections, observed: &Observed) -> miette::Result<bool> {
    let mut has_started = false;
    for (main, node) in cluster.spec.mains() {
        let action = match observed.hosts.get(main) {
            Some(Fact::Absent) if cluster.spec.hypervisors.is_some() => {
                let request = cluster.spec.machine_request(node).map_err(|why| miette!("{main}: {why}"))?;
                Action::ProvisionMachine { request: Box::new(request) }
            }
            Some(Fact::Absent) => Action::CreateMachine { address: node.address, vm: None },
            Some(Fact::Unknown(_)) if observed.is_off(main) => Action::StartMachine,
            Some(Fact::Known(_) | Fact::Unknown(_)) | None => continue,
        };
        let step = Step::alone(format!("{main}/machine"), Subject::Machine(main.clone()), action);
        let provider = connections.provider_for(&step.subject);
        let provider = provider.ok_or_else(|| miette!("the machine of {main} does not exist"))?;
        cluster.progress(&format!("{main}: starting its machine"));
        expect_done(main, provider.apply(&Context::default(), &step).await)?;
        has_started = true;
    }
    Ok(has_started)
}

/// Writes the backup to the mains, and makes the other nodes forget what they know of later objects.
async fn restore_hosts(
    cluster: &Cluster,
    connections: &Connections,
    observed: &Observation,
    (backup, origin): (&OpenBackup, EtcdOrigin),
    lease: &Lease,
) -> miette::Result<()> {
    let hop = cluster.present_hop(observed)?;
    let etcdutl = hop.lock.entry("etcdutl").ok_or_else(|| miette!("the bundle has no etcdutl"))?;
    let members = &backup.mains.members;
    let restore = Restore { folder: backup.folder(), trust: &backup.mains.trust, origin, members, etcdutl };
    let hosts = &connections.hosts;
    // The restored etcd is another one than the cluster has had.
    let number = observed.hosts.values().filter_map(|host| host.known()?.noted_etcd()).max().unwrap_or(1) + 1;
    let record = lease.record();
    let cx = Context { epoch: record.epoch, run: record.instance.as_str().into(), ..Context::default() };
    let belongs = |node: &&NodeName| observed.host(node).is_some_and(|host| host.cluster_id.known().is_some());
    let nodes: Vec<&NodeName> = cluster.spec.nodes.keys().collect();
    let visited = nodes.iter().copied().filter(|node| members.contains_key(*node) || belongs(node));
    let fenced = earlier::obstacles(&hosts.fence(&cx, visited).await);
    if !fenced.is_empty() {
        return Err(miette!(help = REPEAT, "{}", fenced.join("; ")));
    }
    for main in members.keys() {
        let cx = context_for(main, &cx, lease).await?;
        expect_done(main, hosts.prepare_restore(&cx, main, &restore.origin).await)?;
    }
    for node in nodes.iter().copied().filter(belongs) {
        let cx = context_for(node, &cx, lease).await?;
        expect_done(node, hosts.restart_api_clients_with_next_plan(&cx, node).await)?;
    }
    for main in members.keys() {
        cluster.progress(&format!("{main}: restoring"));
        let cx = context_for(main, &cx, lease).await?;
        expect_done(main, hosts.restore(&cx, main, &restore).await)?;
        expect_done(main, hosts.note_etcd(&cx, main, number).await)?;
    }
    let unsynced = hosts.settle(members.keys()).await.err().unwrap_or_default();
    unsynced.iter().for_each(|failure| cluster.note(&failure.to_string()));
    for node in nodes.into_iter().filter(|node| matches!(observed.hosts.get(*node), Some(Fact::Unknown(_)))) {
        cluster
            .note(&format!("{node} does not answer; if it runs, reboot it, so that its kubelet forgets later objects"));
    }
    Ok(())
}

/// The context of the next command on a host. The lease must still allow this command.
async fn context_for(node: &NodeName, cx: &Context, lease: &Lease) -> miette::Result<Context> {
    let epoch = lease.epoch_for(node).await.map_err(|failure| miette!(help = REPEAT, "{node}: {failure}"))?;
    Ok(Context { epoch, ..cx.clone() })
}

fn expect_done(node: &NodeName, result: Result<Applied, Failure>) -> miette::Result<()> {
    match result {
        Ok(Applied::Done | Applied::AlreadyDone) => Ok(()),
        Ok(Applied::Stale(found)) => {
            Err(miette!(help = KEPT, "{} is not as expected: {}, not {}", found.what, found.found, found.expected))
        }
        Err(failure) => {
            Err(failure).into_diagnostic().wrap_err_with(|| format!("{node} could not be restored; {REPEAT}"))
        }
    }
}
