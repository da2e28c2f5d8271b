//! Stories that combine features.
//!
//! A cluster gets some of these at once: an upgrade, a node, a release of its chart, another server for its share, and updates.
//! Faults come and go as in other decks. Besides, a [`Hindrance`] lasts until the runs have come to rest, and a [`Turn`] follows.
//! In the end the cluster has to be in sync.

mod files;

use std::{collections::BTreeSet, sync::Arc};

use fmp_core::{KubeVersion, NodeName, spec::Spec};
use fmp_plan::{upgrade::advice_for_restore, verdict::Checkout};

pub(super) use self::files::Prepared;
use self::files::{Files, NEW_OBJECT};
use super::{
    Catalog, Deck, Drawn, SetupError, Shape,
    play::{self, EventObserver, FAULTS_END_MS, SimulationResult, Trace},
};
use crate::{
    Simulation, World,
    fault::Swarm,
    invariant::Violation,
    random::Stream,
    run::{RoundEnd, STEPS_LEFT},
    world::backup::SavedCluster,
};

/// A state of the cluster that no run can change.
#[derive(Debug, Clone)]
enum Hindrance {
    /// FMP can't connect to a host.
    Silent(NodeName),
    /// A person has cordoned a work node while other nodes reboot. The upgrade follows afterwards: it would drain this node too,
    /// which then stays empty and is not counted by `max-unavailable`.
    Cordoned(NodeName),
    /// The server of the share exports an empty folder.
    EmptyShare,
}

/// What happens while the change may be unfinished.
#[derive(Debug, Clone, Copy)]
enum Turn {
    /// All mains are lost. A person restores a backup, and follows the advice about its version.
    Restore,
    /// A person applies the files from before the change.
    OtherCheckout(Checkout),
    /// A person writes a later version into the file.
    HigherTarget,
}

/// Plays the story of a seed.
pub(super) fn play(
    catalog: &mut Catalog,
    seed: u64,
    drawn: &Drawn,
    swarm: Arc<Swarm>,
    trace: Trace,
) -> Result<SimulationResult, SetupError> {
    let mut stream = Stream::new(seed, "story");
    let first = Files::first(drawn.shape.clone());
    let from = first.case(catalog)?.spec.kubernetes;
    let mut files = drawn_files(&mut stream, drawn, from);
    let has_updates = stream.chance(400);
    let (hindrance, turn) = drawn_events(&mut stream, &first.case(catalog)?.spec);
    let cordoned = if let Some(Hindrance::Cordoned(node)) = &hindrance { Some(node) } else { None };
    let shape = if cordoned.is_some() { &first.shape } else { &files.shape };
    let case = Files { shape: Shape { kubernetes: shape.kubernetes, ..files.shape.clone() }, ..files.clone() }
        .case(catalog)?;
    let mut world = first.installed(catalog)?;
    world.follow_cluster_file(&case.spec);
    play::add_user_changes(&mut world, drawn, (Deck::Combined, seed));
    if has_updates || cordoned.is_some() {
        play::publish_updates(&mut world, case.spec.nodes.keys().filter(|node| Some(*node) != cordoned), seed);
    }
    let first_backup = back_up(&world, &case.spec);
    hindrance.iter().for_each(|hindrance| hindrance.begin(&mut world));
    let mut sim = Simulation::new(case.clone(), world, swarm, seed);
    (sim.asks_for_verdict, sim.trace) = (true, (trace == Trace::On).then(Vec::new));
    sim.note(|| format!("the story has {hindrance:?} and {turn:?}: {files:?}"));

    play_first_part(&mut sim, hindrance.as_ref(), stream.between(FAULTS_END_MS / 6, 2 * FAULTS_END_MS));
    sim.note(|| format!("the story turns: {turn:?}"));
    match turn {
        Some(Turn::Restore) => {
            if let Some(saved) = back_up(&sim.world, &case.spec).filter(|_| stream.chance(600)).or(first_backup) {
                sim.want(files.case(catalog)?);
                return restore(catalog, sim, files, &saved);
            }
        }
        Some(Turn::OtherCheckout(checkout)) => {
            sim.want(Files { checkout, ..first }.case(catalog)?);
            apply_other_checkout(&mut sim, checkout);
        }
        Some(Turn::HigherTarget) => {
            files.stops.extend([from, case.spec.kubernetes]);
            files.shape.kubernetes = known_version(case.spec.kubernetes.minor + 1);
        }
        None => {}
    }
    sim.want(files.case(catalog)?);
    let end = play::play_until_converged(&mut sim, &mut |_| {});
    Ok(SimulationResult::new(sim, end))
}

