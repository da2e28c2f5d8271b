//! Measures for how long etcd's voters or the API were missing.

use crate::{Case, World, world::Standing};

/// The longest uninterrupted time during which something was missing.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Gap {
    since_ms: Option<u64>,
    /// The longest time so far, in milliseconds.
    pub(super) longest_ms: u64,
}

impl Gap {
    fn record(&mut self, now_ms: u64, missing: bool) {
        match (missing, self.since_ms) {
            (true, None) => self.since_ms = Some(now_ms),
            (true, Some(since)) => self.longest_ms = self.longest_ms.max(now_ms - since),
            (false, Some(since)) => {
                self.longest_ms = self.longest_ms.max(now_ms - since);
                self.since_ms = None;
            }
            (false, None) => {}
        }
    }
}

/// The times during which an existing cluster lacked voters of etcd or an apiserver. Voters that a new cluster does not have
/// yet do not count as missing, and neither do mains that leave.
#[derive(Debug)]
pub(super) struct Outages {
    wanted: usize,
    full: usize,
    had_api: bool,
    pub(super) below_full: Gap,
    pub(super) without_api: Gap,
}

impl Outages {
    /// Begins to measure. `world` is the state before the first step.
    pub(super) fn new(case: &Case, world: &World) -> Self {
        let (wanted, gap) = (case.spec.mains().count(), Gap::default());
        let had_api = world.standing(&case.spec).api;
        Self { wanted, full: world.voters().min(wanted), had_api, below_full: gap, without_api: gap }
    }

    pub(super) fn record(&mut self, now_ms: u64, standing: Standing) {
        self.full = self.full.max(standing.voters).min(self.wanted);
        self.below_full.record(now_ms, standing.voters < self.full);
        self.without_api.record(now_ms, self.had_api && !standing.api);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_gap_counts_even_if_it_has_not_ended() {
        let mut gap = Gap::default();
        for (now, missing) in [(0, false), (10, true), (15, true), (30, false), (40, true), (45, false)] {
            gap.record(now, missing);
        }
        assert_eq!(gap.longest_ms, 20);
        gap.record(50, true);
        gap.record(90, true);
        assert_eq!(gap.longest_ms, 40);
    }
}
