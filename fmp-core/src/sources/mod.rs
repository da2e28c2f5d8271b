//! The sources of objects that `cluster.toml` names: folders of manifests, kustomizations, charts and the platform.
//!
//! Each becomes a [`Source`]. The code that orders, tries, compares and deletes objects does not know which of them it has.

mod platform;
mod stages;

use std::collections::BTreeSet;

use crate::{
    manifest::jobs::{self, ADOPTION_RECORD, Hook, INSTALL_RECORD, RELEASE_RECORD},
    resource::Object,
    spec::Spec,
};

/// Objects that are installed and upgraded together.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Source {
    /// The path that `cluster.toml` names.
    pub path: String,
    /// All objects, with the records that FMP keeps about them.
    pub objects: Vec<Object>,
    /// The records of the release, if the source may have hooks.
    pub release: Option<ReleaseRecords>,
    /// The condition to wait for, if these objects may not be those that the user means.
    pub doubt: Option<String>,
    /// The objects as earlier releases of FMP applied them, if these kept no records about such a source.
    pub unrecorded: Option<Vec<Object>>,
    /// The keys of objects that come before all hooks, besides those of the usual kinds.
    early: BTreeSet<String>,
}

/// The keys of the records that tell an installation from an upgrade, also after an interrupted run.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct ReleaseRecords {
    /// FMP writes this record first if none of the release's workloads exists.
    pub installing: String,
    /// FMP writes this record first if one of them exists, as after a chart got another name.
    pub adopted: String,
    /// FMP writes this record last.
    pub installed: String,
}

/// All sources of a cluster.
pub fn of(spec: &Spec) -> Vec<Source> {
    let folders = spec.components.manifests.iter().map(|(name, folder)| Source {
        path: folder.path.clone(),
        objects: folder.objects.clone(),
        doubt: spec.origins.doubts.get(name).cloned(),
        ..Source::default()
    });
    folders.chain(spec.platform.iter().map(platform::source)).map(Source::with_records).collect()
}

/// The path and the [doubt](Source::doubt) of each source that has one. Unlike [`of`], this copies no objects.
#[doc(hidden)]
pub fn doubts(spec: &Spec) -> impl Iterator<Item = (&String, &String)> {
    spec.components.manifests.iter().filter_map(|(name, folder)| Some((&folder.path, spec.origins.doubts.get(name)?)))
}

impl Source {
    fn with_records(mut self) -> Self {
        let mut records: Vec<Object> = self.objects.iter().filter_map(jobs::record_of).collect();
        if let Some(name) = self.objects.iter().find_map(|object| object.key.strip_prefix(RELEASE_RECORD)) {
            let [installing, adopted, installed] =
                [INSTALL_RECORD, ADOPTION_RECORD, RELEASE_RECORD].map(|prefix| format!("{prefix}{name}"));
            let mut hooks = self.objects.iter().filter_map(Hook::of);
            // For other sources an installation and an upgrade are the same.
            if self.unrecorded.is_some() || hooks.any(|hook| hook.on_install != hook.on_upgrade) {
                records.extend([&installing, &adopted].map(|key| jobs::record(key, [("release", name)])));
            }
            self.release = Some(ReleaseRecords { installing, adopted, installed });
        }
        self.objects.append(&mut records);
        self
    }
}
