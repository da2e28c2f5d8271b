//! The oracle's model of a cluster: etcd's members, apiservers, kubelets, and the actions that are allowed.
//!
//! The model is small enough to try every order of all actions. It repeats the safety rules of the design in its own
//! code, and knows nothing of the planner, of facts or of steps.

use std::collections::{BTreeMap, BTreeSet};

/// The state of a main's etcd member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Member {
    Healthy,
    /// The member runs, but has read older files than the wanted ones.
    Outdated,
    /// The member is stopped and has its data.
    Stopped,
    /// The data of the member is gone.
    Wiped,
    /// The member was removed from etcd, and its data is gone.
    Removed,
    /// The member was added as a learner and never started.
    Announced,
    /// The member runs without a vote.
    Learner,
}

/// The state of an apiserver or a kubelet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Service {
    Healthy,
    Outdated,
    Stopped,
}

/// The state of a cluster.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct State {
    pub(super) members: Vec<Member>,
    pub(super) apiservers: Vec<Service>,
    /// The kubelets of all nodes, with those of mains first.
    pub(super) kubelets: Vec<Service>,
    /// Whether a person agreed to an outage of each node.
    pub(super) agreed: bool,
}

/// An action of the model. The number is the position of the main or kubelet.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum ModelAction {
    StartMember(usize),
    RestartMember(usize),
    Remove(usize),
    Add(usize),
    StartLearner(usize),
    Promote(usize),
    StartApiserver(usize),
    RestartApiserver(usize),
    StartKubelet(usize),
    RestartKubelet(usize),
}

impl State {
    pub(super) fn is_wanted(&self) -> bool {
        let healthy = |service: &Service| *service == Service::Healthy;
        self.members.iter().all(|member| *member == Member::Healthy)
            && self.apiservers.iter().chain(&self.kubelets).all(healthy)
    }

    /// Whether something is stopped although everything is there that it needs to start. Such a start is always safe.
    pub(super) fn has_startable_part(&self) -> bool {
        let would_serve = |main: usize| matches!(self.members[main], Member::Healthy | Member::Outdated);
        let apiserver =
            |main: usize| self.apiservers[main] == Service::Stopped && would_serve(main) && self.has_quorum();
        self.members.contains(&Member::Stopped)
            || (0..self.members.len()).any(apiserver)
            || (self.has_serving_apiserver() && self.kubelets.contains(&Service::Stopped))
    }

    fn voter_count(&self) -> usize {
        let votes = [Member::Healthy, Member::Outdated, Member::Stopped, Member::Wiped];
        self.members.iter().filter(|member| votes.contains(member)).count()
    }

    fn answering_members(&self) -> usize {
        self.members.iter().filter(|member| matches!(member, Member::Healthy | Member::Outdated)).count()
    }

    pub(super) fn has_quorum(&self) -> bool {
        self.answering_members() * 2 > self.voter_count()
    }

    /// Whether the apiserver of `main` is ready. An apiserver asks only the etcd member of its own main.
    pub(super) fn serves(&self, main: usize) -> bool {
        self.has_quorum()
            && self.apiservers[main] != Service::Stopped
            && matches!(self.members[main], Member::Healthy | Member::Outdated)
    }

    pub(super) fn has_serving_apiserver(&self) -> bool {
        (0..self.members.len()).any(|main| self.serves(main))
    }

    fn has_other_serving_apiserver(&self, main: usize) -> bool {
        (0..self.members.len()).any(|other| other != main && self.serves(other))
    }

    fn changes_membership(&self) -> bool {
        let under_way = [Member::Removed, Member::Announced, Member::Learner];
        self.members.iter().any(|member| under_way.contains(member))
    }

