//! The keys with which simulated apiservers encrypt Secrets, and those that have encrypted the Secrets in etcd.
//!
//! An apiserver has the keys that its files named when it started. As soon as it answers, it stores Secrets with its first key.

use fmp_core::{
    NodeName,
    observed::{KeyUses, ObjectSeen},
    paths::{ENCRYPTION_KEYS, STORED_SECRETS},
    resource::{KeyKind, KeyNumber},
};
use fmp_exec::{Applied, Failure, FailureKind};

use super::{World, WorldEvent, api::APISERVER, host::Host, later};

impl Host {
    /// The keys that an apiserver with this unit file would have now. `None`: its unit knows only the first key.
    pub(crate) fn keys_for_secrets(&self, unit_text: &str) -> Option<Vec<KeyNumber>> {
        let list = self.files.get(ENCRYPTION_KEYS).filter(|_| unit_text.contains(ENCRYPTION_KEYS))?.text()?;
        let has_path = |path: &str, number: KeyNumber| KeyKind::Encryption.key(number).private_path() == Some(path);
        let key = |path: &str| KeyNumber::all().find(|number| has_path(path, *number) && self.files.contains_key(path));
        Some(list.lines().filter_map(key).collect())
    }

    fn running_keys_for_secrets(&self) -> Vec<KeyNumber> {
        let running = self.units.get(APISERVER).and_then(|unit| unit.running.as_ref());
        running.and_then(|running| running.secret_keys.clone()).unwrap_or_else(|| vec![KeyNumber::FIRST])
    }
}

impl World {
    /// The keys that have encrypted the Secrets in etcd. The world stores them only after the cluster has had a later key.
    pub(crate) fn stored_secrets(&self) -> KeyUses {
        let noted = self.objects.get(STORED_SECRETS).and_then(ObjectSeen::answer);
        noted.unwrap_or_else(|| KeyUses { by_key: [(KeyNumber::FIRST, 1)].into(), ..KeyUses::default() })
    }

    /// The answer to the question which keys these are.
    pub(crate) fn stored_secrets_seen(&self) -> ObjectSeen {
        self.stored_secrets().to_object()
    }

    /// Makes each apiserver that answers store a Secret, and reports those that can't read all Secrets.
    pub(crate) fn store_secrets(&mut self) {
        let has_later_key = |host: &Host| host.running_keys_for_secrets() != [KeyNumber::FIRST];
        if !self.objects.contains_key(STORED_SECRETS) && !self.mains().any(|(_, host)| has_later_key(host)) {
            return;
        }
        let answering: Vec<(NodeName, Vec<KeyNumber>)> = self
            .mains()
            .filter(|(_, host)| host.answers(APISERVER))
            .map(|(name, host)| (name.clone(), host.running_keys_for_secrets()))
            .collect();
        let is_new = self.nodes.is_empty() && self.objects.is_empty();
        let mut stored = if is_new { KeyUses::default() } else { self.stored_secrets() };
        for first in answering.iter().filter_map(|(_, keys)| keys.first()) {
            stored.by_key.entry(*first).or_insert(1);
        }
        for (node, keys) in answering {
            if let Some(key) = stored.by_key.keys().find(|key| !keys.contains(key)) {
                self.record_event(WorldEvent::Unreadable { node, key: *key });
            }
        }
        self.objects.insert(STORED_SECRETS.to_owned(), stored.to_object());
    }

    /// Restores a main to its state in an earlier world. Its apiserver stores a Secret with the key that it had then.
    #[cfg(test)]
    pub(crate) fn bring_back(&mut self, main: &NodeName, earlier: &Self) {
        self.hosts.insert(main.clone(), earlier.hosts[main].clone());
        self.store_secrets();
    }

    /// Reports Secrets that no machine can read any more, after keys were deleted on `node`.
    pub(crate) fn report_lost_secrets(&mut self, node: &NodeName) {
        let has_key = |key: &KeyNumber| {
            let path = KeyKind::Encryption.key(*key).private_path();
            path.is_some_and(|path| self.hosts.values().any(|host| host.files.contains_key(path)))
        };
        if let Some(key) = self.stored_secrets().by_key.into_keys().find(|key| !has_key(key)) {
            self.record_event(WorldEvent::SecretsLost { node: node.clone(), key });
        }
    }

    /// Stores every Secret again through the apiserver on `by`.
    pub(crate) fn encrypt_secrets(&mut self, by: Option<&NodeName>, wanted: KeyNumber) -> Result<Applied, Failure> {
        self.check_api(by)?;
        if self.stored_secrets().are_all_of(wanted) {
            return Ok(Applied::AlreadyDone);
        }
        let host = by.and_then(|by| self.hosts.get(by));
        let keys = host.map(Host::running_keys_for_secrets).unwrap_or_default();
        let Some(key) = keys.first().copied() else {
            return Err(later(FailureKind::Other("the apiserver has no key".to_owned())));
        };
        // The apiserver reads each Secret before it stores it again.
        if let Some(missing) = self.stored_secrets().by_key.keys().find(|key| !keys.contains(key)) {
            return Err(later(FailureKind::Other(format!("the apiserver can't read Secrets: it lacks key {missing}"))));
        }
        let stored = KeyUses { by_key: [(key, 1)].into(), ..KeyUses::default() };
        self.objects.insert(STORED_SECRETS.to_owned(), stored.to_object());
        if key == wanted {
            Ok(Applied::Done)
        } else {
            Err(later(FailureKind::Other("an apiserver has another key".to_owned())))
        }
    }
}
