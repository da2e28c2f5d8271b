//! Checks how a plan changes etcd's members: one member at a time, and the steps of each change in order.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::NodeName;

use super::{Findings, Rule, graph::Graph};
use crate::{
    StepId,
    action::Action,
    fact::{Answer, FactKey, State},
    plan::Premise,
};

/// The steps by which one member changes, in order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Link {
    Remove,
    Add,
    Start,
    Promote,
}

/// The steps that change one member, by link, as positions in the plan.
type Chain = BTreeMap<Link, usize>;

pub(super) fn check(graph: &Graph<'_>, findings: &mut Findings) {
    check_first_members(graph, findings);
    check_lost_etcd(graph, findings);
    check_lost_changes(graph, findings);
    let chains = chains(graph, findings);
    for (url, chain) in &chains {
        check_complete_change(graph, url, chain, findings);
    }
    check_changes_do_not_overlap(graph, &chains, findings);
}

/// The changes of all members, by peer URL.
fn chains<'a>(graph: &Graph<'a>, findings: &mut Findings) -> BTreeMap<&'a str, Chain> {
    let mut chains: BTreeMap<&str, Chain> = BTreeMap::new();
    for (at, step) in graph.steps() {
        let (link, url) = match &step.action {
            Action::RemoveEtcdMember { peer_url, .. } => (Link::Remove, Some(peer_url)),
            Action::AddEtcdLearner { peer_url } => (Link::Add, Some(peer_url)),
            Action::StartEtcdLearner { members } => {
                (Link::Start, step.subject.node().and_then(|node| members.get(node)))
            }
            Action::PromoteEtcdLearner { peer_url } => (Link::Promote, Some(peer_url)),
            _ => continue,
        };
        let Some(url) = url else {
            findings.add(
                Rule::Membership,
                &step.id,
                "starts an etcd member that is missing from the step's member list",
            );
            continue;
        };
        if chains.entry(url).or_default().insert(link, at).is_some() {
            findings.add(Rule::Membership, &step.id, format!("repeats another step's change to the etcd member {url}"));
        }
    }
    chains
}

/// Checks that the change of one member is complete, in order, and on a single host.
fn check_complete_change(graph: &Graph<'_>, url: &str, chain: &Chain, findings: &mut Findings) {
    let links = [Link::Remove, Link::Add, Link::Start, Link::Promote];
    let missing: Vec<Link> = match chain.keys().next() {
        // A member that leaves permanently is only removed.
        Some(Link::Remove) if chain.len() == 1 => Vec::new(),
        // A learner that already runs is only promoted.
        Some(first) => links.into_iter().filter(|link| link > first && !chain.contains_key(link)).collect(),
        None => Vec::new(),
    };
    let steps: Vec<usize> = chain.values().copied().collect();
    let first = &graph.step(steps[0]).id;
    if !missing.is_empty() {
        findings.add(
            Rule::Membership,
            first,
            format!("the change to the etcd member {url} lacks the steps {missing:?}"),
        );
    }
    let hosts: BTreeSet<Option<&NodeName>> = steps.iter().map(|&at| graph.step(at).subject.node()).collect();
    if hosts.len() > 1 {
        findings.add(Rule::Membership, first, format!("{url} is changed on several hosts"));
    }
    for pair in steps.windows(2).filter(|pair| !graph.all_before(pair[1]).contains(&pair[0])) {
        let (earlier, later): (&StepId, &StepId) = (&graph.step(pair[0]).id, &graph.step(pair[1]).id);
        findings.add(Rule::Membership, later, format!("does not wait for {earlier}"));
    }
}

/// Checks that changes of etcd's members don't overlap: each one ends before the next begins.
fn check_changes_do_not_overlap(graph: &Graph<'_>, chains: &BTreeMap<&str, Chain>, findings: &mut Findings) {
    let ends: Vec<(usize, usize)> =
        chains.values().filter_map(|chain| Some((*chain.values().next()?, *chain.values().next_back()?))).collect();
    for (at, one) in ends.iter().enumerate() {
        for other in &ends[at + 1..] {
            let is_in_order = graph.all_before(other.0).contains(&one.1) || graph.all_before(one.0).contains(&other.1);
            if !is_in_order {
                let (one, other) = (&graph.step(one.0).id, &graph.step(other.0).id);
                findings.add(Rule::Membership, other, format!("may run at the same time as {one}"));
            }
        }
    }
}

fn check_first_members(graph: &Graph<'_>, findings: &mut Findings) {
    let mut first: Option<&BTreeMap<NodeName, String>> = None;
    for (_, step) in graph.steps() {
        let Action::BootstrapEtcd { members } = &step.action else { continue };
        if step.subject.node().is_none_or(|node| !members.contains_key(node)) {
            findings.add(
                Rule::Birth,
                &step.id,
                "bootstraps etcd on a node that is missing from the initial member list",
            );
        }
        if members.values().collect::<BTreeSet<_>>().len() < members.len() {
            findings.add(Rule::Birth, &step.id, "gives two etcd members the same peer URL");
        }
        if first.is_some_and(|first| first != members) {
            findings.add(Rule::Birth, &step.id, "lists different initial etcd members than another bootstrap step");
        }
        first = first.or(Some(members));
    }
}

/// Checks that a plan has a consent if it starts a new etcd from the data of one main, and that only one main does so.
fn check_lost_changes(graph: &Graph<'_>, findings: &mut Findings) {
    let is_agreed = graph.plan.consents.iter().any(|consent| consent.starts_with("lose-changes "));
    let continuations = graph.steps().filter(|(_, step)| matches!(step.action, Action::ContinueEtcd { .. }));
    for (at, (_, step)) in continuations.enumerate() {
        if !is_agreed {
            findings.add(Rule::Birth, &step.id, "replaces the existing etcd cluster without a `lose-changes` consent");
        }
        if at > 0 {
            findings.add(Rule::Birth, &step.id, "starts a second etcd");
        }
    }
}

/// Checks that a plan has a consent if it starts an empty etcd in a cluster that was alive. The facts of the plan's basis show
/// whether the cluster was alive.
fn check_lost_etcd(graph: &Graph<'_>, findings: &mut Findings) {
    let plan = graph.plan;
    let mut births = graph.steps().filter(|(_, step)| matches!(step.action, Action::BootstrapEtcd { .. }));
    let Some((_, birth)) = births.next() else { return };
    let facts = &plan.basis.facts;
    // If an etcd answers, a first member that starts late joins that etcd.
    let answers = |fact: &Premise| matches!(fact.answer.state(), Some(State::EtcdMember { learner: false, .. }));
    let is_agreed = plan.consents.iter().any(|consent| consent.starts_with("lose-etcd "));
    if is_agreed || facts.iter().any(answers) {
        return;
    }
    let is_without_sign =
        |answer: &Answer| matches!(answer, Answer::Absent | Answer::Known(State::EtcdData { sign: None, .. }));
    let shows_life = |fact: &&Premise| matches!(fact.key, FactKey::EtcdData { .. }) && !is_without_sign(&fact.answer);
    if let Some(Premise { key, value, .. }) = facts.iter().find(shows_life) {
        let what = format!("starts an empty etcd without a consent, and {key} is `{value}`");
        findings.add(Rule::Birth, &birth.id, what);
    }
}
