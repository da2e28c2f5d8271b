//! The rounds of a simulated run: observing, planning, taking the lease and carrying out the plan. The state machine of the
//! real program decides the order.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fmp_core::{
    NodeName,
    observed::{Observation, Observed},
    paths::unit::KUBELET,
    resource::{Effect, Resource, Scope},
};
use fmp_exec::{
    Context, Event, Executor, Limits, Outcome, Progress,
    canary::Canary,
    lease::{
        LeaseRecord,
        client::{HolderState, LeaseClient, LeaseCommand, LeaseEvent},
    },
    progress::News,
    run::{Approval, Run, RunCommand, RunEnd, RunEvent, earlier},
    step_tracker::StepTracker,
};
use fmp_plan::{Action, Plan, Standing, Step, StepId, upgrade};

use super::{
    Controller, FutureEvent, RoundEnd, Simulation, Who,
    controller::{Process, Rounds},
    latency,
};
use crate::{invariant::Violation, world};

/// The problem of a run that has carried out as many plans as it may.
pub(crate) const STEPS_LEFT: &str = "steps are left after the last round";

/// The steps that the last round reported as done. They are compared with the next plan.
#[derive(Debug, Default)]
pub(super) struct DoneSteps {
    /// Steps that were applied and whose watch succeeded.
    done: BTreeMap<StepId, Action>,
    /// When the hosts were observed for the plan, in milliseconds since the world began.
    since_ms: u64,
    /// When the plan was finished, in milliseconds since the world began. An earlier observation can't show the effect of all
    /// steps.
    until_ms: u64,
    /// The hop of an upgrade to which the plan belonged. The next hop restarts the same units again.
    hop: Option<String>,
}

/// A plan that a process has made and not carried out yet.
#[derive(Debug)]
pub(super) struct Planned {
    plan: Arc<Plan>,
    observed: Box<Observation>,
    /// When the hosts were observed for the plan, in milliseconds since the world began.
    seen_ms: u64,
    /// The cluster's working services at this observation.
    seen: world::Standing,
}

impl Simulation {
    /// Makes a process observe the cluster at the beginning of a round. `None` starts a new process.
    pub(super) fn begin_round(&mut self, process: Option<Box<Process>>) {
        let process = process.unwrap_or_else(|| {
            self.read_file();
            Box::new(self.new_process(Approval::EveryPlan, self.rounds))
        });
        self.observe_for_round(process);
    }

    /// Simulates a user who starts a process, reads its plan, and confirms the plan after this time. The process's file and
    /// observation may be outdated by then.
    pub(crate) fn begin_with_late_confirmation(&mut self, after_ms: u64) {
        self.read_file();
        let process = self.new_process(Approval::FirstPlan, Rounds::One);
        self.observe_for_round(Box::new(Process { confirms_after_ms: Some(after_ms), ..process }));
    }

    fn observe_for_round(&mut self, process: Box<Process>) {
        self.act_for(&process.case);
        let mut observed = Box::new(self.world.observe_in_detail(&self.case.questions));
        process.run.leave_out_stuck_hosts(&mut observed.observed);
        self.queue.schedule(
            self.now + 2 * latency::HALF_OBSERVATION_MS,
            FutureEvent::RoundObserved(process, observed, self.standing()),
        );
    }

    fn new_process(&mut self, approval: Approval, rounds: Rounds) -> Process {
        self.started_processes += 1;
        let (holder, host) = ("simulated".to_owned(), "desk".to_owned());
        let (pid, instance) = (self.started_processes, self.started_processes.to_string());
        let record = LeaseRecord { holder, host, pid, epoch: 0, since: 0, instance };
        let (run, case) = (Run::new(record, approval).on_route(&self.wanted.route), self.wanted.clone());
        Process { run, rounds, case, lease: None, confirms_after_ms: None }
    }

