//! Decides for each shared value, such as an authority, whether it is created or copied.
//!
//! A value is created once, on one main, and only if every main is known not to have it. All other hosts get a copy.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    graph::Desired,
    observed::{Fact, Host, Observed, Pin},
    resource::{Authority, Holding, KeyKind, KeyNumber, Resource, Scope, Trust},
    spec::{KeySet, Role, Spec},
};

use super::{Delta, HostView, Sides, Task, Work, trusted};
use crate::{
    action::{TrustItem, TrustSource},
    fact::FactKey,
    plan::{Reason, Verb},
    safety,
};

/// For each shared value, the mains that have it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TrustMap {
    by_holding: BTreeMap<Holding, Holders>,
}

/// The state of one shared value on all mains.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Holders {
    /// These mains have the same complete value.
    Held(BTreeSet<NodeName>),
    /// All mains answer, and none has the complete value. No host shows that the cluster ever had one. So `maker` creates the
    /// value. Half of a key pair may be there, if its creation was interrupted.
    Nobody { maker: NodeName },
    /// The value can be neither created nor copied before this condition holds.
    Blocked { until: String },
}

impl TrustMap {
    pub(crate) fn new(spec: &Spec, desired: &Desired, observed: &Observed) -> Self {
        let holders = |what| (what, Holders::new(spec, desired, observed, what));
        let all: BTreeSet<Holding> = spec.shared_values().chain(Holding::ALL).collect();
        Self { by_holding: all.into_iter().map(holders).collect() }
    }

    /// Returns which mains have the shared value. It must be one of a new cluster or in `cluster.toml`.
    pub(crate) fn holders(&self, what: Holding) -> &Holders {
        &self.by_holding[&what]
    }

    /// Returns the mains that have an authority's key or will create it, or the condition to wait for.
    pub(crate) fn lenders(&self, authority: Authority) -> Result<Vec<NodeName>, &str> {
        match self.holders(authority.holding()) {
            Holders::Held(mains) => Ok(mains.iter().cloned().collect()),
            Holders::Nobody { maker } => Ok(vec![maker.clone()]),
            Holders::Blocked { until } => Err(until),
        }
    }
}

/// Mains, grouped by the mark of the value that they have. Equal marks mean equal values.
type MainsByMark = BTreeMap<String, BTreeSet<NodeName>>;

impl Holders {
    fn new(spec: &Spec, desired: &Desired, observed: &Observed, what: Holding) -> Self {
        let (mut held, mut shown) = (MainsByMark::new(), MainsByMark::new());
        let mut silent = None;
        for (name, _) in spec.mains() {
            match mark_of_complete_value(observed, name, what) {
                Fact::Known(mark) => _ = held.entry(mark).or_default().insert(name.clone()),
                Fact::Absent => {}
                Fact::Unknown(why) => {
                    silent = silent.or(Some(format!("{name} says whether it holds the {what}: {why}")));
                }
            }
            // A certificate without its key also counts here, since its authority has signed other certificates.
            if let Fact::Known(mark) = value_mark(observed, name, what) {
                shown.entry(mark).or_default().insert(name.clone());
            }
        }
        if shown.len() > 1 {
            return Self::Blocked { until: disagreement(what, &shown) };
        }
        if let Some((_, mains)) = held.pop_first() {
            return Self::Held(mains);
        }
        if let Some(leaving) = leaving_holder(spec, observed, what) {
            return Self::Held(BTreeSet::from([leaving.clone()]));
        }
        let Some((maker, _)) = spec.mains().next() else {
            return Self::Blocked { until: "there is a main node".to_owned() };
        };
        let until = silent.or_else(|| match replaced_key(spec, observed, what) {
            Some(replaced) => obstacle_to_new_key(spec, observed, what, replaced),
            None => trace_of_an_earlier(maker, (spec, desired, observed), what),
        });
        match until {
            None => Self::Nobody { maker: maker.clone() },
            Some(until) => Self::Blocked { until },
        }
    }
}

