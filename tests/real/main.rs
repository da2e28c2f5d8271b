//! Tests a cluster on real machines with three mains and four work nodes.
//!
//! `cargo test --test real -- drift` runs the checks whose names contain `drift`. Read [`runner`] first.

#![expect(clippy::expect_used, clippy::panic, reason = "an unexpected error makes a test fail")]

mod accept;
mod apps;
mod backup;
mod bad_programs;
mod bring_up;
mod bucket;
mod busy;
mod charts;
mod clients;
mod components;
mod crash;
mod departure;
mod destroy;
mod doctor;
mod drift;
mod earlier_release;
mod entrance;
mod five_mains;
mod foreign;
mod history;
mod hosts;
mod image;
mod images;
mod ingress;
mod interrupted;
mod killed;
mod kubeconfig;
mod lab;
mod lost_quorum;
mod main_off;
mod manifests;
mod next_platform;
mod objects;
mod packages;
mod places;
mod policies;
mod power;
mod rebirth;
mod registry;
mod rehearse;
mod renewal;
mod replace;
mod resize;
mod restore;
mod root;
mod rotation;
mod route;
mod runner;
mod secrets;
mod security;
mod services;
mod settings;
mod share;
mod ssh;
mod stale;
mod standin;
mod steady_state;
mod updates;
mod upgrade;
mod used_hosts;
mod vm;
mod vxlan;
mod wiped_mains;
mod workload;

use std::process::ExitCode;

use runner::{Begin, Check};

