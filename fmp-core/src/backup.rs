//! A backup: its name, the files in it, and their description.
//!
//! A backup is a tar archive that age has encrypted for one or more recipients. Its first file is [`DESCRIPTION`], which lists
//! all others with their digests. So an archive that was truncated, damaged or put together from two backups is recognised before
//! anything of it is used.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use strum::{VariantArray, VariantNames};

use crate::{
    Digest, KubeVersion, NodeName,
    resource::{KeyKind, KeyNumber},
};

/// The version of the format that this release writes.
pub const FORMAT: u32 = 1;

/// The first file of the archive: a [`Backup`] as JSON.
pub const DESCRIPTION: &str = "backup.json";

/// The snapshot of etcd, as `etcdctl snapshot save` writes it.
pub const SNAPSHOT: &str = "etcd.db";

/// The bundle's lock file.
pub const LOCK: &str = "bundle.lock";

/// The folder with files of a main: authorities, shared keys and the encryption configuration. `/etc/kubernetes/pki/ca.key` is
/// `host/etc/kubernetes/pki/ca.key` there.
pub const HOST_FILES: &str = "host";

/// The end of the names of encrypted archives.
pub const EXTENSION: &str = ".tar.age";

/// The number of characters of the cluster's id in the names of backups.
const SHORT_ID: usize = 8;

/// A bucket of S3-compatible storage.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bucket {
    /// The URL of the storage, without a path: `https://s3.example.org`.
    pub endpoint: String,
    /// The name of the bucket.
    pub name: String,
    /// The prefix of all object names in the bucket, such as `prod/`. Empty if the names have no prefix.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub prefix: String,
    /// The region of the bucket. Storage without regions accepts any value.
    pub region: String,
    /// Where requests name the bucket.
    pub addressing: Addressing,
    /// The certificates of the authorities that sign the storage's certificate, as PEM. `None`: those that the system trusts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
}

/// Where requests to S3-compatible storage name the bucket.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, VariantArray, VariantNames)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Addressing {
    /// In the path: `https://s3.example.org/backups/…`.
    Path,
    /// In the host: `https://backups.s3.example.org/…`.
    Host,
}

/// The description of a backup.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Backup {
    /// The version of the format.
    pub format: u32,
    /// The name of the cluster.
    pub cluster: String,
    /// The id that FMP gave the cluster when it was created.
    pub cluster_id: String,
    /// The main that made the backup.
    pub node: NodeName,
    /// When the snapshot was taken, in seconds since 1970.
    pub created: u64,
    /// The version of Kubernetes at that moment.
    pub kubernetes: KubeVersion,
    /// The revision of etcd in the snapshot.
    pub revision: u64,
    /// The number of keys in the snapshot, as the `etcdutl` of this main counts them. Other versions count differently.
    pub keys: u64,
    /// All other files of the archive with their digests, by their names in it.
    pub files: BTreeMap<String, Digest>,
}

impl Backup {
    /// Returns the name of the file of this backup. Names of later backups sort after those of earlier ones.
    ///
    /// The name has the beginning of the cluster's id, because clusters with the same name may share a directory.
    pub fn file_name(&self) -> String {
        let id: String = self.cluster_id.chars().take(SHORT_ID).collect();
        format!("{}-{id}-{:010}{EXTENSION}", self.cluster, self.created)
    }

    /// Returns the file name of this backup. `etcd` is the number of the etcd from which the backup was made.
    ///
    /// An etcd gets the next number when it takes the place of one whose data was lost, or when a backup is restored. The number
    /// follows the cluster's id in the name. So new backups never cause the deletion of an earlier etcd's backups.
    pub fn file_name_of_etcd(&self, etcd: u32) -> String {
        let id: String = self.cluster_id.chars().take(SHORT_ID).collect();
        let name = self.file_name();
        if etcd == 1 { name } else { name.replacen(&format!("-{id}-"), &format!("-{id}.{etcd}-"), 1) }
    }

    /// Returns the name in the archive of a file that a main has at `path`.
    pub fn name_of_host_file(path: &str) -> String {
        format!("{HOST_FILES}{path}")
    }

    /// Returns the numbers of the keys of this kind that the backup contains.
    pub fn keys(&self, kind: KeyKind) -> BTreeSet<KeyNumber> {
        let has = |path: &str| self.files.contains_key(&Self::name_of_host_file(path));
        KeyNumber::all().filter(|number| kind.key(*number).private_path().is_some_and(has)).collect()
    }

    /// Returns the parts that the backup lacks: files of a main among `paths`, the snapshot, or the lock. The cluster can't be
    /// restored if any part is missing.
    pub fn missing<'a>(&self, paths: impl IntoIterator<Item = &'a str>) -> BTreeSet<String> {
        let needed = paths.into_iter().map(Self::name_of_host_file);
        let needed = needed.chain([SNAPSHOT.to_owned(), LOCK.to_owned()]);
        needed.filter(|name| !self.files.contains_key(name)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn backup() -> Backup {
        let files = [SNAPSHOT, LOCK, "host/etc/kubernetes/pki/ca.key"];
        Backup {
            format: FORMAT,
            cluster: "prod".to_owned(),
            cluster_id: "6f1d09ab52c7".to_owned(),
            node: "main-1".parse().expect("a name"),
            created: 1_797_000_000,
            kubernetes: "1.29.15".parse().expect("a version"),
            revision: 5_000,
            keys: 700,
            files: files.map(|name| (name.to_owned(), Digest::of(name))).into(),
        }
    }

    #[test]
    fn the_names_of_backups_sort_by_their_time() {
        let (earlier, later) = (backup(), Backup { created: 1_797_000_001, ..backup() });
        assert_eq!(earlier.file_name(), "prod-6f1d09ab-1797000000.tar.age");
        assert!(earlier.file_name() < later.file_name());
        assert_eq!(earlier.file_name_of_etcd(1), earlier.file_name());
        assert_eq!(earlier.file_name_of_etcd(2), "prod-6f1d09ab.2-1797000000.tar.age");
    }

    #[test]
    fn a_backup_names_the_files_that_it_lacks() {
        assert!(backup().missing(["/etc/kubernetes/pki/ca.key"]).is_empty());
        let mut backup = backup();
        backup.files.remove(SNAPSHOT);
        let missing = backup.missing(["/etc/kubernetes/pki/sa.key"]);
        assert_eq!(missing, BTreeSet::from(["etcd.db".to_owned(), "host/etc/kubernetes/pki/sa.key".to_owned()]));
    }
}
