//! The plan as data. A plan is complete and never changes after it was made.

pub(crate) mod format1;
mod reason;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::RangeInclusive,
    sync::Arc,
};

use fmp_core::{Digest, NodeName, observed::Observed, spec::Environment};
pub use reason::Reason;
use serde::{Deserialize, Serialize};

use crate::{
    fact::{self, Answer, FactKey},
    step::{Budget, Step, StepId},
};

/// The format of plans and of their text, unless the user asks for another format.
pub const FORMAT: u32 = 1;

/// All formats that this version of FMP reads and writes.
pub const FORMATS: RangeInclusive<u32> = FORMAT..=2;

/// A plan: the changes, the steps that make them, and the facts for which the plan was made.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan {
    /// The format of the plan's file and text, one of [`FORMATS`].
    pub format: u32,
    /// The name of the cluster.
    pub cluster: String,
    /// The environment that provides the machines.
    pub environment: Environment,
    /// The inputs and facts for which the plan was made.
    pub basis: Basis,
    /// The resources that change, ordered by id.
    pub changes: Vec<Change>,
    /// The steps that make the changes, ordered by id.
    pub steps: Vec<Step>,
    /// Wanted changes that can't be made now, each with the condition that it waits for.
    pub waiting: Vec<Waiting>,
    /// Observed things that `cluster.toml` does not name and that the plan leaves as they are.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<Note>,
    /// The consents in `cluster.toml` that this plan uses.
    pub consents: BTreeSet<String>,
    /// How many units of disruption may be interrupted at the same time.
    pub budgets: BTreeMap<Budget, u32>,
    /// The texts that the steps write, by digest.
    pub texts: BTreeMap<Digest, Arc<str>>,
}

impl Plan {
    /// Takes all steps out of the plan, and lets their changes wait.
    pub(crate) fn hold(&mut self, until: &str) {
        let waiting = |Change { id, .. }| {
            let node = id.split('/').next().filter(|scope| *scope != "cluster").and_then(|scope| scope.parse().ok());
            Waiting { what: id, until: until.to_owned(), node }
        };
        self.waiting.extend(self.changes.drain(..).map(waiting));
        (self.steps, self.texts, self.basis.facts) = Default::default();
        self.sort_lists();
    }

    /// Sorts the changes and the waiting changes. Those of whole hosts come first, then those of the cluster, then those of
    /// each node.
    pub(crate) fn sort_lists(&mut self) {
        let place = |id: &str| {
            let (scope, own) = id.split_once('/').unwrap_or((id, ""));
            (id.contains('/'), scope != "cluster", scope.to_owned(), own.to_owned())
        };
        self.waiting.sort_by_cached_key(|item| place(&item.what));
        self.changes.sort_by_cached_key(|change| place(&change.id));
    }
}

/// The inputs and facts for which a plan was made. If one of them has changed, the plan is refused.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Basis {
    /// The digest of the meaning of `cluster.toml`.
    pub spec: Digest,
    /// The digest of the bundle's lock.
    pub bundle: Digest,
    /// The observed facts, ordered by key.
    pub facts: Vec<Premise>,
}

/// One observed fact of the basis.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "PremiseInWords")]
pub struct Premise {
    /// Which fact was observed.
    #[serde(flatten)]
    pub key: FactKey,
    /// The value of the fact, in the words of format 1.
    pub value: String,
    /// The value of the fact as data.
    #[serde(skip_serializing)]
    pub answer: Answer,
}

/// A premise in a file of format 1.
#[derive(Deserialize)]
struct PremiseInWords {
    #[serde(flatten)]
    key: FactKey,
    value: String,
}

impl Premise {
    /// Returns the fact `key` with its value in `observed`.
    pub(crate) fn new(observed: &Observed, key: FactKey) -> Self {
        let answer = fact::answer(observed, &key);
        Self::with_answer(key, answer)
    }

    pub(crate) fn with_answer(key: FactKey, answer: Answer) -> Self {
        Self { key, value: fact::format1::answer(&answer), answer }
    }
}

impl From<PremiseInWords> for Premise {
    fn from(PremiseInWords { key, value }: PremiseInWords) -> Self {
        let answer = fact::format1::read(&key, &value);
        Self { key, value, answer }
    }
}

/// One resource that changes, as the plan shows it to people.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "ChangeInWords")]
pub struct Change {
    /// The id of the resource: `main-2/unit/kube-apiserver.service`.
    pub id: String,
    /// The kind of change.
    pub verb: Verb,
    /// The reasons for the change, in the words of format 1: one reason a line.
    pub why: Vec<String>,
    /// The reasons for the change as data.
    #[serde(skip_serializing)]
    pub reasons: Vec<Reason>,
    /// A unified diff, if the resource is a text that already exists.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub diff: Option<String>,
}

/// A change in a file of format 1.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ChangeInWords {
    id: String,
    verb: Verb,
    why: Vec<String>,
    #[serde(default)]
    diff: Option<String>,
}

impl Change {
    pub(crate) fn new(id: String, verb: Verb, reasons: Vec<Reason>, diff: Option<String>) -> Self {
        Self { id, verb, why: reasons.iter().map(format1::reason).collect(), reasons, diff }
    }
}

impl From<ChangeInWords> for Change {
    fn from(ChangeInWords { id, verb, why, diff }: ChangeInWords) -> Self {
        Self::new(id, verb, why.into_iter().map(Reason::words).collect(), diff)
    }
}

/// The kind of change that is made to a resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verb {
    /// The resource is created.
    Create,
    /// The resource is updated.
    Update,
    /// The resource is removed.
    Remove,
    /// The unit is restarted, so that it reads its wanted inputs.
    Restart,
}

/// A hint for people about something that the plan leaves as it is.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Note {
    /// What the note is about: `Node work-9`.
    pub about: String,
    /// What was observed, and what a person can do about it.
    pub what: String,
}

/// A wanted change that can't be made now.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Waiting {
    /// The name of the resource or node that should change.
    pub what: String,
    /// The condition that the change waits for: a fact, or a consent and how to give it.
    pub until: String,
    /// The node that the change belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<NodeName>,
}

impl Waiting {
    /// Returns whether a step belongs to the waiting resource or node, or to a part of it.
    pub fn concerns(&self, step: &StepId) -> bool {
        step.as_str().strip_prefix(&*self.what).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_waiting_host_or_step_concerns_its_own_steps_only() {
        let waits = |what: &str| Waiting { what: what.to_owned(), until: String::new(), node: None };
        let step = StepId::new("work-10/files");
        assert!(waits("work-10").concerns(&step) && waits("work-10/files").concerns(&step));
        assert!(!waits("work-1").concerns(&step) && !waits("work-10/file").concerns(&step));
    }
}
