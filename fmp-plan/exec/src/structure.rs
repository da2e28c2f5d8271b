//! Stores the dependencies of a plan's steps as arrays of numbers, so that large plans stay fast.
//!
//! Steps are numbered in id order. Each unit of disruption also has a *door*: a point that waits for everything that the unit
//! needs from outside, and for which all steps of the unit wait. So a node is not drained before its uploads have succeeded,
//! and no unit holds a slot while it waits for another unit. Doors are numbered after the steps. A *point* is a step or a
//! door.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::NodeName;
use fmp_plan::{
    Action, Plan, Step, StepId,
    step::{Budget, Disruption, Subject},
};
use petgraph::{Graph, algo::kosaraju_scc, graph::NodeIndex};

use crate::{ActionKind, StepAt, canary::Canary, judge};

/// The reason why a plan is invalid. Plans made by FMP are always valid.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum PlanError {
    /// Two steps have the same id.
    #[error("two steps have the id `{0}`")]
    Duplicate(StepId),
    /// Steps are not in id order.
    #[error("step `{0}` is not in id order")]
    Order(StepId),
    /// A step waits for a step that does not exist.
    #[error("step `{step}` waits for `{after}`, which is not in the plan")]
    Dangling {
        /// The step that waits.
        step: StepId,
        /// The missing step.
        after: StepId,
    },
    /// A step waits for itself, directly or through other steps.
    #[error("step `{0}` waits for itself")]
    Cycle(StepId),
    /// Two units of disruption wait for each other.
    #[error("the steps that disrupt {one} and the steps that disrupt {other} wait for each other")]
    UnitCycle {
        /// The node of one unit.
        one: NodeName,
        /// The node of the other unit.
        other: NodeName,
    },
    /// A step needs a slot of a budget for which the plan has none.
    #[error("step `{step}` needs a slot of the budget {budget:?}, which has none")]
    NoBudget {
        /// The first step that needs such a slot.
        step: StepId,
        /// The budget without slots.
        budget: Budget,
    },
}

/// The steps and units of a plan as arrays of numbers.
#[derive(Debug)]
pub(crate) struct Structure {
    pub(crate) steps: Vec<StepInfo>,
    pub(crate) units: Vec<UnitInfo>,
    /// The number of hosts. Steps that change the cluster as a whole count as steps on one more host, which has this number.
    pub(crate) hosts: u32,
    /// The number of slots of each budget.
    pub(crate) slots: Vec<(Budget, u32)>,
    /// For each point: the number of points that it waits for.
    pub(crate) waits_for: Vec<u32>,
    /// For each point: the points that wait for it.
    dependents: Adjacency,
}

/// The properties of a step that the executor needs.
#[derive(Debug)]
pub(crate) struct StepInfo {
    pub(crate) id: StepId,
    pub(crate) kind: ActionKind,
    pub(crate) is_judged: bool,
    pub(crate) is_watched: bool,
    pub(crate) unit: Option<u32>,
    /// The number of the step's host, or [`Structure::hosts`] for a step that changes the cluster.
    pub(crate) host: u32,
    /// The number of etcd's first members, if the step starts one of them.
    pub(crate) first_members: Option<usize>,
}

/// One unit of disruption.
#[derive(Debug)]
pub(crate) struct UnitInfo {
    pub(crate) name: Disruption,
    /// The position of the unit's budget in [`Structure::slots`].
    pub(crate) budget: u32,
    pub(crate) steps: Vec<u32>,
    /// Whether the unit takes a node away, and this node is checked if it is the first.
    pub(crate) has_check: bool,
}

impl Structure {
    /// Reads the dependencies of a plan.
    ///
    /// # Errors
    /// Returns the first mistake in the plan as a [`PlanError`].
    pub(crate) fn new(plan: &Plan) -> Result<Self, PlanError> {
        check_order(&plan.steps)?;
        let edges = edges(&plan.steps)?;
        let slots: Vec<(Budget, u32)> = plan.budgets.iter().map(|(budget, slots)| (*budget, *slots)).collect();
        let units = units(&plan.steps, &slots, &Canary::new(plan))?;
        let hosts = hosts(&plan.steps);
        let mut steps: Vec<StepInfo> = plan.steps.iter().map(|step| step_info(step, &hosts)).collect();
        for (unit, info) in (0..).zip(&units) {
            for &step in &info.steps {
                steps[step as usize].unit = Some(unit);
            }
        }
        let forward = Adjacency::new(steps.len(), edges.clone());
        if let Some(step) = step_on_cycle(steps.len(), &edges, &forward) {
            return Err(PlanError::Cycle(plan.steps[step].id.clone()));
        }
        let all = edges_with_doors(&steps, &units, edges)?;
        let points = steps.len() + units.len();
        let waits_for = incoming_edge_counts(points, &all);
        let dependents = Adjacency::new(points, all);
        Ok(Self { steps, units, hosts: to_u32(hosts.len()), slots, waits_for, dependents })
    }

