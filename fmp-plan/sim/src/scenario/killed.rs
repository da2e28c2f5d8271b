//! Tests that kill a controller at each of its steps. The next run has to continue from there, as after a `kill -9` at any
//! moment.
//!
//! Each test is repeated for every command of a run. The controller dies at the moment at which this command would take effect.
//! The command then either takes effect or never does. Other commands of the controller continue or end at random.

use std::sync::Arc;

use fmp_core::NodeName;
use fmp_exec::remainder::{self, Uncovered};
use fmp_plan::{Action, StepId};

use super::{Catalog, Drawn, Kind, Shape, play};
use crate::{
    Simulation,
    fault::Swarm,
    run::{Death, LastCommand, RoundEnd},
    testing::LOCK,
};

/// A cluster with three mains and one work node. It is small, but a change still needs steps of every kind.
fn small_cluster() -> Shape {
    Shape { works: 1, ..Shape::usual() }
}

/// A complete cluster for which changes are wanted. `accident` changes the cluster before the run.
fn simulation_of_change(catalog: &mut Catalog, drawn: &Drawn, accident: fn(&mut Simulation), seed: u64) -> Simulation {
    let case = catalog.case(&drawn.then).unwrap();
    let mut world = play::initial_world(catalog, drawn, &case).unwrap();
    play::change_world_before_run(&mut world, drawn);
    let mut sim = Simulation::new(case, world, Arc::new(Swarm::default()), seed);
    accident(&mut sim);
    sim
}

/// Kills a controller at each of its steps, which then either takes effect or does not. No invariant may be violated, and the cluster
/// has to become complete. `start` returns the same simulation for each seed. `check` gets each complete cluster.
pub(super) fn check_death_at_each_step(mut start: impl FnMut(u64) -> Simulation, check: impl Fn(&Simulation, &str)) {
    let mut calm = start(0);
    assert!(play::play_until_converged(&mut calm, &mut |_| {}).0, "{:?}", calm.violations());
    let steps = calm.landed();
    assert!(steps > 3, "{steps} steps are hardly a change");
    for at in 1..=steps {
        for last in [LastCommand::TakesEffect, LastCommand::IsLost] {
            let when = format!("killed at step {at} of {steps}, which {last:?}");
            let mut sim = start(at);
            sim.dies(Death { at, last });
            let (converged, _) = play::play_until_converged(&mut sim, &mut |_| {});
            assert_eq!(sim.violations(), [], "{when}");
            // With another seed the run may lose fewer answers and so send fewer commands. Then it never reaches command `steps`.
            let died = sim.landed() >= at || at == steps;
            assert!(converged && died, "{when}");
            check(&sim, &when);
        }
    }
}

fn check_killed_change(kind: Kind, shape: Shape, then: Shape, accident: fn(&mut Simulation)) {
    let drawn = Drawn { kind, shape, then, replaced: None };
    let mut catalog = Catalog::new(LOCK);
    check_death_at_each_step(|seed| simulation_of_change(&mut catalog, &drawn, accident, seed), |_, _| {});
}

/// Kills a controller at every third step of a plan. The steps that are left must be covered by the approval of the whole plan.
fn check_approval(kind: Kind, shape: Shape, then: Shape) {
    let drawn = Drawn { kind, shape, then, replaced: None };
    let mut catalog = Catalog::new(LOCK);
    let start = simulation_of_change(&mut catalog, &drawn, |_| {}, 0);
    let approved = start.case.plan(&start.world.observe(&start.case.questions)).unwrap();
    let last = approved.steps.len();
    for at in (1..=last as u64).step_by(3) {
        let mut sim = simulation_of_change(&mut catalog, &drawn, |_| {}, at);
        sim.dies(Death { at, last: LastCommand::TakesEffect });
        sim.begin_in(0);
        while sim.tick() && !sim.ended().contains(&RoundEnd::Died) {}
        sim.run_out();
        let observed = sim.world.observe(&sim.case.questions);
        let now = sim.case.plan(&observed).unwrap();
        assert!(now.steps.len() < last, "killed at step {at} of {last}");
        let waited = |step: &StepId| approved.waiting.iter().any(|item| item.concerns(step));
        let mut uncovered = remainder::uncovered(&approved, &now, &observed);
        // The approved plan only announced these steps, so the approval does not cover them.
        uncovered.retain(|it| !matches!(it, Uncovered::Step(step) if waited(step)));
        assert_eq!(uncovered, [], "killed at step {at} of {last}");
    }
}

