//! The effect of steps that create certificates with their keys.

use std::collections::BTreeSet;

use fmp_core::{
    Digest, NodeName,
    observed::Certificate,
    resource::{CertificateRequest, Usage},
    role::paths::key,
};
use fmp_exec::{Applied, Failure, FailureKind};
use fmp_plan::action::CertificateIssue;

use super::{stale, trust::key_id};
use crate::world::{World, files::Content, later};

const DAY_S: i64 = 24 * 60 * 60;

/// How long before its creation a new certificate becomes valid, in seconds.
const BACKDATED_S: i64 = 60 * 60;

impl World {
    pub(crate) fn issue(&mut self, node: &NodeName, certificates: &[CertificateIssue]) -> Result<Applied, Failure> {
        self.running(node)?;
        let mut wanted = Vec::new();
        for issue in certificates {
            let signer = self.key_id_of_signer(issue)?;
            if !self.is_as_wanted(node, issue, &signer) {
                wanted.push((issue, signer));
            }
        }
        let nothing_to_do = wanted.is_empty();
        let clock_off_s = self.running(node)?.clock_off_s;
        if !nothing_to_do && clock_off_s < -BACKDATED_S {
            let found = format!("one {} s before that", -clock_off_s - BACKDATED_S);
            return Ok(stale(format!("{node}: the clock"), "a time at which a new certificate is valid", found));
        }
        if !nothing_to_do {
            self.host_with_free_disk(node, "/etc/kubernetes/pki", 1_024)?;
        }
        for (issue, signer) in wanted {
            self.running(node)?.note(key::certificate(&issue.path), "certificate", |host| host.previous(&issue.path));
            self.put_certificate(node, [&issue.path, &issue.key_path], &issue.request, signer);
        }
        Ok(if nothing_to_do { Applied::AlreadyDone } else { Applied::Done })
    }

    /// Replaces a certificate and its key, which have these paths. `signer` is the identifier of the authority's key.
    pub(crate) fn put_certificate(
        &mut self,
        node: &NodeName,
        [path, key_path]: [&str; 2],
        request: &CertificateRequest,
        signer: String,
    ) {
        let serial = self.next_serial();
        let certificate = self.certificate(request, signer, serial);
        self.put(node.as_str(), key_path, Content::Secret(serial), 0o600);
        self.put(node.as_str(), path, Content::Certificate(Box::new(certificate)), 0o644);
    }

    /// The identifier of the authority's key, read from the first holder that answers.
    fn key_id_of_signer(&self, issue: &CertificateIssue) -> Result<String, Failure> {
        let authority = issue.request.signer;
        let lends = |node: &NodeName| {
            let host = self.hosts.get(node).filter(|_| self.check_connection(node).is_ok())?;
            host.files.get(authority.key())?;
            Some(host.files.get(authority.certificate())?.content.certificate()?.subject_key.clone())
        };
        let nobody = || later(FailureKind::Other(format!("no holder of {} answers", authority.key())));
        issue.holders.iter().find_map(lends).ok_or_else(nobody)
    }

    fn is_as_wanted(&self, node: &NodeName, issue: &CertificateIssue, signer: &str) -> bool {
        let files = &self.hosts[node].files;
        let Some(Content::Certificate(found)) = files.get(&*issue.path).map(|file| &file.content) else { return false };
        let request = &issue.request;
        files.contains_key(&*issue.key_path)
            && found.signer == signer
            && found.common_name == request.common_name
            && found.organizations == request.organizations
            && found.names == request.names
            && found.usages == usages(request.usage)
            && found.not_after > self.now() + i64::from(request.renew_days) * DAY_S
    }

    fn certificate(&self, request: &CertificateRequest, signer: String, serial: u64) -> Certificate {
        let key = Digest::of(format!("key {serial}"));
        let not_before = self.now() - BACKDATED_S;
        Certificate {
            common_name: request.common_name.clone(),
            organizations: request.organizations.clone(),
            names: request.names.clone(),
            usages: usages(request.usage),
            authority: false,
            not_before,
            not_after: not_before + i64::from(request.days) * DAY_S,
            key,
            signer,
            subject_key: key_id(&key),
        }
    }
}

fn usages(usage: Usage) -> BTreeSet<String> {
    let words: &[&str] = match usage {
        Usage::Server => &["server"],
        Usage::Client => &["client"],
        Usage::ServerAndClient => &["client", "server"],
    };
    words.iter().map(|&word| word.to_owned()).collect()
}
