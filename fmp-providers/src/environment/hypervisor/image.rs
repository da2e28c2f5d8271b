//! The cloud image on this computer, from which system disks are copied.

use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use fmp_core::Digest;
use tokio::sync::OnceCell;

use super::HypervisorError;

/// A cloud image in the format qcow2, and the digest that it must have.
///
/// The file is read only if a hypervisor lacks the image. So only the person who creates the first machines needs it.
#[derive(Debug)]
pub struct Image {
    path: PathBuf,
    sha256: Digest,
    /// The size of the disk in the image, once the file has been verified.
    disk_bytes: OnceCell<u64>,
}

/// An image that is open for an upload.
#[derive(Debug)]
#[non_exhaustive]
pub struct ImageFile {
    /// The file, at its beginning.
    pub file: tokio::fs::File,
    /// The length of the file.
    pub bytes: u64,
}

impl Image {
    /// Returns the image at `path`, without reading it yet.
    pub fn new(path: PathBuf, sha256: Digest) -> Self {
        Self { path, sha256, disk_bytes: OnceCell::new() }
    }

    /// Returns the digest that the file must have.
    pub const fn sha256(&self) -> Digest {
        self.sha256
    }

    /// Returns the name of the image on hypervisors. Clusters with the same image share it.
    pub fn file_name(&self) -> String {
        format!("fmp-{}.qcow2", self.sha256.hex())
    }

    /// Verifies the file and opens it.
    ///
    /// # Errors
    /// The file can't be read, has another digest, or is not a complete image in the format qcow2.
    pub async fn open(&self) -> Result<ImageFile, HypervisorError> {
        self.disk_bytes().await?;
        let file = tokio::fs::File::open(&self.path).await.map_err(|error| self.unusable(&error))?;
        let bytes = file.metadata().await.map_err(|error| self.unusable(&error))?.len();
        Ok(ImageFile { file, bytes })
    }

    /// Whether the file is on this computer.
    pub(super) fn exists(&self) -> bool {
        self.path.exists()
    }

    /// Verifies the file, and returns the size of the disk in it.
    pub(super) async fn disk_bytes(&self) -> Result<u64, HypervisorError> {
        let verified = self.disk_bytes.get_or_try_init(async || {
            let (path, sha256) = (self.path.clone(), self.sha256);
            tokio::task::spawn_blocking(move || verify(&path, sha256)).await?
        });
        verified.await.copied().map_err(|error| self.unusable(&error))
    }

    fn unusable(&self, error: &io::Error) -> HypervisorError {
        HypervisorError::Image { path: self.path.display().to_string(), why: error.to_string() }
    }
}

/// Returns the size of the disk from the [header](https://www.qemu.org/docs/master/interop/qcow2.html#header) of the image.
fn verify(path: &Path, sha256: Digest) -> io::Result<u64> {
    let found = fmp_bundle::digest_of(path)?;
    if found != sha256 {
        return Err(io::Error::other(format!("its SHA-256 is {}, not {}", found.hex(), sha256.hex())));
    }
    let mut header = Vec::new();
    File::open(path)?.take(32).read_to_end(&mut header)?;
    let number_at = |at: usize| Some(u64::from_be_bytes(*header.get(at..)?.first_chunk()?));
    match (header.starts_with(b"QFI\xfb"), number_at(8), number_at(24)) {
        (true, Some(0), Some(disk_bytes)) => Ok(disk_bytes),
        // The hypervisor would copy whichever of its own files has the name of the backing file.
        (true, Some(_), Some(_)) => {
            Err(io::Error::other("it has a backing file; `qemu-img convert -O qcow2` makes a complete image"))
        }
        _ => Err(io::Error::other("its format is not qcow2; `qemu-img convert -O qcow2` converts it")),
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Returns the beginning of an image with a disk of 2 GiB.
    fn header(backing_file_at: u8) -> Vec<u8> {
        [&b"QFI\xfb\0\0\0\x03"[..], &[0, 0, 0, 0, 0, 0, 0, backing_file_at], &[0; 8], &(2_u64 << 30).to_be_bytes()]
            .concat()
    }

    /// Writes an image into `folder` that FMP accepts.
    pub(in super::super) fn image_in(folder: &Path) -> Image {
        let path = folder.join("cloud.qcow2");
        std::fs::write(&path, header(0)).unwrap();
        Image::new(path, Digest::of(header(0)))
    }

    #[tokio::test]
    async fn an_image_has_the_size_in_its_header() {
        let folder = tempfile::tempdir().unwrap();
        let image = image_in(folder.path());
        assert_eq!(image.disk_bytes().await, Ok(2 << 30));
        assert_eq!(image.open().await.unwrap().bytes, 32);
    }

    #[tokio::test]
    async fn other_files_are_refused() {
        let cases = [
            (header(0), Digest::of("another image"), "its SHA-256 is"),
            (header(104), Digest::of(header(104)), "backing file"),
            (b"<html>".to_vec(), Digest::of("<html>"), "not qcow2"),
        ];
        for (content, sha256, complaint) in cases {
            let file = tempfile::NamedTempFile::new().unwrap();
            std::fs::write(&file, content).unwrap();
            let error = Image::new(file.path().to_owned(), sha256).open().await.unwrap_err();
            assert!(error.to_string().contains(complaint), "{error}");
        }
    }
}
