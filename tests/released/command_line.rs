//! Every command and every flag that an earlier release's `--help` listed is still accepted.
//!
//! The files in [`HELP`] hold what was printed, each text below the command that printed it. A flag is tried in front of
//! `--help`: a parser that does not know it ends with an error, one that knows it prints the help.

use std::fs;

use crate::today::{Copy, released};

/// What `--help` printed, for every command of a release.
const HELP: [&str; 3] = ["help.txt", "help-e1b755a.txt", "help-c9bed9e.txt"];

/// Values for the flags that do not take `1`.
const VALUES: [(&str, &str); 4] = [
    ("--database", "db:kind=redis,service=db,voters=3"),
    ("--entrance", "web:80"),
    ("--image", "web.tar=web:1"),
    ("--upgrade-from", "1.29.15"),
];

/// A flag as a help text lists it.
#[derive(Debug, PartialEq, Eq)]
struct Flag<'a> {
    /// `-f` and `--file`.
    names: Vec<&'a str>,
    /// Values that it takes. Empty: it takes none.
    values: Vec<&'a str>,
}

/// The flags that a help text lists, but for those that end the program at once.
fn flags(help: &str) -> Vec<Flag<'_>> {
    let mut flags: Vec<Flag<'_>> = Vec::new();
    for line in help.lines().map(str::trim) {
        let words = || line.split([' ', ',']).filter(|word| !word.is_empty());
        let names: Vec<&str> = words().take_while(|word| word.starts_with('-') && *word != "-").collect();
        if !names.is_empty() {
            let takes_value = words().nth(names.len()).is_some_and(|word| word.starts_with('<'));
            let example = VALUES.iter().find(|(flag, _)| names.contains(flag)).map(|(_, value)| *value);
            let values = if takes_value { vec![example.or(default(line)).unwrap_or("1")] } else { Vec::new() };
            flags.push(Flag { names, values });
        } else if let Some(Flag { values, .. }) = flags.last_mut() {
            if line == "Possible values:" {
                values.clear();
            } else if let Some((value, _)) = line.strip_prefix("- ").and_then(|rest| rest.split_once(':')) {
                values.push(value);
            } else if let (["1"], Some(default)) = (values.as_slice(), default(line)) {
                *values = vec![default];
            }
        }
    }
    flags.retain(|flag| !flag.names.contains(&"--help") && !flag.names.contains(&"--version"));
    flags
}

/// What a help text says that a flag is unless told.
fn default(line: &str) -> Option<&str> {
    line.split_once("[default: ")?.1.split([']', ';']).next()
}

#[test]
fn every_command_and_flag_is_still_accepted() {
    let texts = HELP.map(|name| fs::read_to_string(released().join("stored").join(name)).unwrap());
    let folder = Copy::empty();
    let mut tried = 0;
    let mut accepts = |command: &str, flag: &[&str]| {
        let words = command.split(' ').chain(flag.iter().copied()).filter(|word| !word.is_empty());
        let ended = folder.fmp(words.chain(["--help"]));
        assert_eq!(ended.code, 0, "fmp {command} {flag:?}:\n{}", ended.stderr);
        tried += 1;
    };
    for block in texts.iter().flat_map(|text| text.split("$ fmp ").skip(1)) {
        let (command, help) = block.split_once('\n').unwrap();
        let command = command.trim_end_matches("--help").trim();
        accepts(command, &[]);
        for Flag { names, values } in flags(help) {
            for name in names {
                if values.is_empty() {
                    accepts(command, &[name]);
                }
                values.iter().for_each(|value| accepts(command, &[name, value]));
            }
        }
    }
    assert!(tried > 400, "{tried}");
    let unknown = folder.fmp(["plan", "--smell", "--help"]);
    assert_eq!(unknown.code, 1, "an unknown flag is an error: {}", unknown.stdout);
}

/// kubeconfigs that people keep call this command, which no help lists.
#[test]
fn what_a_kubeconfig_calls_is_still_accepted() {
    let ended = Copy::empty().fmp(["--file", "cluster.toml", "--lock", "bundle.lock", "credential", "--help"]);
    assert_eq!(ended.code, 0, "{}", ended.stderr);
}

#[test]
fn a_help_text_is_understood() {
    let help = "Options:\n      --format <FORMAT>\n          How to show it\n\n          Possible values:\n          \
                - text: For people\n          - json: For programs\n\n          [default: text]\n\n  -y, --yes\n          \
                Do not ask\n\n  -f, --file <PATH>  The file [default: a.toml; b.toml for others]\n\n  -h, --help\n          Print help\n";
    let flag = |names: &[&'static str], values: &[&'static str]| Flag { names: names.into(), values: values.into() };
    let expected =
        [flag(&["--format"], &["text", "json"]), flag(&["-y", "--yes"], &[]), flag(&["-f", "--file"], &["a.toml"])];
    assert_eq!(flags(help), expected);
}
