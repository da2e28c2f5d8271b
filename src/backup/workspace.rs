//! Private folders for the content of backups, which has all keys of a cluster.
//!
//! A folder is in memory if there is room, so that its content never reaches a disk. It is removed when its [`Workspace`] is dropped. A
//! program that is killed can't do that, so the next one removes what it left.

use std::{
    env,
    fs::{self, File, Permissions},
    io::{self, ErrorKind},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
};

use miette::{IntoDiagnostic as _, WrapErr as _};
use rustix::{
    fs::{FsWord, statfs},
    process::{Pid, Signal, geteuid, kill_process},
};
use tempfile::Builder;

use super::trial;

/// The beginning of the folders' names. A folder is locked as long as its program runs.
const NAME: &str = "fmp-decrypted-";

/// The beginning of the names of folders that are not locked yet, and of those that are being removed.
const PASSING_NAME: &str = ".fmp-decrypted-";

/// How many random letters and digits follow the beginning of a name.
const RANDOM_LENGTH: usize = 12;

/// The mode of the folders. The etcd that tries out a backup answers every user who can open its folder.
const PRIVATE: u32 = 0o700;

/// The folder for files in memory.
const MEMORY: &str = "/dev/shm";

/// The type of a file system in memory: `TMPFS_MAGIC` of [statfs(2)](https://man7.org/linux/man-pages/man2/statfs.2.html).
const IN_MEMORY: FsWord = 0x0102_1994;

/// The size of a new etcd's log: two files of 64 MB.
const LOG_BYTES: u64 = 128 << 20;

/// How often the removal of a folder begins again if a process adds files to it meanwhile.
const REMOVALS: u32 = 10;

/// A folder that only this user can read.
#[derive(Debug)]
pub(crate) struct Workspace {
    path: PathBuf,
    /// Keeps the folder locked.
    _lock: File,
}

impl Workspace {
    /// Creates a folder for the content of the backup in `file`: in memory if there is room, otherwise where temporary files are.
    ///
    /// # Errors
    /// There is no such file, or the folder can't be created.
    pub(crate) fn for_backup(file: &Path) -> miette::Result<Self> {
        let bytes =
            file.metadata().into_diagnostic().wrap_err_with(|| format!("{} can't be read", file.display()))?.len();
        // The snapshot, an etcd with its data, and that etcd's log.
        if !has_room_in_memory(bytes.saturating_mul(3).saturating_add(LOG_BYTES)) {
            return Self::on_disk();
        }
        Self::create_in(MEMORY.as_ref()).into_diagnostic().wrap_err("there is no folder for the decrypted backup")
    }

    /// Creates a folder where temporary files are.
    ///
    /// # Errors
    /// The folder can't be created.
    pub(crate) fn on_disk() -> miette::Result<Self> {
        Self::create_in(&env::temp_dir()).into_diagnostic().wrap_err("there is no folder for temporary files")
    }

