//! Checks the rules of this repository, as far as a program can check them. `docs/ARCHITECTURE.md` says which invariants these
//! checks protect.
//!
//! A check gets one file and returns what is wrong with the file. Each check runs on every file of the repository. Each check
//! also has a test with a file that it must refuse, because a check that can't fail is a defect. Exceptions are listed in
//! `tidy/exceptions.rs`, each with its reason. An exception that is no longer needed is a failure too.

#[path = "tidy/exceptions.rs"]
mod exceptions;

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::Write as _,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Command, Stdio},
    sync::OnceLock,
};

use exceptions::{Exception, PATHS, SLEEPS};

/// The folders of the crates that use no I/O, clock, randomness or runtime.
const PURE: &[&str] = &["fmp-core", "fmp-plan", "fmp-plan/exec", "fmp-plan/sim"];

/// The crates that the `Cargo.toml` of a pure crate must not name, not even for tests.
const IMPURE: &[&str] = &["tokio", "russh", "reqwest", "rand"];

/// The folder of each crate, and the crates of this repository that it may depend on.
const ALLOWED_DEPENDENCIES: &[(&str, &[&str])] = &[
    ("fmp-core", &[]),
    ("fmp-plan", &["fmp-core"]),
    ("fmp-plan/exec", &["fmp-core", "fmp-plan"]),
    ("fmp-plan/sim", &["fmp-core", "fmp-exec", "fmp-plan"]),
    ("fmp-providers/pki", &["fmp-core"]),
    ("fmp-providers/s3", &["fmp-core"]),
    ("fmp-providers/host", &["fmp-core", "fmp-pki", "fmp-s3"]),
    ("fmp-providers/bundle", &["fmp-core"]),
    ("fmp-providers", &["fmp-bundle", "fmp-core", "fmp-exec", "fmp-pki", "fmp-plan", "fmp-sim"]),
];

/// The largest number of lines in a source file.
const SOURCE_LINES: usize = 600;

/// The largest number of lines in an expected output. People do not read a longer output in a review.
const EXPECTED_LINES: usize = 200;

// Each text is written in two parts, so that this file does not contain the forbidden texts itself.
const ROOT: &str = concat!("/ro", "ot/");
const HOME: &str = concat!("/ho", "me/");
const WORK: &str = concat!("/wo", "rk/");
const UNFINISHED: &[&str] =
    &[concat!("#[ign", "ore"), concat!("should_", "panic"), concat!("to", "do!"), concat!("unimple", "mented!")];
const REGISTRIES: &[&str] = &[
    concat!("proxy.golang", ".org"),
    concat!("sum.golang", ".org"),
    concat!("index.crates", ".io"),
    concat!("static.crates", ".io"),
    concat!("deb.debian", ".org"),
    concat!("security.debian", ".org"),
    concat!("archive.ubuntu", ".com"),
    concat!("pypi", ".org"),
    concat!("registry.npmjs", ".org"),
];

/// A file of the repository.
struct File {
    path: String,
    text: String,
    executable: bool,
}

type Check = fn(&File) -> Vec<String>;

/// Returns all files that are committed or will be committed: the files that git knows, and new files that git does not ignore.
fn files() -> &'static [File] {
    static FILES: OnceLock<Vec<File>> = OnceLock::new();
    FILES.get_or_init(|| {
        let root = Path::new(env!("CARGO_MANIFEST_DIR"));
        let mut git = Command::new("git");
        git.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]).current_dir(root);
        let listed = git.output().expect("git lists the repository's files");
        assert!(listed.status.success(), "{}", String::from_utf8_lossy(&listed.stderr));
        let paths: BTreeSet<String> =
            listed.stdout.split(|byte| *byte == 0).map(|path| String::from_utf8_lossy(path).into_owned()).collect();
        // Git also lists files that were deleted without a commit. These files can't be read and are left out.
        paths.into_iter().filter_map(|path| read(root, path)).collect()
    })
}

