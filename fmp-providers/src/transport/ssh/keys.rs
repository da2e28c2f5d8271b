//! The keys that FMP offers to a server, in their order, and the signatures with them.
//!
//! A server closes the connection after a few refused keys (`MaxAuthTries`, usually 6). So keys that are probably right come
//! first: those that other hosts have accepted, then those that `cluster.toml` or `~/.ssh/config` names.

use std::{
    collections::VecDeque,
    env, fs, io,
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use fmp_core::Secret;
use russh::{
    SendError, Signer,
    client::{AuthResult, Handle},
    keys::{
        Algorithm, Certificate, HashAlg, PrivateKey, PublicKey,
        agent::{
            AgentIdentity,
            client::{AgentClient, AgentStream},
        },
        decode_secret_key, load_openssh_certificate, load_public_key,
        signature::Signer as _,
        ssh_key::{Signature, private::KeypairData},
    },
};
use tokio::time::timeout;

use super::{
    SshClient, endpoint::ENVIRONMENT, handshake::Client, host_key::is_rsa, settings::LoginSettings,
    settings::is_usual_key,
};

type Agent = AgentClient<Box<dyn AgentStream + Send + Unpin>>;

/// The time limit for the list of the SSH agent's keys. An agent that was forwarded through a lost connection never answers.
const AGENT_TIMEOUT: Duration = Duration::from_secs(10);

/// One key that FMP can offer.
#[derive(Debug, Clone)]
pub(super) struct KeyOffer {
    /// How messages name the key.
    pub(super) name: String,
    pub(super) public: PublicKey,
    certificate: Option<Certificate>,
    pub(super) source: KeySource,
}

/// The source of the private key that signs.
#[derive(Debug, Clone)]
pub(super) enum KeySource {
    /// The SSH agent.
    Agent,
    /// The private key itself.
    Private(Arc<PrivateKey>),
    /// A private key that has a passphrase: the name of its file or variable, and its encrypted text.
    Locked(PathBuf, Secret),
}

/// The keys for one login.
pub(super) struct KeyOffers {
    /// The keys that were not offered yet.
    pub(super) left: VecDeque<KeyOffer>,
    /// The names of the keys that were offered.
    pub(super) tried: Vec<String>,
    /// Why the key that `cluster.toml` names can't be used.
    pub(super) unusable: Option<(PathBuf, russh::keys::Error)>,
    pub(super) agent: Option<Agent>,
    /// Whether the server accepts a password instead.
    pub(super) is_password_accepted: bool,
}

/// Why a key did not sign.
#[derive(Debug)]
pub(super) enum SignError {
    /// The server accepts the key, but the file of the private key has a passphrase.
    Locked,
    /// The SSH agent did not sign.
    Agent,
    /// The key can't sign, for example because it needs a hardware token.
    Key,
    /// The connection to the server was lost.
    Connection,
}

impl From<SendError> for SignError {
    fn from(_: SendError) -> Self {
        Self::Connection
    }
}

/// Signs with one key.
struct KeySigner<'a> {
    offer: &'a KeyOffer,
    agent: Option<&'a mut Agent>,
}

impl Signer for KeySigner<'_> {
    type Error = SignError;

    async fn auth_sign(
        &mut self,
        seen: &AgentIdentity,
        hash: Option<HashAlg>,
        mut data: Vec<u8>,
    ) -> Result<Vec<u8>, SignError> {
        match &self.offer.source {
            KeySource::Locked(..) => Err(SignError::Locked),
            KeySource::Agent => {
                let agent = self.agent.as_mut().ok_or(SignError::Agent)?;
                // An agent that has only the private key refuses to sign for the certificate. Then it is asked to sign for the
                // plain key.
                if let Ok(signed) = agent.sign_request(seen, hash, data.clone()).await {
                    return Ok(signed);
                }
                let key = AgentIdentity::from(self.offer.public.clone());
                agent.sign_request(&key, hash, data).await.map_err(|_| SignError::Agent)
            }
            KeySource::Private(key) => {
                let signature: Signature = match key.key_data() {
                    KeypairData::Rsa(rsa) => (rsa, hash).try_sign(&data),
                    other => other.try_sign(&data),
                }
                .map_err(|_| SignError::Key)?;
                let signature = Vec::<u8>::try_from(signature).map_err(|_| SignError::Key)?;
                let length = u32::try_from(signature.len()).map_err(|_| SignError::Key)?;
                data.extend(length.to_be_bytes());
                data.extend(signature);
                Ok(data)
            }
        }
    }
}

