//! Decides whether the certificate of a server is the expected one.

use std::sync::Arc;

use super::ReadReference;
use fmp_core::Digest;
use rustls::{
    ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
    client::{
        WebPkiServerVerifier,
        danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
    },
    crypto::{CryptoProvider, verify_tls12_signature, verify_tls13_signature},
    pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject as _},
};

/// How the certificate of a BMC or a hypervisor is checked.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in super::super) enum Trust {
    /// The certificate has this SHA-256 digest. Its names and dates do not matter: those of BMCs are rarely right.
    Fingerprint(Digest),
    /// The certificate is in this PEM text, or an authority in the text has signed it for the server's name.
    Authorities(String),
    /// An authority that this computer trusts has signed the certificate for the server's name.
    System,
}

impl Trust {
    /// Trusts the authorities in the file `ca`, or without a file those of this computer.
    pub(in super::super) fn of_authorities(ca: Option<&str>, read: ReadReference<'_>) -> Result<Self, String> {
        let Some(ca) = ca else { return Ok(Self::System) };
        let pem = read(ca).map_err(|why| format!("{ca} {why}"))?;
        Ok(Self::Authorities(String::from_utf8_lossy(pem.expose()).into_owned()))
    }

    /// Returns the settings of TLS, or why the authorities can't be used.
    pub(super) fn client_config(&self) -> Result<ClientConfig, String> {
        #[expect(deprecated, reason = "it lacks post-quantum algorithms, which BMCs do not have")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let verifier = self.verifier(provider.clone())?;
        let builder = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let builder = builder.map_err(|error| error.to_string())?;
        Ok(builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier)).with_no_client_auth())
    }

    fn verifier(&self, provider: Arc<CryptoProvider>) -> Result<Verifier, String> {
        match self {
            Self::Fingerprint(pinned) => Ok(Verifier { pinned: vec![*pinned], authorities: None, provider }),
            Self::Authorities(pem) => {
                let certificates: Vec<_> = CertificateDer::pem_slice_iter(pem.as_bytes()).flatten().collect();
                let pinned = certificates.iter().map(Digest::of).collect();
                let mut roots = RootCertStore::empty();
                roots.add_parsable_certificates(certificates);
                let authorities =
                    WebPkiServerVerifier::builder_with_provider(Arc::new(roots), provider.clone()).build();
                let authorities = authorities.map_err(|_| "the file in `ca` has no certificate in PEM".to_owned())?;
                Ok(Verifier { pinned, authorities: Some(authorities), provider })
            }
            Self::System => {
                let authorities = rustls_platform_verifier::Verifier::new(provider.clone());
                let authorities = authorities.map_err(|error| format!("this computer has no authorities: {error}"))?;
                Ok(Verifier { pinned: Vec::new(), authorities: Some(Arc::new(authorities)), provider })
            }
        }
    }
}

/// Accepts pinned certificates, and those that the authorities accept. In both cases the server has to prove that it has the key.
#[derive(Debug)]
struct Verifier {
    pinned: Vec<Digest>,
    authorities: Option<Arc<dyn ServerCertVerifier>>,
    provider: Arc<CryptoProvider>,
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let shown = Digest::of(certificate);
        if self.pinned.contains(&shown) {
            return Ok(ServerCertVerified::assertion());
        }
        let why = match &self.authorities {
            Some(authorities) => match authorities.verify_server_cert(certificate, intermediates, name, ocsp, now) {
                Ok(verified) => return Ok(verified),
                Err(error) => format!("its certificate is refused ({error})"),
            },
            None => "its certificate is not the one in `fingerprint`".to_owned(),
        };
        Err(Error::General(format!("{why}; it shows sha256:{}", shown.hex())))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, certificate, signature, &self.provider.signature_verification_algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, certificate, signature, &self.provider.signature_verification_algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.provider.signature_verification_algorithms.supported_schemes()
    }
}
