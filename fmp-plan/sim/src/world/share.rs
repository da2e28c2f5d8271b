//! The shared file system, as the unit on each node mounts it.

use fmp_core::{
    NodeName,
    paths::{SHARE_NOTE, unit::SHARE},
};

use super::{
    World,
    files::{Content, File},
    host::Host,
};

/// The id in the cluster's folder of the share, and the id that a node gives to an empty export.
const ID: &str = "first\n";
const OTHER_ID: &str = "second\n";

impl World {
    /// Lets the server export an empty folder instead of the share, or the share again. Mounts that exist stay.
    pub(crate) fn set_share_empty(&mut self, is_empty: bool) {
        self.is_share_empty = is_empty;
        self.settle();
    }

    /// The nodes on which the unit of the share works.
    pub(crate) fn nodes_with_share(&self) -> impl Iterator<Item = &NodeName> {
        self.hosts.iter().filter(|(_, host)| !host.main && host.answers(SHARE)).map(|(node, _)| node)
    }
}

impl Host {
    /// Does what the unit of the share does while it starts. Returns whether the host refuses what it finds.
    pub(super) fn refuses_share(&mut self, is_empty: bool) -> bool {
        if !self.is_mounting_share() {
            return false;
        }
        let Some(noted) = self.files.get(SHARE_NOTE) else {
            self.put(SHARE_NOTE, File::new(Content::Text(if is_empty { OTHER_ID } else { ID }.into()), 0o644, 0));
            return false;
        };
        (noted.text() == Some(OTHER_ID)) != is_empty
    }

    pub(super) fn is_mounting_share(&self) -> bool {
        self.runs(SHARE) && !self.answers(SHARE) && self.unit_text(SHARE).is_some_and(|text| text.contains(" mount "))
    }
}
