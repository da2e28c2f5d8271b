//! `[backup]`: how often main nodes make backups of the cluster, for whom they encrypt them, and how many they keep.

use std::{collections::BTreeSet, fmt::Write as _, net::Ipv4Addr};

use bech32::{Bech32, primitives::decode::CheckedHrpstring};
use strum::{VariantArray, VariantNames};
use toml::Spanned;

use super::{
    decode::{Read, Section, Value},
    forms::{BUCKET, CERTIFICATES, DIRECTORY, RECIPIENTS, REGION, SECRET, STORAGE_PREFIX, STORAGE_URL},
    key::{Change, Key, Presence, Table, Type, Word},
    problem::{Code, Problem},
    values,
};
use crate::{
    Digest,
    backup::{Addressing, Bucket},
    paths,
};

/// The backups that each main node makes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Backups {
    /// The public keys for which backups are encrypted, as the program age takes them. There is at least one.
    pub recipients: BTreeSet<String>,
    /// The time between two backups of the same main.
    pub every: BackupInterval,
    /// The number of backups that each main keeps.
    pub keep: u16,
    /// The directory on main nodes with the encrypted backups.
    pub directory: String,
    /// The bucket in which backups are also stored.
    pub storage: Option<BackupStorage>,
}

/// S3-compatible storage for backups.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BackupStorage {
    /// The bucket.
    pub bucket: Bucket,
    /// The place of the storage's keys ([`crate::credentials::read_storage_keys`]): `file:PATH` or `env:NAME`.
    pub credentials: String,
    /// The number of backups that stay in the bucket. 0: all stay.
    pub keep: u16,
}

/// The time between two backups of the same main. It divides a day, so that each day has the same times.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, VariantArray, VariantNames)]
#[non_exhaustive]
pub enum BackupInterval {
    /// One hour.
    #[strum(serialize = "1h")]
    H1,
    /// Two hours.
    #[strum(serialize = "2h")]
    H2,
    /// Three hours.
    #[strum(serialize = "3h")]
    H3,
    /// Four hours.
    #[strum(serialize = "4h")]
    H4,
    /// Six hours.
    #[strum(serialize = "6h")]
    H6,
    /// Eight hours.
    #[strum(serialize = "8h")]
    H8,
    /// Twelve hours.
    #[strum(serialize = "12h")]
    H12,
    /// One day.
    #[strum(serialize = "24h")]
    H24,
}

impl BackupInterval {
    /// The word for this interval in `cluster.toml`.
    pub const fn as_str(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }

    /// The interval in hours.
    pub const fn hours(self) -> u32 {
        match self {
            Self::H1 => 1,
            Self::H2 => 2,
            Self::H3 => 3,
            Self::H4 => 4,
            Self::H6 => 6,
            Self::H8 => 8,
            Self::H12 => 12,
            Self::H24 => 24,
        }
    }
}

impl Backups {
    pub(super) fn write_for_digest(&self, text: &mut String) {
        let Self { recipients, every, keep, directory, storage } = self;
        _ = writeln!(text, "backup every {} keep {keep} in {directory}", every.as_str());
        recipients.iter().for_each(|recipient| _ = writeln!(text, "backup for {recipient}"));
        if let Some(BackupStorage { bucket, credentials, keep }) = storage {
            let Bucket { endpoint, name, prefix, region, addressing, ca } = bucket;
            _ = writeln!(
                text,
                "backup storage {endpoint} {name} {prefix:?} {region} {addressing:?} {:?} keep {keep} with {credentials}",
                ca.as_ref().map(Digest::of)
            );
        }
    }
}

pub(super) const TABLES: &[Table] = &[BACKUP, STORAGE];

const fn word(word: &'static str) -> Word {
    Word { word, about: "" }
}