    /// Returns the points that wait for `point`.
    pub(crate) fn dependents(&self, point: u32) -> &[u32] {
        self.dependents.targets_of(point)
    }

    /// Returns whether a point is a step. All other points are doors.
    pub(crate) const fn is_step(&self, point: u32) -> bool {
        (point as usize) < self.steps.len()
    }
}

/// The edges of a graph: the end points of all edges, grouped by their starting points.
#[derive(Debug)]
struct Adjacency {
    offsets: Vec<u32>,
    targets: Vec<u32>,
}

impl Adjacency {
    fn new(points: usize, mut edges: Vec<(u32, u32)>) -> Self {
        edges.sort_unstable();
        let mut offsets = vec![0; points + 1];
        for (from, _) in &edges {
            offsets[*from as usize + 1] += 1;
        }
        for at in 0..points {
            offsets[at + 1] += offsets[at];
        }
        Self { offsets, targets: edges.into_iter().map(|(_, to)| to).collect() }
    }

    fn targets_of(&self, point: u32) -> &[u32] {
        let at = point as usize;
        &self.targets[self.offsets[at] as usize..self.offsets[at + 1] as usize]
    }
}

/// Returns for each point how many edges end there.
fn incoming_edge_counts(points: usize, edges: &[(u32, u32)]) -> Vec<u32> {
    let mut arriving = vec![0; points];
    for (_, to) in edges {
        arriving[*to as usize] += 1;
    }
    arriving
}

fn to_u32(count: usize) -> u32 {
    u32::try_from(count).expect("a plan has fewer than 2³² steps")
}

fn check_order(steps: &[Step]) -> Result<(), PlanError> {
    match steps.windows(2).find(|pair| pair[0].id >= pair[1].id) {
        None => Ok(()),
        Some(pair) if pair[0].id == pair[1].id => Err(PlanError::Duplicate(pair[1].id.clone())),
        Some(pair) => Err(PlanError::Order(pair[1].id.clone())),
    }
}

/// Returns the dependencies as pairs of (earlier step, later step), without duplicates.
fn edges(steps: &[Step]) -> Result<Vec<(u32, u32)>, PlanError> {
    let mut edges = Vec::new();
    for (at, step) in (0..).zip(steps) {
        for after in &step.after {
            let dangling = |_| PlanError::Dangling { step: step.id.clone(), after: after.clone() };
            let before = steps.binary_search_by(|other| other.id.cmp(after)).map_err(dangling)?;
            edges.push((to_u32(before), at));
        }
    }
    edges.sort_unstable();
    edges.dedup();
    Ok(edges)
}

fn units(steps: &[Step], slots: &[(Budget, u32)], canary: &Canary) -> Result<Vec<UnitInfo>, PlanError> {
    let mut units: BTreeMap<&Disruption, Vec<u32>> = BTreeMap::new();
    for (at, step) in (0..).zip(steps) {
        if let Some(unit) = &step.unit {
            units.entry(unit).or_default().push(at);
        }
    }
    let info = |(name, members): (&Disruption, Vec<u32>)| {
        let granted = slots.iter().position(|(budget, slots)| *budget == name.budget && *slots > 0);
        let step = || steps[members[0] as usize].id.clone();
        let budget = to_u32(granted.ok_or_else(|| PlanError::NoBudget { step: step(), budget: name.budget })?);
        let has_check = name.budget == Budget::Works && members.iter().any(|at| canary.after(StepAt(*at)).is_some());
        Ok(UnitInfo { name: name.clone(), budget, steps: members, has_check })
    };
    units.into_iter().map(info).collect()
}

fn hosts(steps: &[Step]) -> Vec<&NodeName> {
    let hosts: BTreeSet<&NodeName> = steps.iter().filter_map(|step| step.subject.node()).collect();
    hosts.into_iter().collect()
}

