//! Runs programs on a host through SSH. All programs share one connection with many channels.
//!
//! This module decides when a connection is opened, shared and closed. What `~/.ssh/config` says about a host is in [`settings`],
//! the login is in [`login`], and the channel of one program is in [`session`]. When a connection is lost, all calls that use
//! this connection fail. The next call opens a new connection.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use async_trait::async_trait;
use tokio::{
    sync::{Mutex, OnceCell},
    time::timeout,
};

use super::{
    Input, Output, Stream, Traffic, Transport, TransportError,
    dial::{DIAL_TIMEOUT, Dialer},
    frame::{Frame, Rights},
    traffic::{Counted, Counters},
};

mod client;
mod config;
mod endpoint;
mod handshake;
mod host_key;
mod keys;
mod known_hosts;
mod login;
mod password;
mod session;
mod settings;

pub use client::SshClient;
pub use endpoint::{BadTarget, Endpoint, HostKeys};
use session::{ChannelError, Connection};
use settings::{LoginSettings, Precedence};

/// A transport to one host through SSH.
///
/// The first call opens the connection. After a lost connection, the next call opens a new one.
#[derive(Debug)]
pub struct Ssh {
    endpoint: Endpoint,
    /// What OpenSSH's configuration may decide. With `None`, FMP does not read it.
    precedence: Option<Precedence>,
    client: SshClient,
    settings: OnceCell<LoginSettings>,
    counters: Arc<Counters>,
    live: Mutex<ConnectionState>,
    /// The number of finished logins, including failed ones. With this number, a call finds out whether another login has ended
    /// while the call was waiting.
    logins: AtomicU64,
}

/// The current connection, or the error of the last login.
#[derive(Debug, Default)]
struct ConnectionState {
    connection: Option<Arc<Connection>>,
    failure: Option<TransportError>,
}

impl Ssh {
    /// Returns a transport to the host at `endpoint`, without connecting yet. It does not read `~/.ssh/config` and never asks for
    /// a password; [`SshClient::connect`] returns one that does.
    pub fn new(endpoint: Endpoint) -> Self {
        Self::with(endpoint, None, SshClient::silent())
    }

    fn with(endpoint: Endpoint, precedence: Option<Precedence>, client: SshClient) -> Self {
        Self {
            endpoint,
            precedence,
            client,
            settings: OnceCell::new(),
            counters: Arc::default(),
            live: Mutex::default(),
            logins: AtomicU64::new(0),
        }
    }

    /// Returns the settings for the login. OpenSSH's configuration is read once.
    async fn settings(&self) -> &LoginSettings {
        let read = async {
            match self.precedence {
                Some(precedence) => LoginSettings::configured(&self.endpoint, precedence, &self.client).await,
                None => LoginSettings::plain(&self.endpoint),
            }
        };
        self.settings.get_or_init(|| read).await
    }

    /// Returns the host's address and keys.
    pub fn endpoint(&self) -> &Endpoint {
        &self.endpoint
    }

    /// Returns the current connection, or opens a new one.
    ///
    /// Calls that arrive during a login share the result of this login, including a failure. So a host that is switched off costs
    /// one timeout for all these calls together.
    async fn connection(&self) -> Result<Arc<Connection>, TransportError> {
        let came = self.logins.load(Ordering::Acquire);
        let mut live = self.live.lock().await;
        if let Some(connection) = live.connection.as_ref().filter(|connection| !connection.is_closed()) {
            return Ok(connection.clone());
        }
        if self.logins.load(Ordering::Acquire) != came
            && let Some(failure) = &live.failure
        {
            return Err(failure.clone());
        }
        let settings = self.settings().await;
        let login = login::login(settings, &self.client, &self.counters).await;
        let login = login.map_err(|error| match &settings.problem {
            Some(said) if !error.is_another_key() => {
                TransportError::Configuration { said: said.clone(), source: Arc::new(error) }
            }
            _ => error,
        });
        self.logins.fetch_add(1, Ordering::Release);
        match login {
            Ok(handle) => {
                let connection = Arc::new(Connection::new(handle));
                *live = ConnectionState { connection: Some(connection.clone()), failure: None };
                Ok(connection)
            }
            Err(failure) => {
                *live = ConnectionState { connection: None, failure: Some(failure.clone()) };
                Err(failure)
            }
        }
    }

