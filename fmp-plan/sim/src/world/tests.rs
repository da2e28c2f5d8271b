//! Tests that the simulated world answers observations as real hosts would.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::Ipv4Addr,
    sync::Arc,
};

use fmp_core::{
    Digest, NodeName,
    observed::{DirectorySeen, Fact, Observed, UnitSeen},
    os::Manager,
    resource::{CORDONED, Check, DRAINED, EMPTYING, Filesystem, NodeObject, PackageFile, Uuid},
    role::paths::{KEEPALIVED, STAMP, unit::ENTRANCE, unit_file},
    spec::Environment,
};
use fmp_exec::{
    Applied, Context, Failure, Questions, Retry,
    provider::{HostQuestions, VolumeQuestion},
};
use fmp_plan::{
    Action, Step,
    action::{
        Before, Evict, FileRemoval, FileWrite, MemberBefore, MountPoint, PackageInstall, PackagesFrom, UnitBefore,
    },
    step::Subject,
};

use super::{Setup, World};

mod groups;

fn node(name: &str) -> NodeName {
    name.parse().unwrap()
}

fn world(environment: Environment) -> World {
    let address = |n: u8| Ipv4Addr::new(198, 18, 0, n);
    let mains = (1..=3).map(|n| (node(&format!("main-{n}")), address(10 + n)));
    World::new(Setup::new(environment, mains.collect(), [(node("work-1"), address(21))].into(), "1.29.15"))
}

fn peer_url_of_main(n: u8) -> String {
    format!("https://198.18.0.{}:2380", 10 + n)
}

fn members() -> BTreeMap<NodeName, String> {
    (1..=3).map(|n| (node(&format!("main-{n}")), peer_url_of_main(n))).collect()
}

fn step_of(host: &str, action: Action) -> Step {
    Step::alone(format!("{host}/x"), Subject::Host(node(host)), action)
}

fn apply(world: &mut World, host: &str, action: Action, texts: &[&str]) -> Result<Applied, Failure> {
    let texts = texts.iter().map(|text| (Digest::of(text), Arc::from(*text))).collect();
    world.apply(&Context { epoch: 1, texts: Arc::new(texts), ..Context::default() }, &step_of(host, action))
}

fn apply_new_step(world: &mut World, host: &str, action: Action) {
    assert_eq!(apply(world, host, action, &[]).unwrap(), Applied::Done);
}

fn write(world: &mut World, host: &str, path: &str, text: &str) {
    let write = FileWrite { path: path.into(), mode: 0o644, content: Digest::of(text), before: Before::Absent };
    let action = Action::WriteFiles { files: vec![write], remove: Vec::new() };
    assert_eq!(apply(world, host, action, &[text]).unwrap(), Applied::Done);
}

/// Creates and starts a unit that records its inputs.
fn start(world: &mut World, host: &str, unit: &str, lines: &str) {
    let text = format!("[Unit]\n{lines}[Service]\nExecStartPre=-/bin/sh {STAMP} {unit} \\\n    /etc/x.conf\n");
    if world.hosts[&node(host)].files.contains_key(STAMP) {
        world.write_file(&node(host), "/etc/x.conf", "one");
    } else {
        write(world, host, STAMP, "#!/bin/sh\n");
        write(world, host, "/etc/x.conf", "one");
    }
    write(world, host, &unit_file(unit), &text);
    apply_new_step(world, host, Action::StartUnit { unit: unit.into() });
}

fn observe(world: &World) -> Observed {
    let asked = HostQuestions {
        units: ["x.service".into(), "etcd.service".into(), "kube-apiserver.service".into()].into(),
        files: [("/etc/x.conf".into(), Digest::of("two"))].into(),
        ..HostQuestions::default()
    };
    let hosts = ["main-1", "main-2", "main-3", "work-1"].map(|name| (node(name), asked.clone()));
    world.observe(&Questions { hosts: hosts.into(), ..Questions::default() })
}

fn unit(world: &World, name: &str) -> UnitSeen {
    observe(world).host(&node("main-1")).unwrap().units[name].known().unwrap().clone()
}

fn stamp_of_file(world: &World, path: &str) -> String {
    unit(world, "x.service").stamp.unwrap().0[path].clone()
}

