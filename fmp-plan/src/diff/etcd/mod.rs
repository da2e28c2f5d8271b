//! Compares etcd's members. The first members start together, once. Later members are added as learners, started and promoted;
//! and members are removed.
//!
//! The id of a first member is a hash of URLs and a token. So a wiped member that started with the state `new` would bootstrap
//! again and vote a second time. Therefore only the steps of this module let etcd start with an empty data directory.

mod membership;
pub(super) mod notes;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use fmp_core::{
    Digest, NodeName,
    observed::{Etcd, EtcdMember, Fact},
    role::paths::ETCD_BORN,
    spec::{Role, Spec},
};
pub(crate) use membership::{Joining, member_facts};

use super::{Delta, HostView, Sides, Task, Work, unnamed_members};
use crate::{
    action::{Action, FileRemoval, MemberBefore},
    fact::FactKey,
    plan::{Reason, Verb},
    safety::{self, Birth, Outlook},
};

type ChainStep = (&'static str, Action);

pub(super) fn delta(sides: Sides<'_>, host: &HostView<'_>) -> Delta {
    let Some(main) = sides.spec.nodes.get(host.name) else { return Delta::InSync };
    let peer_url = main.peer_url();
    let data = match host.state {
        Fact::Known(seen) => seen.etcd_data,
        Fact::Absent => false,
        Fact::Unknown(why) => return Delta::blocked(host.until_known("etcd's data", why)),
    };
    match (&sides.observed.etcd, data) {
        (Fact::Known(etcd), true) => delta_with_data(sides, etcd, host, &peer_url),
        (Fact::Known(etcd), false) => delta_without_data(sides, etcd, host, &peer_url),
        (Fact::Absent | Fact::Unknown(_), true) => delta_without_quorum(sides, host, peer_url),
        (Fact::Absent | Fact::Unknown(_), false) => bootstrap_delta(sides, host),
    }
}

/// The delta of a member that has data: a voter, a learner to promote, or a removed member.
fn delta_with_data(sides: Sides<'_>, etcd: &Etcd, host: &HostView<'_>, peer_url: &str) -> Delta {
    match etcd.members.get(peer_url) {
        Some(member) if member.learner => {
            let promote = ("promote", Action::PromoteEtcdLearner { peer_url: peer_url.to_owned() });
            // A learner can catch up with the leader only while it runs.
            let start = (!is_etcd_running(host)).then(|| start_learner_step(sides, etcd, host.name));
            let links = start.into_iter().chain([promote]).collect();
            membership_delta(sides, etcd, host.name, Verb::Update, links, Reason::Learner)
        }
        Some(_) => Delta::InSync,
        None => Delta::blocked(format!(
            "{0}'s old etcd data is gone: etcd knows no member {peer_url}, and a removed member's data can't be used \
             again; move {1}/member away on {0}",
            host.name, sides.spec.profile.settings.directories.etcd
        )),
    }
}

/// The delta of a member that has data, while etcd has no quorum.
fn delta_without_quorum(sides: Sides<'_>, host: &HostView<'_>, peer_url: String) -> Delta {
    let (survivor, consent, destroyed) = match safety::outlook(sides.spec, sides.observed) {
        // The step of etcd's unit brings back a member that still has its data.
        Outlook::Open => return Delta::InSync,
        Outlook::Lost(until) => return Delta::Blocked { until },
        Outlook::Agreed { survivor, consent, destroyed } => (survivor, consent, destroyed),
    };
    if survivor != host.name {
        return Delta::blocked(format!("etcd goes on with the data of {survivor}"));
    }
    let mains = sides.spec.everyone().filter(|(_, node)| node.role == Role::Main);
    let facts = mains.flat_map(|(name, _)| etcd_history_facts(sides, name));
    let facts = facts.chain([FactKey::EtcdMember { peer_url: peer_url.clone() }]).collect();
    let work = Work::new(Verb::Update, Task::Chain(vec![("continue", Action::ContinueEtcd { peer_url })]), facts);
    let why = Reason::ChangesGivenUp { consent: consent.clone() };
    Delta::from(work.with_reasons([why]).with_consents(destroyed).with_consents([consent]))
}

/// The delta of a main whose data directory is empty, while etcd has a quorum.
fn delta_without_data(sides: Sides<'_>, etcd: &Etcd, host: &HostView<'_>, peer_url: &str) -> Delta {
    let node = host.name;
    let url = || peer_url.to_owned();
    let add = || ("add", Action::AddEtcdLearner { peer_url: url() });
    let promote = || ("promote", Action::PromoteEtcdLearner { peer_url: url() });
    let create = |links, why| membership_delta(sides, etcd, node, Verb::Create, links, why);
    match etcd.members.get(peer_url) {
        Some(member) if member.learner && !member.started => {
            create(vec![start_learner_step(sides, etcd, node), promote()], Reason::NeverStarted)
        }
        Some(member) if membership::is_late_first_member(sides, etcd, node, member) => {
            let bootstrap = ("bootstrap", Action::BootstrapEtcd { members: membership::first_members(sides.spec) });
            create(vec![bootstrap], Reason::FirstMember)
        }
        // etcd accepts only one learner at a time, so the other learner has to become a voter first.
        found if let Some(other) = membership::other_learner(etcd, peer_url) => {
            let what = if found.is_none() { "joins" } else { "joins again" };
            Delta::blocked(format!("etcd's learner {other} has its vote or is removed, before {node} {what}"))
        }
        _ if let Some(leaving) = membership::unhealthy_leaving_main(sides.spec, etcd) => {
            Delta::blocked(format!("{leaving}, which leaves and is dead, is taken out of etcd before {node} joins"))
        }
        None if let Some(url) = url_of_earlier_member(sides, node) => Delta::blocked(format!(
            "its earlier member {url} is taken out of etcd: write a table [retired.{node}-old] with that address and `role = \
             \"main\"`, and where its machine is gone for good `consent = [\"{}\"]`",
            Spec::word_that_destroyed(format_args!("{node}-old"))
        )),
        // The member is healthy although this main runs no etcd. So another machine runs the member.
        Some(member) if member.healthy == Fact::Known(true) && !is_etcd_running(host) => Delta::blocked(format!(
            "no other machine answers at {peer_url}: etcd's member there is healthy, and {node} runs none"
        )),
        Some(member) if let Some(until) = removal_obstacle(etcd, member, node) => Delta::Blocked { until },
        _ if let Some(until) = membership::silent_voter(sides, etcd) => Delta::Blocked { until },
        None => create(vec![add(), start_learner_step(sides, etcd, node), promote()], Reason::NoMember),
        Some(member) => {
            let (id, before) = (member.id.clone(), MemberBefore::Silent);
            let remove = ("remove", Action::RemoveEtcdMember { peer_url: url(), id, before });
            if membership::joins_with_later_plan(sides, etcd, node) {
                return membership_delta(sides, etcd, node, Verb::Remove, vec![remove], Reason::DataWiped);
            }
            // With its old id, the wiped member could vote twice. So it is removed and joins with a new id.
            create(vec![remove, add(), start_learner_step(sides, etcd, node), promote()], Reason::DataWiped)
        }
    }
}

/// The URL of a member that this main had at an earlier address. If the main joined again next to its earlier member, the
/// cluster could survive no further loss.
fn url_of_earlier_member<'a>(sides: Sides<'a>, node: &NodeName) -> Option<&'a String> {
    let mut members = unnamed_members(sides.spec, sides.observed);
    members.find(|(_, member)| member.name == node.as_str()).map(|(url, _)| url)
}

