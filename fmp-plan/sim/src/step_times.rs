//! How long the steps of `fmp apply` took on real machines: the committed table, and the code that creates the table from the
//! progress of runs.
//!
//! Rehearsals use the table to estimate durations. Each row is about one kind of step and one thing, such as the restart of one
//! unit. The row contains the medians of two durations: until the change was made, and from then until the step's watch
//! succeeded.

use std::{collections::BTreeMap, fmt::Write as _, sync::LazyLock};

use fmp_exec::{ActionKind, Progress, progress::News};
use fmp_plan::{Action, Plan, StepId};
use serde::Deserialize;

const TABLE: &str = include_str!("../data/step-times.toml");

/// The kind of step and the thing that a row of the table is about.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    /// The kind of the step.
    pub kind: ActionKind,
    /// The unit, program, image or kind of object that the step changes. Empty if the kind of the step says enough.
    pub what: String,
}

impl Key {
    /// Returns the key of the row for an action.
    pub fn of(action: &Action) -> Self {
        Self { kind: ActionKind::of(action), what: action.describe().measured_by.to_owned() }
    }
}

/// The duration of a step, in milliseconds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct StepTime {
    /// Milliseconds until the change was made.
    pub applied_ms: u64,
    /// Milliseconds from the change until the step's watch succeeded.
    pub watched_ms: u64,
}

/// The table of measured durations.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StepTimes(BTreeMap<Key, StepTime>);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    step: Vec<Row>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Row {
    kind: ActionKind,
    #[serde(default)]
    what: String,
    applied: u64,
    #[serde(default)]
    watched: u64,
    #[expect(dead_code, reason = "for people who read the table")]
    samples: u64,
}

impl StepTimes {
    /// The durations that were measured on real machines.
    ///
    /// # Panics
    /// Never: a test checks that the committed table can be read.
    pub fn measured() -> &'static Self {
        static MEASURED: LazyLock<StepTimes> =
            LazyLock::new(|| StepTimes::parse(TABLE).unwrap_or_else(|why| unreachable!("{why}")));
        &MEASURED
    }

    fn parse(text: &str) -> Result<Self, toml::de::Error> {
        let row = |row: Row| {
            let time = StepTime { applied_ms: row.applied, watched_ms: row.watched };
            (Key { kind: row.kind, what: row.what }, time)
        };
        Ok(Self(toml::from_str::<File>(text)?.step.into_iter().map(row).collect()))
    }

    /// The duration of an action. If this action was never measured, the median duration of its kind.
    pub fn of(&self, action: &Action) -> Option<StepTime> {
        let key = Key::of(action);
        self.0.get(&key).copied().or_else(|| {
            let kind = self.0.iter().filter(|(other, _)| other.kind == key.kind).map(|(_, time)| *time);
            median(&kind.collect::<Vec<_>>())
        })
    }

    /// Milliseconds from a unit's start until the unit answers. `has_others` says whether units of the same name already answer
    /// on other hosts. If not, the unit starts together with the whole new cluster, which takes a different time.
    pub fn unit(&self, name: &str, has_others: bool) -> Option<u64> {
        let of = |kind| self.0.get(&Key { kind, what: name.to_owned() });
        let (new, again) = (of(ActionKind::StartUnit), of(ActionKind::RestartUnit));
        let time = if has_others { again.or(new) } else { new.or(again) };
        time.map(|time| time.watched_ms)
    }
}

/// The median of each of both durations.
fn median(times: &[StepTime]) -> Option<StepTime> {
    let of = |part: fn(&StepTime) -> u64| {
        let mut all: Vec<u64> = times.iter().map(part).collect();
        all.sort_unstable();
        all.get(all.len() / 2).copied()
    };
    Some(StepTime { applied_ms: of(|time| time.applied_ms)?, watched_ms: of(|time| time.watched_ms)? })
}

/// The durations that runs reported, by the row of the table.
#[derive(Debug, Default)]
pub struct Tally(BTreeMap<Key, Vec<StepTime>>);

