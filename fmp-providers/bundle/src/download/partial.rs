//! The files of incomplete downloads.
//!
//! The name of a partial file is the digest of the download's address. A second file has the version that the server has
//! reported, because a download can only continue if the server still has this version. A lock ensures that only one process
//! writes a partial file.

use std::{
    fs::{self, File},
    io::{self, Seek as _, SeekFrom, Write},
    path::{Path, PathBuf},
};

use fmp_core::Digest;
use reqwest::{
    blocking::Response,
    header::{CONTENT_RANGE, ETAG, HeaderName, LAST_MODIFIED},
};

use super::DownloadError;

/// The file of an incomplete download.
#[derive(Debug)]
pub(super) struct Partial {
    path: PathBuf,
    file: File,
    length: u64,
    version: Option<String>,
}

impl Partial {
    /// Opens the partial file for `url`. Waits while another process downloads the same file.
    pub(super) fn open(folder: &Path, url: &str) -> Result<Self, DownloadError> {
        let path = folder.join(Digest::of(url).hex());
        let open = || -> io::Result<(File, u64)> {
            fs::create_dir_all(folder)?;
            loop {
                let file = File::options().read(true).append(true).create(true).open(&path)?;
                file.lock()?;
                // While this process was waiting for the lock, the other process may have completed the file and moved it away.
                if is_same_file(&file, &path) {
                    let length = file.metadata()?.len();
                    return Ok((file, length));
                }
            }
        };
        let (file, length) = open().map_err(|source| DownloadError::File { path: path.clone(), source })?;
        let version = fs::read_to_string(version_of(&path)).ok().filter(|_| length > 0);
        Ok(Self { path, file, length, version })
    }

    /// Returns the length of the partial file in bytes.
    pub(super) const fn length(&self) -> u64 {
        self.length
    }

    /// Returns the version of the server's file, or `None` if the download can't continue.
    pub(super) fn version(&self) -> Option<&str> {
        self.version.as_deref()
    }

    /// Whether `response` starts directly after the end of the partial file.
    pub(super) fn is_continued_by(&self, response: &Response) -> bool {
        header(response, &CONTENT_RANGE).is_some_and(|range| range.starts_with(&format!("bytes {}-", self.length)))
    }

    /// Empties the partial file, and stores the file version that `response` reports.
    pub(super) fn begin(&mut self, response: Option<&Response>) -> Result<(), DownloadError> {
        // Two files with the same weak tag may have different bytes, so a weak tag is ignored.
        let tag = response.and_then(|response| header(response, &ETAG)).filter(|tag| !tag.starts_with("W/"));
        let version = tag.or_else(|| response.and_then(|response| header(response, &LAST_MODIFIED)));
        let noted = version_of(&self.path);
        let begin = || -> io::Result<()> {
            self.file.set_len(0)?;
            match &version {
                Some(version) => fs::write(&noted, version),
                None => match fs::remove_file(&noted) {
                    Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
                    Ok(()) | Err(_) => Ok(()),
                },
            }
        };
        begin().map_err(|source| self.write_error(source))?;
        (self.length, self.version) = (0, version);
        Ok(())
    }

    /// Moves the completely downloaded file to `path`.
    pub(super) fn finish(self, path: &Path) -> Result<(), DownloadError> {
        _ = fs::remove_file(version_of(&self.path));
        fs::rename(&self.path, path).map_err(|source| DownloadError::File { path: path.to_owned(), source })
    }

    /// Returns the error for an operation on the partial file that has failed.
    pub(super) fn write_error(&self, source: io::Error) -> DownloadError {
        DownloadError::File { path: self.path.clone(), source }
    }
}

impl Write for Partial {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let count = self.file.write(bytes)?;
        self.length = self.file.seek(SeekFrom::End(0))?;
        Ok(count)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

fn version_of(path: &Path) -> PathBuf {
    path.with_extension("version")
}

fn header(response: &Response, name: &HeaderName) -> Option<String> {
    Some(response.headers().get(name)?.to_str().ok()?.to_owned())
}

/// Whether `path` still names the open file.
fn is_same_file(file: &File, path: &Path) -> bool {
    use std::os::unix::fs::MetadataExt as _;
    let (Ok(open), Ok(named)) = (file.metadata(), fs::metadata(path)) else { return false };
    (open.dev(), open.ino()) == (named.dev(), named.ino())
}
