//! Enforces limits on parallel steps. Each limit is a gate with a number of places, where steps wait for a free place.
//!
//! This module does not know what the limits are for.

use std::collections::BTreeSet;

/// The number of a gate.
pub(super) type GateIndex = u32;

/// All gates of a run.
#[derive(Debug)]
pub(super) struct Gates {
    gates: Vec<Gate>,
    /// Gates that may have a free place and waiting steps.
    gates_to_check: BTreeSet<GateIndex>,
}

#[derive(Debug)]
struct Gate {
    free: u32,
    waiting: BTreeSet<u32>,
}

impl Gates {
    /// Creates one gate for each number of places.
    pub(super) fn new(places: impl Iterator<Item = u32>) -> Self {
        let gate = |free| Gate { free, waiting: BTreeSet::new() };
        Self { gates: places.map(gate).collect(), gates_to_check: BTreeSet::new() }
    }

    /// Takes a place at each gate in `needs`, and returns whether this was possible. If one of the gates is full, `step` takes
    /// no place, and waits at the first full gate.
    pub(super) fn pass(&mut self, needs: &[GateIndex], step: u32) -> bool {
        let full = needs.iter().copied().find(|&gate| self.gates[gate as usize].free == 0);
        if let Some(full) = full {
            self.gates[full as usize].waiting.insert(step);
            // The step may have been woken for a free place at another of its gates. The next step at that gate can have this
            // place.
            self.gates_to_check.extend(needs);
            return false;
        }
        for &gate in needs {
            self.gates[gate as usize].free -= 1;
        }
        true
    }

    /// Frees a place at a gate.
    pub(super) fn free_place(&mut self, gate: GateIndex) {
        self.gates[gate as usize].free += 1;
        self.gates_to_check.insert(gate);
    }

    /// Removes `step` from the steps that wait at `gate`. Returns whether `step` was waiting there.
    pub(super) fn stop_waiting(&mut self, gate: GateIndex, step: u32) -> bool {
        self.gates[gate as usize].waiting.remove(&step)
    }

    /// Moves waiting steps to `ready`: at each gate as many as it has free places, beginning with the smallest number. If
    /// another gate of such a step is full, the step waits again.
    pub(super) fn move_waiting_to_ready(&mut self, ready: &mut BTreeSet<u32>) {
        while let Some(gate) = self.gates_to_check.pop_first() {
            let Gate { free, waiting } = &mut self.gates[gate as usize];
            let called = (*free as usize).min(waiting.len());
            ready.extend((0..called).filter_map(|_| waiting.pop_first()));
        }
    }

    /// Returns the steps that wait at `gate`, beginning with the smallest number.
    pub(super) fn waiting_steps(&self, gate: GateIndex) -> impl Iterator<Item = u32> {
        self.gates[gate as usize].waiting.iter().copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_step_takes_places_at_all_of_its_gates_or_at_none() {
        let mut gates = Gates::new([1, 1].into_iter());
        assert!(gates.pass(&[1], 7));
        assert!(!gates.pass(&[0, 1], 8));
        assert!(gates.pass(&[0], 9), "the place at 0 was not taken by 8");
    }

    #[test]
    fn a_free_place_goes_to_the_next_step_if_the_first_one_still_has_to_wait() {
        let mut gates = Gates::new([1, 1].into_iter());
        let mut ready = BTreeSet::new();
        assert!(gates.pass(&[0, 1], 1));
        assert!(!gates.pass(&[0, 1], 2));
        assert!(!gates.pass(&[0], 3));
        gates.free_place(0);
        gates.move_waiting_to_ready(&mut ready);
        assert_eq!(ready.pop_first(), Some(2));
        assert!(!gates.pass(&[0, 1], 2), "1 is still full");
        gates.move_waiting_to_ready(&mut ready);
        assert_eq!(ready.pop_first(), Some(3));
    }
}
