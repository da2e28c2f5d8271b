//! Checks that the fields of a step fit its action.

use std::collections::BTreeSet;

use fmp_core::{
    NodeName,
    resource::{Capability, Check},
};

use super::{
    Findings, Rule,
    table::{self, Target},
};
use crate::{
    Plan, Step,
    action::{Action, Awaits},
    step::{Budget, Disruption},
};

pub(super) fn check(plan: &Plan, step: &Step, findings: &mut Findings) {
    check_subject(step, findings);
    check_disrupts(plan, step, findings);
    check_unit(plan, step, findings);
    check_watch(step, findings);
}

fn check_subject(step: &Step, findings: &mut Findings) {
    let (is, should) = (Target::of(&step.subject), table::target_of_action(&step.action));
    if is != should {
        let what = format!("targets {}, but its action applies only to {}", is.description(), should.description());
        findings.add(Rule::Subject, &step.id, what);
    }
    let called_after = step.id.as_str().split('/').next().unwrap_or_default();
    if let Some(node) = step.node().filter(|node| node.as_str() != called_after) {
        findings.add(Rule::Subject, &step.id, format!("targets {node}, but its id begins with {called_after}"));
    }
}

fn check_disrupts(plan: &Plan, step: &Step, findings: &mut Findings) {
    let takes = match step.node() {
        Some(node) => table::takes_away(node, &step.action),
        None => BTreeSet::new(),
    };
    if step.disrupts != takes && !(step.disrupts.is_empty() && cordons_leaving_node(plan, &step.action)) {
        let what = format!(
            "declares that it disrupts {}, but its action disrupts {}",
            listed_capabilities(&step.disrupts),
            listed_capabilities(&takes)
        );
        findings.add(Rule::Disrupts, &step.id, what);
    }
}

/// Whether the action cordons a node that the plan deletes. All nodes that leave are cordoned before the first is drained, so
/// these cordons need no slot of a budget.
fn cordons_leaving_node(plan: &Plan, action: &Action) -> bool {
    let Action::CordonNode { node } = action else { return false };
    plan.steps.iter().any(|step| matches!(&step.action, Action::DeleteNode { node: deleted } if deleted == node))
}

fn listed_capabilities(capabilities: &BTreeSet<Capability>) -> String {
    let names: Vec<String> = capabilities.iter().map(|capability| format!("{capability:?}")).collect();
    if names.is_empty() { "nothing".to_owned() } else { names.join(", ") }
}

fn check_unit(plan: &Plan, step: &Step, findings: &mut Findings) {
    let Some(node) = step.node() else {
        if step.unit.is_some() {
            findings.add(Rule::Unit, &step.id, "belongs to a unit of disruption, but targets no node");
        }
        return;
    };
    let gathered = matches!(step.action, Action::WriteFiles { .. } | Action::IssueCertificates { .. });
    // A node is cordoned for the whole unit of disruption. So the step that uncordons or deletes the node belongs to the unit
    // too.
    let around = matches!(step.action, Action::UncordonNode { .. } | Action::DeleteNode { .. });
    // Certificates are renewed on one host after the other, even if processes reload them without a restart. So this step has a
    // unit.
    let renewed = matches!(step.action, Action::IssueCertificates { .. });
    let has_part =
        |unit: &Disruption| renewed || gathered && restarts(plan, unit) || around && disrupts_something(plan, unit);
    let due = (!step.disrupts.is_empty()).then(|| table::budget(&step.action, &step.disrupts));
    match (&step.unit, due) {
        // First members wait for each other, so none of their steps may wait for a slot.
        (None, Some(_)) if starts_first_member(plan, node) => {}
        (None, Some(_)) => {
            findings.add(Rule::Unit, &step.id, "disrupts its node, but belongs to no unit of disruption");
        }
        (Some(unit), Some(budget)) if *unit != (Disruption { node: node.clone(), budget }) => {
            let what =
                format!("belongs to the unit of {} ({:?}), not to that of {node} ({budget:?})", unit.node, unit.budget);
            findings.add(Rule::Unit, &step.id, what);
        }
        (Some(unit), None) if unit.node != *node || !has_part(unit) => {
            findings.add(Rule::Unit, &step.id, "belongs to an unrelated unit of disruption");
        }
        (Some(_), Some(_) | None) | (None, None) => {}
    }
    if let Some(unit) = &step.unit
        && plan.budgets.get(&unit.budget).is_none_or(|slots| *slots == 0)
    {
        findings.add(Rule::Budget, &step.id, format!("needs a slot of {:?}, and the plan grants none", unit.budget));
    }
}