fn read(root: &Path, path: String) -> Option<File> {
    let place = root.join(&path);
    let metadata = fs::metadata(&place).ok().filter(fs::Metadata::is_file)?;
    let text = String::from_utf8_lossy(&fs::read(&place).ok()?).into_owned();
    Some(File { path, text, executable: metadata.permissions().mode() & 0o111 == 0o111 })
}

/// Returns the problems that a check finds in the whole repository, one on each line.
fn problems_in_repository(check: Check) -> Vec<String> {
    let tell = |file: &File| -> Vec<String> {
        check(file).into_iter().map(|problem| format!("{}: {problem}\n", file.path)).collect()
    };
    files().iter().flat_map(tell).collect()
}

/// Runs a check on an invented file with this path and this text.
fn run_check(check: Check, path: &str, text: &str) -> Vec<String> {
    check(&File { path: path.to_owned(), text: text.to_owned(), executable: false })
}

#[track_caller]
fn rejects(check: Check, path: &str, text: &str) {
    assert!(!run_check(check, path, text).is_empty(), "{path} passes:\n{text}");
}

#[track_caller]
fn accepts(check: Check, path: &str, text: &str) {
    assert_eq!(run_check(check, path, text), Vec::<String>::new(), "{path}:\n{text}");
}

impl File {
    fn is_rust(&self) -> bool {
        self.path.ends_with(".rs")
    }

    /// Whether the file is a shell script: a file with the ending `.sh`, or a program in `scripts/`.
    fn is_shell(&self) -> bool {
        self.path.ends_with(".sh") || (self.path.starts_with("scripts/") && self.text.starts_with("#!"))
    }

    /// Returns a problem for each line for which `meets` is true. `what` is the forbidden text that the problem names.
    fn lines_with(&self, what: &str, meets: impl Fn(&str) -> bool) -> Vec<String> {
        let lines = self.text.lines().zip(1..).filter(|(line, _)| meets(line));
        lines.map(|(_, number)| format!("line {number} has `{what}`")).collect()
    }

    fn has_exception(&self, list: &[Exception], what: &str) -> bool {
        list.iter().any(|entry| entry.path == self.path && entry.what == what)
    }
}

/// Whether `text` contains `word` as a separate word.
fn has_word(text: &str, word: &str) -> bool {
    let part = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    text.match_indices(word).any(|(at, _)| {
        let (before, after) = (&text[..at], &text[at + word.len()..]);
        !before.ends_with(part) && !after.starts_with(part)
    })
}

/// Returns the names of the crates in the tables of dependencies.
fn dependencies(manifest: &str) -> BTreeSet<&str> {
    let mut inside = false;
    let mut names = BTreeSet::new();
    for line in manifest.lines() {
        if let Some(table) = line.strip_prefix('[') {
            inside = table.contains("dependencies]");
        } else if inside && let Some(name) = line.split(['.', '=', ' ']).next().filter(|name| !name.is_empty()) {
            names.insert(name);
        }
    }
    names
}

fn pure_crates_have_no_impure_dependencies(file: &File) -> Vec<String> {
    if !PURE.iter().any(|folder| file.path == format!("{folder}/Cargo.toml")) {
        return Vec::new();
    }
    IMPURE.iter().filter(|name| has_word(&file.text, name)).map(|name| format!("names `{name}`")).collect()
}

fn crates_depend_only_on_lower_crates(file: &File) -> Vec<String> {
    let Some((_, below)) = ALLOWED_DEPENDENCIES.iter().find(|(name, _)| file.path == format!("{name}/Cargo.toml"))
    else {
        return Vec::new();
    };
    let named = dependencies(&file.text);
    let above = named.into_iter().filter(|name| name.starts_with("fmp") && !below.contains(name));
    above.map(|name| format!("names `{name}`, which does not stand below it")).collect()
}

