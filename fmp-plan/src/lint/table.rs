//! What each action takes away, and which check shows that the action is done.
//!
//! The planner has a table of its own for disruptions. Both tables were written separately, so comparing them finds
//! mistakes.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    resource::{Capability, Check},
};

use crate::{
    action::{Action, Place, UnitBefore},
    step::{Budget, Subject},
};

/// The kind of target of an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    Machine,
    Host,
    Cluster,
}

impl Target {
    pub(super) const fn of(subject: &Subject) -> Self {
        match subject {
            Subject::Machine(_) => Self::Machine,
            Subject::Host(_) => Self::Host,
            Subject::Cluster => Self::Cluster,
        }
    }

    pub(super) const fn description(self) -> &'static str {
        match self {
            Self::Machine => "a machine, by its environment",
            Self::Host => "a host, by its own programs",
            Self::Cluster => "the cluster",
        }
    }
}

pub(super) fn target_of_action(action: &Action) -> Target {
    match action.describe().place {
        Place::Machine => Target::Machine,
        Place::Host | Place::Etcd => Target::Host,
        Place::Api => Target::Cluster,
    }
}

/// The capabilities that `action` takes away from `node` while the action runs, provided that they work before.
pub(super) fn takes_away(node: &NodeName, action: &Action) -> BTreeSet<Capability> {
    let voter = || Capability::Voter(node.clone());
    let controllers = || [Capability::ControllerManager(node.clone()), Capability::Scheduler(node.clone())];
    let apiserver = || [Capability::Apiserver(node.clone())].into_iter().chain(controllers());
    let unit_takes = |unit: &str| -> BTreeSet<Capability> {
        match unit {
            "etcd.service" => [voter()].into_iter().chain(apiserver()).collect(),
            "kube-apiserver.service" => apiserver().collect(),
            "kube-controller-manager.service" => [Capability::ControllerManager(node.clone())].into(),
            "kube-scheduler.service" => [Capability::Scheduler(node.clone())].into(),
            _ => [Capability::Pods(node.clone())].into(),
        }
    };
    match action {
        Action::RestartUnit { unit, before: UnitBefore::Active } => unit_takes(unit),
        Action::StopUnits { units } | Action::Reboot { units } => {
            units.iter().flat_map(|unit| unit_takes(unit)).collect()
        }
        Action::CordonNode { .. } | Action::DrainNode { .. } | Action::UpdatePackages { .. } => {
            [Capability::Pods(node.clone())].into()
        }
        Action::RemoveEtcdMember { .. }
        | Action::AddEtcdLearner { .. }
        | Action::StartEtcdLearner { .. }
        | Action::PromoteEtcdLearner { .. } => [voter(), Capability::Membership(node.clone())].into(),
        // If the planner names a disruption that this table lacks, the linter reports the difference.
        _ => BTreeSet::new(),
    }
}

/// The budget for an action that takes these capabilities away. A main reboots within the slot in which it was drained.
pub(super) fn budget(action: &Action, takes: &BTreeSet<Capability>) -> Budget {
    let is_of_the_node = |capability: &Capability| match capability {
        Capability::Pods(_) => true,
        Capability::Voter(_)
        | Capability::Apiserver(_)
        | Capability::ControllerManager(_)
        | Capability::Scheduler(_)
        | Capability::Membership(_) => false,
    };
    if matches!(action, Action::Reboot { .. }) || takes.iter().all(is_of_the_node) {
        Budget::Works
    } else {
        Budget::Mains
    }
}

/// The node on which a check looks.
pub(super) const fn node_of_check(check: &Check) -> &NodeName {
    match check {
        Check::UnitActive { node, .. }
        | Check::Listening { node, .. }
        | Check::EtcdHealthy { node }
        | Check::ApiReady { node }
        | Check::NodeReady { node }
        | Check::MachineUp { node }
        | Check::Booted { node, .. } => node,
    }
}

/// Whether a check can show that the unit `started` has started.
pub(super) fn confirms_start(check: &Check, started: &str) -> bool {
    match check {
        Check::UnitActive { unit, .. } | Check::Listening { unit, .. } => **unit == *started,
        Check::EtcdHealthy { .. } => started == "etcd.service",
        Check::ApiReady { .. } => started == "kube-apiserver.service",
        Check::NodeReady { .. } => started == "kubelet.service",
        Check::MachineUp { .. } | Check::Booted { .. } => false,
    }
}
