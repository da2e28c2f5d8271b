//! `[maintenance]`: how FMP takes nodes out of service.

use std::fmt::Write as _;

use toml::Spanned;

use super::{
    decode::{Section, declare_keys},
    key::{Change, Key, Presence, Table, Type},
    problem::{Code, Problem, Sink},
};

/// How FMP takes nodes out of service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Maintenance {
    /// How many nodes may be away at the same time. `None`: a tenth of the work nodes, but at least one.
    pub max_unavailable: Option<u16>,
}

impl Maintenance {
    pub(super) fn write_for_digest(&self, text: &mut String) {
        self.max_unavailable.iter().for_each(|most| _ = writeln!(text, "maintenance.max-unavailable {most}"));
    }
}

pub(super) const TABLES: &[Table] = &[Table {
    path: "maintenance",
    required: false,
    about: "How FMP takes nodes out of service, for [upgrades](UPGRADES.md) and other restarts.",
    example: "[maintenance]\nmax-unavailable = 2\n",
    keys: RawMaintenance::KEYS,
}];

declare_keys! {
    /// The values in `[maintenance]`.
    struct RawMaintenance {
        #[read(number)]
        max_unavailable: u16 = Key {
            name: "max-unavailable",
            takes: Type::Number { least: 1, most: 1_000 },
            presence: Presence::Optional("a tenth of the work nodes, at least one"),
            only_for: &[],
            example: "2",
            change: Change::Free("it counts from the next plan on"),
            about: "How many nodes may be drained or restarted at the same time. Nodes that are not Ready count too. The first \
                    node goes alone, and disruption budgets of pods still apply. One work node has to remain.",
        },
    }
}

impl RawMaintenance {
    /// Reports a limit that would leave no work node. `workers` is their number, if it is known.
    pub(super) fn resolve(&self, sink: &Sink, workers: Option<usize>) -> Maintenance {
        if let (Some(most), Some(workers)) = (&self.max_unavailable, workers)
            && usize::from(*most.get_ref()) >= workers.max(2)
        {
            let message = format!("no work node remains while {} of {workers} are away", most.get_ref());
            let problem = Problem::new(Code::TooFewWorkers, message, most.span(), "too many");
            sink.note(problem.help(format!("write at most {}", workers.max(2) - 1)));
        }
        Maintenance { max_unavailable: self.max_unavailable.as_ref().map(|most| *most.get_ref()) }
    }
}
