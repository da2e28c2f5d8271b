//! Tests problems that only the doctor's own questions show.

use fmp_core::{
    NodeName, Severity,
    observed::{
        ApiHealth, BudgetSeen, EndpointSeen, Fact, FileSystem, HostHealth, HostSetup, Latencies, LeaseSeen, Link,
        LoadBalancerSeen, NameAnswer, Observed, Route, TightBudgets, VolumeNote,
    },
    spec::{Dns, Environment, NetworkMode, SettingsVersion},
};

use super::{KUBELET, check, not_ready, problems, serve};
use crate::{
    doctor::{Fix, Kind, Problem},
    testing::{Lab, node, url},
};

fn fsync(took_us: u64, total: u64) -> Fact<Latencies> {
    Fact::Known(Latencies { at_most_us: [(took_us - 1, 0), (took_us, total)].into(), total })
}

fn lease(namespace: &str, name: &str, lasts_s: i64) -> LeaseSeen {
    LeaseSeen { namespace: namespace.to_owned(), name: name.to_owned(), holder: name.to_owned(), age_s: 1, lasts_s }
}

/// Adds good answers to all questions of the doctor.
fn answer(lab: &mut Lab) {
    let mains: Vec<NodeName> = lab.spec.mains().map(|(name, _)| name.clone()).collect();
    let nodes = lab.api().nodes.clone();
    let addresses: Vec<_> = lab.spec.nodes.iter().map(|(name, node)| (name.clone(), node.address)).collect();
    for (name, address) in &addresses {
        let others = addresses.iter().filter(|(other, _)| other != name);
        let route = |(other, via): &(NodeName, _)| Route {
            to: nodes[other.as_str()].pod_cidr.unwrap(),
            via: Some(*via),
            link: "eth0".into(),
        };
        let room = FileSystem { bytes: 100_000_000_000, free_bytes: 50_000_000_000, inodes: 1_000, free_inodes: 500 };
        lab.host(name.as_str()).health = Some(HostHealth {
            disks_with_one_id: [].into(),
            root: None,
            backups: None,
            file_systems: [("/var/lib/containerd".to_owned(), room)].into(),
            links: [("eth0".to_owned(), Link { mtu: 1500, addresses: [*address].into() })].into(),
            routes: others.map(route).collect(),
            etcd_fsync: if mains.contains(name) { fsync(2_000, 100_000) } else { Fact::Absent },
            name: Fact::Known(NameAnswer::Right),
            entrances: Fact::Absent,
            setup: HostSetup::default(),
        });
    }
    let of_nodes = addresses.iter().map(|(name, _)| lease("kube-node-lease", name.as_str(), 40));
    let of_controllers = ["kube-controller-manager", "kube-scheduler"].map(|name| lease("kube-system", name, 15));
    let endpoint = |n: u8| EndpointSeen { pod: format!("coredns-{n}"), node: Some(format!("work-{n}")), ready: true };
    if matches!(lab.api().pods, Fact::Unknown(_)) {
        lab.api().pods = Fact::Known(Vec::new());
    }
    lab.api().health = Some(ApiHealth {
        leases: Fact::Known(of_nodes.chain(of_controllers).collect()),
        budgets: Fact::Known(TightBudgets::default()),
        dns: Fact::Known(vec![endpoint(1), endpoint(2)]),
        load_balancers: Fact::Known(Vec::new()),
    });
}

/// A cluster that answered all questions of the doctor well, after `break_it` has changed its observation.
fn changed_lab(break_it: impl FnOnce(&mut Lab)) -> Lab {
    let mut lab = Lab::settled(3, 2);
    answer(&mut lab);
    break_it(&mut lab);
    lab
}

fn health<'a>(lab: &'a mut Lab, name: &str) -> &'a mut HostHealth {
    lab.host(name).health.as_mut().unwrap()
}

fn api_health(lab: &mut Lab) -> &mut ApiHealth {
    lab.api().health.as_mut().unwrap()
}

fn only_problem(lab: &Lab) -> Problem {
    let mut all = problems(lab);
    assert_eq!(all.len(), 1, "{all:#?}");
    all.remove(0)
}

#[track_caller]
fn has_none(lab: &Lab, kind: Kind) {
    let found = problems(lab);
    assert!(found.iter().all(|problem| problem.kind != kind), "{found:#?}");
}

