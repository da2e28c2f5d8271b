//! What a person decides about an archive, and how each decision is written as the value of a flag.

use std::{num::NonZeroU16, path::PathBuf, str::FromStr};

use fmp_core::{
    NodeName,
    resource::{ImageName, full_reference},
};

/// What the files of a vendor don't say. Start with `Decisions::default()`.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Decisions {
    /// The version of the platform, such as `23.12`.
    pub version: Option<String>,
    /// The title of the archive. The default is the name of the platform.
    pub title: Option<String>,
    /// The namespace of objects that name none.
    pub namespace: Option<NodeName>,
    /// The Service that answers requests for the platform's domain.
    pub entrance: Option<Entrance>,
    /// The workloads that are replicated databases.
    pub databases: Vec<Database>,
    /// The workloads that could be such databases and are not, each as `NAME` or `KIND/NAME`.
    pub not_databases: Vec<String>,
    /// The Secrets that FMP creates with random values.
    pub secrets: Vec<RandomSecret>,
    /// The names of the Secrets that the operator or a program in the cluster creates.
    pub own_secrets: Vec<String>,
    /// Names for images that have none, or another one than the manifests use.
    pub image_names: Vec<NameOfImage>,
    /// The references of the images that nodes pull from their registries.
    pub pulled: Vec<String>,
    /// Files and subfolders that are not read, relative to the folder.
    pub skipped: Vec<PathBuf>,
}

/// The error for a text that is not a decision. It has the expected form.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("write {0}")]
pub struct BadDecision(&'static str);

/// Where requests for the platform's domain go. As text it is `SERVICE:PORT` or `none`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Entrance {
    /// FMP creates no Ingress.
    None,
    /// The name and the TCP port of a Service.
    Service(String, u16),
}

impl FromStr for Entrance {
    type Err = BadDecision;

    fn from_str(text: &str) -> Result<Self, BadDecision> {
        if text == "none" {
            return Ok(Self::None);
        }
        let service = text.split_once(':').and_then(|(name, port)| Some(Self::Service(label(name)?, number(port)?)));
        service.ok_or(BadDecision("SERVICE:PORT, such as `web:80`, or `none`"))
    }
}

/// A replicated database. As text it is `WORKLOAD:kind=PRODUCT,service=SERVICE,voters=N`, optionally with `port` and `copies`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Database {
    /// The object that creates its pods, as `NAME` or `KIND/NAME`.
    pub(super) workload: String,
    pub(super) kind: String,
    pub(super) service: String,
    pub(super) voters: u16,
    pub(super) port: Option<u16>,
    pub(super) copies: Option<u16>,
}

impl FromStr for Database {
    type Err = BadDecision;

    fn from_str(text: &str) -> Result<Self, BadDecision> {
        let read = || {
            let (workload, settings) = text.split_once(':')?;
            let (mut kind, mut service, mut voters, mut port, mut copies) = (None, None, None, None, None);
            for setting in settings.split(',') {
                let is_first = match setting.split_once('=')? {
                    ("kind", value) => kind.replace(label(value)?).is_none(),
                    ("service", value) => service.replace(label(value)?).is_none(),
                    ("voters", value) => voters.replace(number(value)?).is_none(),
                    ("port", value) => port.replace(number(value)?).is_none(),
                    ("copies", value) => copies.replace(number(value)?).is_none(),
                    _ => false,
                };
                is_first.then_some(())?;
            }
            Some(Self { workload: workload.to_owned(), kind: kind?, service: service?, voters: voters?, port, copies })
        };
        read().ok_or(BadDecision(
            "WORKLOAD:kind=PRODUCT,service=SERVICE,voters=N in small letters and digits, such as \
             `db:kind=postgresql,service=db,voters=3`; `,port=N` and `,copies=N` may follow",
        ))
    }
}

/// A Secret with random values. As text it is `NAME:KEY,KEY`, or `NAME` for the keys that the manifests name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RandomSecret {
    pub(super) name: String,
    pub(super) keys: Vec<String>,
}

impl FromStr for RandomSecret {
    type Err = BadDecision;

    fn from_str(text: &str) -> Result<Self, BadDecision> {
        let (name, keys) = text.split_once(':').map_or((text, None), |(name, keys)| (name, Some(keys)));
        let name = label(name).ok_or(BadDecision("NAME or NAME:KEY,KEY, with a name of a-z, 0-9 and `-`"))?;
        Ok(Self { name, keys: keys.into_iter().flat_map(|keys| keys.split(',')).map(str::to_owned).collect() })
    }
}

/// The name of a saved image. As text it is `IMAGE=REFERENCE`. `IMAGE` is the path of a file or folder with one image, or an
/// image's ID as `docker images` prints it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NameOfImage {
    pub(super) image: String,
    /// The full reference.
    pub(super) reference: String,
}

impl FromStr for NameOfImage {
    type Err = BadDecision;

    fn from_str(text: &str) -> Result<Self, BadDecision> {
        let named = text.rsplit_once('=').map(|(image, reference)| (image.to_owned(), full_reference(reference)));
        let named = named.filter(|(_, reference)| ImageName::parse(reference).is_some());
        let form = "PATH=REFERENCE or ID=REFERENCE, with a tag, such as `web.tar=registry.example.org/web:1`";
        named.map(|(image, reference)| Self { image, reference }).ok_or(BadDecision(form))
    }
}

/// `text`, if it is a DNS label.
fn label(text: &str) -> Option<String> {
    text.parse::<NodeName>().is_ok().then(|| text.to_owned())
}

fn number(text: &str) -> Option<u16> {
    text.parse().ok().map(NonZeroU16::get)
}
