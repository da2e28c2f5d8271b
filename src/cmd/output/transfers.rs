//! The progress of downloads: a bar for each file on a terminal, nothing elsewhere.

use std::{collections::BTreeMap, io::IsTerminal as _, sync::Mutex};

use fmp_bundle::Transfer;
use indicatif::{MultiProgress, ProgressBar, ProgressStyle};

/// The progress bars of running downloads.
#[derive(Debug)]
pub(crate) struct Transfers {
    all: MultiProgress,
    files: Mutex<BTreeMap<String, ProgressBar>>,
    is_terminal: bool,
}

impl Default for Transfers {
    fn default() -> Self {
        Self { all: MultiProgress::new(), files: Mutex::default(), is_terminal: std::io::stderr().is_terminal() }
    }
}

impl Transfers {
    /// Prints a line above the bars.
    pub(crate) fn print_line(&self, line: &str) {
        if self.is_terminal { _ = self.all.println(line) } else { super::print_note(line) }
    }

    /// Updates the bar of a file, or notes that its digest could not be checked.
    pub(crate) fn update_bar(&self, transfer: &Transfer) {
        if let Some(why) = &transfer.unchecked {
            let file = transfer.url.rsplit('/').next().unwrap_or_default();
            self.print_line(&format!("{file}: not compared with a published digest: {why}"));
        }
        if !self.is_terminal {
            return;
        }
        let Ok(mut files) = self.files.lock() else { return };
        let name = transfer.url.rsplit('/').next().unwrap_or_default();
        let bar = files.entry(transfer.url.to_string()).or_insert_with(|| self.bar(name));
        if let Some(total) = transfer.total {
            bar.set_length(total);
        }
        bar.set_position(transfer.received);
        if transfer.done {
            bar.finish_and_clear();
            files.remove(&*transfer.url);
        }
    }

    fn bar(&self, name: &str) -> ProgressBar {
        let bar = self.all.add(ProgressBar::no_length());
        let shape = "  {bytes:>10} of {total_bytes:<10} {bytes_per_sec:>12} {eta:>4} left  {prefix}";
        if let Ok(style) = ProgressStyle::with_template(shape) {
            bar.set_style(style);
        }
        bar.set_prefix(name.to_owned());
        bar
    }
}
