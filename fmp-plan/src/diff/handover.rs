//! Hands the clients of a workload over to its successor, as after a Deployment got another name.
//!
//! Kubernetes replaces the pods of one workload without a gap, but knows no relation between two workloads. So a plan waits until the
//! successor is ready. Then Services and Ingresses switch to it, and then the old workload is deleted.

use std::collections::BTreeSet;

use fmp_core::{
    graph::Handle,
    manifest::{pods, relations::ObjectView},
    observed::{Fact, ObjectSeen},
    resource::{Object, Resource},
    tree::Tree,
};

use super::{Delta, Extra, Sides, Task, Work};
use crate::{
    action::Action,
    plan::{Reason, Verb},
};

/// The kinds of workloads whose pods run until they are replaced.
const SERVING_KINDS: [&str; 3] = ["DaemonSet", "Deployment", "StatefulSet"];

/// A wanted object with its content.
struct Wanted<'a> {
    handle: Handle,
    object: &'a Object,
    content: Tree,
}

impl<'a> Wanted<'a> {
    fn of_kinds(sides: Sides<'a>, kinds: &[&str]) -> Vec<Self> {
        let found = sides.desired.iter().filter_map(|(handle, _, resource)| match resource {
            Resource::Object(object) if kinds.contains(&object.kind()) => {
                Some(Self { handle, object, content: object.tree() })
            }
            _ => None,
        });
        found.collect()
    }

    fn view(&self) -> ObjectView<'_> {
        ObjectView { key: &self.object.key, content: Some(&self.content) }
    }
}

/// An existing Service or Ingress that begins to send its clients to a workload.
pub(crate) struct Switch<'a> {
    pub(crate) entrance: Handle,
    pub(crate) workload: Handle,
    /// The key of the workload.
    pub(crate) key: &'a str,
}

/// Returns a wait for each workload that may take the place of an `unwanted` one.
///
/// The wait is planned as long as the deletion or a switch is. So a second run does not take the clients from a workload that a
/// failed first run has spared.
pub(super) fn rollouts<'k>(
    sides: Sides<'_>,
    (deltas, changing): (&[Delta], &[Handle]),
    unwanted: impl Iterator<Item = ObjectView<'k>>,
    is_deleted: impl Fn(&str) -> bool,
) -> Vec<Extra> {
    let old: Vec<_> = unwanted.filter(|old| SERVING_KINDS.contains(&old.kind())).collect();
    if old.is_empty() {
        return Vec::new();
    }
    let services = Wanted::of_kinds(sides, &["Service"]);
    let mut switches = switches(sides, deltas);
    switches.retain(|switch| changing.binary_search(&switch.entrance).is_ok());
    let rollout = |wanted: &Wanted<'_>| {
        let new = Some(wanted.view()).filter(|new| has_rollout(*new) && !old.iter().any(|old| excludes(*old, *new)))?;
        let gets_clients = switches.iter().any(|switch| switch.workload == wanted.handle);
        let deleted = old.iter().find(|old| is_deleted(old.key) && may_succeed(sides, &services, **old, new));
        let old = deleted.or_else(|| old.iter().find(|old| gets_clients && old.namespace() == new.namespace()))?;
        let work = Work::new(Verb::Update, Task::One(Action::AwaitRollout { key: new.key.to_owned() }), Vec::new());
        let why = Reason::words(format!("it may take the place of {}", old.key));
        Some(Extra::new(None, &format!("rollout/{}", new.key), work.with_reasons([why])))
    };
    Wanted::of_kinds(sides, &SERVING_KINDS).iter().filter_map(rollout).collect()
}

