//! Decides which predecessors of a step the text names. A predecessor is left out if another predecessor also waits for it.

use std::collections::BTreeSet;

use crate::{Plan, Step, StepId, action::Action};

/// The order of a plan's steps. Steps are numbered by their position in the plan, so that each id is looked up only once.
pub(super) struct Order<'a> {
    plan: &'a Plan,
    /// The direct predecessors of each step.
    pub(super) after: Vec<Vec<usize>>,
    /// For each step, how the last call of [`Order::mark_indirect_predecessors`] reached it. Between two searches every entry
    /// is [`Reached::Not`].
    reached: Vec<Reached>,
}

/// The predecessor through which a search reached a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Reached {
    Not,
    Through(usize),
    ThroughSeveral,
}

impl<'a> Order<'a> {
    pub(super) fn new(plan: &'a Plan) -> Self {
        let place = |id: &StepId| plan.steps.binary_search_by(|step| step.id.cmp(id)).ok();
        let after = |step: &Step| {
            let mut after: Vec<usize> = step.after.iter().filter_map(place).collect();
            after.sort_unstable();
            after
        };
        let after: Vec<Vec<usize>> = plan.steps.iter().map(after).collect();
        Self { plan, reached: vec![Reached::Not; after.len()], after }
    }

    /// Returns the positions of all steps in an order in which they can run. If several steps can start, the one with the
    /// smallest id comes first.
    pub(super) fn sequence(&self) -> Vec<usize> {
        let mut missing: Vec<usize> = self.after.iter().map(Vec::len).collect();
        let mut later = vec![Vec::new(); missing.len()];
        for (at, after) in self.after.iter().enumerate() {
            after.iter().for_each(|earlier| later[*earlier].push(at));
        }
        let mut ready: BTreeSet<usize> = (0..missing.len()).filter(|at| missing[*at] == 0).collect();
        let mut sequence = Vec::with_capacity(missing.len());
        while let Some(at) = ready.pop_first() {
            sequence.push(at);
            for next in &later[at] {
                missing[*next] -= 1;
                if missing[*next] == 0 {
                    ready.insert(*next);
                }
            }
        }
        // In a forged plan, steps may wait for themselves.
        sequence.extend((0..missing.len()).filter(|at| missing[*at] > 0));
        sequence
    }

    /// Returns the predecessors of the step at `at` that the text names. Those that another predecessor waits for are left
    /// out. The steps for the host's own machine and shared values are also left out, since they precede every step on the
    /// host.
    pub(super) fn named_predecessors(&mut self, at: usize) -> Vec<&'a StepId> {
        let plan = self.plan;
        let step = &plan.steps[at];
        let found = self.mark_indirect_predecessors(at);
        let follows = |earlier: usize| match self.reached[earlier] {
            Reached::Not => false,
            // In a forged plan, a step may wait for itself.
            Reached::Through(other) => other != earlier,
            Reached::ThroughSeveral => true,
        };
        let told = |earlier: &usize| !prepares_host_of(step, &plan.steps[*earlier]) && !follows(*earlier);
        let told = self.after[at].iter().copied().filter(told).map(|earlier| &plan.steps[earlier].id).collect();
        found.into_iter().for_each(|at| self.reached[at] = Reached::Not);
        told
    }

    /// Finds all steps that the direct predecessors of the step at `at` wait for, directly or indirectly, and marks them in
    /// `reached`. Returns the positions of the marked steps.
    ///
    /// One search covers all direct predecessors. It visits each step at most twice, since two paths to a step are enough for
    /// the result. So the cost grows only with the number of earlier steps, and the search also ends in a forged plan, where
    /// steps wait for themselves.
    fn mark_indirect_predecessors(&mut self, at: usize) -> Vec<usize> {
        let mut found = Vec::new();
        // A single predecessor can't be left out because of another one.
        if self.after[at].len() < 2 {
            return found;
        }
        let mut next: Vec<(usize, usize)> = self.after[at].iter().map(|direct| (*direct, *direct)).collect();
        while let Some((later, through)) = next.pop() {
            for &earlier in &self.after[later] {
                self.reached[earlier] = match self.reached[earlier] {
                    Reached::Not => {
                        found.push(earlier);
                        Reached::Through(through)
                    }
                    Reached::Through(other) if other != through => Reached::ThroughSeveral,
                    Reached::Through(_) | Reached::ThroughSeveral => continue,
                };
                // A step that creates a machine or shared values leads to no further step that the text would name.
                if !creates_machine_or_trust(&self.plan.steps[earlier]) {
                    next.push((earlier, through));
                }
            }
        }
        found
    }
}

