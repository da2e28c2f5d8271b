//! Reads the tables of `cluster.toml` key by key. After a problem reading continues, so that all problems are reported.
//!
//! The decoder checks types, required keys and unknown keys by the descriptions in `keys`. The main type is
//! [`Section`].

use std::ops::Range;

use strum::{VariantArray, VariantNames};
use toml::{
    Spanned,
    de::{DeTable, DeValue},
};

use super::{
    keys::{self, Key, Presence, Table, Type},
    problem::{Code, Problem, Sink},
    suggest::{self, closest},
    values,
};

/// A TOML value with its place in the file.
pub(super) type Value<'t> = Spanned<DeValue<'t>>;

/// The result of reading a TOML value: the typed value, or the problem with it.
pub(super) type Read<T> = Result<T, Problem>;

/// A table of the file. When a `Section` is created, unknown keys of the table are reported.
pub(super) struct Section<'t> {
    pub(super) sink: &'t Sink,
    /// The table's path in the file, such as `nodes.main-1`. The path is empty for the file itself.
    path: String,
    /// The table's path in `keys`, such as `nodes.NAME`.
    pattern: String,
    place: Range<usize>,
    body: Body<'t>,
}

enum Body<'t> {
    Table(&'t DeTable<'t>),
    /// The file does not contain the table. Its keys have their default values or are missing.
    Absent,
    /// The file has a value of another type where the table should be. This problem was already reported, so the table's keys
    /// cause no further problems.
    Broken,
}

/// The value of a key, or the reason why the key has no value.
enum Found<'t> {
    Value(&'t Value<'t>),
    Absent,
    Broken,
}

impl<'t> Section<'t> {
    /// The whole file as a table.
    pub(super) fn root(sink: &'t Sink, table: &'t Spanned<DeTable<'t>>) -> Self {
        Self::open(sink, String::new(), String::new(), 0..0, Body::Table(table.get_ref()))
    }

    /// The table `name` inside this table. The file need not contain it.
    pub(super) fn section(&self, name: &str) -> Self {
        let (path, pattern) = (keys::join(&self.path, name), keys::join(&self.pattern, name));
        match self.find(name) {
            Found::Value(value) => Self::of(self.sink, path, pattern, value),
            Found::Absent => Self::open(self.sink, path, pattern, self.place.clone(), Body::Absent),
            Found::Broken => Self::open(self.sink, path, pattern, self.place.clone(), Body::Broken),
        }
    }

    /// All tables inside this table, for a table such as `nodes` in which the author of the file chooses the names.
    pub(super) fn sections(&self) -> impl Iterator<Item = (Spanned<&'t str>, Self)> {
        self.entries().map(|(name, value)| {
            let path = keys::join(&self.path, name.get_ref());
            let section = Self::of(self.sink, path, keys::join(&self.pattern, "NAME"), value);
            (name, section)
        })
    }

