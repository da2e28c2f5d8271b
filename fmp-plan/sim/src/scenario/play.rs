//! Plays the simulated run of a seed.

use std::sync::Arc;

use fmp_core::NodeName;

use super::{Catalog, Deck, Drawn, Kind, SetupError, combined, hypervisors};
use crate::{
    Case, Setup, Simulation, World,
    fault::Swarm,
    invariant::Violation,
    random::Stream,
    run::{ClusterFile, Counts, RoundEnd},
};

/// Faults begin within this many milliseconds, which is about as long as an installation takes.
const WINDOW_MS: u64 = 40_000;

/// Milliseconds after which all faults end.
pub(super) const FAULTS_END_MS: u64 = 180_000;

/// Milliseconds that the reboots of a cluster take, roughly.
const REBOOTS_MS: u64 = 600_000;

/// The largest number of rounds that a cluster may need after all faults have ended. An interrupted step needs one round, and
/// problems that this round reveals need another. etcd members that join one by one need two rounds each.
const MAX_ROUNDS: usize = 8;

/// The largest number of events in a run. Runs that come to an end need far fewer.
const MAX_EVENTS: u64 = 400_000;

/// The result of a seed's run.
#[derive(Debug, Clone)]
pub struct Report {
    /// The deck to which the seed belongs.
    pub deck: Deck,
    /// The seed.
    pub seed: u64,
    /// The cluster, and the change that was wanted.
    pub drawn: Drawn,
    /// The faults of the run.
    pub swarm: Arc<Swarm>,
    /// The violations of invariants.
    pub violations: Vec<Violation>,
    /// Counters of what happened in the run.
    pub counts: Counts,
    /// Whether no changes were left at the end.
    pub converged: bool,
    /// The number of rounds after all faults had ended.
    pub rounds: usize,
    /// A line for each thing that happened. Empty unless the run was replayed.
    pub trace: Vec<String>,
}

/// Plays a seed of the first deck.
///
/// # Errors
/// Fails if the scenario can't be set up, which is a mistake in the generator of scenarios.
pub fn run(catalog: &mut Catalog, seed: u64) -> Result<Report, SetupError> {
    run_of(Deck::First, catalog, seed)
}

/// Plays a seed of a deck.
///
/// # Errors
/// Fails if the scenario can't be set up, which is a mistake in the generator of scenarios.
pub fn run_of(deck: Deck, catalog: &mut Catalog, seed: u64) -> Result<Report, SetupError> {
    let drawn = Drawn::of_deck(deck, seed);
    let case = catalog.wanted(&drawn)?;
    let swarm = match deck {
        Deck::First | Deck::Minors => Swarm::draw(seed, &case.spec, WINDOW_MS),
        Deck::DayTwo | Deck::Upkeep | Deck::Route => {
            Swarm::draw_for_all(seed, &case.spec, duration_without_faults_ms(catalog, &drawn)?)
        }
        Deck::Reboots => Swarm::draw_for_all(seed, &case.spec, REBOOTS_MS),
        Deck::Combined => Swarm::draw_for_all(seed, &case.spec, FAULTS_END_MS),
        Deck::Hypervisors => hypervisors::swarm(seed, &drawn, &case.spec),
        Deck::DataLoss => Swarm::draw_losses(seed, &case.spec, FAULTS_END_MS),
        Deck::Rotation => Swarm::draw_rotation(seed, &case.spec, FAULTS_END_MS),
    };
    play(catalog, (deck, seed), drawn, Arc::new(swarm), Trace::Off)
}

/// Plays a seed again with the faults of `swarm`, and records what happens.
///
/// # Errors
/// Fails if the scenario can't be set up, which is a mistake in the generator of scenarios.
pub fn replay(catalog: &mut Catalog, deck: Deck, seed: u64, swarm: Arc<Swarm>) -> Result<Report, SetupError> {
    play(catalog, (deck, seed), Drawn::of_deck(deck, seed), swarm, Trace::On)
}

