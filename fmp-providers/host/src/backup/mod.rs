//! `backup`: makes an encrypted backup of the cluster, stores it in a bucket, and deletes the oldest ones.
//!
//! Files that are not encrypted yet are in a folder that only root can read, and that is removed at the end. `snapshot` asks etcd,
//! `archive` writes the encrypted archive, and `retention` decides what is deleted. How a run ended is noted in a file, which
//! `fmp doctor` and `fmp backup` read.

mod archive;
mod generation;
mod note;
mod retention;
mod snapshot;
mod storage;

use std::{
    fs::{self, DirBuilder, File, TryLockError},
    io,
    os::unix::fs::DirBuilderExt as _,
    path::{Path, PathBuf},
    process::Command,
    time::{SystemTime, UNIX_EPOCH},
};

use fmp_core::{
    backup::SNAPSHOT,
    host_program::{
        Exit, Problem, ProblemKind,
        backup::{BackupNote, BackupSettings, MadeBackup},
    },
};

use self::{archive::Content, generation::Generation};
use crate::{
    answer::{self, Answer as _},
    arguments::Arguments,
};

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let (path, only_stores) = (arguments.needed("settings")?, arguments.flag("store")?);
    arguments.end()?;
    let text = fs::read_to_string(&path).map_err(Problem::file(&path))?;
    let settings: BackupSettings =
        serde_json::from_str(&text).map_err(|error| Problem::new(ProblemKind::Input, format!("{path}: {error}")))?;
    if only_stores {
        storage::store_newest(&settings)?;
        return Ok(Exit::Done);
    }
    let lock_path = format!("{}.lock", settings.note);
    let lock = File::create(&lock_path).map_err(Problem::file(&lock_path))?;
    lock.try_lock().map_err(|error| match error {
        TryLockError::WouldBlock => Problem::new(ProblemKind::Busy, "another backup is being made"),
        TryLockError::Error(error) => Problem::file(&lock_path)(error),
    })?;
    let began = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
    note::change(&settings.note, |note| {
        let stored = note.stored.take().filter(|_| settings.storage.is_some());
        *note = BackupNote { began, made: None, problem: None, stored };
    })?;
    let result = make(&settings, began);
    // The backup counts as made even if older ones can't be deleted. `fmp doctor` reports that failure.
    let problem = match &result {
        Ok(made) => retention::delete_oldest(&settings, Path::new(&made.path)).err(),
        Err(problem) => Some(problem.clone()),
    };
    note::change(&settings.note, |note| {
        note.made = result.as_ref().ok().cloned();
        note.problem = problem.map(|problem| problem.message);
        // Clear the last upload error, because the upload of the new backup is still pending.
        if note.made.is_some() && settings.storage.is_some() {
            note.stored.get_or_insert_default().problem = None;
        }
    })?;
    // The next backup may begin while this one is being stored.
    drop(lock);
    if result.is_ok() && settings.storage.is_some() && !storage::store_in_background(&path) {
        storage::store_newest(&settings)?;
    }
    answer::print(&result?)
}

/// The folder for files that are not encrypted yet. It is removed when this value is dropped. If the program is killed, systemd
/// or the next run removes the folder.
struct Work(PathBuf);

impl Work {
    fn create(path: &str) -> Result<Self, Problem> {
        let path = PathBuf::from(path);
        remove_if_there(&path).and_then(|()| private_folder().create(&path)).map_err(at(&path))?;
        Ok(Self(path))
    }
}

fn private_folder() -> DirBuilder {
    let mut folder = DirBuilder::new();
    folder.mode(0o700);
    folder
}

impl Drop for Work {
    fn drop(&mut self) {
        if let Err(error) = remove_if_there(&self.0) {
            answer::explain(&format!("{} can't be removed: {error}", self.0.display()));
        }
    }
}

fn remove_if_there(folder: &Path) -> io::Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

fn make(settings: &BackupSettings, created: u64) -> Result<MadeBackup, Problem> {
    let directory = Path::new(&settings.directory);
    private_folder().recursive(true).create(directory).map_err(at(directory))?;
    let work = Work::create(&settings.work)?;
    let database_bytes = snapshot::check_member(settings)?;
    check_free_space(settings, &work.0, database_bytes)?;
    let content = Content::read(settings, created, snapshot::take(settings, &work.0.join(SNAPSHOT))?)?;
    let path = directory.join(content.description.file_name_of_etcd(Generation::of(settings).number));
    // Other mains may use the same directory. A partial file that an interrupted run has left there is overwritten.
    let unfinished = directory.join(format!(".{}.unfinished", settings.node));
    let finish = || -> io::Result<_> {
        let mut file = File::open(&unfinished)?;
        let (digest, bytes) = archive::digest(&mut file)?;
        file.sync_all()?;
        fs::rename(&unfinished, &path)?;
        File::open(directory)?.sync_all()?;
        Ok((digest, bytes))
    };
    let finished = archive::encrypt(settings, &content, &unfinished).and_then(|()| finish().map_err(at(&path)));
    let (digest, bytes) = finished.inspect_err(|_| _ = fs::remove_file(&unfinished))?;
    let (revision, keys) = (content.description.revision, content.description.keys);
    Ok(MadeBackup { path: path.to_string_lossy().into_owned(), bytes, digest, revision, keys })
}

/// Refuses to begin without enough free space. etcd itself may need the same disk, and stops when it is full.
fn check_free_space(settings: &BackupSettings, work: &Path, database_bytes: u64) -> Result<(), Problem> {
    // The encrypted archive is about as large as the snapshot, and may be on the same disk.
    for (folder, copies) in [(work, 2), (Path::new(&settings.directory), 1)] {
        let needed = database_bytes.saturating_mul(copies).saturating_mul(6) / 5;
        let space = rustix::fs::statvfs(folder).map_err(|error| at(folder)(error.into()))?;
        let free = space.f_bavail.saturating_mul(space.f_frsize);
        if free < needed {
            let mb = |bytes: u64| bytes.div_ceil(1_000_000);
            let folder = folder.display();
            let message = format!("{folder} has {} MB left, and a backup needs {} MB", mb(free), mb(needed));
            return Err(Problem::new(ProblemKind::File, message));
        }
    }
    Ok(())
}

fn at(path: &Path) -> impl FnOnce(io::Error) -> Problem {
    let path = path.display().to_string();
    move |error| Problem::file(&path)(error)
}

/// The problem of a program that failed: the last line of its errors. etcdctl also logs lines of JSON there.
fn program_problem(command: &Command, errors: &[u8]) -> Problem {
    let errors = String::from_utf8_lossy(errors);
    let words = |line: &&str| !line.is_empty() && !line.starts_with('{') && !line.contains("filippo.io/age/report");
    let last = errors.lines().rfind(words).unwrap_or("it failed without a message");
    Problem::new(ProblemKind::Program, failed(command, last))
}

fn failed(command: &Command, why: &str) -> String {
    let program = Path::new(command.get_program()).file_name().unwrap_or_default().to_string_lossy();
    let words = command.get_args().filter_map(|word| word.to_str()).take_while(|word| !word.starts_with(['-', '/']));
    let words: Vec<&str> = words.collect();
    let call = std::iter::once(&*program).chain(words).collect::<Vec<_>>().join(" ");
    format!("{call}: {why}")
}
