//! Provokes each problem once, and checks that the doctor finds this problem and no other.

mod backup;
mod health;
mod keys;
mod policies;
mod renewal;
mod settings;
mod share;

use fmp_core::{
    KubeVersion, Severity, bundle,
    observed::{Fact, Machine, Observation, PodSeen},
    resource::CORDONED,
    spec::{ApiEntrance, AppsAddress, AppsEntrance, Environment, SharedAddress},
};

use super::{Fix, Kind, Problem, diagnose, diagnose_in_detail};
use crate::testing::{Lab, node};

const KUBELET: &str = "kubelet.service";

fn problems(lab: &Lab) -> Vec<Problem> {
    diagnose(&lab.spec, &lab.seen, &lab.plan())
}

/// The problems in their order, each with its place, its kind, and whether the plan fixes it.
fn found(lab: &Lab) -> Vec<(String, Kind, bool)> {
    let reported = |problem: Problem| (problem.subject, problem.kind, matches!(problem.fix, Fix::Apply(_)));
    problems(lab).into_iter().map(reported).collect()
}

#[track_caller]
fn check(lab: &Lab, wanted: &[(&str, Kind, bool)]) {
    let wanted: Vec<_> = wanted.iter().map(|(subject, kind, mends)| ((*subject).to_owned(), *kind, *mends)).collect();
    assert_eq!(found(lab), wanted, "{:#?}", problems(lab));
}

/// A cluster of three mains and two work nodes, after `break_it` has changed its observation.
fn changed_lab(break_it: impl FnOnce(&mut Lab)) -> Lab {
    let mut lab = Lab::settled(3, 2);
    break_it(&mut lab);
    lab
}

fn not_ready(lab: &mut Lab, name: &str) {
    let seen = lab.api().nodes.get_mut(name).unwrap();
    seen.ready = false;
    "Kubelet stopped posting node status.".clone_into(&mut seen.message);
}

#[test]
fn a_cluster_in_sync_has_no_problems() {
    check(&Lab::settled(3, 2), &[]);
    check(&Lab::bare(3, 2), &[]);
}

/// A stopped image storage affects only images that a node has not pulled yet.
#[test]
fn an_image_storage_that_is_silent_or_lacks_something_is_found() {
    let changed_lab = |break_it: &dyn Fn(&mut Lab)| {
        let mut lab = Lab::pulling(3, 2);
        break_it(&mut lab);
        lab
    };
    check(&changed_lab(&|_| ()), &[]);
    let stopped = changed_lab(&|lab| lab.stop("images-1", "fmp-registry.service", "failed"));
    check(&stopped, &[("images-1", Kind::UnitDown, true), ("images-1", Kind::ImageStorage, true)]);
    let silent =
        changed_lab(&|lab| _ = lab.seen.hosts.insert(node("images-1"), Fact::Unknown("no route to host".into())));
    check(&silent, &[("images-1", Kind::HostSilent, false), ("images-1", Kind::ImageStorage, false)]);
    assert_eq!(problems(&silent)[1].evidence, ["no route to host"]);
    let lacks = changed_lab(&|lab| {
        let host = lab.host("images-1");
        let link = host.files.keys().find(|path| path.ends_with("/3.9/current/link")).cloned().unwrap();
        host.files.insert(link, Fact::Absent);
    });
    check(&lacks, &[("images-1", Kind::ImageStorage, true)]);
    assert_eq!(problems(&lacks)[0].evidence, ["registry.k8s.io/pause:3.9"]);
}

#[test]
fn a_unit_that_is_down_explains_its_node() {
    let lab = changed_lab(|lab| {
        lab.stop("work-1", "fmp-balancer.service", "failed");
        not_ready(lab, "work-1");
    });
    check(&lab, &[("work-1", Kind::UnitDown, true), ("work-1", Kind::NodeNotReady, true)]);
    let node = &problems(&lab)[1];
    assert_eq!(node.cause, "fmp-balancer.service does not run");
    assert_eq!(node.evidence, ["Kubelet stopped posting node status."]);
}

