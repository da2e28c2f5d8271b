//! What a program needs to bring its own machines or its own provider.
//!
//! | to | implement | and pass it to |
//! |---|---|---|
//! | create, start and delete machines, which FMP then reaches by SSH | [`Environment`] | [`Cluster::with_environment`] |
//! | observe hosts and carry out steps in another way, or watch how FMP does it | [`Provider`] | [`Cluster::with_providers`] |
//!
//! Both functions have an example, and [`conformance`] tests an environment. This module has the types in the signatures of both traits.
//!
//! Each method returns a [`Task`]: write `Box::pin(async move { … })`. A provider for the mains also returns a [`LeaseStore`] for each
//! of them, which is implemented with the attribute `#[async_trait]` of the crate async-trait.
//!
//! # Observations
//! A [`Fact`] is known, absent or unknown. FMP creates what is absent, and waits for what is unknown. So answer [`Fact::Unknown`]
//! whenever a request fails. A provider that knows only some facts takes the others from [`nothing`].
//!
//! # Failures
//! A [`Failure`] says whether the change may have happened, and whether FMP should try again:
//!
//! ```
//! use fmp::environment::{Effect, Failure, FailureKind, Retry};
//!
//! let failure = Failure {
//!     effect: Effect::MayHaveHappened,
//!     retry: Retry::Later,
//!     kind: FailureKind::Other("the cloud did not confirm the new machine".to_owned()),
//!     source: Some(std::io::Error::from(std::io::ErrorKind::TimedOut).into()),
//! };
//! assert_eq!(failure.to_string(), "the cloud did not confirm the new machine");
//! ```
//!
//! [`Cluster::with_environment`]: crate::Cluster::with_environment
//! [`Cluster::with_providers`]: crate::Cluster::with_providers

#[doc(inline)]
pub use fmp_core::{
    KubeVersion, NodeName,
    check::{TrialResults, Trials},
    node::MachineKind,
    observed::{
        DryRun, Fact, Machine, MachineDetail, MachineOrigin, MachineSurvey, Observation, Observed, UpgradeRisks,
    },
    resource::{Check, MachineRequest, Object, VirtualMachine},
};
#[doc(inline)]
pub use fmp_exec::{
    Applied, Context, Effect, Environment, ExtraQuestions, Failure, FailureKind, Mismatch, Provider, Questions, Retry,
    Task, Watched,
    canary::NodeCheck,
    failure::Holdup,
    lease::{Answer, Glance, LeaseRecord},
    merge::nothing,
    provider::{
        BackupQuestion, GroupQuestion, HealthQuestion, HostQuestions, LeaseStore, NameQuestion, Power, VolumeQuestion,
    },
    run::earlier::Fenced,
};
#[doc(inline)]
pub use fmp_plan::{Action, Step, step::Subject};
#[doc(inline)]
pub use fmp_providers::environment::conformance;
