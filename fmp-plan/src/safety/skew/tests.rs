//! Tests which upgrades are planned, in which order, and which steps wait.

use fmp_core::{
    observed::Fact,
    resource::{CORDONED, OS_LABEL},
};

use super::*;
use crate::{
    Plan,
    testing::{Lab, comes_after, ids, step, waits},
};

/// A cluster that runs the version `from`, while `cluster.toml` wants the version `to`.
fn upgrade(from: &str, to: &str) -> Lab {
    let mut lab = Lab::settled_at(from, 3, 2);
    lab.want(to);
    lab
}

/// Makes the running process of `program` on the host `name` have another version.
fn set_running_version(lab: &mut Lab, name: &str, program: &str, version: &str) {
    let stamp = lab.unit(name, &format!("{program}.service")).stamp.as_mut().unwrap();
    let path = stamp.0.keys().find(|path| path.ends_with(&format!("/{program}"))).cloned().unwrap();
    let value = stamp.0.remove(&path).unwrap();
    stamp.0.insert(format!("{STORE}/{version}-0/{program}"), value);
}

fn has_step(plan: &Plan, id: &str) -> bool {
    ids(plan).contains(&id)
}

const MAINS: [&str; 3] = ["main-1", "main-2", "main-3"];
const ALL_NODES: [&str; 5] = ["main-1", "main-2", "main-3", "work-1", "work-2"];

#[test]
fn an_upgrade_by_one_minor_goes_from_apiservers_to_controllers_and_kubelets() {
    let plan = upgrade("1.28.15", "1.29.15").plan();
    assert_eq!(plan.waiting, []);
    for main in MAINS {
        for controller in ["kube-controller-manager", "kube-scheduler"] {
            let later = format!("{main}/unit/{controller}.service");
            assert!(comes_after(&plan, &later, &format!("{main}/unit/kube-apiserver.service")), "{later}");
        }
        for name in ALL_NODES {
            for part in ["kubelet", "kube-proxy"] {
                let later = format!("{name}/unit/{part}.service");
                assert!(comes_after(&plan, &later, &format!("{main}/unit/kube-apiserver.service")), "{later}");
            }
        }
    }
}

#[test]
fn an_upgrade_does_not_begin_while_etcd_has_an_alarm_or_lacks_a_voter() {
    let until = |lab: &Lab| {
        let plan = lab.plan();
        let restarts = ids(&plan).iter().filter(|id| id.contains("/unit/kube")).count();
        assert_eq!(restarts, 0, "{:#?}", ids(&plan));
        waits(&plan, "main-1/unit/kube-apiserver.service").unwrap().to_owned()
    };
    let mut lab = upgrade("1.28.15", "1.29.15");
    assert!(begins_minor_upgrade(&lab.spec, &lab.seen));
    lab.member(2).alarms.insert("NOSPACE".into());
    assert!(until(&lab).starts_with("etcd's alarm NOSPACE is over"));
    lab.member(2).alarms.clear();
    lab.member(3).healthy = Fact::Known(false);
    assert!(until(&lab).starts_with("etcd's member on main-3 answers"));
    // An upgrade that has begun continues.
    set_running_version(&mut lab, "main-1", "kube-apiserver", "1.29.15");
    assert!(!begins_minor_upgrade(&lab.spec, &lab.seen));
    assert!(has_step(&lab.plan(), "main-2/unit/kube-apiserver.service"));
}

#[test]
fn a_kubelets_file_is_written_with_its_restart_on_mains_too() {
    let plan = upgrade("1.28.15", "1.29.15").plan();
    for main in MAINS {
        let files = step(&plan, &format!("{main}/node-files"));
        let crate::Action::WriteFiles { files: written, .. } = &files.action else { panic!("{files:?}") };
        let paths: Vec<&str> = written.iter().map(|file| &*file.path).collect();
        assert!(paths.contains(&"/etc/systemd/system/kubelet.service"), "{paths:?}");
        assert!(paths.contains(&"/etc/systemd/system/kube-proxy.service"), "{paths:?}");
        assert_eq!(files.unit, step(&plan, &format!("{main}/unit/kubelet.service")).unit);
        assert!(comes_after(&plan, &format!("{main}/unit/kubelet.service"), files.id.as_str()));
    }
    assert!(!has_step(&plan, "work-1/node-files") && has_step(&plan, "work-1/files"));
}

