//! Checks the documentation: commands, examples of `cluster.toml`, excerpts of plans, and links.
//!
//! The tests read `README.md` and every page under `docs/`, so a new page is checked without a change in this file. Commands on
//! the pages in [`RUN`] run in a simulated cluster. All other commands are only parsed.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
    process::{Command, Output},
    sync::OnceLock,
};

use fmp::{
    bundle::Manifest,
    core::{
        Digest,
        bundle::Lock,
        manifest::{ManifestFile, Manifests},
        observed::{Fact, Observed},
        platform::{Archive, ArchiveFiles, DESCRIPTION},
        profile::Profiles,
        spec::{self, Beside, Spec},
    },
};
use toml::{Table, Value};

const LOCK: &str = include_str!("../fixtures/bundle.lock");
const LOCAL: &str = include_str!("../fixtures/local-7/cluster.toml");
const SSH: &str = include_str!("../fixtures/ssh-7/cluster.toml");

const PLATFORM: &str = include_str!("../fixtures/platform/platform.toml");

/// The pages whose commands run in a simulated cluster. Each page has a list of the commands that do not exit with 0, with their
/// exit codes.
const RUN: &[(&str, &[(&str, i32)])] = &[
    ("README.md", &[("fmp plan", 2)]),
    ("docs/OPERATIONS.md", &[]),
    ("docs/SIMULATOR.md", &[("fmp plan", 2), ("fmp doctor", 1)]),
    ("docs/TROUBLESHOOTING.md", &[("fmp doctor", 1)]),
    ("docs/TUTORIAL.md", &[("fmp plan --out plan.json", 2), ("fmp doctor", 1), ("fmp plan", 2)]),
];

/// The beginnings of commands with which a page edits `cluster.toml`.
const EDITS: [&str; 2] = ["cat >> cluster.toml <<EOF", "sed -i "];

/// The beginnings of commands that can't run in a simulated cluster or in a test, with the reason.
const ONLY_PARSED: &[(&str, &str)] = &[
    ("./scripts/", "they build, create machines or run this test"),
    ("age-keygen", "it is another project's program"),
    ("cargo install", "the program is built already"),
    ("fmp bundle", "it downloads"),
    ("fmp doctor --bundle", "it needs a bundle"),
    ("fmp kubectl", "a simulated cluster has no API server"),
    ("fmp kubeconfig", "a simulated cluster has no keys"),
];

/// The commands that create a simulated cluster. A page that begins with them gets an empty folder, and any other their result.
const FIRST_COMMANDS: [&str; 2] = ["fmp init --environment sim", "fmp apply --yes"];

/// A page of the documentation, with its path in the repository.
struct Page {
    path: String,
    text: String,
}

/// A command in a `console` block, with the output that the page shows.
struct ShownCommand<'a> {
    command: &'a str,
    output: Vec<&'a str>,
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

fn pages() -> Vec<Page> {
    let outside_docs = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "benches/README.md"];
    let mut paths: Vec<String> = outside_docs.map(str::to_owned).into();
    for folder in ["docs", "docs/adr"] {
        let files = fs::read_dir(root().join(folder)).unwrap().map(|file| file.unwrap().file_name());
        let names = files.map(|name| name.into_string().unwrap()).filter(|name| name.ends_with(".md"));
        paths.extend(names.map(|name| format!("{folder}/{name}")));
    }
    paths.sort();
    let page = |path: String| Page { text: fs::read_to_string(root().join(&path)).unwrap(), path };
    paths.into_iter().map(page).collect()
}

impl Page {
    /// Returns the texts of all fenced blocks of one language.
    fn blocks(&self, language: &str) -> Vec<&str> {
        let fence = format!("```{language}\n");
        self.text.split(&fence).skip(1).map(|rest| rest.split("```").next().unwrap_or(rest)).collect()
    }

    /// Returns the commands in the page's `console` blocks.
    fn commands(&self) -> Vec<ShownCommand<'_>> {
        let mut commands: Vec<ShownCommand<'_>> = Vec::new();
        for line in self.blocks("console").into_iter().flat_map(str::lines) {
            // A block in a list is indented.
            match (line.trim_start().strip_prefix("$ "), commands.last_mut()) {
                (Some(command), _) => commands.push(ShownCommand { command, output: Vec::new() }),
                (None, Some(last)) => last.output.push(line),
                (None, None) => panic!("{}: output without a command: {line}", self.path),
            }
        }
        commands
    }

    /// Returns all texts in backticks outside of code blocks.
    fn quoted(&self) -> Vec<&str> {
        let sentences = self.text.split("```").step_by(2);
        sentences.flat_map(|text| text.split('`').skip(1).step_by(2)).collect()
    }

    fn exit_codes(&self) -> Option<&'static [(&'static str, i32)]> {
        RUN.iter().find(|(path, _)| *path == self.path).map(|(_, codes)| *codes)
    }
}

