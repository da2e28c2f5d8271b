//! An API server on the loopback interface that plays back recorded answers of a real one. `scripts/record-kubectl` writes the
//! recordings in `fixtures/api/` again.
//!
//! A line with `>` in a recording is a request, and the next line with `<` has the status and the text of its answer.

use std::{
    env,
    fmt::Write as _,
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    thread,
};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
use rustls::{
    RootCertStore, ServerConfig, ServerConnection, StreamOwned,
    pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer},
    server::WebPkiClientVerifier,
};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::{Output, run};

/// The environment variable with the URL and a token of a real API server. It is set only during a recording.
const RECORDS: &str = "FMP_RECORDS_API";

/// The server, and the kubeconfig with which a client reaches it.
pub(crate) struct Api {
    folder: TempDir,
    played: Arc<Mutex<Played>>,
}

/// The requests of the test so far.
#[derive(Default)]
struct Played {
    recording: PathBuf,
    /// The lines of the recording that were not played yet, or were recorded just now.
    lines: Vec<String>,
    objects: Vec<Value>,
}

impl Api {
    pub(crate) fn start(recording: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let recording = PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/../../fixtures/api")).join(recording);
        let mut lines = Vec::new();
        if env::var_os(RECORDS).is_none() {
            lines.extend(fs::read_to_string(&recording).unwrap().lines().rev().map(str::to_owned));
        }
        let played = Arc::new(Mutex::new(Played { recording, lines, objects: Vec::new() }));
        let api = Self { folder, played: played.clone() };
        serve(api.folder.path(), move |request, object| played.lock().unwrap().next(request, object));
        api
    }

    /// Runs `fmp-host apply` with these arguments and this object.
    #[track_caller]
    pub(crate) fn apply(&self, arguments: &str, object: &Value) -> Output {
        let kubeconfig = self.folder.path().join("kubeconfig");
        run(&format!("apply --kubeconfig {} {arguments}", kubeconfig.display()), object.to_string().as_bytes())
    }

    /// The objects that the server got since the last call.
    pub(crate) fn objects(&self) -> Vec<Value> {
        std::mem::take(&mut self.played.lock().unwrap().objects)
    }
}

/// Starts an API server and writes a kubeconfig for it into the folder. `respond` gets each request with its object, and returns the
/// status and the text of the answer.
pub(crate) fn serve(folder: &Path, respond: impl Fn(&str, &[u8]) -> String + Send + Sync + 'static) {
    let (config, respond) = (Arc::new(certificates(folder)), Arc::new(respond));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let server = listener.local_addr().unwrap();
    let text = json!({
        "current-context": "a",
        "contexts": [{"name": "a", "context": {"cluster": "b", "user": "c"}}],
        "clusters": [{"name": "b", "cluster": {"server": format!("https://{server}"), "certificate-authority": "ca.crt"}}],
        "users": [{"name": "c", "user": {"client-certificate": "user.crt", "client-key": "user.key"}}],
    });
    fs::write(folder.join("kubeconfig"), text.to_string()).unwrap();
    thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            let (config, respond) = (config.clone(), respond.clone());
            thread::spawn(move || answer(stream, config, &*respond));
        }
    });
}

/// Writes the certificates of a client into the folder, and returns the configuration of the server.
fn certificates(folder: &Path) -> ServerConfig {
    let mut params = CertificateParams::new(Vec::new()).unwrap();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap();
    let [(server, server_key), (user, user_key)] = ["127.0.0.1", "user"].map(|name| {
        let key = KeyPair::generate().unwrap();
        (CertificateParams::new(vec![name.to_owned()]).unwrap().signed_by(&key, &authority).unwrap(), key)
    });
    for (name, text) in [("ca.crt", authority.pem()), ("user.crt", user.pem()), ("user.key", user_key.serialize_pem())]
    {
        fs::write(folder.join(name), text).unwrap();
    }
    #[expect(deprecated, reason = "the provider of the program")]
    let ring = Arc::new(rustls::crypto::ring::default_provider());
    let mut roots = RootCertStore::empty();
    roots.add(authority.der().clone()).unwrap();
    let clients = WebPkiClientVerifier::builder_with_provider(roots.into(), ring.clone()).build().unwrap();
    let config = ServerConfig::builder_with_provider(ring).with_safe_default_protocol_versions().unwrap();
    let key = PrivateKeyDer::Pkcs8(PrivatePkcs8KeyDer::from(server_key.serialize_der()));
    config.with_client_cert_verifier(clients).with_single_cert(vec![server.der().clone()], key).unwrap()
}

/// Answers the requests of one connection until the client closes it.
fn answer(stream: TcpStream, config: Arc<ServerConfig>, respond: &dyn Fn(&str, &[u8]) -> String) {
    let mut stream = BufReader::new(StreamOwned::new(ServerConnection::new(config).unwrap(), stream));
    loop {
        let mut head = Vec::new();
        for line in stream.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()) {
            head.push(line);
        }
        let Some(request) = head.first().and_then(|line| line.strip_suffix(" HTTP/1.1")) else { return };
        let length = head.iter().find_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok());
        let mut object = vec![0; length.unwrap_or(0)];
        stream.read_exact(&mut object).unwrap();
        let answer = respond(request, &object);
        let (status, text) = answer.split_once(' ').unwrap();
        let length = text.len();
        let head =
            format!("HTTP/1.1 {status} Answer\r\ncontent-type: application/json\r\ncontent-length: {length}\r\n\r\n");
        stream.get_mut().write_all((head + text).as_bytes()).unwrap();
    }
}

impl Played {
    /// Returns the status and the text of the answer to a request.
    fn next(&mut self, request: &str, object: &[u8]) -> String {
        if !object.is_empty() {
            self.objects.push(serde_json::from_slice(object).unwrap());
        }
        if let Ok(real) = env::var(RECORDS) {
            let answer = forward(&real, request, object);
            self.lines.extend([format!("> {request}"), format!("< {answer}")]);
            let mut text = String::new();
            self.lines.iter().for_each(|line| writeln!(text, "{line}").unwrap());
            fs::write(&self.recording, text).unwrap();
            return answer;
        }
        let recorded = [self.lines.pop(), self.lines.pop()].map(Option::unwrap_or_default);
        match recorded[0].strip_prefix("> ") {
            Some(recorded_request) if recorded_request == request => recorded[1][2..].to_owned(),
            _ => format!("599 {}", json!({"message": format!("{request} was not recorded, but {}", recorded[0])})),
        }
    }
}

/// Sends a request to the real API server.
fn forward(real: &str, request: &str, object: &[u8]) -> String {
    let (url, token) = real.split_once(' ').unwrap();
    let (method, path) = request.split_once(' ').unwrap();
    let tls = ureq::tls::TlsConfig::builder().disable_verification(true);
    #[expect(deprecated, reason = "the provider of the program")]
    let tls = tls.unversioned_rustls_crypto_provider(Arc::new(rustls::crypto::ring::default_provider()));
    let agent = ureq::Agent::config_builder().tls_config(tls.build()).http_status_as_error(false).build().new_agent();
    let login = format!("Bearer {token}");
    let url = format!("{url}{path}");
    let answer = if method == "GET" {
        agent.get(url).header("authorization", login).call()
    } else {
        let request = agent.patch(url).header("authorization", login);
        request.header("content-type", "application/apply-patch+yaml").send(object)
    };
    let mut answer = answer.unwrap();
    let text: Value = serde_json::from_str(&answer.body_mut().read_to_string().unwrap()).unwrap();
    format!("{} {text}", answer.status().as_u16())
}
