//! Entrances: virtual IP addresses at which clients reach the API or applications. keepalived moves each address
//! between the nodes of a role.
//!
//! keepalived comes from the operating system. The configuration works with keepalived 2.0.10 (Astra Linux SE 1.7) and
//! later. At the address of the main nodes, the load balancer of the node that holds the address answers. It passes
//! connections on to all API servers. At the address of the work nodes, the ingress controller of the node that holds
//! the address answers itself. So the ingress controller sees the addresses of clients.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    net::Ipv4Addr,
};

use super::{
    common::Common,
    paths::{
        self, KEEPALIVED as CONFIG, READY_PORT, key,
        unit::{BALANCER, ENTRANCE as UNIT},
    },
    recipe::Recipe,
    service::{self, RESTART_DELAY, Ready, Service, ServiceKind, reload},
    this_node::ThisNode,
};
use crate::{
    NodeName,
    net::AddressRange,
    resource::Input,
    spec::{AppsAddress, Node, Role, SettingsVersion, SharedAddress, Spec},
};

const PROGRAM: &str = "/usr/sbin/keepalived";
/// The file that keepalived reads with the settings of the first release: [`CONFIG`] with the name of the network interface
/// filled in.
const GENERATED_CONFIG_1: &str = "/run/fmp/keepalived.conf";
const LINK_SCRIPT: &str = "/opt/fmp/libexec/entrance-link.sh";
const READY_SCRIPT: &str = "/opt/fmp/libexec/entrance-ready.sh";

/// The time in seconds between two VRRP messages. If the node that holds the address sends no message for a little more
/// than three such intervals (less than 0.8 s), another node takes the address over. A client that connects in that
/// moment succeeds with its second attempt, one second later. A machine that is busy for half a second keeps the
/// address.
const ADVERT_S: &str = "0.2";

/// The number of failed checks in a row after which a node gives the address up. One late answer of a busy machine is
/// not enough. A load balancer that crashed is running again before the next check. A machine that crashed needs no
/// check, because it sends no VRRP messages.
const MAX_FAILED_CHECKS: u32 = 2;

/// The priorities of the first and the last node. An address does not move back to a node with a higher priority
/// (`nopreempt`). The priorities only decide how long a node waits before it takes an address over. A node with a lower
/// priority waits a little longer, so that two nodes don't take the address at the same time.
const PRIORITIES: (usize, usize) = (250, 50);

/// A virtual IP address and the nodes that share it.
#[derive(Clone, Copy)]
struct VirtualAddress<'a> {
    role: Role,
    address: Ipv4Addr,
    router_id: u8,
    /// The TCP ports at which a work node must answer to hold the address.
    ports: &'a BTreeSet<u16>,
    /// Addresses for Services. They are always on the node that holds `address`.
    services: &'a [AddressRange],
}

const NO_PORTS: &BTreeSet<u16> = &BTreeSet::new();

impl<'a> VirtualAddress<'a> {
    fn of(spec: &'a Spec, role: Role) -> Option<Self> {
        match role {
            Role::Main => {
                let SharedAddress { address, router_id, port: _ } = spec.api_entrance.shared()?;
                Some(Self { role, address, router_id, ports: NO_PORTS, services: &[] })
            }
            Role::Work => {
                let AppsAddress { address, ports, router_id, services } = spec.apps_entrance.shared()?;
                Some(Self { role, address: *address, router_id: *router_id, ports, services })
            }
            Role::Images => None,
        }
    }

    /// The name of the VRRP instance in keepalived's configuration.
    const fn name(self) -> &'static str {
        match self.role {
            Role::Main => "api",
            Role::Work | Role::Images => "apps",
        }
    }

    const fn about(self) -> &'static str {
        match self.role {
            Role::Main => "The address that all main nodes share",
            Role::Work | Role::Images => "The address that all work nodes share",
        }
    }

    /// The name of the entrance and of the nodes that share it, for the comment at the top of the configuration.
    const fn title(self) -> (&'static str, &'static str) {
        match self.role {
            Role::Main => ("The API's entrance", "main"),
            Role::Work | Role::Images => ("The applications' entrance", "work node"),
        }
    }

    /// The script that decides whether a node may hold the address. On a main node the script asks the load balancer
    /// whether any API server is ready. On a work node it connects to the node's own ports.
    const fn script(self) -> &'static str {
        match self.role {
            Role::Main => include_str!("data/entrance-ready.sh"),
            Role::Work | Role::Images => include_str!("data/entrance-answers.sh"),
        }
    }

    fn script_arguments(self, node_address: Ipv4Addr) -> String {
        match self.role {
            Role::Main => READY_PORT.to_string(),
            Role::Work | Role::Images => {
                self.ports.iter().fold(node_address.to_string(), |text, port| format!("{text} {port}"))
            }
        }
    }
}

/// Adds keepalived to the recipe of `role`, if the nodes of this role share a virtual IP address.
pub(super) fn add<'a>(recipe: &mut Recipe<'a>, common: &'a Common<'_>, role: Role) {
    let Some(shared) = VirtualAddress::of(common.spec, role) else { return };
    recipe.add_file_per_node(CONFIG, move |node| config(common, shared, node));
    let generated = match common.spec.settings {
        SettingsVersion::V1 => GENERATED_CONFIG_1,
        SettingsVersion::V2 | SettingsVersion::V3 => paths::KEEPALIVED_WITH_LINK,
    };
    recipe.add_file(LINK_SCRIPT, include_str!("data/entrance-link.sh").replace(GENERATED_CONFIG_1, generated));
    recipe.add_file_with_mode(READY_SCRIPT, 0o755, shared.script());
    let unit = service(shared, generated).add_with_start_commands(recipe, &[link_script("start")]);
    recipe.needs(&unit, &key::file(READY_SCRIPT));
    recipe.needs(&unit, &key::unit(BALANCER));
}

