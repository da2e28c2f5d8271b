//! Limits how many nodes may be away at the same time, including nodes that are away already.
//!
//! Without this limit, a bad configuration would take one more node away with each plan. Within a run, a node that
//! failed never gives its slot back, but the next plan has new slots.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{Api, Fact, NodeSeen, Observed},
    paths::unit::{APISERVER, ETCD, SHARE},
    resource::{CORDONED, Capability, DRAINED},
    spec::Spec,
};

use super::verdict::{Ground, Unseen};
use crate::action::{Action, Evict};

/// The number of nodes that may be away at the same time. The default is a tenth of the work nodes, but at least one.
pub(crate) fn max_unavailable(spec: &Spec) -> usize {
    spec.maintenance.max_unavailable.map_or_else(|| (spec.workers().count() / 10).max(1), usize::from)
}

/// Which pods FMP may evict from `node`.
pub fn evictable(spec: &Spec, node: &NodeName) -> Evict {
    if eviction_consent(spec, node).is_some() { Evict::All } else { Evict::Replaceable }
}

/// The consent in `spec` to lose pods that no controller creates again, and the data that pods keep on `node`.
fn eviction_consent<'a>(spec: &'a Spec, node: &NodeName) -> Option<&'a String> {
    spec.consents.get(&format!("evict {node}")).or_else(|| spec.consents.get("evict *"))
}

/// The consent that `action` uses if it drains a node of all pods. Without this consent the drain would evict fewer
/// pods.
pub(crate) fn eviction_agreed(spec: &Spec, action: &Action) -> Option<String> {
    let Action::DrainNode { node, evict: Evict::All } = action else { return None };
    eviction_consent(spec, node).cloned()
}

/// Whether systemd has tried to start `unit` on `node`, without success so far.
pub(crate) fn has_not_started(observed: &Observed, node: &NodeName, unit: &str) -> bool {
    let seen = observed.host(node).and_then(|host| host.units.get(unit)?.known());
    seen.is_some_and(|seen| matches!(seen.active.as_str(), "activating" | "failed"))
}

/// Whether `unit` can't start on `node` and no other rule counts that: the Node stays Ready without it. The same restart would
/// then hurt one more node with each run.
pub(crate) fn fails_unnoticed(observed: &Observed, node: &NodeName, unit: &str) -> bool {
    has_not_started(observed, node, unit)
        && ![APISERVER, ETCD].contains(&unit)
        && match &observed.api {
            // No Node depends on the share. One that is not Ready has another cause, and that may end at any time.
            Fact::Known(api) => api.nodes.get(node.as_str()).is_some_and(|seen| seen.ready || unit == SHARE),
            Fact::Unknown(_) => true,
            Fact::Absent => false,
        }
}

/// The nodes that are away now.
#[derive(Debug)]
pub(crate) struct Nodes<'a> {
    api: &'a Fact<Api>,
    away: BTreeSet<&'a NodeName>,
    /// Ready nodes that FMP has cordoned but not drained. How many of their pods have left is not known.
    emptying: BTreeSet<&'a NodeName>,
    max_away: usize,
}

impl<'a> Nodes<'a> {
    pub(crate) fn new(spec: &'a Spec, observed: &'a Observed) -> Self {
        let api = &observed.api;
        let among = |is: fn(&Api, &NodeName) -> bool| {
            spec.nodes.keys().filter(|node| api.known().is_some_and(|api| is(api, node))).collect()
        };
        Self { api, away: among(is_away), emptying: among(is_emptying), max_away: max_unavailable(spec) }
    }

