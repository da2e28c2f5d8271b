//! What FMP needs from the API of a hypervisor. Read [`Hypervisor`] first.

use std::{collections::BTreeMap, fmt};

use async_trait::async_trait;
use fmp_core::{Finding, NodeName, Secret, resource::MachineRequest};
use fmp_exec::provider::Power;

use super::{HypervisorError, Image};

/// The serial number of the disk with the operating system.
pub const SYSTEM_SERIAL: &str = "fmp-system";

/// The API of all hypervisors of one cluster.
///
/// An implementation decides nothing about stages, host keys or ownership: [`VirtualMachines`](super::VirtualMachines) does, and
/// passes only machines that FMP has made. Every method has a time limit, and returns only when its work has ended. A run can be
/// killed at any moment, so every method except [`create`](Self::create) has to accept what an earlier call has done, completely
/// or in part.
#[async_trait]
pub trait Hypervisor: Send + Sync + fmt::Debug {
    /// Lists machines. The list may leave out machines without a description, and may contain those of other clusters. `slots`
    /// are the machines that the caller looks for.
    async fn list(&self, slots: &[Slot]) -> Listing;

    /// Finds out whether a machine that `listing` lacks does not exist.
    ///
    /// # Errors
    /// There is no proof: the machine's hypervisor is silent, or the credentials may hide the machine.
    /// [`HypervisorError::Taken`] if a visible machine has its name or id.
    async fn prove_absence(&self, slot: &Slot, listing: &Listing) -> Result<Absence, HypervisorError>;

    /// Uploads `image` unless `host` has a complete copy of it.
    ///
    /// # Errors
    /// The image can't be read or stored.
    async fn store_image(&self, host: &str, image: &Image) -> Result<(), HypervisorError>;

    /// Creates a machine that is off and does not start with its host. The machine has its description from the first moment.
    /// It may still lack its disks.
    ///
    /// # Errors
    /// The machine can't be created. It is always an error if its name or id is taken.
    async fn create(&self, new: &NewVm<'_>) -> Result<(), HypervisorError>;

    /// Gives a machine that is off the disks and sizes that it still lacks, and connects it to the requested bridge and VLAN with
    /// the hardware address `mac`. Never replaces or shrinks a disk that the machine has.
    ///
    /// # Errors
    /// A disk can't be created or enlarged.
    async fn equip(&self, vm: &Vm, request: &MachineRequest, image: &Image, mac: &str) -> Result<(), HypervisorError>;

    /// Replaces the description of a machine, also if the machine runs.
    ///
    /// # Errors
    /// [`HypervisorError::Changed`] if the machine no longer has `vm.description`.
    async fn describe(&self, vm: &Vm, description: &str) -> Result<(), HypervisorError>;

    /// Stores `iso` and inserts it into a SCSI CD drive of a machine that is off. An earlier seed of the machine is deleted.
    ///
    /// # Errors
    /// The seed can't be stored or inserted.
    async fn insert_seed(&self, vm: &Vm, iso: &Secret) -> Result<(), HypervisorError>;

    /// Ejects the seed, also if the machine runs, and deletes it from the storage.
    ///
    /// # Errors
    /// The seed may still exist.
    async fn remove_seed(&self, vm: &Vm) -> Result<(), HypervisorError>;

    /// Starts a machine or cuts its power, unless it is in that state already. In both cases, sets whether it starts with its host.
    ///
    /// # Errors
    /// The machine may not be in the wanted state.
    async fn power(&self, vm: &Vm, want: Power) -> Result<(), HypervisorError>;

    /// Deletes a machine that is off, with the disks that FMP has made for it. Its seed is gone already.
    ///
    /// # Errors
    /// The machine or one of its disks may still exist.
    async fn delete(&self, vm: &Vm) -> Result<(), HypervisorError>;

    /// Tries the credentials of every hypervisor, and checks that the machines in `missing` can be created. Changes nothing.
    async fn check(&self, missing: &BTreeMap<NodeName, MachineRequest>) -> Vec<Finding>;
}

/// Where `cluster.toml` puts the machine of a node.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Slot {
    /// How the names of all machines of the cluster begin: `CLUSTER-`.
    pub prefix: String,
    /// The name of the machine: `CLUSTER-NODE`.
    pub name: String,
    /// The hypervisor on which the machine is created.
    pub host: String,
    /// The number of the machine, on hypervisors that number them.
    pub id: Option<u32>,
}

impl Slot {
    /// Returns the slot for a node of `cluster`.
    pub fn new(cluster: &str, node: &NodeName, host: &str, id: Option<u32>) -> Self {
        Self { prefix: format!("{cluster}-"), name: format!("{cluster}-{node}"), host: host.to_owned(), id }
    }
}

/// The machines that the hypervisors have reported.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Listing {
    /// The machines.
    pub machines: Vec<Vm>,
    /// The hypervisors whose machines may be missing, each with the reason.
    pub silent: BTreeMap<String, HypervisorError>,
}

/// How certain it is that a machine does not exist.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Absence {
    /// No hypervisor has the machine.
    Everywhere,
    /// The machine's own hypervisor does not have it. It may have moved to another one, which is silent.
    AtItsHost,
}

/// A machine as its hypervisor reports it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Vm {
    /// The name of the machine.
    pub name: String,
    /// The hypervisor on which the machine is now.
    pub host: String,
    /// The number of the machine, on hypervisors that number them.
    pub id: Option<u32>,
    /// The UUID that the guest reads from its firmware.
    pub uuid: String,
    /// The description of the machine. Empty if it has none.
    pub description: String,
    /// Whether the machine is on. A paused machine is on. `None` if the hypervisor does not know it.
    pub is_running: Option<bool>,
    /// Whether the machine may start by itself: with its host, or through a manager of high availability.
    pub may_restart: bool,
    /// The number of processors.
    pub cpus: Option<u32>,
    /// The size of the memory.
    pub memory_bytes: Option<u64>,
    /// The size of the system disk.
    pub disk_bytes: Option<u64>,
    /// The size of the data disk.
    pub data_bytes: Option<u64>,
}

/// A machine that should be created.
#[derive(Debug, Clone, Copy)]
pub struct NewVm<'a> {
    /// The name and the place of the machine.
    pub slot: &'a Slot,
    /// The UUID that the guest reads from its firmware.
    pub uuid: &'a str,
    /// The hardware address of the machine's network interface: `02:…`, in lower case.
    pub mac: &'a str,
    /// The description of the machine: lines of ASCII.
    pub description: &'a str,
    /// The sizes and the network of the machine.
    pub request: &'a MachineRequest,
    /// The image of the system disk. The hypervisor has stored it.
    pub image: &'a Image,
}
