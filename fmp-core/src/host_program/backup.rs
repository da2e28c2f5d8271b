//! `fmp-host backup`: its settings, and the note that it leaves about its last run.
//!
//! The content of a backup is described in [`crate::backup`].

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{
    Digest, KubeVersion, NodeName,
    backup::{Bucket, EXTENSION},
};

/// The first version of the command line with this command.
pub const SINCE: u32 = 2;

/// The first version of the command line that stores backups in a bucket.
pub const STORING_SINCE: u32 = 3;

/// The longest time in seconds that making a backup may take. A large etcd is copied in a few minutes.
pub const LIMIT_S: u64 = 3_600;

/// The settings of a backup. Files are given by their paths on the host.
///
/// A program that is too old for one of the settings refuses all of them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BackupSettings {
    /// The name of the cluster.
    pub cluster: String,
    /// The main that makes the backup.
    pub node: NodeName,
    /// The version of Kubernetes in the cluster.
    pub kubernetes: KubeVersion,
    /// The directory for backups. It may be on a network share, which several mains use.
    pub directory: String,
    /// The folder for files that are not encrypted yet. It is on a disk of this host, and exists only while a backup is being made.
    pub work: String,
    /// The number of backups that stay there.
    pub keep: u16,
    /// The public keys for which backups are encrypted.
    pub recipients: BTreeSet<String>,
    /// The program that encrypts backups.
    pub age: String,
    /// A program that calls etcdctl for the etcd member on this host.
    pub etcdctl: String,
    /// The program etcdutl, which reads snapshots.
    pub etcdutl: String,
    /// The file with the id of the cluster.
    pub cluster_id: String,
    /// The copy of the bundle's lock.
    pub lock: String,
    /// The files of this host that belong into a backup.
    pub files: BTreeSet<String>,
    /// The file for the [`BackupNote`].
    pub note: String,
    /// Where backups are also stored.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub storage: Option<StorageSettings>,
}

/// The settings for backups in a bucket.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StorageSettings {
    /// The bucket.
    pub bucket: Bucket,
    /// The number of backups of this cluster that stay there, of all mains together. 0: all stay.
    pub keep: u16,
    /// The file with the keys of the storage: the text that [`crate::credentials::storage_file`] describes.
    pub keys: String,
}

/// The status of the program's last run: when it began, and how it ended. If the program is still running or was interrupted, the
/// status has neither a backup nor a problem.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct BackupNote {
    /// When the run began, in seconds since 1970.
    pub began: u64,
    /// The backup that was made.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub made: Option<MadeBackup>,
    /// Why no backup was made, or why older ones could not be deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
    /// What happened in the bucket. `None` if backups are stored only on mains.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored: Option<StorageNote>,
}

/// The status of the backups in a bucket.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StorageNote {
    /// When this main made the newest backup that it has stored there, in seconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newest: Option<u64>,
    /// Why the last backup was not stored, or why older ones could not be deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

/// A backup that was made, as the program's answer and its note describe it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MadeBackup {
    /// The path of the encrypted archive.
    pub path: String,
    /// The length of the encrypted archive in bytes.
    pub bytes: u64,
    /// The digest of the encrypted archive.
    pub digest: Digest,
    /// The revision of etcd in the snapshot.
    pub revision: u64,
    /// The number of keys in the snapshot.
    pub keys: u64,
}

/// Parses the file name of a backup into an id and a time in seconds since 1970. The id is the beginning of the cluster's id.
/// From the cluster's second etcd on, the etcd's number follows. Returns `None` if the file is not a backup of a cluster called
/// `cluster`.
pub fn id_and_time_of_backup<'a>(cluster: &str, file_name: &'a str) -> Option<(&'a str, u64)> {
    let rest = file_name.strip_prefix(cluster)?.strip_prefix('-')?.strip_suffix(EXTENSION)?;
    let (id, time) = rest.split_once('-')?;
    Some((id, time.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_backup_tells_its_cluster_and_its_time() {
        let told = id_and_time_of_backup("prod", "prod-6f1d09ab-1797000000.tar.age");
        assert_eq!(told, Some(("6f1d09ab", 1_797_000_000)));
        let told = id_and_time_of_backup("prod", "prod-6f1d09ab.2-1797000000.tar.age");
        assert_eq!(told, Some(("6f1d09ab.2", 1_797_000_000)), "the second etcd of this cluster");
        for other in [
            "prod-eu-6f1d09ab-1797000000.tar.age",
            "prod-6f1d09ab-1797000000.tar",
            "test-6f1d09ab-1797000000.tar.age",
            "prod-.tar.age",
        ] {
            assert_eq!(id_and_time_of_backup("prod", other), None, "{other}");
        }
    }
}