#[test]
fn pods_leave_before_a_kubelet_of_another_minor_starts_and_come_again_afterwards() {
    let plan = upgrade("1.28.15", "1.29.15").plan();
    assert_eq!(crate::lint::lint(&plan), []);
    for name in ALL_NODES {
        let kubelet = format!("{name}/unit/kubelet.service");
        let part = |part: &str| format!("{kubelet}/{part}");
        for pair in [part("cordon"), part("drain"), kubelet.clone(), part("uncordon")].windows(2) {
            assert!(comes_after(&plan, &pair[1], &pair[0]), "{pair:?}");
            assert_eq!(step(&plan, &pair[1]).unit, step(&plan, &kubelet).unit);
        }
    }
    // FMP writes the new kubelet's files only after all pods have left. Otherwise a power cut could start the new
    // kubelet beside old pods.
    assert!(comes_after(&plan, "work-1/files", "work-1/unit/kubelet.service/drain"));
    assert!(comes_after(&plan, "main-1/node-files", "main-1/unit/kubelet.service/drain"));
    assert!(comes_after(&plan, "work-1/unit/kubelet.service/cordon", "main-3/unit/kube-apiserver.service"));
    let patch = upgrade("1.29.14", "1.29.15").plan();
    assert!(has_step(&patch, "work-1/unit/kubelet.service") && !has_step(&patch, "work-1/unit/kubelet.service/drain"));
}

/// A run was killed after it created the Node again, and then `cluster.toml` got another version. The kubelet restarts last, but the
/// other programs get their files only after the drain.
#[test]
fn a_kubelet_that_has_not_registered_can_be_upgraded() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    lab.api().nodes.get_mut("work-1").unwrap().labels.insert(OS_LABEL.to_owned(), String::new());
    let plan = lab.plan();
    assert_eq!(crate::lint::lint(&plan), []);
    let kubelet = "work-1/unit/kubelet.service";
    assert!(comes_after(&plan, "work-1/unit/kube-proxy.service", "work-1/unit/kubelet.service/drain"));
    assert!(comes_after(&plan, kubelet, "work-1/unit/kube-proxy.service"));
}

#[test]
fn a_kubelet_waits_for_an_api_that_lets_its_pods_leave() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    lab.agree("outage work-1");
    lab.seen.api = Fact::Unknown("timeout".into());
    let plan = lab.plan();
    assert!(!ids(&plan).iter().any(|id| id.contains("unit/kubelet.service")));
    assert_eq!(
        waits(&plan, "work-1/unit/kubelet.service"),
        Some("the API answers, so that its pods can leave: timeout")
    );
}

#[test]
fn the_basis_of_an_upgrade_has_the_version_of_each_apiserver() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    for main in MAINS {
        set_running_version(&mut lab, main, "kube-apiserver", "1.29.15");
    }
    let plan = lab.plan();
    set_running_version(&mut lab, "main-2", "kube-apiserver", "1.28.15");
    let changed: Vec<String> = crate::changed(&plan, &lab.seen).iter().map(|it| it.fact.to_string()).collect();
    assert_eq!(changed, ["main-2: unit kube-apiserver.service"]);
}

#[test]
fn a_node_that_fmp_cordoned_is_uncordoned() {
    let mut lab = Lab::settled(3, 1);
    let seen = lab.api().nodes.get_mut("work-1").unwrap();
    seen.unschedulable = true;
    assert_eq!(ids(&lab.plan()), Vec::<&str>::new(), "a person's cordon stays");
    lab.api().nodes.get_mut("work-1").unwrap().labels.insert(CORDONED.to_owned(), "true".to_owned());
    let plan = lab.plan();
    assert_eq!(ids(&plan), ["work-1/node-object/uncordon"]);
    assert_eq!((crate::lint::lint(&plan), &step(&plan, "work-1/node-object/uncordon").unit), (Vec::new(), &None));
    let mut lab = upgrade("1.28.15", "1.29.15");
    lab.api().nodes.get_mut("work-1").unwrap().labels.insert(CORDONED.to_owned(), "true".to_owned());
    let plan = lab.plan();
    assert!(!has_step(&plan, "work-1/node-object/uncordon") && has_step(&plan, "work-1/unit/kubelet.service/uncordon"));
}

