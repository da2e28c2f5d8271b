//! The enforcement of network policies: the names that FMP shares with kube-network-policies, and the nodes that can't run it.
//!
//! kube-network-policies has one table in nftables. Its rules pass the first packet of each connection of a selected pod to the
//! program, through a queue of the kernel. The program accepts or drops the packet
//! ([source](https://github.com/kubernetes-sigs/kube-network-policies/blob/v1.1.1/pkg/dataplane/controller.go)).

use crate::{
    NodeName,
    observed::{HostFacts, Observed},
    spec::Spec,
};

/// The name of the program in the bundle and on hosts. Its table in nftables has the same name.
pub const PROGRAM: &str = "kube-network-policies";

/// The set in the program's table with the addresses of the node's pods that a policy selects.
pub const SELECTED_PODS: &str = "podips-v4";

/// The number of the kernel's queue. It is the program's default.
pub const QUEUE: u16 = 100;

/// The kernel module that passes packets from nftables to a program (`CONFIG_NFT_QUEUE`).
pub const KERNEL_MODULE: &str = "nft_queue";

/// The user name of the program in the API, and the name of its role and binding.
pub const USER: &str = "fmp:network-policies";

/// The keys of the role and the binding without which the program can't start.
pub const RIGHTS: [&str; 2] = ["ClusterRole//fmp:network-policies", "ClusterRoleBinding//fmp:network-policies"];

/// The first version of `fmp-host` that has the command `policies`.
pub const HOST_PROGRAM_SINCE: u32 = 8;

/// The largest number of nodes or policies that a message names.
const MAX_NAMED: usize = 3;

/// Whether the kernel of a host can enforce network policies. The host must have been asked for [`KERNEL_MODULE`].
pub fn can_enforce(host: &HostFacts) -> bool {
    host.modules.contains(KERNEL_MODULE)
}

/// Whether the object with this key has to stay as long as the program runs on any node. Without its rights the program would
/// go on with old policies. Without FMP's own policies, those of the user could cut components off.
pub fn is_needed_while_enforced(key: &str) -> bool {
    RIGHTS.contains(&key) || key.starts_with("NetworkPolicy/")
}

/// The nodes that should enforce network policies and whose kernel can't. Nodes that did not answer are left out.
pub fn unable_nodes<'a>(spec: &'a Spec, observed: &Observed) -> Vec<&'a NodeName> {
    let nodes = spec.nodes.iter().filter(|(_, node)| spec.enforces_policies && node.role.is_of_kubernetes());
    let is_unable = |name: &&NodeName| observed.host(name).is_some_and(|host| !can_enforce(&host.facts));
    nodes.map(|(name, _)| name).filter(is_unable).collect()
}

/// Says on which nodes policies have no effect, and why. `None` if all nodes that should enforce them can do so.
pub fn limitation(spec: &Spec, observed: &Observed) -> Option<String> {
    let nodes = unable_nodes(spec, observed);
    let nodes = first_names(nodes.iter().map(|name| name.as_str()))?;
    Some(format!("not enforced for pods on {nodes}, where the kernel has no module {KERNEL_MODULE}"))
}

/// The first few names, separated by commas. `None` if there is no name.
pub(crate) fn first_names<'a>(mut names: impl Iterator<Item = &'a str>) -> Option<String> {
    let first: Vec<&str> = names.by_ref().take(MAX_NAMED).collect();
    let suffix = if names.next().is_some() { " and others" } else { "" };
    (!first.is_empty()).then(|| format!("{}{suffix}", first.join(", ")))
}
