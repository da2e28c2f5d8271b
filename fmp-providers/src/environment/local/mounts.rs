//! Finds and removes the mounts below a folder.

use std::{
    cmp::Reverse,
    ffi::OsString,
    fs, io,
    os::unix::ffi::OsStringExt as _,
    path::{Path, PathBuf},
    time::Duration,
};

use tokio::time::{Instant, sleep};

use super::{
    EnvironmentError,
    error::file,
    tool::{self, SHORT_TIMEOUT, arg},
};

/// How long to wait until the mounts of killed processes are gone. The kernel removes the namespaces of these processes in the
/// background.
const UNMOUNT_TIMEOUT: Duration = Duration::from_secs(10);

/// The characters that the kernel escapes in its list of mounts (`man 5 proc`).
const ESCAPES: [(&[u8], u8); 4] = [(br"\011", b'\t'), (br"\012", b'\n'), (br"\040", b' '), (br"\134", b'\\')];

/// Returns all mount points at or below `folder`, the innermost first. These are real paths, even if a link leads to `folder`.
fn below(folder: &Path) -> Result<Vec<PathBuf>, EnvironmentError> {
    let folder = match folder.canonicalize() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        other => other.map_err(file("resolving", folder))?,
    };
    let table = Path::new("/proc/self/mountinfo");
    let text = fs::read(table).map_err(file("reading", table))?;
    let lines = text.split(|byte| *byte == b'\n');
    let mut found: Vec<PathBuf> = lines.filter_map(mount_point).filter(|at| at.starts_with(&folder)).collect();
    found.sort_by_key(|at| Reverse(at.components().count()));
    Ok(found)
}

/// Returns whether a file system is mounted at `folder`.
pub(super) fn is_mount_point(folder: &Path) -> Result<bool, EnvironmentError> {
    let real = folder.canonicalize().map_err(file("resolving", folder))?;
    Ok(below(&real)?.contains(&real))
}

/// Returns the mount point in a line of `/proc/self/mountinfo`: the fifth field, unescaped.
fn mount_point(line: &[u8]) -> Option<PathBuf> {
    let mut rest = line.split(|byte| *byte == b' ').nth(4)?;
    let mut path = Vec::with_capacity(rest.len());
    while let Some((first, others)) = rest.split_first() {
        let escaped = ESCAPES.iter().find(|(escape, _)| rest.starts_with(escape));
        path.push(escaped.map_or(*first, |(_, character)| *character));
        rest = escaped.map_or(others, |(escape, _)| &rest[escape.len()..]);
    }
    Some(OsString::from_vec(path).into())
}

/// Unmounts all file systems that are mounted at or below `folder`.
async fn unmount(folder: &Path) -> Result<(), EnvironmentError> {
    let deadline = Instant::now() + UNMOUNT_TIMEOUT;
    loop {
        let Some(path) = below(folder)?.into_iter().next() else { return Ok(()) };
        match tool::run("umount", &[arg(&path)], SHORT_TIMEOUT).await {
            Ok(_) => {}
            Err(_) if Instant::now() > deadline => return Err(EnvironmentError::Mounted { path }),
            // The kernel does not report when it has removed a namespace, so this loop tries to unmount again until the time
            // limit.
            Err(_) => sleep(Duration::from_millis(50)).await,
        }
    }
}

/// Unmounts all file systems in `folder`, and deletes the folder.
pub(super) async fn remove(folder: &Path) -> Result<(), EnvironmentError> {
    unmount(folder).await?;
    let owned = folder.to_owned();
    let removed = tokio::task::spawn_blocking(move || fs::remove_dir_all(owned)).await;
    match removed.unwrap_or_else(|panic| Err(io::Error::other(panic))) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(file("removing", folder)(error)),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn a_mount_point_is_read_with_its_escapes() {
        for (name, path) in [(r"/mnt\0402", "/mnt 2"), (r"/a\134040\011\012b", "/a\\040\t\nb")] {
            let line = format!(r"36 35 98:0 /mnt1 {name} rw,noatime master:1 - ext3 /dev/root rw");
            assert_eq!(mount_point(line.as_bytes()), Some(PathBuf::from(path)));
        }
    }

    #[test]
    fn inner_mounts_come_before_outer_ones() {
        let all = below(Path::new("/")).unwrap();
        assert!(all.len() > 1);
        let deeper = |pair: &[PathBuf]| pair[0].components().count() >= pair[1].components().count();
        assert!(all.windows(2).all(deeper), "{all:?}");
    }

    /// The environment variable that passes the folder to the test below. The test runs itself again in a separate mount
    /// namespace.
    const FOLDER: &str = "FMP_TEST_FOLDER_WITH_MOUNTS";

    /// `/var/lib/fmp-local` may be a link to a larger disk.
    #[tokio::test]
    async fn what_is_mounted_in_a_machine_behind_a_link_is_kept() {
        if let Some(folder) = std::env::var_os(FOLDER).map(PathBuf::from) {
            let machine = folder.join("link/machine");
            assert!(is_mount_point(&machine.join("root")).unwrap());
            return remove(&machine).await.unwrap();
        }
        if !crate::prerequisites::has_user_namespaces() {
            return;
        }
        let folder = tempfile::tempdir().unwrap();
        for path in ["theirs", "disk/machine/root"] {
            fs::create_dir_all(folder.path().join(path)).unwrap();
        }
        fs::write(folder.path().join("theirs/data"), "precious").unwrap();
        std::os::unix::fs::symlink(folder.path().join("disk"), folder.path().join("link")).unwrap();
        let script = r#"cd "$FMP_TEST_FOLDER_WITH_MOUNTS" && mount --bind theirs disk/machine/root && exec "$@""#;
        let name = "environment::local::mounts::tests::what_is_mounted_in_a_machine_behind_a_link_is_kept";
        let mut again = Command::new("unshare");
        again.args(["--map-root-user", "--mount", "sh", "-c", script, "sh"]).arg(std::env::current_exe().unwrap());
        let output = again.args(["--exact", name]).env(FOLDER, folder.path()).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
        assert_eq!(fs::read_to_string(folder.path().join("theirs/data")).unwrap(), "precious");
        assert!(!folder.path().join("disk/machine").exists());
    }
}
