//! Changes that faults make to a world, and how they end. Changes that people make are in [`hooks`](super::hooks).

use std::collections::BTreeSet;

use fmp_core::{NodeName, role::paths::unit::KUBELET};

use super::{
    Guards, World,
    etcd::ETCD,
    files::{Content, File},
    host::{Host, Power},
    machine,
};

/// A machine that another machine currently replaces at its address.
#[derive(Debug)]
pub(crate) struct ReplacedMachine(Host);

/// The units that run only on mains.
const CONTROL_PLANE_UNITS: [&str; 4] =
    ["etcd.service", "kube-apiserver.service", "kube-controller-manager.service", "kube-scheduler.service"];

impl World {
    /// Replaces the guards of the world. A test can switch one off to check that an invariant finds the damage.
    pub const fn guard(&mut self, guards: Guards) {
        self.guards = guards;
    }

    /// The units that run on a host, sorted by name.
    pub(crate) fn running_units(&self, node: &NodeName) -> Vec<String> {
        let host = self.hosts.get(node).filter(|host| host.power.is_on());
        let units = host.into_iter().flat_map(|host| &host.units);
        units.filter(|(_, unit)| unit.running.is_some()).map(|(name, _)| name.clone()).collect()
    }

    /// The paths of a host's text files that FMP created, sorted.
    pub(crate) fn files_of_fmp(&self, node: &NodeName) -> Vec<String> {
        let Some(host) = self.hosts.get(node) else { return Vec::new() };
        let noted = host.ledger.keys().filter_map(|key| key.strip_prefix("file"));
        noted
            .filter(|path| host.files.get(*path).is_some_and(|file| file.text().is_some()))
            .map(str::to_owned)
            .collect()
    }

    /// Ends a unit's process as a crash does.
    pub(crate) fn crash(&mut self, node: &NodeName, unit: &str) {
        let name = unit.to_owned();
        self.change(node, |host| {
            host.end(unit);
            host.crashed.insert(name);
        });
    }

    /// Restarts the crashed units of a host, as systemd does because of `Restart=always`.
    pub(crate) fn start_crashed(&mut self, node: &NodeName) {
        let crashed = self.hosts.get_mut(node).map(|host| std::mem::take(&mut host.crashed)).unwrap_or_default();
        crashed.iter().for_each(|unit| self.start_if_down(node, unit));
    }

    fn start_if_down(&mut self, node: &NodeName, unit: &str) {
        let permits = self.guards.permits;
        self.change(node, |host| {
            if host.power.is_on() && host.units.contains_key(unit) && !host.runs(unit) {
                host.start_with_conditions(unit, permits);
            }
        });
    }

    /// Sets whether the computer that runs FMP can connect to a host.
    pub fn set_reachable(&mut self, node: &NodeName, reachable: bool) {
        self.change(node, |host| host.reachable = reachable);
    }

    /// Moves a host to a part of the network. Hosts reach each other only within the same part.
    pub(crate) fn set_network_part(&mut self, node: &NodeName, part: u8) {
        self.change(node, |host| host.part = part);
    }

    /// Sets whether a host's disk is full.
    pub fn set_full(&mut self, node: &NodeName, full: bool) {
        self.change(node, |host| host.full = full);
    }

    /// Sets the difference between a host's clock and the true time, in seconds.
    pub fn set_clock_off(&mut self, node: &NodeName, seconds: i64) {
        self.change(node, |host| host.clock_off_s = seconds);
    }

    /// Switches a host on if it is off.
    pub(crate) fn boot_if_off(&mut self, node: &NodeName) {
        let permits = self.guards.permits;
        self.change(node, |host| {
            if host.power == Power::Off {
                host.power = Power::On;
                host.boot_with(permits);
            }
        });
    }

    /// Destroys the data of a host's etcd member. The etcd process ends, and systemd restarts it.
    pub(crate) fn wipe_and_restart(&mut self, node: &NodeName) {
        let ran = self.hosts.get(node).is_some_and(|host| host.runs(ETCD));
        self.wipe_etcd(node);
        if ran {
            self.start_if_down(node, ETCD);
        }
    }

