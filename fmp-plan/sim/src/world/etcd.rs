//! The simulated etcd: its members and voters, its leader, and the creation of new members.

use std::collections::{BTreeMap, BTreeSet};

pub(crate) use fmp_core::paths::unit::ETCD;
use fmp_core::{
    Digest, NodeName,
    etcd::first_member_id,
    observed::{Etcd, EtcdMember, Fact, OF_REMOVED_MEMBER},
    role::paths::{ETCD_BORN, ETCD_PERMIT},
};

use serde::{Deserialize, Serialize};

use super::{
    World, WorldEvent,
    files::{Content, File},
    host::{Data, Host, Power},
};

/// The etcd cluster, as its members agreed on it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct EtcdCluster {
    pub(crate) id: String,
    /// The members by their peer URL.
    pub(crate) members: BTreeMap<String, Member>,
    /// Grows with each election of a leader.
    #[serde(default)]
    pub(crate) term: u64,
    /// The id of the member that leads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) leader: Option<String>,
    /// The time of the next election, in milliseconds since the world began.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) election_ms: Option<u64>,
    /// How many earlier etcds of these hosts were lost with all their data.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) lost_before: u32,
    /// How many times an empty etcd has replaced one with data. Each time the revisions start again from the beginning.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) emptied: u32,
    /// The highest number that any host's ledger has recorded for this etcd.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub(crate) noted: u32,
    /// Alarms whose members were removed. Only a person clears them.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) orphaned_alarms: BTreeSet<String>,
    /// Whether this etcd ever had a quorum, so that it may store users' data. Worlds that an older version saved lack this
    /// field; `true` is assumed.
    #[serde(default = "has_lived_by_default")]
    pub(crate) has_lived: bool,
}

const fn has_lived_by_default() -> bool {
    true
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde gives what may be left out by reference")]
const fn is_zero(number: &u32) -> bool {
    *number == 0
}

impl EtcdCluster {
    /// The number of this etcd within its Kubernetes cluster. A consent to lose an etcd contains this number.
    pub(crate) fn number(&self) -> u32 {
        self.noted.max(self.lost_before + 1)
    }

    /// Returns an etcd cluster that has no leader yet.
    pub(crate) const fn new(id: String, members: BTreeMap<String, Member>) -> Self {
        let orphaned_alarms = BTreeSet::new();
        Self {
            id,
            members,
            term: 0,
            leader: None,
            election_ms: None,
            lost_before: 0,
            emptied: 0,
            noted: 0,
            orphaned_alarms,
            has_lived: false,
        }
    }
}

/// One member of etcd.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Member {
    pub(crate) id: String,
    /// The member's name. It is empty before the member's first start.
    pub(crate) name: String,
    pub(crate) learner: bool,
    /// The member's alarms: `NOSPACE`, `CORRUPT`.
    pub(crate) alarms: BTreeSet<String>,
}

impl World {
    /// Whether `host` runs a process of exactly this member, and this process answers.
    fn is_member(&self, host: &Host, member: &Member) -> bool {
        host.etcd_data.as_ref().is_some_and(|data| data.member == member.id)
            && host.answers(ETCD)
            && host.has_valid_certificates(self.now())
            && self.is_accepted_by_members(host)
    }

    /// The host on which a process of exactly this member answers.
    pub(crate) fn host_of_member(&self, member: &Member) -> Option<&Host> {
        self.hosts.values().find(|host| host.main && self.is_member(host, member))
    }

    /// The part of the network in which a majority of the voters reach each other.
    pub(crate) fn quorum_part(&self) -> Option<u8> {
        let etcd = self.etcd.as_ref()?;
        let voters = || etcd.members.values().filter(|member| !member.learner);
        let quorum = voters().count() / 2 + 1;
        let mut parts: BTreeMap<u8, usize> = BTreeMap::new();
        for host in voters().filter_map(|member| self.host_of_member(member)) {
            *parts.entry(host.part).or_default() += 1;
        }
        parts.into_iter().find(|(_, voters)| *voters >= quorum).map(|(part, _)| part)
    }

