//! Waits until a host is in a wanted state, for example until a unit is running.
//!
//! A script on the host does the waiting, so that no time is lost between two questions. FMP never connects to a port of the host:
//! many SSH servers forbid that (`AllowTcpForwarding no`).

use std::{collections::BTreeMap, time::Duration};

use fmp_core::{NodeName, paths::unit, resource::Check};
use fmp_exec::{Effect, Failure, FailureKind, Retry, Watched};
use tokio::time::{Instant, timeout};

use super::{Managed, apply::transport_failure};
use crate::transport::{Input, Transport, TransportError};

const UNIT_SCRIPT: &str = include_str!("watch.sh");
const READY_SCRIPT: &str = concat!(include_str!("../kubectl.sh"), include_str!("ready.sh"));

/// The time limit for the start of a unit, in seconds. Most units start within seconds. Some units wait for a step on another
/// node, and this step may have to send 100 MB over a slow connection.
const UNIT_TIMEOUT_S: u64 = 180;

/// The time limit for a healthy etcd member, in seconds. The first member is not healthy before a second member runs, and the
/// second member's host may still receive its programs.
const ETCD_TIMEOUT_S: u64 = 300;

/// The time limit for an apiserver, in seconds. An apiserver is ready five seconds after its etcd member; on a loaded machine
/// this took ten times as long.
const API_TIMEOUT_S: u64 = 180;

/// The time limit for a Node, in seconds. A Node is Ready when its network is ready. flanneld sets up the network after the Node
/// object and its pod range exist.
const NODE_TIMEOUT_S: u64 = 300;

/// The time limit for a machine to boot, in seconds. Some firmware tests the memory for minutes.
const MACHINE_TIMEOUT_S: u64 = 600;

/// The pause before the next attempt after a failed connection. Each attempt is a login on the host.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// How long FMP waits for a script after the script's own time limit. The last question of a script can take 5 s.
const SCRIPT_GRACE: Duration = Duration::from_secs(6);

/// The port of etcd for clients. etcd opens this port as soon as it has a leader.
const ETCD_PORT: u16 = 2379;

/// The port of an apiserver.
const API_PORT: u16 = 6443;

/// Waits until `check` holds. Fails with the last observed state if the time limit for this kind of check is reached. `program` is the path
/// of `fmp-host` on the hosts.
pub(super) async fn watch(
    hosts: &BTreeMap<NodeName, Managed>,
    program: Option<&str>,
    check: &Check,
) -> Result<Watched, Failure> {
    match check {
        Check::UnitActive { node, unit } => Wait::new(hosts, node, UNIT_TIMEOUT_S)?.unit(unit, None).await,
        Check::Listening { node, unit, port } => Wait::new(hosts, node, UNIT_TIMEOUT_S)?.unit(unit, Some(*port)).await,
        Check::EtcdHealthy { node } => {
            let wait = Wait::new(hosts, node, ETCD_TIMEOUT_S)?;
            wait.unit(unit::ETCD, Some(ETCD_PORT)).await?;
            wait.script(&format!("the etcd member on {node} to be healthy"), READY_SCRIPT, &["etcd"], &[]).await
        }
        Check::ApiReady { node } => {
            let wait = Wait::new(hosts, node, API_TIMEOUT_S)?;
            wait.unit(unit::APISERVER, Some(API_PORT)).await?;
            let program = program.unwrap_or_default();
            wait.script(&format!("the apiserver on {node} to be ready"), READY_SCRIPT, &["apiserver"], &[program]).await
        }
        Check::NodeReady { node } => {
            let wait = Wait::new(hosts, node, NODE_TIMEOUT_S)?;
            wait.unit(unit::KUBELET, None).await?;
            wait.on_any_main(hosts, &format!("Node {node} to be Ready"), READY_SCRIPT, &["node"], &[node.as_str()])
                .await
        }
        Check::MachineUp { node } => Wait::new(hosts, node, MACHINE_TIMEOUT_S)?.machine().await,
        Check::Booted { node, units } => {
            Wait::new(hosts, node, MACHINE_TIMEOUT_S)?.machine().await?;
            for unit in units {
                Box::pin(watch(hosts, program, unit)).await?;
            }
            Ok(Watched::Holds)
        }
    }
}

/// Waits for a state of one node until a time limit.
pub(super) struct Wait<'a> {
    node: &'a NodeName,
    pub(super) host: &'a Managed,
    limit_s: u64,
    end: Instant,
}

