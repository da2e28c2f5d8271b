//! The limits of a run: parallel steps, retries, the pauses between them, and the time that a command may take.

use fmp_plan::{Action, ActionKind, step::Budget};

const MINUTE_MS: u64 = 60_000;

/// The slowest connection over which files are still expected to arrive, in bytes per millisecond: 160 kbit/s.
const SLOWEST_BYTES_PER_MS: u64 = 20;

/// How long a host may take to write everything to its disk at the end of a run, in milliseconds.
pub const SYNC_LIMIT_MS: u64 = 2 * MINUTE_MS;

/// How long a host may take to shut down and to answer again, in milliseconds. Some firmware tests the memory for many minutes.
pub const BOOT_LIMIT_MS: u64 = 30 * MINUTE_MS;

/// How long the command of an action may take, in milliseconds. The limits are generous: they only end the wait for a host that
/// hangs, for example on a dead disk.
pub const fn command_limit_ms(action: &Action) -> u64 {
    match action {
        Action::Upload { bytes, .. } | Action::ImportImage { bytes, .. } | Action::StoreImage { bytes, .. } => {
            30 * MINUTE_MS + *bytes / SLOWEST_BYTES_PER_MS
        }
        // Pods may take an hour to end.
        Action::DrainNode { .. } => 70 * MINUTE_MS,
        Action::Reboot { .. } => BOOT_LIMIT_MS + 5 * MINUTE_MS,
        Action::ProvisionMachine { .. }
        | Action::PullImage { .. }
        | Action::InstallPackages { .. }
        | Action::UpdatePackages { .. }
        | Action::MakeVolume { .. }
        | Action::MountVolume { .. }
        | Action::GrowVolume { .. }
        | Action::SaveEtcd { .. }
        | Action::ContinueEtcd { .. }
        | Action::EncryptSecrets { .. } => 240 * MINUTE_MS,
        _ => 15 * MINUTE_MS,
    }
}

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
    /// elect a leader. If a failure lasts longer, a person should look at it. A drain gets a third more tries. Each takes two
    /// minutes, so a disruption budget may refuse for 16 minutes.
    pub tries: u32,
    /// How many times the safety of a step is checked if the step is unsafe at first.
    ///
    /// With the pauses below, all checks take about two minutes in total. This is longer than an etcd member or an apiserver
    /// needs to restart. Steps that take a node away wait about 15 minutes, because another node may be rebooting.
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
    /// How many times a step with this action is tried.
    pub(crate) fn tries_of(&self, action: ActionKind) -> u32 {
        if action == ActionKind::DrainNode { self.tries.saturating_add(self.tries / 3) } else { self.tries }
    }

    /// How many times the safety of a step is checked, if the step needs a slot of this budget.
    pub(crate) fn judgements_of(&self, budget: Option<Budget>) -> u32 {
        let repeats = if budget == Some(Budget::Works) { 6 } else { 1 };
        self.judgements.saturating_sub(1).saturating_mul(repeats).saturating_add(1)
    }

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
    fn a_node_waits_a_quarter_of_an_hour_for_its_turn_and_a_main_two_minutes() {
        let limits = Limits::default();
        let minutes =
            |budget| (1..limits.judgements_of(budget)).map(|at| limits.pause_after(at)).sum::<u64>() / MINUTE_MS;
        assert_eq!((minutes(Some(Budget::Works)), minutes(Some(Budget::Mains))), (14, 2));
    }

    #[test]
    fn pauses_double_up_to_a_bound() {
        let limits = Limits::default();
        let pauses: Vec<u64> = (1..limits.tries).map(|tried| limits.pause_after(tried)).collect();
        assert_eq!(pauses, [500, 1_000, 2_000, 4_000, 8_000]);
        assert_eq!(limits.pause_after(200), 8_000);
    }
}
