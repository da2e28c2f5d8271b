//! Plays many seeds of simulated runs. A seed must always give the same run, and no seed may violate an invariant.

use std::{
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    thread,
};

use fmp_sim::{
    fault::Swarm,
    scenario::{self, Catalog, Deck, Drawn, Kind, Report},
};

const LOCK: &str = include_str!("../../../fixtures/bundle.lock");

/// How many seeds of the first deck each test run plays, without compiler optimisation. `scripts/full seeds` plays a hundred
/// thousand, with optimisation.
const SEEDS: u64 = 300;

/// How many seeds each test run plays in which nodes leave or are upgraded, and faults come at any time. Such a seed takes
/// several times as long as one of the first deck.
const DAY_TWO_SEEDS: u64 = 30;

/// How many seeds with renewals and cold starts each test run plays.
const UPKEEP_SEEDS: u64 = 20;

/// How many seeds each test run plays in which accidents and mistakes can cost a cluster its data.
const DATA_LOSS_SEEDS: u64 = 100;

/// How many seeds each test run plays in which keys are replaced.
const ROTATION_SEEDS: u64 = 100;

/// How many seeds each test run plays with any version of Kubernetes.
const MINORS_SEEDS: u64 = 40;

/// How many seeds each test run plays with an upgrade from Kubernetes 1.29 to the newest version.
const ROUTE_SEEDS: u64 = 6;

/// How many seeds each test run plays with updates and reboots.
const REBOOTS_SEEDS: u64 = 30;

/// How many seeds each test run plays in which features are combined.
const COMBINED_SEEDS: u64 = 16;

/// How many seeds each test run plays with hypervisors and BMCs.
const HYPERVISORS_SEEDS: u64 = 24;

/// Seeds of the first deck that once violated an invariant. They stay in this list after the cause was fixed:
///
/// - 117: The API had already given up a node that was cut off, but the node's own pods continued. A restart there takes
///   nothing away.
/// - 810, 1533, 1577: Faults of an address stayed with the old machine after another machine had replaced it.
/// - 2426, 4425: An authority was written to a host before the cluster's id. If the step was interrupted in between, the host
///   counted as foreign.
/// - 8582, 23471, 42372: During an alarm no voter counts as healthy. So the last voter of a quorum was restarted.
/// - 61350, 80123: An added learner and a main waited for each other.
/// - 28236, 86091: A step that was interrupted before its first change reported that nothing was left to do.
/// - 49062, 54731: A node that came up after the judgement of a step counted as interrupted by this step.
/// - 44574, 67808: The creation of a key pair was interrupted after one half, and no run could continue.
/// - 63176: A person had removed the unit of a node's network. The node then counted as one that needs no network.
/// - 230: Because of a drop-in of a kubelet that was to be upgraded, the plan waited for itself.
/// - 2405: A leaving main had already stopped its etcd member when two other mains lost their data. Its vote was needed again.
/// - 3189, 3939: A node that was drained for an interrupted upgrade did not count as away.
/// - 7200, 73726: A controller-manager or scheduler without a stamp delayed its apiserver, for which it waited itself.
/// - 19838, 46126, 62325: The API gave up a node whose load balancer was down, but the node's own pods continued.
/// - 99419: A person had stopped a controller-manager or scheduler. It was started in the new version beside an older
///   apiserver, which could not be restarted without a quorum.
/// - 9498: A wiped main and a main whose etcd had never started waited for each other.
/// - 9773: A person had overwritten the file of etcd's unit. The simulator started an empty etcd from it.
/// - 45868: During the first installation two mains lost their data, and the third one was never ready. No consent was named.
/// - 92137: A run observed the cluster before another run ended, and planned the steps that the other run had done.
const FORMER_FAILURES: [u64; 32] = [
    230, 2_405, 3_189, 3_939, 7_200, 9_498, 9_773, 19_838, 45_868, 46_126, 62_325, 73_726, 92_137, 117, 810, 1_533,
    1_577, 2_426, 4_425, 8_582, 23_471, 28_236, 42_372, 44_574, 49_062, 54_731, 61_350, 63_176, 67_808, 80_123, 86_091,
    99_419,
];