/// A machine that leaves the cluster and still has a key for Secrets. If no main has the key, only this machine can give it back.
fn leaving_holder<'a>(spec: &'a Spec, observed: &Observed, what: Holding) -> Option<&'a NodeName> {
    let has_it = |name: &&NodeName| matches!(mark_of_complete_value(observed, name, what), Fact::Known(_));
    spec.retired.keys().find(has_it).filter(|_| what.kind() == Some(KeyKind::Encryption))
}

/// Says which mains have different values. The marks of secrets differ in each observation, so they are neither shown nor used
/// for sorting.
fn disagreement(what: Holding, shown: &MainsByMark) -> String {
    let is_secret = what != Holding::ClusterId && what.authority().is_none();
    let mut sides: Vec<(String, &str)> =
        shown.iter().map(|(mark, names)| (joined_names(names), short_mark(mark))).collect();
    sides.sort();
    let told = |(names, mark): (String, &str)| format!("{} on {names}", if is_secret { "one" } else { mark });
    let told: Vec<String> = sides.into_iter().map(told).collect();
    format!("one {what} is left, now {}; copy the right one over the others by hand", told.join(", "))
}

/// The mark of a host's value, which is equal on two hosts if their values are equal. For an authority the mark is a digest of
/// its public key, for a secret a digest with a key that only this observation uses.
fn value_mark(observed: &Observed, node: &NodeName, what: Holding) -> Fact<String> {
    let host = match observed.hosts.get(node) {
        Some(Fact::Known(host)) => host,
        Some(Fact::Absent) => return Fact::Absent,
        Some(Fact::Unknown(why)) => return Fact::Unknown(why.clone()),
        None => return Fact::Unknown(super::NOT_ASKED.to_owned()),
    };
    match (what, what.certificate_path()) {
        (Holding::ClusterId, _) => host.cluster_id.clone(),
        (_, Some(path)) => match host.certificates.get(path) {
            Some(fact) => fact.as_ref().map_known(|seen| seen.key.hex()),
            None => Fact::Unknown(super::NOT_ASKED.to_owned()),
        },
        (_, None) => private_part_mark(host, what),
    }
}

/// The mark of a main's value, if the main has the complete value. Half of a key pair does not count: either another main has
/// the pair, or its creation was interrupted.
fn mark_of_complete_value(observed: &Observed, node: &NodeName, what: Holding) -> Fact<String> {
    let mark = value_mark(observed, node, what);
    let (Fact::Known(_), Some(host)) = (&mark, observed.host(node)) else { return mark };
    if what == Holding::ClusterId {
        return mark;
    }
    if what.authority().is_some() {
        return private_part_mark(host, what).and_then_known(|_| mark);
    }
    match what.public_path().and_then(|path| host.files.get(path)) {
        Some(Fact::Absent) => Fact::Absent,
        Some(Fact::Known(_) | Fact::Unknown(_)) | None => mark,
    }
}

fn private_part_mark(host: &Host, what: Holding) -> Fact<String> {
    match what.private_path().map(|path| host.secrets.get(path)) {
        Some(Some(fact)) => fact.as_ref().map_known(fmp_core::Digest::hex),
        Some(None) => Fact::Unknown(super::NOT_ASKED.to_owned()),
        None => Fact::Absent,
    }
}

/// Returns the number of a key that the cluster has instead of `what`, according to the ledgers of the mains. `None` if the
/// cluster has no other key of this kind, or if `what` has been in use: a key that was lost can't be created again.
fn replaced_key(spec: &Spec, observed: &Observed, what: Holding) -> Option<KeyNumber> {
    let kind = what.kind()?;
    let hosts = || spec.mains().filter_map(|(name, _)| observed.host(name));
    if hosts().any(|host| was_read(host, None, what)) {
        return None;
    }
    let keys = hosts().flat_map(Host::noted_values).filter(|key| key.kind() == Some(kind) && *key != what);
    keys.map(Holding::number).max()
}

/// Returns whether the running process of `unit` has read the key. Without a `unit`, any unit on the host counts.
pub(super) fn was_read(host: &Host, unit: Option<&str>, what: Holding) -> bool {
    let paths = [what.public_path(), what.private_path()];
    let units = host.units.iter().filter(|(name, _)| unit.is_none_or(|unit| *unit == **name));
    let mut stamps = units.filter_map(|(_, seen)| seen.known()?.stamp.as_ref());
    stamps.any(|stamp| paths.iter().flatten().any(|path| stamp.0.contains_key(*path)))
}