/// Runs a command line in `folder`. The command uses the program `fmp` that cargo has built, and `folder` as its home folder.
fn run(folder: &Path, command: &str) -> Output {
    let program = Path::new(env!("CARGO_BIN_EXE_fmp"));
    let programs = program.parent().expect("a program lies in a folder").display();
    let path = format!("{programs}:/usr/local/bin:/usr/bin:/bin");
    let mut shell = Command::new("sh");
    shell.args(["-c", command]).current_dir(folder).env_clear().env("PATH", path).env("HOME", folder);
    shell.output().expect("every system has a shell")
}

fn all_output(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

/// Returns a folder with a simulated cluster that is in sync.
fn simulated() -> &'static Path {
    static FOLDER: OnceLock<tempfile::TempDir> = OnceLock::new();
    let made = || {
        let folder = tempfile::tempdir().unwrap();
        for command in FIRST_COMMANDS {
            let output = run(folder.path(), command);
            assert!(output.status.success(), "{command}\n{}", all_output(&output));
        }
        folder
    };
    FOLDER.get_or_init(made).path()
}

/// Returns a copy of the folder with the simulated cluster, for the commands of one page.
fn copy_of_simulated_cluster() -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    for file in fs::read_dir(simulated()).unwrap().map(|file| file.unwrap().path()).filter(|path| path.is_file()) {
        fs::copy(&file, folder.path().join(file.file_name().unwrap())).unwrap();
    }
    folder
}

/// Returns the first line in `wanted` that is missing in `output`. The lines must appear in the same order. In a wanted line, `…`
/// stands for any text. A line with only `…` stands for any number of lines.
fn first_missing_line<'w>(output: &str, wanted: &[&'w str]) -> Option<&'w str> {
    let fits = |line: &str, wanted: &str| {
        let mut rest = Some(line);
        for part in wanted.split('…') {
            rest = rest.and_then(|rest| rest.split_once(part)).map(|(_, rest)| rest);
        }
        rest.is_some()
    };
    let mut lines = output.lines();
    wanted.iter().filter(|wanted| **wanted != "…").find(|wanted| !lines.any(|line| fits(line, wanted))).copied()
}

fn is_only_parsed(command: &str) -> bool {
    ONLY_PARSED.iter().any(|(begin, _)| command.starts_with(begin))
}

#[test]
fn commands_run_as_the_pages_show_them() {
    for page in pages() {
        let Some(codes) = page.exit_codes() else { continue };
        let commands = page.commands();
        let begins = commands.iter().map(|shown| shown.command).filter(|command| command.starts_with("fmp "));
        let creates_cluster = begins.take(2).eq(FIRST_COMMANDS);
        let folder = if creates_cluster { tempfile::tempdir().unwrap() } else { copy_of_simulated_cluster() };
        for ShownCommand { command, output } in commands {
            if is_only_parsed(command) {
                assert_eq!(
                    output, [""; 0],
                    "{}: `{command}` is not run by a test, so the page must not show its output",
                    page.path
                );
                continue;
            }
            // The lines below a command with a here-document are its input.
            if command.ends_with("<<EOF") {
                assert_eq!(output.last(), Some(&"EOF"), "{}: {command}", page.path);
                let ran = run(folder.path(), &format!("{command}\n{}\n", output.join("\n")));
                assert!(ran.status.success(), "{}: {command}\n{}", page.path, all_output(&ran));
                continue;
            }
            let wanted = codes.iter().find(|(other, _)| *other == command).map_or(0, |(_, code)| *code);
            let ran = run(folder.path(), command);
            let told = all_output(&ran);
            assert_eq!(ran.status.code(), Some(wanted), "{}: {command}\n{told}", page.path);
            assert_eq!(
                first_missing_line(&told, &output),
                None,
                "{}: the output of `{command}` differs:\n{told}",
                page.path
            );
        }
    }
}