fn crates_have_a_description_and_lints(file: &File) -> Vec<String> {
    let is_crate = file.path == "Cargo.toml" || (file.path.ends_with("/Cargo.toml") && file.path.starts_with("fmp-"));
    let needed = if is_crate { &["\ndescription = \"", "\n[lints]\nworkspace = true"][..] } else { &[] };
    needed.iter().filter(|text| !file.text.contains(*text)).map(|text| format!("has no `{}`", text.trim())).collect()
}

fn pure_crates_keep_the_lints_of_the_root(file: &File) -> Vec<String> {
    let Some(root) = files().iter().find(|file| file.path == "clippy.toml") else {
        return vec!["there is no clippy.toml at the root".to_owned()];
    };
    if !PURE.iter().any(|name| file.path == format!("{name}/clippy.toml")) {
        return Vec::new();
    }
    let own: BTreeSet<&str> = file.text.lines().collect();
    let needed = root.text.lines().chain(["disallowed-types = [", "disallowed-methods = ["]);
    needed.filter(|line| !own.contains(line)).map(|line| format!("lacks `{line}`")).collect()
}

/// The safety rules must decide about each kind of action, fact and resource by itself. With this lint, clippy refuses a `match`
/// that handles several kinds with a wildcard.
fn safety_rules_forbid_wildcard_matches(file: &File) -> Vec<String> {
    let lint = "#![cfg_attr(not(test), warn(clippy::wildcard_enum_match_arm))]";
    let lacks = file.path == "fmp-plan/src/safety/mod.rs" && !file.text.lines().any(|line| line == lint);
    if lacks { vec![format!("lacks `{lint}`")] } else { Vec::new() }
}

fn sources_are_short(file: &File) -> Vec<String> {
    check_length(file, file.is_rust(), SOURCE_LINES)
}

fn expected_outputs_are_short(file: &File) -> Vec<String> {
    let is_expected =
        file.path.ends_with(".snap") || (file.path.starts_with("fixtures/") && file.path.ends_with(".txt"));
    check_length(file, is_expected, EXPECTED_LINES)
}

fn check_length(file: &File, concerned: bool, most: usize) -> Vec<String> {
    let lines = file.text.lines().count();
    if concerned && lines > most { vec![format!("{lines} lines, {most} are allowed")] } else { Vec::new() }
}

fn sources_begin_with_a_module_comment(file: &File) -> Vec<String> {
    if file.is_rust() && !file.text.starts_with("//! ") {
        vec!["does not begin with `//! `".to_owned()]
    } else {
        Vec::new()
    }
}

fn files_do_not_wait_for_a_fixed_time(file: &File) -> Vec<String> {
    if file.has_exception(SLEEPS, "sleep") {
        return Vec::new();
    }
    let advice = "watch what you wait for, or give a reason in tests/tidy.rs";
    let told = |problems: Vec<String>| problems.into_iter().map(|problem| format!("{problem}: {advice}")).collect();
    if file.is_shell() {
        let waits = |line: &str| has_word(line, "sleep") && !line.trim_start().starts_with('#');
        return told(file.lines_with("sleep", waits));
    }
    if !file.is_rust() {
        return Vec::new();
    }
    let calls = |line: &str| {
        let called = line.match_indices("sleep").any(|(at, _)| {
            let (before, after) = (&line[..at], &line[at + "sleep".len()..]);
            let call = after.starts_with('(') || after.starts_with("_until(");
            let own = before.ends_with("fn ") || before.ends_with('.') || before.ends_with('_');
            (call && !own) || before.ends_with("thread::") || before.ends_with("time::")
        });
        called && !line.trim_start().starts_with("//")
    };
    told(file.lines_with("sleep", calls))
}

fn sources_have_no_unfinished_work(file: &File) -> Vec<String> {
    let needles = UNFINISHED.iter().filter(|_| file.is_rust());
    needles.flat_map(|needle| file.lines_with(needle, |line| line.contains(needle))).collect()
}

