//! Stores backups in a bucket, and deletes the oldest ones there.
//!
//! The backup on the main is usable even if the upload fails. So this module only records the error, and `fmp doctor` reports it.
//! An upload over a slow connection takes hours. It runs in a separate unit, so that it does not delay the next backup.

use std::{
    fs::{self, File, TryLockError},
    io::{Read as _, Seek as _, Write as _},
    path::Path,
    process::{Command, Stdio},
};

use fmp_core::{
    Secret, credentials,
    host_program::{
        Problem,
        backup::{BackupSettings, StorageNote, StorageSettings, id_and_time_of_backup},
    },
    paths::unit,
};
use fmp_s3::{Keys, Storage, StorageError};

use super::{generation::Generation, note, retention};
use crate::answer::{self, Answer as _};

/// How long the backup service waits for the upload, in seconds. With a fast connection, the upload's result is known when the
/// service ends.
const WAIT_S: &str = "20";

/// The age in seconds at which an unfinished upload counts as abandoned. The largest etcd, 8 GB, takes three days at 300 kbit/s.
const GIVEN_UP_S: u64 = 7 * 86_400;

/// Starts a separate systemd unit that uploads the newest backup. Returns `false` if this process has to do the upload itself.
///
/// systemd stops the backup service after an hour, which may be too short for an upload. A process outside this service has no
/// such limit.
pub(super) fn store_in_background(settings: &str) -> bool {
    let own = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let Some(program) = std::env::current_exe().ok().filter(|_| own.lines().any(|line| line.ends_with(unit::BACKUP)))
    else {
        return false;
    };
    let mut command = Command::new("timeout");
    command.args([WAIT_S, "systemd-run", "--quiet", "--collect", "--wait", "--property=Nice=10"]);
    command.arg(format!("--unit={}", unit::BACKUP_STORAGE));
    // Only the environment of the backup service names the proxy, so the new unit gets a copy. The URL of a proxy has no
    // password.
    let is_proxy = |name: &str| name.to_ascii_lowercase().ends_with("_proxy");
    command.args(
        std::env::vars().filter(|(name, _)| is_proxy(name)).map(|(name, value)| format!("--setenv={name}={value}")),
    );
    command.arg("--").arg(program).args(["backup", "--store", "--settings", settings]);
    let ended = command.stdin(Stdio::null()).stdout(Stdio::null()).status();
    // `timeout` exits with 124 if the upload is still running.
    ended.is_ok_and(|status| status.success() || status.code() == Some(124))
}

/// Uploads the newest backup of this main, and any that are made meanwhile. Does nothing if another process is already uploading.
pub(super) fn store_newest(settings: &BackupSettings) -> Result<(), Problem> {
    let Some(storage) = &settings.storage else { return Ok(()) };
    let mut tried = None;
    // A backup that is made just before the lock is released can't start its own upload. So the loop reads the note again after
    // releasing the lock.
    while let Some(path) = unstored(settings, tried.as_deref()) {
        let Some(mut running) = Running::begin(settings)? else { return Ok(()) };
        let stored = running.store(settings, storage, &path);
        stored.problem.iter().for_each(|problem| answer::explain(problem));
        note::change(&settings.note, |note| note.stored = Some(stored))?;
        tried = Some(path);
    }
    Ok(())
}

/// The path of the newest backup, if it is neither stored nor `tried`.
fn unstored(settings: &BackupSettings, tried: Option<&str>) -> Option<String> {
    let note = note::read(&settings.note);
    let path = note.made?.path;
    let is_stored = note.stored.and_then(|stored| stored.newest) == time_of(settings, name_of(&path));
    (!is_stored && tried != Some(&path)).then_some(path)
}

