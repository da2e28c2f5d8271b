//! Checks `docs/DOCTOR.md`: the page must have a row for every problem, with the words that the doctor prints. Each kind of
//! problem must have a test. Also checks the alerts in `examples/monitoring/`.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

use std::{collections::BTreeSet, fs, path::Path};

use fmp::planner::doctor::Kind;

const PAGE: &str = include_str!("../docs/DOCTOR.md");
const DOCTOR: &str = include_str!("../fmp-plan/src/doctor/mod.rs");

fn read(path: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(path)).unwrap()
}

/// Returns the texts of all source files in `folder`, one after another.
fn sources(folder: &str) -> String {
    let entries = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    paths.filter(|path| path.is_file()).map(|path| fs::read_to_string(path).unwrap()).collect()
}

/// Returns the cells of each row in the table of problems.
fn rows() -> Vec<Vec<&'static str>> {
    let lines = PAGE.lines().filter(|line| line.starts_with("| `"));
    let rows: Vec<Vec<&str>> = lines.map(|line| line.trim_matches('|').split('|').map(str::trim).collect()).collect();
    assert!(rows.iter().all(|row| row.len() == 3), "{rows:?}");
    rows
}

/// Returns all texts in backticks in a cell.
fn quoted(cell: &str) -> impl Iterator<Item = &str> {
    cell.split('`').skip(1).step_by(2)
}

/// Returns each kind of problem: the name of its variant, and the word that the doctor prints.
fn kinds() -> Vec<(&'static str, &'static str)> {
    let arms = DOCTOR.lines().filter_map(|line| line.trim().strip_prefix("Self::")?.split_once(" => \""));
    let kinds: Vec<(&str, &str)> = arms.map(|(variant, rest)| (variant, rest.trim_end_matches(['"', ',']))).collect();
    assert!(kinds.contains(&("EvictionBlocked", Kind::EvictionBlocked.as_str())), "the list of problems is unreadable");
    kinds
}

/// The tests on machines apply these files.
#[test]
fn the_page_about_network_policies_shows_the_examples() {
    for name in ["no-way-out", "only-front-end"] {
        assert!(
            read("docs/NETWORK_POLICIES.md").contains(&read(&format!("examples/network-policies/{name}.yaml"))),
            "{name}"
        );
    }
}

#[test]
fn every_problem_has_its_row() {
    let told: BTreeSet<&str> = rows().into_iter().flat_map(|row| quoted(row[0])).collect();
    let words: BTreeSet<&str> = kinds().into_iter().map(|(_, word)| word).collect();
    assert_eq!(told, words);
}

#[test]
fn the_page_uses_the_doctors_messages() {
    let source = sources("fmp-plan/src/doctor") + &sources("fmp-core/src/check");
    for row in rows() {
        for part in row[1].split('…').map(str::trim).filter(|part| !part.is_empty()) {
            assert!(source.contains(part), "the doctor never says `{part}`");
        }
    }
}

/// The doctor's own tests expect a variant. The scenarios with hypervisors expect the printed word.
#[test]
fn every_problem_has_a_test() {
    let tests = read("fmp-plan/src/doctor/tests.rs") + &sources("fmp-plan/src/doctor/tests");
    let names = tests.split("Kind::").skip(1).filter_map(|rest| rest.split(|c: char| !c.is_alphanumeric()).next());
    let expected: BTreeSet<&str> = names.collect();
    let scenarios = read("fmp-plan/sim/src/scenario/hypervisors/tests.rs");
    for (variant, word) in kinds() {
        assert!(expected.contains(variant) || scenarios.contains(&format!(" {word}: ")), "no test expects `{word}`");
    }
}

/// The files in `fixtures/metrics/` have the names of metrics that the programs really have.
#[test]
fn alerts_use_only_metrics_that_exist() {
    let known =
        ["etcd", "kube-apiserver", "kube-state-metrics"].map(|file| read(&format!("fixtures/metrics/{file}.txt")));
    let known: BTreeSet<&str> = known.iter().flat_map(|text| text.lines()).collect();
    let rules = read("examples/monitoring/rules.yaml");
    let is_metric = |word: &&str| ["etcd_", "apiserver_", "kube_"].iter().any(|prefix| word.starts_with(prefix));
    let words = rules.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').filter(is_metric);
    let used: BTreeSet<&str> = words.map(|word| word.strip_suffix("_bucket").unwrap_or(word)).collect();
    assert!(used.len() > 4, "{used:?}");
    assert_eq!(used.difference(&known).collect::<Vec<_>>(), [&""; 0]);
}
