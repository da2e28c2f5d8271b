//! Computes the SHA-256 digests of files, also while a file is being written.

use std::{
    fs::File,
    io::{self, Write},
    path::Path,
};

use fmp_core::{Digest, digest::BadDigest};
use sha2::{Digest as _, Sha256};

/// A writer that also computes the digest and the length of all written data.
#[derive(Debug)]
pub(crate) struct Hashed<W> {
    inner: W,
    hasher: Sha256,
    size: u64,
}

impl<W: Write> Hashed<W> {
    pub(crate) fn new(inner: W) -> Self {
        Self { inner, hasher: Sha256::new(), size: 0 }
    }

    /// Returns the inner writer, the digest, and the length in bytes.
    pub(crate) fn finish(self) -> (W, Digest, u64) {
        (self.inner, Digest::from_bytes(self.hasher.finalize().into()), self.size)
    }
}

impl<W: Write> Write for Hashed<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let n = self.inner.write(bytes)?;
        self.hasher.update(&bytes[..n]);
        self.size += n as u64;
        Ok(n)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}

/// Reads a digest as people copy it: `certutil` prints spaces around it, `Get-FileHash` prints capitals, and GitHub shows
/// `sha256:` before it.
pub(crate) fn digest_from_text(text: &str) -> Result<Digest, BadDigest> {
    let digits = text.trim().to_ascii_lowercase();
    Digest::from_hex(digits.strip_prefix("sha256:").unwrap_or(&digits))
}

/// Returns the digest of the content of the file `path`.
///
/// # Errors
/// The file can't be read.
pub fn digest_of(path: &Path) -> io::Result<Digest> {
    let mut hashed = Hashed::new(io::sink());
    io::copy(&mut File::open(path)?, &mut hashed)?;
    Ok(hashed.finish().1)
}
