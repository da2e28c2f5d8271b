//! Sources, from which the files of a release are made. Each kind of source downloads or builds these files in its own way.
//!
//! A source has two functions. [`inputs`] returns the data on which the result depends besides the source's description in
//! `bundle.toml`, for the build cache. [`make`] creates the files. Each kind of source has its own file in this folder. A new
//! kind is a new variant of [`Source`](crate::manifest::Source); the compiler then shows all places that have to handle it.

mod c;
pub(crate) mod conda;
mod deb;
mod debs;
mod file;
mod go;
mod image;
mod oci;
mod own;
mod packages;
mod registry;
mod rpms;
mod sums;
mod url;

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
};

use fmp_core::{
    Digest,
    bundle::{ArtifactName, Kind, Lock},
};

use crate::{
    download::{DownloadError, DownloadRequest, Downloads},
    manifest::{Release, Source},
    store::{Store, StoreError},
    tool::{ToolError, Tools},
};

/// All programs, folders and earlier results that a source needs for its work.
#[derive(Clone, Copy)]
pub(crate) struct BuildContext<'a> {
    pub(crate) tools: &'a Tools,
    pub(crate) store: &'a Store,
    /// The folder of `bundle.toml`. Paths in `bundle.toml` are relative to this folder.
    pub(crate) folder: &'a Path,
    /// The programs that are already built. Images are made from these programs.
    pub(crate) made: &'a Lock,
    pub(crate) downloads: &'a Downloads<'a>,
    /// Gets lines about the progress of compilers.
    pub(crate) compiling: &'a (dyn Fn(String) + Sync),
}

impl BuildContext<'_> {
    /// Downloads a file to `path`.
    fn download(&self, wanted: DownloadRequest<'_>, path: &Path) -> Result<(), SourceError> {
        let failed = |source| SourceError::Transfer { url: wanted.url.to_owned(), source: Box::new(source) };
        self.downloads.fetch(self.store, wanted, path).map_err(failed)
    }
}

/// The path of each artifact's file. The file is in the scratch folder or elsewhere on this computer.
pub(crate) type Files = BTreeMap<ArtifactName, PathBuf>;

/// An artifact that a source has made, with the path of its file.
pub(crate) struct MadeArtifact {
    pub(crate) name: ArtifactName,
    pub(crate) version: String,
    pub(crate) kind: Kind,
    pub(crate) path: PathBuf,
}