impl<'a> Wait<'a> {
    pub(super) fn new(
        hosts: &'a BTreeMap<NodeName, Managed>,
        node: &'a NodeName,
        limit_s: u64,
    ) -> Result<Self, Failure> {
        let unreachable = || Failure {
            effect: Effect::None,
            retry: Retry::Never,
            kind: FailureKind::Unreachable(node.to_string()),
            source: None,
        };
        let host = hosts.get(node).ok_or_else(unreachable)?;
        let limit = host.pace.time_limit(Duration::from_secs(limit_s));
        Ok(Self { node, host, limit_s: limit.as_secs(), end: Instant::now() + limit })
    }

    async fn unit(&self, unit: &str, port: Option<u16>) -> Result<Watched, Failure> {
        let port_word = port.map_or_else(|| "-".to_owned(), |port| format!("{port:04X}"));
        let on_port = port.map_or_else(String::new, |port| format!(" and listen on port {port}"));
        let what = format!("{unit} on {} to run{on_port}", self.node);
        self.script(&what, UNIT_SCRIPT, &[unit, &port_word], &[]).await
    }

    /// Runs a script that waits on the host. The script's arguments are `before`, the number of seconds that are left, and
    /// `after`.
    async fn script(&self, what: &str, script: &str, before: &[&str], after: &[&str]) -> Result<Watched, Failure> {
        self.script_on(&*self.host.transport, what, script, before, after).await
    }

    async fn script_on(
        &self,
        transport: &dyn Transport,
        what: &str,
        script: &str,
        before: &[&str],
        after: &[&str],
    ) -> Result<Watched, Failure> {
        loop {
            let left = self.end.saturating_duration_since(Instant::now()).as_secs().to_string();
            let mut words = vec!["-c", script, "fmp"];
            words.extend(before);
            words.push(&left);
            words.extend(after);
            match self.bounded(transport.run("sh", &words, Input::Empty)).await {
                Some(Ok(output)) => {
                    let text = output.text();
                    return match text.lines().next_back().and_then(|line| line.strip_prefix("fmp\t")) {
                        Some("holds") => Ok(Watched::Holds),
                        Some(last) => Err(self.timeout_failure(what, last)),
                        // The script was interrupted, for example by a reboot of the host, so the step may be tried again.
                        None => Err(Failure { retry: Retry::Later, ..self.timeout_failure(what, &output.complaint()) }),
                    };
                }
                // The script changes nothing on the host, so after a lost connection FMP starts the script again.
                Some(Err(error)) if error.is_transient() && Instant::now() + RETRY_PAUSE < self.end => {
                    tokio::time::sleep(RETRY_PAUSE).await;
                }
                Some(Err(error)) => return Err(transport_failure(self.node, error)),
                None => return Err(self.timeout_failure(what, "the host does not answer")),
            }
        }
    }

    /// Waits for the result of `run`, and gives up soon after the time limit. This is needed if the host hangs and its script
    /// does not end.
    pub(super) async fn bounded<T>(
        &self,
        run: impl Future<Output = Result<T, TransportError>>,
    ) -> Option<Result<T, TransportError>> {
        let left = self.end.saturating_duration_since(Instant::now());
        timeout(left + SCRIPT_GRACE, run).await.ok()
    }

    /// Like [`script`](Self::script), for a script that any main can run. Different nodes begin with different mains, so that one main
    /// does not do all the work.
    pub(super) async fn on_any_main(
        &self,
        hosts: &BTreeMap<NodeName, Managed>,
        what: &str,
        script: &str,
        before: &[&str],
        after: &[&str],
    ) -> Result<Watched, Failure> {
        let mains: Vec<&Managed> = hosts.values().filter(|host| host.main).collect();
        let from = hosts.keys().position(|name| name == self.node).unwrap_or_default();
        let mut failure = self.timeout_failure(what, "there is no main to ask");
        for at in 0..mains.len() {
            let main = &*mains[(from + at) % mains.len()].transport;
            match self.script_on(main, what, script, before, after).await {
                Ok(watched) => return Ok(watched),
                Err(error) => failure = error,
            }
            if Instant::now() >= self.end {
                break;
            }
        }
        Err(failure)
    }

    async fn machine(&self) -> Result<Watched, Failure> {
        let mut last = String::new();
        while Instant::now() < self.end {
            match self.bounded(self.host.transport.run("true", &[], Input::Empty)).await {
                Some(Ok(_)) => return Ok(Watched::Holds),
                Some(Err(error)) if !error.is_transient() => return Err(transport_failure(self.node, error)),
                Some(Err(error)) => last = super::error_with_causes(&error),
                None => break,
            }
            tokio::time::sleep(RETRY_PAUSE).await;
        }
        Err(self.timeout_failure(&format!("the machine {} to answer", self.node), &last))
    }

