//! Says which manifests the API should try before a plan is made.
//!
//! The answers go into the [details](fmp_core::observed::Details::dry_runs) of the observation, so the planner stays pure.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    manifest::{CRD, schema},
    observed::{Api, Details, DryRun, Fact, Observed},
    resource::Object,
    spec::Spec,
};

use crate::diff::pending_manifest;

/// Returns the user's objects that a plan would apply, each with the manifest that FMP would send. A cluster in sync has none.
///
/// Objects are left out if the answer is known without the API, or if it would depend on another step of the same plan.
pub fn candidates(spec: &Spec, observed: &Observed) -> Vec<Object> {
    let Fact::Known(api) = &observed.api else { return Vec::new() };
    let has_right_form = |object: &Object| schema::mistakes(&object.tree(), spec.kubernetes.minor).is_empty();
    let pending = |object: &Object| Some(Object { manifest: pending_manifest(spec, api, object)?, ..object.clone() });
    testable(spec, api).filter_map(pending).filter(has_right_form).collect()
}

/// The dry runs in `details` that hold for this specification. A stored observation may be older than the manifests.
pub(crate) fn usable(spec: &Spec, observed: &Observed, details: &Details) -> BTreeMap<String, DryRun> {
    let Some(api) = observed.api.known().filter(|_| !details.dry_runs.is_empty()) else { return BTreeMap::new() };
    testable(spec, api)
        .filter_map(|object| Some((object.key.clone(), details.dry_runs.get(&object.key)?.clone())))
        .collect()
}

/// The user's objects, except those whose namespace or kind is still to be created or changed.
fn testable<'s>(spec: &'s Spec, api: &Api) -> impl Iterator<Item = &'s Object> + use<'s> {
    let all = || spec.components.manifests.values().flat_map(|folder| &folder.objects);
    let changing = |kind: &'static str| {
        let seen = |object: &Object| api.objects.get(&object.key).and_then(Fact::known);
        let differs =
            move |object: &&Object| seen(object).is_none_or(|seen| seen.digest != object.manifest.digest.to_string());
        all().filter(move |object| object.kind() == kind).filter(differs).map(Object::name)
    };
    // The name of a definition and the name of its kind both end with the API group.
    let group = |name: &'s str| name.split_once('.').map(|(_, group)| group);
    let namespaces: BTreeSet<&str> = changing("Namespace").collect();
    let groups: BTreeSet<&str> = changing(CRD).filter_map(group).collect();
    all().filter(move |object| {
        !object.namespace().is_some_and(|name| namespaces.contains(name))
            && !group(object.kind()).is_some_and(|name| groups.contains(name))
    })
}