#[test]
fn a_patch_version_may_change_in_either_direction() {
    let mut lab = upgrade("1.29.14", "1.29.15");
    lab.silence("main-3");
    let plan = lab.plan();
    assert!(has_step(&plan, "main-1/unit/kube-apiserver.service") && has_step(&plan, "work-1/unit/kubelet.service"));
    let back = upgrade("1.29.15", "1.29.14").plan();
    assert!(has_step(&back, "main-1/unit/kube-apiserver.service"), "a patch that broke something may be left again");
}

#[track_caller]
fn check_refused(lab: &Lab, until: &str) {
    let plan = lab.plan();
    assert_eq!((ids(&plan), plan.changes.len()), (Vec::new(), 0));
    let reasons: Vec<&str> = plan.waiting.iter().map(|waiting| waiting.until.as_str()).collect();
    assert_eq!(reasons, [until]);
}

#[test]
fn an_upgrade_by_two_minor_versions_is_refused() {
    check_refused(
        &upgrade("1.27.16", "1.29.15"),
        "cluster.toml says 1.28 first: kube-apiserver on main-1 is 1.27.16, and no minor version may be skipped",
    );
}

#[test]
fn a_downgrade_by_a_minor_version_is_refused() {
    check_refused(
        &upgrade("1.29.15", "1.28.15"),
        "cluster.toml says 1.29 or newer: kube-apiserver on main-1 is 1.29.15, and a minor version is never gone back",
    );
}

#[test]
fn a_cluster_that_is_off_can_not_skip_a_minor_version() {
    let mut lab = upgrade("1.27.16", "1.29.15");
    for main in MAINS {
        lab.stop(main, "kube-apiserver.service", "inactive");
        match lab.host(main).files.get_mut("/etc/systemd/system/kube-apiserver.service") {
            Some(Fact::Known(file)) => {
                file.text = Some(format!("[Service]\nExecStart={STORE}/1.27.16-aa/kube-apiserver \\\n  --x\n"));
            }
            other => panic!("{other:?}"),
        }
    }
    lab.seen.api = Fact::Unknown("off".into());
    let plan = lab.plan();
    assert!(plan.waiting[0].until.starts_with("cluster.toml says 1.28 first"), "{:?}", plan.waiting);
}

#[test]
fn a_silent_main_delays_kubelets_but_no_apiserver() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    lab.silence("main-3");
    let plan = lab.plan();
    // The apiserver of main-3 is at least 1.28, like the newest kubelet, and 1.28 may run beside 1.29.
    assert!(has_step(&plan, "main-1/unit/kube-apiserver.service"));
    let until = "kube-apiserver on main-3 is 1.29 or newer, now 1.28.15";
    assert_eq!(waits(&plan, "work-1/unit/kubelet.service"), Some(until));
    assert_eq!(waits(&plan, "work-1/file/etc/systemd/system/kubelet.service"), Some(until), "nor is its file written");
}

#[test]
fn a_kubelet_three_minor_versions_behind_delays_apiservers() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    set_running_version(&mut lab, "work-2", "kubelet", "1.25.16");
    let plan = lab.plan();
    assert_eq!(
        waits(&plan, "main-1/unit/kube-apiserver.service"),
        Some("kubelet on work-2 is 1.26 or newer, now 1.25.16")
    );
    assert!(!has_step(&plan, "work-2/unit/kubelet.service"), "it waits for the apiservers");
}

#[test]
fn the_version_of_a_kubelet_on_a_silent_host_comes_from_its_node() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    lab.silence("work-2");
    assert!(has_step(&lab.plan(), "main-1/unit/kube-apiserver.service"));
    lab.api().nodes.get_mut("work-2").unwrap().kubelet_version = "v1.25.16".into();
    let until = "kubelet on work-2 is 1.26 or newer, now 1.25.16";
    assert_eq!(waits(&lab.plan(), "main-1/unit/kube-apiserver.service"), Some(until));
    lab.api().nodes.remove("work-2");
    let until = "work-2 says which version its kubelet is: no route";
    assert_eq!(waits(&lab.plan(), "main-1/unit/kube-apiserver.service"), Some(until));
}

