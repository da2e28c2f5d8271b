//! The store: a folder with the files of the bundle. The name of each file is its SHA-256 digest. Read [`Store`] first.
//!
//! ```text
//! blobs/HEX    a file of the bundle, or the compressed copy of such a file
//! twins/HEX    the digest of the compressed copy of the file HEX
//! zstd/HEX     a smaller copy of the file HEX, made when the file is first sent
//! blake3/HEX   the BLAKE3 digest of the file HEX, computed at the same time
//! inputs/HEX   the result of the build with the inputs HEX, as a lock
//! partial/HEX  an incomplete download from the address with the digest HEX
//! work/        temporary folders of running builds
//! ```

mod scratch;
mod verify;

use std::{
    fs::{self, File, Permissions},
    io::{self, Read, Write},
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
};

use flate2::{Compression, write::GzEncoder};
use fmp_core::Digest;
use tempfile::NamedTempFile;

pub use verify::{Damage, Fault};

use crate::hash::Hashed;

/// How many bytes are read at once. This number needs few calls and is small enough for the processor's cache.
const CHUNK_BYTES: usize = 256 << 10;

/// The level of compression for zstd. Programs shrink to a quarter, and one processor compresses about 200 MB/s. Level 9 saves
/// another tenth in four times the time.
const ZSTD_LEVEL: i32 = 3;

/// The mode of files in the store. The files are never changed. They are executable, so that programs such as `kubectl` can run
/// in the store.
const CONTENT_MODE: u32 = 0o555;

/// A folder with files that are found by their digest.
///
/// Several processes may use one store at the same time, because only complete files appear in the store.
#[derive(Debug, Clone)]
pub struct Store {
    root: PathBuf,
}

