//! A simulated run: controllers and the world, connected by one queue of future events. Time is simulated too, in milliseconds.
//!
//! A controller consists of the state machines that the program `fmp` uses: the run with its rounds, the lease and the
//! executor. This module drives them in simulated time. What each fault does is defined in the module `fault`. All random
//! numbers come from streams of the run's seed.

mod case;
mod commands;
mod controller;
mod file;
mod latency;
mod queue;
mod remote;
mod round;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub use case::Case;
pub(crate) use controller::Rounds;
use controller::{Controller, Process};
pub use controller::{RoundEnd, Who};
pub(crate) use file::ClusterFile;
use fmp_core::{
    NodeName,
    observed::{Observation, Observed},
};
use fmp_exec::{Event, Millis, Progress, StepAt};
use fmp_plan::plan::Waiting;
use queue::Queue;
use remote::SentCommand;
use round::Planned;
pub(crate) use round::STEPS_LEFT;

use crate::{
    World,
    fault::{Rates, Swarm},
    invariant::Invariants,
    random::Stream,
    world::Standing,
};

/// A future event in the queue.
#[derive(Debug)]
enum FutureEvent {
    /// A process observes the cluster. `None` stands for a new process; otherwise the process has already carried out a plan.
    StartRound(Option<Box<Process>>),
    /// The observation of a process is complete. The process now plans, takes the lease and starts the plan.
    RoundObserved(Box<Process>, Box<Observation>, Standing),
    /// A person confirms the plan of a process.
    ConfirmPlan(Box<Process>, Planned),
    /// A controller receives an event.
    DeliverEvent(Who, Event),
    /// The time has come at which a controller wanted to be woken.
    WakeController(Who),
    /// The command with this number takes effect on its host.
    ExecuteCommand(u64),
    /// An observation for a controller looks at the mains, to judge these steps.
    ObserveForSteps(Who, Vec<StepAt>),
    /// A controller receives the observation with which it judges these steps.
    JudgeSteps(Who, Vec<StepAt>, Box<Observed>),
    /// A watch looks again. `end_ms` is the time at which the watch gives up, and `pause` is the pause before the next look.
    PollWatch { who: Who, at: StepAt, end_ms: u64, pause: u64 },
    /// A controller renews its lease.
    RenewLease(Who),
    /// A person interrupts a controller for the second time.
    SecondInterrupt(Who),
    /// The fault with this number begins.
    BeginFault(usize),
    /// The fault with this number ends.
    EndFault(usize),
}

/// The moment at which a controller dies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Death {
    /// The number of the command at which its controller dies. Commands of all controllers count, in the order in which they
    /// take effect on hosts.
    pub at: u64,
    /// What happens to this command.
    pub last: LastCommand,
}

/// What happens to the command during which its controller dies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LastCommand {
    /// The command is carried out, and its answer is lost.
    TakesEffect,
    /// The command ends with its controller and changes nothing.
    IsLost,
}

/// Counters of a simulation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Counts {
    /// Events that happened.
    pub ticks: u64,
    /// Steps that changed something.
    pub steps: u64,
    /// Plans that were made.
    pub plans: u64,
    /// Faults that began, and commands that were lost or interrupted.
    pub faults: u64,
}

