//! Reads YAML and JSON into values of the type [`Tree`], with their places in the file.
//!
//! A manifest may contain everything that JSON can express, and anchors. Unquoted words such as `yes` are refused. They
//! are true or false in YAML 1.1, which kubectl reads, but texts in YAML 1.2.

use std::{
    collections::{BTreeMap, btree_map::Entry},
    iter,
    ops::Range,
};

use saphyr::{MarkedYaml, Marker, Scalar, ScanError, YamlData, YamlLoader};
use saphyr_parser::{BufferedInput, Parser, SpannedEventReceiver as _};

use super::{
    Fault,
    layout::{Layout, Lines},
    limits::{self, Exceeded, Lookahead, Meter},
    origin::LineNumbers,
};
use crate::{
    text::{lookalike, lookalike_in_syntax},
    tree::Tree,
};

/// Four words that are true in YAML 1.1, and four that are false. In YAML 1.2 most of them are texts.
const AMBIGUOUS_WORDS: [&str; 8] = ["y", "yes", "on", "true", "n", "no", "off", "false"];

/// The fields whose lines are not recorded. The schema of a custom kind can have ten thousands of them.
const LARGE_FIELD: &str = "openAPIV3Schema";

/// The reader notes the position of every character with a multiple of this number. A whole file may be one line.
const STRIDE: usize = 64;

/// Who has written a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Dialect {
    /// A person, who can correct what programs read differently.
    Written,
    /// A program. Words such as `yes` and numbers such as `0644` are read as kubectl reads them.
    Rendered,
}

/// One YAML document of a file.
#[derive(Debug)]
pub(super) struct Document {
    pub(super) tree: Tree,
    /// The place of the document's first line.
    pub(super) place: Range<usize>,
    pub(super) lines: LineNumbers,
}

/// Reads all documents of a file, except empty ones. Also returns all mistakes. A document with a mistake is left out.
pub(super) fn documents(text: &str, dialect: Dialect) -> (Vec<Document>, Vec<Fault>) {
    if let Err(limit) = limits::check_text(text) {
        return (Vec::new(), vec![limit_fault(limit, 0)]);
    }
    let reader = Reader { dialect, ..Reader::new(text) };
    let nodes = match reader.load() {
        Ok(nodes) => nodes,
        Err(fault) => {
            let Some(documents) = json(text) else { return (Vec::new(), vec![fault]) };
            let (deep, documents): (Vec<_>, _) = documents.into_iter().partition(|it| limits::is_too_deep(&it.tree));
            return (documents, deep.iter().map(|it| limit_fault(Exceeded::Depth, it.place.start)).collect());
        }
    };
    let (mut documents, mut faults) = (Vec::new(), Vec::new());
    for node in &nodes {
        let earlier = faults.len();
        let tree = reader.tree(node, &mut faults);
        if faults.len() == earlier && tree != Tree::Null {
            documents.push(Document { tree, place: reader.place(node), lines: line_numbers(node, node) });
        }
    }
    (documents, faults)
}

/// The lines of a value and its parts. The line of the value itself is that of `first`, which is its key in a map.
fn line_numbers(first: &MarkedYaml<'_>, value: &MarkedYaml<'_>) -> LineNumbers {
    let parts = match &value.data {
        _ if first.data.as_str() == Some(LARGE_FIELD) => Vec::new(),
        YamlData::Sequence(list) => list.iter().map(|item| (Box::default(), line_numbers(item, item))).collect(),
        YamlData::Mapping(map) => {
            map.iter().filter_map(|(key, value)| Some((key.data.as_str()?.into(), line_numbers(key, value)))).collect()
        }
        _ => Vec::new(),
    };
    LineNumbers { line: first.span.start.line(), parts }
}

/// Reads all documents of a file that is part of FMP, with their layout.
pub(super) fn layouts(text: &str) -> Result<Vec<Layout>, Fault> {
    let reader = Reader::new(text);
    // FMP's own manifests must follow the same rules as those of users, so `checked` checks them.
    reader.load()?.iter().map(|node| reader.checked(node).and_then(|_| reader.layout(node))).collect()
}

