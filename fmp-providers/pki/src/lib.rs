//! Creates, signs and reads keys and certificates, all in memory. FMP signs with this crate on the operator's computer, and
//! [`fmp-host`](fmp_core::host_program) on hosts.
//!
//! New keys are ECDSA P-256. Each private key is a [`Secret`](fmp_core::Secret), which is overwritten when it is dropped. The
//! crate writes nothing to a disk.

mod authority;
mod client;
mod inspect;
mod issue;
mod pair;
mod peers;
mod request;
mod shared;

pub use authority::Authority;
pub use client::{ClientCredential, client_credential};
pub use inspect::{inspect, inspect_all};
pub use issue::{Issued, issue, issue_for};
pub use pair::is_pair;
pub use peers::create_for_peers;
pub use request::{CertificateSubject, read_request, request};
pub use shared::{Made, cluster_id, encryption_config, encryption_key, service_account_key};

/// Why a key or a certificate can't be created or read. No error contains a part of a key.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PkiError {
    /// The text is not a certificate.
    #[error("the text is not a PEM certificate")]
    NoCertificate,
    /// The authority's certificate or key can't be used. The error has no cause, because the cause could quote the key.
    #[error("the authority's certificate and key can't be used to sign")]
    Authority,
    /// The text is not a request for a certificate, or it asks for more than a subject and alternative names.
    #[error("the text is not a plain request for a certificate")]
    Request,
    /// A requested name begins neither with `DNS:` nor with `IP:`.
    #[error("`{0}` is neither `DNS:NAME` nor `IP:ADDRESS`")]
    Name(String),
    /// A certificate request has more than one organisation. The signing library can write only one.
    #[error("the certificate for `{0}` can't have more than one organisation")]
    Organizations(String),
    /// A key can't be created, or a certificate can't be signed.
    #[error("can't create a key or sign a certificate")]
    Sign(#[source] rcgen::Error),
    /// The operating system returns no random numbers.
    #[error("the system returns no random numbers")]
    Random,
    /// The end of the validity is too far in the future.
    #[error("a certificate can't be valid for {0} s: the date is too far in the future")]
    Validity(i64),
}

/// Returns `N` random bytes from the operating system.
///
/// # Errors
/// [`PkiError::Random`] if the system returns no random numbers.
pub fn random<const N: usize>() -> Result<[u8; N], PkiError> {
    let bytes = ring::rand::generate(&ring::rand::SystemRandom::new()).map_err(|_| PkiError::Random)?;
    Ok(bytes.expose())
}

/// Returns `bytes` as hexadecimal digits.
pub fn hex(bytes: &[u8]) -> String {
    use std::fmt::Write as _;
    bytes.iter().fold(String::with_capacity(bytes.len() * 2), |mut text, byte| {
        // Writing to a String can't fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}