    fn timeout_failure(&self, what: &str, last: &str) -> Failure {
        let last = last.chars().take(300).collect();
        Failure {
            effect: Effect::MayHaveHappened,
            // The time limit is generous, so waiting a second time would not help.
            retry: Retry::Never,
            kind: FailureKind::Deadline { what: what.to_owned(), seconds: self.limit_s, last },
            source: None,
        }
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::host_program::{Problem, ProblemKind, read::Answers};

    use crate::hosts::testing::Lab;

    use super::*;

    /// Returns the answer of `ready.sh` about an etcd member for which `etcdctl` behaves as in `etcdctl`.
    async fn member(etcdctl: &str) -> String {
        let lab = Lab::new();
        lab.add_program("etcdctl", etcdctl);
        let run = lab.transport("a");
        let output = run.run("sh", &["-c", READY_SCRIPT, "fmp", "etcd", "0"], Input::Empty).await.unwrap();
        output.text().trim_end().to_owned()
    }

    #[tokio::test]
    async fn fmp_host_asks_the_apiserver_and_kubectl_only_without_it() {
        let answers = |answers: &[(&str, &str)], problems: &[(&str, Problem)]| {
            let owned = |name: &str| name.to_owned();
            let answers = answers.iter().map(|(name, answer)| (owned(name), owned(answer))).collect();
            let problems = problems.iter().map(|(name, problem)| (owned(name), problem.clone())).collect();
            serde_json::to_string(&Answers { answers, problems }).unwrap()
        };
        let (error, message, fields) = (ProblemKind::Unavailable, "connection refused".to_owned(), BTreeMap::new());
        let refused = Problem { error, message, fields };
        for (program, expected) in [
            (format!("cat >/dev/null; echo '{}'", answers(&[("ready", "ok")], &[])), "holds"),
            (format!("cat >/dev/null; echo '{}'", answers(&[], &[("ready", refused)])), "connection refused"),
            ("exit 2".to_owned(), "by kubectl"),
        ] {
            let lab = Lab::new();
            lab.add_program("fmp-host", &program);
            lab.add_program("kubectl", "echo by kubectl; exit 1");
            let args = ["-c", READY_SCRIPT, "fmp", "apiserver", "0", "/programs/fmp-host"];
            let output = lab.transport("a").run("sh", &args, Input::Empty).await.unwrap();
            assert_eq!(output.text().trim_end(), format!("fmp\t{expected}"), "{program}");
        }
    }

    #[tokio::test]
    async fn a_timer_is_not_watched_for_a_second() {
        let lab = Lab::new();
        lab.add_program(
            "systemctl",
            r"printf 'ActiveState=active\nSubState=waiting\nResult=success\nJob=\nInvocationID=1\n'",
        );
        for (unit, expected) in [("fmp-renew.timer", "holds"), ("kubelet.service", "active (waiting)")] {
            let args = ["-c", UNIT_SCRIPT, "fmp", unit, "-", "0"];
            let output = lab.transport("a").run("sh", &args, Input::Empty).await.unwrap();
            assert_eq!(output.text().trim_end(), format!("fmp\t{expected}"));
        }
    }

    /// The answers are those of etcdctl 3.5.21.
    #[tokio::test]
    async fn a_member_is_healthy_if_it_can_read_or_is_a_learner_with_a_leader() {
        let status = |rest: &str| {
            format!(r#"[{{"Endpoint":"https://127.0.0.1:2379","Status":{{"header":{{"raft_term":2}}{rest}}}}}]"#)
        };
        let says = |rest: &str, get: &str| format!("case $* in *status*) echo '{}' ;; *) {get} ;; esac", status(rest));
        let quorumless = "echo 'Error: context deadline exceeded' >&2; exit 1";
        assert_eq!(member(&says(r#","leader":937253"#, "true")).await, "fmp\tholds");
        assert_eq!(member(&says(r#","leader":937253,"isLearner":true"#, "exit 1")).await, "fmp\tholds");
        assert_eq!(member(&says(r#","leader":937253"#, quorumless)).await, "fmp\tError: context deadline exceeded");
        assert_eq!(member(&says(r#","errors":["etcdserver: no leader"]"#, "true")).await, "fmp\tit has no leader");
        assert_eq!(member("echo refused >&2; exit 1").await, "fmp\trefused");
    }
}
