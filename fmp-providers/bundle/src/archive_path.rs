//! Paths of files inside archives.

use std::path::{Component, Path, PathBuf};

/// Returns a path inside an archive without `.` and `..`. The result never leads out of the archive.
pub fn path_without_dots(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for component in path.components() {
        match component {
            Component::Normal(name) => plain.push(name),
            Component::ParentDir => _ = plain.pop(),
            Component::Prefix(_) | Component::RootDir | Component::CurDir => {}
        }
    }
    plain
}
