//! What shared volumes wait for: a mount on every node, and the same file system on all of them.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName, check,
    graph::Handle,
    observed::Fact,
    paths::{SHARE_NOTE, key, unit::SHARE},
    resource::{Object, ResourceId, Text},
};

use super::{Delta, Extra, HostView, Sides, Task, Work};
use crate::{
    action::{Action, Before, FileWrite},
    fact::FactKey,
    plan::{Reason, Verb},
};

/// The last part of the name of the step that gives a new node the id of the share.
pub(crate) const SHARE_ID: &str = "share-id";

/// Holds back the creation of the `StorageClass` of shared volumes while a node does not answer. That node may not have closed
/// its mount point yet, so pods could write to its disk when it is back.
pub(super) fn held_back_class(sides: Sides<'_>, object: &Object) -> Option<Delta> {
    let Sides { spec, observed, .. } = sides;
    spec.components.shared_volumes.as_ref().filter(|shared| shared.key_of_class() == object.key)?;
    if observed.api.known()?.objects.get(&object.key).is_some_and(|seen| seen.known().is_some()) {
        return None;
    }
    let (silent, _) = sides.silent_nodes().find(|(_, node)| node.role.is_of_kubernetes())?;
    Some(Delta::blocked(format!("{silent} answers, because every node has to know the share before its first volume")))
}

/// Holds back the first mount of a node while the id of the share is not known.
pub(super) fn hold_back_first_mounts(sides: Sides<'_>, deltas: &mut [Delta]) {
    if let Fact::Unknown(until) = id_of_share(sides) {
        first_mounts(sides).for_each(|(_, unit)| deltas[unit.index()] = Delta::blocked(&until));
    }
}

/// Gives new nodes the id that other nodes have found on the share. Without it, a node that finds an empty export would start a
/// second share there.
pub(super) fn ids_for_new_nodes(sides: Sides<'_>, changing: &[Handle]) -> Vec<Extra> {
    let Fact::Known(text) = id_of_share(sides).map_known(Text::new) else { return Vec::new() };
    let write = |(node, _): (&NodeName, Handle)| {
        let file = FileWrite { path: SHARE_NOTE.into(), mode: 0o644, content: text.digest, before: Before::Absent };
        let task = Task::One(Action::WriteFiles { files: vec![file], remove: Vec::new() });
        let work = Work::new(Verb::Create, task, vec![FactKey::Host { node: node.clone() }]).with_texts([text.clone()]);
        Extra::new(
            Some(node),
            SHARE_ID,
            work.with_reasons([Reason::words("it mounts only the share that the other nodes use")]),
        )
    };
    first_mounts(sides).filter(|(_, unit)| changing.binary_search(unit).is_ok()).map(write).collect()
}

fn mounting_hosts(sides: Sides<'_>) -> impl Iterator<Item = HostView<'_>> {
    let nodes = sides.spec.nodes.iter().filter(move |(_, node)| sides.spec.share_of(node.role).is_some());
    nodes.map(move |(name, _)| HostView::new(sides.observed, name))
}

/// The nodes that have never tried to mount the share, each with the unit that does it.
fn first_mounts(sides: Sides<'_>) -> impl Iterator<Item = (&NodeName, Handle)> {
    let is_new = |host: &HostView<'_>| {
        matches!(host.ask(|host| host.files.get(SHARE_NOTE)), Fact::Absent)
            && host.state.known().is_none_or(|host| !host.ledger.contains_key(&key::unit(SHARE)))
    };
    let new = mounting_hosts(sides).filter(is_new);
    new.filter_map(move |host| Some((host.name, sides.desired.find(&ResourceId::node(host.name, key::unit(SHARE)))?)))
}

/// The id that the nodes have noted. An unknown id has the condition to wait for.
fn id_of_share(sides: Sides<'_>) -> Fact<&str> {
    let (mut ids, mut silent) = (BTreeSet::new(), None);
    for host in mounting_hosts(sides) {
        match host.ask(|host| host.files.get(SHARE_NOTE)) {
            Fact::Known(note) => ids.extend(note.text.as_deref()),
            Fact::Absent => {}
            Fact::Unknown(_) => silent = silent.or(Some(host.name)),
        }
    }
    match (ids.pop_first(), silent) {
        (Some(_), _) if !ids.is_empty() => Fact::Unknown("all nodes see the same share".to_owned()),
        (Some(id), _) => Fact::Known(id),
        // A cluster without an API has no volumes yet.
        (None, Some(node)) if sides.observed.api != Fact::Absent => {
            Fact::Unknown(format!("{node} says which share it uses"))
        }
        (None, _) => Fact::Absent,
    }
}