/// Milliseconds that a change takes without faults.
fn duration_without_faults_ms(catalog: &mut Catalog, drawn: &Drawn) -> Result<u64, SetupError> {
    let key = (drawn.kind, drawn.shape.clone(), drawn.then.clone());
    if let Some(known) = catalog.duration_without_faults_ms.get(&key) {
        return Ok(*known);
    }
    let case = catalog.wanted(drawn)?;
    let mut world = initial_world(catalog, drawn, &case)?;
    change_world_before_run(&mut world, drawn);
    let mut sim = Simulation::new(case, world, Arc::new(Swarm::default()), 0);
    let began = sim.now_ms();
    let (converged, _) = play_until_converged(&mut sim, &mut |_| {});
    match sim.violations() {
        [] if converged => {
            let took = sim.now_ms() - began;
            catalog.duration_without_faults_ms.insert(key, took);
            Ok(took)
        }
        violations => Err(SetupError::Begin(format!("{violations:?}"))),
    }
}

/// Whether a run records what happens.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Trace {
    On,
    Off,
}

fn play(
    catalog: &mut Catalog,
    (deck, seed): (Deck, u64),
    drawn: Drawn,
    swarm: Arc<Swarm>,
    trace: Trace,
) -> Result<Report, SetupError> {
    if deck == Deck::Combined {
        return Ok(combined::play(catalog, seed, &drawn, swarm.clone(), trace)?.report((deck, seed), drawn, swarm));
    }
    if deck == Deck::Hypervisors {
        return Ok(hypervisors::play(catalog, seed, &drawn, swarm.clone(), trace)?.report((deck, seed), drawn, swarm));
    }
    let mut case = catalog.wanted(&drawn)?;
    let mut world = initial_world(catalog, &drawn, &case)?;
    if deck == Deck::Reboots {
        case = add_updates(&mut world, &case, seed)?;
    }
    add_user_changes(&mut world, &drawn, (deck, seed));
    change_world_before_run(&mut world, &drawn);
    let mut sim = Simulation::new(case.clone(), world, swarm.clone(), seed);
    if trace == Trace::On {
        sim.keep_trace();
    }
    if matches!(deck, Deck::DataLoss | Deck::Rotation) {
        sim.use_cluster_file(ClusterFile::new(drawn.then.file(), catalog.profiles.clone(), case));
    }
    let healed_ms = match deck {
        Deck::First | Deck::Minors | Deck::DataLoss | Deck::Rotation | Deck::Combined | Deck::Hypervisors => {
            FAULTS_END_MS
        }
        Deck::Reboots => 2 * REBOOTS_MS,
        Deck::DayTwo | Deck::Upkeep | Deck::Route => {
            FAULTS_END_MS.max(duration_without_faults_ms(catalog, &drawn)? * 2)
        }
    };
    let mut result = play_through(sim, healed_ms, &mut |_| {});
    match deck {
        Deck::First
        | Deck::Minors
        | Deck::DayTwo
        | Deck::Upkeep
        | Deck::Route
        | Deck::Reboots
        | Deck::Combined
        | Deck::Hypervisors => {}
        Deck::DataLoss => result.violations.retain(Violation::concerns_data),
        Deck::Rotation => {
            result.violations.retain(|found| found.concerns_data() || matches!(found, Violation::QuorumTaken(_)));
        }
    }
    Ok(result.report((deck, seed), drawn, swarm))
}

/// The result of a simulation.
#[derive(Debug)]
pub(crate) struct SimulationResult {
    pub(crate) violations: Vec<Violation>,
    pub(crate) counts: Counts,
    pub(crate) converged: bool,
    pub(crate) rounds: usize,
    pub(crate) trace: Vec<String>,
}

impl SimulationResult {
    pub(super) fn new(mut sim: Simulation, (converged, rounds): (bool, usize)) -> Self {
        let (violations, trace) = (sim.violations().to_vec(), sim.trace.take().unwrap_or_default());
        Self { violations, counts: sim.counts, converged, rounds, trace }
    }

    fn report(self, (deck, seed): (Deck, u64), drawn: Drawn, swarm: Arc<Swarm>) -> Report {
        let Self { violations, counts, converged, rounds, trace } = self;
        Report { deck, seed, drawn, swarm, violations, counts, converged, rounds, trace }
    }
}

/// A function that is called after each event of a simulation.
pub(crate) type EventObserver<'a> = &'a mut dyn FnMut(&Simulation);

