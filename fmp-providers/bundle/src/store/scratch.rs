//! Creates temporary folders for builds, and removes the folders of killed builds.
//!
//! A killed build leaves up to half a gigabyte behind. Therefore each folder has a file that the folder's process keeps locked.
//! The system releases the lock when the process ends. The next build removes all folders whose file is not locked.

use std::{
    fs::{self, File},
    io,
    path::Path,
};

use tempfile::TempDir;

use super::{Store, StoreError};

/// The name of the file that the folder's process keeps locked.
const LOCK_FILE: &str = "claim";

/// A temporary folder for one build. The folder is removed when this value is dropped.
#[derive(Debug)]
pub(crate) struct Scratch {
    folder: TempDir,
    /// The file that is locked as long as the folder is in use.
    _claim: File,
}

impl Scratch {
    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }
}

impl Store {
    /// Creates a temporary folder for one build. The new folder contains only the locked file.
    pub(crate) fn scratch(&self) -> Result<Scratch, StoreError> {
        let path = self.folder("work");
        create_locked(&path).map_err(|source| StoreError::Create { path, source })
    }
}

fn create_locked(work: &Path) -> io::Result<Scratch> {
    // Lock the file `gate` first. Otherwise another process could remove the new folder before the file in this folder is locked.
    let gate = File::create(work.join("gate"))?;
    gate.lock()?;
    remove_abandoned(work)?;
    let folder = TempDir::new_in(work)?;
    let claim = File::create(folder.path().join(LOCK_FILE))?;
    claim.lock()?;
    Ok(Scratch { folder, _claim: claim })
}

/// Removes the folders of processes that have ended.
fn remove_abandoned(work: &Path) -> io::Result<()> {
    for folder in fs::read_dir(work)? {
        let folder = folder?.path();
        // If the file can't be opened, the folder's own process is removing the folder now.
        let Ok(claim) = File::open(folder.join(LOCK_FILE)) else { continue };
        if claim.try_lock().is_ok() {
            tracing::debug!(folder = %folder.display(), "removing what a killed build left");
            fs::remove_dir_all(folder)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folders_of_killed_builds_are_removed_and_used_folders_are_kept() {
        let root = TempDir::new().unwrap();
        let store = Store::open(root.path()).unwrap();
        let living = store.scratch().unwrap();
        let left = root.path().join("work/left");
        fs::create_dir(&left).unwrap();
        fs::write(left.join(LOCK_FILE), "").unwrap();

        let next = store.scratch().unwrap();
        assert!(!left.exists());
        assert!(living.path().exists() && next.path().exists());
        let path = next.path().to_owned();
        drop(next);
        assert!(!path.exists());
    }
}
