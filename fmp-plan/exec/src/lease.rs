//! The lease of a cluster, which allows only one run at a time.
//!
//! A run holds the lease if a majority of the mains has stored it, so two runs never hold it at the same time. Each run has a
//! higher epoch than all runs before. Every host refuses commands with an older epoch than the newest that it has seen. So a
//! run that has lost its lease without noticing can't do harm. This module decides what the answers of the mains mean. The
//! state machine in [`client`] decides what to ask them.

pub mod client;

use std::collections::BTreeMap;

use fmp_core::NodeName;
use serde::{Deserialize, Serialize};

/// The time in milliseconds after which a lease expires if it is not renewed. After a crash, the next run has to wait at most
/// this long.
pub const EXPIRY_MS: u64 = 30_000;

/// The time in milliseconds before the end of a lease in which its holder starts no command. A command reaches its host within
/// this time.
pub const MARGIN_MS: u64 = 5_000;

/// Returns whether a lease that was requested at `granted_ms` still allows a command to start at `now_ms`. Both times are from
/// a clock that also runs while the process or its computer is suspended.
pub const fn covers(granted_ms: u64, now_ms: u64) -> bool {
    now_ms.saturating_sub(granted_ms) + MARGIN_MS < EXPIRY_MS
}

/// The holder of a lease.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LeaseRecord {
    /// The login name of the person who started the run.
    pub holder: String,
    /// The name of the computer on which `fmp` runs.
    pub host: String,
    /// The process id of `fmp` on this computer.
    pub pid: u32,
    /// The epoch of the run.
    pub epoch: u64,
    /// The time when the run started, in seconds since 1970 by the holder's clock. This time is only shown to people.
    pub since: i64,
    /// A unique name of the process, which includes the boot of its computer. With this name, a later run on the same computer
    /// can find out whether the process has ended.
    pub instance: String,
}

/// The state of the lease on one main, before a run takes the lease.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Glance {
    /// The lease is free on this main.
    Free {
        /// The newest epoch that this main has seen. 0 if it has seen none.
        newest: u64,
    },
    /// Another run holds the lease.
    Held(Holding),
    /// The main did not answer, for this reason.
    Silent(String),
}

/// A lease that has not expired.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Holding {
    /// The holder of the lease.
    pub record: LeaseRecord,
    /// The time since the lease was taken, in seconds by the main's monotonic clock.
    pub age_s: u64,
}

/// The answer of one main to a request to take or renew the lease.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Answer {
    /// The main has stored the lease.
    Granted,
    /// Another run holds the lease.
    Held(Holding),
    /// The main has seen a run with this newer epoch.
    Overtaken(u64),
    /// The main did not answer, for this reason.
    Silent(String),
}

/// The reason why a run may not start or continue.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    /// Another run holds the lease.
    #[error(
        "another run of fmp is changing this cluster: started by {} on {} (process {}, epoch {}) {} s ago; wait until it has \
         ended, or end that process",
        .0.record.holder, .0.record.host, .0.record.pid, .0.record.epoch, .0.age_s
    )]
    Held(Holding),
    /// A newer run with this epoch has taken over.
    #[error("a newer run of fmp (epoch {0}) has taken over this cluster; run `fmp plan` again when it has ended")]
    Overtaken(u64),
    /// Too few mains answer to exclude that another run is active.
    #[error(
        "only {answered} of {mains} mains answer, and {needed} must, to exclude that another run changes the cluster ({})",
        silence_reasons(.silent)
    )]
    NoMajority {
        /// The number of mains that answered.
        answered: usize,
        /// The number of mains that were asked.
        mains: usize,
        /// The number of mains that must answer.
        needed: usize,
        /// The mains that did not answer, each with the reason.
        silent: BTreeMap<NodeName, String>,
    },
}

