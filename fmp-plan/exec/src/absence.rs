//! Concludes from the state of the mains that a cluster has no etcd and no API yet, and from all facts that a machine is gone.
//!
//! FMP asks etcd and the API through programs on the mains, so before the first installation neither can answer. If every main
//! is known to have no etcd data and no apiserver, etcd and the API are absent. If one main does not answer, they stay
//! unknown.

mod machines;

use fmp_core::{
    observed::{Fact, Host, Observed},
    paths::unit::APISERVER,
};

pub use self::machines::weigh;
use crate::Questions;

/// Completes an observation after the answers of all providers were merged. etcd is absent if every main either does not exist
/// or has no etcd data. The API is absent if every main either does not exist or has no apiserver. Known facts are kept.
///
/// `ask` has to contain every main.
#[must_use]
pub fn infer(mut observed: Observed, ask: &Questions) -> Observed {
    if observed.etcd.known().is_none() && all_mains_lack(&observed, ask, |host| !host.etcd_data) {
        observed.etcd = Fact::Absent;
    }
    if observed.api.known().is_none() && all_mains_lack(&observed, ask, has_no_apiserver) {
        observed.api = Fact::Absent;
    }
    observed
}

/// Returns whether a main has no unit of the apiserver, and so does not serve the API.
fn has_no_apiserver(host: &Host) -> bool {
    matches!(host.units.get(APISERVER), Some(Fact::Absent))
}

fn all_mains_lack(observed: &Observed, ask: &Questions, lacks: impl Fn(&Host) -> bool) -> bool {
    let mut mains = ask.hosts.iter().filter(|(_, asked)| asked.main).peekable();
    let without = |fact: Option<&Fact<Host>>| match fact {
        Some(Fact::Known(host)) => lacks(host),
        Some(Fact::Absent) => true,
        Some(Fact::Unknown(_)) | None => false,
    };
    mains.peek().is_some() && mains.all(|(node, _)| without(observed.hosts.get(node)))
}

#[cfg(test)]
pub(crate) mod tests;
