//! Proxmox VE 8.4 and 9 as a [`Hypervisor`], through its [HTTP API](https://pve.proxmox.com/pve-docs/api-viewer/).
//!
//! Every operation begins by finding a URL whose cluster has a quorum (`cluster.rs`). Every change of a machine begins by reading
//! its description again (`machine.rs`), because Proxmox gives the id of a deleted machine to the next one.

mod api;
mod check;
mod cluster;
mod config;
mod machine;
mod storage;

use std::collections::BTreeMap;

use async_trait::async_trait;
use fmp_core::{Finding, NodeName, Secret, resource::MachineRequest, spec};
use fmp_exec::provider::Power;
use futures_util::{StreamExt as _, stream};
use reqwest::Method;
use tokio::sync::Mutex;

use self::{
    api::Endpoint,
    cluster::{Guest, Quorate},
    machine::Machine,
    storage::Uploads,
};
use super::{
    https::{self, ReadReference, Trust},
    hypervisor::{Absence, Hypervisor, HypervisorError, Image, Listing, NewVm, Slot, Vm},
};

/// How many machines are read at the same time. The web server of a member has three processes.
const PARALLEL_READS: usize = 8;

/// What errors call the hypervisor if a request concerns no single member.
const ANY_MEMBER: &str = "Proxmox";

/// A Proxmox cluster, or a single server.
#[derive(Debug)]
pub struct Proxmox {
    /// The URLs of the cluster, or why they can't be used.
    endpoints: Result<Vec<Endpoint>, String>,
    pool: Option<String>,
    /// The storage for the image and the seeds.
    uploads: String,
    /// Members may share the storage for uploads. A second upload would overwrite the image while a machine copies it.
    storing_image: Mutex<()>,
}

impl Proxmox {
    /// Returns the cluster of `settings`, without contacting it. `read` supplies the token and the authority. If it fails, all
    /// machines are unknown.
    pub fn new(settings: &spec::Proxmox, read: ReadReference<'_>) -> Self {
        let endpoints = || {
            let token = https::read_line(&settings.token, read)?;
            let trust = Trust::of_authorities(settings.ca.as_deref(), read)?;
            settings.urls.iter().map(|url| Endpoint::new(url, &trust, &token)).collect()
        };
        let (pool, uploads) = (settings.pool.clone(), settings.uploads.clone());
        Self { endpoints: endpoints(), pool, uploads, storing_image: Mutex::default() }
    }

    fn endpoints(&self, host: &str) -> Result<&[Endpoint], HypervisorError> {
        self.endpoints.as_deref().map_err(|why| HypervisorError::NoAccess {
            host: host.to_owned(),
            why: why.clone(),
            remedy: "check `token` and `ca` under [environment]".to_owned(),
        })
    }

    /// Finds a URL for requests to the member `host`.
    async fn reach(&self, host: &str) -> Result<Quorate<'_>, HypervisorError> {
        let cluster = Quorate::find(self.endpoints(host)?, host).await?;
        cluster.check_online(host)?;
        Ok(cluster)
    }

    async fn open<'a>(&'a self, vm: &'a Vm, doing: &str) -> Result<Machine<'a>, HypervisorError> {
        let endpoint = self.reach(&vm.host).await?.endpoint;
        Ok(Machine::new(endpoint.calls(&vm.host, format!("{doing} {}", vm.name)), vm))
    }

    async fn uploads<'a>(&'a self, host: &'a str, doing: &str) -> Result<Uploads<'a>, HypervisorError> {
        Ok(Uploads::new(self.reach(host).await?.endpoint.calls(host, doing), host, &self.uploads))
    }

    /// Reads the machines that may belong to `slots`. For one that can't be read, `check_free` finds the reason.
    async fn read_machines(&self, slots: &[Slot]) -> Result<Vec<Vm>, HypervisorError> {
        let cluster = Quorate::find(self.endpoints(ANY_MEMBER)?, ANY_MEMBER).await?;
        let mut guests = cluster.guests(ANY_MEMBER).await?;
        guests.retain(|guest| slots.iter().any(|slot| guest.may_belong_to(slot)));
        let reads: Vec<_> = guests.iter().map(|guest| cluster.read(guest)).collect();
        let answers: Vec<_> = stream::iter(reads).buffered(PARALLEL_READS).collect().await;
        Ok(answers.into_iter().flatten().collect())
    }

    /// Proves that no machine has the id or the name of `slot`.
    async fn check_free(&self, slot: &Slot) -> Result<(), HypervisorError> {
        let (host, id) = (&*slot.host, slot.id.unwrap_or_default());
        let cluster = self.reach(host).await?;
        let (is_free, guests) = tokio::try_join!(cluster.is_free(host, id), cluster.guests(host))?;
        let has_name = |guest: &&Guest| guest.is_machine() && guest.name.as_ref() == Some(&slot.name);
        let (guest, what) = match (guests.iter().find(|guest| guest.vmid == id), guests.iter().find(has_name)) {
            (Some(guest), _) => (guest, format!("the id {id}")),
            (None, Some(guest)) => (guest, format!("the name {}", slot.name)),
            (None, None) if is_free => return self.check_sight(&cluster, host, id).await,
            (None, None) => {
                return Err(HypervisorError::NoAccess {
                    host: host.to_owned(),
                    why: format!("a machine has the id {id}, and the token can't see it"),
                    remedy: format!(
                        "give the token VM.Audit on /vms/{id}; if it is another's machine, choose another id"
                    ),
                });
            }
        };
        if guest.is_machine() {
            // A machine that can't be read may be the node's own.
            cluster.read(guest).await?;
        }
        Err(HypervisorError::Taken { host: guest.node.clone(), what })
    }

    /// Refuses a token that would not see a new machine. It may also overlook the node's machine under an earlier id.
    async fn check_sight(&self, cluster: &Quorate<'_>, host: &str, id: u32) -> Result<(), HypervisorError> {
        let own = format!("/vms/{id}");
        let path = self.pool.as_ref().map_or_else(|| own.clone(), |pool| format!("/pool/{pool}"));
        if cluster.is_blind_at(host, &path).await? && cluster.is_blind_at(host, &own).await? {
            let (why, remedy) = ("the token can't see machines".to_owned(), format!("give it VM.Audit on {path}"));
            return Err(HypervisorError::NoAccess { host: host.to_owned(), why, remedy });
        }
        Ok(())
    }
}

