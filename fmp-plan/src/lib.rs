//! The planner of FMP. It compares the wanted state of a Kubernetes cluster with the observed one, and makes a plan: ordered steps
//! that are safe to carry out.
//!
//! The crate is pure: no I/O, clock, randomness, environment variables or async. Equal inputs give the same bytes, on any day and
//! in any process. A program that only plans needs no other crate of FMP. To observe and change clusters, use the crate `fmp`,
//! which exports this one as `fmp::planner`.
//!
//! ```
//! use std::fs::read_to_string;
//!
//! use fmp_plan::{Action, Planner, render};
//!
//! # std::env::set_current_dir("../tests/released/stored/settings-2-upgrade")?;
//! let spec = read_to_string("cluster.toml")?.parse()?;
//! let lock = read_to_string("bundle.lock")?.parse()?;
//! let observation = read_to_string("observed.json")?.parse()?; // from `fmp observe`
//! let planned = Planner::new(&spec, &lock)?.plan(&observation)?;
//!
//! print!("{}", render::text(&planned.plan));
//! for step in &planned.plan.steps {
//!     if let Action::DrainNode { node, .. } = &step.action {
//!         println!("{node} is drained: {}", step.reason);
//!     }
//! }
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! | to | use |
//! |---|---|
//! | read `cluster.toml`, `bundle.lock`, manifests and observations | [`model`] |
//! | make a plan | [`Planner`], which returns a [`HopPlan`] |
//! | see what a plan does | [`Plan`], [`Step`], [`Action`] |
//! | see whether it may be carried out | [`HopPlan::standing`], [`verdict`] |
//! | print it, or compare it with a snapshot | [`render`] |
//! | save it for `fmp apply` | [`codec`] |
//! | ask what depends on what | [`Graph`] |
//!
//! The feature `internals` adds the parts of the planner to this reference. Programs can use them without the feature.

pub mod action;
mod basis;
pub mod codec;
mod diff;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub mod doctor;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub mod dry_run;
mod expand;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub mod fact;
mod graph;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub mod lint;
pub mod model;
#[cfg(test)]
mod oracle;
pub mod plan;
mod planner;
mod postpone;
pub mod render;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub mod safety;
mod snapshot;
pub mod step;
#[cfg(test)]
mod testing;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub mod updates;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub mod upgrade;
pub mod verdict;

use std::collections::BTreeMap;

#[doc(inline)]
pub use action::{Action, ActionKind};
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub use basis::{Changed, changed};
#[doc(hidden)]
pub use diff::check_place_of_machine;
use fmp_core::{
    Digest, NodeName,
    graph::{Desired, Handle},
    manifest::Unread,
    observed::Observed,
    resource::{Capability, Resource, ResourceId, Scope},
    role::paths::{
        ENCRYPTION_KEYS, ENCRYPTION_SCRIPT, key,
        unit::{APISERVER, ETCD, KUBELET},
        unit_file,
    },
    spec::Spec,
};
pub use graph::{Graph, Vertex};
#[doc(inline)]
pub use plan::Plan;
pub use planner::Planner;
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub use snapshot::without_snapshot;
#[doc(inline)]
pub use step::{Step, StepId};
#[doc(inline)]
pub use upgrade::HopPlan;

use crate::{
    diff::{Delta, Extra, Release, Sides, TrustMap, Work},
    plan::{Basis, Verb, Waiting},
    safety::EtcdObstacle,
    step::Budget,
};

/// The inputs of the planner.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
#[derive(Debug, Clone, Copy)]
pub struct Inputs<'a> {
    /// The parsed `cluster.toml`.
    pub spec: &'a Spec,
    /// The digest of the bundle's lock.
    pub bundle: Digest,
    /// The wanted resources, computed from the spec and the lock.
    pub desired: &'a Desired,
    /// Hosts that did not answer, each with the error. `desired` has no resources of these hosts.
    pub silent: &'a [(NodeName, String)],
    /// The observed state of the hosts, of etcd and of the API.
    pub observed: &'a Observed,
}

/// Makes the plan that turns the observed state into the wanted one.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub fn plan(inputs: Inputs<'_>) -> Plan {
    plan_with(inputs, &Unread::default())
}

