//! Tests of the descriptions of keys, and of the files that are generated from these descriptions.
//!
//! `FMP_WRITE=1 cargo test -p fmp-core --test keys` generates the files again.
#![expect(clippy::disallowed_methods, reason = "tests read and write files of the repository")]
#![expect(clippy::unwrap_used, reason = "in a test, an unexpected error is a failure")]

mod page;
mod schema;
mod validator;

use std::{collections::BTreeSet, env, fs, path::PathBuf};

use fmp_core::{
    profile::{self, Profiles},
    spec::{
        Code, Problems, Spec,
        keys::{Change, Key, Presence, Table, Type, join, tables},
        parse, parse_machines,
    },
};
use toml::Value;

fn repository() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// A cluster to whose file every table of `cluster.toml` can be added.
const BASE: &str = "[cluster]\nname = 'fmp'\nkubernetes = '1.29.15'\n[environment]\nkind = 'local'\n\
                    [nodes.main-1]\nrole = 'main'\naddress = '192.0.2.11'\n\
                    [nodes.work-1]\nrole = 'work'\naddress = '192.0.2.31'\n\
                    [groups.gpu]\n";

fn toml(text: &str) -> toml::Table {
    text.parse().unwrap_or_else(|error| panic!("{error}\n{text}"))
}

fn value(text: &str) -> Value {
    toml(&format!("value = {text}"))["value"].clone()
}

/// The table at `path` in `file`. The part `NAME` of the path is replaced by a name. Missing tables are created.
fn table_at<'f>(file: &'f mut toml::Table, path: &str) -> &'f mut toml::Table {
    let name = if path.starts_with("nodes.") { "work-1" } else { "other" };
    path.split('.').filter(|part| !part.is_empty()).fold(file, |table, part| {
        let part = if part == "NAME" { name } else { part };
        let inner = table.entry(part).or_insert_with(|| toml::Table::new().into());
        inner.as_table_mut().expect("it is a table")
    })
}

/// A complete file in which `key` is used. The key has the value `written`, or is missing if that is `None`. All other
/// keys that this key needs are added.
fn file_with_key(table: &Table, key: &Key, written: Option<&str>) -> String {
    let mut file = toml(BASE);
    for outer in tables().filter(|outer| format!("{}.", table.path).starts_with(&format!("{}.", outer.path))) {
        add_required(table_at(&mut file, outer.path), outer, |key| key.only_for.is_empty());
    }
    if table.path == "components.volumes.shared" {
        table_at(&mut file, "components.volumes").insert("kind".to_owned(), "local-path".into());
    }
    let place = table_at(&mut file, table.path);
    let first = table.keys[0].name;
    place.extend(key.only_for.first().map(|word| (first.to_owned(), Value::from(*word))));
    // Tables whose keys are names of Kubernetes accept only known names, so the test needs a real name for KEY.
    let name = match (table.path, key.name) {
        ("kubelet" | "groups.NAME.kubelet", "KEY") => "podsPerCore",
        ("apiserver.admission.configuration", "KEY") => "PodNodeSelector",
        ("apiserver.flags", "KEY") => "event-ttl",
        ("groups.NAME.runtimes", "KEY") => "nvidia",
        (_, name) => name,
    };
    place.extend(written.map(|written| (name.to_owned(), value(written))));
    let word = place.get(first).and_then(Value::as_str).unwrap_or_default().to_owned();
    add_required(place, table, |key| key.only_for.contains(&word.as_str()));
    toml::to_string(&file).expect("a table is TOML")
}

fn add_required(place: &mut toml::Table, table: &Table, is_affected: impl Fn(&Key) -> bool) {
    for key in table.keys.iter().filter(|key| key.presence == Presence::Required && is_affected(key)) {
        place.entry(key.name).or_insert_with(|| value(key.example));
    }
}

fn read(text: &str) -> Result<Spec, Problems> {
    parse_machines("cluster.toml", text, &Profiles::shipped())
}

fn codes(text: &str) -> Vec<Code> {
    read(text).err().iter().flat_map(Problems::iter).map(fmp_core::spec::Problem::code).collect()
}

fn keys() -> impl Iterator<Item = (&'static Table, &'static Key)> {
    tables().flat_map(|table| table.keys.iter().map(move |key| (table, key)))
}

