//! The executor, which decides when each step of a plan starts.
//!
//! The executor is a state machine without I/O: [`Executor::on`] takes an event and returns commands. The executor enforces
//! the order of steps, the limits on parallel steps and on interrupted nodes, and retries. The executor does not know what
//! steps do. These invariants always hold, and each has a property test in `tests`:
//!
//! - a step starts only after everything that it waits for has finished, including the wait for its result;
//! - a unit of disruption starts only after everything that it needs from outside has finished; it then holds one slot of its
//!   budget until its last step has finished, and keeps it after a failure;
//! - until the first node has passed its [check](crate::canary), no other node is disrupted beside it;
//! - of the steps that may start, the one with the smallest id starts first;
//! - a failed step blocks only the steps that need it;
//! - equal events give equal commands.

mod ending;
mod gates;
mod stage;
#[cfg(test)]
pub(crate) mod tests;

use std::collections::BTreeSet;

use fmp_plan::{Plan, step::Budget};
use gates::{GateIndex, Gates};
use stage::{Slot, Stage, StepState, Work};

use crate::{
    Applied, Command, Event, FailureSummary, Judgement, Limits, Millis, Mismatch, PlanError, Progress, Retry, StepAt,
    failure::Effect, progress::News, structure::Structure,
};

/// The execution of one plan.
#[derive(Debug)]
pub struct Executor {
    plan: Structure,
    limits: Limits,
    steps: Vec<StepState>,
    /// The state of each unit of disruption.
    slots: Vec<Slot>,
    /// For each step, and then for each door: the number of points that it still waits for. A door is a point for which all
    /// steps of a unit of disruption wait (see `structure.rs`).
    waits_for: Vec<u32>,
    /// Steps that wait only for a free place.
    ready: BTreeSet<u32>,
    gates: Gates,
    /// The number of slots for nodes that stay closed until the first node has passed its check.
    closed_slots: u32,
    /// Steps that will be tried again, each with the time of the next try.
    pauses: BTreeSet<(Millis, u32)>,
    /// The time of the last [`Command::Wake`].
    wake: Option<Millis>,
    in_flight: usize,
    phase: Phase,
    began: Millis,
    now: Millis,
    commands: Vec<Command>,
}

/// The phase of a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// The run waits for [`Event::Started`].
    Waiting,
    /// The run is active, and steps start.
    Running,
    /// A step was stale, so no further step starts.
    Stale,
    /// A person asked to stop the run, so no further step starts.
    Interrupted,
    /// The run is over: [`Command::Finish`] was given.
    Over,
}

impl Executor {
    /// Prepares a run of `plan`.
    ///
    /// # Errors
    /// Returns a [`PlanError`] if the plan is invalid.
    pub fn new(plan: &Plan, limits: Limits) -> Result<Self, PlanError> {
        let plan = Structure::new(plan)?;
        let hosts = plan.hosts as usize;
        let is_closed = |budget| budget == Budget::Works && plan.units.iter().any(|unit| unit.has_check);
        let closed_slots = plan.slots.iter().find(|(budget, _)| is_closed(*budget)).map_or(0, |(_, slots)| slots - 1);
        let places = std::iter::repeat_n(limits.per_host, hosts)
            .chain([limits.cluster])
            .chain(std::iter::repeat_n(limits.uploads_per_host, hosts + 1))
            .chain([limits.uploads])
            .chain(plan.slots.iter().map(|(budget, slots)| if is_closed(*budget) { 1 } else { *slots }));
        // With a limit of 0 the run would never end.
        let gates = Gates::new(places.map(|places| places.max(1)));
        let steps = plan.steps.iter().map(|_| StepState::default()).collect();
        let slots = plan.units.iter().map(|unit| Slot::new(unit.steps.len())).collect();
        let (zero, waits_for) = (Millis::default(), plan.waits_for.clone());
        Ok(Self {
            plan,
            limits,
            steps,
            slots,
            waits_for,
            ready: BTreeSet::new(),
            gates,
            closed_slots,
            pauses: BTreeSet::new(),
            wake: None,
            in_flight: 0,
            phase: Phase::Waiting,
            began: zero,
            now: zero,
            commands: Vec::new(),
        })
    }