    /// All keys of the table with their places and values.
    pub(super) fn entries(&self) -> impl Iterator<Item = (Spanned<&'t str>, &'t Value<'t>)> + use<'t> {
        let table = match self.body {
            Body::Table(table) => Some(table),
            Body::Absent | Body::Broken => None,
        };
        table.into_iter().flatten().map(|(key, value)| (Spanned::new(key.span(), key.get_ref().as_ref()), value))
    }

    /// The table's place in the file, if the file contains the table.
    pub(super) fn place_in_file(&self) -> Option<Range<usize>> {
        match self.body {
            Body::Table(_) | Body::Broken => Some(self.place.clone()),
            Body::Absent => None,
        }
    }

    /// The table's place, unless the file lacks the table or has a value of another type there.
    pub(super) fn place_as_table(&self) -> Option<Range<usize>> {
        matches!(self.body, Body::Table(_)).then(|| self.place.clone())
    }

    /// Reads the value of the key `name` with `read`. If the key is not written, its default value is returned, with
    /// the table's place. Returns `None` if the value is wrong, if a required key is missing, or if an optional key is
    /// not written.
    pub(super) fn value<T>(&self, name: &str, read: impl Fn(&Value<'_>) -> Read<T>) -> Option<Spanned<T>> {
        let key = self.key(name);
        match (self.find(name), key.presence) {
            (Found::Value(value), _) => {
                self.sink.value_or_report(read(value)).map(|read| Spanned::new(value.span(), read))
            }
            (Found::Absent, Presence::Default(default)) => {
                let value = DeValue::parse(default).ok().and_then(|value| read(&value).ok());
                Some(Spanned::new(self.place.clone(), value.expect("a default is correct")))
            }
            (Found::Absent, Presence::Required) => {
                // If an optional table is absent, its required keys are not missing.
                if self.place_in_file().is_some() || self.table().is_some_and(|table| table.required) {
                    self.note_missing(key);
                }
                None
            }
            (Found::Absent, Presence::Optional(_)) | (Found::Broken, _) => None,
        }
    }

    /// Reads the number at the key `name`. It must be within the limits in the key's description.
    pub(super) fn number<T: TryFrom<i64>>(&self, name: &str) -> Option<Spanned<T>> {
        let Type::Number { least, most } = self.key(name).takes else { unreachable!("{name} takes no number") };
        self.value(name, |value| values::number(value, &(least..=most)))
    }

    /// Reads the word at the key `name`, and returns the variant of `T` with this name. Reports keys of the table that
    /// are not used with this word.
    pub(super) fn choice<T: Copy + VariantArray + VariantNames>(&self, name: &str) -> Option<Spanned<T>> {
        let Type::Choice(words) = self.key(name).takes else { unreachable!("{name} takes no word") };
        let later = |word: &str| keys::reserved(&format!("{} = \"{word}\"", keys::join(&self.pattern, name)));
        let chosen = self.value(name, |value| values::choice(value, words, later))?;
        let word = *chosen.get_ref();
        self.note_keys_of_other_words(name, word);
        let mut named = <T as VariantNames>::VARIANTS.iter().zip(<T as VariantArray>::VARIANTS);
        let variant = named.find(|(name, _)| **name == word).map(|(_, variant)| *variant);
        Some(Spanned::new(chosen.span(), variant.unwrap_or_else(|| unreachable!("no variant is called `{word}`"))))
    }

    /// Reports the key `name` as unused, if the file contains it. `because` is the reason.
    pub(super) fn note_unused(&self, name: &str, because: &str, help: &str) {
        if let Some((key, _)) = self.entries().find(|(key, _)| *key.get_ref() == name) {
            let message = format!("`{}` is not used: {because}", keys::join(&self.path, name));
            self.sink.note(Problem::new(Code::UnusedKey, message, key.span(), "not used").help(help));
        }
    }

    /// Opens `value` as a table. Reports a problem if `value` has another type.
    fn of(sink: &'t Sink, path: String, pattern: String, value: &'t Value<'t>) -> Self {
        let body = if let DeValue::Table(table) = value.get_ref() {
            Body::Table(table)
        } else {
            sink.note(wrong_type(value, "a table"));
            Body::Broken
        };
        Self::open(sink, path, pattern, value.span(), body)
    }

    fn open(sink: &'t Sink, path: String, pattern: String, place: Range<usize>, body: Body<'t>) -> Self {
        let section = Self { sink, path, pattern, place, body };
        section.note_unknown();
        section
    }

    fn note_unknown(&self) {
        let known = keys::names(&self.pattern);
        if known.iter().any(|name| keys::is_placeholder(name)) {
            return;
        }
        for (key, _) in self.entries().filter(|(key, _)| !known.contains(key.get_ref())) {
            let name = *key.get_ref();
            if let Some(purpose) = keys::reserved(&keys::join(&self.pattern, name)) {
                self.sink.note(reserved(&keys::join(&self.path, name), purpose, key.span()));
                continue;
            }
            let place = if self.path.is_empty() { "the file".to_owned() } else { format!("[{}]", self.path) };
            let message = format!("unknown key `{name}` in {place}");
            let label = suggest::label(closest(name, known.iter().copied()));
            let help = keys::home(name).map_or_else(
                || format!("known keys: {}", known.iter().copied().collect::<Vec<_>>().join(", ")),
                |home| format!("move it: `{name}` belongs {home}. In TOML, a key belongs to the table above it"),
            );
            self.sink.note(Problem::new(Code::UnknownKey, message, key.span(), &label).help(help));
        }
    }

    fn note_missing(&self, key: &Key) {
        let message = format!("`{}` is missing", keys::join(&self.path, key.name));
        let problem = Problem::new(Code::MissingKey, message, self.place.clone(), "it belongs here");
        self.sink
            .note(problem.help(format!("add, for example, `{} = {}` under [{}]", key.name, key.example, self.path)));
    }

    /// Reports keys that are used only with other words than `word`. Does nothing unless `chooser` is the table's first
    /// key, whose word decides which keys are used.
    fn note_keys_of_other_words(&self, chooser: &str, word: &str) {
        let keys = self.table().map_or(&[][..], |table| table.keys);
        let Some((_, other_keys)) = keys.split_first().filter(|(first, _)| first.name == chooser) else { return };
        for key in other_keys.iter().filter(|key| !key.only_for.is_empty() && !key.only_for.contains(&word)) {
            let words: Vec<String> = key.only_for.iter().map(|word| format!("`{chooser} = \"{word}\"`")).collect();
            let help = format!("write {}, or remove the key", words.join(" or "));
            self.note_unused(key.name, &format!("`{chooser}` is \"{word}\""), &help);
        }
    }

    fn table(&self) -> Option<&'static Table> {
        keys::table(&self.pattern)
    }

    fn key(&self, name: &str) -> &'static Key {
        let key = self.table().and_then(|table| table.keys.iter().find(|key| key.name == name));
        key.unwrap_or_else(|| unreachable!("`spec::keys` has no `{}`", keys::join(&self.pattern, name)))
    }

