//! The observed state of one host, in the form that the comparison needs.

use fmp_core::{
    Digest, NodeName,
    graph::Desired,
    observed::{Fact, Host, Observed},
    paths::key,
    resource::{File, Resource, ResourceId},
};

use crate::fact::FactKey;

/// The reason why a fact is unknown if no provider was asked for it.
pub(crate) const NOT_ASKED: &str = "it was not asked";

/// The size in bytes of the largest file whose text hosts report.
const MAX_TEXT_BYTES: u64 = 64 << 10;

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

    /// The present text of the file that should have the content of `wanted`.
    pub(crate) fn text(&self, wanted: &'a File) -> Fact<&'a str> {
        self.ask(|host| host.files.get(&*wanted.path)).and_then_known(|seen| match (&seen.text, seen.digest) {
            (Some(text), _) => Fact::Known(&**text),
            (None, Some(digest)) if digest == wanted.content.digest => Fact::Known(&wanted.content.text),
            (None, Some(digest)) if digest == Digest::of("") => Fact::Known(""),
            (None, _) => Fact::Unknown("the observation has only its digest".to_owned()),
        })
    }

    /// Whether the observation lacks the text of a file that FMP has written. Hosts report a text only if it differs from the
    /// wanted one, so an observation from before an edit lacks the texts that the edit changes.
    pub(crate) fn lacks_text(&self, wanted: &'a File) -> bool {
        let is_reported = |host: &Host| match host.files.get(&*wanted.path) {
            Some(Fact::Known(seen)) => seen.bytes <= MAX_TEXT_BYTES,
            Some(Fact::Absent | Fact::Unknown(_)) | None => host.ledger.contains_key(&key::file(&wanted.path)),
        };
        matches!(self.text(wanted), Fact::Unknown(_)) && self.state.known().is_some_and(is_reported)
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

/// The file that `node` should have at `path`.
pub(crate) fn wanted_file<'a>(desired: &'a Desired, node: &NodeName, path: &str) -> Option<&'a File> {
    let resource = desired.resource(desired.find(&ResourceId::node(node, key::file(path)))?);
    if let Resource::File(file) = resource { Some(file) } else { None }
}
