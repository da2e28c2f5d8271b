//! Tests that every order of steps which a plan allows is safe (property P3), and that each step has exactly the effect which
//! the plan predicts (property P12). The executor would never choose most of these orders.
//!
//! Steps begin one by one in a random order. Budgets and units of disruption are respected, and there are no faults. Some steps
//! begin while others still wait for their result. After each step the invariants are judged. When no step waits any more, a
//! new plan may contain only the remaining steps of the first plan.

use std::collections::{BTreeMap, BTreeSet};

use fmp_exec::{Applied, Context, Judgement, Watched, judge};
use fmp_plan::{
    Action, Plan, Standing, Step, StepId,
    step::{Budget, Disruption},
};

use super::{Catalog, Drawn, Kind, Shape, play};
use crate::{
    Case, World,
    invariant::{AppliedStep, Invariants},
    random::Stream,
    testing::LOCK,
};

/// Milliseconds that pass in a pause. Every started unit answers by then.
const PAUSE_MS: u64 = 120_000;

/// The largest number of rounds until no changes are left. A main that moves to another address needs two rounds, and mains
/// leave one by one.
const MAX_ROUNDS: usize = 5;

/// Carries out a plan in a random order.
pub(super) struct RandomOrderRun<'a> {
    pub(super) case: &'a Case,
    pub(super) world: World,
    pub(super) invariants: Invariants,
    pub(super) random: Stream,
    pub(super) clock_ms: u64,
}

