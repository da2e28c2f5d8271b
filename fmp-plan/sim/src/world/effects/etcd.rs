//! The effect of steps that change etcd's members: creating the first members together, and adding, starting, promoting and
//! removing single ones.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    role::paths::{ETCD_BORN, ETCD_PERMIT, key},
};
use fmp_exec::{Applied, Failure, FailureKind};
use fmp_plan::action::{MemberBefore, RiskyChange};

use super::stale;
use crate::world::{
    World, WorldEvent,
    etcd::{ETCD, EtcdCluster, Member, short_id},
    files::Content,
    host::Host,
    later, never,
};

/// For how many milliseconds a snapshot is recent enough for another change.
const RECENT_MS: u64 = 600_000;

impl World {
    pub(crate) fn bootstrap_etcd(
        &mut self,
        node: &NodeName,
        members: &BTreeMap<NodeName, String>,
    ) -> Result<Applied, Failure> {
        peer_url_of(node, members)?;
        self.start_member(node, "new", members)
    }

    pub(crate) fn start_learner(
        &mut self,
        node: &NodeName,
        members: &BTreeMap<NodeName, String>,
    ) -> Result<Applied, Failure> {
        peer_url_of(node, members)?;
        self.start_member(node, "existing", members)
    }

    /// Starts etcd's unit. If the member has no data yet, the unit gets a permit file, which remains until the member is ready.
    fn start_member(
        &mut self,
        node: &NodeName,
        state: &str,
        members: &BTreeMap<NodeName, String>,
    ) -> Result<Applied, Failure> {
        let host = self.running(node)?;
        if host.etcd_data.is_some() && host.runs(ETCD) {
            return Ok(Applied::AlreadyDone);
        }
        if host.cluster_id().is_none() {
            return Ok(stale(format!("{node}: /var/lib/fmp/cluster-id"), "the cluster's id", "absent"));
        }
        if state == "new" && host.etcd_data.is_none() && host.files.contains_key(ETCD_BORN) {
            return Ok(stale(format!("{node}: {ETCD_BORN}"), "absent", "there: it was a voter once"));
        }
        host.note(key::ETCD_MEMBER.to_owned(), "etcd-member", |_| "absent".to_owned());
        if host.etcd_data.is_none() {
            let urls: String = members.values().map(|url| format!("{url}\n")).collect();
            self.put(node.as_str(), ETCD_PERMIT, Content::Text(format!("{state}\n{urls}").into()), 0o600);
        }
        self.start_unit(node, ETCD)?;
        Ok(Applied::Done)
    }

    /// Starts a new etcd with the data of this main's member. The step was done before if the member is already the only one.
    ///
    /// A member that was never ready may have received nothing. The world takes the worst case: then all objects are lost.
    pub(crate) fn continue_etcd(&mut self, node: &NodeName, peer_url: &str) -> Result<Applied, Failure> {
        if self.is_only_member(node) {
            return self.start_unit(node, ETCD);
        }
        if self.member_is_healthy(node.as_str()) {
            return Ok(stale(format!("{node}: etcd"), "no leader", "a leader"));
        }
        let host = self.running(node)?;
        let was_ready = host.files.contains_key(ETCD_BORN);
        if host.etcd_data.is_none() {
            return Ok(stale(format!("{node}: etcd's data"), "a member", "absent"));
        }
        if was_ready && self.hosts.get(node).is_some_and(|host| !self.is_in_sync(host)) {
            return Ok(stale(format!("{node}: etcd's data"), "the objects of the API", "an empty database"));
        }
        let host = self.running(node)?;
        host.end(ETCD);
        host.files.remove(ETCD_PERMIT);
        if self.begin_change()
            && let Some(data) = &mut self.running(node)?.etcd_data
        {
            data.is_set_aside = true;
        }
        if self.begin_change() {
            if !was_ready {
                self.lose_objects();
            }
            self.continue_with_member(node, peer_url);
        }
        self.start_unit(node, ETCD)?;
        Ok(Applied::Done)
    }

