//! `serve`: gives files to other hosts, for the time of a run.
//!
//! The program starts a second process of itself in the background. This process continues after the first has answered, so it
//! occupies no SSH session: some servers allow only one or two. It exits when the SSH connection that started it closes, when its
//! folder is deleted, or when no host has asked for a file for some time.
//!
//! The process owns a folder. Other hosts can fetch only the files in this folder, which are named by their digests. Steps that
//! write files of the bundle add them (`share` in `fmp-providers/src/hosts/apply/scripts/receive.sh`).

use std::{
    env,
    fs::{self, DirBuilder, File},
    io::{self, BufRead as _, BufReader, Read, Seek as _, SeekFrom, Write as _},
    net::{SocketAddr, TcpListener, TcpStream},
    os::unix::{
        fs::{DirBuilderExt as _, symlink},
        process::{CommandExt as _, parent_id},
    },
    path::{Path, PathBuf},
    process::{self, Command, Stdio},
    sync::{
        Arc,
        mpsc::{self, Receiver, RecvTimeoutError, Sender},
    },
    thread,
    time::{Duration, Instant},
};

use fmp_core::{
    Digest, Secret,
    host_program::{Exit, Listening, Problem, ProblemKind, SHARED},
};
use rustls::{ServerConfig, ServerConnection, StreamOwned};

use super::{Identity, PART_BYTES, read_line, tls_problem};
use crate::{
    answer::{self, Answer as _},
    arguments::{Arguments, parse},
};

/// How often the process checks whether it is still needed.
const CHECK: Duration = Duration::from_millis(200);

/// How long the process waits for the port. An earlier process may be about to release it.
const BIND_LIMIT: Duration = Duration::from_secs(2);

/// The time limit for one part of a file. A host that takes longer is gone.
const PART_LIMIT: Duration = Duration::from_secs(30);

/// The largest number of open connections. FMP uses fewer, and other clients fail at the TLS handshake.
const CONNECTIONS: usize = 16;

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let address = arguments.needed("address")?;
    let address: SocketAddr = parse("address", &address)?;
    let folder = arguments.needed("folder")?;
    let limit = arguments.seconds(Some(600))?;
    let is_second = arguments.flag("stay")?;
    arguments.end()?;
    if !is_second {
        return start_again();
    }
    let mut text = Vec::new();
    io::stdin().read_to_end(&mut text).map_err(|error| Problem::new(ProblemKind::Input, error))?;
    let text = Secret::new(text);
    let tls = Identity::read(&text)?.server().map_err(tls_problem)?;
    remove_folders_of_others(Path::new(&folder));
    let listener = listen(address)?;
    let shared = Shared::create(Path::new(&folder), &text).map_err(Problem::file(&folder))?;
    let (report, uses) = mpsc::channel();
    let (tls, path) = (Arc::new(tls), shared.0.clone());
    // Find the SSH connection before answering. The parent process exits after the answer, and then sshd is no longer an ancestor
    // of this process.
    let connection = ssh_connection();
    let exit = answer::print(&Listening { listening: address })?;
    thread::spawn(move || accept(&listener, &tls, &path, &report));
    wait_until_unneeded(&shared, connection, &uses, limit);
    Ok(exit)
}

/// Starts this program in the background, with the same input. Returns when it listens.
fn start_again() -> Result<Exit, Problem> {
    let failed = |error| Problem::new(ProblemKind::Program, error);
    let mut program = Command::new(env::current_exe().map_err(failed)?);
    program.args(env::args_os().skip(1)).arg("--stay").process_group(0);
    let mut child =
        program.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().map_err(failed)?;
    let (input, output) = (child.stdin.take(), child.stdout.take());
    // A problem of the second process is in its answer.
    _ = input.map(|mut input| io::copy(&mut io::stdin().lock(), &mut input));
    let mut line = String::new();
    output.map(|output| BufReader::new(output).read_line(&mut line)).transpose().map_err(failed)?;
    if let Ok(listening) = serde_json::from_str::<Listening>(&line) {
        return answer::print(&listening);
    }
    let problem = serde_json::from_str(&line);
    Err(problem.unwrap_or_else(|_| Problem::new(ProblemKind::Program, "the second process ended without an answer")))
}

fn listen(address: SocketAddr) -> Result<TcpListener, Problem> {
    let begin = Instant::now();
    loop {
        match TcpListener::bind(address) {
            Err(error) if error.kind() == io::ErrorKind::AddrInUse && begin.elapsed() < BIND_LIMIT => {
                thread::park_timeout(CHECK);
            }
            bound => return bound.map_err(|error| Problem::new(ProblemKind::Busy, format!("{address}: {error}"))),
        }
    }
}

