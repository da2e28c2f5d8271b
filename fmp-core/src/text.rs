//! Text files as people and programs save them.
//!
//! [`decode`] turns the bytes of a file into text. Every text file that FMP reads goes through it. [`lookalike`] finds
//! characters that a person can't tell from those that a file needs. People copy them from web pages and documents.

use std::{borrow::Cow, io, ops::Range};

/// The mark at the beginning of a text that Windows programs have saved.
const BYTE_ORDER_MARK: char = '\u{feff}';

/// Why the bytes of a file are not text.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum NotText {
    /// A line is not UTF-8.
    #[error("line {line} is not UTF-8, but perhaps Windows-1251 or Windows-1252: save the file as UTF-8")]
    Encoding {
        /// The number of the line, counted from 1.
        line: usize,
    },
    /// A line contains the character NUL, which no text has.
    #[error("line {line} has a NUL character: this is not a text file, or it is UTF-16; save it as UTF-8")]
    Nul {
        /// The number of the line, counted from 1.
        line: usize,
    },
    /// The file begins as UTF-16, and then has bytes that are not UTF-16.
    #[error("this file is damaged UTF-16: save it as UTF-8")]
    Utf16,
}

impl From<NotText> for io::Error {
    fn from(error: NotText) -> Self {
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

/// Decodes a text file: UTF-8, or UTF-16 with a byte-order mark, as `PowerShell` writes it. The result has neither a
/// byte-order mark nor the line ends of Windows.
///
/// # Errors
/// If the bytes are not text.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, NotText> {
    let text = match bytes {
        [0xff, 0xfe, rest @ ..] => Cow::Owned(utf16(rest, u16::from_le_bytes)?),
        [0xfe, 0xff, rest @ ..] => Cow::Owned(utf16(rest, u16::from_be_bytes)?),
        _ => Cow::Borrowed(utf8(bytes)?),
    };
    Ok(match text {
        Cow::Owned(text) if text.contains("\r\n") => Cow::Owned(text.replace("\r\n", "\n")),
        Cow::Borrowed(text) if text.contains("\r\n") => Cow::Owned(without_mark(text).replace("\r\n", "\n")),
        Cow::Borrowed(text) => Cow::Borrowed(without_mark(text)),
        text @ Cow::Owned(_) => text,
    })
}

/// Reads bytes as UTF-8 without any change, for files whose digest is known.
///
/// # Errors
/// If the bytes are not text.
pub fn utf8(bytes: &[u8]) -> Result<&str, NotText> {
    let line = |end: usize| bytes[..end].split(|byte| *byte == b'\n').count();
    match bytes.iter().position(|byte| *byte == 0) {
        Some(at) => Err(NotText::Nul { line: line(at) }),
        None => str::from_utf8(bytes).map_err(|error| NotText::Encoding { line: line(error.valid_up_to()) }),
    }
}

/// `text` without the byte-order mark at its beginning.
pub fn without_mark(text: &str) -> &str {
    text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text)
}

/// The whole lines of `text` that `place` touches, without the last line end.
pub fn lines_at(text: &str, place: Range<usize>) -> &str {
    let (start, end) = (text.floor_char_boundary(place.start), text.floor_char_boundary(place.end));
    let start = text[..start].rfind('\n').map_or(0, |line_end| line_end + 1);
    let end = text[end..].find('\n').map_or(text.len(), |length| end + length);
    &text[start..end]
}

