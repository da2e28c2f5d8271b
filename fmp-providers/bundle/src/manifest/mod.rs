//! Reads `bundle.toml`, the list of all programs and images with their versions and sources.
//!
//! After [`Manifest::parse`] every release has a source, and all placeholders are filled in. This module downloads and builds
//! nothing. Read [`Manifest`] first, then [`Manifest::select`].

mod decode;
mod error;
mod images;
mod locked;
mod platform;
mod reach;
mod select;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use fmp_core::{
    Digest, KubeVersion,
    bundle::{ArtifactName, Entry, Kind, Lock, SourceKind},
    os::Need,
    text,
};
use serde::{Deserialize, Serialize};

pub use error::{BadRelease, ManifestError};
pub use locked::Kept;
pub use select::{SelectError, Selected, Selection};

/// The default order of sources, the most preferred first: files from a person, then releases of the project or of Debian, then
/// builds on this computer. The sources for trials come last, so they are used only on request.
const ORDER: [SourceKind; 10] = [
    SourceKind::File,
    SourceKind::Url,
    SourceKind::Deb,
    SourceKind::Debs,
    SourceKind::Packages,
    SourceKind::Go,
    SourceKind::C,
    SourceKind::Compose,
    SourceKind::Conda,
    SourceKind::Quick,
];

/// The content of a `bundle.toml`, which describes a bundle.
#[derive(Debug, Clone)]
pub struct Manifest {
    text: Arc<str>,
    /// The versions that replace the versions in `text`, by release.
    versions: decode::Versions,
    /// The sources that releases keep because an earlier lock has them.
    locked: BTreeMap<ArtifactName, SourceKind>,
    /// The servers that do not answer. A release from such a server uses another source if it has one.
    unreachable: BTreeSet<String>,
    /// The releases of [`Manifest::add_images`].
    added: BTreeSet<ArtifactName>,
    pub(crate) prefer: Vec<SourceKind>,
    /// The folder of the platform's archive.
    pub(crate) platform: Option<PathBuf>,
    pub(crate) releases: Vec<Release>,
    /// The artifacts that are not built, although a lock may have them.
    pub(crate) left_out: BTreeSet<ArtifactName>,
    /// Whether packages of the operating system are left out. `left_out` can't have their names, because the names are known only
    /// after apt has resolved the packages.
    pub(crate) packages_left_out: bool,
    /// The folder of `bundle.toml`. Paths in `bundle.toml` are relative to this folder.
    pub(crate) folder: PathBuf,
}

/// One or more artifacts with the same version and the same sources.
#[derive(Debug, Clone)]
pub(crate) struct Release {
    pub(crate) name: ArtifactName,
    pub(crate) version: String,
    pub(crate) kind: Kind,
    pub(crate) artifacts: Vec<ArtifactName>,
    /// The sources of the release: at least one, and at most one of each kind.
    pub(crate) sources: Vec<Source>,
}

/// A source of a release. The serialised form of a source is a part of the build cache's key, so this form must not change
/// without need.
#[derive(Debug, Clone, Serialize)]
pub(crate) enum Source {
    Url(BTreeMap<ArtifactName, Download>),
    /// The names of packages of conda-forge.
    Conda(Vec<String>),
    Go(GoModule),
    C(CFile),
    Deb(DebFile),
    Debs(Debs),
    File(BTreeMap<ArtifactName, PathBuf>),
    /// A program of FMP itself.
    Own,
    Archived(Archived),
    Compose(Compose),
    Packages(Packages),
}

/// A file to download, or a member of an archive to download.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Download {
    pub(crate) url: String,
    /// The path of the artifact inside the downloaded `tar.gz`. Without a path the download itself is the artifact.
    pub(crate) member: Option<String>,
    /// The SHA-256 digest of the download, if the digest is known.
    pub(crate) sha256: Option<Digest>,
    /// The address of the file in which the project publishes the digest. It does not change the result of the download, so
    /// it is no part of the build cache's key.
    #[serde(skip)]
    pub(crate) sums: Option<String>,
}

