//! Tests how nodes leave the cluster: the order of steps, the conditions that they wait for, and the notes about nodes that
//! stay.

mod owners;

use std::collections::BTreeSet;

use fmp_core::{
    observed::{Fact, Machine},
    resource::Holding,
    spec::{AppsAddress, AppsEntrance, ImageSource, Role},
};

use crate::{
    Action, Plan, Standing, StepId,
    action::{Evict, MemberBefore},
    fact::FactKey,
    lint::lint,
    render,
    safety::ETCD,
    testing::{CLUSTER, Lab, ids, node, step, url, waits},
};

/// The steps for a leaving node, by the last part of their names.
fn departure_steps<'a>(plan: &'a Plan, name: &str) -> Vec<&'a str> {
    let prefix = format!("{name}/retire/");
    plan.steps.iter().filter_map(|step| step.id.as_str().strip_prefix(&*prefix)).collect()
}

/// Makes a plan and checks that the linter finds no mistake in it.
#[track_caller]
fn linted_plan(lab: &Lab) -> Plan {
    let plan = lab.plan();
    assert_eq!(lint(&plan), []);
    plan
}

/// A cluster with three mains and three work nodes, of which `work-2` leaves.
fn lab_with_leaving_work_node() -> Lab {
    // Two work nodes remain. With fewer, the cluster would have fewer pods for DNS, which would change further objects.
    let mut lab = Lab::settled(3, 3);
    lab.retire("work-2");
    lab
}

/// A cluster with five mains, of which the given ones leave.
fn lab_with_leaving_mains(leaving: &[&str]) -> Lab {
    let mut lab = Lab::settled(5, 1);
    leaving.iter().for_each(|name| lab.retire(name));
    lab
}

/// Checks that the steps for a leaving node are exactly `links`, and that each one waits for the one before.
#[track_caller]
fn check_chain(plan: &Plan, name: &str, links: &[&str]) {
    // The snapshot of etcd before a change of members has its own tests.
    let plan = &crate::without_snapshot(plan);
    let (found, wanted): (BTreeSet<&str>, _) =
        (departure_steps(plan, name).into_iter().collect(), links.iter().copied().collect());
    assert_eq!(found, wanted);
    for pair in links.windows(2) {
        let after = &step(plan, &format!("{name}/retire/{}", pair[1])).after;
        assert_eq!(after.iter().map(StepId::as_str).collect::<Vec<_>>(), [format!("{name}/retire/{}", pair[0])]);
    }
}

/// Removes all certificates and shared keys from a host's ledger, as if the keys had been deleted.
fn lose_keys(lab: &mut Lab, name: &str) {
    let is_kept =
        |key: &str| !key.starts_with("certificate/") && (!key.starts_with("trust/") || key == "trust/cluster-id");
    lab.host(name).ledger.retain(|key, _| is_kept(key));
}

#[test]
fn a_work_node_is_cordoned_drained_stopped_and_deleted() {
    let plan = linted_plan(&lab_with_leaving_work_node());
    check_chain(&plan, "work-2", &["cordon", "drain", "stop", "delete", "keys"]);
    assert_eq!(plan.steps.len(), 5, "nobody else is touched: {:?}", ids(&plan));
    assert!(matches!(step(&plan, "work-2/retire/drain").action, Action::DrainNode { evict: Evict::Replaceable, .. }));
    let Action::StopUnits { units } = &step(&plan, "work-2/retire/stop").action else { panic!("it stops nothing") };
    assert!(units.iter().any(|unit| &**unit == "kubelet.service"), "{units:?}");
    let unit = &step(&plan, "work-2/retire/drain").unit;
    assert!(unit.is_some() && step(&plan, "work-2/retire/stop").unit == *unit, "{unit:?}");
    let rests_on = |key: &FactKey| plan.basis.facts.iter().any(|fact| fact.key == *key);
    assert!(rests_on(&FactKey::Host { node: node("work-2") }));
}