    pub(super) fn plan_round(&mut self, mut process: Process, observed: Box<Observation>, seen: world::Standing) {
        let seen_ms = self.now.saturating_sub(2 * latency::HALF_OBSERVATION_MS);
        self.counts.plans += 1;
        let planned = if self.asks_for_verdict {
            self.case.plan_with_verdict(&observed, &self.world)
        } else {
            self.case.plan_hop(&observed, &observed.details)
        };
        let plan = match planned {
            Ok(planned) if planned.verdict.refuses() => {
                process.lease.iter().for_each(|lease| self.world.release_lease(lease.record()));
                return self.record_round_end(RoundEnd::Refused(planned.verdict.to_string()));
            }
            Ok(planned) => planned.plan,
            Err(error) => return self.invariants.add(Violation::NoPlan { why: error.to_string() }),
        };
        self.check_done_steps(&plan, seen_ms);
        if plan.standing() == Standing::InSync {
            self.check_synced_cluster(&observed, seen_ms);
        }
        let planned = Planned { plan: Arc::new(plan), observed, seen_ms, seen };
        match process.confirms_after_ms.take() {
            Some(after_ms) if planned.plan.standing() == Standing::Steps => {
                self.queue.schedule(self.now + after_ms, FutureEvent::ConfirmPlan(Box::new(process), planned));
            }
            Some(_) => {}
            None => self.accept_plan(process, planned),
        }
    }

    /// Passes a plan to the process that has made it.
    pub(super) fn accept_plan(&mut self, mut process: Process, planned: Planned) {
        let (observed, plan) = (&planned.observed.observed, &*planned.plan);
        let commands = process.run.on(RunEvent::Planned { spec: &process.case.spec, observed, plan });
        let lease = process.lease.take();
        self.execute_run_commands(process, commands, Some(planned), lease);
    }

    /// Checks property P12: a step that was reported as done is not planned again.
    fn check_done_steps(&mut self, plan: &Plan, seen_ms: u64) {
        let done_steps = std::mem::take(&mut self.done_steps);
        if seen_ms < done_steps.until_ms || self.last_fault_ms.is_some_and(|fault| fault >= done_steps.since_ms) {
            return;
        }
        if upgrade::hop_of(plan) != done_steps.hop.as_deref() {
            return;
        }
        // FMP cordons and drains a Node only for a later step. So both are planned again until this step has succeeded.
        let is_left = |node: &NodeName, step: &Step| {
            let needs_drain = step.action.starts() == Some(KUBELET)
                || matches!(step.action, Action::DrainNode { .. } | Action::Reboot { .. });
            needs_drain && step.node() == Some(node) && !done_steps.done.contains_key(&step.id)
        };
        let is_half = |step: &Step| match &step.action {
            Action::CordonNode { node } | Action::DrainNode { node, .. } => {
                plan.steps.iter().any(|step| is_left(node, step))
            }
            // Each plan that changes etcd's members has this step, and it does nothing if the last snapshot is recent.
            // A wait changes nothing.
            Action::SaveEtcd { .. } | Action::AwaitRollout { .. } => true,
            _ => false,
        };
        let again =
            |step: &&Step| !is_half(step) && done_steps.done.get(&step.id).is_some_and(|done| *done == step.action);
        if let Some(step) = plan.steps.iter().find(again) {
            let (step, reason) = (step.id.clone(), format!("{:?}", step.action));
            self.invariants.add(Violation::DoneAndPlannedAgain { step, reason });
        }
    }

    /// Checks the cluster after a plan without any change: every process has read the current version of its files and waits
    /// for changes of the current etcd, and hosts that have left the cluster have no keys. The check is skipped if anything changed since the observation.
    pub(crate) fn check_synced_cluster(&mut self, observed: &Observed, seen_ms: u64) {
        if self.is_busy() || !self.sent_commands.is_empty() || self.last_fault_ms.is_some_and(|fault| fault >= seen_ms)
        {
            return;
        }
        let Ok(lowered) = self.case.lower(observed) else { return };
        let another = lowered.desired.iter().find_map(|(_, id, resource)| {
            let (Scope::Node(node), Resource::Unit(unit)) = (&id.scope, resource) else { return None };
            let mut matter = unit.inputs.iter().filter(|input| input.effect > Effect::None);
            let input = matter.find(|input| self.world.file_changed_since_start(node, &unit.name, &input.path))?;
            let (unit, path) = (unit.name.to_string(), input.path.to_string());
            Some(Violation::RunsOnAnother { node: node.clone(), unit, path })
        });
        let mut left = self.case.spec.retired.keys().filter(|node| observed.host(node).is_some());
        let key = left.find_map(|node| {
            Some(Violation::KeyLeft { node: node.clone(), path: self.world.path_of_secret(node)?.to_owned() })
        });
        let client = self
            .world
            .client_of_earlier_etcd()
            .map(|(node, unit)| Violation::WatchesEarlierEtcd { node: node.clone(), unit: unit.to_owned() });
        another.into_iter().chain(key).chain(client).for_each(|found| self.invariants.add(found));
    }