    /// Whether every voter has answered for some seconds. Otherwise etcd refuses a new member.
    /// (`mayAddMember` in <https://github.com/etcd-io/etcd/blob/v3.5.21/server/etcdserver/server.go>)
    pub(crate) fn all_voters_are_connected(&self) -> bool {
        let quorum = self.quorum_part();
        let since_ms = self.clock_ms.saturating_sub(self.pace.connection());
        let is_connected = |member: &Member| {
            let host = self.host_of_member(member).filter(|host| Some(host.part) == quorum);
            host.is_some_and(|host| host.answers_since(ETCD).is_some_and(|answers_ms| answers_ms <= since_ms))
        };
        let members = self.etcd.iter().flat_map(|etcd| etcd.members.values());
        members.filter(|member| !member.learner).all(is_connected)
    }

    /// The member whose data is on the host.
    fn member_of(&self, host: &Host) -> Option<&Member> {
        let data = host.etcd_data.as_ref()?;
        self.etcd.as_ref()?.members.values().find(|member| member.id == data.member)
    }

    /// Whether the host's member is a voter, answers, and is in the part of the network that has the quorum.
    pub(crate) fn is_voter_in_quorum(&self, host: &Host, quorum: Option<u8>) -> bool {
        quorum == Some(host.part)
            && self.member_of(host).is_some_and(|member| !member.learner && self.is_member(host, member))
    }

    pub(crate) fn member_is_healthy(&self, node: &str) -> bool {
        self.has_leader() && self.hosts.get(node).is_some_and(|host| self.is_voter_in_quorum(host, self.quorum_part()))
    }

    /// Returns a main through which FMP can change etcd or the API, and prefers every other main to `last`. `by` selects the
    /// suitable mains: those whose etcd member answers, or those whose apiserver answers.
    pub(crate) fn main_for_cluster_change(
        &self,
        last: Option<&NodeName>,
        by: fn(&Self, &Host) -> bool,
    ) -> Option<NodeName> {
        let can = |node: &NodeName, host: &Host| self.check_connection(node).is_ok() && by(self, host);
        let mains = || self.mains().filter(|(node, host)| can(node, host)).map(|(node, _)| node);
        mains().find(|node| Some(*node) != last).or_else(|| mains().next()).cloned()
    }

    /// Whether a main's etcd member answers and belongs to the quorum.
    pub(crate) fn has_voting_member(&self, host: &Host) -> bool {
        self.is_voter_in_quorum(host, self.quorum_part())
    }

    /// Whether an alarm blocks all writes to etcd. A person has to clear the alarm.
    pub(crate) fn has_alarm(&self) -> bool {
        let has_alarm = |etcd: &EtcdCluster| {
            !etcd.orphaned_alarms.is_empty() || etcd.members.values().any(|member| !member.alarms.is_empty())
        };
        self.etcd.as_ref().is_some_and(has_alarm)
    }

    /// Creates a data directory for each started etcd process that has none. A process that is not allowed to become a member
    /// ends.
    pub(crate) fn start_new_members(&mut self) {
        let has_none = |host: &Host| host.etcd_data.as_ref().is_none_or(|data| data.is_set_aside);
        let begins = |(_, host): &(&NodeName, &Host)| host.runs(ETCD) && has_none(host);
        let nodes: Vec<NodeName> = self.hosts.iter().filter(begins).map(|(node, _)| node.clone()).collect();
        for node in nodes {
            let member = self.id_of_new_member(&node);
            let (life, clock_ms) = (self.next_serial(), self.clock_ms);
            let in_sync_ms = clock_ms + self.pace.catch_up(life);
            if let Some(host) = self.hosts.get_mut(&node) {
                let directory = host.unit_text(ETCD).as_deref().and_then(data_directory).map(str::to_owned);
                match member {
                    Some(member) => host.etcd_data = Some(Data::new(member, life, in_sync_ms, directory)),
                    None => host.end(ETCD),
                }
            }
        }
    }