/// Evicted pods must not go to a node that is drained next.
#[test]
fn nodes_that_leave_together_are_all_cordoned_before_the_first_is_drained() {
    let mut lab = Lab::settled(3, 5);
    let leaving = ["work-2", "work-3", "work-4"];
    leaving.iter().for_each(|name| lab.retire(name));
    let plan = linted_plan(&lab);
    let cordons = leaving.map(|name| format!("{name}/retire/cordon"));
    for name in leaving {
        let drain = step(&plan, &format!("{name}/retire/drain"));
        assert_eq!(drain.after.iter().map(StepId::as_str).collect::<Vec<_>>(), cordons);
        let cordon = step(&plan, &format!("{name}/retire/cordon"));
        assert_eq!((&cordon.unit, cordon.disrupts.len()), (&None, 0), "it would wait for a drain's slot for ever");
    }
}

/// Other software may run a unit with the name of one of FMP's, for example the etcd of a database.
#[test]
fn foreign_units_on_a_leaving_node_are_not_stopped() {
    let mut lab = lab_with_leaving_work_node();
    let theirs = lab.host("main-1").units[ETCD].clone();
    lab.host("work-2").units.insert(ETCD.into(), theirs);
    let plan = linted_plan(&lab);
    let Action::StopUnits { units } = &step(&plan, "work-2/retire/stop").action else { panic!("it stops nothing") };
    assert!(units.iter().all(|unit| &**unit != ETCD), "{units:?}");
}

#[test]
fn all_pods_are_evicted_with_a_consent() {
    let mut lab = lab_with_leaving_work_node();
    lab.agree("evict work-2");
    let plan = linted_plan(&lab);
    assert!(matches!(step(&plan, "work-2/retire/drain").action, Action::DrainNode { evict: Evict::All, .. }));
    assert!(plan.consents.contains("evict work-2"));
}

#[test]
fn an_interrupted_departure_continues() {
    let mut lab = lab_with_leaving_work_node();
    lab.api().nodes.get_mut("work-2").unwrap().unschedulable = true;
    check_chain(&linted_plan(&lab), "work-2", &["drain", "stop", "delete", "keys"]);
    // The step that stops the units was interrupted: the kubelet is stopped and disabled, but the container runtime still
    // runs.
    lab.api().nodes.get_mut("work-2").unwrap().ready = false;
    "disabled".clone_into(&mut lab.unit("work-2", "kubelet.service").enabled);
    lab.stop("work-2", "kubelet.service", "inactive");
    check_chain(&linted_plan(&lab), "work-2", &["stop", "delete", "keys"]);
    for unit in lab.host("work-2").units.values_mut() {
        if let Fact::Known(unit) = unit {
            "inactive".clone_into(&mut unit.active);
            "disabled".clone_into(&mut unit.enabled);
        }
    }
    check_chain(&linted_plan(&lab), "work-2", &["delete", "keys"]);
    lab.api().nodes.remove("work-2");
    check_chain(&linted_plan(&lab), "work-2", &["keys"]);
    lose_keys(&mut lab, "work-2");
    assert_eq!(linted_plan(&lab).standing(), Standing::InSync);
}

#[test]
fn a_leaving_node_that_is_not_ready_gets_its_stopped_units_started_or_needs_a_consent() {
    let with_units = |state: &str| {
        let mut lab = lab_with_leaving_work_node();
        for unit in lab.host("work-2").units.values_mut() {
            if let Fact::Known(unit) = unit {
                state.clone_into(&mut unit.active);
            }
        }
        lab.api().nodes.get_mut("work-2").unwrap().ready = false;
        lab
    };
    let mut lab = with_units("inactive");
    check_chain(&linted_plan(&lab), "work-2", &["balancer", "containerd", "flanneld", "kubelet"]);
    let until = waits(&with_units("failed").plan(), "work-2").map(str::to_owned).unwrap();
    assert!(until.starts_with("its Node is Ready, so that its pods can go elsewhere"), "{until}");
    lab.agree("evict work-2");
    check_chain(&linted_plan(&lab), "work-2", &["stop", "delete", "keys"]);
}

