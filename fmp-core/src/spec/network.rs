//! `[network]`: the addresses of pods and Services, and how pods on different nodes reach each other.

use std::{collections::BTreeMap, fmt::Write as _, net::Ipv4Addr};

use serde::{Deserialize, Serialize};
use strum::{VariantArray, VariantNames};
use toml::Spanned;

use super::{
    decode::{Section, declare_keys},
    forms::{DOMAIN, RANGE},
    key::{Change, Key, Presence, Table, Type, Word},
    nodes::RawNode,
    problem::{Code, Problem, Sink},
    values,
};
use crate::{NodeName, net::Cidr};

/// The networks of pods and Services.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Network {
    /// How pods on different nodes reach each other.
    pub mode: NetworkMode,
    /// The range of all pod addresses.
    pub pods: Cidr,
    /// The length of the prefix, in bits, of the part of `pods` that each node gets.
    pub node_prefix: u8,
    /// The range of all Service addresses.
    pub services: Cidr,
    /// The cluster's DNS domain, `cluster.local` by default.
    pub domain: String,
}

/// How pods on different nodes reach each other.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[derive(VariantArray, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum NetworkMode {
    /// FMP installs flanneld with its host-gw backend, which uses plain routes. All nodes must be in one layer 2
    /// network.
    Routed,
    /// FMP installs flanneld with its vxlan backend. The nodes can be in different networks.
    Flannel,
    /// The user installs a pod network. FMP gives the nodes no ranges of pod addresses.
    External,
}

impl Network {
    /// The address of the Service `kubernetes`: the first address that a Service can have.
    pub fn kubernetes_service(&self) -> Ipv4Addr {
        self.services.nth(1)
    }

    /// The address of cluster DNS: the tenth address in the range of Services, as with kubeadm.
    pub fn cluster_dns(&self) -> Ipv4Addr {
        self.services.nth(10)
    }

    pub(super) fn write_for_digest(&self, text: &mut String) {
        let Self { mode, pods, node_prefix, services, domain } = self;
        let mode = mode.as_str();
        _ = writeln!(text, "network {mode} pods {pods} node-prefix {node_prefix} services {services} {domain}");
    }
}

impl NetworkMode {
    /// The word for this mode in `cluster.toml`.
    pub const fn as_str(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }

    /// Whether the pod network itself may enforce network policies. flanneld does not enforce them. FMP can't know whether a
    /// network does that the user installed.
    pub const fn may_enforce_policies(self) -> bool {
        match self {
            Self::Routed | Self::Flannel => false,
            Self::External => true,
        }
    }
}

pub(super) const TABLES: &[Table] = &[NETWORK];

const NETWORK: Table = Table {
    path: "network",
    required: false,
    about: "Addresses of pods and Services, and how pods on different nodes reach each other. Decide on `pods`, \
            `services` and whether `mode` is `external` before the first `fmp apply`: a cluster keeps them. The two \
            ranges must not overlap each other or contain the address of a node.",
    example: "[network]\nmode = \"flannel\"\npods = \"10.244.0.0/16\"\nservices = \"10.96.0.0/16\"\n",
    keys: RawNetwork::KEYS,
};

