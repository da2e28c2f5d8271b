//! The decisions of the safety rules, with the facts that each decision rests on.
//!
//! A [`Ground`] holds what one rule counted, as small data, and [`Ground::holds`] decides by that data alone. So the
//! decision can be repeated from the `Ground`, and no verdict says more than its facts. Only this module puts verdicts
//! into words.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use fmp_core::{NodeName, observed::Fact};
use serde::{Deserialize, Serialize};

/// The decision whether a set of disruptions is safe.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verdict {
    /// Everything that works now keeps working during the disruptions, as these grounds show. The list is empty if
    /// nothing exists yet that could be lost.
    Safe(Vec<Ground>),
    /// The disruptions would break something, and a person agreed to that loss.
    Consented {
        /// The consents that allow the disruptions, as `cluster.toml` has them: `outage main-1`.
        consents: BTreeSet<String>,
        /// The facts that each rule has counted.
        grounds: Vec<Ground>,
    },
    /// The disruptions would break something that works, or they can't be judged.
    Unsafe(Refusal),
}

impl Verdict {
    /// Whether the verdict allows the step to begin.
    pub const fn permits(&self) -> bool {
        match self {
            Self::Safe(_) | Self::Consented { .. } => true,
            Self::Unsafe(_) => false,
        }
    }
}

/// Why a disruption is not allowed now.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Refusal {
    /// The facts counted by the rule that refuses the disruption.
    pub ground: Ground,
    /// The consent that would allow the disruption. `None` if no consent can allow it.
    pub consent: Option<String>,
}

/// The facts that one safety rule has counted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "rule", deny_unknown_fields)]
pub enum Ground {
    /// Rule: an etcd that has a quorum keeps the quorum.
    Quorum {
        /// The health of every voter, by the name of its node. A voter whose address belongs to no node is listed by
        /// its peer URL.
        voters: BTreeMap<String, Health>,
        /// The voters that the disruptions take away.
        taken: BTreeSet<String>,
    },
    /// Rule: another apiserver answers during the disruptions.
    Apiservers {
        /// The health of every main's apiserver, by the name of the main.
        apiservers: BTreeMap<String, Health>,
        /// The mains whose apiserver the disruptions take away.
        taken: BTreeSet<String>,
    },
    /// Rule: the number of nodes that are away at the same time stays within a limit.
    Nodes {
        /// The number of nodes that the disruptions take away.
        taken: usize,
        /// How many of the nodes that the disruptions take away still serve: they are Ready, and FMP has not drained them.
        ready: usize,
        /// The number of nodes that are away for another reason: they are not Ready, or FMP has cordoned them.
        away: usize,
        /// How many of the nodes that `away` counts are Ready but cordoned by FMP.
        #[serde(default)]
        cordoned: usize,
        /// The first node that `away` counts.
        first: Option<NodeName>,
        /// The number of nodes that may be away at the same time.
        most: usize,
    },
    /// Rule: etcd changes one member at a time, and the other voters have a quorum.
    Membership {
        /// The nodes whose member is changed.
        changing: BTreeSet<NodeName>,
        /// The health of every voter, by the name of its node, or by its peer URL if no node has that address.
        voters: BTreeMap<String, Health>,
        /// The peer URL of a learner that belongs to no node in `changing`.
        learner: Option<String>,
    },
    /// The observation lacks the facts that a rule has to count.
    Unseen {
        /// The facts that are missing.
        what: Unseen,
        /// Why the facts are missing.
        why: String,
    },
}

/// The observed health of one voter or apiserver.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Health {
    /// The voter or apiserver answers.
    Healthy,
    /// The voter or apiserver is known not to answer.
    Unhealthy,
    /// The voter or apiserver could not be asked. A rule protects it like a healthy one, since it may be the last that
    /// works, but does not count it among those that stay.
    Unknown,
}

/// The facts that a rule has to count and the observation lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Unseen {
    /// The members of etcd.
    Members,
    /// Which apiservers answer.
    Apiservers,
    /// Which nodes are Ready.
    Nodes,
}

impl Health {
    /// Returns the health that an observed answer stands for.
    pub const fn of(answer: &Fact<bool>) -> Self {
        match answer {
            Fact::Known(true) => Self::Healthy,
            Fact::Known(false) => Self::Unhealthy,
            Fact::Absent | Fact::Unknown(_) => Self::Unknown,
        }
    }
}

