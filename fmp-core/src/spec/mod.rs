//! The specification of a cluster: the typed content of `cluster.toml`.
//!
//! Every [`Spec`] was checked, so its values are correct. For each section of the file there is a module with its types
//! and keys, which also reads and checks the section. The module `file` puts the sections together. All mistakes in the
//! file are reported at once, as [`Problems`]. The main function is [`parse`].

mod api_entrance;
mod apiserver;
mod apiserver_flags;
mod apiserver_values;
mod apps_entrance;
mod backup;
mod bmc;
mod cluster;
mod components;
mod consents;
mod decode;
mod earlier;
mod entrances;
mod file;
mod forms;
mod gates;
mod groups;
mod hypervisors;
mod images;
mod key;
pub mod keys;
mod kubelet;
mod kubelet_fields;
mod kubelet_values;
mod labels;
mod maintenance;
mod manifests;
mod network;
mod node_checks;
mod nodes;
mod packages;
mod platform;
mod problem;
mod proxy;
mod rotation;
mod storage;
mod suggest;
#[cfg(test)]
mod tests;
mod values;
mod vm;
mod vm_checks;
mod window;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    ops::Range,
    str::FromStr,
};

use toml::{Spanned, de::DeTable};

pub use self::{
    api_entrance::{ApiEntrance, SharedAddress},
    apiserver::Apiserver,
    apps_entrance::{AppsAddress, AppsBalancer, AppsEntrance},
    backup::{BackupInterval, BackupStorage, Backups},
    bmc::Bmc,
    cluster::{Environment, SettingsVersion},
    components::*,
    hypervisors::{HypervisorApi, Hypervisors, Libvirt, Proxmox},
    images::{IMAGES_PORT, ImageSource, Mirror},
    maintenance::Maintenance,
    manifests::Bundled,
    network::{Network, NetworkMode},
    nodes::{Node, SshOptions, SshTarget},
    packages::Packages,
    platform::{platform_files, platform_path},
    problem::{Code, Problem, Problems},
    proxy::Proxy,
    rotation::{KeySet, Keys},
    storage::Storage,
    vm::{NodeVm, VmSettings},
    window::Window,
};
pub(crate) use self::{
    apiserver_values::{node_ports, reachable_name},
    suggest::closest,
};
use self::{file::Raw, problem::Sink};
pub use crate::node::{MachineKind, Role};
use crate::{
    Digest, KubeVersion, NodeName, applied,
    manifest::{Manifests, Origins},
    platform::{Archive, Platform},
    profile::{Machines, Profile, Profiles},
    tree::Tree,
};

/// Reads a specification from `text`, the content of the file `name`. `profiles` are the profiles that the text can
/// name.
///
/// If `text` names a profile by a path ([`profile_path`]), the caller has to add the content of this file to
/// `profiles`.
///
/// # Errors
/// All problems with the file, each with its place. After a syntax error, problems that the damaged lines may have
/// caused are left out.
pub fn parse(name: &str, text: &str, profiles: &Profiles) -> Result<Spec, Problems> {
    parse_with(name, text, profiles, &Beside::default())
}

impl FromStr for Spec {
    type Err = Problems;

    /// Reads a `cluster.toml` that names no other file. [`parse_with`] also takes manifests, a platform and a profile of one's own.
    fn from_str(text: &str) -> Result<Self, Problems> {
        parse("cluster.toml", text, &Profiles::shipped())
    }
}

/// The content of other files that `cluster.toml` names. The caller reads these files. Their paths are given by
/// [`manifest_paths`], [`platform_path`] and [`platform_files`].
#[derive(Debug, Clone, Default)]
pub struct Beside {
    /// The Kubernetes objects in each folder of manifests.
    pub manifests: Manifests,
    /// The path of the platform's archive, as `cluster.toml` contains it, and the content of the archive.
    pub archive: Option<(String, Archive)>,
    /// The digests of the platform's files, by their paths in `cluster.toml`.
    pub files: BTreeMap<String, Digest>,
}

