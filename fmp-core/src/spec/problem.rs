//! The problems that FMP finds in `cluster.toml`. Each has a place, a code and a solution.
//!
//! The main type is [`Problems`].

use std::{cell::RefCell, error::Error, fmt, ops::Range};

use miette::{Diagnostic, LabeledSpan, NamedSource, SourceCode};
use strum::{VariantArray, VariantNames};

use crate::{
    shortened::{self, Shortened},
    text,
};

/// All problems with one file, in the order of their places.
///
/// The library miette shows each problem at the characters that it concerns. `Display` only prints how many problems there are.
#[derive(Debug)]
pub struct Problems {
    source: NamedSource<String>,
    list: Vec<Problem>,
    shortened: Box<Shortened>,
}

/// One problem with `cluster.toml`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Problem {
    code: Code,
    message: String,
    labels: Vec<LabeledSpan>,
    help: Option<String>,
    concealed: Option<Range<usize>>,
    /// Whether the line with the problem is too long to be shown.
    is_in_long_line: bool,
}

/// Collects the problems that are found while a file is read.
#[derive(Debug, Default)]
pub(super) struct Sink(RefCell<Vec<Problem>>);

/// The kinds of problems. The text of a code never changes in later releases.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, VariantArray, VariantNames)]
#[strum(serialize_all = "snake_case", prefix = "fmp::spec::")]
pub enum Code {
    /// The text is not TOML.
    Syntax,
    /// A table contains an unknown key.
    UnknownKey,
    /// The file contains a key or a word that only a later version of FMP will support.
    Reserved,
    /// A required key is missing.
    MissingKey,
    /// A value has the wrong type, such as a number instead of a text.
    WrongType,
    /// A value is none of the words that its key takes.
    BadChoice,
    /// The file contains a key or table that is not used.
    UnusedKey,
    /// A text does not have the form that its key requires.
    BadText,
    /// A name does not have the required form.
    BadName,
    /// A number is outside its allowed range.
    BadNumber,
    /// A text is not a complete version of Kubernetes.
    BadVersion,
    /// A text is not an IPv4 address that a machine can have.
    BadAddress,
    /// A text is not a range of IPv4 addresses.
    BadRange,
    /// A value is an IPv6 address, which FMP does not support yet.
    Ipv6,
    /// Kubernetes would refuse a label's key or value.
    BadLabel,
    /// A text is not the stable name of a whole disk.
    BadDisk,
    /// A node can't have this machine: its kind, place or network is wrong.
    BadMachine,
    /// A directory can't be a mount point for data.
    BadMount,
    /// The same disk is named twice.
    DuplicateDisk,
    /// The caller did not give manifests to [`parse_with`](super::parse_with), or an object in them is also defined
    /// elsewhere.
    BadManifests,
    /// The section `[platform]` contradicts the archive, or the caller did not give files of the platform to
    /// [`parse_with`](super::parse_with).
    BadPlatform,
    /// The file contains a secret itself instead of its place.
    InlineSecret,
    /// A profile can't be read.
    BadProfile,
    /// A consent is unknown, or its subject does not exist.
    BadConsent,
    /// The profile does not allow this version of Kubernetes.
    UnsupportedKubernetes,
    /// Two nodes or entrances have the same address.
    DuplicateAddress,
    /// Two nodes have the same SSH server.
    DuplicateTarget,
    /// The ranges of pods and Services overlap.
    OverlappingRanges,
    /// The address of a node or entrance is in the range of pods or Services.
    AddressInRange,
    /// A node has the network address or the broadcast address of its network.
    NetworkAddress,
    /// The pod range has fewer parts than there are nodes.
    PodsTooSmall,
    /// The range of Services is too small or too large.
    ServicesSize,
    /// The file has no main node.
    NoMain,
    /// Nodes should pull images from the image storage, but no machine has the role `images`, or more than one has it.
    NoImageStorage,
    /// The number of main nodes is even.
    EvenMains,
    /// A node is both under `[nodes]` and under `[retired]`.
    RetiredNode,
    /// Too few main nodes would stay if the retired ones leave.
    RetiredQuorum,
    /// The file has fewer main nodes than the profile requires.
    TooFewMains,
    /// The file has fewer work nodes than the profile or the platform requires.
    TooFewWorkers,
}

impl Code {
    /// All codes.
    pub const ALL: &[Self] = <Self as VariantArray>::VARIANTS;

    /// The code as text, such as `fmp::spec::unknown_key`.
    pub const fn as_str(self) -> &'static str {
        <Self as VariantNames>::VARIANTS[self as usize]
    }
}

impl Problem {
    pub(super) fn new(code: Code, message: impl Into<String>, at: Range<usize>, label: &str) -> Self {
        let problem = Self {
            code,
            message: message.into(),
            labels: Vec::new(),
            help: None,
            concealed: None,
            is_in_long_line: false,
        };
        problem.with_place(at, label)
    }

    /// Adds another place to the problem, with a label.
    pub(super) fn with_place(mut self, at: Range<usize>, label: &str) -> Self {
        self.labels.push(LabeledSpan::new_with_span((!label.is_empty()).then(|| label.to_owned()), at));
        self
    }

