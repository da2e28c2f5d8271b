//! Decrypts a backup and checks it, before anything of it is used.
//!
//! The decrypted files are in a [`Workspace`], which is removed with the [`OpenBackup`].

use std::{
    fs::File,
    path::Path,
    process::{Command, Stdio},
};

use fmp_core::backup::Backup;
use fmp_sim::world::backup::SavedCluster;
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

use super::{
    Mains, program,
    unpack::{WantedContent, unpack},
    workspace::Workspace,
};
use crate::Cluster;

/// A decrypted and checked backup.
#[derive(Debug)]
pub(crate) struct OpenBackup {
    pub(crate) description: Backup,
    /// What the mains of the cluster need from the backup.
    pub(crate) mains: Mains,
    pub(super) folder: Workspace,
    /// The content, if the cluster is simulated. The folder is empty then.
    pub(crate) simulated: Option<SavedCluster>,
}

impl OpenBackup {
    /// Decrypts the backup in `file` with the key in the file `identity`, and checks it.
    ///
    /// # Errors
    /// The key does not fit; or the backup is damaged, incomplete, or that of another cluster.
    pub(crate) async fn open(cluster: &Cluster, file: &Path, identity: &Path) -> miette::Result<Self> {
        // A simulated copy of a cluster can also verify the backups of the real one.
        if cluster.is_simulated() && super::simulated::is_backup(file) {
            return super::simulated::open(cluster, file);
        }
        let mains = Mains::of(&cluster.spec, &cluster.lock)?;
        let (name, keys) = (cluster.spec.name.clone(), cluster.spec.keys.clone());
        let wanted = WantedContent { cluster: name, files: mains.shared_files(), keys };
        let folder = Workspace::for_backup(file)?;
        let (age, file, identity) = (program(cluster, "age"), file.to_owned(), identity.to_owned());
        let into = folder.path().to_owned();
        let reading = tokio::task::spawn_blocking(move || decrypt(&age, &file, &identity, &into, &wanted));
        let description = reading.await.into_diagnostic()??;
        Ok(Self { description, mains, folder, simulated: None })
    }

    /// The folder with the files of the backup, by their names in it. The folder is also the place for temporary files with
    /// content of the backup.
    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }
}

fn decrypt(age: &Path, file: &Path, identity: &Path, folder: &Path, wanted: &WantedContent) -> miette::Result<Backup> {
    let name = file.display();
    let archive = File::open(file).into_diagnostic().wrap_err_with(|| format!("{name} can't be read"))?;
    let started = Command::new(age)
        .args(["--decrypt", "--identity"])
        .arg(identity)
        .stdin(archive)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn();
    let mut age = started.map_err(|error| {
        miette!(
            help = "install the package `age`, or let `fmp bundle build` add the program to the bundle",
            "the program age, which decrypts backups, can't be started: {error}"
        )
    })?;
    let unpacked = match age.stdout.take() {
        Some(stream) => unpack(stream, folder, wanted),
        None => Err(miette!("age has no output")),
    };
    let ended = age.wait_with_output().into_diagnostic().wrap_err("age did not end")?;
    // If this program stops reading, a signal ends age. Any other error of age explains why the archive can't be read.
    if ended.status.code().is_some_and(|code| code != 0) {
        let why = String::from_utf8_lossy(&ended.stderr);
        let why = why.lines().next().unwrap_or("it gave no reason").trim_start_matches("age: error: ").to_owned();
        return Err(miette!(
            help = "nothing was changed; give the key with which the backup can be decrypted with `--identity`, or take another \
                    copy of the backup if this one was cut or damaged",
            "{name} can't be decrypted: {why}"
        ));
    }
    unpacked.wrap_err_with(|| format!("{name} can't be used"))
}
