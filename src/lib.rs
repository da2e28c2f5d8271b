//! Deploys Kubernetes clusters and keeps them as `cluster.toml` describes them. The `fmp` program only reads its arguments, calls
//! these functions and prints their results.
//!
//! Open a [`Cluster`] from its files, and call the function with the name of the command:
//!
//! ```
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! # let folder = tempfile::tempdir()?;
//! # std::fs::copy("tests/released/stored/new/cluster.toml", folder.path().join("cluster.toml"))?;
//! # std::env::set_current_dir(&folder)?;
//! use fmp::{Cluster, apply, planner::render};
//!
//! let cluster = Cluster::open("cluster.toml")?;
//! match apply::prepare(&cluster, None).await? {
//!     Ok(prepared) => {
//!         print!("{}", render::text(prepared.plan()));
//!         prepared.carry_out(apply::Options::default()).await?;
//!     }
//!     Err(refusal) => eprintln!("{refusal}"),
//! }
//! assert!(fmp::status(&cluster).await?.healthy);
//! # Ok(()) }
//! ```
//!
//! | to | use |
//! |---|---|
//! | write a first `cluster.toml`, and add machines to it | [`init()`], [`import()`] |
//! | get the programs and images for it | [`build_bundle()`], [`platform::pack`] |
//! | check its files, or its hosts | [`validate()`], [`check()`] |
//! | make a plan | [`Cluster::observe_and_plan`], and [`plans`] to save it |
//! | make a plan without files or hosts | [`Planner`], [`Graph`] |
//! | see what a branch changes | [`review`] |
//! | try a plan under faults | [`rehearse()`] |
//! | carry out a plan | [`apply::prepare()`], and [`upgrade`] for the hops of an upgrade |
//! | see how a cluster is | [`status()`], [`doctor()`], [`history()`], [`accept()`], [`picture`] |
//! | reach its API | [`access`] |
//! | list, switch and delete machines | [`machines`] |
//! | back it up, restore or remove it | [`backup()`], [`restore()`], [`destroy()`] |
//! | bring your own machines or provider | [`environment`] |
//! | handle an error | [`Error`], [`ErrorKind`] |
//!
//! Functions that contact hosts are async and need a Tokio runtime. They print nothing; [`Cluster::on_message`] receives their progress.
//! A *refusal* is no error: FMP has changed nothing, because the change would be unsafe.
//!
//! The examples run against simulated clusters (`kind = "sim"` under `[environment]`), which need no machines and no bundle. Your tests
//! can do the same. A program that only plans needs only the crate `fmp-plan`, which is [`planner`] here.
//!
//! The feature `internals` adds the executor, the simulator, the built-in providers and the helpers of the `fmp` program to this
//! reference. Programs can use them without the feature.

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
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub use fmp_bundle as bundle;
pub use fmp_core as core;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub use fmp_exec as exec;
pub use fmp_plan as planner;
#[doc(inline)]
pub use fmp_plan::{Graph, Planner};
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub use fmp_providers as providers;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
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
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub fn plan(spec: &Spec, lock: &Lock, observed: &Observed) -> Result<Plan, role::LowerError> {
    plan_with(spec, lock, observed, &Unread::default())
}

/// Makes a plan for a cluster with folders of manifests. `unread` names files in these folders that could not be read, so
/// that the plan does not delete objects which may be defined there.
///
/// # Errors
/// The bundle lacks a program or an image that the cluster needs.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub fn plan_with(spec: &Spec, lock: &Lock, observed: &Observed, unread: &Unread) -> Result<Plan, role::LowerError> {
    let route = Route::new(spec, lock)?;
    let goal = Goal::new(spec, &route, unread);
    Ok(goal.draft(observed, &Details::default(), &goal.lower(observed))?.plan)
}