    pub(super) fn help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }

    /// Replaces the characters `at` with stars wherever the file is shown.
    pub(super) fn conceal(mut self, at: Range<usize>) -> Self {
        self.concealed = Some(at);
        self
    }

    /// Replaces the help if a character at the problem's place only looks like the right one. The place of a syntax
    /// error is where the parser stopped, so the whole line is searched then.
    fn name_lookalike(&mut self, text: &str) {
        let Some(at) = self.places().next().filter(|at| at.end <= text.len()) else { return };
        let found = if self.code == Code::Syntax {
            text::lookalike_in_syntax(text::lines_at(text, at))
        } else {
            text::lookalike(&text[at])
        };
        self.help = found.or(self.help.take());
    }

    /// The kind of this problem.
    pub const fn code(&self) -> Code {
        self.code
    }

    /// The problem's places, as byte ranges of the file. The first place is the most important one.
    pub fn places(&self) -> impl Iterator<Item = Range<usize>> {
        self.labels.iter().map(|label| label.offset()..label.offset() + label.len())
    }
}

impl Sink {
    pub(super) fn note(&self, problem: Problem) {
        self.0.borrow_mut().push(problem);
    }

    /// Returns the value. If `read` is a problem instead, reports the problem and returns `None`.
    pub(super) fn value_or_report<T>(&self, read: Result<T, Problem>) -> Option<T> {
        read.map_err(|problem| self.note(problem)).ok()
    }

    pub(super) fn into_problems(self) -> Vec<Problem> {
        self.0.into_inner()
    }
}

impl Problems {
    pub(super) fn new(name: &str, text: &str, mut list: Vec<Problem>) -> Self {
        list.sort_by_cached_key(|problem| (problem.places().next().map(|at| at.start), problem.code));
        for problem in &mut list {
            problem.name_lookalike(text);
            let at = problem.places().next().map_or(0, |at| at.start);
            let (message, is_shown) = shortened::message(&problem.message, text, at);
            (problem.message, problem.is_in_long_line) = (message, !is_shown);
        }
        let noted = list.iter().filter_map(|problem| problem.concealed.clone());
        let secrets: Vec<_> = noted.chain(private_keys(text)).collect();
        let shortened = Box::new(Shortened::new(&list, |problem| problem.code));
        Self { source: NamedSource::new(name, concealed(text, &secrets)), list, shortened }
    }

    /// All problems, in the order of their places.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &Problem> {
        self.list.iter()
    }
}

/// The places of all private keys in `text`. They must be hidden even when only a place near them is shown.
fn private_keys(text: &str) -> impl Iterator<Item = Range<usize>> {
    let end = |start: usize| text[start..].find("-----END").map_or(text.len(), |length| start + length);
    text.match_indices("PRIVATE KEY-----").map(move |(start, _)| start..end(start))
}

/// `text` with stars instead of the characters of `secrets`. The stars have as many bytes, so that the places of
/// problems stay right.
fn concealed(text: &str, secrets: &[Range<usize>]) -> String {
    let hidden = |at: usize| secrets.iter().any(|secret| secret.contains(&at));
    let cover = |(at, c): (usize, char)| match c {
        '\n' => "\n".to_owned(),
        c if hidden(at) => "*".repeat(c.len_utf8()),
        c => c.to_string(),
    };
    if secrets.is_empty() { text.to_owned() } else { text.char_indices().map(cover).collect() }
}

impl fmt::Display for Problems {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.list.len() == 1 { "" } else { "s" };
        write!(f, "{} problem{plural} in {}", self.list.len(), self.source.name())
    }
}

impl Error for Problems {}

impl Diagnostic for Problems {
    fn source_code(&self) -> Option<&dyn SourceCode> {
        Some(&self.source)
    }

    fn related<'a>(&'a self) -> Option<Box<dyn Iterator<Item = &'a dyn Diagnostic> + 'a>> {
        Some(Box::new(self.shortened.diagnostics(&self.list)))
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl Error for Problem {}

impl Diagnostic for Problem {
    fn code<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        Some(Box::new(self.code.as_str()))
    }

    fn help<'a>(&'a self) -> Option<Box<dyn fmt::Display + 'a>> {
        self.help.as_ref().map(|help| Box::new(help) as Box<dyn fmt::Display>)
    }

    fn labels(&self) -> Option<Box<dyn Iterator<Item = LabeledSpan> + '_>> {
        (!self.is_in_long_line).then(|| Box::new(self.labels.iter().cloned()) as Box<dyn Iterator<Item = _>>)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hidden_characters_do_not_move_places() {
        let text = "a = 'ключ\nkey'\nb = 1\n";
        let secret = 5..17;
        let shown = concealed(text, std::slice::from_ref(&secret));
        assert_eq!(shown.len(), text.len());
        assert_eq!(shown, "a = '********\n***'\nb = 1\n");
    }

    #[test]
    fn every_code_has_a_word_of_its_own() {
        let words: std::collections::BTreeSet<_> = Code::ALL.iter().map(|code| code.as_str()).collect();
        assert_eq!(words.len(), Code::ALL.len());
    }
}