/// A Go module, and the packages from which programs are built.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct GoModule {
    pub(crate) module: String,
    /// The version of the module with a leading `v`, as Go writes versions.
    pub(crate) version: String,
    pub(crate) packages: BTreeMap<ArtifactName, String>,
    pub(crate) ldflags: String,
    pub(crate) cgo: Cgo,
    /// The build tags, which switch optional parts of a program on.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) tags: Vec<String>,
    /// The version of the modules that Kubernetes has in its own folder `staging/`.
    pub(crate) staging: Option<String>,
    /// Makes this the source `quick` instead of `go`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) quick: Option<Quick>,
}

impl GoModule {
    /// The path of the small module that FMP writes around the wanted one.
    pub(crate) fn wrapper(release: &ArtifactName) -> String {
        format!("fmp.local/{release}")
    }
}

/// A build without optimisation.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Quick {
    pub(crate) main: Option<GoMain>,
}

/// A program with fewer plug-ins, which replaces the main package of a module.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct GoMain {
    /// The package with the function `Run`, which is the program.
    pub(crate) run: String,
    /// The packages that register themselves when they are imported.
    pub(crate) plugins: Vec<String>,
}

/// Whether a Go program contains C code.
#[derive(Debug, Clone, Copy, Serialize)]
pub(crate) enum Cgo {
    Off,
    Static,
}

/// A program that is compiled from one C file of a Go module.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct CFile {
    pub(crate) module: String,
    pub(crate) version: String,
    pub(crate) file: PathBuf,
    pub(crate) flags: Vec<String>,
}

/// One file from a Debian package.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct DebFile {
    pub(crate) package: String,
    /// The path of the file in the package.
    pub(crate) file: PathBuf,
}

/// An image file of the platform's archive.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Archived {
    pub(crate) file: PathBuf,
    /// The digest of the file, as the archive's list says.
    pub(crate) digest: Digest,
}

/// Packages of operating systems, with all their dependencies.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Debs {
    /// The names of the operating systems, such as `debian-12`.
    pub(crate) systems: BTreeSet<String>,
    pub(crate) needs: BTreeSet<Need>,
    /// The paths of lists of repositories, by operating system. A system without a list uses the repositories of this computer.
    pub(crate) sources: BTreeMap<String, PathBuf>,
    /// Any text. When this text changes, apt resolves all packages again.
    pub(crate) as_of: String,
}

/// An image that consists of one static program of the bundle.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Compose {
    pub(crate) from: ArtifactName,
    /// The absolute path of the program in the image.
    pub(crate) path: String,
    /// The absolute paths of links to the program in the image. Some programs behave differently under another name.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) links: Vec<String>,
    pub(crate) entrypoint: Vec<String>,
    /// The user and group that run the program, such as `65535:65535`. Without a value, root runs the program.
    pub(crate) user: Option<String>,
}

/// An image that consists of Debian packages and their dependencies.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Packages {
    /// The names of the packages to install. The version of the release is the version of the first package.
    pub(crate) install: Vec<String>,
    /// The names of dependencies that are left out.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) without: Vec<String>,
    /// Paths below the root that are left out, with all files and folders below them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) leave_out: Vec<PathBuf>,
    pub(crate) account: Account,
    pub(crate) entrypoint: Vec<String>,
}

/// The account that runs the program of the image.
#[derive(Debug, Clone, Serialize)]
pub(crate) struct Account {
    /// The name of the user and of the user's group. The image has no other user or group except root.
    pub(crate) name: String,
    /// The id of the user and of the group. The id is not 0.
    pub(crate) id: u32,
}

impl Manifest {
    /// Reads the `bundle.toml` at `path`. Paths in this file are relative to its folder.
    ///
    /// # Errors
    /// [`ManifestError::Read`], and the errors of [`parse`](Self::parse). If the file names a platform's archive, also the errors
    /// of this archive.
    pub fn read(path: &Path) -> Result<Self, ManifestError> {
        let text = fs::read(path).and_then(|bytes| Ok(text::decode(&bytes)?.into_owned()));
        let text = text.map_err(|source| ManifestError::Read { path: path.to_owned(), source })?;
        let folder = path.parent().map_or_else(PathBuf::new, Path::to_owned);
        platform::with_images(Self { folder, ..Self::parse(&text)? })
    }

