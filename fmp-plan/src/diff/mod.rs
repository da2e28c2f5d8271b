//! Compares each wanted resource with its observed state.
//!
//! The order of changes is decided elsewhere: a [`Delta`] says only what has to be done to one resource. If a fact is missing
//! for this decision, the result is [`Delta::Blocked`] with this fact, never a guess.

mod certificate;
mod derived;
mod earlier;
mod encryption;
mod etcd;
mod extensions;
mod file;
pub(crate) mod handover;
mod image;
mod machine;
mod node_object;
mod objects;
mod package;
mod provisioning;
mod share;
mod system;
mod trust;
mod trusted;
mod unit;
mod unwanted;
mod view;
mod volume;

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{
    NodeName,
    graph::{Desired, Handle},
    manifest::Unread,
    observed::{Details, DryRun, Fact, Observed},
    resource::{Capability, Resource, Scope, Text},
    role::paths::{
        key,
        unit::{FLANNELD, KUBELET},
    },
    spec::{Node, Spec},
};

pub(crate) use certificate::{DAY_S, authority_expiry_notes, binding_before};
pub(crate) use earlier::note_about_earlier_values;
use etcd::removal_obstacle;
pub(crate) use etcd::{Joining, member_facts, notes::ETCD_NOTE};
pub(crate) use node_object::release_waiting_nodes;
use objects::known_api;
pub(crate) use objects::{Records, pending_manifest};
pub(crate) use package::Installing;
pub use provisioning::check_place_of_machine;
pub(crate) use provisioning::notes_about_machines;
pub(crate) use share::SHARE_ID;
pub(crate) use system::updates_and_reboots;
use trust::was_read;
pub(crate) use trust::{Holders, TrustMap};
pub(crate) use unit::{runtime_behind_drain, takes_up};
pub(crate) use unwanted::{
    DROPPED_KEYS, is_deleted_at_once, notes_about_unnamed, order_of_deletions, unnamed_members, unnamed_nodes,
};
pub(crate) use view::{HostView, NOT_ASKED, wanted_file};

use crate::{
    action::{Action, CertificateIssue, Evict, FileRemoval, FileWrite, TrustItem},
    fact::FactKey,
    plan::{Note, Reason, Verb, Waiting},
    safety,
};

/// The difference between a wanted resource and its observed state.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Delta {
    /// The resource is as wanted.
    InSync,
    /// The resource differs or can't be compared, and nothing can be done before `until` holds.
    Blocked {
        /// The missing fact or consent.
        until: String,
    },
    /// The resource has to change. This rare case is in a `Box`, to keep the list of all deltas small.
    Work(Box<Work>),
}

/// A change to one resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Work {
    pub(crate) verb: Verb,
    pub(crate) why: Vec<Reason>,
    pub(crate) diff: Option<String>,
    pub(crate) task: Task,
    pub(crate) facts: Vec<FactKey>,
    /// The capabilities that the change interrupts. Empty if nothing works that could be interrupted.
    pub(crate) disrupts: BTreeSet<Capability>,
    /// The consents in `cluster.toml` that allow this change.
    pub(crate) consents: BTreeSet<String>,
    /// The texts that the change writes.
    pub(crate) texts: Vec<Text>,
}

/// A difference that belongs to no wanted resource. In most cases something exists that is no longer wanted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Extra {
    /// The resource or node that differs: `work-1/unit/fmp-entrance.service`, or a whole node.
    pub(crate) id: String,
    /// The node that the difference belongs to.
    pub(crate) node: Option<NodeName>,
    pub(crate) delta: Delta,
}

/// The work on one resource, before it is divided into steps.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Task {
    /// A separate step with this action.
    One(Action),
    /// A file for the host's `files` step.
    Write(FileWrite),
    /// A shared value for the host's `trust` step.
    Trust(TrustItem),
    /// A certificate for the host's `certificates` step.
    Issue(CertificateIssue),
    /// A package for the host's `packages` step.
    Install(Installing),
    /// A step for a unit. The host's `files` step removes the drop-ins in `remove`.
    Unit { action: Action, remove: Vec<FileRemoval>, pods: Pods },
    /// Several steps, one after the other. Each has the last part of its name and its action. If the steps remove something,
    /// each of them is shown as a separate change, with its own reason in `why`.
    Chain(Vec<(&'static str, Action)>),
}

/// What happens to the pods of a node while a unit restarts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Pods {
    /// The pods keep running.
    Stay,
    /// The pods are evicted before the restart, and the node gets new pods afterwards.
    Leave(Evict),
}

