//! The effect of steps that create or copy trust: certificate authorities and keys that several hosts share.

use std::{collections::BTreeSet, sync::Arc};

use fmp_core::{
    Digest, NodeName,
    observed::Certificate,
    resource::{Authority, Holding, KeyKind, Trusted},
    role::paths::{MACHINE_ID, key},
};
use fmp_exec::{Applied, Failure, FailureKind};
use fmp_plan::action::{TrustItem, TrustSource};

use super::stale;
use crate::world::{World, WorldEvent, files::Content, host::Host, later};

/// The lifetime of an authority in seconds: ten years, as with kubeadm.
const AUTHORITY_LIFETIME_S: i64 = 10 * 365 * 24 * 60 * 60;

/// A file of a shared key or authority: its path, content and mode.
type TrustFile = (&'static str, Content, u32);

impl World {
    pub(crate) fn establish_trust(&mut self, node: &NodeName, items: &[TrustItem]) -> Result<Applied, Failure> {
        self.running(node)?;
        let (mut parts, mut made): (Vec<(Holding, TrustFile)>, _) = (Vec::new(), Vec::new());
        for item in items {
            let mut these = match (&item.from, item.what) {
                (TrustSource::Copy(holders), Holding::Trusted(trusted)) => {
                    vec![self.joined_file(node, trusted, &parts, holders)?]
                }
                (TrustSource::Create, what) if self.has_trust_files(node, what) => continue,
                (TrustSource::Create, what) => {
                    made.push(what);
                    self.created_files(what)
                }
                (TrustSource::Copy(holders), what) => self.copied_files(what, holders)?,
            };
            if item.what == Holding::ClusterId {
                these.push((
                    MACHINE_ID,
                    Content::Text(format!("{}\n", self.hosts[node].facts.machine_id).into()),
                    0o644,
                ));
            }
            these.retain(|(path, ..)| item.private || item.what.private_path() != Some(path));
            let host = &self.hosts[node];
            these.retain(|(path, content, _)| host.files.get(*path).is_none_or(|file| file.content != *content));
            // An existing key is never overwritten, except if this host began to create the key pair and was interrupted.
            let begun = || host.ledger.contains_key(&key::trust(item.what));
            let is_half = item.from == TrustSource::Create && begun();
            if self.guards.keys
                && !is_half
                && let Some((path, ..)) = these
                    .iter()
                    .find(|(path, ..)| host.files.contains_key(*path) && item.what.private_path() == Some(path))
            {
                return Ok(stale(format!("{node}: {path}"), "absent", "another one"));
            }
            parts.extend(these.into_iter().map(|part| (item.what, part)));
        }
        if parts.is_empty() {
            return Ok(Applied::AlreadyDone);
        }
        self.host_with_free_disk(node, "/etc/kubernetes/pki", 1_024)?;
        for what in made {
            let again = self.is_in_use(node, what);
            self.record_event(WorldEvent::Made { what, node: node.clone(), again });
        }
        for (what, (path, content, mode)) in parts {
            self.had_several_authorities |= matches!(content, Content::Trusted(_));
            if let Some(host) = self.hosts.get_mut(node) {
                host.note(key::trust(what), "trust", |host| host.previous(path));
            }
            self.put(node.as_str(), path, content, mode);
        }
        Ok(Applied::Done)
    }

    pub(crate) fn delete_keys(
        &mut self,
        node: &NodeName,
        certificates: &[Arc<str>],
        shared: &[Holding],
    ) -> Result<Applied, Failure> {
        let guards = self.guards.keys;
        let host = self.running(node)?;
        let used =
            shared.iter().filter_map(|what| what.private_path()).find_map(|path| Some((path, host.reader_of(path)?)));
        if let Some((path, unit)) = used.filter(|_| guards) {
            return Ok(stale(format!("{node}: {path}"), "used by no unit", unit));
        }
        // A certificate and its key are neighbours: `STEM.crt` and `STEM.key`.
        let pair = |path: &Arc<str>| (key::certificate(path), vec![path.to_string(), path.replace(".crt", ".key")]);
        let both = |what: &Holding| {
            let paths = [what.public_path(), what.private_path()].into_iter().flatten();
            (key::trust(*what), paths.map(str::to_owned).collect())
        };
        let all = certificates.iter().map(pair).chain(shared.iter().map(both));
        let noted: Vec<(String, Vec<String>)> = all.filter(|(entry, _)| host.ledger.contains_key(entry)).collect();
        if noted.is_empty() {
            return Ok(Applied::AlreadyDone);
        }
        for (entry, paths) in noted {
            if !self.begin_change() {
                break;
            }
            let host = self.running(node)?;
            paths.iter().for_each(|path| _ = host.files.remove(path));
            host.ledger.remove(&entry);
        }
        self.report_lost_secrets(node);
        Ok(Applied::Done)
    }

    fn has_trust_files(&self, node: &NodeName, what: Holding) -> bool {
        let host = &self.hosts[node];
        let paths = [what.public_path(), what.private_path()];
        paths.into_iter().flatten().all(|path| host.files.contains_key(path))
    }

    /// Whether an authority or key of this kind is already in use. This is so if another host that `cluster.toml` names has
    /// one, or if something exists that the maker's old one signed or encrypted.
    fn is_in_use(&self, maker: &NodeName, what: Holding) -> bool {
        let held = |host: &Host| what.private_path().is_some_and(|path| host.files.contains_key(path));
        let others = || self.named_hosts().filter(|(node, _)| *node != maker);
        let own = |path: &str| Some(self.hosts[maker].files.get(path)?.content.certificate()?.subject_key.clone());
        let signed = |signer: &String| {
            let files = self.named_hosts().flat_map(|(_, host)| host.files.values());
            let mut certificates = files.filter_map(|file| file.content.certificate());
            certificates.any(|found| !found.authority && found.signer == *signer)
        };
        let before = what.certificate_path().and_then(own);
        // Secrets in etcd are encrypted with this key, and no other key can decrypt them.
        let has_encrypted =
            what.kind() == Some(KeyKind::Encryption) && self.stored_secrets().by_key.contains_key(&what.number());
        let encrypts = has_encrypted && self.has_data() && !self.objects.is_empty();
        encrypts || others().any(|(_, host)| held(host)) || before.is_some_and(|key| signed(&key))
    }

    fn copied_files(&self, what: Holding, holders: &[NodeName]) -> Result<Vec<TrustFile>, Failure> {
        let answers = |node: &&NodeName| self.check_connection(node).is_ok();
        let holder = holders.iter().filter(answers).find(|node| self.has_trust_files(node, what));
        let nobody = || later(FailureKind::Other(format!("no holder of the {what} answers")));
        let host = &self.hosts[holder.ok_or_else(nobody)?];
        let part = |path: &'static str| Some((path, host.files.get(path)?.content.clone(), host.files.get(path)?.mode));
        Ok([what.public_path(), what.private_path()].into_iter().flatten().filter_map(part).collect())
    }

    /// The file with all authorities in `trusted`. `brought` are the files that the same step writes.
    fn joined_file(
        &self,
        node: &NodeName,
        trusted: Trusted,
        brought: &[(Holding, TrustFile)],
        holders: &[NodeName],
    ) -> Result<TrustFile, Failure> {
        let answering = holders.iter().filter(|holder| *holder == node || self.check_connection(holder).is_ok());
        let hosts: Vec<&Host> = answering.map(|holder| &self.hosts[holder]).collect();
        let certificate = |authority: Authority| {
            let own = brought.iter().find(|(_, (path, ..))| *path == authority.certificate());
            let held = || hosts.iter().find_map(|host| Some(&host.files.get(authority.certificate())?.content));
            let content = own.map(|(_, (_, content, _))| content).or_else(held);
            let nobody = || later(FailureKind::Other(format!("no holder of the {} answers", authority.holding())));
            content.and_then(Content::certificate).cloned().ok_or_else(nobody)
        };
        let all: Vec<Certificate> = trusted.iter().map(certificate).collect::<Result<_, _>>()?;
        Ok((trusted.path(), Content::Trusted(all), 0o644))
    }

    fn created_files(&mut self, what: Holding) -> Vec<TrustFile> {
        let serial = self.next_serial();
        let public = match what {
            Holding::ClusterId => {
                Some(Content::Text(format!("{}\n", Digest::of(format!("cluster {serial}")).short()).into()))
            }
            Holding::Authority(authority) => Some(Content::Certificate(Box::new(self.authority(authority, serial)))),
            Holding::ServiceAccountKey => Some(Content::Text(format!("public key {serial}\n").into())),
            Holding::EncryptionConfig | Holding::Trusted(_) => None,
            Holding::Later(_) => match what.authority() {
                Some(authority) => Some(Content::Certificate(Box::new(self.authority(authority, serial)))),
                None => Some(Content::Text(format!("public key {serial}\n").into())),
            },
        };
        let public = what.public_path().zip(public).map(|(path, content)| (path, content, 0o644));
        let private = what.private_path().map(|path| (path, Content::Secret(serial), 0o600));
        private.into_iter().chain(public).collect()
    }

    fn authority(&self, which: Authority, serial: u64) -> Certificate {
        let key = Digest::of(format!("key {serial}"));
        Certificate {
            common_name: which.common_name().to_owned(),
            organizations: BTreeSet::new(),
            names: BTreeSet::new(),
            usages: BTreeSet::new(),
            authority: true,
            not_before: self.now() - 3_600,
            not_after: self.now() + AUTHORITY_LIFETIME_S,
            key,
            signer: key_id(&key),
            subject_key: key_id(&key),
        }
    }
}

/// The identifier of a key: 20 bytes in hexadecimal digits.
pub(crate) fn key_id(key: &Digest) -> String {
    let mut id = key.hex();
    id.truncate(40);
    id
}
