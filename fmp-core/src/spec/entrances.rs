//! `[entrance]`: checks of the entrances for the API and for applications, against each other and the rest of the file.

use std::{net::Ipv4Addr, ops::Range};

use strum::{VariantArray, VariantNames};
use toml::Spanned;

use super::{
    api_entrance::{self, ApiEntrance},
    apps_entrance::{self, RawApps, RawAppsAddress},
    components::Ingress,
    decode::Section,
    file::Raw,
    key::Table,
    network,
    problem::{Code, Problem, Sink},
};
use crate::{net::AddressRange, node::Role};

pub(super) const TABLES: &[Table] = &[api_entrance::API, apps_entrance::APPS];

/// The words that `kind` can have, both in `[entrance.api]` and in `[entrance.apps]`.
#[derive(Clone, Copy, VariantArray, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub(super) enum Kind {
    None,
    External,
    Keepalived,
}

/// Both entrances as `cluster.toml` contains them. An entrance is `None` if it could not be read.
pub(super) struct Entrances {
    pub(super) api: Option<Spanned<ApiEntrance>>,
    pub(super) apps: Option<RawApps>,
}

pub(super) fn decode(section: &Section<'_>) -> Entrances {
    Entrances {
        api: api_entrance::decode(&section.section("api")),
        apps: apps_entrance::decode(&section.section("apps")),
    }
}

/// The default VRRP virtual router ID: the last number of the virtual IP address. Clusters in the same network have
/// different addresses, and so they usually have different IDs.
pub(super) fn usual_router_id(address: Ipv4Addr) -> u8 {
    address.octets()[3].max(1)
}

const API: &str = "the API's entrance";
const APPS: &str = "the applications' entrance";

/// The IP address of an entrance. An entrance whose host is a DNS name has no such value.
struct EntranceAddress {
    owner: &'static str,
    at: Spanned<Ipv4Addr>,
    /// Whether the address is a virtual IP address that moves between nodes.
    is_virtual: bool,
}

/// Reports values of the entrances that contradict each other or the rest of the file.
pub(super) fn check(sink: &Sink, raw: &Raw) {
    let Entrances { api, apps } = &raw.entrances;
    let addresses: Vec<EntranceAddress> =
        api.iter().filter_map(api_address).chain(apps.iter().filter_map(apps_address)).collect();
    for EntranceAddress { owner, at, is_virtual } in &addresses {
        network::check_outside(sink, &network::ranges(&raw.network), owner, at);
        if *is_virtual {
            check_no_node_has_address(sink, owner, at, raw);
        }
    }
    if let Some(entrance) = api {
        check_api_port(sink, entrance, raw);
    }
    if let [api, apps] = addresses.as_slice() {
        check_entrances_differ(sink, &api.at, &apps.at);
    }
    if let Some(RawApps::Keepalived(shared)) = apps {
        check_work_node_count(sink, &shared.address, raw);
        check_apps_ports(sink, shared, raw.components.ingress);
        check_service_addresses(sink, &shared.services, raw, &addresses);
    }
}

fn api_address(entrance: &Spanned<ApiEntrance>) -> Option<EntranceAddress> {
    let (address, is_virtual) = match entrance.get_ref() {
        ApiEntrance::External { host, .. } => (host.parse().ok()?, false),
        ApiEntrance::Keepalived(shared) => (shared.address, true),
        ApiEntrance::None => return None,
    };
    Some(EntranceAddress { owner: API, at: Spanned::new(entrance.span(), address), is_virtual })
}

fn apps_address(entrance: &RawApps) -> Option<EntranceAddress> {
    match entrance {
        RawApps::Keepalived(shared) => {
            Some(EntranceAddress { owner: APPS, at: shared.address.clone(), is_virtual: true })
        }
        RawApps::External(balancer) => {
            let address = balancer.get_ref().host.parse().ok()?;
            Some(EntranceAddress { owner: APPS, at: Spanned::new(balancer.span(), address), is_virtual: false })
        }
        RawApps::None => None,
    }
}

/// Reports a problem if a node has the virtual IP address as its own address. The virtual address would then never
/// move, or would take that node's traffic along. Retired nodes count too: they keep their addresses until they have
/// left.
fn check_no_node_has_address(sink: &Sink, owner: &str, address: &Spanned<Ipv4Addr>, raw: &Raw) {
    for (name, node) in raw.nodes.iter().chain(&raw.retired) {
        let Some(node_address) =
            node.keys.address.as_ref().filter(|node_address| node_address.get_ref() == address.get_ref())
        else {
            continue;
        };
        let message = format!("{name} and {owner} have the same address {}", address.get_ref());
        let problem = Problem::new(Code::DuplicateAddress, message, address.span(), "used again here");
        let help = "choose a free address in the nodes' network for the entrance";
        sink.note(problem.with_place(node_address.span(), "used here").help(help));
    }
}

