//! Tests of certain sequences of accidents. Each sequence once damaged a simulated cluster.

use std::sync::Arc;

use fmp_core::{
    NodeName,
    resource::{Authority, Holding},
};
use fmp_plan::{Action, Plan, action::UnitBefore};

use super::{
    Catalog, Drawn, Kind, Shape,
    play::{self, play_until_converged},
};
use crate::{Simulation, fault::Swarm, run::Rounds, testing::LOCK};

pub(super) fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

/// A complete cluster with three mains for which the changes of `then` are wanted.
fn three_mains_with_change(works: u8, then: impl FnOnce(Shape) -> Shape) -> Simulation {
    simulation_with_change(Shape { works, kubernetes: "1.28.15", ..Shape::usual() }, then)
}

/// A complete cluster of any shape for which the changes of `then` are wanted.
pub(super) fn simulation_with_change(shape: Shape, then: impl FnOnce(Shape) -> Shape) -> Simulation {
    let mut catalog = Catalog::new(LOCK);
    let then = then(shape.clone());
    let drawn = Drawn { kind: Kind::Scale, shape, then, replaced: None };
    let case = catalog.wanted(&drawn).unwrap();
    let world = play::initial_world(&mut catalog, &drawn, &case).unwrap();
    let mut sim = Simulation::new(case, world, Arc::new(Swarm::default()), 7);
    sim.keep_trace();
    sim
}

pub(super) fn plan(sim: &Simulation) -> Plan {
    sim.case.plan(&sim.world.observe(&sim.case.questions)).unwrap()
}

/// Plays on until a new line of the trace contains `words`.
#[track_caller]
pub(super) fn play_until_trace_has(sim: &mut Simulation, words: &str) {
    let from = sim.trace.as_ref().map_or(0, Vec::len);
    while !sim.trace.iter().flatten().skip(from).any(|line| line.contains(words)) {
        assert!(sim.tick(), "`{words}` never came:\n{}", trace_text(sim));
    }
}

pub(super) fn trace_text(sim: &Simulation) -> String {
    sim.trace.as_deref().unwrap_or_default().join("\n")
}

/// Checks that no invariant is violated and that the cluster becomes complete.
#[track_caller]
pub(super) fn check_convergence(sim: &mut Simulation) {
    let (converged, _) = play_until_converged(sim, &mut |_| {});
    assert_eq!(sim.violations(), [], "{}", trace_text(sim));
    assert!(converged, "{}", trace_text(sim));
}

/// A plan is made while two of three mains wait for a leader of etcd. It is carried out after the third main has come up.
#[test]
fn etcd_members_that_became_ready_after_planning_are_not_restarted_together() {
    let mut sim = three_mains_with_change(1, |shape| Shape { profile: "quota", ..shape });
    let mains = ["main-1", "main-2", "main-3"].map(node);
    mains.iter().for_each(|main| sim.world.power_off(main));
    mains[..2].iter().for_each(|main| sim.world.power_on(main));
    let waits = sim.world.clock_ms() + 20_000;
    sim.world.advance(waits);
    let plan = plan(&sim);
    let restarted = |plan: &Plan| {
        let hanging = Action::RestartUnit { unit: "etcd.service".into(), before: UnitBefore::Starting };
        plan.steps.iter().filter(|step| step.action == hanging).count()
    };
    assert_eq!(restarted(&plan), 2, "{:?}", plan.waiting);
    sim.world.power_on(&mains[2]);
    sim.world.advance(waits + 20_000);
    assert!(sim.standing().quorum);
    sim.carry_out(plan);
    check_convergence(&mut sim);
}

#[test]
fn a_node_is_not_drained_while_another_node_is_down() {
    let mut sim = three_mains_with_change(4, |shape| Shape { kubernetes: "1.29.15", ..shape });
    sim.begin_in(0);
    play_until_trace_has(&mut sim, "host: work-01/unit/kubelet.service/cordon");
    sim.active_controllers().into_iter().for_each(|who| sim.kill(who));
    sim.run_out();
    sim.world.stop(&node("work-02"), "kubelet.service");
    sim.world.disable_unit(&node("work-02"), "kubelet.service");
    let taken = plan(&sim)
        .steps
        .into_iter()
        .find(|step| matches!(&step.action, Action::DrainNode { node, .. } if node.as_str() == "work-01"));
    assert_eq!(taken, None, "work-02 is away");
    check_convergence(&mut sim);
}

