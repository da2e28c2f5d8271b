//! Backups of simulated clusters, for practice. They are plain JSON, because a simulated cluster has no secrets. A folder beside the
//! cluster's file takes the place of the bucket.

use std::{
    fs,
    io::Read as _,
    path::{Path, PathBuf},
    time::{SystemTime, UNIX_EPOCH},
};

use fmp_core::{
    Digest,
    backup::{Backup, FORMAT, SNAPSHOT},
    host_program::backup::id_and_time_of_backup,
};
use fmp_providers::simulated::SimWorld;
use fmp_sim::world::backup::SavedCluster;
use miette::{IntoDiagnostic as _, WrapErr as _, miette};
use serde::{Deserialize, Serialize};

use super::{Listed, Mains, OpenBackup, Saved, workspace::Workspace};
use crate::Cluster;

/// Follows the name that a real backup would have.
const SUFFIX: &str = ".sim.json";

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    description: Backup,
    content: SavedCluster,
}

/// Makes a backup on the first main whose etcd answers, and writes it into the folder `to` and into the bucket.
pub(super) async fn make(cluster: &Cluster, world: &SimWorld, to: &Path) -> miette::Result<Saved> {
    let mains: Vec<_> = cluster.spec.mains().map(|(main, _)| main.clone()).collect();
    let made = world.change(move |world| mains.into_iter().find_map(|main| Some((world.back_up(&main)?, main))));
    let (content, node) = made.await.into_diagnostic()?.ok_or_else(super::make::no_main)?;
    let keys = content.object_keys().count() as u64;
    let description = Backup {
        format: FORMAT,
        cluster: cluster.spec.name.clone(),
        cluster_id: content.cluster_id().to_owned(),
        node: node.clone(),
        created: SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs()),
        kubernetes: content.kubernetes().unwrap_or(cluster.spec.kubernetes),
        // The simulated etcd counts no revisions. A real one needs at least one for each object.
        revision: keys,
        keys,
        files: [(SNAPSHOT.to_owned(), Digest::of(serde_json::to_vec(&content).into_diagnostic()?))].into(),
    };
    let name = description.file_name() + SUFFIX;
    let text = serde_json::to_vec(&File { description, content }).into_diagnostic()?;
    for folder in [to.to_owned()].into_iter().chain(bucket(cluster).ok()) {
        let written = fs::create_dir_all(&folder).and_then(|()| fs::write(folder.join(&name), &text));
        written.into_diagnostic().wrap_err_with(|| folder.display().to_string())?;
    }
    Ok(Saved { path: to.join(name), node, bytes: text.len() as u64, revision: keys, keys })
}

/// Whether a file begins like those that [`make`] writes.
pub(super) fn is_backup(file: &Path) -> bool {
    let mut first = [0];
    fs::File::open(file).and_then(|mut file| file.read_exact(&mut first)).is_ok() && first == *b"{"
}

/// Reads a backup that [`make`] has written.
pub(crate) fn open(cluster: &Cluster, file: &Path) -> miette::Result<OpenBackup> {
    let name = file.display();
    let text = fs::read(file).into_diagnostic().wrap_err_with(|| format!("{name} can't be read"))?;
    let File { description, content } = serde_json::from_slice(&text)
        .ok()
        .filter(|file: &File| file.description.files.contains_key(SNAPSHOT))
        .ok_or_else(|| miette!(help = "make one with `fmp backup`", "{name} is no backup of a simulated cluster"))?;
    if description.cluster != cluster.spec.name {
        return Err(miette!("{name} is a backup of the cluster {}, not of {}", description.cluster, cluster.spec.name));
    }
    let (mains, folder) = (Mains::of(&cluster.spec, &cluster.lock)?, Workspace::on_disk()?);
    Ok(OpenBackup { description, mains, folder, simulated: Some(content) })
}

/// The folder that stands for the bucket.
pub(super) fn bucket(cluster: &Cluster) -> crate::Result<PathBuf> {
    let storage = cluster.spec.backup.as_ref().and_then(|backups| backups.storage.as_ref());
    storage.map(|_| cluster.files.file.with_extension("sim.bucket")).ok_or_else(crate::cluster::no_storage)
}

/// The backups in the bucket. The newest is the last.
pub(super) fn list(cluster: &Cluster) -> crate::Result<Vec<Listed>> {
    let listed = |entry: fs::DirEntry| {
        let name = entry.file_name().into_string().ok()?;
        let (_, time) = id_and_time_of_backup(&cluster.spec.name, name.strip_suffix(SUFFIX)?)?;
        Some(Listed { time, name, bytes: entry.metadata().ok()?.len() })
    };
    let mut backups: Vec<Listed> =
        fs::read_dir(bucket(cluster)?).into_iter().flatten().flatten().filter_map(listed).collect();
    backups.sort_unstable();
    Ok(backups)
}
