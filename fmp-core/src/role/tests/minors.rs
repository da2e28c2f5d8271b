//! Tests of the differences between the minor versions of Kubernetes.

use std::collections::BTreeSet;

use crate::{
    KubeVersion,
    profile::Profiles,
    resource::{Resource, ResourceId, Scope},
    role::{
        lower,
        testing::{bundle, bundle_with_program, cluster, empty_observation, find, lowered_new_cluster, node, text},
    },
    spec::{self, SettingsVersion, Spec},
};

const VERSIONS: &[&str] = KubeVersion::KNOWN;

/// The versions of Kubernetes for which `holds` returns true.
fn versions(holds: impl Fn(&str) -> bool) -> Vec<&'static str> {
    VERSIONS.iter().copied().filter(|version| holds(version)).collect()
}

#[test]
fn the_kubelet_learns_its_runtime_by_flag_until_1_26_and_by_configuration_from_1_27() {
    let unit = |version: &str| {
        text(&lowered_new_cluster(version, "routed").desired, "work-1", "/etc/systemd/system/kubelet.service")
    };
    let config =
        |version: &str| text(&lowered_new_cluster(version, "routed").desired, "work-1", "/var/lib/kubelet/config.yaml");
    let endpoint = "unix:///run/containerd/containerd.sock";
    let by_flag = versions(|version| unit(version).contains(&format!("--container-runtime-endpoint={endpoint}")));
    let by_config = versions(|version| config(version).contains(&format!("containerRuntimeEndpoint: {endpoint}")));
    assert_eq!((by_flag.as_slice(), by_config.as_slice()), VERSIONS.split_at(2));
    assert!(versions(|version| unit(version).contains("--container-runtime=")).is_empty());
}

#[test]
fn administrators_are_bound_from_1_29_and_masters_before() {
    for &version in VERSIONS {
        let desired = lowered_new_cluster(version, "routed").desired;
        let Resource::Certificate(admin) = find(&desired, "main-1", "certificate/etc/kubernetes/pki/admin.crt") else {
            panic!("no certificate");
        };
        let group = if version >= "1.29" { "kubeadm:cluster-admins" } else { "system:masters" };
        assert!(admin.request.organizations.iter().eq([group]), "{version}");
        let keys: BTreeSet<&str> = desired.iter().map(|(_, id, _)| &*id.key).collect();
        for key in ["object/ClusterRoleBinding//kubeadm:cluster-admins", "file/etc/kubernetes/super-admin.conf"] {
            assert_eq!(keys.contains(key), version >= "1.29", "{version}: {key}");
        }
    }
}

/// Why FMP refuses a bundle with this release of a program for this version of Kubernetes. The text is empty if FMP
/// accepts the bundle.
fn refusal(kubernetes: &str, name: &str, release: &str) -> String {
    let spec = cluster(kubernetes, "routed");
    let lock = bundle_with_program(&bundle(kubernetes), name, release);
    match lower(&spec, &lock, &empty_observation(&spec)) {
        Ok(_) => String::new(),
        Err(error) => format!("{error}; {}", error.remedy()),
    }
}

#[test]
fn programs_that_do_not_work_with_a_minor_version_are_refused() {
    for (kubernetes, name, least, too_old) in [
        ("1.25.16", "containerd", "1.7.11", "1.7.10"),
        ("1.28.15", "containerd", "1.7.27", "1.6.38"),
        ("1.29.15", "containerd", "2.0.0", "1.7.11-rc.1"),
        ("1.25.16", "etcd", "3.5.20", "3.5.19"),
        ("1.29.15", "etcd", "3.5.99", "3.4.36"),
        ("1.29.15", "etcd", "3.5.21", "3.6.0"),
        ("1.29.15", "etcd", "3.5.21", "unreleased"),
        ("1.31.14", "etcd", "3.5.24", "3.5.21"),
        ("1.33.13", "etcd", "3.5.32", "3.5.31"),
        ("1.33.13", "etcd", "3.5.36", "3.6.17"),
        ("1.37.3", "etcd", "3.5.36", "3.7.0"),
        ("1.35.12", "containerd", "1.7.28", "1.7.27"),
        ("1.36.8", "containerd", "2.2.0", "1.7.32"),
        ("1.37.3", "containerd", "2.3.0", "2.2.10"),
    ] {
        assert_eq!(refusal(kubernetes, name, least), "", "{kubernetes}: {name} {least}");
        let refusal_text = refusal(kubernetes, name, too_old);
        let begins = format!("the bundle has `{name}` {too_old}, and Kubernetes {kubernetes} needs ");
        assert!(refusal_text.starts_with(&begins) && refusal_text.contains("bundle.toml"), "{refusal_text}");
    }
    let refusal_text = refusal("1.29.15", "etcd", "3.6.0");
    assert!(refusal_text.contains("needs 3.5.20 or later, and before 3.6.0"), "{refusal_text}");
    assert!(refusal("1.26.15", "containerd", "1.6.4").contains("needs 1.7.11 or later;"));
}

