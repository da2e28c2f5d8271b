//! Tests the steps for a unit. They depend on the unit's state in systemd, and on its stamp, which lists the files that the
//! process has read.

use fmp_core::{Digest, resource::OS_LABEL, tree::Tree};

use super::*;
use crate::{
    Plan,
    lint::lint,
    render,
    step::StepId,
    testing::{Lab, ids, step, waits},
};

const KUBELET: &str = "kubelet.service";
const STEP: &str = "work-1/unit/kubelet.service";

/// The plan for a settled cluster after `change` was made to the observed kubelet unit.
fn plan_after(change: impl FnOnce(&mut UnitSeen)) -> Plan {
    let mut lab = Lab::settled(1, 1);
    change(lab.unit("work-1", KUBELET));
    lab.plan()
}

/// Checks the action and the reason of the kubelet's step after `change`.
#[track_caller]
fn check(change: impl FnOnce(&mut UnitSeen), action: &Action, why: &str) {
    let plan = plan_after(change);
    let step = step(&plan, STEP);
    assert_eq!((&step.action, step.reason.as_str()), (action, why));
}

fn name() -> Arc<str> {
    KUBELET.into()
}

fn restart(before: UnitBefore) -> Action {
    Action::RestartUnit { unit: name(), before }
}

fn set_active_state(unit: &mut UnitSeen, active: &str) {
    active.clone_into(&mut unit.active);
}

#[test]
fn starting_a_failed_unit_disrupts_nothing() {
    check(|unit| set_active_state(unit, "failed"), &Action::StartUnit { unit: name() }, "it is failed");
    assert!(step(&plan_after(|unit| set_active_state(unit, "failed")), STEP).disrupts.is_empty());
}

#[test]
fn a_unit_that_starts_with_the_wanted_inputs_is_not_restarted() {
    check(|unit| set_active_state(unit, "activating"), &Action::StartUnit { unit: name() }, "it is activating");
}

#[test]
fn a_unit_that_hangs_during_its_start_with_old_inputs_is_restarted() {
    let hangs = |unit: &mut UnitSeen| {
        set_active_state(unit, "activating");
        unit.stamp.as_mut().unwrap().0.values_mut().for_each(|value| *value = "older".into());
    };
    let mut lab = Lab::settled(1, 1);
    hangs(lab.unit("work-1", "containerd.service"));
    let plan = lab.plan();
    let step = step(&plan, "work-1/unit/containerd.service");
    let restart = Action::RestartUnit { unit: "containerd.service".into(), before: UnitBefore::Starting };
    assert_eq!(step.action, restart, "it must not have come up meanwhile");
    assert!(step.disrupts.is_empty(), "it does not run");
    // The kubelet's unit has `Type=simple`, so it has no process while systemd calls it `activating`.
    check(hangs, &Action::StartUnit { unit: name() }, "it is activating");
}

#[test]
fn a_starting_unit_that_has_read_no_files_yet_is_not_restarted() {
    const CONTAINERD: &str = "work-1/unit/containerd.service";
    let mut lab = Lab::settled(1, 1);
    let unit = lab.unit("work-1", "containerd.service");
    set_active_state(unit, "activating");
    unit.stamp = None;
    "start-pre".clone_into(&mut unit.sub);
    let start = Action::StartUnit { unit: "containerd.service".into() };
    assert_eq!(step(&lab.plan(), CONTAINERD).action, start, "what it will read lies there");
    lab.unit("work-1", "containerd.service").needs_reload = true;
    let restart = Action::RestartUnit { unit: "containerd.service".into(), before: UnitBefore::Starting };
    assert_eq!(step(&lab.plan(), CONTAINERD).action, restart, "it starts as systemd knows it");
    lab.unit("work-1", "containerd.service").needs_reload = false;
    // The process has started and hangs, and it is unknown which files it has read.
    "start".clone_into(&mut lab.unit("work-1", "containerd.service").sub);
    assert_eq!(step(&lab.plan(), CONTAINERD).action, restart);
    // The plan changes a file while the unit reads its files. So the process may get either version.
    "start-pre".clone_into(&mut lab.unit("work-1", "containerd.service").sub);
    lab.edit("work-1", "/etc/fmp/containerd.toml");
    assert_eq!(step(&lab.plan(), CONTAINERD).action, restart);
}

