//! Keeps the versions and sources of an earlier lock until a person asks for new ones.

use std::{collections::BTreeMap, fmt};

use fmp_core::{
    KubeVersion,
    bundle::{ArtifactName, Entry, Lock, SourceKind},
};

use super::{Manifest, ManifestError, Release, Source, decode};

/// A release that keeps its version and source in `bundle.lock`, although `bundle.toml` has another version or source.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Kept {
    /// The name of the release.
    pub release: ArtifactName,
    /// The version and the source in `bundle.lock`.
    pub locked: (String, SourceKind),
    /// The version and the source in `bundle.toml`.
    pub described: (String, SourceKind),
}

impl fmt::Display for Kept {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { release, locked, described } = self;
        let text = |(version, source): &(String, SourceKind)| format!("{version} from `{source}`");
        write!(f, "{release}: keeping {} of bundle.lock, although bundle.toml has {}", text(locked), text(described))
    }
}

impl Manifest {
    /// Replaces the versions of the releases in `versions`. With another version of Kubernetes, the other releases get the versions
    /// that belong to it.
    ///
    /// # Errors
    /// The errors of [`Manifest::parse`], for example if a placeholder can't be filled in for a new version.
    pub fn with_versions(mut self, versions: BTreeMap<ArtifactName, String>) -> Result<Self, ManifestError> {
        self.versions.extend(versions);
        let described = decode::manifest(&self.text, &self.versions)?.releases;
        let is_left_out = |release: &Release| match release.sources.as_slice() {
            [Source::Debs(_)] => self.packages_left_out,
            _ => release.artifacts.iter().any(|name| self.left_out.contains(name)),
        };
        // The text of `bundle.toml` does not have the images of the platform's archive and of charts. These images keep their versions.
        let archived = self.releases.iter().filter(|release| {
            self.added.contains(&release.name) || matches!(release.sources.as_slice(), [Source::Archived(_)])
        });
        self.releases =
            described.into_iter().filter(|release| !is_left_out(release)).chain(archived.cloned()).collect();
        Ok(self)
    }

    /// Returns the manifest for this version of Kubernetes.
    ///
    /// # Errors
    /// The errors of [`Manifest::with_versions`].
    ///
    /// # Panics
    /// Never, because `kubernetes` is a valid name.
    pub fn for_kubernetes(self, version: KubeVersion) -> Result<Self, ManifestError> {
        let name = "kubernetes".parse().expect("it is a valid name");
        self.with_versions([(name, version.to_string())].into())
    }

    /// Uses the versions and sources in `lock`. Also returns the releases whose version or source in `lock` differs from
    /// `bundle.toml`.
    ///
    /// # Errors
    /// The errors of [`Manifest::parse`], for example if a placeholder can't be filled in for a version in `lock`.
    pub fn following(self, lock: &Lock) -> Result<(Self, Vec<Kept>), ManifestError> {
        let locked: BTreeMap<ArtifactName, (String, SourceKind)> =
            (self.releases.iter()).filter_map(|release| Some((release.name.clone(), locked(release, lock)?))).collect();
        let kept = |release: &Release| {
            let described = (release.version.clone(), self.chosen(release).kind());
            let locked = locked.get(&release.name).filter(|locked| **locked != described)?;
            Some(Kept { release: release.name.clone(), locked: locked.clone(), described })
        };
        let kept = self.releases.iter().filter_map(kept).collect();
        let versions = locked.iter().map(|(name, (version, _))| (name.clone(), version.clone())).collect();
        let locked = locked.into_iter().map(|(name, (_, source))| (name, source)).collect();
        Ok((Self { locked, ..self.with_versions(versions)? }, kept))
    }
}

/// Returns the version and the source of a release in `lock`, if they are the same for all artifacts of the release.
fn locked(release: &Release, lock: &Lock) -> Option<(String, SourceKind)> {
    let mut entries = release.artifacts.iter().map(|artifact| lock.entry(artifact.as_str()));
    let is_same = |one: &Entry, other: &Entry| (&one.version, one.source) == (&other.version, other.source);
    let first = entries.next()??;
    let is_possible = release.source(first.source).is_some();
    (is_possible && entries.all(|entry| entry.is_some_and(|entry| is_same(first, entry))))
        .then(|| (decode::without_v(&first.version).to_owned(), first.source))
}
