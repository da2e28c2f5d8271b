//! The limits of a run: parallel steps, retries, and the pauses between them.

/// The limits of one run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// How many steps may run on one host at the same time.
    ///
    /// sshd allows ten sessions on a connection (`MaxSessions`), and four steps are enough work for a host with two
    /// processors.
    pub per_host: u32,
    /// How many steps that use the API may run at the same time. Their requests are small, and stay below the 20 per second
    /// that an apiserver allows one client.
    pub cluster: u32,
    /// How many uploads to one host may run at the same time. The second one uses the network while the host writes the first
    /// one to its disk.
    pub uploads_per_host: u32,
    /// How many uploads may run at the same time in total. They share one network connection, which a few uploads fill.
    pub uploads: u32,
    /// How many times a step is tried if its failure may disappear by itself.
    ///
    /// With the pauses below, all tries take 15.5 s in total. In this time an sshd or an apiserver can restart, or etcd can
    /// elect a leader. If a failure lasts longer, a person should look at it.
    pub tries: u32,
    /// How many times the safety of a step is checked if the step is unsafe at first.
    ///
    /// With the pauses below, all checks take about two minutes in total. This is longer than an etcd member or an apiserver
    /// needs to restart.
    pub judgements: u32,
    /// The first pause between two tries, in milliseconds. It is about as long as a new connection takes.
    pub pause_ms: u64,
    /// The longest pause between two tries, in milliseconds. Each pause is twice as long as the one before, up to this limit.
    pub longest_pause_ms: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            per_host: 4,
            cluster: 16,
            uploads_per_host: 2,
            uploads: 8,
            tries: 6,
            judgements: 20,
            pause_ms: 500,
            longest_pause_ms: 8_000,
        }
    }
}

impl Limits {
    /// Returns the pause in milliseconds after a try. `tried` is the number of this try, counted from 1.
    pub fn pause_after(&self, tried: u32) -> u64 {
        let factor = 1_u64.checked_shl(tried.saturating_sub(1)).unwrap_or(u64::MAX);
        self.pause_ms.saturating_mul(factor).min(self.longest_pause_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_double_up_to_a_bound() {
        let limits = Limits::default();
        let pauses: Vec<u64> = (1..limits.tries).map(|tried| limits.pause_after(tried)).collect();
        assert_eq!(pauses, [500, 1_000, 2_000, 4_000, 8_000]);
        assert_eq!(limits.pause_after(200), 8_000);
    }
}
