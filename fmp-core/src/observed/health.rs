//! Facts about hosts and the cluster that only `fmp check` and `fmp doctor` need. No plan depends on them.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use serde::{Deserialize, Serialize};

use super::{Fact, backup::BackupsSeen};
use crate::net::Cidr;

/// The facts about one host that `fmp check` and `fmp doctor` need.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HostHealth {
    /// The file systems of the directories for which FMP asked, by directory. A directory is missing here if it does
    /// not exist or is on the root file system.
    pub file_systems: BTreeMap<String, FileSystem>,
    /// The host's network interfaces that are up, by name.
    pub links: BTreeMap<String, Link>,
    /// The IPv4 routes in the host's main routing table.
    pub routes: BTreeSet<Route>,
    /// The durations of etcd's writes to its log since etcd started. The fact is absent if FMP did not ask for it, as
    /// on a work node.
    pub etcd_fsync: Fact<Latencies>,
    /// The answer of cluster DNS to a question from this host. The fact is absent if FMP did not ask for it.
    pub name: Fact<NameAnswer>,
    /// Whether the host can connect to the user's load balancers, by `HOST:PORT`. The fact is absent if FMP did not ask
    /// for it.
    pub entrances: Fact<BTreeMap<String, bool>>,
    /// Settings of the host that can keep pods from working.
    #[serde(default, skip_serializing_if = "HostSetup::is_empty")]
    pub setup: HostSetup,
    /// The backups on this host. `None` if FMP did not ask for them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backups: Option<BackupsSeen>,
    /// The devices of each UUID that several devices have, such as a disk and its copy. Only hosts with a volume are asked.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub disks_with_one_id: BTreeMap<String, BTreeSet<String>>,
    /// What the root file system stands on. `None` if it can't grow, or if this is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub root: Option<super::RootSeen>,
}

/// Settings of a host that can keep pods from working: its DNS servers, its packet filter, and what other pod networks
/// have left there.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct HostSetup {
    /// The names of the files in `/etc/cni/net.d` that describe a pod network.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub pod_networks: BTreeSet<String>,
    /// The DNS servers in `/etc/resolv.conf`, in their order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dns_servers: Vec<String>,
    /// The DNS servers that pods can use. They differ from [`Self::dns_servers`] if a program on the host answers the
    /// host's questions and passes them on. The list is empty if the servers behind this program are unknown.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub dns_servers_for_pods: Vec<String>,
    /// The version of iptables as it prints it, such as `iptables v1.8.9 (nf_tables)`. `None` if it is not installed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub iptables: Option<String>,
}

impl HostSetup {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The space in a file system of a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FileSystem {
    /// The size of the file system in bytes.
    pub bytes: u64,
    /// The space in bytes that programs can still use.
    pub free_bytes: u64,
    /// The largest possible number of files. It is 0 if there is no limit.
    pub inodes: u64,
    /// The number of files that can still be created.
    pub free_inodes: u64,
}

/// A network interface of a host.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The interface's MTU in bytes.
    pub mtu: u32,
    /// The interface's IPv4 addresses.
    pub addresses: BTreeSet<Ipv4Addr>,
}

/// An IPv4 route of a host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Route {
    /// The range of addresses to which the route leads.
    pub to: Cidr,
    /// The address of the gateway. `None` if the destination is connected directly.
    pub via: Option<Ipv4Addr>,
    /// The name of the network interface that the route uses.
    pub link: String,
}

/// A histogram of the durations of events.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Latencies {
    /// For each duration in microseconds, the number of events that took at most so long. Each number includes the
    /// events that are counted for shorter durations.
    pub at_most_us: BTreeMap<u64, u64>,
    /// The number of all events, whatever their duration is.
    pub total: u64,
}

impl Latencies {
    /// The duration in microseconds within which `percent` percent of the events ended. The value is interpolated
    /// within its bucket, as
    /// [Prometheus does](https://prometheus.io/docs/prometheus/latest/querying/functions/#histogram_quantile). If it is
    /// beyond the last bound of the histogram, that bound is returned. Returns `None` if there was no event.
    pub fn within_us(&self, percent: u8) -> Option<u64> {
        let rank = u128::from(self.total) * u128::from(percent);
        let (mut from_us, mut before) = (0, 0);
        for (bound_us, count) in &self.at_most_us {
            if u128::from(*count) * 100 >= rank && *count > before {
                let (inside, all) = (rank.saturating_sub(u128::from(before) * 100), u128::from(count - before) * 100);
                let part = u128::from(bound_us - from_us) * inside / all;
                return Some(from_us + u64::try_from(part).unwrap_or(u64::MAX));
            }
            (from_us, before) = (*bound_us, *count);
        }
        (self.total > 0).then_some(from_us)
    }
}

/// The answer of a DNS server to a question.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum NameAnswer {
    /// The server answered with the correct address.
    Right,
    /// The server answered with another address, or with an error such as `SERVFAIL` or `NXDOMAIN`.
    Wrong(String),
    /// The server did not answer for several seconds.
    Silence,
}

