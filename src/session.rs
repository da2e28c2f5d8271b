//! What nearly every command needs: `cluster.toml`, the bundle's lock and store, and connections to the hosts.

use std::{
    collections::BTreeMap,
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
    sync::Arc,
};

use fmp::core::{
    NodeName,
    bundle::Lock,
    credentials::Credentials,
    manifest::Unread,
    observed::Observed,
    profile::Profiles,
    spec::{self, Environment, MachineKind, Node, Role, SettingsVersion, Spec},
    text,
};
use fmp_bundle::Store;
use fmp_exec::Provider;
use fmp_plan::Standing;
use fmp_providers::{
    environment::{Local, LocalLink, MachineProvider},
    hosts::{HostProvider, Managed, Pace, Packing},
    simulated::{SimWorld, state_file},
    transport::{Input, SshClient, Transport},
};
use miette::{IntoDiagnostic, WrapErr, miette};

use crate::{checkout, cli::Paths, manifests, referenced_files, simulated_lock};

/// A cluster and everything that belongs to it on this computer.
#[derive(Debug)]
pub(crate) struct Session {
    pub(crate) spec: Spec,
    /// The text of `cluster.toml`.
    pub(crate) text: String,
    /// Files in folders of manifests that could not be read. Objects that may be defined there are not deleted.
    pub(crate) unread: Unread,
    pub(crate) lock: Lock,
    pub(crate) store: Store,
    /// The file with the state of the cluster, if it is simulated.
    world: PathBuf,
    /// The folder of `cluster.toml`. Paths in that file are relative to it.
    folder: PathBuf,
    /// The credentials for the registry, if `cluster.toml` names some; or why they can't be read.
    credentials: Option<Result<Credentials, String>>,
    /// The same for the keys of the storage for backups.
    storage_keys: Option<Result<Credentials, String>>,
}

/// A connection to each host.
type Links = BTreeMap<NodeName, Arc<dyn Transport>>;

/// The connections to the hosts, and the providers that use them.
pub(crate) struct Connections {
    pub(crate) links: Links,
    pub(crate) hosts: Arc<HostProvider>,
    /// The state of a simulated cluster, which has no hosts.
    pub(crate) world: Option<Arc<SimWorld>>,
    pub(crate) providers: Vec<Arc<dyn Provider>>,
}

impl Connections {
    /// Reads a file on a host.
    pub(crate) async fn read_file(&self, node: &NodeName, path: &str) -> miette::Result<Vec<u8>> {
        let answer = self.links[node].run("cat", &["--", path], Input::Empty).await.into_diagnostic()?;
        if answer.success() { Ok(answer.stdout) } else { Err(miette!("{path} can't be read")) }
    }
}

/// The text of `cluster.toml`, and the profiles that it can choose from.
struct ClusterFile {
    name: String,
    text: String,
    profiles: Profiles,
}

fn read_cluster_file(paths: &Paths) -> miette::Result<ClusterFile> {
    let name = paths.file.display().to_string();
    let text = read(&paths.file).wrap_err_with(|| {
        let advice = if paths.file.exists() {
            ""
        } else {
            "; write a new one with `fmp init`, or name another file with `--file`"
        };
        format!("{name} can't be read{advice}")
    })?;
    let mut profiles = Profiles::shipped();
    if let Some(path) = spec::profile_path(&text) {
        let profile =
            read(&paths.folder().join(&path)).wrap_err_with(|| format!("the profile {path} can't be read"))?;
        profiles = profiles.with(&path, &profile);
    }
    Ok(ClusterFile { name, text, profiles })
}

/// Reads `cluster.toml` and all files that it names. The error lists everything that is wrong in `cluster.toml`.
pub(crate) fn spec(paths: &Paths) -> miette::Result<(Spec, Unread)> {
    read_spec(paths).map(|(spec, unread, _)| (spec, unread))
}

/// Does what [`spec`] does, and also returns the text of `cluster.toml`.
fn read_spec(paths: &Paths) -> miette::Result<(Spec, Unread, String)> {
    let ClusterFile { name, text, profiles } = read_cluster_file(paths)?;
    let mut files = referenced_files::read_platform_files(paths.folder(), &text)?;
    let (manifests, unread) = manifests::read_all(paths.folder(), &text)?;
    files.manifests = manifests;
    let spec = spec::parse_with(&name, &text, &profiles, &files)?;
    if let Some(tls) = spec.platform.as_ref().and_then(|platform| platform.tls.as_ref()) {
        referenced_files::check_key_pair(paths.folder(), tls)?;
    }
    Ok((spec, unread, text))
}

/// Reads `cluster.toml` for commands that only need its machines. The files of the platform and of manifests may be missing.
pub(crate) fn machines(paths: &Paths) -> miette::Result<Spec> {
    read_machines(paths).map(|(spec, _)| spec)
}

fn read_machines(paths: &Paths) -> miette::Result<(Spec, String)> {
    let ClusterFile { name, text, profiles } = read_cluster_file(paths)?;
    Ok((spec::parse_machines(&name, &text, &profiles)?, text))
}