impl Beside {
    /// The content of the archive at `path`, if the caller read it.
    fn archive(&self, path: &str) -> Option<&Archive> {
        self.archive.as_ref().filter(|(own, _)| own == path).map(|(_, archive)| archive)
    }

    /// The digest of the file at `path`, if the caller read it.
    fn file(&self, path: &str) -> Option<Digest> {
        self.files.get(path).copied()
    }
}

/// Reads a specification as [`parse`] does, but also supports a `text` that names manifests or a platform. `beside` is
/// the content of the files that it names.
///
/// # Errors
/// The errors are those of [`parse`].
pub fn parse_with(name: &str, text: &str, profiles: &Profiles, beside: &Beside) -> Result<Spec, Problems> {
    parse_raw(name, text, |sink, raw| file::resolve(sink, raw, profiles, beside))
}

/// Reads a specification as [`parse`] does, but leaves out the manifests and the platform that `text` names. The result
/// is enough to find the cluster's machines, but not to make a plan.
///
/// # Errors
/// The errors are those of [`parse`].
pub fn parse_machines(name: &str, text: &str, profiles: &Profiles) -> Result<Spec, Problems> {
    parse_raw(name, text, |sink, mut raw| {
        raw.platform = None;
        raw.components.manifests.clear();
        file::resolve(sink, raw, profiles, &Beside::default())
    })
}

fn parse_raw(name: &str, text: &str, resolve: impl FnOnce(&Sink, Raw) -> Option<Spec>) -> Result<Spec, Problems> {
    let (table, broken) = DeTable::parse_recoverable(text);
    let sink = Sink::default();
    let raw = file::decode(&sink, &table);
    let mut problems: Vec<Problem> = if broken.is_empty() {
        let spec = resolve(&sink, raw);
        match (spec, sink.into_problems()) {
            (Some(spec), problems) if problems.is_empty() => {
                return Ok(Spec { values: applied::values(text).unwrap_or(Tree::Null), ..spec });
            }
            (_, problems) => problems,
        }
    } else if let Some(problem) = other_format(text) {
        return Err(Problems::new(name, text, vec![problem]));
    } else {
        let damaged: Vec<Range<usize>> = broken.iter().map(|error| lines_of(text, error)).collect();
        let is_outside_damaged_lines =
            |at: Range<usize>| damaged.iter().all(|lines| at.end < lines.start || lines.end < at.start);
        let mut reliable_problems = sink.into_problems();
        reliable_problems
            .retain(|problem| problem.code() != Code::MissingKey && problem.places().all(is_outside_damaged_lines));
        reliable_problems
    };
    problems.extend(broken.iter().map(|error| syntax(text, error)));
    Err(Problems::new(name, text, problems))
}

/// The profile that `text` names, if it is named by a path: a text that contains `/` or ends with `.toml`.
pub fn profile_path(text: &str) -> Option<String> {
    let (table, _) = DeTable::parse_recoverable(text);
    let profile = text_at(&table, &["cluster", "profile"])?;
    let is_file = profile.rsplit_once('.').is_some_and(|(_, kind)| kind == "toml");
    (is_file || profile.contains('/')).then_some(profile)
}

/// The paths of the folders with manifests that `text` names, in the order of the folders' names.
pub fn manifest_paths(text: &str) -> Vec<String> {
    manifest_folders(text).into_iter().map(|(_, path)| path).collect()
}

/// Like [`manifest_paths`], and returns the name of each folder before its path.
pub fn manifest_folders(text: &str) -> Vec<(String, String)> {
    let (table, _) = DeTable::parse_recoverable(text);
    let folders = table_at(&table, &["components", "manifests"]).into_iter().flatten();
    folders.filter_map(|(name, path)| Some((name.get_ref().to_string(), path.get_ref().as_str()?.to_owned()))).collect()
}