#[test]
fn a_healthy_cluster_has_no_problems() {
    check(&changed_lab(|_| ()), &[]);
}

#[test]
fn an_observation_without_health_can_be_read() {
    let plain = serde_json::to_string(&Lab::settled(3, 2).seen).unwrap();
    assert!(!plain.contains("\"health\"") && !plain.contains("\"pressures\""), "what nobody asked is not written");
    let seen = changed_lab(|_| ()).seen;
    let written = serde_json::to_string(&seen).unwrap();
    assert_eq!(serde_json::from_str::<Observed>(&written).unwrap(), seen);
}

#[test]
fn health_does_not_change_a_plan() {
    let plain = Lab::settled(3, 2);
    assert_eq!(changed_lab(|lab| health(lab, "work-1").routes.clear()).plan(), plain.plan());
}

#[test]
fn a_disk_that_is_slow_for_etcd_is_found() {
    let taking = |us: u64, total: u64| changed_lab(|lab| health(lab, "main-1").etcd_fsync = fsync(us, total));
    check(&taking(9_000, 100_000), &[]);
    check(&taking(40_000, 100_000), &[("main-1", Kind::EtcdFsync, false)]);
    let reported = only_problem(&taking(40_000, 100_000));
    assert_eq!(reported.what, "the disk is slow: one in a hundred writes of etcd takes 39.9 ms or longer");
    assert_eq!(reported.evidence, ["100000 writes since etcd started; etcd advises at most 10.0 ms"]);
    assert_eq!(reported.severity, Severity::Warning);
    assert_eq!(only_problem(&taking(400_000, 100_000)).severity, Severity::Error, "a heartbeat is late");
    check(&taking(400_000, 10), &[]);
    let mut shared = taking(400_000, 100_000);
    shared.spec.environment = Environment::Local;
    has_none(&shared, Kind::EtcdFsync);
}

#[test]
fn a_file_system_that_is_full_explains_the_pressure() {
    let full = |room: FileSystem| {
        changed_lab(|lab| {
            lab.spec.profile.settings.eviction_hard.insert("nodefs.available".into(), "10%".into());
            _ = health(lab, "work-1").file_systems.insert("/var/lib/containerd".into(), room);
        })
    };
    let room = FileSystem { bytes: 100 << 30, free_bytes: 11 << 30, inodes: 0, free_inodes: 0 };
    check(&full(room), &[]);
    let little = FileSystem { free_bytes: 9 << 30, ..room };
    check(&full(little), &[("work-1", Kind::DiskFull, false)]);
    assert_eq!(only_problem(&full(little)).evidence, ["9216 of 102400 MB are free, below 10 %"]);
    let crowded = FileSystem { inodes: 1_000, free_inodes: 10, ..room };
    assert_eq!(only_problem(&full(crowded)).evidence, ["10 of 1000 inodes are free, below 5 %"]);
    let mut lab = full(little);
    lab.api().nodes.get_mut("work-1").unwrap().pressures = ["DiskPressure".to_owned()].into();
    check(&lab, &[("work-1", Kind::DiskFull, false), ("work-1", Kind::Pressure, false)]);
    assert_eq!(problems(&lab)[1].cause, "the file system at /var/lib/containerd is nearly full");
}

#[test]
fn pressure_on_a_node_is_explained() {
    for word in ["DiskPressure", "MemoryPressure", "PIDPressure"] {
        let lab = changed_lab(|lab| lab.api().nodes.get_mut("work-1").unwrap().pressures = [word.to_owned()].into());
        check(&lab, &[("work-1", Kind::Pressure, false)]);
        assert_eq!(only_problem(&lab).evidence, [format!("its Node has the condition {word}")]);
    }
}

#[test]
fn missing_routes_are_named() {
    let lab = changed_lab(|lab| health(lab, "work-1").routes.clear());
    check(&lab, &[("work-1", Kind::Route, false)]);
    assert_eq!(only_problem(&lab).evidence.len(), 4);
    let lab = changed_lab(|lab| {
        health(lab, "work-1").routes.clear();
        lab.stop("work-1", "flanneld.service", "failed");
    });
    check(&lab, &[("work-1", Kind::UnitDown, true), ("work-1", Kind::Route, true)]);
    assert_eq!(problems(&lab)[1].cause, "flanneld.service, which sets the routes, does not run");
}

