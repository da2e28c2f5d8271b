//! What a plan means for people, in a few sentences: new versions, nodes that join or leave, and the worst consequence.

use std::collections::BTreeSet;

use fmp_core::{
    KubeVersion, NodeName,
    manifest::is_workload,
    paths::{STORE, kubernetes_version},
    resource::Capability,
};

use super::{
    line::{counted, listed_nodes, write_line},
    text::deletion_counts,
};
use crate::{
    Action, Plan, Step,
    action::{Evict, UnitBefore},
    plan::{Reason, Verb},
    step::Budget,
    upgrade::change_of_hop,
};

/// Returns what a person should see directly above the question whether to carry out the plan: the cluster's name, the main
/// change, and what is lost or interrupted.
pub fn decision(plan: &Plan) -> String {
    let mut out = String::new();
    let first = changes(plan).into_iter().next().unwrap_or_else(|| "nothing changes".to_owned());
    write_line(&mut out, 0, format_args!("cluster {}: {first}", plan.cluster));
    for line in consequences(plan).into_iter().chain(waiting(plan)) {
        write_line(&mut out, 0, format_args!("{line}"));
    }
    out
}

/// Lists what the plan does, and what it can't do yet.
pub(super) fn happenings(plan: &Plan) -> Vec<String> {
    changes(plan).into_iter().chain(waiting(plan)).collect()
}

fn waiting(plan: &Plan) -> Option<String> {
    (!plan.waiting.is_empty())
        .then(|| format!("{} can't be made yet: see `waiting`", counted(plan.waiting.len(), "change")))
}

/// Lists the changes, the most important one first. Changes that only serve another one are left out.
fn changes(plan: &Plan) -> Vec<String> {
    let hosts = nodes_with(plan, |_| true);
    if is_installation(plan) {
        return vec![format!("a new cluster is installed on {}", counted(hosts.len(), "host"))];
    }
    let versions = new_versions(plan);
    let restarts = Vec::from_iter(restarts(plan).filter(|_| versions.is_empty()));
    let mut lines = [
        versions,
        membership(plan),
        maintenance(plan),
        keys(plan),
        removed_components(plan).map(|(name, _)| format!("{name} is removed")).collect(),
        restarts,
    ]
    .concat();
    if lines.is_empty() && !hosts.is_empty() {
        lines.push(format!("changes on {}", listed_nodes(&hosts)));
    }
    lines.extend(changes_of_objects(plan));
    if lines.is_empty() && !plan.steps.is_empty() {
        lines.push(format!("{} in etcd or the API", counted(plan.changes.len(), "change")));
    }
    lines
}

/// The nodes of the steps whose action is of some kind.
fn nodes_with(plan: &Plan, is_meant: impl Fn(&Action) -> bool) -> BTreeSet<&NodeName> {
    plan.steps.iter().filter(|step| is_meant(&step.action)).filter_map(Step::node).collect()
}

/// The keys of the objects that the plan deletes, and whether it creates each of them again.
fn deleted_objects(plan: &Plan) -> impl Iterator<Item = (&str, bool)> {
    plan.steps.iter().filter_map(|step| match &step.action {
        Action::DeleteObject { key, .. } => Some((key.as_str(), step.replaces_object())),
        _ => None,
    })
}

fn count_steps(plan: &Plan, is_meant: fn(&Action) -> bool) -> usize {
    plan.steps.iter().filter(|step| is_meant(&step.action)).count()
}

pub(super) fn loses_etcd(plan: &Plan) -> bool {
    plan.consents.iter().any(|consent| consent.starts_with("lose-etcd "))
}

/// Whether nodes or members of etcd join a running cluster, and nothing is lost or stopped.
pub(super) fn only_adds_to_nodes(plan: &Plan) -> bool {
    let stops = count_steps(plan, |action| matches!(action, Action::StopUnits { .. } | Action::DeleteNode { .. })) > 0;
    !is_installation(plan) && !membership(plan).is_empty() && !stops && consequences(plan).is_empty()
}

/// Whether the plan starts all first members of etcd. A single one may also be late in a cluster that runs.
fn is_installation(plan: &Plan) -> bool {
    let first_members = plan.steps.iter().filter_map(|step| match &step.action {
        Action::BootstrapEtcd { members } => Some(members.len()),
        _ => None,
    });
    let first_members: Vec<usize> = first_members.collect();
    first_members.first() == Some(&first_members.len()) && !loses_etcd(plan)
}

