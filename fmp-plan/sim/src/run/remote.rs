//! Commands that controllers send to hosts. Faults can lose or interrupt a command, and a command can continue after its
//! controller has died.

use std::sync::Arc;

use fmp_core::NodeName;
use fmp_exec::{
    Applied, Context, Effect, Event, Failure, FailureKind, Retry, StepAt,
    lease::client::{LeaseEvent, Permit},
    limits::command_limit_ms,
};
use fmp_plan::{Action, Plan, Step, step::Subject};

use super::{Case, FutureEvent, LastCommand, Simulation, Who, latency};
use crate::{
    invariant::{AppliedStep, Violation},
    world::Standing,
};

/// A command that is on its way to a host or running there.
#[derive(Debug)]
pub(super) struct SentCommand {
    pub(super) who: Who,
    pub(super) at: StepAt,
    /// The `cluster.toml` that the controller has read.
    pub(super) case: Arc<Case>,
    plan: Arc<Plan>,
    cx: Context,
    node: Option<NodeName>,
    /// How many times the command's host had booted when the command was sent.
    boots: u32,
    fate: Fate,
    /// When the hosts were observed for the safety judgement of the step, in milliseconds since the world began.
    seen_ms: u64,
    /// When the hosts were observed for the plan, in milliseconds since the world began. The planner checks the versions of
    /// programs at this time.
    planned_ms: u64,
    /// The cluster's working services at the observation of `seen_ms`. `None`: the step interrupts nothing, so it had no safety
    /// check.
    seen: Option<Standing>,
    /// The epoch of a newer run that already had the lease when the command was sent.
    overtaken: Option<u64>,
}

/// What happens to a command because of faults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fate {
    /// The command is carried out, and its controller receives the answer.
    Heard,
    /// The command is carried out, and its answer is lost.
    Unheard,
    /// The command is interrupted after this number of changes.
    Torn(u32),
}

impl Simulation {
    /// Sends the command of a step from a controller to the step's host.
    pub(super) fn send_command(&mut self, who: Who, at: StepAt) {
        let Some(controller) = self.controllers.get_mut(&who) else { return };
        controller.steps.begin(at);
        let plan = controller.plan.clone();
        let step = &plan.steps[at.index()];
        let memberships =
            controller.steps.in_flight(&plan).iter().filter(|step| changes_membership(&step.action)).count();
        let seen = (!step.disrupts.is_empty()).then_some(controller.seen);
        let (seen_ms, planned_ms) = (controller.seen_ms, controller.planned_ms);
        // The simulated check does not wait, so only a node that is certain to fail it stops the step.
        if let Some(Err(failure)) = controller.canary.before(at).map(|check| self.world.check_node(check))
            && failure.retry == Retry::Never
        {
            return self.report_failure(who, at, &failure, 0);
        }
        if memberships > 1 {
            self.invariants.report_concurrent_membership_changes(step);
        }
        let node = step.subject.node().cloned();
        let Some(epoch) = self.epoch_if_permitted(who, at, &step.subject) else { return };
        let Some(cx) = self.controllers.get(&who).map(|controller| controller.cx.clone()) else { return };
        let cx = Context { epoch, ..cx };
        // A run without a lease has the epoch 0, and no newer run can overtake it.
        let overtaken = self.invariants.epoch_of_newer_lease(cx.epoch).filter(|_| cx.epoch > 0);
        if let Some((failure, after_ms)) = self.failure_without_effect(step) {
            return self.report_failure(who, at, &failure, after_ms);
        }
        let fate = self.drawn_fate();
        let slow = node.as_ref().and_then(|node| self.slowdown_factors.get(node)).copied().unwrap_or(1);
        let busy = latency::of(&step.action, self.world.pace(), &mut self.latency) * slow;
        let boots = node.as_ref().map_or(0, |node| self.world.boots(node));
        self.sent += 1;
        let case = self.case.clone();
        let command = SentCommand {
            who,
            at,
            case,
            plan: plan.clone(),
            cx,
            node,
            boots,
            fate,
            seen_ms,
            planned_ms,
            seen,
            overtaken,
        };
        self.sent_commands.insert(self.sent, command);
        self.queue.schedule(self.now + latency::MESSAGE_MS + busy, FutureEvent::ExecuteCommand(self.sent));
    }

    /// The failure of a command that does not reach its host or never ends there, and when the controller notices it.
    fn failure_without_effect(&mut self, step: &Step) -> Option<(Failure, u64)> {
        let node = step.subject.node();
        if let Some(node) = node.filter(|_| !changes_membership(&step.action))
            && let Err(failure) = self.world.reach(node)
            && !matches!(
                step.action,
                Action::CreateMachine { .. } | Action::ProvisionMachine { .. } | Action::StartMachine
            )
        {
            let silence = if failure.retry == Retry::Never { 0 } else { latency::CONNECTION_TIMEOUT_MS };
            return Some((failure, silence));
        }
        if self.fault_stream.chance(self.rates.lost_before) {
            self.counts.faults += 1;
            let kind = FailureKind::Unreachable(node.map_or_else(|| "the cluster".to_owned(), ToString::to_string));
            let failure = Failure { effect: Effect::None, retry: Retry::Later, kind, source: None };
            return Some((failure, latency::CONNECTION_TIMEOUT_MS));
        }
        self.world.begin_to_hang(node?, step.id.as_str()).then(|| {
            let kind = FailureKind::Other("its command has not ended".to_owned());
            let failure = Failure { effect: Effect::MayHaveHappened, retry: Retry::Never, kind, source: None };
            (failure, command_limit_ms(&step.action))
        })
    }

