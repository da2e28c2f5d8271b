//! The steps of a plan as a graph. The graph also copes with plans that can't be carried out, such as plans with
//! cycles.

use std::collections::{BTreeMap, BTreeSet};

use super::{Findings, Rule};
use crate::{Plan, Step, StepId, step::Disruption};

/// The steps of a plan by position, each with the positions of the steps that it waits for.
pub(super) struct Graph<'a> {
    pub(super) plan: &'a Plan,
    after: Vec<Vec<usize>>,
}

impl<'a> Graph<'a> {
    pub(super) fn new(plan: &'a Plan) -> Self {
        let places: BTreeMap<&StepId, usize> = plan.steps.iter().enumerate().map(|(at, step)| (&step.id, at)).collect();
        let after = |step: &Step| step.after.iter().filter_map(|id| places.get(id).copied()).collect();
        Self { plan, after: plan.steps.iter().map(after).collect() }
    }

    pub(super) fn steps(&self) -> impl Iterator<Item = (usize, &'a Step)> {
        self.plan.steps.iter().enumerate()
    }

    pub(super) fn step(&self, at: usize) -> &'a Step {
        &self.plan.steps[at]
    }

    /// All steps that come before the step at `at`. The step at `at` is among them only if it waits for itself.
    pub(super) fn all_before(&self, at: usize) -> BTreeSet<usize> {
        all_earlier(&self.after, at)
    }

    pub(super) fn check(&self, findings: &mut Findings) {
        let known: BTreeSet<&StepId> = self.plan.steps.iter().map(|step| &step.id).collect();
        for step in &self.plan.steps {
            for id in step.after.iter().filter(|id| !known.contains(*id)) {
                findings.add(Rule::Dangling, &step.id, format!("waits for {id}, which is no step of this plan"));
            }
        }
        let cycles = points_on_cycles(&self.after);
        for &at in &cycles {
            findings.add(Rule::Cycle, &self.step(at).id, "depends on itself, directly or through other steps");
        }
        // If steps form a cycle, a cycle of their units adds no information.
        if cycles.is_empty() {
            self.check_units(findings);
        }
    }

    /// Reports units of disruption that wait for each other. Each unit is one point of the graph, since it takes its
    /// slot before its first step and gives the slot back after its last step.
    fn check_units(&self, findings: &mut Findings) {
        let units: BTreeSet<&Disruption> = self.plan.steps.iter().filter_map(|step| step.unit.as_ref()).collect();
        let units: Vec<&Disruption> = units.into_iter().collect();
        let place = |unit: &Disruption| units.binary_search(&unit).ok();
        let point = |at: usize| self.step(at).unit.as_ref().and_then(place).unwrap_or(units.len() + at);
        let mut after: Vec<Vec<usize>> = vec![Vec::new(); units.len() + self.plan.steps.len()];
        for (at, _) in self.steps() {
            let this_point = point(at);
            after[this_point]
                .extend(self.after[at].iter().map(|&earlier| point(earlier)).filter(|&earlier| earlier != this_point));
        }
        // A step that comes between two steps of one unit is on a cycle with this unit. Such a cycle does no harm, so
        // only cycles between units count.
        let cycles: Vec<usize> = points_on_cycles(&after).into_iter().filter(|&at| at < units.len()).collect();
        for &one in &cycles {
            let before = all_earlier(&after, one);
            let each_other =
                |&&other: &&usize| one < other && before.contains(&other) && all_earlier(&after, other).contains(&one);
            if let Some(&other) = cycles.iter().find(each_other) {
                let (one, other) = (units[one], units[other]);
                let unit_name = |unit: &Disruption| format!("{} ({:?})", unit.node, unit.budget);
                findings.add(
                    Rule::UnitCycle,
                    format!("steps that disrupt {}", unit_name(one)),
                    format!("deadlock with the steps that disrupt {}: they wait for each other", unit_name(other)),
                );
            }
        }
    }
}

/// All points that come before the point at `at`.
fn all_earlier(after: &[Vec<usize>], at: usize) -> BTreeSet<usize> {
    let mut found = BTreeSet::new();
    let mut next: Vec<usize> = after[at].clone();
    while let Some(earlier) = next.pop() {
        if found.insert(earlier) {
            next.extend(&after[earlier]);
        }
    }
    found
}

/// The points that come before themselves. Most plans have no such points. So the function first takes away all points
/// that can be carried out in some order, and only examines the rest.
fn points_on_cycles(after: &[Vec<usize>]) -> Vec<usize> {
    let mut waits: Vec<usize> = after.iter().map(Vec::len).collect();
    let mut later: Vec<Vec<usize>> = vec![Vec::new(); after.len()];
    for (at, earlier) in after.iter().enumerate() {
        earlier.iter().for_each(|&earlier| later[earlier].push(at));
    }
    let mut free: Vec<usize> = (0..after.len()).filter(|&at| waits[at] == 0).collect();
    while let Some(at) = free.pop() {
        for &next in &later[at] {
            waits[next] -= 1;
            if waits[next] == 0 {
                free.push(next);
            }
        }
    }
    (0..after.len()).filter(|&at| waits[at] > 0 && all_earlier(after, at).contains(&at)).collect()
}
