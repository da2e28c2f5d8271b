//! Finds the machine of each node in the answers of the hypervisors. A machine is absent only with proof.

use fmp_core::{
    NodeName,
    observed::{Fact, MachineDetail, MachineOrigin, MachineSurvey},
    resource::MachinePlace,
};

use super::{
    Absence, HypervisorError, Listing, VirtualMachines, Vm,
    description::{Description, Stage},
};

/// A machine that FMP has made.
#[derive(Debug, Clone)]
pub(super) struct Made {
    pub(super) vm: Vm,
    pub(super) description: Description,
}

/// What the hypervisors have for one node.
#[derive(Debug)]
pub(super) enum Found {
    Made(Box<Made>),
    Absent(Absence),
    /// A machine that FMP did not make for the node has its name or id. The text says which.
    Foreign(String),
    /// The hypervisor gives no proof.
    Unproven(HypervisorError),
    /// The answers contradict each other or can't be read. The text says why, and what a person can do.
    Unclear(String),
}

impl VirtualMachines {
    /// Asks all hypervisors, and remembers the host keys in their answers.
    pub(super) async fn list(&self) -> Listing {
        let listing = self.hypervisor.list(&self.slots.values().cloned().collect::<Vec<_>>()).await;
        for node in self.slots.keys() {
            if let Some(Found::Made(made)) = self.made_for(node, &listing) {
                self.remember_key(&made.description);
            }
        }
        listing
    }

    pub(super) async fn find(&self, node: &NodeName, listing: &Listing) -> Found {
        if let Some(found) = self.made_for(node, listing) {
            return found;
        }
        let Some(slot) = self.slots.get(node) else {
            return Found::Unclear(format!("cluster.toml does not say on which hypervisor {node} is"));
        };
        match self.hypervisor.prove_absence(slot, listing).await {
            Ok(absence) => Found::Absent(absence),
            Err(error @ HypervisorError::Taken { .. }) => Found::Foreign(error.to_string()),
            Err(error) => Found::Unproven(error),
        }
    }

    /// Returns `None` if no machine in `listing` has the description of `node`.
    fn made_for(&self, node: &NodeName, listing: &Listing) -> Option<Found> {
        let is_for_node = |vm: &&Vm| Description::owner(&self.cluster, vm).as_ref() == Some(node);
        let mut machines = listing.machines.iter().filter(is_for_node);
        let vm = machines.next()?;
        if let Some(other) = machines.next() {
            let (one, other) = (format!("{} on {}", vm.name, vm.host), format!("{} on {}", other.name, other.host));
            return Some(Found::Unclear(format!("both {one} and {other} are machines of {node}; remove one of them")));
        }
        Some(match Description::read(&vm.description) {
            Some(description) => Found::Made(Box::new(Made { vm: vm.clone(), description })),
            None => Found::Unclear(format!(
                "the description of {} on {} is damaged, or a later release of FMP wrote it",
                vm.name, vm.host
            )),
        })
    }

    pub(super) async fn survey(&self) -> MachineSurvey {
        let listing = self.list().await;
        let owners = listing.machines.iter().filter_map(|vm| Description::owner(&self.cluster, vm));
        let nodes: std::collections::BTreeSet<NodeName> = self.slots.keys().cloned().chain(owners).collect();
        let (mut survey, mut absences) = (MachineSurvey::default(), Vec::new());
        for node in nodes {
            let fact = match self.find(&node, &listing).await {
                Found::Made(made) => made.detail(),
                Found::Absent(absence) => {
                    absences.push(absence);
                    Fact::Absent
                }
                Found::Foreign(_) => Fact::Known(MachineDetail::new(MachineOrigin::Foreign, true)),
                Found::Unproven(error) => Fact::Unknown(error.with_remedy()),
                Found::Unclear(why) => Fact::Unknown(why),
            };
            survey.machines.insert(node, fact);
        }
        // A silent hypervisor hides no machine whose absence is proven for all hypervisors.
        if absences.is_empty() || absences.contains(&Absence::AtItsHost) {
            survey.silent = listing.silent.iter().map(|(host, error)| (host.clone(), error.with_remedy())).collect();
        }
        survey
    }
}

impl Made {
    pub(super) fn place(&self) -> MachinePlace {
        MachinePlace::new(&self.vm.host, self.vm.id)
    }

    fn detail(&self) -> Fact<MachineDetail> {
        let Self { vm, description } = self;
        let Some(running) = vm.is_running else {
            return Fact::Unknown(format!("the hypervisor {} does not say whether {} runs", vm.host, vm.name));
        };
        let origin = match description.stage {
            Stage::Created | Stage::Seeded { .. } | Stage::Switching { .. } | Stage::Switched { .. } => {
                MachineOrigin::Unfinished
            }
            Stage::Ready { .. } | Stage::Deleting => MachineOrigin::Provisioned,
        };
        let mut detail = MachineDetail::new(origin, running);
        (detail.may_restart, detail.uuid) = (vm.may_restart, Some(vm.uuid.clone()));
        (detail.place, detail.address) = (Some(self.place()), Some(description.address));
        (detail.cpus, detail.memory_bytes) = (vm.cpus, vm.memory_bytes);
        (detail.disk_bytes, detail.data_bytes) = (vm.disk_bytes, vm.data_bytes);
        Fact::Known(detail)
    }
}
