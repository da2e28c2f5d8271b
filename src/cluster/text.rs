//! Reads the text files of users, with a limit for their size.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

use fmp_core::text;
use miette::{IntoDiagnostic as _, WrapErr as _};

/// The size in bytes of the largest text file that FMP reads. An observation of 5,000 hosts has a quarter of this size.
const LARGEST_TEXT: u64 = 1 << 30;

fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)?.take(LARGEST_TEXT + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > LARGEST_TEXT {
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, "this is larger than 1 GiB, the limit for text files"));
    }
    Ok(bytes)
}

/// Reads a text file in any encoding that [`text::decode`] knows.
pub(crate) fn read(path: &Path) -> miette::Result<String> {
    let text = read_bytes(path).and_then(|bytes| Ok(text::decode(&bytes)?.into_owned()));
    text.into_diagnostic().wrap_err_with(|| path.display().to_string())
}

/// Reads a text file without any change, because its digest is known.
pub(crate) fn read_unchanged(path: &Path) -> miette::Result<String> {
    let text = read_bytes(path).and_then(|bytes| Ok(text::utf8(&bytes)?.to_owned()));
    text.into_diagnostic().wrap_err_with(|| path.display().to_string())
}
