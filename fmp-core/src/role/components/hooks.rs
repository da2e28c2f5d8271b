//! The order of the hooks of charts, and the records that follow Jobs.

use std::collections::BTreeMap;

use crate::{
    manifest::{
        CRD, SECRET,
        chart::KINDS_OF_RIGHTS,
        jobs::{self, Hook, RELEASE_RECORD},
    },
    resource::Object,
    spec::Spec,
};

/// Adds the records of Jobs to `all`. Returns the order around these Jobs, as pairs of positions: the object at the first position
/// is applied after the object at the second.
pub(super) fn add_records(spec: &Spec, all: &mut Vec<Object>) -> Vec<(usize, usize)> {
    let (mut order, mut records) = (Vec::new(), BTreeMap::new());
    for folder in spec.components.manifests.values() {
        let is_own = |at: &usize| folder.objects.binary_search_by(|own| own.key.cmp(&all[*at].key)).is_ok();
        let own: Vec<usize> = (0..all.len()).filter(is_own).collect();
        for at in &own {
            if let Some(record) = jobs::record_of(&all[*at]) {
                order.push((all.len(), *at));
                records.insert(*at, all.len());
                all.push(record);
            }
        }
        for pair in stages(all, &own, &records).windows(2) {
            order.extend(pair[1].iter().flat_map(|later| pair[0].iter().map(|earlier| (*later, *earlier))));
        }
    }
    order
}

/// Divides the objects of a chart into stages that follow each other: what hooks need, each hook before the chart, the other objects,
/// each hook after the chart, and the record of the release. Each hook is followed by its record. Other folders have no stages.
fn stages(all: &[Object], own: &[usize], records: &BTreeMap<usize, usize>) -> Vec<Vec<usize>> {
    let Some(release) = own.iter().copied().find(|at| all[*at].key.starts_with(RELEASE_RECORD)) else {
        return Vec::new();
    };
    let (mut needed, mut hooks, mut others) = (Vec::new(), BTreeMap::new(), Vec::new());
    for at in own.iter().copied().filter(|at| *at != release) {
        let kind = all[at].kind();
        match Hook::of(&all[at]) {
            Some(hook) => _ = hooks.insert((hook.weight, all[at].name(), at), hook.is_before),
            None if ["Namespace", CRD, SECRET].contains(&kind) || KINDS_OF_RIGHTS.contains(&kind) => needed.push(at),
            None => others.push(at),
        }
    }
    let hooks_that_run = |before: bool| {
        let jobs = hooks.iter().filter(move |(_, is_before)| **is_before == before);
        jobs.flat_map(|((.., at), _)| [vec![*at], vec![records[at]]])
    };
    let has_early_hooks = hooks.values().any(|is_before| *is_before);
    // Without a hook between them, the two stages would need an edge for each pair of their objects.
    if !has_early_hooks {
        others.append(&mut needed);
    }
    let stages = [needed].into_iter().chain(hooks_that_run(true)).chain([others]).chain(hooks_that_run(false));
    stages.chain([vec![release]]).filter(|stage| !stage.is_empty()).collect()
}