#[test]
fn a_route_must_lead_to_its_node() {
    let astray = |link: &'static str| {
        changed_lab(move |lab| {
            let routes = &mut health(lab, "work-1").routes;
            let mut first = routes.pop_first().unwrap();
            (first.via, first.link) = (Some([198, 18, 9, 9].into()), link.into());
            routes.insert(first);
        })
    };
    let reported = only_problem(&astray("eth0"));
    assert!(
        reported.evidence[0].ends_with("goes via 198.18.9.9, but main-1 has the address 198.18.0.11"),
        "{reported:?}"
    );
    check(&astray("flannel.1"), &[]);
}

#[test]
fn no_route_is_expected_to_silent_nodes_or_with_external_networks() {
    let lab = changed_lab(|lab| {
        let gone = lab.api().nodes["work-2"].pod_cidr.unwrap();
        health(lab, "work-1").routes.retain(|route| route.to != gone);
        lab.silence("work-2");
    });
    has_none(&lab, Kind::Route);
    let mut lab = changed_lab(|lab| health(lab, "work-1").routes.clear());
    lab.spec.network.mode = NetworkMode::External;
    has_none(&lab, Kind::Route);
}

fn set_mtu(lab: &mut Lab, name: &str, mtu: u32) {
    health(lab, name).links.get_mut("eth0").unwrap().mtu = mtu;
}

#[test]
fn small_and_differing_mtus_are_found() {
    let lab = changed_lab(|lab| set_mtu(lab, "work-1", 1400));
    check(&lab, &[("work-1", Kind::Mtu, false)]);
    assert_eq!(only_problem(&lab).what, "the MTU of its interface eth0 is 1400, that of most other nodes 1500");
    let all =
        |mtu: u32| changed_lab(|lab| lab.spec.nodes.clone().keys().for_each(|name| set_mtu(lab, name.as_str(), mtu)));
    check(&all(1450), &[("cluster", Kind::Mtu, false)]);
    check(&all(9000), &[]);
    let other = Link { mtu: 500, addresses: [].into() };
    check(&changed_lab(|lab| _ = health(lab, "work-1").links.insert("docker0".into(), other)), &[]);
}

#[test]
fn dns_without_ready_pods_is_one_problem() {
    let silent = |lab: &mut Lab| {
        for name in ["main-1", "main-2", "main-3", "work-1", "work-2"] {
            health(lab, name).name = Fact::Known(NameAnswer::Silence);
        }
    };
    let lab = changed_lab(|lab| {
        silent(lab);
        match &mut api_health(lab).dns {
            Fact::Known(pods) => pods.iter_mut().for_each(|pod| pod.ready = false),
            other => panic!("{other:?}"),
        }
    });
    check(&lab, &[("cluster", Kind::Dns, false)]);
    assert_eq!(only_problem(&lab).evidence, ["coredns-1 on work-1 is not ready", "coredns-2 on work-2 is not ready"]);
    let mut elsewhere = changed_lab(silent);
    elsewhere.spec.components.dns = Dns::None;
    has_none(&elsewhere, Kind::Dns);
    let mut early = changed_lab(silent);
    early.api().objects.remove("Service/kube-system/kube-dns");
    has_none(&early, Kind::Dns);
}

#[test]
fn a_node_without_dns_answers_is_found_with_the_cause() {
    let deaf = |answer: NameAnswer| changed_lab(|lab| health(lab, "work-1").name = Fact::Known(answer));
    let lab = deaf(NameAnswer::Silence);
    check(&lab, &[("work-1", Kind::Dns, false)]);
    assert_eq!(only_problem(&lab).evidence[..2], ["172.20.0.10 gave no answer", "2 pods of CoreDNS are ready"]);
    let wrong = only_problem(&deaf(NameAnswer::Wrong("NXDOMAIN".into())));
    assert_eq!(wrong.evidence[0], "172.20.0.10 answers NXDOMAIN, not 172.20.0.1");
    let mut lab = deaf(NameAnswer::Silence);
    lab.stop("work-1", "kube-proxy.service", "failed");
    check(&lab, &[("work-1", Kind::UnitDown, true), ("work-1", Kind::Dns, true)]);
    let unknown = changed_lab(|lab| health(lab, "work-1").name = Fact::Unknown("no way there".into()));
    check(&unknown, &[("work-1", Kind::Unseen, false)]);
}

