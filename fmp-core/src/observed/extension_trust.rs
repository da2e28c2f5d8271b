//! The authorities by which extensions of the API, such as metrics-server, recognise their clients.
//!
//! API servers publish the authorities that they trust in the `ConfigMap` `extension-apiserver-authentication`. They never remove
//! an authority, so it stays there after it was replaced. An observation has this fact among the objects of the API, at
//! [`EXTENSION_TRUST`].

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::{Fact, ObjectSeen, Observed, object::answer_at};
use crate::paths::EXTENSION_TRUST;

/// The authorities that extensions of the API trust.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExtensionTrust {
    /// The subject key identifiers of these authorities.
    pub published: BTreeSet<String>,
}

impl ExtensionTrust {
    /// The entry for an observation.
    pub fn to_object(&self) -> ObjectSeen {
        ObjectSeen::of_answer(self.published.iter().map(String::as_str).collect::<Vec<_>>().join(" "), self)
    }

    /// Reads this fact from an observation. It is absent if FMP did not ask, or if there is no API.
    pub fn of(observed: &Observed) -> Fact<Self> {
        answer_at(observed, EXTENSION_TRUST)
    }
}