#[test]
fn mains_leave_one_at_a_time_together_with_their_etcd_members() {
    let lab = lab_with_leaving_mains(&["main-4", "main-5"]);
    let plan = linted_plan(&lab);
    check_chain(&plan, "main-4", &["cordon", "drain", "stop", "member", "etcd", "delete", "keys"]);
    assert_eq!(waits(&plan, "main-5"), Some("etcd's change of main-4 is over"));
    assert!(departure_steps(&plan, "main-5").is_empty());
    let stopped = |name: &str| match &step(&plan, name).action {
        Action::StopUnits { units } => units.iter().map(|unit| &**unit).collect::<Vec<_>>(),
        other => panic!("{other:?}"),
    };
    assert_eq!(stopped("main-4/retire/etcd"), [ETCD], "it is no voter any more when it stops");
    let member = &step(&plan, "main-4/retire/member").action;
    assert!(matches!(member, Action::RemoveEtcdMember { before: MemberBefore::Answering, .. }), "{member:?}");
    let first = stopped("main-4/retire/stop");
    assert!(first.contains(&"kube-apiserver.service") && !first.contains(&ETCD), "{first:?}");
    for name in ["main-4/retire/stop", "main-4/retire/etcd"] {
        assert_eq!(step(&plan, name).unit, step(&plan, "main-4/retire/member").unit);
    }
}

#[test]
fn an_interrupted_departure_of_a_main_stops_its_removed_member() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    for (name, fact) in &mut lab.host("main-5").units {
        if let Fact::Known(unit) = fact
            && name != ETCD
        {
            "inactive".clone_into(&mut unit.active);
            "disabled".clone_into(&mut unit.enabled);
        }
    }
    let object = lab.api().nodes.get_mut("main-5").unwrap();
    (object.ready, object.unschedulable) = (false, true);
    check_chain(&linted_plan(&lab), "main-5", &["member", "etcd", "delete", "keys"]);
    lab.etcd().remove(&url(5));
    "activating".clone_into(&mut lab.unit("main-5", ETCD).active);
    check_chain(&linted_plan(&lab), "main-5", &["stop", "delete", "keys"]);
}

#[test]
fn a_silent_etcd_member_is_stopped_before_its_removal() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.member(5).healthy = Fact::Known(false);
    let plan = linted_plan(&lab);
    check_chain(&plan, "main-5", &["cordon", "drain", "stop", "member", "delete", "keys"]);
    let Action::StopUnits { units } = &step(&plan, "main-5/retire/stop").action else { panic!("it stops nothing") };
    assert!(units.iter().any(|unit| &**unit == ETCD));
    let member = &step(&plan, "main-5/retire/member").action;
    assert!(matches!(member, Action::RemoveEtcdMember { before: MemberBefore::Silent, .. }), "{member:?}");
}

#[test]
fn a_main_does_not_leave_if_the_remaining_members_have_no_quorum() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.member(1).healthy = Fact::Known(false);
    lab.member(2).healthy = Fact::Known(false);
    let plan = lab.plan();
    assert!(departure_steps(&plan, "main-5").is_empty());
    assert!(waits(&plan, "main-5").unwrap().contains("voters are healthy without main-5"), "{:?}", plan.waiting);
}

#[test]
fn a_healthy_main_leaves_only_after_its_replacement_has_a_vote() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.etcd().remove(&url(4));
    lab.clear("main-4");
    assert_eq!(waits(&lab.plan(), "main-5"), Some("main-4 has its vote"));
}

#[test]
fn a_leaving_main_that_is_off_is_switched_on_unless_it_is_destroyed() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.silence("main-5");
    lab.member(5).healthy = Fact::Known(false);
    lab.api().nodes.get_mut("main-5").unwrap().ready = false;
    lab.seen.machines = Fact::Known([(node("main-5"), Machine { running: false, kind: None })].into());
    assert_eq!(departure_steps(&linted_plan(&lab), "main-5"), ["on"]);
    lab.agree("destroyed main-5");
    check_chain(&linted_plan(&lab), "main-5", &["member", "delete"]);
}

#[test]
fn a_dead_main_leaves_before_its_replacement_joins() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.agree("destroyed main-5");
    lab.seen.hosts.remove(&node("main-5"));
    lab.member(5).healthy = Fact::Known(false);
    lab.api().nodes.get_mut("main-5").unwrap().ready = false;
    lab.etcd().remove(&url(4));
    lab.clear("main-4");
    let plan = linted_plan(&lab);
    check_chain(&plan, "main-5", &["member", "delete"]);
    let until = "main-5, which leaves and is dead, is taken out of etcd before main-4 joins";
    assert_eq!(waits(&plan, "main-4/etcd-member"), Some(until));
    assert!(plan.consents.contains("destroyed main-5"));
}

