//! Stores files in a bucket of S3-compatible storage: sends, lists, fetches and deletes them.
//!
//! The crate knows nothing of backups. Large files are sent and fetched in parts, so that no request takes long and a failed part
//! is repeated alone. Read [`Storage`] first.
//!
//! The program on hosts contains this crate. Libraries for S3 also bring parsers for XML and URLs, which would make it larger.

mod answer;
mod connection;
mod content;
mod proxy;
mod sign;
mod trust;
mod upload;

use std::{
    io::{self, Write},
    time::Duration,
};

use fmp_core::{Secret, backup::Bucket};

pub use self::upload::Unfinished;
use self::{
    connection::{Connection, Request},
    sign::encoded,
};

/// The size of the parts in which files are sent and fetched. Storages accept no smaller parts than 5 MiB, and at most 10,000 of
/// them ([limits](https://docs.aws.amazon.com/AmazonS3/latest/userguide/qfacts.html)). A connection with 300 kbit/s sends a part
/// in four minutes.
pub const PART_BYTES: u64 = 8 << 20;

/// The limit for the sum of all pauses between the attempts for one part of a file. It is long, because giving up would lose the
/// parts that were already transferred.
const UPLOAD_PATIENCE: Duration = Duration::from_hours(1);

/// The keys of a storage.
#[derive(Debug, Clone)]
pub struct Keys {
    access: String,
    secret: Secret,
}

impl Keys {
    /// The access key, which is sent with each request, and the secret key, which is not.
    pub fn new(access: impl Into<String>, secret: impl Into<Vec<u8>>) -> Self {
        Self { access: access.into(), secret: Secret::new(secret.into()) }
    }
}

/// Why a request to the storage failed. No message contains a key.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    /// The storage does not answer, or the connection to it is not trusted.
    #[error("{host} does not answer")]
    Unreachable {
        /// The host of the storage.
        host: String,
        /// The error of the connection.
        #[source]
        source: Box<ureq::Error>,
    },
    /// The storage refused the request.
    #[error("the storage answers {status} {code}: {message}")]
    Refused {
        /// The HTTP status.
        status: u16,
        /// The kind of the error, such as `AccessDenied`.
        code: String,
        /// The storage's explanation.
        message: String,
    },
    /// The answer is none of S3.
    #[error("this is no answer of an S3-compatible storage")]
    Unreadable,
    /// The bucket has no such file.
    #[error("the bucket has no {0}")]
    Missing(String),
    /// A file on this computer can't be read or written.
    #[error("the local file can't be read or written")]
    File(#[from] io::Error),
    /// The certificates of the authorities can't be read.
    #[error("the certificates that the storage is checked with can't be read")]
    Trust,
}

impl StorageError {
    /// Whether the storage refuses to delete a file because a retention period protects it.
    ///
    /// Storages have no common code for this. `MinIO` and its relatives say `Object is WORM protected`, Amazon and Ceph name the object
    /// lock.
    pub fn is_retention(&self) -> bool {
        let Self::Refused { message, .. } = self else { return false };
        let message = message.to_lowercase();
        ["worm protected", "object lock", "retention"].iter().any(|words| message.contains(words))
    }
}

/// A file in a bucket.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Stored {
    /// The name, without the prefix that all files of the cluster share.
    pub name: String,
    /// The length in bytes.
    pub bytes: u64,
    /// When the storage got the file, in seconds since 1970 by the storage's clock. `None` if it does not say that.
    pub time: Option<u64>,
}

/// A connection to a bucket.
#[derive(Debug)]
pub struct Storage {
    connection: Connection,
    /// The beginning of all names.
    prefix: String,
}

impl Storage {
    /// Prepares requests to this bucket. Nothing is sent yet.
    ///
    /// # Errors
    /// The certificates of the bucket's authorities, or of the system's, can't be read.
    pub fn new(bucket: Bucket, keys: Keys) -> Result<Self, StorageError> {
        let prefix = bucket.prefix.clone();
        Ok(Self { connection: Connection::new(bucket, keys)?, prefix })
    }

    /// Lists the files whose names begin with `begin`, sorted by name.
    ///
    /// # Errors
    /// The storage does not answer, or refuses to list the bucket.
    pub fn list(&self, begin: &str) -> Result<Vec<Stored>, StorageError> {
        let prefix = format!("prefix={}", encoded(&format!("{}{begin}", self.prefix), ""));
        let (mut found, mut token) = (Vec::new(), String::new());
        loop {
            let query = format!("{token}list-type=2&{prefix}");
            let part = answer::list(&self.connection.text(&Request::new("GET", "", &query))?)?;
            found.extend(part.objects.into_iter().filter_map(|stored| {
                let name = stored.name.strip_prefix(&self.prefix)?.to_owned();
                Some(Stored { name, ..stored })
            }));
            match part.next {
                Some(next) => token = format!("continuation-token={}&", encoded(&next, "")),
                None => break,
            }
        }
        found.sort_unstable();
        Ok(found)
    }

    /// Returns the file `name`, if the bucket has it.
    fn find(&self, name: &str) -> Result<Option<Stored>, StorageError> {
        Ok(self.list(name)?.into_iter().find(|stored| stored.name == name))
    }

    /// Writes the content of the file `name` to `to`, and returns its length.
    ///
    /// # Errors
    /// The bucket has no such file, or the storage ends too early.
    pub fn fetch(&self, name: &str, to: &mut impl Write) -> Result<u64, StorageError> {
        let bytes = self.find(name)?.ok_or_else(|| StorageError::Missing(name.to_owned()))?.bytes;
        let key = self.key(name);
        let mut fetched = 0;
        while fetched < bytes {
            let end = bytes.min(fetched + PART_BYTES);
            let mut request = Request { range: Some((fetched, end)), ..Request::new("GET", &key, "") };
            if fetched > 0 {
                request.patience = UPLOAD_PATIENCE;
            }
            to.write_all(&self.connection.send(&request)?.body)?;
            fetched = end;
        }
        Ok(bytes)
    }

    /// Deletes the file `name`. A file that does not exist counts as deleted.
    ///
    /// # Errors
    /// The storage does not answer, the keys do not permit it, or a retention period protects the file.
    pub fn delete(&self, name: &str) -> Result<(), StorageError> {
        self.connection.send(&Request::new("DELETE", &self.key(name), "")).map(drop)
    }

    fn key(&self, name: &str) -> String {
        encoded(&format!("{}{name}", self.prefix), "/")
    }
}