#[test]
fn a_file_that_cannot_be_read_is_reported() {
    let path = "/etc/containerd/certs.d/docker.io/hosts.toml";
    let why = || Fact::Unknown("auth.json can't be read".into());
    let lab = changed_lab(|lab| _ = lab.host("work-1").files.insert(path.into(), why()));
    check(&lab, &[("work-1", Kind::Unseen, false)]);
    assert_eq!(only_problem(&lab).evidence, [format!("the content of {path}: auth.json can't be read")]);
}

fn expire(lab: &mut Lab, name: &str) {
    let Fact::Known(leases) = &mut api_health(lab).leases else { panic!("no leases") };
    leases.iter_mut().filter(|lease| lease.name == name).for_each(|lease| lease.age_s = 300);
}

#[test]
fn a_controller_without_a_holder_is_found() {
    let lab = changed_lab(|lab| expire(lab, "kube-scheduler"));
    check(&lab, &[("cluster", Kind::Lease, false)]);
    let reported = only_problem(&lab);
    assert_eq!(reported.what, "no scheduler is active: new pods stay pending");
    assert_eq!(reported.evidence[0], "kube-scheduler renewed its lease 300 s ago; it lasts 15 s");
    let lab = changed_lab(|lab| {
        expire(lab, "kube-controller-manager");
        for main in ["main-1", "main-2", "main-3"] {
            lab.stop(main, "kube-controller-manager.service", "failed");
        }
    });
    let reported = problems(&lab).into_iter().find(|problem| problem.kind == Kind::Lease).unwrap();
    assert_eq!(reported.what, "no controller-manager is active: lost pods are not replaced");
    assert_eq!(reported.cause, "it does not run on any main that answers");
    assert!(matches!(reported.fix, Fix::Apply(steps) if steps.len() == 3));
}

#[test]
fn ages_of_leases_are_ignored_where_clocks_differ() {
    let lab = changed_lab(|lab| {
        expire(lab, "kube-scheduler");
        lab.host("main-1").facts.clock_offset_ms = 600_000;
    });
    check(&lab, &[("main-1", Kind::Clock, false)]);
}

#[test]
fn an_expired_node_lease_shows_a_silent_kubelet() {
    let lab = changed_lab(|lab| {
        expire(lab, "work-1");
        not_ready(lab, "work-1");
        lab.stop("work-1", KUBELET, "failed");
    });
    check(&lab, &[("work-1", Kind::UnitDown, true), ("work-1", Kind::NodeNotReady, true)]);
    assert_eq!(problems(&lab)[1].evidence[1], "work-1 renewed its lease 300 s ago; it lasts 40 s");
    check(&changed_lab(|lab| expire(lab, "work-1")), &[("work-1", Kind::Lease, false)]);
}

#[test]
fn budgets_that_block_evictions_are_found() {
    let budget = |name: &str, healthy: u32| {
        let (namespace, name) = ("shop".to_owned(), name.to_owned());
        BudgetSeen { namespace, name, pods: 3, healthy, needed: 3 }
    };
    let seen = |budgets: Vec<BudgetSeen>| Fact::Known(budgets.into_iter().collect());
    let lab = changed_lab(|lab| api_health(lab).budgets = seen(vec![budget("web", 3), budget("db", 2)]));
    check(&lab, &[("cluster", Kind::EvictionBlocked, false), ("cluster", Kind::EvictionBlocked, false)]);
    let reported: Vec<_> = problems(&lab).into_iter().map(|problem| (problem.what, problem.evidence)).collect();
    let wanted = [
        (
            "1 disruption budget allows no eviction, although all pods are healthy",
            "shop/web: 3 of 3 pods are healthy, the budget requires 3",
        ),
        (
            "1 disruption budget allows no eviction, since too few pods are healthy",
            "shop/db: 2 of 3 pods are healthy, the budget requires 3",
        ),
    ];
    assert_eq!(reported, wanted.map(|(what, seen)| (what.to_owned(), vec![seen.to_owned()])));
    let many = (0..70).map(|at| budget(&format!("web-{at:02}"), 3)).chain([budget("db", 2), budget("cache", 1)]);
    let lab = changed_lab(|lab| api_health(lab).budgets = seen(many.collect()));
    let reported: Vec<_> = problems(&lab).into_iter().map(|problem| (problem.what, problem.evidence)).collect();
    let [(few, _), (many, named)] = &reported[..] else { panic!("{reported:?}") };
    assert_eq!(
        few, "2 disruption budgets allow no eviction, since too few pods are healthy",
        "they come after seventy"
    );
    assert_eq!(many, "70 disruption budgets allow no eviction, although all pods are healthy");
    assert_eq!((named.len(), named[5].as_str()), (6, "and 65 more"));
}

