//! Passes files of the bundle on from host to host: `serve` offers them, and `fetch` takes them.
//!
//! Both get the same certificate and its key over their standard input. FMP makes them for one run and stores them nowhere. Each
//! side accepts only a peer with the same certificate and key.
//!
//! A connection transfers one file. The client sends a line `HEX OFFSET`. The server answers with a line that has the length of the
//! file, and with its content from this offset. If the server does not have the file, the line is `-`.

pub(crate) mod fetch;
pub(crate) mod serve;

use std::{
    io::{self, BufRead, Read as _},
    sync::Arc,
};

use fmp_core::{
    Secret,
    host_program::{Problem, ProblemKind, RELAY_NAME},
};
use rustls::{
    ClientConfig, RootCertStore, ServerConfig,
    crypto::{
        CryptoProvider,
        ring::{self, cipher_suite::TLS13_AES_128_GCM_SHA256},
    },
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject as _},
    server::WebPkiClientVerifier,
    version::TLS13,
};

use crate::answer::Answer as _;

/// How many bytes are sent or written at once.
const PART_BYTES: usize = 1 << 17;

/// The longest line of the protocol: a digest and a number.
const LINE_BYTES: u64 = 100;

/// The certificate and the key of a run.
struct Identity {
    certificate: CertificateDer<'static>,
    key: PrivateKeyDer<'static>,
    roots: Arc<RootCertStore>,
}

impl Identity {
    /// Reads the certificate and the key from a text in PEM.
    fn read(text: &Secret) -> Result<Self, Problem> {
        // An error of the library could quote the key.
        let bad = || Problem::new(ProblemKind::Input, "the input does not begin with a certificate and its key");
        let certificate = CertificateDer::from_pem_slice(text.expose()).map_err(|_| bad())?;
        let key = PrivateKeyDer::from_pem_slice(text.expose()).map_err(|_| bad())?;
        let mut roots = RootCertStore::empty();
        roots.add(certificate.clone()).map_err(|_| bad())?;
        Ok(Self { certificate, key, roots: roots.into() })
    }

    fn server(self) -> Result<ServerConfig, rustls::Error> {
        let clients = WebPkiClientVerifier::builder_with_provider(self.roots, cryptography());
        let clients = clients.build().map_err(|error| rustls::Error::General(error.to_string()))?;
        ServerConfig::builder_with_provider(cryptography())
            .with_protocol_versions(&[&TLS13])?
            .with_client_cert_verifier(clients)
            .with_single_cert(vec![self.certificate], self.key)
    }

    fn client(self) -> Result<ClientConfig, rustls::Error> {
        ClientConfig::builder_with_provider(cryptography())
            .with_protocol_versions(&[&TLS13])?
            .with_root_certificates(self.roots)
            .with_client_auth_cert(vec![self.certificate], self.key)
    }
}

/// The name in the certificate.
fn server_name() -> ServerName<'static> {
    ServerName::try_from(RELAY_NAME).expect("it is a DNS name")
}

fn cryptography() -> Arc<CryptoProvider> {
    #[expect(deprecated, reason = "it lacks post-quantum algorithms; the content is no secret")]
    let provider = ring::default_provider();
    // This cipher suite is the fastest on server processors.
    Arc::new(CryptoProvider { cipher_suites: vec![TLS13_AES_128_GCM_SHA256], ..provider })
}

fn tls_problem(error: rustls::Error) -> Problem {
    Problem::new(ProblemKind::Input, error)
}

/// Reads a line of the protocol, without the line break.
fn read_line(from: &mut impl BufRead) -> io::Result<String> {
    let mut line = String::new();
    from.take(LINE_BYTES).read_line(&mut line)?;
    line.strip_suffix('\n').map(str::to_owned).ok_or_else(|| io::ErrorKind::InvalidData.into())
}
