//! Splits the answer of a probe into its sections.

use std::collections::BTreeMap;

/// Why the answer of a probe can't be read.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub(crate) enum UnreadableAnswer {
    /// The last section is missing, so the answer is incomplete.
    #[error("the answer is incomplete")]
    Torn,
    /// The answer has a line that no probe writes.
    #[error("the answer has an unexpected line `{line}` in its section `{section}`")]
    Foreign {
        /// The name of the section with the line.
        section: String,
        /// The beginning of the line.
        line: String,
    },
    /// A value is missing that every host sends.
    #[error("`{0}` is missing in the answer")]
    Missing(&'static str),
}

/// The answer of a probe: the lines of each section, by the section's name.
#[derive(Debug)]
pub(crate) struct Sections<'a>(BTreeMap<&'a str, Vec<&'a str>>);

impl<'a> Sections<'a> {
    /// Splits the answer `text` into its sections.
    ///
    /// # Errors
    /// [`UnreadableAnswer::Torn`] if the last section is missing, and [`UnreadableAnswer::Foreign`] if the answer has text before the first
    /// section.
    pub(crate) fn parse(text: &'a str) -> Result<Self, UnreadableAnswer> {
        let mut sections: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        let mut at: Option<&mut Vec<&str>> = None;
        for line in text.lines() {
            match (line.strip_prefix("== "), &mut at) {
                (Some(name), _) => at = Some(sections.entry(name).or_default()),
                (None, Some(lines)) => lines.push(line),
                (None, None) if line.is_empty() => {}
                (None, None) => return Err(unexpected_line("", line)),
            }
        }
        if sections.contains_key("end") && text.ends_with("== end\n") {
            Ok(Self(sections))
        } else {
            Err(UnreadableAnswer::Torn)
        }
    }

    /// Returns the names of all sections.
    pub(crate) fn names(&self) -> impl Iterator<Item = &'a str> + '_ {
        self.0.keys().copied()
    }

    /// Returns the lines of a section without empty lines.
    pub(crate) fn lines(&self, section: &str) -> impl Iterator<Item = &'a str> + '_ {
        self.all(section).iter().copied().filter(|line| !line.is_empty())
    }

    /// Returns all lines of a section, including empty lines.
    pub(crate) fn all(&self, section: &str) -> &[&'a str] {
        self.0.get(section).map_or(&[], Vec::as_slice)
    }

    /// Parses every line of a section with `parse`.
    ///
    /// # Errors
    /// [`UnreadableAnswer::Foreign`] with the first line that `parse` can't read.
    pub(crate) fn parsed<T>(
        &self,
        section: &str,
        parse: impl Fn(&'a str) -> Option<T>,
    ) -> Result<Vec<T>, UnreadableAnswer> {
        self.lines(section).map(|line| parse(line).ok_or_else(|| unexpected_line(section, line))).collect()
    }
}

/// Returns the error for an unexpected line. The error has only the line's first 80 characters, because the line may be very
/// long.
pub(crate) fn unexpected_line(section: &str, line: &str) -> UnreadableAnswer {
    UnreadableAnswer::Foreign { section: section.to_owned(), line: line.chars().take(80).collect() }
}

/// Removes the `.` before a path. The probe looks up paths relative to the root, such as `./etc/hosts`.
pub(super) fn absolute(path: &str) -> &str {
    path.strip_prefix('.').unwrap_or(path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_without_its_end_is_incomplete() {
        assert_eq!(Sections::parse("== stat\na\n").unwrap_err(), UnreadableAnswer::Torn);
        assert_eq!(Sections::parse("== stat\na\n\n== en").unwrap_err(), UnreadableAnswer::Torn);
        assert_eq!(Sections::parse("").unwrap_err(), UnreadableAnswer::Torn);
    }

    #[test]
    fn a_line_before_the_first_section_is_an_error() {
        assert!(matches!(Sections::parse("hello\n== end\n"), Err(UnreadableAnswer::Foreign { .. })));
    }

    #[test]
    fn lines_are_grouped_by_section() {
        let sections = Sections::parse("\n== a\n1\n\n2\n\n== b\n\n== end\n").unwrap();
        assert_eq!(sections.lines("a").collect::<Vec<_>>(), ["1", "2"]);
        assert_eq!(sections.lines("b").count() + sections.lines("c").count(), 0);
    }
}
