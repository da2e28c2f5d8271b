//! Compares the table `vm` of each node with `[environment]`, the profile and the other nodes, and adds its defaults.

#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, ops::Range};

use toml::Spanned;

use super::{
    HypervisorApi, NodeVm, Spec,
    hypervisors::{RawEnvironment, unused_table},
    nodes::RawNode,
    problem::{Code, Problem, Sink},
    suggest::{self, closest},
    vm::{self, SharedKeys, plain},
};
use crate::{
    NodeName,
    net::Cidr,
    node::Role,
    profile::{Machines, Profile},
    resource::{DATA_DISK_SERIAL, MachinePlace, MachineSizes, Serial},
};

/// What the machines of all nodes are compared with.
pub(super) struct Surroundings<'a> {
    pub(super) sink: &'a Sink,
    pub(super) environment: &'a RawEnvironment,
    pub(super) profile: Option<(&'a Profile, Machines)>,
    pub(super) consents: &'a [Spanned<String>],
}

impl Surroundings<'_> {
    /// Checks the machines of all nodes, and gives each node its machine and the name of its data disk.
    pub(super) fn resolve(&self, nodes: &mut BTreeMap<NodeName, RawNode>, retired: &mut BTreeMap<NodeName, RawNode>) {
        let Some(kind) = self.environment.kind() else { return };
        let mut ids = BTreeMap::new();
        let staying = nodes.iter_mut().map(|(name, node)| (name, node, false));
        for (name, node, is_retired) in staying.chain(retired.iter_mut().map(|(name, node)| (name, node, true))) {
            if !kind.has_hypervisors() {
                node.vm
                    .place
                    .iter()
                    .for_each(|place| self.sink.note(unused_table("vm", place.clone(), kind, vm::KINDS)));
                continue;
            }
            if let Some(id) = &node.vm.keys.id
                && let Some((other, first)) = ids.insert(*id.get_ref(), (name, id.span()))
            {
                let message = format!("{other} and {name} have the same id {}", id.get_ref());
                let problem = Problem::new(Code::BadMachine, message, id.span(), "used again here");
                self.sink.note(problem.with_place(first, "used here").help("give each machine an id of its own"));
            }
            if !is_retired {
                self.check_address(name, node);
            }
            let data_gb = self.add_data_disk(name, node);
            let place = self.place(name, node, is_retired);
            node.vm.resolved = place.zip(self.sizes(node, data_gb)).map(|(place, sizes)| NodeVm { place, sizes });
        }
    }

    fn shared(&self) -> &SharedKeys {
        &self.environment.vm.keys
    }

    fn check_address(&self, name: &NodeName, node: &RawNode) {
        let (Some(own), Some(written)) = (&node.keys.address, &self.shared().gateway) else { return };
        let (address, (gateway, prefix)) = (*own.get_ref(), *written.get_ref());
        let network = Cidr::containing(gateway, prefix);
        let (code, message) = if address == gateway {
            (Code::DuplicateAddress, format!("{name} has the address of the gateway"))
        } else if !network.contains(address) {
            (Code::BadMachine, format!("{name} is not in {network}, the network of the gateway"))
        } else {
            return;
        };
        let problem = Problem::new(code, message, own.span(), "its address").with_place(written.span(), "the gateway");
        self.sink.note(problem.help(format!("give {name} a free address in {network}")));
    }

    /// Adds the data disk to the node's disks, and returns its size.
    fn add_data_disk(&self, name: &NodeName, node: &mut RawNode) -> Option<u32> {
        let disk = DATA_DISK_SERIAL.parse::<Serial>().expect("the serial number is right").disk();
        let shared = self.shared().data_gb.as_ref().filter(|_| node.has_role(Role::Work));
        let size = node.vm.keys.data_gb.as_ref().or(shared)?.clone();
        // Further disks are those that the user attaches to the machine.
        if node.disks.is_empty() {
            node.disks.push(Spanned::new(size.span(), disk));
        } else if node.disks.iter().all(|own| *own.get_ref() != disk) {
            let message = format!("the data disk of {name} is not among its disks");
            let problem = Problem::new(Code::BadMachine, message, size.span(), "makes this disk");
            let help = format!("remove the node's table `storage`, or add `{disk}` to its `disks`");
            self.sink.note(problem.with_place(node.disks[0].span(), "its disks").help(help));
        }
        Some(size.into_inner())
    }

    fn place(&self, name: &NodeName, node: &RawNode, is_retired: bool) -> Option<MachinePlace> {
        let (vm, api) = (&node.vm, self.environment.api.as_ref()?);
        let missing = |key: &str, example: &str| {
            let place: Range<usize> = vm.place.clone().unwrap_or(node.place.clone());
            let problem = Problem::new(Code::BadMachine, format!("{name} has no `vm.{key}`"), place, "it belongs here");
            self.sink.note(problem.help(format!("write, for example, `vm = {{ {example} }}` into the node's table")));
        };
        let libvirt = match api {
            HypervisorApi::Libvirt(libvirt) => libvirt,
            HypervisorApi::Proxmox(_) => {
                let lacking = [("host", vm.has_host), ("id", vm.has_id)].into_iter().find(|(_, has)| !has);
                lacking.into_iter().for_each(|(key, _)| missing(key, "host = \"pve1\", id = 211"));
                return Some(MachinePlace::new(plain(vm.keys.host.as_ref())?, plain(vm.keys.id.as_ref())));
            }
        };
        if let Some(id) = &vm.keys.id {
            let message = "`id` is not used with `environment.kind = \"libvirt\"`, only with `proxmox`";
            self.sink.note(Problem::new(Code::UnusedKey, message, id.span(), "not used").help("remove the key"));
        }
        let host = match (&vm.keys.host, libvirt.hosts.as_slice()) {
            (Some(host), _) => host,
            (None, _) if vm.has_host => return None,
            (None, [only]) => return Some(MachinePlace::new(only, None)),
            (None, hosts) => {
                missing("host", &format!("host = \"{}\"", hosts.first()?));
                return None;
            }
        };
        // FMP can't see a machine on a hypervisor that is no longer listed.
        let destroyed = Spec::word_that_destroyed(name);
        let is_given_up = is_retired && self.consents.iter().any(|consent| *consent.get_ref() == destroyed);
        if !libvirt.hosts.contains(host.get_ref()) && !is_given_up {
            let label = suggest::label(closest(host.get_ref(), libvirt.hosts.iter().map(String::as_str)));
            let message = format!("`{}` is not among `environment.hosts`", host.get_ref());
            let lost = format!("; if it is gone for good, retire {name} with `consent = [\"{destroyed}\"]`");
            let help = format!("add it there, or write one of: {}{lost}", libvirt.hosts.join(", "));
            self.sink.note(Problem::new(Code::BadMachine, message, host.span(), &label).help(help));
        }
        Some(MachinePlace::new(host.get_ref(), None))
    }

    /// The sizes of a node's machine. By default they are the smallest that `fmp check` accepts.
    fn sizes(&self, node: &RawNode, data_gb: Option<u32>) -> Option<MachineSizes> {
        let ((profile, machines), role) = (self.profile?, plain(node.keys.role.as_ref())?);
        let (least, storage) = (profile.size(machines, role), profile.storage);
        let root_gb = if role == Role::Work && data_gb.is_none() { storage.root_enough_gb } else { storage.root_gb };
        let disk_gb = least.disk_gb.saturating_sub(data_gb.unwrap_or(0)).max(root_gb);
        let (own, shared) = (&node.vm.keys, self.shared());
        Some(MachineSizes {
            cpus: plain(own.cpus.as_ref().or(shared.cpus.as_ref())).unwrap_or(least.cpus.max(1)),
            memory_gb: plain(own.memory_gb.as_ref().or(shared.memory_gb.as_ref())).unwrap_or(least.memory_gb.max(1)),
            disk_gb: plain(own.disk_gb.as_ref().or(shared.disk_gb.as_ref())).unwrap_or(disk_gb.max(1)),
            data_gb,
        })
    }
}
