//! Makes backups, lists them, and checks that they can be restored.
//!
//! The decrypted content of a backup is in a private folder, which is removed when its value or future is dropped. A program should
//! therefore drop the future when it receives a signal, and not simply exit.

mod archive;
mod mains;
mod make;
mod simulated;
mod snapshot;
mod storage;
mod trial;
mod unpack;
mod workspace;

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

pub(crate) use archive::OpenBackup;
use fmp_core::backup::Backup;
use mains::Mains;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub use make::storage_note;
pub use make::{Saved, backup};
pub(crate) use simulated::open as open_simulated;
pub(crate) use storage::found;
pub use storage::{Listed, list};
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub use workspace::remove_abandoned;

use crate::{Cluster, ErrorKind, Result, error::WithKind as _};

/// A backup that can be restored.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Verified {
    /// The origin and the content of the backup.
    pub description: Backup,
    /// The number of objects of each kind.
    pub objects: BTreeMap<String, usize>,
}

/// Decrypts the backup in `file` with the key in the file `identity`, and restores its snapshot into an etcd on this computer.
/// `storage:NAME` and `storage:latest` name a backup in the bucket. Neither the hosts nor the backup are changed.
///
/// # Errors
/// The key does not fit; or the backup is damaged, incomplete, or that of another cluster.
///
/// # Example
/// ```
#[doc = in_folder!("settings-2")]
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// # fmp::backup(&cluster, "backups").await?;
/// let verified = fmp::backup::verify(&cluster, "storage:latest".as_ref(), "key.txt".as_ref()).await?;
/// assert!(verified.objects["ClusterRole"] > 0);
/// # Ok(()) }
/// ```
pub async fn verify(cluster: &Cluster, file: &Path, identity: &Path) -> Result<Verified> {
    let backup =
        OpenBackup::open(cluster, &found(cluster, file).await?.path(), identity).await.kind(ErrorKind::Input)?;
    let objects = match &backup.simulated {
        Some(content) => content.object_keys().fold(BTreeMap::new(), |mut counts, key| {
            *counts.entry(key.split('/').next().unwrap_or_default().to_owned()).or_default() += 1;
            counts
        }),
        None => trial::count_objects(cluster, &backup).await.kind(ErrorKind::Input)?,
    };
    Ok(Verified { description: backup.description, objects })
}

/// The absolute path of a program in the bundle's store. If the bundle does not have the program, this is its name, which the
/// system looks up in `PATH`.
fn program(cluster: &Cluster, name: &str) -> PathBuf {
    let stored = cluster.lock.entry(name).map(|entry| cluster.store.path(entry.digest));
    let stored = stored.filter(|path| path.exists()).and_then(|path| std::path::absolute(path).ok());
    stored.unwrap_or_else(|| name.into())
}