/// Makes a plan like [`plan()`]. `unread` lists files in folders of manifests that contain no object or are not read. An
/// object whose manifest may have been in such a file is not deleted.
#[cfg_attr(all(doc, not(feature = "internals")), doc(hidden))]
pub fn plan_with(inputs: Inputs<'_>, unread: &Unread) -> Plan {
    plan_with_release(inputs, unread, &Release::default())
}

fn plan_with_release(inputs: Inputs<'_>, unread: &Unread, release: &Release) -> Plan {
    let Inputs { spec, bundle, observed, .. } = inputs;
    let foreign = safety::foreign(spec, inputs.desired, observed);
    let mut plan = Plan {
        format: plan::FORMAT,
        cluster: spec.name.clone(),
        environment: spec.environment,
        basis: Basis { spec: spec.digest, bundle, facts: Vec::new() },
        changes: Vec::new(),
        steps: Vec::new(),
        waiting: foreign.waiting,
        notes: diff::notes_about_unnamed(spec, observed)
            .into_iter()
            .chain(diff::note_about_earlier_values(spec, observed))
            .chain(note_about_policies(spec, observed))
            .chain(diff::notes_about_machines(spec, observed, &release.machines))
            .collect(),
        consents: foreign.adopted.into_iter().collect(),
        budgets: budgets(spec),
        texts: BTreeMap::new(),
    };
    if plan.waiting.is_empty() {
        fill_plan(&mut plan, inputs, unread, release);
    }
    plan.notes.extend(note_about_roots(&plan.steps));
    plan::format1::say_why(&mut plan);
    plan
}

fn fill_plan(plan: &mut Plan, inputs: Inputs<'_>, unread: &Unread, release: &Release) {
    let Inputs { spec, desired, silent, observed, .. } = inputs;
    let trust = TrustMap::new(spec, desired, observed);
    let sides = Sides { spec, desired, observed, trust: &trust, release };
    match safety::judge_settings(spec, desired, observed) {
        Ok(consents) => plan.consents.extend(consents),
        Err(refused) => {
            plan.waiting.extend(refused);
            return;
        }
    }
    let mut deltas = diff::differences(sides);
    let versions = safety::Versions::new(spec, desired, observed);
    let mut postponed = match judge_versions(sides, &versions, &mut deltas) {
        Ok(postponed) => postponed,
        Err(refused) => return plan.waiting.push(refused),
    };
    postponed.extend(postpone::start_containerd_before_drain(sides, &mut deltas));
    let nodes = safety::Nodes::new(spec, observed);
    let safety::KeyVerdict { obstacles, consents } = safety::judge_keys(spec, observed);
    plan.consents.extend(consents);
    block_too_early_keys(sides, obstacles, &mut deltas);
    deltas.iter_mut().for_each(|delta| delta.block_if_unsafe(sides, &nodes));
    block_restarts_that_have_failed(sides, &mut deltas);
    // Blocking one unit may block an apiserver. Other units must then not become newer than this apiserver, so the check repeats.
    let mut held_files = expand::HeldFiles::new();
    while versions.changes() && block_too_new_units(sides, &versions, &mut deltas) {
        expand::hold_back(sides, &mut deltas, &mut held_files);
    }
    expand::hold_back(sides, &mut deltas, &mut held_files);
    if versions.control_plane_changes() {
        postponed.extend(postpone::keep_version_of_backups(sides, &mut deltas));
    }
    diff::release_waiting_nodes(sides, &mut deltas, |deltas| {
        expand::free(sides, deltas, |unit| &*unit.name == KUBELET)
    });
    expand::hold_back_switches(sides, &mut deltas);
    let (changing, waiting) = expand::sort_out(sides, &deltas, &held_files);
    let (mut extras, told) = diff::extras(sides, &deltas, &changing, unread);
    let works = || changing.iter().filter_map(|handle| deltas[handle.index()].work());
    block_unsafe_extras(sides, &nodes, works().find_map(changed_member), &mut extras);
    let (reboots, later) = diff::updates_and_reboots(sides, &nodes, (&deltas, &changing, &extras));
    extras.extend(reboots);
    let expanded = expand::expand(sides, &deltas, &changing, &extras);
    let extra_works = || extras.iter().filter_map(|extra| extra.delta.work());
    let used = versions.changes().then(|| safety::versions_used(spec)).into_iter().flatten();
    let facts = extra_works().flat_map(|work| &work.facts).cloned().chain(used);
    let facts = facts.chain(
        changes_apiserver(sides, &changing).then(|| safety::facts_about_keys(spec, observed)).into_iter().flatten(),
    );
    plan.basis.facts = basis::premises(sides, &deltas, &changing, facts);
    plan.consents.extend(works().chain(extra_works()).flat_map(|work| &work.consents).cloned());
    plan.consents.extend(expanded.steps.iter().filter_map(|step| safety::eviction_agreed(spec, &step.action)));
    plan.changes = expanded.changes;
    plan.steps = expanded.steps;
    plan.texts = expanded.texts;
    plan.waiting =
        silent.iter().map(|(node, why)| waiting_for_silent_node(observed, node, why)).chain(waiting).collect();
    plan.waiting.extend(extras.iter().filter_map(Extra::waiting).chain(postponed));
    plan.notes.extend(diff::authority_expiry_notes(sides).into_iter().chain(told).chain(later));
    snapshot::add(plan, sides);
    plan.sort_lists();
}

