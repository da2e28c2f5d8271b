//! Decides which voters of etcd may be stopped now, and when etcd's members may change.
//!
//! The module finds the node of each voter. It knows nothing of hosts and steps, and leaves the arithmetic to
//! [`Ground::holds`].

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    observed::{Etcd, Fact},
    resource::Capability,
    spec::Spec,
};

use super::verdict::{Ground, Health, Unseen};

/// The main whose member has the peer URL `url`. The main may be retired.
pub(crate) fn owner<'a>(spec: &'a Spec, url: &str) -> Option<&'a NodeName> {
    let mut mains = spec.mains().chain(&spec.retired);
    mains.find(|(_, main)| main.peer_url() == url).map(|(name, _)| name)
}

/// The voters that etcd itself lists, by the name of the node that each runs on. A voter whose address belongs to no
/// node is listed by its peer URL. A learner has no vote. Alarms do not matter: a member with an alarm still votes.
fn voters(spec: &Spec, etcd: &Etcd) -> BTreeMap<String, Health> {
    let owner = |url: &str| owner(spec, url).map_or_else(|| url.to_owned(), ToString::to_string);
    let voters = etcd.members.iter().filter(|(_, member)| !member.learner);
    voters.map(|(url, member)| (owner(url), Health::of(&member.healthy))).collect()
}

/// Counts the voters for a step that takes some of them away. Returns `None` if there is no etcd.
pub(super) fn quorum_ground(spec: &Spec, etcd: &Fact<Etcd>, disrupts: &BTreeSet<Capability>) -> Option<Ground> {
    let taken = disrupts.iter().filter_map(|capability| match capability {
        Capability::Voter(node) => Some(node.to_string()),
        Capability::Apiserver(_)
        | Capability::ControllerManager(_)
        | Capability::Scheduler(_)
        | Capability::Pods(_)
        | Capability::Membership(_) => None,
    });
    ground_of_etcd(etcd, |etcd| Ground::Quorum { voters: voters(spec, etcd), taken: taken.collect() })
}

/// Counts the voters and finds other learners, for a step that changes etcd's members. Returns `None` if there is no
/// etcd.
pub(super) fn membership_ground(spec: &Spec, etcd: &Fact<Etcd>, disrupts: &BTreeSet<Capability>) -> Option<Ground> {
    let changing: BTreeSet<NodeName> = disrupts
        .iter()
        .filter_map(|capability| match capability {
            Capability::Membership(node) => Some(node.clone()),
            Capability::Voter(_)
            | Capability::Apiserver(_)
            | Capability::ControllerManager(_)
            | Capability::Scheduler(_)
            | Capability::Pods(_) => None,
        })
        .collect();
    ground_of_etcd(etcd, |etcd| {
        let is_own = |url: &String| owner(spec, url).is_some_and(|node| changing.contains(node));
        let mut other_learners = etcd.members.iter().filter(|(url, member)| member.learner && !is_own(url));
        let learner = other_learners.next().map(|(url, _)| url.clone());
        Ground::Membership { voters: voters(spec, etcd), learner, changing }
    })
}

fn ground_of_etcd(etcd: &Fact<Etcd>, count: impl FnOnce(&Etcd) -> Ground) -> Option<Ground> {
    match etcd {
        Fact::Known(etcd) => Some(count(etcd)),
        Fact::Absent => None,
        Fact::Unknown(why) => Some(Ground::Unseen { what: Unseen::Members, why: why.clone() }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn main_name(at: usize) -> String {
        format!("main-{at}")
    }

    /// Turns each character into a voter: `+` is healthy, `-` is unhealthy, `?` is unknown.
    fn parsed_voters(voters: &str) -> BTreeMap<String, Health> {
        let health = |c: char| match c {
            '+' => Health::Healthy,
            '-' => Health::Unhealthy,
            _ => Health::Unknown,
        };
        voters.chars().enumerate().map(|(at, c)| (main_name(at), health(c))).collect()
    }

    /// Whether the voters at the positions `taken` may be stopped.
    fn may_stop(voters: &str, taken: &[usize]) -> bool {
        Ground::Quorum { voters: parsed_voters(voters), taken: taken.iter().copied().map(main_name).collect() }.holds()
    }

    #[test]
    fn one_of_three_voters_may_stop() {
        assert!(may_stop("+++", &[0]));
        assert!(!may_stop("+++", &[0, 1]));
    }

    #[test]
    fn a_second_of_three_voters_may_not_stop() {
        assert!(!may_stop("++-", &[0]));
        assert!(!may_stop("++?", &[0]));
    }

    #[test]
    fn the_only_voter_may_not_stop() {
        assert!(!may_stop("+", &[0]));
        assert!(!may_stop("?", &[0]));
    }

    #[test]
    fn no_further_voter_may_stop_while_two_of_five_are_down() {
        assert!(!may_stop("+++--", &[0]));
        assert!(may_stop("++++-", &[0]));
    }

    #[test]
    fn an_unhealthy_voter_may_always_be_started_again() {
        assert!(may_stop("-+-", &[0]));
        assert!(may_stop("---", &[0]));
        assert!(may_stop("-??", &[0]));
    }

    #[test]
    fn the_last_healthy_voter_may_not_stop_even_without_a_quorum() {
        assert!(!may_stop("+--", &[0]));
    }

    #[test]
    fn a_voter_that_cannot_be_seen_may_hold_the_quorum() {
        assert!(!may_stop("+??", &[0]), "one of the two is healthy, or nobody had answered");
        assert!(!may_stop("?+-", &[0]));
        assert!(may_stop("?++", &[0]));
    }

    #[test]
    fn a_node_without_a_vote_may_always_stop() {
        assert!(may_stop("+--", &[7]));
    }

    /// Whether the members at the positions `changing` may be changed while `learner` is a learner on another node.
    fn may_change(voters: &str, changing: &[usize], learner: Option<&str>) -> bool {
        let changing = changing.iter().map(|at| main_name(*at).parse().unwrap()).collect();
        Ground::Membership { voters: parsed_voters(voters), changing, learner: learner.map(str::to_owned) }.holds()
    }

    #[test]
    fn one_member_may_change_at_a_time_while_the_other_voters_have_a_quorum() {
        assert!(may_change("-++", &[0], None));
        assert!(may_change("+++", &[3], None), "one that joins");
        assert!(!may_change("--+++", &[0, 1], None));
        assert!(may_change("--+++", &[0], None));
        assert!(!may_change("-+-", &[0], None));
        assert!(!may_change("-+?", &[0], None), "unknown is not healthy");
        assert!(!may_change("++-", &[1], None), "its own vote does not count");
        assert!(!may_change("-++", &[0], Some("https://198.18.0.12:2380")), "etcd takes one learner");
    }
}
