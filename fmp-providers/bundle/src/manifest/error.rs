//! Errors in `bundle.toml`.

use std::{io, path::PathBuf};

use fmp_core::{bundle::ArtifactName, platform::ArchiveError};

/// Why `bundle.toml` is not valid.
#[derive(Debug, thiserror::Error, miette::Diagnostic)]
pub enum ManifestError {
    /// The file can't be read.
    #[error("reading {path}")]
    Read {
        /// The path of the file.
        path: PathBuf,
        /// The error of the system.
        #[source]
        source: io::Error,
    },
    /// The file is not valid TOML, or has an unknown key or a value of the wrong type.
    #[error("line {line} of bundle.toml is wrong")]
    Text {
        /// The number of the wrong line, counted from 1.
        line: usize,
        /// The error of the TOML parser.
        #[source]
        source: toml::de::Error,
        /// The character in this line that only looks like the right one, if there is one.
        #[help]
        lookalike: Option<String>,
    },
    /// The platform's archive is not valid.
    #[error("the platform's archive {path} can't be used")]
    Archive {
        /// The folder of the archive, as `bundle.toml` names it.
        path: PathBuf,
        /// Why the archive is not valid.
        #[source]
        source: Box<ArchiveError>,
    },
    /// A release is not valid.
    #[error("release `{release}` in bundle.toml is wrong")]
    Release {
        /// The name of the release.
        release: ArtifactName,
        /// Why the release is not valid.
        #[source]
        source: BadRelease,
    },
    /// `bundle.toml` has no release with a requested name.
    #[error("bundle.toml has no release `{release}`")]
    Unknown {
        /// The requested name.
        release: String,
    },
    /// Two releases have an artifact with the same name.
    #[error("the releases `{first}` and `{second}` both have an artifact `{artifact}`")]
    Twice {
        /// The name of the artifact.
        artifact: ArtifactName,
        /// The first release with this artifact.
        first: ArtifactName,
        /// The second release with this artifact.
        second: ArtifactName,
    },
}

/// Why a release in `bundle.toml` is not valid.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum BadRelease {
    /// A text has an unknown placeholder.
    #[error(
        "`{text}` has an unknown placeholder; there are {{name}}, {{version}}, {{major}}, {{minor}}, {{patch}} and {{go-major}}"
    )]
    Placeholder {
        /// The text with the placeholder.
        text: String,
    },
    /// The release has no source.
    #[error("it has no source: add `url`, `go`, `c`, `deb`, `debs`, `file`, `compose` or `packages`")]
    NoSource,
    /// The release has no version.
    #[error("it has no version: add `version`")]
    NoVersion,
    /// A release with `debs` has `version`, `image`, `artifacts` or another source. This is not allowed, because the packages
    /// have their own names and versions.
    #[error("a release with `debs` can't have `version`, `image`, `artifacts` or another source")]
    Debs,
    /// The name of an operating system is unknown.
    #[error("`{0}` is not a known system, such as `debian-12` or `rocky-9`")]
    System(String),
    /// A source does not name every artifact of the release.
    #[error("`{artifact}` is missing in `{table}`")]
    LeftOut {
        /// The missing artifact.
        artifact: ArtifactName,
        /// The table of the source in `bundle.toml`.
        table: &'static str,
    },
    /// A source names an artifact that is not in `artifacts`.
    #[error("`{table}` has `{artifact}`, which is not in `artifacts`")]
    Unlisted {
        /// The name of this artifact.
        artifact: ArtifactName,
        /// The table of the source in `bundle.toml`.
        table: &'static str,
    },
    /// A digest in `url.sha256` is not valid.
    #[error("`url.sha256` has an invalid digest")]
    Digest(#[source] fmp_core::digest::BadDigest),
    /// A source that makes exactly one artifact belongs to a release with several.
    #[error("`{0}` makes exactly one artifact, but this release has several")]
    One(&'static str),
    /// A release with `compose` or `packages` has no `image`. Both sources make an image, and an image needs a reference.
    #[error("`{0}` makes an image: add `image`, its reference")]
    NoReference(&'static str),
    /// `image` is not the reference of an image.
    #[error("`{0}` is not the reference of an image, such as `registry.example.org/shop:1.0`")]
    Reference(String),
    /// `compose` names a program that no release of the bundle has.
    #[error("`compose` needs the program `{0}`, which no release has")]
    NoBase(ArtifactName),
    /// A path in `compose` is not an absolute path inside an image.
    #[error("`{0}` is not an absolute path inside an image")]
    ImagePath(String),
    /// The image would have two files at the same path.
    #[error("the image has the path `{0}` twice")]
    ImagePathTwice(String),
    /// The name of a Debian package is not valid.
    #[error("`{0}` is not the name of a package, which has a-z, 0-9, `+`, `-` and `.`")]
    PackageName(String),
    /// `packages.install` is empty, but an image of packages needs at least one.
    #[error("`packages.install` is empty")]
    NoPackage,
    /// The account for the program of an image is not valid.
    #[error("`{name}` with the id {id} is not valid: a name has a-z, 0-9 and `-`, and the id must not be 0")]
    Account {
        /// The name of the account.
        name: String,
        /// The id of the account.
        id: u32,
    },
    /// The path of a file in a package is not valid.
    #[error("`{0}` is not the path of a file in a package, such as `bin/busybox`")]
    PackagePath(PathBuf),
}