/// The hop of a long upgrade, or else the upgrades of Kubernetes, etcd and containerd.
fn new_versions(plan: &Plan) -> Vec<String> {
    if let Some(hop) = change_of_hop(plan) {
        return vec![format!("upgrade, {hop}")];
    }
    let [control_plane, kubelets] = ["kube-apiserver", "kubelet"].map(|program| versions_of(plan, program));
    let kubernetes = if control_plane == kubelets {
        vec![("Kubernetes", kubelets)]
    } else {
        vec![("the control plane", control_plane), ("the kubelets", kubelets)]
    };
    let line = |(what, versions): (&str, Option<(KubeVersion, KubeVersion)>)| {
        let (old, new) = versions?;
        Some(format!("{} {what} {old} -> {new}", if new < old { "downgrade" } else { "upgrade" }))
    };
    // The paths of these programs have only a digest.
    let others = ["etcd", "containerd"].into_iter().filter(|program| replaced_paths(plan, program).next().is_some());
    let others = others.map(|program| format!("another build of {program} replaces the present one"));
    kubernetes.into_iter().filter_map(line).chain(others).collect()
}

/// The oldest version of a program of Kubernetes that the plan replaces, and the version that takes its place.
fn versions_of(plan: &Plan, program: &str) -> Option<(KubeVersion, KubeVersion)> {
    let version = |path| kubernetes_version(path, program);
    let pairs = replaced_paths(plan, program).filter_map(|(old, new)| Some((version(old)?, version(new)?)));
    pairs.filter(|(old, new)| old != new).min()
}

/// The old and the new path of a program, from each unit file in which this path changes.
fn replaced_paths<'a>(plan: &'a Plan, program: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let path_in = move |diff: &'a str, sign: char| {
        let mut words = diff.lines().filter_map(|line| line.strip_prefix(sign)).flat_map(|line| line.split([' ', '=']));
        words.find(|word| word.starts_with(STORE) && word.rsplit('/').next() == Some(program))
    };
    let unit_file = format!("/{program}.service");
    let changes = plan.changes.iter().filter(move |change| change.id.ends_with(&unit_file));
    let diffs = changes.filter_map(|change| change.diff.as_deref());
    diffs.filter_map(move |diff| Some((path_in(diff, '-')?, path_in(diff, '+')?))).filter(|(old, new)| old != new)
}

/// A line for each of these sets of nodes that is not empty. It has one verb for a single node, and one for several.
fn sentences<const N: usize>(sets: [(BTreeSet<&NodeName>, &str, &str); N]) -> Vec<String> {
    let sentence = |(nodes, one, several): (BTreeSet<&NodeName>, &str, &str)| match nodes.len() {
        0 => None,
        1 => Some(format!("{} {one}", listed_nodes(&nodes))),
        _ => Some(format!("{} {several}", listed_nodes(&nodes))),
    };
    sets.into_iter().filter_map(sentence).collect()
}

/// The nodes that join or leave the cluster or etcd.
fn membership(plan: &Plan) -> Vec<String> {
    let created = plan.changes.iter().filter(|change| change.verb == Verb::Create);
    let created: BTreeSet<&str> = created.map(|change| change.id.as_str()).collect();
    let is_new_node =
        |step: &&Step| matches!(step.action, Action::ApplyNode { .. }) && created.contains(step.id.as_str());
    let joining = plan.steps.iter().filter(is_new_node).filter_map(Step::node).collect();
    let leaving = nodes_with(plan, |action| matches!(action, Action::DeleteNode { .. }));
    let learners = nodes_with(plan, |action| matches!(action, Action::StartEtcdLearner { .. }));
    let survivor = nodes_with(plan, |action| matches!(action, Action::ContinueEtcd { .. }));
    let empty_etcd = loses_etcd(plan).then(|| "an empty etcd takes the place of the lost one".to_owned());
    let is_removal = |action: &Action| matches!(action, Action::RemoveEtcdMember { .. });
    let renewed = &learners & &nodes_with(plan, is_removal);
    let removed = count_steps(plan, is_removal) - renewed.len();
    let removed = (removed > 0).then(|| format!("remove {} from etcd", counted(removed, "member")));
    let nodes = sentences([
        (survivor, "starts etcd anew with its own data", "start etcd anew with their own data"),
        (joining, "joins the cluster", "join the cluster"),
        (leaving, "leaves the cluster", "leave the cluster"),
        (&learners - &renewed, "becomes a new member of etcd", "become new members of etcd"),
        (
            renewed,
            "gets a new member of etcd in place of its lost one",
            "get new members of etcd in place of their lost ones",
        ),
    ]);
    empty_etcd.into_iter().chain(nodes).chain(removed).collect()
}

fn maintenance(plan: &Plan) -> Vec<String> {
    let updated = nodes_with(plan, |action| matches!(action, Action::UpdatePackages { .. }));
    let rebooted = nodes_with(plan, |action| matches!(action, Action::Reboot { .. }));
    let formatted = nodes_with(plan, |action| matches!(action, Action::MakeVolume { .. }));
    let stopped = &nodes_with(plan, |action| matches!(action, Action::StopUnits { .. }))
        - &nodes_with(plan, |action| matches!(action, Action::DeleteNode { .. }));
    sentences([
        (updated, "gets security updates", "get security updates"),
        (rebooted, "reboots", "reboot"),
        (formatted, "gets a file system on an empty disk", "get a file system on an empty disk"),
        (stopped, "stops units for good", "stop units for good"),
    ])
}

