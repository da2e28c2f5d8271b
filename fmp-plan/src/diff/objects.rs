//! Compares Node objects and other objects of the API.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    observed::{Api, Fact, NodeSeen, ObjectSeen, Observed},
    platform::is_installation,
    resource::{
        CORDONED, EMPTYING, MAIN_TAINT, NodeObject, OS_LABEL, Object, ResourceId, label_of_taint, removal_of_taint,
        taint_place,
    },
    role::paths::{INVENTORY, key},
    tree::Tree,
};

use super::{
    Delta, Pods, Sides, Task, Work,
    fields::{self, Applied, Compared, Difference},
};
use crate::{
    action::Action,
    fact::FactKey,
    plan::{Reason, Verb},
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
        if !matches!(kubelet.map(|work| &work.task), Some(Task::Unit { pods: Pods::Leave(_), .. })) {
            add_uncordon_step(&node, &mut deltas[object.index()]);
        }
    }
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

pub(super) fn object_delta(observed: &Observed, wanted: &Object) -> Delta {
    let seen = match known_api(observed) {
        Ok(api) => api.and_then(|api| api.objects.get(&wanted.key)),
        Err(until) => return Delta::Blocked { until },
    };
    let digest = wanted.manifest.digest;
    let (verb, Compared { differences, respelled }) = match seen {
        None | Some(Fact::Absent) => (Verb::Create, Compared::default()),
        Some(Fact::Known(seen)) => {
            if let Some(until) = installation_mismatch(wanted, seen) {
                return Delta::blocked(until);
            }
            let applied = if seen.digest == digest.to_string() { Applied::Wanted } else { Applied::Other };
            let compared = seen.fields.as_ref().map(|seen| fields::compare(&wanted.tree(), seen, applied));
            let compared = compared.unwrap_or_default();
            if applied == Applied::Wanted && compared.differences.is_empty() {
                return Delta::InSync;
            }
            (Verb::Update, compared)
        }
        // If the objects of a kind can't be listed, the record of this kind can't be compared either.
        Some(Fact::Unknown(why)) if wanted.key.starts_with(INVENTORY) => {
            return Delta::blocked(format!("the API lists the objects of its kind: {why}"));
        }
        Some(Fact::Unknown(why)) => return Delta::blocked(format!("the API says what {} is: {why}", wanted.key)),
    };
    // Another manager that wrote the same value also owns the field. To change such a field, FMP has to take it over.
    let others = seen.and_then(Fact::known).and_then(|seen| seen.fields.as_ref()).map(|fields| &fields.others);
    let is_shared = others.is_some_and(|others| !others.is_empty());
    let taken = differences.iter().filter(|field| field.taken || is_shared && field.is_changed());
    let taken = taken.map(|field| field.path.clone()).chain(respelled.into_iter().filter(|_| is_shared));
    let taking = wanted.takes.iter().map(|field| (*field).to_owned()).chain(taken).collect();
    let action = Action::ApplyObject { key: wanted.key.clone(), manifest: digest, taking };
    let facts = vec![FactKey::Object { key: wanted.key.clone() }];
    let mut work = Work::new(verb, Task::One(action), facts).with_texts([wanted.manifest.clone()]);
    if verb == Verb::Update {
        work =
            work.with_reasons(field_reasons(&differences, &others.into_iter().flatten().cloned().collect::<Vec<_>>()));
        let diffs: Vec<String> = differences.iter().filter_map(Difference::diff).collect();
        work.diff = (!diffs.is_empty()).then(|| diffs.concat());
    }
    Delta::from(work)
}

