//! Reboots a node or cuts it off, and checks that the cluster works without it and recovers by itself.

use std::time::{Duration, Instant};

use fmp_core::{NodeName, paths::unit, spec::Role};
use fmp_exec::limits::BOOT_LIMIT_MS;

use super::{
    Seen,
    examine::{self, WORKLOAD_LIMIT, Workload, problem},
    hosts::{Hosts, Tried, none_of, until},
    probes::Probes,
};
use crate::status::Status;

/// What happens to a node.
#[derive(Debug, Clone, Copy)]
pub(super) enum Disruption {
    Reboot,
    Loss,
}

/// The checks of `--disrupt`, in their order.
pub(super) const ALL: [(&str, Role, Disruption); 4] = [
    ("reboot-work", Role::Work, Disruption::Reboot),
    ("reboot-main", Role::Main, Disruption::Reboot),
    ("lose-work", Role::Work, Disruption::Loss),
    ("lose-main", Role::Main, Disruption::Loss),
];

/// The seconds after which a node connects itself again if this program has not done so. The checks need about one minute.
const CUT_OFF_S: u64 = 600;

/// The time limit until Kubernetes reports a silent node. It waits for 40 or 50 seconds, after an election for longer.
const NOTICE_LIMIT: Duration = Duration::from_mins(3);

/// The time limit for databases to elect a leader, and for Deployments to report their pods.
const FAILOVER_LIMIT: Duration = Duration::from_mins(2);

/// The TCP ports of apiservers and of Services of the type `NodePort`, as iptables takes them.
const USUAL_PORTS: &str = "6443 30000:32767";

pub(super) async fn run(hosts: &Hosts<'_>, role: Role, disruption: Disruption) -> Seen {
    let (least, too_few) = if role == Role::Main { (3, "three main nodes") } else { (2, "two work nodes") };
    if hosts.cluster.spec.of_role(role).count() < least {
        return Seen::NotTried(format!("it needs {too_few}"));
    }
    let tried = async {
        let status = crate::status(hosts.cluster).await.map_err(problem)?;
        examine::is_healthy(&status)?;
        none_of(status.running.iter().map(|it| format!("{}: another run of fmp is at work", it.node)).collect())?;
        let node = choose(hosts, &status, role).await?;
        match disruption {
            Disruption::Reboot => reboot(hosts, node).await,
            Disruption::Loss => lose(hosts, node, &status).await,
        }
    };
    tried.await.into()
}

/// The node whose loss has the largest effect: the leader of etcd, or the holder of an entrance. It is never this computer.
async fn choose<'a>(hosts: &Hosts<'a>, status: &Status, role: Role) -> Tried<&'a NodeName> {
    let mut nodes: Vec<&NodeName> = hosts.cluster.spec.of_role(role).map(|(name, _)| name).collect();
    nodes.sort_by_key(|node| {
        let is_leader = status.etcd.members.iter().any(|member| member.leader && member.name == node.as_str());
        let is_holder = status.entrances.iter().flat_map(|it| it.held_by.iter().flatten()).any(|it| it == *node);
        (!is_leader, !is_holder)
    });
    let own = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").unwrap_or_default();
    for node in nodes {
        if hosts.on(node, &["boot_id"]).await? != own.trim() {
            return Ok(node);
        }
    }
    Err(vec![format!("every {role} node is the computer that runs this program")])
}

async fn reboot(hosts: &Hosts<'_>, node: &NodeName) -> Tried<String> {
    hosts.cluster.progress(&format!("rebooting {node}"));
    let began = Instant::now();
    hosts.on(node, &["reboot_soon"]).await?;
    until(Duration::from_millis(BOOT_LIMIT_MS), || hosts.on(node, &["has_booted"])).await?;
    recover(hosts).await?;
    Ok(format!("{} s after the reboot of {node} began, everything worked again", began.elapsed().as_secs()))
}

