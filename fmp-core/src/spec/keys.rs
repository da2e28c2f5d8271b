//! All keys of `cluster.toml`, which can be found here by their paths.
//!
//! The decoder looks up each key here. The tests in `fmp-core/tests/keys/` generate `docs/CLUSTER_TOML.md` and
//! `src/init/cluster.schema.json` from the same tables. [`tables`] returns all tables.

use std::collections::BTreeSet;

use super::file::SECTIONS;
pub use super::key::{Change, Form, Key, Presence, Table, Type, Word};
use crate::profile;

/// Keys and words that only a later version of FMP will support. The second text says what each is for.
pub const RESERVED: &[(&str, &str)] = &[
    ("rotate", "the rotation of authorities and keys"),
    ("environment.kind = \"incus\"", "machines that Incus creates"),
];

/// All tables of `cluster.toml`, in the order in which the reference page shows them.
pub fn tables() -> impl Iterator<Item = &'static Table> {
    SECTIONS.iter().copied().flatten()
}

/// The description of the table at `path`. `None` if there is no such table, or if only its inner tables have keys.
pub fn table(path: &str) -> Option<&'static Table> {
    tables().find(|table| table.path == path)
}

/// The path of the key `name` in the table at `path`.
pub fn join(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}

/// The names of all keys and inner tables of the table at `path`.
pub fn names(path: &str) -> BTreeSet<&'static str> {
    let keys = table(path).into_iter().flat_map(|table| table.keys).map(|key| key.name);
    let outer = join(path, "");
    let inner = tables().filter_map(|table| table.path.strip_prefix(&outer)?.split('.').next());
    keys.chain(inner.filter(|name| !name.is_empty())).collect()
}

/// Where the key `name` belongs, such as `under [network]`. `None` if no table has such a key, or several have it.
pub(super) fn home(name: &str) -> Option<String> {
    let has_key = |table: &&Table| !is_placeholder(name) && table.keys.iter().any(|key| key.name == name);
    let mut homes = tables().filter(has_key).map(|table| table.path);
    match (homes.next()?, homes.next()) {
        ("", None) => Some("above the first table of the file".to_owned()),
        (path, None) => Some(format!("under [{path}]")),
        (_, Some(_)) => None,
    }
}

/// Whether `name` is in capitals. Such a name stands for names that the author of the file chooses.
pub fn is_placeholder(name: &str) -> bool {
    name.bytes().all(|letter| letter.is_ascii_uppercase())
}

/// What the reserved key or word at `path` is for. `None` if `path` is not reserved.
pub(super) fn reserved(path: &str) -> Option<&'static str> {
    RESERVED.iter().find(|(reserved, _)| *reserved == path).map(|(_, purpose)| *purpose)
}

/// What happens in a running cluster when a setting changes. `path` is the path of a key, such as `network.domain`, or
/// of a value in a profile, such as `settings.directories.etcd`.
pub fn change(path: &str) -> Option<Change> {
    changes().find(|(known, _)| known == path).map(|(_, change)| change)
}

/// All settings with their paths and the effect of a change.
fn changes() -> impl Iterator<Item = (String, Change)> {
    let keys = tables().flat_map(|table| table.keys.iter().map(move |key| (join(table.path, key.name), key.change)));
    keys.chain(profile::values().map(|value| (value.path.to_owned(), value.change)))
}

/// All consents that the change of a setting can need.
pub(super) fn consents_to_changes() -> BTreeSet<&'static str> {
    let consents = |(_, change): (String, Change)| {
        let consent = |answer: &Change| match answer {
            Change::Consent { consent, .. } => Some(*consent),
            Change::Free(_) | Change::Rolling(_) | Change::Fixed { .. } | Change::Depends(_) => None,
        };
        change.answers().filter_map(consent).collect::<Vec<_>>()
    };
    changes().flat_map(consents).collect()
}