/// Keeps the cluster from counting as in sync while its nodes see different file systems.
pub(super) fn different_shares(sides: Sides<'_>) -> Option<Extra> {
    let found = check::different_shares(sides.spec, sides.observed)?;
    let until = format!("all nodes see the same share: {}; {}", found.message, found.fix);
    Some(Extra::new(None, "share", Delta::Blocked { until }))
}

#[cfg(test)]
mod tests {
    use fmp_core::{observed::FileSeen, profile::Profiles, spec};

    use super::*;
    use crate::testing::{Lab, comes_after, ids, waits};

    const CLASS: &str = "StorageClass//shared";

    fn add_share(wanted: &mut spec::Spec) {
        let text = include_str!("../../../fixtures/scenarios/shared-volumes/shared.toml");
        wanted.components = spec::parse_machines("cluster.toml", text, &Profiles::shipped()).unwrap().components;
    }

    fn note(lab: &mut Lab, name: &str, id: &str) {
        let (owner, stat, text) = ("0:0".to_owned(), String::new(), Some(id.to_owned()));
        let seen = FileSeen { digest: None, mode: 0o644, owner, bytes: 1, stat, text };
        lab.host(name).files.insert(SHARE_NOTE.to_owned(), Fact::Known(seen));
    }

    #[test]
    fn a_cluster_whose_nodes_see_different_shares_is_not_in_sync() {
        let mut lab = Lab::settled_as(1, 3, add_share);
        (1..=3).for_each(|work| note(&mut lab, &format!("work-{work}"), "a"));
        assert_eq!(lab.plan().waiting, []);
        note(&mut lab, "work-2", "b");
        let plan = lab.plan();
        let until = waits(&plan, "cluster/share").unwrap();
        assert!(until.contains("a different file system on [work-1, work-3] and on [work-2]"), "{until}");
    }

    #[test]
    fn the_class_is_created_only_while_all_nodes_answer() {
        let mut lab = Lab::settled_as(1, 3, add_share);
        let id = format!("cluster/object/{CLASS}");
        let mut with_class = Lab::settled_as(1, 3, add_share);
        with_class.silence("work-2");
        assert_eq!(waits(&with_class.plan(), &id), None);
        lab.api().objects.insert(CLASS.to_owned(), Fact::Absent);
        assert!(ids(&lab.plan()).iter().any(|step| step.contains("object")));
        lab.silence("work-2");
        assert!(waits(&lab.plan(), &id).unwrap().starts_with("work-2 answers"));
    }

    #[test]
    fn a_cluster_with_a_share_keeps_its_name() {
        let mut lab = Lab::settled_as(1, 2, add_share);
        lab.rewrite(|spec| spec.name = "prod".to_owned());
        let plan = lab.plan();
        assert!(plan.steps.is_empty() && waits(&plan, "cluster.name = \"prod\"").is_some(), "{:?}", ids(&plan));
    }

    #[test]
    fn a_new_node_learns_the_id_of_the_share_before_it_mounts_it() {
        let mut lab = Lab::settled_as(1, 2, add_share);
        note(&mut lab, "work-1", "the id\n");
        lab.clear("work-2");
        lab.host("work-2").files.insert(SHARE_NOTE.to_owned(), Fact::Absent);
        let plan = lab.plan();
        assert!(comes_after(&plan, "work-2/unit/fmp-share.service", "work-2/share-id"));
        assert!(plan.texts.values().any(|text| &**text == "the id\n"));
        assert_eq!(crate::lint::lint(&plan), []);
        lab.silence("work-1");
        assert!(waits(&lab.plan(), "work-2/unit/fmp-share.service").is_some_and(|until| until.starts_with("work-1")));
    }

    #[test]
    fn a_node_that_has_lost_the_share_keeps_the_others_from_mounting_it_again() {
        let mut lab = Lab::settled_as(1, 2, add_share);
        lab.stop("work-1", "fmp-share.service", "activating");
        lab.outdate("work-2", "fmp-share.service");
        assert_eq!(ids(&lab.plan()), ["work-1/unit/fmp-share.service"]);
    }
}