/// The facts about the cluster that `fmp doctor` needs.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ApiHealth {
    /// The Lease objects of nodes, of the controller manager and of the scheduler.
    pub leases: Fact<Vec<LeaseSeen>>,
    /// The disruption budgets that allow no eviction at the moment.
    pub budgets: Fact<TightBudgets>,
    /// The pods of cluster DNS, whether they are ready or not.
    pub dns: Fact<Vec<EndpointSeen>>,
    /// The Services of type `LoadBalancer` that name no load balancer class.
    pub load_balancers: Fact<Vec<LoadBalancerSeen>>,
}

/// The state of a Lease object, by which a program shows that it is alive.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LeaseSeen {
    /// The Lease's namespace: [`Self::OF_NODES`] or `kube-system`.
    pub namespace: String,
    /// The Lease's name.
    pub name: String,
    /// The program that holds the Lease or held it last.
    pub holder: String,
    /// The time in seconds since the Lease was renewed, by the clock of the main node that answered.
    pub age_s: i64,
    /// The time in seconds for which the Lease is valid after each renewal.
    pub lasts_s: i64,
}

impl LeaseSeen {
    /// The namespace with the Leases of kubelets.
    pub const OF_NODES: &str = "kube-node-lease";

    /// The names of the Leases in `kube-system` for which FMP asks. They belong to the controllers with these names.
    pub const CONTROLLERS: [&str; 2] = ["kube-controller-manager", "kube-scheduler"];
}

/// The state of a `PodDisruptionBudget`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BudgetSeen {
    /// The budget's namespace.
    pub namespace: String,
    /// The budget's name.
    pub name: String,
    /// The number of pods that the budget protects.
    pub pods: u32,
    /// The number of protected pods that are healthy.
    pub healthy: u32,
    /// The number of protected pods that must be healthy.
    pub needed: u32,
}

impl BudgetSeen {
    /// Whether the budget allows no eviction although all its pods are healthy. Such a budget never allows an eviction.
    const fn is_always_tight(&self) -> bool {
        self.healthy >= self.pods
    }
}

/// The disruption budgets that allow no eviction at the moment.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TightBudgets {
    /// The budgets that never allow an eviction.
    pub never: BudgetsSeen,
    /// The budgets that will allow an eviction when more of their pods are healthy.
    pub now: BudgetsSeen,
}

/// The number of some disruption budgets, with the first of them as examples.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BudgetsSeen {
    /// The number of budgets.
    pub count: usize,
    /// The first budgets, at most five.
    pub first: Vec<BudgetSeen>,
}

impl BudgetsSeen {
    /// The largest number of budgets that are kept as examples. Five are enough to find out who created the budgets.
    const MAX_EXAMPLES: usize = 5;

    fn add(&mut self, budget: BudgetSeen) {
        self.count += 1;
        if self.first.len() < Self::MAX_EXAMPLES {
            self.first.push(budget);
        }
    }
}

impl FromIterator<BudgetSeen> for TightBudgets {
    fn from_iter<I: IntoIterator<Item = BudgetSeen>>(budgets: I) -> Self {
        let mut tight = Self::default();
        for budget in budgets {
            let sort = if budget.is_always_tight() { &mut tight.never } else { &mut tight.now };
            sort.add(budget);
        }
        tight
    }
}

/// The state of a Service of type `LoadBalancer`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoadBalancerSeen {
    /// The Service's namespace.
    pub namespace: String,
    /// The Service's name.
    pub name: String,
    /// Whether only nodes with a pod of the Service answer clients: `externalTrafficPolicy: Local`.
    pub is_local: bool,
    /// The addresses in the Service's status.
    pub addresses: BTreeSet<Ipv4Addr>,
}

/// A pod behind a Service.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EndpointSeen {
    /// The pod's name.
    pub pod: String,
    /// The node on which the pod runs, if there is one.
    pub node: Option<String>,
    /// Whether the pod is ready.
    pub ready: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn percentile(buckets: &[(u64, u64)], total: u64, percent: u8) -> Option<u64> {
        Latencies { at_most_us: buckets.iter().copied().collect(), total }.within_us(percent)
    }

    #[test]
    fn a_percentile_lies_within_its_bucket() {
        let buckets = [(1_000, 50), (2_000, 90), (4_000, 100), (8_000, 100)];
        assert_eq!(percentile(&buckets, 100, 50), Some(1_000));
        assert_eq!(percentile(&buckets, 100, 70), Some(1_500));
        assert_eq!(percentile(&buckets, 100, 99), Some(3_800));
        assert_eq!(percentile(&buckets, 100, 100), Some(4_000));
    }

    #[test]
    fn a_percentile_beyond_all_buckets_is_the_largest_bound() {
        assert_eq!(percentile(&[(1_000, 1), (2_000, 2)], 100, 99), Some(2_000));
        assert_eq!(percentile(&[(1_000, 0), (2_000, 0)], 0, 99), None);
        assert_eq!(percentile(&[], 0, 99), None);
    }
}