#[test]
fn an_external_entrance_without_connections_is_found() {
    const AT: &str = "apps.example.org:443";
    let found = |answers: &[(&str, bool)]| {
        let lab = changed_lab(|lab| {
            for (name, is_open) in answers {
                let entrances = Fact::Known([(AT.to_owned(), *is_open)].into());
                lab.host(name).health.as_mut().unwrap().entrances = entrances;
            }
        });
        problems(&lab).into_iter().map(|problem| (problem.kind, problem.what, problem.evidence)).collect::<Vec<_>>()
    };
    assert_eq!(found(&[("main-1", true), ("main-2", true)]), []);
    let reported = |what: &str, evidence: [&str; 2]| {
        vec![(
            Kind::Entrance,
            format!("{what} connect to the external entrance {AT}"),
            evidence.map(str::to_owned).to_vec(),
        )]
    };
    let closed = "could not connect within 3 s";
    let [one, other] = [format!("main-1 {closed}"), format!("main-2 {closed}")];
    assert_eq!(found(&[("main-1", false), ("main-2", false)]), reported("no node can", [&one, &other]));
    let some = reported("some nodes can't", [&one, "main-2 can connect"]);
    assert_eq!(found(&[("main-1", false), ("main-2", true)]), some);
}

fn balanced(name: &str, is_local: bool, addresses: &[u8]) -> LoadBalancerSeen {
    let addresses = addresses.iter().map(|last| [198, 18, 0, *last].into()).collect();
    LoadBalancerSeen { namespace: "shop".to_owned(), name: name.to_owned(), is_local, addresses }
}

/// The problems with Services if `cluster.toml` has these ranges for Services and the API has the Services in `seen`.
fn about_services(ranges: &[&str], seen: &[LoadBalancerSeen]) -> Vec<(String, Vec<String>)> {
    let lab = changed_lab(|lab| {
        serve(lab, ranges);
        api_health(lab).load_balancers = Fact::Known(seen.to_vec());
    });
    let of_services = |problem: &Problem| problem.kind == Kind::LoadBalancer;
    problems(&lab).into_iter().filter(of_services).map(|problem| (problem.what, problem.evidence)).collect()
}

#[test]
fn unreachable_services_are_found() {
    let reported = |what: &str, evidence: &str| vec![(what.to_owned(), vec![evidence.to_owned()])];
    let ranges = ["198.18.0.30-198.18.0.31"];
    assert_eq!(about_services(&ranges, &[balanced("web", false, &[31])]), []);
    let waits = reported("1 Service of type LoadBalancer has no address", "shop/web: no address");
    assert_eq!(about_services(&ranges, &[balanced("web", false, &[])]), waits);
    assert_eq!(about_services(&[], &[balanced("web", false, &[])]), waits, "nobody gives any");
    let astray = reported(
        "1 Service of type LoadBalancer has an address that [entrance.apps] does not list",
        "shop/web: 198.18.0.40",
    );
    assert_eq!(about_services(&ranges, &[balanced("web", false, &[40])]), astray);
    assert_eq!(about_services(&[], &[balanced("web", true, &[40])]), [], "it is somebody else's");
    let local = reported(
        "1 Service of type LoadBalancer may be unreachable because of `externalTrafficPolicy: Local`",
        "shop/web: 198.18.0.30",
    );
    assert_eq!(about_services(&ranges, &[balanced("web", true, &[30])]), local);
    let many: Vec<LoadBalancerSeen> = (0..7).map(|at| balanced(&format!("web-{at}"), false, &[])).collect();
    let (what, evidence) = about_services(&ranges, &many).remove(0);
    assert_eq!(what, "7 Services of type LoadBalancer have no address");
    assert_eq!(evidence[5], "and 2 more");
}

