//! Tests how upgrades end: with bad programs, with hosts that hang, without an API, and across many versions.

use std::{cell::RefCell, sync::Arc};

use fmp_core::{
    manifest::Unread,
    observed::Details,
    paths::unit::{APISERVER, CONTAINERD, KUBELET},
    upgrade::Route,
};
use fmp_plan::{
    Action,
    upgrade::{Goal, describe},
};

use super::{
    Shape, lock_for_upgrade,
    stories::{check_convergence, node, plan, play_until_trace_has, simulation_with_change, trace_text},
};
use crate::{Case, Simulation, run::RoundEnd};

pub(super) const NODES: [&str; 7] = ["main-1", "main-2", "main-3", "work-01", "work-02", "work-03", "work-04"];

pub(super) fn upgrade(from: &'static str, to: &'static str) -> Simulation {
    simulation_with_change(Shape { kubernetes: from, ..Shape::usual() }, |shape| Shape { kubernetes: to, ..shape })
}

/// Plays one `fmp apply --yes`, and returns how its last round ended.
pub(super) fn apply(sim: &mut Simulation) -> RoundEnd {
    sim.begin_in(0);
    sim.run_out();
    sim.ended().pop().unwrap()
}

pub(super) fn count_in_trace(sim: &Simulation, words: &str) -> usize {
    trace_text(sim).matches(words).count()
}

#[test]
fn a_bad_program_hurts_one_node_however_often_the_run_is_repeated() {
    // The patch release drains no node.
    for (unit, from, at_once) in
        [(KUBELET, "1.34.11", 1), (CONTAINERD, "1.34.11", 1), (KUBELET, "1.35.1", 1), (KUBELET, "1.34.11", 3)]
    {
        let mut sim = upgrade(from, "1.35.12");
        let mut spec = sim.case.spec.clone();
        spec.maintenance.max_unavailable = Some(at_once);
        sim.want(Arc::new(Case::new(spec, sim.case.lock.clone()).unwrap()));
        NODES.iter().for_each(|name| sim.world.set_program_bad(&node(name), unit, true));
        // With more than one slot, a later run may take another node beside the failed one.
        for _ in 0..if at_once == 1 { 3 } else { 1 } {
            assert!(matches!(apply(&mut sim), RoundEnd::Carried { complete: false, .. }), "{}", trace_text(&sim));
            assert_eq!(sim.world.nodes_with_bad_programs().len(), 1, "{unit}, {at_once} at once: {}", trace_text(&sim));
        }
    }
}

#[test]
fn nodes_go_in_parallel_after_the_first_one_if_the_file_allows_it() {
    let took_ms = |at_once| {
        let mut sim = upgrade("1.28.15", "1.29.15");
        let mut spec = sim.case.spec.clone();
        spec.maintenance.max_unavailable = Some(at_once);
        sim.want(Arc::new(Case::new(spec, sim.case.lock.clone()).unwrap()));
        let began = sim.now_ms();
        check_convergence(&mut sim);
        sim.now_ms() - began
    };
    assert!(took_ms(3) * 4 < took_ms(1) * 3);
}

#[test]
fn a_work_node_that_hangs_ends_one_run_and_is_left_out_of_the_next() {
    let mut sim = upgrade("1.28.15", "1.29.15");
    sim.world.set_disk_dead(&node("work-02"), true);
    assert!(matches!(apply(&mut sim), RoundEnd::Carried { complete: false, .. }));
    // It is fenced before any plan that has steps.
    sim.world.stop(&node("work-03"), KUBELET);
    let RoundEnd::Blocked(waiting) = apply(&mut sim) else { panic!("{}", trace_text(&sim)) };
    assert!(waiting.iter().all(|item| item.what == "work-02" && item.until.contains("does not end")), "{waiting:?}");
    sim.world.set_disk_dead(&node("work-02"), false);
    check_convergence(&mut sim);
}

