//! Tests runs that update and reboot hosts: in a window, with a host that does not work afterwards, and on a route.

use std::sync::Arc;

use fmp_core::{
    paths::unit::CONTAINERD,
    spec::{Maintenance, Window},
};

use super::{
    stories::{node, plan, play_until_trace_has, trace_text},
    upgrades::{NODES, apply, count_in_trace, upgrade},
};
use crate::{Case, Simulation, run::RoundEnd};

/// A cluster that goes from 1.29.15 to the version `to`, and all of whose hosts have a security update.
fn with_updates(to: &'static str, change: impl FnOnce(&mut Maintenance)) -> Simulation {
    let mut sim = upgrade("1.29.15", to);
    let mut spec = sim.case.spec.clone();
    (spec.maintenance.reboots, spec.maintenance.security_updates) = (true, true);
    change(&mut spec.maintenance);
    sim.want(Arc::new(Case::new(spec, sim.case.lock.clone()).unwrap()));
    NODES.iter().for_each(|name| sim.world.publish_update(&node(name), "libc6", "2"));
    sim
}

#[test]
fn updates_add_no_drain_to_a_route() {
    let mut sim = with_updates("1.33.13", |_| {});
    assert_eq!(apply(&mut sim), RoundEnd::InSync, "{}", trace_text(&sim));
    assert_eq!(sim.violations(), []);
    assert_eq!(count_in_trace(&sim, "/drain is done"), 2 * NODES.len());
    assert_eq!(count_in_trace(&sim, "/system/reboot is done"), NODES.len());
}

#[test]
fn no_node_begins_after_the_window_has_closed_and_those_that_have_begun_are_finished() {
    for (to, at_once) in [("1.29.15", 1), ("1.29.15", 3), ("1.30.14", 1)] {
        let mut sim = with_updates(to, |maintenance| {
            (maintenance.window, maintenance.max_unavailable) = (Window::parse("02:00-02:04 UTC"), Some(at_once));
        });
        sim.world.pass_s(26 * 3600 - sim.world.now() % 86_400);
        // A plan that a person has confirmed is the only one of its run.
        sim.carry_out(plan(&sim));
        sim.run_out();
        assert_eq!(sim.world.standing(&sim.case.spec).away, 0, "{}", trace_text(&sim));
        let RoundEnd::Blocked(waiting) = apply(&mut sim) else { panic!("{}", trace_text(&sim)) };
        let rebooted = count_in_trace(&sim, "/system/reboot is done");
        assert!((1..NODES.len()).contains(&rebooted), "{}", trace_text(&sim));
        assert_eq!(waiting.len(), NODES.len() - rebooted, "{waiting:?}");
    }
}

#[test]
fn no_host_follows_one_that_does_not_work_after_its_reboot() {
    let mut sim = with_updates("1.29.15", |_| {});
    // The first hosts work.
    NODES[4..].iter().for_each(|name| sim.world.set_program_bad(&node(name), CONTAINERD, true));
    for _ in 0..3 {
        apply(&mut sim);
        assert_eq!(sim.world.nodes_with_bad_programs().len(), 1, "{}", trace_text(&sim));
    }
}

#[test]
fn a_later_run_finishes_an_interrupted_update_outside_the_window() {
    let mut sim = with_updates("1.29.15", |maintenance| maintenance.window = Window::parse("02:00-03:00 UTC"));
    sim.world.pass_s(26 * 3600 - sim.world.now() % 86_400);
    sim.begin_in(0);
    play_until_trace_has(&mut sim, "host: main-1/system/update");
    sim.active_controllers().into_iter().for_each(|who| sim.kill(who));
    sim.world.pass_s(2 * 3600);
    assert!(matches!(apply(&mut sim), RoundEnd::Blocked(_)), "{}", trace_text(&sim));
    assert_eq!((count_in_trace(&sim, "/system/reboot is done"), sim.standing().away), (1, 0), "{}", trace_text(&sim));
}

#[test]
fn one_work_node_takes_pods_however_many_may_be_away() {
    let mut sim = with_updates("1.29.15", |maintenance| maintenance.max_unavailable = Some(7));
    sim.begin_in(0);
    while sim.tick() {
        assert!(!sim.world.is_closed_to_pods(), "{}", trace_text(&sim));
    }
    assert_eq!(sim.ended().pop(), Some(RoundEnd::InSync), "{}", trace_text(&sim));
}