/// Returns the switches that the changes in `deltas` make.
pub(crate) fn switches<'a>(sides: Sides<'a>, deltas: &[Delta]) -> Vec<Switch<'a>> {
    let (services, ingresses) = (Wanted::of_kinds(sides, &["Service"]), Wanted::of_kinds(sides, &["Ingress"]));
    let is_updated = |it: &&Wanted<'_>| deltas[it.handle.index()].work().is_some_and(|work| work.verb == Verb::Update);
    let live = |wanted: &Wanted<'a>| live_object(sides, &wanted.object.key);
    // Pods find each other through a headless Service, perhaps before they are ready.
    let selects_anew = |service: &&Wanted<'a>| {
        service.view().spec(&["clusterIP"]).and_then(Tree::text) != Some("None")
            && service.view().spec(&["selector"]) != live(service).spec(&["selector"])
    };
    let mut paths: Vec<_> =
        services.iter().filter(is_updated).filter(selects_anew).map(|it| (it.handle, it.view())).collect();
    for ingress in ingresses.iter().filter(is_updated) {
        let is_new_backend = |service: &ObjectView<'_>| {
            let (before, after) = (live(ingress), ingress.view());
            service.namespace() == after.namespace()
                && after.names(*service)
                && (before.content.is_none() || !before.names(*service))
        };
        paths.extend(services.iter().map(Wanted::view).filter(is_new_backend).map(|service| (ingress.handle, service)));
    }
    if paths.is_empty() {
        return Vec::new();
    }
    let mut switches = Vec::new();
    for workload in Wanted::of_kinds(sides, &SERVING_KINDS) {
        for (entrance, _) in paths.iter().filter(|(_, service)| service.selects(workload.view())) {
            switches.push(Switch { entrance: *entrance, workload: workload.handle, key: &workload.object.key });
        }
    }
    switches
}

/// An object as the API has it.
pub(super) fn live_object<'a>(sides: Sides<'a>, key: &'a str) -> ObjectView<'a> {
    ObjectView { key, content: seen(sides, key).and_then(|seen| Some(&seen.fields.as_ref()?.live)) }
}

/// Whether the API is known to have an object.
pub(crate) fn exists(sides: Sides<'_>, key: &str) -> bool {
    seen(sides, key).is_some()
}

fn seen<'a>(sides: Sides<'a>, key: &str) -> Option<&'a ObjectSeen> {
    sides.observed.api.known()?.objects.get(key).and_then(Fact::known)
}

/// Whether `new` may be `old` under another name, or in another namespace.
fn may_succeed(sides: Sides<'_>, services: &[Wanted<'_>], old: ObjectView<'_>, new: ObjectView<'_>) -> bool {
    let (is_created, shares_image) = (!exists(sides, new.key), !image_names(old).is_disjoint(&image_names(new)));
    if old.namespace() != new.namespace() {
        return shares_image && (is_created || old.name() == new.name());
    }
    let gets_clients = |service: &Wanted<'_>| {
        let before = live_object(sides, &service.object.key);
        before.content.is_some() && before.selects(old) && service.view().selects(new)
    };
    is_created || shares_image || services.iter().any(gets_clients)
}

/// The images of a workload without their registries, paths and versions.
pub(super) fn image_names(workload: ObjectView<'_>) -> BTreeSet<&str> {
    let images = workload.content.into_iter().flat_map(|content| pods::images(workload.kind(), content));
    images.filter_map(|image| image.rsplit('/').next()?.split([':', '@']).next()).collect()
}

/// Whether Kubernetes brings all pods of a workload to its present template by itself.
fn has_rollout(workload: ObjectView<'_>) -> bool {
    workload.spec(&["paused"]) != Some(&Tree::Bool(true))
        && workload.spec(&["updateStrategy", "type"]).and_then(Tree::text) != Some("OnDelete")
}

/// Whether the pods of `new` may be unable to start beside those of `old`.
fn excludes(old: ObjectView<'_>, new: ObjectView<'_>) -> bool {
    !exclusive_resources(old).is_disjoint(&exclusive_resources(new))
}

/// The ports of nodes and the claims that the pods of a workload take.
fn exclusive_resources(workload: ObjectView<'_>) -> BTreeSet<String> {
    let Some(pod) = workload.spec(&["template", "spec"]) else { return BTreeSet::new() };
    let field = if pod.get("hostNetwork") == Some(&Tree::Bool(true)) { "containerPort" } else { "hostPort" };
    let ports = pods::containers(pod).flat_map(|each| pods::items(each, "ports")).filter_map(|port| port.get(field));
    let claims =
        pods::items(pod, "volumes").iter().filter_map(|it| it.at(["persistentVolumeClaim", "claimName"])?.text());
    ports.map(Tree::line).chain(claims.map(|claim| format!("{}/{claim}", workload.namespace()))).collect()
}
