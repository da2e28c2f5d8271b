//! Machines that look healthy and are not: bad programs under a Node that stays Ready, and a dead disk under a living SSH server.

use fmp_core::NodeName;
use fmp_exec::{
    Effect, Failure, FailureKind, Retry,
    canary::{NodeCheck, STEADY_S},
};

use super::{Pace, World, api::KUBELET};

impl World {
    /// Makes every later process of `unit` on `node` bad, or good again. A running process stays as it is.
    pub fn set_program_bad(&mut self, node: &NodeName, unit: &str, is_bad: bool) {
        self.change(node, |host| {
            let programs = &mut host.ills.bad_programs;
            _ = if is_bad { programs.insert(unit.to_owned()) } else { programs.remove(unit) };
        });
    }

    /// The nodes on which a bad program runs.
    pub fn nodes_with_bad_programs(&self) -> Vec<&NodeName> {
        self.hosts.keys().filter(|node| self.bad_unit(node, true).is_some()).collect()
    }

    /// Makes all later commands on `node` hang, or replaces its disk and so ends them.
    pub fn set_disk_dead(&mut self, node: &NodeName, is_dead: bool) {
        self.change(node, |host| host.ills.hanging = is_dead.then(Default::default));
    }

    /// Returns whether `command` hangs on `node`. If so, it stays there.
    pub(crate) fn begin_to_hang(&mut self, node: &NodeName, command: &str) -> bool {
        let hanging = self.hosts.get_mut(node).and_then(|host| host.ills.hanging.as_mut());
        hanging.map(|commands| commands.insert(command.to_owned())).is_some()
    }

    /// A unit with a bad process. Only the start of a pod shows other units than the kubelet.
    fn bad_unit(&self, node: &NodeName, starts_pod: bool) -> Option<&str> {
        let mut units = self.hosts.get(node)?.units.iter().filter(|(name, _)| starts_pod || *name == KUBELET);
        units
            .find(|(_, unit)| unit.running.as_ref().is_some_and(|running| running.is_bad))
            .map(|(name, _)| name.as_str())
    }

    /// Whether a node passes `check` now. The simulated world does not wait.
    ///
    /// # Errors
    /// Fails for good if a bad program runs there, and cordons the node. Otherwise a later retry may succeed.
    pub fn check_node(&mut self, check: &NodeCheck) -> Result<(), Failure> {
        let node = &check.node;
        let fail = |retry, why: &str| {
            let kind = FailureKind::Other(format!("{node} does not work, so no further node is changed: {why}"));
            Err(Failure { effect: Effect::MayHaveHappened, retry, kind, source: None })
        };
        if let Some(unit) = self.bad_unit(node, check.starts_pod) {
            let why = format!("{unit} fails");
            _ = self.cordon(Some(node), node);
            return fail(Retry::Never, &why);
        }
        let steady_ms = if self.pace == Pace::Instant { 0 } else { STEADY_S * 1000 };
        let since = self.hosts.get(node).and_then(|host| host.answers_since(KUBELET));
        let is_steady = since.is_some_and(|since| since + steady_ms <= self.clock_ms);
        let passes = if self.node_is_ready(node.as_str()) { is_steady } else { check.only_if_ready };
        if passes { Ok(()) } else { fail(Retry::Later, "its kubelet has not reported for long enough") }
    }
}