#[test]
fn a_node_without_a_known_cause_gets_general_advice() {
    check(&changed_lab(|lab| not_ready(lab, "work-1")), &[("work-1", Kind::NodeNotReady, false)]);
}

#[test]
fn a_node_without_its_kubelet_gets_it_back() {
    let lab = changed_lab(|lab| {
        lab.clear("work-1");
        not_ready(lab, "work-1");
    });
    check(&lab, &[("work-1", Kind::NodeNotReady, true)]);
    assert_eq!(problems(&lab)[0].cause, "kubelet.service is not installed");
}

#[test]
fn a_silent_host_with_a_ready_node_is_a_warning() {
    let lab = changed_lab(|lab| lab.silence("work-1"));
    check(&lab, &[("work-1", Kind::HostSilent, false)]);
    assert_eq!(problems(&lab)[0].severity, Severity::Warning, "its Node is Ready");
    let lab = changed_lab(|lab| {
        lab.silence("work-1");
        not_ready(lab, "work-1");
    });
    check(&lab, &[("work-1", Kind::HostSilent, false), ("work-1", Kind::NodeNotReady, false)]);
    assert_eq!(problems(&lab)[0].severity, Severity::Error);
}

/// The machine of `work-1` is off.
fn switched_off(mut lab: Lab) -> Lab {
    lab.silence("work-1");
    let machines =
        lab.spec.nodes.keys().map(|name| (name.clone(), Machine { running: *name != node("work-1"), kind: None }));
    lab.seen.machines = Fact::Known(machines.collect());
    lab
}

#[test]
fn a_machine_that_is_off_is_reported_as_off() {
    check(&switched_off(Lab::settled(3, 2)), &[("work-1", Kind::MachineOff, false)]);
    let ours = Lab::settled_as(3, 2, |spec| spec.environment = Environment::Local);
    check(&switched_off(ours), &[("work-1", Kind::MachineOff, true)]);
}

#[test]
fn a_clock_that_is_off_and_a_disk_that_is_full_are_found() {
    let lab = changed_lab(|lab| lab.host("work-1").facts.clock_offset_ms = 600_000);
    check(&lab, &[("work-1", Kind::Clock, false)]);
    let lab = changed_lab(|lab| {
        lab.spec.profile.host.root_free_percent = 15;
        let facts = &mut lab.host("work-1").facts;
        (facts.root_bytes, facts.root_free_bytes) = (100_000_000_000, 1_000_000_000);
    });
    check(&lab, &[("work-1", Kind::DiskFull, false)]);
}

#[test]
fn expired_and_expiring_certificates_are_found() {
    let path = "/etc/kubernetes/pki/apiserver.crt";
    let ending = |left: i64| {
        changed_lab(|lab| {
            let now = lab.seen.now;
            match lab.host("main-1").certificates.get_mut(path) {
                Some(Fact::Known(seen)) => seen.not_after = now + left,
                other => panic!("{other:?}"),
            }
        })
    };
    check(&ending(-1), &[("main-1", Kind::Certificate, true)]);
    check(&ending(24 * 60 * 60), &[("main-1", Kind::Certificate, true)]);
    check(&ending(1_000 * 24 * 60 * 60), &[]);
}

#[test]
fn a_certificate_that_is_not_valid_yet_is_found() {
    let lab = changed_lab(|lab| {
        let now = lab.seen.now;
        match lab.host("work-1").certificates.values_mut().next() {
            Some(Fact::Known(seen)) => seen.not_before = now + 2 * 24 * 60 * 60,
            other => panic!("{other:?}"),
        }
    });
    let reported = &problems(&lab)[0];
    assert_eq!(
        (reported.subject.as_str(), reported.kind, reported.severity),
        ("work-1", Kind::Certificate, Severity::Error)
    );
    assert!(
        reported.what.ends_with("is not valid yet") && reported.evidence[0].ends_with("valid in 2 days"),
        "{reported:?}"
    );
}