impl RandomOrderRun<'_> {
    /// Plans and carries out plans until no changes are left. Returns the errors on the way.
    fn run_until_in_sync(mut self) -> Vec<String> {
        for _ in 0..MAX_ROUNDS {
            let plan = self.plan();
            if plan.standing() == Standing::InSync {
                return Vec::new();
            }
            let errors = self.carry_out_in_random_order(&plan);
            if !errors.is_empty() {
                return errors;
            }
        }
        vec![format!("no end after {MAX_ROUNDS} rounds: {:?}", self.plan().waiting)]
    }

    pub(super) fn plan(&self) -> Plan {
        self.case.plan(&self.world.observe(&self.case.questions)).unwrap()
    }

    fn carry_out_in_random_order(&mut self, plan: &Plan) -> Vec<String> {
        let all: BTreeSet<&StepId> = plan.steps.iter().map(|step| &step.id).collect();
        let mut progress = PlanProgress::default();
        while progress.done.len() < plan.steps.len() {
            let Some(step) = self.random_ready_step(plan, &progress) else {
                let before = progress.done.len();
                let errors = self.wait_and_check(plan, &mut progress);
                if !errors.is_empty() {
                    return errors;
                }
                if progress.done.len() == before {
                    return vec![format!("nothing can be done: {progress:?}")];
                }
                continue;
            };
            let mut errors = self.apply_step(plan, step);
            progress.landed.insert(&step.id);
            if self.random.chance(500) {
                // The next step begins while this step still waits for its result.
                if !errors.is_empty() {
                    return errors;
                }
                continue;
            }
            errors.extend(self.wait_and_check(plan, &mut progress));
            let then = self.plan();
            let open = open_units(plan, &progress);
            let is_over = |then: &&Step| {
                let own = plan.steps.iter().find(|own| own.id == then.id && own.action == then.action);
                own.is_some_and(|own| {
                    progress.done.contains(&own.id) && own.unit.as_ref().is_none_or(|unit| !open.contains(unit))
                })
            };
            // A finished drain leaves no trace except that the pods are gone, and a snapshot or a wait none that a plan depends on. So a
            // new plan may contain these steps again.
            let leaves_a_trace = |step: &&Step| {
                !matches!(step.action, Action::DrainNode { .. } | Action::SaveEtcd { .. } | Action::AwaitRollout { .. })
            };
            let again = then.steps.iter().filter(is_over).filter(leaves_a_trace);
            errors.extend(again.map(|again| format!("{} is planned again: {}", again.id, again.reason)));
            let waited = |step: &Step| plan.waiting.iter().any(|waiting| waiting.concerns(&step.id));
            // If the run ended here, the node would stay cordoned. So a new plan contains the uncordon.
            let gives_back = |step: &Step| {
                let node = step.action.api_node().filter(|_| matches!(step.action, Action::UncordonNode { .. }));
                node.is_some_and(|node| open.iter().any(|unit| unit.node == *node))
            };
            // A started etcd member may still wait for other members. A new plan then starts its unit again, and also waits for
            // the member.
            let waits_for_others = |step: &Step| {
                let begun = |own: &&Step| own.action.starts() == step.action.starts() && own.subject == step.subject;
                let mut begun = plan.steps.iter().filter(begun);
                step.action.starts().is_some()
                    && begun.any(|own| progress.landed.contains(&own.id) && !progress.done.contains(&own.id))
            };
            let is_new =
                |then: &&Step| !all.contains(&then.id) && !waited(then) && !gives_back(then) && !waits_for_others(then);
            let new = then.steps.iter().filter(is_new);
            errors.extend(new.map(|new| format!("{} comes after {}: {}", new.id, step.id, new.reason)));
            if !errors.is_empty() {
                return errors;
            }
        }
        Vec::new()
    }

    /// Lets time pass until nothing more happens by itself. Returns the violations that occurred.
    pub(super) fn wait_and_check<'p>(&mut self, plan: &'p Plan, progress: &mut PlanProgress<'p>) -> Vec<String> {
        self.wait_for_units();
        self.invariants.judge_events(self.world.events());
        self.mark_done_steps(plan, progress);
        self.invariants.violations.drain(..).map(|it| it.to_string()).collect()
    }

    /// Marks steps as done that took effect and whose watch succeeds.
    fn mark_done_steps<'p>(&self, plan: &'p Plan, progress: &mut PlanProgress<'p>) {
        let holds = |check| matches!(self.world.watch(check), Ok(Watched::Holds));
        for step in plan.steps.iter().filter(|step| step.watch.as_ref().is_none_or(holds)) {
            if progress.landed.remove(&step.id) {
                progress.done.insert(&step.id);
            }
        }
    }

    /// Returns a random step among those that may begin: its predecessors are done, its unit of disruption fits into the
    /// budget, and the safety rules permit it.
    pub(super) fn random_ready_step<'p>(&mut self, plan: &'p Plan, progress: &PlanProgress<'_>) -> Option<&'p Step> {
        let open = open_units(plan, progress);
        let seen = self.world.observe(self.case.safety_questions(&plan.steps.iter().collect::<Vec<_>>()));
        let in_flight: Vec<&Step> = plan.steps.iter().filter(|step| progress.landed.contains(&step.id)).collect();
        let may = |step: &&Step| {
            let slot = step.unit.as_ref().is_none_or(|unit| {
                let of_budget = open.iter().filter(|other| other.budget == unit.budget).count();
                open.contains(unit) || of_budget < usize::try_from(plan.budgets[&unit.budget]).unwrap()
            });
            !progress.has_begun(&step.id)
                && slot
                && step.after.iter().all(|before| progress.done.contains(before))
                && judge::judge(&self.case.spec, &seen, step, &in_flight) == Judgement::Ready
        };
        let ready: Vec<&Step> = plan.steps.iter().filter(may).collect();
        self.random.pick(&ready).copied()
    }

    pub(super) fn apply_step(&mut self, plan: &Plan, step: &Step) -> Vec<String> {
        let cx = Context { epoch: 1, texts: std::sync::Arc::new(plan.texts.clone()), ..Context::default() };
        let (before, skewed) = (self.world.standing(&self.case.spec), self.world.incompatible_versions());
        let applied = self.world.apply(&cx, step);
        let after = self.world.standing(&self.case.spec);
        let spec = &self.case.spec;
        self.invariants.judge_step(&AppliedStep {
            step,
            seen: Some(before),
            before,
            after,
            is_after_fault: false,
            spec,
        });
        self.invariants.report_version_skew(&step.id, self.world.incompatible_versions().difference(&skewed).cloned());
        self.invariants.judge_events(self.world.events());
        let mut errors: Vec<String> = self.invariants.violations.drain(..).map(|it| it.to_string()).collect();
        if !matches!(applied, Ok(Applied::Done | Applied::AlreadyDone)) {
            errors.push(format!("{}: {applied:?}", step.id));
        }
        errors
    }
}

impl RandomOrderRun<'_> {
    /// Lets time pass until every started unit answers.
    fn wait_for_units(&mut self) {
        self.clock_ms += PAUSE_MS;
        while let Some(due) = self.world.due_ms().filter(|due| *due < self.clock_ms) {
            self.world.advance(due);
        }
        self.world.advance(self.clock_ms);
    }
}

/// How much of a plan was carried out.
#[derive(Debug, Default)]
pub(super) struct PlanProgress<'p> {
    /// Steps that took effect and whose watch has not succeeded yet.
    landed: BTreeSet<&'p StepId>,
    done: BTreeSet<&'p StepId>,
}

