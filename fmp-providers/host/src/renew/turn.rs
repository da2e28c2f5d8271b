//! The turn of a main node: only one main renews its certificates at a time, and only while the cluster works.
//!
//! The turn is a Lease object. A main that does not work after the renewal keeps the Lease, so that the others keep their old
//! certificates for a day.

use std::time::{Duration, Instant};

use fmp_core::{
    host_program::{Problem, ProblemKind},
    resource::BACKDATED_S,
};
use serde_json::{Value, json};
use time::OffsetDateTime;

use super::{now, wait};
use crate::{
    answer::Answer as _,
    api::{Api, items, word},
};

const LEASES: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";

const LEASE: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/fmp-renewal";

/// The time in seconds after which another main may take over a turn that was not ended.
const LASTS_S: i64 = 24 * 60 * 60;

/// How long a main may need until it works with its new certificates.
const RECOVERY_LIMIT: Duration = Duration::from_mins(5);

const MAIN: &str = "node-role.kubernetes.io/control-plane";

/// The turn of this main node, which lasts until [`end`](Self::end).
pub(super) struct Turn<F>(F);

impl<F: Fn() -> Result<Api, Problem>> Turn<F> {
    /// Takes the turn for `node`. `connect` connects to the API server on this host.
    ///
    /// # Errors
    /// The cluster does not work, or another main has the turn.
    pub(super) fn take(connect: F, node: &str) -> Result<Self, Problem> {
        let api = connect()?;
        check_mains(&api)?;
        let wanted = lease(node);
        match api.create(LEASES, &wanted) {
            Err(problem) if problem.error == ProblemKind::Changed => take_over(&api, node, wanted)?,
            answer => _ = answer?,
        }
        Ok(Self(connect))
    }

    /// Ends the turn as soon as the cluster works with the new certificates. Each attempt makes a new connection, for which client
    /// and server read their certificates again.
    pub(super) fn end(self) -> Result<(), Problem> {
        let end = Instant::now() + RECOVERY_LIMIT;
        wait(end, || {
            let api = (self.0)()?;
            check_mains(&api)?;
            api.delete(LEASE).map(drop)
        })
    }
}

fn lease(node: &str) -> Value {
    let since = api_time(now()).replace('Z', ".000000Z");
    json!({
        "apiVersion": "coordination.k8s.io/v1",
        "kind": "Lease",
        "metadata": {"name": "fmp-renewal", "namespace": "kube-system"},
        "spec": {"holderIdentity": node, "leaseDurationSeconds": LASTS_S, "acquireTime": since, "renewTime": since},
    })
}

/// Takes a turn that `node` has already, or that has expired.
fn take_over(api: &Api, node: &str, mut wanted: Value) -> Result<(), Problem> {
    let found = api.get(LEASE)?;
    let spec = &found["spec"];
    let has_expired = spec["renewTime"].as_str().is_none_or(|since| *since < *api_time(now() - LASTS_S));
    let holder = word(&spec["holderIdentity"]);
    if holder != node && !has_expired {
        return Err(later(format!("{holder} is renewing its certificates, or has not worked since it did")));
    }
    wanted["metadata"]["resourceVersion"] = found["metadata"]["resourceVersion"].clone();
    api.replace(LEASE, &wanted).map(drop)
}

/// Checks that all mains work, and that this host's clock is right. The API server reads the Nodes from a majority of etcd's
/// members.
fn check_mains(api: &Api) -> Result<(), Problem> {
    let nodes = api.list("/api/v1/nodes")?;
    match items(&nodes).find_map(|node| problem(node, now())) {
        Some(why) => Err(later(why)),
        None => Ok(()),
    }
}

/// Returns a problem of `node` that prevents the renewal on all mains. Only problems of mains count. A kubelet reports the time
/// of its clock every five minutes.
fn problem(node: &Value, now: i64) -> Option<String> {
    let mut conditions = node["status"]["conditions"].as_array().into_iter().flatten();
    let ready = conditions.find(|condition| condition["type"] == "Ready");
    let (name, is_main) = (word(&node["metadata"]["name"]), !node["metadata"]["labels"][MAIN].is_null());
    let heard = ready.and_then(|ready| ready["lastHeartbeatTime"].as_str()).unwrap_or_default();
    if !is_main {
        None
    } else if ready.is_none_or(|ready| ready["status"] != "True") {
        Some(format!("{name} is not Ready"))
    } else if *heard < *api_time(now - BACKDATED_S) || *heard > *api_time(now + BACKDATED_S) {
        Some(format!("the clocks of this host and of {name} differ"))
    } else {
        None
    }
}

fn later(why: String) -> Problem {
    Problem::new(ProblemKind::Unavailable, why)
}

/// A time as the API writes it, such as `2026-01-31T23:59:58Z`. Such texts are sorted by time.
fn api_time(unix_s: i64) -> String {
    let time = OffsetDateTime::from_unix_timestamp(unix_s).unwrap_or(OffsetDateTime::UNIX_EPOCH);
    let (year, month, day) = time.to_calendar_date();
    let (hour, minute, second) = time.to_hms();
    format!("{year:04}-{:02}-{day:02}T{hour:02}:{minute:02}:{second:02}Z", u8::from(month))
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_769_903_998;

    fn node(label: &str, ready: &str, heard: i64) -> Value {
        let ready = json!({"type": "Ready", "status": ready, "lastHeartbeatTime": api_time(heard)});
        json!({"metadata": {"name": "x", "labels": {label: ""}}, "status": {"conditions": [ready]}})
    }

    #[test]
    fn mains_wait_for_each_other_and_for_the_right_time() {
        assert_eq!(api_time(NOW), "2026-01-31T23:59:58Z");
        assert_eq!(problem(&node(MAIN, "True", NOW - 300), NOW), None);
        assert_eq!(problem(&node("worker", "False", 0), NOW), None);
        assert_eq!(problem(&node(MAIN, "Unknown", NOW), NOW).unwrap(), "x is not Ready");
        for wrong in [NOW - 3601, NOW + 3601] {
            let why = problem(&node(MAIN, "True", wrong), NOW).unwrap();
            assert_eq!(why, "the clocks of this host and of x differ");
        }
    }
}
