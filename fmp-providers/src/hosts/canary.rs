//! Checks that a node really works with its new programs. [`fmp_exec::canary`] decides which node is checked.

use std::collections::BTreeMap;

use fmp_core::{NodeName, paths::CONTAINERD_CONFIG};
use fmp_exec::{
    Effect, Failure, FailureKind, Retry,
    canary::{NodeCheck, STEADY_S},
};

use super::{Managed, watch::Wait};
use crate::transport::Input;

const SCRIPT: &str = concat!(include_str!("../kubectl.sh"), include_str!("canary.sh"));

/// The script that prints the pause image of a node, and then a line for each unit with its present process.
const PROCESSES: &str = r#"sed -n 's/^ *sandbox_image = "\(.*\)"$/image \1/p' "${FMP_ROOT:-}$1"
for unit in containerd flanneld kubelet; do
    systemctl is-active --quiet "$unit" && printf '%s %s\n' "$unit" "$(systemctl show --value -p InvocationID "$unit")"
done
true"#;

/// The time limit for one attempt, in seconds. A pod whose image is on the node starts within seconds.
const TIMEOUT_S: u64 = 90;

/// How often a node is watched. Another step may restart one of its programs during the first attempt.
const ATTEMPTS: u32 = 2;

/// Waits until the node has passed `check`, and none of its programs has restarted meanwhile.
pub(super) async fn check(hosts: &BTreeMap<NodeName, Managed>, check: &NodeCheck) -> Result<(), Failure> {
    let mut why = String::new();
    for _ in 0..ATTEMPTS {
        match restarted_during_check(hosts, check).await {
            Ok(None) => return Ok(()),
            Ok(Some(unit)) => why = format!("{unit} ends again and again"),
            Err(failure) => return Err(failure_of(&check.node, &failure)),
        }
    }
    Err(failure_of(&check.node, &why))
}

/// Makes the check once. Returns a unit that has not run all the time, if there is one.
async fn restarted_during_check(
    hosts: &BTreeMap<NodeName, Managed>,
    check: &NodeCheck,
) -> Result<Option<String>, String> {
    let node = &check.node;
    let wait = Wait::new(hosts, node, TIMEOUT_S).map_err(|failure| failure.to_string())?;
    let before = processes(&wait).await?;
    let image = before.get("image").filter(|_| check.starts_pod).map_or("-", String::as_str);
    // FMP knows nothing about a pod network that the user installs.
    let has_host_network = (!before.contains_key("flanneld")).to_string();
    let words = [node.as_str(), &STEADY_S.to_string(), image, &has_host_network, &check.only_if_ready.to_string()];
    let what = if check.starts_pod { "a pod to start and the kubelet to report" } else { "the kubelet to report" };
    wait.on_any_main(hosts, what, SCRIPT, &[], &words).await.map_err(|failure| failure.to_string())?;
    let after = processes(&wait).await?;
    Ok(before.keys().chain(after.keys()).find(|unit| before.get(*unit) != after.get(*unit)).cloned())
}

/// The answer of [`PROCESSES`], by the first word of each line.
async fn processes(wait: &Wait<'_>) -> Result<BTreeMap<String, String>, String> {
    let run = wait.host.transport.run("sh", &["-c", PROCESSES, "fmp", CONTAINERD_CONFIG], Input::Empty);
    let output = wait.bounded(run).await.ok_or("it does not answer")?.map_err(|error| super::unreachable(&error))?;
    let text = output.text();
    Ok(text
        .lines()
        .filter_map(|line| line.split_once(' '))
        .map(|(name, id)| (name.to_owned(), id.to_owned()))
        .collect())
}

fn failure_of(node: &NodeName, why: &str) -> Failure {
    let kind = FailureKind::Other(format!(
        "{node} does not work, so no further node is changed: {why}. Read `journalctl -u kubelet -u containerd -u flanneld` \
         there. To go back, restore the earlier cluster.toml and bundle.lock and run `fmp apply`; from a new minor version of \
         Kubernetes, docs/UPGRADES.md shows the way"
    ));
    Failure { effect: Effect::MayHaveHappened, retry: Retry::Never, kind, source: None }
}
