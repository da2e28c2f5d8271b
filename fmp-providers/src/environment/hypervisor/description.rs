//! The description of a machine on its hypervisor, in which FMP records the owner, the progress and the public host keys.
//!
//! The description takes the place of a state file. It consists of lines `fmp-KEY: VALUE`; other lines are ignored.

use std::{fmt, net::Ipv4Addr};

use fmp_core::NodeName;

use super::Vm;

/// What FMP has recorded about a machine.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Description {
    pub(super) cluster: String,
    pub(super) node: NodeName,
    /// The UUID of the machine. A clone has the same description and another UUID.
    pub(super) uuid: String,
    /// The hardware address, by which the guest recognises its network interface.
    pub(super) mac: String,
    pub(super) address: Ipv4Addr,
    pub(super) stage: Stage,
}

/// How far a machine is. Keys are public SSH host keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Stage {
    /// The machine may lack its disks and its seed.
    Created,
    /// The machine has a seed with the `temporary` key. `settings` is a digest of what else the first boot depends on.
    Seeded { temporary: String, settings: String },
    /// The guest has generated its `lasting` key, and shows one of both.
    Switching { temporary: String, lasting: String },
    /// The guest shows its `lasting` key. The seed may still exist.
    Switched { lasting: String },
    /// The machine is finished.
    Ready { lasting: String },
    /// The machine is off, and its disks may be gone.
    Deleting,
}

impl Description {
    /// Returns the node of `cluster` for which FMP has made `vm`.
    pub(super) fn owner(cluster: &str, vm: &Vm) -> Option<NodeName> {
        let value = |key| value(&vm.description, key);
        let is_ours = value("cluster")? == cluster && value("uuid")?.eq_ignore_ascii_case(&vm.uuid);
        value("node")?.parse().ok().filter(|_| is_ours)
    }

    /// Reads a description. Returns `None` if a line is missing or damaged, or if a later release has added the stage.
    pub(super) fn read(text: &str) -> Option<Self> {
        let value = |key| value(text, key).map(str::to_owned);
        let (temporary, lasting) = (value("temporary-key"), value("host-key"));
        let stage = match value("stage")?.as_str() {
            "created" => Stage::Created,
            "seeded" => Stage::Seeded { temporary: temporary?, settings: value("settings")? },
            "switching" => Stage::Switching { temporary: temporary?, lasting: lasting? },
            "switched" => Stage::Switched { lasting: lasting? },
            "ready" => Stage::Ready { lasting: lasting? },
            "deleting" => Stage::Deleting,
            _ => return None,
        };
        let (node, address) = (value("node")?.parse().ok()?, value("address")?.parse().ok()?);
        Some(Self { cluster: value("cluster")?, node, uuid: value("uuid")?, mac: value("mac")?, address, stage })
    }
}

fn value<'t>(text: &'t str, key: &str) -> Option<&'t str> {
    text.lines().find_map(|line| Some(line.trim().strip_prefix("fmp-")?.strip_prefix(key)?.strip_prefix(':')?.trim()))
}

impl fmt::Display for Description {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cluster, node, uuid, mac, address, stage } = self;
        writeln!(f, "FMP has made this machine. Do not change the following lines.")?;
        write!(
            f,
            "fmp-cluster: {cluster}\nfmp-node: {node}\nfmp-uuid: {uuid}\nfmp-mac: {mac}\nfmp-address: {address}\n"
        )?;
        f.write_str("fmp-stage: ")?;
        match stage {
            Stage::Created => write!(f, "created"),
            Stage::Seeded { temporary, settings } => {
                write!(f, "seeded\nfmp-temporary-key: {temporary}\nfmp-settings: {settings}")
            }
            Stage::Switching { temporary, lasting } => {
                write!(f, "switching\nfmp-temporary-key: {temporary}\nfmp-host-key: {lasting}")
            }
            Stage::Switched { lasting } => write!(f, "switched\nfmp-host-key: {lasting}"),
            Stage::Ready { lasting } => write!(f, "ready\nfmp-host-key: {lasting}"),
            Stage::Deleting => write!(f, "deleting"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The text of a finished machine, as hypervisors have stored it. Later releases have to read it.
    const STORED: &str = "FMP has made this machine. Do not change the following lines.\nfmp-cluster: shop\n\
                          fmp-node: main-1\nfmp-uuid: 0a1b\nfmp-mac: 02:00:00:00:00:01\nfmp-address: 192.0.2.11\n\
                          fmp-stage: ready\nfmp-host-key: ssh-ed25519 BBBB";

    #[test]
    fn every_stage_is_read_as_it_was_written() {
        let ready = Description::read(STORED).unwrap();
        assert_eq!(ready.to_string(), STORED);
        let (temporary, lasting) = ("ssh-ed25519 AAAA".to_owned(), "ssh-ed25519 BBBB".to_owned());
        for stage in [
            Stage::Created,
            Stage::Seeded { temporary: temporary.clone(), settings: "12ab".to_owned() },
            Stage::Switching { temporary, lasting: lasting.clone() },
            Stage::Switched { lasting },
            Stage::Deleting,
        ] {
            let description = Description { stage, ..ready.clone() };
            assert_eq!(Description::read(&description.to_string()), Some(description));
        }
    }

    #[test]
    fn notes_and_other_line_ends_change_nothing() {
        let edited = format!("Rack 4, ask the network team\n{}\n", STORED.replace('\n', " \r\n"));
        assert_eq!(Description::read(&edited), Description::read(STORED));
    }

    #[test]
    fn a_clone_and_a_machine_of_another_cluster_have_no_owner() {
        let vm = |uuid: &str| Vm { uuid: uuid.to_owned(), description: STORED.to_owned(), ..Vm::default() };
        assert_eq!(Description::owner("shop", &vm("0A1B")), "main-1".parse().ok());
        assert_eq!(Description::owner("shop", &vm("ffff")), None);
        assert_eq!(Description::owner("sho", &vm("0a1b")), None);
    }
}