#[test]
fn a_stopped_member_of_a_leaving_main_is_started_if_etcd_has_no_quorum() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.stop("main-5", ETCD, "inactive");
    lab.seen.etcd = Fact::Unknown("etcdserver: no leader".into());
    let plan = linted_plan(&lab);
    check_chain(&plan, "main-5", &["vote"]);
    assert_eq!(step(&plan, "main-5/retire/vote").action, Action::StartUnit { unit: ETCD.into() });
    lab.host("main-5").etcd_data = false;
    assert!(departure_steps(&lab.plan(), "main-5").is_empty());
}

#[test]
fn no_new_etcd_is_created_while_a_leaving_main_may_have_data() {
    let mut lab = Lab::bare(3, 0);
    let other = Lab::settled(5, 0);
    lab.spec.retired.insert(node("main-5"), other.spec.nodes[&node("main-5")].clone());
    lab.seen.hosts.insert(node("main-5"), other.seen.hosts[&node("main-5")].clone());
    let plan = lab.plan();
    assert_eq!((plan.steps.len(), plan.waiting.len()), (0, 1));
    assert!(waits(&plan, "main-5").unwrap().starts_with("a main under [nodes] answers and holds the cluster"));
    // The start of a new cluster was interrupted earlier.
    lab.host("main-1").cluster_id = Fact::Known(CLUSTER.into());
    let until = waits(&lab.plan(), "main-1/etcd-member").map(str::to_owned);
    assert!(until.unwrap().starts_with("etcd has a quorum: main-5 was a voter once"));
    lab.silence("main-5");
    assert_eq!(waits(&lab.plan(), "main-1/etcd-member"), Some("main-5 says whether it holds etcd's data: no route"));
    lab.agree("destroyed main-5");
    assert_eq!(waits(&lab.plan(), "main-1/etcd-member"), None);
}

#[test]
fn a_silent_node_is_not_deleted_without_a_consent() {
    let mut lab = lab_with_leaving_work_node();
    lab.silence("work-2");
    let plan = lab.plan();
    assert_eq!(plan.standing(), Standing::Blocked);
    let until = waits(&plan, "work-2").unwrap();
    assert!(until.starts_with("it answers, so that what runs there can be stopped: no route"), "{until}");
    assert!(until.ends_with("`consent = [\"destroyed work-2\"]`"), "{until}");
}

#[test]
fn a_consent_does_not_count_if_the_destroyed_machine_still_answers() {
    let mut lab = lab_with_leaving_work_node();
    lab.agree("destroyed work-2");
    check_chain(&linted_plan(&lab), "work-2", &["cordon", "drain", "stop", "delete", "keys"]);
    lab.silence("work-2");
    assert_eq!(waits(&lab.plan(), "work-2"), Some("its machine is really gone: its Node is Ready"));
    lab.api().nodes.get_mut("work-2").unwrap().ready = false;
    check_chain(&linted_plan(&lab), "work-2", &["delete"]);
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.agree("destroyed main-5");
    lab.silence("main-5");
    assert_eq!(waits(&lab.plan(), "main-5"), Some("its machine is really gone: its member of etcd answers"));
}

#[test]
fn the_node_of_a_machine_that_is_off_or_wiped_is_deleted() {
    for wiped in [true, false] {
        let mut lab = lab_with_leaving_work_node();
        lab.api().nodes.get_mut("work-2").unwrap().ready = false;
        if wiped {
            lab.clear("work-2");
        } else {
            lab.silence("work-2");
            let off = Machine { running: false, kind: None };
            lab.seen.machines = Fact::Known([(node("work-2"), off)].into());
        }
        let plan = lab.plan();
        check_chain(&plan, "work-2", &["delete"]);
    }
}

#[test]
fn a_machine_of_another_cluster_at_the_same_address_is_not_changed() {
    let mut lab = lab_with_leaving_work_node();
    lab.host("work-2").cluster_id = Fact::Known("fedcba9876543210".into());
    let plan = lab.plan();
    assert!(departure_steps(&plan, "work-2").is_empty());
    assert!(waits(&plan, "work-2").unwrap().starts_with("the machine at 198.18.1.3 is its own"), "{:?}", plan.waiting);
}

