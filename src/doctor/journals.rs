//! The last lines in the journals of FMP's units, collected from every host with one command each.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use fmp_core::NodeName;
use fmp_providers::transport::{Input, Transport, quote};
use tokio::{task::JoinSet, time::timeout};

use crate::Cluster;

/// The number of lines that are collected for each unit. Usually they cover everything since the unit's last start.
const MAX_LINES: u32 = 300;

/// The number of bytes to which each line is cut, so that an archive of a hundred hosts with ten units each stays small. Lines
/// are cut at the end, because secrets are recognised by the words before them.
const MAX_LINE_BYTES: u32 = 500;

/// Starts the line with the name of a unit, before its journal.
const HEADLINE: &str = "\n== ";

/// The time limit for reading the journal of one unit, in seconds.
const UNIT_TIMEOUT_S: u32 = 10;

/// The units in which runs of FMP execute their commands.
const COMMAND_UNITS: &str = "fmp-[0-9]*";

/// The time limit for one host. Even in a journal of gigabytes the lines of a unit are found within a second.
const HOST_TIMEOUT: Duration = Duration::from_mins(1);

/// Asks all hosts at the same time and reports each answer. For a host that does not answer, the text says why.
pub(super) async fn read(cluster: &Cluster) -> miette::Result<BTreeMap<NodeName, String>> {
    let questions = cluster.questions()?;
    let mut answers = JoinSet::new();
    for (node, link) in &cluster.connections()?.links {
        let units = questions.hosts.get(node).map(|ask| &ask.units).into_iter().flatten();
        let script = journal_script(units.map(|unit| &**unit).chain([COMMAND_UNITS]));
        let (node, link) = (node.clone(), link.clone());
        answers.spawn(async move { (node, run_script(link, &script).await) });
    }
    let mut journals = BTreeMap::new();
    while let Some(answer) = answers.join_next().await {
        let Ok((node, text)) = answer else { continue };
        cluster.note(&match &text {
            Ok(text) => format!("{node}: collected {} lines of its journals", text.lines().count()),
            Err(why) => format!("{node}: its journals could not be read: {why}"),
        });
        journals
            .insert(node, text.unwrap_or_else(|why| format!("the journals of this host could not be read: {why}\n")));
    }
    Ok(journals)
}

/// A script that prints a headline and the last lines of each unit.
fn journal_script<'a>(units: impl Iterator<Item = &'a str>) -> String {
    let units: Vec<String> = units.map(quote).collect();
    format!(
        "for unit in {}; do printf '\\n== %s\\n' \"$unit\"; timeout {UNIT_TIMEOUT_S} journalctl --no-pager --quiet \
         --output=short-iso --lines={MAX_LINES} --unit=\"$unit\" 2>&1 | cut -b 1-{MAX_LINE_BYTES}; done",
        units.join(" ")
    )
}

/// Splits the text of a host into the parts of its units.
pub(super) fn parts_by_unit(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let part = rest?;
        let next = part.get(1..).and_then(|later| later.find(HEADLINE)).map(|at| at + 1);
        rest = next.map(|at| &part[at..]);
        Some(next.map_or(part, |at| &part[..at]))
    })
}

async fn run_script(link: Arc<dyn Transport>, script: &str) -> Result<String, String> {
    let words = ["-c", script];
    let run = link.run("sh", &words, Input::Empty);
    let answer =
        timeout(HOST_TIMEOUT, run).await.map_err(|_| format!("no answer within {} s", HOST_TIMEOUT.as_secs()))?;
    answer.map(|answer| answer.text().into_owned()).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    #[test]
    fn each_unit_is_asked_for_by_its_own_name() {
        const UNITS: [&str; 3] = ["etcd.service", "var-lib\\x2da.mount", COMMAND_UNITS];
        let journalctl = "timeout() { for word in \"$@\"; do :; done; printf '%s\\n' \"$word\"; }; ";
        let said =
            Command::new("sh").args(["-c", &(journalctl.to_owned() + &journal_script(UNITS.into_iter()))]).output();
        let wanted = UNITS.map(|unit| format!("\n== {unit}\n--unit={unit}\n")).concat();
        let said = String::from_utf8(said.unwrap().stdout).unwrap();
        assert_eq!(said, wanted);
        let parts: Vec<&str> = parts_by_unit(&said).collect();
        assert_eq!((parts.len(), parts.concat()), (UNITS.len(), said.clone()));
        assert!(parts.iter().zip(UNITS).all(|(part, unit)| part.contains(unit)), "{parts:?}");
    }
}
