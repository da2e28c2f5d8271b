//! Runs parts of the repository's scripts, with test programs instead of the system's programs.

#![expect(clippy::unwrap_used, reason = "an unexpected error makes a test fail")]

use std::{
    fs,
    os::unix::fs::PermissionsExt as _,
    path::Path,
    process::{Command, Output},
};

/// Runs `script` after the scripts in `scripts/lib`. The script uses the programs in `folder` before the programs of this
/// computer.
fn run(folder: &Path, script: &str) -> Output {
    let parts =
        ["common", "prerequisites", "room", "leftovers", "parts"].map(|part| format!(". scripts/lib/{part}.sh\n"));
    let path = format!("{}:{}", folder.display(), std::env::var("PATH").unwrap_or_default());
    Command::new("bash")
        .args(["-euo", "pipefail", "-c", &format!("{}{script}", parts.concat())])
        .current_dir(env!("CARGO_MANIFEST_DIR"))
        .env("PATH", path)
        .env("HOME", folder)
        .env_remove("CARGO_TARGET_DIR")
        .output()
        .unwrap()
}

fn all_output(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

fn write_program(folder: &Path, name: &str, text: &str) {
    let path = folder.join(name);
    fs::write(&path, format!("#!/bin/sh\n{text}\n")).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
}

/// Creates a folder with test programs that simulate a disk. The disk has `free` GB of free space, and each existing folder uses
/// 1 GB.
fn folder_with_test_disk(free: u32) -> tempfile::TempDir {
    let folder = tempfile::tempdir().unwrap();
    let df = format!("case $* in *target*) printf 'Mounted on\\n/\\n' ;; *) printf ' Avail\\n   {free}\\n' ;; esac");
    write_program(folder.path(), "df", &df);
    write_program(folder.path(), "du", "printf '1\\t%s\\n' x");
    folder
}

#[test]
fn a_run_without_enough_free_space_does_not_begin_and_says_how_much_it_needs() {
    let folder = folder_with_test_disk(5);
    let refused = run(folder.path(), "target=/nowhere; need_room machines; echo begun");
    assert!(!refused.status.success() && !all_output(&refused).contains("begun"), "{}", all_output(&refused));
    assert!(
        all_output(&refused).contains("GB are needed on /, but only 5 GB are free: /nowhere"),
        "{}",
        all_output(&refused)
    );
    let folder = folder_with_test_disk(40);
    let granted = run(folder.path(), "target=/nowhere; need_room machines; echo begun");
    assert!(granted.status.success() && all_output(&granted).contains("begun"), "{}", all_output(&granted));
}

#[test]
fn existing_files_need_no_free_space() {
    let folder = folder_with_test_disk(4);
    let place = folder.path().join("target");
    assert!(!run(folder.path(), &format!("target={}; need_room", place.display())).status.success());
    fs::create_dir(&place).unwrap();
    let granted = run(folder.path(), &format!("target={}; need_room", place.display()));
    assert!(granted.status.success(), "{}", all_output(&granted));
}

#[test]
fn a_missing_package_is_reported_and_does_not_end_the_script() {
    let folder = tempfile::tempdir().unwrap();
    let script = "can_install() { false; }; echo \"[$(needs sh:dash)][$(needs sh:dash no-such-program:its-package)]\"";
    let output = run(folder.path(), script);
    assert!(output.status.success() && all_output(&output) == "[][needs its-package]\n", "{}", all_output(&output));
    let output = run(folder.path(), &script.replace("false", "true"));
    assert_eq!(all_output(&output), "[][]\n", "a package that can be installed was reported");
}

/// Checks the reported result of a part of the tests whose command prints `says`.
#[track_caller]
fn check_reported_result(says: &str, result: &str, ends: &str) {
    let folder = tempfile::tempdir().unwrap();
    let script = format!("part it 60 printf 'test result: {says}\\n'; conclude || true");
    let script = format!("target={}; logs=$target; {script}", folder.path().display());
    let output = all_output(&run(folder.path(), &script));
    assert!(output.contains(&format!("it: {result}\n")) && output.trim_end().ends_with(ends), "{output}");
}

#[test]
fn a_part_without_any_test_fails() {
    check_reported_result("ok. 3 passed; 0 failed; 2 ignored", "ok", "3 passed, 0 failed");
    for says in ["ok. 0 passed; 0 failed; 3 ignored", "ok. 0 passed; 0 failed; 0 ignored"] {
        check_reported_result(says, "FAILED: no test of it ran", "0 passed, 1 failed");
    }
}

#[test]
fn a_skipped_test_does_not_count_as_passed() {
    check_reported_result("ok. 3 passed; 0 failed\\nskipped: it needs dnf", "ok", "2 passed, 0 failed, 1 skipped");
}

#[test]
fn only_machines_of_the_tests_count_as_leftovers() {
    let folder = tempfile::tempdir().unwrap();
    for place in ["fmp-real/machines/main-1", "fmp-real-b/machines", "fmp-local/machines/main-1", "mine/machines/a"] {
        fs::create_dir_all(folder.path().join(place)).unwrap();
    }
    let script = format!("local_machines={}; left_behind", folder.path().display());
    assert_eq!(all_output(&run(folder.path(), &script)), "fmp-real\n");
}

#[test]
fn the_local_cluster_is_simulated_if_the_computer_can_not_run_machines() {
    let folder = tempfile::tempdir().unwrap();
    write_program(folder.path(), "unshare", "exit 1");
    write_program(folder.path(), "cargo", "exit 0");
    fs::create_dir(folder.path().join("debug")).unwrap();
    std::os::unix::fs::symlink(env!("CARGO_BIN_EXE_fmp"), folder.path().join("debug/fmp")).unwrap();
    let script = format!("export CARGO_TARGET_DIR={}; ./scripts/local-cluster", folder.path().display());
    let output = run(folder.path(), &script);
    assert!(output.status.success(), "{}", all_output(&output));
    let told = String::from_utf8(output.stdout).unwrap();
    assert!(told.contains("this computer can't run machines: ") && told.contains("in the simulator"), "{told}");
    assert!(told.trim_end().ends_with("in sync: nothing to do"), "{told}");
}

#[test]
fn only_one_test_run_is_possible_at_a_time_and_a_killed_one_does_not_block() {
    let folder = tempfile::tempdir().unwrap();
    let lock = folder.path().join("lock");
    let script = format!("only_run {}; echo begun", lock.display());
    let first = fs::File::create(&lock).unwrap();
    first.lock().unwrap();
    let refused = run(folder.path(), &script);
    assert!(
        !refused.status.success() && all_output(&refused).contains("another test run is in progress"),
        "{}",
        all_output(&refused)
    );
    drop(first);
    let granted = run(folder.path(), &script);
    assert_eq!(all_output(&granted), "begun\n");
}

#[test]
fn a_process_that_outlives_its_part_does_not_keep_the_lock() {
    let folder = tempfile::tempdir().unwrap();
    let (lock, place) = (folder.path().join("lock"), folder.path().display());
    let leaves = "setsid sh -c 'sleep 60' & echo $! >$target/left";
    let script = format!("target={place}; logs=$target; only_run {}; part it 60 sh -c \"{leaves}\"", lock.display());
    let output = run(folder.path(), &script.replace("$!", "\\$!"));
    let left = fs::read_to_string(folder.path().join("left")).unwrap_or_else(|_| panic!("{}", all_output(&output)));
    let is_free = fs::File::open(&lock).unwrap().try_lock().is_ok();
    Command::new("kill").arg(left.trim()).status().unwrap();
    assert!(is_free, "{}", all_output(&output));
}

/// Returns the name and the text of each patch in `tests/mutants`.
fn mutants() -> Vec<(String, String)> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/mutants");
    let files = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap());
    files.map(|file| (file.file_name().into_string().unwrap(), fs::read_to_string(file.path()).unwrap())).collect()
}