fn service<'c>(shared: VirtualAddress<'_>, generated_config: &str) -> Service<'c> {
    let inputs: Vec<Input> = [paths::NODE_ENV, LINK_SCRIPT, CONFIG].map(reload).into();
    let record_command = service::stamp_command(UNIT, &inputs);
    Service {
        name: UNIT,
        about: shared.about(),
        documentation: "man:keepalived(8)",
        after: "fmp-balancer.service",
        mounts: "",
        conditions: Vec::new(),
        kind: ServiceKind::Simple,
        restart_delay: RESTART_DELAY,
        options: vec![
            format!("EnvironmentFile={}", paths::NODE_ENV),
            // If keepalived is killed, it leaves the address on the interface while another node takes the address
            // over. This script removes the address.
            format!("ExecStopPost=-{}", link_script("stop")),
            // As at a start, the files are recorded before keepalived reads them.
            format!("ExecReload=-{record_command}"),
            format!("ExecReload={}", link_script("reload")),
            "ExecReload=/bin/kill -HUP $MAINPID".to_owned(),
        ],
        command: vec![
            PROGRAM.to_owned(),
            "--dont-fork".to_owned(),
            "--log-console".to_owned(),
            "--vrrp".to_owned(),
            format!("--use-file={generated_config}"),
            "--pid=/run/fmp/keepalived.pid".to_owned(),
            "--vrrp_pid=/run/fmp/keepalived-vrrp.pid".to_owned(),
        ],
        inputs,
        ready: Ready::UnitActive,
    }
}

fn link_script(what: &str) -> String {
    format!("/bin/sh {LINK_SCRIPT} {what}")
}

fn config(common: &Common<'_>, shared: VirtualAddress<'_>, node: &ThisNode<'_>) -> String {
    let VirtualAddress { address, router_id, .. } = shared;
    let ((title, node_kind), node_address) = (shared.title(), node.node.address);
    let nodes_with_address = nodes_with_address(common.spec, shared.role);
    let priority = priority(&nodes_with_address, node.name);
    let mut text = format!(
        "\
# {title}, {address}: which {node_kind} holds it. `@LINK@` is the link that has the node's own address.
global_defs {{
    router_id {name}
    vrrp_version 3
    vrrp_check_unicast_src
    vrrp_garp_master_delay 1
    vrrp_garp_master_refresh 2
    enable_script_security
    script_user nobody
}}

vrrp_script ready {{
    script \"{READY_SCRIPT} {arguments}\"
    interval 1
    timeout 2
    fall {MAX_FAILED_CHECKS}
    rise 2
}}

vrrp_instance {instance} {{
    state BACKUP
    nopreempt
    interface @LINK@
    virtual_router_id {router_id}
    priority {priority}
    advert_int {ADVERT_S}
    unicast_src_ip {node_address}
",
        name = node.name,
        arguments = shared.script_arguments(node_address),
        instance = shared.name(),
    );
    write_peers(&mut text, &nodes_with_address, node.name);
    _ = writeln!(text, "    virtual_ipaddress {{\n        {address}/32 dev @LINK@\n    }}");
    write_service_addresses(&mut text, shared.services);
    text.push_str("    track_script {\n        ready\n    }\n}\n");
    text
}

/// Adds the addresses for Services. They are on the same node as the first address, but VRRP messages don't contain
/// them. So the nodes agree on the holder even while a change of these addresses goes from node to node.
fn write_service_addresses(text: &mut String, ranges: &[AddressRange]) {
    if ranges.is_empty() {
        return;
    }
    text.push_str("    virtual_ipaddress_excluded {\n");
    for address in ranges.iter().flat_map(|range| range.addresses()) {
        _ = writeln!(text, "        {address}/32 dev @LINK@");
    }
    text.push_str("    }\n");
}

/// The priority of the node `own`. Priorities are as far apart as possible, because the time that a node waits before
/// it takes the address over depends on the difference.
fn priority(nodes_with_address: &BTreeMap<&NodeName, &Node>, this_node: &NodeName) -> usize {
    let (first, last) = PRIORITIES;
    let before = nodes_with_address.keys().take_while(|name| **name != this_node).count();
    first - before * (first - last) / nodes_with_address.len().saturating_sub(1).max(1)
}

/// The nodes that share the address of `role`. A retired node takes part until it has left. Otherwise it could hold the
/// address at the same time as another node.
fn nodes_with_address(spec: &Spec, role: Role) -> BTreeMap<&NodeName, &Node> {
    spec.everyone().filter(|(_, node)| node.role == role).collect()
}

/// Adds the addresses of the other nodes, to which VRRP messages are sent directly. A network may not forward
/// multicast, and other VRRP groups in the network are not disturbed.
fn write_peers(text: &mut String, nodes_with_address: &BTreeMap<&NodeName, &Node>, this_node: &NodeName) {
    if nodes_with_address.len() < 2 {
        return;
    }
    text.push_str("    unicast_peer {\n");
    for (_, other) in nodes_with_address.iter().filter(|(name, _)| **name != this_node) {
        _ = writeln!(text, "        {}", other.address);
    }
    text.push_str("    }\n");
}
