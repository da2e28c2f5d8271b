//! FMP as a library. The `fmp` program only reads its arguments, calls these functions and prints their results.
//!
//! Open a [`Cluster`] from its files, and call the function with the name of the command:
//!
//! ```no_run
//! # async fn example() -> fmp::Result<()> {
//! let cluster = fmp::Cluster::open("cluster.toml")?;
//! if fmp::status(&cluster).await?.healthy {
//!     fmp::backup(&cluster, "backups").await?;
//! }
//! # Ok(())
//! # }
//! ```
//!
//! The command `fmp apply` is [`apply::prepare()`], which makes all its safety checks.
//!
//! Two entries need no files. [`Planner`] makes the plan and the verdict of `fmp plan`, without any I/O.
//! [`apply()`] brings a cluster into sync with the providers in [`providers`] or with your own.

#[macro_use]
mod reference;

pub mod accept;
pub mod access;
pub mod apply;
pub mod backup;
pub mod build_bundle;
pub mod check;
mod cluster;
mod destroy;
pub mod doctor;
pub mod environment;
mod error;
pub mod history;
pub mod import;
pub mod init;
pub mod machines;
pub mod observe;
pub mod picture;
#[doc(hidden)]
pub mod pipeline;
pub mod plans;
pub mod platform;
mod redact;
pub mod rehearse;
mod replace;
pub mod restore;
pub mod review;
pub mod status;
pub mod upgrade;
mod validate;

pub use self::{
    accept::accept,
    apply::apply,
    backup::backup,
    build_bundle::build_bundle,
    check::check,
    cluster::{Cluster, Connections, Files, Message},
    destroy::destroy,
    doctor::doctor,
    error::{Error, ErrorKind, Result},
    history::history,
    import::import,
    init::init,
    rehearse::rehearse,
    restore::restore,
    status::status,
    validate::validate,
};
pub use fmp_bundle as bundle;
pub use fmp_core as core;
pub use fmp_exec as exec;
pub use fmp_plan as planner;
#[doc(inline)]
pub use fmp_plan::{Graph, Planner};
pub use fmp_providers as providers;
pub use fmp_sim as sim;

use fmp_core::{
    bundle::Lock,
    manifest::Unread,
    observed::{Details, Observed},
    role,
    spec::Spec,
    upgrade::Route,
};
use fmp_plan::{Plan, upgrade::Goal};

/// Makes the plan that brings a cluster from the observed state to the state in its specification. For an
/// [upgrade](fmp_core::upgrade) across several versions, it is the plan for the next hop. [`Planner`] also uses the details of an observation,
/// and returns the [verdict](fmp_plan::verdict) on the plan.
///
/// # Errors
/// The bundle lacks a program or an image that the cluster needs.
pub fn plan(spec: &Spec, lock: &Lock, observed: &Observed) -> Result<Plan, role::LowerError> {
    plan_with(spec, lock, observed, &Unread::default())
}

/// Makes a plan for a cluster with folders of manifests. `unread` names files in these folders that could not be read, so
/// that the plan does not delete objects which may be defined there.
///
/// # Errors
/// The bundle lacks a program or an image that the cluster needs.
pub fn plan_with(spec: &Spec, lock: &Lock, observed: &Observed, unread: &Unread) -> Result<Plan, role::LowerError> {
    let route = Route::new(spec, lock)?;
    let goal = Goal::new(spec, &route, unread);
    Ok(goal.draft(observed, &Details::default(), &goal.lower(observed))?.plan)
}