/// Plays a simulation until no changes are left, or until it has taken too many rounds. All faults end after `healed_ms`
/// milliseconds.
pub(crate) fn play_through(mut sim: Simulation, healed_ms: u64, on_event: EventObserver<'_>) -> SimulationResult {
    let started = sim.now_ms();
    sim.begin_in(0);
    let stands = play_under_faults(&mut sim, started + healed_ms, on_event);
    sim.heal_all();
    let (converged, rounds) = if stands { (true, 0) } else { play_until_converged(&mut sim, on_event) };
    SimulationResult::new(sim, (converged, rounds))
}

/// The healthy world with which a scenario begins.
pub(super) fn initial_world(catalog: &mut Catalog, drawn: &Drawn, case: &Case) -> Result<World, SetupError> {
    if drawn.kind == Kind::Install {
        return catalog.bare(&drawn.shape);
    }
    let mut world = catalog.settled(&drawn.shape)?;
    let before = catalog.case(&drawn.shape)?;
    world.follow_machines(&case.spec);
    if case.spec.makes_machines() {
        world.make_room(&Setup::of(&case.spec));
    } else {
        for (name, node) in case.spec.nodes.iter().filter(|(name, _)| !before.spec.nodes.contains_key(*name)) {
            world.add_machine(name, node.address, node.role == fmp_core::spec::Role::Main);
        }
        world.add_missing_disks(&Setup::of(&case.spec).disks);
    }
    Ok(world)
}

/// Seconds until certificates that are valid for one year are renewed: a little more than ten months.
const SECONDS_UNTIL_RENEWAL: i64 = 306 * 24 * 3600;

/// Changes the world before the first run, as the scenario demands: replaces or destroys a machine, lets time pass, or stops
/// the whole cluster.
pub(super) fn change_world_before_run(world: &mut World, drawn: &Drawn) {
    let node = |name: Option<String>| name.and_then(|name| name.parse::<NodeName>().ok());
    if let Some(node) = node(drawn.replaced.clone()) {
        world.replace_machine(&node);
    }
    if let Some(node) = node(drawn.then.last_leaving_node()).filter(|_| drawn.then.destroyed) {
        world.destroy_machine(&node);
    }
    match drawn.kind {
        Kind::Renewal => world.pass_s(SECONDS_UNTIL_RENEWAL),
        Kind::ColdStart => world.stop_everything(),
        Kind::Install | Kind::Change | Kind::Scale | Kind::Replacement | Kind::Upgrade | Kind::Retirement => {}
    }
}

/// Makes changes in a complete cluster that its users make. They add a field to each object with `kubectl apply`. In half of
/// all clusters they also run one to three sets of pods. If there is more than one work node, the budget of each set allows one
/// missing pod.
pub(super) fn add_user_changes(world: &mut World, drawn: &Drawn, (deck, seed): (Deck, u64)) {
    world.apply_all_by_hand("metadata.annotations.team");
    let mut stream = Stream::new(seed, "workloads");
    if drawn.kind == Kind::Install || matches!(deck, Deck::DataLoss | Deck::Rotation) || !stream.chance(500) {
        return;
    }
    let works = usize::from(drawn.shape.works);
    for _ in 0..stream.between(1, 3) {
        let replicas = 1 + usize::try_from(stream.below(drawn.shape.works.into())).unwrap_or_default();
        world.deploy(replicas, if works > 1 { replicas - 1 } else { 0 });
    }
}

/// Lets most hosts wait for an update or for a reboot.
pub(super) fn publish_updates<'a>(world: &mut World, nodes: impl Iterator<Item = &'a NodeName>, seed: u64) {
    let mut stream = Stream::new(seed, "updates");
    for node in nodes {
        match stream.below(5) {
            0 | 1 => world.require_reboot(node),
            2 | 3 => ["libc6", "openssl"].iter().for_each(|package| world.publish_update(node, package, "2")),
            _ => {}
        }
    }
}

/// Publishes updates, and returns the case that allows them and reboots, for half of the work nodes at a time.
fn add_updates(world: &mut World, case: &Case, seed: u64) -> Result<Arc<Case>, SetupError> {
    publish_updates(world, case.spec.nodes.keys(), seed);
    let mut spec = case.spec.clone();
    (spec.maintenance.reboots, spec.maintenance.security_updates) = (true, true);
    spec.maintenance.max_unavailable = u16::try_from(spec.workers().count().div_ceil(2)).ok();
    if spec.workers().count() == 1 {
        spec.consents.insert("outage work-01".to_owned());
    }
    Ok(Arc::new(Case::new(spec, case.lock.clone())?))
}

