//! Makes sure at the end of a run that all data that FMP has written to hosts is on their disks.

use std::time::Duration;

use fmp_core::NodeName;
use fmp_exec::{Effect, Failure, FailureKind, Retry, limits::SYNC_LIMIT_MS};
use tokio::time::timeout;

use super::HostProvider;
use crate::transport::Input;

/// The shell script that writes the file systems with FMP's files to the disk. During a run, the kernel writes programs to the
/// disk in the background.
const SCRIPT: &str =
    r#"for folder in /opt/fmp /etc /var/lib "$@"; do [ ! -d "$folder" ] || sync -f "$folder" || exit 1; done"#;

impl HostProvider {
    /// Returns when all data that FMP has written to the hosts `nodes` would survive a power failure.
    ///
    /// # Errors
    /// One error for each host that did not confirm that its data is on the disk. Data is lost only if the power of such a host
    /// fails soon.
    pub async fn settle(&self, nodes: impl IntoIterator<Item = &NodeName>) -> Result<(), Vec<Failure>> {
        let mut waiting = tokio::task::JoinSet::new();
        for (node, host) in nodes.into_iter().filter_map(|node| Some((node.clone(), self.hosts.get(node)?))) {
            let (transport, directories) = (host.transport.clone(), self.directories.clone());
            let limit = host.pace.time_limit(Duration::from_millis(SYNC_LIMIT_MS));
            waiting.spawn(async move {
                let words = ["-c", SCRIPT, "fmp", &directories.etcd, &directories.containerd];
                let Ok(output) = timeout(limit, transport.run("sh", &words, Input::Empty)).await else {
                    return Err(sync_failure(&node, &format!("no answer within {} s", limit.as_secs())));
                };
                match output {
                    Ok(output) if output.success() => Ok(()),
                    Ok(output) => Err(sync_failure(&node, &output.complaint())),
                    Err(error) => Err(sync_failure(&node, &super::unreachable(&error))),
                }
            });
        }
        let failures: Vec<_> = waiting.join_all().await.into_iter().filter_map(Result::err).collect();
        if failures.is_empty() { Ok(()) } else { Err(failures) }
    }
}

fn sync_failure(node: &NodeName, why: &str) -> Failure {
    let kind = FailureKind::Other(format!("{node} did not confirm that everything is written to its disk: {why}"));
    Failure { effect: Effect::None, retry: Retry::Later, kind, source: None }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use async_trait::async_trait;
    use fmp_plan::Action;

    use super::*;
    use crate::{
        hosts::testing::Lab,
        transport::{Output, Stream, Traffic, Transport, TransportError},
    };

    /// A host with a dead disk under a living SSH server.
    #[derive(Debug)]
    struct Hanging;

    #[async_trait]
    impl Transport for Hanging {
        async fn run(&self, _: &str, _: &[&str], _: Input) -> Result<Output, TransportError> {
            pending().await
        }

        async fn tunnel(&self, _: u16) -> Result<Box<dyn Stream>, TransportError> {
            pending().await
        }

        fn traffic(&self) -> Traffic {
            Traffic::default()
        }
    }

    #[tokio::test(start_paused = true)]
    async fn neither_a_step_nor_the_end_of_a_run_waits_for_ever_for_a_host_that_hangs() {
        let (mut lab, node): (_, NodeName) = (Lab::new(), "a".parse().unwrap());
        lab.provider.hosts.get_mut(&node).unwrap().transport = std::sync::Arc::new(Hanging);
        let failure = lab.apply(Action::StartUnit { unit: "kubelet.service".into() }).await.unwrap_err();
        assert!(failure.to_string().contains("has not ended after 15 minutes"), "{failure}");
        assert_eq!((failure.effect, failure.retry), (Effect::MayHaveHappened, Retry::Never));
        let failures = lab.provider.settle([&node]).await.unwrap_err();
        assert!(failures[0].to_string().ends_with("no answer within 120 s"), "{}", failures[0]);
    }
}
