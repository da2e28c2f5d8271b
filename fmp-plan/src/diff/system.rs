//! Plans updates of the operating system and reboots.
//!
//! Both need a drained node. They share the drain of an upgrade. Without one, they wait until nothing else is left to do: a boot starts
//! all units with the files that are on the host.

#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    graph::Handle,
    observed::Host,
    os,
    paths::{
        UPDATES, key,
        unit::{APISERVER, ETCD, KUBELET, REGISTRY},
    },
    resource::ResourceId,
    updates::Pending,
};

use super::{Delta, Extra, Pods, Sides, Task, Work, member_facts};
use crate::{
    action::{Action, PackagesFrom},
    fact::FactKey,
    plan::{Note, Reason, Verb},
    safety,
    updates::{self, SYSTEM},
};

/// The units by which a reboot names what it interrupts. The kubelet stands for all units of its node.
const INTERRUPTED_UNITS: [&str; 4] = [ETCD, APISERVER, KUBELET, REGISTRY];

/// What the other changes of a plan do with a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
enum Others {
    #[default]
    Nothing,
    /// They only uncordon the node, which an earlier run has cordoned.
    Uncordon,
    /// They change something without a drain.
    Change,
    /// They drain the node and uncordon it.
    Drain,
}

/// Returns the updates and reboots, and a note if some are left to a later plan. `changing` and `extras` are all other changes.
pub(crate) fn updates_and_reboots(
    sides: Sides<'_>,
    nodes: &safety::Nodes<'_>,
    (deltas, changing, extras): (&[Delta], &[Handle], &[Extra]),
) -> (Vec<Extra>, Option<Note>) {
    if !sides.spec.maintenance.reboots {
        return (Vec::new(), None);
    }
    let others = other_changes(sides, deltas, changing);
    let is_idle = !sides.release.has_later_hops
        && others.values().all(|others| *others == Others::Uncordon)
        && extras.iter().all(|extra| extra.delta.work().is_none());
    let unsettled = unsettled_resources(sides, deltas, changing);
    let (mut planned, mut later) = (Vec::new(), 0);
    for (node, (pending, from)) in updates::pending(sides.spec, sides.desired, sides.observed) {
        let others = others.get(&Some(node)).copied().unwrap_or_default();
        let host = sides.observed.host(node);
        let Some(work) = host.and_then(|host| work(sides, (node, host), &pending, from, others).transpose()) else {
            continue;
        };
        let mut delta = match (unsettled.get(node), &sides.spec.maintenance.window) {
            (Some(resource), _) => Delta::blocked(format!("{resource} is settled")),
            (_, Some(window)) if !window.is_open(sides.observed.now) && !is_unfinished(sides, node) => {
                Delta::blocked(format!("the maintenance window opens: {window}"))
            }
            _ => Delta::from(work.map(Some)),
        };
        delta.block_if_unsafe(sides, nodes);
        // A host decides by itself when it needs a reboot, so even the only node for pods needs the consent.
        if others != Others::Drain && safety::destinations(sides.spec, sides.observed, node).next().is_none() {
            delta.require(safety::permit_last_drain(sides.spec, sides.observed, node));
        }
        let shares_drain = delta.work().is_some() && matches!(others, Others::Uncordon | Others::Drain);
        if is_idle || shares_drain {
            planned.push(Extra::new(Some(node), SYSTEM, delta));
        } else {
            later += 1;
        }
    }
    let what = format!("a later plan updates or reboots {later} of the hosts");
    (planned, (later > 0).then(|| Note { about: SYSTEM.to_owned(), what }))
}

/// Whether an earlier run has drained a node that still needs its reboot. An update asks for the reboot before it changes a package.
pub(super) fn is_unfinished(sides: Sides<'_>, node: &NodeName) -> bool {
    sides.spec.maintenance.reboots
        && updates::is_drained(sides.observed, node)
        && sides.observed.host(node).is_some_and(|host| Pending::of(host).reboot)
}

