//! Finds machines that still belong to the cluster although FMP gives them no new keys: `cluster.toml` does not name them, or
//! names them under `[retired]`.
//!
//! Such a machine continues to use its present keys. If these keys were replaced meanwhile, etcd could lose its quorum, and
//! Secrets would be written that no other main can read. So a replacement neither begins nor ends while there is one.

use fmp_core::{
    observed::{EtcdMember, Fact, Observed},
    resource::KeyKind,
    spec::Spec,
};

use super::quorum::owner;

/// Returns what has to happen before keys of this kind may be replaced, if such a machine has some.
pub(crate) fn unmanaged_machine(spec: &Spec, observed: &Observed, kind: KeyKind) -> Option<String> {
    unmanaged_member(spec, observed)
        .or_else(|| (kind == KeyKind::Kubernetes).then(|| unmanaged_node(spec, observed))?)
}

/// Each main has a member of etcd, and its API server uses only this member.
fn unmanaged_member(spec: &Spec, observed: &Observed) -> Option<String> {
    let members = match &observed.etcd {
        Fact::Known(etcd) => &etcd.members,
        Fact::Absent => return None,
        Fact::Unknown(why) => return Some(format!("etcd says which members it has: {why}")),
    };
    let is_managed = |url: &str| spec.mains().any(|(_, main)| main.peer_url() == url);
    let (url, member) = members.iter().find(|(url, _)| !is_managed(url))?;
    if let Some(retired) = owner(spec, url) {
        return Some(format!("{retired} has left etcd"));
    }
    let name = name_of(member);
    Some(format!("cluster.toml names etcd's member {name} ({url}): write its table back, or {}", way_out(name)))
}

fn unmanaged_node(spec: &Spec, observed: &Observed) -> Option<String> {
    let nodes = match &observed.api {
        Fact::Known(api) => &api.nodes,
        Fact::Absent => return None,
        Fact::Unknown(why) => return Some(format!("the API says which Nodes there are: {why}")),
    };
    let name = nodes.keys().find(|name| !spec.nodes.contains_key(name.as_str()))?;
    Some(if spec.retired.contains_key(name.as_str()) {
        format!("{name} has left the cluster")
    } else {
        format!("cluster.toml names Node {name}: write its table back, or {}", way_out(name))
    })
}

fn name_of(member: &EtcdMember) -> &str {
    if member.name.is_empty() { "NAME" } else { &member.name }
}

fn way_out(name: &str) -> String {
    format!("call the table [retired.{name}] and it is taken out")
}

#[cfg(test)]
mod tests;