/// A cluster whose mains share an address. The hosts in `holders` have that address.
fn with_entrance(holders: &[&str]) -> Lab {
    let shared = SharedAddress { address: [198, 18, 0, 10].into(), port: 8443, router_id: 10 };
    let mut lab = Lab::settled_as(3, 2, |spec| spec.api_entrance = ApiEntrance::Keepalived(shared));
    for holder in holders {
        lab.host(holder).facts.addresses.insert(shared.address);
    }
    lab
}

#[test]
fn an_entrance_has_one_holder() {
    check(&with_entrance(&["main-2"]), &[]);
    check(&with_entrance(&[]), &[("cluster", Kind::Entrance, false)]);
    let lab = with_entrance(&["main-1", "main-3"]);
    check(&lab, &[("cluster", Kind::Entrance, false)]);
    assert_eq!(
        problems(&lab)[0].what,
        "main-1 and main-3 have the address of the API's entrance 198.18.0.10:8443 at the same time"
    );
    let mut lab = with_entrance(&[]);
    for main in ["main-1", "main-2", "main-3"] {
        lab.stop(main, "fmp-entrance.service", "failed");
    }
    let of_cluster = problems(&lab).into_iter().find(|problem| problem.kind == Kind::Entrance).unwrap();
    assert!(matches!(of_cluster.fix, Fix::Apply(steps) if steps.len() == 3));
    let mut lab = with_entrance(&[]);
    lab.silence("main-1");
    assert!(problems(&lab).iter().all(|problem| problem.kind != Kind::Entrance), "the silent host may have it");
    let leaver = lab.spec.nodes.remove(&node("main-1")).unwrap();
    lab.spec.retired.insert(node("main-1"), leaver);
    assert!(problems(&lab).iter().all(|problem| problem.kind != Kind::Entrance), "also while it leaves");
}

/// The units of both entrances have the same name.
#[test]
fn steps_for_one_entrance_do_not_fix_the_other() {
    let shared =
        AppsAddress { address: [198, 18, 0, 20].into(), ports: [80].into(), router_id: 20, services: Vec::new() };
    let api = SharedAddress { address: [198, 18, 0, 10].into(), port: 8443, router_id: 10 };
    let mut lab = Lab::settled_as(3, 2, |spec| {
        spec.apps_entrance = AppsEntrance::Keepalived(shared.clone());
        spec.api_entrance = ApiEntrance::Keepalived(api);
    });
    lab.host("main-1").facts.addresses.insert(api.address);
    lab.stop("main-2", "fmp-entrance.service", "failed");
    let found = problems(&lab);
    let of_apps = found.iter().find(|problem| problem.what.starts_with("no work node has the address")).unwrap();
    assert!(matches!(of_apps.fix, Fix::Hand(_)), "{of_apps:?}");
}

/// A cluster whose work nodes share an address. The hosts in `holders` have that address.
fn with_apps_entrance(ports: &[u16], holders: &[&str]) -> Lab {
    let (address, ports) = ([198, 18, 0, 20].into(), ports.iter().copied().collect());
    let shared = AppsAddress { address, ports, router_id: 20, services: Vec::new() };
    let mut lab = Lab::settled_as(3, 2, |spec| spec.apps_entrance = AppsEntrance::Keepalived(shared.clone()));
    for holder in holders {
        lab.host(holder).facts.addresses.insert(address);
    }
    lab
}

#[test]
fn the_applications_entrance_has_one_holder_among_the_work_nodes() {
    check(&with_apps_entrance(&[80], &["work-2"]), &[]);
    let nobody = with_apps_entrance(&[80, 443], &[]);
    check(&nobody, &[("cluster", Kind::Entrance, false)]);
    let reported = &problems(&nobody)[0];
    assert_eq!(reported.what, "no work node has the address of the applications' entrance 198.18.0.20");
    assert_eq!(
        reported.cause,
        "a work node takes the address only while it accepts connections on port 80 and 443, and none does"
    );
    assert_eq!(reported.evidence.len(), 2);
    assert!(problems(&with_apps_entrance(&[], &[]))[0].cause.starts_with("keepalived runs on no work node"));
    let twice = with_apps_entrance(&[80], &["work-1", "main-1"]);
    assert_eq!(
        problems(&twice)[0].what,
        "main-1 and work-1 have the address of the applications' entrance 198.18.0.20 at the same time"
    );
    let mut lab = with_apps_entrance(&[80], &[]);
    lab.silence("work-1");
    assert!(problems(&lab).iter().all(|problem| problem.kind != Kind::Entrance), "the silent host may have it");
}

