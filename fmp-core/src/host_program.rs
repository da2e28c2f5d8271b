//! The command line of `fmp-host`, the program that FMP runs on its hosts: its version, its exit status and its answers.
//!
//! The program is a part of the bundle, so a host may have an older or a newer one than this FMP. Commands, arguments and fields
//! of answers are only ever added. Each addition raises [`VERSION`], and FMP does not use the addition on hosts whose program is
//! older.

pub mod backup;
pub mod read;

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
};

use serde::{Deserialize, Serialize};

use crate::bundle::Lock;

/// The name of the program in the bundle and on hosts.
pub const NAME: &str = "fmp-host";

/// The version of the program's command line. In the bundle it is the version of the program.
pub const VERSION: u32 = 8;

/// The first version that writes files as fast as a run needs it: `unpack --unsynced`.
pub const UNPACKS_SINCE: u32 = 3;

/// The first version that can check a file by its BLAKE3 digest: `unpack --blake3` and `fetch --blake3`.
pub const BLAKE3_SINCE: u32 = 5;

/// The first version that refuses files of another length: `fetch --bytes`.
pub const LENGTHS_SINCE: u32 = 6;

/// The TCP port at which hosts give files of the bundle to each other while FMP changes the cluster.
pub const RELAY_PORT: u16 = 7445;

/// The name in the certificate of a run, by which hosts recognise each other.
pub const RELAY_NAME: &str = "fmp-relay";

/// The beginning of the name of the folder with the files that a host gives to others. The name ends with the id of the process
/// that serves them.
pub const SHARED: &str = ".fmp-tmp-shared-";

/// Returns the version of the program in a bundle, if the bundle has one.
pub fn version_in(lock: &Lock) -> Option<u32> {
    lock.entry(NAME)?.version.parse().ok()
}

/// How the program ended. Shell scripts read the exit status, other programs also read the answer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u8)]
pub enum Exit {
    /// Everything was done.
    Done = 0,
    /// The work failed, and would fail again.
    Failed = 1,
    /// This version of the program does not have the command or one of its arguments. Nothing was done.
    Usage = 2,
    /// The work failed for now. It may succeed later.
    Later = 3,
    /// The state does not permit it: other managers own fields of the object, or the disk is not free.
    Refused = 4,
}

/// The answer of a command that was not carried out.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Problem {
    /// The kind of the problem.
    pub error: ProblemKind,
    /// A description of the problem for the user.
    pub message: String,
    /// The fields that other managers own, each with the name of its manager. Only with [`ProblemKind::Conflict`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub fields: BTreeMap<String, String>,
}

/// The kinds of problems.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum ProblemKind {
    /// The command line is wrong, or was made for a newer program.
    Usage,
    /// The input can't be read or used.
    Input,
    /// A file on this host can't be read or written.
    File,
    /// Other managers own fields that the manifest would change.
    Conflict,
    /// The object has changed since it was read, or is being deleted.
    Changed,
    /// The API has no such kind, namespace or object.
    NotFound,
    /// The API refuses the content of the object.
    Invalid,
    /// The API does not allow this to the user of the kubeconfig.
    Denied,
    /// The API does not answer, or can't answer now.
    Unavailable,
    /// The disk may not be formatted.
    Disk,
    /// The content has another digest.
    Digest,
    /// Another program that this one needs has failed.
    Program,
    /// The same work is already being done.
    Busy,
}

impl ProblemKind {
    /// The exit status that belongs to the problem.
    pub const fn exit(self) -> Exit {
        match self {
            Self::Usage => Exit::Usage,
            Self::Conflict | Self::Disk => Exit::Refused,
            Self::Changed | Self::Unavailable | Self::Busy => Exit::Later,
            Self::Input | Self::File | Self::NotFound | Self::Invalid | Self::Denied | Self::Digest | Self::Program => {
                Exit::Failed
            }
        }
    }
}

/// The answer of `fmp-host serve`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Listening {
    /// The address at which other hosts get files.
    pub listening: SocketAddr,
}

/// The answer of `fmp-host fetch`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fetched {
    /// The length of the file.
    pub bytes: u64,
    /// The hosts that did not give the whole file undamaged.
    pub failed: BTreeSet<SocketAddr>,
}
