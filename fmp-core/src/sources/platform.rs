//! Makes a source of the platform. Its manifests are often rendered charts, so its hooks run as those of a chart.

use std::collections::BTreeSet;

use super::Source;
use crate::{
    Digest,
    manifest::{
        SLICE, chart,
        jobs::{self, RELEASE_RECORD},
        relations::{self, ObjectView},
    },
    platform::{Platform, is_installation},
    resource::{Object, Text},
    tree::Tree,
};

/// The name of the platform in records.
const RELEASE: &str = "platform.fmp.io";

pub(super) fn source(platform: &Platform) -> Source {
    let (path, shipped) = (platform.path.clone(), platform.objects());
    // Only another archive is an upgrade. A new licence or certificate runs no hook.
    let mut objects: Vec<Object> = shipped.iter().map(|object| adapted(object, platform.archive.digest)).collect();
    if objects.iter().all(|object| jobs::record_of(object).is_none()) {
        return Source { path, objects, ..Source::default() };
    }
    let early = before_hooks(platform, &objects);
    objects.push(jobs::record(&format!("{RELEASE_RECORD}{RELEASE}"), [("namespace", &platform.archive.namespace)]));
    Source { path, objects, unrecorded: Some(shipped), early, ..Source::default() }
}

/// Marks a Job that is a hook. The user can't correct an archive, so a hook that FMP can't run stays an ordinary object.
fn adapted(object: &Object, archive: Digest) -> Object {
    let as_hook = || {
        let mut tree = (object.kind() == "Job").then(|| object.tree())?;
        chart::adapt_hook(RELEASE, archive, &mut tree).ok()?;
        Some(Object { manifest: Text::new(tree.lines()), ..object.clone() })
    };
    as_hook().unwrap_or_else(|| object.clone())
}

/// The keys of the objects that early hooks may need. An archive may join several charts, which the vendor installs one after the
/// other. So a migration may expect the databases.
fn before_hooks(platform: &Platform, objects: &[Object]) -> BTreeSet<String> {
    let is_of_database = |object: &Object| {
        platform.archive.databases.values().any(|set| {
            set.objects.iter().any(|own| own.key == object.key)
                || (object.kind(), object.name()) == ("Service", &set.service)
        })
    };
    let trees: Vec<Tree> = objects.iter().map(Object::tree).collect();
    let (mut early, mut others) = (Vec::new(), Vec::new());
    for (object, tree) in objects.iter().zip(&trees) {
        // A slice leads to a server outside the cluster.
        let is_early =
            is_installation(object) || is_of_database(object) || object.kind() == SLICE || chart::is_early_hook(tree);
        if is_early { &mut early } else { &mut others }.push(ObjectView { key: &object.key, content: Some(tree) });
    }
    // The operator of a database may be in the archive. Only its name gives a hint.
    if platform.own_databases().any(|(_, set)| set.workload.split('/').next().is_some_and(crate::manifest::is_foreign))
    {
        early.extend(others.extract_if(.., |other| other.kind() == "Deployment" && other.name().contains("operator")));
    }
    let needed = relations::needed_by(early.iter().copied(), others);
    early.iter().map(|object| object.key).chain(needed.into_keys()).map(str::to_owned).collect()
}
