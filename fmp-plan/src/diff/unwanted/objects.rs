//! Decides which objects of the API are deleted, of those that FMP applied and that are no longer wanted.
//!
//! FMP recognizes its objects by its label, by the digest in an annotation, and by the fields that it owns. A copy that a
//! person made has at most the label and the digest. Some objects are deleted only with a consent that names them: namespaces,
//! kinds and data may contain what other software needs, and an object of a kind that others defined may stand for a database.
//! Deletion waits for objects that may have been in a manifest that was emptied, renamed or moved, and while a wanted object
//! waits. A workload that stays keeps the objects that it needs.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    graph::Handle,
    manifest::{
        CRD, SECRET, Unread, annotation, is_foreign, is_of_component, is_workload,
        jobs::is_record,
        relations::{self, ObjectView},
    },
    network_policies::{self, is_needed_while_enforced},
    observed::{Api, Fact, ObjectSeen},
    platform::INSTALLATION,
    resource::{Resource, ResourceId},
    role::paths::{
        APPLIED, EXTENSION_TRUST, FLANNELD_RIGHTS, INVENTORY, POD_TRUST, STORED_SECRETS, STORED_TOKENS, VOLUME_HELPERS,
        inventory, key,
    },
    sources,
    spec::Spec,
    tree::Tree,
};

use super::{Delta, Extra, Sides, Task, Work, known_api, unnamed_nodes};
use crate::{
    action::Action,
    diff::handover::{self, live_object},
    fact::FactKey,
    plan::{Note, Reason, Verb},
};

/// Kinds whose objects contain other objects or data.
const KINDS_WITH_CONTENT: [&str; 6] =
    ["Namespace", CRD, "PersistentVolume", "PersistentVolumeClaim", SECRET, "StatefulSet"];

/// The objects that are deleted, by key.
type Deletions<'a> = BTreeMap<&'a str, Work>;

/// Returns the objects that are deleted or wait, and notes about those that stay. If a flanneld still uses its old rights,
/// `flanneld` is the condition to wait for.
pub(super) fn unwanted_objects(
    sides: Sides<'_>,
    deltas: &[Delta],
    changing: &[Handle],
    unread: &Unread,
    flanneld: Option<String>,
) -> (Vec<Extra>, Vec<Note>) {
    let (mut going, mut notes) = (Deletions::new(), Vec::new());
    let Ok(Some(api)) = known_api(sides.observed) else { return (Vec::new(), notes) };
    let is_wanted = |object: &str| {
        [APPLIED, EXTENSION_TRUST, POD_TRUST, STORED_SECRETS, STORED_TOKENS].contains(&object)
            || sides.desired.find(&ResourceId::cluster(key::object(object))).is_some()
    };
    let unwanted: Vec<_> = api.objects.iter().filter(|(object, _)| !is_wanted(object)).collect();
    let mut held = unread.holding(unwanted.iter().map(|(object, _)| object.as_str()));
    if let Some(until) = unread.newer() {
        let kept = unwanted.iter().map(|(object, _)| object.as_str()).filter(|object| !object.starts_with(INVENTORY));
        // The plan does not suggest a consent `delete`, because the object would then not wait for its successor.
        held.extend(kept.filter(|object| !has_consent(sides, object)).map(|object| (object, until.to_owned())));
    }
    let unnamed = || unwanted.iter().map(|(object, _)| object.as_str()).filter(|object| !has_consent(sides, object));
    for (_, until) in sources::doubts(sides.spec) {
        held.extend(unnamed().map(|object| (object, until.clone())));
    }
    if let Some(other) = waiting_object(sides, deltas, changing) {
        for object in unnamed() {
            let way = format!("cluster.toml agrees with `consent = [\"delete {object}\"]`");
            held.entry(object).or_insert(format!("{other} is applied, which may take its place; or {way}"));
        }
    }
    let workloads: Vec<_> = unwanted.iter().filter_map(|(object, seen)| own_workload(object, seen)).collect();
    for (object, seen) in unwanted {
        match deletion(sides.spec, held.get(object.as_str()), object, seen) {
            Ok(work) => _ = going.insert(object, work),
            Err(what) => notes.push(Note { about: object.clone(), what }),
        }
    }
    keep_needed_objects(sides, &workloads, &mut going, &mut notes);
    keep_occupied_objects(api, &mut going, &mut notes);
    held.retain(|object, _| going.remove(object).is_some());
    keep_needed_objects(sides, &workloads, &mut going, &mut notes);
    keep_occupied_objects(api, &mut going, &mut notes);
    for (object, file) in unread.set_aside(going.keys().copied().filter(|object| is_workload(object_kind(object)))) {
        let why = format!("{file} names it, and FMP does not read files with such names");
        going.entry(object).and_modify(|work| work.why.push(Reason::words(why)));
    }
    held.extend(rights_in_use(sides, flanneld, &mut going));
    held.extend(policies_in_use(sides, &mut going));
    let old = workloads.iter().copied().filter(|old| !is_deleted_at_once(sides, old.key));
    let rollouts = handover::rollouts(sides, (deltas, changing), old, |old| going.contains_key(old));
    let held = held.into_iter().map(|(object, until)| (object, Delta::Blocked { until }));
    let all = held.chain(going.into_iter().map(|(object, work)| (object, work.into())));
    (all.map(|(object, delta)| Extra::new(None, &key::object(object), delta)).chain(rollouts).collect(), notes)
}

