//! Checks whether a certificate and a private key belong together.

use fmp_core::Secret;
use rcgen::{KeyPair, PublicKeyData as _};
use x509_parser::pem::parse_x509_pem;

use super::PkiError;

/// Whether `key` is the private key of the first certificate in the text `certificate`. The result is `None` if the key is not in
/// PKCS #8 form, because such a key can't be compared.
///
/// # Errors
/// [`PkiError::NoCertificate`] if the text has no certificate.
pub fn is_pair(certificate: &str, key: &Secret) -> Result<Option<bool>, PkiError> {
    let (_, block) = parse_x509_pem(certificate.as_bytes()).map_err(|_| PkiError::NoCertificate)?;
    let parsed = block.parse_x509().map_err(|_| PkiError::NoCertificate)?;
    let public = &parsed.public_key().subject_public_key.data;
    let key = std::str::from_utf8(key.expose()).ok().and_then(|pem| KeyPair::from_pem(pem).ok());
    Ok(key.map(|key| key.der_bytes() == &**public))
}

#[cfg(test)]
mod tests {
    use fmp_core::resource::Authority;

    use super::*;

    fn new_pair() -> (String, Secret) {
        let made = crate::Authority::create(Authority::Cluster, 0).unwrap();
        (made.public.unwrap(), made.private.unwrap())
    }

    #[test]
    fn a_certificate_has_one_key() {
        let ((certificate, own), (_, other)) = (new_pair(), new_pair());
        assert_eq!(is_pair(&certificate, &own).unwrap(), Some(true));
        assert_eq!(is_pair(&certificate, &other).unwrap(), Some(false));
    }

    #[test]
    fn an_authority_does_not_sign_with_the_key_of_another() {
        let ((certificate, own), (_, other)) = (new_pair(), new_pair());
        assert!(crate::Authority::load(&certificate, &own).is_ok());
        assert!(matches!(crate::Authority::load(&certificate, &other), Err(PkiError::Authority)));
    }

    #[test]
    fn a_key_in_another_form_is_unknown_and_an_invalid_certificate_an_error() {
        let (certificate, key) = new_pair();
        assert_eq!(is_pair(&certificate, &Secret::new("-----BEGIN EC PARAMETERS-----")).unwrap(), None);
        assert!(matches!(is_pair("certificate", &key), Err(PkiError::NoCertificate)));
    }
}
