//! What the applications of a cluster put in the way of drains and upgrades.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The things that would stop or break an upgrade, or the drain of a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct UpgradeRisks {
    /// The pods of each node that a drain does not evict without a consent: no controller creates them again, or they have data
    /// in an `emptyDir`.
    pub kept_pods: BTreeMap<String, BTreeSet<String>>,
    /// Those of the `kept_pods` that no controller creates again.
    pub unmanaged_pods: BTreeSet<String>,
    /// A sentence for each admission webhook that would keep pods from moving to other nodes.
    pub blocking_webhooks: Vec<String>,
    /// The APIs that users have requested and that the new version no longer has, as `GROUP/VERSION`, each with these users.
    pub removed_apis: BTreeMap<String, BTreeSet<String>>,
    /// The disruption budgets that may refuse an eviction, by `namespace/name`.
    pub budgets: BTreeMap<String, BudgetUse>,
    /// Why the pods or webhooks could not be listed, if so. In a large cluster these lists may take too long.
    pub incomplete: Option<String>,
}

/// A disruption budget, and where its pods are.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
#[non_exhaustive]
pub struct BudgetUse {
    /// How many evictions the budget allows now.
    pub allowed: u32,
    /// Whether some of its pods are not healthy.
    pub lacks_pods: bool,
    /// The number of pods on each node whose eviction counts against the budget. Empty if the pods could not be listed.
    pub pods: BTreeMap<String, u32>,
    /// Another budget that selects one of these pods. The API never evicts such a pod.
    pub overlaps: Option<String>,
}
