//! Decides whether another authority may sign certificates now, and whether programs may stop trusting one.
//!
//! Two programs can connect only if each trusts the authority that signed the certificate of the other one. So every program
//! trusts a new authority before it signs anything, and trusts the old one until no program uses a certificate that it has
//! signed. Which authorities a running program trusts is known from the files that it has read.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    graph::Desired,
    observed::{Certificate as Seen, Fact, Host, Observed, PodTrust, UnitSeen},
    paths::key,
    resource::{
        Authorities, Authority, Certificate, Effect, Holding, Input, KeyKind, KeyNumber, Resource, ResourceId, Scope,
        Trusted, Unit,
    },
    spec::{Role, Spec},
};

use super::unmanaged_machine;
use crate::plan::Waiting;

/// The consent by which another authority signs although pods don't trust it yet.
const CONSENT_TO_CUT_PODS_OFF: &str = "change keys.kubernetes.use";

/// Decides whether programs may change to the authorities in `cluster.toml`. Returns the consents by which they do.
///
/// # Errors
/// Returns the reasons why nothing is planned at all.
pub(super) fn judge(spec: &Spec, desired: &Desired, observed: &Observed) -> Result<BTreeSet<String>, Vec<Waiting>> {
    let (mut refused, mut consents) = (Vec::new(), BTreeSet::new());
    for first in Authority::FIRST {
        let until = match too_early_use(spec, desired, observed, first) {
            Ok(consent) => {
                consents.extend(consent);
                too_early_end(spec, desired, observed, first)
            }
            Err(until) => Some(until),
        };
        refused.extend(until.map(|until| Waiting { what: format!("keys.{}", first.kind()), until, node: None }));
    }
    if refused.is_empty() { Ok(consents) } else { Err(refused) }
}

/// Checks that every program trusts an authority before it signs its first certificate. Returns the consent that allows an exception.
///
/// Once the authority has signed a certificate, the check passes. A program that still does not trust the authority is on a host
/// that was off. One plan then gives this program both the authority and new certificates.
///
/// # Errors
/// Returns what has to happen first.
fn too_early_use(
    spec: &Spec,
    desired: &Desired,
    observed: &Observed,
    first: Authority,
) -> Result<Option<String>, String> {
    let Authorities { signer, trusted } = spec.authorities(first);
    let Some(file) = spec.trusted_file(first) else { return Ok(None) };
    let key = key_of(spec, observed, signer);
    let mut signers = certificates(desired, observed, first.kind()).map(|(_, _, seen)| Some(&*seen.signer)).peekable();
    if signers.peek().is_none() || signers.any(|signer| signer == key) {
        return Ok(None);
    }
    let distrusting = units(desired, observed).find(|unit| unit.reads(file) && !unit.trusts(file, key));
    let until = match distrusting {
        Some(unit) => {
            format!(
                "{} on {} has started with the {} among those that it trusts",
                unit.wanted.name,
                unit.node,
                name_of(signer)
            )
        }
        None => match unreached_machine(spec, observed, first.kind()) {
            Some(until) => until,
            None if first.kind() == KeyKind::Kubernetes => return check_pods(spec, observed, signer, key),
            None => return Ok(None),
        },
    };
    // The other accepted authority is the one that signs now.
    let present = trusted.iter().find(|authority| *authority != signer).map_or(KeyNumber::FIRST, Authority::number);
    let all = numbers(trusted.and(first.with_number(present)));
    let (kind, number) = (first.kind(), signer.number());
    Err(format!(
        "{until}: write `use = {present}` and `accept = [{all}]` under [keys.{kind}] and apply; after that, `use = {number}`"
    ))
}

/// Checks that all pods trust an authority, or that a consent allows the exception.
fn check_pods(
    spec: &Spec,
    observed: &Observed,
    signer: Authority,
    key: Option<&str>,
) -> Result<Option<String>, String> {
    let name = name_of(signer);
    let until = match PodTrust::of(observed) {
        Fact::Known(trust) if key.is_none_or(|key| !trust.published.contains(key)) => {
            format!("every namespace has the {name} in its ConfigMap kube-root-ca.crt")
        }
        Fact::Known(PodTrust { outdated: 0, .. }) => return Ok(None),
        Fact::Known(PodTrust { outdated, examples, .. }) => {
            let examples: Vec<&str> = examples.iter().map(String::as_str).collect();
            format!(
                "all pods have started since they can trust the {name}, and {outdated} have not, such as {}: `kubectl rollout restart` \
                 replaces the pods of a Deployment, StatefulSet or DaemonSet",
                examples.join(" and ")
            )
        }
        Fact::Absent => format!("the API says whether pods trust the {name}"),
        Fact::Unknown(why) => format!("the API says whether pods trust the {name}: {why}"),
    };
    if spec.consents.contains(CONSENT_TO_CUT_PODS_OFF) {
        return Ok(Some(CONSENT_TO_CUT_PODS_OFF.to_owned()));
    }
    Err(format!("{until}; or cluster.toml agrees with `consent = [\"{CONSENT_TO_CUT_PODS_OFF}\"]`"))
}

