//! The steps of a plan: each has an action, the steps before it, and the capabilities that it interrupts.

use std::{borrow::Borrow, collections::BTreeSet, fmt, sync::Arc};

use fmp_core::{
    NodeName,
    resource::{Capability, Check},
};
use serde::{Deserialize, Serialize};

use crate::action::Action;

/// The name of a step: `main-3/etcd-member/promote`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct StepId(Arc<str>);

impl StepId {
    /// Makes the name of a step from its text.
    pub fn new(text: impl Into<Arc<str>>) -> Self {
        Self(text.into())
    }

    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl Borrow<str> for StepId {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for StepId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// One step of a plan.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Step {
    /// The name of the step.
    pub id: StepId,
    /// The machine, host or cluster that the step changes.
    pub subject: Subject,
    /// The change that the step makes.
    pub action: Action,
    /// Steps that have to finish before this one starts, ordered by name. A step with a watch finishes when its watch has
    /// succeeded.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub after: Vec<StepId>,
    /// The unit of disruption that the step belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unit: Option<Disruption>,
    /// Capabilities that are unavailable from the start of the step to the end of its watch.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub disrupts: BTreeSet<Capability>,
    /// The check that has to succeed before the step counts as finished.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub watch: Option<Check>,
    /// The reason for the step, written for people.
    pub reason: String,
}

impl Step {
    /// Whether the step deletes an object that the next step creates again.
    pub fn replaces_object(&self) -> bool {
        let object = self.id.as_str().strip_prefix("cluster/object/").and_then(|id| id.strip_suffix("/delete"));
        matches!(&self.action, Action::DeleteObject { key, .. } if object == Some(key))
    }

    /// A step that belongs to no plan: it waits for no other step and interrupts nothing.
    pub fn alone(id: impl Into<Arc<str>>, subject: Subject, action: Action) -> Self {
        Self {
            id: StepId::new(id),
            subject,
            action,
            after: Vec::new(),
            unit: None,
            disrupts: BTreeSet::new(),
            watch: None,
            reason: String::new(),
        }
    }
}

/// What a step changes. This decides which provider carries out the step.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Subject {
    /// A machine, changed through its environment.
    Machine(NodeName),
    /// A host, changed by programs on the host itself.
    Host(NodeName),
    /// The cluster, changed through any main.
    Cluster,
}

impl Step {
    /// The node that the step changes, either on its host or through the API.
    pub fn node(&self) -> Option<&NodeName> {
        self.subject.node().or_else(|| self.action.api_node())
    }
}

impl Subject {
    /// The subject of an action. `node` is the node that the action belongs to, if any.
    pub(crate) fn of(node: Option<&NodeName>, action: &Action) -> Self {
        match (action, node) {
            (Action::CreateMachine { .. } | Action::ProvisionMachine { .. } | Action::StartMachine, Some(node)) => {
                Self::Machine(node.clone())
            }
            // A Node object is changed through the API, not on the host that it describes.
            (action, _) if action.api_node().is_some() => Self::Cluster,
            (Action::ApplyObject { .. } | Action::DeleteObject { .. }, _) | (_, None) => Self::Cluster,
            (_, Some(node)) => Self::Host(node.clone()),
        }
    }

    /// The node of a machine or host.
    pub const fn node(&self) -> Option<&NodeName> {
        match self {
            Self::Machine(node) | Self::Host(node) => Some(node),
            Self::Cluster => None,
        }
    }
}

/// A node whose steps interrupt it together. All these steps share one slot of the budget.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Disruption {
    /// The node that is interrupted.
    pub node: NodeName,
    /// The budget that the slot is taken from.
    pub budget: Budget,
}

/// A limit for how many nodes may be interrupted at the same time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Budget {
    /// For steps that interrupt the control plane on a main (its voter, apiserver or controllers): one main at a time.
    Mains,
    /// For steps that interrupt only the pods of a node, main or work node: as many nodes at a time as may be away.
    Works,
}

impl Budget {
    /// The budget for a step that interrupts these capabilities. None if the set is empty.
    pub(crate) fn of(disrupts: &BTreeSet<Capability>) -> Option<Self> {
        let of_node = |capability: &Capability| matches!(capability, Capability::Pods(_));
        match (disrupts.is_empty(), disrupts.iter().all(of_node)) {
            (true, _) => None,
            (false, true) => Some(Self::Works),
            (false, false) => Some(Self::Mains),
        }
    }
}