/// Gives Services addresses from these ranges. The bundle then also has the image of `MetalLB`, which assigns the
/// addresses.
fn serve(lab: &mut Lab, ranges: &[&str]) {
    let services = ranges.iter().map(|range| range.parse().unwrap()).collect();
    let shared = AppsAddress { address: [198, 18, 0, 20].into(), ports: [].into(), router_id: 20, services };
    lab.spec.apps_entrance = AppsEntrance::Keepalived(shared);
    let mut image = lab.lock.entry("busybox-image").unwrap().clone();
    image.name = "metallb-controller-image".parse().unwrap();
    image.kind = bundle::Kind::Image("quay.io/metallb/controller:v0.15.3".to_owned());
    lab.lock.insert(image);
}

#[test]
fn addresses_for_services_must_be_with_the_entrance() {
    let found = |held: &[(&str, u8)]| {
        let mut lab = with_apps_entrance(&[], &[]);
        serve(&mut lab, &["198.18.0.30-198.18.0.31"]);
        for (name, last) in held {
            lab.host(name).facts.addresses.insert([198, 18, 0, *last].into());
        }
        let entrance = |problem: &Problem| problem.kind == Kind::Entrance;
        problems(&lab).into_iter().filter(entrance).flat_map(|problem| problem.evidence).collect::<Vec<_>>()
    };
    assert_eq!(found(&[("work-1", 20), ("work-1", 30), ("work-1", 31)]), [""; 0]);
    assert_eq!(found(&[("work-1", 20), ("work-1", 30)]), ["work-1 lacks 198.18.0.31"]);
    let lacks = "work-1 lacks 2 addresses, 198.18.0.30 is the first";
    assert_eq!(found(&[("work-1", 20), ("work-2", 31)]), [lacks, "work-2 has 198.18.0.31"]);
    let nobody = found(&[]);
    assert!(nobody.len() == 2 && nobody.iter().all(|line| line.contains("fmp-entrance.service")), "{nobody:?}");
}

#[test]
fn a_member_that_is_down_is_found_with_the_state_of_its_unit() {
    let lab = changed_lab(|lab| {
        lab.stop("main-2", "etcd.service", "failed");
        lab.member(2).healthy = Fact::Known(false);
    });
    check(&lab, &[("main-2", Kind::UnitDown, true), ("main-2", Kind::EtcdMember, true)]);
    assert_eq!(problems(&lab)[1].evidence[0], "https://198.18.0.12:2380, 2 of 3 voters are healthy");
}

#[test]
fn etcd_that_does_not_answer_is_explained_by_its_mains() {
    let lab = changed_lab(|lab| {
        lab.stop("main-1", "etcd.service", "inactive");
        lab.stop("main-2", "etcd.service", "inactive");
        lab.seen.etcd = Fact::Unknown("etcd has no quorum".into());
    });
    let first = &problems(&lab)[0];
    assert_eq!((first.kind, first.subject.as_str()), (Kind::EtcdSilent, "cluster"));
    assert!(first.cause.starts_with("2 of 3 mains"), "{first:?}");
    assert!(matches!(&first.fix, Fix::Apply(steps) if steps.len() == 2), "{first:?}");
}

#[test]
fn etcd_that_lost_its_quorum_for_good_goes_on_by_a_consent() {
    let lab = changed_lab(|lab| {
        (2..=3).for_each(|main| lab.wipe(main));
        lab.stop("main-1", "etcd.service", "activating");
        lab.seen.etcd = Fact::Unknown("no leader".into());
    });
    let first = &problems(&lab)[0];
    assert_eq!(first.kind, Kind::EtcdSilent);
    assert!(matches!(&first.fix, Fix::Waits(until) if until.contains("lose-changes")), "{first:?}");
}

