//! The observed state of one host, in the form that the comparison needs.

use fmp_core::{
    NodeName,
    observed::{Fact, Host, Observed},
};

use crate::fact::FactKey;

/// The reason why a fact is unknown if no provider was asked for it.
pub(crate) const NOT_ASKED: &str = "it was not asked";

/// A host that exists, does not exist yet, or does not answer.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HostView<'a> {
    pub(crate) name: &'a NodeName,
    pub(crate) state: &'a Fact<Host>,
    /// Whether FMP has put nothing on the host yet. Then this one fact replaces all others in a plan's basis.
    pub(crate) bare: bool,
}

impl<'a> HostView<'a> {
    pub(crate) fn new(observed: &'a Observed, name: &'a NodeName) -> Self {
        // A host without an entry was not asked. `lower` computes resources for such a host only if the host does not exist
        // yet.
        let state = observed.hosts.get(name).unwrap_or(&Fact::Absent);
        let bare = match state {
            Fact::Known(host) => matches!(host.cluster_id, Fact::Absent) && crate::fact::is_bare(host),
            Fact::Absent => true,
            Fact::Unknown(_) => false,
        };
        Self { name, state, bare }
    }

    pub(crate) fn has_name(&self, name: &NodeName) -> bool {
        self.name == name
    }

    /// Returns an observed fact of this host. On a host that does not exist yet, everything is `Absent`.
    pub(crate) fn ask<T>(&self, ask: impl FnOnce(&'a Host) -> Option<&'a Fact<T>>) -> Fact<&'a T> {
        match self.state {
            Fact::Known(host) => ask(host).map_or_else(|| Fact::Unknown(NOT_ASKED.to_owned()), Fact::as_ref),
            Fact::Absent => Fact::Absent,
            Fact::Unknown(why) => Fact::Unknown(why.clone()),
        }
    }

    /// Returns the fact that a change on this host depends on. The list is empty for a bare host, since the plan's basis
    /// already contains that the host is bare.
    pub(crate) fn premises(&self, fact: impl FnOnce() -> FactKey) -> Vec<FactKey> {
        if self.bare { Vec::new() } else { vec![fact()] }
    }

    /// A condition to wait for: the host reports the state of `what`. `why` is the present error.
    pub(crate) fn until_known(&self, what: &str, why: &str) -> String {
        format!("{} says what {what} is: {why}", self.name)
    }
}
