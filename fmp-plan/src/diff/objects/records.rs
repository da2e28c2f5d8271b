//! Decides by FMP's records in the cluster whether a source is installed or upgraded, and which of its Jobs have to run.

use std::collections::BTreeMap;

use fmp_core::{
    manifest::{
        jobs::{self, Hook},
        relations::ObjectView,
    },
    observed::{Api, Fact},
    resource::Object,
    sources::{self, ReleaseRecords, Source},
    spec::{SettingsVersion, Spec},
};

use super::sent::is_created_once;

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
        for source in sources::of(spec) {
            let event = source.release.as_ref().map_or(Event::Install, |release| stored.event(&source, release));
            for object in &source.objects {
                let recorded = if jobs::is_record(&object.key) {
                    stored.about_record(spec, &source, event, object)
                } else {
                    stored.about_job(event, object)
                };
                records.by_key.extend(recorded.map(|recorded| (object.key.clone(), recorded)));
                records.doubts.extend(source.doubt.clone().map(|until| (object.key.clone(), until)));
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
        if source.unrecorded.as_ref().is_some_and(|all| all.iter().all(|object| self.was_applied(object))) {
            return Event::Nothing;
        }
        let running = source.objects.iter().find(|object| self.may_exist(&object.key) && may_have_data(object));
        running.map_or(Event::Install, |object| Event::Adoption(&object.key))
    }

    /// Whether an object is in sync, or is a Job that its time to live may have deleted.
    fn was_applied(self, object: &Object) -> bool {
        if self.may_exist(&object.key) {
            self.has(object) || is_created_once(&object.tree())
        } else {
            jobs::record_of(object).is_some()
        }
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
