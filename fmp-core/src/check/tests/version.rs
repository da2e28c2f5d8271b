//! Tests of what versions of Kubernetes need from hosts, and of the note about versions that upstream no longer maintains.

use super::*;
use crate::{
    observed::Host,
    platform::testing::{DATABASE_MANIFEST, archive, spec_with},
};

/// A cluster of the platform's machines, with a profile that allows every version of Kubernetes. `more` is added to its file.
fn cluster_at(version: &str, more: &str) -> Spec {
    let profile = "schema = 1\ninherits = 'fmp-23.12'\nkubernetes = ['1.29', '1.30', '1.34', '1.35', '1.37']";
    let text = include_str!("../../../../fixtures/ssh-7/cluster.toml").replace("1.29.15", version);
    let text = text.replace("fmp-23.12", "own.toml") + more;
    spec::parse("cluster.toml", &text, &Profiles::shipped().with("own.toml", profile)).unwrap()
}

fn severities(spec: &Spec, change: Change) -> Vec<Severity> {
    let mut facts = facts_without_problems(spec, "work-1");
    change(&mut facts);
    host(spec, &"work-1".parse().unwrap(), &facts).into_iter().map(|finding| finding.severity).collect()
}

#[test]
fn cgroup_v1_needs_the_users_word_from_1_35_on() {
    let with_v1 = |version, more| severities(&cluster_at(version, more), |facts| facts.cgroup = Cgroup::V1);
    assert_eq!(with_v1("1.34.11", ""), []);
    assert_eq!(with_v1("1.34.11", "[kubelet]\nfailCgroupV1 = true"), [Severity::Error]);
    assert_eq!(with_v1("1.35.12", ""), [Severity::Error]);
    assert_eq!(with_v1("1.35.12", "[kubelet]\nfailCgroupV1 = false"), [Severity::Warning]);
    assert_eq!(severities(&cluster_at("1.37.3", ""), |_| {}), []);
}

#[test]
fn machines_that_share_a_kernel_may_have_cgroup_v1() {
    let spec = Spec { kubernetes: KubeVersion::NEWEST, ..example("local-7") };
    assert_eq!(severities(&spec, |facts| facts.cgroup = Cgroup::V1), []);
}

#[test]
fn the_kernel_of_rocky_8_is_too_old_from_1_35_on() {
    let old: Change = |facts| "4.18.0-372.9.1.el8.x86_64".clone_into(&mut facts.kernel);
    assert_eq!(severities(&cluster_at("1.34.11", ""), old), []);
    let found = host_findings(&cluster_at("1.35.12", ""), "work-1", old);
    assert!(found.len() == 1 && found[0].contains("Kubernetes 1.35.12 needs 5.4 or later"), "{found:?}");
}

#[test]
fn hosts_need_no_runc_of_their_own_from_1_30_on() {
    let without_runc = |version| severities(&cluster_at(version, ""), |facts| _ = facts.programs.remove("runc"));
    assert_eq!(without_runc("1.29.15"), [Severity::Error]);
    assert_eq!(without_runc("1.30.14"), []);
}

#[test]
fn the_general_profile_accepts_small_machines_with_current_systems() {
    let text = include_str!("../../../../fixtures/ssh-7/cluster.toml").replace("1.29.15", "1.37.3");
    let spec = spec::parse("cluster.toml", &text.replace("fmp-23.12", "general"), &Profiles::shipped()).unwrap();
    for name in ["main-1", "work-1"] {
        let errors = |id: &str, version: &str| {
            let (os_id, os_version) = (id.to_owned(), version.to_owned());
            let facts = HostFacts { os_id, os_version, ..facts_without_problems(&spec, name) };
            host(&spec, &name.parse().unwrap(), &facts).into_iter().map(|found| found.message).collect::<Vec<_>>()
        };
        for (id, version) in
            [("debian", "12"), ("debian", "13"), ("ubuntu", "26.04"), ("rocky", "9.6"), ("rocky", "10.0")]
        {
            assert_eq!(errors(id, version), [""; 0], "{name}: {id} {version}");
        }
        assert_eq!(errors("rocky", "8.6").len(), 1);
    }
}

#[test]
fn only_a_new_cluster_with_a_choice_is_told_that_its_version_is_unmaintained() {
    let is_told = |spec: &Spec, first: Fact<Host>| {
        let mut hosts: BTreeMap<_, _> = spec.nodes.keys().map(|name| (name.clone(), Fact::Absent)).collect();
        hosts.insert("main-1".parse().unwrap(), first);
        let (machines, etcd, api) = (Fact::Absent, Fact::Absent, Fact::Absent);
        let observed = Observed { now: 0, machines, hosts, other_keys: [].into(), etcd, api };
        all(spec, &observed).iter().any(|finding| finding.check == "unmaintained")
    };
    assert!(is_told(&cluster_at("1.34.11", ""), Fact::Absent));
    assert!(!is_told(&cluster_at("1.35.12", ""), Fact::Absent));
    assert!(!is_told(&cluster_at("1.34.11", ""), Fact::Unknown("no answer".to_owned())));
    assert!(!is_told(&example("ssh-7"), Fact::Absent), "the platform's profile allows no maintained version");
}

#[test]
fn the_platform_without_its_vendors_requirements_gets_a_warning() {
    let usual = spec_with(archive(DATABASE_MANIFEST), 4, "domain = 'fmp.example.org'\n").unwrap();
    let general = Spec { profile: Profiles::shipped().load("general").unwrap(), ..usual.clone() };
    let newest = Spec { kubernetes: KubeVersion::NEWEST, ..usual.clone() };
    let without_platform = Spec { platform: None, ..newest.clone() };
    assert_eq!([usual, general, newest, without_platform].map(|spec| platform::support(&spec).len()), [0, 1, 1, 0]);
}