fn limit_fault(limit: Exceeded, at: usize) -> Fault {
    Fault::new(limit.to_string(), at..at, limit.help())
}

/// Reads a file that consists of JSON objects. Returns `None` for any other text.
///
/// Nearly all JSON is YAML, too. An exception is a character that JSON writes as two escapes, as in `\ud83d\ude80`.
fn json(text: &str) -> Option<Vec<Document>> {
    let mut trees = serde_json::Deserializer::from_str(text).into_iter::<Tree>();
    let mut documents = Vec::new();
    let (mut end, mut number, mut counted) = (0, 1, 0);
    while let Some(tree) = trees.next() {
        let tree = tree.ok().filter(|tree| tree.map().is_some())?;
        let start = end + text[end..].find('{')?;
        end = trees.byte_offset();
        let line = text[start..end].find('\n').map_or(end, |length| start + length);
        (number, counted) = (number + text[counted..start].matches('\n').count(), start);
        documents.push(Document { tree, place: start..line, lines: LineNumbers { line: number, parts: Vec::new() } });
    }
    Some(documents)
}

struct Reader<'a> {
    text: &'a str,
    /// The number of characters before each line.
    lines: Vec<usize>,
    /// The position in bytes of every [`STRIDE`]th character. Empty if each character is one byte.
    strides: Vec<usize>,
    dialect: Dialect,
}

impl<'a> Reader<'a> {
    fn new(text: &'a str) -> Self {
        let ends = text.split_inclusive('\n').scan(0, |count, line| {
            *count += line.chars().count();
            Some(*count)
        });
        let positions = (!text.is_ascii()).then(|| text.char_indices().step_by(STRIDE).map(|(at, _)| at).collect());
        Self {
            text,
            lines: iter::once(0).chain(ends).collect(),
            strides: positions.unwrap_or_default(),
            dialect: Dialect::Written,
        }
    }