/// Checks a command line without running its command. Returns what is wrong, or `None`.
fn command_line_error(folder: &Path, command: &str) -> Option<String> {
    let own: Vec<&str> = command.split(' ').take_while(|word| *word != "--" && *word != ">").collect();
    if let Some(script) = own[0].strip_prefix("./").filter(|path| path.starts_with("scripts/")) {
        let Ok(text) = fs::read_to_string(root().join(script)) else { return Some("there is no such script".into()) };
        let checks = include_str!("real/main.rs");
        let is_check = |word: &str| word.starts_with("real_") && checks.contains(&format!("name: \"{word}\""));
        let is_known =
            |word: &&&str| text.contains(**word) || is_check(word) || word.bytes().all(|byte| byte.is_ascii_digit());
        return own[1..].iter().find(|word| !is_known(word)).map(|word| format!("{script} does not know `{word}`"));
    }
    if own[0] != "fmp" {
        let is_known = is_only_parsed(command) || EDITS.iter().any(|begin| command.starts_with(begin));
        return (!is_known).then(|| "this test does not know the program".to_owned());
    }
    // The documentation may name an option without the option's value.
    let parses = |line: &str| run(folder, line).status.success();
    let own = own.join(" ");
    let fits = parses(&format!("{own} --help")) || parses(&format!("{own} x --help"));
    (!fits).then(|| all_output(&run(folder, &format!("{own} --help"))))
}

#[test]
fn every_command_can_be_parsed() {
    let home = tempfile::tempdir().unwrap();
    let pages = pages();
    let mut commands: BTreeMap<&str, &str> = BTreeMap::new();
    for page in &pages {
        let shown = page.commands().into_iter().map(|shown| shown.command);
        let is_command = |text: &&str| text.starts_with("fmp ") || text.starts_with("./scripts/");
        commands.extend(shown.chain(page.quoted().into_iter().filter(is_command)).map(|text| (text, &*page.path)));
    }
    assert!(commands.len() > 50, "only {} commands were found", commands.len());
    let wrong = |(command, page): (&&str, &&str)| {
        Some(format!("{page}: {command}\n{}\n", command_line_error(home.path(), command)?))
    };
    let wrong: String = commands.iter().filter_map(wrong).collect();
    assert_eq!(wrong, "");
}

/// Returns the observation of a cluster whose machines do not exist yet.
fn observation_without_hosts(spec: &Spec) -> Observed {
    let hosts = spec.nodes.keys().map(|name| (name.clone(), Fact::Absent)).collect();
    Observed {
        now: 0,
        machines: Fact::Known([].into()),
        hosts,
        other_keys: [].into(),
        etcd: Fact::Absent,
        api: Fact::Absent,
    }
}

/// Returns a platform's archive with this description. The manifests are those of the test platform.
fn archive(description: &str) -> Result<Archive, String> {
    let manifests = ["platform", "postgres", "redis", "search"].iter().flat_map(|part| {
        let files = fs::read_dir(root().join("fixtures/platform/manifests").join(part)).unwrap();
        files.map(move |file| {
            let path = file.unwrap().path();
            let name = format!("manifests/{part}/{}", path.file_name().unwrap().display());
            ManifestFile { name, text: fs::read_to_string(path).unwrap() }
        })
    });
    let mut manifests: Vec<ManifestFile> = manifests.collect();
    manifests.sort_by(|one, other| one.name.cmp(&other.name));
    let listed = manifests.iter().map(|file| (file.name.as_str(), file.text.as_str()));
    let images = ["images/postgres.tar", "images/redis.tar", "images/search.tar"].map(|image| (image, ""));
    let listed = listed.chain([(DESCRIPTION, description)]).chain(images);
    let sums = listed.map(|(name, text)| format!("{}  {name}\n", Digest::of(text).hex())).collect();
    let files = ArchiveFiles { name: "platform".to_owned(), description: description.to_owned(), sums, manifests };
    Archive::parse(&files).map_err(|error| format!("{error:?}"))
}

/// Parses a `cluster.toml`. The files that `text` names are empty.
fn cluster(text: &str, profiles: &Profiles) -> Result<Spec, String> {
    let with = |manifests: Manifests, path: String| manifests.with(&path, Vec::new());
    let manifests = spec::manifest_paths(text).into_iter().fold(Manifests::default(), with);
    let archive = spec::platform_path(text).map(|path| archive(PLATFORM).map(|archive| (path, archive)));
    let files = spec::platform_files(text).into_iter().map(|path| (path, Digest::of(""))).collect();
    let beside = Beside { manifests, archive: archive.transpose()?, files };
    spec::parse_with("cluster.toml", text, profiles, &beside).map_err(|error| format!("{error:?}"))
}

