//! Writes a plan as text: in ASCII, with one fact a line, and with the counts last. The text has no aligned columns and no
//! date.
//!
//! If a node is added, only lines about this node, counts and digests change. So a review shows what will happen.

use std::collections::BTreeMap;

use fmp_core::{NodeName, manifest::is_workload};

use super::{
    fold::{self, Group, NODE_PLACEHOLDER},
    line::{counted, write_line},
    order::Order,
    stages::{self, Listed},
    summary::TextContext,
    words::{self, Words},
};
use crate::{
    Action, Plan, Standing, Step, StepId,
    plan::{Change, FORMAT, FORMATS, Verb},
    step::Budget,
    updates::SYSTEM,
};

/// Returns the whole plan as text, in the plan's own format.
pub fn text(plan: &Plan) -> String {
    text_in(plan, plan.format)
}

/// Returns the whole plan as text, in one of the [`FORMATS`](crate::plan::FORMATS).
pub fn text_in(plan: &Plan, format: u32) -> String {
    whole_text(plan, Words::of(format), &TextContext::default())
}

/// Returns the whole plan as text in the newest format, with what the reader should know besides.
pub fn text_with(plan: &Plan, context: &TextContext) -> String {
    whole_text(plan, Words::of(*FORMATS.end()), context)
}

fn whole_text(plan: &Plan, words: &Words, context: &TextContext) -> String {
    let last_line = if words.format == FORMAT { counts(plan) } else { plain_counts(plan) };
    text_without_counts(plan, words, context) + &last_line + "\n"
}

/// Like [`counts`], with `1 step` where format 1 says `1 steps`.
pub(super) fn plain_counts(plan: &Plan) -> String {
    with_deletions(plan, numbers(plan, counted))
}

/// Returns the last line of a plan's text: the numbers of changes, steps and waiting changes, and of deleted workloads.
pub fn counts(plan: &Plan) -> String {
    with_deletions(plan, counts_without_deletions(plan))
}

fn with_deletions(plan: &Plan, numbers: String) -> String {
    let deleted = deletion_counts(plan).map(|deleted| format!("; deletes {deleted}"));
    numbers + &deleted.unwrap_or_default()
}

/// Returns the plan as text in format 1, without the number of deleted workloads. Texts that users committed with earlier
/// versions of FMP do not have this number.
pub fn text_uncounted(plan: &Plan) -> String {
    text_without_counts(plan, Words::of(FORMAT), &TextContext::default()) + &counts_without_deletions(plan) + "\n"
}

/// Returns the format in the first line of a plan's text, if it is one of the [`FORMATS`].
pub fn format_of(text: &str) -> Option<u32> {
    let (_, format) = text.lines().next()?.rsplit_once(", format ")?;
    format.parse().ok().filter(|format| FORMATS.contains(format))
}

fn text_without_counts(plan: &Plan, words: &Words, context: &TextContext) -> String {
    let mut out = String::new();
    write_line(&mut out, 0, format_args!("plan for {}, format {}", plan.cluster, words.format));
    if words.in_order {
        super::summary::write(&mut out, plan, context);
    } else {
        write_basis(&mut out, plan);
    }
    write_steps(&mut out, plan, words);
    super::waiting::write(&mut out, plan, words);
    for note in &plan.notes {
        write_line(&mut out, 0, format_args!("note: {}: {}", note.about, note.what));
    }
    // Committed texts of format 1 do not have this line.
    if words.format != FORMAT && asks_for_consent(plan) {
        write_line(&mut out, 0, format_args!("note: a consent belongs above the first table of cluster.toml"));
    }
    if !words.in_order {
        plan.consents.iter().for_each(|consent| write_line(&mut out, 0, format_args!("agreed: {consent}")));
    }
    write_line(&mut out, 0, format_args!(""));
    if words.in_order {
        write_basis(&mut out, plan);
    }
    out
}

/// Whether the plan shows a consent for the user to copy. The text then needs a hint: a consent at the end of `cluster.toml`
/// would belong to the last table.
fn asks_for_consent(plan: &Plan) -> bool {
    let texts = plan.waiting.iter().map(|item| &item.until).chain(plan.notes.iter().map(|note| &note.what));
    texts.into_iter().any(|text| text.contains("`consent = ["))
}