    fn find(&self, name: &str) -> Found<'t> {
        match self.body {
            Body::Table(table) => table.get(name).map_or(Found::Absent, Found::Value),
            Body::Absent => Found::Absent,
            Body::Broken => Found::Broken,
        }
    }
}

/// The problem that is reported for a key or word which only a later version of FMP will support.
pub(super) fn reserved(what: &str, purpose: &str, place: Range<usize>) -> Problem {
    Problem::new(Code::Reserved, format!("`{what}` is reserved for a later version"), place, "not available yet")
        .help(format!("remove it: FMP does not support {purpose} yet"))
}

/// The problem that is reported for a value which does not have the type `wanted`.
pub(super) fn wrong_type(value: &Value<'_>, wanted: &str) -> Problem {
    let found = match value.get_ref() {
        DeValue::String(_) => "a text",
        DeValue::Integer(_) => "a number",
        DeValue::Float(_) => "a number with a fraction",
        DeValue::Boolean(_) => "true or false",
        DeValue::Datetime(_) => "a date",
        DeValue::Array(_) => "a list",
        DeValue::Table(_) => "a table",
    };
    let is_number = matches!(value.get_ref(), DeValue::Integer(_) | DeValue::Float(_));
    let help = if is_number && wanted == "a text" {
        "put it in quotation marks".to_owned()
    } else {
        format!("write {wanted} instead")
    };
    Problem::new(Code::WrongType, format!("expected {wanted}, found {found}"), value.span(), found).help(help)
}

/// Declares each key of a table once: its description, its Rust type, and the method of [`Section`] that reads it.
///
/// The result is a struct with a field for each key. A field is `None` if the value is missing or has a mistake. `KEYS` has the
/// descriptions for the [`Table`], and `decode` reads all keys.
macro_rules! declare_keys {
    (
        $(#[$doc:meta])*
        struct $name:ident {
            $(#[read($method:ident $(, $reader:path)?)] $field:ident: $type:ty = $key:expr,)*
        }
    ) => {
        $(#[$doc])*
        pub(super) struct $name {
            $(pub(super) $field: Option<Spanned<$type>>,)*
        }

        impl $name {
            const KEYS: &[Key] = &[$($key),*];

            pub(super) fn decode(section: &Section<'_>) -> Self {
                Self { $($field: section.$method($key.name $(, $reader)?),)* }
            }
        }
    };
}
pub(super) use declare_keys;
