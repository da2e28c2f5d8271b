//! Issues certificates. Keys are created in memory. FMP signs each certificate with an authority's key, which the step reads from
//! a main.

use std::collections::{BTreeMap, btree_map::Entry};

use fmp_core::{Secret, resource, role::paths::key};
use fmp_exec::{Applied, Failure};
use fmp_plan::action::CertificateIssue;

use super::{
    Work, permanent_failure, permanent_failure_with_cause,
    trust::{Placement, place},
};
use crate::{hosts::ledger, pki};

/// Issues all `certificates` of a host and writes them to the host with one command.
pub(super) async fn issue(work: Work<'_>, certificates: &[CertificateIssue]) -> Result<Applied, Failure> {
    let mut authorities = BTreeMap::new();
    let mut placements = Vec::with_capacity(certificates.len() * 2);
    for wanted in certificates {
        let which = wanted.request.signer;
        let authority = match authorities.entry(which) {
            Entry::Occupied(lent) => lent.into_mut(),
            Entry::Vacant(place) => place.insert(read_authority(work, which, wanted).await?),
        };
        let issued = pki::issue(authority, &wanted.request, work.now).map_err(|error| {
            permanent_failure_with_cause(&format!("the certificate {} can't be issued", wanted.path), error)
        })?;
        let name = ledger::file_name(&key::certificate(&wanted.path));
        let parts = [(true, &wanted.key_path, issued.key), (false, &wanted.path, Secret::new(issued.certificate))];
        // Write the key first: a certificate without its key would look complete.
        placements.extend(parts.map(|(secret, path, content)| Placement {
            name: name.clone(),
            kind: "certificate",
            how: "replace",
            secret,
            path,
            content,
        }));
    }
    place(work, work.now - resource::BACKDATED_S, &placements).await
}

/// Reads an authority's certificate and key from any node that has them. The copy in memory is overwritten when the step ends.
async fn read_authority(
    work: Work<'_>,
    which: resource::Authority,
    wanted: &CertificateIssue,
) -> Result<pki::Authority, Failure> {
    let mut failure = permanent_failure(format!("no node has the key for {}", which.certificate()));
    for node in &wanted.holders {
        let holder = work.named(node)?;
        let pair = tokio::try_join!(work.read(holder, which.certificate()), work.read(holder, which.key()));
        match pair {
            Ok((certificate, key)) => {
                let certificate = String::from_utf8_lossy(certificate.expose());
                let unusable =
                    |error| permanent_failure_with_cause(&format!("the CA key pair on {node} is unusable"), error);
                return pki::Authority::load(&certificate, &key).map_err(unusable);
            }
            Err(error) => failure = error,
        }
    }
    Err(failure)
}
