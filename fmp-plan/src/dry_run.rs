//! Says which manifests the API should try before a plan is made.
//!
//! The answers go into the [details](fmp_core::observed::Details::dry_runs) of the observation, so the planner stays pure.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    manifest::{CRD, SECRET, jobs::is_record, relations::ObjectView, schema},
    observed::{Api, Details, DryRun, Fact, Observation, Observed},
    platform::{FILE, RANDOM},
    resource::Object,
    role, sources,
    spec::Spec,
    upgrade::Route,
};

use crate::{
    diff::{Records, pending_manifest},
    upgrade,
};

/// Returns the objects of the user and of the platform that a plan would apply, each with the manifest that FMP would send. A cluster
/// in sync has none.
///
/// Objects are left out if the answer is known without the API, or if it would depend on another step of the same plan.
pub fn candidates(spec: &Spec, observed: &Observed) -> Vec<Object> {
    observed.api.known().map(|api| among(spec, api, &objects_of_sources(spec))).unwrap_or_default()
}

/// Like [`candidates`], for the next plan on a route, and with the objects of FMP's components.
pub fn candidates_on_route(spec: &Spec, route: &Route, observed: &Observation) -> Vec<Object> {
    let Fact::Known(api) = &observed.api else { return Vec::new() };
    let mut found = BTreeMap::new();
    for (hop, spec) in upgrade::next_hops(spec, route.hops(), observed, &observed.details) {
        // The planner reports what the bundle lacks.
        for object in among(&spec, api, &role::wanted_objects(&spec, &hop.lock).unwrap_or_default()) {
            found.entry(object.key.clone()).or_insert(object);
        }
    }
    found.into_values().collect()
}

/// The dry runs in `details` that hold for this specification. A stored observation may be older than the manifests.
pub(crate) fn usable(spec: &Spec, observed: &Observed, details: &Details) -> BTreeMap<String, DryRun> {
    let Some(api) = observed.api.known().filter(|_| !details.dry_runs.is_empty()) else { return BTreeMap::new() };
    let (wanted, mut dry_runs) = (objects_of_sources(spec), details.dry_runs.clone());
    let is_testable = testable(api, &wanted);
    dry_runs.retain(|key, _| is_testable(key));
    dry_runs
}

fn objects_of_sources(spec: &Spec) -> Vec<Object> {
    sources::of(spec).into_iter().flat_map(|source| source.objects).collect()
}

fn among(spec: &Spec, api: &Api, wanted: &[Object]) -> Vec<Object> {
    let (records, is_testable) = (Records::read(spec, Some(api)), testable(api, wanted));
    // Only the step itself fills in these values.
    let has_marks = |object: &Object| {
        object.kind() == SECRET && [FILE, RANDOM].iter().any(|mark| object.manifest.text.contains(mark))
    };
    let has_right_form = |object: &Object| schema::mistakes(&object.tree(), spec.kubernetes.minor).is_empty();
    let pending =
        |object: &Object| Some(Object { manifest: pending_manifest(&records, api, object)?, ..object.clone() });
    let tried =
        wanted.iter().filter(|object| is_testable(&object.key) && !is_record(&object.key) && !has_marks(object));
    tried.filter_map(pending).filter(has_right_form).collect()
}

/// Returns a test for the keys of objects. It fails if the namespace or the kind is still to be created or changed.
fn testable<'w>(api: &Api, wanted: &'w [Object]) -> impl Fn(&str) -> bool + use<'w> {
    let changing = |kind: &'static str| {
        let seen = |object: &Object| api.objects.get(&object.key).and_then(Fact::known);
        let differs =
            move |object: &&Object| seen(object).is_none_or(|seen| seen.digest != object.manifest.digest.to_string());
        wanted.iter().filter(move |object| object.kind() == kind).filter(differs).map(Object::name)
    };
    let namespaces: BTreeSet<&str> = changing("Namespace").collect();
    // The name of a definition and the name of its kind both end with the API group.
    let groups: BTreeSet<&str> = changing(CRD).filter_map(|name| Some(name.split_once('.')?.1)).collect();
    move |key| {
        let object = ObjectView { key, content: None };
        !namespaces.contains(object.namespace())
            && object.kind().split_once('.').is_none_or(|(_, group)| !groups.contains(group))
    }
}
