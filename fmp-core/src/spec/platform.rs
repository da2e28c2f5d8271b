//! `[platform]`: the settings for an installation of the Foresight Mobile Platform.
//!
//! This module compares the section with the platform's archive. The module [`crate::platform`] defines what an archive
//! contains.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    ops::Range,
};

use toml::{Spanned, de::DeTable};

use super::{
    Beside, Bundled,
    decode::{Section, Value},
    forms::{DOMAIN, INSTALLATION, PATH, SERVER},
    key::{Change, Key, Presence, Table},
    problem::{Code, Problem, Sink},
    text_at, values,
};
use crate::{
    platform::{Archive, FileBeside, Platform, Server, ServerHost, Tls},
    profile::Profile,
};

pub(super) const TABLES: &[Table] = &[PLATFORM, PLATFORM_TLS, PLATFORM_DATABASES];

const PLATFORM: Table = Table {
    path: "platform",
    required: false,
    about: "The Foresight Mobile Platform itself. Without this table FMP deploys only the cluster. Paths are \
            relative to the folder of this file.",
    example: "[platform]\narchive = \"platform\"\ninstallation = \"0f4c9f4e-5d7c-4c0e-9a55-3f2b8c1d6e70\"\n\
              licence = \"fmp.prm\"\ndomain = \"fmp.example.org\"\n",
    keys: &[
        Key {
            name: "archive",
            takes: PATH,
            presence: Presence::Required,
            only_for: &[],
            example: "\"platform\"",
            change: Change::Rolling("pods are replaced where their manifests differ"),
            about: "The folder with the platform's manifests and images.",
        },
        Key {
            name: "installation",
            takes: INSTALLATION,
            presence: Presence::Required,
            only_for: &[],
            example: "\"0f4c9f4e-5d7c-4c0e-9a55-3f2b8c1d6e70\"",
            change: Change::Fixed {
                why: "the licence and the data are bound to it",
                way: "keep the identifier that `fmp plan` names",
            },
            about: "The installation identifier that the licence is bound to. For a first installation create a \
                    UUID with `uuidgen`, and keep it: a cluster with another identifier is not touched.",
        },
        Key {
            name: "licence",
            takes: PATH,
            presence: Presence::Optional("no licence is installed"),
            only_for: &[],
            example: "\"fmp.prm\"",
            change: Change::Free("the Secret `fmp-licence` changes"),
            about: "The licence file.",
        },
        Key {
            name: "domain",
            takes: DOMAIN,
            presence: Presence::Optional("no Ingress is created"),
            only_for: &[],
            example: "\"fmp.example.org\"",
            change: Change::Consent {
                consent: "change platform.domain",
                notices: "clients of the platform: it no longer answers at the old name",
                way: "have the new name in DNS first, and tell the clients",
            },
            about: "The DNS name under which clients reach the platform.",
        },
    ],
};

const PLATFORM_TLS: Table = Table {
    path: "platform.tls",
    required: false,
    about: "The certificate for `platform.domain`.",
    example: "[platform]\narchive = \"platform\"\ninstallation = \"0f4c9f4e-5d7c-4c0e-9a55-3f2b8c1d6e70\"\n\
              domain = \"fmp.example.org\"\n\n[platform.tls]\ncertificate = \"tls.crt\"\nkey = \"tls.key\"\n",
    keys: &[
        Key {
            name: "certificate",
            takes: PATH,
            presence: Presence::Required,
            only_for: &[],
            example: "\"tls.crt\"",
            change: Change::Free("new connections get it"),
            about: "A PEM file: the certificate of the domain first, then those of the authorities that signed it.",
        },
        Key {
            name: "key",
            takes: PATH,
            presence: Presence::Required,
            only_for: &[],
            example: "\"tls.key\"",
            change: Change::Free("new connections use it"),
            about: "A PEM file with the private key of this certificate. Keep it out of version control.",
        },
    ],
};

