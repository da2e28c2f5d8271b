//! `packages`: makes an image from Debian packages and their dependencies, which this computer's apt downloads.
//!
//! This source is for sites that can only reach a Debian mirror. apt resolves the dependencies as if no package was installed, so
//! the image does not depend on this computer. apt installs nothing on this computer and needs no root rights. The scripts of the
//! packages do not run, so accounts, caches and alternatives that they would create are missing in the image. The bytes of the
//! image depend only on the packages and on `bundle.toml`.

mod layer;

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use fmp_core::bundle::Kind;

use super::{
    BuildContext, SourceError, deb,
    image::{self, Run},
};
use crate::{manifest::Packages, tool};

/// The time limit for downloading packages. 100 MB over a connection of 0.6 Mbit/s take a little less time.
const DOWNLOAD_LIMIT: Duration = Duration::from_mins(25);

/// The environment variable with the folders in which Debian installs programs.
const PATH: &str = "PATH=/usr/sbin:/usr/bin";

pub(super) fn make(
    context: BuildContext<'_>,
    kind: &Kind,
    packages: &Packages,
    wanted: &str,
    scratch: &Path,
) -> Result<PathBuf, SourceError> {
    let Kind::Image(reference) = kind else { unreachable!("the decoder refuses to install into what is no image") };
    let archives = download(context, packages, scratch)?;
    has_version(context, packages, &archives, wanted)?;
    let root = unpack(context, packages, &archives, scratch)?;
    let (layer, image) = (scratch.join("layer.tar"), scratch.join("image.tar"));
    let files = layer::content(&root, packages)?;
    let range = layer::write(&layer, &files).map_err(SourceError::file(&layer))?;
    let user = format!("{0}:{0}", packages.account.id);
    let run = Run { user: Some(&user), env: &[PATH], entrypoint: &packages.entrypoint };
    image::write(&image, reference, run, &range).map_err(SourceError::file(&image))?;
    Ok(image)
}

/// Downloads all needed packages. Returns the path of each package's file, by the package's name.
fn download(
    context: BuildContext<'_>,
    packages: &Packages,
    scratch: &Path,
) -> Result<BTreeMap<String, PathBuf>, SourceError> {
    let (archives, status) = (scratch.join("archives"), scratch.join("status"));
    let partial = archives.join("partial");
    fs::create_dir_all(&partial).map_err(SourceError::file(&partial))?;
    fs::write(&status, "").map_err(SourceError::file(&status))?;
    let mut apt = Command::new(&context.tools.apt_get);
    apt.args(["--quiet=2", "--assume-yes", "--download-only", "--no-install-recommends"]);
    apt.arg("--option").arg(format!("Dir::State::status={}", status.display()));
    apt.arg("--option").arg(format!("Dir::Cache::archives={}", archives.display()));
    // apt would lock the list of installed packages. No other process uses the list in `scratch`, so no lock is needed.
    apt.args(["--option", "Debug::NoLocking=true"]);
    // apt would switch to another user for downloads. This user can't write to `scratch`.
    apt.args(["--option", "APT::Sandbox::User=root"]);
    // The images of a bundle are for Linux on amd64, whatever processor this computer has.
    apt.args(["--option", "APT::Architecture=amd64", "install"]);
    apt.args(packages.install.iter().map(|package| format!("{package}:amd64"))).current_dir(scratch);
    tool::run(&mut apt, DOWNLOAD_LIMIT)?;
    downloaded(&archives).map_err(SourceError::file(&archives))
}

/// Returns the downloaded files by the names of their packages. apt names a file after its package, for example
/// `redis-server_5%3a7.0.15-1_amd64.deb`, and the name of a package has no `_`.
fn downloaded(archives: &Path) -> io::Result<BTreeMap<String, PathBuf>> {
    let named = |path: PathBuf| {
        let name = path.file_name()?.to_string_lossy().into_owned();
        Some((name.split_once('_')?.0.to_owned(), path))
    };
    Ok(deb::archives(archives)?.into_iter().filter_map(named).collect())
}

/// Checks that the first package has the version `wanted`. `wanted` is the package's complete upstream version or only its first
/// numbers, because Debian publishes corrections of a package under new numbers.
fn has_version(
    context: BuildContext<'_>,
    packages: &Packages,
    archives: &BTreeMap<String, PathBuf>,
    wanted: &str,
) -> Result<(), SourceError> {
    let package = &packages.install[0];
    let archive = archives.get(package).ok_or_else(|| SourceError::Unbrought { what: package.clone() })?;
    let found = deb::version(context, archive)?;
    let version = deb::upstream(&found);
    if version == wanted || version.strip_prefix(wanted).is_some_and(|rest| rest.starts_with('.')) {
        Ok(())
    } else {
        let (package, wanted) = (package.clone(), wanted.to_owned());
        Err(SourceError::Package { package, found, wanted })
    }
}

/// Unpacks all packages except those in `without` into one folder, in the order of their names. Returns the folder.
fn unpack(
    context: BuildContext<'_>,
    packages: &Packages,
    archives: &BTreeMap<String, PathBuf>,
    scratch: &Path,
) -> Result<PathBuf, SourceError> {
    if let Some(unmet) = packages.without.iter().find(|package| !archives.contains_key(*package)) {
        return Err(SourceError::Unbrought { what: unmet.clone() });
    }
    let root = scratch.join("root");
    fs::create_dir(&root).map_err(SourceError::file(&root))?;
    for (_, archive) in archives.iter().filter(|(package, _)| !packages.without.contains(package)) {
        deb::unpack(context, archive, &root)?;
    }
    Ok(root)
}

#[cfg(test)]
mod tests {
    use tempfile::TempDir;

    use super::*;

    #[test]
    fn the_name_of_a_package_is_read_from_its_file_name() {
        let folder = TempDir::new().unwrap();
        for name in ["libc6_2.36-9+deb12u14_amd64.deb", "redis-server_5%3a7.0.15-1_amd64.deb", "lock", "partial"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        let found = downloaded(folder.path()).unwrap();
        assert_eq!(found.keys().collect::<Vec<_>>(), ["libc6", "redis-server"]);
    }
}
