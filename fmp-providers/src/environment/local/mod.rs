//! Machines on this computer: containers of systemd-nspawn or virtual machines, in a separate network namespace.
//!
//! This module manages the folders and the network of the machines, and creates, starts, stops and deletes machines. The machines
//! of a cluster can reach each other and nothing else. The machines continue to run when `fmp` ends. Later runs find a machine by
//! the names of its cluster and its node.
//!
//! A container has an overlay on a common base file system. A virtual machine has a copy of a common image. Each machine has its
//! own control group, and an SSH host key that was created on this computer. So the machine's [`Endpoint`] is known before the
//! machine first answers.

use std::{
    collections::BTreeMap,
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
    sync::Arc,
};

use fmp_core::{NodeName, resource::VirtualMachine, spec::MachineKind};

use crate::transport::{Endpoint, HostKeys, NamespaceDialer};

mod base;
mod cgroup;
mod container;
mod error;
mod keys;
mod machine;
mod mounts;
mod network;
mod tool;
mod vm;

pub use error::EnvironmentError;
use error::file;
use machine::{Machine, MachineBase};
use network::Network;
pub use tool::{missing_for_vms, missing_programs};

/// Whether an operation on a machine changed anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Done {
    /// The operation has made the change.
    Now,
    /// The machine was already in the wanted state.
    Before,
}

/// The observed state of a machine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MachineSeen {
    /// Whether the machine is switched on.
    pub running: bool,
    /// The machine's address.
    pub address: Ipv4Addr,
    /// Whether the machine is a container or a virtual machine.
    pub kind: MachineKind,
}

/// The machines of one cluster on this computer.
#[derive(Debug, Clone)]
pub struct Local {
    state: PathBuf,
    cache: PathBuf,
    network: Network,
}

impl Local {
    /// Returns the machines of the cluster with the name `cluster`. Their folders are in `/var/lib/fmp-local`; the base file
    /// system is in `/var/cache/fmp`.
    pub fn new(cluster: &str) -> Self {
        Self::within(cluster, Path::new("/var/lib/fmp-local"), Path::new("/var/cache/fmp"))
    }

    /// Returns the machines of a cluster like [`new`](Self::new), but with other folders. `state` must not be on an overlay.
    pub fn within(cluster: &str, state: &Path, cache: &Path) -> Self {
        Self { state: state.join(cluster), cache: cache.to_owned(), network: Network::of(cluster) }
    }

