//! Trials: tests that FMP runs on new hosts before the first step. They show whether the hosts reach each other, and whether they
//! can run programs that FMP uploads. An observation of a single host can't show this.
//!
//! [`trials`] chooses the trials, and [`Trials::findings`] turns their results into findings. Providers carry them out.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use super::finding;
use crate::{
    Finding, NodeName, Severity,
    observed::{Fact, Host, Observed},
    ports::VXLAN_PORT,
    spec::{IMAGES_PORT, ImageSource, NetworkMode, Role, Spec},
};

/// The architecture of the program that FMP uploads for a trial, as `uname -m` prints it.
const PROGRAM_ARCHITECTURE: &str = "x86_64";

/// The largest number of hosts that a finding names.
const MAX_NAMED_HOSTS: usize = 3;

/// A port of a host to which other hosts of the cluster connect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Port {
    /// A TCP port.
    Tcp(u16),
    /// A UDP port.
    Udp(u16),
}

impl Port {
    /// The port's number.
    pub const fn number(self) -> u16 {
        match self {
            Self::Tcp(number) | Self::Udp(number) => number,
        }
    }

    /// The program that uses the port.
    const fn purpose(self) -> &'static str {
        match self {
            Self::Tcp(2379 | 2380) => "etcd",
            Self::Tcp(6443) => "kube-apiserver",
            Self::Tcp(10250) => "kubelet",
            Self::Tcp(_) => "image storage",
            Self::Udp(_) => "flannel",
        }
    }
}

/// Writes the port as firewalls name it, such as `6443/tcp`.
impl fmt::Display for Port {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(number) => write!(f, "{number}/tcp"),
            Self::Udp(number) => write!(f, "{number}/udp"),
        }
    }
}

/// A connection from one host to a port of another host.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Connection {
    /// The host that connects.
    pub from: NodeName,
    /// The host that listens.
    pub to: NodeName,
    /// The port of the host that listens.
    pub port: Port,
}

/// The trials to run. They leave nothing on a host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Trials {
    /// The hosts that have to run an uploaded program.
    pub programs: BTreeSet<NodeName>,
    /// The connections to try.
    pub connections: BTreeSet<Connection>,
    /// The ports at which a host has to listen during the trial, because no program listens there yet.
    pub listeners: BTreeMap<NodeName, BTreeSet<Port>>,
}

/// The results of trials. A trial that could not be carried out has no result.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrialResults {
    /// The hosts that did not run the uploaded program, each with the reason.
    pub refused_programs: BTreeMap<NodeName, ProgramRefusal>,
    /// The connections that failed although the other host listened.
    pub failed_connections: BTreeSet<Connection>,
}

/// Why a host does not run a program that FMP uploaded.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProgramRefusal {
    /// fapolicyd is active. It allows only programs from packages.
    Fapolicyd,
    /// Astra Linux's closed software environment is active. It allows only signed programs.
    ClosedEnvironment,
    /// The file system at this path is mounted with `noexec`.
    NoExec(String),
    /// The cause is unknown. The text is the host's error message.
    Other(String),
}

/// The trials for a cluster. Only connections from or to new hosts are tried. Hosts with another Kubernetes installer
/// take no part, because they may be in use.
///
/// The number of connections grows with the number of hosts, not with its square: each host tries the mains, each main
/// tries the kubelets, and each host tries flannel's port of the next host.
pub fn trials(spec: &Spec, observed: &Observed) -> Trials {
    let hosts: BTreeMap<&NodeName, &Host> = spec
        .nodes
        .keys()
        .filter_map(|name| Some((name, observed.host(name)?)))
        .filter(|(_, host)| host.strangers.is_empty())
        .collect();
    let is_new = |name: &NodeName| hosts.get(name).is_some_and(|host| host.cluster_id == Fact::Absent);
    let new_hosts = hosts.iter().filter(|(name, _)| is_new(name));
    let programs = new_hosts.filter(|(_, host)| host.facts.architecture == PROGRAM_ARCHITECTURE);
    let mut trials = Trials { programs: programs.map(|(name, _)| (*name).clone()).collect(), ..Trials::default() };
    for (from, to, port) in wanted_connections(spec) {
        if !hosts.contains_key(from) || !hosts.contains_key(to) || !(is_new(from) || is_new(to)) {
            continue;
        }
        let is_used = match port {
            Port::Tcp(number) => hosts[to].facts.listeners.contains_key(&number),
            Port::Udp(_) => false,
        };
        if is_new(to) && !is_used {
            trials.listeners.entry(to.clone()).or_default().insert(port);
        } else if !is_used {
            continue;
        }
        trials.connections.insert(Connection { from: from.clone(), to: to.clone(), port });
    }
    trials
}

