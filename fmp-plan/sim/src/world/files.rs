//! Files of simulated hosts, and what an observation sees of them.

use std::sync::Arc;

use fmp_core::{
    Digest, NodeName,
    observed::{Certificate, FileSeen},
};

use serde::{Deserialize, Serialize};

use super::{World, host::Host};

/// The size up to which an observation contains the text of a file that differs, in bytes.
const TEXT_LIMIT: u64 = 64 << 10;

/// A file that belongs to root.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct File {
    pub(crate) content: Content,
    /// The digest of the content. It is computed only when the file is written, because observations ask for it often.
    digest: Option<Digest>,
    pub(crate) mode: u32,
    /// The output of `stat` on the real host, if the file was copied from an observation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    stat: Option<Arc<str>>,
    /// A number that is unique for every written file. It stands for the inode and the times that a rename gives to a new file.
    pub(crate) written: u64,
}

/// The content of a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Content {
    Text(Arc<str>),
    Program {
        digest: Digest,
        bytes: u64,
    },
    Certificate(Box<Certificate>),
    /// The certificates of all authorities that programs trust.
    Trusted(Vec<Certificate>),
    /// A secret. Two secrets are equal exactly if their numbers are equal.
    Secret(u64),
}

impl Content {
    fn digest(&self) -> Option<Digest> {
        match self {
            Self::Text(text) => Some(Digest::of(text.as_bytes())),
            Self::Program { digest, .. } => Some(*digest),
            Self::Certificate(certificate) => Some(Digest::of(format!("{certificate:?}"))),
            Self::Trusted(all) => Some(Digest::of(format!("{all:?}"))),
            Self::Secret(_) => None,
        }
    }
}

impl Content {
    /// The certificate of the file, if it has exactly one.
    pub(crate) fn certificate(&self) -> Option<&Certificate> {
        match self {
            Self::Certificate(certificate) => Some(certificate),
            Self::Text(_) | Self::Program { .. } | Self::Trusted(_) | Self::Secret(_) => None,
        }
    }

    /// The key identifiers of the authorities that a program trusts after it has read the file.
    pub(crate) fn trusted_keys(&self) -> Vec<String> {
        match self {
            Self::Certificate(certificate) if certificate.authority => vec![certificate.subject_key.clone()],
            Self::Trusted(all) => all.iter().map(|certificate| certificate.subject_key.clone()).collect(),
            Self::Certificate(_) | Self::Text(_) | Self::Program { .. } | Self::Secret(_) => Vec::new(),
        }
    }
}

impl File {
    pub(crate) fn new(content: Content, mode: u32, written: u64) -> Self {
        Self { digest: content.digest(), content, mode, stat: None, written }
    }

    /// Gives the file the digest and the output of `stat` that an observation reported for the real file.
    pub(crate) fn with_observed_stat(mut self, seen: &FileSeen) -> Self {
        self.digest = seen.digest.filter(|_| !matches!(self.content, Content::Secret(_)));
        self.stat = Some(seen.stat.as_str().into());
        self
    }

    pub(crate) fn text(&self) -> Option<&str> {
        match &self.content {
            Content::Text(text) => Some(text),
            Content::Program { .. } | Content::Certificate(_) | Content::Trusted(_) | Content::Secret(_) => None,
        }
    }

    /// The file's text as a shared string, for callers that change the host while they read the text.
    pub(crate) fn shared_text(&self) -> Option<Arc<str>> {
        match &self.content {
            Content::Text(text) => Some(text.clone()),
            Content::Program { .. } | Content::Certificate(_) | Content::Trusted(_) | Content::Secret(_) => None,
        }
    }

    /// The digest of the file's content. `None` for a secret, because FMP never computes the plain digest of a secret.
    pub(crate) const fn digest(&self) -> Option<Digest> {
        self.digest
    }

    pub(crate) fn bytes(&self) -> u64 {
        match &self.content {
            Content::Text(text) => text.len() as u64,
            Content::Program { bytes, .. } => *bytes,
            // The typical sizes of a certificate and of a key on the curve P-256.
            Content::Certificate(_) => 1_024,
            Content::Trusted(all) => 1_024 * all.len() as u64,
            Content::Secret(_) => 241,
        }
    }

    /// The output of `stat` for the file: device, inode, size, mtime and ctime.
    pub(crate) fn stat(&self) -> String {
        if let Some(stat) = &self.stat {
            return stat.to_string();
        }
        let written = self.written;
        format!("2049 {written} {} {written}.000000000 {written}.000000000", self.bytes())
    }

    /// The file as a host reports it. `wanted` is the expected digest; if the file differs, the report contains its text.
    pub(crate) fn seen(&self, wanted: Option<&Digest>) -> FileSeen {
        let digest = self.digest();
        let differs = wanted.is_some_and(|wanted| digest != Some(*wanted)) && self.bytes() <= TEXT_LIMIT;
        FileSeen {
            digest,
            mode: self.mode,
            owner: "0:0".to_owned(),
            bytes: self.bytes(),
            stat: self.stat(),
            text: self.text().filter(|_| differs).map(str::to_owned),
        }
    }
}

impl World {
    /// The path of a secret on a host, if the host has one and belongs to the cluster.
    pub(crate) fn path_of_secret(&self, node: &NodeName) -> Option<&str> {
        let host = self.hosts.get(node).filter(|host| !host.strange)?;
        let mut files = host.files.iter();
        files.find(|(_, file)| matches!(file.content, Content::Secret(_))).map(|(path, _)| path.as_str())
    }

    /// Replaces a file on a host as a rename does: readers see either the old file or the whole new one.
    pub(crate) fn put(&mut self, node: &str, path: &str, content: Content, mode: u32) {
        if !self.begin_change() {
            return;
        }
        let written = self.next_serial();
        if let Some(host) = self.hosts.get_mut(node) {
            host.put(path, File::new(content, mode, written));
        }
    }
}

impl Host {
    /// The content of a file as the ledger records it before FMP changes the file.
    pub(crate) fn previous(&self, path: &str) -> String {
        let digest = |file: &File| file.digest().map_or_else(|| "a secret".to_owned(), |digest| digest.to_string());
        self.files.get(path).map_or_else(|| "absent".to_owned(), digest)
    }
}
