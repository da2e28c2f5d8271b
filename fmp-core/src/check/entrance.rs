//! Checks of the nodes that share a virtual IP address: their programs, ports and networks.

use super::{CheckedHost, ports};
use crate::{
    Finding,
    net::{AddressRange, Cidr},
    spec::{Role, Spec},
};

/// The programs that these nodes need. `keepalived` moves the address. `bash` runs the check script, because POSIX
/// shells can't open TCP connections.
pub(super) const PROGRAMS: [&str; 2] = ["bash", "keepalived"];

/// The virtual IP addresses that the nodes of a role share.
pub(super) struct VirtualAddresses {
    /// All these addresses.
    addresses: Vec<AddressRange>,
    /// The section of `cluster.toml` that contains the addresses.
    section: &'static str,
    /// The TCP port at the address that no other program on the nodes may use. `None` if there is no such port.
    pub(super) port: Option<u16>,
}

/// The virtual IP addresses that the nodes of `role` share. `None` if they share none.
pub(super) fn virtual_addresses(spec: &Spec, role: Role) -> Option<VirtualAddresses> {
    match role {
        Role::Main => {
            let shared = spec.api_entrance.shared()?;
            let addresses = vec![AddressRange::from(shared.address)];
            Some(VirtualAddresses { addresses, section: "entrance.api", port: Some(shared.port) })
        }
        // The ports at this address belong to the ingress controller, whose ports are checked separately.
        Role::Work => {
            let shared = spec.apps_entrance.shared()?;
            let addresses = [AddressRange::from(shared.address)].into_iter().chain(shared.services.iter().copied());
            Some(VirtualAddresses { addresses: addresses.collect(), section: "entrance.apps", port: None })
        }
        Role::Images => None,
    }
}

/// The TCP ports of the ingress controller on nodes of `role`. There are none if it does not run on these nodes.
pub(super) fn ingress(spec: &Spec, role: Role) -> &'static [u16] {
    if role == spec.component_role() { spec.components.ingress.ports() } else { &[] }
}

pub(super) fn entrance(host: &CheckedHost<'_>) -> Vec<Finding> {
    let Some(VirtualAddresses { addresses, section, port }) = host.virtual_addresses else { return Vec::new() };
    let mut findings = Vec::new();
    for program in host.missing_programs(PROGRAMS.into_iter()) {
        let message =
            format!("`{program}` is not installed, but `kind = \"keepalived\"` under [{section}] requires it");
        findings.extend(host.error(message, host.install_instruction(program)));
    }
    findings.extend(port.iter().flat_map(|port| ports::port_conflicts(host, *port, "the API's entrance")));
    findings.extend(addresses.iter().filter_map(|range| unreachable_address_warning(host, section, *range)).flatten());
    findings
}

/// Reports virtual IP addresses outside the machine's network, because other machines in the network would not find
/// them. The network is unknown if the machine's address has no prefix length. Then nothing is reported.
fn unreachable_address_warning(host: &CheckedHost<'_>, section: &str, range: AddressRange) -> Option<Vec<Finding>> {
    let link = Cidr::containing(host.node.address, *host.facts.prefixes.get(&host.node.address)?);
    if link.contains(range.first()) && link.contains(range.last()) {
        return None;
    }
    let message =
        format!("{range} under [{section}] is not in this machine's network {link}, so machines there can't reach it");
    Some(host.warning(message, "choose free addresses in that network, or add routes to these"))
}
