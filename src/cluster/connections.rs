//! The connections to the hosts of a cluster, and the providers that use them.

use std::{collections::BTreeMap, fmt, sync::Arc};

use fmp_core::{
    NodeName,
    spec::{Environment, MachineKind, Node, Role, Spec},
};
use fmp_exec::Provider;
use fmp_plan::step::Subject;
use fmp_providers::{
    environment::{
        Local, LocalLink, MachineProvider, Redfish,
        hypervisor::{MachineLink, SshGuests, VirtualMachines},
    },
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
    #[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
    pub links: Links,
    /// The provider that observes and changes the hosts.
    #[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
    pub hosts: Arc<HostProvider>,
    /// The state of a simulated cluster, which has no hosts.
    #[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
    pub world: Option<Arc<SimWorld>>,
    /// All providers of the cluster.
    pub providers: Vec<Arc<dyn Provider>>,
    /// What switches and deletes the machines. Existing hosts without a BMC have nothing.
    pub(crate) environment: Option<Arc<dyn fmp_exec::Environment>>,
    /// The machines on hypervisors.
    pub(crate) virtual_machines: Option<Arc<VirtualMachines>>,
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
    virtual_machines: Option<Arc<VirtualMachines>>,
    /// Asks for passwords, once for all hosts.
    client: SshClient,
}

impl Linker<'_> {
    fn link(&self, name: &NodeName, node: &Node) -> miette::Result<Arc<dyn Transport>> {
        if let Some(machines) = &self.machines {
            return Ok(Arc::new(LocalLink::new(machines.clone(), name.clone())));
        }
        // A `host-key` in `cluster.toml` wins, and works while the hypervisor is silent.
        if let (Some(machines), None) = (&self.virtual_machines, &node.ssh.host_key) {
            let guests = Arc::new(SshGuests::new(self.spec, self.client.clone()));
            return Ok(Arc::new(MachineLink::new(machines.clone(), guests, name.clone())));
        }
        let ssh = self.client.connect_with_settings(self.spec.settings, &node.ssh, &node.ssh_options);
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
        let virtual_machines = self.virtual_machines(&client)?;
        let is_emulated = self.spec.hypervisors.as_ref().is_some_and(|hypervisors| hypervisors.vm.is_emulated);
        let linker =
            Linker { spec: &self.spec, machines: machines.clone(), virtual_machines: virtual_machines.clone(), client };
        // Nodes that leave the cluster are included until they have left.
        let links = linker.links(self.spec.everyone())?;
        // Leases have their own connections, also to jump hosts, so that large uploads can't delay their renewal.
        let linker = Linker { client: linker.client.with_own_jump_hosts(), ..linker };
        let leases = linker.links(self.spec.mains())?;
        let managed = |(name, node): (&NodeName, &Node)| {
            let transport = links[name].clone();
            // A main that leaves the cluster no longer answers questions about the whole cluster.
            let main = self.spec.has_role(name.as_str(), Role::Main);
            let pace = if is_emulated || node.machine == MachineKind::Vm { Pace::Emulated } else { Pace::Own };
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
        let environment =
            machines.map(|machines| machines as _).or(virtual_machines.clone().map(|machines| machines as _));
        let environment = environment.or_else(|| self.servers()).or_else(|| self.own.environment.clone());
        let providers = self.providers(environment.as_ref(), hosts.clone());
        Ok(Connections { links, hosts, world: None, providers, environment, virtual_machines })
    }

    /// The program's own providers, or else the built-in one. Machines go to the environment, unless one of these claims them.
    fn providers(
        &self,
        environment: Option<&Arc<dyn fmp_exec::Environment>>,
        built_in: Arc<dyn Provider>,
    ) -> Vec<Arc<dyn Provider>> {
        let others = self.own.providers.clone().unwrap_or_else(|| vec![built_in]);
        let mut subjects = self.spec.nodes.keys().cloned().map(Subject::Machine);
        let is_claimed = subjects.any(|machine| others.iter().any(|provider| provider.claims(&machine)));
        let machines =
            environment.filter(|_| !is_claimed).map(|machines| Arc::new(MachineProvider::new(machines.clone())) as _);
        machines.into_iter().chain(others).collect()
    }

    /// The BMCs of existing servers, if `cluster.toml` names any.
    fn servers(&self) -> Option<Arc<dyn fmp_exec::Environment>> {
        let read = |reference: &str| referenced_files::read_secret(self.folder(), reference);
        self.spec.has_bmcs().then(|| Arc::new(Redfish::new(&self.spec, &read)) as _)
    }

    fn connect_to_simulation(&self) -> Connections {
        let world = Arc::new(SimWorld::new(state_file(&self.files.file), &self.spec));
        let hosts = Arc::new(HostProvider::new(BTreeMap::new(), self.store.clone()));
        let (environment, providers) = (Some(world.clone() as _), self.providers(None, world.clone()));
        Connections {
            links: BTreeMap::new(),
            hosts,
            world: Some(world),
            providers,
            environment,
            virtual_machines: None,
        }
    }
}
