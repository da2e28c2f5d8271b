//! Tests the units of disruption, the order of steps, and what is held back, with plans for whole clusters.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    resource::Capability,
    spec::{AppsAddress, AppsEntrance},
};

use crate::{
    Plan, Step, StepId,
    step::{Budget, Disruption},
    testing::{Lab, comes_after, ids, node, step, url, waits},
};

/// A cluster in which every unit on every node has to restart, and a file on each node was edited.
fn all_outdated(mains: u8, works: u16) -> Lab {
    let mut lab = Lab::settled(mains, works);
    for name in lab.spec.nodes.keys().cloned().collect::<Vec<_>>() {
        let units: Vec<String> = lab.host(name.as_str()).units.keys().cloned().collect();
        units.iter().for_each(|unit| lab.outdate(name.as_str(), unit));
        lab.edit(name.as_str(), "/etc/fmp/node.env");
    }
    lab
}

/// Checks that no units of disruption wait for each other. Such units could never be carried out, since each would hold its slot
/// forever.
fn check_units_are_in_order(plan: &Plan) {
    let point = |step: &Step| step.unit.as_ref().map_or_else(|| step.id.to_string(), |unit| format!("unit {unit:?}"));
    let point_of: BTreeMap<&StepId, String> = plan.steps.iter().map(|step| (&step.id, point(step))).collect();
    // All steps of a unit of disruption are one point.
    let mut before: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for step in &plan.steps {
        before.entry(&point_of[&step.id]).or_default().extend(step.after.iter().map(|id| point_of[id].as_str()));
    }
    let all_before = |point: &str| {
        let mut seen: BTreeSet<&str> = BTreeSet::new();
        let mut stack: Vec<&str> = before[point].iter().copied().collect();
        while let Some(at) = stack.pop() {
            if seen.insert(at) {
                stack.extend(&before[at]);
            }
        }
        seen
    };
    let units: Vec<(&str, BTreeSet<&str>)> =
        before.keys().filter(|point| point.starts_with("unit ")).map(|point| (*point, all_before(point))).collect();
    for (one, before_one) in &units {
        let waits_for_it = |(other, before): &&(&str, BTreeSet<&str>)| {
            other != one && before_one.contains(other) && before.contains(one)
        };
        assert_eq!(
            units.iter().find(waits_for_it).map(|(other, _)| other),
            None,
            "{one} waits for it, and it for that"
        );
    }
}

fn unit(name: &str, budget: Budget) -> Disruption {
    Disruption { node: node(name), budget }
}

#[test]
fn restarts_of_everything_on_all_nodes_can_be_ordered() {
    let plan = all_outdated(3, 2).plan();
    assert!(plan.waiting.is_empty(), "{:#?}", plan.waiting);
    check_units_are_in_order(&plan);
    assert!(comes_after(&plan, "main-1/unit/kubelet.service", "main-3/unit/kube-apiserver.service"));
}

#[test]
fn apiservers_that_are_down_and_kubelets_that_restart_can_be_ordered() {
    let mut lab = all_outdated(3, 1);
    ["main-1", "main-2", "main-3"].iter().for_each(|main| lab.stop(main, "kube-apiserver.service", "failed"));
    check_units_are_in_order(&lab.plan());
}

#[test]
fn all_disruptive_steps_of_a_main_share_one_slot() {
    let plan = all_outdated(3, 0).plan();
    for suffix in ["files", "unit/etcd.service", "unit/kube-apiserver.service", "unit/kube-scheduler.service"] {
        assert_eq!(step(&plan, &format!("main-2/{suffix}")).unit, Some(unit("main-2", Budget::Mains)), "{suffix}");
    }
    assert_eq!(plan.budgets[&Budget::Mains], 1);
}

#[test]
fn restarts_of_node_units_take_a_slot_of_work_nodes() {
    let plan = all_outdated(3, 1).plan();
    for program in ["fmp-balancer", "kube-proxy", "flanneld", "kubelet", "containerd"] {
        let step = step(&plan, &format!("work-1/unit/{program}.service"));
        assert_eq!(step.unit, Some(unit("work-1", Budget::Works)), "{program}");
        assert!(step.disrupts.contains(&Capability::Pods(node("work-1"))), "{program}");
    }
}

