//! Brings files of the bundle to hosts.
//!
//! FMP installs the program `fmp-host` before the first other file. With it a host gets files from other hosts, or unpacks zstd, the
//! smallest form in which the operator's computer sends them; [`Relay`] decides which. Hosts without the program get a form that their
//! own programs can unpack ([`Packing`]).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use fmp_bundle::Store;
use fmp_core::{
    Digest, NodeName,
    bundle::Lock,
    host_program::{self, BLAKE3_SINCE, Fetched, LENGTHS_SINCE, Problem, UNPACKS_SINCE},
    observed::Observed,
    paths,
};
use fmp_exec::{Applied, Failure, FailureKind};
use fmp_plan::action::Before;

use super::{
    Work, answer,
    progress::{Arrival, Counted, Counters, Delivered},
    relay::Relay,
    upload::{self, Program, check_local_file, unreadable_file},
};
use crate::{
    hosts::{Managed, Packing},
    transport::Input,
};

const RECEIVE: &str = include_str!("scripts/receive.sh");

/// How many times a file is fetched from other hosts before the operator's computer sends it instead.
const RELAYED_ATTEMPTS: usize = 3;

/// A file of the bundle that a step needs on its host.
#[derive(Clone, Copy)]
pub(super) struct Blob<'a> {
    /// The name of the program or image, for errors.
    pub(super) name: &'a str,
    pub(super) digest: Digest,
    pub(super) bytes: u64,
}

/// The state of a provider's transfers of files to hosts.
#[derive(Debug, Default)]
pub(in crate::hosts) struct Deliveries {
    relay: Relay,
    counters: Arc<Counters>,
    unpacker: Option<Unpacker>,
    unpacking: Mutex<BTreeMap<NodeName, Arc<tokio::sync::Mutex<UnpackerState>>>>,
    /// Files that a host could not unpack with `fmp-host`.
    not_unpacked: Mutex<BTreeSet<(NodeName, Digest)>>,
    /// Locked while a file is compressed, so that it is not compressed once for each host.
    compressing: tokio::sync::Mutex<()>,
    /// Locked while the BLAKE3 digest of a file is computed. Hosts that get files from each other don't wait for a compression.
    hashing: tokio::sync::Mutex<()>,
}

/// The program `fmp-host` of the bundle, if it is new enough to unpack files.
#[derive(Debug, Clone)]
struct Unpacker {
    digest: Digest,
    bytes: u64,
    path: String,
    /// Whether the program can check files by their BLAKE3 digests.
    knows_blake3: bool,
    /// Whether the program can refuse files of another length.
    knows_lengths: bool,
}

/// Whether a host has the program that unpacks files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
enum UnpackerState {
    /// It is not known whether the host has the program.
    #[default]
    Unknown,
    /// The host got the program before the plan's own step for it.
    Early,
    /// The host has the program.
    Present,
}

/// The form in which a file is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Form {
    /// A program of the host's operating system unpacks the file.
    Packed(Packing),
    /// `fmp-host` unpacks the file from zstd.
    Zstd,
}

impl Form {
    /// The arguments for the shell function `receive`.
    const fn way(self) -> &'static str {
        match self {
            Self::Packed(Packing::Plain) => "cat",
            Self::Packed(Packing::Gzip) => "gzip -dc",
            Self::Zstd => "unpack",
        }
    }
}

/// What a host reports about a file besides the result of its step.
#[derive(Debug, Default)]
pub(super) struct FileReport {
    /// The result of a transfer between hosts.
    pub(super) fetched: Option<Result<Fetched, Problem>>,
    /// Whether the host has just written the file.
    pub(super) is_written: bool,
    /// Whether the host gives the file to others now.
    pub(super) is_shared: bool,
}

impl FileReport {
    fn read(output: &str) -> Self {
        let fetched = output.lines().filter(|line| line.starts_with('{')).find_map(|line| {
            let fetched = serde_json::from_str(line).map(Ok);
            fetched.or_else(|_| serde_json::from_str(line).map(Err)).ok()
        });
        let has = |word| output.lines().any(|line| line == word);
        Self { fetched, is_written: has("fmp\tdone"), is_shared: has("shared") }
    }
}