/// A simulation: the world with the controllers that change it.
#[derive(Debug)]
pub struct Simulation {
    /// The specification of the process whose event is being handled.
    pub(crate) case: Arc<Case>,
    /// The cluster that new processes want.
    wanted: Arc<Case>,
    /// The text of `cluster.toml` from which the case was read, if faults can change it.
    file: Option<ClusterFile>,
    /// The simulated machines, etcd and the API.
    pub world: World,
    queue: Queue<FutureEvent>,
    pub(crate) now: u64,
    controllers: BTreeMap<Who, Controller>,
    /// How many controllers have started so far.
    started_controllers: u32,
    started_processes: u32,
    /// How many plans each newly started process carries out.
    pub(crate) rounds: Rounds,
    /// Commands that are on their way to a host or running there, by number.
    sent_commands: BTreeMap<u64, SentCommand>,
    sent: u64,
    latency: Stream,
    fault_stream: Stream,
    pub(crate) rates: Rates,
    pub(crate) swarm: Arc<Swarm>,
    /// The factor by which each slow host is slower.
    pub(crate) slowdown_factors: BTreeMap<NodeName, u64>,
    /// Machines that are currently replaced by another owner's machine, by the number of the fault.
    pub(crate) replaced_machines: BTreeMap<usize, Box<crate::world::ReplacedMachine>>,
    round_ends: Vec<RoundEnd>,
    /// Counters of what has happened so far.
    pub counts: Counts,
    pub(crate) invariants: Invariants,
    /// The time at which a fault last began or ended, in milliseconds since the world began.
    pub(crate) last_fault_ms: Option<u64>,
    done_steps: round::DoneSteps,
    /// How many commands have reached their host so far.
    landed: u64,
    /// The moment at which a controller dies. `None`: no controller dies, except by a fault.
    death: Option<Death>,
    /// Whether steps are judged for safety before they begin. A test switches this off and checks that an invariant finds the
    /// damage.
    pub(crate) judges_steps: bool,
    /// Whether a verdict can refuse a plan. Without it, upgrades also begin in clusters that have problems.
    pub(crate) asks_for_verdict: bool,
    /// Whether a controller checks the age of its lease before each step. A test switches this off and checks that an invariant
    /// finds the damage.
    pub(crate) checks_lease_age: bool,
    /// The progress that controllers reported. `None` if no test collects it.
    pub(crate) news: Option<Vec<Progress>>,
    /// A line for each thing that happened. `None` if no trace is kept.
    pub(crate) trace: Option<Vec<String>>,
    /// Changes that wait for a condition that no run can fulfil. If only these are left, the simulated run counts as complete.
    pub(crate) permanent_waits: BTreeSet<Waiting>,
}

impl Simulation {
    /// Returns a simulation of `world` with the faults of `swarm`. No controller has started yet.
    pub fn new(case: Arc<Case>, mut world: World, swarm: Arc<Swarm>, seed: u64) -> Self {
        world.events();
        world.settle();
        let now = world.clock_ms();
        let mut queue = Queue::default();
        for (at, blow) in swarm.blows.iter().enumerate() {
            queue.schedule(now + blow.at_ms, FutureEvent::BeginFault(at));
        }
        Self {
            invariants: Invariants::new(&case.spec),
            wanted: case.clone(),
            case,
            file: None,
            world,
            queue,
            now,
            controllers: BTreeMap::new(),
            started_controllers: 0,
            started_processes: 0,
            rounds: Rounds::All,
            sent_commands: BTreeMap::new(),
            sent: 0,
            latency: Stream::new(seed, "latency"),
            fault_stream: Stream::new(seed, "luck"),
            rates: swarm.rates,
            swarm,
            slowdown_factors: BTreeMap::new(),
            replaced_machines: BTreeMap::new(),
            round_ends: Vec::new(),
            counts: Counts::default(),
            last_fault_ms: None,
            done_steps: round::DoneSteps::default(),
            landed: 0,
            death: None,
            judges_steps: true,
            asks_for_verdict: false,
            checks_lease_age: true,
            news: None,
            trace: None,
            permanent_waits: BTreeSet::new(),
        }
    }

    /// Replaces the specification that all later plans use.
    pub fn want(&mut self, case: Arc<Case>) {
        self.invariants.use_spec(&case.spec);
        self.wanted = case.clone();
        self.case = case;
        self.done_steps = round::DoneSteps::default();
    }

    /// Switches the world and the invariants to the specification in `case`. Each process may have read a different version of
    /// `cluster.toml`.
    fn act_for(&mut self, case: &Arc<Case>) {
        if !Arc::ptr_eq(case, &self.case) {
            self.world.follow_cluster_file(&case.spec);
            self.invariants.use_spec(&case.spec);
            self.case = case.clone();
            self.done_steps = round::DoneSteps::default();
        }
    }

