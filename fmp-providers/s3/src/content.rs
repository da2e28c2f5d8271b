//! The content of a request, and its digests.

use std::{
    fs::File,
    io::{self, Read},
    os::unix::fs::FileExt as _,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use fmp_core::Digest;
use ring::digest::{Context, SHA256};

/// How many bytes are read at once.
const READ_BYTES: usize = 1 << 17;

/// The content of a request.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Content<'a> {
    None,
    Text(&'a str),
    Part(Part<'a>),
}

/// A part of a file. Reading it moves no position in the file, so a request can be repeated.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Part<'a> {
    pub(crate) file: &'a File,
    pub(crate) begin: u64,
    pub(crate) bytes: u64,
}

/// The digests of a request's content.
#[derive(Debug, Clone)]
pub(crate) struct Digests {
    /// The SHA-256 digest, which the request's signature covers.
    pub(crate) sha256: Digest,
    /// The value of the header `Content-MD5`. Without it, a bucket with Object Lock refuses files
    /// ([`PutObject`](https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObject.html)). Newer checksums would do too, but not every
    /// storage knows them.
    pub(crate) md5: Option<String>,
}

impl Read for Part<'_> {
    fn read(&mut self, to: &mut [u8]) -> io::Result<usize> {
        let length = usize::try_from(self.bytes).map_or(to.len(), |left| left.min(to.len()));
        let read = self.file.read_at(&mut to[..length], self.begin)?;
        self.begin += read as u64;
        self.bytes -= read as u64;
        Ok(read)
    }
}

impl Content<'_> {
    /// The length of the content. Storages refuse content without a length.
    pub(crate) const fn bytes(self) -> Option<u64> {
        match self {
            Self::None => None,
            Self::Text(text) => Some(text.len() as u64),
            Self::Part(part) => Some(part.bytes),
        }
    }

    pub(crate) fn digests(self) -> io::Result<Digests> {
        let mut part = match self {
            Self::None => return Ok(Digests { sha256: Digest::of(""), md5: None }),
            Self::Text(text) => return Ok(Digests { sha256: Digest::of(text), md5: None }),
            Self::Part(part) => part,
        };
        let (mut sha256, mut md5, mut read) = (Context::new(&SHA256), md5::Context::new(), vec![0; READ_BYTES]);
        loop {
            let length = part.read(&mut read)?;
            if length == 0 {
                break;
            }
            sha256.update(&read[..length]);
            md5.consume(&read[..length]);
        }
        let sha256 = sha256.finish().as_ref().try_into().map(Digest::from_bytes).map_err(io::Error::other)?;
        Ok(Digests { sha256, md5: Some(STANDARD.encode(*md5.finalize())) })
    }
}
