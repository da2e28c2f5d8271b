//! Writes the journal to its file.

use std::{
    fs::{File, OpenOptions, Permissions},
    io::{self, Write as _},
    os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _},
    path::PathBuf,
};

use fmp_exec::{
    Progress,
    journal::{Header, Line},
};

/// The mode of the journal: only its owner may read it, because it names hosts and addresses.
const MODE: u32 = 0o600;

/// The journal's file, with one line for each event of a run. After a write fails, the run continues without a journal: the
/// journal is only a help, and a full disk on this computer must not stop the run.
#[derive(Debug, Default)]
pub(super) struct Journal {
    file: Option<File>,
    problem: Option<io::Error>,
}

impl Journal {
    /// Opens the journal's file at `path` and writes the header line that identifies the run.
    pub(super) fn open(path: Option<(PathBuf, Header)>) -> Self {
        let mut journal = Self::default();
        if let Some((path, header)) = path {
            match OpenOptions::new().create(true).append(true).mode(MODE).open(path) {
                Ok(file) => {
                    // Earlier releases created journals that all users can read. A special file keeps its mode.
                    if file.metadata().is_ok_and(|seen| seen.is_file()) {
                        _ = file.set_permissions(Permissions::from_mode(MODE));
                    }
                    journal.file = Some(file);
                }
                Err(error) => journal.problem = Some(error),
            }
            // The new line begins with a line break, because the last line of the previous run may be incomplete after a full
            // disk or a power failure.
            journal.append(&format!("\n{}", Line::Run(header).encode()));
        }
        journal
    }

    /// Adds one line for each event in `news`, all with one write.
    pub(super) fn write(&mut self, news: &[Progress]) {
        if self.file.is_some() && !news.is_empty() {
            let lines: String = news.iter().map(|progress| Line::Progress(progress.clone()).encode()).collect();
            self.append(&lines);
        }
    }

    fn append(&mut self, lines: &str) {
        if let Some(file) = &mut self.file
            && let Err(error) = file.write_all(lines.as_bytes())
        {
            self.file = None;
            self.problem = Some(error);
        }
    }

    /// Returns why the journal lacks lines, or `None` if the journal is complete.
    pub(super) fn problem(self) -> Option<io::Error> {
        self.problem
    }
}

#[cfg(test)]
mod tests {
    use std::{fs, os::unix::fs::MetadataExt as _};

    use fmp_core::Digest;
    use fmp_exec::journal::FORMAT;

    use super::*;

    #[test]
    fn only_the_owner_can_read_the_journal() {
        let folder = tempfile::tempdir().unwrap();
        let (new, earlier) = (folder.path().join("new"), folder.path().join("earlier"));
        fs::write(&earlier, "{}\n").unwrap();
        fs::set_permissions(&earlier, Permissions::from_mode(0o644)).unwrap();
        for path in [new, earlier] {
            let header =
                Header { format: FORMAT, cluster: "lab".to_owned(), plan: Digest::of("a"), epoch: 1, began: 0 };
            assert!(Journal::open(Some((path.clone(), header))).problem().is_none());
            assert_eq!(fs::metadata(&path).unwrap().mode() & 0o777, MODE);
        }
    }
}
