//! Tests property P14: with one fact less in the observation, a plan takes no more risks.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fmp_core::{
    Digest, NodeName,
    bundle::{Entry, Lock},
    observed::{Api, Fact, Host, Observed},
    spec,
};
use fmp_plan::{
    Action, Plan, Step,
    plan::{Reason, Verb},
};

use super::{Catalog, Shape, stories::node};
use crate::{Case, World, fault::FileEdit, testing::LOCK};

/// Takes a fact out of a `T`.
type Removal<T> = Box<dyn Fn(&mut T)>;

/// The removals that are possible in a `T`, by their names.
type Removals<T> = BTreeMap<String, Removal<T>>;

fn unknown<T>() -> Fact<T> {
    Fact::Unknown("taken out".to_owned())
}

fn known<T>(fact: Option<&mut Fact<T>>) -> Option<&mut T> {
    if let Fact::Known(value) = fact? { Some(value) } else { None }
}

/// Adds one removal for each entry of the map that `map` selects.
fn add_entries<T: 'static, K: Ord + Clone + std::fmt::Display + 'static, V: 'static>(
    (removals, example): (&mut Removals<T>, &mut T),
    what: &str,
    map: fn(&mut T) -> &mut BTreeMap<K, V>,
    remove: fn(&mut V),
) {
    for key in map(example).keys() {
        let key = key.clone();
        removals.insert(
            format!("{what} {key}"),
            Box::new(move |whole| map(whole).get_mut(&key).into_iter().for_each(remove)),
        );
    }
}

fn of_host(mut host: Host) -> Removals<Host> {
    let mut all = Removals::<Host>::new();
    add_entries((&mut all, &mut host), "file", |host| &mut host.files, |file| *file = unknown());
    add_entries(
        (&mut all, &mut host),
        "text",
        |host| &mut host.files,
        |file| _ = known(Some(file)).map(|it| it.text.take()),
    );
    add_entries((&mut all, &mut host), "unit", |host| &mut host.units, |unit| *unit = unknown());
    add_entries(
        (&mut all, &mut host),
        "stamp",
        |host| &mut host.units,
        |unit| _ = known(Some(unit)).map(|it| it.stamp.take()),
    );
    add_entries((&mut all, &mut host), "certificate", |host| &mut host.certificates, |seen| *seen = unknown());
    add_entries((&mut all, &mut host), "secret", |host| &mut host.secrets, |seen| *seen = unknown());
    all.insert("cluster id".to_owned(), Box::new(|host| host.cluster_id = unknown()));
    all.insert("machine id".to_owned(), Box::new(|host| host.pinned_machine_id = unknown()));
    all.insert("images".to_owned(), Box::new(|host| host.images = unknown()));
    all.insert("all files".to_owned(), Box::new(|host| host.files.clear()));
    all.insert("all units".to_owned(), Box::new(|host| host.units.clear()));
    all
}

/// Each fact of hosts is taken out of all hosts at once, and each third one also out of a single host.
fn removals(seen: &Observed) -> Removals<Observed> {
    let mut all = Removals::<Observed>::new();
    let of_hosts: Removals<Host> = seen.hosts.values().filter_map(Fact::known).cloned().flat_map(of_host).collect();
    for ((what, remove), one) in
        of_hosts.into_iter().zip(seen.hosts.keys().cycle().flat_map(|one| [Some(one), None, None]))
    {
        let remove = std::rc::Rc::new(remove);
        for nodes in one.map(|one| vec![one.clone()]).into_iter().chain([seen.hosts.keys().cloned().collect()]) {
            let (name, remove) = (
                format!("{what} on {}", nodes.iter().map(NodeName::as_str).collect::<Vec<_>>().join(" ")),
                remove.clone(),
            );
            all.insert(
                name,
                Box::new(move |seen| nodes.iter().for_each(|node| _ = known(seen.hosts.get_mut(node)).map(&*remove))),
            );
        }
    }
    let (mut of_api, mut api) = (Removals::<Api>::new(), seen.api.known().unwrap().clone());
    add_entries((&mut of_api, &mut api), "object", |api| &mut api.objects, |seen| *seen = unknown());
    add_entries((&mut of_api, &mut api), "readiness", |api| &mut api.ready, |seen| *seen = unknown());
    for (what, remove) in of_api {
        all.insert(what, Box::new(move |seen| _ = known(Some(&mut seen.api)).map(&remove)));
    }
    let mut example = seen.clone();
    add_entries((&mut all, &mut example), "host", |seen| &mut seen.hosts, |host| *host = unknown());
    add_entries(
        (&mut all, &mut example),
        "health",
        |seen| &mut known(Some(&mut seen.etcd)).unwrap().members,
        |it| it.healthy = unknown(),
    );
    all.insert("machines".to_owned(), Box::new(|seen| seen.machines = unknown()));
    all.insert("etcd".to_owned(), Box::new(|seen| seen.etcd = unknown()));
    all.insert("API".to_owned(), Box::new(|seen| seen.api = unknown()));
    all
}

