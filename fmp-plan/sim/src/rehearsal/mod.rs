//! A rehearsal plays the current plan in a simulated copy of the real cluster, once without faults and then many times with
//! faults.
//!
//! The report says what would happen to the cluster, for how long users could not use it, and about how long the changes take.
//! This module measures; the module `scenario` plays the runs.

mod outage;
#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use fmp_exec::{PlanError, Progress, critical, progress::News};
use fmp_plan::{Plan, StepId, plan::Waiting, render::Timeline};
use serde::{Deserialize, Serialize};

use self::outage::Outages;
use crate::{
    Case, Simulation, World,
    fault::Swarm,
    invariant::Violation,
    run::{Counts, RoundEnd, Rounds},
    scenario::{self, SimulationResult},
};

/// The result of a rehearsal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Report {
    /// The run without faults.
    pub calm: Calm,
    /// The number of runs with faults.
    pub runs: u64,
    /// The number of faults that began in these runs.
    pub faults: u64,
    /// The number of steps that changed something in these runs.
    pub steps: u64,
    /// The number of runs that ended with a complete cluster. Changes that are also left after the run without faults are
    /// ignored.
    pub converged: u64,
    /// The number of runs in which faults destroyed so much of etcd's data that only a backup helps, and the plan said so.
    pub lost: u64,
    /// The violations of invariants. Each kind appears once, with the first run that showed it.
    pub violations: Vec<Found>,
    /// The number of rounds of plan and apply after the last fault, in the worst run.
    pub worst_rounds: usize,
    /// The longest time in the worst run during which etcd had too few healthy voters, in milliseconds. The target is the highest
    /// number of voters so far, but at most the wanted number. Voters that a fault has stopped count as missing too.
    pub longest_below_full_ms: u64,
    /// The longest time in the worst run without an apiserver that answers, in milliseconds.
    pub longest_without_api_ms: u64,
}

/// The results of the run without faults.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Calm {
    /// About how long the run takes, in milliseconds.
    pub millis: u64,
    /// How long the critical path takes, in milliseconds.
    pub critical_millis: u64,
    /// The steps of the critical path. Each of them waits for the one before.
    pub critical_path: Vec<String>,
    /// The longest time during which etcd had too few healthy voters, in milliseconds. The target is the highest number of voters
    /// so far, but at most the wanted number.
    pub below_full_ms: u64,
    /// The longest time without an apiserver that answers, in milliseconds.
    pub without_api_ms: u64,
    /// The number of pods on the cluster, without those that run on every node because of a `DaemonSet`. `None`: the pods were
    /// not observed.
    #[serde(default)]
    pub pods: Option<usize>,
    /// The number of `PodDisruptionBudget`s that protect these pods. `None`: the pods were not observed.
    #[serde(default)]
    pub budgets: Option<usize>,
    /// Changes that are left at the end, because they wait for a condition that no run can fulfil.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left: Vec<Waiting>,
}

/// A violation of an invariant, with the run that showed it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Found {
    /// The seed of the run.
    pub seed: u64,
    /// The description of the violation. It begins with the violation's kind.
    pub what: String,
    /// The smallest set of faults that still leads to the violation, followed by what happened until then. One line each.
    pub events: Vec<String>,
}

impl Found {
    /// The kind of the violation: the text before the first colon.
    fn kind(&self) -> &str {
        self.what.split(':').next().unwrap_or(&self.what)
    }
}

