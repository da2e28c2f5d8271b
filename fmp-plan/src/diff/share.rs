//! What shared volumes wait for: a mount on every node, and the same file system on all of them.

use fmp_core::{check, observed::Fact, resource::Object};

use super::{Delta, Extra, Sides};

/// Holds back the creation of the `StorageClass` of shared volumes while a node does not answer. That node may not have closed
/// its mount point yet, so pods could write to its disk when it is back.
pub(super) fn held_back_class(sides: Sides<'_>, object: &Object) -> Option<Delta> {
    let Sides { spec, observed, .. } = sides;
    spec.components.shared_volumes.as_ref().filter(|shared| shared.key_of_class() == object.key)?;
    if observed.api.known()?.objects.get(&object.key).is_some_and(|seen| seen.known().is_some()) {
        return None;
    }
    let mut nodes = spec.nodes.iter().filter(|(_, node)| node.role.is_of_kubernetes());
    let (silent, _) = nodes.find(|(name, _)| matches!(observed.hosts.get(*name), Some(Fact::Unknown(_))))?;
    Some(Delta::blocked(format!("{silent} answers, because every node has to know the share before its first volume")))
}

/// Keeps the cluster from counting as in sync while its nodes see different file systems.
pub(super) fn different_shares(sides: Sides<'_>) -> Option<Extra> {
    let found = check::different_shares(sides.spec, sides.observed)?;
    let until = format!("all nodes see the same share: {}; {}", found.message, found.fix);
    Some(Extra::new(None, "share", Delta::Blocked { until }))
}
