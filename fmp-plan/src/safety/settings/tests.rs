//! Tests changes to `cluster.toml` or a profile while the cluster is running.

use fmp_core::{
    observed::{Fact, ObjectSeen},
    profile::{self, CgroupDriver, Settings, Snapshotter},
    role::paths::unit_file,
    spec::{
        ApiEntrance, AppsAddress, AppsEntrance, Dns, NetworkMode, Node, SharedAddress, Spec,
        keys::{self, Change},
    },
    tree::Tree,
};

use crate::{
    Standing,
    lint::lint,
    testing::{Lab, waits},
};

/// A running cluster whose `cluster.toml` was edited by `change`.
fn lab_with_changed_settings(change: impl FnOnce(&mut Spec)) -> Lab {
    let mut lab = Lab::settled(3, 2);
    lab.rewrite(change);
    lab
}

/// Checks that the plan refuses a change to a setting that is fixed for life.
#[track_caller]
fn check_change_is_refused(change: impl FnOnce(&mut Spec), what: &str, until: &str) {
    let plan = lab_with_changed_settings(change).plan();
    assert_eq!((plan.standing(), plan.steps.len()), (Standing::Blocked, 0), "{:?}", plan.waiting);
    let reason = waits(&plan, what).unwrap_or_else(|| panic!("{:?}", plan.waiting));
    assert!(reason.starts_with(until) && reason.contains("a living cluster keeps this value, since "), "{reason}");
}

#[test]
fn a_living_cluster_keeps_its_ranges_and_its_domain() {
    let pods = |spec: &mut Spec| spec.network.pods = "10.99.0.0/16".parse().unwrap();
    check_change_is_refused(pods, "network.pods = \"10.99.0.0/16\"", "it says the range in which main-1 has 10.");
    let services = |spec: &mut Spec| spec.network.services = "10.98.0.0/16".parse().unwrap();
    check_change_is_refused(services, "network.services = \"10.98.0.0/16\"", "it says 172.20.0.0/16 again");
    let domain = |spec: &mut Spec| spec.network.domain = "corp.local".into();
    check_change_is_refused(domain, "network.domain = \"corp.local\"", "it says cluster.local again");
}

#[test]
fn a_living_cluster_keeps_the_directories_of_its_data() {
    for name in ["etcd", "kubelet", "containerd"] {
        let change = |spec: &mut Spec| {
            let directories = &mut spec.profile.settings.directories;
            let own = match name {
                "etcd" => &mut directories.etcd,
                "kubelet" => &mut directories.kubelet,
                _ => &mut directories.containerd,
            };
            *own = format!("/data/{name}");
        };
        let what = format!("settings.directories.{name} = \"/data/{name}\"");
        check_change_is_refused(change, &what, &format!("it says /var/lib/{name} again"));
    }
}

#[test]
fn a_living_cluster_keeps_the_kind_of_its_network() {
    let mut lab = Lab::settled(3, 1);
    lab.host("work-1").pod_cidr = Some("10.0.3.0/24".parse().unwrap());
    lab.spec.network.mode = NetworkMode::External;
    let plan = lab.plan();
    assert_eq!(plan.standing(), Standing::Blocked);
    assert!(
        waits(&plan, "network.mode = \"external\"").is_some_and(|told| told.contains("`routed` or `flannel` again"))
    );
}

#[test]
fn a_new_cluster_accepts_any_setting() {
    let mut lab = lab_with_changed_settings(|spec| spec.network.domain = "corp.local".into());
    for name in ["main-1", "main-2", "main-3", "work-1", "work-2"] {
        lab.clear(name);
    }
    (lab.seen.etcd, lab.seen.api) = (Fact::Absent, Fact::Absent);
    assert_eq!(lab.plan().waiting, []);
}

#[test]
fn a_file_that_was_edited_on_one_host_is_put_back() {
    let mut lab = Lab::settled(3, 1);
    let path = unit_file("kube-apiserver.service");
    lab.edit("main-2", &path);
    let edited = "--service-account-issuer=https://kubernetes.default.svc.corp.local".to_owned();
    match lab.host("main-2").files.get_mut(&path) {
        Some(Fact::Known(file)) => file.text = Some(edited),
        other => panic!("{other:?}"),
    }
    assert_eq!(lab.plan().standing(), Standing::Steps);
}

/// Checks that an interrupting change waits for its consent, and is planned with the consent.
#[track_caller]
fn check_change_needs_consent(mut lab: Lab, change: impl FnOnce(&mut Spec), what: &str, notices: &str) {
    assert_eq!(lab.plan().standing(), Standing::InSync);
    lab.rewrite(change);
    let plan = lab.plan();
    assert_eq!((plan.standing(), plan.steps.len()), (Standing::Blocked, 0), "{what}: {:?}", plan.changes);
    let reason = waits(&plan, what).unwrap_or_else(|| panic!("{:?}", plan.waiting));
    assert!(reason.contains(notices), "{reason}");
    let consent = reason.split('"').nth(1).unwrap().to_owned();
    lab.agree(&consent);
    let plan = lab.plan();
    assert_eq!((plan.standing(), plan.consents.contains(&consent)), (Standing::Steps, true), "{:?}", plan.waiting);
    assert_eq!(lint(&plan), []);
}

