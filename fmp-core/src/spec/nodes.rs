//! `[nodes.NAME]` and `[retired.NAME]`: the machines of the cluster, and the machines that leave it.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    net::Ipv4Addr,
    ops::Range,
};

use serde::{Deserialize, Serialize};
use toml::Spanned;

use super::{
    bmc::{self, Bmc, RawBmc},
    decode::{Section, declare_keys},
    forms::{ADDRESS, DISK, DISKS, HOST, HOST_KEY, IDENTITY, JUMP, LABEL, NAME, PORT, USER},
    groups::{RawGroup, RawGroups},
    key::{Change, Key, Presence, Table, Type, Word},
    problem::{Code, Problem},
    values,
    vm::{self, NodeVm, RawNodeVm},
};
use crate::{
    NodeName,
    node::{MachineKind, Role},
    resource::{PLACE_LABEL, Serial, VirtualMachine},
    tree::Tree,
};

/// One machine of the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    /// The node's role in the cluster.
    pub role: Role,
    /// The address at which the other nodes reach this node.
    pub address: Ipv4Addr,
    /// How FMP connects to the node.
    pub ssh: SshTarget,
    /// What else FMP needs to know to connect to the node.
    pub ssh_options: SshOptions,
    /// The labels of the node's Node object, without those that follow from its role.
    pub labels: BTreeMap<String, String>,
    /// The taints of the node's Node object in the form `key=value:Effect`, without the one that follows from its role.
    pub taints: BTreeSet<String>,
    /// Whether the node is a main node on which applications may run.
    pub takes_workloads: bool,
    /// The fields of the kubelet's configuration that the user has set.
    pub kubelet: BTreeMap<String, Tree>,
    /// The container runtimes besides runc, by the names of their `RuntimeClass`. Each is the path of a program, or the type
    /// of a runtime in containerd.
    pub runtimes: BTreeMap<String, String>,
    /// The kind of machine that FMP creates for the node. It has no meaning if the machine already exists.
    pub machine: MachineKind,
    /// The stable names of the disks for the node's data: `/dev/disk/by-id/…`. Only with LVM there can be more than
    /// one.
    pub disks: BTreeSet<String>,
    /// Whether FMP extends the logical volume of the root file system to the size that the profile requires.
    pub grows_root: bool,
    /// The node's virtual machine. Every node has one if the cluster has hypervisors.
    pub vm: Option<NodeVm>,
    /// The BMC of the node's server.
    pub bmc: Option<Bmc>,
}

/// How FMP connects to a node by SSH.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SshTarget {
    /// The host name or IP address of the SSH server. The default is the node's address.
    pub host: String,
    /// The TCP port of the SSH server, 22 by default.
    pub port: u16,
    /// The user to log in as, `root` by default. Any other user needs `sudo`.
    pub user: String,
    /// The key that the host must have, written as in `known_hosts` (`ssh-ed25519 AAAA…`). If `None`, the host must
    /// have the key that `known_hosts` contains.
    pub host_key: Option<String>,
    /// The place of the private key for logging in: `file:PATH` or `env:NAME`. If `None`, SSH uses the keys of the SSH
    /// agent and of the usual files.
    pub identity: Option<String>,
}

/// The jump hosts on the way to a node, and which parts of its [`SshTarget`] `~/.ssh/config` can decide.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SshOptions {
    /// The jump hosts, in the form of OpenSSH's `ProxyJump`: `[USER@]HOST[:PORT]`, with commas between them. If `None`,
    /// `~/.ssh/config` decides.
    pub jump: Option<String>,
    /// Whether `cluster.toml` contains no port, so that `~/.ssh/config` can decide it.
    pub is_port_open: bool,
    /// Whether `cluster.toml` contains no user, so that `~/.ssh/config` can decide it.
    pub is_user_open: bool,
}

impl Node {
    /// The peer URL of a main's etcd member. etcd knows a member by this URL, even before the member has a name.
    pub fn peer_url(&self) -> String {
        crate::etcd::peer_url(self.address)
    }

    /// The virtual machine that FMP creates for the node. `None` if the node is no virtual machine.
    pub fn virtual_machine(&self) -> Option<VirtualMachine> {
        match self.machine {
            MachineKind::Container => None,
            MachineKind::Vm => {
                Some(VirtualMachine { disks: self.disks.iter().filter_map(|disk| Serial::of_disk(disk)).collect() })
            }
        }
    }

