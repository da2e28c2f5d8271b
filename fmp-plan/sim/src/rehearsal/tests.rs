//! Tests of rehearsals for complete clusters, for clusters with manual changes, and for machines without a cluster.

use std::sync::Arc;

use fmp_core::observed::{Fact, PodSet};

use super::*;
use crate::{
    scenario::{Catalog, Shape},
    testing::{LOCK, wait},
    world::Pace,
};

fn catalog() -> Catalog {
    Catalog::new(LOCK)
}

/// Copies a world by observing it, and checks that the copy gets the same plan as the original.
#[track_caller]
fn copy_with_same_plan(case: &Arc<Case>, world: &World) -> World {
    let mut observed = world.observe(&case.questions);
    for host in observed.hosts.values_mut() {
        if let Fact::Known(host) = host {
            host.facts.addresses.insert([10, 244, 0, 1].into());
        }
    }
    let image = case.mirror(&observed, Pace::Machines).unwrap();
    assert_eq!(plan(case, &image).unwrap().steps, case.plan(&observed).unwrap().steps);
    image
}

#[test]
fn a_copied_world_gets_the_same_plan_as_the_original() {
    let (mut catalog, shape) = (catalog(), Shape::usual());
    let case = catalog.case(&shape).unwrap();
    copy_with_same_plan(&case, &catalog.bare(&shape).unwrap());
    let mut world = catalog.settled(&shape).unwrap();
    assert_eq!(plan(&case, &copy_with_same_plan(&case, &world)).unwrap().steps, []);
    let node = |name: &str| name.parse().unwrap();
    world.edit_file(&node("main-2"), "/etc/kubernetes/audit-policy.yaml", "by hand\n");
    world.replace_program(&node("work-1"), "/etc/fmp/haproxy.cfg");
    world.add_drop_in(&node("work-2"), "kubelet.service", "[Service]\nNice=1\n");
    world.wipe_etcd(&node("main-3"));
    world.set_clock_off(&node("work-03"), -7_200);
    world.remove_file(&node("work-03"), "/etc/kubernetes/pki/kubelet-client.crt");
    let image = copy_with_same_plan(&case, &world);
    assert_ne!(plan(&case, &image).unwrap().steps, []);
}

#[test]
fn a_change_on_all_mains_is_rehearsed() {
    let (mut catalog, shape) = (catalog(), Shape::usual());
    let case = catalog.case(&shape).unwrap();
    let mut world = catalog.settled(&shape).unwrap();
    for main in ["main-1", "main-2", "main-3"].map(|main| main.parse().unwrap()) {
        world.edit_file(&main, "/etc/kubernetes/audit-policy.yaml", "by hand\n");
        // The apiserver reads the edited file, so it has to restart with the wanted one.
        world.restart(&main, "kube-apiserver.service");
        wait(&mut world);
    }
    let image = copy_with_same_plan(&case, &world);
    let report = rehearse(&case, &image, &calm(&case, &image).unwrap(), 1..21);
    assert_eq!((report.runs, &report.violations), (20, &Vec::new()));
    assert!(report.faults > 0 && report.converged + report.lost == 20, "{report:?}");
    assert_eq!((report.calm.without_api_ms, report.calm.below_full_ms), (0, 0), "{report:?}");
    assert!(report.calm.millis >= report.calm.critical_millis && report.calm.critical_millis > 0, "{report:?}");
}

#[test]
fn a_command_that_is_interrupted_before_its_first_change_returns_an_error() {
    let (mut catalog, shape) = (catalog(), Shape::usual());
    let case = catalog.case(&shape).unwrap();
    let mut world = catalog.settled(&shape).unwrap();
    world.disable_unit(&"work-01".parse().unwrap(), "kubelet.service");
    let step = plan(&case, &world).unwrap().steps.remove(0);
    let cx = fmp_exec::Context { epoch: 1_000, ..Default::default() };
    assert!(world.carry_out(&cx, &step, Some(0)).is_err(), "{step:?}");
    assert_eq!(world.carry_out(&cx, &step, None).unwrap(), fmp_exec::Applied::Done);
    assert_eq!(world.carry_out(&cx, &step, None).unwrap(), fmp_exec::Applied::AlreadyDone);
}