fn keys(plan: &Plan) -> Vec<String> {
    let line = |step: &Step| match step.action {
        Action::EncryptSecrets { .. } => Some("all Secrets are encrypted with the new key".to_owned()),
        Action::ForgetAuthorities { .. } => Some("extensions of the API stop trusting replaced authorities".to_owned()),
        _ => None,
    };
    plan.steps.iter().filter_map(line).collect()
}

fn restarts(plan: &Plan) -> Option<String> {
    fn restarted(action: &Action) -> Option<&str> {
        match action {
            Action::RestartUnit { unit, before: UnitBefore::Active } => Some(unit),
            _ => None,
        }
    }
    let units: BTreeSet<&str> = plan.steps.iter().filter_map(|step| restarted(&step.action)).collect();
    let nodes = listed_nodes(&nodes_with(plan, |action| restarted(action).is_some()));
    let reasons = plan.changes.iter().flat_map(|change| &change.reasons);
    let files: BTreeSet<&String> =
        reasons.filter_map(|why| if let Reason::InputChanges { path } = why { Some(path) } else { None }).collect();
    let cause =
        files.first().filter(|_| files.len() == 1).map(|path| format!(", because {path} changes")).unwrap_or_default();
    match units.into_iter().collect::<Vec<_>>()[..] {
        [] => None,
        [unit] => Some(format!("{unit} restarts on {nodes}{cause}")),
        ref several => Some(format!("{} units restart on {nodes}", several.len())),
    }
}

fn changes_of_objects(plan: &Plan) -> Option<String> {
    let replaced = deleted_objects(plan).filter(|(_, is_replaced)| *is_replaced).count();
    let deleted = deleted_objects(plan).count() - replaced;
    let applied = count_steps(plan, |action| matches!(action, Action::ApplyObject { .. })).saturating_sub(replaced);
    let parts =
        [("delete", deleted), ("replace", replaced), ("apply", applied)].into_iter().filter(|(_, count)| *count > 0);
    let parts: Vec<String> = parts.map(|(verb, count)| format!("{verb} {}", counted(count, "object"))).collect();
    (!parts.is_empty()).then(|| format!("{} of the API", parts.join(" and ")))
}

/// The workloads of FMP's components, each with the component's name and with what users lose without it.
const COMPONENTS: [(&str, &str, &str); 5] = [
    ("DaemonSet/kube-system/traefik", "Traefik", "Ingresses no longer answer"),
    ("Deployment/kube-system/coredns", "CoreDNS", "pods can't resolve names any more"),
    ("Deployment/kube-system/local-path-provisioner", "local-path-provisioner", "new claims get no volume"),
    ("Deployment/kube-system/metallb-controller", "MetalLB", "new Services of type LoadBalancer get no address"),
    (
        "Deployment/kube-system/metrics-server",
        "metrics-server",
        "autoscalers and `kubectl top` get no metrics any more",
    ),
];

fn removed_components(plan: &Plan) -> impl Iterator<Item = (&'static str, &'static str)> {
    let removed =
        COMPONENTS.into_iter().filter(|(key, ..)| deleted_objects(plan).any(|deleted| deleted == (key, false)));
    removed.map(|(_, name, loss)| (name, loss))
}

/// Says what stops because the plan removes a component, or deletes or replaces a workload of the user.
pub(super) fn outage_of_objects(plan: &Plan) -> Option<String> {
    let is_component = |key: &str| COMPONENTS.iter().any(|(own, ..)| *own == key);
    // A Job that is replaced has ended, or is a hook.
    let has_pods = |key: &str| key.split('/').next().is_some_and(|kind| is_workload(kind) && kind != "Job");
    let stopped: Vec<&str> =
        deleted_objects(plan).map(|(key, _)| key).filter(|key| has_pods(key) && !is_component(key)).collect();
    let pods = match stopped[..] {
        [] => None,
        [only] => Some(format!("all pods of {only} stop")),
        _ => Some(format!("all pods of {} workloads stop", stopped.len())),
    };
    let losses: Vec<String> = removed_components(plan).map(|(_, loss)| loss.to_owned()).chain(pods).collect();
    (!losses.is_empty()).then(|| losses.join("; "))
}

