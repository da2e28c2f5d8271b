//! Opens a snapshot of etcd that a plan has saved on a main before a risky change.
//!
//! A snapshot has no certificate authorities and keys. The mains still have them, since only the state of etcd goes back.

use std::{collections::BTreeSet, fs::File, io::Read as _, path::Path};

use fmp_core::{
    NodeName, Secret,
    backup::{Backup, FORMAT, SNAPSHOT},
    resource::Holding,
};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use super::{Mains, OpenBackup, trial, unpack::write_private_file, workspace::Workspace};
use crate::{Cluster, Connections};

/// The beginning of every file that age has encrypted.
const ENCRYPTED: &[u8] = b"age-encryption.org/";

impl OpenBackup {
    /// Reads the snapshot in `file`, and the shared keys of the cluster from a main.
    ///
    /// # Errors
    /// The file is no whole snapshot, or no main has all keys.
    pub(crate) async fn of_snapshot(cluster: &Cluster, connections: &Connections, file: &Path) -> miette::Result<Self> {
        let at = || file.display().to_string();
        let mut source = File::open(file).into_diagnostic().wrap_err_with(at)?;
        let mut beginning = Vec::new();
        let length = u64::try_from(ENCRYPTED.len()).unwrap_or_default();
        source.by_ref().take(length).read_to_end(&mut beginning).into_diagnostic().wrap_err_with(at)?;
        if beginning == ENCRYPTED {
            return Err(miette!(
                help = "name the file with its key with `--identity`",
                "{} is an encrypted backup",
                at()
            ));
        }
        let folder = Workspace::for_backup(file)?;
        let snapshot = folder.path().join(SNAPSHOT);
        write_private_file(folder.path(), SNAPSHOT, &mut (&*beginning).chain(source))
            .into_diagnostic()
            .wrap_err_with(at)?;
        let status = trial::snapshot_status(cluster, folder.path()).await;
        let status = status.wrap_err_with(|| format!("{} is no snapshot of etcd", at()))?;
        let mains = Mains::of(&cluster.spec, &cluster.lock)?;
        let (node, cluster_id) = fetch_keys(cluster, connections, &mains.shared_files(), folder.path()).await?;
        let digest = fmp_bundle::digest_of(&snapshot).into_diagnostic().wrap_err_with(at)?;
        let description = Backup {
            format: FORMAT,
            cluster: cluster.spec.name.clone(),
            cluster_id,
            node,
            created: 0,
            kubernetes: cluster.spec.kubernetes,
            revision: status.revision,
            keys: 0,
            files: [(SNAPSHOT.to_owned(), digest)].into(),
        };
        Ok(Self { description, mains, folder, simulated: None })
    }
}

/// Copies the files that all mains share from the first main that has all of them. Returns its name and the id of the cluster.
async fn fetch_keys(
    cluster: &Cluster,
    connections: &Connections,
    paths: &BTreeSet<&'static str>,
    folder: &Path,
) -> miette::Result<(NodeName, String)> {
    let mut why = Vec::new();
    for (main, _) in cluster.spec.mains() {
        match read_files(connections, main, paths).await {
            Ok(files) => {
                for (path, content) in &files {
                    write_private_file(folder, &Backup::name_of_host_file(path), &mut content.expose())
                        .into_diagnostic()?;
                }
                let id = files.iter().find(|(path, _)| Some(*path) == Holding::ClusterId.public_path());
                let id = id.map(|(_, content)| String::from_utf8_lossy(content.expose()).trim().to_owned());
                return Ok((main.clone(), id.unwrap_or_default()));
            }
            Err(error) => why.push(format!("{main}: {error}")),
        }
    }
    Err(miette!(
        help = "a snapshot brings back only the state of etcd; if all mains are lost, restore an encrypted backup",
        "no main has all keys of the cluster: {}",
        why.join("; ")
    ))
}

async fn read_files(
    connections: &Connections,
    node: &NodeName,
    paths: &BTreeSet<&'static str>,
) -> miette::Result<Vec<(&'static str, Secret)>> {
    let mut files = Vec::new();
    for path in paths {
        let content = Secret::new(connections.read_file(node, path).await?);
        if content.expose().is_empty() {
            return Err(miette!("{path} can't be read"));
        }
        files.push((*path, content));
    }
    Ok(files)
}
