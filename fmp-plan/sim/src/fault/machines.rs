//! Draws faults of hypervisors and BMCs, and mistakes in `cluster.toml` that could give a node a second machine.

use fmp_core::{
    NodeName,
    resource::MachinePlace,
    spec::{HypervisorApi, Node, Spec},
};

use super::{Blow, Fault, FileEdit, Swarm};
use crate::{World, random::Stream, world::BmcFault};

/// The largest number of faults of hypervisors and BMCs in a run, besides the first one.
const MAX_FAULTS: u64 = 4;

/// The longest time for which such a fault lasts, in milliseconds.
const LONGEST_MS: u64 = 120_000;

impl Swarm {
    /// Adds faults of the cluster's hypervisors or BMCs, if it has any. One of them is always silent for a while, in half of all
    /// runs from the first observation on.
    #[must_use]
    pub(crate) fn with_faults_of_machines(mut self, seed: u64, spec: &Spec, window_ms: u64) -> Self {
        let mut stream = Stream::new(seed, "machines");
        let nodes: Vec<_> = spec.everyone().filter(|(_, node)| node.vm.is_some() || node.bmc.is_some()).collect();
        for at in 0..=stream.below(MAX_FAULTS + 1) {
            let Some((name, node)) = stream.pick(&nodes).copied() else { return self };
            let kind = if at == 0 { 0 } else { stream.below(6) };
            let fault = drawn_fault(&mut stream, kind, name, node);
            let at_ms = if stream.chance(500) { 0 } else { stream.below(window_ms) };
            self.blows.push(Blow { at_ms, lasts_ms: stream.between(5_000, LONGEST_MS), fault });
        }
        self.blows.sort_by_key(|blow| blow.at_ms);
        self
    }

    /// Adds a mistake in `cluster.toml`: one of the nodes in `joined` gets another name or place, or a hypervisor without power is
    /// taken out of the file and its nodes get another one.
    #[must_use]
    pub(crate) fn with_moved_machine(mut self, seed: u64, spec: &Spec, joined: &[&NodeName], window_ms: u64) -> Self {
        let mut stream = Stream::new(seed, "moves");
        let place_of = |name: &NodeName| Some(&spec.nodes.get(name)?.vm.as_ref()?.place);
        let Some((name, place)) = stream.pick(joined).and_then(|name| Some((*name, place_of(name)?))) else {
            return self;
        };
        let Some(other) = spec.nodes.keys().filter_map(place_of).find(|other| other.host != place.host) else {
            return self;
        };
        let set = |table: String, key: &str, value: String| Fault::File(FileEdit::Set(table, key.to_owned(), value));
        let moved = |name: &NodeName| set(format!("nodes.{name}"), "vm.host", format!("'{}'", other.host));
        let faults = match (stream.below(3), spec.hypervisors.as_ref().map(|hypervisors| &hypervisors.api)) {
            (0, _) => vec![Fault::File(FileEdit::Rename(name.clone())), Fault::HypervisorSilent(place.host.clone())],
            (1, Some(HypervisorApi::Libvirt(libvirt))) => {
                let rest: Vec<&String> = libvirt.hosts.iter().filter(|host| **host != place.host).collect();
                let guests = spec.nodes.keys().filter(|name| place_of(name) == Some(place));
                let forgotten = set("environment".to_owned(), "hosts", format!("{rest:?}"));
                guests.map(moved).chain([forgotten, Fault::HypervisorDown(place.host.clone())]).collect()
            }
            (1, _) => {
                let id = set(format!("nodes.{name}"), "vm.id", "999".to_owned());
                vec![id, Fault::BlindToken, Fault::PowerCut(name.clone())]
            }
            _ => vec![moved(name), Fault::HypervisorDown(place.host.clone())],
        };
        let (at_ms, lasts_ms) = (stream.below(window_ms), stream.between(60_000, LONGEST_MS));
        self.blows.extend(faults.into_iter().map(|fault| Blow { at_ms, lasts_ms, fault }));
        self.blows.sort_by_key(|blow| blow.at_ms);
        self
    }
}

/// The fault with the number `kind` that concerns this node. The number 0 is silence.
fn drawn_fault(stream: &mut Stream, kind: u64, name: &NodeName, node: &Node) -> Fault {
    let Some(MachinePlace { host, id, .. }) = node.vm.as_ref().map(|vm| vm.place.clone()) else {
        return Fault::Bmc(name.clone(), if kind.is_multiple_of(2) { BmcFault::Silent } else { BmcFault::OtherServer });
    };
    match kind {
        1 => Fault::HypervisorDown(host),
        2 => Fault::StorageFull(host),
        3 if id.is_some() => Fault::BlindToken,
        4 | 5 => {
            let stages = stream.between(1, World::PROVISIONING_STAGES.into());
            Fault::ProvisioningFails(name.clone(), u32::try_from(stages).unwrap_or(1))
        }
        _ => Fault::HypervisorSilent(host),
    }
}
