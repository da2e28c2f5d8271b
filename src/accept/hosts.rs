//! Runs kubectl and the functions of `host.sh` on the hosts, each with a time limit, and repeats what has not succeeded yet.

use std::{sync::Arc, time::Duration};

use fmp_core::{
    NodeName,
    spec::{Node, Role},
};
use fmp_providers::transport::{Input, Transport};
use serde_json::Value;
use tokio::{
    task::JoinSet,
    time::{Instant, MissedTickBehavior, interval, timeout},
};

use crate::{Cluster, Connections, Result};

const SCRIPT: &str = include_str!("host.sh");

/// The time limit for one command. The longest one tries ten connections, each for five seconds.
const COMMAND_LIMIT: Duration = Duration::from_secs(90);

/// The pause between two tries.
const PAUSE: Duration = Duration::from_secs(2);

/// A result whose error has a line for each problem.
pub(super) type Tried<T> = Result<T, Vec<String>>;

/// The nodes of Kubernetes that a check uses.
#[derive(Clone, Copy)]
pub(super) struct Hosts<'a> {
    pub(super) cluster: &'a Cluster,
    connections: &'a Connections,
    /// The node that is cut off or reboots.
    pub(super) away: Option<&'a NodeName>,
}

impl<'a> Hosts<'a> {
    pub(super) fn new(cluster: &'a Cluster) -> Result<Self> {
        Ok(Self { cluster, connections: cluster.connections()?, away: None })
    }

    pub(super) const fn without(self, node: &'a NodeName) -> Self {
        Self { away: Some(node), ..self }
    }

    pub(super) fn nodes(self) -> impl Iterator<Item = (&'a NodeName, &'a Node)> {
        let nodes = self.cluster.spec.nodes.iter();
        nodes.filter(move |(name, node)| node.role.is_of_kubernetes() && Some(*name) != self.away)
    }

    /// Calls a function of `host.sh` on one host, and returns its output.
    pub(super) async fn on(&self, node: &NodeName, call: &[&str]) -> Tried<String> {
        let call = call.iter().map(|word| (*word).to_owned()).collect();
        call_script(node.clone(), self.connections.links[node].clone(), call).await
    }

    /// Calls functions of `host.sh` on several hosts at the same time.
    pub(super) async fn on_each(&self, calls: impl IntoIterator<Item = (&NodeName, Vec<String>)>) -> Tried<()> {
        let start =
            |(node, call): (&NodeName, _)| call_script(node.clone(), self.connections.links[node].clone(), call);
        let running: JoinSet<_> = calls.into_iter().map(start).collect();
        let mut problems: Vec<String> =
            running.join_all().await.into_iter().filter_map(Result::err).flatten().collect();
        problems.sort();
        none_of(problems)
    }

    /// Runs kubectl on the first main that can be reached.
    pub(super) async fn kubectl(&self, args: &[&str], stdin: &str) -> Tried<String> {
        let words = [&["KUBECACHEDIR=/dev/null", "/usr/local/bin/kubectl", "--request-timeout=15s"], args].concat();
        let mut last = "no main is left".to_owned();
        for (main, _) in self.nodes().filter(|(_, node)| node.role == Role::Main) {
            match timeout(COMMAND_LIMIT, self.connections.links[main].run("env", &words, stdin.into())).await {
                Ok(Ok(output)) if output.success() => return Ok(output.text().into_owned()),
                Ok(Ok(output)) => return Err(vec![format!("kubectl: {}", output.complaint())]),
                Ok(Err(error)) => last = format!("{main}: {error}"),
                Err(_) => last = format!("{main}: kubectl does not answer"),
            }
        }
        Err(vec![last])
    }

    /// The objects that `kubectl get` lists with these arguments.
    pub(super) async fn list(&self, args: &[&str]) -> Tried<Vec<Value>> {
        let text = self.kubectl(&[&["get", "--output=json"], args].concat(), "").await?;
        match serde_json::from_str::<Value>(&text).map(|mut list| list["items"].take()) {
            Ok(Value::Array(items)) => Ok(items),
            Ok(_) | Err(_) => Err(vec!["kubectl has printed no list".to_owned()]),
        }
    }
}

/// A function of `host.sh` that fails prints a line for each problem.
async fn call_script(node: NodeName, link: Arc<dyn Transport>, call: Vec<String>) -> Tried<String> {
    let words: Vec<&str> = ["-c", SCRIPT, "sh"].into_iter().chain(call.iter().map(String::as_str)).collect();
    let problems = match timeout(COMMAND_LIMIT, link.run("sh", &words, Input::Empty)).await {
        Ok(Ok(output)) if output.success() => return Ok(output.text().trim().to_owned()),
        Ok(Ok(output)) if output.complaint().is_empty() => format!("`{}` has failed", call[0]),
        Ok(Ok(output)) => output.complaint().into_owned(),
        Ok(Err(error)) => error.to_string(),
        Err(_) => "the host does not answer".to_owned(),
    };
    Err(problems.lines().map(|line| format!("{node}: {line}")).collect())
}

/// Succeeds if there are no `problems`.
pub(super) fn none_of(problems: Vec<String>) -> Tried<()> {
    if problems.is_empty() { Ok(()) } else { Err(problems) }
}

/// Repeats `attempt` until it succeeds. After `limit` it returns the error of the last one.
pub(super) async fn until<T, E, F: Future<Output = Result<T, E>>>(
    limit: Duration,
    attempt: impl Fn() -> F,
) -> Result<T, E> {
    let (end, mut pause) = (Instant::now() + limit, interval(PAUSE));
    pause.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        pause.tick().await;
        match attempt().await {
            Err(_) if Instant::now() < end => {}
            result => return result,
        }
    }
}

/// The text at a JSON pointer, or an empty one.
pub(super) fn text<'v>(object: &'v Value, pointer: &str) -> &'v str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}