/// A change of a test's data or of a document must not change the program.
fn the_product_includes_no_fixtures_or_documents(file: &File) -> Vec<String> {
    let is_product = file.is_rust() && file.path.contains("src/") && !file.path.contains("test");
    let code = file.text.split("\nmod tests {").next().filter(|_| is_product).unwrap_or_default();
    let includes = |line: &&str| line.contains("include_") && (line.contains("/fixtures/") || line.contains("/docs/"));
    code.lines().filter(|line| !line.starts_with("//")).filter(includes).map(|line| format!("has `{line}`")).collect()
}

fn files_have_no_private_paths(file: &File) -> Vec<String> {
    let names = |line: &str, needle: &str| {
        line.match_indices(needle).any(|(at, _)| {
            let inside = line[..at].ends_with(|c: char| c.is_ascii_alphanumeric() || "-_.~}".contains(c));
            !inside && !line[at + needle.len()..].starts_with(".ssh")
        })
    };
    let needles = [ROOT, HOME, WORK].into_iter().filter(|needle| !file.has_exception(PATHS, needle));
    needles.flat_map(|needle| file.lines_with(needle, |line| names(line, needle))).collect()
}

fn files_have_no_registry_hosts(file: &File) -> Vec<String> {
    let needles = REGISTRIES.iter().filter(|_| file.path != "Cargo.lock");
    needles.flat_map(|needle| file.lines_with(needle, |line| line.contains(needle))).collect()
}

fn files_have_no_private_keys(file: &File) -> Vec<String> {
    let begins = |line: &str| line.contains("-----BEGIN") && line.contains("PRIVATE KEY-----");
    let base64 =
        |line: &str| line.len() >= 40 && line.bytes().all(|c| c.is_ascii_alphanumeric() || b"+/=".contains(&c));
    let pairs = file.text.lines().zip(file.text.lines().skip(1)).zip(1..);
    let keys = pairs.filter(|((first, second), _)| begins(first) && base64(second.trim()));
    keys.map(|(_, number)| format!("line {number} begins a private key")).collect()
}

fn ring_is_the_only_cryptography_library(file: &File) -> Vec<String> {
    if file.path != "Cargo.lock" {
        return Vec::new();
    }
    ["aws-lc-rs", "aws-lc-sys", "openssl-sys"]
        .iter()
        .flat_map(|name| file.lines_with(name, |line| line == format!("name = \"{name}\"")))
        .collect()
}

fn scripts_can_be_run(file: &File) -> Vec<String> {
    let command = file.path == ".ci/run" || (file.path.starts_with("scripts/") && !file.path.contains('.'));
    let mut problems = Vec::new();
    if command {
        if !file.executable {
            problems.push("is not executable".to_owned());
        }
        if !file.text.starts_with("#!/usr/bin/env bash\n") || !file.text.contains("\nset -euo pipefail\n") {
            problems.push("does not begin as bash with `set -euo pipefail`".to_owned());
        }
    }
    let shell =
        if command || file.path.starts_with("scripts/") || file.path.starts_with("benches/") { "bash" } else { "sh" };
    if command || file.path.ends_with(".sh") {
        problems.extend(syntax(shell, &file.text));
    }
    problems
}