#[async_trait]
impl Hypervisor for Proxmox {
    async fn list(&self, slots: &[Slot]) -> Listing {
        let mut listing = Listing::default();
        match self.read_machines(slots).await {
            Ok(machines) => listing.machines = machines,
            Err(error) => listing.silent = slots.iter().map(|slot| (slot.host.clone(), error.clone())).collect(),
        }
        listing
    }

    async fn prove_absence(&self, slot: &Slot, listing: &Listing) -> Result<Absence, HypervisorError> {
        match listing.silent.get(&slot.host) {
            Some(error) => Err(error.clone()),
            None => self.check_free(slot).await.map(|()| Absence::Everywhere),
        }
    }

    async fn store_image(&self, host: &str, image: &Image) -> Result<(), HypervisorError> {
        let _turn = self.storing_image.lock().await;
        self.uploads(host, "uploading the image").await?.store_image(image).await
    }

    async fn create(&self, new: &NewVm<'_>) -> Result<(), HypervisorError> {
        let Slot { name, host, id, .. } = new.slot;
        let mut parameters = config::creation(new, &storage::image_volume(&self.uploads, new.image));
        parameters.push(("vmid", id.unwrap_or_default().to_string()));
        parameters.extend(self.pool.clone().map(|pool| ("pool", pool)));
        let calls = self.reach(host).await?.endpoint.calls(host, format!("creating {name}"));
        calls.filling(&new.request.storage).change(Method::POST, &["nodes", host, "qemu"], &parameters).await.map(drop)
    }

    async fn equip(&self, vm: &Vm, request: &MachineRequest, image: &Image, mac: &str) -> Result<(), HypervisorError> {
        let machine = self.open(vm, "making the disks of").await?.filling(&request.storage);
        machine.equip(request, &storage::image_volume(&self.uploads, image), mac).await
    }

    async fn describe(&self, vm: &Vm, description: &str) -> Result<(), HypervisorError> {
        self.open(vm, "describing").await?.set(|_| vec![("description", description.to_owned())]).await
    }

    async fn insert_seed(&self, vm: &Vm, iso: &Secret) -> Result<(), HypervisorError> {
        let machine = self.open(vm, "inserting the seed of").await?;
        machine.verified_config().await?;
        let volume = self.uploads(&vm.host, "uploading the seed").await?.store_seed(vm, iso).await?;
        machine.insert(&volume).await
    }

    async fn remove_seed(&self, vm: &Vm) -> Result<(), HypervisorError> {
        self.open(vm, "ejecting the seed of").await?.eject().await?;
        self.uploads(&vm.host, "deleting the seed").await?.delete_seed(vm).await
    }

    async fn power(&self, vm: &Vm, want: Power) -> Result<(), HypervisorError> {
        self.open(vm, if want == Power::On { "starting" } else { "stopping" }).await?.switch(want).await
    }

    async fn delete(&self, vm: &Vm) -> Result<(), HypervisorError> {
        self.open(vm, "deleting").await?.delete().await
    }

    async fn check(&self, missing: &BTreeMap<NodeName, MachineRequest>) -> Vec<Finding> {
        check::findings(self, missing).await
    }
}
