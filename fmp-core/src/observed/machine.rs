//! Facts about single machines, as hypervisors and BMCs report them.

use std::{collections::BTreeMap, net::Ipv4Addr};

use serde::{Deserialize, Serialize};

use super::{Details, Fact, Machine};
use crate::{NodeName, resource::MachinePlace};

/// What an environment has found out about the machines of a cluster, one by one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct MachineSurvey {
    /// The machine of each node, wherever it was found. `Absent` means that the node's own hypervisor answers, and that no
    /// hypervisor which answers has the machine. A node without an entry is unknown.
    pub machines: BTreeMap<NodeName, Fact<MachineDetail>>,
    /// The hypervisors that did not answer and may have a machine of the cluster, each with the reason.
    pub silent: BTreeMap<String, String>,
}

/// A machine that exists.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct MachineDetail {
    /// Who made the machine.
    pub origin: MachineOrigin,
    /// Whether the machine may run. It is `false` only if the machine is certainly off.
    pub running: bool,
    /// Whether the machine may start by itself: with its hypervisor, or through a manager of high availability.
    pub may_restart: bool,
    /// The UUID of the machine's firmware.
    pub uuid: Option<String>,
    /// Where a virtual machine is now.
    pub place: Option<MachinePlace>,
    /// The address with which FMP provisioned the machine.
    pub address: Option<Ipv4Addr>,
    /// The number of processors.
    pub cpus: Option<u32>,
    /// The size of the memory.
    pub memory_bytes: Option<u64>,
    /// The size of the disk with the operating system.
    pub disk_bytes: Option<u64>,
    /// The size of the data disk.
    pub data_bytes: Option<u64>,
}

/// Who made a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MachineOrigin {
    /// FMP provisioned the machine for this node of this cluster.
    Provisioned,
    /// FMP began to provision the machine and did not finish. It has no part of the cluster yet.
    Unfinished,
    /// The virtual machine has the node's name or id, but FMP did not make it for this node.
    Foreign,
    /// The machine is the server that the node's BMC manages.
    Server,
}

impl MachineDetail {
    /// A machine of which nothing else is known yet.
    pub const fn new(origin: MachineOrigin, running: bool) -> Self {
        Self {
            origin,
            running,
            may_restart: false,
            uuid: None,
            place: None,
            address: None,
            cpus: None,
            memory_bytes: None,
            disk_bytes: None,
            data_bytes: None,
        }
    }

    /// Whether FMP made the machine, so that it may delete it.
    pub const fn is_made_by_fmp(&self) -> bool {
        matches!(self.origin, MachineOrigin::Provisioned | MachineOrigin::Unfinished)
    }
}

impl MachineSurvey {
    /// The machines as [`Observed::machines`](super::Observed::machines) lists them, judged without the cluster. A machine
    /// that is missing there counts as gone, so every machine in doubt is listed as running.
    pub fn presumed_machines(&self) -> BTreeMap<NodeName, Machine> {
        let presumed = |(node, fact): (&NodeName, &Fact<MachineDetail>)| {
            let running = match fact {
                Fact::Absent if self.silent.is_empty() => return None,
                Fact::Known(MachineDetail { origin: MachineOrigin::Unfinished, .. }) => return None,
                Fact::Known(MachineDetail { origin: MachineOrigin::Provisioned, running, .. }) => *running,
                Fact::Known(_) | Fact::Absent | Fact::Unknown(_) => true,
            };
            Some((node.clone(), Machine { running, kind: None }))
        };
        self.machines.iter().filter_map(presumed).collect()
    }
}

impl Details {
    /// Only the details about machines.
    #[doc(hidden)]
    #[must_use]
    pub fn of_machines(&self) -> Self {
        Self {
            machines: self.machines.clone(),
            silent_hypervisors: self.silent_hypervisors.clone(),
            system_uuids: if self.machines.is_empty() { BTreeMap::new() } else { self.system_uuids.clone() },
            ..Self::default()
        }
    }

    /// The machine of `node`, if an environment has found it.
    pub fn machine(&self, node: &NodeName) -> Option<&MachineDetail> {
        self.machines.get(node).and_then(Fact::known)
    }

    /// A silent hypervisor on which the machine of `node` may run, although another one reports it as off. libvirt keeps the
    /// definition of a machine that has migrated away. An id of Proxmox exists only once.
    #[doc(hidden)]
    pub fn hypervisor_that_may_run(&self, node: &NodeName) -> Option<&str> {
        let machine = self.machine(node)?;
        let may_be_stale = !machine.running && machine.place.as_ref().is_some_and(|place| place.id.is_none());
        self.silent_hypervisors.keys().next().filter(|_| may_be_stale).map(String::as_str)
    }

