//! Tests in which all mains lose their machines, and a backup brings the cluster back.

use std::sync::Arc;

use fmp_core::NodeName;
use fmp_plan::Standing;

use super::{Shape, play::play_until_converged, stories};
use crate::{Simulation, world::backup::SavedCluster};

/// An object that exists before the backup. Its fields stand for everything that users store in the API.
const OBJECT: &str = "Deployment/kube-system/coredns";

fn mains() -> [NodeName; 3] {
    ["main-1", "main-2", "main-3"].map(|main| main.parse().unwrap())
}

/// A cluster with three new machines as its mains, and a backup that was made before the last change in the API.
fn lost_cluster(works: u8) -> (Simulation, SavedCluster) {
    let mut sim = stories::simulation_with_change(Shape { works, ..Shape::usual() }, |shape| shape);
    sim.world.apply_by_hand(OBJECT, "before");
    let saved = sim.world.back_up(&mains()[0]).unwrap();
    sim.world.apply_by_hand(OBJECT, "after");
    mains().iter().for_each(|main| sim.world.replace_machine(main));
    (sim, saved)
}

/// Checks that the cluster becomes complete, and that only what came after the backup is lost.
#[track_caller]
fn check_restored(sim: &mut Simulation) {
    let (converged, _) = play_until_converged(sim, &mut |_| {});
    assert_eq!((sim.violations(), converged), (&[][..], true), "{:#?}", sim.trace);
    assert_eq!(["before", "after"].map(|field| sim.world.has_field(OBJECT, field)), [true, false]);
    let seen = sim.world.observe(&sim.case.questions);
    let ready = seen.api.known().unwrap().nodes.values().filter(|node| node.ready).count();
    assert_eq!(ready, sim.case.spec.nodes.len());
}

#[test]
fn a_backup_brings_back_a_cluster_that_lost_all_mains() {
    for works in [2, 0] {
        let (mut sim, saved) = lost_cluster(works);
        sim.world.restore(&saved, "one", &mains());
        check_restored(&mut sim);
    }
}

/// The restore reaches one main and is interrupted. FMP must not start an empty etcd on the others. Then the restore is repeated from
/// its beginning.
#[test]
fn an_interrupted_restore_leaves_no_empty_etcd() {
    for works in [2, 0] {
        let (mut sim, saved) = lost_cluster(works);
        sim.world.restore(&saved, "one", &mains()[..1]);
        for _ in 0..3 {
            sim.begin_in(0);
            sim.run_out();
        }
        sim.ended();
        let plan = sim.case.plan(&sim.world.observe(&sim.case.questions)).unwrap();
        assert_eq!(sim.violations(), [], "{:#?}", sim.trace);
        assert_ne!(plan.standing(), Standing::InSync);
        assert_eq!(mains().map(|main| sim.world.has_etcd_data(&main)), [true, false, false]);
        sim.world.wipe_etcd(&mains()[0]);
        sim.world.restore(&saved, "two", &mains());
        let mut sim = Simulation::new(sim.case.clone(), sim.world.clone(), Arc::default(), 7);
        check_restored(&mut sim);
    }
}

/// A restored member has data, but has not published its name yet. So etcd reports that the member has never started.
#[test]
fn a_main_that_is_replaced_between_the_restore_and_its_first_start_joins_again() {
    let (mut sim, saved) = lost_cluster(1);
    sim.world.restore(&saved, "one", &mains());
    sim.world.replace_machine(&mains()[2]);
    check_restored(&mut sim);
    let seen = sim.world.observe(&sim.case.questions);
    assert_eq!(seen.etcd.known().unwrap().members.values().filter(|member| !member.learner).count(), 3);
}
