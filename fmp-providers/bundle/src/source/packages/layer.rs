//! Builds the layer of an image of packages: selects the files, and sets their owners and modes.
//!
//! This module decides which files are left out of every image, and creates the files that no package contains. It does not know
//! how packages are downloaded. Read [`content`] first.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    os::unix::fs::PermissionsExt as _,
    path::{Component, Path, PathBuf},
};

use tar::{EntryType, Header};

use super::super::{SourceError, oci::FileRange};
use crate::{
    hash::Hashed,
    manifest::{Account, Packages},
};

/// Folders with files that only people read. They are left out, with all files and folders below them.
const DOCUMENTATION: &[&str] = &[
    "usr/share/bug",
    "usr/share/doc",
    "usr/share/doc-base",
    "usr/share/info",
    "usr/share/lintian",
    "usr/share/locale",
    "usr/share/man",
];

/// The name of the files in `usr/share/doc` that stay in the image. They contain the licences of the packages.
const LICENCE: &str = "copyright";

/// Folders of the root that are links since [Debian 12](https://wiki.debian.org/UsrMerge). Packages still have files with these
/// folders in their paths.
const FOLDERS_IN_USR: [&str; 4] = ["bin", "lib", "lib64", "sbin"];

/// The content of the image at one path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Content {
    Folder,
    /// A folder in which every user may write.
    Shared,
    /// A file of a package. The value is the path of the unpacked file on this computer.
    File(PathBuf),
    Text(String),
    Link(PathBuf),
}

/// Returns the content of the image by path: the files below `root` except those that are left out, and the files that no package
/// contains.
pub(super) fn content(root: &Path, packages: &Packages) -> Result<BTreeMap<PathBuf, Content>, SourceError> {
    let mut content = BTreeMap::new();
    collect_files(root, root, packages, &mut content).map_err(SourceError::file(root))?;
    if let Some(unmet) = packages.leave_out.iter().find(|path| root.join(path).symlink_metadata().is_err()) {
        return Err(SourceError::Unbrought { what: unmet.display().to_string() });
    }
    for name in FOLDERS_IN_USR {
        let target = Path::new("usr").join(name);
        if content.contains_key(&target) {
            content.insert(PathBuf::from(name), Content::Link(target));
        }
    }
    content.insert(PathBuf::from("tmp"), Content::Shared);
    content.insert(PathBuf::from("etc"), Content::Folder);
    for (name, text) in base_files(&packages.account) {
        content.insert(Path::new("etc").join(name), Content::Text(text));
    }
    Ok(content)
}

/// Returns the files in `/etc` that no package contains. They list the users and groups, and say that names in the container's
/// `hosts` file have priority over DNS.
fn base_files(Account { name, id }: &Account) -> [(&'static str, String); 3] {
    [
        ("group", format!("root:x:0:\n{name}:x:{id}:\n")),
        ("passwd", format!("root:x:0:0:root:/:/usr/sbin/nologin\n{name}:x:{id}:{id}:{name}:/tmp:/usr/sbin/nologin\n")),
        ("nsswitch.conf", "passwd: files\ngroup: files\nhosts: files dns\n".to_owned()),
    ]
}

/// Adds the files in `folder` and below it to `content`. `folder` is `root` or a folder below it.
fn collect_files(
    root: &Path,
    folder: &Path,
    packages: &Packages,
    content: &mut BTreeMap<PathBuf, Content>,
) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let (path, kind) = entry.and_then(|entry| Ok((entry.path(), entry.file_type()?)))?;
        let inside = path.strip_prefix(root).expect("it was found below the root");
        if packages.leave_out.iter().any(|left_out| inside.starts_with(left_out)) {
            continue;
        }
        let here = path_in_usr(inside);
        if kind.is_dir() {
            if !is_documentation(&here) {
                content.insert(here, Content::Folder);
            }
            collect_files(root, &path, packages, content)?;
        } else if !is_documentation(&here) || here.ends_with(LICENCE) {
            let folders = here.ancestors().skip(1).filter(|folder| !folder.as_os_str().is_empty());
            folders.for_each(|folder| drop(content.insert(folder.to_owned(), Content::Folder)));
            // A link such as `/bin` is left out here, because `content` creates these links.
            if kind.is_symlink() && !FOLDERS_IN_USR.iter().any(|name| inside == Path::new(name)) {
                content.insert(here, Content::Link(fs::read_link(&path)?));
            } else if kind.is_file() {
                content.insert(here, Content::File(path));
            }
        }
    }
    Ok(())
}

/// Returns the path of a file after folders such as `/bin` have become links to folders in `/usr`.
fn path_in_usr(path: &Path) -> PathBuf {
    let first = path.components().next();
    let is_merged = |part| FOLDERS_IN_USR.iter().any(|name| part == Component::Normal(name.as_ref()));
    if first.is_some_and(is_merged) { Path::new("usr").join(path) } else { path.to_owned() }
}

fn is_documentation(path: &Path) -> bool {
    DOCUMENTATION.iter().any(|folder| path.starts_with(folder))
}

