//! Creates and loads certificate authorities.

use std::fmt;

use fmp_core::{Secret, resource};
use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, KeyUsagePurpose};

use super::{PkiError, pair::is_pair, shared::Made};

/// How many days an authority is valid: ten years, as with kubeadm. Replacing an authority needs a rotation, which should be
/// rare.
const DAYS: i64 = 3650;

/// The number of seconds in a day.
pub(super) const DAY_S: i64 = 24 * 60 * 60;

/// A certificate authority with its key, which can sign certificates.
pub struct Authority {
    issuer: Issuer<'static, KeyPair>,
    certificate: String,
}

impl Authority {
    /// Creates a new authority. Returns the authority's certificate and its key as PEM. `now` is in seconds since 1970.
    ///
    /// # Errors
    /// [`PkiError::Sign`] if the key or the certificate can't be created.
    pub fn create(which: resource::Authority, now: i64) -> Result<Made, PkiError> {
        let key = KeyPair::generate().map_err(PkiError::Sign)?;
        let name = which.common_name();
        let mut params = CertificateParams::new([name.to_owned()]).map_err(PkiError::Sign)?;
        params.distinguished_name = rcgen::DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages =
            vec![KeyUsagePurpose::DigitalSignature, KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        (params.not_before, params.not_after) = validity(now, DAYS * DAY_S)?;
        let certificate = params.self_signed(&key).map_err(PkiError::Sign)?;
        Ok(Made { public: Some(certificate.pem()), private: Some(Secret::new(key.serialize_pem())) })
    }

    /// Loads an existing authority from its certificate and its key. The key may be of any kind.
    ///
    /// # Errors
    /// [`PkiError::Authority`] if the certificate or the key can't be used, or if they don't belong together.
    pub fn load(certificate: &str, key: &Secret) -> Result<Self, PkiError> {
        // After a rotation by hand, the two files may belong to different authorities. No program would accept the certificates that
        // such a pair signs.
        if !matches!(is_pair(certificate, key), Ok(Some(true))) {
            return Err(PkiError::Authority);
        }
        let unusable = |_| PkiError::Authority;
        let pem = std::str::from_utf8(key.expose()).map_err(|_| PkiError::Authority)?;
        let key = KeyPair::from_pem(pem).map_err(unusable)?;
        let issuer = Issuer::from_ca_cert_pem(certificate, key).map_err(unusable)?;
        Ok(Self { issuer, certificate: certificate.to_owned() })
    }

    /// Returns the authority's certificate as PEM.
    pub fn certificate(&self) -> &str {
        &self.certificate
    }

    /// Returns the signer for new certificates.
    pub(super) const fn issuer(&self) -> &Issuer<'static, KeyPair> {
        &self.issuer
    }
}

impl fmt::Debug for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Authority").finish_non_exhaustive()
    }
}

/// Returns the beginning and the end of a validity that begins an hour before `now` and lasts for `seconds`.
pub(super) fn validity(now: i64, seconds: i64) -> Result<(time::OffsetDateTime, time::OffsetDateTime), PkiError> {
    let date = |at| time::OffsetDateTime::from_unix_timestamp(at).map_err(|_| PkiError::Validity(seconds));
    let from = now - resource::BACKDATED_S;
    Ok((date(from)?, date(from.saturating_add(seconds))?))
}
