//! The order of the hooks of a source, and of the records around them.

use std::collections::BTreeMap;

use super::{ReleaseRecords, Source};
use crate::manifest::{
    CRD, SECRET,
    chart::KINDS_OF_RIGHTS,
    jobs::{self, Hook},
};

impl Source {
    /// Returns pairs of keys: the first object is applied after the second.
    pub(crate) fn order(&self) -> Vec<(&str, &str)> {
        let records: BTreeMap<String, &str> =
            self.objects.iter().filter_map(|record| Some((jobs::recorded_job(record)?.0, &*record.key))).collect();
        let mut order: Vec<_> =
            self.objects.iter().filter_map(|job| Some((*records.get(&job.key)?, &*job.key))).collect();
        let stages = self.release.as_ref().map(|release| self.stages(release, &records)).unwrap_or_default();
        for [earlier, later] in stages.array_windows() {
            order.extend(later.iter().flat_map(|later| earlier.iter().map(|earlier| (*later, *earlier))));
        }
        order
    }

    /// Divides the objects into stages that follow each other: the first record of the release, what hooks need, each early hook, the
    /// other objects, each late hook, and the last record. Each hook is followed by its record in `records`.
    fn stages<'s>(&'s self, release: &'s ReleaseRecords, records: &BTreeMap<String, &'s str>) -> Vec<Vec<&'s str>> {
        let (mut first, mut needed, mut hooks, mut others) = (Vec::new(), Vec::new(), BTreeMap::new(), Vec::new());
        for object in &self.objects {
            let (key, kind) = (&*object.key, object.kind());
            let is_needed = ["Namespace", CRD, SECRET].contains(&kind) || KINDS_OF_RIGHTS.contains(&kind);
            match Hook::of(object) {
                Some(hook) => _ = hooks.insert((hook.weight, object.name(), key), hook.is_before),
                None if key == release.installing || key == release.adopted => first.push(key),
                None if jobs::is_record(key) => {}
                None if is_needed || self.early.contains(key) => needed.push(key),
                None => others.push(key),
            }
        }
        let hooks_that_run = |before: bool| {
            let jobs = hooks.iter().filter(move |(_, is_before)| **is_before == before);
            jobs.flat_map(|((.., key), _)| [vec![*key], vec![records[*key]]])
        };
        // Without a hook between them, the two stages would need an edge for each pair of their objects.
        if !hooks.values().any(|is_before| *is_before) {
            others.append(&mut needed);
        }
        let stages =
            [first, needed].into_iter().chain(hooks_that_run(true)).chain([others]).chain(hooks_that_run(false));
        stages.chain([vec![&*release.installed]]).filter(|stage| !stage.is_empty()).collect()
    }
}
