//! What a hypervisor needs to know to provision a virtual machine: its place, sizes, image, network and login.

use std::{fmt, net::Ipv4Addr};

use serde::{Deserialize, Serialize};

use crate::Digest;

/// The serial number of a provisioned machine's data disk. The disk's stable name contains it.
pub const DATA_DISK_SERIAL: &str = "fmp-data";

/// The label of a Node that records where its machine was provisioned. [`MachinePlace::label`] is its value.
pub const PLACE_LABEL: &str = "fmp.io/machine-place";

/// The number of bytes that hypervisors call one GB, of memory and of disks.
const GB: u64 = 1 << 30;

/// A virtual machine that a hypervisor provisions from a cloud image. It contains no secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct MachineRequest {
    /// Where the machine is created.
    pub place: MachinePlace,
    /// The machine's processors, memory and disks.
    pub sizes: MachineSizes,
    /// The storage pool of libvirt, or the storage of Proxmox, that holds the disks.
    pub storage: String,
    /// The digest of the cloud image.
    pub image: Digest,
    /// Whether the processor is emulated, because the hypervisor has no KVM.
    pub is_emulated: bool,
    /// Whether the image boots only on a processor of the level `x86-64-v3`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_x86_64_v3: bool,
    /// The machine's address.
    pub address: Ipv4Addr,
    /// The prefix length of the machine's network.
    pub prefix: u8,
    /// The default gateway.
    pub gateway: Ipv4Addr,
    /// The DNS servers.
    pub dns: Vec<Ipv4Addr>,
    /// The hypervisor's bridge to the machine's network.
    pub bridge: String,
    /// The VLAN tag of the machine's network interface.
    pub vlan: Option<u16>,
    /// The user as whom FMP logs in. Any other than `root` gets `sudo`.
    pub user: String,
    /// The public keys that may log in, each as type and base64.
    pub login_keys: Vec<String>,
}

/// The hypervisor of a virtual machine, and the machine's id there.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct MachinePlace {
    /// One of libvirt's `hosts` as `cluster.toml` has it, or the name of a node of Proxmox.
    pub host: String,
    /// The id in Proxmox. It is unique in a cluster of Proxmox, and stays when the machine migrates.
    pub id: Option<u32>,
}

/// The sizes of a virtual machine. One GB has 2^30 bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct MachineSizes {
    /// The number of processors.
    pub cpus: u32,
    /// The size of the memory.
    pub memory_gb: u32,
    /// The size of the disk with the operating system.
    pub disk_gb: u32,
    /// The size of the empty data disk, if the machine has one.
    pub data_gb: Option<u32>,
}

impl MachinePlace {
    /// The place on the hypervisor `host`.
    pub fn new(host: impl Into<String>, id: Option<u32>) -> Self {
        Self { host: host.into(), id }
    }

    /// The value of [`PLACE_LABEL`]: the id, or else the hypervisor's name without user and port.
    pub fn label(&self) -> String {
        /// The length of the longest value of a label.
        const LONGEST: usize = 63;
        if let Some(id) = self.id {
            return id.to_string();
        }
        let host = self.host.rsplit('@').next().and_then(|host| host.split(':').next()).unwrap_or_default();
        host.get(..LONGEST).unwrap_or(host).trim_end_matches(['-', '.']).to_owned()
    }
}

impl fmt::Display for MachinePlace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.host)?;
        self.id.map_or(Ok(()), |id| write!(f, " (id {id})"))
    }
}

impl MachineSizes {
    /// The size of the memory in bytes.
    pub fn memory_bytes(&self) -> u64 {
        u64::from(self.memory_gb) * GB
    }

    /// The size of the disk with the operating system in bytes.
    pub fn disk_bytes(&self) -> u64 {
        u64::from(self.disk_gb) * GB
    }

    /// The size of the data disk in bytes.
    pub fn data_bytes(&self) -> Option<u64> {
        self.data_gb.map(|gb| u64::from(gb) * GB)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_label_of_a_place_stays_when_only_the_way_to_it_changes() {
        for host in ["kvm-1", "admin@kvm-1", "admin@corp@kvm-1:2222"] {
            assert_eq!(MachinePlace::new(host, None).label(), "kvm-1");
        }
        assert_eq!(MachinePlace::new("pve2", Some(211)).label(), "211");
        let long = format!("{}.example.org", "a".repeat(62));
        assert_eq!(MachinePlace::new(long, None).label(), "a".repeat(62));
    }
}
