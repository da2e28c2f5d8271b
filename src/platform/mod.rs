//! Makes the platform's archive from a folder of images and manifests, as a vendor ships them.
//!
//! [`pack`] takes from the files only what they state. For everything else it needs [`Decisions`], and its [`Report`] lists those
//! that are missing.

mod databases;
mod decisions;
mod folder;
mod images;
mod objects;
mod pods;
mod secrets;
mod write;

use std::{collections::BTreeSet, path::Path};

use fmp_core::{Finding, Severity, bundle::Kind, check};
use miette::{IntoDiagnostic as _, WrapErr as _, miette};

pub use self::decisions::{BadDecision, Database, Decisions, Entrance, NameOfImage, RandomSecret};
pub(crate) use self::write::toml_text;
use crate::{Cluster, ErrorKind, Result, error::WithKind as _};

/// What [`pack`] has found. The archive was written if [`is_complete`](Self::is_complete).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    /// The number of objects in the manifests.
    pub objects: usize,
    /// The full references of the images for the archive.
    pub images: Vec<String>,
    /// What is missing or damaged in the folder.
    pub incomplete: Vec<Question>,
    /// What the files don't say, and decisions that contradict them.
    pub undecided: Vec<Question>,
    /// What a person should know besides.
    pub notes: Vec<String>,
}

/// Something that keeps the archive from being written.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Question {
    /// The problem or the question, in words.
    pub what: String,
    /// Flags of `fmp platform pack`, each of which is an answer. Words in capitals have to be replaced.
    pub answers: Vec<String>,
}

impl Report {
    /// Whether nothing is missing and everything is decided.
    pub fn is_complete(&self) -> bool {
        self.incomplete.is_empty() && self.undecided.is_empty()
    }

    fn ask(&mut self, what: String, answers: impl IntoIterator<Item = String>) {
        self.undecided.push(Question { what, answers: answers.into_iter().collect() });
    }

    fn lacks(&mut self, what: String, answers: impl IntoIterator<Item = String>) {
        self.incomplete.push(Question { what, answers: answers.into_iter().collect() });
    }
}

/// Reads the images and manifests in `folder` and its subfolders, and writes the archive into the new folder `to`. Writes nothing
/// while the report is not complete. Equal files and decisions give equal bytes.
///
/// # Errors
/// `to` exists already, a file can't be read or written, a manifest has mistakes, or a layer of an image is damaged.
///
/// # Example
/// ```
#[doc = in_folder!("platform")]
/// let mut decisions = fmp::platform::Decisions::default();
/// decisions.version = Some("23.12".to_owned());
/// decisions.entrance = Some("web:80".parse()?);
/// decisions.secrets.push("web:password".parse()?);
/// let report = fmp::platform::pack("vendor".as_ref(), "archive".as_ref(), &decisions)?;
/// assert!(report.is_complete(), "{:?}", report.undecided);
/// # Ok(()) }
/// ```
pub fn pack(folder: &Path, to: &Path, decisions: &Decisions) -> Result<Report> {
    if to.symlink_metadata().is_ok() {
        let help = "remove it, or name another folder with `--out`";
        return Err(ErrorKind::Refused.error(miette!(
            help = help,
            "{} exists already, and stays as it is",
            to.display()
        )));
    }
    // Beside the archive, because images may be too large for the system's temporary folder.
    let parent = to.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let mut report = Report { notes: notes_about_leftovers(parent), ..Report::default() };
    let scratch = tempfile::Builder::new().prefix(SCRATCH).tempdir_in(parent);
    let unwritten = || format!("{} can't be written", to.display());
    let scratch = scratch.into_diagnostic().wrap_err_with(unwritten).kind(ErrorKind::Io)?;
    let content = folder::read(folder, scratch.path(), &decisions.skipped, &mut report).kind(ErrorKind::Input)?;
    let described = objects::describe(&content.manifests, decisions, &mut report).kind(ErrorKind::Input)?;
    let images = images::choose(content.images, &described.needs, decisions, &mut report);
    report.images = images.keys().cloned().collect();
    if report.is_complete() {
        let new = scratch.path().join("archive");
        write::archive(&new, &described, &images).kind(ErrorKind::Io)?;
        std::fs::rename(&new, to).into_diagnostic().wrap_err_with(unwritten).kind(ErrorKind::Io)?;
    }
    Ok(report)
}

/// The beginning of the name of the folder in which an archive is made.
const SCRATCH: &str = ".fmp-pack-";

/// Names the folders that killed runs have left in `parent`. They are hidden, and may be large.
fn notes_about_leftovers(parent: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(parent).into_iter().flatten().flatten();
    let left = entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(SCRATCH));
    left.map(|entry| format!("delete {}, unless another `fmp platform pack` is running", entry.path().display()))
        .collect()
}

/// A warning for each image that the platform's pods use, and that neither its archive nor the bundle has.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub fn missing_images(cluster: &Cluster) -> Vec<Finding> {
    let Some(platform) = &cluster.spec.platform else { return Vec::new() };
    let bundled = cluster.lock.entries().filter_map(|entry| match &entry.kind {
        Kind::Image(reference) => Some(reference),
        Kind::Binary | Kind::Package(_) => None,
    });
    let present: BTreeSet<&String> =
        platform.archive.images.values().map(|image| &image.reference).chain(bundled).collect();
    let finding = |(reference, users): (String, BTreeSet<String>)| Finding {
        subject: check::CLUSTER.to_owned(),
        check: "images".to_owned(),
        severity: Severity::Warning,
        message: format!("the platform's archive lacks the image {reference}, which is used by {}", listed(&users)),
        fix: "add it with `fmp platform pack`, unless the nodes can pull it from its registry".to_owned(),
    };
    let needed = pods::Needs::of(&platform.objects()).images;
    needed.into_iter().filter(|(reference, _)| !present.contains(reference)).map(finding).collect()
}

/// The largest number of names in one sentence.
const MAX_LISTED: usize = 4;

/// The first of `names`, and the number of the others.
fn listed<T: AsRef<str>>(names: impl IntoIterator<Item = T>) -> String {
    let names: Vec<T> = names.into_iter().collect();
    let first = names.iter().take(MAX_LISTED).map(AsRef::as_ref).collect::<Vec<_>>().join(", ");
    if names.len() > MAX_LISTED { format!("{first} and {} more", names.len() - MAX_LISTED) } else { first }
}

/// `text` as one argument for a shell.
fn argument(text: &str) -> String {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_./:=@,+".contains(&byte));
    if is_plain { text.to_owned() } else { format!("'{}'", text.replace('\'', r"'\''")) }
}