impl<'p> PlanProgress<'p> {
    pub(super) fn begin(&mut self, step: &'p Step) {
        self.landed.insert(&step.id);
    }

    pub(super) fn is_over(&self, plan: &Plan) -> bool {
        self.done.len() == plan.steps.len()
    }

    fn has_begun(&self, id: &StepId) -> bool {
        self.landed.contains(id) || self.done.contains(id)
    }
}

/// Units of disruption of which some steps have begun and some are not done.
fn open_units<'p>(plan: &'p Plan, progress: &PlanProgress<'_>) -> BTreeSet<&'p Disruption> {
    let mut parts: BTreeMap<&Disruption, (bool, bool)> = BTreeMap::new();
    for step in &plan.steps {
        let Some(unit) = &step.unit else { continue };
        let (begun, left) = parts.entry(unit).or_default();
        *begun |= progress.has_begun(&step.id);
        *left |= !progress.done.contains(&step.id);
    }
    parts.into_iter().filter(|(_, (begun, left))| *begun && *left).map(|(unit, _)| unit).collect()
}

fn drawn(kind: Kind, shape: Shape, then: Shape, replaced: Option<&str>) -> Drawn {
    Drawn { kind, shape, then, replaced: replaced.map(str::to_owned) }
}

#[track_caller]
fn check(drawn: &Drawn) {
    let mut catalog = Catalog::new(LOCK);
    let case = catalog.case(&drawn.then).unwrap();
    let mut world = play::initial_world(&mut catalog, drawn, &case).unwrap();
    play::change_world_before_run(&mut world, drawn);
    for seed in 1..=8 {
        let mut world = world.clone();
        world.events();
        let invariants = Invariants::new(&case.spec);
        let clock_ms = world.clock_ms();
        let walk = RandomOrderRun { case: &case, world, invariants, random: Stream::new(seed, "order"), clock_ms };
        assert_eq!(walk.run_until_in_sync(), Vec::<String>::new(), "order {seed} of {:?}", drawn.kind);
    }
}

fn usual() -> Shape {
    Shape { works: 2, ..Shape::usual() }
}

#[test]
fn an_installation_succeeds_in_any_order() {
    check(&drawn(Kind::Install, usual(), usual(), None));
}

#[test]
fn a_change_of_settings_succeeds_in_any_order() {
    for profile in ["audit", "quota", "pods"] {
        check(&drawn(Kind::Change, usual(), Shape { profile, ..usual() }, None));
    }
}

#[test]
fn a_cluster_that_grows_in_any_order() {
    check(&drawn(Kind::Scale, usual(), Shape { works: 3, ..usual() }, None));
    check(&drawn(Kind::Scale, usual(), Shape { mains: 5, ..usual() }, None));
}

#[test]
fn a_replacement_succeeds_in_any_order() {
    check(&drawn(Kind::Replacement, usual(), usual(), Some("main-1")));
    check(&drawn(Kind::Replacement, usual(), usual(), Some("work-02")));
}

#[test]
fn an_upgrade_succeeds_in_any_order() {
    check(&drawn(Kind::Upgrade, Shape { kubernetes: "1.28.15", ..usual() }, usual(), None));
}

#[test]
fn a_retirement_succeeds_in_any_order() {
    let leaving = Shape { works: 1, leaving_works: 1, ..usual() };
    check(&drawn(Kind::Retirement, usual(), leaving, None));
    let leaving = Shape { leaving_mains: 2, ..usual() };
    check(&drawn(Kind::Retirement, Shape { mains: 5, ..usual() }, leaving.clone(), None));
    check(&drawn(Kind::Retirement, Shape { mains: 5, ..usual() }, Shape { destroyed: true, ..leaving }, None));
}

#[test]
fn a_unit_of_disruption_stays_open_until_all_its_steps_are_done() {
    let mut catalog = Catalog::new(LOCK);
    let audit = Shape { profile: "audit", ..usual() };
    let (case, world) = (catalog.case(&audit).unwrap(), catalog.settled(&usual()).unwrap());
    let plan = case.plan(&world.observe(&case.questions)).unwrap();
    let first = plan.steps.iter().find(|step| step.unit.is_some()).unwrap();
    let open = open_units(&plan, &PlanProgress { done: BTreeSet::from([&first.id]), ..PlanProgress::default() });
    assert_eq!(open.into_iter().collect::<Vec<_>>(), [first.unit.as_ref().unwrap()]);
    assert_eq!(plan.budgets[&Budget::Mains], 1);
}
