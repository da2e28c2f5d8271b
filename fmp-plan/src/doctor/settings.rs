//! Finds settings of `cluster.toml` that harm the cluster, and manifests that need what the cluster does not have.

use fmp_core::{
    Finding, Severity, check,
    paths::POD_VOLUMES,
    profile::KernelIs,
    spec::{SettingsVersion, Spec, Volumes},
};

use super::{Cluster, Fix, Kind, Problem};

pub(super) fn problems(cluster: &Cluster<'_>) -> impl Iterator<Item = Problem> {
    let of_settings = |finding: &&Finding| check::OF_SETTINGS.contains(&finding.check.as_str());
    let found = cluster
        .findings
        .iter()
        .filter(of_settings)
        .map(|finding| Problem::of_finding(finding, Kind::Settings, "cluster.toml says so"));
    found.chain(faults_of_earlier_settings(cluster.spec).into_iter().map(|what| Problem {
        subject: check::CLUSTER.to_owned(),
        kind: Kind::Settings,
        severity: Severity::Warning,
        what,
        evidence: Vec::new(),
        cause: "the cluster keeps the defaults of an earlier release".to_owned(),
        fix: Fix::Hand("write `settings = 3` under [cluster], then run `fmp apply`".to_owned()),
    }))
}

/// The faults of this cluster's disks and volumes that version 3 of the settings corrects.
fn faults_of_earlier_settings(spec: &Spec) -> Vec<String> {
    let mut faults = Vec::new();
    if spec.settings >= SettingsVersion::V3 {
        return faults;
    }
    if let Some(storage) = spec.storage.as_ref().filter(|_| spec.profile.host.kernel_is == KernelIs::Own) {
        faults.push("a node stays down after a boot if its disk takes more than 90 seconds to appear".to_owned());
        if storage.logical.is_none() {
            faults.push("disks are mounted by their UUID, so a copy of a disk may be mounted instead".to_owned());
        }
    }
    if let Volumes::LocalPath { directory } = &spec.components.volumes
        && directory != POD_VOLUMES
    {
        faults.push(format!("the first volume of a pod closes {directory} to all users but root"));
    }
    faults
}
