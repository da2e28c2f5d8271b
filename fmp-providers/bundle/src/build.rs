//! Builds all releases of a manifest and puts their files into the store.
//!
//! This module decides the order of the work and compares the result with an earlier lock. It does not know how each kind of
//! source makes its files. Read [`build`] first.

use std::{
    collections::{BTreeMap, VecDeque},
    fmt,
    sync::{Mutex, PoisonError, mpsc},
    thread,
    time::{Duration, Instant},
};

use fmp_core::bundle::{ArtifactName, Entry, Kind, Lock, SourceKind};

use crate::{
    cache,
    download::{Downloads, Transfer},
    manifest::{Manifest, Release, Source},
    source::{self, BuildContext, MadeArtifact, SourceError},
    store::Store,
    tool::Tools,
};

/// How many releases are built at the same time. A Go build uses all processors while it compiles, and only one while it links,
/// so two builds complement each other. More builds would only need more memory: linking Kubernetes' programs takes 2 GB.
const PARALLEL_BUILDS: usize = 2;

/// An event in the build of one release.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Progress {
    /// The name of the release in `bundle.toml`.
    pub release: ArtifactName,
    /// The source from which the release is made.
    pub source: SourceKind,
    /// The stage that the release has reached.
    pub stage: Stage,
}

/// The stages of building one release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// The release is being downloaded or built.
    Started,
    /// The store has the release's files from an earlier build.
    Cached,
    /// The release was downloaded or built, and its files are in the store. The value is the time that this has taken.
    Done(Duration),
    /// The release could not be downloaded or built. [`build`] returns the error after the other started releases have ended. Only a
    /// program of FMP itself is left out instead.
    Failed,
}

/// Why a build failed.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum BuildError {
    /// A release could not be downloaded or built. Finished releases stay in the store.
    #[error("release `{release}` ({}) could not be made from the source `{kind}`", list(artifacts))]
    Release {
        /// The name of the release.
        release: ArtifactName,
        /// The names of the release's artifacts.
        artifacts: Box<[ArtifactName]>,
        /// The source that was chosen for the release.
        kind: SourceKind,
        /// Why the source has failed.
        #[source]
        #[diagnostic_source]
        source: SourceError,
    },
    /// Artifacts differ from `bundle.lock`.
    #[error("{} of the bundle differ from bundle.lock:\n{}", count(changes), lines(changes))]
    #[diagnostic(help(
        "if you changed bundle.toml, the source or the Go toolchain, run `fmp bundle build --update` to accept this; if not, \
         the files of the project were replaced, and you should not install them before you know why"
    ))]
    Changed {
        /// The artifacts that differ from the lock.
        changes: Vec<Change>,
    },
}

/// An artifact whose file no longer has the digest that `bundle.lock` names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Change {
    /// The artifact's entry in the lock.
    pub locked: Entry,
    /// The artifact's entry after this build.
    pub built: Entry,
}

/// A release with the source that was chosen for it.
type Job<'a> = (&'a Release, &'a Source);

/// A message from a worker thread to the thread that called [`build`].
enum Message {
    Progress(Progress),
    Made(Lock),
    Failed(ArtifactName, BuildError),
}

/// Downloads or builds every release of `manifest`, puts the files into `store`, and returns the new lock.
///
/// With an earlier lock in `locked`, each file must have the same content as in this lock, except programs of FMP itself. Without
/// an earlier lock, the new content is trusted. Releases that the manifest leaves out stay in the lock as long as the store has
/// their files. If no input has changed since the last build, this function only checks the files in the store. The function
/// blocks, and calls `progress` on the calling thread.
///
/// # Errors
/// [`BuildError::Release`] if a release could not be made; if several failed, the first by name. [`BuildError::Changed`] if
/// artifacts differ from the lock; it lists all of them.
pub fn build(
    store: &Store,
    tools: &Tools,
    manifest: &Manifest,
    locked: Option<&Lock>,
    progress: &dyn Fn(Progress),
) -> Result<Lock, BuildError> {
    build_with(store, tools, manifest, locked, progress, &|_| {})
}