/// Why an operation of the store failed.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum StoreError {
    /// A folder of the store can't be created.
    #[error("the folder {path} of the bundle store can't be created")]
    Create {
        /// The path of the folder.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// A file can't be read.
    #[error("{path} can't be read")]
    Read {
        /// The path of the file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// A file can't be written, most often because the disk is full.
    #[error("{path} can't be written")]
    Write {
        /// The path of the file, or of the folder that should contain the file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// The store does not have a requested file.
    #[error("{digest} is missing in the bundle store ({path})")]
    #[diagnostic(help("run `fmp bundle build`, which gets it again"))]
    Absent {
        /// The digest of the requested file.
        digest: Digest,
        /// The path that the file would have.
        path: PathBuf,
    },
}

/// A file in the store.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stored {
    /// The SHA-256 digest of the file's content.
    pub digest: Digest,
    /// The length of the file in bytes.
    pub size: u64,
    /// The path of the file in the store.
    pub path: PathBuf,
}

impl Store {
    /// Opens the store in the folder `root`, and creates missing folders.
    ///
    /// # Errors
    /// [`StoreError::Create`].
    pub fn open(root: impl Into<PathBuf>) -> Result<Self, StoreError> {
        let root = root.into();
        for folder in ["blobs", "twins", "inputs", "work"] {
            let path = root.join(folder);
            fs::create_dir_all(&path).map_err(|source| StoreError::Create { path, source })?;
        }
        Ok(Self { root })
    }

    /// Returns the path of the file with this digest, whether the file exists or not.
    pub fn path(&self, digest: Digest) -> PathBuf {
        self.folder("blobs").join(digest.hex())
    }

    /// Opens the file with this digest. This function does not check the file's content; [`verify`](Self::verify) does.
    ///
    /// # Errors
    /// [`StoreError::Absent`] or [`StoreError::Read`].
    pub fn content(&self, digest: Digest) -> Result<File, StoreError> {
        let path = self.path(digest);
        File::open(&path).map_err(|source| match source.kind() {
            io::ErrorKind::NotFound => StoreError::Absent { digest, path },
            _ => StoreError::Read { path, source },
        })
    }

    /// Returns the gzip-compressed copy of a file, which FMP sends to hosts. The store makes this copy when it stores the file.
    ///
    /// # Errors
    /// [`StoreError::Absent`] if the compressed copy is missing.
    pub fn compressed(&self, digest: Digest) -> Result<Stored, StoreError> {
        let note = self.folder("twins").join(digest.hex());
        let absent = || StoreError::Absent { digest, path: note.clone() };
        let twin: Digest = fs::read_to_string(&note).ok().and_then(|text| text.parse().ok()).ok_or_else(absent)?;
        let path = self.path(twin);
        let size = fs::metadata(&path).map_err(|_| absent())?.len();
        Ok(Stored { digest: twin, size, path })
    }

    /// Returns the path of a copy of a file that is compressed with zstd. The first call makes the copy.
    ///
    /// # Errors
    /// [`StoreError::Absent`] or [`StoreError::Read`] for the file, or [`StoreError::Write`] for its copy.
    pub fn zstd(&self, digest: Digest) -> Result<PathBuf, StoreError> {
        let folder = self.folder("zstd");
        let path = folder.join(digest.hex());
        if path.exists() {
            return Ok(path);
        }
        let content = self.content(digest)?;
        let make = || -> io::Result<()> {
            fs::create_dir_all(&folder)?;
            let mut encoder = zstd::Encoder::new(NamedTempFile::new_in(&folder)?, ZSTD_LEVEL)?;
            io::copy(&mut io::BufReader::with_capacity(CHUNK_BYTES, content), &mut encoder)?;
            let copy = encoder.finish()?;
            copy.as_file().sync_all()?;
            copy.persist(&path)?;
            Ok(())
        };
        make().map_err(|source| StoreError::Write { path: path.clone(), source })?;
        Ok(path)
    }

    /// Deletes the copy and the digest that [`zstd`](Self::zstd) and [`blake3`](Self::blake3) have derived from a file. The next
    /// calls create them again.
    pub fn forget_derived(&self, digest: Digest) {
        for folder in ["zstd", "blake3"] {
            // Without such a file there is nothing to delete.
            _ = fs::remove_file(self.folder(folder).join(digest.hex()));
        }
    }

    /// Returns the BLAKE3 digest of a file in hexadecimal, or `None` if the file is damaged. Hosts without instructions for SHA-256
    /// compute this digest ten times as fast. The first call reads the file.
    ///
    /// # Errors
    /// [`StoreError::Absent`] or [`StoreError::Read`] for the file, or [`StoreError::Write`] for the note with its digest.
    pub fn blake3(&self, digest: Digest) -> Result<Option<String>, StoreError> {
        if let Some(noted) = self.note("blake3", digest) {
            return Ok(Some(noted));
        }
        let mut content = self.content(digest)?;
        let mut both = Hashed::new(blake3::Hasher::new());
        io::copy(&mut content, &mut both).map_err(|source| StoreError::Read { path: self.path(digest), source })?;
        let (hasher, found, _) = both.finish();
        if found != digest {
            return Ok(None);
        }
        let (path, text) = (self.folder("blake3"), hasher.finalize().to_string());
        fs::create_dir_all(&path).map_err(|source| StoreError::Create { path, source })?;
        self.write("blake3", digest, &text)?;
        Ok(Some(text))
    }

    /// Stores `content` and a compressed copy of it.
    ///
    /// # Errors
    /// [`StoreError::Write`], even if `content` can't be read to its end.
    pub fn put(&self, content: impl Read) -> Result<Stored, StoreError> {
        let path = self.folder("blobs");
        let (plain, twin) = self.copy(content).map_err(|source| StoreError::Write { path, source })?;
        self.write("twins", plain.digest, &twin.digest.to_string())?;
        Ok(plain)
    }

    /// Stores the content of the file `path`, and a compressed copy.
    ///
    /// # Errors
    /// [`StoreError::Read`] or [`StoreError::Write`].
    pub fn put_file(&self, path: &Path) -> Result<Stored, StoreError> {
        let file = File::open(path).map_err(|source| StoreError::Read { path: path.to_owned(), source })?;
        self.put(file)
    }

    /// Returns the text of the small file about `digest` in `folder`, or `None` if this file can't be read.
    pub(crate) fn note(&self, folder: &str, digest: Digest) -> Option<String> {
        fs::read_to_string(self.folder(folder).join(digest.hex())).ok()
    }

    /// Writes `text` to the small file about `digest` in `folder`. Other processes see the old or the new file, never a partial
    /// one.
    pub(crate) fn write(&self, folder: &str, digest: Digest, text: &str) -> Result<(), StoreError> {
        let folder = self.folder(folder);
        let path = folder.join(digest.hex());
        let write = || -> io::Result<()> {
            let mut file = NamedTempFile::new_in(&folder)?;
            file.write_all(text.as_bytes())?;
            file.as_file().sync_all()?;
            file.persist(&path)?;
            File::open(&folder)?.sync_all()
        };
        write().map_err(|source| StoreError::Write { path: path.clone(), source })
    }

    /// Returns the folder for incomplete downloads.
    pub(crate) fn partials(&self) -> PathBuf {
        self.folder("partial")
    }

    fn folder(&self, name: &str) -> PathBuf {
        self.root.join(name)
    }

    /// Writes `content` and its compressed copy to the store.
    fn copy(&self, mut content: impl Read) -> io::Result<(Stored, Stored)> {
        let mut plain = Hashed::new(NamedTempFile::new_in(self.folder("blobs"))?);
        // Compression level 1 gives three quarters of the best compression in a fifth of the time.
        let twin = Hashed::new(NamedTempFile::new_in(self.folder("blobs"))?);
        let mut twin = GzEncoder::new(twin, Compression::fast());
        let mut chunk = vec![0; CHUNK_BYTES];
        loop {
            let n = content.read(&mut chunk)?;
            if n == 0 {
                return Ok((self.store_by_digest(plain)?, self.store_by_digest(twin.finish()?)?));
            }
            plain.write_all(&chunk[..n])?;
            twin.write_all(&chunk[..n])?;
        }
    }

    /// Renames a complete temporary file to its digest.
    fn store_by_digest(&self, file: Hashed<NamedTempFile>) -> io::Result<Stored> {
        let (file, digest, size) = file.finish();
        let path = self.path(digest);
        fs::set_permissions(file.path(), Permissions::from_mode(CONTENT_MODE))?;
        file.as_file().sync_all()?;
        file.persist(&path)?;
        File::open(self.folder("blobs"))?.sync_all()?;
        Ok(Stored { digest, size, path })
    }
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use flate2::bufread::GzDecoder;
    use tempfile::TempDir;

    use super::*;

    fn store() -> (TempDir, Store) {
        let folder = TempDir::new().unwrap();
        let store = Store::open(folder.path().join("store")).unwrap();
        (folder, store)
    }

    #[test]
    fn content_is_found_by_its_digest() {
        let (_folder, store) = store();
        let stored = store.put(&b"kubelet"[..]).unwrap();
        assert_eq!((stored.digest, stored.size), (Digest::of("kubelet"), 7));
        assert_eq!(io::read_to_string(store.content(stored.digest).unwrap()).unwrap(), "kubelet");
        assert!(matches!(store.content(Digest::of("else")), Err(StoreError::Absent { .. })));
    }

    #[test]
    fn the_compressed_copy_has_the_same_content() {
        let (_folder, store) = store();
        let stored = store.put(vec![7; 1 << 20].as_slice()).unwrap();
        let twin = store.compressed(stored.digest).unwrap();
        assert!(twin.size < stored.size / 10, "{}", twin.size);
        let mut unpacked = Vec::new();
        GzDecoder::new(BufReader::new(File::open(&twin.path).unwrap())).read_to_end(&mut unpacked).unwrap();
        assert_eq!(Digest::of(unpacked), stored.digest);
    }

    #[test]
    fn the_second_digest_is_only_that_of_undamaged_content() {
        let (_folder, store) = store();
        let [kept, damaged] = [&b"kubelet"[..], &b"kubectl"[..]].map(|content| store.put(content).unwrap());
        let expected = Some(blake3::hash(b"kubelet").to_string());
        assert_eq!(store.blake3(kept.digest).unwrap(), expected);
        for file in [&kept.path, &damaged.path] {
            fs::remove_file(file).unwrap();
            fs::write(file, "rot").unwrap();
        }
        assert_eq!(store.blake3(kept.digest).unwrap(), expected);
        assert_eq!(store.blake3(damaged.digest).unwrap(), None);
        assert!(matches!(store.blake3(Digest::of("else")), Err(StoreError::Absent { .. })));
    }

    #[test]
    fn what_hosts_get_is_made_once_and_again_after_it_was_forgotten() {
        let (_folder, store) = store();
        let stored = store.put(vec![7; 1 << 20].as_slice()).unwrap();
        let path = store.zstd(stored.digest).unwrap();
        assert_eq!(Digest::of(zstd::decode_all(File::open(&path).unwrap()).unwrap()), stored.digest);
        fs::write(&path, "rot").unwrap();
        assert_eq!(fs::read_to_string(store.zstd(stored.digest).unwrap()).unwrap(), "rot");
        let blake3 = store.blake3(stored.digest).unwrap();
        store.write("blake3", stored.digest, "rot").unwrap();
        assert_eq!(store.blake3(stored.digest).unwrap().as_deref(), Some("rot"));
        store.forget_derived(stored.digest);
        assert!(store.zstd(stored.digest).unwrap().metadata().unwrap().len() > 3);
        assert_eq!(store.blake3(stored.digest).unwrap(), blake3);
        assert!(matches!(store.zstd(Digest::of("else")), Err(StoreError::Absent { .. })));
    }
}