/// All checks in their order. The time limits are several times as long as a computer with two processors needs. They only end
/// checks that hang, and do not measure speed. Each limit is longer than the limit for one run of `fmp`, so that a hanging run is
/// ended first and can print its last messages.
const CHECKS: &[Check] = &[
    Check { name: "real_bring_up", begin: Begin::Nothing, minutes: 15, run: bring_up::run },
    Check { name: "real_workload", begin: Begin::InSync, minutes: 15, run: workload::run },
    Check { name: "real_security", begin: Begin::InSync, minutes: 15, run: security::run },
    Check {
        name: "real_signing",
        begin: Begin::InSync,
        minutes: 30,
        run: security::approved_requests_get_a_certificate,
    },
    Check { name: "real_secrets", begin: Begin::InSync, minutes: 15, run: secrets::run },
    Check { name: "real_kubeconfig", begin: Begin::InSync, minutes: 15, run: kubeconfig::run },
    Check { name: "real_drift", begin: Begin::InSync, minutes: 15, run: drift::run },
    Check { name: "real_killed_run", begin: Begin::InSync, minutes: 15, run: killed::run_once },
    Check { name: "real_rehearse", begin: Begin::InSync, minutes: 15, run: rehearse::run },
    Check { name: "real_doctor", begin: Begin::InSync, minutes: 30, run: doctor::run },
    Check { name: "real_backup", begin: Begin::InSync, minutes: 15, run: backup::run },
    Check { name: "real_objects", begin: Begin::InSync, minutes: 15, run: objects::run },
    Check { name: "real_manifests", begin: Begin::InSync, minutes: 15, run: manifests::run },
    Check { name: "real_history", begin: Begin::InSync, minutes: 15, run: history::run },
    Check { name: "real_components", begin: Begin::InSync, minutes: 15, run: components::run },
    Check { name: "real_entrance", begin: Begin::InSync, minutes: 60, run: entrance::run },
    Check { name: "real_apps_entrance", begin: Begin::InSync, minutes: 15, run: apps::run },
    Check { name: "real_stale_plan", begin: Begin::InSync, minutes: 15, run: stale::run },
    Check { name: "real_foreign_host", begin: Begin::InSync, minutes: 15, run: foreign::run },
    Check { name: "real_bad_hosts", begin: Begin::InSync, minutes: 15, run: hosts::run },
    Check { name: "real_etcd_rebirth", begin: Begin::InSync, minutes: 15, run: rebirth::run },
    Check { name: "real_power_cut", begin: Begin::InSync, minutes: 15, run: power::cut },
    Check { name: "real_crash_kinds", begin: Begin::Nothing, minutes: 30, run: killed::run },
    Check { name: "real_takeover", begin: Begin::InSync, minutes: 15, run: crash::takeover },
    Check { name: "real_full_idle_entrance", begin: Begin::InSync, minutes: 60, run: entrance::run_without_failures },
    Check { name: "real_full_crash_moments", begin: Begin::InSync, minutes: 60, run: crash::run_with_random_kills },
    Check { name: "real_full_crash_faults", begin: Begin::InSync, minutes: 60, run: crash::run_with_faults },
    Check { name: "real_full_busy", begin: Begin::InSync, minutes: 30, run: busy::run },
    Check { name: "real_full_main_off", begin: Begin::InSync, minutes: 15, run: main_off::run },
    Check { name: "real_full_wiped_mains", begin: Begin::InSync, minutes: 30, run: wiped_mains::run },
    Check { name: "real_full_restore", begin: Begin::InSync, minutes: 40, run: restore::run },
    Check { name: "real_full_bucket", begin: Begin::InSync, minutes: 30, run: bucket::run },
    Check { name: "real_full_lost_quorum", begin: Begin::InSync, minutes: 30, run: lost_quorum::run },
    Check { name: "real_full_five_mains", begin: Begin::Nothing, minutes: 40, run: five_mains::run },
    Check { name: "real_full_resize", begin: Begin::Nothing, minutes: 60, run: resize::run },
    Check { name: "real_full_replace", begin: Begin::Nothing, minutes: 90, run: replace::run },
    Check { name: "real_full_upgrade", begin: Begin::Nothing, minutes: 75, run: upgrade::run },
    Check {
        name: "real_full_interrupted_upgrade",
        begin: Begin::Nothing,
        minutes: 90,
        run: upgrade::run_with_interruptions,
    },
    Check { name: "real_full_route", begin: Begin::Nothing, minutes: 90, run: route::run },
    Check { name: "real_full_earlier_release", begin: Begin::Nothing, minutes: 120, run: earlier_release::run },
    Check { name: "real_full_bad_programs", begin: Begin::InSync, minutes: 20, run: bad_programs::run },
    Check { name: "real_full_bad_upgrade", begin: Begin::Nothing, minutes: 30, run: bad_programs::run_in_upgrade },
    Check { name: "real_full_updates", begin: Begin::InSync, minutes: 40, run: updates::run },
    Check { name: "real_full_reboots", begin: Begin::InSync, minutes: 20, run: power::reboots },
    Check { name: "real_full_accept", begin: Begin::InSync, minutes: 30, run: accept::run },
    Check { name: "real_full_disrupt", begin: Begin::InSync, minutes: 30, run: accept::run_with_disruptions },
    Check { name: "real_full_charts", begin: Begin::InSync, minutes: 20, run: charts::run },
    Check { name: "real_full_next_platform", begin: Begin::InSync, minutes: 20, run: next_platform::run },
    Check { name: "real_full_ingress", begin: Begin::InSync, minutes: 15, run: ingress::run },
    Check { name: "real_full_services", begin: Begin::InSync, minutes: 15, run: services::run },
    Check { name: "real_full_images", begin: Begin::Nothing, minutes: 30, run: images::run },
    Check { name: "real_full_registry", begin: Begin::Nothing, minutes: 30, run: registry::run },
    Check { name: "real_full_renewal", begin: Begin::InSync, minutes: 90, run: renewal::run },
    Check { name: "real_full_rotation", begin: Begin::InSync, minutes: 60, run: rotation::run },
    Check { name: "real_full_settings", begin: Begin::InSync, minutes: 60, run: settings::run },
    Check { name: "real_full_departure", begin: Begin::InSync, minutes: 15, run: departure::run },
    Check { name: "real_full_packages", begin: Begin::InSync, minutes: 30, run: packages::run },
    Check { name: "real_full_used_hosts", begin: Begin::InSync, minutes: 30, run: used_hosts::run },
    Check { name: "real_full_ssh", begin: Begin::InSync, minutes: 30, run: ssh::run },
    Check {
        name: "real_full_policies_on_containers",
        begin: Begin::InSync,
        minutes: 20,
        run: policies::run_on_containers,
    },
    Check { name: "real_full_vxlan", begin: Begin::Nothing, minutes: 15, run: vxlan::run },
    Check { name: "real_full_vm", begin: Begin::Nothing, minutes: 60, run: vm::run },
    Check { name: "real_full_network_policies", begin: Begin::Nothing, minutes: 90, run: policies::run },
    Check { name: "real_full_disk", begin: Begin::Nothing, minutes: 60, run: vm::run_with_one_disk },
    Check { name: "real_full_root", begin: Begin::Nothing, minutes: 60, run: root::run },
    Check { name: "real_full_share", begin: Begin::Nothing, minutes: 60, run: share::run },
    Check { name: "real_full_platform", begin: Begin::Nothing, minutes: 60, run: standin::run },
    Check { name: "real_destroy", begin: Begin::InSync, minutes: 20, run: destroy::run },
];

fn main() -> ExitCode {
    runner::run(CHECKS)
}
