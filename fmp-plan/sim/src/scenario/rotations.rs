//! Tests replacements of keys with machines and plans that `cluster.toml` no longer describes.

use fmp_core::resource::{KeyKind, KeyNumber};
use fmp_plan::Plan;

use super::{
    Shape,
    mistakes::{complete_cluster, nodes, plan, run, set, small_cluster},
    stories::{node, trace_text},
};
use crate::{Simulation, fault::FileEdit, invariant::Violation};

/// Applies an edit of the table of a kind of keys. `at` is the number of the edit.
fn replace_key(sim: &mut Simulation, at: usize, kind: KeyKind, (used, accepted): (&str, &str)) {
    let table = format!("keys.{kind}");
    sim.edit_file(at, &set(&table, "use", used));
    sim.edit_file(at + 1, &set(&table, "accept", accepted));
    run(sim);
}

#[track_caller]
fn check_waits(plan: &Plan, until: &str) {
    assert!(plan.waiting.iter().any(|item| item.until.contains(until)), "{:#?}", plan.waiting);
}

/// The numbers of the keys for Secrets that a host has.
fn keys_of(sim: &Simulation, name: &str) -> Vec<u8> {
    let seen = sim.world.observe(&sim.case.questions);
    let keys = seen.host(&node(name)).unwrap().noted_values();
    keys.filter(|key| key.kind() == Some(KeyKind::Encryption)).map(|key| key.number().into()).collect()
}

/// New mains have taken the places of all three, and etcd still has six members.
#[test]
fn etcd_keeps_its_quorum_when_its_authority_is_replaced_before_old_mains_have_left() {
    let mut sim = complete_cluster(small_cluster());
    sim.edit_file(0, &FileEdit::Readdress(nodes(&["main-2", "main-3"])));
    run(&mut sim);
    sim.edit_file(1, &FileEdit::Readdress(nodes(&["main-1"])));
    run(&mut sim);
    replace_key(&mut sim, 2, KeyKind::Etcd, ("1", "[1, 2]"));
    check_waits(&plan(&sim), "cluster.toml names etcd's member main-1");
    replace_key(&mut sim, 4, KeyKind::Etcd, ("2", "[1, 2]"));
    assert_eq!(sim.violations(), [], "{}", trace_text(&sim));
    assert!(sim.standing().quorum, "{}", trace_text(&sim));
}

/// A person sees a plan that deletes the second key, and confirms it after a colleague has let the cluster use this key.
#[test]
fn a_plan_that_is_confirmed_late_does_not_delete_the_key_in_use() {
    let mut sim = complete_cluster(small_cluster());
    replace_key(&mut sim, 0, KeyKind::Encryption, ("1", "[1, 2]"));
    assert_eq!(keys_of(&sim, "main-1"), [1, 2]);
    sim.edit_file(2, &set("keys.encryption", "accept", "[1]"));
    sim.begin_with_late_confirmation(600_000);
    while !sim.is_confirmation_awaited() {
        assert!(sim.tick());
    }
    sim.edit_file(3, &set("keys.encryption", "accept", "[1, 2]"));
    sim.edit_file(4, &set("keys.encryption", "use", "2"));
    run(&mut sim);
    assert_eq!(sim.violations(), [], "{}", trace_text(&sim));
    assert_eq!(keys_of(&sim, "main-1"), [1, 2], "{}", trace_text(&sim));
    assert!(trace_text(&sim).contains("PlanningAgain"), "{}", trace_text(&sim));
}

/// Earlier releases replaced a key while a main was off. Such a main comes back with the old key, and is then retired.
#[test]
fn a_retired_main_keeps_the_last_key_that_secrets_need() {
    let mut sim = complete_cluster(Shape { mains: 5, ..small_cluster() });
    let earlier = sim.world.clone();
    for (at, edit) in [(0, ("1", "[1, 2]")), (2, ("2", "[1, 2]")), (4, ("2", "[2]"))] {
        replace_key(&mut sim, at, KeyKind::Encryption, edit);
    }
    assert_eq!(keys_of(&sim, "main-1"), [2]);
    sim.world.bring_back(&node("main-5"), &earlier);
    sim.edit_file(6, &FileEdit::Retire(node("main-5")));
    sim.edit_file(7, &FileEdit::Retire(node("main-4")));
    run(&mut sim);
    let is_loss = |violation: &Violation| matches!(violation, Violation::SecretsLost(..));
    assert!(!sim.violations().iter().any(is_loss), "{:?}", sim.violations());
    check_waits(&plan(&sim), "`accept = [1, 2]` under [keys.encryption]");
    replace_key(&mut sim, 8, KeyKind::Encryption, ("2", "[1, 2]"));
    assert_eq!(keys_of(&sim, "main-1"), [1, 2]);
    assert!(sim.world.stored_secrets().are_all_of(KeyNumber::all().nth(1).unwrap()), "{:#?}", plan(&sim).waiting);
}
