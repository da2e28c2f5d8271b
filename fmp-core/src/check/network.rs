//! Reports network policies that are not enforced, and hosts whose kernel can't enforce them.

use super::{CLUSTER, finding};
use crate::{
    Finding, Severity,
    network_policies::{KERNEL_MODULE, first_names, limitation, unable_nodes},
    observed::{Fact, Observed},
    profile::KernelIs,
    spec::Spec,
};

/// The name of the checks about network policies.
pub const OF_POLICIES: &str = "network-policy";

/// How the names of the policies of FMP's components begin.
const OWN_POLICIES: [&str; 2] = ["fmp-volumes/fmp-", "kube-system/fmp-"];

/// Reports each node that should enforce policies and can't. Everything else works on such a node.
pub(super) fn kernels(spec: &Spec, observed: &Observed) -> Vec<Finding> {
    let of_node = |name| {
        let message = format!("the kernel has no module {KERNEL_MODULE}, so no NetworkPolicy is enforced for its pods");
        let fix = match spec.profile_of(&spec.nodes[name]).host.kernel_is {
            KernelIs::Own => "boot the operating system's own kernel, and install its modules".to_owned(),
            KernelIs::Shared => format!(
                "run `modprobe {KERNEL_MODULE}` on this computer and restart the machine, or use `machine = \"vm\"`"
            ),
        };
        finding(name, OF_POLICIES, Severity::Warning, message, fix)
    };
    unable_nodes(spec, observed).into_iter().map(of_node).collect()
}

/// Reports the user's policies in the API if they are not enforced on all nodes. Connections that they forbid are possible.
pub(super) fn policies(spec: &Spec, observed: &Observed) -> Option<Finding> {
    let Fact::Known(api) = &observed.api else { return None };
    let all = api.network_policies.known()?.iter().map(String::as_str);
    let names = first_names(all.filter(|name| !OWN_POLICIES.iter().any(|own| name.starts_with(own))))?;
    let (why, fix) = if spec.enforces_policies {
        (limitation(spec, observed)?, "give these nodes a kernel with this module, or keep the pods away from them")
    } else if spec.network.mode.may_enforce_policies() {
        return None;
    } else {
        let why = format!("the network mode `{}` does not enforce network policies", spec.network.mode.as_str());
        (why, "write `enforce-policies = true` under [network], or delete them")
    };
    Some(finding(CLUSTER, OF_POLICIES, Severity::Warning, format!("NetworkPolicy {names}: {why}"), fix.to_owned()))
}
