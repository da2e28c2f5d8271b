//! How long simulated machines need until started units and pods answer.

use serde::{Deserialize, Serialize};

use crate::{random::Stream, step_times::StepTimes};

/// How fast the machines of a world are.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Pace {
    /// Everything answers at once. This suits tests that check what happens and not when.
    Instant,
    /// About as fast as real machines, with rounded figures. These figures must never change, because the stories of all seeds
    /// depend on them.
    Machines,
    /// As fast as real machines were when [`StepTimes::measured`] was recorded.
    Measured,
}

/// Milliseconds until a unit answers, by the unit's name. Other units take [`OTHER_UNITS_MS`]. Measured on small virtual
/// machines and rounded.
const UNIT_START_MS: [(&str, u64); 5] = [
    ("etcd.service", 1_500),
    ("kube-apiserver.service", 4_000),
    ("kubelet.service", 2_500),
    ("containerd.service", 700),
    ("flanneld.service", 1_000),
];

const OTHER_UNITS_MS: u64 = 400;

/// Milliseconds until voters without a leader elect one: etcd's `--election-timeout`.
const ELECTION_MS: u64 = 1_000;

/// Milliseconds from the shutdown of a machine until it starts its units again.
const BOOT_MS: u64 = 60_000;

/// Milliseconds until a bound pod is ready if its image is already on the host.
const POD_START_MS: u64 = 3_000;

/// Milliseconds until a learner of a small etcd cluster has received all data.
const LEARNER_SYNC_MS: u64 = 2_000;

/// Milliseconds for which an etcd member must have been connected to another one before it trusts the connection: etcd's
/// `HealthInterval`.
const CONNECTION_MS: u64 = 5_000;

impl Pace {
    /// Milliseconds until a unit that starts now answers. `has_others` says whether units of the same name already answer on
    /// other hosts. `serial` makes the durations of several starts differ.
    pub(crate) fn unit(self, name: &str, has_others: bool, serial: u64) -> u64 {
        let round = || UNIT_START_MS.iter().find(|(unit, _)| *unit == name).map_or(OTHER_UNITS_MS, |(_, usual)| *usual);
        let measured = (self == Self::Measured).then(|| StepTimes::measured().unit(name, has_others)).flatten();
        self.varied_ms(measured.unwrap_or_else(round), serial)
    }

    /// Milliseconds until a learner of etcd has received all data.
    pub(crate) fn catch_up(self, serial: u64) -> u64 {
        self.varied_ms(LEARNER_SYNC_MS, serial)
    }

    /// Milliseconds for which all voters of etcd must have answered before etcd accepts a new member.
    pub(crate) const fn connection(self) -> u64 {
        match self {
            Self::Instant => 0,
            Self::Machines | Self::Measured => CONNECTION_MS,
        }
    }

    /// Milliseconds until voters without a leader elect one.
    pub(crate) fn election(self, serial: u64) -> u64 {
        self.varied_ms(ELECTION_MS, serial)
    }

    /// Milliseconds until a machine that reboots starts its units.
    pub(crate) fn boot(self, serial: u64) -> u64 {
        self.varied_ms(BOOT_MS, serial)
    }

    /// Milliseconds until a bound pod is ready.
    pub(crate) fn pod(self, serial: u64) -> u64 {
        self.varied_ms(POD_START_MS, serial)
    }

    /// A duration between three quarters and five quarters of `usual`, chosen by `serial`.
    fn varied_ms(self, usual: u64, serial: u64) -> u64 {
        match self {
            Self::Instant => 0,
            Self::Machines | Self::Measured => usual * 3 / 4 + Stream::of(serial).below(usual / 2 + 1),
        }
    }
}
