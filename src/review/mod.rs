//! What a reviewer reads before a change, and how a run is limited to it.
//!
//! A [`Comparison`] plans against another git revision, without access to the cluster. Its [`Forecast`] has all plans of the run.
//! The text and the Markdown of a forecast end with its *review*: a list of what the steps do, without anything that depends on the
//! machines. [`Reviewed`] reads this list, and [`Prepared::within`](crate::apply::Prepared::within) refuses a plan that does more.
//!
//! ```no_run
//! # fn example() -> fmp::Result<()> {
//! let comparison = fmp::review::Comparison::open(&"cluster.toml".into(), "origin/main")?;
//! let comment = comparison.forecast()?.markdown(65_000);
//! # Ok(())
//! # }
//! ```

mod effects;
mod forecast;
mod list;
mod reviewed;
mod revision;
mod simulation;

pub use self::{
    forecast::Forecast,
    reviewed::{Reviewed, Saved},
    revision::Comparison,
};