/// The text that is found by following the keys in `path` through nested tables.
fn text_at(table: &Spanned<DeTable<'_>>, path: &[&str]) -> Option<String> {
    let (last, tables) = path.split_last()?;
    table_at(table, tables)?.get(*last)?.get_ref().as_str().map(str::to_owned)
}

/// The table that is found by following the keys in `path` through nested tables.
fn table_at<'t>(table: &'t Spanned<DeTable<'t>>, path: &[&str]) -> Option<&'t DeTable<'t>> {
    path.iter().try_fold(table.get_ref(), |table, key| table.get(*key)?.get_ref().as_table())
}

/// The problem that is reported for a syntax error. Its place is where the TOML parser stopped.
fn syntax(text: &str, error: &toml::de::Error) -> Problem {
    let place = error.span().unwrap_or(text.len()..text.len());
    let help = match error.message() {
        "duplicate key" => "remove one of the two",
        _ => "write each key on a line of its own, and texts in quotation marks, as in `kubernetes = \"1.29.15\"`",
    };
    Problem::new(Code::Syntax, format!("not TOML: {}", error.message()), place, "here").help(help)
}

/// The problem that is reported for a file in the format of another program, such as a `k0sctl.yaml`. `None` if `text`
/// looks like TOML.
fn other_format(text: &str) -> Option<Problem> {
    // This is the right file, with a mistake such as `consent: []` in its first line.
    if text.lines().any(|line| line.starts_with("[cluster]")) {
        return None;
    }
    let is_comment = |line: &&str| matches!(line.trim_start().chars().next(), None | Some('#'));
    let start = text.split_inclusive('\n').take_while(is_comment).map(str::len).sum::<usize>();
    let first = text[start..].lines().next()?;
    let is_key = |key: &str| !key.is_empty() && key.chars().all(|c| c.is_ascii_alphanumeric() || "-_.\"'".contains(c));
    let has_yaml_key =
        first.split_once(':').is_some_and(|(key, rest)| is_key(key) && (rest.is_empty() || rest.starts_with(' ')));
    let format = match first {
        _ if first.starts_with('{') => "JSON",
        _ if has_yaml_key || first.starts_with("---") || first.starts_with("%YAML") => "YAML",
        _ => return None,
    };
    let problem = Problem::new(
        Code::Syntax,
        format!("this file is {format}, and cluster.toml is TOML"),
        start..start + first.len(),
        "",
    );
    Some(problem.help("name the cluster's own file with `--file`, or write a first one with `fmp init`"))
}

/// The place of all lines that a syntax error touches, from the beginning of the first to the end of the last.
fn lines_of(text: &str, error: &toml::de::Error) -> Range<usize> {
    let place = error.span().unwrap_or(text.len()..text.len());
    let start = text[..place.start].rfind('\n').map_or(0, |at| at + 1);
    let end = text[place.end..].find('\n').map_or(text.len(), |at| place.end + at);
    start..end
}