#[test]
fn the_node_that_runs_the_entrance_has_all_shared_addresses() {
    let mut world = world(Environment::Ssh);
    assert_eq!(world.shared_addresses(&node("work-1")), Vec::<Ipv4Addr>::new());
    write(&mut world, "work-1", KEEPALIVED, "    198.18.0.20/32 dev eth0\n    198.18.0.30/32 dev eth0\n");
    start(&mut world, "work-1", ENTRANCE, "");
    assert_eq!(world.shared_addresses(&node("work-1")), [20, 30].map(|last| Ipv4Addr::new(198, 18, 0, last)));
    assert_eq!(world.shared_addresses(&node("main-1")), Vec::<Ipv4Addr>::new());
}

#[test]
fn a_new_host_has_no_cluster_and_an_absent_machine_is_reported_as_absent() {
    let bare = observe(&world(Environment::Ssh));
    let host = bare.host(&node("main-1")).unwrap();
    assert_eq!((&host.cluster_id, &host.units["etcd.service"]), (&Fact::Absent, &Fact::Absent));
    assert_eq!((&bare.etcd, &bare.api), (&Fact::Absent, &Fact::Absent));
    let absent = observe(&world(Environment::Local));
    assert_eq!(absent.machines, Fact::Known(BTreeMap::new()));
    assert!(absent.hosts.values().all(|host| *host == Fact::Absent));
}

#[test]
fn the_stamp_of_a_unit_changes_only_when_the_unit_restarts() {
    let mut world = world(Environment::Ssh);
    start(&mut world, "main-1", "x.service", "");
    world.write_file(&node("main-1"), "/etc/x.conf", "two");
    assert_eq!(stamp_of_file(&world, "/etc/x.conf"), Digest::of("one").to_string());
    apply_new_step(&mut world, "main-1", Action::RestartUnit { unit: "x.service".into(), before: UnitBefore::Active });
    assert_eq!(stamp_of_file(&world, "/etc/x.conf"), Digest::of("two").to_string());
}

#[test]
fn a_unit_file_needs_a_reload_after_an_edit_by_hand_but_not_after_a_step() {
    let mut world = world(Environment::Ssh);
    start(&mut world, "main-1", "x.service", "");
    assert!(!unit(&world, "x.service").needs_reload);
    world.write_file(&node("main-1"), &unit_file("x.service"), "[Service]\n");
    assert!(unit(&world, "x.service").needs_reload);
    apply_new_step(&mut world, "main-1", Action::EnableUnit { unit: "x.service".into() });
    assert!(!unit(&world, "x.service").needs_reload);
}

#[test]
fn a_drop_in_is_observed_and_can_be_removed() {
    let mut world = world(Environment::Ssh);
    start(&mut world, "main-1", "x.service", "");
    world.add_drop_in(&node("main-1"), "x.service", "[Service]\nNice=5\n");
    let (path, digest) = unit(&world, "x.service").drop_ins.pop_first().unwrap();
    let remove = vec![FileRemoval { path: path.into(), before: digest }];
    apply_new_step(&mut world, "main-1", Action::WriteFiles { files: Vec::new(), remove });
    assert_eq!(unit(&world, "x.service").drop_ins, BTreeMap::new());
}

#[test]
fn a_file_with_unexpected_content_is_not_overwritten() {
    let mut world = world(Environment::Ssh);
    world.write_file(&node("main-1"), "/etc/x.conf", "by hand");
    let content = Digest::of("ours");
    let files = vec![FileWrite { path: "/etc/x.conf".into(), mode: 0o644, content, before: Before::Absent }];
    let applied = apply(&mut world, "main-1", Action::WriteFiles { files, remove: Vec::new() }, &["ours"]).unwrap();
    assert!(matches!(applied, Applied::Stale(_)));
    let text = observe(&world).host(&node("main-1")).unwrap().files["/etc/x.conf"].known().unwrap().text.clone();
    assert_eq!(text.as_deref(), Some("by hand"));
}

#[test]
fn only_enabled_units_start_after_a_power_cut() {
    let mut world = world(Environment::Ssh);
    start(&mut world, "main-1", "x.service", "");
    world.power_off(&node("main-1"));
    assert!(matches!(observe(&world).hosts[&node("main-1")], Fact::Unknown(_)));
    world.power_on(&node("main-1"));
    assert_eq!(unit(&world, "x.service").active, "active");
    world.disable_unit(&node("main-1"), "x.service");
    world.power_off(&node("main-1"));
    world.power_on(&node("main-1"));
    assert_eq!(unit(&world, "x.service").active, "inactive");
}