declare_keys! {
    /// The values in `[network]`.
    struct RawNetwork {
        #[read(choice)]
        mode: NetworkMode = Key {
            name: "mode",
            takes: Type::Choice(&[
                Word { word: "routed", about: "flannel with plain routes; all nodes share one layer 2 network" },
                Word { word: "flannel", about: "flannel with VXLAN; nodes may be in different networks" },
                Word { word: "external", about: "you install a pod network yourself" },
            ]),
            presence: Presence::Default("\"routed\""),
            only_for: &[],
            example: "\"flannel\"",
            change: Change::Depends(&[
                (
                    "to `external`",
                    Change::Fixed {
                        why: "pods have addresses that only FMP's network knows",
                        way: "deploy a new cluster with the other value and move your applications there",
                    },
                ),
                (
                    "otherwise",
                    Change::Consent {
                        consent: "change network.mode",
                        notices: "applications: pods on different nodes don't reach each other until every node has changed",
                        way: "choose a time when they are not needed",
                    },
                ),
            ]),
            about: "The pod network.",
        },
        #[read(value, values::switch)]
        enforce_policies: bool = Key {
            name: "enforce-policies",
            takes: Type::Switch,
            presence: Presence::Optional("`false`"),
            only_for: &[],
            example: "true",
            change: Change::Rolling("kube-network-policies starts or stops, and no pod restarts"),
            about: "Whether kube-network-policies enforces [NetworkPolicies](NETWORK_POLICIES.md) on every node. Policies \
                    that exist already take effect at once. It can't be used with `mode = \"external\"`.",
        },
        #[read(value, values::range)]
        pods: Cidr = Key {
            name: "pods",
            takes: RANGE,
            presence: Presence::Default("\"10.244.0.0/16\""),
            only_for: &[],
            example: "\"10.244.0.0/16\"",
            change: Change::Depends(&[
                ("to a larger range that contains the old one", Change::Rolling("flanneld and kube-proxy restart")),
                (
                    "otherwise",
                    Change::Fixed {
                        why: "nodes and pods keep the addresses that they have from it",
                        way: "deploy a new cluster with the other value and move your applications there",
                    },
                ),
            ]),
            about: "The range for pod addresses. Each node gets a part of it, so it limits the number of nodes.",
        },
        #[read(number)]
        node_prefix: u8 = Key {
            name: "node-prefix",
            takes: Type::Number { least: 8, most: 28 },
            presence: Presence::Optional("24, or up to 26 where `pods` is short for the number of nodes"),
            only_for: &[],
            example: "25",
            change: Change::Free("nodes that join later get parts of this size; the others keep theirs"),
            about: "The prefix length of one node's part of `pods`: 24 gives a node 254 pod addresses, 25 gives it \
                    126.",
        },
        #[read(value, values::range)]
        services: Cidr = Key {
            name: "services",
            takes: RANGE,
            presence: Presence::Default("\"10.96.0.0/16\""),
            only_for: &[],
            example: "\"10.96.0.0/16\"",
            change: Change::Fixed {
                why: "Services keep their addresses, and every pod was told that of cluster DNS",
                way: "deploy a new cluster with the other value and move your applications there",
            },
            about: "The range for addresses of Services, from `/12` to `/24`. Cluster DNS has its tenth address.",
        },
        #[read(value, values::domain)]
        domain: String = Key {
            name: "domain",
            takes: DOMAIN,
            presence: Presence::Default("\"cluster.local\""),
            only_for: &[],
            example: "\"cluster.local\"",
            change: Change::Fixed {
                why: "running pods keep the old search domain, and the API refuses tokens that were issued under it",
                way: "deploy a new cluster with the other value and move your applications there",
            },
            about: "The DNS domain of the cluster's own names, such as `web.shop.svc.cluster.local`.",
        },
    }
}

impl RawNetwork {
    /// Whether FMP enforces network policies. Reports a problem if the pod network is the user's own.
    pub(super) fn enforces_policies(&self, sink: &Sink) -> bool {
        let Some(wanted) = self.enforce_policies.as_ref().filter(|wanted| *wanted.get_ref()) else { return false };
        if let Some(mode) = self.mode.as_ref().filter(|mode| *mode.get_ref() == NetworkMode::External) {
            let message = "FMP enforces NetworkPolicies only with its own pod network";
            let problem = Problem::new(Code::UnusedKey, message, wanted.span(), "needs `routed` or `flannel`");
            let help = "remove `enforce-policies`, and install a pod network that enforces them";
            sink.note(problem.with_place(mode.span(), "your own pod network").help(help));
        }
        true
    }
}

/// The default prefix length of a node's part of the pod range. It gives a node 254 pod addresses, more than twice the
/// kubelet's default limit of 110 pods.
const USUAL_PREFIX: u8 = 24;

/// The longest prefix that FMP chooses for a node's part of the pod range. It gives a node 62 pod addresses.
const SMALLEST_PREFIX: u8 = 26;

/// The shortest prefix of a Service range that an API server accepts. Such a range has 2^20 addresses
/// ([source](https://github.com/kubernetes/kubernetes/blob/v1.29.15/cmd/kube-apiserver/app/options/validation.go)).
const LARGEST_SERVICES: u8 = 12;

/// The longest prefix that FMP accepts for the Service range. Such a range has room for 254 Services.
const SMALLEST_SERVICES: u8 = 24;

/// Checks the section and builds the network from it. Returns `None` after a problem was reported.
pub(super) fn resolve(sink: &Sink, raw: &RawNetwork, nodes: &BTreeMap<NodeName, RawNode>) -> Option<Network> {
    let ranges = ranges(raw);
    check_overlap(sink, &ranges);
    for (name, node) in nodes {
        if let Some(address) = &node.keys.address {
            check_outside(sink, &ranges, name.as_str(), address);
        }
    }
    if let Some(services) = &raw.services {
        check_services_size(sink, services);
    }
    let mode = *raw.mode.as_ref()?.get_ref();
    let pods = raw.pods.as_ref()?;
    let wanted = raw.node_prefix.as_ref();
    // The machine that stores images has no pods. A node whose role could not be read is counted, because it may have
    // pods.
    let has_pods = |node: &&RawNode| node.keys.role.as_ref().is_none_or(|role| role.get_ref().is_of_kubernetes());
    let node_prefix = match mode {
        NetworkMode::External => wanted.map_or(USUAL_PREFIX, |prefix| *prefix.get_ref()),
        NetworkMode::Routed | NetworkMode::Flannel => {
            sink.value_or_report(node_prefix(pods, wanted, nodes.values().filter(has_pods).count()))?
        }
    };
    let services = *raw.services.as_ref()?.get_ref();
    let domain = raw.domain.as_ref()?.get_ref().clone();
    Some(Network { mode, pods: *pods.get_ref(), node_prefix, services, domain })
}

