//! Simulated hypervisors and BMCs: what they know about machines, what they report, and their faults.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    Digest, NodeName,
    observed::{Details, Fact, MachineDetail, MachineOrigin, MachineSurvey, Observation},
    resource::MachinePlace,
    spec::{HypervisorApi, Role, Spec},
};
use fmp_exec::{Questions, absence};
use serde::{Deserialize, Serialize};

use super::{Setup, World, host::Power};

/// The state of the hypervisors and BMCs of a world.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Fleet {
    #[serde(skip)]
    pub(super) file: FleetInFile,
    /// The virtual machines. The host of a node exists only after its machine is finished.
    pub(super) vms: BTreeMap<NodeName, Vm>,
    /// The hypervisors that don't answer.
    pub(super) silent: BTreeSet<String>,
    /// The hypervisors whose storage is full.
    pub(super) full: BTreeSet<String>,
    /// Whether the token of Proxmox sees no machine.
    is_blind: bool,
    bmc_faults: BTreeMap<NodeName, BmcFault>,
    /// The number of stages after which the next provisioning of a node's machine fails.
    pub(super) interruptions: BTreeMap<NodeName, u32>,
    /// Facts that a copy of a cluster repeats, because their causes are not known.
    #[serde(skip)]
    copied: BTreeMap<NodeName, Fact<MachineDetail>>,
    /// The nodes that a scenario treats as if their tables had a `host-key`.
    #[serde(skip)]
    pinned_keys: BTreeSet<NodeName>,
}

/// What the current `cluster.toml` says about hypervisors and BMCs.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct FleetInFile {
    places: BTreeMap<NodeName, MachinePlace>,
    /// The hosts with libvirt. `None` with Proxmox, whose API answers for all its nodes.
    hosts: Option<Vec<String>>,
    bmcs: BTreeSet<NodeName>,
    /// The nodes whose tables have a `host-key`.
    host_keys: BTreeSet<NodeName>,
    pub(super) system: Option<String>,
}

/// A virtual machine that FMP made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Vm {
    /// What the hypervisor reports. Whether a finished machine runs is in its host.
    pub(super) detail: MachineDetail,
    /// How many stages of the provisioning are done.
    pub(super) stages: u32,
}

/// What is wrong with a BMC.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum BmcFault {
    /// The BMC does not answer.
    Silent,
    /// The URL leads to the BMC of another server, which is off.
    OtherServer,
}

impl Fleet {
    /// Whether there is nothing to store.
    pub(super) fn is_blank(&self) -> bool {
        *self == Self { file: self.file.clone(), ..Self::default() }
    }

    pub(super) fn has_hypervisors(&self) -> bool {
        !self.file.places.is_empty()
    }

    /// Whether FMP asks the hypervisor `host`, and gets an answer.
    pub(super) fn answers(&self, host: &str) -> bool {
        !self.silent.contains(host) && self.file.hosts.as_ref().is_none_or(|hosts| hosts.iter().any(|own| own == host))
    }

    /// The virtual machine of a node, if FMP can see it.
    pub(super) fn visible(&self, node: &NodeName) -> Option<&Vm> {
        self.vms.get(node).filter(|vm| !self.is_blind && self.answers(vm.host()))
    }

    /// Whether FMP can't log in to a machine, because its host key is only in a description that FMP can't read. A real run
    /// remembers the keys that it has read. A simulated one loses them at once.
    pub(super) fn hides_host_key(&self, node: &NodeName) -> bool {
        let is_pinned = self.file.host_keys.contains(node) || self.pinned_keys.contains(node);
        self.has_hypervisors() && self.vms.contains_key(node) && self.visible(node).is_none() && !is_pinned
    }

    /// Why a machine that FMP can't see may be at `place`. Proxmox tells any token whether an id is taken.
    pub(super) fn doubt_about(&self, place: &MachinePlace) -> Option<String> {
        let has_id = |vm: &Vm| vm.detail.place.as_ref().is_some_and(|own| own.id == place.id);
        match place.id {
            _ if !self.answers(&place.host) => Some(format!("the hypervisor {} does not answer", place.host)),
            Some(id) if self.vms.values().any(has_id) => {
                Some(format!("the id {id} is taken, by a machine that FMP can't see"))
            }
            Some(_) | None => None,
        }
    }

    /// Why FMP can't switch the server of a node.
    pub(super) fn obstacle_of_server(&self, node: &NodeName) -> Option<String> {
        (!self.file.bmcs.contains(node) || self.bmc_faults.contains_key(node))
            .then(|| format!("the BMC of {node} does not answer"))
    }
}

impl Vm {
    pub(super) fn host(&self) -> &str {
        self.detail.place.as_ref().map_or("", |place| &place.host)
    }
}

impl World {
    /// Returns a world without a cluster for the nodes of `spec`, with its hypervisors and BMCs.
    pub fn of(spec: &Spec) -> Self {
        let mut world = Self::new(Setup::of(spec));
        world.follow_machines(spec);
        world
    }

