//! Finds out whether the machine of a leaving node can still act.

use std::sync::Arc;

use fmp_core::{
    observed::{Fact, Host, MachineOrigin, Pin, UnitSeen},
    role::paths::{
        key,
        unit::{ETCD, KUBELET},
        unit_file,
    },
    spec::Spec,
};

use super::{NOT_ASKED, departure::Departure, is_running_or_enabled};
use crate::{diff::provisioning, fact::is_bare};

/// Whether the machine of a leaving node can still act.
pub(super) enum MachineState {
    /// These units of FMP run on the machine, or would run after a reboot.
    Runs(Vec<Arc<str>>),
    /// The machine can no longer act, according to observations or to a consent.
    Gone,
}

impl<'a> Departure<'a> {
    /// Returns whether the machine can still act, or the fact that has to be known first.
    pub(super) fn machine_state(self) -> Result<MachineState, String> {
        let is_off = match &self.sides.observed.machines {
            Fact::Known(machines) => machines.get(self.name).is_none_or(|machine| !machine.running),
            Fact::Absent | Fact::Unknown(_) => false,
        };
        let host = self.sides.observed.hosts.get(self.name);
        if let Some(silent) = self.sides.release.machines.hypervisor_that_may_run(self.name)
            && matches!(host, Some(Fact::Unknown(_)) | None)
            && !self.sides.spec.is_destroyed(self.name)
        {
            return Err(format!(
                "{silent} answers, since its machine may have migrated there; if it has not, write `consent = [\"{}\"]`",
                Spec::word_that_destroyed(self.name)
            ));
        }
        let why = match host {
            Some(Fact::Known(host)) if !is_bare(host) && !is_off => return self.state_of_answering_host(host),
            Some(Fact::Known(_)) => return Ok(MachineState::Gone),
            Some(Fact::Absent) => {
                return provisioning::check_place(self.sides, self.name, self.node).map(|_| MachineState::Gone);
            }
            Some(Fact::Unknown(_)) | None if is_off || self.sides.spec.is_destroyed(self.name) => {
                return Ok(MachineState::Gone);
            }
            Some(Fact::Unknown(why)) => why,
            None => NOT_ASKED,
        };
        Err(format!("it answers, so that what runs there can be stopped: {why}; {}", self.advice_for_lost_machine()))
    }

    /// Returns the state of a machine that answers. If it is still the machine of the leaving node, the result has its running
    /// units, and a consent that calls it destroyed is ignored. If it has another owner now, the consent applies to the node that
    /// ran there before.
    fn state_of_answering_host(self, host: &Host) -> Result<MachineState, String> {
        let address = self.node.address;
        if !self.belongs_to_cluster(host) {
            if self.sides.spec.is_destroyed(self.name) {
                return Ok(MachineState::Gone);
            }
            let way_out = self.advice_for_lost_machine();
            let owner = match host.strangers.first_key_value().filter(|_| self.has_id_of_cluster(host)) {
                Some((installer, path)) => format!(
                    "{installer} uses it now ({path}); where it is still the machine of this node, agree with \
                     `consent = [\"{}\"]`",
                    Spec::word_that_adopted(self.name)
                ),
                None => "now another cluster's or nobody's".to_owned(),
            };
            return Err(format!("the machine at {address} is its own: {owner}; {way_out}"));
        }
        if !host.facts.addresses.contains(&address) {
            return Err(format!(
                "its [retired.{}.ssh] leads to it: what answers there has no address {address}",
                self.name
            ));
        }
        self.running_units(host).map(MachineState::Runs)
    }

    /// The observed host, if it answers and belongs to this cluster.
    pub(super) fn host(self) -> Option<&'a Host> {
        self.sides.observed.host(self.name).filter(|host| self.belongs_to_cluster(host))
    }

    fn advice_for_lost_machine(self) -> String {
        let can_be_switched = self
            .sides
            .release
            .machines
            .machine(self.name)
            .is_some_and(|machine| machine.is_made_by_fmp() || machine.origin == MachineOrigin::Server);
        let switch = if can_be_switched { format!("run `fmp machines off {}`, or ", self.name) } else { String::new() };
        format!(
            "{switch}where its machine is gone for good, agree in cluster.toml with `consent = [\"{}\"]`",
            Spec::word_that_destroyed(self.name)
        )
    }

    /// Returns whether the host is still the machine of the leaving node. The cluster's id is not enough: it stays on a
    /// machine that has left, and another installer may use the machine and the names of its units now.
    pub(super) fn belongs_to_cluster(self, host: &Host) -> bool {
        let has_other_owner = !host.strangers.is_empty() && !self.sides.spec.is_adopted(self.name);
        self.has_id_of_cluster(host) && !has_other_owner
    }

    /// Returns whether the host's ledger names the same cluster as the mains do.
    pub(super) fn has_id_of_cluster(self, host: &Host) -> bool {
        let mut mains = self.sides.spec.mains().filter_map(|(main, _)| self.sides.observed.host(main));
        let is_same = !matches!(host.pin(), Pin::Other(_));
        is_same && host.cluster_id.known().is_some() && mains.any(|main| main.cluster_id == host.cluster_id)
    }

    /// The units of FMP that run on the host, or would run after a reboot. If FMP's unit file is gone, a unit of the same name
    /// may belong to a package. It counts as FMP's only if it has a stamp of its start.
    fn running_units(self, host: &Host) -> Result<Vec<Arc<str>>, String> {
        let has_file = |unit: &str| !matches!(host.files.get(&unit_file(unit)), Some(Fact::Absent));
        let has_started = |fact: &Fact<UnitSeen>| fact.known().is_some_and(|unit| unit.stamp.is_some());
        let is_unasked = |unit: &&str| host.ledger.contains_key(&key::unit(unit)) && !host.units.contains_key(*unit);
        if let Some(unit) = [KUBELET, ETCD].into_iter().find(is_unasked) {
            return Err(format!("{} says whether {unit} runs: {NOT_ASKED}", self.name));
        }
        let mut found = Vec::new();
        for (unit, fact) in host.own_units().filter(|(unit, fact)| has_file(unit) || has_started(fact)) {
            if is_running_or_enabled(self.name, unit, fact.as_ref())? {
                found.push(unit.as_str().into());
            }
        }
        Ok(found)
    }
}