/// Returns a condition to wait for before the successor of the key `replaced` can be created. All hosts must accept a new key
/// before it is used.
fn obstacle_to_new_key(spec: &Spec, observed: &Observed, what: Holding, replaced: KeyNumber) -> Option<String> {
    let (kind, number) = (what.kind()?, what.number());
    let KeySet { used, accepted } = spec.keys.of(kind);
    if number != used {
        return safety::unmanaged_machine(spec, observed, kind);
    }
    let has_it = |host: &Host| host.noted_values().any(|noted| noted == what);
    if spec.mains().filter_map(|(name, _)| observed.host(name)).any(has_it) {
        return Some(format!("the {what} is restored on a main"));
    }
    let all: BTreeSet<KeyNumber> = accepted.into_iter().chain([replaced]).collect();
    let all = all.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
    Some(format!(
        "[keys.{kind}] says `use = {replaced}` again, since the cluster has no key {number} yet; with `accept = [{all}]` it gets \
         one, which it can use after that"
    ))
}

/// Returns a condition to wait for if a host has something that an earlier value signed or encrypted. A new value would lock
/// out this host. A certificate without its key counts only on hosts other than `maker`: the `maker` creates the key before
/// any other host gets the certificate, so the certificate on `maker` alone is left from an interrupted creation.
fn trace_of_an_earlier(
    maker: &NodeName,
    (spec, desired, observed): (&Spec, &Desired, &Observed),
    what: Holding,
) -> Option<String> {
    let trace = |name: &NodeName, host: &Host| match (what, what.certificate_path()) {
        (Holding::ClusterId, _) => false,
        (_, Some(path)) => {
            let has_it = || matches!(host.certificates.get(path), Some(Fact::Known(_)));
            has_etcd_history(host) || name != maker && has_it()
        }
        (_, None) => has_etcd_history(host),
    };
    let found = spec.nodes.keys().find(|name| observed.host(name).is_some_and(|host| trace(name, host)));
    let found = found.or_else(|| host_with_signed_certificate(desired, observed, what))?;
    let way_out = if is_cluster_lost(spec, observed) {
        format!("; if it can't be, `fmp destroy --name {}` cleans what is left, for a new cluster", spec.name)
    } else {
        String::new()
    };
    Some(format!(
        "the {what} is restored on a main: {found} carries traces of an earlier one, and a new one would lock it \
         out{way_out}"
    ))
}

fn has_etcd_history(host: &Host) -> bool {
    host.etcd_data || host.etcd_born
}

/// Returns whether all mains answer and none has data of etcd. Then the cluster is lost.
fn is_cluster_lost(spec: &Spec, observed: &Observed) -> bool {
    spec.mains().all(|(name, _)| match observed.hosts.get(name) {
        Some(Fact::Known(host)) => !has_etcd_history(host),
        Some(Fact::Absent) => true,
        Some(Fact::Unknown(_)) | None => false,
    })
}

/// A host that has a certificate signed by this authority.
fn host_with_signed_certificate<'a>(desired: &'a Desired, observed: &Observed, what: Holding) -> Option<&'a NodeName> {
    desired.iter().find_map(|(_, id, resource)| {
        let (Scope::Node(node), Resource::Certificate(wanted)) = (&id.scope, resource) else { return None };
        let is_signed = wanted.request.signer.holding() == what;
        (is_signed && observed.host(node)?.certificates.get(&*wanted.path)?.known().is_some()).then_some(node)
    })
}

