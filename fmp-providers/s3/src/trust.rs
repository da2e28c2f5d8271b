//! The authorities with which the certificate of a storage is checked.

use std::{fs, sync::Arc};

use ureq::tls::{PemItem, RootCerts, TlsConfig, parse_pem};

use crate::StorageError;

/// The files in which systems keep the certificates of the authorities that they trust: Debian and its relatives, and Red Hat's.
const OF_SYSTEMS: [&str; 3] =
    ["/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/cert.pem"];

/// The settings for connections to a storage. `ca` has the certificates of its authorities as PEM; without them, those of the
/// system count.
pub(crate) fn tls(ca: Option<&str>) -> Result<TlsConfig, StorageError> {
    let pem = match ca {
        Some(pem) => pem.to_owned(),
        None => OF_SYSTEMS.into_iter().find_map(|path| fs::read_to_string(path).ok()).unwrap_or_default(),
    };
    let certificates: Vec<_> = parse_pem(pem.as_bytes())
        .filter_map(|item| if let Ok(PemItem::Certificate(certificate)) = item { Some(certificate) } else { None })
        .collect();
    if ca.is_some() && certificates.is_empty() {
        return Err(StorageError::Trust);
    }
    #[expect(deprecated, reason = "it lacks post-quantum algorithms, which few storages have")]
    let ring = rustls::crypto::ring::default_provider();
    let tls = TlsConfig::builder().root_certs(RootCerts::Specific(Arc::new(certificates)));
    Ok(tls.unversioned_rustls_crypto_provider(Arc::new(ring)).build())
}
