//! Runs the stories in `fixtures/scenarios` on simulated clusters. The `README.md` in that folder explains how to write a story.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

use std::{
    env, fs, iter,
    num::NonZero,
    path::{Path, PathBuf},
    process::Command,
    sync::{
        OnceLock,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

use fmp::{core::bundle::Lock, sim::scenario::lock_for_upgrade};
use tempfile::TempDir;

const APPLY: [&str; 2] = ["apply", "--yes"];

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures")
}

/// The folder of a simulated cluster, and the last output of `fmp`.
struct StoryRun {
    folder: TempDir,
    story: PathBuf,
    said: String,
    /// Whether the outputs are written to the files with the expected outputs, instead of being compared with them.
    accepts: bool,
}

impl StoryRun {
    fn new(story: &Path) -> Self {
        let stage =
            Self { folder: tempfile::tempdir().unwrap(), story: story.to_owned(), said: String::new(), accepts: false };
        fs::copy(fixtures().join("sim-7/cluster.toml"), stage.path_of("cluster.toml")).unwrap();
        fs::copy(fixtures().join("bundle.lock"), stage.path_of("bundle.lock")).unwrap();
        stage
    }

    fn path_of(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Runs `fmp`. Returns the exit code and the standard output.
    fn fmp(&mut self, words: &[&str]) -> (i32, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_fmp"));
        command.arg("--file").arg("cluster.toml").args(["--lock", "bundle.lock"]);
        command.arg("--store").arg(self.path_of("store")).args(words).current_dir(self.folder.path());
        let output = command.env("XDG_STATE_HOME", self.path_of("state")).output().unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        self.said = text(&output.stdout) + &text(&output.stderr);
        (output.status.code().unwrap_or(-1), text(&output.stdout))
    }

    /// Runs one line of the story. Returns an error if the line fails.
    fn run_line(&mut self, line: &str) -> Result<(), String> {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words[..] {
            [] => {}
            [first, ..] if first.starts_with('#') => {}
            ["settled"] => _ = fs::copy(world_in_sync(), self.path_of("cluster.sim.json")).unwrap(),
            ["file", name] => _ = fs::copy(self.story.join(name), self.path_of("cluster.toml")).unwrap(),
            ["beside", name] => copy(&self.story.join(name), &self.path_of(name)),
            ["empty", name] => fs::write(self.path_of(name), "").unwrap(),
            ["move", from, "to", to] => {
                let to = self.path_of(to);
                fs::create_dir_all(to.parent().unwrap()).unwrap();
                fs::rename(self.path_of(from), to).unwrap();
            }
            ["remove", name] => fs::remove_file(self.path_of(name)).unwrap(),
            ["bundle"] => _ = fs::copy(fixtures().join("bundle.lock"), self.path_of("bundle.lock")).unwrap(),
            ["release", from, "becomes", to] => {
                let text = fs::read_to_string(self.path_of("bundle.lock")).unwrap();
                fs::write(self.path_of("bundle.lock"), text.replace(&format!("\"{from}\""), &format!("\"{to}\"")))
                    .unwrap();
            }
            ["bundle", name] => {
                _ = fs::copy(fixtures().join(format!("bundle-{name}.lock")), self.path_of("bundle.lock")).unwrap();
            }
            ["kubernetes", from, "becomes", to] => {
                for file in ["cluster.toml", "bundle.lock"] {
                    let text = fs::read_to_string(self.path_of(file)).unwrap();
                    fs::write(self.path_of(file), text.replace(from, to)).unwrap();
                }
            }
            ["upgrade", "to", to] => {
                let old = Lock::parse(&fs::read_to_string(self.path_of("bundle.lock")).unwrap()).unwrap();
                let text = fs::read_to_string(self.path_of("cluster.toml")).unwrap();
                fs::write(self.path_of("cluster.toml"), text.replace(&old.kubernetes().unwrap().to_string(), to))
                    .unwrap();
                fs::write(self.path_of("bundle.lock"), lock_for_upgrade(&old, to.parse().unwrap()).render()).unwrap();
            }
            ["says", "not", ..] => return self.check_output(&words[2..]).map_or(Ok(()), |()| Err(self.said.clone())),
            ["says", ..] => return self.check_output(&words[1..]),
            [ref command @ .., "->", code] => return self.run_with_exit_code(command, code).map(drop),
            [ref command @ .., "->", code, name] => {
                let printed = self.run_with_exit_code(command, code)?;
                return self.compare_output(name, &printed);
            }
            _ => return Err("no such line: see fixtures/scenarios/README.md".to_owned()),
        }
        Ok(())
    }

    fn run_with_exit_code(&mut self, command: &[&str], code: &str) -> Result<String, String> {
        let planned = (command == APPLY).then(|| self.fmp(&["plan"]).0);
        let (ended, printed) = self.fmp(command);
        if ended.to_string() != code {
            return Err(format!("it ended with {ended}:\n{}", self.said));
        }
        match planned {
            Some(planned) => self.check_refusal(planned, ended)?,
            None if command == ["plan"] && ended != 0 => {
                let mut twin = Self::new(&self.story);
                copy(self.folder.path(), twin.folder.path());
                let (applied, _) = twin.fmp(&APPLY);
                twin.check_refusal(ended, applied)?;
            }
            None => {}
        }
        Ok(printed)
    }

    /// Checks that `fmp plan` exits with 3 exactly if the `fmp apply` after it does so before its first step.
    fn check_refusal(&self, planned: i32, applied: i32) -> Result<(), String> {
        if (planned == 3) == (applied == 3 && !self.said.contains("carrying out ")) {
            return Ok(());
        }
        Err(format!("`plan` ended with {planned}, and `apply --yes` with {applied}:\n{}", self.said))
    }

    fn check_output(&self, words: &[&str]) -> Result<(), String> {
        let said = self.said.split_whitespace().collect::<Vec<_>>().join(" ");
        if said.contains(&words.join(" ")) { Ok(()) } else { Err(self.said.clone()) }
    }

    /// Compares an output with the expected one. A long output is split into several files such as `plan-2.txt`, so that each
    /// file is short enough to read.
    fn compare_output(&self, name: &str, printed: &str) -> Result<(), String> {
        let stem = name.strip_suffix(".txt").ok_or("an expected output needs a name that ends with `.txt`")?;
        let pages = pages(printed);
        let surplus = format!("{stem}-{}.txt", pages.len() + 1);
        if self.story.join(&surplus).exists() {
            return Err(format!("{surplus} is not needed: the output is shorter"));
        }
        for (at, page) in (1..).zip(pages) {
            let name = if at == 1 { name.to_owned() } else { format!("{stem}-{at}.txt") };
            self.compare_page(&name, &page)?;
        }
        Ok(())
    }

    fn compare_page(&self, name: &str, printed: &str) -> Result<(), String> {
        let path = self.story.join(name);
        if self.accepts {
            fs::write(&path, printed).unwrap();
        }
        let written = fs::read_to_string(&path).unwrap_or_default();
        if written == printed {
            return Ok(());
        }
        let diff = similar::TextDiff::from_lines(written.as_str(), printed);
        Err(diff.unified_diff().header(name, "printed").to_string())
    }
}

/// Copies a file, or a folder with all its files.
fn copy(from: &Path, to: &Path) {
    if !from.is_dir() {
        _ = fs::copy(from, to).unwrap();
        return;
    }
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let name = entry.unwrap().file_name();
        copy(&from.join(&name), &to.join(&name));
    }
}

/// The largest number of lines in one file with an expected output.
const PAGE: usize = 200;

/// Splits a text into pages. A new page can only begin where a plan begins with other nodes.
fn pages(text: &str) -> Vec<String> {
    let mut parts: Vec<Vec<&str>> = vec![Vec::new()];
    for line in text.lines() {
        if line.contains(" nodes alike: ") {
            parts.push(Vec::new());
        }
        parts.last_mut().unwrap().push(line);
    }
    let mut pages: Vec<Vec<&str>> = vec![Vec::new()];
    for part in parts {
        let page = pages.last_mut().unwrap();
        if page.len() + part.len() > PAGE && !page.is_empty() {
            pages.push(part);
        } else {
            page.extend(part);
        }
    }
    pages.into_iter().map(|lines| lines.into_iter().map(|line| format!("{line}\n")).collect()).collect()
}

#[test]
fn a_long_text_is_split_between_nodes() {
    let group = |name: &str, lines: usize| format!("  2 nodes alike: {name}\n{}", "line\n".repeat(lines));
    let text = format!("head\n{}{}{}", group("a", 100), group("b", 90), group("c", 50));
    let pages = pages(&text);
    assert_eq!(pages.concat(), text);
    assert_eq!(pages.iter().map(|page| page.lines().count()).collect::<Vec<_>>(), [193, 51]);
}

/// Returns the file of a simulated world with seven nodes in sync. The world is created once, and each story copies it.
fn world_in_sync() -> &'static Path {
    static WORLD: OnceLock<(StoryRun, PathBuf)> = OnceLock::new();
    let (_, world) = WORLD.get_or_init(|| {
        let mut stage = StoryRun::new(Path::new(""));
        let (code, _) = stage.fmp(&["apply", "--yes"]);
        assert_eq!(code, 0, "{}", stage.said);
        let world = stage.path_of("cluster.sim.json");
        (stage, world)
    });
    world
}