impl Refused {
    /// Returns whether a majority of the mains will answer after all mains that are off were switched on. In this case the run
    /// may switch on machines without the lease, and takes the lease afterwards.
    pub fn ends_with_power(&self, is_off: impl Fn(&NodeName) -> bool) -> bool {
        match self {
            Self::NoMajority { answered, needed, silent, .. } => {
                answered + silent.keys().filter(|main| is_off(main)).count() >= *needed
            }
            Self::Held(_) | Self::Overtaken(_) => false,
        }
    }
}

fn silence_reasons(silent: &BTreeMap<NodeName, String>) -> String {
    silent.iter().map(|(main, why)| format!("{main}: {why}")).collect::<Vec<_>>().join("; ")
}

/// Returns the smallest majority of `mains`.
pub const fn majority(mains: usize) -> usize {
    mains / 2 + 1
}

/// Returns the epoch for a new run: one more than the newest epoch that any host has seen.
///
/// The lease has to be free on a majority of the mains. Every earlier run got its lease from a majority, so at least one main
/// knows its epoch, unless this main was replaced or cleaned. Therefore `newest_reported`, the newest epoch that any host has
/// reported, counts too: a host with a newer epoch would refuse all commands of this run. If no host has seen any run, the
/// epoch is 1.
///
/// # Errors
/// Returns why the run may not start. If the lease is held, the error names its holder.
pub fn next_epoch(glances: &BTreeMap<NodeName, Glance>, newest_reported: u64) -> Result<u64, Refused> {
    let (mut free, mut newest) = (0, newest_reported);
    let mut tally = RefusalReasons::new(glances.len());
    for (main, glance) in glances {
        match glance {
            Glance::Free { newest: seen } => {
                free += 1;
                newest = newest.max(*seen);
            }
            Glance::Held(holding) => {
                newest = newest.max(holding.record.epoch);
                tally.add_holder(holding);
            }
            Glance::Silent(why) => tally.add_silent_main(main, why),
        }
    }
    if glances.is_empty() || free >= majority(glances.len()) {
        Ok(newest.saturating_add(1))
    } else {
        Err(tally.refusal())
    }
}

/// Checks whether the answers grant the lease. They do if a majority of the mains has granted it, or if there is no main.
///
/// # Errors
/// Returns why the lease was refused. If another run holds the lease, the error names its holder.
pub fn decide(answers: &BTreeMap<NodeName, Answer>) -> Result<(), Refused> {
    let mut granted = 0;
    let mut tally = RefusalReasons::new(answers.len());
    for (main, answer) in answers {
        match answer {
            Answer::Granted => granted += 1,
            Answer::Held(holding) => tally.add_holder(holding),
            Answer::Overtaken(epoch) => tally.overtaken = tally.overtaken.max(Some(*epoch)),
            Answer::Silent(why) => tally.add_silent_main(main, why),
        }
    }
    if answers.is_empty() || granted >= majority(answers.len()) { Ok(()) } else { Err(tally.refusal()) }
}

/// Collects the reasons why a lease is refused.
struct RefusalReasons {
    mains: usize,
    holder: Option<Holding>,
    overtaken: Option<u64>,
    silent: BTreeMap<NodeName, String>,
}

impl RefusalReasons {
    const fn new(mains: usize) -> Self {
        Self { mains, holder: None, overtaken: None, silent: BTreeMap::new() }
    }

    /// Adds a holder of the lease. If there are several, the newest is kept.
    fn add_holder(&mut self, holding: &Holding) {
        if self.holder.as_ref().is_none_or(|other| other.record.epoch < holding.record.epoch) {
            self.holder = Some(holding.clone());
        }
    }

    fn add_silent_main(&mut self, main: &NodeName, why: &str) {
        self.silent.insert(main.clone(), why.to_owned());
    }

