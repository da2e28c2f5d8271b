//! Checks of `[nodes]` and `[retired]`: nodes are compared with each other, with the profile and with the environment.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    net::Ipv4Addr,
    ops::Range,
};

use toml::Spanned;

use super::{
    bmc,
    file::Raw,
    hypervisors::Kind,
    nodes::RawNode,
    problem::{Code, Problem, Sink},
};
use crate::{
    NodeName,
    net::Cidr,
    node::{MachineKind, Role},
    profile::{Machines, Profile, Size},
    resource::Serial,
};

/// Reports nodes that have the same address or SSH server, addresses that no machine can have, and retired nodes that
/// can't leave.
pub(super) fn check(sink: &Sink, nodes: &BTreeMap<NodeName, RawNode>, retired: &BTreeMap<NodeName, RawNode>) {
    // A retired node keeps its address and its machine until it has left, so it counts here.
    let all: BTreeMap<&NodeName, &RawNode> = retired.iter().chain(nodes).collect();
    check_addresses(sink, &all);
    check_ssh_servers(sink, &all);
    check_network_addresses(sink, nodes);
    check_retired(sink, nodes, retired);
}

/// The smallest number of main nodes that may stay when a main node is retired. A cluster with a single main node would
/// not survive the loss of a machine.
const MIN_REMAINING_MAINS: usize = 2;

fn check_retired(sink: &Sink, nodes: &BTreeMap<NodeName, RawNode>, retired: &BTreeMap<NodeName, RawNode>) {
    for (name, retired_node) in retired {
        if let Some(remaining_node) = nodes.get(name) {
            let message = format!("{name} is both under [nodes] and under [retired]");
            let problem = Problem::new(Code::RetiredNode, message, retired_node.place.clone(), "retired here");
            sink.note(
                problem.with_place(remaining_node.place.clone(), "stays here").help("remove one of the two tables"),
            );
        }
    }
    let remaining_mains = nodes.values().filter(|node| node.has_role(Role::Main)).count();
    let mut mains =
        retired.iter().filter(|(_, node)| node.has_role(Role::Main) && remaining_mains < MIN_REMAINING_MAINS);
    if let Some((name, retired_node)) = mains.next() {
        let message = format!(
            "{name} can't be retired: {remaining_mains} main nodes would stay, and {MIN_REMAINING_MAINS} have to"
        );
        let problem = Problem::new(Code::RetiredQuorum, message, retired_node.place.clone(), "leaves too few");
        sink.note(problem.help("add a main node before this one leaves, or keep it"));
    }
}

fn check_addresses(sink: &Sink, nodes: &BTreeMap<&NodeName, &RawNode>) {
    let addresses = nodes.iter().filter_map(|(name, node)| Some((*name, node.keys.address.as_ref()?)));
    for ((one, first), (other, second)) in duplicate_pairs(addresses, |address| *address.get_ref()) {
        let message = format!("{one} and {other} have the same address {}", first.get_ref());
        let problem = Problem::new(Code::DuplicateAddress, message, second.span(), "used again here");
        sink.note(problem.with_place(first.span(), "used here").help("give each node an address of its own"));
    }
}

fn check_ssh_servers(sink: &Sink, nodes: &BTreeMap<&NodeName, &RawNode>) {
    let targets =
        nodes.iter().filter_map(|(name, node)| Some((*name, (node.ssh.host.as_ref()?, node.ssh.port.as_ref()?))));
    let same = duplicate_pairs(targets, |(host, port)| (host.get_ref().clone(), *port.get_ref()));
    for ((one, (host, port)), (other, (again, _))) in same {
        let message = format!("{one} and {other} have the same SSH server {}:{}", host.get_ref(), port.get_ref());
        let problem = Problem::new(Code::DuplicateTarget, message, again.span(), "used again here");
        sink.note(problem.with_place(host.span(), "used here").help("each node needs a machine of its own"));
    }
}

/// A node's name, and a value of this node.
type NodeValue<'n, T> = (&'n NodeName, T);

/// Finds nodes whose values have the same key. Returns pairs: the first node with a key, and each later node with that
/// key.
fn duplicate_pairs<'n, T: Copy, K: Ord>(
    items: impl Iterator<Item = NodeValue<'n, T>>,
    key: impl Fn(T) -> K,
) -> Vec<(NodeValue<'n, T>, NodeValue<'n, T>)> {
    let mut seen = BTreeMap::new();
    let mut pairs = Vec::new();
    for item in items {
        match seen.entry(key(item.1)) {
            Entry::Vacant(free) => _ = free.insert(item),
            Entry::Occupied(first) => pairs.push((*first.get(), item)),
        }
    }
    pairs
}

/// Reports a node with the network address or the broadcast address of the nodes' network. The check applies only if
/// all nodes are in one /24 network.
fn check_network_addresses(sink: &Sink, nodes: &BTreeMap<NodeName, RawNode>) {
    let addresses: Vec<&Spanned<Ipv4Addr>> = nodes.values().filter_map(|node| node.keys.address.as_ref()).collect();
    let Some(link) = addresses.first().map(|first| Cidr::containing(*first.get_ref(), 24)) else { return };
    if !addresses.iter().all(|address| link.contains(*address.get_ref())) {
        return;
    }
    for (special, what) in [(link.nth(0), "network"), (link.nth(255), "broadcast")] {
        for address in addresses.iter().filter(|address| *address.get_ref() == special) {
            let message = format!("{special} is the {what} address of {link}");
            let problem = Problem::new(Code::NetworkAddress, message, address.span(), "no machine can have it");
            sink.note(problem.help(format!("use {} to {}", link.nth(1), link.nth(254))));
        }
    }
}

