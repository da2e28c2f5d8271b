//! Reads the platform's archive from the content of its files, and checks it.

use std::collections::{BTreeMap, BTreeSet};

use miette::Diagnostic;
use serde::Deserialize;

use super::{Archive, ArchiveFiles, ArchivedImage, DESCRIPTION, DatabaseSet, SUMS, Sums, WebEntrance};
use crate::{
    Digest, NodeName,
    bundle::ArtifactName,
    manifest::{self, BadManifests, ManifestFile},
    resource::{Object, full_reference},
};

/// The schema of archives that this release of FMP reads.
const SCHEMA: u32 = 1;

/// Why an archive can't be used.
#[derive(Debug, thiserror::Error, Diagnostic)]
pub enum ArchiveError {
    /// The file `platform.toml` can't be read.
    #[error("line {line} of {DESCRIPTION} can't be read: {message}")]
    #[diagnostic(help("docs/PLATFORM.md describes this file"))]
    Description {
        /// The number of the wrong line, counted from 1.
        line: usize,
        /// The message of the TOML decoder.
        message: String,
    },
    /// The archive has a schema that this release of FMP does not read.
    #[error("the archive has schema {found}, and this release of FMP reads schema {SCHEMA}")]
    #[diagnostic(help("use a newer release of FMP"))]
    Schema {
        /// The schema of the archive.
        found: u32,
    },
    /// A line of `SHA256SUMS` is wrong.
    #[error("line {line} of {SUMS} is not a line of `sha256sum` for a file in this folder")]
    #[diagnostic(help("copy the archive again"))]
    Sum {
        /// The number of the wrong line, counted from 1.
        line: usize,
    },
    /// A file of the archive is missing in `SHA256SUMS`.
    #[error("{path} is not listed in {SUMS}")]
    #[diagnostic(help("copy the archive again; don't add files to it"))]
    Unlisted {
        /// The path of the file in the archive.
        path: String,
    },
    /// A file has another digest than the one in `SHA256SUMS`.
    #[error("{path} does not have the digest in {SUMS}")]
    #[diagnostic(help(
        "it was changed or is incomplete: copy the archive again, without a conversion of line ends; your own objects belong under [components.manifests]"
    ))]
    Changed {
        /// The path of the file in the archive.
        path: String,
    },
    /// A file that `SHA256SUMS` lists is missing.
    #[error("{path} is listed in {SUMS} and missing")]
    #[diagnostic(help("copy the archive again"))]
    Gone {
        /// The path of the file in the archive.
        path: String,
    },
    /// The content of the archive contradicts itself.
    #[error("{what}")]
    #[diagnostic(help("report it to the vendor of the archive"))]
    Rule {
        /// The contradiction, in words.
        what: String,
    },
    /// A manifest in the archive is wrong.
    #[error(transparent)]
    #[diagnostic(transparent)]
    Manifests(#[from] BadManifests),
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawArchive {
    schema: toml::Spanned<u32>,
    title: String,
    version: String,
    namespace: String,
    /// The folder with the manifests of objects that don't belong to a database.
    manifests: Option<String>,
    entrance: Option<RawEntrance>,
    #[serde(default)]
    images: BTreeMap<String, String>,
    #[serde(default)]
    databases: BTreeMap<String, RawDatabase>,
    #[serde(default)]
    secrets: BTreeMap<String, RawSecret>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawEntrance {
    service: String,
    port: u16,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawDatabase {
    kind: String,
    workload: String,
    manifests: String,
    service: String,
    port: u16,
    copies: u32,
    voters: u32,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawSecret {
    keys: Vec<String>,
}

impl RawArchive {
    /// Checks the names in the file that become names of Kubernetes objects, and the keys of Secrets.
    fn names(&self) -> Result<(), ArchiveError> {
        let services = self.databases.values().map(|set| &set.service);
        let services = services.chain(self.entrance.iter().map(|entrance| &entrance.service));
        let mut names = [&self.namespace].into_iter().chain(services).chain(self.secrets.keys());
        if let Some(bad) = names.find(|name| name.parse::<NodeName>().is_err()) {
            return Err(rule_error(format!("{DESCRIPTION} has `{bad}` where a name of a-z, 0-9 and `-` belongs")));
        }
        match self.secrets.values().flat_map(|secret| &secret.keys).find(|key| !is_key_of_secret(key)) {
            Some(bad) => {
                Err(rule_error(format!("{DESCRIPTION} has `{bad}` where a name of letters, 0-9, `-` and `_` belongs")))
            }
            None => Ok(()),
        }
    }
}

/// Whether FMP can create a random value with this key. Hosts read the value by a `JSONPath`, in which a dot separates keys.
pub fn is_key_of_secret(key: &str) -> bool {
    // Kubernetes allows keys of at most 253 characters.
    key.len() <= 253
        && key.starts_with(|first: char| first.is_ascii_alphanumeric())
        && key.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

impl Archive {
    /// Reads an archive, and compares its manifests with `SHA256SUMS`. Images are compared later, when FMP copies them.
    ///
    /// # Errors
    /// The first problem with the archive.
    pub fn parse(files: &ArchiveFiles) -> Result<Self, ArchiveError> {
        let sums = Sums::parse(&files.sums)?;
        let check_digest = |path: &str, text: &str| {
            let listed = sums.of(path)?;
            if listed == Digest::of(text) { Ok(()) } else { Err(ArchiveError::Changed { path: path.to_owned() }) }
        };
        check_digest(DESCRIPTION, &files.description)?;
        files.manifests.iter().try_for_each(|file| check_digest(&file.name, &file.text))?;
        let existing_files: BTreeSet<&str> = files.manifests.iter().map(|file| file.name.as_str()).collect();
        if let Some(missing_file) = sums.below("manifests").find(|path| !existing_files.contains(path)) {
            return Err(ArchiveError::Gone { path: missing_file.to_owned() });
        }
        let raw = read(&files.description)?;
        raw.names()?;
        let mut folders = Folders { archive: &files.name, files: &files.manifests, keys: BTreeMap::new() };
        let objects = raw.manifests.as_deref().map_or(Ok(Vec::new()), |folder| folders.objects(folder, &raw.namespace));
        let objects = objects?;
        let database = |(name, raw_set): (&String, &RawDatabase)| {
            Ok((name.clone(), database_set(name, raw_set, folders.objects(&raw_set.manifests, &raw.namespace)?)?))
        };
        let databases = raw.databases.iter().map(database).collect::<Result<_, ArchiveError>>()?;
        let images = raw.images.iter().map(|(file, reference)| image(&sums, file, reference));
        let images = images.collect::<Result<_, ArchiveError>>()?;
        Ok(Self {
            title: raw.title,
            version: raw.version,
            namespace: raw.namespace,
            entrance: raw.entrance.map(|RawEntrance { service, port }| WebEntrance { service, port }),
            images,
            databases,
            secrets: raw.secrets.into_iter().map(|(name, secret)| (name, secret.keys)).collect(),
            objects,
            digest: Digest::of(&files.sums),
        })
    }
}

/// Reads only the images of an archive, by their files in the archive. `description` is the content of `platform.toml`,
/// and `sums` that of `SHA256SUMS`. The manifests are not needed.
///
/// # Errors
/// If one of the two texts can't be read, or if they don't belong to the same archive.
pub fn images(description: &str, sums: &str) -> Result<BTreeMap<String, ArchivedImage>, ArchiveError> {
    let sums = Sums::parse(sums)?;
    if sums.of(DESCRIPTION)? != Digest::of(description) {
        return Err(ArchiveError::Changed { path: DESCRIPTION.to_owned() });
    }
    read(description)?.images.iter().map(|(file, reference)| image(&sums, file, reference)).collect()
}

fn read(description: &str) -> Result<RawArchive, ArchiveError> {
    let raw: RawArchive = toml::from_str(description).map_err(|error| {
        let at = error.span().map_or(description.len(), |span| span.start);
        let (line, _) = crate::text::line_and_column(description, at);
        ArchiveError::Description { line, message: error.message().to_owned() }
    })?;
    let found = *raw.schema.get_ref();
    if found == SCHEMA { Ok(raw) } else { Err(ArchiveError::Schema { found }) }
}

fn rule_error(what: String) -> ArchiveError {
    ArchiveError::Rule { what }
}

/// The manifests of an archive, and the folder in which each object was found.
struct Folders<'a> {
    archive: &'a str,
    files: &'a [ManifestFile],
    keys: BTreeMap<String, String>,
}

impl Folders<'_> {
    /// Reads the objects in `folder`. Checks that no other folder contains them, and that they are in `namespace`.
    fn objects(&mut self, folder: &str, namespace: &str) -> Result<Vec<Object>, ArchiveError> {
        let is_inside = |file: &&ManifestFile| {
            file.name
                .strip_prefix(folder)
                .and_then(|rest| rest.strip_prefix('/'))
                .is_some_and(|name| !name.contains('/'))
        };
        let named = |file: &ManifestFile| ManifestFile {
            name: format!("{}/{}", self.archive, file.name),
            text: file.text.clone(),
        };
        let files: Vec<ManifestFile> = self.files.iter().filter(is_inside).map(named).collect();
        if files.is_empty() {
            return Err(rule_error(format!("{DESCRIPTION} names the manifests in {folder}, and there are none")));
        }
        let objects = manifest::parse(&files)?;
        for object in &objects {
            if let Some(other) = self.keys.insert(object.key.clone(), folder.to_owned()) {
                return Err(rule_error(format!("{} is both in {other} and in {folder}", object.key)));
            }
            if let Some(outside) = object.namespace().filter(|own| *own != namespace) {
                let key = &object.key;
                return Err(rule_error(format!(
                    "{key} is in the namespace {outside}, and the platform's is {namespace}"
                )));
            }
        }
        Ok(objects)
    }
}

fn database_set(name: &str, raw: &RawDatabase, objects: Vec<Object>) -> Result<DatabaseSet, ArchiveError> {
    let RawDatabase { kind, workload, manifests, service, port, copies, voters } = raw;
    if voters % 2 == 0 {
        return Err(rule_error(format!("database {name} has {voters} voters: an odd number is needed for a majority")));
    }
    if copies < voters {
        return Err(rule_error(format!("database {name} has {voters} voters and only {copies} copies")));
    }
    if !objects.iter().any(|object| object.key == *workload) {
        return Err(rule_error(format!("{manifests} does not contain {workload}, the workload of database {name}")));
    }
    Ok(DatabaseSet {
        kind: kind.clone(),
        workload: workload.clone(),
        service: service.clone(),
        port: *port,
        copies: *copies,
        voters: *voters,
        objects,
    })
}

/// An image of the archive. In bundles, the image in the file `images/postgres.tar` is called `platform-postgres`.
fn image(sums: &Sums, file: &str, reference: &str) -> Result<(String, ArchivedImage), ArchiveError> {
    let stem = file.strip_prefix("images/").and_then(|name| name.strip_suffix(".tar"));
    let artifact = stem.and_then(|stem| format!("platform-{stem}").parse::<ArtifactName>().ok());
    let artifact = artifact.ok_or_else(|| {
        rule_error(format!("{DESCRIPTION} names the image {file}: images/NAME.tar is wanted, of a-z, 0-9 and `-`"))
    })?;
    Ok((file.to_owned(), ArchivedImage { artifact, reference: full_reference(reference), digest: sums.of(file)? }))
}
