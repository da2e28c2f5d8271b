//! Combines equal lines of several nodes, so that the text shows them once.

use std::collections::{BTreeMap, BTreeSet};

use fmp_core::NodeName;

/// How many nodes must have an equal item before it is shown once for all of them. With fewer, each node shows its own.
pub(super) const MIN_NODES_TO_COMBINE: usize = 3;

/// The placeholder for a node's name in lines that are compared.
pub(super) const NODE_PLACEHOLDER: &str = "<node>";

/// Nodes with equal items. Each item is a list of lines, in which [`NODE_PLACEHOLDER`] replaces the node's own name.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Group {
    pub(super) nodes: Vec<NodeName>,
    pub(super) items: Vec<Vec<String>>,
}

/// Combines items that at least three nodes have in common. All other items stay with their node. The groups are ordered by
/// their first node; of groups with the same first node, the larger one comes first.
pub(super) fn node_groups(told: &BTreeMap<NodeName, Vec<Vec<String>>>) -> Vec<Group> {
    let mut who: BTreeMap<&Vec<String>, BTreeSet<&NodeName>> = BTreeMap::new();
    for (node, items) in told {
        for item in items {
            who.entry(item).or_default().insert(node);
        }
    }
    let mut groups: BTreeMap<Vec<NodeName>, Vec<Vec<String>>> = BTreeMap::new();
    for (node, items) in told {
        for item in items {
            let crowd = &who[item];
            if crowd.len() < MIN_NODES_TO_COMBINE {
                groups.entry(vec![node.clone()]).or_default().push(item.clone());
            } else if crowd.first() == Some(&node) {
                let nodes = crowd.iter().map(|node| (*node).clone()).collect();
                groups.entry(nodes).or_default().push(item.clone());
            }
        }
    }
    let mut groups: Vec<Group> = groups.into_iter().map(|(nodes, items)| Group { nodes, items }).collect();
    groups.sort_by(|a, b| (&a.nodes[0], b.nodes.len(), &a.nodes).cmp(&(&b.nodes[0], a.nodes.len(), &b.nodes)));
    groups
}

impl Group {
    /// The heading of the group: `work-1`, `4 nodes alike: work-1 work-2 work-3 work-4`, or `cluster` if it has no nodes.
    pub(super) fn heading(&self) -> String {
        match self.nodes.as_slice() {
            [] => "cluster".to_owned(),
            [only] => only.to_string(),
            nodes => {
                let names: Vec<_> = nodes.iter().map(NodeName::as_str).collect();
                format!("{} nodes alike: {}", nodes.len(), names.join(" "))
            }
        }
    }

    /// The lines of the group. If the group has only one node, its name replaces [`NODE_PLACEHOLDER`].
    pub(super) fn lines(&self) -> impl Iterator<Item = String> {
        let name = match self.nodes.as_slice() {
            [only] => Some(only.as_str()),
            _ => None,
        };
        let lines = self.items.iter().flatten();
        lines.map(move |line| name.map_or_else(|| line.clone(), |name| line.replace(NODE_PLACEHOLDER, name)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folded(told: &[(&str, &[&str])]) -> Vec<(String, Vec<String>)> {
        let items = |items: &[&str]| items.iter().map(|item| vec![(*item).to_owned()]).collect();
        let told = told.iter().map(|(node, lines)| (node.parse().unwrap(), items(lines))).collect();
        node_groups(&told).iter().map(|group| (group.heading(), group.lines().collect())).collect()
    }

    #[test]
    fn three_nodes_with_equal_steps_share_one_heading() {
        let all = folded(&[("a", &["x <node>"]), ("b", &["x <node>"]), ("c", &["x <node>"])]);
        assert_eq!(all, [("3 nodes alike: a b c".to_owned(), vec!["x <node>".to_owned()])]);
    }

    #[test]
    fn two_nodes_with_equal_steps_have_separate_headings() {
        let all = folded(&[("a", &["x <node>"]), ("b", &["x <node>"])]);
        assert_eq!(all, [("a".to_owned(), vec!["x a".to_owned()]), ("b".to_owned(), vec!["x b".to_owned()])]);
    }

    #[test]
    fn an_additional_step_of_one_node_is_listed_under_this_node() {
        let all = folded(&[("a", &["x", "y"]), ("b", &["x"]), ("c", &["x"])]);
        assert_eq!(all[0].0, "3 nodes alike: a b c");
        assert_eq!(all[1], ("a".to_owned(), vec!["y".to_owned()]));
    }
}