    /// Replaces a node's machine by a machine of another owner that answers at the same address. Returns the replaced machine.
    pub(crate) fn replace_by_foreign_machine(&mut self, node: &NodeName) -> Option<ReplacedMachine> {
        if self.lacks_vm(node) {
            return None;
        }
        let serial = self.next_serial();
        let host = self.hosts.get_mut(node)?;
        let address = *host.facts.addresses.first()?;
        let mut stranger = Host::bare(node, address, host.main, &machine(), serial, true);
        stranger.strange = true;
        stranger.put("/var/lib/fmp/cluster-id", File::new(Content::Text("somebodyelses\n".into()), 0o644, serial));
        let mut aside = std::mem::replace(host, stranger);
        aside.lose_power();
        // Later faults at this address affect the other owner's machine, so the old machine keeps no faults.
        (aside.reachable, aside.part, aside.full, aside.clock_off_s) = (true, 0, false, 0);
        self.settle();
        Some(ReplacedMachine(aside))
    }

    /// Gives the machine of a node that has left to another owner, who installs a cluster with kubeadm on it. Everything that FMP has left
    /// there stays, and the new kubelet has a unit with the name of FMP's own.
    pub fn reuse_machine(&mut self, node: &NodeName) {
        let manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml";
        self.change(node, |host| {
            host.strange = true;
            host.installer = Some(("kubeadm".to_owned(), manifest.to_owned()));
            host.units.entry(KUBELET.to_owned()).or_default().enabled = true;
        });
    }

    /// Puts the original machine of a node back and boots it.
    pub(crate) fn restore_machine(&mut self, node: &NodeName, aside: ReplacedMachine) {
        self.hosts.insert(node.clone(), aside.0);
        self.boot_if_off(node);
    }

    /// Stops the whole cluster. Machines that their environment can switch on lose their power. On other machines the units of
    /// the control plane stop.
    pub(crate) fn stop_everything(&mut self) {
        let nodes: Vec<NodeName> = self.hosts.keys().cloned().collect();
        for node in nodes {
            if self.environment.makes_machines() {
                self.power_off(&node);
            } else {
                CONTROL_PLANE_UNITS.into_iter().for_each(|unit| self.stop(&node, unit));
            }
        }
    }

    /// Replaces a node's machine by a new running machine without anything from FMP. FMP knows its host key.
    pub fn replace_machine(&mut self, node: &NodeName) {
        let Some(host) = self.hosts.get(node) else { return };
        let Some(address) = host.facts.addresses.first().copied() else { return };
        self.add_machine(node, address, host.main);
        self.settle();
    }

    /// Raises an alarm of the etcd member on a host.
    pub fn raise_alarm(&mut self, node: &NodeName, alarm: &str) {
        let id = self.hosts.get(node).and_then(|host| host.etcd_data.as_ref()).map(|data| data.member.clone());
        let members = self.etcd.iter_mut().flat_map(|etcd| etcd.members.values_mut());
        members.filter(|member| Some(&member.id) == id.as_ref()).for_each(|member| {
            member.alarms.insert(alarm.to_owned());
        });
    }

    /// Clears all alarms of etcd, as a person does.
    pub fn end_alarms(&mut self) {
        if let Some(etcd) = &mut self.etcd {
            etcd.orphaned_alarms.clear();
            etcd.members.values_mut().for_each(|member| member.alarms.clear());
        }
        self.settle();
    }

    /// Makes all learners of etcd need `ms` more milliseconds until they have received all data.
    pub(crate) fn delay_learners(&mut self, ms: u64) {
        let clock_ms = self.clock_ms;
        let learners: BTreeSet<&String> = self
            .etcd
            .iter()
            .flat_map(|etcd| etcd.members.values())
            .filter(|member| member.learner)
            .map(|member| &member.id)
            .collect();
        for host in self.hosts.values_mut() {
            if let Some(data) = host.etcd_data.as_mut().filter(|data| learners.contains(&data.member)) {
                data.in_sync_ms = data.in_sync_ms.max(clock_ms) + ms;
            }
        }
    }
}