/// Returns a condition to wait for before programs stop trusting an authority: no certificate that it has signed may be in use.
///
/// Once a program runs without the old authority, the check passes, because the authority's certificates no longer work. Any that
/// are left are on a host that was off, and the plan replaces them.
fn too_early_end(spec: &Spec, desired: &Desired, observed: &Observed, first: Authority) -> Option<String> {
    let (kind, Authorities { signer, trusted }) = (first.kind(), spec.authorities(first));
    let dropped = dropped_authority(spec, observed, trusted)?;
    let keys: BTreeSet<&str> = trusted.iter().filter_map(|authority| key_of(spec, observed, authority)).collect();
    if units(desired, observed).any(|unit| unit.reads(trusted) && unit.trusts_only(trusted, &keys)) {
        return None;
    }
    let mut in_use = certificates(desired, observed, kind);
    let shown = in_use.find(|(_, _, seen)| !keys.contains(&*seen.signer)).map(|(node, wanted, _)| {
        format!("no certificate of the {} is in use, and {} on {node} is one", name_of(dropped), wanted.path)
    });
    let until = shown.or_else(|| {
        let outdated = units(desired, observed).find(|unit| unit.shows_old_certificate(desired, kind))?;
        let (unit, node) = (&outdated.wanted.name, outdated.node);
        Some(format!(
            "{unit} on {node} has started with its new certificate, and shows one of the {}",
            name_of(dropped)
        ))
    });
    let until = until.or_else(|| unreached_machine(spec, observed, kind))?;
    // If no main has the signer, the numbers were probably removed from `cluster.toml` by mistake.
    let is_held = key_of(spec, observed, signer).is_some();
    let (number, all) = if is_held { (signer, trusted.and(dropped)) } else { (dropped, Trusted::only(dropped)) };
    let (number, all) = (number.number(), numbers(all));
    Some(format!("{until}: write `use = {number}` and `accept = [{all}]` under [keys.{kind}], and apply first"))
}

/// The numbers of authorities as `cluster.toml` lists them.
fn numbers(authorities: Trusted) -> String {
    authorities.iter().map(|authority| authority.number().to_string()).collect::<Vec<_>>().join(", ")
}

/// An authority that `cluster.toml` no longer accepts although a main still has it.
fn dropped_authority(spec: &Spec, observed: &Observed, trusted: Trusted) -> Option<Authority> {
    let mut hosts = spec.mains().filter_map(|(name, _)| observed.host(name));
    let is_dropped =
        |noted: &Authority| noted.kind() == trusted.kind() && trusted.iter().all(|authority| authority != *noted);
    hosts.find_map(|host| host.noted_values().filter_map(Holding::authority).find(is_dropped))
}

/// Returns a host that has to answer before programs stop trusting an authority. Its programs may still use certificates that the
/// authority has signed.
pub(crate) fn silent_host(spec: &Spec, observed: &Observed, kind: KeyKind) -> Option<String> {
    hosts_with(spec, kind).find_map(|name| match observed.hosts.get(name) {
        Some(Fact::Unknown(why)) => Some(format!("{name} says what its programs trust and show: {why}")),
        Some(Fact::Known(_) | Fact::Absent) | None => None,
    })
}

/// Returns what has to happen first if programs run on a machine that FMP can't look at.
fn unreached_machine(spec: &Spec, observed: &Observed, kind: KeyKind) -> Option<String> {
    silent_host(spec, observed, kind).or_else(|| unmanaged_machine(spec, observed, kind))
}