    /// Makes FMP ask the hypervisors and BMCs that `spec` names. A stored world does not contain their names.
    pub fn follow_machines(&mut self, spec: &Spec) {
        let hosts = spec.hypervisors.as_ref().and_then(|hypervisors| match &hypervisors.api {
            HypervisorApi::Libvirt(libvirt) => Some(libvirt.hosts.clone()),
            _ => None,
        });
        let place = |(name, node): (&NodeName, &fmp_core::spec::Node)| Some((name.clone(), node.vm.clone()?.place));
        let with_key = spec.everyone().filter(|(_, node)| node.ssh.host_key.is_some());
        self.fleet.file = FleetInFile {
            host_keys: with_key.map(|(name, _)| name.clone()).collect(),
            places: spec.everyone().filter_map(place).collect(),
            hosts,
            bmcs: spec.everyone().filter(|(_, node)| node.bmc.is_some()).map(|(name, _)| name.clone()).collect(),
            system: spec.hypervisors.as_ref().and_then(|hypervisors| hypervisors.vm.system).map(str::to_owned),
        };
        for (name, node) in spec.nodes.iter().filter(|_| spec.simulates_servers) {
            if !self.hosts.contains_key(name) {
                self.add_machine(name, node.address, node.role == Role::Main);
            }
        }
    }

    /// Returns an observation with the answers of the hosts, the hypervisors and the BMCs.
    pub fn observe_in_detail(&self, ask: &Questions) -> Observation {
        let mut observation = Observation::from(self.observe_hosts(ask));
        let Some(MachineSurvey { machines, silent, .. }) = self.survey() else { return observation };
        let Observation { observed, details, .. } = &mut observation;
        (details.machines, details.silent_hypervisors) = (machines, silent);
        let nodes = observed.api.known().into_iter().flat_map(|api| &api.nodes);
        let registered = nodes.filter(|(_, seen)| !seen.kubelet_version.is_empty());
        details.system_uuids = registered.filter_map(|(name, _)| Some((name.parse().ok()?, uuid(name)))).collect();
        // The world knows which machines are absent. FMP has to conclude it.
        for (node, host) in observed.hosts.iter_mut().filter(|(_, host)| matches!(host, Fact::Absent)) {
            *host = Fact::Unknown(format!("{node} can't be reached"));
        }
        absence::weigh(&mut observation, ask);
        let observed = &mut observation.observed;
        let is_silent = |node: &NodeName| matches!(observed.hosts.get(node), Some(Fact::Unknown(_)));
        if ask.hosts.iter().any(|(node, asked)| asked.main && is_silent(node)) {
            let why = || "a main can't be reached".to_owned();
            if matches!(observed.etcd, Fact::Absent) {
                observed.etcd = Fact::Unknown(why());
            }
            if matches!(observed.api, Fact::Absent) {
                observed.api = Fact::Unknown(why());
            }
        }
        observation
    }

    /// What the hypervisors or the BMCs report. `None` if the cluster has neither.
    pub fn survey(&self) -> Option<MachineSurvey> {
        let (fleet, mut survey) = (&self.fleet, MachineSurvey::default());
        let runs = |node: &NodeName| self.hosts.get(node).is_some_and(|host| host.power.is_on());
        for (node, place) in &fleet.file.places {
            survey.machines.insert(node.clone(), fleet.doubt_about(place).map_or(Fact::Absent, Fact::Unknown));
        }
        for (node, vm) in fleet.vms.iter().filter(|(node, _)| fleet.has_hypervisors() && fleet.visible(node).is_some())
        {
            let mut detail = vm.detail.clone();
            detail.running |= runs(node);
            survey.machines.insert(node.clone(), Fact::Known(detail));
        }
        let silent = fleet.file.hosts.iter().flatten().filter(|host| !fleet.answers(host));
        survey.silent = silent.map(|host| (host.clone(), "no connection".to_owned())).collect();
        for node in &fleet.file.bmcs {
            let server = |running: bool, name: &str| {
                let mut server = MachineDetail::new(MachineOrigin::Server, running);
                server.uuid = Some(uuid(name));
                Fact::Known(server)
            };
            let fact = match fleet.bmc_faults.get(node) {
                Some(BmcFault::OtherServer) => server(false, "another server"),
                None if self.has(node) => server(runs(node), node.as_str()),
                Some(BmcFault::Silent) | None => Fact::Unknown("its BMC does not answer".to_owned()),
            };
            survey.machines.insert(node.clone(), fact);
        }
        survey.machines.extend(fleet.copied.clone());
        (!survey.machines.is_empty()).then_some(survey)
    }