#[test]
fn a_membership_change_is_one_unit_and_counts_as_the_voter() {
    let mut lab = Lab::settled(5, 0);
    lab.wipe(1);
    lab.wipe(2);
    let plan = lab.plan();
    // The member of main-2 joins again with the next plan.
    for (main, links) in [("main-1", &["remove", "add", "start", "promote"][..]), ("main-2", &["remove"])] {
        for link in links {
            let step = step(&plan, &format!("{main}/etcd-member/{link}"));
            assert_eq!(step.unit, Some(unit(main, Budget::Mains)), "{}", step.id);
            assert!(step.disrupts.contains(&Capability::Voter(node(main))), "{}", step.id);
        }
    }
    check_units_are_in_order(&plan);
}

#[test]
fn first_members_start_without_a_slot() {
    let plan = Lab::bare(3, 1).plan();
    for main in ["main-1", "main-2", "main-3"] {
        let step = step(&plan, &format!("{main}/etcd-member/bootstrap"));
        assert_eq!((&step.unit, step.disrupts.len()), (&None, 0));
    }
}

#[test]
fn a_running_unit_reads_no_new_file_before_it_may_be_restarted() {
    let mut lab = Lab::settled(3, 0);
    lab.edit("main-1", "/etc/systemd/system/etcd.service");
    lab.member(2).healthy = fmp_core::observed::Fact::Unknown("no answer".into());
    let plan = lab.plan();
    assert_eq!(ids(&plan), Vec::<&str>::new());
    assert!(waits(&plan, "main-1/unit/etcd.service").unwrap().starts_with("2 of etcd's 3 voters stay healthy"));
    assert_eq!(
        waits(&plan, "main-1/file/etc/systemd/system/etcd.service"),
        Some("main-1/unit/etcd.service is settled")
    );
}

#[test]
fn a_unit_that_shares_a_file_with_a_waiting_unit_waits_too() {
    let mut lab = Lab::settled(3, 0);
    lab.edit("main-1", "/etc/fmp/node.env");
    lab.edit("main-1", "/etc/fmp/containerd.toml");
    lab.edit("main-1", "/etc/kubernetes/audit-policy.yaml");
    lab.member(2).healthy = fmp_core::observed::Fact::Known(false);
    let plan = lab.plan();
    // Each of them names the resource that holds it up, not a file that itself waits for a unit.
    let etcd = Some("main-1/unit/etcd.service is settled");
    for what in ["file/etc/fmp/node.env", "file/etc/kubernetes/audit-policy.yaml", "unit/kube-apiserver.service"] {
        assert_eq!(waits(&plan, &format!("main-1/{what}")), etcd, "{what}");
    }
    assert!(waits(&plan, "main-1/unit/etcd.service").unwrap().starts_with("2 of etcd's 3 voters stay healthy"));
    assert_eq!(ids(&plan), ["main-1/files", "main-1/unit/containerd.service"], "containerd reads no node.env");
}

#[test]
fn a_stopped_unit_gets_its_files_while_other_units_wait() {
    let mut lab = Lab::settled(3, 0);
    lab.edit("main-1", "/etc/systemd/system/etcd.service");
    lab.stop("main-1", "etcd.service", "failed");
    lab.member(1).healthy = fmp_core::observed::Fact::Known(false);
    lab.member(2).healthy = fmp_core::observed::Fact::Known(false);
    assert_eq!(ids(&lab.plan()), ["main-1/files", "main-1/unit/etcd.service"]);
}

#[test]
fn new_mains_join_one_after_the_other_with_the_current_members() {
    let mut lab = Lab::settled(5, 0);
    for main in [4, 5] {
        lab.clear(&format!("main-{main}"));
        lab.etcd().remove(&url(main));
        lab.api().nodes.remove(&format!("main-{main}"));
        lab.api().ready.remove(&node(&format!("main-{main}")));
    }
    let plan = lab.plan();
    assert!(comes_after(&plan, "main-5/etcd-member/add", "main-4/etcd-member/promote"));
    let members = |id: &str| match &step(&plan, id).action {
        crate::Action::StartEtcdLearner { members } => members.values().cloned().collect::<Vec<_>>(),
        other => panic!("{other:?}"),
    };
    assert_eq!(members("main-4/etcd-member/start"), [1, 2, 3, 4].map(url));
    assert_eq!(members("main-5/etcd-member/start"), [1, 2, 3, 4, 5].map(url));
    check_units_are_in_order(&plan);

    lab.host("main-4").images = fmp_core::observed::Fact::Absent;
    lab.host("main-4").files.insert("/etc/fmp/node.env".into(), fmp_core::observed::Fact::Unknown("io error".into()));
    let plan = lab.plan();
    assert_eq!(waits(&plan, "main-5/etcd-member"), Some("main-4/file/etc/fmp/node.env is settled"));
}