/// Merges `part` into `base`. If a table in `part` has a `kind` or a `source`, this table replaces the old one, because other
/// kinds have other keys.
fn merged(mut base: Table, part: &Table) -> Table {
    let chooses = |table: &Table| ["kind", "source"].iter().any(|key| table.contains_key(*key));
    for (key, value) in part {
        let value = match (base.remove(key), value) {
            (Some(Value::Table(old)), Value::Table(new)) if !chooses(new) => Value::Table(merged(old, new)),
            (_, value) => value.clone(),
        };
        base.insert(key.clone(), value);
    }
    base
}

/// Gives each node of `base` a place, if `part` names hypervisors.
fn with_places(mut base: Table, part: &Table) -> Table {
    let Some(environment) = part.get("environment").filter(|environment| environment.get("vm").is_some()) else {
        return base;
    };
    for (id, (_, node)) in (900..).zip(base["nodes"].as_table_mut().unwrap()) {
        let place = environment
            .get("hosts")
            .map_or(format!("host = 'pve1'\nid = {id}"), |hosts| format!("host = {}", hosts[0]));
        node.as_table_mut().unwrap().insert("vm".to_owned(), table(&place).unwrap().into());
    }
    base
}

fn table(text: &str) -> Result<Table, String> {
    text.parse().map_err(|error: toml::de::Error| error.to_string())
}

/// Checks a TOML block of a page. The first line of the block may name a file. Otherwise the block is a `cluster.toml` or a part
/// of one.
fn check_toml_block(block: &str, profiles: &mut Profiles) -> Result<(), String> {
    let part = table(block)?;
    let name = block.lines().next().and_then(|line| line.strip_prefix("# ")).filter(|name| name.ends_with(".toml"));
    if part.contains_key("schema") && part.contains_key("namespace") {
        return archive(block).map(|_| ());
    }
    match name {
        Some("bundle.toml") => {
            let whole = merged(table(include_str!("../fmp-providers/bundle/bundle.toml"))?, &part);
            Manifest::parse(&whole.to_string()).map(|_| ()).map_err(|error| format!("{error:?}"))
        }
        Some(profile) if part.contains_key("inherits") => {
            *profiles = profiles.clone().with(profile, block);
            profiles.load(profile).map(|_| ()).map_err(|error| format!("{error:?}"))
        }
        Some(_) | None => {
            let whole = |base: &str| Ok::<_, String>(merged(with_places(table(base)?, &part), &part).to_string());
            let fits = |base: &str| cluster(&whole(base)?, profiles).map(|_| ());
            fits(SSH).or_else(|ssh| fits(LOCAL).map_err(|local| format!("{ssh}\n{local}")))
        }
    }
}

#[test]
fn toml_examples_are_valid() {
    for page in pages() {
        let mut profiles = Profiles::shipped();
        for block in page.blocks("toml") {
            if let Err(why) = check_toml_block(block, &mut profiles) {
                panic!("{}:\n{block}\n{why}", page.path);
            }
        }
    }
}

/// The excerpts on the pages are from the first plan of `fixtures/local-7`, as a terminal shows it.
#[test]
fn excerpts_of_plans_match_the_planner() {
    let spec = cluster(LOCAL, &Profiles::shipped()).unwrap();
    let plan = fmp::plan(&spec, &Lock::parse(LOCK).unwrap(), &observation_without_hosts(&spec)).unwrap();
    let text = fmp::planner::render::text_in(&plan, 2);
    let is_step = |line: &str| ["+ ", "~ ", "- ", "! "].iter().any(|sign| line.trim_start().starts_with(sign));
    let mut found = 0;
    for page in pages() {
        for excerpt in page.blocks("text").into_iter().filter(|text| text.lines().any(is_step)) {
            found += 1;
            // Sizes and digests of programs come from a real bundle, which this test does not have. So lines with them are not
            // compared.
            let shown: Vec<&str> = excerpt.lines().filter(|line| !line.contains("bytes,")).collect();
            assert_eq!(
                first_missing_line(&text, &shown),
                None,
                "{}: the plan has no such line at this place; it ends with {:?}",
                page.path,
                text.lines().last()
            );
        }
    }
    assert!(found > 0);
}

