//! The labels of Nodes, as nodes and groups write them.

use std::collections::BTreeMap;

use toml::{Spanned, de::DeValue};

use super::{
    decode::{Section, Value, wrong_type},
    problem::{Code, Problem},
    values,
};

pub(super) fn decode(section: &Section<'_>) -> BTreeMap<String, String> {
    let read = |(key, value): (Spanned<&str>, &Value<'_>)| {
        let key = section.sink.value_or_report(label_key(&key));
        let value = section.sink.value_or_report(label_value(value));
        key.zip(value)
    };
    section.entries().filter_map(read).collect()
}

/// Reads a label's key: a name, which may have a DNS name and `/` before it
/// ([syntax](https://kubernetes.io/docs/concepts/overview/working-with-objects/labels/#syntax-and-character-set)).
fn label_key(key: &Spanned<&str>) -> Result<String, Problem> {
    let text = *key.get_ref();
    let bad = |message: String| Problem::new(Code::BadLabel, message, key.span(), "not a label's key");
    if text.starts_with("node-role.kubernetes.io/") {
        return Err(
            bad(format!("FMP sets the label `{text}` itself")).help("remove it: it follows from the node's `role`")
        );
    }
    if is_label_key(text) {
        return Ok(text.to_owned());
    }
    let help = "write at most 63 of A-Z, a-z, 0-9, `-`, `_` and `.`, with a letter or digit at both ends; \
                a DNS name and `/` may come first";
    Err(bad(format!("`{text}` is not a label's key")).help(help))
}

fn label_value(value: &Value<'_>) -> Result<String, Problem> {
    let DeValue::String(text) = value.get_ref() else { return Err(wrong_type(value, "a text")) };
    if is_label_word(text) {
        return Ok(text.clone().into_owned());
    }
    let help = "write at most 63 of A-Z, a-z, 0-9, `-`, `_` and `.`, with a letter or digit at both ends, or nothing";
    let message = format!("`{}` is not a label's value", text.escape_default());
    Err(Problem::new(Code::BadLabel, message, value.span(), "not a label's value").help(help))
}

/// Whether `text` can be the key of a label or of a taint.
pub(super) fn is_label_key(text: &str) -> bool {
    let (prefix, name) = text.split_once('/').map_or((None, text), |(prefix, name)| (Some(prefix), name));
    prefix.is_none_or(values::is_domain) && !name.is_empty() && is_label_word(name)
}

pub(super) fn is_label_word(text: &str) -> bool {
    let edge = |c: Option<u8>| c.is_none_or(|c| c.is_ascii_alphanumeric());
    let bytes = text.as_bytes();
    let inner = bytes.iter().all(|c| c.is_ascii_alphanumeric() || b"-_.".contains(c));
    inner && bytes.len() <= 63 && edge(bytes.first().copied()) && edge(bytes.last().copied())
}
