//! What users of earlier releases have: programs and files that must go on working.
//!
//! `programs/` holds programs as users wrote them, `stored/` what the program wrote for them, `fixtures/` what both read.
//! None of these is ever changed, as `SHA256SUMS` shows; what a later release adds gets files of its own.

#![allow(deprecated, reason = "old names stay, deprecated, and these programs use them")]
#![allow(clippy::unwrap_used, reason = "in a test, an unexpected error is a failure")]

mod backup;
mod command_line;
mod json_shape;
#[allow(
    clippy::all,
    clippy::pedantic,
    dead_code,
    unreachable_patterns,
    unused_imports,
    reason = "names are named, not used"
)]
mod names;
#[allow(
    clippy::all,
    clippy::pedantic,
    dead_code,
    unreachable_patterns,
    unused_imports,
    reason = "names are named, not used"
)]
mod names_e1b755a;
mod stored;
mod today;
mod unchanged;

#[allow(clippy::all, clippy::pedantic, reason = "they are as users wrote them, whatever lints come")]
mod programs {
    mod apply;
    mod bundles;
    mod cluster_file;
    mod keys;
    mod later_sections;
    mod leases;
    mod manifests;
    mod observation;
    mod operations;
    mod own_environment;
    mod own_judge;
    mod own_loop;
    mod own_profile;
    mod own_provider;
    mod own_transport;
    mod packing;
    mod plan_from_strings;
    mod plans;
    mod platforms;
    mod provider_conformance;
    mod routes;
    mod simulated_cluster;
    mod simulator;
    mod small_types;

    #[test]
    fn the_first_examples_run() {
        own_provider::main().unwrap();
        plan_from_strings::main().unwrap();
        apply::main().unwrap();
    }
}
