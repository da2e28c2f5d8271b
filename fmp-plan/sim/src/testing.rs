//! The common setup of this crate's unit tests.

use fmp_plan::{Action, Step, step::Subject};

use crate::{
    World,
    scenario::{Catalog, Shape},
};

/// The bundle's lock that tests use for planning.
pub(crate) const LOCK: &str = include_str!("../../../fixtures/bundle.lock");

/// Returns a world with a complete cluster of this shape.
pub(crate) fn settled(shape: &Shape) -> World {
    Catalog::new(LOCK).settled(shape).unwrap()
}

/// Returns a step that belongs to no plan. It waits for no other step and interrupts nothing.
pub(crate) fn step(id: &str, host: &str, action: Action) -> Step {
    Step::alone(id, Subject::Host(host.parse().unwrap()), action)
}

/// Lets time pass until no started unit, election or pod is pending.
pub(crate) fn wait(world: &mut World) {
    while let Some(due) = world.due_ms() {
        world.advance(due);
    }
}
