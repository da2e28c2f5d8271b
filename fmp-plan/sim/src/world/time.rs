//! The clock of the simulated world, and the changes that happen by themselves as time passes.

use super::World;

impl World {
    /// Milliseconds since the world began. The clocks of its hosts may differ.
    pub const fn clock_ms(&self) -> u64 {
        self.clock_ms
    }

    /// The true time, in seconds since 1970.
    pub(crate) fn now(&self) -> i64 {
        self.began + i64::try_from(self.clock_ms / 1000).unwrap_or(i64::MAX)
    }

    /// Sets the world's clock to `clock_ms` and makes the changes that are due by then. The clock never goes backwards.
    pub fn advance(&mut self, clock_ms: u64) {
        self.clock_ms = self.clock_ms.max(clock_ms);
        if self.due_ms.is_some_and(|due| due <= self.clock_ms) {
            self.settle();
        }
    }

    /// The time of the next change that happens by itself, in milliseconds since the world began. `None` if no change is
    /// pending.
    pub const fn due_ms(&self) -> Option<u64> {
        self.due_ms
    }

    /// Makes all changes that follow by themselves from the current state. Call this after every change of the world, and after
    /// a saved world was read.
    pub fn settle(&mut self) {
        self.strokes = None;
        let boots = self.finish_reboots();
        self.start_new_members();
        let units = self.finish_unit_starts();
        let election = self.elect();
        self.end_removed_members();
        self.mark_led_members();
        self.mark_born_members();
        self.store_secrets();
        self.publish_authorities();
        self.register_nodes();
        let pods = self.update_pods();
        self.due_ms = [boots, units, election, pods].into_iter().flatten().min();
    }
}
