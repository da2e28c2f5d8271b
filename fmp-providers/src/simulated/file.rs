//! Reads, changes and writes the file of a simulated world, under a lock of its own.

use std::{
    fmt, fs, io,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use fmp_core::spec::Spec;
use fmp_sim::{World, world::Setup};
use tokio::sync::oneshot;

/// Why the file of a simulated world can't be used.
#[derive(Debug, thiserror::Error)]
pub enum SimError {
    /// The file can't be read, written, locked or removed.
    #[error("the simulated world at {path} can't be {doing}: {source}")]
    Io {
        /// The path of the file.
        path: PathBuf,
        /// The operation that has failed: `read`, `written`, `locked` or `removed`.
        doing: &'static str,
        /// The error of the system.
        source: io::Error,
    },
    /// The file contains no simulated world, or the world of another version of FMP.
    #[error(
        "{path} is not a simulated world that this version of fmp can read: {source}; remove the file to begin with a new world"
    )]
    Content {
        /// The path of the file.
        path: PathBuf,
        /// The first error in the file.
        source: serde_json::Error,
    },
    /// The simulator has panicked, which is a bug in FMP.
    #[error("the simulator crashed; this is a bug in FMP, please report it: {0}")]
    Panicked(String),
}

impl SimError {
    /// Returns a copy of the error for another caller. An error of the system can't be cloned, so the copy has only its text.
    fn copy_with_text(&self) -> Self {
        match self {
            Self::Io { path, doing, source } => {
                let source = io::Error::new(source.kind(), source.to_string());
                Self::Io { path: path.clone(), doing, source }
            }
            Self::Content { path, source } => {
                Self::Content { path: path.clone(), source: serde::de::Error::custom(source) }
            }
            Self::Panicked(why) => Self::Panicked(why.clone()),
        }
    }
}

/// A change that waits for its turn. The function receives the world, or the reason why the world can't be read.
type Change = Box<dyn FnOnce(Result<&mut World, &SimError>) -> SendResult + Send>;

/// Sends the result of a change to the change's caller. The function receives the error if the world could not be written.
type SendResult = Box<dyn FnOnce(Option<&SimError>) + Send>;

/// Makes the changes to a simulated world. Keeps a copy of the world in memory.
///
/// In a large cluster hundreds of steps end at the same time, and the world is megabytes of JSON. So all changes that wait at the
/// same time are written together. The file is read again only after another process has written it.
#[derive(Default)]
pub(super) struct WorldFile {
    waiting: Mutex<Vec<Change>>,
    copy: Mutex<Option<Loaded>>,
}

/// A world in memory, with the version of the file that has the same world.
struct Loaded {
    version: Option<Version>,
    world: World,
}

impl fmt::Debug for WorldFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WorldFile").finish_non_exhaustive()
    }
}

/// Identifies one version of the world's file. FMP writes each version to a new file and then renames this file, so each version
/// has its own inode.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Version {
    inode: u64,
    changed: (i64, i64),
    bytes: u64,
}

/// Makes `change` in the world, writes the world to its file, and returns the result of `change`.
pub(super) async fn change<T: Send + 'static>(
    keeper: Arc<WorldFile>,
    path: PathBuf,
    spec: Arc<Spec>,
    change: impl FnOnce(&mut World) -> T + Send + 'static,
) -> Result<T, SimError> {
    let (tell, told) = oneshot::channel();
    let change: Change = Box::new(|world| {
        let made = world.map(change).map_err(SimError::copy_with_text);
        Box::new(|unwritten| {
            let answer = made.and_then(|made| unwritten.map_or(Ok(made), |why| Err(why.copy_with_text())));
            // Sending fails only if the caller no longer waits for the answer.
            _ = tell.send(answer);
        })
    });
    keeper.waiting().push(change);
    let turn = tokio::task::spawn_blocking(move || keeper.change_all(&path, &spec));
    // Another caller often makes this change together with its own. So the answer may arrive long before this caller's task runs.
    if let Ok(answer) = told.await {
        return answer;
    }
    let why = turn.await.err().map_or_else(|| "a change was lost".to_owned(), |error| error.to_string());
    Err(SimError::Panicked(why))
}