const PLATFORM_DATABASES: Table = Table {
    path: "platform.databases.NAME",
    required: false,
    about: "A database that you run outside the cluster. It takes the place of the database with this name in the \
            archive.",
    example: "[platform]\narchive = \"platform\"\ninstallation = \"0f4c9f4e-5d7c-4c0e-9a55-3f2b8c1d6e70\"\n\n\
              [platform.databases.postgres]\nexternal = \"db.example.org:5432\"\n",
    keys: &[Key {
        name: "external",
        takes: SERVER,
        presence: Presence::Required,
        only_for: &[],
        example: "\"db.example.org:5432\"",
        change: Change::Rolling("pods that use the database are replaced; its data is yours to move"),
        about: "The server's name or IPv4 address, and its port. A server given by name has to use the same port as \
                the archive's database.",
    }],
};

pub(super) fn write_for_digest(platform: &Platform, text: &mut String) {
    let Platform { path, archive, installation, domain, licence, tls, external } = platform;
    _ = writeln!(text, "platform {path} {} installation {installation}", archive.digest);
    domain.iter().for_each(|domain| _ = writeln!(text, "platform.domain {domain}"));
    let files = tls.iter().flat_map(|Tls { certificate, key }| [("tls.certificate", certificate), ("tls.key", key)]);
    for (key, file) in licence.iter().map(|licence| ("licence", licence)).chain(files) {
        _ = writeln!(text, "platform.{key} {} {}", file.path, file.digest);
    }
    external.iter().for_each(|(name, server)| _ = writeln!(text, "platform.databases {name} {server}"));
}

pub(super) struct RawPlatform {
    /// The place where the section begins in the file.
    place: Range<usize>,
    archive: Option<Spanned<String>>,
    installation: Option<Spanned<String>>,
    domain: Option<Spanned<String>>,
    licence: Option<Spanned<String>>,
    certificate: Option<Spanned<String>>,
    key: Option<Spanned<String>>,
    /// Database servers outside the cluster, by the name of the archive's database that each replaces. The place is
    /// that of this name in the file. A server is `None` if it could not be read.
    external: BTreeMap<String, Spanned<Option<Server>>>,
}

/// The path of the platform's archive, if `text`, the content of `cluster.toml`, contains one.
pub fn platform_path(text: &str) -> Option<String> {
    let (table, _) = DeTable::parse_recoverable(text);
    text_at(&table, &["platform", "archive"])
}

/// The paths of the licence, the certificate and the certificate's key, as far as `text`, the content of
/// `cluster.toml`, contains them. The caller has to read these files for [`parse_with`](super::parse_with).
pub fn platform_files(text: &str) -> Vec<String> {
    let (table, _) = DeTable::parse_recoverable(text);
    let paths: [&[&str]; 3] =
        [&["platform", "licence"], &["platform", "tls", "certificate"], &["platform", "tls", "key"]];
    paths.into_iter().filter_map(|path| text_at(&table, path)).collect()
}

/// Reads the section. Returns `None` if the file does not contain it.
pub(super) fn decode(section: &Section<'_>) -> Option<RawPlatform> {
    let place = section.place_in_file()?;
    let tls = section.section("tls");
    Some(RawPlatform {
        place,
        archive: section.value("archive", values::text),
        installation: section.value("installation", identifier),
        domain: section.value("domain", values::domain),
        licence: section.value("licence", values::text),
        certificate: tls.value("certificate", values::text),
        key: tls.value("key", values::text),
        external: external(&section.section("databases")),
    })
}

fn external(section: &Section<'_>) -> BTreeMap<String, Spanned<Option<Server>>> {
    let read = |(name, database): (Spanned<&str>, Section<'_>)| {
        let server = database.value("external", server).map(Spanned::into_inner);
        ((*name.get_ref()).to_owned(), Spanned::new(name.span(), server))
    };
    section.sections().map(read).collect()
}

/// Reads the address of a server in the form `HOST:PORT`.
fn server(value: &Value<'_>) -> Result<Server, Problem> {
    let text = values::text(value)?;
    let parts = text.rsplit_once(':').and_then(|(host, port)| {
        let port = port.parse::<u16>().ok().filter(|port| *port > 0)?;
        let host = match host.parse() {
            Ok(address) => ServerHost::Address(address),
            Err(_) if values::is_domain(host) => ServerHost::Name(host.to_owned()),
            Err(_) => return None,
        };
        Some(Server { host, port })
    });
    parts.ok_or_else(|| {
        let problem = Problem::new(Code::BadText, format!("`{text}` is not a server"), value.span(), "not a server");
        problem.help("write its name or IPv4 address and its port, as in `db.example.org:5432`")
    })
}

