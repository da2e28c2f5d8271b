//! Makes a backup on a main node and copies it to this computer.

use std::{
    fs,
    io::Write as _,
    path::{Path, PathBuf},
};

use fmp_core::{
    NodeName,
    host_program::backup::{BackupNote, MadeBackup, StorageNote, id_and_time_of_backup},
    role::paths::{BACKUP_NOTE, unit::BACKUP},
};
use fmp_providers::transport::{Input, Transport};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use crate::{Cluster, ErrorKind, Result, error::WithKind as _};

/// The largest part of a backup that is copied at once, in bytes. The memory has to hold it.
const PART_BYTES: u64 = 16 << 20;

/// A new backup on this computer.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Saved {
    /// The path of the encrypted file.
    pub path: PathBuf,
    /// The main that has made the backup. It keeps a copy.
    pub node: NodeName,
    /// The length of the file in bytes.
    pub bytes: u64,
    /// The revision of etcd in the backup.
    pub revision: u64,
    /// The number of keys in etcd.
    pub keys: u64,
}

/// Makes an encrypted backup now and copies it into the folder `to`. If a main can't make a backup, the next one tries.
///
/// # Errors
/// `cluster.toml` has no section `[backup]`, no main could make a backup, or the copy failed.
///
/// # Example
/// ```
#[doc = in_folder!("settings-2")]
/// let cluster = fmp::Cluster::open_machines("cluster.toml")?;
/// let saved = fmp::backup(&cluster, "backups").await?;
/// println!("{} has {} keys", saved.path.display(), saved.keys);
/// assert!(saved.path.exists());
/// # Ok(()) }
/// ```
pub async fn backup(cluster: &Cluster, to: impl AsRef<Path>) -> Result<Saved> {
    if cluster.spec.backup.is_none() {
        let help =
            "add `[backup]` with your public key to cluster.toml, then run `fmp apply`; docs/BACKUP.md shows how";
        let unknown =
            miette!(help = help, "cluster.toml has no section [backup], so it is not known who may read backups");
        return Err(ErrorKind::Unsupported.error(unknown));
    }
    let (connections, to) = (cluster.connections()?, to.as_ref());
    if let Some(world) = &connections.world {
        return super::simulated::make(cluster, world, to).await.kind(ErrorKind::Host);
    }
    fs::create_dir_all(to).into_diagnostic().wrap_err_with(|| to.display().to_string()).kind(ErrorKind::Io)?;
    for (node, _) in cluster.spec.mains() {
        let link = &connections.links[node];
        match make(link).await {
            Ok(made) => {
                let path =
                    fetch(link, &made, to).await.wrap_err_with(|| copy_error(node, &made)).kind(ErrorKind::Host)?;
                let MadeBackup { bytes, revision, keys, .. } = made;
                return Ok(Saved { path, node: node.clone(), bytes, revision, keys });
            }
            Err(why) => cluster.note(&format!("{node} made no backup: {why}")),
        }
    }
    Err(ErrorKind::Host.error(no_main()))
}

pub(super) fn no_main() -> miette::Report {
    miette!(help = "`fmp doctor` names what is wrong with the cluster", "no main could make a backup")
}

fn copy_error(node: &NodeName, made: &MadeBackup) -> String {
    format!("the backup is {} on {node}, but it could not be copied to this computer", made.path)
}

/// Asks the main whether it has stored a new backup in the bucket. Returns what is left to do or went wrong, as a sentence. `None` if
/// the backup is there, or if the cluster has no bucket.
pub async fn storage_note(cluster: &Cluster, Saved { path, node, .. }: &Saved) -> Option<String> {
    cluster.spec.backup.as_ref()?.storage.as_ref()?;
    let link = cluster.connections().ok()?.links.get(node)?;
    let name = path.file_name().and_then(|name| name.to_str()).unwrap_or_default();
    let time = id_and_time_of_backup(&cluster.spec.name, name).map(|(_, time)| time);
    match read_note(link).await.ok().flatten().and_then(|note| note.stored) {
        Some(StorageNote { problem: Some(problem), .. }) => {
            Some(format!("the backup storage reported a problem: {problem}"))
        }
        Some(StorageNote { newest, .. }) if newest == time => None,
        _ => Some(format!("{node} is still storing it in the bucket; `fmp backup list` shows it when it is there")),
    }
}

/// Reads what the main has noted about its last backup.
async fn read_note(link: &impl Transport) -> Result<Option<BackupNote>, String> {
    let note = link.run("cat", &["--", BACKUP_NOTE], Input::Empty).await.map_err(|error| error.to_string())?;
    Ok(serde_json::from_slice(&note.stdout).ok())
}

/// Lets a main make a backup, and waits for it. If the main is already making one, that one is awaited.
async fn make(link: &impl Transport) -> Result<MadeBackup, String> {
    let started =
        link.run("systemctl", &["start", "--", BACKUP], Input::Empty).await.map_err(|error| error.to_string())?;
    match read_note(link).await? {
        Some(BackupNote { made: Some(made), .. }) if started.success() => Ok(made),
        Some(BackupNote { made: None, problem: Some(why), .. }) => Err(why),
        _ if started.complaint().contains("not found") => Err("`fmp apply` has not set up its backups yet".to_owned()),
        _ => Err(format!("`systemctl start {BACKUP}` failed: {}", started.complaint())),
    }
}

/// Copies a backup into the folder `to`, where it appears only when it is complete. Returns its path there.
async fn fetch(link: &impl Transport, made: &MadeBackup, to: &Path) -> miette::Result<PathBuf> {
    let name = Path::new(&made.path).file_name().unwrap_or_default();
    let path = to.join(name);
    let at = || path.display().to_string();
    let mut file = tempfile::NamedTempFile::new_in(to).into_diagnostic().wrap_err_with(at)?;
    let mut copied = 0;
    while copied < made.bytes {
        let (first, length) = (format!("+{}", copied + 1), PART_BYTES.min(made.bytes - copied).to_string());
        let words: [&str; 6] = ["-c", "tail -c \"$1\" -- \"$2\" | head -c \"$3\"", "sh", &first, &made.path, &length];
        let part = link.run("sh", &words, Input::Empty).await.into_diagnostic()?.stdout;
        if part.is_empty() {
            break;
        }
        file.write_all(&part).into_diagnostic().wrap_err_with(at)?;
        copied += part.len() as u64;
    }
    file.as_file().sync_all().into_diagnostic().wrap_err_with(at)?;
    // The file is read again, because a mounted share may store something else than what was written.
    if fmp_bundle::digest_of(file.path()).into_diagnostic().wrap_err_with(at)? != made.digest {
        return Err(miette!("{} does not match the digest of the backup on the main", at()));
    }
    file.persist(&path).map_err(|failed| failed.error).into_diagnostic().wrap_err_with(at)?;
    Ok(path)
}
