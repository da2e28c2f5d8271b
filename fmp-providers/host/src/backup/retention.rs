//! Decides which backups are deleted.
//!
//! Only backups of the same etcd are deleted. So the backups of a lost etcd stay after the cluster got an empty one. Backups of
//! another cluster with the same name stay too: that cluster may share the location, or may be the one that was lost.

use std::{ffi::OsStr, fs, io, path::Path};

use fmp_core::host_program::{
    Problem,
    backup::{BackupSettings, id_and_time_of_backup},
};

use super::{at, generation::Generation};

/// The largest difference between the clocks of two mains that share a directory. A backup from later than this was made while the
/// clock of its main was ahead.
const CLOCKS_DIFFER_S: u64 = 3_600;

/// Deletes the oldest backups in the directory, except for the one at `made`, which is the newest.
pub(super) fn delete_oldest(settings: &BackupSettings, made: &Path) -> Result<(), Problem> {
    let directory = Path::new(&settings.directory);
    let entries = || fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>();
    let names = entries().map_err(at(directory))?.into_iter().filter_map(|entry| entry.file_name().into_string().ok());
    let made = made.file_name().and_then(OsStr::to_str).unwrap_or_default();
    let Some((own_id, now)) = id_and_time_of_backup(&settings.cluster, made) else { return Ok(()) };
    let since = Generation::of(settings).began(now);
    let earlier = names.filter(|name| name != made).filter_map(|name| {
        let (_, time) =
            id_and_time_of_backup(&settings.cluster, &name).filter(|(id, time)| *id == own_id && *time >= since)?;
        // The real age of a backup with a time in the future is unknown. It counts as the oldest and is deleted first.
        let time = if time > now + CLOCKS_DIFFER_S { 0 } else { time };
        Some((time, name))
    });
    for name in superfluous(earlier.collect(), settings.keep) {
        let path = directory.join(name);
        fs::remove_file(&path).map_err(at(&path))?;
    }
    Ok(())
}

/// Returns the names of the backups to delete so that `keep` backups remain. `earlier` lists the earlier backups with their
/// times. The new backup is not in this list, but counts toward `keep`.
pub(super) fn superfluous(mut earlier: Vec<(u64, String)>, keep: u16) -> Vec<String> {
    earlier.sort_unstable_by(|one, other| other.cmp(one));
    earlier.into_iter().skip(usize::from(keep).saturating_sub(1)).map(|(_, name)| name).collect()
}
