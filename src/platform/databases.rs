//! Checks the decisions about databases against the manifests, and finds the objects of each database.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{manifest, platform::DatabaseSet, resource::Object, tree::Tree};

use super::{
    Database, Decisions, Report, listed,
    pods::{number, service_ports, short_name},
};

/// The label with its own name that each pod of a `StatefulSet` gets.
const POD_NAME_LABEL: &str = "statefulset.kubernetes.io/pod-name";

/// Moves the objects of the decided databases out of `objects`, and asks about each other workload that could be a database.
pub(super) fn take(
    objects: &mut Vec<Object>,
    decisions: &Decisions,
    report: &mut Report,
) -> BTreeMap<String, DatabaseSet> {
    let all = objects.clone();
    let (mut sets, mut decided) = (BTreeMap::new(), BTreeSet::new());
    let with_database = decisions.databases.iter().map(|database| (&database.workload, Some(database)));
    for (name, database) in with_database.chain(decisions.not_databases.iter().map(|name| (name, None))) {
        let Some(workload) = find(&all, name, report) else { continue };
        if !decided.insert(&workload.key) || database.is_some() && sets.contains_key(workload.name()) {
            report.ask(format!("There are two decisions about a database with the name {}.", workload.name()), []);
            continue;
        }
        match database.map(|database| described(&all, workload, database)) {
            Some(Ok(set)) => {
                let own = objects.extract_if(.., |object| belongs_to(&all, workload, &set.service, object)).collect();
                sets.insert(workload.name().to_owned(), DatabaseSet { objects: own, ..set });
            }
            Some(Err(what)) => report.ask(format!("Database {name}: {what}"), []),
            None => {}
        }
    }
    for workload in all.iter().filter(|object| could_be_database(object) && !decided.contains(&object.key)) {
        ask(&all, workload, report);
    }
    sets
}

/// Whether `object` is a `StatefulSet`, or asks an operator for a number of copies.
fn could_be_database(object: &Object) -> bool {
    object.kind() == "StatefulSet" || manifest::is_foreign(object.kind()) && copies(object).is_some()
}

fn copies(workload: &Object) -> Option<u16> {
    let tree = workload.tree();
    let spec = tree.get("spec")?;
    // Kubernetes creates one pod if the number is missing.
    let has_default = ["StatefulSet", "Deployment"].contains(&workload.kind());
    let default = (has_default && spec.get("replicas").is_none_or(|value| *value == Tree::Null)).then_some(1);
    ["replicas", "instances", "numberOfInstances"].into_iter().find_map(|key| number(spec, key)).or(default)
}

fn ask(all: &[Object], workload: &Object, report: &mut Report) {
    let name =
        if matching(all, workload.name()).len() == 1 { workload.name().to_owned() } else { short_name(workload) };
    let is_candidate = |service: &&Object| belongs_to(all, workload, workload.name(), service);
    let services = all.iter().filter(|object| !service_ports(object).is_empty()).filter(is_candidate);
    let services: Vec<&str> = services.map(Object::name).collect();
    let hint = if services.is_empty() { String::new() } else { format!(" Its Services: {}.", listed(services)) };
    let what = format!(
        "Is {} a replicated database? Copies: {}.{hint}",
        short_name(workload),
        copies(workload).map_or_else(|| "not a number".to_owned(), |copies| copies.to_string())
    );
    let answers = [format!("--database {name}:kind=PRODUCT,service=SERVICE,voters=N"), format!("--no-database {name}")];
    report.ask(what, answers);
}

/// The objects that `name` can mean. A name without a kind means only those that could be databases.
fn matching<'o>(all: &'o [Object], name: &str) -> Vec<&'o Object> {
    let is_workload = |object: &Object| manifest::is_workload(object.kind()) || manifest::is_foreign(object.kind());
    let is_meant = |object: &&Object| {
        object.name() == name && could_be_database(object) || short_name(object) == name && is_workload(object)
    };
    all.iter().filter(is_meant).collect()
}

fn find<'o>(all: &'o [Object], name: &str, report: &mut Report) -> Option<&'o Object> {
    match matching(all, name).as_slice() {
        [one] => return Some(one),
        [] => report.ask(format!("No StatefulSet is called {name}. Name another workload as KIND/NAME."), []),
        several => {
            let names = listed(several.iter().map(|object| short_name(object)));
            report.ask(format!("Several workloads are called {name}. Name one of {names}."), []);
        }
    }
    None
}

/// The database without its objects. The error says what contradicts the manifests, or is missing.
fn described(all: &[Object], workload: &Object, database: &Database) -> Result<DatabaseSet, String> {
    let Database { kind, service, voters, .. } = database;
    let ports = all.iter().find(|object| object.kind() == "Service" && object.name() == service).map(service_ports);
    let port = match (ports.as_deref(), database.port) {
        (Some(&[only]), None) => only,
        (Some(ports), Some(port)) if ports.contains(&port) => port,
        (Some([]), _) => return Err(format!("the Service {service} has no TCP port.")),
        (Some(ports), _) => {
            let ports = listed(ports.iter().map(ToString::to_string));
            return Err(format!("the Service {service} has the ports {ports}. Name one with `,port=N`."));
        }
        (None, _) if !manifest::is_foreign(workload.kind()) => {
            return Err(format!("the manifests have no Service {service}."));
        }
        // The operator creates the Service.
        (None, Some(port)) => port,
        (None, None) => return Err(format!("the manifests have no Service {service}. Name its port with `,port=N`.")),
    };
    let copies = match (copies(workload), database.copies) {
        (Some(stated), Some(decided)) if stated != decided => {
            return Err(format!("the manifests state {stated} copies, not {decided}."));
        }
        (Some(copies), _) | (None, Some(copies)) => copies,
        (None, None) => return Err("the manifests state no number of copies. Add `,copies=N`.".to_owned()),
    };
    if voters % 2 == 0 || *voters > copies {
        return Err(format!("the number of voters must be odd, and at most that of the copies, which is {copies}."));
    }
    Ok(DatabaseSet {
        kind: kind.clone(),
        workload: workload.key.clone(),
        service: service.clone(),
        port,
        copies: copies.into(),
        voters: (*voters).into(),
        objects: Vec::new(),
    })
}

/// Whether `object` has no use without `workload`: it is the workload, its `service`, or a Service or a disruption budget that
/// selects only its pods. These objects are left out if a server outside the cluster replaces the database.
fn belongs_to(all: &[Object], workload: &Object, service: &str, object: &Object) -> bool {
    let path: &[&str] = match object.kind() {
        "Service" if object.name() == service => return true,
        "Service" => &["spec", "selector"],
        "PodDisruptionBudget" => &["spec", "selector", "matchLabels"],
        _ => return object.key == workload.key,
    };
    let tree = object.tree();
    let Some(selector) = tree.at(path.iter().copied()).and_then(Tree::map).filter(|map| !map.is_empty()) else {
        return false;
    };
    let is_selected = |other: &Object| {
        let tree = other.tree();
        let is_own_pod =
            |name: &Tree| name.text().and_then(|name| name.rsplit_once('-')).unzip().0 == Some(other.name());
        selector.iter().all(|(key, value)| match key.as_str() {
            POD_NAME_LABEL => other.kind() == "StatefulSet" && is_own_pod(value),
            key => tree.at(["spec", "template", "metadata", "labels", key]) == Some(value),
        })
    };
    let mut others = all.iter().filter(|other| manifest::is_workload(other.kind()) && other.key != workload.key);
    is_selected(workload) && !others.any(is_selected)
}