#[test]
fn a_node_outside_cluster_toml_counts_as_a_kubelet_but_never_refuses_a_version() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    let mut other = lab.api().nodes["work-1"].clone();
    other.kubelet_version = "v1.31.0+k3s1".into();
    lab.api().nodes.insert("other".into(), other.clone());
    assert!(has_step(&lab.plan(), "main-1/unit/kube-apiserver.service"));
    other.kubelet_version = "v1.25.0-x".into();
    lab.api().nodes.insert("other".into(), other);
    let until = "kubelet on other is 1.26 or newer, now 1.25.0";
    assert_eq!(waits(&lab.plan(), "main-1/unit/kube-apiserver.service"), Some(until));
}

#[test]
fn an_older_apiserver_is_upgraded_first() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    set_running_version(&mut lab, "main-2", "kube-apiserver", "1.27.16");
    check_refused(
        &lab,
        "cluster.toml says 1.28 first: kube-apiserver on main-2 is 1.27.16, and no minor version may be skipped",
    );
}

#[test]
fn controllers_are_one_minor_behind_their_apiserver_at_most() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    set_running_version(&mut lab, "main-2", "kube-scheduler", "1.27.16");
    check_refused(
        &lab,
        "cluster.toml says 1.28 first: kube-scheduler on main-2 is 1.27.16, and no minor version may be skipped",
    );
    // Once another apiserver runs 1.29, the cluster can't go back to 1.28 first.
    set_running_version(&mut lab, "main-3", "kube-apiserver", "1.29.15");
    let plan = lab.plan();
    let until = "kube-scheduler on main-2 is 1.28 or newer, now 1.27.16";
    assert_eq!(waits(&plan, "main-2/unit/kube-apiserver.service"), Some(until));
    assert!(has_step(&plan, "main-1/unit/kube-apiserver.service"));
}

/// An upgrade was interrupted: the apiserver of main-2 still runs 1.28, and its scheduler is down and would start in 1.29.
fn lab_with_older_apiserver() -> Lab {
    let mut lab = Lab::settled(3, 2);
    set_running_version(&mut lab, "main-2", "kube-apiserver", "1.28.15");
    lab.stop("main-2", "kube-scheduler.service", "inactive");
    lab
}

#[test]
fn a_stopped_controller_starts_after_the_upgrade_of_its_older_apiserver() {
    let plan = lab_with_older_apiserver().plan();
    assert!(comes_after(&plan, "main-2/unit/kube-scheduler.service", "main-2/unit/kube-apiserver.service"));
}

/// Makes the API unknown, so the safety rules can permit no restart. Every etcd has a new configuration and waits for its
/// restart.
fn silence_api(lab: &mut Lab) {
    lab.seen.api = Fact::Unknown("no apiserver answers".into());
    MAINS.into_iter().for_each(|main| lab.outdate(main, "etcd.service"));
}

#[test]
fn a_stopped_controller_waits_while_its_older_apiserver_may_not_restart() {
    let mut lab = lab_with_older_apiserver();
    silence_api(&mut lab);
    let until = "kube-apiserver on main-2 is 1.29 or newer, now 1.28.15";
    assert_eq!(waits(&lab.plan(), "main-2/unit/kube-scheduler.service"), Some(until));
}

#[test]
fn the_unit_file_of_a_stopped_controller_waits_with_the_controller() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    lab.stop("main-2", "kube-scheduler.service", "inactive");
    silence_api(&mut lab);
    let plan = lab.plan();
    let file = "/etc/systemd/system/kube-scheduler.service";
    let written = plan.steps.iter().any(|step| match &step.action {
        crate::Action::WriteFiles { files, .. } => files.iter().any(|write| &*write.path == file),
        _ => false,
    });
    assert!(!written && waits(&plan, &format!("main-2/file{file}")).is_some(), "{:#?}", plan.steps);
}

