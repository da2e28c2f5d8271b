//! Generates `docs/CLUSTER_TOML.md`, the reference page about `cluster.toml`.

use std::fmt::Write as _;

use fmp_core::{
    profile,
    spec::keys::{self, Change, Form, Key, Presence, RESERVED, Table, Type, Word, tables},
};

const HEAD: &str = r"# cluster.toml

`cluster.toml` describes one cluster. This page has every table and key of it. `fmp init` writes a file to begin with; `fixtures/ssh-7/cluster.toml` is a complete example for machines that are reached by SSH.

- Only `[cluster]`, `[environment]` and `[nodes.NAME]` are required.
- NAME and KEY stand for names that you choose.
- An unknown key is an error. FMP reports everything that is wrong with the file at once, each problem with its place and what to do about it.
- Addresses are IPv4 addresses.

## Editors

`fmp init` writes a JSON Schema beside the file, `cluster.schema.json`, and names it in the first line:

```toml
#:schema ./cluster.schema.json
```

With it, editors complete and explain keys, and mark mistakes while you type. This works in editors with [Taplo](https://github.com/tamasfe/taplo) (in VS Code, the extension Even Better TOML) or [Tombi](https://github.com/tombi-toml/tombi), and needs no network. Add the line to an older file by hand. After an upgrade of FMP, `fmp --file new.toml init` in the same folder renews the schema.

The schema checks each value by itself. `fmp plan` and `fmp check` also compare them with each other.

## Changes to a living cluster

The last column of each table below says what it means to change a key once the cluster runs. `fmp plan` shows the same before anything happens.

| answer | meaning |
|---|---|
| free | nothing restarts and nothing is interrupted |
| rolling | programs restart or are replaced one after the other |
| consent | the change interrupts users: the plan waits until you add the named text to `consent`, above the first table |
| fixed | a living cluster keeps the value: the plan waits until the file has the old one again |

A cluster that is brought up for the first time takes any value and asks for no consent.

## Tables

";

const PROFILES: &str = r"
## Profiles

`cluster.profile` names a profile: requirements on machines, and settings of the programs on them. A profile of your own is a TOML file that begins with `schema = 1` and can inherit from another one with `inherits`. Each of its values has its own answer for a living cluster:

| value | change in a living cluster |
|---|---|
";

/// The text of the whole page.
pub(crate) fn markdown() -> String {
    let mut page = HEAD.to_owned();
    page += "| table | for |\n|---|---|\n";
    let described_tables =
        || tables().enumerate().filter(|(at, table)| is_new(tables().take(*at), table)).map(|(_, table)| table);
    for table in described_tables() {
        let summary = table.about.split_inclusive(". ").next().unwrap_or_default().trim_end();
        _ = writeln!(page, "| {} | {summary} |", link(table));
    }
    for table in described_tables() {
        _ = write!(page, "\n## {}\n\n{}\n\n```toml\n{}```\n\n", title(table), table.about, table.example);
        let same = tables().take_while(|other| *other != table).find(|other| other.keys == table.keys);
        match same {
            Some(other) => _ = writeln!(page, "Its keys are those of {}.", link(other)),
            None => write_keys(&mut page, table.keys),
        }
    }
    page += PROFILES;
    profile::values()
        .for_each(|value| _ = writeln!(page, "| `{}` | {} |", value.path, change_description(&value.change)));
    page += "\n## Reserved names\n\nLater versions of FMP will know these. Until then they are errors.\n\n";
    page += "| name | meant for |\n|---|---|\n";
    RESERVED.iter().for_each(|(name, purpose)| _ = writeln!(page, "| `{name}` | {purpose} |"));
    page
}

/// Whether no earlier table has the same description. The tables of retired nodes repeat the tables of nodes.
fn is_new(mut earlier: impl Iterator<Item = &'static Table>, table: &Table) -> bool {
    earlier.all(|other| other.about != table.about)
}

fn title(table: &Table) -> String {
    if table.path.is_empty() { "Above the first table".to_owned() } else { format!("`[{}]`", table.path) }
}

/// A link to the heading of `table`. GitHub derives the link's target from the heading.
fn link(table: &Table) -> String {
    let title = title(table);
    let kept = title.to_lowercase().replace(' ', "-").replace(|c: char| !c.is_ascii_alphanumeric() && c != '-', "");
    format!("[{title}](#{kept})")
}

fn write_keys(page: &mut String, keys: &[Key]) {
    *page += "| key | value | default | meaning | change in a living cluster |\n|---|---|---|---|---|\n";
    for key in keys {
        let default = match key.presence {
            Presence::Required => "required".to_owned(),
            Presence::Default(value) => format!("`{value}`"),
            Presence::Optional(otherwise) => otherwise.to_owned(),
            other => panic!("nothing is written about {other:?}"),
        };
        let (meaning, change) = (meaning(keys[0].name, key), change_description(&key.change));
        let row = format!("| `{}` | {} | {default} | {meaning} | {change} |\n", key.name, value_description(key));
        assert_eq!(row.matches('|').count(), 6, "a cell of Markdown has no `|`: {row}");
        *page += &row;
    }
}

/// The effect of a change, as the text of a cell.
fn change_description(change: &Change) -> String {
    match change {
        Change::Free(what) => format!("free: {what}"),
        Change::Rolling(what) => format!("rolling: {what}"),
        Change::Consent { consent, notices, way } => format!("consent `{consent}`: it affects {notices}. To do: {way}"),
        Change::Fixed { why, way } => format!("fixed: {why}. Instead: {way}"),
        Change::Depends(cases) => {
            let cases = cases.iter().map(|(case, answer)| format!("{case}: {}", change_description(answer)));
            cases.collect::<Vec<_>>().join("<br>")
        }
        other => panic!("nothing is written about {other:?}"),
    }
}

fn value_description(key: &Key) -> String {
    let example = if key.example.contains('\\') { String::new() } else { format!(", such as `{}`", key.example) };
    match key.takes {
        Type::Any if !keys::is_placeholder(key.name) => format!("text or list of texts{example}"),
        Type::Choice(words) => words.iter().map(|word| format!("`\"{}\"`", word.word)).collect::<Vec<_>>().join(", "),
        takes => format!("{}{example}", name(&takes)),
    }
}

fn name(takes: &Type) -> String {
    match takes {
        Type::Text(Form { name, .. }) => (*name).to_owned(),
        Type::Number { least, most } => format!("number from {least} to {most}"),
        Type::Choice(_) => "word".to_owned(),
        Type::Switch => "`true` or `false`".to_owned(),
        Type::Texts => "table of texts".to_owned(),
        Type::Any => "value of its type".to_owned(),
        Type::Phrases(_) => "list of texts".to_owned(),
        Type::List { of, most: None, .. } => format!("list ({})", name(of)),
        Type::List { of, most: Some(most), .. } => format!("list ({}, at most {most})", name(of)),
        other => panic!("{other:?} has no name"),
    }
}

fn meaning(first: &str, key: &Key) -> String {
    let mut text = condition(first, key).map_or_else(String::new, |condition| format!("With {condition}. "));
    text += key.about;
    if let Type::Choice(words) | Type::Phrases(words) = key.takes {
        let described_words = words.iter().filter(|word| !word.about.is_empty());
        described_words.for_each(|Word { word, about, .. }| _ = write!(text, "<br>`{word}`: {about}."));
    }
    text
}

/// The values that the `first` key of a table must have so that `key` is used. `None` if `key` is always used.
pub(crate) fn condition(first: &str, key: &Key) -> Option<String> {
    let words: Vec<String> = key.only_for.iter().map(|word| format!("\"{word}\"`")).collect();
    (!words.is_empty()).then(|| format!("`{first} = {}", words.join(" or `")))
}
