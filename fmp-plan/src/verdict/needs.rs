//! What the rest of an upgrade needs of the cluster's files and disks: a bundle with all versions, room for them, and manifests
//! without removed APIs.

use std::collections::BTreeMap;

use fmp_core::{
    KubeVersion, NodeName,
    observed::{Fact, Observed},
    resource::Resource,
    role::LowerError,
    tree::Tree,
};

use crate::upgrade::{Goal, HopPlan, Lower};

/// Versions of APIs, each with the minor version of Kubernetes that
/// [no longer serves it](https://kubernetes.io/docs/reference/using-api/deprecation-guide/). Its successor follows, with the first minor
/// version that serves this one.
const REMOVED_APIS: [(&str, u16, &str, u16); 4] = [
    ("autoscaling/v2beta2", 26, "autoscaling/v2", 23),
    ("flowcontrol.apiserver.k8s.io/v1beta1", 26, "flowcontrol.apiserver.k8s.io/v1beta2", 23),
    ("flowcontrol.apiserver.k8s.io/v1beta2", 29, "flowcontrol.apiserver.k8s.io/v1beta3", 26),
    ("flowcontrol.apiserver.k8s.io/v1beta3", 32, "flowcontrol.apiserver.k8s.io/v1", 29),
];

/// A kubelet evicts pods when less than a tenth of the disk is free.
const FREE_PART_OF_DISK: u64 = 10;

/// Returns a line for each need that is not met.
pub(super) fn unmet(
    goal: Goal<'_>,
    observed: &Observed,
    planned: &HopPlan,
    lower: Lower<'_>,
) -> Result<Vec<String>, LowerError> {
    let (route, target) = (goal.route, goal.spec.kubernetes);
    let is_refused = planned.plan.steps.is_empty();
    let mut lines = Vec::from_iter(missing_versions(observed, is_refused, route.hops()[0].kubelets, target));
    let present = planned.present(route).control_plane;
    let mut programs: BTreeMap<NodeName, BTreeMap<_, u64>> = BTreeMap::new();
    for (at, hop) in route.hops().iter().enumerate().skip(planned.hop) {
        for (_, id, resource) in lower(at, &hop.spec(goal.spec))?.desired.iter() {
            match (resource, id.scope.node()) {
                (Resource::Artifact(program), Some(node)) => {
                    programs.entry(node.clone()).or_default().insert(program.path.clone(), program.bytes);
                }
                (Resource::Object(object), _) if hop.kubelets == target => {
                    lines.extend(removed_api(&object.key, &object.tree(), present, target));
                }
                _ => {}
            }
        }
    }
    for (node, host, programs) in programs.iter().filter_map(|(node, all)| Some((node, observed.host(node)?, all))) {
        let missing = programs.iter().filter(|(path, _)| !matches!(host.files.get(&***path), Some(Fact::Known(_))));
        let needed: u64 = missing.map(|(_, bytes)| bytes).sum();
        let room = host.facts.root_free_bytes.saturating_sub(host.facts.root_bytes / FREE_PART_OF_DISK);
        if needed > room {
            let (needed, lacking) = (needed.div_ceil(1_000_000), (needed - room).div_ceil(1_000_000));
            lines.push(format!("{node}: the new programs need {needed} MB; free {lacking} MB on its root file system"));
        }
    }
    Ok(lines)
}

/// Says how to get a bundle for the whole upgrade, if the plan `is_refused` because the `oldest` version in the bundle is too new.
fn missing_versions(observed: &Observed, is_refused: bool, oldest: KubeVersion, target: KubeVersion) -> Option<String> {
    let nodes = observed.api.known()?.nodes.values();
    let from: KubeVersion = nodes.filter_map(|node| node.kubelet_version.parse().ok()).min()?;
    (is_refused && from.minor + 1 < oldest.minor).then(|| {
        format!("cluster: the bundle lacks the versions between {from} and {target}; run `fmp bundle build --upgrade-from {from}`")
    })
}

/// Reports a manifest that uses an API which `target` has removed. It does so only if `present` already serves the new API.
fn removed_api(key: &str, manifest: &Tree, present: KubeVersion, target: KubeVersion) -> Option<String> {
    let api = manifest.get("apiVersion")?.text()?;
    let (_, minor, successor, since) = REMOVED_APIS.into_iter().find(|(removed, ..)| *removed == api)?;
    if minor > target.minor || since > present.minor {
        return None;
    }
    Some(format!(
        "cluster: the manifest of {key} uses {api}, which Kubernetes 1.{minor} has removed; write {successor}"
    ))
}