/// The reason why a plan can't be rehearsed.
#[derive(Debug, thiserror::Error)]
pub enum RehearsalError {
    /// The bundle lacks a program or image that the cluster needs.
    #[error("nothing can be lowered")]
    Lower(#[from] fmp_core::role::LowerError),
    /// The plan is not valid, for example because two steps wait for each other.
    #[error("the plan can't be carried out")]
    Plan(#[from] PlanError),
}

/// Faults begin during the time that the run without faults takes, and during this many milliseconds after it.
const AFTERMATH_MS: u64 = 20_000;

/// Rehearses the current plan for `world` with the faults of each seed. `calm` is the result of [`calm`] for the same world.
pub fn rehearse(case: &Arc<Case>, world: &World, calm: &Calm, seeds: Range<u64>) -> Report {
    let mut report = Report {
        runs: 0,
        faults: 0,
        steps: 0,
        converged: 0,
        lost: 0,
        violations: Vec::new(),
        worst_rounds: 0,
        longest_below_full_ms: 0,
        longest_without_api_ms: 0,
        calm: calm.clone(),
    };
    let window_ms = report.calm.millis + AFTERMATH_MS;
    for seed in seeds {
        let swarm = Arc::new(
            Swarm::draw_for_all(seed, &case.spec, window_ms).with_faults_of_machines(seed, &case.spec, window_ms),
        );
        let run = Run { case, world, calm, seed, window_ms };
        let (played, outages) = run.play(swarm.clone());
        report.add(&played, &outages);
        if let Some(first) = played.violations.first()
            && report.violations.iter().all(|found| found.kind() != first.kind())
        {
            report.violations.push(run.smallest_example(&swarm, first));
        }
    }
    report
}

impl Report {
    /// Combines this report with a report about other seeds of the same plan.
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.runs += other.runs;
        self.faults += other.faults;
        self.steps += other.steps;
        self.converged += other.converged;
        self.lost += other.lost;
        for found in other.violations {
            if self.violations.iter().all(|known| known.kind() != found.kind()) {
                self.violations.push(found);
            }
        }
        self.worst_rounds = self.worst_rounds.max(other.worst_rounds);
        self.longest_below_full_ms = self.longest_below_full_ms.max(other.longest_below_full_ms);
        self.longest_without_api_ms = self.longest_without_api_ms.max(other.longest_without_api_ms);
        self
    }

    fn add(&mut self, played: &SimulationResult, outages: &Outages) {
        let Counts { steps, faults, .. } = played.counts;
        self.runs += 1;
        self.faults += faults;
        self.steps += steps;
        self.converged += u64::from(played.converged);
        self.lost += u64::from(!played.converged && played.violations.is_empty());
        self.worst_rounds = self.worst_rounds.max(played.rounds);
        self.longest_below_full_ms = self.longest_below_full_ms.max(outages.below_full.longest_ms);
        self.longest_without_api_ms = self.longest_without_api_ms.max(outages.without_api.longest_ms);
    }
}

/// One run with faults.
#[derive(Clone, Copy)]
struct Run<'a> {
    case: &'a Arc<Case>,
    world: &'a World,
    calm: &'a Calm,
    seed: u64,
    window_ms: u64,
}

impl Run<'_> {
    fn play(self, swarm: Arc<Swarm>) -> (SimulationResult, Outages) {
        let mut outages = Outages::new(self.case, self.world);
        let mut on_event = |sim: &Simulation| outages.record(sim.now_ms(), sim.standing());
        let played = scenario::play_through(self.simulation(swarm), 3 * self.window_ms, &mut on_event);
        (played, outages)
    }

    fn simulation(self, swarm: Arc<Swarm>) -> Simulation {
        let mut sim = Simulation::new(self.case.clone(), self.world.clone(), swarm, self.seed);
        sim.permanent_waits = self.calm.left.iter().cloned().collect();
        sim
    }

    /// Removes faults one by one as long as the run still shows the same kind of violation, and describes the smallest run.
    fn smallest_example(self, swarm: &Swarm, violation: &Violation) -> Found {
        let is_same = |other: &Violation| other.kind() == violation.kind();
        let least = scenario::smallest_failing_swarm(swarm, |swarm| {
            self.play(Arc::new(swarm.clone())).0.violations.iter().any(is_same)
        });
        let rates = format!("{:?}", least.rates);
        let blows =
            least.blows.iter().map(|blow| format!("{} ms, for {} ms: {}", blow.at_ms, blow.lasts_ms, blow.fault));
        let mut events: Vec<String> = std::iter::once(rates).chain(blows).collect();
        let mut shown = None;
        let mut on_event = |sim: &Simulation| {
            if shown.is_none() && sim.violations().iter().any(is_same) {
                shown = sim.trace.as_ref().map(Vec::len);
            }
        };
        let mut sim = self.simulation(Arc::new(least));
        sim.keep_trace();
        let played = scenario::play_through(sim, 3 * self.window_ms, &mut on_event);
        events.extend(played.trace.into_iter().take(shown.unwrap_or(usize::MAX)));
        Found { seed: self.seed, what: violation.to_string(), events }
    }
}