    fn create_in(place: &Path) -> io::Result<Self> {
        let private = Permissions::from_mode(PRIVATE);
        let new =
            Builder::new().prefix(PASSING_NAME).rand_bytes(RANDOM_LENGTH).permissions(private).tempdir_in(place)?;
        let lock = File::open(new.path())?;
        lock.try_lock()?;
        let path =
            place.join(new.path().file_name().and_then(|name| name.to_str()).unwrap_or_default().replacen('.', "", 1));
        fs::rename(new.keep(), &path)?;
        Ok(Self { path, _lock: lock })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for Workspace {
    fn drop(&mut self) {
        remove(&self.path);
    }
}

/// Whether files of this size can be in memory, and leave as much free for programs.
fn has_room_in_memory(bytes: u64) -> bool {
    let Ok(system) = statfs(MEMORY) else { return false };
    let free = system.f_bavail.saturating_mul(system.f_bsize.try_into().unwrap_or(0));
    let memory = fs::read_to_string("/proc/meminfo").unwrap_or_default();
    let available = memory.lines().find_map(|line| line.strip_prefix("MemAvailable:")?.trim().strip_suffix(" kB"));
    let available = available.and_then(|available| available.parse::<u64>().ok()).unwrap_or(0).saturating_mul(1024);
    system.f_type == IN_MEMORY && free >= bytes && available / 2 >= bytes
}

/// Removes a folder. Its new name keeps a thread that is still unpacking a backup from adding files.
fn remove(folder: &Path) {
    let name = folder.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let passing = folder.with_file_name(format!(".{}", name.trim_start_matches('.')));
    let folder = if fs::rename(folder, &passing).is_ok() { &passing } else { folder };
    for _ in 0..REMOVALS {
        match fs::remove_dir_all(folder) {
            Err(error) if error.kind() == ErrorKind::DirectoryNotEmpty => {}
            _ => return,
        }
    }
}

/// Removes the folders that killed programs of this user have left, and ends an etcd that still runs there.
pub fn remove_abandoned() {
    for place in [Path::new(MEMORY), &env::temp_dir()] {
        let entries = fs::read_dir(place).into_iter().flatten().flatten();
        for path in entries.map(|entry| entry.path()).filter(|path| is_abandoned(path)) {
            end_trial(&path);
            remove(&path);
        }
    }
}

/// Whether a killed `fmp` has left this folder. No other user can replace it meanwhile, since only its owner may rename it.
///
/// A person may have a folder with a similar name, so the name and the mode must be exactly those of a [`Workspace`].
fn is_abandoned(path: &Path) -> bool {
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let random = name.strip_prefix(NAME).or_else(|| name.strip_prefix(PASSING_NAME)).unwrap_or_default();
    if random.len() != RANDOM_LENGTH || !random.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return false;
    }
    let is_own = fs::symlink_metadata(path)
        .is_ok_and(|found| found.is_dir() && found.uid() == geteuid().as_raw() && found.mode() & 0o777 == PRIVATE);
    let is_free = || File::open(path).is_ok_and(|folder| folder.try_lock().is_ok());
    // An empty folder may be one that is being created.
    let is_empty = || fs::read_dir(path).is_ok_and(|mut entries| entries.next().is_none());
    is_own && is_free() && !(name.starts_with(PASSING_NAME) && is_empty())
}

/// Ends the etcd that tries out a backup in this folder.
fn end_trial(folder: &Path) {
    let is_there = |process: &PathBuf| fs::read_link(process.join("cwd")).is_ok_and(|path| path == folder);
    let is_trial = |process: &PathBuf| {
        let words = fs::read(process.join("cmdline")).unwrap_or_default();
        words.split(|byte| *byte == 0).any(|word| word.ends_with(trial::CLIENT_URL.as_bytes()))
    };
    let id = |process: PathBuf| Pid::from_raw(process.file_name()?.to_str()?.parse().ok()?);
    let processes = fs::read_dir("/proc").into_iter().flatten().flatten().map(|entry| entry.path());
    for id in processes.filter(is_there).filter(is_trial).filter_map(id) {
        _ = kill_process(id, Signal::KILL);
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::Read as _,
        os::unix::process::ExitStatusExt as _,
        process::{Command, Stdio},
    };

    use super::*;

    #[test]
    fn a_folder_is_removed_also_while_a_thread_fills_it() {
        let place = tempfile::tempdir().unwrap();
        let workspace = Workspace::create_in(place.path()).unwrap();
        let folder = workspace.path().to_owned();
        let filling = std::thread::spawn(move || {
            (0..u64::MAX).find(|number| fs::write(folder.join(number.to_string()), "").is_err())
        });
        // The thread has begun.
        while fs::read_dir(workspace.path()).unwrap().next().is_none() {}
        drop(workspace);
        assert!(filling.join().unwrap().is_some());
        assert_eq!(fs::read_dir(place.path()).unwrap().count(), 0);
    }

    #[test]
    fn a_folder_in_use_is_not_abandoned() {
        let place = tempfile::tempdir().unwrap();
        let workspace = Workspace::create_in(place.path()).unwrap();
        assert!(!is_abandoned(workspace.path()));
        let left = place.path().join(format!("{NAME}Ab3dEf6hIj9l"));
        fs::create_dir(&left).unwrap();
        fs::set_permissions(&left, Permissions::from_mode(PRIVATE)).unwrap();
        assert!(is_abandoned(&left));
        assert!(!is_abandoned(place.path()), "other folders stay");
    }

    #[test]
    fn the_etcd_of_a_killed_program_is_ended() {
        let (place, elsewhere) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        // The shell has the argument of such an etcd. It says that it runs, and waits for its input.
        let start = |folder: &Path| {
            let mut shell = Command::new("sh");
            shell.args(["-c", "echo; read -r _", trial::CLIENT_URL]).current_dir(folder);
            let mut child = shell.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
            child.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
            child
        };
        let (mut left, mut other) = (start(place.path()), start(elsewhere.path()));
        end_trial(&place.path().canonicalize().unwrap());
        assert_eq!(left.wait().unwrap().signal(), Some(9));
        assert_eq!(other.wait().unwrap().signal(), None);
    }

    #[test]
    fn small_backups_are_in_memory() {
        assert!(!has_room_in_memory(u64::MAX));
        let is_there = statfs(MEMORY).is_ok_and(|system| system.f_type == IN_MEMORY && system.f_bavail > 0);
        assert_eq!(has_room_in_memory(1), is_there);
    }
}