#[test]
fn etcd_whose_data_is_lost_is_no_new_cluster() {
    let lab = changed_lab(|lab| {
        (1..=3).for_each(|main| lab.wipe(main));
        lab.seen.etcd = Fact::Absent;
        lab.seen.api = Fact::Unknown("no apiserver answers".into());
    });
    let first = &problems(&lab)[0];
    assert_eq!((first.kind, first.subject.as_str(), first.severity), (Kind::EtcdSilent, "cluster", Severity::Error));
    assert_eq!(first.what, "etcd's data is lost, and with it all objects of the API");
    assert!(matches!(&first.fix, Fix::Waits(until) if until.contains("restore a backup")), "{first:?}");
    let new = Lab::bare(3, 1);
    assert!(problems(&new).iter().all(|problem| problem.kind != Kind::EtcdSilent), "{:#?}", problems(&new));
}

#[test]
fn expired_certificates_are_renewed_instead_of_restoring_a_backup() {
    let lab = changed_lab(|lab| {
        for name in ["main-1", "main-2", "main-3"] {
            let certificates = lab.host(name).certificates.values_mut();
            let leaves = certificates.filter_map(|seen| if let Fact::Known(seen) = seen { Some(seen) } else { None });
            leaves.filter(|seen| !seen.authority).for_each(|seen| seen.not_after = 0);
        }
        lab.seen.etcd = Fact::Unknown("no leader".into());
        lab.seen.api = Fact::Unknown("no apiserver answers".into());
    });
    for problem in &problems(&lab)[..2] {
        let Fix::Apply(steps) = &problem.fix else { panic!("{problem:?}") };
        assert!(steps.iter().any(|step| step.as_str() == "main-1/certificates"), "{problem:?}");
    }
}

#[test]
fn an_alarm_is_reported_with_commands_that_cure_it() {
    let lab = |alarm: &str| changed_lab(|lab| _ = lab.member(1).alarms.insert(alarm.to_owned()));
    for (alarm, command) in [
        ("NOSPACE", "`etcdctl defrag --cluster --command-timeout=10m`, `etcdctl alarm disarm`"),
        ("CORRUPT", "`systemctl stop etcd && rm -r /var/lib/etcd/member` on main-1, then `fmp apply`"),
        ("CORRUPT of a removed member", "run `etcdctl alarm disarm` on a main"),
    ] {
        check(&lab(alarm), &[("main-1", Kind::EtcdAlarm, false)]);
        let Fix::Hand(fix) = &problems(&lab(alarm))[0].fix else { panic!("{alarm}") };
        assert!(fix.contains(command), "{fix}");
    }
    // etcd does not know which member has the right data, so none of them may lose its copy.
    let lab = changed_lab(|lab| (1..=3).for_each(|main| _ = lab.member(main).alarms.insert("CORRUPT".to_owned())));
    let fixes: Vec<Fix> = problems(&lab).into_iter().map(|problem| problem.fix).collect();
    let restore = Fix::Hand("restore a backup".to_owned());
    assert!(fixes.len() == 3 && fixes.iter().all(|fix| *fix == restore), "{fixes:?}");
}

#[test]
fn a_member_that_lags_is_found() {
    check(&changed_lab(|lab| lab.member(3).lag = Some(5_000)), &[("main-3", Kind::EtcdLag, false)]);
    check(&changed_lab(|lab| lab.member(3).lag = Some(10)), &[]);
}

#[test]
fn a_database_that_nears_its_quota_is_found() {
    let quota = Lab::settled(1, 1).spec.profile.settings.etcd_quota_bytes;
    let lab = |percent: u64| changed_lab(|lab| lab.member(1).database_bytes = Some(quota / 100 * percent));
    check(&lab(79), &[]);
    check(&lab(90), &[("main-1", Kind::EtcdDatabase, false)]);
}

fn pod(namespace: &str, name: &str, node: Option<&str>, trouble: &str) -> PodSeen {
    let (node, message) = (node.map(str::to_owned), String::new());
    PodSeen { namespace: namespace.to_owned(), name: name.to_owned(), node, trouble: trouble.to_owned(), message }
}