fn step_info(step: &Step, hosts: &[&NodeName]) -> StepInfo {
    let host = match &step.subject {
        Subject::Machine(node) | Subject::Host(node) => hosts.partition_point(|host| *host < node),
        Subject::Cluster => hosts.len(),
    };
    StepInfo {
        id: step.id.clone(),
        kind: ActionKind::of(&step.action),
        is_judged: judge::is_judged(step),
        is_watched: step.watch.is_some(),
        unit: None,
        host: to_u32(host),
        first_members: match &step.action {
            Action::BootstrapEtcd { members } => Some(members.len()),
            _ => None,
        },
    }
}

/// Returns a step that waits for itself, directly or through other steps. Returns `None` if Kahn's algorithm reaches all
/// steps, since then there is no cycle.
fn step_on_cycle(steps: usize, edges: &[(u32, u32)], forward: &Adjacency) -> Option<usize> {
    let mut waits_for = incoming_edge_counts(steps, edges);
    let mut free: Vec<u32> = (0..to_u32(steps)).filter(|&at| waits_for[at as usize] == 0).collect();
    while let Some(done) = free.pop() {
        for &next in forward.targets_of(done) {
            waits_for[next as usize] -= 1;
            if waits_for[next as usize] == 0 {
                free.push(next);
            }
        }
    }
    let before: BTreeMap<u32, u32> =
        edges.iter().filter(|(from, _)| waits_for[*from as usize] > 0).map(|&(from, to)| (to, from)).collect();
    let stuck = (0..to_u32(steps)).find(|&at| waits_for[at as usize] > 0)?;
    // Each remaining step waits for another remaining step. The search follows these dependencies back as many times as there
    // are steps, so it ends on the cycle itself.
    Some((0..steps).fold(stuck, |at, _| before.get(&at).copied().unwrap_or(at)) as usize)
}

/// Adds the edges of the doors. They lead from everything that a unit needs from outside to its door, and from the door to the
/// unit's steps.
fn edges_with_doors(
    steps: &[StepInfo],
    units: &[UnitInfo],
    mut edges: Vec<(u32, u32)>,
) -> Result<Vec<(u32, u32)>, PlanError> {
    let inside = unit_of_each_step(steps, units, &edges)?;
    let door = |unit: u32| to_u32(steps.len()) + unit;
    let enters = |&(from, to): &(u32, u32)| {
        let unit = inside[to as usize]?;
        (inside[from as usize] != Some(unit)).then(|| (from, door(unit)))
    };
    let mut doors: Vec<(u32, u32)> = edges.iter().filter_map(enters).collect();
    doors.sort_unstable();
    doors.dedup();
    edges.append(&mut doors);
    for (unit, info) in (0..).zip(units) {
        edges.extend(info.steps.iter().map(|&step| (door(unit), step)));
    }
    Ok(edges)
}

/// Returns for each step the unit that it belongs to. A step between two steps of a unit also belongs to the unit, since the
/// unit can't finish without this step.
fn unit_of_each_step(
    steps: &[StepInfo],
    units: &[UnitInfo],
    edges: &[(u32, u32)],
) -> Result<Vec<Option<u32>>, PlanError> {
    // In this graph each unit is a single node. Steps without a unit follow after the units.
    let mut points = to_u32(units.len());
    let mut next = || {
        points += 1;
        points - 1
    };
    let point_of: Vec<u32> = steps.iter().map(|step| step.unit.unwrap_or_else(&mut next)).collect();
    let mut graph: Graph<(), ()> = Graph::with_capacity(points as usize, edges.len());
    for _ in 0..points {
        graph.add_node(());
    }
    for &(from, to) in edges {
        graph.add_edge(NodeIndex::from(point_of[from as usize]), NodeIndex::from(point_of[to as usize]), ());
    }
    let mut unit_of_point: Vec<Option<u32>> = vec![None; points as usize];
    for component in kosaraju_scc(&graph) {
        let mut within: Vec<usize> = component.iter().map(|at| at.index()).filter(|at| *at < units.len()).collect();
        within.sort_unstable();
        if let [one, other, ..] = within[..] {
            let name = |unit: usize| units[unit].name.node.clone();
            return Err(PlanError::UnitCycle { one: name(one), other: name(other) });
        }
        let unit = within.first().map(|&unit| to_u32(unit));
        for at in component {
            unit_of_point[at.index()] = unit;
        }
    }
    Ok(point_of.into_iter().map(|point| unit_of_point[point as usize]).collect())
}
