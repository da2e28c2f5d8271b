//! Compares downloads with the digests that their projects publish beside them.
//!
//! The digest comes from the same server as the file. So this check finds damaged and incomplete files, and files that were
//! replaced after the release. If a project publishes no digest, the first build trusts the connection to the server.

use std::{fs, path::Path};

use fmp_core::{Digest, text};

use super::{BuildContext, SourceError};
use crate::{hash::digest_from_text, manifest::Download, tool};

/// Compares the digest `found` of a download with the published digest. If there is no published digest, only reports that.
/// `path` is the path of the download.
///
/// # Errors
/// [`SourceError::Published`] if the digests differ.
pub(super) fn check(
    context: BuildContext<'_>,
    download: &Download,
    found: Digest,
    path: &Path,
) -> Result<(), SourceError> {
    let Some(sums) = &download.sums else { return Ok(()) };
    match published(context, download, sums, path) {
        Ok(wanted) if wanted == found => Ok(()),
        Ok(wanted) => Err(SourceError::Published { url: download.url.as_str().into(), wanted, found }),
        Err(why) => {
            context.downloads.report_unchecked(&download.url, &format!("{sums} {why}"));
            Ok(())
        }
    }
}

/// Returns the published digest, or why there is none.
fn published(context: BuildContext<'_>, download: &Download, sums: &str, path: &Path) -> Result<Digest, String> {
    let bytes = if let Some(program) = context.tools.curl_replacement() {
        let path = path.with_extension("sums");
        tool::curl(program, sums, &path).map_err(|error| format!("can't be downloaded: {error}"))?;
        fs::read(&path).map_err(|error| error.to_string())?
    } else {
        let list = context.downloads.document(sums, "*/*", None);
        list.map_err(|error| format!("can't be downloaded: {error}"))?
    };
    let list = text::decode(&bytes).map_err(|error| error.to_string())?;
    let file = download.url.rsplit('/').next().unwrap_or_default();
    digest_in(&list, file).ok_or_else(|| format!("has no digest of {file}"))
}

/// Finds the digest of `file` in a list as `sha256sum` prints it, or in a text that consists of a digest only.
fn digest_in(list: &str, file: &str) -> Option<Digest> {
    let mut lines = list.lines().map(str::trim).filter(|line| !line.is_empty());
    let entry = |line: &str| {
        let (digest, name) = line.split_once(char::is_whitespace).unwrap_or((line, file));
        let name = name.trim_start().trim_start_matches('*').rsplit('/').next()?.to_owned();
        Some((digest_from_text(digest).ok()?, name))
    };
    lines.find_map(|line| entry(line).filter(|(_, name)| name == file)).map(|(digest, _)| digest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_is_found_in_every_form_that_projects_publish() {
        let (own, other) = (Digest::of("own"), Digest::of("other"));
        for list in [
            own.hex(),
            format!("{}\n", own.hex().to_uppercase()),
            format!("{}  kubelet\n", own.hex()),
            format!("{} *./release/kubelet\r\n", own.hex()),
            format!("{}  kubectl\n{}  kubelet\n", other.hex(), own.hex()),
        ] {
            assert_eq!(digest_in(&list, "kubelet"), Some(own), "{list}");
        }
        for list in [String::new(), "<html></html>".to_owned(), format!("{}  kubectl\n", other.hex())] {
            assert_eq!(digest_in(&list, "kubelet"), None, "{list}");
        }
    }
}