#[test]
fn a_machine_with_another_address_or_id_is_not_changed() {
    let mut lab = lab_with_leaving_work_node();
    lab.host("work-2").facts.addresses = [[198, 18, 0, 11].into()].into();
    let plan = lab.plan();
    assert!(departure_steps(&plan, "work-2").is_empty());
    assert!(waits(&plan, "work-2").unwrap().starts_with("its [retired.work-2.ssh] leads to it"));
    lab.host("work-2").facts.machine_id = "another".into();
    lab.host("work-2").pinned_machine_id = Fact::Known("the one".into());
    assert!(waits(&lab.plan(), "work-2").unwrap().starts_with("the machine at 198.18.1.3 is its own"));
}

#[test]
fn a_machine_that_has_left_may_join_another_cluster() {
    let mut lab = lab_with_leaving_work_node();
    lab.host("work-2").cluster_id = Fact::Known("fedcba9876543210".into());
    lab.api().nodes.remove("work-2");
    assert_eq!(lab.plan().standing(), Standing::InSync);
}

#[test]
fn a_plan_is_stale_if_a_machine_that_was_off_runs_again() {
    let mut lab = lab_with_leaving_work_node();
    lab.api().nodes.get_mut("work-2").unwrap().ready = false;
    let there = lab.seen.hosts[&node("work-2")].clone();
    lab.silence("work-2");
    lab.seen.machines = Fact::Known([(node("work-2"), Machine { running: false, kind: None })].into());
    let plan = lab.plan();
    check_chain(&plan, "work-2", &["delete"]);
    lab.seen.hosts.insert(node("work-2"), there);
    lab.seen.machines = Fact::Known([(node("work-2"), Machine { running: true, kind: None })].into());
    let changed: Vec<String> = crate::changed(&plan, &lab.seen).iter().map(|it| it.fact.to_string()).collect();
    assert_eq!(changed, ["work-2: machine", "work-2: identity"]);
}

#[test]
fn the_member_of_a_leaving_main_is_removed_even_if_its_table_has_the_wrong_role() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.spec.retired.get_mut(&node("main-5")).unwrap().role = Role::Work;
    check_chain(&linted_plan(&lab), "main-5", &["cordon", "drain", "stop", "member", "etcd", "delete", "keys"]);
    lab.member(1).healthy = Fact::Known(false);
    lab.member(2).healthy = Fact::Known(false);
    assert!(departure_steps(&lab.plan(), "main-5").is_empty());
}

#[test]
fn a_main_does_not_leave_during_another_change_of_etcd_members() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.wipe(4);
    let plan = linted_plan(&lab);
    assert_eq!(waits(&plan, "main-5"), Some("etcd's change of main-4 is over"));
    assert!(ids(&plan).contains(&"main-4/etcd-member/remove"));
}

#[test]
fn a_unit_with_unknown_state_blocks_the_departure_of_its_node() {
    let mut lab = lab_with_leaving_work_node();
    lab.host("work-2").units.insert("kubelet.service".into(), Fact::Unknown("no answer".into()));
    assert_eq!(waits(&lab.plan(), "work-2"), Some("work-2 says whether kubelet.service runs: no answer"));
}

#[test]
fn a_node_that_is_not_ready_blocks_the_departure_of_another_node() {
    let mut lab = lab_with_leaving_work_node();
    lab.api().nodes.get_mut("work-1").unwrap().ready = false;
    assert!(waits(&lab.plan(), "work-2").unwrap().starts_with("at most 1 node is away at once"));
}

/// A cluster whose work nodes shared an address. `cluster.toml` no longer contains this entrance.
fn lab_without_former_entrance() -> Lab {
    let shared =
        AppsAddress { address: [198, 18, 0, 20].into(), ports: [80].into(), router_id: 20, services: Vec::new() };
    let mut lab = Lab::settled_as(3, 2, |spec| spec.apps_entrance = AppsEntrance::Keepalived(shared.clone()));
    assert_eq!(lab.plan().standing(), Standing::InSync);
    lab.spec.apps_entrance = AppsEntrance::None;
    lab.agree("change entrance.apps");
    lab
}

const ENTRANCE: &str = "fmp-entrance.service";

#[test]
fn a_unit_that_is_no_longer_wanted_is_stopped() {
    let mut lab = lab_without_former_entrance();
    let plan = linted_plan(&lab);
    assert_eq!(ids(&plan), ["work-1/unit/fmp-entrance.service", "work-2/unit/fmp-entrance.service"]);
    assert!(matches!(&plan.steps[0].action, Action::StopUnits { units } if units == &[ENTRANCE.into()]));
    assert_eq!(plan.basis.facts.len(), 2);
    for node in ["work-1", "work-2"] {
        lab.stop(node, ENTRANCE, "inactive");
        "disabled".clone_into(&mut lab.unit(node, ENTRANCE).enabled);
    }
    assert_eq!(lab.plan().standing(), Standing::InSync);
}

