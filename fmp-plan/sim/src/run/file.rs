//! `cluster.toml` while a person changes it during a simulated run. A process reads the file when it starts, and keeps this
//! version until it ends.

use std::{collections::BTreeMap, sync::Arc};

use fmp_core::{profile::Profiles, spec};

use super::{Case, FutureEvent, Simulation};
use crate::fault::{FileEdit, LOSE_ETCD};

/// The text of `cluster.toml`, and the changes that are in it now.
#[derive(Debug)]
pub(crate) struct ClusterFile {
    text: String,
    profiles: Arc<Profiles>,
    /// The cluster that the file describes without any change.
    case: Arc<Case>,
    /// The current changes, by the number of the fault that made each.
    edits: BTreeMap<usize, FileEdit>,
    /// Whether the file has changed since a process last read it.
    is_unread: bool,
}

impl ClusterFile {
    /// Wraps a `cluster.toml` that no fault has edited yet. `case` is the cluster that its text describes.
    pub(crate) const fn new(text: String, profiles: Arc<Profiles>, case: Arc<Case>) -> Self {
        Self { text, profiles, case, edits: BTreeMap::new(), is_unread: false }
    }

    /// The cluster that the file describes with its current changes, or the mistakes in the file.
    fn read(&self) -> Result<Arc<Case>, String> {
        if self.edits.is_empty() {
            return Ok(self.case.clone());
        }
        let text = self.edits.values().fold(self.text.clone(), |text, edit| edit.apply(&text));
        let spec = spec::parse("cluster.toml", &text, &self.profiles).map_err(|problems| format!("{problems:?}"))?;
        Case::new(spec, self.case.lock.clone()).map(Arc::new).map_err(|error| error.to_string())
    }
}

impl Simulation {
    /// Lets faults change this file from now on.
    pub(crate) fn use_cluster_file(&mut self, file: ClusterFile) {
        self.file = Some(file);
    }

    /// Applies the change of the fault with the number `at` to the file.
    pub(crate) fn edit_file(&mut self, at: usize, edit: &FileEdit) {
        let edit = match edit {
            FileEdit::Agree(consent) if consent == LOSE_ETCD => match self.world.etcd_name() {
                Some(name) => FileEdit::Agree(format!("{LOSE_ETCD} {name}")),
                None => return,
            },
            other => other.clone(),
        };
        if let Some(file) = &mut self.file {
            file.edits.insert(at, edit);
            file.is_unread = true;
        }
    }

    /// Takes back the change that the fault with the number `at` made.
    pub(crate) fn restore_file(&mut self, at: usize) {
        if let Some(file) = &mut self.file {
            file.is_unread |= file.edits.remove(&at).is_some();
        }
    }

    /// Reads the file again for a new process, if no other process is working. Otherwise the lease would refuse the new process
    /// anyway. A file with mistakes is refused too, and the last valid version remains in use.
    pub(super) fn read_file(&mut self) {
        let is_read =
            |coming: &FutureEvent| matches!(coming, FutureEvent::RoundObserved(..) | FutureEvent::StartRound(Some(_)));
        let is_idle = self.controllers.is_empty() && !self.queue.any(is_read);
        let Some(file) = self.file.as_mut().filter(|file| is_idle && file.is_unread) else { return };
        file.is_unread = false;
        match file.read() {
            Ok(case) => {
                self.world.follow_cluster_file(&case.spec);
                self.want(case);
                self.note(|| "cluster.toml is read again".to_owned());
            }
            Err(why) => self.note(|| format!("cluster.toml has mistakes: {why}")),
        }
    }
}