/// Builds a manifest like [`build`], and also reports the progress of downloads. `transfers` is called from several threads.
///
/// # Errors
/// The same errors as [`build`].
pub fn build_with(
    store: &Store,
    tools: &Tools,
    manifest: &Manifest,
    locked: Option<&Lock>,
    progress: &dyn Fn(Progress),
    transfers: &(dyn Fn(Transfer) + Sync),
) -> Result<Lock, BuildError> {
    build_verbosely(store, tools, manifest, locked, progress, transfers, &|_| {})
}

/// Builds a manifest like [`build_with`]. While a compiler works, `compiling` gets a line about its progress twice a minute.
///
/// # Errors
/// The same errors as [`build`].
pub fn build_verbosely(
    store: &Store,
    tools: &Tools,
    manifest: &Manifest,
    locked: Option<&Lock>,
    progress: &dyn Fn(Progress),
    transfers: &(dyn Fn(Transfer) + Sync),
    compiling: &(dyn Fn(String) + Sync),
) -> Result<Lock, BuildError> {
    let downloads = &Downloads::new(transfers);
    let jobs = manifest.releases.iter().map(|release| (release, manifest.chosen(release)));
    let (kept, jobs): (Vec<_>, Vec<_>) = jobs.partition(|job| locked.is_some_and(|locked| keeps(store, locked, job)));
    let (images, others): (VecDeque<_>, VecDeque<_>) =
        jobs.into_iter().partition(|(_, source)| matches!(source, Source::Compose(_)));
    let mut lock = Lock::default();
    for jobs in [others, images] {
        let context = BuildContext { tools, store, folder: &manifest.folder, made: &lock, downloads, compiling };
        let made = all(context, jobs, progress)?;
        lock.merge(made);
    }
    let kept = kept.iter().filter_map(|(release, _)| locked?.entry(release.name.as_str()));
    kept.for_each(|entry| drop(lock.insert(entry.clone())));
    let mut changes = locked.map(|locked| changes(locked, &lock)).unwrap_or_default();
    changes.retain(|change| !manifest.is_own(change.built.name.as_str()));
    if !changes.is_empty() {
        return Err(BuildError::Changed { changes });
    }
    let is_left_out = |entry: &&Entry| {
        manifest.left_out.contains(&entry.name) || manifest.packages_left_out && matches!(entry.kind, Kind::Package(_))
    };
    let left_out = locked.into_iter().flat_map(Lock::entries).filter(is_left_out);
    left_out.filter(|entry| store.path(entry.digest).exists()).for_each(|entry| drop(lock.insert(entry.clone())));
    Ok(lock)
}

/// Whether a program of FMP itself keeps its entry in an earlier lock. It does as long as the store has its file. A newer FMP
/// works with an older program on hosts, so upgrading FMP changes neither the lock nor the cluster. If the file is missing, this
/// FMP's program replaces it.
fn keeps(store: &Store, locked: &Lock, (release, source): &Job<'_>) -> bool {
    let entry = locked.entry(release.name.as_str()).filter(|_| matches!(source, Source::Own));
    entry.is_some_and(|entry| store.verify(&[entry.clone()].into_iter().collect()).is_empty())
}

/// Builds independent releases in parallel. After a failure no further release starts.
fn all(context: BuildContext<'_>, jobs: VecDeque<Job<'_>>, progress: &dyn Fn(Progress)) -> Result<Lock, BuildError> {
    let queue = Mutex::new(jobs);
    let (send, messages) = mpsc::channel();
    let mut made = Lock::default();
    let mut failures = BTreeMap::new();
    thread::scope(|scope| {
        for _ in 0..PARALLEL_BUILDS {
            let (queue, send) = (&queue, send.clone());
            scope.spawn(move || build_from_queue(context, queue, &send));
        }
        drop(send);
        for message in messages {
            match message {
                Message::Progress(event) => progress(event),
                Message::Made(entries) => made.merge(entries),
                Message::Failed(release, error) => drop(failures.insert(release, error)),
            }
        }
    });
    failures.into_values().next().map_or(Ok(made), Err)
}

