//! Providers and environments of the program that embeds FMP.

use std::sync::{Arc, OnceLock};

use fmp_core::spec;
use fmp_exec::{Environment, Provider};
use miette::miette;

use super::Cluster;
use crate::{ErrorKind, Result};

/// What a program has put in the place of the built-in parts.
#[derive(Default)]
pub(super) struct Own {
    pub(super) providers: Option<Vec<Arc<dyn Provider>>>,
    pub(super) environment: Option<Arc<dyn Environment>>,
}

impl Cluster {
    /// Lets `environment` create and start the machines. FMP then reaches them by SSH, as `cluster.toml` says.
    ///
    /// Plans get a step for each machine that is missing or off. [`prepare`](crate::apply::prepare()) makes all its checks as usual.
    /// FMP learns no SSH host key from the network, so `cluster.toml` or `known_hosts` has to name the key of each new machine.
    /// [`destroy`](crate::destroy()) does not know the environment: it cleans the hosts and leaves their machines.
    ///
    /// # Example
    /// The file `examples/own_environment.rs` is a whole program.
    ///
    /// ```
    #[doc = in_folder!("upgrade")]
    /// # std::fs::write("cluster.toml", std::fs::read_to_string("cluster.toml")?.replace("\"sim\"", "\"ssh\""))?;
    /// use std::{collections::BTreeMap, net::Ipv4Addr, sync::Arc};
    ///
    /// use fmp::environment::{Applied, Environment, Fact, Failure, Machine, NodeName, Power, Task, VirtualMachine};
    ///
    /// struct Cloud;
    ///
    /// impl Environment for Cloud {
    ///     fn machines(&self) -> Task<'_, Fact<BTreeMap<NodeName, Machine>>> {
    ///         // A machine that the answer lacks does not exist. So answer `Fact::Unknown` if your API fails.
    ///         Box::pin(async { Fact::Known(BTreeMap::new()) })
    ///     }
    ///     fn create<'a>(&'a self, _: &'a NodeName, _: Ipv4Addr, _: Option<&'a VirtualMachine>) -> Task<'a, Result<Applied, Failure>> {
    ///         Box::pin(async { Ok(Applied::Done) })
    ///     }
    ///     fn power<'a>(&'a self, _: &'a NodeName, _: Power) -> Task<'a, Result<Applied, Failure>> {
    ///         Box::pin(async { Ok(Applied::Done) })
    ///     }
    ///     fn delete<'a>(&'a self, _: &'a NodeName) -> Task<'a, Result<Applied, Failure>> {
    ///         Box::pin(async { Ok(Applied::Done) })
    ///     }
    /// }
    ///
    /// let cluster = fmp::Cluster::open("cluster.toml")?.with_environment(Arc::new(Cloud))?;
    /// assert!(cluster.spec().makes_machines());
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// [`ErrorKind::Config`]: `cluster.toml` does not have `kind = "ssh"`, or it names BMCs. Two environments would then answer for
    /// one machine.
    pub fn with_environment(mut self, environment: Arc<dyn Environment>) -> Result<Self> {
        let spec = &self.spec;
        if spec.environment != spec::Environment::Ssh || spec.hypervisors.is_some() || spec.has_bmcs() {
            let help = "write `kind = \"ssh\"` under [environment], and no `bmc` for any node";
            return Err(ErrorKind::Config.error(miette!(help = help, "cluster.toml names another environment")));
        }
        self.spec.has_own_environment = true;
        self.own.environment = Some(environment);
        // The route has copies of the specification.
        Ok(Self { route: OnceLock::new(), connections: OnceLock::new(), ..self })
    }

    /// Observes and changes the cluster through `providers`, in the place of the built-in ones.
    ///
    /// Exactly one provider has to claim each host, and one the cluster. Machines stay with their environment, unless a provider
    /// claims them or the cluster is simulated. [`prepare`](crate::apply::prepare()) makes all its checks as usual. Backups,
    /// kubeconfigs and `destroy` run programs on the hosts, and still use SSH.
    ///
    /// To watch or restrict the built-in providers, wrap those of [`connections`](Self::connections). A wrapper has to pass on every
    /// method, also those with a default. Otherwise checks such as [`Provider::check_node`] pass without asking the host.
    ///
    /// # Example
    /// ```
    #[doc = in_folder!("leaving")]
    /// use std::{collections::{BTreeMap, BTreeSet}, sync::Arc};
    ///
    /// use fmp::environment::*;
    ///
    /// /// Prints each step before the inner provider carries it out.
    /// struct Logged(Arc<dyn Provider>);
    ///
    /// impl Provider for Logged {
    ///     fn apply<'a>(&'a self, cx: &'a Context, step: &'a Step) -> Task<'a, Result<Applied, Failure>> {
    ///         println!("{}: {}", step.id, step.reason);
    ///         self.0.apply(cx, step)
    ///     }
    ///     fn claims(&self, subject: &Subject) -> bool {
    ///         self.0.claims(subject)
    ///     }
    ///     // All other methods call `self.0` in the same way.
    /// #   fn observe<'a>(&'a self, cx: &'a Context, ask: &'a Questions) -> Task<'a, Observed> { self.0.observe(cx, ask) }
    /// #   fn observe_in_detail<'a>(&'a self, cx: &'a Context, ask: &'a Questions) -> Task<'a, Observation> {
    /// #       self.0.observe_in_detail(cx, ask)
    /// #   }
    /// #   fn dry_run<'a>(&'a self, main: &'a NodeName, objects: &'a [Object]) -> Task<'a, BTreeMap<String, DryRun>> {
    /// #       self.0.dry_run(main, objects)
    /// #   }
    /// #   fn risks(&self, to: Option<KubeVersion>) -> Task<'_, Option<Fact<UpgradeRisks>>> { self.0.risks(to) }
    /// #   fn watch<'a>(&'a self, cx: &'a Context, check: &'a Check) -> Task<'a, Result<Watched, Failure>> {
    /// #       self.0.watch(cx, check)
    /// #   }
    /// #   fn check_node<'a>(&'a self, cx: &'a Context, check: &'a NodeCheck) -> Task<'a, Result<(), Failure>> {
    /// #       self.0.check_node(cx, check)
    /// #   }
    /// #   fn lease(&self, main: &NodeName) -> Option<Arc<dyn LeaseStore>> { self.0.lease(main) }
    /// #   fn fence<'a>(&'a self, cx: &'a Context, hosts: &'a BTreeSet<NodeName>) -> Task<'a, BTreeMap<NodeName, Fenced>> {
    /// #       self.0.fence(cx, hosts)
    /// #   }
    /// #   fn sync<'a>(&'a self, hosts: &'a BTreeSet<NodeName>) -> Task<'a, Vec<Failure>> { self.0.sync(hosts) }
    /// #   fn try_out<'a>(&'a self, trials: &'a Trials) -> Task<'a, TrialResults> { self.0.try_out(trials) }
    /// }
    ///
    /// let cluster = fmp::Cluster::open("cluster.toml")?;
    /// let built_in = cluster.connections()?.providers.clone();
    /// let cluster = cluster.with_providers(built_in.into_iter().map(|inner| Arc::new(Logged(inner)) as Arc<dyn Provider>));
    /// let report = fmp::apply::prepare(&cluster, None).await??.carry_out(Default::default()).await?;
    /// assert!(report.is_in_sync());
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn with_providers(mut self, providers: impl IntoIterator<Item = Arc<dyn Provider>>) -> Self {
        self.own.providers = Some(providers.into_iter().collect());
        Self { connections: OnceLock::new(), ..self }
    }
}
