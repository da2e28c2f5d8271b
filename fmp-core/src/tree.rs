//! JSON values that always give the same text: the keys of each map are sorted.
//!
//! Clusters store digests of texts that this module writes, so an equal value must always give equal bytes.
//! `serde_json::Value` does not guarantee that: any dependency can switch on a feature that changes the order of its
//! keys. `serde_json` also writes whole fractions such as `1.0` and some control characters differently.

use std::{
    collections::BTreeMap,
    fmt::{self, Write as _},
};

use serde::{
    Deserialize, Deserializer, Serialize,
    de::{
        MapAccess, SeqAccess, Visitor,
        value::{MapAccessDeserializer, SeqAccessDeserializer},
    },
};

/// A JSON value.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Tree {
    /// The value `null`.
    Null,
    /// True or false.
    Bool(bool),
    /// A whole number from -2^63 to 2^63 - 1.
    Whole(i64),
    /// A number with a fraction, or a whole number that does not fit into [`Tree::Whole`]. JSON has no NaN.
    Fraction(f64),
    /// A text in quotation marks.
    Text(String),
    /// A list of values.
    List(Vec<Tree>),
    /// A JSON object: values by their keys.
    Map(BTreeMap<String, Tree>),
}

// `Eq` is correct although a value can be a floating-point number: JSON has no NaN, so every value equals itself.
impl Eq for Tree {}

impl Tree {
    /// The value of `key`, if this value is a map that has the key.
    pub fn get(&self, key: &str) -> Option<&Self> {
        self.map()?.get(key)
    }

    /// The value that is found by following `keys` through nested maps, if every map has its key.
    pub fn at<'k>(&self, keys: impl IntoIterator<Item = &'k str>) -> Option<&Self> {
        keys.into_iter().try_fold(self, |tree, key| tree.get(key))
    }

    /// The map, if this value is one.
    pub const fn map(&self) -> Option<&BTreeMap<String, Self>> {
        match self {
            Self::Map(map) => Some(map),
            Self::Null | Self::Bool(_) | Self::Whole(_) | Self::Fraction(_) | Self::Text(_) | Self::List(_) => None,
        }
    }

    /// The list, if this value is one.
    pub fn list(&self) -> Option<&[Self]> {
        match self {
            Self::List(list) => Some(list),
            Self::Null | Self::Bool(_) | Self::Whole(_) | Self::Fraction(_) | Self::Text(_) | Self::Map(_) => None,
        }
    }

    /// The text, if this value is one.
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            Self::Null | Self::Bool(_) | Self::Whole(_) | Self::Fraction(_) | Self::List(_) | Self::Map(_) => None,
        }
    }

    /// Whether this value is null, false, zero or an empty text or list, or a map with only such values. The Kubernetes
    /// API leaves such values out of its answers.
    pub fn is_void(&self) -> bool {
        match self {
            Self::Null | Self::Bool(false) | Self::Whole(0) => true,
            Self::Bool(true) | Self::Whole(_) => false,
            Self::Fraction(number) => *number == 0.0,
            Self::Text(text) => text.is_empty(),
            Self::List(list) => list.is_empty(),
            Self::Map(map) => map.values().all(Self::is_void),
        }
    }

    /// The value as JSON on one line.
    pub fn line(&self) -> String {
        let mut out = String::new();
        self.write(&mut out, None);
        out
    }

    /// The value as JSON with one key on each line, and a line break at the end.
    pub fn lines(&self) -> String {
        let mut out = String::new();
        self.write(&mut out, Some(0));
        out.push('\n');
        out
    }

    fn write(&self, out: &mut String, depth: Option<usize>) {
        match self {
            Self::Null => out.push_str("null"),
            Self::Bool(value) => _ = write!(out, "{value}"),
            Self::Whole(value) => _ = write!(out, "{value}"),
            Self::Fraction(value) => _ = write!(out, "{value}"),
            Self::Text(text) => quote(out, text),
            Self::List(list) => braced(out, depth, "[", "]", list.iter(), |out, depth, item| item.write(out, depth)),
            Self::Map(map) => braced(out, depth, "{", "}", map.iter(), |out, depth, (key, value)| {
                quote(out, key);
                out.push_str(if depth.is_some() { ": " } else { ":" });
                value.write(out, depth);
            }),
        }
    }
}

