//! The virtual machines of a cluster, on the hypervisors that `cluster.toml` names.

use std::sync::Arc;

use fmp_core::spec::{HypervisorApi, Hypervisors};
use fmp_providers::{
    environment::{
        Libvirt, Proxmox,
        hypervisor::{Hypervisor, Image, Slot, SshGuests, VirtualMachines},
    },
    transport::SshClient,
};
use miette::miette;

use super::{Cluster, referenced_files};

impl Cluster {
    /// Returns `None` if the cluster has no hypervisors.
    pub(super) fn virtual_machines(&self, client: &SshClient) -> miette::Result<Option<Arc<VirtualMachines>>> {
        let spec = &self.spec;
        let Some(Hypervisors { api, storage, vm, .. }) = &spec.hypervisors else { return Ok(None) };
        let hypervisor: Arc<dyn Hypervisor> = match api {
            HypervisorApi::Libvirt(settings) => Arc::new(Libvirt::new(settings, storage, client)),
            HypervisorApi::Proxmox(settings) => {
                Arc::new(Proxmox::new(settings, &|reference| referenced_files::read_secret(self.folder(), reference)))
            }
            _ => return Err(miette!("FMP can't connect to hypervisors of the kind `{}`", spec.environment_kind())),
        };
        let slots = spec.everyone().filter_map(|(name, node)| {
            let place = &node.vm.as_ref()?.place;
            Some((name.clone(), Slot::new(&spec.name, name, &place.host, place.id)))
        });
        let image = Image::new(referenced_files::path_of(self.folder(), &vm.image), vm.sha256);
        let guests = Arc::new(SshGuests::new(spec, client.clone()));
        Ok(Some(Arc::new(VirtualMachines::new(&spec.name, slots.collect(), image, hypervisor, guests))))
    }
}