    /// Returns the state after an action, or `None` if the action is impossible or not safe.
    pub(super) fn state_after(&self, act: ModelAction) -> Option<Self> {
        let mut next = self.clone();
        let allowed = match act {
            ModelAction::StartMember(at) => replace_expected(&mut next.members[at], Member::Stopped, Member::Healthy),
            ModelAction::RestartMember(at) => {
                let spared = || {
                    let remaining = self.answering_members() - 1;
                    remaining * 2 > self.voter_count() && (!self.serves(at) || self.has_other_serving_apiserver(at))
                };
                replace_expected(&mut next.members[at], Member::Outdated, Member::Healthy) && (self.agreed || spared())
            }
            ModelAction::Remove(at) => {
                let alone = !self.changes_membership();
                replace_expected(&mut next.members[at], Member::Wiped, Member::Removed) && alone && self.has_quorum()
            }
            ModelAction::Add(at) => {
                replace_expected(&mut next.members[at], Member::Removed, Member::Announced) && self.has_quorum()
            }
            ModelAction::StartLearner(at) => {
                replace_expected(&mut next.members[at], Member::Announced, Member::Learner) && self.has_quorum()
            }
            ModelAction::Promote(at) => {
                replace_expected(&mut next.members[at], Member::Learner, Member::Healthy) && self.has_quorum()
            }
            ModelAction::StartApiserver(at) => {
                replace_expected(&mut next.apiservers[at], Service::Stopped, Service::Healthy)
            }
            ModelAction::RestartApiserver(at) => {
                let spared = !self.serves(at) || self.has_other_serving_apiserver(at);
                replace_expected(&mut next.apiservers[at], Service::Outdated, Service::Healthy)
                    && (spared || self.agreed)
            }
            ModelAction::StartKubelet(at) => {
                replace_expected(&mut next.kubelets[at], Service::Stopped, Service::Healthy)
            }
            ModelAction::RestartKubelet(at) => {
                // Only one node may be away at a time, and the number of such nodes is known only while the API answers.
                let spared = self.has_serving_apiserver() && !self.kubelets.contains(&Service::Stopped);
                replace_expected(&mut next.kubelets[at], Service::Outdated, Service::Healthy) && (spared || self.agreed)
            }
        };
        allowed.then_some(next)
    }

    fn possible_actions(&self) -> impl Iterator<Item = ModelAction> + use<> {
        let of_main = |at| {
            [
                ModelAction::StartMember(at),
                ModelAction::RestartMember(at),
                ModelAction::Remove(at),
                ModelAction::Add(at),
                ModelAction::StartLearner(at),
                ModelAction::Promote(at),
                ModelAction::StartApiserver(at),
                ModelAction::RestartApiserver(at),
            ]
        };
        let of_kubelet = |at| [ModelAction::StartKubelet(at), ModelAction::RestartKubelet(at)];
        (0..self.members.len()).flat_map(of_main).chain((0..self.kubelets.len()).flat_map(of_kubelet))
    }
}

fn replace_expected<T: PartialEq + Copy>(what: &mut T, from: T, to: T) -> bool {
    let is_so = *what == from;
    *what = to;
    is_so
}

/// Returns every state from which some order of safe actions leads to the wanted state. The function first finds all
/// states that can be reached from `starts`, and then searches backwards from the wanted ones.
pub(super) fn repairable_states(starts: &[State]) -> BTreeSet<State> {
    let mut before: BTreeMap<State, Vec<State>> = BTreeMap::new();
    let mut next: Vec<State> = starts.to_vec();
    let mut seen: BTreeSet<State> = starts.iter().cloned().collect();
    while let Some(state) = next.pop() {
        for after in state.possible_actions().filter_map(|act| state.state_after(act)) {
            before.entry(after.clone()).or_default().push(state.clone());
            if seen.insert(after.clone()) {
                next.push(after);
            }
        }
    }
    let mut repairable_states: BTreeSet<State> = seen.into_iter().filter(State::is_wanted).collect();
    let mut next: Vec<State> = repairable_states.iter().cloned().collect();
    while let Some(state) = next.pop() {
        for earlier in before.get(&state).into_iter().flatten() {
            if repairable_states.insert(earlier.clone()) {
                next.push(earlier.clone());
            }
        }
    }
    repairable_states
}
