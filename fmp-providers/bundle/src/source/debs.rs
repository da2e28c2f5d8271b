//! `debs`: downloads packages of an operating system, with all dependencies that a minimal machine lacks.
//!
//! This computer's apt resolves and verifies the packages. apt gets a separate state, which describes a minimal machine. This
//! machine has the packages of priority `required`, and the packages that FMP's data about the system calls minimal. apt installs
//! nothing on this computer and needs no root rights. The module `rpms` does the same for systems with RPM.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};

use fmp_core::{
    bundle::{ArtifactName, Kind, PackageOf},
    os::{self, Fit, Manager, Need, Release, System},
};

use super::{BuildContext, MadeArtifact, SourceError, deb, rpms};
use crate::{manifest::Debs, tool};

/// The time limit for a download. Lists of 15 MB and packages of 100 MB over a connection of 0.6 Mbit/s take less time.
pub(super) const DOWNLOAD_LIMIT: Duration = Duration::from_mins(30);

/// The time limit for commands that need no network.
pub(super) const LOCAL_LIMIT: Duration = Duration::from_mins(5);

/// The name and the version of a package.
type Package = (String, String);

/// Downloads the packages of every system in `debs`.
pub(super) fn make(context: BuildContext<'_>, debs: &Debs, scratch: &Path) -> Result<Vec<MadeArtifact>, SourceError> {
    let mut pieces = Vec::new();
    for word in &debs.systems {
        let system = os::named(word).ok_or_else(|| SourceError::System(word.clone()))?;
        if system.manager == Manager::Rpm {
            pieces.extend(rpms::make(context, debs, system, &scratch.join(word))?);
            continue;
        }
        let apt = Apt::new(context, debs, system, &scratch.join(word))?;
        apt.install_the_minimum()?;
        let mut needed: BTreeMap<Package, BTreeSet<Need>> = BTreeMap::new();
        for need in &debs.needs {
            for package in apt.resolve([&*system.needs[need].package])? {
                needed.entry(package).or_default().insert(*need);
            }
        }
        pieces.extend(apt.download(needed)?);
    }
    Ok(pieces)
}

/// Runs apt with a separate state that describes a minimal machine.
struct Apt<'a> {
    context: BuildContext<'a>,
    system: &'static System,
    folder: PathBuf,
    options: Vec<String>,
}

impl<'a> Apt<'a> {
    fn new(
        context: BuildContext<'a>,
        debs: &Debs,
        system: &'static System,
        folder: &Path,
    ) -> Result<Self, SourceError> {
        let make = |path: PathBuf| fs::create_dir_all(&path).map_err(SourceError::file(&path));
        for part in ["state/lists/partial", "cache/archives/partial", "packages"] {
            make(folder.join(part))?;
        }
        let text = |path: &Path| path.display().to_string();
        let mut options = vec![
            format!("Dir::State={}", text(&folder.join("state"))),
            format!("Dir::State::status={}", text(&folder.join("status"))),
            format!("Dir::Cache={}", text(&folder.join("cache"))),
            // apt would switch to another user for downloads. This user can't read these folders.
            "APT::Sandbox::User=".to_owned(),
            "Debug::NoLocking=1".to_owned(),
            // The programs of a bundle are for Linux on amd64, whatever processor this computer has.
            "APT::Architecture=amd64".to_owned(),
            "APT::Architectures=amd64".to_owned(),
        ];
        match debs.sources.get(&*system.word) {
            Some(list) => {
                let list = context.folder.join(list);
                fs::metadata(&list).map_err(SourceError::file(&list))?;
                let list = list.canonicalize().map_err(SourceError::file(&list))?;
                options.push(format!("Dir::Etc::sourcelist={}", text(&list)));
                options.push("Dir::Etc::sourceparts=/dev/null".to_owned());
            }
            None if is_this_computers_system(system) => {}
            None => return Err(SourceError::Repository(system.word.to_string())),
        }
        let apt = Self { context, system, folder: folder.to_owned(), options };
        apt.write_status("")?;
        apt.get(&["update"], DOWNLOAD_LIMIT)?;
        Ok(apt)
    }

