//! Container images of the bundle, on nodes and in the image storage.

use std::sync::Arc;

use super::Text;
use crate::Digest;

/// An image in the container runtime of a node, or in the image storage. The container runtime never deletes such an
/// image by itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Image {
    /// The full reference of the image, such as `registry.k8s.io/pause:3.9`.
    pub reference: Arc<str>,
    /// The digest of the image's archive in the bundle.
    pub archive: Digest,
    /// The size of the image's archive in bytes.
    pub bytes: u64,
    /// How the image gets to the node or into the image storage.
    pub way: Way,
}

impl Image {
    /// The digest of the image's manifest, if `bundle.lock` contains it.
    pub const fn manifest(&self) -> Option<Digest> {
        match &self.way {
            Way::Import { manifest } => *manifest,
            Way::Pull { manifest } | Way::Store(Stored { manifest, .. }) => Some(*manifest),
        }
    }
}

/// How an image gets to a node or into the image storage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Way {
    /// FMP copies the image's archive to the node, and the container runtime imports the archive.
    Import {
        /// The digest of the image's manifest, if `bundle.lock` contains it. If the node has an image with the same
        /// reference and another manifest, FMP replaces that image.
        manifest: Option<Digest>,
    },
    /// The container runtime of the node pulls the image.
    Pull {
        /// The digest of the image's manifest.
        manifest: Digest,
    },
    /// FMP copies the image's archive to the machine that stores images.
    Store(Stored),
}

/// An image in the image storage.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Stored {
    /// The image's name in the registry of the image storage.
    pub name: ImageName,
    /// The digest of the image's manifest.
    pub manifest: Digest,
    /// The path of the file with the digest of the manifest to which the tag points. This file is written after all
    /// other files of the image.
    pub link: Arc<str>,
}

impl Stored {
    /// The content of the file at [`link`](Self::link).
    pub fn tagged(&self) -> Text {
        Text::new(self.manifest.to_string())
    }
}

/// The registry that an image comes from if its reference names none.
const DOCKER_HUB: &str = "docker.io";

/// The full form of an image's reference, in which containerd stores it and the kubelet looks for it: `postgres:15` becomes
/// `docker.io/library/postgres:15` ([rules](https://github.com/distribution/reference/blob/v0.6.0/normalize.go)).
///
/// Everything that reads a reference from a file uses this function, so that two spellings of one image are equal.
pub fn full_reference(reference: &str) -> String {
    let is_registry = |part: &str| {
        part == "localhost" || part.contains(['.', ':']) || part.contains(|letter: char| letter.is_ascii_uppercase())
    };
    let (domain, path) = match reference.split_once('/') {
        Some(("index.docker.io", path)) => (DOCKER_HUB, path),
        Some((domain, path)) if is_registry(domain) => (domain, path),
        Some(_) | None => (DOCKER_HUB, reference),
    };
    let folder = if domain == DOCKER_HUB && !path.contains('/') { "library/" } else { "" };
    let (name, digest) = path.split_once('@').map_or((path, None), |(name, digest)| (name, Some(digest)));
    match (name.split_once(':'), digest) {
        // The digest identifies the image, so a tag beside it is dropped.
        (tagged, Some(digest)) => format!("{domain}/{folder}{}@{digest}", tagged.map_or(name, |(name, _)| name)),
        (Some(_), None) => format!("{domain}/{folder}{name}"),
        (None, None) => format!("{domain}/{folder}{name}:latest"),
    }
}

/// The parts of an image's full reference: registry, path and tag
/// ([grammar](https://pkg.go.dev/github.com/distribution/reference)).
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ImageName {
    /// The registry, with or without a port, such as `registry.k8s.io`.
    pub domain: Arc<str>,
    /// The path in the registry, such as `coredns/coredns`.
    pub path: Arc<str>,
    /// The tag. It is `latest` if the reference has none.
    pub tag: Arc<str>,
}

