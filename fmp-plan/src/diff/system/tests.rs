//! Tests the steps for hosts that wait for updates or for a reboot.

use fmp_core::{
    Digest,
    observed::{Fact, FileSeen, PackageSeen},
    resource::{CORDONED, Check, DRAINED},
    spec::Window,
};

use super::*;
use crate::{
    Plan, Standing,
    lint::{Rule, lint},
    testing::{Lab, comes_after, ids, step, waits},
};

const ALL: [&str; 5] = ["main-1", "main-2", "main-3", "work-1", "work-2"];

/// Lets `hosts` report this list, and `cluster.toml` allow updates and reboots.
fn report(lab: &mut Lab, hosts: &[&str], list: &str) {
    (lab.spec.maintenance.reboots, lab.spec.maintenance.security_updates) = (true, true);
    let (digest, text, owner) = (Some(Digest::of(list)), Some(list.to_owned()), "0:0".to_owned());
    let file = FileSeen { digest, mode: 0o644, owner, bytes: 1, stat: String::new(), text };
    hosts.iter().for_each(|name| _ = lab.host(name).files.insert(UPDATES.to_owned(), Fact::Known(file.clone())));
}

fn lab(hosts: &[&str], list: &str) -> Lab {
    let mut lab = Lab::settled(3, 2);
    report(&mut lab, hosts, list);
    lab
}

#[track_caller]
fn sound_plan(lab: &Lab) -> Plan {
    let plan = lab.plan();
    assert_eq!(lint(&plan), []);
    plan
}

#[test]
fn a_host_is_updated_and_rebooted_only_as_far_as_the_file_allows_it() {
    let mut lab = lab(&["work-1"], "update libc6 2.36-9+deb12u14\n");
    let steps = ["cordon", "drain", "reboot", "uncordon", "update"].map(|name| format!("work-1/system/{name}"));
    assert_eq!(ids(&sound_plan(&lab)), steps);
    lab.spec.maintenance.security_updates = false;
    assert_eq!(lab.plan().standing(), Standing::InSync);
    report(&mut lab, &["work-1"], "reboot marked\nupdate libc6 2.36-9+deb12u14\n");
    lab.spec.maintenance.security_updates = false;
    assert_eq!(ids(&sound_plan(&lab)), steps[..4]);
    lab.spec.maintenance.reboots = false;
    assert_eq!(lab.plan(), Lab::settled(3, 2).plan());
}

#[test]
fn mains_reboot_one_after_the_other_and_a_drained_one_first() {
    let mut lab = lab(&ALL, "reboot marked\n");
    lab.spec.maintenance.max_unavailable = Some(3);
    let seen = lab.api().nodes.get_mut("main-3").unwrap();
    seen.unschedulable = true;
    seen.labels.insert(CORDONED.to_owned(), DRAINED.to_owned());
    let mut plan = sound_plan(&lab);
    assert!(comes_after(&plan, "main-1/system/reboot", "main-3/system/reboot"));
    assert!(comes_after(&plan, "main-3/node-object/uncordon", "main-3/system/reboot"));
    plan.steps.iter_mut().for_each(|step| step.after.retain(|id| id.as_str() != "main-1/system/reboot"));
    assert!(lint(&plan).iter().any(|found| found.rule == Rule::Emptying && found.what.contains("/system/reboot")));
}

#[test]
fn a_main_does_not_reboot_if_etcd_needs_it() {
    let mut lab = lab(&["main-1"], "reboot marked\n");
    lab.member(2).healthy = Fact::Unknown("no answer".to_owned());
    assert!(waits(&lab.plan(), "main-1/system").is_some_and(|until| until.starts_with("2 of etcd's 3 voters")));
}

#[test]
fn an_upgrade_and_a_reboot_share_one_drain() {
    let mut lab = Lab::settled_at("1.28.15", 3, 2);
    lab.want("1.29.15");
    report(&mut lab, &ALL, "update libc6 2.36-9+deb12u14\n");
    let plan = sound_plan(&lab);
    assert_eq!(ids(&plan).iter().filter(|id| id.ends_with("/drain")).count(), ALL.len());
    for node in ALL {
        assert!(comes_after(&plan, &format!("{node}/system/update"), &format!("{node}/unit/kubelet.service")));
    }
}

#[test]
fn a_reboot_follows_other_changes_in_a_later_plan() {
    let mut lab = lab(&["work-1"], "reboot marked\n");
    lab.outdate("main-2", "kube-scheduler.service");
    let plan = sound_plan(&lab);
    assert_eq!(ids(&plan), ["main-2/unit/kube-scheduler.service"]);
    assert_eq!(plan.notes[0].what, "a later plan updates or reboots 1 of the hosts");
}

#[test]
fn a_host_on_which_a_change_waits_does_not_reboot() {
    let mut lab = lab(&["work-1"], "reboot marked\n");
    lab.unit("work-1", "kube-proxy.service").enabled = "masked".to_owned();
    assert_eq!(waits(&lab.plan(), "work-1/system"), Some("work-1/unit/kube-proxy.service is settled"));
}

