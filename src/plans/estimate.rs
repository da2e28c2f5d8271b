//! Estimates how long a plan takes: a simulated copy of the cluster carries it out once, without faults.

use std::{sync::Arc, sync::mpsc, thread, time::Duration};

use fmp_core::observed::Observation;
use fmp_plan::{
    Plan,
    render::{Timeline, Times},
};
use fmp_sim::{
    Case,
    rehearsal::{self, Calm},
    world::Pace,
};

use crate::Cluster;

/// How long a person waits for the estimate. The simulation of a usual cluster takes less than a second.
const PATIENCE: Duration = Duration::from_secs(3);

/// Returns the times of a plan. `None` if there are no steps, if the simulation does not end soon, or if its copy of the cluster
/// gets another plan.
pub(super) fn times(cluster: &Cluster, observed: &Observation, plan: &Plan) -> Option<(Times, Timeline)> {
    if plan.steps.is_empty() {
        return None;
    }
    let case = Case::new(cluster.spec.clone(), Arc::new(cluster.lock.clone())).ok()?;
    let case = case.keeping(cluster.unread_files().ok()?.clone()).with_checkout(cluster.checkout(observed));
    let (observed, steps) = (observed.clone(), plan.steps.clone());
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let case = Arc::new(case);
        let world = case.mirror_in_detail(&observed, Pace::Measured).ok();
        // The times of another plan would say nothing about this one.
        let world = world.filter(|world| rehearsal::plan(&case, world).is_ok_and(|theirs| theirs.steps == steps));
        _ = sender.send(world.and_then(|world| rehearsal::calm_with_timeline(&case, &world).ok()));
    });
    let (Calm { millis, without_api_ms, below_full_ms, .. }, timeline) = receiver.recv_timeout(PATIENCE).ok()??;
    Some((Times { total_ms: millis, without_api_ms, without_voter_ms: below_full_ms }, timeline))
}
