//! Compares the version of a backup with the versions in which its cluster would start.
//!
//! Kubernetes reads the data of its own minor version, and that of the one before.

use std::fmt;

use fmp_core::{
    KubeVersion, NodeName,
    observed::Observed,
    spec::Spec,
    upgrade::{MOST_MINORS_BEHIND, Part},
};

use super::position::versions_on;

/// What has to change before a backup can be restored.
#[doc(hidden)]
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct RestoreAdvice {
    backup: KubeVersion,
    /// The version that `cluster.toml` has to name, if it names another one.
    pub version: Option<KubeVersion>,
    /// The hosts whose programs can't run beside that version.
    pub reinstall: Vec<NodeName>,
}

/// Returns what has to change before a backup of this version can be restored, if anything.
#[doc(hidden)]
pub fn advice_for_restore(spec: &Spec, observed: &Observed, backup: KubeVersion) -> Option<RestoreAdvice> {
    let versions = |part| spec.nodes.keys().flat_map(move |node| versions_on(observed, node, part));
    let reads_backup = |version: &KubeVersion| (backup.minor..=backup.minor + 1).contains(&version.minor);
    // Mains start the programs that they have. New mains get the version in `cluster.toml`.
    let installed = versions(Part::ControlPlane).max();
    let unfit_for = |version: KubeVersion| -> Vec<NodeName> {
        let lag_of_mains = u16::from(installed.is_some_and(|newest| newest.minor >= backup.minor));
        let is_unfit = |node: &&NodeName| {
            [(Part::ControlPlane, lag_of_mains), (Part::Nodes, MOST_MINORS_BEHIND)].into_iter().any(|(part, lag)| {
                versions_on(observed, node, part)
                    .iter()
                    .any(|own| !(own.minor..=own.minor + lag).contains(&version.minor))
            })
        };
        spec.nodes.keys().filter(is_unfit).cloned().collect()
    };
    let starts = installed.unwrap_or(spec.kubernetes);
    if reads_backup(&starts) && starts.minor <= spec.kubernetes.minor && unfit_for(starts).is_empty() {
        return None;
    }
    let choices = [backup].into_iter().chain(installed).chain(versions(Part::Nodes).max()).filter(reads_backup);
    let (version, reinstall) =
        choices.map(|version| (version, unfit_for(version))).min_by_key(|(_, hosts)| hosts.len())?;
    Some(RestoreAdvice { backup, version: (version.minor != spec.kubernetes.minor).then_some(version), reinstall })
}

impl fmt::Display for RestoreAdvice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { backup, version, reinstall } = self;
        write!(
            f,
            "the backup is of Kubernetes {backup}, so only 1.{} and 1.{} can start it:",
            backup.minor,
            backup.minor + 1
        )?;
        if let Some(version) = version {
            write!(f, "\n  write {version} into cluster.toml, and run `fmp bundle build --update`")?;
        }
        if !reinstall.is_empty() {
            let hosts: Vec<&str> = reinstall.iter().map(NodeName::as_str).collect();
            write!(f, "\n  reinstall {}, whose versions don't fit; save local volumes first", hosts.join(", "))?;
        }
        f.write_str("\n  then restore the backup, run `fmp apply`, and upgrade afterwards")
    }
}