/// The connections that a cluster needs between its hosts.
fn wanted_connections(spec: &Spec) -> Vec<(&NodeName, &NodeName, Port)> {
    let nodes: Vec<&NodeName> =
        spec.nodes.iter().filter(|(_, node)| node.role.is_of_kubernetes()).map(|(name, _)| name).collect();
    let mut wanted = Vec::new();
    for (main, _) in spec.mains() {
        for node in nodes.iter().copied().filter(|node| *node != main) {
            wanted.push((node, main, Port::Tcp(6443)));
            wanted.push((main, node, Port::Tcp(10250)));
            if spec.has_role(node.as_str(), Role::Main) {
                wanted.extend([2379, 2380].map(|port| (node, main, Port::Tcp(port))));
            }
        }
    }
    if let (ImageSource::Storage, Some((storage, _))) = (&spec.images, spec.image_storage()) {
        wanted.extend(nodes.iter().map(|node| (*node, storage, Port::Tcp(IMAGES_PORT))));
    }
    match spec.network.mode {
        NetworkMode::Flannel if nodes.len() > 1 => {
            let next = nodes.iter().cycle().skip(1);
            wanted.extend(nodes.iter().zip(next).map(|(node, next)| (*node, *next, Port::Udp(VXLAN_PORT))));
        }
        NetworkMode::Flannel | NetworkMode::Routed | NetworkMode::External => {}
    }
    wanted
}

impl TrialResults {
    /// Adds the results of another provider.
    pub fn merge(&mut self, other: Self) {
        self.refused_programs.extend(other.refused_programs);
        self.failed_connections.extend(other.failed_connections);
    }

    /// The problems that the trials have found. All of them are errors.
    pub fn findings(&self, observed: &Observed) -> Vec<Finding> {
        let mut blocked: BTreeMap<&NodeName, (BTreeSet<Port>, BTreeSet<&NodeName>)> = BTreeMap::new();
        for Connection { from, to, port } in &self.failed_connections {
            let (ports, sources) = blocked.entry(to).or_default();
            ports.insert(*port);
            sources.insert(from);
        }
        let connections = blocked.into_iter().map(|(host, (ports, sources))| {
            let firewall = observed.host(host).and_then(|host| host.facts.firewall.as_deref());
            connection_finding(host, &ports, &sources, firewall)
        });
        let programs = self.refused_programs.iter().map(|(host, why)| program_finding(host, why));
        connections.chain(programs).collect()
    }
}

fn connection_finding(
    host: &NodeName,
    ports: &BTreeSet<Port>,
    sources: &BTreeSet<&NodeName>,
    firewall: Option<&str>,
) -> Finding {
    let listed = ports.iter().map(|port| format!("{port} ({})", port.purpose())).collect::<Vec<_>>().join(", ");
    let mut from = sources.iter().take(MAX_NAMED_HOSTS).map(|name| name.as_str()).collect::<Vec<_>>().join(", ");
    if let Some(others @ 1..) = sources.len().checked_sub(MAX_NAMED_HOSTS) {
        from = format!("{from} and {others} more");
    }
    let fix = match firewall {
        Some("firewalld") => {
            let ports = ports.iter().map(|port| format!(" --add-port={port}")).collect::<String>();
            // Without its second command, firewalld would reject packets between pods.
            format!(
                "`systemctl disable --now firewalld`; or `firewall-cmd --permanent{ports}`, `firewall-cmd --permanent \
                 --zone=trusted --add-source=RANGE` for the ranges of pods and Services, and `firewall-cmd --reload`"
            )
        }
        Some("ufw") => {
            let ports = ports.iter().map(|port| format!("`ufw allow {port}`")).collect::<Vec<_>>().join(", ");
            format!("{ports}; or `ufw disable`")
        }
        Some(_) | None => "allow these ports between all nodes: in the host's nftables or iptables rules, and in \
                           firewalls or security groups of the network"
            .to_owned(),
    };
    finding(host, "connection", Severity::Error, format!("{from} can't connect to {listed} of this host"), fix)
}

fn program_finding(host: &NodeName, why: &ProgramRefusal) -> Finding {
    let (message, fix) = match why {
        ProgramRefusal::Fapolicyd => (
            "fapolicyd does not let the host run programs that FMP uploads".to_owned(),
            "allow /opt/fmp/ and the directories of containerd and the kubelet in a file in /etc/fapolicyd/rules.d, or \
             `systemctl disable --now fapolicyd`"
                .to_owned(),
        ),
        ProgramRefusal::ClosedEnvironment => (
            "Astra Linux's closed software environment does not let the host run unsigned programs".to_owned(),
            "`astra-digsig-control disable`, then reboot".to_owned(),
        ),
        ProgramRefusal::NoExec(place) => (
            format!("{place} is mounted with `noexec`, and FMP installs programs there"),
            format!("`mount -o remount,exec {place}`, and remove `noexec` from /etc/fstab"),
        ),
        ProgramRefusal::Other(error) => (
            format!("the host does not run programs that FMP uploads: {error}"),
            "look for the cause in the kernel's log (`journalctl -k`), and in the host's security software".to_owned(),
        ),
    };
    finding(host, "upload", Severity::Error, message, fix)
}