    /// The `cluster.toml` of the process that an event belongs to.
    fn case_of(&self, coming: &FutureEvent) -> Arc<Case> {
        let controller = |who| self.controllers.get(who).map(|controller: &Controller| &controller.process.case);
        let own = match coming {
            FutureEvent::StartRound(Some(process))
            | FutureEvent::RoundObserved(process, ..)
            | FutureEvent::ConfirmPlan(process, _) => Some(&process.case),
            FutureEvent::DeliverEvent(who, _)
            | FutureEvent::WakeController(who)
            | FutureEvent::ObserveForSteps(who, _)
            | FutureEvent::JudgeSteps(who, ..)
            | FutureEvent::PollWatch { who, .. }
            | FutureEvent::RenewLease(who)
            | FutureEvent::SecondInterrupt(who) => controller(who),
            FutureEvent::ExecuteCommand(command) => self.sent_commands.get(command).map(|command| &command.case),
            FutureEvent::StartRound(None) | FutureEvent::BeginFault(_) | FutureEvent::EndFault(_) => None,
        };
        own.unwrap_or(&self.wanted).clone()
    }

    /// Makes a controller die at the moment that `death` describes.
    pub const fn dies(&mut self, death: Death) {
        self.death = Some(death);
    }

    /// Whether no run could do anything more after a round that ended with `end`.
    pub(crate) fn is_final_end(&self, end: &RoundEnd) -> bool {
        match end {
            RoundEnd::InSync => true,
            RoundEnd::Blocked(waiting) => waiting.iter().all(|item| self.permanent_waits.contains(item)),
            RoundEnd::Refused(_) | RoundEnd::Carried { .. } | RoundEnd::Died => false,
        }
    }

    /// How many commands have reached their host so far, whether or not they changed something.
    pub const fn landed(&self) -> u64 {
        self.landed
    }

    /// Keeps a line for each thing that happens from now on.
    pub fn keep_trace(&mut self) {
        self.trace = Some(Vec::new());
    }

    pub(crate) fn note(&mut self, line: impl FnOnce() -> String) {
        if let Some(trace) = &mut self.trace {
            trace.push(format!("{:>9} {}", self.now, line()));
        }
    }

    /// Makes a person start a controller in `after_ms` milliseconds.
    pub fn begin_in(&mut self, after_ms: u64) {
        self.queue.schedule(self.now + after_ms, FutureEvent::StartRound(None));
    }

    /// Returns the results of all rounds that have ended since the last call.
    pub fn ended(&mut self) -> Vec<RoundEnd> {
        std::mem::take(&mut self.round_ends)
    }

    /// Milliseconds since the world began.
    pub const fn now_ms(&self) -> u64 {
        self.now
    }

    /// The violations of invariants that were found so far.
    pub fn violations(&self) -> &[crate::invariant::Violation] {
        &self.invariants.violations
    }

    /// Lets the next event happen. Returns `false` if there was none.
    pub fn tick(&mut self) -> bool {
        let next = self.queue.next_ms();
        if let Some(due) = self.world.due_ms().filter(|due| next.is_none_or(|next| *due < next)) {
            self.advance_to(due);
        } else if let Some((ms, coming)) = self.queue.pop() {
            self.advance_to(ms);
            self.handle_event(coming);
        } else {
            return false;
        }
        self.invariants.judge_events(self.world.events());
        true
    }

    fn advance_to(&mut self, ms: u64) {
        self.now = self.now.max(ms);
        self.counts.ticks += 1;
        self.world.advance(self.now);
    }

    fn handle_event(&mut self, coming: FutureEvent) {
        self.act_for(&self.case_of(&coming));
        match coming {
            FutureEvent::StartRound(process) => self.begin_round(process),
            FutureEvent::RoundObserved(process, observed, seen) => self.plan_round(*process, observed, seen),
            FutureEvent::ConfirmPlan(process, planned) => self.accept_plan(*process, planned),
            FutureEvent::DeliverEvent(who, event) => self.deliver_event(who, event),
            FutureEvent::WakeController(who) => self.wake_controller(who),
            FutureEvent::ExecuteCommand(command) => self.execute_command(command),
            FutureEvent::ObserveForSteps(who, asked) => self.observe_for_steps(who, asked),
            FutureEvent::JudgeSteps(who, asked, observed) => self.judge_steps(who, asked, observed),
            FutureEvent::PollWatch { who, at, end_ms, pause } => self.poll_watch(who, at, end_ms, pause),
            FutureEvent::RenewLease(who) => self.renew_lease(who),
            FutureEvent::SecondInterrupt(who) => self.deliver_event(who, Event::Interrupt),
            FutureEvent::BeginFault(at) => self.begin_fault(at),
            FutureEvent::EndFault(at) => self.end_fault(at),
        }
    }

