//! Removes the values of Secret objects, in JSON and in YAML, also where the object is a string within another text.
//!
//! In a text that contains a Secret, all other objects lose their `data` too.

use super::{REMOVED, is_delimiter, trailing_backslashes};

/// The fields with the values of a Secret.
const SECRET_FIELDS: [&str; 2] = ["stringData", "data"];

/// Characters around a word in JSON or YAML.
const QUOTES: [char; 4] = ['"', '\'', '\\', ' '];

/// The text without the values of Secrets.
pub(super) fn without_values(text: &str) -> String {
    if holds_secret(text) { without_yaml_values(&without_json_values(text)) } else { text.to_owned() }
}

/// Whether the text contains `kind: Secret` or `"kind":"Secret"`, which includes `SecretList`.
fn holds_secret(text: &str) -> bool {
    let kinds = text.match_indices("kind").map(|(at, word)| text[at + word.len()..].trim_start_matches(QUOTES));
    let mut kinds = kinds.filter_map(|rest| rest.strip_prefix(':'));
    kinds.any(|rest| rest.trim_start_matches(QUOTES).starts_with("Secret"))
}

/// Removes the values of fields in JSON: `"data": {"a": "eA=="}`.
fn without_json_values(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some((begin, quote)) = first_json_value(rest) {
        out.push_str(&rest[..begin]);
        out.extend([quote, REMOVED, quote]);
        rest = &rest[begin + end_of_json_value(&rest[begin..], quote.len().saturating_sub(1))..];
    }
    out + rest
}

/// The position of the first opening brace after a field of `SECRET_FIELDS`, and the quote with its backslashes that this text
/// uses.
fn first_json_value(text: &str) -> Option<(usize, &str)> {
    text.match_indices('{').find_map(|(at, _)| {
        let before = text[..at].trim_end().strip_suffix(':')?.trim_end();
        let plain = before.strip_suffix('"').map_or(before, |plain| plain.trim_end_matches('\\'));
        let is_field = SECRET_FIELDS.iter().any(|field| plain.ends_with(field));
        is_field.then_some((at, &before[plain.len()..]))
    })
}

/// The position after the brace that closes the first one. If the text around this JSON ends before, the JSON ends there.
fn end_of_json_value(text: &str, backslashes: usize) -> usize {
    let (mut depth, mut is_inside, mut from) = (0_usize, false, 0);
    while let Some(at) = text[from..].find(['{', '}', '"']).map(|at| from + at) {
        from = at + 1;
        let count = trailing_backslashes(&text[..at]);
        match text.as_bytes()[at] {
            b'"' if count < backslashes => return at - count,
            b'"' if is_delimiter(count, backslashes) => is_inside = !is_inside,
            b'{' if !is_inside => depth += 1,
            b'}' if !is_inside && depth == 1 => return from,
            b'}' if !is_inside => depth -= 1,
            _ => {}
        }
    }
    text.len()
}

/// Removes the values of fields in YAML: the more deeply indented lines below `data:`.
fn without_yaml_values(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut block: Option<Block> = None;
    for (line, end) in lines(text) {
        if let Some(emptied) = block.as_ref().and_then(|block| block.line_without_content(line)) {
            out.push_str(&emptied);
        } else {
            out.push_str(line);
            block = Block::of(line, end);
        }
        out.push_str(end);
    }
    out
}

/// A field whose lines are being removed.
struct Block {
    /// The length of the text before each line, such as the time in a journal.
    prefix: usize,
    /// The indentation of the field's name.
    spaces: usize,
    /// The number of backslashes in the `\n` that ends the field's lines. 0 in a plain text.
    backslashes: usize,
}

impl Block {
    fn of(line: &str, end: &str) -> Option<Self> {
        let word = line.trim_end().strip_suffix(':')?;
        let before = SECRET_FIELDS.iter().find_map(|field| word.strip_suffix(field))?;
        let plain = before.trim_end_matches(' ');
        Some(Self { prefix: plain.len(), spaces: before.len() - plain.len(), backslashes: end.len() - 1 })
    }