/// The codes of problems that concern a single value and don't depend on the rest of the file.
const SINGLE_VALUE_CODES: [Code; 17] = [
    Code::UnknownKey,
    Code::Reserved,
    Code::MissingKey,
    Code::WrongType,
    Code::BadChoice,
    Code::BadText,
    Code::BadName,
    Code::BadNumber,
    Code::BadVersion,
    Code::BadAddress,
    Code::BadRange,
    Code::Ipv6,
    Code::BadLabel,
    Code::BadDisk,
    Code::BadMount,
    Code::InlineSecret,
    Code::BadConsent,
];

#[test]
fn the_decoder_takes_every_example_and_word() {
    for (table, key) in keys() {
        let words = match key.takes {
            Type::Choice(words) => words.iter().map(|word| format!("{:?}", word.word)).collect(),
            _ => Vec::new(),
        };
        for written in words.iter().map(String::as_str).chain([key.example]) {
            let text = file_with_key(table, key, Some(written));
            let wrong: Vec<Code> = codes(&text).into_iter().filter(|code| SINGLE_VALUE_CODES.contains(code)).collect();
            assert!(wrong.is_empty(), "{}.{} = {written}: {wrong:?}\n{text}", table.path, key.name);
        }
    }
}

/// The decoder would accept any value for a key that it never reads. So a value of a wrong type has to cause a problem.
#[test]
fn the_decoder_reads_every_key() {
    for (table, key) in keys() {
        let text = file_with_key(table, key, Some("1.5"));
        assert!(
            codes(&text).contains(&Code::WrongType),
            "the decoder does not read {}.{}\n{text}",
            table.path,
            key.name
        );
    }
}

#[test]
fn a_default_that_is_written_changes_nothing() {
    let digest = |text: String| read(&text).unwrap_or_else(|problems| panic!("{problems:?}\n{text}")).digest;
    for (table, key) in keys() {
        let Presence::Default(default) = key.presence else { continue };
        let (implicit, explicit) = (file_with_key(table, key, None), file_with_key(table, key, Some(default)));
        assert_eq!(digest(implicit), digest(explicit), "{}.{} = {default}", table.path, key.name);
    }
}

#[test]
fn keys_for_certain_words_follow_a_choice_with_these_words() {
    for (table, key) in keys().filter(|(_, key)| !key.only_for.is_empty()) {
        let Type::Choice(words) = table.keys[0].takes else { panic!("{} begins with no choice", table.path) };
        for word in key.only_for {
            assert!(words.iter().any(|known| known.word == *word), "{}.{}: {word}", table.path, key.name);
        }
    }
}

/// All settings by their paths, each with the effect of a change.
fn changes() -> Vec<(String, Change)> {
    let keys = keys().map(|(table, key)| (join(table.path, key.name), key.change));
    keys.chain(profile::values().map(|value| (value.path.to_owned(), value.change))).collect()
}

#[test]
fn every_consent_that_a_change_names_can_be_given() {
    for (path, change) in changes() {
        for answer in change.answers() {
            let Change::Consent { consent, .. } = answer else { continue };
            let consent = consent.replace("KIND/NAMESPACE/NAME", "Namespace//shop");
            let text = format!("consent = ['{consent}']\n{BASE}");
            assert!(read(&text).is_ok(), "{path}: {consent}: {:?}", codes(&text));
        }
    }
    assert_eq!(codes(&format!("consent = ['change network.pods']\n{BASE}")), [Code::BadConsent]);
}

#[test]
fn every_value_of_a_profile_describes_its_change() {
    let known: Vec<&str> = profile::values().map(|value| value.path).collect();
    // The requirements for the machine that stores images are written only if they differ from the default. So this
    // profile changes them.
    let profile_text =
        "schema = 1\ninherits = 'local'\n[machines.virtual.images]\ncount = 0\ncpus = 2\nmemory-gb = 1\ndisk-gb = 9\n";
    let profile = Profiles::shipped().with("own.toml", profile_text).load("own.toml").unwrap();
    let text = toml::to_string(&profile).unwrap();
    let mut found = BTreeSet::new();
    paths(&toml(&text), "", &known, &mut found);
    found.remove("name");
    // The key `platform` does not count for the profile's digest, so the text above does not contain it.
    found.insert("platform".to_owned());
    assert_eq!(found, known.iter().map(|path| (*path).to_owned()).collect());
}

