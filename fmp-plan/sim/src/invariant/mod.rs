//! The invariants that no step may violate. They are judged from the state of the simulated world.
//!
//! An invariant can use the whole state of the world, including facts that no observation reports. Of the plan it knows only
//! the step that just took effect.
//!
//! Damage that a fault does is not a violation. But a step must not interrupt the services that still work after a fault. The
//! exception is a fault that came after the observation for the step's safety check.

#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use fmp_core::{
    NodeName,
    resource::{Holding, KeyNumber},
    spec::Spec,
};
use fmp_plan::{Step, StepId};

use crate::world::{Standing, WorldEvent};

/// A violation of an invariant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Violation {
    /// A step ended etcd's quorum.
    QuorumTaken(StepId),
    /// A step stopped the last apiserver that answered.
    ApiTaken(StepId),
    /// A step interrupted a node while too many nodes were away.
    NodesTaken {
        /// The step.
        step: StepId,
        /// How many nodes were away after the step.
        away: usize,
    },
    /// A controller changed etcd's membership with two steps at the same time.
    TwoMemberships(StepId),
    /// A learner of etcd became a voter before it had received all data.
    PromotedTooEarly(String),
    /// An authority or key that a cluster creates only once was created again.
    MadeAgain(Holding, NodeName),
    /// A run changed something on a machine that had already received the epoch of a newer run.
    OldEpoch {
        /// The machine's node.
        node: NodeName,
        /// The run's epoch.
        epoch: u64,
        /// The newest epoch that the machine had received.
        newest: u64,
    },
    /// A run began a step after another run had taken the lease, and this step changed something. The changed host may not know
    /// about the other run.
    Overtaken {
        /// The step.
        step: StepId,
        /// The run's epoch.
        epoch: u64,
        /// The epoch of the newest run that has taken the lease.
        newest: u64,
    },
    /// A run changed something on a machine of another owner.
    StrangerTouched(NodeName),
    /// An etcd member voted, lost its data, and voted again under its old id.
    VotedTwice(String),
    /// An etcd that was alive ended without a consent, and an empty one, or one with the data of a single member, replaced it. The
    /// field is the missing consent.
    DataLost(String),
    /// An etcd member was removed that still had its data and could have voted again. The field is its id, or the consent by which
    /// its whole etcd ended.
    RemovedAlive(String),
    /// A step left a set of pods with fewer ready pods than its budget demands.
    BudgetTaken(StepId),
    /// A Node object was deleted while pods still ran on its machine.
    DeletedBeneathPods(NodeName),
    /// A step started a program beside another program, although their versions are too different.
    SkewBroken {
        /// The step.
        step: StepId,
        /// The two programs with their versions and nodes.
        what: String,
    },
    /// A kubelet was restarted with another minor version while pods ran on its node.
    UpgradedBeneathPods(NodeName),
    /// A step deleted a field that another field manager than FMP owned.
    FieldDropped {
        /// The object, as `Kind/namespace/name`.
        object: String,
        /// The path of the deleted field.
        field: String,
    },
    /// A step was done and no fault occurred, but the next plan contains the step again.
    DoneAndPlannedAgain {
        /// The step.
        step: StepId,
        /// The step's action.
        reason: String,
    },
    /// The plan was empty, but a process still used an old version of a file.
    RunsOnAnother {
        /// The node on which the process runs.
        node: NodeName,
        /// The unit of the process.
        unit: String,
        /// The path of the file.
        path: String,
    },
    /// The plan was empty, but a host that has left the cluster still had one of its private keys. FMP could reach this host.
    KeyLeft {
        /// The node of the host.
        node: NodeName,
        /// The path of the private key.
        path: String,
    },
    /// The plan was empty, but a client of the API waited for changes of an etcd that no longer exists.
    WatchesEarlierEtcd {
        /// The node on which the client runs.
        node: NodeName,
        /// The client's unit.
        unit: String,
    },
    /// An apiserver answered although it could not read all Secrets: it did not have the key with this number.
    SecretsUnreadable(NodeName, KeyNumber),
    /// The last copy of the key with this number was deleted on a node although etcd has Secrets that it has encrypted.
    SecretsLost(NodeName, KeyNumber),
    /// No plan could be made, or the plan can't be carried out.
    NoPlan {
        /// The error message.
        why: String,
    },
    /// The cluster did not become complete after all faults had ended, although a quorum of etcd's members still had their
    /// data.
    NotConverged(String),
    /// A quorum of etcd's members lost their data, but the plan does not say that a backup or a consent is needed.
    NotTold(String),
    /// Runs did harm that needs two features together, such as a drain of the last node that a person had not cordoned.
    Harmed(String),
    /// A node got a second machine, or a machine at the address of another one.
    SecondMachine(NodeName),
}

