//! Groups the steps of a plan for format 2. Equal steps of several nodes are shown once, and each node's steps stay in an order
//! in which they can run. So a node may appear in several groups.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::NodeName;

use super::fold::{Group, MIN_NODES_TO_COMBINE};

/// A step with its lines, in which a placeholder replaces the name of its node.
pub(super) struct Listed {
    /// The position of the step in the plan.
    pub(super) at: usize,
    /// `None` for a step of the whole cluster.
    pub(super) node: Option<NodeName>,
    pub(super) lines: Vec<String>,
}

/// One step, or the equal steps of several nodes. Entries are numbered in the order of their first step.
struct Entry<'a> {
    nodes: Vec<NodeName>,
    lines: &'a [String],
    /// The entries that this one waits for, each with whether it does so on the same node.
    after: BTreeMap<usize, bool>,
}

/// Returns the groups in the order of the text. `steps` are in an order in which they can run. `after` has the predecessors of each
/// step, by positions in the plan.
pub(super) fn groups(steps: &[Listed], after: &[Vec<usize>]) -> Vec<Group> {
    let entries = entries(steps, after);
    let mut groups: Vec<Group> = Vec::new();
    for Entry { nodes, lines, .. } in sequence(&entries).into_iter().map(|number| &entries[number]) {
        match groups.last_mut().filter(|group| group.nodes == *nodes) {
            Some(group) => group.items.push(lines.to_vec()),
            None => groups.push(Group { nodes: nodes.clone(), items: vec![lines.to_vec()] }),
        }
    }
    groups
}

fn entries<'a>(steps: &'a [Listed], after: &[Vec<usize>]) -> Vec<Entry<'a>> {
    let mut nodes_of: BTreeMap<&[String], BTreeSet<&NodeName>> = BTreeMap::new();
    for step in steps {
        nodes_of.entry(&step.lines).or_default().extend(&step.node);
    }
    let mut entries: Vec<Entry<'_>> = Vec::new();
    let mut combined: BTreeMap<&[String], usize> = BTreeMap::new();
    let mut entry_of: BTreeMap<usize, (usize, &Option<NodeName>)> = BTreeMap::new();
    for Listed { at, node, lines } in steps {
        let alike = &nodes_of[&lines[..]];
        let is_combined = node.is_some() && alike.len() >= MIN_NODES_TO_COMBINE;
        let number = if is_combined { *combined.entry(lines).or_insert(entries.len()) } else { entries.len() };
        if number == entries.len() {
            let nodes =
                if is_combined { alike.iter().copied().cloned().collect() } else { Vec::from_iter(node.clone()) };
            entries.push(Entry { nodes, lines, after: BTreeMap::new() });
        }
        let earlier = after[*at].iter().filter_map(|earlier| entry_of.get(earlier));
        for (earlier, its_node) in earlier.filter(|(earlier, _)| *earlier != number) {
            *entries[number].after.entry(*earlier).or_default() |= *its_node == node;
        }
        entry_of.insert(*at, (number, node));
    }
    entries
}

/// Orders the entries. The nodes of the previous entry go on for as long as they wait for nothing, which keeps the groups few.
///
/// Combined entries may wait for each other: the second node is drained after the first one is back. Only the order on each node
/// counts then.
fn sequence(entries: &[Entry<'_>]) -> Vec<usize> {
    let mut later = vec![Vec::new(); entries.len()];
    for (number, entry) in entries.iter().enumerate() {
        entry.after.iter().for_each(|(earlier, is_own)| later[*earlier].push((number, *is_own)));
    }
    let mut missing: Vec<usize> = entries.iter().map(|entry| entry.after.len()).collect();
    let mut missing_own: Vec<usize> =
        entries.iter().map(|entry| entry.after.values().filter(|is_own| **is_own).count()).collect();
    let mut left: BTreeSet<usize> = (0..entries.len()).collect();
    let mut ready: BTreeSet<usize> = left.iter().copied().filter(|number| missing[*number] == 0).collect();
    let mut ready_on_own_nodes: BTreeSet<usize> =
        left.iter().copied().filter(|number| missing_own[*number] == 0).collect();
    let with_nodes = |number: usize| (&entries[number].nodes, number);
    let mut ready_by_nodes: BTreeSet<_> = ready.iter().copied().map(with_nodes).collect();
    let mut sequence: Vec<usize> = Vec::with_capacity(entries.len());
    loop {
        let previous = sequence.last().map(|number| &entries[*number].nodes);
        let same_nodes = previous.and_then(|nodes| ready_by_nodes.range((nodes, 0)..=(nodes, usize::MAX)).next());
        let candidates =
            [same_nodes.map(|(_, number)| number), ready.first(), ready_on_own_nodes.first(), left.first()];
        let Some(&next) = candidates.into_iter().flatten().next() else { return sequence };
        for set in [&mut left, &mut ready, &mut ready_on_own_nodes] {
            set.remove(&next);
        }
        ready_by_nodes.remove(&with_nodes(next));
        sequence.push(next);
        for &(number, is_own) in later[next].iter().filter(|(number, _)| left.contains(number)) {
            missing[number] -= 1;
            missing_own[number] -= usize::from(is_own);
            if missing_own[number] == 0 {
                ready_on_own_nodes.insert(number);
            }
            if missing[number] == 0 {
                ready.insert(number);
                ready_by_nodes.insert(with_nodes(number));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::{
        Plan,
        render::{text::step_groups, words::Words},
        testing::Lab,
    };

    /// The steps that the text lists for a node, without the node's name.
    fn listed_for(plan: &Plan, node: &str) -> Vec<String> {
        let groups = step_groups(plan, Words::of(2)).into_iter();
        let lines =
            groups.filter(|(heading, _)| heading.split(' ').any(|word| word == node)).flat_map(|(_, lines)| lines);
        let first_lines = lines.filter(|line| !line.starts_with(' '));
        first_lines.map(|line| line[2..].split_once(": ").unwrap().0.replace("<node>", node)).collect()
    }

    #[test]
    fn no_step_is_listed_before_a_step_of_its_node_that_it_waits_for() {
        let mut upgrade = Lab::settled_at("1.28.15", 3, 4);
        upgrade.want("1.29.15");
        let mut retirement = Lab::settled(3, 4);
        ["work-1", "work-2", "work-3"].iter().for_each(|name| retirement.retire(name));
        for plan in [upgrade.plan(), retirement.plan(), Lab::bare(3, 4).plan()] {
            for node in ["main-1", "main-3", "work-1", "work-3"] {
                let listed = listed_for(&plan, node);
                let prefix = format!("{node}/");
                let place =
                    |id: &str| id.strip_prefix(&prefix).map(|own| listed.iter().position(|step| step == own).unwrap());
                for step in plan.steps.iter().filter(|step| step.id.as_str().starts_with(&prefix)) {
                    let latest = step.after.iter().filter_map(|id| place(id.as_str())).max();
                    assert!(latest < place(step.id.as_str()), "{}: {listed:#?}", step.id);
                }
            }
        }
    }
}
