//! Servers with a baseboard management controller (BMC) that speaks [Redfish](https://www.dmtf.org/standards/redfish).
//!
//! FMP reads the power and the UUID of such a server, and switches it off and on. It never installs or erases one. This module
//! does not know whether a BMC belongs to the right server: the safety rules compare its UUID with that of the Node.

mod bmc;
mod system;

use std::{collections::BTreeMap, net::Ipv4Addr};

use fmp_core::{
    NodeName,
    observed::{Fact, Machine, MachineDetail, MachineSurvey},
    resource::VirtualMachine,
    spec::Spec,
};
use fmp_exec::{Applied, Effect, Environment, Failure, FailureKind, Retry, Task, provider::Power};
use futures_util::future::join_all;

use self::bmc::Bmc;
use super::https::ReadReference;

/// The servers of a cluster. The state of a server without a usable BMC is unknown.
#[derive(Debug)]
pub struct Redfish {
    /// The BMC of each node, or why there is none to ask.
    servers: BTreeMap<NodeName, Result<Bmc, String>>,
}

impl Redfish {
    /// Returns the servers of all nodes of `spec`, without contacting them. `read` supplies passwords and authorities. If it
    /// fails, only the servers concerned are unknown.
    pub fn new(spec: &Spec, read: ReadReference<'_>) -> Self {
        let servers = spec.everyone().map(|(name, node)| {
            let settings = node.bmc.as_ref().ok_or_else(|| "cluster.toml names no BMC for it".to_owned());
            (name.clone(), settings.and_then(|settings| Bmc::new(settings, read)))
        });
        Self { servers: servers.collect() }
    }

    /// Asks all BMCs at the same time, so that silent ones cost one time limit together.
    async fn survey(&self) -> MachineSurvey {
        let facts = join_all(self.servers.values().map(observe)).await;
        let mut survey = MachineSurvey::default();
        survey.machines = self.servers.keys().cloned().zip(facts).collect();
        survey
    }
}

async fn observe(bmc: &Result<Bmc, String>) -> Fact<MachineDetail> {
    match bmc {
        Ok(bmc) => bmc.observe().await.map_or_else(Fact::Unknown, Fact::Known),
        Err(why) => Fact::Unknown(why.clone()),
    }
}

impl Environment for Redfish {
    fn machines(&self) -> Task<'_, Fact<BTreeMap<NodeName, Machine>>> {
        Box::pin(async { Fact::Known(self.survey().await.presumed_machines()) })
    }

    fn machines_in_detail(&self) -> Task<'_, Option<MachineSurvey>> {
        Box::pin(async { Some(self.survey().await) })
    }

    fn create<'a>(
        &'a self,
        node: &'a NodeName,
        _: Ipv4Addr,
        _: Option<&'a VirtualMachine>,
    ) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(async move { Err(failure(Effect::None, format!("{node} is a server, which FMP can't create"))) })
    }

    fn power<'a>(&'a self, node: &'a NodeName, want: Power) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(async move {
            match self.servers.get(node) {
                Some(Ok(bmc)) => bmc.switch(want).await,
                Some(Err(why)) => Err(failure(Effect::None, why.clone())),
                None => Err(failure(Effect::None, format!("cluster.toml has no node {node}"))),
            }
        })
    }

    fn delete<'a>(&'a self, node: &'a NodeName) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(async move { Err(failure(Effect::None, format!("{node} is a server, which FMP can't delete"))) })
    }
}

fn failure(effect: Effect, why: String) -> Failure {
    Failure { effect, retry: Retry::Never, kind: FailureKind::Other(why), source: None }
}