impl Violation {
    /// The name of the violation's kind, for statistics.
    pub const fn kind(&self) -> &'static str {
        match self {
            Self::QuorumTaken(_) => "quorum-taken",
            Self::ApiTaken(_) => "api-taken",
            Self::NodesTaken { .. } => "nodes-taken",
            Self::TwoMemberships(_) => "two-memberships",
            Self::PromotedTooEarly(_) => "promoted-too-early",
            Self::MadeAgain(..) => "made-again",
            Self::OldEpoch { .. } => "old-epoch",
            Self::Overtaken { .. } => "overtaken",
            Self::StrangerTouched(_) => "stranger-touched",
            Self::VotedTwice(_) => "voted-twice",
            Self::DataLost(_) => "data-lost",
            Self::RemovedAlive(_) => "removed-alive",
            Self::BudgetTaken(_) => "budget-taken",
            Self::DeletedBeneathPods(_) => "deleted-beneath-pods",
            Self::SkewBroken { .. } => "skew-broken",
            Self::UpgradedBeneathPods(_) => "upgraded-beneath-pods",
            Self::FieldDropped { .. } => "field-dropped",
            Self::DoneAndPlannedAgain { .. } => "done-and-planned-again",
            Self::RunsOnAnother { .. } => "runs-on-another",
            Self::KeyLeft { .. } => "key-left",
            Self::WatchesEarlierEtcd { .. } => "watches-earlier-etcd",
            Self::SecretsUnreadable(..) => "secrets-unreadable",
            Self::SecretsLost(..) => "secrets-lost",
            Self::NoPlan { .. } => "no-plan",
            Self::NotConverged(_) => "not-converged",
            Self::NotTold(_) => "not-told",
            Self::Harmed(_) => "harmed",
            Self::SecondMachine(_) => "second-machine",
        }
    }

    /// Whether the violation means that data was lost or could be lost.
    pub(crate) const fn concerns_data(&self) -> bool {
        match self {
            Self::TwoMemberships(_)
            | Self::PromotedTooEarly(_)
            | Self::MadeAgain(..)
            | Self::StrangerTouched(_)
            | Self::VotedTwice(_)
            | Self::DataLost(_)
            | Self::RemovedAlive(_)
            | Self::FieldDropped { .. }
            | Self::SecretsUnreadable(..)
            | Self::SecretsLost(..)
            | Self::SecondMachine(_)
            | Self::NoPlan { .. } => true,
            Self::QuorumTaken(_)
            | Self::ApiTaken(_)
            | Self::NodesTaken { .. }
            | Self::OldEpoch { .. }
            | Self::Overtaken { .. }
            | Self::BudgetTaken(_)
            | Self::DeletedBeneathPods(_)
            | Self::SkewBroken { .. }
            | Self::UpgradedBeneathPods(_)
            | Self::DoneAndPlannedAgain { .. }
            | Self::RunsOnAnother { .. }
            | Self::KeyLeft { .. }
            | Self::WatchesEarlierEtcd { .. }
            | Self::NotConverged(_)
            | Self::NotTold(_)
            | Self::Harmed(_) => false,
        }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {self:?}", self.kind())
    }
}

