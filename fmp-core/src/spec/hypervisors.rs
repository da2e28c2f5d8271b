//! `[environment]`: where the machines come from, and how FMP reaches the hypervisors that provision them.

use std::{collections::BTreeMap, fmt::Write as _, ops::Range};

use strum::{VariantArray, VariantNames};
use toml::Spanned;

use super::{
    Environment, Node, Spec,
    decode::{Read, Section, Value},
    forms::{FILE, HTTPS_URLS, HYPERVISOR_NAME, HYPERVISORS, SECRET, TEXT},
    key::{Change, Key, Presence, Table, Type, Word},
    problem::{Code, Problem, Sink},
    values,
    vm::{self, RawVm, VmSettings},
};
use crate::{
    NodeName,
    profile::Machines,
    resource::{MachinePlace, MachineRequest},
};

/// The hypervisors that provision the machines of a cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Hypervisors {
    /// How FMP reaches the hypervisors.
    pub api: HypervisorApi,
    /// The storage pool of libvirt, or the storage of Proxmox, that holds the disks.
    pub storage: String,
    /// What all machines have in common.
    pub vm: VmSettings,
}

/// The software that manages the hypervisors.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum HypervisorApi {
    /// Separate hosts with libvirt.
    Libvirt(Libvirt),
    /// A cluster of Proxmox VE.
    Proxmox(Proxmox),
}

/// Hosts with libvirt.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Libvirt {
    /// The hosts, each as `[USER@]HOST[:PORT]` for SSH, or [`Libvirt::LOCAL`].
    pub hosts: Vec<String>,
    /// The URI to which `virsh` connects on each host.
    pub uri: String,
}

/// A cluster of Proxmox VE.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Proxmox {
    /// The URLs of the API on one or more of its nodes, without a path.
    pub urls: Vec<String>,
    /// The place of the API token: `file:PATH` or `env:NAME`.
    pub token: String,
    /// The authority of the API's certificates as `file:PATH`. If `None`, this computer's authorities apply.
    pub ca: Option<String>,
    /// The resource pool that new machines join.
    pub pool: Option<String>,
    /// The storage to which the image and the seeds are uploaded.
    pub uploads: String,
}

impl Libvirt {
    /// The word in `hosts` for this computer.
    pub const LOCAL: &str = "local";
}

impl Hypervisors {
    /// Whether FMP looks for the machine of `node` at the place that `label`, a [`MachinePlace::label`], names. A token of
    /// Proxmox may not see all machines, so there only the id in the node's table counts.
    pub fn looks_at(&self, label: &str, node: &Node) -> bool {
        match &self.api {
            HypervisorApi::Libvirt(libvirt) => {
                libvirt.hosts.iter().any(|host| MachinePlace::new(host, None).label() == label)
            }
            HypervisorApi::Proxmox(_) => node.vm.as_ref().is_some_and(|vm| vm.place.label() == label),
        }
    }

    pub(super) fn write_for_digest(&self, text: &mut String) {
        let Self { api, storage, vm } = self;
        match api {
            HypervisorApi::Libvirt(Libvirt { hosts, uri }) => _ = writeln!(text, "libvirt {} {uri}", hosts.join(",")),
            HypervisorApi::Proxmox(Proxmox { urls, token, ca, pool, uploads }) => {
                _ = writeln!(text, "proxmox {} {uploads}\nproxmox token {token}", urls.join(","));
                ca.iter().for_each(|ca| _ = writeln!(text, "proxmox ca {ca}"));
                pool.iter().for_each(|pool| _ = writeln!(text, "proxmox pool {pool}"));
            }
        }
        _ = writeln!(text, "hypervisors storage {storage}");
        vm.write_for_digest(text);
    }
}

impl Spec {
    /// Whether FMP creates the machines of this cluster.
    pub const fn makes_machines(&self) -> bool {
        self.hypervisors.is_some()
            || self.has_own_environment
            || (self.environment.makes_machines() && !self.simulates_servers)
    }

    /// Whether any node, retired or not, has a BMC.
    pub fn has_bmcs(&self) -> bool {
        self.everyone().any(|(_, node)| node.bmc.is_some())
    }