/// The error for a missing `bundle.lock`.
pub(crate) fn missing_lock_error(path: &Path) -> miette::Report {
    miette!(
        help = "run `fmp bundle build`, which writes it, or name another file with `--lock`",
        "there is no bundle lock at {}",
        path.display()
    )
}

/// The size in bytes of the largest text file that FMP reads. An observation of 5,000 hosts has a quarter of this size.
const LARGEST_TEXT: u64 = 1 << 30;

fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(LARGEST_TEXT + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > LARGEST_TEXT {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, "this is larger than 1 GiB, the limit for text files"));
    }
    Ok(bytes)
}

/// Reads a text file in any encoding that [`text::decode`] knows.
pub(crate) fn read(path: &Path) -> miette::Result<String> {
    let text = read_bytes(path).and_then(|bytes| Ok(text::decode(&bytes)?.into_owned()));
    text.into_diagnostic().wrap_err_with(|| path.display().to_string())
}

/// Reads a text file without any change, because its digest is known.
pub(crate) fn read_unchanged(path: &Path) -> miette::Result<String> {
    let text = read_bytes(path).and_then(|bytes| Ok(text::utf8(&bytes)?.to_owned()));
    text.into_diagnostic().wrap_err_with(|| path.display().to_string())
}

impl Paths {
    /// The folder of `cluster.toml`. Paths in that file are relative to it.
    fn folder(&self) -> &Path {
        self.file.parent().unwrap_or(Path::new(""))
    }

    /// The path of the bundle's lock.
    pub(crate) fn lock_path(&self) -> PathBuf {
        self.lock.clone().unwrap_or_else(|| self.file.with_file_name("bundle.lock"))
    }

    /// Opens the store.
    pub(crate) fn open_store(&self) -> miette::Result<Store> {
        let path = self.store.clone().or_else(default_store).ok_or_else(|| {
            miette!(help = "name a folder with `--store`", "there is no home directory in which to keep the bundle")
        })?;
        Store::open(path).into_diagnostic()
    }
}

fn default_store() -> Option<PathBuf> {
    let cache = std::env::var_os("XDG_CACHE_HOME").map(PathBuf::from);
    cache.or_else(|| Some(std::env::home_dir()?.join(".cache"))).map(|cache| cache.join("fmp/store"))
}

/// Makes the connections to the hosts. Each is established when it is first used.
struct Linker<'s> {
    spec: &'s Spec,
    /// The machines of a local cluster.
    machines: Option<Arc<Local>>,
    /// Asks for passwords, once for all hosts.
    client: SshClient,
}

impl Linker<'_> {
    fn link(&self, name: &NodeName, node: &Node) -> miette::Result<Arc<dyn Transport>> {
        if let Some(machines) = &self.machines {
            return Ok(Arc::new(LocalLink::new(machines.clone(), name.clone())));
        }
        // The first release did not read `~/.ssh/config`. Clusters with its settings still connect in the same way.
        let ssh = if self.spec.settings >= SettingsVersion::V2 {
            self.client.connect(&node.ssh, &node.ssh_options)
        } else {
            self.client.connect_without_config(&node.ssh, &node.ssh_options)
        };
        Ok(Arc::new(ssh.into_diagnostic().wrap_err_with(|| format!("node {name}"))?))
    }

    fn links<'n>(&self, nodes: impl Iterator<Item = (&'n NodeName, &'n Node)>) -> miette::Result<Links> {
        nodes.map(|(name, node)| Ok((name.clone(), self.link(name, node)?))).collect()
    }
}

impl Session {
    /// Reads `cluster.toml`, all files that it names, and the lock.
    pub(crate) fn open(paths: &Paths) -> miette::Result<Self> {
        let (spec, unread, text) = read_spec(paths)?;
        Self::from_spec(paths, spec, text, unread)
    }

    /// Reads `cluster.toml` and the lock, for commands that only need the machines of the cluster. See [`machines`].
    pub(crate) fn open_for_machines(paths: &Paths) -> miette::Result<Self> {
        let (spec, text) = read_machines(paths)?;
        Self::from_spec(paths, spec, text, Unread::default())
    }

    fn from_spec(paths: &Paths, spec: Spec, text: String, unread: Unread) -> miette::Result<Self> {
        let path = paths.lock_path();
        let lock = match (fmp_bundle::lock::read(&path)?, spec.environment, &paths.lock) {
            (Some(lock), ..) => lock,
            (None, Environment::Sim, None) => simulated_lock::of(&spec)?,
            (None, ..) => return Err(missing_lock_error(&path)),
        };
        let folder = paths.folder().to_owned();
        let credentials = match spec.environment {
            Environment::Sim => None,
            Environment::Local | Environment::Ssh => referenced_files::read_credentials(&folder, &spec).transpose(),
        };
        let storage_keys = match spec.environment {
            Environment::Sim => None,
            Environment::Local | Environment::Ssh => referenced_files::read_storage_keys(&folder, &spec).transpose(),
        };
        let (store, world) = (paths.open_store()?, state_file(&paths.file));
        Ok(Self { spec, text, unread, lock, store, world, folder, credentials, storage_keys })
    }

