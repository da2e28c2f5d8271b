//! Decrypts manifests with sops. The decrypted text stays in memory.

use std::path::{self, Path};

use fmp_core::manifest::{ManifestFile, sops::DecryptedFile};
use miette::{IntoDiagnostic as _, miette};

use super::programs;
use crate::Files;

pub(super) const PROGRAM: &str = "sops";

const ONLY_VALUES: &str = "decrypt the file, and encrypt it again with `sops encrypt --encrypted-regex '^(data|stringData)$'`; \
                           this command then needs neither sops nor a key";

/// Decrypts the file at `path`. sops finds the key as usual, for example by `SOPS_AGE_KEY_FILE`, so it gets the whole environment.
///
/// A reader that skips Secrets needs sops only if more than the values is encrypted: without the name of a Secret there is no plan.
pub(super) fn decrypt(files: &Files, path: &Path, file: ManifestFile) -> miette::Result<DecryptedFile> {
    if let Some(empty) = files.skips_secrets.then(|| DecryptedFile::without_values(&file)).flatten() {
        return Ok(empty);
    }
    let mut sops = match programs::command(files, PROGRAM) {
        Err(_) if files.skips_secrets => {
            let why = "more than its values is encrypted, and sops is not installed";
            return Err(miette!(help = ONLY_VALUES, "{} can't be decrypted: {why}", file.name));
        }
        found => found?,
    };
    let ended = programs::run(sops.arg("--decrypt").arg(path::absolute(path).into_diagnostic()?), PROGRAM)?;
    // The messages of sops are not shown, because one of them has a digest of all values. The numbers are in
    // https://github.com/getsops/sops/blob/v3.9.0/cmd/sops/codes/codes.go.
    let (why, help) = match ended.status {
        Some(0) => return Ok(DecryptedFile { file, content: ended.output }),
        Some(128) if files.skips_secrets => {
            ("no key on this computer fits, and more than its values is encrypted", ONLY_VALUES)
        }
        Some(128) => ("no key on this computer fits", "name the file with your age key in SOPS_AGE_KEY_FILE"),
        Some(25 | 51 | 52) => ("it was changed without sops", "restore the file, and change it with `sops edit`"),
        _ => ("sops has failed", "`sops decrypt` says why"),
    };
    Err(miette!(help = help, "{} can't be decrypted: {why}", file.name))
}
