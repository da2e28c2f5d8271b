//! `fmp machines`: lists the machines of a cluster, switches them off and on, and deletes them.

use clap::{Args, Subcommand};
use fmp::{
    Cluster,
    machines::{self, Machine, Outcome, State},
};
use fmp_core::NodeName;

use super::{Exit, output};

/// The space between two columns.
const GAP: &str = "  ";

/// How many columns are always shown. The others are left out from the right until the table fits the terminal.
const FIXED_COLUMNS: usize = 2;

/// The heading of a column, and the function that fills its cells.
type Column = (&'static str, fn(&Machine) -> Option<String>);

const COLUMNS: [Column; 7] = [
    ("NODE", |machine| Some(machine.node.to_string())),
    ("STATE", |machine| Some(state_in_words(machine.state).to_owned())),
    ("ROLE", |machine| machine.role.map(|role| if machine.retired { "retired".to_owned() } else { role.to_string() })),
    ("WHERE", |machine| Some(joined(machine.host.clone()?, "/", machine.id))),
    ("CPUS", |machine| machine.cpus.map(|cpus| cpus.to_string())),
    ("MEMORY", |machine| machine.memory_bytes.map(|bytes| format!("{} GB", gigabytes(bytes)))),
    ("DISKS", |machine| Some(joined(gigabytes(machine.disk_bytes?), "+", machine.data_bytes.map(gigabytes)) + " GB")),
];

/// `fmp machines`.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct MachinesArgs {
    #[command(subcommand)]
    pub(crate) command: Option<MachinesCommand>,
    /// Print the machines as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

/// The subcommands of `fmp machines`.
#[derive(Debug, Subcommand)]
pub(crate) enum MachinesCommand {
    /// Cut the power of a machine, if the cluster can do without it
    Off(NodeArgs),
    /// Switch a machine on
    On(NodeArgs),
    /// Delete a machine that FMP made, with its disks. Needs a consent
    Delete(NodeArgs),
    /// Write machines from OpenTofu, Ansible or a spreadsheet into cluster.toml
    Import(super::import::ImportArgs),
}

/// The machine that a subcommand changes.
#[derive(Debug, Args)]
pub(crate) struct NodeArgs {
    /// The node whose machine is meant
    #[arg(value_name = "NODE")]
    node: NodeName,
}

/// `fmp machines`. The exit code is 3 if a change is refused.
pub(crate) async fn run(
    files: &fmp::Files,
    open: impl Fn() -> fmp::Result<Cluster>,
    args: &MachinesArgs,
) -> miette::Result<Exit> {
    Ok(match &args.command {
        None => list(&open()?, args).await?,
        Some(MachinesCommand::Import(args)) => super::import::run(files, args)?,
        Some(MachinesCommand::Off(NodeArgs { node })) => {
            report(node, "off", machines::switch_off(&open()?, node).await?)
        }
        Some(MachinesCommand::On(NodeArgs { node })) => report(node, "on", machines::switch_on(&open()?, node).await?),
        Some(MachinesCommand::Delete(NodeArgs { node })) => {
            report(node, "deleted", machines::delete(&open()?, node).await?)
        }
    })
}

async fn list(cluster: &Cluster, args: &MachinesArgs) -> miette::Result<Exit> {
    let list = machines::list(cluster).await?;
    if args.json {
        output::print_json(&list)?;
    } else {
        output::print(&(table(&list.machines) + &notes(&list.machines)));
    }
    Ok(Exit::Success)
}

fn report(node: &NodeName, state: &str, outcome: Outcome) -> Exit {
    match outcome {
        Outcome::Refused(why) => {
            output::print_note(&(output::wrapped("", &why) + "nothing was changed"));
            return Exit::Blocked;
        }
        Outcome::Unchanged => output::print(&format!("{node} is {state} already\n")),
        _ => output::print(&format!("{node} is {state}\n")),
    }
    Exit::Success
}

/// The table without the columns that are empty for every machine.
fn table(machines: &[Machine]) -> String {
    let is_filled = |(_, cell): &&Column| machines.iter().any(|machine| cell(machine).is_some());
    let cells_of = |(heading, cell): &Column| {
        let cells = machines.iter().map(|machine| cell(machine).unwrap_or_else(|| "-".to_owned()));
        [(*heading).to_owned()].into_iter().chain(cells.map(|text| text.replace(char::is_control, " "))).collect()
    };
    let mut columns: Vec<Vec<String>> = COLUMNS.iter().filter(is_filled).map(cells_of).collect();
    let widths: Vec<usize> =
        columns.iter().map(|cells| cells.iter().map(|text| text.chars().count()).max().unwrap_or_default()).collect();
    let is_too_wide = |count: usize| widths[..count].iter().sum::<usize>() + GAP.len() * (count - 1) > output::COLUMNS;
    while columns.len() > FIXED_COLUMNS && is_too_wide(columns.len()) {
        columns.pop();
    }
    let line = |row: usize| {
        let cells: String =
            columns.iter().zip(&widths).map(|(cells, width)| format!("{:width$}{GAP}", cells[row])).collect();
        format!("{}\n", cells.trim_end())
    };
    (0..=machines.len()).map(line).collect()
}

/// One paragraph for each note, with all nodes that it is about.
fn notes(machines: &[Machine]) -> String {
    let mut notes: Vec<(&str, Vec<&str>)> = Vec::new();
    for (note, name) in machines.iter().filter_map(|machine| Some((machine.note.as_deref()?, machine.node.as_str()))) {
        match notes.iter_mut().find(|(known, _)| *known == note) {
            Some((_, names)) => names.push(name),
            None => notes.push((note, vec![name])),
        }
    }
    notes
        .iter()
        .map(|(note, names)| format!("\n{}", output::wrapped("", &format!("{}: {note}", names.join(", ")))))
        .collect()
}

const fn state_in_words(state: State) -> &'static str {
    match state {
        State::On => "on",
        State::Off => "off",
        State::Absent => "absent",
        _ => "unknown",
    }
}

fn joined(first: String, separator: &str, second: Option<impl std::fmt::Display>) -> String {
    match second {
        Some(second) => format!("{first}{separator}{second}"),
        None => first,
    }
}

/// Whole gigabytes of 2³⁰ bytes, as in `cluster.toml`, rounded to the nearest.
fn gigabytes(bytes: u64) -> String {
    (bytes.saturating_add(1 << 29) >> 30).to_string()
}
