//! Carries out plans in a simulated cluster, without faults and without time, to see which plans follow.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use fmp_core::{
    bundle::Kind,
    observed::{Fact, Observation},
    os,
    resource::{KeyKind, KeyNumber},
    spec::{KeySet, Keys, Packages, Spec},
    upgrade::Route,
};
use fmp_exec::{Applied, Context, Questions};
use fmp_plan::{
    Plan, Standing, Step, StepId,
    upgrade::{Goal, HopPlan},
};
use fmp_sim::{Case, Setup, World, world::Pace};
use miette::miette;

use crate::{Cluster, Error, ErrorKind, Result, error::WithKind as _, observe};

/// How many plans a simulated run may have besides those for hops and for nodes that leave. A real run has as many.
const MAX_PLANS: usize = 4;

/// The time that passes after each phase of a rotation of keys. The last phase waits for 25 hours.
const TIME_OF_PHASE_MS: u64 = 26 * 60 * 60 * 1000;

/// A simulated cluster that is in sync with `base`, or has only empty machines. It also has the machines that `head` adds.
pub(super) fn in_sync_with(base: Option<&Cluster>, head: &Cluster) -> Result<World> {
    let first = base.unwrap_or(head);
    let mut all = first.spec.clone();
    let added = head.spec.everyone().filter(|(name, _)| !first.spec.has_table(name.as_str()));
    all.nodes.extend(added.map(|(name, node)| (name.clone(), node.clone())));
    let mut setup = Setup::of(&all);
    if let Some(system) = system_of_packages(head).or_else(|| system_of_packages(first)) {
        setup.machine.os_id.clone_from(&system.id);
        setup.machine.os_version = system.versions.first().cloned().unwrap_or_default();
    }
    let mut world = World::new(setup);
    world.keep_contents();
    if let Some(base) = base {
        world.follow_machines(&base.spec);
        install(&mut world, base)?;
    }
    world.follow_machines(&head.spec);
    world.make_room(&Setup::of(&head.spec));
    Ok(world)
}

/// The operating system for which the bundle has packages, if the hosts get them from there.
fn system_of_packages(cluster: &Cluster) -> Option<&'static os::System> {
    let mut entries = cluster.lock.entries().filter(|_| cluster.spec.packages == Packages::Bundle);
    entries.find_map(|entry| if let Kind::Package(of) = &entry.kind { os::named(&of.system) } else { None })
}

fn install(world: &mut World, base: &Cluster) -> Result<()> {
    let mut spec = base.spec.clone();
    // These nodes have left.
    spec.retired.clear();
    // The consents that led to this state may have been removed since.
    spec.consents.extend(base.spec.nodes.keys().map(|node| format!("outage {node}")));
    let phases = phases_of_keys(&base.spec.keys);
    let is_rotated = phases.len() > 1;
    for keys in phases {
        spec.keys = keys;
        let route = Route::new(&spec, &base.lock).map_err(|cause| Error::no_plan(&cause))?;
        let questions = observe::questions(&spec, &base.lock).map_err(|cause| Error::no_questions(&cause))?;
        run(world, Goal::new(&spec, &route, base.unread_files()?), &questions)?;
        if is_rotated {
            world.advance(world.clock_ms() + TIME_OF_PHASE_MS);
        }
    }
    Ok(())
}

/// A new cluster has the first key of each kind. It gets later ones only by the phases of a rotation.
fn phases_of_keys(last: &Keys) -> Vec<Keys> {
    let phase = |used: fn(&KeySet) -> KeyNumber| -> Keys {
        let with_first = |kind| {
            let set = last.named(kind)?;
            let accepted = set.accepted.iter().copied().chain([KeyNumber::FIRST]).collect();
            Some((kind, KeySet { used: used(set), accepted }))
        };
        KeyKind::ALL.into_iter().filter_map(with_first).collect()
    };
    let mut phases = vec![Keys::default(), phase(|_| KeyNumber::FIRST), phase(|set| set.used), last.clone()];
    phases.dedup();
    phases
}

