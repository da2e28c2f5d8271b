//! What the API has answered to a dry run: a server-side apply that stores nothing.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::Digest;

/// The result of a dry run of one manifest.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DryRun {
    /// The digest of the manifest that was sent. The verdict says nothing about another manifest.
    pub manifest: Digest,
    /// The API's answer.
    pub verdict: Verdict,
}

/// The API's answer to a dry run. It never contains the API's message, which may quote a secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Verdict {
    /// The API would create or change the object.
    Accepted,
    /// The API would store exactly what it has now.
    Unchanged,
    /// The API refuses the manifest. The map has a reason for each field; the empty path stands for the whole object.
    Refused(BTreeMap<String, String>),
    /// The API would create this object, but can't change the existing one.
    Immutable {
        /// The fields that the API has named. Empty for a hook, which has to be created anew to run again.
        fields: BTreeSet<String>,
        /// Whether the existing object is a Job that has ended.
        is_finished: bool,
    },
    /// The API can't tell, for example because a webhook does not support dry runs.
    NotTried,
}