    /// Carries out a plan that was made elsewhere.
    pub fn carry_out(&mut self, plan: Plan) {
        let process = self.new_process(Approval::FirstPlan, Rounds::One);
        let (seen_ms, seen) = (self.now, self.standing());
        let observed = Box::new(self.world.observe_in_detail(&self.case.questions));
        self.accept_plan(process, Planned { plan: Arc::new(plan), observed, seen_ms, seen });
    }

    /// Executes the commands of a run until one of them takes simulated time.
    fn execute_run_commands(
        &mut self,
        mut process: Process,
        mut commands: Vec<RunCommand>,
        planned: Option<Planned>,
        mut lease: Option<LeaseClient>,
    ) {
        loop {
            let mut answer = None;
            for command in commands {
                answer = match command {
                    RunCommand::Tell(news) => {
                        self.note(|| format!("a run goes on: {news:?}"));
                        None
                    }
                    RunCommand::Observe { after_ms } => {
                        return self.schedule_next_round(Process { lease, ..process }, after_ms);
                    }
                    RunCommand::TakeLease(wanted) => {
                        Some(self.take_lease(&mut process.run, lease.insert(*wanted), planned.as_ref()))
                    }
                    RunCommand::Fence(hosts) => {
                        let epoch = lease.as_ref().map_or(0, |lease| lease.record().epoch);
                        let fenced =
                            hosts.into_iter().map(|node| (node.clone(), self.world.announce_epoch(&node, epoch)));
                        Some(RunEvent::Fenced(fenced.collect()))
                    }
                    RunCommand::CarryOut => {
                        let (Some(planned), Some(lease)) = (planned, lease) else { return };
                        return self.start_controller(process, planned, lease);
                    }
                    RunCommand::Sync(_) => Some(RunEvent::Synced),
                    RunCommand::Release => {
                        lease.take().iter().for_each(|lease| self.world.release_lease(lease.record()));
                        Some(RunEvent::Released)
                    }
                    RunCommand::Finish(end) => return self.record_process_end(end, planned),
                };
            }
            let Some(event) = answer else { return };
            commands = process.run.on(event);
        }
    }

    fn schedule_next_round(&mut self, process: Process, after_ms: u64) {
        if process.rounds == Rounds::All || process.lease.is_some() {
            self.queue.schedule(self.now + after_ms, FutureEvent::StartRound(Some(Box::new(process))));
        }
    }

    /// Records the end of a process, unless the end of its last plan was already recorded as the round's end.
    fn record_process_end(&mut self, end: RunEnd, planned: Option<Planned>) {
        let waiting = || planned.map(|planned| planned.plan.waiting.clone()).unwrap_or_default();
        match end {
            RunEnd::Planned(Standing::InSync) => self.record_round_end(RoundEnd::InSync),
            RunEnd::Planned(Standing::Blocked) => self.record_round_end(RoundEnd::Blocked(waiting())),
            RunEnd::Planned(Standing::Steps) => {
                let problems = vec![STEPS_LEFT.to_owned()];
                self.record_round_end(RoundEnd::Carried { complete: false, problems });
            }
            RunEnd::Refused(refused) => self.record_round_end(RoundEnd::Refused(refused.to_string())),
            RunEnd::Unfenced(fenced) => {
                self.record_round_end(RoundEnd::Refused(earlier::obstacles(&fenced).join("; ")));
            }
            // The end of the plan was already recorded as the end of the round.
            RunEnd::CutShort(_) | RunEnd::Rejected => {}
        }
    }

