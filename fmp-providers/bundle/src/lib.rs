//! Builds the bundle: all programs and images that FMP installs on a cluster.
//!
//! `bundle.toml` ([`Manifest`]) lists the programs and images with their versions and sources. [`build()`] downloads or builds
//! them, puts them into a [`Store`], and returns a [`Lock`](lock::Lock) with their digests. Plans refer to these digests.
//!
//! ```no_run
//! use std::path::Path;
//!
//! use fmp_bundle::{Manifest, Store, Tools, lock};
//!
//! # fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let store = Store::open("store")?;
//! let manifest = Manifest::read(Path::new("bundle.toml"))?.preferring(lock::SourceKind::Go);
//! let locked = lock::read(Path::new("bundle.lock"))?;
//! let lock = fmp_bundle::build(&store, &Tools::default(), &manifest, locked.as_ref(), &|progress| {
//!     eprintln!("{progress}");
//! })?;
//! lock::write(Path::new("bundle.lock"), &lock)?;
//! assert!(store.verify(&lock).is_empty());
//! # Ok(())
//! # }
//! ```
//!
//! # Trust
//! A download must have its digest in `bundle.toml`, or else the digest that its project publishes beside it. The first build
//! trusts a download for which neither exists. Go modules are verified with Go's checksum database,
//! and Debian packages with the keys of this computer's apt. Every later build must give the same bytes as `bundle.lock` says. Go
//! programs have the same bytes only with the same Go toolchain, so a lock with such programs is only valid for one site.

mod archive_path;
mod build;
mod cache;
mod download;
mod hash;
pub mod lock;
mod manifest;
mod retry;
#[doc(hidden)]
pub mod saved;
mod source;
mod store;
mod tool;

#[doc(hidden)]
pub use archive_path::path_without_dots;
#[doc(hidden)]
pub use build::build_verbosely;
pub use build::{BuildError, Change, Progress, Stage, build, build_with};
pub use download::{DownloadError, Transfer};
pub use hash::digest_of;
pub use manifest::{BadRelease, Kept, Manifest, ManifestError, SelectError, Selected, Selection};
pub use source::SourceError;
#[doc(hidden)]
pub use source::conda::installer as conda_installer;
pub use store::{Damage, Fault, Store, StoreError, Stored};
pub use tool::{ToolError, Tools};