/// Returns a condition to wait for if the cluster contains another installation of the platform than `cluster.toml` names. The
/// licence is bound to the installation's identifier, and the data to both.
fn installation_mismatch(wanted: &Object, seen: &ObjectSeen) -> Option<String> {
    if !is_installation(wanted) {
        return None;
    }
    let identifier = |tree: &Tree| tree.at(["data", "identifier"]).and_then(Tree::text).map(str::to_owned);
    let (own, found) = (identifier(&wanted.tree())?, identifier(&seen.fields.as_ref()?.live)?);
    (own != found).then(|| {
        format!(
            "cluster.toml says `installation = \"{found}\"` under [platform], which is who the platform in this cluster is and \
             what its licence is bound to; it says {own}"
        )
    })
}

/// How many differing fields a change lists. Further fields are only counted, since longer lists are hard to review. The
/// plan's texts contain the whole manifest.
const MAX_LISTED_FIELDS: usize = 24;

/// The reasons for a change of an object. `others` are field managers that also own a part of the object.
fn field_reasons(differences: &[Difference], others: &[String]) -> Vec<Reason> {
    if differences.is_empty() {
        return vec![Reason::Manifest];
    }
    let more = differences.len().saturating_sub(MAX_LISTED_FIELDS);
    let lines = differences.iter().take(MAX_LISTED_FIELDS).map(|field| field.reason(others));
    lines.chain((more > 0).then_some(Reason::MoreFields { count: more })).collect()
}

