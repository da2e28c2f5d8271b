//! Tells people about updates and reboots that hosts wait for and that a plan does not make.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{NodeName, graph::Desired, observed::Observed, role, spec::Packages};
use fmp_plan::{Action, Plan, updates};

use crate::{Cluster, Error, Result};

/// How many hosts or packages one line names.
const MAX_NAMED: usize = 8;

/// Returns lines about the hosts that wait for a reboot or for security updates, as far as `plan` has no steps for them.
///
/// # Errors
/// The bundle lacks a program or an image that the cluster needs.
pub fn pending_updates(cluster: &Cluster, observed: &Observed, plan: &Plan) -> Result<Vec<String>> {
    let spec = &cluster.spec;
    let desired = match spec.packages {
        Packages::Bundle => role::questions_graph(spec, &cluster.lock).map_err(|cause| Error::no_plan(&cause))?,
        _ => Desired::default(),
    };
    let planned = |is: fn(&Action) -> bool| -> BTreeSet<&NodeName> {
        plan.steps.iter().filter(|step| is(&step.action)).filter_map(|step| step.node()).collect()
    };
    let rebooted = planned(|action| matches!(action, Action::Reboot { .. }));
    let updated = planned(|action| matches!(action, Action::UpdatePackages { .. }));
    let mut hosts: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for (node, (pending, _)) in updates::pending(spec, &desired, observed) {
        let mut add = |what: String| hosts.entry(what).or_default().push(node.as_str());
        if pending.reboot && !rebooted.contains(node) {
            add(format!("a reboot is due{}", hint(spec.maintenance.reboots, "reboots")));
        }
        if !pending.updates.is_empty() && !updated.contains(node) {
            let packages = listed(&pending.updates.keys().map(|name| &**name).collect::<Vec<_>>());
            add(format!(
                "security updates for {packages}{}",
                hint(spec.maintenance.security_updates, "security-updates")
            ));
        }
    }
    Ok(hosts.iter().map(|(what, nodes)| format!("{}: {what}", listed(nodes))).collect())
}

fn hint(is_on: bool, key: &str) -> String {
    if is_on { String::new() } else { format!("\n  to plan that, write `{key} = true` under [maintenance]") }
}

fn listed(names: &[&str]) -> String {
    let (first, more) = names.split_at(names.len().min(MAX_NAMED));
    let text = first.join(" ").escape_default().to_string();
    if more.is_empty() { text } else { format!("{text} and {} more", more.len()) }
}
