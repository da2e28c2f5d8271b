//! The record in the cluster of who applied which `cluster.toml`, and when.
//!
//! The object [`APPLIED`] has the text of the file that was applied last, and a short history. Each entry of the history has a
//! JSON merge patch that leads back to the file before. So a value in an old checkout of `cluster.toml` can be recognised as an
//! earlier one.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::{observed::Observed, paths::APPLIED, resource::Object, tree::Tree};

/// The key in the object's data with the text of `cluster.toml`.
pub const TEXT: &str = "cluster.toml";

/// The key in the object's data with the history.
const HISTORY: &str = "history.json";

/// The key in the object's data with the git commit from which the files were applied last.
const COMMIT: &str = "commit";

/// The key in the object's data with a commit that was applied after [`COMMIT`], and is not known to contain it.
const LATER_COMMIT: &str = "later-commit";

/// The largest number of entries in the history.
const MAX_ENTRIES: usize = 20;

/// The size in bytes of the largest record. Every plan reads the record, and the API refuses objects above 1 MiB.
const MAX_BYTES: usize = 128 << 10;

/// The largest number of characters of a value that messages show.
const MAX_SHOWN: usize = 60;

/// One successful `fmp apply`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Application {
    /// The time by the operator's computer, in the form of RFC 3339: `2026-01-31T12:00:00Z`.
    pub time: String,
    /// The name of the operator, as their computer says.
    pub user: String,
    /// The host name of the operator's computer.
    pub host: String,
    /// The digest of the specification, which plans show too.
    pub digest: String,
    /// A merge patch ([RFC 7386](https://www.rfc-editor.org/rfc/rfc7386)) that turns the values of this file into those of
    /// the file that was applied before. `None` if that file is not known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<Tree>,
}

/// The content of the record.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct AppliedFile {
    /// The text of the `cluster.toml` that was applied last, without secrets. `None` if the text is too large for the
    /// record.
    pub text: Option<String>,
    /// The history of applied files, the newest first.
    pub history: Vec<Application>,
}

/// A value that differs between two versions of `cluster.toml`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Difference {
    /// The keys that lead to the value, outermost first.
    #[serde(serialize_with = "as_dotted_key")]
    pub key: Vec<String>,
    /// The value in the older version. `None` if the key is missing there.
    pub from: Option<Tree>,
    /// The value in the newer version. `None` if the key is missing there.
    pub to: Option<Tree>,
}

/// A value that `cluster.toml` had before, and that would come back.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Return {
    /// The difference between the file that was applied last and the present one.
    pub difference: Difference,
    /// The time until which the cluster had the value.
    pub until: String,
}

/// Formats a time of the record for messages: `2026-01-31 12:00 UTC`.
pub fn time_in_words(time: &str) -> String {
    let parts = time.strip_suffix('Z').and_then(|time| time.split_once('T'));
    let words = |(date, clock): (&str, &str)| Some(format!("{date} {} UTC", clock.rsplit_once(':')?.0));
    parts.and_then(words).unwrap_or_else(|| time.to_owned())
}

/// The beginning of a value, as JSON.
pub fn shortened(value: &Tree) -> String {
    let text = value.line();
    match text.char_indices().nth(MAX_SHOWN) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text,
    }
}

/// The values in the text of a `cluster.toml`. `None` if the text is not TOML.
pub fn values(text: &str) -> Option<Tree> {
    toml::from_str(text).ok()
}

impl AppliedFile {
    /// Reads the record from an observation. `None` if there is none, or if it is damaged.
    pub fn read(observed: &Observed) -> Option<Self> {
        let object = observed.api.known()?.objects.get(APPLIED)?.known()?;
        let data = object.fields.as_ref()?.live.get("data")?;
        let history = serde_json::from_str(data.get(HISTORY)?.text()?).ok()?;
        Some(Self { text: data.get(TEXT).and_then(Tree::text).map(str::to_owned), history })
    }

