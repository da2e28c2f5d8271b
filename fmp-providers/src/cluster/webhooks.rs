//! Finds admission webhooks that would keep pods from moving to other nodes during an upgrade.
//!
//! Only webhooks without selectors are judged. One with selectors may concern no pod that has to move.

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::Value;

use super::{
    Answers,
    script::{get, list},
};

/// The lines of the probe script with the questions.
pub(super) fn questions() -> String {
    get("webhooks", "mutatingwebhookconfigurations,validatingwebhookconfigurations", "json")
        + &get("endpoints", "endpointslices --all-namespaces", ENDPOINTS)
}

/// The output format for `EndpointSlices`: a line for each, with its Service and the nodes of its ready endpoints.
const ENDPOINTS: &str = r#"jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.labels.kubernetes\.io/service-name}|{range .endpoints[*]}{.conditions.ready}@{.nodeName} {end}{"\n"}{end}"#;

#[derive(Deserialize)]
struct Configuration {
    #[serde(default)]
    webhooks: Vec<Value>,
}

/// Returns a sentence for each such webhook.
pub(super) fn blocking(answers: &Answers) -> Result<Vec<String>, String> {
    let endpoints = answers.get("endpoints").map_err(|unanswered| unanswered.why)?;
    Ok(judge(&list(answers, "webhooks")?.items, endpoints))
}

fn judge(configurations: &[Configuration], endpoints: &str) -> Vec<String> {
    let webhooks = configurations.iter().flat_map(|configuration| &configuration.webhooks);
    let sentence = |webhook: &Value| {
        let service = &webhook["clientConfig"]["service"];
        let service = format!("{}/{}", service["namespace"].as_str()?, service["name"].as_str()?);
        let name = webhook["name"].as_str()?;
        let slices = endpoints.lines().filter_map(|line| line.strip_prefix(&service)?.strip_prefix('|'));
        let nodes: BTreeSet<&str> =
            slices.flat_map(str::split_whitespace).filter_map(|it| it.strip_prefix("true@")).collect();
        match Vec::from_iter(nodes)[..] {
            [] => Some(format!(
                "the webhook {name} refuses all pods, because its Service {service} has no ready endpoint"
            )),
            [node] if !node.is_empty() => {
                Some(format!("the webhook {name} runs only on {node}, and refuses all pods once this node is drained"))
            }
            _ => None,
        }
    };
    webhooks.filter(|webhook| is_needed_by_all_pods(webhook)).filter_map(sentence).collect()
}

/// Whether no pod can be created or evicted while the webhook does not answer.
fn is_needed_by_all_pods(webhook: &Value) -> bool {
    let has = |list: &Value, words: &[&str]| {
        list.as_array().into_iter().flatten().filter_map(Value::as_str).any(|word| word == "*" || words.contains(&word))
    };
    let matches = |rule: &Value| {
        has(&rule["apiGroups"], &[""])
            && has(&rule["operations"], &["CREATE"])
            && has(&rule["resources"], &["*/*", "pods", "pods/*", "pods/eviction"])
    };
    let selects_all = |key: &&str| webhook[*key].as_object().is_none_or(serde_json::Map::is_empty);
    webhook["failurePolicy"] != "Ignore"
        && ["namespaceSelector", "objectSelector"].iter().all(selects_all)
        && webhook["matchConditions"].as_array().is_none_or(Vec::is_empty)
        && webhook["rules"].as_array().into_iter().flatten().any(matches)
}

#[cfg(test)]
mod tests {
    use super::{super::script::List, *};

    /// The answers are recorded from Kubernetes 1.35.12. Three further webhooks have no endpoints either, but may be ignored, have a
    /// selector, or are for Services.
    #[test]
    fn a_webhook_for_all_pods_needs_endpoints_on_two_nodes() {
        let List { items } = serde_json::from_str(include_str!("../../../fixtures/kubectl/webhooks.json")).unwrap();
        let endpoints = include_str!("../../../fixtures/kubectl/endpoints.txt");
        let without_endpoints = [
            "the webhook gone.example.org refuses all pods, because its Service default/gone has no ready endpoint",
            "the webhook single.example.org refuses all pods, because its Service default/one has no ready endpoint",
        ];
        assert_eq!(judge(&items, endpoints), without_endpoints);
        let on_one_node = judge(&items, &endpoints.replace("true@work-2", "false@work-2"));
        assert!(on_one_node[2].starts_with("the webhook spread.example.org runs only on work-1"), "{on_one_node:?}");
    }
}