    pub(super) fn write_for_digest(&self, name: &NodeName, text: &mut String) {
        let Self {
            role,
            address,
            ssh,
            ssh_options,
            labels,
            taints,
            takes_workloads,
            kubelet,
            runtimes,
            machine,
            disks,
            grows_root,
            vm,
            bmc,
        } = self;
        let SshTarget { host, port, user, host_key, identity } = ssh;
        _ = writeln!(text, "node {name} {role} {address}\nssh {user}@{host} {port}");
        for (what, value) in [("host-key", host_key), ("identity", identity), ("jump", &ssh_options.jump)] {
            value.iter().for_each(|value| _ = writeln!(text, "ssh {what} {value}"));
        }
        match machine {
            MachineKind::Container => {}
            MachineKind::Vm => _ = writeln!(text, "machine {}", machine.as_str()),
        }
        vm.iter().for_each(|vm| vm.write_for_digest(text));
        bmc.iter().for_each(|bmc| bmc.write_for_digest(text));
        disks.iter().for_each(|disk| _ = writeln!(text, "disk {disk}"));
        if *grows_root {
            text.push_str("grow-root\n");
        }
        labels.iter().for_each(|(key, value)| _ = writeln!(text, "label {key} {value}"));
        taints.iter().for_each(|taint| _ = writeln!(text, "taint {taint}"));
        if *takes_workloads {
            text.push_str("workloads\n");
        }
        kubelet.iter().for_each(|(field, value)| _ = writeln!(text, "kubelet {field} {}", value.line()));
        runtimes.iter().for_each(|(name, runtime)| _ = writeln!(text, "runtime {name} {runtime}"));
    }
}

pub(super) const TABLES: &[Table] = &[
    NODE,
    SSH,
    vm::OF_NODE,
    bmc::TABLE,
    STORAGE,
    LABELS,
    RETIRED,
    Table { path: "retired.NAME.ssh", ..SSH },
    Table { path: "retired.NAME.vm", ..vm::OF_NODE },
    Table { path: "retired.NAME.bmc", ..bmc::TABLE },
    Table { path: "retired.NAME.storage", ..STORAGE },
    Table { path: "retired.NAME.labels", ..LABELS },
];

const NODE: Table = Table {
    path: "nodes.NAME",
    required: true,
    about: "One machine of the cluster; every machine has such a table. NAME is the node's name, a DNS label. A \
            cluster needs an odd number of main nodes, and the profile may ask for more nodes of each role. To \
            remove a node, rename its table to `[retired.NAME]`: a table that is only deleted leaves the machine as \
            it is.",
    example: "[nodes.main-1]\nrole = \"main\"\naddress = \"192.0.2.11\"\n\n[nodes.work-1]\nrole = \"work\"\n\
              address = \"192.0.2.21\"\n",
    keys: NodeKeys::KEYS,
};

declare_keys! {
    /// The values in `[nodes.NAME]`.
    struct NodeKeys {
        #[read(choice)]
        role: Role = Key {
            name: "role",
            takes: Type::Choice(&[
                Word {
                    word: "main",
                    about: "runs the control plane: etcd, API server, controller manager and scheduler",
                },
                Word { word: "work", about: "runs pods" },
                Word {
                    word: "images",
                    about: "stores images for the other nodes and is no Kubernetes node; needs `images.source = \
                            \"storage\"`",
                },
            ]),
            presence: Presence::Required,
            only_for: &[],
            example: "\"work\"",
            change: Change::Fixed {
                why: "a node's data and certificates belong to its role",
                way: "rename its table to `[retired.NAME]`, apply, and write the node anew after that",
            },
            about: "What the node does.",
        },
        #[read(value, values::address)]
        address: Ipv4Addr = Key {
            name: "address",
            takes: ADDRESS,
            presence: Presence::Required,
            only_for: &[],
            example: "\"192.0.2.21\"",
            change: Change::Depends(&[
                (
                    "main node",
                    Change::Fixed {
                        why: "the members of etcd know each other by their addresses",
                        way: "rename its table to `[retired.NAME]`, apply, and write the node anew after that",
                    },
                ),
                ("work node", Change::Rolling("its services restart")),
            ]),
            about: "The address at which the other nodes reach it. A main node keeps its address for life.",
        },
        #[read(value, values::text)]
        group: String = Key {
            name: "group",
            takes: NAME,
            presence: Presence::Optional("no group"),
            only_for: &["main", "work"],
            example: "\"gpu\"",
            change: Change::Rolling(
                "the node gets the other group's settings, and its kubelet restarts if they differ",
            ),
            about: "The group whose taints, labels and kubelet settings the node has: its table is `[groups.NAME]`.",
        },
        #[read(value, values::switch)]
        takes_workloads: bool = Key {
            name: "workloads",
            takes: Type::Switch,
            presence: Presence::Optional("`false`"),
            only_for: &["main"],
            example: "true",
            change: Change::Free("with `true` new pods may run there; with `false` those that run there stay"),
            about: "Whether applications may run on this main node, beside the control plane. Reserve enough for etcd by \
                    `systemReserved`, because a slow etcd slows the whole cluster. `[entrance.apps]` still leads to work \
                    nodes.",
        },
        #[read(choice)]
        machine: MachineKind = Key {
            name: "machine",
            takes: Type::Choice(&[
                Word { word: "container", about: "a systemd-nspawn machine that shares the kernel of this computer" },
                Word { word: "vm", about: "a QEMU virtual machine with its own kernel and disks; only for work nodes" },
            ]),
            presence: Presence::Optional("`container`"),
            only_for: &[],
            example: "\"vm\"",
            change: Change::Fixed {
                why: "a machine does not become one of another kind",
                way: "rename its table to `[retired.NAME]`, apply, and write the node anew after that",
            },
            about: "The kind of machine that FMP creates. Only with `environment.kind = \"local\"`.",
        },
    }
}

