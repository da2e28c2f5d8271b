//! Writes one line of a text for people, and the numbers and lists in it.

use std::{collections::BTreeSet, fmt::Write as _};

use fmp_core::NodeName;

/// How many nodes a line of the summary names. With more nodes it only has their number.
const MAX_NAMED_NODES: usize = 3;

/// Adds a line, in which characters other than printable ASCII are escaped. Many lines contain text from hosts, which must not
/// break a line or move the cursor. A line feed at the beginning of `text` is kept, since only FMP itself puts one there.
pub(super) fn write_line(out: &mut String, depth: usize, text: std::fmt::Arguments<'_>) {
    let from = out.len();
    _ = write!(out, "{:1$}{text}", "", depth * 2);
    let from = from + usize::from(out[from..].starts_with('\n'));
    let plain = |c: char| c == ' ' || c.is_ascii_graphic();
    if !out[from..].chars().all(plain) {
        let told: String = out[from..].chars().flat_map(|c| escaped_char(c, plain(c))).collect();
        out.truncate(from);
        out.push_str(&told);
    }
    let end = out[from..].trim_end_matches(' ').len();
    out.truncate(from + end);
    out.push('\n');
}

fn escaped_char(c: char, plain: bool) -> impl Iterator<Item = char> {
    let escaped = (!plain).then(|| c.escape_default()).into_iter().flatten();
    escaped.chain(plain.then_some(c))
}

/// A number with a noun: `1 step`, `2 steps`.
pub(super) fn counted(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}

pub(crate) fn listed_nodes(nodes: &BTreeSet<&NodeName>) -> String {
    if nodes.len() > MAX_NAMED_NODES {
        return format!("{} nodes", nodes.len());
    }
    match nodes.iter().map(|node| node.as_str()).collect::<Vec<_>>()[..] {
        [ref others @ .., last] if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        ref names => names.concat(),
    }
}
