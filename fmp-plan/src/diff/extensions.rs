//! Removes replaced authorities from those that extensions of the API trust.

use std::collections::BTreeSet;

use fmp_core::{
    graph::Handle,
    observed::{ExtensionTrust, Fact},
    resource::{Authority, KeyKind, Resource},
    role::paths::unit::APISERVER,
};

use super::{Delta, Extra, Sides, Task, Work};
use crate::{
    action::Action,
    plan::{Reason, Verb},
    safety,
};

/// The name of the difference, and of its step.
const EXTENSION_AUTHORITIES: &str = "extension-authorities";

/// Returns the difference between the authorities that extensions trust and those that `cluster.toml` accepts. `changing` are the
/// resources that the plan changes. Returns `None` unless `[keys]` has a table for the authority of Kubernetes or of the front
/// proxy.
pub(super) fn replaced_authorities(sides: Sides<'_>, deltas: &[Delta], changing: &[Handle]) -> Option<Extra> {
    if [KeyKind::Kubernetes, KeyKind::FrontProxy].iter().all(|kind| sides.spec.keys.named(*kind).is_none()) {
        return None;
    }
    // If the published authorities are unknown, the step is left to the next plan.
    let Fact::Known(ExtensionTrust { published }) = ExtensionTrust::of(sides.observed) else { return None };
    let accepted = [Authority::Cluster, Authority::FrontProxy].map(|first| sides.spec.authorities(first).trusted);
    let keys: Option<BTreeSet<&str>> = accepted
        .iter()
        .flat_map(|trusted| trusted.iter())
        .map(|authority| safety::key_of_authority(sides.spec, sides.observed, authority))
        .collect();
    // An authority that does not exist yet has no key. As long as a key is missing, no published authority counts as replaced.
    if published.iter().all(|key| keys.as_ref().is_none_or(|keys| keys.contains(key.as_str()))) {
        return None;
    }
    // An API server that still trusts the old authority would publish it again.
    let is_settled = |handle: Handle| match deltas[handle.index()] {
        Delta::InSync => true,
        Delta::Work(_) => changing.binary_search(&handle).is_ok(),
        Delta::Blocked { .. } => false,
    };
    let is_apiserver = |resource: &Resource| resource.unit().is_some_and(|unit| &*unit.name == APISERVER);
    let mut apiservers = sides.desired.iter().filter(|(_, _, resource)| is_apiserver(resource));
    if let Some((_, id, _)) = apiservers.find(|(handle, ..)| !is_settled(*handle)) {
        let until = format!("{id} is settled");
        return Some(Extra::new(None, EXTENSION_AUTHORITIES, Delta::Blocked { until }));
    }
    let [kubernetes, front_proxy] = accepted.map(|trusted| trusted.iter().count());
    let action = Action::ForgetAuthorities { kubernetes, front_proxy };
    let work = Work::new(Verb::Update, Task::One(action), Vec::new());
    let reason = Reason::words("extensions of the API still trust an authority that was replaced");
    Some(Extra::new(None, EXTENSION_AUTHORITIES, work.with_reasons([reason])))
}