/// Checks with git whether a patch can be applied. Git must not use a repository above this folder, because there git would skip
/// all files and succeed.
fn check_patch(name: &str) -> Output {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    Command::new("git")
        .args(["apply", "--check", "--verbose", &format!("tests/mutants/{name}")])
        .current_dir(here)
        .env("GIT_CEILING_DIRECTORIES", here.parent().unwrap_or(here))
        .env("LC_ALL", "C")
        .env_remove("GIT_DIR")
        .env_remove("GIT_WORK_TREE")
        .env_remove("GIT_INDEX_FILE")
        .output()
        .unwrap()
}

#[test]
fn every_mutant_applies_to_the_current_files() {
    let all = mutants();
    assert!(all.len() >= 12, "{}", all.len());
    for (name, patch) in all {
        let output = check_patch(&name);
        assert!(output.status.success(), "write {name} anew: {}", all_output(&output));
        let touched: Vec<&str> = patch.lines().filter_map(|line| line.strip_prefix("+++ b/")).collect();
        assert!(!touched.is_empty(), "{name} changes nothing");
        for file in touched {
            assert!(
                all_output(&output).contains(&format!("Checking patch {file}...")),
                "{name}: {}",
                all_output(&output)
            );
        }
    }
}

/// A unit test is close to the changed line and finds the bug only there. A test of a property must find the bug too, because
/// such a test also finds the same bug in other places.
#[test]
fn every_mutant_is_found_by_a_property() {
    for (name, patch) in mutants() {
        let kills: Vec<&str> = patch.lines().filter_map(|line| line.strip_prefix("# kills: cargo test ")).collect();
        assert!(kills.iter().any(|tests| tests.starts_with("-p fmp-sim ")), "{name}: {kills:?}");
    }
}
