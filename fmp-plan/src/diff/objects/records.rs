//! Decides by FMP's records in the cluster whether a source is installed or upgraded, and which of its Jobs have to run.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    manifest::{
        jobs::{self, Hook, RELEASE_RECORD},
        relations::ObjectView,
    },
    observed::{Api, Fact},
    resource::Object,
    sources::{self, ReleaseRecords, Source},
    spec::{SettingsVersion, Spec},
};

use super::sent::is_created_once;
use crate::diff::handover::image_names;

/// What the records say about an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Recorded {
    /// The object needs no step, whether it exists or not.
    Done,
    /// The object is a hook that has to run, even if it exists.
    Due,
    /// The object is the record of a release that is adopted, because the object with this key exists.
    Adopts(String),
}

/// What a plan is for a release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Event<'s> {
    Install,
    Upgrade,
    /// An upgrade of a release without records. The object with this key may have data, so hooks for the installation must not run.
    Adoption(&'s str),
    /// An earlier release of FMP has applied these very objects, without records. The cluster stays in sync.
    Nothing,
}

/// What sources and their records say about the wanted objects. All other objects are only compared with their manifests.
#[derive(Debug, Default)]
pub(crate) struct Records {
    pub(super) by_key: BTreeMap<String, Recorded>,
    /// The objects that must not change yet, each with the condition to wait for.
    pub(super) doubts: BTreeMap<String, String>,
}

impl Records {
    /// Reads the records about all sources. `api` is `None` before the cluster has an API.
    pub(crate) fn read(spec: &Spec, api: Option<&Api>) -> Self {
        let (stored, mut records) = (Stored(api), Self::default());
        let sources = sources::of(spec);
        for source in &sources {
            let event = source.release.as_ref().map_or(Event::Install, |release| stored.event(source, release));
            let about_name = (event == Event::Install).then(|| stored.doubt_about_name(spec, source, &sources));
            let doubt = source.doubt.clone().or(about_name.flatten());
            for object in &source.objects {
                let recorded = if jobs::is_record(&object.key) {
                    stored.about_record(spec, source, event, object)
                } else {
                    stored.about_job(event, object)
                };
                records.by_key.extend(recorded.map(|recorded| (object.key.clone(), recorded)));
                records.doubts.extend(doubt.clone().map(|until| (object.key.clone(), until)));
            }
        }
        records
    }
}

/// The objects that the API has.
#[derive(Clone, Copy)]
struct Stored<'a>(Option<&'a Api>);

impl<'a> Stored<'a> {
    fn may_exist(self, key: &str) -> bool {
        self.0.and_then(|api| api.objects.get(key)).is_some_and(|seen| *seen != Fact::Absent)
    }