// A derived implementation would copy each value once for every level above it.
impl<'de> Deserialize<'de> for Tree {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TreeVisitor)
    }
}

struct TreeVisitor;

impl<'de> Visitor<'de> for TreeVisitor {
    type Value = Tree;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Tree, E> {
        Ok(Tree::Null)
    }

    fn visit_none<E>(self) -> Result<Tree, E> {
        Ok(Tree::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Tree, E> {
        Ok(Tree::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Tree, E> {
        Ok(Tree::Whole(value))
    }

    #[expect(clippy::cast_precision_loss, reason = "the API reads such numbers in the same way")]
    fn visit_u64<E>(self, value: u64) -> Result<Tree, E> {
        Ok(i64::try_from(value).map_or(Tree::Fraction(value as f64), Tree::Whole))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Tree, E> {
        Ok(Tree::Fraction(value))
    }

    fn visit_str<E>(self, value: &str) -> Result<Tree, E> {
        Ok(Tree::Text(value.to_owned()))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Tree, A::Error> {
        Vec::deserialize(SeqAccessDeserializer::new(items)).map(Tree::List)
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<Tree, A::Error> {
        BTreeMap::deserialize(MapAccessDeserializer::new(fields)).map(Tree::Map)
    }
}

/// Writes the elements of a list or map between `open` and `close`. With a `depth` of indentation each element is on
/// its own line, otherwise all are on one line.
fn braced<T>(
    out: &mut String,
    depth: Option<usize>,
    open: &str,
    close: &str,
    parts: impl ExactSizeIterator<Item = T>,
    each: impl Fn(&mut String, Option<usize>, T),
) {
    let (inner, count) = (depth.map(|depth| depth + 1), parts.len());
    let line = |out: &mut String, depth: Option<usize>| {
        if let Some(depth) = depth.filter(|_| count > 0) {
            out.push('\n');
            out.extend(std::iter::repeat_n("  ", depth));
        }
    };
    out.push_str(open);
    for (at, part) in parts.enumerate() {
        if at > 0 {
            out.push(',');
        }
        line(out, inner);
        each(out, inner, part);
    }
    line(out, depth);
    out.push_str(close);
}

/// Writes `text` as a JSON string ([RFC 8259](https://www.rfc-editor.org/rfc/rfc8259#section-7)).
fn quote(out: &mut String, text: &str) {
    out.push('"');
    for c in text.chars() {
        match c {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\n' => out.push_str("\\n"),
            '\r' => out.push_str("\\r"),
            '\t' => out.push_str("\\t"),
            c if c < ' ' => _ = write!(out, "\\u{:04x}", u32::from(c)),
            c => out.push(c),
        }
    }
    out.push('"');
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tree(json: &str) -> Tree {
        serde_json::from_str(json).unwrap()
    }

    #[test]
    fn json_is_written_with_sorted_keys() {
        let text = "{\"b\":[1,-2,0.5,\"a\\\"\\n\\u0001\"],\"a\":{\"x\":null,\"y\":true},\"c\":{},\"d\":[]}";
        let sorted = "{\"a\":{\"x\":null,\"y\":true},\"b\":[1,-2,0.5,\"a\\\"\\n\\u0001\"],\"c\":{},\"d\":[]}";
        assert_eq!(tree(text).line(), sorted);
        assert_eq!(tree(&tree(text).lines()), tree(text));
        assert_eq!(serde_json::to_string(&tree(text)).unwrap(), sorted);
        let lines = "{\n  \"a\": {\n    \"x\": [\n      1\n    ]\n  },\n  \"b\": {}\n}\n";
        assert_eq!(tree("{\"b\":{},\"a\":{\"x\":[1]}}").lines(), lines);
    }

    #[test]
    fn zero_values_and_empty_values_are_void() {
        for void in ["null", "false", "0", "\"\"", "[]", "{}", "{\"a\":{\"b\":null}}"] {
            assert!(tree(void).is_void(), "{void}");
        }
        for not_void in ["true", "1", "\"a\"", "[null]", "{\"a\":1}"] {
            assert!(!tree(not_void).is_void(), "{not_void}");
        }
    }
}