    /// The word at `environment.kind` in `cluster.toml`.
    pub fn environment_kind(&self) -> &'static str {
        match self.hypervisors.as_ref().map(|hypervisors| &hypervisors.api) {
            Some(HypervisorApi::Libvirt(_)) => "libvirt",
            Some(HypervisorApi::Proxmox(_)) => "proxmox",
            None if self.simulates_servers => Environment::Ssh.as_str(),
            None => self.environment.as_str(),
        }
    }

    /// The operating system of the machines that FMP creates, if it is known: a word of [`crate::os::System`].
    pub fn system_of_new_machines(&self) -> Option<&'static str> {
        self.hypervisors.as_ref().map_or(self.environment.system(), |hypervisors| hypervisors.vm.system)
    }

    /// The virtual machine that a hypervisor provisions for `node`.
    ///
    /// # Errors
    /// The cluster has no hypervisors, or the keys for logging in could not be read.
    pub fn machine_request(&self, node: &Node) -> Result<MachineRequest, String> {
        let (Hypervisors { storage, vm, .. }, own) =
            self.hypervisors.as_ref().zip(node.vm.as_ref()).ok_or("cluster.toml names no hypervisors")?;
        Ok(MachineRequest {
            place: own.place.clone(),
            sizes: own.sizes,
            storage: storage.clone(),
            image: vm.sha256,
            is_emulated: vm.is_emulated,
            needs_x86_64_v3: vm.system == Some("rocky-10"),
            address: node.address,
            prefix: vm.prefix,
            gateway: vm.gateway,
            dns: vm.dns.clone(),
            bridge: vm.bridge.clone(),
            vlan: vm.vlan,
            user: node.ssh.user.clone(),
            login_keys: vm.login_keys.clone()?,
        })
    }

    /// The consent by which the user allows FMP to delete the machine of `node` with its disks.
    pub fn word_that_deletes_machine(node: &NodeName) -> String {
        format!("delete-machine {node}")
    }
}

pub(super) const TABLES: &[Table] = &[ENVIRONMENT, vm::SHARED];

const ONLY_THE_CONNECTION: Change = Change::Free("only FMP's own connection changes");

const ENVIRONMENT: Table = Table {
    path: "environment",
    required: true,
    about: "Where the machines come from.",
    example: "[environment]\nkind = \"ssh\"\n",
    keys: &[
        Key {
            name: "kind",
            takes: Type::Choice(&[
                Word { word: "libvirt", about: "FMP provisions virtual machines on hosts with libvirt" },
                Word { word: "local", about: "FMP creates systemd-nspawn machines on this computer" },
                Word { word: "proxmox", about: "FMP provisions virtual machines through the API of Proxmox VE" },
                Word {
                    word: "sim",
                    about: "a simulated cluster, kept in a file beside this one; no machine is touched",
                },
                Word { word: "ssh", about: "existing machines, reached by SSH" },
            ]),
            presence: Presence::Required,
            only_for: &[],
            example: "\"ssh\"",
            change: Change::Free("FMP looks for the machines elsewhere and leaves those of before as they are"),
            about: "Who provides the machines.",
        },
        Key {
            name: "simulated",
            takes: Type::Switch,
            presence: Presence::Optional("`false`"),
            only_for: &["libvirt", "proxmox", "ssh"],
            example: "true",
            change: Change::Free("FMP looks for the machines elsewhere and leaves those of before as they are"),
            about: "Whether FMP only [simulates](SIMULATOR.md) these hypervisors, or these servers and their BMCs.",
        },
        Key {
            name: "hosts",
            takes: HYPERVISORS,
            presence: Presence::Optional("`[\"local\"]`"),
            only_for: &["libvirt"],
            example: "[\"kvm-1\", \"admin@kvm-2:2222\"]",
            change: Change::Free("FMP looks for machines on these hosts only"),
            about: "The hypervisors, each as `[USER@]HOST[:PORT]` for SSH. The word `local` is this computer.",
        },
        Key {
            name: "uri",
            takes: TEXT,
            presence: Presence::Optional("`qemu:///system`"),
            only_for: &["libvirt"],
            example: "\"qemu:///system\"",
            change: ONLY_THE_CONNECTION,
            about: "The URI to which `virsh` connects on each hypervisor.",
        },
        Key {
            name: "urls",
            takes: HTTPS_URLS,
            presence: Presence::Required,
            only_for: &["proxmox"],
            example: "[\"https://pve1:8006\", \"https://pve2:8006\"]",
            change: ONLY_THE_CONNECTION,
            about: "The API on one or more nodes of the same cluster of Proxmox.",
        },
        Key {
            name: "token",
            takes: SECRET,
            presence: Presence::Required,
            only_for: &["proxmox"],
            example: "\"env:PVE_TOKEN\"",
            change: ONLY_THE_CONNECTION,
            about: "The place of the API token, whose text is `USER@REALM!NAME=SECRET`.",
        },
        Key {
            name: "ca",
            takes: FILE,
            presence: Presence::Optional("the authorities that this computer trusts"),
            only_for: &["proxmox"],
            example: "\"file:pve-root-ca.pem\"",
            change: ONLY_THE_CONNECTION,
            about: "The authority of the API's certificates, as PEM.",
        },
        Key {
            name: "pool",
            takes: HYPERVISOR_NAME,
            presence: Presence::Optional("no pool"),
            only_for: &["proxmox"],
            example: "\"fmp\"",
            change: vm::ONLY_NEW_MACHINES,
            about: "The resource pool that machines join.",
        },
        Key {
            name: "storage",
            takes: HYPERVISOR_NAME,
            presence: Presence::Optional("`default` for libvirt, `local-lvm` for Proxmox"),
            only_for: &["libvirt", "proxmox"],
            example: "\"default\"",
            change: vm::ONLY_NEW_MACHINES,
            about: "The storage pool of libvirt, or the storage of Proxmox, that holds the disks.",
        },
        Key {
            name: "uploads",
            takes: HYPERVISOR_NAME,
            presence: Presence::Required,
            only_for: &["proxmox"],
            example: "\"fmp-files\"",
            change: vm::ONLY_NEW_MACHINES,
            about: "The storage for the image and for the seeds of first boots, with the content types `import` and `iso`.",
        },
    ],
};

