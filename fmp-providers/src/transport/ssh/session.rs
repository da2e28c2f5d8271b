//! Opens and closes the channels of one SSH connection: sessions for programs, and tunnels.

use std::{
    fmt, io,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use russh::{
    ChannelMsg, ChannelOpenFailure, ChannelReadHalf, ChannelWriteHalf, Error, Sig,
    client::{Handle, Msg},
};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _},
    sync::{Mutex, OwnedSemaphorePermit, Semaphore},
};

use super::{Endpoint, SshClient, client::PasswordFor, handshake::Client};
use crate::transport::{
    Input, Output, Stream, TransportError,
    frame::{Frame, Rights, StartProgress},
    output::Collected,
};

/// How many programs may run at the same time on one connection. sshd allows ten sessions (`MaxSessions`). FMP leaves some of
/// them free, for example for a person.
const MAX_SESSIONS: usize = 8;

/// How many keep-alive requests FMP sends between attempts if the server refuses a session although FMP has none open.
const MAX_PINGS: usize = 3;

/// How many bytes of an input are read at once. This is enough for several packets.
const CHUNK_BYTES: usize = 256 << 10;

/// How long `sudo` may be silent after a text without a line break. After this time the text counts as a question, because `sudo`
/// writes all parts of a warning within a moment. PAM modules ask such questions, for example for a one-time code.
const QUESTION_LIMIT: Duration = Duration::from_secs(10);

/// How long `sudo` may be silent otherwise. PAM modules wait up to a minute until a person confirms the login on a phone.
const SUDO_LIMIT: Duration = Duration::from_mins(2);

/// The number of the standard error among a channel's streams (RFC 4254, section 5.2).
const STDERR_STREAM: u32 = 1;

/// An SSH connection after the login.
pub(super) struct Connection {
    handle: Handle<Client>,
    slots: Arc<Semaphore>,
    open: Arc<AtomicUsize>,
    /// Locked while a session is being opened, so that sessions open one after another. So a refusal of the server depends only
    /// on the sessions that are already open.
    opening: Mutex<()>,
    /// Locked while `sudo` checks a password. Otherwise all sessions would send the same wrong password at once, and the host might
    /// lock the user.
    password_check: Arc<Mutex<()>>,
}

impl fmt::Debug for Connection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Connection").field("closed", &self.is_closed()).finish_non_exhaustive()
    }
}

/// Why a channel was not opened. No program was started.
#[derive(Debug)]
pub(super) enum ChannelError {
    /// The server refuses another session on this connection although FMP has none open. The reason is a program that has not
    /// ended yet, although FMP no longer waits for it.
    Full,
    /// The server does not open this connection to another host, for the reason in the text.
    Refused(&'static str),
    /// The connection was lost.
    Dead,
}

impl Connection {
    pub(super) fn new(handle: Handle<Client>) -> Self {
        Self {
            handle,
            slots: Arc::new(Semaphore::new(MAX_SESSIONS)),
            open: Arc::default(),
            opening: Mutex::default(),
            password_check: Arc::default(),
        }
    }

    pub(super) fn is_closed(&self) -> bool {
        self.handle.is_closed()
    }

    /// Opens a session for one program. If the server allows no further session, waits until another session ends.
    pub(super) async fn session(&self) -> Result<Session, ChannelError> {
        let mut asked = 0;
        loop {
            let slot = self.slots.clone().acquire_owned().await.map_err(|_| ChannelError::Dead)?;
            let _one_at_a_time = self.opening.lock().await;
            let before = self.open.load(Ordering::Acquire);
            match self.handle.channel_open_session().await {
                Ok(channel) => {
                    let (read, write) = channel.split();
                    self.open.fetch_add(1, Ordering::AcqRel);
                    return Ok(Session {
                        read,
                        end: ChannelCloser { write: Some((write, slot)), open: self.open.clone() },
                        password_check: self.password_check.clone(),
                    });
                }
                // The server allows fewer sessions than expected. From now on FMP uses only as many sessions as are open now.
                Err(Error::ChannelOpenFailure(_)) if self.open.load(Ordering::Acquire) > 0 => {
                    slot.forget();
                    asked = 0;
                }
                // All other sessions have ended since this attempt began, so another attempt may succeed.
                Err(Error::ChannelOpenFailure(_)) if before > 0 => asked = 0,
                Err(Error::ChannelOpenFailure(_)) if asked == MAX_PINGS => return Err(ChannelError::Full),
                // sshd frees a session only after it has handled all earlier messages. This takes one or two keep-alive requests.
                Err(Error::ChannelOpenFailure(_)) => {
                    self.handle.send_ping().await.map_err(|_| ChannelError::Dead)?;
                    asked += 1;
                }
                Err(_) => return Err(ChannelError::Dead),
            }
        }
    }