    /// Checks that the BMC in the table of `node` manages the very server on which the node's kubelet ran. With a mistake in
    /// its URL, the BMC would report the power of another server.
    ///
    /// # Errors
    /// Returns why this is not proven.
    pub fn identity_of_server(&self, node: &NodeName) -> Result<(), String> {
        let reported = match self.machines.get(node) {
            Some(Fact::Known(machine)) => machine.uuid.as_deref().ok_or("its BMC reports no UUID")?,
            Some(Fact::Unknown(why)) => return Err(why.clone()),
            Some(Fact::Absent) | None => return Err("no BMC reports on it".to_owned()),
        };
        let Some(own) = self.system_uuids.get(node) else {
            return Err("the API shows no Node with a systemUUID to compare its BMC with".to_owned());
        };
        let own_bytes = unique_uuid(own).ok_or_else(|| format!("many servers have its systemUUID {own}"))?;
        if self.is_other_server(node) {
            return Err(format!("its BMC manages another server: it reports {reported}, and the Node has {own}"));
        }
        let mut others = self.system_uuids.iter().filter(|(other, _)| *other != node);
        match others.find(|(_, uuid)| unique_uuid(uuid) == Some(own_bytes)) {
            Some((other, _)) => Err(format!("{other} has the same systemUUID {own}")),
            None => Ok(()),
        }
    }

    /// Whether the UUIDs prove that the machine which was found for `node` is not the one of its Node.
    pub fn is_other_server(&self, node: &NodeName) -> bool {
        let reported = self.machine(node).and_then(|machine| machine.uuid.as_deref());
        let own = self.system_uuids.get(node).and_then(|uuid| unique_uuid(uuid));
        let differs = |(reported, own)| unique_uuid(reported).is_none_or(|uuid| uuid != own && swapped(uuid) != own);
        reported.zip(own).is_some_and(differs)
    }
}

/// Reads a UUID in any case, with or without dashes. Returns `None` for the values that firmware has if its vendor set none.
fn unique_uuid(text: &str) -> Option<[u8; 16]> {
    const PLACEHOLDER: [u8; 16] = 0x0300_0200_0400_0500_0006_0007_0008_0009_u128.to_be_bytes();
    let digits = text.trim().replace('-', "");
    let uuid = u128::from_str_radix(&digits, 16).ok().filter(|_| digits.len() == 32)?.to_be_bytes();
    (![[0; 16], [0xff; 16], PLACEHOLDER, swapped(PLACEHOLDER)].contains(&uuid)).then_some(uuid)
}

/// A UUID with its first three fields in the other byte order. SMBIOS fixed the order only in version 2.6, so a BMC and Linux
/// may read the same bytes differently.
fn swapped(mut uuid: [u8; 16]) -> [u8; 16] {
    [0..4, 4..6, 6..8].into_iter().for_each(|field| uuid[field].reverse());
    uuid
}

#[cfg(test)]
mod tests {
    use super::*;

    const UUID: &str = "4c4c4544-0042-3510-8052-b4c04f384d32";

    fn identity(reported: Option<&str>, nodes: &[(&str, &str)]) -> Result<(), String> {
        let server =
            MachineDetail { uuid: reported.map(str::to_owned), ..MachineDetail::new(MachineOrigin::Server, false) };
        let node: NodeName = "main-1".parse().unwrap();
        let details = Details {
            machines: [(node.clone(), Fact::Known(server))].into(),
            system_uuids: nodes.iter().map(|(name, uuid)| (name.parse().unwrap(), (*uuid).to_owned())).collect(),
            ..Details::default()
        };
        details.identity_of_server(&node)
    }

    #[test]
    fn a_server_is_recognised_in_any_spelling_of_its_uuid() {
        let other_order = "44454c4c-4200-1035-8052-b4c04f384d32";
        for reported in [UUID, &UUID.to_uppercase(), &UUID.replace('-', ""), other_order] {
            assert_eq!(identity(Some(reported), &[("main-1", UUID)]), Ok(()), "{reported}");
        }
    }

    #[test]
    fn a_uuid_that_is_missing_different_or_shared_proves_nothing() {
        let (other, zeros) = (UUID.replace("d32", "d33"), "0".repeat(32));
        let placeholder = "03000200-0400-0500-0006-000700080009";
        for (reported, nodes, why) in [
            (None, &[("main-1", UUID)][..], "its BMC reports no UUID"),
            (Some(UUID), &[("main-2", UUID)], "the API shows no Node"),
            (Some(&*other), &[("main-1", UUID)], "its BMC manages another server"),
            (Some("none"), &[("main-1", UUID)], "its BMC manages another server"),
            (Some(&*zeros), &[("main-1", &*zeros)], "many servers have"),
            (Some(placeholder), &[("main-1", placeholder)], "many servers have"),
            (Some(UUID), &[("main-1", UUID), ("work-1", UUID)], "work-1 has the same"),
        ] {
            assert!(identity(reported, nodes).unwrap_err().starts_with(why), "{reported:?}: {why}");
        }
    }
}
