//! Reads the folders of manifests that `cluster.toml` names.
//!
//! Manifests are the files directly in such a folder whose names end with .yaml, .yml or .json. Other files that look like
//! manifests are reported as unread, so that the plan does not delete the objects in them. A folder may also have a
//! kustomization or a chart.

mod complaint;
mod encrypted;
mod ignored;
mod programs;
mod rendered;
mod sources;

use std::{
    collections::BTreeSet,
    ffi::OsStr,
    fs, io,
    path::{Path, PathBuf},
};

use fmp_core::{
    KubeVersion, Secret,
    manifest::{
        self, Folder, ManifestFile, Manifests, Unread, Unused,
        sops::{self, SecretValues},
    },
    spec::{self, Spec},
};
use miette::{IntoDiagnostic, WrapErr, miette};

pub(super) use self::programs::in_store;
use self::rendered::Package;
pub(crate) use self::sources::check_sources;
use super::{Files, text::read};

/// The extensions of manifests.
const MANIFEST_EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];

/// The file that tells sops for which keys it encrypts.
const SOPS_SETTINGS: &str = ".sops.yaml";

const MANIFEST_HELP: &str = "manifests are files directly in this folder whose names end with .yaml, .yml or .json. \
                             Objects that the folder has created are kept; to delete them, remove the folder from \
                             [components.manifests]";

/// The content of all folders of manifests.
#[derive(Debug)]
pub(super) struct AllFolders {
    pub(super) manifests: Manifests,
    pub(super) unread: Unread,
    pub(super) secret_values: SecretValues,
}

/// Reads all folders of manifests. `text` is the content of `cluster.toml`. `kubernetes` returns the version for which charts are
/// rendered.
pub(super) fn read_all(
    files: &Files,
    text: &str,
    kubernetes: impl Fn() -> miette::Result<KubeVersion>,
) -> miette::Result<AllFolders> {
    let (folder, paths) = (files.folder(), spec::manifest_folders(text));
    let named = paths.iter().filter_map(|(_, path)| folder.join(path).canonicalize().ok()).collect();
    let mut reader = ManifestReader { files, folder, named, unread: Unread::default() };
    let mut folders: Vec<(Folder, Option<_>)> = Vec::new();
    for (name, path) in &paths {
        let place = folder.join(path);
        let package = Package::in_folder(&place);
        let doubt = reader.doubt(&place, package.as_ref());
        let (mut content, release) = match (package, &doubt) {
            (Some(package), _) => {
                package.empty_files(&place).iter().for_each(|file| reader.add_unread(file, Unused::Empty));
                package.render(files, name, &place, kubernetes()?)?
            }
            (None, Some(until)) => {
                (reader.objects(path).map_err(|_| miette!("{path} can't be read until {until}"))?, None)
            }
            (None, None) => (reader.objects(path)?, None),
        };
        if let Some(until) = doubt {
            content.origins.doubt(name, until);
        }
        folders.push((content, release));
    }
    // The first chart in a namespace brings it, unless a manifest does.
    for at in 0..folders.len() {
        let is_missing =
            |key: &str| folders.iter().flat_map(|(folder, _)| &folder.objects).all(|object| object.key != key);
        if let Some(namespace) =
            folders[at].1.as_ref().and_then(manifest::chart::Release::namespace_object).filter(|it| is_missing(&it.key))
        {
            folders[at].0.insert(namespace);
        }
    }
    let mut all =
        AllFolders { manifests: Manifests::default(), unread: reader.unread, secret_values: SecretValues::new() };
    for ((_, path), (mut content, _)) in paths.iter().zip(folders) {
        content.origins.strip_prefix(&folder.join("").display().to_string());
        all.secret_values.append(&mut content.secret_values);
        all.manifests = all.manifests.with_folder(path, content);
    }
    Ok(all)
}