#[test]
fn a_stopped_kubelet_waits_for_older_apiservers_that_wait_for_etcd() {
    let mut lab = Lab::settled(3, 2);
    for main in MAINS {
        set_running_version(&mut lab, main, "kube-apiserver", "1.28.15");
        lab.outdate(main, "etcd.service");
    }
    // etcd can lose no further voter while the member of main-3 is down.
    lab.stop("main-3", "etcd.service", "failed");
    lab.etcd().get_mut(&crate::testing::url(3)).unwrap().healthy = Fact::Known(false);
    for unit in ["kubelet.service", "kube-proxy.service"] {
        lab.stop("work-1", unit, "inactive");
    }
    let plan = lab.plan();
    for unit in ["kubelet.service", "kube-proxy.service"] {
        let until = waits(&plan, &format!("work-1/unit/{unit}"));
        assert!(until.is_some_and(|until| until.contains("1.29 or newer, now 1.28.15")), "{unit}: {until:?}");
    }
}

#[test]
fn the_version_of_a_stopped_controller_refuses_no_older_version() {
    let mut lab = Lab::settled(3, 1);
    for main in MAINS {
        set_running_version(&mut lab, main, "kube-apiserver", "1.28.15");
        lab.stop(main, "kube-scheduler.service", "inactive");
        lab.stop(main, "kube-controller-manager.service", "inactive");
    }
    for name in ["main-1", "main-2", "main-3", "work-1"] {
        set_running_version(&mut lab, name, "kubelet", "1.28.15");
        set_running_version(&mut lab, name, "kube-proxy", "1.28.15");
    }
    lab.want("1.28.15");
    let plan = lab.plan();
    assert!(!plan.waiting.iter().any(|item| item.what.starts_with("kubernetes")), "{:#?}", plan.waiting);
}

#[test]
fn a_controller_without_a_stamp_has_the_version_in_its_unit_file() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    set_running_version(&mut lab, "main-3", "kube-apiserver", "1.29.15");
    lab.unit("main-2", "kube-controller-manager.service").stamp = None;
    let path = "/etc/systemd/system/kube-controller-manager.service";
    let mut says = |text: &str| {
        match lab.host("main-2").files.get_mut(path) {
            Some(Fact::Known(file)) => file.text = Some(text.to_owned()),
            other => panic!("{other:?}"),
        }
        let plan = lab.plan();
        waits(&plan, "main-2/unit/kube-apiserver.service").map(str::to_owned)
    };
    assert_eq!(says(&format!("ExecStart={STORE}/1.28.15-aa/kube-controller-manager\n")), None);
    assert_eq!(says("ExecStart=/bin/true\n"), None);
    let older = says(&format!("ExecStart={STORE}/1.27.16-aa/kube-controller-manager\n"));
    assert_eq!(older.as_deref(), Some("kube-controller-manager on main-2 is 1.28 or newer, now 1.27.16"));
}

#[test]
fn a_kubelet_without_a_version_delays_apiservers() {
    let mut lab = upgrade("1.28.15", "1.29.15");
    set_running_version(&mut lab, "work-1", "kubelet", "odd");
    lab.api().nodes.remove("work-1");
    let until = "work-1 says which version its kubelet is: it started a program of no version";
    assert_eq!(waits(&lab.plan(), "main-1/unit/kube-apiserver.service"), Some(until));
}

#[test]
fn the_rules_match_the_upstream_policy() {
    let older = |part: Part| [23, 24, 25, 29].map(|minor| part.rule().max_minors_behind(minor));
    assert_eq!(older(Part::Kubelet), [2, 2, 3, 3]);
    assert_eq!(older(Part::Proxy), [2, 2, 3, 3]);
    for part in [Part::Apiserver, Part::ControllerManager, Part::Scheduler] {
        assert_eq!(older(part), [1, 1, 1, 1]);
    }
    assert!(RULES.iter().all(|rule| rule.newer == u16::from(rule.part == Part::Apiserver)));
    for (at, rule) in RULES.iter().enumerate() {
        assert_eq!(rule.part as usize, at);
    }
}

#[test]
fn a_broken_rule_is_reported() {
    let mut lab = Lab::settled(3, 1);
    assert_eq!(broken_skew(&lab.spec, &lab.seen), Vec::<String>::new());
    set_running_version(&mut lab, "main-2", "kube-apiserver", "1.27.16");
    let broken_rules = broken_skew(&lab.spec, &lab.seen);
    assert_eq!(broken_rules, ["kube-apiserver on main-2 is 1.29 or newer, now 1.27.16"]);
}
