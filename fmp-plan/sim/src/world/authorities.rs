//! Which programs accept each other: each must trust the authority that signed the certificate of the other one.
//!
//! A program knows the authorities that it trusts from the files that it read at its start.

use std::collections::BTreeSet;

use fmp_core::paths::unit::KUBELET;

use super::{
    World,
    api::APISERVER,
    etcd::ETCD,
    files::{Content, File},
    host::Host,
};

/// The certificate that etcd shows to other members.
const PEER: &str = "/etc/kubernetes/pki/etcd/peer.crt";

/// The certificate that etcd shows to its clients.
const SERVER: &str = "/etc/kubernetes/pki/etcd/server.crt";

/// The certificate that the apiserver shows to its clients.
const APISERVER_SERVER: &str = "/etc/kubernetes/pki/apiserver.crt";

/// The certificate that a kubelet shows to the apiserver.
const KUBELET_CLIENT: &str = "/var/lib/kubelet/pki/kubelet-client.crt";

/// The certificate that the apiserver shows to etcd.
const CLIENT: &str = "/etc/kubernetes/pki/apiserver-etcd-client.crt";

/// The data that decides whether a kubelet and an apiserver trust each other.
#[derive(Debug)]
pub(super) struct ApiserverIdentity {
    /// The key identifier of the authority that signed the apiserver's certificate.
    signer: String,
    /// The authorities that the apiserver trusts.
    trusted: BTreeSet<String>,
}

impl ApiserverIdentity {
    /// Whether the apiserver and the kubelet on `host` accept each other.
    pub(super) fn accepts(&self, host: &Host) -> bool {
        let client = host.files.get(KUBELET_CLIENT).and_then(|file| file.content.certificate());
        let trusts_server =
            host.trusted_by(KUBELET).is_none_or(|trusted| trusted.is_empty() || trusted.contains(&self.signer));
        trusts_server && client.is_none_or(|client| self.trusted.is_empty() || self.trusted.contains(&client.signer))
    }
}

impl Host {
    /// The key identifiers of all authorities in the files at these paths.
    pub(super) fn keys_of_authorities<'p>(&self, paths: impl Iterator<Item = &'p String>) -> Vec<String> {
        let files = paths.filter_map(|path| self.files.get(path));
        files.flat_map(|file: &File| file.content.trusted_keys()).collect()
    }

    /// The key identifiers of the authorities that the running process of `unit` trusts. `None` if it does not run.
    pub(super) fn trusted_by(&self, unit: &str) -> Option<BTreeSet<String>> {
        let running = self.units.get(unit)?.running.as_ref()?;
        Some(running.trusted.iter().cloned().collect())
    }

    /// Whether the running process of `unit` trusts the authority that signed the certificate at `path` on the host `shown_by`.
    fn accepts(&self, unit: &str, shown_by: &Self, path: &str) -> bool {
        let running = self.units.get(unit).and_then(|unit| unit.running.as_ref());
        let signer = shown_by.files.get(path).map(|file| &file.content).and_then(Content::certificate);
        match (running, signer) {
            // Worlds that an older version saved, or that were copied from an observation, don't know what a process has read.
            (Some(running), Some(shown)) if !running.trusted.is_empty() => running.trusted.contains(&shown.signer),
            _ => true,
        }
    }
}

impl World {
    /// The signer and the trusted authorities of each apiserver on these mains. Empty unless the cluster has had several
    /// authorities.
    pub(super) fn identities_of_apiservers(&self, mains: &[&Host]) -> Vec<ApiserverIdentity> {
        let identity = |host: &&Host| {
            let signer = host.files.get(APISERVER_SERVER)?.content.certificate()?.signer.clone();
            Some(ApiserverIdentity { signer, trusted: host.trusted_by(APISERVER)? })
        };
        if self.had_several_authorities { mains.iter().filter_map(identity).collect() } else { Vec::new() }
    }

    /// Whether the etcd member on `host` and at least half of the other running members accept each other. Only then can it be a
    /// part of a quorum.
    pub(super) fn is_accepted_by_members(&self, host: &Host) -> bool {
        if !self.had_several_authorities {
            return true;
        }
        let is_other = |other: &&Host| other.main && other.machine != host.machine && other.runs(ETCD);
        let accept = |other: &&Host| host.accepts(ETCD, other, PEER) && other.accepts(ETCD, host, PEER);
        let others: Vec<&Host> = self.hosts.values().filter(is_other).collect();
        others.iter().copied().filter(accept).count() * 2 >= others.len()
    }

    /// Whether the apiserver and the etcd member on `host` accept each other.
    pub(super) fn is_accepted_by_etcd(&self, host: &Host) -> bool {
        !self.had_several_authorities || host.accepts(ETCD, host, CLIENT) && host.accepts(APISERVER, host, SERVER)
    }
}