const SSH: Table = Table {
    path: "nodes.NAME.ssh",
    required: false,
    about: "How FMP connects to the machine: like `ssh HOST`, with `~/.ssh/config`, the SSH agent and `known_hosts`. A \
            key that is written here wins over `~/.ssh/config`, which FMP reads only with `settings = 2`. [Details](SSH.md)",
    example: "[nodes.work-1.ssh]\nhost = \"work-1.example.org\"\nport = 2222\nuser = \"admin\"\n\
              identity = \"file:~/.ssh/id_ed25519\"\n",
    keys: SshKeys::KEYS,
};

declare_keys! {
    /// The values in `[nodes.NAME.ssh]`.
    struct SshKeys {
        #[read(value, values::host)]
        host: String = Key {
            name: "host",
            takes: HOST,
            presence: Presence::Optional("the node's `address`"),
            only_for: &[],
            example: "\"work-1.example.org\"",
            change: Change::Free("only FMP's own connection changes"),
            about: "The name or address that you would give to `ssh`. It can be a name that only `~/.ssh/config` knows.",
        },
        #[read(number)]
        port: u16 = Key {
            name: "port",
            takes: PORT,
            presence: Presence::Default("22"),
            only_for: &[],
            example: "2222",
            change: Change::Free("only FMP's own connection changes"),
            about: "The TCP port of the SSH server. Without this key, `Port` in `~/.ssh/config` counts.",
        },
        #[read(value, values::user)]
        user: String = Key {
            name: "user",
            takes: USER,
            presence: Presence::Default("\"root\""),
            only_for: &[],
            example: "\"admin\"",
            change: Change::Free("only FMP's own connection changes"),
            about: "The user to log in as. One other than `root` needs `sudo`; FMP asks for the password once. With \
                    `settings = 2`, `User` in `~/.ssh/config` counts if this key is missing.",
        },
        #[read(value, values::host_key)]
        host_key: String = Key {
            name: "host-key",
            takes: HOST_KEY,
            presence: Presence::Optional("the key in `known_hosts`"),
            only_for: &[],
            example: "\"ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAA\"",
            change: Change::Free("only FMP's own connection changes"),
            about: "The host's public key. A host that shows another one is not touched.",
        },
        #[read(value, values::secret_reference)]
        identity: String = Key {
            name: "identity",
            takes: IDENTITY,
            presence: Presence::Optional("the keys that `ssh` would use"),
            only_for: &[],
            example: "\"file:~/.ssh/id_ed25519\"",
            change: Change::Free("only FMP's own connection changes"),
            about: "The private key to log in with: its file, or an environment variable with its text. The key itself never \
                    belongs here.",
        },
        #[read(value, values::jump_hosts)]
        jump: String = Key {
            name: "jump",
            takes: JUMP,
            presence: Presence::Optional("`ProxyJump` in `~/.ssh/config`"),
            only_for: &[],
            example: "\"admin@bastion.example.org:2222\"",
            change: Change::Free("only FMP's own connection changes"),
            about: "The host through which FMP connects, as `[USER@]HOST[:PORT]`. Several are separated by commas, the first \
                    one first.",
        },
    }
}