/// Says on which nodes pods are evicted, and on how many at a time.
pub(super) fn evictions(plan: &Plan) -> Option<String> {
    let nodes = nodes_with(plan, |action| matches!(action, Action::DrainNode { .. }));
    let pace = match (nodes.len(), plan.budgets.get(&Budget::Works).copied().unwrap_or(1)) {
        (0, _) => return None,
        (1, _) => String::new(),
        (_, 0 | 1) => ", one node at a time".to_owned(),
        (_, most) => format!(", up to {most} nodes at a time"),
    };
    Some(format!("pods on {} are evicted{pace}", listed_nodes(&nodes)))
}

/// The mains whose apiserver stops although no other one answers.
pub(super) fn mains_with_outage(plan: &Plan) -> BTreeSet<&NodeName> {
    let stopped = plan.steps.iter().flat_map(|step| &step.disrupts).filter_map(|capability| match capability {
        Capability::Apiserver(node) => Some(node),
        _ => None,
    });
    stopped.filter(|node| plan.consents.contains(&format!("outage {node}"))).collect()
}

/// Lists what is lost or interrupted, the worst first.
fn consequences(plan: &Plan) -> Vec<String> {
    let on = |nodes: BTreeSet<&NodeName>| (!nodes.is_empty()).then(|| listed_nodes(&nodes));
    let survivor = on(nodes_with(plan, |action| matches!(action, Action::ContinueEtcd { .. })));
    let emptied = on(nodes_with(plan, |action| matches!(action, Action::DrainNode { evict: Evict::All, .. })));
    let deleted = deleted_objects(plan).filter(|(_, is_replaced)| !is_replaced).count();
    let objects = || (deleted > 0).then(|| format!("{} of the API", counted(deleted, "object")));
    let deleted = deletion_counts(plan).or_else(objects);
    [
        loses_etcd(plan).then(|| "all objects of the API are lost".to_owned()),
        survivor.map(|main| format!("the API loses all changes that have not reached {main}")),
        deleted.map(|counts| format!("the plan deletes {counts}")),
        outage_of_objects(plan),
        emptied.map(|nodes| format!("pods without a controller and data in emptyDir are lost on {nodes}")),
        on(mains_with_outage(plan)).map(|mains| format!("there is no API while the apiserver on {mains} restarts")),
        evictions(plan),
    ]
    .into_iter()
    .flatten()
    .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::Lab;

    #[test]
    fn an_installation_is_one_sentence() {
        assert_eq!(happenings(&Lab::bare(3, 4).plan()), ["a new cluster is installed on 7 hosts"]);
        assert_eq!(happenings(&Lab::settled(3, 4).plan()), [""; 0]);
    }

    #[test]
    fn the_question_names_the_cluster_and_the_evictions() {
        let mut lab = Lab::settled(3, 4);
        lab.retire("work-2");
        assert_eq!(decision(&lab.plan()), "cluster lab: work-2 leaves the cluster\npods on work-2 are evicted\n");
    }

    #[test]
    fn nodes_that_leave_are_named_and_lost_data_comes_first() {
        let mut lab = Lab::settled(3, 4);
        ["work-2", "work-3"].iter().for_each(|name| lab.retire(name));
        assert_eq!(happenings(&lab.plan()), ["work-2 and work-3 leave the cluster"]);
        let evicted = "pods on work-2 and work-3 are evicted, one node at a time";
        assert_eq!(consequences(&lab.plan()), [evicted]);
        lab.agree("evict work-3");
        let lost = "pods without a controller and data in emptyDir are lost on work-3";
        assert_eq!(consequences(&lab.plan()), [lost, evicted]);
    }

    #[test]
    fn a_wiped_main_becomes_a_new_member() {
        let mut lab = Lab::settled(3, 1);
        lab.wipe(2);
        assert_eq!(happenings(&lab.plan()), ["main-2 gets a new member of etcd in place of its lost one"]);
        assert!(only_adds_to_nodes(&lab.plan()) && !only_adds_to_nodes(&Lab::bare(3, 1).plan()));
    }

    #[test]
    fn restarts_are_named_if_nothing_larger_happens() {
        let mut lab = Lab::agreed(1, 1, &["outage main-1"]);
        lab.edit("work-1", "/etc/crictl.yaml");
        assert_eq!(happenings(&lab.plan()), ["changes on work-1"]);
        assert_eq!(consequences(&lab.plan()), [""; 0]);
        lab.outdate("main-1", "kube-apiserver.service");
        assert_eq!(happenings(&lab.plan()), ["kube-apiserver.service restarts on main-1"]);
        assert_eq!(consequences(&lab.plan()), ["there is no API while the apiserver on main-1 restarts"]);
        let mut lab = Lab::settled(3, 1);
        lab.edit("work-1", "/var/lib/kubelet/config.yaml");
        assert_eq!(
            happenings(&lab.plan()),
            ["kubelet.service restarts on work-1, because /var/lib/kubelet/config.yaml changes"]
        );
    }
}
