//! Reads the pods that have a problem: the name, the node, and the reason from the API.

use fmp_core::observed::{Fact, PodSeen};
use fmp_exec::{ExtraQuestions, Questions};

use super::{
    Answers, Unanswered,
    health::{now, unix_s},
    script::get,
};

/// The output format for pods. kubectl prints only the needed fields, because all pods of a cluster are megabytes of JSON. The
/// message is the last field, because the message may contain any character.
const POD_FORMAT: &str = r#"jsonpath={range .items[*]}{.metadata.namespace}|{.metadata.name}|{.spec.nodeName}|{.metadata.deletionTimestamp}|{.status.phase}|{.status.initContainerStatuses[*].state.waiting.reason} {.status.containerStatuses[*].state.waiting.reason}|{.status.startTime}|{.status.conditions[?(@.type=="PodScheduled")].message}{"\n"}{end}"#;

/// The largest number of pods that are reported.
const MAX_PODS: usize = 50;

/// The reasons for which a container waits during a normal start.
const NORMAL_WAIT_REASONS: [&str; 2] = ["ContainerCreating", "PodInitializing"];

/// A container that waits for a reason in [`NORMAL_WAIT_REASONS`] has a problem after this many seconds, for example because a volume does not
/// exist. Pulling images may take minutes.
const MAX_WAIT_S: i64 = 600;

/// Returns the line of the probe script that asks for all pods.
pub(super) fn question() -> String {
    get("pods", "pods --all-namespaces", POD_FORMAT)
}

/// Reads the pods with problems from a main's answers. The pods are unknown unless `ask` includes the questions for `fmp doctor`.
pub(super) fn read(answers: &Answers, ask: &Questions) -> Fact<Vec<PodSeen>> {
    if ask.besides != ExtraQuestions::Ailments {
        return Fact::Unknown("it was not asked for".to_owned());
    }
    match answers.get("pods") {
        Ok(text) => {
            let now = now(answers);
            Fact::Known(text.lines().filter_map(|line| pod_with_problem(line, now)).take(MAX_PODS).collect())
        }
        Err(Unanswered { why, .. }) => Fact::Unknown(why),
    }
}

fn pod_with_problem(line: &str, now: Option<i64>) -> Option<PodSeen> {
    let [namespace, name, node, deleted, phase, waiting, started, message] =
        line.splitn(8, '|').collect::<Vec<_>>()[..]
    else {
        return None;
    };
    let is_late = now.zip(unix_s(started)).is_some_and(|(now, started)| now - started > MAX_WAIT_S);
    let mut reasons = waiting.split_whitespace();
    let waits = reasons
        .clone()
        .find(|reason| !NORMAL_WAIT_REASONS.contains(reason))
        .or_else(|| reasons.next().filter(|_| is_late));
    let trouble = match (waits, deleted, phase, node) {
        (_, deleted, ..) if !deleted.is_empty() => "Terminating",
        (Some(reason), ..) => reason,
        // A pending pod without a message has no problem yet: the scheduler has not tried to place this pod.
        (None, _, "Pending", "") if !message.is_empty() => "Unschedulable",
        (None, ..) => return None,
    };
    Some(PodSeen {
        namespace: namespace.to_owned(),
        name: name.to_owned(),
        node: (!node.is_empty()).then(|| node.to_owned()),
        trouble: trouble.to_owned(),
        message: message.to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pods_with_problems_are_reported_with_the_reason() {
        let read =
            |line: &str| pod_with_problem(line, Some(1_769_903_998)).map(|pod| (pod.trouble, pod.node, pod.message));
        assert_eq!(read("shop|web-1|work-1||Running| ||"), None);
        assert_eq!(read("shop|web-1|work-1||Pending| ContainerCreating||"), None);
        let creating = |started: &str| read(&format!("shop|web-1|work-1||Pending| ContainerCreating|{started}|"));
        assert_eq!(creating("2026-01-31T23:59:48Z"), None);
        assert_eq!(creating("2026-01-31T22:59:58Z").map(|(trouble, ..)| trouble).as_deref(), Some("ContainerCreating"));
        let on = Some("work-1".to_owned());
        let pull = read("shop|web-1|work-1||Pending| ErrImagePull||");
        assert_eq!(pull, Some(("ErrImagePull".into(), on.clone(), String::new())));
        let init = read("shop|web-1|work-1||Pending|CrashLoopBackOff PodInitializing||");
        assert_eq!(init.map(|(trouble, ..)| trouble).as_deref(), Some("CrashLoopBackOff"));
        assert_eq!(read("shop|web-1|||Pending| ||"), None);
        let unbound = read("shop|web-1|||Pending| ||0/3 nodes are available: 3 a|b");
        assert_eq!(unbound, Some(("Unschedulable".into(), None, "0/3 nodes are available: 3 a|b".into())));
        let ending = read("shop|web-1|work-1|2026-01-01T00:00:00Z|Running| ||");
        assert_eq!(ending, Some(("Terminating".into(), on, String::new())));
        assert_eq!(read("garbled"), None);
    }
}