#[test]
fn pods_are_reported_by_their_kind_of_trouble() {
    let lab = changed_lab(|lab| {
        not_ready(lab, "work-2");
        lab.api().pods = Fact::Known(vec![
            pod("shop", "a", Some("work-1"), "ErrImagePull"),
            pod("shop", "b", Some("work-1"), "ImagePullBackOff"),
            pod("shop", "c", Some("work-1"), "CrashLoopBackOff"),
            pod("kube-system", "coredns-1", None, "Unschedulable"),
            pod("shop", "ends", Some("work-1"), "Terminating"),
            pod("shop", "stuck", Some("work-2"), "Terminating"),
        ]);
    });
    check(
        &lab,
        &[
            ("cluster", Kind::PodUnbound, false),
            ("work-2", Kind::NodeNotReady, false),
            ("cluster", Kind::ImagePull, false),
            ("cluster", Kind::PodFails, false),
            ("cluster", Kind::PodStuck, false),
        ],
    );
    let found = problems(&lab);
    assert_eq!(found[2].evidence, ["shop/a on work-1: ErrImagePull", "shop/b on work-1: ImagePullBackOff"]);
    assert_eq!(found[4].evidence, ["shop/stuck on work-2: Terminating"]);
    let late =
        changed_lab(|lab| lab.api().pods = Fact::Known(vec![pod("shop", "a", Some("work-1"), "ContainerCreating")]));
    check(&late, &[("cluster", Kind::PodFails, false)]);
}

#[test]
fn an_image_of_the_bundle_is_loaded_by_the_plan() {
    let lacking = |namespace: &'static str| {
        changed_lab(move |lab| {
            lab.host("work-1").images = Fact::Known([].into());
            lab.api().pods = Fact::Known(vec![pod(namespace, "a", Some("work-1"), "ErrImageNeverPull")]);
        })
    };
    check(&lacking("kube-system"), &[("cluster", Kind::ImagePull, true)]);
    check(&lacking("shop"), &[("cluster", Kind::ImagePull, false)]);
    let lab = changed_lab(|lab| {
        lab.host("work-1").images = Fact::Known([].into());
        let on = |node: &str| pod("kube-system", node, Some(node), "ErrImageNeverPull");
        lab.api().pods = Fact::Known(vec![on("work-1"), on("work-2")]);
    });
    check(&lab, &[("cluster", Kind::ImagePull, false)]);
}

#[test]
fn terminating_pods_are_fixed_by_starting_their_kubelet() {
    let lab = changed_lab(|lab| {
        not_ready(lab, "work-1");
        lab.stop("work-1", KUBELET, "failed");
        lab.api().pods = Fact::Known(vec![pod("shop", "a", Some("work-1"), "Terminating")]);
    });
    let of_node = [("work-1", Kind::UnitDown, true), ("work-1", Kind::NodeNotReady, true)];
    check(&lab, &[of_node[0], of_node[1], ("cluster", Kind::PodStuck, true)]);
}

#[test]
fn apiservers_and_the_api_are_found() {
    let lab = changed_lab(|lab| _ = lab.api().ready.insert(node("main-2"), Fact::Known(false)));
    check(&lab, &[("main-2", Kind::Apiserver, false)]);
    let lab = changed_lab(|lab| lab.seen.api = Fact::Unknown("no apiserver answers".into()));
    check(&lab, &[("cluster", Kind::ApiSilent, false)]);
}

#[test]
fn a_cordon_by_fmp_is_told_from_one_by_hand() {
    let cordoned = |ours: bool| {
        changed_lab(|lab| {
            let seen = lab.api().nodes.get_mut("work-1").unwrap();
            seen.unschedulable = true;
            if ours {
                seen.labels.insert(CORDONED.to_owned(), "true".to_owned());
            }
        })
    };
    check(&cordoned(true), &[("work-1", Kind::Cordoned, true)]);
    check(&cordoned(false), &[("work-1", Kind::Cordoned, false)]);
}

