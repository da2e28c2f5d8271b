//! Checks settings of the host that keep pods from working: files and a bridge of an earlier pod network, DNS servers that
//! pods can't reach, a faulty version of iptables, and a small MTU.

use super::finding;
use crate::{
    Finding, NodeName, Severity,
    observed::{Fact, Host, HostHealth, HostSetup},
    paths::{self, OWN_POD_NETWORK, POD_NETWORKS},
    spec::{Dns, NetworkMode, SettingsVersion, Spec},
};

/// The name of the bridge to which pods are connected, in FMP's pod network and in many others.
const BRIDGE: &str = "cni0";

/// The address at which systemd-resolved answers programs on the host.
const RESOLVED: &str = "127.0.0.53";

/// The MTU of Ethernet in bytes. Packets of pods have this size. With VXLAN, this includes the headers that the node adds.
const POD_MTU: u32 = 1500;

/// Checks one host. Nothing is found if FMP did not ask for these settings.
pub(super) fn findings(spec: &Spec, name: &NodeName, host: &Host) -> Vec<Finding> {
    let is_node = spec.nodes.get(name).is_some_and(|node| node.role.is_of_kubernetes());
    let Some(health) = host.health.as_ref().filter(|_| is_node) else { return Vec::new() };
    let found = [
        earlier_pod_network(spec, host, &health.setup),
        earlier_bridge(spec, host, health),
        dns_servers(spec, &health.setup),
        iptables(&health.setup),
        mtu(spec, name, host, health),
    ];
    let to_finding = |(check, severity, message, fix)| finding(name, check, severity, message, fix);
    found.into_iter().flatten().map(to_finding).collect()
}

