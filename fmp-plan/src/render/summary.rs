//! The beginning of a plan's text in format 2: what happens, which users are affected, how long it takes, and what the plan deletes
//! and restarts.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::{NodeName, resource::Capability};

use super::{
    headline,
    line::{counted, listed_nodes, write_line},
};
use crate::{
    Action, Plan, Step,
    action::{Evict, UnitBefore},
    plan::Reason,
};

/// The headings of the sections that do not come from the plan. [`without_context`] removes these sections.
const TIMES: &str = "how long, as a simulation estimates it";
const UNUSED_CONSENTS: &str = "consents in cluster.toml that this plan does not use";

/// Additional information for the text of a plan, which the plan itself does not contain.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TextContext {
    /// How long the plan takes and interrupts something, if this was estimated.
    pub times: Option<Times>,
    /// The consents in `cluster.toml` that the plan does not use. They also allow the same risk in later plans.
    pub unused_consents: BTreeSet<String>,
}

/// The estimated times of a plan, in milliseconds.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Times {
    /// The time from the first to the last step.
    pub total_ms: u64,
    /// The longest time without an apiserver that answers.
    pub without_api_ms: u64,
    /// The longest time with fewer voters of etcd than usual.
    pub without_voter_ms: u64,
}

/// Writes the summary. A plan without steps has only the sections of the context.
pub(super) fn write(out: &mut String, plan: &Plan, context: &TextContext) {
    let mut section = |heading: &str, lines: Vec<String>| {
        if !lines.is_empty() {
            write_line(out, 0, format_args!("{heading}"));
            lines.iter().for_each(|line| write_line(out, 1, format_args!("{line}")));
        }
    };
    section("what happens", headline::happenings(plan));
    section("new machines", new_machines(plan));
    let restarted = restarted_units(plan);
    let mut affected = affected_users(plan);
    if affected.is_empty() && (!restarted.is_empty() || headline::only_adds_to_nodes(plan)) {
        affected.push("nobody: pods keep running, and the API answers".to_owned());
    }
    affected.extend(replaced_pods(plan));
    section("who notices", affected);
    section(TIMES, context.times.iter().flat_map(time_lines).collect());
    section("deletes", deleted_things(plan));
    section("consents used", plan.consents.iter().cloned().collect());
    section("restarts", restarted);
    section(UNUSED_CONSENTS, context.unused_consents.iter().cloned().collect());
}

/// Returns the text of a plan without the sections that come from a [`TextContext`].
pub fn without_context(text: &str) -> String {
    let mut is_in_context = false;
    let is_kept = |line: &&str| {
        if !line.starts_with("  ") {
            is_in_context = [TIMES, UNUSED_CONSENTS].contains(&line.trim_end());
        }
        !is_in_context
    };
    text.split_inclusive('\n').filter(is_kept).collect()
}

/// Lines of the summary, in the order of the plan's steps. Each has the affected thing, its nodes, and the consequence.
#[derive(Default)]
struct Affected<'a> {
    lines: Vec<(String, BTreeSet<&'a NodeName>, &'static str)>,
    /// The position of each line, by its thing and its consequence.
    places: BTreeMap<(String, &'static str), usize>,
}

impl<'a> Affected<'a> {
    fn add(&mut self, what: impl Into<String>, node: Option<&'a NodeName>, meaning: &'static str) {
        let what = what.into();
        let at = *self.places.entry((what.clone(), meaning)).or_insert(self.lines.len());
        if at == self.lines.len() {
            self.lines.push((what, BTreeSet::new(), meaning));
        }
        self.lines[at].1.extend(node);
    }

    fn lines(self) -> Vec<String> {
        let line = |(what, nodes, meaning): (String, BTreeSet<&NodeName>, &str)| {
            let place = if nodes.is_empty() { String::new() } else { format!(" on {}", listed_nodes(&nodes)) };
            format!("{what}{place}{meaning}")
        };
        self.lines.into_iter().map(line).collect()
    }
}

/// Lists the machines that hypervisors provision.
fn new_machines(plan: &Plan) -> Vec<String> {
    let line = |step: &Step| {
        let Action::ProvisionMachine { request } = &step.action else { return None };
        let (node, sizes) = (step.node()?, &request.sizes);
        let data = sizes.data_gb.map(|gb| format!(" + {gb}")).unwrap_or_default();
        let cpus = counted(sizes.cpus as usize, "processor");
        Some(format!(
            "{node} on {}: {cpus}, {} GB memory, {}{data} GB disk",
            request.place, sizes.memory_gb, sizes.disk_gb
        ))
    };
    plan.steps.iter().filter_map(line).collect()
}