#[test]
fn unanswered_questions_are_reported() {
    const SLOW: &str = "no answer within 10 s";
    let lab = changed_lab(|lab| {
        api_health(lab).budgets = Fact::Unknown(SLOW.to_owned());
        lab.host("main-1").health.as_mut().unwrap().etcd_fsync = Fact::Unknown(SLOW.to_owned());
        lab.host("work-1").health.as_mut().unwrap().name = Fact::Unknown("bash is missing".to_owned());
    });
    let unseen = [("cluster", Kind::Unseen, false), ("main-1", Kind::Unseen, false), ("work-1", Kind::Unseen, false)];
    check(&lab, &unseen);
    let reported: Vec<_> = problems(&lab).into_iter().map(|problem| problem.evidence.concat()).collect();
    assert_eq!(
        reported,
        [
            "disruption budgets: no answer within 10 s",
            "how long etcd's writes take: no answer within 10 s",
            "whether names of Services resolve: bash is missing"
        ]
    );
}

#[test]
fn unsupported_version_skew_is_found() {
    let mut lab = Lab::settled_at("1.29.15", 3, 2);
    "v1.25.3".clone_into(&mut lab.api().nodes.get_mut("work-1").unwrap().kubelet_version);
    lab.silence("work-1");
    let found = problems(&lab);
    let of_cluster = |problem: &&Problem| problem.kind == Kind::VersionSkew && problem.subject == "cluster";
    let broken = found.iter().find(of_cluster).unwrap();
    assert_eq!(broken.severity, Severity::Error);
    let reported = |demand: &String| demand == "required: kubelet on work-1 is 1.26 or newer, now 1.25.3";
    assert!(broken.evidence.iter().any(reported), "{broken:?}");
}

#[test]
fn a_machine_that_left_and_came_back_is_stopped_by_the_plan() {
    let mut lab = changed_lab(|_| ());
    lab.retire("work-2");
    has_none(&lab, Kind::Zombie);
    lab.api().nodes.remove("work-2");
    check(&lab, &[("work-2", Kind::Zombie, true)]);
    assert_eq!(only_problem(&lab).what, "it has left the cluster, but its units still run");
    let units = &lab.host("work-2").units;
    let there: Vec<String> =
        units.iter().filter(|(_, seen)| seen.known().is_some()).map(|(unit, _)| unit.clone()).collect();
    there.iter().for_each(|unit| lab.stop("work-2", unit, "inactive"));
    has_none(&lab, Kind::Zombie);
}

#[test]
fn nodes_and_members_without_a_table_are_found() {
    let mut lab = changed_lab(|lab| {
        let like = lab.api().nodes["work-1"].clone();
        lab.api().nodes.insert("work-9".into(), like);
        lab.take_in(9);
    });
    check(&lab, &[("cluster", Kind::Zombie, false), ("work-9", Kind::Zombie, false)]);
    let reported = problems(&lab);
    assert_eq!(
        reported[0].what,
        format!("an etcd member answers at {}, but cluster.toml has no main with this address", url(9))
    );
    assert_eq!(reported[1].what, "its Node is Ready, but cluster.toml has no such node");
    let like = lab.spec.nodes[&node("work-1")].clone();
    lab.spec.retired.insert(node("work-9"), like);
    let found = problems(&lab);
    assert!(found.iter().all(|problem| problem.subject != "work-9"), "it leaves: {found:#?}");
}

#[test]
fn a_copy_of_a_volume_is_found() {
    let found = |mut lab: Lab, settings, id: fn(&VolumeNote) -> &str| {
        lab.spec.settings = settings;
        answer(&mut lab);
        let id = id(lab.volume("work-1").note.as_ref().unwrap()).to_owned();
        health(&mut lab, "work-1").disks_with_one_id.insert(id, ["/dev/sdb", "/dev/sdc"].map(str::to_owned).into());
        problems(&lab).into_iter().find(|problem| problem.kind == Kind::DiskCopy).map(|problem| problem.severity)
    };
    let (earlier, newest) = (SettingsVersion::V2, SettingsVersion::V3);
    assert_eq!(found(Lab::stored(3, 1), earlier, |note| &note.uuid), Some(Severity::Error));
    assert_eq!(found(Lab::stored(3, 1), newest, |note| &note.uuid), Some(Severity::Warning));
    assert_eq!(found(Lab::joined(3, 1), newest, |note| note.members.values().next().unwrap()), Some(Severity::Error));
    assert_eq!(found(Lab::stored(3, 1), newest, |_| "that-of-two-paths-to-another-disk"), None);
}