/// The specification of one cluster: how the user wants it to be.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Spec {
    /// The cluster's name, which is a DNS label. Contexts in kubeconfigs contain it.
    pub name: String,
    /// The version of Kubernetes.
    pub kubernetes: KubeVersion,
    /// The version of the kubelets if it is an earlier one. Only the hops of an [upgrade](crate::upgrade) set it.
    pub earlier_kubelets: Option<KubeVersion>,
    /// How FMP takes nodes out of service.
    pub maintenance: Maintenance,
    /// The requirements for hosts, and the settings of programs on the hosts.
    pub profile: Profile,
    /// Where the machines of the cluster come from. Machines on hypervisors count as [`Environment::Ssh`], and every simulated
    /// cluster as [`Environment::Sim`].
    pub environment: Environment,
    /// The hypervisors that provision the machines, if the cluster has any.
    pub hypervisors: Option<Hypervisors>,
    /// Whether the machines of a simulated cluster are servers that already exist.
    pub simulates_servers: bool,
    /// Whether a program that embeds FMP creates the machines with an environment of its own. No key sets it.
    pub has_own_environment: bool,
    /// Whether the machines are virtual or physical. Profiles can have different requirements for each.
    pub machines: Machines,
    /// Which settings programs on the hosts get by default.
    pub settings: SettingsVersion,
    /// The address ranges of pods and Services, and how pods on different nodes reach each other.
    pub network: Network,
    /// Whether FMP installs kube-network-policies beside its pod network.
    pub enforces_policies: bool,
    /// How clients outside the cluster reach the API.
    pub api_entrance: ApiEntrance,
    /// How clients outside the cluster reach applications on the work nodes.
    pub apps_entrance: AppsEntrance,
    /// The programs that run on the cluster as pods, and the user's own Kubernetes objects.
    pub components: Components,
    /// Where the user's own objects are written.
    pub origins: Origins,
    /// How FMP uses the disks of work nodes. If `None`, all data is on the nodes' root file systems.
    pub storage: Option<Storage>,
    /// Whether FMP or the user installs packages of the operating system.
    pub packages: Packages,
    /// The user's settings for API servers.
    pub apiserver: Apiserver,
    /// The HTTP proxy between the cluster and other networks, if there is one.
    pub proxy: Option<Proxy>,
    /// The backups that main nodes make. `None` if they make none.
    pub backup: Option<Backups>,
    /// The keys that the cluster uses and accepts.
    pub keys: Keys,
    /// Where nodes get the bundle's images from. With [`ImageSource::Storage`] exactly one node has the role `images`,
    /// otherwise no node has it.
    pub images: ImageSource,
    /// The Foresight Mobile Platform. `None` if the cluster does not run it.
    pub platform: Option<Platform>,
    /// All nodes by name, except retired ones. At least one is a main node.
    pub nodes: BTreeMap<NodeName, Node>,
    /// Nodes that leave the cluster, by name. None of these names is in `nodes`.
    pub retired: BTreeMap<NodeName, Node>,
    /// The consents in `cluster.toml`: risks that the user accepts, such as `outage main-1`.
    pub consents: BTreeSet<String>,
    /// All values as `cluster.toml` has them, without defaults.
    pub values: Tree,
    /// The digest of the content of `cluster.toml` and of the profile. Comments and the order of keys don't change it.
    pub digest: Digest,
}

impl Spec {
    /// The main nodes, sorted by name.
    pub fn mains(&self) -> impl Iterator<Item = (&NodeName, &Node)> {
        self.of_role(Role::Main)
    }

    /// The work nodes, sorted by name.
    pub fn workers(&self) -> impl Iterator<Item = (&NodeName, &Node)> {
        self.of_role(Role::Work)
    }

    /// The machine that stores images for the nodes, if the cluster has one.
    pub fn image_storage(&self) -> Option<(&NodeName, &Node)> {
        self.of_role(Role::Images).next()
    }

    /// The role of the nodes on which components run. Components run on work nodes, or on main nodes if there are no
    /// work nodes.
    pub fn component_role(&self) -> Role {
        if self.workers().next().is_some() { Role::Work } else { Role::Main }
    }

    /// Whether pods of applications run on `node`.
    #[doc(hidden)]
    pub fn runs_applications(&self, node: &Node) -> bool {
        node.role == Role::Work || node.takes_workloads || node.role == self.component_role()
    }

    /// The profile that applies to `node`. If FMP creates the machines, virtual machines can have another profile than
    /// containers.
    pub fn profile_of(&self, node: &Node) -> &Profile {
        match (node.machine, &self.profile.vm) {
            (MachineKind::Vm, Some(vm)) => vm,
            (MachineKind::Vm, None) | (MachineKind::Container, _) => &self.profile,
        }
    }

