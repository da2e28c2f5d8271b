//! The changes of one machine. Each begins by checking that the id still belongs to this machine.

use std::time::Duration;

use fmp_core::resource::MachineRequest;
use fmp_exec::provider::Power;
use reqwest::Method;

use super::{
    api::{Calls, Parameters},
    cluster::{config_of, state_of},
    config::{Config, EMPTY_DRIVE, SEED_DRIVE, SYSTEM_DISK},
};
use crate::environment::{
    https::Polling,
    hypervisor::{HypervisorError, Vm},
};

/// The time limit for a machine to reach its state after the task has ended. Under high availability the task only files a request,
/// and two services pass it on, each every ten seconds.
const SWITCH_TIMEOUT: Duration = Duration::from_mins(2);

/// A machine as FMP has last seen it.
#[derive(Debug)]
pub(super) struct Machine<'a> {
    calls: Calls<'a>,
    vm: &'a Vm,
    id: String,
}

impl<'a> Machine<'a> {
    pub(super) fn new(calls: Calls<'a>, vm: &'a Vm) -> Self {
        Self { calls, vm, id: vm.id.unwrap_or_default().to_string() }
    }

    /// Reports missing space as a problem of this storage.
    pub(super) fn filling(self, storage: &'a str) -> Self {
        Self { calls: self.calls.filling(storage), ..self }
    }

    /// Reads the configuration, and refuses it if it has another description or UUID than before.
    pub(super) async fn verified_config(&self) -> Result<Config, HypervisorError> {
        let config = config_of(&self.calls, &self.vm.host, &self.id).await?;
        if config.has_description(&self.vm.description) && config.uuid() == self.vm.uuid {
            Ok(config)
        } else {
            Err(HypervisorError::Changed { machine: self.vm.name.clone() })
        }
    }

    /// Sets the keys that `changes` chooses for the current configuration, except for those that have their value already.
    pub(super) async fn set(&self, changes: impl FnOnce(&Config) -> Parameters) -> Result<(), HypervisorError> {
        let config = self.verified_config().await?;
        let mut parameters = changes(&config);
        parameters.retain(|(key, value)| config.text(key).as_ref() != Some(value));
        if parameters.is_empty() {
            return Ok(());
        }
        self.change_config(Method::POST, "config", &config, parameters).await
    }

    pub(super) async fn equip(&self, request: &MachineRequest, image: &str, mac: &str) -> Result<(), HypervisorError> {
        self.set(|config| config.equipment(request, image, mac)).await?;
        let config = self.verified_config().await?;
        if config.disk_bytes(SYSTEM_DISK) >= Some(request.sizes.disk_bytes()) {
            return Ok(());
        }
        let parameters = vec![("disk", SYSTEM_DISK.to_owned()), ("size", format!("{}G", request.sizes.disk_gb))];
        self.change_config(Method::PUT, "resize", &config, parameters).await
    }

    pub(super) async fn insert(&self, volume: &str) -> Result<(), HypervisorError> {
        self.set(|_| vec![(SEED_DRIVE, format!("{volume},media=cdrom"))]).await
    }

    /// Empties the CD drive, which a running machine does at once. A person may have replaced the drive, and then it stays.
    pub(super) async fn eject(&self) -> Result<(), HypervisorError> {
        let has_medium = |drive: &String| drive.contains("media=cdrom");
        self.set(|config| {
            config
                .text(SEED_DRIVE)
                .filter(has_medium)
                .map(|_| (SEED_DRIVE, EMPTY_DRIVE.to_owned()))
                .into_iter()
                .collect()
        })
        .await
    }

    pub(super) async fn switch(&self, want: Power) -> Result<(), HypervisorError> {
        let is_on = want == Power::On;
        self.set(|_| vec![("onboot", u8::from(is_on).to_string())]).await?;
        if self.is_running().await? == is_on {
            return Ok(());
        }
        let action = if is_on { "start" } else { "stop" };
        self.calls.change(Method::POST, &self.path(&["status", action]), &Vec::new()).await?;
        let mut polling = Polling::within(SWITCH_TIMEOUT);
        while self.is_running().await? != is_on {
            if !polling.is_due_again().await {
                let seconds = SWITCH_TIMEOUT.as_secs();
                return Err(self.calls.failed(&format!("the machine has its old state {seconds} s after the request")));
            }
        }
        Ok(())
    }

    pub(super) async fn delete(&self) -> Result<(), HypervisorError> {
        let config = self.verified_config().await?;
        let added = config.added_disks(&self.id).join(", ");
        if !added.is_empty() {
            return Err(self.calls.failed(&format!(
                "Proxmox would also delete disks that FMP has not made ({added}); remove them, or give them to another machine"
            )));
        }
        // `purge` also takes the id out of jobs for backups, replication and high availability. The next machine would inherit them.
        let task = self.calls.change(Method::DELETE, &self.path(&[]), &vec![("purge", "1".to_owned())]).await?;
        // The task succeeds even if a disk stays.
        let log = self.calls.log_of(&task.unwrap_or_default()).await;
        log.iter()
            .find(|line| line.contains("Could not remove disk"))
            .map_or(Ok(()), |line| Err(self.calls.failed(line)))
    }

    /// Sends a change that Proxmox refuses unless the machine still has `config`.
    async fn change_config(
        &self,
        method: Method,
        operation: &str,
        config: &Config,
        mut parameters: Parameters,
    ) -> Result<(), HypervisorError> {
        parameters.extend(config.text("digest").map(|digest| ("digest", digest)));
        self.calls.change(method, &self.path(&[operation]), &parameters).await.map(drop)
    }

    async fn is_running(&self) -> Result<bool, HypervisorError> {
        Ok(state_of(&self.calls, &self.vm.host, &self.id).await?.is_running())
    }

    fn path<'p>(&'p self, rest: &[&'p str]) -> Vec<&'p str> {
        [&["nodes", &self.vm.host, "qemu", &self.id], rest].concat()
    }
}
