//! `bundle.lock`: the list of all programs, images and packages of a cluster, with their digests.
//!
//! The main type is [`Lock`]. The crate `fmp-bundle` builds and stores the bundle's files.

use std::{
    borrow::Borrow,
    collections::{BTreeMap, BTreeSet},
    fmt,
    fmt::Write as _,
    ops::Range,
    str::FromStr,
    sync::Arc,
};

use serde::{Deserialize, Serialize};
use strum::{EnumString, VariantNames};

use crate::{Digest, KubeVersion, os::Need, resource::full_reference};

/// The format of a lock without programs of earlier versions.
const FIRST_FORMAT: u32 = 1;

/// The format that adds the tables `[earlier]`.
const ROUTE_FORMAT: u32 = 2;

/// The newest format of `bundle.lock`. It adds the sources `conda` and `quick`.
const FORMAT: u32 = 3;

/// The content of `bundle.lock`: one [`Entry`] for each artifact, sorted by name.
///
/// The text of a lock does not depend on the order in which its entries were added.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Lock {
    entries: BTreeMap<ArtifactName, Entry>,
    earlier: BTreeMap<KubeVersion, Self>,
}

/// One artifact of the bundle: a program, an image or a package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// The artifact's name, such as `kubelet`.
    pub name: ArtifactName,
    /// The artifact's upstream version without `v`, such as `1.29.15`.
    pub version: String,
    /// The SHA-256 digest of the uncompressed content.
    pub digest: Digest,
    /// The length of the uncompressed content in bytes.
    pub size: u64,
    /// Whether the artifact is a program, an image or a package.
    pub kind: Kind,
    /// Where the artifact came from when the lock was written.
    pub source: SourceKind,
    /// The digest of an image's manifest, by which registries and container runtimes identify the image. `None` if the
    /// artifact is no image, or if a release of FMP that did not yet record this digest wrote the lock.
    pub manifest: Option<Digest>,
}

/// Whether an artifact is a program, an image or a package.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Kind {
    /// A program for Linux.
    Binary,
    /// A container image with this full reference. The artifact is an archive with the image in OCI layout.
    Image(String),
    /// A package of an operating system.
    Package(PackageOf),
}

/// A package of an operating system, and what the package is needed for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PackageOf {
    /// The operating system, such as `debian-12`.
    pub system: String,
    /// The package's name in this operating system.
    pub package: String,
    /// The needs for which hosts install the package, either for itself or as a dependency.
    pub needs: BTreeSet<Need>,
}

/// Where an artifact comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[derive(EnumString, strum::Display, VariantNames)]
#[strum(serialize_all = "lowercase", parse_err_ty = BadSourceKind, parse_err_fn = bad_source_kind)]
pub enum SourceKind {
    /// The artifact is a release file of the upstream project.
    Url,
    /// The artifact was built from a Go module.
    Go,
    /// The artifact was compiled from a C file in a Go module.
    C,
    /// The artifact is a file from a Debian package.
    Deb,
    /// The artifacts are whole packages of an operating system: those of Debian, or RPMs.
    Debs,
    /// The artifact is a file on the operator's computer.
    File,
    /// The artifact is an image that contains a program of the bundle.
    Compose,
    /// The artifact is an image made from Debian packages and their dependencies.
    Packages,
    /// The artifact is a program from a package of conda-forge.
    Conda,
    /// The artifact was built from a Go module in less time, for trials: without optimisation, and perhaps with fewer plug-ins.
    Quick,
}

/// The error for a text that is not a kind of source.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[error("`{0}` is not a kind of source: url, conda, go, quick, c, deb, debs, file, compose or packages")]
pub struct BadSourceKind(String);

/// The name of an artifact. It consists of `a-z`, `0-9` and `-`, so it can be a file name, a TOML key and a part of a
/// resource's id.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ArtifactName(Arc<str>);

/// The error for a text that is not an artifact's name.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[error("`{0}` is not an artifact's name: a-z, 0-9 and `-`, beginning with a letter or a digit")]
pub struct BadArtifactName(String);

