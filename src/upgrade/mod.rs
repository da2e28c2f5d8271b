//! What people are told about an upgrade besides its plan: its hops, its obstacles, and updates of the hosts.

mod itinerary;
mod system;

use fmp_core::observed::Observation;
use fmp_plan::upgrade::HopPlan;
pub use fmp_plan::verdict::Obstacles;
pub use itinerary::{Itinerary, Leg, itinerary};
pub use system::pending_updates;

use crate::{Cluster, Result, observe::QuestionSet};

/// Returns what would stop an upgrade. `None` if nothing would, or if no upgrade begins. Warnings are reported as notes.
///
/// # Errors
/// The cluster can't be observed.
#[deprecated(note = "`Cluster::observe_and_plan` returns the whole verdict")]
pub async fn obstacles(cluster: &Cluster, _observed: &Observation, planned: &HopPlan) -> Result<Option<Obstacles>> {
    let verdict = if planned.verdict.lacking.is_empty() {
        planned.verdict.clone()
    } else {
        cluster.observe_and_plan(QuestionSet::Requirements).await?.1.verdict
    };
    verdict.warnings.iter().for_each(|warning| cluster.note(warning));
    Ok(verdict.upgrade)
}