/// Writes the digests of `cluster.toml` and of the bundle for which the plan was made.
pub(super) fn write_basis(out: &mut String, plan: &Plan) {
    write_line(out, 0, format_args!("spec {}", plan.basis.spec));
    write_line(out, 0, format_args!("bundle {}", plan.basis.bundle));
}

/// Writes the steps of each node, with the changes that each step makes.
fn write_steps(out: &mut String, plan: &Plan, words: &Words) {
    if plan.steps.is_empty() {
        return;
    }
    write_line(out, 0, format_args!("\n{}", words.steps));
    for (heading, lines) in step_groups(plan, words) {
        write_line(out, 1, format_args!("{heading}"));
        lines.iter().for_each(|text| write_line(out, 2, format_args!("{text}")));
    }
}

/// Returns the heading and the lines of each group of steps. A group is one node, several nodes with equal steps, or the cluster.
pub(super) fn step_groups(plan: &Plan, words: &Words) -> Vec<(String, Vec<String>)> {
    let mut changes = Changes::new(plan);
    let mut order = Order::new(plan);
    let sequence = if words.in_order { order.sequence() } else { (0..plan.steps.len()).collect() };
    let listed = |at: usize| {
        let step = &plan.steps[at];
        let mut lines = step_lines((plan, words), step, &changes.take(&step.id), order.named_predecessors(at));
        let node = node_of_step(step.id.as_str());
        if let Some(node) = &node {
            lines = lines.iter().map(|text| with_node_placeholder(text, node)).collect();
        }
        Listed { at, node, lines }
    };
    let steps: Vec<Listed> = sequence.into_iter().map(listed).collect();
    let groups = if words.in_order { stages::groups(&steps, &order.after) } else { groups_by_name(steps) };
    groups.iter().map(|group| (group.heading(), group.lines().collect())).collect()
}

/// The groups of format 1: first the cluster, then the nodes by their names.
fn groups_by_name(steps: Vec<Listed>) -> Vec<Group> {
    let mut cluster = Vec::new();
    let mut nodes: BTreeMap<NodeName, Vec<Vec<String>>> = BTreeMap::new();
    for Listed { node, lines, .. } in steps {
        node.map_or(&mut cluster, |node| nodes.entry(node).or_default()).push(lines);
    }
    let cluster = (!cluster.is_empty()).then(|| Group { nodes: Vec::new(), items: cluster });
    cluster.into_iter().chain(fold::node_groups(&nodes)).collect()
}

/// The changes of a plan, by the id of the step that makes them.
struct Changes<'a>(BTreeMap<String, Vec<&'a Change>>);

impl<'a> Changes<'a> {
    fn new(plan: &'a Plan) -> Self {
        let mut by_step: BTreeMap<String, Vec<&Change>> = BTreeMap::new();
        for change in &plan.changes {
            by_step.entry(step_of_resource(plan, &change.id)).or_default().push(change);
        }
        Self(by_step)
    }

    fn take(&mut self, step: &StepId) -> Vec<&'a Change> {
        self.0.remove(step.as_str()).unwrap_or_default()
    }
}

/// Returns the id of the step that changes a resource.
fn step_of_resource(plan: &Plan, resource: &str) -> String {
    let known = |id: &str| plan.steps.binary_search_by(|step| step.id.as_str().cmp(id)).is_ok();
    if known(resource) {
        return resource.to_owned();
    }
    let (node, own) = resource.split_once('/').unwrap_or((resource, ""));
    let gathered = match own.split_once('/').map_or(own, |(kind, _)| kind) {
        "file" => {
            let path = resource.strip_prefix(&format!("{node}/file")).unwrap_or_default();
            let apart = ["node-files", "registries", "etcd-note"]
                .into_iter()
                .find(|own| changes_file(plan, &format!("{node}/{own}"), path));
            apart.unwrap_or("files")
        }
        "certificate" => "certificates",
        "package" => "packages",
        "trust" => "trust",
        "object" => return format!("{resource}/apply"),
        SYSTEM if known(&format!("{resource}/update")) => "system/update",
        SYSTEM => "system/reboot",
        // Other resources, such as etcd's unit, belong to the last step of the chain for the etcd member. This chain also
        // starts the unit.
        _ => {
            let chain = format!("{node}/etcd-member/");
            let end =
                plan.steps.partition_point(|step| step.id.as_str() < &*chain || step.id.as_str().starts_with(&chain));
            let last = plan.steps[..end].last().filter(|step| step.id.as_str().starts_with(&chain));
            return last.map_or_else(|| resource.to_owned(), |step| step.id.to_string());
        }
    };
    format!("{node}/{gathered}")
}