/// The two sides of the comparison: what is wanted, and what was observed.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Sides<'a> {
    pub(crate) spec: &'a Spec,
    pub(crate) desired: &'a Desired,
    pub(crate) observed: &'a Observed,
    pub(crate) trust: &'a TrustMap,
    pub(crate) release: &'a Release,
}

impl<'a> Sides<'a> {
    /// The nodes whose hosts may exist and did not answer.
    fn silent_nodes(self) -> impl Iterator<Item = (&'a NodeName, &'a Node)> {
        self.spec
            .nodes
            .iter()
            .filter(move |(name, _)| matches!(self.observed.hosts.get(*name), Some(Fact::Unknown(_)) | None))
    }
}

/// What the planner knows about the bundle, the route and the API, besides the wanted resources.
#[derive(Debug, Clone, Default)]
pub(crate) struct Release {
    pub(crate) etcd: safety::EtcdReleases,
    /// Whether the bundle has containerd 2 or later.
    pub(crate) has_containerd_2: bool,
    /// Whether further hops of an upgrade follow this plan.
    pub(crate) has_later_hops: bool,
    /// What the API says about manifests, by the key of the object.
    pub(crate) dry_runs: BTreeMap<String, DryRun>,
    /// What hypervisors and BMCs say about machines. The other details are left out.
    pub(crate) machines: Details,
}

impl From<Work> for Delta {
    fn from(work: Work) -> Self {
        Self::Work(Box::new(work))
    }
}

impl From<Result<Option<Work>, String>> for Delta {
    /// Makes a delta from the work that is needed, if any, or from the condition that the work waits for.
    fn from(work: Result<Option<Work>, String>) -> Self {
        match work {
            Ok(work) => work.map_or(Self::InSync, Self::from),
            Err(until) => Self::Blocked { until },
        }
    }
}

impl Delta {
    pub(crate) fn work(&self) -> Option<&Work> {
        match self {
            Self::Work(work) => Some(work),
            Self::InSync | Self::Blocked { .. } => None,
        }
    }

    /// Whether this plan only removes a wanted resource, which comes back with a later plan.
    pub(crate) fn only_removes(&self) -> bool {
        self.work().is_some_and(|work| work.verb == Verb::Remove)
    }

    /// Whether resources that depend on this one have to wait for a later plan.
    pub(crate) fn holds_up_others(&self) -> bool {
        matches!(self, Self::Blocked { .. }) || self.only_removes()
    }

    /// Blocks a change that is not safe now, or adds the consents that allow the change.
    pub(crate) fn block_if_unsafe(&mut self, sides: Sides<'_>, nodes: &safety::Nodes<'_>) {
        let Self::Work(work) = self else { return };
        match safety::permit_among(sides.spec, sides.observed, nodes, &work.disrupts) {
            safety::Verdict::Safe(_) => {}
            safety::Verdict::Consented { consents, .. } => work.consents.extend(consents),
            safety::Verdict::Unsafe(refusal) => *self = Self::blocked(refusal.to_string()),
        }
        if let Some(node) = self.work().and_then(Work::drained_node) {
            self.require(safety::permit_drain(sides.spec, sides.observed, node, &[]));
        }
    }

    /// Adds the consent that a safety rule has used, or blocks the change with the rule's condition.
    pub(crate) fn require(&mut self, permit: Result<Option<String>, String>) {
        match (&mut *self, permit) {
            (Self::Work(work), Ok(consent)) => work.consents.extend(consent),
            (Self::Work(_), Err(until)) => *self = Self::Blocked { until },
            (Self::InSync | Self::Blocked { .. }, _) => {}
        }
    }

    fn blocked(until: impl Into<String>) -> Self {
        Self::Blocked { until: until.into() }
    }
}

impl Work {
    fn new(verb: Verb, task: Task, facts: Vec<FactKey>) -> Self {
        let (disrupts, consents) = (BTreeSet::new(), BTreeSet::new());
        Self { verb, why: Vec::new(), diff: None, task, facts, disrupts, consents, texts: Vec::new() }
    }

