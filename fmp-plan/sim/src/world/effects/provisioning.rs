//! What FMP asks of hypervisors and BMCs: to provision, switch and delete machines.

use fmp_core::{
    NodeName,
    observed::{MachineDetail, MachineOrigin},
    os,
    resource::MachineRequest,
};
use fmp_exec::{Applied, Effect, Failure, FailureKind, provider::Power};

use super::{lost_connection, stale};
use crate::world::{World, WorldEvent, fleet::Vm, host, later, never};

impl World {
    /// The stages of a provisioning: the machine is defined with its disks, it boots, it gets its lasting host key, and it is
    /// marked as ready.
    pub const PROVISIONING_STAGES: u32 = 4;

    /// Provisions a machine as an environment does, which knows only what the hypervisors that answer show.
    pub(super) fn provision_machine(&mut self, node: &NodeName, request: &MachineRequest) -> Result<Applied, Failure> {
        let (fleet, place) = (&self.fleet, &request.place);
        let mut vm = match fleet.visible(node) {
            Some(vm) if vm.detail.place.as_ref() != Some(place) => {
                return Ok(stale(format!("{node}: machine"), place.to_string(), vm.host()));
            }
            Some(vm) if vm.detail.origin == MachineOrigin::Provisioned => return Ok(Applied::AlreadyDone),
            Some(vm) => vm.clone(),
            None if let Some(why) = fleet.doubt_about(place) => return Err(later(FailureKind::Other(why))),
            None if fleet.full.contains(&place.host) => {
                return Err(never(FailureKind::Other(format!(
                    "the storage {} on {} is full",
                    request.storage, place.host
                ))));
            }
            None => new_vm(request),
        };
        let is_twin = |(other, own): (&NodeName, &Vm)| {
            if other == node { vm.stages == 0 } else { own.detail.address == Some(request.address) }
        };
        if self.fleet.vms.iter().any(is_twin) {
            self.record_event(WorldEvent::Twin { node: node.clone() });
            return Err(never(FailureKind::Other(format!("another machine has the address {}", request.address))));
        }
        vm.detail.address = Some(request.address);
        let interruption = self.fleet.interruptions.remove(node);
        while vm.stages < interruption.unwrap_or(Self::PROVISIONING_STAGES) && self.begin_change() {
            vm.stages += 1;
        }
        let is_finished = vm.stages >= Self::PROVISIONING_STAGES;
        vm.detail.running = vm.stages > 1 && !is_finished;
        if is_finished {
            vm.detail.origin = MachineOrigin::Provisioned;
            self.boot_new_host(node, request);
        }
        self.fleet.vms.extend((vm.stages > 0).then(|| (node.clone(), vm)));
        match interruption {
            Some(stages) => {
                let kind =
                    FailureKind::Other(format!("the provisioning of {node} was interrupted after stage {stages}"));
                Err(Failure { effect: Effect::MayHaveHappened, ..never(kind) })
            }
            None if self.strokes == Some(0) => Err(lost_connection(node)),
            None => Ok(Applied::Done),
        }
    }

    fn boot_new_host(&mut self, node: &NodeName, request: &MachineRequest) {
        let system = self.fleet.file.system.as_deref().and_then(os::named);
        let Some(host) = self.hosts.get_mut(node) else { return };
        host.power = host::Power::On;
        let facts = &mut host.facts;
        (facts.addresses, facts.cpus) = ([request.address].into(), request.sizes.cpus);
        facts.memory_bytes = request.sizes.memory_bytes();
        if let Some(system) = system {
            (facts.os_id, facts.os_name) = (system.id.clone(), system.name.clone());
            facts.os_version = system.versions.first().cloned().unwrap_or_default();
        }
    }

    /// Switches a machine through its hypervisor or BMC. A virtual machine that was switched off has no autostart.
    ///
    /// # Errors
    /// The hypervisor or BMC does not answer.
    pub fn switch_machine(&mut self, node: &NodeName, want: Power) -> Result<Applied, Failure> {
        if let Some(why) = self.obstacle_of_machine(node) {
            return Err(later(FailureKind::Other(why)));
        }
        if let Some(vm) = self.fleet.vms.get_mut(node) {
            (vm.detail.may_restart, vm.detail.running) = (want == Power::On, false);
        }
        if want == Power::On {
            let started = self.start_machine(node);
            self.settle();
            return started;
        }
        if !self.hosts.get(node).is_some_and(|host| host.power.is_on()) {
            return Ok(Applied::AlreadyDone);
        }
        self.power_off(node);
        Ok(Applied::Done)
    }

    /// Deletes a virtual machine through its hypervisor, with its disks.
    ///
    /// # Errors
    /// The hypervisor does not answer, or the machine is a server.
    pub fn delete_machine(&mut self, node: &NodeName) -> Result<Applied, Failure> {
        let server = (!self.environment.makes_machines()).then(|| format!("FMP did not make the machine of {node}"));
        if let Some(why) = server.or_else(|| self.obstacle_of_machine(node)) {
            return Err(never(FailureKind::Other(why)));
        }
        self.destroy_machine(node);
        Ok(Applied::Done)
    }

    /// Why FMP can't reach a machine through its hypervisor or BMC.
    fn obstacle_of_machine(&self, node: &NodeName) -> Option<String> {
        if self.fleet.has_hypervisors() {
            self.fleet.visible(node).is_none().then(|| format!("no hypervisor shows the machine of {node}"))
        } else {
            self.fleet.obstacle_of_server(node).filter(|_| !self.environment.makes_machines())
        }
    }
}

fn new_vm(request: &MachineRequest) -> Vm {
    let (mut detail, sizes) = (MachineDetail::new(MachineOrigin::Unfinished, false), &request.sizes);
    (detail.place, detail.address, detail.may_restart) = (Some(request.place.clone()), Some(request.address), true);
    (detail.cpus, detail.memory_bytes) = (Some(sizes.cpus), Some(sizes.memory_bytes()));
    (detail.disk_bytes, detail.data_bytes) = (Some(sizes.disk_bytes()), sizes.data_bytes());
    Vm { detail, stages: 0 }
}