/// Why a text is not a valid `bundle.lock`.
#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// The text is no TOML, or has unknown keys.
    #[error("line {line} of the lock can't be read")]
    Text {
        /// The number of the wrong line, counted from 1.
        line: usize,
        /// The error of the TOML decoder.
        #[source]
        source: toml::de::Error,
    },
    /// The lock has a format that this version of FMP does not read. Another release of FMP wrote it.
    #[error("line {line} of the lock: format {found}, this version of fmp reads formats {FIRST_FORMAT} to {FORMAT}")]
    Format {
        /// The number of the line that names the format, counted from 1.
        line: usize,
        /// The format of the lock.
        found: u32,
    },
    /// The lock has fewer or more artifacts than its beginning announces, for example because its end is missing.
    #[error("line {line} of the lock is its last: {promised} artifacts are announced at its head, {found} follow")]
    Truncated {
        /// The number of the text's last line, counted from 1.
        line: usize,
        /// The number of artifacts that the beginning of the file announces.
        promised: usize,
        /// The number of artifacts that the file has.
        found: usize,
    },
}

impl Lock {
    /// The artifact called `name`, if the lock has one.
    pub fn entry(&self, name: &str) -> Option<&Entry> {
        self.entries.get(name)
    }

    /// The version of Kubernetes in the bundle. `None` if the bundle has no kubelet of a released version.
    pub fn kubernetes(&self) -> Option<KubeVersion> {
        self.entry("kubelet")?.version.parse().ok()
    }

    /// All artifacts, sorted by name. Those of [earlier versions](Self::earlier) are not among them.
    pub fn entries(&self) -> impl ExactSizeIterator<Item = &Entry> {
        self.entries.values()
    }

    /// Adds `entry` to the lock. Returns the former entry of the same name, if there was one.
    pub fn insert(&mut self, entry: Entry) -> Option<Entry> {
        self.entries.insert(entry.name.clone(), entry)
    }

    /// Adds all entries of `other`. They replace entries that have the same names.
    pub fn merge(&mut self, other: Self) {
        self.entries.extend(other.entries);
    }

    /// Takes the entry `name` out of the lock.
    pub fn remove(&mut self, name: &str) -> Option<Entry> {
        self.entries.remove(name)
    }

    /// The artifacts for the versions of Kubernetes through which an [upgrade](crate::upgrade) goes.
    pub const fn earlier(&self) -> &BTreeMap<KubeVersion, Self> {
        &self.earlier
    }

    /// Replaces the artifacts for earlier versions.
    #[must_use]
    pub fn with_earlier(self, earlier: impl IntoIterator<Item = (KubeVersion, Self)>) -> Self {
        let flat = |(version, lock): (KubeVersion, Self)| (version, Self { earlier: BTreeMap::new(), ..lock });
        Self { earlier: earlier.into_iter().map(flat).collect(), ..self }
    }

    /// All artifacts, followed by those of earlier versions.
    pub fn all_entries(&self) -> impl Iterator<Item = &Entry> {
        self.entries().chain(self.earlier.values().flat_map(Self::entries))
    }

    /// The digest of the whole lock. A plan names it in its basis.
    pub fn digest(&self) -> Digest {
        Digest::of(self.render())
    }

    /// The oldest format that can express this lock. So a lock keeps its text and its digest in later releases.
    fn format(&self) -> u32 {
        if self.all_entries().any(|entry| matches!(entry.source, SourceKind::Conda | SourceKind::Quick)) {
            FORMAT
        } else if self.earlier.is_empty() {
            FIRST_FORMAT
        } else {
            ROUTE_FORMAT
        }
    }