    /// The node whose pods this work evicts.
    fn drained_node(&self) -> Option<&NodeName> {
        let drains = match &self.task {
            Task::Unit { pods, .. } => *pods != Pods::Stay,
            Task::Chain(links) => links.iter().any(|(_, action)| matches!(action, Action::DrainNode { .. })),
            Task::One(_) | Task::Write(_) | Task::Trust(_) | Task::Issue(_) | Task::Install(_) => false,
        };
        self.disrupts
            .iter()
            .find_map(|what| if let Capability::Pods(node) = what { drains.then_some(node) } else { None })
    }

    fn with_reasons(mut self, why: impl IntoIterator<Item = Reason>) -> Self {
        self.why.extend(why);
        self
    }

    fn with_disruptions(mut self, disrupts: BTreeSet<Capability>) -> Self {
        self.disrupts = disrupts;
        self
    }

    fn with_consents(mut self, consents: impl IntoIterator<Item = String>) -> Self {
        self.consents.extend(consents);
        self
    }

    fn with_diff(mut self, diff: Option<String>) -> Self {
        self.diff = diff;
        self
    }

    fn with_texts(mut self, texts: impl IntoIterator<Item = Text>) -> Self {
        self.texts.extend(texts);
        self
    }
}

impl Extra {
    fn new(node: Option<&NodeName>, key: &str, delta: impl Into<Delta>) -> Self {
        let scope = node.map_or("cluster", NodeName::as_str);
        Self { id: format!("{scope}/{key}"), node: node.cloned(), delta: delta.into() }
    }

    /// The entry for the plan's list of waiting changes, if this difference is blocked.
    pub(crate) fn waiting(&self) -> Option<Waiting> {
        let Delta::Blocked { until } = &self.delta else { return None };
        Some(Waiting { what: self.id.clone(), until: until.clone(), node: self.node.clone() })
    }
}

/// Returns one delta for each wanted resource, ordered by handle.
pub(crate) fn differences(sides: Sides<'_>) -> Vec<Delta> {
    let mut deltas: Vec<Delta> = Vec::with_capacity(sides.desired.len());
    let mut host = None;
    let records = Records::read(sides.spec, sides.observed.api.known());
    for (_, id, resource) in sides.desired.iter() {
        deltas.push(match &id.scope {
            Scope::Cluster => cluster_resource_delta(sides, &records, resource),
            Scope::Node(name) => {
                let view = match host {
                    Some(view) if HostView::has_name(&view, name) => view,
                    Some(_) | None => HostView::new(sides.observed, name),
                };
                host = Some(view);
                node_resource_delta(sides, &view, resource)
            }
        });
    }
    compare_units(sides, &mut deltas);
    share::hold_back_first_mounts(sides, &mut deltas);
    node_object::uncordon_forgotten_nodes(sides, &mut deltas);
    deltas
}

/// Returns the differences that belong to no wanted resource, and notes about things that stay as they are. `changing` are the
/// wanted resources that change.
pub(crate) fn extras(
    sides: Sides<'_>,
    deltas: &[Delta],
    changing: &[Handle],
    unread: &Unread,
) -> (Vec<Extra>, Vec<Note>) {
    let flanneld = waiting_flanneld(sides.desired, deltas, changing);
    let (mut extras, notes) = unwanted::unwanted_extras(sides, deltas, changing, unread, flanneld);
    extras.extend(etcd::notes::missing_notes(sides, deltas, changing));
    extras.extend(unwanted::dropped_keys(sides, changing));
    extras.extend(encryption::secrets_of_other_keys(sides, deltas, changing));
    extras.extend(extensions::replaced_authorities(sides, deltas, changing));
    extras.extend(share::ids_for_new_nodes(sides, changing));
    extras.extend(share::different_shares(sides));
    let until = safety::mains_to_bring_back(sides.spec, sides.observed);
    extras.extend(until.map(|until| Extra::new(None, "etcd", Delta::Blocked { until })));
    (extras, notes)
}

/// Returns a condition to wait for if a flanneld unit differs and this plan does not change it. Such a flanneld still needs its
/// old rights.
fn waiting_flanneld(desired: &Desired, deltas: &[Delta], changing: &[Handle]) -> Option<String> {
    let is_flanneld = |resource: &Resource| resource.unit().is_some_and(|unit| &*unit.name == FLANNELD);
    let mut units = desired.iter().filter(|(_, _, resource)| is_flanneld(resource));
    let is_waiting = |handle: Handle| deltas[handle.index()] != Delta::InSync && !changing.contains(&handle);
    units.find(|(handle, ..)| is_waiting(*handle)).map(|(_, id, _)| format!("{id} is settled"))
}

