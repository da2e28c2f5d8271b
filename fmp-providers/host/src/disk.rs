//! `disk`: says whether a disk may be formatted, by the rule that the planner and the simulator use.
//!
//! The script that formats the disk has just examined it (`fmp-providers/src/hosts/disk.sh`) and passes its findings to this
//! command.

use std::io;

use fmp_core::{
    disk::{Begun, Refused, formatting_problem, read_facts},
    host_program::{Exit, Problem, ProblemKind},
};

use crate::{
    answer::{self, Answer as _},
    arguments::Arguments,
};

pub(crate) fn run(mut arguments: Arguments) -> Result<Exit, Problem> {
    let begun = arguments.many("begun");
    let begun = match &*begun {
        [] => None,
        [kind, id] => Some(Begun { kind, id }),
        _ => return Err(Problem::usage("--begun has two values, a signature and its id")),
    };
    arguments.end()?;
    let text = io::read_to_string(io::stdin()).map_err(|error| Problem::new(ProblemKind::Input, error))?;
    let unreadable =
        |line: &str| Problem::new(ProblemKind::Input, format!("`{line}` is not a known fact about a disk"));
    let facts = text.lines().map(|line| line.split_once('\t').ok_or_else(|| unreadable(line)));
    let disk = read_facts(&facts.collect::<Result<Vec<_>, _>>()?).map_err(unreadable)?;
    let disk = disk.ok_or_else(|| refused(&Refused::Missing))?;
    match formatting_problem(&disk, begun) {
        Some(why) => Err(refused(&why)),
        None => answer::print(&disk),
    }
}

fn refused(why: &Refused) -> Problem {
    Problem::new(ProblemKind::Disk, why)
}