    pub(crate) fn remove_member(
        &mut self,
        by: Option<&NodeName>,
        peer_url: &str,
        (id, before): (&str, MemberBefore),
    ) -> Result<Applied, Failure> {
        let holds = |host: &Host| host.etcd_data.as_ref().is_some_and(|data| data.member == id);
        let may_start = |host: &Host| host.units.get(ETCD).is_some_and(|unit| unit.enabled || unit.running.is_some());
        // A member that reaches the quorum learns that it was removed, and ends.
        let hears = self.etcd.iter().flat_map(|etcd| etcd.members.values()).any(|member| {
            member.id == id && self.host_of_member(member).is_some_and(|host| Some(host.part) == self.quorum_part())
        });
        let may_vote =
            !hears && self.hosts.iter().any(|(node, host)| holds(host) && may_start(host) && !self.is_fenced(node));
        let etcd = self.etcd_with_leader(by)?;
        match etcd.members.get(peer_url) {
            None => Ok(Applied::AlreadyDone),
            Some(member) if member.id != id => {
                Ok(stale(format!("etcd member {peer_url}"), format!("id {id}"), format!("id {}", member.id)))
            }
            Some(_) if before == MemberBefore::Answering && !hears => {
                Ok(stale(format!("etcd member {peer_url}"), "it answers", "it does not"))
            }
            Some(_) => {
                let removed = etcd.members.remove(peer_url);
                etcd.orphaned_alarms.extend(removed.into_iter().flat_map(|member| member.alarms));
                self.record_event(WorldEvent::Removed { member: id.to_owned(), may_vote });
                Ok(Applied::Done)
            }
        }
    }

    pub(crate) fn add_learner(&mut self, by: Option<&NodeName>, peer_url: &str) -> Result<Applied, Failure> {
        let id = short_id(&format!("{peer_url} {}", self.next_serial()));
        let has_all_voters = self.all_voters_are_connected();
        let etcd = self.etcd_with_leader(by)?;
        match etcd.members.get(peer_url) {
            Some(member) if member.learner => return Ok(Applied::AlreadyDone),
            Some(_) => return Ok(stale(format!("etcd member {peer_url}"), "unknown to etcd", "a voter")),
            None => {}
        }
        if etcd.members.values().any(|member| member.learner) {
            return Err(later(FailureKind::Other("etcd: too many learner members in cluster".to_owned())));
        }
        if !has_all_voters {
            return Err(later(FailureKind::Other("etcd: unhealthy cluster".to_owned())));
        }
        etcd.members.insert(peer_url.to_owned(), Member { id, learner: true, ..Member::default() });
        Ok(Applied::Done)
    }

    pub(crate) fn promote_learner(&mut self, by: Option<&NodeName>, peer_url: &str) -> Result<Applied, Failure> {
        let in_sync = self.learner_is_in_sync(peer_url);
        let guarded = self.guards.in_sync;
        match self.etcd_with_leader(by)?.members.get_mut(peer_url) {
            None => Ok(stale(format!("etcd member {peer_url}"), "a learner", "unknown to etcd")),
            Some(member) if !member.learner => Ok(Applied::AlreadyDone),
            Some(_) if guarded && !in_sync => {
                Err(later(FailureKind::Other("etcd: can only promote a learner member which is in sync".to_owned())))
            }
            Some(member) => {
                member.learner = false;
                let member = member.id.clone();
                self.record_event(WorldEvent::Promoted { member, in_sync });
                Ok(Applied::Done)
            }
        }
    }

    /// Saves the state of etcd on a main, unless that was done for such a change only minutes ago.
    pub(crate) fn save_etcd(&mut self, node: &NodeName, before: RiskyChange) -> Result<Applied, Failure> {
        if !self.member_is_healthy(node.as_str()) {
            return Err(later(FailureKind::Other("etcd does not answer".to_owned())));
        }
        self.host_with_free_disk(node, before.snapshot(), 0)?;
        let (path, now) = (before.snapshot().to_owned(), self.clock_ms());
        if self.snapshots.get(&path).is_some_and(|saved| now - saved < RECENT_MS) {
            return Ok(Applied::AlreadyDone);
        }
        if self.begin_change() {
            self.snapshots.insert(path, now);
        }
        Ok(Applied::Done)
    }

    fn learner_is_in_sync(&self, peer_url: &str) -> bool {
        let member = self.etcd.as_ref().and_then(|etcd| etcd.members.get(peer_url));
        let runner = member.and_then(|member| self.host_of_member(member));
        runner.is_some_and(|host| Some(host.part) == self.quorum_part() && self.is_in_sync(host))
    }

    /// The etcd cluster, if a main's member answers (`by`) and etcd has a leader.
    fn etcd_with_leader(&mut self, by: Option<&NodeName>) -> Result<&mut EtcdCluster, Failure> {
        let none = || later(FailureKind::Other("etcd: no leader".to_owned()));
        self.etcd.as_mut().filter(|etcd| by.is_some() && etcd.leader.is_some()).ok_or_else(none)
    }
}

fn peer_url_of<'m>(node: &NodeName, members: &'m BTreeMap<NodeName, String>) -> Result<&'m str, Failure> {
    let missing = || never(FailureKind::Other(format!("{node} is not among the members that it is to join")));
    members.get(node).map(String::as_str).ok_or_else(missing)
}
