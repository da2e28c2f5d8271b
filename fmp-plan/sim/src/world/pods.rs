//! Pods that the cluster's users run, and the `PodDisruptionBudget`s that protect them.
//!
//! Each workload is a set of equal pods, as a Deployment creates them, with one `PodDisruptionBudget`. Pods are bound while an
//! apiserver and the controllers answer. A pod starts only on a host whose kubelet runs, but continues without the kubelet. A
//! pod ends when its machine loses its power, or when the machine's units are stopped for good. Evictions have to respect the
//! budget.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{BudgetSeen, NodeSeen, PodSeen, PodSet, PodTrust, TightBudgets, UpgradeRisks},
    paths::unit::CONTROLLER_MANAGER,
};
use fmp_exec::failure::Holdup;
use serde::{Deserialize, Serialize};

use super::{World, host::Host};

/// A set of equal pods with one budget.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Workload {
    /// `minAvailable` of the set's budget.
    least: usize,
    /// Whether the pods tolerate taints. Pods from an observed cluster count as tolerant if some of them were on a tainted
    /// Node.
    #[serde(default)]
    tolerant: bool,
    pods: Vec<Pod>,
}

/// One pod of a workload.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
struct Pod {
    /// The node to which the pod is bound.
    node: Option<NodeName>,
    /// The machine and boot in which the pod really runs. `None` if the pod does not run.
    runs: Option<MachineBoot>,
    /// The time at which the pod will be ready, in milliseconds since the world began.
    due_ms: Option<u64>,
    /// The key identifiers of the authorities that the pod has read at its start.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    trusted: BTreeSet<String>,
}

/// The time of a machine from one boot to the next loss of power.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct MachineBoot {
    machine: u64,
    boots: u32,
}

/// Whether a Node has a taint that keeps pods without tolerations away.
fn is_tainted(node: &NodeSeen) -> bool {
    node.taints.iter().any(|taint| taint.ends_with(":NoSchedule"))
}

fn count_as_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

impl Workload {
    fn number_of_ready_pods(&self) -> usize {
        self.pods.iter().filter(|pod| pod.runs.is_some()).count()
    }

    /// Whether the budget allows the eviction of `pod`. If the pod is ready, the workload needs one ready pod more than its
    /// budget demands. If the pod is not ready, the demanded number is enough.
    fn allows_eviction_of(&self, pod: &Pod) -> bool {
        self.number_of_ready_pods() >= self.least + usize::from(pod.runs.is_some())
    }
}

/// The pods of all workloads.
fn pods(workloads: &[Workload]) -> impl Iterator<Item = &Pod> {
    workloads.iter().flat_map(|workload| &workload.pods)
}

fn pods_mut(workloads: &mut [Workload]) -> impl Iterator<Item = &mut Pod> {
    workloads.iter_mut().flat_map(|workload| &mut workload.pods)
}

impl Host {
    const fn current_boot(&self) -> MachineBoot {
        MachineBoot { machine: self.machine, boots: self.boots }
    }
}

impl World {
    /// Adds a workload of `replicas` pods, which are ready at once. Its budget demands `least` ready pods.
    pub fn deploy(&mut self, replicas: usize, least: usize) {
        self.workloads.push(Workload { least, tolerant: false, pods: vec![Pod::default(); replicas] });
        self.bind_pods();
        let published = self.published_authorities();
        for pod in pods_mut(&mut self.workloads) {
            let host = pod.node.as_ref().and_then(|node| self.hosts.get(node));
            pod.runs = host.map(Host::current_boot);
            pod.trusted.clone_from(&published);
        }
    }

    /// Pods that are bound to no node, as an observation reports them.
    pub(crate) fn unbound_pods_seen(&self) -> Vec<PodSeen> {
        let unbound = |(at, workload): (usize, &Workload)| {
            let pods = workload.pods.iter().enumerate().filter(|(_, pod)| pod.node.is_none());
            let seen = pods.map(move |(nth, _)| PodSeen {
                namespace: "default".to_owned(),
                name: format!("set-{at}-{nth}"),
                node: None,
                trouble: "Unschedulable".to_owned(),
                message: "no node is available".to_owned(),
            });
            seen.collect::<Vec<_>>()
        };
        self.workloads.iter().enumerate().flat_map(unbound).collect()
    }

