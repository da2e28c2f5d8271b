//! Finds the hosts that wait for a reboot or for updates, whether or not `cluster.toml` lets plans do anything about it.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    graph::Desired,
    observed::{Host, Observed, PackageSeen},
    os::{self, Fit, Manager},
    resource::{CORDONED, DRAINED, Package, PackageFile, PackageSource, Resource},
    spec::{Packages, Role, Spec},
    updates::{Pending, compare_debian_versions, compare_rpm_versions},
};

use crate::{Action, Step, StepId, action::PackagesFrom};

/// The name of a host's operating system in plans: `work-1/system`.
pub(crate) const SYSTEM: &str = "system";

/// Returns what each host waits for, and where its updates come from. If packages come from the bundle, the updates are those
/// packages of `desired` that are newer than the installed ones.
pub fn pending<'a>(
    spec: &'a Spec,
    desired: &Desired,
    observed: &Observed,
) -> BTreeMap<&'a NodeName, (Pending, PackagesFrom)> {
    let mut packages: BTreeMap<Option<&NodeName>, Vec<&Package>> = BTreeMap::new();
    for (_, id, resource) in desired.iter() {
        if let Resource::Package(package) = resource {
            packages.entry(id.scope.node()).or_default().push(package);
        }
    }
    let of_node = |node: &'a NodeName| {
        let host = observed.host(node)?;
        let (mut pending, mut from) = (Pending::of(host), PackagesFrom::Repository);
        if spec.packages == Packages::Bundle {
            let files = newer_files(host, packages.get(&Some(node)).map_or(&[], Vec::as_slice));
            let updates = files.iter().filter(|file| installed(host, file).is_some());
            pending.updates = updates.map(|file| (file.package.clone(), file.version.clone())).collect();
            (pending.unknown, from) = (None, PackagesFrom::Bundle(files));
        }
        (pending != Pending::default()).then_some((node, (pending, from)))
    };
    spec.nodes.keys().filter_map(of_node).collect()
}

/// The files of the bundle that update packages of `host`, with the dependencies that these may newly have.
fn newer_files(host: &Host, wanted: &[&Package]) -> Vec<PackageFile> {
    let Some((system, Fit::Same)) = os::of_host(&host.facts) else { return Vec::new() };
    let compare = match system.manager {
        Manager::Dpkg => compare_debian_versions,
        Manager::Rpm => compare_rpm_versions,
    };
    let is_newer = |file: &PackageFile| match installed(host, file) {
        Some(PackageSeen::Installed(version)) => compare(&file.version, version).is_gt(),
        Some(PackageSeen::Partly(_)) => true,
        None => false,
    };
    let of_needs = wanted.iter().filter_map(|package| match &package.from {
        PackageSource::Bundle(systems) => systems.get(&system.word),
        PackageSource::Repository => None,
    });
    let files = of_needs.filter(|files| files.iter().any(is_newer)).flatten();
    let files: BTreeSet<&PackageFile> =
        files.filter(|file| is_newer(file) || installed(host, file).is_none()).collect();
    files.into_iter().cloned().collect()
}

fn installed<'a>(host: &'a Host, file: &PackageFile) -> Option<&'a PackageSeen> {
    host.packages.as_ref()?.there.known()?.get(&*file.package)
}

/// Whether a step may begin only while the maintenance window is open. That is the cordon of a node that reboots, so that a node
/// which has begun is finished. A host without a Node has no cordon, so its first step counts.
pub fn needs_window(spec: &Spec, step: &Step) -> bool {
    let is_of_system = |id: &StepId| id.as_str().split('/').nth(1) == Some(SYSTEM);
    let has_no_node = step.node().is_some_and(|node| spec.has_role(node.as_str(), Role::Images));
    is_of_system(&step.id)
        && (has_no_node && !step.after.iter().any(is_of_system) || matches!(step.action, Action::CordonNode { .. }))
}

/// Whether FMP has drained `node` and not uncordoned it yet.
#[doc(hidden)]
pub fn is_drained(observed: &Observed, node: &NodeName) -> bool {
    let seen = observed.api.known().and_then(|api| api.nodes.get(node.as_str()));
    seen.is_some_and(|seen| seen.unschedulable && seen.labels.get(CORDONED).is_some_and(|value| value == DRAINED))
}
