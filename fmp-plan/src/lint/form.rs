//! Checks the lists of a plan: they are sorted, contain nothing twice, and have text where text is needed.

use super::{Findings, Rule};
use crate::{Plan, plan::FORMATS};

pub(super) fn check(plan: &Plan, findings: &mut Findings) {
    if !FORMATS.contains(&plan.format) {
        findings.add(Rule::Format, "format", format!("it is {}, this version carries out {FORMATS:?}", plan.format));
    }
    for pair in plan.steps.windows(2).filter(|pair| pair[0].id >= pair[1].id) {
        findings.add(Rule::StepOrder, &pair[1].id, format!("it stands after {}", pair[0].id));
    }
    for step in &plan.steps {
        for pair in step.after.windows(2).filter(|pair| pair[0] >= pair[1]) {
            findings.add(Rule::AfterOrder, &step.id, format!("waits for {} after {}", pair[1], pair[0]));
        }
        if step.reason.trim().is_empty() {
            findings.add(Rule::Reason, &step.id, "does not say why");
        }
    }
    let changes: Vec<&str> = plan.changes.iter().map(|change| change.id.as_str()).collect();
    check_sorted(&changes, Rule::Changes, findings);
    // A host that does not answer comes before the resources that wait for it.
    let (waiting, hosts): (Vec<&str>, Vec<&str>) =
        plan.waiting.iter().map(|item| item.what.as_str()).partition(|what| what.contains('/'));
    check_sorted(&hosts, Rule::Waiting, findings);
    check_sorted(&waiting, Rule::Waiting, findings);
    if plan.waiting.iter().skip(hosts.len()).any(|item| !item.what.contains('/')) {
        findings.add(Rule::Waiting, "waiting", "hosts must be listed before resources");
    }
    for item in plan.waiting.iter().filter(|item| item.until.trim().is_empty()) {
        findings.add(Rule::Waiting, &item.what, "does not say what it waits for");
    }
    for pair in plan.basis.facts.windows(2).filter(|pair| pair[0].key >= pair[1].key) {
        findings.add(Rule::Basis, &pair[1].key, format!("it stands after {}", pair[0].key));
    }
}

fn check_sorted(ids: &[&str], rule: Rule, findings: &mut Findings) {
    for pair in ids.windows(2).filter(|pair| sort_key(pair[0]) >= sort_key(pair[1])) {
        findings.add(rule, pair[1], format!("it stands after {}", pair[0]));
    }
}

/// The key by which ids are sorted: resources of the cluster come first, then those of each node.
fn sort_key(id: &str) -> (bool, &str, &str) {
    let (scope, own) = id.split_once('/').unwrap_or((id, ""));
    (scope != "cluster", scope, own)
}