/// The key of a wanted object that differs, and that this plan does not apply. One that holds up others is preferred.
fn waiting_object<'a>(sides: Sides<'a>, deltas: &[Delta], changing: &[Handle]) -> Option<&'a str> {
    let waiting = sides.desired.iter().filter_map(|(handle, _, resource)| {
        let (Resource::Object(object), delta) = (resource, &deltas[handle.index()]) else { return None };
        let waits = *delta != Delta::InSync && changing.binary_search(&handle).is_err();
        (waits && !object.key.starts_with(INVENTORY))
            .then(|| (delta.work().is_some(), is_record(&object.key), &*object.key))
    });
    waiting.min().map(|(.., key)| key)
}

/// The object, if it has pods and is not a copy.
fn own_workload<'a>(key: &'a str, seen: &'a Fact<ObjectSeen>) -> Option<ObjectView<'a>> {
    let fields = seen.known()?.fields.as_ref();
    let object = ObjectView { key, content: fields.map(|fields| &fields.live) };
    (object.has_pods() && fields.is_none_or(|fields| !is_empty(&fields.owned))).then_some(object)
}

/// Keeps the objects that one of the unwanted `workloads` needs while it stays, and adds notes about them.
fn keep_needed_objects(
    sides: Sides<'_>,
    workloads: &[ObjectView<'_>],
    going: &mut Deletions<'_>,
    notes: &mut Vec<Note>,
) {
    let staying = workloads.iter().copied().filter(|workload| !going.contains_key(workload.key));
    let candidates = going.keys().copied().filter(|object| !has_consent(sides, object));
    for (object, workload) in relations::needed_by(staying, candidates.map(|key| live_object(sides, key)).collect()) {
        going.remove(object);
        notes.push(stays_with(object, workload));
    }
}

fn stays_with(object: &str, other: &str) -> Note {
    let what = format!("nothing in cluster.toml wants it any more, and it stays as long as {other} does");
    Note { about: object.to_owned(), what }
}

/// Whether a consent names an object that needs none. The object then goes without regard to its successor, which may need its port
/// or its host name.
pub(crate) fn is_deleted_at_once(sides: Sides<'_>, object: &str) -> bool {
    has_consent(sides, object) && why_kept(live_object(sides, object)).is_none()
}

/// Why an object is deleted only with a consent.
fn why_kept(object: ObjectView<'_>) -> Option<&'static str> {
    let policy = object.content.and_then(|live| annotation(live, "helm.sh/resource-policy"));
    let is_marked = policy.is_some_and(|policy| policy.trim().eq_ignore_ascii_case("keep"));
    let has_content = may_have_needed_content(object.key).then_some("it may hold what others need");
    has_content.or(is_marked.then_some("it has `helm.sh/resource-policy: keep`"))
}

/// Removes the shared role and binding of flanneld from `going` while a flanneld may still use them. Without them this flanneld
/// would not start again. Returns each kept object with the condition to wait for. A flanneld may still use them if its change
/// waits (`flanneld`), if its host does not answer, or if `cluster.toml` does not name its node.
fn rights_in_use(sides: Sides<'_>, flanneld: Option<String>, going: &mut Deletions<'_>) -> Vec<(&'static str, String)> {
    let silent = silent_node(sides).map(|name| format!("{name} answers"));
    let unnamed = || {
        let (name, _) = unnamed_nodes(sides.spec, sides.observed).next()?;
        Some(format!("Node {name} leaves, or cluster.toml names it again"))
    };
    let of_host = || silent.or_else(unnamed).map(|until| format!("{until}: its flanneld may still use this"));
    let Some(until) = flanneld.or_else(of_host) else { return Vec::new() };
    let held = FLANNELD_RIGHTS.into_iter().filter(|object| going.remove(object).is_some());
    held.map(|object| (object, until.clone())).collect()
}

/// Removes the objects from `going` that kube-network-policies needs, if the enforcement ends while a node does not answer. The
/// program may still run there. Returns each kept object with the condition to wait for.
fn policies_in_use<'a>(sides: Sides<'_>, going: &mut Deletions<'a>) -> Vec<(&'a str, String)> {
    let is_ending = network_policies::RIGHTS.iter().any(|object| going.contains_key(object));
    let Some(name) = silent_node(sides).filter(|_| is_ending) else { return Vec::new() };
    let held = going.extract_if(.., |object, _| is_needed_while_enforced(object));
    held.map(|(object, _)| (object, format!("{name} answers: it may still enforce NetworkPolicies"))).collect()
}

fn silent_node(sides: Sides<'_>) -> Option<&NodeName> {
    sides.silent_nodes().map(|(name, _)| name).next()
}

/// Keeps an object if it contains an object that stays, and adds a note about it. FMP's record of a kind is kept without a note.
fn keep_occupied_objects(api: &Api, going: &mut Deletions<'_>, notes: &mut Vec<Note>) {
    let stay: Vec<&str> = api.objects.keys().map(String::as_str).filter(|object| !going.contains_key(object)).collect();
    going.retain(|one, _| {
        if !may_contain_others(one) && object_name(one) != INSTALLATION {
            return true;
        }
        let Some(held) = stay.iter().find(|other| has_inside(one, other) || is_installation_record_in(one, other))
        else {
            return true;
        };
        if !one.starts_with(INVENTORY) {
            notes.push(stays_with(one, held));
        }
        false
    });
}

/// Returns whether `note` is FMP's record of the kind of `object`.
fn is_record_of_kind(note: &str, object: &str) -> bool {
    note.starts_with(INVENTORY) && note == inventory(object_kind(object))
}

/// Returns pairs of positions in `objects`: the object at the first position is deleted after the one at the second. Custom resources
/// are deleted before objects of built-in kinds, since one of these may run the operator that has to release them.
pub(crate) fn order_of_deletions(objects: &[&str]) -> Vec<(usize, usize)> {
    let (custom, built_in): (Vec<usize>, Vec<usize>) =
        (0..objects.len()).partition(|at| is_foreign(object_kind(objects[*at])));
    let mut order: Vec<_> =
        built_in.iter().flat_map(|later| custom.iter().map(move |earlier| (*later, *earlier))).collect();
    for (later, one) in objects.iter().enumerate().filter(|(_, one)| may_contain_others(one)) {
        order.extend(
            (0..objects.len()).filter(|earlier| has_inside(one, objects[*earlier])).map(|earlier| (later, earlier)),
        );
    }
    order
}

/// Whether [`has_inside`] can be true for this object. Only these few objects are compared with all others.
fn may_contain_others(object: &str) -> bool {
    ["Namespace", CRD].contains(&object_kind(object)) || object.starts_with(INVENTORY)
}

/// Returns whether `one` is the namespace of `other`, its kind, or the record of its kind.
fn has_inside(one: &str, other: &str) -> bool {
    let (name, own) = (object_name(one), object_kind(one));
    match own {
        "Namespace" => other.split('/').nth(1) == Some(name),
        // The CustomResourceDefinition `orders.example.com` defines `Order.example.com`. Other kinds in the same group count
        // as well.
        CRD => api_group(name) == api_group(object_kind(other)),
        _ => is_record_of_kind(one, other),
    }
}

/// Returns whether `note` is the record of the platform's installation and `space` its namespace. The record stays as long as
/// the namespace, since the installation's volumes are there.
fn is_installation_record_in(note: &str, space: &str) -> bool {
    object_kind(note) == "ConfigMap" && object_name(note) == INSTALLATION && has_inside(space, note)
}

fn has_consent(sides: Sides<'_>, object: &str) -> bool {
    sides.spec.consents.contains(&consent_to_delete(object))
}

fn consent_to_delete(object: &str) -> String {
    format!("delete {object}")
}

/// Returns whether other software may need an object's content.
fn may_have_needed_content(object: &str) -> bool {
    let own = object_kind(object);
    if own == "Namespace" && object_name(object) == VOLUME_HELPERS {
        return false;
    }
    let named = if own == CRD { object_name(object) } else { own };
    (KINDS_WITH_CONTENT.contains(&own) || is_foreign(own)) && !api_group(named).is_some_and(is_of_component)
}

/// The group in the name of a kind that others defined: `example.com` for `Order.example.com`.
fn api_group(kind: &str) -> Option<&str> {
    kind.split_once('.').map(|(_, group)| group)
}

/// The name at the end of a key.
fn object_name(object: &str) -> &str {
    object.rsplit('/').next().unwrap_or(object)
}

/// The kind at the beginning of a key.
fn object_kind(object: &str) -> &str {
    object.split('/').next().unwrap_or(object)
}

/// Returns the deletion of an object, or the reason why the object stays. `held` says what has to happen first to a manifest
/// that may contain the object.
fn deletion(spec: &Spec, held: Option<&String>, object: &str, seen: &Fact<ObjectSeen>) -> Result<Work, String> {
    if let (true, Fact::Unknown(why)) = (object.starts_with(INVENTORY), seen) {
        return Err(format!("{why}; whether anything of that kind is left is not known, and it stays"));
    }
    let Fact::Known(seen) = seen else {
        return Err(
            "it carries FMP's label, and not the digest of what FMP applied: it is somebody's copy, and stays".into()
        );
    };
    match &seen.fields {
        Some(fields) if is_empty(&fields.owned) => {
            return Err("it carries FMP's marks, and FMP owns nothing of it: it is somebody's copy, and stays".into());
        }
        Some(fields) if !fields.other_writers().is_empty() => {
            let others = fields.other_writers().join(", ");
            return Err(format!(
                "nothing in cluster.toml wants it any more, and {others} wrote a part of it: it stays until somebody deletes it \
                 with `fmp kubectl`"
            ));
        }
        Some(_) | None => {}
    }
    let action = Action::DeleteObject { key: object.to_owned(), before: seen.digest.clone() };
    let facts = vec![FactKey::Object { key: object.to_owned() }];
    let work = Work::new(Verb::Remove, Task::One(action), facts)
        .with_reasons([Reason::words("FMP applied it, and nothing in cluster.toml wants it any more")]);
    let consent = consent_to_delete(object);
    let live = seen.fields.as_ref().map(|fields| &fields.live);
    let Some(why) = why_kept(ObjectView { key: object, content: live }) else { return Ok(work) };
    if spec.consents.contains(&consent) {
        return Ok(work.with_consents([consent]));
    }
    // FMP suggests no consent if the object's manifest may have been lost by accident.
    if let Some(until) = held {
        return Err(format!("nothing in cluster.toml wants it any more, and it stays at least until {until}"));
    }
    Err(format!(
        "nothing in cluster.toml wants it any more; {why}, so it stays unless cluster.toml agrees with \
         `consent = [\"{consent}\"]`"
    ))
}

fn is_empty(owned: &Tree) -> bool {
    owned.map().is_none_or(BTreeMap::is_empty)
}

#[cfg(test)]
mod tests;