/// Renders the charts of `spec` for the earlier `versions` through which an upgrade takes the control plane.
pub(crate) fn render_for_upgrade(files: &Files, spec: &mut Spec, versions: impl IntoIterator<Item = KubeVersion>) {
    for version in versions.into_iter().filter(|version| version.minor < spec.kubernetes.minor) {
        for (name, last) in &spec.components.manifests {
            let place = files.folder().join(&last.path);
            let Some(chart @ (Package::Chart | Package::PackedCharts(_))) = Package::in_folder(&place) else {
                continue;
            };
            // A chart may require a later version. It then waits for that version, and the upgrade goes on.
            let objects = chart.render(files, name, &place, version).ok().map(|(mut content, _)| {
                last.objects.iter().filter(|it| it.kind() == "Namespace").for_each(|it| content.insert(it.clone()));
                content.objects
            });
            spec.origins.set_earlier(name, version, objects);
        }
    }
}

/// The names of the programs that the folders of manifests need on this computer. `text` is the content of `cluster.toml`.
pub(super) fn needed_programs(files: &Files, text: &str) -> BTreeSet<&'static str> {
    let program = |path: String| {
        let folder = files.folder().join(path);
        let is_encrypted = |file: &PathBuf| {
            is_manifest(file) && file.is_file() && read(file).is_ok_and(|text| sops::is_encrypted(&text))
        };
        let for_secrets = || sorted_entries(&folder).ok()?.iter().any(is_encrypted).then_some(encrypted::PROGRAM);
        Package::in_folder(&folder).map(|package| package.program()).or_else(for_secrets)
    };
    spec::manifest_paths(text).into_iter().filter_map(program).collect()
}

struct ManifestReader<'a> {
    files: &'a Files,
    /// The folder of `cluster.toml`. Paths in that file are relative to it.
    folder: &'a Path,
    /// All folders that the file names. One of them may be a subfolder of another.
    named: BTreeSet<PathBuf>,
    unread: Unread,
}

impl ManifestReader<'_> {
    /// What the user has to do first, if a file in `folder` is meant to change its objects and is not read.
    fn doubt(&self, folder: &Path, package: Option<&Package>) -> Option<String> {
        match package {
None => ignored::misnamed_package(folder).map(|(file, right)| {
format!("you rename {} to {right}, or remove it", self.relative_name(&file))
}),
Some(Package::Chart | Package::PackedCharts(_)) => ignored::other_values(folder).map(|file| {
let file = self.relative_name(&file);
format!("you move the values in {file} into values.yaml, or name the file in .helmignore: helm does not read it")
}),
Some(Package::Kustomization) => None,
}
    }

    /// Reads the objects in one folder.
    fn objects(&mut self, path: &str) -> miette::Result<Folder> {
        let listed = sorted_entries(&self.folder.join(path)).into_diagnostic();
        let listed = listed.wrap_err_with(|| format!("the manifests in {path} can't be read"))?;
        let (mut files, mut decrypted) = (Vec::new(), Vec::new());
        let mut unread = None;
        for entry in listed {
            if entry.is_dir() {
                self.report_subfolder(&entry);
                continue;
            }
            match FileKind::of(&entry) {
                FileKind::Manifest if is_lock_of_editor(&entry) || entry.ends_with(SOPS_SETTINGS) => {}
                FileKind::Manifest => {
                    let file = ManifestFile { name: entry.display().to_string(), text: read_manifest(&entry)? };
                    if sops::is_encrypted(&file.text) {
                        decrypted.push(encrypted::decrypt(self.files, &entry, file)?);
                    } else {
                        files.push(file);
                    }
                }
                FileKind::OtherExtension => {
                    self.report_unused_file(&entry, Unused::OtherName);
                    unread.get_or_insert(entry);
                }
                FileKind::Backup => self.report_unused_file(&entry, Unused::SetAside),
                FileKind::NotManifest => {}
            }
        }
        if files.is_empty() && decrypted.is_empty() {
            let unread = unread.map(|file| format!(": {} is not read", self.relative_name(&file))).unwrap_or_default();
            return Err(miette!(help = MANIFEST_HELP, "there are no manifests in {path}{unread}"));
        }
        let folder = manifest::parse_folder(&files, &decrypted)?;
        folder.empty_files.iter().for_each(|file| self.add_unread(Path::new(file), Unused::Empty));
        Ok(folder)
    }

    /// Reports files in subfolders that look like manifests. Links to folders are not followed, because they could form a loop.
    fn report_subfolder(&mut self, folder: &Path) {
        let is_named = || folder.canonicalize().is_ok_and(|folder| self.named.contains(&folder));
        if is_hidden(folder) || folder.is_symlink() || is_named() {
            return;
        }
        let Ok(entries) = sorted_entries(folder) else {
            self.add_unread(folder, Unused::Unreadable);
            return;
        };
        for entry in entries.iter().filter(|entry| !is_hidden(entry)) {
            if entry.is_dir() {
                self.report_subfolder(entry);
                continue;
            }
            match FileKind::of(entry) {
                FileKind::Manifest | FileKind::OtherExtension => self.report_unused_file(entry, Unused::Subfolder),
                FileKind::Backup => self.report_unused_file(entry, Unused::SetAside),
                FileKind::NotManifest => {}
            }
        }
    }

    /// Reports a file that is not used as a manifest, with its content.
    fn report_unused_file(&mut self, file: &Path, why: impl Fn(Secret) -> Unused) {
        // Reading a named pipe would block until another program writes to it.
        if fs::metadata(file).is_ok_and(|file| !file.is_file()) {
            return;
        }
        let content = fs::read(file).map(Secret::new);
        self.add_unread(file, content.map_or(Unused::Unreadable, why));
    }

    fn add_unread(&mut self, file: &Path, why: Unused) {
        self.unread = std::mem::take(&mut self.unread).with(&self.relative_name(file), why);
    }

    /// The name of a file in plans: relative to `cluster.toml`, so that it is the same on every computer.
    fn relative_name(&self, file: &Path) -> String {
        file.strip_prefix(self.folder).unwrap_or(file).display().to_string()
    }
}