    /// Returns all existing machines by node.
    ///
    /// # Errors
    /// The folder with the machines can't be read.
    pub fn machines(&self) -> Result<BTreeMap<NodeName, MachineSeen>, EnvironmentError> {
        let folder = self.state.join("machines");
        let entries = match fs::read_dir(&folder) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(BTreeMap::new()),
            other => other.map_err(file("reading", &folder))?,
        };
        let mut machines = BTreeMap::new();
        for entry in entries {
            let entry = entry.map_err(file("reading", &folder))?;
            let Some(node) = entry.file_name().to_str().and_then(|name| name.parse::<NodeName>().ok()) else {
                continue;
            };
            let machine = self.machine(&node);
            if let Some(address) = machine.address() {
                machines.insert(node, MachineSeen { running: machine.running(), address, kind: machine.kind() });
            }
        }
        Ok(machines)
    }

    /// Builds the file system of containers now, so that the first machine does not wait for it.
    ///
    /// # Errors
    /// See [`EnvironmentError`].
    #[doc(hidden)]
    pub async fn prepare(&self) -> Result<(), EnvironmentError> {
        preflight(missing_programs())?;
        base::ensure(&self.cache).await.map(drop)
    }

    /// Creates a machine, switches it on, and returns when its SSH server answers. An existing machine is only switched on.
    ///
    /// # Errors
    /// See [`EnvironmentError`]. After an error the machine may be incomplete; the next call then removes it and begins again.
    pub async fn create(
        &self,
        node: &NodeName,
        address: Ipv4Addr,
        vm: Option<&VirtualMachine>,
    ) -> Result<Done, EnvironmentError> {
        let missing_for = |vm| missing_for_vms().into_iter().filter(|program| vm::needs(vm, program)).collect();
        preflight(vm.map_or_else(missing_programs, missing_for))?;
        let _one_at_a_time = self.lock_machine(node).await?;
        let machine = self.machine(node);
        match machine.address() {
            Some(has) if has != address => {
                return Err(EnvironmentError::OtherAddress { node: node.clone(), has, wanted: address });
            }
            Some(_) => return self.start(&machine, address).await,
            None => self.check_address_is_free(address)?,
        }
        let _others_may_too = self.lock_cluster(LockMode::Shared).await?;
        let from = if let Some(vm) = vm { vm::ensure(&self.cache, vm).await } else { base::ensure(&self.cache).await }?;
        let like = vm.map_or(MachineBase::Base(&from), |vm| MachineBase::Vm { image: &from, vm });
        let operator = self.operator_key(address).await?;
        machine.create(like, address, &operator).await?;
        machine.start(address).await?;
        machine.mark_complete(address)?;
        Ok(Done::Now)
    }

    /// Switches an existing machine on and returns when its SSH server answers.
    ///
    /// # Errors
    /// See [`EnvironmentError`].
    pub async fn switch_on(&self, node: &NodeName) -> Result<Done, EnvironmentError> {
        preflight(missing_programs())?;
        let _one_at_a_time = self.lock_machine(node).await?;
        let machine = self.existing(node)?;
        let address = machine.address().ok_or_else(|| EnvironmentError::Absent(node.clone()))?;
        self.start(&machine, address).await
    }

    /// Cuts a machine's power by killing all its processes at once. The machine's files are kept.
    ///
    /// # Errors
    /// See [`EnvironmentError`].
    pub async fn cut_power(&self, node: &NodeName) -> Result<Done, EnvironmentError> {
        preflight(missing_programs())?;
        let machine = self.existing(node)?;
        let done = if machine.running() { Done::Now } else { Done::Before };
        machine.cut_power().await?;
        Ok(done)
    }

    /// Deletes a machine and all its files. After the cluster's last machine, also deletes the cluster's network.
    ///
    /// # Errors
    /// See [`EnvironmentError`].
    pub async fn delete(&self, node: &NodeName) -> Result<Done, EnvironmentError> {
        preflight(missing_programs())?;
        let machine = self.machine(node);
        let done = if machine.address().is_some() { Done::Now } else { Done::Before };
        machine.delete().await?;
        // Wait until other processes have created their machines, because these machines need the network.
        let _alone = self.lock_cluster(LockMode::Alone).await?;
        if self.machines()?.is_empty() {
            self.network.remove().await?;
            cgroup::remove_all(self.network.name());
        }
        Ok(done)
    }

    /// Returns the address, host key and login of a machine.
    ///
    /// # Errors
    /// The machine does not exist, or its folder is damaged.
    pub fn endpoint(&self, node: &NodeName) -> Result<Endpoint, EnvironmentError> {
        let machine = self.existing(node)?;
        let address = machine.address().ok_or_else(|| EnvironmentError::Absent(node.clone()))?;
        let host_keys = HostKeys::pinned(&machine.host_key()?)
            .map_err(|source| EnvironmentError::HostKey { node: node.clone(), source })?;
        Ok(Endpoint {
            dialer: Arc::new(NamespaceDialer::new(self.network.path())),
            host: address.to_string(),
            port: 22,
            user: "root".to_owned(),
            host_keys,
            identity: Some(self.operator_path()),
        })
    }

    /// Returns an error if a machine of the cluster has the address.
    fn check_address_is_free(&self, address: Ipv4Addr) -> Result<(), EnvironmentError> {
        match self.machines()?.into_iter().find(|(_, machine)| machine.address == address) {
            Some((owner, _)) => Err(EnvironmentError::AddressTaken { owner, address }),
            None => Ok(()),
        }
    }

    /// Starts an existing machine, unless the machine is already running.
    async fn start(&self, machine: &Machine, address: Ipv4Addr) -> Result<Done, EnvironmentError> {
        if machine.running() {
            return Ok(Done::Before);
        }
        let _others_may_too = self.lock_cluster(LockMode::Shared).await?;
        machine.start(address).await?;
        Ok(Done::Now)
    }

    fn machine(&self, node: &NodeName) -> Machine {
        Machine::new(node, self.state.join("machines").join(node.as_str()), self.network.clone())
    }

    fn existing(&self, node: &NodeName) -> Result<Machine, EnvironmentError> {
        let machine = self.machine(node);
        machine.address().is_some().then_some(machine).ok_or_else(|| EnvironmentError::Absent(node.clone()))
    }

    /// Returns the operator's public key. If the key or the network does not exist, creates it.
    async fn operator_key(&self, address: Ipv4Addr) -> Result<String, EnvironmentError> {
        let _one_at_a_time = lock_file(&self.state.join("setup.lock"), LockMode::Alone).await?;
        self.network.ensure(address).await?;
        keys::ensure(&self.operator_path())?;
        keys::public(&self.operator_path())
    }

    fn operator_path(&self) -> PathBuf {
        self.state.join("operator_key")
    }

    /// Waits until no other process creates or starts the machine of `node`. The lock is needed because there is no lease before
    /// the first main exists, so two runs may want to create the same machine.
    async fn lock_machine(&self, node: &NodeName) -> Result<fs::File, EnvironmentError> {
        fs::create_dir_all(&self.state).map_err(file("creating", &self.state))?;
        lock_file(&self.state.join(format!("machine-{node}.lock")), LockMode::Alone).await
    }

    /// Waits for the cluster's lock. Creating machines takes the lock shared, so several machines can be created at the same
    /// time. Removing the network takes the lock exclusively.
    async fn lock_cluster(&self, turn: LockMode) -> Result<fs::File, EnvironmentError> {
        fs::create_dir_all(&self.state).map_err(file("creating", &self.state))?;
        lock_file(&self.state.join("machines.lock"), turn).await
    }
}

