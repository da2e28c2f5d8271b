//! Lists, describes and switches the machines of one hypervisor.

use fmp_core::resource::DATA_DISK_SERIAL;
use fmp_exec::provider::Power;

use super::{
    virsh::{CHANGE, QUESTION, Virsh},
    xml::{self, Domain, Volume},
};
use crate::{
    environment::hypervisor::{HypervisorError, SYSTEM_SERIAL, Vm},
    transport::{Input, quote},
};

/// Lists all machines, those that run, and the two kinds that may start by themselves.
pub(super) const LISTS: &str = "list --uuid --all; echo next; list --uuid; echo next; list --uuid --all --autostart; \
                     list --uuid --all --with-managed-save";

/// How many machines one call of `virsh` reads. Its command line has room for ten times as many.
const BATCH: usize = 200;

impl Virsh {
    /// Returns all machines, or an error: a list that lacks one machine would prove that it is absent.
    pub(super) async fn machines(&self) -> Result<Vec<Vm>, HypervisorError> {
        let lists = self.run(QUESTION, &[LISTS]).await?;
        let lists: Vec<Vec<&str>> = lists.split("next").map(|list| list.split_whitespace().collect()).collect();
        let [all, running, restarting] = &lists[..] else {
            return Err(self.failed("`virsh list`", "the answer is incomplete".to_owned()));
        };
        let mut domains = Vec::new();
        for uuids in all.chunks(BATCH) {
            domains.extend(self.domains(uuids).await?);
        }
        let volumes = self.volumes_of(&domains).await;
        let vm = |domain: Domain| {
            let bytes = |serial| {
                let path = domain.disk(serial)?.path.as_ref()?;
                volumes.iter().find(|volume| volume.path == *path).map(|volume| volume.capacity_bytes)
            };
            Vm {
                host: self.host.clone(),
                id: None,
                is_running: Some(running.contains(&domain.uuid.as_str())),
                may_restart: restarting.contains(&domain.uuid.as_str()),
                cpus: domain.cpus,
                memory_bytes: domain.memory_bytes,
                disk_bytes: bytes(SYSTEM_SERIAL),
                data_bytes: bytes(DATA_DISK_SERIAL),
                name: domain.name,
                uuid: domain.uuid,
                description: domain.description,
            }
        };
        Ok(domains.into_iter().map(vm).collect())
    }

    /// Returns the definitions with which the machines start the next time.
    async fn domains(&self, uuids: &[&str]) -> Result<Vec<Domain>, HypervisorError> {
        let commands: Vec<_> = uuids.iter().map(|uuid| format!("dumpxml --inactive {}", quote(uuid))).collect();
        let domains = xml::domains(&self.run(QUESTION, &[&commands.join("; ")]).await?);
        let complete = |domains: Vec<Domain>| {
            if domains.len() == uuids.len() { Ok(domains) } else { Err("the answer is incomplete".to_owned()) }
        };
        domains.and_then(complete).map_err(|why| self.failed("`virsh dumpxml`", why))
    }

    pub(super) async fn domain(&self, vm: &Vm) -> Result<Domain, HypervisorError> {
        Ok(self.domains(&[&vm.uuid]).await?.remove(0))
    }

    /// Returns those of FMP's disks whose sizes can be read. Only `fmp doctor` and `fmp machines` need them.
    async fn volumes_of(&self, domains: &[Domain]) -> Vec<Volume> {
        let disks =
            domains.iter().flat_map(|domain| [SYSTEM_SERIAL, DATA_DISK_SERIAL].map(|serial| domain.disk(serial)));
        let paths = disks.filter_map(|disk| disk?.path.as_deref());
        let commands: Vec<_> = paths.map(|path| format!("vol-dumpxml --vol {}", quote(path))).collect();
        if commands.is_empty() {
            return Vec::new();
        }
        let output = self.output(QUESTION, "virsh", &self.arguments(&[&commands.join("; ")]), Input::Empty).await;
        output.ok().and_then(|output| xml::volumes(&output.text()).ok()).unwrap_or_default()
    }

    pub(super) async fn describe(&self, vm: &Vm, description: &str) -> Result<(), HypervisorError> {
        if self.domain(vm).await?.description.trim_end() != vm.description.trim_end() {
            return Err(HypervisorError::Changed { machine: vm.name.clone() });
        }
        let words = [&["desc", &vm.uuid][..], self.both_definitions(vm).await?, &["--new-desc", description]].concat();
        self.run(CHANGE, &words).await.map(drop)
    }

    /// Returns the flags that change both the stored definition of a machine and, if it runs, the one in use.
    pub(super) async fn both_definitions(&self, vm: &Vm) -> Result<&'static [&'static str], HypervisorError> {
        Ok(if self.state(vm).await? == OFF { &["--config"] } else { &["--config", "--live"] })
    }

    pub(super) async fn power(&self, vm: &Vm, want: Power) -> Result<(), HypervisorError> {
        let uuid = vm.uuid.as_str();
        let (autostart, wanted) = match want {
            Power::On => (&["autostart", uuid][..], RUNNING),
            Power::Off => (&["autostart", uuid, "--disable"][..], OFF),
        };
        self.run(CHANGE, autostart).await?;
        let command = match (want, self.state(vm).await?.as_str()) {
            (Power::On, RUNNING) => return Ok(()),
            (Power::On, "paused") => "resume",
            (Power::On, _) => "start",
            // The memory that a host has saved at its shutdown would make the machine go on where it was.
            (Power::Off, OFF) => "managedsave-remove",
            (Power::Off, _) => "destroy",
        };
        match self.run(CHANGE, &[command, uuid]).await {
            // The same command of a killed run may have been faster.
            Err(error) if command == "managedsave-remove" || self.state(vm).await? != wanted => Err(error),
            _ => Ok(()),
        }
    }

    async fn state(&self, vm: &Vm) -> Result<String, HypervisorError> {
        Ok(self.run(CHANGE, &["domstate", &vm.uuid]).await?.trim().to_owned())
    }
}

/// Two answers of `virsh domstate`.
const OFF: &str = "shut off";
const RUNNING: &str = "running";