impl ImageName {
    /// Reads an image's full reference. Returns `None` if the reference names no registry, contains a digest, or has a
    /// character that registries refuse.
    pub fn parse(reference: &str) -> Option<Self> {
        let (domain, rest) = reference.split_once('/')?;
        let (path, tag) = rest.split_once(':').unwrap_or((rest, "latest"));
        let (host, port) = domain.split_once(':').unwrap_or((domain, "1"));
        let of_domain = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, b'.' | b'-');
        let of_path = |c: u8| of_domain(c) || c == b'_';
        let of_tag = |c: u8| of_path(c) || c.is_ascii_uppercase();
        let edges = |text: &str| {
            let plain = |c: Option<&u8>| c.is_some_and(u8::is_ascii_alphanumeric);
            plain(text.as_bytes().first()) && plain(text.as_bytes().last())
        };
        let good = host.bytes().all(of_domain)
            && edges(host)
            && (host.contains('.') || domain.contains(':') || host == "localhost")
            && port.parse::<u16>().is_ok_and(|port| port > 0)
            && path.split('/').all(|part| part.bytes().all(of_path) && edges(part))
            && tag.bytes().all(of_tag)
            && tag.bytes().next().is_some_and(|c| c.is_ascii_alphanumeric() || c == b'_')
            && tag.len() <= 128;
        good.then(|| Self { domain: domain.into(), path: path.into(), tag: tag.into() })
    }

    /// The repository of the image in the image storage. Its name begins with the image's original registry, so images
    /// from two registries can't conflict.
    pub fn repository(&self) -> String {
        format!("{}/{}", self.folder(), self.path)
    }

    /// The registry as a part of a repository's name. A colon is not allowed there, so an underscore replaces it. No
    /// host name contains an underscore, so two registries never get the same name.
    pub fn folder(&self) -> String {
        self.domain.replace(':', "_")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_references_become_full_ones() {
        for (short, full) in [
            ("postgres:15", "docker.io/library/postgres:15"),
            ("postgres", "docker.io/library/postgres:latest"),
            ("rancher/local-path:v1", "docker.io/rancher/local-path:v1"),
            ("docker.io/traefik:v3", "docker.io/library/traefik:v3"),
            ("index.docker.io/library/traefik:v3", "docker.io/library/traefik:v3"),
            ("localhost/a", "localhost/a:latest"),
            ("registry:5000/a:1", "registry:5000/a:1"),
            ("registry.k8s.io/pause:3.9", "registry.k8s.io/pause:3.9"),
            ("postgres:15@sha256:00", "docker.io/library/postgres@sha256:00"),
        ] {
            assert_eq!(full_reference(short), full);
            assert_eq!(full_reference(full), full, "a full reference stays as it is");
        }
    }

    #[test]
    fn a_full_reference_has_a_registry_a_path_and_a_tag() {
        for (reference, repository, tag) in [
            ("registry.k8s.io/pause:3.9", "registry.k8s.io/pause", "3.9"),
            ("docker.io/library/traefik:v3.6.12", "docker.io/library/traefik", "v3.6.12"),
            ("registry.example.org:5000/a/b_c", "registry.example.org_5000/a/b_c", "latest"),
            ("localhost/a:X_1", "localhost/a", "X_1"),
        ] {
            let name = ImageName::parse(reference).unwrap_or_else(|| panic!("{reference}"));
            assert_eq!((name.repository().as_str(), &*name.tag), (repository, tag));
        }
    }

    #[test]
    fn incomplete_and_unsafe_references_are_refused() {
        for reference in [
            "pause:3.9",
            "library/traefik:v3",
            "docker.io/a@sha256:00",
            "docker.io/../a:1",
            "docker.io/A:1",
            "docker.io//a:1",
            "docker.io/a:",
            "docker.io:x/a:1",
            "docker.io/a/:1",
            "docker.io/a:../b",
            "x.y_5/a:1",
        ] {
            assert_eq!(ImageName::parse(reference), None, "{reference}");
        }
    }
}
