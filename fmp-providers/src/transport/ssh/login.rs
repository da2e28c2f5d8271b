//! Does the SSH handshake and the login on a TCP connection.

use std::{borrow::Cow, sync::Arc, time::Duration};

use russh::{
    Preferred, cipher,
    client::{self, AuthResult, Handle},
};

use super::{
    Counters, Endpoint, SshClient,
    client::{ATTEMPTS, PasswordFor},
    dial,
    handshake::{Client, HandshakeError},
    host_key::Trusted,
    keys::{KeyOffers, KeySource, SignError},
    password,
    settings::LoginSettings,
};
use crate::transport::TransportError;

/// The time limit for key exchange and login together. A busy machine that has just booted needs one or two seconds.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(20);

/// The time between keep-alive requests on an idle connection. After three requests without an answer, which takes 20 s, the
/// connection counts as lost. Kubernetes gives up a node after twice that time.
const KEEPALIVE: Duration = Duration::from_secs(5);

/// The largest number of connections for one login. sshd closes a connection after a few refused keys (`MaxAuthTries`, usually 6),
/// and FMP then offers the next keys on a new one. Servers may block clients that fail more often.
const MAX_CONNECTIONS: usize = 5;

/// How many bytes of output the server may send before FMP has read them. This number is large enough for a fast connection with
/// some delay.
const WINDOW_BYTES: u32 = 4 << 20;

/// The size of the largest packet that russh allows. Fewer packets are less work.
const PACKET_BYTES: u32 = 65535;

/// How many messages of one channel may wait until FMP reads them. All small packets of a full window must fit. Otherwise one
/// tunnel whose data is not read would block all channels of its connection.
const CHANNEL_MESSAGES: usize = 1024;

/// The ciphers that FMP accepts, the fastest first, as measured with ring on a CPU with AES instructions.
const CIPHERS: &[cipher::Name] =
    &[cipher::AES_128_GCM, cipher::AES_256_GCM, cipher::CHACHA20_POLY1305, cipher::AES_256_CTR, cipher::AES_128_CTR];

/// Connects to a host and logs in.
pub(super) async fn login(
    settings: &LoginSettings,
    client: &SshClient,
    counters: &Arc<Counters>,
) -> Result<Handle<Client>, TransportError> {
    let mut offers = KeyOffers::of(settings, client).await;
    for _ in 0..MAX_CONNECTIONS {
        let handle = handshake(&settings.endpoint, Trusted::of(settings), counters).await?;
        match offer_keys(settings, handle, &mut offers).await? {
            KeyVerdict::Accepted(handle) => {
                offers.left.front().into_iter().for_each(|offer| client.remember_accepted(&offer.public));
                return Ok(handle);
            }
            // The user may take longer to answer than the server waits for a login. So FMP asks while no connection is open.
            KeyVerdict::Locked => unlock_first(&mut offers, client).await,
            KeyVerdict::Refused if offers.left.is_empty() => break,
            KeyVerdict::Refused => {}
        }
    }
    log_in_with_password(settings, client, counters, offers).await
}

/// Asks for a password and logs in with it, if the server accepts passwords. Otherwise returns why no key was accepted.
async fn log_in_with_password(
    settings: &LoginSettings,
    client: &SshClient,
    counters: &Arc<Counters>,
    mut offers: KeyOffers,
) -> Result<Handle<Client>, TransportError> {
    let Endpoint { user, host, .. } = &settings.endpoint;
    let mut refused = Vec::new();
    while offers.is_password_accepted && refused.len() < ATTEMPTS {
        let password = match client.password(PasswordFor::Login, user, host, &refused).await {
            Ok(password) => password,
            Err(why) => {
                offers.tried.push(format!("a password, but {why}"));
                break;
            }
        };
        let mut handle = handshake(&settings.endpoint, Trusted::of(settings), counters).await?;
        let login = password::authenticate(&mut handle, user, &password);
        if let Ok(Ok(true)) = tokio::time::timeout(LOGIN_TIMEOUT, login).await {
            return Ok(handle);
        }
        refused.push(password);
    }
    Err(refusal(settings, offers))
}

/// The answer of a server to the keys on one connection.
enum KeyVerdict {
    /// The first of the keys that are left was accepted.
    Accepted(Handle<Client>),
    /// The first of the keys that are left would be accepted, but it has a passphrase.
    Locked,
    /// No key was accepted, or the server has closed the connection before FMP could offer all of them.
    Refused,
}

/// Connects to a host and checks its host key.
async fn handshake(
    endpoint: &Endpoint,
    trusted: Trusted,
    counters: &Arc<Counters>,
) -> Result<Handle<Client>, TransportError> {
    let stream = dial(endpoint, counters).await?;
    let config = Arc::new(config(&trusted));
    let connecting = client::connect_stream(config, stream, Client { trusted });
    match tokio::time::timeout(LOGIN_TIMEOUT, connecting).await {
        Ok(Ok(handle)) => Ok(handle),
        Ok(Err(HandshakeError::Protocol(error))) => Err(handshake_error(endpoint, error)),
        Ok(Err(HandshakeError::Distrust(error))) => Err(error),
        Err(_) => Err(handshake_error(endpoint, russh::Error::ConnectionTimeout)),
    }
}