impl KeyOffer {
    /// Offers this key to the server, and returns the server's answer.
    pub(super) async fn authenticate(
        &self,
        handle: &mut Handle<Client>,
        user: &str,
        agent: Option<&mut Agent>,
    ) -> Result<AuthResult, SignError> {
        let hash = signature_hash(handle, &self.public.algorithm()).await?;
        let mut signer = KeySigner { offer: self, agent };
        match &self.certificate {
            Some(certificate) => {
                handle.authenticate_certificate_with(user, certificate.clone(), hash, &mut signer).await
            }
            None => handle.authenticate_publickey_with(user, self.public.clone(), hash, &mut signer).await,
        }
    }
}

/// Returns the hash for signatures with a key of this kind. Only RSA has several hashes. Other keys skip this question to the
/// server, because the answer may take a second.
async fn signature_hash(handle: &Handle<Client>, algorithm: &Algorithm) -> Result<Option<HashAlg>, SignError> {
    if !is_rsa(algorithm) {
        return Ok(None);
    }
    let best = handle.best_supported_rsa_hash().await.map_err(|_| SignError::Connection)?;
    Ok(best.unwrap_or(Some(HashAlg::Sha256)))
}

impl KeyOffers {
    /// Collects the keys for a login. An agent that fails counts as an agent without keys.
    pub(super) async fn of(settings: &LoginSettings, client: &SshClient) -> Self {
        let connected = timeout(AGENT_TIMEOUT, connect_to_agent(settings.agent.as_deref())).await;
        let (agent, in_agent) = connected.ok().flatten().unzip();
        let in_agent = in_agent.unwrap_or_default();
        let (mut named, mut usual, mut unusable) = (Vec::new(), Vec::new(), None);
        if let Some(path) = &settings.endpoint.identity {
            match read_key(path, |name| env::var(name).ok()) {
                Ok(offer) => named.push(offer),
                Err(source) => unusable = Some((path.clone(), source)),
            }
        }
        for path in &settings.identities {
            let list = if is_usual_key(path) { &mut usual } else { &mut named };
            list.extend(read_key(path, |_| None));
        }
        let other = in_agent.iter().filter(|_| !settings.identities_only).map(agent_offer);
        let all = named.into_iter().chain(other).chain(usual).filter_map(|offer| prefer_agent(offer, &in_agent));
        let certificates = certificates(settings);
        let mut offers: Vec<KeyOffer> = Vec::new();
        for offer in all.flat_map(|offer| with_certificates(offer, &certificates)) {
            let id = |offer: &KeyOffer| {
                (offer.public.key_data().clone(), offer.certificate.as_ref().map(|known| known.nonce().to_vec()))
            };
            let same = |other: &KeyOffer| id(other) == id(&offer);
            if !offers.iter().any(same) {
                offers.push(offer);
            }
        }
        offers.sort_by_key(|offer| !client.has_accepted(&offer.public));
        Self { left: offers.into(), tried: Vec::new(), unusable, agent, is_password_accepted: false }
    }
}

/// Connects to the SSH agent, and returns its keys as well.
async fn connect_to_agent(socket: Option<&Path>) -> Option<(Agent, Vec<AgentIdentity>)> {
    let mut agent = AgentClient::connect_uds(socket?).await.ok()?.dynamic();
    let identities = agent.request_identities().await.ok()?;
    Some((agent, identities))
}

fn agent_offer(identity: &AgentIdentity) -> KeyOffer {
    let certificate = match identity {
        AgentIdentity::Certificate { certificate, .. } => Some(certificate.clone()),
        AgentIdentity::PublicKey { .. } => None,
    };
    let name = format!("agent's {}", identity.comment());
    KeyOffer { name, public: identity.public_key().into_owned(), certificate, source: KeySource::Agent }
}

/// Returns the same key with the SSH agent as its source if the agent has the key, because the agent needs no passphrase. Returns
/// `None` if only the agent could have the key, and does not.
fn prefer_agent(offer: KeyOffer, in_agent: &[AgentIdentity]) -> Option<KeyOffer> {
    if in_agent.iter().any(|identity| identity.public_key().key_data() == offer.public.key_data()) {
        return Some(KeyOffer { source: KeySource::Agent, ..offer });
    }
    (!matches!(offer.source, KeySource::Agent)).then_some(offer)
}