#[test]
fn foreign_units_and_units_with_unknown_state_are_not_stopped() {
    let mut lab = lab_without_former_entrance();
    lab.host("work-1").ledger.remove("unit/fmp-entrance.service");
    lab.host("work-2").units.insert(ENTRANCE.into(), Fact::Unknown("no answer".into()));
    let plan = lab.plan();
    assert!(plan.steps.is_empty(), "{:#?}", plan.steps);
    let until = "work-2 says whether fmp-entrance.service runs: no answer";
    assert_eq!(waits(&plan, "work-2/unit/fmp-entrance.service"), Some(until));
}

/// A cluster whose nodes pulled images from an image storage. `cluster.toml` no longer contains this storage.
fn lab_without_former_storage() -> Lab {
    let mut lab = Lab::pulling(1, 1);
    assert_eq!(lab.plan().standing(), Standing::InSync);
    lab.spec.images = ImageSource::Bundle;
    lab.spec.nodes.remove("images-1");
    lab
}

const HOSTS: &str = "/etc/containerd/certs.d/registry.k8s.io/hosts.toml";

#[test]
fn the_files_of_an_unused_registry_are_removed() {
    let mut lab = lab_without_former_storage();
    let plan = linted_plan(&lab);
    assert_eq!(ids(&plan), ["main-1/registries", "work-1/registries"]);
    let Action::WriteFiles { files, remove } = &plan.steps[0].action else { panic!() };
    assert!(files.is_empty() && remove.iter().any(|file| &*file.path == HOSTS), "{remove:?}");
    let told = render::text(&plan);
    assert!(told.contains(&format!("- file{HOSTS}\n")), "{told}");
    for node in ["main-1", "work-1"] {
        let paths: Vec<String> = remove.iter().map(|file| file.path.to_string()).collect();
        paths.into_iter().for_each(|path| _ = lab.host(node).files.insert(path, Fact::Absent));
    }
    assert_eq!(lab.plan().standing(), Standing::InSync);
}

#[test]
fn registry_files_of_a_leaving_node_are_removed_after_its_node_object() {
    let mut lab = Lab::pulling(3, 3);
    lab.retire("work-2");
    let plan = linted_plan(&lab);
    assert_eq!(departure_steps(&plan, "work-2"), ["cordon", "delete", "drain", "keys", "registries", "stop"]);
    let last = step(&plan, "work-2/retire/registries");
    assert_eq!(last.after, [StepId::new("work-2/retire/delete".to_owned())]);
    assert!(plan.basis.facts.iter().any(|fact| format!("{fact:?}").contains(HOSTS)), "{:#?}", plan.basis.facts);
}

#[test]
fn foreign_registry_files_are_kept_and_unreadable_ones_wait() {
    let mut lab = lab_without_former_storage();
    lab.host("main-1").ledger.retain(|key, _| !key.contains("certs.d"));
    lab.host("work-1").files.insert(HOSTS.to_owned(), Fact::Unknown("auth.json can't be read".into()));
    let plan = lab.plan();
    assert!(!ids(&plan).contains(&"main-1/registries"), "{:?}", ids(&plan));
    let until = format!("work-1 says what {HOSTS} is: auth.json can't be read");
    assert_eq!(waits(&plan, &format!("work-1/file{HOSTS}")), Some(until.as_str()));
}

/// A cluster where three work nodes share an address, and each knows the addresses of the others. `change` is then made to the
/// cluster.
fn lab_with_shared_address(change: impl FnOnce(&mut Lab)) -> Lab {
    let shared =
        AppsAddress { address: [198, 18, 0, 20].into(), ports: [].into(), router_id: 20, services: Vec::new() };
    let mut lab = Lab::settled_as(3, 3, |spec| spec.apps_entrance = AppsEntrance::Keepalived(shared));
    let config = "/etc/fmp/keepalived.conf";
    let addresses: Vec<String> = lab.spec.of_role(Role::Work).map(|(_, node)| node.address.to_string()).collect();
    for name in ["work-1", "work-2", "work-3"] {
        let Some(Fact::Known(seen)) = lab.host(name).files.get_mut(config) else { panic!() };
        seen.text = Some(format!("unicast_peer {{\n{}\n}}\n", addresses.join("\n")));
    }
    let address = lab.spec.nodes["work-2"].address;
    lab.api().nodes.get_mut("work-2").unwrap().address = Some(address);
    change(&mut lab);
    lab
}