/// Writes the layer to `path`, with its files in the order of their paths. root owns all files. The mode of a file depends only
/// on whether the file is a program.
pub(super) fn write(path: &Path, content: &BTreeMap<PathBuf, Content>) -> io::Result<FileRange> {
    let mut tar = tar::Builder::new(Hashed::new(File::create(path)?));
    for (path, content) in content {
        match content {
            Content::Folder => tar.append_data(&mut header(EntryType::Directory, 0o755, 0), path, io::empty())?,
            Content::Shared => tar.append_data(&mut header(EntryType::Directory, 0o1777, 0), path, io::empty())?,
            Content::File(source) => {
                let file = File::open(source)?;
                let metadata = file.metadata()?;
                let mode = if metadata.permissions().mode() & 0o111 == 0 { 0o644 } else { 0o755 };
                tar.append_data(&mut header(EntryType::Regular, mode, metadata.len()), path, file)?;
            }
            Content::Text(text) => {
                tar.append_data(&mut header(EntryType::Regular, 0o644, text.len() as u64), path, text.as_bytes())?;
            }
            Content::Link(target) => tar.append_link(&mut header(EntryType::Symlink, 0o777, 0), path, target)?,
        }
    }
    let (_, digest, size) = tar.into_inner()?.finish();
    Ok(FileRange { digest, size, path: path.to_owned(), offset: 0 })
}

fn header(kind: EntryType, mode: u32, size: u64) -> Header {
    let mut header = Header::new_gnu();
    header.set_entry_type(kind);
    header.set_mode(mode);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(0);
    header.set_size(size);
    header
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use tempfile::TempDir;

    use super::*;

    fn packages(leave_out: &[&str]) -> Packages {
        Packages {
            install: vec!["postgresql-15".to_owned()],
            without: Vec::new(),
            leave_out: leave_out.iter().map(PathBuf::from).collect(),
            account: Account { name: "postgres".to_owned(), id: 999 },
            entrypoint: vec!["/bin/sh".to_owned()],
        }
    }

    /// Creates a folder with the files `names`, as if packages had been unpacked there. A name with `@` at its end becomes a
    /// link.
    fn root_with_files(names: &[&str]) -> TempDir {
        let root = TempDir::new().unwrap();
        for name in names {
            let path = root.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            match name.strip_suffix('@') {
                Some(link) => symlink("there", root.path().join(link)).unwrap(),
                None => fs::write(&path, name).unwrap(),
            }
        }
        root
    }

    fn content_lines(content: &BTreeMap<PathBuf, Content>) -> Vec<String> {
        let tell = |(path, content): (&PathBuf, &Content)| match content {
            Content::Folder => format!("{}/", path.display()),
            Content::Shared => format!("{}/ for all", path.display()),
            Content::File(_) | Content::Text(_) => path.display().to_string(),
            Content::Link(target) => format!("{} -> {}", path.display(), target.display()),
        };
        content.iter().map(tell).filter(|line| !line.starts_with("etc/")).collect()
    }

    #[test]
    fn a_layer_has_links_to_usr_and_licences_but_no_other_documentation() {
        let names =
            ["bin/dash", "bin/sh@", "lib64/ld.so@", "usr/share/doc/dash/copyright", "usr/share/doc/dash/README"];
        let root = root_with_files(&names);
        fs::create_dir_all(root.path().join("var/lib/empty")).unwrap();
        fs::create_dir_all(root.path().join("usr/share/man/man1")).unwrap();
        let content = content(root.path(), &packages(&[])).unwrap();
        let wanted = [
            "bin -> usr/bin",
            "lib64 -> usr/lib64",
            "tmp/ for all",
            "usr/",
            "usr/bin/",
            "usr/bin/dash",
            "usr/bin/sh -> there",
            "usr/lib64/",
            "usr/lib64/ld.so -> there",
            "usr/share/",
            "usr/share/doc/",
            "usr/share/doc/dash/",
            "usr/share/doc/dash/copyright",
            "var/",
            "var/lib/",
            "var/lib/empty/",
        ];
        assert_eq!(content_lines(&content), wanted);
        let Content::Text(accounts) = &content[Path::new("etc/passwd")] else { panic!("it is a text") };
        assert!(accounts.contains("\npostgres:x:999:999:"), "{accounts}");
    }

    #[test]
    fn an_excluded_folder_is_removed_with_its_content_and_must_exist() {
        let root = root_with_files(&["usr/lib/pg/bitcode/a.bc", "usr/lib/pg/postgres"]);
        let left = content(root.path(), &packages(&["usr/lib/pg/bitcode"])).unwrap();
        assert_eq!(
            content_lines(&left),
            ["lib -> usr/lib", "tmp/ for all", "usr/", "usr/lib/", "usr/lib/pg/", "usr/lib/pg/postgres"]
        );
        let error = content(root.path(), &packages(&["usr/lib/pq"])).unwrap_err();
        assert!(matches!(error, SourceError::Unbrought { what } if what == "usr/lib/pq"));
    }

    #[test]
    fn the_same_files_in_any_order_give_the_same_layer() {
        let (names, place) = (["usr/bin/a", "usr/bin/b", "usr/lib/x@"], TempDir::new().unwrap());
        let layer = |names: &[&str], mode: u32| {
            let root = root_with_files(names);
            fs::set_permissions(root.path().join("usr/bin/a"), fs::Permissions::from_mode(mode)).unwrap();
            write(&place.path().join("layer"), &content(root.path(), &packages(&[])).unwrap()).unwrap().digest
        };
        let reversed: Vec<&str> = names.iter().rev().copied().collect();
        assert_eq!(layer(&names, 0o755), layer(&reversed, 0o4511), "no program changes who runs it");
        assert_ne!(layer(&names, 0o755), layer(&names, 0o644));
        assert_ne!(
            layer(&names, 0o755),
            layer(&names[1..].iter().chain(&["usr/bin/a", "usr/c"]).copied().collect::<Vec<_>>(), 0o755)
        );
    }
}