/// Adds all paths in a profile's file to `found`. Tables whose path is in `known` count as a single value.
fn paths(table: &toml::Table, outer: &str, known: &[&str], found: &mut BTreeSet<String>) {
    for (name, value) in table {
        let name = if outer == "machines" { "KIND" } else { name };
        let path = join(outer, name);
        match value {
            Value::Table(inner) if !known.contains(&&*path) => paths(inner, &path, known, found),
            _ => _ = found.insert(path),
        }
    }
}

#[test]
fn the_example_of_every_table_is_right() {
    let base = fs::read_to_string(repository().join("fixtures/ssh-7/cluster.toml")).unwrap();
    for table in tables() {
        let mut file = toml(&base);
        let mut outer = table.path.split('.');
        let last = outer.next_back().unwrap();
        let outer = outer.try_fold(&mut file, |table, part| table.get_mut(part)?.as_table_mut());
        outer.map(|outer| outer.remove(last));
        merge(&mut file, toml(table.example));
        let text = toml::to_string(&file).unwrap();
        let read = read(&text).map_err(|problems| problems.iter().map(ToString::to_string).collect::<Vec<_>>());
        assert!(read.is_ok() && !table.example.is_empty(), "[{}]: {read:?}\n{text}", table.path);
    }
}

fn merge(into: &mut toml::Table, from: toml::Table) {
    for (key, value) in from {
        match (into.get_mut(&key), value) {
            (Some(Value::Table(into)), Value::Table(from)) => merge(into, from),
            (_, value) => _ = into.insert(key, value),
        }
    }
}

#[test]
fn the_page_and_the_schema_are_current() {
    let files = [("docs/CLUSTER_TOML.md", page::markdown()), ("src/init/cluster.schema.json", schema::tree().lines())];
    for (path, wanted) in files {
        let place = repository().join(path);
        if env::var("FMP_WRITE").is_ok() {
            fs::write(&place, &wanted).unwrap();
        }
        let current = fs::read_to_string(&place).unwrap_or_default() == wanted;
        assert!(current, "{path} is not current: `FMP_WRITE=1 cargo test -p fmp-core --test keys` writes it anew");
    }
}

/// The codes of problems that a schema can find. It finds only some of the problems with the form of texts.
const SCHEMA_CODES: [Code; 5] = [Code::UnknownKey, Code::Reserved, Code::MissingKey, Code::WrongType, Code::BadChoice];

#[test]
fn the_schema_refuses_only_files_with_wrong_values() {
    let schema = schema::tree();
    let (mut taken, mut refused) = (0, 0);
    for (name, text) in files() {
        let Ok(file) = toml::from_str(&text) else { continue };
        let found = validator::problems(&schema, &file);
        let codes: Vec<Code> = match parse(&name, &text, &Profiles::shipped()) {
            Ok(_) => Vec::new(),
            Err(problems) => problems.iter().map(fmp_core::spec::Problem::code).collect(),
        };
        if codes.iter().any(|code| SCHEMA_CODES.contains(code)) {
            assert!(!found.is_empty(), "{name} passes, with {codes:?}");
            refused += 1;
        } else if !codes.iter().any(|code| SINGLE_VALUE_CODES.contains(code)) {
            assert_eq!(found, Vec::<String>::new(), "{name}");
            taken += 1;
        }
    }
    assert!(taken > 40 && refused > 8, "{taken} taken, {refused} refused");
}

/// The names and texts of all `cluster.toml` files below `fixtures/`.
fn files() -> Vec<(String, String)> {
    let mut folders = vec![repository().join("fixtures")];
    let mut files = Vec::new();
    while let Some(folder) = folders.pop() {
        for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
            if path.is_dir() {
                folders.push(path);
            } else if path.extension().is_some_and(|kind| kind == "toml") {
                files.push((path.display().to_string(), fs::read_to_string(&path).unwrap()));
            }
        }
    }
    files.retain(|(_, text)| text.contains("\n[cluster]\n"));
    files
}
