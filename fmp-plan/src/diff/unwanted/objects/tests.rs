//! Tests which objects are deleted, kept or held back.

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
    lab.api().objects.insert("Order.example.com/shop/first".to_owned(), object_with_owners(Tree::Map([].into()), ""));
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
    assert_eq!(plan.waiting[0].until, "this checkout has commit 0123456");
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
    for settings in ["IPAddressPool.metallb.io/kube-system/a", "CustomResourceDefinition//ipaddresspools.metallb.io"] {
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
