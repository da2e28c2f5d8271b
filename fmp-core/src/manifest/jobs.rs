//! Jobs that must not run again just because they are gone or have ended: hooks of charts, and Jobs with a time to live.
//!
//! FMP applies a record after such a Job. The record is a `ConfigMap` with the digest of the Job's manifest.

use std::collections::BTreeMap;

use super::annotation;
use crate::{resource::Object, tree::Tree};

/// The annotation of a hook with its events, such as `pre-install,pre-upgrade`. FMP adds it when it renders a chart.
pub const HOOK: &str = "fmp.io/hook";

/// The annotation of a hook with the name of its release.
pub(super) const RELEASE: &str = "fmp.io/release";

/// The beginning of the keys of records of Jobs.
pub const JOB_RECORD: &str = "ConfigMap/kube-system/fmp-job.";

/// The beginning of the keys of records which say that a chart was installed completely.
#[doc(hidden)]
pub const RELEASE_RECORD: &str = "ConfigMap/kube-system/fmp-chart.";

/// The beginning of the keys of records which say that FMP has begun to install a release.
pub(crate) const INSTALL_RECORD: &str = "ConfigMap/kube-system/fmp-install.";

/// The beginning of the keys of records which say that the workloads of a release existed before its records.
pub(crate) const ADOPTION_RECORD: &str = "ConfigMap/kube-system/fmp-adopted.";

/// Whether the object with this key is the record of a Job or of a release.
#[doc(hidden)]
pub fn is_record(key: &str) -> bool {
    [JOB_RECORD, RELEASE_RECORD, INSTALL_RECORD, ADOPTION_RECORD].iter().any(|prefix| key.starts_with(prefix))
}

/// A Job that runs when its chart is installed or upgraded ([hooks](https://helm.sh/docs/topics/charts_hooks/)).
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Hook {
    /// Whether the Job runs before the other objects of its chart. Otherwise it runs after them.
    pub is_before: bool,
    /// Whether the Job runs when the chart is installed.
    pub on_install: bool,
    /// Whether the Job runs when the chart changes.
    pub on_upgrade: bool,
    /// Hooks run in the order of their weights, and then of their names.
    pub weight: i64,
    /// The key of the object that exists once the chart is installed.
    pub release_record: String,
}

impl Hook {
    /// The hook that an object is, if it is one.
    pub fn of(object: &Object) -> Option<Self> {
        let tree = (object.kind() == "Job").then(|| object.tree())?;
        let events = annotation(&tree, HOOK)?;
        Some(Self {
            is_before: events.contains("pre-"),
            on_install: events.contains("-install"),
            on_upgrade: events.contains("-upgrade"),
            weight: annotation(&tree, "helm.sh/hook-weight").and_then(|weight| weight.parse().ok()).unwrap_or(0),
            release_record: format!("{RELEASE_RECORD}{}", annotation(&tree, RELEASE)?),
        })
    }
}

/// The record of a hook or of a Job with a time to live. `None` for all other objects.
pub fn record_of(job: &Object) -> Option<Object> {
    let tree = (job.kind() == "Job").then(|| job.tree())?;
    let is_deleted_later = matches!(tree.at(["spec", "ttlSecondsAfterFinished"]), Some(Tree::Whole(_)));
    let key = format!("{JOB_RECORD}{}.{}", job.namespace()?, job.name());
    (is_deleted_later || annotation(&tree, HOOK).is_some())
        .then(|| record(&key, [("job", &job.key), ("manifest", &job.manifest.digest.to_string())]))
}

/// The key of the Job that `record` is about, and the digest of its manifest. `None` if the object is no record of a Job.
pub fn recorded_job(record: &Object) -> Option<(String, String)> {
    let tree = record.key.starts_with(JOB_RECORD).then(|| record.tree())?;
    let text = |key| Some(tree.at(["data", key])?.text()?.to_owned());
    text("job").zip(text("manifest"))
}

/// A `ConfigMap` in kube-system. Clusters store the digest of its manifest.
pub(crate) fn record<const N: usize>(key: &str, data: [(&str, &str); N]) -> Object {
    let name = key.rsplit('/').next().unwrap_or(key);
    let texts = |pairs: &[(&str, &str)]| -> BTreeMap<_, _> {
        pairs.iter().map(|(key, value)| ((*key).to_owned(), Tree::Text((*value).to_owned()))).collect()
    };
    let mut object = texts(&[("apiVersion", "v1"), ("kind", "ConfigMap")]);
    object.insert("metadata".to_owned(), Tree::Map(texts(&[("name", name), ("namespace", "kube-system")])));
    object.insert("data".to_owned(), Tree::Map(texts(&data)));
    Object::new("ConfigMap", "kube-system", name, Tree::Map(object).lines())
}