    fn digest(self, key: &str) -> Option<&'a str> {
        Some(&self.0?.objects.get(key)?.known()?.digest)
    }

    /// Whether the object exists and was made from this manifest.
    fn has(self, object: &Object) -> bool {
        self.digest(&object.key) == Some(&object.manifest.digest.to_string())
    }

    fn event<'s>(self, source: &'s Source, release: &ReleaseRecords) -> Event<'s> {
        if self.may_exist(&release.installed) || self.may_exist(&release.adopted) {
            return Event::Upgrade;
        }
        // Earlier releases of FMP wrote no record before the first hook.
        let has_begun = |job: &Object| self.has(job) && Hook::of(job).is_some_and(|hook| !hook.on_upgrade);
        if self.may_exist(&release.installing) || source.objects.iter().any(has_begun) {
            return Event::Install;
        }
        if source.unrecorded.as_ref().is_some_and(|all| self.was_applied(all)) {
            return Event::Nothing;
        }
        let running = source.objects.iter().find(|object| self.may_exist(&object.key) && may_have_data(object));
        running.map_or(Event::Install, |object| Event::Adoption(&object.key))
    }

    /// Whether the cluster runs these objects. A time to live may have deleted a Job, and a person an object without data.
    fn was_applied(self, objects: &[Object]) -> bool {
        let runs = objects.iter().any(|object| self.has(object) && may_have_data(object));
        objects.iter().all(|object| match object.kind() {
            _ if self.may_exist(&object.key) => self.has(object) || is_created_once(&object.tree()),
            "Job" => jobs::record_of(object).is_some(),
            _ => runs && !may_have_data(object),
        })
    }

    /// The condition to wait for, if a new release may be a removed one under another name. The names of its workloads have changed
    /// with it, so FMP can't tell whether its hooks for the installation would meet old data.
    fn doubt_about_name(self, spec: &Spec, source: &Source, all: &[Source]) -> Option<String> {
        let mut hooks = source.objects.iter().filter_map(Hook::of);
        if self.may_exist(&source.release.as_ref()?.installing) || hooks.all(|hook| hook.on_upgrade) {
            return None;
        }
        let wanted: BTreeSet<_> = all.iter().flat_map(|source| &source.objects).map(|object| &object.key).collect();
        let removed = self.0?.objects.iter().filter(|(key, _)| !wanted.contains(key) && self.may_exist(key));
        let mut records = removed.clone().map(|(key, _)| key).filter(|key| key.starts_with(RELEASE_RECORD));
        let record = records.find(|key| !spec.consents.contains(&format!("delete {key}")))?;
        let has_successor = |old: &ObjectView<'_>| {
            source.objects.iter().any(|object| {
                let new = ObjectView { key: &object.key, content: Some(&object.tree()) };
                new.namespace() == old.namespace() && !image_names(new).is_disjoint(&image_names(*old))
            })
        };
        let old = removed
            .filter_map(|(key, seen)| Some(ObjectView { key, content: Some(&seen.known()?.fields.as_ref()?.live) }))
            .find(|old| old.has_pods() && has_successor(old))?;
        Some(format!(
            "the chart has the name `{}` again, since its hooks for the installation may meet the data of {}; or cluster.toml \
             agrees to a new installation with `consent = [\"delete {record}\"]`",
            &record[RELEASE_RECORD.len()..],
            old.key
        ))
    }

    fn about_record(self, spec: &Spec, source: &Source, event: Event<'_>, record: &Object) -> Option<Recorded> {
        let is_needed = match (event, &source.release) {
            (Event::Nothing, _) => false,
            (Event::Adoption(key), Some(release)) if record.key == release.adopted => {
                return Some(Recorded::Adopts(key.to_owned()));
            }
            (_, Some(release)) if record.key == release.adopted => false,
            (_, Some(release)) if record.key == release.installing => event == Event::Install,
            (_, Some(_)) => true,
            // Clusters from before the records stay in sync, and get the record when the Job runs the next time.
            (_, None) => {
                spec.settings >= SettingsVersion::V3
                    || self.may_exist(&record.key)
                    || jobs::recorded_job(record).is_none_or(|(job, digest)| self.digest(&job) != Some(&digest))
            }
        };
        (!is_needed).then_some(Recorded::Done)
    }

    fn about_job(self, event: Event<'_>, job: &Object) -> Option<Recorded> {
        let record = jobs::record_of(job)?;
        // A record that can't be read waits, and its Job with it.
        let is_unknown = self.may_exist(&record.key) && self.digest(&record.key).is_none();
        let has_run = event == Event::Nothing || self.has(&record) || is_unknown;
        if let Some(hook) = Hook::of(job) {
            let is_its_event = if event == Event::Install { hook.on_install } else { hook.on_upgrade };
            return Some(if is_its_event && !has_run { Recorded::Due } else { Recorded::Done });
        }
        let has_run = has_run || self.may_exist(&record.key) && is_created_once(&job.tree());
        (has_run && !self.may_exist(&job.key)).then_some(Recorded::Done)
    }
}

/// Whether an object has data, or pods that may have written to a database.
fn may_have_data(object: &Object) -> bool {
    match object.kind() {
        "PersistentVolumeClaim" => true,
        "Job" => false,
        _ => ObjectView { key: &object.key, content: Some(&object.tree()) }.has_pods(),
    }
}
