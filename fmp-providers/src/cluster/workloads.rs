//! Groups pods by the `PodDisruptionBudget` that protects them.

use std::collections::BTreeMap;

use fmp_core::{
    manifest::selector::Selector,
    observed::{BudgetUse, Fact, PodSet},
};

use super::{Answers, Unanswered, script::get};

/// The output format for pods. The labels are the last field, because they are JSON, which may contain the separator `|`.
const PODS: &str = r#"jsonpath={range .items[*]}{.metadata.namespace}|{.spec.nodeName}|{.status.phase}|{.status.conditions[?(@.type=="Ready")].status}|{.metadata.ownerReferences[*].kind}|{.metadata.labels}{"\n"}{end}"#;

const BUDGETS: &str =
    r#"jsonpath={range .items[*]}{.metadata.namespace}|{.status.desiredHealthy}|{.spec.selector}{"\n"}{end}"#;

/// The output format for the state of budgets. Its last fields are those of [`BUDGETS`].
const BUDGET_STATES: &str = r#"jsonpath={range .items[*]}{.metadata.name}|{.status.disruptionsAllowed}|{.status.expectedPods}|{.status.currentHealthy}|{.spec.unhealthyPodEvictionPolicy}|{.metadata.namespace}|{.status.desiredHealthy}|{.spec.selector}{"\n"}{end}"#;

/// The kinds of owners whose pods are never evicted and end with their node: `DaemonSet`, and `Node` for static pods.
const NODE_OWNER_KINDS: [&str; 2] = ["DaemonSet", "Node"];

/// Returns the lines of the probe script that ask for all pods and all disruption budgets.
pub(super) fn questions() -> String {
    get("workload-pods", "pods --all-namespaces", PODS)
        + &get("workload-budgets", "poddisruptionbudgets.policy --all-namespaces", BUDGETS)
}

/// Groups the pods in a main's answers. The result has one group for each budget with pods, then the pods that can't be evicted,
/// then the pods without a budget.
pub(super) fn read(answers: &Answers) -> Fact<Vec<PodSet>> {
    let (pods, budgets) = match (answers.get("workload-pods"), answers.get("workload-budgets")) {
        (Ok(pods), Ok(budgets)) => (pods, budgets),
        (Err(Unanswered { why, .. }), _) | (_, Err(Unanswered { why, .. })) => return Fact::Unknown(why),
    };
    match sets(pods, budgets) {
        Some(sets) => Fact::Known(sets),
        None => Fact::Unknown("the list of pods and budgets can't be read".to_owned()),
    }
}

fn sets(pods: &str, budgets: &str) -> Option<Vec<PodSet>> {
    let budgets: Vec<Budget> = budgets.lines().map(Budget::read).collect::<Option<_>>()?;
    let of = |needed| PodSet { needed, ..PodSet::default() };
    let mut sets: Vec<PodSet> = budgets.iter().map(|budget| of(budget.needed.unwrap_or(0))).collect();
    let (mut stay, mut free) = (of(0), of(0));
    for pod in pods.lines().map(Pod::read).collect::<Option<Vec<_>>>()?.iter().filter(|pod| pod.may_be_evicted) {
        let mut own = budgets.iter().zip(&mut sets).filter(|(budget, _)| budget.protects(pod));
        match (own.next(), own.next()) {
            (None, _) => pod.join(&mut free),
            (Some((Budget { needed: Some(_), .. }, set)), None) => pod.join(set),
            // The API never evicts a pod that has two budgets. It also never evicts a pod whose budget has not counted its pods
            // yet.
            (Some(_), _) => pod.join(&mut stay),
        }
    }
    stay.needed = stay.unbound + stay.ready.values().chain(stay.unready.values()).sum::<u32>();
    sets.extend([stay, free]);
    sets.retain(|set| set.unbound > 0 || !(set.ready.is_empty() && set.unready.is_empty()));
    Some(sets)
}

/// Returns the lines of the probe script for [`read_budgets`].
pub(super) fn questions_about_budgets() -> String {
    get("workload-pods", "pods --all-namespaces", PODS)
        + &get("budget-states", "poddisruptionbudgets.policy --all-namespaces", BUDGET_STATES)
}

/// Reads the budgets that may refuse an eviction, by `namespace/name`.
pub(super) fn read_budgets(answers: &Answers) -> Result<BTreeMap<String, BudgetUse>, String> {
    let budgets = answers.get("budget-states").map_err(|unanswered| unanswered.why)?;
    uses(answers.get("workload-pods").ok(), budgets).ok_or_else(|| "the list of budgets can't be read".to_owned())
}