#[test]
fn an_approval_covers_the_remaining_steps_after_a_killed_run() {
    check_approval(Kind::Install, small_cluster(), small_cluster());
    check_approval(Kind::Change, small_cluster(), Shape { profile: "quota", ..small_cluster() });
    check_approval(Kind::Upgrade, Shape { kubernetes: "1.28.15", ..small_cluster() }, small_cluster());
    let five = Shape { mains: 5, works: 2, ..small_cluster() };
    check_approval(Kind::Retirement, five, Shape { leaving_mains: 2, leaving_works: 1, ..small_cluster() });
}

#[test]
fn an_approval_does_not_cover_changes_by_hand() {
    let drawn = Drawn {
        kind: Kind::Change,
        shape: small_cluster(),
        then: Shape { profile: "quota", ..small_cluster() },
        replaced: None,
    };
    let mut catalog = Catalog::new(LOCK);
    let look = |sim: &Simulation| {
        let observed = sim.world.observe(&sim.case.questions);
        (sim.case.plan(&observed).unwrap(), observed)
    };
    let mut sim = simulation_of_change(&mut catalog, &drawn, |_| {}, 0);
    let (approved, observed) = look(&sim);
    assert_eq!(remainder::uncovered(&approved, &approved, &observed), []);
    let main: NodeName = "main-2".parse().unwrap();
    // A file on main-2 that the approved plan replaces. A person changes this file after the approval.
    let files = approved.steps.iter().find_map(|step| match (&step.action, step.node()) {
        (Action::WriteFiles { files, .. }, Some(node)) if *node == main => Some(files),
        _ => None,
    });
    sim.world.edit_file(&main, &files.unwrap()[0].path, "by hand\n");
    let (now, observed) = look(&sim);
    let uncovered = remainder::uncovered(&approved, &now, &observed);
    let [Uncovered::Step(step), Uncovered::Fact(fact), ..] = &uncovered[..] else { panic!("{uncovered:?}") };
    assert_eq!(step.as_str(), "main-2/files");
    assert!(fact.fact.to_string().starts_with("main-2: file "), "{}", fact.fact);
    // The new plan has an additional step, for a unit that the approved plan did not change.
    let mut sim = simulation_of_change(&mut catalog, &drawn, |_| {}, 0);
    sim.world.disable_unit(&"work-01".parse().unwrap(), "kubelet.service");
    let (now, observed) = look(&sim);
    let uncovered = remainder::uncovered(&approved, &now, &observed);
    assert!(matches!(&uncovered[..], [Uncovered::Step(step)] if step.as_str() == "work-01/unit/kubelet.service"));
}

#[test]
fn thorough_an_installation_completes_after_a_run_was_killed_at_any_step() {
    check_killed_change(Kind::Install, small_cluster(), small_cluster(), |_| {});
}

#[test]
fn a_change_that_restarts_etcd_completes_after_a_run_was_killed_at_any_step() {
    check_killed_change(Kind::Change, small_cluster(), Shape { profile: "quota", ..small_cluster() }, |_| {});
}

#[test]
fn an_etcd_member_joins_again_after_a_run_was_killed_at_any_step() {
    check_killed_change(Kind::Replacement, small_cluster(), small_cluster(), |sim| {
        let main: NodeName = "main-2".parse().unwrap();
        sim.world.wipe_etcd(&main);
    });
}

#[test]
fn an_upgrade_completes_after_a_run_was_killed_at_any_step() {
    let at = |kubernetes| Shape { kubernetes, ..small_cluster() };
    check_killed_change(Kind::Upgrade, at("1.28.15"), at("1.29.15"), |_| {});
}

#[test]
fn thorough_new_nodes_join_after_a_run_was_killed_at_any_step() {
    let one = Shape { mains: 1, ..small_cluster() };
    check_killed_change(Kind::Scale, one, Shape { works: 2, ..small_cluster() }, |_| {});
}

#[test]
fn a_retirement_completes_after_a_run_was_killed_at_any_step() {
    let (five, three) =
        (Shape { mains: 5, works: 2, ..small_cluster() }, Shape { leaving_mains: 2, ..small_cluster() });
    check_killed_change(Kind::Retirement, five, Shape { leaving_works: 1, ..three }, |_| {});
}
