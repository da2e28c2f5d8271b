//! Tests with machines that have another owner by now. Their ledger still names this cluster, because the ledger stays on a node
//! that leaves.

use super::*;

/// A main that has left the cluster, with its table still in the file. Its new owner has installed a cluster with kubeadm, whose
/// units have the same names as FMP's.
fn lab_with_reused_main() -> Lab {
    let mut lab = lab_with_leaving_mains(&["main-5"]);
    lab.api().nodes.remove("main-5");
    let member = url(5);
    if let Fact::Known(etcd) = &mut lab.seen.etcd {
        etcd.members.remove(&member);
    }
    let manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml";
    lab.host("main-5").strangers.insert("kubeadm".to_owned(), manifest.to_owned());
    lab
}

#[test]
fn the_units_of_another_installer_are_not_stopped() {
    let mut lab = lab_with_reused_main();
    assert!(departure_steps(&linted_plan(&lab), "main-5").is_empty());
    assert!(lab.plan().notes[0].what.starts_with("kubeadm uses it now"), "{:?}", lab.plan().notes);
    lab.agree("adopt main-5");
    let plan = linted_plan(&lab);
    assert_eq!(departure_steps(&plan, "main-5"), ["stop"]);
    assert!(plan.consents.contains("adopt main-5"), "{:?}", plan.consents);
}

#[test]
fn a_node_whose_machine_was_reused_leaves_with_a_consent() {
    let mut lab = lab_with_leaving_work_node();
    lab.host("work-2").strangers.insert("k3s".to_owned(), "/etc/rancher/k3s".to_owned());
    let until = waits(&lab.plan(), "work-2").unwrap().to_owned();
    assert!(until.contains("k3s uses it now (/etc/rancher/k3s)") && until.contains("adopt work-2"), "{until}");
    assert!(until.ends_with("`consent = [\"destroyed work-2\"]`"), "{until}");
    lab.agree("destroyed work-2");
    assert_eq!(waits(&lab.plan(), "work-2"), Some("its machine is really gone: its Node is Ready"));
    lab.api().nodes.get_mut("work-2").unwrap().ready = false;
    check_chain(&linted_plan(&lab), "work-2", &["delete"]);
    // The same is true of a machine that belongs to another cluster now.
    lab.host("work-2").strangers.clear();
    lab.host("work-2").cluster_id = Fact::Known("fedcba9876543210".into());
    check_chain(&linted_plan(&lab), "work-2", &["delete"]);
}

/// A person has deleted FMP's file, and the unit of a package with the same name runs.
#[test]
fn a_unit_without_the_file_of_fmp_is_stopped_only_if_fmp_has_started_it() {
    const FILE: &str = "/etc/systemd/system/containerd.service";
    let mut lab = lab_with_leaving_work_node();
    let stopped = |lab: &Lab| match &step(&linted_plan(lab), "work-2/retire/stop").action {
        Action::StopUnits { units } => units.iter().any(|unit| &**unit == "containerd.service"),
        other => panic!("{other:?}"),
    };
    lab.host("work-2").files.insert(FILE.to_owned(), Fact::Absent);
    assert!(stopped(&lab));
    lab.unit("work-2", "containerd.service").stamp = None;
    assert!(!stopped(&lab));
}
