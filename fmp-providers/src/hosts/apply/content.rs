//! Fills the content of local files and decrypted values into the manifests of Secrets.
//!
//! The manifests in a plan contain no secrets, because everyone who can read the plan can read them. Instead of a secret, a
//! manifest has a mark: [`FILE`] and the digest of a file. The file's content is read into memory that is overwritten later, and
//! sent to the standard input of a command on a host.

use std::{collections::BTreeMap, fs, path::PathBuf};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use fmp_core::{
    Digest, Secret,
    manifest::sops::{MARK, SecretValues},
    platform::{CONTENT_END, FILE},
};
use fmp_exec::{Failure, Mismatch};

use super::{permanent_failure, permanent_failure_with_cause};

/// A manifest with the content of all its files, or the file that has changed.
pub(super) enum FilledManifest {
    /// The complete manifest, as it will be applied.
    Whole(Secret),
    /// A file that has changed since the plan was made.
    Changed(Mismatch),
}

/// Replaces each mark in `manifest` by the content of the file that the mark names. `files` has the path of each file by its
/// digest.
///
/// # Errors
/// A file does not exist, can't be read, or is not in `files`.
pub(super) fn fill_manifest(manifest: &[u8], files: &BTreeMap<Digest, PathBuf>) -> Result<FilledManifest, Failure> {
    // Reserve the memory for the whole manifest now. A growing vector would leave copies of secrets in memory that are not
    // overwritten.
    let mut whole: Vec<u8> = Vec::with_capacity(manifest.len() + MAX_CONTENT_BYTES * files.len());
    let mut rest = manifest;
    while let Some(at) = position_of(rest, FILE.as_bytes()) {
        let (before, mark) = rest.split_at(at);
        let end = position_of(mark, b"@\"").filter(|end| *end > 0);
        let (mark, after) =
            mark.split_at(end.ok_or_else(|| permanent_failure("a file placeholder in the manifest is not closed"))?);
        whole.extend_from_slice(before);
        match file_content(mark, files)? {
            Ok(encoded) => whole.extend_from_slice(encoded.expose()),
            Err(changed) => return Ok(FilledManifest::Changed(changed)),
        }
        rest = &after[CONTENT_END.len_utf8()..];
    }
    whole.extend_from_slice(rest);
    Ok(FilledManifest::Whole(Secret::new(whole)))
}

/// Replaces each mark of an encrypted value in `manifest` by the value.
///
/// # Errors
/// No encrypted file has one of the values.
pub(super) fn fill_values(manifest: &[u8], values: &SecretValues) -> Result<Secret, Failure> {
    let unknown = || permanent_failure("the manifest needs a value that no encrypted file has");
    let manifest = std::str::from_utf8(manifest).map_err(|_| unknown())?;
    let mut pieces = manifest.split(MARK);
    let mut parts = Vec::from_iter(pieces.next().map(str::as_bytes));
    for piece in pieces {
        let (digest, rest) = piece.split_once('@').ok_or_else(unknown)?;
        let value = digest.parse().ok().and_then(|digest| values.get(&digest)).ok_or_else(unknown)?;
        parts.extend([value.expose(), rest.as_bytes()]);
    }
    Ok(Secret::new(parts.concat()))
}

/// The largest size of an object's content in base64, in bytes and with some reserve. etcd accepts no larger request.
const MAX_CONTENT_BYTES: usize = 2 << 20;

/// Returns the content for `mark` in base64, or the mismatch if the file has changed.
fn file_content(mark: &[u8], files: &BTreeMap<Digest, PathBuf>) -> Result<Result<Secret, Mismatch>, Failure> {
    let bad = || permanent_failure("a file placeholder in the manifest has no valid digest");
    let text = std::str::from_utf8(mark).ok().and_then(|mark| mark.strip_prefix(FILE)).ok_or_else(bad)?;
    let wanted: Digest = text.parse().map_err(|_| bad())?;
    let path = files
        .get(&wanted)
        .ok_or_else(|| permanent_failure(format!("the manifest needs an unknown local file with digest {wanted}")))?;
    let unread = |error| permanent_failure_with_cause(&format!("{} can't be read", path.display()), error);
    let content = Secret::new(fs::read(path).map_err(unread)?);
    let found = Digest::of(content.expose());
    if found != wanted {
        let (what, expected, found) = (path.display().to_string(), wanted.to_string(), found.to_string());
        return Ok(Err(Mismatch { what, expected, found }));
    }
    if content.expose().len() > MAX_CONTENT_BYTES / 2 {
        return Err(permanent_failure(format!("{} is too large for a Kubernetes object", path.display())));
    }
    Ok(Ok(Secret::new(BASE64_STANDARD.encode(content.expose()))))
}

/// Returns the position at which `wanted` begins in `text`.
fn position_of(text: &[u8], wanted: &[u8]) -> Option<usize> {
    text.windows(wanted.len()).position(|window| window == wanted)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder_with_file(content: &str) -> (tempfile::TempDir, BTreeMap<Digest, PathBuf>) {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("tls.key");
        fs::write(&path, content).unwrap();
        (folder, [(Digest::of(content), path)].into())
    }

    fn manifest_with_mark(content: &str) -> String {
        format!("{{\"data\":{{\"a\":\"{FILE}{}{CONTENT_END}\",\"b\":\"x\"}}}}", Digest::of(content))
    }

    #[test]
    fn a_mark_is_replaced_by_the_files_content() {
        let (_folder, files) = folder_with_file("key");
        let Ok(FilledManifest::Whole(whole)) = fill_manifest(manifest_with_mark("key").as_bytes(), &files) else {
            panic!("it was not filled")
        };
        assert_eq!(whole.expose(), br#"{"data":{"a":"a2V5","b":"x"}}"#);
    }

    #[test]
    fn a_file_that_changed_since_the_plan_was_made_makes_the_step_stale() {
        let (_folder, files) = folder_with_file("key");
        fs::write(files.values().next().unwrap(), "another").unwrap();
        let Ok(FilledManifest::Changed(mismatch)) = fill_manifest(manifest_with_mark("key").as_bytes(), &files) else {
            panic!("it was filled")
        };
        assert_eq!(mismatch.expected, Digest::of("key").to_string());
        assert!(!format!("{mismatch:?}").contains("another"));
    }

    #[test]
    fn an_unknown_file_is_reported_by_its_digest() {
        let failure = fill_manifest(manifest_with_mark("key").as_bytes(), &BTreeMap::new()).err().unwrap();
        assert!(failure.to_string().contains(&Digest::of("key").to_string()), "{failure}");
    }
}