#[test]
fn a_unit_does_not_start_from_an_unusable_file() {
    let mut world = world(Environment::Ssh);
    start(&mut world, "main-1", "x.service", "");
    world.write_file(&node("main-1"), &unit_file("x.service"), "by hand\n");
    world.restart(&node("main-1"), "x.service");
    assert_eq!(unit(&world, "x.service").active, "active");
    world.power_off(&node("main-1"));
    world.power_on(&node("main-1"));
    assert_eq!(unit(&world, "x.service").active, "inactive");
}

const CONDITIONS: &str = "ConditionPathExists=|/var/lib/etcd/member\nConditionPathExists=|/run/fmp/etcd-permit.env\n";

/// A world with three etcd members that started together as a new cluster.
fn three_members() -> World {
    let mut world = world(Environment::Ssh);
    for main in ["main-1", "main-2", "main-3"] {
        write(&mut world, main, "/var/lib/fmp/cluster-id", "0123456789abcdef\n");
        write(&mut world, main, &unit_file("etcd.service"), &format!("[Unit]\n{CONDITIONS}[Service]\n"));
    }
    apply_new_step(&mut world, "main-1", Action::BootstrapEtcd { members: members() });
    assert!(matches!(
        world.watch(&Check::EtcdHealthy { node: node("main-1") }),
        Err(Failure { retry: Retry::Later, .. })
    ));
    apply_new_step(&mut world, "main-2", Action::BootstrapEtcd { members: members() });
    assert!(world.watch(&Check::EtcdHealthy { node: node("main-1") }).is_ok());
    apply_new_step(&mut world, "main-3", Action::BootstrapEtcd { members: members() });
    world
}

#[test]
fn a_wiped_etcd_member_does_not_start_at_boot_and_can_join_as_a_learner() {
    let mut world = three_members();
    world.wipe_etcd(&node("main-1"));
    world.power_off(&node("main-1"));
    world.power_on(&node("main-1"));
    let seen = unit(&world, "etcd.service");
    assert_eq!((seen.active.as_str(), seen.condition), ("inactive", false));
    let born_again = apply(&mut world, "main-1", Action::BootstrapEtcd { members: members() }, &[]).unwrap();
    assert!(matches!(born_again, Applied::Stale(_)), "{born_again:?}");

    let id = observe(&world).etcd.known().unwrap().members[&peer_url_of_main(1)].id.clone();
    apply_new_step(
        &mut world,
        "main-1",
        Action::RemoveEtcdMember { peer_url: peer_url_of_main(1), id, before: MemberBefore::Silent },
    );
    apply_new_step(&mut world, "main-1", Action::AddEtcdLearner { peer_url: peer_url_of_main(1) });
    assert!(apply(&mut world, "main-1", Action::PromoteEtcdLearner { peer_url: peer_url_of_main(1) }, &[]).is_err());
    apply_new_step(&mut world, "main-1", Action::StartEtcdLearner { members: members() });
    apply_new_step(&mut world, "main-1", Action::PromoteEtcdLearner { peer_url: peer_url_of_main(1) });
    assert!(world.watch(&Check::EtcdHealthy { node: node("main-1") }).is_ok());
}

#[test]
fn a_wiped_etcd_member_stays_empty_even_if_a_person_removed_the_conditions_of_its_unit() {
    let mut world = three_members();
    world.write_file(&node("main-1"), &unit_file("etcd.service"), "[Service]\n");
    world.wipe_and_restart(&node("main-1"));
    assert!(!world.has_etcd_data(&node("main-1")));
    assert_eq!(unit(&world, "etcd.service").active, "inactive");
}

#[test]
fn without_a_quorum_etcd_is_unknown_and_cannot_be_changed() {
    let mut world = three_members();
    world.stop(&node("main-1"), "etcd.service");
    assert!(matches!(observe(&world).etcd, Fact::Known(_)));
    world.stop(&node("main-2"), "etcd.service");
    assert!(matches!(observe(&world).etcd, Fact::Unknown(_)));
    assert!(apply(&mut world, "main-3", Action::AddEtcdLearner { peer_url: peer_url_of_main(4) }, &[]).is_err());
}

