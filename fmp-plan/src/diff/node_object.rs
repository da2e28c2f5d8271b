//! Compares Node objects, and uncordons nodes that a run has left cordoned.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{Fact, NodeSeen, Observed},
    resource::{
        CORDONED, EMPTYING, MAIN_TAINT, NodeObject, OS_LABEL, ResourceId, label_of_taint, removal_of_taint, taint_place,
    },
    role::paths::key,
};

use super::{Delta, Pods, Sides, Task, Work, known_api, system};
use crate::{
    action::Action,
    fact::FactKey,
    plan::{Reason, Verb},
    safety, updates,
};

pub(super) fn node_delta(observed: &Observed, name: &NodeName, wanted: &NodeObject) -> Delta {
    let seen = match known_api(observed) {
        Ok(api) => api.and_then(|api| api.nodes.get(name.as_str())),
        Err(until) => return Delta::Blocked { until },
    };
    let (verb, why) = match seen {
        None => (Verb::Create, Vec::new()),
        Some(seen) => (Verb::Update, node_differences(seen, wanted)),
    };
    if verb == Verb::Update && why.is_empty() {
        return Delta::InSync;
    }
    let leaving = seen.into_iter().flat_map(|seen| labels_to_remove(seen, wanted));
    let labels = wanted.labels.keys().chain(leaving).cloned().collect();
    let (mut object, mut taints) = (wanted.clone(), wanted.taints.clone());
    if seen.is_none_or(is_unregistered) {
        object.labels.insert(OS_LABEL.to_owned(), String::new());
    }
    for taint in seen.into_iter().flat_map(|seen| taints_to_remove(seen, wanted)) {
        object.taints.extend(removal_of_taint(taint));
        taints.insert(taint.clone());
    }
    let facts = vec![FactKey::Node { node: name.clone(), labels, taints }];
    Delta::from(Work::new(verb, Task::One(Action::ApplyNode { node: name.clone(), object }), facts).with_reasons(why))
}

/// Whether no kubelet has registered since FMP created the Node. Programs that ran before that have to restart.
pub(super) fn is_unregistered(seen: &NodeSeen) -> bool {
    seen.labels.get(OS_LABEL).is_some_and(String::is_empty)
}

/// Uncordons nodes that an interrupted run left cordoned. If this plan evicts a node's pods to restart the kubelet, the node
/// is skipped here, since the steps around that restart also uncordon the node.
pub(super) fn uncordon_forgotten_nodes(sides: Sides<'_>, deltas: &mut [Delta]) {
    let Fact::Known(api) = &sides.observed.api else { return };
    for (name, _) in api.nodes.iter().filter(|(_, seen)| seen.labels.contains_key(CORDONED)) {
        let Ok(node) = name.parse::<NodeName>() else { continue };
        let find = |key: &str| sides.desired.find(&ResourceId::node(&node, key));
        let Some(object) = find(key::NODE_OBJECT) else { continue };
        let kubelet = find(&key::unit("kubelet.service")).and_then(|kubelet| deltas[kubelet.index()].work());
        if stays_cordoned(sides, deltas, &node) {
            continue;
        }
        if !matches!(kubelet.map(|work| &work.task), Some(Task::Unit { pods: Pods::Leave(_), .. })) {
            add_uncordon_step(&node, &mut deltas[object.index()]);
        }
    }
}

/// Whether a later plan uncordons a drained node: after its reboot, which waits for its other changes, or when all its units run.
fn stays_cordoned(sides: Sides<'_>, deltas: &[Delta], node: &NodeName) -> bool {
    let mut changing = sides
        .desired
        .iter()
        .filter(|(handle, id, _)| id.scope.node() == Some(node) && deltas[handle.index()].work().is_some());
    if system::is_unfinished(sides, node) {
        return changing.next().is_some();
    }
    updates::is_drained(sides.observed, node)
        && changing
            .filter_map(|(.., resource)| resource.unit())
            .any(|unit| safety::has_not_started(sides.observed, node, &unit.name))
}