    /// Returns the record after `text` was applied. `self` is the previous record, or an empty one. `text` must contain no
    /// secrets. This function fills in the field `before` of `application`.
    #[must_use]
    pub fn followed_by(self, text: &str, mut application: Application) -> Self {
        let patch = |earlier: &str| Some(merge_patch(&values(text)?, &values(earlier)?));
        application.before = self.text.as_deref().and_then(patch);
        let mut history: Vec<Application> = [application].into_iter().chain(self.history).take(MAX_ENTRIES).collect();
        let text = Self::text_to_record(text);
        let bytes = |application: &Application| application.before.as_ref().map_or(0, |before| before.line().len());
        let mut left = MAX_BYTES - text.as_ref().map_or(0, String::len);
        // An entry without its patch is kept: it still says who applied a file.
        for application in &mut history {
            if let Some(rest) = left.checked_sub(bytes(application)) {
                left = rest;
            } else {
                (application.before, left) = (None, 0);
            }
        }
        Self { text, history }
    }

    /// The text as the record has it: `None` if it is too large.
    pub fn text_to_record(text: &str) -> Option<String> {
        (text.len() <= MAX_BYTES / 2).then(|| text.to_owned())
    }

    /// The git commit from which the files were applied last, if they are in a repository.
    pub fn commit(observed: &Observed) -> Option<String> {
        Self::commits(observed).into_iter().next()
    }

    /// The commits that a checkout must have, in the order in which they were applied. A run from a shallow clone adds a second one.
    #[doc(hidden)]
    pub fn commits(observed: &Observed) -> Vec<String> {
        let read = |key: &str| {
            let object = observed.api.known()?.objects.get(APPLIED)?.known()?;
            object.fields.as_ref()?.live.get("data")?.get(key)?.text().map(str::to_owned)
        };
        [COMMIT, LATER_COMMIT].into_iter().map_while(read).collect()
    }

    /// The object with this record.
    pub fn object(&self) -> Object {
        self.object_with_commit(None)
    }

    /// The object with this record, and the git commit from which the files were applied.
    pub fn object_with_commit(&self, commit: Option<&str>) -> Object {
        self.object_with_commits(commit.map(str::to_owned).as_slice())
    }

    /// The object with this record and with its [commits](Self::commits).
    #[doc(hidden)]
    pub fn object_with_commits(&self, commits: &[String]) -> Object {
        let map = |entries: Vec<(&str, Tree)>| {
            Tree::Map(entries.into_iter().map(|(key, value)| (key.to_owned(), value)).collect())
        };
        let text = |text: &str| Tree::Text(text.to_owned());
        let name = APPLIED.rsplit('/').next().unwrap_or(APPLIED);
        let history = serde_json::to_string(&self.history).unwrap_or_default();
        let file = self.text.iter().map(|content| (TEXT, text(content)));
        let commits = [COMMIT, LATER_COMMIT].into_iter().zip(commits.iter().map(|commit| text(commit)));
        let manifest = map(vec![
            ("apiVersion", text("v1")),
            ("kind", text("ConfigMap")),
            ("metadata", map(vec![("name", text(name)), ("namespace", text("kube-system"))])),
            ("data", map(file.chain([(HISTORY, text(&history))]).chain(commits).collect())),
        ]);
        Object::new("ConfigMap", "kube-system", name, manifest.lines())
    }

    /// The values that each entry of the history changed, in the order of the history. `None` if the previous file is not known.
    pub fn changes(&self) -> Vec<Option<Vec<Difference>>> {
        let versions = self.versions();
        let pairs = versions.iter().zip(versions.iter().skip(1));
        let known = pairs.map(|(newer, older)| Some(differences(Some(older), Some(newer))));
        known.chain(std::iter::repeat(None)).take(self.history.len()).collect()
    }

    /// The values of `present` that differ from the file applied last and are equal to those of a file applied earlier.
    pub fn returns(&self, present: &Tree) -> Vec<Return> {
        let versions = self.versions();
        let Some((last, earlier)) = versions.split_first() else { return Vec::new() };
        let find = |difference: Difference| {
            let has_value =
                |version: &Tree| version.at(difference.key.iter().map(String::as_str)) == difference.to.as_ref();
            let at = earlier.iter().position(has_value)?;
            Some(Return { difference, until: self.history[at].time.clone() })
        };
        // The table of a node that retires moves from `nodes` to `retired`.
        let is_retirement = |difference: &Difference| match &difference.key[..] {
            [table, node] => table == "nodes" && present.at(["retired", node.as_str()]).is_some(),
            _ => false,
        };
        let differences = differences(Some(last), Some(present)).into_iter();
        differences
            .filter(|difference| difference.is_lasting() && !is_retirement(difference))
            .filter_map(find)
            .collect()
    }

