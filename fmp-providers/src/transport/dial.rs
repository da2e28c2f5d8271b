//! Opens the connections that SSH uses: over TCP, or through another program.

use std::{
    fmt, fs, io,
    net::{SocketAddr, TcpStream as StdTcpStream, ToSocketAddrs as _},
    os::unix::net::UnixStream as StdUnixStream,
    path::{Path, PathBuf},
    process::Stdio,
    thread,
    time::Duration,
};

use std::os::fd::{AsFd as _, OwnedFd};

use async_trait::async_trait;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tokio::{
    net::{TcpStream, UnixStream},
    process::Command,
    sync::oneshot,
};

use super::Stream;

/// The time limit for the answer of one address. The limit is long enough for a packet that is lost twice, which is sent again
/// after 1 s and after 2 s more. The limit is short enough that FMP soon reports a host that is switched off.
pub(super) const DIAL_TIMEOUT: Duration = Duration::from_secs(10);

/// Opens the TCP connection that an SSH connection uses.
#[async_trait]
pub trait Dialer: Send + Sync + fmt::Debug {
    /// Connects to `port` of `host`. `host` is a name or an address.
    ///
    /// # Errors
    /// The error of the system, or `TimedOut` if the host does not answer.
    async fn dial(&self, host: &str, port: u16) -> io::Result<Box<dyn Stream>>;
}

/// A dialer that connects from this computer's own network.
#[derive(Debug, Clone, Copy, Default)]
pub struct TcpDialer;

#[async_trait]
impl Dialer for TcpDialer {
    async fn dial(&self, host: &str, port: u16) -> io::Result<Box<dyn Stream>> {
        let stream = tokio::time::timeout(DIAL_TIMEOUT, TcpStream::connect((host, port)))
            .await
            .map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
        stream.set_nodelay(true)?;
        Ok(Box::new(stream))
    }
}

/// A dialer that connects from inside a network namespace of this computer. Local machines can only be reached from their
/// namespace.
#[derive(Debug, Clone)]
pub struct NamespaceDialer {
    namespace: PathBuf,
    timeout: Duration,
}

impl NamespaceDialer {
    /// Returns a dialer for the namespace whose file is `path`, such as `/run/netns/NAME`.
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self { namespace: path.into(), timeout: DIAL_TIMEOUT }
    }

    /// Sets the time limit for each connection attempt.
    #[must_use]
    pub fn patient(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }
}

#[async_trait]
impl Dialer for NamespaceDialer {
    async fn dial(&self, host: &str, port: u16) -> io::Result<Box<dyn Stream>> {
        let (namespace, host, timeout) = (self.namespace.clone(), host.to_owned(), self.timeout);
        let (done, connected) = oneshot::channel();
        // Moving into the namespace needs a separate thread that ends afterwards. A thread of the runtime would stay in the
        // namespace, and other tasks would then open their sockets there.
        thread::Builder::new().name("fmp-dial".to_owned()).spawn(move || {
            // Sending fails only if the caller no longer waits for the connection.
            let _ = done.send(connect_within(&namespace, &host, port, timeout));
        })?;
        let stream = connected.await.map_err(io::Error::other)??;
        Ok(Box::new(TcpStream::from_std(stream)?))
    }
}

/// A dialer that starts a program and speaks with the host through the program's standard input and output, as OpenSSH does for
/// `ProxyCommand`. The command already contains the host's name.
#[derive(Debug)]
pub(super) struct CommandDialer(String);

impl CommandDialer {
    pub(super) fn new(command: String) -> Self {
        Self(command)
    }
}

#[async_trait]
impl Dialer for CommandDialer {
    async fn dial(&self, _: &str, _: u16) -> io::Result<Box<dyn Stream>> {
        let (ours, theirs) = UnixStream::pair()?;
        let theirs = theirs.into_std()?;
        theirs.set_nonblocking(false)?;
        let stdio = |stream: StdUnixStream| Stdio::from(OwnedFd::from(stream));
        let mut program = Command::new("/bin/sh")
            .args(["-c", &format!("exec {}", self.0)])
            .stdin(stdio(theirs.try_clone()?))
            .stdout(stdio(theirs))
            // A separate process group keeps Ctrl-C from the program. FMP still needs its connections to shut down cleanly.
            .process_group(0)
            // A background process group is stopped when it reads from the terminal. So `ssh` has to use `SSH_ASKPASS` here.
            .env("SSH_ASKPASS_REQUIRE", "force")
            .spawn()?;
        // The program ends when its streams are closed.
        tokio::spawn(async move { program.wait().await });
        Ok(Box::new(ours))
    }
}

/// Moves the current thread into `namespace` and connects to `port` of `host` there.
fn connect_within(namespace: &Path, host: &str, port: u16, timeout: Duration) -> io::Result<StdTcpStream> {
    let link = fs::File::open(namespace)?;
    move_into_link_name_space(link.as_fd(), Some(LinkNameSpaceType::Network))?;
    let addresses: Vec<SocketAddr> = (host, port).to_socket_addrs()?.collect();
    let mut failure = io::Error::from(io::ErrorKind::NotFound);
    for address in addresses {
        match StdTcpStream::connect_timeout(&address, timeout) {
            Ok(stream) => {
                stream.set_nodelay(true)?;
                stream.set_nonblocking(true)?;
                return Ok(stream);
            }
            Err(error) => failure = error,
        }
    }
    Err(failure)
}