/// The plans of a run in a simulated copy of an observed cluster. `None` if the simulator can't carry them out.
pub(super) fn run_in_copy(cluster: &Cluster, observed: &Observation) -> Option<Vec<HopPlan>> {
    let case = Case::new(cluster.spec.clone(), Arc::new(cluster.lock.clone())).ok()?;
    let mut world = case.keeping(cluster.unread_files().ok()?.clone()).mirror(observed, Pace::Instant).ok()?;
    world.keep_contents();
    let planner = cluster.planner().ok()?.with_checkout(cluster.checkout(observed));
    Some(run(&mut world, planner.goal(), &cluster.questions().ok()?).ok()?.1)
}

/// Makes and carries out plans until no step is left. Returns the first observation, and the plans without a last one that is in sync.
pub(super) fn run(world: &mut World, goal: Goal<'_>, questions: &Questions) -> Result<(Observation, Vec<HopPlan>)> {
    let mut questions = questions.clone();
    observe::add_requirements(&mut questions, goal.spec);
    let first = observation(world, &questions);
    let mut plans = vec![plan(goal, &first)?];
    let most = MAX_PLANS + goal.spec.retired.len() + 2 * goal.route.hops().len();
    while let Some(last) = plans.last().filter(|last| last.standing() == Standing::Steps && plans.len() <= most) {
        carry_out(world, &last.plan, first.newest_epoch() + 1).kind(ErrorKind::Unsupported)?;
        let next = plan(goal, &observation(world, &questions))?;
        if next.standing() == Standing::InSync {
            break;
        }
        plans.push(next);
    }
    Ok((first, plans))
}

fn observation(world: &World, questions: &Questions) -> Observation {
    let mut observed = world.observe_in_detail(questions);
    observed.details.risks = Some(Fact::Known(world.risks()));
    observed
}

fn plan(goal: Goal<'_>, observed: &Observation) -> Result<HopPlan> {
    let mut planned = goal.plan(observed, &observed.details).map_err(|cause| Error::no_plan(&cause))?;
    // The simulator has invented the sizes and the operating system of the hosts.
    planned.verdict.unfit.retain(|finding| !is_about_host(goal.spec, observed, &finding.subject));
    planned.verdict.lacking.clear();
    Ok(planned)
}

fn is_about_host(spec: &Spec, observed: &Observation, subject: &str) -> bool {
    spec.nodes.keys().any(|node| node.as_str() == subject && observed.host(node).is_some())
}

/// Applies one step after the other, each after those that it waits for.
fn carry_out(world: &mut World, plan: &Plan, epoch: u64) -> miette::Result<()> {
    let cx = Context { epoch, texts: Arc::new(plan.texts.clone()), ..Context::default() };
    let steps: BTreeMap<&StepId, &Step> = plan.steps.iter().map(|step| (&step.id, step)).collect();
    let (mut done, mut stack) = (BTreeSet::new(), plan.steps.iter().rev().collect::<Vec<_>>());
    while let Some(step) = stack.pop() {
        if done.contains(&step.id) {
            continue;
        }
        let earlier: Vec<&Step> = step.after.iter().filter(|id| !done.contains(id)).map(|id| steps[id]).collect();
        if !earlier.is_empty() {
            stack.push(step);
            stack.extend(earlier);
            continue;
        }
        let why = match world.apply(&cx, step) {
            Ok(Applied::Done | Applied::AlreadyDone) => {
                done.insert(&step.id);
                continue;
            }
            Ok(Applied::Stale(mismatch)) => mismatch.to_string(),
            Err(failure) => failure.to_string(),
        };
        let help = "`fmp plan` without `--against` asks the hosts instead";
        return Err(miette!(help = help, "the step {} fails in a simulated cluster: {why}", step.id));
    }
    Ok(())
}