    /// The values of the file applied last, followed by those of earlier files as far as they are known. Entry `n` of the history
    /// replaced version `n + 1` by version `n`.
    fn versions(&self) -> Vec<Tree> {
        let last = self.text.as_deref().and_then(values);
        let mut versions: Vec<Tree> = last.into_iter().collect();
        for application in &self.history {
            let (Some(newer), Some(patch)) = (versions.last(), &application.before) else { break };
            let older = patched(newer, patch);
            versions.push(older);
        }
        versions
    }
}

/// The merge patch that turns `from` into `to`. Both are maps.
fn merge_patch(from: &Tree, to: &Tree) -> Tree {
    let (Some(old), Some(new)) = (from.map(), to.map()) else { return to.clone() };
    let keys: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let part = |key: &String| match (old.get(key), new.get(key)) {
        (old, new) if old == new => None,
        (Some(old), Some(new)) => Some(merge_patch(old, new)),
        (None, Some(new)) => Some(new.clone()),
        (_, None) => Some(Tree::Null),
    };
    Tree::Map(keys.into_iter().filter_map(|key| Some((key.clone(), part(key)?))).collect())
}

/// `value` after the merge patch `patch`.
fn patched(value: &Tree, patch: &Tree) -> Tree {
    let Some(parts) = patch.map() else { return patch.clone() };
    let mut map: BTreeMap<String, Tree> = value.map().cloned().unwrap_or_default();
    for (key, part) in parts {
        match part {
            Tree::Null => _ = map.remove(key),
            part => {
                let new = patched(map.get(key).unwrap_or(&Tree::Null), part);
                map.insert(key.clone(), new);
            }
        }
    }
    Tree::Map(map)
}

/// All values that differ. A table that one version does not have at all is one difference.
fn differences(from: Option<&Tree>, to: Option<&Tree>) -> Vec<Difference> {
    if from == to {
        return Vec::new();
    }
    let (Some(old), Some(new)) = (from.and_then(Tree::map), to.and_then(Tree::map)) else {
        return vec![Difference { key: Vec::new(), from: from.cloned(), to: to.cloned() }];
    };
    let keys: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let below = |key: &String| {
        let inner = differences(old.get(key), new.get(key));
        let key = key.clone();
        inner.into_iter().map(move |difference| Difference {
            key: [key.clone()].into_iter().chain(difference.key).collect(),
            ..difference
        })
    };
    keys.into_iter().flat_map(below).collect()
}

impl Difference {
    /// Whether the key is a lasting setting. Operators write the other keys (`consent`, `retired`, `accept`) for one change and
    /// remove them afterwards, so their earlier values don't matter.
    fn is_lasting(&self) -> bool {
        let key: Vec<&str> = self.key.iter().map(String::as_str).collect();
        !matches!(key[..], ["consent" | "retired", ..] | ["keys", _, "accept"])
    }

    /// The key as `cluster.toml` writes it: `network.mtu`, `nodes.work-1.labels."example.org/zone"`.
    pub fn dotted_key(&self) -> String {
        let is_bare = |part: &String| {
            !part.is_empty() && part.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
        };
        let part = |part: &String| if is_bare(part) { part.clone() } else { Tree::Text(part.clone()).line() };
        self.key.iter().map(part).collect::<Vec<_>>().join(".")
    }
}