    /// Gives a copy of a cluster the machines that `details` report. Other machines that exist are where `spec` wants them.
    pub(super) fn mirror_machines(&mut self, spec: &Spec, details: &Details) {
        self.follow_machines(spec);
        self.fleet.silent = details.silent_hypervisors.keys().cloned().collect();
        for (node, place) in self.fleet.file.places.clone() {
            if self.has(&node) {
                let mut detail = MachineDetail::new(MachineOrigin::Provisioned, false);
                (detail.place, detail.may_restart) = (Some(place), true);
                self.fleet.vms.insert(node, Vm { detail, stages: 0 });
            }
        }
        for (node, fact) in &details.machines {
            match fact {
                Fact::Known(machine) if machine.is_made_by_fmp() => {
                    let mut detail = machine.clone();
                    detail.running = false;
                    self.fleet.vms.insert(node.clone(), Vm { detail, stages: 1 });
                }
                Fact::Known(machine)
                    if machine.origin == MachineOrigin::Server && details.identity_of_server(node).is_ok() => {}
                Fact::Known(_) | Fact::Unknown(_) => _ = self.fleet.copied.insert(node.clone(), fact.clone()),
                Fact::Absent => {}
            }
        }
    }

    /// The hypervisor that has the machine of a node, or that would provision it.
    pub fn hypervisor_of(&self, node: &NodeName) -> Option<&str> {
        self.fleet.vms.get(node).map(Vm::host).or_else(|| Some(&self.fleet.file.places.get(node)?.host))
    }

    /// Whether `cluster.toml` names a BMC for a node.
    pub fn has_bmc(&self, node: &NodeName) -> bool {
        self.fleet.file.bmcs.contains(node)
    }

    /// Whether the hypervisors are a cluster of Proxmox.
    pub fn has_proxmox(&self) -> bool {
        self.fleet.has_hypervisors() && self.fleet.file.hosts.is_none()
    }

    /// Treats the virtual machines that exist now as if their tables had a `host-key`.
    pub(crate) fn pin_host_keys(&mut self) {
        self.fleet.pinned_keys = self.fleet.vms.keys().cloned().collect();
    }

    /// Sets whether a hypervisor is silent. Its machines go on.
    pub fn set_hypervisor_silent(&mut self, host: &str, is_silent: bool) {
        set_member(&mut self.fleet.silent, host, is_silent);
    }

    /// Sets whether the storage of a hypervisor is full.
    pub fn set_storage_full(&mut self, host: &str, is_full: bool) {
        set_member(&mut self.fleet.full, host, is_full);
    }

    /// Sets whether the token of Proxmox sees no machine.
    pub fn set_token_blind(&mut self, is_blind: bool) {
        self.fleet.is_blind = is_blind && self.has_proxmox();
    }

    /// Sets what is wrong with the BMC of a node.
    pub fn set_bmc_fault(&mut self, node: &NodeName, fault: Option<BmcFault>) {
        self.fleet.bmc_faults.remove(node);
        self.fleet.bmc_faults.extend(fault.map(|fault| (node.clone(), fault)));
    }

    /// Makes the next provisioning of a node's machine fail after this many stages.
    pub fn interrupt_provisioning(&mut self, node: &NodeName, stages: u32) {
        self.fleet.interruptions.insert(node.clone(), stages);
    }

    /// Cuts the power of a hypervisor, and so of all its machines.
    pub fn stop_hypervisor(&mut self, host: &str) {
        self.set_hypervisor_silent(host, true);
        self.machines_on(host).iter().for_each(|node| self.power_off(node));
    }

    /// Brings a hypervisor back. It starts the machines that have autostart.
    pub fn start_hypervisor(&mut self, host: &str) {
        self.set_hypervisor_silent(host, false);
        for node in self.machines_on(host) {
            if self.fleet.vms[&node].detail.may_restart {
                self.boot_if_off(&node);
            }
        }
    }

    fn machines_on(&self, host: &str) -> Vec<NodeName> {
        self.fleet.vms.iter().filter(|(_, vm)| vm.host() == host).map(|(node, _)| node.clone()).collect()
    }

    /// Whether a machine is off and stays off until a person switches it on.
    pub(super) fn is_fenced(&self, node: &NodeName) -> bool {
        let stays_off = self.fleet.vms.get(node).map_or(self.has_bmc(node), |vm| !vm.detail.may_restart);
        stays_off && self.hosts.get(node).is_some_and(|host| host.power == Power::Off)
    }

    /// Whether a node has no host because its virtual machine is missing or unfinished. No accident can give it one.
    pub(super) fn lacks_vm(&self, node: &NodeName) -> bool {
        self.fleet.has_hypervisors() && !self.has(node)
    }
}

fn set_member(set: &mut BTreeSet<String>, host: &str, is_member: bool) {
    if is_member {
        set.insert(host.to_owned())
    } else {
        set.remove(host)
    };
}

/// The UUID in the firmware of a node's machine.
fn uuid(name: &str) -> String {
    let digits = Digest::of(name).hex();
    [0..8, 8..12, 12..16, 16..20, 20..32].map(|field| &digits[field]).join("-")
}
