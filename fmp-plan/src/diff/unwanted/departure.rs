//! Plans how a node leaves the cluster: the remaining steps, their order, and the facts that they depend on.
//!
//! The order is: evict the pods, stop the units, remove the etcd member, delete the Node, delete the keys. The member and the
//! Node are removed only if the machine can no longer act: its units are stopped, or it is off, wiped, or destroyed according
//! to a consent. The exception is an etcd member that answers: it is removed while it runs, and then stops by itself. A machine
//! that is off is switched on first if it could come back by itself at any moment.

use std::{collections::BTreeSet, sync::Arc};

use fmp_core::{
    NodeName,
    observed::{EtcdMember, Fact, Host, NodeSeen},
    paths::unit::{BALANCER, CONTAINERD, FLANNELD, KUBELET},
    resource::Holding,
    spec::{Node, Spec},
};

use super::{
    Holders, HostView, Sides, Task, Work, file_facts, file_removal, machine::MachineState, member_facts,
    registry_files, removal_obstacle,
};
use crate::{
    action::{Action, Evict, MemberBefore},
    fact::FactKey,
    plan::{Note, Reason, Verb},
    safety, updates,
};

/// A node under `[retired]` in `cluster.toml`.
#[derive(Clone, Copy)]
pub(super) struct Departure<'a> {
    pub(super) sides: Sides<'a>,
    pub(super) name: &'a NodeName,
    pub(super) node: &'a Node,
}

/// A step of a departure: the last part of its name, its action, and its reason.
type DepartureStep = (&'static str, Action, &'static str);

/// The peer URL of an etcd member, and the member.
type Member<'a> = (String, &'a EtcdMember);

impl<'a> Departure<'a> {
    /// Returns the remaining steps, or the condition that they wait for. If one step has to wait, all of them wait.
    pub(super) fn work(self) -> Result<Option<Work>, String> {
        let links = self.steps()?;
        if links.is_empty() {
            return Ok(None);
        }
        let facts = self.facts(&links).into_iter().collect();
        let disrupts = links.iter().flat_map(|(_, action, _)| safety::disrupted(self.name, action)).collect();
        let why: Vec<Reason> = links.iter().map(|(.., why)| Reason::words(*why)).collect();
        let links = links.into_iter().map(|(name, action, _)| (name, action)).collect();
        let destroyed = self.sides.spec.is_destroyed(self.name).then(|| Spec::word_that_destroyed(self.name));
        let work = Work::new(Verb::Remove, Task::Chain(links), facts).with_reasons(why).with_disruptions(disrupts);
        let adopted = self.host().filter(|host| !host.strangers.is_empty()).map(|_| Spec::word_that_adopted(self.name));
        Ok(Some(work.with_consents(destroyed.into_iter().chain(adopted))))
    }

    fn steps(self) -> Result<Vec<DepartureStep>, String> {
        if let Some(link) = self.restart_member_step() {
            return Ok(vec![link]);
        }
        let (object, member) = (self.api_node()?, self.etcd_member()?);
        let units = match self.machine_state() {
            Ok(MachineState::Runs(units)) => units,
            Ok(MachineState::Gone) => {
                check_machine_is_gone(object, member.as_ref())?;
                if let Some(why) = self.reason_to_switch_on(object.is_some(), member.is_some()) {
                    return Ok(vec![("retire/on", Action::StartMachine, why)]);
                }
                Vec::new()
            }
            // The machine is gone or belongs to another cluster, and nothing of it is left in this cluster.
            Err(_) if object.is_none() && member.is_none() && self.host().is_none() => return Ok(Vec::new()),
            Err(until) => return Err(until),
        };
        if let Some((_, member)) = &member {
            self.check_member_removal(member)?;
        }
        let mut links = match object {
            Some(object) if !units.is_empty() => match self.eviction_steps(object, &units) {
                Ok(steps) => steps,
                Err(until) => return Some(self.start_steps()).filter(|steps| !steps.is_empty()).ok_or(until),
            },
            Some(_) | None => Vec::new(),
        };
        links.extend(stop_steps(units, member));
        if object.is_some() {
            let delete = Action::DeleteNode { node: self.name.clone() };
            links.push(("retire/delete", delete, "no machine stands behind it"));
        }
        links.extend(self.forgets_registries());
        links.extend(self.loses_keys());
        match self.needed_key() {
            Some(until) if links.is_empty() => Err(until),
            Some(_) | None => Ok(links),
        }
    }

