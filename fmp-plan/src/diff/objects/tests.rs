//! Tests how objects of the API are compared.

mod manifests;

use fmp_core::{
    observed::{Fact, FieldsSeen, ObjectSeen},
    platform::INSTALLATION,
    resource::Object,
    tree::Tree,
};

use super::installation_mismatch;
use crate::{
    Action,
    testing::{Lab, step},
};

const KEY: &str = "Deployment/kube-system/coredns";

/// A settled cluster in which `change` was made to the live Deployment. `gives_up` is the text of a field that FMP no
/// longer owns, such as `"f:replicas":{},`.
fn lab_with_changed_deployment(change: impl Fn(&mut Tree), gives_up: &str) -> Lab {
    let mut lab = Lab::settled(3, 2);
    let wanted = lab.object(KEY);
    let mut live = wanted.tree();
    change(&mut live);
    let owned = r#"{"f:spec":{"f:replicas":{},"f:strategy":{},"f:selector":{},"f:template":{}}}"#;
    let owned = serde_json::from_str(&owned.replace(gives_up, "")).unwrap();
    let seen = ObjectSeen {
        digest: wanted.manifest.digest.to_string(),
        fields: Some(FieldsSeen { live, owned, others: [].into() }),
    };
    lab.api().objects.insert(KEY.to_owned(), Fact::Known(seen));
    lab
}

/// The observed digest and fields of the Deployment.
fn observed_deployment(lab: &mut Lab) -> (&mut String, &mut FieldsSeen) {
    match lab.api().objects.get_mut(KEY) {
        Some(Fact::Known(ObjectSeen { digest, fields: Some(fields) })) => (digest, fields),
        other => panic!("{other:?}"),
    }
}

fn set_replicas(tree: &mut Tree, count: i64) {
    let Tree::Map(object) = tree else { panic!("an object is a map") };
    let Some(Tree::Map(spec)) = object.get_mut("spec") else { panic!("it has a spec") };
    spec.insert("replicas".to_owned(), Tree::Whole(count));
}

#[test]
fn a_manually_changed_field_is_reported_and_restored() {
    let lab = lab_with_changed_deployment(|live| set_replicas(live, 5), r#""f:replicas":{},"#);
    let plan = lab.plan();
    assert_eq!(plan.changes[0].why, ["spec.replicas is 5, wanted 2, and is somebody else's by now"]);
    let Action::ApplyObject { taking, .. } = &step(&plan, &format!("cluster/object/{KEY}")).action else { panic!() };
    assert_eq!(taking, &["spec.replicas"]);
    assert_eq!(plan.steps.len(), 1);
}

/// A user scaled the Deployment to the number in its manifest, so both the user's manager and FMP own the field. Now the
/// manifest has another number.
#[test]
fn a_changed_field_with_a_second_owner_is_taken_over() {
    let mut lab = lab_with_changed_deployment(|live| set_replicas(live, 5), "no such field");
    let (digest, fields) = observed_deployment(&mut lab);
    "sha256:before".clone_into(digest);
    fields.others = ["kubectl".to_owned()].into();
    let plan = lab.plan();
    let Action::ApplyObject { taking, .. } = &step(&plan, &format!("cluster/object/{KEY}")).action else { panic!() };
    assert!(taking.contains(&"spec.replicas".to_owned()), "{taking:?}");
}

/// The API keeps a field as long as any field manager owns it.
#[test]
fn a_removed_field_may_stay_because_of_its_second_owner() {
    let mut lab = lab_with_changed_deployment(|live| set_replicas(live, 2), "no such field");
    let (digest, fields) = observed_deployment(&mut lab);
    "sha256:before".clone_into(digest);
    let live = fields.live.line().replace("\"replicas\":2", "\"replicas\":2,\"paused\":true");
    let owned = r#"{"f:spec":{"f:replicas":{},"f:strategy":{},"f:selector":{},"f:template":{},"f:paused":{}}}"#;
    fields.live = serde_json::from_str(&live).unwrap();
    fields.owned = serde_json::from_str(owned).unwrap();
    fields.others = ["helm".to_owned()].into();
    assert_eq!(lab.plan().changes[0].why, ["spec.paused goes away, which is true, unless helm owns it, too"]);
}

/// A person created the object and later gave it FMP's label. The API writes a quantity in another way than the manifest,
/// and treats this as a change of the field.
#[test]
fn fields_of_a_manually_created_object_are_taken_over_if_they_change_or_are_respelled() {
    let mut lab = lab_with_changed_deployment(|live| set_replicas(live, 5), "no such field");
    let (digest, fields) = observed_deployment(&mut lab);
    "none".clone_into(digest);
    let live = fields.live.line().replace("\"70Mi\"", "\"71680Ki\"");
    let (owned, others) = (Tree::Map([].into()), ["kubectl-client-side-apply".to_owned()].into());
    *fields = FieldsSeen { live: serde_json::from_str(&live).unwrap(), owned, others };
    let plan = lab.plan();
    assert_eq!(plan.changes[0].why, ["spec.replicas is 5, wanted 2, and is somebody else's by now"]);
    let Action::ApplyObject { taking, .. } = &step(&plan, &format!("cluster/object/{KEY}")).action else { panic!() };
    assert_eq!(taking, &["spec.replicas", "spec.template.spec.containers"]);
}

#[test]
fn a_platform_with_another_identifier_is_not_changed() {
    let object = |identifier: &str| {
        let manifest = format!(r#"{{"data":{{"identifier":"{identifier}"}}}}"#);
        Object::new("ConfigMap", "fmp", INSTALLATION, manifest)
    };
    let wanted = object("a");
    let found = |found: &Object| {
        let seen = ObjectSeen {
            digest: found.manifest.digest.to_string(),
            fields: Some(FieldsSeen { live: found.tree(), owned: Tree::Map([].into()), others: [].into() }),
        };
        installation_mismatch(&wanted, &seen)
    };
    assert_eq!(found(&wanted), None);
    let until = found(&object("b")).unwrap();
    assert!(until.contains("`installation = \"b\"`") && until.ends_with("it says a"), "{until}");
}

#[test]
fn an_object_that_did_not_change_since_its_apply_is_in_sync() {
    assert_eq!(lab_with_changed_deployment(|_| (), "no such field").plan().steps, []);
}
