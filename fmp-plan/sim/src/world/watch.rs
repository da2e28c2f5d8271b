//! Evaluates the checks with which a step waits for its result.

use fmp_core::{NodeName, resource::Check};
use fmp_exec::{Effect, Failure, FailureKind, Retry, Watched};

use super::World;

impl World {
    /// Whether `check` holds now. The simulated world does not wait: a check that does not hold now fails.
    ///
    /// # Errors
    /// Fails if the check does not hold, or if its host can't be reached. A later retry may succeed.
    pub fn watch(&self, check: &Check) -> Result<Watched, Failure> {
        let host = |node: &NodeName| self.hosts.get(node);
        let (holds, what) = match check {
            Check::UnitActive { node, unit } | Check::Listening { node, unit, .. } => {
                (host(node).is_some_and(|host| host.answers(unit)), format!("{unit} on {node} to run"))
            }
            Check::EtcdHealthy { node } => {
                (self.member_is_healthy(node.as_str()), format!("the etcd member on {node} to be healthy"))
            }
            Check::ApiReady { node } => {
                (self.api_is_ready(node.as_str()), format!("the apiserver on {node} to be ready"))
            }
            Check::NodeReady { node } => (self.node_is_ready(node.as_str()), format!("Node {node} to be Ready")),
            Check::MachineUp { node } => (self.check_connection(node).is_ok(), format!("the machine {node} to answer")),
            Check::Booted { node, units } => {
                self.check_connection(node)?;
                return units.iter().try_fold(Watched::Holds, |_, check| self.watch(check));
            }
        };
        if let Some(node) = check_on(check) {
            self.check_connection(node)?;
        }
        if holds {
            return Ok(Watched::Holds);
        }
        // A retry may succeed after other steps: the first of three etcd members has no quorum before the second one starts.
        let kind = FailureKind::Deadline { what, seconds: 0, last: "not ready yet".to_owned() };
        Err(Failure { effect: Effect::None, retry: Retry::Later, kind, source: None })
    }

    pub(super) fn node_is_ready(&self, node: &str) -> bool {
        self.nodes.contains_key(node) && self.why_not_ready(node, self.ready_apiservers().as_ref()).is_none()
    }
}

/// The host on which a check runs. `None` if any main can evaluate the check.
const fn check_on(check: &Check) -> Option<&NodeName> {
    match check {
        Check::UnitActive { node, .. } | Check::Listening { node, .. } | Check::EtcdHealthy { node } => Some(node),
        Check::ApiReady { .. } | Check::NodeReady { .. } | Check::MachineUp { .. } | Check::Booted { .. } => None,
    }
}