    /// Returns why a machine that is off has to run once more before it leaves. A server stays off, and so does a virtual machine
    /// that its hypervisor does not start. If a person switches such a machine on later, etcd refuses its removed member, and the
    /// next plan stops its units.
    fn reason_to_switch_on(self, has_node: bool, has_member: bool) -> Option<&'static str> {
        let Sides { spec, observed, release, .. } = self.sides;
        if !observed.is_off(self.name) || spec.is_destroyed(self.name) || self.node.bmc.is_some() {
            return None;
        }
        match release.machines.machine(self.name) {
            Some(machine) => {
                // Only Proxmox numbers its machines. Its manager of high availability keeps a machine that FMP has switched off.
                let why = if machine.place.as_ref().is_some_and(|place| place.id.is_some()) {
                    "Proxmox could start it at any moment; the consent `destroyed` leaves it off, and without high availability \
                     so does `fmp machines off`"
                } else {
                    "its hypervisor could start it at any moment; `fmp machines off` or the consent `destroyed` leaves it off"
                };
                (machine.may_restart && (has_node || has_member)).then_some(why)
            }
            None => has_member
                .then_some("its member of etcd has to learn that it leaves; the consent `destroyed` leaves it off"),
        }
    }

    /// The step that deletes the cluster's keys from the machine. This is the last step, after all units that read the keys
    /// were stopped. If another installer uses the machine too, the keys stay, since that installer may use them.
    fn loses_keys(self) -> Option<DepartureStep> {
        let host = self.host().filter(|host| host.strangers.is_empty())?;
        let certificates: Vec<Arc<str>> = certificate_paths(host).map(Into::into).collect();
        let noted: BTreeSet<Holding> = host.noted_values().collect();
        let is_deleted = |what: &Holding| *what != Holding::ClusterId && self.is_needed_from_nowhere_else(*what);
        let shared: Vec<Holding> = noted.into_iter().filter(is_deleted).collect();
        let is_left = !certificates.is_empty() || !shared.is_empty();
        let why = "without them the machine can't act for the cluster any more";
        is_left.then_some(("retire/keys", Action::DeleteKeys { certificates, shared }, why))
    }

    /// Returns whether every remaining main has a shared value, or the cluster does not accept it any more. If not, a person may
    /// have to restore the value from this machine.
    fn is_needed_from_nowhere_else(self, what: Holding) -> bool {
        let Sides { spec, trust, .. } = self.sides;
        if spec.shared_values().any(|shared| shared == what) {
            return matches!(trust.holders(what), Holders::Held(holders) if holders.len() == spec.mains().count());
        }
        let is_dropped = what.kind().is_some_and(|kind| spec.keys.named(kind).is_some());
        is_dropped && safety::needed_by_secrets(spec, self.sides.observed, what).is_none()
    }

    /// Returns what has to happen before the machine may lose its last key: no Secret in etcd may need it.
    fn needed_key(self) -> Option<String> {
        let Sides { spec, observed, .. } = self.sides;
        let is_dropped = |what: &Holding| spec.shared_values().all(|shared| shared != *what);
        let mut dropped = self.host()?.noted_values().filter(is_dropped);
        dropped.find_map(|what| safety::needed_by_secrets(spec, observed, what))
    }

    /// Returns a note if the machine may still have keys of the cluster that FMP can't delete.
    pub(super) fn note_about_kept_keys(self) -> Option<Note> {
        let why = match self.sides.observed.hosts.get(self.name) {
            Some(Fact::Known(host)) if self.has_id_of_cluster(host) && certificate_paths(host).next().is_some() => {
                let (installer, path) = host.strangers.first_key_value()?;
                format!("{installer} uses it now ({path})")
            }
            Some(Fact::Known(_) | Fact::Absent) => return None,
            Some(Fact::Unknown(_)) | None if self.sides.observed.is_off(self.name) => "it is switched off".to_owned(),
            Some(Fact::Unknown(_)) | None => "it does not answer".to_owned(),
        };
        let what = format!(
            "{why}, so keys of the cluster may be left on its disks: bring it back and apply, or erase them; then remove the \
             table [retired.{}]",
            self.name
        );
        Some(Note { about: self.name.to_string(), what })
    }

    /// The step that deletes credentials of registries, so that the next owner of the machine does not find them.
    fn forgets_registries(self) -> Option<DepartureStep> {
        let host = HostView::new(self.sides.observed, self.name);
        let remove: Vec<_> = registry_files(self.host()?).filter_map(|path| file_removal(&host, path).ok()?).collect();
        let why = "it pulls no image any more, and these files may hold credentials";
        (!remove.is_empty()).then(|| ("retire/registries", Action::WriteFiles { files: Vec::new(), remove }, why))
    }

    /// Returns the steps that evict the node's pods. Pods can't stop without a running kubelet. So if the kubelet does not
    /// run, the pods must have been evicted before, or a consent gives them up.
    fn eviction_steps(self, object: &NodeSeen, units: &[Arc<str>]) -> Result<Vec<DepartureStep>, String> {
        let evict = safety::evictable(self.sides.spec, self.name);
        let is_stopped = !units.iter().any(|unit| &**unit == "kubelet.service");
        let is_drained = is_stopped && object.unschedulable || updates::is_drained(self.sides.observed, self.name);
        match (object.ready, evict) {
            (false, Evict::Replaceable) if !is_drained => Err(format!(
                "its Node is Ready, so that its pods can go elsewhere; to lose them, agree in cluster.toml with \
                 `consent = [\"evict {}\"]`",
                self.name
            )),
            (false, _) => Ok(Vec::new()),
            (true, evict) => {
                let cordon = Action::CordonNode { node: self.name.clone() };
                let drain = Action::DrainNode { node: self.name.clone(), evict };
                let cordon = (!object.unschedulable).then_some(("retire/cordon", cordon, "it leaves"));
                Ok(cordon.into_iter().chain([("retire/drain", drain, "its pods go where they can stay")]).collect())
            }
        }
    }

    /// The steps that start the stopped units without which the node is not Ready.
    fn start_steps(self) -> Vec<DepartureStep> {
        let is_stopped = |unit: &str| {
            let mut own = self.host().into_iter().flat_map(Host::own_units);
            own.any(|(own, seen)| own == unit && seen.known().is_some_and(|seen| seen.active == "inactive"))
        };
        let why = "its pods can leave only while it is Ready; the consent `evict` gives them up instead";
        let units = [
            ("retire/balancer", BALANCER),
            ("retire/containerd", CONTAINERD),
            ("retire/flanneld", FLANNELD),
            ("retire/kubelet", KUBELET),
        ];
        let stopped = units.into_iter().filter(|(_, unit)| is_stopped(unit));
        stopped.map(|(name, unit)| (name, Action::StartUnit { unit: unit.into() }, why)).collect()
    }

    /// The step that starts the node's etcd member again if etcd has no quorum. With this vote etcd may get a quorum, which it
    /// needs to remove members.
    fn restart_member_step(self) -> Option<DepartureStep> {
        let is_lost = matches!(self.sides.observed.etcd, Fact::Unknown(_));
        // The keys are deleted after the member was removed from etcd. So a member without keys has no vote.
        let host = self.host().filter(|host| host.etcd_data && certificate_paths(host).next().is_some())?;
        let unit = host.units.get(safety::ETCD).and_then(Fact::known)?;
        let start = Action::StartUnit { unit: safety::ETCD.into() };
        (is_lost && unit.is_down()).then_some((
            "retire/vote",
            start,
            "etcd has no quorum, and this member has its data",
        ))
    }

    fn api_node(self) -> Result<Option<&'a NodeSeen>, String> {
        match &self.sides.observed.api {
            Fact::Known(api) => Ok(api.nodes.get(self.name.as_str())),
            Fact::Absent => Ok(None),
            Fact::Unknown(why) => Err(format!("the API says which Nodes there are: {why}")),
        }
    }

    /// The node's etcd member, found by the peer URL that a main at this address has. The role in the node's table does not
    /// matter, since it may be wrong.
    fn etcd_member(self) -> Result<Option<Member<'a>>, String> {
        let url = self.node.peer_url();
        match &self.sides.observed.etcd {
            Fact::Known(etcd) => Ok(etcd.members.get(&url).map(|member| (url, member))),
            Fact::Absent => Ok(None),
            Fact::Unknown(why) => Err(format!("etcd says which members it has: {why}")),
        }
    }

    /// Checks whether the member may be removed: the other voters must have a quorum. A member that answers is removed only
    /// after all remaining mains have become voters.
    fn check_member_removal(self, own: &EtcdMember) -> Result<(), String> {
        let Fact::Known(etcd) = &self.sides.observed.etcd else { return Ok(()) };
        let votes = |member: &EtcdMember| member.started && !member.learner;
        let is_in = |main: &Node| etcd.members.get(&main.peer_url()).is_some_and(votes);
        match self.sides.spec.mains().find(|(_, main)| !is_in(main)) {
            Some((main, _)) if own.healthy == Fact::Known(true) => Err(format!("{main} has its vote")),
            Some(_) | None => removal_obstacle(etcd, own, self.name).map_or(Ok(()), Err),
        }
    }

    /// The facts that the steps depend on: the machine and its units, the Node, and for some steps etcd's members, shared
    /// values or files.
    fn facts(self, links: &[DepartureStep]) -> BTreeSet<FactKey> {
        let node = || self.name.clone();
        let of_object = FactKey::Node { node: node(), labels: BTreeSet::new(), taints: BTreeSet::new() };
        let mut facts = BTreeSet::from([of_object, FactKey::Machine { node: node() }, FactKey::Host { node: node() }]);
        // Stopped units are included, so that the plan is refused if one of them runs again.
        let units = self.sides.observed.host(self.name).into_iter().flat_map(|host| host.units.keys());
        facts.extend(units.map(|unit| FactKey::Unit { node: node(), unit: unit.as_str().into() }));
        for (_, action, _) in links {
            match action {
                Action::RemoveEtcdMember { .. } => facts.extend(member_facts(self.sides.observed)),
                // The shared value may be deleted only because all remaining mains have it.
                Action::DeleteKeys { shared, .. } => facts.extend(shared.iter().flat_map(|what| {
                    let mains = self.sides.spec.mains();
                    mains.map(move |(main, _)| FactKey::Trust { node: main.clone(), what: *what })
                })),
                Action::WriteFiles { remove, .. } => facts.extend(file_facts(self.name, remove)),
                _ => {}
            }
        }
        facts
    }
}