    /// Counts the nodes for a step that takes some of them away. A node that is known not to be Ready may always be
    /// changed, since the change may repair it. Returns `None` if there is no API yet.
    pub(super) fn ground(&self, disrupts: &BTreeSet<Capability>) -> Option<Ground> {
        let api = match self.api {
            Fact::Known(api) => api,
            Fact::Absent => return None,
            Fact::Unknown(why) => return Some(Ground::Unseen { what: Unseen::Nodes, why: why.clone() }),
        };
        let taken: BTreeSet<&NodeName> = disrupts.iter().filter_map(pods_of).collect();
        // If FMP has begun to drain all of these nodes, their steps may continue. Otherwise two such nodes would wait for each
        // other forever.
        let all_are_emptying = taken.iter().all(|node| self.emptying.contains(node) || is_missing_or_empty(api, node));
        let emptying = self.emptying.iter().filter(|_| !all_are_emptying);
        let away: Vec<&NodeName> =
            self.away.iter().chain(emptying).copied().filter(|node| !taken.contains(node)).collect();
        let is_ready = |node: &NodeName| api.nodes.get(node.as_str()).is_some_and(|seen| seen.ready);
        Some(Ground::Nodes {
            taken: taken.len(),
            ready: taken.iter().filter(|node| !is_missing_or_empty(api, node)).count(),
            away: away.len(),
            // A Ready node counts as away only if FMP has cordoned it.
            cordoned: away.iter().filter(|node| is_ready(node)).count(),
            first: away.first().copied().cloned(),
            most: self.max_away,
        })
    }
}

fn pods_of(capability: &Capability) -> Option<&NodeName> {
    match capability {
        Capability::Pods(node) => Some(node),
        Capability::Voter(_)
        | Capability::Apiserver(_)
        | Capability::ControllerManager(_)
        | Capability::Scheduler(_)
        | Capability::Membership(_) => None,
    }
}

/// Whether `node` is not Ready, or was drained by FMP. A node whose kubelet has never reported does not count, since no
/// pod ever ran there.
fn is_away(api: &Api, node: &NodeName) -> bool {
    api.nodes.get(node.as_str()).is_some_and(|seen| is_empty(seen) && !seen.kubelet_version.is_empty())
}

/// Whether the cluster loses nothing if `node` stops.
fn is_missing_or_empty(api: &Api, node: &NodeName) -> bool {
    api.nodes.get(node.as_str()).is_none_or(is_empty)
}

/// Whether no pod on the node serves any client. A node that a person cordoned may still be full of pods. So may a node
/// that FMP cordoned and has not drained.
fn is_empty(seen: &NodeSeen) -> bool {
    !seen.ready || seen.unschedulable && seen.labels.get(CORDONED).is_some_and(|value| value == DRAINED)
}

/// Whether FMP keeps new pods away from `node` while old pods there may still serve clients.
fn is_emptying(api: &Api, node: &NodeName) -> bool {
    let begun = |seen: &NodeSeen| seen.unschedulable && seen.labels.contains_key(CORDONED) && !is_empty(seen);
    api.nodes.get(node.as_str()).is_some_and(begun)
}

#[cfg(test)]
mod tests {
    use fmp_core::resource::EMPTYING;

    use super::*;
    use crate::testing::{Lab, node};

    fn lab_with_unready_nodes(works: u16, away: &[&str]) -> Lab {
        let mut lab = Lab::settled(3, works);
        away.iter().for_each(|name| lab.api().nodes.get_mut(*name).unwrap().ready = false);
        lab
    }

    fn reason_to_wait(lab: &Lab, taken: &[&str]) -> Option<String> {
        let taken = taken.iter().map(|name| Capability::Pods(node(name))).collect();
        let ground = Nodes::new(&lab.spec, &lab.seen).ground(&taken).unwrap();
        (!ground.holds()).then(|| ground.to_string())
    }

    #[test]
    fn one_node_may_be_taken_away_while_all_are_ready() {
        assert_eq!(reason_to_wait(&lab_with_unready_nodes(4, &[]), &["work-1"]), None);
        assert_eq!(max_unavailable(&lab_with_unready_nodes(4, &[]).spec), 1);
    }

    #[test]
    fn a_node_that_is_away_uses_the_slot_up() {
        let why = reason_to_wait(&lab_with_unready_nodes(4, &["work-2"]), &["work-1"]).unwrap();
        assert_eq!(why, "at most 1 node is away at once; work-2 is not Ready");
    }

