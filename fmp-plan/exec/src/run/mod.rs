//! A run of `fmp apply`, which carries out one plan after another until the cluster is in sync.
//!
//! In each round, the run observes the cluster and makes a plan, takes the lease, makes sure that earlier runs have ended,
//! carries out the plan and releases the lease. [`Run`] decides the order of these parts and whether another round follows. It
//! is a state machine without I/O, which the `fmp` program, the simulator and programs that embed FMP share. The lease has a
//! state machine of its own, [`LeaseClient`], since it is renewed while a plan is carried out. The
//! [`Executor`](crate::Executor) decides the order of steps within a plan.

pub mod earlier;
#[cfg(test)]
mod tests;
mod undrained;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use earlier::Fenced;
use fmp_core::{
    NodeName,
    observed::{Fact, Observed},
    spec::{Role, Spec},
    upgrade::Route,
};
use fmp_plan::{Action, Plan, Standing, Step, step::Subject};

pub use self::undrained::uncordons_after_failed_drains;
use crate::{
    Outcome,
    lease::{LeaseRecord, Refused, client::LeaseClient},
    remainder,
};

/// The largest number of plans in one run. A run may need one for machines that are off, one for units on these machines, one for
/// etcd and the API, and one for the objects in the API. Each main that leaves the cluster may need one more, since only one main
/// leaves at a time.
const MAX_ROUNDS: usize = 4;

/// How many times the API is asked again if it does not answer right after a round, and the pause before each attempt. On busy
/// mains, the first answers of a new apiserver may take longer than an observation waits.
const API_RETRIES: u32 = 4;
const API_PAUSE_MS: u64 = 5_000;

/// The plans that a run may carry out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Approval {
    /// Only the first plan, which a person has confirmed.
    FirstPlan,
    /// All plans of this run.
    EveryPlan,
}

/// The state of a run.
#[derive(Debug, Clone)]
pub struct Run {
    /// The process of this run, as the lease names it.
    record: LeaseRecord,
    approval: Approval,
    /// How many times the API is asked again if it does not answer after a round.
    api_retries: u32,
    api_retries_left: u32,
    /// How many further plans may be carried out. `None` before the first plan.
    rounds_left: Option<usize>,
    stage: Stage,
    /// Hosts on which earlier runs may have started commands.
    visited: BTreeSet<NodeName>,
    /// Hosts that the plan changes.
    changed_hosts: BTreeSet<NodeName>,
    /// The plan that a person has confirmed, until the run has the lease.
    confirmed: Option<Box<Plan>>,
    /// Whether another run has had the lease since the plan was made.
    is_outdated: bool,
    /// How many further plans the hops of an upgrade may need.
    hop_rounds: usize,
    /// The mains, including those that leave the cluster.
    mains: BTreeSet<NodeName>,
    /// Other hosts on which a command of an earlier run does not end, each with the reason in words.
    stuck_hosts: BTreeMap<NodeName, String>,
    /// Whether this round has planned again because hosts could not be fenced.
    has_left_out_hosts: bool,
}

/// The event that the run waits for.
#[derive(Debug, Clone)]
enum Stage {
    /// The run waits for its first plan, or for the plan after a round with this result.
    Planning(Option<RoundResult>),
    Leasing,
    /// The run has the lease, and waits for a plan that takes account of the run before it.
    PlanningAgain,
    Fencing,
    CarryingOut,
    Syncing(NextAction),
    Releasing(NextAction),
    Over,
}

/// The next action of the run after the lease was released.
#[derive(Debug, Clone)]
enum NextAction {
    Observe(RoundResult),
    End(RunEnd),
}

/// The result of one round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RoundResult {
    /// All steps of the plan are done.
    Complete,
    /// Some steps did nothing, because a host had changed since the observation. All other steps that started are done, so the
    /// run can continue with a new plan.
    Changed,
    /// The plan is stale, and the run has to end.
    Stale,
    /// Some steps failed, were interrupted, or were not started.
    Incomplete,
}