#[test]
fn a_component_is_removed_only_by_consent() {
    let without_dns = |spec: &mut Spec| spec.components.dns = Dns::None;
    check_change_needs_consent(
        Lab::settled(3, 2),
        without_dns,
        "components.dns.kind = \"none\"",
        "every pod: no name of a Service",
    );
    let mut lab = Lab::settled(3, 2);
    for object in ["Deployment/{}/metrics-server", "Deployment/{}/local-path-provisioner", "DaemonSet/{}/traefik"] {
        let seen = Fact::Known(ObjectSeen::of("sha256:0"));
        lab.api().objects.insert(object.replace("{}", "kube-system"), seen);
    }
    let waiting_settings: Vec<String> = lab.plan().waiting.into_iter().map(|waiting| waiting.what).collect();
    assert_eq!(
        waiting_settings,
        ["metrics", "volumes", "ingress"].map(|name| format!("components.{name}.kind = \"none\""))
    );
}

/// An entrance of the API at an address that all mains share.
fn shared_api_entrance(last: u8, port: u16) -> ApiEntrance {
    ApiEntrance::Keepalived(SharedAddress { address: [198, 18, 0, last].into(), port, router_id: 9 })
}

#[test]
fn the_address_of_the_api_changes_by_consent() {
    let lab = || Lab::settled_as(3, 1, |spec| spec.api_entrance = shared_api_entrance(9, 8443));
    let clients = "clients outside the cluster";
    let what = "entrance.api.address = \"198.18.0.8\"";
    check_change_needs_consent(lab(), |spec| spec.api_entrance = shared_api_entrance(8, 8443), what, clients);
    check_change_needs_consent(
        lab(),
        |spec| spec.api_entrance = shared_api_entrance(9, 443),
        "entrance.api.port = \"443\"",
        clients,
    );
    let what = "entrance.api.kind = \"none\"";
    check_change_needs_consent(lab(), |spec| spec.api_entrance = ApiEntrance::None, what, clients);
    let mut first = Lab::settled(3, 1);
    first.rewrite(|spec| spec.api_entrance = shared_api_entrance(9, 8443));
    assert_eq!(first.plan().standing(), Standing::Steps, "nobody used another one");
}

/// An entrance of applications at an address that all work nodes share.
fn shared_apps_entrance(last: u8) -> AppsEntrance {
    let (address, ports) = ([198, 18, 0, last].into(), [80].into());
    AppsEntrance::Keepalived(AppsAddress { address, ports, router_id: 20, services: Vec::new() })
}

#[test]
fn the_address_of_applications_changes_by_consent() {
    let lab = || Lab::settled_as(3, 2, |spec| spec.apps_entrance = shared_apps_entrance(20));
    let clients = "clients of applications";
    let moved = |spec: &mut Spec| spec.apps_entrance = shared_apps_entrance(21);
    check_change_needs_consent(lab(), moved, "entrance.apps.address = \"198.18.0.21\"", clients);
    let none = |spec: &mut Spec| spec.apps_entrance = AppsEntrance::None;
    check_change_needs_consent(lab(), none, "entrance.apps.kind = \"none\"", clients);
}

#[test]
fn addresses_of_services_are_removed_only_by_consent() {
    let mut lab = Lab::settled_as(3, 2, |spec| spec.apps_entrance = shared_apps_entrance(20));
    let Some(Fact::Known(file)) = lab.host("work-1").files.get_mut("/etc/fmp/keepalived.conf") else { panic!() };
    file.text = Some("    virtual_ipaddress_excluded {\n        198.18.0.30/32 dev @LINK@\n    }\n".into());
    let plan = lab.plan();
    let until = waits(&plan, "entrance.apps.services = \"\"").unwrap_or_else(|| panic!("{:?}", plan.waiting));
    assert!(until.starts_with("it says 198.18.0.30 again, or"), "{until}");
}

#[test]
fn changes_that_affect_running_pods_need_a_consent() {
    let driver = |spec: &mut Spec| spec.profile.settings.cgroup_driver = CgroupDriver::Systemd;
    check_change_needs_consent(
        Lab::settled(3, 1),
        driver,
        "settings.cgroup-driver = \"systemd\"",
        "under the old driver",
    );
    let snapshotter = |spec: &mut Spec| spec.profile.settings.snapshotter = Snapshotter::Overlayfs;
    check_change_needs_consent(
        Lab::settled(3, 1),
        snapshotter,
        "settings.snapshotter = \"overlayfs\"",
        "layers of running pods",
    );
    let mode = |spec: &mut Spec| spec.network.mode = NetworkMode::Flannel;
    check_change_needs_consent(Lab::settled(3, 1), mode, "network.mode = \"flannel\"", "pods on different nodes");
}