#[test]
fn a_reboot_waits_for_the_window() {
    let mut lab = lab(&["work-1"], "reboot marked\n");
    lab.spec.maintenance.window = Window::parse("02:00-03:00 UTC");
    lab.seen.now -= lab.seen.now % 86_400;
    assert_eq!(waits(&lab.plan(), "work-1/system"), Some("the maintenance window opens: 02:00-03:00 UTC"));
    lab.seen.now += 2 * 3600;
    assert_eq!(sound_plan(&lab).standing(), Standing::Steps);
}

#[test]
fn unknown_updates_are_not_taken_for_none() {
    let plan = lab(&["work-1"], "unknown E: Unmet dependencies\n").plan();
    assert!(waits(&plan, "work-1/system").is_some_and(|until| until.ends_with("E: Unmet dependencies")));
}

#[test]
fn the_bundle_updates_older_packages_and_brings_their_new_dependencies() {
    let mut lab = Lab::packed(3, 2, "bundle");
    report(&mut lab, &ALL, "update libc6 2.36-9+deb12u14\n");
    for name in ALL {
        let Fact::Known(there) = &mut lab.packages(name).there else { panic!("{name}") };
        there.values_mut().for_each(|seen| *seen = PackageSeen::Installed("1.0-1+deb12u1".to_owned()));
    }
    assert_eq!(lab.plan().standing(), Standing::InSync, "no package goes back, and no repository is used");
    lab.package("work-1", "haproxy", Some(PackageSeen::Installed("1.0~rc1-1".to_owned())));
    lab.package("work-1", "libboth", Some(PackageSeen::Installed("1.0-1".to_owned())));
    lab.package("work-1", "liblua", None);
    let plan = sound_plan(&lab);
    let Action::UpdatePackages { versions, from, .. } = &step(&plan, "work-1/system/update").action else { panic!() };
    assert_eq!(*versions, [("haproxy".into(), "1.0-1".into())].into());
    assert_eq!(from.files().iter().map(|file| &*file.package).collect::<Vec<_>>(), ["haproxy", "liblua"]);
}

#[test]
fn the_machine_with_the_images_reboots_without_a_drain_and_before_all_drains() {
    let mut lab = Lab::pulling(3, 2);
    report(&mut lab, &["images-1"], "reboot marked\n");
    assert_eq!(ids(&sound_plan(&lab)), ["images-1/system/reboot"]);
    report(&mut lab, &["work-1"], "reboot marked\n");
    assert!(comes_after(&sound_plan(&lab), "work-1/system/cordon", "images-1/system/reboot"));
}

#[test]
fn the_last_node_that_takes_pods_is_drained_only_with_a_consent() {
    let mut rebooting = lab(&["work-1"], "reboot marked\n");
    let mut upgrading = Lab::settled_at("1.28.15", 3, 2);
    upgrading.want("1.29.15");
    for lab in [&mut rebooting, &mut upgrading] {
        lab.api().nodes.get_mut("work-2").unwrap().unschedulable = true;
    }
    let mut alone = Lab::settled(3, 1);
    report(&mut alone, &["work-1"], "reboot marked\n");
    for (mut lab, id) in
        [(rebooting, "work-1/system"), (alone, "work-1/system"), (upgrading, "work-1/unit/kubelet.service")]
    {
        assert!(waits(&lab.plan(), id).is_some_and(|until| until.contains("outage work-1")), "{id}");
        lab.agree("outage work-1");
        let plan = sound_plan(&lab);
        assert!(plan.consents.contains("outage work-1") && ids(&plan).contains(&&*format!("{id}/drain")), "{id}");
    }
}

#[test]
fn every_wanted_unit_is_awaited_after_a_reboot() {
    let mut lab = Lab::enforcing(3, 2);
    report(&mut lab, &["work-1"], "reboot marked\n");
    let plan = sound_plan(&lab);
    let Some(Check::Booted { node, units }) = &step(&plan, "work-1/system/reboot").watch else { panic!() };
    let desired = lab.lowered().desired;
    let wanted = desired.iter().filter(|(_, id, _)| id.scope.node() == Some(node));
    for unit in wanted.filter_map(|(.., resource)| resource.unit()) {
        assert!(units.contains(&unit.ready), "{}", unit.name);
    }
}

#[test]
fn a_node_whose_update_has_begun_is_finished_outside_the_window() {
    let mut lab = lab(&["work-1"], "reboot marked\nupdate libc6 2.36-9+deb12u14\n");
    lab.spec.maintenance.window = Window::parse("02:00-03:00 UTC");
    lab.seen.now -= lab.seen.now % 86_400;
    let seen = lab.api().nodes.get_mut("work-1").unwrap();
    seen.unschedulable = true;
    seen.labels.insert(CORDONED.to_owned(), DRAINED.to_owned());
    assert!(comes_after(&sound_plan(&lab), "work-1/node-object/uncordon", "work-1/system/reboot"));
    lab.stop("work-1", "kube-proxy.service", "inactive");
    assert_eq!(ids(&sound_plan(&lab)), ["work-1/unit/kube-proxy.service"], "the node stays cordoned");
}
