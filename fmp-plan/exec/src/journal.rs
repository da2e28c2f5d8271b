//! The journal of a run: a file with one JSON object for each event.
//!
//! The journal is only for people and for estimates of durations. FMP never concludes the state of a cluster from it. When FMP
//! reads a journal, it skips lines that are incomplete after a crash or that have an unknown format.

use fmp_core::Digest;
use fmp_plan::StepId;
use serde::{Deserialize, Serialize};

use crate::{Progress, progress::News};

/// The format of the journals that this version of FMP writes.
pub const FORMAT: u32 = 1;

/// One line of a journal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Line {
    /// The first line of a run.
    Run(Header),
    /// An event of the run.
    Progress(Progress),
}

/// The identity of a run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Header {
    /// The format of the journal: [`FORMAT`].
    pub format: u32,
    /// The name of the cluster.
    pub cluster: String,
    /// The digest of the plan's file.
    pub plan: Digest,
    /// The epoch of the run. 0 if the run started before any main existed that could store a lease.
    pub epoch: u64,
    /// The time when the run started, in seconds since 1970 by the operator's clock.
    pub began: i64,
}

impl Line {
    /// Returns the line as JSON, with a line feed at the end.
    ///
    /// # Panics
    /// Never: all maps of a line have texts as keys.
    pub fn encode(&self) -> String {
        let mut text = serde_json::to_string(self).expect("a line is plain data");
        text.push('\n');
        text
    }

    const fn header(&self) -> Option<&Header> {
        match self {
            Self::Run(header) => Some(header),
            Self::Progress(_) => None,
        }
    }
}

/// Returns all readable lines of a journal, in order.
pub fn read(text: &str) -> Vec<Line> {
    text.lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}

/// Returns the header and the events of the last run in a journal.
pub fn last_run(lines: &[Line]) -> Option<(&Header, impl Iterator<Item = &Progress>)> {
    let header = lines.iter().rev().find_map(Line::header)?;
    let ours = lines.iter().rev().take_while(|line| line.header().is_none()).count();
    let progress = lines[lines.len() - ours..].iter().filter_map(|line| match line {
        Line::Progress(progress) => Some(progress),
        Line::Run(_) => None,
    });
    Some((header, progress))
}

/// Returns the steps that started and did not finish. After a crash, a person should look at these first.
pub fn unfinished<'a>(progress: impl Iterator<Item = &'a Progress>) -> Vec<&'a StepId> {
    let mut open = Vec::new();
    for Progress { news, .. } in progress {
        match news {
            News::StepStarted { step, .. } => open.push(step),
            News::StepFinished { step, .. } | News::StepFailed { step, .. } | News::StepStale { step, .. } => {
                open.retain(|other| *other != step);
            }
            News::RunStarted { .. }
            | News::SlotTaken { .. }
            | News::SlotReturned { .. }
            | News::StepPostponed { .. }
            | News::StepApplied { .. }
            | News::StepRetry { .. }
            | News::RunInterrupted { .. }
            | News::RunFinished { .. } => {}
        }
    }
    open
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ActionKind, Effect, FailureSummary, Millis, Mismatch, Retry};

    fn header(epoch: u64) -> Line {
        let plan = Digest::of("plan");
        Line::Run(Header { format: FORMAT, cluster: "test".into(), plan, epoch, began: 1_700_000_000 })
    }

    fn progress(news: News) -> Line {
        Line::Progress(Progress { at: Millis(7), news })
    }

    fn started(step: &str) -> Line {
        progress(News::StepStarted { step: StepId::new(step), kind: ActionKind::Upload })
    }

    fn finished(step: &str) -> Line {
        let (step, kind) = (StepId::new(step), ActionKind::Upload);
        progress(News::StepFinished { step, kind, already_done: false, millis: 3 })
    }

    fn journal(lines: &[Line]) -> String {
        lines.iter().map(Line::encode).collect()
    }

    #[test]
    fn written_journal_lines_are_read_unchanged() {
        let why = FailureSummary {
            effect: Effect::MayHaveHappened,
            retry: Retry::Later,
            what: "main-1 can't be reached".into(),
            causes: vec!["a line\nbreak".into()],
        };
        let step = StepId::new("main-1/etcd");
        let fact = Mismatch { what: "x".into(), expected: "absent".into(), found: "a file".into() };
        let lines = [
            header(1),
            started("main-1/etcd"),
            progress(News::StepRetry { step: step.clone(), tried: 1, pause_ms: 500, why }),
            progress(News::StepStale { step, fact }),
        ];
        let text = journal(&lines);
        assert_eq!(text.lines().count(), lines.len());
        assert_eq!(read(&text), lines);
    }

    #[test]
    fn an_incomplete_last_line_is_ignored() {
        let text = journal(&[header(1), started("a")]);
        assert_eq!(read(&text[..text.len() - 9]), [header(1)]);
    }

    #[test]
    fn a_line_from_another_version_is_ignored() {
        let text = format!("{}{{\"news\":\"from the future\"}}\n{}", header(1).encode(), started("a").encode());
        assert_eq!(read(&text), [header(1), started("a")]);
    }

    #[test]
    fn steps_that_the_last_run_did_not_finish_are_found() {
        let lines = [header(1), started("z"), header(2), started("a"), started("b"), finished("a")];
        let (Header { epoch, .. }, progress) = last_run(&lines).unwrap();
        assert_eq!(*epoch, 2);
        assert_eq!(unfinished(progress), [&StepId::new("b")]);
    }
}
