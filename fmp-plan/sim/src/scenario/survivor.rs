//! Tests in which two of three mains permanently lose etcd's data. With a consent, etcd can then continue with the data of the
//! third main.

use std::sync::Arc;

use fmp_core::NodeName;
use fmp_exec::Context;
use fmp_plan::Action;

use super::{
    Shape,
    killed::check_death_at_each_step,
    lost::{add_consent, plan, requested_consent, run_repeatedly},
    play::play_until_converged,
    stories::{check_convergence, node, simulation_with_change, trace_text},
};
use crate::{Simulation, invariant::Violation};

const USER_FIELD: &str = "metadata.annotations.team";
const COREDNS: &str = "Deployment/kube-system/coredns";

/// A complete cluster with three mains. People have added a field to each of its objects.
fn complete_cluster(environment: &'static str) -> Simulation {
    let mut sim = simulation_with_change(Shape { works: 1, environment, ..Shape::usual() }, |shape| shape);
    sim.world.apply_all_by_hand(USER_FIELD);
    sim
}

fn lost_mains() -> [NodeName; 2] {
    ["main-2", "main-3"].map(node)
}

/// Checks that the objects of the API are still there, and that no invariant is violated.
#[track_caller]
fn check_objects_kept(sim: &Simulation) {
    assert_eq!(sim.violations(), [], "{}", trace_text(sim));
    assert!(sim.world.has_field(COREDNS, USER_FIELD), "{}", trace_text(sim));
}

/// Checks that no run continues without the consent that the plan asks for. With the consent, all mains must become voters again.
#[track_caller]
fn check_recovery(mut sim: Simulation) {
    run_repeatedly(&mut sim);
    check_objects_kept(&sim);
    let consent = requested_consent(&plan(&sim));
    assert!(consent.starts_with("lose-changes "), "{consent}");
    add_consent(&mut sim, &consent);
    check_convergence(&mut sim);
    check_objects_kept(&sim);
    let seen = sim.world.observe(&sim.case.questions);
    let etcd = seen.etcd.known().unwrap();
    assert_eq!(etcd.members.values().filter(|member| !member.learner).count(), 3);
    // The same loss again needs another consent.
    lost_mains().iter().for_each(|main| sim.world.wipe_etcd(main));
    run_repeatedly(&mut sim);
    assert_ne!(requested_consent(&plan(&sim)), consent);
    check_objects_kept(&sim);
}

#[test]
fn etcd_goes_on_after_two_of_three_mains_were_wiped() {
    for wipe in [crate::World::wipe_etcd, crate::World::replace_machine] {
        let mut sim = complete_cluster("ssh");
        lost_mains().iter().for_each(|main| wipe(&mut sim.world, main));
        check_recovery(sim);
    }
}

#[test]
fn etcd_goes_on_after_two_of_three_machines_were_destroyed() {
    let mut sim = complete_cluster("sim");
    lost_mains().iter().for_each(|main| sim.world.destroy_machine(main));
    check_recovery(sim);
}

/// No environment knows that these machines are gone. The plan says what a person can do.
#[test]
fn etcd_goes_on_after_destroyed_machines_that_fmp_did_not_make_got_replacements() {
    let mut sim = complete_cluster("ssh");
    lost_mains().iter().for_each(|main| sim.world.destroy_machine(main));
    run_repeatedly(&mut sim);
    let told = plan(&sim).waiting.into_iter().find(|item| item.what == "cluster/etcd").unwrap().until;
    assert!(told.contains("main-2, main-3 answer") && told.contains("give them new ones"), "{told}");
    lost_mains().iter().for_each(|main| sim.world.replace_machine(main));
    check_recovery(sim);
}

/// The mains were only off. Although `cluster.toml` has the consent, etcd keeps all of its members.
#[test]
fn mains_that_come_back_with_their_data_are_not_given_up() {
    let mut sim = complete_cluster("ssh");
    let etcd = sim.world.etcd_name().unwrap();
    add_consent(&mut sim, &format!("lose-changes {etcd}"));
    lost_mains().iter().for_each(|main| sim.world.power_off(main));
    for main in lost_mains() {
        run_repeatedly(&mut sim);
        assert!(!plan(&sim).steps.iter().any(|step| matches!(step.action, Action::ContinueEtcd { .. })));
        sim.world.power_on(&main);
    }
    check_convergence(&mut sim);
    check_objects_kept(&sim);
}

