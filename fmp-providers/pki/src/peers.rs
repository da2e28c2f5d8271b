//! Creates the certificate with which programs authenticate each other during a short cooperation.

use fmp_core::Secret;
use rcgen::{CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, KeyPair, KeyUsagePurpose};

use super::{Issued, PkiError, authority::validity};

/// Creates a key pair and a self-signed certificate. Programs present this certificate as servers and as clients, and trust no
/// other one. So they accept only each other. Its DNS name is `name`. It is valid from an hour ago, for `seconds`. `now` is in
/// seconds since 1970.
///
/// # Errors
/// [`PkiError::Sign`] if the key or the certificate can't be created.
pub fn create_for_peers(name: &str, now: i64, seconds: i64) -> Result<Issued, PkiError> {
    let key = KeyPair::generate().map_err(PkiError::Sign)?;
    let mut params = CertificateParams::new([name.to_owned()]).map_err(PkiError::Sign)?;
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    (params.not_before, params.not_after) = validity(now, seconds)?;
    let certificate = params.self_signed(&key).map_err(PkiError::Sign)?;
    Ok(Issued { certificate: certificate.pem(), key: Secret::new(key.serialize_pem()) })
}
