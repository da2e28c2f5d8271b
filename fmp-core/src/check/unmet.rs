//! Reports manifests that need something which no component and no other manifest provides: volume claims without a
//! fitting `StorageClass`, and Ingresses without an ingress controller. Their pods never start, or clients can't reach them.

use std::collections::BTreeMap;

use super::{CLUSTER, finding};
use crate::{
    Finding, Severity,
    paths::LOCAL_CLASS,
    resource::Object,
    sources,
    spec::{Ingress, Spec, Volumes},
    tree::Tree,
};

/// The annotation of the `StorageClass` that applies to claims without one.
const DEFAULT_CLASS: &str = "storageclass.kubernetes.io/is-default-class";

/// The largest number of objects that a finding names.
const MAX_NAMED_OBJECTS: usize = 3;

/// Returns a finding for each need that is not met. The findings are warnings, because a program that FMP does not know may meet
/// the need.
pub(super) fn needs(spec: &Spec) -> Vec<Finding> {
    let all = sources::of(spec).into_iter().flat_map(|source| source.objects);
    let objects: Vec<(Object, Tree)> = all.map(|object| (object.clone(), object.tree())).collect();
    [claims(spec, &objects), shared_claims(spec, &objects), ingresses(spec, &objects)].into_iter().flatten().collect()
}

/// The names of all storage classes, each with whether it is a default class.
fn classes<'a>(spec: &'a Spec, objects: &'a [(Object, Tree)]) -> BTreeMap<&'a str, bool> {
    let mut classes: BTreeMap<&str, bool> =
        objects.iter().filter(|(object, _)| object.kind() == "StorageClass").map(class).collect();
    match spec.components.volumes {
        Volumes::LocalPath { .. } => _ = classes.insert(LOCAL_CLASS, true),
        Volumes::None => {}
    }
    classes.extend(spec.components.shared_volumes.iter().map(|shared| (&*shared.class, false)));
    classes
}

/// Reports claims for several nodes that would get no volume, or one on a single node.
fn shared_claims(spec: &Spec, objects: &[(Object, Tree)]) -> Option<Finding> {
    let mut others = classes(spec, objects);
    if spec.components.volumes != Volumes::None {
        others.remove(LOCAL_CLASS);
    }
    let is_unmet = |claim: &Tree| {
        let mut modes = items(claim.get("accessModes")).iter().filter_map(Tree::text);
        let has_class = match claim.get("storageClassName").and_then(Tree::text) {
            Some(class) => class.is_empty() || others.contains_key(class),
            None => others.values().any(|is_default| *is_default),
        };
        modes.any(|mode| mode.ends_with("Many")) && !has_class && claim.get("volumeName").is_none()
    };
    let unmet = objects.iter().filter(|(_, tree)| claims_in(tree).into_iter().any(is_unmet));
    let unmet = unmet.map(|(object, _)| &*object.key).collect::<Vec<_>>().join(", ");
    let message = format!("volumes are claimed for several nodes at once, which needs a shared file system: {unmet}");
    let fix = match &spec.components.shared_volumes {
        Some(shared) => format!("write `storageClassName: {}` into these claims", shared.class),
        None => "name an NFS server under [components.volumes.shared], and its class in these claims".to_owned(),
    };
    (!unmet.is_empty()).then(|| finding(CLUSTER, "volumes", Severity::Warning, message, fix))
}

fn claims(spec: &Spec, objects: &[(Object, Tree)]) -> Option<Finding> {
    let classes = classes(spec, objects);
    let is_met = |class: Option<&str>| match class {
        // An empty class name asks for a volume that the user creates by hand.
        Some("") => true,
        Some(class) => classes.contains_key(class),
        None => classes.values().any(|is_default| *is_default),
    };
    let has_unmet_claim = |tree: &Tree| {
        let mut claims = claims_in(tree).into_iter().filter(|claim| claim.get("volumeName").is_none());
        claims.any(|claim| !is_met(claim.get("storageClassName").and_then(Tree::text)))
    };
    let unmet = named(objects, has_unmet_claim)?;
    let message = format!("volumes are claimed for which there is no StorageClass, so pods don't start: {unmet}");
    let fix = "write `kind = \"local-path\"` under [components.volumes], or add the StorageClass and its program to your manifests";
    Some(finding(CLUSTER, "volumes", Severity::Warning, message, fix.to_owned()))
}

fn class((object, tree): &(Object, Tree)) -> (&str, bool) {
    let is_default = tree.at(["metadata", "annotations", DEFAULT_CLASS]).and_then(Tree::text) == Some("true");
    (object.key.rsplit('/').next().unwrap_or_default(), is_default)
}

/// Returns the specifications of all claims of volumes that an object makes by itself or for its pods.
fn claims_in(tree: &Tree) -> Vec<&Tree> {
    let kind = tree.get("kind").and_then(Tree::text).unwrap_or_default();
    let own = tree.get("spec").filter(|_| kind == "PersistentVolumeClaim");
    let templates = items(tree.at(["spec", "volumeClaimTemplates"])).iter();
    let pod = match kind {
        "Pod" => tree.get("spec"),
        "CronJob" => tree.at(["spec", "jobTemplate", "spec", "template", "spec"]),
        _ => tree.at(["spec", "template", "spec"]),
    };
    let volumes = items(pod.and_then(|pod| pod.get("volumes"))).iter();
    let ephemeral = volumes.filter_map(|volume| volume.at(["ephemeral", "volumeClaimTemplate"]));
    own.into_iter().chain(templates.chain(ephemeral).filter_map(|claim| claim.get("spec"))).collect()
}

fn items(tree: Option<&Tree>) -> &[Tree] {
    tree.and_then(Tree::list).unwrap_or_default()
}

fn ingresses(spec: &Spec, objects: &[(Object, Tree)]) -> Option<Finding> {
    let has_controller = match spec.components.ingress {
        Ingress::Traefik => true,
        Ingress::None => objects.iter().any(|(object, _)| object.kind() == "IngressClass"),
    };
    let unmet = named(objects, |tree| tree.get("kind").and_then(Tree::text) == Some("Ingress"));
    let message =
        format!("there is no ingress controller, so no client reaches {}", unmet.filter(|_| !has_controller)?);
    let fix = "write `kind = \"traefik\"` under [components.ingress], or add another controller with its IngressClass to your manifests";
    Some(finding(CLUSTER, "ingress", Severity::Warning, message, fix.to_owned()))
}

/// Names the objects that `is_wanted` selects. Returns `None` if there are none.
fn named(objects: &[(Object, Tree)], is_wanted: impl Fn(&Tree) -> bool) -> Option<String> {
    let keys: Vec<&str> = objects.iter().filter(|(_, tree)| is_wanted(tree)).map(|(object, _)| &*object.key).collect();
    let more = if keys.len() > MAX_NAMED_OBJECTS { " and others" } else { "" };
    (!keys.is_empty()).then(|| format!("{}{more}", keys[..keys.len().min(MAX_NAMED_OBJECTS)].join(", ")))
}