    fn write_status(&self, text: &str) -> Result<(), SourceError> {
        let path = self.folder.join("status");
        fs::write(&path, text).map_err(SourceError::file(&path))
    }

    fn get(&self, words: &[&str], limit: Duration) -> Result<String, SourceError> {
        let mut command = Command::new(&self.context.tools.apt_get);
        command.arg("--quiet=2").args(self.options.iter().flat_map(|option| ["-o", option])).args(words);
        // FMP parses the output, so the output must be in English.
        command.env("LC_ALL", "C").current_dir(self.folder.join("packages"));
        Ok(tool::run(&mut command, limit)?)
    }

    /// Marks the packages of a minimal machine as installed in apt's separate state.
    fn install_the_minimum(&self) -> Result<(), SourceError> {
        let mut command = Command::new(&self.context.tools.apt_cache);
        command.args(self.options.iter().flat_map(|option| ["-o", option])).arg("dumpavail").env("LC_ALL", "C");
        let available = tool::run(&mut command, LOCAL_LIMIT)?;
        let stanzas = package_paragraphs(&available);
        let is_required =
            |stanza: &&str| field(stanza, "Priority") == Some("required") || field(stanza, "Essential") == Some("yes");
        let required = stanzas.values().copied().filter(is_required).filter_map(|stanza| field(stanza, "Package"));
        let minimum: BTreeSet<&str> = required.chain(self.system.minimal.iter().map(String::as_str)).collect();
        let mut status = String::new();
        for (name, version) in self.resolve(minimum)? {
            let stanza = stanzas.get(&(name.as_str(), version.as_str()));
            let stanza = stanza.ok_or_else(|| SourceError::Resolved(format!("{name} {version}")))?;
            status.push_str(stanza.trim_end());
            status.push_str("\nStatus: install ok installed\n\n");
        }
        self.write_status(&status)
    }

    /// Returns the packages that apt would install for `packages`, including missing dependencies.
    fn resolve<'p>(&self, packages: impl IntoIterator<Item = &'p str>) -> Result<Vec<Package>, SourceError> {
        let mut words = vec!["--simulate", "--no-install-recommends", "install"];
        words.extend(packages);
        let told = self.get(&words, LOCAL_LIMIT)?;
        let installs = told.lines().filter_map(|line| line.strip_prefix("Inst "));
        installs.map(|line| parse_installation(line).ok_or_else(|| SourceError::Resolved(line.to_owned()))).collect()
    }

    /// Downloads every package in exactly the version that was resolved. apt verifies the packages.
    fn download(&self, needed: BTreeMap<Package, BTreeSet<Need>>) -> Result<Vec<MadeArtifact>, SourceError> {
        let wanted: Vec<String> = needed.keys().map(|(name, version)| format!("{name}={version}")).collect();
        if wanted.is_empty() {
            return Ok(Vec::new());
        }
        let mut words = vec!["download"];
        words.extend(wanted.iter().map(String::as_str));
        self.get(&words, DOWNLOAD_LIMIT)?;
        let mut files = self.files()?;
        let piece = |((name, version), needs): (Package, BTreeSet<Need>)| {
            let path = files.remove(&(name.clone(), version.clone()));
            let path = path.ok_or_else(|| SourceError::Resolved(format!("{name} {version}")))?;
            let artifact = artifact(&self.system.word, &name)?;
            let kind = Kind::Package(PackageOf { system: self.system.word.to_string(), package: name, needs });
            Ok(MadeArtifact { name: artifact, version, kind, path })
        };
        needed.into_iter().map(piece).collect()
    }

    /// Returns the paths of the downloaded files, by the package and version in each file.
    fn files(&self) -> Result<BTreeMap<Package, PathBuf>, SourceError> {
        let folder = self.folder.join("packages");
        let mut files = BTreeMap::new();
        for path in deb::archives(&folder).map_err(SourceError::file(&folder))? {
            let mut show = Command::new(&self.context.tools.dpkg_deb);
            let told = tool::run(show.arg("--field").arg(&path).args(["Package", "Version"]), LOCAL_LIMIT)?;
            let field = |name| field(&told, name).map(str::to_owned);
            let package = field("Package").zip(field("Version"));
            let package = package.ok_or_else(|| SourceError::Resolved(path.display().to_string()))?;
            files.insert(package, path);
        }
        Ok(files)
    }
}