/// The number of voters that must answer before etcd accepts a write: more than half of `voters`.
pub(super) const fn quorum(voters: usize) -> usize {
    voters / 2 + 1
}

impl Ground {
    /// Whether the rule allows the disruptions, judged by what was counted.
    ///
    /// A voter, apiserver or node that is known to be down may always be started again, since the start repairs it. A
    /// voter or apiserver that can't be seen may be the last that works. So it is protected like a healthy one, but
    /// counts like one that is down among those that stay.
    pub fn holds(&self) -> bool {
        match self {
            Self::Quorum { voters, taken } => {
                all_down(voters, taken) || healthy_without(voters, |name| taken.contains(name)) >= quorum(voters.len())
            }
            Self::Apiservers { apiservers, taken } => {
                all_down(apiservers, taken) || healthy_without(apiservers, |name| taken.contains(name)) > 0
            }
            Self::Nodes { taken, ready, away, most, .. } => *ready == 0 || away + taken <= *most,
            Self::Membership { changing, voters, learner } => {
                let changes = |name: &str| changing.iter().any(|node| node.as_str() == name);
                changing.len() <= 1 && learner.is_none() && healthy_without(voters, changes) >= quorum(voters.len())
            }
            Self::Unseen { .. } => false,
        }
    }
}

fn all_down(all: &BTreeMap<String, Health>, taken: &BTreeSet<String>) -> bool {
    taken.iter().filter_map(|name| all.get(name)).all(|health| *health == Health::Unhealthy)
}

fn healthy_without(all: &BTreeMap<String, Health>, without: impl Fn(&str) -> bool) -> usize {
    all.iter().filter(|(name, health)| **health == Health::Healthy && !without(name)).count()
}

/// Writes the condition that a step waits for if the rule refuses the step.
impl fmt::Display for Ground {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Quorum { voters, taken } => {
                let (quorum, total) = (quorum(voters.len()), voters.len());
                let stay = healthy_without(voters, |name| taken.contains(name));
                write!(f, "{quorum} of etcd's {total} voters stay healthy meanwhile, now {stay} would")
            }
            Self::Apiservers { .. } => f.write_str("another apiserver answers meanwhile"),
            Self::Nodes { taken, away, cordoned, first, most, .. } => {
                let nodes = if *most == 1 { "node is" } else { "nodes are" };
                write!(f, "at most {most} {nodes} away at once; ")?;
                let state = match cordoned {
                    0 => "not Ready",
                    all if all == away => "cordoned by fmp",
                    _ => "not Ready or cordoned by fmp",
                };
                match (first, away) {
                    (None, _) => write!(f, "{taken} would be"),
                    (Some(only), 0 | 1) => write!(f, "{only} is {state}"),
                    (Some(first), more) => write!(f, "{first} and {} more are {state}", more - 1),
                }
            }
            Self::Membership { changing, .. } if changing.len() > 1 => {
                f.write_str("one change of etcd's members is over before the next one begins")
            }
            Self::Membership { learner: Some(learner), .. } => {
                write!(f, "etcd's learner {learner} has its vote or is removed")
            }
            Self::Membership { changing, voters, learner: None } => {
                let changes = |name: &str| changing.iter().any(|node| node.as_str() == name);
                let (quorum, total, healthy) = (quorum(voters.len()), voters.len(), healthy_without(voters, changes));
                write!(f, "{quorum} of etcd's {total} voters are healthy without ")?;
                for (at, node) in changing.iter().enumerate() {
                    write!(f, "{}{node}", if at == 0 { "" } else { ", " })?;
                }
                write!(f, "; now {healthy}")
            }
            Self::Unseen { what, why } => {
                let what = match what {
                    Unseen::Members => "etcd's members are seen",
                    Unseen::Apiservers => "an apiserver answers",
                    Unseen::Nodes => "the API says which nodes are Ready",
                };
                write!(f, "{what}: {why}")
            }
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.ground)?;
        match &self.consent {
            Some(consent) => write!(f, ", or cluster.toml says `consent = [\"{consent}\"]`"),
            None => Ok(()),
        }
    }
}