const BACKUP: Table = Table {
    path: "backup",
    required: false,
    about: "Encrypted backups of etcd and of the cluster's keys, which each main node makes at regular times.",
    example: "[backup]\nrecipients = [\"age19cda63fldc363hke5g80v539e0k2p4u0fwhglsnun483kysgxg0snkj036\"]\n",
    keys: &[
        Key {
            name: "recipients",
            takes: RECIPIENTS,
            presence: Presence::Required,
            only_for: &[],
            example: "[\"age19cda63fldc363hke5g80v539e0k2p4u0fwhglsnun483kysgxg0snkj036\"]",
            change: Change::Free("later backups are encrypted for them"),
            about: "The public keys for which backups are encrypted: `age1…` as `age-keygen` prints them, or SSH keys of the \
                    types `ssh-ed25519` and `ssh-rsa`. Each of their owners can read the backups.",
        },
        Key {
            name: "every",
            takes: Type::Choice(&[
                word("1h"),
                word("2h"),
                word("3h"),
                word("4h"),
                word("6h"),
                word("8h"),
                word("12h"),
                word("24h"),
            ]),
            presence: Presence::Default("\"6h\""),
            only_for: &[],
            example: "\"12h\"",
            change: Change::Free("the timers get the new times"),
            about: "The time between two backups of the same main. Different mains make theirs at different times.",
        },
        Key {
            name: "keep",
            takes: Type::Number { least: 1, most: 1000 },
            presence: Presence::Default("28"),
            only_for: &[],
            example: "14",
            change: Change::Free("each main deletes the oldest ones after its next backup"),
            about: "How many backups each main keeps.",
        },
        Key {
            name: "directory",
            takes: DIRECTORY,
            presence: Presence::Default("\"/var/lib/fmp/backups\""),
            only_for: &[],
            example: "\"/srv/backups\"",
            change: Change::Free("later backups are written there; earlier ones stay where they are"),
            about: "The directory on main nodes for the backups. It can be a mounted share.",
        },
    ],
};

const STORAGE: Table = Table {
    path: "backup.storage",
    required: false,
    about: "A bucket of S3-compatible storage, in which each main node also stores its encrypted backups.",
    example: "[backup]\nrecipients = [\"age19cda63fldc363hke5g80v539e0k2p4u0fwhglsnun483kysgxg0snkj036\"]\n\n[backup.storage]\nendpoint = \"https://s3.example.org\"\nbucket = \"backups\"\ncredentials = \
              \"file:storage.keys\"\n",
    keys: &[
        Key {
            name: "endpoint",
            takes: STORAGE_URL,
            presence: Presence::Required,
            only_for: &[],
            example: "\"https://s3.example.org\"",
            change: Change::Free("later backups are stored there; earlier ones stay where they are"),
            about: "The URL of the storage, with its port unless that is the usual one.",
        },
        Key {
            name: "bucket",
            takes: BUCKET,
            presence: Presence::Required,
            only_for: &[],
            example: "\"backups\"",
            change: Change::Free("later backups are stored there; earlier ones stay where they are"),
            about: "The name of the bucket. It has to exist.",
        },
        Key {
            name: "credentials",
            takes: SECRET,
            presence: Presence::Required,
            only_for: &[],
            example: "\"file:storage.keys\"",
            change: Change::Free("main nodes get the new keys"),
            about: "Where the keys of the storage are: a file or an environment variable of this computer with \
                    `aws_access_key_id` and `aws_secret_access_key`, as `aws configure` writes them. Keep the file out of \
                    version control.",
        },
        Key {
            name: "prefix",
            takes: STORAGE_PREFIX,
            presence: Presence::Optional("the names stand at the top of the bucket"),
            only_for: &[],
            example: "\"prod/\"",
            change: Change::Free("later backups are stored there; earlier ones stay where they are"),
            about: "The beginning of all names in the bucket.",
        },
        Key {
            name: "region",
            takes: REGION,
            presence: Presence::Default("\"us-east-1\""),
            only_for: &[],
            example: "\"eu-central-1\"",
            change: Change::Free("later requests name it"),
            about: "The region of the bucket. Most storages other than Amazon's take the default.",
        },
        Key {
            name: "addressing",
            takes: Type::Choice(&[
                Word { word: "path", about: "in the path: `https://s3.example.org/backups/…`" },
                Word { word: "host", about: "in the host: `https://backups.s3.example.org/…`, as Amazon recommends" },
            ]),
            presence: Presence::Default("\"path\""),
            only_for: &[],
            example: "\"host\"",
            change: Change::Free("later requests use it"),
            about: "Where requests name the bucket.",
        },
        Key {
            name: "ca",
            takes: CERTIFICATES,
            presence: Presence::Optional("the authorities that the hosts trust"),
            only_for: &[],
            example: "\"-----BEGIN CERTIFICATE-----\\nMIIB\\n-----END CERTIFICATE-----\\n\"",
            change: Change::Free("later requests use it"),
            about: "Certificates of the authorities that sign the storage's certificate, between two lines of `\"\"\"`.",
        },
        Key {
            name: "keep",
            takes: Type::Number { least: 0, most: 10_000 },
            presence: Presence::Default("84"),
            only_for: &[],
            example: "200",
            change: Change::Free("the oldest ones are deleted after the next backup"),
            about: "How many backups of this cluster stay in the bucket, of all main nodes together. With 0 FMP deletes none, \
                    for a bucket with rules of its own or keys that must not delete.",
        },
    ],
};

