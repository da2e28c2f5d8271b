//! Reads the data files that describe operating systems, together with the files from which they inherit.

use toml::{Table, Value};

use super::{Need, System};

/// The schema of the data files that this release of FMP reads.
const SCHEMA: i64 = 1;

/// The content of all data files, by name.
const FILES: [(&str, &str); 11] = [
    ("astra-1.7.5", include_str!("../../data/os/astra-1.7.5.toml")),
    ("astra-1.7.6", include_str!("../../data/os/astra-1.7.6.toml")),
    ("astra-1.8.1", include_str!("../../data/os/astra-1.8.1.toml")),
    ("debian-12", include_str!("../../data/os/debian-12.toml")),
    ("debian-13", include_str!("../../data/os/debian-13.toml")),
    ("rocky-8.6", include_str!("../../data/os/rocky-8.6.toml")),
    ("rocky-9", include_str!("../../data/os/rocky-9.toml")),
    ("rocky-10", include_str!("../../data/os/rocky-10.toml")),
    ("ubuntu-22.04", include_str!("../../data/os/ubuntu-22.04.toml")),
    ("ubuntu-24.04", include_str!("../../data/os/ubuntu-24.04.toml")),
    ("ubuntu-26.04", include_str!("../../data/os/ubuntu-26.04.toml")),
];

/// The error for a data file that can't be read.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
#[error("the data of `{word}` can't be read: {message}")]
pub struct SystemError {
    word: String,
    message: String,
}

/// Reads all data files.
///
/// # Panics
/// If a data file is wrong. A test reads each of them.
pub(super) fn shipped() -> Vec<System> {
    let read = |(word, text): &(&str, &str)| read(word, text).unwrap_or_else(|error| panic!("{error}"));
    FILES.iter().map(read).collect()
}

/// Reads the data file `word` with the content `text`, together with the file from which it inherits.
pub(super) fn read(word: &str, text: &str) -> Result<System, SystemError> {
    let error = |message: &str| SystemError {
        word: word.to_owned(),
        message: message.lines().map(str::trim).collect::<Vec<_>>().join(" "),
    };
    let mut table: Table = text.parse().map_err(|source: toml::de::Error| error(&source.to_string()))?;
    if table.remove("schema") != Some(Value::Integer(SCHEMA)) {
        return Err(error("it has no line `schema = 1`"));
    }
    if let Some(parent) = table.remove("inherits") {
        // The file `parent` must not inherit from a third file, so there can be no circle.
        let text = FILES.iter().find(|(other, _)| Some(*other) == parent.as_str() && *other != word);
        let (_, text) = text.ok_or_else(|| error(&format!("it inherits from {parent}, which does not exist")))?;
        let mut whole: Table = text.parse().map_err(|source: toml::de::Error| error(&source.to_string()))?;
        whole.remove("schema");
        for (key, value) in table {
            match (whole.get_mut(&key), value) {
                (Some(Value::Table(old)), Value::Table(new)) => old.extend(new),
                (_, value) => _ = whole.insert(key, value),
            }
        }
        table = whole;
    }
    let system: System = table.try_into().map_err(|source: toml::de::Error| error(&source.to_string()))?;
    let missing = Need::EVERY.iter().find(|need| !system.needs.contains_key(need));
    match missing {
        Some(need) => Err(error(&format!("it has no package for {need}"))),
        None if system.versions.is_empty() => Err(error("it has no version")),
        None => Ok(System { word: word.into(), ..system }),
    }
}
