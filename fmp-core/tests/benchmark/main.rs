//! Compares the items of the CIS Kubernetes Benchmark in `items.toml` with the files that FMP writes, and generates the
//! page about them.
//!
//! `FMP_WRITE=1 cargo test -p fmp-core --test benchmark` writes the page again.
#![expect(clippy::disallowed_methods, reason = "tests read and write files of the repository")]
#![expect(clippy::unwrap_used, reason = "in a test, an unexpected error is a failure")]

use std::{env, fmt::Write as _, fs, path::PathBuf};

use fmp_core::{
    bundle::Lock,
    profile::Profiles,
    resource::{File, Resource},
    role::questions_graph,
    spec::parse,
};
use serde::Deserialize;

/// A cluster with `settings = 2`.
const CLUSTER: &str = "
[cluster]
name = 'fmp'
kubernetes = '1.29.15'
profile = 'fmp-23.12'
settings = 2
[environment]
kind = 'ssh'
[network]
mode = 'flannel'
enforce-policies = true
[components.metrics]
kind = 'metrics-server'
[components.volumes]
kind = 'local-path'
[nodes]
main-1 = { role = 'main', address = '192.0.2.11' }
main-2 = { role = 'main', address = '192.0.2.12' }
main-3 = { role = 'main', address = '192.0.2.13' }
work-1 = { role = 'work', address = '192.0.2.31' }
work-2 = { role = 'work', address = '192.0.2.32' }
work-3 = { role = 'work', address = '192.0.2.33' }
work-4 = { role = 'work', address = '192.0.2.34' }
";

const INTRODUCTION: &str = "\
# CIS Kubernetes Benchmark

What a cluster does from `settings = 2` on about each item of the CIS Kubernetes Benchmark 1.9. The numbers are those of \
[kube-bench](https://github.com/aquasecurity/kube-bench). `fmp init` writes `settings = 3`; [Security](SECURITY.md#settings) \
says how an older cluster gets it.

FMP runs the control plane in systemd units instead of static pods. So the *definition* of a component is its unit in \
`/etc/systemd/system`, and kube-bench has to be told these paths.

*Passed* items name the setting or the reason. *Excused* items name the reason. A test compares this page with the files that \
FMP writes.
";

#[derive(Deserialize)]
struct Items {
    group: Vec<Group>,
}

#[derive(Deserialize)]
struct Group {
    name: String,
    items: Vec<Item>,
}

/// One item. `items.toml` says what the fields mean.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Item {
    id: String,
    asks: String,
    file: Option<String>,
    #[serde(default)]
    mode: bool,
    #[serde(default)]
    has: Vec<String>,
    #[serde(default)]
    lacks: Vec<String>,
    how: Option<String>,
    excuse: Option<String>,
}

fn repository() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn items() -> Items {
    toml::from_str(include_str!("items.toml")).unwrap_or_else(|error| panic!("{error}"))
}

/// All files that FMP writes to the hosts. The file `roles` contains the roles that FMP creates, and their bindings.
fn files() -> Vec<File> {
    let spec = parse("cluster.toml", CLUSTER, &Profiles::shipped()).unwrap_or_else(|problems| panic!("{problems:?}"));
    let lock = Lock::parse(&fs::read_to_string(repository().join("fixtures/bundle-policies.lock")).unwrap()).unwrap();
    let (mut files, mut roles) = (Vec::new(), String::new());
    for (_, _, resource) in questions_graph(&spec, &lock).unwrap().iter() {
        match resource {
            Resource::File(file) => files.push(file.clone()),
            Resource::Object(object) if object.kind().contains("Role") => roles += &object.manifest.text,
            _ => {}
        }
    }
    files.push(File { path: "roles".into(), mode: 0o600, content: roles.into() });
    files
}

/// Whether `text` contains `word`, and no longer word that begins with it.
fn contains(text: &str, word: &str) -> bool {
    let is_prefix = word.ends_with(['=', ':']);
    let ends = |rest: &str| !rest.starts_with(|next: char| next.is_ascii_alphanumeric());
    text.match_indices(word).any(|(at, _)| is_prefix || ends(&text[at + word.len()..]))
}

impl Item {
    fn is_met_by(&self, file: &File) -> bool {
        let text = &*file.content.text;
        (!self.mode || file.mode & !0o600 == 0)
            && self.has.iter().all(|word| contains(text, word))
            && !self.lacks.iter().any(|word| text.contains(&**word))
    }

    /// The line of this item in the page.
    fn line(&self) -> String {
        let settings = || {
            let words: Vec<String> =
                self.has.iter().map(|word| format!("`{}`", word.trim_end_matches(['=', ':']))).collect();
            match (self.mode, words.is_empty()) {
                (true, _) => "mode 600".to_owned(),
                (false, true) => "not set".to_owned(),
                (false, false) => words.join(", "),
            }
        };
        let (result, why) = match &self.excuse {
            Some(excuse) => ("excused", excuse.clone()),
            None => ("passed", self.how.clone().unwrap_or_else(settings)),
        };
        format!("| {} | {} | {result} | {why} |", self.id, self.asks)
    }
}

#[test]
fn each_item_is_met_or_excused() {
    let files = files();
    for item in items().group.iter().flat_map(|group| &group.items) {
        let Some(end) = &item.file else {
            assert!(item.how.is_some() != item.excuse.is_some(), "{} needs a reason", item.id);
            continue;
        };
        let found: Vec<&File> = files.iter().filter(|file| file.path.ends_with(&**end)).collect();
        assert!(!found.is_empty(), "{}: FMP writes no {end}", item.id);
        for file in found {
            let is_met = item.is_met_by(file);
            assert_eq!(is_met, item.excuse.is_none(), "{} in {}:\n{}", item.id, file.path, file.content.text);
        }
    }
}

#[test]
fn the_page_is_current() {
    let mut page = INTRODUCTION.to_owned();
    for Group { name, items } in items().group {
        write!(page, "\n## {name}\n\n| item | asks for | result | because |\n|---|---|---|---|\n").unwrap();
        items.iter().for_each(|item| writeln!(page, "{}", item.line()).unwrap());
    }
    let place = repository().join("docs/CIS_BENCHMARK.md");
    if env::var("FMP_WRITE").is_ok() {
        fs::write(&place, &page).unwrap();
    }
    let is_current = fs::read_to_string(&place).unwrap_or_default() == page;
    assert!(is_current, "`FMP_WRITE=1 cargo test -p fmp-core --test benchmark` writes docs/CIS_BENCHMARK.md anew");
}
