//! Checks the order of steps on nodes that already serve. A node is drained before its kubelet restarts, and stopped
//! before it is removed from the cluster. A volume is mounted before any program keeps data there.

use std::collections::BTreeMap;

use fmp_core::{NodeName, resource::lvm};

use super::{Findings, Rule, graph::Graph};
use crate::action::{Action, MemberBefore};

/// The steps of one node whose order matters, as positions in the plan.
#[derive(Default)]
struct NodeSteps {
    cordon: Vec<usize>,
    drain: Vec<usize>,
    kubelet: Vec<usize>,
    update: Vec<usize>,
    reboot: Vec<usize>,
    uncordon: Vec<usize>,
    stop: Vec<usize>,
    /// `stop_etcd` has the steps of `stop` that stop etcd. `stop_apiserver` has those that stop an apiserver but not
    /// etcd.
    stop_etcd: Vec<usize>,
    stop_apiserver: Vec<usize>,
    remove: Vec<usize>,
    delete: Vec<usize>,
    delete_keys: Vec<usize>,
    make: Vec<usize>,
    mount: Vec<usize>,
    grow: Vec<usize>,
    /// Steps that start a unit which keeps its data on a volume.
    uses: Vec<usize>,
    /// Steps that install packages, by the name of the package.
    installs: Vec<(String, usize)>,
    /// Steps that run a program of a package, by the name of the package. Only packages with the same name on every
    /// system are here.
    runs: Vec<(&'static str, usize)>,
}

pub(super) fn check(graph: &Graph<'_>, findings: &mut Findings) {
    let mut steps_of_nodes: BTreeMap<&NodeName, NodeSteps> = BTreeMap::new();
    for (at, step) in graph.steps() {
        if let Some(node) = step.node() {
            steps_of_nodes.entry(node).or_default().add_step(at, &step.action);
        }
    }
    for steps in steps_of_nodes.values() {
        steps.check_drained_node(graph, findings);
        steps.check_rebooted_node(graph, findings);
        steps.check_leaving_node(graph, findings);
        check_order(graph, Rule::Volume, (&steps.make, &steps.mount), findings);
        check_order(graph, Rule::Volume, (&steps.mount, &steps.grow), findings);
        check_order(graph, Rule::Volume, (&steps.mount, &steps.uses), findings);
        for (package, user) in &steps.runs {
            let installs = steps.installs.iter().filter(|(name, _)| name == package).map(|(_, at)| *at);
            check_order(graph, Rule::StartOrder, (&installs.collect::<Vec<_>>(), &[*user]), findings);
        }
    }
    check_reboots_of_mains(graph, findings);
    if graph.plan.budgets.get(&crate::step::Budget::Mains).is_some_and(|mains| *mains != 1) {
        findings.add(Rule::Budget, "mains", "the budget must be 1: only one main may be disrupted at a time");
    }
}

fn has_unit(action: &Action, unit: &str) -> bool {
    matches!(action, Action::Reboot { units } if units.iter().any(|own| **own == *unit))
}

/// Checks that no two mains can reboot at the same time. Their reboots use the budget for nodes, which may have several slots.
fn check_reboots_of_mains(graph: &Graph<'_>, findings: &mut Findings) {
    let reboots = graph.steps().filter(|(_, step)| has_unit(&step.action, "etcd.service"));
    let mut reboots: Vec<usize> = reboots.map(|(at, _)| at).collect();
    reboots.sort_by_cached_key(|at| graph.all_before(*at).len());
    reboots.windows(2).for_each(|pair| check_order(graph, Rule::Emptying, pair.split_at(1), findings));
}

impl NodeSteps {
    fn add_step(&mut self, at: usize, action: &Action) {
        let stops =
            |unit: &str| matches!(action, Action::StopUnits { units } if units.iter().any(|own| **own == *unit));
        match action {
            Action::CordonNode { .. } => self.cordon.push(at),
            Action::DrainNode { .. } => self.drain.push(at),
            Action::UpdatePackages { .. } => self.update.push(at),
            Action::Reboot { .. } => self.reboot.push(at),
            Action::UncordonNode { .. } => self.uncordon.push(at),
            Action::RestartUnit { unit, .. } | Action::StartUnit { unit } => self.add_start(at, action, unit),
            Action::StopUnits { .. } => {
                self.stop.push(at);
                if stops("etcd.service") {
                    self.stop_etcd.push(at);
                } else if stops("kube-apiserver.service") {
                    self.stop_apiserver.push(at);
                }
            }
            Action::RemoveEtcdMember { .. } => self.remove.push(at),
            Action::DeleteNode { .. } => self.delete.push(at),
            Action::DeleteKeys { .. } => self.delete_keys.push(at),
            Action::InstallPackages { packages, .. } => {
                self.installs.extend(packages.iter().map(|package| (package.name.to_string(), at)));
            }
            Action::MakeVolume { filesystem, group, .. } => {
                self.make.push(at);
                self.runs.push((filesystem.need().as_str(), at));
                self.runs.extend(group.as_ref().map(|_| (lvm::NEED.as_str(), at)));
            }
            Action::MountVolume { .. } => self.mount.push(at),
            Action::GrowVolume { .. } => self.grow.push(at),
            _ => {}
        }
    }

