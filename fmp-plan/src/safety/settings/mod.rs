//! Finds changed settings that a running cluster can't change at all, or only with a consent.
//!
//! The module recognises a changed setting by what hosts and the API say, never by an earlier `cluster.toml`. What the
//! change would break or interrupt, and what to do instead, is data in the tables of keys and profile values; see
//! [`keys::change`].

mod interrupting;
mod kept;
mod written;

use std::collections::BTreeSet;

use fmp_core::{
    graph::Desired,
    observed::Observed,
    spec::{
        Spec,
        keys::{self, Change},
    },
};

use super::birth;
use crate::plan::Waiting;

/// A setting to which `cluster.toml` or its profile gives another value than the cluster has.
struct Changed {
    /// The path of the setting in the tables: `network.domain`.
    path: &'static str,
    /// The value in `cluster.toml` or its profile.
    wanted: String,
    /// The value that the cluster has.
    found: String,
}

impl Changed {
    fn new(path: &'static str, wanted: impl Into<String>, found: impl Into<String>) -> Self {
        Self { path, wanted: wanted.into(), found: found.into() }
    }

    /// Returns the effect of changing the setting: the first effect in the tables that `choose` accepts.
    fn answer<T>(&self, choose: impl Fn(&Change) -> Option<T>) -> T {
        let change = keys::change(self.path).expect("the tables have each setting that is looked for here");
        change.answers().find_map(choose).expect("and the answer by which it is looked for")
    }

    fn waiting(&self, until: String) -> Waiting {
        Waiting { what: format!("{} = \"{}\"", self.path, self.wanted), until, node: None }
    }
}

/// Returns the consents by which settings change, or the reasons why nothing is planned at all. A cluster that was
/// never alive needs no consent.
pub(super) fn judge(spec: &Spec, desired: &Desired, observed: &Observed) -> Result<BTreeSet<String>, Vec<Waiting>> {
    if !is_alive(spec, observed) {
        return Ok(BTreeSet::new());
    }
    let kept = kept::changed(spec, observed);
    if !kept.is_empty() {
        return Err(kept.iter().map(refusal_of_fixed_setting).collect());
    }
    let (mut refused, mut consents) = (written::unread_files(spec, desired, observed), BTreeSet::new());
    for changed in interrupting::changed(spec, desired, observed) {
        match consent_to_change(spec, &changed) {
            Ok(consent) => _ = consents.insert(consent),
            Err(waiting) => refused.push(waiting),
        }
    }
    if refused.is_empty() { Ok(consents) } else { Err(refused) }
}

/// Whether the cluster is or was alive, so that a changed setting could break something.
fn is_alive(spec: &Spec, observed: &Observed) -> bool {
    observed.etcd.known().is_some() || observed.api.known().is_some() || birth::signs(spec, observed).next().is_some()
}

fn refusal_of_fixed_setting(changed: &Changed) -> Waiting {
    let (why, way) = changed.answer(|answer| {
        let Change::Fixed { why, way } = answer else { return None };
        Some((*why, *way))
    });
    let found = &changed.found;
    changed.waiting(format!("it says {found} again: a living cluster keeps this value, since {why}; instead, {way}"))
}

/// Returns the consent that allows the change, or says which consent a person can write.
fn consent_to_change(spec: &Spec, changed: &Changed) -> Result<String, Waiting> {
    let (consent, notices, way) = changed.answer(|answer| {
        let Change::Consent { consent, notices, way } = answer else { return None };
        Some((*consent, *notices, *way))
    });
    if spec.consents.contains(consent) {
        return Ok(consent.to_owned());
    }
    let found = &changed.found;
    Err(changed.waiting(format!(
        "it says {found} again, or cluster.toml agrees with `consent = [\"{consent}\"]`: the change affects {notices}; {way}"
    )))
}

#[cfg(test)]
mod tests;
