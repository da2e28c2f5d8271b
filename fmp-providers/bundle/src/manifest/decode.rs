//! Parses `bundle.toml` into a [`Manifest`]. Fills in placeholders and checks names.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Component, PathBuf},
};

use fmp_core::{
    bundle::{ArtifactName, Kind, SourceKind},
    os::{self, Need},
    profile::KubeMinor,
    resource::{ImageName, full_reference},
    text,
};
use serde::Deserialize;

use super::{
    Account, BadRelease, CFile, Cgo, Compose, DebFile, Debs, Download, GoMain, GoModule, Manifest, ManifestError,
    Packages, Quick, Release, Source,
};
use crate::hash::digest_from_text;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawManifest {
    #[serde(default)]
    prefer: Vec<SourceKind>,
    platform: Option<PathBuf>,
    release: BTreeMap<ArtifactName, RawRelease>,
    #[serde(default, rename = "from-kubernetes")]
    from_kubernetes: BTreeMap<KubeMinor, Versions>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawRelease {
    version: Option<String>,
    image: Option<String>,
    #[serde(default)]
    artifacts: Vec<ArtifactName>,
    url: Option<RawUrl>,
    conda: Option<RawConda>,
    go: Option<RawGo>,
    c: Option<RawC>,
    deb: Option<RawDeb>,
    debs: Option<RawDebs>,
    file: Option<BTreeMap<ArtifactName, PathBuf>>,
    compose: Option<RawCompose>,
    packages: Option<RawPackages>,
    #[serde(default)]
    fmp: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawUrl {
    from: String,
    member: Option<String>,
    /// The SHA-256 digests of the downloads, by file name, as upstream's lists of digests have them.
    #[serde(default)]
    sha256: BTreeMap<String, String>,
    /// The name of the file beside each download in which its project publishes the digest. `{file}` is the name of the
    /// download.
    sums: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawConda {
    packages: Vec<String>,
    /// The versions that conda-forge has. Other versions of the release lack this source.
    versions: Vec<String>,
}

#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawGo {
    module: String,
    packages: BTreeMap<ArtifactName, String>,
    #[serde(default)]
    ldflags: Vec<String>,
    cgo: Option<RawCgo>,
    #[serde(default)]
    tags: Vec<String>,
    staging: Option<String>,
    quick: Option<GoMain>,
}

#[derive(Clone, Deserialize)]
#[serde(rename_all = "lowercase")]
enum RawCgo {
    Static,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawC {
    module: String,
    version: String,
    file: PathBuf,
    #[serde(default)]
    flags: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawDeb {
    package: String,
    file: PathBuf,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct RawDebs {
    systems: BTreeSet<String>,
    needs: BTreeSet<Need>,
    #[serde(default)]
    sources: BTreeMap<String, PathBuf>,
    #[serde(default)]
    as_of: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawCompose {
    from: ArtifactName,
    path: String,
    #[serde(default)]
    links: Vec<String>,
    entrypoint: Vec<String>,
    user: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct RawPackages {
    install: Vec<String>,
    #[serde(default)]
    without: Vec<String>,
    #[serde(default)]
    leave_out: Vec<PathBuf>,
    account: RawAccount,
    entrypoint: Vec<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawAccount {
    name: String,
    id: u32,
}

/// The versions that replace the versions in the text of `bundle.toml`, by release.
pub(super) type Versions = BTreeMap<ArtifactName, String>;

pub(super) fn manifest(text: &str, versions: &Versions) -> Result<Manifest, ManifestError> {
    let mut raw: RawManifest = toml::from_str(text).map_err(|source| {
        let at = source.span().map_or(text.len(), |span| span.start.min(text.len()));
        let lookalike = text::lookalike_in_syntax(text::lines_at(text, at..at));
        ManifestError::Text { line: 1 + text[..at].matches('\n').count(), source, lookalike }
    })?;
    raw.follow_kubernetes(versions)?;
    let release = |(name, mut raw): (ArtifactName, RawRelease)| {
        let bad = |source| ManifestError::Release { release: name.clone(), source };
        raw.version = raw.version.map(|described| match versions.get(&name) {
            // The placeholder `{version}` keeps its `v` if the text has one.
            Some(version) if described != without_v(&described) => format!("v{}", without_v(version)),
            Some(version) => version.clone(),
            None => described,
        });
        raw.release(&name).map_err(bad)
    };
    let releases = raw.release.into_iter().map(release).collect::<Result<Vec<_>, _>>()?;
    check_names(&releases)?;
    Ok(Manifest {
        text: text.into(),
        versions: versions.clone(),
        locked: BTreeMap::new(),
        unreachable: BTreeSet::new(),
        added: BTreeSet::new(),
        prefer: raw.prefer,
        platform: raw.platform,
        releases,
        left_out: BTreeSet::new(),
        packages_left_out: false,
        folder: PathBuf::new(),
    })
}

/// Returns the versions in which `release` has the source `conda`.
pub(super) fn conda_versions(text: &str, release: &str) -> Option<Vec<String>> {
    Some(toml::from_str::<RawManifest>(text).ok()?.release.remove(release)?.conda?.versions)
}

impl RawManifest {
    /// Gives the releases the versions that `[from-kubernetes]` has for the version of Kubernetes. Removes releases that have
    /// a version only with a later Kubernetes, unless `versions` has one.
    fn follow_kubernetes(&mut self, versions: &Versions) -> Result<(), ManifestError> {
        let described = || self.release.get("kubernetes")?.version.as_ref();
        let kubernetes = versions.get("kubernetes").or_else(described);
        let minor = kubernetes.and_then(|version| without_v(version).split('.').nth(1)?.parse().ok()).map(KubeMinor);
        for (first, row) in &self.from_kubernetes {
            for (name, version) in row {
                let unknown = || ManifestError::Unknown { release: name.to_string() };
                let release = self.release.get_mut(name).ok_or_else(unknown)?;
                if minor >= Some(*first) || (release.version.is_none() && versions.contains_key(name)) {
                    release.version = Some(version.clone());
                }
            }
        }
        let comes_later = |name: &ArtifactName| self.from_kubernetes.values().any(|row| row.contains_key(name));
        self.release.retain(|name, release| release.version.is_some() || !comes_later(name));
        Ok(())
    }
}

/// Checks that each artifact belongs to only one release, and that each image is made from a program of the bundle.
pub(super) fn check_names(releases: &[Release]) -> Result<(), ManifestError> {
    let mut owners = BTreeMap::new();
    for release in releases {
        for artifact in &release.artifacts {
            if let Some(first) = owners.insert(artifact, release) {
                let (first, second) = (first.name.clone(), release.name.clone());
                return Err(ManifestError::Twice { artifact: artifact.clone(), first, second });
            }
        }
    }
    for release in releases {
        for source in &release.sources {
            if let Source::Compose(Compose { from, .. }) = source
                && owners.get(from).is_none_or(|owner| owner.kind != Kind::Binary)
            {
                let source = BadRelease::NoBase(from.clone());
                return Err(ManifestError::Release { release: release.name.clone(), source });
            }
        }
    }
    Ok(())
}

impl RawRelease {
    fn release(self, name: &ArtifactName) -> Result<Release, BadRelease> {
        let Self { version, image, artifacts, url, conda, go, c, deb, debs, file, compose, packages, fmp } = self;
        if let Some(debs) = debs {
            // Each package in `debs` has its own version. The names of the packages are known only after apt has resolved them.
            let others = [url.is_some(), go.is_some(), c.is_some(), deb.is_some(), file.is_some(), compose.is_some()];
            let others = others.into_iter().chain([packages.is_some(), version.is_some(), image.is_some(), fmp]);
            if others.chain([conda.is_some(), !artifacts.is_empty()]).any(|other| other) {
                return Err(BadRelease::Debs);
            }
            let (name, sources) = (name.clone(), vec![debs.source()?]);
            return Ok(Release { name, version: String::new(), kind: Kind::Binary, artifacts: Vec::new(), sources });
        }
        let version = version.ok_or(BadRelease::NoVersion)?;
        let artifacts = if artifacts.is_empty() { vec![name.clone()] } else { artifacts };
        let words = Placeholders { version: &version, artifacts: &artifacts };
        let recorded_version = without_v(&version).to_owned();
        let kind = image.map(|image| image_kind(&words.fill(&image, None)?)).transpose()?.unwrap_or(Kind::Binary);
        let sources = [
            url.map(|raw| raw.source(&words)),
            conda.filter(|raw| raw.versions.contains(&recorded_version)).map(RawConda::source),
            go.clone().map(|raw| raw.module(&words).map(Source::Go)),
            go.map(|raw| raw.quick_source(&words, name)),
            c.map(|raw| raw.source(&words)),
            deb.map(|raw| raw.source(&words)),
            // `file` comes before `fmp`. Both have the kind `file`, and the user's own file takes precedence.
            file.map(|files| Ok(Source::File(words.match_artifacts(files, "file")?))),
            fmp.then(|| words.check_single_artifact("fmp").map(|()| Source::Own)),
            compose.map(|raw| raw.source(&words, &kind)),
            packages.map(|raw| raw.source(&words, &kind)),
        ];
        let sources = sources.into_iter().flatten().collect::<Result<Vec<_>, _>>()?;
        if sources.is_empty() {
            return Err(BadRelease::NoSource);
        }
        if matches!(kind, Kind::Image(_)) {
            words.check_single_artifact("image")?;
        }
        Ok(Release { name: name.clone(), version: recorded_version, kind, artifacts, sources })
    }
}

fn image_kind(reference: &str) -> Result<Kind, BadRelease> {
    let full = full_reference(reference);
    // A reference may end with a digest instead of a tag. Nodes import such an image from its archive.
    let name = full.split_once("@sha256:").map_or(full.as_str(), |(name, _)| name);
    match ImageName::parse(name) {
        Some(_) => Ok(Kind::Image(full)),
        None => Err(BadRelease::Reference(reference.to_owned())),
    }
}

impl RawUrl {
    fn source(self, words: &Placeholders<'_>) -> Result<Source, BadRelease> {
        let download = |name: &ArtifactName| {
            let url = words.fill(&self.from, Some(name))?;
            let member = self.member.as_ref().map(|member| words.fill(member, Some(name))).transpose()?;
            let (folder, file) = url.rsplit_once('/').unwrap_or(("", &url));
            let sha256 = self.sha256.get(file).map(|digest| digest_from_text(digest)).transpose();
            let sums =
                self.sums.as_ref().map(|sums| words.fill(&sums.replace("{file}", file), Some(name))).transpose()?;
            let sums = sums.map(|sums| format!("{folder}/{sums}"));
            Ok((name.clone(), Download { sha256: sha256.map_err(BadRelease::Digest)?, sums, member, url }))
        };
        Ok(Source::Url(words.artifacts.iter().map(download).collect::<Result<_, _>>()?))
    }
}

impl RawConda {
    fn source(self) -> Result<Source, BadRelease> {
        self.packages.into_iter().map(package_name).collect::<Result<_, _>>().map(Source::Conda)
    }
}

impl RawGo {
    fn quick_source(mut self, words: &Placeholders<'_>, release: &ArtifactName) -> Result<Source, BadRelease> {
        let main = self.quick.take();
        if main.is_some() {
            words.check_single_artifact("go.quick")?;
            self.packages.values_mut().for_each(|package| *package = GoModule::wrapper(release));
        }
        Ok(Source::Go(GoModule { quick: Some(Quick { main }), ..self.module(words)? }))
    }

    fn module(self, words: &Placeholders<'_>) -> Result<GoModule, BadRelease> {
        let fill = |flag: &String| words.fill(flag, None);
        let packages = self.packages.into_iter().map(|(name, package)| Ok((name, fill(&package)?)));
        Ok(GoModule {
            version: format!("v{}", without_v(words.version)),
            packages: words.match_artifacts(packages.collect::<Result<_, BadRelease>>()?, "go.packages")?,
            ldflags: self.ldflags.iter().map(fill).collect::<Result<Vec<_>, _>>()?.join(" "),
            cgo: self.cgo.map_or(Cgo::Off, |RawCgo::Static| Cgo::Static),
            staging: self.staging.as_ref().map(fill).transpose()?,
            module: fill(&self.module)?,
            tags: self.tags,
            quick: None,
        })
    }
}

impl RawC {
    fn source(self, words: &Placeholders<'_>) -> Result<Source, BadRelease> {
        words.check_single_artifact("c")?;
        let Self { module, version, file, flags } = self;
        let flags = flags.iter().map(|flag| words.fill(flag, None)).collect::<Result<_, _>>()?;
        Ok(Source::C(CFile { module, version: format!("v{}", without_v(&version)), file, flags }))
    }
}

impl RawDeb {
    fn source(self, words: &Placeholders<'_>) -> Result<Source, BadRelease> {
        words.check_single_artifact("deb")?;
        let Self { package, file } = self;
        Ok(Source::Deb(DebFile { package: package_name(package)?, file: package_path(file)? }))
    }
}

impl RawDebs {
    fn source(self) -> Result<Source, BadRelease> {
        let Self { systems, needs, sources, as_of } = self;
        match systems.iter().chain(sources.keys()).find(|word| os::named(word).is_none()) {
            Some(word) => Err(BadRelease::System(word.clone())),
            None => Ok(Source::Debs(Debs { systems, needs, sources, as_of })),
        }
    }
}

impl RawCompose {
    fn source(self, words: &Placeholders<'_>, kind: &Kind) -> Result<Source, BadRelease> {
        words.check_single_artifact("compose")?;
        let Self { from, path, links, entrypoint, user } = self;
        if *kind == Kind::Binary {
            return Err(BadRelease::NoReference("compose"));
        }
        let plain = |part: &str| !matches!(part, "" | "." | "..");
        let inside = |path: &str| path.strip_prefix('/').is_some_and(|inside| inside.split('/').all(plain));
        let mut seen = BTreeSet::new();
        for name in links.iter().chain([&path]) {
            if !inside(name) {
                return Err(BadRelease::ImagePath(name.clone()));
            }
            if !seen.insert(name) {
                return Err(BadRelease::ImagePathTwice(name.clone()));
            }
        }
        Ok(Source::Compose(Compose { from, path, links, entrypoint, user }))
    }
}

impl RawPackages {
    fn source(self, words: &Placeholders<'_>, kind: &Kind) -> Result<Source, BadRelease> {
        words.check_single_artifact("packages")?;
        let Self { install, without, leave_out, account: RawAccount { name, id }, entrypoint } = self;
        if *kind == Kind::Binary {
            return Err(BadRelease::NoReference("packages"));
        }
        if install.is_empty() {
            return Err(BadRelease::NoPackage);
        }
        let named = !name.is_empty() && name.bytes().all(|c| is_plain(c) || c == b'-');
        if !named || id == 0 {
            return Err(BadRelease::Account { name, id });
        }
        let checked = |all: Vec<String>| all.into_iter().map(package_name).collect::<Result<_, _>>();
        Ok(Source::Packages(Packages {
            install: checked(install)?,
            without: checked(without)?,
            leave_out: leave_out.into_iter().map(package_path).collect::<Result<_, _>>()?,
            account: Account { name, id },
            entrypoint,
        }))
    }
}

const fn is_plain(c: u8) -> bool {
    c.is_ascii_lowercase() || c.is_ascii_digit()
}

/// Checks the name of a package. The name becomes an argument of its installer, so its first character must not look like the
/// beginning of an option.
fn package_name(name: String) -> Result<String, BadRelease> {
    let named = name.bytes().next().is_some_and(is_plain);
    if named && name.bytes().all(|c| is_plain(c) || b"+-.".contains(&c)) {
        Ok(name)
    } else {
        Err(BadRelease::PackageName(name))
    }
}

/// Checks the path of a file in a package. The path must lead to a file or folder below the root.
fn package_path(path: PathBuf) -> Result<PathBuf, BadRelease> {
    let below = path.components().all(|part| matches!(part, Component::Normal(_)));
    if path.as_os_str().is_empty() || !below { Err(BadRelease::PackagePath(path)) } else { Ok(path) }
}

/// A version without the `v` that many projects write before it, as in `v1.29.15`.
pub(super) fn without_v(version: &str) -> &str {
    version.strip_prefix('v').filter(|number| number.starts_with(|c: char| c.is_ascii_digit())).unwrap_or(version)
}

/// The values of the placeholders in one release.
struct Placeholders<'a> {
    version: &'a str,
    artifacts: &'a [ArtifactName],
}

impl Placeholders<'_> {
    /// Returns `text` with its placeholders filled in. `{name}` is allowed only if `text` belongs to one artifact, `name`.
    fn fill(&self, text: &str, name: Option<&ArtifactName>) -> Result<String, BadRelease> {
        let number = |n| without_v(self.version).split('.').nth(n).unwrap_or_default();
        let mut filled = text.replace("v{version}", &format!("v{}", without_v(self.version)));
        filled = filled.replace("{version}", self.version);
        for (n, word) in ["{major}", "{minor}", "{patch}"].into_iter().enumerate() {
            filled = filled.replace(word, number(n));
        }
        // From version 2 on, the path of a Go module ends with its major version (<https://go.dev/ref/mod#major-version-suffixes>).
        let suffix = if ["0", "1"].contains(&number(0)) { String::new() } else { format!("/v{}", number(0)) };
        filled = filled.replace("{go-major}", &suffix);
        if let Some(name) = name {
            filled = filled.replace("{name}", name.as_str());
        }
        if filled.contains(['{', '}']) { Err(BadRelease::Placeholder { text: text.to_owned() }) } else { Ok(filled) }
    }

    /// Returns `entries` if its keys are exactly the artifacts of the release. `table` is the name of the entries' table in
    /// `bundle.toml`.
    fn match_artifacts<T>(
        &self,
        entries: BTreeMap<ArtifactName, T>,
        table: &'static str,
    ) -> Result<BTreeMap<ArtifactName, T>, BadRelease> {
        let wanted: BTreeSet<_> = self.artifacts.iter().collect();
        let present: BTreeSet<_> = entries.keys().collect();
        if let Some(&artifact) = wanted.difference(&present).next() {
            return Err(BadRelease::LeftOut { artifact: artifact.clone(), table });
        }
        if let Some(&artifact) = present.difference(&wanted).next() {
            return Err(BadRelease::Unlisted { artifact: artifact.clone(), table });
        }
        Ok(entries)
    }

    fn check_single_artifact(&self, what: &'static str) -> Result<(), BadRelease> {
        if self.artifacts.len() == 1 { Ok(()) } else { Err(BadRelease::One(what)) }
    }
}
