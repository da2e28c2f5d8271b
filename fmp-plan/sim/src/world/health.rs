//! Health data that only `fmp doctor` asks for, and the problems that people and accidents can cause in it.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    observed::{
        ApiHealth, BackupsSeen, EndpointSeen, Fact, HostHealth, HostSetup, Latencies, LeaseSeen, Link, NameAnswer,
        NodeSeen, Route,
    },
    paths::unit::{BACKUP_TIMER, PROXY},
};
use fmp_exec::provider::HealthQuestion;
use serde::{Deserialize, Serialize};

use super::{
    World,
    api::{FLANNELD, KUBELET},
    balancer,
    etcd::ETCD,
    host::Host,
};

/// The name and the MTU of every machine's network link.
const LINK: (&str, u32) = ("eth0", 1500);

/// How long a write of etcd takes on a healthy disk, in microseconds.
const FSYNC_US: u64 = 2_000;

/// The number of writes that etcd reports since its start.
const FSYNC_COUNT: u64 = 100_000;

/// The duration of leases in seconds: first for Nodes, then for controllers.
const LEASE_DURATIONS_S: (i64, i64) = (40, 15);

/// The age of a lease that is no longer renewed, in seconds.
const EXPIRED_LEASE_AGE_S: i64 = 300;

/// Problems of a machine that stop none of its units.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MachineProblems {
    /// How long a write of etcd takes on this machine, in milliseconds. `None`: as long as on a healthy disk.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    fsync_ms: Option<u32>,
    /// The MTU of the machine's network link. `None`: the usual MTU.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    mtu: Option<u32>,
    /// Whether the machine's routes were deleted after flanneld created them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) without_routes: bool,
    /// Whether the apiserver answers but reports that it is not ready. A restart ends this.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) unready: bool,
    /// Units whose next processes only seem to work.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) bad_programs: BTreeSet<String>,
    /// The commands that wait for a dead disk. `None` if the disk works.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) hanging: Option<BTreeSet<String>>,
    /// The packages that have a security update, each with its new version.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) updates: BTreeMap<String, String>,
    /// When the machine is back from its reboot, in milliseconds since the world began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) boots_ms: Option<u64>,
}

impl MachineProblems {
    pub(crate) fn is_healthy(&self) -> bool {
        *self == Self::default()
    }
}

/// Changes that a person or an accident makes.
impl World {
    /// Makes each write of etcd on a machine take `ms` milliseconds. 0 makes the disk healthy again.
    pub fn slow_disk(&mut self, node: &NodeName, ms: u32) {
        self.change(node, |host| host.ills.fsync_ms = (ms > 0).then_some(ms));
    }

    /// Sets the MTU of a machine's network link, as a person does.
    pub fn set_mtu(&mut self, node: &NodeName, mtu: u32) {
        self.change(node, |host| host.ills.mtu = (mtu != LINK.1).then_some(mtu));
    }

    /// Deletes a machine's routes, as a person does. flanneld creates them again when it starts.
    pub fn drop_routes(&mut self, node: &NodeName) {
        self.change(node, |host| host.ills.without_routes = true);
    }

    /// Makes `/readyz` of a main's apiserver report that it is not ready, as if one of its hooks or checks hung. A restart ends
    /// this.
    pub fn hang_apiserver(&mut self, node: &NodeName) {
        self.change(node, |host| host.ills.unready = true);
    }
}

/// Answers to the questions of `fmp doctor`.
impl World {
    pub(crate) fn host_health(&self, node: &NodeName, ask: &HealthQuestion) -> Option<HostHealth> {
        let host = self.hosts.get(node)?;
        let mtu = host.ills.mtu.unwrap_or(LINK.1);
        let link = Link { mtu, addresses: host.facts.addresses.clone() };
        let etcd_fsync = match ask.etcd_metrics {
            Some(_) if host.answers(ETCD) => Fact::Known(host.fsync_latencies()),
            Some(_) => Fact::Unknown("etcd did not tell its figures".to_owned()),
            None => Fact::Absent,
        };
        Some(HostHealth {
            disks_with_one_id: [].into(),
            root: None,
            file_systems: BTreeMap::new(),
            links: [(LINK.0.to_owned(), link)].into(),
            routes: self.routes(node, host),
            etcd_fsync,
            name: if ask.name.is_some() { Fact::Known(self.dns_answer(host)) } else { Fact::Absent },
            // The world does not simulate the hosts behind the entrances, so all entrances answer.
            entrances: match ask.entrances.iter().map(|at| (at.clone(), true)).collect::<BTreeMap<_, _>>() {
                asked if asked.is_empty() => Fact::Absent,
                asked => Fact::Known(asked),
            },
            setup: HostSetup::default(),
            // The world does not simulate backups: a timer that runs has just made one.
            backups: ask.backups.as_ref().map(|_| {
                let newest =
                    if host.runs(BACKUP_TIMER) { Fact::Known(self.now().unsigned_abs()) } else { Fact::Absent };
                BackupsSeen { newest, last: None }
            }),
        })
    }