/// Returns whether the step `id` writes or removes a file.
fn changes_file(plan: &Plan, id: &str, path: &str) -> bool {
    let at = plan.steps.binary_search_by(|step| step.id.as_str().cmp(id));
    let Ok(Action::WriteFiles { files, remove }) = at.map(|at| &plan.steps[at].action) else { return false };
    files.iter().map(|file| &file.path).chain(remove.iter().map(|file| &file.path)).any(|held| &**held == path)
}

fn step_lines((plan, words): (&Plan, &Words), step: &Step, changes: &[&Change], after: Vec<&StepId>) -> Vec<String> {
    let own = step.id.as_str().split_once('/').map_or(step.id.as_str(), |(_, own)| own);
    let verb = match step.action {
        Action::UpdatePackages { .. } => Verb::Update,
        Action::Reboot { .. } => Verb::Restart,
        Action::DeleteObject { .. } => Verb::Remove,
        _ => changes.iter().map(|change| change.verb).max().unwrap_or(Verb::Create),
    };
    let mut lines = vec![format!("{} {own}: {}", words::sign(verb), (words.action)(&step.action))];
    if let Action::ProvisionMachine { request } = &step.action {
        lines.extend(super::format1::machine_lines(request).into_iter().map(|line| format!("  {line}")));
    }
    lines.extend(changes.iter().flat_map(|change| change_lines(step, change, words)));
    if let Some(unit) = &step.unit {
        let most = plan.budgets.get(&unit.budget).copied().unwrap_or(1);
        let of = match unit.budget {
            Budget::Mains => "main",
            Budget::Works => "node",
        };
        lines.push(format!("  at most {most} {of} at once"));
    }
    lines.extend(step.disrupts.iter().map(|capability| format!("  disrupts {}", (words.capability)(capability))));
    lines.extend(after_lines(step, after));
    lines.extend(step.watch.iter().map(|check| format!("  {} {}", words.until, words::check(check))));
    lines
}

/// The lines about a change that are not already in the line of its step: the reasons and the diff. A new certificate or
/// shared value gets no line of its own, since the step's line contains their number.
fn change_lines(step: &Step, change: &Change, words: &Words) -> Vec<String> {
    let own = change.id.split_once('/').map_or(change.id.as_str(), |(_, own)| own);
    let mut lines = Vec::new();
    let gathered = matches!(step.action, Action::WriteFiles { .. });
    let is_named_by_step =
        step.id.as_str() == change.id || own == SYSTEM || matches!(step.action, Action::ApplyObject { .. });
    if !is_named_by_step && (gathered || !change.reasons.is_empty()) {
        lines.push(format!("  {} {own}", words::sign(change.verb)));
    }
    let depth = if lines.is_empty() { "  " } else { "    " };
    lines.extend(change.reasons.iter().map(|reason| format!("{depth}{}", (words.reason)(reason))));
    // Format 1 has no diff of a unit's removed drop-ins.
    let has_diff = words.in_order || !own.starts_with("unit/");
    let diff = change.diff.iter().filter(|_| has_diff).flat_map(|diff| diff.lines());
    lines.extend(diff.map(|line| format!("{depth}| {line}").trim_end().to_owned()));
    lines
}

fn node_of_step(id: &str) -> Option<NodeName> {
    let (node, _) = id.split_once('/')?;
    if node == "cluster" { None } else { node.parse().ok() }
}

/// The lines that name a step's predecessors: first those on the same node, then all others. The same step of several nodes
/// shares a line.
fn after_lines(step: &Step, after: Vec<&StepId>) -> Vec<String> {
    let mut own = Vec::new();
    let mut others: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let node_of = |id: &StepId| id.as_str().split_once('/').map(|(node, _)| node.to_owned());
    for earlier in after {
        let (node, rest) = earlier.as_str().split_once('/').unwrap_or(("cluster", earlier.as_str()));
        if node_of(&step.id).as_deref() == Some(node) {
            own.push(format!("  after {rest}"));
        } else {
            others.entry(rest).or_default().push(node);
        }
    }
    own.extend(others.into_iter().map(|(rest, nodes)| format!("  after {rest} of {}", nodes.join(" "))));
    own
}