#[test]
fn only_one_of_two_simultaneous_installations_changes_hosts() {
    let mut catalog = Catalog::new(LOCK);
    let shape = Shape { works: 1, environment: "sim", ..Shape::usual() };
    let (case, world) = (catalog.case(&shape).unwrap(), catalog.bare(&shape).unwrap());
    let mut sim = Simulation::new(case, world, Arc::new(Swarm::default()), 7);
    sim.keep_trace();
    sim.begin_in(0);
    sim.begin_in(100);
    play_until_trace_has(
        &mut sim,
        "lost its lease: another run of fmp is changing this cluster: started by simulated on desk",
    );
    let wrote = |who: u32| {
        trace_text(&sim)
            .lines()
            .filter(|line| line.contains("/trust of fmp") && line.contains(&format!("of fmp {who} ")))
            .count()
    };
    assert!((wrote(1) == 0) != (wrote(2) == 0), "{}", trace_text(&sim));
    check_convergence(&mut sim);
}

/// Plays on for `ms` milliseconds.
pub(super) fn play_for_ms(sim: &mut Simulation, ms: u64) {
    let end = sim.now_ms() + ms;
    while sim.now_ms() < end && sim.tick() {}
}

/// A run wakes up after another run has taken over. The first run is paused while it uploads programs to work-02, just after it
/// renewed its lease. The second run takes the lease while work-02 can't be reached. So work-02 does not know about the second
/// run when it can be reached again and the first run wakes up.
///
/// With `checks_lease_age`, the first run checks the age of its lease and stops. A run that only waits to be told about the
/// loss of its lease would continue on work-02, because its next renewal comes a moment later.
fn simulation_of_paused_run(checks_lease_age: bool) -> Simulation {
    let mut sim = three_mains_with_change(1, |shape| Shape { works: 3, ..shape });
    sim.checks_lease_age = checks_lease_age;
    // The second run carries out one plan, without work-02. Its next plan would announce the run to work-02.
    sim.rounds = Rounds::One;
    sim.begin_in(0);
    play_until_trace_has(&mut sim, "fmp 1 begins");
    play_for_ms(&mut sim, 5_200);
    let first = sim.active_controllers()[0];
    sim.pause(first, 60_000);
    play_for_ms(&mut sim, 2_600);
    sim.world.set_reachable(&node("work-02"), false);
    sim.begin_in(35_000);
    play_until_trace_has(&mut sim, "fmp 2 begins");
    sim.world.set_reachable(&node("work-02"), true);
    play_for_ms(&mut sim, 120_000);
    sim
}

#[test]
fn a_paused_run_begins_no_step_after_another_run_has_taken_the_lease() {
    let mut woken = simulation_of_paused_run(true);
    assert_eq!(woken.violations(), [], "{}", trace_text(&woken));
    check_convergence(&mut woken);
    let harm: Vec<&str> =
        simulation_of_paused_run(false).violations().iter().map(crate::invariant::Violation::kind).collect();
    assert!(harm.contains(&"overtaken"), "{harm:?}");
}

/// A person moves a shared key from all mains to a safe place. Then a work node is added. FMP must not create a new key.
#[track_caller]
fn check_missing_key_is_not_replaced(key: &str) {
    let mut sim = three_mains_with_change(1, |shape| Shape { works: 2, ..shape });
    let mut taken = Vec::new();
    for main in ["main-1", "main-2", "main-3"].map(node) {
        sim.world.change(&main, |host| taken.extend(host.files.remove(key)));
    }
    assert_eq!(taken.len(), 3);
    sim.begin_in(0);
    sim.run_out();
    assert_eq!(sim.violations(), [], "{}", trace_text(&sim));
    for main in ["main-1", "main-2", "main-3"].map(node) {
        sim.world.change(&main, |host| host.put(key, taken.remove(0)));
    }
    check_convergence(&mut sim);
}