/// Reports nodes whose kind of machine the environment can't create.
pub(super) fn check_machines(sink: &Sink, raw: &Raw, environment: Kind) {
    bmc::check(sink, environment, raw.nodes.iter().chain(&raw.retired));
    for (name, node) in raw.nodes.iter().chain(&raw.retired) {
        let Some(kind) = &node.keys.machine else { continue };
        match environment {
            Kind::Ssh | Kind::Sim | Kind::Libvirt | Kind::Proxmox => {
                let environment = environment.as_str();
                let message =
                    format!("`machine` is not used with `environment.kind = \"{environment}\"`, only with `local`");
                sink.note(Problem::new(Code::UnusedKey, message, kind.span(), "not used").help("remove the key"));
            }
            Kind::Local if *kind.get_ref() == MachineKind::Vm => check_vm(sink, name, node, kind),
            Kind::Local => {}
        }
    }
}

fn check_vm(sink: &Sink, name: &NodeName, node: &RawNode, kind: &Spanned<MachineKind>) {
    if let Some(role) = node.keys.role.as_ref().filter(|role| *role.get_ref() != Role::Work) {
        let message = format!("{name} has the role `{}`, and only work nodes can be virtual machines", role.get_ref());
        let problem = Problem::new(Code::BadMachine, message, kind.span(), "not with this role");
        sink.note(problem.with_place(role.span(), "its role").help("remove `machine`, or make it a work node"));
    }
    for disk in node.disks.iter().filter(|disk| Serial::of_disk(disk.get_ref()).is_none()) {
        let message = format!("the virtual machine {name} can't have a disk `{}`", disk.get_ref());
        let problem = Problem::new(Code::BadDisk, message, disk.span(), "not a virtual disk's name");
        sink.note(problem.with_place(kind.span(), "a virtual machine").help(
            "FMP creates its disks and calls them `/dev/disk/by-id/virtio-NAME`: choose a NAME of at most 20 letters, \
             digits, `-` and `_` that no other node has",
        ));
    }
}

/// Reports that there are fewer nodes than the profile requires, or that the number of main nodes is even.
pub(super) fn check_count(sink: &Sink, raw: &Raw, profile: Option<&Profile>, machines: Option<Machines>) {
    let (mains, workers) = (NodesOfRole::of(raw, Role::Main), NodesOfRole::of(raw, Role::Work));
    let too_few_problem = |nodes: &NodesOfRole| {
        let (profile, machines) = profile.zip(machines)?;
        nodes.too_few_problem(profile, profile.size(machines, nodes.role))
    };
    if mains.places.is_empty() {
        let problem = Problem::new(Code::NoMain, "there is no main node", workers.last_place(), "the last node");
        sink.note(
            problem.help("add a node with `role = \"main\"`; with three of them the cluster survives the loss of one"),
        );
    } else if let Some(problem) = too_few_problem(&mains) {
        sink.note(problem);
    } else if mains.places.len().is_multiple_of(2) {
        sink.note(mains.even_count_problem());
    }
    if let Some(problem) = too_few_problem(&workers) {
        sink.note(problem);
    }
}

/// The nodes of one role, counted.
struct NodesOfRole {
    role: Role,
    /// The places of the nodes' names, in the order of the file.
    places: Vec<Range<usize>>,
    /// The place of the last node in the file, whatever its role is.
    end: Range<usize>,
}

impl NodesOfRole {
    fn of(raw: &Raw, role: Role) -> Self {
        let mut all: Vec<&RawNode> = raw.nodes.values().collect();
        all.sort_by_key(|node| node.place.start);
        let end = all.last().map_or(0..0, |node| node.place.clone());
        let places = all.into_iter().filter(|node| node.has_role(role)).map(|node| node.place.clone()).collect();
        Self { role, places, end }
    }

    fn last_place(&self) -> Range<usize> {
        self.places.last().unwrap_or(&self.end).clone()
    }

    fn too_few_problem(&self, profile: &Profile, size: &Size) -> Option<Problem> {
        let (found, wanted, role, name) = (self.places.len(), size.count as usize, self.role, &profile.name);
        if found >= wanted {
            return None;
        }
        let (code, why) = match role {
            Role::Main => (Code::TooFewMains, "etcd then survives the loss of one"),
            Role::Work | Role::Images => (Code::TooFewWorkers, "a database can then replace a copy on a lost node"),
        };
        let plural = if wanted == 1 { "" } else { "s" };
        let message = format!("profile {name} requires {wanted} {role} node{plural}, the file has {found}");
        let label = if found == 0 { "the last node" } else { "the last of them" };
        let problem = Problem::new(code, message, self.last_place(), label);
        Some(problem.help(format!("add {} with `role = \"{role}\"`: {why}", wanted - found)))
    }

    fn even_count_problem(&self) -> Problem {
        let count = self.places.len();
        let message = format!("a cluster with {count} main nodes is no safer than one with {}", count - 1);
        let help = "add one, or remove one that is not in the cluster yet: etcd needs more than half of its members";
        Problem::new(Code::EvenMains, message, self.last_place(), "makes the number even").help(help)
    }
}
