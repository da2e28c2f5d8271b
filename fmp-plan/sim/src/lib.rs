//! The simulator: machines in memory, faults drawn from a seed, and the executor that applies plans to these machines.
//!
//! The crate is pure: it uses no I/O, no clock and no async runtime. All randomness comes from the seed.
//!
//! [`scenario::run`] plays the story of one seed. [`world::World`] alone rehearses a plan without faults.

pub mod fault;
pub mod invariant;
pub mod random;
pub mod rehearsal;
pub mod run;
pub mod scenario;
pub mod step_times;
#[cfg(test)]
mod testing;
pub mod world;

pub use run::{Case, Simulation};
pub use world::{Setup, World};
