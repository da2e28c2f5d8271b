//! Computes the lists of members that etcd starts with. A learner starts only if its list equals that of etcd at that moment.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    Digest, NodeName,
    etcd::first_member_id,
    graph::Handle,
    observed::{Etcd, EtcdMember, Fact, Observed},
    resource::ResourceId,
    role::paths::key,
    spec::{Node, Spec},
};

use super::super::Sides;
use crate::{fact::FactKey, safety::owner};

/// The facts about etcd's members. The safety rules depend on all of them.
pub(crate) fn member_facts(observed: &Observed) -> impl Iterator<Item = FactKey> {
    let members = observed.etcd.known().into_iter().flat_map(|etcd| etcd.members.keys());
    members.map(|peer_url| FactKey::EtcdMember { peer_url: peer_url.clone() })
}

/// A member that this plan changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Joining {
    /// The handle of the member's resource.
    pub(crate) member: Handle,
    /// Whether members that join later have to wait for this change. They do if the change alters the list of members, or if etcd
    /// accepts new members only after this voter answers.
    pub(crate) is_awaited: bool,
}

impl Joining {
    /// All changing members, in the order in which they change. The list of each member depends on those before it.
    ///
    /// A member that is already a learner comes first: etcd accepts only one learner at a time, so a plan that put another
    /// member first would wait forever. First members that have never started follow, and then members that lost their data,
    /// since etcd accepts no new member while one of its voters does not answer. The order of the others does not matter.
    pub(crate) fn all(sides: Sides<'_>) -> Vec<Self> {
        let Fact::Known(etcd) = &sides.observed.etcd else { return Vec::new() };
        ordered_mains(sides, etcd).into_iter().filter_map(|name| Self::of(sides, etcd, name)).collect()
    }

    fn of(sides: Sides<'_>, etcd: &Etcd, name: &NodeName) -> Option<Self> {
        let member = sides.desired.find(&ResourceId::node(name, key::ETCD_MEMBER))?;
        let is_missing = is_missing_in_etcd(sides, etcd, name)?;
        let wiped = wiped_voters(sides, etcd);
        let is_silent_voter = wiped.contains(&name) || (!wiped.is_empty() && starts_late(sides, etcd, name));
        Some(Self { member, is_awaited: is_missing || is_silent_voter })
    }
}

/// The mains in the order in which their members change.
fn ordered_mains<'a>(sides: Sides<'a>, etcd: &Etcd) -> Vec<&'a NodeName> {
    let wiped = wiped_voters(sides, etcd);
    let place = |name: &NodeName, main: &Node| match etcd.members.get(&main.peer_url()) {
        Some(member) if member.learner => 0,
        _ if starts_late(sides, etcd, name) => 1,
        _ if wiped.iter().skip(1).any(|other| *other == name) => 2,
        _ if wiped.first() == Some(&name) => 3,
        _ => 4,
    };
    let mut mains: Vec<(&NodeName, &Node)> = sides.spec.mains().collect();
    mains.sort_by_key(|(name, main)| place(name, main));
    mains.into_iter().map(|(name, _)| name).collect()
}

/// Returns whether a main without data is missing in etcd's list of members. `None` if the main has data or does not answer.
fn is_missing_in_etcd(sides: Sides<'_>, etcd: &Etcd, name: &NodeName) -> Option<bool> {
    let main = sides.spec.nodes.get(name)?;
    let member = etcd.members.get(&main.peer_url());
    match sides.observed.hosts.get(name) {
        Some(Fact::Known(host)) if host.etcd_data && !member.is_some_and(|member| member.learner) => None,
        Some(Fact::Known(_) | Fact::Absent) => Some(member.is_none()),
        Some(Fact::Unknown(_)) | None => None,
    }
}

/// Returns whether the member of a main without data is one of etcd's first members that has never started. Such a member
/// still starts with the list of all first members.
///
/// The first members of a restored etcd have other ids. If such a member lost its data before its first start, it can only join
/// again.
pub(super) fn is_late_first_member(sides: Sides<'_>, etcd: &Etcd, name: &NodeName, member: &EtcdMember) -> bool {
    let is_born = sides.observed.host(name).is_some_and(|host| host.etcd_born);
    let main = sides.spec.nodes.get(name);
    let id = main.zip(cluster_id(sides)).map(|(main, cluster)| first_member_id(&main.peer_url(), cluster));
    !member.started && !is_born && id.as_ref() == Some(&member.id) && has_exactly_first_members(sides.spec, etcd)
}

/// The id of the cluster, from the first main that reports one.
fn cluster_id(sides: Sides<'_>) -> Option<&str> {
    sides.spec.mains().find_map(|(name, _)| sides.observed.host(name)?.cluster_id.known()).map(String::as_str)
}

/// Returns whether this plan starts the member of a main for the first time, as one of etcd's first members.
fn starts_late(sides: Sides<'_>, etcd: &Etcd, name: &NodeName) -> bool {
    let member = sides.spec.nodes.get(name).and_then(|main| etcd.members.get(&main.peer_url()));
    is_missing_in_etcd(sides, etcd, name) == Some(false)
        && member.is_some_and(|member| is_late_first_member(sides, etcd, name, member))
}