fn name_of(path: &str) -> &str {
    Path::new(path).file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

fn time_of(settings: &BackupSettings, name: &str) -> Option<u64> {
    id_and_time_of_backup(&settings.cluster, name).map(|(_, time)| time)
}

/// The lock that allows only one process to upload backups of this main. The locked file contains the name of the backup that is
/// being uploaded. So if the process is killed, the next one can abort the unfinished upload.
struct Running(File);

impl Running {
    /// Returns `None` if another process is storing backups.
    fn begin(settings: &BackupSettings) -> Result<Option<Self>, Problem> {
        let path = format!("{}.storing", settings.note);
        let file = File::options().read(true).write(true).create(true).truncate(false).open(&path);
        let file = file.map_err(Problem::file(&path))?;
        match file.try_lock() {
            Ok(()) => Ok(Some(Self(file))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(Problem::file(&path)(error)),
        }
    }

    /// The name of the backup that an earlier process began to send.
    fn left(&mut self) -> String {
        let mut name = String::new();
        _ = self.0.rewind().and_then(|()| self.0.read_to_string(&mut name));
        name
    }

    /// Records the name of the backup that is being uploaded. If this fails, the parts of an interrupted upload are removed only
    /// after a week.
    fn write(&mut self, name: &str) {
        _ = self.0.set_len(0).and_then(|()| self.0.rewind()).and_then(|()| self.0.write_all(name.as_bytes()));
    }

    /// Stores the backup at `path`.
    fn store(&mut self, settings: &BackupSettings, storage: &StorageSettings, path: &str) -> StorageNote {
        let (before, name) = (note::read(&settings.note).stored.and_then(|stored| stored.newest), name_of(path));
        let failed = |problem| StorageNote { newest: before, problem: Some(problem) };
        let connection = match connect(storage) {
            Ok(connection) => connection,
            Err(problem) => return failed(problem),
        };
        let left = self.left();
        if !left.is_empty() {
            abort(&connection, &left, |_| true);
        }
        self.write(name);
        if let Err(error) = connection.store(name, Path::new(path)) {
            return failed(format!("it could not be stored: {}", with_causes(&error)));
        }
        self.write("");
        abort_given_up(settings, &connection, name);
        let problem = delete_oldest(settings, storage.keep, &connection, name).err();
        let problem =
            problem.map(|error| format!("the oldest ones there could not be deleted: {}", with_causes(&error)));
        StorageNote { newest: time_of(settings, name), problem }
    }
}

fn connect(storage: &StorageSettings) -> Result<Storage, String> {
    let text = fs::read(&storage.keys).map(Secret::new).map_err(|error| format!("{}: {error}", storage.keys))?;
    let keys = credentials::keys_in_storage_file(&text).ok_or_else(|| format!("{} has no keys", storage.keys))?;
    let keys = Keys::new(keys.0, keys.1.expose());
    Storage::new(storage.bucket.clone(), keys).map_err(|error| with_causes(&error))
}

/// Deletes the parts of abandoned uploads. `made` is the backup that was just uploaded. Its time in the bucket is the current
/// time by the storage's clock.
fn abort_given_up(settings: &BackupSettings, connection: &Storage, made: &str) {
    let Some((own_id, _)) = id_and_time_of_backup(&settings.cluster, made) else { return };
    // The prefix leaves out the etcd's number, because lost mains may have left uploads of an earlier etcd.
    let of_cluster = format!("{}-{}", settings.cluster, own_id.split_once('.').map_or(own_id, |(id, _)| id));
    match connection.list(made).map(|stored| stored.first().and_then(|stored| stored.time)) {
        Ok(Some(now)) => abort(connection, &of_cluster, |begun| begun.is_some_and(|begun| begun + GIVEN_UP_S < now)),
        Ok(None) => {
            answer::explain("interrupted uploads stay in the bucket: it does not list the new backup with a time");
        }
        Err(error) => answer::explain(&format!("interrupted uploads stay in the bucket: {}", with_causes(&error))),
    }
}

/// Deletes the oldest backups in the bucket, unless the settings keep all backups.
fn delete_oldest(settings: &BackupSettings, keep: u16, connection: &Storage, made: &str) -> Result<(), StorageError> {
    let Some((own_id, now)) = id_and_time_of_backup(&settings.cluster, made).filter(|_| keep > 0) else {
        return Ok(());
    };
    let since = Generation::of(settings).began(now);
    let stored = connection.list(&format!("{}-{own_id}-", settings.cluster))?;
    let earlier = stored.into_iter().filter(|stored| stored.name != made).filter_map(|stored| {
        let named = time_of(settings, &stored.name).filter(|named| *named >= since)?;
        // If a main's clock was ahead, the time in the name is later than the upload. So the earlier of both times counts.
        Some((stored.time.map_or(named, |time| time.min(named)), stored.name))
    });
    for name in retention::superfluous(earlier.collect(), keep) {
        match connection.delete(&name) {
            // A retention period protects this backup. It is deleted after a later upload.
            Err(error) if !error.is_retention() => return Err(error),
            Ok(()) | Err(_) => {}
        }
    }
    Ok(())
}

/// Aborts the uploads whose names begin with `begin` and whose start time matches `is_given_up`. A failure, such as a missing
/// permission, is only logged, because a lifecycle rule of the bucket can do the same.
fn abort(connection: &Storage, begin: &str, is_given_up: impl Fn(Option<u64>) -> bool) {
    let aborted = connection.unfinished(begin).and_then(|uploads| {
        let given_up = uploads.iter().filter(|upload| is_given_up(upload.begun));
        given_up.into_iter().try_for_each(|upload| connection.abort(upload))
    });
    if let Err(error) = aborted {
        answer::explain(&format!("interrupted uploads can't be removed from the bucket: {}", with_causes(&error)));
    }
}

/// An error with its causes, on one line.
fn with_causes(error: &dyn std::error::Error) -> String {
    let causes = std::iter::successors(error.source(), |cause| cause.source());
    causes.fold(error.to_string(), |text, cause| format!("{text}: {cause}"))
}