#[test]
fn a_taint_that_ends_pods_needs_a_consent() {
    let taint = |spec: &mut Spec| _ = work(spec).taints.insert("example.org/gpu=a:NoExecute".into());
    let what = "groups.NAME.taints = \"example.org/gpu=a:NoExecute\"";
    check_change_needs_consent(Lab::settled(3, 2), taint, what, "these pods end at once");
}

type Edit = fn(&mut Spec);

/// Settings that change without any consent, each with an edit that gives it another value.
const CHANGES_WITHOUT_CONSENT: &[(&str, Edit)] = &[
    ("cluster.name", |spec| spec.name = "other".into()),
    ("network.node-prefix", |spec| spec.network.node_prefix = 25),
    ("nodes.NAME.ssh.port", |spec| work(spec).ssh.port = 2222),
    ("nodes.NAME.ssh.jump", |spec| work(spec).ssh_options.jump = Some("bastion".into())),
    ("nodes.NAME.labels.KEY", |spec| _ = work(spec).labels.insert("rack".into(), "b".into())),
    ("nodes.NAME.workloads", |spec| spec.nodes.get_mut("main-1").unwrap().takes_workloads = true),
    ("kubelet.maxPods", |spec| _ = work(spec).kubelet.insert("maxPods".into(), Tree::Whole(20))),
    ("kubelet.KEY", |spec| _ = work(spec).kubelet.insert("podsPerCore".into(), Tree::Whole(9))),
    ("groups.NAME.runtimes.KEY", |spec| _ = work(spec).runtimes.insert("nvidia".into(), "/usr/bin/nvidia".into())),
    ("apiserver.flags.KEY", |spec| _ = spec.apiserver.flags.insert("event-ttl".into(), "2h".into())),
    ("apiserver.audit-policy", |spec| spec.apiserver.audit_policy = Some("rules: []\n".into())),
    ("apiserver.admission.enable", |spec| _ = spec.apiserver.plugins.insert("PodNodeSelector".into())),
    ("components.dns.forward", |spec| spec.components.dns = Dns::Coredns { forward: Some(Vec::new()) }),
    ("settings.restrict-oom-score-adj", |spec| flip(&mut settings(spec).restrict_oom_score_adj)),
    ("settings.fail-swap-on", |spec| flip(&mut settings(spec).fail_swap_on)),
    ("settings.local-storage-capacity-isolation", |spec| flip(&mut settings(spec).local_storage_capacity_isolation)),
    ("settings.conntrack-max-per-core", |spec| settings(spec).conntrack_max_per_core += 1),
    ("settings.max-pods", |spec| settings(spec).max_pods -= 1),
    ("settings.shutdown-grace-s", |spec| settings(spec).shutdown_grace_s += 1),
    ("settings.shutdown-grace-critical-s", |spec| settings(spec).shutdown_grace_critical_s += 1),
    ("settings.etcd-quota-bytes", |spec| settings(spec).etcd_quota_bytes += 1),
    ("settings.audit-max-age-days", |spec| settings(spec).audit_max_age_days += 1),
    ("settings.audit-max-backups", |spec| settings(spec).audit_max_backups += 1),
    ("settings.audit-max-size-mb", |spec| settings(spec).audit_max_size_mb += 1),
    ("settings.container-log-max-mb", |spec| settings(spec).container_log_max_mb += 1),
    ("settings.container-log-max-files", |spec| settings(spec).container_log_max_files += 1),
    ("settings.eviction-hard", |spec| settings(spec).eviction_hard.clear()),
    ("settings.reserved", |spec| settings(spec).reserved.work.memory_mb += 1),
];

fn work(spec: &mut Spec) -> &mut Node {
    spec.nodes.get_mut("work-1").unwrap()
}

fn settings(spec: &mut Spec) -> &mut Settings {
    &mut spec.profile.settings
}

fn flip(switch: &mut bool) {
    *switch = !*switch;
}

#[test]
fn free_settings_cause_no_restart_and_rolling_settings_do() {
    for (path, edit) in CHANGES_WITHOUT_CONSENT {
        let plan = lab_with_changed_settings(edit).plan();
        assert!(plan.waiting.is_empty() && plan.consents.is_empty(), "{path}: {:?}", plan.waiting);
        let restarts = plan.steps.iter().any(|step| !step.disrupts.is_empty());
        for change in keys::change(path).unwrap().answers() {
            match change {
                Change::Free(_) => assert!(!restarts, "{path}: {:#?}", plan.steps),
                Change::Rolling(_) => assert!(restarts, "{path}: {:#?}", plan.steps),
                // This cluster has no shared volumes.
                Change::Fixed { .. } if *path == "cluster.name" => {}
                other => panic!("{path}: {other:?}"),
            }
        }
    }
    let values_with_consent =
        ["cgroup-driver", "snapshotter", "directories.containerd", "directories.etcd", "directories.kubelet"];
    for value in profile::values().filter_map(|value| value.path.strip_prefix("settings.")) {
        let needs_no_consent =
            CHANGES_WITHOUT_CONSENT.iter().any(|(path, _)| path.strip_prefix("settings.") == Some(value));
        assert_ne!(needs_no_consent, values_with_consent.contains(&value), "settings.{value} is tried once");
    }
}
