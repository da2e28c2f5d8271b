//! Whether pods trust the present authorities of the cluster.
//!
//! The controller manager writes the trusted authorities into the `ConfigMap` `kube-root-ca.crt` of each namespace, and kubelets give
//! this file to pods. Most programs read it only when they start. An observation has these facts among the objects of the API, at
//! [`POD_TRUST`].

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Fact, ObjectSeen, Observed, object::answer_at};
use crate::paths::POD_TRUST;

/// The authorities that pods can trust, and the pods that have not read them yet.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PodTrust {
    /// The subject key identifiers of the authorities that every namespace has in its `ConfigMap`.
    pub published: BTreeSet<String>,
    /// The number of pods that started before their `ConfigMap` changed.
    pub outdated: u64,
    /// Some of these pods, each as `namespace/name`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub examples: BTreeSet<String>,
}

impl PodTrust {
    /// The entry for an observation. Its value does not say how many pods are outdated: a plan stays valid when one of them ends.
    pub fn to_object(&self) -> ObjectSeen {
        let mut words: Vec<&str> = self.published.iter().map(String::as_str).collect();
        words.extend((self.outdated > 0).then_some("outdated"));
        ObjectSeen::of_answer(words.join(" "), self)
    }

    /// Reads this fact from an observation. It is absent if FMP did not ask, or if there is no API.
    pub fn of(observed: &Observed) -> Fact<Self> {
        answer_at(observed, POD_TRUST)
    }
}