/// Returns the result of a round. `outcome` says how the plan's steps ended, and `lease_lost` why the lease was lost, if it
/// was.
fn round_result(outcome: &Outcome, lease_lost: Option<&Refused>) -> RoundResult {
    let Outcome { stale, failed, in_flight, interrupted, .. } = outcome;
    if !stale.is_empty() {
        let is_all = failed.is_empty() && in_flight.is_empty() && !interrupted && lease_lost.is_none();
        return if is_all { RoundResult::Changed } else { RoundResult::Stale };
    }
    if *interrupted || !outcome.complete() { RoundResult::Incomplete } else { RoundResult::Complete }
}

/// An event that the driver sends to the run.
#[derive(Debug, Clone)]
pub enum RunEvent<'a> {
    /// The run starts without a plan. A run that already has a plan starts with [`RunEvent::Planned`].
    Started,
    /// A plan was made.
    Planned {
        /// The wanted state of the cluster.
        spec: &'a Spec,
        /// The observation for which the plan was made.
        observed: &'a Observed,
        /// The plan.
        plan: &'a Plan,
    },
    /// The lease was taken.
    LeaseTaken,
    /// The first step on a host will take the lease.
    LeaseDeferred,
    /// Another run holds the lease, or too few mains answer.
    LeaseRefused(Refused),
    /// The answers of the hosts to [`RunCommand::Fence`].
    Fenced(BTreeMap<NodeName, Fenced>),
    /// The plan was carried out, completely or as far as possible.
    CarriedOut {
        /// The end of each step.
        outcome: &'a Outcome,
        /// The reason why the lease was lost during the round, if it was.
        lease_lost: Option<&'a Refused>,
    },
    /// The plan is invalid, and nothing was started.
    Rejected,
    /// [`RunCommand::Sync`] is done.
    Synced,
    /// The lease was released.
    Released,
}

/// A command from the run to the driver.
#[derive(Debug, Clone)]
pub enum RunCommand {
    /// Report this to the user.
    Tell(RunNews),
    /// Observe and plan after a pause, then send [`RunEvent::Planned`]. If the run has the lease, it keeps it.
    Observe {
        /// The pause in milliseconds.
        after_ms: u64,
    },
    /// Take the lease with this client, then send [`RunEvent::LeaseTaken`], [`RunEvent::LeaseDeferred`] or
    /// [`RunEvent::LeaseRefused`]. Keep the client running until [`RunCommand::Release`].
    TakeLease(Box<LeaseClient>),
    /// Make these hosts refuse commands of earlier runs, wait until such commands have ended, then send [`RunEvent::Fenced`].
    Fence(BTreeSet<NodeName>),
    /// Carry out the last plan, then send [`RunEvent::CarriedOut`] or [`RunEvent::Rejected`].
    CarryOut,
    /// Make these hosts write everything to their disks, then send [`RunEvent::Synced`].
    Sync(BTreeSet<NodeName>),
    /// Release the lease, then send [`RunEvent::Released`].
    Release,
    /// The run is over. No further command follows.
    Finish(RunEnd),
}

/// An event that a run reports to the user between two plans.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum RunNews {
    /// The API does not answer yet. It will be asked again.
    ApiSilent,
    /// The run continues with another plan, after a round with this result.
    NextPlan(RoundResult),
    /// Another run has changed the cluster since the plan was made. The plan is made again.
    PlanningAgain,
    /// The new plan contains changes that the user has not confirmed. Nothing was changed.
    Unconfirmed,
    /// A host has stopped answering, or a command of an earlier run does not end on it. The plan is made again.
    HostsLost,
}

