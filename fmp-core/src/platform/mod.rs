//! The Foresight Mobile Platform: the archive with its objects and images, and the objects that FMP adds.
//!
//! An archive is a folder. `platform.toml` describes it, `SHA256SUMS` has the digest of every other file, `images/`
//! contains images, and `manifests/` contains folders with YAML files. The caller of this crate reads these files. The
//! main function is [`Archive::parse`].

mod decode;
mod objects;
mod rules;
mod sums;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, net::Ipv4Addr};

pub use decode::{ArchiveError, images, is_key_of_secret};
pub use objects::{
    CONTENT_END, FILE, INGRESS, INSTALLATION, LICENCE_KEY, LICENCE_SECRET, RANDOM, TLS_KEYS, TLS_SECRET,
    is_installation,
};
pub use sums::Sums;

use crate::{Digest, bundle::ArtifactName, manifest::ManifestFile, resource::Object};

/// The name of the file that describes an archive.
pub const DESCRIPTION: &str = "platform.toml";

/// The name of the file with the digests of all other files, in the form that `sha256sum` prints.
pub const SUMS: &str = "SHA256SUMS";

/// Whether `version` of the platform is older than `least`. A version without any number can't be compared, and is not older.
pub fn is_older(version: &str, least: &str) -> bool {
    let numbers = |version: &str| -> Vec<u32> {
        version.split(|c: char| !c.is_ascii_digit()).filter_map(|part| part.parse().ok()).collect()
    };
    !numbers(version).is_empty() && numbers(version) < numbers(least)
}

/// Those files of an archive that FMP reads together with `cluster.toml`. Images are not among them.
#[derive(Debug, Clone)]
pub struct ArchiveFiles {
    /// The path of the archive, for messages.
    pub name: String,
    /// The content of [`DESCRIPTION`].
    pub description: String,
    /// The content of [`SUMS`].
    pub sums: String,
    /// All files below `manifests/`, with their paths in the archive.
    pub manifests: Vec<ManifestFile>,
}

/// The content of an archive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Archive {
    /// The title of the archive.
    pub title: String,
    /// The version of the platform.
    pub version: String,
    /// The namespace to which all objects of the archive belong.
    pub namespace: String,
    /// The Service that answers requests to the platform's domain. `None` if the archive names none.
    pub entrance: Option<WebEntrance>,
    /// The images in the archive, by their files.
    pub images: BTreeMap<String, ArchivedImage>,
    /// The databases of the platform, by name.
    pub databases: BTreeMap<String, DatabaseSet>,
    /// Secrets with random content, which FMP creates once. Each name has a list of the keys in the Secret.
    pub secrets: BTreeMap<String, Vec<String>>,
    /// The objects of the archive that don't belong to a database, sorted by key.
    pub objects: Vec<Object>,
    /// The digest of the archive's content.
    pub digest: Digest,
}

/// The Service that answers requests to the platform's domain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WebEntrance {
    /// The name of the Service.
    pub service: String,
    /// The TCP port of the Service.
    pub port: u16,
}

/// An image in an archive.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ArchivedImage {
    /// The image's name in bundles.
    pub artifact: ArtifactName,
    /// The image's reference in manifests.
    pub reference: String,
    /// The SHA-256 digest of the image's file, as [`SUMS`] contains it.
    pub digest: Digest,
}

impl ArchivedImage {
    /// The image's version in `bundle.lock`: the first digits of its digest.
    pub fn version(&self) -> String {
        self.digest.short()
    }
}

/// A database of the platform that has copies on several nodes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DatabaseSet {
    /// The name of the database's product for messages, such as `postgresql`.
    pub kind: String,
    /// The key of the object that creates the database's pods.
    pub workload: String,
    /// The name of the Service to which clients of the database connect.
    pub service: String,
    /// The TCP port of the Service.
    pub port: u16,
    /// The number of copies of the data.
    pub copies: u32,
    /// The number of copies that elect the leader. It is odd.
    pub voters: u32,
    /// The objects of the database, sorted by key.
    pub objects: Vec<Object>,
}

/// The platform that `cluster.toml` describes: an archive and its settings.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Platform {
    /// The path of the archive's folder, as `cluster.toml` contains it.
    pub path: String,
    /// The content of the archive.
    pub archive: Archive,
    /// The installation identifier to which the licence is bound.
    pub installation: String,
    /// The DNS name under which clients reach the platform. `None` if FMP should create no Ingress.
    pub domain: Option<String>,
    /// The licence file, if there is one.
    pub licence: Option<FileBeside>,
    /// The certificate for the domain and its key, if there are any.
    pub tls: Option<Tls>,
    /// Database servers outside the cluster, by the name of the archive's database that each replaces.
    pub external: BTreeMap<String, Server>,
}

/// A file that `cluster.toml` names, with the digest of its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileBeside {
    /// The path of the file, as `cluster.toml` contains it.
    pub path: String,
    /// The SHA-256 digest of the file's content.
    pub digest: Digest,
}

/// A certificate and its private key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tls {
    /// The file with the certificate and those of intermediate authorities, as PEM.
    pub certificate: FileBeside,
    /// The file with the private key, as PEM.
    pub key: FileBeside,
}

/// A database server outside the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    /// The host name or IP address of the server.
    pub host: ServerHost,
    /// The TCP port of the server.
    pub port: u16,
}

/// The host name or IP address of a server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ServerHost {
    /// The server is named by a DNS name.
    Name(String),
    /// The server is named by an IPv4 address.
    Address(Ipv4Addr),
}

impl Platform {
    /// All objects of the platform, sorted by key: the objects of the archive, and those that FMP adds. Objects of
    /// databases that servers outside the cluster replace are left out.
    pub fn objects(&self) -> Vec<Object> {
        objects::all(self)
    }

    /// The databases that run on the cluster, by name.
    pub fn own_databases(&self) -> impl Iterator<Item = (&String, &DatabaseSet)> {
        self.archive.databases.iter().filter(|(name, _)| !self.external.contains_key(*name))
    }

    /// The reasons why a database might not survive the loss of a node, each with its solution.
    pub fn weaknesses(&self) -> Vec<(String, String)> {
        self.own_databases().flat_map(|(name, set)| rules::weaknesses(name, set)).collect()
    }
}

impl std::fmt::Display for Server {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match &self.host {
            ServerHost::Name(name) => write!(f, "{name}:{}", self.port),
            ServerHost::Address(address) => write!(f, "{address}:{}", self.port),
        }
    }
}