/// Uncordons nodes whose drain was not finished and can't go on with this plan. FMP has changed nothing else on them, so the
/// scheduler may place pods there. `free` returns the nodes whose kubelets are not blocked.
pub(crate) fn release_waiting_nodes(
    sides: Sides<'_>,
    deltas: &mut [Delta],
    free: impl Fn(&[Delta]) -> BTreeSet<NodeName>,
) {
    let Fact::Known(api) = &sides.observed.api else { return };
    let is_emptying = |node: &&NodeName| {
        api.nodes.get(node.as_str()).is_some_and(|seen| seen.labels.get(CORDONED).is_some_and(|it| it == EMPTYING))
    };
    let emptying: Vec<&NodeName> = sides.spec.nodes.keys().filter(is_emptying).collect();
    let free = if emptying.is_empty() { BTreeSet::new() } else { free(deltas) };
    for node in emptying.into_iter().filter(|node| !free.contains(*node)) {
        if let Some(object) = sides.desired.find(&ResourceId::node(node, key::NODE_OBJECT)) {
            add_uncordon_step(node, &mut deltas[object.index()]);
        }
    }
}

fn add_uncordon_step(node: &NodeName, delta: &mut Delta) {
    let link = ("uncordon", Action::UncordonNode { node: node.clone() });
    match delta {
        Delta::Blocked { .. } => {}
        Delta::Work(work) => {
            if let Task::One(apply) = &work.task {
                work.task = Task::Chain(vec![("apply", apply.clone()), link]);
                work.why.push(Reason::StillCordoned);
            }
        }
        Delta::InSync => {
            let labels = BTreeSet::from([CORDONED.to_owned()]);
            let facts = vec![FactKey::Node { node: node.clone(), labels, taints: BTreeSet::new() }];
            *delta =
                Work::new(Verb::Update, Task::Chain(vec![link]), facts).with_reasons([Reason::StillCordoned]).into();
        }
    }
}

/// Labels that FMP applied and that `cluster.toml` no longer contains. The next apply removes them. The kubelet takes over
/// [`OS_LABEL`] by itself.
fn labels_to_remove<'a>(seen: &'a NodeSeen, wanted: &NodeObject) -> impl Iterator<Item = &'a String> {
    seen.applied_labels.iter().filter(|label| !wanted.labels.contains_key(*label) && *label != OS_LABEL)
}

/// Observed taints that FMP has set and that `cluster.toml` no longer contains. Taints that others have set are kept.
fn taints_to_remove<'a>(seen: &'a NodeSeen, wanted: &'a NodeObject) -> impl Iterator<Item = &'a String> {
    let is_wanted = |taint: &String| wanted.taints.iter().any(|own| taint_place(own) == taint_place(taint));
    let is_ours = |taint: &String| {
        let is_of_mains =
            taint == MAIN_TAINT && taint_place(taint).is_some_and(|(key, _)| wanted.labels.contains_key(key));
        is_of_mains || label_of_taint(taint).is_some_and(|label| seen.applied_labels.contains(&label))
    };
    seen.taints.iter().filter(move |taint| !is_wanted(taint) && is_ours(taint))
}

fn node_differences(seen: &NodeSeen, wanted: &NodeObject) -> Vec<Reason> {
    let mut why = Vec::new();
    if wanted.pod_cidr.is_some() && seen.pod_cidr != wanted.pod_cidr {
        let words =
            |range: Option<_>| range.map_or_else(|| "none".to_owned(), |range: fmp_core::net::Cidr| range.to_string());
        why.push(Reason::Property {
            name: "pod range".to_owned(),
            found: words(seen.pod_cidr),
            wanted: words(wanted.pod_cidr),
        });
    }
    let label = |label: &String, wanted: Option<&String>| Reason::Label {
        label: label.clone(),
        found: seen.labels.get(label).cloned(),
        wanted: wanted.cloned(),
    };
    let differing = wanted.labels.iter().filter(|(key, value)| seen.labels.get(*key) != Some(*value));
    why.extend(differing.map(|(key, value)| label(key, Some(value))));
    why.extend(labels_to_remove(seen, wanted).map(|key| label(key, None)));
    why.extend(wanted.taints.difference(&seen.taints).map(|taint| Reason::Taint {
        taint: taint.clone(),
        found: seen.taints.iter().find(|found| taint_place(found) == taint_place(taint)).cloned(),
    }));
    why.extend(taints_to_remove(seen, wanted).map(|taint| Reason::words(format!("taint {taint} is wanted no more"))));
    why
}

