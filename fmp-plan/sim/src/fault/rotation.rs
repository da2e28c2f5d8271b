//! Draws replacements of keys by two people who edit `cluster.toml`.
//!
//! One of them may have an old copy of the file, or confirm a plan late. Meanwhile mains are off, come back, or are not named in the
//! file.

use fmp_core::{NodeName, resource::KeyKind, spec::Spec};

use super::{Blow, Fault, FileEdit, Rates, Swarm};
use crate::random::Stream;

/// The values of `use` and `accept` in the three edits that replace a key.
const EDITS: [(&str, &str); 3] = [("1", "[1, 2]"), ("2", "[1, 2]"), ("2", "[2]")];

/// The largest number of other events in a run.
const MAX_EVENTS: u64 = 6;

/// A time that no run lasts, in milliseconds.
const TO_THE_END_MS: u64 = 10_000_000;

/// The kinds of keys to draw from. The key for Secrets occurs several times, because it can cause the most data loss.
const KINDS: [KeyKind; 7] = [
    KeyKind::Encryption,
    KeyKind::Encryption,
    KeyKind::Encryption,
    KeyKind::Etcd,
    KeyKind::Etcd,
    KeyKind::Kubernetes,
    KeyKind::ServiceAccounts,
];

impl Swarm {
    /// Draws the replacement of a key, and what happens meanwhile. The first edit is made at the beginning.
    pub(crate) fn draw_rotation(seed: u64, spec: &Spec, window_ms: u64) -> Self {
        let mut stream = Stream::new(seed, "rotation");
        let mains: Vec<NodeName> = spec.mains().map(|(name, _)| name.clone()).collect();
        // If the file named none of the cluster's machines, it would describe another cluster, and FMP would install that one.
        let replaceable = &mains[usize::from(mains.len() == spec.nodes.len())..];
        let mut blows = drawn_edits(&mut stream);
        for _ in 0..stream.between(1, MAX_EVENTS) {
            let at_ms = stream.below(window_ms);
            blows.extend(drawn_event(&mut stream, &mains, replaceable).map(|(fault, lasts_ms)| Blow {
                at_ms,
                lasts_ms,
                fault,
            }));
        }
        // The sort is stable: the two values of an edit belong together.
        blows.sort_by_key(|blow| blow.at_ms);
        Self { rates: Rates::default(), blows }
    }
}

/// The edits that replace a key. Some of them are undone later, as if a user applied an old copy of the file.
fn drawn_edits(stream: &mut Stream) -> Vec<Blow> {
    let kind = stream.pick(&KINDS).copied().unwrap_or(KeyKind::Encryption);
    let table = format!("keys.{kind}");
    let (mut at_ms, mut blows) = (0, Vec::new());
    for (used, accepted) in EDITS {
        let lasts_ms = if stream.chance(750) { TO_THE_END_MS } else { stream.between(5_000, 60_000) };
        let set = |key: &str, value: &str| Fault::File(FileEdit::Set(table.clone(), key.to_owned(), value.to_owned()));
        blows.extend([set("use", used), set("accept", accepted)].map(|fault| Blow { at_ms, lasts_ms, fault }));
        at_ms += stream.between(15_000, 50_000);
    }
    blows
}

/// Draws an event with its duration in milliseconds.
fn drawn_event(stream: &mut Stream, mains: &[NodeName], replaceable: &[NodeName]) -> Option<(Fault, u64)> {
    let lasts_ms = stream.between(10_000, 150_000);
    let main = stream.pick(mains)?.clone();
    let fault = match stream.below(9) {
        0 | 1 => Fault::ConfirmedLate(stream.between(5_000, 100_000)),
        2 | 3 => Fault::PowerCut(main),
        4 => Fault::Unreachable(main),
        5 => Fault::ControllerDies,
        6 => Fault::File(FileEdit::Retire(main)),
        // The node gets the address of another machine, while its old machine continues to run.
        _ => Fault::File(FileEdit::Readdress(vec![stream.pick(replaceable)?.clone()])),
    };
    Some((fault, lasts_ms))
}
