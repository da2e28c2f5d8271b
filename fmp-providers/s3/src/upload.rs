//! Stores files. A large one is sent in parts, which the storage joins at the end.
//!
//! The storage keeps the parts of an upload that never ends, and they cost money. So an upload that fails is aborted, and others can be
//! found with [`Storage::unfinished`].

use std::{fmt::Write as _, fs::File, path::Path};

use crate::{
    PART_BYTES, Storage, StorageError, UPLOAD_PATIENCE, answer,
    connection::Request,
    content::{Content, Part},
    encoded,
};

/// An upload in parts that was begun and has not ended.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unfinished {
    /// The name that the file will have, without the prefix that all files of the cluster share.
    pub name: String,
    /// When it began, in seconds since 1970 by the storage's clock. `None` if the storage does not say that.
    pub begun: Option<u64>,
    pub(crate) id: String,
}

impl Storage {
    /// Stores the file at `path` as `name`. The bucket shows it only when it is complete.
    ///
    /// The file is opened once, so it may be deleted meanwhile.
    ///
    /// # Errors
    /// The file can't be read, or the storage refuses it. The incomplete upload is then aborted, if the storage still answers.
    pub fn store(&self, name: &str, path: &Path) -> Result<(), StorageError> {
        let file = File::open(path)?;
        let (key, bytes) = (self.key(name), file.metadata()?.len());
        if bytes <= PART_BYTES {
            let content = Content::Part(Part { file: &file, begin: 0, bytes });
            return self.connection.send(&Request { content, ..Request::new("PUT", &key, "") }).map(drop);
        }
        let begin = Request { content: Content::Text(""), ..Request::new("POST", &key, "uploads=") };
        let answer = self.connection.text(&begin)?;
        let id = answer::text(&answer, "UploadId").ok_or(StorageError::Unreadable)?;
        let upload = format!("uploadId={}", encoded(&answer::plain(id), ""));
        let sent = self.send_parts(&key, &upload, &file, bytes);
        sent.and_then(|parts| self.complete(name, &upload, &parts, bytes))
            .inspect_err(|_| _ = self.connection.send(&Request::new("DELETE", &key, &upload)))
    }

    /// Sends all parts, and returns the list of them that ends the upload.
    fn send_parts(&self, key: &str, upload: &str, file: &File, bytes: u64) -> Result<String, StorageError> {
        let mut parts = String::new();
        for (number, begin) in (1_u32..).zip((0..bytes).step_by(usize::try_from(PART_BYTES).unwrap_or(usize::MAX))) {
            let content = Content::Part(Part { file, begin, bytes: PART_BYTES.min(bytes - begin) });
            let query = format!("partNumber={number}&{upload}");
            let request = Request { content, patience: UPLOAD_PATIENCE, ..Request::new("PUT", key, &query) };
            let tag = self.connection.send(&request)?.tag.ok_or(StorageError::Unreadable)?;
            _ = write!(parts, "<Part><PartNumber>{number}</PartNumber><ETag>{tag}</ETag></Part>");
        }
        Ok(format!("<CompleteMultipartUpload>{parts}</CompleteMultipartUpload>"))
    }

    /// Asks the storage to join the parts.
    fn complete(&self, name: &str, upload: &str, parts: &str, bytes: u64) -> Result<(), StorageError> {
        let (content, key) = (Content::Text(parts), self.key(name));
        let request = Request { content, patience: UPLOAD_PATIENCE, ..Request::new("POST", &key, upload) };
        match self.connection.text(&request) {
            Ok(done) if done.contains("<CompleteMultipartUpload") => Ok(()),
            Ok(_) => Err(StorageError::Unreadable),
            // An earlier attempt may have completed the upload although its answer was lost.
            Err(error) if error.is("NoSuchUpload") => match self.find(name) {
                Ok(Some(stored)) if stored.bytes == bytes => Ok(()),
                _ => Err(error),
            },
            Err(error) => Err(error),
        }
    }

    /// Lists the uploads of files whose names begin with `begin` that have not ended, up to a thousand. Some may still be in
    /// progress.
    ///
    /// # Errors
    /// The storage does not answer, or the keys do not permit it.
    pub fn unfinished(&self, begin: &str) -> Result<Vec<Unfinished>, StorageError> {
        let query = format!("prefix={}&uploads=", encoded(&format!("{}{begin}", self.prefix), ""));
        let found = answer::uploads(&self.connection.text(&Request::new("GET", "", &query))?)?;
        let own = |upload: Unfinished| {
            let name = upload.name.strip_prefix(&self.prefix)?.to_owned();
            Some(Unfinished { name, ..upload })
        };
        Ok(found.into_iter().filter_map(own).collect())
    }

    /// Aborts an upload, and deletes its parts. An upload that has already ended counts as aborted.
    ///
    /// # Errors
    /// The storage does not answer, or the keys do not permit it.
    pub fn abort(&self, upload: &Unfinished) -> Result<(), StorageError> {
        let query = format!("uploadId={}", encoded(&upload.id, ""));
        match self.connection.send(&Request::new("DELETE", &self.key(&upload.name), &query)) {
            Err(error) if !error.is("NoSuchUpload") => Err(error),
            Ok(_) | Err(_) => Ok(()),
        }
    }
}

impl StorageError {
    fn is(&self, wanted: &str) -> bool {
        matches!(self, Self::Refused { code, .. } if code == wanted)
    }
}