/// The kind of a file, as its name shows it.
enum FileKind {
    /// A manifest.
    Manifest,
    /// A file that looks like a manifest, but has another extension: `front.YAML`, or `front.yaml.txt` from an editor on Windows.
    OtherExtension,
    /// A backup of a manifest: `front.yaml.bak`, `front.yaml~`.
    Backup,
    /// Any other file, such as a README.
    NotManifest,
}

impl FileKind {
    fn of(file: &Path) -> Self {
        let ending = file.extension().and_then(OsStr::to_str);
        if ending.is_some_and(|ending| MANIFEST_EXTENSIONS.contains(&ending)) {
            return Self::Manifest;
        }
        let name = file.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
        let has = |meets: fn(&str, &str) -> bool| {
            MANIFEST_EXTENSIONS.iter().any(|ending| meets(&name, &format!(".{ending}")))
        };
        match () {
            () if is_hidden(file) => Self::NotManifest,
            () if has(|name, ending| name.trim_end_matches(".txt").ends_with(ending)) => Self::OtherExtension,
            () if has(|name, ending| name.contains(ending)) => Self::Backup,
            () => Self::NotManifest,
        }
    }
}

fn is_manifest(file: &Path) -> bool {
    matches!(FileKind::of(file), FileKind::Manifest)
}

fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

/// Emacs marks a file that is being edited by a dangling link next to it: `.#front.yaml`.
fn is_lock_of_editor(file: &Path) -> bool {
    let name = file.file_name().unwrap_or_default().as_encoded_bytes();
    name.starts_with(b".#") && file.is_symlink() && !file.exists()
}

/// Reads a manifest. If the file is a link to a missing file, the error names the missing file. The system's own message, "no
/// such file", would confuse people who see the link.
fn read_manifest(file: &Path) -> miette::Result<String> {
    match fs::read_link(file) {
        Ok(target) if !file.exists() => {
            Err(miette!("{} is a link to {}, which does not exist", file.display(), target.display()))
        }
        Ok(_) | Err(_) => read(file),
    }
}