/// Checks that `fmp` runs as root and that no program is missing. `programs` are the missing programs.
fn preflight(programs: Vec<&'static str>) -> Result<(), EnvironmentError> {
    if !rustix::process::geteuid().is_root() {
        return Err(EnvironmentError::NotRoot);
    }
    if programs.is_empty() { Ok(()) } else { Err(EnvironmentError::Missing { programs }) }
}

/// How many processes may hold a lock at the same time.
#[derive(Debug, Clone, Copy)]
enum LockMode {
    /// All processes that ask for a shared lock.
    Shared,
    /// An exclusive lock, which only one process can hold.
    Alone,
}

/// Waits for the lock file `path`, which all runs of `fmp` on this computer use. Dropping the returned file releases the lock.
async fn lock_file(path: &Path, turn: LockMode) -> Result<fs::File, EnvironmentError> {
    let owned = path.to_owned();
    let waited = tokio::task::spawn_blocking(move || {
        let lock = fs::File::create(owned)?;
        match turn {
            LockMode::Shared => lock.lock_shared()?,
            LockMode::Alone => lock.lock()?,
        }
        Ok(lock)
    });
    waited.await.unwrap_or_else(|panic| Err(std::io::Error::other(panic))).map_err(file("locking", path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_belongs_to_one_machine() {
        let folder = tempfile::tempdir().unwrap();
        let local = Local::within("lab", folder.path(), folder.path());
        let machine = folder.path().join("lab/machines/main-3");
        fs::create_dir_all(&machine).unwrap();
        fs::write(machine.join("address"), "198.18.0.13\n").unwrap();
        let taken = local.check_address_is_free([198, 18, 0, 13].into()).unwrap_err();
        assert_eq!(taken.to_string(), "the machine main-3 has the address 198.18.0.13");
        local.check_address_is_free([198, 18, 0, 14].into()).unwrap();
    }
}
