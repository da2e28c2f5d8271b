//! Plans the step that encrypts all Secrets again after API servers have changed to another key.

use fmp_core::{
    graph::Handle,
    observed::{Fact, KeyUses},
    resource::{KeyKind, Resource},
    role::paths::{STORED_SECRETS, unit::APISERVER},
};

use super::{Delta, Extra, Sides, Task, Work};
use crate::{
    action::Action,
    plan::{Reason, Verb},
    safety,
};

/// The name of the difference, and of its step.
const SECRETS: &str = "secrets";

/// Returns the difference between the keys that have encrypted Secrets and the key that is used. `changing` are the resources
/// that the plan changes. Returns `None` unless `cluster.toml` has the table `[keys.encryption]`.
pub(super) fn secrets_of_other_keys(sides: Sides<'_>, deltas: &[Delta], changing: &[Handle]) -> Option<Extra> {
    let keys = sides.spec.keys.named(KeyKind::Encryption)?;
    let blocked = |until: String| Some(Extra::new(None, SECRETS, Delta::Blocked { until }));
    let stored = match KeyUses::of(sides.observed, STORED_SECRETS) {
        Fact::Known(stored) => stored,
        // With a single key, nothing depends on the answer.
        Fact::Unknown(why) if keys.accepted.len() > 1 => {
            return blocked(format!("etcd says which keys have encrypted the Secrets: {why}"));
        }
        Fact::Absent | Fact::Unknown(_) => return None,
    };
    if stored.are_all_of(keys.used) {
        return None;
    }
    let uses_it = |handle: Handle| match deltas[handle.index()] {
        Delta::InSync => true,
        Delta::Work(_) => changing.binary_search(&handle).is_ok(),
        Delta::Blocked { .. } => false,
    };
    let is_apiserver = |resource: &Resource| resource.unit().is_some_and(|unit| &*unit.name == APISERVER);
    let mut apiservers = sides.desired.iter().filter(|(_, _, resource)| is_apiserver(resource));
    if let Some((_, id, _)) = apiservers.find(|(handle, ..)| !uses_it(*handle)) {
        return blocked(format!("{id} is settled"));
    }
    // A main that does not answer has no wanted resources, so the check above does not cover it.
    let unknown = sides.spec.mains().find_map(|(main, _)| {
        match safety::running_keys(sides.observed, main, KeyKind::Encryption) {
            Fact::Unknown(why) => Some(format!("{main} says which keys its API server has: {why}")),
            Fact::Known(_) | Fact::Absent => None,
        }
    });
    if let Some(until) = unknown {
        return blocked(until);
    }
    let action = Action::EncryptSecrets { key: keys.used };
    let work = Work::new(Verb::Update, Task::One(action), Vec::new());
    let reason = Reason::words(format!("not all of them are encrypted with key {}", keys.used));
    Some(Extra::new(None, SECRETS, work.with_reasons([reason])))
}
