//! Draws the faults of a run from its seed.

use std::collections::BTreeMap;

use fmp_core::{
    NodeName,
    spec::{Node, Role, Spec},
};

use super::{Alarm, Blow, Fault, Hand, Rates, Swarm};
use crate::random::Stream;

/// The kinds of faults that can be drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    LostBefore,
    LostAfter,
    Torn,
    Slow,
    Crash,
    PowerCut,
    DiskFull,
    Partition,
    Unreachable,
    Edit,
    Clock,
    Wipe,
    ControllerDies,
    ControllerStops,
    Interrupt,
    SecondController,
    Stranger,
    Alarm,
    LearnerLags,
}

const RATE_KINDS: [Kind; 3] = [Kind::LostBefore, Kind::LostAfter, Kind::Torn];

const TIMED_KINDS: [Kind; 16] = [
    Kind::Slow,
    Kind::Crash,
    Kind::PowerCut,
    Kind::DiskFull,
    Kind::Partition,
    Kind::Unreachable,
    Kind::Edit,
    Kind::Clock,
    Kind::Wipe,
    Kind::ControllerDies,
    Kind::ControllerStops,
    Kind::Interrupt,
    Kind::SecondController,
    Kind::Stranger,
    Kind::Alarm,
    Kind::LearnerLags,
];

/// The largest number of faults that begin at a certain time. With more faults, hardly any run gets far enough to be damaged.
const MAX_TIMED_FAULTS: u64 = 5;

/// The nodes that faults can affect.
struct Targets<'a> {
    /// Every node with its role, by name.
    nodes: BTreeMap<&'a NodeName, Role>,
    mains: Vec<&'a NodeName>,
}

impl<'a> Targets<'a> {
    fn new(nodes: impl Iterator<Item = (&'a NodeName, &'a Node)>) -> Self {
        let nodes: BTreeMap<&NodeName, Role> = nodes.map(|(name, node)| (name, node.role)).collect();
        let mains = nodes.iter().filter(|(_, role)| **role == Role::Main).map(|(name, _)| *name).collect();
        Self { nodes, mains }
    }
}

impl Swarm {
    /// Draws the faults of a seed for a cluster. They begin within the first `window_ms` milliseconds. There is at least one.
    /// Nodes that are being removed get no faults.
    pub fn draw(seed: u64, spec: &Spec, window_ms: u64) -> Self {
        Self::of(&mut Stream::new(seed, "faults"), &Targets::new(spec.nodes.iter()), window_ms)
    }

    /// Draws the faults of a seed for a cluster, also for nodes that are being removed. These draws use their own random
    /// numbers, so that the faults of [`Swarm::draw`] never change.
    pub fn draw_for_all(seed: u64, spec: &Spec, window_ms: u64) -> Self {
        Self::of(&mut Stream::new(seed, "faults of day two"), &Targets::new(spec.everyone()), window_ms)
    }

    fn of(stream: &mut Stream, targets: &Targets<'_>, window_ms: u64) -> Self {
        let rates = drawn_rates(stream);
        let kinds: Vec<Kind> = TIMED_KINDS.into_iter().filter(|_| stream.chance(250)).collect();
        let most = if rates == Rates::default() {
            stream.between(1, MAX_TIMED_FAULTS)
        } else {
            stream.below(MAX_TIMED_FAULTS + 1)
        };
        let kinds = if kinds.is_empty() { vec![Kind::PowerCut] } else { kinds };
        let mut blows: Vec<Blow> = (0..most).filter_map(|_| drawn_blow(stream, &kinds, targets, window_ms)).collect();
        blows.sort_by_key(|blow| blow.at_ms);
        Self { rates, blows }
    }
}

fn drawn_rates(stream: &mut Stream) -> Rates {
    let mut rates = Rates::default();
    for kind in RATE_KINDS {
        let often = stream.between(3, 60);
        if !stream.chance(250) {
            continue;
        }
        match kind {
            Kind::LostBefore => rates.lost_before = often,
            Kind::LostAfter => rates.lost_after = often,
            _ => rates.torn = often,
        }
    }
    rates
}

fn drawn_blow(stream: &mut Stream, kinds: &[Kind], targets: &Targets<'_>, window_ms: u64) -> Option<Blow> {
    let at_ms = stream.below(window_ms);
    let lasts_ms = stream.between(500, 90_000);
    let nodes: Vec<&NodeName> = targets.nodes.keys().copied().collect();
    let (any, main) = ((*stream.pick(&nodes)?).clone(), (*stream.pick(&targets.mains)?).clone());
    // Half of the faults that can affect any node affect a main, because more can break there.
    let node = if stream.chance(500) { main.clone() } else { any };
    let nth = stream.below(1 << 16);
    let fault = match *stream.pick(kinds)? {
        Kind::Slow => Fault::Slow(node, stream.between(3, 100)),
        Kind::Crash => Fault::Crash(node, nth),
        Kind::PowerCut => Fault::PowerCut(node),
        Kind::DiskFull => Fault::DiskFull(node),
        Kind::Partition => drawn_partition(stream, targets),
        Kind::Unreachable => Fault::Unreachable(node),
        Kind::Edit => Fault::Edit(node, drawn_hand_change(stream), nth),
        Kind::Clock => Fault::Clock(node, drawn_clock_error_s(stream)),
        Kind::Wipe => Fault::Wipe(main),
        Kind::ControllerDies => Fault::ControllerDies,
        Kind::ControllerStops => Fault::ControllerStops,
        Kind::Interrupt => Fault::Interrupt,
        Kind::SecondController => Fault::SecondController,
        Kind::Stranger => Fault::Stranger(node),
        Kind::Alarm => Fault::Alarm(main, if stream.chance(500) { Alarm::NoSpace } else { Alarm::Corrupt }),
        Kind::LearnerLags => Fault::LearnerLags(stream.between(1_000, 60_000)),
        Kind::LostBefore | Kind::LostAfter | Kind::Torn => return None,
    };
    Some(Blow { at_ms, lasts_ms, fault })
}

/// A partition that cuts off some of the hosts, with at least one main among them.
fn drawn_partition(stream: &mut Stream, targets: &Targets<'_>) -> Fault {
    let cut = |stream: &mut Stream, role: Role| stream.chance(if role == Role::Main { 400 } else { 300 });
    let mut nodes: Vec<NodeName> =
        targets.nodes.iter().filter(|(_, role)| cut(stream, **role)).map(|(name, _)| (*name).clone()).collect();
    if !nodes.iter().any(|name| targets.mains.contains(&name)) {
        nodes.extend(targets.mains.first().map(|name| (*name).clone()));
    }
    Fault::Partition(nodes)
}

fn drawn_hand_change(stream: &mut Stream) -> Hand {
    let hands = [Hand::Write, Hand::Remove, Hand::Stop, Hand::Disable, Hand::DropIn];
    stream.pick(&hands).copied().unwrap_or(Hand::Write)
}

/// The error of a clock in seconds. The clock shows either a time before all certificates become valid, or a time after all of
/// them have expired.
fn drawn_clock_error_s(stream: &mut Stream) -> i64 {
    let hours = i64::try_from(stream.between(2, 48)).unwrap_or(2);
    if stream.chance(500) { -hours * 3_600 } else { hours * 3_600 * 365 * 11 }
}