    /// Whether a fault pauses the controller now. If so, the event from `then` is scheduled for the end of the pause.
    fn defer_if_paused(&mut self, who: Who, then: impl FnOnce() -> FutureEvent) -> bool {
        match self.controllers.get(&who) {
            Some(controller) if controller.paused_until > self.now => {
                let until = controller.paused_until;
                self.queue.schedule(until, then());
                true
            }
            Some(_) | None => false,
        }
    }

    fn deliver_event(&mut self, who: Who, event: Event) {
        let again = event.clone();
        if self.defer_if_paused(who, || FutureEvent::DeliverEvent(who, again)) {
            return;
        }
        let Some(controller) = self.controllers.get_mut(&who) else { return };
        controller.steps.hear(&event);
        if let Event::Watched(step) = event {
            controller.canary.passed(step);
        }
        let commands = controller.executor.on(Millis(self.now), event);
        for command in commands {
            self.begin_command(who, command);
        }
        self.schedule_observation(who);
    }

    fn wake_controller(&mut self, who: Who) {
        if self.defer_if_paused(who, || FutureEvent::WakeController(who)) {
            return;
        }
        let Some(controller) = self.controllers.get_mut(&who) else { return };
        if controller.wake.is_some_and(|wake| wake <= self.now) {
            controller.wake = None;
            self.deliver_event(who, Event::Wake);
        }
    }

    fn begin_fault(&mut self, at: usize) {
        let swarm = self.swarm.clone();
        let blow = &swarm.blows[at];
        self.note(|| format!("fault begins: {}", blow.fault));
        self.counts.faults += 1;
        self.last_fault_ms = Some(self.now);
        self.queue.schedule(self.now + blow.lasts_ms, FutureEvent::EndFault(at));
        crate::fault::begin(self, at, &blow.fault);
    }

    fn end_fault(&mut self, at: usize) {
        let swarm = self.swarm.clone();
        let blow = &swarm.blows[at];
        self.note(|| format!("fault ends: {}", blow.fault));
        self.last_fault_ms = Some(self.now);
        crate::fault::end(self, at, &blow.fault);
    }

    /// Ends all current faults now and cancels all later ones.
    pub fn heal_all(&mut self) {
        self.rates = Rates::default();
        let (mut lasting, mut kept) = (Vec::new(), Vec::new());
        while let Some((ms, coming)) = self.queue.pop() {
            match coming {
                FutureEvent::EndFault(at) => lasting.push(at),
                FutureEvent::BeginFault(_) => {}
                other => kept.push((ms, other)),
            }
        }
        for (ms, coming) in kept {
            self.queue.schedule(ms, coming);
        }
        for at in lasting {
            self.end_fault(at);
        }
        self.slowdown_factors.clear();
        for controller in self.controllers.values_mut() {
            controller.paused_until = controller.paused_until.min(self.now);
        }
    }

    /// The time at which the next fault begins or ends, in milliseconds since the world began.
    pub fn next_fault_ms(&self) -> Option<u64> {
        self.queue.time_of_first(|coming| matches!(coming, FutureEvent::BeginFault(_) | FutureEvent::EndFault(_)))
    }

    /// Whether a process is going to start, or is observing before it plans.
    pub fn is_awaited(&self) -> bool {
        self.queue.any(|coming| matches!(coming, FutureEvent::StartRound(_) | FutureEvent::RoundObserved(..)))
    }

    /// Whether a process waits for the confirmation of its plan.
    #[cfg(test)]
    pub(crate) fn is_confirmation_awaited(&self) -> bool {
        self.queue.any(|coming| matches!(coming, FutureEvent::ConfirmPlan(..)))
    }

    /// Lets all events happen until the queue is empty. Results that [`Simulation::ended`] has not returned yet are kept.
    pub fn run_out(&mut self) {
        while self.tick() {}
        self.queue = Queue::default();
    }

    /// The cluster's services that work now.
    pub(crate) fn standing(&self) -> Standing {
        self.world.standing(&self.case.spec)
    }

    /// Adds a violation that code outside this module has found.
    pub(crate) fn record_violation(&mut self, violation: crate::invariant::Violation) {
        self.invariants.add(violation);
    }

    /// Whether a controller is carrying out a plan.
    pub fn is_busy(&self) -> bool {
        !self.controllers.is_empty()
    }
}