/// Seeds with renewals and cold starts that once violated an invariant:
///
/// - 79: A run that had no lease yet switched a machine on. This counted as a change by a run that a newer run had overtaken.
/// - The others: A certificate was renewed on a host whose clock was slow. By this clock the new certificate was not valid yet.
const FORMER_UPKEEP_FAILURES: [u64; 8] = [79, 3_400, 4_048, 6_359, 8_420, 10_943, 13_270, 16_032];

/// Seeds of the route in which a person stops containerd. The node's drain and containerd's new files waited for each other.
const FORMER_ROUTE_FAILURES: [u64; 3] = [6548, 13456, 17205];

/// Seeds in which a main leaves, and one upgrade:
///
/// - 611, 3153: Its member was removed because its machine was off. The machine came back with its data.
/// - 8884: A damaged unit file of containerd was kept until the drain, which needs containerd.
/// - The others: A unit of its node was down, so it could not be drained.
const FORMER_DAY_TWO_FAILURES: [u64; 6] = [611, 1_669, 2_100, 2_237, 3_153, 8_884];

/// 1065: A run was killed during a reboot. The next run uncordoned the node although it could not mount the share.
/// 12427, 16593: The share failed on one node, and was restarted on the next. No Node was Ready, or a person had edited a file.
const FORMER_COMBINED_FAILURES: [u64; 3] = [1_065, 12_427, 16_593];

#[test]
fn a_seed_always_gives_the_same_run() {
    for seed in 1..20 {
        let traces: Vec<Vec<String>> = (0..2)
            .map(|_| {
                let mut catalog = Catalog::new(LOCK);
                let report = scenario::run(&mut catalog, seed).unwrap();
                scenario::replay(&mut catalog, report.deck, seed, report.swarm).unwrap().trace
            })
            .collect();
        assert!(traces[0].len() > 10 && traces[0] == traces[1], "seed {seed}");
    }
}

#[test]
fn thorough_every_run_has_a_fault() {
    let mut catalog = Catalog::new(LOCK);
    let swarms: Vec<Arc<Swarm>> = (1..100).map(|seed| scenario::run(&mut catalog, seed).unwrap().swarm).collect();
    assert!(swarms.iter().all(|swarm| !swarm.is_empty()));
}

#[test]
fn seeds_that_once_failed_succeed() {
    let mut catalog = Catalog::new(LOCK);
    let later = FORMER_UPKEEP_FAILURES.map(|seed| (Deck::Upkeep, seed));
    let later = later.into_iter().chain(FORMER_ROUTE_FAILURES.map(|seed| (Deck::Route, seed)));
    let later = later.chain(FORMER_DAY_TWO_FAILURES.map(|seed| (Deck::DayTwo, seed)));
    let later = later.chain(FORMER_COMBINED_FAILURES.map(|seed| (Deck::Combined, seed)));
    for (deck, seed) in FORMER_FAILURES.map(|seed| (Deck::First, seed)).into_iter().chain(later) {
        let report = scenario::run_of(deck, &mut catalog, seed).unwrap();
        assert_eq!(report.violations, [], "{deck:?} {seed}");
    }
}

#[test]
fn thorough_no_fault_breaks_an_invariant() {
    check(Deck::First, SEEDS);
}

#[test]
fn no_fault_during_an_upgrade_or_a_retirement_breaks_an_invariant() {
    check(Deck::DayTwo, DAY_TWO_SEEDS);
}

#[test]
fn no_fault_during_a_renewal_or_a_cold_start_breaks_an_invariant() {
    check(Deck::Upkeep, UPKEEP_SEEDS);
}

#[test]
fn no_accident_and_no_mistake_in_the_file_loses_data_without_a_consent() {
    check(Deck::DataLoss, DATA_LOSS_SEEDS);
}

#[test]
fn thorough_no_rotation_of_a_key_loses_data_or_etcds_quorum() {
    check(Deck::Rotation, ROTATION_SEEDS);
}