/// Reads the section. Returns `None` if the file does not contain it, or after a problem.
pub(super) fn decode(section: &Section<'_>) -> Option<Backups> {
    let recipients = section.value("recipients", recipients).map(Spanned::into_inner);
    let every = section.choice("every").map(Spanned::into_inner);
    let keep = section.number("keep").map(Spanned::into_inner);
    let directory = section.value("directory", directory).map(Spanned::into_inner);
    let storage = section.section("storage");
    let stored = decode_storage(&storage);
    if storage.place_in_file().is_some() && stored.is_none() {
        return None;
    }
    Some(Backups { recipients: recipients?, every: every?, keep: keep?, directory: directory?, storage: stored })
}

fn decode_storage(section: &Section<'_>) -> Option<BackupStorage> {
    let endpoint = section.value("endpoint", storage_url).map(Spanned::into_inner);
    let name = section.value("bucket", bucket_name).map(Spanned::into_inner);
    let credentials = section.value("credentials", values::secret_reference).map(Spanned::into_inner);
    let prefix = section.value("prefix", prefix).map(Spanned::into_inner).unwrap_or_default();
    let region = section.value("region", region).map(Spanned::into_inner);
    let addressing = section.choice("addressing");
    let ca = section.value("ca", values::certificates).map(Spanned::into_inner);
    let keep = section.number("keep").map(Spanned::into_inner);
    let (endpoint, name, addressing) = (endpoint?, name?, addressing?);
    if let Some(why) = unreachable_by_host(&endpoint, &name, *addressing.get_ref(), ca.as_deref()) {
        let problem = Problem::new(Code::BadText, why, addressing.span(), "requests can't name the bucket there");
        section.sink.note(problem.help("write `addressing = \"path\"`, or take another bucket"));
    }
    let bucket = Bucket { endpoint, name, prefix, region: region?, addressing: addressing.into_inner(), ca };
    Some(BackupStorage { bucket, credentials: credentials?, keep: keep? })
}

/// Returns why no request can reach the bucket, if requests name it in the host.
fn unreachable_by_host(endpoint: &str, bucket: &str, addressing: Addressing, ca: Option<&str>) -> Option<String> {
    let host = endpoint.split_once("://").map_or(endpoint, |(_, host)| host);
    let host = host.split_once(':').map_or(host, |(host, _)| host);
    match addressing {
        Addressing::Host if host.parse::<Ipv4Addr>().is_ok() => {
            Some(format!("`{bucket}.{host}` is no name of a host, because {host} is an address"))
        }
        // A certificate for `*.s3.example.org` is valid for one label in place of the star. A private authority may
        // have issued one for the whole name.
        Addressing::Host if bucket.contains('.') && endpoint.starts_with("https://") && ca.is_none() => Some(format!(
            "no certificate of {host} is valid for `{bucket}.{host}`, because the bucket's name has a dot"
        )),
        Addressing::Host | Addressing::Path => None,
    }
}

/// Reads the URL of a storage. It has no path, since the storage would take that for the name of a bucket.
fn storage_url(value: &Value<'_>) -> Read<String> {
    let url = values::text(value)?;
    let host = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    let host = host.map(|host| host.strip_suffix('/').unwrap_or(host));
    let is_host = |host: &str| {
        let (name, port) = host.split_once(':').map_or((host, None), |(name, port)| (name, Some(port)));
        values::is_domain(name) && port.is_none_or(|port| port.parse::<u16>().is_ok_and(|port| port > 0))
    };
    match host {
        Some(host) if is_host(host) => Ok(url.trim_end_matches('/').to_owned()),
        _ => {
            let problem = Problem::new(Code::BadText, format!("`{url}` is not the URL of a storage"), value.span(), "");
            Err(problem.help("write `https://`, the host in lower case, and its port unless that is 443; no path"))
        }
    }
}

/// Reads the name of a bucket
/// ([rules](https://docs.aws.amazon.com/AmazonS3/latest/userguide/bucketnamingrules.html)).
fn bucket_name(value: &Value<'_>) -> Read<String> {
    let name = values::text(value)?;
    if (3..=63).contains(&name.len()) && values::is_domain(&name) {
        return Ok(name);
    }
    let problem = Problem::new(Code::BadName, format!("`{name}` is not the name of a bucket"), value.span(), "");
    Err(problem.help("write 3 to 63 of a-z, 0-9, `.` and `-`"))
}