    /// Opens a channel with `open`. If the current connection is lost or has too many sessions, tries a second time on a new
    /// connection. In these cases no program was started, so the second attempt can't run a program twice.
    async fn open<T, F>(&self, open: impl Fn(Arc<Connection>) -> F) -> Result<T, TransportError>
    where
        F: Future<Output = Result<T, ChannelError>>,
    {
        let host = || self.endpoint.host.clone();
        let mut again = true;
        loop {
            let connection = self.connection().await?;
            match open(connection.clone()).await {
                Ok(channel) => return Ok(channel),
                Err(ChannelError::Full | ChannelError::Dead) if again => self.forget_connection(&connection).await,
                Err(ChannelError::Dead) => return Err(TransportError::Broken { host: host() }),
                Err(ChannelError::Full) => return Err(TransportError::NoSession { host: host() }),
                Err(ChannelError::Refused(why)) => return Err(TransportError::NoForwarding { host: host(), why }),
            }
            again = false;
        }
    }

    /// Removes the connection `left`, so that the next call opens a new one. Programs on the old connection continue.
    async fn forget_connection(&self, left: &Arc<Connection>) {
        let mut live = self.live.lock().await;
        if live.connection.as_ref().is_some_and(|present| Arc::ptr_eq(present, left)) {
            live.connection = None;
        }
    }
}

#[async_trait]
impl Transport for Ssh {
    async fn run(&self, program: &str, args: &[&str], stdin: Input) -> Result<Output, TransportError> {
        let endpoint = &self.settings().await.endpoint;
        let rights = if endpoint.user == "root" { Rights::Own } else { Rights::Sudo };
        let frame = Frame::new(program, args, rights)?;
        let session = self.open(|connection| async move { connection.session().await }).await?;
        session.run(endpoint, &frame, stdin, &self.client).await
    }

    async fn tunnel(&self, port: u16) -> Result<Box<dyn Stream>, TransportError> {
        let open = |connection: Arc<Connection>| async move { connection.tunnel("127.0.0.1", port).await };
        self.open(open).await.map_err(|error| match error {
            TransportError::NoForwarding { host, .. } => TransportError::TunnelRefused { host, port },
            other => other,
        })
    }

    fn traffic(&self) -> Traffic {
        self.counters.traffic()
    }
}

/// Opens connections from this host to other hosts, so that this host serves as a jump host.
#[async_trait]
impl Dialer for Ssh {
    async fn dial(&self, host: &str, port: u16) -> std::io::Result<Box<dyn Stream>> {
        // Without a limit, the jump host tries for two minutes to reach a host that is switched off.
        let open = |connection: Arc<Connection>| async move {
            let opened = timeout(DIAL_TIMEOUT, connection.tunnel(host, port)).await;
            opened.unwrap_or(Err(ChannelError::Refused("it gets no answer there")))
        };
        self.open(open).await.map_err(std::io::Error::other)
    }
}

/// Opens a TCP connection to `endpoint` whose bytes are counted.
async fn dial(endpoint: &Endpoint, counters: &Arc<Counters>) -> Result<Counted, TransportError> {
    let stream = endpoint.dialer.dial(&endpoint.host, endpoint.port).await;
    let stream = stream.map_err(|source| TransportError::Unreachable {
        host: endpoint.host.clone(),
        port: endpoint.port,
        source: Arc::new(source),
    })?;
    Ok(Counted::new(stream, counters.clone()))
}
