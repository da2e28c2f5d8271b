//! Asks the mains what would stop or break an upgrade of Kubernetes: pods that a drain does not evict, webhooks that would
//! refuse pods, and requests to APIs that the new version no longer has.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{KubeVersion, observed::UpgradeRisks};

use super::{Answers, Main, PROBE, Unanswered, ask, script::get, webhooks, workloads};

/// The output format for pods. `emptyDir` prints `{}` for each such volume.
const PODS: &str = r#"jsonpath={range .items[*]}{.metadata.namespace}/{.metadata.name}|{.spec.nodeName}|{.status.phase}|{.metadata.ownerReferences[*].kind}|{.spec.volumes[*].emptyDir}{"\n"}{end}"#;

/// The line of the probe script that reads an apiserver's audit logs. It prints a line for each user and API that a later version
/// no longer has: `1.29|alice|flowcontrol.apiserver.k8s.io/v1beta2`. The logs may be large, and `grep` reads them ten times
/// faster than `sed`.
const REQUESTS: &str = r#"ask requests sh -c 'cat /var/log/kubernetes/audit*.log | grep -F removed-release | sed -n "s,.*\"requestURI\":\"/apis/\([^/]*/[^/?\"]*\).*\"user\":{\"username\":\"\([^\"]*\)\".*\"k8s.io/removed-release\":\"\([0-9.]*\)\".*,\3|\2|\1,p" | sort -u'
"#;

/// Users whose programs FMP upgrades too.
const USERS_OF_KUBERNETES: [&str; 4] =
    ["system:apiserver", "system:kube-controller-manager", "system:kube-scheduler", "system:node:"];

/// Asks the first main that answers for budgets and pods. For an upgrade to the version `to`, asks every main for the requests to
/// its apiserver.
///
/// # Errors
/// No main can list the disruption budgets.
pub(crate) async fn risks(mains: &[Main<'_>], to: Option<KubeVersion>) -> Result<UpgradeRisks, String> {
    let (risks, removed_apis) = tokio::join!(risks_of_drains(mains), removed_apis(mains, to));
    let mut risks = risks?;
    risks.removed_apis = removed_apis;
    Ok(risks)
}

async fn risks_of_drains(mains: &[Main<'_>]) -> Result<UpgradeRisks, String> {
    let questions = [
        PROBE,
        &get("pods", "pods --all-namespaces", PODS),
        &webhooks::questions(),
        &workloads::questions_about_budgets(),
    ]
    .concat();
    let mut best = Err("there is no main to ask".to_owned());
    for main in mains {
        let answer = ask(main, questions.clone()).await.and_then(|answers| {
            let mut risks = UpgradeRisks::default();
            risks.budgets = workloads::read_budgets(&answers)?;
            risks.incomplete = add_pods_and_webhooks(&mut risks, &answers).err();
            Ok(risks)
        });
        if answer.as_ref().is_ok_and(|risks| risks.incomplete.is_none()) {
            return answer;
        }
        best = best.or(answer);
    }
    best
}

async fn removed_apis(mains: &[Main<'_>], to: Option<KubeVersion>) -> BTreeMap<String, BTreeSet<String>> {
    let mut apis = BTreeMap::new();
    let Some(to) = to else { return apis };
    for main in mains {
        // A main without an audit log reports no requests.
        if let Ok(answers) = ask(main, format!("{PROBE}{REQUESTS}")).await {
            add_removed_apis(&mut apis, answers.get("requests").unwrap_or_default(), to);
        }
    }
    apis
}

fn add_pods_and_webhooks(risks: &mut UpgradeRisks, answers: &Answers) -> Result<(), String> {
    let text = answers.get("pods").map_err(|Unanswered { why, .. }| why)?;
    for (pod, node, has_owner) in text.lines().filter_map(kept_pod) {
        risks.kept_pods.entry(node.to_owned()).or_default().insert(pod.to_owned());
        risks.unmanaged_pods.extend((!has_owner).then(|| pod.to_owned()));
    }
    risks.blocking_webhooks = webhooks::blocking(answers)?;
    Ok(())
}

/// Returns the pod and the node of a line, and whether the pod has an owner, if `kubectl drain` refuses to evict the pod.
fn kept_pod(line: &str) -> Option<(&str, &str, bool)> {
    let [pod, node, phase, owners, local_data] = line.splitn(5, '|').collect::<Vec<_>>()[..] else { return None };
    let has_ended = matches!(phase, "Succeeded" | "Failed");
    let stays_with_node = owners.split_whitespace().any(|owner| ["DaemonSet", "Node"].contains(&owner));
    let is_kept = !node.is_empty() && !has_ended && !stays_with_node && (owners.is_empty() || !local_data.is_empty());
    is_kept.then_some((pod, node, !owners.is_empty()))
}

fn add_removed_apis(apis: &mut BTreeMap<String, BTreeSet<String>>, text: &str, to: KubeVersion) {
    let request = |line: &str| {
        let [release, user, api] = line.splitn(3, '|').collect::<Vec<_>>()[..] else { return None };
        let minor: u16 = release.strip_prefix("1.")?.parse().ok()?;
        let is_own = USERS_OF_KUBERNETES.iter().any(|own| user.starts_with(own));
        (minor <= to.minor && !is_own).then(|| (api.to_owned(), user.to_owned()))
    };
    for (api, user) in text.lines().filter_map(request) {
        apis.entry(api).or_default().insert(user);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pods_that_a_drain_refuses_are_known_by_their_node() {
        let recorded = include_str!("../../../fixtures/kubectl/pods-to-evict.txt");
        let kept: Vec<_> = recorded.lines().filter_map(kept_pod).collect();
        assert_eq!(kept, [("default/alone", "work-1", false), ("default/cache", "work-1", true)]);
    }

    #[test]
    fn users_of_removed_apis_are_known() {
        let mut apis = BTreeMap::new();
        let text = "1.29|alice|flowcontrol.apiserver.k8s.io/v1beta2\n1.32|bob|flowcontrol.apiserver.k8s.io/v1beta3\n\
                    1.29|system:apiserver|flowcontrol.apiserver.k8s.io/v1beta2\n";
        add_removed_apis(&mut apis, text, "1.29.15".parse().unwrap());
        assert_eq!(apis, [("flowcontrol.apiserver.k8s.io/v1beta2".to_owned(), ["alice".to_owned()].into())].into());
    }
}
