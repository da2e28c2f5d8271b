//! Finds out which of the cluster's etcds runs now. A new etcd begins when a backup is restored, or when an empty etcd replaces a
//! lost one. For each etcd after the first, FMP writes a note: a file named by the etcd's number.

use std::{fs, path::Path, time::UNIX_EPOCH};

use fmp_core::host_program::backup::BackupSettings;

/// The folder with the notes. It is beside the file with the cluster's id.
const NOTES: &str = "etcd";

/// The etcd that runs now.
pub(super) struct Generation {
    pub(super) number: u32,
    /// When this host got its note, in seconds since 1970. The first etcd has no note, and the time 0.
    noted: u64,
}

impl Generation {
    pub(super) fn of(settings: &BackupSettings) -> Self {
        let folder = fs::read_dir(Path::new(&settings.cluster_id).with_file_name(NOTES));
        let read = |note: fs::DirEntry| {
            let number = note.file_name().to_str()?.parse().ok()?;
            let written = note.metadata().and_then(|note| note.modified()).ok();
            let noted = written.and_then(|time| time.duration_since(UNIX_EPOCH).ok()).unwrap_or_default().as_secs();
            Some(Self { number, noted })
        };
        let newest = folder.into_iter().flatten().flatten().filter_map(read).max_by_key(|etcd| etcd.number);
        newest.unwrap_or(Self { number: 1, noted: 0 })
    }

    /// The time in seconds since 1970 after which backups with this number belong to this etcd.
    ///
    /// If all machines were lost, so were their notes, and an earlier etcd may have had the same number. A note from later than
    /// `now` was written while the clock was ahead, and is ignored.
    pub(super) const fn began(&self, now: u64) -> u64 {
        if self.noted <= now { self.noted } else { 0 }
    }
}
