//! Limits the number and length of the problems that are shown. A user can repeat one mistake in the tables of a thousand nodes,
//! and a program can write a whole file into one line.

use std::{collections::BTreeMap, fmt::Display};

use miette::Diagnostic;

use crate::text::{line_and_column, lines_at};

/// How many problems of one kind are shown.
const MOST_SHOWN: usize = 10;

/// The length in bytes of the longest line that is shown with a problem in it.
const LONGEST_LINE: usize = 1_000;

/// The number of characters in the longest message that is shown whole.
const LONGEST_MESSAGE: usize = 400;

/// The message of a problem at the position `at` of `text`. The message of a problem in a very long line names the position,
/// because such a line is not shown. The second value says whether the line is shown.
pub(crate) fn message(message: &str, text: &str, at: usize) -> (String, bool) {
    let short = cut(message);
    if lines_at(text, at..at).len() <= LONGEST_LINE {
        return (short, true);
    }
    let (line, column) = line_and_column(text, at);
    (format!("{short} (line {line}, column {column})"), false)
}

/// The beginning of a long message, or all of a short one.
pub(crate) fn cut(message: &str) -> String {
    let mut short: String = message.chars().take(LONGEST_MESSAGE).collect();
    if short.len() < message.len() {
        short.push('…');
    }
    short
}

/// Which problems of a list are shown, and how many others there are.
#[derive(Debug)]
pub(crate) struct Shortened {
    /// The positions of the problems that are shown.
    shown: Vec<usize>,
    omitted: Vec<Omitted>,
}

/// Stands for all problems of one kind that are not shown.
#[derive(Debug, thiserror::Error, Diagnostic)]
#[error("{count} more problems like this one: {like}")]
#[diagnostic(help("correct the problems that are shown; then the next ones are shown"))]
struct Omitted {
    count: usize,
    /// The message of the first problem of this kind.
    like: String,
}

impl Shortened {
    /// Chooses the first problems of each kind.
    pub(crate) fn new<P: Display, K: Ord>(problems: &[P], kind: impl Fn(&P) -> K) -> Self {
        let mut kinds: BTreeMap<K, Vec<usize>> = BTreeMap::new();
        for (at, problem) in problems.iter().enumerate() {
            kinds.entry(kind(problem)).or_default().push(at);
        }
        let mut shown: Vec<usize> = kinds.values().flat_map(|all| all.iter().copied().take(MOST_SHOWN)).collect();
        shown.sort_unstable();
        let long = kinds.values().filter(|all| all.len() > MOST_SHOWN);
        let omitted = |all: &Vec<usize>| Omitted { count: all.len() - MOST_SHOWN, like: problems[all[0]].to_string() };
        Self { shown, omitted: long.map(omitted).collect() }
    }

    /// The entries to show for `problems`, the list for which this value was made.
    pub(crate) fn diagnostics<'a, P: Diagnostic>(
        &'a self,
        problems: &'a [P],
    ) -> impl Iterator<Item = &'a dyn Diagnostic> {
        let shown = self.shown.iter().map(|at| &problems[*at] as &dyn Diagnostic);
        shown.chain(self.omitted.iter().map(|omitted| omitted as &dyn Diagnostic))
    }
}