/// Returns whether the plan reloads the entrance's unit on any node, so that the unit reads a changed list of nodes.
fn reloads_entrance(plan: &Plan) -> bool {
    plan.steps.iter().any(|step| matches!(&step.action, Action::ReloadUnit { unit } if **unit == *ENTRANCE))
}

#[test]
fn nodes_that_share_an_address_keep_a_peer_until_it_has_left() {
    assert!(
        !reloads_entrance(&lab_with_shared_address(|lab| lab.retire("work-2")).plan()),
        "it may hold it until it is stopped"
    );
    let forgotten = lab_with_shared_address(|lab| _ = lab.spec.nodes.remove("work-2")).plan();
    assert!(!reloads_entrance(&forgotten));
    let until = waits(&forgotten, "work-1/file/etc/fmp/keepalived.conf").unwrap();
    assert!(until.starts_with("work-2 has left the cluster by way of [retired.work-2]"), "{until}");
}

#[test]
fn nodes_whose_tables_were_deleted_are_kept_and_noted() {
    let mut lab = Lab::settled(5, 2);
    lab.spec.nodes.remove("work-2");
    lab.spec.nodes.remove("main-5");
    let plan = lab.plan();
    assert!(!ids(&plan).iter().any(|id| id.starts_with("work-2") || id.starts_with("main-5")));
    let told: Vec<&str> = plan.notes.iter().map(|note| note.about.as_str()).collect();
    assert_eq!(told, ["Node main-5", "Node work-2", "etcd member https://198.18.0.15:2380"]);
    assert!(plan.notes[1].what.contains("[retired.work-2]"), "{}", plan.notes[1].what);
    assert_eq!(Lab::settled(3, 1).plan().notes, []);
}

/// The shared values that the plan deletes from `main-5`, which leaves.
#[track_caller]
fn shared_keys(lab: &Lab) -> Vec<Holding> {
    match &step(&linted_plan(lab), "main-5/retire/keys").action {
        Action::DeleteKeys { certificates, shared } if !certificates.is_empty() => shared.clone(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn shared_keys_are_deleted_only_if_every_remaining_main_has_them() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    assert_eq!(shared_keys(&lab), Holding::ALL[1..], "the cluster's id says whose host it is");
    lab.host("main-1").secrets.insert("/etc/kubernetes/encryption.yaml".to_owned(), Fact::Absent);
    let shared = shared_keys(&lab);
    assert!(shared.len() == 4 && !shared.contains(&Holding::EncryptionConfig), "{shared:?}");
}

#[test]
fn an_etcd_member_without_keys_is_not_started_again() {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.stop("main-5", ETCD, "inactive");
    lab.seen.etcd = Fact::Unknown("etcdserver: no leader".into());
    lose_keys(&mut lab, "main-5");
    assert!(departure_steps(&lab.plan(), "main-5").is_empty());
}

#[test]
fn keys_that_can_not_be_deleted_cause_a_note() {
    let told = |lab: &Lab| lab.plan().notes.first().map(|note| note.what.clone()).unwrap_or_default();
    let mut lab = lab_with_leaving_work_node();
    assert_eq!(told(&lab), "");
    lab.agree("adopt work-2");
    lab.host("work-2").strangers.insert("k3s".to_owned(), "/etc/rancher/k3s".to_owned());
    assert!(told(&lab).starts_with("k3s uses it now (/etc/rancher/k3s), so keys"), "{}", told(&lab));
    assert!(!departure_steps(&lab.plan(), "work-2").contains(&"keys"));
    lab.silence("work-2");
    assert_eq!(told(&lab), "", "the departure waits for it");
    lab.api().nodes.remove("work-2");
    assert!(told(&lab).starts_with("it does not answer, so keys of the cluster may be left on its disks"));
    assert_eq!(lab.plan().standing(), Standing::InSync);
}
