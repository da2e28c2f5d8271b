//! Reads files that may contain credentials. A host sends the text of such a file with a keyed digest in place of each
//! credential.
//!
//! The key is a random number that FMP creates for each observation. So the digests of two observations can't be compared, and no
//! digest is stored.

use std::collections::BTreeMap;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use fmp_core::{
    Digest,
    credentials::{Credentials, MARK, OTHER},
};
use zeroize::Zeroizing;

use super::{
    HostCredentials,
    sections::absolute,
    sections::{Sections, UnreadableAnswer},
};

/// The redacted text of each file that may contain credentials, or why this text is unknown. The keys are the files' paths.
pub(super) type RedactedFiles<'s> = BTreeMap<&'s str, Result<String, String>>;

/// Recognises the cluster's own credentials in a host's answer by their keyed digest.
#[derive(Debug)]
pub(super) struct Redaction<'a> {
    nonce: &'a str,
    credentials: &'a HostCredentials,
}

impl<'a> Redaction<'a> {
    /// Returns a value that recognises `credentials` in the answer of a host whose digests use the key `nonce`.
    pub(super) const fn new(nonce: &'a str, credentials: &'a HostCredentials) -> Self {
        Self { nonce, credentials }
    }

    /// Returns the key for the digests of this observation.
    pub(super) const fn nonce(&self) -> &str {
        self.nonce
    }

    /// Reads the redacted texts of files. In each text, a mark replaces the digest of credentials. The mark says whether these
    /// are the cluster's credentials or other ones.
    ///
    /// # Errors
    /// A line of the section does not have the form `PATH<tab>BASE64`.
    pub(super) fn read<'s>(&self, sections: &Sections<'s>) -> Result<RedactedFiles<'s>, UnreadableAnswer> {
        let line = |line: &'s str| {
            let (path, encoded) = line.split_once('\t')?;
            let text = String::from_utf8_lossy(&BASE64_STANDARD.decode(encoded).ok()?).into_owned();
            let path = absolute(path);
            Some((path, self.with_marks(path, &text)))
        };
        Ok(sections.parsed("redacted", line)?.into_iter().collect())
    }

    fn keyed(&self, credentials: &Credentials) -> String {
        let text = Zeroizing::new([self.nonce.as_bytes(), credentials.expose()].concat());
        Digest::of(&*text).hex()
    }

    fn with_marks(&self, path: &str, text: &str) -> Result<String, String> {
        text.split_inclusive('\n').map(|line| self.line_with_mark(path, line)).collect()
    }

    /// Replaces the digest in one line by a mark. The host writes `@` before and after a digest, and never sends another `@` at
    /// this place of a line.
    fn line_with_mark(&self, path: &str, line: &str) -> Result<String, String> {
        let parts = line.split_once("\"Basic @").and_then(|(before, rest)| Some((before, rest.split_once("@\"")?)));
        let Some((before, (digest, after))) = parts else { return Ok(line.to_owned()) };
        let mark = match self.credentials.of(path) {
            Some(Err(why)) => return Err(why.clone()),
            Some(Ok(ours)) if self.keyed(ours) == digest => MARK,
            Some(Ok(_)) | None => OTHER,
        };
        Ok(format!("{before}\"Basic {mark}\"{after}"))
    }
}
