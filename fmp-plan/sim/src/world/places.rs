//! The machines of a world: which nodes have one, and how machines are added, replaced and destroyed.

use std::net::Ipv4Addr;

use fmp_core::{
    NodeName,
    observed::HostFacts,
    spec::{Role, Spec},
};

use super::{
    Setup, World,
    disks::Disk,
    host::{Host, Power},
    machine,
};

impl World {
    /// Adds the nodes that were added to `cluster.toml` since the world began. They have no machine yet.
    pub fn make_room(&mut self, setup: &Setup) {
        let others = setup.works.iter().chain(&setup.images).map(|place| (place, false));
        let places = setup.mains.iter().map(|place| (place, true)).chain(others);
        for ((name, address), main) in places {
            if !self.hosts.contains_key(name) {
                self.put_machine(name, *address, main, &setup.machine, false);
            }
        }
        self.add_missing_disks(&setup.disks);
    }

    /// Adds a running machine on which FMP has created nothing yet.
    pub fn add_machine(&mut self, node: &NodeName, address: Ipv4Addr, main: bool) {
        self.put_machine(node, address, main, &machine(), true);
    }

    /// Destroys a machine with all its data.
    pub fn destroy_machine(&mut self, node: &NodeName) {
        let Some(host) = self.hosts.get(node) else { return };
        let Some(address) = host.facts.addresses.first().copied() else { return };
        self.put_machine(node, address, host.main, &machine(), false);
        self.fleet.vms.remove(node);
        self.settle();
    }

    /// Gives a node a new machine instead of its current one. FMP knows the new machine's host key.
    pub(crate) fn put_machine(
        &mut self,
        node: &NodeName,
        address: Ipv4Addr,
        main: bool,
        like: &HostFacts,
        exists: bool,
    ) {
        let serial = self.next_serial();
        let mut host = Host::bare(node, address, main, like, serial, exists);
        host.disks = self.bays.get(node).into_iter().flatten().map(|name| Disk::empty(name, serial)).collect();
        self.hosts.insert(node.clone(), host);
        self.pinned.insert(node.clone(), serial);
    }

    /// Makes the world follow another `cluster.toml`. FMP finds a machine by the address that the file gives to its node. A
    /// node without a machine at its address gets a new machine. Machines that the file does not name continue unchanged.
    pub(crate) fn follow_cluster_file(&mut self, spec: &Spec) {
        let is_named = |node: &NodeName| spec.has_table(node.as_str());
        // An environment that creates machines identifies them by name, not by address.
        let makes_machines = self.environment.makes_machines();
        for (name, node) in spec.everyone() {
            if self.hosts.contains_key(name) {
                continue;
            }
            let stands_there = |(other, host): &(&NodeName, &Host)| {
                !makes_machines && !is_named(other) && host.facts.addresses.first() == Some(&node.address)
            };
            let other = self.hosts.iter().find(stands_there).map(|(other, _)| other.clone());
            match other.and_then(|other| Some((self.hosts.remove(&other)?, self.pinned.remove(&other)?))) {
                Some((host, key)) => {
                    self.hosts.insert(name.clone(), host);
                    self.pinned.insert(name.clone(), key);
                }
                None => self.put_machine(name, node.address, node.role == Role::Main, &machine(), !makes_machines),
            }
        }
        self.follow_machines(spec);
        self.unnamed = self.hosts.keys().filter(|node| !is_named(node)).cloned().collect();
        self.etcd_directory = Some(spec.profile.settings.directories.etcd.clone());
        self.settle();
    }

    /// Whether a node's machine exists, switched on or off.
    pub fn has(&self, node: &NodeName) -> bool {
        self.hosts.get(node).is_some_and(|host| host.power != Power::Absent)
    }
}
