//! The services of a cluster that still work. No step may reduce them more than the safety rules allow.

use fmp_core::{NodeName, spec::Spec};

use super::World;

/// The services of a cluster that work at one moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Standing {
    /// Whether a majority of etcd's voters reach each other.
    pub quorum: bool,
    /// Whether an apiserver answers.
    pub api: bool,
    /// How many of etcd's voters answer.
    pub voters: usize,
    /// How many machines run pods and can be reached by the API.
    pub up: usize,
    /// How many nodes had joined the cluster and do not run pods now.
    pub away: usize,
    /// How many of the `away` nodes the API still calls Ready. An observation can't tell that these are away.
    pub hidden: usize,
    /// How many ready pods are missing, compared with what the budgets demand.
    pub short: usize,
}

impl World {
    /// Returns the services that work now. Nodes that `spec` retires do not count.
    pub fn standing(&self, spec: &Spec) -> Standing {
        let quorum = self.quorum_part();
        let apiservers = self.ready_apiservers();
        let (mut up, mut away, mut hidden) = (0, 0, 0);
        for (name, host) in self.hosts.iter().filter(|(name, _)| !spec.retired.contains_key(*name)) {
            // The API already treats these nodes as lost, so restarting a unit there takes nothing away.
            let is_given_up = match &apiservers {
                Some(_) => !host.can_reach_api(apiservers.as_ref()),
                None => quorum.is_some_and(|part| host.part != part),
            };
            let known = quorum.is_none() || !is_given_up && host.has_valid_certificates(self.now());
            if known && Self::can_run_pods(host) && !self.drained.contains(name.as_str()) {
                up += 1;
            } else if self.nodes.get(name.as_str()).is_some_and(|node| !node.kubelet_version.is_empty()) {
                away += 1;
                let is_drained = self.drained.contains(name.as_str());
                hidden += usize::from(!is_drained && self.why_not_ready(name.as_str(), apiservers.as_ref()).is_none());
            }
        }
        let voters = self.mains().filter(|(_, host)| self.is_voter_in_quorum(host, quorum)).count();
        Standing {
            quorum: quorum.is_some(),
            api: apiservers.is_some(),
            voters,
            up,
            away,
            hidden,
            short: self.missing_ready_pods(),
        }
    }

    /// How many members of etcd have a vote, including those that do not answer.
    pub(crate) fn voters(&self) -> usize {
        self.etcd.iter().flat_map(|etcd| etcd.members.values()).filter(|member| !member.learner).count()
    }

    /// Whether so many voters have lost their data that the remaining ones can't form a quorum. Then only a backup or a consent helps.
    ///
    /// An etcd that never had a quorum has no data to lose. The exception is an etcd that replaced one with a quorum, because
    /// hosts still show that the cluster was alive. This happens if a first member starts after the others have lost their data.
    pub fn has_lost_its_data(&self) -> bool {
        let Some(etcd) = &self.etcd else { return false };
        let voters = || etcd.members.values().filter(|member| !member.learner);
        let held = |id: &str| {
            let holds = |host: &super::host::Host| host.etcd_data.as_ref().is_some_and(|data| data.member == id);
            self.hosts.values().any(holds)
        };
        let kept = voters().filter(|member| held(&member.id)).count();
        (etcd.has_lived || etcd.lost_before > 0) && kept < voters().count() / 2 + 1
    }

    /// How many times a host has lost its power. Each loss ends all its processes.
    pub(crate) fn boots(&self, node: &NodeName) -> u32 {
        self.hosts.get(node).map_or(0, |host| host.boots)
    }

    /// Whether the computer that runs FMP can connect to a host now.
    pub(crate) fn is_reached(&self, node: &NodeName) -> bool {
        self.check_connection(node).is_ok()
    }

    /// Returns an error that says why FMP can't connect to a host.
    pub(crate) fn reach(&self, node: &NodeName) -> Result<(), fmp_exec::Failure> {
        self.check_connection(node)
    }
}