    /// The profile that applies only to virtual machines. `None` if the cluster has no virtual machine, or no separate
    /// profile for them.
    pub fn profile_of_vms(&self) -> Option<&Profile> {
        let is_vm = |node: &Node| node.machine == MachineKind::Vm;
        self.profile.vm.as_deref().filter(|_| self.nodes.values().any(is_vm))
    }

    /// All profiles that apply to nodes of this cluster. The cluster's own profile comes first.
    pub fn profiles(&self) -> impl Iterator<Item = &Profile> {
        [&self.profile].into_iter().chain(self.profile_of_vms())
    }

    /// The nodes with this role, sorted by name.
    pub fn of_role(&self, role: Role) -> impl Iterator<Item = (&NodeName, &Node)> {
        self.nodes.iter().filter(move |(_, node)| node.role == role)
    }

    /// Whether the node `name` has this role. The answer is always no for a retired node.
    pub fn has_role(&self, name: &str, role: Role) -> bool {
        self.nodes.get(name).is_some_and(|node| node.role == role)
    }

    /// The user's load balancers that nodes of `role` have to test, as `HOST:PORT`. Where possible, these nodes are not backends
    /// of the load balancer. Many load balancers do not route a host's connection back to the same host.
    pub fn entrances_asked(&self, role: Role) -> BTreeSet<String> {
        let api = match &self.api_entrance {
            ApiEntrance::External { host, port } if role == self.component_role() => Some(format!("{host}:{port}")),
            ApiEntrance::External { .. } | ApiEntrance::Keepalived(_) | ApiEntrance::None => None,
        };
        let apps = match &self.apps_entrance {
            AppsEntrance::External(balancer) if role == Role::Main => Some(balancer),
            AppsEntrance::External(_) | AppsEntrance::Keepalived(_) | AppsEntrance::None => None,
        };
        let at = |balancer: &AppsBalancer| {
            let AppsBalancer { host, ports, proxies: _ } = balancer;
            ports.iter().map(|port| format!("{host}:{port}")).collect::<Vec<_>>()
        };
        api.into_iter().chain(apps.into_iter().flat_map(at)).collect()
    }

    /// The nodes of the cluster, followed by the retired nodes.
    pub fn everyone(&self) -> impl Iterator<Item = (&NodeName, &Node)> {
        self.nodes.iter().chain(&self.retired)
    }

    /// Whether `cluster.toml` has a table for the node `name`, under `[nodes]` or `[retired]`.
    pub fn has_table(&self, name: &str) -> bool {
        self.nodes.contains_key(name) || self.retired.contains_key(name)
    }

    /// Whether the user has confirmed that the machine of `node` is gone for good: `consent = ["destroyed work-3"]`.
    pub fn is_destroyed(&self, node: &NodeName) -> bool {
        self.consents.contains(&Self::word_that_destroyed(node))
    }

    /// Whether the user has confirmed that the host of `node` belongs to the cluster although it looks like another one:
    /// `consent = ["adopt work-3"]`.
    pub fn is_adopted(&self, node: &NodeName) -> bool {
        self.consents.contains(&Self::word_that_adopted(node))
    }

    /// The consent by which the user confirms that the host of `node` belongs to the cluster.
    pub fn word_that_adopted(node: impl fmt::Display) -> String {
        format!("adopt {node}")
    }

    /// The consent by which the user confirms that the machine of `node` is gone for good.
    pub fn word_that_destroyed(node: impl fmt::Display) -> String {
        format!("destroyed {node}")
    }

    /// The consent by which the user accepts that the data of an etcd is lost. `etcd` is the name that the plan gives
    /// this etcd.
    pub fn word_that_loses(etcd: impl fmt::Display) -> String {
        format!("lose-etcd {etcd}")
    }

    /// The consent to replace an etcd by one that has only the data of one main. `etcd` is the name that the plan gives the etcd
    /// that is replaced.
    pub fn word_that_loses_changes(etcd: impl fmt::Display) -> String {
        format!("lose-changes {etcd}")
    }
}
