//! Finds backups in the bucket of `[backup.storage]`, and fetches them.

use std::{
    fs::File,
    path::{Path, PathBuf},
};

use fmp_core::{credentials, host_program::backup::id_and_time_of_backup};
use fmp_s3::{Keys, Storage, StorageError, Stored};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use super::{simulated, workspace::Workspace};
use crate::{Cluster, Error, ErrorKind, Result, error::WithKind as _};

/// What a backup in the bucket begins with on the command line.
const IN_BUCKET: &str = "storage:";

/// The word for the newest backup in the bucket.
const LATEST: &str = "latest";

/// The name of the copy on this computer.
const FETCHED: &str = "backup";

/// A backup on this computer.
#[derive(Debug)]
pub(crate) enum FoundBackup {
    /// A file of the user.
    Own(PathBuf),
    /// A copy of a backup in the bucket, which is removed at the end. It is still encrypted.
    Fetched(Workspace),
}

impl FoundBackup {
    /// The path of the backup on this computer.
    pub(crate) fn path(&self) -> PathBuf {
        match self {
            Self::Own(path) => path.clone(),
            Self::Fetched(folder) => folder.path().join(FETCHED),
        }
    }
}

/// A backup in the bucket.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Listed {
    /// When the backup was made, in seconds since 1970.
    pub time: u64,
    /// The name of the file.
    pub name: String,
    /// The length of the file in bytes.
    pub bytes: u64,
}

/// Lists the cluster's backups in the bucket. The newest is the last.
///
/// # Errors
/// `cluster.toml` has no section `[backup.storage]`, or the storage does not answer.
///
/// # Example
/// ```
#[doc = in_folder!("settings-2")]
/// let cluster = fmp::Cluster::open_machines("cluster.toml")?;
/// # fmp::backup(&cluster, "backups").await?;
/// let newest = fmp::backup::list(&cluster).await?.pop().expect("the bucket has a backup");
/// println!("{} has {} bytes", newest.name, newest.bytes);
/// # Ok(()) }
/// ```
pub async fn list(cluster: &Cluster) -> Result<Vec<Listed>> {
    if cluster.is_simulated() {
        return simulated::list(cluster);
    }
    let (storage, name) = (connect(cluster)?, cluster.spec.name.clone());
    in_background(move || backups(&storage, &name)).await
}

/// Returns the backup that the user has named: a file, or a copy of one in the bucket.
///
/// # Errors
/// The storage does not answer, or has no such backup.
pub(crate) async fn found(cluster: &Cluster, named: &Path) -> Result<FoundBackup> {
    let Some(name) = named.to_str().and_then(|named| named.strip_prefix(IN_BUCKET)) else {
        return Ok(FoundBackup::Own(named.to_owned()));
    };
    if cluster.is_simulated() {
        let found = simulated::list(cluster)?.into_iter().rfind(|backup| name == LATEST || backup.name == name);
        let missing = || miette!("the bucket has no such backup of the cluster {}", cluster.spec.name);
        let found = found.ok_or_else(missing).kind(ErrorKind::NotFound)?;
        return Ok(FoundBackup::Own(simulated::bucket(cluster)?.join(found.name)));
    }
    let (storage, owner, name) = (connect(cluster)?, cluster.spec.name.clone(), name.to_owned());
    let folder = Workspace::on_disk().kind(ErrorKind::Io)?;
    let to = folder.path().join(FETCHED);
    let fetching = in_background(move || {
        let name = match name.as_str() {
            LATEST => backups(&storage, &owner)?.pop().map(|newest| newest.name),
            _ => Some(name),
        };
        let name =
            name.ok_or_else(|| miette!("the bucket has no backup of the cluster {owner}")).kind(ErrorKind::NotFound)?;
        let mut file =
            File::create_new(to).into_diagnostic().wrap_err("there is no file for the backup").kind(ErrorKind::Io)?;
        let bytes = storage.fetch(&name, &mut file).map_err(|error| error_of_bucket(error, name.clone()))?;
        Ok(format!("fetched {name}: {} MB", bytes.div_ceil(1_000_000)))
    });
    cluster.note(&fetching.await?);
    Ok(FoundBackup::Fetched(folder))
}

async fn in_background<T: Send + 'static>(work: impl FnOnce() -> Result<T> + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.into_diagnostic()?
}

/// The error of a request to the bucket. `what` becomes its first line.
fn error_of_bucket(error: StorageError, what: String) -> Error {
    let kind = match error {
        StorageError::Unreachable { .. } | StorageError::Unreadable => ErrorKind::Unreachable,
        StorageError::Refused { status, .. } if status >= 500 => ErrorKind::Unreachable,
        StorageError::Refused { .. } | StorageError::Trust => ErrorKind::Access,
        StorageError::Missing(_) => ErrorKind::NotFound,
        StorageError::File(_) => ErrorKind::Io,
    };
    kind.error(miette::Report::from_err(error).wrap_err(what))
}

fn connect(cluster: &Cluster) -> Result<Storage> {
    let keys = cluster.storage_keys()?;
    let storage = cluster.spec.backup.as_ref().and_then(|backups| backups.storage.as_ref());
    let (Some(storage), Some((access, secret))) = (storage, credentials::pair(keys)) else {
        return Err(ErrorKind::Access.error(miette!("the keys of the storage can't be used")));
    };
    Storage::new(storage.bucket.clone(), Keys::new(access, secret.expose())).into_diagnostic().kind(ErrorKind::Access)
}

/// The backups of the cluster in the bucket. The newest is the last.
///
/// Their names have the time by the clock of their main. If that was ahead, the storage got the backup earlier than its name says.
fn backups(storage: &Storage, cluster: &str) -> Result<Vec<Listed>> {
    let stored = storage
        .list(&format!("{cluster}-"))
        .map_err(|error| error_of_bucket(error, "the bucket can't be listed".to_owned()))?;
    let made = |stored: Stored| {
        let named = id_and_time_of_backup(cluster, &stored.name)?.1;
        Some(Listed { time: stored.time.map_or(named, |time| time.min(named)), name: stored.name, bytes: stored.bytes })
    };
    let mut backups: Vec<_> = stored.into_iter().filter_map(made).collect();
    backups.sort_unstable();
    Ok(backups)
}
