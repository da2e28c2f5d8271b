//! The linter: checks whether a plan may be carried out, no matter which program made the plan.
//!
//! The module has the rules that hold for every plan. It reads only the data of the plan. It uses neither the wanted
//! resources nor the observation, and no code that makes plans, so that a mistake there is not repeated here. For the
//! same reason the module has its own tables. Read [`Rule`] first.

mod consents;
mod content;
mod day_two;
mod fit;
mod form;
mod graph;
mod membership;
mod order;
mod table;
#[cfg(test)]
mod tests;

use std::fmt;

use self::graph::Graph;
use crate::Plan;

/// A rule that every plan keeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rule {
    /// The plan has a format that this version can carry out.
    Format,
    /// Steps are sorted by id, and no id occurs twice.
    StepOrder,
    /// The ids that a step waits for are sorted, and none occurs twice.
    AfterOrder,
    /// A step waits only for steps of the same plan.
    Dangling,
    /// No step waits for itself, neither directly nor through other steps.
    Cycle,
    /// No two units of disruption wait for each other. Otherwise each would hold its slot forever.
    UnitCycle,
    /// The subject of a step fits its action: a machine, a host or the cluster. The id of a step begins with the name of its
    /// node.
    Subject,
    /// A step names exactly what its action takes away.
    Disrupts,
    /// A step that takes something away belongs to the unit of disruption of its own node, with the budget for what it takes
    /// away. Any other step belongs to a unit only if the step has a part in it, such as writing files that the restarted
    /// programs read.
    Unit,
    /// The plan grants at least one slot of the budget that a unit needs. Exactly one main may be disrupted at a time.
    Budget,
    /// The plan has every text that its steps write, each under its own digest, and no other text.
    Text,
    /// Paths are absolute and contain no detours such as `..`. Only one step of a host writes each path.
    Path,
    /// Root can read each file, only root can write it, and no file runs with the rights of its owner.
    Mode,
    /// The peer URL of an etcd member is `https://` with an address and a port.
    PeerUrl,
    /// The names of units, images, objects, packages, disks and member ids have the form that the programs on hosts
    /// expect.
    Name,
    /// A certificate is issued for a name, and is valid for more days than the period at its end in which FMP renews
    /// it.
    Certificate,
    /// A host has a key or shared secret before it lends the key or secret to another host.
    Lender,
    /// Only one member of etcd changes at a time, in this order: removed, added, started, promoted.
    Membership,
    /// All first members of a new etcd start with the same list of members. If the cluster was alive before, a new etcd
    /// needs a consent.
    Birth,
    /// The plan has every consent that its actions need.
    Consent,
    /// A node is cordoned, drained, restarted or rebooted, and uncordoned, in this order. Mains reboot one after the other.
    Emptying,
    /// A node that leaves is drained, stopped, removed from etcd and deleted from the API, and then loses its keys, in
    /// this order. Only an etcd member that answers is removed before its unit stops.
    Leaving,
    /// A volume is made, mounted and grown, in this order. It is mounted before any unit starts that keeps data there.
    Volume,
    /// A unit starts only after everything that it reads was written, and after the packages that it needs were
    /// installed.
    StartOrder,
    /// A step that starts something has a check that shows the success, on the same host.
    Watch,
    /// A step has a reason.
    Reason,
    /// Changes are sorted by id, and no id occurs twice.
    Changes,
    /// Waiting items are sorted by id, with whole hosts first, and no id occurs twice.
    Waiting,
    /// The facts of the plan's basis are sorted, and none occurs twice.
    Basis,
    /// No text of the plan contains a secret.
    Secret,
}

/// One mistake in a plan.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Finding {
    /// The rule that the plan breaks.
    pub rule: Rule,
    /// The place of the mistake: the id of a step or resource, or the digest of a text.
    pub at: String,
    /// What is wrong at this place.
    pub what: String,
}

/// Writes the finding on one line. A plan from an unknown source may contain anything, so characters that are not
/// printable ASCII are escaped.
impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut tell = |c: char| {
            if c == ' ' || c.is_ascii_graphic() { write!(f, "{c}") } else { write!(f, "{}", c.escape_default()) }
        };
        self.at.chars().chain(": ".chars()).chain(self.what.chars()).try_for_each(&mut tell)
    }
}

/// Returns all mistakes in a plan, sorted by rule. A sound plan has none.
pub fn lint(plan: &Plan) -> Vec<Finding> {
    let mut findings = Findings(Vec::new());
    let graph = Graph::new(plan);
    form::check(plan, &mut findings);
    graph.check(&mut findings);
    for step in &plan.steps {
        fit::check(plan, step, &mut findings);
        content::check_step(step, &mut findings);
    }
    fit::check_units_of_written_files(plan, &mut findings);
    content::check_texts(plan, &mut findings);
    content::check_secrets(plan, &mut findings);
    order::check(&graph, &mut findings);
    membership::check(&graph, &mut findings);
    consents::check(plan, &mut findings);
    day_two::check(&graph, &mut findings);
    findings.0.sort();
    findings.0.dedup();
    findings.0
}

/// The findings so far.
struct Findings(Vec<Finding>);

impl Findings {
    fn add(&mut self, rule: Rule, at: impl fmt::Display, what: impl Into<String>) {
        self.0.push(Finding { rule, at: at.to_string(), what: what.into() });
    }
}
