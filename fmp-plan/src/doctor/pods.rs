//! Finds pods that do not run as they should: one problem for each kind of trouble, with system pods apart from all
//! other pods.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    Severity, check,
    observed::{Fact, PodSeen},
    role::paths::VOLUME_HELPERS,
};

use super::{Cluster, Fix, Kind, Problem, lines_of_first_items};
use crate::{Step, action::Action};

/// The namespaces of system pods. In the second one, pods create the folders of volumes.
const SYSTEM_NAMESPACES: [&str; 2] = ["kube-system", VOLUME_HELPERS];

/// What is wrong with a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Trouble {
    /// The pod should terminate, but its node is lost.
    Stuck,
    /// The pod can't be scheduled.
    Unbound,
    /// The image of the pod can't be pulled.
    NoImage,
    /// The pod has not started in time.
    Late,
    /// The containers of the pod end again and again.
    Fails,
}

pub(super) fn problems(cluster: &Cluster<'_>) -> Vec<Problem> {
    let Some(Fact::Known(pods)) = cluster.observed.api.known().map(|api| &api.pods) else { return Vec::new() };
    let mut troubles: BTreeMap<(Trouble, bool), Vec<&PodSeen>> = BTreeMap::new();
    for pod in pods {
        if let Some(trouble) = trouble(cluster, pod) {
            troubles.entry((trouble, is_system(pod))).or_default().push(pod);
        }
    }
    troubles.into_iter().map(|((trouble, _), pods)| problem(cluster, trouble, &pods)).collect()
}

fn is_system(pod: &PodSeen) -> bool {
    SYSTEM_NAMESPACES.contains(&&*pod.namespace)
}

/// Says what is wrong with a pod. A pod that terminates is normal while its node is Ready.
fn trouble(cluster: &Cluster<'_>, pod: &PodSeen) -> Option<Trouble> {
    match pod.trouble.as_str() {
        "Terminating" => {
            let nodes = cluster.observed.api.known().map(|api| &api.nodes);
            let node = pod.node.as_ref().and_then(|node| nodes?.get(node));
            node.is_none_or(|node| !node.ready).then_some(Trouble::Stuck)
        }
        "Unschedulable" => Some(Trouble::Unbound),
        word if word.contains("Image") => Some(Trouble::NoImage),
        "ContainerCreating" | "PodInitializing" => Some(Trouble::Late),
        // Observations only have pods in an unusual state. Any other word means that a container fails.
        _ => Some(Trouble::Fails),
    }
}

/// Decides how to fix `pods`. The plan can start machines and kubelets, and load images of the bundle. In all other
/// cases a person has to do what `by_hand` says.
fn fix(cluster: &Cluster<'_>, trouble: Trouble, pods: &[&PodSeen], by_hand: &str) -> Fix {
    let are_system = pods.iter().any(|pod| is_system(pod));
    let nodes: BTreeSet<&str> = pods.iter().filter_map(|pod| pod.node.as_deref()).collect();
    let repairs = |step: &Step| match (trouble, &step.action) {
        (Trouble::NoImage, Action::ImportImage { .. } | Action::PullImage { .. }) => are_system,
        (Trouble::Stuck, Action::StartMachine) => true,
        (Trouble::Stuck, action) => action.starts() == Some("kubelet.service"),
        (Trouble::NoImage | Trouble::Unbound | Trouble::Late | Trouble::Fails, _) => false,
    };
    let place = |step: &Step| step.node().map(ToString::to_string).filter(|node| nodes.contains(node.as_str()));
    let fixed: BTreeSet<String> = cluster.plan.steps.iter().filter(|step| repairs(step)).filter_map(place).collect();
    // `fmp apply` is only advised if it fixes the pods on all of these nodes.
    let is_all = fixed.len() == nodes.len();
    cluster.fix(|step| is_all && repairs(step) && place(step).is_some(), |_| false, || by_hand.to_owned())
}

fn problem(cluster: &Cluster<'_>, trouble: Trouble, pods: &[&PodSeen]) -> Problem {
    let (kind, what, cause, by_hand) = match trouble {
        Trouble::Stuck => (
            Kind::PodStuck,
            "can't terminate, since their node is not Ready",
            "only the kubelet can end a pod; a StatefulSet starts no replacement before that",
            "repair the node, or switch its machine off and rename its table to [retired.NAME]",
        ),
        Trouble::Unbound => (
            Kind::PodUnbound,
            "can't be scheduled",
            "no suitable node has enough free resources, or all are cordoned, tainted or not Ready",
            "read the scheduler's message above; uncordon nodes with `fmp kubectl -- uncordon NAME`, or add one to cluster.toml",
        ),
        Trouble::NoImage => (
            Kind::ImagePull,
            "can't get their image",
            "the node does not reach the registry, the registry requires credentials, or the image does not exist",
            "find the image in `fmp kubectl -- describe pod`, then load it, or repair the access to the registry",
        ),
        Trouble::Late => (
            Kind::PodFails,
            "have been starting for more than ten minutes",
            "a volume, ConfigMap or Secret that they mount does not exist, the pod network can't be set up, or a large image \
             is still being pulled",
            "run `fmp kubectl -- describe pod`; its Events show what they wait for",
        ),
        Trouble::Fails => (
            Kind::PodFails,
            "do not keep running",
            "their container exits, or something that they mount is missing",
            "read `fmp kubectl -- logs --previous` and `fmp kubectl -- describe pod`",
        ),
    };
    let line = |pod: &&PodSeen| {
        let place = pod.node.as_ref().map_or_else(String::new, |node| format!(" on {node}"));
        let message = if pod.message.is_empty() { String::new() } else { format!(": {}", pod.message) };
        format!("{}/{}{place}: {}{message}", pod.namespace, pod.name, pod.trouble)
    };
    let evidence = lines_of_first_items(pods, line);
    // All applications need the system pods.
    let are_system = pods.iter().any(|pod| is_system(pod));
    Problem {
        subject: check::CLUSTER.to_owned(),
        kind,
        severity: if are_system { Severity::Error } else { Severity::Warning },
        what: format!("{} pods {what}", pods.len()),
        evidence,
        cause: cause.to_owned(),
        fix: fix(cluster, trouble, pods, by_hand),
    }
}
