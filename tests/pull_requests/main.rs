//! Tests reviews: plans against a git revision, `fmp apply` with a reviewed plan, and the pipelines of `fmp init --ci`.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

mod code_host;
mod commands;
mod pipelines;
mod random_edits;
mod repository;
mod runner;
mod stories;