fn prefix(value: &Value<'_>) -> Read<String> {
    let prefix = values::text(value)?;
    if !prefix.starts_with('/') && prefix.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_./".contains(&c)) {
        return Ok(prefix);
    }
    let problem = Problem::new(Code::BadText, format!("`{prefix}` can't begin names in a bucket"), value.span(), "");
    Err(problem.help("write letters, digits, `-`, `_`, `.` and `/`, such as `prod/`"))
}

fn region(value: &Value<'_>) -> Read<String> {
    let region = values::text(value)?;
    if region.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_".contains(&c)) {
        return Ok(region);
    }
    let problem = Problem::new(Code::BadText, format!("`{region}` is not a region"), value.span(), "");
    Err(problem.help("write its name, such as `eu-central-1`"))
}

fn recipients(value: &Value<'_>) -> Read<BTreeSet<String>> {
    let written = values::texts(value)?;
    if written.is_empty() {
        let problem = Problem::new(Code::BadText, "nobody could read these backups", value.span(), "empty");
        return Err(problem.help("create a key with `age-keygen`, and write its public part here"));
    }
    written.into_iter().map(recipient).collect()
}

/// Checks a public key as far as this is possible without age. With a mistyped key, no backup could be made.
fn recipient(written: Spanned<String>) -> Read<String> {
    let (place, text) = (written.span(), written.into_inner());
    if text.to_ascii_uppercase().starts_with("AGE-SECRET-KEY-") {
        let problem = Problem::new(Code::InlineSecret, "this is a secret key", place.clone(), "not shown");
        return Err(problem.help("write its public part, which `age-keygen -y FILE` prints").conceal(place));
    }
    let bad = |message: &str, help: &str| {
        Err(Problem::new(Code::BadText, message, place.clone(), "not a public key").help(help))
    };
    if text.starts_with("ssh-") {
        let mut words = text.split_whitespace();
        let is_base64 = |data: &&str| data.bytes().all(|c| c.is_ascii_alphanumeric() || b"+/=".contains(&c));
        return match (words.next(), words.next().filter(is_base64)) {
            // The rest is a comment.
            (Some(kind @ ("ssh-ed25519" | "ssh-rsa")), Some(data)) => Ok(format!("{kind} {data}")),
            _ => bad("age can't encrypt for this SSH key", "write a key of the type `ssh-ed25519` or `ssh-rsa`"),
        };
    }
    match text.rsplit_once('1') {
        Some(("age", _)) if CheckedHrpstring::new::<Bech32>(&text).is_ok() => Ok(text),
        Some(("age", _)) => {
            bad("a character of this key is wrong or missing", "copy the whole key, from `age1` to its end")
        }
        _ => bad("this is not a public key of age", "write `age1…` as `age-keygen` prints it, or an SSH public key"),
    }
}

/// Directories that are empty after a reboot, or that contain no files on a disk.
const VOLATILE: [&str; 5] = ["/dev", "/proc", "/run", "/sys", "/tmp"];

/// The usual directory for backups. `fmp destroy` keeps it.
const USUAL_DIRECTORY: &str = "/var/lib/fmp/backups";

/// Directories of the cluster's programs. `fmp destroy` deletes their content, and a new etcd member needs an empty
/// directory.
const OF_PROGRAMS: [&str; 6] =
    ["/opt/fmp", "/var/lib/containerd", "/var/lib/etcd", "/var/lib/fmp", "/var/lib/kubelet", paths::IMAGE_STORAGE];

fn directory(value: &Value<'_>) -> Read<String> {
    let path = values::text(value)?;
    let is_plain = |part: &str| {
        part.bytes().all(|c| c.is_ascii_alphanumeric() || b"-_.".contains(&c)) && !matches!(part, "" | "." | "..")
    };
    let bad = |why: &str| {
        let problem =
            Problem::new(Code::BadMount, format!("`{path}` {why}"), value.span(), "not a directory for backups");
        Err(problem.help("write a directory of its own, such as `/srv/backups`"))
    };
    if !path.strip_prefix('/').is_some_and(|rest| rest.split('/').all(is_plain)) {
        bad("is not an absolute path of letters, digits, `-`, `_` and `.`")
    } else if VOLATILE.iter().any(|volatile| paths::is_below(&path, volatile)) {
        bad("does not survive a reboot")
    } else if path != USUAL_DIRECTORY && OF_PROGRAMS.iter().any(|program| paths::is_below(&path, program)) {
        bad("is in a directory that belongs to a program of the cluster")
    } else {
        Ok(path)
    }
}
