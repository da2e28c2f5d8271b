//! `deb`: takes one file from a Debian package, which this computer's apt downloads.
//!
//! This source is for C programs of projects that publish no binaries, and for sites that can only reach a Debian mirror. apt
//! verifies the package with the keys that this computer trusts. Debian may build the same version again with other bytes, so a
//! lock with such a file is only valid for one site. apt installs nothing on this computer.

use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use super::{BuildContext, SourceError};
use crate::{manifest::DebFile, tool};

/// The time limit for downloading a package. 50 MB over a connection of 0.6 Mbit/s take this long.
const DOWNLOAD_LIMIT: Duration = Duration::from_mins(12);

/// The time limit for unpacking a package and for reading its fields.
pub(super) const UNPACK_LIMIT: Duration = Duration::from_mins(5);

pub(super) fn make(
    context: BuildContext<'_>,
    file: &DebFile,
    wanted: &str,
    scratch: &Path,
) -> Result<PathBuf, SourceError> {
    let DebFile { package, file } = file;
    let mut apt = Command::new(&context.tools.apt_get);
    // The programs of a bundle are for Linux on amd64, whatever processor this computer has.
    apt.args(["--quiet=2", "download"]).arg(format!("{package}:amd64")).current_dir(scratch);
    tool::run(&mut apt, DOWNLOAD_LIMIT)?;
    let archive = downloaded(scratch)?;
    let found = version(context, &archive)?;
    if upstream(&found) != wanted {
        let (package, wanted) = (package.clone(), wanted.to_owned());
        return Err(SourceError::Package { package, found, wanted });
    }
    let root = scratch.join("root");
    unpack(context, &archive, &root)?;
    let file = root.join(file);
    fs::metadata(&file).map_err(SourceError::file(&file))?;
    Ok(file)
}

/// Returns the path of the only package that apt has downloaded to `scratch`. apt chooses the name of the file.
fn downloaded(scratch: &Path) -> Result<PathBuf, SourceError> {
    let package = archives(scratch).map_err(SourceError::file(scratch))?.pop();
    let nothing = || io::Error::other("apt-get ended well and left no package here");
    package.ok_or_else(nothing).map_err(SourceError::file(scratch))
}

/// Returns the paths of all Debian packages in `folder`.
pub(super) fn archives(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut archives = Vec::new();
    for entry in fs::read_dir(folder)? {
        archives.extend(Some(entry?.path()).filter(|path| path.extension().is_some_and(|kind| kind == "deb")));
    }
    Ok(archives)
}

/// Returns the complete version of the package `archive`.
pub(super) fn version(context: BuildContext<'_>, archive: &Path) -> Result<String, SourceError> {
    let mut field = Command::new(&context.tools.dpkg_deb);
    let found = tool::run(field.arg("--field").arg(archive).arg("Version"), UNPACK_LIMIT)?;
    Ok(found.trim().to_owned())
}

/// Unpacks the files of the package `archive` into the folder `root`.
pub(super) fn unpack(context: BuildContext<'_>, archive: &Path, root: &Path) -> Result<(), SourceError> {
    let mut unpack = Command::new(&context.tools.dpkg_deb);
    tool::run(unpack.arg("--extract").arg(archive).arg(root), UNPACK_LIMIT)?;
    Ok(())
}

/// Returns upstream's part of a Debian version: the text without the epoch before `:` and without the revision after the last `-`
/// ([Debian's policy](https://www.debian.org/doc/debian-policy/ch-controlfields.html#version)).
pub(super) fn upstream(version: &str) -> &str {
    let version = version.split_once(':').map_or(version, |(_, rest)| rest);
    version.rsplit_once('-').map_or(version, |(upstream, _)| upstream)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_upstream_version_is_between_epoch_and_revision() {
        for (debian, ours) in [("1:1.35.0-4+deb12u1+b1", "1.35.0"), ("2.1-rc1-1", "2.1-rc1"), ("20230101", "20230101")]
        {
            assert_eq!(upstream(debian), ours);
        }
    }
}