#[test]
fn a_node_is_ready_when_its_kubelet_runs_and_an_apiserver_answers() {
    let mut world = three_members();
    write(&mut world, "work-1", "/etc/fmp/haproxy.cfg", "    server main-1 198.18.0.11:6443 check\n");
    for unit in ["fmp-balancer.service", "containerd.service", "kubelet.service"] {
        start(&mut world, "work-1", unit, "");
    }
    let ready = |world: &World| world.watch(&Check::NodeReady { node: node("work-1") }).is_ok();
    assert!(!ready(&world));
    start(&mut world, "main-1", "kube-apiserver.service", "");
    assert!(ready(&world));
    let object = NodeObject {
        pod_cidr: "10.244.3.0/24".parse().ok(),
        labels: [("a".into(), "b".into())].into(),
        taints: BTreeSet::new(),
    };
    apply_new_step(&mut world, "work-1", Action::ApplyNode { node: node("work-1"), object });
    let observed = observe(&world);
    let seen = &observed.api.known().unwrap().nodes["work-1"];
    assert_eq!((seen.kubelet_version.as_str(), seen.labels["a"].as_str()), ("v1.29.15", "b"));
    world.stop(&node("main-1"), "etcd.service");
    assert!(!ready(&world), "its apiserver knows no other member");
}

#[test]
fn a_saved_world_can_be_loaded_again() {
    let mut world = three_members();
    start(&mut world, "main-1", "x.service", "");
    let text = serde_json::to_string(&world).unwrap();
    let again: World = serde_json::from_str(&text).unwrap();
    assert_eq!(observe(&again), observe(&world));
    assert_eq!(serde_json::to_string(&again).unwrap(), text);
}

#[test]
fn fmp_uncordons_only_nodes_that_fmp_cordoned() {
    let mut world = three_members();
    let work = || node("work-1");
    let cordon = || Action::CordonNode { node: work() };
    let drain = || Action::DrainNode { node: work(), evict: Evict::Replaceable };
    let uncordon = || Action::UncordonNode { node: work() };
    assert!(apply(&mut world, "work-1", cordon(), &[]).is_err(), "there is no API");
    start(&mut world, "main-1", "kube-apiserver.service", "");
    assert!(matches!(apply(&mut world, "work-1", cordon(), &[]).unwrap(), Applied::Stale(_)), "nor a Node");
    let object = NodeObject { pod_cidr: None, labels: BTreeMap::new(), taints: BTreeSet::new() };
    apply_new_step(&mut world, "work-1", Action::ApplyNode { node: work(), object });
    assert!(matches!(apply(&mut world, "work-1", drain(), &[]).unwrap(), Applied::Stale(_)), "pods could come");
    apply_new_step(&mut world, "work-1", cordon());
    assert_eq!(apply(&mut world, "work-1", cordon(), &[]).unwrap(), Applied::AlreadyDone);
    assert_eq!(world.nodes["work-1"].labels[CORDONED], EMPTYING);
    apply_new_step(&mut world, "work-1", drain());
    assert_eq!(world.nodes["work-1"].labels[CORDONED], DRAINED);
    apply_new_step(&mut world, "work-1", uncordon());
    world.nodes.get_mut("work-1").unwrap().unschedulable = true;
    assert_eq!(apply(&mut world, "work-1", cordon(), &[]).unwrap(), Applied::AlreadyDone);
    assert_eq!(apply(&mut world, "work-1", uncordon(), &[]).unwrap(), Applied::AlreadyDone);
    assert!(world.nodes["work-1"].unschedulable, "a person cordoned it");
    apply_new_step(&mut world, "work-1", Action::DeleteNode { node: work() });
    assert_eq!(apply(&mut world, "work-1", Action::DeleteNode { node: work() }, &[]).unwrap(), Applied::AlreadyDone);
}

#[test]
fn units_that_are_stopped_stay_down_after_a_power_cut() {
    let mut world = world(Environment::Ssh);
    start(&mut world, "main-1", "x.service", "");
    let stop = || Action::StopUnits { units: vec!["x.service".into()] };
    apply_new_step(&mut world, "main-1", stop());
    assert_eq!(apply(&mut world, "main-1", stop(), &[]).unwrap(), Applied::AlreadyDone);
    world.power_off(&node("main-1"));
    world.power_on(&node("main-1"));
    assert_eq!(
        (unit(&world, "x.service").active.as_str(), unit(&world, "x.service").enabled.as_str()),
        ("inactive", "disabled")
    );
}

const DISK: &str = "/dev/disk/by-id/wwn-0x5";

/// A world whose work node has an empty disk.
fn world_with_empty_disks() -> World {
    let mut world = world(Environment::Ssh);
    world.add_missing_disks(&[(node("work-1"), [DISK.to_owned()].into())].into());
    world
}