fn cluster_resource_delta(sides: Sides<'_>, records: &Records, resource: &Resource) -> Delta {
    match resource {
        Resource::Object(object) => {
            share::held_back_class(sides, object).unwrap_or_else(|| objects::object_delta(sides, records, object))
        }
        Resource::Machine
        | Resource::Artifact(_)
        | Resource::File(_)
        | Resource::Trust(_)
        | Resource::Certificate(_)
        | Resource::Unit(_)
        | Resource::EtcdMember(_)
        | Resource::Image(_)
        | Resource::NodeObject(_)
        | Resource::Volume(_)
        | Resource::Package(_) => Delta::blocked("a bug in FMP is mended: this resource has no node"),
    }
}

/// The delta of a node's resource. For a unit this is a placeholder: its delta depends on changes of the unit's files, so
/// [`compare_units`] computes it afterwards.
fn node_resource_delta(sides: Sides<'_>, host: &HostView<'_>, resource: &Resource) -> Delta {
    match resource {
        Resource::Machine => machine::delta(sides, host),
        Resource::Artifact(artifact) => file::artifact_delta(host, artifact),
        Resource::File(wanted) => {
            derived::delta(sides, host, wanted).unwrap_or_else(|| file::text_file_delta(host, wanted))
        }
        Resource::Trust(wanted) => trust::delta(sides, host, *wanted),
        Resource::Certificate(wanted) => certificate::delta(sides, host, wanted),
        Resource::Unit(_) => Delta::InSync,
        Resource::EtcdMember(_) => etcd::delta(sides, host),
        Resource::Image(image) => image::image_delta(sides, host, image),
        Resource::NodeObject(_) if machine::is_refused(sides, host) => {
            Delta::blocked(format!("{}/{} is settled", host.name, key::MACHINE))
        }
        Resource::NodeObject(object) => node_object::node_delta(sides.observed, host.name, object),
        Resource::Object(object) => objects::object_delta(sides, &Records::default(), object),
        Resource::Volume(wanted) => volume::delta(sides, host, wanted),
        Resource::Package(wanted) => package::delta(sides, host, wanted),
    }
}

fn compare_units(sides: Sides<'_>, deltas: &mut [Delta]) {
    for (handle, id, resource) in sides.desired.iter() {
        if let (Resource::Unit(wanted), Scope::Node(name)) = (resource, &id.scope) {
            let host = HostView::new(sides.observed, name);
            let is_new_runtime = &*wanted.name == KUBELET && unit::gets_new_runtime(sides, name);
            let mut delta = unit::delta(&host, wanted, &changed_inputs(sides, name, handle, deltas), is_new_runtime);
            unit::evict(sides, name, &mut delta, is_new_runtime);
            deltas[handle.index()] = delta;
        }
    }
}

/// The changing resources that a unit on the node `name` depends on. The Node counts if this plan creates it, or if an
/// interrupted run created it while the kubelet was running. The programs notice later changes of the Node by themselves. While
/// etcd has an alarm, it stores nothing, so a kubelet that has started may still be waiting to register.
fn changed_inputs<'a>(sides: Sides<'a>, name: &NodeName, unit: Handle, deltas: &[Delta]) -> Vec<&'a Resource> {
    let desired = sides.desired;
    let has_alarm = || {
        let mut members = sides.observed.etcd.known().into_iter().flat_map(|etcd| etcd.members.values());
        members.any(|member| !member.alarms.is_empty())
    };
    let is_unregistered = || {
        let seen = sides.observed.api.known().and_then(|api| api.nodes.get(name.as_str()));
        let kubelet = sides.observed.host(name).and_then(|host| host.units.get(KUBELET)?.known());
        let is_running = kubelet.is_some_and(|kubelet| !kubelet.is_down());
        is_running && seen.is_some_and(node_object::is_unregistered) && !has_alarm()
    };
    let changes = |handle: &&Handle| match (desired.resource(**handle), deltas[handle.index()].work()) {
        (Resource::NodeObject(_), Some(work)) if work.verb == Verb::Create => true,
        (Resource::NodeObject(_), _) => is_unregistered(),
        (_, work) => work.is_some(),
    };
    desired.dependencies(unit).iter().filter(changes).map(|handle| desired.resource(*handle)).collect()
}