/// Reports a problem if both entrances have the same address. Main nodes and work nodes choose the holder of their
/// virtual address independently, so two machines would hold the same address.
fn check_entrances_differ(sink: &Sink, api: &Spanned<Ipv4Addr>, apps: &Spanned<Ipv4Addr>) {
    if api.get_ref() == apps.get_ref() {
        let message = format!("both entrances have the address {}", api.get_ref());
        let problem = Problem::new(Code::DuplicateAddress, message, apps.span(), "used again here");
        sink.note(problem.with_place(api.span(), API).help("give each entrance an address of its own"));
    }
}

/// Reports a problem if the API's entrance uses a port of the ingress controller on the same nodes. Without work nodes
/// the ingress controller runs on the main nodes, and listens at all their addresses.
fn check_api_port(sink: &Sink, entrance: &Spanned<ApiEntrance>, raw: &Raw) {
    let Some(shared) = entrance.get_ref().shared() else { return };
    let is_taken = raw.components.ingress.is_some_and(|ingress| ingress.ports().contains(&shared.port));
    if is_taken && raw.workers() == Some(0) {
        let message = format!("Traefik uses port {} on every main node", shared.port);
        let problem = Problem::new(Code::BadNumber, message, entrance.span(), "the entrance with this port");
        sink.note(problem.help("choose another `port`, or remove the key to use 8443"));
    }
}

/// Reports a problem if `ports` lacks a port of the ingress controller. A work node whose ingress controller is down
/// could then hold the virtual address.
fn check_apps_ports(sink: &Sink, shared: &RawAppsAddress, ingress: Option<Ingress>) {
    let needed = ingress.map_or(&[][..], Ingress::ports);
    let ports = shared.ports.get_ref();
    let missing: Vec<String> = needed.iter().filter(|port| !ports.contains(port)).map(u16::to_string).collect();
    if !missing.is_empty() {
        let missing = missing.join(" and ");
        let message = format!("Traefik needs {missing} in `ports`: a node without it could hold the address otherwise");
        let problem = Problem::new(Code::BadNumber, message, shared.ports.span(), "not in this list");
        sink.note(problem.help(format!("add {missing}, or remove the key to use 80 and 443")));
    }
}

/// Reports addresses for Services that are not free: those of a node or an entrance, those in two ranges for Services,
/// and those in the ranges `pods` and `services` of `[network]`.
fn check_service_addresses(sink: &Sink, ranges: &[Spanned<AddressRange>], raw: &Raw, entrances: &[EntranceAddress]) {
    let nodes = raw.nodes.iter().chain(&raw.retired);
    let nodes = nodes.filter_map(|(name, node)| Some((name.as_str(), node.keys.address.as_ref()?)));
    let used_addresses: Vec<_> = nodes.chain(entrances.iter().map(|entrance| (entrance.owner, &entrance.at))).collect();
    for (at, range) in ranges.iter().enumerate() {
        let note = |code, message: String, other: Range<usize>, label: &str| {
            let problem = Problem::new(code, message, range.span(), "for Services").with_place(other, label);
            sink.note(problem.help("choose free addresses in the network of the work nodes"));
        };
        let service_range = *range.get_ref();
        for (owner, address) in used_addresses.iter().filter(|(_, address)| service_range.contains(*address.get_ref()))
        {
            let message = format!("{} is for Services and is also the address of {owner}", address.get_ref());
            note(Code::DuplicateAddress, message, address.span(), "used here");
        }
        for other in ranges[..at].iter().filter(|other| other.get_ref().overlaps(service_range)) {
            note(
                Code::DuplicateAddress,
                format!("{service_range} and {} overlap", other.get_ref()),
                other.span(),
                "for Services, too",
            );
        }
        for (key, other) in network::ranges(&raw.network) {
            if AddressRange::from(*other.get_ref()).overlaps(service_range) {
                let message = format!("{service_range} overlaps `{key}` {}", other.get_ref());
                note(Code::AddressInRange, message, other.span(), key);
            }
        }
    }
}

/// The largest number of machines that can share a virtual IP address. The machine that holds the address sends several
/// VRRP messages a second to each of the others.
const MAX_ADDRESS_HOLDERS: usize = 64;

fn check_work_node_count(sink: &Sink, address: &Spanned<Ipv4Addr>, raw: &Raw) {
    let workers = raw.nodes.values().filter(|node| node.has_role(Role::Work)).count();
    if workers > MAX_ADDRESS_HOLDERS {
        let message =
            format!("{workers} work nodes are too many for a virtual IP address: at most {MAX_ADDRESS_HOLDERS}");
        let problem = Problem::new(Code::BadNumber, message, address.span(), "all work nodes share it");
        sink.note(problem.help("use a load balancer with `kind = \"external\"`"));
    }
    if raw.workers() == Some(0) {
        let message = "there is no work node to hold the address of `entrance.apps`";
        let problem = Problem::new(Code::UnusedKey, message, address.span(), "not used");
        sink.note(problem.help("add a table `[nodes.NAME]` with `role = \"work\"`, or remove the entrance"));
    }
}