    fn add_start(&mut self, at: usize, action: &Action, unit: &str) {
        if matches!(unit, "kubelet.service" | "containerd.service") {
            self.uses.push(at);
        }
        match unit {
            "fmp-balancer.service" => self.runs.push(("haproxy", at)),
            "fmp-entrance.service" => self.runs.push(("keepalived", at)),
            _ => {}
        }
        if unit == "kubelet.service" && matches!(action, Action::RestartUnit { .. }) {
            self.kubelet.push(at);
        }
    }

    /// Checks the order on a node that is drained: cordon, drain, restart the kubelet, uncordon. A node that leaves is
    /// deleted instead of uncordoned.
    fn check_drained_node(&self, graph: &Graph<'_>, findings: &mut Findings) {
        let Some(drain) = self.drain.first() else { return };
        check_order(graph, Rule::Emptying, (&self.cordon, &self.drain), findings);
        check_order(graph, Rule::Emptying, (&self.drain, &self.kubelet), findings);
        check_order(graph, Rule::Emptying, (&self.drain, &self.uncordon), findings);
        check_order(graph, Rule::Emptying, (&self.kubelet, &self.uncordon), findings);
        if self.uncordon.is_empty() && self.delete.is_empty() {
            findings.add(Rule::Emptying, &graph.step(*drain).id, "drains a node that no step uncordons or deletes");
        }
    }

    /// Checks the order on a host that reboots: drain, update, reboot, uncordon. A host without a kubelet has no pods to drain.
    fn check_rebooted_node(&self, graph: &Graph<'_>, findings: &mut Findings) {
        let (drain, update, reboot) = (&self.drain[..], &self.update[..], &self.reboot[..]);
        for order in [(drain, update), (drain, reboot), (update, reboot), (reboot, &self.uncordon)] {
            check_order(graph, Rule::Emptying, order, findings);
        }
        let undrained = reboot.iter().map(|at| graph.step(*at)).filter(|_| drain.is_empty());
        for step in undrained.filter(|step| has_unit(&step.action, "kubelet.service")) {
            findings.add(Rule::Emptying, &step.id, "reboots a node that no step drains");
        }
    }

    /// Checks the order on a node that leaves: drain, stop, remove from etcd, delete from the API, delete the keys. An
    /// etcd member that answers is removed just before its unit stops. A member that does not answer is removed right
    /// after its unit has stopped. An apiserver stops before the etcd that it needs.
    fn check_leaving_node(&self, graph: &Graph<'_>, findings: &mut Findings) {
        check_order(graph, Rule::Leaving, (&self.drain, &self.stop), findings);
        check_order(graph, Rule::Leaving, (&self.stop, &self.delete), findings);
        check_order(graph, Rule::Leaving, (&self.stop_apiserver, &self.remove), findings);
        check_order(graph, Rule::Leaving, (&self.remove, &self.delete), findings);
        for earlier in [&self.stop, &self.remove, &self.delete] {
            check_order(graph, Rule::Leaving, (earlier, &self.delete_keys), findings);
        }
        for (stop, remove) in
            self.stop_etcd.iter().flat_map(|stop| self.remove.iter().map(move |remove| (stop, remove)))
        {
            // A member that answers runs until it is removed. The unit of any other member stops before the removal.
            let is_answering =
                matches!(graph.step(*remove).action, Action::RemoveEtcdMember { before: MemberBefore::Answering, .. });
            let (first, then) = if is_answering { (remove, stop) } else { (stop, remove) };
            if !graph.all_before(*then).contains(first) {
                let (first, then) = (&graph.step(*first).id, &graph.step(*then).id);
                findings.add(Rule::Leaving, then, format!("does not wait for {first}"));
            }
        }
    }
}

/// Reports each of the `later` steps that does not wait for all `earlier` steps, directly or through other steps.
fn check_order(graph: &Graph<'_>, rule: Rule, (earlier, later): (&[usize], &[usize]), findings: &mut Findings) {
    if earlier.is_empty() {
        return;
    }
    for at in later {
        let before = graph.all_before(*at);
        for first in earlier.iter().filter(|first| !before.contains(first)) {
            let first = &graph.step(*first).id;
            findings.add(rule, &graph.step(*at).id, format!("does not wait for {first}"));
        }
    }
}