    /// Handles an event and returns the next commands.
    pub fn on(&mut self, now: Millis, event: Event) -> Vec<Command> {
        self.now = self.now.max(now);
        match event {
            Event::Started if self.phase == Phase::Waiting => self.start(),
            Event::Started => {}
            Event::Judged(StepAt(step), judgement) => self.handle_judgement(step, judgement),
            Event::Applied(StepAt(step), applied) => self.handle_applied(step, applied),
            Event::Watched(StepAt(step)) => self.handle_watched(step),
            Event::Failed(StepAt(step), why) => self.handle_failure(step, why),
            Event::Wake => self.handle_wake(),
            Event::Interrupt => self.handle_interrupt(),
        }
        self.begin_ready_steps();
        self.finish_if_over();
        self.ask_to_be_woken();
        std::mem::take(&mut self.commands)
    }

    fn start(&mut self) {
        self.phase = Phase::Running;
        self.began = self.now;
        self.report(News::RunStarted { steps: self.plan.steps.len() });
        let free = |point: &u32| self.waits_for[*point as usize] == 0;
        let first: Vec<u32> = (0..).take(self.waits_for.len()).filter(free).collect();
        for point in first {
            self.release_point(point);
        }
    }

    /// Handles a step or a door that no longer waits for any point.
    fn release_point(&mut self, point: u32) {
        if self.plan.is_step(point) {
            self.steps[point as usize].stage = Stage::Ready;
            self.ready.insert(point);
        } else {
            self.release_dependents(point);
        }
    }

    fn release_dependents(&mut self, point: u32) {
        for at in 0..self.plan.dependents(point).len() {
            let next = self.plan.dependents(point)[at];
            self.waits_for[next as usize] -= 1;
            if self.waits_for[next as usize] == 0 {
                self.release_point(next);
            }
        }
    }

    fn begin_ready_steps(&mut self) {
        while self.phase == Phase::Running {
            self.gates.move_waiting_to_ready(&mut self.ready);
            let Some(step) = self.ready.pop_first() else { return };
            let mut needs = self.host_gates(step);
            needs.extend(self.slot_gate(step));
            if self.gates.pass(&needs, step) {
                self.take_slot(step);
                self.begin_step(step);
            }
        }
    }

    fn begin_step(&mut self, step: u32) {
        self.in_flight += 1;
        if let Some(unit) = self.plan.steps[step as usize].unit {
            self.slots[unit as usize].busy += 1;
        }
        let info = &self.plan.steps[step as usize];
        let news = News::StepStarted { step: info.id.clone(), kind: info.kind };
        let judged = info.is_judged;
        let state = &mut self.steps[step as usize];
        let first = state.began.is_none();
        state.began.get_or_insert(self.now);
        let work = state.work;
        if first {
            self.report(news);
        }
        match work {
            Work::Apply if judged => self.enter_stage(step, Stage::Judging, Command::Judge(StepAt(step))),
            Work::Apply => self.apply_step(step),
            Work::Watch { .. } => self.enter_stage(step, Stage::Watching, Command::Watch(StepAt(step))),
        }
    }

    fn apply_step(&mut self, step: u32) {
        if let Some(unit) = self.plan.steps[step as usize].unit {
            self.slots[unit as usize].touched = true;
        }
        self.enter_stage(step, Stage::Applying, Command::Apply(StepAt(step)));
    }

    fn enter_stage(&mut self, step: u32, stage: Stage, command: Command) {
        self.steps[step as usize].stage = stage;
        self.commands.push(command);
    }

    fn handle_judgement(&mut self, step: u32, judgement: Judgement) {
        if self.stage(step) != Some(Stage::Judging) {
            return;
        }
        match judgement {
            Judgement::Ready => self.apply_step(step),
            Judgement::AlreadyDone => self.handle_change_made(step, true),
            Judgement::Unsafe(why) => self.postpone_step(step, why),
            Judgement::Stale(fact) => self.handle_stale(step, fact),
        }
    }

    fn handle_applied(&mut self, step: u32, applied: Applied) {
        if self.stage(step) != Some(Stage::Applying) {
            return;
        }
        match applied {
            Applied::Done => self.handle_change_made(step, false),
            Applied::AlreadyDone => self.handle_change_made(step, true),
            Applied::Stale(fact) => self.handle_stale(step, fact),
        }
    }