#[test]
fn a_node_that_goes_silent_before_the_first_step_does_not_end_the_run() {
    let mut sim = upgrade("1.28.15", "1.29.15");
    sim.begin_in(0);
    assert!(sim.tick(), "the hosts are observed");
    sim.world.set_reachable(&node("work-02"), false);
    sim.run_out();
    let RoundEnd::Blocked(waiting) = sim.ended().pop().unwrap() else { panic!("{}", trace_text(&sim)) };
    assert_eq!(waiting.iter().map(|item| item.what.as_str()).collect::<Vec<_>>(), ["work-02"]);
}

#[test]
fn stopped_apiservers_start_in_their_version_and_etcd_is_saved_before_they_get_the_new_one() {
    let mut sim = upgrade("1.28.15", "1.29.15");
    NODES[..3].iter().for_each(|main| sim.world.stop(&node(main), APISERVER));
    let first = plan(&sim);
    let starts = first.steps.iter().filter(|step| step.action.starts().is_some());
    assert_eq!(starts.map(|step| step.action.starts()).collect::<Vec<_>>(), [Some(APISERVER); 3]);
    let writes = |action: &Action| matches!(action, Action::WriteFiles { files, .. } if files.iter().any(|it| it.path.ends_with(APISERVER)));
    assert!(!first.steps.iter().any(|step| writes(&step.action)));
    sim.carry_out(first);
    sim.run_out();
    assert!(plan(&sim).steps.iter().any(|step| matches!(step.action, Action::SaveEtcd { .. })));
    check_convergence(&mut sim);
}

#[test]
fn a_node_whose_drain_has_to_wait_takes_pods_again() {
    let mut sim = upgrade("1.28.15", "1.29.15");
    sim.begin_in(0);
    play_until_trace_has(&mut sim, "host: work-01/unit/kubelet.service/cordon");
    sim.active_controllers().into_iter().for_each(|who| sim.kill(who));
    sim.world.power_off(&node("work-02"));
    let uncordon = Action::UncordonNode { node: node("work-01") };
    let waiting = plan(&sim);
    assert!(!waiting.steps.iter().any(|step| matches!(step.action, Action::DrainNode { .. })));
    assert!(waiting.steps.iter().any(|step| step.action == uncordon), "{:?}", waiting.waiting);
}

#[test]
fn an_upgrade_waits_for_a_node_that_takes_ten_minutes_to_reboot() {
    let mut sim = upgrade("1.28.15", "1.29.15");
    sim.begin_in(0);
    play_until_trace_has(&mut sim, "work-01/unit/kubelet.service is done");
    sim.world.power_off(&node("main-1"));
    let back_ms = sim.now_ms() + 600_000;
    while sim.now_ms() < back_ms && sim.tick() {}
    sim.world.power_on(&node("main-1"));
    sim.run_out();
    assert!(count_in_trace(&sim, "is unsafe until at most 1 node") > 20, "{}", trace_text(&sim));
    assert_eq!(sim.ended(), [RoundEnd::Carried { complete: true, problems: Vec::new() }, RoundEnd::InSync]);
}

#[test]
fn the_route_to_the_newest_version_has_three_drains_and_takes_one_run() {
    let mut sim = upgrade("1.29.15", "1.37.3");
    let hops: Vec<String> = sim.case.route.hops().windows(2).map(|pair| describe(&pair[0], &pair[1])).collect();
    let expected = [
        "control plane 1.29.15 to 1.30.14",
        "etcd 3.5.21 to 3.5.36",
        "control plane 1.30.14 to 1.31.14",
        "control plane 1.31.14 to 1.32.13",
        "nodes 1.29.15 to 1.32.13",
        "control plane 1.32.13 to 1.33.13",
        "control plane 1.33.13 to 1.34.11",
        "etcd 3.5.36 to 3.6.17",
        "control plane 1.34.11 to 1.35.12",
        "nodes 1.32.13 to 1.35.12",
        "control plane 1.35.12 to 1.36.8",
        "control plane 1.36.8 to 1.37.3",
        "nodes 1.35.12 to 1.37.3",
    ];
    assert_eq!(hops, expected);
    assert_eq!(apply(&mut sim), RoundEnd::InSync, "{}", trace_text(&sim));
    assert_eq!(sim.violations(), []);
    assert_eq!(count_in_trace(&sim, " begins with "), expected.len());
    assert_eq!(count_in_trace(&sim, "cluster/etcd-saved is done"), expected.len() - 3);
    for name in NODES {
        assert_eq!(count_in_trace(&sim, &format!("{name}/unit/kubelet.service/drain is done")), 3, "{name}");
        assert_eq!(count_in_trace(&sim, &format!("{name}/unit/kubelet.service is done")), 3, "{name}");
    }
}

