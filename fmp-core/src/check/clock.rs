//! Checks of the hosts' clocks: whether a time service sets them, and whether they agree.

use std::{collections::BTreeMap, fmt};

use super::{CLUSTER, CheckedHost, finding};
use crate::{
    Finding, NodeName, Severity,
    observed::{ClockSync, HostFacts},
    profile::{Profile, TimeService},
};

pub(super) fn time_service(host: &CheckedHost<'_>) -> Vec<Finding> {
    let fix = "install and enable chrony or systemd-timesyncd, with a server that the host reaches";
    match (host.profile.host.time_service, host.facts.clock_sync) {
        (TimeService::Optional, _) | (TimeService::Required, ClockSync::Synchronised) => Vec::new(),
        (TimeService::Required, ClockSync::Unsynchronised) => {
            host.error(format!("no time service sets the clock, but {} requires one", host.requirement_source()), fix)
        }
        (TimeService::Required, ClockSync::Unknown) => {
            host.warning("whether a time service sets the clock is unknown".to_owned(), fix)
        }
    }
}

/// Reports hosts whose clock differs from that of most other hosts. Also reports if all hosts' clocks differ from the
/// clock of the operator's computer.
///
/// Each clock is compared with the median of all clocks, so a single wrong clock does not make the others look wrong.
pub(super) fn skew(profile: &Profile, hosts: &BTreeMap<&NodeName, &HostFacts>) -> Vec<Finding> {
    let mut offsets: Vec<i64> = hosts.values().map(|facts| facts.clock_offset_ms).collect();
    offsets.sort_unstable();
    let Some(median) = offsets.len().checked_sub(1).map(|last| offsets[last / 2]) else { return Vec::new() };
    let bound = profile.host.clock_skew_ms;
    let is_beyond_limit = |offset: i64| offset.unsigned_abs() > u64::from(bound);

    let differences = hosts.iter().map(|(name, facts)| (name, facts.clock_offset_ms - median));
    let host_findings = differences.filter(|(_, offset)| is_beyond_limit(*offset)).map(|(name, offset)| {
        let message = format!("the clock is {} most others, at most {bound} ms are allowed", ClockDifference(offset));
        finding(
            name,
            "clock",
            Severity::Error,
            message,
            "set the host's clock, then find out why no time service keeps it in sync".to_owned(),
        )
    });
    let operator_finding = is_beyond_limit(median).then(|| {
        let message = format!("the hosts' clocks are {} this computer's", ClockDifference(median));
        finding(CLUSTER, "clock", Severity::Warning, message, "set this computer's clock".to_owned())
    });
    host_findings.chain(operator_finding).collect()
}

/// The difference between two clocks in milliseconds, written in words.
struct ClockDifference(i64);

impl fmt::Display for ClockDifference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let side = if self.0 < 0 { "behind" } else { "ahead of" };
        write!(f, "{} ms {side}", self.0.unsigned_abs())
    }
}