#[test]
fn resources_are_the_same_for_all_minor_versions() {
    // All bundles contain the same files. So every other difference between files is one that the table of minor
    // versions does not contain.
    let files = |version: &str| -> BTreeSet<(String, String)> {
        let desired = lowered_new_cluster(version, "routed").desired;
        let of_node = desired.iter().filter(|(_, id, _)| id.scope != Scope::Cluster);
        of_node
            .filter_map(|(_, _, resource)| match resource {
                // The path of a program of Kubernetes contains its version, so the version is removed before the
                // comparison.
                Resource::File(file) => {
                    Some((file.path.to_string(), file.content.text.replace(&format!("/{version}-"), "/")))
                }
                _ => None,
            })
            .collect()
    };
    for pair in VERSIONS.windows(2) {
        let (one, other) = (files(pair[0]), files(pair[1]));
        let different: BTreeSet<&str> = one.symmetric_difference(&other).map(|(path, _)| path.as_str()).collect();
        let expected: &[&str] = match pair[1] {
            "1.35.12" => {
                &["/etc/fmp/containerd.toml", "/etc/systemd/system/kubelet.service", "/var/lib/kubelet/config.yaml"]
            }
            "1.27.16" => &["/etc/systemd/system/kubelet.service", "/var/lib/kubelet/config.yaml"],
            "1.29.15" => &["/etc/kubernetes/super-admin.conf"],
            "1.30.14" => &["/etc/systemd/system/containerd.service"],
            "1.34.11" => &["/etc/systemd/system/etcd.service"],
            _ => &[],
        };
        assert!(different.iter().eq(expected), "{pair:?}: {different:?}");
    }
}

#[test]
fn kubelets_from_1_35_on_get_no_flag_for_the_pause_image() {
    let unit = |version: &str| {
        text(&lowered_new_cluster(version, "routed").desired, "work-1", "/etc/systemd/system/kubelet.service")
    };
    assert_eq!(versions(|version| !unit(version).contains("--pod-infra")), ["1.35.12", "1.36.8", "1.37.3"]);
}

#[test]
fn only_machines_that_share_a_kernel_may_have_cgroup_v1_without_the_users_word() {
    for (profile, is_allowed) in [("local", true), ("general", false)] {
        let spec = Spec { profile: Profiles::shipped().load(profile).unwrap(), ..cluster("1.35.12", "routed") };
        let desired = lower(&spec, &bundle("1.35.12"), &empty_observation(&spec)).unwrap().desired;
        let config = text(&desired, "work-1", "/var/lib/kubelet/config.yaml");
        assert_eq!(config.contains("failCgroupV1: false"), is_allowed, "{profile}");
    }
}

#[test]
fn etcd_gets_the_flags_of_its_own_release() {
    let spec = cluster("1.35.12", "routed");
    for (release, is_experimental) in [("3.5.36", true), ("3.6.17", false)] {
        let lock = bundle_with_program(&bundle("1.35.12"), "etcd", release);
        let desired = lower(&spec, &lock, &empty_observation(&spec)).unwrap().desired;
        let unit = text(&desired, "main-1", "/etc/systemd/system/etcd.service");
        assert_eq!(unit.matches("--experimental-").count(), if is_experimental { 2 } else { 0 }, "{unit}");
        assert!(
            unit.contains("watch-progress-notify-interval=5s") && unit.to_lowercase().contains("corrupt"),
            "{unit}"
        );
    }
}

#[test]
fn flanneld_may_read_all_nodes_before_kubernetes_takes_this_right_from_kubelets() {
    let needs_binding = |version: &str| {
        let spec = Spec { settings: SettingsVersion::V3, ..cluster(version, "routed") };
        let desired = lower(&spec, &bundle(version), &empty_observation(&spec)).unwrap().desired;
        let flanneld = desired.find(&ResourceId::node(&node("work-1"), "unit/flanneld.service")).unwrap();
        let binding = desired.find(&ResourceId::cluster("object/ClusterRoleBinding//fmp:node-readers"));
        binding.is_some_and(|binding| desired.dependencies(flanneld).contains(&binding))
    };
    assert_eq!(versions(needs_binding), VERSIONS[5..]);
}

#[test]
fn a_bundle_without_runc_is_refused_from_1_30_on() {
    let spec = cluster("1.30.14", "routed");
    let lock = bundle("1.30.14").entries().filter(|entry| entry.name.as_str() != "runc").cloned().collect();
    let refusal = lower(&spec, &lock, &empty_observation(&spec)).err().map(|error| error.to_string());
    assert_eq!(refusal.as_deref(), Some("the bundle has no `runc`"));
}

#[test]
fn settings_are_refused_only_by_the_versions_that_do_not_start_with_them() {
    for (setting, first, last) in [
        ("[kubelet]\nfeatureGates = { CPUManager = true }", 25, 32),
        ("[kubelet]\nfeatureGates = { NodeSwap = false }", 25, 33),
        ("[kubelet]\nimageMaximumGCAge = '48h'", 30, 37),
        ("[kubelet]\nmemorySwap = { swapBehavior = 'NoSwap' }", 30, 37),
        ("[kubelet]\nfailCgroupV1 = false", 31, 37),
        ("[kubelet]\ncrashLoopBackOff = { maxContainerRestartPeriod = '60s' }", 35, 37),
        ("[kubelet]\nuserNamespaces = { idsPerPod = 131072 }", 33, 37),
        ("[apiserver.flags]\nfeature-gates = 'ServerSideApply=true'", 25, 31),
        ("[apiserver.flags]\npeer-ca-file = '/etc/ssl/ca.pem'", 36, 37),
        ("[apiserver.flags]\nstorage-initialization-timeout = '2m'", 31, 37),
        ("[apiserver.admission]\nenable = ['PersistentVolumeLabel']", 25, 30),
        ("[apiserver.admission]\ndisable = ['JobValidation']", 36, 36),
    ] {
        let is_accepted = |version: &str| {
            let file = include_str!("../../../../fixtures/local-7/cluster.toml").replace("1.29.15", version);
            spec::parse("cluster.toml", &format!("{file}\n{setting}"), &Profiles::shipped()).is_ok()
        };
        assert_eq!(versions(is_accepted), VERSIONS[first - 25..=last - 25], "{setting}");
    }
}
