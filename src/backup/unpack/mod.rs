//! Unpacks the decrypted archive of a backup, and checks its files. `fuzz/` compiles this file too, so it imports nothing of its crate.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{DirBuilder, File},
    io::{self, ErrorKind, Read},
    os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _},
    path::{Component, Path},
};

use fmp_core::{
    Digest,
    backup::{Backup, DESCRIPTION, FORMAT},
    resource::{Holding, KeyKind, KeyNumber},
    spec::{KeySet, Keys},
};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

/// The size in bytes up to which a description is read. That of a large cluster has a few kilobytes.
const LARGEST_DESCRIPTION: u64 = 16 << 20;

/// The advice for a backup that can't be used.
const TAKE_ANOTHER: &str = "nothing was changed; take another copy of this backup, or another backup";

/// What a backup must have so that it can bring back the cluster of `cluster.toml`.
pub(super) struct WantedContent {
    /// The name of the cluster.
    pub(super) cluster: String,
    /// The paths of the files that every main has.
    pub(super) files: BTreeSet<&'static str>,
    /// The keys that the cluster accepts.
    pub(super) keys: Keys,
}

/// Writes the files of the archive into `folder`, and compares them with the description at its beginning.
pub(super) fn unpack(stream: impl Read, folder: &Path, wanted: &WantedContent) -> miette::Result<Backup> {
    // The text of an error may quote bytes of a damaged archive, so only its kind is shown.
    let damaged = |error: io::Error| miette!(help = TAKE_ANOTHER, "it is cut or damaged: {}", error.kind());
    let mut archive = tar::Archive::new(stream);
    let mut description: Option<Backup> = None;
    let mut left = BTreeMap::new();
    for entry in archive.entries().map_err(damaged)? {
        let mut entry = entry.map_err(damaged)?;
        let kind = entry.header().entry_type();
        if kind.is_dir() {
            continue;
        }
        let name = plain_name(&entry.path().map_err(damaged)?).filter(|_| kind.is_file());
        let name = name.ok_or_else(|| {
            miette!(help = TAKE_ANOTHER, "it contains an entry that is not a regular file with a plain name")
        })?;
        if description.is_none() {
            let read = read_description(&name, &mut entry, wanted)?;
            left.clone_from(&read.files);
            description = Some(read);
            continue;
        }
        let digest: Digest = left.remove(&name).ok_or_else(|| {
            miette!(help = TAKE_ANOTHER, "its description does not list {name}, or lists it only once")
        })?;
        let found =
            write_private_file(folder, &name, &mut entry).and_then(|()| fmp_bundle::digest_of(&folder.join(&name)));
        let found = found.map_err(damaged)?;
        if found != digest {
            return Err(miette!(help = TAKE_ANOTHER, "its file {name} is damaged"));
        }
    }
    // age checks the last part of its input only when all output was read.
    io::copy(&mut archive.into_inner(), &mut io::sink()).map_err(damaged)?;
    let description = description.ok_or_else(|| miette!(help = TAKE_ANOTHER, "it is empty"))?;
    if !left.is_empty() {
        let missing = left.into_keys().collect::<Vec<_>>().join(", ");
        return Err(miette!(help = TAKE_ANOTHER, "it was cut: {missing} are missing"));
    }
    check_id(&description, folder)?;
    Ok(description)
}

/// The name of a file in the archive without `./`. `None` if the name leads out of the archive's folder.
fn plain_name(path: &Path) -> Option<String> {
    let mut names = Vec::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::Normal(name) => names.push(name.to_str()?),
            Component::Prefix(_) | Component::RootDir | Component::ParentDir => return None,
        }
    }
    Some(names.join("/"))
}

fn read_description(name: &str, content: &mut impl Read, wanted: &WantedContent) -> miette::Result<Backup> {
    if name != DESCRIPTION {
        return Err(miette!(
            help = TAKE_ANOTHER,
            "it is not an fmp backup: it begins with {name}, not with {DESCRIPTION}"
        ));
    }
    let read: Result<Backup, _> = serde_json::from_reader(content.take(LARGEST_DESCRIPTION));
    let backup = read.map_err(|error| miette!(help = TAKE_ANOTHER, "its description can't be read: {error}"))?;
    if backup.format != FORMAT {
        return Err(miette!(
            help = "use the release of fmp that made the backup, or a later one",
            "it has format {}, and this release reads format {FORMAT}",
            backup.format
        ));
    }
    if backup.cluster != wanted.cluster {
        return Err(miette!(
            help = "nothing was changed; name the cluster.toml of that cluster with `--file`",
            "it is a backup of the cluster {}, and cluster.toml describes {}",
            backup.cluster,
            wanted.cluster
        ));
    }
    check_keys(&backup, &wanted.keys)?;
    let missing = backup.missing(wanted.files.iter().copied());
    if !missing.is_empty() {
        let missing = missing.into_iter().collect::<Vec<_>>().join(", ");
        return Err(miette!(
            help = TAKE_ANOTHER,
            "it is incomplete, and can't bring the cluster back without {missing}"
        ));
    }
    Ok(backup)
}

/// Checks that `cluster.toml` accepts exactly the keys that the cluster had when the backup was made. With fewer keys, API
/// servers could not read some of its Secrets.
fn check_keys(backup: &Backup, wanted: &Keys) -> miette::Result<()> {
    for kind in KeyKind::ALL {
        let (had, KeySet { used, accepted }) = (backup.keys(kind), wanted.of(kind));
        // Without any key, the backup is incomplete.
        let Some(last) = had.last().filter(|_| had != accepted) else { continue };
        let used = if had.contains(&used) { used } else { *last };
        let numbers = |keys: &BTreeSet<KeyNumber>| keys.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        return Err(miette!(
            help = format!(
                "nothing was changed; to use this backup, write `use = {used}` and `accept = [{}]` under [keys.{kind}]",
                numbers(&had)
            ),
            "its cluster accepted other keys: {} under [keys.{kind}], and cluster.toml accepts {}",
            numbers(&had),
            numbers(&accepted)
        ));
    }
    Ok(())
}

/// Checks that the description and the files of the main belong to the same cluster.
fn check_id(description: &Backup, folder: &Path) -> miette::Result<()> {
    let Some(path) = Holding::ClusterId.public_path() else { return Ok(()) };
    let id = std::fs::read_to_string(folder.join(Backup::name_of_host_file(path)));
    let id = id.into_diagnostic().wrap_err("the id of its cluster can't be read")?;
    if id.trim_end() == description.cluster_id {
        return Ok(());
    }
    Err(miette!(
        help = TAKE_ANOTHER,
        "its files are those of the cluster {}, not of {}",
        id.trim_end(),
        description.cluster_id
    ))
}

/// Writes a new file that only this user can read, and creates the folders in its name. `folder` itself must exist: if it was removed
/// because the program ends, it does not appear again.
pub(super) fn write_private_file(folder: &Path, name: &str, content: &mut impl Read) -> io::Result<()> {
    let mut parent = folder.to_owned();
    for part in Path::new(name).parent().into_iter().flat_map(Path::components) {
        parent.push(part);
        match DirBuilder::new().mode(0o700).create(&parent) {
            Err(error) if error.kind() != ErrorKind::AlreadyExists => return Err(error),
            Ok(()) | Err(_) => {}
        }
    }
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(folder.join(name))?;
    io::copy(content, &mut file).map(drop)
}

#[cfg(test)]
mod tests;
