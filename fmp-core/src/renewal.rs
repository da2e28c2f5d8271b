//! The renewal of certificates without a run of FMP: which certificates a node renews, and when.
//!
//! A systemd timer on each node starts `fmp-host renew`. The program, the simulator and the doctor all ask this module, so
//! they always agree.

use std::{collections::BTreeSet, sync::Arc};

use serde::{Deserialize, Serialize};

use crate::{
    Digest,
    bundle::Lock,
    host_program,
    resource::{BACKDATED_S, CertificateRequest},
};

/// The first version of `fmp-host` that has the command `renew`.
pub const SINCE: u32 = 2;

/// The first version of `fmp-host` that renews certificates of an authority which is not the first one of its kind.
pub const LATER_AUTHORITIES_SINCE: u32 = 3;

/// The number of seconds in a day.
const DAY_S: i64 = 24 * 60 * 60;

/// The certificates that a node renews itself. They are the content of the file
/// [`RENEWAL`](crate::paths::RENEWAL).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Renewals {
    /// The name of the node.
    pub node: String,
    /// The node's certificates.
    pub certificates: Vec<Renewal>,
}

/// A certificate that a node renews itself.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Renewal {
    /// The path of the certificate's file.
    pub path: Arc<str>,
    /// The path of the private key's file.
    pub key_path: Arc<str>,
    /// The units that read these files only when they start.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub restarts: BTreeSet<Arc<str>>,
    /// The content of the certificate.
    pub request: CertificateRequest,
}

/// What a node wrote about its last attempt to renew certificates. It is the content of the file
/// [`RENEWAL_NOTE`](crate::paths::RENEWAL_NOTE).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attempt {
    /// The time of the attempt, in seconds since 1970.
    pub at: i64,
    /// Why the attempt failed. `None` if it succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// Whether a certificate has to be renewed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Due {
    /// The certificate stays.
    No,
    /// The certificate is renewed as soon as the state of the cluster permits it.
    Yes,
    /// The certificate has expired, or will within one or two weeks. It is renewed whatever the state of the cluster is.
    Now,
}

/// Whether a certificate of `node` has to be renewed. It is valid for `left_s` more seconds. New certificates are valid for
/// `lifetime_s` seconds.
///
/// Certificates are renewed when between a third and a quarter of their validity is left. Nodes that joined on the same day
/// begin on different days. A certificate that is valid for longer than a new one was issued by a clock that was ahead.
pub fn due(node: &str, left_s: i64, lifetime_s: i64) -> Due {
    let share = i64::from(u8::from_str_radix(&Digest::of(node).hex()[..2], 16).unwrap_or_default());
    let begins_at_s = lifetime_s / 4 + lifetime_s / 12 * share / 256;
    let urgent_at_s = lifetime_s / 50 + lifetime_s / 50 * share / 256;
    if left_s <= urgent_at_s {
        Due::Now
    } else if left_s <= begins_at_s || left_s > lifetime_s + BACKDATED_S {
        Due::Yes
    } else {
        Due::No
    }
}

/// Whether the renewal of a certificate has failed for weeks: it is valid for `left_s` seconds more, and new certificates are
/// valid for `lifetime_s` seconds. `fmp apply` renews certificates later than this.
pub const fn is_overdue(left_s: i64, lifetime_s: i64) -> bool {
    left_s <= lifetime_s / 5
}

/// Whether the bundle has an `fmp-host` that can renew certificates.
pub fn is_in_bundle(lock: &Lock) -> bool {
    host_program::version_in(lock).is_some_and(|version| version >= SINCE)
}

impl Renewals {
    /// Reads the content of the file that names a node's certificates.
    ///
    /// # Errors
    /// If the text is not such a file.
    pub fn parse(text: &str) -> serde_json::Result<Self> {
        serde_json::from_str(text)
    }
}

impl Renewals {
    /// Whether the node signs its certificates itself: it has the key of an authority that signs one of them. `has_file` says
    /// whether a path exists on the node.
    pub fn signs(&self, has_file: impl Fn(&str) -> bool) -> bool {
        self.certificates.iter().any(|renewal| has_file(renewal.request.signer.key()))
    }
}

impl Renewal {
    /// For how many seconds a new certificate is valid.
    pub fn lifetime_s(&self) -> i64 {
        i64::from(self.request.days) * DAY_S
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const YEAR_S: i64 = 365 * DAY_S;

    #[test]
    fn nodes_begin_on_different_days_and_long_before_a_plan_would_renew() {
        let first_day = |node: &str| (0..365).rev().find(|days| due(node, days * DAY_S, YEAR_S) > Due::No).unwrap();
        let days: BTreeSet<i64> = (1..=30).map(|at| first_day(&format!("work-{at}"))).collect();
        assert!(days.len() > 10 && days.iter().all(|days| (91..122).contains(days)), "{days:?}");
        assert!(is_overdue(73 * DAY_S, YEAR_S) && !is_overdue(74 * DAY_S, YEAR_S));
    }

    #[test]
    fn a_certificate_is_urgent_in_its_last_days_and_wrong_if_it_lasts_too_long() {
        let of = |days: i64| due("main-1", days * DAY_S, YEAR_S);
        assert_eq!(
            [-1, 7, 15, 90, 200, 365, 366].map(of),
            [Due::Now, Due::Now, Due::Yes, Due::Yes, Due::No, Due::No, Due::Yes]
        );
    }
}
