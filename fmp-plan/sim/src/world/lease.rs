//! The lease on the mains, and the newest epoch that every host remembers.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::NodeName;
use fmp_exec::{
    lease::{Answer, Glance, Holding, LeaseRecord},
    run::earlier::Fenced,
};
use serde::{Deserialize, Serialize};

use super::{
    World, WorldEvent,
    host::{Host, Power},
};

/// Milliseconds after its last renewal at which a lease expires, by the monotonic clock of its host.
const EXPIRY_MS: u64 = 30_000;

/// The answer for a main whose machine does not exist yet.
const NO_MACHINE_YET: &str = "its machine is not there yet";

/// A lease that one main has granted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GrantedLease {
    record: LeaseRecord,
    first_ms: u64,
    last_ms: u64,
}

impl World {
    /// Returns what each main answers before a run takes the lease.
    pub fn glance(&self) -> BTreeMap<NodeName, Glance> {
        self.existing_mains().map(|(node, host)| (node.clone(), self.glance_at(node, host))).collect()
    }

    /// The mains, without those whose environment knows that their machine does not exist.
    fn existing_mains(&self) -> impl Iterator<Item = (&NodeName, &Host)> {
        let is_absent = |host: &Host| self.environment.makes_machines() && host.power == Power::Absent;
        self.mains().filter(move |(_, host)| !is_absent(host))
    }

    fn glance_at(&self, node: &NodeName, host: &Host) -> Glance {
        match self.check_connection(node) {
            Err(why) => Glance::Silent(why.kind.to_string()),
            Ok(()) => self.unexpired_lease(host).map_or(Glance::Free { newest: host.epoch }, Glance::Held),
        }
    }

    fn unexpired_lease(&self, host: &Host) -> Option<Holding> {
        let taken = host.lease.as_ref().filter(|taken| self.clock_ms - taken.last_ms < EXPIRY_MS)?;
        Some(Holding { record: taken.record.clone(), age_s: (self.clock_ms - taken.first_ms) / 1000 })
    }

    /// Takes or renews a lease on every main that answers.
    pub fn take_lease(&mut self, record: &LeaseRecord) -> BTreeMap<NodeName, Answer> {
        let mains: Vec<NodeName> = self.existing_mains().map(|(node, _)| node.clone()).collect();
        mains.into_iter().map(|node| (node.clone(), self.take_lease_at(&node, record))).collect()
    }

    /// Returns what the mains in `mains` answer before a run takes the lease. A main without a machine gives no answer.
    pub(crate) fn glance_on(&self, mains: &BTreeSet<NodeName>) -> BTreeMap<NodeName, Glance> {
        let mut all = self.glance();
        let say = |main: &NodeName| all.remove(main).unwrap_or_else(|| Glance::Silent(NO_MACHINE_YET.to_owned()));
        mains.iter().cloned().zip(mains.iter().map(say)).collect()
    }

    /// Takes or renews a lease on the mains in `mains`.
    pub(crate) fn take_lease_on(
        &mut self,
        mains: &BTreeSet<NodeName>,
        record: &LeaseRecord,
    ) -> BTreeMap<NodeName, Answer> {
        let there: BTreeSet<NodeName> = self.existing_mains().map(|(node, _)| node.clone()).collect();
        let mut take = |main: &NodeName| {
            if there.contains(main) {
                self.take_lease_at(main, record)
            } else {
                Answer::Silent(NO_MACHINE_YET.to_owned())
            }
        };
        mains.iter().map(|main| (main.clone(), take(main))).collect()
    }

    fn take_lease_at(&mut self, node: &NodeName, record: &LeaseRecord) -> Answer {
        if let Err(why) = self.check_connection(node) {
            return Answer::Silent(why.kind.to_string());
        }
        let host = &self.hosts[node];
        let own = |holding: &Holding| holding.record.epoch == record.epoch && holding.record.pid == record.pid;
        let held = self.unexpired_lease(host);
        let first_ms = match held {
            Some(holding) if !own(&holding) => return Answer::Held(holding),
            Some(_) => host.lease.as_ref().map_or(self.clock_ms, |taken| taken.first_ms),
            None => self.clock_ms,
        };
        if host.epoch > record.epoch || (host.epoch == record.epoch && host.epoch_of != Some(record.pid)) {
            return Answer::Overtaken(host.epoch);
        }
        let (machine, last_ms) = (host.machine, self.clock_ms);
        if let Some(host) = self.hosts.get_mut(node) {
            (host.epoch, host.epoch_of) = (record.epoch, Some(record.pid));
            host.lease = Some(GrantedLease { record: record.clone(), first_ms, last_ms });
        }
        self.record_event(WorldEvent::Heard { machine, epoch: record.epoch });
        Answer::Granted
    }

    /// Announces a run's epoch to every host that belongs to a cluster and can be reached. These hosts then refuse commands of
    /// older runs.
    pub fn fence_all(&mut self, epoch: u64) {
        let visited =
            |(node, host): &(&NodeName, &Host)| host.cluster_id().is_some() && self.check_connection(node).is_ok();
        let visited: Vec<NodeName> = self.hosts.iter().filter(visited).map(|(node, _)| node.clone()).collect();
        visited.iter().for_each(|node| _ = self.announce_epoch(node, epoch));
    }

    /// Announces a run's epoch to one host before the run begins. The host then refuses commands of older runs. In the
    /// simulator a command of an older run is still in progress at this moment only if it hangs.
    pub(crate) fn announce_epoch(&mut self, node: &NodeName, epoch: u64) -> Fenced {
        if let Err(why) = self.check_connection(node) {
            return Fenced::Silent(why.kind.to_string());
        }
        if let Some(commands) =
            self.hosts.get(node).and_then(|host| host.ills.hanging.clone()).filter(|all| !all.is_empty())
        {
            return Fenced::Still(commands);
        }
        match self.hosts.get_mut(node) {
            Some(host) if host.epoch > epoch => Fenced::Overtaken(host.epoch),
            Some(host) if host.epoch < epoch => {
                (host.epoch, host.epoch_of) = (epoch, None);
                let machine = host.machine;
                self.record_event(WorldEvent::Heard { machine, epoch });
                Fenced::Quiet
            }
            Some(_) | None => Fenced::Quiet,
        }
    }

    /// Releases a run's lease on all mains that still hold it.
    pub fn release_lease(&mut self, record: &LeaseRecord) {
        let mains: Vec<NodeName> = self.mains().map(|(node, _)| node.clone()).collect();
        for node in mains {
            if self.check_connection(&node).is_ok()
                && let Some(host) = self.hosts.get_mut(&node)
                && host.lease.as_ref().is_some_and(|taken| taken.record.pid == record.pid)
            {
                host.lease = None;
            }
        }
    }
}