    /// Whether a host that `cluster.toml` names has the data of a current member of etcd.
    pub(crate) fn has_data(&self) -> bool {
        self.named_hosts().any(|(_, host)| self.member_of(host).is_some())
    }

    /// Whether a host at one of these peer URLs has the data of a current member of etcd.
    fn has_data_at<'u>(&self, mut urls: impl Iterator<Item = &'u str>) -> bool {
        let holding = || self.hosts.values().filter(|host| self.member_of(host).is_some());
        urls.any(|url| holding().any(|host| host.peer_url().as_deref() == Some(url)))
    }

    /// The name of the cluster's etcd, as FMP shows it to people.
    pub(crate) fn etcd_name(&self) -> Option<String> {
        let etcd = self.etcd.as_ref()?;
        let id = self.hosts.values().filter_map(Host::cluster_id).find(|id| short_id(id) == etcd.id)?;
        Some(etcd_name_of(id, etcd.number()))
    }

    /// Replaces the current etcd by an empty one. If the old etcd ever had a quorum, all objects of the API are lost.
    fn replace_by_empty_etcd(&mut self, mut empty: EtcdCluster, cluster: &str) {
        if let Some(before) = self.etcd.take() {
            (empty.lost_before, empty.emptied) = (before.lost_before, before.emptied);
            if before.has_lived {
                empty.lost_before += 1;
                empty.emptied += 1;
                let stored = !(self.nodes.is_empty() && self.objects.is_empty());
                let shows = |host: &Host| stored && (host.has_joined() || host.noted_etcd().is_some());
                let shown_by =
                    self.hosts.iter().filter(|(_, host)| shows(host)).map(|(node, _)| node.clone()).collect();
                self.lose_objects();
                self.record_event(WorldEvent::Lost { etcd: etcd_name_of(cluster, before.number()), shown_by });
            }
        }
        self.etcd = Some(empty);
    }

    /// Forgets all objects of the API.
    pub(crate) fn lose_objects(&mut self) {
        self.nodes.clear();
        self.objects.clear();
        self.managers.clear();
        self.drained.clear();
        self.workloads.clear();
    }

    /// Whether the data on a host is that of etcd's only member.
    pub(crate) fn is_only_member(&self, node: &NodeName) -> bool {
        let is_alone = self.etcd.as_ref().is_some_and(|etcd| etcd.members.len() == 1);
        is_alone && self.hosts.get(node).is_some_and(|host| self.member_of(host).is_some())
    }

    /// Replaces the current etcd by one that has the data of a single member. Only this member belongs to the new etcd.
    pub(crate) fn continue_with_member(&mut self, node: &NodeName, peer_url: &str) {
        let life = self.next_serial();
        let Some(mut etcd) = self.etcd.take() else { return };
        let (number, before) = (etcd.number(), std::mem::take(&mut etcd.members));
        let voters: BTreeSet<&String> =
            before.values().filter(|member| !member.learner).map(|member| &member.id).collect();
        let others = self.hosts.iter().filter(|(name, _)| *name != node);
        let left = others.filter_map(|(_, host)| host.etcd_data.as_ref()).filter(|data| voters.contains(&data.member));
        let may_vote = left.count() > voters.len() / 2;
        let id = short_id(&format!("{peer_url} {life}"));
        let member = Member { id: id.clone(), name: node.to_string(), ..Member::default() };
        etcd.members.insert(peer_url.to_owned(), member);
        etcd.orphaned_alarms.extend(before.into_values().flat_map(|member| member.alarms));
        (etcd.leader, etcd.election_ms, etcd.lost_before, etcd.noted) = (None, None, number, 0);
        self.etcd = Some(etcd);
        let Some(host) = self.hosts.get_mut(node) else { return };
        let cluster = host.cluster_id().unwrap_or_default().to_owned();
        if let Some(data) = &mut host.etcd_data {
            (data.member, data.life, data.is_set_aside) = (id, life, false);
        }
        self.record_event(WorldEvent::Reduced { etcd: etcd_name_of(&cluster, number), may_vote });
    }

    /// Returns the id of the member that an etcd process without data becomes. The permit file decides this.
    ///
    /// Without a permit, the variables of the unit apply: the process is to join an existing cluster, but knows no other member.
    /// So it ends, even if a person has removed the conditions from the unit's file.
    /// (`bootstrapExistingClusterNoWAL` in <https://github.com/etcd-io/etcd/blob/v3.5.21/server/etcdserver/bootstrap.go>)
    fn id_of_new_member(&mut self, node: &NodeName) -> Option<String> {
        let host = self.hosts.get(node)?;
        let (url, token) = (host.peer_url()?, host.cluster_id().unwrap_or_default().to_owned());
        let permit = host.files.get(ETCD_PERMIT).and_then(File::text).map(str::to_owned);
        if permit.is_none() && self.guards.permits {
            return None;
        }
        let mut lines = permit.as_deref().unwrap_or("new").lines();
        let born = lines.next() == Some("new");
        // All first members compute the same ids independently: each id is a hash of the peer URL and the token.
        let id = |url: &str| first_member_id(url, &token);
        if born && (self.etcd.is_none() || permit.is_some() && !self.has_data_at(lines.clone())) {
            let first = |url: &str| (url.to_owned(), Member { id: id(url), ..Member::default() });
            let members = lines.clone().map(first);
            self.replace_by_empty_etcd(EtcdCluster::new(short_id(&token), members.collect()), &token);
        }
        let members = &mut self.etcd.as_mut()?.members;
        // etcd refuses a joining member whose member list differs from etcd's own list. The process of this member ends.
        if !born && lines.collect::<BTreeSet<_>>() != members.keys().map(String::as_str).collect() {
            return None;
        }
        let member = members.get_mut(&url)?;
        if born && member.id != id(&url) {
            return None;
        }
        node.as_str().clone_into(&mut member.name);
        Some(member.id.clone())
    }

    /// Writes the file `etcd-born` and deletes the permit file of each member that belongs to a quorum.
    pub(crate) fn mark_born_members(&mut self) {
        let quorum = self.quorum_part();
        if quorum.is_none() || !self.has_leader() {
            return;
        }
        self.etcd.iter_mut().for_each(|etcd| etcd.has_lived = true);
        let is_new = |host: &Host| !host.files.contains_key(ETCD_BORN) || host.files.contains_key(ETCD_PERMIT);
        let healthy = |(_, host): &(&NodeName, &Host)| self.is_voter_in_quorum(host, quorum);
        let voters: Vec<NodeName> = self.mains().filter(healthy).map(|(node, _)| node.clone()).collect();
        for node in voters {
            let written = self.next_serial();
            let Some(host) = self.hosts.get_mut(&node) else { continue };
            let data = host.etcd_data.clone();
            if is_new(host) {
                host.put(ETCD_BORN, File::new(Content::Text("".into()), 0o644, written));
                host.files.remove(ETCD_PERMIT);
            }
            if let Some(Data { member, life, .. }) = data {
                self.record_event(WorldEvent::Voted { member, life });
            }
        }
    }

    /// Ends the etcd processes of removed members. Such a process ends only when it can reach the quorum, because only then does
    /// it learn of the removal.
    pub(crate) fn end_removed_members(&mut self) {
        let Some(part) = self.quorum_part() else { return };
        let is_out = |(_, host): &(&NodeName, &Host)| {
            host.part == part && host.answers(ETCD) && host.etcd_data.is_some() && self.member_of(host).is_none()
        };
        let out: Vec<NodeName> = self.mains().filter(is_out).map(|(node, _)| node.clone()).collect();
        for node in out {
            if let Some(host) = self.hosts.get_mut(&node) {
                host.end(ETCD);
            }
        }
    }

    /// Marks etcd processes whose member has a leader as ready for systemd. This includes learners.
    pub(crate) fn mark_led_members(&mut self) {
        let Some(part) = self.quorum_part().filter(|_| self.has_leader()) else { return };
        let is_led =
            |host: &Host| host.part == part && self.member_of(host).is_some_and(|member| self.is_member(host, member));
        let led: Vec<NodeName> = self.mains().filter(|(_, host)| is_led(host)).map(|(node, _)| node.clone()).collect();
        for node in led {
            self.publish_member(&node);
            let unit = self.hosts.get_mut(&node).and_then(|host| host.units.get_mut(ETCD));
            if let Some(running) = unit.and_then(|unit| unit.running.as_mut()) {
                running.led = true;
            }
        }
    }

    /// Publishes the name of the member on a main. etcd reports a member as started only after that.
    fn publish_member(&mut self, node: &NodeName) {
        let data = self.hosts.get(node).and_then(|host| host.etcd_data.as_ref());
        let members = self.etcd.iter_mut().flat_map(|etcd| etcd.members.values_mut());
        if let Some(member) = members.into_iter().find(|member| data.is_some_and(|data| data.member == member.id)) {
            node.as_str().clone_into(&mut member.name);
        }
    }

    /// The state of etcd, as an observation through the mains reports it.
    pub(crate) fn etcd_seen(&self) -> Fact<Etcd> {
        if let Some(etcd) = self.etcd.as_ref().filter(|etcd| etcd.leader.is_some())
            && let Some(witness) = self.main_for_cluster_change(None, Self::has_voting_member)
        {
            let part = self.hosts[&witness].part;
            let members = etcd.members.iter().map(|(url, member)| (url.clone(), self.member_seen(etcd, member, part)));
            return Fact::Known(Etcd { cluster_id: etcd.id.clone(), members: members.collect() });
        }
        if self.named_mains().any(|(node, _)| self.is_silent(node)) {
            return Fact::Unknown("a main can't be reached".to_owned());
        }
        if self.named_mains().all(|(_, host)| host.etcd_data.is_none()) {
            return Fact::Absent;
        }
        let missing = if self.quorum_part().is_some() { "leader" } else { "quorum" };
        Fact::Unknown(format!("etcd has no {missing}"))
    }

    /// Whether the state of a host is unknown. A host is not unknown if its environment knows that the machine does not exist.
    pub(crate) fn is_silent(&self, node: &NodeName) -> bool {
        self.check_connection(node).is_err() && self.hosts.get(node).is_none_or(|host| host.power != Power::Absent)
    }

    /// A member as a main in `part` of the network sees it.
    fn member_seen(&self, etcd: &EtcdCluster, member: &Member, part: u8) -> EtcdMember {
        let runner = self.host_of_member(member).filter(|host| host.part == part);
        let started = !member.name.is_empty();
        let leader = etcd.leader.as_ref() == Some(&member.id);
        let mut alarms = member.alarms.clone();
        alarms
            .extend(etcd.orphaned_alarms.iter().filter(|_| leader).map(|alarm| format!("{alarm}{OF_REMOVED_MEMBER}")));
        EtcdMember {
            id: member.id.clone(),
            name: member.name.clone(),
            learner: member.learner,
            started,
            healthy: if started {
                Fact::Known(runner.is_some())
            } else {
                Fact::Unknown("it could not be asked".to_owned())
            },
            alarms,
            lag: runner.map(|host| if self.is_in_sync(host) { 0 } else { 1_000 }),
            leader,
            database_bytes: None,
        }
    }

    /// Whether the host's etcd member has received all data.
    pub(crate) fn is_in_sync(&self, host: &Host) -> bool {
        host.etcd_data.as_ref().is_some_and(|data| data.in_sync_ms <= self.clock_ms)
    }
}

/// The data directory that the text of etcd's unit names.
pub(crate) fn data_directory(unit: &str) -> Option<&str> {
    unit.split_whitespace().find_map(|word| word.strip_prefix("--data-dir="))
}

/// The name of an etcd: the beginning of its cluster's id, and its number in this cluster.
fn etcd_name_of(cluster: &str, number: u32) -> String {
    format!("{}-{number}", cluster.get(..12).unwrap_or(cluster))
}

/// Returns a hash of `text`: 64 bits in hexadecimal digits.
pub(crate) fn short_id(text: &str) -> String {
    let mut id = Digest::of(text).hex();
    id.truncate(16);
    id
}
