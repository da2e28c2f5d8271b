//! Tests that each protection against outages is sufficient without the others: the budgets, the judgement just before a step,
//! and the order of a plan.

use std::collections::BTreeSet;

use fmp_plan::{Plan, StepId, step::Budget};

use super::{Shape, play::play_until_converged, stories::simulation_with_change};
use crate::{Simulation, invariant::Violation};

/// A complete cluster whose `cluster.toml` now names another profile.
fn complete_cluster(mains: u8, works: u8, profile: &'static str) -> Simulation {
    simulation_with_change(Shape { mains, works, ..Shape::usual() }, |shape| Shape { profile, ..shape })
}

fn plan(sim: &Simulation) -> Plan {
    sim.case.plan(&sim.world.observe(&sim.case.questions)).unwrap()
}

fn kinds_of_violations(sim: &Simulation) -> Vec<&'static str> {
    sim.violations().iter().map(Violation::kind).collect()
}

/// Profiles that change a setting of etcd, of the apiservers and of the kubelets.
const CHANGED_PROFILES: [&str; 3] = ["quota", "audit", "pods"];

#[test]
fn budgets_without_judgement_prevent_violations() {
    for profile in CHANGED_PROFILES {
        let mut sim = complete_cluster(3, 4, profile);
        sim.judges_steps = false;
        let plan = plan(&sim);
        sim.carry_out(plan);
        sim.run_out();
        assert_eq!(kinds_of_violations(&sim), Vec::<&str>::new(), "{profile}");
    }
}

/// During an upgrade a node counts as away from its cordon to its uncordon. The budget must not let another node begin in
/// between.
#[test]
fn budgets_without_judgement_prevent_violations_during_an_upgrade() {
    let shape = Shape { kubernetes: "1.28.15", ..Shape::usual() };
    let mut sim = simulation_with_change(shape, |shape| Shape { kubernetes: "1.29.15", ..shape });
    sim.world.deploy(4, 2);
    sim.judges_steps = false;
    let plan = plan(&sim);
    sim.carry_out(plan);
    sim.run_out();
    assert_eq!(kinds_of_violations(&sim), Vec::<&str>::new());
}

#[test]
fn judgement_without_budgets_prevents_violations() {
    for profile in CHANGED_PROFILES {
        let mut sim = complete_cluster(3, 4, profile);
        let mut plan = plan(&sim);
        plan.budgets = [(Budget::Mains, 9), (Budget::Works, 9)].into();
        sim.carry_out(plan);
        sim.run_out();
        assert_eq!(kinds_of_violations(&sim), Vec::<&str>::new(), "{profile}");
    }
}

/// A cluster in which two of five etcd members have lost their data.
fn cluster_with_wiped_members() -> Simulation {
    let mut sim = complete_cluster(5, 1, "local");
    ["main-1", "main-2"].iter().for_each(|main| sim.world.wipe_etcd(&main.parse().unwrap()));
    let later = sim.world.clock_ms() + 20_000;
    sim.world.advance(later);
    sim
}

/// Carries out a plan that changes two etcd members, without budgets and without an order between nodes. `accident` changes the
/// cluster after the plan was made. The judgement before each step has to keep the two changes apart.
#[track_caller]
fn check_membership_changes_never_overlap(accident: impl FnOnce(&mut Simulation)) {
    let mut sim = cluster_with_wiped_members();
    let mut plan = plan(&sim);
    plan.budgets = [(Budget::Mains, 9), (Budget::Works, 9)].into();
    let node = |id: &StepId| id.as_str().split('/').next().unwrap_or_default().to_owned();
    let changed: BTreeSet<String> = plan.steps.iter().map(|step| node(&step.id)).collect();
    assert!(changed.is_superset(&["main-1".to_owned(), "main-2".to_owned()].into()), "{changed:?}");
    for step in &mut plan.steps {
        let own = node(&step.id);
        step.after.retain(|id| node(id) == own);
    }
    accident(&mut sim);
    sim.carry_out(plan);
    sim.run_out();
    assert_eq!(kinds_of_violations(&sim), Vec::<&str>::new(), "{:#?}", sim.trace);
    let is_removed = |main: &str| {
        let words = format!("host: {main}/etcd-member/remove");
        sim.trace.iter().flatten().any(|line| line.contains(&words) && line.contains("Ok(Done)"))
    };
    assert!(is_removed("main-1") && is_removed("main-2"), "{:#?}", sim.trace);
}

#[test]
fn judgement_prevents_simultaneous_membership_changes() {
    check_membership_changes_never_overlap(|_| {});
}

/// While etcd has no leader, its members are unknown. Unknown members must not count as absent.
#[test]
fn judgement_alone_keeps_changes_of_members_apart_while_nobody_leads() {
    check_membership_changes_never_overlap(|sim| sim.world.restart(&"main-3".parse().unwrap(), "etcd.service"));
}

#[test]
fn a_wiped_etcd_member_joins_again_without_failed_commands() {
    let mut sim = complete_cluster(3, 1, "local");
    sim.world.wipe_etcd(&"main-2".parse().unwrap());
    let later = sim.world.clock_ms() + 20_000;
    sim.world.advance(later);
    assert!(play_until_converged(&mut sim, &mut |_| {}).0, "{:?}", sim.violations());
    let of_members = |line: &&String| line.contains("host: main-2/etcd-member/");
    let ends: Vec<&String> = sim.trace.iter().flatten().filter(of_members).collect();
    // The promotion of the member can fail until the member has received all data. etcd reports this only when it is asked to
    // promote the member.
    let is_well = |line: &&String| line.contains("ends as Ok(Done)") || line.contains("which is in sync");
    assert!(ends.len() >= 4 && ends.iter().all(is_well), "{ends:#?}");
}
