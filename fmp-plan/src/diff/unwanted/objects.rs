//! Decides which objects of the API are deleted, of those that FMP applied and that are no longer wanted.
//!
//! FMP recognizes its objects by its label, by the digest in an annotation, and by the fields that it owns. A copy that a
//! person made has at most the label and the digest. Some objects are deleted only with a consent that names them: namespaces,
//! kinds and data may contain what other software needs, and an object of a kind that others defined may stand for a database.
//! Deletion waits for objects that may have been in a manifest that was emptied, renamed or moved.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    manifest::{CRD, SECRET, Unread, is_foreign, is_of_component, is_workload},
    network_policies::{self, is_needed_while_enforced},
    observed::{Api, Fact, ObjectSeen},
    platform::INSTALLATION,
    resource::{Resource, ResourceId},
    role::paths::{
        APPLIED, EXTENSION_TRUST, FLANNELD_RIGHTS, INVENTORY, POD_TRUST, STORED_SECRETS, STORED_TOKENS, VOLUME_HELPERS,
        inventory, key,
    },
    spec::Spec,
    tree::Tree,
};

use super::{Delta, Extra, Sides, Task, Work, known_api, unnamed_nodes};
use crate::{
    action::Action,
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
        let is_agreed = |object: &str| sides.spec.consents.contains(&consent_to_delete(object));
        let kept = unwanted.iter().map(|(object, _)| object.as_str()).filter(|object| !object.starts_with(INVENTORY));
        held.extend(kept.filter(|object| !is_agreed(object)).map(|object| {
            (object, format!("{until}; or cluster.toml agrees with `consent = [\"{}\"]`", consent_to_delete(object)))
        }));
    }
    let refused = blocked_by_namespace(sides, deltas);
    for (object, _) in unwanted.iter().filter(|(object, _)| !sides.spec.consents.contains(&consent_to_delete(object))) {
        if let Some(other) = object.split('/').nth(1).and_then(|space| refused.get(space)) {
            let until = format!(
                "{other} is applied, which may take its place; or cluster.toml agrees with `consent = [\"delete {object}\"]`"
            );
            held.entry(object.as_str()).or_insert(until);
        }
    }
    for (object, seen) in unwanted {
        match deletion(sides.spec, held.get(object.as_str()), object, seen) {
            Ok(work) => _ = going.insert(object, work),
            Err(what) => notes.push(Note { about: object.clone(), what }),
        }
    }
    keep_occupied_objects(api, &mut going, &mut notes);
    held.retain(|object, _| going.remove(object).is_some());
    keep_occupied_objects(api, &mut going, &mut notes);
    for (object, file) in unread.set_aside(going.keys().copied().filter(|object| is_workload(object_kind(object)))) {
        let why = format!("{file} names it, and FMP does not read files with such names");
        going.entry(object).and_modify(|work| work.why.push(Reason::words(why)));
    }
    held.extend(rights_in_use(sides, flanneld, &mut going));
    held.extend(policies_in_use(sides, &mut going));
    let held = held.into_iter().map(|(object, until)| (object, Delta::Blocked { until }));
    let all = held.chain(going.into_iter().map(|(object, work)| (object, work.into())));
    (all.map(|(object, delta)| Extra::new(None, &key::object(object), delta)).collect(), notes)
}