/// One of the lost mains comes back with its data after a new etcd has started without it.
#[test]
fn a_main_that_comes_back_late_does_not_vote() {
    let mut sim = complete_cluster("ssh");
    let [silent, wiped] = lost_mains();
    sim.world.wipe_etcd(&wiped);
    sim.world.power_off(&silent);
    run_repeatedly(&mut sim);
    add_consent(&mut sim, &format!("destroyed {silent}"));
    let consent = requested_consent(&plan(&sim));
    add_consent(&mut sim, &consent);
    run_repeatedly(&mut sim);
    sim.world.power_on(&silent);
    run_repeatedly(&mut sim);
    let until = plan(&sim).waiting.into_iter().find(|item| item.what == "main-2/etcd-member").unwrap().until;
    assert!(until.contains("old etcd data"), "{until}");
    sim.world.wipe_etcd(&silent);
    check_convergence(&mut sim);
    check_objects_kept(&sim);
}

/// A cluster that lost the data of two mains, with the consent that its plan asks for.
fn cluster_with_consent(accident: fn(&mut Simulation)) -> Simulation {
    let mut sim = complete_cluster("ssh");
    lost_mains().iter().for_each(|main| sim.world.wipe_etcd(main));
    accident(&mut sim);
    run_repeatedly(&mut sim);
    let consent = requested_consent(&plan(&sim));
    assert!(consent.starts_with("lose-changes "), "{consent}");
    add_consent(&mut sim, &consent);
    sim
}

fn forget_readiness(sim: &mut Simulation) {
    sim.world.forget_readiness(&node("main-1"));
}

#[test]
fn one_consent_is_enough_after_a_killed_run() {
    let sim = cluster_with_consent(|_| {});
    let start = |seed| Simulation::new(sim.case.clone(), sim.world.clone(), Arc::default(), seed);
    check_death_at_each_step(start, |sim, when| assert!(sim.world.has_field(COREDNS, USER_FIELD), "{when}"));
}

/// The step is killed after each of its changes, or the main loses its power there and starts again. The next plans continue
/// without another consent. The objects of a member that was never ready are lost.
#[test]
fn etcd_goes_on_after_an_interruption_in_the_middle_of_the_step() {
    for was_ready in [true, false] {
        let sim = cluster_with_consent(if was_ready { |_| {} } else { forget_readiness });
        let plan = plan(&sim);
        let step = plan.steps.iter().find(|step| matches!(step.action, Action::ContinueEtcd { .. })).unwrap();
        let epoch = sim.world.observe(&sim.case.questions).host(&node("main-1")).unwrap().epoch;
        for (changes, fails_power) in (0..4).flat_map(|changes| [(changes, false), (changes, true)]) {
            let mut sim = Simulation::new(sim.case.clone(), sim.world.clone(), Arc::default(), 7);
            _ = sim.world.carry_out(&Context { epoch, ..Context::default() }, step, Some(changes));
            if fails_power {
                sim.world.power_off(&node("main-1"));
                sim.world.power_on(&node("main-1"));
            }
            let (converged, _) = play_until_converged(&mut sim, &mut |_| {});
            let when = format!("after {changes} changes, power failure: {fails_power}");
            assert_eq!((sim.violations(), converged), (&[][..], true), "{when}");
            assert_eq!(sim.world.has_field(COREDNS, USER_FIELD), was_ready, "{when}");
        }
    }
}

/// Applies the step directly to the world, so that no safety rule prevents it.
#[test]
fn an_end_of_etcd_without_a_consent_or_beside_its_old_quorum_violates_an_invariant() {
    for (wiped, agreed, expected) in
        [(true, true, None), (true, false, Some("data-lost")), (false, true, Some("removed-alive"))]
    {
        let mut sim = complete_cluster("ssh");
        if agreed {
            let consent = format!("lose-changes {}", sim.world.etcd_name().unwrap());
            add_consent(&mut sim, &consent);
        }
        for main in lost_mains() {
            if wiped { sim.world.wipe_etcd(&main) } else { sim.world.power_off(&main) }
        }
        let action = Action::ContinueEtcd { peer_url: "https://198.18.0.1:2380".to_owned() };
        let step = crate::testing::step("main-1/etcd-member/continue", "main-1", action);
        sim.world.apply(&Context { epoch: 99, ..Context::default() }, &step).unwrap();
        sim.run_out();
        let found: Vec<&str> = sim.violations().iter().map(Violation::kind).collect();
        assert_eq!(found, expected.into_iter().collect::<Vec<_>>());
    }
}