#[test]
fn restarting_a_reloading_unit_disrupts_its_clients() {
    let plan = plan_after(|unit| {
        set_active_state(unit, "reloading");
        unit.stamp = None;
    });
    assert_eq!(step(&plan, STEP).action, restart(UnitBefore::Active));
    assert!(!step(&plan, STEP).disrupts.is_empty(), "its restart takes something away");
}

#[test]
fn a_unit_without_a_stamp_is_restarted() {
    let why = "what it read at its start is not known";
    check(|unit| unit.stamp = None, &restart(UnitBefore::Active), why);
}

#[test]
fn a_disabled_unit_is_enabled_without_a_restart() {
    let why = "it is disabled: it would not start at the next boot";
    check(|unit| unit.enabled = "disabled".into(), &Action::EnableUnit { unit: name() }, why);
}

#[test]
fn a_masked_unit_waits_until_a_person_unmasks_it() {
    let plan = plan_after(|unit| unit.enabled = "masked".into());
    assert_eq!(waits(&plan, STEP), Some("work-1 no longer masks kubelet.service: `systemctl unmask kubelet.service`"));
    assert_eq!(ids(&plan), Vec::<&str>::new());
}

#[test]
fn an_outdated_unit_in_systemd_needs_a_daemon_reload_without_a_restart() {
    let why = "systemd holds an older version of its files";
    check(|unit| unit.needs_reload = true, &Action::EnableUnit { unit: name() }, why);
}

#[test]
fn a_drop_in_of_the_unit_is_removed_and_one_for_all_services_is_kept() {
    let with = |path: &str| plan_after(|unit| _ = unit.drop_ins.insert(path.into(), Digest::of("x")));
    let plan = with("/etc/systemd/system/kubelet.service.d/override.conf");
    assert_eq!(ids(&plan), ["work-1/files", STEP]);
    assert_eq!(step(&plan, STEP).after, [step(&plan, "work-1/files").id.clone()]);
    assert_eq!(ids(&with("/run/systemd/system/service.d/zzz-lxc-service.conf")), Vec::<&str>::new());
}

#[test]
fn the_text_of_a_removed_drop_in_is_shown() {
    const PATH: &str = "/etc/systemd/system/kubelet.service.d/override.conf";
    let mut lab = Lab::settled(1, 1);
    let mut file = lab.host("work-1").files["/etc/crictl.yaml"].known().unwrap().clone();
    file.text = Some("[Service]\nNice=1\n".to_owned());
    lab.host("work-1").files.insert(PATH.into(), Fact::Known(file));
    lab.unit("work-1", KUBELET).drop_ins.insert(PATH.into(), Digest::of("x"));
    let plan = lab.plan();
    let [first, second] = [1, 2].map(|format| render::text_in(&plan, format));
    assert!(second.contains("| -Nice=1\n"), "{second}");
    assert!(!first.contains("Nice=1"), "committed texts stay as they are: {first}");
}

#[test]
fn a_file_that_was_edited_after_the_start_is_put_back_without_a_restart() {
    for path in ["/var/lib/kubelet/config.yaml", "/etc/systemd/system/kubelet.service"] {
        let mut lab = Lab::settled(1, 1);
        lab.edit_beneath("work-1", path);
        lab.unit("work-1", KUBELET).needs_reload = path.ends_with(KUBELET);
        assert_eq!(ids(&lab.plan()), ["work-1/files"], "{path}");
    }
}