/// Why a source could not make its files.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum SourceError {
    /// A program such as a compiler has failed.
    #[error(transparent)]
    #[diagnostic(help(
        "solve this problem and run `fmp bundle build` again, which keeps finished parts; or choose another source with \
        `--from` (and `--update`, if bundle.lock has this release)"
    ))]
    Tool(#[from] ToolError),
    /// An operation of the store has failed.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Store(#[from] StoreError),
    /// A temporary file, or a file that `bundle.toml` names, can't be read or written.
    #[error("{path} can't be used")]
    #[diagnostic(help("check that the file can be read, or correct its path in bundle.toml"))]
    File {
        /// The path of the file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// A download failed.
    #[error("{url} can't be downloaded")]
    #[diagnostic(help(
        "check whether this computer can reach the server (set `HTTPS_PROXY` to use a proxy), or choose another source with \
        `fmp bundle build --from go` (and `--update`, if bundle.lock has this release)"
    ))]
    Transfer {
        /// The address of the download.
        url: String,
        /// Why the download failed.
        #[source]
        source: Box<DownloadError>,
    },
    /// The program in [`Tools::curl`] could not download a file.
    #[error("{url} can't be downloaded")]
    #[diagnostic(help("check whether this computer can reach the server, or choose another source"))]
    Fetch {
        /// The address of the download.
        url: String,
        /// The error of the program.
        #[source]
        source: Box<ToolError>,
    },
    /// A download has another digest than `bundle.toml` says.
    #[error("{url} has the digest {found}, but bundle.toml wants {wanted}")]
    #[diagnostic(help(
        "compare both with the digest that the project publishes; change `sha256` only if it is {found}"
    ))]
    Download {
        /// The address of the download.
        url: String,
        /// The digest in `bundle.toml`.
        wanted: Digest,
        /// The digest of the download.
        found: Digest,
    },
    /// A download has another digest than its project publishes beside it.
    #[error("{url} has the digest {found}, but its project publishes {wanted}")]
    #[diagnostic(help(
        "the file was damaged on its way, or replaced: run `fmp bundle build` again; if the digests still differ, do not install \
         the file, and ask the project"
    ))]
    Published {
        /// The address of the download.
        url: Box<str>,
        /// The published digest.
        wanted: Digest,
        /// The digest of the download.
        found: Digest,
    },
    /// A downloaded archive does not contain the wanted file.
    #[error("the archive {url} does not contain `{member}`")]
    #[diagnostic(help("correct `member` in bundle.toml; `tar tzf` lists the files of the archive"))]
    Member {
        /// The address of the archive.
        url: String,
        /// The path of the wanted file inside the archive.
        member: String,
    },
    /// The output of `go mod download` has an unexpected form.
    #[error("the output of `go mod download -json` can't be understood")]
    Module(#[source] serde_json::Error),
    /// The version of a Debian package differs from the version in `bundle.toml`.
    #[error("the Debian package `{package}` has version {found}, but bundle.toml wants {wanted}")]
    #[diagnostic(help(
        "write version {found} into bundle.toml, or choose another source with `--from` (and `--update`, if bundle.lock has this \
        release)"
    ))]
    Package {
        /// The name of the package.
        package: String,
        /// The version of the package.
        found: String,
        /// The version in `bundle.toml`.
        wanted: String,
    },
    /// A file of the platform's archive has another digest than the archive's list says.
    #[error("{} has the digest {found}, but the archive's list says {wanted}", path.display())]
    #[diagnostic(help("the file is incomplete or was changed: copy the archive again"))]
    Archived {
        /// The path of the file.
        path: Box<Path>,
        /// The digest in the archive's list.
        wanted: Digest,
        /// The digest of the file.
        found: Digest,
    },
    /// The name of an operating system is unknown.
    #[error("FMP knows no packages for the system `{0}`")]
    #[diagnostic(help("use a name such as `debian-12` or `ubuntu-22.04`"))]
    System(String),
    /// `bundle.toml` has no list of repositories for an operating system that this computer does not run.
    #[error("this computer does not run `{0}`, so FMP does not know the repositories of that system")]
    #[diagnostic(help(
        "add a list of its repositories next to `systems` in bundle.toml: `sources = {{ \"SYSTEM\" = \"sources.list\" }}`"
    ))]
    Repository(String),
    /// `bundle.toml` has no list of repositories for an operating system with RPM.
    #[error("bundle.toml names no repositories for `{0}`")]
    #[diagnostic(help(
        "name a file in the format of dnf next to `systems`: `sources = {{ \"{0}\" = \"rocky.repo\" }}`"
    ))]
    RpmRepository(String),
    /// The output of apt or rpm has an unexpected form.
    #[error("the package manager's output about `{0}` can't be understood")]
    #[diagnostic(help(
        "run this again, since the mirror may be changing just now; if it fails again, please report it"
    ))]
    Resolved(String),
    /// `bundle.toml` names a package or a path that none of the downloaded packages has.
    #[error("none of the packages contains `{what}`")]
    #[diagnostic(help(
        "correct `packages` in bundle.toml: `install` has names of packages, `without` some of their dependencies, and \
        `leave-out` paths in these packages"
    ))]
    Unbrought {
        /// The missing package or path.
        what: String,
    },
    /// A file is not an image archive, or does not contain the wanted image.
    #[error("{path} is not an image archive of `{reference}`")]
    #[diagnostic(help("create it with `skopeo copy docker://IMAGE docker-archive:FILE:IMAGE` or `docker save IMAGE`"))]
    Image {
        /// The path of the file.
        path: PathBuf,
        /// The reference of the wanted image.
        reference: String,
    },
    /// An image archive lacks a part of the image.
    #[error("{path} is incomplete: {what} is missing in it")]
    #[diagnostic(help(
        "create it again with `skopeo copy --override-os linux --override-arch amd64 docker://IMAGE oci-archive:FILE:IMAGE`"
    ))]
    ImageLacks {
        /// The path of the archive.
        path: PathBuf,
        /// The digest of the missing part.
        what: Digest,
    },
}