fn start_learner_step(sides: Sides<'_>, etcd: &Etcd, node: &NodeName) -> ChainStep {
    ("start", Action::StartEtcdLearner { members: membership::members_after_join(sides, etcd, node) })
}

/// The delta of a change of etcd's members. Whether this change is safe depends on all members.
fn membership_delta(
    sides: Sides<'_>,
    etcd: &Etcd,
    node: &NodeName,
    verb: Verb,
    links: Vec<ChainStep>,
    why: Reason,
) -> Delta {
    let mut urls: BTreeSet<String> = etcd.members.keys().cloned().collect();
    urls.extend(sides.spec.mains().map(|(_, main)| main.peer_url()));
    let members = urls.into_iter().map(|peer_url| FactKey::EtcdMember { peer_url });
    let facts = members.chain([FactKey::EtcdData { node: node.clone() }]).collect();
    let disrupts = links.iter().flat_map(|(_, action)| safety::disrupted(node, action)).collect();
    Delta::from(Work::new(verb, Task::Chain(links), facts).with_reasons([why]).with_disruptions(disrupts))
}

/// Returns a condition to wait for if a member can't be removed: the other healthy voters must be a quorum of all present
/// voters. No consent changes this.
pub(super) fn removal_obstacle(etcd: &Etcd, wiped: &EtcdMember, node: &NodeName) -> Option<String> {
    let voters = etcd.members.values().filter(|member| !member.learner);
    let (total, healthy) = voters.fold((0, 0), |(total, healthy), member| {
        let counts = member.id != wiped.id && member.healthy == Fact::Known(true);
        (total + 1, healthy + usize::from(counts))
    });
    let quorum = total / 2 + 1;
    (healthy < quorum).then(|| {
        format!(
            "{quorum} of etcd's {total} voters are healthy without {node}, so that it can be taken out; now {healthy}"
        )
    })
}