/// Starts controllers repeatedly while faults come and go. Returns `true` if neither changes nor faults are left.
pub(super) fn play_under_faults(sim: &mut Simulation, until_ms: u64, on_event: EventObserver<'_>) -> bool {
    while sim.now_ms() < until_ms && sim.counts.ticks < MAX_EVENTS {
        let goes_on = sim.tick();
        on_event(sim);
        for end in sim.ended() {
            let pause = match end {
                // No changes are left. The person starts the next run after the next fault.
                RoundEnd::InSync | RoundEnd::Blocked(_) if sim.is_final_end(&end) => match sim.next_fault_ms() {
                    None if !sim.is_busy() => return true,
                    None => 30_000,
                    Some(next) => next.saturating_sub(sim.now_ms()) + 2_000,
                },
                RoundEnd::InSync | RoundEnd::Carried { complete: true, .. } => 1_000,
                RoundEnd::Carried { complete: false, .. } | RoundEnd::Blocked(_) | RoundEnd::Refused(_) => 15_000,
                RoundEnd::Died => 10_000,
            };
            if !sim.is_awaited() {
                sim.begin_in(pause);
            }
        }
        if !goes_on {
            return false;
        }
    }
    false
}

/// Plays on after all faults have ended. Returns whether the cluster became complete, and the number of rounds.
pub(crate) fn play_until_converged(sim: &mut Simulation, on_event: EventObserver<'_>) -> (bool, usize) {
    if !sim.is_busy() && !sim.is_awaited() {
        sim.begin_in(0);
    }
    let (mut rounds, mut refused, mut last) = (0, 0, None);
    let most_rounds = MAX_ROUNDS + 2 * (sim.case.route.hops().len() - 1);
    while rounds < most_rounds && refused < 4 * MAX_ROUNDS {
        if !sim.tick() || sim.counts.ticks > MAX_EVENTS {
            sim.record_violation(Violation::NotConverged("it comes to no end".to_owned()));
            return (false, rounds);
        }
        on_event(sim);
        for end in sim.ended() {
            let stands = sim.is_final_end(&end);
            if stands && !sim.is_busy() {
                return (true, rounds);
            }
            let pause = match end {
                // The cluster is complete, but an older controller is still working.
                _ if stands => {
                    refused += 1;
                    15_000
                }
                RoundEnd::InSync | RoundEnd::Refused(_) => {
                    refused += 1;
                    15_000
                }
                RoundEnd::Blocked(_) | RoundEnd::Carried { .. } | RoundEnd::Died => {
                    rounds += 1;
                    5_000
                }
            };
            last = Some(end);
            if !sim.is_busy() && !sim.is_awaited() {
                sim.begin_in(pause);
            }
        }
    }
    let last = last.map_or_else(|| "nothing".to_owned(), |end| format!("{end:?}"));
    if !sim.world.has_lost_its_data() {
        sim.record_violation(Violation::NotConverged(last));
    } else if !plan_names_remedy(sim) {
        sim.record_violation(Violation::NotTold(last));
    }
    (false, rounds)
}

/// Whether the plan names a remedy after a quorum of etcd's members has lost its data. The remedy is a backup, or a consent that
/// declares the machine of a retired main destroyed.
fn plan_names_remedy(sim: &Simulation) -> bool {
    let Ok(plan) = sim.case.plan_in_detail(&sim.world.observe_in_detail(&sim.case.questions)) else { return false };
    let leaving = || sim.case.spec.retired.keys();
    let helps = |until: &str| {
        let word = |name: &NodeName| until.contains(&format!("consent = [\"destroyed {name}\"]"));
        until.contains("restore a backup") || leaving().any(word)
    };
    plan.waiting.iter().any(|item| helps(&item.until))
}

/// Returns a world with a complete cluster, which was installed without faults.
pub(super) fn installed_world(case: Arc<Case>, world: World) -> Result<World, SetupError> {
    let mut sim = Simulation::new(case, world, Arc::new(Swarm::default()), 0);
    sim.begin_in(0);
    let (converged, _) = play_until_converged(&mut sim, &mut |_| {});
    match sim.violations() {
        [] if converged => {
            sim.run_out();
            Ok(sim.world)
        }
        violations => Err(SetupError::Begin(format!("{violations:?}"))),
    }
}