/// The entries of a folder, sorted by name.
fn sorted_entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    const FRONT: &str = "Deployment/shop/front";
    const MANIFEST: &str = "apiVersion: apps/v1\nkind: Deployment\nmetadata: {name: front, namespace: shop}\n";
    const CLUSTER: &str = "[components.manifests]\nall = 'all'\nmore = 'all/more'\n";

    fn read_all(folder: &Path, text: &str) -> miette::Result<(Manifests, Unread)> {
        let all = super::read_all(&folder.join("cluster.toml").into(), text, || Ok(KubeVersion::NEWEST))?;
        Ok((all.manifests, all.unread))
    }

    /// Two folders, one inside the other, with one manifest each. `front.yaml` was deleted.
    fn folders() -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        fs::create_dir_all(folder.path().join("all/more")).unwrap();
        for name in ["a", "more/b"] {
            let text = format!("apiVersion: v1\nkind: Namespace\nmetadata: {{name: {}}}\n", &name[name.len() - 1..]);
            fs::write(folder.path().join("all").join(name).with_extension("yaml"), text).unwrap();
        }
        folder
    }

    /// Adds a file to the folder `all`. Returns what the deletion of the object `FRONT` then waits for.
    fn reason_to_keep_front(name: &str, text: &str) -> Option<String> {
        let folder = folders();
        let file = folder.path().join("all").join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text).unwrap();
        read_all(folder.path(), CLUSTER).unwrap().1.holding([FRONT]).remove(FRONT)
    }

    #[test]
    fn unread_manifests_prevent_the_deletion_of_their_objects() {
        for name in
            ["front.YAML", "front.Yml", "front.JSON", "old/front.yaml", "old/er/front.YML", "more/old/front.json"]
        {
            assert!(
                reason_to_keep_front(name, MANIFEST).is_some_and(|until| until.contains(&format!("all/{name}"))),
                "{name}"
            );
            assert!(
                reason_to_keep_front(name, "").is_some_and(|until| until.contains(&format!("all/{name}"))),
                "{name}"
            );
        }
        for name in ["front.yaml", "more/front.yml"] {
            assert!(
                reason_to_keep_front(name, "# gone\n").is_some_and(|until| until.contains(&format!("all/{name}"))),
                "{name}"
            );
        }
    }

    #[test]
    fn a_manifest_that_was_saved_as_text_keeps_its_objects() {
        let until = reason_to_keep_front("front.yml.txt", MANIFEST).unwrap();
        assert!(until.contains("rename all/front.yml.txt to end with .yml,"), "{until}");
    }

    #[test]
    fn other_files_prevent_no_deletion() {
        for name in
            ["README.md", "front.yaml~", "#front.yaml#", ".front.yaml.swp", "front.yaml.bak", "front.yml.disabled"]
        {
            assert_eq!(reason_to_keep_front(name, MANIFEST), None, "{name}");
        }
        for name in [".git/front.yaml", "old/.front.yaml", "old/README"] {
            assert_eq!(reason_to_keep_front(name, ""), None, "{name}");
        }
    }

    #[test]
    fn a_named_subfolder_is_read_once() {
        let folder = folders();
        let (manifests, unread) = read_all(folder.path(), CLUSTER).unwrap();
        assert_eq!(["all", "all/more"].map(|path| manifests.of(path).unwrap().len()), [1, 1]);
        assert!(unread.holding(["Namespace//b", FRONT]).is_empty());
    }

    #[test]
    fn links_are_followed_to_files_and_not_to_folders() {
        let folder = folders();
        let place = |name: &str| folder.path().join("all").join(name);
        symlink(".", place("circle")).unwrap();
        symlink("me@host.1:2", place(".#a.yaml")).unwrap();
        assert!(read_all(folder.path(), CLUSTER).unwrap().1.holding([FRONT]).is_empty());
        symlink("nowhere", place("front.YAML")).unwrap();
        let held = read_all(folder.path(), CLUSTER).unwrap().1.holding([FRONT]).remove(FRONT);
        assert!(held.is_some_and(|until| until.contains("all/front.YAML (can't be read)")));
        symlink("nowhere", place("front.yaml")).unwrap();
        let why = read_all(folder.path(), CLUSTER).unwrap_err().to_string();
        assert!(why.ends_with("all/front.yaml is a link to nowhere, which does not exist"), "{why}");
    }

    #[test]
    fn a_folder_without_manifests_is_refused_with_an_unread_file() {
        let folder = folders();
        fs::rename(folder.path().join("all/a.yaml"), folder.path().join("all/a.YAML")).unwrap();
        let why = read_all(folder.path(), CLUSTER).unwrap_err().to_string();
        assert_eq!(why, "there are no manifests in all: all/a.YAML is not read");
    }
}
