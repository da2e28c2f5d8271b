//! What the applications of a cluster put in the way of an upgrade: pods that can't be evicted, and webhooks.

use std::collections::BTreeSet;

use fmp_plan::{action::Evict, safety};

use crate::{Cluster, Connections};

/// How many pods are named in one line.
const MAX_NAMED_PODS: usize = 5;

/// Returns a line for each obstacle. Requests to removed APIs are only noted, since they do not stop the upgrade. Neither does a
/// missing answer: a drain does not evict such pods, and a consent can still be written later.
pub(super) async fn obstacles(
    cluster: &Cluster,
    connections: &Connections,
    note: &(dyn Fn(&str) + Sync),
) -> Vec<String> {
    let spec = &cluster.spec;
    let risks = match connections.hosts.upgrade_risks(spec.kubernetes).await {
        Ok(risks) => risks,
        Err(why) => {
            note(&format!("it is not known which pods can be evicted: {why}"));
            return Vec::new();
        }
    };
    for (api, users) in &risks.removed_apis {
        let users = users.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        note(&format!("Kubernetes {} has no {api} any more, but {users} used it", spec.kubernetes));
    }
    let careful = spec.nodes.keys().filter(|node| safety::evictable(spec, node) == Evict::Replaceable);
    let kept = careful.filter_map(|node| risks.kept_pods.get(node.as_str())).flatten();
    let (unmanaged, with_data): (BTreeSet<_>, BTreeSet<_>) = kept.partition(|pod| risks.unmanaged_pods.contains(*pod));
    let losses =
        [(unmanaged, "pods that no controller creates again"), (with_data, "the data in the emptyDir of pods")];
    let pods = losses.into_iter().filter(|(pods, _)| !pods.is_empty()).map(|(pods, what)| {
        let named: Vec<&str> = pods.iter().take(MAX_NAMED_PODS).map(|pod| pod.as_str()).collect();
        let more = pods.len() - named.len();
        let more = if more == 0 { String::new() } else { format!(" and {more} more") };
        format!(
            "cluster: the drains would delete {what}: {}{more}; save what you need, then agree in cluster.toml with `consent = \
             [\"evict *\"]`",
            named.join(", ")
        )
    });
    let fix = "run it on two nodes, exclude its own namespace, or give it `failurePolicy: Ignore`";
    pods.chain(risks.blocking_webhooks.iter().map(|webhook| format!("cluster: {webhook}; {fix}"))).collect()
}
