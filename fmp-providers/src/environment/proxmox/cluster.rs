//! What a Proxmox cluster says about its members and machines. Nothing here changes anything.

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use serde::Deserialize;
use serde_json::Value;

use super::{
    api::{Calls, Endpoint},
    config::{Config, DATA_DISK, SYSTEM_DISK},
};
use crate::environment::hypervisor::{HypervisorError, Slot, Vm};

/// An entry of `/cluster/status`: the cluster itself, or one of its members. A single server reports only itself.
#[derive(Debug, Deserialize)]
struct StatusEntry {
    #[serde(rename = "type")]
    kind: String,
    name: String,
    #[serde(default)]
    quorate: Flag,
    #[serde(default)]
    online: Flag,
}

/// A boolean, which Proxmox sends as a number.
#[derive(Debug, Default, Deserialize)]
pub(super) struct Flag(Value);

impl Flag {
    pub(super) fn is_set(&self) -> bool {
        self.0 == 1 || self.0 == true || self.0 == "1"
    }
}

/// A machine or container in `/cluster/resources`. The list leaves out those that the token may not see.
#[derive(Debug, Deserialize)]
pub(super) struct Guest {
    pub(super) vmid: u32,
    pub(super) node: String,
    #[serde(rename = "type")]
    kind: String,
    /// Missing for a few seconds after its creation, and while its member is offline.
    pub(super) name: Option<String>,
}

impl Guest {
    pub(super) fn is_machine(&self) -> bool {
        self.kind == "qemu"
    }

    /// Whether this may be a machine of the slot's cluster, also if `cluster.toml` has another id for it by now, or no table.
    pub(super) fn may_belong_to(&self, slot: &Slot) -> bool {
        self.is_machine()
            && (slot.id == Some(self.vmid) || self.name.as_ref().is_none_or(|name| name.starts_with(&slot.prefix)))
    }
}

/// The answer of `status/current`.
#[derive(Debug, Deserialize)]
pub(super) struct State {
    status: String,
    lock: Option<String>,
    cpus: Option<u32>,
    maxmem: Option<u64>,
    ha: Option<HighAvailability>,
}

#[derive(Debug, Deserialize)]
struct HighAvailability {
    #[serde(default)]
    managed: Flag,
}

impl State {
    /// A hibernated machine counts as running, because it continues with its old memory.
    pub(super) fn is_running(&self) -> bool {
        self.status != "stopped" || self.lock.as_deref() == Some("suspended")
    }
}

/// A URL that answers for a cluster with a quorum. Without a quorum, a member may have an old list of machines.
#[derive(Debug)]
pub(super) struct Quorate<'a> {
    pub(super) endpoint: &'a Endpoint,
    status: Vec<StatusEntry>,
}

impl<'a> Quorate<'a> {
    /// Asks all URLs at the same time, and returns the first that has a quorum. Errors are about `host`.
    pub(super) async fn find(endpoints: &'a [Endpoint], host: &str) -> Result<Self, HypervisorError> {
        let ask = |at: usize| async move { (at, Self::at(&endpoints[at], host).await) };
        let mut answers: FuturesUnordered<_> = (0..endpoints.len()).map(ask).collect();
        let mut errors = Vec::new();
        while let Some((at, answer)) = answers.next().await {
            match answer {
                Ok(quorate) => return Ok(quorate),
                Err(error) => errors.push((matches!(error, HypervisorError::Silent { .. }), at, error)),
            }
        }
        // An answer says more than silence. The order of the URLs keeps the reason in a plan the same.
        let first = errors.into_iter().min_by_key(|(is_silent, at, _)| (*is_silent, *at)).map(|(.., error)| error);
        Err(first
            .unwrap_or_else(|| HypervisorError::Silent { host: host.to_owned(), why: "`urls` is empty".to_owned() }))
    }

    pub(super) async fn at(endpoint: &'a Endpoint, host: &str) -> Result<Self, HypervisorError> {
        let calls = endpoint.calls(host, "reading the state of the cluster");
        let status: Vec<StatusEntry> = calls.get(&["cluster", "status"], &[]).await?;
        if status.iter().any(|entry| entry.kind == "cluster" && !entry.quorate.is_set()) {
            return Err(calls.silent("has no quorum"));
        }
        Ok(Self { endpoint, status })
    }