/// The key of a wanted object that can't be applied, for each namespace that has one.
fn blocked_by_namespace<'a>(sides: Sides<'a>, deltas: &[Delta]) -> BTreeMap<&'a str, &'a str> {
    let blocked = sides.desired.iter().filter_map(|(handle, _, resource)| match (resource, &deltas[handle.index()]) {
        (Resource::Object(object), Delta::Blocked { .. }) if !object.key.starts_with(INVENTORY) => {
            Some((object.namespace()?, &*object.key))
        }
        _ => None,
    });
    blocked.collect()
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
    sides.spec.nodes.keys().find(|name| !matches!(sides.observed.hosts.get(*name), Some(Fact::Known(_) | Fact::Absent)))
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
            let what = format!("nothing in cluster.toml wants it any more, and it stays as long as {held} does");
            notes.push(Note { about: (*one).to_owned(), what });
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
    if !may_have_needed_content(object) {
        return Ok(work);
    }
    if spec.consents.contains(&consent) {
        return Ok(work.with_consents([consent]));
    }
    // FMP suggests no consent if the object's manifest may have been lost by accident.
    if let Some(until) = held {
        return Err(format!("nothing in cluster.toml wants it any more, and it stays at least until {until}"));
    }
    Err(format!(
        "nothing in cluster.toml wants it any more; it may hold what others need, so it stays unless cluster.toml agrees with \
         `consent = [\"{consent}\"]`"
    ))
}

fn is_empty(owned: &Tree) -> bool {
    owned.map().is_none_or(BTreeMap::is_empty)
}

#[cfg(test)]
mod tests {
    use fmp_core::{Secret, manifest::Unused, observed::FieldsSeen, spec::SettingsVersion};

    use super::*;
    use crate::{
        Plan, Standing, StepId, render,
        testing::{Lab, ids, waits},
    };

    const OLD: &str = "ConfigMap/kube-system/old";
    const SPACE: &str = "Namespace//old";
    const FRONT: &str = "Deployment/shop/front";

    fn lab(object: &str, seen: Fact<ObjectSeen>) -> Lab {
        let mut lab = Lab::settled(1, 1);
        assert_eq!(lab.plan().standing(), Standing::InSync);
        lab.api().objects.insert(object.to_owned(), seen);
        lab
    }

    fn applied_object() -> Fact<ObjectSeen> {
        Fact::Known(ObjectSeen::of("sha256:0"))
    }

    /// An object in the API of which FMP owns the fields `owned`. `other` is another field manager that wrote a part of the
    /// object, or empty.
    fn object_with_owners(owned: Tree, other: &str) -> Fact<ObjectSeen> {
        let others = [other].into_iter().filter(|other| !other.is_empty()).map(str::to_owned).collect();
        let fields = FieldsSeen { live: Tree::Null, owned, others };
        Fact::Known(ObjectSeen { digest: "sha256:0".to_owned(), fields: Some(fields) })
    }

    #[test]
    fn the_rights_of_flanneld_are_deleted_when_no_flanneld_uses_them() {
        let mut lab = Lab::settled(3, 2);
        lab.spec.settings = SettingsVersion::V2;
        let deletions = FLANNELD_RIGHTS.map(|object| format!("cluster/object/{object}"));
        // The hosts were not asked about the new resources yet, so these resources and every flanneld wait.
        let plan = lab.plan();
        for deletion in &deletions {
            assert!(waits(&plan, deletion).is_some_and(|until| until.ends_with("flanneld.service is settled")));
        }
        lab.add_questions_of(&Lab::settled_as(3, 2, |spec| spec.settings = SettingsVersion::V2).seen);
        let plan = lab.plan();
        let starts = |plan: &Plan| -> Vec<StepId> {
            let starts = plan.steps.iter().filter(|step| step.action.starts() == Some("flanneld.service"));
            starts.map(|step| step.id.clone()).collect()
        };
        assert_eq!(starts(&plan).len(), 5, "{:#?}", plan.waiting);
        for deletion in &deletions {
            let mut earlier = vec![StepId::new(deletion.as_str())];
            for at in 0.. {
                let Some(id) = earlier.get(at) else { break };
                let step = plan.steps.iter().find(|step| step.id == *id).unwrap();
                earlier.extend(step.after.iter().filter(|id| !earlier.contains(id)).cloned().collect::<Vec<_>>());
            }
            assert!(starts(&plan).iter().all(|start| earlier.contains(start)), "{deletion} comes after {earlier:?}");
        }
        lab.silence("work-1");
        let plan = lab.plan();
        for deletion in &deletions {
            assert!(waits(&plan, deletion).is_some_and(|until| until.starts_with("work-1 answers")), "{deletion}");
        }
        // A node whose table was merely deleted keeps its old flanneld.
        lab.spec.nodes.remove("work-1");
        let plan = lab.plan();
        for deletion in &deletions {
            assert!(waits(&plan, deletion).is_some_and(|until| until.starts_with("Node work-1 leaves")), "{deletion}");
        }
    }

