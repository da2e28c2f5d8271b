//! Checks the shared file system: whether hosts can mount it, and whether all of them see the same one.

use std::collections::BTreeMap;

use super::{CLUSTER, CheckedHost, finding};
use crate::{
    Finding, Severity,
    observed::Observed,
    paths::{SHARE_NOTE, unit},
    spec::{Role, SharedVolumes, Spec},
};

/// The name of the findings of this module.
pub(super) const CHECK: &str = "share";

/// The program that nodes of `role` need to mount the share, if FMP knows it.
pub(super) fn program(spec: &Spec, role: Role) -> Option<&'static str> {
    spec.share_of(role).is_some_and(SharedVolumes::is_nfs).then_some("mount.nfs")
}

pub(super) fn missing_program(host: &CheckedHost<'_>) -> Vec<Finding> {
    let finding = |program| {
        let message =
            format!("`{program}` is not installed, but the share under [components.volumes.shared] requires it");
        host.error(message, host.install_instruction(program))
    };
    host.missing_programs(host.mount_program.into_iter()).flat_map(finding).collect()
}

/// Reports nodes that have mounted different file systems under the same name. The first node on a share writes a random id
/// there, and each node notes the id that it has found.
pub fn different_shares(spec: &Spec, observed: &Observed) -> Option<Finding> {
    let source = &spec.components.shared_volumes.as_ref()?.source;
    let mut nodes: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for (name, node) in &spec.nodes {
        let id = observed.host(name).and_then(|host| host.files.get(SHARE_NOTE)?.known()?.text.as_deref());
        if let Some(id) = id.filter(|_| spec.share_of(node.role).is_some()) {
            nodes.entry(id).or_default().push(name.as_str());
        }
    }
    if nodes.len() < 2 {
        return None;
    }
    let mut groups: Vec<String> = nodes.into_values().map(|names| format!("[{}]", names.join(", "))).collect();
    groups.sort();
    let message = format!("{source} is a different file system on {}", groups.join(" and on "));
    let fix = format!(
        "on the wrong nodes, let this name lead to the right server, then `rm {SHARE_NOTE}` and `systemctl restart {}`",
        unit::SHARE
    );
    Some(finding(CLUSTER, CHECK, Severity::Error, message, fix))
}