/// Whether this computer runs the operating system `system`. Then this computer's own repositories can be used.
fn is_this_computers_system(system: &System) -> bool {
    let read = |path| fs::read_to_string(path).unwrap_or_default();
    let (release, astra) = (read(os::RELEASE), read(os::ASTRA_VERSION));
    let Release { id, version, .. } = Release::read(&release.lines(), astra.lines().next());
    let here = os::find(&id, &version);
    here.is_some_and(|(found, fit)| found.word == system.word && fit == Fit::Same)
}

/// Returns the name of a package's artifact. Characters of the package's name that are not allowed in an artifact's name are
/// replaced.
pub(super) fn artifact(system: &str, package: &str) -> Result<ArtifactName, SourceError> {
    let name = format!("{system}-{package}").to_ascii_lowercase().replace(['.', '_'], "-").replace('+', "plus");
    name.parse().map_err(|_| SourceError::Resolved(name))
}

/// Reads a package from a line such as `haproxy (2.6.12-1 Debian:12/stable [amd64])`. The installed version may stand before the
/// bracket, as in `[2.6.11-1]`.
fn parse_installation(line: &str) -> Option<Package> {
    let (name, rest) = line.split_once(' ')?;
    let (_, version) = rest.split_once('(')?;
    let name = name.split(':').next().unwrap_or(name);
    Some((name.to_owned(), version.split(' ').next()?.to_owned()))
}

/// Returns the paragraphs of `text`, by the name and version of the package that each paragraph describes.
fn package_paragraphs(text: &str) -> BTreeMap<(&str, &str), &str> {
    text.split("\n\n")
        .filter_map(|stanza| Some(((field(stanza, "Package")?, field(stanza, "Version")?), stanza)))
        .collect()
}

/// Returns the value of the field `name`, if the value fits on one line.
fn field<'t>(stanza: &'t str, name: &str) -> Option<&'t str> {
    stanza.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).map(str::trim)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_a_simulation_names_a_package_and_its_version() {
        let of = |line| parse_installation(line).unwrap();
        let wanted = |name: &str, version: &str| (name.to_owned(), version.to_owned());
        assert_eq!(of("haproxy (2.6.12-1+deb12u1 Debian:12.9/stable [amd64])"), wanted("haproxy", "2.6.12-1+deb12u1"));
        assert_eq!(of("libc6 [2.36-8] (2.36-9 Debian:12.9/stable [amd64]) []"), wanted("libc6", "2.36-9"));
        assert_eq!(of("libc6:amd64 (2.36-9 Debian:12.9/stable [amd64])"), wanted("libc6", "2.36-9"));
        assert_eq!(parse_installation("haproxy"), None);
    }

    #[test]
    fn a_paragraph_is_found_by_name_and_version() {
        let text =
            "Package: a\nVersion: 1\nPriority: required\n\nPackage: a\nVersion: 2\nDescription: b\n Version: 3\n";
        let stanzas = package_paragraphs(text);
        assert_eq!(stanzas.keys().collect::<Vec<_>>(), [&("a", "1"), &("a", "2")]);
        assert_eq!(field(stanzas[&("a", "1")], "Priority"), Some("required"));
    }

    #[test]
    fn an_artifact_is_named_after_its_system_and_package() {
        let name = |package| artifact("rocky-8.6", package).unwrap().to_string();
        assert_eq!(
            (name("libstdc++6"), name("lua5.3")),
            ("rocky-8-6-libstdcplusplus6".into(), "rocky-8-6-lua5-3".into())
        );
    }
}
