//! Simulated clusters whose state is in a file, for `kind = "sim"` in `cluster.toml`.
//!
//! This module manages the file. The simulator ([`fmp_sim`]) decides what happens in the simulated world. Nothing in this module
//! is random, so the same commands lead to the same world. Each change is made and written under a lock. So two runs of `fmp` see
//! each other's changes. After a killed run, the file has the world after the last confirmed change.

mod environment;
mod file;
mod lease;
#[cfg(test)]
mod tests;

use std::{path::PathBuf, sync::Arc};

use fmp_core::{
    KubeVersion, NodeName,
    observed::{Fact, Observation, Observed, UpgradeRisks},
    resource::Check,
    spec::Spec,
};
use fmp_exec::{
    Applied, Context, Effect, Failure, FailureKind, Provider, Questions, Retry, Task, Watched, canary::NodeCheck,
    merge, provider::LeaseStore,
};
use fmp_plan::{Step, step::Subject};
use fmp_sim::World;

pub use self::{file::SimError, lease::SimLease};

/// A simulated world whose state is in a file. All clones share the same world.
#[derive(Debug, Clone)]
pub struct SimWorld {
    path: PathBuf,
    spec: Arc<Spec>,
    keeper: Arc<file::WorldFile>,
}

impl SimWorld {
    /// Returns the simulated world of the cluster `spec`, whose state is in the file `path`. The first change creates the file.
    ///
    /// The simulated machines have enough memory and disk space for every cluster. Nodes that are added to `cluster.toml` later
    /// get machines too.
    pub fn new(path: PathBuf, spec: &Spec) -> Self {
        // Simulated machines are fast, so that a person who tries out FMP does not have to wait.
        Self { path, spec: Arc::new(spec.clone()), keeper: Arc::default() }
    }

    /// Changes the world directly, to simulate a fault or the action of a person.
    ///
    /// # Errors
    /// The file can't be read or written.
    pub async fn change<T: Send + 'static>(
        &self,
        change: impl FnOnce(&mut World) -> T + Send + 'static,
    ) -> Result<T, SimError> {
        file::change(self.keeper.clone(), self.path.clone(), self.spec.clone(), change).await
    }

    async fn read_world<T: Send + 'static>(
        &self,
        look: impl FnOnce(&World) -> T + Send + 'static,
    ) -> Result<T, SimError> {
        file::read_world(self.keeper.clone(), self.path.clone(), self.spec.clone(), look).await
    }

    /// Resets the world to its first state by removing the file.
    ///
    /// # Errors
    /// The file can't be removed.
    pub async fn forget(&self) -> Result<(), SimError> {
        file::forget(self.path.clone()).await
    }
}

/// Returns the path of the simulated world's file, which is next to `cluster.toml`.
pub fn state_file(cluster_file: &std::path::Path) -> PathBuf {
    cluster_file.with_extension("sim.json")
}

impl Provider for SimWorld {
    fn claims(&self, _: &Subject) -> bool {
        true
    }

    fn observe<'a>(&'a self, cx: &'a Context, ask: &'a Questions) -> Task<'a, Observed> {
        Box::pin(async { self.observe_in_detail(cx, ask).await.observed })
    }

    fn observe_in_detail<'a>(&'a self, _: &'a Context, ask: &'a Questions) -> Task<'a, Observation> {
        Box::pin(async move {
            let asked = ask.clone();
            let observation = self.read_world(move |world| world.observe_in_detail(&asked)).await;
            observation.unwrap_or_else(|error| unknown_state(ask, &error).into())
        })
    }

    fn risks(&self, _: Option<KubeVersion>) -> Task<'_, Option<Fact<UpgradeRisks>>> {
        Box::pin(async { self.read_world(World::risks).await.ok().map(Fact::Known) })
    }

    fn apply<'a>(&'a self, cx: &'a Context, step: &'a Step) -> Task<'a, Result<Applied, Failure>> {
        Box::pin(async move {
            let (cx, step) = (cx.clone(), step.clone());
            let apply = move |world: &mut World| {
                world.keep_contents();
                world.apply(&cx, &step)
            };
            self.change(apply).await.unwrap_or_else(|error| Err(failure_of(error)))
        })
    }

    fn watch<'a>(&'a self, _: &'a Context, check: &'a Check) -> Task<'a, Result<Watched, Failure>> {
        Box::pin(async move {
            let check = check.clone();
            self.read_world(move |world| world.watch(&check)).await.unwrap_or_else(|error| Err(failure_of(error)))
        })
    }

    fn check_node<'a>(&'a self, _: &'a Context, check: &'a NodeCheck) -> Task<'a, Result<(), Failure>> {
        Box::pin(async move {
            let check = check.clone();
            self.change(move |world| world.check_node(&check)).await.unwrap_or_else(|error| Err(failure_of(error)))
        })
    }

    fn lease(&self, main: &NodeName) -> Option<Arc<dyn LeaseStore>> {
        Some(Arc::new(SimLease::new(Arc::new(self.clone()), main.clone())))
    }
}

fn unknown_state(ask: &Questions, error: &SimError) -> Observed {
    let unknown = |node: &NodeName| (node.clone(), Fact::Unknown(error.to_string()));
    Observed { hosts: ask.hosts.keys().map(unknown).collect(), ..merge::nothing() }
}

fn failure_of(error: SimError) -> Failure {
    let kind = FailureKind::Other(error.to_string());
    Failure { effect: Effect::MayHaveHappened, retry: Retry::Never, kind, source: Some(Box::new(error)) }
}