#[cfg(test)]
mod tests {
    use fmp_core::resource::MAIN_TAINT;

    use crate::{Action, testing::Lab};

    #[test]
    fn a_label_that_was_removed_from_cluster_toml_is_removed_from_the_node() {
        let mut lab = Lab::settled(3, 2);
        let seen = lab.api().nodes.get_mut("work-1").unwrap();
        seen.labels.extend([("mine".to_owned(), "1".to_owned()), ("theirs".to_owned(), "1".to_owned())]);
        assert_eq!(lab.plan().steps, [], "others may label a node");
        lab.api().nodes.get_mut("work-1").unwrap().applied_labels.insert("mine".to_owned());
        let plan = lab.plan();
        assert_eq!((plan.steps.len(), &plan.changes[0].why), (1, &vec!["label mine is wanted no more".to_owned()]));
        assert!(plan.basis.facts.iter().any(|fact| fact.value.contains("mine=1")), "{:?}", plan.basis.facts);
    }

    #[test]
    fn a_replaced_taint_is_reported_with_its_old_and_new_value() {
        let mut lab = Lab::settled(3, 2);
        let taints = &mut lab.api().nodes.get_mut("main-1").unwrap().taints;
        let wanted = taints.pop_first().unwrap();
        let (key, effect) = (wanted.split('=').next().unwrap(), wanted.rsplit(':').next().unwrap());
        let theirs = format!("{key}=theirs:{effect}");
        taints.insert(theirs.clone());
        assert_eq!(lab.plan().changes[0].why, [format!("taint {theirs} is there, wanted {wanted}")]);
    }

    #[test]
    fn a_taint_that_was_removed_from_cluster_toml_is_removed_if_fmp_has_set_it() {
        let (own, theirs) = ("example.org/gpu=a:NoSchedule", "example.org/gpu=:PreferNoSchedule");
        let mut lab = Lab::settled_as(3, 2, |spec| {
            spec.nodes.get_mut("work-1").unwrap().taints.insert(own.to_owned());
        });
        lab.api().nodes.get_mut("work-1").unwrap().taints.insert(theirs.to_owned());
        assert_eq!(lab.plan().steps, []);
        lab.rewrite(|spec| spec.nodes.get_mut("work-1").unwrap().taints.clear());
        let plan = lab.plan();
        let label = "example.org.noschedule.taint.fmp.io/gpu";
        let why = [format!("label {label} is wanted no more"), format!("taint {own} is wanted no more")];
        assert_eq!((plan.steps.len(), &plan.changes[0].why[..]), (1, &why[..]));
        let Action::ApplyNode { object, .. } = &plan.steps[0].action else { panic!("{:?}", plan.steps) };
        assert_eq!(object.taints, ["example.org/gpu:NoSchedule-".to_owned()].into());
        assert!(plan.basis.facts.iter().any(|fact| fact.value.contains(own)), "{:?}", plan.basis.facts);
    }

    #[test]
    fn a_main_node_for_applications_loses_only_the_taint_of_main_nodes() {
        let mut lab = Lab::settled(3, 0);
        lab.api().nodes.get_mut("main-1").unwrap().taints.insert("somebody.else/maintenance=:NoSchedule".to_owned());
        lab.rewrite(|spec| spec.nodes.get_mut("main-1").unwrap().takes_workloads = true);
        let plan = lab.plan();
        assert_eq!(
            (plan.steps.len(), &plan.changes[0].why),
            (1, &vec![format!("taint {MAIN_TAINT} is wanted no more")])
        );
        let Action::ApplyNode { object, .. } = &plan.steps[0].action else { panic!("{:?}", plan.steps) };
        assert_eq!(object.taints, ["node-role.kubernetes.io/control-plane:NoSchedule-".to_owned()].into());
    }
}
