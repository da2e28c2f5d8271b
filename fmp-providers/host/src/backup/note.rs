//! The status file that records how the last backup ended.

use std::{fs, fs::File};

use fmp_core::host_program::{Problem, ProblemKind, backup::BackupNote};

use crate::answer::Answer as _;

/// Reads the note. One that is missing or damaged counts as empty.
pub(super) fn read(path: &str) -> BackupNote {
    let note = fs::read(path).ok().and_then(|note| serde_json::from_slice(&note).ok());
    note.unwrap_or(BackupNote { began: 0, made: None, problem: None, stored: None })
}

/// Changes the note. Another program may change it at the same time: one makes a backup while one stores an earlier one. The file is
/// replaced at once, so that no program reads half of it.
pub(super) fn change(path: &str, change: impl FnOnce(&mut BackupNote)) -> Result<(), Problem> {
    let lock_path = format!("{path}.changing");
    let lock = File::create(&lock_path).map_err(Problem::file(&lock_path))?;
    lock.lock().map_err(Problem::file(&lock_path))?;
    let mut note = read(path);
    change(&mut note);
    let text = serde_json::to_string(&note).map_err(|error| Problem::new(ProblemKind::Input, error))?;
    let new = format!("{path}.new");
    fs::write(&new, text + "\n").and_then(|()| fs::rename(&new, path)).map_err(Problem::file(path))
}