    #[test]
    fn an_unwanted_object_with_another_field_manager_is_kept_and_noted() {
        let owned = Tree::Map([("f:data".to_owned(), Tree::Map([].into()))].into());
        assert_eq!(lab(OLD, object_with_owners(owned.clone(), "")).plan().steps.len(), 1);
        let plan = lab(OLD, object_with_owners(owned, "kubectl-client-side-apply")).plan();
        assert_eq!(plan.standing(), Standing::InSync);
        assert!(plan.notes[0].what.contains("kubectl-client-side-apply wrote a part of it"), "{}", plan.notes[0].what);
    }

    #[test]
    fn an_applied_object_that_is_no_longer_wanted_is_deleted() {
        let plan = lab(OLD, applied_object()).plan();
        assert_eq!(ids(&plan), [format!("cluster/object/{OLD}")]);
        assert_eq!(plan.changes[0].verb, Verb::Remove);
        assert_eq!(plan.basis.facts.len(), 1);
    }

    #[test]
    fn a_manual_copy_of_an_object_is_kept_and_noted() {
        let unmarked = Fact::Unknown("it lacks the annotation".to_owned());
        let copied = object_with_owners(Tree::Map([].into()), "");
        for seen in [unmarked, copied] {
            let plan = lab(OLD, seen).plan();
            assert_eq!((plan.standing(), plan.notes.len()), (Standing::InSync, 1));
            assert!(plan.notes[0].what.contains("copy"), "{}", plan.notes[0].what);
        }
    }

    #[test]
    fn namespaces_and_definitions_are_deleted_after_custom_resources() {
        let mut lab = lab(SPACE, applied_object());
        let (definition, inside) = ("CustomResourceDefinition//orders.example.com", "Order.example.com/old/first");
        let note = inventory("Order.example.com");
        for object in [definition, inside, OLD, &note] {
            lab.api().objects.insert(object.to_owned(), applied_object());
        }
        [SPACE, definition, inside].iter().for_each(|object| lab.agree(&format!("delete {object}")));
        let plan = lab.plan();
        let inside = format!("cluster/object/{inside}");
        for step in &plan.steps {
            let object = step.id.as_str().trim_start_matches("cluster/object/");
            let after: Vec<&str> = step.after.iter().map(StepId::as_str).collect();
            // The other objects may include a program that has to release the order first.
            let is_first = step.id.as_str() == inside;
            assert_eq!(after, if is_first { vec![] } else { vec![inside.as_str()] }, "{object}");
        }
        assert_eq!(plan.steps.len(), 5);
    }

    #[test]
    fn a_namespace_is_kept_if_an_object_in_it_is_kept() {
        let mut lab = lab(SPACE, applied_object());
        let owned = Tree::Map([("f:data".to_owned(), Tree::Map([].into()))].into());
        let inside = "ConfigMap/old/theirs";
        lab.api().objects.insert(inside.to_owned(), object_with_owners(owned, "kubectl-edit"));
        lab.agree(&format!("delete {SPACE}"));
        let plan = lab.plan();
        assert_eq!(plan.standing(), Standing::InSync);
        assert!(plan.consents.is_empty(), "nothing was done by it: {:?}", plan.consents);
        let about: Vec<&str> = plan.notes.iter().map(|note| note.about.as_str()).collect();
        assert_eq!(about, [inside, SPACE]);
        assert!(plan.notes[1].what.ends_with("it stays as long as ConfigMap/old/theirs does"), "{:?}", plan.notes);
    }