fn problems_of_story(story: &Path) -> Vec<String> {
    let mut stage = StoryRun::new(story);
    stage.accepts = env::var_os("FMP_ACCEPT").is_some();
    let text = fs::read_to_string(story.join("story")).unwrap();
    for (at, line) in (1..).zip(text.lines()) {
        if let Err(why) = stage.run_line(line) {
            let name = story.file_name().unwrap_or_default().display();
            return vec![format!("{name}, line {at}: {line}\n{why}")];
        }
    }
    Vec::new()
}

/// Plays as many stories at the same time as there are processors, since each command of a story uses only one.
fn problems_of_stories(stories: &[PathBuf]) -> Vec<String> {
    let next = AtomicUsize::new(0);
    let play = || {
        let stories = iter::from_fn(|| stories.get(next.fetch_add(1, Ordering::Relaxed)));
        stories.flat_map(|story| problems_of_story(story)).collect::<Vec<_>>()
    };
    thread::scope(|scope| {
        let players = thread::available_parallelism().map_or(1, NonZero::get);
        let players: Vec<_> = (0..players).map(|_| scope.spawn(play)).collect();
        players.into_iter().flat_map(|player| player.join().unwrap()).collect()
    })
}

#[test]
fn every_story_has_the_expected_outputs() {
    let folders = fs::read_dir(fixtures().join("scenarios")).unwrap();
    let mut stories: Vec<PathBuf> = folders.map(|entry| entry.unwrap().path()).filter(|path| path.is_dir()).collect();
    stories.sort();
    assert!(stories.len() >= 10, "{stories:?}");
    if let Ok(only) = env::var("FMP_STORY") {
        stories.retain(|story| story.ends_with(&only));
    }
    let complaints = problems_of_stories(&stories);
    assert!(complaints.is_empty(), "{}", complaints.join("\n\n"));
}

