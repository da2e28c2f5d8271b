//! The fields of Node objects that FMP manages.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::net::Cidr;

/// The label that FMP sets on a Node when it cordons the Node. FMP uncordons only Nodes with this label.
pub const CORDONED: &str = "fmp.io/cordoned";

/// The label with the operating system of a Node's host. Only a kubelet that starts writes it.
///
/// FMP creates each Node with an empty value. As long as the value is empty, no program on the host has started since the Node was
/// created, so a run that was interrupted in between can be continued.
pub const OS_LABEL: &str = "kubernetes.io/os";

/// The value of the label [`CORDONED`] while FMP drains the node.
pub const EMPTYING: &str = "true";

/// The value of the label [`CORDONED`] after the node was drained successfully.
pub const DRAINED: &str = "drained";

/// The taint by which Kubernetes keeps applications away from main nodes.
pub const MAIN_TAINT: &str = "node-role.kubernetes.io/control-plane=:NoSchedule";

/// The key and the effect of a taint in the form `key=value:Effect`. A Node has only one taint for each key and effect.
/// Returns `None` if `taint` has no effect.
pub fn taint_place(taint: &str) -> Option<(&str, &str)> {
    let (rest, effect) = taint.rsplit_once(':')?;
    Some((rest.split_once('=').map_or(rest, |(key, _)| key), effect))
}

/// The label by which FMP recognises a taint that it has set. The API records the owner of each label, but not of each taint. For
/// `example.org/gpu=a:NoSchedule` the label is `example.org.noschedule.taint.fmp.io/gpu`.
pub fn label_of_taint(taint: &str) -> Option<String> {
    let (key, effect) = taint_place(taint)?;
    let (domain, name) =
        key.split_once('/').map_or((String::new(), key), |(domain, name)| (format!("{domain}."), name));
    Some(format!("{domain}{}.taint.fmp.io/{name}", effect.to_ascii_lowercase()))
}

/// The text that stands for the removal of `taint` in [`NodeObject::taints`].
pub fn removal_of_taint(taint: &str) -> Option<String> {
    taint_place(taint).map(|(key, effect)| format!("{key}:{effect}-"))
}

/// The fields of a Node object that FMP manages. FMP does not change other fields.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeObject {
    /// The node's part of the pod range, which never changes. `None` if the user installs the pod network.
    pub pod_cidr: Option<Cidr>,
    /// The labels that FMP sets on the Node.
    pub labels: BTreeMap<String, String>,
    /// The taints that FMP sets on the Node, in the form `key=value:Effect`. In the action of a step, there can also be
    /// taints that FMP removes, in the form `key:Effect-`, which `kubectl taint` has.
    pub taints: BTreeSet<String>,
}