impl Tally {
    /// Adds the durations that a run of `plan` reported. Steps that had nothing to change are left out.
    pub fn add<'a>(&mut self, plan: &Plan, news: impl IntoIterator<Item = &'a Progress>) {
        let actions: BTreeMap<&StepId, &Action> = plan.steps.iter().map(|step| (&step.id, &step.action)).collect();
        let mut applied: BTreeMap<&StepId, u64> = BTreeMap::new();
        for progress in news {
            match &progress.news {
                News::StepApplied { step, millis } => _ = applied.insert(step, *millis),
                News::StepFinished { step, already_done: false, millis, .. } => {
                    let Some(action) = actions.get(step) else { continue };
                    let applied_ms = applied.get(step).copied().unwrap_or(*millis);
                    let watched_ms = millis.saturating_sub(applied_ms);
                    self.0.entry(Key::of(action)).or_default().push(StepTime { applied_ms, watched_ms });
                }
                News::RunStarted { .. }
                | News::SlotTaken { .. }
                | News::SlotReturned { .. }
                | News::StepStarted { .. }
                | News::StepPostponed { .. }
                | News::StepFinished { .. }
                | News::StepRetry { .. }
                | News::StepFailed { .. }
                | News::StepStale { .. }
                | News::RunInterrupted { .. }
                | News::RunFinished { .. } => {}
            }
        }
    }

    /// Returns the text of the table in the committed format.
    pub fn table(&self) -> String {
        let mut out = String::new();
        for (key, times) in &self.0 {
            let Some(StepTime { applied_ms, watched_ms }) = median(times) else { continue };
            let kind = toml::Value::try_from(key.kind).map_or_else(|_| String::new(), |kind| kind.to_string());
            _ = write!(out, "[[step]]\nkind = {kind}\n");
            if !key.what.is_empty() {
                _ = writeln!(out, "what = \"{}\"", key.what);
            }
            _ = write!(out, "applied = {applied_ms}\nwatched = {watched_ms}\nsamples = {}\n\n", times.len());
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use fmp_core::{Digest, spec::Environment};
    use fmp_exec::Millis;
    use fmp_plan::plan::Basis;

    use super::*;

    fn restart(unit: &str) -> Action {
        Action::RestartUnit { unit: unit.into(), before: fmp_plan::action::UnitBefore::Active }
    }

    fn empty() -> Plan {
        Plan {
            format: fmp_plan::plan::FORMAT,
            cluster: "test".into(),
            environment: Environment::Ssh,
            basis: Basis { spec: Digest::of("spec"), bundle: Digest::of("bundle"), facts: Vec::new() },
            changes: Vec::new(),
            steps: Vec::new(),
            waiting: Vec::new(),
            notes: Vec::new(),
            consents: [].into(),
            budgets: BTreeMap::new(),
            texts: BTreeMap::new(),
        }
    }

    #[test]
    fn the_committed_table_has_durations_of_common_steps() {
        let times = StepTimes::measured();
        for unit in ["kube-apiserver.service", "kubelet.service", "containerd.service"] {
            assert!(times.0.keys().any(|key| key.what == unit), "{unit}");
        }
        let kinds =
            [ActionKind::BootstrapEtcd, ActionKind::Upload, ActionKind::IssueCertificates, ActionKind::WriteFiles];
        assert!(kinds.iter().all(|kind| times.0.keys().any(|key| key.kind == *kind)));
        assert!(times.of(&restart("kube-apiserver.service")).is_some_and(|time| time.applied_ms > 0));
    }

    #[test]
    fn an_unmeasured_action_takes_the_median_duration_of_its_kind() {
        let text = "[[step]]\nkind = 'restart-unit'\nwhat = 'a.service'\napplied = 10\nwatched = 1\nsamples = 1\n\
                    [[step]]\nkind = 'restart-unit'\nwhat = 'b.service'\napplied = 30\nwatched = 3\nsamples = 1\n\
                    [[step]]\nkind = 'restart-unit'\nwhat = 'c.service'\napplied = 20\nwatched = 2\nsamples = 1\n";
        let times = StepTimes::parse(text).unwrap();
        assert_eq!(times.of(&restart("b.service")), Some(StepTime { applied_ms: 30, watched_ms: 3 }));
        assert_eq!(times.of(&restart("z.service")), Some(StepTime { applied_ms: 20, watched_ms: 2 }));
        assert_eq!(times.of(&Action::StartMachine), None);
        assert_eq!(times.unit("a.service", false), Some(1));
    }

    #[test]
    fn the_table_contains_the_medians_of_reported_durations() {
        let id = StepId::new("main-1/unit/a.service");
        let step = fmp_plan::Step::alone(
            id.as_str(),
            fmp_plan::step::Subject::Host("main-1".parse().unwrap()),
            restart("a.service"),
        );
        let plan = Plan { steps: vec![step], ..empty() };
        let told = |applied, finished| {
            let at = Millis::default();
            let kind = ActionKind::RestartUnit;
            [
                Progress { at, news: News::StepApplied { step: id.clone(), millis: applied } },
                Progress {
                    at,
                    news: News::StepFinished { step: id.clone(), kind, already_done: false, millis: finished },
                },
            ]
        };
        let mut tally = Tally::default();
        for (applied, finished) in [(10, 15), (90, 99), (20, 22)] {
            tally.add(&plan, &told(applied, finished));
        }
        let table = tally.table();
        assert!(table.contains("samples = 3"), "{table}");
        let read = StepTimes::parse(&table).unwrap();
        assert_eq!(read.of(&restart("a.service")), Some(StepTime { applied_ms: 20, watched_ms: 5 }));
    }
}