/// Returns the names of the tests in the table of a README.
fn tests_in_table(readme: &str) -> impl Iterator<Item = &str> {
    let rows = readme.lines().filter(|line| line.starts_with('|') && line.matches('|').count() == 4);
    rows.filter_map(|row| row.split('|').nth(3)).flat_map(|cell| cell.split('`').skip(1).step_by(2))
}

#[test]
fn every_test_that_the_readme_names_exists() {
    let folder = fixtures().join("scenarios");
    let readme = fs::read_to_string(folder.join("README.md")).unwrap();
    let places: Vec<&str> = tests_in_table(&readme).collect();
    assert!(places.len() >= 20, "{places:?}");
    let project = Path::new(env!("CARGO_MANIFEST_DIR"));
    let path = |place: &str| if place.contains('/') { project.join(place) } else { folder.join(place).join("story") };
    let is_there = |place: &&&str| path(place).exists();
    assert_eq!(places.iter().filter(|place| !is_there(place)).collect::<Vec<_>>(), Vec::<&&str>::new());
    assert_eq!(tests_in_table("| a | b | `c`, `d/e` |").collect::<Vec<_>>(), ["c", "d/e"]);
}

#[test]
fn a_story_with_an_unexpected_output_fails() {
    let mut stage = StoryRun::new(&fixtures().join("scenarios"));
    assert!(stage.run_line("graph -> 0").is_ok());
    assert!(stage.run_line("says digraph").is_ok());
    assert!(stage.run_line("says not digraph").is_err());
    assert!(stage.run_line("graph -> 2").is_err());
    assert!(stage.run_line("graph -> 0 README.md").is_err());
    assert!(stage.run_line("dance").is_err());
}