/// A problem: the name of the check, the severity, the message and the solution.
type Found = Option<(&'static str, Severity, String, String)>;

/// Whether FMP's pod network uses the folder and the bridge in which an earlier network may have left something.
fn shares_usual_places(spec: &Spec) -> bool {
    let mode = spec.network.mode;
    mode != NetworkMode::External && paths::pod_networks(mode, spec.settings) == POD_NETWORKS
}

/// Reports files of another pod network that containerd would use instead of the wanted one.
fn earlier_pod_network(spec: &Spec, host: &Host, setup: &HostSetup) -> Found {
    let is_new = host.cluster_id == Fact::Absent;
    let (severity, effect) = match spec.network.mode {
        // The user's own pod network may have been installed before.
        NetworkMode::External if is_new => (Severity::Warning, "containerd uses the first file there"),
        NetworkMode::Routed | NetworkMode::Flannel if shares_usual_places(spec) => {
            (Severity::Error, "containerd uses the first file there, so pods would not get the cluster's network")
        }
        NetworkMode::External | NetworkMode::Routed | NetworkMode::Flannel => return None,
    };
    let is_first = |file: &&String| severity == Severity::Warning || file.as_str() < OWN_POD_NETWORK;
    let files: Vec<&str> = setup.pod_networks.iter().filter(is_first).map(String::as_str).collect();
    if files.is_empty() {
        return None;
    }
    let message = format!("{POD_NETWORKS} has {} of another pod network: {effect}", files.join(", "));
    let paths: String = files.iter().map(|file| format!(" {POD_NETWORKS}/{file}")).collect();
    Some(("pod-network", severity, message, format!("`rm{paths}`, unless another program on the host needs it")))
}

/// Reports a bridge with an address outside the node's pod range. The bridge plug-in then refuses to start pods.
fn earlier_bridge(spec: &Spec, host: &Host, health: &HostHealth) -> Found {
    if !shares_usual_places(spec) {
        return None;
    }
    let is_foreign = |address: &&_| host.pod_cidr.is_none_or(|range| !range.contains(**address));
    let address = health.links.get(BRIDGE)?.addresses.iter().find(is_foreign)?;
    let message =
        format!("the bridge {BRIDGE} of another pod network has the address {address}, so pods would not start");
    Some(("pod-bridge", Severity::Error, message, format!("`ip link delete {BRIDGE}`")))
}

/// Reports that pods would get a DNS server on the loopback interface. Pods have their own loopback interface, so they can't
/// reach this server.
fn dns_servers(spec: &Spec, setup: &HostSetup) -> Found {
    let is_local = |server: &&String| server.starts_with("127.") || *server == "::1";
    let server = setup.dns_servers.iter().find(is_local)?;
    let has_others = !setup.dns_servers_for_pods.is_empty();
    if server == RESOLVED && !has_others {
        return no_dns_servers(spec);
    }
    let is_replaced = match spec.settings {
        // Only the servers behind systemd-resolved are found.
        SettingsVersion::V1 => server == RESOLVED,
        SettingsVersion::V2 | SettingsVersion::V3 => true,
    };
    if has_others && is_replaced {
        return None;
    }
    let (severity, who) = match spec.components.dns {
        // Only pods that ask for the host's DNS servers get them.
        Dns::Coredns { forward: Some(_) } | Dns::None => (Severity::Warning, "pods with the host's DNS servers"),
        Dns::Coredns { forward: None } => (Severity::Error, "the cluster's DNS"),
    };
    let message = format!("/etc/resolv.conf names the DNS server {server}, which {who} can't reach");
    let known = setup.dns_servers_for_pods.join(", ");
    let known = if has_others { format!(" ({known})") } else { String::new() };
    let fix =
        format!("name the network's DNS servers{known} in /etc/resolv.conf, or with `forward` under [components.dns]");
    Some(("dns", severity, message, fix))
}

/// Reports that systemd-resolved knows no DNS server, as in a network without one. The host can't resolve names either, so
/// pods lose nothing.
fn no_dns_servers(spec: &Spec) -> Found {
    match spec.components.dns {
        Dns::Coredns { forward: Some(_) } | Dns::None => None,
        Dns::Coredns { forward: None } => Some((
            "dns",
            Severity::Warning,
            "the host has no DNS server, so the cluster's DNS resolves only cluster-internal names".to_owned(),
            "under [components.dns], set `forward` to the network's DNS servers, or to `[]` if it has none".to_owned(),
        )),
    }
}

/// Reports versions of iptables that lose or repeat rules in nftables mode
/// ([background](https://github.com/kubernetes-sigs/iptables-wrappers)).
fn iptables(setup: &HostSetup) -> Found {
    let told = setup.iptables.as_ref()?;
    let version = told.strip_prefix("iptables v")?.strip_suffix(" (nf_tables)")?;
    if !["1.8.0", "1.8.1", "1.8.2"].contains(&version) {
        return None;
    }
    let message = format!("iptables {version} loses rules for Services in its nftables mode");
    let fix = "`update-alternatives --set iptables /usr/sbin/iptables-legacy`, or update iptables to 1.8.3 or later";
    Some(("iptables", Severity::Error, message, fix.to_owned()))
}

/// Reports a new host whose link can't transport the packets of pods as they are. For running clusters `fmp doctor` compares
/// all nodes.
fn mtu(spec: &Spec, name: &NodeName, host: &Host, health: &HostHealth) -> Found {
    let address = spec.nodes.get(name)?.address;
    let (link, seen) = health.links.iter().find(|(_, link)| link.addresses.contains(&address))?;
    if host.cluster_id != Fact::Absent || spec.network.mode == NetworkMode::External || seen.mtu >= POD_MTU {
        return None;
    }
    let message = format!(
        "{link} has an MTU of {} bytes, and pods send packets of {POD_MTU} bytes: connections are slower, and hang where a \
         firewall drops ICMP",
        seen.mtu
    );
    Some(("mtu", Severity::Warning, message, format!("`ip link set {link} mtu {POD_MTU}`, if the network allows it")))
}