/// Lets apiservers and etcd keep their versions if an upgrade can't begin now, and returns what waits because of this. Fails if the
/// cluster can't go to the wanted versions at all.
fn judge_versions(
    sides: Sides<'_>,
    versions: &safety::Versions,
    deltas: &mut [Delta],
) -> Result<Vec<Waiting>, Waiting> {
    if let Some(refused) = versions.refused() {
        return Err(refused);
    }
    let etcd = &sides.release.etcd;
    let etcd_waits = match etcd.obstacle(versions) {
        Some(EtcdObstacle::Refused(until)) => {
            return Err(Waiting { what: format!("etcd {}", etcd.wanted), until, node: None });
        }
        Some(EtcdObstacle::Later(until)) => Some(until),
        None => None,
    };
    let api_waits = versions.waits_for_api();
    let units = [(ETCD, etcd_waits.or_else(|| api_waits.clone())), (APISERVER, api_waits)];
    let keep = |(unit, until): (&str, Option<String>)| Some(postpone::keep_version(sides, deltas, unit, &until?));
    Ok(units.into_iter().filter_map(keep).flatten().collect())
}

fn waiting_for_silent_node(observed: &Observed, node: &NodeName, why: &str) -> Waiting {
    // The connection to a machine that is off reports some error of its own. The reason is always that the machine is off.
    let why = if observed.is_off(node) { "it is switched off" } else { why };
    Waiting { what: node.to_string(), until: format!("it answers: {why}"), node: Some(node.clone()) }
}

/// Blocks those of the `extras` that are not safe now, or adds the consents that allow them. Only one etcd member may join or
/// leave in a plan: `first` is the main whose member the plan already changes.
fn block_unsafe_extras(sides: Sides<'_>, nodes: &safety::Nodes<'_>, first: Option<&NodeName>, extras: &mut [Extra]) {
    let mut first = first.cloned();
    for delta in extras.iter_mut().map(|extra| &mut extra.delta) {
        let own = delta.work().and_then(changed_member).cloned();
        match &first {
            Some(first) if own.is_some() => {
                *delta = Delta::Blocked { until: format!("etcd's change of {first} is over") };
            }
            _ => delta.block_if_unsafe(sides, nodes),
        }
        if delta.work().is_some() {
            first = first.or(own);
        }
    }
}

/// Returns the main whose etcd member is added or removed by this work, if any.
fn changed_member(work: &Work) -> Option<&NodeName> {
    work.disrupts.iter().find_map(|what| if let Capability::Membership(node) = what { Some(node) } else { None })
}

/// Blocks the changes of units that may not use the keys in `cluster.toml` yet. Their files are blocked too: after a power cut, a
/// unit would start with them.
fn block_too_early_keys(sides: Sides<'_>, obstacles: Vec<safety::KeyObstacle>, deltas: &mut [Delta]) {
    for safety::KeyObstacle { units, until } in obstacles {
        let names = units.iter().flat_map(|unit| [key::unit(unit), key::file(&unit_file(unit))]);
        let names: Vec<String> = names.chain([ENCRYPTION_KEYS, ENCRYPTION_SCRIPT].map(key::file)).collect();
        for (handle, id, _) in sides.desired.iter() {
            let delta = &mut deltas[handle.index()];
            if delta.work().is_some() && names.iter().any(|name| **name == *id.key) {
                *delta = Delta::Blocked { until: until.clone() };
            }
        }
    }
}