    /// The host's routes to the pods of all other nodes. Each route goes through the other node's address.
    fn routes(&self, node: &NodeName, host: &Host) -> BTreeSet<Route> {
        if host.ills.without_routes || !host.has_unit(FLANNELD) {
            return BTreeSet::new();
        }
        let others = self.nodes.iter().filter(|(name, _)| **name != *node.as_str());
        let route = |(_, seen): (&String, &NodeSeen)| {
            Some(Route { to: seen.pod_cidr?, via: Some(seen.address?), link: LINK.0.to_owned() })
        };
        others.filter_map(route).collect()
    }

    /// The answer that a host gets when it resolves a name with the cluster's DNS.
    fn dns_answer(&self, host: &Host) -> NameAnswer {
        let is_heard = host.answers(PROXY) && Self::has_network(host) && !host.ills.without_routes;
        if is_heard && self.dns_pods().iter().any(|pod| pod.ready) { NameAnswer::Right } else { NameAnswer::Silence }
    }

    /// The pods of `CoreDNS`. They run on the first two nodes that accept ordinary pods.
    fn dns_pods(&self) -> Vec<EndpointSeen> {
        if !self.objects.contains_key("Deployment/kube-system/coredns") {
            return Vec::new();
        }
        let pod = |(at, node): (usize, NodeName)| EndpointSeen {
            pod: format!("coredns-{at}"),
            node: Some(node.to_string()),
            ready: true,
        };
        (1..=2).zip(self.untainted_nodes()).map(pod).collect()
    }

    pub(crate) fn api_health(&self, api: Option<&balancer::ReadyApiservers>) -> ApiHealth {
        ApiHealth {
            leases: Fact::Known(self.node_leases(api).chain(self.controller_leases(api)).collect()),
            budgets: Fact::Known(self.exhausted_budgets()),
            dns: Fact::Known(self.dns_pods()),
            load_balancers: Fact::Known(Vec::new()),
        }
    }

    fn node_leases(&self, api: Option<&balancer::ReadyApiservers>) -> impl Iterator<Item = LeaseSeen> {
        let renews =
            move |name: &str| self.hosts.get(name).is_some_and(|host| host.answers(KUBELET) && host.can_reach_api(api));
        let known = self.nodes.iter().filter(|(_, seen)| !seen.kubelet_version.is_empty());
        known.map(move |(name, _)| lease_seen(LeaseSeen::OF_NODES, name, name, LEASE_DURATIONS_S.0, renews(name)))
    }

    fn controller_leases(&self, api: Option<&balancer::ReadyApiservers>) -> impl Iterator<Item = LeaseSeen> {
        let part = api.map(|api| api.part);
        LeaseSeen::CONTROLLERS.into_iter().filter_map(move |name| {
            let unit = format!("{name}.service");
            let ran = self.mains().find(|(_, host)| host.has_unit(&unit))?.0;
            let runs = self.mains().find(|(_, host)| Some(host.part) == part && host.answers(&unit));
            let holder = runs.map_or(ran, |(node, _)| node).to_string();
            Some(lease_seen("kube-system", name, &holder, LEASE_DURATIONS_S.1, runs.is_some()))
        })
    }
}

impl Host {
    /// The latencies of writes that the host's etcd reports.
    fn fsync_latencies(&self) -> Latencies {
        let took_us = self.ills.fsync_ms.map_or(FSYNC_US, |ms| u64::from(ms) * 1_000);
        Latencies { at_most_us: [(took_us - 1, 0), (took_us, FSYNC_COUNT)].into(), total: FSYNC_COUNT }
    }
}

fn lease_seen(namespace: &str, name: &str, holder: &str, lasts_s: i64, is_renewed: bool) -> LeaseSeen {
    LeaseSeen {
        namespace: namespace.to_owned(),
        name: name.to_owned(),
        holder: holder.to_owned(),
        age_s: if is_renewed { 1 } else { EXPIRED_LEASE_AGE_S },
        lasts_s,
    }
}