    /// The text of `bundle.lock`.
    pub fn render(&self) -> String {
        let mut text = String::from("# Written by `fmp bundle build`; digests are of the content, uncompressed.\n");
        let mut line = |args: fmt::Arguments<'_>| {
            text.write_fmt(args).expect("writing to a String can't fail");
            text.push('\n');
        };
        line(format_args!("format = {}\nartifacts = {}", self.format(), self.all_entries().count()));
        let earlier = self.earlier.iter().map(|(version, lock)| (format!("earlier.\"{version}\""), lock));
        let tables: Vec<(String, &Self)> = [("artifact".to_owned(), self)].into_iter().chain(earlier).collect();
        let entries = tables.iter().flat_map(|(table, lock)| lock.entries().map(move |entry| (table, entry)));
        for (table, Entry { name, version, digest, size, kind, source, manifest }) in entries {
            line(format_args!("\n[{table}.{name}]\nversion = {}", quoted(version)));
            match kind {
                Kind::Binary => {}
                Kind::Image(reference) => line(format_args!("image = {}", quoted(reference))),
                Kind::Package(PackageOf { system, package, needs }) => {
                    let needs: Vec<String> = needs.iter().map(|need| quoted(need.as_str())).collect();
                    let (system, package, needs) = (quoted(system), quoted(package), needs.join(", "));
                    line(format_args!("package = {{ system = {system}, name = {package}, needs = [{needs}] }}"));
                }
            }
            if let Some(manifest) = manifest {
                line(format_args!("manifest = \"{manifest}\""));
            }
            line(format_args!("digest = \"{digest}\"\nsize = {size}\nsource = \"{source}\""));
        }
        text
    }

    /// Reads a lock from a text that [`render`](Self::render) wrote.
    ///
    /// # Errors
    /// If the text has unknown keys, another format or missing lines. Each error names a line.
    pub fn parse(text: &str) -> Result<Self, LockError> {
        let line = |span: Range<usize>| crate::text::line_and_column(text, span.start).0;
        let raw: RawLock = toml::from_str(text).map_err(|source| {
            let at = source.span().unwrap_or(text.len()..text.len());
            LockError::Text { line: line(at), source }
        })?;
        if !(FIRST_FORMAT..=FORMAT).contains(raw.format.get_ref()) {
            return Err(LockError::Format { line: line(raw.format.span()), found: raw.format.into_inner() });
        }
        let named = |entries: RawEntries| -> Self { entries.into_iter().map(|(name, raw)| raw.named(name)).collect() };
        let earlier = raw.earlier.into_iter().map(|(version, entries)| (version, named(entries)));
        let lock = named(raw.artifact).with_earlier(earlier);
        let (promised, found) = (raw.artifacts, lock.all_entries().count());
        if promised != found {
            return Err(LockError::Truncated { line: text.lines().count(), promised, found });
        }
        Ok(lock)
    }
}

impl FromStr for Lock {
    type Err = LockError;

    fn from_str(text: &str) -> Result<Self, LockError> {
        Self::parse(text)
    }
}

impl FromIterator<Entry> for Lock {
    /// Collects entries into a lock. If several entries have the same name, the last one stays.
    fn from_iter<I: IntoIterator<Item = Entry>>(entries: I) -> Self {
        let entries = entries.into_iter().map(|entry| (entry.name.clone(), entry)).collect();
        Self { entries, earlier: BTreeMap::new() }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawLock {
    format: toml::Spanned<u32>,
    artifacts: usize,
    #[serde(default)]
    artifact: RawEntries,
    #[serde(default)]
    earlier: BTreeMap<KubeVersion, RawEntries>,
}

type RawEntries = BTreeMap<ArtifactName, RawEntry>;

/// An entry as `bundle.lock` contains it. An entry with the key `image` is an image, one with `package` is a package.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawEntry {
    version: String,
    image: Option<String>,
    manifest: Option<Digest>,
    package: Option<RawPackage>,
    digest: Digest,
    size: u64,
    source: SourceKind,
}

/// The value of an entry's key `package` in `bundle.lock`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawPackage {
    system: String,
    name: String,
    needs: BTreeSet<Need>,
}

impl RawEntry {
    fn named(self, name: ArtifactName) -> Entry {
        let Self { version, image, package, manifest, digest, size, source } = self;
        let of = |RawPackage { system, name, needs }| Kind::Package(PackageOf { system, package: name, needs });
        let image = image.map(|reference| Kind::Image(full_reference(&reference)));
        let kind = package.map(of).or(image).unwrap_or(Kind::Binary);
        Entry { name, version, digest, size, kind, source, manifest }
    }
}

/// `text` as a TOML string, with quotation marks.
fn quoted(text: &str) -> String {
    toml::Value::from(text).to_string()
}

impl SourceKind {
    /// The word for this kind of source in `bundle.toml` and `bundle.lock`.
    pub const fn as_str(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }
}

fn bad_source_kind(text: &str) -> BadSourceKind {
    BadSourceKind(text.to_owned())
}