/// Reads an installation identifier. The platform's vendor chooses its form, but it must fit into a `ConfigMap`.
fn identifier(value: &Value<'_>) -> Result<String, Problem> {
    let text = values::text(value)?;
    let is_plain = |c: char| c.is_ascii_alphanumeric() || ['-', '_', '.'].contains(&c);
    if text.len() <= 128 && text.chars().all(is_plain) {
        return Ok(text);
    }
    let message = format!("`{text}` is not an installation identifier");
    let label = "letters, digits, `-`, `_` and `.`, at most 128";
    let help = "write the identifier that the licence is bound to; for a first installation create one with `uuidgen`";
    Err(Problem::new(Code::BadText, message, value.span(), label).help(help))
}

/// Checks the section and builds the platform from it. Returns `Some(None)` if the file has no platform, and `None`
/// after a problem. `workers` is the number of work nodes, and `profile` the cluster's profile, if they are known.
#[expect(clippy::option_option, reason = "the outer one says whether everything could be read, as elsewhere here")]
pub(super) fn resolve(
    sink: &Sink,
    raw: Option<&RawPlatform>,
    workers: Option<usize>,
    profile: Option<&Profile>,
    beside: &Beside,
) -> Option<Option<Platform>> {
    let Some(wanted) = raw else { return Some(None) };
    let (path, installation) = wanted.archive.as_ref().zip(wanted.installation.as_ref())?;
    let Some(archive) = beside.archive(path.get_ref()) else {
        sink.note(missing_content_problem(path, "`spec::platform_path` and `Archive::parse`"));
        return None;
    };
    if let Some(profile) = profile {
        check_version(sink, path, archive, profile);
    }
    let licence = wanted.licence.as_ref().map(|path| file(sink, path, beside));
    let tls = wanted.certificate.as_ref().zip(wanted.key.as_ref()).map(|(certificate, key)| {
        Some(Tls { certificate: file(sink, certificate, beside)?, key: file(sink, key, beside)? })
    });
    let external = external_servers(sink, wanted, archive);
    if let Some(workers) = workers {
        check_workers(sink, wanted, archive, workers);
    }
    let domain = wanted.domain.as_ref().map(|domain| domain.get_ref().clone());
    if let (Some(_), None) = (&tls, &domain) {
        let message = "the certificate is not used: there is no `domain`";
        let problem = Problem::new(Code::UnusedKey, message, wanted.place.clone(), "here");
        sink.note(problem.help("write the name that clients use, such as `domain = \"fmp.example.org\"`"));
    }
    Some(Some(Platform {
        path: path.get_ref().clone(),
        archive: archive.clone(),
        installation: installation.get_ref().clone(),
        domain,
        licence: transposed(licence)?,
        tls: transposed(tls)?,
        external: external?,
    }))
}

/// Reports an archive with a version of the platform that the profile does not allow.
fn check_version(sink: &Sink, path: &Spanned<String>, archive: &Archive, profile: &Profile) {
    let Some(least) = &profile.platform else { return };
    if crate::platform::is_older(&archive.version, least) {
        let message =
            format!("the archive has version {} of the platform, and FMP installs {least} and later", archive.version);
        let problem = Problem::new(Code::BadPlatform, message, path.span(), "too old");
        sink.note(problem.help(format!("ask the vendor for the archive of version {least} or a later one")));
    }
}

/// Reports objects that are defined twice: by the archive and by FMP itself, or by the platform and a folder of
/// manifests.
pub(super) fn check_objects(
    sink: &Sink,
    wanted: &RawPlatform,
    platform: &Platform,
    folders: &BTreeMap<String, Spanned<String>>,
    manifests: &BTreeMap<String, Bundled>,
) {
    let objects = platform.objects();
    if let Some([twice, _]) = objects.array_windows().find(|[one, next]| one.key == next.key) {
        let message = format!("the archive {} contains {}, which FMP creates itself", platform.path, twice.key);
        let problem = Problem::new(Code::BadPlatform, message, wanted.place.clone(), "the platform");
        sink.note(problem.help("remove the object from the archive's manifests, and write SHA256SUMS again"));
    }
    let keys: BTreeSet<String> = objects.into_iter().map(|object| object.key).collect();
    for (name, bundled) in manifests {
        let Some(twice) = bundled.objects.iter().find(|object| keys.contains(&object.key)) else { continue };
        let message = format!("{} is both in the platform and in {}", twice.key, bundled.path);
        let mut problem = Problem::new(Code::BadManifests, message, wanted.place.clone(), "the platform");
        if let Some(folder) = folders.get(name) {
            problem = problem.with_place(folder.span(), "this folder");
        }
        sink.note(problem.help("remove it from the folder"));
    }
}