fn make_volume() -> Action {
    let uuid = Uuid::of_volume("lab", &node("work-1"), DISK);
    Action::MakeVolume { disk: DISK.into(), filesystem: Filesystem::Ext4, uuid, before: None, group: None }
}

#[test]
fn a_repeated_step_completes_a_volume_after_any_interruption() {
    for strokes in 0..4 {
        let mut world = world_with_empty_disks();
        let step = step_of("work-1", make_volume());
        let cx = Context { epoch: 1, ..Context::default() };
        assert!(world.carry_out(&cx, &step, Some(strokes)).is_err(), "{strokes}");
        assert_eq!(world.apply(&cx, &step).unwrap(), Applied::Done, "{strokes}");
        assert_eq!(world.apply(&cx, &step).unwrap(), Applied::AlreadyDone, "{strokes}");
    }
}

#[test]
fn a_repeated_step_completes_packages_after_any_interruption() {
    let file = |package: &str| PackageFile {
        package: package.into(),
        version: "2".into(),
        digest: Digest::of(package),
        bytes: 1,
    };
    let action = || Action::InstallPackages {
        manager: Manager::Dpkg,
        packages: vec![PackageInstall { name: "haproxy".into(), quiet: vec!["haproxy.service".into()] }],
        from: PackagesFrom::Bundle(vec![file("haproxy"), file("liblua")]),
    };
    let ask = HostQuestions { packages: ["haproxy", "liblua"].map(Into::into).into(), ..HostQuestions::default() };
    let seen = |world: &World| {
        let questions = Questions { hosts: [(node("work-1"), ask.clone())].into(), ..Questions::default() };
        world.observe(&questions).host(&node("work-1")).unwrap().packages.clone().unwrap()
    };
    // The step makes six changes: it notes the packages in the ledger, unpacks and configures two packages, and updates the
    // ledger.
    for strokes in 0..6 {
        let mut world = world(Environment::Ssh);
        let cx = Context { epoch: 1, ..Context::default() };
        let step = step_of("work-1", action());
        assert!(world.carry_out(&cx, &step, Some(strokes)).is_err(), "{strokes}");
        let halfway = seen(&world);
        assert!(!halfway.has("haproxy") || halfway.begun.contains("haproxy"), "{strokes}: {halfway:?}");
        assert_eq!(world.apply(&cx, &step).unwrap(), Applied::Done, "{strokes}");
        let whole = seen(&world);
        assert!(whole.has("haproxy") && whole.has("liblua") && whole.begun.is_empty(), "{strokes}: {whole:?}");
        assert_eq!(world.apply(&cx, &step).unwrap(), Applied::AlreadyDone, "{strokes}");
        world.purge_package(&node("work-1"), "haproxy");
        assert_eq!(world.apply(&cx, &step).unwrap(), Applied::Done, "{strokes}");
    }
}

#[test]
fn a_disk_with_data_is_not_formatted() {
    let mut world = world_with_empty_disks();
    world.use_disk(&node("work-1"), "LVM2_member");
    assert!(matches!(apply(&mut world, "work-1", make_volume(), &[]).unwrap(), Applied::Stale(_)));
    world.empty_disk(&node("work-1"));
    apply_new_step(&mut world, "work-1", make_volume());
}

#[test]
fn a_volume_is_mounted_again_at_each_boot() {
    let mut world = world_with_empty_disks();
    apply_new_step(&mut world, "work-1", make_volume());
    let unit = "[Mount]\nWhat=UUID=x\nWhere=/srv/fmp\n";
    write(&mut world, "work-1", &unit_file("srv-fmp.mount"), unit);
    let Action::MakeVolume { disk, filesystem, uuid, .. } = make_volume() else { panic!() };
    let mounts = vec![MountPoint { unit: "srv-fmp.mount".into(), directory: "/srv/fmp".into() }];
    let mount = || Action::MountVolume { disk: disk.clone(), filesystem, uuid: uuid.clone(), mounts: mounts.clone() };
    apply_new_step(&mut world, "work-1", mount());
    assert_eq!(apply(&mut world, "work-1", mount(), &[]).unwrap(), Applied::AlreadyDone);
    let ask = VolumeQuestion { disk: disk.clone(), group: None, filesystem, directories: vec!["/srv/fmp".into()] };
    for _ in 0..2 {
        let seen = world.hosts[&node("work-1")].volume_seen(&ask);
        assert_eq!(seen.directories["/srv/fmp"], DirectorySeen::Ours("/".into()));
        world.power_off(&node("work-1"));
        world.power_on(&node("work-1"));
    }
}
