//! The checks that need no pods of their own.

use std::{collections::BTreeSet, path::Path, time::Duration};

use fmp_core::{
    NodeName, Severity,
    paths::SHARED_VOLUMES,
    spec::{ApiEntrance, AppsEntrance, Node, Spec},
};
use fmp_plan::{Plan, Standing};
use fmp_providers::hosts::error_with_causes;
use serde_json::Value;

use super::{
    Seen,
    hosts::{Hosts, Tried, none_of, text, until},
};
use crate::{
    Cluster, Error,
    doctor::{Diagnosis, Problem},
    status::{Status, Weight},
};

/// The time limit for the pods of all workloads. A database may need minutes to form or to catch up.
pub(super) const WORKLOAD_LIMIT: Duration = Duration::from_mins(5);

/// The time for which an error of the doctor may go away by itself.
const SETTLE_LIMIT: Duration = Duration::from_mins(1);

/// The time limit for entrances. A load balancer needs some seconds to notice a change.
const ENTRANCE_LIMIT: Duration = Duration::from_secs(30);

/// The time limit until a node sees a new file on the share. A client of NFS may keep the list of a folder for one minute.
const SHARE_LIMIT: Duration = Duration::from_secs(90);

#[expect(clippy::needless_pass_by_value, reason = "`map_err` passes the error")]
pub(super) fn problem(error: Error) -> Vec<String> {
    vec![error_with_causes(&error)]
}

/// A check has failed if it has an error. Otherwise its warnings are its details.
fn by_severity(summary: String, findings: impl Iterator<Item = (Severity, String)>) -> Seen {
    let (errors, warnings): (Vec<_>, Vec<_>) = findings.partition(|(severity, _)| *severity == Severity::Error);
    let lines = |findings: Vec<(Severity, String)>| findings.into_iter().map(|(_, line)| line).collect();
    if errors.is_empty() { Seen::Works(summary, lines(warnings)) } else { Seen::Problems(lines(errors)) }
}

/// What the doctor finds. If that is an error in a running cluster, it looks again for a while: right after `fmp apply`, pods are
/// starting, and kube-proxy may not know them yet.
pub(super) async fn diagnosis(cluster: &Cluster) -> crate::Result<Diagnosis> {
    let settled = until(SETTLE_LIMIT, || async {
        let found = crate::doctor(cluster).await;
        let may_settle =
            |it: &Diagnosis| it.errors() > 0 && it.observed.api.known().is_some() && !cluster.is_simulated();
        if found.as_ref().is_ok_and(may_settle) { Err(found) } else { Ok(found) }
    });
    settled.await.unwrap_or_else(|last| last)
}

pub(super) async fn requirements(cluster: &Cluster) -> Seen {
    let checked = match crate::check(cluster).await {
        Ok(checked) => checked,
        Err(error) => return Seen::Problems(problem(error)),
    };
    let absent = checked.absent.iter().map(|node| format!("{node}: the machine does not exist"));
    let silent = checked.silent.iter().map(|(node, why)| format!("{node}: the host does not answer: {why}"));
    let findings = checked.findings.iter().map(|it| (it.severity, format!("{}: {}", it.subject, it.message)));
    let summary = format!("{} hosts meet the profile {}", checked.checked.len(), cluster.spec.profile.name);
    by_severity(summary, absent.chain(silent).map(|line| (Severity::Error, line)).chain(findings))
}

pub(super) fn in_sync(plan: &Plan) -> Seen {
    if plan.standing() == Standing::InSync {
        return Seen::Works("the cluster is as cluster.toml describes it".to_owned(), Vec::new());
    }
    let changes = plan.changes.iter().map(|change| format!("{}: {}", change.id, change.why.join("; ")));
    let waiting =
        (!plan.waiting.is_empty()).then(|| format!("{} changes wait; `fmp plan` says why", plan.waiting.len()));
    Seen::Problems(changes.chain(waiting).collect())
}

pub(super) fn health(cluster: &Cluster, diagnosis: &Diagnosis) -> Seen {
    let line = |Problem { severity, subject, what, .. }: &Problem| (*severity, format!("{subject}: {what}"));
    let status = Status::new(&cluster.spec, &diagnosis.observed);
    // The doctor has no problems to report about a cluster that is not installed.
    let unhealthy = is_healthy(&status).err().filter(|_| diagnosis.errors() == 0).into_iter().flatten();
    let findings = diagnosis.problems.iter().map(line).chain(unhealthy.map(|line| (Severity::Error, line)));
    by_severity("etcd, the apiservers and the nodes work, and `fmp doctor` finds no error".to_owned(), findings)
}

pub(super) fn is_healthy(status: &Status) -> Tried<()> {
    if status.healthy {
        return Ok(());
    }
    let lines = status.lines().into_iter().enumerate();
    Err(lines.filter(|(at, line)| *at == 0 || line.weight == Weight::Problem).map(|(_, line)| line.text).collect())
}

/// A Deployment, `StatefulSet` or `DaemonSet`.
pub(super) struct Workload {
    /// `KIND/NAMESPACE/NAME`.
    pub(super) key: String,
    pub(super) ready: u64,
    pub(super) wanted: u64,
}

impl Workload {
    pub(super) async fn all(hosts: &Hosts<'_>) -> Tried<Vec<Self>> {
        let read = |object: &Value| {
            let number = |pointers: [&str; 2]| pointers.iter().find_map(|at| object.pointer(at)?.as_u64()).unwrap_or(0);
            Self {
                key: ["/kind", "/metadata/namespace", "/metadata/name"].map(|at| text(object, at)).join("/"),
                ready: number(["/status/readyReplicas", "/status/numberReady"]),
                wanted: number(["/spec/replicas", "/status/desiredNumberScheduled"]),
            }
        };
        Ok(hosts.list(&["deployments,statefulsets,daemonsets", "--all-namespaces"]).await?.iter().map(read).collect())
    }