#[test]
fn no_seed_with_any_version_of_kubernetes_violates_an_invariant() {
    check(Deck::Minors, MINORS_SEEDS);
}

#[test]
fn no_fault_on_the_route_to_the_newest_version_breaks_an_invariant() {
    check(Deck::Route, ROUTE_SEEDS);
}

#[test]
fn no_fault_during_updates_and_reboots_breaks_an_invariant() {
    check(Deck::Reboots, REBOOTS_SEEDS);
}

#[test]
fn no_combination_of_features_breaks_an_invariant() {
    check(Deck::Combined, COMBINED_SEEDS);
}

#[test]
fn no_silent_hypervisor_costs_a_member_or_makes_a_second_machine() {
    check(Deck::Hypervisors, HYPERVISORS_SEEDS);
}

/// Plays the first seed of each kind without faults, and checks which steps are done.
#[test]
fn a_renewal_issues_certificates_and_a_cold_start_starts_units_and_machines() {
    let mut catalog = Catalog::new(LOCK);
    let mut done = |kind: Kind, environment: &str| {
        let drawn = |seed: &u64| Drawn::of_deck(Deck::Upkeep, *seed);
        let is_it = |drawn: Drawn| drawn.kind == kind && drawn.shape.environment == environment;
        let seed = (1..1_000).find(|seed| is_it(drawn(seed))).unwrap();
        let report = scenario::replay(&mut catalog, Deck::Upkeep, seed, Arc::default()).unwrap();
        assert!(report.converged && report.violations.is_empty(), "{:?}", report.violations);
        report.trace.join("\n")
    };
    assert!(done(Kind::Renewal, "ssh").contains("main-1/certificates is done (before: false)"));
    assert!(done(Kind::ColdStart, "ssh").contains("main-1/unit/etcd.service is done (before: false)"));
    assert!(done(Kind::ColdStart, "sim").contains("main-1/machine is done (before: false)"));
}

#[test]
fn thorough_faults_affect_leaving_nodes_and_late_phases_of_an_upgrade() {
    let mut catalog = Catalog::new(LOCK);
    let reports: Vec<Report> =
        (1..200).map(|seed| scenario::run_of(Deck::DayTwo, &mut catalog, seed).unwrap()).collect();
    let blows = || reports.iter().flat_map(|report| report.swarm.blows.iter().map(move |blow| (report, blow)));
    let leaves = |report: &Report, fault: &str| report.drawn.then.leaving_works > 0 && fault.starts_with("work-02");
    assert!(blows().any(|(report, blow)| leaves(report, &blow.fault.to_string())));
    assert!(blows().any(|(_, blow)| blow.at_ms > 120_000), "pods are evicted then");
}

fn check(deck: Deck, seeds: u64) {
    let (next, failed) = (AtomicU64::new(1), Mutex::new(Vec::new()));
    let play = || {
        let mut catalog = Catalog::new(LOCK);
        while let Some(seed) = Some(next.fetch_add(1, Ordering::Relaxed)).filter(|seed| *seed <= seeds) {
            let report = scenario::run_of(deck, &mut catalog, seed).expect("what is drawn can be set up");
            if !report.violations.is_empty() {
                failed.lock().expect("nobody panics meanwhile").push(report);
            }
        }
    };
    thread::scope(|scope| [(); 2].iter().for_each(|()| _ = scope.spawn(play)));
    let told: String = failed.into_inner().expect("nobody panics meanwhile").iter().map(failure_text).collect();
    assert!(told.is_empty(), "{told}");
}

/// A text about a seed with its violations and the smallest set of faults that leads to them.
fn failure_text(report: &Report) -> String {
    let least = scenario::shrink(&mut Catalog::new(LOCK), report).expect("it was a scenario before");
    let faults: String =
        least.swarm.blows.iter().map(|blow| format!("  {} ms: {}\n", blow.at_ms, blow.fault)).collect();
    format!("seed {}: {:?}\n{faults}  {:?}\n", report.seed, least.violations, least.swarm.rates)
}