/// Returns the anchors of the headings on a page, as GitHub creates them.
fn anchors(text: &str) -> BTreeSet<String> {
    let headings = text.lines().filter(|line| line.starts_with('#')).map(|line| line.trim_start_matches('#').trim());
    let letter = |c: char| match c {
        ' ' => Some('-'),
        c if c.is_alphanumeric() || "-_".contains(c) => Some(c.to_ascii_lowercase()),
        _ => None,
    };
    headings.map(|heading| heading.chars().filter_map(letter).collect()).collect()
}

/// Returns the targets of the page's links inside the repository. Each target has a path and may have a heading.
fn links(page: &Page) -> Vec<(String, Option<String>)> {
    let folder = page.path.rsplit_once('/').map_or("", |(folder, _)| folder);
    let targets = page.text.split("](").skip(1).filter_map(|rest| rest.split(')').next());
    let resolved = |target: &str| {
        let (path, heading) = target.split_once('#').map_or((target, None), |(path, heading)| (path, Some(heading)));
        let mut parts: Vec<&str> = folder.split('/').filter(|part| !part.is_empty()).collect();
        for part in path.split('/') {
            if part == ".." { _ = parts.pop() } else { parts.push(part) }
        }
        let path = if path.is_empty() { page.path.clone() } else { parts.join("/") };
        (path, heading.map(str::to_owned))
    };
    targets.filter(|target| !target.contains(':')).map(resolved).collect()
}

#[test]
fn links_have_existing_targets() {
    for page in pages() {
        for (path, heading) in links(&page) {
            let text = fs::read_to_string(root().join(&path));
            let text = text.unwrap_or_else(|error| panic!("{}: a link leads to {path}: {error}", page.path));
            let is_there = heading.as_ref().is_none_or(|heading| anchors(&text).contains(heading));
            assert!(is_there, "{}: {path} has no heading {heading:?}", page.path);
        }
    }
}

/// Returns the paths of the pages to which the page at `index` has no link. The index itself and the book's table of contents need
/// none.
fn pages_missing_in(index: &str) -> Vec<String> {
    let pages = pages();
    let listing = pages.iter().find(|page| page.path == index).unwrap();
    let linked: BTreeSet<String> = links(listing).into_iter().map(|(path, _)| path).collect();
    let is_missing = |path: &String| path != index && path != "docs/SUMMARY.md" && !linked.contains(path);
    pages.into_iter().map(|page| page.path).filter(is_missing).collect()
}

/// The decisions have an index of their own.
#[test]
fn the_index_links_to_every_page() {
    let mut missing = pages_missing_in("docs/README.md");
    missing.retain(|path| path != "README.md" && !path.starts_with("docs/adr/0"));
    assert!(missing.is_empty(), "docs/README.md has no link to {missing:?}");
}

#[test]
fn the_book_has_every_page() {
    let missing = pages_missing_in("docs/SUMMARY.md");
    assert!(missing.is_empty(), "docs/SUMMARY.md has no link to {missing:?}");
}

/// The example in `src/lib.rs` is compiled and run as a documentation test.
#[test]
fn the_rust_in_the_readme_is_the_example_of_the_library() {
    let readme = pages().into_iter().find(|page| page.path == "README.md").unwrap();
    let comments = include_str!("../src/lib.rs").lines().filter_map(|line| line.strip_prefix("//!"));
    let reference: String = comments.map(|line| format!("{}\n", line.strip_prefix(' ').unwrap_or(line))).collect();
    let examples = readme.blocks("rust");
    assert!(!examples.is_empty());
    for example in examples {
        assert!(reference.contains(example), "src/lib.rs does not have this example:\n{example}");
    }
}

/// Figures in `README.md` must also be in `benches/README.md`. Otherwise the two pages would differ after the next measurement.
#[test]
fn all_figures_are_in_the_benchmarks_page() {
    let readme = include_str!("../README.md");
    let section = readme.split("\n## Figures\n").nth(1).and_then(|rest| rest.split("\n## ").next()).unwrap();
    let words: Vec<&str> = section.split([' ', '\n', '(', ')']).collect();
    let figure = |pair: &[&str]| {
        let unit = pair[1].trim_end_matches([',', '.', ':', ';']);
        ["s", "ms"].contains(&unit).then(|| format!("{} {unit}", pair[0]))
    };
    let figures: Vec<String> = words.windows(2).filter_map(figure).collect();
    assert!(figures.len() > 2, "{figures:?}");
    for figure in figures {
        assert!(include_str!("../benches/README.md").contains(&figure), "benches/README.md has no figure {figure}");
    }
}
