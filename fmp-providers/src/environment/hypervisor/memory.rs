//! Guests in memory, for tests of a [`Hypervisor`] whose machines run no operating system.

use std::{
    collections::BTreeMap,
    io,
    net::Ipv4Addr,
    sync::{Arc, Mutex},
};

use async_trait::async_trait;
use fmp_core::{NodeName, resource::MachineRequest};
use fmp_exec::{Environment, Task};
use russh::keys::{Algorithm, PrivateKey, key::safe_rng};

use super::{
    Guests, Hypervisor, Image, MachineLink, Slot, VirtualMachines,
    description::{Description, Stage},
    lock,
};
use crate::{
    environment::conformance::Bed,
    transport::{BadTarget, Input, Output, Stream, Traffic, Transport, TransportError},
};

/// The name of the cluster of a [`MemoryBed`].
pub const CLUSTER: &str = "test";

/// Pretends that each running machine has booted from its seed.
#[derive(Debug, Clone)]
pub struct MemoryGuests {
    hypervisor: Arc<dyn Hypervisor>,
    slots: Vec<Slot>,
    /// The content of each system disk, by the UUID of its machine.
    disks: Arc<Mutex<BTreeMap<String, Disk>>>,
}

#[derive(Debug, Default)]
struct Disk {
    /// The host key that the guest shows, and the lasting one that it has generated.
    shown: String,
    lasting: Option<String>,
    is_switched: bool,
    words: Option<String>,
}

#[derive(Debug)]
struct Connection {
    guests: MemoryGuests,
    node: NodeName,
    pinned: String,
}

impl Guests for MemoryGuests {
    fn connect(&self, node: &NodeName, host_key: &str) -> Result<Arc<dyn Transport>, BadTarget> {
        Ok(Arc::new(Connection { guests: self.clone(), node: node.clone(), pinned: host_key.to_owned() }))
    }
}

#[async_trait]
impl Transport for Connection {
    async fn run(&self, program: &str, args: &[&str], _: Input) -> Result<Output, TransportError> {
        let host = self.node.to_string();
        let listing = self.guests.hypervisor.list(&self.guests.slots).await;
        let running = listing.machines.iter().filter(|vm| vm.is_running == Some(true));
        let mut descriptions = running.filter_map(|vm| Description::read(&vm.description));
        let Some(description) = descriptions.find(|description| description.node == self.node) else {
            let source = Arc::new(io::ErrorKind::HostUnreachable.into());
            return Err(TransportError::Unreachable { host, port: 22, source });
        };
        let mut disks = lock(&self.guests.disks);
        let disk = disks.entry(description.uuid).or_default();
        if let (Stage::Seeded { temporary, .. }, false) = (description.stage, disk.is_switched) {
            disk.shown = temporary;
        }
        if disk.shown != self.pinned {
            return Err(TransportError::HostKeyChanged {
                host,
                expected: self.pinned.clone(),
                seen: disk.shown.clone(),
            });
        }
        let mut printed = None;
        match (program, args) {
            ("sh", [.., "generate"]) => printed = Some(disk.lasting.get_or_insert_with(public_key).clone()),
            ("sh", [.., "switch"]) => (disk.shown, disk.is_switched) = (disk.lasting.clone().unwrap_or_default(), true),
            ("write", [words]) => disk.words = Some((*words).to_owned()),
            ("read", []) => printed.clone_from(&disk.words),
            _ => {}
        }
        Ok(Output { stdout: printed.unwrap_or_default().into(), ..Output::default() })
    }

    async fn tunnel(&self, port: u16) -> Result<Box<dyn Stream>, TransportError> {
        Err(TransportError::TunnelRefused { host: self.node.to_string(), port })
    }

    fn traffic(&self) -> Traffic {
        Traffic::default()
    }
}

fn public_key() -> String {
    let key = PrivateKey::random(&mut safe_rng(), Algorithm::Ed25519);
    key.and_then(|key| key.public_key().to_openssh()).expect("Ed25519 keys can be created")
}

/// One machine of any hypervisor with a guest in memory, for the [conformance suite](crate::environment::conformance).
#[derive(Debug)]
pub struct MemoryBed {
    machines: Arc<VirtualMachines>,
    link: MachineLink,
    node: NodeName,
    request: MachineRequest,
}

impl MemoryBed {
    /// Returns the bed for the machine of `node` in the cluster [`CLUSTER`].
    pub fn new(hypervisor: Arc<dyn Hypervisor>, node: NodeName, request: MachineRequest, image: Image) -> Self {
        let slot = Slot::new(CLUSTER, &node, &request.place.host, request.place.id);
        let guests =
            Arc::new(MemoryGuests { hypervisor: hypervisor.clone(), slots: vec![slot.clone()], disks: Arc::default() });
        let machines =
            Arc::new(VirtualMachines::new(CLUSTER, [(node.clone(), slot)].into(), image, hypervisor, guests.clone()));
        Self { link: MachineLink::new(machines.clone(), guests, node.clone()), machines, node, request }
    }
}

impl Bed for MemoryBed {
    fn environment(&self) -> &dyn Environment {
        &*self.machines
    }

    fn node(&self) -> NodeName {
        self.node.clone()
    }

    fn address(&self) -> Ipv4Addr {
        self.request.address
    }

    fn request(&self) -> Option<MachineRequest> {
        Some(self.request.clone())
    }

    fn other_address(&self) -> Ipv4Addr {
        Ipv4Addr::from_bits(self.address().to_bits() + 1)
    }

    fn answers(&self) -> Task<'_, Result<(), String>> {
        Box::pin(async { self.link.run("true", &[], Input::Empty).await.map(drop).map_err(|error| error.to_string()) })
    }

    fn write<'a>(&'a self, words: &'a str) -> Task<'a, ()> {
        Box::pin(async move { _ = self.link.run("write", &[words], Input::Empty).await.expect("the guest answers") })
    }

    fn read(&self) -> Task<'_, Option<String>> {
        Box::pin(async {
            let output = self.link.run("read", &[], Input::Empty).await.expect("the guest answers");
            Some(output.text().into_owned()).filter(|words| !words.is_empty())
        })
    }
}