/// Returns the error of a shell that reads a script without running it, or `None` if the script has no syntax error.
fn syntax(shell: &str, text: &str) -> Option<String> {
    let mut reader = Command::new(shell)
        .arg("-n")
        .stdin(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("every system has a shell");
    // After an error in the script, the shell stops reading and closes the pipe. Only the shell's error output matters.
    let _ = reader.stdin.take().expect("stdin is a pipe").write_all(text.as_bytes());
    let said = reader.wait_with_output().expect("a shell that reads a text ends");
    (!said.status.success()).then(|| String::from_utf8_lossy(&said.stderr).into_owned())
}

/// The names of tests on real machines begin with `real_`. These tests are in files whose names begin with `real_`. No other test
/// may have `real_` in its name, because `--skip real_` selects tests by this word, at any place in a name.
fn tests_on_real_machines_have_their_prefix(file: &File) -> Vec<String> {
    let is_real = file.path.rsplit('/').next().is_some_and(|name| name.starts_with("real_"));
    let mut names = Vec::new();
    let mut expected = false;
    for line in file.text.lines().map(str::trim).filter(|_| file.is_rust()) {
        if line.starts_with("#[test]") || line.starts_with("#[tokio::test") {
            expected = true;
        } else if expected && let Some((_, name)) = line.split_once("fn ") {
            names.push(name.split('(').next().unwrap_or_default().to_owned());
            expected = false;
        }
    }
    names.retain(|name| if is_real { !name.starts_with("real_") } else { name.contains("real_") });
    names.into_iter().map(|name| format!("the test `{name}` is in the wrong file, or wrongly called")).collect()
}

/// Every path of this repository that a document names in backticks must exist.
fn documents_name_existing_files(file: &File) -> Vec<String> {
    let ours = ["fmp-", "src/", "tests/", "scripts/", "docs/", "fixtures/", "benches/", "examples/", ".ci/"];
    let path = |word: &&str| {
        let plain = !word.contains(|c: char| c.is_whitespace() || "*{<…:".contains(c));
        plain && word.contains('/') && ours.iter().any(|begin| word.starts_with(begin))
    };
    let words = file.text.split('`').skip(1).step_by(2).filter(|_| file.path.ends_with(".md")).filter(path);
    let absent = words.filter(|word| {
        let inside = format!("{}/", word.trim_end_matches('/'));
        !files().iter().any(|file| file.path == **word || file.path.starts_with(&inside))
    });
    absent.map(|word| format!("names `{word}`, which does not exist")).collect()
}

#[test]
fn the_repository_follows_all_rules() {
    assert!(files().len() > 100, "git lists only {} files", files().len());
    let checks: &[Check] = &[
        pure_crates_have_no_impure_dependencies,
        crates_depend_only_on_lower_crates,
        crates_have_a_description_and_lints,
        pure_crates_keep_the_lints_of_the_root,
        safety_rules_forbid_wildcard_matches,
        sources_are_short,
        expected_outputs_are_short,
        sources_begin_with_a_module_comment,
        files_do_not_wait_for_a_fixed_time,
        sources_have_no_unfinished_work,
        the_product_includes_no_fixtures_or_documents,
        files_have_no_private_paths,
        files_have_no_registry_hosts,
        files_have_no_private_keys,
        ring_is_the_only_cryptography_library,
        scripts_can_be_run,
        tests_on_real_machines_have_their_prefix,
        documents_name_existing_files,
    ];
    let problems: String = checks.iter().flat_map(|check| problems_in_repository(*check)).collect();
    assert!(problems.is_empty(), "\n{problems}");
}

#[test]
fn every_exception_is_needed_and_has_a_reason() {
    let texts: BTreeMap<&str, &str> = files().iter().map(|file| (file.path.as_str(), file.text.as_str())).collect();
    for Exception { path, what, why } in SLEEPS.iter().chain(PATHS) {
        assert!(texts.get(path).is_some_and(|text| text.contains(what)), "{path} has no `{what}` any more");
        assert!(why.len() > 10, "{path}: {why}");
    }
}

#[test]
fn an_impure_dependency_is_found() {
    let check = pure_crates_have_no_impure_dependencies;
    rejects(check, "fmp-core/Cargo.toml", "[dependencies]\ntokio.workspace = true\n");
    rejects(check, "fmp-plan/Cargo.toml", "[dev-dependencies]\ndice = { package = \"rand\", version = \"0.9\" }\n");
    accepts(check, "fmp-plan/exec/Cargo.toml", "[dependencies]\nrandom-streams = \"1\"\n");
    accepts(check, "fmp-providers/Cargo.toml", "[dependencies]\ntokio.workspace = true\n");
}

#[test]
fn a_dependency_on_a_crate_above_is_found() {
    let check = crates_depend_only_on_lower_crates;
    rejects(check, "fmp-plan/Cargo.toml", "[dependencies]\nfmp-exec = { path = \"exec\" }\n");
    rejects(check, "fmp-core/Cargo.toml", "[dev-dependencies]\nfmp-plan.workspace = true\n");
    accepts(
        check,
        "fmp-plan/Cargo.toml",
        "[package]\nname = \"fmp-plan\"\n[dependencies]\nfmp-core.workspace = true\n",
    );
}

#[test]
fn a_crate_without_description_or_lints_is_found() {
    let check = crates_have_a_description_and_lints;
    rejects(check, "fmp-core/Cargo.toml", "[package]\nname = \"fmp-core\"\n\n[lints]\nworkspace = true\n");
    rejects(check, "Cargo.toml", "[package]\ndescription = \"Words.\"\n");
    accepts(check, "fmp-core/Cargo.toml", "[package]\ndescription = \"Words.\"\n\n[lints]\nworkspace = true\n");
}

#[test]
fn a_missing_lint_of_a_pure_crate_is_found() {
    rejects(pure_crates_keep_the_lints_of_the_root, "fmp-core/clippy.toml", "too-many-lines-threshold = 70\n");
}

#[test]
fn a_missing_lint_of_the_safety_rules_is_found() {
    rejects(safety_rules_forbid_wildcard_matches, "fmp-plan/src/safety/mod.rs", "//! Words.\nmod disk;\n");
}

#[test]
fn a_long_file_is_found() {
    let line = "//! Words.\n";
    rejects(sources_are_short, "src/main.rs", &line.repeat(SOURCE_LINES + 1));
    accepts(sources_are_short, "src/main.rs", &line.repeat(SOURCE_LINES));
    accepts(sources_are_short, "Cargo.lock", &line.repeat(SOURCE_LINES + 1));
    rejects(expected_outputs_are_short, "tests/snapshots/plan.snap", &line.repeat(EXPECTED_LINES + 1));
    rejects(expected_outputs_are_short, "fixtures/local-7/plan.txt", &line.repeat(EXPECTED_LINES + 1));
    accepts(expected_outputs_are_short, "fixtures/local-7/plan.txt", &line.repeat(EXPECTED_LINES));
}

#[test]
fn a_source_without_a_first_sentence_is_found() {
    rejects(sources_begin_with_a_module_comment, "src/main.rs", "fn main() {}\n");
    rejects(sources_begin_with_a_module_comment, "src/main.rs", "// Words.\nfn main() {}\n");
    accepts(sources_begin_with_a_module_comment, "src/main.rs", "//! Words.\n");
}

#[test]
fn a_sleep_is_found() {
    let check = files_do_not_wait_for_a_fixed_time;
    rejects(check, "src/main.rs", concat!("    std::thread::sle", "ep(Duration::from_secs(1));\n"));
    rejects(check, "src/main.rs", concat!("use tokio::time::sle", "ep;\n"));
    rejects(check, "src/main.rs", concat!("    sle", "ep(PAUSE).await;\n"));
    rejects(check, "src/main.rs", concat!("    sle", "ep_until(then).await;\n"));
    rejects(check, "fmp-providers/src/hosts/wait.sh", concat!("    sle", "ep 0.2\n"));
    rejects(check, "scripts/test", concat!("#!/usr/bin/env bash\nready || sle", "ep 5\n"));
    accepts(check, "fmp-providers/src/hosts/wait.sh", concat!("# Nobody may sle", "ep here.\n"));
    accepts(check, "src/main.rs", concat!("    run.sleep();\n    fn sle", "ep(&mut self) {}\n"));
}

#[test]
fn unfinished_work_is_found() {
    for needle in UNFINISHED {
        rejects(sources_have_no_unfinished_work, "src/main.rs", &format!("//! Words.\n{needle}"));
    }
    accepts(sources_have_no_unfinished_work, "src/main.rs", "//! What is to be done is done.\n");
}

#[test]
fn a_fixture_in_the_product_is_found() {
    let (check, line) = (the_product_includes_no_fixtures_or_documents, "include_str!(\"../fixtures/bundle.lock\");\n");
    rejects(check, "src/lib.rs", line);
    accepts(check, "src/lib.rs", &format!("#[cfg(test)]\nmod tests {{\n{line}"));
}

#[test]
fn a_private_path_is_found() {
    let check = files_have_no_private_paths;
    for needle in [ROOT, HOME, WORK] {
        rejects(check, "README.md", &format!("cd {needle}fmp\n"));
    }
    accepts(check, "src/main.rs", concat!("\"/ro", "ot/.ssh/authorized_keys\"\n"));
    accepts(check, "src/main.rs", concat!("folder/wo", "rk/part\n"));
}

#[test]
fn a_registrys_host_is_found() {
    for needle in REGISTRIES {
        rejects(files_have_no_registry_hosts, "scripts/test", &format!("curl https://{needle}/\n"));
    }
}

#[test]
fn a_private_key_is_found() {
    let key = |body: &str| format!("-----BEGIN {} KEY-----\n{body}\n", "EC PRIVATE");
    rejects(files_have_no_private_keys, "fixtures/key.pem", &key(&"MHcCAQEE".repeat(8)));
    accepts(files_have_no_private_keys, "src/main.rs", &key("not a key"));
}

#[test]
fn a_second_library_of_cryptography_is_found() {
    rejects(ring_is_the_only_cryptography_library, "Cargo.lock", concat!("[[package]]\nname = \"aws-lc", "-rs\"\n"));
    accepts(ring_is_the_only_cryptography_library, "Cargo.lock", "[[package]]\nname = \"ring\"\n");
}

#[test]
fn a_script_that_can_not_be_run_is_found() {
    let text = "#!/usr/bin/env bash\n# Words.\nset -euo pipefail\n";
    rejects(scripts_can_be_run, "scripts/test", text);
    let executable = |text: &str| {
        let path = ".ci/run".to_owned();
        scripts_can_be_run(&File { path, text: text.to_owned(), executable: true })
    };
    assert_eq!(executable(text), Vec::<String>::new());
    assert_eq!(executable("#!/bin/sh\n").len(), 1);
    rejects(scripts_can_be_run, "fmp-providers/src/probe.sh", "if true; then\n");
    accepts(scripts_can_be_run, "fmp-providers/src/probe.sh", "if true; then :; fi\n");
}

#[test]
fn a_test_on_machines_without_its_prefix_is_found() {
    let check = tests_on_real_machines_have_their_prefix;
    rejects(check, "tests/plan.rs", "#[test]\nfn real_cluster_lives() {}\n");
    rejects(check, "tests/plan.rs", "#[tokio::test]\nasync fn a_real_cluster_lives() {}\n");
    rejects(check, "tests/real_cluster.rs", "#[test]\nfn cluster_lives() {}\n");
    accepts(check, "tests/real_cluster.rs", "#[test]\nfn real_cluster_lives() {}\nfn helper() {}\n");
}

#[test]
fn a_document_that_names_a_missing_file_is_found() {
    rejects(documents_name_existing_files, "README.md", "Read `fmp-core/src/nowhere.rs` first.\n");
    accepts(
        documents_name_existing_files,
        "README.md",
        "Read `fmp-core/src/lib.rs` in `fmp-core/` first, then `fmp plan`.\n",
    );
}