fn drawn_files(stream: &mut Stream, drawn: &Drawn, from: KubeVersion) -> Files {
    let is_far = drawn.then.kubernetes.parse().is_ok_and(|to: KubeVersion| from.minor + 1 < to.minor);
    Files {
        stops: is_far.then_some(from).into_iter().collect(),
        release: if stream.chance(600) { 2 } else { 1 },
        server: if stream.chance(250) { "nas" } else { "files" },
        ..Files::first(drawn.then.clone())
    }
}

/// Draws a hindrance, a turn, or both.
fn drawn_events(stream: &mut Stream, spec: &Spec) -> (Option<Hindrance>, Option<Turn>) {
    let nodes: Vec<NodeName> = spec.nodes.keys().cloned().collect();
    let works: Vec<NodeName> = spec.workers().map(|(name, _)| name.clone()).collect();
    let hindrance = match stream.below(6) {
        0 => stream.pick(&nodes).cloned().map(Hindrance::Silent),
        1 => stream.pick(&works).cloned().map(Hindrance::Silent),
        2 => stream.pick(&works).cloned().map(Hindrance::Cordoned),
        3 => Some(Hindrance::EmptyShare),
        _ => None,
    };
    let [old, unknown] = [Checkout::Old, Checkout::Unknown].map(Turn::OtherCheckout);
    let turn = stream.pick(&[Turn::Restore, Turn::Restore, old, unknown, Turn::HigherTarget]).copied();
    let has_turn = hindrance.is_none() || stream.chance(300);
    (hindrance, turn.filter(|_| has_turn))
}

impl Hindrance {
    fn begin(&self, world: &mut World) {
        match self {
            Self::Silent(node) => world.set_reachable(node, false),
            Self::Cordoned(node) => world.cordon_by_hand(node),
            Self::EmptyShare => world.set_share_empty(true),
        }
    }

    fn end(&self, world: &mut World) {
        match self {
            Self::Silent(node) => world.set_reachable(node, true),
            Self::Cordoned(node) => world.uncordon_by_hand(node),
            Self::EmptyShare => world.set_share_empty(false),
        }
    }
}

/// Plays with faults for `lasts_ms`, and kills the runs. Under a hindrance, two more runs follow, which have to come to rest.
fn play_first_part(sim: &mut Simulation, hindrance: Option<&Hindrance>, lasts_ms: u64) {
    let mut harm = Harm::default();
    let mut on_event = |sim: &Simulation| hindrance.into_iter().for_each(|hindrance| harm.look(sim, hindrance));
    sim.begin_in(0);
    play::play_under_faults(sim, sim.now_ms() + lasts_ms, &mut on_event);
    sim.heal_all();
    sim.active_controllers().into_iter().for_each(|who| sim.kill(who));
    while sim.tick() {
        on_event(sim);
        sim.active_controllers().into_iter().for_each(|who| sim.kill(who));
    }
    sim.ended();
    let Some(hindrance) = hindrance else { return };
    let [_, last] = [(); 2].map(|()| apply(sim, &mut on_event));
    if matches!(last, Some(RoundEnd::Carried { problems, .. }) if problems == [STEPS_LEFT]) {
        sim.record_violation(Violation::NotConverged("plans undo each other".to_owned()));
    }
    harm.found.into_iter().for_each(|what| sim.record_violation(Violation::Harmed(what.to_owned())));
    hindrance.end(&mut sim.world);
    sim.last_fault_ms = Some(sim.now_ms());
}