    /// A line of the field without its content. `None` if the line comes after the end of the field.
    fn line_without_content(&self, line: &str) -> Option<String> {
        let indented = |from: usize| {
            let rest = line.get(from..)?;
            let spaces = rest.len() - rest.trim_start_matches(' ').len();
            (spaces > self.spaces || rest.is_empty()).then_some(from + spaces)
        };
        let begin = indented(0).or_else(|| indented(self.prefix))?;
        let content = &line[begin..];
        // The string that contains these lines may end here.
        let mut quotes = content.match_indices('"').map(|(at, _)| (at, trailing_backslashes(&content[..at])));
        let end = quotes.find(|(_, count)| *count < self.backslashes).map_or(content.len(), |(at, count)| at - count);
        let removed = if content[..end].is_empty() { "" } else { REMOVED };
        Some(format!("{}{removed}{}", &line[..begin], &content[end..]))
    }
}

/// The lines of a text, each with its line ending: a line feed, or `\n` with any number of backslashes.
fn lines(text: &str) -> Vec<(&str, &str)> {
    let mut found = Vec::new();
    let mut rest = text;
    while !rest.is_empty() {
        let (line, after) = end_of_first_line(rest);
        found.push((&rest[..line], &rest[line..after]));
        rest = &rest[after..];
    }
    found
}

/// The end of the first line, and the start of the next one.
fn end_of_first_line(text: &str) -> (usize, usize) {
    let mut from = 0;
    while let Some(at) = text[from..].find(['\n', '\\']).map(|at| from + at) {
        let plain = text[at..].trim_start_matches('\\');
        let after = text.len() - plain.len();
        let is_escaped = after > at && plain.starts_with('n');
        if is_escaped || after == at {
            return (at, after + 1);
        }
        from = after;
    }
    (text.len(), text.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, wanted: &str) {
        assert_eq!(without_values(text), wanted);
        let within = |text: &str| serde_json::to_string(text).unwrap();
        assert_eq!(without_values(&within(text)), within(wanted), "as a string in JSON");
        assert_eq!(without_values(&within(&within(text))), within(&within(wanted)), "as a string in JSON in a string");
    }

    #[test]
    fn values_of_secrets_are_removed_from_json() {
        check(r#"{"data":{"a":"eA==","b":"}"},"kind":"Secret"} x"#, r#"{"data":"[removed]","kind":"Secret"} x"#);
        check(
            r#"{"kind": "Secret", "stringData": {"a": "x \" } \\", "b": ""}, "type": "Opaque"}"#,
            r#"{"kind": "Secret", "stringData": "[removed]", "type": "Opaque"}"#,
        );
        check(r#"{"kind":"ConfigMap","data":{"a":"b"}}"#, r#"{"kind":"ConfigMap","data":{"a":"b"}}"#);
    }

    #[test]
    fn values_of_secrets_are_removed_from_yaml() {
        check(
            "apiVersion: v1\ndata:\n  a: eA==\n\n  b: \"x\"\n  c: |\n    more\nkind: Secret\nend",
            "apiVersion: v1\ndata:\n  [removed]\n\n  [removed]\n  [removed]\n    [removed]\nkind: Secret\nend",
        );
        check("- kind: Secret\n  stringData:\n    a: b", "- kind: Secret\n  stringData:\n    [removed]");
        check("kind: Secret\ndata: {a: eA==}\nend", "kind: Secret\ndata: [removed]\nend");
        check("kind: Role\ndata:\n  a: b\n", "kind: Role\ndata:\n  a: b\n");
    }

    #[test]
    fn values_of_secrets_are_removed_from_a_journal() {
        let lines = |words: [&str; 4]| words.map(|line| format!("2026-01-01T00:00:00 main-1 x[7]: {line}\n")).concat();
        check(
            &lines(["kind: Secret", "data:", "  a: eA==", "end"]),
            &lines(["kind: Secret", "data:", "  [removed]", "end"]),
        );
    }
}
