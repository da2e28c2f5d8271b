//! Ends a run: when all steps are done, when the plan is stale, or when a person asks for it.

use std::collections::BTreeSet;

use fmp_core::NodeName;
use fmp_plan::StepId;

use super::{
    Executor, Phase,
    stage::{Stage, Work},
};
use crate::{
    Command, Effect, FailureSummary, Outcome, Retry,
    outcome::{FailedStep, FlightStage, InFlight, NotBegun, StaleStep, WhyNot},
    progress::News,
};

impl Executor {
    /// Marks all steps that need `step`, directly or indirectly, as blocked by it.
    pub(super) fn block_dependents(&mut self, step: u32) {
        let mut left = vec![step];
        let mut doors = BTreeSet::new();
        while let Some(point) = left.pop() {
            for at in 0..self.plan.dependents(point).len() {
                let next = self.plan.dependents(point)[at];
                if !self.plan.is_step(next) {
                    // A door has no state that would show whether this search has already visited it.
                    if doors.insert(next) {
                        left.push(next);
                    }
                } else if self.steps[next as usize].stage == Stage::Waiting {
                    self.steps[next as usize].stage = Stage::Blocked(step);
                    left.push(next);
                }
            }
        }
    }

    /// Ends the wait for the first members of a new etcd if too many others can't start. Without a quorum none of them ever
    /// becomes healthy, and the wait would last until its time limit.
    pub(super) fn fail_members_without_quorum(&mut self) {
        let members = || (0..).zip(&self.plan.steps).filter_map(|(at, info)| Some((at, info.first_members?)));
        let Some((_, total)) = members().next() else { return };
        let causes = members().filter_map(|(at, _)| match self.steps[at as usize].stage {
            Stage::Failed => Some(at),
            Stage::Blocked(by) => Some(by),
            _ => None,
        });
        let causes: Vec<u32> = causes.collect();
        let quorum = total / 2 + 1;
        if total.saturating_sub(causes.len()) >= quorum {
            return;
        }
        let causes: BTreeSet<StepId> = causes.into_iter().map(|at| self.step_id(at)).collect();
        let causes: Vec<&str> = causes.iter().map(StepId::as_str).collect();
        let what = format!(
            "etcd needs {quorum} of its {total} first members; others can't start: {} failed",
            causes.join(", ")
        );
        let is_waiting = |at: &u32| {
            let state = &self.steps[*at as usize];
            matches!((state.stage, state.work), (Stage::Watching | Stage::Paused, Work::Watch { .. }))
        };
        let waiting: Vec<u32> = members().map(|(at, _)| at).filter(is_waiting).collect();
        for step in waiting {
            match self.stage(step) {
                Some(Stage::Watching) => self.end_flight(step),
                _ => self.pauses.retain(|(_, paused)| *paused != step),
            }
            let causes = Vec::new();
            let why =
                FailureSummary { effect: Effect::MayHaveHappened, retry: Retry::Later, what: what.clone(), causes };
            self.record_failure(step, why);
        }
    }

    /// Lets running steps finish, and starts no further steps. A step that would have been tried again counts as failed.
    pub(super) fn stop_new_steps(&mut self, phase: Phase) {
        self.phase = phase;
        for step in (0..).take(self.steps.len()) {
            if self.stage(step) == Some(Stage::Judging) {
                self.end_flight(step);
                self.steps[step as usize].stage = Stage::Ready;
            }
            if let Some(Stage::Ready | Stage::Paused) = self.stage(step)
                && let Some(why) = self.steps[step as usize].why.take()
            {
                self.mark_failed(step, *why);
            }
        }
        self.pauses.clear();
    }

    pub(super) fn handle_interrupt(&mut self) {
        match self.phase {
            Phase::Running | Phase::Stale => {
                self.stop_new_steps(Phase::Interrupted);
                self.report(News::RunInterrupted { in_flight: self.in_flight });
            }
            Phase::Waiting => self.phase = Phase::Interrupted,
            Phase::Interrupted => self.finish(),
            Phase::Over => {}
        }
    }

    pub(super) fn finish_if_over(&mut self) {
        let begun = !matches!(self.phase, Phase::Waiting | Phase::Over);
        if begun && self.in_flight == 0 && self.pauses.is_empty() {
            self.finish();
        }
    }

    fn finish(&mut self) {
        let outcome = self.outcome();
        self.report(News::RunFinished {
            done: outcome.done.len(),
            already_done: outcome.already_done.len(),
            failed: outcome.failed.len(),
            stale: outcome.stale.len(),
            not_begun: outcome.not_begun.len(),
            in_flight: outcome.in_flight.len(),
            millis: self.now.since(self.began),
        });
        self.commands.push(Command::Finish(outcome));
        self.phase = Phase::Over;
    }

    fn outcome(&mut self) -> Outcome {
        self.block_behind_full_budgets();
        let mut outcome = Outcome { interrupted: self.phase == Phase::Interrupted, ..Outcome::default() };
        for (at, state) in (0..).zip(&self.steps) {
            let step = self.step_id(at);
            let why = || state.why.as_deref().cloned();
            match state.stage {
                Stage::Done => outcome.done.push(step),
                Stage::AlreadyDone => outcome.already_done.push(step),
                Stage::Failed => outcome.failed.extend(why().map(|why| FailedStep { step, why })),
                Stage::Stale => {
                    let fact = state.fact.as_deref().cloned();
                    outcome.stale.extend(fact.map(|fact| StaleStep { step, fact }));
                }
                Stage::Applying => outcome.in_flight.push(InFlight { step, stage: FlightStage::Applying }),
                Stage::Watching => outcome.in_flight.push(InFlight { step, stage: FlightStage::Watching }),
                Stage::Blocked(by) => outcome.not_begun.push(NotBegun { step, why: WhyNot::Needs(self.step_id(by)) }),
                Stage::Waiting | Stage::Ready | Stage::Judging | Stage::Paused => {
                    outcome.not_begun.push(NotBegun { step, why: self.reason_not_begun(at) });
                }
            }
        }
        outcome
    }

    /// Blocks the steps that need a step without a slot. If a run ends by itself, the remaining steps either wait for a slot
    /// that a failed unit keeps, or need such a waiting step.
    fn block_behind_full_budgets(&mut self) {
        if self.phase == Phase::Running {
            for budget in (0..).take(self.plan.slots.len()) {
                let waiting: Vec<u32> = self.gates.waiting_steps(self.budget_gate(budget)).collect();
                for step in waiting {
                    self.block_dependents(step);
                }
            }
        }
    }

    fn reason_not_begun(&self, step: u32) -> WhyNot {
        let unit = self.plan.steps[step as usize].unit.map(|unit| &self.plan.units[unit as usize]);
        match (self.phase, unit) {
            (Phase::Stale, _) => WhyNot::Stale,
            (Phase::Running, Some(unit)) => {
                WhyNot::NoSlot { budget: unit.name.budget, held_by: self.nodes_with_slot(unit.budget) }
            }
            (Phase::Running | Phase::Waiting | Phase::Interrupted | Phase::Over, _) => WhyNot::Interrupted,
        }
    }

    fn nodes_with_slot(&self, budget: u32) -> Vec<NodeName> {
        let units = self.plan.units.iter().zip(&self.slots);
        let holders = units.filter(|(unit, slot)| unit.budget == budget && slot.held);
        holders.map(|(unit, _)| unit.name.node.clone()).collect()
    }

    fn step_id(&self, step: u32) -> StepId {
        self.plan.steps[step as usize].id.clone()
    }
}
