//! Compares the files that contain the certificates of all trusted authorities of a kind.
//!
//! Only clusters that trust another authority than the first one have such files. They consist of the certificates of the single
//! authorities, which are shared values of their own.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{Certificate, Fact},
    resource::{Authority, Holding, Trusted},
};

use super::{Delta, Holders, HostView, Sides, Task, Work};
use crate::{
    action::{TrustItem, TrustSource},
    fact::FactKey,
    plan::{Reason, Verb},
    safety,
};

pub(super) fn delta(sides: Sides<'_>, host: &HostView<'_>, wanted: Trusted) -> Delta {
    let lenders = match lenders(sides, wanted) {
        Ok(lenders) => lenders,
        Err(until) => return Delta::blocked(until),
    };
    let present = match host.state {
        Fact::Known(seen) => seen.certificates_in(wanted.path()),
        Fact::Absent => Fact::Absent,
        Fact::Unknown(why) => Fact::Unknown(why.clone()),
    };
    let (verb, why) = match present {
        Fact::Unknown(why) => return Delta::blocked(host.until_known(wanted.path(), &why)),
        Fact::Absent => (Verb::Create, None),
        Fact::Known(seen) => match difference(sides, wanted, &seen) {
            Some(why) => (Verb::Update, Some(why)),
            None => return Delta::InSync,
        },
    };
    // A program on a host that does not answer may still use a certificate of an authority that is being removed.
    let silent = || safety::silent_host(sides.spec, sides.observed, wanted.kind());
    if let Some(until) = (verb == Verb::Update && is_dropping(sides, host, wanted)).then(silent).flatten() {
        return Delta::blocked(until);
    }
    let item = TrustItem { what: Holding::Trusted(wanted), private: false, from: TrustSource::Copy(lenders) };
    let facts = host.premises(|| FactKey::File { node: host.name.clone(), path: wanted.path().into() });
    Delta::from(Work::new(verb, Task::Trust(item), facts).with_reasons(why))
}

/// The mains that have the certificates of all these authorities, or will have them when others need them.
///
/// # Errors
/// Returns the condition to wait for.
fn lenders(sides: Sides<'_>, wanted: Trusted) -> Result<Vec<NodeName>, String> {
    let mut all: BTreeSet<NodeName> = sides.spec.mains().map(|(name, _)| name.clone()).collect();
    for authority in wanted.iter() {
        match sides.trust.holders(authority.holding()) {
            Holders::Held(mains) => all.retain(|main| mains.contains(main)),
            // The step that creates the authority also copies all other authorities to this main.
            Holders::Nobody { maker } => return Ok(vec![maker.clone()]),
            Holders::Blocked { until } => return Err(until.clone()),
        }
    }
    if all.is_empty() {
        Err(format!("one main has all authorities for {}", wanted.path()))
    } else {
        Ok(all.into_iter().collect())
    }
}

/// Returns how the authorities in a file differ from the wanted ones.
fn difference(sides: Sides<'_>, wanted: Trusted, present: &[&Certificate]) -> Option<Reason> {
    let wanted_certificates: Vec<_> = wanted.iter().map(|authority| certificate(sides, authority)).collect();
    if present.iter().copied().map(Some).eq(wanted_certificates) {
        return None;
    }
    let names = |names: Vec<&str>| if names.is_empty() { "none".to_owned() } else { names.join(" ") };
    Some(Reason::Property {
        name: "trusted authorities".to_owned(),
        found: names(present.iter().map(|seen| &*seen.common_name).collect()),
        wanted: names(wanted.iter().map(Authority::common_name).collect()),
    })
}

/// The certificate of an authority as the mains have it.
fn certificate(sides: Sides<'_>, authority: Authority) -> Option<&Certificate> {
    let seen = |name| sides.observed.host(name)?.certificates.get(authority.certificate())?.known();
    sides.spec.mains().find_map(|(name, _)| seen(name))
}

/// Whether the file on this host has an authority that is no longer wanted.
fn is_dropping(sides: Sides<'_>, host: &HostView<'_>, wanted: Trusted) -> bool {
    let present = host.state.known().map(|seen| seen.certificates_in(wanted.path()));
    let wanted: Vec<&Certificate> = wanted.iter().filter_map(|authority| certificate(sides, authority)).collect();
    let present = present.as_ref().and_then(Fact::known);
    present.is_some_and(|present| present.iter().any(|seen| !wanted.contains(seen)))
}
