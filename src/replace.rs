//! Replaces a file on this computer, so that a reader sees either the old content or the whole new one.

use std::{
    fs::{self, Permissions},
    io::{self, BufWriter, Write},
    os::unix::fs::PermissionsExt as _,
    path::Path,
};

use miette::{IntoDiagnostic as _, WrapErr as _, miette};
use tempfile::Builder;

/// The usual mode of a new file, from which the umask removes rights.
const DEFAULT_MODE: u32 = 0o666;

/// The mode of plans and support archives. Only their owner may read them, because they name hosts, addresses and versions.
pub(crate) const PRIVATE_MODE: u32 = 0o600;

/// Replaces a file atomically: writes a temporary file in the same folder and renames it. Without a `mode` the file gets the
/// usual one. Writes directly to anything that is not a regular file, such as `/dev/stdout`.
pub(crate) fn replace_file(
    path: &Path,
    mode: Option<u32>,
    write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> miette::Result<()> {
    // Replace the file to which a link leads, not the link.
    let path = &fs::canonicalize(path).unwrap_or_else(|_| path.to_owned());
    if fs::metadata(path).is_ok_and(|there| !there.is_file()) {
        let into = || write(&mut fs::File::options().write(true).open(path)?);
        return into().into_diagnostic().wrap_err_with(|| format!("{} can't be written", path.display()));
    }
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let name = path.file_name().ok_or_else(|| miette!("{} names no file", path.display()))?;
    let written = || -> io::Result<()> {
        // A unique name, so that two programs can write the same file at the same time.
        let mut temporary = Builder::new()
            .prefix(&format!(".{}.", name.display()))
            .suffix(".tmp")
            .permissions(Permissions::from_mode(mode.unwrap_or(DEFAULT_MODE)))
            .tempfile_in(folder)?;
        let mut out = BufWriter::new(&mut temporary);
        write(&mut out)?;
        out.flush()?;
        drop(out);
        temporary.as_file().sync_all()?;
        temporary.persist(path).map(drop).map_err(|failed| failed.error)
    };
    written().into_diagnostic().wrap_err_with(|| format!("{} can't be written", path.display()))
}

#[cfg(test)]
mod tests {
    use std::{
        os::unix::fs::{FileTypeExt as _, MetadataExt as _, symlink},
        process::Command,
        sync::Barrier,
        thread,
    };

    use super::*;

    #[test]
    fn two_writers_of_one_file_do_not_mix_their_content() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("out");
        let both_are_in_the_middle = Barrier::new(2);
        let write = &|text: &str| {
            replace_file(&path, Some(0o600), |out| {
                out.write_all(text.as_bytes())?;
                both_are_in_the_middle.wait();
                out.write_all(text.as_bytes())
            })
        };
        thread::scope(|scope| {
            let both = ["one", "two"].map(|text| scope.spawn(move || write(text)));
            both.into_iter().for_each(|writer| writer.join().unwrap().unwrap());
        });
        let text = fs::read_to_string(&path).unwrap();
        assert!(text == "oneone" || text == "twotwo", "{text}");
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1, "no temporary file is left");
    }

    #[test]
    fn links_and_pipes_are_written_to_and_not_replaced() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name);
        symlink("file", at("link")).unwrap();
        fs::write(at("file"), "before").unwrap();
        replace_file(&at("link"), None, |out| out.write_all(b"after")).unwrap();
        assert!(fs::symlink_metadata(at("link")).unwrap().is_symlink());
        assert_eq!(fs::read_to_string(at("file")).unwrap(), "after");
        assert!(Command::new("mkfifo").arg(at("pipe")).status().unwrap().success());
        let reader = thread::spawn({
            let pipe = at("pipe");
            move || fs::read_to_string(pipe).unwrap()
        });
        replace_file(&at("pipe"), None, |out| out.write_all(b"told")).unwrap();
        assert_eq!(reader.join().unwrap(), "told");
        assert!(fs::metadata(at("pipe")).unwrap().file_type().is_fifo());
    }

    #[test]
    fn a_failed_write_leaves_the_old_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("out");
        fs::write(&path, "before").unwrap();
        let failed = replace_file(&path, None, |out| {
            out.write_all(b"half")?;
            Err(io::ErrorKind::StorageFull.into())
        });
        assert!(failed.is_err());
        assert_eq!(fs::read_to_string(&path).unwrap(), "before");
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
    }
}