/// Offers the keys that are left until the server accepts one or closes the connection. Refused keys are removed.
async fn offer_keys(
    settings: &LoginSettings,
    mut handle: Handle<Client>,
    offers: &mut KeyOffers,
) -> Result<KeyVerdict, TransportError> {
    let offering = async {
        let user = &settings.endpoint.user;
        let mut is_closed_at_once = true;
        if offers.left.is_empty() {
            match handle.authenticate_none(user).await {
                Ok(AuthResult::Success) => return Ok(KeyVerdict::Accepted(handle)),
                Ok(AuthResult::Failure { remaining_methods, .. }) => {
                    offers.is_password_accepted |= password::is_accepted(&remaining_methods);
                }
                Err(_) => {}
            }
        }
        while let Some(offer) = offers.left.front() {
            if handle.is_closed() {
                let lost = || handshake_error(&settings.endpoint, russh::Error::Disconnect);
                return if is_closed_at_once { Err(lost()) } else { Ok(KeyVerdict::Refused) };
            }
            is_closed_at_once = false;
            let mut name = offer.name.clone();
            match offer.authenticate(&mut handle, user, offers.agent.as_mut()).await {
                Ok(AuthResult::Success) => return Ok(KeyVerdict::Accepted(handle)),
                // The server would refuse a password without the key, so FMP must not ask for one.
                Ok(AuthResult::Failure { partial_success: true, .. }) => {
                    offers.tried.push(name + ", which the server accepts only together with a password or code");
                    offers.left.clear();
                    return Ok(KeyVerdict::Refused);
                }
                Ok(AuthResult::Failure { remaining_methods, .. }) => {
                    offers.is_password_accepted |= password::is_accepted(&remaining_methods);
                }
                Err(SignError::Connection) => {}
                Err(SignError::Locked) => return Ok(KeyVerdict::Locked),
                Err(SignError::Agent) => name.push_str(", for which the SSH agent does not sign"),
                Err(SignError::Key) => name.push_str(", which only the SSH agent can use"),
            }
            offers.tried.push(name);
            offers.left.pop_front();
        }
        Ok(KeyVerdict::Refused)
    };
    let late = || Err(handshake_error(&settings.endpoint, russh::Error::ConnectionTimeout));
    tokio::time::timeout(LOGIN_TIMEOUT, offering).await.unwrap_or_else(|_| late())
}

/// Asks for the passphrase of the first key that is left. Without an answer the key is removed.
async fn unlock_first(offers: &mut KeyOffers, client: &SshClient) {
    let Some(mut offer) = offers.left.pop_front() else { return };
    let KeySource::Locked(path, text) = &offer.source else { return };
    match client.unlock(path, text).await {
        Ok(key) => {
            offer.source = KeySource::Private(key);
            offers.left.push_front(offer);
        }
        Err(why) => offers.tried.push(format!("{}, whose passphrase is missing: {why}", offer.name)),
    }
}

/// Returns why no key was accepted.
fn refusal(settings: &LoginSettings, offers: KeyOffers) -> TransportError {
    if let Some((path, source)) = offers.unusable {
        return TransportError::Identity { path, source: Arc::new(source) };
    }
    let mut tried = if offers.tried.is_empty() {
        "no key, since the SSH agent has none or is locked".to_owned()
    } else {
        offers.tried.join(", ")
    };
    if let Some(user) = &settings.user_of_ssh {
        tried.push_str("; `ssh` logs in as ");
        tried.push_str(user);
    }
    TransportError::Authentication { user: settings.endpoint.user.clone(), host: settings.endpoint.host.clone(), tried }
}

fn handshake_error(endpoint: &Endpoint, error: russh::Error) -> TransportError {
    TransportError::Handshake { host: endpoint.host.clone(), port: endpoint.port, source: Arc::new(error) }
}

fn config(trusted: &Trusted) -> client::Config {
    let defaults = Preferred::DEFAULT;
    client::Config {
        window_size: WINDOW_BYTES,
        maximum_packet_size: PACKET_BYTES,
        channel_buffer_size: CHANNEL_MESSAGES,
        preferred: Preferred {
            key: Cow::Owned(trusted.known_kinds_first(&defaults.key)),
            host_key_certificates: Cow::Owned(trusted.certificate_kinds(&defaults.key)),
            cipher: Cow::Borrowed(CIPHERS),
            ..defaults
        },
        keepalive_interval: Some(KEEPALIVE),
        nodelay: true,
        ..client::Config::default()
    }
}
