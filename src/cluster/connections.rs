//! The connections to the hosts of a cluster, and the providers that use them.

use std::{collections::BTreeMap, fmt, sync::Arc};

use fmp_core::{
    NodeName,
    spec::{Environment, MachineKind, Node, Role, SettingsVersion, Spec},
};
use fmp_exec::Provider;
use fmp_plan::step::Subject;
use fmp_providers::{
    environment::{Local, LocalLink, MachineProvider},
    hosts::{HostProvider, HostSettings, Managed, Pace, Packing},
    simulated::{SimWorld, state_file},
    transport::{Input, SshClient, Transport},
};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use super::{Cluster, referenced_files};

type Links = BTreeMap<NodeName, Arc<dyn Transport>>;

/// The connections to the hosts, and the providers that use them.
#[non_exhaustive]
pub struct Connections {
    /// A connection to each host. It is established when it is first used.
    pub links: Links,
    /// The provider that observes and changes the hosts.
    pub hosts: Arc<HostProvider>,
    /// The state of a simulated cluster, which has no hosts.
    pub world: Option<Arc<SimWorld>>,
    /// All providers of the cluster.
    pub providers: Vec<Arc<dyn Provider>>,
}

impl Connections {
    /// Reads a file on a host.
    pub(crate) async fn read_file(&self, node: &NodeName, path: &str) -> miette::Result<Vec<u8>> {
        let answer = self.links[node].run("cat", &["--", path], Input::Empty).await.into_diagnostic()?;
        if answer.success() { Ok(answer.stdout) } else { Err(miette!("{path} can't be read")) }
    }

    /// The provider that carries out steps on `subject`.
    pub(crate) fn provider_for(&self, subject: &Subject) -> Option<&Arc<dyn Provider>> {
        self.providers.iter().find(|provider| provider.claims(subject))
    }
}

impl fmt::Debug for Connections {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connections").field("links", &self.links).finish_non_exhaustive()
    }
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

impl Cluster {
    pub(super) fn connect(&self) -> miette::Result<Connections> {
        let machines = match self.spec.environment {
            Environment::Local => Some(Arc::new(Local::new(&self.spec.name))),
            Environment::Ssh => None,
            Environment::Sim => return Ok(self.connect_to_simulation()),
        };
        let client = if self.prompts { SshClient::new() } else { SshClient::silent() };
        let linker = Linker { spec: &self.spec, machines: machines.clone(), client };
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
        let mut settings = HostSettings::default();
        settings.bundle = Some(self.lock.clone());
        // Between machines on one computer sending is faster than compressing.
        settings.packing = if machines.is_some() { Packing::Plain } else { Packing::Gzip };
        settings.directories = self.spec.profile.settings.directories.clone();
        settings.secret_files = referenced_files::paths_by_digest(self.files.folder(), &self.spec);
        settings.secret_values.clone_from(&self.secret_values);
        // Commands that only observe work with unreadable credentials, too.
        settings.registry_credentials.clone_from(&self.credentials);
        settings.storage_keys.clone_from(&self.storage_keys);
        settings.proxy = self.spec.proxy_environment();
        settings.lease_links = leases;
        settings.adopted = links.keys().filter(|name| self.spec.is_adopted(name)).cloned().collect();
        let managed = self.spec.everyone().map(managed).collect();
        let hosts = Arc::new(HostProvider::with_settings(managed, self.store.clone(), settings));
        let mut providers: Vec<Arc<dyn Provider>> = Vec::new();
        if let Some(machines) = &machines {
            providers.push(Arc::new(MachineProvider::new(machines.clone())));
        }
        providers.push(hosts.clone());
        Ok(Connections { links, hosts, world: None, providers })
    }

    fn connect_to_simulation(&self) -> Connections {
        let world = Arc::new(SimWorld::new(state_file(&self.files.file), &self.spec));
        let hosts = Arc::new(HostProvider::new(BTreeMap::new(), self.store.clone()));
        Connections { links: BTreeMap::new(), hosts, world: Some(world.clone()), providers: vec![world] }
    }
}
