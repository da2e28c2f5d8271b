//! Decides by FMP's records whether a Job has to run.

use fmp_core::{
    manifest::jobs::{self, Hook},
    observed::{Api, Fact, ObjectSeen},
    resource::Object,
    spec::{SettingsVersion, Spec},
};

/// What the records say about an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Recorded {
    /// The object is compared like any other.
    Nothing,
    /// The object needs no step, whether it exists or not.
    Done,
    /// The object is a hook that has to run, even if it exists.
    Due,
}

/// Reads the records about `wanted`. `api` is `None` before the cluster has an API.
pub(super) fn recorded(spec: &Spec, api: Option<&Api>, wanted: &Object) -> Recorded {
    let seen = |key: &str| api?.objects.get(key).and_then(Fact::known);
    let has_digest = |seen: &ObjectSeen, digest: &str| seen.digest == digest;
    if let Some((job, digest)) = jobs::recorded_job(wanted) {
        // Earlier releases wrote no records. Their clusters stay in sync, and get the record when the Job runs the next time.
        let is_from_earlier_release = spec.settings < SettingsVersion::V3
            && seen(&wanted.key).is_none()
            && seen(&job).is_some_and(|job| has_digest(job, &digest) && !is_hook(job));
        return if is_from_earlier_release { Recorded::Done } else { Recorded::Nothing };
    }
    let Some(record) = jobs::record_of(wanted) else { return Recorded::Nothing };
    let has_run = seen(&record.key).is_some_and(|seen| has_digest(seen, &record.manifest.digest.to_string()));
    if let Some(hook) = Hook::of(wanted) {
        let is_its_event = if seen(&hook.release_record).is_some() { hook.on_upgrade } else { hook.on_install };
        return if is_its_event && !has_run { Recorded::Due } else { Recorded::Done };
    }
    let has_run = has_run || seen(&record.key).is_some() && super::sent::is_created_once(&wanted.tree());
    if has_run && seen(&wanted.key).is_none() { Recorded::Done } else { Recorded::Nothing }
}

fn is_hook(job: &ObjectSeen) -> bool {
    job.fields.as_ref().is_some_and(|fields| fmp_core::manifest::annotation(&fields.live, jobs::HOOK).is_some())
}