impl Deliveries {
    /// Makes hosts unpack files with the program `fmp-host` of `lock`, if it can do this.
    pub(in crate::hosts) fn with_programs_of(lock: &Lock) -> Self {
        let entry = lock.entry(host_program::NAME);
        let entry = entry.and_then(|entry| Some((entry, entry.version.parse::<u32>().ok()?)));
        let unpacker = entry.filter(|(_, version)| *version >= UNPACKS_SINCE).map(|(entry, version)| Unpacker {
            digest: entry.digest,
            bytes: entry.size,
            path: paths::store_path(&entry.digest, host_program::NAME),
            knows_blake3: version >= BLAKE3_SINCE,
            knows_lengths: version >= LENGTHS_SINCE,
        });
        Self { unpacker, ..Self::default() }
    }

    /// Remembers which hosts already have which programs.
    pub(in crate::hosts) fn remember(&self, observed: &Observed) {
        if self.unpacker.is_some() {
            self.relay.remember(observed);
        }
    }

    /// Ends everything that was started on hosts for transfers.
    pub(in crate::hosts) async fn end(&self, hosts: &BTreeMap<NodeName, Managed>) {
        for node in self.relay.end(hosts).await {
            *self.state(&node).lock().await = UnpackerState::Unknown;
        }
    }

    /// Returns how much hosts have received so far.
    pub(in crate::hosts) fn delivered(&self) -> Delivered {
        self.counters.delivered()
    }

    fn state(&self, node: &NodeName) -> Arc<tokio::sync::Mutex<UnpackerState>> {
        locked(&self.unpacking).entry(node.clone()).or_default().clone()
    }

    /// Returns the program that receives files on the step's host, and installs it if necessary. `None` if the host can't have it.
    async fn unpacker(&self, work: Work<'_>, node: &NodeName) -> Option<&Unpacker> {
        let unpacker = self.unpacker.as_ref()?;
        let state = self.state(node);
        let mut state = state.lock().await;
        if *state == UnpackerState::Unknown {
            let (name, before) = (host_program::NAME, Before::Absent);
            let Unpacker { digest, bytes, path, .. } = unpacker;
            let program = Program { name, digest: *digest, path, bytes: *bytes, before };
            match upload::write_first(work, program).await {
                Ok(Applied::Done) => *state = UnpackerState::Early,
                Ok(Applied::AlreadyDone) => *state = UnpackerState::Present,
                // The step that needs the program will fail in the same way, or the plan replaces another file at this path.
                Ok(Applied::Stale(_)) | Err(_) => return None,
            }
            self.relay.serve(work.hosts, path, node).await;
        }
        Some(unpacker)
    }

    /// Carries out a step that uploads a program.
    pub(super) async fn upload(&self, work: Work<'_>, program: Program<'_>) -> Result<Applied, Failure> {
        if self.unpacker.as_ref().is_none_or(|unpacker| unpacker.path != program.path) {
            return upload::write(work, program).await;
        }
        let state = self.state(work.host()?.0);
        let mut state = state.lock().await;
        if *state == UnpackerState::Early {
            // This run has already made the change.
            *state = UnpackerState::Present;
            return Ok(Applied::Done);
        }
        upload::write_first(work, program).await
    }

    /// Returns the arguments with which `fmp-host` checks a file by its BLAKE3 digest. Without them it computes SHA-256.
    async fn check_words(&self, store: &Store, digest: Digest) -> String {
        if self.unpacker.as_ref().is_none_or(|unpacker| !unpacker.knows_blake3) {
            return String::new();
        }
        let _one_at_a_time = self.hashing.lock().await;
        let store = store.clone();
        // Reading a program takes up to a second and would block the runtime's thread.
        match tokio::task::spawn_blocking(move || store.blake3(digest)).await {
            Ok(Ok(Some(blake3))) => format!(" --blake3 {blake3}"),
            _ => String::new(),
        }
    }

    /// Whether the store has the file in the form for `fmp-host`. Makes this form if necessary.
    async fn compress(&self, store: &Store, digest: Digest) -> bool {
        let _one_at_a_time = self.compressing.lock().await;
        let store = store.clone();
        // Compressing a program takes seconds and would block the runtime's thread.
        let made = tokio::task::spawn_blocking(move || store.zstd(digest)).await;
        matches!(made, Ok(Ok(_)))
    }
}

