//! `fetch`: takes a file from another host that runs `serve`.

use std::{
    collections::BTreeSet,
    io::{self, BufReader, Read},
    net::{SocketAddr, TcpStream},
    sync::Arc,
    time::{Duration, Instant},
};

use fmp_core::{
    Digest, Secret,
    host_program::{Exit, Fetched, Problem, ProblemKind},
};
use rustls::{ClientConfig, ClientConnection, StreamOwned};

use super::{Identity, PART_BYTES, read_line, server_name, tls_problem};
use crate::{
    answer::{self, Answer as _},
    arguments::{Arguments, parse},
    draft::{Draft, Target},
};

/// The time limit for a connection. Hosts of a cluster are near each other; a firewall that drops packets never answers.
const CONNECT_LIMIT: Duration = Duration::from_secs(3);

/// The time limit for one part of a file. A host that takes longer is gone.
const PART_LIMIT: Duration = Duration::from_secs(15);

/// After this time a transfer has to be faster than [`SLOWEST`].
const TRIAL: Duration = Duration::from_secs(20);

/// The speed below which another source is tried, in bytes a second. An upload from the operator's computer is rarely slower than
/// this.
const SLOWEST: u64 = 256 << 10;

/// How many times a transfer may be interrupted. With more interruptions it makes too little progress.
const INTERRUPTIONS: usize = 10;

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let target = Target::read(&mut arguments)?;
    let sources = arguments.many("from");
    let bytes = arguments.optional("bytes")?.map(|word| parse("bytes", &word)).transpose()?;
    let sources: Vec<SocketAddr> = sources.iter().map(|word| parse("from", word)).collect::<Result<_, _>>()?;
    arguments.end()?;
    let mut text = Vec::new();
    io::stdin().read_to_end(&mut text).map_err(|error| Problem::new(ProblemKind::Input, error))?;
    let tls = Identity::read(&Secret::new(text))?.client().map_err(tls_problem)?;
    let mut draft = Draft::new(&target)?;
    let failed = fill(&mut draft, Wanted { digest: target.digest(), bytes }, sources, &Arc::new(tls))?;
    answer::print(&Fetched { bytes: draft.finish()?, failed })
}

/// The file to fetch from other hosts.
#[derive(Clone, Copy)]
struct Wanted {
    digest: Digest,
    /// The length of the file, if FMP has named it. A host with another length is not asked for the content, which could be endless.
    bytes: Option<u64>,
}

/// Fills the draft from the first source that has an undamaged copy of the file. An interrupted transfer is resumed, possibly
/// from another source. Returns the sources that failed.
fn fill(
    draft: &mut Draft<'_>,
    wanted: Wanted,
    mut sources: Vec<SocketAddr>,
    tls: &Arc<ClientConfig>,
) -> Result<BTreeSet<SocketAddr>, Problem> {
    let mut failed = BTreeSet::new();
    // The sources of the bytes in the draft.
    let mut givers: Vec<SocketAddr> = Vec::new();
    let (mut interruptions, mut last) = (0, String::new());
    while let Some(&source) = sources.first() {
        let had = draft.bytes();
        let end = receive(draft, wanted, source, tls)?;
        if draft.bytes() > had && !givers.contains(&source) {
            givers.push(source);
        }
        let bad = match end {
            Ok(()) if draft.is_whole() => return Ok(failed),
            Ok(()) => {
                last = format!("the file from {source} does not have the expected digest");
                draft.restart()?;
                // If several sources sent parts, it is unknown which part is damaged. The first source is dropped, and the next
                // attempt shows whether it was the cause.
                let bad = givers.first().copied().unwrap_or(source);
                givers.clear();
                bad
            }
            Err(error) => {
                last = format!("{source}: {error}");
                interruptions += 1;
                let is_slow = error.kind() == io::ErrorKind::TimedOut;
                if draft.bytes() > had && !is_slow && interruptions < INTERRUPTIONS {
                    sources.rotate_left(1);
                    continue;
                }
                source
            }
        };
        failed.insert(bad);
        sources.retain(|source| *source != bad);
    }
    Err(Problem::new(ProblemKind::Unavailable, format!("no host gives the file; {last}")))
}

/// Adds the missing part of the file to the draft. The outer error is a local failure. The inner error is a failure of the
/// connection or of the source.
fn receive(
    draft: &mut Draft<'_>,
    wanted: Wanted,
    source: SocketAddr,
    tls: &Arc<ClientConfig>,
) -> Result<io::Result<()>, Problem> {
    let (length, mut stream) = match ask(draft.bytes(), wanted.digest, source, tls) {
        Ok(answer) => answer,
        Err(error) => return Ok(Err(error)),
    };
    if let Some(bytes) = wanted.bytes.filter(|bytes| *bytes != length) {
        return Ok(Err(io::Error::other(format!("its file has {length} bytes instead of {bytes}"))));
    }
    let mut part = vec![0; PART_BYTES];
    let (begin, had) = (Instant::now(), draft.bytes());
    while draft.bytes() < length {
        let time = begin.elapsed();
        if time > TRIAL && draft.bytes() - had < SLOWEST * time.as_secs() {
            return Ok(Err(io::ErrorKind::TimedOut.into()));
        }
        match stream.read(&mut part) {
            Ok(0) => return Ok(Err(io::ErrorKind::UnexpectedEof.into())),
            Ok(bytes) => draft.write(&part[..bytes])?,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Ok(Err(error)),
        }
    }
    Ok(Ok(()))
}

/// Asks for the file from `offset` on. Returns its length and the stream with its content.
fn ask(
    offset: u64,
    digest: Digest,
    source: SocketAddr,
    tls: &Arc<ClientConfig>,
) -> io::Result<(u64, impl Read + use<>)> {
    use io::Write as _;
    let stream = TcpStream::connect_timeout(&source, CONNECT_LIMIT)?;
    stream.set_read_timeout(Some(PART_LIMIT))?;
    stream.set_write_timeout(Some(PART_LIMIT))?;
    let connection = ClientConnection::new(tls.clone(), server_name()).map_err(io::Error::other)?;
    let mut stream = StreamOwned::new(connection, stream);
    stream.write_all(format!("{} {offset}\n", digest.hex()).as_bytes())?;
    let mut stream = BufReader::with_capacity(PART_BYTES, stream);
    let length = read_line(&mut stream)?.parse().map_err(|_| io::Error::other("it does not have the file"))?;
    Ok((length, stream))
}