/// Plays the current plan without faults, and measures its duration, its critical path and its interruptions.
///
/// # Errors
/// Fails if no plan can be made or carried out.
pub fn calm(case: &Arc<Case>, world: &World) -> Result<Calm, RehearsalError> {
    let (calm, _, mut sim) = play_first_plan(case, world)?;
    Ok(Calm { left: changes_that_wait(&mut sim), ..calm })
}

/// Plays the current plan like [`calm`], but does not find out which changes are left after further plans.
///
/// # Errors
/// Fails if no plan can be made or carried out.
pub fn calm_first_plan(case: &Arc<Case>, world: &World) -> Result<Calm, RehearsalError> {
    play_first_plan(case, world).map(|(calm, ..)| calm)
}

/// Like [`calm_first_plan`], and also returns when each step has run.
///
/// # Errors
/// Fails like [`calm_first_plan`].
pub fn calm_with_timeline(case: &Arc<Case>, world: &World) -> Result<(Calm, Timeline), RehearsalError> {
    play_first_plan(case, world).map(|(calm, timeline, _)| (calm, timeline))
}

fn play_first_plan(case: &Arc<Case>, world: &World) -> Result<(Calm, Timeline, Simulation), RehearsalError> {
    let plan = plan(case, world)?;
    let mut outages = Outages::new(case, world);
    let mut sim = Simulation::new(case.clone(), world.clone(), Arc::new(Swarm::default()), 0);
    // Only the duration of the first plan is measured.
    sim.rounds = Rounds::One;
    sim.news = Some(Vec::new());
    let began = sim.now_ms();
    round(&mut sim, 0, &mut |sim| outages.record(sim.now_ms(), sim.standing()));
    let millis = sim.now_ms() - began;
    let news = sim.news.take().unwrap_or_default();
    let durations: BTreeMap<StepId, u64> = critical::durations(&news);
    let first = news.first().map_or(0, |progress| progress.at.0);
    let span = |Progress { at, news }: &Progress| match news {
        News::StepFinished { step, millis, .. } => {
            Some((step.clone(), (at.0 - first).saturating_sub(*millis)..at.0 - first))
        }
        _ => None,
    };
    let timeline = news.iter().filter_map(span).collect();
    let (pods, budgets) = world.number_of_pods_and_budgets();
    let path = critical::critical_path(&plan, &durations)?;
    let calm = Calm {
        pods: Some(pods),
        budgets: Some(budgets),
        millis,
        critical_millis: path.millis,
        critical_path: path.steps.iter().map(ToString::to_string).collect(),
        below_full_ms: outages.below_full.longest_ms,
        without_api_ms: outages.without_api.longest_ms,
        left: Vec::new(),
    };
    Ok((calm, timeline, sim))
}

/// Starts a controller after `after_ms` milliseconds, and plays until its round ends.
fn round(sim: &mut Simulation, after_ms: u64, on_event: scenario::EventObserver<'_>) -> Option<RoundEnd> {
    sim.begin_in(after_ms);
    while sim.tick() {
        on_event(sim);
        if let Some(end) = sim.ended().pop() {
            return Some(end);
        }
    }
    None
}

/// The largest number of rounds after the first one. A main that moves to another address needs two rounds, and mains leave the
/// cluster one by one.
const MAX_ROUNDS: usize = 8;

/// Returns the changes that are left after all possible changes were made. They wait for a condition that no run can fulfil.
fn changes_that_wait(sim: &mut Simulation) -> Vec<Waiting> {
    for _ in 0..MAX_ROUNDS {
        match round(sim, 1_000, &mut |_| {}) {
            Some(RoundEnd::Blocked(waiting)) => return waiting,
            Some(RoundEnd::Carried { .. } | RoundEnd::Refused(_) | RoundEnd::Died) => {}
            Some(RoundEnd::InSync) | None => return Vec::new(),
        }
    }
    Vec::new()
}

/// The plan that is rehearsed: the first plan for `world`.
///
/// # Errors
/// Fails if the bundle lacks a program or image that the cluster needs.
pub fn plan(case: &Case, world: &World) -> Result<Plan, RehearsalError> {
    Ok(case.plan_in_detail(&world.observe_in_detail(&case.questions))?)
}
