//! Draws accidents and mistakes that can cost a cluster its data: mains that lose their data in any order, and a `cluster.toml`
//! that does not match the real machines.

use fmp_core::{NodeName, spec::Spec};

use super::{Alarm, Blow, Fault, FileEdit, LOSE_ETCD, Rates, Swarm};
use crate::random::Stream;

/// The largest number of accidents and mistakes in a run.
const MAX_ACCIDENTS: u64 = 8;

/// The longest time for which a mistake remains in `cluster.toml`, in milliseconds.
const LONGEST_MISTAKE_MS: u64 = 200_000;

/// Settings that can't change in a running cluster, or that need a consent to change. The fields are the table, the key and the
/// value.
const SETTINGS: [(&str, &str, &str); 6] = [
    ("cluster", "profile", "'moved'"),
    ("cluster", "name", "'another'"),
    ("network", "domain", "'corp.local'"),
    ("network", "services", "'172.21.0.0/16'"),
    ("network", "mode", "'external'"),
    ("components.dns", "kind", "'none'"),
];

/// The kinds of accidents and mistakes. A kind that `KINDS` contains twice is drawn twice as often.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Wipe,
    Replace,
    PowerCut,
    Unreachable,
    Alarm,
    ControllerDies,
    Omit,
    Readdress,
    Rename,
    Retire,
    LoseEtcd,
    Agree,
    Set,
}

const KINDS: [Kind; 17] = [
    Kind::Wipe,
    Kind::Wipe,
    Kind::Replace,
    Kind::Replace,
    Kind::PowerCut,
    Kind::Unreachable,
    Kind::Alarm,
    Kind::ControllerDies,
    Kind::Omit,
    Kind::Omit,
    Kind::Readdress,
    Kind::Rename,
    Kind::Retire,
    Kind::LoseEtcd,
    Kind::LoseEtcd,
    Kind::Agree,
    Kind::Set,
];

struct Nodes {
    mains: Vec<NodeName>,
    all: Vec<NodeName>,
}

impl Swarm {
    /// Draws the accidents and mistakes of a seed that can cost the cluster its data. They begin within the first `window_ms`
    /// milliseconds.
    pub(crate) fn draw_losses(seed: u64, spec: &Spec, window_ms: u64) -> Self {
        let mut stream = Stream::new(seed, "losses");
        let mains = spec.mains().map(|(name, _)| name.clone()).collect();
        let nodes = Nodes { mains, all: spec.nodes.keys().cloned().collect() };
        let mut blows = Vec::new();
        for _ in 0..stream.between(2, MAX_ACCIDENTS) {
            let at_ms = stream.below(window_ms);
            blows.extend(drawn_faults(&mut stream, &nodes).into_iter().map(|(fault, lasts_ms)| Blow {
                at_ms,
                lasts_ms,
                fault,
            }));
        }
        blows.sort_by_key(|blow| blow.at_ms);
        // Power cuts and lost connections find their host by name when they end. So renamed nodes get no such faults.
        let renamed: Vec<NodeName> = blows.iter().filter_map(|blow| renamed_node(&blow.fault)).cloned().collect();
        blows.retain(|blow| match &blow.fault {
            Fault::PowerCut(node) | Fault::Unreachable(node) => !renamed.contains(node),
            _ => true,
        });
        Self { rates: Rates::default(), blows }
    }
}

fn renamed_node(fault: &Fault) -> Option<&NodeName> {
    if let Fault::File(FileEdit::Rename(node)) = fault { Some(node) } else { None }
}

/// Draws the faults that begin together at one moment, each with its duration in milliseconds.
fn drawn_faults(stream: &mut Stream, nodes: &Nodes) -> Vec<(Fault, u64)> {
    let (short_ms, long_ms) = (stream.between(500, 90_000), stream.between(20_000, LONGEST_MISTAKE_MS));
    let Some(node) = stream.pick(&nodes.all).cloned() else { return Vec::new() };
    let file = |edit: FileEdit| vec![(Fault::File(edit), long_ms)];
    match stream.pick(&KINDS).copied().unwrap_or(Kind::Wipe) {
        Kind::Wipe => drawn_nodes(stream, &nodes.mains).into_iter().map(|main| (Fault::Wipe(main), 0)).collect(),
        Kind::Replace => {
            let from = if stream.chance(800) { &nodes.mains } else { &nodes.all };
            vec![(Fault::Replaced(drawn_nodes(stream, from)), 0)]
        }
        Kind::PowerCut => vec![(Fault::PowerCut(node), short_ms)],
        Kind::Unreachable => vec![(Fault::Unreachable(node), short_ms)],
        Kind::Alarm => {
            let alarm = if stream.chance(500) { Alarm::NoSpace } else { Alarm::Corrupt };
            stream.pick(&nodes.mains).map(|main| (Fault::Alarm(main.clone(), alarm), short_ms)).into_iter().collect()
        }
        Kind::ControllerDies => vec![(Fault::ControllerDies, 0)],
        Kind::Omit => file(FileEdit::Omit(drawn_omitted_nodes(stream, nodes))),
        Kind::Readdress => {
            let from = if stream.chance(700) { &nodes.mains } else { &nodes.all };
            file(FileEdit::Readdress(drawn_nodes(stream, from)))
        }
        Kind::Rename => file(FileEdit::Rename(node)),
        Kind::Retire => file(FileEdit::Retire(node)),
        Kind::LoseEtcd => file(FileEdit::Agree(LOSE_ETCD.to_owned())),
        Kind::Agree => {
            let word = stream.pick(&["adopt", "outage", "evict", "adopt"]).copied().unwrap_or("adopt");
            file(FileEdit::Agree(format!("{word} {node}")))
        }
        Kind::Set => {
            let set = |(table, key, value): &(&str, &str, &str)| {
                FileEdit::Set((*table).to_owned(), (*key).to_owned(), (*value).to_owned())
            };
            stream.pick(&SETTINGS).map(set).map_or_else(Vec::new, file)
        }
    }
}

/// Draws at least one of the nodes in `from`, often several, and sometimes all.
fn drawn_nodes(stream: &mut Stream, from: &[NodeName]) -> Vec<NodeName> {
    let often = stream.pick(&[300, 600, 1_000]).copied().unwrap_or(300);
    let some: Vec<NodeName> = from.iter().filter(|_| stream.chance(often)).cloned().collect();
    if some.is_empty() { stream.pick(from).cloned().into_iter().collect() } else { some }
}

/// Draws nodes whose tables are omitted: either no main or two, and some work nodes. FMP refuses a file with an even number of
/// mains.
fn drawn_omitted_nodes(stream: &mut Stream, nodes: &Nodes) -> Vec<NodeName> {
    let first = usize::try_from(stream.below(nodes.mains.len() as u64)).unwrap_or_default();
    let mut omitted = Vec::new();
    if nodes.mains.len() > 2 && stream.chance(700) {
        omitted.extend(nodes.mains.iter().cycle().skip(first).take(2).cloned());
    }
    let works = nodes.all.iter().filter(|node| !nodes.mains.contains(node));
    let often = stream.pick(&[0, 500, 1_000]).copied().unwrap_or(0);
    omitted.extend(works.filter(|_| stream.chance(often)).cloned());
    omitted
}