    #[test]
    fn the_record_of_the_installation_is_kept_as_long_as_its_namespace() {
        let (note, space) = ("ConfigMap/fmp/fmp-installation", "Namespace//fmp");
        let mut lab = lab(note, applied_object());
        lab.api().objects.insert(space.to_owned(), applied_object());
        let plan = lab.plan();
        assert_eq!(plan.standing(), Standing::InSync, "{:?}", plan.steps);
        assert!(plan.notes.iter().any(|told| told.about == note), "{:?}", plan.notes);
        lab.agree(&format!("delete {space}"));
        assert_eq!(lab.plan().steps.len(), 2);
    }

    #[test]
    fn the_record_of_a_kind_is_kept_if_its_objects_can_not_be_listed() {
        let note = inventory("Order.example.com");
        let plan = lab(&note, Fact::Unknown("orders can't be listed".to_owned())).plan();
        assert_eq!((plan.standing(), plan.notes.len()), (Standing::InSync, 1));
        assert!(plan.notes[0].what.starts_with("orders can't be listed; "), "{:?}", plan.notes);
    }

    #[test]
    fn the_record_of_a_kind_is_kept_while_an_object_of_this_kind_is_kept() {
        let note = inventory("Order.example.com");
        let mut lab = lab(&note, applied_object());
        lab.api()
            .objects
            .insert("Order.example.com/shop/first".to_owned(), object_with_owners(Tree::Map([].into()), ""));
        let plan = lab.plan();
        assert_eq!((plan.standing(), plan.notes.len()), (Standing::InSync, 1), "{:?}", plan.steps);
        lab.api().objects.remove("Order.example.com/shop/first");
        assert_eq!(ids(&lab.plan()), [format!("cluster/object/{note}")]);
    }

    /// A folder of manifests in which one file was emptied.
    fn empty_manifest() -> Unread {
        Unread::default().with("shop/front.yaml", Unused::Empty)
    }

    #[test]
    fn an_empty_manifest_blocks_only_deletions_of_objects_that_it_may_have_had() {
        let mut lab = lab(FRONT, applied_object());
        lab.edit("work-1", "/etc/fmp/node.env");
        let alone = lab.plan_with(&empty_manifest());
        assert!(waits(&alone, "cluster/object/Deployment/shop/front").is_some_and(|it| it.contains("shop/front.yaml")));
        let deleted = ["cluster/object/Deployment/shop/front"];
        let plan = lab.plan();
        let others: Vec<&str> = ids(&plan).into_iter().filter(|id| !deleted.contains(id)).collect();
        assert!(!others.is_empty() && others.len() + 1 == plan.steps.len());
        assert_eq!(ids(&alone), others);
        assert!(alone.changes.iter().all(|change| !deleted.contains(&change.id.as_str())));
    }

    #[test]
    fn a_namespace_is_kept_while_the_deletion_of_its_workload_waits() {
        let mut lab = lab("Deployment/old/front", applied_object());
        lab.api().objects.insert(SPACE.to_owned(), applied_object());
        lab.agree(&format!("delete {SPACE}"));
        let text = Secret::new("kind: Deployment\nmetadata: {name: front}\n");
        let plan = lab.plan_with(&Unread::default().with("shop/old/front.yaml", Unused::Subfolder(text)));
        assert_eq!((plan.standing(), plan.waiting.len()), (Standing::Blocked, 1), "{:?}", plan.steps);
        assert!(plan.notes[0].what.ends_with("it stays as long as Deployment/old/front does"), "{:?}", plan.notes);
    }

    #[test]
    fn an_empty_manifest_does_not_matter_if_no_object_would_be_deleted() {
        let mut lab = lab(SPACE, applied_object());
        let owned = Tree::Map([("f:data".to_owned(), Tree::Map([].into()))].into());
        lab.api().objects.insert("ConfigMap/old/theirs".to_owned(), object_with_owners(owned, "kubectl-edit"));
        lab.agree(&format!("delete {SPACE}"));
        assert_eq!(lab.plan_with(&empty_manifest()), lab.plan());
    }

