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
    /// The file `examples/own_environment.rs` is a whole program.
    ///
    /// ```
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
    /// fn open() -> fmp::Result<fmp::Cluster> {
    ///     fmp::Cluster::open("cluster.toml")?.with_environment(Arc::new(Cloud))
    /// }
    /// # assert_eq!(open().unwrap_err().kind(), fmp::ErrorKind::Config);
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
    /// Exactly one provider has to claim each host, and one the cluster. [`prepare`](crate::apply::prepare()) makes all its checks
    /// as usual. Backups, kubeconfigs and `destroy` run programs on the hosts, and still use SSH.
    ///
    /// To watch or restrict the built-in providers, wrap those of [`connections`](Self::connections). The file
    /// `examples/own_provider.rs` has a provider.
    #[must_use]
    pub fn with_providers(mut self, providers: impl IntoIterator<Item = Arc<dyn Provider>>) -> Self {
        self.own.providers = Some(providers.into_iter().collect());
        Self { connections: OnceLock::new(), ..self }
    }
}
