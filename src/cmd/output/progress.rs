//! The progress of `fmp apply`: bars on a terminal, plain lines elsewhere, JSON with `--json`.

use std::{collections::BTreeMap, io::IsTerminal as _, sync::Mutex, time::Duration};

use fmp_exec::{Progress, progress::News};
use indicatif::{MultiProgress, ProgressBar, ProgressState, ProgressStyle};

use super::files::Files;

/// How progress is shown.
#[derive(Debug)]
pub(crate) enum ProgressDisplay {
    /// One JSON object a line on standard output.
    Json,
    /// One line on standard error for each finished step.
    Plain,
    /// A progress bar, and a line for each node with its current steps.
    Bars(Bars),
}

/// The bar and lines on a terminal.
#[derive(Debug)]
pub(crate) struct Bars {
    all: MultiProgress,
    total: ProgressBar,
    nodes: Mutex<BTreeMap<String, NodeLine>>,
}

/// The steps that one node carries out now.
#[derive(Debug)]
struct NodeLine {
    bar: ProgressBar,
    steps: Vec<String>,
}

impl ProgressDisplay {
    /// Chooses JSON where it is asked for, bars on a terminal, and plain lines otherwise. The bars also show the progress of `files`.
    pub(crate) fn new(json: bool, files: Option<Files>) -> Self {
        match (json, std::io::stderr().is_terminal()) {
            (true, _) => Self::Json,
            (false, true) => Self::Bars(Bars::new(files)),
            (false, false) => Self::Plain,
        }
    }

    /// Shows an event of a run.
    pub(crate) fn show_progress(&self, progress: &Progress) {
        match self {
            Self::Json => {
                if let Ok(line) = serde_json::to_string(progress) {
                    super::print(&format!("{line}\n"));
                }
            }
            Self::Plain => {
                if let Some(line) = progress_line(&progress.news) {
                    super::print_note(&format!("{:>6.1} s  {line}", seconds(progress.at.0)));
                }
            }
            Self::Bars(bars) => bars.show_progress(&progress.news),
        }
    }
}

/// An event as a line of text. Starts of steps have none, since each step gets a line when it ends.
fn progress_line(news: &News) -> Option<String> {
    Some(match news {
        News::RunStarted { steps } => format!("carrying out {steps} steps"),
        News::SlotTaken { unit } => format!("{}: out of service for the next steps", unit.node),
        News::SlotReturned { unit } => format!("{}: back in service", unit.node),
        News::StepStarted { .. } | News::StepApplied { .. } => return None,
        News::StepPostponed { step, why, .. } => format!("{step} waits until {why}"),
        News::StepFinished { step, already_done: true, .. } => format!("{step} was already done"),
        News::StepFinished { step, millis, .. } => format!("{step} done in {:.1} s", seconds(*millis)),
        News::StepRetry { step, why, pause_ms, .. } => {
            format!("{step}: {}; trying again in {:.1} s", why.what, seconds(*pause_ms))
        }
        News::StepFailed { step, why, .. } => {
            let causes: String = why.causes.iter().map(|cause| format!(": {cause}")).collect();
            format!("{step} FAILED: {}{causes}", why.what)
        }
        News::StepStale { step, fact } => format!("{step} SKIPPED, since the host has changed: {fact}"),
        News::RunInterrupted { in_flight } => {
            format!("stopping: waiting for {in_flight} running steps; press Ctrl-C again to stop without waiting")
        }
        News::RunFinished { done, already_done, failed, stale, not_begun, in_flight, millis } => summary_line(
            [
                (*done, "done"),
                (*already_done, "were already done"),
                (*failed, "failed"),
                (*stale, "skipped, since their host has changed"),
                (*not_begun, "not started"),
                (*in_flight, "not finished"),
            ],
            *millis,
        ),
    })
}

/// The last line of a run: how many steps ended in which way.
fn summary_line(counts: [(usize, &str); 6], millis: u64) -> String {
    let counts = counts.iter().filter(|(count, _)| *count > 0).map(|(count, end)| format!("{count} {end}"));
    let counts: Vec<String> = counts.collect();
    format!("the steps took {:.1} s: {}", seconds(millis), counts.join(", "))
}

#[expect(clippy::cast_precision_loss, reason = "tenths of a second are shown")]
fn seconds(millis: u64) -> f64 {
    millis as f64 / 1000.0
}

impl Bars {
    fn new(files: Option<Files>) -> Self {
        let all = MultiProgress::new();
        let total = all.add(ProgressBar::new(0));
        if let Ok(style) = ProgressStyle::with_template("{elapsed_precise} [{bar:30}] {pos}/{len} steps{files}") {
            let write = move |state: &ProgressState, line: &mut dyn std::fmt::Write| {
                // Without this part the line is still right.
                _ = files.as_ref().map(|files| line.write_str(&files.progress(state.elapsed())));
            };
            total.set_style(style.progress_chars("=> ").with_key("files", write));
        }
        total.enable_steady_tick(Duration::from_millis(200));
        Self { all, total, nodes: Mutex::default() }
    }

    fn show_progress(&self, news: &News) {
        match news {
            News::RunStarted { steps } => self.total.set_length(u64::try_from(*steps).unwrap_or(u64::MAX)),
            News::StepStarted { step, .. } => self.add_step(step.as_str()),
            News::StepFinished { step, .. } => {
                self.remove_step(step.as_str());
                self.total.inc(1);
            }
            News::StepFailed { step, .. } | News::StepStale { step, .. } => {
                self.remove_step(step.as_str());
                self.print_line(news);
            }
            News::StepPostponed { .. } | News::StepRetry { .. } | News::RunInterrupted { .. } => self.print_line(news),
            News::RunFinished { .. } => {
                self.print_line(news);
                _ = self.all.clear();
            }
            News::SlotTaken { .. } | News::SlotReturned { .. } | News::StepApplied { .. } => {}
        }
    }

    fn print_line(&self, news: &News) {
        if let Some(line) = progress_line(news) {
            _ = self.all.println(line);
        }
    }

    fn add_step(&self, step: &str) {
        let (node, own) = step.split_once('/').unwrap_or((step, ""));
        let Ok(mut nodes) = self.nodes.lock() else { return };
        let line = nodes.entry(node.to_owned()).or_insert_with(|| NodeLine::new(&self.all, node));
        line.steps.push(own.to_owned());
        line.update();
    }

    fn remove_step(&self, step: &str) {
        let (node, own) = step.split_once('/').unwrap_or((step, ""));
        let Ok(mut nodes) = self.nodes.lock() else { return };
        if let Some(line) = nodes.get_mut(node) {
            line.steps.retain(|under_way| under_way != own);
            line.update();
        }
    }
}

impl NodeLine {
    fn new(all: &MultiProgress, node: &str) -> Self {
        let bar = all.add(ProgressBar::new_spinner());
        if let Ok(style) = ProgressStyle::with_template("  {prefix} {wide_msg}") {
            bar.set_style(style);
        }
        bar.set_prefix(node.to_owned());
        Self { bar, steps: Vec::new() }
    }

    fn update(&self) {
        self.bar.set_message(self.steps.join(", "));
    }
}