fn drains(plan: &Plan, node: Option<&NodeName>) -> bool {
    plan.steps.iter().any(|step| matches!(step.action, Action::DrainNode { .. }) && step.node() == node)
}

/// A risk that `less` takes and `full` does not.
fn new_risk(full: &Plan, less: &Plan) -> Option<String> {
    // A change that needs a consent waits in `full`, so it counts here as a deletion does. Only the restart of a unit with
    // unknown inputs, or the import of an unknown image, may be new.
    let is_planned = |id: &str| full.changes.iter().any(|change| change.id == id);
    let waits = |id: &str| full.waiting.iter().any(|item| item.what == id);
    let mut new = less.changes.iter().filter(|change| !is_planned(&change.id));
    let new = new.find(|change| change.verb != Verb::Restart && !change.id.contains("/image/") || waits(&change.id));
    let has_new_runtime = full.changes.iter().any(|change| change.reasons.contains(&Reason::NewRuntime));
    let needs_drain = |step: &&Step| match &step.action {
        Action::RestartUnit { unit, .. } => {
            &**unit == "kubelet.service" || has_new_runtime && &**unit == "containerd.service"
        }
        action => matches!(action, Action::Reboot { .. } | Action::StopUnits { .. } | Action::DeleteNode { .. }),
    };
    let mut undrained = less.steps.iter().filter(needs_drain).filter(|step| is_planned(step.id.as_str()));
    let undrained = undrained.find(|step| drains(full, step.node()) && !drains(less, step.node()));
    new.map(|change| format!("{:?} {}", change.verb, change.id))
        .or_else(|| Some(format!("{} has no drain", undrained?.id)))
}

/// Checks every removal in a complete cluster after these edits of its file and this change of its bundle and hosts.
#[track_caller]
fn check(edits: &[FileEdit], change: impl FnOnce(&mut Lock, &mut World)) {
    let (mut catalog, shape) = (Catalog::new(LOCK), Shape { works: 2, ..Shape::usual() });
    let (mut lock, mut world) = (Lock::parse(LOCK).unwrap(), catalog.settled(&shape).unwrap());
    change(&mut lock, &mut world);
    let text = edits.iter().fold(shape.file(), |text, edit| edit.apply(&text));
    let case = Case::new(spec::parse("cluster.toml", &text, &catalog.profiles).unwrap(), Arc::new(lock)).unwrap();
    let seen = world.observe(&case.questions);
    let full = case.plan(&seen).unwrap();
    let mut risks = BTreeSet::new();
    for (what, remove) in removals(&seen) {
        let mut less = seen.clone();
        remove(&mut less);
        if less != seen {
            risks.extend(new_risk(&full, &case.plan(&less).unwrap()).map(|risk| format!("without {what}: {risk}")));
        }
    }
    assert!(risks.is_empty(), "{edits:?}: {risks:#?}");
}

fn set(table: &str, key: &str, value: &str) -> FileEdit {
    FileEdit::Set(table.to_owned(), key.to_owned(), value.to_owned())
}

#[test]
fn less_room_for_pods_keeps_its_drains() {
    check(&[set("kubelet", "maxPods", "60")], |_, _| {});
}

#[test]
fn an_upgrade_keeps_its_drains() {
    check(&[set("cluster", "kubernetes", "'1.30.14'")], |lock, _| {
        *lock = super::lock_for_upgrade(lock, "1.30.14".parse().unwrap()).with_earlier([]);
    });
}

#[test]
fn containerd_2_keeps_its_drains() {
    check(&[], |lock, _| {
        let (version, digest) = ("2.3.7".to_owned(), Digest::of("containerd 2"));
        lock.insert(Entry { version, digest, ..lock.entry("containerd").unwrap().clone() });
    });
}

#[test]
fn a_fixed_setting_stays() {
    check(&[set("network", "domain", "'other.local'")], |_, _| {});
    check(&[set("cluster", "profile", "'moved'")], |_, _| {});
}

#[test]
fn the_range_of_pods_stays() {
    check(&[set("network", "pods", "'100.64.0.0/10'")], |_, _| {});
}

#[test]
fn a_change_of_the_network_keeps_its_consent() {
    check(&[set("network", "mode", "'routed'")], |_, _| {});
}

#[test]
fn the_removal_of_a_component_keeps_its_consent() {
    check(&[set("components.dns", "kind", "'none'")], |_, _| {});
}

#[test]
fn a_node_without_a_table_stays() {
    check(&[FileEdit::Omit(vec![node("main-2"), node("main-3")])], |_, _| {});
}

#[test]
fn a_node_keeps_its_role() {
    check(&[set("nodes.work-02", "role", "'main'"), set("nodes.work-01", "role", "'main'")], |_, _| {});
}

#[test]
fn a_departure_and_a_lost_member_delete_no_more() {
    check(&[FileEdit::Retire(node("work-02"))], |_, world| world.wipe_etcd(&node("main-3")));
}
