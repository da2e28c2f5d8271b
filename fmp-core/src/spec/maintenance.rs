//! `[maintenance]`: how FMP takes nodes out of service.

use std::fmt::Write as _;

use toml::Spanned;

use super::{
    decode::{Read, Section, Value, declare_keys},
    key::{Change, Form, Key, Presence, Table, Type},
    problem::{Code, Problem, Sink},
    values,
    window::Window,
};

/// How FMP takes nodes out of service.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Maintenance {
    /// How many nodes may be away at the same time. `None`: a tenth of the work nodes, but at least one.
    pub max_unavailable: Option<u16>,
    /// Whether plans reboot the hosts that wait for it.
    pub reboots: bool,
    /// Whether plans install security updates of the operating system. A reboot follows them.
    pub security_updates: bool,
    /// When updates and reboots may begin. `None`: at any time.
    pub window: Option<Window>,
}

impl Maintenance {
    pub(super) fn write_for_digest(&self, text: &mut String) {
        self.max_unavailable.iter().for_each(|most| _ = writeln!(text, "maintenance.max-unavailable {most}"));
        for (key, is_on) in [("reboots", self.reboots), ("security-updates", self.security_updates)] {
            if is_on {
                _ = writeln!(text, "maintenance.{key}");
            }
        }
        self.window.iter().for_each(|window| _ = writeln!(text, "maintenance.window {window}"));
    }
}

pub(super) const TABLES: &[Table] = &[Table {
    path: "maintenance",
    required: false,
    about: "How FMP takes nodes out of service, for [upgrades](UPGRADES.md), [updates and reboots](UPGRADES.md#updates-and-reboots), and other restarts.",
    example: "[maintenance]\nsecurity-updates = true\nwindow = \"Sat 02:00-05:00 UTC\"\n",
    keys: RawMaintenance::KEYS,
}];

const WINDOW: Form = Form { name: "period of the week", pattern: "^.*[0-9]{2}:[0-9]{2}-[0-9]{2}:[0-9]{2} .+$" };

fn window(value: &Value<'_>) -> Read<Window> {
    let problem = || {
        Problem::new(Code::BadText, "this window can't be read", value.span(), "not days, two times and a zone")
            .help("write it like `Sat 02:00-05:00 UTC` or `Mon-Fri 22:00-04:00 +03:00`")
    };
    Window::parse(&values::text(value)?).ok_or_else(problem)
}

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
        #[read(value, values::switch)]
        reboots: bool = Key {
            name: "reboots",
            takes: Type::Switch,
            presence: Presence::Optional("as `security-updates`"),
            only_for: &[],
            example: "true",
            change: Change::Rolling("hosts that wait for a reboot are drained and rebooted"),
            about: "Whether plans reboot the hosts whose operating system asks for it. Otherwise `fmp plan` only names them.",
        },
        #[read(value, values::switch)]
        security_updates: bool = Key {
            name: "security-updates",
            takes: Type::Switch,
            presence: Presence::Optional("`false`"),
            only_for: &[],
            example: "true",
            change: Change::Rolling("hosts with updates are drained, updated and rebooted"),
            about: "Whether plans install the security updates of the operating system, and then reboot the host. With `source = \
                    \"bundle\"` under `[packages]`, they install the newer packages of the bundle.",
        },
        #[read(value, window)]
        window: Window = Key {
            name: "window",
            takes: Type::Text(WINDOW),
            presence: Presence::Optional("any time"),
            only_for: &[],
            example: "\"Sat,Sun 22:00-04:00 +03:00\"",
            change: Change::Free("it counts from the next plan on"),
            about: "When the drain for an update or a reboot may begin: the days on which the window opens, such as `Mon-Fri` or none for all, two \
                    times, and `UTC` or the offset from it. Other steps do not wait for the window.",
        },
    }
}

impl RawMaintenance {
    /// Reports keys that contradict each other or the number of work nodes, `workers`.
    pub(super) fn resolve(&self, sink: &Sink, workers: Option<usize>) -> Maintenance {
        if let (Some(most), Some(workers)) = (&self.max_unavailable, workers)
            && usize::from(*most.get_ref()) >= workers.max(2)
        {
            let message = format!("no work node remains while {} of {workers} are away", most.get_ref());
            let problem = Problem::new(Code::TooFewWorkers, message, most.span(), "too many");
            sink.note(problem.help(format!("write at most {}", workers.max(2) - 1)));
        }
        let is_on = |switch: &Option<Spanned<bool>>| switch.as_ref().is_some_and(|switch| *switch.get_ref());
        let security_updates = is_on(&self.security_updates);
        let reboots = security_updates || is_on(&self.reboots);
        if let Some(off) = self.reboots.as_ref().filter(|written| *written.get_ref() != reboots) {
            let problem =
                Problem::new(Code::UnusedKey, "a reboot follows all security updates", off.span(), "not possible");
            sink.note(problem.help("remove `reboots` or `security-updates`"));
        }
        if let Some(window) = self.window.as_ref().filter(|_| !reboots) {
            let message = "`maintenance.window` is not used: it applies only to updates and reboots";
            let problem = Problem::new(Code::UnusedKey, message, window.span(), "not used");
            sink.note(problem.help("write `reboots = true` or `security-updates = true`, or remove the key"));
        }
        Maintenance {
            max_unavailable: self.max_unavailable.as_ref().map(|most| *most.get_ref()),
            reboots,
            security_updates,
            window: self.window.clone().map(Spanned::into_inner),
        }
    }
}