/// The folder with the files for other hosts. It is deleted when the process exits. Its name ends with the process id, so that
/// FMP can remove the folder of a killed process.
struct Shared(PathBuf);

impl Shared {
    /// Creates the folder. The lines `HEX PATH` after the certificate name files that the host already has.
    fn create(folder: &Path, text: &Secret) -> io::Result<Self> {
        let path = folder.join(format!("{SHARED}{}", process::id()));
        DirBuilder::new().mode(0o700).create(&path)?;
        let shared = Self(path);
        let present = text.expose().lines().map_while(Result::ok).filter_map(|line| {
            let (hex, path) = line.split_once(' ')?;
            Some((Digest::from_hex(hex).ok()?, fs::canonicalize(path).ok()?))
        });
        for (digest, path) in present {
            symlink(path, shared.0.join(digest.hex()))?;
        }
        Ok(shared)
    }
}

impl Drop for Shared {
    fn drop(&mut self) {
        // If this fails, a later run removes the folder.
        _ = fs::remove_dir_all(&self.0);
    }
}

/// Removes the folders of earlier processes, which then end.
fn remove_folders_of_others(folder: &Path) {
    let others = fs::read_dir(folder).into_iter().flatten().filter_map(Result::ok);
    let others = others.filter(|entry| entry.file_name().to_string_lossy().starts_with(SHARED));
    // If a folder can't be removed, its process keeps the port, and this command reports that the port is in use.
    others.for_each(|entry| _ = fs::remove_dir_all(entry.path()));
}

fn wait_until_unneeded(shared: &Shared, connection: Option<u32>, uses: &Receiver<()>, limit: Duration) {
    let mut last_use = Instant::now();
    while last_use.elapsed() < limit && shared.0.exists() && connection.is_none_or(is_ssh) {
        match uses.recv_timeout(CHECK) {
            Ok(()) => last_use = Instant::now(),
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return,
        }
    }
}

/// Returns the id of the process that serves the SSH connection over which this program was started.
fn ssh_connection() -> Option<u32> {
    let mut id = parent_id();
    while id > 1 {
        if is_ssh(id) {
            return Some(id);
        }
        id = stat(id)?.1;
    }
    None
}

/// Whether the process with this id is sshd. Newer releases call it `sshd-session`.
fn is_ssh(id: u32) -> bool {
    stat(id).is_some_and(|(name, _)| name.starts_with("sshd"))
}

/// Returns the name of a process and the id of its parent ([format](https://man7.org/linux/man-pages/man5/proc_pid_stat.5.html)).
fn stat(id: u32) -> Option<(String, u32)> {
    let text = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
    let (name, rest) = text.split_once('(')?.1.rsplit_once(") ")?;
    Some((name.to_owned(), rest.split(' ').nth(1)?.parse().ok()?))
}

fn accept(listener: &TcpListener, tls: &Arc<ServerConfig>, folder: &Path, used: &Sender<()>) {
    let open = Arc::new(());
    for stream in listener.incoming().filter_map(Result::ok) {
        if Arc::strong_count(&open) > CONNECTIONS {
            continue;
        }
        let (tls, folder, used, open) = (tls.clone(), folder.to_owned(), used.clone(), open.clone());
        thread::spawn(move || {
            // Errors are ignored: the client notices them, and tries again or asks another host.
            _ = give(stream, tls, &folder, &used);
            drop(open);
        });
    }
}

/// Sends one file.
fn give(stream: TcpStream, tls: Arc<ServerConfig>, folder: &Path, used: &Sender<()>) -> io::Result<()> {
    stream.set_read_timeout(Some(PART_LIMIT))?;
    stream.set_write_timeout(Some(PART_LIMIT))?;
    let connection = ServerConnection::new(tls).map_err(io::Error::other)?;
    let mut stream = BufReader::new(StreamOwned::new(connection, stream));
    let request = read_line(&mut stream)?;
    let mut stream = stream.into_inner();
    let request = request.split_once(' ').and_then(|(hex, offset)| {
        // A digest contains no slash, so the request can't name a file outside the folder.
        Some((File::open(folder.join(Digest::from_hex(hex).ok()?.hex())).ok()?, offset.parse().ok()?))
    });
    if let Some((mut file, offset)) = request {
        stream.write_all(format!("{}\n", file.metadata()?.len()).as_bytes())?;
        file.seek(SeekFrom::Start(offset))?;
        let mut part = vec![0; PART_BYTES];
        loop {
            let length = file.read(&mut part)?;
            if length == 0 {
                break;
            }
            stream.write_all(&part[..length])?;
            _ = used.send(());
        }
    } else {
        stream.write_all(b"-\n")?;
    }
    stream.conn.send_close_notify();
    stream.flush()
}