/// The ranges `pods` and `services` with the names of their keys. A range that could not be read is left out.
pub(super) fn ranges(raw: &RawNetwork) -> Vec<(&'static str, &Spanned<Cidr>)> {
    let both = [("pods", &raw.pods), ("services", &raw.services)];
    both.into_iter().filter_map(|(key, range)| Some((key, range.as_ref()?))).collect()
}

fn check_overlap(sink: &Sink, ranges: &[(&str, &Spanned<Cidr>)]) {
    let [(one, first), (other, second)] = ranges else { return };
    if first.get_ref().overlaps(*second.get_ref()) {
        let message = format!("`{one}` {} and `{other}` {} overlap", first.get_ref(), second.get_ref());
        let problem =
            Problem::new(Code::OverlappingRanges, message, first.span(), one).with_place(second.span(), other);
        sink.note(problem.help("choose two ranges without a common address"));
    }
}

/// Reports a problem for each of `ranges` that contains `address`. `owner` is the node or entrance with this address.
pub(super) fn check_outside(sink: &Sink, ranges: &[(&str, &Spanned<Cidr>)], owner: &str, address: &Spanned<Ipv4Addr>) {
    for (key, range) in ranges.iter().filter(|(_, range)| range.get_ref().contains(*address.get_ref())) {
        let message = format!("{}, the address of {owner}, is inside `{key}` {}", address.get_ref(), range.get_ref());
        let problem = Problem::new(Code::AddressInRange, message, address.span(), "this address");
        let help = format!("choose a range for `{key}` that none of your networks uses");
        sink.note(problem.with_place(range.span(), key).help(help));
    }
}

fn check_services_size(sink: &Sink, services: &Spanned<Cidr>) {
    let range = *services.get_ref();
    let problem = |message: String| Problem::new(Code::ServicesSize, message, services.span(), "services");
    if range.prefix() > SMALLEST_SERVICES {
        let message = format!("`services` {range} has {} addresses, a cluster needs 256", range.parts(32));
        sink.note(problem(message).help(format!("use /{SMALLEST_SERVICES} or a shorter prefix")));
    } else if range.prefix() < LARGEST_SERVICES {
        let message = format!("`services` {range} is larger than API servers accept");
        sink.note(problem(message).help(format!("use /{LARGEST_SERVICES} or a longer prefix")));
    }
}

/// The prefix length of each node's part of the pod range: `wanted` if the file contains it. Otherwise it is the
/// shortest prefix from 24 to 26 that leaves room for twice as many nodes, or at least for all nodes.
fn node_prefix(pods: &Spanned<Cidr>, wanted: Option<&Spanned<u8>>, nodes: usize) -> Result<u8, Problem> {
    let range = *pods.get_ref();
    let parts = |prefix: u8| range.parts(prefix) as usize;
    let chosen = match wanted {
        Some(prefix) => Some(*prefix.get_ref()).filter(|&prefix| parts(prefix) >= nodes),
        None => [2 * nodes, nodes]
            .into_iter()
            .find_map(|enough| (USUAL_PREFIX..=SMALLEST_PREFIX).find(|&prefix| parts(prefix) >= enough)),
    };
    chosen.ok_or_else(|| pods_too_small(pods, wanted, nodes))
}

fn pods_too_small(pods: &Spanned<Cidr>, wanted: Option<&Spanned<u8>>, nodes: usize) -> Problem {
    let range = *pods.get_ref();
    let prefix = wanted.map_or(SMALLEST_PREFIX, |prefix| *prefix.get_ref());
    let (have, each) = (range.parts(prefix), 1_u32 << (32 - prefix));
    let message = format!("`pods` {range} has {have} parts of {each} addresses (/{prefix}) for {nodes} nodes");
    let enough = (0..=prefix.min(USUAL_PREFIX)).rev().find(|&shorter| {
        let whole = Cidr::containing(Ipv4Addr::UNSPECIFIED, shorter);
        whole.parts(prefix.min(USUAL_PREFIX)) as usize >= 2 * nodes
    });
    let enough = enough.unwrap_or(0);
    let problem = Problem::new(Code::PodsTooSmall, message, pods.span(), "too small");
    let problem =
        wanted.iter().fold(problem, |problem, prefix| problem.with_place(prefix.span(), "the size of a part"));
    problem.help(format!(
        "use /{enough} or a shorter prefix: it has room for twice as many nodes, so nodes can be replaced"
    ))
}