pub(super) fn delta(sides: Sides<'_>, host: &HostView<'_>, wanted: Trust) -> Delta {
    let (what, name) = (wanted.what, host.name);
    if let Holding::Trusted(file) = what {
        return trusted::delta(sides, host, file);
    }
    let is_main = sides.spec.has_role(name.as_str(), Role::Main);
    let here = mark_on_host(host, wanted);
    let from = match (sides.trust.holders(what), here) {
        (_, Fact::Unknown(why)) => return Delta::blocked(host.until_known(&what.to_string(), &why)),
        (Holders::Held(mains), Fact::Known(mark))
            if mains.contains(name) || is_value_of_a_main(sides, mains, what, &mark) =>
        {
            return match reason_to_pin(host, what) {
                None => Delta::InSync,
                Some(why) => pin_delta(host, wanted, why),
            };
        }
        (Holders::Held(mains), _) => {
            let others: Vec<NodeName> = mains.iter().filter(|main| *main != name).cloned().collect();
            if others.is_empty() {
                return Delta::blocked(format!(
                    "the other half of the {what} is restored on {name}, which alone holds it"
                ));
            }
            TrustSource::Copy(others)
        }
        (Holders::Nobody { maker }, _) if is_main && maker == name => TrustSource::Create,
        (Holders::Nobody { maker }, _) => TrustSource::Copy(vec![maker.clone()]),
        (Holders::Blocked { until }, _) => return Delta::blocked(until),
    };
    let item = TrustItem { what, private: wanted.private, from };
    let facts = host.premises(|| FactKey::Trust { node: name.clone(), what });
    Delta::from(Work::new(Verb::Create, Task::Trust(item), facts))
}

/// The reason why a host has to get the cluster's id again although it has the id: the host's ledger does not name this
/// machine.
fn reason_to_pin(host: &HostView<'_>, what: Holding) -> Option<Reason> {
    if what != Holding::ClusterId {
        return None;
    }
    match host.state.known().map(Host::pin) {
        Some(Pin::Missing) => Some(Reason::LedgerUnpinned),
        Some(Pin::Other(pinned)) => Some(Reason::LedgerOfMachine { machine_id: pinned.to_owned() }),
        Some(Pin::Same) | None => None,
    }
}

/// Makes the host copy the value from itself, so that the step needs no other host.
fn pin_delta(host: &HostView<'_>, wanted: Trust, why: Reason) -> Delta {
    let Trust { what, private } = wanted;
    let item = TrustItem { what, private, from: TrustSource::Copy(vec![host.name.clone()]) };
    let facts = host.premises(|| FactKey::Host { node: host.name.clone() });
    Delta::from(Work::new(Verb::Update, Task::Trust(item), facts).with_reasons([why]))
}

/// The mark of the value on this host. A work node needs only the public part.
fn mark_on_host(host: &HostView<'_>, wanted: Trust) -> Fact<String> {
    let path = wanted.what.private_path().unwrap_or_default();
    match (wanted.what, wanted.what.certificate_path()) {
        (Holding::ClusterId, _) => host.ask(|host| Some(&host.cluster_id)).map_known(Clone::clone),
        (_, Some(certificate)) => {
            let public = host.ask(|host| host.certificates.get(certificate));
            let private = if wanted.private {
                host.ask(|host| host.secrets.get(path)).map_known(|_| ())
            } else {
                Fact::Known(())
            };
            public.and_then_known(|seen| private.map_known(|()| seen.key.hex()))
        }
        (_, None) => {
            let private = host.ask(|host| host.secrets.get(path)).map_known(fmp_core::Digest::hex);
            // If the value has a public part, the host has the value only with both parts.
            match wanted.what.public_path().map(|path| host.ask(|host| host.files.get(path))) {
                Some(Fact::Absent) => private.and_then_known(|_| Fact::Absent),
                Some(Fact::Known(_) | Fact::Unknown(_)) | None => private,
            }
        }
    }
}

fn is_value_of_a_main(sides: Sides<'_>, mains: &BTreeSet<NodeName>, what: Holding, mark: &str) -> bool {
    mains.iter().any(|main| mark_of_complete_value(sides.observed, main, what).known().is_some_and(|held| held == mark))
}

fn joined_names(names: &BTreeSet<NodeName>) -> String {
    names.iter().map(NodeName::as_str).collect::<Vec<_>>().join(" and ")
}

fn short_mark(mark: &str) -> &str {
    mark.get(..12).unwrap_or(mark)
}

#[cfg(test)]
mod later_keys;
#[cfg(test)]
mod tests;