/// The hosts with certificates of authorities of this kind. Only programs on mains connect to etcd, or to extensions of the API.
fn hosts_with(spec: &Spec, kind: KeyKind) -> impl Iterator<Item = &NodeName> {
    let is_everywhere = kind == KeyKind::Kubernetes;
    spec.nodes.iter().filter(move |(_, node)| is_everywhere || node.role == Role::Main).map(|(name, _)| name)
}

/// The authority's name for people: the common name in its certificate.
fn name_of(authority: Authority) -> String {
    format!("authority {}", authority.common_name())
}

/// The subject key identifier of an authority, which its certificates name as their signer.
pub(crate) fn key_of<'a>(spec: &Spec, observed: &'a Observed, authority: Authority) -> Option<&'a str> {
    let seen = |name| observed.host(name)?.certificates.get(authority.certificate())?.known();
    spec.mains().find_map(|(name, _)| seen(name)).map(|seen| &*seen.subject_key)
}

/// The certificates on hosts that an authority of this kind signs.
fn certificates<'a>(
    desired: &'a Desired,
    observed: &'a Observed,
    kind: KeyKind,
) -> impl Iterator<Item = (&'a NodeName, &'a Certificate, &'a Seen)> {
    desired.iter().filter_map(move |(_, id, resource)| {
        let (Scope::Node(node), Resource::Certificate(wanted)) = (&id.scope, resource) else { return None };
        let seen = observed.host(node)?.certificates.get(&*wanted.path)?.known()?;
        (wanted.request.signer.kind() == kind).then_some((node, wanted, seen))
    })
}

/// A unit that runs, with its host.
struct RunningUnit<'a> {
    node: &'a NodeName,
    host: &'a Host,
    wanted: &'a Unit,
    seen: &'a UnitSeen,
}

fn units<'a>(desired: &'a Desired, observed: &'a Observed) -> impl Iterator<Item = RunningUnit<'a>> {
    desired.iter().filter_map(|(_, id, resource)| {
        let (Scope::Node(node), Resource::Unit(wanted)) = (&id.scope, resource) else { return None };
        let host = observed.host(node)?;
        let seen = host.units.get(&*wanted.name)?.known().filter(|seen| !seen.is_down())?;
        Some(RunningUnit { node, host, wanted, seen })
    })
}

impl RunningUnit<'_> {
    fn input(&self, path: &str) -> Option<&Input> {
        self.wanted.inputs.iter().find(|input| *input.path == *path)
    }

    fn reads(&self, file: Trusted) -> bool {
        self.input(file.path()).is_some()
    }

    /// Whether the running process trusts the authority with this key: it has read `file` with the authority in it, or reads the
    /// present file by itself.
    fn trusts(&self, file: Trusted, key: Option<&str>) -> bool {
        let list = self.host.certificates_in(file.path());
        let has_key = list.known().is_some_and(|list| list.iter().any(|seen| Some(&*seen.subject_key) == key));
        has_key && !self.is_outdated(file.path())
    }

    /// Whether the running process has read `file` with no other authorities than those with these keys.
    fn trusts_only(&self, file: Trusted, keys: &BTreeSet<&str>) -> bool {
        let list = self.host.certificates_in(file.path());
        let has_only = list.known().is_some_and(|list| list.iter().all(|seen| keys.contains(&*seen.subject_key)));
        has_only && !self.is_outdated(file.path())
    }

    /// Whether the running process has not read the present file at `path`.
    fn is_outdated(&self, path: &str) -> bool {
        let then = self.seen.stamp.as_ref().and_then(|stamp| stamp.0.get(path));
        let now = self.host.files.get(path).and_then(Fact::known).map(|seen| seen.as_stamped(path));
        let rereads = self.input(path).is_some_and(|input| input.effect == Effect::None);
        then.is_none() || !rereads && then != now.as_ref()
    }

    /// Whether the running process has read a certificate of this kind at its start, and the certificate has changed since.
    fn shows_old_certificate(&self, desired: &Desired, kind: KeyKind) -> bool {
        let mut read_once = self.wanted.inputs.iter().filter(|input| input.effect == Effect::Restart);
        read_once.any(|input| {
            let id = ResourceId::node(self.node, key::certificate(&input.path));
            let resource = desired.find(&id).map(|handle| desired.resource(handle));
            let is_of_kind =
                matches!(resource, Some(Resource::Certificate(wanted)) if wanted.request.signer.kind() == kind);
            is_of_kind && self.is_outdated(&input.path)
        })
    }
}

#[cfg(test)]
mod tests;