#[test]
fn a_main_whose_learner_was_announced_joins_before_one_that_etcd_does_not_know() {
    let mut lab = Lab::settled(5, 0);
    for main in [4, 5] {
        lab.clear(&format!("main-{main}"));
        lab.api().nodes.remove(&format!("main-{main}"));
        lab.api().ready.remove(&node(&format!("main-{main}")));
    }
    lab.etcd().remove(&url(4));
    let announced = lab.member(5);
    (announced.learner, announced.started, announced.name) = (true, false, String::new());
    let plan = lab.plan();
    assert_eq!(waits(&plan, "main-5/etcd-member"), None, "{:#?}", plan.waiting);
    assert!(ids(&plan).contains(&"main-5/etcd-member/promote"));
}

/// A cluster in which every etcd needs a restart and no apiserver runs. Without the API, the safety rules can't permit a restart.
fn all_apiservers_down() -> Lab {
    let mut lab = Lab::settled(3, 0);
    for main in ["main-1", "main-2", "main-3"] {
        lab.outdate(main, "etcd.service");
        lab.stop(main, "kube-apiserver.service", "failed");
    }
    lab.seen.api = fmp_core::observed::Fact::Unknown("no apiserver answers".into());
    lab
}

#[test]
fn a_stopped_apiserver_starts_while_the_restart_of_etcd_waits() {
    let plan = all_apiservers_down().plan();
    let started: Vec<String> = (1..=3).map(|main| format!("main-{main}/unit/kube-apiserver.service")).collect();
    assert_eq!(ids(&plan), started);
    assert!(waits(&plan, "main-1/unit/etcd.service").unwrap().starts_with("an apiserver answers: "));
}

#[test]
fn a_stopped_apiserver_with_changed_files_waits_for_etcd() {
    let mut lab = all_apiservers_down();
    lab.edit_beneath("main-1", "/etc/kubernetes/audit-policy.yaml");
    let plan = lab.plan();
    assert_eq!(waits(&plan, "main-1/unit/kube-apiserver.service"), Some("main-1/unit/etcd.service is settled"));
}

#[test]
fn the_cluster_id_is_written_before_other_secrets() {
    let plan = Lab::bare(3, 1).plan();
    let firsts = plan.steps.iter().filter_map(|step| match &step.action {
        crate::Action::EstablishTrust { items } => Some(items[0].what),
        _ => None,
    });
    let firsts: Vec<_> = firsts.collect();
    assert_eq!(firsts, vec![fmp_core::resource::Holding::ClusterId; 4]);
}

/// If work-3 held the address before the other nodes have it in their configuration, it would get no VRRP messages. Then two
/// nodes would hold the address.
#[test]
fn a_node_shares_an_address_only_after_the_other_nodes_know_the_node() {
    let shared =
        AppsAddress { address: [198, 18, 0, 20].into(), ports: [].into(), router_id: 20, services: Vec::new() };
    let mut lab = Lab::settled_as(3, 3, |spec| spec.apps_entrance = AppsEntrance::Keepalived(shared));
    lab.clear("work-3");
    ["work-1", "work-2"].into_iter().for_each(|name| lab.edit(name, "/etc/fmp/keepalived.conf"));
    let plan = lab.plan();
    let entrance_unit = |name: &str| format!("{name}/unit/fmp-entrance.service");
    for other_node in ["work-1", "work-2"] {
        assert!(comes_after(&plan, &entrance_unit("work-3"), &entrance_unit(other_node)), "{:?}", ids(&plan));
    }
    check_units_are_in_order(&plan);
}

/// In a larger cluster, the parts of the pod range have another size. A node that already has a part keeps that part,
/// and room for as many pods.
#[test]
fn nodes_keep_their_pod_range_while_a_cluster_grows() {
    let mut lab = Lab::settled(3, 2);
    lab.spec.network.node_prefix = 26;
    assert_eq!(ids(&lab.plan()), Vec::<&str>::new());
}