    /// Starts a controller that carries out a plan.
    fn start_controller(&mut self, process: Process, planned: Planned, lease: LeaseClient) {
        let Planned { plan, seen_ms, seen, .. } = planned;
        self.started_controllers += 1;
        let (who, record) = (Who(self.started_controllers), lease.record());
        let executor = match Executor::new(&plan, Limits::default()) {
            Ok(executor) => executor,
            Err(error) => return self.invariants.add(Violation::NoPlan { why: error.to_string() }),
        };
        self.note(|| format!("fmp {} begins with {} steps, epoch {}", who.0, plan.steps.len(), record.epoch));
        let run = record.instance.as_str().into();
        let cx = Context { epoch: record.epoch, run, texts: Arc::new(plan.texts.clone()) };
        let controller = Controller {
            process,
            canary: Canary::new(&plan),
            plan,
            cx,
            executor,
            lease,
            steps_without_lease: BTreeSet::new(),
            seen_ms,
            seen,
            planned_ms: seen_ms,
            steps: StepTracker::default(),
            wake: None,
            paused_until: 0,
        };
        self.controllers.insert(who, controller);
        // The lease client answers this event with the time of its next renewal.
        self.handle_lease_event(who, LeaseEvent::Started);
        self.deliver_event(who, Event::Started);
    }

    /// Records a step as done. A test uses this to check that `check_done_steps` finds steps that were not really done.
    #[cfg(test)]
    pub(crate) fn record_done_step(&mut self, step: &Step) {
        self.done_steps.done.insert(step.id.clone(), step.action.clone());
        self.done_steps.since_ms = self.now;
    }