    /// The connections to all hosts. Each is established when it is first used.
    pub(crate) fn connections(&self) -> miette::Result<Connections> {
        let machines = match self.spec.environment {
            Environment::Local => Some(Arc::new(Local::new(&self.spec.name))),
            Environment::Ssh => None,
            Environment::Sim => return Ok(self.simulated_connections()),
        };
        let linker = Linker { spec: &self.spec, machines: machines.clone(), client: SshClient::new() };
        // Nodes that leave the cluster are included until they have left.
        let links = linker.links(self.spec.everyone())?;
        // Leases have their own connections, also to jump hosts, so that large uploads can't delay their renewal.
        let linker = Linker { client: linker.client.with_own_jump_hosts(), ..linker };
        let leases = linker.links(self.spec.mains())?;
        let managed = |(name, node): (&NodeName, &Node)| {
            let transport = links[name].clone();
            // A main that leaves the cluster no longer answers questions about the whole cluster.
            let main = self.spec.has_role(name.as_str(), Role::Main);
            let pace = match node.machine {
                MachineKind::Container => Pace::Own,
                MachineKind::Vm => Pace::Emulated,
            };
            (name.clone(), Managed { transport, address: node.address, main, pace })
        };
        let packing = match self.spec.environment {
            // Between machines on one computer sending is faster than compressing.
            Environment::Local | Environment::Sim => Packing::Plain,
            Environment::Ssh => Packing::Gzip,
        };
        let managed = self.spec.everyone().map(managed).collect();
        let hosts = HostProvider::new(managed, self.store.clone()).installing(&self.lock);
        let files = referenced_files::paths_by_digest(&self.folder, &self.spec);
        let hosts =
            hosts.leasing(leases).packed(packing).keeping(self.spec.profile.settings.directories.clone()).giving(files);
        let adopted = self.spec.everyone().map(|(name, _)| name).filter(|name| self.spec.is_adopted(name)).cloned();
        let hosts = hosts.downloading_through(self.spec.proxy_environment()).adopting(adopted.collect());
        // Commands that only observe work without credentials.
        let hosts = match &self.credentials {
            Some(credentials) => hosts.signing_in(credentials.clone()),
            None => hosts,
        };
        let hosts = match &self.storage_keys {
            Some(keys) => hosts.storing_backups(keys.clone()),
            None => hosts,
        };
        let hosts = Arc::new(hosts);
        let mut providers: Vec<Arc<dyn Provider>> = Vec::new();
        if let Some(machines) = &machines {
            providers.push(Arc::new(MachineProvider::new(machines.clone())));
        }
        providers.push(hosts.clone());
        Ok(Connections { links, hosts, world: None, providers })
    }

    /// Files that may define objects which FMP would delete.
    pub(crate) fn unread(&self, observed: &Observed) -> Unread {
        match self.lacks_applied_commit(observed) {
            Some(until) => self.unread.clone().until_newer(until),
            None => self.unread.clone(),
        }
    }

    /// What a person has to do first if the git checkout with these files lacks the commit that was applied last.
    pub(crate) fn lacks_applied_commit(&self, observed: &Observed) -> Option<String> {
        checkout::lacks_applied_commit(&self.folder, observed)
    }

    /// The git commit that the cluster records after a run whose last plan has this standing.
    pub(crate) fn commit_to_record(&self, observed: &Observed, standing: Standing) -> Option<String> {
        checkout::commit_to_record(&self.folder, observed, standing)
    }

    /// The keys of the storage for backups.
    pub(crate) fn storage_keys(&self) -> miette::Result<&Credentials> {
        let help =
            "write `aws_access_key_id = …` and `aws_secret_access_key = …` into the file, as `aws configure` does";
        match &self.storage_keys {
            Some(Ok(keys)) => Ok(keys),
            Some(Err(why)) => Err(miette!(help = help, "{why}")),
            None => Err(miette!(
                help = "docs/BACKUP.md shows how to add it",
                "cluster.toml has no section [backup.storage]"
            )),
        }
    }

    /// Refuses to make a plan while credentials can't be read: the nodes' files depend on them.
    pub(crate) fn check_credentials(&self) -> miette::Result<()> {
        if self.storage_keys.is_some() {
            self.storage_keys()?;
        }
        let help = "create the file with `podman login --authfile FILE REGISTRY`, or with `docker login REGISTRY`, which \
                    writes ~/.docker/config.json";
        match &self.credentials {
            None | Some(Ok(_)) => Ok(()),
            Some(Err(why)) => Err(miette!(help = help, "{why}")),
        }
    }

    /// Returns the provider of a simulated cluster, which has no connections to hosts.
    fn simulated_connections(&self) -> Connections {
        let world = self.simulated_world();
        let hosts = Arc::new(HostProvider::new(BTreeMap::new(), self.store.clone()));
        Connections { links: BTreeMap::new(), hosts, world: Some(world.clone()), providers: vec![world] }
    }

    fn simulated_world(&self) -> Arc<SimWorld> {
        Arc::new(SimWorld::new(self.world.clone(), &self.spec))
    }
}