/// Returns the result of `look`, which reads the world without changing it.
pub(super) async fn read_world<T: Send + 'static>(
    keeper: Arc<WorldFile>,
    path: PathBuf,
    spec: Arc<Spec>,
    look: impl FnOnce(&World) -> T + Send + 'static,
) -> Result<T, SimError> {
    run_blocking(move || {
        let mut copy = keeper.copy();
        let loaded = current_world(copy.take(), &path, &spec)?;
        Ok(look(&copy.insert(loaded).world))
    })
    .await?
}

impl WorldFile {
    fn waiting(&self) -> MutexGuard<'_, Vec<Change>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn copy(&self) -> MutexGuard<'_, Option<Loaded>> {
        self.copy.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes all waiting changes and writes them together. If another thread has already made these changes, does nothing.
    fn change_all(&self, path: &Path, spec: &Spec) {
        // Take the world out of `copy` first. If a change panics, the half-changed world is dropped.
        let mut copy = self.copy();
        let changes = std::mem::take(&mut *self.waiting());
        if changes.is_empty() {
            return;
        }
        let (answers, written) = match lock(path).and_then(|lock| Ok((lock, current_world(copy.take(), path, spec)?))) {
            Ok((_lock, Loaded { mut world, .. })) => {
                let make = |change: Change| {
                    let answer = change(Ok(&mut world));
                    world.settle();
                    answer
                };
                let answers: Vec<SendResult> = changes.into_iter().map(make).collect();
                let written = write(path, &world);
                *copy = written.is_ok().then(|| Loaded { version: version(path), world });
                (answers, written)
            }
            Err(error) => (changes.into_iter().map(|change| change(Err(&error))).collect(), Err(error)),
        };
        drop(copy);
        answers.into_iter().for_each(|answer| answer(written.as_ref().err()));
    }
}

/// Returns `copy` if the file has not changed since the copy was made. Otherwise reads the file.
fn current_world(copy: Option<Loaded>, path: &Path, spec: &Spec) -> Result<Loaded, SimError> {
    let version = version(path);
    match copy.filter(|copy| version.is_some() && copy.version == version) {
        Some(copy) => Ok(copy),
        None => Ok(Loaded { version, world: read(path, spec)? }),
    }
}

fn version(path: &Path) -> Option<Version> {
    let file = fs::metadata(path).ok()?;
    Some(Version { inode: file.ino(), changed: (file.ctime(), file.ctime_nsec()), bytes: file.len() })
}

/// Removes the file of the world and its lock file.
pub(super) async fn forget(path: PathBuf) -> Result<(), SimError> {
    run_blocking(move || {
        for path in [lock_path(&path), path] {
            match fs::remove_file(&path) {
                Err(source) if source.kind() != io::ErrorKind::NotFound => {
                    return Err(SimError::Io { path, doing: "removed", source });
                }
                Ok(()) | Err(_) => {}
            }
        }
        Ok(())
    })
    .await?
}

async fn run_blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T, SimError> {
    tokio::task::spawn_blocking(work).await.map_err(|error| SimError::Panicked(error.to_string()))
}

/// Locks the world until the returned file is dropped. If the process is killed, the system releases the lock.
fn lock(path: &Path) -> Result<fs::File, SimError> {
    let at = lock_path(path);
    let open = fs::OpenOptions::new().create(true).truncate(false).write(true).open(&at);
    open.and_then(|file| file.lock().map(|()| file)).map_err(|source| SimError::Io {
        path: at,
        doing: "locked",
        source,
    })
}

fn lock_path(path: &Path) -> PathBuf {
    path.with_extension("lock")
}

/// Reads the world from its file. If the file does not exist, creates a new world. Nodes that were added to `cluster.toml` after
/// the last change get their machines here.
fn read(path: &Path, spec: &Spec) -> Result<World, SimError> {
    let text = match fs::read(path) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(World::of(spec)),
        Err(source) => return Err(SimError::Io { path: path.to_owned(), doing: "read", source }),
    };
    let mut world = World::from_json(&text).map_err(|source| SimError::Content { path: path.to_owned(), source })?;
    world.follow_machines(spec);
    world.make_room(&Setup::of(spec));
    world.settle();
    Ok(world)
}

fn write(path: &Path, world: &World) -> Result<(), SimError> {
    let io = |source| SimError::Io { path: path.to_owned(), doing: "written", source };
    let text = world.to_json().map_err(|source| SimError::Content { path: path.to_owned(), source })?;
    let new = path.with_extension("json.new");
    fs::write(&new, text).map_err(io)?;
    fs::rename(&new, path).map_err(io)
}