/// Follows [the API's rules for evictions](https://github.com/kubernetes/kubernetes/blob/v1.34.3/pkg/registry/core/pod/storage/eviction.go).
fn uses(pods: Option<&str>, budgets: &str) -> Option<BTreeMap<String, BudgetUse>> {
    let mut states: Vec<BudgetState> = budgets.lines().map(BudgetState::read).collect::<Option<_>>()?;
    let pods: Option<Vec<Pod>> = pods.and_then(|pods| pods.lines().map(Pod::read).collect());
    for pod in pods.iter().flatten().filter(|pod| pod.may_be_evicted && !pod.is_pending) {
        let mut own = states.iter_mut().filter(|state| state.budget.protects(pod));
        let (Some(first), second) = (own.next(), own.next()) else { continue };
        if pod.ready || first.guards_unready_pods || second.is_some() {
            *first.used.pods.entry(pod.node.to_owned()).or_default() += 1;
        }
        if let Some(second) = second {
            first.used.overlaps = Some(second.name.clone());
        }
    }
    states.retain(|state| if pods.is_some() { !state.used.pods.is_empty() } else { state.expected > 0 });
    Some(states.into_iter().map(|state| (state.name, state.used)).collect())
}

struct BudgetState<'a> {
    name: String,
    budget: Budget<'a>,
    expected: u32,
    guards_unready_pods: bool,
    used: BudgetUse,
}

impl<'a> BudgetState<'a> {
    fn read(line: &'a str) -> Option<Self> {
        let [name, allowed, expected, healthy, policy, budget] = line.splitn(6, '|').collect::<Vec<_>>()[..] else {
            return None;
        };
        let [allowed, expected, healthy] = [allowed, expected, healthy].map(|word| word.parse().unwrap_or_default());
        let (budget, mut used) = (Budget::read(budget)?, BudgetUse::default());
        (used.allowed, used.lacks_pods) = (allowed, healthy < expected);
        let is_met = budget.needed.is_some_and(|needed| (1..=healthy).contains(&needed));
        let guards_unready_pods = policy != "AlwaysAllow" && !is_met;
        Some(Self { name: format!("{}/{name}", budget.namespace), budget, expected, guards_unready_pods, used })
    }
}

struct Pod<'a> {
    namespace: &'a str,
    node: &'a str,
    ready: bool,
    is_pending: bool,
    /// Whether the pod is running and can be evicted.
    may_be_evicted: bool,
    labels: BTreeMap<String, String>,
}

impl<'a> Pod<'a> {
    fn read(line: &'a str) -> Option<Self> {
        let [namespace, node, phase, ready, owners, labels] = line.splitn(6, '|').collect::<Vec<_>>()[..] else {
            return None;
        };
        let has_ended = matches!(phase, "Succeeded" | "Failed");
        let is_of_a_node = owners.split_whitespace().any(|owner| NODE_OWNER_KINDS.contains(&owner));
        let labels = if labels.is_empty() { BTreeMap::new() } else { serde_json::from_str(labels).ok()? };
        let may_be_evicted = !has_ended && !is_of_a_node;
        Some(Self { namespace, node, ready: ready == "True", is_pending: phase == "Pending", may_be_evicted, labels })
    }

    fn join(&self, set: &mut PodSet) {
        let at = |counts: &mut BTreeMap<String, u32>| *counts.entry(self.node.to_owned()).or_default() += 1;
        match (self.node, self.ready) {
            ("", _) => set.unbound += 1,
            (_, true) => at(&mut set.ready),
            (_, false) => at(&mut set.unready),
        }
    }
}

struct Budget<'a> {
    namespace: &'a str,
    /// How many healthy pods the budget requires. `None` if the API has not counted the budget's pods yet.
    needed: Option<u32>,
    selector: Option<Selector>,
}

impl<'a> Budget<'a> {
    fn read(line: &'a str) -> Option<Self> {
        let [namespace, needed, selector] = line.splitn(3, '|').collect::<Vec<_>>()[..] else { return None };
        let needed = if needed.is_empty() { None } else { Some(needed.parse().ok()?) };
        let selector = if selector.is_empty() { None } else { Some(serde_json::from_str(selector).ok()?) };
        Some(Self { namespace, needed, selector })
    }

