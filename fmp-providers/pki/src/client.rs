//! Signs short-lived client certificates for people. FMP reads the authority's key only to sign such a certificate.

use std::collections::BTreeSet;

use fmp_core::{
    Secret,
    resource::{Authority as Which, CertificateRequest, Usage},
};

use super::{Authority, PkiError, issue::issue_for};

/// The longest validity of a person's client certificate, in hours. The validity is short, because the certificate can't be
/// revoked.
const MOST_HOURS: u32 = 24;

/// The client certificate of a person, with the key and the authority that are needed to use the certificate.
#[derive(Debug)]
pub struct ClientCredential {
    /// The client certificate as PEM.
    pub certificate: String,
    /// The private key of the certificate as PEM.
    pub key: Secret,
    /// The certificate of the authority that has signed the apiserver's certificate, as PEM.
    pub authority: String,
    /// The end of the certificate's validity, in seconds since 1970.
    pub not_after: i64,
}

/// Signs a client certificate that is valid for `hours`, but at most for a day. `now` is in seconds since 1970.
///
/// # Errors
/// [`PkiError::Sign`] if the certificate can't be created.
pub fn client_credential(
    authority: &Authority,
    common_name: &str,
    organization: &str,
    hours: u32,
    now: i64,
) -> Result<ClientCredential, PkiError> {
    let request = CertificateRequest {
        signer: Which::Cluster,
        common_name: common_name.to_owned(),
        organizations: BTreeSet::from([organization.to_owned()]),
        names: BTreeSet::new(),
        usage: Usage::Client,
        days: 1,
        renew_days: 0,
    };
    let seconds = i64::from(hours.min(MOST_HOURS)) * 3600;
    // The validity begins an hour before `now`. This hour is added to the length, so that the person can use the certificate for
    // all `hours`.
    let issued = issue_for(authority, &request, now, seconds + fmp_core::resource::BACKDATED_S)?;
    let authority = authority.certificate().to_owned();
    Ok(ClientCredential { certificate: issued.certificate, key: issued.key, authority, not_after: now + seconds })
}