fn creates_machine_or_trust(step: &Step) -> bool {
    matches!(
        step.action,
        Action::CreateMachine { .. }
            | Action::ProvisionMachine { .. }
            | Action::StartMachine
            | Action::EstablishTrust { .. }
    )
}

/// Returns whether `earlier` creates the machine or the shared values of the host on which `step` runs.
fn prepares_host_of(step: &Step, earlier: &Step) -> bool {
    let own = earlier.subject.node().is_some() && earlier.subject.node() == step.subject.node();
    own && creates_machine_or_trust(earlier)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        plan::FORMATS,
        render,
        testing::{Lab, step},
    };

    /// Returns whether the step at `later` waits for the one at `earlier`, directly or indirectly.
    fn waits(order: &Order<'_>, later: usize, earlier: usize) -> bool {
        let (mut seen, mut next) = (BTreeSet::from([later]), vec![later]);
        while let Some(at) = next.pop() {
            let direct = &order.after[at];
            if direct.contains(&earlier) {
                return true;
            }
            next.extend(
                direct.iter().filter(|at| !creates_machine_or_trust(&order.plan.steps[**at]) && seen.insert(**at)),
            );
        }
        false
    }

    #[test]
    fn a_step_names_only_predecessors_that_no_other_predecessor_waits_for() {
        let plan = Lab::bare(3, 2).plan();
        let mut order = Order::new(&plan);
        let mut left_out = 0;
        for (at, step) in plan.steps.iter().enumerate() {
            let direct = order.after[at].clone();
            let follows =
                |earlier: usize| direct.iter().any(|other| *other != earlier && waits(&order, *other, earlier));
            let worth = direct.iter().filter(|at| !prepares_host_of(step, &plan.steps[**at]) && !follows(**at));
            let worth: Vec<&StepId> = worth.map(|at| &plan.steps[*at].id).collect();
            left_out += direct.len() - worth.len();
            assert_eq!(order.named_predecessors(at), worth, "{}", step.id);
        }
        assert!(left_out > 10, "{left_out}");
    }

    #[test]
    fn no_step_comes_before_one_that_it_waits_for() {
        let plan = Lab::bare(3, 1).plan();
        let order = Order::new(&plan);
        let sequence = order.sequence();
        assert_eq!(sequence.len(), plan.steps.len());
        for (place, at) in sequence.iter().enumerate() {
            assert!(
                order.after[*at].iter().all(|earlier| sequence[..place].contains(earlier)),
                "{}",
                plan.steps[*at].id
            );
        }
    }

    #[test]
    fn a_forged_plan_with_a_cycle_of_steps_is_rendered_completely() {
        let mut plan = Lab::bare(3, 1).plan();
        for pair in [["containerd", "kubelet"], ["kubelet", "containerd"]] {
            let [of, after] = pair.map(|unit| StepId::new(format!("main-1/unit/{unit}.service")));
            let found = plan.steps.iter_mut().find(|step| step.id == of).unwrap();
            found.after.push(after);
        }
        for format in FORMATS {
            plan.format = format;
            assert!(render::text(&plan).contains("after unit/kubelet.service"));
        }
        assert!(render::dot(&plan).ends_with("}\n"));
        assert!(
            render::step(step(&plan, "main-1/unit/kubelet.service")).contains("after: main-1/unit/containerd.service")
        );
    }
}