async fn lose(hosts: &Hosts<'_>, node: &NodeName, status: &Status) -> Tried<String> {
    let spec = &hosts.cluster.spec;
    let entrances = status.entrances.iter().flat_map(|entrance| &entrance.ports);
    let ports = entrances.fold(USUAL_PORTS.to_owned(), |ports, port| format!("{ports} {port}"));
    let (seconds, ssh) = (CUT_OFF_S.to_string(), spec.nodes[node].ssh.port.to_string());
    let others = hosts.without(node);
    let networks = others.nodes().map(|(_, other)| other.address.to_string()).chain([spec.network.pods.to_string()]);
    let networks: Vec<String> = networks.collect();
    let mut call = vec!["cut_off", &seconds, unit::ENTRANCE, &ssh, &ports];
    call.extend(networks.iter().map(String::as_str));
    hosts.cluster.progress(&format!("cutting off {node}"));
    let survived = async {
        hosts.on(node, &call).await?;
        survive(&others, node).await?;
        hosts.on(node, &["is_cut_off"]).await
    };
    let survived = survived.await.map_err(|lines| lines.iter().map(|line| format!("without {node}: {line}")).collect());
    let began = Instant::now();
    let connected = until(FAILOVER_LIMIT, || hosts.on(node, &["clean_up"])).await;
    survived.and(connected)?;
    recover(hosts).await?;
    Ok(format!(
        "without {node}, new pods, the network, DNS, entrances and replicated workloads worked; {} s after its return, everything did",
        began.elapsed().as_secs()
    ))
}

/// Checks the `others` while `lost` is cut off.
async fn survive(others: &Hosts<'_>, lost: &NodeName) -> Tried<()> {
    let ready = r#"--output=jsonpath={.status.conditions[?(@.type=="Ready")].status}"#;
    until(NOTICE_LIMIT, || async {
        let is_ready = others.kubectl(&["get", "node", lost.as_str(), ready], "").await? == "True";
        none_of(is_ready.then(|| "Kubernetes does not notice the loss".to_owned()).into_iter().collect())
    })
    .await?;
    use_cluster(others, "others").await?;
    let databases = others.cluster.spec.platform.iter().flat_map(fmp_core::platform::Platform::own_databases);
    let quorums: Vec<(&String, u64)> =
        databases.map(|(_, set)| (&set.workload, u64::from(set.voters / 2 + 1))).collect();
    // A workload with one pod is not expected to survive.
    let is_down = |workload: &&Workload| {
        let quorum = quorums.iter().find(|(key, _)| **key == workload.key).map_or(1, |(_, quorum)| *quorum);
        workload.wanted > 1 && workload.ready < quorum
    };
    until(FAILOVER_LIMIT, || async {
        none_of(Workload::all(others).await?.iter().filter(is_down).map(Workload::line).collect())
    })
    .await
}

/// Starts new pods, and tries their network, DNS, the entrances and the share.
async fn use_cluster(hosts: &Hosts<'_>, group: &str) -> Tried<()> {
    let mut probes = Probes::new(hosts, group);
    probes.start().await?;
    probes.connect().await?;
    probes.resolve().await?;
    examine::entrances(hosts).await.without_problems()?;
    examine::share(hosts).await.without_problems()
}

/// Waits until the whole cluster works and is in sync, without a run of `fmp apply`.
async fn recover(hosts: &Hosts<'_>) -> Tried<()> {
    let cluster = hosts.cluster;
    until(WORKLOAD_LIMIT, || async {
        let diagnosis = crate::doctor(cluster).await.map_err(problem)?;
        examine::health(cluster, &diagnosis).without_problems()?;
        examine::in_sync(&diagnosis.plan).without_problems()
    })
    .await?;
    // No namespace can be deleted while an extension of the API is starting.
    examine::workloads(hosts).await?;
    // The API may still show the pods from before. New pods show that the node's kubelet works.
    use_cluster(hosts, "all").await?;
    examine::workloads(hosts).await.map(drop)
}