    /// Takes the lease for a run that has not started its plan yet.
    fn take_lease(&mut self, run: &mut Run, lease: &mut LeaseClient, planned: Option<&Planned>) -> RunEvent<'static> {
        self.execute_lease_commands(lease, LeaseEvent::Started);
        match lease.lost() {
            Some(refused) => RunEvent::LeaseRefused(refused.clone()),
            None => match planned {
                Some(planned) if lease.is_taken() => {
                    run.compare_epochs(&planned.observed, lease.record());
                    RunEvent::LeaseTaken
                }
                Some(_) | None => RunEvent::LeaseDeferred,
            },
        }
    }

    /// Executes the commands of a lease, all at the current moment. Returns the time at which the lease wants to be woken.
    fn execute_lease_commands(&mut self, lease: &mut LeaseClient, event: LeaseEvent) -> Option<u64> {
        let had_lease = lease.is_taken();
        let mut command = lease.on(self.now, event);
        loop {
            let event = match command {
                LeaseCommand::Glance(mains) => LeaseEvent::Glances(self.world.glance_on(&mains)),
                LeaseCommand::Take(mains, record) => LeaseEvent::Answers(self.world.take_lease_on(&mains, &record)),
                // All simulated controllers run on the same computer.
                LeaseCommand::FindHolder(holder) => {
                    let mut others = self.controllers.values().map(|controller| controller.lease.record().pid);
                    let runs = others.any(|pid| pid == holder.pid);
                    LeaseEvent::Holder(if runs { HolderState::MayRun } else { HolderState::Ended })
                }
                LeaseCommand::Release(record) => {
                    self.world.release_lease(&record);
                    LeaseEvent::Released
                }
                LeaseCommand::Wait(due_ms) => {
                    if lease.is_taken() && !had_lease {
                        self.invariants.record_lease_epoch(lease.record().epoch);
                    }
                    return due_ms;
                }
                LeaseCommand::Stop => return None,
            };
            command = lease.on(self.now, event);
        }
    }

    pub(super) fn renew_lease(&mut self, who: Who) {
        if !self.defer_if_paused(who, || FutureEvent::RenewLease(who)) {
            self.handle_lease_event(who, LeaseEvent::Wake);
        }
    }

    /// Passes an event to the lease of a controller, and sends the steps that waited for the lease.
    pub(super) fn handle_lease_event(&mut self, who: Who, event: LeaseEvent) {
        let lease = self.controllers.get(&who).map(|controller| controller.lease.clone());
        let Some(mut lease) = lease.filter(|lease| lease.lost().is_none()) else { return };
        if let Some(due_ms) = self.execute_lease_commands(&mut lease, event) {
            self.queue.schedule(due_ms, FutureEvent::RenewLease(who));
        }
        let (lost, is_decided) = (lease.lost().cloned(), lease.lost().is_some() || lease.is_taken());
        let Some(controller) = self.controllers.get_mut(&who) else { return };
        controller.lease = lease;
        let steps_without_lease =
            if is_decided { std::mem::take(&mut controller.steps_without_lease) } else { BTreeSet::new() };
        if let Some(refused) = lost {
            self.note(|| format!("fmp {} lost its lease: {refused}", who.0));
            self.interrupt(who);
        }
        steps_without_lease.into_iter().for_each(|step| self.send_command(who, step));
    }

    /// Interrupts a controller, because a person wants this or because the lease is lost.
    pub(crate) fn interrupt(&mut self, who: Who) {
        if self.controllers.contains_key(&who) {
            self.queue.schedule(self.now + latency::SECOND_INTERRUPT_MS, FutureEvent::SecondInterrupt(who));
            self.deliver_event(who, Event::Interrupt);
        }
    }

    /// Ends a controller after its plan was carried out, completely or in part.
    pub(super) fn end_controller(&mut self, who: Who, outcome: &Outcome) {
        let Some(controller) = self.controllers.remove(&who) else { return };
        let failed = outcome.failed.iter().map(|failed| format!("{}: {}", failed.step, failed.why.what));
        let stale = outcome.stale.iter().map(|stale| format!("{}: {}", stale.step, stale.fact));
        let problems = stale.chain(failed).take(3).collect();
        if self.controllers.is_empty() {
            let done: BTreeSet<&StepId> = outcome.done.iter().chain(&outcome.already_done).collect();
            let steps = controller.plan.steps.iter().filter(|step| done.contains(&step.id));
            let done = steps.map(|step| (step.id.clone(), step.action.clone())).collect();
            let hop = upgrade::hop_of(&controller.plan).map(str::to_owned);
            self.done_steps = DoneSteps { done, since_ms: controller.planned_ms, until_ms: self.now, hop };
        }
        self.abandon_commands(who);
        self.record_round_end(RoundEnd::Carried { complete: outcome.complete(), problems });
        let Controller { mut process, lease, .. } = controller;
        let commands = process.run.on(RunEvent::CarriedOut { outcome, lease_lost: lease.lost() });
        self.execute_run_commands(process, commands, None, Some(lease));
    }

    pub(super) fn record_round_end(&mut self, end: RoundEnd) {
        self.note(|| format!("a round ends: {end:?}"));
        self.round_ends.push(end);
    }

    /// Makes the process of a controller die.
    pub(crate) fn kill(&mut self, who: Who) {
        if self.controllers.remove(&who).is_some() {
            self.abandon_commands(who);
            self.record_round_end(RoundEnd::Died);
        }
    }

    /// Pauses a controller for `ms` milliseconds.
    pub(crate) fn pause(&mut self, who: Who, ms: u64) {
        if let Some(controller) = self.controllers.get_mut(&who) {
            controller.paused_until = self.now + ms;
        }
    }

    /// The controllers that are carrying out a plan. The newest is the last.
    pub(crate) fn active_controllers(&self) -> Vec<Who> {
        self.controllers.keys().copied().collect()
    }
}

/// A short text about the progress that a controller reports.
pub(super) fn progress_text(progress: &Progress) -> String {
    match &progress.news {
        News::StepStarted { step, .. } => format!("{step} begins"),
        News::StepFinished { step, already_done, .. } => format!("{step} is done (before: {already_done})"),
        News::StepRetry { step, why, .. } => format!("{step} is tried again: {}", why.what),
        News::StepFailed { step, why, .. } => format!("{step} failed: {}", why.what),
        other => format!("{other:?}"),
    }
}