    pub(super) fn line(&self) -> String {
        format!("{}: {} of {} pods are ready", self.key, self.ready, self.wanted)
    }
}

pub(super) async fn workloads(hosts: &Hosts<'_>) -> Tried<String> {
    until(WORKLOAD_LIMIT, || async {
        let all = Workload::all(hosts).await?;
        none_of(all.iter().filter(|it| it.ready < it.wanted).map(Workload::line).collect())?;
        let pods: u64 = all.iter().map(|workload| workload.wanted).sum();
        Ok(format!("all {pods} pods of Deployments, StatefulSets and DaemonSets are ready"))
    })
    .await
}

/// The entrances that `node` has to reach, as `host.sh` takes them.
fn entrances_from(spec: &Spec, node: &Node) -> Vec<String> {
    // Many load balancers don't answer the machines that are behind them.
    let outside = spec.entrances_asked(node.role);
    let api = spec.api_entrance.server().map(|(host, port)| format!("{host}:{port}"));
    let api = api.filter(|place| matches!(spec.api_entrance, ApiEntrance::Keepalived(_)) || outside.contains(place));
    let platform = spec.platform.as_ref().filter(|platform| platform.archive.entrance.is_some());
    let domain = platform.and_then(|platform| platform.domain.as_deref());
    let (host, ports) = match &spec.apps_entrance {
        AppsEntrance::None => (String::new(), Vec::new()),
        AppsEntrance::External(balancer) => {
            let ports = balancer.ports.iter().filter(|port| outside.contains(&format!("{}:{port}", balancer.host)));
            (balancer.host.clone(), ports.collect())
        }
        AppsEntrance::Keepalived(shared) => (shared.address.to_string(), shared.ports.iter().collect()),
    };
    let apps =
        ports.into_iter().map(|port| format!("{}={host}:{port}", domain.filter(|_| *port == 80).unwrap_or("tcp")));
    api.map(|place| format!("api={place}")).into_iter().chain(apps).collect()
}

pub(super) async fn entrances(hosts: &Hosts<'_>) -> Seen {
    let calls = hosts.nodes().map(|(name, node)| (name, entrances_from(&hosts.cluster.spec, node)));
    let mut calls: Vec<_> = calls.filter(|(_, entrances)| !entrances.is_empty()).collect();
    let in_words = |entrance: &String| match entrance.split_once('=').unwrap_or_default() {
        ("tcp", place) => place.to_owned(),
        ("api", place) => format!("the API at {place}"),
        (domain, place) => format!("the page of {domain} at {place}"),
    };
    let reached: BTreeSet<String> = calls.iter().flat_map(|(_, all)| all).map(in_words).collect();
    if calls.is_empty() {
        return Seen::NotTried("cluster.toml has no entrance that its nodes can try".to_owned());
    }
    calls.iter_mut().for_each(|(_, call)| call.insert(0, "entrances".to_owned()));
    let tried = until(ENTRANCE_LIMIT, || hosts.on_each(calls.clone())).await;
    tried.map(|()| format!("{} nodes reach {}", calls.len(), reached.into_iter().collect::<Vec<_>>().join(", "))).into()
}

/// Lets each node write a file to the share, and read that of the next node. A claim would leave its volume behind.
pub(super) async fn share(hosts: &Hosts<'_>) -> Seen {
    let spec = &hosts.cluster.spec;
    let Some(shared) = &spec.components.shared_volumes else {
        return Seen::NotTried("cluster.toml has no shared volumes".to_owned());
    };
    let nodes = hosts.nodes().filter(|(_, node)| spec.share_of(node.role).is_some());
    let nodes: Vec<&NodeName> = nodes.map(|(name, _)| name).collect();
    let on_each = |function: &str, next: usize| {
        let call = |owner: &NodeName| vec![function.to_owned(), SHARED_VOLUMES.to_owned(), owner.to_string()];
        hosts.on_each(
            nodes.iter().copied().zip(nodes.iter().cycle().skip(next).map(|owner| call(owner))).collect::<Vec<_>>(),
        )
    };
    let tried = async {
        on_each("write_share", 0).await?;
        until(SHARE_LIMIT, || on_each("read_share", 1)).await
    };
    let tried = tried.await.and(on_each("clean_share", 0).await);
    tried
        .map(|()| format!("{} nodes each write a file to {}, and read that of the next", nodes.len(), shared.source))
        .into()
}

pub(super) async fn backup(cluster: &Cluster, identity: Option<&Path>) -> Seen {
    if cluster.spec.backup.is_none() {
        return Seen::NotTried("cluster.toml has no section [backup]".to_owned());
    }
    let Some(identity) = identity else { return Seen::NotTried("it needs the key: `--identity KEY`".to_owned()) };
    let tried = async {
        // The copy in this folder is encrypted.
        let folder =
            tempfile::tempdir().map_err(|error| vec![format!("a temporary folder can't be created: {error}")])?;
        let saved = crate::backup(cluster, folder.path()).await.map_err(problem)?;
        let verified = crate::backup::verify(cluster, &saved.path, identity).await.map_err(problem)?;
        let objects: usize = verified.objects.values().sum();
        Ok(format!("a new backup of {} was restored into an etcd on this computer, with {objects} objects", saved.node))
    };
    let tried: Tried<String> = tried.await;
    tried.into()
}
