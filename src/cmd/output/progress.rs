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
    /// The lines below the bar, as one message.
    lines: ProgressBar,
    /// The steps that each node carries out now.
    busy: Mutex<BTreeMap<String, Vec<String>>>,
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
        if let Ok(style) = ProgressStyle::with_template("{elapsed_precise} [{wide_bar}] {pos}/{len} steps{files}") {
            let write = move |state: &ProgressState, line: &mut dyn std::fmt::Write| {
                // Without this part the line is still right.
                _ = files.as_ref().map(|files| line.write_str(&files.progress(state.elapsed())));
            };
            total.set_style(style.progress_chars("=> ").with_key("files", write));
        }
        total.enable_steady_tick(Duration::from_millis(200));
        let lines = all.add(ProgressBar::new_spinner());
        if let Ok(style) = ProgressStyle::with_template("{msg}") {
            lines.set_style(style);
        }
        Self { all, total, lines, busy: Mutex::default() }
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
        self.change_steps(step, |steps, own| steps.push(own.to_owned()));
    }

    fn remove_step(&self, step: &str) {
        self.change_steps(step, |steps, own| steps.retain(|under_way| under_way != own));
    }

    /// Changes the list of steps of the node to which `step` belongs. `change` also gets the step's name without the node.
    fn change_steps(&self, step: &str, change: impl FnOnce(&mut Vec<String>, &str)) {
        let (node, own) = step.split_once('/').unwrap_or((step, ""));
        let Ok(mut busy) = self.busy.lock() else { return };
        change(busy.entry(node.to_owned()).or_default(), own);
        busy.retain(|_, steps| !steps.is_empty());
        let size = terminal_size::terminal_size_of(std::io::stderr());
        let (columns, rows) = size.map_or((80, 24), |(columns, rows)| (columns.0.into(), rows.0.into()));
        self.lines.set_message(lines_of_nodes(&busy, columns, rows).join("\n"));
    }
}

/// A line for each busy node, as far as the terminal has room. Whatever is left out is counted.
fn lines_of_nodes(busy: &BTreeMap<String, Vec<String>>, columns: usize, rows: usize) -> Vec<String> {
    // The bar may need two rows. One more is for the number of hidden nodes, and one for the cursor.
    let room = rows.saturating_sub(4);
    let line = |(node, steps): (&String, &Vec<String>)| {
        let with = |shown: usize| match steps.len() - shown {
            0 => format!("  {node} {}", steps.join(", ")),
            more => format!("  {node} {} and {more} more", steps[..shown].join(", ")),
        };
        let line = (1..=steps.len()).rev().map(with).find(|line| line.len() < columns).unwrap_or_else(|| with(1));
        if line.len() < columns { line } else { line.chars().take(columns.saturating_sub(2)).chain(['…']).collect() }
    };
    let hidden = (busy.len() > room).then(|| format!("  and {} more nodes", busy.len() - room));
    busy.iter().take(room).map(line).chain(hidden).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_and_steps_that_do_not_fit_are_counted() {
        let steps = ["artifact/containerd", "artifact/kubelet", "files"].map(str::to_owned);
        let busy = (10..70).map(|number| (format!("work-{number}"), steps.to_vec())).collect();
        let lines = lines_of_nodes(&busy, 50, 24);
        assert_eq!((lines.len(), lines[0].as_str()), (21, "  work-10 artifact/containerd and 2 more"));
        assert_eq!(lines[20], "  and 40 more nodes");
        assert_eq!(lines_of_nodes(&busy, 200, 70)[59], "  work-69 artifact/containerd, artifact/kubelet, files");
        assert_eq!(lines_of_nodes(&busy, 20, 24)[0], "  work-10 artifact…");
    }
}