/// The words that `environment.kind` can have.
#[derive(Debug, Clone, Copy, PartialEq, Eq, VariantArray, VariantNames)]
#[strum(serialize_all = "lowercase")]
pub(super) enum Kind {
    Ssh,
    Local,
    Sim,
    Libvirt,
    Proxmox,
}

impl Kind {
    pub(super) const fn as_str(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }

    pub(super) const fn has_hypervisors(self) -> bool {
        matches!(self, Self::Libvirt | Self::Proxmox)
    }

    /// The name of the profile that applies if `cluster.toml` names none.
    pub(super) const fn usual_profile(self) -> &'static str {
        match self {
            Self::Ssh => "fmp-23.12",
            Self::Local | Self::Sim => "local",
            Self::Libvirt | Self::Proxmox => "general",
        }
    }

    /// The kind of machines that applies if `cluster.toml` names none.
    pub(super) const fn usual_machines(self) -> Machines {
        if matches!(self, Self::Ssh) { Machines::BareMetal } else { Machines::Virtual }
    }
}

/// `[environment]` as `cluster.toml` contains it.
pub(super) struct RawEnvironment {
    pub(super) kind: Option<Spanned<Kind>>,
    is_simulated: bool,
    pub(super) api: Option<HypervisorApi>,
    storage: Option<String>,
    pub(super) vm: RawVm,
}

impl RawEnvironment {
    pub(super) fn decode(section: &Section<'_>) -> Self {
        let kind: Option<Spanned<Kind>> = section.choice("kind");
        let api = match kind.as_ref().map(Spanned::get_ref) {
            Some(Kind::Libvirt) => decode_libvirt(section).map(HypervisorApi::Libvirt),
            Some(Kind::Proxmox) => decode_proxmox(section).map(HypervisorApi::Proxmox),
            Some(Kind::Ssh | Kind::Local | Kind::Sim) | None => None,
        };
        Self {
            kind,
            is_simulated: section.value("simulated", values::switch).is_some_and(Spanned::into_inner),
            api,
            storage: section.value("storage", hypervisor_name).map(Spanned::into_inner),
            vm: RawVm::decode(&section.section("vm")),
        }
    }

    pub(super) fn kind(&self) -> Option<Kind> {
        self.kind.as_ref().map(|kind| *kind.get_ref())
    }

    /// How FMP reaches the hosts.
    pub(super) fn environment(&self) -> Option<Environment> {
        Some(match self.kind()? {
            Kind::Local => Environment::Local,
            Kind::Ssh | Kind::Libvirt | Kind::Proxmox if !self.is_simulated => Environment::Ssh,
            Kind::Sim | Kind::Ssh | Kind::Libvirt | Kind::Proxmox => Environment::Sim,
        })
    }

    pub(super) fn simulates_servers(&self) -> bool {
        self.is_simulated && self.kind() == Some(Kind::Ssh)
    }

    /// The hypervisors. `None` if the cluster has none, or after a problem.
    pub(super) fn hypervisors(&self, sink: &Sink) -> Option<Hypervisors> {
        let kind = self.kind.as_ref()?;
        match (kind.get_ref().has_hypervisors(), &self.vm.place) {
            (true, Some(_)) | (false, None) => {}
            (true, None) => sink.note(
                Problem::new(Code::BadMachine, "`[environment.vm]` is missing", kind.span(), "needs it")
                    .help("add it, with `image`, `sha256`, `bridge`, `gateway` and `authorized-keys`"),
            ),
            (false, Some(place)) => sink.note(unused_table("vm", place.clone(), *kind.get_ref(), vm::KINDS)),
        }
        let usual = if *kind.get_ref() == Kind::Proxmox { "local-lvm" } else { "default" };
        let storage = self.storage.clone().unwrap_or_else(|| usual.to_owned());
        Some(Hypervisors { api: self.api.clone()?, storage, vm: self.vm.settings()? })
    }
}

