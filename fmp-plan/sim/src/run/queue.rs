//! A queue of future events, sorted by time. Events of the same time keep the order in which they were added.

use std::collections::BTreeMap;

/// A queue of future events.
#[derive(Debug, Clone)]
pub(super) struct Queue<T> {
    next: u64,
    events: BTreeMap<(u64, u64), T>,
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Self { next: 0, events: BTreeMap::new() }
    }
}

impl<T> Queue<T> {
    /// Adds an event that happens at `ms`.
    pub(super) fn schedule(&mut self, ms: u64, event: T) {
        self.events.insert((ms, self.next), event);
        self.next += 1;
    }

    /// Removes and returns the next event with its time.
    pub(super) fn pop(&mut self) -> Option<(u64, T)> {
        self.events.pop_first().map(|((ms, _), event)| (ms, event))
    }

    /// The time of the next event.
    pub(super) fn next_ms(&self) -> Option<u64> {
        self.events.first_key_value().map(|((ms, _), _)| *ms)
    }

    /// The time of the next event for which `is_match` returns `true`.
    pub(super) fn time_of_first(&self, is_match: impl Fn(&T) -> bool) -> Option<u64> {
        self.events.iter().find(|(_, event)| is_match(event)).map(|((ms, _), _)| *ms)
    }

    /// Whether the queue contains an event for which `is_match` returns `true`.
    pub(super) fn any(&self, is_match: impl Fn(&T) -> bool) -> bool {
        self.events.values().any(is_match)
    }

    /// Removes all events for which `is_match` returns `true`.
    pub(super) fn remove_all(&mut self, is_match: impl Fn(&T) -> bool) {
        self.events.retain(|_, event| !is_match(event));
    }
}