    /// Opens a stream from the server to `port` of `host`.
    pub(super) async fn tunnel(&self, host: &str, port: u16) -> Result<Box<dyn Stream>, ChannelError> {
        match self.handle.channel_open_direct_tcpip(host, port.into(), "127.0.0.1", 0).await {
            Ok(channel) => Ok(Box::new(channel.into_stream())),
            Err(Error::ChannelOpenFailure(ChannelOpenFailure::AdministrativelyProhibited)) => {
                Err(ChannelError::Refused("`AllowTcpForwarding` is off in its sshd_config"))
            }
            Err(Error::ChannelOpenFailure(_)) => Err(ChannelError::Refused("it can't connect there")),
            Err(_) => Err(ChannelError::Dead),
        }
    }
}

/// An open channel that can run one program.
pub(super) struct Session {
    read: ChannelReadHalf,
    end: ChannelCloser,
    password_check: Arc<Mutex<()>>,
}

/// Closes the channel of a session when dropped, and then allows another session to open.
struct ChannelCloser {
    write: Option<(ChannelWriteHalf<Msg>, OwnedSemaphorePermit)>,
    open: Arc<AtomicUsize>,
}

impl Drop for ChannelCloser {
    fn drop(&mut self) {
        let (taken, open) = (self.write.take(), self.open.clone());
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        runtime.spawn(async move {
            if let Some((write, _slot)) = taken {
                // If the connection was lost, its channels are already closed.
                let _ = write.close().await;
                open.fetch_sub(1, Ordering::AcqRel);
            }
        });
    }
}

/// The output of a program that has ended, and its exit status if the server has sent one.
#[derive(Debug, Default)]
struct ProgramOutput {
    collected: Collected,
    status: Option<i32>,
    refused: bool,
}

impl Session {
    /// Runs the program of `frame` until it has ended, and returns its output. If `sudo` asks for a password, `client` knows it
    /// or asks the person.
    pub(super) async fn run(
        self,
        endpoint: &Endpoint,
        frame: &Frame,
        stdin: Input,
        client: &SshClient,
    ) -> Result<Output, TransportError> {
        let lost = || TransportError::Lost { host: endpoint.host.clone() };
        let Self { mut read, end, password_check } = self;
        let Some((write, _)) = &end.write else { return Err(lost()) };
        write.exec(true, frame.line()).await.map_err(|_| lost())?;
        let mut ended = ProgramOutput::default();
        if frame.rights() == Rights::Sudo {
            become_root(&mut read, write, frame, &mut ended, (endpoint, client, &password_check)).await?;
        }
        {
            let collect = collect(&mut read, &mut ended);
            tokio::pin!(collect);
            tokio::select! {
                // A program may end before it has read all of its input.
                ended = &mut collect => ended?,
                fed = feed(write, stdin) => {
                    fed.map_err(|source| TransportError::Input { source: Arc::new(source) })?;
                    collect.await?;
                }
            }
        }
        finish(endpoint, frame, ended)
    }
}

/// Waits until `sudo` has started the program, and answers its questions for a password. FMP sends the program's input only after
/// that, because `sudo` reads the password from the same stream.
async fn become_root(
    read: &mut ChannelReadHalf,
    write: &ChannelWriteHalf<Msg>,
    frame: &Frame,
    ended: &mut ProgramOutput,
    (endpoint, client, password_check): (&Endpoint, &SshClient, &Arc<Mutex<()>>),
) -> Result<(), TransportError> {
    let Endpoint { user, host, .. } = endpoint;
    let refused = |said| TransportError::SudoRefused { user: user.clone(), host: host.clone(), said };
    let (mut sent, mut answered) = (Vec::new(), 0);
    let mut checking = None;
    while !frame.has_started(&ended.collected) {
        let waits_for = frame.unanswered(&ended.collected, answered).trim_end_matches([' ', '\t']).to_owned();
        let is_question = !waits_for.is_empty() && !waits_for.ends_with('\n');
        let limit = if is_question { QUESTION_LIMIT } else { SUDO_LIMIT };
        let Ok(message) = tokio::time::timeout(limit, read.wait()).await else {
            return Err(refused(match waits_for.trim() {
                "" => format!("it did not answer within {} s", limit.as_secs()),
                text => format!("it waits for an answer that FMP can't give: {text}"),
            }));
        };
        let Some(message) = message else { break };
        if !ended.add(message)? {
            break;
        }
        if frame.asks_for_password(&ended.collected, answered) {
            answered = ended.collected.stderr.len();
            if checking.is_none() {
                checking = Some(password_check.lock().await);
            }
            let password = client.password(PasswordFor::Sudo, user, host, &sent).await;
            let password = password.map_err(|why| refused(format!("it asks for a password, and {why}")))?;
            let mut line = Vec::with_capacity(password.expose().len() + 1);
            line.extend_from_slice(password.expose());
            line.push(b'\n');
            // If the connection was lost, the next message says so.
            let _ = write.data_bytes(line).await;
            sent.push(password);
        }
    }
    Ok(())
}

/// Sends the program's input and the end of the input. The task that reads the output reports a lost connection.
async fn feed(write: &ChannelWriteHalf<Msg>, stdin: Input) -> io::Result<()> {
    match stdin {
        Input::Empty => {}
        Input::Bytes(bytes) => {
            let _ = write.data_bytes(bytes).await;
        }
        Input::Secret(secret) => {
            let _ = write.data_bytes(secret.expose().to_vec()).await;
        }
        Input::Reader(mut reader) => {
            while let Some(chunk) = chunk(&mut reader).await? {
                if write.data_bytes(chunk).await.is_err() {
                    break;
                }
            }
        }
    }
    let _ = write.eof().await;
    Ok(())
}

/// Reads the next bytes of an input, or returns `None` at the end of the input.
async fn chunk(reader: &mut (dyn AsyncRead + Send + Unpin)) -> io::Result<Option<Vec<u8>>> {
    let mut bytes = Vec::with_capacity(CHUNK_BYTES);
    let n = reader.read_buf(&mut bytes).await?;
    Ok((n > 0).then_some(bytes))
}

/// Reads the program's output and exit status until the channel is closed.
async fn collect(read: &mut ChannelReadHalf, ended: &mut ProgramOutput) -> Result<(), TransportError> {
    while let Some(message) = read.wait().await {
        if !ended.add(message)? {
            break;
        }
    }
    Ok(())
}

impl ProgramOutput {
    /// Adds one message of the server. Returns whether more can follow.
    fn add(&mut self, message: ChannelMsg) -> Result<bool, TransportError> {
        match message {
            ChannelMsg::Data { data } => self.collected.out(&data)?,
            ChannelMsg::ExtendedData { data, ext: STDERR_STREAM } => self.collected.err(&data),
            ChannelMsg::ExitStatus { exit_status } => self.status = i32::try_from(exit_status).ok(),
            ChannelMsg::ExitSignal { signal_name, .. } => self.status = Some(128 + number(&signal_name)),
            ChannelMsg::Failure => self.refused = true,
            ChannelMsg::Close => return Ok(false),
            // `Eof` ends only one direction of the channel, and `Success` promises nothing. A server does not send the other
            // messages to a client.
            _ => {}
        }
        Ok(true)
    }
}

/// Returns the output of the program, or the error if the program was not started or the connection was lost.
fn finish(endpoint: &Endpoint, frame: &Frame, mut ended: ProgramOutput) -> Result<Output, TransportError> {
    let Endpoint { user, host, .. } = endpoint;
    let (user, host) = (user.clone(), host.clone());
    let reached = frame.open(&mut ended.collected);
    let Collected { stdout, stderr } = ended.collected;
    let said = || String::from_utf8_lossy(if stderr.is_empty() { &stdout } else { &stderr }).trim().to_owned();
    match (reached, ended.status) {
        (StartProgress::Program, Some(status)) => Ok(Output { status, stdout, stderr }),
        (StartProgress::Shell, Some(_)) if frame.rights() == Rights::Sudo => {
            Err(TransportError::SudoRefused { user, host, said: said() })
        }
        (StartProgress::Shell | StartProgress::Nothing, Some(_)) => {
            Err(TransportError::NoShell { user, host, said: said() })
        }
        (_, None) if ended.refused => Err(TransportError::NoShell { user, host, said: said() }),
        (_, None) => Err(TransportError::Lost { host }),
    }
}

/// Returns the number of a signal on Linux.
fn number(signal: &Sig) -> i32 {
    match signal {
        Sig::HUP => 1,
        Sig::INT => 2,
        Sig::QUIT => 3,
        Sig::ILL => 4,
        Sig::ABRT => 6,
        Sig::FPE => 8,
        Sig::KILL => 9,
        Sig::USR1 => 10,
        Sig::SEGV => 11,
        Sig::PIPE => 13,
        Sig::ALRM => 14,
        Sig::TERM => 15,
        // Other signals have no name in the protocol. The status 128 still shows that a signal has ended the program.
        Sig::Custom(_) => 0,
    }
}