/// The way in which a run ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RunEnd {
    /// The run ended with a plan that was not carried out. This plan shows what is left to do.
    Planned(Standing),
    /// The run ended after a round with this result, without a new plan.
    CutShort(RoundResult),
    /// The lease was refused. The last round did not start.
    Refused(Refused),
    /// Earlier runs have not ended on these hosts. The last round did not start.
    Unfenced(BTreeMap<NodeName, Fenced>),
    /// The plan is invalid. The last round did not start.
    Rejected,
}

impl Run {
    /// Creates a run of the process in `record`. Each round gets a new epoch with its lease.
    pub const fn new(record: LeaseRecord, approval: Approval) -> Self {
        Self {
            record,
            approval,
            api_retries: API_RETRIES,
            api_retries_left: 0,
            rounds_left: None,
            stage: Stage::Planning(None),
            visited: BTreeSet::new(),
            changed_hosts: BTreeSet::new(),
            confirmed: None,
            is_outdated: false,
            hop_rounds: 0,
            mains: BTreeSet::new(),
            stuck_hosts: BTreeMap::new(),
            has_left_out_hosts: false,
        }
    }

    /// Never asks the API again after a round. This is for simulated clusters, which do not change while the program waits.
    #[must_use]
    pub fn without_api_retries(self) -> Self {
        Self { api_retries: 0, ..self }
    }

    /// Allows the further plans that the hops of `route` need: one for each hop, and one for what it leaves to do.
    #[must_use]
    pub fn on_route(self, route: &Route) -> Self {
        Self { hop_rounds: 2 * (route.hops().len() - 1), ..self }
    }

    /// Makes the hosts on which a command does not end count as silent. Call this before each plan.
    pub fn leave_out_stuck_hosts(&self, observed: &mut Observed) {
        observed.hosts.extend(self.stuck_hosts.iter().map(|(node, why)| (node.clone(), Fact::Unknown(why.clone()))));
    }

    /// Handles an event and returns the next commands. First come reports to the user, then at most one command that the
    /// driver answers with an event. Unexpected events are ignored.
    pub fn on(&mut self, event: RunEvent<'_>) -> Vec<RunCommand> {
        match (std::mem::replace(&mut self.stage, Stage::Over), event) {
            (Stage::Planning(None), RunEvent::Started) => self.enter(Stage::Planning(None), observe_after(0)),
            (Stage::Planning(after), RunEvent::Planned { spec, observed, plan }) => {
                self.handle_plan(after, spec, observed, plan)
            }
            (Stage::Leasing, RunEvent::LeaseTaken) if mem::take(&mut self.is_outdated) => {
                self.stage = Stage::PlanningAgain;
                vec![RunCommand::Tell(RunNews::PlanningAgain), observe_after(0)]
            }
            (Stage::Leasing, RunEvent::LeaseTaken) => {
                self.enter(Stage::Fencing, RunCommand::Fence(self.visited.clone()))
            }
            (Stage::PlanningAgain, RunEvent::Planned { spec, observed, plan }) => {
                self.handle_new_plan(spec, observed, plan)
            }
            // Without a lease there is no epoch with which hosts could refuse commands of earlier runs. The locks on the hosts
            // still prevent two commands at the same time.
            (Stage::Leasing, RunEvent::LeaseDeferred) => self.enter(Stage::CarryingOut, RunCommand::CarryOut),
            (Stage::Leasing, RunEvent::LeaseRefused(refused)) => self.finish_run(RunEnd::Refused(refused)),
            (Stage::Fencing, RunEvent::Fenced(fenced)) => self.handle_fenced(fenced),
            (Stage::CarryingOut, RunEvent::CarriedOut { outcome, lease_lost }) => {
                let after = self.action_after_round(round_result(outcome, lease_lost));
                self.sync_hosts(after)
            }
            (Stage::CarryingOut, RunEvent::Rejected) => self.sync_hosts(NextAction::End(RunEnd::Rejected)),
            (Stage::Syncing(after), RunEvent::Synced) => self.enter(Stage::Releasing(after), RunCommand::Release),
            (Stage::Releasing(NextAction::Observe(result)), RunEvent::Released) => {
                self.enter(Stage::Planning(Some(result)), observe_after(0))
            }
            (Stage::Releasing(NextAction::End(end)), RunEvent::Released) => self.finish_run(end),
            (stage, _) => {
                self.stage = stage;
                Vec::new()
            }
        }
    }