impl SourceError {
    /// Returns a function that adds `path` to an error of the file system.
    pub(crate) fn file(path: &Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        |source| Self::File { path, source }
    }
}

/// Returns all data on which the result of `source` depends besides its description in `bundle.toml`, such as versions of
/// compilers and digests of files.
pub(crate) fn inputs(context: BuildContext<'_>, source: &Source) -> Result<String, SourceError> {
    match source {
        // Cargo detects changes of our own sources itself.
        // Downloads have no further inputs. Repeating a download would be useless, because the lock would refuse different
        // content. For the platform's archive, `source` already contains the digests of the files.
        Source::Own
        | Source::Url(_)
        | Source::Conda(_)
        | Source::Deb(_)
        | Source::Debs(_)
        | Source::Packages(_)
        | Source::Archived(_) => Ok(String::new()),
        Source::Go(module) => go::inputs(context, module),
        Source::C(_) => c::inputs(context),
        Source::File(files) => file::inputs(context, files),
        Source::Compose(compose) => Ok(image::inputs(context, compose)),
    }
}

/// Makes all artifacts of `release` from `source`, in the empty folder `scratch`.
pub(crate) fn make(
    context: BuildContext<'_>,
    release: &Release,
    source: &Source,
    scratch: &Path,
) -> Result<Vec<MadeArtifact>, SourceError> {
    let files = match source {
        Source::Debs(debs) => return debs::make(context, debs, scratch),
        Source::Url(downloads) => url::make(context, &release.kind, downloads, scratch)?,
        Source::Go(module) => go::make(context, &release.name, module, scratch)?,
        Source::Conda(packages) => conda::make(release, packages, scratch)?,
        Source::C(file) => single_file(release, c::make(context, file, scratch)?),
        Source::Deb(file) => single_file(release, deb::make(context, file, &release.version, scratch)?),
        Source::File(files) => file::make(context, files),
        Source::Own => single_file(release, own::make(context, release.name.as_str())?),
        Source::Archived(archived) => single_file(release, file::archived(context, archived)?),
        Source::Compose(compose) => single_file(release, image::make(context, &release.kind, compose, scratch)?),
        Source::Packages(packages) => {
            single_file(release, packages::make(context, &release.kind, packages, &release.version, scratch)?)
        }
    };
    let files = match (&release.kind, source) {
        (Kind::Binary | Kind::Package(_), _) | (Kind::Image(_), Source::Compose(_)) => files,
        (Kind::Image(reference), _) => normalise_images(files, reference, scratch)?,
    };
    let Release { version, kind, .. } = release;
    let piece = |(name, path)| MadeArtifact { name, version: version.clone(), kind: kind.clone(), path };
    Ok(files.into_iter().map(piece).collect())
}

/// Rewrites images that other programs have made into the form that FMP uses.
fn normalise_images(files: Files, reference: &str, scratch: &Path) -> Result<Files, SourceError> {
    let normal = |(name, path): (ArtifactName, PathBuf)| {
        let to = scratch.join(format!("{name}.oci"));
        oci::normalise(&path, reference, &to)?;
        Ok((name, to))
    };
    files.into_iter().map(normal).collect()
}

/// Returns the digest of the manifest of an image that [`make`] has made.
pub(crate) fn manifest(path: &Path) -> Result<Option<Digest>, SourceError> {
    oci::manifest(path).map_err(SourceError::file(path))
}

/// Returns the files of a source that makes a single file. The parser has checked that the release has exactly one artifact.
fn single_file(release: &Release, path: PathBuf) -> Files {
    release.artifacts.iter().cloned().zip([path]).collect()
}