const STORAGE: Table = Table {
    path: "nodes.NAME.storage",
    required: false,
    about: "The disks of a work node; `[storage]` says how they are used. Write either `disk` or `disks`. `ls -l \
            /dev/disk/by-id` on the host lists the names.",
    example: "[storage]\nkind = \"lvm\"\n\n[nodes.work-1.storage]\n\
              disks = [\"/dev/disk/by-id/wwn-0x5000c500a1b2c3d4\", \"/dev/disk/by-id/wwn-0x5000c500a1b2c3d5\"]\n",
    keys: &[
        Key {
            name: "disk",
            takes: DISK,
            presence: Presence::Optional("data is on the root file system"),
            only_for: &[],
            example: "\"/dev/disk/by-id/wwn-0x5000c500a1b2c3d4\"",
            change: Change::Fixed {
                why: "the data stays on the disk that FMP made for it",
                way: "retire the node and write it anew, with empty disks",
            },
            about: "One empty disk, not a partition.",
        },
        Key {
            name: "disks",
            takes: DISKS,
            presence: Presence::Optional("the disk under `disk`"),
            only_for: &[],
            example: "[\"/dev/disk/by-id/wwn-0x5000c500a1b2c3d4\"]",
            change: Change::Depends(&[
                ("one more disk", Change::Free("the volume grows while it is in use")),
                (
                    "otherwise",
                    Change::Fixed {
                        why: "each disk holds a part of the data",
                        way: "retire the node and write it anew, with empty disks",
                    },
                ),
            ]),
            about: "One or more empty disks; more than one only with `storage.kind = \"lvm\"`. A disk can be added \
                    later, but not taken out.",
        },
        Key {
            name: "grow-root",
            takes: Type::Switch,
            presence: Presence::Default("false"),
            only_for: &[],
            example: "true",
            change: Change::Free("the root file system grows while it is in use, and never shrinks"),
            about: "Whether FMP extends the root's logical volume to the size that the profile requires, from free space \
                    of its volume group. A node of any role can have it, also without `[storage]`.",
        },
    ],
};

const LABELS: Table = Table {
    path: "nodes.NAME.labels",
    required: false,
    about: "Kubernetes labels of the node, besides those that its role brings.",
    example: "[nodes.work-1.labels]\n\"example.org/rack\" = \"b\"\n",
    keys: &[Key {
        name: "KEY",
        takes: LABEL,
        presence: Presence::Optional("no label"),
        only_for: &[],
        example: "\"b\"",
        change: Change::Free("the scheduler heeds it for new pods"),
        about: "A label's value. The key may have a DNS name and `/` in front; it then needs quotation marks.",
    }],
};

const RETIRED: Table = Table {
    path: "retired.NAME",
    required: false,
    about: "A node that leaves the cluster: its table under `[nodes]`, renamed, with the same keys. FMP evicts its \
            pods, stops its services, removes it from etcd and from Kubernetes, and deletes the cluster's keys from its disk. \
            Delete the table when `fmp plan` has nothing left to do and no note about the node. Two main nodes have to \
            stay while one leaves.",
    example: "[retired.work-5]\nrole = \"work\"\naddress = \"192.0.2.25\"\n",
    ..NODE
};

/// A node as `cluster.toml` contains it. A value is `None` if it is missing or could not be read.
pub(super) struct RawNode {
    /// The place of the node's name in the file.
    pub(super) place: Range<usize>,
    pub(super) keys: NodeKeys,
    pub(super) ssh: SshKeys,
    pub(super) vm: RawNodeVm,
    pub(super) bmc: RawBmc,
    labels: BTreeMap<String, String>,
    /// The place of the node's table `labels`, if there is one.
    pub(super) labelled: Option<Range<usize>>,
    /// Whether the file contains the port and the user.
    has_port: bool,
    has_user: bool,
    /// The disk under the key `disk`, or the disks under the key `disks`.
    pub(super) disks: Vec<Spanned<String>>,
    grows_root: bool,
}

impl RawNode {
    /// Whether the node has this role. The answer is no if the role could not be read.
    pub(super) fn has_role(&self, role: Role) -> bool {
        self.keys.role.as_ref().is_some_and(|own| *own.get_ref() == role)
    }