#[test]
fn a_file_with_new_content_causes_a_restart_although_it_was_edited_after_the_start() {
    let mut lab = Lab::settled(1, 1);
    lab.edit_beneath("work-1", "/var/lib/kubelet/config.yaml");
    lab.rewrite(|spec| spec.profile.settings.max_pods -= 1);
    let plan = lab.plan();
    assert!(ids(&plan).contains(&STEP), "{:?}", ids(&plan));
}

#[test]
fn an_edited_file_that_the_unit_has_read_causes_a_restart() {
    let mut lab = Lab::settled(1, 1);
    lab.edit("work-1", "/var/lib/kubelet/config.yaml");
    let plan = lab.plan();
    assert_eq!(ids(&plan), ["work-1/files", STEP]);
    assert_eq!(step(&plan, STEP).reason, "/var/lib/kubelet/config.yaml changes");
}

#[test]
fn a_program_that_was_replaced_while_it_ran_causes_a_restart() {
    let mut lab = Lab::settled(1, 1);
    let older = |(path, value): (&String, &mut String)| {
        if path.ends_with("kubelet") {
            "stat:older".clone_into(value);
        }
    };
    lab.unit("work-1", KUBELET).stamp.as_mut().unwrap().0.iter_mut().for_each(older);
    let plan = lab.plan();
    assert!(step(&plan, STEP).reason.ends_with("changed after its start"), "{}", step(&plan, STEP).reason);
}

#[test]
fn clients_of_the_api_are_restarted_if_their_node_was_deleted() {
    let mut lab = Lab::settled(3, 2);
    lab.api().nodes.remove("work-1");
    let plan = lab.plan();
    assert_eq!(
        ids(&plan),
        ["work-1/node-object", "work-1/unit/flanneld.service", "work-1/unit/kube-proxy.service", STEP]
    );
    assert_eq!(step(&plan, STEP).action, restart(UnitBefore::Active));
    assert!(step(&plan, STEP).after.iter().any(|earlier| earlier.as_str() == "work-1/node-object"));
}

/// A run was killed after it created the Node again. The kubelet registers last, so until then the next plan restarts all clients
/// of the API on this node.
#[test]
fn clients_of_the_api_are_restarted_if_their_kubelet_has_not_registered() {
    let mut lab = Lab::settled(3, 2);
    let node = lab.api().nodes.get_mut("work-1").unwrap();
    node.labels.insert(OS_LABEL.to_owned(), String::new());
    node.applied_labels.insert(OS_LABEL.to_owned());
    let plan = lab.plan();
    let others = ["work-1/unit/flanneld.service", "work-1/unit/kube-proxy.service"];
    assert_eq!(ids(&plan), [others[0], others[1], STEP]);
    assert_eq!(step(&plan, STEP).after.iter().map(StepId::as_str).collect::<Vec<_>>(), others);
    lab.member(1).alarms.insert("NOSPACE".to_owned());
    assert_eq!(ids(&lab.plan()), [""; 0], "the kubelet may be waiting until etcd stores its Node");
    lab.member(1).alarms.clear();
    set_active_state(lab.unit("work-1", KUBELET), "inactive");
    assert_eq!(ids(&lab.plan()), [STEP], "the others have started since the Node was created");
}

/// A kubelet that restarts with less room ends the pods that no longer fit, whatever their disruption budgets say.
#[test]
fn pods_leave_a_node_before_its_kubelet_restarts_with_less_room() {
    for (pods, is_drained) in [(20, true), (5_000, false)] {
        let mut lab = Lab::settled(1, 2);
        lab.rewrite(|spec| {
            let node = spec.nodes.get_mut("work-1").unwrap();
            node.kubelet.insert("maxPods".into(), Tree::Whole(pods));
            node.kubelet.insert("eventBurst".into(), Tree::Whole(7));
        });
        let plan = lab.plan();
        assert_eq!(lint(&plan), []);
        assert_eq!(ids(&plan).contains(&format!("{STEP}/drain").as_str()), is_drained, "{:?}", ids(&plan));
        assert!(matches!(step(&plan, STEP).action, Action::RestartUnit { .. }));
    }
}
