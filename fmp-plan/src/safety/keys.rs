//! Decides whether programs may change to other keys now: those that encrypt Secrets, and those that sign tokens.
//!
//! A key is replaced in three steps, and each needs the one before on every main. A key is accepted everywhere before it is
//! used anywhere, and it is accepted as long as something needs it. The keys of a running API server are known from the files
//! that it has read at its start.

use std::collections::BTreeSet;

use fmp_core::{
    Digest, NodeName,
    observed::{Fact, FileSeen, Host, KeyUses, Observed},
    paths::{
        ENCRYPTION_KEYS, STORED_SECRETS, STORED_TOKENS, start_record,
        unit::{APISERVER, CONTROLLER_MANAGER},
    },
    resource::{Holding, KeyKind, KeyNumber},
    role::encryption_keys,
    spec::{KeySet, Spec},
};

use super::unmanaged_machine;
use crate::fact::FactKey;

/// The consent to invalidate the tokens of a key although they may still be in use.
const CONSENT_TO_END_TOKENS: &str = "change keys.service-accounts.accept";

/// For how many hours all API servers must have signed with another key before the tokens of the old one may be invalidated. A
/// kubelet replaces the token of a pod after at most 24 hours
/// (<https://github.com/kubernetes/kubernetes/blob/v1.29.15/pkg/kubelet/token/token_manager.go>).
const HOURS_UNTIL_TOKENS_ARE_REPLACED: i64 = 25;

/// The result of [`judge_keys`].
#[derive(Default)]
pub(crate) struct KeyVerdict {
    /// The reasons why some programs keep their present keys.
    pub(crate) obstacles: Vec<KeyObstacle>,
    /// The consents that allow programs to change their keys.
    pub(crate) consents: BTreeSet<String>,
}

/// The reason why programs keep their present keys of one kind.
pub(crate) struct KeyObstacle {
    /// The units that keep their present keys.
    pub(crate) units: &'static [&'static str],
    /// What has to happen first.
    pub(crate) until: String,
}

/// Decides whether units may start with the keys in `cluster.toml`.
pub(crate) fn judge_keys(spec: &Spec, observed: &Observed) -> KeyVerdict {
    let mut verdict = KeyVerdict::default();
    let kinds: [(KeyKind, &[&str]); 2] =
        [(KeyKind::Encryption, &[APISERVER]), (KeyKind::ServiceAccounts, &[APISERVER, CONTROLLER_MANAGER])];
    for (kind, units) in kinds {
        let Some(change) = KeyChange::new(spec, observed, kind) else { continue };
        if let Some(until) = change.too_early_use().or_else(|| change.too_early_end()) {
            verdict.obstacles.push(KeyObstacle { units, until });
        } else if let Some(until) = change.ends_tokens() {
            if spec.consents.contains(CONSENT_TO_END_TOKENS) {
                verdict.consents.insert(CONSENT_TO_END_TOKENS.to_owned());
            } else {
                let until = format!("{until}, or cluster.toml agrees with `consent = [\"{CONSENT_TO_END_TOKENS}\"]`");
                verdict.obstacles.push(KeyObstacle { units, until });
            }
        }
    }
    verdict
}

/// The facts for which [`judge_keys`] has permitted that programs change to other keys.
pub(crate) fn facts_about_keys(spec: &Spec, observed: &Observed) -> Vec<FactKey> {
    let mut facts = Vec::new();
    for (kind, entry) in [(KeyKind::Encryption, STORED_SECRETS), (KeyKind::ServiceAccounts, STORED_TOKENS)] {
        let Some(change) = KeyChange::new(spec, observed, kind) else { continue };
        let unit = |(main, _): &(&NodeName, _)| FactKey::Unit { node: (*main).clone(), unit: APISERVER.into() };
        facts.extend(change.mains.iter().map(unit));
        facts.extend((!change.dropped().is_empty()).then(|| FactKey::Object { key: entry.to_owned() }));
    }
    facts
}

/// A difference between the wanted keys of a kind and those with which API servers run.
struct KeyChange<'a> {
    spec: &'a Spec,
    observed: &'a Observed,
    kind: KeyKind,
    wanted: KeySet,
    /// The keys of each main's API server. They are absent if it does not run: it starts with the wanted keys.
    mains: Vec<(&'a NodeName, Fact<KeySet>)>,
}

impl<'a> KeyChange<'a> {
    /// Returns the change, or `None` if every API server that is known to run has the wanted keys, and others may start with them.
    fn new(spec: &'a Spec, observed: &'a Observed, kind: KeyKind) -> Option<Self> {
        let wanted = spec.keys.of(kind);
        let mains: Vec<_> = spec.mains().map(|(main, _)| (main, running_keys(observed, main, kind))).collect();
        let differs = mains.iter().any(|(_, keys)| keys.known().is_some_and(|keys| *keys != wanted));
        let change = Self { spec, observed, kind, wanted, mains };
        (differs || change.may_be_the_first()).then_some(change)
    }