    /// Carries out the plan if no earlier run is left. Otherwise plans once more without the hosts that hold the run up. A command
    /// on a main may change the whole cluster, so no run goes on beside it.
    fn handle_fenced(&mut self, fenced: BTreeMap<NodeName, Fenced>) -> Vec<RunCommand> {
        if fenced.values().all(|fenced| *fenced == Fenced::Quiet) {
            return self.enter(Stage::CarryingOut, RunCommand::CarryOut);
        }
        let can_be_left_out = fenced.iter().all(|(node, fenced)| match fenced {
            Fenced::Quiet | Fenced::Silent(_) => true,
            Fenced::Still(_) => !self.mains.contains(node),
            Fenced::Overtaken(_) => false,
        });
        if !can_be_left_out || mem::replace(&mut self.has_left_out_hosts, true) {
            return self.enter(Stage::Releasing(NextAction::End(RunEnd::Unfenced(fenced))), RunCommand::Release);
        }
        for (node, fenced) in fenced {
            if let Fenced::Still(names) = fenced {
                let names = names.into_iter().collect::<Vec<_>>().join(", ");
                self.stuck_hosts.insert(node, format!("{names}, started by another run of fmp, does not end"));
            }
        }
        self.stage = Stage::PlanningAgain;
        vec![RunCommand::Tell(RunNews::HostsLost), observe_after(0)]
    }

    fn enter(&mut self, stage: Stage, command: RunCommand) -> Vec<RunCommand> {
        self.stage = stage;
        vec![command]
    }

    fn finish_run(&mut self, end: RunEnd) -> Vec<RunCommand> {
        self.enter(Stage::Over, RunCommand::Finish(end))
    }

    fn sync_hosts(&mut self, after: NextAction) -> Vec<RunCommand> {
        self.enter(Stage::Syncing(after), RunCommand::Sync(self.changed_hosts.clone()))
    }

    /// Returns whether another plan may be carried out without confirmation.
    fn may_plan_again(&self) -> bool {
        self.approval == Approval::EveryPlan && self.rounds_left != Some(0)
    }

    /// Returns what follows a round with this result. After a complete round there is always a new observation, which shows
    /// what is left to do.
    fn action_after_round(&mut self, result: RoundResult) -> NextAction {
        self.api_retries_left = self.api_retries;
        match result {
            RoundResult::Complete => NextAction::Observe(result),
            RoundResult::Changed if self.may_plan_again() => NextAction::Observe(result),
            RoundResult::Changed | RoundResult::Stale => NextAction::End(RunEnd::CutShort(RoundResult::Stale)),
            RoundResult::Incomplete => NextAction::End(RunEnd::CutShort(result)),
        }
    }

    fn handle_plan(
        &mut self,
        after: Option<RoundResult>,
        spec: &Spec,
        observed: &Observed,
        plan: &Plan,
    ) -> Vec<RunCommand> {
        if after.is_some() && self.api_retries_left > 0 && matches!(observed.api, Fact::Unknown(_)) {
            self.api_retries_left -= 1;
            self.stage = Stage::Planning(after);
            return vec![RunCommand::Tell(RunNews::ApiSilent), observe_after(API_PAUSE_MS)];
        }
        if plan.standing() != Standing::Steps || (after.is_some() && !self.may_plan_again()) {
            return self.finish_run(RunEnd::Planned(plan.standing()));
        }
        let left = self.rounds_left.unwrap_or(MAX_ROUNDS + spec.retired.len() + self.hop_rounds);
        (self.rounds_left, self.has_left_out_hosts) = (Some(left - 1), false);
        self.confirmed = (self.approval == Approval::FirstPlan).then(|| Box::new(plan.clone()));
        self.note_hosts(spec, observed, plan);
        self.stage = Stage::Leasing;
        let news = after.map(|result| RunCommand::Tell(RunNews::NextPlan(result)));
        let lease = lease_for(spec, observed, self.record.clone());
        news.into_iter().chain([RunCommand::TakeLease(Box::new(lease))]).collect()
    }

