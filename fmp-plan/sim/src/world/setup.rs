//! The description from which a new world is created.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
};

use fmp_core::{
    NodeName,
    observed::{Cgroup, ClockSync, Disk, HostFacts},
    spec::{Environment, Role, Spec},
};

use super::Pace;

/// The initial state of a world.
#[derive(Debug, Clone)]
pub struct Setup {
    /// The time at which the world begins, in seconds since 1970.
    pub now: i64,
    /// `Local`: machines do not exist until a run creates them. `Ssh`: machines exist and run, without anything from FMP.
    pub environment: Environment,
    /// The main nodes, with their addresses.
    pub mains: BTreeMap<NodeName, Ipv4Addr>,
    /// The work nodes, with their addresses.
    pub works: BTreeMap<NodeName, Ipv4Addr>,
    /// The machine that stores images, with its address, if there is one.
    pub images: BTreeMap<NodeName, Ipv4Addr>,
    /// The disks that each node names for its volume. The node's machine has these disks, and they are empty.
    pub disks: BTreeMap<NodeName, BTreeSet<String>>,
    /// The facts that all machines share. Each machine adds its own host name, machine id and addresses.
    pub machine: HostFacts,
    /// The version that a kubelet reports, such as `v1.29.15`, if the path of its program does not contain the version.
    pub kubelet_version: String,
    /// How fast the machines are.
    pub pace: Pace,
}

impl Setup {
    /// Returns a setup with all nodes of `spec`, including nodes that are being removed.
    pub fn of(spec: &Spec) -> Self {
        let of_role = |role| {
            let all = spec.everyone().filter(move |(_, node)| node.role == role);
            all.map(|(name, node)| (name.clone(), node.address)).collect()
        };
        let (mains, works, images) = (of_role(Role::Main), of_role(Role::Work), of_role(Role::Images));
        let disks = spec.everyone().filter(|(_, node)| !node.disks.is_empty());
        let disks = disks.map(|(name, node)| (name.clone(), node.disks.clone())).collect();
        let environment = match spec.environment {
            _ if !spec.makes_machines() => Environment::Ssh,
            Environment::Local => Environment::Local,
            Environment::Ssh | Environment::Sim => Environment::Sim,
        };
        Self { images, disks, ..Self::new(environment, mains, works, &spec.kubernetes.to_string()) }
    }

    /// Returns a setup with large machines whose clocks show November 2023.
    pub fn new(
        environment: Environment,
        mains: BTreeMap<NodeName, Ipv4Addr>,
        works: BTreeMap<NodeName, Ipv4Addr>,
        kubernetes: &str,
    ) -> Self {
        let kubelet_version = format!("v{kubernetes}");
        Self {
            now: 1_700_000_000,
            environment,
            mains,
            works,
            images: BTreeMap::new(),
            disks: BTreeMap::new(),
            machine: machine(),
            kubelet_version,
            pace: Pace::Instant,
        }
    }
}

/// The facts of a machine with a fresh Debian 12.
pub fn machine() -> HostFacts {
    HostFacts {
        hostname: String::new(),
        machine_id: String::new(),
        architecture: "x86_64".to_owned(),
        os_id: "debian".to_owned(),
        os_version: "12".to_owned(),
        os_name: "Debian GNU/Linux 12 (bookworm)".to_owned(),
        kernel: "6.1.0-18-amd64".to_owned(),
        systemd: 252,
        cpus: 16,
        memory_bytes: 64 << 30,
        root_bytes: 500 << 30,
        root_free_bytes: 490 << 30,
        disks: vec![Disk { name: "vda".to_owned(), bytes: 500 << 30 }],
        cgroup: Cgroup::V2,
        swap_bytes: 0,
        clock_offset_ms: 0,
        clock_sync: ClockSync::Synchronised,
        programs: BTreeMap::new(),
        modules: BTreeSet::new(),
        // The defaults of Debian's kernel.
        sysctls: [("net.ipv4.ip_forward", "0"), ("net.ipv4.conf.all.rp_filter", "0")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into(),
        listeners: BTreeMap::new(),
        addresses: BTreeSet::new(),
        prefixes: BTreeMap::new(),
        selinux_off: BTreeSet::new(),
        firewall: None,
    }
}
