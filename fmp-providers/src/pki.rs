//! Keys and certificates. The crate `fmp-pki` creates, signs and reads them, because the program `fmp-host` needs it too.

pub use fmp_pki::{
    Authority, ClientCredential, Issued, Made, PkiError, client_credential, cluster_id, encryption_config,
    encryption_key, inspect, inspect_all, is_pair, issue, service_account_key,
};
pub(crate) use fmp_pki::{create_for_peers, hex, random};

/// Returns a [random UUID](https://www.rfc-editor.org/rfc/rfc9562#name-uuid-version-4).
///
/// # Errors
/// The system has no random numbers.
#[doc(hidden)]
pub fn random_uuid() -> Result<String, PkiError> {
    let mut bytes = random::<16>()?;
    (bytes[6], bytes[8]) = (bytes[6] & 0x0f | 0x40, bytes[8] & 0x3f | 0x80);
    Ok([0..4, 4..6, 6..8, 8..10, 10..16].map(|range| hex(&bytes[range])).join("-"))
}
