//! Decides whether the pods of a node have another node to go to.

use fmp_core::{
    NodeName,
    observed::{NodeSeen, Observed},
    resource::CORDONED,
    spec::{Node, Spec},
};

use super::outage;

/// The other nodes whose roles and taints admit the pods of `name`. A node counts once its kubelet has reported.
pub(crate) fn destinations<'a>(
    spec: &'a Spec,
    observed: &'a Observed,
    name: &'a NodeName,
) -> impl Iterator<Item = (&'a NodeName, &'a NodeSeen)> {
    let admits = move |own: &Node, other: &Node| {
        let is_tolerated = |taint: &String| taint.ends_with(":PreferNoSchedule") || own.taints.contains(taint);
        (spec.runs_applications(other) || !spec.runs_applications(own)) && other.taints.iter().all(is_tolerated)
    };
    let own = table(spec, name);
    let others =
        spec.nodes.iter().filter(move |(other, node)| *other != name && own.is_some_and(|own| admits(own, node)));
    let seen = others.filter_map(|(other, _)| Some((other, observed.api.known()?.nodes.get(other.as_str())?)));
    seen.filter(|(_, seen)| !seen.kubelet_version.is_empty())
}

/// Decides whether `node` may be drained while the nodes in `leaving` are. Returns the consent that allows it, if one is needed.
/// A cluster that has no second node for these pods needs none, because it could never be upgraded without it.
///
/// # Errors
/// Returns the condition to wait for.
#[doc(hidden)]
pub fn permit_drain(
    spec: &Spec,
    observed: &Observed,
    node: &NodeName,
    leaving: &[&NodeName],
) -> Result<Option<String>, String> {
    let takes_pods =
        |(other, seen): (&NodeName, &NodeSeen)| seen.ready && !seen.unschedulable && !leaving.contains(&other);
    let mut others = destinations(spec, observed, node).peekable();
    if others.peek().is_none() || others.any(takes_pods) { Ok(None) } else { permit_last_drain(spec, observed, node) }
}

/// Decides like [`permit_drain`] for a node whose pods have no other node.
pub(crate) fn permit_last_drain(spec: &Spec, observed: &Observed, node: &NodeName) -> Result<Option<String>, String> {
    let seen = observed.api.known().and_then(|api| api.nodes.get(node.as_str()));
    // A drain that FMP has begun is finished.
    let serves = seen.is_some_and(|seen| seen.ready && !seen.labels.contains_key(CORDONED));
    if !serves || !table(spec, node).is_some_and(|node| spec.runs_applications(node)) {
        return Ok(None);
    }
    outage(spec, node, "another node is Ready and not cordoned, and can take its pods").map(Some)
}

fn table<'a>(spec: &'a Spec, node: &NodeName) -> Option<&'a Node> {
    spec.nodes.get(node).or_else(|| spec.retired.get(node))
}