    fn protects(&self, pod: &Pod<'_>) -> bool {
        self.namespace == pod.namespace && self.selector.as_ref().is_some_and(|selector| selector.matches(&pod.labels))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PODS: &str = "shop|work-1|Running|True|ReplicaSet|{\"app\":\"web\",\"tier\":\"front\"}\n\
                        shop|work-2|Running|False|ReplicaSet|{\"app\":\"web\"}\n\
                        shop||Pending||ReplicaSet|{\"app\":\"web\"}\n\
                        shop|work-2|Succeeded|False|Job|{\"app\":\"web\"}\n\
                        shop|work-2|Running|True|DaemonSet|{\"app\":\"web\"}\n\
                        other|work-2|Running|True|ReplicaSet|{\"app\":\"web\"}\n\
                        other|work-2|Running|True|StatefulSet|\n";

    fn pods_on_node(node: &str, pods: u32) -> BTreeMap<String, u32> {
        [(node.to_owned(), pods)].into()
    }

    #[test]
    fn pods_are_counted_by_the_budget_that_protects_them() {
        let budgets = "shop|1|{\"matchLabels\":{\"app\":\"web\"}}\nshop|1|{\"matchLabels\":{\"app\":\"else\"}}\n";
        let found = sets(PODS, budgets).unwrap();
        let web =
            PodSet { needed: 1, ready: pods_on_node("work-1", 1), unready: pods_on_node("work-2", 1), unbound: 1 };
        let rest = PodSet { ready: pods_on_node("work-2", 2), ..PodSet::default() };
        assert_eq!(found, [web, rest]);
    }

    #[test]
    fn an_empty_list_has_no_groups() {
        assert_eq!(sets("", "shop|1|{}\n").unwrap(), []);
    }

    #[test]
    fn pods_with_two_budgets_or_an_uncounted_one_can_not_be_evicted() {
        let all = "{\"matchLabels\":{\"app\":\"web\"}}";
        for budgets in [format!("shop|1|{all}\nshop|1|{{}}\n"), format!("shop||{all}\n")] {
            let found = sets(PODS, &budgets).unwrap();
            assert_eq!(
                (found[0].needed, found[0].unbound, &found[0].ready),
                (3, 1, &pods_on_node("work-1", 1)),
                "{budgets}"
            );
        }
    }

    #[test]
    fn an_unreadable_answer_does_not_count_as_empty() {
        assert_eq!(sets("garbled\n", ""), None);
        assert_eq!(sets("shop|work-1|Running|True|ReplicaSet|map[app:web]\n", ""), None);
        assert_eq!(sets(PODS, "shop|1|map[matchLabels:map[app:web]]\n"), None);
    }

    /// Checks how many pods of the namespace `shop` the selector matches.
    #[track_caller]
    fn check(selector: &str, matches: u32) {
        let set = sets(PODS, &format!("shop|7|{selector}\n")).unwrap().into_iter().find(|set| set.needed == 7);
        let count = |set: PodSet| set.unbound + set.ready.values().chain(set.unready.values()).sum::<u32>();
        assert_eq!(set.map_or(0, count), matches, "{selector}");
    }

    #[test]
    fn a_selector_matches_pods_by_their_labels() {
        let by = |expression: &str| format!("{{\"matchExpressions\":[{{\"key\":\"tier\",{expression}}}]}}");
        check("{}", 3);
        check("", 0);
        check(&by("\"operator\":\"In\",\"values\":[\"front\",\"back\"]"), 1);
        check(&by("\"operator\":\"NotIn\",\"values\":[\"front\"]"), 2);
        check(&by("\"operator\":\"Exists\""), 1);
        check(&by("\"operator\":\"DoesNotExist\""), 2);
    }

    /// The lists are answers of Kubernetes 1.34.3. The expected pods are those whose eviction it refused.
    #[test]
    fn a_budget_holds_the_pods_that_the_api_does_not_evict() {
        let pods = r#"default|work-1|Running|False||{"app":"broken"}
default|work-1|Running|True||{"app":"db"}
default|work-1|Running|True||{"app":"half"}
default|work-2|Running|False||{"app":"half"}
default|work-1|Running|False||{"app":"lenient"}
default|work-1|Pending|False||{"app":"new"}
default|work-1|Running|True||{"app":"twice"}
default|work-2|Running|True||{"app":"twice"}
default|work-1|Running|True||{"app":"web"}
default|work-2|Running|True||{"app":"web"}"#;
        let budgets = r#"broken|0|1|0||default|1|{"matchLabels":{"app":"broken"}}
db|0|1|1||default|1|{"matchLabels":{"app":"db"}}
half|0|2|1||default|1|{"matchLabels":{"app":"half"}}
lenient|0|1|0|AlwaysAllow|default|1|{"matchLabels":{"app":"lenient"}}
new|0|1|0||default|1|{"matchLabels":{"app":"new"}}
twice|1|2|2||default|1|{"matchLabels":{"app":"twice"}}
twice-too|1|2|2||default|1|{"matchLabels":{"app":"twice"}}
unused|0|0|0||default|1|{"matchLabels":{"app":"unused"}}
web|1|2|2||default|1|{"matchLabels":{"app":"web"}}"#;
        let held = |pods| -> Vec<String> {
            let tight =
                uses(pods, budgets).unwrap().into_iter().filter(|(_, it)| it.allowed == 0 || it.overlaps.is_some());
            tight
                .map(|(name, it)| it.pods.keys().fold(name.replace("default/", ""), |text, node| text + " " + node))
                .collect()
        };
        assert_eq!(held(Some(pods)), ["broken work-1", "db work-1", "half work-1", "twice work-1 work-2"]);
        assert_eq!(held(None), ["broken", "db", "half", "lenient", "new"], "unknown pods may be held");
    }
}
