//! Scenarios: each seed gives one simulated run with faults.
//!
//! A scenario wants a change of a cluster. Controllers observe, plan and carry out the plan while faults come and go. Then all
//! faults end, and after a limited number of rounds no changes may be left. If a quorum of etcd's members has lost its data,
//! the plan must say that a backup or a consent is needed.

mod combined;
#[cfg(test)]
mod fences;
mod hypervisors;
#[cfg(test)]
mod killed;
mod lock;
#[cfg(test)]
mod lost;
#[cfg(test)]
mod minimal;
#[cfg(test)]
mod mistakes;
#[cfg(test)]
mod orders;
pub(crate) mod play;
#[cfg(test)]
mod reboots;
#[cfg(test)]
mod restored;
#[cfg(test)]
mod rotations;
mod shrink;
#[cfg(test)]
mod stories;
#[cfg(test)]
mod survivor;
mod topology;
#[cfg(test)]
mod unknown;
#[cfg(test)]
mod upgrades;

use std::{collections::BTreeMap, sync::Arc};

use fmp_core::{bundle::Lock, profile::Profiles, spec};
pub use lock::lock_for_upgrade;
pub(crate) use play::{EventObserver, SimulationResult, play_through};
pub use play::{Report, replay, run, run_of};
pub use shrink::shrink;
pub(crate) use shrink::smallest_failing_swarm;
pub use topology::{Deck, Drawn, Kind, Shape};

use crate::{
    Case, Setup, World,
    world::{Pace, machine},
};

/// The reason why a scenario can't be set up.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    /// The lock can't be read.
    #[error("the lock can't be read: {0}")]
    Lock(String),
    /// A generated `cluster.toml` has mistakes.
    #[error("a generated file has mistakes: {0}")]
    File(String),
    /// The bundle lacks a program or image that the cluster needs.
    #[error("nothing can be lowered")]
    Lower(#[from] fmp_core::role::LowerError),
    /// The cluster with which a scenario begins did not become complete.
    #[error("the cluster that this begins with does not converge: {0}")]
    Begin(String),
}

/// Parsed specifications and complete worlds that many runs share.
#[derive(Debug)]
pub struct Catalog {
    profiles: Arc<Profiles>,
    lock: String,
    cases: BTreeMap<Shape, Arc<Case>>,
    /// The cases of upgrades with several hops, by the shapes before and after them.
    upgrades: BTreeMap<(Shape, Shape), Arc<Case>>,
    worlds: BTreeMap<Shape, World>,
    combined: combined::Prepared,
    /// How long a change takes without faults, in milliseconds. The key is the kind of the change and the shapes before and
    /// after it.
    duration_without_faults_ms: BTreeMap<(Kind, Shape, Shape), u64>,
}

impl Catalog {
    /// Returns a catalog that plans with this lock. The lock has to be for Kubernetes 1.29.15; locks for other versions are
    /// derived from it.
    pub fn new(lock: &str) -> Self {
        Self {
            profiles: Arc::new(topology::profiles()),
            lock: lock.to_owned(),
            cases: BTreeMap::new(),
            upgrades: BTreeMap::new(),
            worlds: BTreeMap::new(),
            combined: combined::Prepared::default(),
            duration_without_faults_ms: BTreeMap::new(),
        }
    }

    /// The specification of a shape, with everything that follows from it.
    ///
    /// # Errors
    /// Fails if the shape or the lock is not valid.
    pub fn case(&mut self, shape: &Shape) -> Result<Arc<Case>, SetupError> {
        if let Some(case) = self.cases.get(shape) {
            return Ok(case.clone());
        }
        let spec = spec::parse("cluster.toml", &shape.file(), &self.profiles)
            .map_err(|problems| SetupError::File(format!("{problems:?}")))?;
        let lock = Lock::parse(&self.lock.replace("1.29.15", shape.kubernetes))
            .map_err(|error| SetupError::Lock(error.to_string()))?;
        let lock = lock::with_releases_for(lock, spec.kubernetes);
        let case = Arc::new(Case::new(spec, Arc::new(lock))?);
        // Many shapes are drawn, but only few of them are used for complete worlds.
        if self.cases.len() > 64 {
            self.cases.clear();
        }
        self.cases.insert(shape.clone(), case.clone());
        Ok(case)
    }

    /// What a scenario wants. If its upgrade has several hops, the lock has their versions.
    pub(crate) fn wanted(&mut self, drawn: &Drawn) -> Result<Arc<Case>, SetupError> {
        let key = (drawn.shape.clone(), drawn.then.clone());
        if let Some(case) = self.upgrades.get(&key) {
            return Ok(case.clone());
        }
        let then = self.case(&drawn.then)?;
        let from = drawn.shape.kubernetes.parse().unwrap_or(then.spec.kubernetes);
        if from.minor + 1 >= then.spec.kubernetes.minor {
            return Ok(then);
        }
        let lock = lock_for_upgrade(&self.case(&drawn.shape)?.lock, then.spec.kubernetes);
        let case = Arc::new(Case::new(then.spec.clone(), Arc::new(lock))?);
        self.upgrades.insert(key, case.clone());
        Ok(case)
    }

    /// Returns a world for a shape whose machines have no cluster yet.
    ///
    /// # Errors
    /// Fails if the shape or the lock is not valid.
    pub fn bare(&mut self, shape: &Shape) -> Result<World, SetupError> {
        let case = self.case(shape)?;
        let mut world = World::new(Setup { pace: Pace::Machines, machine: machine(), ..Setup::of(&case.spec) });
        world.follow_machines(&case.spec);
        Ok(world)
    }

    /// Returns a world with a complete cluster of this shape.
    ///
    /// # Errors
    /// Fails if the cluster does not become complete.
    pub fn settled(&mut self, shape: &Shape) -> Result<World, SetupError> {
        if let Some(world) = self.worlds.get(shape) {
            return Ok(world.clone());
        }
        let world = play::installed_world(self.case(shape)?, self.bare(shape)?)?;
        self.worlds.insert(shape.clone(), world.clone());
        Ok(world)
    }
}
