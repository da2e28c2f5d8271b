//! How many bytes of programs and images the hosts have, for the progress of `fmp apply`.

use std::{sync::Arc, time::Duration};

use fmp_plan::{Action, Plan};
use fmp_providers::hosts::HostProvider;

/// The files that a plan brings to hosts.
#[derive(Debug, Clone)]
pub(crate) struct Files {
    hosts: Arc<HostProvider>,
    total_bytes: u64,
}

impl Files {
    /// The files of `plan`, which is about to be carried out.
    pub(crate) fn new(hosts: &Arc<HostProvider>, plan: &Plan) -> Self {
        let bytes = |action: &Action| match action {
            Action::Upload { bytes, .. } | Action::ImportImage { bytes, .. } | Action::StoreImage { bytes, .. } => {
                *bytes
            }
            _ => 0,
        };
        Self { hosts: hosts.clone(), total_bytes: plan.steps.iter().map(|step| bytes(&step.action)).sum() }
    }

    /// Returns the end of the line about a run that began `elapsed` ago. It is empty after the last file.
    pub(crate) fn progress(&self, elapsed: Duration) -> String {
        progress(self.hosts.delivered().bytes, self.total_bytes, elapsed)
    }

    /// Returns a sentence about the whole run, or `None` if no host has received a file.
    pub(crate) fn summary(hosts: &HostProvider) -> Option<String> {
        let delivered = hosts.delivered();
        let (all, relayed) = (amount(delivered.bytes), amount(delivered.relayed_bytes));
        (delivered.bytes > 0)
            .then(|| format!("hosts received {all} of programs and images, {relayed} of it from each other"))
    }
}

fn progress(arrived: u64, total: u64, elapsed: Duration) -> String {
    let (Some(left), true) = (total.checked_sub(arrived).filter(|left| *left > 0), arrived > 0) else {
        return String::new();
    };
    let speed = u128::from(arrived) * 1000 / elapsed.as_millis().max(1);
    let seconds = u128::from(left) / speed.max(1);
    let speed = amount(u64::try_from(speed).unwrap_or(u64::MAX));
    format!(", {} of {} sent, {speed}/s, {seconds} s left", amount(arrived), amount(total))
}

/// Writes a number of bytes for people, such as `3.67 GB`.
#[expect(clippy::cast_precision_loss, reason = "three digits are shown")]
fn amount(bytes: u64) -> String {
    match bytes {
        1_000_000_000.. => format!("{:.2} GB", bytes as f64 / 1e9),
        _ => format!("{:.1} MB", bytes as f64 / 1e6),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_line_has_the_bytes_the_speed_and_the_time_that_is_left() {
        let after = |arrived, seconds| progress(arrived, 3_670_000_000, Duration::from_secs(seconds));
        assert_eq!(after(670_000_000, 10), ", 670.0 MB of 3.67 GB sent, 67.0 MB/s, 44 s left");
        assert_eq!((after(0, 1), after(3_670_000_000, 60)), (String::new(), String::new()));
    }
}