/// Finds the harm that steps can do under a hindrance.
#[derive(Default)]
struct Harm {
    steps: u64,
    was_closed: bool,
    with_share: BTreeSet<NodeName>,
    /// The nodes from which a step has taken the share.
    hurt: BTreeSet<NodeName>,
    found: Option<&'static str>,
}

impl Harm {
    fn look(&mut self, sim: &Simulation, hindrance: &Hindrance) {
        let is_step = std::mem::replace(&mut self.steps, sim.counts.steps) < sim.counts.steps;
        match hindrance {
            Hindrance::Silent(_) => {}
            Hindrance::Cordoned(_) => {
                let was_closed = std::mem::replace(&mut self.was_closed, sim.world.is_closed_to_pods());
                if is_step && self.was_closed && !was_closed {
                    self.found = Some("the last node that took pods was cordoned");
                }
            }
            Hindrance::EmptyShare => {
                let before = std::mem::replace(&mut self.with_share, sim.world.nodes_with_share().cloned().collect());
                self.hurt.extend(before.difference(&self.with_share).filter(|_| is_step).cloned());
                if self.hurt.len() > 1 {
                    self.found = Some("runs took the share from two nodes");
                }
            }
        }
    }
}

/// Plays one `fmp apply --yes`, and returns how its last round ended.
fn apply(sim: &mut Simulation, on_event: EventObserver<'_>) -> Option<RoundEnd> {
    sim.begin_in(0);
    while sim.tick() {
        on_event(sim);
    }
    sim.ended().pop()
}

fn apply_other_checkout(sim: &mut Simulation, checkout: Checkout) {
    let (steps, had_object) = (sim.counts.steps, sim.world.has_object(NEW_OBJECT));
    apply(sim, &mut |_| {});
    if had_object && !sim.world.has_object(NEW_OBJECT) || checkout == Checkout::Old && sim.counts.steps > steps {
        sim.record_violation(Violation::Harmed("another checkout undid a change".to_owned()));
    }
}

fn back_up(world: &World, spec: &Spec) -> Option<SavedCluster> {
    world.newest_apiserver()?;
    spec.mains().find_map(|(main, _)| world.back_up(main))
}

fn restore(
    catalog: &mut Catalog,
    mut sim: Simulation,
    mut files: Files,
    saved: &SavedCluster,
) -> Result<SimulationResult, SetupError> {
    let mains: Vec<NodeName> = sim.case.spec.mains().map(|(main, _)| main.clone()).collect();
    mains.iter().for_each(|main| sim.world.replace_machine(main));
    sim.invariants.forget_lease_epochs();
    let backup = saved.kubernetes().unwrap_or(sim.case.spec.kubernetes);
    let advice = |sim: &Simulation| advice_for_restore(&sim.case.spec, &sim.world.observe(&sim.case.questions), backup);
    if let Some(first) = advice(&sim) {
        sim.note(|| first.to_string());
        first.reinstall.iter().for_each(|node| sim.world.replace_machine(node));
        first
            .version
            .inspect(|version| files.shape = Shape { kubernetes: known_version(version.minor), ..files.shape });
        sim.want(files.case(catalog)?);
    }
    if let Some(again) = advice(&sim) {
        sim.record_violation(Violation::NotTold(again.to_string()));
    }
    sim.world.restore(saved, "restored", &mains);
    sim.last_fault_ms = Some(sim.now_ms());
    let mut started = None;
    let end =
        play::play_until_converged(&mut sim, &mut |sim| started = started.or_else(|| sim.world.newest_apiserver()));
    if let Some(started) = started.filter(|started| !(backup.minor..=backup.minor + 1).contains(&started.minor)) {
        sim.record_violation(Violation::Harmed(format!("{started} started the data of {backup}")));
    }
    Ok(SimulationResult::new(sim, end))
}

fn known_version(minor: u16) -> &'static str {
    let is_it = |text: &&str| text.parse().is_ok_and(|version: KubeVersion| version.minor == minor);
    KubeVersion::KNOWN.iter().copied().find(is_it).expect("stories stay below the newest version")
}
