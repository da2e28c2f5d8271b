//! Connects FMP to the world: SSH, hosts, machines, the Kubernetes API, and the loop that runs a plan. All I/O with clusters is
//! in this crate.

mod cluster;
pub mod conformance;
pub mod driver;
pub mod environment;
pub mod hosts;
pub mod memory;
pub mod pki;
#[cfg(test)]
mod prerequisites;
pub mod simulated;
pub mod transport;
