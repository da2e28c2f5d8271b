//! Reads and writes the file `bundle.lock`.

use std::{
    fs::{self, Permissions},
    io::{self, Write as _},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use fmp_core::text;
use tempfile::Builder;

pub use fmp_core::bundle::{
    ArtifactName, BadArtifactName, BadSourceKind, Entry, Kind, Lock, LockError, PackageOf, SourceKind,
};

/// Why the file of a lock could not be read or written.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum LockFileError {
    /// The file can't be read.
    #[error("reading {path}")]
    Read {
        /// The path of the file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// The file does not contain a lock.
    #[error("{path} is damaged, or was written by another version of fmp")]
    #[diagnostic(help(
        "restore it from version control; or delete it and run `fmp bundle build`, which writes a new one and trusts the \
         current downloads"
    ))]
    Parse {
        /// The path of the file.
        path: PathBuf,
        /// The first error in the file, with its place.
        #[source]
        source: LockError,
    },
    /// The file can't be written.
    #[error("writing {path}")]
    Write {
        /// The path of the file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
}

/// Returns the lock in the file `path`, or `None` if the file does not exist.
///
/// # Errors
/// [`LockFileError::Read`] or [`LockFileError::Parse`].
pub fn read(path: &Path) -> Result<Option<Lock>, LockFileError> {
    let text = match fs::read(path).and_then(|bytes| Ok(text::decode(&bytes)?.into_owned())) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(source) => return Err(LockFileError::Read { path: path.to_owned(), source }),
    };
    Lock::parse(&text).map(Some).map_err(|source| LockFileError::Parse { path: path.to_owned(), source })
}

/// Writes `lock` to the file `path`. If writing fails, the old file stays unchanged.
///
/// # Errors
/// [`LockFileError::Write`].
pub fn write(path: &Path, lock: &Lock) -> Result<(), LockFileError> {
    let write = || -> io::Result<()> {
        let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
        // A temporary file is normally readable only for its owner. `bundle.lock` gets the usual mode of files in a repository,
        // without the rights that the umask removes.
        let mut file = Builder::new().permissions(Permissions::from_mode(0o644)).tempfile_in(folder)?;
        file.write_all(lock.render().as_bytes())?;
        file.as_file().sync_all()?;
        file.persist(path)?;
        Ok(())
    };
    write().map_err(|source| LockFileError::Write { path: path.to_owned(), source })
}