/// Replaces the node's name by a placeholder, where the name is a whole word.
fn with_node_placeholder(text: &str, node: &NodeName) -> String {
    let mut generic = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find(node.as_str()) {
        let (before, from) = rest.split_at(at);
        let after = &from[node.as_str().len()..];
        let in_word = |c: Option<char>| c.is_some_and(|c| c.is_ascii_alphanumeric() || c == '-');
        generic.push_str(before);
        let whole = !in_word(before.chars().next_back()) && !in_word(after.chars().next());
        generic.push_str(if whole { NODE_PLACEHOLDER } else { node.as_str() });
        rest = after;
    }
    generic.push_str(rest);
    generic
}

fn counts_without_deletions(plan: &Plan) -> String {
    numbers(plan, |number, noun| format!("{number} {noun}s"))
}

fn numbers(plan: &Plan, counted: fn(usize, &str) -> String) -> String {
    match plan.standing() {
        Standing::InSync => "in sync: nothing to do".to_owned(),
        Standing::Steps | Standing::Blocked => {
            format!(
                "{}, {}, {} waiting",
                counted(plan.changes.len(), "change"),
                counted(plan.steps.len(), "step"),
                plan.waiting.len()
            )
        }
    }
}

/// Returns the number of workloads and namespaces that the plan deletes, if any.
pub(super) fn deletion_counts(plan: &Plan) -> Option<String> {
    let kinds = plan.steps.iter().filter_map(|step| match &step.action {
        Action::DeleteObject { key, .. } if !step.replaces_object() => key.split('/').next(),
        _ => None,
    });
    let (spaces, others): (Vec<&str>, Vec<&str>) = kinds.partition(|kind| *kind == "Namespace");
    let workloads = others.into_iter().filter(|kind| is_workload(kind)).count();
    let counts = [(workloads, "workload"), (spaces.len(), "namespace")].into_iter().filter(|(number, _)| *number > 0);
    let counts: Vec<String> = counts.map(|(number, noun)| counted(number, noun)).collect();
    (!counts.is_empty()).then(|| counts.join(" and "))
}

#[cfg(test)]
mod tests {
    use fmp_core::observed::Fact;

    use super::*;
    use crate::testing::Lab;

    #[test]
    fn a_package_waits_for_the_step_that_installs_it() {
        let mut lab = Lab::packed(1, 1, "repository");
        lab.package("work-1", "haproxy", None);
        assert_eq!(step_of_resource(&lab.plan(), "work-1/package/haproxy"), "work-1/packages");
    }

    #[test]
    fn control_characters_from_hosts_are_escaped() {
        let mut lab = Lab::settled(3, 1);
        lab.edit_beneath("work-1", "/etc/fmp/node.env");
        match lab.host("work-1").files.get_mut("/etc/fmp/node.env") {
            Some(Fact::Known(file)) => file.text = Some("\u{1b}[2J\tcaf\u{e9}\r\n".into()),
            other => panic!("{other:?}"),
        }
        lab.seen.hosts.insert("main-3".parse().unwrap(), Fact::Unknown("a\nb\u{7}".into()));
        let text = text(&lab.plan());
        assert!(text.contains(r"main-3 waits until it answers: a\nb\u{7}"), "{text}");
        assert!(text.contains(r"-\u{1b}[2J\tcaf\u{e9}"), "{text}");
        assert!(text.chars().all(|c| c == '\n' || c == ' ' || c.is_ascii_graphic()), "{text:?}");
    }

    #[test]
    fn the_place_of_a_consent_is_named_except_in_committed_texts() {
        let mut plan = Lab::settled(1, 1).plan();
        let until = "it is up, or cluster.toml says `consent = [\"outage main-1\"]`".to_owned();
        plan.waiting.push(crate::plan::Waiting { what: "main-1".into(), until, node: None });
        let place = "a consent belongs above the first table of cluster.toml";
        assert_eq!([FORMAT, 2].map(|format| text_in(&plan, format).contains(place)), [false, true]);
    }

    #[test]
    fn a_plan_for_existing_hosts_creates_no_machines() {
        let plan = Lab::bare_of(include_str!("../../../fixtures/ssh-7/cluster.toml")).plan();
        let text = text(&plan);
        let (cluster, nodes) = text.split_at(text.find("  7 nodes alike").unwrap());
        insta::assert_snapshot!("a_fresh_install_by_ssh_of_the_cluster", cluster);
        insta::assert_snapshot!("a_fresh_install_by_ssh_of_nodes", nodes);
    }
}