fn starts_first_member(plan: &Plan, node: &NodeName) -> bool {
    let births = plan.steps.iter().filter(|step| matches!(step.action, Action::BootstrapEtcd { .. }));
    births.filter_map(|step| step.subject.node()).any(|born| born == node)
}

fn disrupts_something(plan: &Plan, unit: &Disruption) -> bool {
    plan.steps.iter().any(|step| step.unit.as_ref() == Some(unit) && !step.disrupts.is_empty())
}

/// Whether any step of the unit of disruption restarts a systemd unit.
fn restarts(plan: &Plan, unit: &Disruption) -> bool {
    let restarts = |step: &&Step| matches!(step.action, Action::RestartUnit { .. });
    plan.steps.iter().filter(restarts).any(|step| step.unit.as_ref() == Some(unit))
}

/// Checks that a main's files and certificates are written within the unit of disruption that restarts the programs which read
/// them. Otherwise a power cut in between would start the new configuration everywhere at once. Files that only the node part of
/// a main reads may be written within the unit of that part.
pub(super) fn check_units_of_written_files(plan: &Plan, findings: &mut Findings) {
    let is_restart = |step: &&Step| matches!(step.action, Action::RestartUnit { .. });
    let units = plan.steps.iter().filter(is_restart).filter_map(|step| step.unit.as_ref());
    let mains: BTreeSet<&Disruption> = units.filter(|unit| unit.budget == Budget::Mains).collect();
    for step in &plan.steps {
        let gathered = matches!(step.action, Action::WriteFiles { .. } | Action::IssueCertificates { .. });
        let unit = step.subject.node().map(|node| Disruption { node: node.clone(), budget: Budget::Mains });
        let of_node =
            step.id.as_str().ends_with("/node-files") && step.unit.as_ref().is_some_and(|of| restarts(plan, of));
        // No systemd unit reads the files that FMP keeps for itself under this path.
        let is_read = step.action.describe().paths.iter().any(|path| !path.starts_with("/var/lib/fmp/"));
        // A certificate that is issued in a step of its own belongs to people, and no systemd unit reads it.
        let is_of_people =
            matches!(step.action, Action::IssueCertificates { .. }) && step.id.as_str().ends_with(".crt");
        if gathered
            && is_read
            && !is_of_people
            && !of_node
            && unit.is_some_and(|unit| mains.contains(&unit) && step.unit.as_ref() != Some(&unit))
        {
            findings.add(
                Rule::Unit,
                &step.id,
                "takes effect through the restarts of a unit of disruption, but is not in that unit",
            );
        }
    }
}

fn check_watch(step: &Step, findings: &mut Findings) {
    let node = step.subject.node();
    let right = match (step.action.describe().awaits, &step.watch) {
        (Awaits::Nothing, watch) => watch.is_none(),
        (_, None) => false,
        (Awaits::Machine, Some(check)) => match (&step.action, check) {
            (Action::Reboot { units }, Check::Booted { units: checks, .. }) => {
                units.iter().all(|unit| checks.iter().any(|check| table::confirms_start(check, unit)))
            }
            (Action::Reboot { .. }, _) => false,
            (_, check) => matches!(check, Check::MachineUp { .. }),
        },
        (Awaits::Voter, Some(check)) => matches!(check, Check::EtcdHealthy { .. }),
        (Awaits::Unit(unit), Some(check)) => table::confirms_start(check, unit),
    };
    let is_on_its_node = step.watch.as_ref().is_none_or(|check| Some(table::node_of_check(check)) == node);
    if !right {
        findings.add(Rule::Watch, &step.id, "has a readiness check that does not fit its action, or lacks one");
    } else if !is_on_its_node {
        findings.add(Rule::Watch, &step.id, "has a readiness check on another node");
    }
}