    /// The text of the `bundle.toml` that is built into FMP.
    pub const SHIPPED: &str = include_str!("../../bundle.toml");

    /// Returns the manifest of the `bundle.toml` that is built into FMP.
    ///
    /// # Panics
    /// Never, because a test parses the built-in text.
    pub fn shipped() -> Self {
        Self::parse(Self::SHIPPED).expect("a test reads it")
    }

    /// Returns a lock with an entry for each artifact of this manifest, but with invented digests. Such a lock is enough to find
    /// out which artifacts a cluster uses. Packages of the operating system are missing, because their names are known only after
    /// apt has resolved them.
    pub fn outline(&self) -> Lock {
        let entry = |release: &Release, name: &ArtifactName| Entry {
            name: name.clone(),
            version: release.version.clone(),
            digest: Digest::of(name.as_str()),
            size: 0,
            kind: release.kind.clone(),
            source: self.chosen(release).kind(),
            manifest: matches!(release.kind, Kind::Image(_)).then(|| Digest::of(format!("manifest of {name}"))),
        };
        let entries = |release| (release as &Release).artifacts.iter().map(move |name| entry(release, name));
        self.releases.iter().flat_map(entries).collect()
    }

    /// Parses the text of a `bundle.toml`. Paths in the text are relative to the working directory.
    ///
    /// # Errors
    /// [`ManifestError`] for the first error in the text.
    pub fn parse(text: &str) -> Result<Self, ManifestError> {
        decode::manifest(text, &BTreeMap::new())
    }

    /// Prefers sources of `kind` for all releases that have such a source.
    #[must_use]
    pub fn preferring(mut self, kind: SourceKind) -> Self {
        // A person who prefers to build programs also wants images made from these programs instead of downloaded images.
        if matches!(kind, SourceKind::Go | SourceKind::Quick)
            && let Some(url) = self.prefer.iter().position(|kind| *kind == SourceKind::Url)
        {
            self.prefer.insert(url, SourceKind::Compose);
        }
        self.prefer.insert(0, kind);
        self
    }

    /// Returns the newest version of Kubernetes that has the source `conda`.
    #[doc(hidden)]
    pub fn newest_kubernetes_from_conda(&self) -> Option<KubeVersion> {
        decode::conda_versions(&self.text, "kubernetes")?.iter().filter_map(|version| version.parse().ok()).max()
    }

    /// Leaves out the releases `names` and the images made from them. An existing lock keeps its entries for these releases.
    ///
    /// # Errors
    /// The manifest has no release with one of these names.
    pub fn without(mut self, names: &[String]) -> Result<Self, ManifestError> {
        let is_chosen = |release: &Release| names.iter().any(|name| *name == release.name.as_str());
        for name in names {
            if !self.releases.iter().any(|release| release.name.as_str() == *name) {
                return Err(ManifestError::Unknown { release: name.clone() });
            }
        }
        let gone = self.releases.iter().filter(|release| is_chosen(release)).flat_map(|release| &release.artifacts);
        let gone: BTreeSet<ArtifactName> = gone.cloned().collect();
        let is_made_of = |release: &Release| self.chosen(release).base().is_some_and(|base| gone.contains(base));
        let (left_out, stay): (Vec<Release>, Vec<Release>) =
            self.releases.iter().cloned().partition(|release| is_chosen(release) || is_made_of(release));
        self.packages_left_out |= left_out.iter().any(|release| matches!(self.chosen(release), Source::Debs(_)));
        self.left_out.extend(left_out.into_iter().flat_map(|release| release.artifacts));
        self.releases = stay;
        Ok(self)
    }