    /// Compares the epoch of the lease that was taken with the epochs in the observation for which the plan was made. If another run
    /// came between them, the run makes its plan again after [`RunEvent::LeaseTaken`].
    pub fn compare_epochs(&mut self, observed: &Observed, record: &LeaseRecord) {
        self.is_outdated = record.epoch > observed.newest_epoch() + 1;
    }

    /// Handles the plan that replaces an outdated one. What a person has confirmed must cover it.
    fn handle_new_plan(&mut self, spec: &Spec, observed: &Observed, plan: &Plan) -> Vec<RunCommand> {
        let is_covered = |confirmed: &Plan| remainder::uncovered(confirmed, plan, observed).is_empty();
        if plan.standing() != Standing::Steps {
            return self
                .enter(Stage::Releasing(NextAction::End(RunEnd::Planned(plan.standing()))), RunCommand::Release);
        }
        if !self.confirmed.as_deref().is_none_or(is_covered) {
            self.stage = Stage::Releasing(NextAction::End(RunEnd::CutShort(RoundResult::Stale)));
            return vec![RunCommand::Tell(RunNews::Unconfirmed), RunCommand::Release];
        }
        self.note_hosts(spec, observed, plan);
        self.enter(Stage::Fencing, RunCommand::Fence(self.visited.clone()))
    }

    fn note_hosts(&mut self, spec: &Spec, observed: &Observed, plan: &Plan) {
        self.visited = earlier::visited(spec, observed).cloned().collect();
        self.mains =
            spec.everyone().filter(|(_, node)| node.role == Role::Main).map(|(main, _)| main.clone()).collect();
        self.changed_hosts = hosts_to_change(plan).cloned().collect();
    }
}

const fn observe_after(after_ms: u64) -> RunCommand {
    RunCommand::Observe { after_ms }
}

/// Returns the lease for a run of the process in `record`. `observed` is the observation for which the run's plan was made.
///
/// The lease is stored on the mains that exist. If too few of them can answer before their machines are created or switched
/// on, the run starts without the lease. But if a command of an earlier run is still running, the run needs the lease from the
/// start: only a run with an epoch can wait for that command.
pub fn lease_for(spec: &Spec, observed: &Observed, record: LeaseRecord) -> LeaseClient {
    let record = LeaseRecord { since: observed.now, ..record };
    let mains = || spec.mains().map(|(main, _)| main.clone());
    let exists = |main: &NodeName| !matches!(observed.hosts.get(main), Some(Fact::Absent));
    let (there, heard) = (mains().filter(exists).collect::<BTreeSet<_>>(), observed.newest_epoch());
    if there.is_empty() {
        return LeaseClient::new(mains().collect(), record, heard).deferred();
    }
    let is_quiet = earlier::still_running(observed).next().is_none();
    let off = there.iter().filter(|main| is_quiet && observed.is_off(main)).cloned().collect();
    LeaseClient::new(there, record, heard).with_mains_off(off)
}

/// Returns the hosts on which the plan changes something.
fn hosts_to_change(plan: &Plan) -> impl Iterator<Item = &NodeName> {
    let on_host = |step: &&Step| match (&step.subject, &step.action) {
        // The other members remove this member, and its own machine may be gone.
        (_, Action::RemoveEtcdMember { .. }) | (Subject::Machine(_) | Subject::Cluster, _) => false,
        (Subject::Host(_), _) => true,
    };
    plan.steps.iter().filter(on_host).filter_map(|step| step.subject.node())
}