/// Returns an offer for each certificate of a key, and then one for the key itself.
fn with_certificates(offer: KeyOffer, certificates: &[(PathBuf, Certificate)]) -> Vec<KeyOffer> {
    let own = certificates.iter().filter(|(_, certificate)| certificate.public_key() == offer.public.key_data());
    let certified = own.map(|(path, certificate)| KeyOffer {
        name: path.display().to_string(),
        certificate: Some(certificate.clone()),
        ..offer.clone()
    });
    let mut offers: Vec<KeyOffer> = certified.collect();
    offers.push(offer);
    offers
}

/// Reads the certificates that the configuration names, and those beside the private keys: `id_ed25519-cert.pub`.
fn certificates(settings: &LoginSettings) -> Vec<(PathBuf, Certificate)> {
    let keys = settings.endpoint.identity.iter().chain(&settings.identities);
    let beside = keys.map(|path| with_ending(path, "-cert.pub"));
    let paths = settings.certificates.iter().cloned().chain(beside);
    paths.filter_map(|path| Some((path.clone(), load_openssh_certificate(&path).ok()?))).collect()
}

fn with_ending(path: &Path, ending: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(ending);
    name.into()
}

/// Reads the key in the file `path`. If `path` has the form `env:NAME`, reads the key from this environment variable. The file
/// may also contain only the public key, if the SSH agent has the private one.
fn read_key(path: &Path, variable: impl Fn(&str) -> Option<String>) -> Result<KeyOffer, russh::keys::Error> {
    let text = match path.to_str().and_then(|path| path.strip_prefix(ENVIRONMENT)) {
        Some(name) => {
            let unset = || io::Error::new(io::ErrorKind::NotFound, "this environment variable is not set");
            variable(name).ok_or_else(unset)?
        }
        None => fs::read_to_string(path)
            .or_else(|error| fs::read_to_string(with_ending(path, ".pub")).map_err(|_| error))?,
    };
    let offer = |public, source| KeyOffer { name: path.display().to_string(), public, certificate: None, source };
    match decode_secret_key(&text, None) {
        Ok(key) => Ok(offer(key.public_key().clone(), KeySource::Private(Arc::new(key)))),
        Err(error) => {
            if let Ok(public) = PublicKey::from_openssh(text.trim()) {
                return Ok(offer(public, KeySource::Agent));
            }
            // Files in OpenSSH's own format contain the public key without encryption. For other formats it is in a second file.
            let public = PrivateKey::from_openssh(&text).map(|key| key.public_key().clone());
            let public = public.or_else(|_| load_public_key(with_ending(path, ".pub")));
            let locked = KeySource::Locked(path.to_owned(), Secret::new(text));
            public.map(|public| offer(public, locked)).map_err(|_| error)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixListener;

    use fmp_core::spec::SshTarget;
    use russh::keys::ssh_key::{LineEnding, private::Ed25519Keypair};

    use super::*;
    use crate::transport::Endpoint;

    #[tokio::test(start_paused = true)]
    async fn an_agent_that_does_not_answer_has_no_keys() {
        let folder = tempfile::tempdir().unwrap();
        let socket = folder.path().join("agent");
        let _silent = UnixListener::bind(&socket).unwrap();
        let target = SshTarget { host: "work-1".into(), port: 22, user: "root".into(), host_key: None, identity: None };
        let mut settings = LoginSettings::plain(&Endpoint::of(&target).unwrap());
        settings.agent = Some(socket);
        settings.identities.clear();
        let offers = timeout(6 * AGENT_TIMEOUT, KeyOffers::of(&settings, &SshClient::silent())).await;
        assert!(offers.is_ok_and(|offers| offers.left.is_empty()));
    }

    #[test]
    fn a_private_key_is_read_from_a_file_or_an_environment_variable() {
        let key = PrivateKey::from(Ed25519Keypair::from_seed(&[7; 32]));
        let text = key.to_openssh(LineEnding::LF).unwrap().to_string();
        let folder = tempfile::tempdir().unwrap();
        let (private, public) = (folder.path().join("key"), folder.path().join("other.pub"));
        fs::write(&private, &text).unwrap();
        fs::write(&public, key.public_key().to_openssh().unwrap()).unwrap();
        let read = |path: &Path| read_key(path, |name| (name == "FMP_KEY").then(|| text.clone()));
        for path in [&private, &public, &folder.path().join("other"), Path::new("env:FMP_KEY")] {
            assert_eq!(read(path).unwrap().public.key_data(), key.public_key().key_data(), "{}", path.display());
        }
        assert!(read(Path::new("env:OTHER")).unwrap_err().to_string().contains("not set"));
        assert!(matches!(read(&private).unwrap().source, KeySource::Private(_)));
        assert!(matches!(read(&public).unwrap().source, KeySource::Agent));
    }
}