    /// Whether the release `name` is a program of FMP itself.
    pub(crate) fn is_own(&self, name: &str) -> bool {
        let mut releases = self.releases.iter().filter(|release| release.name.as_str() == name);
        releases.any(|release| matches!(self.chosen(release), Source::Own))
    }

    fn own_programs_missing_in(&self, lock: &Lock) -> Vec<String> {
        let names = self.releases.iter().map(|release| release.name.as_str());
        names.filter(|name| self.is_own(name) && lock.entry(name).is_none()).map(str::to_owned).collect()
    }

    /// Returns the names of all artifacts except programs that are only used to make an image.
    pub fn whole(&self) -> BTreeSet<String> {
        let sources = || self.releases.iter().flat_map(|release| &release.sources);
        let parts: BTreeSet<&ArtifactName> = sources().filter_map(Source::base).collect();
        let artifacts = self.releases.iter().flat_map(|release| &release.artifacts);
        artifacts.filter(|name| !parts.contains(name)).map(ToString::to_string).collect()
    }

    /// Returns the names of releases that are not needed for the artifacts in `used`. A release is also needed if an image in
    /// `used` is made from it.
    pub fn unneeded(&self, used: &BTreeSet<&str>) -> Vec<String> {
        let is_used = |release: &&Release| release.artifacts.iter().any(|name| used.contains(name.as_str()));
        let bases: BTreeSet<&ArtifactName> =
            self.releases.iter().filter(is_used).filter_map(|release| self.chosen(release).base()).collect();
        let is_base = |release: &Release| release.artifacts.iter().any(|name| bases.contains(name));
        // A release of packages of the operating system has no artifacts until apt has resolved the packages.
        let is_unneeded = |release: &&Release| !release.artifacts.is_empty() && !is_used(release) && !is_base(release);
        self.releases.iter().filter(is_unneeded).map(|release| release.name.to_string()).collect()
    }

    /// Returns the source from which `release` is made: the source in the earlier lock, or the most preferred one.
    pub(crate) fn chosen<'a>(&self, release: &'a Release) -> &'a Source {
        let locked = self.locked.get(&release.name).and_then(|kind| release.source(*kind));
        locked.unwrap_or_else(|| self.preferred(release))
    }

    /// Returns the most preferred source of `release`. A source whose server does not answer is used only if the release has no
    /// other source.
    fn preferred<'a>(&self, release: &'a Release) -> &'a Source {
        let sources = || self.prefer.iter().chain(&ORDER).filter_map(|kind| release.source(*kind));
        let reached = sources().find(|source| !source.servers().any(|server| self.unreachable.contains(server)));
        let found = reached.or_else(|| sources().next());
        found.expect("the decoder refuses a release without a source, and ORDER has every kind")
    }
}

impl Release {
    fn source(&self, kind: SourceKind) -> Option<&Source> {
        self.sources.iter().find(|source| source.kind() == kind)
    }
}

impl Source {
    /// Returns the program from which an image is made, or `None` for other sources.
    const fn base(&self) -> Option<&ArtifactName> {
        match self {
            Self::Compose(image) => Some(&image.from),
            Self::Url(_)
            | Self::Conda(_)
            | Self::Go(_)
            | Self::C(_)
            | Self::Deb(_)
            | Self::Debs(_)
            | Self::File(_)
            | Self::Own
            | Self::Archived(_)
            | Self::Packages(_) => None,
        }
    }

    pub(crate) const fn kind(&self) -> SourceKind {
        match self {
            Self::Url(_) => SourceKind::Url,
            Self::Conda(_) => SourceKind::Conda,
            Self::Go(GoModule { quick: None, .. }) => SourceKind::Go,
            Self::Go(GoModule { quick: Some(_), .. }) => SourceKind::Quick,
            Self::C(_) => SourceKind::C,
            Self::Deb(_) => SourceKind::Deb,
            Self::Debs(_) => SourceKind::Debs,
            Self::File(_) | Self::Own | Self::Archived(_) => SourceKind::File,
            Self::Compose(_) => SourceKind::Compose,
            Self::Packages(_) => SourceKind::Packages,
        }
    }
}