    /// Parses all documents. The library's own loop is recursive, and has no limit for the depth.
    fn load(&self) -> Result<Vec<MarkedYaml<'a>>, Fault> {
        let (mut loader, mut meter) = (YamlLoader::default(), Meter::default());
        let lookahead = Lookahead::default();
        for event in Parser::new(BufferedInput::new(self.text.chars().take_while(|next| lookahead.allows(*next)))) {
            lookahead.reset().map_err(|limit| limit_fault(limit, 0))?;
            let (event, span) = event.map_err(|error| self.syntax_fault(&error))?;
            meter.count(&event).map_err(|limit| limit_fault(limit, self.position(span.start)))?;
            loader.on_event(event, span);
        }
        match loader.error() {
            Some(error) => Err(self.syntax_fault(error)),
            None => Ok(loader.into_documents()),
        }
    }

    fn syntax_fault(&self, error: &ScanError) -> Fault {
        let (at, line) = (self.position(*error.marker()), error.marker().line());
        // A wrong space at the beginning of a line often becomes an error in the next one.
        let lines = &self.text[self.offset(line.saturating_sub(1), 0)..self.offset(line + 1, 0)];
        let help = lookalike_in_syntax(lines).unwrap_or_else(|| "kubectl would not read it either".to_owned());
        // The scanner quotes an unexpected character, which may begin a password.
        let what = error.info().split(": `").next().unwrap_or_default();
        Fault::new(format!("not YAML: {what}"), at..at, &help)
    }

    /// The value of `node`, or its first mistake.
    fn checked(&self, node: &MarkedYaml<'_>) -> Result<Tree, Fault> {
        let mut faults = Vec::new();
        let tree = self.tree(node, &mut faults);
        faults.into_iter().next().map_or(Ok(tree), Err)
    }

    /// The value of `node`. Adds its mistakes to `faults`. The value is incomplete if there are any.
    fn tree(&self, node: &MarkedYaml<'_>, faults: &mut Vec<Fault>) -> Tree {
        match &node.data {
            YamlData::Sequence(list) => Tree::List(list.iter().map(|item| self.tree(item, faults)).collect()),
            YamlData::Mapping(map) => {
                let mut tree = BTreeMap::new();
                for (key, value) in map {
                    let value = self.tree(value, faults);
                    let name = self.key(key).and_then(|name| match tree.entry(name) {
                        Entry::Vacant(free) => {
                            free.insert(value);
                            Ok(())
                        }
                        Entry::Occupied(first) => Err(self.duplicate_key_fault(first.key(), key)),
                    });
                    faults.extend(name.err());
                }
                Tree::Map(tree)
            }
            _ => self.scalar(node).unwrap_or_else(|fault| {
                faults.push(fault);
                Tree::Null
            }),
        }
    }

    fn scalar(&self, node: &MarkedYaml<'_>) -> Result<Tree, Fault> {
        match &node.data {
            YamlData::Value(Scalar::Null) => Ok(Tree::Null),
            YamlData::Value(Scalar::Boolean(value)) => Ok(Tree::Bool(*value)),
            YamlData::Value(Scalar::Integer(value)) => self.whole_number(*value, node),
            YamlData::Value(Scalar::FloatingPoint(value)) if value.is_finite() => Ok(Tree::Fraction(value.0)),
            YamlData::Value(Scalar::FloatingPoint(_)) => Err(self.unsupported("an infinite number", node)),
            YamlData::Value(Scalar::String(text)) => self.text(text, node),
            YamlData::Tagged(..) => Err(self.unsupported("a tag", node)),
            YamlData::Alias(_) => Err(self.unsupported("an alias of itself", node)),
            YamlData::Representation(..) | YamlData::BadValue | YamlData::Sequence(_) | YamlData::Mapping(_) => {
                Err(self.unsupported("this value", node))
            }
        }
    }

    fn unsupported(&self, what: &str, node: &MarkedYaml<'_>) -> Fault {
        let help = "write what JSON can express: texts, numbers, true, false, null, lists, and maps with texts as keys";
        Fault::new(format!("a manifest can't contain {what}"), self.place(node), help)
    }

    /// The key of a map. kubectl turns a number, `true` and `false` into text
    /// ([source](https://github.com/kubernetes-sigs/yaml/blob/v1.4.0/yaml.go)). A key that would become another text,
    /// such as `1.10`, is refused.
    fn key(&self, key: &MarkedYaml<'_>) -> Result<String, Fault> {
        let name = match &key.data {
            YamlData::Value(Scalar::String(name)) => {
                self.refuse_merge_key(name, key)?;
                return match lookalike(name).filter(|_| name.starts_with(char::is_whitespace)) {
                    Some(help) => Err(Fault::new("this is not indented by spaces".to_owned(), self.place(key), &help)),
                    None => Ok(name.to_string()),
                };
            }
            YamlData::Value(Scalar::Integer(value)) => value.to_string(),
            YamlData::Value(Scalar::FloatingPoint(value)) => value.to_string(),
            YamlData::Value(Scalar::Boolean(value)) => value.to_string(),
            _ => return Err(self.unsupported("a key that is no text", key)),
        };
        let place = self.place(key);
        let written = self.text.get(place.clone()).unwrap_or_default();
        if written == name {
            return Ok(name);
        }
        let message = format!("kubectl reads the key `{written}` as the number `{name}`");
        Err(Fault::new(message, place, &format!("write `\"{written}\"`")))
    }

    fn duplicate_key_fault(&self, name: &str, key: &MarkedYaml<'_>) -> Fault {
        Fault::new(format!("the key `{name}` is written twice"), self.place(key), "remove one of the two")
    }

    /// The layout of a value. A map with a single plain value is always on one line, because YAML does not allow
    /// multi-line texts in braces.
    fn layout(&self, node: &MarkedYaml<'_>) -> Result<Layout, Fault> {
        let lines = if node.span.start.line() == node.span.end.line() { Lines::One } else { Lines::Each };
        match &node.data {
            YamlData::Sequence(list) => {
                Ok(Layout::List(lines, list.iter().map(|item| self.layout(item)).collect::<Result<_, _>>()?))
            }
            YamlData::Mapping(map) => {
                let field = |(key, value): (&MarkedYaml<'_>, &MarkedYaml<'_>)| {
                    let name = key.data.as_str().unwrap_or_default().to_owned();
                    Ok((name, self.layout(value)?))
                };
                let fields: Vec<_> = map.iter().map(field).collect::<Result<_, _>>()?;
                let lines = if let [(_, Layout::Scalar(_))] = fields[..] { Lines::One } else { lines };
                Ok(Layout::Map(lines, fields))
            }
            _ => self.checked(node).map(Layout::Scalar),
        }
    }

    /// A whole number. A number that begins with a zero is refused: `0400` is 256 in YAML 1.1 and 400 in YAML 1.2.
    fn whole_number(&self, value: i64, node: &MarkedYaml<'_>) -> Result<Tree, Fault> {
        // If the written number has the length of its plain form, it has no leading zero.
        if node.span.len() == value.to_string().len() {
            return Ok(Tree::Whole(value));
        }
        let place = self.place(node);
        let written = self.text.get(place.clone()).unwrap_or_default();
        let digits = written.trim_start_matches(['+', '-']);
        if digits.len() < 2 || !digits.starts_with('0') || !digits.bytes().all(|digit| digit.is_ascii_digit()) {
            return Ok(Tree::Whole(value));
        }
        if self.dialect == Dialect::Rendered {
            return Ok(Tree::Whole(i64::from_str_radix(written, 8).unwrap_or(value)));
        }
        let (message, help) = if digits.contains(['8', '9']) {
            (
                "this is a number, which loses its first zero",
                "put a text in quotation marks, or write the number without the zero",
            )
        } else {
            let help = "begin an octal number, such as the mode of a file, with `0o`; put a text in quotation marks";
            ("a number that begins with 0 is octal in YAML 1.1 and decimal in YAML 1.2", help)
        };
        Err(Fault::new(message, place, help))
    }

    /// Refuses the unquoted key `<<`. It merges another map in YAML 1.1, and is an ordinary key in YAML 1.2.
    fn refuse_merge_key(&self, name: &str, key: &MarkedYaml<'_>) -> Result<(), Fault> {
        if name != "<<" {
            return Ok(());
        }
        let place = self.place(key);
        if self.text.get(place.clone()) != Some(name) {
            return Ok(());
        }
        let message = "`<<` merges a map in YAML 1.1 and is a field in YAML 1.2".to_owned();
        Err(Fault::new(message, place, "write the fields out"))
    }

    /// A text. A text without quotation marks is refused if it is true or false in YAML 1.1.
    fn text(&self, text: &str, node: &MarkedYaml<'_>) -> Result<Tree, Fault> {
        // Most strings are not ambiguous. This check comes first, because it is quick.
        if !AMBIGUOUS_WORDS.iter().any(|word| word.eq_ignore_ascii_case(text)) {
            return Ok(Tree::Text(text.to_owned()));
        }
        let place = self.place(node);
        if self.text.get(place.clone()) == Some(text) {
            if self.dialect == Dialect::Rendered {
                return Ok(Tree::Bool(AMBIGUOUS_WORDS[..4].iter().any(|word| word.eq_ignore_ascii_case(text))));
            }
            let message = "this word is true or false in YAML 1.1 and a text in YAML 1.2";
            let help = "put a text in quotation marks, or write `true` or `false`";
            return Err(Fault::new(message, place, help));
        }
        Ok(Tree::Text(text.to_owned()))
    }

    /// The place of the node's first line, in bytes.
    fn place(&self, node: &MarkedYaml<'_>) -> Range<usize> {
        let from = self.position(node.span.start);
        let to = self.position(node.span.end).max(from);
        from..self.text[from..to].find('\n').map_or(to, |length| from + length)
    }

    fn position(&self, marker: Marker) -> usize {
        self.offset(marker.line(), marker.col())
    }

    /// The position in bytes of a character. `line` is counted from 1. `column` is counted in characters from 0.
    fn offset(&self, line: usize, column: usize) -> usize {
        let end = self.text.len();
        let character = self.lines.get(line.saturating_sub(1)).map_or(end, |start| start + column);
        if self.strides.is_empty() {
            return character.min(end);
        }
        let start = self.strides.get(character / STRIDE).copied().unwrap_or(end);
        self.text[start..].char_indices().nth(character % STRIDE).map_or(end, |(at, _)| start + at)
    }
}