    /// Builds the node with the settings of its group, and with defaults for values that are missing. Returns `None` if a
    /// required value could not be read.
    pub(super) fn resolved(self, groups: &RawGroups) -> Option<Node> {
        let role = self.keys.role?.into_inner();
        let group =
            if role.is_of_kubernetes() { groups.of_node(self.keys.group.as_ref()) } else { RawGroup::default() };
        let mut labels = group.labels;
        labels.extend(self.labels);
        let vm = self.vm.resolved;
        labels
            .extend(vm.iter().filter(|_| role.is_of_kubernetes()).map(|vm| (PLACE_LABEL.to_owned(), vm.place.label())));
        let address = self.keys.address?.into_inner();
        let ssh = SshTarget {
            host: self.ssh.host.map_or_else(|| address.to_string(), Spanned::into_inner),
            port: self.ssh.port?.into_inner(),
            user: self.ssh.user?.into_inner(),
            host_key: self.ssh.host_key.map(Spanned::into_inner),
            identity: self.ssh.identity.map(Spanned::into_inner),
        };
        let ssh_options = SshOptions {
            jump: self.ssh.jump.map(Spanned::into_inner),
            is_port_open: !self.has_port,
            is_user_open: !self.has_user,
        };
        Some(Node {
            role,
            address,
            ssh,
            ssh_options,
            labels,
            taints: group.taints,
            takes_workloads: self.keys.takes_workloads.is_some_and(Spanned::into_inner),
            runtimes: group.runtimes,
            kubelet: group.kubelet.into_iter().map(|(name, value)| (name, value.into_inner())).collect(),
            machine: self.keys.machine.map_or(MachineKind::Container, Spanned::into_inner),
            disks: self.disks.into_iter().map(Spanned::into_inner).collect(),
            grows_root: self.grows_root,
            vm,
            bmc: self.bmc.resolved(),
        })
    }
}

/// The largest number of nodes that Kubernetes supports
/// ([documentation](https://kubernetes.io/docs/setup/best-practices/cluster-large/)).
const MOST_NODES: usize = 5_000;

/// Reads all nodes in `section`, which is `[nodes]` or `[retired]`. The second value says whether the names and roles
/// of all these nodes could be read.
pub(super) fn decode(section: &Section<'_>) -> (BTreeMap<NodeName, RawNode>, bool) {
    let count = section.entries().count();
    if let Some((first, _)) = section.entries().nth(MOST_NODES) {
        let message = format!("{count} nodes, and Kubernetes supports at most {MOST_NODES}");
        let problem = Problem::new(Code::BadNumber, message, first.span(), "one too many");
        section.sink.note(problem.help("divide the nodes into several clusters, each with a file of its own"));
        return (BTreeMap::new(), false);
    }
    let mut is_complete = true;
    let mut nodes = BTreeMap::new();
    for (key, table) in section.sections() {
        let node = node(&key, &table);
        is_complete &= node.keys.role.is_some();
        match section.sink.value_or_report(node_name(&key)) {
            Some(name) => _ = nodes.insert(name, node),
            None => is_complete = false,
        }
    }
    (nodes, is_complete)
}

fn node_name(key: &Spanned<&str>) -> Result<NodeName, Problem> {
    let bad = |message: String| Problem::new(Code::BadName, message, key.span(), "not a node's name");
    match key.get_ref().parse::<NodeName>() {
        // Plans and findings use the word `cluster` for the cluster as a whole.
        Ok(name) if name.as_str() == "cluster" => {
            Err(bad("a node can't be called `cluster`".to_owned()).help("choose another name: FMP uses this one"))
        }
        Ok(name) => Ok(name),
        Err(error) => Err(bad(error.to_string()).help(values::DNS_LABEL)),
    }
}

fn node(name: &Spanned<&str>, section: &Section<'_>) -> RawNode {
    let labels = section.section("labels");
    let (ssh, storage) = (section.section("ssh"), section.section("storage"));
    let has = |name: &str| ssh.entries().any(|(key, _)| *key.get_ref() == name);
    RawNode {
        place: name.span(),
        keys: NodeKeys::decode(section),
        ssh: SshKeys::decode(&ssh),
        vm: RawNodeVm::decode(&section.section("vm")),
        bmc: RawBmc::decode(&section.section("bmc")),
        labels: super::labels::decode(&labels),
        labelled: labels.place_in_file(),
        has_port: has("port"),
        has_user: has("user"),
        disks: disks(&storage),
        grows_root: storage.value("grow-root", values::switch).is_some_and(Spanned::into_inner),
    }
}

fn disks(section: &Section<'_>) -> Vec<Spanned<String>> {
    let Some(disks) = section.value("disks", values::disks) else {
        return section.value("disk", values::disk).into_iter().collect();
    };
    section.note_unused("disk", "`disks` is written, too", "remove one of the two keys");
    disks.into_inner()
}