    /// Handles a step whose change was made, in this run or before. Even if the change was made before, the step waits for its
    /// result, since an earlier run may have stopped before it saw the result.
    fn handle_change_made(&mut self, step: u32, already_done: bool) {
        let state = &mut self.steps[step as usize];
        state.work = Work::Watch { already_done };
        let millis = state.age(self.now);
        let info = &self.plan.steps[step as usize];
        let (watched, id) = (info.is_watched, info.id.clone());
        self.report(News::StepApplied { step: id, millis });
        if watched {
            self.enter_stage(step, Stage::Watching, Command::Watch(StepAt(step)));
        } else {
            self.finish_step(step, already_done);
        }
    }

    fn handle_watched(&mut self, step: u32) {
        if let (Some(Stage::Watching), Work::Watch { already_done }) = (self.stage(step), self.work(step)) {
            self.finish_step(step, already_done);
        }
    }

    fn finish_step(&mut self, step: u32, already_done: bool) {
        self.end_flight(step);
        let state = &mut self.steps[step as usize];
        state.stage = if already_done { Stage::AlreadyDone } else { Stage::Done };
        let millis = state.age(self.now);
        let info = &self.plan.steps[step as usize];
        let (unit, news) =
            (info.unit, News::StepFinished { step: info.id.clone(), kind: info.kind, already_done, millis });
        self.report(news);
        if let Some(unit) = unit {
            self.slots[unit as usize].left -= 1;
            if self.slots[unit as usize].left == 0 {
                self.return_slot(unit);
                self.open_slots_after(unit);
            }
        }
        self.release_dependents(step);
    }

    fn handle_failure(&mut self, step: u32, why: FailureSummary) {
        match self.stage(step) {
            Some(Stage::Judging | Stage::Applying | Stage::Watching) => {}
            _ => return,
        }
        let state = &mut self.steps[step as usize];
        state.tried += 1;
        let tried = state.tried;
        if why.retry == Retry::Later
            && tried < self.limits.tries_of(self.plan.steps[step as usize].kind)
            && self.phase == Phase::Running
        {
            let pause_ms = self.limits.pause_after(tried);
            let id = self.plan.steps[step as usize].id.clone();
            self.report(News::StepRetry { step: id, tried, pause_ms, why: why.clone() });
            self.steps[step as usize].why = Some(Box::new(why));
            self.pause_step(step, pause_ms);
        } else {
            if let Some(unit) = self.plan.steps[step as usize].unit {
                self.slots[unit as usize].touched = true;
            }
            self.end_flight(step);
            self.mark_failed(step, why);
        }
    }

    /// Handles a step that is unsafe now, and lets it try again later. If the step's unit has changed nothing yet, the unit
    /// returns its slot. Another unit may then use the slot, and its steps may even make this step safe.
    fn postpone_step(&mut self, step: u32, why: String) {
        let state = &mut self.steps[step as usize];
        state.judged += 1;
        let judged = state.judged;
        let unit = self.plan.steps[step as usize].unit;
        let budget = unit.map(|unit| self.plan.units[unit as usize].name.budget);
        if judged < self.limits.judgements_of(budget) && self.phase == Phase::Running {
            let pause_ms = self.limits.pause_after(judged);
            let id = self.plan.steps[step as usize].id.clone();
            self.report(News::StepPostponed { step: id, why, pause_ms });
            self.pause_step(step, pause_ms);
        } else {
            self.end_flight(step);
            self.mark_failed(
                step,
                FailureSummary { effect: Effect::None, retry: Retry::Later, what: why, causes: Vec::new() },
            );
        }
        if let Some(unit) = unit
            && self.slots[unit as usize].is_idle_and_untouched()
        {
            self.return_slot(unit);
        }
    }

    fn pause_step(&mut self, step: u32, pause_ms: u64) {
        self.end_flight(step);
        self.steps[step as usize].stage = Stage::Paused;
        self.pauses.insert((self.now + pause_ms, step));
    }

    fn mark_failed(&mut self, step: u32, why: FailureSummary) {
        self.record_failure(step, why);
        self.fail_members_without_quorum();
    }