/// What the resources in `changing` do with each node. Those of the cluster belong to no node.
fn other_changes<'a>(
    sides: Sides<'a>,
    deltas: &[Delta],
    changing: &[Handle],
) -> BTreeMap<Option<&'a NodeName>, Others> {
    let mut all = BTreeMap::new();
    for handle in changing {
        let change = match deltas[handle.index()].work().map(|work| &work.task) {
            Some(Task::Unit { pods: Pods::Leave(_), .. }) => Others::Drain,
            Some(Task::Chain(links)) if matches!(links[..], [(_, Action::UncordonNode { .. })]) => Others::Uncordon,
            _ => Others::Change,
        };
        let of_node: &mut Others = all.entry(sides.desired.id(*handle).scope.node()).or_default();
        *of_node = change.max(*of_node);
    }
    all
}

/// For each node, a resource that differs and that this plan does not change.
fn unsettled_resources<'a>(
    sides: Sides<'a>,
    deltas: &[Delta],
    changing: &[Handle],
) -> BTreeMap<&'a NodeName, &'a ResourceId> {
    let is_left = |handle: Handle| deltas[handle.index()] != Delta::InSync && changing.binary_search(&handle).is_err();
    let left = sides.desired.iter().filter(|(handle, ..)| is_left(*handle));
    left.filter_map(|(_, id, _)| Some((id.scope.node()?, id))).collect()
}

/// The work on one host, if `cluster.toml` wants any. The error is the condition that it waits for.
fn work(
    sides: Sides<'_>,
    (node, host): (&NodeName, &Host),
    pending: &Pending,
    from: PackagesFrom,
    others: Others,
) -> Result<Option<Work>, String> {
    let (mut links, mut why) = (Vec::new(), Vec::new());
    let mut facts =
        vec![FactKey::Host { node: node.clone() }, FactKey::File { node: node.clone(), path: UPDATES.into() }];
    if sides.spec.maintenance.security_updates && !pending.updates.is_empty() {
        let (system, _) = os::of_host(&host.facts).ok_or_else(|| format!("{node} has a system that FMP knows"))?;
        why.extend(pending.updates.iter().map(|(package, version)| Reason::PackageUpdate {
            package: package.to_string(),
            version: version.to_string(),
        }));
        let files = from.files().iter();
        facts.extend(files.map(|file| FactKey::Package { node: node.clone(), package: file.package.clone() }));
        links.push((
            "update",
            Action::UpdatePackages { manager: system.manager, versions: pending.updates.clone(), from },
        ));
    }
    why.extend(pending.reboot.then_some(Reason::RebootRequired));
    if why.is_empty() {
        let Some(unknown) = pending.unknown.as_ref().filter(|_| sides.spec.maintenance.security_updates) else {
            return Ok(None);
        };
        return Err(format!("its package manager works there, and `fmp plan --deep` has asked it again: {unknown}"));
    }
    let has = |unit: &&str| sides.desired.find(&ResourceId::node(node, key::unit(unit))).is_some();
    links.push((
        "reboot",
        Action::Reboot { units: INTERRUPTED_UNITS.into_iter().filter(has).map(Into::into).collect() },
    ));
    if has(&KUBELET) && others != Others::Drain {
        let drain = Action::DrainNode { node: node.clone(), evict: safety::evictable(sides.spec, node) };
        links.splice(0..0, [("cordon", Action::CordonNode { node: node.clone() }), ("drain", drain)]);
        links.extend((others != Others::Uncordon).then(|| ("uncordon", Action::UncordonNode { node: node.clone() })));
    }
    facts.extend(member_facts(sides.observed));
    let disrupts: BTreeSet<_> = links.iter().flat_map(|(_, action)| safety::disrupted(node, action)).collect();
    Ok(Some(Work::new(Verb::Restart, Task::Chain(links), facts).with_reasons(why).with_disruptions(disrupts)))
}
