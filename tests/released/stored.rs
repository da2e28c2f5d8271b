//! Folders that users of an earlier release have: a cluster with what belongs to it, opened by today's program.
//!
//! `README.md` beside this file says how such a folder is read.

use std::{fs, path::Path};

use fmp::planner::{codec, fact, plan::Premise};
use serde_json::Value;

use crate::{
    json_shape,
    today::{Copy, Ended, released},
};

/// Lines whose result was wrong and has been corrected since: the folder, the line, the right exit code, and why. What such a
/// line printed is not compared.
const CORRECTED: &[(&str, &str, i32, &str)] = &[
    ("leaving", "plan --observed observed.json --check plan.txt -> 0", 2, KEYS),
    ("leaving", "plan --check plan.txt -> 0", 2, KEYS),
    ("settings-2", "backup -> 1", 0, PRACTICE),
    ("settings-2", "backup list -> 1", 0, PRACTICE),
    ("upgrade", "plan --observed observed.json --check plan.txt -> 0", 2, ADMINISTRATORS),
    ("upgrade", "plan --check plan.txt -> 0", 2, ADMINISTRATORS),
];
const ADMINISTRATORS: &str =
    "administrators had no rights until the end of the plan, since their new group got them last";
const PRACTICE: &str = "a simulated cluster refused backups, although every command was said to work there";
const KEYS: &str = "a node left with valid certificates and keys of the cluster, which the plan deletes now";

/// Plays the `story` of a folder: what is wrong, if anything.
fn play(folder: &Path) -> Result<(), String> {
    let copy = Copy::of(folder);
    let story = fs::read_to_string(folder.join("story")).map_err(|error| error.to_string())?;
    for line in story.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let (command, expected) = line.split_once(" -> ").ok_or_else(|| format!("{line}: there is no ` -> `"))?;
        let (code, kept) = expected.split_once(' ').map_or((expected, None), |(code, kept)| (code, Some(kept)));
        let corrected = CORRECTED.iter().find(|(of, wrong, ..)| folder.ends_with(of) && *wrong == line);
        let code = corrected.map_or_else(|| code.to_owned(), |(_, _, right, _)| right.to_string());
        let ended = copy.fmp_with_programs(released().join("stand-ins"), command.split(' '));
        if !code.split('|').any(|code| ended.code.to_string() == code) {
            let Ended { code, stdout, stderr } = ended;
            return Err(format!("{line}\nended with {code}:\n{stdout}{stderr}"));
        }
        if let Some(kept) = kept.filter(|_| corrected.is_none()) {
            let was = fs::read_to_string(folder.join(kept)).map_err(|error| format!("{kept}: {error}"))?;
            printed(kept, &was, &ended.stdout).map_err(|why| format!("{line}\n{why}"))?;
        }
    }
    Ok(())
}

/// Whether the JSON that is printed `now` has all that it had then.
fn printed(kept: &str, was: &str, now: &str) -> Result<(), String> {
    let read = if kept.ends_with(".jsonl") { read_lines } else { read };
    let missing = json_shape::missing(&read(was)?, &read(now)?);
    if missing.is_empty() { Ok(()) } else { Err(missing.join("\n")) }
}

fn read(text: &str) -> Result<Value, String> {
    serde_json::from_str(text).map_err(|error| format!("no JSON: {error}"))
}

fn read_lines(text: &str) -> Result<Value, String> {
    text.lines().map(read).collect::<Result<Vec<Value>, String>>().map(Value::Array)
}

/// Plans of format 1 are compared by these words.
#[test]
fn the_words_of_stored_facts_are_still_the_same() {
    let first = ["everything-new", "leaving", "new", "replaced", "upgrade"].map(|folder| (folder, "plan.json"));
    let later = ["settings-2-keys", "settings-2-upgrade"].map(|folder| (folder, "plan-1.json"));
    for (folder, plan) in first.into_iter().chain(later) {
        let text = |name: &str| fs::read_to_string(released().join("stored").join(folder).join(name)).unwrap();
        let plan = codec::read(&text(plan)).unwrap();
        let observed = serde_json::from_str(&text("observed.json")).unwrap();
        for Premise { key, value, .. } in &plan.basis.facts {
            assert_eq!(fact::read(&observed, key), *value, "{folder}: {key}");
        }
    }
}

#[test]
fn what_users_stored_opens_and_works() {
    let folders = fs::read_dir(released().join("stored")).unwrap().map(|entry| entry.unwrap().path());
    let mut folders: Vec<_> = folders.filter(|path| path.is_dir()).collect();
    folders.sort();
    assert!(folders.len() >= 5, "{folders:?}");
    let problems = std::thread::scope(|scope| {
        let play = |folder| scope.spawn(move || play(folder).map_err(|why| format!("{}: {why}\n", folder.display())));
        let playing: Vec<_> = folders.iter().map(|folder| play(folder.as_path())).collect();
        playing.into_iter().filter_map(|story| story.join().unwrap().err()).collect::<String>()
    });
    assert!(problems.is_empty(), "\n{problems}");
}
