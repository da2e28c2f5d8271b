//! `debs` for systems with RPM: downloads packages with all dependencies that a minimal machine lacks.
//!
//! This computer's dnf resolves the packages and checks their signatures. It works in an empty root of its own, whose database
//! describes a minimal machine. It installs no file and runs no script of a package.

use std::{
    collections::BTreeMap,
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    process::Command,
};

use fmp_core::{
    bundle::{Kind, PackageOf},
    os::System,
};

use super::{
    BuildContext, MadeArtifact, SourceError,
    debs::{DOWNLOAD_LIMIT, LOCAL_LIMIT, artifact},
};
use crate::{manifest::Debs, tool};

/// The settings that replace those of this computer. A repository that does not answer is an error, because the result would
/// silently lack its updates.
const SETTINGS: &str = "[main]\nbest=True\ndiskspacecheck=False\nexcludepkgs=*.i686\ngpgcheck=True\n\
                        install_weak_deps=False\nplugins=False\nskip_if_unavailable=False\n";

/// Downloads the packages of `system` into `folder`.
pub(super) fn make(
    context: BuildContext<'_>,
    wanted: &Debs,
    system: &System,
    folder: &Path,
) -> Result<Vec<MadeArtifact>, SourceError> {
    let list = wanted.sources.get(&*system.word).ok_or_else(|| SourceError::RpmRepository(system.word.to_string()))?;
    let dnf = Dnf::new(system, &context.folder.join(list), folder)?;
    dnf.install("--setopt=tsflags=justdb,noscripts,notriggers", system.minimal.iter().map(String::as_str))?;
    let mut made: BTreeMap<String, MadeArtifact> = BTreeMap::new();
    for need in &wanted.needs {
        for path in dnf.download(&system.needs[need].package, need.as_str())? {
            let (package, version) = dnf.name_and_version(&path)?;
            let name = artifact(&system.word, &package)?;
            let of = PackageOf { system: system.word.to_string(), package: package.clone(), needs: [].into() };
            let new = MadeArtifact { name, version, kind: Kind::Package(of), path };
            if let Kind::Package(of) = &mut made.entry(package).or_insert(new).kind {
                of.needs.insert(*need);
            }
        }
    }
    Ok(made.into_values().collect())
}

/// Runs dnf with a root, settings and repositories of its own.
struct Dnf<'a> {
    system: &'a System,
    folder: PathBuf,
    is_root: bool,
}

impl<'a> Dnf<'a> {
    fn new(system: &'a System, list: &Path, folder: &Path) -> Result<Self, SourceError> {
        let repositories = fs::read(list).map_err(SourceError::file(list))?;
        let write = || {
            fs::create_dir_all(folder.join("repositories"))?;
            fs::write(folder.join("repositories/system.repo"), repositories)?;
            fs::write(folder.join("dnf.conf"), SETTINGS)?;
            Ok(Self { system, folder: folder.canonicalize()?, is_root: fs::metadata(folder)?.uid() == 0 })
        };
        write().map_err(SourceError::file(folder))
    }

    fn path_option(&self, option: &str, path: &str) -> String {
        format!("{option}={}", self.folder.join(path).display())
    }

    /// Runs `dnf install` with one more option.
    fn install<'p>(&self, option: &str, words: impl IntoIterator<Item = &'p str>) -> Result<(), SourceError> {
        // dnf works only for root, also in a root of its own. In a user namespace every user can be root.
        let mut command = Command::new(if self.is_root { "dnf" } else { "unshare" });
        if !self.is_root {
            command.args(["--map-root-user", "dnf"]);
        }
        let version = self.system.versions.first().map_or("", String::as_str);
        let major = version.split('.').next().unwrap_or(version);
        command.args(["install", "--quiet", "--assumeyes", "--forcearch=x86_64", option]).args([
            self.path_option("--config", "dnf.conf"),
            self.path_option("--installroot", "root"),
            self.path_option("--setopt=reposdir", "repositories"),
            format!("--releasever={version}"),
            // Without it dnf hides the packages of modules, such as runc on Rocky Linux 8.
            format!("--setopt=module_platform_id=platform:el{major}"),
        ]);
        tool::run(command.args(words).env("LC_ALL", "C"), DOWNLOAD_LIMIT)?;
        Ok(())
    }

    /// Downloads `package` and its missing dependencies into a new folder with this `name`. Returns the paths of the files.
    fn download(&self, package: &str, name: &str) -> Result<Vec<PathBuf>, SourceError> {
        let name = format!("packages/{name}");
        let folder = self.folder.join(&name);
        fs::create_dir_all(&folder).map_err(SourceError::file(&folder))?;
        self.install("--downloadonly", [&self.path_option("--downloaddir", &name), package])?;
        let paths = fs::read_dir(&folder).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        paths.map_err(SourceError::file(&folder))
    }

    /// Reads the name of a package and its version, in the form in which hosts report it.
    fn name_and_version(&self, path: &Path) -> Result<(String, String), SourceError> {
        let mut query = Command::new("rpm");
        query.args(["--query", "--nosignature", "--queryformat=%{NAME} %{VERSION}-%{RELEASE}"]);
        let told = tool::run(query.arg(self.path_option("--dbpath", "query")).arg("--package").arg(path), LOCAL_LIMIT)?;
        let (name, version) = told.trim().split_once(' ').ok_or_else(|| SourceError::Resolved(told.clone()))?;
        Ok((name.to_owned(), version.to_owned()))
    }
}
