//! `fmp history`: shows which versions of `cluster.toml` were applied, by whom and when.

use std::fmt::Write as _;

use fmp::{Cluster, history::Entry};
use fmp_core::applied::{Difference, shortened, time_in_words};
use miette::miette;

use super::{Exit, cli::HistoryArgs, output};

/// `fmp history`.
pub(crate) async fn run(cluster: &Cluster, args: &HistoryArgs) -> miette::Result<Exit> {
    let history = fmp::history(cluster).await?;
    if args.text {
        let text = history.text.ok_or_else(|| miette!("the file is too large for the record"))?;
        output::print(&super::show::printable(&text));
    } else if args.json {
        output::print_json(&history.entries)?;
    } else {
        output::print(&super::show::printable(&text_of(&history.entries)));
    }
    Ok(Exit::Success)
}

fn text_of(entries: &[Entry]) -> String {
    let mut out = String::new();
    for Entry { time, user, host, digest, changes, .. } in entries {
        _ = writeln!(out, "{} {user}@{host}, spec {digest}", time_in_words(time));
        match changes.as_deref() {
            None => out.push_str("  the file before is not known\n"),
            Some([]) => out.push_str("  the same values as before\n"),
            Some(changes) => changes.iter().for_each(|change| _ = writeln!(out, "  {}", change_in_words(change))),
        }
    }
    out
}

fn change_in_words(change: &Difference) -> String {
    let key = change.dotted_key();
    match (&change.from, &change.to) {
        (Some(from), Some(to)) => format!("{key}: {} became {}", shortened(from), shortened(to)),
        (None, Some(to)) => format!("{key}: new, {}", shortened(to)),
        (Some(from), None) => format!("{key}: removed, it was {}", shortened(from)),
        (None, None) => key,
    }
}