    /// The workloads, as an observation reports them.
    pub(super) fn workloads_seen(&self) -> Vec<PodSet> {
        let mut sets = Vec::new();
        for workload in &self.workloads {
            let mut set = PodSet { needed: count_as_u32(workload.least), ..PodSet::default() };
            for pod in &workload.pods {
                match &pod.node {
                    Some(node) if pod.runs.is_some() => *set.ready.entry(node.to_string()).or_default() += 1,
                    Some(node) => *set.unready.entry(node.to_string()).or_default() += 1,
                    None => set.unbound += 1,
                }
            }
            sets.push(set);
        }
        sets
    }

    /// The number of pods that users run, and the number of budgets that protect pods.
    pub(crate) fn number_of_pods_and_budgets(&self) -> (usize, usize) {
        (pods(&self.workloads).count(), self.workloads.iter().filter(|workload| workload.least > 0).count())
    }

    /// Adds the pods that were observed in a real cluster. A pod on a node that this world does not have gets unbound.
    pub(crate) fn mirror_workloads<'a>(&mut self, sets: impl Iterator<Item = &'a PodSet>) {
        for PodSet { needed, ready, unready, unbound } in sets {
            let mut pods = vec![Pod::default(); *unbound as usize];
            for (counts, runs) in [(ready, true), (unready, false)] {
                for (name, count) in counts {
                    let node = name.parse::<NodeName>().ok().filter(|node| self.hosts.contains_key(node));
                    let life = node.as_ref().filter(|_| runs).map(|node| self.hosts[node].current_boot());
                    pods.extend(vec![Pod { node, runs: life, ..Pod::default() }; *count as usize]);
                }
            }
            let mut on = ready.keys().chain(unready.keys()).filter_map(|name| self.nodes.get(name));
            let tolerant = on.any(is_tainted);
            self.workloads.push(Workload { least: *needed as usize, tolerant, pods });
        }
    }

    /// The authorities that new pods trust: those that a running controller manager has read.
    fn published_authorities(&self) -> BTreeSet<String> {
        let running = |(_, host): (_, &Host)| host.trusted_by(CONTROLLER_MANAGER);
        self.mains().find_map(running).unwrap_or_default()
    }

    /// The authorities that pods trust, as an observation reports them. Pods read them only when they start.
    pub(super) fn pod_trust(&self) -> PodTrust {
        let published = self.published_authorities();
        let is_outdated = |pod: &&Pod| pod.runs.is_some() && !pod.trusted.is_superset(&published);
        let outdated = pods(&self.workloads).filter(is_outdated).count() as u64;
        let examples = (outdated > 0).then(|| "default/set-0".to_owned()).into_iter().collect();
        PodTrust { published, outdated, examples }
    }

    /// Budgets that allow no eviction now.
    pub(super) fn exhausted_budgets(&self) -> TightBudgets {
        let tight = |set: &&Workload| !set.pods.is_empty() && set.number_of_ready_pods() <= set.least;
        let seen = |(at, set): (usize, &Workload)| BudgetSeen {
            namespace: "default".to_owned(),
            name: format!("set-{at}"),
            pods: count_as_u32(set.pods.len()),
            healthy: count_as_u32(set.number_of_ready_pods()),
            needed: count_as_u32(set.least),
        };
        self.workloads.iter().enumerate().filter(|(_, set)| tight(set)).map(seen).collect()
    }

    /// What the workloads put in the way of drains.
    pub fn risks(&self) -> UpgradeRisks {
        let mut risks = UpgradeRisks::default();
        for (at, set) in self.workloads.iter().enumerate().filter(|(_, set)| set.least > 0) {
            let ready = set.number_of_ready_pods();
            let guarded = set.pods.iter().filter(|pod| pod.runs.is_some() || ready < set.least);
            for node in guarded.filter_map(|pod| pod.node.as_ref()) {
                let budget = risks.budgets.entry(format!("default/set-{at}")).or_default();
                (budget.allowed, budget.lacks_pods) =
                    (count_as_u32(ready.saturating_sub(set.least)), ready < set.pods.len());
                *budget.pods.entry(node.to_string()).or_default() += 1;
            }
        }
        risks
    }

    /// How many ready pods are missing, compared with what the budgets demand.
    pub(crate) fn missing_ready_pods(&self) -> usize {
        self.workloads.iter().map(|workload| workload.least.saturating_sub(workload.number_of_ready_pods())).sum()
    }

    /// Whether pods really run on a node's machine, even if the API does not know about them.
    pub(crate) fn has_running_pods(&self, node: &NodeName) -> bool {
        let Some(host) = self.hosts.get(node) else { return false };
        pods(&self.workloads).any(|pod| pod.node.as_ref() == Some(node) && pod.runs == Some(host.current_boot()))
    }

    /// Binds unbound pods, starts pods that can start, and ends pods whose machine has lost its power. Returns the time at
    /// which the next pod is ready.
    pub(crate) fn update_pods(&mut self) -> Option<u64> {
        if self.workloads.is_empty() {
            return None;
        }
        self.bind_pods();
        let (clock_ms, pace, published) = (self.clock_ms, self.pace, self.published_authorities());
        let mut next: Option<u64> = None;
        for pod in pods_mut(&mut self.workloads) {
            let Some(host) = pod.node.as_ref().and_then(|node| self.hosts.get(node)) else { continue };
            if pod.runs == Some(host.current_boot()) && host.power.is_on() {
                continue;
            }
            pod.runs = None;
            if !Self::can_run_pods(host) {
                pod.due_ms = None;
                continue;
            }
            let due = *pod.due_ms.get_or_insert_with(|| {
                self.serial += 1;
                clock_ms + pace.pod(self.serial)
            });
            if due <= clock_ms {
                (pod.runs, pod.due_ms) = (Some(host.current_boot()), None);
                pod.trusted.clone_from(&published);
            } else {
                next = Some(next.map_or(due, |next| next.min(due)));
            }
        }
        next
    }

    /// Replaces pods whose Node object was deleted, as controllers do. Binds each unbound pod to the Node with the fewest pods,
    /// as the scheduler does.
    fn bind_pods(&mut self) {
        let nodes = &self.nodes;
        for pod in pods_mut(&mut self.workloads) {
            if pod.node.as_ref().is_some_and(|node| !nodes.contains_key(node.as_str())) {
                *pod = Pod::default();
            }
        }
        let unbound = pods(&self.workloads).any(|pod| pod.node.is_none());
        if !unbound || !self.has_controllers() {
            return;
        }
        let mut fit: Vec<(usize, NodeName)> =
            self.schedulable_nodes().map(|node| (self.number_of_pods_on(&node), node)).collect();
        let usual: BTreeSet<NodeName> = self.untainted_nodes().collect();
        for Workload { tolerant, pods, .. } in &mut self.workloads {
            for pod in pods.iter_mut().filter(|pod| pod.node.is_none()) {
                let fits = |(_, node): &&mut (usize, NodeName)| *tolerant || usual.contains(node);
                if let Some((count, node)) = fit.iter_mut().filter(fits).min() {
                    pod.node = Some(node.clone());
                    *count += 1;
                }
            }
        }
    }

    fn number_of_pods_on(&self, node: &NodeName) -> usize {
        pods(&self.workloads).filter(|pod| pod.node.as_ref() == Some(node)).count()
    }

    /// Nodes to which the scheduler can bind new pods without tolerations.
    pub(super) fn untainted_nodes(&self) -> impl Iterator<Item = NodeName> {
        self.schedulable_nodes().filter(|name| !is_tainted(&self.nodes[name.as_str()]))
    }

    /// Nodes to which the scheduler can bind new pods if these tolerate all taints.
    fn schedulable_nodes(&self) -> impl Iterator<Item = NodeName> {
        let api = self.ready_apiservers();
        self.hosts
            .keys()
            .filter(move |name| {
                self.nodes.get(name.as_str()).is_some_and(|node| !node.unschedulable)
                    && self.why_not_ready(name.as_str(), api.as_ref()).is_none()
            })
            .cloned()
    }

    /// Whether pods are created and bound now: a controller-manager and a scheduler answer, and etcd accepts writes.
    fn has_controllers(&self) -> bool {
        let (part, writes) = (self.ready_apiservers().map(|api| api.part), self.has_leader() && !self.has_alarm());
        let runs = |unit: &str| self.mains().any(|(_, host)| Some(host.part) == part && host.answers(unit));
        writes && part.is_some() && runs("kube-controller-manager.service") && runs("kube-scheduler.service")
    }

    /// Asks the API to evict every pod of a node. Returns why pods remain there: a budget forbids the eviction, or no kubelet
    /// learns of the eviction and ends the pods.
    pub(crate) fn evict(&mut self, node: &NodeName) -> Option<Holdup> {
        let (guarded, api) = (self.guards.budgets, self.ready_apiservers());
        let hears =
            self.hosts.get(node).is_some_and(|host| Self::can_run_pods(host) && host.can_reach_api(api.as_ref()));
        let mut held = None;
        for at in 0..self.workloads.len() {
            for pod in 0..self.workloads[at].pods.len() {
                let workload = &self.workloads[at];
                if workload.pods[pod].node.as_ref() != Some(node) {
                    continue;
                }
                if guarded && !workload.allows_eviction_of(&workload.pods[pod]) {
                    held = Some(Holdup::Budget);
                } else if hears && self.begin_change() {
                    self.workloads[at].pods[pod] = Pod::default();
                } else {
                    held = held.or(Some(Holdup::Slow));
                }
            }
        }
        held
    }

    /// Ends all pods on a node, as happens when its kubelet or container runtime is stopped for good.
    pub(crate) fn end_pods_on(&mut self, node: &NodeName) {
        for pod in pods_mut(&mut self.workloads) {
            if pod.node.as_ref() == Some(node) {
                pod.runs = None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::NodeName;
    use fmp_exec::failure::Holdup;

    use crate::{
        World,
        scenario::Shape,
        testing::{settled, wait},
    };

    /// A world with two work nodes and four pods, two on each node. The budget demands three ready pods.
    fn world_with_pods() -> (World, NodeName) {
        let mut world = settled(&Shape { works: 2, ..Shape::usual() });
        world.deploy(4, 3);
        (world, "work-01".parse().unwrap())
    }

    #[test]
    fn a_disruption_budget_allows_one_eviction_at_a_time() {
        let (mut world, node) = world_with_pods();
        assert_eq!((world.number_of_pods_on(&node), world.missing_ready_pods()), (2, 0));
        let seen = world.nodes.get_mut("work-01").unwrap();
        seen.unschedulable = true;
        assert_eq!(world.evict(&node), Some(Holdup::Budget), "the second one is held");
        assert_eq!((world.number_of_pods_on(&node), world.missing_ready_pods()), (1, 0));
        assert_eq!(world.evict(&node), Some(Holdup::Budget), "the first one is not ready elsewhere");
        world.settle();
        wait(&mut world);
        assert_eq!(world.evict(&node), None);
        assert_eq!(world.number_of_pods_on(&node), 0);
    }

    #[test]
    fn without_a_kubelet_no_pod_ends() {
        let (mut world, node) = world_with_pods();
        world.stop(&node, "kubelet.service");
        assert_eq!(world.evict(&node), Some(Holdup::Slow));
        assert_eq!(world.number_of_pods_on(&node), 2);
    }

    #[test]
    fn pods_survive_a_stopped_kubelet_but_not_a_power_cut() {
        let (mut world, node) = world_with_pods();
        world.stop(&node, "kubelet.service");
        assert_eq!((world.has_running_pods(&node), world.missing_ready_pods()), (true, 0));
        world.power_off(&node);
        assert_eq!((world.has_running_pods(&node), world.missing_ready_pods()), (false, 1));
        world.power_on(&node);
        wait(&mut world);
        assert_eq!((world.has_running_pods(&node), world.missing_ready_pods()), (true, 0));
    }

    #[test]
    fn pods_of_a_deleted_node_start_on_another_node() {
        let (mut world, node) = world_with_pods();
        world.power_off(&node);
        world.nodes.remove("work-01");
        world.settle();
        wait(&mut world);
        assert_eq!((world.number_of_pods_on(&node), world.missing_ready_pods()), (0, 0));
    }

    #[test]
    fn a_deleted_node_comes_back_only_when_its_kubelet_starts_again() {
        let (mut world, node) = world_with_pods();
        world.nodes.remove(node.as_str());
        wait(&mut world);
        assert!(!world.nodes.contains_key(node.as_str()));
        world.restart(&node, "kubelet.service");
        wait(&mut world);
        assert!(world.nodes.contains_key(node.as_str()));
    }

    #[test]
    fn without_a_scheduler_nothing_is_bound() {
        let (mut world, node) = world_with_pods();
        for main in ["main-1", "main-2", "main-3"] {
            world.stop(&main.parse().unwrap(), "kube-scheduler.service");
        }
        world.evict(&node);
        wait(&mut world);
        assert_eq!(world.number_of_pods_on(&node), 1);
        assert_eq!(world.workloads[0].number_of_ready_pods(), 3);
    }
}