    #[test]
    fn no_consent_is_suggested_while_a_manifest_is_empty() {
        let lab = lab("StatefulSet/shop/db", applied_object());
        assert!(lab.plan().notes[0].what.contains("consent"));
        let plan = lab.plan_with(&empty_manifest());
        assert_eq!(plan.standing(), Standing::InSync);
        let what = &plan.notes[0].what;
        assert!(what.contains("shop/front.yaml") && !what.contains("consent"), "{what}");
    }

    #[test]
    fn the_last_line_counts_deleted_workloads_and_namespaces() {
        let mut lab = lab(OLD, applied_object());
        let last = |lab: &Lab| render::text(&lab.plan()).lines().last().unwrap().to_owned();
        assert_eq!(last(&lab), "1 changes, 1 steps, 0 waiting");
        lab.api().objects.insert(FRONT.to_owned(), applied_object());
        assert_eq!(last(&lab), "2 changes, 2 steps, 0 waiting; deletes 1 workload");
        lab.api().objects.insert("CronJob/shop/night".to_owned(), applied_object());
        lab.api().objects.insert(SPACE.to_owned(), applied_object());
        lab.agree(&format!("delete {SPACE}"));
        assert_eq!(last(&lab), "4 changes, 4 steps, 0 waiting; deletes 2 workloads and 1 namespace");
        let before = render::text_uncounted(&lab.plan());
        assert!(before.ends_with("\n4 changes, 4 steps, 0 waiting\n"), "{before}");
    }

    #[test]
    fn nothing_is_deleted_while_the_files_are_older_than_those_applied_before() {
        let mut lab = lab(FRONT, applied_object());
        let older = Unread::default().until_newer("this checkout has commit 0123456".to_owned());
        let plan = lab.plan_with(&older);
        assert_eq!(plan.standing(), Standing::Blocked);
        let consent = format!("delete {FRONT}");
        let until =
            format!("this checkout has commit 0123456; or cluster.toml agrees with `consent = [\"{consent}\"]`");
        assert_eq!(plan.waiting[0].until, until);
        lab.agree(&consent);
        assert_eq!(ids(&lab.plan_with(&older)), [format!("cluster/object/{FRONT}")]);
    }

    #[test]
    fn the_deletion_of_a_workload_names_the_unread_file_that_contains_it() {
        let mut lab = lab(FRONT, applied_object());
        lab.api().objects.insert(OLD.to_owned(), applied_object());
        let text = Secret::new("kind: Deployment\nname: front\n---\nkind: ConfigMap\nname: old\n");
        let plan = lab.plan_with(&Unread::default().with("shop/front.yaml.bak", Unused::SetAside(text)));
        assert_eq!(plan.steps, lab.plan().steps);
        let why: Vec<usize> = plan.changes.iter().map(|change| change.why.len()).collect();
        assert_eq!(why, [1, 2]);
        assert!(plan.changes[1].why[1].starts_with("shop/front.yaml.bak names it"), "{:?}", plan.changes[1].why);
    }

    #[test]
    fn custom_resources_need_a_consent_unless_they_belong_to_a_component() {
        let plan = lab("Database.example.com/shop/orders", applied_object()).plan();
        assert_eq!((plan.standing(), plan.notes.len()), (Standing::InSync, 1));
        for settings in
            ["IPAddressPool.metallb.io/kube-system/a", "CustomResourceDefinition//ipaddresspools.metallb.io"]
        {
            assert_eq!(ids(&lab(settings, applied_object()).plan()), [format!("cluster/object/{settings}")]);
        }
    }

    #[test]
    fn a_namespace_is_deleted_only_with_a_consent() {
        let mut lab = lab(SPACE, applied_object());
        let plan = lab.plan();
        assert_eq!(plan.standing(), Standing::InSync);
        assert!(plan.notes[0].what.contains("`consent = [\"delete Namespace//old\"]`"), "{}", plan.notes[0].what);
        lab.agree("delete Namespace//old");
        let plan = lab.plan();
        assert_eq!(ids(&plan), [format!("cluster/object/{SPACE}")]);
        assert!(plan.consents.contains("delete Namespace//old"));
    }
}