/// Returns the observed API, `None` if the cluster has no API yet, or the condition to wait for.
pub(crate) fn known_api(observed: &Observed) -> Result<Option<&Api>, String> {
    match &observed.api {
        Fact::Known(api) => Ok(Some(api)),
        Fact::Absent => Ok(None),
        Fact::Unknown(why) => Err(format!("the API answers: {why}")),
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::{
        observed::{Fact, FieldsSeen, ObjectSeen},
        platform::INSTALLATION,
        resource::{MAIN_TAINT, Object},
        tree::Tree,
    };

    use super::installation_mismatch;
    use crate::{
        Action,
        testing::{Lab, step},
    };

    const KEY: &str = "Deployment/kube-system/coredns";

    /// A settled cluster in which `change` was made to the live Deployment. `gives_up` is the text of a field that FMP no
    /// longer owns, such as `"f:replicas":{},`.
    fn lab_with_changed_deployment(change: impl Fn(&mut Tree), gives_up: &str) -> Lab {
        let mut lab = Lab::settled(3, 2);
        let wanted = lab.object(KEY);
        let mut live = wanted.tree();
        change(&mut live);
        let owned = r#"{"f:spec":{"f:replicas":{},"f:strategy":{},"f:selector":{},"f:template":{}}}"#;
        let owned = serde_json::from_str(&owned.replace(gives_up, "")).unwrap();
        let seen = ObjectSeen {
            digest: wanted.manifest.digest.to_string(),
            fields: Some(FieldsSeen { live, owned, others: [].into() }),
        };
        lab.api().objects.insert(KEY.to_owned(), Fact::Known(seen));
        lab
    }

    /// The observed digest and fields of the Deployment.
    fn observed_deployment(lab: &mut Lab) -> (&mut String, &mut FieldsSeen) {
        match lab.api().objects.get_mut(KEY) {
            Some(Fact::Known(ObjectSeen { digest, fields: Some(fields) })) => (digest, fields),
            other => panic!("{other:?}"),
        }
    }

    fn set_replicas(tree: &mut Tree, count: i64) {
        let Tree::Map(object) = tree else { panic!("an object is a map") };
        let Some(Tree::Map(spec)) = object.get_mut("spec") else { panic!("it has a spec") };
        spec.insert("replicas".to_owned(), Tree::Whole(count));
    }

    #[test]
    fn a_manually_changed_field_is_reported_and_restored() {
        let lab = lab_with_changed_deployment(|live| set_replicas(live, 5), r#""f:replicas":{},"#);
        let plan = lab.plan();
        assert_eq!(plan.changes[0].why, ["spec.replicas is 5, wanted 2, and is somebody else's by now"]);
        let Action::ApplyObject { taking, .. } = &step(&plan, &format!("cluster/object/{KEY}")).action else {
            panic!()
        };
        assert_eq!(taking, &["spec.replicas"]);
        assert_eq!(plan.steps.len(), 1);
    }

    /// A user scaled the Deployment to the number in its manifest, so both the user's manager and FMP own the field. Now the
    /// manifest has another number.
    #[test]
    fn a_changed_field_with_a_second_owner_is_taken_over() {
        let mut lab = lab_with_changed_deployment(|live| set_replicas(live, 5), "no such field");
        let (digest, fields) = observed_deployment(&mut lab);
        "sha256:before".clone_into(digest);
        fields.others = ["kubectl".to_owned()].into();
        let plan = lab.plan();
        let Action::ApplyObject { taking, .. } = &step(&plan, &format!("cluster/object/{KEY}")).action else {
            panic!()
        };
        assert!(taking.contains(&"spec.replicas".to_owned()), "{taking:?}");
    }

    /// The API keeps a field as long as any field manager owns it.
    #[test]
    fn a_removed_field_may_stay_because_of_its_second_owner() {
        let mut lab = lab_with_changed_deployment(|live| set_replicas(live, 2), "no such field");
        let (digest, fields) = observed_deployment(&mut lab);
        "sha256:before".clone_into(digest);
        let live = fields.live.line().replace("\"replicas\":2", "\"replicas\":2,\"paused\":true");
        let owned = r#"{"f:spec":{"f:replicas":{},"f:strategy":{},"f:selector":{},"f:template":{},"f:paused":{}}}"#;
        fields.live = serde_json::from_str(&live).unwrap();
        fields.owned = serde_json::from_str(owned).unwrap();
        fields.others = ["helm".to_owned()].into();
        assert_eq!(lab.plan().changes[0].why, ["spec.paused goes away, which is true, unless helm owns it, too"]);
    }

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

    /// A person created the object and later gave it FMP's label. The API writes a quantity in another way than the manifest,
    /// and treats this as a change of the field.
    #[test]
    fn fields_of_a_manually_created_object_are_taken_over_if_they_change_or_are_respelled() {
        let mut lab = lab_with_changed_deployment(|live| set_replicas(live, 5), "no such field");
        let (digest, fields) = observed_deployment(&mut lab);
        "none".clone_into(digest);
        let live = fields.live.line().replace("\"70Mi\"", "\"71680Ki\"");
        let (owned, others) = (Tree::Map([].into()), ["kubectl-client-side-apply".to_owned()].into());
        *fields = FieldsSeen { live: serde_json::from_str(&live).unwrap(), owned, others };
        let plan = lab.plan();
        assert_eq!(plan.changes[0].why, ["spec.replicas is 5, wanted 2, and is somebody else's by now"]);
        let Action::ApplyObject { taking, .. } = &step(&plan, &format!("cluster/object/{KEY}")).action else {
            panic!()
        };
        assert_eq!(taking, &["spec.replicas", "spec.template.spec.containers"]);
    }

    #[test]
    fn a_platform_with_another_identifier_is_not_changed() {
        let object = |identifier: &str| {
            let manifest = format!(r#"{{"data":{{"identifier":"{identifier}"}}}}"#);
            Object::new("ConfigMap", "fmp", INSTALLATION, manifest)
        };
        let wanted = object("a");
        let found = |found: &Object| {
            let seen = ObjectSeen {
                digest: found.manifest.digest.to_string(),
                fields: Some(FieldsSeen { live: found.tree(), owned: Tree::Map([].into()), others: [].into() }),
            };
            installation_mismatch(&wanted, &seen)
        };
        assert_eq!(found(&wanted), None);
        let until = found(&object("b")).unwrap();
        assert!(until.contains("`installation = \"b\"`") && until.ends_with("it says a"), "{until}");
    }

    #[test]
    fn an_object_that_did_not_change_since_its_apply_is_in_sync() {
        assert_eq!(lab_with_changed_deployment(|_| (), "no such field").plan().steps, []);
    }
}
