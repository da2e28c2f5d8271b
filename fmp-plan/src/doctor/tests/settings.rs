//! Tests settings of `cluster.toml` that harm a running cluster.

use fmp_core::{
    profile::KernelIs,
    spec::{SettingsVersion, Volumes},
};

use super::*;

/// The doctor's report about a cluster with these flags of the API servers.
fn told(flags: &[(&str, &str)]) -> Vec<(Severity, String)> {
    let flags = || flags.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let lab = Lab::settled_as(3, 1, |spec| spec.apiserver.flags.extend(flags()));
    let found = problems(&lab).into_iter().filter(|problem| problem.kind == Kind::Settings);
    found.map(|problem| (problem.severity, problem.what)).collect()
}

#[test]
fn harmful_settings_are_errors_of_a_running_cluster() {
    let message = "`service-node-port-range` lets a Service take port 22, which is for SSH".to_owned();
    assert_eq!(told(&[("service-node-port-range", "1-65535")]), [(Severity::Error, message)]);
    assert_eq!(told(&[("service-node-port-range", "20000-32767")]), []);
    let message = "the identity provider can make anyone an administrator, by the group `system:masters`".to_owned();
    assert_eq!(told(&[("oidc-groups-claim", "groups")]), [(Severity::Warning, message)]);
    assert_eq!(told(&[("oidc-groups-claim", "groups"), ("oidc-groups-prefix", "oidc:")]), []);
}

#[test]
fn faults_that_newer_settings_correct_are_named_with_the_key() {
    let told = |settings| {
        let mut lab = Lab::stored(3, 1);
        let plan = lab.plan();
        lab.spec.settings = settings;
        lab.spec.profile.host.kernel_is = KernelIs::Own;
        lab.spec.components.volumes = Volumes::LocalPath { directory: "/home".to_owned() };
        let names_key = |problem: &Problem| matches!(&problem.fix, Fix::Hand(fix) if fix.contains("`settings = 3`"));
        let found = diagnose(&lab.spec, &lab.seen, &plan).into_iter().filter(names_key);
        found.map(|problem| problem.what).collect::<Vec<_>>()
    };
    let faults = [
        "a node stays down after a boot if its disk takes more than 90 seconds to appear",
        "disks are mounted by their UUID, so a copy of a disk may be mounted instead",
        "the first volume of a pod closes /home to all users but root",
    ];
    assert_eq!(told(SettingsVersion::V2), faults);
    assert_eq!(told(SettingsVersion::V3), [""; 0]);
}