    /// Returns the epoch for a step's command if the step may begin now. A step that has to wait for the lease is sent later.
    fn epoch_if_permitted(&mut self, who: Who, at: StepAt, subject: &Subject) -> Option<u64> {
        let controller = self.controllers.get_mut(&who)?;
        if !self.checks_lease_age {
            return Some(controller.lease.record().epoch);
        }
        match controller.lease.permits(subject, self.now) {
            Ok(Permit::Begin(epoch)) => Some(epoch),
            Ok(Permit::Wait) => {
                let is_asked_for = !controller.steps_without_lease.is_empty();
                controller.steps_without_lease.insert(at);
                if !is_asked_for {
                    self.handle_lease_event(who, LeaseEvent::Needed);
                }
                None
            }
            Err(failure) => {
                self.report_failure(who, at, &failure, 0);
                None
            }
        }
    }

    fn drawn_fate(&mut self) -> Fate {
        if self.fault_stream.chance(self.rates.lost_after) {
            self.counts.faults += 1;
            Fate::Unheard
        } else if self.fault_stream.chance(self.rates.torn) {
            self.counts.faults += 1;
            Fate::Torn(u32::try_from(self.fault_stream.below(4)).unwrap_or_default())
        } else {
            Fate::Heard
        }
    }

    /// Applies a command on its host.
    pub(super) fn execute_command(&mut self, command: u64) {
        let Some(command) = self.sent_commands.remove(&command) else { return };
        let SentCommand { who, at, case: _, plan, cx, node, boots, fate, seen_ms, planned_ms, seen, overtaken } =
            command;
        let step = &plan.steps[at.index()];
        self.landed += 1;
        if let Some(death) = self.death.filter(|death| death.at == self.landed) {
            self.kill(who);
            if death.last == LastCommand::IsLost {
                return;
            }
        }
        if let Some(node) = node.as_ref().filter(|node| self.world.boots(node) != boots) {
            // The command ended when its host lost its power.
            let failure = lost_connection(node);
            return self.report_failure(who, at, &failure, latency::CONNECTION_TIMEOUT_MS);
        }
        let strokes = match fate {
            Fate::Heard | Fate::Unheard => None,
            Fate::Torn(strokes) => Some(strokes),
        };
        let before = self.standing();
        let applied = self.apply_and_check_versions((&cx, step, strokes), planned_ms);
        let after = self.standing();
        self.counts.steps += u64::from(matches!(applied, Ok(Applied::Done)));
        if let (Some(newest), Ok(Applied::Done)) = (overtaken, &applied) {
            self.record_violation(Violation::Overtaken { step: step.id.clone(), epoch: cx.epoch, newest });
        }
        let is_after_fault = self.last_fault_ms.is_some_and(|fault| fault >= seen_ms);
        self.invariants.judge_step(&AppliedStep { step, seen, before, after, is_after_fault, spec: &self.case.spec });
        self.note(|| format!("host: {} of fmp {} ends as {applied:?} ({fate:?})", step.id, who.0));
        // A host answers before it shuts down.
        let is_cut_off = |node| !self.world.is_reached(node) && !matches!(step.action, Action::Reboot { .. });
        let unheard = fate == Fate::Unheard || node.as_ref().is_some_and(is_cut_off);
        match (applied, &node) {
            (Ok(_), Some(node)) if unheard => {
                self.report_failure(who, at, &lost_connection(node), latency::CONNECTION_TIMEOUT_MS);
            }
            (Ok(applied), _) => {
                self.queue.schedule(
                    self.now + latency::MESSAGE_MS,
                    FutureEvent::DeliverEvent(who, Event::Applied(at, applied)),
                );
            }
            (Err(failure), _) => self.report_failure(who, at, &failure, 0),
        }
    }

    /// Applies a step to the world. If no fault occurred since the observation for the plan, the step must not make programs
    /// run beside each other whose versions are too different.
    fn apply_and_check_versions(
        &mut self,
        (cx, step, strokes): (&Context, &Step, Option<u32>),
        planned_ms: u64,
    ) -> Result<Applied, Failure> {
        if step.action.starts().is_none() || self.last_fault_ms.is_some_and(|fault| fault >= planned_ms) {
            return self.world.carry_out(cx, step, strokes);
        }
        let before = self.world.incompatible_versions();
        let applied = self.world.carry_out(cx, step, strokes);
        let pairs = self.world.incompatible_versions();
        self.invariants.report_version_skew(&step.id, pairs.difference(&before).cloned());
        applied
    }

    /// Decides what happens to the commands of a controller that has ended. Some of them end too, as commands do that read
    /// their input from the controller.
    pub(super) fn abandon_commands(&mut self, who: Who) {
        let orphans: Vec<u64> =
            self.sent_commands.iter().filter(|(_, command)| command.who == who).map(|(command, _)| *command).collect();
        for command in orphans {
            if self.fault_stream.chance(500) {
                self.sent_commands.remove(&command);
            } else if self.fault_stream.chance(300) {
                // The command continues long after its controller has ended.
                self.queue
                    .remove_all(|coming| matches!(coming, FutureEvent::ExecuteCommand(other) if *other == command));
                let late = self.fault_stream.between(5_000, 60_000);
                self.queue.schedule(self.now + late, FutureEvent::ExecuteCommand(command));
            }
        }
    }
}

fn lost_connection(node: &NodeName) -> Failure {
    let kind = FailureKind::Lost(node.to_string());
    Failure { effect: Effect::MayHaveHappened, retry: Retry::Later, kind, source: None }
}

/// Whether an action changes the list of etcd's members or voters.
pub(super) const fn changes_membership(action: &Action) -> bool {
    matches!(
        action,
        Action::RemoveEtcdMember { .. } | Action::AddEtcdLearner { .. } | Action::PromoteEtcdLearner { .. }
    )
}
