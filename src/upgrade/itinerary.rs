//! The hops of an upgrade that are left, for people: what each changes, who notices it, and how long it takes.

use std::{fmt, time::Duration};

use fmp_core::{
    KubeVersion,
    spec::Role,
    upgrade::{Hop, Part},
};
use fmp_plan::{
    Standing,
    step::Budget,
    upgrade::{HopPlan, describe, hop_of},
};

use crate::{Cluster, Result};

/// Seconds that a hop takes for each main or node, roughly as on the local machines if pods end at once.
const SECONDS_FOR_MAIN: u64 = 20;
const SECONDS_FOR_NODE: u64 = 15;

/// The hops that are left. Its text is a table.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Itinerary {
    /// The version to which the cluster is upgraded.
    pub to: KubeVersion,
    /// The hops, in their order.
    pub legs: Vec<Leg>,
}

/// One hop that is left.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Leg {
    /// The number of the hop, counted from the beginning of the upgrade.
    pub number: usize,
    /// What the hop changes.
    pub part: Part,
    /// The same with versions, such as `etcd 3.5.36 to 3.6.17`.
    pub change: String,
    /// An estimate of its duration, without the time that files need to reach the hosts and pods need to end.
    pub takes: Duration,
}

/// Returns the hops that are left. `None` if the cluster is not in an upgrade with several hops.
///
/// # Errors
/// The bundle lacks a version on the route.
///
/// # Example
/// ```
#[doc = in_folder!("route")]
/// let cluster = fmp::Cluster::open("cluster.toml")?;
/// let (_, planned) = cluster.observe_and_plan(fmp::observe::QuestionSet::Plan).await?;
/// let itinerary = fmp::upgrade::itinerary(&cluster, &planned)?.expect("the upgrade has several hops");
/// print!("{itinerary}");
/// assert_eq!(itinerary.legs.len(), 3);
/// # Ok(()) }
/// ```
pub fn itinerary(cluster: &Cluster, planned: &HopPlan) -> Result<Option<Itinerary>> {
    let route = cluster.route()?;
    let is_upgrade = planned.plan.standing() != Standing::InSync && hop_of(&planned.plan).is_some();
    let count = |role| cluster.spec.of_role(role).count() as u64;
    let at_once = planned.plan.budgets.get(&Budget::Works).map_or(1, |most| u64::from(*most).max(1));
    // The first node goes alone.
    let turns = 1 + (count(Role::Main) + count(Role::Work) - 1).div_ceil(at_once);
    let leg = |(number, pair): (usize, &[Hop])| {
        let part = pair[1].part;
        let seconds = if part == Part::Nodes { turns * SECONDS_FOR_NODE } else { count(Role::Main) * SECONDS_FOR_MAIN };
        Leg { number, part, change: describe(&pair[0], &pair[1]), takes: Duration::from_secs(seconds) }
    };
    let legs = (1..).zip(route.hops().windows(2)).filter(|(number, _)| *number >= planned.hop).map(leg).collect();
    Ok(is_upgrade.then_some(Itinerary { to: cluster.spec.kubernetes, legs }))
}

impl fmt::Display for Itinerary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let minutes = |time: Duration| time.as_secs().div_ceil(60);
        let counted = |count: usize, word: &str| format!("{count} {word}{}", if count == 1 { "" } else { "s" });
        let drains = counted(self.legs.iter().filter(|leg| leg.part == Part::Nodes).count(), "drain");
        let total = minutes(self.legs.iter().map(|leg| leg.takes).sum());
        let hops = counted(self.legs.len(), "hop");
        write!(f, "to Kubernetes {}: {hops}, {drains} of each node, at least {total} min", self.to)?;
        for Leg { number, part, change, takes } in &self.legs {
            let notices = if *part == Part::Nodes { "pods move to other nodes" } else { "API clients reconnect" };
            write!(f, "\n{number:>4}  {change:<33} {:>3} min  {notices}", minutes(*takes))?;
        }
        write!(
            f,
            "\n`fmp apply` carries out one plan, `fmp apply --yes` all of them.\nNo hop can be undone; docs/UPGRADES.md says what helps instead."
        )
    }
}