/// A copy of a cluster in which main-2 needs a change and work-02 does not answer.
fn copy_with_silent_node() -> (Arc<Case>, World) {
    let (mut catalog, shape) = (catalog(), Shape::usual());
    let case = catalog.case(&shape).unwrap();
    let mut world = catalog.settled(&shape).unwrap();
    world.edit_file(&"main-2".parse().unwrap(), "/etc/kubernetes/audit-policy.yaml", "by hand\n");
    let mut observed = world.observe(&case.questions);
    observed.hosts.insert("work-02".parse().unwrap(), Fact::Unknown("it does not answer".to_owned()));
    let image = case.mirror(&observed, Pace::Machines).unwrap();
    (case, image)
}

#[test]
fn changes_that_wait_without_faults_too_are_no_violation() {
    let (case, image) = copy_with_silent_node();
    let calm = calm(&case, &image).unwrap();
    assert!(matches!(&calm.left[..], [item] if item.what.starts_with("work-02")), "{:?}", calm.left);
    let report = rehearse(&case, &image, &calm, 1..11);
    assert_eq!((report.converged + report.lost, &report.violations), (10, &Vec::new()));
}

#[test]
fn a_violation_is_reported_with_the_events_before_it() {
    let (case, image) = copy_with_silent_node();
    // The rehearsal does not know that the changes of work-02 can never be made.
    let calm = Calm { left: Vec::new(), ..calm(&case, &image).unwrap() };
    let report = rehearse(&case, &image, &calm, 1..4);
    let [found] = &report.violations[..] else { panic!("{:?}", report.violations) };
    assert_eq!(found.kind(), "not-converged");
    assert!(found.events.iter().any(|line| line.contains("main-2/files")), "{:?}", found.events);
    assert_eq!(report.clone().and(report).violations.len(), 1);
}

#[test]
fn an_etcd_voter_that_is_missing_from_the_start_counts_as_missing() {
    let (mut catalog, shape) = (catalog(), Shape::usual());
    let case = catalog.case(&shape).unwrap();
    let mut world = catalog.settled(&shape).unwrap();
    world.wipe_etcd(&"main-3".parse().unwrap());
    let image = copy_with_same_plan(&case, &world);
    assert!(calm(&case, &image).unwrap().below_full_ms > 0);
}

/// A copy of a cluster that is to be upgraded, with `works` work nodes and three pods. The budget demands `needed` ready pods.
fn with_pods(works: u8, needed: usize) -> (Arc<Case>, World) {
    let mut catalog = catalog();
    let shape = Shape { works, kubernetes: "1.28.15", ..Shape::usual() };
    let mut world = catalog.settled(&shape).unwrap();
    world.deploy(3, needed);
    let case = catalog.case(&Shape { kubernetes: "1.29.15", ..shape }).unwrap();
    let asked = fmp_exec::Questions { besides: fmp_exec::ExtraQuestions::Workloads, ..case.questions.clone() };
    let seen = |world: &World| match world.observe(&asked).api {
        Fact::Known(api) => api.workloads,
        other => panic!("{other:?}"),
    };
    let image = case.mirror(&world.observe(&asked), Pace::Machines).unwrap();
    assert_eq!(seen(&image), seen(&world));
    (case, image)
}

#[test]
fn a_rehearsal_respects_the_disruption_budgets_of_pods() {
    let (case, image) = with_pods(2, 2);
    let spared = calm(&case, &image).unwrap();
    assert_eq!((spared.pods, spared.budgets), (Some(3), Some(1)));
    assert_eq!(rehearse(&case, &image, &spared, 1..4).violations, []);
}

#[test]
fn a_rehearsal_reports_a_disruption_budget_that_allows_no_eviction() {
    let (case, image) = with_pods(2, 3);
    let report = rehearse(&case, &image, &calm(&case, &image).unwrap(), 1..2);
    let [found] = &report.violations[..] else { panic!("{:?}", report.violations) };
    assert_eq!(found.kind(), "not-converged");
    assert!(found.events.iter().any(|line| line.contains("PodDisruptionBudget")), "{:#?}", found.events);
}

/// These pods tolerate the taint of mains, as the pods of the cluster's DNS do.
#[test]
fn pods_that_run_on_mains_may_move_to_other_mains() {
    let (case, mut image) = with_pods(0, 0);
    let on = |main: &str| (main.to_owned(), 1);
    let set = PodSet { needed: 1, ready: [on("main-1"), on("main-2")].into(), ..PodSet::default() };
    image.mirror_workloads([set].iter());
    let calm = calm(&case, &image).unwrap();
    assert_eq!(rehearse(&case, &image, &calm, 1..3).violations, []);
}
