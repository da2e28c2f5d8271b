//! What a program needs to bring its own machines or its own provider.
//!
//! An [`Environment`] creates, starts and deletes machines; [`Cluster::with_environment`](crate::Cluster::with_environment) has an
//! example. A [`Provider`] observes hosts and carries out steps on them, and goes to
//! [`Cluster::with_providers`](crate::Cluster::with_providers). [`conformance`] tests an environment.

#[doc(inline)]
pub use fmp_core::{
    NodeName,
    observed::{Fact, Machine},
    resource::VirtualMachine,
};
#[doc(inline)]
pub use fmp_exec::{Applied, Effect, Environment, Failure, FailureKind, Provider, Retry, Task, provider::Power};
#[doc(inline)]
pub use fmp_providers::environment::conformance;