    #[test]
    fn a_tenth_of_the_work_nodes_may_be_away() {
        assert_eq!(reason_to_wait(&lab_with_unready_nodes(20, &["work-2"]), &["work-1"]), None);
        assert!(reason_to_wait(&lab_with_unready_nodes(20, &["work-2", "work-3"]), &["work-1"]).is_some());
        assert!(reason_to_wait(&lab_with_unready_nodes(20, &["work-2"]), &["work-1", "work-4"]).is_some());
    }

    #[test]
    fn one_consent_allows_the_eviction_of_all_pods_on_all_nodes() {
        let mut lab = Lab::settled_at("1.28.15", 3, 2);
        lab.want("1.29.15");
        lab.agree("evict *");
        let plan = lab.plan();
        let drains =
            plan.steps.iter().filter(|step| matches!(step.action, Action::DrainNode { evict: Evict::All, .. }));
        assert_eq!((drains.count(), Vec::from_iter(&plan.consents)), (5, vec![&"evict *".to_owned()]));
    }

    #[test]
    fn a_node_that_is_not_ready_may_always_be_repaired() {
        assert_eq!(reason_to_wait(&lab_with_unready_nodes(4, &["work-1", "work-2"]), &["work-1"]), None);
    }

    #[test]
    fn a_node_that_fmp_drained_counts_as_away_until_it_is_uncordoned() {
        let mut lab = lab_with_unready_nodes(4, &["work-3"]);
        cordon_by_fmp(&mut lab, "work-2", DRAINED);
        let why = reason_to_wait(&lab, &["work-1"]).unwrap();
        assert_eq!(why, "at most 1 node is away at once; work-2 and 1 more are not Ready or cordoned by fmp");
        assert_eq!(reason_to_wait(&lab, &["work-2"]), None, "what it was emptied for goes on");
        lab.api().nodes.get_mut("work-2").unwrap().unschedulable = false;
        assert!(reason_to_wait(&lab, &["work-2"]).is_some(), "somebody let pods come again");
        let mut lab = lab_with_unready_nodes(4, &[]);
        lab.api().nodes.get_mut("work-2").unwrap().unschedulable = true;
        assert_eq!(reason_to_wait(&lab, &["work-1"]), None, "a person's cordon leaves its pods");
    }

    /// Makes the Node `name` look cordoned by FMP, with `value` in FMP's label.
    fn cordon_by_fmp(lab: &mut Lab, name: &str, value: &str) {
        let seen = lab.api().nodes.get_mut(name).unwrap();
        seen.unschedulable = true;
        seen.labels.insert(CORDONED.to_owned(), value.to_owned());
    }

    #[test]
    fn a_node_that_was_cordoned_but_not_drained_still_counts_as_serving() {
        let mut lab = lab_with_unready_nodes(4, &["work-2"]);
        cordon_by_fmp(&mut lab, "work-1", EMPTYING);
        let why = reason_to_wait(&lab, &["work-1"]).unwrap();
        assert_eq!(why, "at most 1 node is away at once; work-2 is not Ready");
    }

    #[test]
    fn a_node_that_fmp_is_emptying_continues_before_another_node_begins() {
        let mut lab = lab_with_unready_nodes(4, &[]);
        cordon_by_fmp(&mut lab, "work-1", EMPTYING);
        assert_eq!(reason_to_wait(&lab, &["work-1"]), None);
        let why = reason_to_wait(&lab, &["work-2"]).unwrap();
        assert_eq!(why, "at most 1 node is away at once; work-1 is cordoned by fmp", "some of its pods may have left");
        cordon_by_fmp(&mut lab, "work-2", EMPTYING);
        assert_eq!(reason_to_wait(&lab, &["work-1"]), None, "neither waits for the other");
    }

    #[test]
    fn a_node_whose_kubelet_never_reported_does_not_count_as_away() {
        let mut lab = lab_with_unready_nodes(4, &["work-2"]);
        lab.api().nodes.get_mut("work-2").unwrap().kubelet_version.clear();
        assert_eq!(reason_to_wait(&lab, &["work-1"]), None);
    }
}