/// Lists the things that the plan deletes and that users may still need.
fn deleted_things(plan: &Plan) -> Vec<String> {
    let mut deleted = Affected::default();
    if headline::loses_etcd(plan) {
        deleted.add("all objects of the API", None, "");
    }
    if plan.steps.iter().any(|step| matches!(step.action, Action::ContinueEtcd { .. })) {
        deleted.add("the latest changes of objects of the API, as far as only the lost mains had them", None, "");
    }
    for step in &plan.steps {
        match &step.action {
            Action::DeleteObject { key, .. } if !step.replaces_object() => deleted.add(object_name(key), None, ""),
            Action::DeleteNode { node } => deleted.add(format!("node {node}"), None, ""),
            Action::DrainNode { node, evict: Evict::All } => {
                deleted.add(
                    "pods",
                    Some(node),
                    " that no controller creates again, and their data in emptyDir volumes",
                );
            }
            Action::WriteFiles { remove, .. } => {
                remove.iter().for_each(|file| deleted.add(format!("file {}", file.path), step.node(), ""));
            }
            _ => {}
        }
    }
    deleted.lines()
}

/// The name of an object in readable form: `Deployment front in namespace shop`.
fn object_name(key: &str) -> String {
    let mut parts = key.splitn(3, '/');
    match (parts.next(), parts.next(), parts.next()) {
        (Some("Namespace"), _, Some(name)) => format!("Namespace {name}, with everything in it"),
        (Some(kind), Some(""), Some(name)) => format!("{kind} {name}"),
        (Some(kind), Some(space), Some(name)) => format!("{kind} {name} in namespace {space}"),
        _ => key.to_owned(),
    }
}

fn restarted_units(plan: &Plan) -> Vec<String> {
    let mut restarted = Affected::default();
    for step in &plan.steps {
        match &step.action {
            Action::RestartUnit { unit, before: UnitBefore::Active } => restarted.add(&**unit, step.node(), ""),
            Action::Reboot { .. } => restarted.add("the operating system", step.node(), ""),
            _ => {}
        }
    }
    restarted.lines()
}

/// Lists the users that the plan affects while it runs. etcd's voters are not listed, since users notice nothing as long as there
/// is a quorum.
fn affected_users(plan: &Plan) -> Vec<String> {
    let (mut affected, with_outage) = (Affected::default(), headline::mains_with_outage(plan));
    for step in &plan.steps {
        for capability in &step.disrupts {
            let Capability::Apiserver(node) = capability else { continue };
            let meaning = if with_outage.contains(node) { ": no API until it is back" } else { ": they reconnect" };
            affected.add("clients of the apiserver", Some(node), meaning);
        }
        if takes_shared_address(step) {
            affected.add("clients of a shared address", step.node(), ": their connections may break once");
        }
    }
    headline::outage_of_objects(plan).into_iter().chain(headline::evictions(plan)).chain(affected.lines()).collect()
}

/// Says for how many workloads the template of their pods changes.
fn replaced_pods(plan: &Plan) -> Option<String> {
    let is_of_template =
        |reason: &Reason| matches!(reason, Reason::Field { path, .. } if path.starts_with("spec.template"));
    let rolls =
        |id: &str| ["DaemonSet", "Deployment", "StatefulSet"].iter().any(|kind| id.split('/').nth(2) == Some(kind));
    let count =
        plan.changes.iter().filter(|change| rolls(&change.id) && change.reasons.iter().any(is_of_template)).count();
    (count > 0).then(|| format!("pods of {} are replaced", counted(count, "workload")))
}

/// Whether the step interrupts the unit that holds addresses which several nodes share.
fn takes_shared_address(step: &Step) -> bool {
    let is_entrance = |unit: &str| unit == fmp_core::role::paths::unit::ENTRANCE;
    match &step.action {
        Action::RestartUnit { unit, before: UnitBefore::Active } => is_entrance(unit),
        Action::StopUnits { units } => units.iter().any(|unit| is_entrance(unit)),
        _ => false,
    }
}

