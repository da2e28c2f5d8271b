//! Tests in which all mains lose their data, a few at a time. Everything in etcd is then lost, and no run may hide this by
//! starting an empty etcd.

use std::sync::Arc;

use fmp_exec::Context;
use fmp_plan::{Action, Plan, Standing};

use super::{Shape, killed::check_death_at_each_step, play::play_until_converged, stories};
use crate::{Case, Simulation, invariant::Violation};

/// A complete cluster with three mains.
fn complete_cluster(works: u8) -> Simulation {
    stories::simulation_with_change(Shape { works, ..Shape::usual() }, |shape| shape)
}

/// Replaces two mains by new machines without data, and lets FMP do what is possible. Then replaces the third main in the same
/// way.
fn lose_mains(sim: &mut Simulation) {
    for mains in [&["main-1", "main-2"][..], &["main-3"]] {
        mains.iter().for_each(|main| sim.world.replace_machine(&main.parse().unwrap()));
        run_repeatedly(sim);
    }
}

pub(super) fn run_repeatedly(sim: &mut Simulation) {
    for _ in 0..6 {
        sim.begin_in(0);
        sim.run_out();
    }
    // The results of these rounds do not matter here.
    sim.ended();
}

pub(super) fn plan(sim: &Simulation) -> Plan {
    sim.case.plan(&sim.world.observe(&sim.case.questions)).unwrap()
}

/// The consent that a plan asks for, as a person would copy it from the plan.
#[track_caller]
pub(super) fn requested_consent(plan: &Plan) -> String {
    let until = plan.waiting.iter().find(|item| item.what == "main-1/etcd-member").map(|item| item.until.as_str());
    let rest =
        until.and_then(|until| until.split_once("consent = [\"")).unwrap_or_else(|| panic!("{:#?}", plan.waiting)).1;
    rest.split_once('"').unwrap().0.to_owned()
}

pub(super) fn add_consent(sim: &mut Simulation, consent: &str) {
    let mut spec = sim.case.spec.clone();
    spec.consents.insert(consent.to_owned());
    sim.want(Arc::new(Case::new(spec, sim.case.lock.clone()).unwrap()));
}

/// Checks that no run started an empty etcd: no invariant is violated, and no main has etcd data.
#[track_caller]
fn check_no_empty_etcd(sim: &Simulation) {
    assert_eq!(sim.violations(), [], "{:#?}", sim.trace);
    let seen = sim.world.observe(&sim.case.questions);
    let mains = sim.case.spec.mains().filter_map(|(name, _)| seen.host(name));
    assert_eq!(mains.filter(|host| host.etcd_data).count(), 0);
    assert_ne!(plan(sim).standing(), Standing::InSync);
}

#[test]
fn mains_that_are_lost_one_after_the_other_leave_no_empty_etcd() {
    for works in [2, 0] {
        let mut sim = complete_cluster(works);
        lose_mains(&mut sim);
        check_no_empty_etcd(&sim);
        assert!(requested_consent(&plan(&sim)).starts_with("lose-etcd "));
    }
}

#[test]
fn a_consent_to_lose_an_etcd_does_not_cover_the_next_etcd() {
    for works in [2, 0] {
        let mut sim = complete_cluster(works);
        lose_mains(&mut sim);
        let first = requested_consent(&plan(&sim));
        add_consent(&mut sim, &first);
        assert!(play_until_converged(&mut sim, &mut |_| {}).0, "{:#?}", sim.trace);
        assert_eq!(sim.violations(), [], "{:#?}", sim.trace);
        // The consent for the first etcd is still in `cluster.toml`.
        lose_mains(&mut sim);
        check_no_empty_etcd(&sim);
        assert_ne!(requested_consent(&plan(&sim)), first);
    }
}

/// Destroys the etcd data of all mains, while their machines remain.
fn lose_disks(sim: &mut Simulation) {
    ["main-1", "main-2", "main-3"].iter().for_each(|main| sim.world.wipe_etcd(&main.parse().unwrap()));
    run_repeatedly(sim);
}

/// After a killed run, the next run continues with the same consent. At the end every host notes the number of the new etcd,
/// and not that of the lost one.
#[test]
fn thorough_one_consent_to_lose_an_etcd_is_enough_after_a_killed_run() {
    for lose in [lose_mains, lose_disks] {
        let mut sim = complete_cluster(1);
        lose(&mut sim);
        check_no_empty_etcd(&sim);
        let consent = requested_consent(&plan(&sim));
        add_consent(&mut sim, &consent);
        let start = |seed| Simulation::new(sim.case.clone(), sim.world.clone(), Arc::default(), seed);
        check_death_at_each_step(start, |sim, when| {
            let seen = sim.world.observe(&sim.case.questions);
            let numbers: Vec<_> = sim.case.spec.nodes.keys().map(|name| seen.host(name)?.noted_etcd()).collect();
            assert_eq!(numbers, [Some(2); 4], "{when}");
        });
    }
}

/// Applies steps that start an empty etcd directly to the world, so that no safety rule prevents them. The invariant has to
/// report the lost data if there is no consent.
#[test]
fn an_empty_etcd_without_a_consent_violates_an_invariant() {
    let mut sim = complete_cluster(1);
    lose_mains(&mut sim);
    let consent = requested_consent(&plan(&sim));
    add_consent(&mut sim, &consent);
    let births = plan(&sim).steps.into_iter().filter(|step| matches!(step.action, Action::BootstrapEtcd { .. }));
    let births: Vec<_> = births.collect();
    assert_eq!(births.len(), 3);
    for agreed in [true, false] {
        let mut sim = Simulation::new(sim.case.clone(), sim.world.clone(), Arc::default(), 7);
        if !agreed {
            let mut spec = sim.case.spec.clone();
            spec.consents.clear();
            sim.want(Arc::new(Case::new(spec, sim.case.lock.clone()).unwrap()));
        }
        for birth in &births {
            sim.world.apply(&Context { epoch: 99, ..Context::default() }, birth).unwrap();
        }
        sim.run_out();
        let found: Vec<&str> = sim.violations().iter().map(Violation::kind).collect();
        assert_eq!(found, if agreed { vec![] } else { vec!["data-lost"] });
    }
}
