//! Writes the list of waiting changes. Each condition is shown once.

use std::{collections::BTreeMap, fmt::Write as _};

use super::{line::write_line, words::Words};
use crate::{Action, Plan, plan::Waiting};

/// Writes the waiting changes. A change that waits alone gets one line. Changes that wait for the same condition are listed
/// below this condition, and the same resource of several nodes shares a line.
pub(super) fn write(out: &mut String, Plan { waiting, steps, .. }: &Plan, words: &Words) {
    if waiting.is_empty() {
        return;
    }
    write_line(out, 0, format_args!("\nwaiting"));
    let uncordons = steps.iter().any(|step| matches!(step.action, Action::UncordonNode { .. }));
    let reworded = |item: &Waiting| Waiting { until: (words.condition)(&item.until, uncordons), ..item.clone() };
    for (until, items) in grouped_by_condition(&waiting.iter().map(reworded).collect::<Vec<_>>()) {
        if let [item] = items[..] {
            write_line(out, 1, format_args!("{item} waits until {until}"));
        } else {
            write_line(out, 1, format_args!("until {until}"));
            lines_by_resource(&items).iter().for_each(|name| write_line(out, 2, format_args!("{name}")));
        }
    }
}

/// Groups waiting changes by their condition, in the order of their first appearance.
fn grouped_by_condition(waiting: &[Waiting]) -> Vec<(&str, Vec<&str>)> {
    let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
    let mut places: BTreeMap<&str, usize> = BTreeMap::new();
    for item in waiting {
        let at = *places.entry(&item.until).or_insert(groups.len());
        if at == groups.len() {
            groups.push((&item.until, Vec::new()));
        }
        groups[at].1.push(&item.what);
    }
    groups
}

fn lines_by_resource(items: &[&str]) -> Vec<String> {
    let mut names: Vec<String> = Vec::new();
    let mut places: BTreeMap<&str, usize> = BTreeMap::new();
    for item in items {
        let on_node = item.split_once('/').filter(|(scope, _)| *scope != "cluster");
        match on_node.map(|(node, rest)| (node, rest, places.get(rest))) {
            Some((node, _, Some(&place))) => _ = write!(names[place], " {node}"),
            Some((node, rest, None)) => {
                places.insert(rest, names.len());
                names.push(format!("{rest} of {node}"));
            }
            None => names.push((*item).to_owned()),
        }
    }
    names
}

#[cfg(test)]
mod tests {
    use fmp_core::resource::{CORDONED, DRAINED};

    use super::*;
    use crate::testing::Lab;

    fn shown(items: &[(&str, &str)]) -> String {
        let item = |(what, until): &(&str, &str)| Waiting { what: (*what).into(), until: (*until).into(), node: None };
        let mut out = String::new();
        write(
            &mut out,
            &Plan { waiting: items.iter().map(item).collect::<Vec<_>>(), ..Lab::settled(1, 0).plan() },
            Words::of(1),
        );
        out
    }

    #[test]
    fn no_waiting_changes_give_no_text() {
        assert_eq!(shown(&[]), "");
    }

    #[test]
    fn changes_with_the_same_condition_are_listed_together() {
        let api = "the API answers";
        let text = shown(&[
            ("cluster/object/Service/kube-system/kube-dns", api),
            ("main-1", "it answers: off"),
            ("main-1/node-object", api),
            ("work-1/node-object", api),
        ]);
        assert_eq!(
            text,
            "\nwaiting\n  until the API answers\n    cluster/object/Service/kube-system/kube-dns\n    \
             node-object of main-1 work-1\n  main-1 waits until it answers: off\n"
        );
    }

    #[test]
    fn no_consent_is_offered_while_the_plan_finishes_the_cordoned_node() {
        let mut lab = Lab::settled(1, 2);
        lab.outdate("work-2", "kubelet.service");
        let node = lab.api().nodes.get_mut("work-1").unwrap();
        node.unschedulable = true;
        node.labels.insert(CORDONED.to_owned(), DRAINED.to_owned());
        let [first, second] = [1, 2].map(|format| crate::render::text_in(&lab.plan(), format));
        assert!(first.contains("outage work-2"), "format 1 keeps its words: {first}");
        assert!(!second.contains("outage") && second.contains("this follows in the same `fmp apply`"), "{second}");
    }
}