    /// Whether an API server that starts now may be the first one with the wanted keys for Secrets. This is so if no main that
    /// answers has had these keys, and FMP can't ask some other machine. That machine may have written Secrets with another key.
    fn may_be_the_first(&self) -> bool {
        let Self { spec, observed, kind, wanted, mains } = self;
        if *kind != KeyKind::Encryption || spec.keys.named(*kind).is_none() {
            return false;
        }
        let list = Digest::of(encryption_keys(wanted));
        let has_list = |main: &NodeName| {
            let seen = observed.host(main).and_then(|host| host.files.get(ENCRYPTION_KEYS)?.known());
            seen.is_some_and(|seen| seen.digest == Some(list))
        };
        let had_them = mains.iter().any(|(main, keys)| keys.known() == Some(wanted) || has_list(main));
        !had_them && (self.unknown().is_some() || unmanaged_machine(spec, observed, *kind).is_some())
    }

    fn known(&self) -> impl Iterator<Item = (&'a NodeName, &KeySet)> {
        self.mains.iter().filter_map(|(main, keys)| Some((*main, keys.known()?)))
    }

    /// The main whose keys are unknown, with the reason.
    fn unknown(&self) -> Option<String> {
        self.mains.iter().find_map(|(main, keys)| match keys {
            Fact::Unknown(why) => Some(format!("{main} says which keys its API server has: {why}")),
            Fact::Known(_) | Fact::Absent => None,
        })
    }

    /// Returns what has to happen before the first API server uses the wanted key: all others must accept it.
    fn too_early_use(&self) -> Option<String> {
        let Self { kind, wanted: KeySet { used, .. }, .. } = self;
        if self.known().any(|(_, keys)| keys.used == *used) {
            return None;
        }
        let lacks_it = |(_, keys): &(&NodeName, &KeySet)| !keys.accepted.contains(used);
        let Some((main, present)) = self.known().find(lacks_it) else {
            return self.unknown().or_else(|| unmanaged_machine(self.spec, self.observed, *kind));
        };
        Some(format!(
            "every API server accepts key {used}, and that of {main} does not yet: write {} under [keys.{kind}] and apply; after \
             that, `use = {used}`",
            written(present.used, present.accepted.iter().copied().chain([*used]))
        ))
    }

    /// The keys that an API server accepts and that `cluster.toml` does not accept any more.
    fn dropped(&self) -> BTreeSet<KeyNumber> {
        self.known().flat_map(|(_, keys)| keys.accepted.difference(&self.wanted.accepted)).copied().collect()
    }

    /// Whether an API server already runs without this key. If so, an earlier plan has checked that no API server uses the key.
    fn has_begun_to_end(&self, key: KeyNumber) -> bool {
        self.known().any(|(_, keys)| !keys.accepted.contains(&key))
    }

    /// Returns a condition to wait for before the first API server stops accepting a key: no Secret or token may still need the
    /// key.
    fn too_early_end(&self) -> Option<String> {
        let Self { spec, observed, kind, wanted, .. } = self;
        self.dropped().into_iter().find_map(|key| {
            let until = if let Some((main, _)) = self.known().find(|(_, keys)| keys.used == key) {
                format!("no API server uses key {key}, and that of {main} does")
            } else if let Some(unknown) = self.unknown().filter(|_| !self.has_begun_to_end(key)) {
                return Some(unknown);
            } else if let Some(until) = unmanaged_machine(spec, observed, *kind).filter(|_| !self.has_begun_to_end(key))
            {
                until
            } else {
                match kind {
                    KeyKind::Encryption => still_encrypted(observed, key)?,
                    KeyKind::ServiceAccounts => self.signing_controller_manager(key)?,
                    KeyKind::Kubernetes | KeyKind::Etcd | KeyKind::FrontProxy => return None,
                }
            };
            let all = wanted.accepted.iter().copied().chain([key]);
            Some(format!("{until}: write {} under [keys.{kind}] and apply first", written(wanted.used, all)))
        })
    }

    /// Returns what to wait for if a controller manager signs the tokens in Secrets with this key.
    fn signing_controller_manager(&self, key: KeyNumber) -> Option<String> {
        let path = self.kind.key(key).private_path()?;
        let signs = |main: &NodeName| {
            let unit = self.observed.host(main).and_then(|host| host.units.get(CONTROLLER_MANAGER)?.known());
            unit.filter(|unit| !unit.is_down())
                .is_some_and(|unit| unit.stamp.as_ref().is_some_and(|stamp| stamp.0.contains_key(path)))
        };
        let (main, _) = self.mains.iter().find(|(main, _)| signs(main))?;
        Some(format!("no controller manager uses key {key}, and that of {main} does"))
    }