fn time_lines(times: &Times) -> Vec<String> {
    let Times { total_ms, without_api_ms, without_voter_ms } = *times;
    let mut lines = vec![format!("about {} in total", duration(total_ms))];
    if without_api_ms > 0 {
        lines.push(format!("about {} without an apiserver that answers", duration(without_api_ms)));
    }
    if without_voter_ms > 0 {
        lines.push(format!("about {} at a time with one etcd member less", duration(without_voter_ms)));
    }
    lines
}

/// A duration in seconds, or in minutes if it is long.
fn duration(ms: u64) -> String {
    match ms.div_ceil(1000) {
        seconds @ 0..=99 => format!("{seconds} s"),
        seconds => format!("{} min", seconds.div_ceil(60)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        render::{text_in, text_with},
        testing::{Lab, node},
    };

    #[track_caller]
    fn check(plan: &Plan, wanted: &str) {
        let mut summary = String::new();
        write(&mut summary, plan, &TextContext::default());
        assert_eq!(summary, wanted);
    }

    #[test]
    fn restarts_are_listed_by_unit_with_those_who_notice() {
        let mut lab = Lab::settled(3, 2);
        lab.outdate("main-2", "kube-apiserver.service");
        check(
            &lab.plan(),
            "what happens\n  kube-apiserver.service restarts on main-2\nwho notices\n  clients of the apiserver on main-2: they \
             reconnect\nrestarts\n  kube-apiserver.service on main-2\n",
        );
        let mut lab = Lab::settled(3, 2);
        ["work-1", "work-2"].iter().for_each(|node| lab.outdate(node, "kubelet.service"));
        check(
            &lab.plan(),
            "what happens\n  kubelet.service restarts on work-1 and work-2\nwho notices\n  nobody: pods keep running, and the API \
             answers\nrestarts\n  kubelet.service on work-1 and work-2\n",
        );
    }

    #[test]
    fn a_single_main_takes_the_api_away_by_consent() {
        let mut lab = Lab::agreed(1, 1, &["outage main-1"]);
        lab.outdate("main-1", "kube-apiserver.service");
        check(
            &lab.plan(),
            "what happens\n  kube-apiserver.service restarts on main-1\nwho notices\n  clients of the apiserver on main-1: no \
             API until it is back\nconsents used\n  outage main-1\nrestarts\n  kube-apiserver.service on main-1\n",
        );
    }

    #[test]
    fn evicted_pods_and_deleted_things_are_listed() {
        let mut lab = Lab::settled(3, 4);
        ["work-2", "work-3"].iter().for_each(|name| lab.retire(name));
        lab.agree("evict work-3");
        check(
            &lab.plan(),
            "what happens\n  work-2 and work-3 leave the cluster\nwho notices\n  pods on work-2 and work-3 are evicted, one node at a \
             time\ndeletes\n  node work-2\n  node work-3\n  pods on work-3 that no controller creates again, and their data in \
             emptyDir volumes\nconsents used\n  evict work-3\n",
        );
        assert_eq!(object_name("Deployment/shop/front"), "Deployment front in namespace shop");
        assert_eq!(object_name("ClusterRole//reader"), "ClusterRole reader");
        assert_eq!(object_name("Namespace//shop"), "Namespace shop, with everything in it");
    }

    #[test]
    fn many_nodes_are_counted() {
        let names: Vec<NodeName> = (1..=9).map(|number| node(&format!("work-{number}"))).collect();
        assert_eq!(listed_nodes(&names.iter().collect()), "9 nodes");
        assert_eq!(listed_nodes(&names[..2].iter().collect()), "work-1 and work-2");
    }

    #[test]
    fn a_text_from_a_terminal_equals_the_plan_without_its_context() {
        let mut lab = Lab::settled(3, 2);
        lab.outdate("main-2", "kube-apiserver.service");
        let plan = lab.plan();
        let times = Times { total_ms: 90_400, without_api_ms: 1, without_voter_ms: 150_000 };
        let context = TextContext { times: Some(times), unused_consents: ["outage main-1".to_owned()].into() };
        let text = text_with(&plan, &context);
        for line in
            ["  about 91 s in total\n", "  about 3 min at a time with one etcd member less\n", "  outage main-1\n"]
        {
            assert!(text.contains(line), "{text}");
        }
        assert_eq!(without_context(&text), text_in(&plan, 2));
    }
}