#[test]
fn a_new_cluster_is_installed_in_the_wanted_version_although_the_bundle_has_earlier_ones() {
    let old = upgrade("1.29.15", "1.37.3");
    let world =
        crate::World::new(crate::Setup { machine: crate::world::machine(), ..crate::Setup::of(&old.case.spec) });
    let sim = Simulation::new(old.case.clone(), world, Arc::default(), 0);
    let first = plan(&sim);
    let uploads = first.steps.iter().filter_map(|step| match &step.action {
        Action::Upload { name, path, .. } if &**name == "kubelet" => Some(path),
        _ => None,
    });
    assert_eq!(uploads.filter(|path| path.contains("/1.37.3-")).count(), NODES.len());
    assert_eq!(first.notes, []);
}

#[test]
fn a_bundle_that_lacks_a_version_on_the_route_is_refused() {
    let sim = upgrade("1.29.15", "1.37.3");
    let old = fmp_core::bundle::Lock::parse(crate::testing::LOCK).unwrap();
    let lock = lock_for_upgrade(&old, sim.case.spec.kubernetes);
    assert_eq!(fmp_core::bundle::Lock::parse(&lock.render()).unwrap(), lock);
    let rest = lock.earlier().clone().into_iter().filter(|(version, _)| version.minor != 33);
    let error = Route::new(&sim.case.spec, &lock.clone().with_earlier(rest)).unwrap_err();
    assert_eq!(error.to_string(), "the bundle lacks programs of Kubernetes 1.33, which the upgrade needs");
}

#[test]
fn containerd_2_starts_only_on_drained_nodes_although_the_kubelet_stays() {
    let mut sim = upgrade("1.34.11", "1.34.11");
    let mut lock = (*sim.case.lock).clone();
    let (version, digest) = ("2.3.7".to_owned(), fmp_core::Digest::of("containerd 2"));
    lock.insert(fmp_core::bundle::Entry { version, digest, ..lock.entry("containerd").unwrap().clone() });
    sim.want(Arc::new(Case::new(sim.case.spec.clone(), Arc::new(lock)).unwrap()));
    assert_eq!(apply(&mut sim), RoundEnd::InSync, "{}", trace_text(&sim));
    let trace = trace_text(&sim);
    for name in NODES {
        let at = |step: &str| trace.find(&format!("{name}/unit/{step}")).unwrap_or_else(|| panic!("{step}: {trace}"));
        assert!(at("kubelet.service/drain is done") < at("containerd.service begins"));
        assert!(at("containerd.service is done") < at("kubelet.service/uncordon begins"));
    }
}

#[test]
fn no_hop_is_planned_twice_for_one_observation() {
    let mut sim = upgrade("1.29.15", "1.31.14");
    sim.begin_in(0);
    play_until_trace_has(&mut sim, "artifact/kube-apiserver is done");
    sim.world.set_reachable(&node("work-02"), false);
    let (observed, unread, planned) =
        (sim.world.observe(&sim.case.questions), Unread::default(), RefCell::new(Vec::new()));
    let goal = Goal::new(&sim.case.spec, &sim.case.route, &unread);
    let lower = |hop, spec: &_| {
        planned.borrow_mut().push(hop);
        goal.lower(&observed)(hop, spec)
    };
    assert_eq!(goal.draft(&observed, &Details::default(), &lower).unwrap().hop, 1);
    assert_eq!(planned.take(), [1, 0]);
}
