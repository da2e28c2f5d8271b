//! What people are told about an upgrade besides its plan: its hops, its obstacles, and updates of the hosts.

mod itinerary;
mod system;

use fmp_core::observed::{Fact, Observation};
use fmp_plan::upgrade::HopPlan;
pub use fmp_plan::verdict::Obstacles;
pub use itinerary::{Itinerary, Leg, itinerary};
pub use system::pending_updates;

use crate::{
    Cluster, Result,
    observe::{self, QuestionSet},
};

/// Returns what would stop an upgrade. `None` if nothing would, or if no upgrade begins. Asks the cluster for the facts that
/// `observed` lacks, and reports warnings as notes. [`Cluster::observe_and_plan`] returns the whole verdict.
///
/// # Errors
/// The cluster can't be observed.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub async fn obstacles(cluster: &Cluster, observed: &Observation, planned: &HopPlan) -> Result<Option<Obstacles>> {
    let for_checkout = cluster.planner()?.with_checkout(cluster.checkout(observed));
    if !for_checkout.goal().is_before_hop(observed, planned) {
        return Ok(None);
    }
    let (mut observed, checked) = (observed.clone(), cluster.observe(QuestionSet::Requirements).await?);
    for (node, host) in &mut observed.observed.hosts {
        if let (Fact::Known(host), Some(checked)) = (host, checked.host(node)) {
            host.health.clone_from(&checked.health);
        }
    }
    let (_, HopPlan { verdict, .. }) =
        observe::plan(&cluster.connections()?.providers, &for_checkout, observed).await?;
    verdict.warnings.iter().for_each(|warning| cluster.note(warning));
    Ok(verdict.upgrade)
}
