//! Finds the files in a tar archive or a folder, without reading their content.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Read, Seek as _, SeekFrom},
    path::{Path, PathBuf},
};

use fmp_core::Digest;
use serde::de::DeserializeOwned;
use tar::EntryType;

use crate::{hash::Hashed, path_without_dots};

/// The size in bytes of the largest manifest that registries accept.
const MAX_TEXT_BYTES: u64 = 4 << 20;

/// The size of a header in a tar archive. Each file is filled up to a multiple of it.
const BLOCK: u64 = 512;

const GZIP: &[u8] = b"\x1f\x8b";
const ZSTD: &[u8] = b"\x28\xb5\x2f\xfd";

/// Why saved images can't be used. The text continues a sentence that begins with their path.
#[derive(Debug, thiserror::Error)]
pub enum Flaw {
    #[error("can't be read: {0}")]
    Unreadable(#[from] io::Error),
    #[error("is compressed with {0}. Decompress it first")]
    Compressed(&'static str),
    #[error("is incomplete: its end is missing. Copy it again")]
    CutOff,
    #[error("is incomplete: it lacks {0}. Save the image again")]
    Lacks(String),
    #[error("is incomplete: it lacks the blob {}. Save the image again", .0.short())]
    LacksBlob(Digest),
    #[error("has a description of an image that can't be read: {0}")]
    Description(#[from] serde_json::Error),
}

/// A range of bytes in a file.
#[derive(Debug, Clone)]
pub struct Part {
    pub(crate) file: PathBuf,
    pub(crate) offset: u64,
    pub size: u64,
    /// The digest that the bytes must have, if the saved image states it.
    pub digest: Option<Digest>,
}

impl Part {
    pub fn open(&self) -> io::Result<io::Take<File>> {
        let mut file = File::open(&self.file)?;
        file.seek(SeekFrom::Start(self.offset))?;
        Ok(file.take(self.size))
    }

    fn beginning(&self, bytes: u64) -> io::Result<Vec<u8>> {
        let mut text = Vec::new();
        self.open()?.take(bytes).read_to_end(&mut text)?;
        Ok(text)
    }

    /// The content of a manifest or a configuration.
    pub(crate) fn text(&self) -> io::Result<Vec<u8>> {
        self.beginning(MAX_TEXT_BYTES)
    }

    /// The compression of a layer, as media types name it.
    pub(crate) fn compression(&self) -> io::Result<Option<&'static str>> {
        let magic = self.beginning(4)?;
        Ok([(GZIP, "gzip"), (ZSTD, "zstd")].into_iter().find(|(own, _)| magic.starts_with(own)).map(|(_, name)| name))
    }

    pub(crate) fn computed_digest(&self) -> io::Result<Digest> {
        let mut hashed = Hashed::new(io::sink());
        io::copy(&mut self.open()?, &mut hashed)?;
        Ok(hashed.finish().1)
    }

    pub(super) fn json<T: DeserializeOwned>(&self) -> Result<T, Flaw> {
        Ok(serde_json::from_slice(&self.text()?)?)
    }

    fn whole(file: &Path) -> io::Result<Self> {
        Ok(Self { file: file.to_owned(), offset: 0, size: fs::metadata(file)?.len(), digest: None })
    }
}

/// The files of an archive or a folder, by their paths in it.
#[derive(Debug)]
pub struct Saved(pub(super) BTreeMap<PathBuf, Part>);

impl Saved {
    pub fn is_folder_of_images(folder: &Path) -> bool {
        let has = |name| folder.join(name).is_file();
        has("oci-layout") || has("manifest.json") && (has("version") || has("repositories"))
    }

    pub fn from_folder(root: &Path) -> Result<Self, Flaw> {
        let (mut parts, mut folders) = (BTreeMap::new(), vec![PathBuf::new()]);
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(root.join(&folder))? {
                let entry = entry?;
                let name = folder.join(entry.file_name());
                if entry.file_type()?.is_dir() {
                    folders.push(name);
                } else if entry.path().is_file() {
                    parts.insert(name, Part::whole(&entry.path())?);
                }
            }
        }
        Ok(Self(parts))
    }

    /// Returns `None` for a file that is not an archive. A compressed file is decompressed into the folder `scratch`.
    pub fn from_file(path: &Path, scratch: &Path) -> Result<Option<Self>, Flaw> {
        let whole = Part::whole(path)?;
        let decompressed = |mut from: Box<dyn Read>| {
            let mut header = Vec::new();
            from.by_ref().take(BLOCK).read_to_end(&mut header)?;
            if !is_tar(&header) {
                return Ok(None);
            }
            let (mut file, path) = tempfile::NamedTempFile::new_in(scratch)?.keep().map_err(|failed| failed.error)?;
            io::copy(&mut header.chain(from), &mut file)?;
            Self::from_tar(&Part::whole(&path)?)
        };
        match whole.beginning(6)?.as_slice() {
            magic if magic.starts_with(GZIP) => {
                decompressed(Box::new(flate2::read::MultiGzDecoder::new(whole.open()?)))
            }
            magic if magic.starts_with(ZSTD) => decompressed(Box::new(zstd::Decoder::new(whole.open()?)?)),
            b"\xfd7zXZ\0" => Err(Flaw::Compressed("xz")),
            [b'B', b'Z', b'h', _, 0x31, 0x41] => Err(Flaw::Compressed("bzip2")),
            _ => Self::from_tar(&whole),
        }
    }

    fn from_tar(whole: &Part) -> Result<Option<Self>, Flaw> {
        if !is_tar(&whole.beginning(BLOCK)?) {
            return Ok(None);
        }
        let (saved, is_whole) = Self::readable_files(&whole.file)?;
        if is_whole { Ok(Some(saved)) } else { Err(Flaw::CutOff) }
    }

    /// The files of a tar archive up to its first damage, and whether the archive is whole.
    pub fn readable_files(path: &Path) -> io::Result<(Self, bool)> {
        let (whole, mut parts, mut links, mut end) = (Part::whole(path)?, BTreeMap::new(), Vec::new(), 0);
        for entry in tar::Archive::new(File::open(&whole.file)?).entries_with_seek()? {
            let Ok(entry) = entry else {
                end = whole.size;
                break;
            };
            let (name, offset, size) = (path_without_dots(&entry.path()?), entry.raw_file_position(), entry.size());
            end = offset.saturating_add(size);
            match (entry.header().entry_type(), entry.link_name()?) {
                (EntryType::Regular, _) if end <= whole.size => {
                    parts.insert(name, Part { offset, size, ..whole.clone() });
                }
                // `docker save` writes a layer once, and links to it.
                (EntryType::Symlink, Some(target)) => {
                    links.push((path_without_dots(&name.with_file_name(&*target)), name));
                }
                (EntryType::Link, Some(target)) => links.push((path_without_dots(&target), name)),
                _ => {}
            }
        }
        for (target, name) in links {
            if let Some(part) = parts.get(&target).cloned() {
                parts.insert(name, part);
            }
        }
        // A whole archive has empty blocks after its last file.
        Ok((Self(parts), whole.size.saturating_sub(end) >= BLOCK))
    }

    pub fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.0.keys()
    }
}

fn is_tar(header: &[u8]) -> bool {
    header.get(257..262) == Some(b"ustar")
}
