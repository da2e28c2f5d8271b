//! Tests property P9, that every step of a plan is necessary, also for steps that leave no trace in the final state.
//!
//! Each test removes one step from a plan. Without this step an invariant must be violated, a later step must fail, or changes
//! must be left at the end. Some steps only keep the cluster safe for a moment: pods leave before their kubelet is upgraded,
//! and an etcd member is removed before its machine stops. If such a step is missing, only the invariants show it.

use std::collections::BTreeSet;

use fmp_plan::{Action, Plan, Step, StepId, plan::Waiting};

use super::{
    Catalog, Drawn, Kind, Shape,
    orders::{PlanProgress, RandomOrderRun},
    play,
};
use crate::{World, invariant::Invariants, random::Stream, testing::LOCK};

/// How many times a step is retried.
const RETRIES: usize = 4;

/// The result of a plan: the steps and changes of the next plan, and the saved snapshots of etcd.
type End = Result<(Vec<Step>, Vec<Waiting>, Vec<String>), Vec<String>>;

impl RandomOrderRun<'_> {
    /// Carries out the plan without making new plans in between. Returns what is left at the end, or the errors.
    fn carry_out(&mut self, plan: &Plan) -> End {
        let mut progress = PlanProgress::default();
        while !progress.is_over(plan) {
            let Some(step) = self.random_ready_step(plan, &progress) else {
                return Err(vec!["a step can't begin".to_owned()]);
            };
            // Pods leave a node one by one: each leaves when the pod before it is ready on another node.
            let mut errors = self.apply_step(plan, step);
            for _ in 0..RETRIES {
                if !errors.is_empty() && errors.iter().all(|what| what.contains("Undrained")) {
                    errors = self.wait_and_check(plan, &mut progress);
                    errors.extend(self.apply_step(plan, step));
                }
            }
            progress.begin(step);
            errors.extend(self.wait_and_check(plan, &mut progress));
            if !errors.is_empty() {
                return Err(errors);
            }
        }
        let left = self.plan();
        Ok((left.steps, left.waiting, self.world.snapshots().map(str::to_owned).collect()))
    }
}

/// Returns the plan without one step. Steps that waited for the removed step now wait for its predecessors, so the order of all
/// other steps stays the same.
fn plan_without_step(plan: &Plan, id: &StepId) -> Plan {
    let mut shorter = plan.clone();
    let at = shorter.steps.iter().position(|step| step.id == *id).unwrap();
    let gone = shorter.steps.remove(at);
    for step in shorter.steps.iter_mut().filter(|step| step.after.contains(id)) {
        let after: BTreeSet<StepId> =
            step.after.iter().filter(|after| *after != id).chain(&gone.after).cloned().collect();
        step.after = after.into_iter().collect();
    }
    shorter
}

/// Removes each step of a plan in turn. The cluster runs pods, and their budget allows only one of them to be missing.
#[track_caller]
fn check(kind: Kind, shape: Shape, then: Shape) {
    let drawn = Drawn { kind, shape, then, replaced: None };
    let mut catalog = Catalog::new(LOCK);
    let case = catalog.case(&drawn.then).unwrap();
    let mut world = play::initial_world(&mut catalog, &drawn, &case).unwrap();
    // Each work node has two pods. So a step that interrupts a whole node takes more pods away than the budget allows.
    let pods = 2 * usize::from(drawn.shape.works);
    world.deploy(pods, pods - 1);
    world.events();
    let walk = |world: &World| {
        let (invariants, clock_ms) = (Invariants::new(&case.spec), world.clock_ms());
        RandomOrderRun { case: &case, world: world.clone(), invariants, random: Stream::new(1, "order"), clock_ms }
    };
    let plan = walk(&world).plan();
    let end = walk(&world).carry_out(&plan);
    assert!(end.is_ok(), "with all its steps: {end:?}");
    // If several mains leave one by one, even the complete plan leaves steps for the next main. So the result is compared with
    // that of the complete plan.
    let dropped = plan.steps.iter().filter(|step| !is_drain_of_main(step));
    let superfluous = dropped.filter(|step| walk(&world).carry_out(&plan_without_step(&plan, &step.id)) == end);
    let told: Vec<String> = superfluous.map(|step| format!("{}: {}", step.id, step.reason)).collect();
    assert_eq!(told, Vec::<String>::new());
}

/// Whether the step drains a main. In these tests no pod tolerates the taint of mains, so the drain has nothing to do. In other
/// clusters it can be necessary.
fn is_drain_of_main(step: &Step) -> bool {
    matches!(&step.action, Action::DrainNode { node, .. } if node.as_str().starts_with("main-"))
}

fn usual() -> Shape {
    Shape { works: 2, ..Shape::usual() }
}

#[test]
fn no_step_of_an_upgrade_is_superfluous() {
    check(Kind::Upgrade, Shape { kubernetes: "1.28.15", ..usual() }, usual());
}

#[test]
fn no_step_of_a_retirement_is_superfluous() {
    check(Kind::Retirement, Shape { works: 3, ..usual() }, Shape { leaving_works: 1, ..usual() });
    let five = Shape { mains: 5, ..usual() };
    check(Kind::Retirement, five, Shape { leaving_mains: 2, ..usual() });
}

#[test]
fn no_step_of_growth_is_superfluous() {
    check(Kind::Scale, usual(), Shape { works: 3, ..usual() });
}
