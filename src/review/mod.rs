//! What a reviewer reads before a change, and how a run is limited to it.
//!
//! A [`Comparison`] plans against another git revision, without access to the cluster. Its [`Forecast`] has all plans of the run.
//! The text and the Markdown of a forecast end with its *review*: a list of what the steps do, without anything that depends on the
//! machines. [`Reviewed`] reads this list, and [`Prepared::within`](crate::apply::Prepared::within) refuses a plan that does more.
//!
//! ```
#![doc = in_folder!("new")]
//! # for line in ["init", "add .", "-c user.name=fmp -c user.email=fmp@example.org commit --no-gpg-sign -m first"] {
//! #     assert!(std::process::Command::new("git").args(line.split(' ')).output()?.status.success());
//! # }
//! # let node = "[nodes.work-2]\nrole = 'work'\naddress = '198.18.0.22'\n";
//! # std::fs::write("cluster.toml", std::fs::read_to_string("cluster.toml")? + node)?;
//! use fmp::{Files, review::{Comparison, Reviewed}};
//!
//! // Since the last commit, `cluster.toml` has got the node work-2.
//! let comparison = Comparison::open(&Files::from("cluster.toml"), "HEAD")?;
//! let forecast = comparison.forecast()?;
//! let comment = forecast.markdown(65_000);
//! assert!(comment.contains("work-2"));
//!
//! // After the merge, the comment says what a run may do.
//! let mut reviewed = Reviewed::default();
//! assert!(reviewed.add_markdown(&comment));
//! assert!(reviewed.excess(forecast.plans().iter().map(|planned| &planned.plan)).is_empty());
//! # Ok(()) }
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