    fn record_failure(&mut self, step: u32, why: FailureSummary) {
        let state = &mut self.steps[step as usize];
        state.stage = Stage::Failed;
        state.why = Some(Box::new(why.clone()));
        let millis = state.age(self.now);
        let info = &self.plan.steps[step as usize];
        let news = News::StepFailed { step: info.id.clone(), kind: info.kind, millis, why };
        self.report(news);
        self.block_dependents(step);
    }

    fn handle_stale(&mut self, step: u32, fact: Mismatch) {
        self.end_flight(step);
        let news = News::StepStale { step: self.plan.steps[step as usize].id.clone(), fact: fact.clone() };
        let state = &mut self.steps[step as usize];
        state.stage = Stage::Stale;
        state.fact = Some(Box::new(fact));
        self.report(news);
        self.block_dependents(step);
        if self.phase == Phase::Running {
            self.stop_new_steps(Phase::Stale);
        }
    }

    fn handle_wake(&mut self) {
        self.wake = None;
        while let Some(&(at, step)) = self.pauses.first()
            && at <= self.now
        {
            self.pauses.pop_first();
            self.steps[step as usize].stage = Stage::Ready;
            self.ready.insert(step);
        }
    }

    fn ask_to_be_woken(&mut self) {
        let next = self.pauses.first().map(|(at, _)| *at);
        if next.is_some() && next != self.wake && self.phase == Phase::Running {
            self.wake = next;
            self.commands.extend(next.map(Command::Wake));
        }
    }

    /// Removes a step from those in flight, and frees the step's places.
    fn end_flight(&mut self, step: u32) {
        self.in_flight -= 1;
        if let Some(unit) = self.plan.steps[step as usize].unit {
            self.slots[unit as usize].busy -= 1;
        }
        for gate in self.host_gates(step) {
            self.gates.free_place(gate);
        }
    }

    fn take_slot(&mut self, step: u32) {
        let Some(unit) = self.plan.steps[step as usize].unit else { return };
        if std::mem::replace(&mut self.slots[unit as usize].held, true) {
            return;
        }
        let info = &self.plan.units[unit as usize];
        let gate = self.budget_gate(info.budget);
        // Other steps of this unit no longer have to wait for a slot.
        self.ready.extend(info.steps.iter().copied().filter(|&sibling| self.gates.stop_waiting(gate, sibling)));
        let unit = info.name.clone();
        self.report(News::SlotTaken { unit });
    }

    fn return_slot(&mut self, unit: u32) {
        if !std::mem::take(&mut self.slots[unit as usize].held) {
            return;
        }
        let info = &self.plan.units[unit as usize];
        let (name, gate) = (info.name.clone(), self.budget_gate(info.budget));
        self.gates.free_place(gate);
        self.report(News::SlotReturned { unit: name });
    }

    /// Opens the closed slots if the node of this finished unit has passed its check.
    fn open_slots_after(&mut self, unit: u32) {
        let info = &self.plan.units[unit as usize];
        if info.has_check {
            let gate = self.budget_gate(info.budget);
            (0..std::mem::take(&mut self.closed_slots)).for_each(|_| self.gates.free_place(gate));
        }
    }

    /// Returns the gates at which a step occupies a place while the step is in flight.
    fn host_gates(&self, step: u32) -> Vec<GateIndex> {
        let info = &self.plan.steps[step as usize];
        if info.kind.is_upload() {
            let hosts = self.plan.hosts + 1;
            vec![info.host, hosts + info.host, 2 * hosts]
        } else {
            vec![info.host]
        }
    }

    /// Returns the gate of the budget from which a step's unit still needs a slot. `None` if the unit has a slot or the step
    /// has no unit.
    fn slot_gate(&self, step: u32) -> Option<GateIndex> {
        let unit = self.plan.steps[step as usize].unit?;
        let needed = !self.slots[unit as usize].held;
        needed.then(|| self.budget_gate(self.plan.units[unit as usize].budget))
    }

    const fn budget_gate(&self, budget: u32) -> GateIndex {
        2 * (self.plan.hosts + 1) + 1 + budget
    }

    fn stage(&self, step: u32) -> Option<Stage> {
        self.steps.get(step as usize).map(|state| state.stage)
    }

    fn work(&self, step: u32) -> Work {
        self.steps[step as usize].work
    }

    fn report(&mut self, news: News) {
        self.commands.push(Command::Tell(Progress { at: self.now, news }));
    }
}