/// Blocks the restarts of a unit while it does not start on another node. New files are tried on that node first.
fn block_restarts_that_have_failed(sides: Sides<'_>, deltas: &mut [Delta]) {
    let desired = sides.desired;
    let units = || {
        desired.iter().filter_map(|(handle, id, resource)| Some((handle, id.scope.node()?, &*resource.unit()?.name)))
    };
    let failing: BTreeMap<&str, &NodeName> = units()
        .filter(|(handle, node, unit)| {
            deltas[handle.index()] != Delta::InSync && safety::fails_unnoticed(sides.observed, node, unit)
        })
        .map(|(_, node, unit)| (unit, node))
        .collect();
    for (handle, node, unit) in units() {
        let delta = &mut deltas[handle.index()];
        if let Some(hurt) = failing.get(unit)
            && delta.work().is_some_and(|work| work.verb == Verb::Restart)
            && !safety::has_not_started(sides.observed, node, unit)
        {
            delta.require(safety::outage(sides.spec, node, &format!("{unit} runs on {hurt}")).map(Some));
        }
    }
}

/// Blocks changes of units whose new version would be too new for the other components. Returns whether there was such a
/// change. The unit file is blocked together with its unit: after a power cut, systemd would start the version that the file
/// names.
fn block_too_new_units(sides: Sides<'_>, versions: &safety::Versions, deltas: &mut [Delta]) -> bool {
    let raised = expand::free(sides, deltas, |unit| &*unit.name == "kube-apiserver.service");
    let mut found = false;
    for (handle, id, resource) in sides.desired.iter() {
        let (Resource::Unit(unit), Scope::Node(node)) = (resource, &id.scope) else { continue };
        if deltas[handle.index()].work().is_none() {
            continue;
        }
        if let Some(until) = versions.blocked(node, &unit.name, |apiserver| raised.contains(apiserver)) {
            found = true;
            let file = sides.desired.find(&ResourceId::node(node, key::file(&unit_file(&unit.name))));
            if let Some(file) = file.filter(|file| deltas[file.index()].work().is_some()) {
                deltas[file.index()] = Delta::Blocked { until: until.clone() };
            }
            deltas[handle.index()] = Delta::Blocked { until };
        }
    }
    found
}

/// Whether an API server starts or restarts.
fn changes_apiserver(sides: Sides<'_>, changing: &[Handle]) -> bool {
    let is_apiserver =
        |handle: &Handle| sides.desired.resource(*handle).unit().is_some_and(|unit| &*unit.name == APISERVER);
    changing.iter().any(is_apiserver)
}

/// The budgets of a plan: one main at a time, and as many nodes as may be away.
fn budgets(spec: &Spec) -> BTreeMap<Budget, u32> {
    let nodes = u32::try_from(safety::max_unavailable(spec)).unwrap_or(u32::MAX);
    [(Budget::Mains, 1), (Budget::Works, nodes)].into_iter().collect()
}

/// The state of a cluster according to its plan. `fmp` reports this state as its exit code.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// No resource differs.
    InSync,
    /// The plan has at least one step.
    Steps,
    /// Some resources differ, but the plan has no steps: every change waits.
    Blocked,
}

impl Plan {
    /// Returns whether the plan has steps, and if not, whether any change waits.
    pub fn standing(&self) -> Standing {
        match (self.steps.is_empty(), self.waiting.is_empty()) {
            (true, true) => Standing::InSync,
            (false, _) => Standing::Steps,
            (true, false) => Standing::Blocked,
        }
    }
}

/// Returns a note that names the nodes on which FMP may extend the root file system. A reviewer would otherwise see only that
/// a unit starts.
fn note_about_roots(steps: &[Step]) -> Option<plan::Note> {
    let starts = steps.iter().filter(|step| step.action.starts() == Some(fmp_core::paths::unit::ROOT));
    let nodes: Vec<&str> = starts.filter_map(|step| Some(step.node()?.as_str())).collect();
    let what = format!(
        "grows to the profile's size on {}, from free space of its volume group; this can't be undone",
        nodes.join(", ")
    );
    (!nodes.is_empty()).then(|| plan::Note { about: "the root file system".to_owned(), what })
}

/// Notes the nodes whose kernel can't enforce network policies. Their steps succeed, so a reviewer would not see it otherwise.
fn note_about_policies(spec: &Spec, observed: &Observed) -> Option<plan::Note> {
    let what = fmp_core::network_policies::limitation(spec, observed)?;
    Some(plan::Note { about: "NetworkPolicies".to_owned(), what })
}