    fn refusal(self) -> Refused {
        let (mains, needed) = (self.mains, majority(self.mains));
        let answered = mains - self.silent.len();
        match (self.holder, self.overtaken) {
            (Some(holding), _) => Refused::Held(holding),
            (None, Some(epoch)) => Refused::Overtaken(epoch),
            (None, None) => Refused::NoMajority { answered, mains, needed, silent: self.silent },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mains<T: Clone>(answers: &[T]) -> BTreeMap<NodeName, T> {
        (1..).zip(answers).map(|(n, answer)| (format!("main-{n}").parse().unwrap(), answer.clone())).collect()
    }

    fn held(epoch: u64) -> Holding {
        let (holder, host) = ("ada".to_owned(), "desk".to_owned());
        let record = LeaseRecord { holder, host, pid: 4711, epoch, since: 1_700_000_000, instance: "boot.1".into() };
        Holding { record, age_s: 90 }
    }

    fn silent<T>(of: fn(String) -> T) -> T {
        of("no connection".into())
    }

    #[test]
    fn the_next_epoch_is_one_above_the_newest_of_all_mains() {
        let glances = [Glance::Free { newest: 3 }, Glance::Free { newest: 7 }, silent(Glance::Silent)];
        assert_eq!(next_epoch(&mains(&glances), 0), Ok(8));
    }

    #[test]
    fn the_next_epoch_is_above_the_newest_of_all_hosts() {
        let glances = [Glance::Free { newest: 0 }, Glance::Free { newest: 0 }];
        assert_eq!([30, 0].map(|newest_reported| next_epoch(&mains(&glances), newest_reported)), [Ok(31), Ok(1)]);
    }

    #[test]
    fn a_lease_on_a_minority_does_not_block_but_counts_for_the_epoch() {
        let glances = [Glance::Free { newest: 3 }, Glance::Held(held(9)), Glance::Free { newest: 3 }];
        assert_eq!(next_epoch(&mains(&glances), 0), Ok(10));
    }

    #[test]
    fn a_held_lease_names_its_holder_and_its_age() {
        let glances = [Glance::Held(held(9)), Glance::Held(held(9)), Glance::Free { newest: 8 }];
        let refused = next_epoch(&mains(&glances), 0).unwrap_err();
        assert_eq!(refused, Refused::Held(held(9)));
        let text = refused.to_string();
        assert!(["ada", "desk", "4711", "90 s"].iter().all(|part| text.contains(part)), "{text}");
    }

    #[test]
    fn without_answers_from_a_majority_of_mains_no_run_starts() {
        let glances = [Glance::Free { newest: 3 }, silent(Glance::Silent), silent(Glance::Silent)];
        let refused = next_epoch(&mains(&glances), 0).unwrap_err();
        assert!(matches!(refused, Refused::NoMajority { answered: 1, mains: 3, needed: 2, .. }), "{refused}");
    }

    #[test]
    fn a_majority_of_mains_grants_the_lease() {
        assert_eq!(decide(&mains(&[Answer::Granted, Answer::Granted, Answer::Held(held(2))])), Ok(()));
        assert_eq!(decide(&mains(&[Answer::Granted])), Ok(()));
    }

    #[test]
    fn half_of_the_mains_can_not_grant_the_lease() {
        let answers = [Answer::Granted, Answer::Overtaken(12)];
        assert_eq!(decide(&mains(&answers)), Err(Refused::Overtaken(12)));
        let answers = [Answer::Granted, Answer::Held(held(2)), silent(Answer::Silent)];
        assert_eq!(decide(&mains(&answers)), Err(Refused::Held(held(2))));
    }

    #[test]
    fn a_lease_allows_no_command_shortly_before_its_end_or_later() {
        let covered = [0, EXPIRY_MS - MARGIN_MS - 1, EXPIRY_MS - MARGIN_MS, EXPIRY_MS, u64::MAX - MARGIN_MS];
        assert_eq!(covered.map(|age| covers(7, 7_u64.saturating_add(age))), [true, true, false, false, false]);
    }

    #[test]
    fn the_first_run_starts_if_no_main_exists() {
        assert_eq!((next_epoch(&BTreeMap::new(), 0), decide(&BTreeMap::new())), (Ok(1), Ok(())));
    }
}