#[test]
fn a_kubelet_of_another_minor_is_found() {
    let lab = changed_lab(|lab| {
        let older = KubeVersion { minor: 28, patch: 15 };
        lab.api().nodes.get_mut("work-1").unwrap().kubelet_version = format!("v{older}");
    });
    check(&lab, &[("work-1", Kind::VersionSkew, false)]);
}

#[test]
fn members_of_etcd_with_different_minors_are_found() {
    let lab = Lab::settled(3, 2);
    let kinds = |versions: [&str; 3]| -> Vec<Kind> {
        let mut observation = Observation::from(lab.seen.clone());
        let urls = lab.spec.mains().map(|(_, main)| main.peer_url());
        observation.details.etcd_versions = urls.zip(versions.map(str::to_owned)).collect();
        diagnose_in_detail(&lab.spec, &observation, &lab.plan()).iter().map(|problem| problem.kind).collect()
    };
    assert_eq!(kinds(["3.5.21", "3.5.26", "3.5.26"]), []);
    assert_eq!(kinds(["3.5.26", "3.6.5", "3.6.5"]), [Kind::VersionSkew]);
}

#[test]
fn commands_of_a_dead_run_are_found() {
    let lab = changed_lab(|lab| _ = lab.host("work-1").running.insert("fmp-7-work-1-files".into()));
    check(&lab, &[("work-1", Kind::Zombie, false)]);
}

#[test]
fn a_stopped_unit_is_explained_by_its_condition_or_next_boot() {
    let lab = changed_lab(|lab| {
        lab.stop("work-1", KUBELET, "inactive");
        "disabled".clone_into(&mut lab.unit("work-1", KUBELET).enabled);
    });
    assert!(problems(&lab)[0].cause.ends_with("will not start at the next boot"));
    let lab = changed_lab(|lab| {
        lab.stop("main-1", "etcd.service", "inactive");
        lab.unit("main-1", "etcd.service").condition = false;
    });
    assert_eq!(problems(&lab)[0].cause, "a condition in its unit file was not met, so systemd did not start it");
}

#[test]
fn changes_that_wait_are_reported_where_nothing_else_explains_them() {
    let lost = changed_lab(|lab| lab.spec.network.pods = "10.99.0.0/16".parse().unwrap());
    check(&lost, &[("cluster", Kind::PlanWaits, false)]);
    assert_eq!(problems(&lost)[0].severity, Severity::Error);
    // A host that does not answer is one problem, not two.
    let silent = changed_lab(|lab| lab.silence("work-1"));
    assert!(problems(&silent).iter().all(|problem| problem.kind != Kind::PlanWaits), "{:#?}", problems(&silent));
}

/// The apiserver that could not be asked may be the last apiserver that works.
#[test]
fn an_apiserver_that_could_not_be_asked_is_not_restarted() {
    let lab = changed_lab(|lab| {
        _ = lab.api().ready.insert(node("main-3"), Fact::Unknown("no other main can be asked".into()));
    });
    check(&lab, &[("main-3", Kind::Apiserver, false)]);
    let reported = &problems(&lab)[0];
    assert_eq!(reported.severity, Severity::Warning);
    assert!(
        matches!(&reported.fix, Fix::Hand(way) if way.contains("do not restart anything on this one")),
        "{reported:?}"
    );
}

#[test]
fn a_removed_entrance_is_no_problem() {
    let shared = SharedAddress { address: [198, 18, 0, 10].into(), port: 8443, router_id: 10 };
    let mut lab = Lab::settled_as(3, 2, |spec| spec.api_entrance = ApiEntrance::Keepalived(shared));
    lab.spec.api_entrance = ApiEntrance::None;
    for main in ["main-1", "main-2", "main-3"] {
        lab.stop(main, "fmp-entrance.service", "inactive");
        lab.unit(main, "fmp-entrance.service").enabled = "disabled".to_owned();
    }
    let reported = problems(&lab);
    assert!(reported.iter().all(|problem| problem.kind != Kind::UnitDown), "{reported:#?}");
}