    /// Returns a condition to wait for if the change would invalidate tokens that may still be in use.
    fn ends_tokens(&self) -> Option<String> {
        if self.kind != KeyKind::ServiceAccounts {
            return None;
        }
        self.dropped().into_iter().filter(|key| !self.has_begun_to_end(*key)).find_map(|key| {
            let in_secret = match KeyUses::of(self.observed, STORED_TOKENS) {
                Fact::Known(stored) => stored.by_key.get(&key).map(|count| {
                    let example = stored.examples.get(&key).map_or("", String::as_str);
                    format!("no Secret has a token that key {key} has signed, now {count}, such as {example}")
                }),
                Fact::Absent => Some(format!("it is known which Secrets have tokens that key {key} has signed")),
                Fact::Unknown(why) => {
                    Some(format!("it is known which Secrets have tokens that key {key} has signed ({why})"))
                }
            };
            in_secret.or_else(|| {
                let used = self.wanted.used;
                let is_recent = |(main, _): &(&NodeName, &KeySet)| !self.has_signed_long_enough(main);
                self.known().find(is_recent).map(|(main, _)| {
                    format!(
                        "all pods have tokens that key {used} has signed: the API server of {main} has to run for \
                         {HOURS_UNTIL_TOKENS_ARE_REPLACED} hours"
                    )
                })
            })
        })
    }

    /// Whether the API server of a main has run for so long that kubelets have replaced all earlier tokens. The time counts from
    /// its last start, since no record shows when it began to use its key.
    fn has_signed_long_enough(&self, main: &NodeName) -> bool {
        let record = self.observed.host(main).and_then(|host| host.files.get(&start_record(APISERVER))?.known());
        let started = record.and_then(FileSeen::written_at);
        started.is_some_and(|started| self.observed.now - started >= HOURS_UNTIL_TOKENS_ARE_REPLACED * 3_600)
    }
}

/// Returns a condition to wait for before this value may be deleted from a host. If the last copy of a key for Secrets is
/// deleted, these Secrets are lost.
pub(crate) fn needed_by_secrets(spec: &Spec, observed: &Observed, what: Holding) -> Option<String> {
    if what.kind() != Some(KeyKind::Encryption) {
        return None;
    }
    let KeySet { used, accepted } = spec.keys.of(KeyKind::Encryption);
    let until = still_encrypted(observed, what.number())?;
    let all = written(used, accepted.into_iter().chain([what.number()]));
    Some(format!("{until}: write {all} under [keys.{}] and apply", KeyKind::Encryption))
}

/// Returns what has to happen before no Secret in etcd needs this key.
fn still_encrypted(observed: &Observed, key: KeyNumber) -> Option<String> {
    match KeyUses::of(observed, STORED_SECRETS) {
        Fact::Known(stored) => {
            let count = stored.by_key.get(&key)?;
            Some(format!("etcd has no Secret that key {key} has encrypted, now {count}"))
        }
        Fact::Absent => Some(format!("it is known whether etcd has Secrets that key {key} has encrypted")),
        Fact::Unknown(why) => {
            Some(format!("it is known whether etcd has Secrets that key {key} has encrypted ({why})"))
        }
    }
}

/// The lines for `cluster.toml` with these keys.
fn written(used: KeyNumber, accepted: impl IntoIterator<Item = KeyNumber>) -> String {
    let accepted: BTreeSet<KeyNumber> = accepted.into_iter().collect();
    let accepted: Vec<String> = accepted.iter().map(ToString::to_string).collect();
    format!("`use = {used}` and `accept = [{}]`", accepted.join(", "))
}

/// The keys with which the API server of a main runs. They are absent if it does not run.
pub(crate) fn running_keys(observed: &Observed, main: &NodeName, kind: KeyKind) -> Fact<KeySet> {
    let host: &Host = match observed.hosts.get(main) {
        Some(Fact::Known(host)) => host,
        Some(Fact::Absent) => return Fact::Absent,
        Some(Fact::Unknown(why)) => return Fact::Unknown(why.clone()),
        None => return Fact::Unknown("it was not asked".to_owned()),
    };
    let seen = match host.units.get(APISERVER) {
        Some(Fact::Known(seen)) if !seen.is_down() => seen,
        Some(Fact::Known(_) | Fact::Absent) => return Fact::Absent,
        Some(Fact::Unknown(why)) => return Fact::Unknown(why.clone()),
        None => return Fact::Unknown("it was not asked".to_owned()),
    };
    let Some(stamp) = &seen.stamp else { return Fact::Unknown("it has not noted them at its start".to_owned()) };
    let has_read = |path: Option<&str>| path.is_some_and(|path| stamp.0.contains_key(path));
    // An API server accepts a key if it has read the public part, or the secret part of a key without a public part.
    let is_accepted = |key: &Holding| has_read(key.public_path().or(key.private_path()));
    let accepted: BTreeSet<KeyNumber> = KeyNumber::all().filter(|number| is_accepted(&kind.key(*number))).collect();
    let list = stamp.0.get(ENCRYPTION_KEYS);
    let is_used = |used: &KeyNumber| match (kind, list) {
        (KeyKind::Encryption, None) => *used == KeyNumber::FIRST,
        (KeyKind::Encryption, Some(list)) => {
            let keys = KeySet { used: *used, accepted: accepted.clone() };
            *list == Digest::of(encryption_keys(&keys)).to_string()
        }
        _ => has_read(kind.key(*used).private_path()),
    };
    match accepted.iter().copied().find(is_used) {
        Some(used) => Fact::Known(KeySet { used, accepted }),
        None => Fact::Unknown("it has read other files".to_owned()),
    }
}

#[cfg(test)]
mod tests;
#[cfg(test)]
mod token_tests;
