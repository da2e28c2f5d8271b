//! Remembers which steps of a plan are in flight, and which ones wait for a safety check.
//!
//! Only one observation is made at a time. Each observation serves all steps that needed one before it started.

use std::collections::BTreeSet;

use fmp_plan::{Plan, Step};

use crate::{Event, StepAt};

/// The steps of one plan that a driver has to remember.
#[derive(Debug, Clone, Default)]
pub struct StepTracker {
    /// Steps whose change is being made or watched.
    in_flight: BTreeSet<StepAt>,
    /// Steps that need a new observation for their safety check.
    to_judge: BTreeSet<StepAt>,
    is_observing: bool,
}

impl StepTracker {
    /// Adds a step that starts its change or its wait for the result.
    pub fn begin(&mut self, step: StepAt) {
        self.in_flight.insert(step);
    }

    /// Removes the step of an event that ends the step's change or wait. Has to be called with each event for the executor.
    pub fn hear(&mut self, event: &Event) {
        if let Event::Applied(step, _) | Event::Watched(step) | Event::Failed(step, _) = event {
            self.in_flight.remove(step);
        }
    }

    /// Adds a step that needs a safety check.
    pub fn judge(&mut self, step: StepAt) {
        self.to_judge.insert(step);
    }

    /// Returns the steps for which an observation has to be made now. Empty while another observation is being made.
    pub fn to_observe_for(&mut self) -> Vec<StepAt> {
        if self.is_observing || self.to_judge.is_empty() {
            return Vec::new();
        }
        self.is_observing = true;
        std::mem::take(&mut self.to_judge).into_iter().collect()
    }

    /// Has to be called when an observation was made or has failed.
    pub const fn observed(&mut self) {
        self.is_observing = false;
    }

    /// Returns whether a step is in flight.
    pub fn is_in_flight(&self, step: StepAt) -> bool {
        self.in_flight.contains(&step)
    }

    /// Returns the steps in flight.
    pub fn in_flight<'p>(&self, plan: &'p Plan) -> Vec<&'p Step> {
        self.in_flight.iter().map(|step| &plan.steps[step.index()]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_that_is_added_during_an_observation_waits_for_the_next_one() {
        let mut steps = StepTracker::default();
        steps.judge(StepAt(0));
        steps.judge(StepAt(1));
        assert_eq!(steps.to_observe_for(), [StepAt(0), StepAt(1)]);
        steps.judge(StepAt(2));
        assert_eq!(steps.to_observe_for(), []);
        steps.observed();
        assert_eq!(steps.to_observe_for(), [StepAt(2)]);
    }

    #[test]
    fn a_step_is_in_flight_until_an_event_ends_it() {
        let mut steps = StepTracker::default();
        steps.begin(StepAt(3));
        steps.hear(&Event::Wake);
        assert!(steps.is_in_flight(StepAt(3)));
        steps.hear(&Event::Watched(StepAt(3)));
        assert!(!steps.is_in_flight(StepAt(3)));
    }
}