/// The problem with a table that only environments of other `kinds` use.
pub(super) fn unused_table(name: &str, place: Range<usize>, kind: Kind, kinds: &str) -> Problem {
    let message = format!("`{name}` is not used with `environment.kind = \"{}\"`, only with {kinds}", kind.as_str());
    Problem::new(Code::UnusedKey, message, place, "not used").help("remove it, or write another `kind`")
}

fn decode_libvirt(section: &Section<'_>) -> Option<Libvirt> {
    let uri = section.value("uri", values::text).map_or_else(|| "qemu:///system".to_owned(), Spanned::into_inner);
    let is_written = section.entries().any(|(key, _)| *key.get_ref() == "hosts");
    let hosts = if is_written { section.value("hosts", hosts)?.into_inner() } else { vec![Libvirt::LOCAL.to_owned()] };
    Some(Libvirt { hosts, uri })
}

fn decode_proxmox(section: &Section<'_>) -> Option<Proxmox> {
    let urls = section.value("urls", urls).map(Spanned::into_inner);
    let token = section.value("token", values::secret_reference).map(Spanned::into_inner);
    let ca = section.value("ca", values::file_reference).map(Spanned::into_inner);
    let [pool, uploads] = ["pool", "uploads"].map(|key| section.value(key, hypervisor_name).map(Spanned::into_inner));
    Some(Proxmox { urls: urls?, token: token?, ca, pool, uploads: uploads? })
}

/// The largest number of hypervisors or URLs. FMP asks each of them in every observation.
const MOST_HOSTS: usize = 256;

fn some_hosts<'v, 't>(value: &'v Value<'t>) -> Read<&'v [Value<'t>]> {
    let help = "name only the hypervisors of this cluster";
    let list = values::short_list(value, "hypervisors", MOST_HOSTS, Code::BadName, help)?;
    if list.is_empty() { Err(values::empty_list(value, Code::BadName)) } else { Ok(list) }
}

/// Reads the hosts with libvirt. A host that is named twice would show each of its machines twice.
fn hosts(value: &Value<'_>) -> Read<Vec<String>> {
    let (mut hosts, mut seen) = (Vec::new(), BTreeMap::new());
    for value in some_hosts(value)? {
        let host = hypervisor(value)?;
        if let Some(first) = seen.insert(host.rsplit('@').next().unwrap_or_default().to_owned(), value.span()) {
            let problem = Problem::new(Code::DuplicateTarget, format!("{host} is named twice"), value.span(), "again");
            return Err(problem.with_place(first, "first here").help("remove one of the two"));
        }
        hosts.push(host);
    }
    Ok(hosts)
}

/// Reads one hypervisor: `[USER@]HOST[:PORT]`.
pub(super) fn hypervisor(value: &Value<'_>) -> Read<String> {
    let host = values::text(value)?;
    let help = "write `HOST`, `USER@HOST` or `USER@HOST:PORT`, as for `ssh`";
    let bad = || Problem::new(Code::BadName, format!("`{host}` is not a hypervisor"), value.span(), "").help(help);
    values::jump_hosts(value).ok().filter(|host| !host.contains(',')).ok_or_else(bad)
}

fn urls(value: &Value<'_>) -> Read<Vec<String>> {
    let url = |value: &Value<'_>| match values::https_url(value)? {
        (server, path) if path.is_empty() || path == "/api2/json" => Ok(server),
        (server, _) => {
            let problem = Problem::new(Code::BadText, "this URL has a path", value.span(), "");
            Err(problem.help(format!("write `{server}`")))
        }
    };
    some_hosts(value)?.iter().map(url).collect()
}

/// Reads the name of a storage, a pool or a bridge. Hypervisors take it as a part of a path, a list of options or a command.
pub(super) fn hypervisor_name(value: &Value<'_>) -> Read<String> {
    let name = values::text(value)?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    if name.starts_with(|c: char| c.is_ascii_alphanumeric()) && name.chars().all(is_plain) {
        return Ok(name);
    }
    let problem = Problem::new(Code::BadName, format!("`{name}` is not a name that FMP can use"), value.span(), "");
    Err(problem.help("write letters, digits, `-`, `_` and `.`, with a letter or digit first"))
}