/// Runs `script` on the step's host, where the shell function `receive` gets the content of `blob`. The last argument of the script says
/// how.
pub(super) async fn deliver(work: Work<'_>, blob: Blob<'_>, script: &str, args: &[&str]) -> Result<Applied, Failure> {
    let (deliveries, node, digest) = (work.deliveries, work.host()?.0, blob.digest);
    let other_form = Form::Packed(work.packing);
    let Some(unpacker) = deliveries.unpacker(work, node).await else {
        return send(work, blob, other_form, script, args).await.0;
    };
    for _ in 0..RELAYED_ATTEMPTS {
        let origin = deliveries.relay.origin(work.hosts, &unpacker.path, node, digest).await;
        let Some((way, identity)) = origin.command(work.hosts) else {
            let has_failed = locked(&deliveries.not_unpacked).contains(&(node.clone(), digest));
            let unpacks = !has_failed && deliveries.compress(work.store, digest).await;
            let form = if unpacks { Form::Zstd } else { other_form };
            let (answer, report) = send(work, blob, form, script, args).await;
            origin.note(work.hosts, &report);
            return answer;
        };
        let length = if unpacker.knows_lengths { format!(" --bytes {}", blob.bytes) } else { String::new() };
        let way = way + &length + &deliveries.check_words(work.store, digest).await;
        let (answer, report) = run(work, &way, identity.into(), script, args).await;
        origin.note(work.hosts, &report);
        if is_torn(&answer) {
            continue;
        }
        let arrival = Arrival::new(&deliveries.counters, blob.bytes);
        arrival.end(has_arrived(&answer));
        if has_arrived(&answer) && matches!(report.fetched, Some(Ok(_))) {
            deliveries.counters.add_relayed(blob.bytes);
        }
        return answer;
    }
    send(work, blob, other_form, script, args).await.0
}

/// Sends a file from this computer to the step's host, and runs `script` there.
pub(super) async fn send(
    work: Work<'_>,
    blob: Blob<'_>,
    form: Form,
    script: &str,
    args: &[&str],
) -> (Result<Applied, Failure>, FileReport) {
    let arrival = Arrival::new(&work.deliveries.counters, blob.bytes);
    let content = match content(work.store, form, blob.digest, arrival.clone()).await {
        Ok(content) => content,
        Err(failure) => return (Err(failure), FileReport::default()),
    };
    let check =
        if form == Form::Zstd { work.deliveries.check_words(work.store, blob.digest).await } else { String::new() };
    let (answer, report) = run(work, &format!("{}{check}", form.way()), content, script, args).await;
    if form == Form::Zstd
        && is_torn(&answer)
        && let Ok((node, _)) = work.host()
    {
        // The next attempt uses neither `fmp-host` nor the compressed copy and its digest, because any of them may be damaged.
        locked(&work.deliveries.not_unpacked).insert((node.clone(), blob.digest));
        work.store.forget_derived(blob.digest);
    }
    arrival.end(has_arrived(&answer));
    (check_local_file(work.store, blob.name, blob.digest, answer).await, report)
}

async fn run(
    work: Work<'_>,
    way: &str,
    input: Input,
    script: &str,
    args: &[&str],
) -> (Result<Applied, Failure>, FileReport) {
    let script = work.with_host_program(&[RECEIVE, script].join("\n"));
    let answer = async {
        let host = work.host()?;
        let output = work.call(host, &script, &[args, &[way]].concat(), input).await?;
        Ok((answer::read(host.0, work.name, &output), FileReport::read(&output.text())))
    };
    answer.await.unwrap_or_else(|failure| (Err(failure), FileReport::default()))
}

fn is_torn(answer: &Result<Applied, Failure>) -> bool {
    matches!(answer, Err(Failure { kind: FailureKind::Torn(_), .. }))
}

const fn has_arrived(answer: &Result<Applied, Failure>) -> bool {
    matches!(answer, Ok(Applied::Done | Applied::AlreadyDone))
}

/// Opens the file with this digest in the bundle's store, in the form in which it is sent.
async fn content(store: &Store, form: Form, digest: Digest, arrival: Arc<Arrival>) -> Result<Input, Failure> {
    let unreadable = |error| unreadable_file(digest, error);
    let path = match form {
        Form::Packed(Packing::Plain) => store.path(digest),
        Form::Packed(Packing::Gzip) => store.compressed(digest).map_err(unreadable)?.path,
        Form::Zstd => store.zstd(digest).map_err(unreadable)?,
    };
    let file = Counted::open(&path, arrival).await.map_err(|error| unreadable_file(digest, error))?;
    Ok(Input::Reader(Box::new(file)))
}

pub(super) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