/// The function of a worker thread: builds releases until the queue is empty.
fn build_from_queue(context: BuildContext<'_>, queue: &Mutex<VecDeque<Job<'_>>>, send: &mpsc::Sender<Message>) {
    let queue = || queue.lock().unwrap_or_else(PoisonError::into_inner);
    // The receiver lives longer than the workers, so no message is lost.
    let send = |message| drop(send.send(message));
    loop {
        let Some((release, source)) = queue().pop_front() else { return };
        let (name, kind) = (&release.name, source.kind());
        let tell = |stage| send(Message::Progress(Progress { release: name.clone(), source: kind, stage }));
        match make_or_recall(context, release, source, &tell) {
            Ok(made) => send(Message::Made(made)),
            // Clusters work without this program, and not every computer can build it.
            Err(error) if matches!(source, Source::Own) => {
                tracing::warn!(%error, "{name} is left out");
                tell(Stage::Failed);
            }
            Err(source) => {
                queue().clear();
                tell(Stage::Failed);
                let (release, artifacts) = (name.clone(), release.artifacts.clone().into());
                send(Message::Failed(name.clone(), BuildError::Release { release, artifacts, kind, source }));
            }
        }
    }
}

/// Returns the lock's entries of one release. Takes the release from the cache, or makes it and stores its files.
fn make_or_recall(
    context: BuildContext<'_>,
    release: &Release,
    source: &Source,
    tell: &dyn Fn(Stage),
) -> Result<Lock, SourceError> {
    let key = cache::key(context, release, source)?;
    if !matches!(source, Source::Own)
        && let Some(made) = cache::recall(context.store, key)
    {
        compress_for_hosts(context.store, &made);
        tell(Stage::Cached);
        return Ok(made);
    }
    tell(Stage::Started);
    let begin = Instant::now();
    let scratch = context.store.scratch()?;
    let mut made = Lock::default();
    for MadeArtifact { name, version, kind, path } in source::make(context, release, source, scratch.path())? {
        let stored = context.store.put_file(&path)?;
        let manifest = match kind {
            Kind::Image(_) => source::manifest(&path)?,
            Kind::Binary | Kind::Package(_) => None,
        };
        let (digest, size, source) = (stored.digest, stored.size, source.kind());
        made.insert(Entry { name, version, digest, size, kind, source, manifest });
    }
    compress_for_hosts(context.store, &made);
    cache::remember(context.store, key, &made)?;
    tell(Stage::Done(begin.elapsed()));
    Ok(made)
}

/// Makes the copies that FMP sends to hosts, unless the store has them. Packages are already compressed. Without this function, the
/// first `fmp apply` would make the copies while people wait for their cluster. It works without them, so a failure does not count.
fn compress_for_hosts(store: &Store, made: &Lock) {
    for entry in made.entries().filter(|entry| !matches!(entry.kind, Kind::Package(_))) {
        if let Err(error) = store.zstd(entry.digest) {
            tracing::warn!(%error, "the store has no compressed copy of {}", entry.name);
        }
    }
}

impl fmt::Display for Progress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { release, source, stage } = self;
        match stage {
            Stage::Started => write!(f, "{release}: started, from the source `{source}`"),
            Stage::Cached => write!(f, "{release}: already in the store"),
            Stage::Done(time) => write!(f, "{release}: done in {:.1} s", time.as_secs_f64()),
            Stage::Failed => write!(f, "{release}: failed"),
        }
    }
}

fn changes(locked: &Lock, built: &Lock) -> Vec<Change> {
    let change = |built: &Entry| {
        let locked = locked.entry(built.name.as_str()).filter(|locked| locked.digest != built.digest)?;
        Some(Change { locked: locked.clone(), built: built.clone() })
    };
    built.entries().filter_map(change).collect()
}

fn list(names: &[ArtifactName]) -> String {
    names.iter().map(ArtifactName::as_str).collect::<Vec<_>>().join(", ")
}

fn count(changes: &[Change]) -> String {
    format!("{} artifact{}", changes.len(), if changes.len() == 1 { "" } else { "s" })
}

fn lines(changes: &[Change]) -> String {
    let text = |Entry { version, source, digest, .. }: &Entry| format!("{version} from {source}, {digest}");
    let line = |Change { locked, built }: &Change| {
        format!("  {}: bundle.lock has {}; now it is {}", built.name, text(locked), text(built))
    };
    changes.iter().map(line).collect::<Vec<_>>().join("\n")
}