impl ArtifactName {
    /// The name as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl FromStr for ArtifactName {
    type Err = BadArtifactName;

    fn from_str(text: &str) -> Result<Self, BadArtifactName> {
        let plain = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit();
        let good = text.bytes().next().is_some_and(plain) && text.bytes().all(|c| c == b'-' || plain(c));
        if good { Ok(Self(text.into())) } else { Err(BadArtifactName(text.to_owned())) }
    }
}

impl Borrow<str> for ArtifactName {
    fn borrow(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for ArtifactName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for ArtifactName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

serde_as_text!(ArtifactName);

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(name: &str, kind: Kind) -> Entry {
        let (version, digest) = ("1.29.15".to_owned(), Digest::of(name));
        let manifest = matches!(kind, Kind::Image(_)).then(|| Digest::of("manifest"));
        Entry { name: name.parse().unwrap(), version, digest, size: 42, kind, source: SourceKind::Go, manifest }
    }

    fn sample() -> Vec<Entry> {
        let pause = Kind::Image("registry.k8s.io/pause:3.9".to_owned());
        let needs = [Need::Haproxy, Need::Iptables].into();
        let package = Kind::Package(PackageOf { system: "debian-12".to_owned(), package: "libc6".to_owned(), needs });
        let binary = |name| entry(name, Kind::Binary);
        vec![binary("kubelet"), entry("pause", pause), binary("etcd"), entry("debian-12-libc6", package)]
    }

    #[test]
    fn the_text_of_a_lock_does_not_depend_on_the_order_of_insertion() {
        let mut entries = sample();
        let first: Lock = entries.iter().cloned().collect();
        entries.reverse();
        let second: Lock = entries.into_iter().collect();
        assert_eq!(first.render(), second.render());
        assert_eq!(first.digest(), second.digest());
    }

    #[test]
    fn a_written_lock_can_be_read() {
        let lock: Lock = sample().into_iter().collect();
        let read = Lock::parse(&lock.render()).unwrap();
        assert_eq!(read, lock);
        assert_eq!(read.entry("kubelet").map(|entry| entry.size), Some(42));
        assert_eq!(read.entry("kubeadm"), None);
    }

    #[test]
    fn a_lock_without_digests_of_manifests_can_be_read() {
        let text = sample().into_iter().collect::<Lock>().render();
        let older = text.lines().filter(|line| !line.starts_with("manifest")).collect::<Vec<_>>().join("\n");
        let read = Lock::parse(&older).unwrap();
        assert_eq!(read.entry("pause").map(|entry| entry.manifest), Some(None));
        assert_eq!(read.entries().len(), 4);
    }

    #[test]
    fn an_incomplete_lock_is_refused_with_the_line() {
        let text = sample().into_iter().collect::<Lock>().render();
        let whole = text.trim_end();
        for end in 0..whole.len() {
            let error = Lock::parse(&whole[..end]).expect_err(&whole[..end]).to_string();
            assert!(error.starts_with("line "), "{error}");
        }
    }

    #[test]
    fn an_error_names_the_wrong_line() {
        let text = sample().into_iter().collect::<Lock>().render();
        let line_of = |from: &str, to: &str| Lock::parse(&text.replacen(from, to, 1)).unwrap_err().to_string();
        assert_eq!(
            line_of("format = 1", "format = 4"),
            "line 2 of the lock: format 4, this version of fmp reads formats 1 to 3"
        );
        for (from, to, line) in [
            ("size = 42", "size = 42\nsmell = 3", 10),
            ("sha256:", "sha512:", 8),
            ("\"go\"", "\"git\"", 10),
            ("[artifact.kubelet]", "[artifact.Kubelet]", 18),
            ("[artifact.kubelet]", "[artifact.etcd]", 18),
        ] {
            assert_eq!(line_of(from, to), format!("line {line} of the lock can't be read"), "{to}");
        }
    }

    #[test]
    fn an_artifacts_name_is_safe_as_a_file_name() {
        for bad in ["", "-a", "A", "a/b", "a.b", "..", "a b"] {
            assert!(bad.parse::<ArtifactName>().is_err(), "{bad}");
        }
        assert!("containerd-shim-runc-v2".parse::<ArtifactName>().is_ok());
    }
}