fn as_dotted_key<S: serde::Serializer>(key: &[String], serializer: S) -> Result<S::Ok, S::Error> {
    let difference = Difference { key: key.to_vec(), from: None, to: None };
    serializer.serialize_str(&difference.dotted_key())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn application(time: &str) -> Application {
        let digest = "sha256:0".to_owned();
        Application { time: time.to_owned(), user: "ana".to_owned(), host: "laptop".to_owned(), digest, before: None }
    }

    /// The record after these files were applied in this order. The time of each entry is its number.
    fn applied(files: &[&str]) -> AppliedFile {
        let mut record = AppliedFile::default();
        for (at, text) in files.iter().enumerate() {
            record = record.followed_by(text, application(&at.to_string()));
        }
        record
    }

    fn returns(record: &AppliedFile, present: &str) -> Vec<(String, String)> {
        let returns = record.returns(&values(present).unwrap());
        returns.into_iter().map(|found| (found.difference.dotted_key(), found.until)).collect()
    }

    fn found(key: &str, until: &str) -> (String, String) {
        (key.to_owned(), until.to_owned())
    }

    #[test]
    fn a_value_comes_back_only_if_a_file_had_it_before() {
        let record =
            applied(&["[network]\nmtu = 1400\n", "[network]\nmtu = 1450\n", "[network]\nmtu = 1450\n[proxy]\n"]);
        assert_eq!(returns(&record, "[network]\nmtu = 1400\n"), [found("network.mtu", "1"), found("proxy", "2")]);
        assert_eq!(returns(&record, "[network]\nmtu = 9000\n[proxy]\n"), []);
        assert_eq!(returns(&record, "[proxy]\n[network]\n# the same\nmtu = 1450\n"), []);
    }

    #[test]
    fn a_node_that_retires_brings_no_earlier_value_back() {
        let record = applied(&["[nodes.a]\n", "[nodes.a]\n[nodes.b]\n"]);
        assert_eq!(returns(&record, "[nodes.a]\n[retired.b]\n"), []);
        assert_eq!(returns(&record, "[nodes.a]\n"), [found("nodes.b", "1")]);
    }

    #[test]
    fn the_latest_time_at_which_a_value_was_replaced_is_found() {
        let record = applied(&["a = 1", "a = 2", "a = 1", "a = 3"]);
        assert_eq!(returns(&record, "a = 1"), [found("a", "3")]);
        assert_eq!(returns(&record, "a = 2"), [found("a", "2")]);
    }

    #[test]
    fn a_missing_node_is_one_difference() {
        let (one, two) = ("[nodes.a]\nrole = 'main'\n", "[nodes.'b.c']\nrole = 'work'\naddress = 'x'\n");
        let record = applied(&[one, &format!("{one}{two}")]);
        assert_eq!(returns(&record, one), [found("nodes.\"b.c\"", "1")]);
        let gone = applied(&[&format!("{one}{two}"), one]);
        assert_eq!(returns(&gone, &format!("{one}{two}")), [found("nodes.\"b.c\"", "1")]);
    }

    #[test]
    fn keys_that_were_written_for_one_change_are_removed_as_usual() {
        let record = applied(&["a = 1", "a = 1\nconsent = ['outage x']\n[retired.x]\nrole = 'work'"]);
        assert_eq!(returns(&record, "a = 1"), []);
        let keys = |lines: &str| format!("[keys.encryption]\n{lines}");
        let record = applied(&["", &keys("accept = [1, 2]"), &keys("use = 2\naccept = [1, 2]")]);
        assert_eq!(returns(&record, &keys("use = 2")), []);
        assert_eq!(returns(&record, &keys("accept = [1, 2]")), [found("keys.encryption.use", "2")]);
    }

    #[test]
    fn the_record_survives_its_way_through_the_api() {
        let record = applied(&["a = 1", "a = 'é \"quoted\"'\n"]);
        let object = record.object();
        assert_eq!(object.key, APPLIED);
        let data = object.tree().get("data").cloned().unwrap();
        assert_eq!(data.get(TEXT).and_then(Tree::text), record.text.as_deref());
        let history: Vec<Application> = serde_json::from_str(data.get(HISTORY).unwrap().text().unwrap()).unwrap();
        assert_eq!(history, record.history);
        let changes = record.changes();
        assert_eq!(changes[0].as_ref().unwrap()[0].dotted_key(), "a");
        assert_eq!(changes[1], None, "nothing was known before the first file");
    }

    #[test]
    fn times_are_shown_without_seconds() {
        assert_eq!(time_in_words("2026-01-31T12:00:07Z"), "2026-01-31 12:00 UTC");
        assert_eq!(time_in_words("edited by hand"), "edited by hand");
    }

    #[test]
    fn the_record_stays_small() {
        let file = |n: usize| (0..2_000).map(|key| format!("key-{key} = 'value {n}'\n")).collect::<Vec<_>>().concat();
        let files: Vec<String> = (0..30).map(file).collect();
        let record = applied(&files.iter().map(String::as_str).collect::<Vec<_>>());
        assert_eq!(record.history.len(), MAX_ENTRIES);
        assert!(record.history[0].before.is_some() && record.history.last().unwrap().before.is_none());
        assert!(record.object().manifest.text.len() < 2 * MAX_BYTES, "{}", record.object().manifest.text.len());
        let large = record.followed_by(&"# a comment\n".repeat(MAX_BYTES), application("later"));
        assert_eq!((large.text, large.history.len()), (None, MAX_ENTRIES));
    }
}