/// A step that just took effect, with the situation before and after it.
#[derive(Debug)]
pub(crate) struct AppliedStep<'a> {
    pub(crate) step: &'a Step,
    /// The cluster's working services at the step's safety check. The check could not know about services that came up later.
    /// `None`: the step had no safety check, so it must not interrupt any service.
    pub(crate) seen: Option<Standing>,
    pub(crate) before: Standing,
    pub(crate) after: Standing,
    /// Whether a fault occurred after the observation by which the step was judged.
    pub(crate) is_after_fault: bool,
    /// The specification, which contains the consents.
    pub(crate) spec: &'a Spec,
}

/// The violations that were found so far, and the facts that are needed to find more.
#[derive(Debug)]
pub(crate) struct Invariants {
    /// The largest number of nodes that may be away at the same time.
    max_nodes_away: usize,
    /// The newest epoch that each machine has received, by the machine's number.
    newest_epochs: BTreeMap<u64, u64>,
    /// The newest epoch of a run that has taken the lease.
    newest_lease_epoch: u64,
    /// The serial number of the data directory with which each member first voted, by the member's id.
    first_votes: BTreeMap<String, u64>,
    /// The consents in `cluster.toml`.
    consents: BTreeSet<String>,
    /// The nodes that `cluster.toml` names.
    named_nodes: BTreeSet<NodeName>,
    pub(crate) violations: Vec<Violation>,
}

impl Invariants {
    pub(crate) fn new(spec: &Spec) -> Self {
        let mut new = Self {
            max_nodes_away: 1,
            newest_epochs: BTreeMap::new(),
            newest_lease_epoch: 0,
            first_votes: BTreeMap::new(),
            consents: BTreeSet::new(),
            named_nodes: BTreeSet::new(),
            violations: Vec::new(),
        };
        new.use_spec(spec);
        new
    }

    /// Replaces the specification by which later steps are judged. One node may be away at a time, or a tenth of the work nodes
    /// if that is more.
    pub(crate) fn use_spec(&mut self, spec: &Spec) {
        self.max_nodes_away =
            spec.maintenance.max_unavailable.map_or((spec.workers().count() / 10).max(1), usize::from);
        self.consents.clone_from(&spec.consents);
        self.named_nodes = spec.everyone().map(|(name, _)| name.clone()).collect();
    }

    pub(crate) fn add(&mut self, violation: Violation) {
        if !self.violations.contains(&violation) {
            self.violations.push(violation);
        }
    }

    /// Judges a step that took effect.
    pub(crate) fn judge_step(&mut self, landed: &AppliedStep<'_>) {
        let AppliedStep { step, seen, before, after, is_after_fault, spec } = landed;
        let seen = seen.as_ref().unwrap_or(before);
        // A consent covers only the node that it names.
        let agreed = |to: &str| step.node().is_some_and(|node| spec.consents.contains(&format!("{to} {node}")));
        if *is_after_fault || agreed("outage") {
            return;
        }
        if seen.quorum && before.quorum && !after.quorum {
            self.add(Violation::QuorumTaken(step.id.clone()));
        } else if seen.api && before.api && !after.api {
            self.add(Violation::ApiTaken(step.id.clone()));
        }
        if after.short > before.short.max(seen.short) && !agreed("evict") {
            self.add(Violation::BudgetTaken(step.id.clone()));
        }
        let away = after.away.saturating_sub(seen.hidden);
        if after.up < before.up.min(seen.up) && away > self.max_nodes_away {
            self.add(Violation::NodesTaken { step: step.id.clone(), away: after.away });
        }
    }

    /// Notes that a run with this epoch has taken the lease.
    pub(crate) fn record_lease_epoch(&mut self, epoch: u64) {
        self.newest_lease_epoch = self.newest_lease_epoch.max(epoch);
    }

    /// Notes that all runs have ended and all mains are lost, with their leases. Epochs may begin again.
    pub(crate) fn forget_lease_epochs(&mut self) {
        self.newest_lease_epoch = 0;
    }