/// The paths of the certificates that FMP issued to a host.
fn certificate_paths(host: &Host) -> impl Iterator<Item = &str> {
    host.ledger.keys().filter_map(|key| key.strip_prefix("certificate"))
}

/// The steps that stop the units and remove the etcd member.
///
/// A member that answers is removed first, and its unit is stopped right after. If the unit were stopped first, the member
/// would count as a voter that is down. With four voters, no other voter could then fail. The apiserver on this node needs the
/// member, so it is stopped before. A member that does not answer may not learn of its removal, so its unit is stopped first.
fn stop_steps(units: Vec<Arc<str>>, member: Option<Member<'_>>) -> Vec<DepartureStep> {
    let stop = |name, units: Vec<Arc<str>>| {
        let why = "what leaves takes part in nothing any more";
        (!units.is_empty()).then_some((name, Action::StopUnits { units }, why))
    };
    let Some((peer_url, member)) = member else { return stop("retire/stop", units).into_iter().collect() };
    let answers = member.healthy == Fact::Known(true);
    let before = if answers { MemberBefore::Answering } else { MemberBefore::Silent };
    let remove = Action::RemoveEtcdMember { peer_url, id: member.id.clone(), before };
    let (last, first): (Vec<_>, Vec<_>) = units.into_iter().partition(|unit| answers && &**unit == safety::ETCD);
    let remove = ("retire/member", remove, "its vote is missed in every quorum");
    stop("retire/stop", first).into_iter().chain([remove]).chain(stop("retire/etcd", last)).collect()
}

/// Returns an error if a machine counts as gone but its etcd member still answers or its Node is Ready.
fn check_machine_is_gone(object: Option<&NodeSeen>, member: Option<&Member<'_>>) -> Result<(), String> {
    let answers = member.is_some_and(|(_, member)| member.healthy == Fact::Known(true));
    let is_ready = object.is_some_and(|object| object.ready);
    match (answers, is_ready) {
        (true, _) => Err("its machine is really gone: its member of etcd answers".to_owned()),
        (false, true) => Err("its machine is really gone: its Node is Ready".to_owned()),
        (false, false) => Ok(()),
    }
}