/// The delta of a main whose data directory is empty, while etcd has no quorum. Either a new cluster starts, or an interrupted
/// start continues.
fn bootstrap_delta(sides: Sides<'_>, host: &HostView<'_>) -> Delta {
    let consent = match safety::birth(sides.spec, sides.observed, host.name) {
        Birth::Free => None,
        Birth::Agreed(consent) => Some(consent),
        Birth::Refused(until) => return Delta::Blocked { until },
    };
    let why = consent.iter().map(|consent| Reason::EtcdGivenUp { consent: consent.clone() });
    let mains = || sides.spec.mains();
    let members = mains().map(|(_, main)| FactKey::EtcdMember { peer_url: main.peer_url() });
    let facts = members.chain(sides.spec.nodes.keys().flat_map(|name| etcd_history_facts(sides, name)));
    let bootstrap = ("bootstrap", Action::BootstrapEtcd { members: membership::first_members(sides.spec) });
    let links = remove_etcd_mark_step(host).into_iter().chain([bootstrap]).collect();
    Delta::from(Work::new(Verb::Create, Task::Chain(links), facts.collect()).with_reasons(why).with_consents(consent))
}

/// The facts that show whether the cluster's etcd was ever alive on a host. For a bare host, the fact that it is bare is
/// enough.
fn etcd_history_facts(sides: Sides<'_>, name: &NodeName) -> impl Iterator<Item = FactKey> {
    let is_bare = HostView::new(sides.observed, name).bare;
    let data = (!is_bare).then(|| FactKey::EtcdData { node: name.clone() });
    [FactKey::Host { node: name.clone() }].into_iter().chain(data)
}

/// The step that removes the mark of an earlier etcd from a main. If a consent gives up the lost etcd, the main then starts
/// like one that never was a member.
fn remove_etcd_mark_step(host: &HostView<'_>) -> Option<ChainStep> {
    let was_member = host.state.known().is_some_and(|host| host.etcd_born);
    let born = FileRemoval { path: ETCD_BORN.into(), before: Digest::of("") };
    was_member.then(|| ("forget", Action::WriteFiles { files: Vec::new(), remove: vec![born] }))
}

/// Returns whether etcd runs or is starting. A member that waits for the others would not profit from another start.
fn is_etcd_running(host: &HostView<'_>) -> bool {
    let unit = host.ask(|host| host.units.get(safety::ETCD));
    unit.known().is_some_and(|unit| ["active", "activating"].contains(&unit.active.as_str()))
}
