//! Hypervisors with libvirt. FMP runs `virsh` on each of them, on this computer or through SSH.
//!
//! The hypervisors know nothing of each other, so FMP asks all of them for every machine.

mod check;
mod machines;
mod storage;
#[cfg(test)]
mod tests;
mod virsh;
mod xml;

use std::{collections::BTreeMap, sync::Arc};

use async_trait::async_trait;
use fmp_core::{Finding, NodeName, Secret, resource::MachineRequest, spec};
use fmp_exec::provider::Power;
use futures_util::future::join_all;
use tokio::sync::{Mutex, MutexGuard};
use virsh::{CHANGE, Virsh};

use super::hypervisor::{Absence, Hypervisor, HypervisorError, Image, Listing, NewVm, Slot, Vm};
use crate::transport::{LocalShell, SshClient, Transport};

/// The hypervisors of one cluster.
#[derive(Debug)]
pub struct Libvirt {
    hosts: BTreeMap<String, Host>,
    /// Hypervisors may share the folder of their pools. One of them would delete the image that another is still uploading.
    storing_image: Mutex<()>,
}

#[derive(Debug)]
struct Host {
    virsh: Virsh,
    /// Locked during each change. libvirt refuses some work on a pool while it copies a disk there, and sshd limits the sessions.
    changing: Mutex<()>,
}

impl Libvirt {
    /// Returns the hypervisors in `settings`, without connecting yet. `pool` is the name of the storage pool on each.
    pub fn new(settings: &spec::Libvirt, pool: &str, client: &SshClient) -> Self {
        Self::with_transports(settings, pool, |host| match host {
            spec::Libvirt::LOCAL => Arc::new(LocalShell::new()),
            _ => Arc::new(client.connect_by_name(host)),
        })
    }

    /// Like [`new`](Self::new), with the transport that `connect` returns for the name of each hypervisor.
    pub fn with_transports(settings: &spec::Libvirt, pool: &str, connect: impl Fn(&str) -> Arc<dyn Transport>) -> Self {
        let host = |name: &String| {
            let virsh = Virsh {
                host: name.clone(),
                uri: settings.uri.clone(),
                pool: pool.to_owned(),
                transport: connect(name),
            };
            (name.clone(), Host { virsh, changing: Mutex::default() })
        };
        Self { hosts: settings.hosts.iter().map(host).collect(), storing_image: Mutex::default() }
    }

    fn host(&self, name: &str) -> Result<&Host, HypervisorError> {
        let (why, remedy) = ("it is not among `hosts`".to_owned(), "add it under [environment]".to_owned());
        self.hosts.get(name).ok_or_else(|| HypervisorError::NoAccess { host: name.to_owned(), why, remedy })
    }

    /// Waits until this process changes nothing else on the hypervisor.
    async fn change(&self, name: &str) -> Result<(&Virsh, MutexGuard<'_, ()>), HypervisorError> {
        let host = self.host(name)?;
        Ok((&host.virsh, host.changing.lock().await))
    }
}

#[async_trait]
impl Hypervisor for Libvirt {
    async fn list(&self, _: &[Slot]) -> Listing {
        let answers = self.hosts.values().map(|Host { virsh, .. }| async move {
            match virsh.machines().await {
                // A machine may have been deleted between the list and the question for its definition.
                Err(HypervisorError::Failed { .. }) => virsh.machines().await,
                answer => answer,
            }
        });
        let answers: Vec<_> = answers.collect();
        let mut listing = Listing::default();
        for (host, answer) in self.hosts.keys().zip(join_all(answers).await) {
            match answer {
                Ok(machines) => listing.machines.extend(machines),
                Err(error) => _ = listing.silent.insert(host.clone(), error),
            }
        }
        listing
    }

    async fn prove_absence(&self, slot: &Slot, listing: &Listing) -> Result<Absence, HypervisorError> {
        self.host(&slot.host)?;
        if let Some(error) = listing.silent.get(&slot.host) {
            return Err(error.clone());
        }
        // On another hypervisor, this may be the node's machine after a person has moved it and changed its description.
        if let Some(vm) = listing.machines.iter().find(|vm| vm.name == slot.name) {
            return Err(HypervisorError::Taken { host: vm.host.clone(), what: format!("the name {}", slot.name) });
        }
        Ok(if listing.silent.is_empty() { Absence::Everywhere } else { Absence::AtItsHost })
    }

    async fn store_image(&self, host: &str, image: &Image) -> Result<(), HypervisorError> {
        let _turn = self.storing_image.lock().await;
        let (virsh, _changing) = self.change(host).await?;
        virsh.store_image(image).await
    }

    /// libvirt refuses a name that a machine with another UUID has.
    async fn create(&self, new: &NewVm<'_>) -> Result<(), HypervisorError> {
        let (virsh, _changing) = self.change(&new.slot.host).await?;
        virsh.feed(CHANGE, &["define", "/dev/stdin"], xml::domain(new).as_str().into()).await
    }

    async fn equip(&self, vm: &Vm, request: &MachineRequest, image: &Image, mac: &str) -> Result<(), HypervisorError> {
        let (virsh, _changing) = self.change(&vm.host).await?;
        virsh.add_disks(vm, request, image).await?;
        virsh.update_device(vm, &xml::interface(request, mac)).await?;
        // The machine may have been too large to start. Each of these settings limits the one after it.
        let (uuid, cpus, kib) = (&vm.uuid, request.sizes.cpus, request.sizes.memory_bytes() / 1024);
        if (vm.cpus, vm.memory_bytes) != (Some(cpus), Some(request.sizes.memory_bytes())) {
            let sizes = format!(
                "setvcpus {uuid} {cpus} --config --maximum; setvcpus {uuid} {cpus} --config; \
                 setmaxmem {uuid} {kib} --config; setmem {uuid} {kib} --config"
            );
            virsh.run(CHANGE, &[&sizes]).await?;
        }
        Ok(())
    }

    async fn describe(&self, vm: &Vm, description: &str) -> Result<(), HypervisorError> {
        let (virsh, _changing) = self.change(&vm.host).await?;
        virsh.describe(vm, description).await
    }

    async fn insert_seed(&self, vm: &Vm, iso: &Secret) -> Result<(), HypervisorError> {
        let (virsh, _changing) = self.change(&vm.host).await?;
        virsh.insert_seed(vm, iso).await
    }

    async fn remove_seed(&self, vm: &Vm) -> Result<(), HypervisorError> {
        let (virsh, _changing) = self.change(&vm.host).await?;
        virsh.remove_seed(vm).await
    }

    async fn power(&self, vm: &Vm, want: Power) -> Result<(), HypervisorError> {
        let (virsh, _changing) = self.change(&vm.host).await?;
        virsh.power(vm, want).await
    }

    /// The definition goes last, so that a later run still finds the disks.
    async fn delete(&self, vm: &Vm) -> Result<(), HypervisorError> {
        let (virsh, _changing) = self.change(&vm.host).await?;
        virsh.delete_disks(vm).await?;
        virsh.run(CHANGE, &["undefine", &vm.uuid, "--managed-save", "--snapshots-metadata"]).await.map(drop)
    }

    async fn check(&self, missing: &BTreeMap<NodeName, MachineRequest>) -> Vec<Finding> {
        let checks = self.hosts.values().map(|Host { virsh, .. }| async move {
            let new: Vec<_> = missing.values().filter(|request| request.place.host == virsh.host).collect();
            virsh.check(&new).await.unwrap_or_else(|error| vec![error.finding()])
        });
        let checks: Vec<_> = checks.collect();
        join_all(checks).await.concat()
    }
}