#[test]
fn an_authority_whose_keys_are_gone_is_not_made_again_while_hosts_trust_it() {
    [Authority::Cluster, Authority::Etcd, Authority::FrontProxy]
        .map(Authority::key)
        .into_iter()
        .for_each(check_missing_key_is_not_replaced);
}

/// A new encryption key could not decrypt the Secrets in etcd.
#[test]
fn a_missing_key_is_not_replaced_if_it_signed_or_encrypted_existing_data() {
    let keys = [Holding::ServiceAccountKey, Holding::EncryptionConfig].map(Holding::private_path);
    keys.into_iter().flatten().for_each(check_missing_key_is_not_replaced);
}

/// After the killed run all files are as wanted. Only the stamp of the apiserver's last start shows that the apiserver still
/// uses the old file.
#[test]
fn what_a_run_wrote_before_it_died_is_taken_up_by_the_next_one() {
    let mut sim = three_mains_with_change(1, |shape| Shape { profile: "audit", ..shape });
    sim.begin_in(0);
    play_until_trace_has(&mut sim, "host: main-1/files");
    sim.active_controllers().into_iter().for_each(|who| sim.kill(who));
    sim.run_out();
    let plan = plan(&sim);
    let is_there = |id: &str| plan.steps.iter().any(|step| step.id.as_str() == id);
    assert!(!is_there("main-1/files"), "{:?}", plan.changes);
    check_convergence(&mut sim);
    assert!(trace_text(&sim).contains("host: main-1/unit/kube-apiserver.service"), "{}", trace_text(&sim));
}

/// Every apiserver answers, but none of them is ready. FMP has to restart the apiservers, because a new setting may cure them.
#[test]
fn apiservers_that_are_all_known_not_to_be_ready_are_restarted() {
    let mut sim = three_mains_with_change(1, |shape| Shape { profile: "audit", ..shape });
    ["main-1", "main-2", "main-3"].iter().for_each(|main| sim.world.hang_apiserver(&node(main)));
    check_convergence(&mut sim);
}

/// Whether the apiserver of main-1 is ready is unknown, because only the other mains could tell, and FMP can't reach them.
#[test]
fn the_last_apiserver_is_not_restarted_while_no_other_main_says_whether_it_is_ready() {
    let mut sim = three_mains_with_change(1, |shape| Shape { profile: "audit", ..shape });
    sim.begin_in(0);
    play_until_trace_has(&mut sim, "host: main-1/files");
    let others = ["main-2", "main-3"].map(node);
    for main in &others {
        sim.world.stop(main, "kube-apiserver.service");
        sim.world.set_reachable(main, false);
    }
    play_for_ms(&mut sim, 20_000);
    assert_eq!(sim.violations(), [], "{}", trace_text(&sim));
    let refused = "main-1/unit/kube-apiserver.service is unsafe until another apiserver answers";
    assert!(trace_text(&sim).contains(refused), "{}", trace_text(&sim));
    others.iter().for_each(|main| sim.world.set_reachable(main, true));
    check_convergence(&mut sim);
}

/// A second work node changes how the pods of `CoreDNS` are spread. So the next run applies its Deployment again.
#[test]
fn a_field_added_with_kubectl_apply_survives_the_next_change_of_its_object() {
    let mut sim = three_mains_with_change(1, |shape| Shape { works: 3, ..shape });
    let (object, field) = ("Deployment/kube-system/coredns", "spec.paused");
    sim.world.apply_by_hand(object, field);
    let is_applied = |step: &fmp_plan::Step| step.id.as_str() == format!("cluster/object/{object}");
    assert!(plan(&sim).steps.iter().any(is_applied));
    check_convergence(&mut sim);
    assert!(sim.world.has_field(object, field), "{}", trace_text(&sim));
}

#[test]
fn hosts_that_have_left_hold_no_keys() {
    let staying = |shape| Shape { mains: 3, works: 2, leaving_mains: 2, leaving_works: 1, ..shape };
    check_convergence(&mut simulation_with_change(Shape { mains: 5, works: 3, ..Shape::usual() }, staying));
}