/// The mains whose voter has lost its data. While etcd has a learner, none of them changes.
fn wiped_voters<'a>(sides: Sides<'a>, etcd: &Etcd) -> Vec<&'a NodeName> {
    if etcd.members.values().any(|member| member.learner) {
        return Vec::new();
    }
    let is_wiped = |(name, main): &(&NodeName, &Node)| {
        let is_silent = etcd.members.get(&main.peer_url()).is_some_and(|member| member.healthy != Fact::Known(true));
        is_silent && is_missing_in_etcd(sides, etcd, name) == Some(false) && !starts_late(sides, etcd, name)
    };
    sides.spec.mains().filter(is_wiped).map(|(name, _)| name).collect()
}

/// Returns whether this plan only removes the wiped member of a main, which then joins with a later plan.
///
/// etcd accepts a new member only while all its voters answer. So if several voters are wiped, all of them are removed before
/// the first of them joins again.
/// (`mayAddMember` in <https://github.com/etcd-io/etcd/blob/v3.5.21/server/etcdserver/server.go>)
pub(super) fn joins_with_later_plan(sides: Sides<'_>, etcd: &Etcd, name: &NodeName) -> bool {
    wiped_voters(sides, etcd).into_iter().skip(1).any(|wiped| wiped == name)
}

/// Returns a condition to wait for before a member can join: all voters answer, except those that this plan removes or starts
/// first.
pub(super) fn silent_voter(sides: Sides<'_>, etcd: &Etcd) -> Option<String> {
    let wiped = wiped_voters(sides, etcd);
    let is_silent = |(url, member): &(&String, &EtcdMember)| {
        let changes_first = |name: &NodeName| wiped.contains(&name) || starts_late(sides, etcd, name);
        let is_awaited = || !owner(sides.spec, url).is_some_and(changes_first);
        !member.learner && member.healthy != Fact::Known(true) && is_awaited()
    };
    let (url, _) = etcd.members.iter().find(is_silent)?;
    let (who, way_out) = match owner(sides.spec, url) {
        Some(name) => (format!("etcd's member on {name}"), "bring it back, give that node a new machine, or retire it"),
        None => (format!("etcd's member {url}"), "bring it back, or write the table of its node under [retired]"),
    };
    Some(format!("{who} answers, since etcd accepts no new member while one of its voters is away; {way_out}"))
}

/// The peer URL of each member at the moment when `node` has joined.
pub(super) fn members_after_join(sides: Sides<'_>, etcd: &Etcd, node: &NodeName) -> BTreeMap<NodeName, String> {
    let is_removed = |url: &str| owner(sides.spec, url).is_some_and(|name| joins_with_later_plan(sides, etcd, name));
    let known = etcd.members.iter().filter(|(url, _)| !is_removed(url));
    let known = known.map(|(url, member)| (member_name(sides.spec, url, member), url.clone()));
    let order = ordered_mains(sides, etcd);
    let until_node = order.iter().position(|name| *name == node).map_or(0, |at| at + 1);
    let joined = order[..until_node].iter().filter(|name| is_missing_in_etcd(sides, etcd, name) == Some(true));
    let new = joined.filter_map(|name| Some(((*name).clone(), sides.spec.nodes.get(*name)?.peer_url())));
    known.chain(new).collect()
}

/// The name of a member in a list: that of its main. A member that belongs to no main keeps its own name.
fn member_name(spec: &Spec, url: &str, member: &EtcdMember) -> NodeName {
    let own = || member.name.parse().ok().filter(|name| !spec.nodes.contains_key(name));
    let made =
        || format!("member-{}", Digest::of(url).short()).parse().expect("hexadecimal digits are letters of names");
    owner(spec, url).cloned().or_else(own).unwrap_or_else(made)
}

/// The first members of a new cluster: all mains.
pub(super) fn first_members(spec: &Spec) -> BTreeMap<NodeName, String> {
    spec.mains().map(|(name, main)| (name.clone(), main.peer_url())).collect()
}

/// Returns whether etcd's members are exactly the first members. With any other list, a first member that starts late would
/// create a second cluster.
fn has_exactly_first_members(spec: &Spec, etcd: &Etcd) -> bool {
    let urls: BTreeSet<&String> = etcd.members.keys().collect();
    let voters_only = etcd.members.values().all(|member| !member.learner);
    voters_only && first_members(spec).values().collect::<BTreeSet<_>>() == urls
}

/// The URL of a learner other than the member at `url`.
pub(super) fn other_learner<'a>(etcd: &'a Etcd, url: &str) -> Option<&'a str> {
    let mut learners = etcd.members.iter().filter(|(_, member)| member.learner);
    learners.find(|(other, _)| *other != url).map(|(other, _)| other.as_str())
}

/// A main that leaves the cluster and whose member does not answer. Such a member is removed before another one joins.
pub(super) fn unhealthy_leaving_main<'a>(spec: &'a Spec, etcd: &Etcd) -> Option<&'a NodeName> {
    let member = |node: &Node| etcd.members.get(&node.peer_url());
    let is_dead = |member: &EtcdMember| member.healthy != Fact::Known(true);
    spec.retired.iter().find(|(_, node)| member(node).is_some_and(is_dead)).map(|(name, _)| name)
}