/// The line and the column of the position `at` in `text`. Both are counted from 1, the column in characters.
pub(crate) fn line_and_column(text: &str, at: usize) -> (usize, usize) {
    let before = &text[..text.floor_char_boundary(at)];
    let line_start = before.rfind('\n').map_or(0, |line_end| line_end + 1);
    (before.matches('\n').count() + 1, before[line_start..].chars().count() + 1)
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, NotText> {
    let (pairs, []) = bytes.as_chunks() else { return Err(NotText::Utf16) };
    let text = char::decode_utf16(pairs.iter().map(|pair| unit(*pair))).collect::<Result<String, _>>();
    let text = text.map_err(|_| NotText::Utf16)?;
    utf8(text.as_bytes())?;
    Ok(text)
}

/// Characters that look like a character of the keyboard, each after that character.
const LOOKALIKES: &[(char, &str)] = &[
    (
        ' ',
        "\u{a0}\u{2000}\u{2001}\u{2002}\u{2003}\u{2004}\u{2005}\u{2006}\u{2007}\u{2008}\u{2009}\u{200a}\u{202f}\u{3000}",
    ),
    ('-', "\u{2010}\u{2011}\u{2012}\u{2013}\u{2014}\u{2015}\u{2212}"),
    ('"', "\u{201c}\u{201d}\u{201e}\u{201f}\u{ab}\u{bb}"),
    ('\'', "\u{2018}\u{2019}\u{201a}\u{201b}"),
];

/// Characters that are not visible.
const INVISIBLE: &str = "\u{ad}\u{200b}\u{200c}\u{200d}\u{200e}\u{200f}\u{2060}\u{feff}";

/// Cyrillic letters that look like Latin ones, in the order of [`LATIN`].
const CYRILLIC: &str = "АВЕКМНОРСТХаеорсухіјѕ";
const LATIN: &str = "ABEKMHOPCTXaeopcyxijs";

/// Names the first character in `text` that is not what it looks like, and says what to type instead. A Cyrillic letter
/// counts only inside a word with Latin letters. Also finds a mark of Markdown, which people copy together with an example.
pub fn lookalike(text: &str) -> Option<String> {
    if text.lines().any(|line| line.starts_with("```")) {
        return Some("the line with ``` was copied from a web page: delete it".to_owned());
    }
    let has_latin = |word: &str| word.contains(|c: char| c.is_ascii_alphabetic());
    let words = text.split_inclusive(|c: char| !c.is_alphanumeric());
    let characters = words.flat_map(|word| word.chars().zip(std::iter::repeat(has_latin(word))));
    characters.filter(|(c, _)| !c.is_ascii()).find_map(|(c, is_mixed)| {
        let code = format!("the character U+{:04X}", u32::from(c));
        if INVISIBLE.contains(c) {
            return Some(format!("{code}, which is invisible, is here: delete it"));
        }
        let letter = || {
            CYRILLIC.chars().zip(LATIN.chars()).find(|(cyrillic, _)| *cyrillic == c && is_mixed).map(|(_, latin)| latin)
        };
        let meant = LOOKALIKES.iter().find(|(_, all)| all.contains(c)).map(|(meant, _)| *meant).or_else(letter)?;
        let meant = if meant == ' ' { "a space".to_owned() } else { format!("`{meant}`") };
        Some(format!("{code}, which looks like {meant}, is here: type {meant} instead"))
    })
}

/// Names the first character in `lines` that only looks like the right one and can be the cause of a syntax error there.
/// Comments and texts may contain any character.
pub fn lookalike_in_syntax(lines: &str) -> Option<String> {
    lookalike(&lines.lines().map(syntax_of_line).collect::<Vec<_>>().join("\n"))
}

/// A line of TOML or YAML without its comment, its quoted texts, and the dashes and quotation marks of prose.
fn syntax_of_line(line: &str) -> String {
    let mut syntax = String::new();
    let mut rest = line;
    while let Some(at) = rest.find(['"', '\'', '#']) {
        syntax.push_str(&rest[..at]);
        let (mark, after) = rest[at..].split_at(1);
        rest = match after.find(mark) {
            _ if mark == "#" => "",
            Some(end) => &after[end + 1..],
            // The text may end with a character that only looks like a quotation mark.
            None => after,
        };
    }
    syntax.push_str(rest);
    // A dash at the beginning of a line is no dash between words, but the mark of an item in a list.
    let syntax = syntax.trim_start_matches(' ').replace(" \u{2013} ", " ").replace(" \u{2014} ", " ");
    // These look unlike the quotation marks of the keyboard, and prose in many languages has them.
    syntax.replace(['\u{ab}', '\u{bb}'], "")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn utf16_bytes(text: &str, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(bytes).collect()
    }

    #[test]
    fn one_text_is_read_from_every_encoding_with_a_mark() {
        let text = "name = \"fmp\" # кластер 🚀\n";
        let marked = format!("\u{feff}{text}");
        for bytes in [
            text.as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            marked.replace('\n', "\r\n").into_bytes(),
            utf16_bytes(&marked, u16::to_le_bytes),
            utf16_bytes(&marked, u16::to_be_bytes),
            utf16_bytes(&marked.replace('\n', "\r\n"), u16::to_le_bytes),
        ] {
            assert_eq!(decode(&bytes).as_deref(), Ok(text), "{bytes:x?}");
        }
    }

    #[test]
    fn bytes_that_are_not_text_are_refused_with_their_line() {
        let windows_1251 = b"name = 'fmp'\n# \xea\xeb\xe0\xf1\xf2\xe5\xf0\n";
        assert_eq!(decode(windows_1251), Err(NotText::Encoding { line: 2 }));
        assert_eq!(decode(b"\x7fELF\x02\x01\x01\0"), Err(NotText::Nul { line: 1 }));
        assert_eq!(decode(&utf16_bytes("a = 1\n", u16::to_le_bytes)), Err(NotText::Nul { line: 1 }));
        assert_eq!(decode(b"\xff\xfea"), Err(NotText::Utf16));
        assert_eq!(decode(b"\xff\xfe\x3d\xd8"), Err(NotText::Utf16), "half of a character");
    }

    #[test]
    fn characters_that_a_person_confuses_are_named() {
        for (text, found) in [
            ("```toml", "copied from a web page"),
            ("name\u{a0}= 1", "U+00A0, which looks like a space"),
            ("fmp\u{2011}sim", "U+2011, which looks like `-`"),
            ("\u{201c}fmp\u{201d}", "U+201C, which looks like `\"`"),
            ("main\u{200b}-1", "U+200B, which is invisible"),
            ("m\u{430}in-1", "U+0430, which looks like `a`"),
        ] {
            assert!(lookalike(text).is_some_and(|named| named.contains(found)), "{text}: {:?}", lookalike(text));
        }
        for text in ["main-1", "кластер", "main-кластер", "größe", "🚀"] {
            assert_eq!(lookalike(text), None, "{text}");
        }
    }

    #[test]
    fn characters_that_can_not_break_the_syntax_are_not_named() {
        for text in [
            "name = fmp # the cluster \u{2014} ours",
            "  title: \"a\u{a0}b\" c",
            "  title: open \u{2014} always: yes",
            "  title: the shop \u{ab}Rose\u{bb}: open",
            "\u{43a}\u{43b}\u{44e}\u{447} = '\u{201c}' x",
        ] {
            assert_eq!(lookalike_in_syntax(text), None, "{text}");
        }
        for (text, found) in [
            ("```toml", "copied from a web page"),
            ("name\u{a0}= 'fmp' # ours", "U+00A0"),
            ("\u{a0}\u{a0}name: front", "U+00A0"),
            ("  \u{2013} front", "U+2013"),
            ("name = \"fmp\u{201d} # ours", "U+201D"),
            ("name = \u{201c}fmp\u{201d}", "U+201C"),
        ] {
            let named = lookalike_in_syntax(text);
            assert!(named.as_ref().is_some_and(|named| named.contains(found)), "{text}: {named:?}");
        }
    }
}