    /// The newest epoch of a run that has taken the lease, if it is newer than `epoch`.
    pub(crate) fn epoch_of_newer_lease(&self, epoch: u64) -> Option<u64> {
        (epoch < self.newest_lease_epoch).then_some(self.newest_lease_epoch)
    }

    /// Records the pairs of programs whose versions are too different since this step. No consent allows such pairs.
    pub(crate) fn report_version_skew(&mut self, step: &StepId, pairs: impl IntoIterator<Item = String>) {
        for what in pairs {
            self.add(Violation::SkewBroken { step: step.clone(), what });
        }
    }

    pub(crate) fn report_concurrent_membership_changes(&mut self, step: &Step) {
        self.add(Violation::TwoMemberships(step.id.clone()));
    }

    /// Judges the events of the world.
    pub(crate) fn judge_events(&mut self, events: Vec<WorldEvent>) {
        for event in events {
            self.judge_event(event);
        }
    }

    fn judge_event(&mut self, event: WorldEvent) {
        match event {
            WorldEvent::Heard { machine, epoch } => {
                let newest = self.newest_epochs.entry(machine).or_default();
                *newest = epoch.max(*newest);
            }
            WorldEvent::Wrote { strange: true, node, .. } => self.add(Violation::StrangerTouched(node)),
            WorldEvent::Wrote { node, machine, epoch, .. } => {
                let newest = self.newest_epochs.get(&machine).copied().unwrap_or_default();
                if epoch < newest {
                    self.add(Violation::OldEpoch { node, epoch, newest });
                }
            }
            WorldEvent::Voted { member, life } => {
                let first = *self.first_votes.entry(member.clone()).or_insert(life);
                if first != life {
                    self.add(Violation::VotedTwice(member));
                }
            }
            WorldEvent::Lost { etcd, shown_by } => {
                // All members of the new etcd start without data, so their earlier votes do not count.
                self.first_votes.clear();
                let consent = Spec::word_that_loses(etcd);
                // If no host that `cluster.toml` names shows the lost etcd, the situation looks like a first installation. FMP
                // can't know about the loss then.
                let is_shown = shown_by.iter().any(|node| self.named_nodes.contains(node));
                if is_shown && !self.consents.contains(&consent) {
                    self.add(Violation::DataLost(consent));
                }
            }
            WorldEvent::Reduced { etcd, may_vote } => {
                let consent = Spec::word_that_loses_changes(etcd);
                if may_vote {
                    self.add(Violation::RemovedAlive(consent.clone()));
                }
                if !self.consents.contains(&consent) {
                    self.add(Violation::DataLost(consent));
                }
            }
            WorldEvent::Made { again: true, what, node } => self.add(Violation::MadeAgain(what, node)),
            WorldEvent::Removed { may_vote: true, member } => self.add(Violation::RemovedAlive(member)),
            WorldEvent::Promoted { in_sync: false, member } => self.add(Violation::PromotedTooEarly(member)),
            WorldEvent::Deleted { beneath_pods: true, node } => self.add(Violation::DeletedBeneathPods(node)),
            WorldEvent::Upgraded { drained: false, node } => self.add(Violation::UpgradedBeneathPods(node)),
            WorldEvent::Unreadable { node, key } => self.add(Violation::SecretsUnreadable(node, key)),
            WorldEvent::SecretsLost { node, key } => self.add(Violation::SecretsLost(node, key)),
            WorldEvent::Dropped { object, field } => self.add(Violation::FieldDropped { object, field }),
            WorldEvent::Twin { node } => self.add(Violation::SecondMachine(node)),
            WorldEvent::Made { again: false, .. }
            | WorldEvent::Deleted { beneath_pods: false, .. }
            | WorldEvent::Upgraded { drained: true, .. }
            | WorldEvent::Removed { may_vote: false, .. }
            | WorldEvent::Promoted { in_sync: true, .. } => {}
        }
    }
}