    /// Refuses a name that this cluster does not have, since another cluster may have its machines. Also refuses a member that the
    /// cluster does not reach: a request for it would only wait.
    pub(super) fn check_online(&self, host: &str) -> Result<(), HypervisorError> {
        let members = || self.status.iter().filter(|entry| entry.kind == "node");
        let host = host.to_owned();
        match members().find(|member| member.name == host) {
            Some(member) if member.online.is_set() => Ok(()),
            Some(_) => Err(HypervisorError::Silent { host, why: "its cluster reports it as offline".to_owned() }),
            None => {
                let mut names: Vec<&str> = members().map(|member| &*member.name).collect();
                names.sort_unstable();
                let why = format!("Proxmox has no node with this name, only {}", names.join(", "));
                Err(HypervisorError::NoAccess {
                    host,
                    why,
                    remedy: "correct `host` in the node's table `vm`".to_owned(),
                })
            }
        }
    }

    pub(super) async fn guests(&self, host: &str) -> Result<Vec<Guest>, HypervisorError> {
        self.endpoint.calls(host, "listing the machines").get(&["cluster", "resources"], &[("type", "vm")]).await
    }

    /// Whether no machine or container of the whole cluster has this id. Unlike lists, the answer does not depend on privileges.
    pub(super) async fn is_free(&self, host: &str, id: u32) -> Result<bool, HypervisorError> {
        let calls = self.endpoint.calls(host, format!("looking for the id {id}"));
        let is_about_id = |why: &String| why.contains("already exists");
        match calls.get_or_refusal::<Value>(&["cluster", "nextid"], &[("vmid", &id.to_string())]).await? {
            Ok(free) if free == id || free.as_str() == Some(&id.to_string()) => Ok(true),
            Ok(other) => Err(calls.failed(&format!("the answer is {other}"))),
            Err(refusal) if refusal.errors.iter().filter_map(|errors| errors.get("vmid")).any(is_about_id) => Ok(false),
            Err(refusal) => Err(calls.refused(&refusal)),
        }
    }

    /// Whether Proxmox says that the token may not see machines at this path of its permissions, such as `/pool/fmp`.
    pub(super) async fn is_blind_at(&self, host: &str, path: &str) -> Result<bool, HypervisorError> {
        let calls = self.endpoint.calls(host, "reading the token's privileges");
        let privileges: Value = calls.get(&["access", "permissions"], &[("path", path)]).await?;
        Ok(privileges.get(path).is_some_and(|privileges| privileges.get("VM.Audit").is_none()))
    }

    /// Reads a machine from its own member. The list of the cluster is up to ten seconds old.
    pub(super) async fn read(&self, guest: &Guest) -> Result<Vm, HypervisorError> {
        let (host, id) = (&guest.node, guest.vmid.to_string());
        self.check_online(host)?;
        let calls = self.endpoint.calls(host, format!("reading the machine {id}"));
        let (config, state) = tokio::try_join!(config_of(&calls, host, &id), state_of(&calls, host, &id))?;
        // Proxmox writes the description only when the disks are complete.
        if config.text("lock").as_deref() == Some("create") {
            return Err(HypervisorError::Busy { host: host.clone(), said: format!("it creates the machine {id}") });
        }
        Ok(Vm {
            name: config.text("name").unwrap_or_default(),
            host: host.clone(),
            id: Some(guest.vmid),
            uuid: config.uuid(),
            description: config.text("description").unwrap_or_default(),
            is_running: Some(state.is_running()),
            may_restart: config.starts_with_host() || state.ha.is_some_and(|ha| ha.managed.is_set()),
            cpus: state.cpus,
            memory_bytes: state.maxmem,
            disk_bytes: config.disk_bytes(SYSTEM_DISK),
            data_bytes: config.disk_bytes(DATA_DISK),
        })
    }
}

pub(super) async fn config_of(calls: &Calls<'_>, host: &str, id: &str) -> Result<Config, HypervisorError> {
    calls.get(&["nodes", host, "qemu", id, "config"], &[]).await
}

pub(super) async fn state_of(calls: &Calls<'_>, host: &str, id: &str) -> Result<State, HypervisorError> {
    calls.get(&["nodes", host, "qemu", id, "status", "current"], &[]).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_whose_table_was_removed_is_still_read() {
        let slot = Slot::new("lab", &"main-1".parse().unwrap(), "pve1", Some(211));
        for (vmid, name, is_read) in [(211, "renamed", true), (213, "lab-main-3", true), (300, "laboratory", false)] {
            let guest = Guest { vmid, node: "pve1".to_owned(), kind: "qemu".to_owned(), name: Some(name.to_owned()) };
            assert_eq!(guest.may_belong_to(&slot), is_read, "{name}");
        }
    }
}
