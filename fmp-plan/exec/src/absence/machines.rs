//! Decides whether it is proven that a machine is off or absent.
//!
//! The planner removes the etcd member of such a machine, and creates a new machine for an absent one. So the word of a
//! hypervisor or BMC counts only if nothing contradicts it. Every other machine counts as running.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    observed::{EtcdMember, Fact, Machine, MachineOrigin, Observation},
};

use crate::Questions;

/// What is proven about a machine.
enum Proof {
    Absent,
    Off,
    On,
    /// The machine may run, for this reason.
    Doubt(String),
}

/// Completes an observation whose details have facts about single machines, after the answers of all providers were merged and
/// before [`infer`](super::infer).
///
/// The host of a machine that is absent or unfinished becomes absent. An absence without proof becomes unknown, and a host that
/// does not answer gets the reason why its machine is in doubt.
pub fn weigh(observation: &mut Observation, ask: &Questions) {
    if observation.details.machines.is_empty() {
        return;
    }
    let nodes: BTreeSet<NodeName> = observation.details.machines.keys().chain(ask.hosts.keys()).cloned().collect();
    let mut machines = BTreeMap::new();
    for node in nodes {
        let proof = proof(observation, &node);
        let Observation { observed, details, .. } = &mut *observation;
        match &proof {
            Proof::Absent => {
                observed.other_keys.remove(&node);
                observed.hosts.extend(ask.hosts.contains_key(&node).then_some((node, Fact::Absent)));
                continue;
            }
            Proof::Doubt(why) => {
                if let Some(fact @ Fact::Absent) = details.machines.get_mut(&node) {
                    *fact = Fact::Unknown(why.clone());
                }
                if let Some(Fact::Unknown(silence)) = observed.hosts.get_mut(&node)
                    && !silence.contains(why)
                {
                    *silence = format!("{silence}; {why}");
                }
            }
            Proof::Off | Proof::On => {}
        }
        machines.insert(node, Machine { running: !matches!(proof, Proof::Off), kind: None });
    }
    observation.observed.machines = Fact::Known(machines);
}

fn proof(observation: &Observation, node: &NodeName) -> Proof {
    let (details, host) = (&observation.details, observation.host(node));
    let machine = match details.machines.get(node) {
        Some(Fact::Known(machine)) => machine,
        Some(Fact::Absent) => return doubt_about_absence(observation, node).map_or(Proof::Absent, Proof::Doubt),
        Some(Fact::Unknown(why)) => return Proof::Doubt(why.clone()),
        None => return Proof::On,
    };
    match machine.origin {
        MachineOrigin::Unfinished if host.is_none_or(|host| matches!(host.cluster_id, Fact::Absent)) => Proof::Absent,
        MachineOrigin::Provisioned | MachineOrigin::Server if host.is_some() => Proof::On,
        MachineOrigin::Provisioned if machine.running => Proof::On,
        MachineOrigin::Provisioned => {
            match details.hypervisor_that_may_run(node).zip(sign_of_life(observation, node)) {
                Some((silent, sign)) => Proof::Doubt(format!("its machine may run on {silent}, since {sign}")),
                None => Proof::Off,
            }
        }
        MachineOrigin::Server => match (details.identity_of_server(node), machine.running) {
            (Ok(()), true) => Proof::On,
            (Ok(()), false) => Proof::Off,
            (Err(why), true) => Proof::Doubt(why),
            (Err(why), false) => Proof::Doubt(format!("its BMC says off, but {why}")),
        },
        MachineOrigin::Unfinished => Proof::On,
        _ => {
            let place = machine.place.as_ref().map(|place| format!(" on {place}")).unwrap_or_default();
            Proof::Doubt(format!("a machine{place} has its name or id, and FMP did not make it for this node"))
        }
    }
}

fn member_of<'a>(observation: &'a Observation, node: &NodeName) -> Option<&'a EtcdMember> {
    observation.etcd.known()?.members.values().find(|member| member.name == node.as_str())
}

/// Returns what shows that the machine of a node runs.
fn sign_of_life(observation: &Observation, node: &NodeName) -> Option<&'static str> {
    let object = observation.api.known().and_then(|api| api.nodes.get(node.as_str()));
    let member = member_of(observation, node);
    let signs = [
        (
            observation.host(node).is_some() || observation.other_keys.contains_key(node),
            "a host answers at its address",
        ),
        (member.is_some_and(|member| member.healthy == Fact::Known(true)), "its member of etcd answers"),
        (object.is_some_and(|object| object.ready), "its Node is Ready"),
    ];
    signs.into_iter().find_map(|(is_shown, sign)| is_shown.then_some(sign))
}

/// Returns why a machine that no hypervisor has reported may still exist.
fn doubt_about_absence(observation: &Observation, node: &NodeName) -> Option<String> {
    if let Some(sign) = sign_of_life(observation, node) {
        return Some(format!("no hypervisor shows its machine, but {sign}"));
    }
    let object = observation.api.known().and_then(|api| api.nodes.get(node.as_str()));
    let member = member_of(observation, node);
    // A machine may have migrated to the silent hypervisor. So only a node that has never joined is known to have none.
    let (silent, why) = observation.details.silent_hypervisors.first_key_value()?;
    let can_tell = observation.etcd.known().is_some() && observation.api.known().is_some();
    let is_new = can_tell && member.is_none() && object.is_none_or(|object| object.kubelet_version.is_empty());
    (!is_new).then(|| format!("its machine may be on {silent}, which does not answer: {why}"))
}