/// Exchanges the two meanings of `None`. In `wanted`, the outer `None` means that the value is not wanted, and the
/// inner `None` that it could not be read. In the result, the outer `None` means that it could not be read.
#[expect(clippy::option_option, reason = "the outer one says whether everything could be read, as elsewhere here")]
fn transposed<T>(wanted: Option<Option<T>>) -> Option<Option<T>> {
    match wanted {
        None => Some(None),
        Some(read) => read.map(Some),
    }
}

/// The problem that is reported if the caller of this crate did not read a file. The program `fmp` always reads these
/// files.
fn missing_content_problem(path: &Spanned<String>, by: &str) -> Problem {
    let message = format!("the content of {} was not given", path.get_ref());
    let problem = Problem::new(Code::BadPlatform, message, path.span(), "this");
    problem.help(format!("a program that embeds FMP reads it with {by}, and passes it to `spec::parse_with`"))
}

fn file(sink: &Sink, path: &Spanned<String>, beside: &Beside) -> Option<FileBeside> {
    let digest = beside.file(path.get_ref());
    if digest.is_none() {
        sink.note(missing_content_problem(path, "`spec::platform_files`"));
    }
    Some(FileBeside { path: path.get_ref().clone(), digest: digest? })
}

/// The database servers outside the cluster, by the name of the archive's database that each replaces. Returns `None`
/// after a problem.
fn external_servers(sink: &Sink, wanted: &RawPlatform, archive: &Archive) -> Option<BTreeMap<String, Server>> {
    let checked = |(name, server)| Some((String::clone(name), external_server(sink, name, server, archive)?));
    // The list makes sure that all servers are checked: collecting `Option`s into a map ends at the first `None`.
    let all: Vec<_> = wanted.external.iter().map(checked).collect();
    all.into_iter().collect()
}

/// Checks the server that replaces the archive's database `name`. Returns `None` after a problem.
fn external_server(sink: &Sink, name: &str, server: &Spanned<Option<Server>>, archive: &Archive) -> Option<Server> {
    let problem = |message: String, help: String| {
        sink.note(Problem::new(Code::BadPlatform, message, server.span(), "this database").help(help));
    };
    let Some(set) = archive.databases.get(name) else {
        let known: Vec<&str> = archive.databases.keys().map(String::as_str).collect();
        problem(format!("the archive has no database {name}"), format!("it has: {}", known.join(", ")));
        return None;
    };
    let server = server.get_ref().as_ref()?;
    if matches!(server.host, ServerHost::Name(_)) && server.port != set.port {
        let message = format!(
            "a server that is given by name has to use port {}: clients of {name} connect to that port",
            set.port
        );
        problem(message, format!("write the server's address instead, or let it use port {}", set.port));
        return None;
    }
    Some(server.clone())
}

/// Checks that there is at least one more work node than the largest database has copies. After the loss of a node, the
/// lost copy needs another node.
fn check_workers(sink: &Sink, wanted: &RawPlatform, archive: &Archive, workers: usize) {
    let cluster_databases = archive.databases.iter().filter(|(name, _)| !wanted.external.contains_key(*name));
    let Some((name, set)) = cluster_databases.max_by_key(|(_, set)| set.copies) else { return };
    let needed = usize::try_from(set.copies).unwrap_or(usize::MAX).saturating_add(1);
    if workers < needed {
        let copies = set.copies;
        let message = format!(
            "database {name} has {copies} copies and needs {needed} work nodes, one more than copies; the file has {workers}"
        );
        let problem = Problem::new(Code::TooFewWorkers, message, wanted.place.clone(), "this platform");
        let external = format!("`external = \"HOST:PORT\"` under [platform.databases.{name}]");
        sink.note(
            problem.help(format!("add work nodes, or use a database server outside the cluster with {external}")),
        );
    }
}
